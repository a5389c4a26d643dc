/*
 * txn/txn.h: transactions over tables and indexes: snapshots, versions, undo, row locks, commit, rollback, recovery, purge.
 *
 * Key idea (Freitag, Kemper, Neumann: Memory-Optimized Multi-Version Concurrency Control for Disk-Based Database Systems,
 * VLDB 2022): pages hold the newest version; what is needed to see or restore older ones is in undo records, newest
 * first, hung on a version table per page that exists only while somebody may need it. Undo records live in *lanes*:
 * append-only streams in memory with a file behind, one writer transaction at a time, purged from their start. A
 * pointer into what was purged is simply not found, and that means: committed before every snapshot, visible to all.
 *
 * Terms
 *   snapshot    (timestamp, transaction, command): sees what committed up to the timestamp and own changes of earlier commands
 *   header      undo record that starts a transaction in its lane; holds its commit timestamp once it has one
 *   gate        the newest commit LSN that a reader met: its result may leave the engine when that is durable
 *
 * Latches and locks: no function returns with a latch held. Functions that may wait for other transactions say so.
 * Threads: a Txn belongs to one thread at a time.
 */
#ifndef RDB_TXN_TXN_H
#define RDB_TXN_TXN_H

#include "access/btree/btree.h"
#include "access/heap/heap.h"
#include "access/long/long_value.h"
#include "base/ctx.h"
#include "base/ids.h"
#include "storage/storage.h"
#include "lock/lock.h"

typedef struct TxnSystem TxnSystem;
typedef struct Txn Txn;
typedef struct TxnTable TxnTable;

/* ---- the system ---- */

typedef struct TxnConfig {
    size_t undo_memory_bytes; /* resident undo; beyond it chunks go to the file */
    uint64_t undo_file_bytes; /* limit of both spill files; beyond it the oldest snapshot is cancelled (72000) */
    size_t
        version_table_bytes; /* likewise for the memory of version tables, whose entries spill beyond a quarter of it */
    int64_t old_snapshot_us; /* from this age on a snapshot is pruned around, and may be cancelled */
    size_t read_set_bytes;   /* of one serializable transaction; beyond it reads are coarsened */
    uint32_t max_transactions;      /* at a time */
    uint32_t transactions_capacity; /* the most that txn_raise_limit may ask for; 0 = max_transactions */
    uint32_t max_prepared;          /* of those, so many may be prepared ones (prepared.h) */
    int64_t deadlock_timeout_us;
    int64_t purge_every_us;
    int64_t last_purge_us; /* how long txn_close lets purge go on */
    bool background;       /* run purge as a thread; false: tests call txn_purge */
    bool defers_losers;    /* txn_open leaves the rollback of large losers to a thread (losers/losers.h) */
    uint32_t large_undo_bytes; /* from so much undo on a transaction is large */
} TxnConfig;
void txn_config_default(TxnConfig *c);
/* Allows so many transactions at a time, if that is more than so far. One caller at a time. 53200. */
STATUS txn_raise_limit(Ctx *cx, TxnSystem *ts, uint32_t max_transactions);

/*
 * What purge asks the layers above when a deleted row goes: the index entries to remove. Called with nothing latched;
 * `values` are the row's columns 0..n-1 of the newest layout (overflow values as references). Calls `entry` for each index.
 */
typedef struct TxnPurgeRow {
    ObjectRef table;
    Tid tid;
    const HeapValue *values;
    uint16_t n_columns;
    Ts deleted_at; /* TS_NONE: not known, after a restart; borrowed values (access/long/long_borrowed.h) may then be gone */
} TxnPurgeRow;
/*
 * `computed`: the row must have an entry; if none has this key, it was computed otherwise or is damaged. key.p NULL: it cannot be
 * computed any more. In both cases purge looks for the row's address in the whole index before it frees the slot.
 */
