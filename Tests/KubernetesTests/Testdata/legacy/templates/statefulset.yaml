{{- $shape := .Values.shape }}
{{- $host := printf "$(POD_NAME).%s" (include "legacy.domain" .) }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: etcd
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ include "legacy.headless" . }}
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{ include "legacy.labels" . }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 1Gi}}
  template:
    metadata:
      labels: {{ include "legacy.labels" . }}
    spec:
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
        {{- with .Values.fsGroup }}
        fsGroup: {{ . }}
        {{- end }}
      volumes:
        {{- if eq $shape "bitnami" }}
        - {name: token, secret: {secretName: etcd-jwt-token}}
        - {name: password, projected: {sources: [{secret: {name: etcd}}]}}
        {{- else if eq $shape "kamaji" }}
        - {name: certs, secret: {secretName: etcd-certs}}
        - {name: root, secret: {secretName: etcd-root-client-certs}}
        {{- end }}
      containers:
        - name: etcd
          image: {{ .Values.image }}
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          resources: {requests: {cpu: 20m, memory: 64Mi}}
          ports:
            - {name: {{ eq $shape "plain" | ternary "etcd-client" "client" }}, containerPort: 2379}
            - {name: peer, containerPort: 2380}
          volumeMounts:
            - {name: data, mountPath: /data}
            {{- if eq $shape "bitnami" }}
            - {name: token, mountPath: /certs/token/}
            - {name: password, mountPath: /secrets}
            {{- else if eq $shape "kamaji" }}
            - {name: certs, mountPath: /pki}
            - {name: root, mountPath: /root-certs}
            {{- end }}
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: NO_PROXY, value: "*"}
          {{- if eq $shape "bitnami" }}
            - {name: ETCD_NAME, value: $(POD_NAME)}
            - {name: ETCD_DATA_DIR, value: /data/etcd}
            - {name: ETCD_ROOT_PASSWORD_FILE, value: /secrets/etcd-root-password}
            - name: ETCD_AUTH_TOKEN
              value: jwt,priv-key=/certs/token/jwt-token.pem,sign-method=RS256,ttl=10m
            - name: ETCD_ADVERTISE_CLIENT_URLS
              value: http://{{ $host }}:2379,http://etcd.{{ .Release.Namespace }}.svc.cluster.local:2379
            - {name: ETCD_LISTEN_CLIENT_URLS, value: "http://0.0.0.0:2379"}
            - {name: ETCD_INITIAL_ADVERTISE_PEER_URLS, value: "http://{{ $host }}:2380"}
            - {name: ETCD_LISTEN_PEER_URLS, value: "http://0.0.0.0:2380"}
            - {name: ETCD_INITIAL_CLUSTER, value: "{{ include "legacy.initialCluster" . }}"}
            - {name: ETCD_AUTO_COMPACTION_RETENTION, value: "1"}
          command:
            - sh
            - -ec
            # A member that was removed wipes its data and adds itself again. If no other member
            # responds, it founds a new cluster.
            - |
              read -r password <"$ETCD_ROOT_PASSWORD_FILE" || true
              ctl="etcdctl --endpoints=etcd:2379 --user=root:$password"
              if [ -d /data/etcd/member ] && ! $ctl member list | grep -q ", $POD_NAME,"; then
                rm -r /data/etcd
                url=$ETCD_INITIAL_ADVERTISE_PEER_URLS
                export ETCD_INITIAL_CLUSTER=$POD_NAME=$url
                if $ctl member add "$POD_NAME" --peer-urls="$url" >/data/added; then
                  grep ^ETCD_INITIAL_CLUSTER /data/added >/data/joining
                  set -a
                  . /data/joining
                fi
              fi
              exec etcd
          {{- if .Values.hooks }}
          lifecycle:
            preStop:
              exec:
                command:
                  - sh
                  - -ec
                  - |
                    ctl="etcdctl --endpoints=etcd:2379 --user=root:legacy-password"
                    $ctl member remove "$($ctl member list | grep ", $POD_NAME," | grep -o '^[0-9a-f]*')"
          {{- end }}
          readinessProbe: {httpGet: {path: /health, port: 2379}, periodSeconds: 2}
          {{- else if eq $shape "kamaji" }}
          command:
            - etcd
            - --data-dir=/data/etcd
            - --name=$(POD_NAME)
            - --initial-cluster={{ include "legacy.initialCluster" . }}
            - --initial-advertise-peer-urls=https://{{ $host }}:2380
            - --advertise-client-urls=https://{{ $host }}:2379
            - --listen-client-urls=https://0.0.0.0:2379
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --listen-peer-urls=https://0.0.0.0:2380
            - --client-cert-auth=true
            - --peer-client-cert-auth=true
            - --trusted-ca-file=/pki/ca.crt
            - --cert-file=/pki/server.pem
            - --key-file=/pki/server-key.pem
            - --peer-trusted-ca-file=/pki/ca.crt
            - --peer-cert-file=/pki/peer.pem
            - --peer-key-file=/pki/peer-key.pem
            - --auto-compaction-mode=periodic
            - --auto-compaction-retention=30m
            - --quota-backend-bytes=8589934592
          {{- else }}
          command:
            - sh
            - -c
            - |
              exec etcd --name ${POD_NAME} --data-dir /data/etcd \
                --listen-client-urls http://0.0.0.0:2379 --listen-peer-urls http://0.0.0.0:2380 \
                --advertise-client-urls http://{{ $host }}:2379 \
                --initial-advertise-peer-urls http://{{ $host }}:2380 \
                --initial-cluster {{ include "legacy.initialCluster" . }} \
                --snapshot-count 5000 --max-txn-ops 256
          readinessProbe: {httpGet: {path: /health, port: 2379}, periodSeconds: 2}
          {{- end }}
