/*
 * sysinfo/register.c: hands this module's functions to the registry.
 */
#include "sysinfo/files/directory.h"
#include "sysinfo/key_operators.h"
#include "sysinfo/keys/keys.h"
#include "sysinfo/sysinfo_int.h"
#include "types/registry_batch.h"

Status sysinfo_register(Registry *r, Error *err)
{
    static const SysList *const lists[] = {
        &sys_object_address_list,
        &sys_type_input_list,
        &sys_restore_statistics_list,
        &sys_partition_list,
        &sys_not_null_list,
        &sys_key_operators_list,
        &sys_joint_statistics_list,
        &sys_publication_list,
        &sys_archiver_list,
        &sys_audit_list,
        &sys_visible_list,
        &sys_describe_list,
        &sys_names_list,
        &sys_definition_list,
        &sys_manage_keys_list,
        &sys_seal_values_list,
        &sys_function_list,
        &sys_privilege_list,
        &sys_session_list,
        &sys_size_list,
        &sys_current_ctid_list,
        &sys_statistics_list,
        &sys_transaction_list,
        &sys_rows_list,
        &sys_sequence_list,
        &sys_random_list,
        &sys_advisory_list,
        &sys_ddl_event_list,
        &sys_encryption_list,
        &sys_backups_list,
        &sys_backends_list,
        &sys_directory_list,
        &sys_control_list,
        &sys_file_contents_list,
        &sys_log_files_list,
        &sys_reshape_list,
        &sys_notify_list,
        &sys_trigger_list,
        &sys_upgrade_list,
        &sys_credentials_list,
        &sys_statements_list,
        &sys_extensions_list,
        &sys_resources_list,
        &sys_roles_list,
        &sys_index_property_list,
        &sys_index_upkeep_list,
        &sys_foreign_list,
        &sys_wait_events_list,
        &sys_collation_list,
        &sys_large_object_list,
    };
    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        TRY(registry_enter_kernels(r, lists[i]->kernels, lists[i]->n_kernels, err));
        registry_add_srfs(r, lists[i]->srfs, lists[i]->n_srfs);
    }
    registry_resolve_kernels(r);
    return ST_OK;
}
