/*
 * session/access/safe_path.c: see safe_path.h. It is a SET LOCAL, so that other groups get it with the other settings.
 */
#include "session/access/safe_path.h"

#include "session/core.h"

static Status set_path(Session *s)
{
    TRY(session_set(s, STR_LIT("search_path"), STR_LIT("pg_catalog, pg_temp"), true));
    s->own->names_are_old = true;
    return ST_OK;
}

Status safe_path_begin(Session *s, SafePath *out)
{
    const SafePath path = {true, settings_mark(s->settings), s->own->block.n_ended};
    s->own->n_safe_paths++;
    Status st = set_path(s);
    st = st == ST_OK ? session_prepare(s) : st;
    if (st != ST_OK) {
        return safe_path_end(s, &path, st);
    }
    *out = path;
    return ST_OK;
}

Status safe_path_renew(Session *s)
{
    if (s->own->n_safe_paths == 0) {
        return ST_OK;
    }
    TRY(set_path(s));
    return session_prepare(s);
}

Status safe_path_end(Session *s, const SafePath *path, Status st)
{
    SessionPrivate *own = s->own;
    if (!path->is_set) {
        return st;
    }
    ASSERT(own->n_safe_paths > 0);
    own->n_safe_paths--;
    setting_end_local(s->settings, STR_LIT("search_path"),
                      own->block.n_ended == path->transactions ? path->settings_mark : 0);
    facts_from_settings(s);
    own->names_are_old = true;
    return st == ST_OK ? session_prepare(s) : st;
}
