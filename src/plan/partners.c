/*
 * plan/partners.c: what a row that is changed or locked was joined with (PostgreSQL's row marks).
 *
 * When such a row is looked at again (exec/write/again.c) the joins and conditions run anew, but every other source gives only the row that it gave
 * before. So each result row has to tell which that was: of a table by its TID; of anything else (a function, VALUES, a WITH query, a
 * subquery that groups, limits or locks) by all its values, and that source does not run again. IN and EXISTS are no exception: so
 * `id IN (SELECT ... LIMIT 1 FOR UPDATE SKIP LOCKED)` picks no second row.
 *
 * This works on physical nodes before their layout, because only then is it known which subqueries have dissolved into joins.
 */
#include "plan/build.h"
#include "plan/foreign/foreign_scan.h"
#include "plan/scan/scan_address.h"
#include "plan/scan/member_scan.h"

typedef struct Marking {
    Planner *p;
    const uint32_t *ranges; /* the targets: FROM items that are changed or locked */
    uint32_t n_ranges;
    PLAN_VEC(PhysicalPartner) partners;
    Exprs handed; /* the columns that have to reach the top */
} Marking;

/* ---- nodes before their layout ---- */

static bool is_join(const Physical *n)
{
    return n->kind == PHYSICAL_NESTED_LOOP || n->kind == PHYSICAL_HASH_JOIN || n->kind == PHYSICAL_MERGE_JOIN;
}

static bool passes_columns(const Physical *n)
{
    return is_join(n) || n->kind == PHYSICAL_FILTER || n->kind == PHYSICAL_SORT || n->kind == PHYSICAL_LIMIT ||
           n->kind == PHYSICAL_DISTINCT || n->kind == PHYSICAL_LOCK_ROWS || n->kind == PHYSICAL_WINDOW;
}

static Status push_column(Planner *p, ColumnId id, const ValueType *type, Exprs *io)
{
    const Expr *column;
    TRY(expr_column(&p->b, id, type, -1, &column));
    return PUSH(p, io, column);
}

Status build_possible_columns(Planner *p, const Physical *n, Exprs *io)
{
    TRY(plan_deeper(p));
    if (is_join(n) && physical_gives_one_side(&n->u.join)) {
        return build_possible_columns(p, n->u.join.right_only ? n->right : n->left, io);
    }
    TRY(passes_columns(n) ? build_possible_columns(p, n->left, io) : ST_OK);
    TRY(is_join(n) ? build_possible_columns(p, n->right, io) : ST_OK);
    for (uint32_t i = 0; i < n->n_columns; i++) {
        TRY(push_column(p, n->ids[i], &n->types[i], io));
    }
    return ST_OK;
}

/* A copy of an array with room for `more`; NULL: no memory. */
static void *longer(Planner *p, const void *v, uint32_t n, uint32_t more, size_t item_bytes)
{
    void *copy = arena_alloc0(p->b.arena, (n + more + 1u) * item_bytes);
    return copy != NULL && n > 0 ? memcpy(copy, v, n * item_bytes) : copy;
}

/* The project also delivers those of `columns` from `first` on that it lacks. */
static Status hand_up(Planner *p, Physical *project, const Exprs *columns, uint32_t first)
{
    uint32_t n = project->n_columns, more = columns->n - first;
    const Expr **exprs = longer(p, project->u.project.exprs, n, more, sizeof *exprs);
    ColumnId *ids = longer(p, project->ids, n, more, sizeof *ids);
    ValueType *types = longer(p, project->types, n, more, sizeof *types);
    if (exprs == NULL || ids == NULL || types == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = first; i < columns->n; i++) {
        const Expr *column = columns->v[i];
        uint32_t at = 0;
        while (at < n && ids[at] != column->u.column) {
            at++;
        }
        if (at == n) {
            exprs[n] = column;
            ids[n] = column->u.column;
            types[n++] = column->type;
        }
    }
    project->u.project.exprs = exprs;
    project->u.project.n = project->n_columns = n;
    project->ids = ids;
    project->types = types;
    return ST_OK;
}

/* ---- tables ---- */

static Status add_tid(Planner *p, Physical *scan)
{
    ColumnId id;
    TRY(scan_address_new(p, &scan->u.scan, &id));
    return scan_address_add(p, scan, ATTRIBUTE_ROW, id);
}

static Status mark_table(Marking *m, Physical *scan)
{
    PhysicalScan *s = &scan->u.scan;
    uint32_t at = 0;
    if (s->index_condition != NULL) { /* it may be the join's, and a pinned scan does not go by the index */
        s->recheck = (PhysicalExprs){.exprs = &s->index_condition, .n = 1};
    }
    while (at < scan->n_columns && s->attributes[at] != ATTRIBUTE_ROW) {
        at++;
    }
    TRY(at == scan->n_columns ? add_tid(m->p, scan) : ST_OK);
    TRY(push_column(m->p, scan->ids[at], &scan->types[at], &m->handed));
    const PhysicalPartner partner = {.node = scan, .row = scan->ids[at]};
    return PUSH(m->p, &m->partners, partner);
}

/* ---- other sources ---- */

