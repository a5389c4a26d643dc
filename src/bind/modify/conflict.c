/*
 * bind/modify/conflict.c: ON CONFLICT: which unique indexes arbitrate, and what DO UPDATE does (transformOnConflictClause,
 * infer_arbiter_indexes).
 *
 * The row that is there goes by the table's name, the one that was to be inserted by "excluded".
 */
#include "bind/derive/collation.h"
#include "bind/modify/modify_int.h"
#include "bind/modify/rewrite.h"
#include "bind/range/row_security.h"
#include "expr/fold.h"
#include "expr/pred.h"

typedef BIND_VEC(Oid) OidVec;

/* What ON CONFLICT (...) WHERE ... names, over the row that is there. */
typedef struct Inference {
    const Modify *m;
    const ColumnId *ids; /* of that row, by attribute from 0 */
    const AstInferClause *clause;
    int16_t *columns;   /* of each element; 0 = an expression: */
    const Expr **exprs; /* folded */
    const Expr *where;  /* folded; NULL = none */
} Inference;

static Status put_column(void *arg, const ExprBuilder *b, const Expr *e, const Expr **out)
{
    const Inference *f = arg;
    *out = e;
    return e->kind == EXPR_COLUMN ? expr_column(b, f->ids[e->u.column], &e->type, -1, out) : ST_OK;
}

/* An expression of an index, over the row that is there. */
static Status own_expr(const Inference *f, const Expr *e, const Expr **out)
{
    const ExprBuilder *b = &f->m->b->c.b;
    TRY(expr_rewrite(b, e, put_column, (void *)(uintptr_t)f, &e));
    return expr_fold(b, NULL, e, out);
}

static bool same_equality(const OpclassRow *x, const OpclassRow *y)
{
    return x != NULL && y != NULL && x->family == y->family && x->type == y->type;
}

/* Collation and operator class matter only where the clause says them. */
static bool class_fits(const AstIndexElem *e, Oid collation, const CatKeyColumn *key)
{
    const OpclassRow *c =
        e->opclass.count > 0 ? opclass_by_name(e->opclass.items[e->opclass.count - 1], METHOD_BTREE) : NULL;
    return (e->opclass.count == 0 || same_equality(c, opclass_by_oid(key->opclass))) &&
           (e->collation.count == 0 || collation == key->type.collation);
}

static Status is_element(const Inference *f, uint32_t i, const CatIndex *x, unsigned k, bool *out)
{
    const CatKeyColumn *key = &x->columns[k];
    const Expr *e;
    const AstIndexElem *element = AST_CAST(f->clause->elements.items[i], IndexElem, INDEX_ELEM);
    Oid collation = 0;
    TRY(element->collation.count > 0 ? bind_collation_oid(f->m->b, &element->collation, &collation) : ST_OK);
    *out = f->columns[i] == key->attnum && class_fits(element, collation, key);
    if (!*out || key->attnum > 0) {
        return ST_OK;
    }
    TRY(own_expr(f, x->computed->keys[k], &e));
    return expr_equal(e, f->exprs[i], f->m->b->cx->err, out);
}

/* Does the index have exactly what is named, in whatever order? */
static Status covers(const Inference *f, const CatIndex *x, bool *out)
{
    uint32_t n = f->clause->elements.count;
    bool *named = ARENA_ARRAY(f->m->b->c.b.arena, bool, n + 1u);
    if (named == NULL) {
        return ctx_nomem(f->m->b->cx, n);
    }
    *out = true;
    for (unsigned k = 0; k < x->n_keys && *out; k++) {
        *out = false;
        for (uint32_t i = 0; i < n; i++) {
            bool same;
            TRY(is_element(f, i, x, k, &same));
            named[i] |= same;
            *out |= same;
        }
    }
    for (uint32_t i = 0; i < n; i++) {
        *out &= named[i];
    }
    return ST_OK;
}

/* A partial index arbitrates when the clause's WHERE implies its predicate: then it has every row that the clause is about. */
static Status arbitrates(const Inference *f, const CatIndex *x, bool *out)
{
    const Expr *predicate;
    *out = x->unique && x->valid;
    TRY(*out ? covers(f, x, out) : ST_OK);
    if (!*out || x->computed == NULL || x->computed->predicate == NULL) {
        return ST_OK;
    }
    TRY(own_expr(f, x->computed->predicate, &predicate));
    return expr_implies(&f->m->b->c.b, &f->where, f->where != NULL, predicate, out);
}

static const Expr *without_idle_collate(const Expr *e)
{
    while (e->kind == EXPR_COLLATE && e->type.collation == e->args[0]->type.collation) {
        e = e->args[0];
    }
    return e;
}

