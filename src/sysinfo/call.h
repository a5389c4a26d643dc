/*
 * sysinfo/call.h: how a function that needs the session or the catalog is written.
 *
 * It looks things up row by row, so it is written for one row: it reads r->args and leaves its result in r->value
 * (fixed types), r->text (strings), or through sys_null and sys_set_array. SYS_FN makes a kernel of it.
 */
#ifndef RDB_SYSINFO_CALL_H
#define RDB_SYSINFO_CALL_H

#include "base/try.h"
#include "sysinfo/sysinfo.h"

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

/* Computes the result for one row. */
typedef Status SysFn(SysRow *r);
/* Runs `fn` for each selected row of a batch, with the rights of current_user, and stores the results in `out`. */
STATUS sys_run(SysFn *fn, FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out);
/*
 * Runs `fn` for each row as sys_run does, but in a foreign key's action with the rights of the table's owner. An
 * administrator can put any call into a superuser's table, so this is only for functions that give no more than
 * pg_regular has.
 */
STATUS sys_run_as_owner(SysFn *fn, FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out);
/*
 * Runs `fn` as sys_run does, for a function whose result is SQL text. The text is adapted to the client's
 * standard_conforming_strings.
 */
STATUS sys_run_for_sql(SysFn *fn, FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out);
/* Fills what does not depend on a row; 0A000 without a session. Set-returning functions leave no results in r. */
STATUS sys_begin(FnCtx *fx, SysRow *r);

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

/* ---- arguments and results ---- */

/* Returns argument `i` as an OID. As for the other getters, it must not be NULL. */
static inline Oid sys_oid(const SysRow *r, unsigned i)
{
    return *(const Oid *)r->args[i];
}
/* Returns argument `i` as an integer. */
static inline int32_t sys_i32(const SysRow *r, unsigned i)
{
    return *(const int32_t *)r->args[i];
}
/* Returns argument `i` as a bigint. */
static inline int64_t sys_i64(const SysRow *r, unsigned i)
{
    return *(const int64_t *)r->args[i];
}
/* Returns argument `i` as a boolean. */
static inline bool sys_bool(const SysRow *r, unsigned i)
{
    return *(const uint8_t *)r->args[i] != 0;
}
/* Returns argument `i` as a string. */
static inline Str sys_str(const SysRow *r, unsigned i)
{
    return strview_str(r->args[i]);
}
/* Makes the row's result NULL, and returns ST_OK. */
static inline Status sys_null(SysRow *r)
{
    r->is_null = true;
    return ST_OK;
}
/* Fails with the status `st` and the message `what`. */
static inline Status sys_fail(SysRow *r, Status st, const char *what)
{
    return err_set(r->cx->err, st, "%s", what);
}

/*
 * Opens the storage of the table or index that `argument` names, as text or OID. *out_table is the table, locked in
 * ACCESS SHARE mode, which the caller releases. Fails with 42809 if the relation has no storage or, with `needs_index`,
 * is not a B-tree index.
 */
STATUS sys_open_storage(const SysRow *r, const void *argument, bool needs_index, CatRelation **out_table,
                        StoreObject **out_object);

#endif
