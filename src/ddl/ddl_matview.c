/*
 * ddl/ddl_matview.c: CREATE MATERIALIZED VIEW, REFRESH (ExecRefreshMatView).
 *
 * A materialized view is a table whose rows a query makes. In a frame that refreshes it, its name is both: what INSERT and DELETE change is the
 * table, and what FROM reads is the query, or the table too.
 *
 * CONCURRENTLY: readers go on with the rows there are, so the new ones go to a table of their own first, which nobody else ever sees. Then
 * only those rows change that differ. A unique index tells which belong together.
 *
 * The rows of a view WITH (incremental) are left to incremental/projection.
 */
#include <stdio.h>

#include "catalog/extension/members.h"
#include "catalog/objects/projection.h"
#include "catalog/shard/oid_tape.h"
#include "ddl/ddl_int.h"
#include "ddl/table/history.h"
#include "ddl/tablespace/tablespace.h"
#include "incremental/projection/projection.h"
#include "session/access/safe_path.h"
#include "session/engine/table_counts.h"

/* ---- filling ---- */

/* Its rows are what its owner sees: functions in the query are to know him as the current user. With `over` it runs the query. */
static Status as_owner(Ddl *d, const CatRelation *rel, const GivenRelations *over, const char *sql, uint64_t *out_rows)
{
    const FrameOptions options = {.snapshot = over != NULL ? FRAME_SEES_SNAPSHOT : FRAME_SEES_NEWEST,
                                  .role = rel->owner,
                                  .becomes_user = true,
                                  .refreshed = rel->oid,
                                  .refreshes_query = over != NULL,
                                  .over = over};
    FrameCounts counts;
    TRY(sql != NULL ? ST_OK : ST_OUT_OF_MEMORY);
    TRY(frame_query(d->s, &options, sql, NULL, NULL, &counts));
    *out_rows = counts.changed;
    return ST_OK;
}

/* The statement does not name the schema, on which the owner needs no privilege. */
static Status insert_query(Ddl *d, const CatRelation *rel, const CatRelation *into, uint64_t *out_rows)
{
    const BindGiven names[] = {{.name = "pg_filled", .rel = into}, {.name = "pg_refreshed", .rel = rel}};
    return as_owner(d, rel, &(GivenRelations){names, ARRAY_LEN(names)}, "INSERT INTO pg_filled TABLE pg_refreshed", out_rows);
}

static Status is_incremental(Ddl *d, Oid oid, bool *out)
{
    CatProjection projection = {0};
    TRY(catalog_projection(d->cx, d->v, oid, &projection));
    *out = projection.view != 0;
    return ST_OK;
}

static Status leave_empty(Ddl *d, Oid oid)
{
    bool incremental = false;
    TRY(is_incremental(d, oid, &incremental));
    TRY(catalog_set_relation(d->cx, d->v, oid, pg_class_relispopulated, cat_bool(false)));
    return incremental ? projection_reset(d->s, oid) : ST_OK;
}

/* Into storage that was made for it just now. `again`: older snapshots see the new rows too, for the old ones are gone. */
static Status fill_view(Ddl *d, Oid oid, bool again, uint64_t *out_rows)
{
    const CatRelation *rel = NULL;
    bool incremental = false;
    TRY(is_incremental(d, oid, &incremental));
    TRY(catalog_set_relation(d->cx, d->v, oid, pg_class_relispopulated, cat_bool(true)));
    if (tape_replays(d->v)) { /* only home has its rows */
        *out_rows = 0;
        return ST_OK;
    }
    TRY(ddl_again(d, oid, &rel));
    txn_insert_for_all(d->v->txn, again ? rel->table : NULL);
    Status st = incremental ? projection_fill(d->s, oid, out_rows) : insert_query(d, rel, rel, out_rows);
    txn_insert_for_all(d->v->txn, NULL);
    return st;
}

/* ---- CREATE ---- */

