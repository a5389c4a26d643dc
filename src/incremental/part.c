/*
 * incremental/part.c: the life cycle of the projections' workers in an engine.
 */
#include "incremental/incremental.h"

#include "incremental/projection/projection.h"
#include "session/core.h"

static Status register_sql(Ctx *cx, Engine *e)
{
    return projections_register(&e->registry, cx->err);
}

static Status start(Ctx *cx, Engine *e)
{
    return e->has_threads ? projections_start(cx, e) : ST_OK;
}

static Status find_arrived(Session *s, Oid database)
{
    return projections_copied(s, database, database);
}

const EnginePart INCREMENTAL_PART = {
    .steps[STEP_REGISTER] = register_sql,
    .steps[STEP_START] = start,
    .steps[STEP_SETTLED] = projections_find,
    .stop = projections_stop,
    .database_arrived = find_arrived,
    .definitions_changed = projections_look_again,
};
