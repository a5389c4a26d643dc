/*
 * session/constraint/generations.h: runs a statement's queued checks, referential actions and AFTER triggers one
 * generation at a time.
 *
 * The events of the statement itself are the first generation, and those that one generation queues are the next. With
 * shards, all groups finish a generation before any begins the next. So a trigger sees as much of a cascade as on a
 * single server.
 */
#ifndef RDB_SESSION_CONSTRAINT_GENERATIONS_H
#define RDB_SESSION_CONSTRAINT_GENERATIONS_H

#include "session/session.h"

/*
 * Runs one generation of the events that are queued in this group. *io_next is the queue position at which it begins, 0
 * at first. It becomes that of the next generation, or 0 if none is left.
 */
STATUS references_settle_generation(Session *s, uint64_t *io_next);

/*
 * Returns whether the running statement may change both tables of a foreign key, by means of WITH. A key with an action
 * then queues an event for every row, because the order of check and action decides whether the statement fails.
 */
bool references_keep_order(const Session *s);

/*
 * Returns the frame depth of the running statement. The statements of foreign keys count as part of the one that caused
 * them.
 */
uint32_t statement_level(const Session *s);

#endif
