{{- /*
Not empty if the members have no separate metrics port. Where the values do not say, that depends on
the release that created the cluster, which only its status shows.
*/}}
{{- define "etcd-cluster.lacksMetricsPort" -}}
{{- $settings := .Values.settings | default dict -}}
{{- $stated := toString $settings.separateMetricsPort -}}
{{- if or (eq $stated "false") (hasKey ($settings.extraArgs | default dict) "listen-metrics-urls") -}}
true
{{- else if and .Release.IsUpgrade (ne $stated "true") -}}
{{- $cluster := lookup "etcd-operator.dev/v1alpha1" "EtcdCluster" .Release.Namespace (include "etcd-cluster.name" .) -}}
{{- $members := ($cluster.status).members -}}
{{- $lacksPort := not (empty $members) -}}
{{- range $members }}{{ if .metricsURL }}{{ $lacksPort = false }}{{ end }}{{ end -}}
{{- if $lacksPort }}true{{ end -}}
{{- end -}}
{{- end }}

{{- /* The labels that the alerts and the dashboard expect of a member. */}}
{{- define "etcd-cluster.memberRelabelings" -}}
- {action: replace, targetLabel: job, replacement: etcd-member}
- action: replace
  sourceLabels: [__meta_kubernetes_pod_label_etcd_operator_dev_cluster]
  targetLabel: cluster
- action: replace
  sourceLabels: [__meta_kubernetes_pod_label_etcd_operator_dev_member]
  targetLabel: member
{{- end }}

{{- if .Values.monitoring.podMonitor.enabled }}
{{- if .Values.external }}
{{- fail "an external etcd has no member Pods to scrape: set monitoring.podMonitor.enabled to false" }}
{{- end }}
{{- $name := include "etcd-cluster.name" . }}
{{- $caSecret := include "etcd-cluster.clientSecret" . }}
{{- $certificate := .Values.monitoring.podMonitor.clientSecret }}
{{- if and $certificate (not $caSecret) }}
{{- fail "monitoring.podMonitor.clientSecret is set, but the cluster has no TLS: set tls.mode, or remove clientSecret" }}
{{- end }}
{{- /* Prometheus gets every Secret that the monitor names, even for an endpoint without targets. */}}
{{- $needsTLS := and $caSecret (or $certificate (include "etcd-cluster.lacksMetricsPort" .)) }}
{{- if and $needsTLS (not $certificate) (ne (toString (.Values.tls.client).requireCertificate) "false") }}
{{- if ne .Values.tls.mode "Auto" }}
{{- fail "with tls.mode Provided and no separate metrics port, Prometheus needs a client certificate: set settings.separateMetricsPort to true, or name the certificate's Secret in monitoring.podMonitor.clientSecret" }}
{{- end }}
{{- $certificate = $caSecret }}
{{- end }}
{{- $portLabel := "__meta_kubernetes_pod_label_etcd_operator_dev_metrics_port" }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ quote $name }}
  {{- include "etcd-cluster.metadata" (dict "root" . "labels" .Values.monitoring.labels) | nindent 2 }}
spec:
  selector:
    matchLabels:
      app.kubernetes.io/managed-by: etcd-operator
      etcd-operator.dev/role: member
      etcd-operator.dev/cluster: {{ quote $name }}
  podMetricsEndpoints:
    - port: client
      relabelings:
        {{- include "etcd-cluster.memberRelabelings" . | nindent 8 }}
        {{- if $caSecret }}
        - {action: keep, sourceLabels: [{{ $portLabel }}], regex: .+}
        {{- end }}
        # A member with a separate metrics port is scraped there instead.
        - action: replace
          sourceLabels: [__address__, {{ $portLabel }}]
          regex: (.+):\d+;(\d+)
          targetLabel: __address__
          replacement: ${1}:${2}
    {{- if $needsTLS }}
    - port: client
      scheme: https
      tlsConfig:
        ca:
          secret: {name: {{ $caSecret }}, key: ca.crt}
        {{- with $certificate }}
        cert:
          secret: {name: {{ quote . }}, key: tls.crt}
        keySecret: {name: {{ quote . }}, key: tls.key}
        {{- end }}
      relabelings:
        {{- include "etcd-cluster.memberRelabelings" . | nindent 8 }}
        - {action: drop, sourceLabels: [{{ $portLabel }}], regex: .+}
        # A member's certificate covers its host name, not its Pod's IP address.
        - action: replace
          sourceLabels: [member]
          targetLabel: __address__
          replacement: ${1}.{{ $name }}-peers.{{ .Release.Namespace }}.svc:2379
    {{- end }}
{{- end }}
