/*
 * session/engine/archiving.h: starts and stops an engine's WAL archiver, and checks a directory that may be a restore
 * or a backup.
 */
#ifndef RDB_SESSION_ENGINE_ARCHIVING_H
#define RDB_SESSION_ENGINE_ARCHIVING_H

#include "session/engine/engine.h"

/*
 * Checks that the directory may be opened, before anything in it is changed. Fails with 55000 if a restore into it has
 * not finished or a tool opens a backup, and with 0A000 if it asks for PostgreSQL's recovery.
 */
STATUS archiving_check_directory(Engine *e, const EngineOptions *o, Error *err);

/*
 * Starts the archiver. If a new WAL history has just begun, as after a restore, it first ends all tokens and completes
 * that history. Call it when the catalog is open, before the first login.
 */
STATUS archiving_start(Ctx *cx, Engine *e, const EngineOptions *o);

/* Applies the archive settings after a reload. A failure is logged. */
void archiving_reload(Engine *e);

/* Stops and frees the archiver, after the last commit. The engine may be only partly opened. */
void archiving_stop(Engine *e, bool is_clean_stop);

/* Appends the archiver's Prometheus metrics: files, failures, lag and pending bytes. */
void archiving_write_metrics(Ctx *cx, Engine *e, StrBuf *out);

/* Records the directory of a cluster's node that archives or has a schedule, or warns if it is a copy. */
void archiving_check_node(Ctx *cx, Engine *e);

#endif
