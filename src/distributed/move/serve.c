/*
 * distributed/move/serve.c: both ends of CALL_MOVE, and what a session keeps between calls.
 */
#include "distributed/commit/commit.h"
#include "distributed/database_move/database_move.h"
#include "distributed/move/move_int.h"

enum { CALL_ARENA_BYTES = 64 * 1024 };

/* ---- the group that is called ---- */

static Status tell_published(Session *s, MoveMessage *request, StrBuf *answer)
{
    const TxnFresh fresh = txn_fresh_begin(s->txn);
    move_put(answer, txn_snapshot_ts(s->txn).v);
    txn_fresh_end(s->txn, fresh);
    return move_took_all(&s->cx, request);
}

static Status tell_settled(Session *s, MoveMessage *request, StrBuf *answer)
{
    bool is_settled = false;
    TRY(move_took_all(&s->cx, request));
    TRY(shard_is_settled(&s->cx, s->engine, session_group(s), &is_settled));
    move_put(answer, is_settled);
    return ST_OK;
}

static MoveHandler *const handlers[MOVE_OPS] = {
    [OP_READ] = move_op_read,        [OP_INSERT] = move_op_insert, [OP_DELETE] = move_op_delete,
    [OP_OPEN] = move_op_open,        [OP_COPY] = move_op_copy,     [OP_CHANGES] = move_op_changes,
    [OP_FENCE] = move_op_fence,      [OP_APPLY] = move_op_apply,   [OP_SWEEP] = move_op_sweep,
    [OP_OUTWAIT] = move_op_outwait,  [OP_DRAIN] = move_op_drain,   [OP_LOCK] = move_op_lock,
    [OP_CLOSE] = move_op_close,      [OP_SETTLED] = tell_settled,  [OP_RELEASE] = move_op_release,
    [OP_PUBLISHED] = tell_published,
};

Status move_serve(Session *s, Str request, StrBuf *answer)
{
    MoveMessage m = {.rest = request};
    const uint64_t op = move_take(&m);
    if (op >= MOVE_OPS || handlers[op] == NULL) {
        return move_malformed(&s->cx);
    }
    TRY(block_need(s));
    Arena arena, *outer = s->cx.arena;
    arena_init(&arena, &s->budget, CALL_ARENA_BYTES);
    s->cx.arena = &arena;
    const Status st = handlers[op](s, &m, answer);
    s->cx.arena = outer;
    arena_done(&arena);
    return st == ST_OK && answer->failed ? ctx_nomem(&s->cx, answer->len) : st;
}

Status mover_of(Session *s, Mover **out_mover)
{
    if (s->own->cluster.mover == NULL) {
        s->own->cluster.mover = mem_alloc0(&s->budget, sizeof(Mover));
        if (s->own->cluster.mover == NULL) {
            return ctx_nomem(&s->cx, sizeof(Mover));
        }
        u64map_init(&s->own->cluster.mover->last_pages, &s->budget);
    }
    *out_mover = s->own->cluster.mover;
    return ST_OK;
}

void move_session_ends(Session *s)
{
    Mover *mover = s->own->cluster.mover;
    if (mover == NULL) {
        return;
    }
    if (mover->batch != NULL) { /* a failed assertion has jumped over its end */
        (void)txn_abort(&s->cx, mover->batch);
    }
    barrier_remove(s);
    move_source_free(s, mover->source);
    database_mover_free(s, mover->database);
    u64map_done(&mover->last_pages);
    mem_free(&s->budget, mover, sizeof *mover);
    s->own->cluster.mover = NULL;
}

/* ---- the caller ---- */

void move_call_init(MoveCall *call, Session *s)
{
    call->session = s;
    call->kind = CALL_MOVE;
    call->serve = move_serve;
    strbuf_init(&call->request, &s->budget);
    strbuf_init(&call->answer, &s->budget);
}

void move_call_done(MoveCall *call)
{
    strbuf_done(&call->request);
    strbuf_done(&call->answer);
}

StrBuf *move_call_begin(MoveCall *call, MoveOp op)
{
    strbuf_reset(&call->request);
    move_put(&call->request, op);
    return &call->request;
}

static Status take_answer(void *arg, GroupId group, Str answer)
{
    MoveCall *call = arg;
    (void)group;
    if (answer.len > 0) {
        strbuf_append(&call->answer, answer.p, answer.len);
    }
    return call->answer.failed ? ctx_nomem(&call->session->cx, answer.len) : ST_OK;
}

Status move_call_groups(MoveCall *call, const GroupList *groups, unsigned flags)
{
    Session *s = call->session;
    const Str request = strbuf_str(&call->request);
    const bool has_own = group_list_has(groups, session_group(s));
    TRY(call->request.failed ? ctx_nomem(&s->cx, request.len) : ctx_poll(&s->cx));
    strbuf_reset(&call->answer);
    TRY(has_own ? call->serve(s, request, &call->answer) : ST_OK);
    return groups->n > (has_own ? 1u : 0u) ? remote_call(s, groups, call->kind, flags, request, take_answer, call)
                                           : ST_OK;
}

Status move_call_group(MoveCall *call, GroupId group, unsigned flags)
{
    return move_call_groups(call, &(GroupList){1, {group}}, flags);
}

Status move_call_numbers(MoveCall *call, unsigned n, uint64_t *out_numbers)
{
    const size_t bytes = n * sizeof *out_numbers;
    if (call->answer.len < bytes) {
        return move_malformed(&call->session->cx);
    }
    call->answer.len -= bytes;
    memcpy(out_numbers, call->answer.p + call->answer.len, bytes);
    return ST_OK;
}
