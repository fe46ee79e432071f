{{- $labels := include "etcd-operator.labels" . }}
{{- /* A cluster's NetworkPolicy admits the operator by this label, so no value may change it. */}}
{{- $podLabels := merge (dict "app.kubernetes.io/component" "etcd-operator") (.Values.podLabels | default dict) }}
{{- /* A service mesh may block the agents' port, which is in no Service. The values override these. */}}
{{- $podLabels = merge $podLabels (.Values.commonLabels | default dict) (dict "sidecar.istio.io/inject" "false" "istio.io/dataplane-mode" "none") }}
{{- $podAnnotations := merge (dict) (.Values.podAnnotations | default dict) (.Values.commonAnnotations | default dict) (dict "linkerd.io/inject" "disabled") }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "etcd-operator.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  {{- include "etcd-operator.metadata" (dict "root" .) | nindent 2 }}
spec:
  replicas: {{ .Values.replicas }}
  selector:
    matchLabels: {{- $labels | nindent 6 }}
  template:
    metadata:
      {{- include "etcd-operator.metadata" (dict "root" . "labels" $podLabels "annotations" $podAnnotations) | nindent 6 }}
    spec:
      serviceAccountName: {{ include "etcd-operator.name" . }}
      enableServiceLinks: false
      securityContext: {{- toYaml .Values.podSecurityContext | nindent 8 }}
      containers:
        - name: operator
          image: {{ include "etcd-operator.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - controller
            - --member-image=$(MEMBER_IMAGE)
            - --member-image-pull-policy={{ .Values.image.pullPolicy }}
            {{- range .Values.memberImagePullSecrets }}
            - --member-image-pull-secret={{ .name }}
            {{- end }}
            - --lease-name={{ include "etcd-operator.name" . }}
            {{- with (.Values.leaderElection).leaseDuration }}
            - --lease-duration={{ . }}
            {{- end }}
            {{- with (.Values.leaderElection).renewDeadline }}
            - --lease-renew-deadline={{ . }}
            {{- end }}
            {{- with (.Values.leaderElection).retryPeriod }}
            - --lease-retry-period={{ . }}
            {{- end }}
            {{- range .Values.watchNamespaces }}
            - --watch-namespace={{ . }}
            {{- end }}
            {{- if .Values.metrics.enabled }}
            - --metrics-address=[$(POD_IP)]:{{ .Values.metrics.port }}
            {{- end }}
            {{- if .Values.statusPage }}
            {{- if not .Values.metrics.enabled }}
            {{- fail "statusPage is served on the metrics port: set metrics.enabled to true" }}
            {{- end }}
            - --status-page
            {{- end }}
          env:
            - name: MEMBER_IMAGE
              value: {{ include "etcd-operator.image" . | quote }}
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
            {{- range .Values.extraEnv }}
            {{- if has .name (list "MEMBER_IMAGE" "POD_NAME" "POD_NAMESPACE" "POD_IP") }}
            {{- fail (printf "extraEnv: the chart sets %s itself; remove it" .name) }}
            {{- end }}
            {{- list . | toYaml | nindent 12 }}
            {{- end }}
          {{- with .Values.extraEnvFrom }}
          envFrom: {{- toYaml . | nindent 12 }}
          {{- end }}
          ports:
            - name: probes
              containerPort: 8081
            {{- if .Values.metrics.enabled }}
            - name: metrics
              containerPort: {{ .Values.metrics.port }}
            {{- end }}
          livenessProbe:
            httpGet:
              path: /healthz
              port: probes
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet:
              path: /readyz
              port: probes
            periodSeconds: 2
            timeoutSeconds: 2
          resources: {{- toYaml .Values.resources | nindent 12 }}
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
      affinity:
        {{- with .Values.affinity }}
        {{- toYaml . | nindent 8 }}
        {{- else }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- $labels | nindent 20 }}
        {{- end }}
      {{- range $key := list "imagePullSecrets" "nodeSelector" "tolerations" "topologySpreadConstraints" }}
      {{- with get $.Values $key }}
      {{ $key }}: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ quote . }}
      {{- end }}
