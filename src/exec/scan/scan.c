/*
 * exec/scan/scan.c: what the table scans share (see scan.h).
 */
#include "access/ctid.h"
#include "base/try.h"
#include "catalog/shard/placement.h"
#include "exec/long_values/outlet.h"
#include "exec/scan/ctids.h"
#include "exec/scan/lookup_ahead.h"
#include "exec/scan/scan.h"
#include "plan/scan/late_fetch.h"
#include "plan/shard/row_identity.h"
#include "storage/object/page_owner.h"
#include "txn/fetch_run.h"
#include "txn/freeze/freeze.h"
#include "plan/ctid/forms.h"

static void sort_by_physical(ScanMap *m)
{
    for (uint32_t i = 1; i < m->n; i++) {
        uint16_t physical = m->physical[i];
        uint16_t column = m->column[i];
        uint32_t k = i;
        for (; k > 0 && m->physical[k - 1] > physical; k--) {
            m->physical[k] = m->physical[k - 1];
            m->column[k] = m->column[k - 1];
        }
        m->physical[k] = physical;
        m->column[k] = column;
    }
}

Status scan_map(Op *op, const PhysicalScan *scan, ScanMap *out)
{
    Arena *arena = op_arena(op);
    uint32_t n = op->node->n_columns;
    ScanMap m = {
        .physical = ARENA_ARRAY(arena, uint16_t, n),
        .column = ARENA_ARRAY(arena, uint16_t, n),
        .values = ARENA_ARRAY(arena, HeapValue, n),
        .counts = relation_tally_find(op->exec->tally, scan->relation->oid),
    };
    if (m.physical == NULL || m.column == NULL || m.values == NULL) {
        return ctx_nomem(op->exec->cx, n * sizeof *m.values);
    }
    for (uint32_t i = 0; i < n; i++) {
        int16_t attribute = scan->attributes[i];
        if (attribute > 0) {
            m.physical[m.n] = scan->relation->columns[attribute - 1].physical;
            m.read |= txn_column(m.physical[m.n]);
            m.column[m.n++] = (uint16_t)i;
        }
        m.system |= attribute < 0;
        m.stamps |= attribute == ATTRIBUTE_XMIN;
        m.needs_page |= attribute == ATTRIBUTE_XMIN || attribute == ATTRIBUTE_ROW;
    }
    m.read = m.stamps ? TXN_ALL_COLUMNS : m.read;
    sort_by_physical(&m);
    *out = m;
    return ST_OK;
}

static void make_ctids(const CatRelation *rel, const Tid *tids, uint32_t n, int64_t *out_ctids)
{
    PageId page = PAGE_NONE;
    uint32_t ordinal = ORDINAL_NONE;
    for (uint32_t i = 0; i < n; i++) {
        if (!page_eq(page, tid_page(tids[i]))) {
            page = tid_page(tids[i]);
            ordinal = object_page_ordinal(txn_table_object(rel->table), page);
        }
        out_ctids[i] = (int64_t)ctid_make(ordinal, tid_slot(tids[i]) + 1);
    }
}

void scan_system_column(const CatRelation *rel, int16_t attribute, Vector *v, uint32_t at, const Tid *tids,
                        const uint32_t *stamps, uint32_t n)
{
    int64_t *wide = (int64_t *)v->data + at;
    uint32_t *narrow = (uint32_t *)v->data + at;
    if (attribute == ATTRIBUTE_CTID) {
        make_ctids(rel, tids, n, wide);
        return;
    }
    if (attribute == ATTRIBUTE_ROW || attribute == ATTRIBUTE_ADDRESS) {
        for (uint32_t i = 0; i < n; i++) {
            wide[i] = (int64_t)tids[i].v;
        }
        return;
    }
    for (uint32_t i = 0; i < n; i++) {
        switch (attribute) {
        case ATTRIBUTE_SNAPSHOT_CTID:
        case ATTRIBUTE_CLUSTER_CTID: wide[i] = (int64_t)ctid_make(page_number(tid_page(tids[i])), tid_slot(tids[i]) + 1); break;
        case ATTRIBUTE_MARKED_CTID:
            wide[i] = (int64_t)marked_ctid_make(tid_page(tids[i]), tid_slot(tids[i]) + 1);
            break;
        case ATTRIBUTE_XMIN: narrow[i] = stamps[i]; break;
        case ATTRIBUTE_TABLEOID: narrow[i] = rel->oid; break;
        default: narrow[i] = 0; break; /* cmin, cmax, xmax: nothing on a page says them */
        }
    }
}