typedef Status TxnPurgeEntry(void *entry_arg, Ctx *cx, BTree *index, BTreeBytes key, bool computed);
typedef struct TxnHooks {
    void *arg;
    /* The table's shape, to read a row for its keys. ST_NOT_FOUND: the table is gone, nothing to purge. */
    Status (*shape)(void *arg, Ctx *cx, ObjectRef table, const HeapShape **out_shape);
    Status (*purge_keys)(void *arg, Ctx *cx, const TxnPurgeRow *row, TxnPurgeEntry *entry, void *entry_arg);
    /* Calls `index` for each index of the table that `shape` was asked for last. NULL: all keys can always be made again. */
    Status (*indexes)(void *arg, Ctx *cx, Status (*index)(void *index_arg, Ctx *cx, BTree *tree), void *index_arg);
    /* txn_close, after the last purge: the layers above let go of their tables and indexes. NULL = they have done so before. */
    void (*closing)(void *arg);
} TxnHooks;

/*
 * Opens the store below (store_open) with all registrations of access and txn done, recovers, rolls back what was unfinished.
 * `vfs` also holds the undo file. Statuses: those of store_open.
 */
STATUS txn_open(Ctx *cx, Vfs *vfs, Budget *budget, Log *log, const StoreConfig *store, const TxnConfig *config,
                const TxnHooks *hooks, bool create, TxnSystem **out_system);
/* All transactions must have ended or be prepared. With `checkpoint` a clean stop: purges for last_purge_us at most, and checkpoints. */
void txn_close(Ctx *cx, TxnSystem *ts, bool checkpoint);
Store *txn_store(TxnSystem *ts);
LockManager *txn_locks(TxnSystem *ts);
/*
 * Called once by the layers above when TxnHooks can answer: purge begins, also of the deleted rows that the last run left behind. Without
 * `background` the call removes them itself. Those of a table that is damaged, or whose definition cannot be read, stay with
 * a warning until the next start.
 */
STATUS txn_sweep(Ctx *cx, TxnSystem *ts);
/* One purge pass by the calling thread; *out_left: transactions, and pages of the last run, that are still unpurged. */
STATUS txn_purge(Ctx *cx, TxnSystem *ts, uint64_t *out_left);
int64_t txn_purge_lag_us(const TxnSystem *ts); /* how long removable row versions have waited at most */

typedef struct TxnStats {
    uint64_t commits, aborts, purged, stale_tids, spilled_chunks, spilled_version_tables;
    uint64_t undo_bytes, undo_file_bytes, version_tables, version_table_bytes, unpurged;
    uint64_t missing_entries; /* that purge did not find: normal after a crash, and of rows older than the index */
    uint64_t index_sweeps;    /* indexes read through for addresses of rows whose computed keys were not found */
} TxnStats;
void txn_stats(TxnSystem *ts, TxnStats *out);

/* ---- transactions ---- */

typedef enum TxnIsolation { TXN_READ_COMMITTED, TXN_REPEATABLE_READ, TXN_SERIALIZABLE /* serial.h */ } TxnIsolation;

/* `owner_pid` names the session in deadlock reports. */
STATUS txn_begin(Ctx *cx, TxnSystem *ts, TxnIsolation isolation, bool read_only, int owner_pid, Txn **out_txn);
/*
 * Starts a statement: at READ COMMITTED takes a new snapshot, otherwise the transaction's own; advances the command number so that
 * earlier statements' changes are seen and its own are not.
 */
void txn_statement(Txn *t);
/* Between statements a READ COMMITTED transaction holds no snapshot: it holds up no purge. */
void txn_statement_end(Txn *t);
/* Makes changes so far visible to what this transaction reads next (within a statement: a later command). */
void txn_next_command(Txn *t);
/*
 * Between the two the transaction reads by a snapshot of now, at any isolation level, and sees all its own changes so far: how catalogs
 * are read and written ("newest committed + own"). May nest; no commit, abort or statement in between.
 */
