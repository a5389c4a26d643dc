# For `promtool test rules`. The leader "well" raises no alert; the leader "ill" and the node "alone" raise each one.
rule_files:
  - ../../examples/monitoring/cluster_alerts.yml
tests:
  - interval: 1m
    input_series:
      - {series: 'rustdb_cluster_has_leader{instance="alone"}', values: 0+0x40}
      - {series: 'rustdb_cluster_is_leader{instance="alone"}', values: 0+0x40}
      - {series: 'rustdb_cluster_member_up{instance="alone", node="1"}', values: 0+0x40}
      - {series: 'rustdb_cluster_has_leader{instance="well"}', values: 1+0x40}
      - {series: 'rustdb_cluster_has_leader{instance="ill"}', values: 1+0x40}
      - {series: 'rustdb_cluster_is_leader{instance="well"}', values: 1+0x40}
      - {series: 'rustdb_cluster_is_leader{instance="ill"}', values: 1+0x40}
      - {series: 'rustdb_cluster_failure_tolerance{instance="well"}', values: 1+0x40}
      - {series: 'rustdb_cluster_failure_tolerance{instance="ill"}', values: 0+0x40}
      - {series: 'rustdb_cluster_voters{instance="well"}', values: 3+0x40}
      - {series: 'rustdb_cluster_voters{instance="ill"}', values: 2+0x40}
      - {series: 'rustdb_cluster_voters_wanted{instance="well"}', values: 3+0x40}
      - {series: 'rustdb_cluster_voters_wanted{instance="ill"}', values: 3+0x40}
      - {series: 'rustdb_cluster_member_up{instance="well", node="2"}', values: 1+0x40}
      - {series: 'rustdb_cluster_member_up{instance="ill", node="2"}', values: 0+0x40}
      - {series: 'rustdb_cluster_member_up{instance="ill", node="3"}', values: 1+0x40}
      - {series: 'rustdb_cluster_member_healthy{instance="well", node="2"}', values: 1+0x40}
      - {series: 'rustdb_cluster_member_healthy{instance="ill", node="2"}', values: 0+0x40}
      - {series: 'rustdb_cluster_member_healthy{instance="ill", node="3"}', values: 0+0x40}
      - {series: 'rustdb_cluster_node_id{instance="well"}', values: 1+0x10 stale _x9 1+0x20}
      - {series: 'rustdb_cluster_node_id{instance="ill"}', values: 1+0x10 stale _x9 4+0x20}
      - {series: 'rustdb_cluster_elections_total{instance="well"}', values: 3+0x40}
      - {series: 'rustdb_cluster_elections_total{instance="ill"}', values: 0+1x40}
      - {series: 'rustdb_cluster_replay_lag_seconds{instance="well", node="2"}', values: 0+0x40}
      - {series: 'rustdb_cluster_replay_lag_seconds{instance="ill", node="2"}', values: 30+0x40}
      - {series: 'rustdb_cluster_setting_differs{instance="well", name="archive_directory"}', values: 0+0x40}
      - {series: 'rustdb_cluster_setting_differs{instance="ill", name="archive_directory"}', values: 1+0x40}
      - {series: 'rustdb_cluster_backup_setting_lost{instance="well", name="archive_directory"}', values: 0+0x40}
      - {series: 'rustdb_cluster_backup_setting_lost{instance="ill", name="archive_directory"}', values: 1+0x40}
      - {series: 'rustdb_cluster_oldest_job_seconds{instance="well"}', values: 0+0x40}
      - {series: 'rustdb_cluster_oldest_job_seconds{instance="ill"}', values: 7000+60x40}
      - {series: 'rustdb_cluster_last_failed_job_timestamp_seconds{instance="well"}', values: 0+0x40}
      - {series: 'rustdb_cluster_last_failed_job_timestamp_seconds{instance="ill"}', values: 2000+0x40}
      - {series: 'rustdb_shards_stalled_seconds{instance="well"}', values: 5+0x40}
      - {series: 'rustdb_shards_stalled_seconds{instance="ill"}', values: 0+60x40}
      - {series: 'rustdb_group_has_leader{instance="well", group="2"}', values: 1+0x40}
      - {series: 'rustdb_group_has_leader{instance="ill", group="2"}', values: 0+0x40}
      - {series: 'rustdb_group_failure_tolerance{instance="well", group="2"}', values: 1+0x40}
      - {series: 'rustdb_group_failure_tolerance{instance="ill", group="2"}', values: 0+0x40}
      - {series: 'rustdb_group_errors_total{instance="well", group="2", class="XX"}', values: 0+0x40}
      - {series: 'rustdb_group_errors_total{instance="ill", group="2", class="XX"}', values: 0+1x40}
      - {series: 'rustdb_group_oldest_transaction_seconds{instance="well", group="2"}', values: 5+0x40}
      - {series: 'rustdb_group_oldest_transaction_seconds{instance="ill", group="2"}', values: 3000+60x40}
      - {series: 'rustdb_group_replication_slots{instance="well", group="2", state="lost"}', values: 0+0x40}
      - {series: 'rustdb_group_replication_slots{instance="ill", group="2", state="lost"}', values: 1+0x40}
      - {series: 'rustdb_group_replication_slots{instance="well", group="2", state="inactive"}', values: 0+0x40}
      - {series: 'rustdb_group_replication_slots{instance="ill", group="2", state="inactive"}', values: 1+0x40}
      - {series: 'rustdb_group_replication_lag_bytes{instance="well", group="2"}', values: 2e9+0x40}
      - {series: 'rustdb_group_replication_lag_bytes{instance="ill", group="2"}', values: 2e9+0x40}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertstate="firing"})
        eval_time: 35m
        exp_samples:
          - {labels: '{instance="alone"}', value: 1}
          - {labels: '{instance="ill"}', value: 18}
