/*
 * distributed/link/callback_serve.c: the coordinator's side of a callback (see callback.h).
 *
 * Key idea: an exception block in the participant must also undo what its callbacks have done. So for each savepoint
 * that the participant has made during the request, the coordinator makes one of its own, a *mirror*. Each callback
 * tells which of the participant's savepoints still exist, and to which it has rolled back.
 */
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "base/minmax.h"
#include "bind/ship/ship.h"
#include "distributed/link/callback.h"
#include "distributed/write/relocate.h"
#include "distributed/write/write.h"
#include "txn/distributed.h"

typedef struct Serving {
    Session *session;
    Request *request;
    VEC(uint32_t) mirrors; /* the participant's numbers of the session's innermost savepoints */
    StrBuf message, reply;
} Serving;

typedef struct Called {
    unsigned flags;
    Oid role, author, caller;
    uint32_t command;
    int32_t trigger_depth;
    uint32_t rows_wanted; /* as for exec_want */
} Called;

typedef struct Drawn {
    Oid sequence; /* 0: the session has taken no number */
    uint64_t value;
} Drawn;

/* ---- mirrors ---- */

static Status release_mirrors(Serving *v, size_t n_kept)
{
    for (; v->mirrors.n > n_kept; v->mirrors.n--) {
        TRY(block_inner_end(v->session, false, NULL));
    }
    return ST_OK;
}

/* The participant has rolled back to its savepoint of this number. */
static Status undo_mirrors(Serving *v, uint32_t undone)
{
    size_t first = v->mirrors.n;
    while (first > 0 && v->mirrors.v[first - 1] >= undone) {
        first--;
    }
    if (undone == 0 || first == v->mirrors.n) {
        return ST_OK;
    }
    TRY(release_mirrors(v, first + 1));
    TRY(block_inner_end(v->session, true, v->session->own->portals.running));
    v->mirrors.n--;
    return ST_OK;
}

static Status follow_mirrors(Serving *v, WireReader *r)
{
    Session *s = v->session;
    TRY(undo_mirrors(v, wire_take_u32(r)));
    const uint32_t n = wire_take_u32(r);
    TRY(wire_check(&s->cx, r, n <= r->left.len / sizeof n));
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t number = wire_take_u32(r);
        if (i >= v->mirrors.n || v->mirrors.v[i] != number) {
            TRY(release_mirrors(v, i));
            TRY(VEC_RESERVE(&v->mirrors, 1) ? block_inner_begin(s) : ctx_nomem(&s->cx, sizeof number));
            v->mirrors.v[v->mirrors.n++] = number;
        }
    }
    return release_mirrors(v, n);
}

/* ---- currval and lastval ---- */

Status callback_take_sequences(Session *s, WireReader *r)
{
    SysSequences *taken = &s->sys.sequences;
    const Oid last = wire_take_u32(r);
    for (Oid oid = wire_take_u32(r); oid != 0; oid = wire_take_u32(r)) {
        TRY(u64map_put(&taken->values, oid, wire_take_u64(r)) ? ST_OK : ctx_nomem(&s->cx, sizeof(uint64_t)));
    }
    taken->last = last != 0 ? last : taken->last;
    return wire_check(&s->cx, r, true);
}

static Drawn last_drawn(const Session *s)
{
    Drawn d = {.sequence = s->sys.sequences.last};
    return d.sequence != 0 && u64map_get(&s->sys.sequences.values, d.sequence, &d.value) ? d : (Drawn){0};
}

static void put_drawn_since(const Session *s, Drawn before, StrBuf *out)
{
    const Drawn now = last_drawn(s);
    if (now.sequence != 0 && (now.sequence != before.sequence || now.value != before.value)) {
        wire_put_u8(out, ITEM_DRAWN);
        wire_put_u32(out, now.sequence);
        wire_put_u64(out, now.value);
    }
}

/* ---- the statement ---- */

static Status plan_called(Session *s, Str bytes, Plan **out_plan)
{
    Coordinator *co = s->own->cluster.coordinator;
    const Fragment key = {.bytes = bytes, .hash = XXH3_64bits(bytes.p, bytes.len)};
    bool is_new = false;
    const uint32_t slot = fragment_slot(s, &co->called_slots, &key, &is_new);
    TRY(is_new || co->called_plans.v[slot].bytes == NULL ? fragment_store(s, &co->called_plans, slot, bytes) : ST_OK);
    return fragment_plan_whole(s, &co->called_plans, slot, out_plan);
}

