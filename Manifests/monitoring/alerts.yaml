# Prometheus alerting rules for etcd-operator and the members; see Sources/Documentation/Monitoring.md.
#
# They expect the job etcd-operator, and members in jobs whose names start with etcd-member, with
# the labels namespace, cluster and member. prometheus.yaml and the chart's PodMonitors set these.
#
# Aggregating by cluster keeps an alert pending or firing when another operator replica takes over.
#
# The label site tells clusters with one name apart where one evaluator sees several sites. It may
# be absent. It comes first in every list of labels, where the charts replace it.
groups:
  - name: etcd-operator
    rules:
      # The last part covers a site whose operator has vanished while another site has one.
      - alert: EtcdOperatorAbsent
        expr: |
          (
            (up{job="etcd-operator"} == 0 or etcd_operator_up == 0)
            unless on (site, job, namespace) etcd_operator_leader == 1
          )
          or (absent(up{job="etcd-operator"}) and on () absent(etcd_operator_up))
          or (
            group by (site) (
              last_over_time(up{job="etcd-operator"}[1d]) or last_over_time(etcd_operator_up[1d])
            )
            unless on (site) (up{job="etcd-operator"} or etcd_operator_up)
            and on () (up{job="etcd-operator"} or etcd_operator_up)
          )
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: No operator is running or reachable, so clusters are not healed or backed up.
          runbook_url: Troubleshooting.md#the-operator-is-absent

      - alert: EtcdOperatorNoLeader
        expr: max by (site, job, namespace) (etcd_operator_leader) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: No operator replica in {{ $labels.namespace }} holds the Lease.
          runbook_url: Troubleshooting.md#the-operator-is-absent

      - alert: EtcdSpecFileRejected
        expr: etcd_operator_spec_file_rejected == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The operator rejects {{ $labels.file }}, so its edits are not applied.
          runbook_url: Troubleshooting.md#the-operator-is-blocked

  - name: etcd-clusters
    rules:
      # Clusters that were stopped on purpose, and standbys.
      - record: cluster:etcd_operator_stopped:max
        expr: |
          max by (site, namespace, cluster) (
            etcd_operator_phase{phase=~"Stopping|Stopped|Hibernated|Deleting|Standby"}
          )

      # Clusters that are not expected to serve clients.
      - record: cluster:etcd_operator_offline:max
        expr: |
          cluster:etcd_operator_stopped:max
          or max by (site, namespace, cluster) (etcd_operator_phase{phase="Bootstrapping"})

      # The second half covers clusters that no operator reports.
      - alert: EtcdNoQuorum
        expr: |
          (
            max by (site, namespace, cluster) (
              etcd_operator_condition{type="QuorumHealthy", status="False"}
            )
            unless cluster:etcd_operator_offline:max
            unless on (site, namespace, cluster) etcd_operator_external
          )
          or (
            count by (site, namespace, cluster) (up{job=~"etcd-member.*"})
            unless on (site, namespace, cluster) etcd_server_has_leader == 1
            unless on (site, namespace, cluster) etcd_operator_members
          )
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.namespace }}/{{ $labels.cluster }} has no quorum."
          runbook_url: Troubleshooting.md#there-is-no-quorum

      - alert: EtcdQuorumUnknown
        expr: |
          max by (site, namespace, cluster) (
            etcd_operator_condition{type="QuorumHealthy", status="Unknown"}
          )
          unless on (site, namespace, cluster) etcd_operator_external
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: The operator cannot check {{ $labels.namespace }}/{{ $labels.cluster }}.
          runbook_url: Troubleshooting.md#the-operator-is-blocked

      # The operator cannot tell a lost quorum from a broken route or expired credentials.
      - alert: EtcdExternalUnreachable
        expr: |
          max by (site, namespace, cluster) (etcd_operator_has_quorum) == 0
          and on (site, namespace, cluster) etcd_operator_external
          unless cluster:etcd_operator_stopped:max
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: >-
            The operator cannot read the external etcd
            {{ $labels.namespace }}/{{ $labels.cluster }}, so it is not backed up.
          runbook_url: Troubleshooting.md#backups-or-drills-fail

      # The second half covers members that no operator reports.
      - alert: EtcdMemberDown
        expr: |
          (
            max by (site, namespace, cluster, member) (etcd_operator_member_healthy) == 0
            unless on (site, namespace, cluster) cluster:etcd_operator_stopped:max
          )
          or (
            max by (site, namespace, cluster, member) (up{job=~"etcd-member.*"}) == 0
            unless on (site, namespace, cluster) etcd_operator_members
          )
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: >-
            Member {{ $labels.member }} of {{ $labels.namespace }}/{{ $labels.cluster }} is down.
          runbook_url: Troubleshooting.md#a-member-is-unresponsive

      - alert: EtcdMemberNotScraped
        expr: |
          max by (site, namespace, cluster, member) (etcd_operator_member_healthy) == 1
          unless on (site, namespace, cluster, member) up{job=~"etcd-member.*"} == 1
          unless on (site, namespace, cluster) etcd_operator_external
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: >-
            Prometheus does not scrape member {{ $labels.member }} of
            {{ $labels.namespace }}/{{ $labels.cluster }}, so its quota and disk are not monitored.
          runbook_url: Troubleshooting.md#a-member-is-not-scraped

      - alert: EtcdLeaderChurn
        expr: |
          max by (site, namespace, cluster) (
            increase(etcd_server_leader_changes_seen_total{job=~"etcd-member.*"}[15m])
          ) >= 5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            The leader of {{ $labels.namespace }}/{{ $labels.cluster }} changed
            {{ $value | printf "%.0f" }} times in 15 minutes.
          runbook_url: Troubleshooting.md#elections-are-frequent-or-the-disk-is-slow

      - alert: EtcdSlowDisk
        expr: |
          histogram_quantile(0.99, sum by (site, namespace, cluster, member, le) (
            rate(etcd_disk_wal_fsync_duration_seconds_bucket{job=~"etcd-member.*"}[5m])
          )) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            WAL syncs of member {{ $labels.member }} of
            {{ $labels.namespace }}/{{ $labels.cluster }} take {{ $value | humanizeDuration }}
            at the 99th percentile.
          runbook_url: Troubleshooting.md#elections-are-frequent-or-the-disk-is-slow

      - alert: EtcdDiskStalled
        expr: |
          max by (site, namespace, cluster, member) (
            etcd_disk_pending_sync_age_seconds{job=~"etcd-member.*"}
          ) > 3
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: >-
            Member {{ $labels.member }} of {{ $labels.namespace }}/{{ $labels.cluster }} has waited
            {{ $value | humanizeDuration }} for its disk.
          runbook_url: Troubleshooting.md#a-disk-is-stalled

      # A member that reports its index counts only the bytes in use against its quota.
      - alert: EtcdQuotaNearlyFull
        expr: |
          max by (site, namespace, cluster) (
            (
              etcd_mvcc_db_total_size_in_use_in_bytes{job=~"etcd-member.*"}
                and etcd_mvcc_index_size_in_bytes
              or etcd_mvcc_db_total_size_in_bytes{job=~"etcd-member.*"}
            )
            / (etcd_server_quota_backend_bytes > 0)
          ) > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.namespace }}/{{ $labels.cluster }} uses {{ $value | humanizePercentage }} of
            its quota.
          runbook_url: Troubleshooting.md#database-space-exceeded

      # With a quorum, only the NOSPACE alarm makes a bootstrapped cluster unavailable for long.
      - alert: EtcdQuotaExceeded
        expr: |
          max by (site, namespace, cluster) (
            etcd_operator_condition{type="Available", status="False"}
          )
          and on (site, namespace, cluster) etcd_operator_has_quorum == 1
          and on (site, namespace, cluster) etcd_operator_condition{type="Degraded", status="True"}
          unless cluster:etcd_operator_offline:max
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.namespace }}/{{ $labels.cluster }} has a quorum but rejects puts."
          runbook_url: Troubleshooting.md#database-space-exceeded

      - alert: EtcdUserOverSoftLimit
        expr: |
          max by (site, namespace, cluster, user) (
            etcd_operator_user_bytes / etcd_operator_user_soft_limit_bytes
          ) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            User {{ $labels.user }} of {{ $labels.namespace }}/{{ $labels.cluster }} stores
            {{ $value | humanizePercentage }} of its soft limit.
          runbook_url: Troubleshooting.md#database-space-exceeded

      - alert: EtcdDataInconsistent
        expr: |
          max by (site, namespace, cluster) (
            etcd_operator_condition{type="DataConsistent", status="False"}
          )
        labels: {severity: critical}
        annotations:
          summary: The members of {{ $labels.namespace }}/{{ $labels.cluster }} hold different data.
          runbook_url: Troubleshooting.md#data-has-diverged

      - alert: EtcdRecoveredFromDataLoss
        expr: |
          time() - max by (site, namespace, cluster) (etcd_operator_data_loss_timestamp_seconds)
          < 3600
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ $labels.namespace }}/{{ $labels.cluster }} was rebuilt after a data loss, and may
            lack acknowledged writes.
          runbook_url: Troubleshooting.md#a-majority-is-lost

      - alert: EtcdReconcileBlocked
        expr: |
          max by (site, namespace, cluster, reason) (
            etcd_operator_blocked{reason!~"Paused|ReleaseTooOld"}
          )
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.namespace }}/{{ $labels.cluster }} is blocked by {{ $labels.reason }}.
          runbook_url: Troubleshooting.md#the-operator-is-blocked

      - alert: EtcdReleaseTooOld
        expr: max by (site, namespace, cluster) (etcd_operator_blocked{reason="ReleaseTooOld"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.namespace }}/{{ $labels.cluster }} is not healed, because its members are too
            old. Go back one release of the operator, and run rollout restart or update spec.image.
          runbook_url: Troubleshooting.md#members-are-too-old

      - alert: EtcdDegraded
        expr: |
          max by (site, namespace, cluster) (
            etcd_operator_condition{type="Degraded", status="True"}
          )
          unless on (site, namespace, cluster) etcd_operator_blocked{reason!="Paused"}
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.namespace }}/{{ $labels.cluster }} has an unresolved problem."
          runbook_url: Troubleshooting.md#first-commands

      # For example, a halted rollout: the cluster is neither blocked nor degraded.
      - alert: EtcdSpecNotMet
        expr: |
          max by (site, namespace, cluster) (etcd_operator_condition{type="Ready", status="False"})
          unless on (site, namespace, cluster) etcd_operator_blocked
          unless on (site, namespace, cluster)
            etcd_operator_condition{type="Degraded", status="True"}
          unless cluster:etcd_operator_stopped:max
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.namespace }}/{{ $labels.cluster }} does not match its spec."
          runbook_url: Troubleshooting.md#the-operator-is-blocked

      - alert: EtcdBackupFailing
        expr: |
          max by (site, namespace, cluster) (
            etcd_operator_condition{type="BackupHealthy", status="False"}
          )
          unless cluster:etcd_operator_stopped:max
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: >-
            Backups of {{ $labels.namespace }}/{{ $labels.cluster }} are failing or damaged, or miss
            their schedule or objectives.
          runbook_url: Troubleshooting.md#backups-or-drills-fail

      - alert: EtcdBackupStale
        expr: |
          (
            max by (site, namespace, cluster) (etcd_operator_backup_lag_seconds) > 25 * 3600
            or max by (site, namespace, cluster) (etcd_operator_backups) == 0
          )
          unless cluster:etcd_operator_stopped:max
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.namespace }}/{{ $labels.cluster }} has no backup from the last day."
          runbook_url: Troubleshooting.md#backups-or-drills-fail

      # A standby is not ready while it fails to follow, or lags by more than five minutes.
      - alert: EtcdStandbyBehind
        expr: |
          max by (site, namespace, cluster) (etcd_operator_condition{type="Ready", status="False"})
          and on (site, namespace, cluster) etcd_operator_phase{phase="Standby"}
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Standby {{ $labels.namespace }}/{{ $labels.cluster }} does not follow its source.
          runbook_url: Troubleshooting.md#a-standby-is-behind

      # Waits for the first retry, which follows after 10 minutes.
      - alert: EtcdRestoreDrillFailed
        expr: max by (site, namespace, cluster) (etcd_operator_restore_drill_passed) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Backups of {{ $labels.namespace }}/{{ $labels.cluster }} may not be restorable.
          runbook_url: Troubleshooting.md#backups-or-drills-fail

      # Certificates that last a week or less are always in their last week. Once they have been
      # renewed, this waits until a quarter is left of the longest time that they had.
      - alert: EtcdCertificateExpiring
        expr: |
          min by (site, namespace, cluster) (etcd_operator_certificate_expiry_timestamp_seconds)
          - time() < 7 * 86400
          unless (
            min by (site, namespace, cluster) (etcd_operator_certificate_expiry_timestamp_seconds)
            - time() > max_over_time((
              min by (site, namespace, cluster) (etcd_operator_certificate_expiry_timestamp_seconds)
              - time()
            )[7d:5m]) / 4
            and changes((
              min by (site, namespace, cluster) (etcd_operator_certificate_expiry_timestamp_seconds)
            )[7d:5m]) > 0
          )
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: >-
            A certificate of {{ $labels.namespace }}/{{ $labels.cluster }} has expired or expires
            within a week.
          runbook_url: Troubleshooting.md#a-certificate-is-expiring

      # Clients that reload their files leave the list well within the hour.
      - alert: EtcdClientCertificatesOutdated
        expr: max by (site, namespace, cluster) (etcd_operator_outdated_clients) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: >-
            Clients of {{ $labels.namespace }}/{{ $labels.cluster }} use a certificate that will stop
            working.
          runbook_url: Troubleshooting.md#clients-need-a-restart

      - alert: EtcdClientsNeedRestart
        expr: |
          min by (site, namespace, cluster) (etcd_operator_client_restart_timestamp_seconds)
          - time() < 7 * 86400
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: >-
            Clients of {{ $labels.namespace }}/{{ $labels.cluster }} that have not loaded their new
            TLS files will be cut off within a week.
          runbook_url: Troubleshooting.md#clients-need-a-restart
