/*
 * distributed/database_move/database_move.h: moving a placed database to another group while it is in use. README.md
 * explains it.
 */
#ifndef RDB_DISTRIBUTED_DATABASE_MOVE_DATABASE_MOVE_H
#define RDB_DISTRIBUTED_DATABASE_MOVE_DATABASE_MOVE_H

#include "catalog/shard/database_owner.h"
#include "distributed/remote.h"
#include "distributed/roster/roster.h"

/* ---- what keeps a database in its group ---- */

/* The numbers are sent. */
typedef enum MoveObstacle {
    OBSTACLE_NONE = 0,
    OBSTACLE_BUILT_IN = 1, /* template1 and postgres */
    OBSTACLE_DISTRIBUTED = 2,
    OBSTACLE_COMMON = 3, /* it has not been placed */
    OBSTACLE_SLOT = 4,
    OBSTACLE_HISTORY = 5,
    OBSTACLE_PREPARED = 6,
    OBSTACLES
} MoveObstacle;

/* Returns the obstacle as a clause, such as "it has a replication slot", or NULL for OBSTACLE_NONE. */
const char *move_obstacle_text(MoveObstacle obstacle);

/* The obstacles that an engine has in memory, for all its databases. */
typedef struct MoveObstacles {
    U64Map by_database;
} MoveObstacles;

/*
 * Collects them in one pass over the slots and the prepared transactions. Call move_obstacles_done also after a
 * failure.
 */
STATUS move_obstacles_collect(Ctx *cx, Engine *e, MoveObstacles *out_obstacles);
void move_obstacles_done(MoveObstacles *obstacles);

/*
 * Finds why a database cannot move. The engine is the leader of its owner, or of the home group for a common database.
 * The view may be of any database or none. It costs a few index lookups.
 */
STATUS move_obstacle_of(Ctx *cx, CatView *v, const MoveObstacles *obstacles, Oid database, MoveObstacle *out_obstacle);

/* ---- jobs ---- */

/*
 * Starts a JOB_MOVE_DATABASE within an edit of the roster, and returns it. A running job for the same database is
 * returned if it has the same goal, and otherwise cancelled. Returns NULL if ROSTER_MOVES_MAX moves wait already.
 * Earlier pointers to jobs become invalid.
 */
RosterJob *roster_start_database_move(Roster *r, Oid database, GroupId to, int64_t now_us);

/* Returns the running job that moves the database, or NULL. */
RosterJob *roster_database_move(Roster *r, Oid database);

/*
 * Orders a move from a session of any group, and returns the job's id. The order is durable on return. Fails with 55000
 * if the database cannot move, with 53100 if the group lacks the disk space, and with 53400 if too many moves wait.
 */
STATUS database_move_order(Session *s, Oid database, GroupId to, int64_t *out_job);

/*
 * Cancels the database's move likewise. *out_has_cancelled is false if none runs, or if the owner has changed already.
 */
STATUS database_move_cancel(Session *s, Oid database, bool *out_has_cancelled);

/* ---- calls ---- */

/* Serves CALL_DATABASE_MOVE. */
CallHandler database_move_serve;

typedef struct DatabaseMover DatabaseMover;
/* Frees what a session has kept for a move. `mover` may be NULL. */
void database_mover_free(Session *s, DatabaseMover *mover);

#endif
