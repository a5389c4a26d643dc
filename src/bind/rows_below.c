/*
 * bind/rows_below.c: FOR UPDATE of a view or a subquery locks the rows of the tables in it.
 *
 * The address of such a row is handed up as one more column of each project on the way, so that the lock stands where the statement has it:
 * above its conditions, its order and its joins, not around the whole view.
 *
 * Rows that are changed through a cursor (WHERE CURRENT OF) are known by the same address.
 */
#include "bind/bind_int.h"

/* The column of a scan; its arrays were made with room for all system columns (bind_table). */
Status bind_row_of_scan(Binder *b, Logical *l, RowsBelow *out)
{
    RowBelow row = {.rel = l->u.scan.relation, .held = l->u.scan.held};
    LogicalColumn *columns = (LogicalColumn *)(uintptr_t)l->columns.v;
    int16_t *attributes = (int16_t *)(uintptr_t)l->u.scan.attributes;
    uint32_t at = 0;
    if (row.rel->kind != 'r' && row.rel->kind != 'f') {
        return ST_OK;
    }
    while (at < l->columns.n && attributes[at] != ATTRIBUTE_ROW) {
        at++;
    }
    if (at == l->columns.n) {
        columns[at] = (LogicalColumn){
            .type = value_type_of(OID_INT8), .name = SYSTEM_ROW, .table = row.rel->oid, .attribute = ATTRIBUTE_ROW};
        attributes[at] = ATTRIBUTE_ROW;
        TRY(bind_new_column(b, NULL, NULL, SYSTEM_ROW, &columns[at].id));
        l->columns.n++;
    }
    row.id = columns[at].id;
    return PUSH(b, out, row);
}

/* The project passes the rows of its input from `first` on. */
static Status hand_up(Binder *b, Logical *l, RowsBelow *rows, uint32_t first)
{
    uint32_t n = l->columns.n, more = rows->n - first;
    LogicalColumn *columns = ARENA_ARRAY(b->c.b.arena, LogicalColumn, n + more + 1u);
    const Expr **exprs = ARENA_ARRAY(b->c.b.arena, const Expr *, n + more + 1u);
    if (columns == NULL || exprs == NULL) {
        return ctx_nomem(b->cx, (n + more) * sizeof *columns);
    }
    for (uint32_t i = 0; i < n; i++) {
        columns[i] = l->columns.v[i];
        exprs[i] = l->u.project.v[i];
    }
    for (uint32_t i = 0; i < more; i++) {
        LogicalColumn *c = &columns[n + i];
        RowBelow *row = &rows->v[first + i];
        *c = (LogicalColumn){.type = value_type_of(OID_INT8), .name = SYSTEM_ROW};
        TRY(expr_column(&b->c.b, row->id, &c->type, -1, &exprs[n + i]));
        TRY(bind_new_column(b, NULL, NULL, SYSTEM_ROW, &c->id));
        row->id = c->id;
    }
    l->columns = (LogicalColumns){columns, n + more};
    l->u.project = (LogicalExprs){exprs, n + more};
    return ST_OK;
}

static Status refuse(Binder *b, const char *lock, const char *with)
{
    return bind_error(b, -1, ST_FEATURE_NOT_SUPPORTED, "%s is not allowed with %s", lock, with);
}

Status bind_rows_below(Binder *b, Logical *l, const char *lock, RowsBelow *out)
{
    uint32_t first = out->n;
    TRY(bind_deeper(b));
    switch (l->kind) {
    case LOGICAL_SCAN: return bind_row_of_scan(b, l, out);
    case LOGICAL_JOIN: TRY(bind_rows_below(b, l->left, lock, out)); return bind_rows_below(b, l->right, lock, out);
    case LOGICAL_PROJECT:
        TRY(bind_rows_below(b, l->left, lock, out));
        return out->n > first ? hand_up(b, l, out, first) : ST_OK;
    case LOGICAL_LIMIT: /* the rows that it counts have a lock of their own below it (select.c) */
        return l->u.limit.barrier ? bind_rows_below(b, l->left, lock, out) : ST_OK;
    case LOGICAL_FILTER:
    case LOGICAL_SORT:
    case LOGICAL_LOCK: return bind_rows_below(b, l->left, lock, out);
    case LOGICAL_AGGREGATE:
        return refuse(b, lock, l->u.aggregate.keys.n > 0 ? "GROUP BY clause" : "aggregate functions");
    case LOGICAL_DISTINCT: return refuse(b, lock, "DISTINCT clause");
    case LOGICAL_WINDOW: return refuse(b, lock, "window functions");
    case LOGICAL_SET_PROJECT: return refuse(b, lock, "set-returning functions in the target list");
    default: return ST_OK; /* no rows of tables, or, of a set operation, none that PostgreSQL locks */
    }
}

/* ---- cursors ---- */

/* Of LOCK and what passes its rows on; NULL: nothing is locked. */
static const Logical *lock_of(const Logical *l)
{
    while (l->kind == LOGICAL_LIMIT) {
        l = l->left;
    }
    return l->kind == LOGICAL_LOCK ? l : NULL;
}

/* Does each row come from one row of a single table? */
static bool reads_one_table(const Logical *l)
{
    while (l->kind == LOGICAL_PROJECT || l->kind == LOGICAL_FILTER || l->kind == LOGICAL_SORT ||
           l->kind == LOGICAL_LIMIT) {
        l = l->left;
    }
    return l->kind == LOGICAL_SCAN && l->u.scan.relation->kind == 'r' && l->u.scan.relation->oid >= OID_FIRST_NORMAL;
}

/* The address of the table's row up to the query's own columns. */
static Status place_read(Binder *b, Logical *l, LogicalPlace *out)
{
    RowsBelow rows = {0};
    TRY(bind_deeper(b));
    if (l->kind == LOGICAL_SCAN) {
        TRY(bind_row_of_scan(b, l, &rows));
    } else {
        RowBelow row = {0};
        TRY(place_read(b, l->left, out));
        row = (RowBelow){.rel = out->relation, .id = out->row};
        TRY(PUSH(b, &rows, row));
        TRY(l->kind == LOGICAL_PROJECT ? hand_up(b, l, &rows, 0) : ST_OK);
    }
    *out = (LogicalPlace){rows.v[0].rel, rows.v[0].id};
    return ST_OK;
}

Status bind_places(Binder *b, Logical *l, LogicalStatement *out)
{
    const Logical *lock = lock_of(l);
    uint32_t n = lock != NULL ? lock->u.lock.n : reads_one_table(l);
    LogicalPlace *places = ARENA_ARRAY(b->c.b.arena, LogicalPlace, n + 1u);
    if (places == NULL) {
        return ctx_nomem(b->cx, n * sizeof *places);
    }
    for (uint32_t i = 0; lock != NULL && i < n; i++) {
        places[i] = (LogicalPlace){lock->u.lock.relations[i], lock->u.lock.rows[i]};
    }
    TRY(lock == NULL && n > 0 ? place_read(b, l, places) : ST_OK);
    out->places = places;
    out->n_places = n;
    out->places_locked = lock != NULL;
    return ST_OK;
}
