{{- $port := eq .Values.shape "plain" | ternary "etcd-client" "client" }}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "legacy.headless" . }}
spec:
  clusterIP: None
  publishNotReadyAddresses: {{ ne .Values.shape "kamaji" }}
  selector: {{ include "legacy.labels" . }}
  ports:
    - {name: {{ $port }}, port: 2379, targetPort: {{ $port }}}
    - {name: peer, port: 2380}
{{- if ne .Values.shape "plain" }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ eq .Values.shape "bitnami" | ternary "etcd" "etcd-client" }}
spec:
  selector: {{ include "legacy.labels" . }}
  ports:
    - {name: client, port: 2379, targetPort: client}
    - {name: peer, port: 2380, targetPort: peer}
{{- end }}
{{- if eq .Values.shape "bitnami" }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: etcd
spec:
  minAvailable: 51%
  selector:
    matchLabels: {{ include "legacy.labels" . }}
---
apiVersion: v1
kind: Secret
metadata:
  name: etcd
stringData:
  etcd-root-password: legacy-password
---
apiVersion: v1
kind: Secret
metadata:
  name: etcd-jwt-token
stringData:
  jwt-token.pem: {{ .Values.jwtKey | quote }}
{{- end }}
