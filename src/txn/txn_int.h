/*
 * txn/txn_int.h: what the files of txn/ share. Invariants T1.. and the argument for each are in README.md.
 */
#ifndef RDB_TXN_INT_H
#define RDB_TXN_INT_H

#include <string.h>

#include "base/cache.h"
#include "base/map.h"
#include "base/str.h"
#include "os/temp.h"
#include "os/thread.h"
#include "os/vmem.h"
#include "storage/object/unlogged.h"
#include "txn/commit_queue.h"
#include "txn/learnt_growth.h"
#include "txn/losers/losers_int.h"
#include "txn/outcome.h"
#include "txn/purge/pace.h"
#include "txn/purge/waiting_rows.h"
#include "txn/txn.h"
#include "txn/undo/versioned_pages.h"

/* ---- log records of this module (types 48..63) ---- */

enum {
    WAL_TXN_COMMIT = 48,  /* body: the commit timestamp; flag COMMIT_HAS_EVENTS */
    WAL_TXN_ABORT = 49,   /* rollback complete */
    WAL_TXN_UNDO = 50,    /* checkpoint: undo records of a running transaction, in order; flags UNDO_PIECE_* */
    WAL_TXN_STATE = 51,   /* checkpoint: counters, pending frees, pages with delete marks */
    WAL_TXN_PENDING = 52, /* frees that the transaction's commit makes due */
    WAL_TXN_CREATE = 53,  /* an object created; body as object_create writes it */
    WAL_TXN_LOCKS = 54,   /* PREPARE: the undo records of its row locks */
    WAL_TXN_PREPARE = 55, /* PREPARE, checkpoint: a piece of the prepared state; flags UNDO_PIECE_* */
    WAL_TXN_REVOKE = 56,  /* a prepared transaction begins to roll back */
    WAL_TXN_CARRIED = 57, /* move, checkpoint: addresses to which row locks have followed their rows */
    WAL_TXN_HORIZON = 58, /* in a cluster: purge removes what only snapshots below this timestamp see */
    WAL_TXN_NOTE = 59,    /* in a cluster: a record of the layers above (replay/notes.c) */
    WAL_TXN_CEILING = 60, /* among groups: a timestamp above which the next leader begins (shared/count.c) */
    WAL_TXN_TABLES = 61,  /* checkpoint: the tables of a large transaction whose undo stays in older log (losers/) */
    WAL_TXN_WATCH = 62,   /* a table whose ctids have been shown (ctid/watch_int.h) */
    WAL_TXN_SKIPPED = 63, /* compensation for an undo record that damage made impossible (damaged.c) */
};
enum { COMMIT_BODY_BYTES = 8, COMMIT_HAS_EVENTS = 1 };
enum { UNDO_PIECE_FIRST = 1, UNDO_PIECE_LAST = 2 };
/* Flags of heap, overflow and index records; those of heap records include UNDO_LOGGED_FLAGS. */
enum { REC_CLR = 1, REC_PURGE = 2 };

#define COMMIT_ABORTED UINT64_MAX
enum { TS_COUNTER_BITS = 12 }; /* a timestamp has microseconds since 1970 above them */

/* ---- undo records ---- */

typedef uint64_t UndoPtr; /* chunk id << 16 | offset; 0 = none. Never reused while the database is open. */
/* The top bits of a pointer into a lane of kept records (prune.c): that it is one, and which of the two. */
#define UNDO_PTR_KEPT (UINT64_C(1) << 63)
#define UNDO_PTR_TAGS (UINT64_C(3) << 62)
enum { UNDO_CHUNK_BYTES = 65536, UNDO_LEAF = 4096, UNDO_TOP = 4096 };

typedef enum UndoType {
    UNDO_BEGIN = 1,    /* header of a transaction */
    UNDO_INSERT,       /* payload: n slots, u16 each */
    UNDO_UPDATE,       /* payload: before image (a list); aux = string bytes it reserves */
    UNDO_DELETE,       /* moved_to: where the row went, or MOVED_TO_OTHER_TABLE */
    UNDO_LOCK,         /* aux = strength; logged for prepared transactions only, with moved_to = row_lock_name */
    UNDO_INDEX_INSERT, /* payload: entries (btree_entry_next); moved_to = root; aux = its reserve of log */
    UNDO_OVERFLOW,     /* page = head of the chain as it is; aux64 = chain number; aux = its reserve of log */
    UNDO_CREATE,       /* an object */
} UndoType;
enum {
    UNDO_DEAD = 1,
    UNDO_LOCKS_BELOW = 2,
    UNDO_FOR_ALL = 4 /* txn_insert_for_all */,
    UNDO_KEPT = 8 /* a copy by prune.c */
};
/* The strength of a change, where it is not that of its type. */
enum {
    UNDO_KEEPS_KEY = 64,   /* a DELETE that is half of a move FOR NO KEY UPDATE */
    UNDO_FOR_UPDATE = 128, /* an UPDATE of a row that was locked FOR UPDATE */
};
/* What a prepared transaction needs back after a restart. */
enum { UNDO_LOGGED_FLAGS = UNDO_FOR_ALL | UNDO_KEEPS_KEY | UNDO_FOR_UPDATE };
STATIC_ASSERT((UNDO_LOGGED_FLAGS & (REC_CLR | REC_PURGE)) == 0, "they share a byte in the log");

/*
 * Immutable once appended, but for flags and prev_row, which change under the page's exclusive latch (chains) or by the
 * owner (flags UNDO_DEAD); both atomic, since readers look without that latch being theirs alone.
 */
typedef struct UndoRec {
    uint32_t len; /* with payload, multiple of 8 */
    uint8_t type;
    _Atomic uint8_t flags;
    uint16_t n; /* INSERT: slots */
    uint32_t command;
    uint32_t old_stamp;
    uint64_t txn;
    UndoPtr header;
    _Atomic uint64_t prev_row; /* next older version of the row */
    UndoPtr prev_txn;          /* record before in this transaction */
    uint64_t tid;              /* or page: see types */
    uint64_t moved_to;         /* or aux64 */
    uint64_t object;
    uint64_t object_header;
    union {
        uint64_t lsn;     /* end of its log record */
        uint64_t kept_ts; /* UNDO_KEPT: snapshots from here on see it; not above the timestamp in its header */
    };
    uint32_t aux;
    uint32_t payload_len;
} UndoRec;
STATIC_ASSERT(sizeof(UndoRec) == 96, "undo records");

typedef struct UndoHeader {
    UndoRec rec;
    _Atomic uint64_t commit_ts; /* 0 running, COMMIT_ABORTED, or when */
    uint64_t commit_lsn;        /* set before commit_ts */
    UndoPtr last, older_serial; /* likewise, if it was validated: its newest record; the header of the one before */
    uint64_t serial_place;      /* likewise: its place in the serial order (serial/README.md) */
    uint64_t gate_lsn; /* likewise; for who meets the commit: commit_lsn, or what an asynchronous one had met itself */
    _Atomic uint64_t shared_ts; /* of a distributed transaction: its mark, and before commit_ts is set its shared timestamp */
} UndoHeader;

