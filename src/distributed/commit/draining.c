/*
 * distributed/commit/draining.c: home's sessions list and end the transactions that users have prepared in a draining group.
 *
 * Key idea: such a group takes no clients, yet it is not retired until those transactions end. A participant cannot
 * coordinate, so it opens a session of the engine's own for each COMMIT PREPARED or ROLLBACK PREPARED.
 *
 * It keeps C9 of the invariants in README.md.
 */
#include "catalog/shard/database_owner.h"
#include "catalog/shard/whole.h"
#include "catalog/upgrade/features.h"
#include "distributed/commit/commit_int.h"
#include "session/transaction/two_phase.h"
#include "session/worker.h"

enum { LEADER_PATIENCE_US = 10 * 1000 * 1000 };
/* The words of one transaction in a list. */
enum { ENTRY_ID, ENTRY_OWNER, ENTRY_DATABASE, ENTRY_WALL_US, ENTRY_GID };
enum { ENTRY_WORDS = ENTRY_GID + PREPARED_GID_BYTES / WORD_BYTES };
/* The words of COMMIT_FOR_CLIENT, after that one. */
enum { END_ID = 1, END_COMMITS, END_LOGIN_ROLE, END_WORDS };
STATIC_ASSERT(PREPARED_GID_BYTES % WORD_BYTES == 0, "a gid is sent as words");

/* ---- in the draining group ---- */

typedef struct Listing {
    Ctx *cx;
    StrBuf *out;
} Listing;

static Status put_entry(void *listing, const PreparedInfo *p)
{
    const Listing *l = listing;
    if (gid_is_shared(p->gid)) {
        return ST_OK;
    }
    TRY(words_append(l->cx, l->out, WORDS(p->id.v, p->owner, p->database, (uint64_t)p->wall_us)));
    return words_append(l->cx, l->out, (Str){p->gid, sizeof p->gid});
}

Status draining_put_prepared(Ctx *cx, Engine *e, StrBuf *out)
{
    TRY(prepared_each(cx, e->txns, put_entry, &(Listing){cx, out}));
    return txn_fence(cx, e->txns); /* C9 */
}

typedef struct Errand {
    PreparedInfo info; /* its database is 0 until the id has been found */
    Oid login_role;
    CatObject role, database;
} Errand;

static Status match_id(void *errand, const PreparedInfo *p)
{
    Errand *e = errand;
    if (p->id.v == e->info.id.v && !gid_is_shared(p->gid)) {
        e->info = *p;
    }
    return ST_OK;
}

static Status find_names(void *errand, Ctx *cx, CatView *v)
{
    Errand *e = errand;
    TRY(catalog_object(cx, v, CAT_ROLE, e->login_role, &e->role));
    return catalog_object(cx, v, CAT_DATABASE, e->info.database, &e->database);
}

static Status has_ended(Ctx *cx)
{
    return err_set(cx->err, ST_UNDEFINED_OBJECT, "another session has ended the prepared transaction");
}

/* Home has checked the client's right to end this id, and the gid may have been used again since. */
static Status permit_id(void *errand, Ctx *cx, const PreparedInfo *p)
{
    return p->id.v == ((const Errand *)errand)->info.id.v ? ST_OK : has_ended(cx);
}

/* The session logs in as the client has, so that the audit log names the client's role. */
static Status end_in_own_session(Session *participant, Errand *e, bool commits)
{
    const SessionOptions options = {
        .application_name = "prepared transaction", .user = e->role.name, .database = e->database.name};
    Session *s = NULL;
    TRY(session_open_worker(participant->engine, 0, &options, participant->cx.err, &s));
    session_enter(s);
    session_running(s, commits ? STR_LIT("COMMIT PREPARED") : STR_LIT("ROLLBACK PREPARED"));
    const Status st =
        session_leave(s, SESSION_GUARDED(s, two_phase_end(s, str_from(e->info.gid), commits, permit_id, e, NULL)));
    if (st != ST_OK) {
        err_copy(&participant->error, session_error(s));
    }
    block_raise_gate(&participant->own->block, session_gate(s));
    session_close(s);
    return st;
}

Status draining_serve_end(Session *s, Str request)
{
    TRY(words_expect(&s->cx, request, END_WORDS, 0));
    Errand e = {.info.id.v = word_at(request, END_ID), .login_role = (Oid)word_at(request, END_LOGIN_ROLE)};
    TRY(prepared_each(&s->cx, s->engine->txns, match_id, &e));
    if (e.info.database == 0) {
        block_raise_gate(&s->own->block, prepared_gate(s->engine->txns));
        return has_ended(&s->cx);
    }
    TRY(engine_transact(&s->cx, s->engine, find_names, &e, NULL));
    if (e.role.oid == 0 || e.database.oid == 0) {
        return err_set(&s->error, ST_INVALID_AUTHORIZATION_SPECIFICATION, "the session's role or database is gone");
    }
    return end_in_own_session(s, &e, word_at(request, END_COMMITS) != 0);
}

