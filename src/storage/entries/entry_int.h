/*
 * storage/entries/entry_int.h: what the files of this folder share, and what the rest of storage calls. See README.md.
 */
#ifndef RDB_STORAGE_ENTRIES_ENTRY_INT_H
#define RDB_STORAGE_ENTRIES_ENTRY_INT_H

#include "storage/entries/entry_log.h"
#include "storage/entries/node_directory.h"
#include "storage/storage_int.h"

/* The data of an entry with records begin with its start LSN, so that the receiver can check L1. Blocks do not repeat it. */
enum { ENTRY_HEAD_BYTES = 8, ENTRY_RECORD_BYTES_MIN = 24 };

/* ---- state_file.c ---- */

/* The content of one slot of ENTRY_STATE_FILE: Raft's persistent state, and where the log begins. */
typedef struct EntryState {
    uint64_t checksum; /* of all that follows, up to the last member */
    uint64_t magic;
    uint64_t format;
    uint8_t uuid[16];
    uint64_t sequence;
    EntryVote vote;
    uint64_t commit;
    EntryPosition base;
    WalPlace base_place;       /* of the first block after the base */
    WalPlace cut_from, cut_to; /* blocks that are being erased; segment 0 = none */
    uint64_t converting;       /* 1: a single server's segments, those before base_place, have yet to become entries */
    EntryMembers members;
} EntryState;
STATIC_ASSERT(offsetof(EntryState, members) == 152 && sizeof(EntryMember) == 280, "on-disk format");

typedef struct StateFile {
    File *file;
    uint8_t *mapped;            /* NULL = the mark is written by file_write */
    unsigned first_slot;        /* to be written first: the other one is valid */
    _Atomic bool mark_unsynced; /* it has changed since the file was synced */
} StateFile;

/* Creates ENTRY_STATE_FILE with this state, by writing it under another name and renaming it. */
STATUS state_file_create(Ctx *cx, Vfs *vfs, EntryState *io_state);
/*
 * Opens ENTRY_STATE_FILE and reads the state. *out_mark is the index of an entry that had been synced, or 0. Fails with
 * ST_LOG_LOST if the file is damaged. Call state_file_close even if this fails.
 */
STATUS state_file_open(Ctx *cx, Vfs *vfs, StateFile *f, EntryState *out_state, uint64_t *out_mark);
/* Unmaps and closes the file. */
void state_file_close(StateFile *f);
/* Writes the state to both slots of the file, syncing after each, so that one slot is always valid. */
STATUS state_file_write(Ctx *cx, StateFile *f, EntryState *io_state);
/* Records in the file that the entries up to `index` are synced. The record itself is not synced. */
STATUS state_file_mark(StateFile *f, uint64_t index, Error *err);
/*
 * Records in the file that the entries up to `index` are readable, which the next start takes for the commit index. The
 * record is not synced, and a failure is ignored.
 */
void state_file_mark_readable(StateFile *f, uint64_t index);

/* ---- index.c: where each entry is. All under log->mutex. ---- */

/* Where one entry is stored, and the LSN at which it ends. */
typedef struct EntrySlot {
    Lsn end;
    uint64_t segment : 43; /* of its first block */
    uint64_t block : 20;   /* that block's offset, in units of WAL_BLOCK_ALIGN */
    uint64_t is_members : 1;
} EntrySlot;

/* The first of a run of entries that have the same term. */
typedef struct TermRun {
    uint64_t first_index, term;
} TermRun;

typedef struct EntryIndex {
    EntryPosition base;
    VEC(EntrySlot) slots; /* of the entries after the base */
    VEC(TermRun) terms;   /* ascending; those before the first run have the base's term */
} EntryIndex;

/* Returns the index of the last entry, or of the base if there are no entries. */
static inline uint64_t index_last(const EntryIndex *x)
{
    return x->base.index + x->slots.n;
}

/* Returns the slot of an entry. The index must lie after the base, and not beyond the last entry. */
static inline const EntrySlot *index_slot(const EntryIndex *x, uint64_t index)
{
    ASSERT(index > x->base.index && index <= index_last(x));
    return &x->slots.v[index - x->base.index - 1];
}

/* Returns the LSN at which an entry ends. The entry may be the base. */
static inline Lsn index_end(const EntryIndex *x, uint64_t index)
{
    return index == x->base.index ? x->base.end : index_slot(x, index)->end;
}

/* Returns the index, term and end LSN of an entry. The entry may be the base. */
EntryPosition index_position(const EntryIndex *x, uint64_t index);
/* Returns the segment and offset of the entry's first block. */
static inline WalPlace slot_place(const EntrySlot *slot)
{
    return (WalPlace){slot->segment, (uint64_t)slot->block * WAL_BLOCK_ALIGN};
}

