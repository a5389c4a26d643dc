/*
 * distributed/define/definition.c: home's side of a definition (see definition.h).
 */
#include "distributed/define/definition.h"

#include <stdio.h>

#include "catalog/shard/database_owner.h"
#include "catalog/shard/placement.h"
#include "catalog/upgrade/features.h"
#include "distributed/events/events.h"
#include "session/core.h"
#include "distributed/define/request.h"
#include "distributed/link/shard_locks.h"
#include "distributed/move/rows.h"

/* ---- requests ---- */

Status definition_call(Session *s, const GroupList *groups, unsigned flags, const DefineRequest *request,
                       CallAnswer *take, void *arg)
{
    const Catalog *catalog = s->engine->catalog;
    DefineHeader header = request->header;
    StrBuf bytes;
    header.format = feature_is_active(catalog, FEATURE_DEFINED_FORMAT) ? (uint16_t)catalog_active_format(catalog) : 0;
    header.role = s->role;
    header.body_bytes = (uint32_t)request->body.len;
    strbuf_init(&bytes, &s->budget);
    strbuf_append(&bytes, &header, sizeof header);
    strbuf_append(&bytes, request->body.p, request->body.len);
    strbuf_append(&bytes, request->tape.p, request->tape.len);
    const Status st = bytes.failed ? ctx_nomem(&s->cx, bytes.len)
                                   : remote_call(s, groups, CALL_DEFINE, flags, strbuf_str(&bytes), take, arg);
    strbuf_done(&bytes);
    return st;
}

static Status call(Session *s, const GroupList *groups, unsigned flags, DefineHeader header, Str body, Str tape)
{
    return definition_call(s, groups, flags, &(DefineRequest){header, body, tape}, NULL, NULL);
}

static Str bytes_of(const uint32_t *args, uint32_t n_args)
{
    return (Str){(const char *)args, n_args * sizeof *args};
}

static Definition *running(const Session *s)
{
    return s->view.oid_tape != NULL && !s->view.oid_tape->replays ? (Definition *)s->view.oid_tape : NULL;
}

const GroupList *definition_others(const Session *s)
{
    const Definition *definition = running(s);
    return definition != NULL && definition->others.n > 0 ? &definition->others : NULL;
}

/* Even with no other member the transaction keeps the lock: a group that is forming must not miss what it has defined. */
static Status send(Definition *definition, DefineHeader header, Str body)
{
    Session *s = definition->session;
    OidTape *tape = &definition->tape;
    header.digest = tape->digest;
    TRY(catalog_lock_members(&s->cx, &s->view, false));
    TRY(definition->others.n > 0 ? call(s, &definition->others, CALL_WRITES, header, body, strbuf_str(&tape->recorded))
                                 : ST_OK);
    strbuf_reset(&tape->recorded);
    tape->digest = 0;
    tape->wrote_permanent = false;
    definition->has_sent = true;
    while (header.kind == DEFINE_TEXT && definition->to_copy.n > 0) {
        const RowSet all = {.table = definition->to_copy.v[--definition->to_copy.n]};
        TRY(rows_copy(s, &all, GROUP_HOME, &definition->others, NULL));
    }
    return ST_OK;
}

Status definition_copy_rows(Session *s, const CatRelation *rel)
{
    Definition *definition = running(s);
    ASSERT(definition != NULL && definition->others.n > 0 && cat_is_reference(rel));
    for (size_t i = 0; i < definition->to_copy.n; i++) {
        if (definition->to_copy.v[i] == rel->oid) {
            return ST_OK;
        }
    }
    TRY(definition_lock_table(s, rel, LOCK_ACCESS_EXCLUSIVE, LOCK_WAIT));
    for (uint32_t i = 0; i < definition->others.n; i++) {
        TRY(rows_delete(s, &(RowSet){.table = rel->oid}, definition->others.v[i], NULL));
    }
    return VEC_PUSH(&definition->to_copy, rel->oid) ? ST_OK : ctx_nomem(&s->cx, sizeof rel->oid);
}

static Status refuse_mixture(Session *s)
{
    return placement_refuse(&s->cx, "Define the permanent object without the temporary one, or make both temporary.",
                            "a definition in several groups cannot link temporary and permanent objects");
}

/* A member might take a permanent table for the temporary one of the same name that LIKE copies. */
static bool is_mixture(const Definition *definition)
{
    return definition->tape.made_temporary ||
           (definition->tree->tag == AST_CREATE_STMT && definition->session->view.used_temp);
}

static bool is_missing_object(Status st)
{
    return st == ST_UNDEFINED_TABLE || st == ST_UNDEFINED_OBJECT || st == ST_UNDEFINED_FUNCTION ||
           st == ST_INVALID_SCHEMA_NAME;
}

Status definition_send_text(Session *s, Str text)
{
    Definition *definition = running(s);
    if (definition == NULL || !definition->tape.wrote_permanent) {
        return ST_OK;
    }
    TRY(definition->others.n > 0 && is_mixture(definition) ? refuse_mixture(s) : ST_OK);
    const DefineHeader header = {.kind = DEFINE_TEXT, .extension = s->view.creating_extension};
    const Status st = send(definition, header, text.p != NULL ? text : definition->text);
    if (!is_missing_object(st) || s->view.temp == 0) {
        return st;
    }
    char missing[ERROR_TEXT_BYTES];
    (void)snprintf(missing, sizeof missing, "%s", s->error.message);
    err_clear(&s->error);
    const Status refused = refuse_mixture(s);
    err_detail(&s->error, "In another group, %s.", missing);
    return refused;
}

Status definition_send_step(Session *s, uint32_t step, const uint32_t *args, uint32_t n_args)
{
    Definition *definition = running(s);
    return definition != NULL
               ? send(definition, (DefineHeader){.kind = DEFINE_STEP, .step = step}, bytes_of(args, n_args))
               : ST_OK;
}

