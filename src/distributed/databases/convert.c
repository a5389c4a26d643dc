/*
 * distributed/databases/convert.c: see convert.h.
 */
#include "distributed/databases/convert.h"

#include "catalog/database_copy.h"
#include "catalog/other_database.h"
#include "catalog/shard/placement.h"
#include "catalog/shard/seed/seed.h"
#include "distributed/databases/databases_int.h"
#include "session/invalidation.h"
#include "session/transaction/two_phase.h"
#include "session/worker.h"

enum { MEMBERS_LOCK_US = 500 * 1000 };

/* ---- steps of both directions ---- */

static Status refuse_busy(Session *s, Oid database)
{
    CatObject object;
    TRY(catalog_object(&s->cx, &s->view, CAT_DATABASE, database, &object));
    return err_set(&s->error, ST_LOCK_NOT_AVAILABLE, "a transaction in database \"%s\" has not ended", object.name);
}

/* The members are locked before the hold, so that no client waits for a lock that somebody else has. */
static Status begin_and_hold(Session *s, Oid database, LockMode of_members, int64_t patience_us, GroupList *out_members)
{
    const LockTag tag = catalog_members_tag();
    const HoldTerms terms = {HOLD_ALL_REPLICAS, patience_us};
    bool is_free = false;
    TRY(session_begin_read_committed(s));
    TRY(catalog_member_groups(&s->cx, &s->view, out_members));
    TRY(databases_outwait(s, out_members, database, terms, &is_free));
    if (is_free) {
        TRY(lock_acquire(&s->cx, txn_lock_owner(s->txn), &tag, of_members, LOCK_WAIT, MEMBERS_LOCK_US));
        TRY(catalog_member_groups(&s->cx, &s->view, out_members));
        TRY(databases_hold(s, out_members, database, terms, &is_free));
    }
    return is_free ? ST_OK : refuse_busy(s, database);
}

static Status commit(Session *s)
{
    TRY(session_commit(s));
    return engine_await_log(&s->cx, s->engine, session_gate(s));
}

/* ---- from common to placed ---- */

static Status find_placed_tables(void *out_has, Ctx *cx, CatView *v)
{
    return catalog_has_placed_tables(cx, v, out_has);
}

Status database_make_placed(Session *s, Oid database, int64_t patience_us)
{
    GroupList members;
    CatDatabaseOwner row;
    bool must_stay = true;
    TRY(begin_and_hold(s, database, LOCK_SHARE, patience_us, &members));
    TRY(catalog_database_owner(&s->cx, &s->view, database, &row));
    if (row.owner == OWNER_NONE) {
        TRY(catalog_in_database(&s->cx, &s->view, database, find_placed_tables, &must_stay));
    }
    if (must_stay) {
        return commit(s);
    }
    TRY(databases_put_owner(s, &members, &(CatDatabaseOwner){.database = database, .owner = GROUP_HOME}));
    group_list_remove(&members, GROUP_HOME);
    TRY(databases_drop_copy(s, &members, database));
    TRY(commit(s));
    databases_evict(s, &members, database);
    return ST_OK;
}

/* ---- from placed to common: in a member ---- */

typedef struct Filling {
    Oid database;
    Str changes;
    StrBuf *listing;
} Filling;

/* A request that arrives late must not touch a database that is common by now. The coordinator's hold keeps it placed. */
static Status require_hidden(Ctx *cx, CatView *v, Oid database)
{
    CatDatabaseOwner row;
    TRY(catalog_database_owner(cx, v, database, &row));
    return wire_check(cx, &(WireReader){0}, row.owner == GROUP_HOME && catalog_group(v->catalog) != GROUP_HOME);
}

/* An earlier attempt may have left a copy, which the seeding mends like an empty one. */
static Status store_if_missing(void *filling, Ctx *cx, CatView *v)
{
    const Filling *f = filling;
    bool is_stored = false;
    TRY(require_hidden(cx, v, f->database));
    TRY(catalog_database_is_stored(cx, v, f->database, &is_stored));
    return is_stored ? ST_OK : database_copy(cx, v, 0, f->database);
}

static Status list_rows(void *filling, Ctx *cx, CatView *v)
{
    const Filling *f = filling;
    return catalog_seed_listing(cx, v, f->database, f->listing);
}

static Status apply_changes(void *filling, Ctx *cx, CatView *v)
{
    const Filling *f = filling;
    TRY(require_hidden(cx, v, f->database));
    return catalog_seed_apply(cx, v, f->database, f->changes);
}

Status databases_serve_list(Session *s, Oid database, WireReader *r, StrBuf *answer)
{
    Filling filling = {.database = database, .listing = answer};
    (void)r;
    TRY(engine_transact(&s->cx, s->engine, store_if_missing, &filling, NULL));
    return engine_transact(&s->cx, s->engine, list_rows, &filling, NULL);
}

/* The part that this group prepares afterwards makes the commit durable, or is lost with it. */
Status databases_serve_fill(Session *s, Oid database, WireReader *r, StrBuf *answer)
{
    Filling filling = {.database = database, .changes = wire_take_rest(r)};
    (void)answer;
    TRY(engine_transact(&s->cx, s->engine, apply_changes, &filling, NULL));
    atomic_fetch_add(&s->engine->type_changes, 1);
    engine_announce_definitions(s->engine, DID_DEFINE);
    return ST_OK;
}

/* ---- from placed to common: in the home group ---- */

typedef struct Comparison {
    Session *session;
    Oid database;
    StrBuf changes;
} Comparison;

static Status compare(void *comparison, GroupId group, Str listing)
{
    Comparison *c = comparison;
    (void)group;
    return catalog_seed_changes(&c->session->cx, &c->session->view, c->database, listing, &c->changes);
}

static Status list_and_fill(Comparison *c, const GroupList *group)
{
    TRY(databases_call(c->session, group, &(DatabasesRequest){DATABASES_LIST, c->database, {0}}, compare, c));
    const DatabasesRequest fill = {DATABASES_FILL, c->database, strbuf_str(&c->changes)};
    return databases_call(c->session, group, &fill, NULL, NULL);
}

static Status copy_catalog(Session *s, Oid database, GroupId group)
{
    Comparison comparison = {.session = s, .database = database};
    strbuf_init(&comparison.changes, &s->budget);
    const Status st = list_and_fill(&comparison, &(GroupList){1, {group}});
    strbuf_done(&comparison.changes);
    return st;
}

/* The exclusive lock on the members keeps out DDL on roles, which may change the database's catalog. */
Status database_make_common(Session *s, Oid database, int64_t patience_us)
{
    GroupList members;
    CatDatabaseOwner row;
    TRY(begin_and_hold(s, database, LOCK_EXCLUSIVE, patience_us, &members));
    TRY(catalog_database_owner(&s->cx, &s->view, database, &row));
    if (row.owner != GROUP_HOME || row.copy_group != 0) {
        return commit(s);
    }
    for (uint32_t i = 0; i < members.n; i++) {
        if (members.v[i] != GROUP_HOME) {
            TRY(copy_catalog(s, database, members.v[i]));
        }
    }
    TRY(databases_put_owner(s, &members, &(CatDatabaseOwner){.database = database, .owner = OWNER_NONE}));
    return commit(s);
}
