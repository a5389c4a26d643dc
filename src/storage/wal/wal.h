/*
 * storage/wal/wal.h: the write-ahead log as an object of its own.
 *
 * A Wal has the ring, the segment files and the flusher, and knows nothing of pages, checkpoints or the control file. It
 * has no pointer to a Store: it reports to a WalOwner, which can be exchanged, so a log can be read without a store and
 * can outlive one. The functions of storage.h that take a Store pass on to these (store_wal.c).
 *
 * Life: wal_new; set `files.uuid` and `files.segment_bytes`; wal_open; then wal_create, or wal_scan with find_end,
 * wal_set_position and wal_start_append; wal_start_flusher; ...; wal_stop_flusher; wal_free. wal_scan alone needs no wal_open.
 *
 * On a node of a cluster an EntryLog owns the Wal and writes its files (entries/), and `entries` is set. The functions that
 * flush, scan, recycle or switch segments then pass on to it, so the store's code is the same for both.
 */
#ifndef RDB_STORAGE_WAL_WAL_H
#define RDB_STORAGE_WAL_WAL_H

#include "base/cache.h"
#include "base/map.h"
#include "storage/storage.h"
#include "storage/wal/lease.h"
#include "storage/wal_format.h"

enum { WAL_SLOTS = 32 };
#define WAL_SLOT_IDLE UINT64_MAX

/* A place in the files of the log. */
typedef struct WalPlace {
    uint64_t segment, offset;
} WalPlace;

/* A segment in use, and the LSN at which it begins. */
typedef struct WalLive {
    uint64_t number;
    Lsn first_lsn;
} WalLive;

/* Where the files of a log are, and what their headers must say. All that reading blocks needs. */
typedef struct WalFiles {
    Vfs *vfs; /* they are in its directory "wal" */
    Budget *budget;
    uint8_t uuid[16];
    uint64_t segment_bytes;
} WalFiles;

/* The callbacks of the log's present owner. Each function may be NULL. */
typedef struct WalOwner {
    void *arg;
    void (*synced_locked)(void *arg);                    /* before the durable LSN rises; under flush_mutex */
    void (*failing_locked)(void *arg, const Error *err); /* once, before anybody learns of the failure; under a lock */
    void (*failed)(void *arg);                           /* once, after that, under no lock */
    void (*segment_started)(void *arg);                  /* a spare segment was used up; under no lock */
} WalOwner;

