/*
 * storage/entries/entry_log.h: the write-ahead log as Raft's log.
 *
 * Key idea: an entry is a run of whole records, stored as blocks of the ordinary log with term and index in their headers.
 * One sync serves Raft and the store. The EntryLog belongs to the node: it holds the directory's lock, the keyring and the
 * log's files, and lasts while stores come and go. A store borrows it (StoreConfig.entry_log).
 *
 *     engine --ring--> entry_log_peek --> Raft --> entry_log_append, _sync --> entry_log_commit --> durable LSN (leader)
 *                                                                                              \--> EntryReader (follower)
 *
 * L1  Each entry starts at the LSN where the one before it ends. Entries without records start and end there.
 * L2  The *readable* index is the lesser of the committed and the synced one. Recovery, replay and the archive see nothing
 *     beyond it, and a store's durable LSN is never beyond its end.
 * L3  A store writes in one term. When that has ended, its durable LSN never moves again.
 * L4  A committed entry is never cut off.
 *
 * Threads: calls marked [Raft] are made by one thread at a time. All others may be made from any thread. No call waits for
 * the engine, except those that say so. Everything runs under the deterministic scheduler, on a simulated disk.
 */
#ifndef RDB_STORAGE_ENTRIES_ENTRY_LOG_H
#define RDB_STORAGE_ENTRIES_ENTRY_LOG_H

#include "base/str.h"
#include "storage/seal/keyring.h"
#include "storage/storage.h"

typedef struct EntryLog EntryLog;

/* Term, vote and members. A directory that has this file is a cluster node's. */
#define ENTRY_STATE_FILE "raft"

/* ---- what Raft keeps beside the entries ---- */

enum { ENTRY_MEMBERS_MAX = 48, ENTRY_ADDRESS_BYTES = 264 };

typedef struct EntryMember {
    uint64_t id;
    uint64_t is_voter;                 /* 1, or 0 for a learner */
    char address[ENTRY_ADDRESS_BYTES]; /* "HOST:PORT", with its zero */
} EntryMember;

typedef struct EntryMembers {
    /* All changes of membership up to this index are included. After a base copy it can lie beyond the last entry. */
    uint64_t index;
    uint64_t n;
    EntryMember v[ENTRY_MEMBERS_MAX];
} EntryMembers;

typedef struct EntryVote {
    uint64_t term;
    uint64_t vote; /* the id voted for in that term; 0 = none */
} EntryVote;

/* An entry, and the LSN at which it ends. */
typedef struct EntryPosition {
    uint64_t index, term;
    Lsn end;
} EntryPosition;

/* ---- making, opening and closing ---- */

typedef struct EntryLogConfig {
    size_t ring_bytes;             /* as StoreConfig.wal_ring_bytes, which a borrowing store then ignores */
    uint64_t retention_bytes;      /* cluster_log_retention */
    bool direct_io;                /* ask for direct I/O (falls back silently) */
    bool background;               /* a thread prepares and recycles segments; false: tests call entry_log_tick */
    const MasterKeys *master_keys; /* NULL, or those that open the keyring. Not kept. */
} EntryLogConfig;
/* Fills in the default configuration. */
void entry_log_config_default(EntryLogConfig *c);

/* Sets *out_exists to whether the directory has ENTRY_STATE_FILE, and so is a cluster node's. */
STATUS entry_log_exists(Vfs *vfs, Error *err, bool *out_exists);

/*
 * Makes the log of a cleanly stopped single server the log of a first node, whose members are `members` (their index is
 * ignored). The base is entry 1 of term 1. The records from the last checkpoint's redo position on become committed entries
 * of term 1, and the stored term is 1. It takes the directory's lock for the call. After a crash the directory is either
 * unchanged, or has ENTRY_STATE_FILE, and entry_log_open finishes the work. Fails with 55000 if the server was not stopped
 * cleanly or the directory is a node's already.
 */
STATUS entry_log_convert(Ctx *cx, Vfs *vfs, Budget *budget, Log *log, const EntryLogConfig *config,
                         const EntryMembers *members);

/*
 * Gives a base copy, which has its file "control" and is used by nobody, an empty log that goes on after `base`
 * (entry_log_locate at the sender). Segments and a state that it finds are discarded. `vote` is the replica's earlier one, or
 * zero; a term below the base's is raised. All is durable when it returns, and it may be repeated after a crash.
 */
STATUS entry_log_create(Ctx *cx, Vfs *vfs, Budget *budget, Log *log, EntryPosition base, EntryVote vote,
                        const EntryMembers *members);

/*
 * Locks the directory, opens the keyring and reads the log. It drops a torn tail, and all that remains is synced. `vfs` and
 * `budget` outlive the log. Statuses:
 *
 *   ST_LOG_LOST         entries that had been synced, or term and vote, are damaged or missing. The replica may have promised
 *                       what it no longer has, so it must not take part under its id again.
 *   ST_CORRUPTED        the control file is damaged
 *   ST_FILE_NOT_FOUND   the directory is not a node's
 *   ST_OBJECT_IN_USE    it is locked
 *
 * and those of keyring_open and of files.
 */
