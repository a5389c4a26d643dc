/*
 * exec/write/conflict.c: INSERT ... ON CONFLICT.
 *
 * For each row: look for one with its key in the arbiter indexes; none: insert it. Only the unique insert into the index decides, so a row that
 * came in between is met there; then the insert is taken back to a savepoint of its own and the row starts over. So there is never a
 * duplicate, and never an error for an arbiter's sake.
 *
 * DO UPDATE locks the row it met, which may be newer than the snapshot (READ COMMITTED; at REPEATABLE READ that is 40001), and changes
 * its newest version. A row that this very command has inserted or changed is not changed again: 21000.
 */
#include "base/testing/code_paths.h"
#include "base/try.h"
#include "exec/write/modify.h"

/* ---- opening ---- */

/* The copy that REINDEX CONCURRENTLY makes of an arbiter may be the first to meet the other row, so it arbitrates too. */
static bool is_arbiter(const PhysicalConflict *c, const CatIndex *x)
{
    bool named = c->n_indexes == 0;
    for (uint32_t i = 0; i < c->n_indexes; i++) {
        named |= c->indexes[i] == x->oid || c->indexes[i] == x->copy_of;
    }
    return named && (x->unique || x->exclusion != NULL) && x->ready;
}

static STATUS open_arbiters(Modify *m)
{
    const PhysicalModify *plan = &m->op->node->u.modify;
    const CatRelation *rel = plan->relation;
    m->arbiters = ARENA_ARRAY(&m->op->exec->arena, bool, rel->n_indexes + 1u);
    if (m->arbiters == NULL) {
        return ctx_nomem(m->op->exec->cx, rel->n_indexes);
    }
    for (uint16_t x = 0; x < rel->n_indexes; x++) {
        m->arbiters[x] = is_arbiter(plan->conflict, &rel->indexes[x]);
    }
    m->writer.arbiters = m->arbiters;
    return ST_OK;
}

static STATUS open_both(Modify *m)
{
    const CatRelation *rel = m->writer.rel;
    ValueType *types = ARENA_ARRAY(&m->op->exec->arena, ValueType, 2u * rel->n_columns + 1u);
    if (types == NULL) {
        return ctx_nomem(m->op->exec->cx, 2u * rel->n_columns * sizeof *types);
    }
    for (uint32_t i = 0; i < 2u * rel->n_columns; i++) {
        types[i] = rel->columns[i % rel->n_columns].value_type;
    }
    return op_new_view(m->op, types, 2u * rel->n_columns, &m->both);
}

STATUS conflict_open(Modify *m)
{
    const PhysicalConflict *c = m->op->node->u.modify.conflict;
    ASSERT(c->update ? c->n_indexes > 0 : c->n_set == 0);
    Status st = open_arbiters(m);
    if (st == ST_OK) {
        st = write_rows(&m->writer, &m->op->exec->arena, 1, &m->new_row);
    }
    if (st != ST_OK || !c->update) {
        return st;
    }
    st = batch_set_open(m->op, &m->writer, c->set, c->n_set, &m->conflict_set);
    if (st == ST_OK) {
        st = batch_open(m->op, m->main.plan, &m->writer, LOGICAL_UPDATE, &c->values, &m->conflict_set, m->rows, true,
                        true, &m->one);
    }
    if (st == ST_OK) {
        st = op_exprs_open(m->op, &c->views, m->rows, &m->views);
    }
    if (st == ST_OK) {
        st = op_exprs_open(m->op, &c->condition, m->rows, &m->condition);
    }
    return st == ST_OK ? open_both(m) : st;
}

void conflict_end(Modify *m)
{
    op_exprs_end(&m->views);
    op_exprs_end(&m->condition);
}

/* ---- is there one? ---- */

