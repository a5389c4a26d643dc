/*
 * session/cluster/cluster_wide.c: see cluster_wide.h.
 */
#include "session/cluster/cluster_wide.h"

#include "catalog/shard/database_owner.h"
#include "session/cluster/distribution.h"
#include "session/engine/part.h"
#include "session/replica/replica.h"

bool session_defers_to_home(const Session *s)
{
    return session_group(s) != GROUP_HOME && catalog_view_is_placed(&s->view) && !session_is_participant(s);
}

Status wide_other_owners(Ctx *cx, Session *s, GroupList *out_groups)
{
    out_groups->n = 0;
    if (s->engine->links == NULL || session_is_participant(s) || engine_follows(s->engine)) {
        return ST_OK;
    }
    const ArenaMark mark = arena_mark(cx->arena);
    CatDatabaseOwner *placed = NULL;
    uint32_t n = 0;
    TRY(catalog_placed_databases(cx, &s->view, &placed, &n));
    for (uint32_t i = 0; i < n; i++) {
        group_list_add(out_groups, placed[i].owner);
    }
    if (n > 0) {
        group_list_add(out_groups, GROUP_HOME);
    }
    group_list_remove(out_groups, session_group(s));
    arena_rewind(cx->arena, mark);
    return ST_OK;
}

WideHandler *wide_handler_of_part(const Engine *e, unsigned service)
{
    for (size_t i = 0; i < e->modules->n_parts; i++) {
        if (e->modules->parts[i]->service == service) {
            return e->modules->parts[i]->serve;
        }
    }
    return NULL;
}

bool wide_is_unreachable(Status st)
{
    return st == ST_CONNECTION_FAILURE || st == ST_SQLCLIENT_UNABLE_TO_ESTABLISH_SQLCONNECTION;
}

Status wide_ask(Ctx *cx, Engine *e, GroupId group, const WideRequest *request, StrBuf *answer)
{
    return e->modules->distribution->wide->ask(cx, e, group, request, answer);
}

Status wide_ask_fixed(Ctx *cx, Engine *e, GroupId group, const WideRequest *request, void *out_answer, size_t size)
{
    StrBuf answer;
    strbuf_init(&answer, cx->budget);
    Status st = wide_ask(cx, e, group, request, &answer);
    if (st == ST_OK) {
        st = wide_check(cx, answer.len == size);
    }
    if (st == ST_OK) {
        memcpy(out_answer, answer.p, size);
    }
    strbuf_done(&answer);
    return st;
}

Status wide_take(Ctx *cx, Str *io_message, void *out, size_t size)
{
    ASSERT(size > 0);
    TRY(wide_check(cx, io_message->len >= size));
    memcpy(out, io_message->p, size);
    *io_message = (Str){io_message->p + size, io_message->len - size};
    return ST_OK;
}

Status wide_check(Ctx *cx, bool is_valid)
{
    return is_valid ? ST_OK : err_set(cx->err, ST_PROTOCOL_VIOLATION, "malformed message from another group");
}
