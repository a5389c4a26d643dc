/*
 * session/engine/renew_keys.h: the part of the upgrade to format 6 that renews earlier keys (catalog/upgrade/earlier_keys.h).
 *
 * Each group renews its own, and each index or partition key has a transaction of its own. One that fails keeps its
 * earlier keys and is logged. An upgraded directory is looked through at every start and promotion, which also finishes
 * what a crash has cut short. As in REINDEX, the functions of a key run as the table's owner.
 */
#ifndef RDB_SESSION_ENGINE_RENEW_KEYS_H
#define RDB_SESSION_ENGINE_RENEW_KEYS_H

#include "session/engine/engine.h"

/*
 * In all databases. With `intr`, it comes back to tables that are in use until it is done or that word is set. Without,
 * it tries each once, since only a prepared transaction can be in the way of an engine that is opening.
 */
void engine_renew_keys(Engine *e, _Atomic uint32_t *intr);

#endif