/* The statement holds the locks of all shards, so every group has the same list of owners. */
static void add_group(const Op *op, const CatRelation *rel, int64_t *ctids, uint32_t n)
{
    int64_t place = 0;
    for (uint32_t i = 0; cat_is_distributed(rel) && i < rel->placement->colocation.groups.n; i++) {
        place += rel->placement->colocation.groups.v[i] < op->exec->env->group;
    }
    for (uint32_t i = 0; i < n; i++) {
        ctids[i] |= place << CTID_BITS;
    }
}

void scan_system(const Op *op, const PhysicalScan *scan, Chunk *out, uint32_t at, const Tid *tids,
                 const uint32_t *stamps, uint32_t n)
{
    for (uint32_t i = 0; i < out->ncolumns; i++) {
        if (scan->attributes[i] < 0) {
            scan_system_column(scan->relation, scan->attributes[i], &out->columns[i], at, tids, stamps, n);
        }
        if (scan->attributes[i] == ATTRIBUTE_CLUSTER_CTID) {
            add_group(op, scan->relation, (int64_t *)out->columns[i].data + at, n);
        }
    }
}

Status scan_name_versions(const Op *op, const PhysicalScan *scan, Chunk *out, uint32_t at, const Tid *tids, uint32_t n)
{
    const ExecPinned *pin = scan_pinned(op, scan);
    const bool reads_newest = pin != NULL && !pin->stays; /* which has no alias */
    for (uint32_t i = 0; i < out->ncolumns; i++) {
        if (!attribute_is_users_ctid(scan->attributes[i])) {
            continue;
        }
        if (reads_newest) {
            return ctids_watch(op->exec, scan->relation);
        }
        TRY(ctids_name_versions(op->exec, scan->relation, tids, n, (uint64_t *)out->columns[i].data + at));
    }
    return ST_OK;
}

/* ---- one row ---- */

static void put(Vector *v, uint32_t row, const HeapValue *value)
{
    if (value->state == HEAP_NULL) {
        vec_set_null(v, row);
        return;
    }
    vec_set_not_null(v, row);
    const size_t bytes = phys_bytes((PhysType)v->phys);
    char *to = (char *)v->data + row * bytes;
    switch (bytes) { /* a copy of a constant size is one move */
    case 4: memcpy(to, value->bytes, 4); break;
    case 8: memcpy(to, value->bytes, 8); break;
    case 16: memcpy(to, value->bytes, 16); break;
    default: memcpy(to, value->bytes, bytes); break;
    }
}

Status scan_pass_damage(Op *op, Status st)
{
    const ExecEnv *env = op->exec->env;
    return st == ST_CORRUPTED && env->skips_damaged != NULL && env->skips_damaged(env->damaged_arg, op->exec->cx)
               ? ST_OK
               : st;
}