typedef struct TxnFresh {
    uint64_t snapshot;
    uint64_t crosscheck;
    uint64_t last;
    uint32_t command, last_command;
} TxnFresh;
MUST_CHECK TxnFresh txn_fresh_begin(Txn *t);
void txn_fresh_end(Txn *t, TxnFresh saved);
/*
 * What a statement sees. One that others interrupt (a cursor) keeps its view, and goes on under it between two swaps. Purge leaves what a kept
 * view needs until it is dropped, or the transaction ends.
 */
typedef struct TxnView {
    uint64_t snapshot;
    uint32_t command;
} TxnView;
MUST_CHECK TxnView txn_view_keep(Txn *t);            /* the one of the statement underway */
MUST_CHECK TxnView txn_view_swap(Txn *t, TxnView v); /* reads by v from now on; returns the one before */
void txn_view_drop(Txn *t);                          /* of those kept one is over */
/*
 * Ends the transaction. Commit appends the commit record and returns with *out_gate the LSN that must be durable before the
 * client may hear of it (wal_wait, wal_on_durable); LSN_NONE when nothing was written or met. It can fail only before the
 * record is appended (admission, validation); the caller then aborts. After a successful append nothing can fail. The Txn is freed by both on success.
 */
STATUS txn_commit(Ctx *cx, Txn *t, Lsn *out_gate);
/* Rolls back. Does not fail for disk space or memory; a failure of the log or a page (the engine stops or is read-only)
 * leaves the rest to recovery: the status says so, the Txn is freed all the same. */
Status txn_abort(Ctx *cx, Txn *t);

/*
 * The two halves of commit: between them the transaction keeps locks and undo. A serializable one also keeps all others of its level from
 * committing, so its thread goes on to the second half, or to txn_abort, without waiting.
 */
STATUS txn_commit_begin(Ctx *cx, Txn *t); /* everything that can fail */
Lsn txn_commit_finish(Ctx *cx, Txn *t);   /* cannot fail, frees t */

/*
 * Called at the commit point of each transaction that has a note, while it still holds its locks. For one that has written, that is under
 * the commit lock, so in commit order, before any snapshot can see the commit, and `gate` is the end of its record. For others commit_ts is 0
 * and `gate` is txn_gate. The hook must not wait, allocate or fail. It is set once, before any transaction has a note.
 */
typedef void TxnCommitHook(void *note, uint64_t commit_ts, Lsn gate);
void txn_set_commit_hook(TxnSystem *ts, TxnCommitHook *hook);
void txn_set_commit_note(Txn *t, void *note);

typedef struct TxnSavepoint {
    uint64_t undo;    /* newest undo record */
    size_t n_pending; /* pending frees so far */
    LockMark locks;
} TxnSavepoint;
void txn_savepoint(Txn *t, TxnSavepoint *out);
STATUS txn_rollback_to(Ctx *cx, Txn *t, const TxnSavepoint *sp); /* may be called again for the same one */

TxnId txn_id(const Txn *t); /* TXN_NONE until the first write */
STATUS txn_assign_id(Ctx *cx, Txn *t);
Lsn txn_gate(const Txn *t);
void txn_raise_gate(Txn *t, Lsn lsn);
/* Clears the gate, to learn that of the following reads alone. The caller then raises it by the value returned, also after an error. */
MUST_CHECK Lsn txn_take_gate(Txn *t);
/*
 * An asynchronous commit becomes durable soon (wal_request_soon), but its record is nobody's gate. Its own gate, and that of those who meet
 * its rows, is what it had met itself: its values may stem from a synchronous commit, of which nobody may learn too early.
 */
void txn_set_async_commit(Txn *t, bool async);
LockOwner *txn_lock_owner(Txn *t);
Ts txn_snapshot_ts(const Txn *t);
TxnIsolation txn_isolation(const Txn *t);