static Status put_rows(Session *s, const Plan *plan, Exec *exec, uint32_t wanted, StrBuf *out)
{
    const PhysicalPlan *physical = plan->physical;
    for (ExecAnswer answer = EXEC_OUTPUT; answer != EXEC_DONE && wanted > 0;) {
        Chunk *chunk = NULL;
        exec_want(exec, wanted);
        TRY(exec_next(exec, &chunk, &answer));
        if (chunk != NULL && wanted != UINT32_MAX) {
            wanted -= MIN(chunk_rows(chunk), wanted);
        }
        TRY(wire_check(&s->cx, &(WireReader){0}, answer != EXEC_BLOCKED));
        if (chunk != NULL && (physical->output.n > 0 || plan->logical->query->root->kind != LOGICAL_MODIFY)) {
            wire_put_u8(out, ITEM_ROWS);
            const size_t begin = wire_field_begin(out);
            TRY(ship_put_chunk(&s->cx, physical->root->types, physical->output.n, chunk, out));
            wire_field_end(out, begin);
            TRY(out->failed ? ctx_nomem(&s->cx, out->len) : ST_OK);
        }
    }
    return ST_OK;
}

/*
 * Executes the plan of a callback's statement, and appends the items of the reply to `out`. Returns ST_RETRY if shards
 * have moved since the plan was made.
 */
static Status execute(Session *s, const Called *c, Plan *plan, Str params, StrBuf *out)
{
    const LogicalStatement *l = plan->logical;
    Frame *frame = s->own->frame;
    ExprParam *values = ARENA_ARRAY(s->cx.arena, ExprParam, l->n_params);
    const Drawn drawn = last_drawn(s);
    const uint64_t settings = settings_serial(s->settings);
    Exec *exec = NULL;
    TRY(values != NULL ? ship_take_params(&s->cx, l->params, l->n_params, &params, values)
                       : ctx_nomem(&s->cx, l->n_params * sizeof *values));
    TRY(block_statement(s, NULL));
    ExecEnv env = session_exec_env(s);
    env.params = values;
    env.n_params = l->n_params;
    s->own->cluster.coordinator->replans = frame;
    Status st = remote_plan_begins(s, plan, frame, TXN_NEWER_HIDDEN, &env);
    s->own->cluster.coordinator->replans = NULL;
    st = st == ST_OK ? plan_start(s, plan, &env, &exec) : st;
    frame->plan = plan;
    st = st == ST_OK ? put_rows(s, plan, exec, c->rows_wanted, out) : st;
    const uint64_t changed = st == ST_OK ? exec_rows_changed(exec) : 0;
    frame->plan = NULL;
    plan_end(s, plan, exec, st != ST_OK);
    remote_plan_ends(s, frame);
    TRY(st == ST_OK ? references_settle(s) : st);
    put_drawn_since(s, drawn, out);
    if (settings_serial(s->settings) != settings) {
        wire_put_u8(out, ITEM_SETTINGS);
        session_state_put_lent_settings(s, settings, out);
    }
    wire_put_u8(out, ITEM_DONE);
    wire_put_u64(out, changed);
    return ST_OK;
}

static Status plan_and_execute(Session *s, const Called *c, WireReader *r, StrBuf *out)
{
    const Str bytes = wire_take_field(r);
    Status st = ST_OK;
    TRY(wire_check(&s->cx, r, bytes.len > 0));
    do { /* once more for each change of a map */
        Plan *plan = NULL;
        TRY(ctx_poll(&s->cx));
        TRY(plan_called(s, bytes, &plan));
        st = execute(s, c, plan, r->left, out);
        plan_drop(s, plan);
    } while (st == ST_RETRY && s->error.status == ST_OK);
    return st;
}

/*
 * A stable function sees none of the changes of the statement that calls it. If the caller is a statement of a trigger,
 * other groups do not know its snapshot, so they read at a new one.
 */
static Status run_read_only(Session *s, const Called *c, WireReader *r, StrBuf *out)
{
    const TxnView callers = s->own->frame->outer_view.view;
    Frame *frame = NULL;
    if (c->command != callers.command) {
        TRY(block_statement(s, NULL));
    }
    (void)!txn_view_swap(s->txn, (TxnView){txn_snapshot_ts(s->txn).v, c->command}).command;
    TRY(frame_push(s, &(FrameOptions){.snapshot = FRAME_READ_ONLY}, &frame));
    return frame_pop(frame, plan_and_execute(s, c, r, out));
}

/* The participant has these settings already, so its link must send neither them nor their undoing. */
static Status run_with_settings(Serving *v, const Called *c, WireReader *r)
{
    Session *s = v->session;
    TRY(session_state_borrow_settings(s, r));
    link_skip_settings(v->request->link);
    TRY(session_prepare(s));
    return (c->flags & CALLBACK_READ_ONLY) != 0 ? run_read_only(s, c, r, &v->reply)
                                                : plan_and_execute(s, c, r, &v->reply);
}

/*
 * Reads a callback's statement and runs it in a frame with the role and the settings that the participant sent. The
 * participant has bound the statement, and has checked the privileges.
 */
