/*
 * bind/modify/generated.c: columns GENERATED ALWAYS AS (...) STORED, when rows are written.
 *
 * Their values are expressions over the new row, in which everything else is there already: what a statement sets, defaults, old values. So
 * volatile defaults are evaluated once, and no generated column can read another.
 */
#include "bind/modify/modify_int.h"
#include "catalog/objects/trigger.h"

typedef struct Reads {
    const ColumnId *row;
    const bool *set; /* by attribute */
    uint32_t n;
    bool any;
} Reads;

static void note_read(void *arg, const Expr *column)
{
    Reads *r = arg;
    for (uint32_t i = 0; i < r->n; i++) {
        r->any |= r->row[i] == column->u.column && r->set[i + 1];
    }
}

/* DEFAULT is all that can be set of them: then they are computed, not set. */
void modify_without_generated(Modify *m)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < m->set.n; i++) {
        if (m->rel->columns[m->set.v[i].attribute - 1].generated == '\0') {
            m->set.v[n++] = m->set.v[i];
        }
    }
    m->set.n = n;
}

/* Those that an UPDATE has to compute again: they read what it sets, or it says so. All of them where rows are new. */
Status modify_generated(Modify *m, RangeItem *row, bool all)
{
    Binder *b = m->b;
    const CatRelation *rel = m->rel;
    LogicalModifyColumn *out = ARENA_ARRAY(b->c.b.arena, LogicalModifyColumn, rel->n_columns + 1u);
    bool *set = ARENA_ARRAY(b->c.b.arena, bool, rel->n_columns + 1u);
    Scope *s = scope_new(b, NULL);
    uint32_t n = 0;
    if (out == NULL || set == NULL || s == NULL) {
        return ctx_nomem(b->cx, rel->n_columns * sizeof *out);
    }
    ScopeEntry e = {.item = row, .table_visible = true, .columns_visible = true};
    TRY(PUSH(b, &s->names, e));
    for (uint32_t i = 0; i < m->set.n; i++) {
        set[m->set.v[i].attribute] = true;
    }
    /* A trigger, also one of a child, may change any column. */
    all |= (rel->fires.before_row & TRIGGER_UPDATE) != 0 || rel->n_children > 0;
    modify_without_generated(m);
    all |= rel->partitioning != NULL; /* the row may move to another partition, as a new one */
    for (uint32_t i = 0; i < rel->n_columns; i++) {
        const CatColumn *c = &rel->columns[i];
        const Expr *value;
        if (c->dropped || c->generated == '\0') {
            continue;
        }
        TRY(modify_stored_expr(b, s, rel, c->default_text, PLACE_GENERATED, &value));
        TRY(modify_assign(m, c, value, &value));
        Reads reads = {m->l->u.modify.row_columns, set, rel->n_columns, all || set[c->attnum]};
        TRY(expr_columns(value, note_read, &reads, b->cx->err));
        if (reads.any) {
            out[n++] = (LogicalModifyColumn){.attribute = c->attnum, .value = value};
        }
    }
    m->l->u.modify.generated = out;
    m->l->u.modify.n_generated = n;
    return ST_OK;
}
