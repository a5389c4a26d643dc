/*
 * session/engine/stale_indexes.h: tells the operator of indexes that a change of ICU has made stale
 * (catalog/objects/collation.h).
 */
#ifndef RDB_SESSION_ENGINE_STALE_INDEXES_H
#define RDB_SESSION_ENGINE_STALE_INDEXES_H

#include "session/engine/engine.h"

/* Logs a warning for each database that has some. A failure is logged too. */
void stale_indexes_warn(Ctx *cx, Engine *e);
/* The metric is left out if the catalogs cannot be read. */
void stale_indexes_write_metrics(Ctx *cx, Engine *e, StrBuf *out);

#endif
