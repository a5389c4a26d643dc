/*
 * sysinfo/sysinfo_int.h: what the functions of this folder share. Private.
 */
#ifndef RDB_SYSINFO_INT_H
#define RDB_SYSINFO_INT_H

#include "sysinfo/call.h"
#include "types/array/array.h"

bool sys_follows(const SysRow *r);        /* Is this node a follower? (transaction.c) */
STATUS sys_refuse_in_recovery(SysRow *r); /* 55000 there, for the functions that control the log */
STATUS sys_file_settings(FnCtx *fx, SrfState *state, const void *const *values); /* of pg_file_settings (hba.c) */
STATUS sys_hba_rules(FnCtx *fx, SrfState *state, const void *const *values); /* rows of pg_hba_file_rules (hba.c) */
STATUS sys_backup_progress(FnCtx *fx, SrfState *state); /* for pg_stat_progress_basebackup (backups.c) */

/* The tables of all files, for register.c. */
typedef struct SysList {
    const KernelDef *kernels;
    uint32_t n_kernels;
    const SrfDef *srfs;
    uint32_t n_srfs;
} SysList;
extern const SysList sys_archiver_list;
extern const SysList sys_ddl_event_list;
extern const SysList sys_audit_list;
extern const SysList sys_current_ctid_list;
extern const SysList sys_encryption_list;
extern const SysList sys_foreign_list;
extern const SysList sys_visible_list, sys_describe_list, sys_names_list, sys_definition_list, sys_function_list,
    sys_privilege_list, sys_session_list, sys_size_list, sys_statistics_list, sys_transaction_list, sys_rows_list,
    sys_random_list, sys_notify_list, sys_sequence_list, sys_advisory_list, sys_trigger_list, sys_upgrade_list;
extern const SysList sys_statements_list, sys_extensions_list;
extern const SysList sys_partition_list, sys_joint_statistics_list, sys_publication_list, sys_not_null_list;
extern const SysList sys_collation_list, sys_large_object_list;
extern const SysList sys_resources_list;
extern const SysList sys_backends_list, sys_directory_list, sys_reshape_list;
extern const SysList sys_backups_list;
extern const SysList sys_credentials_list;
extern const SysList sys_roles_list;
extern const SysList sys_object_address_list, sys_type_input_list, sys_restore_statistics_list;
extern const SysList sys_wait_events_list;
extern const SysList sys_index_property_list, sys_index_upkeep_list;

/* The row of a catalog table with this key (OID, and the one after it); values NULL: there is none. */
STATUS sys_find(SysRow *r, CatIndexNo index, Oid oid, CatRow *out_row);
STATUS sys_find2(SysRow *r, CatIndexNo index, HeapValue a, HeapValue b, CatRow *out_row);
/* An array value as the catalog keeps it; n = 0 for NULL. */
void sys_array_of(const HeapValue *v, ArrayView *out);
STATUS sys_set_array(SysRow *r, ArrayBuilder *b);

/* May the current role see what this session does? (rows.c) */
STATUS sys_may_watch(SysRow *r, const SysActivity *a, bool *out_may);

/* ---- texts that several functions show ---- */

STATUS sys_put_type(SysRow *r, Oid type, StrBuf *sb);
/* "schema.name" with quotes. */
STATUS sys_put_qualified(SysRow *r, Oid schema, Str name, StrBuf *sb);
/* FOR VALUES ... of a partition, as the result. */
STATUS sys_put_partition_bound(SysRow *r, Str bound, Oid table);
STATUS sys_put_role(SysRow *r, Oid role, StrBuf *sb);
/* A stored expression that names no columns. */
STATUS sys_put_expression(SysRow *r, Str text, StrBuf *sb);
/* Takes the next of a list of SQL expressions: up to a comma that stands in no parentheses and no quotes. */
Str sys_next_expression(Str *io);

#endif
