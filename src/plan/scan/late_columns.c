/*
 * plan/scan/late_columns.c: see late_columns.h.
 */
#include "plan/scan/late_columns.h"

#include <math.h>

#include "base/minmax.h"
#include "plan/scan/member_scan.h"
#include "plan/scan/scan_address.h"
#include "plan/walk.h"

enum {
    COLUMNS_MIN = 3, /* of a fixed width; one string is enough */
    DISCARDED_ROWS_MIN = 16,
    /* A count that is not known is taken for that of a page of results, where a large one would do little harm. */
    GUESSED_COUNT = 50,
    GUESSED_PAGES_MAX = 4096,
};

typedef struct Choice {
    Planner *p;
    double count; /* rows that the LIMIT returns */
    bool is_guessed;
    ColumnIds named; /* by the nodes from the LIMIT's child down to the present one */
    Status status;
    LateColumns late;
} Choice;

/* ---- which scans ---- */

static uint32_t count_scans(const Physical *source)
{
    return source->kind == PHYSICAL_MEMBER_SCAN ? source->u.members->n_scans : 1;
}

static Physical *scan_at(Physical *source, uint32_t i)
{
    Physical *n = source->kind == PHYSICAL_MEMBER_SCAN ? source->u.members->scans[i].node : source;
    return n->kind == PHYSICAL_SORT ? n->left : n;
}

/* A1. The catalogs have writers of their own, and a search by distance puts off its columns by itself. */
static bool can_fetch_again(const Physical *n)
{
    const PhysicalScan *s = &n->u.scan;
    bool can = physical_is_scan(n) && s->nearest == NULL && s->cursor == NULL && s->relation->oid >= OID_FIRST_NORMAL;
    for (uint32_t i = 0; can && i < n->n_columns; i++) {
        can = s->attributes[i] != ATTRIBUTE_ROW;
    }
    return can;
}

/* Returns whether late fetching pays for `source`, of which `rows` are read for those that the LIMIT returns. */
static bool suits(const Choice *c, Physical *source, double rows)
{
    double fetch_cost = 1, all_pages = 0, cold = 0;
    for (uint32_t i = 0; i < count_scans(source); i++) {
        const Physical *scan = scan_at(source, i);
        if (!can_fetch_again(scan)) {
            return false;
        }
        if (scan->kind != PHYSICAL_INDEX_SCAN) { /* which fetches its rows one by one in any case */
            const CatRelation *table = scan->u.scan.relation;
            double pages = 0, table_rows = 0;
            plan_table_size(c->p, table, &pages, &table_rows);
            all_pages += pages;
            cold = fmax(cold, cost_rebuilt_share(table));
            const double cost = COST_LATE_FETCH + cost_frozen_share(table) * COST_LATE_FROZEN + cold * COST_LATE_COLD;
            fetch_cost = fmax(fetch_cost, plan_threshold(c->p, (uint32_t)cost));
        }
    }
    const bool is_risky = c->is_guessed && (cold > 0 || all_pages > GUESSED_PAGES_MAX);
    return count_scans(source) > 0 && !is_risky &&
           rows - c->count >= fmax(c->count * fetch_cost, plan_threshold(c->p, DISCARDED_ROWS_MIN));
}

/* ---- which columns ---- */

static void note_column(void *choice, const Expr *column)
{
    Choice *c = choice;
    if (c->status == ST_OK) {
        c->status = PUSH(c->p, &c->named, column->u.column);
    }
}

static void note_columns(void *choice, PhysicalExprs *e)
{
    Choice *c = choice;
    for (uint32_t i = 0; i < e->n && c->status == ST_OK; i++) {
        const Status st = expr_columns(e->exprs[i], note_column, c, c->p->cx->err);
        if (st != ST_OK) {
            c->status = st;
        }
    }
}

static void mark_named(const Choice *c, uint32_t mark)
{
    for (uint32_t i = 0; i < c->named.n; i++) {
        plan_column(c->p, c->named.v[i])->at = mark;
    }
}

/* The attribute of the source's column i if it can be late, and otherwise 0. The named columns are marked. */
static int16_t late_attribute(const Choice *c, const Physical *source, uint32_t i)
{
    const Column *column = plan_column(c->p, source->ids[i]);
    if (column->uses == 0 || column->at != 0) {
        return 0;
    }
    const int16_t *attribute = source->kind == PHYSICAL_MEMBER_SCAN
                                   ? &column->producer->u.scan.attributes[column->index]
                                   : &source->u.scan.attributes[i];
    return (int16_t)MAX(*attribute, 0);
}

static Status deliver_address(Planner *p, Physical *source, ColumnId *out_id)
{
    TRY(scan_address_new(p, &scan_at(source, 0)->u.scan, out_id));
    plan_column(p, *out_id)->uses = 1;
    for (uint32_t i = 0; source->kind == PHYSICAL_MEMBER_SCAN && i < count_scans(source); i++) {
        TRY(scan_address_add(p, scan_at(source, i), ATTRIBUTE_ADDRESS, *out_id));
    }
    return scan_address_add(p, source, ATTRIBUTE_ADDRESS, *out_id);
}