/* Builds the slot of an entry whose first block is at `place`, and which ends at LSN `end`. */
EntrySlot slot_make(WalPlace place, Lsn end, bool is_members);
/* Returns the index of the last entry that ends at or before `lsn`, which must not be below the end of the base. */
uint64_t index_ending_by(const EntryIndex *x, Lsn lsn);
/* Returns the index of the last entry that begins in a segment before `segment`, or that of the base. */
uint64_t index_before_segment(const EntryIndex *x, uint64_t segment);
/* Makes room for `n_entries` more entries. Returns false if memory is exhausted. */
MUST_CHECK bool index_reserve(EntryIndex *x, size_t n_entries);
/* Appends an entry of this term, for which index_reserve has made room. */
void index_push(EntryIndex *x, uint64_t term, EntrySlot slot);
/* Removes the entries after index `last`. */
void index_drop_after(EntryIndex *x, uint64_t last);
/* Removes the entries up to and including `new_base`, which becomes the base. */
void index_drop_through(EntryIndex *x, uint64_t new_base);

/* Returns the place after the blocks that hold the readable log up to `lsn`. It takes log->mutex itself. */
WalPlace entry_log_place_after(EntryLog *log, Lsn lsn);

/* ---- the log ---- */

/* A part of one segment in memory. One thread uses it. */
typedef struct EntryWindow {
    uint8_t *bytes; /* made at the first use */
    File *file;
    WalPlace at;
    uint64_t len;
    uint64_t cuts; /* the log's count when it was filled */
} EntryWindow;

struct EntryLog {
    Vfs *vfs;
    Budget *budget;
    Log *sink;
    File *lock_file;
    Keyring *keyring;
    Wal *wal; /* its flush_mutex guards the end of the files, and `has_unsynced` */
    bool has_unsynced;

    /* The Raft thread's own. */
    VEC(EntrySlot) appending;
    EntryWindow window;
    StrBuf read, peeked;
    Lsn peeked_end;

    Mutex recycle_mutex; /* RANK_ADMISSION: one recycling at a time */
    Mutex state_mutex;   /* RANK_WAL_PREPARE: the two below. Vote and members change under `mutex` too. */
    StateFile state_file;
    EntryState state;

    Mutex mutex; /* RANK_WAL_SEGMENT: all below. No I/O is done under it. */
    Cond readable_cond, recycler_cond, visit_cond;
    EntryIndex index;
    uint64_t synced, commit;
    WalPlace written; /* behind the last block */
    uint64_t cuts;    /* how often the tail has been cut */
    uint8_t
        *recent; /* the records from recent_from to the end of the last entry, each byte at its LSN modulo the size */
    uint64_t recent_bytes;
    Lsn recent_from;
    bool failed;
    Error error;

    bool has_store;
    bool may_lead;       /* the store is open, and has not led yet */
    uint32_t visitors;   /* threads of the log that are calling into the store */
    uint64_t lead_term;  /* in which the store leads; 0 = it does not */
    uint64_t ended_term; /* the highest in which no store may lead any more */
    Lsn taken;           /* the ring below has been proposed */
    Lsn recovery_end;

    Lsn store_keeps;        /* the store needs the log from here on */
    uint64_t replicas_keep; /* and replicas from this index on */
    Lsn archive_keeps;      /* the log from here on is not archived; LSN_MAX without an archive */
    uint64_t retention_bytes;
    bool disk_was_full;
    bool stop_recycler;
    OsThread *recycler;
    int64_t mark_synced_us; /* the recycler's own */
};

/* Returns the readable index, the lesser of the committed and the synced one. The caller holds log->mutex. */
static inline uint64_t readable_locked(const EntryLog *log)
{
    return log->commit < log->synced ? log->commit : log->synced;
}

/* open.c */
/* Allocates a log, locks the directory and reads the control file. The log has no keyring and no entries yet. */
STATUS entry_log_new(Ctx *cx, Vfs *vfs, Budget *budget, Log *sink, const EntryLogConfig *config, Control *out_control,
                     EntryLog **out_log);
/* Opens the keyring of a log from entry_log_new, and checks that it belongs to this directory. */
STATUS entry_log_open_keyring(Ctx *cx, EntryLog *log, const MasterKeys *masters);
/* Reads the Raft state and the entries into a log from entry_log_new. */
STATUS entry_log_load(Ctx *cx, EntryLog *log);
/* Records an ST_LOG_LOST error for damage at a place in the log, with `proof` as its detail. */
Status entry_log_lost(Ctx *cx, WalPlace at, const char *proof);

/* scan.c */
/* Scans the segments to fill the index, and makes the files ready for appending. `mark` is from state_file_open. */
STATUS entry_log_scan(Ctx *cx, EntryLog *log, uint64_t mark);