/* A transaction as others see it. */
typedef struct TxnInfo {
    int32_t pid;
    TxnId id; /* TXN_NONE: has not written */
    /*
     * Of a snapshot; TXN_NONE: there is none. The oldest transaction that was writing when it was taken and still is; if there is none, the
     * first that had not begun.
     */
    TxnId oldest_unseen;
} TxnInfo;
/* Calls fn for all that write or have a snapshot, with no lock held. */
STATUS txn_each(Ctx *cx, TxnSystem *ts, void (*fn)(void *arg, const TxnInfo *info), void *arg);

/* ---- objects in transactions ---- */

/* Creates a table's or index's storage; freed again when the transaction rolls back. */
STATUS txn_create_table(Ctx *cx, Txn *t, ObjectRef *out_ref);
STATUS txn_create_index(Ctx *cx, Txn *t, BTreeRef *out_ref);
/* Frees the object once the transaction has committed, is durable and older than every snapshot. */
STATUS txn_drop_object(Ctx *cx, Txn *t, ObjectRef ref);

/* ---- tables ---- */

/* A handle for one table's storage; shared by all transactions. The shape is passed with each call (it changes with DDL). */
STATUS txn_table_open(Ctx *cx, TxnSystem *ts, ObjectRef ref, TxnTable **out_table);
/*
 * Says what pg_locks and messages call the table; `name` must outlive the handle. Before the handle's first use, and with the same
 * numbers for all handles of one table, as they name the queues of its rows.
 */
void txn_table_set_relation(TxnTable *tb, uint32_t database, uint32_t oid, const char *name);
/* Long values of this physical column are stored as they are. Before the handle's first use. */
void txn_table_skip_compression(TxnTable *tb, unsigned column);
void txn_table_close(TxnTable *tb);
StoreObject *txn_table_object(TxnTable *tb);

/* Inserts a row. Values longer than fit are moved to overflow chains. The caller inserts the index entries next. */
STATUS txn_insert(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, const HeapValue *row, Tid *out_tid);
/* Inserts rows in bulk, as many a record as fit a page; out_tids has n places. */
STATUS txn_insert_many(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, const HeapValue *const *rows, uint32_t n,
                       Tid *out_tids);

/*
 * Rows that t inserts into this table from now on are seen by all who come to it, however old their snapshots; NULL ends it. Nobody else can
 * reach the table before t has committed: t has made it.
 */
void txn_insert_for_all(Txn *t, const TxnTable *tb);

typedef enum TxnRowLock { TXN_KEY_SHARE = 0, TXN_SHARE = 1, TXN_NO_KEY_UPDATE = 2, TXN_UPDATE = 3 } TxnRowLock;

/* What became of a row that a statement wants to lock, update or delete. */
typedef enum TxnRowResult {
    TXN_ROW_OK,      /* done */
    TXN_ROW_GONE,    /* deleted (by another transaction, or by this command's predecessor): skip it */
    TXN_ROW_CHANGED, /* READ COMMITTED: another transaction changed it after the snapshot. It is now locked, and at
                        *out_tid: re-evaluate the newest version (txn_fetch_newest), then try again with its TxnSeen */
    TXN_ROW_SELF,    /* already changed by this very command */
} TxnRowResult;

/*
 * All three lock the row in the strength of the change first, wait for whoever holds a conflicting lock (fairly; deadlocks end in
 * 40P01), and report changes by others as above (at REPEATABLE READ: 40001). `seen`: the caller has evaluated the newest version, which
 * committed at or before that timestamp (TS_NONE: has seen what its snapshot shows). Statuses: ST_SERIALIZATION_FAILURE,
 * ST_DEADLOCK_DETECTED, ST_LOCK_NOT_AVAILABLE, interrupts, those of op_begin.
 * Changes made FOR NO KEY UPDATE are none for TXN_KEY_SHARE: the row is locked wherever it is now, and the answer is TXN_ROW_OK.
 */