typedef struct Wal {
    struct WalSlot {
        alignas(CACHE_LINE_BYTES) _Atomic uint64_t start;
        _Atomic uint64_t records; /* written by whose slot it is */
    } slots[WAL_SLOTS];
    Leases ring_leases; /* of `admitted` */
    Leases undo_leases; /* of `undo_reserved` */
    struct {
        alignas(CACHE_LINE_BYTES) _Atomic uint64_t
            reserved; /* end of what has been handed out; every record writes this line */
    };

    WalFiles files;
    Log *log;
    Keyring *keyring;         /* borrowed; NULL: blocks are clear */
    WalOwner owner;           /* changes only while no flusher runs */
    struct EntryLog *entries; /* NULL on a single server */
    bool direct_io;
    bool starts_small;            /* its first segment is allocated in steps (wal_grow.c) */
    WalPlace marked;              /* the log is known to have been durable up to here; zero if nothing is known */
    _Atomic uint64_t cycle_bytes; /* of log between two checkpoints: at most so much is in spare segments */
    _Atomic int64_t period_us;    /* of wal_trim.c; 0 = a period has no end */
    _Atomic int64_t soon_us;      /* the longest time from wal_ask_soon to the start of a flush */
    OsThread *flusher;
    _Atomic bool has_flusher; /* otherwise whoever waits flushes */
    _Atomic bool impatient;   /* the flusher no longer waits for disk space */
    _Atomic bool failed;      /* final; set under flush_mutex, after `error` */
    _Atomic bool failure_told;
    Error error;

    uint8_t *ring;
    uint64_t ring_bytes;       /* power of two */
    _Atomic uint64_t admitted; /* reserved + what open operations may still reserve + leases */
    _Atomic uint64_t written;  /* everything below left the ring */
    _Atomic uint64_t durable;
    _Atomic uint64_t requested;      /* somebody waits for this */
    _Atomic uint64_t requested_soon; /* nobody waits, but it is not to stay in memory */
    _Atomic bool flusher_rests;      /* the flusher sleeps without a timeout; wake it for requested_soon */
    _Atomic bool forcing;            /* a lone flush is underway; a hint, flush_mutex is what excludes */
    _Atomic uint64_t undo_reserved;  /* bytes promised to rollbacks + leases */
    SpinLock recall_lock;            /* RANK_LEAF: a recall returns only when the counters show earlier ones too */

    Mutex flush_mutex;        /* RANK_WAL_FLUSH: one flush at a time; file position, chain, buffer */
    File *file;               /* current segment */
    _Atomic uint64_t segment; /* its number */
    uint64_t file_pos;        /* next block goes here */
    uint64_t chain;
    uint32_t incarnation;
    uint8_t *block;                 /* aligned buffer */
    _Atomic uint64_t writes, syncs; /* changed under flush_mutex */
    uint64_t being_wiped;           /* number of the spare segment that wal_wipe_spare writes to, or 0 */
    uint64_t opened_at;             /* where the log ended when the store was opened */

    Mutex wait_mutex; /* RANK_WAL_WAIT: waiters, stop_flusher */
    Cond durable_cond;
    Cond flusher_cond;
    void (*on_request)(void *arg); /* called in place of waking the flusher; may be NULL */
    void *on_request_arg;
    Cond room_cond; /* ring space or frames came free */
    _Atomic uint32_t room_waiters;
    WalWaiter *waiters; /* ascending by lsn */
    WalWaiter *waiters_tail;
    bool stop_flusher;
    bool closing;                /* nothing more becomes durable */
    VEC(WalLive) live;           /* segments with log in use, ascending; guarded by segment_mutex */
    Mutex segment_mutex;         /* RANK_WAL_SEGMENT: held for a few instructions */
    _Atomic uint64_t disk_bytes; /* free in the current and the prepared segments */
    _Atomic uint64_t hole_bytes; /* not allocated at the end of the current segment; changes under prepare_mutex */
    _Atomic bool space_wanted;   /* an operation was refused for lack of log space */
    _Atomic bool kept_released;  /* wal_release_kept asks for a checkpoint */
    _Atomic bool trims;          /* wal_start_trimming was called */
    /* The periods of wal_trim.c. Only the page writer changes them. */
    _Atomic uint64_t recent_segment; /* current when the period before began; 0 = there was none */
    uint64_t period_segment;         /* current when this period began; 0 = none has */
    int64_t period_began_us;
    /* RANK_WAL_PREPARE: one prepares or recycles segments at a time, which takes a while. */
    Mutex prepare_mutex;
    uint8_t *zeros;                  /* what new segments are filled with; never written, so never resident */
    _Atomic uint64_t newest_segment; /* highest number that exists on disk, prepared; changes under prepare_mutex */
    _Atomic uint64_t segments_added, segments_removed, segments_recycled; /* they change under prepare_mutex */
    uint64_t recycle_from; /* segments below this number are removed, not recycled; guarded by prepare_mutex */
    int64_t full_until_us; /* the disk was full: not tried again before; guarded by prepare_mutex */
} Wal;

/* wal_life.c */
/* Allocates a Wal. It touches no file. */
STATUS wal_new(Ctx *cx, Vfs *vfs, Budget *budget, Log *log, Wal **out_wal);
/* Allocates the ring and the write buffers, and creates the directory "wal". `ring_bytes` is a power of two. */
STATUS wal_open(Ctx *cx, Wal *w, size_t ring_bytes);
/* Returns the most bytes of blocks that the buffer Wal.block holds, to be written together. */
size_t wal_write_bytes_max(const Wal *w);
/*
 * Sets all positions of the log (reserved, admitted, written, durable and requested) to `at`, and recalls the leases.
 */
void wal_set_position(Wal *w, Lsn at);
/* Starts the flusher thread. */
STATUS wal_start_flusher(Ctx *cx, Wal *w);
/* Stops the flusher thread and waits for it. Does nothing if there is none. */
void wal_stop_flusher(Wal *w);
/* Tells the remaining waiters that their position will never be durable. The flusher must be stopped. */
void wal_end_waits(Wal *w);
/* Closes the current segment and frees the Wal, which must have no flusher and no waiters. NULL is allowed. */
void wal_free(Wal *w);
/*
 * Marks the log as permanently failed, so that nothing more becomes durable. `err` says why, and is rewritten for the
 * caller. `doing` goes into the server log with it. Returns ST_CRASH_SHUTDOWN.
 */
