# Alert rules for a cluster. Scrape every node. Each node reports what it sees, so several may raise the same alert.
# A node without an open engine answers no scrape, which raises RustDBDown of alerts.yml.
groups:
  - name: rustdb-cluster
    rules:
      - alert: RustDBClusterHasNoLeader
        expr: rustdb_cluster_has_leader == 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: A node knows no leader
          description: "{{ $labels.instance }} is cut off, its disk is full, or the cluster has no majority."

      - alert: RustDBClusterMajorityAtRisk
        expr: rustdb_cluster_failure_tolerance < 1 and rustdb_cluster_voters_wanted > 2
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: The cluster would not survive the loss of another voter
          description: "See rustdb_health on {{ $labels.instance }}. Start or repair the nodes, or add one."

      - alert: RustDBGroupHasNoLeader
        expr: rustdb_group_has_leader == 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: A group of shards has no leader
          description: "{{ $labels.instance }} cannot reach the shards of group {{ $labels.group }}. See rustdb_replicas."

      - alert: RustDBGroupMajorityAtRisk
        expr: rustdb_group_failure_tolerance < 1 and ignoring (group) rustdb_cluster_voters_wanted > 2
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: A group of shards would not survive the loss of another voter
          description: "See group {{ $labels.group }} in rustdb_replicas on {{ $labels.instance }}. Start its nodes."

      - alert: RustDBGroupInternalErrors
        expr: sum by (job, instance, group) (increase(rustdb_group_errors_total{class=~"58|XX"}[5m])) > 0
        labels:
          severity: critical
        annotations:
          summary: Statements of a group fail with I/O errors, damaged data or internal errors
          description: "The log has the causes for group {{ $labels.group }} on {{ $labels.instance }}."

      - alert: RustDBGroupLongTransaction
        expr: rustdb_group_oldest_transaction_seconds > 3600
        labels:
          severity: warning
        annotations:
          summary: A transaction of a group has been open for over an hour
          description: "It is in group {{ $labels.group }} on {{ $labels.instance }}. See pg_stat_activity."

      - alert: RustDBGroupSlotLost
        expr: rustdb_group_replication_slots{state="lost"} > 0
        labels:
          severity: critical
        annotations:
          summary: A replication slot of a group has lost its place
          description: "It is in group {{ $labels.group }} on {{ $labels.instance }}. See pg_replication_slots."

      - alert: RustDBGroupSlotInactive
        expr: clamp_max(rustdb_group_replication_slots{state="inactive"}, 1) * ignoring (state) rustdb_group_replication_lag_bytes / 1e9 > 1
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: Nobody reads a replication slot of a group, and changes pile up
          description: "It is in group {{ $labels.group }} on {{ $labels.instance }}. See pg_replication_slots."

      - alert: RustDBClusterNodeDown
        expr: rustdb_cluster_member_up == 0 and on (job, instance) rustdb_cluster_is_leader == 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: The leader does not hear a node
          description: "Node {{ $labels.node }} does not answer {{ $labels.instance }}, or is copying the data."

      - alert: RustDBClusterNodeUnhealthy
        expr: >-
          rustdb_cluster_member_healthy == 0 and rustdb_cluster_member_up == 1
          and on (job, instance) rustdb_cluster_is_leader == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A node is up, but its disk is slow, full or damaged, or it is behind
          description: "See node {{ $labels.node }} in rustdb_health on {{ $labels.instance }}."

      # A damaged node rejoins under a new id, often too quickly for any other alert.
      - alert: RustDBClusterNodeRejoined
        expr: changes(rustdb_cluster_node_id[6h]) > 0
        labels:
          severity: warning
        annotations:
          summary: A node has discarded its data and copied them again
          description: "Unless you have replaced {{ $labels.instance }}, its files were damaged. Check its disk."

      - alert: RustDBClusterLacksVoters
        expr: rustdb_cluster_voters < rustdb_cluster_voters_wanted and rustdb_cluster_is_leader == 1
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: The cluster has fewer voters than cluster_replicas
          description: "{{ $labels.instance }} leads {{ $value }} voters. Add a node with rustdb_add_node."

      - alert: RustDBClusterManyElections
        expr: increase(rustdb_cluster_elections_total[15m]) > 5
        labels:
          severity: warning
        annotations:
          summary: The leader keeps changing
          description: "Look for a slow disk or network in the log of {{ $labels.instance }}, and see cluster_election_timeout."

      - alert: RustDBClusterReplicaLags
        expr: rustdb_cluster_replay_lag_seconds > 10 and on (job, instance) rustdb_cluster_is_leader == 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: A replica is behind, and its reads wait
          description: "Node {{ $labels.node }} is {{ $value | humanizeDuration }} behind {{ $labels.instance }}."

      # Leave out an intended difference with {name!="work_mem"}.
      - alert: RustDBClusterSettingsDiffer
        expr: rustdb_cluster_setting_differs == 1 and on (job, instance) rustdb_cluster_is_leader == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: The nodes differ in a setting or in their host rules
          description: "A failover may change {{ $labels.name }}. See rustdb_node_settings on {{ $labels.instance }}."

      - alert: RustDBClusterBackupsEnded
        expr: rustdb_cluster_backup_setting_lost == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The cluster no longer archives its log, or takes no more backups
          description: >-
            {{ $labels.instance }} leads without {{ $labels.name }}. Set it and take a new backup, or confirm the end
            with ALTER SYSTEM RESET {{ $labels.name }}.

      - alert: RustDBClusterJobIsStuck
        expr: rustdb_cluster_oldest_job_seconds > 7200 and rustdb_cluster_is_leader == 1
        labels:
          severity: warning
        annotations:
          summary: A job of the cluster has been running for over two hours
          description: "rustdb_cluster_jobs on {{ $labels.instance }} says what it waits for."

      - alert: RustDBClusterJobFailed
        expr: >-
          rustdb_cluster_last_failed_job_timestamp_seconds > 0
          and time() - rustdb_cluster_last_failed_job_timestamp_seconds < 900 and rustdb_cluster_is_leader == 1
        labels:
          severity: warning
        annotations:
          summary: A job of the cluster has failed
          description: "rustdb_cluster_jobs on {{ $labels.instance }} has the cause."

      - alert: RustDBShardMoveIsStalled
        expr: rustdb_shards_stalled_seconds > 600
        labels:
          severity: warning
        annotations:
          summary: Shards should move, and have been waiting for over ten minutes
          description: "rustdb_cluster_jobs on {{ $labels.instance }} names the group or the transactions that they wait for."