static inline const uint8_t *undo_payload(const UndoRec *r)
{
    return (const uint8_t *)(r + 1);
}

static inline bool undo_has(const UndoRec *r, unsigned flag)
{
    return (atomic_load_explicit(&r->flags, memory_order_relaxed) & flag) != 0; /* relaxed: set before it was linked */
}

/* Does the record stand in the chains of rows? These are on one page; a kept insert may serve any of its slots. */
static inline bool undo_is_of_rows(const UndoRec *r)
{
    return r->type == UNDO_INSERT || r->type == UNDO_UPDATE || r->type == UNDO_DELETE || r->type == UNDO_LOCK;
}
static inline bool undo_is_change(const UndoRec *r)
{
    return undo_is_of_rows(r) && r->type != UNDO_LOCK;
}
static inline PageId undo_page(const UndoRec *r)
{
    return r->type == UNDO_INSERT ? (PageId){r->tid} : tid_page((Tid){r->tid});
}
static inline unsigned undo_n_slots(const UndoRec *r)
{
    return r->type != UNDO_INSERT ? 1 : r->n > 0 ? r->n : HEAP_SLOTS_MAX;
}
static inline unsigned undo_slot(const UndoRec *r, unsigned i)
{
    return r->type != UNDO_INSERT ? tid_slot((Tid){r->tid}) : r->n > 0 ? load_u16(undo_payload(r) + 2 * i) : i;
}

typedef struct UndoChunk {
    EpochNode node;
    uint64_t id;
    _Atomic(uint8_t *) data; /* NULL: in the file only */
    _Atomic uint32_t used;
    _Atomic uint32_t purged;               /* records before this offset are purged, or being purged */
    _Atomic uint32_t pins;                 /* not to be spilled: a running transaction's header is here */
    uint64_t file_slot;                    /* UINT64_MAX = none */
    bool filed;                            /* the file has it as it is; guarded by undo.mutex */
    _Atomic uint32_t patches;              /* counts the changes of records in the file */
    _Atomic(struct UndoChunk *) next;      /* in the lane */
    struct UndoChunk *lru_next, *lru_prev; /* resident, complete chunks; guarded by undo.mutex */
    bool listed;
    struct UndoArena *arena;
} UndoChunk;

typedef struct UndoArena {
    Budget budget;
    Budget *parent;
    TempFile *file;
    Epoch *epoch;
    size_t memory;            /* limit of resident bytes */
    _Atomic uint32_t retired; /* chunks whose memory waits for readers to leave */
    uint32_t fill;            /* a chunk is complete at so many bytes; tests lower it */
    Mutex mutex;              /* RANK_UNDO: ids, residency list, file slots */
    uint64_t next_id;
    UndoChunk lru;       /* sentinel */
    uint64_t file_slots; /* high water */
    VEC(uint64_t) free_slots;
    _Atomic uint64_t live_chunks;
    _Atomic uint64_t spilled;
    _Atomic(_Atomic(UndoChunk *) *) top[UNDO_TOP];
} UndoArena;

typedef enum LaneState { LANE_STOP, LANE_PURGE, LANE_PRUNED, LANE_SKIP } LaneState;

/* A stream of undo records. Written by the one transaction that leases it; purged from the start by purge. */
typedef struct UndoLane {
    struct UndoLane *next_free;
    struct UndoLane *next_all;
    _Atomic(Txn *) writer;     /* writers.h; NULL = none */
    _Atomic uint8_t use;       /* LANE_LEASED and LANE_LISTED (txn.c) */
    UndoChunk *first;          /* purge: oldest chunk */
    uint32_t purge_at;         /* purge: offset in it */
    _Atomic(UndoChunk *) last; /* writer */
    uint64_t purge_ts;         /* when the transaction that is being purged committed */
    uint8_t purge_state;       /* purge: what to do with the records up to the next header (LaneState) */
    UndoPtr tag;               /* of all pointers into it: UNDO_PTR_TAGS */
    _Atomic uint64_t running_bytes, running_rows; /* writer: what its transaction has appended, and for how many rows */
} UndoLane;

/* A place in a lane, for the thread that purges. */
typedef struct UndoCursor {
    const UndoChunk *chunk; /* NULL: the lane has none yet */
    uint32_t offset;
} UndoCursor;

/* Keeps the copy of a record that was in the file. One per thread of control; result valid until the next use. */
typedef struct UndoReader {
    Budget *budget;
    uint8_t *buf;     /* UNDO_CHUNK_BYTES, on demand */
    UndoHeader head;  /* of undo_head */
    uint64_t chunk;   /* read from last, 0 = none */
    uint32_t times;   /* so many records; from WHOLE_AFTER on buf has the whole chunk */
    uint32_t patches; /* as it was then */
} UndoReader;

STATUS undo_open(Ctx *cx, UndoArena *u, Vfs *vfs, Budget *parent, Epoch *epoch, size_t memory);
void undo_close(UndoArena *u);
/* After it an append of so many payload bytes in all (in one record) cannot fail. */
STATUS undo_reserve(Ctx *cx, UndoArena *u, UndoLane *lane, uint32_t payload_bytes);
/* Room for the record, to be filled and published; *out_ptr its address. Contiguous. */
UndoRec *undo_begin_append(UndoLane *lane, uint32_t payload_bytes, UndoPtr *out_ptr);
void undo_publish(UndoLane *lane, const UndoRec *rec);
/* Room was reserved. `commit_ts` 0: the transaction is running. */
UndoPtr undo_append_header(UndoLane *lane, TxnId txn, uint64_t commit_ts);
/* The first record that was not purged. */
UndoCursor undo_lane_start(const UndoLane *lane);
/* Steps over the end of a chunk. The record there, or 0 at the end of the lane. */
UndoPtr undo_cursor_record(UndoCursor *at);
uint64_t undo_file_used(UndoArena *u); /* bytes */
/* Gives the file's space back if no chunk is in it. */
STATUS undo_trim_file(Ctx *cx, UndoArena *u);
/* The record inside epoch_enter/leave; NULL: purged. */
STATUS undo_get(Ctx *cx, UndoArena *u, UndoReader *rd, UndoPtr ptr, const UndoRec **out_rec);
/* The same without payload: needs no memory. */
STATUS undo_head(Ctx *cx, UndoArena *u, UndoReader *rd, UndoPtr ptr, const UndoRec **out_rec);
/*
 * For who reads a lane record by record, forward or backward: brings the chunk back into memory if it was spilled, and there is room. Not
 * inside an epoch; the record's transaction must not be purged meanwhile by another thread.
 */
