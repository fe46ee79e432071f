apiVersion: v2
name: etcd-operator
description: Runs, heals and scales etcd clusters declared as EtcdCluster resources.
type: application
# .ci/packaging/generate-manifests writes both versions.
version: 0.7.0
appVersion: 0.7.0
# The CRD's validation rules use CEL quantities.
kubeVersion: ">=1.29.0-0"
keywords: [etcd, operator]
