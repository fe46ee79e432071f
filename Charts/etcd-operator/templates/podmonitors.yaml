{{- /* Selects the members' Pods. */}}
{{- define "etcd-operator.memberLabels" -}}
app.kubernetes.io/managed-by: etcd-operator
etcd-operator.dev/role: member
{{- end }}

{{- /* The labels that the alerts and the dashboard expect of a member. */}}
{{- define "etcd-operator.memberRelabelings" -}}
- {action: replace, targetLabel: job, replacement: etcd-member}
- action: replace
  sourceLabels: [__meta_kubernetes_pod_label_etcd_operator_dev_cluster]
  targetLabel: cluster
- action: replace
  sourceLabels: [__meta_kubernetes_pod_label_etcd_operator_dev_member]
  targetLabel: member
{{- end }}

{{- if ((.Values.monitoring).podMonitors).enabled }}
{{- if not .Values.metrics.enabled }}
{{- fail "monitoring.podMonitors scrapes the metrics port: set metrics.enabled to true" }}
{{- end }}
{{- $name := include "etcd-operator.name" . }}
{{- $metadata := include "etcd-operator.metadata" (dict "root" . "labels" .Values.monitoring.labels) }}
{{- $tlsClusters := .Values.monitoring.podMonitors.tlsClusters }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  {{- $metadata | nindent 2 }}
spec:
  selector:
    matchLabels: {{- include "etcd-operator.labels" . | nindent 6 }}
  podMetricsEndpoints:
    - port: metrics
      # Keeps each cluster's namespace, instead of the operator's.
      honorLabels: true
      relabelings:
        - {action: replace, targetLabel: job, replacement: etcd-operator}
{{- if dig "members" true .Values.monitoring.podMonitors }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}-members
  namespace: {{ .Release.Namespace | quote }}
  {{- $metadata | nindent 2 }}
spec:
  namespaceSelector:
    {{- with .Values.watchNamespaces }}
    matchNames: {{ toJson . }}
    {{- else }}
    any: true
    {{- end }}
  selector:
    matchLabels: {{- include "etcd-operator.memberLabels" . | nindent 6 }}
  podMetricsEndpoints:
    - port: client
      relabelings:
        {{- include "etcd-operator.memberRelabelings" . | nindent 8 }}
        {{- range $tlsClusters }}
        - action: drop
          sourceLabels: [__meta_kubernetes_namespace, cluster]
          regex: {{ .namespace }};{{ .name }}
        {{- end }}
        # A member with a separate metrics port is scraped there instead.
        - action: replace
          sourceLabels: [__address__, __meta_kubernetes_pod_label_etcd_operator_dev_metrics_port]
          regex: (.+):\d+;(\d+)
          targetLabel: __address__
          replacement: ${1}:${2}
{{- end }}
{{- range $tlsClusters }}
{{- if and $.Values.watchNamespaces (not (has .namespace $.Values.watchNamespaces)) }}
{{- fail (printf "monitoring.podMonitors.tlsClusters: namespace %s of cluster %s is not in watchNamespaces" .namespace .name) }}
{{- end }}
---
# A PodMonitor can refer only to Secrets in its own namespace.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "etcd-operator.globalName" $ }}-{{ .name }}
  namespace: {{ quote .namespace }}
  {{- $metadata | nindent 2 }}
spec:
  selector:
    matchLabels:
      {{- include "etcd-operator.memberLabels" $ | nindent 6 }}
      etcd-operator.dev/cluster: {{ quote .name }}
  podMetricsEndpoints:
    - port: client
      scheme: https
      tlsConfig:
        ca:
          secret: {name: {{ .name }}-client, key: ca.crt}
        {{- with dig "clientSecret" (printf "%s-client" .name) . }}
        cert:
          secret: {name: {{ quote . }}, key: tls.crt}
        keySecret: {name: {{ quote . }}, key: tls.key}
        {{- end }}
      relabelings:
        {{- include "etcd-operator.memberRelabelings" $ | nindent 8 }}
        # A member's certificate covers its host name, not its Pod's IP address.
        - action: replace
          sourceLabels: [member]
          targetLabel: __address__
          replacement: ${1}.{{ .name }}-peers.{{ .namespace }}.svc:2379
{{- end }}
{{- end }}