Status wal_fail(Wal *w, const char *doing, Error *err);
/* Marks the log as failed as wal_fail does, under flush_mutex. The caller then unlocks it and calls wal_tell. */
Status wal_fail_locked(Wal *w, const char *doing, Error *err);
/* Reports a failure of the log to its owner, once, and calls wal_run_waiters. The caller must hold no lock. */
void wal_tell(Wal *w);
/* Returns whether the log has failed permanently. */
static inline bool wal_has_failed(const Wal *w)
{
    return atomic_load_explicit(&w->failed, memory_order_acquire);
}

/* Returns ST_OK, or records and returns ST_CRASH_SHUTDOWN if the log has failed. */
STATUS wal_state(Wal *w, Error *err);
#define WAL_WRITE_FAILED "writing the log; the engine stops, restart recovers"

/* ---- wal.c: appending and waiting ---- */
/*
 * Reserves the next `bytes` of the log for a record, and returns their range. They must have been admitted (W1 of
 * wal.c). Call wal_done once the record is copied in.
 */
WalSpace wal_claim(Wal *w, uint32_t bytes);
/* Takes back all threads' leases of ring space and of undo space, so that `admitted` and `undo_reserved` are exact. */
void wal_recall_leases(Wal *w);
/* Copies bytes into the ring at LSN `at`, wrapping around its end. */
void wal_copy_in(Wal *w, uint64_t at, const void *p, size_t len);
/* Copies bytes out of the ring from LSN `at`, wrapping around its end. */
void wal_copy_out(const Wal *w, uint64_t at, uint8_t *to, size_t len);
/*
 * Declares a claimed range as copied in, so that it can be flushed. It requests a flush if half the ring is unwritten.
 */
void wal_done(Wal *w, const WalSpace *space);
/* Returns the LSN below which all records are completely copied into the ring. */
Lsn wal_complete(Wal *w);
/* Returns the LSN up to which the log is durable. */
static inline Lsn wal_durable_lsn(const Wal *w)
{
    return (Lsn){atomic_load_explicit(&w->durable, memory_order_acquire)};
}

/* Returns the end of the space that has been reserved for records, which is where the next record starts. */
static inline Lsn wal_reserved_lsn(const Wal *w)
{
    return (Lsn){atomic_load_explicit(&w->reserved, memory_order_seq_cst)};
}

/* Requests a flush up to `lsn`, without waiting. It implements wal_request. */
void wal_ask(Wal *w, Lsn lsn);
/* Requests a flush up to `lsn` that may start as late as Wal.soon_us from now. It implements wal_request_soon. */
void wal_ask_soon(Wal *w, Lsn lsn);
/*
 * Waits until the log is durable up to `lsn`, or has failed. Without a flusher it flushes itself. It implements
 * wal_wait.
 */
STATUS wal_await(Ctx *cx, Wal *w, Lsn lsn);
/*
 * Requests a flush up to `lsn`, and has `fn` called once that is durable or the log has failed. If either is so
 * already, it calls `fn` at once. It implements wal_on_durable.
 */
void wal_add_waiter(Wal *w, Lsn lsn, WalWaiter *waiter, void (*fn)(WalWaiter *w, bool durable));
/*
 * Calls the waiters whose position is durable, or all of them if the log has failed or is closing. Wakes waiting
 * threads.
 */
void wal_run_waiters(Wal *w);
/* Wakes the flusher, or calls Wal.on_request instead if that is set. */
void wal_kick(Wal *w);
/* Runs the flusher thread: flushes the log as requested, until wal_stop_flusher. */
void wal_flusher_main(void *wal);

/* ---- wal_file.c: writing ---- */

/* Creates an empty log that starts in segment number `segment`, at LSN `at`. */
STATUS wal_create(Ctx *cx, Wal *w, uint64_t segment, Lsn at);
/*
 * Writes and syncs the log towards `target` on the calling thread. After ST_DISK_FULL or ST_OUT_OF_MEMORY nothing is
 * lost, and the call may be repeated. ST_CRASH_SHUTDOWN means that the log has failed permanently.
 */
STATUS wal_flush(Ctx *cx, Wal *w, Lsn target);
/* Creates spare segment files until `ahead` of them follow the current segment. */
STATUS wal_prepare_segments(Ctx *cx, Wal *w, unsigned ahead);
/* Recycles or removes the segments that hold only log before `keep`. */
STATUS wal_recycle(Ctx *cx, Wal *w, Lsn keep);
/* Recycles or removes the segments in use whose number is below `segment`. */
STATUS wal_recycle_below(Ctx *cx, Wal *w, uint64_t segment);
/*
 * Syncs the current segment and starts the next, under flush_mutex. Returns ST_RETRY if disk space or memory is lacking
 * for now; the error says which.
 */
