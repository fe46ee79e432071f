# Declares one EtcdCluster. Install the chart etcd-operator first, as a release of its own.
#
# tls.mode is required, except with `external`: Auto, Provided, or Disabled for plaintext.
#
# Every field of the EtcdCluster's spec is a value of the same name, with the same default.
# `kubectl explain etcdcluster.spec --recursive` lists them. For example:
#
#   replicas: 3
#   storage: {size: 10Gi, storageClassName: fast}
#   tls: {mode: Auto}
#   auth: {enabled: true}
#   pod:
#     resources: {requests: {cpu: 500m, memory: 1Gi}}
#   backup:
#     store: {s3: {bucket: etcd-backups, region: us-east-1}}
#
# A first store turns on hourly and continuous backups.
#
# To back up an etcd that something else runs, set `external` and a backup store, and no field that
# is about members:
#
#   external:
#     endpoints: [https://etcd.example.com:2379]
#     tls: {secretName: etcd-client}
#   backupVolume: {enabled: true}
#
# A parent chart gets the names that clients need from these templates. Pass them this chart's
# context, by its name or alias: {{ include "etcd-cluster.endpoint" .Subcharts.etcd }}
#
#   etcd-cluster.name          NAME, of the EtcdCluster and its client Service
#   etcd-cluster.endpoint      https://NAME.NAMESPACE.svc:2379, or http without TLS; with
#                              `external`, its first endpoint
#   etcd-cluster.clientSecret  NAME-client, with ca.crt and, in tls.mode Auto, tls.crt and tls.key;
#                              empty without TLS
#   etcd-cluster.rootSecret    NAME-root, with the key password; empty unless auth.enabled is true
#
# The values `enabled` and `global` are accepted for a parent chart, and have no effect here.

# The cluster is named RELEASE-etcd-cluster, or RELEASE-ALIAS, in at most 52 characters. These
# replace the second part and the whole name. Another name is another cluster, without the data.
nameOverride: ""
fullnameOverride: ""

# For this chart's objects, and for those that the operator creates for the cluster. The latter do
# not get the keys by which Helm and Argo CD track their objects, or app.kubernetes.io/name.
commonLabels: {}
commonAnnotations: {}

# One EtcdUser for each entry, with that name. They need auth.enabled. An entry has the fields of
# the EtcdUser's spec, except cluster:
#
#   users:
#     shop:
#       permissions: [{prefix: /shop/, access: ReadWrite}]
#       secretNamespaces: [shop]
users: {}

# Creates the PersistentVolumeClaim NAME-backups and makes it the backup store. Uninstalling keeps
# it, but deleting the namespace does not. For S3, Azure, Google Cloud Storage or a claim of your
# own, set backup.store instead. For a copy in one of those, set backup.secondary.store.
backupVolume:
  enabled: false
  size: 10Gi
  # Empty means the default class. Choose one whose volumes outlive a node.
  storageClassName: ""
  accessModes: [ReadWriteOnce]

# These need the Prometheus Operator's CRDs.
monitoring:
  # Added to the PodMonitor and the PrometheusRule, so that your Prometheus selects them.
  labels: {}
  podMonitor:
    # Scrape this cluster's members. If the operator's chart has monitoring.podMonitors enabled, set
    # its `members` to false. With networkPolicy.enabled, add Prometheus to networkPolicy.from.
    # Not with `external`.
    enabled: false
    # Only for a cluster with TLS whose members have no separate metrics port: the
    # Secret with Prometheus's tls.crt and tls.key. In tls.mode Auto, it defaults to NAME-client.
    # Unless auth.enabled is true, that certificate can also read and write keys.
    clientSecret: ""
  rules:
    # The operator's alerts, for this cluster only. Most need the operator's metrics too. Leave this
    # off if the operator's chart has monitoring.rules enabled, which covers every cluster. With
    # `external`, the alerts that need the members' own metrics are left out.
    enabled: false
    # Where you publish the manual's Troubleshooting.md. Alerts link to its sections.
    runbookURL: Troubleshooting.md
    # The labels that tell sites apart, if one rule evaluator sees several.
    siteLabels: [site]
    # Names of alerts to leave out.
    disabled: []
