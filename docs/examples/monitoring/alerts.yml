# Alerts for Prometheus. The job of raftmgr is called "raftmgr" here; `scope` is the id of a cluster.
groups:
  - name: raftmgr
    rules:
      # A standby cluster is meant to accept no writes. `min` ignores a node that has missed the promotion.
      - alert: ClusterNotWritable
        expr: max by (scope) (raftmgr_cluster_writable) < 1 unless min by (scope) (raftmgr_standby_cluster) > 0
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: "PostgreSQL accepts no writes"
          description: "`rmctl status` on any node says what the cluster waits for."

      - alert: NoNodeKnowsWhetherWritable
        expr: up{job="raftmgr"} and on () (absent(raftmgr_cluster_writable))
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "No node knows whether PostgreSQL accepts writes"
          description: "The nodes that answer are cut off from the others. Look at the network, and at the hosts that are silent."

      - alert: TwoPrimaries
        expr: sum by (scope) (patroni_primary) > 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Two nodes hold the lease"
          description: "This should be impossible. Stop the clients of one of them, and report it as a bug of raftmgr."

      - alert: NextFailureStopsWrites
        expr: min by (scope) (raftmgr_survives_one_more_failure) < 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The cluster would not survive one more failure"
          description: "`rmctl status` says which host or standby is missing."

      - alert: NodeSilent
        expr: up{job="raftmgr"} == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "raftmgrd on {{ $labels.instance }} does not answer"

      - alert: NodeHasProblem
        expr: raftmgr_problems > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.name }} has a problem that does not go away"
          description: "`rmctl status` names it."

      - alert: PageDamaged
        expr: raftmgr_checksum_failures > 0
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.name }} has read a page with a wrong checksum"
          description: "Scan all nodes before you rebuild any: see 'A page is damaged' in emergencies.md."

      - alert: ClientsGetServerErrors
        expr: sum by (scope, name, database) (raftmgr_client_errors) > 0
        labels:
          severity: warning
        annotations:
          summary: "Clients of database {{ $labels.database }} fail through a fault of {{ $labels.name }}"
          description: "`rmctl status` shows the error, and PostgreSQL's log has the details."

      - alert: StandbyBehind
        expr: raftmgr_lag_bytes > 100 * 1024 * 1024
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.name }} is {{ $value | humanize1024 }}B behind the primary"

      # A node that follows an archive, or only standbys of the source, has no lag in bytes, and its lag in seconds also
      # grows while the source is idle.
      # So it gets an hour. Set that above the source's archive_timeout plus its longest time without a commit.
      - alert: SourceLagHigh
        expr: (raftmgr_source_lag_seconds > 60 and raftmgr_source_lag_bytes) or raftmgr_source_lag_seconds > 3600
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.name }} is {{ $value | humanizeDuration }} behind the source"

      - alert: SourceLagUnknown
        expr: raftmgr_source_following unless raftmgr_source_lag_seconds
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.name }} does not know how far it is behind the source"

      - alert: SourceNotFollowed
        expr: max by (scope) (raftmgr_source_following) < 1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "No node of the standby cluster follows the source"
          description: "`rmctl status` says why."

      - alert: FailoverPaused
        expr: max by (scope) (patroni_is_paused) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Failover has been paused for an hour"
          description: "`rmctl unpause` ends the pause."

      # raftmgr derives the limit from the earlier backups, unless backup_max_age is set.
      - alert: BackupOverdue
        expr: >-
          (time() - max by (scope) (raftmgr_backup_last_timestamp_seconds != 0))
          and on (scope) raftmgr_problem{problem=~"backup_overdue|backup_old"}
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "A backup is overdue. The newest one is {{ $value | humanizeDuration }} old"
          description: "Check the backup jobs. `rmctl status` names the repository."

      - alert: BackupMissing
        expr: max by (scope, repository) (raftmgr_backup_last_timestamp_seconds) == 0
        for: 6h
        labels:
          severity: warning
        annotations:
          summary: "Repository {{ $labels.repository }} has no backup of the present data"

      - alert: BackupWalMissing
        expr: >-
          max by (scope) (raftmgr_restorable_to_timestamp_seconds)
          and on (scope) raftmgr_problem{problem=~"backup_wal_missing|archive_gap"}
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "The cluster can be restored only up to {{ $value | humanizeTimestamp }}"
          description: "Take a new backup. `rmctl status` names the missing WAL."

      - alert: BackupsUnknown
        expr: max by (scope) (raftmgr_backup_known) == 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "No node can read all backup repositories"
          description: "`rmctl status` on a data node says why."

      - alert: RestoreDrillFailed
        expr: max by (scope) (raftmgr_restore_drill_failed) > 0 unless min by (scope) (raftmgr_standby_cluster) > 0
        labels:
          severity: warning
        annotations:
          summary: "The newest backup could not be restored"
          description: "`rmctl status` says why."

      # A test also passes with an old backup. The limit allows for weekly backups.
      - alert: DrilledBackupOld
        expr: max by (scope) (raftmgr_restore_proved_timestamp_seconds - raftmgr_restore_proved_backup_timestamp_seconds) > 8 * 86400
        labels:
          severity: warning
        annotations:
          summary: "The last restore test has used a backup that was more than eight days old"
          description: "Check the backup jobs."

      # The timer runs weekly. The second condition covers a cluster whose backups have never passed a test.
      - alert: RestoreDrillOverdue
        expr: >-
          time() - max by (scope) (raftmgr_restore_proved_timestamp_seconds) > 8 * 86400
          unless min by (scope) (raftmgr_standby_cluster) > 0
          or (max by (scope) (raftmgr_wal_archiving) > 0 unless max by (scope) (raftmgr_restore_proved_timestamp_seconds))
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "No restore test has passed in the last eight days"
          description: "Run `rmctl restore --drill`, and check that raftmgr-drill.timer is enabled on each data node."

      - alert: LogicalSlotAtRisk
        expr: min by (scope, slot) (raftmgr_logical_slot_ready{failover="true"}) == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The logical slot {{ $labels.slot }} needs a repair, or would not survive a failover"
          description: "`rmctl status` says why."

      - alert: FailoverHappened
        expr: time() - max by (scope) (raftmgr_last_failover_timestamp_seconds) < 600
        labels:
          severity: info
        annotations:
          summary: "There was a failover in the last ten minutes"
          description: "`rmctl cluster event` says why."
