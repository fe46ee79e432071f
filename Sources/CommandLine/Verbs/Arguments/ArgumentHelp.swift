package import ArgumentParser

package let clusterHelp = ArgumentHelp(
    "The cluster: NAME, etcdcluster NAME, or etcdcluster/NAME.",
    valueName: "cluster"
)

package let optionalClusterHelp = ArgumentHelp(
    "The cluster: NAME, etcdcluster NAME, or etcdcluster/NAME.",
    discussion: "May be omitted if the namespace has only one cluster.",
    valueName: "cluster"
)

/// Help for a cluster argument that other positional arguments follow.
package let clusterNameHelp = ArgumentHelp("The cluster: NAME or etcdcluster/NAME.")

package let logSourceHelp = ArgumentHelp(
    "MEMBER, CLUSTER, CLUSTER/MEMBER, member/MEMBER or etcdcluster/CLUSTER."
)

let momentHelp = ArgumentHelp(
    """
    A backup, a timeline, or latest. With spec.backup.continuous, also a revision, a time with \
    a zone (2026-11-22T10:15Z, or 10:15Z for the most recent), a duration before now (5m), any \
    of them after TIMELINE@, or NAME+N (N revisions after backup NAME).
    """,
    valueName: "point-in-time"
)

func momentOrNowHelp(_ valueName: String) -> ArgumentHelp {
    ArgumentHelp("\(momentHelp.abstract) Use now for the running cluster.", valueName: valueName)
}
