/*
 * ddl/trigger/table_part.c: what triggers and policies have in common as objects (see table_part.h).
 */
#include "ddl/trigger/table_part.h"

Status table_part_find(Ddl *d, const TablePart *kind, Oid table, Str name, CatRow *out_row)
{
    const HeapValue key[] = {cat_oid(table), cat_str(name)};
    return cat_find_one(d->cx, d->v, kind->by_name, key, ARRAY_LEN(key), out_row);
}

static Status no_table(Ddl *d, const AstRangeVar *rv, const char *written, bool no_schema, bool missing_ok)
{
    if (missing_ok) {
        session_notice(d->s, "NOTICE", ST_OK, NULL, "%s \"%s\" does not exist, skipping",
                       no_schema ? "schema" : "relation", no_schema ? rv->schema.p : written);
        return ST_OK;
    }
    return no_schema ? ddl_fail(d, -1, ST_INVALID_SCHEMA_NAME, "schema \"%s\" does not exist", rv->schema.p)
                     : ddl_fail(d, -1, ST_UNDEFINED_TABLE, "relation \"%s\" does not exist", written);
}

/* `name` is [[database.]schema.]table.name. */
Status table_part_lookup(Ddl *d, const TablePart *kind, const AstNode *name, bool missing_ok, Oid *out_oid)
{
    const AstNames *names = &AST_CAST(name, Name, NAME)->names;
    const uint32_t n = names->count;
    if (n < 2 || n > 4) {
        return ddl_fail(d, -1, ST_SYNTAX_ERROR, "improper relation name (too many dotted names)");
    }
    const AstRangeVar rv = {.catalog = n > 3 ? names->items[n - 4] : (Str){0},
                            .schema = n > 2 ? names->items[n - 3] : (Str){0},
                            .name = names->items[n - 2]};
    const Str own = names->items[n - 1];
    const char *written = n > 2 ? ddl_text(d, "%s.%s", rv.schema.p, rv.name.p) : rv.name.p;
    Oid table = 0;
    bool no_schema = false;
    CatRow row;
    *out_oid = 0;
    TRY(written != NULL ? ddl_check_database(d, &rv) : ST_OUT_OF_MEMORY);
    TRY(ddl_lookup(d, rv.schema, rv.name, &table, &no_schema));
    if (table == 0) {
        return no_table(d, &rv, written, no_schema, missing_ok);
    }
    TRY(table_part_find(d, kind, table, own, &row));
    if (row.values != NULL) {
        *out_oid = cat_get_oid(&row.values[0]);
        return ST_OK;
    }
    if (missing_ok) {
        session_notice(d->s, "NOTICE", ST_OK, NULL, "%s \"%s\" for relation \"%s\" does not exist, skipping",
                       kind->word, own.p, written);
        return ST_OK;
    }
    return ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "%s \"%s\" for %s \"%s\" does not exist", kind->word, own.p,
                    strcmp(kind->word, "rule") == 0 ? "relation" : "table", rv.name.p);
}

/* The table may have been dropped meanwhile, and the object with it. */
static Status open_table_of(Ddl *d, const TablePart *kind, const HeapValue *row, LockMode mode, const CatRelation **out)
{
    const Oid table = cat_get_oid(&row[kind->table]);
    const Status st = mode != 0 ? ddl_open_oid(d, table, mode, out) : ddl_again(d, table, out);
    if (st != ST_UNDEFINED_TABLE) {
        return st;
    }
    err_clear(d->cx->err);
    *out = NULL;
    return ST_OK;
}

Status table_part_lock(Ddl *d, const TablePart *kind, Oid oid, LockMode mode)
{
    const CatRelation *rel = NULL;
    CatRow row;
    TRY(object_row(d, kind->class, oid, &row));
    return row.values != NULL ? open_table_of(d, kind, row.values, mode, &rel) : ST_OK;
}

Status table_part_must_own(Ddl *d, const TablePart *kind, const HeapValue *row)
{
    const CatRelation *rel = NULL;
    TRY(open_table_of(d, kind, row, 0, &rel));
    return rel != NULL ? ddl_must_own(d, rel->oid, rel->owner, "relation", rel->name) : ST_OK;
}

Status table_part_invalidate(Ddl *d, const TablePart *kind, const HeapValue *row)
{
    return catalog_touch_relation(d->cx, d->v, cat_get_oid(&row[kind->table]));
}

Status table_part_range(Ddl *d, const CatRelation *rel, AstRangeVar *out)
{
    *out = (AstRangeVar){.node = {AST_RANGE_VAR, -1}, .name = str_from(rel->name)};
    return ddl_schema_text(d, rel->schema, &out->schema);
}