void undo_load(const Ctx *cx, UndoArena *u, UndoPtr ptr);
STATUS undo_set_prev(Ctx *cx, UndoArena *u, UndoPtr ptr, UndoPtr prev);
STATUS undo_set_flags(Ctx *cx, UndoArena *u, UndoPtr ptr, uint8_t flags);
STATUS undo_mark_dead(Ctx *cx, UndoArena *u, UndoPtr ptr);
/* Has purge come to the record? Then it is committed before every snapshot and its row's chain ends with it (but for locks). */
bool undo_is_purged(UndoArena *u, UndoPtr ptr);
void undo_pin(UndoArena *u, UndoPtr ptr, bool pin);
/* Purge: frees the lane's chunks before `chunk`. */
void undo_free_first(UndoArena *u, UndoLane *lane);
/* Replay: the lane's last transaction, whose header is pinned, has ended, and nobody will ask for its records: they go at once. */
void undo_rewind(UndoArena *u, UndoLane *lane, UndoPtr header);
void undo_reader_done(UndoReader *rd);
/* Is a record that undo_get gave in the reader's buffer, where the next one will overwrite it? */
static inline bool undo_is_copy(const UndoReader *rd, const UndoRec *rec)
{
    return (uintptr_t)rec - (uintptr_t)rd->buf < UNDO_CHUNK_BYTES;
}
/* Bytes used in a chunk and its successor in the lane (0 = none); false: there is no such chunk. */
bool undo_chunk_state(UndoArena *u, uint64_t id, uint32_t *out_used, uint64_t *out_next);
static inline UndoPtr undo_ptr(uint64_t chunk, uint32_t at)
{
    return chunk << 16 | at;
}

/* Y3: the log has neither the record nor its compensation. */
static inline bool undo_is_unlogged(const UndoRec *r)
{
    return r->type != UNDO_CREATE && object_is_unlogged((ObjId){r->object});
}

/* ---- version tables ---- */

/* Slots that have the same head, the record of their insert: a bit each in place of an entry. */
typedef struct SharedHead {
    UndoPtr head;
    uint32_t n;
    uint64_t slots[HEAP_WORDS_MAX];
} SharedHead;

/* The copy of a version table's entries in the spill file (versions_spill.c). */
typedef struct VersionsCopy {
    uint32_t unit; /* where its slot begins */
    uint32_t checksum;
    uint16_t n_dense;   /* heads of a dense table that were written; 0: the table is sparse */
    uint8_t size_class; /* of the slot; 0: there is none */
    bool current;       /* the entries have not changed since */
} VersionsCopy;

/*
 * Of one page, guarded by its latch (read: shared, change: exclusive). Sparse: sorted arrays of slot and head; dense: an array
 * indexed by slot once there are many. While `spilled` the arrays are in the spill file only.
 */
typedef struct PageVersions {
    BufVersions base;                           /* first: storage links it */
    struct PageVersions *mark_next, *mark_prev; /* pages with unpurged deletes; guarded by ts->marks_lock */
    ObjectRef object;
    uint32_t reserved; /* string bytes that unfinished or unpurged versions may want back */
    uint32_t n_deletes;
    uint16_t n;
    uint16_t cap;
    uint16_t queued_bytes; /* of the arrays, if the table is in the spill queue; otherwise 0 */
    _Atomic bool spilled;
    bool overdrawn; /* the arrays are charged to VersionSpill.overdraft */
    uint16_t *slots;
    UndoPtr *heads;
    UndoPtr *dense;                               /* HEAP_SLOTS_MAX entries, then slots and heads are NULL */
    SharedHead *shared;                           /* NULL = none */
    struct PageCarried *carried;                  /* locks that have followed rows here (carry.h); NULL = none */
    struct PageVersions *queue_next, *queue_prev; /* guarded by VersionSpill.mutex */
    VersionsCopy copy;
} PageVersions;

enum { VERSIONS_SIZE_CLASSES = 7 };

/* versions_spill.c */
typedef struct VersionSpill {
    size_t limit_bytes;
    uint32_t min_bytes; /* smaller arrays stay in memory; tests lower it */
    TempFile *file;
    Mutex mutex;         /* RANK_VERSION_TABLE: all below, and the loading of a table */
    PageVersions *queue; /* a ring of the tables that can be spilled, oldest first */
    size_t queued_bytes;
    uint32_t end_unit, used_units; /* of the file */
    VEC(uint32_t) free_slots[VERSIONS_SIZE_CLASSES];
    uint64_t n_spilled;
    Budget overdraft; /* has no parent: serves a load that the engine's budget refuses */
} VersionSpill;

static inline PageVersions *page_versions(const BufFrame *f)
{
    return (PageVersions *)(void *)buf_versions(f);
}
static inline bool versions_is_shared(const PageVersions *v, unsigned slot)
{
    return v->shared != NULL && (v->shared->slots[slot / 64] >> (slot % 64) & 1) != 0;
}
UndoPtr versions_head(const PageVersions *v, unsigned slot);
/* After it `n` new entries can be set without failing. Creates the table, or loads its entries. */
STATUS versions_reserve(Ctx *cx, TxnSystem *ts, BufFrame *f, ObjectRef object, unsigned n);
void versions_set(PageVersions *v, unsigned slot, UndoPtr head);
void versions_remove(PageVersions *v, unsigned slot);
/* Replaces the slot's entry by a bit, unless another head is shared already or memory is short. versions_set then needs room for it. */
void versions_share(TxnSystem *ts, PageVersions *v, unsigned slot);
/* Drops the table when nothing is left in it: no entry, no reserved bytes, no carried lock. */
void versions_trim(TxnSystem *ts, BufFrame *f);
void versions_free(TxnSystem *ts, PageVersions *v);
/* Frees the version tables of an object that nobody reads any more. Undo records may still name its pages. */
STATUS versions_discard(Ctx *cx, TxnSystem *ts, ObjectRef object);
void versions_add_delete(TxnSystem *ts, PageVersions *v);
void versions_sub_delete(TxnSystem *ts, PageVersions *v);
/* For versions_spill.c: empty arrays for v->n entries, and freeing the arrays. Neither touches the queue. */
MUST_CHECK bool versions_alloc_arrays(TxnSystem *ts, PageVersions *v, bool dense);
void versions_free_arrays(TxnSystem *ts, PageVersions *v);
static inline uint32_t versions_reserved(const BufFrame *f)
{
    const PageVersions *v = page_versions(f);
    return v != NULL ? v->reserved : 0;
}

/* ---- transactions ---- */

typedef struct PendingFree {
    ObjectRef object;
    PageId chain; /* an overflow chain of the object, or PAGE_NONE: the whole object */
    uint64_t ts;  /* of the commit; until then a FreeRule */
    uint64_t lsn;
} PendingFree;

/* When a dropped object is freed. The log does not have it: no snapshot outlasts a restart. */
typedef enum FreeRule { FREE_AT_HORIZON, FREE_AT_COMMIT, FREE_DONE } FreeRule;

