/*
 * distributed/database_move/database_move_int.h: what a group does for CALL_DATABASE_MOVE. Private.
 *
 * A request is the number of an operation, the database, and the arguments. "a -> b" below names the arguments and the
 * answer. A *batch* is the length of its catalog entries, those entries (catalog/shard/transfer/transfer.h), and then
 * rows to insert and to delete (distributed/move/message.h).
 */
#ifndef RDB_DISTRIBUTED_DATABASE_MOVE_DATABASE_MOVE_INT_H
#define RDB_DISTRIBUTED_DATABASE_MOVE_DATABASE_MOVE_INT_H

#include "distributed/database_move/database_move.h"
#include "distributed/database_move/tasks.h"

/* The numbers are sent. Each has a row in serve.c. */
typedef enum DatabaseOp {
    /* In the source: */
    DB_INSPECT = 1, /* -> obstacle, bytes of its pages */
    DB_OPEN = 2,    /* -> whether it has begun; false while a transaction is prepared */
    DB_COPY = 3,    /* -> batch, BatchFacts */
    DB_CHANGES = 4, /* bytes of the batch -> batch, BatchFacts */
    DB_LEAVE = 5,   /* -> its rows of shared catalogs, whether it may leave; false while a transaction is prepared */
    /* In the target: */
    DB_SPACE = 6,  /* -> free bytes on disk */
    DB_CREATE = 7, /* -> */
    DB_APPLY = 8,  /* whether it is urgent, batch -> whether it is applied */
    DB_ENTER = 9,  /* the rows of DB_LEAVE -> */
    /* In both: */
    DB_CLOSE = 10, /* -> */
    /* For dropping a copy: */
    DB_RETIRE = 11, /* in its group: -> the counts of the tables */
    DB_SETTLE = 12, /* in the owner: those counts -> */
    /* In the home group: */
    DB_ORDER = 13,  /* group -> job */
    DB_CANCEL = 14, /* -> whether a move is cancelled */
    DATABASE_OPS
} DatabaseOp;

/* The numbers behind a batch. */
typedef enum BatchFact {
    FACT_ROWS,    /* of tables, in the batch */
    FACT_MORE,    /* whether more is to come */
    FACT_TABLE,   /* of DB_COPY: the next table, from 1; 0 while the catalog is copied */
    FACT_TABLES,  /* of how many */
    FACT_PERCENT, /* of that table's pages that are copied */
    BATCH_FACTS
} BatchFact;

/* Serves one operation. cx->arena ends with the call. */
typedef Status DatabaseHandler(Session *s, Oid database, MoveMessage *request, StrBuf *answer);

DatabaseHandler database_op_inspect, database_op_space;                                     /* obstacles.c */
DatabaseHandler database_op_open, database_op_copy, database_op_changes, database_op_leave; /* source.c */
DatabaseHandler database_op_create, database_op_apply, database_op_enter;                   /* target.c */
DatabaseHandler database_op_retire, database_op_settle;                                     /* tidy.c */
DatabaseHandler database_op_order, database_op_cancel;                                      /* orders.c */

/* ---- what a session keeps between calls (serve.c) ---- */

typedef struct DatabaseSource DatabaseSource;
typedef struct DatabaseTarget DatabaseTarget;

struct DatabaseMover {
    DatabaseSource *source; /* NULL unless the database leaves this group */
    DatabaseTarget *target; /* NULL unless it comes here */
    CatView view;           /* of database_mover_transact, while `has_view` */
    bool has_view;
};

/* Returns the session's DatabaseMover, which is created at its first use. */
STATUS database_mover_of(Session *s, DatabaseMover **out_mover);

/* These take NULL. */
void database_source_free(Session *s, DatabaseSource *source);
void database_target_free(Session *s, DatabaseTarget *target);

/* Records that the session has lost its part of the move, as after a failover. */
Status database_mover_lost(Session *s);

/* Rolls back the view's transaction, if it has one, whatever error or interrupt the session has. */
void database_mover_roll_back(Session *s, CatView *v);

/* The callback of database_mover_transact. */
typedef Status DatabaseWork(void *arg, Session *s, CatView *v);

/*
 * Runs `work` in a transaction that is separate from the session's, and commits unless it fails. The view is of the
 * database, or of none without `enters`. The database cannot be dropped meanwhile. Fails with 3D000 if it has been.
 */
STATUS database_mover_transact(Session *s, Oid database, bool enters, DatabaseWork *work, void *arg);

/* ---- the caller (serve.c) ---- */

/* Initializes the buffers for a series of calls of CALL_DATABASE_MOVE. */
void database_call_init(MoveCall *call, Session *s);

/* Begins the next request, and returns the buffer for its arguments. */
StrBuf *database_call_begin(MoveCall *call, DatabaseOp op, Oid database);

/* ---- obstacles.c ---- */

/* Sets *out_has to whether a prepared transaction may have changed the database, be it part of a distributed one. */
STATUS database_has_prepared(Session *s, Oid database, bool *out_has);

/* Fails with 55000 if the database has an obstacle in this group, other than a prepared transaction. */
STATUS database_refuse_obstacle(Session *s, Oid database);

/*
 * Asks both groups whether the move can begin. Fails with 55000 and 53100 as database_move_order does. `from` is
 * GROUP_HOME for a common database, which passes if it is about to be placed.
 */
STATUS database_check_move(MoveCall *call, Oid database, GroupId from, GroupId to);

/* ---- target.c ---- */

/* Takes the fence lock, which a transaction needs in order to create, fill or drop this group's hidden copy. */
STATUS database_lock_fence(Session *s, Txn *txn, Oid database);

/* ---- tasks ---- */

/* Carries out a TASK_MOVE_DATABASE up to the change of the owner (move.c), and a TASK_DROP_COPY (tidy.c). */
PartitionWork database_move_run, database_copy_drop;

/* Where a test can stop the partition manager. The numbers follow those of the moves of shards. */
typedef enum MoveStage {
    STAGE_DB_CREATED = 11,
    STAGE_DB_MARKED,
    STAGE_DB_CATALOG,
    STAGE_DB_COPYING,
    STAGE_DB_COPIED,
    STAGE_DB_CAUGHT_UP,
    STAGE_DB_SWITCHING,
    STAGE_DB_SWITCHED,
    STAGE_DB_DROPPING,
} MoveStage;

/* With RDB_PLANT=move_stages it waits while another session holds the advisory lock of the stage's number. */
STATUS database_move_reach(Session *s, MoveStage stage);

/*
 * Makes orders for the job's database wait until database_job_unclaim, so that a move that counts as cancelled never
 * changes the owner. It sets p->is_cancelled instead if the job has ended (jobs.c).
 */
STATUS database_job_claim(Partitioner *p);
void database_job_unclaim(Partitioner *p);

#endif