static Status check_new(Ddl *d, const AstCreateTableAsStmt *q, Oid schema, bool *out_skip)
{
    Oid oid;
    Str name = q->into->relation->name;
    TRY(catalog_relation_oid(d->cx, d->v, schema, name, &oid));
    *out_skip = oid != 0;
    if (oid != 0 && !q->if_not_exists) {
        return ddl_fail(d, -1, ST_DUPLICATE_TABLE, "relation \"%s\" already exists", name.p);
    }
    if (oid != 0) {
        TRY(catalog_script_may_reuse(d->cx, d->v, (CatAddress){CLASS_RELATION, oid, 0}, "relation", name));
        session_notice(d->s, "NOTICE", ST_DUPLICATE_TABLE, NULL, "relation \"%s\" already exists, skipping", name.p);
    }
    return ST_OK;
}

STATUS ddl_create_matview(Ddl *d, const AstCreateTableAsStmt *q, char out_tag[TAG_BYTES])
{
    Oid oid, schema;
    uint64_t rows;
    BindView def;
    CatColumnNew *columns;
    const AstIntoClause *into = q->into;
    bool skip = false;
    ddl_tag(out_tag, "CREATE MATERIALIZED VIEW");
    if (into->relation->persistence == 'u') {
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "materialized views cannot be unlogged");
    }
    TRY(ddl_view_query(d, q->query, &def));
    TRY(ddl_view_reads_temporary(d, &def, &skip));
    if (skip) {
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "materialized views must not use temporary tables or views");
    }
    TRY(ddl_view_schema(d, into->relation, &schema));
    TRY(check_new(d, q, schema, &skip));
    if (skip) {
        return ST_OK;
    }
    if (into->columns.count > def.columns.n) {
        return ddl_fail(d, -1, ST_SYNTAX_ERROR, "too many column names were specified");
    }
    TRY(ddl_view_columns(d, &def, &into->columns, &columns));
    for (uint32_t i = 0; i < def.columns.n; i++) {
        TRY(ddl_keep_type(d, columns[i].type));
    }
    const CatViewNew view = {.kind = 'm', .text = def.text, .columns = columns, .n_columns = def.columns.n};
    TRY(catalog_create_view(d->cx, d->v, schema, into->relation->name, &view, &oid));
    TRY(default_acl_of_relation(d, 'r', oid, schema));
    TRY(tablespace_place_leniently(d, oid, into->tablespace));
    TRY(ddl_set_options(d, oid, 'm', &into->options, false));
    TRY(ddl_view_depends(d, oid, &def));
    TRY(ddl_view_check(d, oid));
    if (into->skip_data) {
        return catalog_set_relation(d->cx, d->v, oid, pg_class_relispopulated, cat_bool(false));
    }
    TRY(fill_view(d, oid, false, &rows));
    (void)snprintf(out_tag, TAG_BYTES, "SELECT %llu", (unsigned long long)rows);
    return ST_OK;
}

/* ---- REFRESH CONCURRENTLY ---- */

static const CatIndex *unique_index(const CatRelation *rel)
{
    for (unsigned i = 0; i < rel->n_indexes; i++) {
        const CatIndex *x = &rel->indexes[i];
        if (x->unique && x->valid && x->predicate == NULL && x->expressions == NULL) {
            return x;
        }
    }
    return NULL;
}

static void put_name(const CatColumn *c, const char *table, StrBuf *sb)
{
    strbuf_printf(sb, "%s.", table);
    catalog_quote(str_from(c->name), sb);
}

