/*
 * session/feed/projection_reads.h: keeps statements from reading a projection whose maintenance has stopped.
 */
#ifndef RDB_SESSION_FEED_PROJECTION_READS_H
#define RDB_SESSION_FEED_PROJECTION_READS_H

#include "session/services.h"

/* Fails with 55000 if `rel` is a projection that has failed, or had failed in the transaction's snapshot. */
STATUS projection_require_unfailed(Session *s, const CatRelation *rel);
/* Fails with 55000 if the work of the projection `rel` is paused. */
STATUS projection_require_unpaused(Session *s, const CatRelation *rel);
/*
 * Makes both checks for each projection that the statement reads. A projection's own maintenance is exempt, and so are
 * the statements that the engine writes for DDL.
 */
STATUS projections_require_maintained(Session *s, const LogicalStatement *l);

#endif
