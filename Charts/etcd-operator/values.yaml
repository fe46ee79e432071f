# The image of the operator and of the members of new clusters.
image:
  # A released chart names the released image. In a checkout, build Manifests/Dockerfile and set this.
  repository: ""
  # Defaults to the chart's appVersion.
  tag: ""
  # Such as sha256:0123...; takes precedence over the tag.
  digest: ""
  pullPolicy: IfNotPresent

# For the operator's Pods.
imagePullSecrets: []
# For the new Pods of all clusters, besides their spec.pod.imagePullSecrets, such as
# [{name: registry}]. Each cluster's namespace needs its own Secret of that name.
memberImagePullSecrets: []

# Objects are named RELEASE-etcd-operator. These replace the second part and the whole name.
# Set them only at install: the Deployment's selector and the Lease's name depend on them.
nameOverride: ""
fullnameOverride: ""

# For the operator's Pods and every object of this chart but the CRDs.
commonLabels: {}
commonAnnotations: {}

serviceAccount:
  annotations: {}

# One replica leads; the others stand by.
replicas: 2

# Durations such as 30s, each shorter than the one above it. Longer ones tolerate a slow API server
# and delay a failover.
leaderElection:
  # How long a standby waits after the leader's last renewal. Defaults to 15s.
  leaseDuration: ""
  # How long the leader works without a renewal before it exits. Defaults to 10s.
  renewDeadline: ""
  # The time between attempts to take or renew the Lease. Defaults to 2s.
  retryPeriod: ""

# The namespaces whose EtcdClusters the operator manages; they must exist. Empty means all.
# With a list, the only cluster-wide permission is to read Nodes, PersistentVolumes,
# StorageClasses and the EtcdCluster CRD.
watchNamespaces: []

rbac:
  # Let the built-in role view read EtcdClusters, EtcdBackups and EtcdUsers, and edit and admin
  # write them. An EtcdUser can open all keys of its namespace's clusters.
  aggregateClusterRoles: true

crds:
  # Install and upgrade the CRDs with the release. They are kept on uninstall.
  install: true

# Prometheus metrics at /metrics on each Pod's IP address, without authentication.
metrics:
  enabled: true
  port: 9379

# A read-only status page at /status on the metrics port, without authentication.
statusPage: false

# The PodMonitors and the rules need the Prometheus Operator's CRDs.
monitoring:
  # Added to the PodMonitors and the PrometheusRule, so that your Prometheus selects them.
  labels: {}
  podMonitors:
    # Scrape the operator and the members.
    enabled: false
    # Scrape every cluster that is not in tlsClusters, without TLS. Turn this off if the clusters
    # have their own PodMonitors, as those of the chart etcd-cluster can.
    members: true
    # Only for clusters with TLS whose members have no separate metrics port.
    # Each has its own CA, and gets a PodMonitor in its namespace:
    #   - namespace: default
    #     name: secure
    #     # The Secret with Prometheus's tls.crt and tls.key; "" for no client certificate.
    #     # Defaults to NAME-client, which has them only with spec.tls.mode Auto.
    #     clientSecret: prometheus-etcd-tls
    tlsClusters: []
  rules:
    # The alerts cover all clusters, so enable them in only one release.
    enabled: false
    # Where you publish the manual's Troubleshooting.md. Alerts link to its sections.
    runbookURL: Troubleshooting.md
    # The labels that tell sites apart, if one rule evaluator sees several.
    siteLabels: [site]
    # Names of alerts to leave out.
    disabled: []
  dashboard:
    # A ConfigMap with the Grafana dashboard.
    enabled: false
    # The labels by which Grafana's sidecar finds it.
    labels:
      grafana_dashboard: "1"

# Added to the env and envFrom of the operator's container. Members do not inherit them.
extraEnv: []
extraEnvFrom: []

resources:
  requests:
    cpu: 50m
    memory: 128Mi

# Set runAsUser and runAsGroup to null where the platform assigns them, as OpenShift does.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  seccompProfile:
    type: RuntimeDefault

podAnnotations: {}
# app.kubernetes.io/component is always etcd-operator: the clusters' NetworkPolicies select it.
podLabels: {}
nodeSelector: {}
tolerations: []
# Empty means that replicas prefer different nodes.
affinity: {}
topologySpreadConstraints: []
priorityClassName: ""