/* Same key, and all columns look the same: 1.0 is not 1.00 here, nor 'a' 'A' under any collation. */
static void put_same(const CatRelation *rel, const CatIndex *x, StrBuf *sb)
{
    for (unsigned i = 0; i < x->n_keys; i++) {
        const CatColumn *c = &rel->columns[x->columns[i].attnum - 1];
        strbuf_puts(sb, i > 0 ? " AND " : "");
        put_name(c, "a", sb);
        strbuf_puts(sb, " = ");
        put_name(c, "b", sb);
    }
    for (unsigned i = 0; i < rel->n_columns; i++) {
        strbuf_puts(sb, " AND ");
        put_name(&rel->columns[i], "a", sb);
        strbuf_puts(sb, "::text IS NOT DISTINCT FROM ");
        put_name(&rel->columns[i], "b", sb);
        strbuf_puts(sb, "::text COLLATE pg_catalog.\"C\"");
    }
}

static void put_columns(const CatRelation *rel, const char *separator, const char *behind, StrBuf *sb)
{
    for (unsigned i = 0; i < rel->n_columns; i++) {
        strbuf_puts(sb, i > 0 ? separator : "");
        catalog_quote(str_from(rel->columns[i].name), sb);
        strbuf_puts(sb, behind);
    }
}

typedef struct Refreshed {
    Ddl *d;
    const CatRelation *rel;
} Refreshed;

static Status report_duplicate(void *arg, const Str *values, uint32_t n)
{
    const Refreshed *r = arg;
    bool shows_row = false; /* MAINTAIN allows a refresh, but no look at the rows */
    ASSERT(n == 1);
    TRY(session_has_role(r->d->s, r->rel->owner, &shows_row));
    const Status st = ddl_fail(r->d, -1, ST_CARDINALITY_VIOLATION,
                               "new data for materialized view \"%s\" contains duplicate rows without any null columns",
                               r->rel->name);
    if (shows_row) {
        err_detail(r->d->cx->err, "Row: %.*s", (int)values[0].len, values[0].p);
    }
    return st;
}

/* Two new rows that look the same would both pass for one that is there. */
static Status check_unique(Ddl *d, const CatRelation *rel, const char *fresh)
{
    StrBuf all, given;
    strbuf_init(&all, d->cx->budget);
    strbuf_init(&given, d->cx->budget);
    put_columns(rel, ", ", "", &all);
    put_columns(rel, " AND ", " IS NOT NULL", &given);
    const char *sql = NULL;
    if (!all.failed && !given.failed) {
        sql = ddl_text(d, "SELECT ROW(%s)::text COLLATE pg_catalog.\"C\" FROM %s WHERE %s GROUP BY 1 HAVING count(*) > 1 LIMIT 1",
                       all.p, fresh, given.p);
    }
    Status st = sql != NULL ? frame_query(d->s, NULL, sql, report_duplicate, &(Refreshed){d, rel}, NULL)
                            : ctx_nomem(d->cx, all.len);
    strbuf_done(&all);
    strbuf_done(&given);
    return st;
}

static Status take_differences(Ddl *d, const CatRelation *rel, const CatIndex *x, const char *name, const char *fresh)
{
    StrBuf same;
    uint64_t rows;
    strbuf_init(&same, d->cx->budget);
    put_same(rel, x, &same);
    const char *gone = NULL, *more = NULL;
    if (!same.failed) {
        gone = ddl_text(d, "DELETE FROM %s a WHERE NOT EXISTS (SELECT 1 FROM %s b WHERE %s)", name, fresh, same.p);
        more = ddl_text(d, "INSERT INTO %s SELECT * FROM %s a WHERE NOT EXISTS (SELECT 1 FROM %s b WHERE %s)", name,
                        fresh, name, same.p);
    }
    Status st = same.failed ? ctx_nomem(d->cx, same.len) : as_owner(d, rel, NULL, gone, &rows);
    st = st == ST_OK ? as_owner(d, rel, NULL, more, &rows) : st;
    strbuf_done(&same);
    return st;
}

