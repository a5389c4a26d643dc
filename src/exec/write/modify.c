/*
 * exec/write/modify.c: INSERT, UPDATE, DELETE.
 *
 * Key idea: the child's chunk is worked off in batches (batch.h). A row that another transaction has changed since the snapshot is looked
 * at again (READ COMMITTED): is it still one to change, and with which values? That is a batch of one row.
 *
 * The statement does not see its own changes: they carry its command number. So a row that the child delivers several times is changed by the
 * first one only (TXN_ROW_SELF).
 *
 * Between two steps no latch is held and nothing is half done: each row that was written has all its index entries. Only a large
 * UPDATE defers some (may_defer).
 */
#include "exec/write/modify.h"

#include "base/minmax.h"
#include "base/try.h"
#include "exec/long_values/computed.h"
#include "exec/route/route.h"
#include "exec/shard/route.h"
#include "txn/deferred.h"

enum { BATCH_ROWS = 256 }; /* physical rows of a batch are all in memory */
enum { DEFER_AFTER = 32 }; /* rows of an UPDATE */

/* ---- opening ---- */

static STATUS open_pins(Modify *m)
{
    const PhysicalModify *plan = &m->op->node->u.modify;
    TRY(exec_pins_new(m->op, 1, &plan->partners, &m->pins));
    m->pins->range = plan->range;
    m->pins->table = plan->relation->table;
    return ST_OK;
}

static Status modify_open(Op *op)
{
    Modify *m = op->state;
    Exec *e = op->exec;
    const PhysicalModify *plan = &op->node->u.modify;
    ASSERT(e->pinned == NULL); /* only what reads is run again */
    m->op = op;
    m->rows = op->child[0]->capacity;
    op->capacity = m->rows;
    /* CHECK OPTION judges what is inserted, so after ON CONFLICT: row by row, because a row that it refuses ends a batch. */
    bool one_by_one = plan->values.in_turn || (plan->conflict != NULL && plan->checks.n > plan->view_checks);
    /* A BEFORE row trigger sees the rows that were written before its own. */
    one_by_one |= plan->relation->fires.before_row != 0;
    one_by_one |= target_goes_row_by_row(op->target);
    m->hooked = op->target == NULL && write_has_statement_hooks(e->env, plan->relation);
    m->rows_max = one_by_one ? 1 : m->rows < BATCH_ROWS ? m->rows : BATCH_ROWS;
    Status st = write_open(&m->writer, e->env, &e->budget, &e->arena, plan->relation);
    if (op->target != NULL) {
        target_adopt_writer(op->target, &m->writer);
    }
    if (st == ST_OK) {
        st = batch_set_open(op, &m->writer, plan->set, plan->kind == LOGICAL_DELETE ? 0 : plan->n_set, &m->set);
    }
    if (st == ST_OK) {
        bool reads_old = (plan->kind == LOGICAL_UPDATE && (m->set.keyed || m->set.linked)) ||
                         (plan->kind == LOGICAL_DELETE && m->writer.tells_old);
        st = batch_open(op, plan, &m->writer, plan->kind, &plan->values, &m->set, m->rows, reads_old, plan->old_row,
                        &m->main);
    }
    if (st == ST_OK && plan->kind != LOGICAL_INSERT) {
        st = open_pins(m);
    }
    if (st == ST_OK) {
        st = op_new_view(op, op->node->types, op->node->n_columns, &m->out);
    }
    return st == ST_OK && plan->conflict != NULL ? conflict_open(m) : st;
}

static void modify_end(Op *op)
{
    Modify *m = op->state;
    conflict_end(m);
    exec_look_end(op);
    batch_end(&m->one);
    batch_end(&m->main);
    write_done(&m->writer);
}

/* ---- rows ---- */

static Tid tid_at(const Modify *m, const Batch *b, uint32_t i)
{
    const Vector *v = &b->child->columns[m->op->node->u.modify.row];
    ASSERT(v->phys == P_I64 && !vec_is_null(v, batch_number(b, i)));
    return *(const Tid *)vec_at(v, batch_number(b, i));
}

/* Begins a batch of these rows, and fetches their old versions if it needs them. */
static STATUS prepare(Modify *m, Batch *b, const Chunk *child, const uint16_t *sel, uint32_t n)
{
    Tid tids[BATCH_ROWS];
    ASSERT(n <= BATCH_ROWS);
    batch_begin(b, child, sel, n);
    if (b->reads_old) {
        for (uint32_t i = 0; i < n; i++) {
            tids[i] = tid_at(m, b, i);
        }
        Status st = batch_fetch(b, tids);
        if (st != ST_OK) {
            return st;
        }
    }
    return ST_OK;
}

/* False in a WITH query. */
static bool is_of_statement(const Modify *m)
{
    return (m->op->target != NULL ? m->op->parent : m->op) == m->op->exec->root;
}

