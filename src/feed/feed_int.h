/*
 * feed/feed_int.h: what the files of the event store share. Invariants F1.. are in README.md. Private.
 */
#ifndef RDB_FEED_INT_H
#define RDB_FEED_INT_H

#include "base/try.h"
#include "catalog/keyed_rows.h"
#include "feed/codec.h"
#include "feed/consumer.h"
#include "feed/store.h"
#include "txn/commit_queue.h"

/* Above every commit. */
#define COMMIT_POINT_MAX ((CommitPoint){{UINT64_MAX}, {UINT64_MAX}})

/* Commit timestamps count from 1970 and have a counter in their low bits. */
#define TS_EPOCH_US INT64_C(946684800000000)
enum { TS_COUNTER_BITS = 12 };

/* The rows of rdb_horizon that belong to no table, by their `relid`. Number 6 belongs to catalog/shard/whole.c. */
typedef enum HorizonKey {
    HORIZON_KEPT = 1,
    HORIZON_KEPT_TS,
    HORIZON_HELD,
    HORIZON_BYTES,
    HORIZON_CUT /* the highest position to which the size limit or a repair has moved a window */
} HorizonKey;

typedef struct Retention Retention;

/* A stored description that writers use. */
typedef struct Description {
    uint64_t id, hash;
    uint32_t references; /* guarded by Feed.mutex, as `is_idle` */
    bool is_idle;        /* nobody has used it since the last housekeeping */
    size_t len;
    char bytes[];
} Description;

struct FeedConsumer {
    Feed *feed;
    FeedConsumerDef def; /* points into `arena` */
    Arena arena;
    uint64_t id;
    _Atomic uint64_t position;
    _Atomic bool lost;
    _Atomic bool wants_published; /* forward.h */
    Lsn saved;                    /* the position in its row; LSN_NONE: it has no row. Guarded by Feed.write_mutex */
    /* Guarded by Feed.mutex. */
    uint32_t references; /* a durable consumer has one for being listed */
    bool listed;
    FeedConsumer *same_hash;
};

/* A group's copy of home's demand (forward.h). It changes under Feed.mutex. */
typedef struct Demand {
    U64Map keys;
    int64_t fetched_us;
    _Atomic uint64_t version; /* rises when it becomes unknown */
    _Atomic bool is_known;
    _Atomic bool is_in_force; /* it has been fetched at least once */
} Demand;

struct Feed {
    Budget *budget;
    Log *log;
    Catalog *catalog;
    TxnSystem *txns;
    bool background;
    _Atomic bool follows;
    FeedDescriber *describe;
    _Atomic uint64_t capture_serial; /* 0: nothing has been captured since the store was opened */
    _Atomic uint64_t max_bytes, bytes;
    _Atomic uint64_t commits, written_bytes, consumers_lost, history_cuts;
    /*
     * Bytes of logical messages: those that no maintenance round has seen yet; the part of these whose transactions
     * have ended; and the stored ones, as the ledger counts them.
     */
    _Atomic uint64_t new_message_bytes, ended_message_bytes, stored_message_bytes;

    /* One round of maintenance.c at a time; guards the next two. */
    Mutex round_mutex;
    unsigned rounds;
    Retention *retention;

    /* RANK_SESSION: the transactions that write rdb_consumer and rdb_horizon. */
    Mutex write_mutex;

    /* RANK_ENGINE: all below. */
    Mutex mutex;
    CommitPoint kept;            /* commits up to here are gone, or going */
    Lsn held;                    /* a consumer below it is lost */
    uint64_t next_id;            /* of descriptions and consumers */
    U64Map descriptions;         /* id -> Description; owns them */
    U64Map descriptions_by_hash; /* those whose row is committed */
    U64Map consumers;            /* id -> FeedConsumer */
    U64Map consumers_by_name;    /* hash -> list */
    U64Map wanted;               /* database and table (0 = all) -> how many consumers */
    Demand demand;
    LIST_HEAD(, FeedWatch) watches;
    _Atomic uint32_t n_watches;
    _Atomic bool is_armed; /* `waiter` is registered with the WAL */
    WalWaiter waiter;
    OsThread *thread;
    _Atomic uint32_t stop;
};

/* Returns the storage of the feed's transaction system. */
static inline Store *feed_store(const Feed *f)
{
    return txn_store(f->txns);
}

/* Combines a database and a table into one key of a hash table. */
static inline uint64_t table_key(Oid database, Oid table)
{
    return (uint64_t)database << 32 | table;
}