static Status run_called(Serving *v, WireReader *r)
{
    Session *s = v->session;
    const NamesBefore before = names_before(s);
    const int32_t trigger_depth = s->sys.trigger_depth;
    Frame *frame = NULL;
    Called c = {.flags = wire_take_u8(r)};
    c.role = wire_take_u32(r);
    c.author = wire_take_u32(r);
    c.caller = (c.flags & CALLBACK_CALLER) != 0 ? wire_take_u32(r) : 0;
    c.command = wire_take_u32(r);
    c.trigger_depth = (int32_t)wire_take_u32(r);
    c.rows_wanted = wire_take_u32(r);
    TRY(callback_take_sequences(s, r));
    TRY(wire_check(&s->cx, r, c.role != 0 && c.command <= txn_last_command(s->txn) && c.trigger_depth >= 0));
    TRY(frame_push(s, &(FrameOptions){.snapshot = FRAME_VOLATILE, .role = c.role, .becomes_user = true}, &frame));
    frame->author = c.author;
    frame->caller = c.caller;
    frame->is_lowered |= (c.flags & CALLBACK_LOWERED) != 0;
    if ((c.flags & CALLBACK_CONFINED) != 0) {
        frame_confine(frame);
    }
    s->sys.trigger_depth = c.trigger_depth;
    const Status st = run_with_settings(v, &c, r);
    s->sys.trigger_depth = trigger_depth;
    names_undo_settings(s, &before);
    link_skip_settings(v->request->link);
    return names_restore(s, &before, frame_pop(frame, st));
}

/* ---- relocated rows, and those of reference tables ---- */

static Status store_rows(Session *s, Str rows, unsigned flags)
{
    TRY(block_statement(s, NULL));
    TRY((flags & CALLBACK_COPIES) != 0 ? shard_writes_pass_on(s, rows) : relocated_route(s, rows));
    return (flags & CALLBACK_FRAGMENT) != 0 ? ST_OK : references_settle(s);
}

/* The checks of the coordinator's own statement wait for its end, when all groups have changed their rows. */
static Status run_relocation(Serving *v, WireReader *r)
{
    const unsigned flags = wire_take_u8(r);
    const bool is_of_fragment = (flags & CALLBACK_FRAGMENT) != 0;
    Frame *frame = NULL;
    TRY(frame_push(v->session, &(FrameOptions){.snapshot = FRAME_VOLATILE, .leaves_events = is_of_fragment}, &frame));
    TRY(frame_pop(frame, store_rows(v->session, wire_take_rest(r), flags)));
    wire_put_u8(&v->reply, ITEM_DONE);
    wire_put_u64(&v->reply, 0);
    return ST_OK;
}

/* ---- one callback ---- */

/* In a frame, so that a rollback spares the checks and triggers that the session's statement has queued. */
static Status follow_in_frame(Serving *v, WireReader *r)
{
    Frame *frame = NULL;
    TRY(frame_push(v->session, &(FrameOptions){.snapshot = FRAME_VOLATILE}, &frame));
    return frame_pop(frame, follow_mirrors(v, r));
}

static void put_failure(Serving *v, Status st)
{
    Session *s = v->session;
    if (s->error.status == ST_OK) {
        (void)err_set(&s->error, st, NULL);
    }
    frame_name_types(s);
    strbuf_reset(&v->reply);
    wire_put_u8(&v->reply, ITEM_ERROR);
    wire_put_error(&v->reply, &s->error);
    err_clear(&s->error);
}

/* The statement's error goes into the reply. After any other failure the caller closes the channel. */
static Status make_reply(Serving *v)
{
    Session *s = v->session;
    WireReader r = {.left = strbuf_str(&v->message)};
    strbuf_reset(&v->reply);
    TRY(link_read_callback(v->request->link, &r));
    TRY(follow_in_frame(v, &r));
    if (r.left.len == 0) {
        wire_put_u8(&v->reply, ITEM_DONE);
        wire_put_u64(&v->reply, 0);
    } else {
        const Status st = (r.left.p[0] & CALLBACK_ROWS) != 0 ? run_relocation(v, &r) : run_called(v, &r);
        TRY(session_ends_with(st) ? st : ST_OK);
        if (st != ST_OK) {
            put_failure(v, st);
        }
    }
    return v->reply.failed ? ctx_nomem(&s->cx, v->reply.len) : ST_OK;
}

static Status serve_all(Serving *v)
{
    for (;;) {
        LinkLevel outer;
        bool is_callback = false;
        TRY(link_await_callback(v->request, &v->message, &outer, &is_callback));
        if (!is_callback) {
            return ST_OK;
        }
        v->session->own->cluster.coordinator->n_callbacks++;
        const Status st = make_reply(v);
        link_resume(v->request, &outer, st == ST_OK ? strbuf_str(&v->reply) : (Str){0});
        TRY(st);
    }
}

Status callbacks_serve(Request *r)
{
    Session *s = r->link->session;
    Serving v = {.session = s, .request = r, .mirrors = {.budget = &s->budget}};
    strbuf_init(&v.message, &s->budget);
    strbuf_init(&v.reply, &s->budget);
    const Status st = serve_all(&v);
    const Status released = release_mirrors(&v, 0); /* After a failure an older savepoint takes their changes back. */
    strbuf_done(&v.reply);
    strbuf_done(&v.message);
    VEC_DONE(&v.mirrors);
    return st != ST_OK ? st : released;
}