Status definition_keep_in_home(Session *s)
{
    Definition *definition = running(s);
    ASSERT(definition_others(s) == NULL);
    return definition != NULL ? send(definition, (DefineHeader){0}, (Str){0}) : ST_OK;
}

/* ---- around a statement ---- */

/* Statistics and the rows of materialized views are not the same in all groups. */
static bool changes_no_definition(const AstNode *tree)
{
    return tree != NULL && (tree->tag == AST_VACUUM_STMT || (tree->tag == AST_REFRESH_MATVIEW_STMT &&
                                                             ((const AstRefreshMatViewStmt *)tree)->concurrent));
}

static Status refuse_outside_home(Session *s, const char *name)
{
    if (session_is_participant(s)) {
        return placement_refuse(
            &s->cx, "Run it as a statement of its own, not in a trigger or function that works on rows.",
            "%s is not supported in the part of a statement that runs in group %u", name, session_group(s));
    }
    return session_group(s) == GROUP_HOME
               ? ST_OK
               : placement_refuse(&s->cx, "Connect with cluster_route = leader.",
                                  "%s is not supported in a session outside the home group", name);
}

/* The session holds the lock, because the statement may commit several times. */
static Status keep_members(Definition *definition)
{
    Session *s = definition->session;
    const LockTag tag = catalog_members_tag();
    LockOwner *locker = txn_lock_owner(s->txn);
    TRY(lock_acquire_session(&s->cx, locker, &tag, LOCK_SHARE, LOCK_WAIT, -1));
    definition->locker = locker;
    definition->had_used_temp = s->view.used_temp;
    s->view.used_temp = false;
    definition->to_copy.budget = &s->budget;
    strbuf_init(&definition->tape.recorded, &s->budget);
    TRY(catalog_member_groups(&s->cx, &s->view, &definition->others));
    group_list_remove(&definition->others, GROUP_HOME);
    s->view.oid_tape = &definition->tape;
    return ST_OK;
}

Status definition_begin(Session *s, const char *name, const AstNode *tree, Str text, Definition *out_definition)
{
    *out_definition = (Definition){.session = s, .outer = s->view.oid_tape, .tree = tree, .text = text};
    s->view.oid_tape = NULL;
    if ((tree != NULL && tree->tag == AST_VACUUM_STMT) || catalog_view_is_placed(&s->view)) {
        return ST_OK;
    }
    if (s->engine->links == NULL) {
        /* A program that has opened home without its other members must fail when it sends, not define in home alone. */
        GroupList members;
        TRY(catalog_member_groups(&s->cx, &s->view, &members));
        if (members.n == 1) {
            return ST_OK;
        }
    }
    TRY(refuse_outside_home(s, name));
    TRY(events_gather(s)); /* while the tables are as they were when their rows changed */
    return changes_no_definition(tree) ? ST_OK : keep_members(out_definition);
}

static Status send_rest(Definition *definition)
{
    if (!definition->tape.wrote_permanent) {
        return ST_OK;
    }
    if (definition->has_sent || definition->tree == NULL) {
        return err_set(&definition->session->error, ST_INTERNAL, "a part of a definition was not sent to the groups");
    }
    return definition_send_text(definition->session, (Str){0});
}

Status definition_end(Definition *definition, Status st)
{
    Session *s = definition->session;
    if (definition->locker != NULL) {
        const LockTag tag = catalog_members_tag();
        st = st == ST_OK ? send_rest(definition) : st;
        const bool released = lock_release_session(definition->locker, &tag, LOCK_SHARE);
        ASSERT(released);
        s->view.used_temp |= definition->had_used_temp;
        strbuf_done(&definition->tape.recorded);
        ASSERT(st != ST_OK || definition->to_copy.n == 0);
        VEC_DONE(&definition->to_copy);
    }
    s->view.oid_tape = definition->outer;
    return st;
}

/* ---- outside of definitions ---- */

Status definition_send_to_rows(Session *s, const CatRelation *rel, uint32_t step, const uint32_t *args, uint32_t n_args)
{
    GroupList groups = {0};
    if (rel->placement == NULL || s->engine->links == NULL || session_is_participant(s)) {
        return ST_OK;
    }
    groups = rel->placement->colocation.groups;
    TRY(cat_is_reference(rel) ? catalog_member_groups(&s->cx, &s->view, &groups) : ST_OK);
    group_list_remove(&groups, session_group(s));
    return groups.n > 0 ? call(s, &groups, CALL_WRITES, (DefineHeader){.kind = DEFINE_STEP, .step = step},
                               bytes_of(args, n_args), STR_LIT(""))
                        : ST_OK;
}

/* A weak lock in one member is enough, because every strong one is taken in all of them. */
Status definition_lock_table(Session *s, const CatRelation *rel, LockMode mode, LockWait wait)
{
    const DefineLock lock = {rel->oid, mode, wait == LOCK_NOWAIT};
    GroupList groups = {0};
    TRY(cat_is_distributed(rel) ? shards_lock_all(s, rel) : ST_OK); /* A dump relies on that. */
    if (s->engine->links == NULL || mode <= LOCK_ROW_EXCLUSIVE || rel->oid < OID_FIRST_NORMAL ||
        rel->persistence == 't' || (rel->placement == NULL && session_owns_database(s))) {
        return ST_OK;
    }
    TRY(catalog_member_groups(&s->cx, &s->view, &groups));
    group_list_remove(&groups, session_group(s));
    return groups.n > 0 ? call(s, &groups, 0, (DefineHeader){.kind = DEFINE_LOCK},
                               (Str){(const char *)&lock, sizeof lock}, STR_LIT(""))
                        : ST_OK;
}
