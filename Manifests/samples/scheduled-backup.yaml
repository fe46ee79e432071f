# Nightly full backups to a directory. The first is taken as soon as the cluster is available.
#
#   etcd-operator run Manifests/samples/scheduled-backup.yaml
#   etcd-operator backup list inventory
apiVersion: etcd-operator.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: inventory
spec:
  replicas: 3
  network:
    basePort: 24000
  backup:
    schedule: "0 2 * * *" # every day at 02:00
    timeZone: Europe/Paris # defaults to UTC
    continuous: {enabled: false} # a disaster loses the writes since the last full backup
    store:
      file:
        path: /var/tmp/etcd-backups # in production, use another disk or a network file system
    retention:
      policy: KeepLast
      keepLast: 14
    verify:
      schedule: "0 4 * * SUN" # weekly restore drill; sets the RestoreDrillPassed condition
