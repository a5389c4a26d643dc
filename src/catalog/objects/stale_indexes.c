/*
 * catalog/objects/stale_indexes.c: see stale_indexes.h.
 */
#include "catalog/objects/stale_indexes.h"

#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/objects/libraries.h"
#include "catalog/other_database.h"
#include "storage/pool/damage.h"
#include "types/text/collator.h"

typedef struct Search {
    StaleIndexFn *fn;
    void *arg;
    Oid index;
} Search;

static Status visit_index(void *arg, Ctx *cx, CatView *v)
{
    const Search *s = arg;
    const HeapValue key = cat_oid(s->index);
    CatRelation *table = NULL;
    CatRow row;
    TRY(cat_find_one(cx, v, pg_index_indexrelid_index, &key, 1, &row));
    if (row.values == NULL) {
        return ST_OK;
    }
    Status st = catalog_relation(cx, v, cat_get_oid(&row.values[pg_index_indrelid]), &table);
    if (st == ST_UNDEFINED_TABLE || status_is_damage(st)) {
        err_clear(cx->err);
        return ST_OK;
    }
    for (unsigned i = 0; st == ST_OK && i < table->n_indexes; i++) {
        const CatIndex *index = &table->indexes[i];
        st = index->oid == s->index && index->stale_icu != 0 ? s->fn(s->arg, cx, table, index) : ST_OK;
    }
    catalog_release(table);
    return st;
}

Status catalog_each_stale_index(Ctx *cx, CatView *v, Oid database, StaleIndexFn *fn, void *arg)
{
    const HeapValue key = cat_oid(database);
    const int32_t current = collator_library_version();
    CatRowSet storages;
    TRY(cat_find(cx, v, rdb_storage_relation_index, &key, 1, &storages));
    for (uint32_t i = 0; i < storages.n; i++) {
        const HeapValue *row = storages.rows[i].values;
        Search search = {fn, arg, cat_get_oid(&row[rdb_storage_relid])};
        const bool is_table = row[rdb_storage_root].u64 == PAGE_NONE.v;
        if (search.index >= OID_FIRST_NORMAL && !is_table &&
            (storage_icu_version(row) != current || storage_has_other_stamp(row))) {
            TRY(catalog_in_database(cx, v, database, visit_index, &search));
        }
    }
    return ST_OK;
}
