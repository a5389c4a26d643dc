/*
 * exec/scan/bitmap_scan.c: rows by way of a set of TIDs.
 *
 * Key idea: the sources (tid_source.h) are asked for all of their TIDs before the first row. The rows are then fetched in the order of
 * their pages, as the snapshot sees them. Every version that the snapshot sees had its index entries before the scan began, so the set
 * lacks none, whatever is changed or moved meanwhile.
 *
 * A row is rechecked against the source's condition if the source is not exact, or if the row comes from a whole page of a lossy set. A
 * pinned scan asks no source: its address is given, and it is rechecked too.
 *
 * A source cannot be paused. So during a turn (switch/meter.h) it is stopped once it has given more TIDs than the turn pays for, and
 * the next step starts it again with four times that allowance.
 */
#include "access/heap/rows_prefetch.h"
#include "base/minmax.h"
#include "base/testing/code_paths.h"
#include "base/try.h"
#include "exec/scan/lookup_ahead.h"
#include "exec/scan/scan.h"
#include "exec/scan/tid_source.h"
#include "exec/switch/meter.h"
#include "plan/cost/cost_model.h"
#include "txn/purge/page_tids.h"

enum { STRINGS_CHUNK_BYTES = 64 * 1024, CHUNK_STRINGS_BYTES = 4 << 20, ALLOWANCE_GROWTH = 4 };

typedef struct BitmapScan {
    ScanMap map;
    ReadWindow window;
    ScanMap lean; /* for rows that are not rechecked: without the columns that only the recheck reads */
    ScanFilter filter;
    TidRun source;
    TidSet set;
    uint64_t tids_exceeded; /* the largest allowance that was too small; 0 = none */
    size_t at;              /* next entry of the set */
    Tid *page_tids;         /* [HEAP_SLOTS_MAX] of the whole page being read; NULL until there is one */
    uint32_t page_at, n_page_tids;
    uint64_t marks[VECTOR_SIZE / 64]; /* rows of op->out to be rechecked */
    uint64_t fetched;                 /* rows since the start */
    uint32_t given, n;                /* rows of op->out: those that were given, all */
    bool started;
    bool by_index; /* the TIDs are not given, as by `ctid =` */
    bool exact;    /* the set's TIDs need no recheck */
    Arena strings; /* of this chunk */
} BitmapScan;

static Status open_lean_map(Op *op, BitmapScan *s)
{
    const bool *recheck_only = op->node->u.scan.source->recheck_only;
    ScanMap *lean = &s->lean;
    TRY(scan_map(op, &op->node->u.scan, lean));
    lean->n = 0;
    for (uint32_t i = 0; i < s->map.n; i++) {
        if (!recheck_only[s->map.column[i]]) {
            lean->physical[lean->n] = s->map.physical[i];
            lean->column[lean->n++] = s->map.column[i];
        }
    }
    return ST_OK;
}

static Status bitmap_open(Op *op)
{
    BitmapScan *s = op->state;
    const PhysicalScan *scan = &op->node->u.scan;
    arena_init(&s->strings, &op->exec->budget, STRINGS_CHUNK_BYTES);
    tid_set_init(&s->set, op);
    TRY(scan_map(op, scan, &s->map));
    TRY(open_lean_map(op, s));
    TRY(tid_run_open(op, scan->source, &s->source));
    TRY(scan_filter_open(op, scan, &s->filter));
    return op_new_chunk(op, op->node->types, op->node->n_columns, &op->out);
}

/* ---- addresses ---- */

/* Fills the set during a turn. If the turn does not pay for all TIDs, it leaves the set empty and the scan not started. */
static Status collect_in_turn(Op *op, BitmapScan *s)
{
    Exec *e = op->exec;
    const double paid = MIN(MAX(e->turn_end - meter_read(e), 0.0) / WORK_OF_COLLECTED_TID, (double)UINT32_MAX);
    const uint64_t least = MAX((uint64_t)op_threshold(op, TURN_STEP_TIDS), ALLOWANCE_GROWTH * s->tids_exceeded);
    const uint64_t allowed = MAX((uint64_t)paid, least);
    TidAllowance allowance = {.left = allowed};
    s->set.allowance = &allowance;
    const Status st = tid_run_collect(op, &s->source, &s->set);
    s->set.allowance = NULL;
    if (!allowance.is_exceeded || (st != ST_OK && st != ST_WOULD_BLOCK)) {
        return st;
    }
    COUNT_PATH(bitmap_started_again);
    tid_set_done(&s->set);
    s->tids_exceeded = MAX(allowed, (uint64_t)1);
    s->started = false;
    e->work += (double)allowed * WORK_OF_COLLECTED_TID;
    return ST_OK;
}

static Status start(Op *op, BitmapScan *s)
{
    const PhysicalScan *scan = &op->node->u.scan;
    const ExecPinned *pinned = scan_pinned(op, scan);
    s->started = true;
    s->at = 0;
    s->page_at = s->n_page_tids = 0;
    s->fetched = 0;
    s->exact = scan->source->exact && pinned == NULL;
    s->by_index = scan->source->kind != TID_SOURCE_CTID && pinned == NULL;
    relation_use(s->map.counts);
    if (pinned != NULL) {
        return tid_set_add(&s->set, &pinned->tid, pinned->tid.v != 0);
    }
    TRY(meter_is_running(op->exec) ? collect_in_turn(op, s) : tid_run_collect(op, &s->source, &s->set));
    s->exact = s->exact && !s->set.inexact;
    return tid_set_sort(&s->set);
}

