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

bool engine_moves_statistics(const Engine *e); /* by the active format */
/* Appends the statistics, with those of open sessions. Fails with 53200 (out_of_memory). */
STATUS engine_export_statistics(Engine *e, Error *err, StrBuf *out);
/* For a follower that is about to be promoted. False: the bytes are malformed, and only a part may have been added. */
MUST_CHECK bool engine_import_statistics(Engine *e, Str bytes);
/* No successor has got them. engine_close then saves them as at a clean stop, also without a checkpoint. */
void engine_keep_statistics(Engine *e);
/* Commits the times of the last logins, which a deposed engine would lose. A failure is logged. */
void engine_save_last_logins(Engine *e);

#endif
