/*
 * exec/write/statement_hooks.c: statement triggers around INSERT, UPDATE, DELETE and MERGE (see batch.h).
 *
 * ON CONFLICT DO UPDATE and MERGE fire the triggers of each operation that they name, whether or not a row comes to it:
 * BEFORE triggers in the order INSERT, UPDATE, DELETE, and AFTER triggers in the reverse order.
 */
#include "base/try.h"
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

static STATUS call_hooks(Op *op, bool before)
{
    static const uint8_t order[] = {TRIGGER_INSERT, TRIGGER_UPDATE, TRIGGER_DELETE};
    const Physical *node = op->node;
    const ExecTriggers *hooks = op->exec->env->triggers;
    Operations o = {.rel = node->kind == PHYSICAL_MERGE_INTO ? node->u.merge_into.relation : node->u.modify.relation};
    const size_t bytes = o.rel->n_columns + 1u;
    Status st = ST_OK;
    o.updated = mem_alloc0(&op->exec->budget, bytes);
    if (o.updated == NULL) {
        return ctx_nomem(op->exec->cx, bytes);
    }
    note_operations(&o, node);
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
    return call_hooks(op, true);
}

STATUS write_statement_ends(Op *op)
{
    return call_hooks(op, false);
}