STATUS entry_log_open(Ctx *cx, Vfs *vfs, Budget *budget, Log *log, const EntryLogConfig *config, EntryLog **out_log);
/*
 * Closes the log, unlocks the directory and frees the log. No store and no reader may be open. It writes nothing. NULL
 * is allowed.
 */
void entry_log_close(EntryLog *log);

/*
 * Turns a stopped node's directory into a single server's, with all entries of its log, committed or not, for `rustdb
 * cluster force`. The next store_open recovers it as after a crash, and begins a new history. Open and close it as a
 * single server, and call entry_log_convert to get a lone node. It also accepts a log that is lost, whose damage
 * store_open then names for `rustdb repair`. It may be repeated, and does nothing to a single server's directory.
 */
STATUS entry_log_dissolve(Ctx *cx, Vfs *vfs, Budget *budget, Log *log, const EntryLogConfig *config);

/* Returns the log's keyring, which is never NULL. */
Keyring *entry_log_keyring(EntryLog *log);
/*
 * Returns ST_OK, or the error of a write or sync that failed. Such a failure is final: its outcome is unknown, so every
 * call that writes fails from then on, and a borrowing store is stopped. The log can be closed and opened again.
 */
STATUS entry_log_state(EntryLog *log, Error *err);
/*
 * Does one round of the background thread's work: recycles old segments, syncs the mark if due, and prepares segments.
 */
STATUS entry_log_tick(Ctx *cx, EntryLog *log);

/* ---- Raft's view ---- */

typedef enum EntryKind {
    ENTRY_NORMAL,  /* data from entry_log_peek, or no data */
    ENTRY_MEMBERS, /* data of Raft's own, which the log only keeps */
} EntryKind;

typedef struct Entry {
    uint64_t index, term;
    EntryKind kind;
    Str data; /* clear */
} Entry;

/* The records of an entry take at most this, unless it has only one. No record is longer than half of the ring. */
enum { ENTRY_RECORDS_BYTES = 1 << 20 };

typedef struct EntryBounds {
    EntryPosition base;     /* the entry before the first that the log has; its index is at least 1 */
    EntryPosition last;     /* equal to `base` if it has none */
    EntryPosition synced;   /* the last one that is on disk */
    EntryPosition readable; /* L2 */
    uint64_t commit;        /* from base.index to last.index */
} EntryBounds;
/*
 * Returns the present bounds of the log. Another thread raises the base whenever it recycles segments, so each call
 * below can find its entry gone.
 */
EntryBounds entry_log_bounds(EntryLog *log);

/*
 * Looks up the term and end LSN of an entry, without I/O. Returns false unless the index is from the base to the last.
 */
MUST_CHECK bool entry_log_position(EntryLog *log, uint64_t index, EntryPosition *out_position);
/*
 * Finds the last readable entry that ends at or before `lsn`, which may be the base, without I/O. For a checkpoint's
 * redo position that is the base of a copy. It finds an earlier entry while the log there is not archived, since the
 * copy may become the leader that has to archive it. Returns false if the log no longer reaches back so far.
 */
MUST_CHECK bool entry_log_locate(EntryLog *log, Lsn lsn, EntryPosition *out_position);

/*
 * [Raft] Reads an entry, a recent one from memory. Its data are valid until the next entry_log_read. ST_NOT_FOUND, without
 * an error: it is at or below the base, or beyond the last. ST_LOG_LOST: its blocks are damaged.
 */
STATUS entry_log_read(Ctx *cx, EntryLog *log, uint64_t index, Entry *out_entry);

/*
 * [Raft] Writes n entries with consecutive indexes, without a sync. If the log has the first index already, it is first cut
 * back, durably, to the entry before; that index must be above the committed one. `commit` is the commit index that Raft has
 * with these entries. It is stored in their blocks, so no restart finds an entry without the commit index that came with it.
 *
 * ST_DISK_FULL, ST_OUT_OF_MEMORY: nothing has changed, and the same call may be repeated later. ST_PROTOCOL_VIOLATION: the
 * entries break L1 or L4 or are not whole records; nothing has changed. Any other failure is final (entry_log_state).
 */
STATUS entry_log_append(Ctx *cx, EntryLog *log, const Entry *entries, size_t n, uint64_t commit);
/* [Raft] Makes all appended entries durable; free if they are. A failure is final. Then it does what entry_log_commit does. */
STATUS entry_log_sync(Ctx *cx, EntryLog *log);
/*
 * [Raft] Raises the commit index, in memory, to at most the last entry. Readers wake up. On a leader the durable LSN rises,
 * and this thread calls the functions of wal_on_durable, as a flusher does.
 */
void entry_log_commit(EntryLog *log, uint64_t commit);

