/*
 * session/stats/transfer.h: the statistics of a leader pass to its successor at a switchover.
 *
 * They are the counts of databases and relations, and the entries of pg_stat_statements. The successor adds them to its
 * own, and the former leader begins at zero. So a client of the leader sees no count fall, and the sum over all nodes
 * counts nothing twice.
 */
#ifndef RDB_SESSION_STATS_TRANSFER_H
#define RDB_SESSION_STATS_TRANSFER_H

#include "session/engine/engine.h"

/* Returns whether the cluster's active format allows statistics to be passed on. */
bool engine_moves_statistics(const Engine *e);

/*
 * Appends the engine's statistics in serialized form, including those of open sessions. Fails with 53200
 * (out_of_memory).
 */
STATUS engine_export_statistics(Engine *e, Error *err, StrBuf *out);

/*
 * Adds exported statistics to those of a follower that is about to be promoted. Returns false if the bytes are
 * malformed; a part may have been added then.
 */
MUST_CHECK bool engine_import_statistics(Engine *e, Str bytes);

/*
 * Makes engine_close save the statistics as at a clean stop, even without a checkpoint. Call it if no successor has
 * received them.
 */
void engine_keep_statistics(Engine *e);

/* Commits the times of the last logins, which a deposed engine would lose. A failure is logged. */
void engine_save_last_logins(Engine *e);

#endif
