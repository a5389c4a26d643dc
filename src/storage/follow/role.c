/*
 * storage/follow/role.c: whether a store on a borrowed log may append, and what its recovery does beyond a single server's.
 */
#include "base/try.h"
#include "storage/follow/follow_int.h"

enum { THROTTLE_US = 1000, CHECKPOINT_END_BYTES = 16 };

struct EntryLog *store_entry_log(const Store *s)
{
    return s->config.entry_log;
}

bool store_is_follower(const Store *s)
{
    /* Acquire: who finds a leader finds all that replay has done. */
    return s->config.entry_log != NULL && !atomic_load_explicit(&s->following.ended, memory_order_acquire);
}

Status store_follower_error(Error *err)
{
    const Status st = err_set(err, ST_READ_ONLY_SQL_TRANSACTION, "cannot write on a follower");
    err_hint(err, "Connect to the leader of the cluster.");
    return st;
}

void store_end_following(Store *s)
{
    ASSERT(store_is_follower(s));
    atomic_store_explicit(&s->following.ended, true, memory_order_release); /* release: see store_is_follower */
}

void store_set_throttle(Store *s, bool on)
{
    atomic_store_explicit(&s->following.throttled, on, memory_order_relaxed); /* relaxed: it publishes nothing */
}

Status following_admit(Ctx *cx, Store *s, const OpNeed *need)
{
    if (store_is_follower(s)) {
        return store_follower_error(cx->err);
    }
    if (UNLIKELY(atomic_load_explicit(&s->following.throttled, memory_order_relaxed)) && !need->is_undo) {
        ctx_wait_begin(cx, WAIT_ROOM);
        os_sleep_us(THROTTLE_US);
        ctx_wait_end(cx);
    }
    return ST_OK;
}

bool record_begins_checkpoint(const WalRecord *record)
{
    return record->type == WAL_CHECKPOINT_BEGIN;
}

bool record_ends_checkpoint(const WalRecord *record, Lsn *out_begin)
{
    if (record->type != WAL_CHECKPOINT_END || record->body_len != CHECKPOINT_END_BYTES) {
        return false;
    }
    out_begin->v = load_u64(record->body);
    return true;
}

/* Growth is not logged, and this replica may see the record for the first time (F3). */
Status following_recover(Ctx *cx, Store *s, const WalRecord *record)
{
    Lsn begin;
    for (unsigned i = 0; i < record->n_pages; i++) {
        for (uint32_t k = 0; k < extent_change_count(&record->pages[i]); k++) {
            TRY(space_cover_extent(cx, s, extent_change_at(&record->pages[i], k).extent));
        }
    }
    if (record_ends_checkpoint(record, &begin)) {
        restartpoint_offer(s, record);
    }
    return ST_OK;
}