typedef struct Prepared Prepared; /* prepared_int.h */
typedef struct PreparedTable {
    Mutex mutex;   /* RANK_LEAF: all below */
    U64Map by_id;  /* transaction id -> Prepared; owns them */
    U64Map by_gid; /* hash of the gid -> list of Prepared */
    size_t n_shared; /* of those with a gid, the parts of distributed transactions */
    Lsn gate;      /* end of the log when one was last prepared or ended */
} PreparedTable;

/* An address to which a row lock has followed its row (prepared_carry.c). */
typedef struct LockPlace {
    TxnId holder;
    uint64_t lock; /* row_lock_name */
    Tid tid;
} LockPlace;
typedef VEC(LockPlace) LockPlaces;

typedef enum TxnState { TXN_ACTIVE, TXN_COMMITTING, TXN_ENDED } TxnState;
typedef struct ReadSet ReadSet;
#define TXN_NO_SLOT UINT32_MAX

/* Constant while it is in TxnSystem.exports. */
typedef struct SnapshotExport {
    struct SnapshotExport *next; /* of the same transaction */
    uint64_t key;
    uint64_t snapshot;
    uint32_t database;
    bool serializable, validates, may_write, in_log_order; /* the exporter */
} SnapshotExport;

struct Txn {
    TxnSystem *ts;
    TxnState state;
    TxnIsolation isolation;
    bool read_only;
    _Atomic uint64_t committed_at; /* 0 until its commit point; for outcome.c */
    bool ended;              /* its end is published; guarded by undo_mutex */
    uint64_t snapshot;       /* 0 = none taken */
    uint64_t first_snapshot; /* above READ COMMITTED: the one of all its statements */
    ReadSet *reads;          /* NULL: it validates nothing */
    uint64_t newest_seen;    /* the newest commit whose rows a check of a constraint has seen, whatever the snapshot */
    bool changed;            /* it has done more than lock rows, even if that was rolled back since */
    uint32_t command;
    uint32_t last_command; /* the highest so far: an older statement may be underway (txn_view_swap) */
    bool met_later_command; /* txn_changed_by_later_command */
    uint32_t kept_views;   /* while there are any the slot keeps its snapshot */
    uint8_t floor_uses;    /* who needs the slot's floor (snapshot.c) */
    uint32_t fresh_depth;
    uint32_t waiting_depth; /* the fresh snapshots up to this depth read users' rows, and so wait at marks */
    uint32_t shared_floors; /* txn_hold_floor */
    bool in_log_order;      /* txn_read_in_log_order */
    bool is_shared;         /* txn_mark has begun */
    bool marks_definitions;
    uint64_t mark;      /* 0 = none */
    uint64_t shared_ts; /* txn_commit_at */
    UndoPtr awaited;    /* the header of the marked transaction at which a read has stopped with ST_RETRY */
    SnapshotExport *exports;
    TxnId id;
    UndoLane *lane;
    UndoPtr header;
    UndoPtr last;
    uint64_t undo_bytes; /* of the records from header to last; changes under undo_mutex */
    Lsn undo_from;       /* the log from here on has them all; LSN_NONE: not known. Checkpoints move it */
    uint64_t log_kept;   /* bytes of log that the last checkpoint kept for these records; changes under undo_mutex */
    uint64_t undo_wal;   /* bytes of log that are reserved for its rollback */
    uint64_t next_chain;
    uint64_t crosscheck; /* changing a row that is newer than this is 40001 (TXN_NEWER_REFUSED); 0 = none */
    U64Map retained;     /* object id -> StoreObject of the tables that it wrote overflow chains to */
    Lsn gate;
    bool async_commit;
    VEC(PendingFree) pending; /* changes under undo_mutex */
    bool pending_logged;
    Prepared *prepared; /* NULL before PREPARE; set under undo_mutex */
    bool replay_whole;  /* replay has met the checkpoint's pieces: the list of undo records is complete */
    UndoPtr
        replaced; /* replay: the newest of the list that a checkpoint's pieces are to replace, 0 = none are under way */
    UndoPtr replay_touched; /* replay: the record that was pushed last, or that the last compensation has undone */
    ChangedTables tables;   /* changes under undo_mutex */
    bool is_late;           /* a loser whose undo has not been read yet; changes under undo_mutex */
    UndoPtr unlinked_from;  /* a loser's records from here on are in no version chain; 0 = there are none */
    Lsn id_logged;          /* txn_show_id: the log up to here has its id; LSN_NONE before */
    VEC(uint8_t) notes;     /* replay/notes.c; changes under undo_mutex */
    UndoReader reader;
    UndoPtr met_header; /* the committed writer met last: large changes are read row by row */
    uint64_t met_ts, met_shared_ts;
    Lsn met_lsn;
    ObjId for_all; /* the table of txn_insert_for_all, 0 = none */
    PageId filled; /* the page that its last new row went to */
    void *note;    /* for commit_hook */
    Lsn last_lsn;  /* the end of its newest record that has undo */
    struct Deferred *deferred; /* index entries that are still to be inserted; NULL = none */
    bool has_events; /* txn_mark_events */
    CommitNote events;
    /* From here on not zeroed at the begin. These stay from one transaction of a session to the next (txn_begin_next): */
    Txn **home;    /* where it goes when it has ended; NULL = it is freed */
    uint32_t slot; /* of the snapshot array; TXN_NO_SLOT for one that was replayed */
    UndoLane *last_lane; /* NULL = none; another transaction may have it now */
    uint8_t *buf;        /* HEAP_DATA_MAX bytes for building changes, and as many for images */
    HeapInsert *insert;
    /*
     * Held while a log record and its undo record are made, so that a checkpoint dumps a transaction's undo as of one
     * LSN. RANK_TXN_UNDO. Never held over a wait for another transaction.
     */
    Mutex undo_mutex;
    LockOwner locks;
    StoreOp commit_op; /* filled by the commit */
};

/* Its owner may read at `ts`, and at any timestamp from `floor` on; 0 = none. */
typedef struct SnapshotSlot {
    _Alignas(CACHE_LINE_BYTES) _Atomic uint64_t ts;
    _Atomic uint64_t floor;
    _Atomic uint64_t fresh;    /* a floor of its snapshots by txn_fresh_begin */
    _Atomic bool validates;    /* it will look at every commit since `ts` */
    _Atomic bool numbering;    /* it is taking an id, and is not yet in the list of running writers */
    _Atomic uint64_t next_txn; /* of the system when the snapshot was taken */
    int32_t pid;               /* guarded by ts->mutex, as next_free */
    uint32_t next_free;
} SnapshotSlot;

/* A deleted row that no snapshot sees (dead_rows.c). */
typedef struct DeadRow {
    ObjectRef table;
    Tid tid;       /* its generation is not to be believed */
    UndoPtr ptr;   /* the record of its delete, 0 when found by a sweep */
    Ts deleted_at; /* TS_NONE: not known */
    uint8_t state; /* while it is being freed */
} DeadRow;
typedef VEC(DeadRow) DeadRows;

