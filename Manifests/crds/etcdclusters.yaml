apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: etcdclusters.etcd-operator.dev
spec:
  group: etcd-operator.dev
  names:
    kind: EtcdCluster
    listKind: EtcdClusterList
    plural: etcdclusters
    singular: etcdcluster
    shortNames:
    - ec
    categories:
    - etcd
  scope: Namespaced
  versions:
  - name: v1alpha1
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        type: object
        description: EtcdCluster describes the desired and observed state of an etcd cluster.
        properties:
          apiVersion:
            type: string
          kind:
            type: string
          metadata:
            type: object
            properties:
              name:
                type: string
                pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$
                maxLength: 52
          spec:
            type: object
            description: Desired state of the cluster. Every field has a default.
            properties:
              replicas:
                type: integer
                format: int64
                minimum: 0
                maximum: 9
                description: 'Desired number of voting members. Use an odd number: 3 members tolerate one failure, 5 tolerate two. 0 stops all members and keeps their data.'
                default: 3
              engine:
                type: object
                description: The etcd implementation that members run.
                properties:
                  type:
                    type: string
                    enum:
                    - embedded
                    - etcd
                    description: Engine type. embedded runs the etcd-compatible etcd-member binary shipped with the operator. etcd runs an upstream etcd binary.
                    default: embedded
                  embedded:
                    type: object
                    description: Options for type embedded, which runs the etcd-member binary shipped with the operator.
                    properties:
                      compatibility:
                        type: string
                        enum:
                        - "3.5"
                        - "3.6"
                        - "3.7"
                        description: The etcd minor version that members implement and report. Change it by one minor version at a time. If omitted, an existing or adopted cluster keeps its version, and a new one gets the newest, or 3.5 if spec.image names another image than the operator's.
                  etcd:
                    type: object
                    description: Options for type etcd, which runs an upstream etcd binary.
                    properties:
                      version:
                        type: string
                        pattern: ^v?[0-9]{1,4}\.[0-9]{1,4}(\.[0-9]{1,4}([+-][A-Za-z0-9.+-]+)?)?$
                        maxLength: 63
                        description: 'Version that the binary must report: an exact release such as 3.5.1, or 3.5 for any patch release. Change it after installing another version at the same path.'
                      binary:
                        type: string
                        pattern: ^[^\x00]+$
                        maxLength: 4095
                        description: Path to the etcd binary, such as /usr/bin/etcd. A relative path is resolved against the directory of the spec file. A name such as etcd that is not a file in that directory is searched in the operator's PATH. Not on Kubernetes.
                      image:
                        type: string
                        maxLength: 4096
                        description: Container image that has a statically linked etcd at /usr/local/bin/etcd, as upstream's does. Requires spec.engine.etcd.version. Kubernetes only.
                default:
                  type: embedded
                x-kubernetes-validations:
                - rule: self.type == 'embedded' || !has(self.embedded)
                  message: embedded may only be set when type is embedded
                - rule: self.type == 'etcd' || !has(self.etcd)
                  message: etcd may only be set when type is etcd
                - rule: self.type != 'etcd' || (has(self.etcd) && (has(self.etcd.binary) || has(self.etcd.image)))
                  message: etcd.image (on one machine, etcd.binary) is required when type is etcd
              adopt:
                type: object
                description: 'Adopts a running etcd cluster: managed members join it, and its original members are removed. On Kubernetes, `kubectl etcd-operator adopt` writes these fields.'
                properties:
                  endpoint:
                    type: string
                    pattern: ^\s*([Hh][Tt][Tt][Pp][Ss]?://)?([A-Za-z0-9._-]{1,253}|\[[0-9A-Fa-f:]{2,39}\]):[0-9]{1,5}/*\s*$
                    maxLength: 267
                    description: Client URL of any member of the cluster to adopt. The other members are discovered through it. An https URL requires spec.tls.mode Provided.
                  statefulSet:
                    type: string
                    pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                    maxLength: 253
                    description: StatefulSet that runs the cluster, in the same namespace. It is scaled to zero, and its Services lead to the new members. Kubernetes only, and required there.
                  action:
                    type: string
                    enum:
                    - Proceed
                    - Hold
                    - Cancel
                    description: Proceed completes the adoption. Hold adds the new members and then waits. Cancel removes them again, unless an original member has left. Defaults to Proceed. Kubernetes only.
                x-kubernetes-map-type: atomic
                x-kubernetes-validations:
                - rule: '!has(self.statefulSet) || has(self.endpoint)'
                  message: statefulSet requires endpoint
              storage:
                type: object
                description: Location and size limit of each member's data.
                properties:
                  quota:
                    anyOf:
                    - type: integer
                    - type: string
                    x-kubernetes-int-or-string: true
                    minimum: 16777216
                    maximum: 137438953472
                    pattern: ^\+?(([0-9]+(\.[0-9]*)?|\.[0-9]+)(k|Ki|[MGTPE]i?|[eE][+-]?[0-9]{1,2})?|[1-9][0-9]{6,}m)$
                    maxLength: 32
                    description: Maximum size of a member's database. The cluster rejects writes once it is exceeded.
                    default: 8Gi
                    x-kubernetes-validations:
                    - rule: type(self) == int || (quantity(self).compareTo(quantity('16Mi')) >= 0 && quantity(self).compareTo(quantity('128Gi')) <= 0)
                      message: must be a number of bytes from 16Mi to 128Gi, such as 8Gi or 500M
                  paths:
                    type: array
                    maxItems: 9
                    items:
                      type: string
                      pattern: ^[^\x00]+$
                      maxLength: 4095
                    x-kubernetes-list-type: set
                    description: Directories on separate disks to spread the members across, so that a disk failure affects as few members as possible. They must already exist; prefer a subdirectory of a mount point to the mount point itself. Defaults to the state directory. Members that share a disk have no disk redundancy.
                  size:
                    anyOf:
                    - type: integer
                    - type: string
                    x-kubernetes-int-or-string: true
                    minimum: 67108864
                    maximum: 70368744177664
                    pattern: ^\+?(([0-9]+(\.[0-9]*)?|\.[0-9]+)(k|Ki|[MGTPE]i?|[eE][+-]?[0-9]{1,2})?|[1-9][0-9]{6,}m)$
                    maxLength: 32
                    description: Size of each member's PersistentVolumeClaim. Raising it expands existing volumes, or replaces the members one at a time if their StorageClass cannot expand. Volumes never shrink. If unset, they start at 4Gi, or at maxSize if that is less, and grow. Kubernetes only.
                    x-kubernetes-validations:
                    - rule: type(self) == int || (quantity(self).compareTo(quantity('64Mi')) >= 0 && quantity(self).compareTo(quantity('64Ti')) <= 0)
                      message: must be a number of bytes from 64Mi to 64Ti, such as 8Gi or 500M
                  maxSize:
                    anyOf:
                    - type: integer
                    - type: string
                    x-kubernetes-int-or-string: true
                    minimum: 67108864
                    maximum: 70368744177664
                    pattern: ^\+?(([0-9]+(\.[0-9]*)?|\.[0-9]+)(k|Ki|[MGTPE]i?|[eE][+-]?[0-9]{1,2})?|[1-9][0-9]{6,}m)$
                    maxLength: 32
                    description: Size up to which the operator doubles a volume that is half full, or smaller than four times the database. Defaults to size if that is set, and otherwise to four times the quota and at least 1Gi. Kubernetes only.
                    x-kubernetes-validations:
                    - rule: type(self) == int || (quantity(self).compareTo(quantity('64Mi')) >= 0 && quantity(self).compareTo(quantity('64Ti')) <= 0)
                      message: must be a number of bytes from 64Mi to 64Ti, such as 8Gi or 500M
                  storageClassName:
                    type: string
                    pattern: ^([a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*)?$
                    maxLength: 253
                    description: StorageClass of each member's PersistentVolumeClaim. If unset, the default class is used. Naming another class replaces the members, one at a time. Kubernetes only.
                  ephemeral:
                    type: boolean
                    description: If true, data is kept in an emptyDir, for tests. A member loses its data with its Pod, and the cluster loses all of it with all Pods or with the EtcdCluster. An edit that needs new Pods replaces the members. Kubernetes only.
                default: {}
              settings:
                type: object
                description: etcd settings applied to every member.
                properties:
                  heartbeatInterval:
                    type: string
                    pattern: ^(0|([0-9]+(\.[0-9]{1,3})?d)?([0-9]+(\.[0-9]{1,3})?h|[0-9]+(\.[0-9]{1,3})?m|[0-9]+(\.[0-9]{1,3})?s|[0-9]+ms)*)$
                    minLength: 1
                    maxLength: 32
                    description: Interval between leader heartbeats. Set it to about the round-trip time between members.
                    default: 100ms
                    x-kubernetes-validations:
                    - rule: '[(self.contains(''d'') ? timestamp(int(double(self.substring(0, self.indexOf(''d''))) * 86400.0)) - timestamp(0) + (self.endsWith(''d'') ? duration(''0s'') : duration(self.substring(self.indexOf(''d'') + 1))) : duration(self))].all(time, (time >= duration(''5ms'') && time <= duration(''10s'')))'
                      message: must be a duration from 5ms to 10s in whole milliseconds, such as 100ms or 5s
                  electionTimeout:
                    type: string
                    pattern: ^(0|([0-9]+(\.[0-9]{1,3})?d)?([0-9]+(\.[0-9]{1,3})?h|[0-9]+(\.[0-9]{1,3})?m|[0-9]+(\.[0-9]{1,3})?s|[0-9]+ms)*)$
                    minLength: 1
                    maxLength: 32
                    description: How long a follower waits without hearing from the leader before it starts an election. Must be at least five times heartbeatInterval.
                    default: 1s
                    x-kubernetes-validations:
                    - rule: '[(self.contains(''d'') ? timestamp(int(double(self.substring(0, self.indexOf(''d''))) * 86400.0)) - timestamp(0) + (self.endsWith(''d'') ? duration(''0s'') : duration(self.substring(self.indexOf(''d'') + 1))) : duration(self))].all(time, (time >= duration(''50ms'') && time <= duration(''50s'')))'
                      message: must be a duration from 50ms to 50s in whole milliseconds, such as 100ms or 5s
                  snapshotCount:
                    type: integer
                    format: int64
                    minimum: 1
                    maximum: 1000000000
                    description: Number of applied Raft log entries between snapshots.
                    default: 10000
                  maxRequestBytes:
                    anyOf:
                    - type: integer
                    - type: string
                    x-kubernetes-int-or-string: true
                    minimum: 4096
                    maximum: 67108864
                    pattern: ^\+?(([0-9]+(\.[0-9]*)?|\.[0-9]+)(k|Ki|[MGTPE]i?|[eE][+-]?[0-9]{1,2})?|[1-9][0-9]{6,}m)$
                    maxLength: 32
                    description: Maximum size of a client request.
                    default: 1.5Mi
                    x-kubernetes-validations:
                    - rule: type(self) == int || (quantity(self).compareTo(quantity('4Ki')) >= 0 && quantity(self).compareTo(quantity('64Mi')) <= 0)
                      message: must be a number of bytes from 4Ki to 64Mi, such as 8Mi or 500k
                  autoCompaction:
                    type: object
                    description: Automatic compaction of the key history. Without compaction, the history of a write-heavy cluster eventually fills the storage quota.
                    properties:
                      mode:
                        type: string
                        enum:
                        - Disabled
                        - Periodic
                        - Revision
                        description: Compaction mode. Disabled leaves compaction to clients, such as the Kubernetes API server. Periodic discards history older than retention. Revision keeps only the number of revisions set in revisions.
                        default: Disabled
                      retention:
                        type: string
                        pattern: ^(0|([0-9]+(\.[0-9]{1,2})?d)?([0-9]+(\.[0-9]{1,2})?h|[0-9]+(\.[0-9])?m|[0-9]+s)*)$
                        minLength: 1
                        maxLength: 32
                        description: How long history is kept in mode Periodic.
                        default: 1h
                        x-kubernetes-validations:
                        - rule: '[(self.contains(''d'') ? timestamp(int(double(self.substring(0, self.indexOf(''d''))) * 86400.0)) - timestamp(0) + (self.endsWith(''d'') ? duration(''0s'') : duration(self.substring(self.indexOf(''d'') + 1))) : duration(self))].all(time, (time >= duration(''1s'') && time <= duration(''8760h'')))'
                          message: must be a duration from 1s to 365d in whole seconds, such as 5s or 1m30s
                      revisions:
                        type: integer
                        format: int64
                        minimum: 1
                        maximum: 1000000000000
                        description: Number of revisions kept in mode Revision.
                        default: 10000
                    default: {}
                  writeLog:
                    type: object
                    description: A log of who changes which keys.
                    properties:
                      prefixes:
                        type: array
                        maxItems: 64
                        items:
                          type: string
                          maxLength: 4096
                        x-kubernetes-list-type: set
                        description: Key prefixes for which members log who puts or deletes a key, as JSON lines without values. The empty prefix covers all keys. Needs the embedded engine.
                    default: {}
                  separateMetricsPort:
                    type: boolean
                    description: 'If true, each member also serves its metrics and health checks on a port without TLS that serves no keys: 2384 on Kubernetes, and status.members[].metricsURL on one machine. Defaults to true for a new cluster. An existing one keeps what it has.'
                  extraArgs:
                    type: object
                    maxProperties: 64
                    additionalProperties:
                      type: string
                      maxLength: 4096
                    description: 'Additional member flags, keyed by name without the leading dashes, such as {max-txn-ops: "256"}. Flags that the operator manages are rejected.'
                    x-kubernetes-validations:
                    - rule: self.all(name, size(name) <= 63 && name.matches('^[a-z0-9]([a-z0-9-]*[a-z0-9])?$'))
                      message: every key must be a flag name without leading dashes, such as max-txn-ops
                    - rule: self.all(name, !name.startsWith('discovery-') && !(name in ['advertise-client-urls', 'auto-compaction-mode', 'auto-compaction-retention', 'auto-tls', 'cert-file', 'client-cert-auth', 'client-crl-file', 'compatibility', 'config-file', 'data-dir', 'discovery', 'discovery-srv', 'election-timeout', 'force-new-cluster', 'heartbeat-interval', 'initial-advertise-peer-urls', 'initial-cluster', 'initial-cluster-state', 'initial-cluster-token', 'key-file', 'listen-client-http-urls', 'listen-client-urls', 'listen-peer-urls', 'log-outputs', 'max-request-bytes', 'name', 'peer-auto-tls', 'peer-cert-file', 'peer-client-cert-auth', 'peer-crl-file', 'peer-key-file', 'peer-trusted-ca-file', 'quota-backend-bytes', 'snapshot-count', 'strict-reconfig-check', 'trusted-ca-file', 'wal-dir', 'write-log-prefixes']))
                      message: must not contain flags that the operator manages or does not support
                default:
                  heartbeatInterval: 100ms
                  electionTimeout: 1s
                x-kubernetes-validations:
                - rule: '[(self.heartbeatInterval.contains(''d'') ? timestamp(int(double(self.heartbeatInterval.substring(0, self.heartbeatInterval.indexOf(''d''))) * 86400.0)) - timestamp(0) + (self.heartbeatInterval.endsWith(''d'') ? duration(''0s'') : duration(self.heartbeatInterval.substring(self.heartbeatInterval.indexOf(''d'') + 1))) : duration(self.heartbeatInterval))].all(beat, (self.electionTimeout.contains(''d'') ? timestamp(int(double(self.electionTimeout.substring(0, self.electionTimeout.indexOf(''d''))) * 86400.0)) - timestamp(0) + (self.electionTimeout.endsWith(''d'') ? duration(''0s'') : duration(self.electionTimeout.substring(self.electionTimeout.indexOf(''d'') + 1))) : duration(self.electionTimeout)) >= beat + beat + beat + beat + beat)'
                  message: electionTimeout must be at least five times heartbeatInterval
              network:
                type: object
                description: Address and ports that members listen on.
                properties:
                  address:
                    type: string
                    pattern: ^((22[0-3]|2[01][0-9]|1[0-9][0-9]|[1-9][0-9]?)(\.(25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])){3}|\[?[0-9A-Fa-f]{0,4}(:[0-9A-Fa-f]{0,4}){2,8}\]?|([A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?\.)*([0-9][0-9-]*)?[A-Za-z]([A-Za-z0-9-]*[A-Za-z0-9])?\.?)$
                    maxLength: 253
                    description: Address that members listen on and advertise for client and peer traffic. A host name is resolved whenever a member starts.
                    default: 127.0.0.1
                  basePort:
                    type: integer
                    format: int64
                    minimum: 0
                    maximum: 65500
                    description: First port of the block of 20 ports reserved for the cluster. Each member uses two. If 0, the operator picks a free block once and keeps it.
                    default: 0
                    x-kubernetes-validations:
                    - rule: self == 0 || self >= 1024
                      message: basePort must be 0 or a port from 1024 to 65500
                default: {}
              auth:
                type: object
                description: etcd authentication, and the operator's credentials.
                properties:
                  credentialsFile:
                    type: string
                    pattern: ^[^\x00]+$
                    maxLength: 4095
                    description: Path to a file with one line, NAME:PASSWORD, for an etcd user with the root role. Only the file's owner may have read access. The operator logs in as this user. If spec.auth.enabled is true, it also creates the user and sets this password; otherwise, update the file immediately after changing the password.
                  allowUnauthenticated:
                    type: boolean
                    description: If true, a restore into embedded members turns off the authentication in the restored data, unless other fields of spec.auth provide a login. Any client can then read and write every key. With none of these fields, such a restore is refused, even an automatic one.
                  enabled:
                    type: boolean
                    description: If true, the operator creates the users root and etcd-operator and enables authentication. If false, it disables authentication. If unset, it leaves authentication as it is.
                  rootPassword:
                    type: object
                    description: Source of the password of the user root. If unset, a password is generated.
                    properties:
                      file:
                        type: string
                        pattern: ^[^\x00]+$
                        maxLength: 4095
                        description: Path to a file that holds the password. Only the file's owner may have read access. Not on Kubernetes.
                      secretKeyRef:
                        type: object
                        description: Kubernetes only. A Secret in place of file.
                        properties:
                          name:
                            type: string
                            pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                            maxLength: 253
                            description: Name of a Secret in the cluster's namespace.
                          key:
                            type: string
                            pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                            maxLength: 253
                            description: Key that holds the password.
                        x-kubernetes-validations:
                        - rule: has(self.name) && has(self.key)
                          message: name and key are required
                    x-kubernetes-validations:
                    - rule: has(self.file) != has(self.secretKeyRef)
                      message: exactly one of file and secretKeyRef must be set
                  credentialsSecretRef:
                    type: object
                    description: Kubernetes only. A Secret in place of credentialsFile.
                    properties:
                      name:
                        type: string
                        pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                        maxLength: 253
                        description: Name of a Secret in the cluster's namespace.
                      key:
                        type: string
                        pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                        maxLength: 253
                        description: Key that holds NAME:PASSWORD of an etcd user with the root role.
                    x-kubernetes-validations:
                    - rule: has(self.name) && has(self.key)
                      message: name and key are required
                default: {}
              healing:
                type: object
                description: Failure detection and automatic repair.
                properties:
                  unhealthyAfter:
                    type: string
                    pattern: ^(0|([0-9]+(\.[0-9]{1,2})?d)?([0-9]+(\.[0-9]{1,2})?h|[0-9]+(\.[0-9])?m|[0-9]+s)*)$
                    minLength: 1
                    maxLength: 32
                    description: How long a member must fail health checks before it is considered unhealthy. It is then restarted once, provided that a majority is healthy without it.
                    default: 1m
                    x-kubernetes-validations:
                    - rule: '[(self.contains(''d'') ? timestamp(int(double(self.substring(0, self.indexOf(''d''))) * 86400.0)) - timestamp(0) + (self.endsWith(''d'') ? duration(''0s'') : duration(self.substring(self.indexOf(''d'') + 1))) : duration(self))].all(time, (time >= duration(''1s'') && time <= duration(''1h'')))'
                      message: must be a duration from 1s to 1h in whole seconds, such as 5s or 1m30s
                  replaceAfter:
                    type: string
                    pattern: ^(0|([0-9]+(\.[0-9]{1,2})?d)?([0-9]+(\.[0-9]{1,2})?h|[0-9]+(\.[0-9])?m|[0-9]+s)*)$
                    minLength: 1
                    maxLength: 32
                    description: How long a member must be unavailable before it is replaced. A member whose data is lost or corrupt is replaced immediately.
                    default: 5m
                    x-kubernetes-validations:
                    - rule: '[(self.contains(''d'') ? timestamp(int(double(self.substring(0, self.indexOf(''d''))) * 86400.0)) - timestamp(0) + (self.endsWith(''d'') ? duration(''0s'') : duration(self.substring(self.indexOf(''d'') + 1))) : duration(self))].all(time, (time >= duration(''1s'') && time <= duration(''24h'')))'
                      message: must be a duration from 1s to 1d in whole seconds, such as 5s or 1m30s
                  learnerTimeout:
                    type: string
                    pattern: ^(0|([0-9]+(\.[0-9]{1,2})?d)?([0-9]+(\.[0-9]{1,2})?h|[0-9]+(\.[0-9])?m|[0-9]+s)*)$
                    minLength: 1
                    maxLength: 32
                    description: How long a new member may make no progress before it is removed and another one is added instead.
                    default: 10m
                    x-kubernetes-validations:
                    - rule: '[(self.contains(''d'') ? timestamp(int(double(self.substring(0, self.indexOf(''d''))) * 86400.0)) - timestamp(0) + (self.endsWith(''d'') ? duration(''0s'') : duration(self.substring(self.indexOf(''d'') + 1))) : duration(self))].all(time, (time >= duration(''10s'') && time <= duration(''24h'')))'
                      message: must be a duration from 10s to 1d in whole seconds, such as 1m30s or 12h
                  nodeTimeout:
                    type: string
                    pattern: ^(0|([0-9]+(\.[0-9]{1,2})?d)?([0-9]+(\.[0-9]{1,2})?h|[0-9]+(\.[0-9])?m|[0-9]+s)*)$
                    minLength: 1
                    maxLength: 32
                    description: How long a rollout or restore waits for an autoscaler to add a node, and a member for its volume to be attached. Lower it where no node will come. Defaults to 10m. Kubernetes only.
                    x-kubernetes-validations:
                    - rule: '[(self.contains(''d'') ? timestamp(int(double(self.substring(0, self.indexOf(''d''))) * 86400.0)) - timestamp(0) + (self.endsWith(''d'') ? duration(''0s'') : duration(self.substring(self.indexOf(''d'') + 1))) : duration(self))].all(time, (time >= duration(''15s'') && time <= duration(''24h'')))'
                      message: must be a duration from 15s to 1d in whole seconds, such as 1m30s or 12h
                  leases:
                    type: string
                    enum:
                    - Revoke
                    - Keep
                    description: What a restore, recovery or promotion does with leases. Revoke deletes them and their keys, so that lock holders learn that history changed. Keep restarts them.
                    default: Revoke
                  quorumLoss:
                    type: object
                    description: Recovery after a majority of the members have permanently lost their data.
                    properties:
                      policy:
                        type: string
                        enum:
                        - Automatic
                        - AcceptLoss
                        - Manual
                        - Never
                        description: Recovery policy. Automatic rebuilds the cluster from the most up-to-date surviving member, but waits for you if the lost data may still exist, as on a retained volume or in a moved directory. AcceptLoss does not wait for such data. Manual always waits until you run `recover`, or set the annotation etcd-operator.dev/recover-cluster to the cluster ID. Never disables recovery.
                        default: Automatic
                      after:
                        type: string
                        pattern: ^(0|([0-9]+(\.[0-9]{1,2})?d)?([0-9]+(\.[0-9]{1,2})?h|[0-9]+(\.[0-9])?m|[0-9]+s)*)$
                        minLength: 1
                        maxLength: 32
                        description: How long the majority must have been lost before recovery begins.
                        default: 2m
                        x-kubernetes-validations:
                        - rule: '[(self.contains(''d'') ? timestamp(int(double(self.substring(0, self.indexOf(''d''))) * 86400.0)) - timestamp(0) + (self.endsWith(''d'') ? duration(''0s'') : duration(self.substring(self.indexOf(''d'') + 1))) : duration(self))].all(time, (time >= duration(''1s'') && time <= duration(''24h'')))'
                          message: must be a duration from 1s to 1d in whole seconds, such as 5s or 1m30s
                    default: {}
                  dataLoss:
                    type: object
                    description: Restore from backup after all members have permanently lost their data.
                    properties:
                      policy:
                        type: string
                        enum:
                        - Automatic
                        - AcceptLoss
                        - Manual
                        - Never
                        description: Restore policy. Automatic restores the latest backup, but waits for you if the data may still exist, as that of an earlier cluster that did not stop cleanly. AcceptLoss does not wait for such data. Manual restores only when you set spec.restore. Never does not restore, and a new cluster starts empty.
                        default: Automatic
                      after:
                        type: string
                        pattern: ^(0|([0-9]+(\.[0-9]{1,2})?d)?([0-9]+(\.[0-9]{1,2})?h|[0-9]+(\.[0-9])?m|[0-9]+s)*)$
                        minLength: 1
                        maxLength: 32
                        description: How long all data must have been lost before the restore begins.
                        default: 2m
                        x-kubernetes-validations:
                        - rule: '[(self.contains(''d'') ? timestamp(int(double(self.substring(0, self.indexOf(''d''))) * 86400.0)) - timestamp(0) + (self.endsWith(''d'') ? duration(''0s'') : duration(self.substring(self.indexOf(''d'') + 1))) : duration(self))].all(time, (time >= duration(''1s'') && time <= duration(''24h'')))'
                          message: must be a duration from 1s to 1d in whole seconds, such as 5s or 1m30s
                    default: {}
                default:
                  unhealthyAfter: 1m
                  replaceAfter: 5m
                x-kubernetes-validations:
                - rule: '(self.replaceAfter.contains(''d'') ? timestamp(int(double(self.replaceAfter.substring(0, self.replaceAfter.indexOf(''d''))) * 86400.0)) - timestamp(0) + (self.replaceAfter.endsWith(''d'') ? duration(''0s'') : duration(self.replaceAfter.substring(self.replaceAfter.indexOf(''d'') + 1))) : duration(self.replaceAfter)) >= (self.unhealthyAfter.contains(''d'') ? timestamp(int(double(self.unhealthyAfter.substring(0, self.unhealthyAfter.indexOf(''d''))) * 86400.0)) - timestamp(0) + (self.unhealthyAfter.endsWith(''d'') ? duration(''0s'') : duration(self.unhealthyAfter.substring(self.unhealthyAfter.indexOf(''d'') + 1))) : duration(self.unhealthyAfter))'
                  message: replaceAfter must be at least unhealthyAfter
              maintenance:
                type: object
                description: 'Periodic maintenance: defragmentation and consistency checks.'
                properties:
                  defragment:
                    type: object
                    description: Scheduled defragmentation, which reclaims free space in the database file, one member at a time. A member is defragmented only if both thresholds are exceeded.
                    properties:
                      schedule:
                        type: string
                        pattern: ^(|\s*((CRON_)?TZ=[A-Za-z0-9][A-Za-z0-9/_+-]{0,63}\s+)?(@(?i:hourly|daily|midnight|weekly|monthly|yearly|annually)|@every\s+([0-9]+(\.[0-9]{1,3})?(d|h|ms|m|s))+|([*?]|[0-5]?[0-9](-[0-5]?[0-9])?)(/[1-9][0-9]{0,3})?(,([*?]|[0-5]?[0-9](-[0-5]?[0-9])?)(/[1-9][0-9]{0,3})?)*\s+([*?]|([01]?[0-9]|2[0-3])(-([01]?[0-9]|2[0-3]))?)(/[1-9][0-9]{0,3})?(,([*?]|([01]?[0-9]|2[0-3])(-([01]?[0-9]|2[0-3]))?)(/[1-9][0-9]{0,3})?)*\s+([*?]|(0?[1-9]|[12][0-9]|3[01])(-(0?[1-9]|[12][0-9]|3[01]))?)(/[1-9][0-9]{0,3})?(,([*?]|(0?[1-9]|[12][0-9]|3[01])(-(0?[1-9]|[12][0-9]|3[01]))?)(/[1-9][0-9]{0,3})?)*\s+([*?]|(0?[1-9]|1[0-2]|(?i:JAN|FEB|MAR|APR|MAY|JUN|JUL|AUG|SEP|OCT|NOV|DEC))(-(0?[1-9]|1[0-2]|(?i:JAN|FEB|MAR|APR|MAY|JUN|JUL|AUG|SEP|OCT|NOV|DEC)))?)(/[1-9][0-9]{0,3})?(,([*?]|(0?[1-9]|1[0-2]|(?i:JAN|FEB|MAR|APR|MAY|JUN|JUL|AUG|SEP|OCT|NOV|DEC))(-(0?[1-9]|1[0-2]|(?i:JAN|FEB|MAR|APR|MAY|JUN|JUL|AUG|SEP|OCT|NOV|DEC)))?)(/[1-9][0-9]{0,3})?)*\s+([*?]|(0?[0-7]|(?i:SUN|MON|TUE|WED|THU|FRI|SAT))(-(0?[0-7]|(?i:SUN|MON|TUE|WED|THU|FRI|SAT)))?)(/[1-9][0-9]{0,3})?(,([*?]|(0?[0-7]|(?i:SUN|MON|TUE|WED|THU|FRI|SAT))(-(0?[0-7]|(?i:SUN|MON|TUE|WED|THU|FRI|SAT)))?)(/[1-9][0-9]{0,3})?)*)\s*)$
                        maxLength: 256
                        description: When to check the members against the thresholds, as a cron expression in UTC (minute, hour, day of month, month, day of week), or in the zone of a CRON_TZ=ZONE prefix. @every counts its intervals from 1970. If empty, scheduled defragmentation is disabled.
                        default: ""
                      freeSpaceAbove:
                        anyOf:
                        - type: integer
                        - type: string
                        x-kubernetes-int-or-string: true
                        minimum: 0
                        maximum: 137438953472
                        pattern: ^\+?(([0-9]+(\.[0-9]*)?|\.[0-9]+)(k|Ki|[MGTPE]i?|[eE][+-]?[0-9]{1,2})?|[1-9][0-9]{6,}m)$
                        maxLength: 32
                        description: Defragment only if the free space in the database file exceeds this size.
                        default: 200Mi
                        x-kubernetes-validations:
                        - rule: type(self) == int || (quantity(self).compareTo(quantity('0')) >= 0 && quantity(self).compareTo(quantity('128Gi')) <= 0)
                          message: must be a number of bytes from 0 to 128Gi, such as 8Gi or 500M
                      ratioAbove:
                        type: number
                        minimum: 0
                        maximum: 1
                        description: Defragment only if the free space exceeds this fraction of the database file, from 0 to 1.
                        default: 0.45
                    default: {}
                  hashCheck:
                    anyOf:
                    - type: integer
                    - type: string
                    x-kubernetes-int-or-string: true
                    minimum: 0
                    maximum: 0
                    pattern: ^(0|([0-9]+(\.[0-9]{1,2})?d)?([0-9]+(\.[0-9]{1,2})?h|[0-9]+(\.[0-9])?m|[0-9]+s)*)$
                    maxLength: 32
                    description: Interval between consistency checks, which read every record and compare the members' data hashes. 0 disables them, as well as the checks after a restart and before a membership change.
                    default: 10m
                    x-kubernetes-validations:
                    - rule: 'type(self) == int || [(self.contains(''d'') ? timestamp(int(double(self.substring(0, self.indexOf(''d''))) * 86400.0)) - timestamp(0) + (self.endsWith(''d'') ? duration(''0s'') : duration(self.substring(self.indexOf(''d'') + 1))) : duration(self))].all(time, time == duration(''0s'') || (time >= duration(''10s'') && time <= duration(''24h'')))'
                      message: must be 0 or a duration from 10s to 1d in whole seconds, such as 1m30s or 12h
                default: {}
              upgrade:
                type: object
                description: Precautions taken before members are upgraded to another etcd version.
                properties:
                  backupFirst:
                    type: string
                    enum:
                    - Required
                    - Never
                    description: Whether to take a backup before rolling out a change to spec.engine, spec.image, spec.network, spec.tls.mode or spec.restartedAt. Required waits for a backup taken after the change, if a backup store is configured. Never skips the backup; use it when the backup store is failing and the change cannot wait.
                    default: Required
                default: {}
              paused:
                type: boolean
                description: If true, the operator keeps reporting status but makes no changes to the cluster.
                default: false
              restartedAt:
                type: string
                maxLength: 4096
                description: Arbitrary string, usually a timestamp. Changing it restarts all members with the currently installed engine binary. Set by `etcd-operator rollout restart`.
              deletionPolicy:
                type: string
                enum:
                - Retain
                - Delete
                description: What happens to the cluster when its spec is removed. Retain leaves the members running and keeps their data. Delete stops the members after a grace period and moves their data to the trash. On Kubernetes the members always stop, and Delete deletes their PVCs after the grace period.
                default: Retain
              tls:
                type: object
                description: TLS for client and peer traffic.
                properties:
                  mode:
                    type: string
                    enum:
                    - Disabled
                    - Auto
                    - Provided
                    description: Source of the certificates. Disabled uses no TLS. Auto issues and rotates CAs and certificates. Provided takes them from spec.tls.provided. If unset, a new cluster gets Auto, and an existing one keeps its TLS settings.
                  rotateBefore:
                    type: string
                    pattern: ^(0|([0-9]+(\.[0-9]{1,2})?d)?([0-9]+(\.[0-9]{1,2})?h|[0-9]+(\.[0-9])?m|[0-9]+s)*)$
                    minLength: 1
                    maxLength: 32
                    description: How long before its expiry a certificate is replaced in mode Auto. Defaults to 30d.
                    x-kubernetes-validations:
                    - rule: '[(self.contains(''d'') ? timestamp(int(double(self.substring(0, self.indexOf(''d''))) * 86400.0)) - timestamp(0) + (self.endsWith(''d'') ? duration(''0s'') : duration(self.substring(self.indexOf(''d'') + 1))) : duration(self))].all(time, (time >= duration(''1h'') && time <= duration(''4320h'')))'
                      message: must be a duration from 1h to 180d in whole seconds, such as 12h or 7d
                  extraNames:
                    type: array
                    maxItems: 32
                    items:
                      type: string
                      pattern: ^((22[0-3]|2[01][0-9]|1[0-9][0-9]|[1-9][0-9]?)(\.(25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])){3}|\[?[0-9A-Fa-f]{0,4}(:[0-9A-Fa-f]{0,4}){2,8}\]?|([A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?\.)*([0-9][0-9-]*)?[A-Za-z]([A-Za-z0-9-]*[A-Za-z0-9])?\.?)$
                      maxLength: 253
                    x-kubernetes-list-type: set
                    description: Additional host names and IP addresses for the server certificates in mode Auto.
                  client:
                    type: object
                    description: What the client port accepts.
                    properties:
                      requireCertificate:
                        type: boolean
                        description: If true, TLS clients must present a certificate from the client CA. Defaults to true.
                      allowPlaintext:
                        type: boolean
                        description: If true, the client port also accepts clients without TLS, while they migrate. Upstream etcd needs 3.4.25, 3.5.8 or later for this. Defaults to false.
                  rotateCA:
                    type: string
                    maxLength: 4096
                    description: Arbitrary string, usually a timestamp. In mode Auto, a new value starts one rotation of the CAs.
                  caGracePeriod:
                    type: string
                    pattern: ^(0|([0-9]+(\.[0-9]{1,2})?d)?([0-9]+(\.[0-9]{1,2})?h|[0-9]+(\.[0-9])?m|[0-9]+s)*)$
                    minLength: 1
                    maxLength: 32
                    description: How long clients get to update their files in each of the first two stages of a CA rotation. Defaults to 7d.
                    x-kubernetes-validations:
                    - rule: '[(self.contains(''d'') ? timestamp(int(double(self.substring(0, self.indexOf(''d''))) * 86400.0)) - timestamp(0) + (self.endsWith(''d'') ? duration(''0s'') : duration(self.substring(self.indexOf(''d'') + 1))) : duration(self))].all(time, (time >= duration(''1s'') && time <= duration(''2160h'')))'
                      message: must be a duration from 1s to 90d in whole seconds, such as 5s or 1m30s
                  waitForClients:
                    type: boolean
                    description: Set to false after a leak, so that a CA rotation drops the old CA even if that cuts off clients in status.tls.clients. Defaults to true.
                  secretKeyAliases:
                    type: object
                    maxProperties: 64
                    additionalProperties:
                      type: string
                      pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                      maxLength: 253
                    description: 'Further keys of the Secret <name>-client, each with the key that it copies, such as {etcd-client.crt: tls.crt}. Kubernetes only.'
                    x-kubernetes-validations:
                    - rule: self.all(name, size(name) <= 253 && name.matches('^\\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$'))
                      message: every key must be a Secret's key of letters, digits, '-', '_' and '.', such as ca.crt
                    - rule: self.all(k, !(k in ['ca.crt', 'tls.crt', 'tls.key', 'gateway.crt', 'gateway.key']) && self[k] in ['ca.crt', 'tls.crt', 'tls.key', 'gateway.crt', 'gateway.key'])
                      message: map a new name to one of ca.crt, tls.crt, tls.key, gateway.crt, gateway.key
                  adminSecret:
                    type: boolean
                    description: If true, in mode Auto the Secret <name>-admin has the client CA's key and a certificate for root, as Kamaji needs. Its readers can act as any user or member. Kubernetes only.
                  provided:
                    type: object
                    description: Certificates for mode Provided. Each source holds tls.crt, tls.key and ca.crt.
                    properties:
                      server:
                        type: object
                        description: Certificate of the client port, for server and client use.
                        properties:
                          secretName:
                            type: string
                            pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                            maxLength: 253
                            description: Kubernetes only. Name of a Secret in the cluster's namespace.
                          caSecretName:
                            type: string
                            pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                            maxLength: 253
                            description: Secret that holds the CA. Defaults to secretName.
                          keys:
                            type: object
                            description: Other names for the Secret's keys.
                            properties:
                              certificate:
                                type: string
                                pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                                maxLength: 253
                                description: Key that holds the certificate. Defaults to tls.crt.
                              privateKey:
                                type: string
                                pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                                maxLength: 253
                                description: Key that holds the private key. Defaults to tls.key.
                              ca:
                                type: string
                                pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                                maxLength: 253
                                description: Key that holds the CA. Defaults to ca.crt.
                          directory:
                            type: string
                            pattern: ^[^\x00]+$
                            maxLength: 4095
                            description: Directory that holds the files. Not on Kubernetes.
                        x-kubernetes-validations:
                        - rule: has(self.secretName) != has(self.directory)
                          message: exactly one of secretName and directory must be set
                        - rule: has(self.secretName) || !has(self.caSecretName) && !has(self.keys)
                          message: caSecretName and keys require secretName
                      peer:
                        type: object
                        description: Certificate of the peer port, for server and client use. Give it a CA of its own, or client certificates open the peer port too.
                        properties:
                          secretName:
                            type: string
                            pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                            maxLength: 253
                            description: Kubernetes only. Name of a Secret in the cluster's namespace.
                          caSecretName:
                            type: string
                            pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                            maxLength: 253
                            description: Secret that holds the CA. Defaults to secretName.
                          keys:
                            type: object
                            description: Other names for the Secret's keys.
                            properties:
                              certificate:
                                type: string
                                pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                                maxLength: 253
                                description: Key that holds the certificate. Defaults to tls.crt.
                              privateKey:
                                type: string
                                pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                                maxLength: 253
                                description: Key that holds the private key. Defaults to tls.key.
                              ca:
                                type: string
                                pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                                maxLength: 253
                                description: Key that holds the CA. Defaults to ca.crt.
                          directory:
                            type: string
                            pattern: ^[^\x00]+$
                            maxLength: 4095
                            description: Directory that holds the files. Not on Kubernetes.
                        x-kubernetes-validations:
                        - rule: has(self.secretName) != has(self.directory)
                          message: exactly one of secretName and directory must be set
                        - rule: has(self.secretName) || !has(self.caSecretName) && !has(self.keys)
                          message: caSecretName and keys require secretName
                      operator:
                        type: object
                        description: Client certificate of the operator.
                        properties:
                          secretName:
                            type: string
                            pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                            maxLength: 253
                            description: Kubernetes only. Name of a Secret in the cluster's namespace.
                          caSecretName:
                            type: string
                            pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                            maxLength: 253
                            description: Secret that holds the CA. Defaults to secretName.
                          keys:
                            type: object
                            description: Other names for the Secret's keys.
                            properties:
                              certificate:
                                type: string
                                pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                                maxLength: 253
                                description: Key that holds the certificate. Defaults to tls.crt.
                              privateKey:
                                type: string
                                pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                                maxLength: 253
                                description: Key that holds the private key. Defaults to tls.key.
                              ca:
                                type: string
                                pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                                maxLength: 253
                                description: Key that holds the CA. Defaults to ca.crt.
                          directory:
                            type: string
                            pattern: ^[^\x00]+$
                            maxLength: 4095
                            description: Directory that holds the files. Not on Kubernetes.
                        x-kubernetes-validations:
                        - rule: has(self.secretName) != has(self.directory)
                          message: exactly one of secretName and directory must be set
                        - rule: has(self.secretName) || !has(self.caSecretName) && !has(self.keys)
                          message: caSecretName and keys require secretName
                x-kubernetes-validations:
                - rule: '!has(self.mode) || self.mode != ''Provided'' || (has(self.provided) && has(self.provided.server) && has(self.provided.peer) && has(self.provided.operator))'
                  message: mode Provided requires provided.server, provided.peer and provided.operator
              image:
                type: string
                maxLength: 4096
                description: Pins the members to this image of etcd-operator, which must not be newer than the operator. If unset, they get the operator's image when the cluster is created or restarted. Kubernetes only.
              clusterDomain:
                type: string
                pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                maxLength: 253
                description: DNS domain of the Kubernetes cluster, for the names in issued certificates. Defaults to cluster.local. Kubernetes only.
              commonLabels:
                type: object
                maxProperties: 64
                additionalProperties:
                  type: string
                  pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?)?$
                  maxLength: 63
                description: Labels of every object that the operator creates for the cluster. Kubernetes only.
                x-kubernetes-validations:
                - rule: self.all(name, size(name) <= 317 && name.matches('^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*/)?[A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?$'))
                  message: every key must be a name of at most 63 letters, digits, '-', '_' and '.', starting and ending with a letter or digit, with an optional DNS prefix and '/'
              commonAnnotations:
                type: object
                maxProperties: 64
                additionalProperties:
                  type: string
                  maxLength: 4096
                description: Annotations of the same objects as commonLabels. Kubernetes only.
                x-kubernetes-validations:
                - rule: self.all(name, size(name) <= 317 && name.matches('^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*/)?[A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?$'))
                  message: every key must be a name of at most 63 letters, digits, '-', '_' and '.', starting and ending with a letter or digit, with an optional DNS prefix and '/'
              zoneSpread:
                type: string
                enum:
                - Preferred
                - Required
                description: Required puts each new member in a zone with the fewest members, and lets it wait if that zone has no room. Existing volumes stay where they are. Defaults to Preferred. Kubernetes only.
              disruptionBudget:
                type: object
                description: The PodDisruptionBudget that keeps evictions from costing the quorum. Kubernetes only.
                properties:
                  enabled:
                    type: boolean
                    description: If false, there is no PodDisruptionBudget. A cluster of one or two members then blocks no drain, but drains can cost any cluster its quorum. Defaults to true.
              pod:
                type: object
                description: Settings of the member Pods. Kubernetes only.
                properties:
                  labels:
                    type: object
                    maxProperties: 64
                    additionalProperties:
                      type: string
                      pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?)?$
                      maxLength: 63
                    description: Additional labels of the Pods. Labels that the operator sets are rejected.
                    x-kubernetes-validations:
                    - rule: self.all(name, size(name) <= 317 && name.matches('^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*/)?[A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?$'))
                      message: every key must be a name of at most 63 letters, digits, '-', '_' and '.', starting and ending with a letter or digit, with an optional DNS prefix and '/'
                  annotations:
                    type: object
                    maxProperties: 64
                    additionalProperties:
                      type: string
                      maxLength: 4096
                    description: Additional annotations of the Pods.
                    x-kubernetes-validations:
                    - rule: self.all(name, size(name) <= 317 && name.matches('^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*/)?[A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?$'))
                      message: every key must be a name of at most 63 letters, digits, '-', '_' and '.', starting and ending with a letter or digit, with an optional DNS prefix and '/'
                  resources:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                    description: CPU and memory requests and limits of the member container. By default it requests 100m and 128Mi, without limits.
                  nodeSelector:
                    type: object
                    maxProperties: 64
                    additionalProperties:
                      type: string
                      pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?)?$
                      maxLength: 63
                    description: Labels that a node must have to run a member.
                    x-kubernetes-validations:
                    - rule: self.all(name, size(name) <= 317 && name.matches('^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*/)?[A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?$'))
                      message: every key must be a name of at most 63 letters, digits, '-', '_' and '.', starting and ending with a letter or digit, with an optional DNS prefix and '/'
                  tolerations:
                    type: array
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    x-kubernetes-list-type: atomic
                    description: Tolerations of the Pods.
                  affinity:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                    description: Affinity rules of the Pods. A podAntiAffinity replaces the rules of antiAffinity.
                  topologySpreadConstraints:
                    type: array
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    x-kubernetes-list-type: atomic
                    description: Topology spread constraints of the Pods.
                  priorityClassName:
                    type: string
                    pattern: ^([a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*)?$
                    maxLength: 253
                    description: PriorityClass of the Pods.
                  imagePullSecrets:
                    type: array
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    x-kubernetes-list-type: atomic
                    description: 'Secrets for pulling the member image, such as [{name: registry}].'
                  securityContext:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                    description: Pod-level security context. The default meets the restricted Pod Security Standard, with 65532 as user, group and fsGroup. Any value drops those IDs, so {} leaves them to the platform.
                  containerSecurityContext:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                    description: Security context of the member container. Its fields override the default, which has a read-only root, no privilege escalation and no capabilities. {} sets none.
                  antiAffinity:
                    type: string
                    enum:
                    - Required
                    - Preferred
                    description: Required puts each member on a different node. Preferred lets members share a node, whose failure can then cost the quorum. Both prefer different zones. Defaults to Required, or to Preferred with ephemeral storage.
                  env:
                    type: array
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    x-kubernetes-list-type: atomic
                    description: Environment variables of the member container. etcd gets all but proxy settings and those that start with ETCD_.
                  envFrom:
                    type: array
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    x-kubernetes-list-type: atomic
                    description: ConfigMaps and Secrets to take environment variables from.
                  volumes:
                    type: array
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    x-kubernetes-list-type: atomic
                    description: Additional volumes of the Pods. The names data, agent and store are reserved.
                  volumeMounts:
                    type: array
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    x-kubernetes-list-type: atomic
                    description: Additional volume mounts of the member container.
                  sidecars:
                    type: array
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    x-kubernetes-list-type: atomic
                    description: Additional containers of the member Pods. A member gets no clients from the Service while one of them is not ready.
                  serviceAccountName:
                    type: string
                    pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                    maxLength: 253
                    description: Service account of the Pods. Its token is not mounted; a sidecar that needs it can use a projected volume.
                  schedulerName:
                    type: string
                    pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                    maxLength: 253
                    description: Scheduler of the Pods.
                  runtimeClassName:
                    type: string
                    pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                    maxLength: 253
                    description: RuntimeClass of the Pods.
                default: {}
              workPod:
                type: object
                description: Settings of the Pod that runs backups and restores. It otherwise has those of spec.pod, without sidecars and anti-affinity. If it sets one of nodeSelector, tolerations and affinity, it takes none of the three from there. Kubernetes only.
                properties:
                  labels:
                    type: object
                    maxProperties: 64
                    additionalProperties:
                      type: string
                      pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?)?$
                      maxLength: 63
                    description: Additional labels of the work Pod.
                    x-kubernetes-validations:
                    - rule: self.all(name, size(name) <= 317 && name.matches('^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*/)?[A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?$'))
                      message: every key must be a name of at most 63 letters, digits, '-', '_' and '.', starting and ending with a letter or digit, with an optional DNS prefix and '/'
                  annotations:
                    type: object
                    maxProperties: 64
                    additionalProperties:
                      type: string
                      maxLength: 4096
                    description: Additional annotations of the work Pod.
                    x-kubernetes-validations:
                    - rule: self.all(name, size(name) <= 317 && name.matches('^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*/)?[A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?$'))
                      message: every key must be a name of at most 63 letters, digits, '-', '_' and '.', starting and ending with a letter or digit, with an optional DNS prefix and '/'
                  resources:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                    description: CPU and memory requests and limits of the work Pod. By default it requests 50m and 64Mi, and has the members' limits.
                  nodeSelector:
                    type: object
                    maxProperties: 64
                    additionalProperties:
                      type: string
                      pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?)?$
                      maxLength: 63
                    description: Labels that a node must have to run the work Pod.
                    x-kubernetes-validations:
                    - rule: self.all(name, size(name) <= 317 && name.matches('^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*/)?[A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?$'))
                      message: every key must be a name of at most 63 letters, digits, '-', '_' and '.', starting and ending with a letter or digit, with an optional DNS prefix and '/'
                  tolerations:
                    type: array
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    x-kubernetes-list-type: atomic
                    description: Tolerations of the work Pod.
                  affinity:
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                    description: Affinity rules of the work Pod.
                  priorityClassName:
                    type: string
                    pattern: ^([a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*)?$
                    maxLength: 253
                    description: PriorityClass of the work Pod.
                  env:
                    type: array
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    x-kubernetes-list-type: atomic
                    description: Additional environment variables, such as HTTPS_PROXY for the backup store.
                  envFrom:
                    type: array
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    x-kubernetes-list-type: atomic
                    description: Additional ConfigMaps and Secrets to take environment variables from.
                  volumeSize:
                    anyOf:
                    - type: integer
                    - type: string
                    x-kubernetes-int-or-string: true
                    minimum: 67108864
                    maximum: 70368744177664
                    pattern: ^\+?(([0-9]+(\.[0-9]*)?|\.[0-9]+)(k|Ki|[MGTPE]i?|[eE][+-]?[0-9]{1,2})?|[1-9][0-9]{6,}m)$
                    maxLength: 32
                    description: Fixed size of the work Pod's volume, which must hold the database twice for a restore and three times for a drill. By default it is sized like a member's.
                    x-kubernetes-validations:
                    - rule: type(self) == int || (quantity(self).compareTo(quantity('64Mi')) >= 0 && quantity(self).compareTo(quantity('64Ti')) <= 0)
                      message: must be a number of bytes from 64Mi to 64Ti, such as 8Gi or 500M
              service:
                type: object
                description: Settings of the Service for clients. With spec.tls.mode Auto, the members' certificates include a load balancer's addresses and the names in ExternalDNS's hostname annotation; add others to spec.tls.extraNames. Kubernetes only.
                properties:
                  type:
                    type: string
                    enum:
                    - ClusterIP
                    - NodePort
                    - LoadBalancer
                    description: Type of the Service. Defaults to ClusterIP.
                  port:
                    type: integer
                    format: int64
                    minimum: 1
                    maximum: 65535
                    description: Port of the Service. Defaults to 2379, which the Pods use in any case.
                  nodePort:
                    type: integer
                    format: int64
                    minimum: 1
                    maximum: 65535
                    description: Port on each node. If unset, Kubernetes picks one.
                  labels:
                    type: object
                    maxProperties: 64
                    additionalProperties:
                      type: string
                      pattern: ^([A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?)?$
                      maxLength: 63
                    description: Additional labels of the Service.
                    x-kubernetes-validations:
                    - rule: self.all(name, size(name) <= 317 && name.matches('^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*/)?[A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?$'))
                      message: every key must be a name of at most 63 letters, digits, '-', '_' and '.', starting and ending with a letter or digit, with an optional DNS prefix and '/'
                  annotations:
                    type: object
                    maxProperties: 64
                    additionalProperties:
                      type: string
                      maxLength: 4096
                    description: Additional annotations of the Service.
                    x-kubernetes-validations:
                    - rule: self.all(name, size(name) <= 317 && name.matches('^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*/)?[A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?$'))
                      message: every key must be a name of at most 63 letters, digits, '-', '_' and '.', starting and ending with a letter or digit, with an optional DNS prefix and '/'
                  trafficDistribution:
                    type: string
                    enum:
                    - PreferClose
                    - PreferSameZone
                    - PreferSameNode
                    description: Sends clients to a nearby member. PreferClose requires Kubernetes 1.31, and the others 1.34.
                  externalTrafficPolicy:
                    type: string
                    enum:
                    - Cluster
                    - Local
                    description: Local keeps the addresses of external clients, and serves them only on nodes that have a member.
                  loadBalancerClass:
                    type: string
                    pattern: ^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*/)?[A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?$
                    maxLength: 317
                    description: The load balancer implementation. Kubernetes allows no change while the type is LoadBalancer.
                  loadBalancerSourceRanges:
                    type: array
                    maxItems: 64
                    items:
                      type: string
                      maxLength: 4096
                    x-kubernetes-list-type: set
                    description: Address ranges from which the load balancer accepts clients, such as 10.0.0.0/8.
                x-kubernetes-validations:
                - rule: '!has(self.nodePort) || (has(self.type) && self.type in [''NodePort'', ''LoadBalancer''])'
                  message: nodePort requires type NodePort or LoadBalancer
                - rule: '!has(self.externalTrafficPolicy) || (has(self.type) && self.type in [''NodePort'', ''LoadBalancer''])'
                  message: externalTrafficPolicy requires type NodePort or LoadBalancer
                - rule: '!has(self.loadBalancerClass) || (has(self.type) && self.type in [''LoadBalancer''])'
                  message: loadBalancerClass requires type LoadBalancer
                - rule: '!has(self.loadBalancerSourceRanges) || (has(self.type) && self.type in [''LoadBalancer''])'
                  message: loadBalancerSourceRanges requires type LoadBalancer
              networkPolicy:
                type: object
                description: A NetworkPolicy that admits only the cluster's own Pods, the operator and the listed clients. Kubernetes only.
                properties:
                  enabled:
                    type: boolean
                    description: If true, the operator creates the NetworkPolicy.
                  from:
                    type: array
                    items:
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    x-kubernetes-list-type: atomic
                    description: Who may connect to the client and metrics ports, as in a NetworkPolicy. Include Prometheus. Defaults to all Pods in the cluster's namespace.
              backup:
                type: object
                description: Backup schedule, store and retention.
                properties:
                  schedule:
                    type: string
                    pattern: ^(|\s*((CRON_)?TZ=[A-Za-z0-9][A-Za-z0-9/_+-]{0,63}\s+)?(@(?i:hourly|daily|midnight|weekly|monthly|yearly|annually)|@every\s+([0-9]+(\.[0-9]{1,3})?(d|h|ms|m|s))+|([*?]|[0-5]?[0-9](-[0-5]?[0-9])?)(/[1-9][0-9]{0,3})?(,([*?]|[0-5]?[0-9](-[0-5]?[0-9])?)(/[1-9][0-9]{0,3})?)*\s+([*?]|([01]?[0-9]|2[0-3])(-([01]?[0-9]|2[0-3]))?)(/[1-9][0-9]{0,3})?(,([*?]|([01]?[0-9]|2[0-3])(-([01]?[0-9]|2[0-3]))?)(/[1-9][0-9]{0,3})?)*\s+([*?]|(0?[1-9]|[12][0-9]|3[01])(-(0?[1-9]|[12][0-9]|3[01]))?)(/[1-9][0-9]{0,3})?(,([*?]|(0?[1-9]|[12][0-9]|3[01])(-(0?[1-9]|[12][0-9]|3[01]))?)(/[1-9][0-9]{0,3})?)*\s+([*?]|(0?[1-9]|1[0-2]|(?i:JAN|FEB|MAR|APR|MAY|JUN|JUL|AUG|SEP|OCT|NOV|DEC))(-(0?[1-9]|1[0-2]|(?i:JAN|FEB|MAR|APR|MAY|JUN|JUL|AUG|SEP|OCT|NOV|DEC)))?)(/[1-9][0-9]{0,3})?(,([*?]|(0?[1-9]|1[0-2]|(?i:JAN|FEB|MAR|APR|MAY|JUN|JUL|AUG|SEP|OCT|NOV|DEC))(-(0?[1-9]|1[0-2]|(?i:JAN|FEB|MAR|APR|MAY|JUN|JUL|AUG|SEP|OCT|NOV|DEC)))?)(/[1-9][0-9]{0,3})?)*\s+([*?]|(0?[0-7]|(?i:SUN|MON|TUE|WED|THU|FRI|SAT))(-(0?[0-7]|(?i:SUN|MON|TUE|WED|THU|FRI|SAT)))?)(/[1-9][0-9]{0,3})?(,([*?]|(0?[0-7]|(?i:SUN|MON|TUE|WED|THU|FRI|SAT))(-(0?[0-7]|(?i:SUN|MON|TUE|WED|THU|FRI|SAT)))?)(/[1-9][0-9]{0,3})?)*)\s*)$
                    maxLength: 256
                    description: When to take full backups, as a cron expression (minute, hour, day of month, month, day of week). The first backup is taken as soon as the cluster is available. After missed runs, one backup is taken as soon as possible. If empty, take backups with `etcd-operator backup create`. If unset, a cluster with a store gets @hourly, except that a clone gets none. A cluster keeps the default that it got with its first store.
                  timeZone:
                    type: string
                    pattern: ^[A-Za-z0-9][A-Za-z0-9/_+-]{0,63}$
                    maxLength: 64
                    description: IANA time zone of the backup and drill schedules, unless they start with CRON_TZ=ZONE or TZ=ZONE. A run in the hour skipped by daylight saving time happens right after that hour. A run in the repeated hour happens once, unless the schedule covers every hour.
                    default: UTC
                  store:
                    type: object
                    description: Where backups are stored. Set one of file, s3, pvc, azure and gcs. A first store turns on hourly and continuous backups.
                    properties:
                      file:
                        type: object
                        description: Stores backups in a directory, ideally on another disk or a network file system.
                        properties:
                          path:
                            type: string
                            pattern: ^[^\x00]+$
                            maxLength: 4095
                            description: Directory to store backups in. It is created if its parent exists. A relative path is resolved against the directory of the spec file.
                        x-kubernetes-validations:
                        - rule: has(self.path)
                          message: path is required
                      s3:
                        type: object
                        description: Stores backups in a bucket of Amazon S3 or an S3-compatible service.
                        properties:
                          bucket:
                            type: string
                            maxLength: 4096
                            description: Name of the bucket.
                          prefix:
                            type: string
                            maxLength: 4096
                            description: Prefix for all object keys, such as clusters/etcd.
                          region:
                            type: string
                            maxLength: 4096
                            description: Region of the bucket. Use us-east-1 if the service has no regions.
                          endpoint:
                            type: string
                            pattern: ^\s*[Hh][Tt][Tt][Pp][Ss]?://[A-Za-z0-9._:\[\]-]+(/([A-Za-z0-9_-][A-Za-z0-9._-]*)?)*\s*$
                            maxLength: 268
                            description: URL of the S3 service, such as https://minio.example.com:9000. Defaults to AWS.
                          addressing:
                            type: string
                            enum:
                            - Path
                            - VirtualHost
                            description: S3 addressing style. Path puts the bucket name in the URL path. VirtualHost puts it in the host name. Defaults to Path.
                          caFile:
                            type: string
                            pattern: ^[^\x00]+$
                            maxLength: 4095
                            description: Path to a PEM file with the CA certificates used to verify the endpoint. Defaults to the system's CA certificates.
                          credentialsFile:
                            type: string
                            pattern: ^[^\x00]+$
                            maxLength: 4095
                            description: Path to a file in the format of ~/.aws/credentials. If unset, credentials come from AWS_ACCESS_KEY_ID and related environment variables, a web identity token, the files in ~/.aws, or the container or instance metadata service.
                          profile:
                            type: string
                            maxLength: 4096
                            description: Profile to read from credentialsFile, or without that file from ~/.aws/credentials and ~/.aws/config. Takes precedence over credentials in the environment.
                          serverSideEncryption:
                            type: string
                            enum:
                            - AES256
                            - aws:kms
                            description: Server-side encryption to request for every upload. Defaults to the bucket's setting.
                          kmsKeyId:
                            type: string
                            maxLength: 4096
                            description: ID or ARN of the KMS key for serverSideEncryption aws:kms. Defaults to the AWS managed key.
                          caSecretRef:
                            type: object
                            description: Kubernetes only. A Secret in place of caFile.
                            properties:
                              name:
                                type: string
                                pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                                maxLength: 253
                                description: Name of a Secret in the cluster's namespace.
                              key:
                                type: string
                                pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                                maxLength: 253
                                description: Key that holds the CA certificates of the endpoint, as PEM.
                            x-kubernetes-validations:
                            - rule: has(self.name) && has(self.key)
                              message: name and key are required
                          credentialsSecretRef:
                            type: object
                            description: Kubernetes only. A Secret in place of credentialsFile.
                            properties:
                              name:
                                type: string
                                pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                                maxLength: 253
                                description: Name of a Secret in the cluster's namespace.
                              key:
                                type: string
                                pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                                maxLength: 253
                                description: Key that holds a file in the format of ~/.aws/credentials. If unset, the keys AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and optionally AWS_SESSION_TOKEN are used.
                            x-kubernetes-validations:
                            - rule: has(self.name)
                              message: name is required
                        x-kubernetes-validations:
                        - rule: has(self.bucket) && has(self.region) && self.bucket != '' && self.region != ''
                          message: bucket and region are required
                        - rule: '!has(self.bucket) || (self.bucket.matches(''^[A-Za-z0-9._:-]*$'') && self.bucket != ''.'' && self.bucket != ''..'')'
                          message: bucket must be a bucket name, without a scheme or a path
                        - rule: '!has(self.kmsKeyId) || (has(self.serverSideEncryption) && self.serverSideEncryption == ''aws:kms'')'
                          message: kmsKeyId requires serverSideEncryption aws:kms
                        - rule: '!has(self.profile) || !has(self.credentialsSecretRef) || has(self.credentialsSecretRef.key)'
                          message: profile requires credentialsSecretRef.key
                        - rule: '!has(self.prefix) || !self.prefix.matches(''(^|/)[.][.]?(/|$)'')'
                          message: prefix must not have . or .. as a path segment
                      pvc:
                        type: object
                        description: Kubernetes only. Stores backups on a PersistentVolumeClaim, ideally ReadWriteMany.
                        properties:
                          claimName:
                            type: string
                            pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                            maxLength: 253
                            description: Name of an existing claim in the cluster's namespace.
                          path:
                            type: string
                            maxLength: 4096
                            description: Directory on the volume, which is created if necessary. Defaults to its root.
                        x-kubernetes-validations:
                        - rule: has(self.claimName)
                          message: claimName is required
                        - rule: '!has(self.path) || !self.path.matches(''(^|/)[.][.]?(/|$)'')'
                          message: path must not have . or .. as a segment
                      azure:
                        type: object
                        description: Stores backups in a container of Azure Blob Storage.
                        properties:
                          account:
                            type: string
                            maxLength: 4096
                            description: Name of the storage account.
                          container:
                            type: string
                            maxLength: 4096
                            description: Name of the container.
                          prefix:
                            type: string
                            maxLength: 4096
                            description: Prefix for all blob names, such as clusters/etcd.
                          endpoint:
                            type: string
                            pattern: ^\s*[Hh][Tt][Tt][Pp][Ss]?://[A-Za-z0-9._:\[\]-]+(/([A-Za-z0-9_-][A-Za-z0-9._-]*)?)*\s*$
                            maxLength: 268
                            description: URL of the storage account. Defaults to https://ACCOUNT.blob.core.windows.net.
                          caFile:
                            type: string
                            pattern: ^[^\x00]+$
                            maxLength: 4095
                            description: Path to a PEM file with the CA certificates used to verify the endpoint. Defaults to the system's CA certificates.
                          credentialsFile:
                            type: string
                            pattern: ^[^\x00]+$
                            maxLength: 4095
                            description: Path to a file of NAME=VALUE lines that sets AZURE_STORAGE_KEY, AZURE_STORAGE_SAS_TOKEN or AZURE_STORAGE_CONNECTION_STRING. If unset, credentials come from those environment variables, or else from workload identity.
                          caSecretRef:
                            type: object
                            description: Kubernetes only. A Secret in place of caFile.
                            properties:
                              name:
                                type: string
                                pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                                maxLength: 253
                                description: Name of a Secret in the cluster's namespace.
                              key:
                                type: string
                                pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                                maxLength: 253
                                description: Key that holds the CA certificates of the endpoint, as PEM.
                            x-kubernetes-validations:
                            - rule: has(self.name) && has(self.key)
                              message: name and key are required
                          credentialsSecretRef:
                            type: object
                            description: Kubernetes only. A Secret in place of credentialsFile.
                            properties:
                              name:
                                type: string
                                pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                                maxLength: 253
                                description: Name of a Secret in the cluster's namespace.
                              key:
                                type: string
                                pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                                maxLength: 253
                                description: Key that holds a file in the format of credentialsFile. If unset, the Secret must have the key AZURE_STORAGE_KEY, AZURE_STORAGE_SAS_TOKEN or AZURE_STORAGE_CONNECTION_STRING, or etcd-druid's storageKey.
                            x-kubernetes-validations:
                            - rule: has(self.name)
                              message: name is required
                        x-kubernetes-validations:
                        - rule: has(self.account) && has(self.container)
                          message: account and container are required
                        - rule: '!has(self.account) || (self.account.matches(''^[a-z0-9]{3,24}$''))'
                          message: account must be a name of 3 to 24 lowercase letters and digits
                        - rule: '!has(self.container) || (self.container.matches(''^[a-z0-9][a-z0-9-]{1,61}[a-z0-9]$'') && !self.container.contains(''--''))'
                          message: container must be a name of 3 to 63 lowercase letters and digits, with single hyphens between them
                        - rule: '!has(self.prefix) || !self.prefix.matches(''(^|/)[.][.]?(/|$)'')'
                          message: prefix must not have . or .. as a path segment
                      gcs:
                        type: object
                        description: Stores backups in a bucket of Google Cloud Storage.
                        properties:
                          bucket:
                            type: string
                            maxLength: 4096
                            description: Name of the bucket.
                          prefix:
                            type: string
                            maxLength: 4096
                            description: Prefix for all object names, such as clusters/etcd.
                          endpoint:
                            type: string
                            pattern: ^\s*[Hh][Tt][Tt][Pp][Ss]?://[A-Za-z0-9._:\[\]-]+(/([A-Za-z0-9_-][A-Za-z0-9._-]*)?)*\s*$
                            maxLength: 268
                            description: URL of the service. Defaults to https://storage.googleapis.com.
                          caFile:
                            type: string
                            pattern: ^[^\x00]+$
                            maxLength: 4095
                            description: Path to a PEM file with the CA certificates used to verify the endpoint. Defaults to the system's CA certificates.
                          credentialsFile:
                            type: string
                            pattern: ^[^\x00]+$
                            maxLength: 4095
                            description: Path to a JSON file with a service account key or an external account. If unset, credentials come from the file named by GOOGLE_APPLICATION_CREDENTIALS, or else from the metadata server, as with workload identity on GKE.
                          caSecretRef:
                            type: object
                            description: Kubernetes only. A Secret in place of caFile.
                            properties:
                              name:
                                type: string
                                pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                                maxLength: 253
                                description: Name of a Secret in the cluster's namespace.
                              key:
                                type: string
                                pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                                maxLength: 253
                                description: Key that holds the CA certificates of the endpoint, as PEM.
                            x-kubernetes-validations:
                            - rule: has(self.name) && has(self.key)
                              message: name and key are required
                          credentialsSecretRef:
                            type: object
                            description: Kubernetes only. A Secret in place of credentialsFile.
                            properties:
                              name:
                                type: string
                                pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                                maxLength: 253
                                description: Name of a Secret in the cluster's namespace.
                              key:
                                type: string
                                pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                                maxLength: 253
                                description: Key that holds a file in the format of credentialsFile.
                            x-kubernetes-validations:
                            - rule: has(self.name) && has(self.key)
                              message: name and key are required
                        x-kubernetes-validations:
                        - rule: has(self.bucket)
                          message: bucket is required
                        - rule: '!has(self.bucket) || (self.bucket.matches(''^[a-z0-9][a-z0-9._-]{1,220}[a-z0-9]$''))'
                          message: bucket must be a name of 3 to 222 lowercase letters, digits, hyphens, underscores and dots, starting and ending with a letter or digit
                        - rule: '!has(self.prefix) || !self.prefix.matches(''(^|/)[.][.]?(/|$)'')'
                          message: prefix must not have . or .. as a path segment
                    default: {}
                    x-kubernetes-validations:
                    - rule: '!has(self.s3) || (!has(self.file))'
                      message: s3 must not be set together with file
                    - rule: '!has(self.pvc) || (!has(self.file) && !has(self.s3))'
                      message: pvc must not be set together with file or s3
                    - rule: '!has(self.azure) || (!has(self.file) && !has(self.s3) && !has(self.pvc))'
                      message: azure must not be set together with file or s3 or pvc
                    - rule: '!has(self.gcs) || (!has(self.file) && !has(self.s3) && !has(self.pvc) && !has(self.azure))'
                      message: gcs must not be set together with file or s3 or pvc or azure
                  retention:
                    type: object
                    description: Which backups to keep. The most recent backups are always kept.
                    properties:
                      policy:
                        type: string
                        enum:
                        - Exponential
                        - KeepLast
                        - Window
                        description: Retention policy. Exponential keeps the latest backup from each of the last 24 hours, 7 days and 4 weeks. KeepLast keeps the number of backups set in keepLast. Window keeps all backups needed to cover the period set in window.
                        default: Exponential
                      keepLast:
                        type: integer
                        format: int64
                        minimum: 3
                        maximum: 10000
                        description: Number of newest backups to keep, in addition to those that the policy keeps. Policy Window ignores the default value.
                        default: 7
                      window:
                        type: string
                        pattern: ^(0|([0-9]+(\.[0-9]{1,2})?d)?([0-9]+(\.[0-9]{1,2})?h|[0-9]+(\.[0-9])?m|[0-9]+s)*)$
                        minLength: 1
                        maxLength: 32
                        description: How long to keep backups, in addition to those that the policy keeps. Policies other than Window ignore the default value; 30d without a policy selects Window.
                        default: "30d"
                        x-kubernetes-validations:
                        - rule: '[(self.contains(''d'') ? timestamp(int(double(self.substring(0, self.indexOf(''d''))) * 86400.0)) - timestamp(0) + (self.endsWith(''d'') ? duration(''0s'') : duration(self.substring(self.indexOf(''d'') + 1))) : duration(self))].all(time, (time >= duration(''1h'') && time <= duration(''87600h'')))'
                          message: must be a duration from 1h to 3650d in whole seconds, such as 12h or 7d
                    default: {}
                  encryption:
                    type: object
                    description: Encryption of backups.
                    properties:
                      keyFile:
                        type: string
                        pattern: ^[^\x00]+$
                        maxLength: 4095
                        description: Path to a file of encryption keys, one per line, each 32 random bytes in Base64 (`openssl rand -base64 32`). The first key encrypts new backups, and all keys are used to decrypt. To rotate, add a new key as the first line. Backups cannot be restored without their key.
                      keySecretRef:
                        type: object
                        description: Kubernetes only. A Secret in place of keyFile.
                        properties:
                          name:
                            type: string
                            pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                            maxLength: 253
                            description: Name of a Secret in the cluster's namespace.
                          key:
                            type: string
                            pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                            maxLength: 253
                            description: Key that holds the encryption keys, in the format of keyFile.
                        x-kubernetes-validations:
                        - rule: has(self.name) && has(self.key)
                          message: name and key are required
                    default: {}
                  objectives:
                    type: object
                    description: Recovery objectives that the BackupHealthy condition is evaluated against.
                    properties:
                      rpo:
                        anyOf:
                        - type: integer
                        - type: string
                        x-kubernetes-int-or-string: true
                        minimum: 0
                        maximum: 0
                        pattern: ^(0|([0-9]+(\.[0-9]{1,2})?d)?([0-9]+(\.[0-9]{1,2})?h|[0-9]+(\.[0-9])?m|[0-9]+s)*)$
                        maxLength: 32
                        description: Recovery point objective. BackupHealthy is False while the latest backup is older than this. Regardless of this value, it is also False once a second scheduled backup is due since the latest; 0 applies only that check. With spec.backup.continuous, set it to more than twice flushInterval.
                        default: 0s
                        x-kubernetes-validations:
                        - rule: 'type(self) == int || [(self.contains(''d'') ? timestamp(int(double(self.substring(0, self.indexOf(''d''))) * 86400.0)) - timestamp(0) + (self.endsWith(''d'') ? duration(''0s'') : duration(self.substring(self.indexOf(''d'') + 1))) : duration(self))].all(time, time == duration(''0s'') || (time >= duration(''10s'') && time <= duration(''8760h'')))'
                          message: must be 0 or a duration from 10s to 365d in whole seconds, such as 1m30s or 12h
                      rto:
                        anyOf:
                        - type: integer
                        - type: string
                        x-kubernetes-int-or-string: true
                        minimum: 0
                        maximum: 0
                        pattern: ^(0|([0-9]+(\.[0-9]{1,2})?d)?([0-9]+(\.[0-9]{1,2})?h|[0-9]+(\.[0-9])?m|[0-9]+s)*)$
                        maxLength: 32
                        description: Recovery time objective. BackupHealthy is False if the last restore took longer than this, measured from its start until the cluster was available. 0 means no limit.
                        default: 0s
                        x-kubernetes-validations:
                        - rule: 'type(self) == int || [(self.contains(''d'') ? timestamp(int(double(self.substring(0, self.indexOf(''d''))) * 86400.0)) - timestamp(0) + (self.endsWith(''d'') ? duration(''0s'') : duration(self.substring(self.indexOf(''d'') + 1))) : duration(self))].all(time, time == duration(''0s'') || (time >= duration(''1s'') && time <= duration(''8760h'')))'
                          message: must be 0 or a duration from 1s to 365d in whole seconds, such as 5s or 1m30s
                    default: {}
                  continuous:
                    type: object
                    description: Continuous backup, which saves every change to a delta log for point-in-time restore.
                    properties:
                      enabled:
                        type: boolean
                        description: If true, every change between full backups is saved to the delta log. Requires a backup store. The delta log starts from a full backup, which is taken immediately. If unset, it is true with a store, except that a clone gets false. A cluster keeps the default that it got with its first store.
                      window:
                        type: string
                        pattern: ^(0|([0-9]+(\.[0-9]{1,2})?d)?([0-9]+(\.[0-9]{1,2})?h|[0-9]+(\.[0-9])?m|[0-9]+s)*)$
                        minLength: 1
                        maxLength: 32
                        description: How long to keep the delta log. It is cut at a full backup, and never after the second newest. It also ends with the oldest backup that spec.backup.retention keeps. If unset, it is the retention's window if that is set, or else 2d. A cluster keeps the default that it got with its first store.
                        x-kubernetes-validations:
                        - rule: '[(self.contains(''d'') ? timestamp(int(double(self.substring(0, self.indexOf(''d''))) * 86400.0)) - timestamp(0) + (self.endsWith(''d'') ? duration(''0s'') : duration(self.substring(self.indexOf(''d'') + 1))) : duration(self))].all(time, (time >= duration(''24h'') && time <= duration(''87600h'')))'
                          message: must be a duration from 1d to 3650d in whole seconds, such as 7d
                      flushInterval:
                        type: string
                        pattern: ^(0|([0-9]+(\.[0-9]{1,2})?d)?([0-9]+(\.[0-9]{1,2})?h|[0-9]+(\.[0-9])?m|[0-9]+s)*)$
                        minLength: 1
                        maxLength: 32
                        description: How often buffered changes are written to the backup store. Changes made since the last flush can be lost.
                        default: 10s
                        x-kubernetes-validations:
                        - rule: '[(self.contains(''d'') ? timestamp(int(double(self.substring(0, self.indexOf(''d''))) * 86400.0)) - timestamp(0) + (self.endsWith(''d'') ? duration(''0s'') : duration(self.substring(self.indexOf(''d'') + 1))) : duration(self))].all(time, (time >= duration(''1s'') && time <= duration(''1h'')))'
                          message: must be a duration from 1s to 1h in whole seconds, such as 5s or 1m30s
                      flushSize:
                        anyOf:
                        - type: integer
                        - type: string
                        x-kubernetes-int-or-string: true
                        minimum: 65536
                        maximum: 67108864
                        pattern: ^\+?(([0-9]+(\.[0-9]*)?|\.[0-9]+)(k|Ki|[MGTPE]i?|[eE][+-]?[0-9]{1,2})?|[1-9][0-9]{6,}m)$
                        maxLength: 32
                        description: Size of buffered keys and values that triggers a flush before flushInterval has elapsed.
                        default: 8Mi
                        x-kubernetes-validations:
                        - rule: type(self) == int || (quantity(self).compareTo(quantity('64Ki')) >= 0 && quantity(self).compareTo(quantity('64Mi')) <= 0)
                          message: must be a number of bytes from 64Ki to 64Mi, such as 8Mi or 500k
                    default: {}
                  verify:
                    type: object
                    description: Restore drills, which check that backups can be restored without changing the cluster.
                    properties:
                      schedule:
                        type: string
                        pattern: ^(|\s*((CRON_)?TZ=[A-Za-z0-9][A-Za-z0-9/_+-]{0,63}\s+)?(@(?i:hourly|daily|midnight|weekly|monthly|yearly|annually)|@every\s+([0-9]+(\.[0-9]{1,3})?(d|h|ms|m|s))+|([*?]|[0-5]?[0-9](-[0-5]?[0-9])?)(/[1-9][0-9]{0,3})?(,([*?]|[0-5]?[0-9](-[0-5]?[0-9])?)(/[1-9][0-9]{0,3})?)*\s+([*?]|([01]?[0-9]|2[0-3])(-([01]?[0-9]|2[0-3]))?)(/[1-9][0-9]{0,3})?(,([*?]|([01]?[0-9]|2[0-3])(-([01]?[0-9]|2[0-3]))?)(/[1-9][0-9]{0,3})?)*\s+([*?]|(0?[1-9]|[12][0-9]|3[01])(-(0?[1-9]|[12][0-9]|3[01]))?)(/[1-9][0-9]{0,3})?(,([*?]|(0?[1-9]|[12][0-9]|3[01])(-(0?[1-9]|[12][0-9]|3[01]))?)(/[1-9][0-9]{0,3})?)*\s+([*?]|(0?[1-9]|1[0-2]|(?i:JAN|FEB|MAR|APR|MAY|JUN|JUL|AUG|SEP|OCT|NOV|DEC))(-(0?[1-9]|1[0-2]|(?i:JAN|FEB|MAR|APR|MAY|JUN|JUL|AUG|SEP|OCT|NOV|DEC)))?)(/[1-9][0-9]{0,3})?(,([*?]|(0?[1-9]|1[0-2]|(?i:JAN|FEB|MAR|APR|MAY|JUN|JUL|AUG|SEP|OCT|NOV|DEC))(-(0?[1-9]|1[0-2]|(?i:JAN|FEB|MAR|APR|MAY|JUN|JUL|AUG|SEP|OCT|NOV|DEC)))?)(/[1-9][0-9]{0,3})?)*\s+([*?]|(0?[0-7]|(?i:SUN|MON|TUE|WED|THU|FRI|SAT))(-(0?[0-7]|(?i:SUN|MON|TUE|WED|THU|FRI|SAT)))?)(/[1-9][0-9]{0,3})?(,([*?]|(0?[0-7]|(?i:SUN|MON|TUE|WED|THU|FRI|SAT))(-(0?[0-7]|(?i:SUN|MON|TUE|WED|THU|FRI|SAT)))?)(/[1-9][0-9]{0,3})?)*)\s*)$
                        maxLength: 256
                        description: When to run restore drills, as a cron expression. A drill restores the latest backup and one other restorable point in time into a temporary member, and compares the result with what was saved. The first drill runs as soon as a backup exists. If empty, run drills with `etcd-operator backup verify --restore`.
                        default: ""
                    default: {}
                  serviceAccountName:
                    type: string
                    pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                    maxLength: 253
                    description: Kubernetes only. Service account of the Pod that takes backups, for cloud workload identity.
                  secondary:
                    type: object
                    description: A second store, which also receives every backup and the delta log. It uses spec.backup.encryption.
                    properties:
                      store:
                        type: object
                        description: The second store. Set one of file, s3, pvc, azure and gcs.
                        properties:
                          file:
                            type: object
                            description: Stores backups in a directory, ideally on another disk or a network file system.
                            properties:
                              path:
                                type: string
                                pattern: ^[^\x00]+$
                                maxLength: 4095
                                description: Directory to store backups in. It is created if its parent exists. A relative path is resolved against the directory of the spec file.
                            x-kubernetes-validations:
                            - rule: has(self.path)
                              message: path is required
                          s3:
                            type: object
                            description: Stores backups in a bucket of Amazon S3 or an S3-compatible service.
                            properties:
                              bucket:
                                type: string
                                maxLength: 4096
                                description: Name of the bucket.
                              prefix:
                                type: string
                                maxLength: 4096
                                description: Prefix for all object keys, such as clusters/etcd.
                              region:
                                type: string
                                maxLength: 4096
                                description: Region of the bucket. Use us-east-1 if the service has no regions.
                              endpoint:
                                type: string
                                pattern: ^\s*[Hh][Tt][Tt][Pp][Ss]?://[A-Za-z0-9._:\[\]-]+(/([A-Za-z0-9_-][A-Za-z0-9._-]*)?)*\s*$
                                maxLength: 268
                                description: URL of the S3 service, such as https://minio.example.com:9000. Defaults to AWS.
                              addressing:
                                type: string
                                enum:
                                - Path
                                - VirtualHost
                                description: S3 addressing style. Path puts the bucket name in the URL path. VirtualHost puts it in the host name. Defaults to Path.
                              caFile:
                                type: string
                                pattern: ^[^\x00]+$
                                maxLength: 4095
                                description: Path to a PEM file with the CA certificates used to verify the endpoint. Defaults to the system's CA certificates.
                              credentialsFile:
                                type: string
                                pattern: ^[^\x00]+$
                                maxLength: 4095
                                description: Path to a file in the format of ~/.aws/credentials. If unset, credentials come from AWS_ACCESS_KEY_ID and related environment variables, a web identity token, the files in ~/.aws, or the container or instance metadata service.
                              profile:
                                type: string
                                maxLength: 4096
                                description: Profile to read from credentialsFile, or without that file from ~/.aws/credentials and ~/.aws/config. Takes precedence over credentials in the environment.
                              serverSideEncryption:
                                type: string
                                enum:
                                - AES256
                                - aws:kms
                                description: Server-side encryption to request for every upload. Defaults to the bucket's setting.
                              kmsKeyId:
                                type: string
                                maxLength: 4096
                                description: ID or ARN of the KMS key for serverSideEncryption aws:kms. Defaults to the AWS managed key.
                              caSecretRef:
                                type: object
                                description: Kubernetes only. A Secret in place of caFile.
                                properties:
                                  name:
                                    type: string
                                    pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                                    maxLength: 253
                                    description: Name of a Secret in the cluster's namespace.
                                  key:
                                    type: string
                                    pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                                    maxLength: 253
                                    description: Key that holds the CA certificates of the endpoint, as PEM.
                                x-kubernetes-validations:
                                - rule: has(self.name) && has(self.key)
                                  message: name and key are required
                              credentialsSecretRef:
                                type: object
                                description: Kubernetes only. A Secret in place of credentialsFile.
                                properties:
                                  name:
                                    type: string
                                    pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                                    maxLength: 253
                                    description: Name of a Secret in the cluster's namespace.
                                  key:
                                    type: string
                                    pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                                    maxLength: 253
                                    description: Key that holds a file in the format of ~/.aws/credentials. If unset, the keys AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and optionally AWS_SESSION_TOKEN are used.
                                x-kubernetes-validations:
                                - rule: has(self.name)
                                  message: name is required
                            x-kubernetes-validations:
                            - rule: has(self.bucket) && has(self.region) && self.bucket != '' && self.region != ''
                              message: bucket and region are required
                            - rule: '!has(self.bucket) || (self.bucket.matches(''^[A-Za-z0-9._:-]*$'') && self.bucket != ''.'' && self.bucket != ''..'')'
                              message: bucket must be a bucket name, without a scheme or a path
                            - rule: '!has(self.kmsKeyId) || (has(self.serverSideEncryption) && self.serverSideEncryption == ''aws:kms'')'
                              message: kmsKeyId requires serverSideEncryption aws:kms
                            - rule: '!has(self.profile) || !has(self.credentialsSecretRef) || has(self.credentialsSecretRef.key)'
                              message: profile requires credentialsSecretRef.key
                            - rule: '!has(self.prefix) || !self.prefix.matches(''(^|/)[.][.]?(/|$)'')'
                              message: prefix must not have . or .. as a path segment
                          pvc:
                            type: object
                            description: Kubernetes only. Stores backups on a PersistentVolumeClaim, ideally ReadWriteMany.
                            properties:
                              claimName:
                                type: string
                                pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                                maxLength: 253
                                description: Name of an existing claim in the cluster's namespace.
                              path:
                                type: string
                                maxLength: 4096
                                description: Directory on the volume, which is created if necessary. Defaults to its root.
                            x-kubernetes-validations:
                            - rule: has(self.claimName)
                              message: claimName is required
                            - rule: '!has(self.path) || !self.path.matches(''(^|/)[.][.]?(/|$)'')'
                              message: path must not have . or .. as a segment
                          azure:
                            type: object
                            description: Stores backups in a container of Azure Blob Storage.
                            properties:
                              account:
                                type: string
                                maxLength: 4096
                                description: Name of the storage account.
                              container:
                                type: string
                                maxLength: 4096
                                description: Name of the container.
                              prefix:
                                type: string
                                maxLength: 4096
                                description: Prefix for all blob names, such as clusters/etcd.
                              endpoint:
                                type: string
                                pattern: ^\s*[Hh][Tt][Tt][Pp][Ss]?://[A-Za-z0-9._:\[\]-]+(/([A-Za-z0-9_-][A-Za-z0-9._-]*)?)*\s*$
                                maxLength: 268
                                description: URL of the storage account. Defaults to https://ACCOUNT.blob.core.windows.net.
                              caFile:
                                type: string
                                pattern: ^[^\x00]+$
                                maxLength: 4095
                                description: Path to a PEM file with the CA certificates used to verify the endpoint. Defaults to the system's CA certificates.
                              credentialsFile:
                                type: string
                                pattern: ^[^\x00]+$
                                maxLength: 4095
                                description: Path to a file of NAME=VALUE lines that sets AZURE_STORAGE_KEY, AZURE_STORAGE_SAS_TOKEN or AZURE_STORAGE_CONNECTION_STRING. If unset, credentials come from those environment variables, or else from workload identity.
                              caSecretRef:
                                type: object
                                description: Kubernetes only. A Secret in place of caFile.
                                properties:
                                  name:
                                    type: string
                                    pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                                    maxLength: 253
                                    description: Name of a Secret in the cluster's namespace.
                                  key:
                                    type: string
                                    pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                                    maxLength: 253
                                    description: Key that holds the CA certificates of the endpoint, as PEM.
                                x-kubernetes-validations:
                                - rule: has(self.name) && has(self.key)
                                  message: name and key are required
                              credentialsSecretRef:
                                type: object
                                description: Kubernetes only. A Secret in place of credentialsFile.
                                properties:
                                  name:
                                    type: string
                                    pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                                    maxLength: 253
                                    description: Name of a Secret in the cluster's namespace.
                                  key:
                                    type: string
                                    pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                                    maxLength: 253
                                    description: Key that holds a file in the format of credentialsFile. If unset, the Secret must have the key AZURE_STORAGE_KEY, AZURE_STORAGE_SAS_TOKEN or AZURE_STORAGE_CONNECTION_STRING, or etcd-druid's storageKey.
                                x-kubernetes-validations:
                                - rule: has(self.name)
                                  message: name is required
                            x-kubernetes-validations:
                            - rule: has(self.account) && has(self.container)
                              message: account and container are required
                            - rule: '!has(self.account) || (self.account.matches(''^[a-z0-9]{3,24}$''))'
                              message: account must be a name of 3 to 24 lowercase letters and digits
                            - rule: '!has(self.container) || (self.container.matches(''^[a-z0-9][a-z0-9-]{1,61}[a-z0-9]$'') && !self.container.contains(''--''))'
                              message: container must be a name of 3 to 63 lowercase letters and digits, with single hyphens between them
                            - rule: '!has(self.prefix) || !self.prefix.matches(''(^|/)[.][.]?(/|$)'')'
                              message: prefix must not have . or .. as a path segment
                          gcs:
                            type: object
                            description: Stores backups in a bucket of Google Cloud Storage.
                            properties:
                              bucket:
                                type: string
                                maxLength: 4096
                                description: Name of the bucket.
                              prefix:
                                type: string
                                maxLength: 4096
                                description: Prefix for all object names, such as clusters/etcd.
                              endpoint:
                                type: string
                                pattern: ^\s*[Hh][Tt][Tt][Pp][Ss]?://[A-Za-z0-9._:\[\]-]+(/([A-Za-z0-9_-][A-Za-z0-9._-]*)?)*\s*$
                                maxLength: 268
                                description: URL of the service. Defaults to https://storage.googleapis.com.
                              caFile:
                                type: string
                                pattern: ^[^\x00]+$
                                maxLength: 4095
                                description: Path to a PEM file with the CA certificates used to verify the endpoint. Defaults to the system's CA certificates.
                              credentialsFile:
                                type: string
                                pattern: ^[^\x00]+$
                                maxLength: 4095
                                description: Path to a JSON file with a service account key or an external account. If unset, credentials come from the file named by GOOGLE_APPLICATION_CREDENTIALS, or else from the metadata server, as with workload identity on GKE.
                              caSecretRef:
                                type: object
                                description: Kubernetes only. A Secret in place of caFile.
                                properties:
                                  name:
                                    type: string
                                    pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                                    maxLength: 253
                                    description: Name of a Secret in the cluster's namespace.
                                  key:
                                    type: string
                                    pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                                    maxLength: 253
                                    description: Key that holds the CA certificates of the endpoint, as PEM.
                                x-kubernetes-validations:
                                - rule: has(self.name) && has(self.key)
                                  message: name and key are required
                              credentialsSecretRef:
                                type: object
                                description: Kubernetes only. A Secret in place of credentialsFile.
                                properties:
                                  name:
                                    type: string
                                    pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                                    maxLength: 253
                                    description: Name of a Secret in the cluster's namespace.
                                  key:
                                    type: string
                                    pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                                    maxLength: 253
                                    description: Key that holds a file in the format of credentialsFile.
                                x-kubernetes-validations:
                                - rule: has(self.name) && has(self.key)
                                  message: name and key are required
                            x-kubernetes-validations:
                            - rule: has(self.bucket)
                              message: bucket is required
                            - rule: '!has(self.bucket) || (self.bucket.matches(''^[a-z0-9][a-z0-9._-]{1,220}[a-z0-9]$''))'
                              message: bucket must be a name of 3 to 222 lowercase letters, digits, hyphens, underscores and dots, starting and ending with a letter or digit
                            - rule: '!has(self.prefix) || !self.prefix.matches(''(^|/)[.][.]?(/|$)'')'
                              message: prefix must not have . or .. as a path segment
                        x-kubernetes-validations:
                        - rule: '!has(self.s3) || (!has(self.file))'
                          message: s3 must not be set together with file
                        - rule: '!has(self.pvc) || (!has(self.file) && !has(self.s3))'
                          message: pvc must not be set together with file or s3
                        - rule: '!has(self.azure) || (!has(self.file) && !has(self.s3) && !has(self.pvc))'
                          message: azure must not be set together with file or s3 or pvc
                        - rule: '!has(self.gcs) || (!has(self.file) && !has(self.s3) && !has(self.pvc) && !has(self.azure))'
                          message: gcs must not be set together with file or s3 or pvc or azure
                      retention:
                        type: object
                        description: Which backups to keep in the second store. A field that is unset has the default of the same field in spec.backup.retention, not its value.
                        properties:
                          policy:
                            type: string
                            enum:
                            - Exponential
                            - KeepLast
                            - Window
                            description: Retention policy. Exponential keeps the latest backup from each of the last 24 hours, 7 days and 4 weeks. KeepLast keeps the number of backups set in keepLast. Window keeps all backups needed to cover the period set in window.
                          keepLast:
                            type: integer
                            format: int64
                            minimum: 3
                            maximum: 10000
                            description: Number of newest backups to keep, in addition to those that the policy keeps. Policy Window ignores the default value.
                          window:
                            type: string
                            pattern: ^(0|([0-9]+(\.[0-9]{1,2})?d)?([0-9]+(\.[0-9]{1,2})?h|[0-9]+(\.[0-9])?m|[0-9]+s)*)$
                            minLength: 1
                            maxLength: 32
                            description: How long to keep backups, in addition to those that the policy keeps. Policies other than Window ignore the default value; 30d without a policy selects Window.
                            x-kubernetes-validations:
                            - rule: '[(self.contains(''d'') ? timestamp(int(double(self.substring(0, self.indexOf(''d''))) * 86400.0)) - timestamp(0) + (self.endsWith(''d'') ? duration(''0s'') : duration(self.substring(self.indexOf(''d'') + 1))) : duration(self))].all(time, (time >= duration(''1h'') && time <= duration(''87600h'')))'
                              message: must be a duration from 1h to 3650d in whole seconds, such as 12h or 7d
                    x-kubernetes-validations:
                    - rule: (has(self.store) && (has(self.store.file) || has(self.store.s3) || has(self.store.pvc) || has(self.store.azure) || has(self.store.gcs)))
                      message: store is required
                default: {}
                x-kubernetes-validations:
                - rule: '!has(self.verify) || self.verify.schedule == '''' || (has(self.store) && (has(self.store.file) || has(self.store.s3) || has(self.store.pvc) || has(self.store.azure) || has(self.store.gcs)))'
                  message: verify.schedule requires a store
                - rule: '!has(self.schedule) || self.schedule == '''' || (has(self.store) && (has(self.store.file) || has(self.store.s3) || has(self.store.pvc) || has(self.store.azure) || has(self.store.gcs)))'
                  message: schedule requires a store
                - rule: '!has(self.secondary) || (has(self.store) && (has(self.store.file) || has(self.store.s3) || has(self.store.pvc) || has(self.store.azure) || has(self.store.gcs)))'
                  message: secondary requires store
                - rule: '!has(self.store) || !has(self.store.file) || !has(self.secondary) || !has(self.secondary.store) || !has(self.secondary.store.file) || (has(self.store.file.path) ? !has(self.secondary.store.file.path) || self.store.file.path != self.secondary.store.file.path : has(self.secondary.store.file.path))'
                  message: secondary.store.file must not be the same place as store.file
                - rule: '!has(self.store) || !has(self.store.s3) || !has(self.secondary) || !has(self.secondary.store) || !has(self.secondary.store.s3) || (has(self.store.s3.endpoint) ? !has(self.secondary.store.s3.endpoint) || self.store.s3.endpoint != self.secondary.store.s3.endpoint : has(self.secondary.store.s3.endpoint)) || (has(self.store.s3.bucket) ? !has(self.secondary.store.s3.bucket) || self.store.s3.bucket != self.secondary.store.s3.bucket : has(self.secondary.store.s3.bucket)) || (has(self.store.s3.prefix) ? !has(self.secondary.store.s3.prefix) || self.store.s3.prefix != self.secondary.store.s3.prefix : has(self.secondary.store.s3.prefix))'
                  message: secondary.store.s3 must not be the same place as store.s3
                - rule: '!has(self.store) || !has(self.store.pvc) || !has(self.secondary) || !has(self.secondary.store) || !has(self.secondary.store.pvc) || (has(self.store.pvc.claimName) ? !has(self.secondary.store.pvc.claimName) || self.store.pvc.claimName != self.secondary.store.pvc.claimName : has(self.secondary.store.pvc.claimName)) || (has(self.store.pvc.path) ? !has(self.secondary.store.pvc.path) || self.store.pvc.path != self.secondary.store.pvc.path : has(self.secondary.store.pvc.path))'
                  message: secondary.store.pvc must not be the same place as store.pvc
                - rule: '!has(self.store) || !has(self.store.azure) || !has(self.secondary) || !has(self.secondary.store) || !has(self.secondary.store.azure) || (has(self.store.azure.endpoint) ? !has(self.secondary.store.azure.endpoint) || self.store.azure.endpoint != self.secondary.store.azure.endpoint : has(self.secondary.store.azure.endpoint)) || (has(self.store.azure.account) ? !has(self.secondary.store.azure.account) || self.store.azure.account != self.secondary.store.azure.account : has(self.secondary.store.azure.account)) || (has(self.store.azure.container) ? !has(self.secondary.store.azure.container) || self.store.azure.container != self.secondary.store.azure.container : has(self.secondary.store.azure.container)) || (has(self.store.azure.prefix) ? !has(self.secondary.store.azure.prefix) || self.store.azure.prefix != self.secondary.store.azure.prefix : has(self.secondary.store.azure.prefix))'
                  message: secondary.store.azure must not be the same place as store.azure
                - rule: '!has(self.store) || !has(self.store.gcs) || !has(self.secondary) || !has(self.secondary.store) || !has(self.secondary.store.gcs) || (has(self.store.gcs.endpoint) ? !has(self.secondary.store.gcs.endpoint) || self.store.gcs.endpoint != self.secondary.store.gcs.endpoint : has(self.secondary.store.gcs.endpoint)) || (has(self.store.gcs.bucket) ? !has(self.secondary.store.gcs.bucket) || self.store.gcs.bucket != self.secondary.store.gcs.bucket : has(self.secondary.store.gcs.bucket)) || (has(self.store.gcs.prefix) ? !has(self.secondary.store.gcs.prefix) || self.store.gcs.prefix != self.secondary.store.gcs.prefix : has(self.secondary.store.gcs.prefix))'
                  message: secondary.store.gcs must not be the same place as store.gcs
                - rule: '!has(self.continuous) || !has(self.continuous.enabled) || !self.continuous.enabled || (has(self.store) && (has(self.store.file) || has(self.store.s3) || has(self.store.pvc) || has(self.store.azure) || has(self.store.gcs)))'
                  message: continuous.enabled requires a store
              restore:
                type: object
                description: Restores the cluster from a backup, once per id. The operator builds a member from the backup, switches the cluster to it with a new cluster ID, and saves the old data. A cluster that does not exist yet is bootstrapped from the backup.
                properties:
                  id:
                    type: string
                    pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$
                    maxLength: 63
                    description: Name of this restore, such as today's date. Each id is restored only once; change it to request another restore.
                  from:
                    type: object
                    description: Source of the restore. Set exactly one of backup, file, url and urlSecretRef.
                    properties:
                      backup:
                        type: string
                        pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$
                        maxLength: 63
                        description: Name of a backup as shown by `etcd-operator backup list`, or latest for the most recent reachable backup plus all changes that spec.backup.continuous has saved since. Defaults to latest if spec.restore.to is set.
                      cluster:
                        type: string
                        pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(/[a-z0-9]([a-z0-9-]*[a-z0-9])?)?$
                        maxLength: 127
                        description: Cluster that the backup belongs to, as NAME or NAMESPACE/NAME. Defaults to this cluster. If this operator manages that cluster, the backup is read from that cluster's backup store; otherwise, and always on Kubernetes, from this cluster's.
                      timeline:
                        type: string
                        pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$
                        maxLength: 63
                        description: The timeline that latest refers to, as shown by `backup list`. Defaults to the cluster's own, or else to the one that no other has replaced.
                      file:
                        type: string
                        pattern: ^[^\x00]+$
                        maxLength: 4095
                        description: Path to a snapshot file written by `etcdctl snapshot save` or `etcd-operator backup export`, or to the data directory of a stopped member. On Kubernetes, a file that `kubectl etcd-operator restore` has put on the work Pod's volume.
                      url:
                        type: string
                        pattern: ^\s*[Hh][Tt][Tt][Pp][Ss]?://[!-~]+\s*$
                        maxLength: 2000
                        description: URL to download a snapshot file from, such as a presigned object store URL. Every reader of the spec sees it, so on Kubernetes prefer urlSecretRef.
                      urlSecretRef:
                        type: object
                        description: Kubernetes only. A Secret in place of url.
                        properties:
                          name:
                            type: string
                            pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                            maxLength: 253
                            description: Name of a Secret in the cluster's namespace.
                          key:
                            type: string
                            pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                            maxLength: 253
                            description: Key that holds the URL of a snapshot file.
                        x-kubernetes-validations:
                        - rule: has(self.name) && has(self.key)
                          message: name and key are required
                  to:
                    type: object
                    description: Point in time or revision to restore to. Requires that spec.backup.continuous was enabled at that point.
                    properties:
                      time:
                        type: string
                        pattern: ^[0-9]{4}-[0-9]{2}-[0-9]{2}[Tt ][0-9]{2}:[0-9]{2}:[0-9]{2}(\.[0-9]{1,9})?([Zz]|[+-][0-9]{2}:[0-9]{2})$
                        maxLength: 35
                        description: Point in time to restore to. The cluster is restored to the last revision known to have existed at that time.
                      revision:
                        type: integer
                        format: int64
                        minimum: 1
                        description: Revision to restore to.
                  allowOldUsers:
                    type: boolean
                    description: A restore past a change of users or roles that the store lacks is rejected by default. If true, it proceeds with the last users and roles that were saved.
                x-kubernetes-map-type: atomic
                x-kubernetes-validations:
                - rule: '!has(self.id) || (self.id != ''former-life'' && !self.id.startsWith(''data-loss-''))'
                  message: id must not be former-life or start with data-loss-, which are reserved for the operator
                - rule: has(self.id) && ((has(self.to) && (has(self.to.time) || has(self.to.revision))) || has(self.from) && [has(self.from.backup), has(self.from.file), has(self.from.url), has(self.from.urlSecretRef)].filter(given, given).size() == 1)
                  message: needs an id, and either to or exactly one of from.backup, from.file, from.url and from.urlSecretRef
                - rule: '!has(self.from) || !has(self.from.cluster) || has(self.from.backup) || (has(self.to) && (has(self.to.time) || has(self.to.revision)))'
                  message: from.cluster requires from.backup or to
                - rule: '!has(self.from) || !has(self.from.timeline) || (has(self.from.backup) ? self.from.backup == ''latest'' : (has(self.to) && (has(self.to.time) || has(self.to.revision))))'
                  message: 'from.timeline requires from.backup: latest'
                - rule: '!(has(self.to) && (has(self.to.time) || has(self.to.revision))) || (has(self.to.time) != has(self.to.revision) && !(has(self.from) && (has(self.from.file) || has(self.from.url) || has(self.from.urlSecretRef))))'
                  message: to takes either time or revision, and none of from.file, from.url and from.urlSecretRef
              standby:
                type: object
                description: Makes a new cluster a warm standby, which serves nothing and follows another cluster's backups until it is promoted. After promotion it has no effect, and can stay or be removed.
                properties:
                  cluster:
                    type: string
                    pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(/[a-z0-9]([a-z0-9-]*[a-z0-9])?)?$
                    maxLength: 127
                    description: The source, whose backups the standby follows. Required for a standby.
                  store:
                    type: object
                    description: The store that holds the source's backups. Only a promotion writes to it, if it may. Defaults to spec.backup.store.
                    properties:
                      file:
                        type: object
                        description: Stores backups in a directory, ideally on another disk or a network file system.
                        properties:
                          path:
                            type: string
                            pattern: ^[^\x00]+$
                            maxLength: 4095
                            description: Directory that holds the backups. A relative path is resolved against the directory of the spec file.
                        x-kubernetes-validations:
                        - rule: has(self.path)
                          message: path is required
                      s3:
                        type: object
                        description: Stores backups in a bucket of Amazon S3 or an S3-compatible service.
                        properties:
                          bucket:
                            type: string
                            maxLength: 4096
                            description: Name of the bucket.
                          prefix:
                            type: string
                            maxLength: 4096
                            description: Prefix for all object keys, such as clusters/etcd.
                          region:
                            type: string
                            maxLength: 4096
                            description: Region of the bucket. Use us-east-1 if the service has no regions.
                          endpoint:
                            type: string
                            pattern: ^\s*[Hh][Tt][Tt][Pp][Ss]?://[A-Za-z0-9._:\[\]-]+(/([A-Za-z0-9_-][A-Za-z0-9._-]*)?)*\s*$
                            maxLength: 268
                            description: URL of the S3 service, such as https://minio.example.com:9000. Defaults to AWS.
                          addressing:
                            type: string
                            enum:
                            - Path
                            - VirtualHost
                            description: S3 addressing style. Path puts the bucket name in the URL path. VirtualHost puts it in the host name. Defaults to Path.
                          caFile:
                            type: string
                            pattern: ^[^\x00]+$
                            maxLength: 4095
                            description: Path to a PEM file with the CA certificates used to verify the endpoint. Defaults to the system's CA certificates.
                          credentialsFile:
                            type: string
                            pattern: ^[^\x00]+$
                            maxLength: 4095
                            description: Path to a file in the format of ~/.aws/credentials. If unset, credentials come from AWS_ACCESS_KEY_ID and related environment variables, a web identity token, the files in ~/.aws, or the container or instance metadata service.
                          profile:
                            type: string
                            maxLength: 4096
                            description: Profile to read from credentialsFile, or without that file from ~/.aws/credentials and ~/.aws/config. Takes precedence over credentials in the environment.
                          serverSideEncryption:
                            type: string
                            enum:
                            - AES256
                            - aws:kms
                            description: Server-side encryption to request for every upload. Defaults to the bucket's setting.
                          kmsKeyId:
                            type: string
                            maxLength: 4096
                            description: ID or ARN of the KMS key for serverSideEncryption aws:kms. Defaults to the AWS managed key.
                          caSecretRef:
                            type: object
                            description: Kubernetes only. A Secret in place of caFile.
                            properties:
                              name:
                                type: string
                                pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                                maxLength: 253
                                description: Name of a Secret in the cluster's namespace.
                              key:
                                type: string
                                pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                                maxLength: 253
                                description: Key that holds the CA certificates of the endpoint, as PEM.
                            x-kubernetes-validations:
                            - rule: has(self.name) && has(self.key)
                              message: name and key are required
                          credentialsSecretRef:
                            type: object
                            description: Kubernetes only. A Secret in place of credentialsFile.
                            properties:
                              name:
                                type: string
                                pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                                maxLength: 253
                                description: Name of a Secret in the cluster's namespace.
                              key:
                                type: string
                                pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                                maxLength: 253
                                description: Key that holds a file in the format of ~/.aws/credentials. If unset, the keys AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and optionally AWS_SESSION_TOKEN are used.
                            x-kubernetes-validations:
                            - rule: has(self.name)
                              message: name is required
                        x-kubernetes-validations:
                        - rule: has(self.bucket) && has(self.region) && self.bucket != '' && self.region != ''
                          message: bucket and region are required
                        - rule: '!has(self.bucket) || (self.bucket.matches(''^[A-Za-z0-9._:-]*$'') && self.bucket != ''.'' && self.bucket != ''..'')'
                          message: bucket must be a bucket name, without a scheme or a path
                        - rule: '!has(self.kmsKeyId) || (has(self.serverSideEncryption) && self.serverSideEncryption == ''aws:kms'')'
                          message: kmsKeyId requires serverSideEncryption aws:kms
                        - rule: '!has(self.profile) || !has(self.credentialsSecretRef) || has(self.credentialsSecretRef.key)'
                          message: profile requires credentialsSecretRef.key
                        - rule: '!has(self.prefix) || !self.prefix.matches(''(^|/)[.][.]?(/|$)'')'
                          message: prefix must not have . or .. as a path segment
                      pvc:
                        type: object
                        description: Kubernetes only. Stores backups on a PersistentVolumeClaim, ideally ReadWriteMany.
                        properties:
                          claimName:
                            type: string
                            pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                            maxLength: 253
                            description: Name of an existing claim in the cluster's namespace.
                          path:
                            type: string
                            maxLength: 4096
                            description: Directory on the volume. Defaults to its root.
                        x-kubernetes-validations:
                        - rule: has(self.claimName)
                          message: claimName is required
                        - rule: '!has(self.path) || !self.path.matches(''(^|/)[.][.]?(/|$)'')'
                          message: path must not have . or .. as a segment
                      azure:
                        type: object
                        description: Stores backups in a container of Azure Blob Storage.
                        properties:
                          account:
                            type: string
                            maxLength: 4096
                            description: Name of the storage account.
                          container:
                            type: string
                            maxLength: 4096
                            description: Name of the container.
                          prefix:
                            type: string
                            maxLength: 4096
                            description: Prefix for all blob names, such as clusters/etcd.
                          endpoint:
                            type: string
                            pattern: ^\s*[Hh][Tt][Tt][Pp][Ss]?://[A-Za-z0-9._:\[\]-]+(/([A-Za-z0-9_-][A-Za-z0-9._-]*)?)*\s*$
                            maxLength: 268
                            description: URL of the storage account. Defaults to https://ACCOUNT.blob.core.windows.net.
                          caFile:
                            type: string
                            pattern: ^[^\x00]+$
                            maxLength: 4095
                            description: Path to a PEM file with the CA certificates used to verify the endpoint. Defaults to the system's CA certificates.
                          credentialsFile:
                            type: string
                            pattern: ^[^\x00]+$
                            maxLength: 4095
                            description: Path to a file of NAME=VALUE lines that sets AZURE_STORAGE_KEY, AZURE_STORAGE_SAS_TOKEN or AZURE_STORAGE_CONNECTION_STRING. If unset, credentials come from those environment variables, or else from workload identity.
                          caSecretRef:
                            type: object
                            description: Kubernetes only. A Secret in place of caFile.
                            properties:
                              name:
                                type: string
                                pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                                maxLength: 253
                                description: Name of a Secret in the cluster's namespace.
                              key:
                                type: string
                                pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                                maxLength: 253
                                description: Key that holds the CA certificates of the endpoint, as PEM.
                            x-kubernetes-validations:
                            - rule: has(self.name) && has(self.key)
                              message: name and key are required
                          credentialsSecretRef:
                            type: object
                            description: Kubernetes only. A Secret in place of credentialsFile.
                            properties:
                              name:
                                type: string
                                pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                                maxLength: 253
                                description: Name of a Secret in the cluster's namespace.
                              key:
                                type: string
                                pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                                maxLength: 253
                                description: Key that holds a file in the format of credentialsFile. If unset, the Secret must have the key AZURE_STORAGE_KEY, AZURE_STORAGE_SAS_TOKEN or AZURE_STORAGE_CONNECTION_STRING, or etcd-druid's storageKey.
                            x-kubernetes-validations:
                            - rule: has(self.name)
                              message: name is required
                        x-kubernetes-validations:
                        - rule: has(self.account) && has(self.container)
                          message: account and container are required
                        - rule: '!has(self.account) || (self.account.matches(''^[a-z0-9]{3,24}$''))'
                          message: account must be a name of 3 to 24 lowercase letters and digits
                        - rule: '!has(self.container) || (self.container.matches(''^[a-z0-9][a-z0-9-]{1,61}[a-z0-9]$'') && !self.container.contains(''--''))'
                          message: container must be a name of 3 to 63 lowercase letters and digits, with single hyphens between them
                        - rule: '!has(self.prefix) || !self.prefix.matches(''(^|/)[.][.]?(/|$)'')'
                          message: prefix must not have . or .. as a path segment
                      gcs:
                        type: object
                        description: Stores backups in a bucket of Google Cloud Storage.
                        properties:
                          bucket:
                            type: string
                            maxLength: 4096
                            description: Name of the bucket.
                          prefix:
                            type: string
                            maxLength: 4096
                            description: Prefix for all object names, such as clusters/etcd.
                          endpoint:
                            type: string
                            pattern: ^\s*[Hh][Tt][Tt][Pp][Ss]?://[A-Za-z0-9._:\[\]-]+(/([A-Za-z0-9_-][A-Za-z0-9._-]*)?)*\s*$
                            maxLength: 268
                            description: URL of the service. Defaults to https://storage.googleapis.com.
                          caFile:
                            type: string
                            pattern: ^[^\x00]+$
                            maxLength: 4095
                            description: Path to a PEM file with the CA certificates used to verify the endpoint. Defaults to the system's CA certificates.
                          credentialsFile:
                            type: string
                            pattern: ^[^\x00]+$
                            maxLength: 4095
                            description: Path to a JSON file with a service account key or an external account. If unset, credentials come from the file named by GOOGLE_APPLICATION_CREDENTIALS, or else from the metadata server, as with workload identity on GKE.
                          caSecretRef:
                            type: object
                            description: Kubernetes only. A Secret in place of caFile.
                            properties:
                              name:
                                type: string
                                pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                                maxLength: 253
                                description: Name of a Secret in the cluster's namespace.
                              key:
                                type: string
                                pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                                maxLength: 253
                                description: Key that holds the CA certificates of the endpoint, as PEM.
                            x-kubernetes-validations:
                            - rule: has(self.name) && has(self.key)
                              message: name and key are required
                          credentialsSecretRef:
                            type: object
                            description: Kubernetes only. A Secret in place of credentialsFile.
                            properties:
                              name:
                                type: string
                                pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                                maxLength: 253
                                description: Name of a Secret in the cluster's namespace.
                              key:
                                type: string
                                pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                                maxLength: 253
                                description: Key that holds a file in the format of credentialsFile.
                            x-kubernetes-validations:
                            - rule: has(self.name) && has(self.key)
                              message: name and key are required
                        x-kubernetes-validations:
                        - rule: has(self.bucket)
                          message: bucket is required
                        - rule: '!has(self.bucket) || (self.bucket.matches(''^[a-z0-9][a-z0-9._-]{1,220}[a-z0-9]$''))'
                          message: bucket must be a name of 3 to 222 lowercase letters, digits, hyphens, underscores and dots, starting and ending with a letter or digit
                        - rule: '!has(self.prefix) || !self.prefix.matches(''(^|/)[.][.]?(/|$)'')'
                          message: prefix must not have . or .. as a path segment
                    x-kubernetes-validations:
                    - rule: '!has(self.s3) || (!has(self.file))'
                      message: s3 must not be set together with file
                    - rule: '!has(self.pvc) || (!has(self.file) && !has(self.s3))'
                      message: pvc must not be set together with file or s3
                    - rule: '!has(self.azure) || (!has(self.file) && !has(self.s3) && !has(self.pvc))'
                      message: azure must not be set together with file or s3 or pvc
                    - rule: '!has(self.gcs) || (!has(self.file) && !has(self.s3) && !has(self.pvc) && !has(self.azure))'
                      message: gcs must not be set together with file or s3 or pvc or azure
                  secondary:
                    type: object
                    description: The source's second store, so that the standby can follow while either is gone.
                    properties:
                      store:
                        type: object
                        description: Defaults to spec.backup.secondary.store, unless spec.standby.store is set.
                        properties:
                          file:
                            type: object
                            description: Stores backups in a directory, ideally on another disk or a network file system.
                            properties:
                              path:
                                type: string
                                pattern: ^[^\x00]+$
                                maxLength: 4095
                                description: Directory that holds the backups. A relative path is resolved against the directory of the spec file.
                            x-kubernetes-validations:
                            - rule: has(self.path)
                              message: path is required
                          s3:
                            type: object
                            description: Stores backups in a bucket of Amazon S3 or an S3-compatible service.
                            properties:
                              bucket:
                                type: string
                                maxLength: 4096
                                description: Name of the bucket.
                              prefix:
                                type: string
                                maxLength: 4096
                                description: Prefix for all object keys, such as clusters/etcd.
                              region:
                                type: string
                                maxLength: 4096
                                description: Region of the bucket. Use us-east-1 if the service has no regions.
                              endpoint:
                                type: string
                                pattern: ^\s*[Hh][Tt][Tt][Pp][Ss]?://[A-Za-z0-9._:\[\]-]+(/([A-Za-z0-9_-][A-Za-z0-9._-]*)?)*\s*$
                                maxLength: 268
                                description: URL of the S3 service, such as https://minio.example.com:9000. Defaults to AWS.
                              addressing:
                                type: string
                                enum:
                                - Path
                                - VirtualHost
                                description: S3 addressing style. Path puts the bucket name in the URL path. VirtualHost puts it in the host name. Defaults to Path.
                              caFile:
                                type: string
                                pattern: ^[^\x00]+$
                                maxLength: 4095
                                description: Path to a PEM file with the CA certificates used to verify the endpoint. Defaults to the system's CA certificates.
                              credentialsFile:
                                type: string
                                pattern: ^[^\x00]+$
                                maxLength: 4095
                                description: Path to a file in the format of ~/.aws/credentials. If unset, credentials come from AWS_ACCESS_KEY_ID and related environment variables, a web identity token, the files in ~/.aws, or the container or instance metadata service.
                              profile:
                                type: string
                                maxLength: 4096
                                description: Profile to read from credentialsFile, or without that file from ~/.aws/credentials and ~/.aws/config. Takes precedence over credentials in the environment.
                              serverSideEncryption:
                                type: string
                                enum:
                                - AES256
                                - aws:kms
                                description: Server-side encryption to request for every upload. Defaults to the bucket's setting.
                              kmsKeyId:
                                type: string
                                maxLength: 4096
                                description: ID or ARN of the KMS key for serverSideEncryption aws:kms. Defaults to the AWS managed key.
                              caSecretRef:
                                type: object
                                description: Kubernetes only. A Secret in place of caFile.
                                properties:
                                  name:
                                    type: string
                                    pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                                    maxLength: 253
                                    description: Name of a Secret in the cluster's namespace.
                                  key:
                                    type: string
                                    pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                                    maxLength: 253
                                    description: Key that holds the CA certificates of the endpoint, as PEM.
                                x-kubernetes-validations:
                                - rule: has(self.name) && has(self.key)
                                  message: name and key are required
                              credentialsSecretRef:
                                type: object
                                description: Kubernetes only. A Secret in place of credentialsFile.
                                properties:
                                  name:
                                    type: string
                                    pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                                    maxLength: 253
                                    description: Name of a Secret in the cluster's namespace.
                                  key:
                                    type: string
                                    pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                                    maxLength: 253
                                    description: Key that holds a file in the format of ~/.aws/credentials. If unset, the keys AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and optionally AWS_SESSION_TOKEN are used.
                                x-kubernetes-validations:
                                - rule: has(self.name)
                                  message: name is required
                            x-kubernetes-validations:
                            - rule: has(self.bucket) && has(self.region) && self.bucket != '' && self.region != ''
                              message: bucket and region are required
                            - rule: '!has(self.bucket) || (self.bucket.matches(''^[A-Za-z0-9._:-]*$'') && self.bucket != ''.'' && self.bucket != ''..'')'
                              message: bucket must be a bucket name, without a scheme or a path
                            - rule: '!has(self.kmsKeyId) || (has(self.serverSideEncryption) && self.serverSideEncryption == ''aws:kms'')'
                              message: kmsKeyId requires serverSideEncryption aws:kms
                            - rule: '!has(self.profile) || !has(self.credentialsSecretRef) || has(self.credentialsSecretRef.key)'
                              message: profile requires credentialsSecretRef.key
                            - rule: '!has(self.prefix) || !self.prefix.matches(''(^|/)[.][.]?(/|$)'')'
                              message: prefix must not have . or .. as a path segment
                          pvc:
                            type: object
                            description: Kubernetes only. Stores backups on a PersistentVolumeClaim, ideally ReadWriteMany.
                            properties:
                              claimName:
                                type: string
                                pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                                maxLength: 253
                                description: Name of an existing claim in the cluster's namespace.
                              path:
                                type: string
                                maxLength: 4096
                                description: Directory on the volume. Defaults to its root.
                            x-kubernetes-validations:
                            - rule: has(self.claimName)
                              message: claimName is required
                            - rule: '!has(self.path) || !self.path.matches(''(^|/)[.][.]?(/|$)'')'
                              message: path must not have . or .. as a segment
                          azure:
                            type: object
                            description: Stores backups in a container of Azure Blob Storage.
                            properties:
                              account:
                                type: string
                                maxLength: 4096
                                description: Name of the storage account.
                              container:
                                type: string
                                maxLength: 4096
                                description: Name of the container.
                              prefix:
                                type: string
                                maxLength: 4096
                                description: Prefix for all blob names, such as clusters/etcd.
                              endpoint:
                                type: string
                                pattern: ^\s*[Hh][Tt][Tt][Pp][Ss]?://[A-Za-z0-9._:\[\]-]+(/([A-Za-z0-9_-][A-Za-z0-9._-]*)?)*\s*$
                                maxLength: 268
                                description: URL of the storage account. Defaults to https://ACCOUNT.blob.core.windows.net.
                              caFile:
                                type: string
                                pattern: ^[^\x00]+$
                                maxLength: 4095
                                description: Path to a PEM file with the CA certificates used to verify the endpoint. Defaults to the system's CA certificates.
                              credentialsFile:
                                type: string
                                pattern: ^[^\x00]+$
                                maxLength: 4095
                                description: Path to a file of NAME=VALUE lines that sets AZURE_STORAGE_KEY, AZURE_STORAGE_SAS_TOKEN or AZURE_STORAGE_CONNECTION_STRING. If unset, credentials come from those environment variables, or else from workload identity.
                              caSecretRef:
                                type: object
                                description: Kubernetes only. A Secret in place of caFile.
                                properties:
                                  name:
                                    type: string
                                    pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                                    maxLength: 253
                                    description: Name of a Secret in the cluster's namespace.
                                  key:
                                    type: string
                                    pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                                    maxLength: 253
                                    description: Key that holds the CA certificates of the endpoint, as PEM.
                                x-kubernetes-validations:
                                - rule: has(self.name) && has(self.key)
                                  message: name and key are required
                              credentialsSecretRef:
                                type: object
                                description: Kubernetes only. A Secret in place of credentialsFile.
                                properties:
                                  name:
                                    type: string
                                    pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                                    maxLength: 253
                                    description: Name of a Secret in the cluster's namespace.
                                  key:
                                    type: string
                                    pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                                    maxLength: 253
                                    description: Key that holds a file in the format of credentialsFile. If unset, the Secret must have the key AZURE_STORAGE_KEY, AZURE_STORAGE_SAS_TOKEN or AZURE_STORAGE_CONNECTION_STRING, or etcd-druid's storageKey.
                                x-kubernetes-validations:
                                - rule: has(self.name)
                                  message: name is required
                            x-kubernetes-validations:
                            - rule: has(self.account) && has(self.container)
                              message: account and container are required
                            - rule: '!has(self.account) || (self.account.matches(''^[a-z0-9]{3,24}$''))'
                              message: account must be a name of 3 to 24 lowercase letters and digits
                            - rule: '!has(self.container) || (self.container.matches(''^[a-z0-9][a-z0-9-]{1,61}[a-z0-9]$'') && !self.container.contains(''--''))'
                              message: container must be a name of 3 to 63 lowercase letters and digits, with single hyphens between them
                            - rule: '!has(self.prefix) || !self.prefix.matches(''(^|/)[.][.]?(/|$)'')'
                              message: prefix must not have . or .. as a path segment
                          gcs:
                            type: object
                            description: Stores backups in a bucket of Google Cloud Storage.
                            properties:
                              bucket:
                                type: string
                                maxLength: 4096
                                description: Name of the bucket.
                              prefix:
                                type: string
                                maxLength: 4096
                                description: Prefix for all object names, such as clusters/etcd.
                              endpoint:
                                type: string
                                pattern: ^\s*[Hh][Tt][Tt][Pp][Ss]?://[A-Za-z0-9._:\[\]-]+(/([A-Za-z0-9_-][A-Za-z0-9._-]*)?)*\s*$
                                maxLength: 268
                                description: URL of the service. Defaults to https://storage.googleapis.com.
                              caFile:
                                type: string
                                pattern: ^[^\x00]+$
                                maxLength: 4095
                                description: Path to a PEM file with the CA certificates used to verify the endpoint. Defaults to the system's CA certificates.
                              credentialsFile:
                                type: string
                                pattern: ^[^\x00]+$
                                maxLength: 4095
                                description: Path to a JSON file with a service account key or an external account. If unset, credentials come from the file named by GOOGLE_APPLICATION_CREDENTIALS, or else from the metadata server, as with workload identity on GKE.
                              caSecretRef:
                                type: object
                                description: Kubernetes only. A Secret in place of caFile.
                                properties:
                                  name:
                                    type: string
                                    pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                                    maxLength: 253
                                    description: Name of a Secret in the cluster's namespace.
                                  key:
                                    type: string
                                    pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                                    maxLength: 253
                                    description: Key that holds the CA certificates of the endpoint, as PEM.
                                x-kubernetes-validations:
                                - rule: has(self.name) && has(self.key)
                                  message: name and key are required
                              credentialsSecretRef:
                                type: object
                                description: Kubernetes only. A Secret in place of credentialsFile.
                                properties:
                                  name:
                                    type: string
                                    pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                                    maxLength: 253
                                    description: Name of a Secret in the cluster's namespace.
                                  key:
                                    type: string
                                    pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                                    maxLength: 253
                                    description: Key that holds a file in the format of credentialsFile.
                                x-kubernetes-validations:
                                - rule: has(self.name) && has(self.key)
                                  message: name and key are required
                            x-kubernetes-validations:
                            - rule: has(self.bucket)
                              message: bucket is required
                            - rule: '!has(self.bucket) || (self.bucket.matches(''^[a-z0-9][a-z0-9._-]{1,220}[a-z0-9]$''))'
                              message: bucket must be a name of 3 to 222 lowercase letters, digits, hyphens, underscores and dots, starting and ending with a letter or digit
                            - rule: '!has(self.prefix) || !self.prefix.matches(''(^|/)[.][.]?(/|$)'')'
                              message: prefix must not have . or .. as a path segment
                        x-kubernetes-validations:
                        - rule: '!has(self.s3) || (!has(self.file))'
                          message: s3 must not be set together with file
                        - rule: '!has(self.pvc) || (!has(self.file) && !has(self.s3))'
                          message: pvc must not be set together with file or s3
                        - rule: '!has(self.azure) || (!has(self.file) && !has(self.s3) && !has(self.pvc))'
                          message: azure must not be set together with file or s3 or pvc
                        - rule: '!has(self.gcs) || (!has(self.file) && !has(self.s3) && !has(self.pvc) && !has(self.azure))'
                          message: gcs must not be set together with file or s3 or pvc or azure
                  timeline:
                    type: string
                    pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$
                    maxLength: 63
                    description: A timeline as shown by `backup list`. The standby follows the cluster that wrote it, even if that replaces the standby's data. Set it only if the status asks you to.
                  encryption:
                    type: object
                    description: The keys of the source's backups. Defaults to spec.backup.encryption.
                    properties:
                      keyFile:
                        type: string
                        pattern: ^[^\x00]+$
                        maxLength: 4095
                        description: Path to a file of the source's encryption keys, in the format of spec.backup.encryption.keyFile. Defaults to the keys of spec.backup.
                      keySecretRef:
                        type: object
                        description: Kubernetes only. A Secret in place of keyFile.
                        properties:
                          name:
                            type: string
                            pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                            maxLength: 253
                            description: Name of a Secret in the cluster's namespace.
                          key:
                            type: string
                            pattern: ^\.?[A-Za-z0-9_-][A-Za-z0-9._-]*$
                            maxLength: 253
                            description: Key that holds the encryption keys, in the format of keyFile.
                        x-kubernetes-validations:
                        - rule: has(self.name) && has(self.key)
                          message: name and key are required
                  allMembers:
                    type: boolean
                    description: If true, each of spec.replicas members keeps the data, so that a promotion starts them all. Otherwise it starts one, and the others join.
                  promote:
                    type: boolean
                    description: If true, the standby stops following and serves the data that it has. This cannot be undone, and does not stop the source.
                x-kubernetes-validations:
                - rule: has(self.cluster)
                  message: cluster is required
              external:
                type: object
                description: Backs up an etcd that something else runs, instead of running members. The operator only reads from it, unless spec.maintenance.defragment.schedule is set. If it has authentication, name a user with the root role in spec.auth.
                properties:
                  endpoints:
                    type: array
                    maxItems: 9
                    items:
                      type: string
                      pattern: ^\s*([Hh][Tt][Tt][Pp][Ss]?://)?([A-Za-z0-9._-]{1,253}|\[[0-9A-Fa-f:]{2,39}\]):[0-9]{1,5}/*\s*$
                      maxLength: 267
                    x-kubernetes-list-type: set
                    description: Client URLs of one or more members. The others are found through the member list. Required for an external etcd.
                  tls:
                    type: object
                    description: Certificates for https endpoints.
                    properties:
                      caFile:
                        type: string
                        pattern: ^[^\x00]+$
                        maxLength: 4095
                        description: Path to the CA that signed the members' certificates. Defaults to the system's roots. Not on Kubernetes.
                      certFile:
                        type: string
                        pattern: ^[^\x00]+$
                        maxLength: 4095
                        description: Path to a client certificate. Not on Kubernetes.
                      keyFile:
                        type: string
                        pattern: ^[^\x00]+$
                        maxLength: 4095
                        description: Path to that certificate's private key. Not on Kubernetes.
                      secretName:
                        type: string
                        pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$
                        maxLength: 253
                        description: Kubernetes only. A Secret in place of the files, with ca.crt, tls.crt and tls.key. It may lack the CA, or the other two.
                x-kubernetes-validations:
                - rule: has(self.endpoints) && size(self.endpoints) > 0
                  message: endpoints is required
            default:
              replicas: 3
            x-kubernetes-validations:
            - rule: '!has(self.engine) || self.engine.type == ''embedded'' || !has(self.settings) || !has(self.settings.writeLog) || !has(self.settings.writeLog.prefixes) || size(self.settings.writeLog.prefixes) == 0'
              message: settings.writeLog needs the embedded engine
            - rule: '!has(self.adopt) || !has(self.adopt.endpoint) || !self.adopt.endpoint.matches(''(?i)https://'') || (has(self.tls) && has(self.tls.mode) && self.tls.mode == ''Provided'')'
              message: an https adopt.endpoint requires tls.mode Provided
            - rule: '!has(self.standby) || (has(self.standby.store) && (has(self.standby.store.file) || has(self.standby.store.s3) || has(self.standby.store.pvc) || has(self.standby.store.azure) || has(self.standby.store.gcs))) || (has(self.backup) && (has(self.backup.store) && (has(self.backup.store.file) || has(self.backup.store.s3) || has(self.backup.store.pvc) || has(self.backup.store.azure) || has(self.backup.store.gcs))))'
              message: standby requires standby.store or backup.store
            - rule: '!has(self.standby) || !has(self.adopt)'
              message: standby and adopt are mutually exclusive
            - rule: '!has(self.restore) || !((has(self.restore.to) && (has(self.restore.to.time) || has(self.restore.to.revision))) || has(self.restore.from) && has(self.restore.from.backup)) || (has(self.restore.from) && has(self.restore.from.cluster)) || (has(self.backup) && (has(self.backup.store) && (has(self.backup.store.file) || has(self.backup.store.s3) || has(self.backup.store.pvc) || has(self.backup.store.azure) || has(self.backup.store.gcs))))'
              message: a restore from a backup requires backup.store or restore.from.cluster
            - rule: self.replicas != 0 || !has(self.storage) || !has(self.storage.ephemeral) || !self.storage.ephemeral
              message: replicas must not be 0 with ephemeral storage, which would lose all data
            - rule: '!has(self.external) || (has(self.backup) && (has(self.backup.store) && (has(self.backup.store.file) || has(self.backup.store.s3) || has(self.backup.store.pvc) || has(self.backup.store.azure) || has(self.backup.store.gcs))))'
              message: external requires backup.store
          status:
            type: object
            description: Most recently observed state of the cluster.
            properties:
              phase:
                type: string
                description: One-word summary for display, such as Running. Automation should use the conditions instead.
              observedGeneration:
                type: integer
                format: int64
                description: The metadata.generation that this status reflects.
              updated:
                type: string
                format: date-time
                description: Time at which the status last changed.
              clusterID:
                type: string
                description: etcd cluster ID, in hexadecimal.
              incarnation:
                type: integer
                format: int64
                description: Starts at 1 and increases each time the cluster is restored from a backup or recovered from a surviving member.
              leader:
                type: string
                description: Name of the current leader.
              revision:
                type: integer
                format: int64
                description: Latest revision of the key-value store.
              dbSize:
                type: integer
                format: int64
                description: Size of the largest member database, in bytes.
              version:
                type: string
                description: Lowest etcd version reported by any member.
              replicas:
                type: integer
                format: int64
                description: Number of members.
              readyReplicas:
                type: integer
                format: int64
                description: Number of healthy voting members.
              selector:
                type: string
                description: Label selector of the member Pods on Kubernetes.
              serviceURL:
                type: string
                description: URL of the Service for clients on Kubernetes.
              dbSizeText:
                type: string
                description: dbSize with a unit, for `kubectl get`.
              backupText:
                type: string
                description: Reason of BackupHealthy, or BackupFailing from the third failed backup in a row, for `kubectl get`.
              engine:
                type: string
                description: spec.engine.type, or external, for `kubectl get`.
              endpoints:
                type: array
                items:
                  type: string
                description: Client URLs, in member order.
                x-kubernetes-list-type: atomic
              warnings:
                type: array
                items:
                  type: string
                description: Warnings about the spec, such as fields that have no effect, about volumes that are too small, and about undeclared users that came with a promotion.
                x-kubernetes-list-type: atomic
              conditions:
                type: array
                description: 'Current conditions of the cluster. Types: Ready, Available, Progressing, Degraded, QuorumHealthy, DataConsistent, SpecMissing, BackupHealthy, RestoreDrillPassed, CertificatesValid, Reconciling, Stalled.'
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys:
                - type
                items:
                  type: object
                  required:
                  - type
                  - status
                  - reason
                  - message
                  - lastTransitionTime
                  properties:
                    type:
                      type: string
                      description: Type of the condition.
                    status:
                      type: string
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      description: 'Status of the condition: True, False or Unknown.'
                    reason:
                      type: string
                      description: Machine-readable CamelCase reason for the status.
                    message:
                      type: string
                      description: Human-readable explanation of the status.
                    lastTransitionTime:
                      type: string
                      format: date-time
                      description: Last time the condition changed from one status to another.
                    observedGeneration:
                      type: integer
                      format: int64
                      description: The metadata.generation that the condition was evaluated for.
              members:
                type: array
                description: Status of each member, ordered by member number.
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys:
                - name
                items:
                  type: object
                  required:
                  - name
                  properties:
                    name:
                      type: string
                      description: Name of the member, <cluster>-<number>. Numbers are never reused. A member of an external etcd keeps its own name.
                    id:
                      type: string
                      description: etcd member ID, in hexadecimal.
                    role:
                      type: string
                      description: Raft role of the member. One of Leader, Follower, Learner, Unknown.
                    health:
                      type: string
                      description: Health of the member. One of Healthy, Starting, NotServing, Unhealthy, Stopped, Unknown.
                    message:
                      type: string
                      description: Explanation of the member's health.
                    since:
                      type: string
                      format: date-time
                      description: Time at which the member's health last changed.
                    version:
                      type: string
                      description: etcd version reported by the member.
                    release:
                      type: string
                      description: Release of etcd-operator that the member's binary or agent is from, or a bound such as <0.6.0 if it does not report one.
                    dbSize:
                      type: integer
                      format: int64
                      description: Size of the member's database, in bytes.
                    revision:
                      type: integer
                      format: int64
                      description: Latest revision on the member.
                    revisionTime:
                      type: string
                      format: date-time
                      description: Time at which the member was last found healthy at a new revision.
                    slot:
                      type: integer
                      format: int64
                      description: Index of the member's peer port in the cluster's port block, starting at 0.
                    restarts:
                      type: integer
                      format: int64
                      description: Number of times the member has been restarted.
                    zone:
                      type: string
                      description: Zone of the member's node. Kubernetes only.
                    processID:
                      type: integer
                      format: int64
                      description: Process ID of the member, while it is running.
                    clientURL:
                      type: string
                      description: URL on which the member serves clients.
                    peerURL:
                      type: string
                      description: URL on which the member serves its peers.
                    metricsURL:
                      type: string
                      description: URL of the member's separate metrics port, if it has one.
              plan:
                type: object
                description: The operator's next action.
                properties:
                  next:
                    type: string
                    description: The next step, if any.
                  reason:
                    type: string
                    description: Reason for the current plan.
                  waitingFor:
                    type: string
                    description: What the operator is waiting for before it continues.
                  blockedBy:
                    type: string
                    description: One-word reason why the operator is blocked. See the conditions for details.
                  restoreCaveat:
                    type: string
                    description: What a restore would wait for, or give up, if requested now.
                  jobs:
                    type: array
                    items:
                      type: string
                    description: Backup jobs that are due, if any.
                    x-kubernetes-list-type: atomic
                  objects:
                    type: array
                    items:
                      type: string
                    description: Pending changes to Pods and PVCs, if any.
                    x-kubernetes-list-type: atomic
              backup:
                type: object
                description: Status of the cluster's backups, if any.
                properties:
                  store:
                    type: string
                    description: Location of the backup store.
                  timeline:
                    type: string
                    description: Timeline that the cluster writes, as shown by `backup list`.
                  count:
                    type: integer
                    format: int64
                    description: Number of backups in the store.
                  last:
                    type: string
                    description: Name of the latest backup.
                  time:
                    type: string
                    format: date-time
                    description: Time at which the latest backup started.
                  revision:
                    type: integer
                    format: int64
                    description: Last revision included in the latest backup.
                  size:
                    type: integer
                    format: int64
                    description: Size of the latest backup in the store, in bytes.
                  next:
                    type: string
                    format: date-time
                    description: Time of the next scheduled backup.
                  failures:
                    type: integer
                    format: int64
                    description: Number of backups in a row that have failed, manual ones included.
                  underWay:
                    type: string
                    description: Backup operation in progress, if any.
                  message:
                    type: string
                    description: Why the last backup attempt failed.
                  secondary:
                    type: object
                    description: Status of the secondary backup store.
                    properties:
                      store:
                        type: string
                        description: Location of the secondary store.
                      count:
                        type: integer
                        format: int64
                        description: Number of backups in the secondary store.
                      last:
                        type: string
                        description: Name of the latest backup in the secondary store.
                      time:
                        type: string
                        format: date-time
                        description: Time at which the latest backup in the secondary store started.
                      behindSince:
                        type: string
                        format: date-time
                        description: Time of the oldest backup or delta log segment that the secondary store still has to receive. Absent when it is up to date.
                      message:
                        type: string
                        description: Why the secondary store cannot be read or written.
                  log:
                    type: object
                    description: Status of the delta log written by continuous backup.
                    properties:
                      first:
                        type: integer
                        format: int64
                        description: First revision that can be restored from the delta log.
                      revision:
                        type: integer
                        format: int64
                        description: Last revision that can be restored from the delta log.
                      time:
                        type: string
                        format: date-time
                        description: Time up to which all changes are saved.
                      message:
                        type: string
                        description: Why newer changes are not being saved. For one day after a gap in the delta log, gives the cause of the gap.
                  recoverable:
                    type: object
                    description: Newest range in which every time and revision can be restored. Without continuous backup, it is the latest backup. Older backups can be restored too.
                    properties:
                      from:
                        type: object
                        description: Start of the range.
                        properties:
                          revision:
                            type: integer
                            format: int64
                            description: First revision of the range.
                          time:
                            type: string
                            format: date-time
                            description: First time of the range.
                      to:
                        type: object
                        description: End of the range.
                        properties:
                          revision:
                            type: integer
                            format: int64
                            description: Latest restorable revision.
                          time:
                            type: string
                            format: date-time
                            description: Time up to which all changes are saved.
                  drill:
                    type: object
                    description: Result of the last restore drill.
                    properties:
                      time:
                        type: string
                        format: date-time
                        description: Time at which the drill started.
                      message:
                        type: string
                        description: What the drill restored, or why it failed.
                      seconds:
                        type: integer
                        format: int64
                        description: Seconds until a temporary member served the restored data. Set only if the drill passed.
              lastDataLoss:
                type: object
                description: Writes lost in the last recovery from a lost majority or restore after a total loss.
                properties:
                  incarnation:
                    type: integer
                    format: int64
                    description: Incarnation that started with the recovered data.
                  time:
                    type: string
                    format: date-time
                    description: Time of the recovery.
                  source:
                    type: string
                    description: Surviving member or backup that the data came from.
                  highestRevision:
                    type: integer
                    format: int64
                    description: The cluster had reached at least this revision.
                  highestRevisionTime:
                    type: string
                    format: date-time
                    description: Time at which the highest revision was observed.
                  recoveredRevision:
                    type: integer
                    format: int64
                    description: Revision that was recovered, before it was bumped.
                  recoveredTime:
                    type: string
                    format: date-time
                    description: The recovered data has every write before this time.
                  revokedLeases:
                    type: integer
                    format: int64
                    description: Number of leases that were revoked. Unset if they were kept.
                  seconds:
                    type: integer
                    format: int64
                    description: Seconds from recoveredTime to highestRevisionTime.
              tls:
                type: object
                description: State of the certificates, while any are in use.
                properties:
                  mode:
                    type: string
                    description: 'Source of the certificates: Auto or Provided.'
                  expiresAt:
                    type: string
                    format: date-time
                    description: Earliest expiry among the certificates in use.
                  rotation:
                    type: string
                    description: CA rotation in progress, if any.
                  clients:
                    type: array
                    description: Clients that must load a new certificate, up to 50. Only the embedded engine reports them.
                    x-kubernetes-list-type: map
                    x-kubernetes-list-map-keys:
                    - name
                    items:
                      type: object
                      required:
                      - name
                      properties:
                        name:
                          type: string
                          description: Common name of the certificate, or (unnamed).
                        addresses:
                          type: array
                          items:
                            type: string
                          description: IP addresses that presented it, up to 10.
                          x-kubernetes-list-type: atomic
                        reason:
                          type: string
                          enum:
                          - OldCA
                          - Expiring
                          description: OldCA if a rotation is about to drop its CA, or Expiring.
                        notAfter:
                          type: string
                          format: date-time
                          description: When the certificate expires.
                        connected:
                          type: boolean
                          description: False for a client that has left, and may come back.
                  restartClientsBy:
                    type: string
                    format: date-time
                    description: When clients that still use old files will be cut off; status.warnings says which.
              auth:
                type: object
                description: State of authentication, once it is known. Absent for a cluster that uses neither authentication nor TLS.
                properties:
                  enabled:
                    type: boolean
                    description: Whether members require a login.
                  managed:
                    type: boolean
                    description: Whether the operator controls it, because spec.auth.enabled is set.
              replacement:
                type: object
                description: The current request to replace a member.
                properties:
                  request:
                    type: string
                    description: The request, which names a member ID.
                  refusal:
                    type: string
                    description: Why the request was refused, if it was.
              adoption:
                type: object
                description: Progress of spec.adopt on Kubernetes.
                properties:
                  statefulSet:
                    type: string
                    description: StatefulSet that is being adopted.
                  stage:
                    type: string
                    enum:
                    - Joining
                    - Switching
                    - Retiring
                    - Complete
                    - Canceling
                    - Canceled
                    description: Current stage. The adoption can be canceled until Retiring.
                  onHold:
                    type: boolean
                    description: True once the adoption has stopped for the action Hold.
                  nextSteps:
                    type: array
                    items:
                      type: string
                    description: What is left for you to do.
                    x-kubernetes-list-type: atomic
              standby:
                type: object
                description: Progress of spec.standby, until the promotion.
                properties:
                  source:
                    type: string
                    description: Cluster that is followed.
                  timeline:
                    type: string
                    description: Source's timeline that the data belongs to.
                  backup:
                    type: string
                    description: Full backup that the data is based on.
                  revision:
                    type: integer
                    format: int64
                    description: Source's revision that the data has.
                  time:
                    type: string
                    format: date-time
                    description: When the source saved that revision.
                  synced:
                    type: string
                    format: date-time
                    description: Time of the source's last word that the standby has all of.
                  lagSeconds:
                    type: integer
                    format: int64
                    description: Seconds since then. Later writes may be missing.
                  message:
                    type: string
                    description: Why the standby lags, or what else to know before a promotion.
              restore:
                type: object
                description: Status of the most recent spec.restore.
                required:
                - id
                properties:
                  id:
                    type: string
                    description: ID of the restore.
                  phase:
                    type: string
                    description: Phase of the restore. One of Preparing, Restoring, Done, Failed.
                  message:
                    type: string
                    description: Source of the restore, its progress, or why it failed.
                  time:
                    type: string
                    format: date-time
                    description: Time at which the restore entered this phase.
                  revision:
                    type: integer
                    format: int64
                    description: Revision that was restored, before the revision was bumped.
                  authAsOf:
                    type: string
                    format: date-time
                    description: Point in time that the restored users, roles and passwords date from.
                  revokedLeases:
                    type: integer
                    format: int64
                    description: Number of leases that were revoked. Unset if they were kept.
                  seconds:
                    type: integer
                    format: int64
                    description: Seconds until the cluster was available again.
              restores:
                type: array
                description: The last ten restores that were started, newest first.
                x-kubernetes-list-type: map
                x-kubernetes-list-map-keys:
                - id
                items:
                  type: object
                  required:
                  - id
                  properties:
                    id:
                      type: string
                      description: ID of the restore.
                    phase:
                      type: string
                      description: Phase of the restore. One of Preparing, Restoring, Done, Failed.
                    message:
                      type: string
                      description: Source of the restore, its progress, or why it failed.
                    time:
                      type: string
                      format: date-time
                      description: Time at which the restore entered this phase.
                    revision:
                      type: integer
                      format: int64
                      description: Revision that was restored, before the revision was bumped.
                    authAsOf:
                      type: string
                      format: date-time
                      description: Point in time that the restored users, roles and passwords date from.
                    revokedLeases:
                      type: integer
                      format: int64
                      description: Number of leases that were revoked. Unset if they were kept.
                    seconds:
                      type: integer
                      format: int64
                      description: Seconds until the cluster was available again.
            default:
              observedGeneration: -1
    subresources:
      status: {}
      scale:
        specReplicasPath: .spec.replicas
        statusReplicasPath: .status.replicas
        labelSelectorPath: .status.selector
    additionalPrinterColumns:
    - name: Ready
      type: integer
      jsonPath: .status.readyReplicas
    - name: Wanted
      type: integer
      jsonPath: .spec.replicas
    - name: Status
      type: string
      jsonPath: .status.phase
    - name: Leader
      type: string
      jsonPath: .status.leader
    - name: Revision
      type: integer
      jsonPath: .status.revision
    - name: DB Size
      type: string
      jsonPath: .status.dbSizeText
    - name: Version
      type: string
      jsonPath: .status.version
    - name: Engine
      type: string
      jsonPath: .status.engine
    - name: Cluster ID
      type: string
      jsonPath: .status.clusterID
      priority: 1
    - name: Service
      type: string
      jsonPath: .status.serviceURL
      priority: 1
    - name: Age
      type: date
      jsonPath: .metadata.creationTimestamp
    - name: Backup
      type: string
      jsonPath: .status.backupText
    - name: Backup Age
      type: date
      jsonPath: .status.backup.time
      priority: 1
