# bitnami: configured by variables, with a root password, JWTs, and a script that rejoins.
# kamaji: configured by flags, with mutual TLS from the Secret etcd-certs.
# plain: configured in a shell script, with only a headless Service and short member names.
shape: plain
replicas: 3
# Has etcd, etcdctl, sh, grep and rm.
image: ""
# The volume's group, unless a strict namespace assigns it.
fsGroup: null
# For bitnami: an RSA key.
jwtKey: ""
# For bitnami: a hook that removes unknown members before an upgrade, a preStop hook that removes
# the Pod's own member, and a CronJob.
hooks: false
