# Encrypted, continuous backups to an S3-compatible service. Set your own bucket and endpoint, and
# create the Secrets first:
#
#   kubectl create secret generic billing-s3 \
#     --from-literal=AWS_ACCESS_KEY_ID=... --from-literal=AWS_SECRET_ACCESS_KEY=...
#   (set -C; umask 077; openssl rand -base64 32 >backup.key)
#   kubectl create secret generic billing-backup-key --from-file=backup.key
#
# Keep backup.key outside Kubernetes: the backups cannot be restored without it.
apiVersion: etcd-operator.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: billing
spec:
  replicas: 3
  tls: {mode: Auto}
  backup:
    store:
      s3:
        bucket: etcd-backups
        region: us-east-1
        endpoint: https://minio.example.com:9000 # omit for AWS
        credentialsSecretRef: {name: billing-s3}
    encryption:
      keySecretRef: {name: billing-backup-key, key: backup.key}
---
# One backup, as soon as the cluster serves. `kubectl get etcdbackups` shows the result.
apiVersion: etcd-operator.dev/v1alpha1
kind: EtcdBackup
metadata:
  name: before-the-migration
spec:
  cluster: billing