/* A deferrable key cannot arbitrate; that matters only once it is asked, so not for a row that meets another key before. */
static STATUS find(Modify *m, Tid *out_tid, bool *out_own)
{
    Writer *w = &m->writer;
    Status st = ST_OK;
    *out_tid = TID_NONE;
    for (uint16_t x = 0; x < w->rel->n_indexes && st == ST_OK && out_tid->v == 0; x++) {
        BTreeBytes key;
        CatKeyKind kind = CAT_KEY_ABSENT;
        if (m->arbiters[x] && !w->rel->indexes[x].immediate) {
            return write_arbiter_error(w, x);
        }
        if (m->arbiters[x] && w->rel->indexes[x].exclusion != NULL) {
            st = write_exclusion(w, x, m->new_row, TID_NONE, EXCLUSION_FIND, out_tid, out_own);
            continue;
        }
        st = m->arbiters[x] ? write_key(w, x, m->new_row, &key, &kind) : ST_OK;
        if (st == ST_OK && kind == CAT_KEY_ALONE) {
            const PageMark pages = page_mark(&w->cx);
            st = txn_index_find(&w->cx, w->env->txn, w->rel->indexes[x].tree, w->rel->table, key, out_tid, out_own);
            relation_count_lookup(w->index_counts[x], &w->cx, pages, out_tid->v != 0, out_tid->v != 0);
        }
    }
    return st;
}

/* ---- no: insert ---- */

static STATUS insert_entries(Modify *m, Tid tid, bool *out_met)
{
    Writer *w = &m->writer;
    Status st = ST_OK;
    *out_met = false;
    for (uint16_t x = 0; x < w->rel->n_indexes && st == ST_OK; x++) {
        st = write_entry(w, x, m->new_row, tid);
        if (st == ST_UNIQUE_VIOLATION && m->arbiters[x]) {
            *out_met = true;
            return ST_OK;
        }
        if (st == ST_UNIQUE_VIOLATION) {
            return write_unique_error(w, x, m->new_row);
        }
    }
    return st;
}

static STATUS insert(Modify *m, Tid *out_tid, bool *out_met)
{
    Writer *w = &m->writer;
    TxnSavepoint before;
    Tid tid;
    TRY(write_refuse_references(w, m->new_row));
    txn_savepoint(w->env->txn, &before);
    const PageMark pages = page_mark(&w->cx);
    Status st = txn_insert(&w->cx, w->env->txn, w->rel->table, &w->rel->shape, m->new_row, &tid);
    write_count(w, RELATION_INSERTED, 0, pages); /* the row counts if it stays */
    if (st == ST_OK) {
        st = insert_entries(m, tid, out_met);
    }
    if (st == ST_OK && !*out_met) {
        *out_tid = tid;
        m->has_inserted = true;
        relation_count_change(w->counts, RELATION_INSERTED, 1);
        st = write_capture(w, NULL, m->new_row);
        return st == ST_OK ? write_tell_inserted(w, m->new_row, tid) : st;
    }
    return st == ST_OK ? txn_rollback_to(&w->cx, w->env->txn, &before) : st;
}

/* ---- yes: nothing, or update ---- */

/* At REPEATABLE READ a row that the snapshot does not see must not decide anything. */
static STATUS do_nothing(Modify *m, Tid tid, bool own)
{
    COUNT_PATH(conflict_does_nothing);
    Writer *w = &m->writer;
    bool visible = true;
    if (own || txn_isolation(w->env->txn) == TXN_READ_COMMITTED) {
        return ST_OK;
    }
    Status st = txn_visible(&w->cx, w->env->txn, w->rel->table, tid, &visible);
    return st != ST_OK || visible ? st
                                  : err_set(w->env->cx->err, ST_SERIALIZATION_FAILURE,
                                            "could not serialize access due to concurrent update");
}

static STATUS second_time(Modify *m)
{
    Status st = err_set(m->writer.env->cx->err, ST_CARDINALITY_VIOLATION,
                        "ON CONFLICT DO UPDATE command cannot affect row a second time");
    err_hint(m->writer.env->cx->err,
             "Ensure that no rows proposed for insertion within the same command have duplicate "
             "constrained values.");
    return st;
}

/* [the row there, the new one], at the new one's number. */
static void show_both(Modify *m)
{
    uint32_t n = m->writer.rel->n_columns;
    m->both->count = m->main.row->count;
    for (uint32_t i = 0; i < n; i++) {
        vec_ref(&m->both->columns[i], &m->one.old_columns[i]);
        vec_ref(&m->both->columns[n + i], &m->main.row->columns[i]);
    }
}

static bool is_true(const Modify *m, const Vector *v)
{
    return !vec_is_null(v, m->number) && *(const uint8_t *)vec_at(v, m->number) != 0;
}

/* 55000: a view does not show the row there. */
static STATUS check_shown(Modify *m)
{
    const PhysicalConflict *c = m->op->node->u.modify.conflict;
    Status st = m->views.state != NULL ? op_exprs_eval(&m->views, m->both, &m->number, 1) : ST_OK;
    for (uint32_t i = 0; st == ST_OK && i < c->views.n; i++) {
        if (!is_true(m, m->views.values[i])) {
            st = err_set(m->op->exec->cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                         "conflicting row is not visible through view \"%s\"", c->view_names[i]);
        }
    }
    return st;
}

