/*
 * sysinfo/sysinfo_int.h: how the functions of this folder are written. Private.
 *
 * A function here looks things up in the catalog, row by row, so it is written for one row: it reads r->args and leaves its result in
 * r->value (fixed types), r->text (strings), or through sys_null and sys_set_array. SYS_FN makes a kernel of it.
 */
#ifndef RDB_SYSINFO_INT_H
#define RDB_SYSINFO_INT_H

#include "base/try.h"
#include "sysinfo/sysinfo.h"
#include "types/array/array.h"

typedef struct SysRow {
    FnCtx *fx;
    Ctx *cx; /* cx->arena is scratch of this row */
    SysSession *session;
    CatView *view;
    const void *args[FN_CALL_ARGS]; /* physical values, NULL = NULL (never in strict functions) */
    unsigned n_args;
    union {
        uint8_t b; /* boolean, "char" */
        int32_t i32;
        uint32_t oid;
        int64_t i64;
        double f64;
        StrView str;
    } value;
    StrBuf text;
    bool is_null;
    bool is_view; /* value.str is the result, not text */
    Arena *heap;  /* what value.str points to */
} SysRow;

/* Runs fn for each row of a batch, with the rights of current_user. */
typedef Status SysFn(SysRow *r);
STATUS sys_run(SysFn *fn, FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out);
/*
 * The same, but in a foreign key's action with the rights of the table's owner. An administrator can put any call into
 * a superuser's table, so this is only for functions that give no more than pg_regular has.
 */
STATUS sys_run_as_owner(SysFn *fn, FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out);
/* sys_run for a function whose result is SQL text, which the client reads by standard_conforming_strings. */
STATUS sys_run_for_sql(SysFn *fn, FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out);
/* Fills what does not depend on a row; 0A000 outside of a session. Also for set-returning functions, which have no results in r. */
STATUS sys_begin(FnCtx *fx, SysRow *r);
bool sys_follows(const SysRow *r);        /* Is this node a follower? (transaction.c) */
STATUS sys_refuse_in_recovery(SysRow *r); /* 55000 there, for the functions that control the log */
STATUS sys_file_settings(FnCtx *fx, SrfState *state, const void *const *values); /* of pg_file_settings (hba.c) */
STATUS sys_hba_rules(FnCtx *fx, SrfState *state, const void *const *values); /* rows of pg_hba_file_rules (hba.c) */
STATUS sys_backup_progress(FnCtx *fx, SrfState *state); /* for pg_stat_progress_basebackup (backups.c) */

/* Begins the definition of name_row(SysRow *r), and makes the kernel `name` of it. */
#define SYS_FN(name) SYS_KERNEL(name, sys_run)
#define SYS_FN_AS_OWNER(name) SYS_KERNEL(name, sys_run_as_owner)
#define SYS_SQL_FN(name) SYS_KERNEL(name, sys_run_for_sql)
#define SYS_KERNEL(name, run)                                                                                          \
    static Status name##_row(SysRow *r);                                                                               \
    static Status name(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)             \
    {                                                                                                                  \
        return run(name##_row, fx, args, sel, n, out);                                                                 \
    }                                                                                                                  \
    static Status name##_row(SysRow *r)
/* Rows of a table of kernels: source name, kernel, and optionally properties. SYS_F4: the kernel came with format 4. */
#define SYS(prosrc, ...)                                                                                               \
    {                                                                                                                  \
        .src = (prosrc), .kernel = __VA_ARGS__                                                                         \
    }
#define SYS_F4(prosrc, ...) SYS(prosrc, __VA_ARGS__, .since_format = 4)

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
extern const SysList sys_encryption_list;
extern const SysList sys_visible_list, sys_describe_list, sys_names_list, sys_definition_list, sys_function_list,
    sys_privilege_list, sys_session_list, sys_size_list, sys_statistics_list, sys_transaction_list, sys_rows_list,
    sys_random_list, sys_notify_list, sys_sequence_list, sys_advisory_list, sys_trigger_list, sys_upgrade_list;
extern const SysList sys_statements_list, sys_extensions_list, sys_page_statistics_list;
extern const SysList sys_partition_list, sys_joint_statistics_list, sys_publication_list;
extern const SysList sys_collation_list, sys_large_object_list;
extern const SysList sys_resources_list;
extern const SysList sys_backends_list, sys_directory_list, sys_reshape_list;
extern const SysList sys_backups_list;
extern const SysList sys_credentials_list;
extern const SysList sys_roles_list;
extern const SysList sys_object_address_list, sys_type_input_list, sys_restore_statistics_list;
extern const SysList sys_wait_events_list;
extern const SysList sys_index_property_list, sys_index_upkeep_list;

/* ---- arguments and results ---- */

static inline Oid sys_oid(const SysRow *r, unsigned i)
{
    return *(const Oid *)r->args[i];
}
static inline int32_t sys_i32(const SysRow *r, unsigned i)
{
    return *(const int32_t *)r->args[i];
}
static inline int64_t sys_i64(const SysRow *r, unsigned i)
{
    return *(const int64_t *)r->args[i];
}
static inline bool sys_bool(const SysRow *r, unsigned i)
{
    return *(const uint8_t *)r->args[i] != 0;
}
static inline Str sys_str(const SysRow *r, unsigned i)
{
    return strview_str(r->args[i]);
}
static inline Status sys_null(SysRow *r)
{
    r->is_null = true;
    return ST_OK;
}
static inline Status sys_fail(SysRow *r, Status st, const char *what)
{
    return err_set(r->cx->err, st, "%s", what);
}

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
