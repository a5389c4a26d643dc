/*
 * feed/limit.c: see limit.h.
 */
#include "feed/limit.h"

#include "feed/feed_int.h"

Status feed_history_is_cut(Ctx *cx, Feed *f, CatView *v, Oid table, bool *out_is_cut)
{
    const HeapValue key[] = {cat_oid(v->database), cat_oid(table)};
    FeedHistory history;
    CatRow row;
    Lsn cut = LSN_NONE, begin = LSN_NONE;
    bool known = false;
    *out_is_cut = false;
    TRY(cat_find_one(cx, v, rdb_history_relation_index, key, ARRAY_LEN(key), &row));
    TRY(feed_history(cx, f, v, table, &history));
    TRY(horizon_get(cx, v, 0, HORIZON_CUT, &cut.v));
    if (row.values == NULL || lsn_lt(cut, history.whole_after) ||
        history.whole_after.v <= row.values[rdb_history_since].u64) {
        return ST_OK;
    }
    const int64_t begin_us = os_wall_us() - TS_EPOCH_US - row.values[rdb_history_window_us].i64;
    TRY(commits_at_unless_damaged(cx, f, v, ts_of_time(begin_us), &begin, &known));
    *out_is_cut = !known || lsn_lt(begin, history.whole_after);
    return ST_OK;
}

uint64_t feed_history_cuts(Feed *f)
{
    return atomic_load(&f->history_cuts);
}

bool feed_has_room_for_message(Feed *f, Oid database, size_t bytes)
{
    const uint64_t taken = atomic_load(&f->new_message_bytes) + atomic_load(&f->stored_message_bytes);
    return taken + bytes <= atomic_load(&f->max_bytes) / 4 || !consumers_want(f, database, 0);
}
