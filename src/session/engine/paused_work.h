/*
 * session/engine/paused_work.h: tells which background work of an engine is paused, because it has crashed the server
 * or because of safe mode (os/crash_watch.h).
 */
#ifndef RDB_SESSION_ENGINE_PAUSED_WORK_H
#define RDB_SESSION_ENGINE_PAUSED_WORK_H

#include "os/crash_watch.h"
#include "session/engine/engine.h"
#include "types/func.h"

/* Returns the key that identifies a piece of this engine's background work to the crash watch. */
BackgroundKey background_key(const Engine *e, BackgroundKind kind, Oid database, int64_t id);

/* Returns whether this piece of background work is paused, and so must not start. */
bool background_is_paused(const Engine *e, BackgroundKind kind, Oid database, int64_t id);

/* Registers that this piece of background work is running, so that a crash is attributed to it (watched_work_begin). */
void background_begin(WatchedWork *work, const Engine *e, BackgroundKind kind, Oid database, int64_t id);

/*
 * Opens Engine.crash_watch. In a branch it also pauses jobs, subscriptions and freezing. Call it once the settings are
 * read, before any background work can start.
 */
STATUS paused_work_open(Engine *e, const EngineOptions *o, Error *err);

#endif
