/*
 * bind/range/transition.c: a trigger's transition table as an item of FROM.
 *
 * It has the columns of the trigger's table, but neither its row type's identity nor system columns, and needs no lock and
 * no privilege. The executor asks the session for its rows by name.
 */
#include "bind/range/transition.h"

const BindGiven *bind_find_transition(const Binder *b, const AstRangeVar *rv)
{
    const BindCatalog *c = b->env->catalog;
    for (uint32_t i = 0; i < c->n_given && rv->schema.p == NULL && b->stored == 0; i++) {
        if (c->given[i].is_transition && str_eq(rv->name, str_from(c->given[i].name))) {
            return &c->given[i];
        }
    }
    return NULL;
}

static Status add_column(Binder *b, Scope *s, const CatColumn *c, RangeItem *item, LogicalColumn *columns)
{
    const char *name = arena_strdup(b->c.b.arena, c->name);
    LogicalColumn *made = &columns[item->n_columns];
    RangeColumn *shown = &item->columns[item->n_columns++];
    *made = (LogicalColumn){.type = c->value_type, .name = name};
    *shown = (RangeColumn){.name = name};
    TRY(name != NULL ? bind_new_column(b, s, item, name, &made->id) : ctx_nomem(b->cx, CAT_NAME_MAX));
    return expr_column(&b->c.b, made->id, &made->type, -1, &shown->expr);
}

Status bind_transition(Binder *b, Scope *s, const AstRangeVar *rv, RangeItem **out_item, Logical **out)
{
    const CatRelation *rel = bind_find_transition(b, rv)->rel;
    Arena *a = b->c.b.arena;
    RangeItem *item = ARENA_NEW(a, RangeItem);
    RangeColumn *shown = ARENA_ARRAY(a, RangeColumn, rel->n_columns + 1u);
    LogicalColumn *columns = ARENA_ARRAY(a, LogicalColumn, rel->n_columns + 1u);
    if (item == NULL || shown == NULL || columns == NULL) {
        return ctx_nomem(b->cx, rel->n_columns * sizeof *columns);
    }
    if (b->notes != NULL) {
        return bind_unsupported(b, rv->node.location, "a transition table in a stored query");
    }
    *item = (RangeItem){.name = rv->name.p, .columns = shown};
    for (uint32_t i = 0; i < rel->n_columns; i++) {
        TRY(rel->columns[i].dropped ? ST_OK : add_column(b, s, &rel->columns[i], item, columns));
    }
    TRY(bind_logical(b, LOGICAL_INPUT, NULL, NULL, out));
    (*out)->columns = (LogicalColumns){columns, item->n_columns};
    (*out)->u.transition_table = rv->name.p;
    TRY(bind_alias(b, item, rv->alias, -1));
    *out_item = item;
    return scope_add(b, s, item);
}
