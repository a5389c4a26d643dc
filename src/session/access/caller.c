/*
 * session/access/caller.c: see caller.h.
 */
#include "session/access/caller.h"

#include "base/rng.h"
#include "catalog/objects/routine.h"
#include "catalog/upgrade/features.h"
#include "session/access/code_privileges.h"
#include "session/access/hidden_rows.h"
#include "session/core.h"
#include "settings/copies.h"

#define REQUESTED_PATH STR_LIT("requested_search_path")

static Oid other_caller(const Session *s)
{
    return s->own->frame->caller != s->role ? s->own->frame->caller : 0;
}

CodeContext caller_context(const Session *s)
{
    return (CodeContext){.is_under_rule = code_privileges_are_authors(s),
                         .caller = other_caller(s),
                         .filters_rows = s->own->frame->filters_rows,
                         .serves_key = s->own->frame->serves_key,
                         .row_watch = other_caller(s) != 0 ? hidden_rows_watch(s) : NULL,
                         .session_user = s->session_role};
}

/* ---- the requested path ---- */

static bool has_requested_path(const Session *s)
{
    const Str requested = setting_str(s->settings, SETTING_requested_search_path);
    return requested.len > 0 && !str_eq(requested, setting_str(s->settings, SETTING_search_path));
}

static Str path_of_caller(const Session *s)
{
    return setting_str(s->settings, has_requested_path(s) ? SETTING_requested_search_path : SETTING_search_path);
}

Status caller_note_path(Session *s, SettingHow how)
{
    Str path = {0};
    if (s->own->frame->is_lowered && feature_is_active(s->view.catalog, FEATURE_CODE_PRIVILEGES)) {
        path = setting_str(s->settings, SETTING_search_path);
        if (path.len == 0) {
            path = STR_LIT("\"\"");
        }
    } else if (!setting_touched_since(s->settings, SETTING_requested_search_path, 0)) {
        return ST_OK;
    }
    return setting_set(s->settings, REQUESTED_PATH, path, how, true, &s->error);
}

void caller_end_local(Session *s, Str name, size_t mark)
{
    setting_end_local(s->settings, name, mark);
    if (str_eq(name, STR_LIT("search_path")) && setting_touched_since(s->settings, SETTING_requested_search_path, 0)) {
        setting_end_local(s->settings, REQUESTED_PATH, mark);
    }
}

uint64_t caller_hash(const Session *s)
{
    if (LIKELY(other_caller(s) == 0 && !has_requested_path(s))) {
        return s->own->frame->serves_key ? mix64(UINT64_MAX) : 0;
    }
    const Str path = path_of_caller(s);
    uint64_t hash = mix64((uint64_t)other_caller(s) << 1 | s->own->frame->filters_rows);
    for (size_t i = 0; i < path.len; i++) {
        hash = mix64(hash + (uint8_t)path.p[i]);
    }
    if (other_caller(s) != 0 && hidden_rows_watch(s) != NULL) {
        hash = mix64(hash + s->session_role);
    }
    return mix64(hash + s->own->frame->serves_key);
}

/* ---- names ---- */

static Status has_name(Session *s, Oid schema, const BareName *bare, bool *out_has)
{
    CatCandidates routines = {0};
    Oid relation = 0;
    switch (bare->kind) {
    case BARE_RELATION: TRY(catalog_relation_oid(&s->cx, &s->view, schema, bare->name, &relation)); break;
    case BARE_ROUTINE: TRY(catalog_routines_named(&s->cx, &s->view, schema, bare->name, &routines)); break;
    case BARE_NEW_OBJECT: *out_has = schema != OID_PG_CATALOG; return ST_OK;
    }
    *out_has = relation != 0 || routines.n > 0;
    return ST_OK;
}

/*
 * Finds the first schema on the caller's search path that has the name. Its OID is 0 if none has. The view must have
 * the caller's role.
 */
static Status find_for_caller(Session *s, const BareName *bare, CatObject *out_schema)
{
    char name[PATH_NAME_BYTES];
    CatObject role;
    bool is_found = false;
    TRY(catalog_object(&s->cx, &s->view, CAT_ROLE, s->view.role, &role));
    for (Str rest = path_of_caller(s); !is_found && facts_next_name(&rest, name);) {
        const char *wanted = strcmp(name, "$user") == 0 ? role.name : name;
        TRY(catalog_object_named(&s->cx, &s->view, CAT_SCHEMA, 0, str_from(wanted), out_schema));
        if (out_schema->oid != 0 && out_schema->oid != s->view.temp) {
            TRY(has_name(s, out_schema->oid, bare, &is_found));
        }
        if (is_found) {
            TRY(facts_may_search(s, out_schema->oid, &is_found));
        }
    }
    if (!is_found) {
        out_schema->oid = 0;
    }
    return ST_OK;
}

static Status refuse_name(Session *s, const BareName *bare, const CatObject *schema)
{
    const Status st =
        bare->kind == BARE_NEW_OBJECT
            ? err_set(&s->error, ST_INSUFFICIENT_PRIVILEGE, "the current schema depends on code_privileges")
            : err_set(&s->error, ST_INSUFFICIENT_PRIVILEGE, "the meaning of \"%.*s\" depends on code_privileges",
                      (int)bare->name.len, bare->name.p);
    if (has_requested_path(s)) {
        const Str path = path_of_caller(s);
        err_detail(&s->error, "Code of another role has set search_path to %.*s, which has ended with its call.",
                   (int)path.len, path.p);
    } else {
        err_detail(&s->error, "The caller finds it in schema \"%s\", but the code's author does not.", schema->name);
    }
    err_hint(&s->error, "Qualify the name, or set search_path.");
    return authorship_explain(&s->error, st);
}

/* A path that the session has set may be that of another tenant. Its default is not. */
static bool keeps_abandoned_path(const Session *s)
{
    bool waits = false;
    return has_requested_path(s) && strcmp(setting_source(s->settings, SETTING_search_path, &waits), "session") == 0;
}

/* A name that the caller would not find at all stays usable, and lowered code creates objects where its author would. */
Status caller_check_name(Session *s, const CatView *v, const BareName *bare)
{
    const bool is_requested = has_requested_path(s);
    const Oid caller = other_caller(s), role = s->view.role;
    CatObject schema = {0};
    if (LIKELY(!is_requested && (caller == 0 || bare->kind == BARE_NEW_OBJECT)) || v != &s->view ||
        v->path != s->own->names.path.v || bare->schema == OID_PG_CATALOG ||
        (bare->schema != 0 && bare->schema == v->temp)) {
        return ST_OK;
    }
    s->view.role = caller != 0 ? caller : s->role;
    const Status st = find_for_caller(s, bare, &schema);
    s->view.role = role;
    TRY(st);
    return schema.oid == bare->schema || (schema.oid == 0 && !keeps_abandoned_path(s)) ? ST_OK
                                                                                       : refuse_name(s, bare, &schema);
}