STATUS wal_next_segment_locked(Ctx *cx, Wal *w, uint64_t first_lsn);
/* Returns the size of the buffer Wal.zeros. */
size_t wal_zeros_bytes(const Wal *w);
/*
 * Fills the spare segment `number` with zeros, durably. Does nothing if it is no spare. Returns ST_WOULD_BLOCK if the
 * caller should try again later.
 */
STATUS wal_wipe_spare(Ctx *cx, Wal *w, uint64_t number);
/* Continues the log in the next segment, although the current one has room. The statuses are those of wal_flush. */
STATUS wal_switch_segment(Ctx *cx, Wal *w);
/* Returns the segment and offset where the next block goes. The caller holds flush_mutex, or is the only thread. */
static inline WalPlace wal_place(const Wal *w)
{
    return (WalPlace){atomic_load_explicit(&w->segment, memory_order_relaxed), w->file_pos};
}

/* wal_grow.c */
/* Returns whether the segment is allocated in steps. Only the first one of a log that `starts_small` can be. */
bool wal_segment_grows(const Wal *w, uint64_t number);
/* Treats the part of the current segment after file_pos as not allocated, if that segment grows. For an opening log. */
void wal_assume_hole(Wal *w);
/* Returns whether the end of the current segment is not allocated yet. */
static inline bool wal_has_hole(const Wal *w)
{
    return atomic_load(&w->hole_bytes) > 0;
}

/* Returns the offset up to which the current segment is allocated. */
static inline uint64_t wal_allocated_end(const Wal *w)
{
    return w->files.segment_bytes - atomic_load(&w->hole_bytes);
}

/* Allocates the current segment up to offset `end`, or all of it if `end` lies beyond it. */
STATUS wal_grow(Ctx *cx, Wal *w, uint64_t end);
/* Allocates the current segment as wal_grow does, for a caller that holds prepare_mutex. */
STATUS wal_grow_locked(Ctx *cx, Wal *w, uint64_t end);
/*
 * Allocates log space ahead of need: an eighth of a segment, and two spare segments once two thirds of the first are
 * used.
 */
STATUS wal_prepare_ahead(Ctx *cx, Wal *w);

/* wal_read.c */
/* Receives one record of a scan. */
typedef Status (*WalScanFn)(void *arg, Ctx *cx, const WalRecord *rec);
/*
 * Calls `fn` for each record from `from` on, in order, decrypting blocks with w->keyring. With `find_end` it also notes
 * the segments in use, and sets the place where appending continues. *out_end is the end of the log, which is below
 * `from` if the log ends before it.
 */
STATUS wal_scan(Ctx *cx, Wal *w, Lsn from, WalScanFn fn, void *arg, bool find_end, Lsn *out_end);
/*
 * Decodes the record at the start of `len` bytes, which must hold all of it. Fails with ST_CORRUPTED if it is
 * malformed.
 */
STATUS wal_record_parse(Ctx *cx, const uint8_t *bytes, size_t len, Lsn lsn, WalRecord *out_record);
/* Returns all bytes of a record that was parsed, including its header. */
Str wal_record_text(const WalRecord *rec);
/*
 * Opens the current segment for appending, after wal_scan has found the end of the log, and makes that end durable. It
 * removes the segments that are not needed. Does nothing for a borrowed log.
 */
STATUS wal_start_append(Ctx *cx, Wal *w);
/* Removes all segment files, and creates the directory "wal" if it is missing. */
STATUS wal_remove_all(Ctx *cx, const WalFiles *files);

/* wal_trim.c */
/* Returns the free disk space that the log needs for `bytes` of records. */
uint64_t wal_disk_needed(const Wal *w, uint64_t bytes);
/*
 * Returns whether the log has fewer spare segments than the next checkpoint cycle and the reserve for rollbacks can
 * use.
 */
bool wal_wants_spare(Wal *w);
/* Removes surplus spare segments. The caller holds no lock of the log. */
STATUS wal_trim(Ctx *cx, Wal *w);
/*
 * Removes the spare segments of a log that will not grow before the next start. The space that was promised to prepared
 * transactions stays.
 */
STATUS wal_trim_for_stop(Ctx *cx, Wal *w);
/*
 * Removes a spare segment on a full disk, and tries to allocate a range of `file` in its place. The caller learns the
 * outcome by allocating again. Returns false if no segment can be spared. Clears cx->err.
 */
bool wal_trade_spare(Ctx *cx, Wal *w, File *file, uint64_t offset, uint64_t bytes);
/* Begins another period if the present one has lasted period_us. */
void wal_note_time(Wal *w);

#endif