static STATUS condition_holds(Modify *m, bool *out_holds)
{
    Status st = check_shown(m);
    *out_holds = true;
    if (st != ST_OK || m->condition.state == NULL) {
        return st;
    }
    st = op_exprs_eval(&m->condition, m->both, &m->number, 1);
    *out_holds = st == ST_OK && is_true(m, m->condition.values[0]);
    return st;
}

/* The row there is locked and in the batch of one. */
static STATUS update_there(Modify *m, Tid tid, TxnRowResult *out_result, bool *out_own_way)
{
    Batch *b = &m->one;
    bool holds;
    show_both(m);
    Status st = condition_holds(m, &holds);
    if (st != ST_OK || !holds) {
        return st;
    }
    st = batch_compute(b, m->both);
    if (st == ST_OK) {
        st = b->limit == 0 ? batch_violation(b, tid) : batch_change(b, 0, tid, out_result, &tid);
    }
    if (st == ST_OK && *out_result == TXN_ROW_OK && !b->skipped) {
        batch_note_done(b, 0, tid);
        modify_note_changed(m, 1);
        *out_own_way = true;
    }
    return st;
}

/* *out_result neither OK nor SELF: the row went away or changed meanwhile, start over. */
static STATUS do_update(Modify *m, uint32_t i, Tid tid, TxnRowResult *out_result, bool *out_own_way)
{
    COUNT_PATH(conflict_updates);
    Writer *w = &m->writer;
    Batch *b = &m->one;
    Tid to;
    bool newest = txn_isolation(w->env->txn) == TXN_READ_COMMITTED;
    TxnSeen any = {newest ? (Ts){UINT64_MAX} : TS_NONE};
    Status st = txn_lock_row(&w->cx, w->env->txn, w->rel->table, tid,
                             m->conflict_set.unique ? TXN_UPDATE : TXN_NO_KEY_UPDATE, LOCK_WAIT, any, out_result, &to);
    if (st != ST_OK || *out_result != TXN_ROW_OK) {
        return st == ST_OK && *out_result == TXN_ROW_SELF ? second_time(m) : st;
    }
    m->number = (uint16_t)batch_number(&m->main, i);
    batch_begin(b, m->main.child, &m->number, 1);
    b->newest = newest;
    b->seen = (TxnSeen){TS_NONE};
    st = batch_fetch(b, &tid);
    if (st == ST_OK && b->n == 0) {
        *out_result = TXN_ROW_GONE;
    } else if (st == ST_OK) {
        st = update_there(m, tid, out_result, out_own_way);
    }
    b->next = b->n;
    return st;
}

/* Each round is another transaction's commit or rollback. */
STATUS conflict_insert(Modify *m, uint32_t i, bool *out_own_way)
{
    Writer *w = &m->writer;
    TxnRowResult result = TXN_ROW_CHANGED;
    Status st = ST_OK;
    batch_read_ahead(&m->main, i, !m->has_inserted && !m->conflict_set.keyed);
    batch_new_row(&m->main, i, m->new_row);
    while (st == ST_OK && (result == TXN_ROW_CHANGED || result == TXN_ROW_GONE)) {
        ArenaMark mark = arena_mark(&w->scratch);
        Tid there;
        bool own, met = false;
        st = find(m, &there, &own);
        if (st == ST_OK && there.v == 0 && i >= m->main.limit) {
            st = batch_violation(&m->main, TID_NONE);
        } else if (st == ST_OK && there.v == 0) {
            Tid tid = TID_NONE;
            st = insert(m, &tid, &met);
            if (st == ST_OK && !met) {
                batch_note_done(&m->main, i, tid);
                modify_note_changed(m, 1);
                result = TXN_ROW_OK;
            }
        } else if (st == ST_OK && m->op->node->u.modify.conflict->update) {
            st = do_update(m, i, there, &result, out_own_way);
        } else if (st == ST_OK) {
            st = do_nothing(m, there, own);
            result = TXN_ROW_OK;
        }
        arena_rewind(&w->scratch, mark);
        if (st == ST_OK) {
            st = ctx_poll(w->env->cx);
        }
    }
    return st;
}
