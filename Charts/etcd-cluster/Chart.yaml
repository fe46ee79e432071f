apiVersion: v2
name: etcd-cluster
description: One etcd cluster with backups and monitoring, run by an installed etcd-operator.
type: application
# .ci/packaging/generate-manifests writes both versions.
version: 0.7.0
appVersion: 0.7.0
kubeVersion: ">=1.29.0-0"
keywords: [etcd]