typedef struct TxnSeen {
    Ts ts;
} TxnSeen;
STATUS txn_lock_row(Ctx *cx, Txn *t, TxnTable *tb, Tid tid, TxnRowLock strength, LockWait wait, TxnSeen seen,
                    TxnRowResult *out_result, Tid *out_tid);
STATUS txn_delete(Ctx *cx, Txn *t, TxnTable *tb, Tid tid, TxnSeen seen, TxnRowResult *out_result, Tid *out_tid);
/* The same for a row that goes on in another partition: who meets the change at READ COMMITTED gets 40001, not TXN_ROW_GONE. */
STATUS txn_delete_moved(Ctx *cx, Txn *t, TxnTable *tb, Tid tid, TxnSeen seen, TxnRowResult *out_result, Tid *out_tid);
/*
 * Updates columns (ascending) that are in no index, in place. When the new values do not fit the page: *out_no_room, and the row has
 * only been locked: the caller uses txn_move with the whole new row.
 */
STATUS txn_update(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, Tid tid, const uint16_t *columns,
                  const HeapValue *values, unsigned n, TxnSeen seen, TxnRowResult *out_result, Tid *out_tid,
                  bool *out_no_room);
/*
 * Deletes the row and inserts its new version elsewhere; *out_tid is the new place on TXN_ROW_OK. `strength` is TXN_UPDATE if a key changes
 * that foreign keys can reference, otherwise TXN_NO_KEY_UPDATE: then the KEY SHARE locks of others follow the row.
 * A long value that `row` names by the reference which the old version has in that column is handed over; any other is copied. The
 * references in `row` stay readable. After a failure the caller rolls the statement back.
 */
STATUS txn_move(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, Tid tid, const HeapValue *row,
                TxnRowLock strength, TxnSeen seen, TxnRowResult *out_result, Tid *out_tid);
/* After TXN_ROW_SELF: was it a later command that changed the row, run by a trigger or a function of this one? */
bool txn_changed_by_later_command(const Txn *t);

/* ---- reading ---- */

/*
 * Reads columns (ascending) of the version of a row that the transaction's snapshot sees. *out_found false: none (deleted,
 * not yet, or the slot is another row's by now). Strings go to cx->arena; overflow values come as references
 * (txn_fetch_overflow).
 */
STATUS txn_fetch(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, Tid tid, const uint16_t *columns, unsigned n,
                 HeapValue *out_values, bool *out_found);
/* The same with the version's stamp: the low 32 bits of the id of the transaction that wrote it (xmin). */
STATUS txn_fetch_stamped(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, Tid tid, const uint16_t *columns,
                         unsigned n, HeapValue *out_values, uint32_t *out_stamp, bool *out_found);
/* The newest committed (or own) version, for the re-check after a wait; *out_seen is for the next try. */
STATUS txn_fetch_newest(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, Tid tid, const uint16_t *columns,
                        unsigned n, HeapValue *out_values, bool *out_found, TxnSeen *out_seen);
/* More columns of the version that txn_fetch_newest has seen. */
STATUS txn_fetch_seen(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, Tid tid, const uint16_t *columns,
                      unsigned n, TxnSeen seen, HeapValue *out_values, bool *out_found);
/* The stamp of that version, which must have been found. */
STATUS txn_stamp_seen(Ctx *cx, Txn *t, TxnTable *tb, Tid tid, TxnSeen seen, uint32_t *out_stamp);
/*
 * Where a row that has left its place since the snapshot went, by a committed change; TID_NONE: it has not, or was deleted. To be asked
 * when txn_fetch_newest finds nothing at a TID that TXN_ROW_CHANGED gave: under KEY SHARE it may have moved again.
 */
STATUS txn_moved_to(Ctx *cx, Txn *t, TxnTable *tb, Tid tid, Tid *out_tid);
/*
 * Where a row that the snapshot no longer sees at this TID went, by a change that the snapshot sees, own ones included; TID_NONE: it was
 * deleted. Known as long as an older snapshot, or the transaction that moved it, is there.
 */
