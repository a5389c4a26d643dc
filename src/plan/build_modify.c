/*
 * plan/build_modify.c: INSERT, UPDATE, DELETE, MERGE.
 */
#include "plan/build.h"
#include "plan/foreign/foreign_int.h"

typedef struct RowUse {
    const Planner *p;
    const LogicalModify *m;
    const bool *set; /* by attribute */
} RowUse;

/* Does the column belong to the row, but not to what is set? */
static bool is_old(void *arg, ColumnId id)
{
    const RowUse *u = arg;
    uint32_t index = plan_column(u->p, id)->index;
    return index < u->m->relation->n_columns && u->m->row_columns[index] == id && !u->set[index + 1];
}

static Status names_old_row(Planner *p, const LogicalModify *m, PhysicalModify *io)
{
    const PhysicalExprs *lists[3] = {&io->checks, &io->returning, &io->generated};
    bool *set = ARENA_ARRAY(p->b.arena, bool, m->relation->n_columns + 1u);
    RowUse u = {p, m, set};
    if (set == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < m->n_set; i++) {
        set[m->set[i].attribute] = true;
    }
    for (uint32_t i = 0; i < m->n_generated; i++) {
        set[m->generated[i].attribute] = true;
    }
    for (uint32_t i = 0; i < ARRAY_LEN(lists); i++) {
        for (uint32_t k = 0; k < lists[i]->n && !io->old_row; k++) {
            TRY(expr_uses_columns(lists[i]->exprs[k], is_old, &u, p->cx->err, &io->old_row));
        }
    }
    return ST_OK;
}

static Status build_new_values(Planner *p, const CatRelation *relation, const LogicalModifyColumn *from, uint32_t n,
                               PhysicalExprs *out)
{
    const Expr **values = ARENA_ARRAY(p->b.arena, const Expr *, n);
    if (values == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < n; i++) {
        TRY(place_expr(p, from[i].value, &values[i]));
        TRY(expr_rep(&p->b, values[i], &relation->columns[from[i].attribute - 1].value_type, &values[i]));
    }
    *out = (PhysicalExprs){.exprs = values, .n = n};
    return ST_OK;
}

/* What is set, then what is generated from it. */
static Status build_set(Planner *p, const LogicalModify *m, const LogicalModifyColumn *from, uint32_t n,
                        PhysicalExprs *out_values, const PhysicalModifyColumn **out_set, uint32_t *out_n)
{
    PhysicalModifyColumn *set = ARENA_ARRAY(p->b.arena, PhysicalModifyColumn, n + m->n_generated);
    if (set == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < n + m->n_generated; i++) {
        set[i] = (PhysicalModifyColumn){i < n ? from[i].attribute : m->generated[i - n].attribute, i};
    }
    *out_set = set;
    *out_n = n + m->n_generated;
    return build_new_values(p, m->relation, from, n, out_values);
}

static Status build_conflict(Planner *p, const LogicalModify *m, PhysicalModify *io)
{
    const LogicalConflict *l = m->conflict;
    PhysicalConflict *c = ARENA_NEW(p->b.arena, PhysicalConflict);
    if (c == NULL) {
        return plan_nomem(p);
    }
    *c = (PhysicalConflict){
        .update = l->update, .indexes = l->indexes, .n_indexes = l->n_indexes, .there_ids = l->existing};
    TRY(l->update ? build_set(p, m, l->set, l->n_set, &c->values, &c->set, &c->n_set) : ST_OK);
    if (l->condition != NULL) {
        TRY(place_exprs(p, &l->condition, 1, &c->condition));
    }
    TRY(place_exprs(p, l->view_conditions, l->n_views, &c->views));
    c->view_names = l->view_names;
    io->conflict = c;
    return ST_OK;
}

static Status build_checks(Planner *p, const LogicalModify *m, PhysicalModify *out)
{
    const Expr **checks = ARENA_ARRAY(p->b.arena, const Expr *, m->n_checks);
    const char **names = ARENA_ARRAY(p->b.arena, const char *, m->n_checks);
    if (checks == NULL || names == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < m->n_checks; i++) {
        TRY(place_expr(p, m->checks[i].condition, &checks[i]));
        names[i] = m->checks[i].name;
        out->view_checks += !m->checks[i].view;
    }
    out->checks = (PhysicalExprs){.exprs = checks, .n = m->n_checks};
    out->check_names = names;
    out->logical_checks = m->checks;
    return ST_OK;
}

