/*
 * plan/foreign/change.c: an UPDATE or DELETE that the server of a foreign table carries out in one statement.
 *
 * That is possible if the scan tests all conditions, and nothing here has to see a row before or after it changes.
 * The scan then delivers the rows of RETURNING. Otherwise the rows are read with a lock, and changed one by one.
 */
#include "bind/range/hierarchy.h"
#include "plan/foreign/foreign_int.h"

typedef struct Direct {
    Planner *p;
    const PhysicalModify *change;
    Physical *scan; /* a copy, until the change is known to be possible */
    const Expr *
        *row; /* by attribute of the table that the statement names: the scan's column with the changed row's value */
} Direct;

static int16_t scanned_attribute(const Direct *d, int16_t named)
{
    const Hierarchy *h = d->change->hierarchy;
    return h != NULL ? h->members[d->scan->u.foreign->member].attributes[named - 1] : named;
}

static bool must_see_rows(const PhysicalModify *m, const CatRelation *table)
{
    bool must = m->system.n > 0 || m->view_checks < m->checks.n || m->relation->fires.transition != 0 ||
                (table->fires.before_row | table->fires.after_row) != 0;
    for (uint32_t i = 0; i < m->checks.n; i++) {
        must |= m->logical_checks[i].policy != 0;
    }
    for (uint32_t i = 0; i < table->n_columns && m->kind == LOGICAL_UPDATE; i++) {
        must |= !table->columns[i].dropped && table->columns[i].generated != '\0';
    }
    return must || m->generated.n > 0;
}

/* ---- SET ---- */

static Status push_values(Direct *d, bool *out_is_pushed)
{
    const PhysicalModify *m = d->change;
    ForeignQuery *q = &d->scan->u.foreign->query;
    LogicalModifyColumn *set = ARENA_ARRAY(d->p->b.arena, LogicalModifyColumn, m->values.n + 1);
    LogicalExprs values;
    if (set == NULL) {
        return plan_nomem(d->p);
    }
    TRY(foreign_translate_all(d->p, d->scan, (LogicalExprs){m->values.exprs, m->values.n}, false, &values));
    *out_is_pushed = values.v != NULL;
    for (uint32_t i = 0; *out_is_pushed && i < values.n; i++) {
        set[i] = (LogicalModifyColumn){.attribute = scanned_attribute(d, m->set[i].attribute), .value = values.v[i]};
    }
    q->set = set;
    q->n_set = values.n;
    return ST_OK;
}

/* The change keeps its list of columns, for the triggers of UPDATE OF, but computes nothing. */
static Status clear_values(Planner *p, PhysicalExprs *io_values)
{
    const Expr **nulls = ARENA_ARRAY(p->b.arena, const Expr *, io_values->n + 1);
    if (nulls == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < io_values->n; i++) {
        TRY(expr_const_null(&p->b, &io_values->exprs[i]->type, &nulls[i]));
    }
    io_values->exprs = nulls;
    return ST_OK;
}

/* ---- RETURNING ---- */

/* Returns the attribute, from 0, of a column of the changed row, or the number of attributes for any other column. */
static uint32_t place_in_row(const Direct *d, ColumnId id)
{
    const uint32_t n = d->change->relation->n_columns, index = plan_column(d->p, id)->index;
    return index < n && d->change->row_ids[index] == id ? index : n;
}

static bool is_outside_row(void *arg, ColumnId id)
{
    const Direct *d = arg;
    return place_in_row(d, id) == d->change->relation->n_columns;
}

static const Expr *returned_column(void *arg, const Expr *column)
{
    const Direct *d = arg;
    return d->row[place_in_row(d, column->u.column)];
}

/* Gives the columns of the changed row new ids. Their producer serves only to name them in EXPLAIN. */
static Status name_changed_row(Direct *d, LogicalColumns *out_columns)
{
    Planner *p = d->p;
    const CatRelation *named = d->change->relation;
    Logical *producer = ARENA_NEW(p->b.arena, Logical);
    LogicalColumn *columns = ARENA_ARRAY(p->b.arena, LogicalColumn, named->n_columns + 1u);
    uint32_t n = 0;
    if (producer == NULL || columns == NULL) {
        return plan_nomem(p);
    }
    for (const CatColumn *c = named->columns; c < named->columns + named->n_columns; c++) {
        if (!c->dropped) {
            columns[n] = (LogicalColumn){.type = c->value_type, .name = c->name, .attribute = c->attnum};
            TRY(plan_new_column(p, &columns[n].id));
            *plan_column(p, columns[n].id) = (Column){.producer = producer, .index = n};
            n++;
        }
    }
    *producer = (Logical){.kind = LOGICAL_VALUES, .columns = {columns, n}};
    *out_columns = producer->columns;
    return ST_OK;
}

