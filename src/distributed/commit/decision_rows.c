/*
 * distributed/commit/decision_rows.c: the table rdb_decision. A row says that a transaction has committed, and lists the other groups
 * that took part, as a little-endian u32 each.
 */
#include "catalog/keyed_rows.h"
#include "distributed/commit/commit_int.h"

enum { GROUP_BYTES = 4 };

Status decision_insert(Ctx *cx, CatView *v, const DecisionRow *row)
{
    char groups[GROUPS_MAX * GROUP_BYTES];
    for (size_t i = 0; i < row->participants.n; i++) {
        store_u32(groups + i * GROUP_BYTES, row->participants.v[i]);
    }
    const HeapValue values[] = {
        [rdb_decision_term] = heap_i64((int64_t)row->key.term),
        [rdb_decision_number] = heap_i64((int64_t)row->key.number),
        [rdb_decision_commit_ts] = heap_i64((int64_t)row->shared.v),
        [rdb_decision_participants] = heap_string(groups, row->participants.n * GROUP_BYTES),
    };
    return cat_insert(cx, v, CAT_rdb_decision, values);
}

static Status decode(Ctx *cx, const KeyedRow *found, DecisionRow *out)
{
    const Str groups = cat_get_str(&found->values[rdb_decision_participants]);
    out->key.term = found->values[rdb_decision_term].u64;
    out->key.number = found->values[rdb_decision_number].u64;
    out->shared.v = found->values[rdb_decision_commit_ts].u64;
    if (groups.len % GROUP_BYTES != 0 || groups.len / GROUP_BYTES > GROUPS_MAX || out->shared.v <= DECISION_OPEN) {
        return err_set(cx->err, ST_CORRUPTED, "the decision of a distributed transaction is corrupted");
    }
    for (size_t at = 0; at < groups.len; at += GROUP_BYTES) {
        group_list_add(&out->participants, load_u32(groups.p + at));
    }
    return ST_OK;
}

Status decision_seek(Ctx *cx, CatView *v, DecisionKey from, DecisionRow *out_row)
{
    const HeapValue key[] = {heap_i64((int64_t)from.term), heap_i64((int64_t)from.number)};
    const ArenaMark mark = arena_mark(cx->arena);
    KeyedRow found;
    *out_row = (DecisionRow){.key = {.coordinator = from.coordinator}};
    TRY(keyed_seek(cx, v, rdb_decision_key_index, key, KEYED_WHOLE, &found));
    TRY(found.found ? decode(cx, &found, out_row) : ST_OK);
    arena_rewind(cx->arena, mark);
    return ST_OK;
}

static Status get(Ctx *cx, CatView *v, DecisionKey key, KeyedRow *out_row)
{
    const HeapValue values[] = {heap_i64((int64_t)key.term), heap_i64((int64_t)key.number)};
    const ArenaMark mark = arena_mark(cx->arena);
    const Status st = keyed_get(cx, v, rdb_decision_key_index, values, KEYED_SHORT, out_row);
    arena_rewind(cx->arena, mark); /* the callers read no string */
    return st;
}

Status decision_outcome(Ctx *cx, CatView *v, DecisionKey key, uint64_t *out_outcome)
{
    KeyedRow row;
    TRY(get(cx, v, key, &row));
    *out_outcome = row.found ? row.values[rdb_decision_commit_ts].u64 : DECISION_ABORTED;
    return ST_OK;
}

Status decision_delete(Ctx *cx, CatView *v, DecisionKey key)
{
    KeyedRow row;
    TRY(get(cx, v, key, &row));
    return row.found ? keyed_delete(cx, v, CAT_rdb_decision, &row) : ST_OK;
}

Status decisions_delete_of(Ctx *cx, CatView *v, TxnId prepared)
{
    for (DecisionRow row = {.key = {.term = prepared.v, .number = KEY_OF_PREPARED}};; row.key.number++) {
        TRY(decision_seek(cx, v, row.key, &row));
        if (row.key.number == 0 || row.key.term != prepared.v) {
            return ST_OK;
        }
        TRY(decision_delete(cx, v, row.key));
    }
}
