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
{{- if and $caSecret (not $certificate) (ne (toString (.Values.tls.client).requireCertificate) "false") }}
{{- if ne .Values.tls.mode "Auto" }}
{{- fail "with tls.mode Provided, Prometheus needs a client certificate: name its Secret in monitoring.podMonitor.clientSecret" }}
{{- end }}
{{- $certificate = $caSecret }}
{{- end }}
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
      {{- if $caSecret }}
      scheme: https
      tlsConfig:
        ca:
          secret: {name: {{ $caSecret }}, key: ca.crt}
        {{- with $certificate }}
        cert:
          secret: {name: {{ quote . }}, key: tls.crt}
        keySecret: {name: {{ quote . }}, key: tls.key}
        {{- end }}
      {{- end }}
      # The labels that the alerts and the dashboard expect of a member.
      relabelings:
        - {action: replace, targetLabel: job, replacement: etcd-member}
        - action: replace
          sourceLabels: [__meta_kubernetes_pod_label_etcd_operator_dev_cluster]
          targetLabel: cluster
        - action: replace
          sourceLabels: [__meta_kubernetes_pod_label_etcd_operator_dev_member]
          targetLabel: member
        {{- if $caSecret }}
        # A member's certificate covers its host name, not its Pod's IP address.
        - action: replace
          sourceLabels: [member]
          targetLabel: __address__
          replacement: ${1}.{{ $name }}-peers.{{ .Release.Namespace }}.svc:2379
        {{- end }}
{{- end }}
