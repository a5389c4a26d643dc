/*
 * sysinfo/statements.c: the functions of the extension pg_stat_statements, version 1.10.
 */
#include "sysinfo/statements.h"

#include <math.h>

#include "catalog/extension/members.h"
#include "sysinfo/groups.h"
#include "sysinfo/sysinfo_int.h"
#include "types/array/array.h"
#include "types/numeric/numeric.h"

/*
 * Positions in the function's result. The columns between them count what does not happen here or is not counted. They
 * are 0 and never NULL, because monitors read them into plain integers and add them up.
 */
enum {
    COLUMN_USERID,
    COLUMN_DBID,
    COLUMN_TOPLEVEL,
    COLUMN_QUERYID,
    COLUMN_QUERY,
    COLUMN_PLANS,
    COLUMN_CALLS = COLUMN_PLANS + 6,
    COLUMN_ROWS = COLUMN_CALLS + 6,
    COLUMN_SHARED_BLKS_HIT,
    COLUMN_SHARED_BLKS_READ,
    COLUMN_TEMP_BLKS_WRITTEN = COLUMN_SHARED_BLKS_READ + 8,
    COLUMN_WAL_RECORDS = COLUMN_TEMP_BLKS_WRITTEN + 5,
    COLUMN_WAL_BYTES = COLUMN_WAL_RECORDS + 2,
    COLUMNS = COLUMN_WAL_BYTES + 9,
};

/* Total, least, most, mean and standard deviation. */
typedef struct TimeCells {
    double ms[5];
} TimeCells;

static void put_times(const StatementTimes *t, TimeCells *own, const void **cells)
{
    const double n = t->n > 0 ? (double)t->n : 1, mean = (double)t->total_us / n;
    const double variance = t->squares / n - mean * mean;
    const double us[] = {(double)t->total_us, (double)t->min_us, (double)t->max_us, mean,
                         variance > 0 ? sqrt(variance) : 0};
    cells[0] = &t->n;
    for (size_t i = 0; i < ARRAY_LEN(us); i++) {
        own->ms[i] = us[i] / 1000;
        cells[1 + i] = &own->ms[i];
    }
}

static Status add_row(SysRow *r, SrfState *state, const StatementRow *row, bool shows_text, bool may_see)
{
    static const uint64_t zero = 0; /* as a bigint and as a double precision */
    const uint64_t *counts = row->sums.counts;
    const uint64_t temp_blocks = (counts[USAGE_TEMP_BYTES] + PAGE_BYTES - 1) / PAGE_BYTES;
    const uint8_t is_top_level = row->key.is_nested == 0;
    const Str text = may_see ? row->text : STR_LIT("<insufficient privilege>");
    const StrView query = strview_make(text.p, (uint32_t)text.len);
    const void *cells[COLUMNS] = {&row->key.role, &row->key.database, &is_top_level,
                                  may_see ? &row->key.fingerprint : NULL, shows_text ? &query : NULL};
    TimeCells planning, execution;
    StrView wal_bytes;
    Num number;
    for (unsigned i = COLUMN_PLANS; i < COLUMNS; i++) {
        cells[i] = &zero;
    }
    put_times(&row->sums.plans, &planning, &cells[COLUMN_PLANS]);
    put_times(&row->sums.executions, &execution, &cells[COLUMN_CALLS]);
    TRY(num_from_i128(r->cx, r->cx->arena, (Int128)counts[USAGE_WAL_BYTES], 0, &number));
    TRY(num_to_view(r->cx, r->cx->arena, &number, &wal_bytes));
    cells[COLUMN_ROWS] = &row->sums.rows;
    cells[COLUMN_SHARED_BLKS_HIT] = &counts[USAGE_PAGES_HIT];
    cells[COLUMN_SHARED_BLKS_READ] = &counts[USAGE_PAGES_READ];
    cells[COLUMN_TEMP_BLKS_WRITTEN] = &temp_blocks;
    cells[COLUMN_WAL_RECORDS] = &counts[USAGE_WAL_RECORDS];
    cells[COLUMN_WAL_BYTES] = &wal_bytes;
    return srf_add(r->fx, state, cells);
}