/* cold_rows.c; guarded by purge_mutex. */
enum { COLD_WAIT_US = 5000000 };
typedef struct ColdRows {
    DeadRows rows;
    U64Map misses;     /* by table: how often the page of a dead row had left the pool */
    int64_t wait_us;   /* the lag of purge up to which they wait; tests change it */
    bool ignores_pool; /* for tests: no page counts as resident */
} ColdRows;

typedef struct SweepPage {
    ObjectRef object;
    PageId page;
} SweepPage;

/* prune.c; guarded by purge_mutex. */
typedef struct Pruning {
    UndoLane *lanes[2]; /* of kept records; the one that is not current is being emptied */
    bool current;
    uint64_t complete_to; /* no other lane has a commit up to here */
    uint64_t lasting_bytes,
        passing_bytes; /* copied since the last compaction: by it or for the oldest snapshot, and for others */
} Pruning;

/* horizon.c; guarded by purge_mutex, but for the atomics. */
typedef struct Cancelling {
    _Atomic uint64_t revoked; /* follows oldest_valid when the readers of that moment have left the epoch */
    _Atomic uint64_t awaited; /* what `grace` is to make of it; 0: `grace` is free */
    EpochNode grace;
    int64_t since_us;        /* a limit has been passed since then; */
    uint64_t published_then; /* 0: it has not */
} Cancelling;

enum { RANGE_SLOTS = 64, UNDOERS_MAX = 4 };

/* The dead ranges of one index (dead_ranges.c). */
typedef struct RangeSlot {
    Mutex mutex;            /* RANK_LEAF: all below */
    _Atomic uint64_t index; /* its object; 0 = none */
    uint64_t used_ts;
    struct IndexRanges *ranges;
} RangeSlot;

typedef struct DeadRanges {
    _Atomic uint64_t taken; /* a bit for each slot; every insert into an index reads it */
    uint32_t learn_least;   /* entries of a range; tests lower it */
    RangeSlot slots[RANGE_SLOTS];
} DeadRanges;

/* A thread for one rollback in the background (give_up.c). */
typedef struct Undoer {
    _Atomic bool is_claimed; /* a session is handing over; it alone touches `thread` */
    _Atomic bool is_busy;
    _Atomic uint64_t id; /* of the transaction; it stays when that has ended */
    Txn *txn;
    OsThread *thread;
} Undoer;

/* shared/count.c, shared/hold.c, shared/marks.c */
typedef struct SharedCount {
    uint64_t wanted;          /* the highest ceiling that may be in the log; guarded by commit_lock, as the next two */
    uint64_t logged;          /* the highest that this engine has appended, */
    Lsn logged_end;           /* and where */
    _Atomic uint64_t durable; /* one that is known to be durable */
    _Atomic uint32_t n_decided; /* counts the ends of marks; waiters park on it */
    _Atomic uint32_t n_waiting;
    _Atomic uint32_t n_defining; /* marked transactions that have changed definitions */
    _Atomic uint32_t n_marked;
    _Atomic uint32_t n_aligning; /* callers of txn_align that delay new marks */
    _Atomic uint32_t n_holds;    /* of commits, which park on it */
    int64_t clock_offset_us;
} SharedCount;
void marks_wake(SharedCount *c); /* Those who wait for marks or parts look again. */
STATUS commit_hold_wait(Ctx *cx, TxnSystem *ts);

typedef struct ReadSetList {
    ReadSet *oldest, *newest;
} ReadSetList;

/* serial/readers.c */
typedef struct SerialReaders {
    bool are_known;         /* txn_allow_reordering; without it the rest is unused */
    _Atomic uint64_t floor; /* no transaction takes a place at or below it */
    ReadSetList running;    /* by snapshot */
    ReadSetList ended;      /* by ReadSet.ended_at */
    size_t ended_bytes;
} SerialReaders;

struct TxnSystem {
    struct { /* What every first write changes, on one cache line. */
        _Alignas(CACHE_LINE_BYTES) Mutex mutex; /* RANK_TXN_LIST: running writers, lanes, free slots */
        _Atomic uint64_t next_txn;
    };
    struct { /* What every commit changes, on another. */
        _Alignas(CACHE_LINE_BYTES) SpinLock commit_lock; /* RANK_COMMIT: the order of commits */
        _Atomic uint64_t published;        /* newest commit timestamp */
        _Atomic uint64_t commits;          /* changes under commit_lock */
        _Atomic uint64_t unpurged;
    };
    Budget *budget;
    Budget versions_budget;
    VersionSpill spill;
    Log *log;
    Vfs *vfs;
    Store *store;
    struct Replayer *replayer; /* replay/replay_int.h; NULL for a single server */
    TxnConfig config;
    TxnHooks hooks;
    _Atomic bool versions_crowded; /* version tables are to be spilled; every fix of a table page reads it */
    _Atomic uint64_t oldest_valid; /* older snapshots are cancelled */
    _Atomic uint64_t pruned_to;    /* a snapshot from here on sees all kept records */
    LockManager *locks;
    Epoch *epoch; /* of undo chunks */
    UndoArena undo;
    _Atomic bool writers_are_open; /* writers.h */
    UndoLane *all_lanes;
    UndoLane *free_lanes;
    SnapshotSlot *slots; /* addresses for config.transactions_capacity: they are read without a lock */
    uint32_t n_slots;
    uint32_t free_slot;
    _Atomic uint32_t slots_top; /* no slot at or above it was ever taken */
    Mutex serial_mutex;             /* RANK_VALIDATION: changes of the next three */
    _Atomic(UndoPtr) newest_serial; /* header of the newest commit that was validated */
    ReadSet *prepared_reads;
    SerialReaders readers;
    TxnCommitHook *commit_hook;
    CommitQueue commit_queue;
    SpinLock marks_lock; /* RANK_VERSION_TABLE: the map and the two lists below */
    U64Map deleted_rows; /* object id -> the sum of n_deletes over its pages, unless that is 0 */
    PageVersions *marks;
    struct PageCarried *carried; /* a ring of the pages with carried locks */
    size_t n_carried;
    Mutex free_mutex;    /* RANK_FREE: a free's record and its leaving `pending` or `sweep` are one for checkpoints */
    Mutex pending_mutex; /* RANK_PENDING: pending */
    VEC(PendingFree) pending; /* a queue; its head: */
    size_t pending_head;
    size_t pending_passed;   /* so many from the head on are not FREE_AT_COMMIT */
    size_t pending_promised; /* places that commits in progress will take */
    U64Map pending_objects;  /* those that wait to be freed as a whole -> FreeRule */
    U64Map pending_chains;   /* during replay: place in `pending` */
    VEC(PendingFree) stated; /* during replay: what the records of a checkpoint's state have brought so far */
    DeadRows dead;           /* purge_mutex */
    VEC(SweepPage) sweep;    /* pages with delete marks that no version table knows of (sweep.c) */
    size_t sweep_done,
        sweep_end;      /* those before the first are swept, those from the second on wait for the next start */
    U64Map sweep_index; /* hash of a SweepPage -> its place in sweep, not below sweep_end */
    Mutex purge_mutex;  /* RANK_PURGE: one pass at a time */
    PurgePace pace;
    ColdRows cold;
    WaitingRows waiting;
    Pruning pruning;
    Cancelling cancelling;
    Mutex export_mutex; /* RANK_LEAF: the next two */
    U64Map exports;     /* key -> SnapshotExport */
    uint32_t n_exported;
    _Atomic bool purge_ready; /* hooks may be called */
    PreparedTable prepared;
    U64Map replayed_places; /* during recovery: page and slot -> its list of places */
    LockPlaces places;      /* while opening and closing, when version tables do not have them; guarded by free_mutex */
    bool recovering;
    bool abandoned; /* a rollback failed: no clean stop */
    U64Map replay;  /* txn id -> Txn* during recovery */
    U64Map unfinished; /* during recovery: ids of the transactions that the log does not end */
    Losers losers;
    _Atomic uint32_t kept_log_ratio; /* bytes of log that are kept for a byte of undo (undo_stays); tests raise it */
    Mutex job_mutex;
    Cond job_cond;
    bool stop;
    _Atomic int64_t purge_until_us; /* monotonic; 0 until txn_close */
    OsThread *purge_thread;
    struct Freezer *freezer; /* freeze.c; NULL without background threads */
    _Atomic int64_t freeze_delay_us;
    _Atomic uint64_t aborts, purged, stale_tids, version_tables, missing_entries, index_sweeps;
    Outcomes outcomes;
    _Atomic uint32_t n_deferring; /* transactions with deferred entries */
    /* Tests lower these three. */
    uint32_t sweep_rows;        /* dead rows for each page of an index, from which on purge reads it through */
    uint64_t sorted_undo_bytes; /* of undo, from which on a rollback sorts index entries, */
    uint64_t give_up_bytes;     /* and goes to the background */
    _Atomic bool undoers_stop;
    Undoer undoers[UNDOERS_MAX];
    DeadRanges ranges;
    SharedCount shared;
    /* For readers that leave pages unread (table_versions.c): */
    _Atomic bool deletes_have_versions;            /* the sweep list is known to be empty */
    VersionedPages versioned;
    LearntGrowth learnt_growth;
    struct CtidWatches *watches;
};

