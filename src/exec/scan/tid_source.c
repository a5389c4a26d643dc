/*
 * exec/scan/tid_source.c: the kinds of sources of TIDs (see tid_source.h).
 */
#include "exec/scan/tid_source.h"

#include "access/ctid.h"
#include "base/testing/code_paths.h"
#include "base/try.h"
#include "exec/method/source.h"
#include "exec/scan/ctids.h"
#include "exec/scan/key_tests.h"
#include "os/thread.h"
#include "storage/object/page_owner.h"
#include "txn/purge/page_tids.h"
#include "txn/snapshot.h"
#include "types/array/array.h"
#include "plan/ctid/forms.h"

/* ---- ranges of a B+tree ---- */

typedef struct RangeSource {
    IndexRanges ranges;
    KeyTests *tests; /* NULL: no later key has a condition */
} RangeSource;

static Status open_ranges(Op *op, const TidSource *source, void *state)
{
    RangeSource *s = state;
    TRY(ranges_open(op, &source->scan, &s->ranges));
    return key_tests_open(op, &s->ranges, &s->tests);
}

static Status collect_ranges(Op *op, const TidSource *source, void *state, TidSet *io_set)
{
    RangeSource *s = state;
    IndexRanges *r = &s->ranges;
    op_exprs_restart(&r->bounds);
    TRY(ranges_compute(op, r));
    if (s->tests != NULL) {
        TRY(key_tests_compute(op, s->tests, r));
    }
    io_set->inexact |= r->is_inexact;
    for (uint32_t i = 0; i < r->n; i++) {
        BTreeRange range;
        ranges_read_ahead(op, r, i, NULL, NULL);
        ranges_get(r, i, &range);
        TRY(tid_set_add_range(io_set, source->scan.relation, r->index->tree, &range, s->tests));
    }
    return ST_OK;
}

static void end_ranges(void *state)
{
    RangeSource *s = state;
    key_tests_end(s->tests);
    ranges_end(&s->ranges);
}

/* ---- ctid ---- */

static Status open_ctid(Op *op, const TidSource *source, void *state)
{
    return op_exprs_open(op, &source->scan.bounds, 1, state);
}

/* An address without a row can get one by any insert. */
static Status record_absence(Op *op, const CatRelation *rel, Tid tid)
{
    const Exec *e = op->exec;
    bool visible = false;
    TRY(tid.v != 0 ? txn_visible(e->cx, e->env->txn, rel->table, tid, &visible) : ST_OK);
    if (!visible) {
        txn_read_table(e->env->txn, rel->table, &rel->shape, NULL, 0, 0);
    }
    return ST_OK;
}

/*
 * Adds the TID that a user's ctid names, if any: it may name a page that the table lacks. The recheck compares the
 * group, if the ctid has one.
 */
static Status add_ctid(Op *op, const PhysicalScan *scan, uint64_t ctid, TidSet *io_set)
{
    const Exec *e = op->exec;
    const unsigned mark = scan->attributes[0] == ATTRIBUTE_MARKED_CTID ? CTID_MARK : 0;
    const unsigned offset = ctid_offset(ctid) > mark ? ctid_offset(ctid) - mark : 0;
    const CatRelation *rel = scan->relation;
    StoreObject *table = txn_table_object(rel->table);
    PageId page = mark != 0 ? marked_ctid_page(ctid) : store_ctid_page(ctid);
    const bool has_page = scan->attributes[0] == ATTRIBUTE_CTID ? object_page_at(table, ctid_ordinal(ctid), &page)
                                                                : object_has_page(table, page);
    Tid tid = TID_NONE;
    uint32_t n = 0;
    TRY(ctx_poll(e->cx));
    if (offset > 0 && offset < CTID_NO_ROW && has_page) {
        TRY(txn_page_tids(e->cx, e->env->txn, rel->table, page, ctid_slot(ctid), 1, &tid, &n));
    } else {
        TRY(txn_snapshot_check(e->cx, e->env->txn)); /* a cancelled snapshot may have seen a row there */
    }
    TRY(exec_records_reads(e->env, rel) ? record_absence(op, rel, tid) : ST_OK);
    uint64_t own = ctid_with_alias(ctid, 0);
    if (attribute_is_users_ctid(scan->attributes[0])) {
        TRY(ctids_name_versions(op->exec, rel, &tid, n, &own));
    }
    return tid_set_add(io_set, &tid, own == ctid ? n : 0);
}

static Status collect_ctid(Op *op, const TidSource *source, void *state, TidSet *io_set)
{
    COUNT_PATH(bitmap_ctid);
    ExprValue value;
    bool is_null;
    op_exprs_restart(state);
    TRY(op_exprs_value(state, 0, &value, &is_null));
    if (is_null || source->scan.bounds.exprs[0]->type.oid == OID_TID) {
        return is_null ? ST_OK : add_ctid(op, &source->scan, (uint64_t)value.i64, io_set);
    }
    ArrayView a;
    array_view(&value.str, &a);
    for (uint32_t i = 0; i < a.n; i++) {
        ExprValue element;
        if (!array_is_null(&a, i)) {
            array_element(&a, i, &element);
            TRY(add_ctid(op, &source->scan, (uint64_t)element.i64, io_set));
        }
    }
    return ST_OK;
}

static void end_ctid(void *state)
{
    op_exprs_end(state);
}

/* ---- AND, OR ---- */

typedef struct Members {
    TidRun *v;
    uint32_t n;
} Members;

