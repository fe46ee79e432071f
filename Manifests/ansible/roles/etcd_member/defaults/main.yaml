# The directory on the control machine with the CA, the certificates and the record that the
# cluster exists. Use one for each cluster, and keep a copy.
etcd_secrets_dir: "{{ inventory_dir }}/etcd-secrets"

# Flags of etcd-member without the dashes, such as {quota-backend-bytes: 8589934592}.
etcd_settings: {}

# Further DNS names by which clients reach the members.
etcd_extra_names: []

# A run renews certificates that have less than a third of this lifetime left.
etcd_certificate_days: 1095

# When each host saves a snapshot, as systemd's OnCalendar, and how many it keeps.
etcd_backup_schedule: hourly
etcd_backup_keep: 24

# Seconds to wait until the cluster is healthy.
etcd_timeout: 120

# Whether site.yaml first updates and starts the members that do not serve, all at once. Without it,
# site.yaml changes nothing in an unhealthy cluster.
etcd_repair: false

# A restore raises the revision by this amount, so that clients never see it decrease.
etcd_restore_bump_revision: 1000000000

# Whether a restore deletes all leases and their keys, so that clients learn that their locks are
# gone. It requires the raised revision.
etcd_restore_revoke_leases: true