static Status fetch(Op *op, const PhysicalScan *scan, ScanMap *m, Tid tid, uint32_t *out_stamp, bool *out_found)
{
    Exec *e = op->exec;
    const CatRelation *r = scan->relation;
    ExecPinned *pinned = scan_pinned(op, scan);
    *out_stamp = 0;
    if (pinned != NULL && !pinned->stays) {
        Status st = txn_fetch_newest(e->cx, e->env->txn, r->table, &r->shape, tid, m->physical, m->n, m->values,
                                     out_found, &pinned->seen);
        return st == ST_OK && *out_found && m->stamps
                   ? txn_stamp_seen(e->cx, e->env->txn, r->table, tid, pinned->seen, out_stamp)
                   : st;
    }
    Status st = m->needs_page || pinned != NULL ? ST_NOT_FOUND
                                                : txn_fetch_frozen(e->cx, e->env->txn, r->table, &r->shape, tid,
                                                                   m->indexed_since, m->physical, m->n, m->values, out_found);
    if (LIKELY(st == ST_NOT_FOUND)) {
        st = txn_fetch_stamped(e->cx, e->env->txn, r->table, &r->shape, tid, m->physical, m->n, m->values, out_stamp,
                               out_found);
    }
    if (st != ST_OK) {
        *out_found = false;
        return scan_pass_damage(op, st);
    }
    return ST_OK;
}

/* A search by distance fetches only the columns that it is about to use. */
static Status take_long_value(Op *op, const PhysicalScan *scan, HeapValue *io_value)
{
    Exec *e = op->exec;
    if (scan->nearest == NULL) {
        return exec_refer(e, scan->relation, e->cx->arena, io_value);
    }
    return txn_fetch_overflow(e->cx, e->env->txn, scan->relation->table, io_value, e->cx->arena);
}

/* A row that was found goes into the chunk. What stands for its long values lies in cx->arena. */
static inline Status put_row(Op *op, const PhysicalScan *scan, ScanMap *m, Tid tid, uint32_t stamp, HeapValue *values,
                             Chunk *out, uint32_t row)
{
    Exec *e = op->exec;
    if (exec_records_reads(e->env, scan->relation)) {
        txn_read_row(e->env->txn, scan->relation->table, tid, m->read);
    }
    for (uint32_t i = 0; i < m->n; i++) {
        if (values[i].state == HEAP_OVERFLOW) {
            TRY(take_long_value(op, scan, &values[i]));
        }
        put(&out->columns[m->column[i]], row, &values[i]);
    }
    if (m->system) {
        scan_system(op, scan, out, row, &tid, &stamp, 1);
        TRY(scan_name_versions(op, scan, out, row, &tid, 1));
    }
    return ST_OK;
}

/* Before ATTRIBUTE_SNAPSHOT_CTID, a query that locks rows in an order finds them by their ctid, and must not lose one. */
static bool may_be_found_by_ctid(const Exec *e, const CatRelation *rel)
{
    return !e->plan->statement->changes && cat_is_distributed(rel) && e->env->view != NULL &&
           !lock_has_snapshot_ctid(e->env->view) && lock_identifying_index(rel) == NULL;
}

/* For a second look at a row (write/again.c). */
static void replace_ctids(const Op *op, const PhysicalScan *scan, Chunk *out, uint32_t row)
{
    ExecPinned *pin = scan_pinned(op, scan);
    for (uint32_t i = 0; pin != NULL && i < out->ncolumns; i++) {
        const int16_t attribute = scan->attributes[i];
        if (attribute == ATTRIBUTE_SNAPSHOT_CTID && pin->first.v != 0) {
            scan_system_column(scan->relation, attribute, &out->columns[i], row, &pin->first, NULL, 1);
        } else if (attribute_is_any_ctid(attribute) && pin->hides_ctid && !may_be_found_by_ctid(op->exec, scan->relation)) {
            uint64_t *ctid = (uint64_t *)out->columns[i].data + row;
            *ctid = ctid_make(*ctid >> CTID_OFFSET_BITS, CTID_NO_ROW + (ctid_has_marked_offset(*ctid) ? CTID_MARK : 0));
            pin->gave_ctid = true;
        }
    }
}

