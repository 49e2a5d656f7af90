# promtool test rules alerts-test.yml
rule_files:
  - alerts.yml
evaluation_interval: 5s

tests:
  # db1 is lost at 20 s, and db2 is the primary from 30 s on. A failover is no alarm, but there is a notice.
  - interval: 5s
    input_series:
      - { series: 'up{job="raftmgr",instance="db1"}', values: "1 1 1 1 0x40" }
      - { series: 'raftmgr_cluster_writable{scope="c",name="db1"}', values: "1 1 1 1 _x40" }
      - { series: 'raftmgr_cluster_writable{scope="c",name="db2"}', values: "1 1 1 1 0 0 1x40" }
      - { series: 'raftmgr_survives_one_more_failure{scope="c",name="db2"}', values: "1 1 1 1 0x80" }
      - { series: 'raftmgr_last_failover_timestamp_seconds{scope="c",name="db2"}', values: "_ _ _ _ _ _ 30x40" }
    alert_rule_test:
      - { eval_time: 40s, alertname: ClusterNotWritable }
      - { eval_time: 1m, alertname: NodeSilent }
      - eval_time: 1m
        alertname: FailoverHappened
        exp_alerts:
          - exp_labels: { scope: c, severity: info }
            exp_annotations:
              summary: "There was a failover in the last ten minutes"
              description: "`rmctl cluster event` says why."
      - eval_time: 3m
        alertname: NodeSilent
        exp_alerts:
          - exp_labels: { job: raftmgr, instance: db1, severity: warning }
            exp_annotations: { summary: "raftmgrd on db1 does not answer" }
      - { eval_time: 5m, alertname: NextFailureStopsWrites }
      - eval_time: 6m
        alertname: NextFailureStopsWrites
        exp_alerts:
          - exp_labels: { scope: c, severity: warning }
            exp_annotations:
              summary: "The cluster would not survive one more failure"
              description: "`rmctl status` says which host or standby is missing."

  # No node takes over. Later the last node is cut off, and knows nothing.
  - interval: 5s
    input_series:
      - { series: 'up{job="raftmgr",instance="db2"}', values: "1x40" }
      - { series: 'raftmgr_cluster_writable{scope="c",name="db2"}', values: "0x10 _x5 stale" }
    alert_rule_test:
      - eval_time: 20s
        alertname: ClusterNotWritable
        exp_alerts:
          - exp_labels: { scope: c, severity: critical }
            exp_annotations:
              summary: "PostgreSQL accepts no writes"
              description: "`rmctl status` on any node says what the cluster waits for."
      - eval_time: 2m
        alertname: NoNodeKnowsWhetherWritable
        exp_alerts:
          - exp_labels: { job: raftmgr, instance: db2, severity: critical }
            exp_annotations:
              summary: "No node knows whether PostgreSQL accepts writes"
              description: "The nodes that answer are cut off from the others. Look at the network, and at the hosts that are silent."

  # Three clusters: one passed a restore test almost eight days ago, one has an untested archive, and one has no archive.
  - interval: 5m
    input_series:
      - { series: 'raftmgr_wal_archiving{scope="old",name="db1"}', values: "1x50" }
      - { series: 'raftmgr_restore_proved_timestamp_seconds{scope="old",name="db1"}', values: "-684000x50" }
      - { series: 'raftmgr_wal_archiving{scope="never",name="db1"}', values: "1x30" }
      - { series: 'raftmgr_wal_archiving{scope="none",name="db1"}', values: "0x50" }
    alert_rule_test:
      - eval_time: 2h
        alertname: RestoreDrillOverdue
        exp_alerts:
          - exp_labels: { scope: never, severity: warning }
            exp_annotations: &overdue
              summary: "No restore test has passed in the last eight days"
              description: "Run `rmctl restore --drill`, and check that raftmgr-drill.timer is enabled on each data node."
      - eval_time: 3h10m
        alertname: RestoreDrillOverdue
        exp_alerts:
          - exp_labels: { scope: old, severity: warning }
            exp_annotations: *overdue

  # "late" has missed its backups for a week, "monthly" is sound, "hole" lacks WAL, "empty" has no backup, and "down" no answer.
  - interval: 5m
    input_series:
      - { series: 'raftmgr_backup_last_timestamp_seconds{scope="late",name="db1",repository="1"}', values: "-579600x90" }
      - { series: 'raftmgr_problem{scope="late",name="db1",problem="backup_overdue"}', values: "1x90" }
      - { series: 'raftmgr_backup_last_timestamp_seconds{scope="monthly",name="db1",repository="1"}', values: "-2500000x90" }
      - { series: 'raftmgr_restorable_to_timestamp_seconds{scope="monthly",name="db1"}', values: "60x90" }
      - { series: 'raftmgr_backup_known{scope="monthly",name="db1"}', values: "1x90" }
      - { series: 'raftmgr_backup_known{scope="monthly",name="db2"}', values: "0x90" }
      - { series: 'raftmgr_restorable_to_timestamp_seconds{scope="hole",name="db1"}', values: "60x90" }
      - { series: 'raftmgr_problem{scope="hole",name="db1",problem="backup_wal_missing"}', values: "1x90" }
      - { series: 'raftmgr_backup_last_timestamp_seconds{scope="empty",name="db1",repository="2"}', values: "0x90" }
      - { series: 'raftmgr_backup_known{scope="down",name="db1"}', values: "0x90" }
    promql_expr_test:
      - eval_time: 7h
        expr: count by (alertname, scope) (ALERTS{alertstate="firing"})
        exp_samples:
          - { labels: '{alertname="BackupOverdue",scope="late"}', value: 1 }
          - { labels: '{alertname="BackupWalMissing",scope="hole"}', value: 1 }
          - { labels: '{alertname="BackupMissing",scope="empty"}', value: 1 }
          - { labels: '{alertname="BackupsUnknown",scope="down"}', value: 1 }
    alert_rule_test:
      - eval_time: 7h
        alertname: BackupOverdue
        exp_alerts:
          - exp_labels: { scope: late, severity: warning }
            exp_annotations:
              summary: "A backup is overdue. The newest one is 7d 0h 0m 0s old"
              description: "Check the backup jobs. `rmctl status` names the repository."

  # The standby cluster "c" is healthy for 70 minutes, lags for 10, and then loses its link. "a" follows an archive.
  - interval: 1m
    input_series:
      - { series: 'raftmgr_standby_cluster{scope="c",name="db1"}', values: "1x90" }
      - { series: 'raftmgr_cluster_writable{scope="c",name="db1"}', values: "0x90" }
      - { series: 'raftmgr_restore_proved_timestamp_seconds{scope="c",name="db1"}', values: "-900000x90" }
      - { series: 'raftmgr_source_following{scope="c",name="db1"}', values: "1x79 0x10" }
      - { series: 'raftmgr_source_lag_bytes{scope="c",name="db1"}', values: "0x69 8192x9 stale" }
      - { series: 'raftmgr_source_lag_seconds{scope="c",name="db1"}', values: "0x69 120x9 stale" }
      - { series: 'raftmgr_source_following{scope="a",name="db1"}', values: "1x90" }
      - { series: 'raftmgr_source_lag_seconds{scope="a",name="db1"}', values: "300x90" }
    promql_expr_test:
      - { eval_time: 69m, expr: ALERTS, exp_samples: [] }
    alert_rule_test:
      - eval_time: 78m
        alertname: SourceLagHigh
        exp_alerts:
          - exp_labels: { scope: c, name: db1, severity: warning }
            exp_annotations: { summary: "db1 is 2m 0s behind the source" }
      - eval_time: 83m
        alertname: SourceLagUnknown
        exp_alerts:
          - exp_labels: { scope: c, name: db1, severity: warning }
            exp_annotations: { summary: "db1 does not know how far it is behind the source" }
      - eval_time: 83m
        alertname: SourceNotFollowed
        exp_alerts:
          - exp_labels: { scope: c, severity: critical }
            exp_annotations:
              summary: "No node of the standby cluster follows the source"
              description: "`rmctl status` says why."

  - interval: 1m
    input_series:
      - { series: 'raftmgr_client_errors{scope="c",name="db1",database="app",sqlstate="58P01"}', values: "1 3" }
    alert_rule_test:
      - eval_time: 1m
        alertname: ClientsGetServerErrors
        exp_alerts:
          - exp_labels: { scope: c, name: db1, database: app, severity: warning }
            exp_annotations:
              summary: "Clients of database app fail through a fault of db1"
              description: "`rmctl status` shows the error, and PostgreSQL's log has the details."

  - interval: 1m
    input_series:
      - { series: 'raftmgr_checksum_failures{scope="c",name="db1"}', values: "0 0 2 2" }
      - { series: 'raftmgr_checksum_failures{scope="c",name="db2"}', values: "0x3" }
    alert_rule_test:
      - eval_time: 3m
        alertname: PageDamaged
        exp_alerts:
          - exp_labels: { scope: c, name: db1, severity: critical }
            exp_annotations:
              summary: "db1 has read a page with a wrong checksum"
              description: "Scan all nodes before you rebuild any: see 'A page is damaged' in emergencies.md."