static Status read_element(Inference *f, uint32_t i, Scope *row)
{
    Binder *b = f->m->b;
    const AstIndexElem *e = AST_CAST(f->clause->elements.items[i], IndexElem, INDEX_ELEM);
    const CatRelation *rel = f->m->rel;
    if (e->dir != AST_SORT_DEFAULT || e->nulls != AST_NULLS_DEFAULT) {
        return bind_error(b, f->clause->node.location, ST_INVALID_COLUMN_REFERENCE,
                          "%s is not allowed in ON CONFLICT clause",
                          e->dir != AST_SORT_DEFAULT ? "ASC/DESC" : "NULLS FIRST/LAST");
    }
    if (e->name.p != NULL) {
        const CatColumn *column = modify_column(f->m, e->name);
        if (column == NULL) {
            return bind_error(b, f->clause->node.location, ST_UNDEFINED_COLUMN, "column \"%s\" does not exist",
                              e->name.p);
        }
        f->columns[i] = column->attnum;
        TRY(note_assignment(b, &f->clause->elements, (Assignment){.column = column}));
        return bind_reads(b, rel->oid, column->attnum);
    }
    TRY(bind_expr_at(b, row, e->expr, PLACE_INDEX, &f->exprs[i]));
    if (b->notes != NULL) {
        return note_assignment(b, &f->clause->elements, (Assignment){.value = f->exprs[i]});
    }
    f->exprs[i] = without_idle_collate(f->exprs[i]);
    for (uint16_t a = 0; f->exprs[i]->kind == EXPR_COLUMN && a < rel->n_columns; a++) { /* (a) is the column a */
        if (f->ids[a] == f->exprs[i]->u.column) {
            f->columns[i] = (int16_t)(a + 1);
        }
    }
    return expr_fold(&b->c.b, NULL, f->exprs[i], &f->exprs[i]);
}

static Status by_columns(const Modify *m, const AstInferClause *c, Scope *row, const ColumnId *ids, OidVec *out)
{
    Binder *b = m->b;
    Inference f = {.m = m, .ids = ids, .clause = c};
    f.columns = ARENA_ARRAY(b->c.b.arena, int16_t, c->elements.count + 1u);
    f.exprs = ARENA_ARRAY(b->c.b.arena, const Expr *, c->elements.count + 1u);
    if (f.columns == NULL || f.exprs == NULL) {
        return ctx_nomem(b->cx, c->elements.count * sizeof *f.exprs);
    }
    for (uint32_t i = 0; i < c->elements.count; i++) {
        TRY(read_element(&f, i, row));
    }
    TRY(bind_condition(b, row, c->where, PLACE_INDEX_WHERE, "WHERE", &f.where));
    if (b->notes != NULL) {
        return note_part(b, c->where, f.where);
    }
    TRY(f.where != NULL ? expr_fold(&b->c.b, NULL, f.where, &f.where) : ST_OK);
    for (unsigned i = 0; i < m->rel->n_indexes; i++) {
        const CatIndex *x = &m->rel->indexes[i];
        bool matches;
        TRY(arbitrates(&f, x, &matches));
        TRY(matches ? PUSH(b, out, x->oid) : ST_OK);
    }
    return out->n > 0 || (b->env->rewrite != NULL && b->env->rewrite->is_checked_only)
               ? ST_OK
               : bind_error(b, -1, ST_INVALID_COLUMN_REFERENCE,
                            "there is no unique or exclusion constraint matching the ON CONFLICT specification");
}

static Status by_constraint(const Modify *m, Str name, bool updates, OidVec *out)
{
    Binder *b = m->b;
    const CatConstraint *k = query_text_constraint(m->rel, name, m->by_number);
    if (k == NULL) {
        return bind_error(b, -1, ST_UNDEFINED_OBJECT, "constraint \"%s\" for table \"%s\" does not exist", name.p,
                          m->rel->name);
    }
    if ((k->type == 'x' || (k->has_period && k->type != 'f')) && updates) {
        return bind_error(b, -1, ST_WRONG_OBJECT_TYPE,
                          "ON CONFLICT DO UPDATE not supported with exclusion constraints");
    }
    if (k->type != 'p' && k->type != 'u' && k->type != 'x') {
        return bind_error(b, -1, ST_WRONG_OBJECT_TYPE, "constraint in ON CONFLICT clause has no associated index");
    }
    for (uint32_t c = 0; c < k->n_keys && b->notes == NULL; c++) {
        TRY(k->keys[c] != 0 ? bind_reads(b, m->rel->oid, k->keys[c]) : ST_OK);
    }
    return PUSH(b, out, k->index);
}

static Status add_item(Binder *b, Scope *s, RangeItem *item)
{
    ScopeEntry e = {.item = item, .table_visible = true, .columns_visible = true};
    return PUSH(b, &s->names, e);
}

/* The query level that the new row belongs to, and with it aggregates over it. */
static void set_level(const Modify *m, Scope *s)
{
    const ColumnId *ids = m->l->u.modify.row_columns;
    for (uint32_t i = 0; i < m->rel->n_columns; i++) {
        m->b->owners.v[ids[i]].scope = s;
    }
}

