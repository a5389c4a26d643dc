#!/usr/bin/env python3
"""Writes src/settings/settings.def: PostgreSQL 15's configuration parameters and RustDB's own.

    tools/oracle.sh tools/gen_settings.py

LIVE describes the parameters of PostgreSQL that mean something here. All others are accepted and shown with their checks, but change
nothing: they are marked inert, and tools/setting_classes.py must account for them. OWN are RustDB's. tools/settings_doc.py puts all of them into docs/reference/SETTINGS.md.
"""
import json
import os
import subprocess

import setting_classes
from setting_descriptions import LIVE

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
VERSION = '15.18'
FIXED = {'server_version': VERSION, 'server_version_num': '1500%s' % VERSION[3:], 'block_size': '16384', 'max_connections': '1000',
         'max_prepared_transactions': '1000', 'wal_level': 'logical', 'max_parallel_workers': '1024', 'max_parallel_workers_per_gather': '63',
         'archive_timeout': '10', 'max_standby_streaming_delay': '1000', 'max_slot_wal_keep_size': '8192',
         'data_directory': None, 'config_file': None, 'hba_file': None, 'unix_socket_directories': '', 'listen_addresses': '127.0.0.1',
         'TimeZone': 'UTC', 'log_timezone': 'UTC', 'lc_messages': 'C', 'lc_monetary': 'C', 'lc_numeric': 'C', 'lc_time': 'C',
         'default_text_search_config': 'pg_catalog.english', 'port': '5432', 'client_encoding': 'UTF8', 'server_encoding': 'UTF8',
         'lc_collate': 'C', 'lc_ctype': 'C', 'DateStyle': 'ISO, MDY', 'log_min_messages': 'info', 'wal_segment_size': '16777216',
         'shared_memory_size': '0', 'shared_memory_size_in_huge_pages': '-1', 'data_directory_mode': '0700', 'is_superuser': 'off',
         'log_file_mode': '0600', 'unix_socket_permissions': '0777',
         'dynamic_shared_memory_type': 'posix', 'max_stack_depth': '2048'}
CONTEXTS = {'max_connections': 'sighup', 'max_replication_slots': 'sighup'}  # where ours differs from PostgreSQL's
SECRET = {'archive_directory', 'debug_machine_root', 'encryption_key_command', 'encryption_key_file', 'extension_directory', 'log_file'}  # of our own: shown to superusers and members of pg_read_all_settings alone, as PostgreSQL's file names are
SECRET |= {'backup_directory', 's3_ca_file', 's3_credentials_file', 's3_endpoint', 's3_sse_kms_key_id'}
SECRET |= {'output_plugin_libraries'}
OWN_INERT = {'auto_explain.log_triggers', 'composite_type_mismatch', 'output_plugin_libraries'}
REPORT = {'application_name', 'client_encoding', 'DateStyle', 'default_transaction_read_only', 'in_hot_standby', 'integer_datetimes',
          'IntervalStyle', 'is_superuser', 'server_encoding', 'server_version', 'session_authorization',
          'standard_conforming_strings', 'TimeZone'}
# Those that the planner reads, and those that decide what a literal or a folded constant means. Changing one empties the session's text cache.
AFFECTS_PLANS = {'seq_page_cost', 'random_page_cost', 'cpu_tuple_cost', 'cpu_index_tuple_cost', 'cpu_operator_cost', 'cursor_tuple_fraction',
                 'debug_estimate_scale', 'debug_threshold_divisor', 'work_mem', 'plan_cache_mode', 'compatibility_level',
                 'enable_seqscan', 'enable_indexscan', 'enable_indexonlyscan', 'enable_bitmapscan', 'enable_tidscan', 'enable_hashjoin',
                 'enable_nestloop', 'enable_mergejoin', 'enable_hashagg', 'enable_sort', 'enable_incremental_sort', 'enable_memoize',
                 'TimeZone', 'DateStyle', 'IntervalStyle', 'xmloption', 'xmlbinary', 'bytea_output', 'lc_monetary', 'extra_float_digits',
                 'default_text_search_config', 'isn.weak'}
# name, type, context, unit, category, description, boot value, min, max, enum words
MEMORY, WRITE, LOG, CLIENT = ('Resource Usage / Memory', 'Write-Ahead Log / Settings', 'Reporting and Logging / Where to Log',
                              'Client Connection Defaults / Statement Behavior')
