/*
 * exec/write/merge_into.c: MERGE.
 *
 * The child is the join of source and target; its chunks are worked off in rounds (merge_when.h).
 *
 * A target row that another transaction has changed since the snapshot (READ COMMITTED) is locked, its newest version is put beside the
 * source row, and the two are a round of their own: matched if ON still holds, not matched, by either side, if it does not or the row is gone. No other
 * match is searched for. The join is not run again, as it is for UPDATE (again.c): the source row is at hand.
 *
 * Invariants
 *  M1  Rows are written in the order of the join, whichever clauses take them: one may free a unique key for the next.
 *  M2  A row is looked at again once at most: it is locked by then.
 */
#include "base/testing/code_paths.h"
#include "base/try.h"
#include "exec/long_values/outlet.h"
#include "exec/route/route.h"
#include "exec/scan/scan.h"
#include "exec/write/merge_when.h"

enum { STRINGS_BYTES = 1024 };

/* What looking again needs; made for the first such row. */
typedef struct Recheck {
    Whens whens;
    OpExprs on;
    Chunk *row;        /* the child's columns: the source's are looked at, the target's are its own */
    HeapValue *values; /* the target's physical row */
    Arena strings;     /* of that */
    uint32_t stamp;    /* its xmin */
} Recheck;

typedef struct MergeInto {
    Op *op;
    const PhysicalMergeInto *plan;
    Writer writer;
    uint32_t rows_max; /* of a round */
    Whens whens;
    Recheck *recheck;
    OpExprs has_source;
    Chunk *out;
    const Chunk *in;    /* being worked off; NULL = the next one is wanted */
    uint32_t in_at, at; /* the first of its rows that has been in no round; the next position of the round */
    bool begun;
} MergeInto;

/* ---- opening ---- */

/* How many of them may see what another has done, as far as it matters: 0, 1 or 2. */
static uint32_t count_effects(const PhysicalExprs *e)
{
    bool any = false;
    for (uint32_t i = 0; i < e->n; i++) {
        any |= (e->exprs[i]->facts & EXPR_HAS_VOLATILE) != 0;
    }
    return e->in_turn ? 2 : any;
}

/* A round is computed clause by clause; but two clauses that draw from one sequence must do so in the order of the rows. */
static bool goes_row_by_row(const PhysicalMergeInto *plan)
{
    uint32_t effects = 0;
    for (const PhysicalWhen *w = plan->whens; w < plan->whens + plan->n_whens; w++) {
        effects += 2 * count_effects(&w->condition); /* the rows that a round puts off meet it again */
        effects += w->action != NULL ? count_effects(&w->action->values) : 0;
        effects += w->action != NULL ? count_effects(&w->action->returning) : 0;
    }
    return effects > 1 || plan->relation->fires.before_row != 0;
}

static Status merge_into_open(Op *op)
{
    MergeInto *m = op->state;
    Exec *e = op->exec;
    ASSERT(e->pinned == NULL); /* only what reads is run again */
    m->op = op;
    m->plan = &op->node->u.merge_into;
    op->capacity = op->child[0]->capacity;
    const bool one_by_one = goes_row_by_row(m->plan) || target_goes_row_by_row(op->target);
    m->rows_max = one_by_one ? 1 : op->capacity < WHEN_ROWS ? op->capacity : WHEN_ROWS;
    TRY(write_open(&m->writer, e->env, &e->budget, &e->arena, m->plan->relation));
    if (op->target != NULL) {
        target_adopt_writer(op->target, &m->writer);
    }
    TRY(op_exprs_open(op, &m->plan->has_source, op->capacity, &m->has_source));
    TRY(op_new_view(op, op->node->types, op->node->n_columns, &m->out));
    return whens_open(op, &m->writer, m->rows_max, &m->whens);
}