/* ---- in home ---- */

static Status list_draining(Ctx *cx, Session *s, GroupList *out_groups)
{
    CatGroup *groups = NULL;
    uint32_t n = 0;
    const bool adopts = session_group(s) == GROUP_HOME && !engine_follows(s->engine) &&
                        feature_is_active(s->engine->catalog, FEATURE_GATHERED_CHANGES);
    TRY(adopts ? catalog_groups(cx, &s->view, &groups, &n) : ST_OK);
    out_groups->n = 0;
    for (uint32_t i = 0; i < n; i++) {
        if (groups[i].state == GROUP_DRAINING) {
            group_list_add(out_groups, groups[i].id);
        }
    }
    return ST_OK;
}

static Status give_entries(Ctx *cx, Str list, PreparedVisit *fn, void *arg)
{
    TRY(words_expect(cx, list, 0, ENTRY_WORDS));
    for (size_t i = 0; i < word_count(list); i += ENTRY_WORDS) {
        PreparedInfo p = {.id.v = word_at(list, i + ENTRY_ID),
                          .owner = (Oid)word_at(list, i + ENTRY_OWNER),
                          .database = (Oid)word_at(list, i + ENTRY_DATABASE),
                          .wall_us = (int64_t)word_at(list, i + ENTRY_WALL_US)};
        memcpy(p.gid, list.p + (i + ENTRY_GID) * WORD_BYTES, sizeof p.gid - 1);
        TRY(fn(arg, &p));
    }
    return ST_OK;
}

/* A group that is retired meanwhile has no prepared transaction (C5). */
static Status each_in_group(Ctx *cx, Engine *e, GroupId group, PreparedVisit *fn, void *arg)
{
    StrBuf list;
    strbuf_init(&list, cx->budget);
    const Status asked = remote_ask(cx, e, group, 0, CALL_RESOLVE, WORDS(RESOLVE_PREPARED), LEADER_PATIENCE_US, &list);
    const Status st =
        asked == ST_OK ? give_entries(cx, strbuf_str(&list), fn, arg) : forgive_if_retired(cx, e, group, asked);
    strbuf_done(&list);
    return st;
}

Status shard_each_adopted(void *session, Ctx *cx, PreparedVisit *fn, void *arg)
{
    Session *s = session;
    GroupList groups;
    TRY(list_draining(cx, s, &groups));
    for (uint32_t i = 0; i < groups.n; i++) {
        TRY(each_in_group(cx, s->engine, groups.v[i], fn, arg));
    }
    return ST_OK;
}

typedef struct Search {
    Str gid;
    bool is_found;
    PreparedInfo info;
} Search;

static Status match_gid(void *search, const PreparedInfo *p)
{
    Search *x = search;
    if (str_eq(str_from(p->gid), x->gid)) {
        x->is_found = true;
        x->info = *p;
    }
    return ST_OK;
}

/* A single server admits no client to a database of a further group, so a session of any database may ask. */
static Status check_may_end(Session *s, GroupId group, const PreparedInfo *p)
{
    PreparedInfo asked = *p;
    CatDatabaseOwner row;
    TRY(catalog_database_owner(&s->cx, &s->view, p->database, &row));
    if (s->engine->local_groups != NULL && row.owner == group) {
        asked.database = s->view.database;
    }
    return two_phase_may_finish(s, &s->cx, &asked);
}

static Status end_in_group(Session *s, GroupId group, const PreparedInfo *p, bool commits)
{
    const GroupList one = {1, {group}};
    const Str request = WORDS(COMMIT_FOR_CLIENT, p->id.v, commits, s->own->login.role);
    TRY(check_may_end(s, group, p));
    return commits ? commit_by_call(s, &one, request)
                   : remote_call(s, &one, CALL_COMMIT, CALL_OUTSIDE, request, NULL, NULL);
}

Status shard_end_adopted(Session *s, Str gid, bool commits, bool *out_is_found)
{
    Search search = {.gid = gid};
    GroupList groups;
    TRY(list_draining(&s->cx, s, &groups));
    TRY(groups.n > 0 ? prepared_each(&s->cx, s->engine->txns, match_gid, &search) : ST_OK);
    *out_is_found = false;
    for (uint32_t i = 0; i < groups.n && !search.is_found; i++) {
        TRY(each_in_group(&s->cx, s->engine, groups.v[i], match_gid, &search));
        TRY(search.is_found ? end_in_group(s, groups.v[i], &search.info, commits) : ST_OK);
        *out_is_found = search.is_found;
    }
    return ST_OK;
}
