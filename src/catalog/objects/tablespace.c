/*
 * catalog/objects/tablespace.c: see tablespace.h.
 */
#include "catalog/objects/tablespace.h"

#include "base/try.h"
#include "catalog/other_database.h"
#include "catalog/shard/database_owner.h"

Status catalog_tablespace_named(Ctx *cx, CatView *v, Str name, Oid *out_oid)
{
    const HeapValue key = cat_str(name);
    CatRow row = {0};
    if (name.len <= CAT_NAME_MAX) {
        TRY(cat_find_one(cx, v, pg_tablespace_spcname_index, &key, 1, &row));
    }
    *out_oid = row.values != NULL ? cat_get_oid(&row.values[pg_tablespace_oid]) : 0;
    return ST_OK;
}

Status catalog_database_tablespace(Ctx *cx, CatView *v, Oid database, Oid *out_tablespace)
{
    const HeapValue key = cat_oid(database);
    CatRow row;
    TRY(cat_find_one(cx, v, pg_database_oid_index, &key, 1, &row));
    *out_tablespace = row.values != NULL ? cat_get_oid(&row.values[pg_database_dattablespace]) : OID_PG_DEFAULT;
    return ST_OK;
}

Status catalog_tablespace_location(Ctx *cx, CatView *v, Oid tablespace, Str *out_location)
{
    const HeapValue key = cat_oid(tablespace);
    CatRow row;
    *out_location = STR_LIT("");
    TRY(cat_find_one(cx, v, pg_tablespace_oid_index, &key, 1, &row));
    if (row.values == NULL || tablespace < OID_FIRST_NORMAL) { /* Before format 7 there is no rdb_tablespace. */
        return ST_OK;
    }
    TRY(cat_find_one(cx, v, rdb_tablespace_oid_index, &key, 1, &row));
    if (row.values != NULL) {
        *out_location = cat_get_str(&row.values[rdb_tablespace_location]);
    }
    return ST_OK;
}

typedef struct Search {
    HeapValue tablespace;
    CatRowSet *rows;
} Search;

static Status find_relations(void *search, Ctx *cx, CatView *v)
{
    const Search *s = search;
    return cat_find(cx, v, pg_class_tblspc_relfilenode_index, &s->tablespace, 1, s->rows);
}

Status catalog_tablespace_relations(Ctx *cx, CatView *v, Oid database, Oid tablespace, CatRowSet *out_rows)
{
    bool is_absent = false;
    *out_rows = (CatRowSet){0};
    TRY(catalog_database_is_absent(cx, v, database, &is_absent));
    if (is_absent) {
        return ST_OK;
    }
    const Status st = catalog_in_database(cx, v, database, find_relations, &(Search){cat_oid(tablespace), out_rows});
    if (st != ST_INVALID_CATALOG_NAME) {
        return st;
    }
    err_clear(cx->err);
    return ST_OK;
}

Status catalog_tablespace_databases(Ctx *cx, CatView *v, Oid tablespace, Oid **out_databases, uint32_t *out_n)
{
    CatRowSet databases;
    uint32_t n = 0;
    TRY(cat_find(cx, v, pg_database_oid_index, NULL, 0, &databases));
    Oid *found = ARENA_ARRAY(cx->arena, Oid, databases.n + 1);
    if (found == NULL) {
        return ctx_nomem(cx, databases.n * sizeof *found);
    }
    for (const CatRow *db = databases.rows; db < databases.rows + databases.n; db++) {
        const bool is_default = cat_get_oid(&db->values[pg_database_dattablespace]) == tablespace;
        const ArenaMark mark = arena_mark(cx->arena);
        CatRowSet relations = {0};
        found[n] = cat_get_oid(&db->values[pg_database_oid]);
        if (!is_default) {
            TRY(catalog_tablespace_relations(cx, v, found[n], tablespace, &relations));
        }
        n += is_default || relations.n > 0;
        arena_rewind(cx->arena, mark);
    }
    *out_databases = found;
    *out_n = n;
    return ST_OK;
}