/* Returns the table's bit in CommitNote.tables. The multiplier spreads OIDs that are close to each other. */
static inline uint64_t table_bit(Oid table)
{
    return UINT64_C(1) << (table * UINT64_C(0x9e3779b97f4a7c15) >> 58);
}

/* Returns the greatest commit timestamp that falls into this microsecond of a timestamptz. */
Ts ts_of_time(int64_t time_us);

/* ---- store.c ---- */

typedef Status FeedWork(void *arg, Ctx *cx, CatView *v);
/* Runs `work` in a transaction of its own on the shared catalogs, and commits it asynchronously unless `work` fails. */
STATUS feed_transact(Ctx *cx, Feed *f, FeedWork *work, void *arg);
/* Increments capture_serial, so that sessions look up again which tables are captured. */
void feed_wanted_changed(Feed *f);
/* Allocates an id for a description or a consumer. */
uint64_t feed_new_id(Feed *f);
/* Returns the point up to which commits have been, or are being, removed. */
CommitPoint feed_kept(Feed *f);
/* Finds the position of feed_kept for a reader. On a follower it comes from rdb_horizon, whose row changes together
 * with the event rows that it describes. */
STATUS feed_kept_for(Ctx *cx, Feed *f, CatView *v, Lsn *out_position);
/* Returns a position up to which all commits are durable and have been queued. */
Lsn feed_durable(Feed *f);
/* Runs the maintenance round of a follower: removes from the commit queue the commits that the leader has stored. The
 * caller holds round_mutex. */
STATUS feed_catch_up(Ctx *cx, Feed *f);
/* Fails with XX001, saying that `what` in the event store is corrupted. */
STATUS feed_damaged(Ctx *cx, const char *what);
/* Fails with 72000, saying that the changes after `after` are no longer kept. */
STATUS feed_gone(Ctx *cx, Lsn after);

/* ---- history.c ---- */

/* Reads a value of rdb_horizon, or 0 if it has no such row. */
STATUS horizon_get(Ctx *cx, CatView *v, Oid database, Oid table, uint64_t *out_value);
/* Inserts or updates a value of rdb_horizon. */
STATUS horizon_set(Ctx *cx, CatView *v, Oid database, Oid table, uint64_t value);
/* Lists the ancestors of a relation in cx->arena, nearest first and each once. */
STATUS table_ancestors(Ctx *cx, CatView *v, const CatRelation *rel, Oid **out_oids, uint32_t *out_n);

/* ---- commits.c ---- */

enum { COMMITS_PER_ROW = 256, COMMIT_ENTRY_BYTES = 40 };
/* The size of the store counts each commit's entry, and this much for the row and the index entry of each batch. */
enum { BATCH_OVERHEAD_BYTES = 64 };

/* Consecutive commits. */
typedef struct Commits {
    QueuedCommit v[COMMITS_PER_ROW];
    uint32_t n;
    CommitPoint before; /* of a row: the commit before its first */
} Commits;

/* Reads the next commits above `after`, stored or queued, or none at the end. Fails with 72000 if some have been
 * removed. */
STATUS commits_after(Ctx *cx, Feed *f, CatView *v, Lsn after, Commits *out);
/* Reads all commits of the first row of rdb_commit that reaches beyond `after`. out_row->found is false if there is
 * none. */
STATUS commits_row(Ctx *cx, CatView *v, Lsn after, KeyedRow *out_row, Commits *out);
/* Reads the first readable row beyond a damaged one at `after`. Fails with the damage if none follows. */
STATUS commits_row_past_damage(Ctx *cx, Feed *f, CatView *v, Lsn after, Commits *out);
/* Finds the position of the newest commit up to this timestamp. *out_known is false if that is no longer known. */
STATUS commits_at(Ctx *cx, Feed *f, CatView *v, Ts ts, Lsn *out_position, bool *out_known);
/* Finds a position like commits_at, but reports a damaged row by setting *out_known to false. */
STATUS commits_at_unless_damaged(Ctx *cx, Feed *f, CatView *v, Ts ts, Lsn *out_position, bool *out_known);
/* Moves the queue's durable commits into rdb_commit. The caller holds round_mutex. */
STATUS commits_store(Ctx *cx, Feed *f);
/* Returns the position and timestamp of the commit that was stored last. */
CommitPoint commits_stored(Feed *f);
/* Looks up batch `number` of a transaction in rdb_event. Fails with XX001 if it is too short to be one. */
STATUS batch_get(Ctx *cx, CatView *v, TxnId xid, uint32_t number, KeyedRead how, KeyedRow *out_row);

