/*
 * bind/modify/instead.c: a view with an INSTEAD OF trigger as the target of a change.
 *
 * The view itself is the relation that changes, and its query delivers the old rows. They have no addresses, so the
 * statement hands all their columns to the executor (logical_changes_by_address).
 */
#include "bind/modify/modify_int.h"
#include "catalog/objects/trigger.h"

bool modify_is_instead(const CatRelation *rel, LogicalModifyKind kind)
{
    const uint8_t event = kind == LOGICAL_INSERT   ? TRIGGER_INSERT
                          : kind == LOGICAL_UPDATE ? TRIGGER_UPDATE
                                                   : TRIGGER_DELETE;
    return (rel->fires.instead & event) != 0;
}

Status modify_open_instead(Modify *m, const AstRangeVar *rv, LogicalModifyKind kind, Logical **out_rows)
{
    const uint32_t held = m->table->held;
    if (kind == LOGICAL_INSERT) {
        return ST_OK;
    }
    ASSERT(m->s->all.n > 0 && m->s->all.v[m->s->all.n - 1] == m->table);
    m->s->all.n--; /* the item of the view's query takes its place */
    TRY(bind_view_item(m->b, m->s, rv, m->table->rel, &m->table, out_rows));
    m->table->held = held;
    return ST_OK;
}

Status modify_put_old_row(Modify *m)
{
    Binder *b = m->b;
    LogicalModify *change = &m->l->u.modify;
    const uint32_t n = m->rel->n_columns;
    LogicalModifyColumn *set = ARENA_ARRAY(b->c.b.arena, LogicalModifyColumn, n + change->n_set + 1u);
    if (set == NULL) {
        return ctx_nomem(b->cx, n * sizeof *set);
    }
    ASSERT(m->table->n_columns + m->table->n_later == n);
    for (uint32_t i = 0; i < n; i++) {
        set[i] = (LogicalModifyColumn){.attribute = (int16_t)(i + 1), .value = m->table->columns[i].expr};
    }
    for (uint32_t i = 0; i < change->n_set; i++) {
        set[n + i] = change->set[i];
    }
    change->set = set;
    change->n_set += n;
    return ST_OK;
}