static STATUS recheck_open(MergeInto *m)
{
    Op *op = m->op;
    Exec *e = op->exec;
    const Physical *join = op->node->left;
    Recheck *r = m->recheck = ARENA_NEW(&e->arena, Recheck);
    if (r == NULL) {
        return ctx_nomem(e->cx, sizeof *r);
    }
    arena_init(&r->strings, &e->budget, STRINGS_BYTES);
    TRY(write_rows(&m->writer, &e->arena, 1, &r->values));
    TRY(op_new_view(op, join->types, join->n_columns, &r->row));
    for (uint32_t i = 0; i < join->n_columns; i++) {
        if (m->plan->attributes[i] != 0 &&
            !vec_init(&r->row->columns[i], (PhysType)join->types[i].phys, op->capacity, &e->arena)) {
            return ctx_nomem(e->cx, op->capacity * sizeof(uint64_t));
        }
    }
    TRY(op_exprs_open(op, &m->plan->on, op->capacity, &r->on));
    return whens_open(op, &m->writer, 1, &r->whens);
}

static void recheck_end(MergeInto *m)
{
    Recheck *r = m->recheck;
    if (r == NULL) {
        return;
    }
    whens_end(&r->whens);
    op_exprs_end(&r->on);
    for (uint32_t i = 0; r->row != NULL && i < r->row->ncolumns; i++) {
        if (m->plan->attributes[i] != 0) {
            vec_done(&r->row->columns[i]);
        }
    }
    arena_done(&r->strings);
}

static void merge_into_end(Op *op)
{
    MergeInto *m = op->state;
    recheck_end(m);
    op_exprs_end(&m->has_source);
    whens_end(&m->whens);
    write_done(&m->writer);
}

/* ---- rows that are no longer what the join has seen ---- */

static STATUS second_time(MergeInto *m)
{
    Error *err = m->op->exec->cx->err;
    Status st = err_set(err, ST_CARDINALITY_VIOLATION, "MERGE command cannot affect row a second time");
    err_hint(err, "Ensure that not more than one source row matches any one target row.");
    return st;
}

/* Into recheck->values. The attempt to change the row has followed it to `tid` and locked it. */
static STATUS read_newest(MergeInto *m, Tid tid)
{
    Recheck *r = m->recheck;
    Writer *w = &m->writer;
    bool found;
    arena_reset(&r->strings);
    r->whens.seen = (TxnSeen){TS_NONE};
    TRY(write_fetch(w, tid, &r->whens.seen, &r->strings, r->values, &found));
    ASSERT(found);
    TRY(txn_stamp_seen(&w->cx, w->env->txn, w->rel->table, tid, r->whens.seen, &r->stamp));
    for (uint16_t i = 0; i < w->n_physical; i++) {
        if (r->values[i].state == HEAP_OVERFLOW) {
            TRY(exec_refer(m->op->exec, w->rel, &r->strings, &r->values[i]));
        }
    }
    return ST_OK;
}

/* Row `number` of recheck->row becomes that of `in`, with the newest version of the target's, which is locked. */
static void show_newest(MergeInto *m, const Chunk *in, uint16_t number, Tid tid)
{
    Recheck *r = m->recheck;
    Writer *w = &m->writer;
    const PhysicalScan target = {.relation = w->rel, .attributes = m->plan->attributes};
    r->row->count = in->count;
    for (uint32_t i = 0; i < r->row->ncolumns; i++) {
        if (target.attributes[i] == 0) {
            vec_ref(&r->row->columns[i], &in->columns[i]);
        } else if (target.attributes[i] > 0) {
            heap_value_show(&r->row->columns[i], number,
                            &r->values[w->rel->columns[target.attributes[i] - 1].physical]);
        }
    }
    scan_system(m->op, &target, r->row, number, &tid, &r->stamp, 1);
}

/* A round of one row. */
static STATUS merge_one(MergeInto *m, const Chunk *in, uint16_t number, Tid tid, bool has_source)
{
    Whens *w = &m->recheck->whens;
    TxnRowResult result;
    uint32_t at = 0;
    w->n = 1;
    w->numbers[0] = number;
    w->tids[0] = tid;
    w->has_source[0] = has_source;
    TRY(whens_deal(w, in));
    TRY(whens_write(w, &at, &result, &tid));
    /* M2; but a WITH query that a clause has read only now may have changed the row. */
    ASSERT(result == TXN_ROW_OK || result == TXN_ROW_SELF);
    return result == TXN_ROW_OK ? ST_OK : second_time(m);
}

