# Encrypted, continuous backups to an S3-compatible service. Set your own bucket, endpoint and
# credentials, and create the encryption key first:
#
#   (set -C; umask 077; openssl rand -base64 32 >/etc/etcd-operator/backup.key)
#
# Keep a copy of the key on another machine: the backups cannot be restored without it.
apiVersion: etcd-operator.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: billing
spec:
  replicas: 3
  tls: {mode: Auto}
  network:
    basePort: 24040
  backup:
    store:
      s3:
        bucket: etcd-backups
        prefix: production
        region: us-east-1
        endpoint: https://minio.example.com:9000 # omit for AWS
        # In the format of ~/.aws/credentials. Omit to use the environment or an instance role.
        credentialsFile: /etc/etcd-operator/s3-credentials
    encryption:
      keyFile: /etc/etcd-operator/backup.key
