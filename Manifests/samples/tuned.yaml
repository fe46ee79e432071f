# A five-member cluster with the common tuning options. `etcd-operator validate FILE` checks a file
# without starting anything.
apiVersion: etcd-operator.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: orders
  namespace: shop
  labels:
    team: payments
spec:
  replicas: 5 # tolerates the failure of two members
  engine:
    type: embedded # etcd-member, shipped with the operator; `etcd` runs an upstream binary
  storage:
    quota: 4Gi # writes are rejected once a member's database exceeds this size
  settings:
    heartbeatInterval: 50ms # about the round-trip time between members
    electionTimeout: 500ms # at least five times heartbeatInterval
    snapshotCount: 20000
    maxRequestBytes: 2Mi
    extraArgs:
      max-txn-ops: "256" # additional member flags, without the leading dashes
  network:
    address: 127.0.0.1
    basePort: 24120 # first of 20 ports, two per member; 0 picks a free block and keeps it
  tls:
    mode: Auto # clients need certificates; Disabled opens the cluster to all that reach it
  healing:
    unhealthyAfter: 30s
  maintenance:
    defragment:
      schedule: "30 4 * * SUN" # cron expression, in UTC
      freeSpaceAbove: 500Mi # defragment only if the free space exceeds both this size
      ratioAbove: 0.5 # and this fraction of the database file
    hashCheck: 5m # how often to compare the members' data hashes; 0 disables the check
  deletionPolicy: Retain # members keep running if this file is removed
