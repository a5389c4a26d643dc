/*
 * session/engine/paused_work.h: an engine's background work that crashes or safe mode have paused (os/crash_watch.h).
 */
#ifndef RDB_SESSION_ENGINE_PAUSED_WORK_H
#define RDB_SESSION_ENGINE_PAUSED_WORK_H

#include "os/crash_watch.h"
#include "session/engine/engine.h"
#include "types/func.h"

BackgroundKey background_key(const Engine *e, BackgroundKind kind, Oid database, int64_t id);
bool background_is_paused(const Engine *e, BackgroundKind kind, Oid database, int64_t id);
/* watched_work_begin, for work of this engine. */
void background_begin(WatchedWork *work, const Engine *e, BackgroundKind kind, Oid database, int64_t id);

/* Sets Engine.crash_watch, once the settings are read and before any background work can start. */
STATUS paused_work_open(Engine *e, const EngineOptions *o, Error *err);

#endif
