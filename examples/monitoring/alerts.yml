# Alert rules for Prometheus. They expect the job to be named rustdb; the thresholds are starting points.
groups:
  - name: rustdb
    rules:
      - alert: RustDBDown
        expr: up{job="rustdb"} == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: RustDB does not answer
          description: "{{ $labels.instance }} is stopped, recovers, or refuses the scrape."

      - alert: RustDBRestarted
        expr: time() - process_start_time_seconds{job="rustdb"} < 300
        labels:
          severity: info
        annotations:
          summary: RustDB has started
          description: "{{ $labels.instance }} started {{ $value | humanizeDuration }} ago."

      - alert: RustDBInternalErrors
        expr: sum by (job, instance) (increase(rustdb_errors_total{class=~"58|XX"}[5m])) > 0
        labels:
          severity: critical
        annotations:
          summary: Statements fail with I/O errors, damaged data or internal errors
          description: "The log of {{ $labels.instance }} has the causes."

      - alert: RustDBDiskAlmostFull
        expr: rustdb_disk_available_bytes / rustdb_disk_size_bytes < 0.1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: The disk of the data directory is almost full
          description: "{{ $value | humanizePercentage }} is left on {{ $labels.instance }}."

      - alert: RustDBBackupCheckFails
        expr: rustdb_backup_check_failing > 0
        for: 30m
        labels:
          severity: critical
        annotations:
          summary: Scheduled backups or the archive are damaged, or cannot be checked
          description: "See rustdb_backup_check on {{ $labels.instance }}."

      - alert: RustDBScheduledBackupFails
        expr: rustdb_backup_schedule_failing > 0
        for: 30m
        labels:
          severity: critical
        annotations:
          summary: Scheduled backups fail, or old ones cannot be removed
          description: "The log of {{ $labels.instance }} has the cause."

      - alert: RustDBArchiveFails
        expr: rustdb_archive_failing > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: The log cannot be archived
          description: "{{ $labels.instance }} keeps it until the disk is full. Its log has the cause."

      - alert: RustDBArchiveLags
        expr: rustdb_archive_lag_seconds > 900
        labels:
          severity: warning
        annotations:
          summary: The archive lacks recent commits
          description: "The archive of {{ $labels.instance }} was last complete {{ $value | humanizeDuration }} ago."

      - alert: RustDBOutOfResources
        expr: increase(rustdb_errors_total{class="53"}[5m]) > 0
        labels:
          severity: warning
        annotations:
          summary: Statements fail for want of memory or disk space
          description: "See rustdb_resources on {{ $labels.instance }}."

      - alert: RustDBConnectionsAlmostUsedUp
        expr: rustdb_active_connections / rustdb_max_connections > 0.9
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Few connections are left
          description: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of max_connections."

      - alert: RustDBDescriptorsAlmostUsedUp
        expr: process_open_fds{job="rustdb"} / process_max_fds{job="rustdb"} > 0.8
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Few file descriptors are left
          description: "Raise the limit of open files of {{ $labels.instance }}."

      - alert: RustDBMemoryAlmostUsedUp
        expr: rustdb_memory_used_bytes / rustdb_memory_limit_bytes > 0.9
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Memory is near memory_limit
          description: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of it."

      - alert: RustDBManyErrors
        expr: sum by (job, instance) (rate(rustdb_errors_total[5m])) / rate(rustdb_queries_total[5m]) > 0.05
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Many statements fail
          description: "{{ $value | humanizePercentage }} of the statements on {{ $labels.instance }} end with an error."

      - alert: RustDBSlowStatements
        expr: histogram_quantile(0.95, rate(rustdb_query_duration_seconds_bucket[5m])) > 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: One statement in twenty takes more than a second
          description: "See pg_stat_statements on {{ $labels.instance }}."

      - alert: RustDBBufferPoolTooSmall
        expr: rate(rustdb_buffer_misses_total[5m]) > 1000
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: Statements keep reading pages from disk
          description: "{{ $labels.instance }} reads {{ $value | humanize }} pages a second. See buffer_pool_size."

      - alert: RustDBLongTransaction
        expr: rustdb_oldest_transaction_seconds > 3600
        labels:
          severity: warning
        annotations:
          summary: A transaction has been open for over an hour
          description: "It can keep old row versions and locks. See pg_stat_activity on {{ $labels.instance }}."

      - alert: RustDBSlotLost
        expr: rustdb_replication_slots{state="lost"} > 0
        labels:
          severity: critical
        annotations:
          summary: A replication slot has lost its place
          description: "Its subscriber must copy the tables anew. See pg_replication_slots on {{ $labels.instance }}."

      - alert: RustDBSlotInactive
        expr: clamp_max(rustdb_replication_slots{state="inactive"}, 1) * ignoring (state) rustdb_replication_lag_bytes / 1e9 > 1
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: Nobody reads a replication slot, and changes pile up
          description: "See pg_replication_slots on {{ $labels.instance }}."

      - alert: RustDBPausedWork
        expr: rustdb_paused_work > 0
        labels:
          severity: critical
        annotations:
          summary: Background work is paused after two crashes
          description: "See rustdb_paused_work on {{ $labels.instance }}."

      - alert: RustDBStaleIndexes
        expr: rustdb_stale_indexes > 0
        labels:
          severity: critical
        annotations:
          summary: ICU has changed, and writes fail until indexes are rebuilt
          description: "The log of {{ $labels.instance }} names the databases. Run REINDEX DATABASE in each."

      - alert: RustDBLockWaits
        expr: rustdb_lock_waiting_sessions > 5
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Sessions queue for locks
          description: "See pg_blocking_pids on {{ $labels.instance }}."

      - alert: RustDBDeadlocks
        expr: increase(rustdb_deadlocks_total[10m]) > 5
        labels:
          severity: warning
        annotations:
          summary: Transactions deadlock repeatedly
          description: "The log of {{ $labels.instance }} names them."

      - alert: RustDBRefusedLogins
        expr: sum by (job, instance) (increase(rustdb_logins_total{outcome!="accepted"}[5m])) > 50
        labels:
          severity: warning
        annotations:
          summary: Many logins are refused
          description: "See rustdb_audit and rustdb_bans on {{ $labels.instance }}."