Status scan_fetch(Op *op, const PhysicalScan *scan, ScanMap *m, Tid tid, Arena *strings, Chunk *out, uint32_t row,
                  bool *out_found)
{
    Ctx *cx = op->exec->cx;
    const PageMark pages = page_mark(cx);
    Arena *outer = cx->arena;
    uint32_t stamp;
    cx->arena = strings;
    Status st = fetch(op, scan, m, tid, &stamp, out_found);
    if (st == ST_OK && *out_found) {
        st = put_row(op, scan, m, tid, stamp, m->values, out, row);
    }
    if (UNLIKELY(op->exec->pinned != NULL) && st == ST_OK && *out_found) {
        replace_ctids(op, scan, out, row);
    }
    cx->arena = outer;
    relation_count_pages(m->counts, cx, pages);
    return st;
}

/* Where damaged pages are skipped, a row that cannot be read must not take its neighbours along. */
static Status fetch_run(Op *op, const PhysicalScan *scan, ScanMap *m, const Tid *tids, uint32_t n_tids, Chunk *out,
                        uint32_t *io_rows)
{
    Exec *e = op->exec;
    FetchedRun run;
    const PageMark pages = page_mark(e->cx);
    const Status st =
        txn_fetch_run(e->cx, e->env->txn, scan->relation->table, &scan->relation->shape, tids, n_tids, m->physical, m->n, &run);
    if (UNLIKELY(st == ST_CORRUPTED)) {
        err_clear(e->cx->err);
        for (uint32_t i = 0; i < n_tids; i++) {
            bool found;
            TRY(scan_fetch(op, scan, m, tids[i], e->cx->arena, out, *io_rows, &found));
            *io_rows += found;
        }
        return ST_OK;
    }
    TRY(st);
    for (uint32_t i = 0; i < run.n; i++) {
        TRY(put_row(op, scan, m, run.tids[i], run.stamps[i], &run.values[(size_t)i * m->n], out, *io_rows));
        ++*io_rows;
    }
    relation_count_pages(m->counts, e->cx, pages);
    return ST_OK;
}

Status scan_fetch_some(Op *op, const PhysicalScan *scan, ScanMap *m, const Tid *tids, uint32_t n_tids, Arena *strings,
                       Chunk *out, uint32_t *io_rows, uint32_t *out_taken)
{
    const bool needs_no_page =
        m->indexed_since != 0 && page_row_source(object_store(txn_table_object(scan->relation->table)),
                                                 tid_page(tids[0]), m->indexed_since) == ROW_UNCHANGED;
    uint32_t n = 1;
    while (!needs_no_page && n < n_tids && n < FETCH_RUN_ROWS && (n + 1) * m->n <= FETCH_RUN_VALUES &&
           page_eq(tid_page(tids[n]), tid_page(tids[0]))) {
        n++;
    }
    if (n == 1 || scan_pinned(op, scan) != NULL) {
        bool found;
        *out_taken = 1;
        TRY(scan_fetch(op, scan, m, tids[0], strings, out, *io_rows, &found));
        *io_rows += found;
        return ST_OK;
    }
    Ctx *cx = op->exec->cx;
    Arena *outer = cx->arena;
    cx->arena = strings;
    const Status st = fetch_run(op, scan, m, tids, n, out, io_rows);
    cx->arena = outer;
    *out_taken = n;
    return st;
}

Status scan_take_unread(Op *op, const PhysicalScan *scan, ScanMap *m, Tid tid, Chunk *out, uint32_t *io_rows)
{
    ASSERT(!m->needs_page);
    ctx_count(op->exec->cx, COUNT_ROWS_FETCHED, 1);
    return put_row(op, scan, m, tid, 0, m->values, out, (*io_rows)++);
}

/* ---- filters ---- */

