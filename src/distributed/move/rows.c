/*
 * distributed/move/rows.c: rows of a table from one group to others (see rows.h).
 */
#include "distributed/move/move_int.h"

ShardSet shards_of_group(const CatColocation *colocation, GroupId group, bool are_owned)
{
    ShardSet set = {.n_shards = colocation->n_shards};
    for (uint32_t i = 0; i < colocation->n_shards; i++) {
        if ((colocation->owners[i] == group) == are_owned) {
            shard_set_add(&set, i);
        }
    }
    return set;
}

static void put_rows(StrBuf *out, const RowSet *rows)
{
    move_put(out, rows->table);
    move_put(out, (uint16_t)rows->key);
    move_put_shards(out, &rows->shards);
}

static Status copy_batches(MoveCall *call, const RowSet *rows, GroupId from, const GroupList *to, uint64_t *io_rows)
{
    enum { ROWS, PAGE, ROW, MORE, NUMBERS };
    uint64_t read[NUMBERS] = {[MORE] = true};
    while (read[MORE] != 0) {
        put_rows(move_call_begin(call, OP_READ), rows);
        move_put(&call->request, read[PAGE]);
        move_put(&call->request, read[ROW]);
        TRY(move_call_group(call, from, 0));
        TRY(move_call_numbers(call, NUMBERS, read));
        if (read[ROWS] > 0) {
            strbuf_append(move_call_begin(call, OP_INSERT), call->answer.p, call->answer.len);
            TRY(move_call_groups(call, to, CALL_WRITES));
            *io_rows += read[ROWS];
        }
    }
    return ST_OK;
}

Status rows_copy(Session *s, const RowSet *rows, GroupId from, const GroupList *to, uint64_t *out_rows)
{
    GroupList others = *to;
    uint64_t n = 0;
    MoveCall call;
    if (group_list_has(&others, from)) {
        group_list_remove(&others, from);
    }
    move_call_init(&call, s);
    const Status st = others.n > 0 ? copy_batches(&call, rows, from, &others, &n) : ST_OK;
    move_call_done(&call);
    if (st == ST_OK && out_rows != NULL) {
        *out_rows = n;
    }
    return st;
}

Status rows_delete(Session *s, const RowSet *rows, GroupId group, uint64_t *out_rows)
{
    uint64_t unwanted = 0;
    MoveCall call;
    move_call_init(&call, s);
    put_rows(move_call_begin(&call, OP_DELETE), rows);
    Status st = move_call_group(&call, group, CALL_WRITES);
    st = st == ST_OK ? move_call_numbers(&call, 1, out_rows != NULL ? out_rows : &unwanted) : st;
    move_call_done(&call);
    return st;
}

Status rows_spread(Session *s, Oid table, int16_t key, const CatColocation *colocation, uint64_t *out_rows)
{
    const GroupId here = session_group(s);
    GroupList owners = {0};
    uint64_t n_copied = 0, n_deleted = 0;
    for (uint32_t i = 0; i < colocation->n_shards; i++) {
        if (colocation->owners[i] != here && !group_list_has(&owners, colocation->owners[i])) {
            group_list_add(&owners, colocation->owners[i]);
        }
    }
    for (uint32_t i = 0; i < owners.n; i++) {
        const RowSet theirs = {table, key, shards_of_group(colocation, owners.v[i], true)};
        uint64_t n = 0;
        TRY(rows_copy(s, &theirs, here, &(GroupList){1, {owners.v[i]}}, &n));
        n_copied += n;
    }
    const RowSet copied = {table, key, shards_of_group(colocation, here, false)};
    TRY(n_copied > 0 ? rows_delete(s, &copied, here, &n_deleted) : ST_OK);
    ASSERT(n_deleted == n_copied);
    if (out_rows != NULL) {
        *out_rows = n_copied;
    }
    return ST_OK;
}
