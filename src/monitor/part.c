/*
 * monitor/part.c: the life cycle of this module in an engine.
 */
#include "monitor/monitor.h"
#include "monitor/monitor_int.h"

static Status register_sql(Ctx *cx, Engine *e)
{
    advice_register(&e->registry);
    samples_register(&e->registry);
    return paused_work_register(&e->registry, cx->err);
}

static Status start(Ctx *cx, Engine *e)
{
    paused_work_warn(cx, e);
    if (e->serves) {
        stale_indexes_warn(cx, e);
    }
    return sampler_start(e, cx->err);
}

const EnginePart MONITOR_PART = {
    .steps[STEP_REGISTER] = register_sql,
    .steps[STEP_START] = start,
    .close = sampler_stop,
    .clients_resume = sampler_note_first_request,
};
