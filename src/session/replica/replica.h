/*
 * session/replica/replica.h: an engine as one replica of a cluster: following, promotion, switchover and demotion.
 *
 * An engine that is opened with EngineOptions.entry_log borrows its node's log and begins as a follower. A follower
 * replays what Raft has committed, serves sessions that only read, and appends no record. engine_promote makes it the
 * leader, once: an engine writes in one term, and a leader that is deposed is closed and opened again.
 *
 *                engine_open             engine_promote             engine_depose
 *      (closed) ------------> FOLLOWER ----------------> LEADER ----------------> STOPPED
 *                                |                        |  ^                       |
 *                                |  engine_hold_transactions  engine_resume_...      |
 *                                |                        v  |                       |
 *                                |                       DRAINING                    |
 *                                +------------------- engine_close ------------------+
 *
 * The directory of such an engine is initialised and locked already. A first node gets there by opening and closing its
 * directory as a single server, which also upgrades it; any other node by a base copy of the store and of the files
 * that engine_file_is_copied names.
 *
 * Threads: one thread of the node makes the calls that change the role, one at a time. The calls that only ask are for
 * any thread, and take no lock unless they say that they wait.
 */
#ifndef RDB_SESSION_REPLICA_REPLICA_H
#define RDB_SESSION_REPLICA_REPLICA_H

#include "session/engine/engine.h"
#include "session/replica/engine_cluster.h"

/* ---- before an engine exists ---- */

/* What a node needs of its directory in order to open its log. */
typedef struct EngineBasics {
    struct ServerSettings
        *settings;           /* rustdb.conf, rustdb.auto.conf and EngineOptions.settings (settings/settings.h) */
    MasterKeys *master_keys; /* NULL = the settings name none */
} EngineBasics;

/*
 * Reads the settings that engine_open would read from `vfs` with these options, and the master keys that they name. It
 * writes nothing and takes no lock. A directory without rustdb.conf, such as that of a node which has yet to join, has
 * the defaults. The caller frees the result with engine_basics_done, and may take either member out of it by setting
 * that to NULL. Fails with F0000 (config_file_error), 22023 (invalid_parameter_value) or 53200 (out_of_memory).
 */
STATUS engine_basics_read(Vfs *vfs, const EngineOptions *o, Budget *budget, Error *err, EngineBasics *out_basics);

/* Frees the settings and master keys, and zeroes `basics`. It may be all zero already. */
void engine_basics_done(EngineBasics *basics);

/*
 * Returns whether a base copy includes this file of the data directory's top level. It covers the files that the engine
 * keeps beside the store, and returns false for all others. Those that are copied are small, and are only ever replaced
 * as a whole, by a rename.
 */
bool engine_file_is_copied(const char *name);

/* ---- the role ---- */

/*
 * Returns whether the engine is a follower: from engine_open on a borrowed log until engine_promote lets sessions
 * write. It is false on a single server.
 */
bool engine_is_follower(const Engine *e);

/* Returns how often the engine could not write its audit log, and so refused a login or a statement. */
uint64_t engine_audit_failures(const Engine *e);

/*
 * Returns the engine's transaction system, for the functions of txn/replay/replay.h, such as those for the oldest
 * snapshot.
 */
struct TxnSystem *engine_txns(Engine *e);

/* ---- following ---- */

/* Returns the LSN up to which a new snapshot sees every commit. On a leader it is the durable LSN. */
Lsn engine_replayed_lsn(Engine *e);

/*
 * Waits until a new snapshot would see every commit up to `lsn`, which Raft has committed. It returns at once on a
 * leader. A negative timeout_us means no limit. On a timeout it returns ST_WOULD_BLOCK, with no error recorded. It also
 * fails for an interrupt, and if the engine has stopped.
 */
STATUS engine_wait_replayed(Ctx *cx, Engine *e, Lsn lsn, int64_t timeout_us);

/* ---- promotion ---- */

/*
 * Makes a follower the leader. Raft has committed the first entry of this node's term, `log_end` is the end of that
 * entry, and the log takes this engine's records from there on (the Raft thread lets it write in that term).
 *
 * It replays up to log_end, ends the sessions that are in a transaction (40001), promotes the transaction system, drops
 * what a follower has derived, and starts the background writers. Idle sessions stay and may write afterwards. It does
 * not wait for a commit of its own unless the catalog needs an upgrade; rolling back the old leader's transactions and
 * dropping its temporary tables go on in the background. After a failure the engine is stopped, and can only be closed.
 */
STATUS engine_promote(Engine *e, Lsn log_end, Error *err);

/* ---- switchover ---- */

/*
 * Makes sessions wait before they begin a transaction, for a switchover. They can be interrupted meanwhile, and open
 * transactions go on. The wait ends with engine_resume_transactions, or fails when the engine is deposed.
 */
void engine_hold_transactions(Engine *e);

/*
 * Waits, after engine_hold_transactions, until no transaction of a client or a participant and none that has written is
 * open, no answer is owed, and all commits are durable. Prepared transactions do not count, because they survive.
 * Returns false if that takes longer than timeout_us.
 */
bool engine_wait_drained(Engine *e, int64_t timeout_us);

/* Lets held transactions begin again, because the switchover is abandoned. It does nothing if none was begun. */
void engine_resume_transactions(Engine *e);

/* Marks the transactions that are open now as *watched*. It blocks no new ones. */
void engine_watch_transactions(Engine *e);

/* Returns whether any transaction that engine_watch_transactions has marked is still open. */
bool engine_has_watched_transactions(Engine *e);

/* Terminates the sessions whose watched transactions are still open, and returns their number. It does not wait. */
uint32_t engine_end_watched_transactions(Engine *e);

/*
 * Makes a switchover wait until engine_note_answered, for a request whose transaction may end before its client is
 * answered. Call it while the transaction is open.
 */
void engine_owe_answer(Engine *e);

/* Reports that the answer of an engine_owe_answer has been sent, so that a switchover no longer waits for it. */
void engine_note_answered(Engine *e);

struct Session;

/* Returns whether a new transaction would wait, or would fail because the engine is deposed. */
bool engine_is_held(const Engine *e);

/* Waits while new transactions are held, without beginning one. It can be interrupted. The engine must be a replica. */
STATUS session_await_admission(struct Session *s);

/*
 * Exempts the session's transaction from those that a switchover waits for, unless it has written. It is for a
 * transaction that itself waits for a switchover.
 */
void session_forgo_drain(struct Session *s);

/* ---- a series of transactions that a switchover treats as one ----
 *
 * A series belongs to a thread, and may use several sessions. A switchover holds none of its transactions back, and
 * waits for its end, up to cluster_drain_timeout.
 */
/*
 * Begins a series on this thread, which must have none. Returns false, and begins none, if transactions are being held.
 * It is not for a follower.
 */
MUST_CHECK bool engine_begin_series(Engine *e);

/* Ends this thread's series, if it has one. */
void engine_end_series(Engine *e);

/* ---- demotion ---- */

/*
 * Stops the engine at once, as a failed log write does: nothing more becomes durable, every wait for the log or for a
 * held transaction fails, and engine_state gives `reason`. The node then closes all sessions and calls engine_close(e,
 * false), which writes no checkpoint and waits for no commit. It may be called from any thread, more than once, also on
 * a follower and while engine_promote runs.
 */
void engine_depose(Engine *e, const char *reason);

#endif
