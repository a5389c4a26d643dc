/*
 * maintenance/named_texts.c: the part of the upgrade to format 5 that needs a session. It binds the rules and routine
 * bodies that are in named text (bind/stored/change.h), under the settings of their database and their own SET clauses.
 *
 * Each object has a transaction of its own. One that fails stays as it is and is logged. An upgraded directory is looked
 * through at every start and promotion, which also finishes what a crash has cut short.
 */
#include <stdio.h>

#include "base/guard.h"
#include "bind/stored/change.h"
#include "catalog/objects/routine.h"
#include "catalog/upgrade/features.h"
#include "ddl/ddl.h"
#include "maintenance/maintenance.h"
#include "session/core.h"
#include "session/worker.h"

enum { WHAT_BYTES = 3 * CAT_NAME_MAX + 64 };

typedef VEC(CatAddress) NamedTexts;

/* Every object of a user depends on something, and pg_depend has far fewer built-in rows than pg_proc. */
static Status find_in_class(Ctx *cx, CatView *v, CatTableNo table, NamedTexts *io_found)
{
    CatAddress object = {cat_table_defs[table].oid, 0, 0};
    const HeapValue key = cat_oid(object.class_id);
    CatRowSet set;
    TRY(cat_find(cx, v, pg_depend_depender_index, &key, 1, &set));
    const ArenaMark mark = arena_mark(cx->arena);
    for (uint32_t i = 0; i < set.n; i++) {
        const Oid previous = object.oid;
        const char *text = "";
        object.oid = cat_get_oid(&set.rows[i].values[pg_depend_objid]);
        TRY(object.oid != previous ? bind_named_text_of(cx, v, object, &text) : ST_OK);
        TRY(text[0] == '\0' || VEC_PUSH(io_found, object) ? ST_OK : ctx_nomem(cx, sizeof object));
        arena_rewind(cx->arena, mark);
    }
    return ST_OK;
}

static Status find_objects(void *io_found, Ctx *cx, CatView *v)
{
    bool may_exist = false;
    TRY(feature_was_inactive(cx, v, FEATURE_BOUND_WRITES, &may_exist));
    if (!may_exist || !feature_is_active(v->catalog, FEATURE_BOUND_WRITES)) {
        return ST_OK;
    }
    TRY(find_in_class(cx, v, CAT_pg_proc, io_found));
    return find_in_class(cx, v, CAT_pg_rewrite, io_found);
}

/* Of a routine's SET clauses, only those that decide what a literal means. */
static Status apply_own_settings(Session *s, const HeapValue *config)
{
    static const char *const names[] = {"search_path",          "TimeZone",    "DateStyle", "IntervalStyle",
                                        "lc_monetary",          "array_nulls", "xmloption", "timezone_abbreviations",
                                        "transform_null_equals"};
    const char **entries = NULL;
    uint32_t n = 0;
    TRY(catalog_text_array(&s->cx, config, &entries, &n));
    for (uint32_t i = 0; i < n; i++) {
        const Str name = {entries[i], strcspn(entries[i], "=")};
        for (size_t k = 0; k < ARRAY_LEN(names); k++) {
            if (str_eq_ascii_nocase(name, str_from(names[k]))) {
                TRY(session_set(s, name, str_from(name.p + name.len + 1), true));
            }
        }
    }
    return session_prepare(s);
}

static Status bind_object(Session *s, const char *database, CatAddress object, char out_what[WHAT_BYTES])
{
    const bool is_routine = object.class_id == cat_table_defs[CAT_pg_proc].oid;
    const HeapValue key = cat_oid(object.oid);
    CatRow row;
    TRY(session_prepare(s));
    TRY(block_statement(s, NULL));
    TRY(cat_find_one(&s->cx, &s->view, is_routine ? pg_proc_oid_index : pg_rewrite_oid_index, &key, 1, &row));
    if (row.values != NULL) {
        const Str name = cat_get_str(is_routine ? &row.values[pg_proc_proname] : &row.values[pg_rewrite_rulename]);
        (void)snprintf(out_what, WHAT_BYTES, "upgrade: database \"%s\": %s \"%.*s\" (OID %u) stays stored by names",
                       database, is_routine ? "routine" : "rule", (int)name.len, name.p, object.oid);
        /* Once more without a role, so that the administrator's own settings do not hide those of the database. */
        TRY(s->engine->ddl->apply_stored_settings(s, s->view.database, 0));
        TRY(setting_set(s->settings, STR_LIT("lock_timeout"), STR_LIT("1s"), SETTING_LOCAL, true, &s->error));
        TRY(setting_set(s->settings, STR_LIT("role"), STR_LIT("none"), SETTING_LOCAL, true, &s->error));
        facts_from_settings(s);
        TRY(is_routine ? apply_own_settings(s, &row.values[pg_proc_proconfig]) : session_prepare(s));
        TRY(ddl_bind_named(s, object));
        session_note_definitions(s);
    }
    return block_commit(s, NULL);
}

static Status bind_objects(Ctx *cx, Engine *e, const char *admin, const char *database, const NamedTexts *found)
{
    const SessionOptions options = {.user = admin, .database = database};
    size_t n_bound = 0;
    for (size_t i = 0; i < found->n; i++) {
        char what[WHAT_BYTES] = "upgrade: a definition stays stored by names";
        Session *s = NULL;
        TRY(ctx_poll(cx));
        if (session_open_worker(e, 0, &options, cx->err, &s) != ST_OK) {
            log_error(e->log, LOG_WARNING, cx->err, what);
            err_clear(cx->err);
            return ST_OK;
        }
        if (GUARDED(&s->cx, bind_object(s, database, found->v[i], what)) == ST_OK) {
            n_bound++;
        } else {
            log_error(e->log, LOG_WARNING, &s->error, what);
            block_abort(s, NULL);
        }
        session_close(s);
    }
    if (n_bound > 0) {
        log_line(e->log, LOG_INFO, "upgrade: database \"%s\": %zu rules and routines bound", database, n_bound);
    }
    return ST_OK;
}

static Status bind_in_database(Ctx *cx, Engine *e, const char *admin, const EngineDatabase *d)
{
    NamedTexts found = {.budget = &e->budget};
    Status st = engine_transact_in(cx, e, d->oid, find_objects, &found);
    if (st == ST_OK) {
        st = bind_objects(cx, e, admin, d->name, &found);
    }
    VEC_DONE(&found);
    return st;
}

Status engine_bind_named_texts(Ctx *cx, Engine *e)
{
    return engine_each_database(cx, e, bind_in_database, "looking for rules and routines of an earlier format",
                                &(bool){true});
}
