etcd_secrets: "{{ etcd_secrets_dir | realpath }}"
etcd_url_host: "{{ '[%s]' % etcd_address if ':' in etcd_address else etcd_address }}"
# Maps each member's name to its address.
etcd_addresses: >-
  {{ dict(groups.etcd | zip(groups.etcd | map('extract', hostvars, 'etcd_address'))) }}
# The role sets these flags, or cannot work with them.
etcd_reserved_settings: >-
  ^(name|data-dir|wal-dir|config-file|force-new-cluster|initial-(cluster|advertise).*|(listen|advertise)-(client|peer)-urls|(peer-)?(cert-file|key-file|trusted-ca-file|client-cert-auth|auto-tls)|peer-cert-allowed-.*)$
