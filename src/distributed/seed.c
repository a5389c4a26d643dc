/*
 * distributed/seed.c: the calls by which home seeds a group (see seed.h).
 *
 * One session holds the lock on the members from the first call to the commit that makes the group ACTIVE. The catalogs are
 * written by calls outside of its transaction, because no participant can take over its state before the group has its role and database.
 */
#include "distributed/seed.h"

#include "catalog/shard/database_owner.h"
#include "catalog/shard/seed/seed.h"
#include "catalog/upgrade/features.h"
#include "session/core.h"
#include "distributed/move/place.h"
#include "distributed/move/rows.h"
#include "session/invalidation.h"
#include "session/transaction/two_phase.h"
#include "session/worker.h"

enum { LEADER_WAIT_US = 10 * 1000 * 1000 };

/* The numbers are sent. */
typedef enum SeedStep {
    STEP_BEGIN = 1,
    STEP_LIST = 2,
    STEP_APPLY = 3,
    STEP_JOIN = 4, /* in the coordinator's transaction: it belongs to this attempt */
} SeedStep;

/* A request begins with it. */
typedef struct SeedHead {
    uint64_t attempt;
    uint32_t step;
    Oid database;
} SeedHead;
STATIC_ASSERT(sizeof(SeedHead) == 16, "it is sent");

/* ---- in the group ---- */

typedef struct Served {
    GroupId here;
    SeedHead head;
    Str body;
    StrBuf *answer;
} Served;

static Status serve(void *arg, Ctx *cx, CatView *v)
{
    const Served *r = arg;
    TRY(catalog_seed_admit(cx, v, r->here, r->head.attempt, r->head.step == STEP_BEGIN));
    return r->head.step == STEP_LIST    ? catalog_seed_listing(cx, v, r->head.database, r->answer)
           : r->head.step == STEP_APPLY ? catalog_seed_apply(cx, v, r->head.database, r->body)
                                        : ST_OK;
}

/* Waits until the step is durable before it answers, so that a failover cannot lose a step that was answered. */
static Status serve_alone(Session *s, Served *r)
{
    Engine *e = s->engine;
    Lsn gate = LSN_NONE;
    TRY(engine_transact(&s->cx, e, serve, r, &gate));
    if (r->head.step == STEP_APPLY) {
        atomic_fetch_add(&e->type_changes, 1);
        engine_announce_definitions(e, DID_DEFINE);
        TRY(r->head.database == 0 ? catalog_reload_locales(&s->cx, e->catalog) : ST_OK);
    }
    return wal_wait(&s->cx, engine_store(e), gate);
}

Status seed_serve(Session *s, Str request, StrBuf *answer)
{
    Served r = {.here = session_group(s), .answer = answer};
    if (request.len >= sizeof r.head) {
        memcpy(&r.head, request.p, sizeof r.head);
        r.body = (Str){request.p + sizeof r.head, request.len - sizeof r.head};
    }
    if (r.head.step < STEP_BEGIN || r.head.step > STEP_JOIN || (r.head.step == STEP_JOIN) != (s->txn != NULL)) {
        return err_set(&s->error, ST_PROTOCOL_VIOLATION, "invalid request to seed a group");
    }
    return r.head.step == STEP_JOIN ? serve(&r, &s->cx, &s->view) : serve_alone(s, &r);
}

/* ---- home's sessions ---- */

typedef struct Seeding {
    Ctx *cx; /* the caller's */
    Engine *engine;
    GroupId group;
    uint64_t attempt;
    StrBuf request, answer;
} Seeding;

typedef Status SeedingWork(Seeding *z, Session *s);

typedef struct Relay {
    const Ctx *from;
    Session *to;
} Relay;

static void relay_interrupts(void *owner)
{
    const Relay *relay = owner;
    /* Relaxed: an interrupt is advisory. */
    const uint32_t bits = relay->from->intr != NULL ? atomic_load_explicit(relay->from->intr, memory_order_relaxed) : 0;
    if (bits != 0 && relay->to != NULL) {
        atomic_fetch_or(&relay->to->intr, bits);
    }
}

static Status begin_and_work(Seeding *z, Session *s, Oid database, SeedingWork *work)
{
    if (s->view.database != database) {
        return err_set(&s->error, ST_OBJECT_IN_USE, "database %u has been renamed", database);
    }
    TRY(session_begin_read_committed(s));
    TRY(block_statement(s, NULL));
    TRY(work(z, s));
    return block_commit(s, NULL);
}

/* Runs `work` in a transaction of a new session, and commits. A failure is recorded in `cx`. */
static Status in_session(Seeding *z, Ctx *cx, Oid database, SeedingWork *work)
{
    Relay relay = {.from = z->cx};
    /* All DDL queues behind a wait for the members' lock. */
    const SessionOptions options = {.application_name = "partition manager",
                                    .owner = &relay,
                                    .poll_hook = relay_interrupts,
                                    WORKER_SETTINGS("lock_timeout", "1s", "synchronous_commit", "on")};
    Session *s = NULL;
    const Status opened = session_open_worker(z->engine, database, &options, cx->err, &s);
    if (opened == ST_INVALID_CATALOG_NAME) {
        err_clear(cx->err);
        return err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "cannot copy the reference tables of database %u, which takes no connections", database);
    }
    TRY(opened);
    relay.to = s;
    session_enter(s);
    session_running(s, STR_LIT("seeding a group"));
    const Status st = session_leave(s, SESSION_GUARDED(s, begin_and_work(z, s, database, work)));
    if (st != ST_OK) {
        err_copy(cx->err, session_error(s));
    }
    relay.to = NULL;
    session_close(s);
    return st;
}

/* ---- the steps ---- */

