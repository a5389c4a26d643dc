/*
 * session/access/safe_path.c: see safe_path.h. It uses SET LOCAL, so that other groups get the values with the other settings.
 */
#include "session/access/safe_path.h"

#include "session/access/caller.h"
#include "session/access/code_privileges.h"
#include "session/core.h"

static Status apply(Session *s, bool sets_path, bool imposes_rule)
{
    if (!sets_path && !imposes_rule) {
        return ST_OK;
    }
    if (sets_path) {
        TRY(session_set(s, STR_LIT("search_path"), STR_LIT("pg_catalog, pg_temp"), true));
    }
    if (imposes_rule) {
        TRY(code_privileges_impose(s, SETTING_LOCAL));
    }
    return session_prepare(s);
}

Status safe_path_begin(Session *s, bool sets_path, bool imposes_rule, SafePath *out)
{
    const SafePath path = {sets_path, imposes_rule, settings_mark(s->settings), s->own->block.n_ended};
    s->own->access.n_safe_paths += sets_path;
    s->own->access.n_maintained += imposes_rule;
    const Status st = apply(s, sets_path, imposes_rule);
    if (st != ST_OK) {
        return safe_path_end(s, &path, st);
    }
    *out = path;
    return ST_OK;
}

Status safe_path_renew(Session *s)
{
    return apply(s, s->own->access.n_safe_paths > 0, s->own->access.n_maintained > 0);
}

Status safe_path_end(Session *s, const SafePath *path, Status st)
{
    SessionPrivate *own = s->own;
    const size_t mark = own->block.n_ended == path->transactions ? path->settings_mark : 0;
    if (!path->sets_path && !path->imposes_rule) {
        return st;
    }
    if (path->sets_path) {
        ASSERT(own->access.n_safe_paths > 0);
        own->access.n_safe_paths--;
        caller_end_local(s, STR_LIT("search_path"), mark);
    }
    if (path->imposes_rule) {
        ASSERT(own->access.n_maintained > 0);
        own->access.n_maintained--;
        setting_end_local(s->settings, STR_LIT("code_privileges"), mark);
    }
    facts_from_settings(s);
    return st == ST_OK ? session_prepare(s) : st;
}