STATUS txn_went_to(Ctx *cx, Txn *t, TxnTable *tb, Tid tid, Tid *out_tid);
/* The storage that holds a row which a snapshot of the transaction sees, or which it has locked. */
STATUS txn_object_of(Ctx *cx, Txn *t, Tid tid, ObjId *out_object);
/* Does the snapshot see the row? For index-only answers. */
STATUS txn_visible(Ctx *cx, Txn *t, TxnTable *tb, Tid tid, bool *out_visible);

/*
 * Scans one page: the rows the snapshot sees and that pass the predicates (AND), densely copied out (heap_copy). out_tids NULL: not wanted,
 * and the rows may come in any order; otherwise they come in the order of their slots.
 * `recheck` gets a bit per row for which a predicate needs an overflow value and is undecided. *out_more false: no page
 * with this ordinal or beyond.
 */
STATUS txn_scan_page(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, uint32_t ordinal,
                     const HeapPredicate *preds, unsigned n_preds, HeapColumnOut *columns, unsigned n_columns,
                     HeapBatch *out_batch, Tid *out_tids, uint64_t *recheck, bool *out_more);
/* An overflow value's bytes into the arena. */
STATUS txn_fetch_overflow(Ctx *cx, Txn *t, TxnTable *tb, HeapValue *io_value, Arena *arena);

/* ---- indexes ---- */

/*
 * Inserts an index entry of a row this transaction inserted. With `unique` (and a table to look into): waits for transactions that
 * decide; a live duplicate is ST_UNIQUE_VIOLATION with *out_other its TID (no error text: the caller knows names and values).
 */
STATUS txn_index_insert(Ctx *cx, Txn *t, BTree *index, TxnTable *tb, BTreeBytes key, Tid tid, BTreeBytes payload,
                        bool unique, Tid *out_other);

/*
 * The same for the entries of many rows, strictly ascending by key and TID. It does not wait: ST_UNIQUE_VIOLATION and ST_RETRY say that a row
 * may be in the way of one of them, and none is there. So entries that are inserted one by one then meet what PostgreSQL's would.
 */
STATUS txn_index_insert_many(Ctx *cx, Txn *t, BTree *index, TxnTable *tb, const BTreeEntry *entries, uint32_t n,
                             bool unique);

/*
 * Looks for a row with this key that would refuse another one: committed or own, whatever the snapshot sees. Waits for transactions that
 * decide. *out_tid TID_NONE: there is none at this moment; only txn_index_insert can make sure of that.
 * *out_own: this transaction has inserted the row.
 */
STATUS txn_index_find(Ctx *cx, Txn *t, BTree *index, TxnTable *tb, BTreeBytes key, Tid *out_tid, bool *out_own);

/*
 * The two halves of a deferred unique check, for the entry of an own row at `tid` that was inserted without `unique`. The first is asked right
 * after the insert and does not wait: may another row have the key, now or when its transaction has ended? If so the second is asked before the
 * commit: is the row still there, and another with the key as txn_index_find looks for it? It waits likewise.
 */
STATUS txn_index_contested(Ctx *cx, Txn *t, BTree *index, TxnTable *tb, BTreeBytes key, Tid tid, bool *out_contested);
STATUS txn_index_repeated(Ctx *cx, Txn *t, BTree *index, TxnTable *tb, BTreeBytes key, Tid tid, bool *out_repeated);

/* ---- verification ---- */

typedef struct TxnCheck {
    void *arg;
    void (*report)(void *arg, const char *text);
    bool (*known)(void *arg, ObjectRef ref);
    uint64_t problems;
} TxnCheck;
/* Pages, extents, leaks; that version tables belong to pages that exist. Tables and indexes: txn_check_table. */
STATUS txn_check_store(Ctx *cx, TxnSystem *ts, TxnCheck *check);

#endif