/* Makes the eligible columns of the scan `source` late, if there are enough, and lets it deliver addresses instead. */
static Status take_columns(Choice *c, Physical *source)
{
    Planner *p = c->p;
    uint32_t n = 0;
    for (uint32_t i = 0; i < source->n_columns; i++) {
        if (late_attribute(c, source, i) != 0) {
            n += source->types[i].phys == P_STR ? COLUMNS_MIN : 1;
        }
    }
    if (n < plan_threshold(p, COLUMNS_MIN)) {
        return ST_OK;
    }
    LateTable *table = ARENA_NEW(p->b.arena, LateTable);
    if (table == NULL) {
        return plan_nomem(p);
    }
    *table = (LateTable){.next = c->late.tables, .scan = source};
    c->late.tables = table;
    for (uint32_t i = 0; i < source->n_columns; i++) {
        const LateColumn column = {table, late_attribute(c, source, i), plan_column(p, source->ids[i])->uses};
        if (column.attribute != 0) {
            TRY(PUSH(p, &c->late.ids, source->ids[i]));
            TRY(PUSH(p, &c->late.types, source->types[i]));
            TRY(PUSH(p, &c->late.columns, column));
            plan_column(p, source->ids[i])->uses = 0;
        }
    }
    return deliver_address(p, source, &table->address);
}

/* ---- from the LIMIT down ---- */

/* Does the node hand on the child's columns as they are, and an address with them (A1)? */
static bool hands_on(const Physical *n, const Physical *child)
{
    switch (n->kind) {
    case PHYSICAL_FILTER:
    case PHYSICAL_DISTINCT:
    case PHYSICAL_SORT: return true;
    case PHYSICAL_NESTED_LOOP:
    case PHYSICAL_HASH_JOIN:
    case PHYSICAL_MERGE_JOIN:
        return n->u.join.kind != LOGICAL_FULL &&
               (child == n->left ? n->u.join.kind != LOGICAL_RIGHT
                                 : n->u.join.kind != LOGICAL_LEFT && physical_fallback_scan(n) == NULL);
    default: return false;
    }
}

static Status descend(Choice *c, Physical *n, double rows)
{
    const bool is_source = physical_is_scan(n) || n->kind == PHYSICAL_MEMBER_SCAN;
    const uint32_t n_named = c->named.n;
    if (is_source && !suits(c, n, rows)) {
        return ST_OK;
    }
    TRY(plan_deeper(c->p));
    physical_each_exprs(n, note_columns, c);
    TRY(c->status);
    if (is_source) {
        mark_named(c, 1);
        TRY(take_columns(c, n));
        mark_named(c, 0);
    }
    Physical *children[] = {n->left, n->right};
    for (size_t i = 0; i < ARRAY_LEN(children); i++) {
        if (children[i] != NULL && hands_on(n, children[i])) {
            TRY(descend(c, children[i], n->kind == PHYSICAL_SORT ? children[i]->cost.rows : rows));
        }
    }
    c->named.n = n_named;
    return ST_OK;
}

/* Of a count or an offset: `absent` if there is none, and -1 if it is not known yet. */
static Status find_value(const Planner *p, const PhysicalExprs *e, double absent, double *out_value)
{
    const Expr *value = NULL;
    if (e->n > 0) {
        TRY(params_put(p, e->exprs[0], &value));
    }
    if (value == NULL || expr_is_null_const(value)) {
        *out_value = absent;
    } else if (!cost_integer(value, out_value)) {
        *out_value = -1;
    }
    return ST_OK;
}

Status late_columns_choose(Planner *p, const Physical *limit, LateColumns *out)
{
    const double all = limit->left->cost.rows;
    double count = 0, offset = 0;
    TRY(find_value(p, &limit->u.limit.count, INFINITY, &count));
    TRY(find_value(p, &limit->u.limit.offset, 0, &offset));
    Choice c = {.p = p, .count = count < 0 ? GUESSED_COUNT : count, .is_guessed = count < 0};
    c.is_guessed |= limit->u.limit.ties.n > 0;
    TRY(descend(&c, limit->left, offset < 0 ? all : fmin(all, offset + c.count)));
    *out = c.late;
    return ST_OK;
}

void late_columns_restore(const Planner *p, const LateColumns *late)
{
    for (uint32_t i = 0; i < late->ids.n; i++) {
        ASSERT(plan_column(p, late->ids.v[i])->uses == 0);
        plan_column(p, late->ids.v[i])->uses = late->columns.v[i].uses;
    }
    for (const LateTable *table = late->tables; table != NULL; table = table->next) {
        plan_column(p, table->address)->uses = 0;
    }
}

Status late_columns_attach(Planner *p, const LateColumns *late, const uint32_t *from, Physical *limit)
{
    for (LateTable *table = late->tables; table != NULL; table = table->next) {
        table->attributes = ARENA_ARRAY(p->b.arena, int16_t, limit->n_columns);
        if (table->attributes == NULL) {
            return plan_nomem(p);
        }
    }
    for (uint32_t i = 0; i < limit->n_columns; i++) {
        if (from[i] >= limit->left->n_columns) {
            const LateColumn *column = &late->columns.v[from[i] - limit->left->n_columns];
            column->table->attributes[i] = column->attribute;
        }
    }
    limit->u.limit.late = arena_copy(p->b.arena, &(PhysicalLate){late->tables, from}, sizeof(PhysicalLate));
    return limit->u.limit.late != NULL ? ST_OK : plan_nomem(p);
}