static void prefetch_rows(const Op *op, const BitmapScan *s)
{
    const ScanMap *map = s->exact ? &s->lean : &s->map;
    rows_prefetch(object_store(txn_table_object(op->node->u.scan.relation->table)), s->set.v + s->at, s->set.n - s->at,
                  map->physical, map->n);
}

static void read_ahead(const Op *op, BitmapScan *s)
{
    const RowsWanted rows = scan_rows_wanted(&op->node->u.scan, &s->map);
    if (s->at == 0) {
        s->window = (ReadWindow){0};
    }
    rows_read_listed_ahead(op->exec->cx, &rows, s->set.v, s->set.n, s->at, &s->window);
}

static Status list_page(Op *op, BitmapScan *s, PageId page)
{
    Exec *e = op->exec;
    if (s->page_tids == NULL && (s->page_tids = ARENA_ARRAY(op_arena(op), Tid, HEAP_SLOTS_MAX)) == NULL) {
        return ctx_nomem(e->cx, HEAP_SLOTS_MAX * sizeof(Tid));
    }
    s->page_at = s->n_page_tids = 0;
    return scan_pass_damage(op, txn_page_tids(e->cx, e->env->txn, op->node->u.scan.relation->table, page, 0,
                                              HEAP_SLOTS_MAX, s->page_tids, &s->n_page_tids));
}

/* Returns the next TID of the set, expanding lossy pages, and whether it needs a recheck. It is TID_NONE at the end. */
static Status next_tid(Op *op, BitmapScan *s, Tid *out_tid, bool *out_recheck)
{
    *out_tid = TID_NONE;
    while (s->page_at == s->n_page_tids) {
        if (s->at == s->set.n) {
            return ST_OK;
        }
        if (s->at % ROWS_PREFETCHED == 0) {
            TRY(ctx_poll(op->exec->cx));
            prefetch_rows(op, s);
        }
        if (s->at == 0 || !page_eq(tid_page(s->set.v[s->at - 1]), tid_page(s->set.v[s->at]))) {
            read_ahead(op, s);
        }
        const Tid tid = s->set.v[s->at++];
        if (!tid_is_whole_page(tid)) {
            *out_tid = tid;
            *out_recheck = !s->exact;
            return ST_OK;
        }
        TRY(list_page(op, s, tid_page(tid)));
    }
    *out_tid = s->page_tids[s->page_at++];
    *out_recheck = true;
    return ST_OK;
}

/* ---- rows ---- */

static Status fetch_row(Op *op, BitmapScan *s, Tid tid, bool recheck, bool *out_found)
{
    const PhysicalScan *scan = &op->node->u.scan;
    for (uint32_t i = 0; !recheck && s->lean.n < s->map.n && i < s->map.n; i++) {
        if (scan->source->recheck_only[s->map.column[i]]) {
            vec_set_null(&op->out->columns[s->map.column[i]], s->n);
        }
    }
    return scan_fetch(op, scan, recheck ? &s->map : &s->lean, tid, &s->strings, op->out, s->n, out_found);
}

/* Fills op->out with the next visible rows of the set, and marks those that need a recheck. */
static Status fetch_rows(Op *op, BitmapScan *s)
{
    Chunk *out = op->out;
    TRY(s->started ? ST_OK : start(op, s));
    const uint32_t rows = scan_fetch_rows(op, &s->filter, s->fetched);
    s->given = s->n = 0;
    arena_reset(&s->strings);
    chunk_reset(out);
    memset(s->marks, 0, sizeof s->marks);
    while (s->n < rows && (s->n == 0 || s->strings.total_bytes < op_threshold(op, CHUNK_STRINGS_BYTES))) {
        Tid tid;
        bool recheck = false, found;
        TRY(next_tid(op, s, &tid, &recheck));
        if (tid.v == 0) {
            break;
        }
        TRY(fetch_row(op, s, tid, recheck, &found));
        s->marks[s->n / 64] |= (uint64_t)(found && recheck) << (s->n % 64);
        s->n += found;
    }
    out->count = s->n;
    s->fetched += s->n;
    relation_count(s->map.counts, RELATION_ROWS_FETCHED, s->by_index ? s->n : 0);
    return ST_OK;
}

static Status bitmap_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    (void)in;
    BitmapScan *s = op->state;
    if (s->given < s->n) {
        scan_select_rest(op->out, s->given, s->n);
    } else {
        TRY(fetch_rows(op, s));
    }
    *out_answer = s->n == 0 && s->started ? EXEC_DONE : EXEC_OUTPUT;
    TRY(s->n > 0 ? scan_filter(op, &s->filter, s->marks, 0, op->out) : ST_OK);
    s->given = op->out->count;
    return ST_OK;
}

static Status bitmap_restart(Op *op)
{
    BitmapScan *s = op->state;
    tid_set_done(&s->set);
    s->started = false;
    s->given = s->n = 0;
    scan_filter_restart(&s->filter);
    return ST_OK;
}

static bool bitmap_renew(Op *op)
{
    BitmapScan *s = op->state;
    arena_done(&s->strings);
    arena_init(&s->strings, &op->exec->budget, STRINGS_CHUNK_BYTES);
    s->tids_exceeded = 0;
    return bitmap_restart(op) == ST_OK;
}

static void bitmap_end(Op *op)
{
    BitmapScan *s = op->state;
    tid_run_end(&s->source);
    tid_set_done(&s->set);
    scan_filter_end(&s->filter);
    arena_done(&s->strings);
    if (op->out != NULL) {
        chunk_done(op->out);
    }
}

const OpClass op_bitmap_scan = {
    .state_bytes = sizeof(BitmapScan),
    .open = bitmap_open,
    .step = bitmap_step,
    .restart = bitmap_restart,
    .renew = bitmap_renew,
    .end = bitmap_end,
};
