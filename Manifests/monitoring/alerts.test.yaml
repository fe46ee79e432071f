# promtool test rules alerts.test.yaml
#
# Each check lists every firing alert, so a case also fails if an unrelated alert fires.
rule_files: [alerts.yaml]

tests:
  - name: a cluster loses its quorum, and regains it
    interval: 1m
    input_series:
      - &operator {series: 'up{job="etcd-operator"}', values: 1x120}
      - series: 'etcd_operator_condition{namespace="n",cluster="c",type="QuorumHealthy",status="False"}'
        values: 1x3 stale
    promql_expr_test:
      - expr: &firing 'sum without (alertstate, severity) (ALERTS{alertstate="firing"})'
        eval_time: 0m
      - expr: *firing
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="EtcdNoQuorum",namespace="n",cluster="c"}', value: 1}
      - {expr: *firing, eval_time: 4m}

  - name: a stopped cluster raises no alert
    interval: 1m
    input_series:
      - *operator
      - {series: 'etcd_operator_phase{namespace="n",cluster="c",phase="Stopped"}', values: 1x90}
      - series: 'etcd_operator_condition{namespace="n",cluster="c",type="QuorumHealthy",status="False"}'
        values: 1x90
      - series: 'etcd_operator_condition{namespace="n",cluster="c",type="BackupHealthy",status="False"}'
        values: 1x90
      - {series: 'etcd_operator_members{namespace="n",cluster="c"}', values: 3x90}
      - {series: 'etcd_operator_backup_lag_seconds{namespace="n",cluster="c"}', values: 200000x90}
      - series: 'etcd_operator_member_healthy{namespace="n",cluster="c",member="c-0"}'
        values: 0x90
      - {series: 'up{job="etcd-member",namespace="n",cluster="c",member="c-0"}', values: 0x90}
    promql_expr_test:
      - {expr: *firing, eval_time: 90m}

  - name: a bootstrap that does not finish reports its members, not the quorum
    interval: 1m
    input_series:
      - *operator
      - series: 'etcd_operator_phase{namespace="n",cluster="c",phase="Bootstrapping"}'
        values: 1x9
      - series: 'etcd_operator_condition{namespace="n",cluster="c",type="QuorumHealthy",status="False"}'
        values: 1x9
      - series: 'etcd_operator_member_healthy{namespace="n",cluster="c",member="c-0"}'
        values: 0x9
    promql_expr_test:
      - {expr: *firing, eval_time: 2m}
      - expr: *firing
        eval_time: 3m
        exp_samples:
          - labels: '{alertname="EtcdMemberDown",namespace="n",cluster="c",member="c-0"}'
            value: 1

  - name: a cluster without an operator loses a member, then its leader
    interval: 1m
    input_series:
      - *operator
      - {series: 'up{job="etcd-member",namespace="n",cluster="c",member="c-0"}', values: 0x9}
      - {series: 'up{job="etcd-member",namespace="n",cluster="c",member="c-1"}', values: 1x9}
      - series: 'etcd_server_has_leader{job="etcd-member",namespace="n",cluster="c",member="c-1"}'
        values: 1x4 0x4
    promql_expr_test:
      - expr: *firing
        eval_time: 4m
        exp_samples:
          - labels: '{alertname="EtcdMemberDown",namespace="n",cluster="c",member="c-0"}'
            value: 1
      - expr: *firing
        eval_time: 6m
        exp_samples:
          - labels: '{alertname="EtcdMemberDown",namespace="n",cluster="c",member="c-0"}'
            value: 1
          - {labels: '{alertname="EtcdNoQuorum",namespace="n",cluster="c"}', value: 1}

  - name: the quorum is unknown, while another replica takes over
    interval: 1m
    input_series:
      - *operator
      - series: 'etcd_operator_condition{namespace="n",cluster="c",type="QuorumHealthy",status="Unknown",pod="a"}'
        values: 1x2 stale
      - series: 'etcd_operator_condition{namespace="n",cluster="c",type="QuorumHealthy",status="Unknown",pod="b"}'
        values: _x3 1x5
    promql_expr_test:
      - {expr: *firing, eval_time: 4m}
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="EtcdQuorumUnknown",namespace="n",cluster="c"}', value: 1}

  - name: a healthy member is not scraped, until its certificate is renewed
    interval: 1m
    input_series:
      - *operator
      - {series: 'etcd_operator_members{namespace="n",cluster="c"}', values: 1x20}
      - series: 'etcd_operator_member_healthy{namespace="n",cluster="c",member="c-0"}'
        values: 1x20
      - {series: 'up{job="etcd-member",namespace="n",cluster="c",member="c-0"}', values: 0x16 1x3}
    promql_expr_test:
      - {expr: *firing, eval_time: 14m}
      - expr: *firing
        eval_time: 15m
        exp_samples:
          - labels: '{alertname="EtcdMemberNotScraped",namespace="n",cluster="c",member="c-0"}'
            value: 1
      - {expr: *firing, eval_time: 17m}

  - name: the leader changes every minute in one cluster, and three times in another
    interval: 1m
    input_series:
      - *operator
      - series: 'etcd_server_leader_changes_seen_total{job="etcd-member",namespace="n",cluster="c"}'
        values: 1+1x20
      - series: 'etcd_server_leader_changes_seen_total{job="etcd-member",namespace="n",cluster="d"}'
        values: 1x5 2 3 4x12
    promql_expr_test:
      - {expr: *firing, eval_time: 5m}
      - expr: *firing
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="EtcdLeaderChurn",namespace="n",cluster="c"}', value: 1}

  - name: a disk becomes slow after 15 minutes
    interval: 1m
    input_series:
      - *operator
      - series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd-member",member="c-0",le="0.256"}'
        values: 0+100x15 1590+90x15
      - series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd-member",member="c-0",le="1.024"}'
        values: 0+100x31
      - series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd-member",member="c-0",le="+Inf"}'
        values: 0+100x31
    promql_expr_test:
      - {expr: *firing, eval_time: 20m}
      - expr: *firing
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="EtcdSlowDisk",member="c-0"}', value: 1}

  - name: a sync is late once, and later never finishes
    interval: 1m
    input_series:
      - *operator
      - series: 'etcd_disk_pending_sync_age_seconds{job="etcd-member",member="c-0"}'
        values: 0 5 0 0 10+60x5
    promql_expr_test:
      - {expr: *firing, eval_time: 2m}
      - expr: *firing
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="EtcdDiskStalled",member="c-0"}', value: 1}

  - name: a database grows past 80% of its quota, and one without a quota is ignored
    interval: 1m
    input_series:
      - *operator
      - series: 'etcd_mvcc_db_total_size_in_bytes{job="etcd-member",namespace="n",cluster="c"}'
        values: 79x11 81x11
      - series: 'etcd_server_quota_backend_bytes{job="etcd-member",namespace="n",cluster="c"}'
        values: 100x23
      - {series: 'etcd_mvcc_db_total_size_in_bytes{job="etcd-member",cluster="d"}', values: 90x23}
      - {series: 'etcd_server_quota_backend_bytes{job="etcd-member",cluster="d"}', values: 0x23}
    promql_expr_test:
      - {expr: *firing, eval_time: 21m}
      - expr: *firing
        eval_time: 22m
        exp_samples:
          - {labels: '{alertname="EtcdQuotaNearlyFull",namespace="n",cluster="c"}', value: 1}

  - name: unused space counts against the quota only of members that do not give it back
    interval: 1m
    input_series:
      - *operator
      - {series: 'etcd_mvcc_db_total_size_in_bytes{job="etcd-member",cluster="c"}', values: 150x12}
      - {series: 'etcd_mvcc_db_total_size_in_use_in_bytes{job="etcd-member",cluster="c"}', values: 70x12}
      - {series: 'etcd_mvcc_index_size_in_bytes{job="etcd-member",cluster="c"}', values: 1x12}
      - {series: 'etcd_server_quota_backend_bytes{job="etcd-member",cluster="c"}', values: 100x12}
      - {series: 'etcd_mvcc_db_total_size_in_bytes{job="etcd-member",cluster="d"}', values: 90x12}
      - {series: 'etcd_mvcc_db_total_size_in_use_in_bytes{job="etcd-member",cluster="d"}', values: 70x12}
      - {series: 'etcd_server_quota_backend_bytes{job="etcd-member",cluster="d"}', values: 100x12}
    promql_expr_test:
      - expr: *firing
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="EtcdQuotaNearlyFull",cluster="d"}', value: 1}

  - name: the NOSPACE alarm persists
    interval: 1m
    input_series:
      - *operator
      - series: 'etcd_operator_condition{namespace="n",cluster="c",type="Available",status="False"}'
        values: 1x5
      - series: 'etcd_operator_condition{namespace="n",cluster="c",type="Degraded",status="True"}'
        values: 1x5
      - {series: 'etcd_operator_has_quorum{namespace="n",cluster="c"}', values: 1x5}
    promql_expr_test:
      - {expr: *firing, eval_time: 1m}
      - expr: *firing
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="EtcdQuotaExceeded",namespace="n",cluster="c"}', value: 1}

  - name: data hashes differ
    interval: 1m
    input_series:
      - *operator
      - series: 'etcd_operator_condition{namespace="n",cluster="c",type="DataConsistent",status="True"}'
        values: 1 stale
      - series: 'etcd_operator_condition{namespace="n",cluster="c",type="DataConsistent",status="False"}'
        values: _ 1
    promql_expr_test:
      - {expr: *firing, eval_time: 0m}
      - expr: *firing
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="EtcdDataInconsistent",namespace="n",cluster="c"}', value: 1}

  - name: a recovery is reported for an hour
    interval: 1m
    input_series:
      - *operator
      - series: 'etcd_operator_data_loss_timestamp_seconds{namespace="n",cluster="c"}'
        values: _ 60x70
    promql_expr_test:
      - expr: *firing
        eval_time: 60m
        exp_samples:
          - {labels: '{alertname="EtcdRecoveredFromDataLoss",namespace="n",cluster="c"}', value: 1}
      - {expr: *firing, eval_time: 61m}

  - name: a cluster is blocked, and stays degraded afterwards
    interval: 1m
    input_series:
      - *operator
      - series: 'etcd_operator_blocked{namespace="n",cluster="c",reason="QuorumLost"}'
        values: 1x19 stale
      - series: 'etcd_operator_condition{namespace="n",cluster="c",type="Degraded",status="True"}'
        values: 1x40
    promql_expr_test:
      - {expr: *firing, eval_time: 4m}
      - expr: *firing
        eval_time: 19m
        exp_samples:
          - labels: '{alertname="EtcdReconcileBlocked",namespace="n",cluster="c",reason="QuorumLost"}'
            value: 1
      - {expr: *firing, eval_time: 34m}
      - expr: *firing
        eval_time: 35m
        exp_samples:
          - {labels: '{alertname="EtcdDegraded",namespace="n",cluster="c"}', value: 1}

  - name: members below the floor raise only their own alert
    interval: 1m
    input_series:
      - *operator
      - series: 'etcd_operator_blocked{namespace="n",cluster="c",reason="ReleaseTooOld"}'
        values: 1x40
      - series: 'etcd_operator_condition{namespace="n",cluster="c",type="Ready",status="False"}'
        values: 1x40
    promql_expr_test:
      - {expr: *firing, eval_time: 4m}
      - expr: *firing
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="EtcdReleaseTooOld",namespace="n",cluster="c"}', value: 1}

  - name: one cluster's rollout is halted, another is paused, and a third is stopped
    interval: 1m
    input_series:
      - *operator
      - series: 'etcd_operator_condition{namespace="n",cluster="c",type="Ready",status="False"}'
        values: 1x40
      - series: 'etcd_operator_condition{namespace="n",cluster="d",type="Ready",status="False"}'
        values: 1x40
      - {series: 'etcd_operator_blocked{namespace="n",cluster="d",reason="Paused"}', values: 1x40}
      - series: 'etcd_operator_condition{namespace="n",cluster="e",type="Ready",status="False"}'
        values: 1x40
      - {series: 'etcd_operator_phase{namespace="n",cluster="e",phase="Stopped"}', values: 1x40}
    promql_expr_test:
      - {expr: *firing, eval_time: 29m}
      - expr: *firing
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="EtcdSpecNotMet",namespace="n",cluster="c"}', value: 1}

  - name: one standby follows its source, and one does not
    interval: 1m
    input_series:
      - *operator
      - {series: 'etcd_operator_phase{namespace="n",cluster="c",phase="Standby"}', values: 1x20}
      - {series: 'etcd_operator_phase{namespace="n",cluster="d",phase="Standby"}', values: 1x20}
      - series: 'etcd_operator_condition{namespace="n",cluster="c",type="Ready",status="False"}'
        values: 1x20
      - series: 'etcd_operator_condition{namespace="n",cluster="d",type="QuorumHealthy",status="False"}'
        values: 1x20
    promql_expr_test:
      - {expr: *firing, eval_time: 14m}
      - expr: *firing
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="EtcdStandbyBehind",namespace="n",cluster="c"}', value: 1}

  - name: backups fail
    interval: 1m
    input_series:
      - *operator
      - series: 'etcd_operator_condition{namespace="n",cluster="c",type="BackupHealthy",status="False"}'
        values: 1x20
    promql_expr_test:
      - {expr: *firing, eval_time: 14m}
      - expr: *firing
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="EtcdBackupFailing",namespace="n",cluster="c"}', value: 1}

  - name: one cluster has an old backup, one has none, and one a daily one
    interval: 1m
    input_series:
      - *operator
      - {series: 'etcd_operator_backup_lag_seconds{namespace="n",cluster="c"}', values: 90060+60x70}
      - {series: 'etcd_operator_backups{namespace="n",cluster="d"}', values: 0x70}
      - {series: 'etcd_operator_backup_lag_seconds{namespace="n",cluster="e"}', values: 84000+60x70}
    promql_expr_test:
      - {expr: *firing, eval_time: 59m}
      - expr: *firing
        eval_time: 60m
        exp_samples:
          - {labels: '{alertname="EtcdBackupStale",namespace="n",cluster="c"}', value: 1}
          - {labels: '{alertname="EtcdBackupStale",namespace="n",cluster="d"}', value: 1}

  - name: a drill fails, and so does its retry
    interval: 1m
    input_series:
      - *operator
      - {series: 'etcd_operator_restore_drill_passed{namespace="n",cluster="c"}', values: 1x19 0x20}
    promql_expr_test:
      - {expr: *firing, eval_time: 34m}
      - expr: *firing
        eval_time: 35m
        exp_samples:
          - {labels: '{alertname="EtcdRestoreDrillFailed",namespace="n",cluster="c"}', value: 1}

  - name: a certificate enters its last week
    interval: 1m
    input_series:
      - *operator
      - series: 'etcd_operator_certificate_expiry_timestamp_seconds{namespace="n",cluster="c"}'
        values: 605370x30
    promql_expr_test:
      - {expr: *firing, eval_time: 24m}
      - expr: *firing
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="EtcdCertificateExpiring",namespace="n",cluster="c"}', value: 1}

  - name: a certificate that lasts an hour is renewed once
    interval: 1m
    input_series:
      - *operator
      - series: 'etcd_operator_certificate_expiry_timestamp_seconds{namespace="n",cluster="c"}'
        values: 900x4 3900x70
    promql_expr_test:
      - {expr: *firing, eval_time: 60m}
      - expr: *firing
        eval_time: 67m
        exp_samples:
          - {labels: '{alertname="EtcdCertificateExpiring",namespace="n",cluster="c"}', value: 1}

  - name: a client keeps its old certificate
    interval: 1m
    input_series:
      - *operator
      - {series: 'etcd_operator_outdated_clients{namespace="n",cluster="c"}', values: 1x70}
      - {series: 'etcd_operator_outdated_clients{namespace="n",cluster="reloads"}', values: 1x20 0x50}
    promql_expr_test:
      - {expr: *firing, eval_time: 59m}
      - expr: *firing
        eval_time: 60m
        exp_samples:
          - {labels: '{alertname="EtcdClientCertificatesOutdated",namespace="n",cluster="c"}', value: 1}

  - name: the deadline for clients is less than a week away
    interval: 1m
    input_series:
      - *operator
      - series: 'etcd_operator_client_restart_timestamp_seconds{namespace="n",cluster="c"}'
        values: 605370x30
    promql_expr_test:
      - {expr: *firing, eval_time: 10m}
      - expr: *firing
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="EtcdClientsNeedRestart",namespace="n",cluster="c"}', value: 1}

  - name: a spec file is rejected
    interval: 1m
    input_series:
      - *operator
      - {series: 'etcd_operator_spec_file_rejected{file="a.yaml"}', values: 1x9}
    promql_expr_test:
      - {expr: *firing, eval_time: 4m}
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="EtcdSpecFileRejected",file="a.yaml"}', value: 1}

  - name: one of two machines loses its operator
    interval: 1m
    input_series:
      - *operator
      - {series: 'up{job="etcd-operator",instance="a"}', values: 0x5}
    promql_expr_test:
      - {expr: *firing, eval_time: 1m}
      - expr: *firing
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="EtcdOperatorAbsent",job="etcd-operator",instance="a"}', value: 1}

  - name: a textfile collector reports the operator, and then its absence
    interval: 1m
    input_series:
      - {series: 'etcd_operator_up{job="node"}', values: 1x4 0x4}
    promql_expr_test:
      - {expr: *firing, eval_time: 6m}
      - expr: *firing
        eval_time: 7m
        exp_samples:
          - {labels: '{alertname="EtcdOperatorAbsent",job="node"}', value: 1}

  - name: the last operator Pod disappears
    interval: 1m
    input_series:
      - {series: 'up{job="etcd-operator"}', values: 1x4 stale}
    promql_expr_test:
      - {expr: *firing, eval_time: 6m}
      - expr: *firing
        eval_time: 7m
        exp_samples:
          - {labels: '{alertname="EtcdOperatorAbsent",job="etcd-operator"}', value: 1}

  - name: a standby replica is down
    interval: 1m
    input_series:
      - {series: 'up{job="etcd-operator",namespace="n",pod="a"}', values: 0x9}
      - {series: 'etcd_operator_leader{job="etcd-operator",namespace="n",pod="b"}', values: 1x9}
    promql_expr_test:
      - {expr: *firing, eval_time: 9m}

  - name: no replica holds the Lease
    interval: 1m
    input_series:
      - *operator
      - {series: 'etcd_operator_leader{namespace="n",pod="a"}', values: 0x9}
      - {series: 'etcd_operator_leader{namespace="n",pod="b"}', values: 1x4 0x4}
    promql_expr_test:
      - {expr: *firing, eval_time: 6m}
      - expr: *firing
        eval_time: 7m
        exp_samples:
          - {labels: '{alertname="EtcdOperatorNoLeader",namespace="n"}', value: 1}

  - name: one of three users is over its soft limit
    interval: 1m
    input_series:
      - *operator
      - {series: 'etcd_operator_user_bytes{namespace="n",cluster="c",user="a"}', values: 11x20}
      - {series: 'etcd_operator_user_bytes{namespace="n",cluster="c",user="b"}', values: 10x20}
      - {series: 'etcd_operator_user_bytes{namespace="n",cluster="c",user="c"}', values: 99x20}
      - series: 'etcd_operator_user_soft_limit_bytes{namespace="n",cluster="c",user="a"}'
        values: 10x20
      - series: 'etcd_operator_user_soft_limit_bytes{namespace="n",cluster="c",user="b"}'
        values: 10x20
    promql_expr_test:
      - {expr: *firing, eval_time: 9m}
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="EtcdUserOverSoftLimit",namespace="n",cluster="c",user="a"}', value: 1}

  - name: a standby neither silences its source with the same name, nor is blamed for it
    interval: 1m
    input_series:
      - *operator
      - series: 'etcd_operator_condition{site="a",namespace="n",cluster="c",type="QuorumHealthy",status="False"}'
        values: 1x20
      - series: 'etcd_operator_condition{site="a",namespace="n",cluster="c",type="BackupHealthy",status="False"}'
        values: 1x20
      - series: 'etcd_operator_condition{site="a",namespace="n",cluster="c",type="Ready",status="False"}'
        values: 1x20
      - series: 'etcd_operator_member_healthy{site="a",namespace="n",cluster="c",member="c-0"}'
        values: 0x20
      - series: 'etcd_operator_phase{site="b",namespace="n",cluster="c",phase="Standby"}'
        values: 1x20
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - labels: '{alertname="EtcdNoQuorum",site="a",namespace="n",cluster="c"}'
            value: 1
          - labels: '{alertname="EtcdBackupFailing",site="a",namespace="n",cluster="c"}'
            value: 1
          - labels: '{alertname="EtcdMemberDown",site="a",namespace="n",cluster="c",member="c-0"}'
            value: 1

  - name: a healthy cluster does not hide its namesake at another site
    interval: 1m
    input_series:
      - *operator
      - series: 'up{site="a",namespace="n",cluster="c",member="c-0",job="etcd-member"}'
        values: 0x20
      - series: 'etcd_operator_restore_drill_passed{site="a",namespace="n",cluster="c"}'
        values: 0x20
      - series: 'up{site="b",namespace="n",cluster="c",member="c-0",job="etcd-member"}'
        values: 1x20
      - series: 'etcd_server_has_leader{site="b",namespace="n",cluster="c",member="c-0"}'
        values: 1x20
      - series: 'etcd_operator_members{site="b",namespace="n",cluster="c"}'
        values: 1x20
      - series: 'etcd_operator_restore_drill_passed{site="b",namespace="n",cluster="c"}'
        values: 1x20
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - labels: '{alertname="EtcdNoQuorum",site="a",namespace="n",cluster="c"}'
            value: 1
          - labels: '{alertname="EtcdRestoreDrillFailed",site="a",namespace="n",cluster="c"}'
            value: 1
          - labels: '{alertname="EtcdMemberDown",site="a",namespace="n",cluster="c",member="c-0"}'
            value: 1

  - name: one site's operator does not stand in for one that is down, gone or without the Lease
    interval: 1m
    input_series:
      - {series: 'up{site="a",job="etcd-operator"}', values: 1x9}
      - {series: 'etcd_operator_leader{site="a",job="etcd-operator"}', values: 1x9}
      - {series: 'up{site="b",job="etcd-operator"}', values: 0x9}
      - {series: 'up{site="c",job="etcd-operator"}', values: 1x2 stale}
      - {series: 'up{site="d",job="etcd-operator"}', values: 1x9}
      - {series: 'etcd_operator_leader{site="d",job="etcd-operator"}', values: 0x9}
    promql_expr_test:
      - expr: *firing
        eval_time: 9m
        exp_samples:
          - {labels: '{alertname="EtcdOperatorAbsent",site="b",job="etcd-operator"}', value: 1}
          - {labels: '{alertname="EtcdOperatorAbsent",site="c"}', value: 1}
          - {labels: '{alertname="EtcdOperatorNoLeader",site="d",job="etcd-operator"}', value: 1}

  - name: an external etcd needs no scrapes, and reports failing backups
    interval: 1m
    input_series:
      - *operator
      - &external {series: 'etcd_operator_external{namespace="n",cluster="c"}', values: 1x90}
      - {series: 'etcd_operator_has_quorum{namespace="n",cluster="c"}', values: 1x90}
      - series: 'etcd_operator_member_healthy{namespace="n",cluster="c",member="node-a"}'
        values: 1x90
      - series: 'etcd_operator_condition{namespace="n",cluster="c",type="BackupHealthy",status="False"}'
        values: _x60 1x30
    promql_expr_test:
      - {expr: *firing, eval_time: 59m}
      - expr: *firing
        eval_time: 80m
        exp_samples:
          - {labels: '{alertname="EtcdBackupFailing",namespace="n",cluster="c"}', value: 1}

  - name: an external etcd is unreachable, then rejects the operator's login
    interval: 1m
    input_series:
      - *operator
      - *external
      - {series: 'etcd_operator_has_quorum{namespace="n",cluster="c"}', values: 0x20 1x5}
      - series: 'etcd_operator_condition{namespace="n",cluster="c",type="QuorumHealthy",status="False"}'
        values: 1x9 stale
      - series: 'etcd_operator_condition{namespace="n",cluster="c",type="QuorumHealthy",status="Unknown"}'
        values: _x10 1x10 stale
    promql_expr_test:
      - {expr: *firing, eval_time: 2m}
      - expr: *firing
        eval_time: 3m
        exp_samples: &unreachable
          - {labels: '{alertname="EtcdExternalUnreachable",namespace="n",cluster="c"}', value: 1}
      - {expr: *firing, eval_time: 20m, exp_samples: *unreachable}
      - {expr: *firing, eval_time: 21m}
