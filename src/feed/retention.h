/*
 * feed/retention.h: what the files share that remove events. Private.
 *
 * Terms
 *   holder   a table's window, or a consumer that is not lost. It needs the commits of its tables above its position.
 *   source   a database and one table bit, or the database as a whole
 *   class    the commits of one database that have the same table bits
 *
 *   holders.c    who the holders are, and which of them is the oldest for a commit
 *   removal.c    deleting what no holder needs
 *   ledger.c     the size of each class, and so of each holder
 *   retention.c  a round: new positions, and the size limit
 */
#ifndef RDB_FEED_RETENTION_H
#define RDB_FEED_RETENTION_H

#include "feed/feed_int.h"

typedef struct Holder {
    uint64_t consumer; /* its id; 0: a window */
    Oid database;
    bool needs_all; /* all commits of the database, whatever `tables` says */
    uint64_t tables;
    Lsn was, now; /* its position before the round and after it */
    /* Of a window: */
    Oid table;
    int64_t window_us;
    uint64_t bytes; /* set by ledger_heaviest */
} Holder;
typedef VEC(Holder) Holders;

/* The commits in (from, to]. */
typedef struct CommitRange {
    Lsn from, to;
} CommitRange;

typedef struct Ledger {
    bool is_active;
    Lsn weighed_to; /* it has the stored commits up to here */
    U64Map classes; /* hash of database and table bits -> index in `sizes` */
    VEC(struct ClassSize) sizes;
    uint64_t batch_bytes, entry_bytes;
} Ledger;

typedef struct ClassSize {
    Oid database;
    uint64_t tables, bytes;
} ClassSize;

/* What lasts from one round to the next. Guarded by Feed.round_mutex. */
struct Retention {
    U64Map needed_after;       /* source -> the position of its oldest holder in the last round */
    VEC(CommitRange) released; /* may have batches that no holder needs */
    Lsn swept_to;              /* the rows of rdb_commit up to here are gone, or cannot be read */
    Ledger ledger;
    U64Map cuts_logged; /* database and table -> when the log last said that its history is cut short */
    bool has_warned, has_met_damage;
};

typedef struct Round {
    Ctx *cx;
    Feed *feed;
    Retention *state;
    int64_t until_us; /* then the round returns, so that the commit queue is stored in between */
    Lsn stored;       /* the last stored commit */
    CommitPoint kept;
    Holders holders; /* the windows come first, by their length */
    size_t n_windows;
    U64Map oldest;    /* source -> index of its oldest holder */
    Commits *commits; /* the row at hand */
} Round;

/* Returns whether the round has used up its time or the store is stopping. */
static inline bool round_is_over(const Round *r)
{
    return os_monotonic_us() >= r->until_us || atomic_load(&r->feed->stop) != 0;
}

/* Returns the last position in r->commits, or LSN_MAX if it is empty. */
static inline Lsn round_row_end(const Round *r)
{
    return r->commits->n > 0 ? r->commits->v[r->commits->n - 1].at.position : LSN_MAX;
}

/* Returns the size that a stored batch counts for, with its overhead, or 0 if it was not found. */
static inline uint64_t batch_stored_bytes(const KeyedRow *row)
{
    return row->found ? row->values[rdb_event_data].view.len + BATCH_OVERHEAD_BYTES : 0;
}

/* ---- holders.c ---- */

/* Lists the holders at their stored positions. The caller holds Feed.write_mutex. */
STATUS holders_load_locked(Round *r, CatView *v);
/* Fills r->oldest, and notes the ranges of commits that have been released since the last round. Call it after the new
 * positions are committed. */
STATUS holders_settle(Round *r);
/* Returns the holder with the lowest position among those of commits with these table bits, or NULL if there is
 * none. */
Holder *holders_oldest(const Round *r, Oid database, uint64_t tables);
/* Returns whether any holder still needs the commit. */
bool holders_need(const Round *r, const QueuedCommit *c);
/* Returns whether the commit is above the holder's position and may concern its tables. */
bool holder_needs(const Holder *h, const QueuedCommit *c);

/* ---- consumer.c; the caller holds Feed.write_mutex ---- */

/* Appends the consumers at the positions that they would have after a restart. */
STATUS consumers_list_locked(Ctx *cx, Feed *f, Holders *io_holders);
/* Gives a durable consumer's row a position below `held`, which marks it as lost. */
STATUS consumer_write_lost_locked(Ctx *cx, CatView *v, Feed *f, uint64_t id, Lsn held);
/* Invalidates the consumer in memory, logs the loss and wakes all watches. Call it after the write of
 * consumer_write_lost_locked has committed. */
void consumer_lose_locked(Feed *f, uint64_t id, uint64_t bytes);

/* ---- removal.c ---- */

/* Reads the first readable row of rdb_commit above `after` into r->commits, which is empty if there is none. */
STATUS removal_read_row(Round *r, CatView *v, Lsn after);
/* Reads a batch of a commit as batch_get does, but treats a damaged one as not found. */
STATUS removal_find_batch(Round *r, CatView *v, const QueuedCommit *c, uint32_t number, KeyedRow *out_row);
/* Notes that the commits in (from, to] may have batches that no holder needs, for removal_thin to delete. */
STATUS removal_release(Round *r, Lsn from, Lsn to);
/* Deletes the rows of rdb_commit up to r->kept, with their batches. */
STATUS removal_sweep(Round *r, bool *out_done);
/* Deletes the batches of released commits that no holder needs. */
STATUS removal_thin(Round *r, bool *out_done);

/* ---- ledger.c ---- */

/* Initialises an empty, inactive ledger. */
void ledger_init(Ledger *l, Budget *budget);
/* Frees the ledger's memory. */
void ledger_done(Ledger *l);
/* Forgets all sizes. If `is_active`, ledger_weigh measures the store again from its start. */
void ledger_reset(Ledger *l, bool is_active);
/*
 * Adds the sizes of the stored commits that the ledger has not counted yet, and releases the commits that no holder
 * needs. Once it has counted all of them, it corrects Feed.bytes.
 */
STATUS ledger_weigh(Round *r, bool *out_done);
/* Subtracts a deleted batch, if its commit has been counted. If the sizes do not add up, it resets the ledger. */
void ledger_remove_batch(Ledger *l, const QueuedCommit *c, uint64_t bytes);
/* Subtracts the entries of a deleted row of rdb_commit, if they have been counted. */
void ledger_remove_entries(Ledger *l, const Commits *row);
/* Computes the total stored size of a commit's batches. */
STATUS commit_bytes(Round *r, CatView *v, const QueuedCommit *c, uint64_t *out_bytes);
/* Returns the size of the transactions that have only logical messages. */
uint64_t ledger_message_bytes(const Ledger *l);
/* Returns the holder that keeps the most bytes, or NULL if none keeps anything. The bytes of a class are charged to its
 * oldest holder, and those of the list of commits to the oldest holder of all, which is *out_oldest. */
Holder *ledger_heaviest(Round *r, const Holder **out_oldest);

#endif
