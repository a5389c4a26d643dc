/*
 * contrib/pgrowlocks/pgrowlocks.c: lists the locked rows of a table, page by page.
 */
#include "access/ctid.h"
#include "base/map.h"
#include "base/sort.h"
#include "catalog/shard/whole.h"
#include "contrib/contrib.h"
#include "storage/object/shrink.h"
#include "sysinfo/call.h"
#include "txn/row_holders.h"
#include "types/array/array.h"
#include "types/extensions/extension.h"

enum { ROLE_STAT_SCAN_TABLES = 3377 };

typedef struct Scan {
    SysRow r;
    SrfState *state;
    CatRelation *table;
    RowHolders holders; /* of one page */
    U64Map pids;        /* transaction -> pid */
    bool lacks_memory;
    Arena row_arena;
} Scan;

static void note_pid(void *arg, const TxnInfo *info)
{
    Scan *scan = arg;
    scan->lacks_memory |= info->id.v != 0 && !u64map_put(&scan->pids, info->id.v, (uint64_t)info->pid);
}

/* The running transactions are listed again for one that has begun since. One that has ended gets the pid 0. */
static Status pid_of(Scan *scan, TxnId txn, int32_t *out_pid)
{
    uint64_t pid = 0;
    if (!u64map_get(&scan->pids, txn.v, &pid)) {
        scan->lacks_memory = !u64map_put(&scan->pids, txn.v, 0);
        TRY(txn_each(scan->r.cx, catalog_txns(scan->r.view->catalog), note_pid, scan));
        (void)u64map_get(&scan->pids, txn.v, &pid);
    }
    *out_pid = (int32_t)pid;
    return scan->lacks_memory ? ctx_nomem(scan->r.cx, sizeof pid) : ST_OK;
}

static StrView mode_of(TxnRowLock strength, bool has_changed)
{
    static const char *const modes[] = {[TXN_KEY_SHARE] = "For Key Share",
                                        [TXN_SHARE] = "For Share",
                                        [TXN_NO_KEY_UPDATE] = "For No Key Update",
                                        [TXN_UPDATE] = "For Update"};
    const char *mode = modes[strength] + (has_changed ? strlen("For ") : 0);
    return strview_make(mode, (uint32_t)strlen(mode));
}

/* Adds the row of `n` locks, which are sorted by transaction. Each transaction shows the strongest of its locks. */
static Status add_row(Scan *scan, uint32_t ordinal, const RowHolder *locks, size_t n)
{
    enum { XIDS, MODES, PIDS, ARRAYS };
    static const Oid types[ARRAYS] = {OID_XID, OID_TEXT, OID_INT4};
    ArrayBuilder builders[ARRAYS];
    StrView arrays[ARRAYS];
    arena_reset(&scan->row_arena);
    for (unsigned a = 0; a < ARRAYS; a++) {
        array_builder_init(&builders[a], &scan->row_arena, types[a]);
    }
    for (size_t i = 0; i < n;) {
        RowHolder held = locks[i];
        for (; i < n && locks[i].txn.v == held.txn.v; i++) {
            held.strength = locks[i].strength > held.strength ? locks[i].strength : held.strength;
            held.has_changed |= locks[i].has_changed;
        }
        const uint32_t xid = (uint32_t)held.txn.v;
        const StrView mode = mode_of(held.strength, held.has_changed);
        int32_t pid = 0;
        TRY(pid_of(scan, held.txn, &pid));
        if (!array_builder_add(&builders[XIDS], &xid, true) || !array_builder_add(&builders[MODES], &mode, true) ||
            !array_builder_add(&builders[PIDS], &pid, true)) {
            return ctx_nomem(scan->r.cx, sizeof mode);
        }
    }
    for (unsigned a = 0; a < ARRAYS; a++) {
        TRY(array_builder_finish(&builders[a], scan->r.cx, &scan->row_arena, &arrays[a]));
    }
    const uint64_t ctid = ctid_make(ordinal, tid_slot(locks[0].tid) + 1);
    const uint32_t oldest = (uint32_t)locks[0].txn.v;
    const bool is_shared = locks[0].txn.v != locks[n - 1].txn.v;
    return srf_add(scan->r.fx, scan->state,
                   (const void *[]){&ctid, &oldest, &is_shared, &arrays[XIDS], &arrays[MODES], &arrays[PIDS]});
}

