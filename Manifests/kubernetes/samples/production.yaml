# A cluster with TLS, a user, backups, compaction and a member in each of three zones.
# Set your own bucket and region, and first create the Secrets backup-s3 and backup-key:
# see Sources/Documentation/Production.md.
apiVersion: etcd-operator.dev/v1alpha1
kind: EtcdCluster
metadata: {name: production}
spec:
  replicas: 3
  zoneSpread: Required
  tls: {mode: Auto}
  auth: {enabled: true}
  pod:
    resources: {requests: {cpu: 250m, memory: 512Mi}}
    # priorityClassName: etcd  # Once an administrator has created that PriorityClass.
  settings:
    autoCompaction: {mode: Periodic, retention: 1h}
  backup:
    verify: {schedule: "@daily"}
    store:
      s3:
        bucket: etcd-backups
        region: eu-west-1
        credentialsSecretRef: {name: backup-s3}
    encryption:
      keySecretRef: {name: backup-key, key: backup.key}
---
apiVersion: etcd-operator.dev/v1alpha1
kind: EtcdUser
metadata: {name: shop}
spec:
  cluster: production
  permissions:
    - {prefix: /shop/, access: ReadWrite}
