/*
 * catalog/index_state.c: indexes that are being built, rebuilt or dropped while their table is in use (see index_state.h).
 */
#include "catalog/index_state.h"

#include <stdlib.h>

#include "base/try.h"
#include "catalog/catalog_int.h"
#include "txn/serial/serial.h"
#include "catalog/upgrade/earlier_keys.h"

const CatIndex *catalog_index_of(const CatRelation *table, Oid index)
{
    for (unsigned i = 0; i < table->n_indexes; i++) {
        if (table->indexes[i].oid == index) {
            return &table->indexes[i];
        }
    }
    return NULL;
}

/* ---- changes ---- */

STATUS catalog_set_index_state(Ctx *cx, CatView *v, Oid table, Oid index, CatIndexState state)
{
    const CatSet flags[] = {{pg_index_indislive, cat_bool(state >= CAT_INDEX_LIVE)},
                            {pg_index_indisready, cat_bool(state >= CAT_INDEX_READY)},
                            {pg_index_indisvalid, cat_bool(state == CAT_INDEX_VALID)}};
    const CatSet unmarked[] = {{pg_index_indisclustered, cat_bool(false)}, {pg_index_indisreplident, cat_bool(false)}};
    TRY(cat_changed_relation(cx, v, table));
    if (state < CAT_INDEX_READY) {
        txn_retire_storage(v->txn);
    }
    TRY(index_set(cx, v, index, flags, ARRAY_LEN(flags)));
    return state == CAT_INDEX_VALID ? ST_OK : index_set(cx, v, index, unmarked, ARRAY_LEN(unmarked));
}

STATUS catalog_set_index_valid_from(Ctx *cx, CatView *v, Oid table, Oid index, Ts snapshot)
{
    StorageRow row;
    TRY(cat_changed_relation(cx, v, table));
    TRY(storage_find(cx, v, v->database, index, &row));
    return storage_replace(cx, v, &row, &row.storage, snapshot, &row.shape);
}

static Status swap_filenodes(Ctx *cx, CatView *v, Oid a, Oid b)
{
    CatRow row_a, row_b;
    const HeapValue key_a = cat_oid(a), key_b = cat_oid(b);
    TRY(cat_find_one(cx, v, pg_class_oid_index, &key_a, 1, &row_a));
    TRY(cat_find_one(cx, v, pg_class_oid_index, &key_b, 1, &row_b));
    ASSERT(row_a.values != NULL && row_b.values != NULL);
    TRY(class_update(cx, v, a, pg_class_relfilenode, row_b.values[pg_class_relfilenode]));
    return class_update(cx, v, b, pg_class_relfilenode, row_a.values[pg_class_relfilenode]);
}

STATUS catalog_swap_index_trees(Ctx *cx, CatView *v, Oid table, Oid a, Oid b)
{
    StorageRow of_a, of_b;
    TRY(cat_changed_relation(cx, v, table));
    TRY(storage_find(cx, v, v->database, a, &of_a));
    TRY(storage_find(cx, v, v->database, b, &of_b));
    TRY(cat_delete(cx, v, CAT_rdb_storage, &of_b.row)); /* no two rows may name one object */
    TRY(storage_replace(cx, v, &of_a, &of_b.storage, of_b.valid_from, &of_b.shape));
    TRY(storage_add(cx, v, v->database, b, &of_a.storage, of_a.valid_from, &of_a.shape));
    TRY(storage_set_results(cx, v, v->database, a, of_b.results));
    TRY(storage_set_results(cx, v, v->database, b, of_a.results));
    return swap_filenodes(cx, v, a, b);
}

/* ---- the indexes of a loaded table ---- */

static bool same_text(const char *a, const char *b)
{
    return a == NULL || b == NULL ? a == b : strcmp(a, b) == 0;
}

static bool same_keys(const CatIndex *a, const CatIndex *b)
{
    bool same = a->method == b->method && a->n_keys == b->n_keys && a->unique == b->unique && a->immediate == b->immediate &&
                a->nulls_not_distinct == b->nulls_not_distinct && same_text(a->expressions, b->expressions) &&
                same_text(a->predicate, b->predicate) && index_has_earlier_keys(a) == index_has_earlier_keys(b);
    for (unsigned i = 0; same && i < a->n_keys; i++) {
        const CatKeyColumn *x = &a->columns[i], *y = &b->columns[i];
        same = x->attnum == y->attnum && x->desc == y->desc && x->nulls_first == y->nulls_first;
    }
    return same;
}

static int by_age_of_tree(const void *a, const void *b)
{
    uint64_t x = ((const CatIndex *)a)->ref.object.id.v, y = ((const CatIndex *)b)->ref.object.id.v;
    return (x > y) - (x < y);
}

void indexes_arrange(CatRelation *table)
{
    /* I12: writers of one key meet in the same tree first, whether they saw the table before a swap or after it. */
    qsort(table->indexes, table->n_indexes, sizeof *table->indexes, by_age_of_tree);
    for (unsigned i = 0; i < table->n_indexes; i++) {
        CatIndex *x = &table->indexes[i];
        for (unsigned k = 0; !x->valid && x->copy_of == 0 && k < table->n_indexes; k++) {
            const CatIndex *other = &table->indexes[k];
            x->copy_of = other->valid && same_keys(x, other) ? other->oid : 0;
        }
    }
}
