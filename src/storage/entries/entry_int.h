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

/* Writes a new file under another name, and renames it. */
STATUS state_file_create(Ctx *cx, Vfs *vfs, EntryState *io_state);
/* *out_mark is an index that had been synced, or 0. ST_LOG_LOST. state_file_close is needed after a failure too. */
STATUS state_file_open(Ctx *cx, Vfs *vfs, StateFile *f, EntryState *out_state, uint64_t *out_mark);
void state_file_close(StateFile *f);
STATUS state_file_write(Ctx *cx, StateFile *f, EntryState *io_state);
/* Not synced. */
STATUS state_file_mark(StateFile *f, uint64_t index, Error *err);
void state_file_mark_readable(StateFile *f,
                              uint64_t index); /* likewise; the next start takes it for the commit index */

/* ---- index.c: where each entry is. All under log->mutex. ---- */

typedef struct EntrySlot {
    Lsn end;
    uint64_t segment : 43; /* of its first block */
    uint64_t block : 20;   /* that block's offset, in units of WAL_BLOCK_ALIGN */
    uint64_t is_members : 1;
} EntrySlot;

typedef struct TermRun {
    uint64_t first_index, term;
} TermRun;

typedef struct EntryIndex {
    EntryPosition base;
    VEC(EntrySlot) slots; /* of the entries after the base */
    VEC(TermRun) terms;   /* ascending; those before the first run have the base's term */
} EntryIndex;

static inline uint64_t index_last(const EntryIndex *x)
{
    return x->base.index + x->slots.n;
}
/* The index lies after the base, and not beyond the last entry. */
static inline const EntrySlot *index_slot(const EntryIndex *x, uint64_t index)
{
    ASSERT(index > x->base.index && index <= index_last(x));
    return &x->slots.v[index - x->base.index - 1];
}
/* For these two it may be the base. */
static inline Lsn index_end(const EntryIndex *x, uint64_t index)
{
    return index == x->base.index ? x->base.end : index_slot(x, index)->end;
}
EntryPosition index_position(const EntryIndex *x, uint64_t index);
static inline WalPlace slot_place(const EntrySlot *slot)
{
    return (WalPlace){slot->segment, (uint64_t)slot->block * WAL_BLOCK_ALIGN};
}
EntrySlot slot_make(WalPlace place, Lsn end, bool is_members);
/* The last entry that ends at or before `lsn`, which is not below the base's end. */
uint64_t index_ending_by(const EntryIndex *x, Lsn lsn);
/* The last entry that begins in a segment before `segment`, or the base. */
uint64_t index_before_segment(const EntryIndex *x, uint64_t segment);
MUST_CHECK bool index_reserve(EntryIndex *x, size_t n_entries);
void index_push(EntryIndex *x, uint64_t term, EntrySlot slot); /* after index_reserve */
void index_drop_after(EntryIndex *x, uint64_t last);
void index_drop_through(EntryIndex *x, uint64_t new_base);

/* Where the blocks end that hold the readable log up to `lsn`. Takes the mutex. */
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

static inline uint64_t readable_locked(const EntryLog *log)
{
    return log->commit < log->synced ? log->commit : log->synced;
}

/* open.c */
/* Takes the lock and reads the control file. The log has no keyring and no entries yet. */
STATUS entry_log_new(Ctx *cx, Vfs *vfs, Budget *budget, Log *sink, const EntryLogConfig *config, Control *out_control,
                     EntryLog **out_log);
STATUS entry_log_open_keyring(Ctx *cx, EntryLog *log, const MasterKeys *masters);
/* Reads state and entries into such a log. */
STATUS entry_log_load(Ctx *cx, EntryLog *log);
Status entry_log_lost(Ctx *cx, WalPlace at, const char *proof); /* sets the error */

/* scan.c */
/* Fills the index, and makes the files ready for appending. `mark` is from state_file_open. */
STATUS entry_log_scan(Ctx *cx, EntryLog *log, uint64_t mark);

/* found.c */
STATUS entry_log_finish_conversion(Ctx *cx, EntryLog *log);

/* vote.c */
/* Stores log->state, with the present commit index. The caller holds state_mutex. */
STATUS entry_log_save_locked(Ctx *cx, EntryLog *log);
/* Makes a failure final. entry_log_fail follows, when the caller holds no lock of the log. */
void entry_log_note_failure(EntryLog *log, const Error *err);
/* Makes the failure in cx->err final, and stops the store. */
Status entry_log_fail(Ctx *cx, EntryLog *log);

/* cut.c */
/* Fills the blocks between two places with zeros, durably. */
STATUS entry_log_erase(Ctx *cx, EntryLog *log, WalPlace from, WalPlace to);
/* Removes all blocks from `place` on; the entry `last` ends before it. The caller holds flush_mutex. */
STATUS entry_log_cut_locked(Ctx *cx, EntryLog *log, uint64_t last, WalPlace place);

/* append.c */
STATUS entry_log_switch_segment(Ctx *cx, EntryLog *log); /* wal_switch_segment for a borrowed log */

/* read.c */
/* As entry_log_read, into the caller's buffer. */
STATUS entry_log_fetch(Ctx *cx, EntryLog *log, EntryWindow *window, uint64_t index, StrBuf *out_data, Entry *out_entry);
void entry_window_done(EntryLog *log, EntryWindow *window);

/* reader.c */
/* wal_scan for a borrowed log: it ends at the store's durable LSN, and not before the end of recovery. */
STATUS entry_log_scan_records(Ctx *cx, EntryLog *log, Lsn from, WalScanFn fn, void *arg, Lsn *out_end);

/* The next bytes of the record stream, at least one and at most `most`. They need not be whole records. Statuses as of entry_reader_next. */
STATUS entry_reader_bytes(Ctx *cx, EntryReader *r, size_t most, Str *out_bytes);

/* recycler.c */
void entry_log_keep_for_archive(EntryLog *log, Lsn from); /* entry_log_locate heeds it */
STATUS entry_log_start_recycler(Ctx *cx, EntryLog *log);
void entry_log_stop_recycler(EntryLog *log);
/* wal_recycle for a borrowed log: the store needs nothing before `keep`. */
STATUS entry_log_release(Ctx *cx, EntryLog *log, Lsn keep);

/* lend.c: the borrowing store */
STATUS entry_log_lend(Ctx *cx, EntryLog *log, WalOwner owner, Wal **out_wal);
/* The store has read its control file and opened its data file, and is about to recover. */
STATUS entry_log_begin_recovery(Ctx *cx, Store *s);
STATUS entry_log_verify_recovery_end(Ctx *cx, Store *s, Lsn end); /* wal_verify_end for a borrowed log */
void entry_log_take_back(EntryLog *log);                          /* waits for threads of the log to leave the store */
uint64_t entry_log_term_of_store(EntryLog *log);                  /* in which it leads; 0 = it does not */
/* Wakes readers, and raises a leader's durable LSN. It unlocks log->mutex. */
void entry_log_publish_and_unlock(EntryLog *log);
void entry_log_stop_store(EntryLog *log, const char *doing, const Error *why);
/* For a store without a borrowed log: refuse_node_directory, which also knows a node by its control file. */
STATUS entry_log_refuse_node(Ctx *cx, Vfs *vfs, const Control *control);

#endif
