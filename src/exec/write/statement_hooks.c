/*
 * exec/write/statement_hooks.c: statement triggers around INSERT, UPDATE, DELETE and MERGE (see batch.h).
 *
 * ON CONFLICT DO UPDATE and MERGE fire the triggers of each operation that they name, whether or not a row comes to it:
 * BEFORE triggers in the order INSERT, UPDATE, DELETE, and AFTER triggers in the reverse order.
 */
#include "base/try.h"
#include "catalog/shard/placement.h"
#include "exec/write/batch.h"

typedef struct Operations {
    const CatRelation *rel;
    uint8_t events;
    bool *updated;
} Operations;

static void note_update(Operations *o, const PhysicalModifyColumn *set, uint32_t first, uint32_t end)
{
    o->events |= TRIGGER_UPDATE;
    for (uint32_t i = first; i < end; i++) {
        o->updated[set[i].attribute - 1] = true;
    }
}

static void note_change(Operations *o, const PhysicalModify *m)
{
    o->events |= trigger_event_of(m->kind);
    if (m->kind == LOGICAL_UPDATE) {
        note_update(o, m->set, o->rel->kind == 'v' ? o->rel->n_columns : 0, m->n_set);
    } else if (m->conflict != NULL && m->conflict->update) {
        note_update(o, m->conflict->set, 0, m->conflict->n_set);
    }
}

static void note_operations(Operations *o, const Physical *node)
{
    if (node->kind != PHYSICAL_MERGE_INTO) {
        note_change(o, &node->u.modify);
        return;
    }
    for (uint32_t i = 0; i < node->u.merge_into.n_whens; i++) {
        const PhysicalModify *action = node->u.merge_into.whens[i].action;
        if (action != NULL) {
            note_change(o, action);
        }
    }
}

static void note_logical(Operations *o, const LogicalModify *m)
{
    const bool upserts = m->conflict != NULL && m->conflict->update;
    const LogicalModifyColumn *set = upserts ? m->conflict->set : m->set;
    for (uint32_t i = 0; m->merge != NULL && i < m->merge->n_whens; i++) {
        if (m->merge->whens[i].action != NULL) {
            note_logical(o, m->merge->whens[i].action);
        }
    }
    o->events |= m->merge == NULL ? trigger_event_of(m->kind) : 0;
    if (m->kind != LOGICAL_UPDATE && !upserts) {
        return;
    }
    o->events |= TRIGGER_UPDATE;
    for (uint32_t i = 0; i < (upserts ? m->conflict->n_set : m->n_set); i++) {
        o->updated[set[i].attribute - 1] = true;
    }
    for (uint32_t i = 0; i < m->n_generated; i++) {
        o->updated[m->generated[i].attribute - 1] = true;
    }
}

static STATUS refuse_transition_tables(Op *op, const CatRelation *rel)
{
    Error *err = op->exec->cx->err;
    const Status st = err_set(err, ST_FEATURE_NOT_SUPPORTED,
                              "triggers with transition tables are not supported for table \"%s\", which is %s",
                              rel->name, cat_is_distributed(rel) ? "distributed" : "in another group");
    err_hint(err, "Use a trigger FOR EACH ROW without REFERENCING.");
    return st;
}

/*
 * Calls the BEFORE or the AFTER statement trigger hook for each kind of change that the statement makes. `elsewhere` is
 * a change that a fragment runs, or NULL for that of the operator's own node.
 */
static STATUS call_hooks(Op *op, const LogicalModify *elsewhere, bool before)
{
    static const uint8_t order[] = {TRIGGER_INSERT, TRIGGER_UPDATE, TRIGGER_DELETE};
    const Physical *node = op->node;
    const ExecTriggers *hooks = op->exec->env->triggers;
    Operations o = {.rel = elsewhere != NULL                   ? elsewhere->relation
                           : node->kind == PHYSICAL_MERGE_INTO ? node->u.merge_into.relation
                                                               : node->u.modify.relation};
    const size_t bytes = o.rel->n_columns + 1u;
    Status st = ST_OK;
    o.updated = mem_alloc0(&op->exec->budget, bytes);
    if (o.updated == NULL) {
        return ctx_nomem(op->exec->cx, bytes);
    }
    if (elsewhere != NULL) {
        note_logical(&o, elsewhere);
    } else {
        note_operations(&o, node);
    }
    if ((o.rel->fires.transition & o.events) != 0 && (elsewhere != NULL || cat_is_distributed(o.rel))) {
        st = refuse_transition_tables(op, o.rel);
    }
    for (size_t i = 0; i < ARRAY_LEN(order) && st == ST_OK; i++) {
        const uint8_t event = order[before ? i : ARRAY_LEN(order) - 1 - i];
        const RowChange change = {
            .rel = o.rel, .target = o.rel, .event = event, .updated = event == TRIGGER_UPDATE ? o.updated : NULL};
        if ((o.events & event) != 0) {
            st = before ? hooks->before_statement(hooks->arg, &change) : hooks->after_statement(hooks->arg, &change);
        }
    }
    mem_free(&op->exec->budget, o.updated, bytes);
    return st;
}

STATUS write_statement_begins(Op *op)
{
    return call_hooks(op, NULL, true);
}

STATUS write_statement_ends(Op *op)
{
    return call_hooks(op, NULL, false);
}

STATUS write_statement_elsewhere(Op *op, const LogicalModify *change, bool before)
{
    return call_hooks(op, change, before);
}
