/*
 * logical/part.c: the module's SQL functions, and the life cycle of the replication slots in an engine.
 */
#include "logical/logical.h"

#include "logical/functions.h"
#include "logical/slots.h"
#include "session/cluster/cluster_wide.h"
#include "session/core.h"

static Status register_sql(Ctx *cx, Engine *e)
{
    feed_functions_register(&e->registry);
    undo_register(&e->registry);
    return logical_register(&e->registry, cx->err);
}

static Status open_slots(Ctx *cx, Engine *e)
{
    return slots_open(cx, e, &e->slots);
}

static Status promote(Ctx *cx, Engine *e)
{
    return slots_adopt(cx, e->slots);
}

static void release(Engine *e)
{
    slots_free(e->slots);
}

const EnginePart LOGICAL_PART = {
    .steps[STEP_REGISTER] = register_sql,
    .steps[STEP_OPEN] = open_slots,
    .steps[STEP_PROMOTE] = promote,
    .release = release,
    .service = WIDE_SLOT_NAME,
    .serve = slots_serve_name,
    .write_metrics = slots_write_metrics,
    .session_ends = slots_session_ends,
    .holds_session = slots_are_held,
};
