/*
 * maintenance/part.c: the life cycle of this module in an engine.
 */
#include "base/try.h"
#include "maintenance/maintenance.h"

static Status upgrade(Ctx *cx, Engine *e)
{
    TRY(engine_bind_named_texts(cx, e));
    return engine_renew_dependencies(cx, e);
}

static Status rebuild(Ctx *cx, Engine *e)
{
    engine_renew_keys(e, cx->intr);
    return ST_OK;
}

const EnginePart MAINTENANCE_PART = {
    .steps[STEP_UPGRADE] = upgrade,
    .steps[STEP_REBUILD] = rebuild,
    .steps[STEP_SERVE] = auto_analyze_start,
    .steps[STEP_LEAD] = auto_analyze_start,
    .stop = auto_analyze_stop,
};
