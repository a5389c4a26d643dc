/*
 * session/engine/archiving.h: the engine's part in restores and in archiving the log.
 */
#ifndef RDB_SESSION_ENGINE_ARCHIVING_H
#define RDB_SESSION_ENGINE_ARCHIVING_H

#include "session/engine/engine.h"

/* Before anything in the directory is changed. Fails with 55000 if a restore into it has not finished or
 * a tool opens a backup, and with 0A000 if it asks for PostgreSQL's recovery. */
STATUS archiving_check_directory(Engine *e, const EngineOptions *o, Error *err);
/* When the catalog is open, before the first login: settles a new history, and starts the archiver. */
STATUS archiving_start(Ctx *cx, Engine *e, const EngineOptions *o);
void archiving_reload(Engine *e);
/* After the last commit. Also of a half opened engine. */
void archiving_stop(Engine *e, bool is_clean_stop);
void archiving_write_metrics(Ctx *cx, Engine *e, StrBuf *out);

#endif
