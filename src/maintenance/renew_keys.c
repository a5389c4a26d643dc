/*
 * maintenance/renew_keys.c: the part of an upgrade that renews earlier keys (catalog/upgrade/earlier_keys.h).
 *
 * Each group renews its own, and each index or partition key has a transaction of its own. One that fails keeps its
 * earlier keys and is logged. An upgraded directory is looked through at every start and promotion, which also finishes
 * what a crash has cut short. As in REINDEX, the functions of a key run as the table's owner.
 */
#include <stdio.h>

#include "base/guard.h"
#include "catalog/other_database.h"
#include "catalog/shard/database_owner.h"
#include "catalog/upgrade/earlier_keys.h"
#include "catalog/upgrade/features.h"
#include "ddl/ddl.h"
#include "maintenance/maintenance.h"
#include "session/core.h"
#include "session/worker.h"
#include "txn/losers/losers.h"

enum { WHAT_BYTES = 2 * CAT_NAME_MAX + 128, PAUSE_US = 5 * 1000 * 1000, PAUSE_US_MAX = 64 * PAUSE_US };

typedef struct Renewal {
    Engine *engine;
    const _Atomic uint32_t *intr; /* NULL = none */
    VEC(Oid) databases;
    Oid database;             /* the one at hand */
    UncorrectedKeysVec found; /* in it */
    Session *session;         /* NULL between two keys */
    U64Map failed;            /* by database and relation: these are not tried again */
    bool must_return;         /* a table was in use */
} Renewal;

static bool is_stopped(const Renewal *r)
{
    return r->intr != NULL && atomic_load(r->intr) != 0;
}

/* ---- one index or partition key ---- */

static void pass_on_stop(void *arg)
{
    const Renewal *r = arg;
    if (r->session != NULL && is_stopped(r)) {
        session_interrupt(r->session, INTR_TERMINATE);
    }
}

static Status renew_in_session(Session *s, const SessionOptions *options, UncorrectedKeys keys,
                               char out_what[WHAT_BYTES])
{
    const HeapValue key = cat_oid(keys.relation);
    CatObject database;
    CatRow row;
    TRY(session_prepare(s));
    TRY(block_statement(s, NULL));
    TRY(catalog_object(&s->cx, &s->view, CAT_DATABASE, s->view.database, &database));
    TRY(cat_find_one(&s->cx, &s->view, pg_class_oid_index, &key, 1, &row));
    if (row.values != NULL && row.values[pg_class_relpersistence].u8 != 't') {
        const Str name = cat_get_str(&row.values[pg_class_relname]);
        (void)snprintf(out_what, WHAT_BYTES, "upgrade: database \"%s\": queries do not use %s \"%.*s\" (OID %u)",
                       database.name, keys.relation != keys.table ? "index" : "the partition key of", (int)name.len,
                       name.p, keys.relation);
        TRY(session_worker_prefer_database(s, options));
        TRY(session_prepare(s));
        TRY(ddl_renew_keys(s, keys.table, keys.relation));
        session_note_definitions(s);
    }
    return block_commit(s, NULL);
}

/* Statements queue behind its wait for a lock, so that wait is short. */
static Status renew(Ctx *cx, Renewal *r, UncorrectedKeys keys)
{
    const SessionOptions options = {
        .application_name = "upgrade", .owner = r, .poll_hook = pass_on_stop, WORKER_SETTINGS("lock_timeout", "500ms")};
    char what[WHAT_BYTES] = "upgrade: renewing the keys of an earlier format";
    const uint64_t id = (uint64_t)r->database << 32 | keys.relation;
    uint64_t unused = 0;
    if (u64map_get(&r->failed, id, &unused)) {
        return ST_OK;
    }
    Session *s = NULL;
    TRY(session_open_worker(r->engine, r->database, &options, cx->err, &s));
    r->session = s;
    const Status st = GUARDED(&s->cx, renew_in_session(s, &options, keys, what));
    const bool is_in_use = st == ST_LOCK_NOT_AVAILABLE || st == ST_DEADLOCK_DETECTED;
    r->session = NULL;
    r->must_return |= is_in_use;
    if (st != ST_OK) {
        log_error(r->engine->log, LOG_WARNING, &s->error, what);
        block_abort(s, NULL);
    }
    session_close(s);
    return st == ST_OK || is_in_use || u64map_put(&r->failed, id, 0) ? ST_OK : ctx_nomem(cx, sizeof id);
}

/* ---- all of them ---- */

static Status list_databases(void *arg, Ctx *cx, CatView *v)
{
    Renewal *r = arg;
    CatRowSet set = {0};
    bool may_exist = false;
    TRY(feature_was_inactive(cx, v, FEATURE_NESTED_COLLATIONS, &may_exist));
    if (may_exist && feature_is_active(v->catalog, FEATURE_CORRECTED_KEYS)) {
        TRY(cat_find(cx, v, pg_database_oid_index, NULL, 0, &set));
    }
    for (uint32_t i = 0; i < set.n; i++) {
        const Oid database = cat_get_oid(&set.rows[i].values[pg_database_oid]);
        bool is_absent = false;
        TRY(catalog_database_is_absent(cx, v, database, &is_absent));
        if (!is_absent && !VEC_PUSH(&r->databases, database)) {
            return ctx_nomem(cx, sizeof database);
        }
    }
    return ST_OK;
}

static Status find_keys(void *arg, Ctx *cx, CatView *v)
{
    Renewal *r = arg;
    return v->database == r->database ? catalog_find_uncorrected_keys(cx, v, &r->found)
                                      : catalog_in_database(cx, v, r->database, find_keys, r);
}

static Status renew_database(Ctx *cx, Renewal *r, Oid database)
{
    r->database = database;
    r->found.n = 0;
    TRY(engine_transact(cx, r->engine, find_keys, r, NULL));
    if (r->found.n > 0) { /* Transactions that a crash has cut short would be in the way. */
        TRY(txn_wait_losers(cx, r->engine->txns));
    }
    for (size_t i = 0; i < r->found.n && !is_stopped(r); i++) {
        TRY(renew(cx, r, r->found.v[i]));
    }
    return ST_OK;
}

static void report(Ctx *cx, const Renewal *r, Status st)
{
    if (st != ST_OK && !is_stopped(r)) {
        log_error(r->engine->log, LOG_WARNING, cx->err, "upgrade: looking for keys of an earlier format");
    }
    err_clear(cx->err);
}

void engine_renew_keys(Engine *e, const _Atomic uint32_t *intr)
{
    Renewal r = {.engine = e, .intr = intr, .databases = {.budget = &e->budget}, .found = {.budget = &e->budget}};
    Error err;
    Ctx cx;
    err_clear(&err);
    ctx_init(&cx, &err, &e->budget, NULL);
    cx.intr = intr;
    u64map_init(&r.failed, &e->budget);
    report(&cx, &r, engine_transact(&cx, e, list_databases, &r, NULL));
    for (int64_t pause_us = PAUSE_US; !is_stopped(&r); pause_us += pause_us < PAUSE_US_MAX ? pause_us : 0) {
        r.must_return = false;
        for (size_t i = 0; i < r.databases.n; i++) {
            report(&cx, &r, renew_database(&cx, &r, r.databases.v[i]));
        }
        if (!r.must_return || intr == NULL) {
            break;
        }
        os_park((_Atomic uint32_t *)intr, 0, pause_us); /* it only reads the word */
    }
    u64map_done(&r.failed);
    VEC_DONE(&r.found);
    VEC_DONE(&r.databases);
}
