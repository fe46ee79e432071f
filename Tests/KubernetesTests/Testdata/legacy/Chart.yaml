apiVersion: v2
name: legacy
description: StatefulSets of real etcd in three common shapes, for the adoption scenarios.
version: 0.1.0