/* A table like the view, for the time of this statement. */
static Status make_fresh(Ddl *d, const CatRelation *rel, const CatRelation **out_made)
{
    Oid oid = 0;
    CatColumnNew *columns = ARENA_ARRAY(d->cx->arena, CatColumnNew, rel->n_columns + 1u);
    const char *name = ddl_text(d, "pg_temp_%u", rel->oid);
    if (columns == NULL || name == NULL) {
        return ctx_nomem(d->cx, rel->n_columns * sizeof *columns);
    }
    for (unsigned i = 0; i < rel->n_columns; i++) {
        const CatColumn *c = &rel->columns[i];
        columns[i] =
            (CatColumnNew){.name = str_from(c->name), .type = c->type, .typmod = c->typmod, .collation = c->collation};
    }
    TRY(catalog_create_table(d->cx, d->v, rel->schema, str_from(name), columns, rel->n_columns, &oid));
    TRY(catalog_set_owner(d->cx, d->v, oid, rel->owner));
    return ddl_again(d, oid, out_made);
}

static Status refresh_concurrently(Ddl *d, const CatRelation *rel)
{
    const CatRelation *made = NULL;
    uint64_t rows;
    const char *name, *fresh;
    const CatIndex *x = unique_index(rel);
    bool incremental = false;
    TRY(ddl_full_name(d, rel, &name));
    if (x == NULL) {
        Status st = ddl_fail(d, -1, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                             "cannot refresh materialized view \"%s\" concurrently", name);
        err_hint(d->cx->err, "Create a unique index with no WHERE clause on one or more columns of the materialized "
                             "view.");
        return st;
    }
    TRY(is_incremental(d, rel->oid, &incremental));
    if (incremental) { /* its state knows where each row is, so all rows are replaced */
        return projection_fill(d->s, rel->oid, &rows);
    }
    TRY(make_fresh(d, rel, &made));
    TRY(ddl_full_name(d, made, &fresh));
    TRY(insert_query(d, rel, made, &rows));
    TRY(check_unique(d, rel, fresh));
    TRY(take_differences(d, rel, x, name, fresh));
    return catalog_drop_table(d->cx, d->v, made->oid);
}

/* ---- REFRESH ---- */

static Status refill(Ddl *d, const CatRelation *rel, bool skips_data)
{
    uint64_t rows;
    TRY(capture_alter(d->s, rel, FEED_REWRITTEN | CAPTURE_SILENT));
    table_changes_emptied(d->s, rel);
    TRY(catalog_truncate(d->cx, d->v, rel->oid));
    return skips_data ? leave_empty(d, rel->oid) : fill_view(d, rel->oid, true, &rows);
}

STATUS ddl_refresh_matview(Ddl *d, const AstRefreshMatViewStmt *q)
{
    SafePath path;
    const CatRelation *rel = NULL;
    d->maintains = true;
    TRY(ddl_open_owned(d, q->relation, q->concurrent ? LOCK_EXCLUSIVE : LOCK_ACCESS_EXCLUSIVE, &rel));
    TRY(ddl_must_own(d, rel->oid, rel->owner, rel->kind == 'm' ? "materialized view" : "relation", rel->name));
    if (!cat_is_table(rel)) {
        return ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "\"%s\" is not a table or materialized view", rel->name);
    }
    if (rel->kind != 'm') {
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "\"%s\" is not a materialized view", rel->name);
    }
    TRY(ddl_may_run_as_owner(d, rel));
    if (q->concurrent && !rel->populated) {
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED,
                        "CONCURRENTLY cannot be used when the materialized view is not populated");
    }
    if (q->concurrent && q->skip_data) {
        return ddl_fail(d, -1, ST_SYNTAX_ERROR, "%s and %s options cannot be used together", "CONCURRENTLY",
                        "WITH NO DATA");
    }
    TRY(ddl_not_in_use(d, rel, "REFRESH MATERIALIZED VIEW"));
    TRY(ddl_begin_maintenance(d, rel, true, &path));
    return safe_path_end(d->s, &path, q->concurrent ? refresh_concurrently(d, rel) : refill(d, rel, q->skip_data));
}