void modify_note_changed(Modify *m, uint32_t n)
{
    m->changed += n;
    if (is_of_statement(m)) {
        m->op->exec->rows_changed += n;
    }
}

/* Somebody else changed row i. It is at `tid` now, and locked, so it changes no more: is it still one to change? */
static STATUS change_again(Modify *m, uint32_t i, Tid tid, bool *out_done)
{
    const PhysicalModify *plan = &m->op->node->u.modify;
    Batch *b = &m->one;
    TxnRowResult result = TXN_ROW_GONE;
    Chunk *row;
    if (!m->one_open) {
        m->one_open = true;
        TRY(batch_open(m->op, plan, &m->writer, plan->kind, &plan->values, &m->set, m->rows, m->main.reads_old,
                       plan->old_row, b));
    }
    m->pins->tid = tid;
    TRY(exec_look_again(m->op, m->pins, m->main.child, batch_number(&m->main, i), &row));
    if (row == NULL) {
        return ST_OK;
    }
    b->newest = true;
    b->seen = m->pins->seen;
    TRY(prepare(m, b, row, row->sel, 1));
    TRY(batch_compute(b, row));
    ASSERT(b->n == 1 && tid_eq(tid_at(m, b, 0), tid));
    TRY(b->limit == 0 ? batch_violation(b, tid) : batch_change(b, 0, tid, &result, &tid));
    ASSERT(result != TXN_ROW_CHANGED);
    b->next = b->n;
    *out_done = result == TXN_ROW_OK && !b->skipped;
    if (*out_done) {
        batch_note_done(b, 0, tid);
    }
    return ST_OK;
}

/* *out_own_way: the row is done, and stands in the batch of one. */
static STATUS change_row(Modify *m, uint32_t i, bool *out_own_way)
{
    Batch *b = &m->main;
    TxnRowResult result;
    Tid tid = tid_at(m, b, i);
    Status st = batch_change(b, i, tid, &result, &tid);
    if (st != ST_OK) {
        return st;
    }
    if (result == TXN_ROW_OK && !b->skipped) {
        batch_note_done(b, i, tid);
        modify_note_changed(m, 1);
    } else if (result == TXN_ROW_CHANGED) {
        st = change_again(m, i, tid, out_own_way);
        modify_note_changed(m, *out_own_way);
    }
    return st;
}

static STATUS insert_rows(Modify *m)
{
    Batch *b = &m->main;
    Writer *w = &m->writer;
    HeapValue *rows;
    uint32_t n = b->limit - b->next;
    Status st = write_rows(w, &b->arena, n, &rows);
    if (st != ST_OK) {
        return st;
    }
    uint16_t own[BATCH_ROWS];
    for (uint32_t i = 0; i < n; i++) {
        own[i] = (uint16_t)batch_number(b, b->next + i);
    }
    for (uint32_t k = 0; k < b->set->n; k++) {
        write_put(w, b->set->attributes[k], batch_value(b, b->set->values[k]), own, n, rows);
    }
    uint32_t done;
    Tid tids[BATCH_ROWS];
    st = write_insert(w, rows, n, tids, &done);
    arena_reset(&w->scratch);
    modify_note_changed(m, done); /* after a failure COPY tells the line by it */
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        batch_note_done(b, b->next++, tids[i]);
    }
    return st;
}

/* Writes what can be written before a row that takes its own way has to be shown. */
static STATUS write_batch(Modify *m)
{
    const PhysicalModify *plan = &m->op->node->u.modify;
    Batch *b = &m->main;
    bool own_way = false;
    Status st = ST_OK;
    if (plan->kind == LOGICAL_INSERT && plan->conflict == NULL && b->next < b->limit) {
        st = insert_rows(m);
    }
    uint32_t end = plan->conflict != NULL && batch_refused_by_view(b) ? b->n : b->limit;
    while (b->next < end && st == ST_OK && !own_way) {
        uint32_t i = b->next++;
        st = plan->conflict != NULL ? conflict_insert(m, i, &own_way) : change_row(m, i, &own_way);
        if (own_way && plan->returning.n == 0) {
            m->one.n_done = 0;
            own_way = false;
        }
    }
    if (st == ST_OK && !own_way && b->next < b->n) {
        st = batch_violation(b, plan->kind == LOGICAL_UPDATE ? tid_at(m, b, b->limit) : TID_NONE);
    }
    return st;
}

/* ---- the operator ---- */

static STATUS give(Modify *m, Batch *b, ExecAnswer *out_answer)
{
    m->op->out = m->out;
    *out_answer = EXEC_OUTPUT;
    TRY(txn_write_deferred(m->op->exec->cx, m->op->exec->env->txn)); /* whoever takes the rows may not come back */
    return batch_return(b, m->out);
}

