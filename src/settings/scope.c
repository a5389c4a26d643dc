/*
 * settings/scope.c: see scope.h. docs/cluster/CLUSTER_SETTINGS.md lists the parameters of a node.
 */
#include "settings/scope.h"

SettingScope setting_scope(SettingId id)
{
    ASSERT(id < SETTING_COUNT);
    switch (id) {
    /* Addresses. */
    case SETTING_cluster_client_address:
    case SETTING_cluster_listen_address:
    case SETTING_cluster_zone:
    case SETTING_listen_addresses:
    case SETTING_port:
    case SETTING_unix_socket_directories:
    case SETTING_unix_socket_group:
    case SETTING_unix_socket_permissions:
    /* The size of the machine, and its kernel. */
    case SETTING_buffer_pool_size:
    case SETTING_direct_io:
    case SETTING_io_uring:
    case SETTING_max_files_per_process:
    case SETTING_max_parallel_workers:
    case SETTING_max_worker_processes:
    case SETTING_memory_limit:
    case SETTING_notify_queue_memory:
    case SETTING_read_set_memory:
    case SETTING_run_tokens:
    case SETTING_shared_buffers:
    case SETTING_undo_file_limit:
    case SETTING_undo_memory:
    /* Local files. */
    case SETTING_config_file:
    case SETTING_data_directory:
    case SETTING_hba_file:
    case SETTING_log_file:
    case SETTING_log_file_mode:
    case SETTING_log_format:
    case SETTING_ssl_cert_file:
    case SETTING_ssl_dh_params_file:
    case SETTING_ssl_key_file:
    /* What may hold a key or a password. */
    case SETTING_encryption_key_command:
    case SETTING_encryption_key_file:
    case SETTING_primary_conninfo:
    case SETTING_ssl_passphrase_command:
    /* Repairs and tests. */
    case SETTING_debug_groups:
    case SETTING_debug_machine_root:
    case SETTING_ignore_checksum_failure:
    case SETTING_safe_mode:
    case SETTING_zero_damaged_pages: return SCOPE_NODE;
    case SETTING_extension_directory:
    case SETTING_s3_ca_file:
    case SETTING_s3_credentials_file:
    case SETTING_ssl:
    case SETTING_ssl_ca_file:
    case SETTING_ssl_crl_dir:
    case SETTING_ssl_crl_file: return SCOPE_NODE_COMPARED;
    default: return setting_defs[id].context == SETTING_INTERNAL ? SCOPE_NODE : SCOPE_CLUSTER;
    }
}

bool setting_is_shared(SettingId id)
{
    return id != SETTING_COUNT && setting_scope(id) == SCOPE_CLUSTER;
}
