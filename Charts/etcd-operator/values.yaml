# The image of the operator and of the members of new clusters. Build it with Manifests/Dockerfile.
image:
  # Required: there is no published image.
  repository: ""
  # Defaults to the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent

# For the operator's Pods. Members use spec.pod.imagePullSecrets of their EtcdCluster.
imagePullSecrets: []

# One replica leads; the others stand by.
replicas: 2

# The namespaces whose EtcdClusters the operator manages; they must exist. Empty means all.
# With a list, the only cluster-wide permission is to read Nodes and the EtcdCluster CRD.
watchNamespaces: []

crds:
  # Install and upgrade the CRDs with the release. They are kept on uninstall.
  install: true

# Prometheus metrics at /metrics on each Pod's IP address, without authentication.
metrics:
  enabled: true
  port: 9379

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
podLabels: {}
nodeSelector: {}
tolerations: []
# Empty means that replicas prefer different nodes.
affinity: {}
topologySpreadConstraints: []
priorityClassName: ""