/* Nothing else of the statement may write to the table. Routines and foreign keys write the entries before they look. */
static bool may_defer(const Modify *m)
{
    const Exec *e = m->op->exec;
    for (uint32_t i = 0; i < e->plan->n_ctes; i++) {
        if (e->plan->ctes[i].modifies) {
            return false;
        }
    }
    return is_of_statement(m) && m->op->node->u.modify.kind == LOGICAL_UPDATE && !m->main.fires_before &&
           !target_goes_row_by_row(m->op->target);
}

static STATUS next_batch(Modify *m)
{
    const Chunk *in = m->in;
    Batch *b = &m->main;
    uint32_t n = chunk_rows(in) - m->at;
    n = MIN(n, MIN(m->rows_max, expr_next_slice_rows(b->values.state)));
    if (in->sel == NULL && m->at > 0) {
        for (uint32_t i = 0; i < n; i++) {
            b->found[i] = (uint16_t)(m->at + i);
        }
    }
    const uint16_t *sel = in->sel != NULL ? in->sel + m->at : m->at > 0 ? b->found : NULL;
    m->at += n;
    if (m->changed + n > op_threshold(m->op, DEFER_AFTER) && m->writer.deferred == NULL && may_defer(m)) {
        TRY(write_defer(&m->writer, &m->op->exec->arena, m->set.physical, m->set.n));
    }
    TRY(prepare(m, b, in, sel, n));
    m->at -= b->n_put_off;
    const uint32_t n_fetched = b->n;
    TRY(batch_compute_slice(b, in));
    while (b->n > 0 && b->n < n_fetched && sel_row(in->sel, m->at - 1) > batch_number(b, b->n - 1)) {
        m->at--;
    }
    return ST_OK;
}

static Status modify_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    Modify *m = op->state;
    bool returns = op->node->u.modify.returning.n > 0;
    Status st = ST_OK;
    if (UNLIKELY(m->hooked) && !m->begun) {
        m->begun = true;
        TRY(write_statement_begins(op));
    }
    if (in != NULL) {
        m->in = in;
        m->at = 0;
        expr_forget_rest(m->main.values.state); /* Its last rows may have been gone when they were fetched again. */
    }
    while (st == ST_OK && m->in != NULL) {
        Batch *b = &m->main;
        if (!returns) {
            b->n_done = 0;
        } else if (b->n_done > 0 && (m->one.n_done > 0 || b->next == b->n)) {
            return give(m, b, out_answer);
        } else if (m->one.n_done > 0) {
            return give(m, &m->one, out_answer);
        }
        if (b->next < b->n) {
            st = write_batch(m);
        } else if (m->at < chunk_rows(m->in)) {
            st = next_batch(m);
        } else {
            m->in = NULL;
        }
        if (st == ST_OK) {
            st = ctx_poll(op->exec->cx);
        }
    }
    if (st == ST_OK && op->ended[0] && m->writer.deferred != NULL) {
        st = txn_write_deferred(op->exec->cx, op->exec->env->txn);
    }
    *out_answer = op->ended[0] ? EXEC_DONE : EXEC_INPUT;
    return UNLIKELY(m->hooked) && st == ST_OK && op->ended[0] ? write_statement_ends(op) : st;
}

uint64_t exec_row_fed(const Exec *e, uint64_t n)
{
    if (exec_routes(e)) {
        return exec_route_failed_row(e);
    }
    ASSERT(e->root->node->kind == PHYSICAL_MODIFY);
    if (e->root->class == &op_route) {
        return routing_row_fed(e->root);
    }
    if (e->root->class == &op_instead) {
        return instead_row_fed(e->root);
    }
    const Modify *m = e->root->state;
    if (e->root->class != &op_modify || m->in == NULL || n >= chunk_rows(m->in)) {
        return UINT64_MAX;
    }
    if (m->main.fires_before) { /* n lacks the rows that triggers have skipped */
        return sel_row(m->in->sel, m->at - 1);
    }
    return m->main.failed != NULL ? expr_error_row(m->main.failed->state) : sel_row(m->in->sel, (uint32_t)n);
}

static bool modify_renew(Op *op)
{
    Modify *m = op->state;
    if (m->writer.deferred != NULL) {
        return false;
    }
    m->in = NULL;
    m->begun = false;
    m->changed = 0;
    exec_look_end(op);
    batch_renew(&m->main);
    if (m->one.writer != NULL) {
        batch_renew(&m->one);
        op_exprs_restart(&m->views);
        op_exprs_restart(&m->condition);
    }
    write_rest(&m->writer);
    return true;
}

const OpClass op_modify = {
    .state_bytes = sizeof(Modify),
    .open = modify_open,
    .step = modify_step,
    .renew = modify_renew,
    .end = modify_end,
};
