/*
 * session/transaction/block_int.h: transaction blocks (txn_block.c).
 *
 *             BEGIN                 error
 *   NONE ------------> OPEN -----------------> FAILED
 *    ^  ^               |  ^--- ROLLBACK TO ----|
 *    |  `-- COMMIT, ROLLBACK                    |
 *    `--------------- COMMIT, ROLLBACK ---------'
 *
 * IMPLICIT is NONE within a simple text of several statements: BEGIN makes it OPEN with what ran before; after COMMIT
 * or ROLLBACK the next statement is in a new implicit transaction.
 */
#ifndef RDB_SESSION_TRANSACTION_BLOCK_INT_H
#define RDB_SESSION_TRANSACTION_BLOCK_INT_H

#include "base/guard.h"
#include "session/constraint/constraint_int.h"
#include "session/engine/engine_int.h"
#include "session/feed/capture.h"
#include "session/notify/notify_int.h"

typedef enum BlockState { BLOCK_NONE, BLOCK_IMPLICIT, BLOCK_OPEN, BLOCK_FAILED } BlockState;

/* Subscripts of enumerated settings. */
enum { SYNCHRONOUS_COMMIT_OFF = 4 };
typedef enum Isolation {
    ISOLATION_SERIALIZABLE,
    ISOLATION_REPEATABLE_READ,
    ISOLATION_READ_COMMITTED,
    ISOLATION_READ_UNCOMMITTED
} Isolation;

typedef struct Savepoint {
    /*
     * From 1, never given twice in a transaction. Portals and settings note the last number, so RELEASE has nothing to
     * hand over.
     */
    uint32_t number;
    char *name;
    TxnSavepoint txn;
    NotifyMark notify;
    bool read_only; /* the mode then: READ ONLY that is set later ends with the savepoint, however that ends */
    DeferredMark deferred;
    CaptureMark capture;
    uint64_t n_untracked; /* of Block */
    uint64_t audit_seq;   /* SessionAudit.last_seq */
} Savepoint;

/* The state of a session's transaction block. */
typedef struct Block {
    BlockState state;
    /*
     * A transaction has begun as SQL sees it (now() is fixed); Session.txn comes with the first statement that needs
     * it.
     */
    bool begun;
    Isolation isolation;
    bool read_only, deferrable;
    VEC(Savepoint) savepoints;
    uint32_t savepoints_made;
    uint64_t n_ended;     /* transactions of the session so far; the first is that of its login */
    uint32_t only_bound;  /* of its statements: begun by Bind, and never executed */
    bool pipelined;       /* a statement has been completed in it */
    uint32_t statements;  /* that took a snapshot so far; with the first the modes are settled */
    uint64_t n_untracked; /* its definitions whose effects no read set shows (invalidation.c) */
    bool has_new_types;   /* session_types_changed, during the definition that is running */
    bool types_changed;   /* session_types_changed */
    bool defined;         /* it ran definitions: when it commits, all sessions look again at what they made of names */
    bool revoked;         /* session_note_revocation */
    uint32_t settings_level; /* what settings_begin_level was told last */
    uint64_t serial;         /* rises with each transaction, rollback to a savepoint and definition (S6) */
    bool has_defined;        /* some transaction of the session has run definitions */
    struct ForeignTransactions
        *foreign;  /* of postgres_fdw (statement/foreign_tables.h); NULL until it first connects */
    Txn *last_txn; /* one that has ended, of which the next is made */
    Lsn gate;      /* the LSN that must be durable before a reply (session_gate), apart from the running transaction */
} Block;

/* Raises the LSN that must be durable before the client is answered to at least `gate`. */
static inline void block_raise_gate(Block *b, Lsn gate)
{
    b->gate = lsn_max(b->gate, gate);
}

/* Initializes the session's list of savepoints. */
void block_init(Session *s);

/* Frees the block's state after the session's last transaction, and releases the session's advisory locks. */
void block_done(Session *s);

/* Begins a transaction unless the session has one, so that catalogs can be read. It takes no statement snapshot. */
STATUS block_need(Session *s);

/*
 * Begins a new statement, and a transaction if there is none: takes its snapshot and command number. Portals other than
 * `running`, which may be NULL, save their snapshots first.
 */
STATUS block_statement(Session *s, const Portal *running);

/*
 * Runs the deferred checks and commits the open transaction. It closes the portals except `keep` and held cursors. On
 * failure the transaction is rolled back, and the error says why.
 */
STATUS block_commit(Session *s, const Portal *keep);

/* Rolls back the open transaction and leaves the block. It closes the portals except `keep` and held cursors. */
void block_abort(Session *s, const Portal *keep);

/*
 * Cleans up after a failed call. A transaction block becomes FAILED and is rolled back to its last savepoint; any other
 * transaction is rolled back and ends.
 */
void block_failed(Session *s);

/* Rolls back the whole transaction after a failure, whatever savepoints it has. A transaction block becomes FAILED. */
void block_failed_whole(Session *s);

/*
 * Fails with 25P02 if the block has failed, unless the statement is COMMIT, ROLLBACK, ROLLBACK TO or PREPARE
 * TRANSACTION.
 */
STATUS block_admits(Session *s, const AstNode *tree);

/*
 * Executes a transaction control statement, such as BEGIN, COMMIT or SAVEPOINT, and writes its command tag. `p` is its
 * portal.
 */
STATUS block_run(Session *s, const AstTransactionStmt *stmt, const Portal *p, char tag[TAG_BYTES]);

/* Sets an unnamed savepoint, so that a part of a statement can be undone alone. */
STATUS block_inner_begin(Session *s);

/*
 * Releases the savepoint of block_inner_begin, after a rollback to it if `fails`. `p` is the statement's own portal,
 * which stays open.
 */
STATUS block_inner_end(Session *s, bool fails, const Portal *p);

/*
 * Sets transaction_isolation, transaction_read_only or transaction_deferrable for the current transaction. A `value`
 * whose p is NULL means RESET.
 */
STATUS block_set_mode(Session *s, SettingId id, Str value);

/* Executes SET TRANSACTION, or SET SESSION CHARACTERISTICS if `is_session`. */
STATUS block_set_modes(Session *s, const AstList *modes, bool is_session);

/* Executes SET TRANSACTION SNAPSHOT with the exported snapshot of this name. */
STATUS block_import_snapshot(Session *s, Str name);

/* Fails with 25006 if the transaction is read-only or as_of is set. `command` is named in the message. */
STATUS block_may_write(Session *s, const char *command);

/*
 * Tells the settings the current savepoint level, so that a rollback undoes the changes that follow. Call it before
 * changing a setting.
 */
void block_note_settings(Session *s);

/* Runs LOCK TABLE (lock_table.c). */
STATUS lock_tables(Session *s, const AstLockStmt *stmt);

/* Returns the name of the isolation level, as SHOW gives it. */
const char *isolation_name(Isolation i);

/*
 * Counts the session as committing DDL, if `defines`, until definer_leave. A reader of events waits for that, because
 * the commit may be durable before Engine.definitions rises, and must not be judged by the privileges that it has
 * revoked.
 */
static inline void definer_enter(Engine *e, bool defines)
{
    if (UNLIKELY(defines)) {
        guard_hold();
        atomic_fetch_add(&e->definers, 1);
    }
}

/* Ends what definer_enter has begun, after Engine.definitions has risen. */
static inline void definer_leave(Engine *e, bool defines)
{
    if (UNLIKELY(defines)) {
        atomic_fetch_sub(&e->definers, 1);
        guard_release();
    }
}

#endif