/* What is set, generated and checked. */
static Status build_new_row(Planner *p, const LogicalModify *m, PhysicalModify *out)
{
    *out = (PhysicalModify){.kind = m->kind, .relation = m->relation, .range = UINT32_MAX, .row_ids = m->row_columns};
    TRY(build_set(p, m, m->set, m->n_set, &out->values, &out->set, &out->n_set));
    TRY(build_new_values(p, m->relation, m->generated, m->n_generated, &out->generated));
    return build_checks(p, m, out);
}

/* `returns` has the RETURNING of the MERGE, which each action computes for its own rows. */
static Status build_when(Planner *p, const LogicalWhen *w, const PhysicalModify *returns, PhysicalWhen *out)
{
    out->matched = w->matched;
    out->no_source = w->no_source;
    if (w->action != NULL) {
        out->action = ARENA_NEW(p->b.arena, PhysicalModify);
        if (out->action == NULL) {
            return plan_nomem(p);
        }
        TRY(build_new_row(p, w->action, out->action));
        out->action->system = returns->system;
        out->action->returning = returns->returning;
        TRY(w->matched ? names_old_row(p, w->action, out->action) : ST_OK);
    }
    return place_exprs(p, &w->condition, w->condition != NULL, &out->condition);
}

/* layout.c makes `row` a position, and finds `attributes`. */
static Status build_merge_into(Planner *p, const Logical *l, Physical *join, Physical **out)
{
    const LogicalModify *m = &l->u.modify;
    PhysicalMergeInto x = {.relation = m->relation,
                           .alias = m->merge->alias,
                           .hierarchy = m->hierarchy,
                           .row = m->row,
                           .whens = ARENA_ARRAY(p->b.arena, PhysicalWhen, m->merge->n_whens),
                           .n_whens = m->merge->n_whens};
    PhysicalModify returns = {.system = m->system};
    bool changes_matched = false;
    ASSERT(l->left->kind == LOGICAL_JOIN);
    if (x.whens == NULL) {
        return plan_nomem(p);
    }
    TRY(place_exprs(p, m->returning.v, m->returning.n, &returns.returning));
    TRY(place_exprs(p, &m->merge->has_source, m->merge->has_source != NULL, &x.has_source));
    for (uint32_t i = 0; i < x.n_whens; i++) {
        TRY(build_when(p, &m->merge->whens[i], &returns, &x.whens[i]));
        changes_matched |= x.whens[i].matched && x.whens[i].action != NULL;
    }
    TRY(changes_matched ? place_exprs(p, &l->left->u.join.condition, 1, &x.on) : ST_OK);
    TRY(build_node(p, PHYSICAL_MERGE_INTO, join, NULL, out));
    (*out)->u.merge_into = x;
    return build_delivers_exprs(p, *out, &l->columns, &returns.returning);
}

Status build_modify(Planner *p, const Rel *r, Physical **out)
{
    const LogicalModify *m = &r->l->u.modify;
    PhysicalModify x;
    Physical *n;
    TRY(build_rel(p, r->left, (Exprs){0}, NULL, &n));
    if (m->kind == LOGICAL_MERGE) {
        return build_merge_into(p, r->l, n, out);
    }
    TRY(build_new_row(p, m, &x));
    if (m->conflict != NULL) {
        TRY(build_conflict(p, m, &x));
    }
    x.system = m->system;
    x.hierarchy = m->hierarchy;
    TRY(place_exprs(p, m->returning.v, m->returning.n, &x.returning));
    if (logical_changes_by_address(m->kind, m->relation)) {
        const Expr *row;
        TRY(build_row_column(p, m->row, &row));
        x.row = row->u.column; /* layout.c makes it a position */
        x.range = build_range_of(p, row);
        TRY(build_partners(p, n, &x.range, 1, &x.partners));
        TRY(names_old_row(p, m, &x));
        TRY(foreign_push_change(p, n, &x));
    }
    TRY(build_node(p, PHYSICAL_MODIFY, n, NULL, out));
    (*out)->u.modify = x;
    return build_delivers_exprs(p, *out, &r->l->columns, &x.returning);
}