CONNECTION, SECURITY, AUDIT = ('Connections and Authentication / Connection Settings',
                               'Connections and Authentication / Authentication', 'Reporting and Logging / What to Log')
STATISTICS, CLUSTER, JOBS = 'Statistics / Monitoring', 'Replication / Cluster', 'Scheduled Jobs'
NO_SEARCH_LIMIT = 'Has no effect: a vector search always goes on until it has enough rows.'
NO_EFFECT = 'Is accepted for compatibility with PostgreSQL, and has no effect.'
LIMITED = setting_classes.limited()
OWN = [
    ('protocols', 'string', 'sighup', '', CONNECTION, 'Lists the protocols that are served.', 'postgres,http,websocket,grpc', 0, 0, None),
    ('connection_queue_timeout', 'integer', 'sighup', 'ms', CONNECTION,
     'Sets how long an HTTP or gRPC request waits for a session when max_connections are in use.', '5000', 0, 3600000, None),
    ('http_max_body', 'integer', 'sighup', 'kB', CONNECTION,
     'Sets the largest body of an HTTP request, or message of a gRPC call. The data of COPY may be larger.', '16384', 1, 2**20, None),
    ('http_allowed_origins', 'string', 'sighup', '', SECURITY, 'Lists the origins of other sites whose pages may send requests.', '', 0, 0, None),
    ('http_allow_cleartext', 'bool', 'sighup', '', SECURITY,
     'Accepts passwords and tokens from other machines without TLS.', 'off', 0, 0, None),

    ('cluster_listen_address', 'string', 'postmaster', '', CLUSTER,
     'Sets the HOST:PORT on which a node listens for its peers; empty is the address of --cluster.', '', 0, 0, None),
    ('cluster_zone', 'string', 'sighup', '', CLUSTER,
     'Names the zone of this node; the voters of each group are spread over the zones.', '', 0, 0, None),
    ('cluster_replicas', 'integer', 'sighup', '', CLUSTER, 'Sets how many nodes vote; further nodes are learners.', '3', 1, 7, None),
    ('cluster_election_timeout', 'integer', 'postmaster', 'ms', CLUSTER,
     'Sets how long a follower waits for its leader before it starts an election.', '1000', 100, 60000, None),
    ('cluster_drain_timeout', 'integer', 'sighup', 'ms', CLUSTER,
     'Sets how long running transactions get to end before a lead or a shard moves.', '10000', 100, 600000, None),
    ('cluster_keep_sessions', 'bool', 'sighup', '', CLUSTER,
     'Lets a move that the cluster starts by itself wait until the group has no sessions.', 'on', 0, 0, None),
    ('cluster_spread_databases', 'bool', 'sighup', '', CLUSTER,
     'Gives each database to one group, and spreads the databases over the nodes.', 'off', 0, 0, None),
    ('cluster_client_wait', 'integer', 'sighup', 'ms', CLUSTER,
     'Sets how long a node that stops or is drained waits for a busy client to leave, before it closes the connection between two transactions.', '5000', 0, 2147483647, None),
    ('cluster_drain_clients', 'bool', 'sighup', '', CLUSTER,
     'Makes a drained node refuse logins and close its client connections.', 'on', 0, 0, None),
    ('cluster_session_wait', 'integer', 'sighup', 'ms', CLUSTER,
     'Sets how long automatic rebalancing waits for sessions that cannot move, before it ends them; -1 is for ever.', '30000', -1, 2147483647, None),
    ('cluster_move_sessions', 'bool', 'user', '', CLUSTER,
     'Lets a session move to another node or group between its transactions.', 'on', 0, 0, None),
    ('cluster_client_address', 'string', 'postmaster', '', CLUSTER,
     'Sets the HOST:PORT by which clients reach this node; empty derives it from listen_addresses or --cluster.', '', 0, 0, None),
    ('cluster_read_leases', 'bool', 'sighup', '', CLUSTER,
     'Lets a leader confirm reads by a lease, which rests on the rate of clocks, in place of messages.', 'off', 0, 0, None),
    ('cluster_replace_after', 'integer', 'sighup', 's', CLUSTER,
     'Sets how long a voter may be down before a learner replaces it; 0 is for ever.', '600', 0, 2147483647, None),
    ('cluster_log_retention', 'integer', 'sighup', 'MB', CLUSTER,
     'Sets how much log is kept for a replica that lags; beyond it the replica copies the data again.', '4096', 0, 2**30, None),
    ('cluster_route', 'enum', 'user', '', CLUSTER,
     'Selects the node that serves a new connection: the leader, the least loaded replica, the node that took it, or the group that this node leads.',
     'leader', 0, 0, 'leader,replica,local,any,direct'),
    ('cluster_key', 'string', 'user', '', CLUSTER,
     'Names a distributed table and a key as TABLE:VALUE; the group that owns the key serves a new connection.', '', 0, 0, None),
    ('cluster_ship_calls', 'bool', 'user', '', CLUSTER,
     'Runs a routine in the group that has its rows, if one of its arguments turns out to be their key.', 'on', 0, 0, None),
    ('cluster_single_group', 'bool', 'user', '', CLUSTER,
     'Takes the snapshot of a transaction above READ COMMITTED in one group only, and refuses the others.', 'off', 0, 0, None),
    ('cluster_snapshot_groups', 'enum', 'user', '', CLUSTER,
     'Selects when a transaction above READ COMMITTED takes its snapshot only in the groups of its first statement.',
     'auto', 0, 0, 'all,auto,first'),
    ('cluster_max_staleness', 'integer', 'user', 'ms', CLUSTER,
     'Sets how old the data of a read may be; 0 makes reads linearizable.', '0', 0, 2147483647, None),
    ('cluster_offload_cost', 'real', 'user', '', CLUSTER,
     'Sets the cost above which the leader sends a read-only statement to a follower; -1 turns that off.', '100000', -1, 1e300, None),

    ('password_verifiers', 'enum', 'suset', '', SECURITY, 'Selects the verifiers that are stored for a new password.',
     'both', 0, 0, 'both,argon2id,scram-sha-256'),
    ('token_lifetime', 'integer', 'sighup', 's', SECURITY, 'Sets how long the token of a login is valid.', '3600', 1, 2147483647, None),
    ('role_max_tokens', 'integer', 'sighup', '', SECURITY,
     'Sets how many valid tokens rustdb_create_token lets a role have; 0 is no limit.', '0', 0, 2147483647, None),
    ('requested_search_path', 'string', 'suset', '', SECURITY,
     'Shows the search_path that code has asked for, if code_privileges has ended it with the call.', '', 0, 0, None),
    ('restoring_table', 'string', 'superuser-backend', '', SECURITY,
     'Shows the OID of the table that a restore is loading. The server sets it for each statement.', '', 0, 0, None),

    ('encryption_key_file', 'string', 'sighup', '', SECURITY, 'Sets the file with the master keys of encryption, one a line.', '', 0, 0, None),
    ('encryption_key_command', 'string', 'sighup', '', SECURITY,
     'Sets the shell command that prints the master keys of encryption.', '', 0, 0, None),
    ('key_rotation_interval', 'integer', 'sighup', 's', SECURITY,
     'Sets the age at which the data key of encryption is replaced; 0 is never.', '0', 0, 2147483647, None),

    ('firewall_allow', 'string', 'sighup', '', SECURITY, 'Lists the networks that may connect; empty allows all.', '', 0, 0, None),
    ('firewall_deny', 'string', 'sighup', '', SECURITY, 'Lists the networks that may not connect.', '', 0, 0, None),
    ('firewall_exempt', 'string', 'sighup', '', SECURITY, 'Lists the networks that failed logins never ban.', '127.0.0.1,::1', 0, 0, None),
    ('firewall_max_connections_per_address', 'integer', 'sighup', '', SECURITY,
     'Sets how many connections one address may have; 0 is any number.', '0', 0, 262143, None),
    ('login_failure_limit', 'integer', 'sighup', '', SECURITY,
     'Sets how many failed logins in a minute ban an address for a role; 0 turns bans off.', '10', 0, 1000000, None),
    ('login_ban_time', 'integer', 'sighup', 's', SECURITY, 'Sets how long a ban lasts.', '60', 1, 2147483647, None),

    ('code_privileges', 'enum', 'suset', '', SECURITY,
     "Selects whose privileges apply when a protected role runs another role's code.", 'auto', 0, 0, 'auto,caller,author'),
    ('statement_firewall', 'enum', 'suset', '', SECURITY, "Learns a role's statements, or refuses those that were not learnt.",
     'off', 0, 0, 'off,learn,enforce'),
    ('audit', 'string', 'sighup', '', AUDIT, 'Lists the classes of events that the audit log records.', 'login,denied,role,ddl,admin', 0, 0, None),
    ('audit_retention', 'integer', 'sighup', 's', AUDIT, 'Sets how long files of the audit log are kept; 0 is for ever.',
     '7776000', 0, 2147483647, None),

    ('metrics_allow', 'string', 'sighup', '', SECURITY, 'Lists the networks that may read /metrics without a login.', '127.0.0.0/8,::1', 0, 0, None),
    ('metrics_history_interval', 'integer', 'postmaster', 'ms', STATISTICS,
     'Sets the time between samples of the metrics and top statements; 0 takes none.', '60000', 0, 3600000, None),
    ('pg_stat_statements.max', 'integer', 'sighup', '', STATISTICS, 'Sets how many entries pg_stat_statements keeps.', '5000', 100, 2**30 - 1, None),
    ('pg_stat_statements.save', 'bool', 'sighup', '', STATISTICS, 'Keeps pg_stat_statements from a clean stop to the next start.', 'off', 0, 0, None),
    ('pg_stat_statements.track', 'enum', 'suset', '', STATISTICS,
     'Selects which statements pg_stat_statements counts: none, those of clients, or also those within DO.', 'top', 0, 0, 'none,top,all'),
    ('pg_stat_statements.track_planning', 'bool', 'suset', '', STATISTICS, 'Counts and times planning in pg_stat_statements.', 'off', 0, 0, None),
    ('pg_stat_statements.track_utility', 'bool', 'suset', '', STATISTICS,
     'Counts statements other than SELECT, INSERT, UPDATE, DELETE and MERGE in pg_stat_statements.', 'on', 0, 0, None),

    ('auto_explain.log_min_duration', 'integer', 'suset', 'ms', AUDIT,
     'Sets the execution time from which the plan of a statement is logged; -1 turns that off.', '-1', -1, 2147483647, None),
    ('auto_explain.log_analyze', 'bool', 'suset', '', AUDIT, 'Logs plans as EXPLAIN ANALYZE shows them.', 'off', 0, 0, None),
    ('auto_explain.log_buffers', 'bool', 'suset', '', AUDIT, 'Adds the use of pages to the plans of log_analyze.', 'off', 0, 0, None),
    ('auto_explain.log_wal', 'bool', 'suset', '', AUDIT, 'Adds the use of the write-ahead log to the plans of log_analyze.', 'off', 0, 0, None),
    ('auto_explain.log_timing', 'bool', 'suset', '', AUDIT, 'Adds the time of each node to the plans of log_analyze.', 'on', 0, 0, None),
    ('auto_explain.log_triggers', 'bool', 'suset', '', AUDIT, 'Has no effect: plans do not show the times of triggers.', 'off', 0, 0, None),
    ('auto_explain.log_verbose', 'bool', 'suset', '', AUDIT, 'Logs plans as EXPLAIN VERBOSE shows them.', 'off', 0, 0, None),
    ('auto_explain.log_settings', 'bool', 'suset', '', AUDIT, 'Adds the changed settings that affect planning to logged plans.', 'off', 0, 0, None),
    ('auto_explain.log_format', 'enum', 'suset', '', AUDIT, 'Selects the format of logged plans.', 'text', 0, 0, 'text,json,xml,yaml'),
    ('auto_explain.log_level', 'enum', 'suset', '', AUDIT, 'Selects the level at which plans are logged.',
     'log', 0, 0, 'debug5,debug4,debug3,debug2,debug1,debug,info,notice,warning,log'),
    ('auto_explain.log_nested_statements', 'bool', 'suset', '', AUDIT, 'Also logs the plans of statements within routines.', 'off', 0, 0, None),
    ('auto_explain.sample_rate', 'real', 'suset', '', AUDIT, 'Sets the fraction of statements whose plans may be logged.', '1', 0, 1, None),

    ('compatibility_level', 'enum', 'user', '', 'Version and Platform Compatibility / Other Platforms and Clients',
     'Selects the release of RustDB whose defaults apply where releases differ. An upgrade sets it.', '0.6', 0, 0, '0.3,0.4,0.5,0.6'),
    ('postgres_version', 'enum', 'user', '', 'Version and Platform Compatibility / Other Platforms and Clients',
     'Selects the version of PostgreSQL that the server reports, and whose catalogs it shows.', '15', 0, 0,
     '15,16,17,18'),
    ('extension_directory', 'string', 'sighup', '', 'File Locations',
     'Sets the directory with the control files and scripts of further extensions; empty is none.', '', 0, 0, None),
    ('cron.database_name', 'string', 'sighup', '', JOBS, 'Names the only database whose jobs run; empty is all.', '', 0, 0, None),
    ('cron.enable_superuser_jobs', 'bool', 'sighup', '', JOBS, 'Allows jobs of superusers.', 'on', 0, 0, None),
    ('cron.host', 'string', 'sighup', '', JOBS, 'Names the server on which jobs run, which must be this one.', 'localhost', 0, 0, None),
    ('cron.launch_active_jobs', 'bool', 'sighup', '', JOBS, 'Starts the jobs of pg_cron when they are due.', 'on', 0, 0, None),
    ('cron.log_run', 'bool', 'sighup', '', JOBS, 'Records each run of a job in cron.job_run_details.', 'on', 0, 0, None),
    ('cron.log_statement', 'bool', 'sighup', '', JOBS, 'Logs the command and the outcome of each run of a job.', 'off', 0, 0, None),
    ('cron.max_running_jobs', 'integer', 'sighup', '', JOBS, 'Sets how many jobs run at the same time.', '32', 1, 1000, None),
    ('cron.timezone', 'string', 'sighup', '', JOBS, 'Sets the time zone of the schedules of jobs.', 'GMT', 0, 0, None),
    ('cron.use_background_workers', 'bool', 'sighup', '', JOBS,
     'Keeps the number of running jobs below max_worker_processes.', 'off', 0, 0, None),

    ('hnsw.ef_search', 'integer', 'user', '', CLIENT, 'Trades time for recall in the searches of hnsw indexes.', '40', 1, 1000, None),
    ('hnsw.iterative_scan', 'enum', 'user', '', CLIENT, NO_SEARCH_LIMIT, 'off', 0, 0, 'off,relaxed_order,strict_order'),
    ('hnsw.max_scan_tuples', 'integer', 'user', '', CLIENT, NO_SEARCH_LIMIT, '20000', 1, 2147483647, None),
    ('hnsw.scan_mem_multiplier', 'real', 'user', '', CLIENT, NO_SEARCH_LIMIT, '1', 1, 1000, None),
    ('ivfflat.iterative_scan', 'enum', 'user', '', CLIENT, NO_SEARCH_LIMIT, 'off', 0, 0, 'off,relaxed_order'),
    ('ivfflat.max_probes', 'integer', 'user', '', CLIENT, NO_SEARCH_LIMIT, '32768', 1, 32768, None),
    ('ivfflat.probes', 'integer', 'user', '', CLIENT, 'Trades time for recall in the searches of ivfflat indexes.', '1', 1, 32768, None),

    ('isn.weak', 'bool', 'user', '', CLIENT, 'Accepts product numbers with a wrong check digit, and marks them.',
     'off', 0, 0, None),

    ('pg_trgm.similarity_threshold', 'real', 'user', '', CLIENT, 'Sets the threshold of the operator %.', '0.3', 0, 1, None),
    ('pg_trgm.word_similarity_threshold', 'real', 'user', '', CLIENT, 'Sets the threshold of the operators <% and %>.', '0.6', 0, 1, None),
    ('pg_trgm.strict_word_similarity_threshold', 'real', 'user', '', CLIENT, 'Sets the threshold of the operators <<% and %>>.',
     '0.5', 0, 1, None),

    ('role_memory_limit', 'integer', 'suset', 'kB', MEMORY, 'Sets how much memory all sessions of a role may use together; 0 is no limit.',
     '0', 0, 2**40, None),
    ('role_max_statements', 'integer', 'suset', '', 'Resource Usage / Asynchronous Behavior',
     'Sets how many statements of a role run at the same time; 0 is any number.', '0', 0, 262143, None),

    ('buffer_pool_size', 'integer', 'sighup', 'kB', MEMORY, 'Sets the size of the buffer pool, a hard limit.', '262144', 2048, 2**40, None),
    ('buffer_eviction', 'enum', 'postmaster', '', MEMORY, 'Selects which page leaves the buffer pool when another needs room.',
     'clock', 0, 0, 'clock,sampled_lru,random'),
    ('buffer_write_strategy', 'enum', 'postmaster', '', 'Resource Usage / Background Writer', 'Selects when changed pages are written to the data file.',
     'write_back', 0, 0, 'write_back,write_behind,write_through'),
    ('write_behind_delay', 'integer', 'sighup', 'ms', 'Resource Usage / Background Writer',
     'Sets how often all changed pages are written, unless the strategy is write_back.', '1000', 100, 3600000, None),
    ('freeze_after', 'integer', 'sighup', 'ms', 'Resource Usage / Background Writer',
     'Sets how long rows that were loaded in bulk stay unchanged before they are encoded by column; other rows wait 60 times as long. -1 turns it off, and 0 is for tests.',
     '5000', -1, 3600000, None),
    ('memory_limit', 'integer', 'sighup', 'kB', MEMORY, 'Sets the limit of all memory but the buffer pool.', '1048576', 65536, 2**40, None),
    ('notify_queue_memory', 'integer', 'postmaster', 'kB', MEMORY,
     'Sets how much memory notifications may take that listeners have not read yet.', '262144', 64, 2**40, None),
    ('undo_memory', 'integer', 'postmaster', 'kB', MEMORY, 'Sets how much of the undo records is kept in memory.', '65536', 4096, 2**40, None),
    ('read_set_memory', 'integer', 'postmaster', 'kB', MEMORY,
     'Sets how much a serializable transaction records of its reads before it joins neighbouring keys into ranges.', '1024', 16, 2**20, None),
    ('max_event_store_size', 'integer', 'sighup', 'MB', WRITE,
     'Sets how much the stored changes of rows may take, up to a quarter of the disk. Beyond it the largest holder loses some.', '10240', 1, 2**30, None),
    ('undo_file_limit', 'integer', 'postmaster', 'MB', WRITE, 'Sets how much of the undo file old snapshots may take before the oldest is cancelled.', '65536', 1, 2**30, None),
    ('run_tokens', 'integer', 'sighup', '', 'Resource Usage / Asynchronous Behavior',
     'Sets how many statements compute at the same time; 0 is one for each processor.', '0', 0, 1024, None),
    ('shutdown_timeout', 'integer', 'sighup', 's', 'Connections and Authentication / Connection Settings',
     'Sets how long running statements may go on when the server is told to stop.', '30', 0, 86400, None),
    ('archive_directory', 'string', 'sighup', '', 'Write-Ahead Log / Archiving',
     'Sets the directory or s3:// address that receives the write-ahead log; empty turns archiving off.', '', 0, 0, None),
    ('backup_check', 'bool', 'sighup', '', 'Write-Ahead Log / Archiving',
     'Reads the scheduled backups and the archive back after each backup.', 'on', 0, 0, None),
    ('backup_directory', 'string', 'sighup', '', 'Write-Ahead Log / Archiving',
     'Sets the directory or s3:// address that receives the scheduled backups.', '', 0, 0, None),
    ('backup_full_interval', 'integer', 'sighup', 's', 'Write-Ahead Log / Archiving',
     'Sets the age of the last full backup at which a scheduled backup is full again.', '604800', 0, 2147483647, None),
    ('backup_retention', 'integer', 'sighup', 's', 'Write-Ahead Log / Archiving',
     'Sets how far back the scheduled backups and the archive reach; 0 keeps all.', '0', 0, 2147483647, None),
    ('backup_schedule', 'string', 'sighup', '', 'Write-Ahead Log / Archiving',
     'Sets when the server takes backups, as in a crontab and in UTC; empty is never.', '', 0, 0, None),
    ('s3_addressing_style', 'string', 'sighup', '', 'File Locations',
     'Selects where a request names its bucket: path, or virtual for the host.', '', 0, 0, None),
    ('s3_ca_file', 'string', 'sighup', '', 'File Locations',
     'Sets the file of the certificate authorities for object storage.', '', 0, 0, None),
    ('s3_credentials_file', 'string', 'sighup', '', 'File Locations',
     'Sets the file with the access key for object storage.', '', 0, 0, None),
    ('s3_endpoint', 'string', 'sighup', '', 'File Locations',
     'Sets the URL of the service behind s3:// addresses.', '', 0, 0, None),
    ('s3_region', 'string', 'sighup', '', 'File Locations',
     'Sets the region of the service behind s3:// addresses.', '', 0, 0, None),
    ('s3_server_side_encryption', 'string', 'sighup', '', 'File Locations',
     'Asks the service to encrypt new objects, such as with AES256 or aws:kms.', '', 0, 0, None),
    ('s3_sse_kms_key_id', 'string', 'sighup', '', 'File Locations',
     'Sets the key with which the service encrypts new objects.', '', 0, 0, None),
    ('s3_storage_class', 'string', 'sighup', '', 'File Locations',
     'Sets the storage class of new objects, such as STANDARD_IA.', '', 0, 0, None),
    ('direct_io', 'bool', 'postmaster', '', WRITE, 'Reads and writes data files past the page cache of the operating system, where it can.', 'on', 0, 0, None),
    ('io_uring', 'bool', 'postmaster', '', WRITE,
     'Uses io_uring, where the kernel allows it, for batches of pages and for the sockets of many clients at once.', 'on', 0, 0, None),
    ('log_format', 'enum', 'postmaster', '', LOG,
     'Sets the form of log lines; auto is postgresql if log_line_prefix or log_destination is set, and else text.',
     'auto', 0, 0, 'text,json,postgresql,auto'),
    ('log_file', 'string', 'postmaster', '', LOG, 'Sets the file that the log is appended to; empty is the standard error output.', '', 0, 0, None),
    ('debug_execution', 'enum', 'suset', '', 'Developer Options',
     'Makes statements run as they rarely do, to test them: two rows at a time, with all hashes equal, with files in place of memory, or all of that.',
     'normal', 0, 0, 'normal,small_vectors,equal_hashes,files,all'),
    ('debug_estimate_scale', 'real', 'user', '', 'Developer Options',
     'Multiplies the rows that the planner expects of each condition, join and grouping, to test plans under wrong estimates.',
     '1', 0.000001, 1000000, None),
    ('debug_threshold_divisor', 'integer', 'user', '', 'Developer Options',
     'Divides the sizes from which the planner and the executor change their methods, to test those on small tables.', '1', 1, 1000000, None),
    ('safe_mode', 'bool', 'postmaster', '', 'Error Handling',
     'Starts without projections, scheduled jobs, subscriptions, automatic ANALYZE and freezing.', 'off', 0, 0, None),
    ('debug_groups', 'integer', 'postmaster', '', 'Developer Options',
     'Runs this many groups without replicas in a single server, to test shards.', '1', 1, 8, None),
    ('debug_distribute', 'bool', 'suset', '', 'Developer Options',
     'Distributes each new table that allows it, to test shards.', 'off', 0, 0, None),
    ('debug_machine_root', 'string', 'postmaster', '', 'Developer Options',
     'Names a directory whose proc and sys stand in for those of the machine, to test automatic sizes.', '', 0, 0, None),
    ('debug_skip_validation', 'bool', 'suset', '', 'Developer Options',
     'Commits serializable transactions unchecked, to prove that tests notice. Only in builds with slow checks.', 'off', 0, 0, None),
    ('as_of', 'string', 'user', '', CLIENT, 'Shows tables as they were at a time or log position; empty is the present.', '', 0, 0, None),
    ('event_triggers', 'bool', 'superuser', '', CLIENT, 'Lets event triggers fire.', 'on', 0, 0, None),
    ('createrole_self_grant', 'string', 'user', '', CLIENT,
     'Lists the options, of set and inherit, with which a role with limited CREATEROLE joins the roles that it creates.', '', 0, 0, None),
    ('slot_row_security', 'bool', 'user', '', CLIENT,
     'Lets row-level security filter the changes of a replication slot; otherwise a hidden row is an error.', 'off', 0, 0, None),
    ('transaction_timeout', 'integer', 'user', 'ms', CLIENT, 'Ends a session whose transaction lasts this long; 0 is never.', '0', 0, 2147483647, None),
]
OF_LATER_MINORS = [  # PostgreSQL 15's that the installed minor release may lack
    ('composite_type_mismatch', 'enum', 'superuser', '', 'Developer Options',
     NO_EFFECT, 'error', 0, 0, 'error,warn,disabled'),
    ('output_plugin_libraries', 'string', 'superuser', '', 'Replication / Sending Servers',
     NO_EFFECT, 'pgoutput, test_decoding', 0, 0, None),
]
HIDDEN = [  # PostgreSQL's that its own pg_settings does not show
    ('default_with_oids', 'bool', 'user', '', 'Version and Platform Compatibility / Previous PostgreSQL Versions',
     'Is always off; old dumps set it.', 'off', 0, 0, None),
    ('is_superuser', 'bool', 'internal', '', 'Preset Options', 'Is on while the session acts as a superuser.', 'off', 0, 0, None),
    ('role', 'string', 'user', '', 'Ungrouped', 'Names the role that SET ROLE has chosen.', 'none', 0, 0, None),
    ('session_authorization', 'string', 'user', '', 'Ungrouped', 'Names the role that session_user returns.', None, 0, 0, None),
    ('seed', 'real', 'user', '', 'Ungrouped', 'Makes random() repeatable, as setseed does.', '0', -1, 1, None),
]
HEAD = """/*
 * settings/settings.def: SETTING(name, type, context, unit, category, description, boot value, min, max, words of an enum, reported, inert,
 * secret, AFFECTS_PLANS or false). DOTTED_SETTING(prefix, name, ...) is the same for a parameter prefix.name.
 * Written by tools/gen_settings.py from a PostgreSQL 15. Do not edit.
 */
"""