struct TxnTable {
    TxnSystem *ts;
    StoreObject *object;
    ObjectRef ref;
    HeapTable heap;
    uint64_t database, relation; /* in lock tags */
    const char *name;            /* NULL = it has none */
    uint64_t uncompressed[HEAP_COLUMNS_MAX / 64 + 1]; /* a bit for each physical column */
};

/* The memory in which purge, or one rollback, collects rows or index entries to change them in order. */
static inline size_t txn_batch_bytes(const TxnSystem *ts)
{
    const size_t least = 2 * BTREE_RUN_BYTES, most = (size_t)128 << 20, share = ts->config.version_table_bytes / 16;
    return share < least ? least : share > most ? most : share;
}

/* The least timestamp that the clock suggests for a commit or a mark. */
static inline uint64_t txn_clock(const TxnSystem *ts)
{
    return (uint64_t)(os_wall_us() + ts->shared.clock_offset_us) << TS_COUNTER_BITS;
}

/* Does the snapshot in use see distributed transactions from their arrival on (shared/README.md)? Those of the catalogs do. */
static inline bool reads_in_log_order(const Txn *t)
{
    return t->in_log_order || t->fresh_depth > t->waiting_depth;
}

static inline void note_commit_seen(Txn *t, uint64_t commit_ts)
{
    t->newest_seen = commit_ts > t->newest_seen ? commit_ts : t->newest_seen;
}

/* shared/count.c */
STATUS ceiling_checkpoint(Ctx *cx, TxnSystem *ts); /* before the state, which has what is published */
STATUS ceiling_replay(void *ts, Ctx *cx, const WalRecord *rec);
void ceiling_take_over(TxnSystem *ts); /* after recovery or promotion, before the first commit */

/* shared/marks.c */
void mark_end(Txn *t);      /* after its commit point */
void mark_withdraw(Txn *t); /* before its rollback */
void mark_put(StrBuf *state, Txn *t);
STATUS mark_restore(Ctx *cx, Txn *t, Str section);
/* Waits for the transaction of t->awaited. No latch is held. */
STATUS mark_wait(Ctx *cx, Txn *t);

/* txn.c */
UndoHeader *txn_header(Txn *t); /* of a running writer */
/* ctx_nomem for what grows with the size of a transaction and cannot spill: the hint names memory_limit. */
STATUS txn_too_large(Ctx *cx, size_t bytes);
STATUS txn_new(Ctx *cx, TxnSystem *ts, int pid, Txn **out_txn);
STATUS txn_new_replayed(Ctx *cx, TxnSystem *ts, Txn **out_txn); /* it takes no session's slot */
void txn_free(Txn *t);
STATUS lane_new(Ctx *cx, TxnSystem *ts, UndoLane **out_lane);
/* Assigns id, lane and header if there are none yet. */
STATUS txn_start_writing(Ctx *cx, Txn *t, TxnId id);
void txn_end_writing(Txn *t, uint64_t commit_ts, Lsn lsn);
/* The same in replay, where no page has a version table: its undo goes too. */
void txn_end_replayed(Txn *t);
/*
 * The two ends on a follower, where readers may meet the transaction's records. `t` is NULL if it has none, and is left for txn_free.
 * With `has_events` a place in the commit queue was promised.
 */
void txn_publish_replayed(TxnSystem *ts, Txn *t, const QueuedCommit *commit, bool has_events);
void txn_abort_replayed(TxnSystem *ts, Txn *t, TxnId id);
void txn_abandon(Txn *t);
/*
 * Moves a writer with its locks into a frame that belongs to no session and has no snapshot; the old one is free for the session's next
 * transaction. After a failure nothing has changed.
 */
STATUS txn_detach(Ctx *cx, Txn **io_txn);
uint64_t txn_commit_wal_bytes(const Txn *t); /* the most that its commit appends to the log */
/* Logs pending frees of a running transaction; the first record takes back what was logged before. */
STATUS log_pending(Ctx *cx, Txn *t, bool is_undo);

/* snapshot.c, snapshot_export.c */
/* Makes it the transaction's snapshot. Something else keeps purge away from it during the call. */
void snapshot_hold(Txn *t, uint64_t snapshot);
void snapshot_take(Txn *t); /* of now */
/* The newest commit timestamp, at which the statement may read from now on. */
uint64_t snapshot_now(Txn *t);
/* The transaction reads no more. */
void snapshots_end(Txn *t);
void snapshot_exports_end(Txn *t);
STATUS snapshot_too_old(Ctx *cx, const TxnSystem *ts, uint64_t snapshot);
/* Before reading at a timestamp (0: at none), inside the epoch: O1 of horizon.c. */
MUST_CHECK static inline Status snapshot_valid(Ctx *cx, const TxnSystem *ts, uint64_t snapshot)
{
    bool cancelled = snapshot < atomic_load_explicit(&ts->oldest_valid, memory_order_seq_cst) && snapshot != 0;
    return UNLIKELY(cancelled) ? snapshot_too_old(cx, ts, snapshot) : ST_OK;
}
/* Does the snapshot see this record and all below it, as the pointer alone tells? Saves young readers the file (P3 of prune.c). */
static inline bool snapshot_sees_kept(const TxnSystem *ts, uint64_t snapshot, UndoPtr ptr)
{
    return (ptr & UNDO_PTR_KEPT) != 0 && snapshot >= atomic_load_explicit(&ts->pruned_to, memory_order_relaxed);
}

