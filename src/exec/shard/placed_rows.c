/*
 * exec/shard/placed_rows.c: no statement writes a row of a distributed table outside its shard (see placed_rows.h).
 *
 * An UPDATE that gives a row the key of another shard *relocates* it: the row is deleted here, and stored there before
 * any other statement runs. Triggers, policies and RETURNING see an ordinary UPDATE, as on a single server. What cannot
 * relocate a row may not change its key at all, so that what works for one value on one server works for all on several.
 */
#include "exec/shard/placed_rows.h"

#include "base/try.h"
#include "exec/shard/write_hooks.h"
#include "txn/deferred.h"
#include "plan/ctid/forms.h"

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

/* ---- keys that change ---- */

static bool is_same_key(const Writer *w, const HeapValue *old_key, const HeapValue *new_key)
{
    ASSERT(old_key->state != HEAP_OVERFLOW && new_key->state != HEAP_OVERFLOW);
    return old_key->state == new_key->state &&
           (new_key->state == HEAP_NULL ||
            type_cmp(&placed_key(w->rel)->value_type, old_key->bytes, new_key->bytes) == 0);
}

static uint32_t shard_of(const Writer *w, const HeapValue *key)
{
    return shard_of_key(&placed_key(w->rel)->value_type, key->state == HEAP_NULL ? NULL : key->bytes,
                        w->rel->placement->colocation.n_shards);
}

static STATUS refuse_change(const Writer *w, const char *actor)
{
    return placement_refuse(w->env->cx, "Set the key with an UPDATE statement that names it.",
                            "%s cannot change distribution key \"%s\" of distributed table \"%s\"", actor,
                            placed_key(w->rel)->name, w->rel->name);
}

STATUS placed_check_changed(Writer *w, const HeapValue *old_key, const HeapValue *new_key)
{
    return is_same_key(w, old_key, new_key) ? ST_OK : refuse_change(w, "a trigger");
}

/* Unless the statement sets the key, its plan counts on finding the new key's colocated rows in this group. */
static STATUS check_new_key(Batch *b, HeapValue was, const HeapValue *is, StrBuf **out_rows)
{
    Writer *w = b->writer;
    const ExecCapture *hooks = w->env->capture;
    TRY(was.state == HEAP_OVERFLOW ? txn_fetch_overflow(&w->cx, w->env->txn, w->rel->table, &was, &w->scratch) : ST_OK);
    if (is_same_key(w, &was, is)) {
        return ST_OK;
    }
    if (b->plan->conflict != NULL) {
        return refuse_change(w, "ON CONFLICT DO UPDATE");
    }
    if (b->set->updated != NULL && !b->set->updated[w->rel->placement->key - 1]) {
        return refuse_change(w, "a trigger");
    }
    TRY(shard_of(w, &was) != shard_of(w, is) ? hooks->shards->relocations(hooks->arg, out_rows) : ST_OK);
    for (uint32_t k = 0; *out_rows != NULL && k < b->plan->system.n; k++) {
        const int16_t attribute = b->plan->system.v[k].attribute;
        /* These describe the new version. */
        if (attribute_is_any_ctid(attribute) || (attribute < ATTRIBUTE_CTID && attribute > ATTRIBUTE_TABLEOID)) {
            return placement_refuse(w->env->cx, "Return the primary key in its place.",
                                    "RETURNING cannot give system columns of a row that changes its shard");
        }
    }
    return ST_OK;
}

STATUS placed_check_updated(Batch *b, const HeapValue *old_row, StrBuf **out_rows)
{
    const uint16_t physical = placed_key(b->writer->rel)->physical;
    *out_rows = NULL;
    for (uint32_t k = 0; k < b->set->n; k++) {
        if (b->set->physical[k] == physical && b->new_values[k].state != HEAP_OVERFLOW) {
            ASSERT(old_row != NULL);
            return check_new_key(b, old_row[physical], &b->new_values[k], out_rows);
        }
    }
    return ST_OK;
}

STATUS placed_check_moved(Batch *b)
{
    Writer *w = b->writer;
    const CatColumn *key = placed_key(w->rel);
    const HeapValue is = heap_value_of(&b->row->columns[key->attnum - 1], batch_number(b, 0), &key->value_type);
    HeapValue was = b->old[key->physical];
    TRY(was.state == HEAP_OVERFLOW ? txn_fetch_overflow(&w->cx, w->env->txn, w->rel->table, &was, &w->scratch) : ST_OK);
    return is_same_key(w, &was, &is)
               ? ST_OK
               : placement_refuse(w->env->cx, "Use two UPDATE statements, or DELETE and INSERT.",
                                  "a row of distributed table \"%s\" cannot change both its key and its partition",
                                  w->target->name);
}

/*
 * Reports a row that moves to another shard to triggers and to the foreign keys that reference it. Its own foreign keys
 * are checked in the group that stores it.
 */
static STATUS tell_relocated(Batch *b, HeapValue *old_row)
{
    Writer *w = b->writer;
    const ExecCapture *hooks = w->env->capture;
    const bool tells_old = w->tells_old, tells_new = w->tells_new;
    TRY(txn_write_deferred(&w->cx, w->env->txn)); /* the checks of foreign keys must meet all entries */
    TRY(tells_old ? hooks->shards->relocated(hooks->arg, w->rel, old_row, b->new_row) : ST_OK);
    w->updated = b->set->updated;
    w->tells_old = w->tells_new = false;
    const Status st = write_tell(w, old_row, b->new_row);
    w->tells_old = tells_old;
    w->tells_new = tells_new;
    return st;
}

STATUS placed_relocate(Batch *b, uint32_t i, Tid tid, StrBuf *rows, TxnRowResult *out_result, Tid *out_tid)
{
    Writer *w = b->writer;
    HeapValue *old_row = write_row(w, b->old, i);
    const PageMark pages = page_mark(&w->cx);
    TRY(txn_delete_moved(&w->cx, w->env->txn, w->rel->table, tid, b->seen, out_result, out_tid));
    write_count(w, RELATION_DELETED, *out_result == TXN_ROW_OK, pages);
    if (*out_result != TXN_ROW_OK) {
        return ST_OK;
    }
    TRY(write_capture(w, old_row, NULL));
    TRY(write_fill(w, false, &w->scratch, old_row));
    memcpy(b->new_row, old_row, w->n_physical * sizeof *old_row);
    for (uint32_t k = 0; k < b->set->n; k++) {
        if (b->new_values[k].state != HEAP_OVERFLOW) {
            b->new_row[b->set->physical[k]] = b->new_values[k];
        }
    }
    TRY(copies_add_relocated(w, shard_of(w, &b->new_row[placed_key(w->rel)->physical]), b->new_row, rows));
    w->old_version = batch_old_version(b, i, tid);
    w->new_version = ROW_NOT_STORED; /* another group will store it */
    return tell_relocated(b, old_row);
}
