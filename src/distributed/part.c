/*
 * distributed/part.c: the life cycle of this module in an engine.
 */
#include "distributed/databases/databases.h"
#include "distributed/distributed.h"

#include "distributed/backup/backup.h"
#include "distributed/commit/commit.h"
#include "distributed/config/report.h"
#include "distributed/define/definition.h"
#include "distributed/home/home.h"
#include "distributed/link/hooks.h"
#include "distributed/move/partitioner.h"
#include "distributed/move/rows.h"
#include "distributed/roster/cluster_sql.h"
#include "distributed/sequences.h"
#include "distributed/wide/wide.h"

static Status prepare(Engine *e, const EngineOptions *o, Error *err)
{
    TRY(links_prepare(e, o, err));
    TRY(home_open(e, err));
    TRY(sequence_ranges_open(e, err));
    return partitioner_new(e, err);
}

static Status register_sql(Ctx *cx, Engine *e)
{
    commit_view_register(&e->registry);
    TRY(cluster_sql_register(&e->registry, cx->err));
    return definition_functions_register(&e->registry, cx->err);
}

static Status open_catalog(Ctx *cx, Engine *e)
{
    databases_borrow_oids(e);
    return wide_functions_open(cx, e);
}

static Status promote(Ctx *cx, Engine *e)
{
    return decisions_start(e, cx->err);
}

/* The partition manager runs statements, so it starts only when writers are admitted. */
static Status lead(Ctx *cx, Engine *e)
{
    return partitioner_start(e, cx->err);
}

static Status serve(Ctx *cx, Engine *e)
{
    TRY(promote(cx, e));
    TRY(local_groups_open(cx, e));
    return local_groups_are_restored(e) ? ST_OK : lead(cx, e); /* restore_gather_groups starts the manager */
}

static void interrupt(Engine *e)
{
    home_stop(e);
    decisions_stop(e);
}

static void close_all(Engine *e, bool checkpoint)
{
    local_groups_close(e, checkpoint);
    decisions_free(e);
    sequence_ranges_close(e);
    partitioner_free(e);
    home_close(e);
    links_done(e);
}

static Status write_metrics(Ctx *cx, Engine *e, StrBuf *out)
{
    TRY(cluster_write_metrics(cx, e, out));
    TRY(config_write_metrics(cx, e, out));
    partitioner_write_metrics(e, out);
    return ST_OK;
}

static void session_ends(Session *s)
{
    if (s->own->cluster.coordinator != NULL) {
        wide_forget_keys(s);
        home_session_ends(s);
        remote_done(s);
    }
    wide_session_ends(s);
    move_session_ends(s);
    backup_session_ends(s);
}

const EnginePart DISTRIBUTED_PART = {
    .prepare = prepare,
    .steps[STEP_REGISTER] = register_sql,
    .steps[STEP_INITIALISE] = local_groups_found,
    .steps[STEP_OPEN] = open_catalog,
    .steps[STEP_SERVE] = serve,
    .steps[STEP_PROMOTE] = promote,
    .steps[STEP_LEAD] = lead,
    .interrupt = interrupt,
    .stop = partitioner_stop,
    .close = close_all,
    .release = wide_functions_free,
    .write_metrics = write_metrics,
    .session_ends = session_ends,
    .holds_session = home_has_session_locks,
};