static Status open_members(Op *op, const TidSource *source, void *state)
{
    Members *m = state;
    m->v = ARENA_ARRAY(op_arena(op), TidRun, source->n_members);
    if (m->v == NULL) {
        return ctx_nomem(op->exec->cx, source->n_members * sizeof *m->v);
    }
    m->n = source->n_members;
    for (uint32_t i = 0; i < m->n; i++) {
        TRY(tid_run_open(op, &source->members[i], &m->v[i]));
    }
    return ST_OK;
}

static Status collect_or(Op *op, const TidSource *source, void *state, TidSet *io_set)
{
    COUNT_PATH(bitmap_or);
    Members *m = state;
    for (uint32_t i = 0; i < source->n_members; i++) {
        TRY(tid_run_collect(op, &m->v[i], io_set));
    }
    return ST_OK;
}

/*
 * Adds the intersection of the members' sets. Once it is empty, the other members are skipped. That is safe under
 * SERIALIZABLE, because a new matching row would also enter a range that was read.
 */
static Status collect_and(Op *op, const TidSource *source, void *state, TidSet *io_set)
{
    COUNT_PATH(bitmap_and);
    Members *m = state;
    TidSet all, next;
    tid_set_init(&all, op);
    tid_set_init(&next, op);
    all.allowance = io_set->allowance;
    Status st = tid_run_collect(op, &m->v[0], &all);
    for (uint32_t i = 1; i < source->n_members && st == ST_OK && all.n > 0; i++) {
        next.allowance = io_set->allowance;
        st = tid_run_collect(op, &m->v[i], &next);
        if (st == ST_OK) {
            st = tid_set_intersect(&all, &next);
        }
        all.inexact |= next.inexact;
        tid_set_done(&next);
    }
    io_set->inexact |= all.inexact;
    if (st == ST_OK) {
        st = tid_set_add(io_set, all.v, all.n);
    }
    tid_set_done(&all);
    return st;
}

static void end_members(void *state)
{
    Members *m = state;
    for (uint32_t i = 0; i < m->n; i++) {
        tid_run_end(&m->v[i]);
    }
}

/* ---- all kinds ---- */

static const TidSourceClass *const classes[TID_SOURCE_KIND_COUNT] = {
    [TID_SOURCE_RANGES] = &(const TidSourceClass){sizeof(RangeSource), open_ranges, collect_ranges, end_ranges},
    [TID_SOURCE_METHOD] = &METHOD_SOURCE,
    [TID_SOURCE_CTID] = &(const TidSourceClass){sizeof(OpExprs), open_ctid, collect_ctid, end_ctid},
    [TID_SOURCE_AND] = &(const TidSourceClass){sizeof(Members), open_members, collect_and, end_members},
    [TID_SOURCE_OR] = &(const TidSourceClass){sizeof(Members), open_members, collect_or, end_members},
};

/* The source has an Op for its counters alone, where exec_node_stats finds them. The driver never sees it. */
Status tid_run_open(Op *op, const TidSource *source, TidRun *out_run)
{
    Exec *e = op->exec;
    const TidSourceClass *class = classes[source->kind];
    ASSERT(class != NULL && source->id < e->plan->n_nodes);
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(e->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    Op *counters = ARENA_NEW(op_arena(op), Op);
    void *state = arena_alloc0(op_arena(op), class->state_bytes);
    if (counters == NULL || state == NULL) {
        return ctx_nomem(e->cx, class->state_bytes);
    }
    e->ops[source->id] = counters;
    *out_run = (TidRun){.source = source, .state = state, .stats = &counters->stats};
    if (tid_source_reads_index(source)) {
        out_run->counts = relation_tally_find(e->tally, source->scan.relation->indexes[source->scan.index].oid);
    }
    return class->open(op, source, state);
}

Status tid_run_collect(Op *op, TidRun *run, TidSet *io_set)
{
    const Exec *e = op->exec;
    const TidSource *source = run->source;
    const uint64_t added = io_set->added;
    const int64_t began_us = e->take_times ? os_monotonic_us() : 0;
    const ExecPages before = e->take_pages ? exec_pages(e->cx) : (ExecPages){0};
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(e->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    ASSERT(!tid_source_reads_index(source) || /* P4 of physical.h */
           source->scan.relation->indexes[source->scan.index].valid_from.v <= txn_snapshot_ts(e->env->txn).v);
    const PageMark pages = page_mark(e->cx);
    TRY(classes[source->kind]->collect(op, source, run->state, io_set));
    relation_count_lookup(run->counts, e->cx, pages, io_set->added - added, 0);
    if (source->kind == TID_SOURCE_RANGES) { /* as in PostgreSQL, each value of a list is a scan */
        const uint32_t n_ranges = ((const IndexRanges *)run->state)->n;
        relation_count(run->counts, RELATION_SCANS, n_ranges > 1 ? n_ranges - 1 : 0);
    }
    run->stats->loops++;
    run->stats->rows += io_set->added - added;
    if (e->take_times) {
        run->stats->startup_us = run->stats->total_us += os_monotonic_us() - began_us;
    }
    if (e->take_pages) {
        const ExecPages now = exec_pages(e->cx);
        run->stats->pages.hit += now.hit - before.hit;
        run->stats->pages.read += now.read - before.read;
    }
    return ST_OK;
}

void tid_run_end(TidRun *run)
{
    if (run->source != NULL) {
        classes[run->source->kind]->end(run->state);
        run->source = NULL;
    }
}
