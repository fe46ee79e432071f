# A new cluster bootstrapped from the latest backup of `inventory`. Run scheduled-backup.yaml first
# so that a backup exists. To restore an existing cluster in place, add `restore` to its own spec
# and omit `from.cluster`.
apiVersion: etcd-operator.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: inventory-copy
spec:
  replicas: 3
  network:
    basePort: 24060
  backup:
    # A clone takes no backups unless it asks. Stating that ends the warning in its status.
    schedule: ""
    continuous: {enabled: false}
    store:
      file:
        path: /var/tmp/etcd-backups # the store that holds the backup
  restore:
    id: first-copy # each id is restored once; change it to restore again
    from:
      backup: latest # or a name from `etcd-operator backup list inventory`
      cluster: inventory
    # If the source cluster has continuous backup, you can restore to a point in time:
    # to:
    #   time: "2026-11-22T10:15:00Z"