/* chain.c: is a version visible, may a row be changed */
typedef enum Seen { SEEN_VISIBLE, SEEN_INVISIBLE } Seen;
/*
 * Whether the writer of a record is visible to a snapshot of the transaction. Raises the gate. ST_RETRY, without an error: the writer is
 * marked at or below the snapshot; the caller unlatches and calls mark_wait.
 */
STATUS chain_writer(Ctx *cx, Txn *t, const UndoRec *rec, uint64_t snapshot, Seen *out_seen);
/*
 * Commit timestamp of a record's transaction: 0 running, COMMIT_ABORTED; 1 when it is purged (visible to all). *out_lsn: its gate_lsn.
 * A commit that this returns is published (T4): it may wait for commit_lock.
 */
STATUS chain_commit_ts(Ctx *cx, TxnSystem *ts, UndoReader *rd, UndoPtr header, uint64_t *out_ts, Lsn *out_lsn);
/* The same with all that the header says. */
typedef struct WriterEnd {
    uint64_t ts;
    uint64_t shared_ts; /* UndoHeader */
    Lsn lsn, gate;
} WriterEnd;
STATUS chain_writer_end(Ctx *cx, TxnSystem *ts, UndoReader *rd, UndoPtr header, WriterEnd *out_end);
/* From where on snapshots see a record, unless they read in log order. 0 and COMMIT_ABORTED as above. */
static inline uint64_t chain_seen_from(const UndoRec *r, const WriterEnd *end)
{
    return undo_has(r, UNDO_KEPT) ? r->kept_ts : end->ts != 0 && end->shared_ts != 0 ? end->shared_ts : end->ts;
}
enum { MOVED_TO_OTHER_TABLE = 1 }; /* no row has this address: page 0 belongs to no table */
typedef enum ChainVerdict {
    CHAIN_FREE,
    CHAIN_WAIT,
    CHAIN_CHANGED, /* in place, by a commit that the statement does not see */
    CHAIN_MOVED,   /* likewise, to moved_to */
    CHAIN_PASSED,  /* moved too, but the request is for KEY SHARE and the key is the same */
    CHAIN_GONE,
    CHAIN_SELF
} ChainVerdict;
typedef struct ChainCheck {
    ChainVerdict verdict;
    TxnId wait_for;
    UndoPtr wait_record; /* the lock or change that is in the way */
    Tid moved_to;
    bool leaving;       /* a running transaction has moved the row to moved_to and kept its key */
    bool foreign_locks; /* running lock-only holders are in the chain */
    bool deleted_after; /* GONE: by a commit that the statement does not see */
    bool left_table;    /* and that change moved the row to another partition */
    bool by_later;      /* SELF: by a later command than the one underway */
    uint8_t held;       /* a bit for each strength in which this transaction has locked or changed the row */
    UndoPtr keep;       /* first entry worth keeping below a new one */
} ChainCheck;
STATUS chain_check(Ctx *cx, Txn *t, const BufFrame *f, const HeapPage *p, unsigned slot, TxnRowLock strength,
                   uint64_t seen, ChainCheck *out);
/* Whose the record is; TXN_NONE: it was rolled back, or its transaction has ended. Inside an epoch. */
STATUS chain_holder(Ctx *cx, TxnSystem *ts, UndoPtr record, TxnId *out_holder);
/* Waits until that is so of a record (or the header) of transaction `id`; may return earlier. No latch held. */
STATUS wait_for_writer(Ctx *cx, Txn *t, TxnId id, UndoPtr record);
/* What the record points to now: those below it may leave the chain until its page is latched. Inside an epoch. */
STATUS chain_below(Ctx *cx, TxnSystem *ts, UndoPtr ptr, UndoPtr *out_prev);
STATUS chain_needed(Ctx *cx, TxnSystem *ts, UndoReader *rd, UndoPtr ptr, uint64_t horizon, Lsn durable,
                    bool *out_needed);
/* Takes one record out of the row's chain (head or middle). */
STATUS chain_unlink(Ctx *cx, TxnSystem *ts, UndoReader *rd, BufFrame *f, unsigned slot, UndoPtr ptr, UndoPtr prev);

/* insert.c */
/* txn_insert, but for the counting: also of a row that moves. */
STATUS insert_version(Ctx *cx, Txn *t, TxnTable *tb, const HeapShape *shape, const HeapValue *row, Tid *out_tid);
/* Logs heap_relayout_build's change of the latched page, if there is one, and opens the page again. It uses t->buf. */
bool page_lay_out_again(Txn *t, StoreOp *op, BufFrame *f, const HeapShape *shape, unsigned capacity, HeapPage *io_page);
/* Is the value a string that would fit its row, but is long and shrinks so well that it should be stored compressed? */
bool overflow_pays(Ctx *cx, const TxnTable *tb, const HeapLayout *l, unsigned column, const HeapValue *value);
/* Stores a long value of a physical column (HEAP_COLUMNS_MAX: of none) and makes it a reference. */
STATUS overflow_store(Ctx *cx, Txn *t, TxnTable *tb, unsigned column, HeapValue *io_value);
void overflow_release_tables(Txn *t); /* those that overflow_store kept open for a rollback */
/* Of a latched table page. */
HeapSpace space_after_free(BufFrame *f);
/* With no latch held. *io_open: NULL, or the table of the call before; the caller closes it in the end. */
void space_offer(Ctx *cx, TxnSystem *ts, ObjectRef table, HeapSpace space, StoreObject **io_open);

/* undo_walk.c; for the transaction's own thread, or under its undo_mutex */
typedef struct UndoWalk {
    const Txn *t;
    uint64_t chunk;
    uint32_t at;
    UndoPtr ptr; /* of the record given last */
    UndoReader reader;
} UndoWalk;
UndoWalk undo_walk(const Txn *t);
/* Copies the next record that was not undone, without prev_row, to a place of UNDO_CHUNK_BYTES such as Txn.buf. ST_END: there is none. */
STATUS undo_walk_next(Ctx *cx, UndoWalk *w, UndoRec *out_rec);
void undo_walk_done(UndoWalk *w);

