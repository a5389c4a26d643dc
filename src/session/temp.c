/*
 * session/temp.c: temporary tables: the schema of the session, what ON COMMIT says, and their end.
 *
 * Key idea: they are ordinary tables with unlogged storage, in a schema that belongs to one session, pg_temp_PID. So transactions, savepoints, indexes
 * and sequences need to know nothing of them. The schema is made with the first of them and dropped when the session ends; what a crash has
 * left is dropped when the engine opens (temp_sweep), before there are sessions.
 *
 * ON COMMIT is remembered here alone, by OID. A table whose creation was rolled back is found missing at the next commit, and forgotten.
 */
#include <stdio.h>

#include "session/core.h"
#include "session/worker.h"

static const char prefix[] = "pg_temp_";

bool temp_is_schema(const char *name)
{
    return strncmp(name, prefix, sizeof prefix - 1) == 0;
}

static void schema_name(const Session *s, char out[CAT_NAME_MAX + 1])
{
    (void)snprintf(out, CAT_NAME_MAX + 1, "%s%d", prefix, s->pid);
}

Status temp_find(Session *s)
{
    char name[CAT_NAME_MAX + 1];
    CatObject o = {.oid = 0};
    schema_name(s, name);
    TRY(s->own->temp.used ? catalog_object_named(&s->cx, &s->view, CAT_SCHEMA, 0, str_from(name), &o) : ST_OK);
    s->view.temp = o.oid;
    return ST_OK;
}

/* ---- making it ---- */

static Status may_make(Session *s)
{
    CatObject database;
    Status st = catalog_may_use_object(&s->cx, &s->view, CAT_DATABASE, s->view.database, ACL_CREATE_TEMP);
    if (st != ST_INSUFFICIENT_PRIVILEGE) {
        return st;
    }
    err_clear(&s->error);
    TRY(catalog_object(&s->cx, &s->view, CAT_DATABASE, s->view.database, &database));
    return err_set(&s->error, st, "permission denied to create temporary tables in database \"%s\"", database.name);
}

Status session_temp_schema(Session *s, Oid *out)
{
    char name[CAT_NAME_MAX + 1];
    CatObject left;
    TRY(frame_refuse_if_confined(s, "create temporary table"));
    TRY(may_make(s));
    if (s->view.temp == 0) {
        schema_name(s, name);
        if (!s->own->temp.used) { /* of a session that could not end as it should */
            TRY(catalog_object_named(&s->cx, &s->view, CAT_SCHEMA, 0, str_from(name), &left));
            TRY(left.oid != 0 ? s->engine->ddl->drop_quietly(s, (CatAddress){2615, left.oid, 0}) : ST_OK);
        }
        TRY(catalog_create_schema(&s->cx, &s->view, str_from(name), OID_ADMIN, out));
        s->own->temp.used = true;
        TRY(facts_find_path(s)); /* the very statement may read what it makes */
    }
    *out = s->view.temp;
    return ST_OK;
}

/* ---- ON COMMIT ---- */

Status session_on_commit(Session *s, Oid table, bool drop)
{
    TempEnd end = {table, drop};
    return VEC_PUSH(&s->own->temp.ends, end) ? ST_OK : ctx_nomem(&s->cx, sizeof end);
}

static Status note_row(void *arg, const Str *values, uint32_t n)
{
    (void)values;
    (void)n;
    *(bool *)arg = true;
    return ST_OK;
}

/* Most commits find it empty. */
static Status empty(Session *s, const CatRelation *rel)
{
    bool any = false;
    const BindGiven given[] = {{.name = "t", .rel = rel}};
    TRY(frame_query(s, &(FrameOptions){.over = &(GivenRelations){given, 1}}, "SELECT 1 FROM t LIMIT 1", note_row, &any,
                    NULL));
    if (!any) {
        return ST_OK;
    }
    table_changes_emptied(s, rel);
    return catalog_truncate(&s->cx, &s->view, rel->oid);
}

/* Rows that go must not leave others that reference them. */
static Status check_references(Session *s, const CatRelation *rel)
{
    const TempTables *t = &s->own->temp;
    for (uint16_t i = 0; i < rel->n_references; i++) {
        CatRelation *child;
        bool goes_too = rel->references[i].table == rel->oid;
        for (size_t k = 0; k < t->ends.n; k++) {
            goes_too |= t->ends.v[k].table == rel->references[i].table;
        }
        if (goes_too) {
            continue;
        }
        TRY(catalog_relation(&s->cx, &s->view, rel->references[i].table, &child));
        Status st = err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "unsupported ON COMMIT and foreign key combination");
        err_detail(&s->error, "Table \"%s\" references \"%s\", but they do not have the same ON COMMIT setting.",
                   child->name, rel->name);
        catalog_release(child);
        return st;
    }
    return ST_OK;
}

static Status end_one(Session *s, const TempEnd *end, bool *out_gone)
{
    CatRelation *rel;
    Status st = catalog_relation(&s->cx, &s->view, end->table, &rel);
    *out_gone = st == ST_UNDEFINED_TABLE;
    if (*out_gone) {
        err_clear(&s->error);
        return ST_OK;
    }
    TRY(st);
    if (end->drop) {
        s->own->block.defined = true;
        st = s->engine->ddl->drop_quietly(s, (CatAddress){1259, end->table, 0});
    } else {
        st = check_references(s, rel);
        st = st == ST_OK ? empty(s, rel) : st;
    }
    catalog_release(rel);
    return st;
}

