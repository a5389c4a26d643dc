/*
 * incremental/projection/projection.h: materialized views WITH (incremental), as definitions and the engine see them.
 * README.md has the invariants.
 */
#ifndef RDB_INCREMENTAL_PROJECTION_PROJECTION_H
#define RDB_INCREMENTAL_PROJECTION_PROJECTION_H

#include "session/services.h"

/* ---- definitions ---- */

/* Sets or clears the option `incremental` of a materialized view, which it locks. A new projection has no state, so if
 * it is populated, a worker rebuilds it after the commit. Fails with 0A000, naming the construct, if its query has no
 * delta query. */
STATUS projection_set(Session *s, Oid view, bool is_incremental);
/* Clears the projection's position, state and error. The caller holds at least EXCLUSIVE on the view. */
STATUS projection_reset(Session *s, Oid view);
/* Computes all rows and the state as of now, after waiting for the writers of tables that are not captured. The caller
 * holds at least EXCLUSIVE on the view. */
STATUS projection_fill(Session *s, Oid view, uint64_t *out_rows);

/* Schedules maintenance for the projections that the transaction has copied from a template into a new database. */
STATUS projections_copied(Session *s, Oid template_database, Oid database);
/* Ends the workers' sessions in a database to which a statement needs exclusive access. */
void projections_leave(Engine *e, Oid database);

/* ---- the engine ---- */

/* Registers rustdb_wait and the function behind rustdb_projections. */
STATUS projections_register(Registry *registry, Error *err);
/* Creates the engine's scheduler of projections and, unless it is a follower, calls projections_find. */
STATUS projections_start(Ctx *cx, Engine *e);
/* Finds the projections of all databases. Threads start only when there is one. */
STATUS projections_find(Ctx *cx, Engine *e);
/* Stops and joins the workers, and frees the scheduler. It does nothing if they were not started. */
void projections_stop(Engine *e);
/* Schedules a thorough pass of every projection. Call it after DDL has committed, since the views, policies or
 * privileges that one depends on may have changed. */
void projections_look_again(Engine *e);

#endif
