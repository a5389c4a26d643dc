/*
 * txn/ctid/watch_int.h: the watches of an engine, and what the rest of txn asks about them. It is private to txn/.
 */
#ifndef RDB_TXN_CTID_WATCH_INT_H
#define RDB_TXN_CTID_WATCH_INT_H

#include "txn/ctid/watch.h"
#include "txn/txn_int.h"

enum { WATCH_BUCKETS = 1024, WATCH_REQUESTS = 8 };

/* The body of WAL_TXN_WATCH. */
typedef struct WatchTerm {
    uint64_t object;
    int64_t until_us; /* by the wall clock */
    Lsn begun;        /* the end of the log when the watch was last extended */
    Lsn cold;         /* a page that has not changed since then has no withheld slot */
} WatchTerm;
STATIC_ASSERT(sizeof(WatchTerm) == 32, "on-disk format");

/* CtidWatches.lock guards all fields. */
typedef struct Watch {
    WatchTerm term;
    bool is_logged;                  /* checkpoints log it again */
    int64_t logged_until_us;         /* of its newest record, */
    Lsn logged_end;                  /* and where that ends */
    Lsn replayed_to;                 /* bounds the patches that page_patched_at does not know; LSN_MAX = not set yet */
    uint32_t n_pages;                /* no ctid of a later page has been shown; UINT32_MAX = not known */
    bool has_space_to_offer;         /* slots have ceased to be withheld, and the free-space map does not know it yet */
    Lsn refilled[HEAP_INSERT_PAGES]; /* the LSNs of cold pages that only inserts have changed since */
    U64Map aliases;                  /* store ctid with alias -> the version's stamp, and above it the alias's serial */
} Watch;

typedef struct CtidWatches {
    SpinLock lock;                              /* RANK_VERSION_TABLE */
    U64Map by_object;                           /* id -> Watch */
    _Atomic uint32_t counts[WATCH_BUCKETS];     /* of the watches by id, so that other tables take no lock */
    _Atomic uint32_t n_aliases;                 /* changes under the lock */
    _Atomic uint64_t wanted;                    /* ctid_watch_wanted */
    _Atomic uint64_t requested[WATCH_REQUESTS]; /* ctid_watch_request; 0 = none */
    struct RecentMove *moves;                   /* moves.c; NULL until the first */
} CtidWatches;

/* Returns the object's watch with CtidWatches.lock held. Returns NULL, without the lock, if it has none or that has ended. */
Watch *watch_lock(TxnSystem *ts, uint64_t object);

static inline void watch_unlock(TxnSystem *ts)
{
    spin_unlock(&ts->watches->lock);
}

/* ---- watch.c ---- */

/* Returns NULL without memory. */
CtidWatches *watches_new(Budget *budget);
void watches_free(Budget *budget, CtidWatches *all);
/* Returns whether the table's updates must move their rows. The answer is final only under the latch of the row's page. */
bool table_is_watched(const TxnTable *tb);
/* Logs all watches again, for a checkpoint. */
STATUS watches_checkpoint(Ctx *cx, TxnSystem *ts);
/* Replays WAL_TXN_WATCH. */
STATUS watch_replay(void *ts, Ctx *cx, const WalRecord *rec);
/* Begins or extends the watches that followers have asked for. */
void watches_grant_requests(Ctx *cx, TxnSystem *ts);
/* Forgets the watches that have ended. */
void watches_forget_ended(TxnSystem *ts, int64_t now_us);

/* ---- slots.c ---- */

/* Returns whether the free slots of a latched table page are withheld. */
bool page_withholds_slots(TxnSystem *ts, const uint8_t *page);
/* Notes that an insert has changed a latched page which withheld no slots. `hint` tells writers apart. */
void page_note_refilled(TxnSystem *ts, const uint8_t *page, uint32_t hint);
/* Tells the free-space maps of the slots that have ceased to be withheld, and forgets the watches that have ended. */
STATUS watches_offer_space(Ctx *cx, TxnSystem *ts);

/* ---- moves.c ---- */

/* Remembers a move for ctid_follow_move, if the table is watched and memory allows. */
void move_remember(TxnTable *tb, MovedRow from, MovedRow to, Lsn lsn);
void moves_free(Budget *budget, CtidWatches *all);

/* ---- read.c ---- */

/* Gets the version of row `i` that the snapshot sees. The row's page is latched. */
typedef Status (*VersionFn)(void *arg, Ctx *cx, uint32_t i, uint32_t stamp, bool is_overwritten);
/* Calls `fn` for each visible row among `tids`, which lie in one page. It may be called twice for a row. */
STATUS visit_versions(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, const Tid *tids, uint32_t n, VersionFn fn,
                      void *arg);

#endif
