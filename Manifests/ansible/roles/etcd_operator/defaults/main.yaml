# How long to wait until a cluster is rolled out.
etcd_operator_timeout: 10m