static Status all_statements(FnCtx *fx, SrfState *state, const void *const *values)
{
    SysRow r;
    StatementRows rows = {0};
    bool sees_all = false;
    const bool shows_text = *(const uint8_t *)values[0] != 0;
    TRY(sys_begin(fx, &r));
    TRY(catalog_is_member(r.cx, r.view, r.view->role, ROLE_READ_ALL_STATS, CAT_PRIVILEGED, &sees_all));
    TRY(r.session->statement_stats->read(r.session->arg, r.cx, shows_text, &rows));
    if (r.session->groups != NULL) {
        TRY(r.session->groups->add_statements(r.session->arg, r.cx, shows_text, &rows));
    }
    for (size_t i = 0; i < rows.n; i++) {
        TRY(add_row(&r, state, &rows.v[i], shows_text, sees_all || rows.v[i].key.role == r.view->role));
    }
    return ST_OK;
}

static Status table_info(FnCtx *fx, SrfState *state, const void *const *values)
{
    SysRow r;
    (void)values;
    TRY(sys_begin(fx, &r));
    const StatementTableInfo info = r.session->statement_stats->info(r.session->arg);
    return srf_add(fx, state, (const void *[]){&info.evictions, &info.reset_us});
}

/* Is it the built-in function, or its alias in the schema of the extension? */
static Status is_reset_function(SysRow *r, const HeapValue *row, bool *out_is)
{
    const CatAddress address = {cat_table_defs[CAT_pg_proc].oid, cat_get_oid(&row[pg_proc_oid]), 0};
    const char *name = "";
    Oid extension = 0;
    bool is_trusted = false;
    TRY(catalog_extension_of(r->cx, r->view, address, &extension));
    if (extension != 0) {
        TRY(catalog_extension_name(r->cx, r->view, extension, &name));
    }
    TRY(catalog_is_member(r->cx, r->view, cat_get_oid(&row[pg_proc_proowner]), ROLE_ADMINISTRATOR, CAT_PRIVILEGED,
                          &is_trusted));
    *out_is = address.oid < OID_FIRST_NORMAL || (is_trusted && strcmp(name, "pg_stat_statements") == 0);
    return ST_OK;
}

/* PUBLIC has EXECUTE on both from the start, so only a grant to a role counts. */
static Status has_own_grant(SysRow *r, const HeapValue *acl, bool *io_has)
{
    const Str bytes = cat_get_str(acl);
    const StrView value = strview_make(bytes.p, (uint32_t)bytes.len);
    ArrayView items;
    array_view(&value, &items);
    for (uint32_t i = 0; i < items.n && !*io_has; i++) {
        StrView text;
        AclItem item;
        array_element(&items, i, &text);
        TRY(acl_item(r->cx, r->view, strview_str(&text), &item));
        if (item.grantee != 0 && (item.granted & ACL_EXECUTE) != 0) {
            TRY(catalog_is_member(r->cx, r->view, r->view->role, item.grantee, CAT_PRIVILEGED, io_has));
        }
    }
    return ST_OK;
}

static Status may_reset(SysRow *r, bool *out_may)
{
    const HeapValue name = cat_text("pg_stat_statements_reset");
    CatRowSet functions;
    TRY(catalog_is_member(r->cx, r->view, r->view->role, ROLE_ADMINISTRATOR, CAT_PRIVILEGED, out_may));
    TRY(cat_find(r->cx, r->view, pg_proc_proname_args_nsp_index, &name, 1, &functions));
    for (uint32_t i = 0; i < functions.n && !*out_may; i++) {
        const HeapValue *row = functions.rows[i].values;
        bool counts = false;
        TRY(is_reset_function(r, row, &counts));
        if (counts && row[pg_proc_proacl].state == HEAP_PRESENT) {
            TRY(has_own_grant(r, &row[pg_proc_proacl], out_may));
        }
    }
    return ST_OK;
}

SYS_FN(reset)
{
    bool may = false;
    TRY(may_reset(r, &may));
    if (!may) {
        return sys_fail(r, ST_INSUFFICIENT_PRIVILEGE, "permission denied for function pg_stat_statements_reset");
    }
    const StatementKey filter = {
        .role = sys_oid(r, 0), .database = sys_oid(r, 1), .fingerprint = (uint64_t)sys_i64(r, 2)};
    r->session->statement_stats->reset(r->session->arg, &filter);
    return r->session->groups != NULL ? r->session->groups->reset_statements(r->session->arg, r->cx, &filter) : ST_OK;
}

static const KernelDef kernels[] = {SYS("pg_stat_statements_reset", reset)};
static const SrfDef srfs[] = {{.fn = 15210, .rows = all_statements, .flags = FN_READS_SESSION},
                              {.fn = 15211, .rows = table_info, .flags = FN_READS_SESSION}};
const SysList sys_statements_list = {
    .kernels = kernels, .n_kernels = ARRAY_LEN(kernels), .srfs = srfs, .n_srfs = ARRAY_LEN(srfs)};