Status scan_filter_open(Op *op, const PhysicalScan *scan, ScanFilter *out)
{
    out->marked = ARENA_ARRAY(op_arena(op), uint16_t, op->capacity);
    if (out->marked == NULL) {
        return ctx_nomem(op->exec->cx, op->capacity * sizeof *out->marked);
    }
    Status st = op_exprs_open(op, &scan->recheck, op->capacity, &out->recheck);
    return st == ST_OK ? op_exprs_open(op, &scan->filter, op->capacity, &out->filter) : st;
}

void scan_filter_restart(ScanFilter *f)
{
    op_exprs_restart(&f->recheck);
    op_exprs_restart(&f->filter);
}

void scan_filter_end(ScanFilter *f)
{
    op_exprs_end(&f->recheck);
    op_exprs_end(&f->filter);
}

/* Takes the marked rows that fail the recheck out of the selection. */
static Status recheck(ScanFilter *f, const uint64_t *marks, uint32_t first, Chunk *c)
{
    const uint32_t n = chunk_rows(c);
    uint32_t n_marked = 0;
    for (uint32_t at = 0; at < n; at++) {
        const uint32_t i = sel_row(c->sel, at);
        if (bit_at(marks, first + i)) {
            f->marked[n_marked++] = (uint16_t)i;
        }
    }
    if (n_marked == 0) {
        return ST_OK;
    }
    uint32_t n_passed;
    Status st = expr_filter(f->recheck.state, c, f->marked, n_marked, f->marked, &n_passed);
    if (st != ST_OK || n_passed == n_marked) {
        return st;
    }
    uint32_t k = 0;
    uint32_t passed = 0;
    for (uint32_t at = 0; at < n; at++) {
        const uint32_t i = sel_row(c->sel, at);
        bool is_marked = bit_at(marks, first + i);
        if (!is_marked || (passed < n_passed && f->marked[passed] == i)) {
            c->sel_words[k++] = (uint16_t)i;
            passed += is_marked;
        }
    }
    c->sel = c->sel_words;
    c->sel_count = k;
    return ST_OK;
}

void scan_select_rest(Chunk *c, uint32_t given, uint32_t n)
{
    c->count = n;
    c->sel = c->sel_words;
    c->sel_count = n - given;
    for (uint32_t i = 0; i < c->sel_count; i++) {
        c->sel_words[i] = (uint16_t)(given + i);
    }
}

/* The values that a filter has read are still at hand for the operators above, and a LIMIT there ends the reading. */
static void end_with_slice(const Op *op, ExprState *condition, Chunk *c)
{
    const uint32_t n = expr_slice_rows(condition, c, c->sel, chunk_rows(c), op->wanted);
    if (n < chunk_rows(c)) {
        c->count = sel_row(c->sel, n);
        c->sel_count = n;
    }
}

Status scan_filter(Op *op, ScanFilter *f, const uint64_t *marks, uint32_t first, Chunk *c)
{
    if (exec_met_long_values(op->exec) && op->node->u.scan.nearest == NULL) {
        end_with_slice(op, marks != NULL ? f->recheck.state : NULL, c);
        end_with_slice(op, f->filter.state, c);
    }
    if (marks != NULL && f->recheck.state != NULL) {
        const uint32_t before = chunk_rows(c);
        TRY(recheck(f, marks, first, c));
        op->stats.rows_failed_recheck += before - chunk_rows(c);
    }
    const uint32_t n = chunk_rows(c);
    if (f->filter.state != NULL && n > 0 && !op->skips_filter) {
        const uint16_t *sel = c->sel;
        if (sel != NULL) {
            memcpy(f->marked, sel, n * sizeof *sel);
            sel = f->marked;
        }
        uint32_t done = n;
        uint32_t passed;
        Status st = op_exprs_filter(&f->filter, c, sel, &done, c->sel_words, &passed);
        if (st != ST_OK) {
            return st;
        }
        if (done < n) {
            c->count = sel_row(sel, done);
        }
        c->sel = c->sel_words;
        c->sel_count = passed;
        op->stats.rows_removed += done - passed;
    }
    return ST_OK;
}
