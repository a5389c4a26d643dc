/*
 * distributed/move/move_int.h: what a Raft group does for CALL_MOVE. Private. *Strays* are rows that a group stores for
 * a shard that it does not own.
 *
 * A request is the number of an operation and its arguments. Each operation has a row in serve.c. "a -> b" below names
 * the arguments and the answer.
 */
#ifndef RDB_DISTRIBUTED_MOVE_MOVE_INT_H
#define RDB_DISTRIBUTED_MOVE_MOVE_INT_H

#include "feed/reader.h"
#include "session/core.h"
#include "distributed/move/locator.h"
#include "distributed/move/message.h"

/* The numbers are sent. */
typedef enum MoveOp {
    /* In the session's transaction: */
    OP_READ = 1,   /* rows, place -> batch, and as its last numbers: rows, place, whether there are more */
    OP_INSERT = 2, /* batch -> */
    OP_DELETE = 3, /* rows -> how many */
    /* In the source of a move: */
    OP_OPEN = 4,    /* colocation, shards -> */
    OP_COPY = 5,    /* -> batch, rows, whether there are more */
    OP_CHANGES = 6, /* -> batch, rows, whether there are more */
    /* On strays. These commit in transactions of their own, while the session holds the fence lock (strays.c): */
    OP_FENCE = 7, /* colocation -> */
    OP_APPLY = 8, /* batch -> */
    OP_SWEEP = 9, /* table, storage, page -> storage, page, whether there are more */
    /*
     * Locking shards. The arguments are followed by the number of the colocation's first shard and a set of shards.
     * Without these two, the operation applies to the colocation's tables:
     */
    OP_OUTWAIT = 10, /* colocation, microseconds -> whether their present users have ended */
    OP_DRAIN = 11,   /* the same behind a closed barrier */
    OP_LOCK = 12,    /* colocation, microseconds -> whether they are locked */
    OP_RELEASE = 13, /* colocation -> */
    /* Questions: */
    OP_PUBLISHED = 14, /* -> timestamp */
    OP_SETTLED = 15,   /* -> whether no transaction is in doubt because of this group */
    OP_CLOSE = 16,     /* in the source: -> */
    MOVE_OPS
} MoveOp;

/* Serves one MoveOp. cx->arena ends with the call. */
typedef Status MoveHandler(Session *s, MoveMessage *request, StrBuf *answer);

/*
 * move_op_read answers the next batch of a RowSet, and move_op_delete deletes a RowSet. move_op_sweep deletes the next
 * part of a table's strays.
 */
MoveHandler move_op_read, move_op_delete, move_op_sweep; /* scan.c */

/*
 * move_op_insert inserts a batch in the session's transaction. move_op_apply applies a batch of changes to strays, in a
 * transaction of its own.
 */
MoveHandler move_op_insert, move_op_apply; /* apply.c */

/*
 * In the source of a move, move_op_open takes a snapshot and starts a feed consumer. move_op_copy answers the next
 * batch of the snapshot's rows, and move_op_changes the next batch of later changes. move_op_close frees all that.
 */
MoveHandler move_op_open, move_op_copy, move_op_changes, move_op_close; /* source.c */

/*
 * move_op_outwait waits for the present users of the shards without blocking anybody. move_op_drain does so behind a
 * closed barrier, at which new users wait. move_op_lock locks the shards. move_op_release undoes these steps.
 */
MoveHandler move_op_outwait, move_op_drain, move_op_lock, move_op_release; /* hold.c */

/* Takes the colocation's fence lock, which a session needs to change strays. */
MoveHandler move_op_fence; /* strays.c */

/* ---- calls (serve.c) ---- */

/* One request after another, and their answers. */
typedef struct MoveCall {
    Session *session;
    CallKind kind;      /* CALL_MOVE, unless the caller changes it */
    CallHandler *serve; /* the handler of `kind` */
    StrBuf request, answer;
} MoveCall;

/* Initializes the buffers for a series of calls. */
void move_call_init(MoveCall *call, Session *s);

/* Frees the buffers. */
void move_call_done(MoveCall *call);

/*
 * Begins the next request with `op`, and returns the buffer for its arguments. The last answer stays until the request
 * is sent.
 */
StrBuf *move_call_begin(MoveCall *call, MoveOp op);

/* Sends the request to one group, which may be the session's own, and stores its answer in call->answer. */
STATUS move_call_group(MoveCall *call, GroupId group, unsigned flags);

/*
 * Sends the request to the own group first, if it is in the list, and then to all others at once. Their answers are
 * concatenated in call->answer.
 */
STATUS move_call_groups(MoveCall *call, const GroupList *groups, unsigned flags);

/* Removes the last n numbers from the answer, and returns them. Fails with 08P01 if it is too short. */
STATUS move_call_numbers(MoveCall *call, unsigned n, uint64_t *out_numbers);

/* ---- what a session keeps between calls (serve.c) ---- */

typedef struct MoveSource MoveSource;
typedef struct Mover {
    MoveSource *source; /* NULL unless shards leave this group */
    Txn *batch;         /* between strays_begin and strays_end */
    U64Map last_pages;  /* table -> where the last search without an index has ended */
    bool has_barrier, has_shard_barriers;
    struct DatabaseMover *database; /* NULL unless the session takes part in the move of a database */
} Mover;

