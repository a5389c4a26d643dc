/*
 * exec/shard/placed_rows.c: no statement writes a row of a distributed table outside its shard (see placed_rows.h).
 *
 * A key may not change even within its shard or its group: what works for one value on one server works for all on several.
 */
#include "exec/shard/placed_rows.h"

#include "base/try.h"
#include "exec/shard/write_hooks.h"

STATUS placed_open(Writer *w, bool *keyed)
{
    const ExecCapture *hooks = w->env->capture;
    GroupId here = 0;
    TRY(hooks != NULL && hooks->shards != NULL ? hooks->shards->opens(hooks->arg, w->rel, &here) : ST_OK);
    if (cat_is_reference(w->rel)) {
        w->copies = here != 0;
    } else if (here != 0) {
        w->here = here;
        keyed[placed_key(w->rel)->physical] = true;
    }
    return ST_OK;
}

STATUS placed_check_inserted(const Batch *b)
{
    const Writer *w = b->writer;
    const CatColocation *shards = &w->rel->placement->colocation;
    const Vector *keys = &b->row->columns[w->rel->placement->key - 1];
    if (shards->groups.n == 1 && shards->groups.v[0] == w->here) {
        return ST_OK;
    }
    for (uint32_t i = 0; i < b->limit; i++) {
        const uint32_t row = batch_number(b, i);
        const void *key = vec_is_null(keys, row) ? NULL : vec_at(keys, row);
        const uint32_t shard = shard_of_key(&placed_key(w->rel)->value_type, key, shards->n_shards);
        if (shards->owners[shard] != w->here) {
            Error *err = w->env->cx->err;
            const Status st = err_set(err, ST_FEATURE_NOT_SUPPORTED,
                                      "cannot insert a row of shard %u of distributed table \"%s\" in group %u",
                                      shards->first_shard + shard, w->rel->name, w->here);
            err_hint(err, "Insert the row with an INSERT statement of its own.");
            return st;
        }
    }
    return ST_OK;
}

STATUS placed_check_changed(Writer *w, const HeapValue *old_key, const HeapValue *new_key)
{
    Error *err = w->env->cx->err;
    ASSERT(old_key->state != HEAP_OVERFLOW && new_key->state != HEAP_OVERFLOW);
    if (old_key->state == new_key->state &&
        (new_key->state == HEAP_NULL ||
         type_cmp(&placed_key(w->rel)->value_type, old_key->bytes, new_key->bytes) == 0)) {
        return ST_OK;
    }
    const Status st =
        err_set(err, ST_FEATURE_NOT_SUPPORTED, "cannot change distribution key \"%s\" of distributed table \"%s\"",
                placed_key(w->rel)->name, w->rel->name);
    err_hint(err, "Insert a row that has the new key, and delete the old one.");
    return st;
}

STATUS placed_check_updated(Batch *b, const HeapValue *old_row)
{
    Writer *w = b->writer;
    const uint16_t physical = placed_key(w->rel)->physical;
    for (uint32_t k = 0; k < b->set->n; k++) {
        if (b->set->physical[k] == physical) {
            ASSERT(old_row != NULL);
            HeapValue was = old_row[physical];
            TRY(was.state == HEAP_OVERFLOW ? txn_fetch_overflow(&w->cx, w->env->txn, w->rel->table, &was, &w->scratch)
                                           : ST_OK);
            return placed_check_changed(w, &was, &b->new_values[k]);
        }
    }
    return ST_OK;
}