/* `there`: the row that is there, as the statement sees it. */
static Status do_update(const Modify *m, const AstOnConflict *c, Scope *s, RangeItem *row, RangeItem *there,
                        LogicalConflict *out)
{
    Binder *b = m->b;
    Modify update = *m;
    RangeItem *excluded = ARENA_NEW(b->c.b.arena, RangeItem);
    if (excluded == NULL) {
        return ctx_nomem(b->cx, sizeof *excluded);
    }
    *excluded = *row;
    excluded->name = "excluded";
    excluded->columns = arena_copy(b->c.b.arena, row->columns, row->n_columns * sizeof *row->columns);
    if (excluded->columns == NULL) {
        return ctx_nomem(b->cx, row->n_columns * sizeof *row->columns);
    }
    TRY(add_item(b, s, excluded));
    update.s = s;
    update.target = there;
    set_level(m, s);
    memset(&update.set, 0, sizeof update.set);
    TRY(modify_set(&update, &c->targets));
    modify_without_generated(&update);
    TRY(bind_condition(b, s, c->where, PLACE_WHERE, "WHERE", &out->condition));
    set_level(m, m->s);
    out->update = true;
    out->set = update.set.v;
    out->n_set = update.set.n;
    return ST_OK;
}

/* DO UPDATE changes only rows that the views show, with CHECK OPTION or without. */
static Status seen_by_views(const Modify *m, const Expr *const *conditions, LogicalConflict *out)
{
    uint32_t n = modify_views(m), i = 0;
    const char **names = ARENA_ARRAY(m->b->c.b.arena, const char *, n + 1u);
    out->view_conditions = ARENA_ARRAY(m->b->c.b.arena, const Expr *, n + 1u);
    if (names == NULL || out->view_conditions == NULL) {
        return ctx_nomem(m->b->cx, n * sizeof *names);
    }
    for (const ViewTarget *v = m->views; v != NULL; v = v->above, i++) {
        if (conditions[i] != NULL) {
            names[out->n_views] = v->rel->name;
            out->view_conditions[out->n_views++] = conditions[i];
        }
    }
    out->view_names = names;
    return ST_OK;
}

static Status check_form(Binder *b, const AstOnConflict *c)
{
    if (c->infer == NULL && c->action == AST_CONFLICT_UPDATE) {
        Status st = bind_error(b, c->node.location, ST_SYNTAX_ERROR,
                               "ON CONFLICT DO UPDATE requires inference specification or constraint name");
        err_hint(b->cx->err, "For example, ON CONFLICT (column_name).");
        return st;
    }
    return ST_OK;
}

/* The target stands for the row that is there. */
Status bind_conflict_for_text(Modify *m, const AstOnConflict *c)
{
    Binder *b = m->b;
    OidVec unused = {0};
    const ColumnId *ids = NULL;
    const Expr *condition = NULL;
    RangeItem *excluded = NULL;
    TRY(check_form(b, c));
    if (c->infer != NULL && c->infer->constraint.p == NULL) {
        TRY(by_columns(m, c->infer, m->s, NULL, &unused));
    } else if (c->infer != NULL && m->rel->kind != 'v') {
        TRY(by_constraint(m, c->infer->constraint, c->action == AST_CONFLICT_UPDATE, &unused));
    }
    if (c->action != AST_CONFLICT_UPDATE) {
        return ST_OK;
    }
    TRY(modify_row(m, "excluded", &ids, &excluded));
    TRY(PUSH(b, &b->notes->rows, excluded));
    TRY(add_item(b, m->s, excluded));
    m->set.n = 0;
    TRY(modify_set(m, &c->targets));
    TRY(bind_condition(b, m->s, c->where, PLACE_WHERE, "WHERE", &condition));
    m->s->names.n--; /* RETURNING does not see `excluded` */
    return note_part(b, c->where, condition);
}

Status bind_conflict(const Modify *m, const AstOnConflict *c, RangeItem *row, const LogicalConflict **out)
{
    Binder *b = m->b;
    Modify names = *m;
    OidVec indexes = {0};
    RangeItem *existing, *seen;
    const Expr **shown = ARENA_ARRAY(b->c.b.arena, const Expr *, modify_views(m) + 1u);
    LogicalConflict *k = ARENA_NEW(b->c.b.arena, LogicalConflict);
    Scope *s = scope_new(b, m->s->parent);
    if (k == NULL || s == NULL || shown == NULL) {
        return ctx_nomem(b->cx, sizeof *k);
    }
    s->ctes = m->s->ctes;
    names.s = s; /* the level of the aggregates that name the row there */
    TRY(check_form(b, c));
    TRY(modify_row(&names, m->target->name, &k->existing, &existing));
    TRY(modify_over_views(&names, existing, m->target->name, &seen, shown));
    TRY(add_item(b, s, seen));
    if (c->infer != NULL) {
        TRY(c->infer->constraint.p != NULL ? by_constraint(m, c->infer->constraint, c->action == AST_CONFLICT_UPDATE, &indexes)
                                           : by_columns(m, c->infer, s, k->existing, &indexes));
    }
    k->indexes = indexes.v;
    k->n_indexes = indexes.n;
    if (c->action == AST_CONFLICT_UPDATE) {
        TRY(seen_by_views(m, shown, k));
        TRY(do_update(m, c, s, row, seen, k));
        TRY(row_security_guard_conflict(b, (SecuredRow){m->table, existing}, &k->condition));
    }
    *out = k;
    return ST_OK;
}