def c(text):
    return 'NULL' if text is None else json.dumps(text, ensure_ascii=True)


def psql(sql):
    done = subprocess.run(['psql', '-X', '-A', '-t', '-q', '-c', sql], check=True, capture_output=True, text=True)
    return done.stdout.splitlines()


def query():
    sql = """select to_jsonb(s) from (select name, vartype, context, coalesce(unit, '') unit, category, boot_val,
             coalesce(min_val, '0') min_val, coalesce(max_val, '0') max_val, enumvals from pg_settings order by lower(name)) s"""
    return [json.loads(line) for line in psql(sql)]


def description(name: str, context: str) -> str:
    if name in LIVE:
        return LIVE[name]
    if name in LIMITED:
        return 'Has no effect, and refuses values that would need one. ' + LIMITED[name][1]
    return "Shows a fixed value for PostgreSQL's clients, which says nothing about this server." if context == 'internal' else NO_EFFECT


def main():
    rows = []
    shown_to_all = set(psql('begin; create role plain; set local role plain; select name from pg_settings; rollback'))
    for s in query():
        name = s['name']
        words = ','.join(s['enumvals']) if s['enumvals'] else None
        rows.append((name, s['vartype'], CONTEXTS.get(name, s['context']), s['unit'], s['category'], description(name, s['context']), FIXED.get(name, s['boot_val']),
                     s['min_val'], s['max_val'], words, name in REPORT, name not in LIVE,
                     name not in shown_to_all))
    known = {row[0] for row in rows}
    rows += [(*own, own[0] in REPORT, own[0] in OWN_INERT or own[5] == NO_SEARCH_LIMIT, own[0] in SECRET)
             for own in OWN + HIDDEN + OF_LATER_MINORS if own[0] not in known]
    rows = [(*r[:7], FIXED[r[0]], FIXED[r[0]], *r[9:]) if r[0] in ('server_version_num', 'block_size') else r for r in rows]
    rows.sort(key=lambda r: r[0].lower())
    contexts = {'superuser-backend': 'SU_BACKEND', 'superuser': 'SUSET'}
    with open(os.path.join(ROOT, 'src', 'settings', 'settings.def'), 'w', encoding='ascii') as out:
        out.write(HEAD)
        for name, kind, context, unit, category, text, boot, low, high, words, report, inert, secret in rows:
            context = contexts.get(context, context.upper())
            head = 'DOTTED_SETTING(' + name.replace('.', ', ') if '.' in name else 'SETTING(' + name
            out.write(f'{head}, SETTING_{kind.upper()}, SETTING_{context}, {c(unit)}, {c(category)}, {c(text)}, {c(boot)}, '
                      f'{float(low)!r}, {float(high)!r}, {c(words)}, {str(report).lower()}, {str(inert).lower()}, '
                      f'{str(secret).lower()}, {"AFFECTS_PLANS" if name in AFFECTS_PLANS else "false"})\n')


if __name__ == '__main__':
    main()