/* ---- reader.c ---- */

/* Computes CommitNote.tables of a transaction from its changes. All bits are set if those cannot be read. */
uint64_t commit_table_bits(Ctx *cx, Feed *f, CatView *v, const QueuedCommit *c);

/* ---- describe.c ---- */

/* A decoded description. */
typedef struct Described {
    FeedTable table;
    bool is_permanent; /* a table that slots see */
    Str grants;        /* dropped.c; empty unless it describes a table that was being dropped */
} Described;

/* Returns whether the relation is a user's permanent table, which consumers of the whole database capture. */
static inline bool is_permanent_table(const CatRelation *rel)
{
    return rel->kind == 'r' && rel->persistence == 'p' && rel->oid >= OID_FIRST_NORMAL;
}
/* Appends the stored form of the table's present description. `grants` becomes Described.grants, and may be empty. */
STATUS description_encode(Ctx *cx, Feed *f, CatView *v, const CatRelation *rel, Str grants, StrBuf *out);
/* Computes FeedColumn.dropped_fields for a type as it is now. */
STATUS description_hash_dropped_fields(Ctx *cx, CatView *v, const ValueType *type, uint32_t *out_hash);
/* Returns the column of `rel` with this name, or NULL. The search begins at `attnum`, where the column usually is. */
const CatColumn *column_named(const CatRelation *rel, const char *name, int16_t attnum);
/* Returns whether two stored descriptions are equal but for the owner and row-level security. */
bool description_has_same_schema(Str a, Str b);
/* Decodes a description into `arena`, copying the bytes. Fails with XX001 if they are malformed. */
STATUS description_decode(Ctx *cx, Arena *arena, uint64_t id, Str bytes, const Described **out);

/* ---- dropped.c ---- */

/* Appends Described.grants for a table that the view's transaction is about to drop. */
STATUS dropped_encode_grants(Ctx *cx, Feed *f, CatView *v, const CatRelation *rel, StrBuf *out);

/* ---- descriptions.c ---- */

/* Takes a reference to the stored description with these bytes, storing it first if it is new. */
STATUS description_hold(Ctx *cx, Feed *f, Str bytes, Description **out);
/* Releases a reference to a description, which may be NULL. */
void description_release(Feed *f, Description *d);
STATUS descriptions_load(Ctx *cx, Feed *f, CatView *v);
STATUS descriptions_tidy(Ctx *cx, Feed *f);
/* Frees all descriptions in memory. */
void descriptions_done(Feed *f);

/* ---- consumer.c ---- */

/* Returns whether a consumer names this table or, with `table` 0, the whole database. */
bool consumers_want(Feed *f, Oid database, Oid table);
enum { WANTED_EVERY_TABLE = 1 }; /* in place of a table: a move wants all tables of the database, with all values */
/* Restores the durable consumers from rdb_consumer. */
STATUS consumers_load(Ctx *cx, Feed *f, CatView *v);
/* Saves the positions that have passed a stored commit; with `all`, every one that has moved. */
STATUS consumers_save(Ctx *cx, Feed *f, bool all);
/* Drops the consumers whose database or relation no longer exists. */
STATUS consumers_tidy(Ctx *cx, Feed *f);
/* Frees all consumers in memory. */
void consumers_done(Feed *f);

/* ---- watch.c, retention.c, maintenance.c ---- */

/* Wakes the watches that a durable commit has passed, and arranges to be called back by the WAL for the others. */
void watches_poke(Feed *f);
/* Wakes all watches, whatever their positions. */
void watches_wake_all(Feed *f);

/* Removes what nobody needs, and what is beyond the limit. *out_more: it has stopped early. The caller holds round_mutex. */
STATUS retention_run(Ctx *cx, Feed *f, bool *out_more);
/* Allocates the state that retention keeps between rounds. Returns NULL if out of memory. */
Retention *retention_new(Budget *budget);
/* Frees that state, which may be NULL. */
void retention_free(Retention *state, Budget *budget);

/* Runs the background thread of the Feed `arg`: one round of maintenance after another until it is stopped. */
void maintenance_main(void *arg);
/* Runs feed_tidy in the calling thread or, with `is_last` at a clean stop, only saves the state. A failure is
 * logged. */
void maintenance_round_alone(Feed *f, bool is_last);

#endif
