# Adopts an etcd cluster that is already running on this machine, without downtime. Managed members
# join one at a time, and one of the original members is REMOVED for each. Set `Restart=no` in the
# original members' systemd units first, and disable the units afterwards.
#
# The default embedded engine joins etcd 3.5 to 3.7. For 3.4, set `engine` as in real-etcd.yaml.
#
#   etcd-operator run Manifests/samples/adopt.yaml
#   etcd-operator rollout status adopted   # waits for the adoption to finish
#   etcd-operator endpoints adopted        # the new client URLs
apiVersion: etcd-operator.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: adopted
spec:
  replicas: 3
  network:
    basePort: 24100
  tls:
    mode: Disabled # as the original cluster; an https endpoint needs Provided
  adopt:
    endpoint: http://127.0.0.1:12379 # replace with any member's client URL, usually on port 2379