/* A transaction that wrote nothing has nothing to empty: the one before did. */
static Status run_on_commit(Session *s)
{
    TempTables *t = &s->own->temp;
    size_t n = 0;
    if (t->ends.n == 0 || s->txn == NULL || txn_id(s->txn).v == 0) {
        return ST_OK;
    }
    for (size_t i = 0; i < t->ends.n; i++) {
        bool gone;
        CatReadSet *reads = catalog_record_reads(&s->view, NULL);
        const Status st = end_one(s, &t->ends.v[i], &gone);
        catalog_record_reads(&s->view, reads);
        TRY(st);
        t->ends.v[n] = t->ends.v[i];
        n += !gone;
    }
    t->ends.n = n;
    return ST_OK;
}

static Status look_for_objects(Session *s, bool *out_has_any)
{
    char name[CAT_NAME_MAX + 1];
    CatObject schema;
    CatDependency *members = NULL;
    uint32_t count = 0;
    schema_name(s, name);
    TRY(catalog_object_named(&s->cx, &s->view, CAT_SCHEMA, 0, str_from(name), &schema));
    if (schema.oid != 0) {
        const CatAddress address = {cat_table_defs[CAT_pg_namespace].oid, schema.oid, 0};
        TRY(catalog_dependents(&s->cx, &s->view, address, &members, &count));
    }
    *out_has_any = count > 0;
    return ST_OK;
}

/* Only a cluster asks whether objects are left: a session without any may move (cluster/carry.h). */
Status temp_before_commit(Session *s)
{
    TempTables *t = &s->own->temp;
    TRY(run_on_commit(s));
    if (LIKELY(!t->used)) {
        return ST_OK;
    }
    t->will_have_objects = t->has_objects;
    if (!s->own->block.defined || s->txn == NULL || s->engine->replica == NULL) {
        return ST_OK;
    }
    const ArenaMark mark = arena_mark(s->cx.arena);
    CatReadSet *reads = catalog_record_reads(&s->view, NULL);
    const Status st = look_for_objects(s, &t->will_have_objects);
    catalog_record_reads(&s->view, reads);
    arena_rewind(s->cx.arena, mark);
    return st;
}

/* ---- the end ---- */

Status temp_drop_all(Session *s)
{
    TRY(session_prepare(s));
    if (s->view.temp == 0) {
        return ST_OK;
    }
    TRY(block_statement(s, s->own->portals.running));
    TRY(s->engine->ddl->drop_quietly(s, (CatAddress){2615, s->view.temp, 0}));
    s->own->names.are_old = s->own->block.defined = true;
    return ST_OK;
}

static Status drop_in_own_transaction(Session *s)
{
    TRY(temp_drop_all(s));
    return block_commit(s, NULL);
}

/* Whoever ends a session may have asked it to stop: that is no reason to leave its tables. */
void temp_end(Session *s)
{
    const bool is_deposed = s->engine->replica != NULL && engine_state(s->engine, NULL) != ST_OK;
    if (s->own->temp.used && !is_deposed) { /* then the next leader drops them */
        s->own->temp.ending = true;
        err_clear(&s->error);
        if (GUARDED(&s->cx, drop_in_own_transaction(s)) != ST_OK) {
            log_error(s->engine->log, LOG_WARNING, &s->error, "temporary tables stay until the next start");
            block_abort(s, NULL);
        }
    }
    VEC_DONE(&s->own->temp.ends);
}

/* ---- what a crash left ---- */

typedef struct Left {
    VEC(Oid) schemas;
} Left;

static Status note_schema(void *arg, Ctx *cx, const CatRow *row)
{
    Left *l = arg;
    Str name = cat_get_str(&row->values[pg_namespace_nspname]);
    bool is = name.len >= sizeof prefix - 1 && memcmp(name.p, prefix, sizeof prefix - 1) == 0;
    return !is || VEC_PUSH(&l->schemas, cat_get_oid(&row->values[pg_namespace_oid])) ? ST_OK
                                                                                     : ctx_nomem(cx, sizeof(Oid));
}

static Status sweep(Session *s)
{
    Left l = {.schemas = {.budget = &s->budget}};
    TRY(session_prepare(s));
    TRY(block_statement(s, NULL));
    Status st = cat_scan(&s->cx, &s->view, CAT_pg_namespace, note_schema, &l);
    for (size_t i = 0; st == ST_OK && i < l.schemas.n; i++) {
        st = s->engine->ddl->drop_quietly(s, (CatAddress){2615, l.schemas.v[i], 0});
    }
    VEC_DONE(&l.schemas);
    return st == ST_OK ? block_commit(s, NULL) : st;
}

static Status sweep_as_session(Ctx *cx, Engine *e, const char *admin, const char *database)
{
    const SessionOptions options = {.user = admin, .database = database, WORKER_SETTINGS("lock_timeout", "1s")};
    Session *s = NULL;
    TRY(session_open_worker(e, 0, &options, cx->err, &s));
    Status st = sweep(s);
    if (st != ST_OK) {
        err_copy(cx->err, &s->error);
        block_abort(s, NULL);
    }
    session_close(s);
    return st;
}

/* A prepared transaction can be in the way, or one that is being rolled back. The start waits for neither. */
Status temp_sweep(Ctx *cx, Engine *e, const char *admin, const char *database)
{
    Status st = sweep_as_session(cx, e, admin, database);
    if (st == ST_LOCK_NOT_AVAILABLE) {
        log_error(e->log, LOG_WARNING, cx->err, "temporary tables stay until the next start");
        err_clear(cx->err);
        st = ST_OK;
    }
    return st;
}
