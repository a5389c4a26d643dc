/*
 * incremental/projection/projection.h: materialized views WITH (incremental), as definitions and the engine see them.
 * README.md has the invariants.
 */
#ifndef RDB_INCREMENTAL_PROJECTION_PROJECTION_H
#define RDB_INCREMENTAL_PROJECTION_PROJECTION_H

#include "session/services.h"

/* ---- definitions ---- */

/*
 * For the option `incremental`; it locks the view. A new projection has no state, so if it is populated, a worker
 * rebuilds it after the commit. Fails with 0A000, naming the construct, if its query has no delta query.
 */
STATUS projection_set(Session *s, Oid view, bool is_incremental);
/* The next two are for a caller that holds at least EXCLUSIVE. Forgets position, state and error. */
STATUS projection_reset(Session *s, Oid view);
/* Computes all rows and the state, as of now. It first waits for the writers of tables that are not captured. */
STATUS projection_fill(Session *s, Oid view, uint64_t *out_rows);

/* The transaction has made a database from a template, whose projections need maintenance there too. */
STATUS projections_copied(Session *s, Oid template_database, Oid database);
/* Ends the workers' sessions in a database to which a statement needs exclusive access. */
void projections_leave(Engine *e, Oid database);

/* ---- the engine ---- */

STATUS projections_register(Registry *registry, Error *err); /* rustdb_wait, rustdb_projections */
/* Unless the engine is a follower, it calls projections_find. */
STATUS projections_start(Ctx *cx, Engine *e);
/* Finds the projections of all databases. Threads start only when there is one. */
STATUS projections_find(Ctx *cx, Engine *e);
void projections_stop(Engine *e); /* also if they have not been started */
/*
 * To be called after DDL has committed: the views, policies or privileges that a projection depends on may have
 * changed.
 */
void projections_look_again(Engine *e);

#endif
