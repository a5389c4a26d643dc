/*
 * maintenance/exact_dependencies.c: the part of the upgrade to format 6 that needs a session. Earlier formats made a stored
 * query depend on all columns of a whole row or of a function's result.
 *
 * The first pass over a database stores keyed lists (bind/stored/function_columns.h), and the second recomputes pg_depend. They
 * are separate because some positional lists are read with the help of what other objects depend on.
 *
 * Each object has a transaction of its own in each pass. One that fails stays as it is and is logged. Both passes are repeated
 * at every start and promotion until they have succeeded in all databases, which a row of rdb_counter records.
 */
#include <stdio.h>

#include "base/guard.h"
#include "catalog/upgrade/features.h"
#include "ddl/ddl.h"
#include "maintenance/maintenance.h"
#include "session/core.h"
#include "session/worker.h"

enum { COUNTER_EXACT_DEPENDENCIES = 60, WHAT_BYTES = CAT_NAME_MAX + 128 };

static Status check_if_due(void *out_due, Ctx *cx, CatView *v)
{
    const HeapValue key = cat_int4(COUNTER_EXACT_DEPENDENCIES);
    bool is_upgraded = false;
    CatRow done;
    TRY(feature_was_inactive(cx, v, FEATURE_EXACT_DEPENDENCIES, &is_upgraded));
    TRY(cat_find_one(cx, v, rdb_counter_id_index, &key, 1, &done));
    *(bool *)out_due = is_upgraded && done.values == NULL && feature_is_active(v->catalog, FEATURE_EXACT_DEPENDENCIES);
    return ST_OK;
}

static Status note_done(void *unused, Ctx *cx, CatView *v)
{
    const HeapValue row[] = {
        [rdb_counter_id] = cat_int4(COUNTER_EXACT_DEPENDENCIES), [rdb_counter_value] = heap_i64(0)};
    bool is_due = false;
    (void)unused;
    TRY(check_if_due(&is_due, cx, v));
    return is_due ? cat_insert(cx, v, CAT_rdb_counter, row) : ST_OK;
}

typedef VEC(CatAddress) StoredQueries;

typedef struct Search {
    CatTableNo table;
    unsigned column; /* which is NULL in a row without a stored query */
    StoredQueries *found;
} Search;

static Status note_object(void *arg, Ctx *cx, const CatRow *row)
{
    const Search *s = arg;
    const CatAddress object = {cat_table_defs[s->table].oid, cat_get_oid(&row->values[0]), 0};
    const bool has_query = object.oid >= OID_FIRST_NORMAL && row->values[s->column].state != HEAP_NULL;
    return !has_query || VEC_PUSH(s->found, object) ? ST_OK : ctx_nomem(cx, sizeof object);
}

static Status find_objects(void *io_found, Ctx *cx, CatView *v)
{
    Search searches[] = {{CAT_pg_rewrite, pg_rewrite_ev_action, io_found},
                         {CAT_pg_proc, pg_proc_prosqlbody, io_found},
                         {CAT_pg_policy, pg_policy_oid, io_found},
                         {CAT_pg_trigger, pg_trigger_tgqual, io_found}};
    for (size_t i = 0; i < ARRAY_LEN(searches); i++) {
        TRY(cat_scan(cx, v, searches[i].table, note_object, &searches[i]));
    }
    return ST_OK;
}

typedef Status Pass(Session *s, CatAddress object);

static Status renew_object(Session *s, Pass *pass, CatAddress object)
{
    TRY(session_prepare(s));
    TRY(block_statement(s, NULL));
    TRY(pass(s, object));
    session_note_definitions(s);
    return block_commit(s, NULL);
}

static Status run_pass(Ctx *cx, Session *s, const char *database, Pass *pass, const StoredQueries *found,
                       bool *io_complete)
{
    for (const CatAddress *object = found->v; object < found->v + found->n; object++) {
        const ArenaMark mark = arena_mark(s->cx.arena);
        TRY(ctx_poll(cx));
        if (GUARDED(&s->cx, renew_object(s, pass, *object)) != ST_OK) {
            char what[WHAT_BYTES];
            (void)snprintf(what, sizeof what,
                           "upgrade: database \"%s\": pg_describe_object(%u, %u, 0) keeps its former dependencies",
                           database, object->class_id, object->oid);
            log_error(s->engine->log, LOG_WARNING, &s->error, what);
            block_abort(s, NULL);
            err_clear(&s->error);
            *io_complete = false;
        }
        arena_rewind(s->cx.arena, mark);
    }
    return ST_OK;
}

static Status run_passes(Ctx *cx, Engine *e, const char *admin, const char *database, const StoredQueries *found,
                         bool *io_complete)
{
    static const char *const settings[] = {"lock_timeout", "1s"};
    const SessionOptions options = {.user = admin, .database = database, .settings = settings, .n_settings = 1};
    Session *s = NULL;
    if (found->n == 0) {
        return ST_OK;
    }
    if (session_open_worker(e, 0, &options, cx->err, &s) != ST_OK) {
        log_error(e->log, LOG_WARNING, cx->err,
                  "upgrade: the definitions of a database keep their former dependencies");
        err_clear(cx->err);
        *io_complete = false;
        return ST_OK;
    }
    Status st = run_pass(cx, s, database, ddl_renew_text, found, io_complete);
    if (st == ST_OK) {
        st = run_pass(cx, s, database, ddl_renew_dependencies, found, io_complete);
    }
    session_close(s);
    log_line(e->log, LOG_INFO, "upgrade: database \"%s\": dependencies of %zu definitions checked", database, found->n);
    return st;
}

/* ST_RETRY: something is left for the next start. */
static Status renew_in_database(Ctx *cx, Engine *e, const char *admin, const EngineDatabase *d)
{
    StoredQueries found = {.budget = &e->budget};
    bool complete = true;
    Status st = engine_transact_in(cx, e, d->oid, find_objects, &found);
    if (st == ST_OK) {
        st = run_passes(cx, e, admin, d->name, &found, &complete);
    }
    VEC_DONE(&found);
    return st == ST_OK && !complete ? ST_RETRY : st;
}

static Status renew_if_due(Ctx *cx, Engine *e, const char *doing)
{
    bool is_due = false, complete = true;
    TRY(engine_transact_in(cx, e, 0, check_if_due, &is_due));
    if (!is_due) {
        return ST_OK;
    }
    TRY(engine_each_database(cx, e, renew_in_database, doing, &complete));
    return complete ? engine_transact_in(cx, e, 0, note_done, NULL) : ST_OK;
}

Status engine_renew_dependencies(Ctx *cx, Engine *e)
{
    static const char doing[] = "recomputing the dependencies of an earlier format";
    return engine_pass_over_damage(cx, e, doing, renew_if_due(cx, e, doing));
}