/* Puts a project of the source's `columns` above it. A second look takes them from the result row. */
static Status mark_values(Marking *m, Physical **io, const Exprs *columns, ColumnId present)
{
    Planner *p = m->p;
    PhysicalPartner partner = {
        .row = present, .values = ARENA_ARRAY(p->b.arena, uint32_t, columns->n), .n_values = columns->n};
    if (partner.values == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < columns->n; i++) {
        partner.values[i] = columns->v[i]->u.column;
        TRY(PUSH(p, &m->handed, columns->v[i]));
    }
    TRY(build_node(p, PHYSICAL_PROJECT, *io, NULL, io));
    (*io)->is_partner = true;
    (*io)->cost = (*io)->left->cost;
    partner.node = *io;
    TRY(hand_up(p, *io, columns, 0));
    return PUSH(p, &m->partners, partner);
}

/* Below an outer join a last column, which is always true, tells a row of NULLs from none. */
static Status mark_source(Marking *m, Physical **io, bool nullable)
{
    Planner *p = m->p;
    Exprs columns = {0};
    ColumnId present = NO_COLUMN;
    const Expr *yes = NULL;
    TRY(build_possible_columns(p, *io, &columns));
    if (nullable) {
        TRY(expr_const_bool(&p->b, true, &yes));
        TRY(plan_new_column(p, &present));
        TRY(push_column(p, present, &yes->type, &columns));
        plan_column(p, present)->alias = yes;
    }
    TRY(mark_values(m, io, &columns, present));
    if (nullable) {
        ((const Expr **)(uintptr_t)(*io)->u.project.exprs)[columns.n - 1] = yes;
    }
    return ST_OK;
}

/* ---- the walk ---- */

static Status find_target(const Marking *m, const Physical *n, bool *io_found)
{
    if (n == NULL || *io_found) {
        return ST_OK;
    }
    TRY(plan_deeper(m->p));
    for (uint32_t i = 0; i < m->n_ranges && physical_is_scan(n); i++) {
        *io_found |= n->u.scan.range == m->ranges[i];
    }
    for (uint32_t i = 0; i < m->n_ranges && n->kind == PHYSICAL_MEMBER_SCAN; i++) {
        *io_found |= n->u.members->range == m->ranges[i];
    }
    for (uint32_t i = 0; i < m->n_ranges && n->kind == PHYSICAL_FOREIGN_SCAN; i++) {
        *io_found |= n->u.foreign->range == m->ranges[i];
    }
    TRY(find_target(m, n->left, io_found));
    return find_target(m, n->right, io_found);
}

static bool is_volatile(const PhysicalExprs *e)
{
    unsigned facts = 0;
    for (uint32_t i = 0; i < e->n; i++) {
        facts |= e->exprs[i]->facts;
    }
    return (facts & EXPR_HAS_VOLATILE) != 0;
}

/* Does the node give the same row again when its children do? */
static bool repeats(const Physical *n)
{
    switch (n->kind) {
    case PHYSICAL_FILTER:
    case PHYSICAL_SORT: return true;
    case PHYSICAL_PROJECT: return !n->is_partner && !is_volatile(&n->u.project);
    case PHYSICAL_RESULT: return n->u.result.n_rows == 1 && !is_volatile(&n->u.result.computed);
    default: return is_join(n);
    }
}

static Status mark(Marking *m, Physical **io, bool nullable);

static Status mark_join(Marking *m, Physical *n, bool nullable)
{
    PhysicalJoin *j = &n->u.join;
    if (j->kind == LOGICAL_ANTI) { /* there is no partner: the subquery is asked again */
        return mark(m, j->right_only ? &n->right : &n->left, nullable);
    }
    j->with_partner = j->kind == LOGICAL_SEMI;
    TRY(mark(m, &n->left, nullable || j->kind == LOGICAL_RIGHT || j->kind == LOGICAL_FULL));
    return mark(m, &n->right, nullable || j->kind == LOGICAL_LEFT || j->kind == LOGICAL_FULL);
}

static Status mark(Marking *m, Physical **io, bool nullable)
{
    Physical *n = *io;
    const uint32_t first = m->handed.n;
    bool runs_again = repeats(n);
    TRY(plan_deeper(m->p));
    TRY(find_target(m, n, &runs_again));
    if (!runs_again) {
        return physical_is_scan(n) ? mark_table(m, n) : mark_source(m, io, nullable);
    }
    if (n->is_partner) {
        return ST_OK; /* of a lock further down, which has settled its columns */
    }
    if (is_join(n)) {
        return mark_join(m, n, nullable);
    }
    TRY(n->left != NULL ? mark(m, &n->left, nullable) : ST_OK);
    return n->kind == PHYSICAL_PROJECT && m->handed.n > first ? hand_up(m->p, n, &m->handed, first) : ST_OK;
}

Status build_partners(Planner *p, Physical *rows, const uint32_t *ranges, uint32_t n_ranges, PhysicalPartners *out)
{
    Marking m = {.p = p, .ranges = ranges, .n_ranges = n_ranges};
    Physical *top = rows;
    TRY(mark(&m, &top, false));
    ASSERT(top == rows); /* the targets are below it */
    *out = (PhysicalPartners){m.partners.v, m.partners.n};
    return ST_OK;
}