/* Returns the stored term and vote. */
EntryVote entry_log_vote(EntryLog *log);
/* Copies the stored membership to *out_members. */
void entry_log_members(EntryLog *log, EntryMembers *out_members);
/*
 * [Raft] Stores the term and vote durably, together with the commit index as far as it is synced. It does no I/O if
 * nothing changes, and needs no disk space. A failure is final. A higher term ends the store's term, as
 * entry_log_end_term does.
 */
STATUS entry_log_set_vote(Ctx *cx, EntryLog *log, EntryVote vote);
/*
 * [Raft] Stores the membership durably, together with the commit index as far as it is synced. It does no I/O if
 * nothing changes, and needs no disk space. A failure is final.
 */
STATUS entry_log_set_members(Ctx *cx, EntryLog *log, const EntryMembers *members);

/*
 * Tells the log that other replicas may still need the entries from `index` on. The log keeps them although its store
 * does not need them, up to the retention limit, and unless the disk is full. UINT64_MAX means that none are needed.
 * After opening the index is 0, which keeps all. A follower should be told too, since it may be the next leader. A base
 * copy under way counts as a replica.
 */
void entry_log_keep_from(EntryLog *log, uint64_t index);
/* Sets how many bytes of log are kept at most for other replicas (cluster_log_retention). */
void entry_log_set_retention(EntryLog *log, uint64_t bytes);

/* ---- the leader's side ---- */

/*
 * Registers `wake`, which is called when entry_log_peek may have something new. Any thread calls it, under a lock of
 * RANK_WAL_WAIT, so it must only signal. NULL removes it, and waits for a call under way.
 */
void entry_log_on_records(EntryLog *log, void (*wake)(void *arg), void *arg);

/*
 * Lets the borrowing store write in `term`. That is the stored term, an entry of that term is readable, and no records follow
 * it. The store's log position moves to the end of that entry, if replay has not brought it there yet; the store appends nothing before
 * it has replayed so far. Fails with 55000 if any of this does not hold, if no store is open, if the store is stopped or has led
 * before, or if the term has ended. Closing a store that leads ends its term, so the next store needs another election.
 */
STATUS entry_log_lead(EntryLog *log, uint64_t term, Error *err);

/*
 * [Raft] Returns the data of the next entry to propose: whole records from the WAL ring, if somebody waits for them.
 * The result is empty if there are none, or if no store leads in `term`. It is valid until the next entry_log_peek.
 * Without entry_log_taken the next call begins with the same records. Call it until the result is empty.
 */
Str entry_log_peek(EntryLog *log, uint64_t term);
/* [Raft] Moves past the records of the last entry_log_peek, after Raft has accepted the proposal. */
void entry_log_taken(EntryLog *log);

/*
 * [Raft] Tells the log that this node no longer leads in `term`. Call it before anything of the Ready that says so is
 * appended or committed. No store can lead in this or an earlier term afterwards. One that does is stopped as by
 * store_stop: its waiters learn that their position is not durable, which here means that the outcome is unknown, and
 * StoreHooks.failed is called on this thread. A store that follows is not affected. Another thread may call it earlier.
 * It waits for no I/O.
 */
void entry_log_end_term(EntryLog *log, uint64_t term);

/* ---- the follower's side ---- */

/*
 * Advances the WAL position (wal_end, wal_durable) of a following store, which starts at StoreConfig.recovery_end.
 * Replay passes the end of a record that a reader has returned, before it changes that record's pages. A lower position
 * is ignored, and so is any once the store leads. It costs a few stores to memory.
 */
void entry_log_follow(EntryLog *log, Lsn position);

/* Gives the records of readable entries, in order. One thread at a time uses it. */
typedef struct EntryReader EntryReader;

/*
 * Opens a reader at `from`, which is the start of a record or the readable end. The caller ensures that the log is kept
 * from there on, as it is from the store's redo position on. Fails with ST_LOG_LOST if the log does not have that
 * position.
 */
STATUS entry_reader_open(Ctx *cx, EntryLog *log, Lsn from, EntryReader **out_reader);
/* Frees the reader. NULL is allowed. */
void entry_reader_close(EntryReader *r);
/*
 * Reads the next record, which is valid until the next call. Returns ST_WOULD_BLOCK, without an error, if there is none
 * yet. Fails with ST_LOG_LOST if its blocks are damaged. After ST_OUT_OF_MEMORY the call may be repeated.
 */
STATUS entry_reader_next(Ctx *cx, EntryReader *r, WalRecord *out_record);
/* Returns the LSN at which the next record starts. */
Lsn entry_reader_position(const EntryReader *r);
/* Waits until a record can be read, entry_reader_wake is called, or `timeout_us` has passed (negative = no timeout). */
void entry_reader_wait(EntryReader *r, int64_t timeout_us);
/* Ends the present entry_reader_wait, or else the next one. Any thread may call it. */
void entry_reader_wake(EntryReader *r);

#endif