/* rollback.c */
/* The log that undoing one record appends: an insert of `n` rows, an update with a before image of so many bytes, a delete. */
uint32_t rollback_insert_bytes(uint32_t n);
uint32_t rollback_update_bytes(uint32_t image_bytes);
uint32_t rollback_delete_bytes(void);
uint32_t rollback_reserve_of(const UndoRec *r);
/* Admission has reserved the worst case, `admitted` bytes, for undoing an operation. The transaction keeps the `needed` ones. */
void rollback_keep_reserve(Txn *t, uint32_t admitted, uint32_t needed);
STATUS rollback_to(Ctx *cx, Txn *t, UndoPtr until);
STATUS rollback_all(Ctx *cx, Txn *t); /* with the record that says so */

/*
 * txn_abort for a thread in the background: whoever waits for a row goes on as soon as that is free. False: *stop was set first, and
 * the transaction is still a running writer. A failure stops the engine.
 */
bool abort_unless_stopped(Ctx *cx, Txn *t, const _Atomic bool *stop);

/* give_up.c */
bool is_given_up(TxnSystem *ts, TxnId id); /* is it, or was it lately, rolled back in the background? */
bool undoers_are_busy(TxnSystem *ts);
STATUS undoers_wait(Ctx *cx, TxnSystem *ts); /* for the rollbacks that run now */
/* Without `finish` transactions may be left in Undoer.txn. */
void undoers_stop(TxnSystem *ts, bool finish);

/* deferred.c; t->deferred is not NULL */
void deferred_drop(Txn *t);
void deferred_roll_back(Txn *t, UndoPtr until);

/* dead_ranges.c */
void dead_ranges_init(TxnSystem *ts);
void dead_ranges_done(TxnSystem *ts);
/* After each insert into an index, with no latch held; `entries` as btree_insert has written them. */
void dead_ranges_cut(TxnSystem *ts, const BTree *index, BTreeBytes entries);
void dead_ranges_expire(TxnSystem *ts, uint64_t horizon); /* purge has removed the rows deleted up to there */

/* record.c: appending undo records */
typedef struct UndoNew {
    UndoType type;
    uint32_t payload_len;
    const void *payload;
    uint32_t old_stamp, aux;
    uint16_t n;
    uint8_t flags;
    UndoPtr prev_row;
    uint64_t tid, moved_to;
    ObjectRef object;
    Lsn lsn;
} UndoNew;
/* Room was reserved. Links it into the transaction; returns its address. */
UndoPtr undo_push(Txn *t, const UndoNew *n);

/* pending.c; _reserve, _put, _commit, _count and object_pending: under pending_mutex */
STATUS pending_reserve(Ctx *cx, TxnSystem *ts, size_t n);
STATUS pending_promise(Ctx *cx, TxnSystem *ts, size_t n); /* room that others cannot take, until _unpromise */
void pending_unpromise(TxnSystem *ts, size_t n);
void pending_put(TxnSystem *ts, PendingFree f);
void pending_commit(TxnSystem *ts, PendingFree f, uint64_t commit_ts, Lsn lsn); /* puts in a free of Txn.pending */
size_t pending_count(const TxnSystem *ts);
bool object_pending(TxnSystem *ts, ObjectRef object); /* is it waiting to be freed as a whole? */
/* The next free whose commit is visible to all and durable; it stays until pending_pop. */
bool pending_due(TxnSystem *ts, uint64_t horizon, Lsn durable, PendingFree *out);
void pending_pop(TxnSystem *ts);
/* The next object with FREE_AT_COMMIT, if its commit is durable and not above `limit`. It stays so until pending_set_rule. */
bool pending_due_early(TxnSystem *ts, uint64_t limit, Lsn durable, PendingFree *out);
void pending_set_rule(TxnSystem *ts, ObjectRef object, FreeRule rule);
void pending_clear(TxnSystem *ts);
STATUS pending_replay_reserve(Ctx *cx, TxnSystem *ts, size_t n); /* then so many calls of the next cannot fail */
STATUS pending_replay(Ctx *cx, TxnSystem *ts, PendingFree f);
void pending_chain_gone(TxnSystem *ts, PageId chain);

/* purge_job.c */
void purge_main(void *ts);
/* For txn_close: ends the thread and, with `last_pass`, purges. Purge is interrupted after config.last_purge_us. */
void purge_stop(TxnSystem *ts, bool last_pass);

/* purge.c */
STATUS drop_entry(Ctx *cx, TxnSystem *ts, ObjectRef table, PageId page, unsigned slot, UndoPtr ptr);

/* sweep.c; under free_mutex, or with no other thread running */
void sweep_add(TxnSystem *ts, ObjectRef object, PageId page, bool *out_failed);

/* recover.c and checkpoint.c */
enum { STATE_HEAD_BYTES = 24 }; /* of a checkpoint's state record */
void recover_register(TxnSystem *ts, StoreRegistry *r);
/* Must replay keep the undo of this transaction? */
bool recover_may_lose(const TxnSystem *ts, TxnId id);
/* The transaction as replay has rebuilt it; it begins here if it is new. A checkpoint's pieces that are not whole are dropped. */
STATUS recover_txn(Ctx *cx, TxnSystem *ts, TxnId id, Txn **out_txn);
void recover_note_id(TxnSystem *ts, TxnId id); /* it is in the log, and is not given out again */
Status recover_bad_record(Ctx *cx, const WalRecord *rec);
void recover_drop_lists(TxnSystem *ts); /* those that only replay needs */
/* Reads the undo of the late losers from the log. It may be called again after a failure. */
STATUS recover_rebuild_late(Ctx *cx, TxnSystem *ts);
STATUS recover_redo_done(void *arg, Ctx *cx);
STATUS recover_checkpoint(void *arg, Ctx *cx, Lsn begin, Lsn *out_needed);
/* Appends a record that changes no page. `is_undo` as in OpNeed. */
STATUS log_record(Ctx *cx, TxnSystem *ts, bool is_undo, uint8_t type, uint8_t flags, TxnId txn, const void *body,
                  uint32_t len);
STATUS log_row_locks(Ctx *cx, Txn *t); /* undo_mutex is held */

/* Body prefix of heap records: whose table. */
enum { OBJECT_BODY_BYTES = 16 };
static inline void put_object(uint8_t *at, ObjectRef ref)
{
    store_u64(at, ref.id.v);
    store_u64(at + 8, ref.header.v);
}
static inline ObjectRef get_object(const uint8_t *at)
{
    return (ObjectRef){{load_u64(at)}, {load_u64(at + 8)}};
}

typedef struct TxnOpening {
    bool create;
    const struct ReplayHooks *replay; /* NULL: it is no follower */
    /* May be NULL. Called after redo and before the threads of this module start, so it may set any field. */
    void (*tune)(const void *arg, TxnSystem *ts);
    const void *arg;
} TxnOpening;
STATUS txn_open_tuned(Ctx *cx, Vfs *vfs, Budget *budget, Log *log, const StoreConfig *store, const TxnConfig *config,
                      const TxnHooks *hooks, const TxnOpening *how, TxnSystem **out_system);

#endif