/* The scan delivers the changed row, and keeps the column that the change takes for its address. */
static Status deliver_changed_row(Direct *d)
{
    Planner *p = d->p;
    PhysicalForeign *f = d->scan->u.foreign;
    LogicalColumns columns = {0};
    TRY(name_changed_row(d, &columns));
    ColumnId *ids = ARENA_ARRAY(p->b.arena, ColumnId, columns.n + 1);
    ValueType *types = ARENA_ARRAY(p->b.arena, ValueType, columns.n + 1);
    f->columns = ARENA_ARRAY(p->b.arena, ForeignColumn, columns.n + 1);
    d->row = ARENA_ARRAY(p->b.arena, const Expr *, d->change->relation->n_columns + 1u);
    if (ids == NULL || types == NULL || f->columns == NULL || d->row == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < columns.n; i++) {
        const LogicalColumn *c = &columns.v[i];
        ids[i] = c->id;
        types[i] = c->type;
        TRY(foreign_column(&p->b, f->query.relation->rel, scanned_attribute(d, c->attribute), &f->columns[i].value));
        TRY(expr_column(&p->b, c->id, &c->type, -1, &d->row[c->attribute - 1]));
    }
    ids[columns.n] = d->change->row;
    types[columns.n] = value_type_of(OID_INT8);
    f->columns[columns.n].attribute = ATTRIBUTE_ROW;
    d->scan->ids = ids;
    d->scan->types = types;
    d->scan->n_columns = columns.n + 1;
    return ST_OK;
}

static Status push_returning(Direct *d, PhysicalExprs *io_returning)
{
    const Expr **exprs = ARENA_ARRAY(d->p->b.arena, const Expr *, io_returning->n + 1);
    if (exprs == NULL) {
        return plan_nomem(d->p);
    }
    TRY(deliver_changed_row(d));
    for (uint32_t i = 0; i < io_returning->n; i++) {
        TRY(expr_substitute(&d->p->b, io_returning->exprs[i], returned_column, d, &exprs[i]));
    }
    io_returning->exprs = exprs;
    d->scan->u.foreign->query.returns_rows = io_returning->n > 0;
    return ST_OK;
}

/* ---- the change ---- */

static Status push_whole(Planner *p, Physical *child, PhysicalModify *m, bool *out_is_pushed)
{
    Physical scan = *child;
    PhysicalForeign f = *child->u.foreign;
    Direct d = {.p = p, .change = m, .scan = &scan};
    bool names_old_row = false;
    scan.u.foreign = &f;
    for (uint32_t i = 0; i < m->returning.n && !names_old_row; i++) {
        TRY(expr_uses_columns(m->returning.exprs[i], is_outside_row, &d, p->cx->err, &names_old_row));
    }
    if (names_old_row || must_see_rows(m, f.query.relation->rel)) {
        return ST_OK;
    }
    TRY(push_values(&d, out_is_pushed));
    if (!*out_is_pushed) {
        return ST_OK;
    }
    TRY(push_returning(&d, &m->returning));
    f.query.command = m->kind == LOGICAL_UPDATE ? FOREIGN_UPDATE : FOREIGN_DELETE;
    *child->u.foreign = f;
    scan.u.foreign = child->u.foreign;
    *child = scan;
    m->checks = (PhysicalExprs){0};
    m->view_checks = 0;
    m->hierarchy = NULL;
    return clear_values(p, &m->values);
}

Status foreign_push_change(Planner *p, Physical *child, PhysicalModify *io_change)
{
    static const LogicalRowLock for_update = {TXN_UPDATE, LOCK_WAIT};
    bool is_pushed = false;
    if (!foreign_is_used(p)) {
        return ST_OK;
    }
    if (child->kind == PHYSICAL_FOREIGN_SCAN && foreign_gives_table_rows(child->u.foreign)) {
        TRY(push_whole(p, child, io_change, &is_pushed));
    }
    return is_pushed ? ST_OK : foreign_push_lock(p, child, io_change->range, &for_update);
}
