/*
 * session/engine/paused_work.c: see paused_work.h.
 */
#include "session/engine/paused_work.h"

#include <limits.h>
#include <stdio.h>

#include "session/cluster/links.h"
#include "session/core.h"

static GroupId group_of(const ShardLinks *links)
{
    return links != NULL ? links->here : GROUP_HOME;
}

BackgroundKey background_key(const Engine *e, BackgroundKind kind, Oid database, int64_t id)
{
    return (BackgroundKey){kind, group_of(e->links), database, id};
}

bool background_is_paused(const Engine *e, BackgroundKind kind, Oid database, int64_t id)
{
    return crash_watch_is_paused(e->crash_watch, background_key(e, kind, database, id));
}

void background_begin(WatchedWork *work, const Engine *e, BackgroundKind kind, Oid database, int64_t id)
{
    watched_work_begin(work, e->crash_watch, background_key(e, kind, database, id));
}

/* A further group has the folder groups/N of its node. */
Status paused_work_open(Engine *e, const EngineOptions *o, Error *err)
{
    char node[PATH_MAX];
    (void)snprintf(node, sizeof node, "%s%s", vfs_root(e->vfs), group_of(o->links) != GROUP_HOME ? "/../.." : "");
    const bool is_safe_mode = server_setting(e->settings, SETTING_safe_mode).i != 0;
    TRY(crash_watch_open(vfs_is_temporary(e->vfs) ? VFS_TEMPORARY_ROOT : node, is_safe_mode, err, &e->crash_watch));
    if (engine_is_branch(e)) {
        crash_watch_pause_kind(e->crash_watch, BACKGROUND_JOB);
        crash_watch_pause_kind(e->crash_watch, BACKGROUND_SUBSCRIPTION);
        crash_watch_pause_kind(e->crash_watch, BACKGROUND_FREEZING); /* and shrinking: they would copy the base */
    }
    return ST_OK;
}