/* found.c */
/* Completes entry_log_convert: rewrites the single server's WAL records after the base as committed entries. */
STATUS entry_log_finish_conversion(Ctx *cx, EntryLog *log);

/* vote.c */
/* Writes log->state, with the present commit index, to the state file. The caller holds state_mutex. */
STATUS entry_log_save_locked(Ctx *cx, EntryLog *log);
/* Marks the log as permanently failed. The caller must call entry_log_fail once it holds no lock of the log. */
void entry_log_note_failure(EntryLog *log, const Error *err);
/* Marks the log as permanently failed with the error in cx->err, stops the store, and returns the log's error. */
Status entry_log_fail(Ctx *cx, EntryLog *log);

/* cut.c */
/* Fills the blocks between two places with zeros, durably. */
STATUS entry_log_erase(Ctx *cx, EntryLog *log, WalPlace from, WalPlace to);
/* Removes all blocks from `place` on; the entry `last` ends before it. The caller holds flush_mutex. */
STATUS entry_log_cut_locked(Ctx *cx, EntryLog *log, uint64_t last, WalPlace place);

/* append.c */
/* Continues the log in the next segment. It implements wal_switch_segment for a store on a borrowed log. */
STATUS entry_log_switch_segment(Ctx *cx, EntryLog *log);

/* read.c */
/* Reads an entry as entry_log_read does, but through the caller's window and into the caller's buffer. */
STATUS entry_log_fetch(Ctx *cx, EntryLog *log, EntryWindow *window, uint64_t index, StrBuf *out_data, Entry *out_entry);
/* Closes the window's file and frees its buffer. */
void entry_window_done(EntryLog *log, EntryWindow *window);

/* reader.c */
/*
 * Calls `fn` for each WAL record from `from` on, up to the store's durable LSN or the end of recovery, whichever is
 * later. It implements wal_scan for a store on a borrowed log.
 */
STATUS entry_log_scan_records(Ctx *cx, EntryLog *log, Lsn from, WalScanFn fn, void *arg, Lsn *out_end);

/*
 * Returns the next bytes of the record stream, at least one and at most `most`. They need not be whole records. The
 * statuses are those of entry_reader_next.
 */
STATUS entry_reader_bytes(Ctx *cx, EntryReader *r, size_t most, Str *out_bytes);

/* recycler.c */
/* Tells the log that it is not archived from `from` on. entry_log_locate takes that into account. */
void entry_log_keep_for_archive(EntryLog *log, Lsn from);
/* Starts the thread that prepares and recycles segments. */
STATUS entry_log_start_recycler(Ctx *cx, EntryLog *log);
/* Stops that thread and waits for it. Does nothing if it is not running. */
void entry_log_stop_recycler(EntryLog *log);
/*
 * Notes that the store needs no WAL before `keep`, and recycles the segments that nobody needs. It implements
 * wal_recycle for a store on a borrowed log.
 */
STATUS entry_log_release(Ctx *cx, EntryLog *log, Lsn keep);

/*
 * Lends the log's Wal to a store, with `owner` as its callbacks. No other store may have it. Fails if the log has
 * failed.
 */
STATUS entry_log_lend(Ctx *cx, EntryLog *log, WalOwner owner, Wal **out_wal);
/*
 * Determines where the store's recovery ends, and checks that the log is readable up to there. The store has read its
 * control file and opened its data file, and is about to recover.
 */
STATUS entry_log_begin_recovery(Ctx *cx, Store *s);
/*
 * Fails with ST_CORRUPTED if the data file or the checkpoint is ahead of `end`, where the committed log ends. It
 * implements wal_verify_end for a store on a borrowed log.
 */
STATUS entry_log_verify_recovery_end(Ctx *cx, Store *s, Lsn end);
/*
 * Ends the loan of the log to its store, and any term in which that leads. Waits for the log's threads to leave the
 * store.
 */
void entry_log_take_back(EntryLog *log);
/* Returns the term in which the borrowing store leads, or 0 if it does not lead. */
uint64_t entry_log_term_of_store(EntryLog *log);
/* Wakes the readers, raises a leader's durable LSN to the end of the readable entries, and unlocks log->mutex. */
void entry_log_publish_and_unlock(EntryLog *log);
/* Stops the borrowing store, if there is one, by wal_fail with this cause. */
void entry_log_stop_store(EntryLog *log, const char *doing, const Error *why);
/*
 * Fails if the directory is a cluster node's, for a store that opens without a borrowed log. Unlike
 * refuse_node_directory, it also recognizes a node by its control file.
 */
STATUS entry_log_refuse_node(Ctx *cx, Vfs *vfs, const Control *control);

#endif
