import Keyspace

extension EtcdError {
    /// Every entry of etcd's table.
    static let all: [EtcdError] = [
        emptyKey, keyNotFound, valueProvided, leaseProvided, tooManyOps, duplicateKey,
        invalidClientAPIVersion, invalidSortOption, compacted, futureRev, noSpace, watchCanceled,
        leaseNotFound, leaseExist, leaseTTLTooLarge,
        memberExist, peerURLExist, memberNotEnoughStarted, memberBadURLs, memberNotFound,
        memberNotLearner, learnerNotReady, tooManyLearners, clusterIDMismatch,
        requestTooLarge, tooManyRequests,
        rootUserNotExist, rootRoleNotExist, userAlreadyExist, userEmpty, userNotFound,
        roleAlreadyExist, roleNotFound, roleEmpty, authFailed, permissionNotGiven,
        permissionDenied, roleNotGranted, permissionNotGranted, authNotEnabled, invalidAuthToken,
        invalidAuthManagement, authOldRevision,
        noLeader, notLeader, leaderChanged, notCapable, stopped, timeout, timeoutDueToLeaderFail,
        timeoutDueToConnectionLost, timeoutWaitAppliedIndex, unhealthy, corrupt,
        notSupportedForLearner, badLeaderTransferee, canceled, deadlineExceeded,
        wrongDowngradeVersionFormat, invalidDowngradeTargetVersion, clusterVersionUnavailable,
        downgradeInProcess, noInflightDowngrade,
    ]
}
