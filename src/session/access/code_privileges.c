/*
 * session/access/code_privileges.c: see code_privileges.h.
 */
#include "session/access/code_privileges.h"

#include "base/rng.h"
#include "catalog/rights/administrators.h"
#include "catalog/upgrade/features.h"
#include "session/core.h"
#include "settings/defaults.h"

/* The places of the words of code_privileges. */
enum { WORD_AUTO, WORD_CALLER, WORD_AUTHOR };

/* ---- what the value means ---- */

bool code_privileges_are_authors(const Session *s)
{
    return s->own->access.runs_as_authors || s->own->frame->author != 0;
}

bool code_privileges_bind_definitions(const Session *s)
{
    return s->own->access.runs_as_authors || !feature_is_active(s->view.catalog, FEATURE_CODE_PRIVILEGES);
}

Oid code_privileges_binding_author(const Session *s, Oid author, Oid owner)
{
    return author != owner || code_privileges_are_authors(s) ? author : 0;
}

/* ---- changes of the value ---- */

Status code_privileges_impose(Session *s, SettingHow how)
{
    if (how == SETTING_LOCAL && s->own->access.runs_as_authors) {
        return ST_OK;
    }
    block_note_settings(s);
    TRY(setting_set(s->settings, STR_LIT("code_privileges"), STR_LIT("author"), how, true, &s->error));
    facts_from_settings(s);
    ASSERT(s->own->access.runs_as_authors);
    return ST_OK;
}

Status code_privileges_await_coordinator(Session *s)
{
    TRY(setting_resolve_auto(s->settings, SETTING_code_privileges, WORD_AUTO, &s->error));
    return setting_put(s->settings, SETTING_code_privileges, STR_LIT("author"), &s->error);
}

Status code_privileges_resolve_auto(Session *s)
{
    bool had = false;
    TRY(catalog_had_administrators(&s->cx, &s->view, &had));
    return setting_resolve_auto(s->settings, SETTING_code_privileges, had ? WORD_AUTHOR : WORD_AUTO, &s->error);
}

Status code_privileges_note_administrator(Session *s)
{
    const int64_t word = setting_i64(s->settings, SETTING_code_privileges);
    bool is_first = false;
    TRY(catalog_note_administrator(&s->cx, &s->view, &is_first));
    if (word == WORD_CALLER) {
        session_notice(s, "WARNING", ST_WARNING, NULL,
                       "a member of pg_administrator can become a superuser while code_privileges is \"caller\"");
    } else if (word == WORD_AUTO && is_first) {
        session_notice(s, "NOTICE", ST_OK,
                       "Code of unprivileged roles no longer runs with the privileges of a superuser or another "
                       "protected role that calls it.",
                       "code_privileges is now \"author\", because pg_administrator has its first member");
    }
    return ST_OK;
}

void code_privileges_follow_settings(Session *s)
{
    s->own->access.runs_as_authors = setting_i64(s->settings, SETTING_code_privileges) == WORD_AUTHOR;
    s->own->access.has_requested_paths |= setting_str(s->settings, SETTING_requested_search_path).len > 0;
}
