/*
 * session/transaction/block_int.h: transaction blocks (txn_block.c).
 *
 *             BEGIN                 error
 *   NONE ------------> OPEN -----------------> FAILED
 *    ^  ^               |  ^--- ROLLBACK TO ----|
 *    |  `-- COMMIT, ROLLBACK                    |
 *    `--------------- COMMIT, ROLLBACK ---------'
 *
 * IMPLICIT is NONE within a simple text of several statements: BEGIN makes it OPEN with what ran before; after COMMIT or ROLLBACK the next
 * statement is in a new implicit transaction.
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
    /* From 1, never given twice in a transaction. Portals and settings note the last number, so RELEASE has nothing to hand over. */
    uint32_t number;
    char *name;
    TxnSavepoint txn;
    NotifyMark notify;
    bool read_only; /* the mode then: READ ONLY that is set later ends with the savepoint, however that ends */
    DeferredMark deferred;
    CaptureMark capture;
    uint64_t audit_seq; /* SessionAudit.last_seq */
} Savepoint;

typedef struct Block {
    BlockState state;
    /* A transaction has begun as SQL sees it (now() is fixed); Session.txn comes with the first statement that needs it. */
    bool begun;
    Isolation isolation;
    bool read_only, deferrable;
    VEC(Savepoint) savepoints;
    uint32_t savepoints_made;
    uint64_t n_ended;    /* transactions of the session so far; the first is that of its login */
    uint32_t only_bound; /* of its statements: begun by Bind, and never executed */
    bool pipelined;      /* a statement has been completed in it */
    uint32_t statements; /* that took a snapshot so far; with the first the modes are settled */
    bool types_changed;  /* session_types_changed */
    bool defined;        /* it ran definitions: when it commits, all sessions look again at what they made of names */
    bool revoked;        /* session_note_revocation */
    uint32_t settings_level; /* what settings_begin_level was told last */
    uint64_t serial;         /* rises with each transaction, rollback to a savepoint and definition (S6) */
    bool has_defined;        /* some transaction of the session has run definitions */
    Txn *last_txn;           /* one that has ended, of which the next is made */
    Lsn gate;                /* session_gate, apart from the running transaction */
} Block;

static inline void block_raise_gate(Block *b, Lsn gate)
{
    b->gate = lsn_max(b->gate, gate);
}

void block_init(Session *s);
void block_done(Session *s); /* after its last transaction; releases the session's advisory locks */
/* A transaction, for reading catalogs at least. */
STATUS block_need(Session *s);
/* ... and in it a new statement of `running` (NULL = none): snapshot and command. Other portals give way. */
STATUS block_statement(Session *s, const Portal *running);
/* Commits or rolls back whatever is open; portals but `keep` go. On failure it is rolled back, and the error says why. */
STATUS block_commit(Session *s, const Portal *keep);
void block_abort(Session *s, const Portal *keep);
/* After a failed call: a block becomes FAILED and is rolled back to its last savepoint, anything else ends. */
void block_failed(Session *s);
/* The same without regard to savepoints: the whole transaction is rolled back. */
void block_failed_whole(Session *s);
/* 25P02 unless the block is sound or the statement ends it. */
STATUS block_admits(Session *s, const AstNode *tree);
STATUS block_run(Session *s, const AstTransactionStmt *stmt, const Portal *p, char tag[TAG_BYTES]);
/* A part of a statement that can be undone alone: a savepoint without a name. `fails`: back to where it began. `p`: the statement's own. */
STATUS block_inner_begin(Session *s);
STATUS block_inner_end(Session *s, bool fails, const Portal *p);
/* transaction_isolation, transaction_read_only, transaction_deferrable of the transaction that has begun; value.p NULL: RESET. */
STATUS block_set_mode(Session *s, Str name, Str value);
/* SET TRANSACTION and SESSION CHARACTERISTICS. */
STATUS block_set_modes(Session *s, const AstList *modes, bool is_session);
/* SET TRANSACTION SNAPSHOT. */
STATUS block_import_snapshot(Session *s, Str name);
/* 25006 in a read-only transaction. */
STATUS block_may_write(Session *s, const char *command);
/* The settings note what changes from now on at the block's level. */
void block_note_settings(Session *s);
/* Runs LOCK TABLE (lock_table.c). */
STATUS lock_tables(Session *s, const AstLockStmt *stmt);
const char *isolation_name(Isolation i);

/*
 * Around the commit of definitions, up to the rise of Engine.definitions. A reader of events waits for that: the commit
 * may be durable sooner, and must not be judged by the privileges that it has taken away.
 */
static inline void definer_enter(Engine *e, bool defines)
{
    if (UNLIKELY(defines)) {
        guard_hold();
        atomic_fetch_add(&e->definers, 1);
    }
}

static inline void definer_leave(Engine *e, bool defines)
{
    if (UNLIKELY(defines)) {
        atomic_fetch_sub(&e->definers, 1);
        guard_release();
    }
}

#endif