static int by_slot_and_txn(const void *a, const void *b, void *arg)
{
    const RowHolder *x = a, *y = b;
    const int by_slot = (int)tid_slot(x->tid) - (int)tid_slot(y->tid);
    (void)arg;
    return by_slot != 0 ? by_slot : (x->txn.v > y->txn.v) - (x->txn.v < y->txn.v);
}

static Status add_page(Scan *scan, uint32_t ordinal, PageId page)
{
    Ctx *cx = scan->r.cx;
    RowHolders *h = &scan->holders;
    h->n = 0;
    TRY(txn_page_holders(cx, scan->r.view->txn, scan->table->table, page, h));
    TRY(sort_array(cx, h->v, h->n, sizeof *h->v, by_slot_and_txn, NULL));
    for (size_t first = 0, end = 0; first < h->n; first = end) {
        bool is_visible = false;
        while (end < h->n && tid_eq(h->v[end].tid, h->v[first].tid)) {
            end++;
        }
        TRY(txn_visible(cx, scan->r.view->txn, scan->table->table, h->v[first].tid, &is_visible));
        if (is_visible) {
            TRY(add_row(scan, ordinal, h->v + first, end - first));
        }
    }
    return ST_OK;
}

static Status check_table(SysRow *r, const CatRelation *table)
{
    bool is_monitor = false;
    if (table->partitioning != NULL) {
        const Status st = err_set(r->cx->err, ST_WRONG_OBJECT_TYPE, "\"%s\" is a partitioned table", table->name);
        err_detail(r->cx->err, "Partitioned tables do not contain rows.");
        return st;
    }
    if (table->kind != 'r' || table->table == NULL) {
        return err_set(r->cx->err, ST_WRONG_OBJECT_TYPE, "\"%s\" is not a table", table->name);
    }
    TRY(catalog_is_member(r->cx, r->view, r->session->role, ROLE_STAT_SCAN_TABLES, CAT_PRIVILEGED, &is_monitor));
    if (!is_monitor) {
        TRY(catalog_may_use(r->cx, r->view, table, ACL_SELECT));
    }
    return whole_require_table(r->cx, r->view, table, "pgrowlocks", "pg_locks shows who waits for a row.");
}

static Status add_table(Scan *scan)
{
    ReadAhead ahead = {0};
    TRY(check_table(&scan->r, scan->table));
    StoreObject *object = txn_table_object(scan->table->table);
    for (uint32_t ordinal = 0, n = object_page_count(object); ordinal < n; ordinal++) {
        PageId page;
        TRY(ctx_poll(scan->r.cx));
        object_read_ahead(scan->r.cx, object, &ahead, ordinal);
        if (object_page_at(object, ordinal, &page)) {
            TRY(add_page(scan, ordinal, page));
        }
    }
    return ST_OK;
}

static Status locked_rows(FnCtx *fx, SrfState *state, const void *const *values)
{
    const ValueType regclass = value_type_of(OID_REGCLASS);
    Scan scan = {.state = state, .holders.budget = fx->cx->budget};
    Oid oid = 0;
    TRY(sys_begin(fx, &scan.r));
    TRY(type_in(fx, &regclass, strview_str(values[0]), fx->arena, &oid));
    TRY(catalog_open_oid(fx->cx, scan.r.view, oid, LOCK_ACCESS_SHARE, &scan.table));
    u64map_init(&scan.pids, fx->cx->budget);
    arena_init(&scan.row_arena, fx->cx->budget, 4096);
    const Status st = add_table(&scan);
    arena_done(&scan.row_arena);
    u64map_done(&scan.pids);
    VEC_DONE(&scan.holders);
    catalog_release(scan.table);
    return st;
}

static Status register_sql(Ctx *cx, Engine *e)
{
    static const SrfDef srf = {
        .fn = EXTENSION_OID(EXTENSION_pgrowlocks, BLOCK_FUNCTIONS, 0), .rows = locked_rows, .flags = FN_READS_SESSION};
    (void)cx;
    registry_add_srfs(parts_registry(e), &srf, 1);
    return ST_OK;
}

const Contrib pgrowlocks_contrib = {.part.steps[STEP_REGISTER] = register_sql};
