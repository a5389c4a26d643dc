/*
 * maintenance/maintenance.h: the work that an engine does on its own data (README.md).
 */
#ifndef RDB_MAINTENANCE_MAINTENANCE_H
#define RDB_MAINTENANCE_MAINTENANCE_H

#include "session/engine/part.h"

extern const EnginePart MAINTENANCE_PART;

/* In all databases. The caller keeps DDL out. */
STATUS engine_bind_named_texts(Ctx *cx, Engine *e);
STATUS engine_renew_dependencies(Ctx *cx, Engine *e);
/*
 * In all databases. With `intr`, it comes back to tables that are in use until it is done or that word is set. Without,
 * it tries each once, since only a prepared transaction can be in the way of an engine that is opening.
 */
void engine_renew_keys(Engine *e, const _Atomic uint32_t *intr);

STATUS auto_analyze_start(Ctx *cx, Engine *e); /* does nothing without threads */
void auto_analyze_stop(Engine *e);

#endif
