/*
 * distributed/databases/calls.c: both ends of CALL_DATABASES. A request is its operation 1, a database 4, and arguments.
 */
#include "catalog/upgrade/features.h"
#include "distributed/databases/databases_int.h"

static const struct {
    DatabasesHandler *serve;
    unsigned flags; /* of remote_call */
} OPS[DATABASES_OPS] = {
    [DATABASES_HOLD] = {databases_serve_hold, CALL_WRITES},
    [DATABASES_PUT_OWNER] = {databases_serve_put_owner, CALL_WRITES},
    [DATABASES_DROP_COPY] = {databases_serve_drop_copy, CALL_WRITES},
    [DATABASES_LIST] = {databases_serve_list, CALL_WRITES},
    [DATABASES_FILL] = {databases_serve_fill, CALL_WRITES},
    [DATABASES_HAS_AUTHOR] = {databases_serve_has_author, 0},
    [DATABASES_DEPENDENTS] = {databases_serve_dependents, 0},
    [DATABASES_OUTWAIT] = {databases_serve_outwait, CALL_OUTSIDE},
    [DATABASES_EVICT] = {databases_serve_evict, CALL_OUTSIDE},
    [DATABASES_LEND_OIDS] = {databases_serve_lend_oids, CALL_OUTSIDE},
    [DATABASES_REPORT] = {databases_serve_report, CALL_OUTSIDE},
};

bool databases_are_spread(const Engine *e)
{
    return e->links != NULL && server_setting(e->settings, SETTING_cluster_spread_databases).i != 0 &&
           feature_is_active(e->catalog, FEATURE_PLACED_DATABASES);
}

Status databases_serve(Session *s, Str request, StrBuf *answer)
{
    WireReader r = {.left = request};
    const unsigned op = wire_take_u8(&r);
    const Oid database = wire_take_u32(&r);
    TRY(wire_check(&s->cx, &r, op < DATABASES_OPS && OPS[op].serve != NULL));
    ASSERT(op < DATABASES_OPS && OPS[op].serve != NULL);
    const bool is_about_one =
        op != DATABASES_LEND_OIDS && op != DATABASES_REPORT && op != DATABASES_HAS_AUTHOR && op != DATABASES_DEPENDENTS;
    TRY(wire_check(&s->cx, &r, !is_about_one || (database >= OID_FIRST_NORMAL && database != s->view.database)));
    TRY(wire_check(&s->cx, &r, OPS[op].flags == CALL_OUTSIDE || s->txn != NULL));
    if (!feature_is_active(s->engine->catalog, FEATURE_PLACED_DATABASES)) { /* The home group is upgraded first. */
        return err_set(&s->error, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "group %u is not yet upgraded",
                       session_group(s));
    }
    return OPS[op].serve(s, database, &r, answer);
}

void databases_put_request(const DatabasesRequest *request, StrBuf *out)
{
    wire_put_u8(out, request->op);
    wire_put_u32(out, request->database);
    strbuf_append(out, request->arguments.p, request->arguments.len);
}

static Status call_here(Session *s, Str request, CallAnswer *take, void *arg)
{
    StrBuf answer;
    strbuf_init(&answer, &s->budget);
    Status st = databases_serve(s, request, &answer);
    if (st == ST_OK && answer.failed) {
        st = ctx_nomem(&s->cx, answer.len);
    }
    if (st == ST_OK && take != NULL) {
        st = take(arg, session_group(s), strbuf_str(&answer));
    }
    strbuf_done(&answer);
    return st;
}

static Status call_all(Session *s, const GroupList *groups, unsigned flags, const StrBuf *request, CallAnswer *take,
                       void *arg)
{
    const bool is_here = group_list_has(groups, session_group(s));
    if (request->failed) {
        return ctx_nomem(&s->cx, request->len);
    }
    if (is_here) {
        TRY(call_here(s, strbuf_str(request), take, arg));
    }
    return groups->n > (is_here ? 1U : 0U)
               ? remote_call(s, groups, CALL_DATABASES, flags, strbuf_str(request), take, arg)
               : ST_OK;
}

Status databases_call(Session *s, const GroupList *groups, const DatabasesRequest *request, CallAnswer *take, void *arg)
{
    StrBuf bytes;
    ASSERT(request->op < DATABASES_OPS && OPS[request->op].serve != NULL);
    strbuf_init(&bytes, &s->budget);
    databases_put_request(request, &bytes);
    const Status st = call_all(s, groups, OPS[request->op].flags, &bytes, take, arg);
    strbuf_done(&bytes);
    return st;
}