static void begin_request(Seeding *z, SeedStep step, Oid database)
{
    const SeedHead head = {z->attempt, step, database};
    strbuf_reset(&z->request);
    strbuf_append(&z->request, &head, sizeof head);
}

static Status ask(Seeding *z, Session *s)
{
    strbuf_reset(&z->answer);
    TRY(z->request.failed ? ctx_nomem(&s->cx, z->request.len) : ST_OK);
    return remote_ask(&s->cx, z->engine, z->group, 0, CALL_SEED, strbuf_str(&z->request), LEADER_WAIT_US, &z->answer);
}

static Status join(Seeding *z, Session *s)
{
    const SeedHead head = {z->attempt, STEP_JOIN, 0};
    const GroupList group = {1, {z->group}};
    return remote_call(s, &group, CALL_SEED, CALL_WRITES, (Str){(const char *)&head, sizeof head}, NULL, NULL);
}

static Status copy_catalog(Seeding *z, Session *s, Oid database)
{
    begin_request(z, STEP_LIST, database);
    TRY(ask(z, s));
    begin_request(z, STEP_APPLY, database);
    TRY(catalog_seed_changes(&s->cx, &s->view, database, strbuf_str(&z->answer), &z->request));
    return ask(z, s);
}

/* Their writers wait for the lock on the members, which the first session holds. */
static Status copy_reference_tables(Seeding *z, Session *s)
{
    const GroupList group = {1, {z->group}};
    Oid *tables = NULL;
    uint32_t n = 0;
    TRY(join(z, s));
    TRY(catalog_colocated_tables(&s->cx, &s->view, 0, &tables, &n));
    for (uint32_t i = 0; i < n; i++) {
        TRY(rows_copy(s, &(RowSet){.table = tables[i]}, GROUP_HOME, &group, NULL));
    }
    return ST_OK;
}

static Status copy_all(Seeding *z, Session *s)
{
    Oid *databases = NULL;
    uint32_t n = 0;
    begin_request(z, STEP_BEGIN, 0);
    TRY(ask(z, s));
    TRY(copy_catalog(z, s, 0));
    TRY(catalog_database_oids(&s->cx, &s->view, &databases, &n));
    for (uint32_t i = 0; i < n; i++) {
        CatDatabaseOwner row;
        bool has_references = false;
        TRY(catalog_database_owner(&s->cx, &s->view, databases[i], &row));
        if (row.owner != OWNER_NONE) {
            continue;
        }
        TRY(copy_catalog(z, s, databases[i]));
        TRY(catalog_has_reference_tables(&s->cx, &s->view, databases[i], &has_references));
        TRY(has_references ? in_session(z, &s->cx, databases[i], copy_reference_tables) : ST_OK);
    }
    return ST_OK;
}

static Status find_group(Session *s, GroupId id, CatGroup *out_group)
{
    CatGroup *groups = NULL;
    uint32_t n = 0;
    TRY(catalog_groups(&s->cx, &s->view, &groups, &n));
    for (uint32_t i = 0; i < n; i++) {
        if (groups[i].id == id && groups[i].state != GROUP_RETIRED) {
            *out_group = groups[i];
            return ST_OK;
        }
    }
    return err_set(&s->error, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "group %u is not forming", id);
}

static Status seed(Seeding *z, Session *s)
{
    CatGroup group = {0};
    GroupList members;
    TRY(catalog_lock_members(&s->cx, &s->view, true));
    TRY(find_group(s, z->group, &group));
    if (group.state != GROUP_FORMING) {
        return ST_OK;
    }
    TRY(catalog_member_groups(&s->cx, &s->view, &members));
    if (members.n == GROUPS_MAX) {
        return err_set(&s->error, ST_PROGRAM_LIMIT_EXCEEDED, "a cluster can have at most %d groups", GROUPS_MAX);
    }
    TRY(copy_all(z, s));
    TRY(join(z, s));
    group_list_add(&members, group.id);
    group.state = GROUP_ACTIVE;
    return place_group(s, &members, &group);
}

/* A session in template1 is in the way of CREATE DATABASE. */
Status choose_open_database(void *out_database, Ctx *cx, CatView *v)
{
    /* A session in a database of a user would be in the way of placing it. */
    const bool may_be_placed = feature_is_active(v->catalog, FEATURE_PLACED_DATABASES);
    Oid *chosen = out_database;
    CatRowSet all;
    TRY(cat_find(cx, v, pg_database_oid_index, NULL, 0, &all));
    for (const CatRow *row = all.rows; row < all.rows + all.n; row++) {
        const Oid database = cat_get_oid(&row->values[pg_database_oid]);
        const bool is_better = *chosen == OID_TEMPLATE1 && (database < OID_FIRST_NORMAL || !may_be_placed);
        CatDatabaseOwner placed;
        TRY(catalog_database_owner(cx, v, database, &placed));
        if (row->values[pg_database_datallowconn].u8 != 0 && placed.owner == OWNER_NONE &&
            (*chosen == 0 || is_better)) {
            *chosen = database;
        }
    }
    return ST_OK;
}

Status shard_seed(Ctx *cx, Engine *e, GroupId group)
{
    Seeding z = {.cx = cx, .engine = e, .group = group};
    Oid database = 0;
    ASSERT(e->links != NULL && e->links->here == GROUP_HOME && group != GROUP_HOME);
    TRY(engine_transact(cx, e, choose_open_database, &database, NULL));
    os_random_bytes(&z.attempt, sizeof z.attempt);
    strbuf_init(&z.request, cx->budget);
    strbuf_init(&z.answer, cx->budget);
    const Status st = in_session(&z, cx, database, seed);
    strbuf_done(&z.answer);
    strbuf_done(&z.request);
    return st;
}
