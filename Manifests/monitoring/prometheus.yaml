# A Prometheus configuration for an operator on the same machine. Copy its entries into
# /etc/prometheus/prometheus.yml; the paths are relative to that file.
rule_files: [alerts.yaml]

scrape_configs:
  # etcd-operator run --metrics-address 127.0.0.1:9379
  - job_name: etcd-operator
    honor_labels: true
    static_configs:
      - targets: ["127.0.0.1:9379"]

  # The members that have a separate metrics port, or no TLS. member-targets writes the file.
  - job_name: etcd-member
    file_sd_configs:
      - files: [etcd-members.json]
    relabel_configs:
      - {source_labels: [__scheme__], regex: http, action: keep}

  # Leave this job out, unless a cluster has TLS and no separate metrics port.
  # Each such cluster has its own CA, and so needs its own job. This one is for a cluster named
  # secure; `etcd-operator credentials` writes its files.
  - job_name: etcd-member-secure
    file_sd_configs:
      - files: [etcd-members.json]
    relabel_configs:
      - {source_labels: [__scheme__, namespace, cluster], regex: https;default;secure, action: keep}
    tls_config:
      ca_file: secure/ca.crt
      cert_file: secure/tls.crt
      key_file: secure/tls.key
