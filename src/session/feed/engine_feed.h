/*
 * session/feed/engine_feed.h: the event store as a part of the engine.
 */
#ifndef RDB_SESSION_FEED_ENGINE_FEED_H
#define RDB_SESSION_FEED_ENGINE_FEED_H

#include "feed/store.h"
#include "session/engine/engine.h"

/* After the catalog is open, and before the first session. */
STATUS engine_feed_open(Ctx *cx, Engine *e);
/* Instead, in a repair. `arg` is the engine. */
STATUS engine_feed_mend(void *arg, Ctx *cx);
void engine_feed_reload(Engine *e);
void engine_feed_metrics(Engine *e, StrBuf *out);

#endif
