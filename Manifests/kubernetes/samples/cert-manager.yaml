# A cluster whose certificates come from cert-manager. Members get renewed ones within about a
# minute, without a restart. In another namespace, replace "default" throughout.
apiVersion: etcd-operator.dev/v1alpha1
kind: EtcdCluster
metadata: {name: ledger, namespace: default}
spec:
  replicas: 3
  tls:
    mode: Provided
    provided:
      server: {secretName: ledger-server-tls}
      peer: {secretName: ledger-peer-tls}
      operator: {secretName: ledger-operator-tls}
---
# Clients and peers get separate CAs, so that no client certificate opens the peer port.
# The CAs keep their keys: a new key would lock out renewed clients for tls.caGracePeriod.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: {name: ledger-self-signed, namespace: default}
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {name: ledger-client-ca, namespace: default}
spec:
  isCA: true
  commonName: ledger client CA
  secretName: ledger-client-ca
  duration: 87600h
  privateKey: {algorithm: ECDSA, rotationPolicy: Never}
  issuerRef: {name: ledger-self-signed}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: {name: ledger-client-ca, namespace: default}
spec:
  ca: {secretName: ledger-client-ca}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {name: ledger-peer-ca, namespace: default}
spec:
  isCA: true
  commonName: ledger peer CA
  secretName: ledger-peer-ca
  duration: 87600h
  privateKey: {algorithm: ECDSA, rotationPolicy: Never}
  issuerRef: {name: ledger-self-signed}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: {name: ledger-peer-ca, namespace: default}
spec:
  ca: {secretName: ledger-peer-ca}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {name: ledger-server, namespace: default}
spec:
  commonName: "etcd-operator:server"
  secretName: ledger-server-tls
  # A wildcard, because a replacement member has a new name.
  dnsNames: ["*.ledger-peers.default.svc", ledger.default.svc, ledger.default.svc.cluster.local]
  usages: [digital signature, server auth, client auth]
  privateKey: {algorithm: ECDSA}
  issuerRef: {name: ledger-client-ca}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {name: ledger-peer, namespace: default}
spec:
  commonName: "etcd-operator:peer"
  secretName: ledger-peer-tls
  dnsNames: ["*.ledger-peers.default.svc"]
  usages: [digital signature, server auth, client auth]
  privateKey: {algorithm: ECDSA}
  issuerRef: {name: ledger-peer-ca}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {name: ledger-operator, namespace: default}
spec:
  commonName: "etcd-operator:operator"
  secretName: ledger-operator-tls
  usages: [digital signature, client auth]
  privateKey: {algorithm: ECDSA}
  issuerRef: {name: ledger-client-ca}
