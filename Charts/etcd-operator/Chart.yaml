apiVersion: v2
name: etcd-operator
description: Runs, heals and scales etcd clusters declared as EtcdCluster resources.
type: application
version: 0.1.0
appVersion: 0.1.0
# The CRD's validation rules use CEL quantities.
kubeVersion: ">=1.29.0-0"
keywords: [etcd, operator]