/* `tid`: where the target's row is now; TID_NONE: it is gone. */
static STATUS merge_again(MergeInto *m, uint16_t number, Tid tid, bool has_source)
{
    COUNT_PATH(merge_rechecked);
    uint32_t matches = 0;
    TRY(m->recheck == NULL ? recheck_open(m) : ST_OK);
    Recheck *r = m->recheck;
    if (!tid_eq(tid, TID_NONE)) {
        uint16_t passed;
        TRY(read_newest(m, tid));
        show_newest(m, m->in, number, tid);
        TRY(has_source ? expr_filter(r->on.state, r->row, &number, 1, &passed, &matches) : ST_OK);
        TRY(merge_one(m, r->row, number, tid, matches > 0));
    }
    return has_source && matches == 0 ? merge_one(m, m->in, number, TID_NONE, true) : ST_OK;
}

/* ---- the operator ---- */

static STATUS begin_round(MergeInto *m)
{
    Whens *w = &m->whens;
    const Vector *tids = &m->in->columns[m->plan->row];
    const uint32_t left = chunk_rows(m->in) - m->in_at;
    w->n = left < m->rows_max ? left : m->rows_max;
    for (uint32_t i = 0; i < w->n; i++) {
        uint32_t number = sel_row(m->in->sel, m->in_at + i);
        w->numbers[i] = (uint16_t)number;
        w->tids[i] = vec_is_null(tids, number) ? TID_NONE : *(const Tid *)vec_at(tids, number);
    }
    TRY(m->has_source.state != NULL ? op_exprs_eval(&m->has_source, m->in, w->numbers, w->n) : ST_OK);
    for (uint32_t i = 0; i < w->n; i++) {
        w->has_source[i] =
            m->has_source.state == NULL || *(const uint8_t *)vec_at(m->has_source.values[0], w->numbers[i]) != 0;
    }
    m->at = 0;
    TRY(ctx_poll(m->op->exec->cx));
    TRY(whens_deal(w, m->in));
    m->in_at += w->n; /* long values may have shortened the round */
    return ST_OK;
}

static STATUS write_next(MergeInto *m)
{
    const uint16_t number = m->whens.numbers[m->at];
    const bool has_source = m->whens.has_source[m->at];
    TxnRowResult result;
    Tid tid = TID_NONE;
    TRY(whens_write(&m->whens, &m->at, &result, &tid));
    switch (result) {
    case TXN_ROW_OK: break;
    case TXN_ROW_SELF: return second_time(m);
    case TXN_ROW_CHANGED: return merge_again(m, number, tid, has_source);
    case TXN_ROW_GONE: return merge_again(m, number, TID_NONE, has_source);
    }
    return ST_OK;
}

static Batch *unreturned(MergeInto *m)
{
    Batch *b = whens_unreturned(&m->whens);
    return b != NULL || m->recheck == NULL ? b : whens_unreturned(&m->recheck->whens);
}

static Status merge_into_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    MergeInto *m = op->state;
    const bool hooked = op->target == NULL && write_has_statement_hooks(op->exec->env, m->plan->relation);
    TRY(hooked && !m->begun ? write_statement_begins(op) : ST_OK);
    m->begun = true;
    if (in != NULL) {
        m->in = in;
        m->in_at = 0;
        whens_begin_chunk(&m->whens);
    }
    while (m->in != NULL) {
        Batch *written = op->node->n_columns > 0 ? unreturned(m) : NULL;
        if (written != NULL) {
            op->out = m->out;
            *out_answer = EXEC_OUTPUT;
            return batch_return(written, m->out);
        }
        if (m->at < m->whens.n) {
            TRY(write_next(m));
        } else if (m->in_at < chunk_rows(m->in)) {
            TRY(begin_round(m));
        } else {
            m->in = NULL;
        }
    }
    *out_answer = op->ended[0] ? EXEC_DONE : EXEC_INPUT;
    return hooked && op->ended[0] ? write_statement_ends(op) : ST_OK;
}

/* It is the top of its plan or of a WITH query, which nothing restarts. */
const OpClass op_merge_into = {
    .state_bytes = sizeof(MergeInto),
    .open = merge_into_open,
    .step = merge_into_step,
    .end = merge_into_end,
};
