/*
 * session/feed/engine_feed.h: opens and configures the engine's event store.
 */
#ifndef RDB_SESSION_FEED_ENGINE_FEED_H
#define RDB_SESSION_FEED_ENGINE_FEED_H

#include "feed/store.h"
#include "session/engine/engine.h"

/* Opens the event store. Call it after the catalog is open, and before the first session. */
STATUS engine_feed_open(Ctx *cx, Engine *e);

/*
 * Restarts the event store from empty if a repair has changed rows, and reports the loss of history and slots. A repair
 * calls it in place of engine_feed_open. `arg` is the engine.
 */
STATUS engine_feed_mend(void *arg, Ctx *cx);

/* Applies the event store's size limit after a reload. */
void engine_feed_reload(Engine *e);

/* Appends the event store's Prometheus metrics. */
void engine_feed_metrics(Engine *e, StrBuf *out);

#endif
