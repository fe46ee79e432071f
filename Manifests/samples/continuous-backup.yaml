# Continuous backup: every change between full backups is saved to a delta log, so the cluster can
# be restored to any point in time within the retention window.
#
#   etcd-operator run Manifests/samples/continuous-backup.yaml
#   etcd-operator backup list ledger
apiVersion: etcd-operator.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: ledger
spec:
  replicas: 3
  network:
    basePort: 24020
  backup:
    schedule: "0 */6 * * *" # a restore replays the delta log from the preceding full backup
    store:
      file:
        path: /var/tmp/etcd-backups # clusters can share a backup store
    continuous:
      flushInterval: 10s # changes made since the last flush can be lost
    retention:
      policy: Window
      window: 7d # the delta log is kept as long; by default it is kept for 2d
    objectives:
      rpo: 1m # BackupHealthy is False if the saved data is older than this