/* Returns the session's Mover, which is created at its first use. */
STATUS mover_of(Session *s, Mover **out_mover);

/* Frees the source side of a move, with its snapshot and its feed consumer. `source` may be NULL. */
void move_source_free(Session *s, MoveSource *source);

/* Lifts the barriers that this session has closed for a move, if there are any. */
void barrier_remove(Session *s);

/* Returns whether OP_LOCK has locked shards of the colocation in this transaction, as opposed to its tables. */
bool holds_shards(const Session *s, uint32_t colocation);

/* ---- tables (scan.c) ---- */

/*
 * Locks and opens a table by its OID. Fails with 42P01 if it does not exist, and with 08P01 unless it is a user's
 * table.
 */
STATUS move_open_table(Session *s, Oid table, LockMode mode, CatRelation **out_rel);

/* Returns the shard, among `n_shards`, of a physical row by its column number `key`. */
uint32_t shard_of_row(const CatRelation *rel, int16_t key, uint32_t n_shards, const HeapValue *row);

/* Reads a table by the snapshot of `txn`, a page at a time. */
typedef struct ShardScan {
    Ctx *cx;
    Txn *txn;
    const CatRelation *rel;
    int16_t key; /* as in RowSet */
    const ShardSet *shards;
    uint16_t n_physical, *columns;
    HeapValue *row; /* of shard_scan_fetch */
    Tid *tids;      /* of shard_scan_page */
    uint32_t n_tids;
} ShardScan;

typedef struct ScanPlace {
    uint32_t page;
    uint32_t row; /* among those of the page that the scan wants */
} ScanPlace;

/* Prepares a scan of the rows in `shards`, or of all rows if `key` is 0. It lives in cx->arena. */
STATUS shard_scan_open(Ctx *cx, Txn *txn, const CatRelation *rel, int16_t key, const ShardSet *shards,
                       ShardScan *out_scan);

/*
 * Puts the TIDs of the page's visible rows that are in the shards into scan->tids. *out_exists is false if the table
 * ends before the page.
 */
STATUS shard_scan_page(ShardScan *scan, uint32_t page, bool *out_exists);

/* Reads a whole row into scan->row, with its long values in cx->arena. */
STATUS shard_scan_fetch(ShardScan *scan, Tid tid, bool *out_found);

/* Deletes a row that nobody else should be changing. Fails with 40001 if it has been changed. */
STATUS shard_scan_delete(ShardScan *scan, Tid tid);

/*
 * Appends a batch of the rows from *io_place on, and advances *io_place. The batch may be empty though *out_more is
 * true.
 */
STATUS shard_scan_batch(ShardScan *scan, ScanPlace *io_place, StrBuf *out, uint64_t *out_rows, bool *out_more);

/* ---- strays (strays.c) ---- */

/*
 * Checks that the session holds the fence lock of the table's colocation, and that this group is marked as having
 * strays. The caller has locked the table.
 */
STATUS strays_check(Session *s, const CatRelation *rel);

/* Begins a transaction for work on strays, which is separate from the session's. */
STATUS strays_begin(Session *s, Txn **out_txn);

/*
 * Ends the transaction of strays_begin: commits it if `st` is ST_OK, and otherwise rolls it back. Releases the table
 * locks taken since `locks`. Returns `st` or the commit's failure.
 */
STATUS strays_end(Session *s, LockMark locks, Status st);

/* ---- writing batches (apply.c) ---- */

/* Where a batch is written. */
typedef struct BatchTarget {
    Session *session;
    Txn *txn;
    RowLocators
        *locators;  /* NULL unless the session is in a database's hidden copy, all of whose rows may be deleted */
    bool is_urgent; /* with `locators`: others wait, so no large table may be read whole */
} BatchTarget;

/*
 * Applies a batch to a hidden copy, in the session's transaction. Returns ST_WOULD_BLOCK without an error if the batch
 * is urgent and needs a scan. The caller then rolls back.
 */
STATUS batch_write_hidden(const BatchTarget *target, MoveMessage batch);

/* ---- rows by their images (match.c) ---- */

/* A multiset of images. It lives in cx->arena. */
typedef struct ImageCount {
    Str image;
    int64_t count; /* above 0: so many rows to insert; below 0: to delete */
} ImageCount;
typedef struct ImageSet {
    ImageCount *v; /* in the order of their arrival */
    uint32_t n;
    uint32_t *slots, mask; /* open addressing: subscripts of `v`, plus 1 */
} ImageSet;

/* Creates an empty multiset for at most `n_max` different images, in cx->arena. */
STATUS images_init(Ctx *cx, uint32_t n_max, ImageSet *out_set);

/* Computes the hash of an image, for sets and locators. */
STATUS image_hash(Ctx *cx, Str image, uint32_t *out_hash);

/* Adds `count`, which may be negative, to the count of an image. The image is not copied. */
STATUS images_add(Ctx *cx, ImageSet *set, Str image, int64_t count);

/*
 * Deletes from the table as many rows of each image as its count is below 0; those counts become 0. Fails with
 * ST_INTERNAL if the table lacks one.
 */
STATUS images_delete(const BatchTarget *target, const CatRelation *rel, ImageSet *set);

#endif
