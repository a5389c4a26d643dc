/*
 * session/replica/replica.h: an engine as one replica of a cluster: following, promotion, switchover and demotion.
 *
 * An engine that is opened with EngineOptions.entry_log borrows its node's log and begins as a follower. A follower replays what Raft has
 * committed, serves sessions that only read, and appends no record. engine_promote makes it the leader, once: an engine writes in one
 * term, and a leader that is deposed is closed and opened again.
 *
 *                engine_open             engine_promote             engine_depose
 *      (closed) ------------> FOLLOWER ----------------> LEADER ----------------> STOPPED
 *                                |                        |  ^                       |
 *                                |  engine_hold_transactions  engine_resume_...      |
 *                                |                        v  |                       |
 *                                |                       DRAINING                    |
 *                                +------------------- engine_close ------------------+
 *
 * The directory of such an engine is initialised and locked already. A first node gets there by opening and closing its directory as a
 * single server, which also upgrades it; any other node by a base copy of the store and of the files that engine_file_is_copied names.
 *
 * Threads: one thread of the node makes the calls that change the role, one at a time. The calls that only ask are for any thread, and
 * take no lock unless they say that they wait.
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
 * Reads the settings that engine_open would read from `vfs` with these options, and the master keys that they name. It writes nothing and
 * takes no lock. A directory without rustdb.conf, such as that of a node which has yet to join, has the defaults. The caller frees the
 * result with engine_basics_done, and may take either member out of it by setting that to NULL. Fails with F0000 (config_file_error),
 * 22023 (invalid_parameter_value) or 53200 (out_of_memory).
 */
STATUS engine_basics_read(Vfs *vfs, const EngineOptions *o, Budget *budget, Error *err, EngineBasics *out_basics);
void engine_basics_done(EngineBasics *basics); /* also of a zeroed one */

/*
 * Does a base copy bring this file of the data directory's top level to the new replica? It answers for the files that the engine keeps
 * beside the store, and says no to all others. Those that are copied are small, and are only ever replaced as a whole, by a rename.
 */
bool engine_file_is_copied(const char *name);

/* ---- the role ---- */

/* True from engine_open on a borrowed log until engine_promote lets sessions write. False on a single server. */
bool engine_is_follower(const Engine *e);
/* How often it could not write its audit log, and so refused a login or a statement. */
uint64_t engine_audit_failures(const Engine *e);
/* For the calls of txn/replay/replay.h that need no engine: the oldest snapshot, the followers' floor. */
struct TxnSystem *engine_txns(Engine *e);

/* ---- following ---- */

/* A snapshot that is taken now sees every commit up to this LSN. On a leader it is the durable LSN. */
Lsn engine_replayed_lsn(Engine *e);
/*
 * Waits until a new snapshot would see every commit up to `lsn`, which Raft has committed. It returns at once on a leader. timeout_us:
 * negative = none. Statuses: ST_WOULD_BLOCK, with no error recorded, when the time is over; those of interrupts; that of a stopped engine.
 */
STATUS engine_wait_replayed(Ctx *cx, Engine *e, Lsn lsn, int64_t timeout_us);

/* ---- promotion ---- */

/*
 * Makes a follower the leader. Raft has committed the first entry of this node's term, `log_end` is the end of that entry, and the log
 * takes this engine's records from there on (the Raft thread lets it write in that term).
 *
 * It replays up to log_end, ends the sessions that are in a transaction (40001), promotes the transaction system, drops what a follower
 * has derived, and starts the background writers. Idle sessions stay and may write afterwards. It does not wait for a commit of its own
 * unless the catalog needs an upgrade; rolling back the old leader's transactions and dropping its temporary tables go on in the
 * background. After a failure the engine is stopped, and can only be closed.
 */
STATUS engine_promote(Engine *e, Lsn log_end, Error *err);

/* ---- switchover ---- */

/*
 * From now on a session that begins a transaction waits, and answers to interrupts meanwhile. Transactions that have begun go on. The wait
 * ends with engine_resume_transactions, or fails when the engine is deposed.
 */
void engine_hold_transactions(Engine *e);
/*
 * After engine_hold_transactions: waits until no transaction of a client or a participant, and none that has written, is still open, until
 * no answer is owed, and until the commits are durable. Prepared transactions do not count, as they survive. False: some were still open after
 * timeout_us.
 */
bool engine_wait_drained(Engine *e, int64_t timeout_us);
void engine_resume_transactions(Engine *e); /* the switchover is given up; it does nothing if none was begun */
/*
 * engine_watch_transactions notes the transactions that are open now, and blocks no new ones.
 * engine_has_watched_transactions tells whether any of the noted ones is still open.
 */
void engine_watch_transactions(Engine *e);
bool engine_has_watched_transactions(Engine *e);
/* Terminates the sessions of those that are, and returns their number. It does not wait. */
uint32_t engine_end_watched_transactions(Engine *e);
/*
 * A request may end its transaction before it is answered. Between these two calls a switchover waits for that answer. The
 * first must be made while the transaction is open.
 */
void engine_owe_answer(Engine *e);
void engine_note_answered(Engine *e);

struct Session;
/*
 * engine_is_held: would a new transaction wait, or fail because the engine is deposed? session_await_admission then
 * waits as that transaction would.
 */
bool engine_is_held(const Engine *e);
STATUS session_await_admission(struct Session *s);
/*
 * From now on no switchover waits for the session's transaction, unless it has written. For a transaction that itself
 * waits for a switchover.
 */
void session_forgo_drain(struct Session *s);

/* ---- a series of transactions that a switchover treats as one ----
 *
 * A series belongs to a thread, and may use several sessions. A switchover holds none of its transactions back, and
 * waits for its end, up to cluster_drain_timeout.
 */
/* Not for a follower. False: transactions are held now, and no series has begun. */
MUST_CHECK bool engine_begin_series(Engine *e);
void engine_end_series(Engine *e); /* It does nothing if the thread has no series. */

/* ---- demotion ---- */

/*
 * Stops the engine at once, as a failed log write does: nothing more becomes durable, every wait for the log or for a held transaction
 * fails, and engine_state gives `reason`. The node then closes all sessions and calls engine_close(e, false), which writes no
 * checkpoint and waits for no commit. It may be called from any thread, more than once, also on a follower and while engine_promote runs.
 */
void engine_depose(Engine *e, const char *reason);

#endif
