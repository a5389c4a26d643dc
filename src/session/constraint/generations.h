/*
 * session/constraint/generations.h: settling a statement's checks, actions and AFTER triggers one generation at a time.
 *
 * The events of the statement itself are the first generation, and those that one generation queues are the next. With shards,
 * all groups finish a generation before any begins the next. So a trigger sees as much of a cascade as on a single server.
 */
#ifndef RDB_SESSION_CONSTRAINT_GENERATIONS_H
#define RDB_SESSION_CONSTRAINT_GENERATIONS_H

#include "session/session.h"

/* Of this group. *io_next is where the generation begins in the queue: 0 at first, and again when none is left. */
STATUS references_settle_generation(Session *s, uint64_t *io_next);
/*
 * May the running statement change both sides of a foreign key, by means of WITH? Then a key with an action queues an
 * event for every row, because the order of check and action decides whether the statement fails.
 */
bool references_keep_order(const Session *s);
/* The depth of the running statement. The statements of foreign keys belong to the one that caused them. */
uint32_t statement_level(const Session *s);

#endif
