/*
 * txn/ctid/moves.c: a cache of the recent moves in watched tables, by which currtid2 finds a row after purge has removed
 * its old version. A move displaces the one whose source has the same hash.
 */
#include "txn/ctid/watch_int.h"

enum { RECENT_MOVES = 16384, PAGE_STRIDE = 1021 };

typedef struct RecentMove {
    uint64_t object;
    MovedRow from, to;
    Lsn lsn;
} RecentMove;

static uint64_t place_of(Tid tid)
{
    return tid_make(tid_page(tid), tid_slot(tid), 0).v;
}

static RecentMove *entry_of(const CtidWatches *all, Tid from)
{
    return &all->moves[(page_number(tid_page(from)) * PAGE_STRIDE + tid_slot(from)) % RECENT_MOVES];
}

void move_remember(TxnTable *tb, MovedRow from, MovedRow to, Lsn lsn)
{
    CtidWatches *all = tb->ts->watches;
    if (watch_lock(tb->ts, tb->ref.id.v) == NULL) {
        return;
    }
    if (all->moves == NULL) {
        all->moves = mem_alloc0(tb->ts->budget, RECENT_MOVES * sizeof *all->moves);
    }
    if (all->moves != NULL) {
        *entry_of(all, from.tid) = (RecentMove){tb->ref.id.v, from, to, lsn};
    }
    watch_unlock(tb->ts);
}

/* The slot of a move from before WatchTerm.cold may have had another row since. */
bool ctid_follow_move(TxnTable *tb, MovedRow *io_row)
{
    const CtidWatches *all = tb->ts->watches;
    const Watch *w = watch_lock(tb->ts, tb->ref.id.v);
    if (w == NULL) {
        return false;
    }
    const RecentMove *m = all->moves != NULL ? entry_of(all, io_row->tid) : NULL;
    const bool is_known = m != NULL && m->object == tb->ref.id.v && place_of(m->from.tid) == place_of(io_row->tid) &&
                          (io_row->stamp == 0 || io_row->stamp == m->from.stamp) && lsn_lt(w->term.cold, m->lsn);
    if (is_known) {
        *io_row = m->to;
    }
    watch_unlock(tb->ts);
    return is_known;
}

void moves_free(Budget *budget, CtidWatches *all)
{
    if (all->moves != NULL) {
        mem_free(budget, all->moves, RECENT_MOVES * sizeof *all->moves);
    }
}
