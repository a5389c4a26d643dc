/*
 * cli/replay/session.c: a replayed session, and what happens before and after each of its requests.
 */
#include "base/minmax.h"
#include "cli/replay/replay.h"
#include "client/query.h"
#include "os/thread.h"

enum { ARENA_BYTES = 8 * 1024 };

ReplaySession *replay_session_new(Replay *r, uint64_t id, Str startup)
{
    ReplaySession *s = mem_alloc0(&r->budget, sizeof *s);
    if (s == NULL) {
        return NULL;
    }
    s->id = id;
    s->steps.budget = &r->budget;
    s->generation = 1;
    arena_init(&s->arena, &r->budget, ARENA_BYTES);
    u64map_init(&s->statements, &r->budget);
    u64map_init(&s->portals, &r->budget);
    strbuf_init(&s->local_settings, &r->budget);
    strbuf_init(&s->startup, &r->budget);
    strbuf_append(&s->startup, startup.p, startup.len);
    for (ReplayExchange *x = s->sides; x < s->sides + SIDES; x++) {
        strbuf_init(&x->options, &r->budget);
        strbuf_init(&x->request, &r->budget);
        strbuf_init(&x->reply.messages, &r->budget);
    }
    r->n_sessions += r->first_side == SIDE_FROM;
    return s;
}

static void disconnect(Replay *r, ReplaySession *s)
{
    for (unsigned side = 0; side < SIDES; side++) {
        if (s->sides[side].client != NULL) {
            replay_meter_charge(r, side, NULL);
            replay_disconnect(&s->sides[side]);
        }
    }
}

void replay_session_free(Replay *r, ReplaySession *s)
{
    ASSERT(s->first == NULL);
    disconnect(r, s);
    for (ReplayExchange *x = s->sides; x < s->sides + SIDES; x++) {
        strbuf_done(&x->options);
        strbuf_done(&x->request);
        strbuf_done(&x->reply.messages);
    }
    replay_forget_prepared(&s->statements);
    replay_forget_prepared(&s->portals);
    u64map_done(&s->statements);
    u64map_done(&s->portals);
    strbuf_done(&s->local_settings);
    strbuf_done(&s->startup);
    arena_done(&s->arena);
    VEC_DONE(&s->steps);
    mem_free(&r->budget, s, sizeof *s);
}

bool replay_in_transaction(const Replay *r, const ReplaySession *s)
{
    const Client *c = s->sides[r->first_side].client;
    return c != NULL && c->state != 'I';
}

/* ---- before a request ---- */

static void reset_request(Replay *r, ReplaySession *s)
{
    arena_reset(&s->arena);
    s->steps.n = 0;
    s->parsed = STR_LIT("");
    s->traits = 0;
    s->is_simple = s->was_blocked = s->has_guess = false;
    replay_reset_exchange(&s->sides[SIDE_FROM]);
    replay_reset_exchange(&s->sides[SIDE_TO]);
    if (!replay_in_transaction(r, s)) {
        replay_forget_prepared(&s->portals);
        s->transaction = ++r->n_transactions;
    }
}

static Status begin_read_only(Replay *r, const ReplaySession *s, Client *c)
{
    Error refused;
    err_clear(&refused);
    TRY(client_query(c, "BEGIN READ ONLY", NULL, &r->err, NULL));
    if (s->local_settings.len > 0 && client_query(c, s->local_settings.p, NULL, &refused, NULL) != ST_OK) {
        TRY(client_query(c, "ROLLBACK; BEGIN READ ONLY", NULL, &r->err, NULL));
    }
    return c->state == 'T' ? ST_OK : err_set(&r->err, ST_PROTOCOL_VIOLATION, "the server has not begun a transaction");
}

static Status prepare_sides(Replay *r, ReplaySession *s)
{
    for (unsigned side = r->first_side; side < r->end_side; side++) {
        if (s->sides[side].client == NULL) {
            replay_meter_charge(r, side, NULL);
            TRY(replay_connect(r, s, side));
        }
    }
    /* A SET must outlast its request. */
    s->is_wrapped = !r->allows_writes && (s->traits & TRAIT_QUERY) != 0;
    for (unsigned side = r->first_side; s->is_wrapped && side < r->end_side; side++) {
        replay_meter_pause(r);
        TRY(begin_read_only(r, s, s->sides[side].client));
    }
    return ST_OK;
}

Status replay_begin_request(Replay *r, ReplaySession *s, const Traffic *t)
{
    ASSERT(!s->is_running && t->kind == TRAFFIC_REQUEST);
    if ((s->flags & TRAFFIC_CONTINUES) == 0) {
        reset_request(r, s);
    }
    for (ReplayExchange *x = s->sides; x < s->sides + SIDES; x++) {
        strbuf_reset(&x->request);
        x->sent_bytes = 0;
        x->is_started = false;
    }
    TRY(replay_build_request(r, s, t));
    if (!r->allows_writes) { /* The rest of a COPY is left out by itself. */
        s->flags &= ~(unsigned)TRAFFIC_CONTINUES;
    }
    if (s->sides[SIDE_FROM].request.len == 0 && s->steps.n == 0) {
        return ST_OK;
    }
    s->shape = NULL;
    if ((s->flags & TRAFFIC_CANCELLED) == 0 && (s->steps.n > 0 || s->parsed.len > 0) &&
        (s->shape = replay_find_shape(r, s)) == NULL) {
        return replay_no_memory(r);
    }
    s->is_running = true;
    return prepare_sides(r, s);
}

/* ---- after it ---- */

/* Plans cost time, so a call must be clearly slower than the slowest so far. */
static void note_if_slowest(Replay *r, ReplaySession *s, const int64_t us[SIDES])
{
    ReplayShape *shape = s->shape;
    const int64_t record = shape->slowest_us[SIDE_TO] - shape->slowest_us[SIDE_FROM];
    const ReplayStep *step = s->steps.v;
    if (us[SIDE_TO] - us[SIDE_FROM] <= record + record / 4) {
        return;
    }
    while (step < s->steps.v + s->steps.n - 1 && (step->traits & TRAIT_HAS_PLAN) == 0) {
        step++;
    }
    memcpy(shape->slowest_us, us, sizeof shape->slowest_us);
    replay_set_example(r, step, &shape->slowest);
    if ((step->traits & TRAIT_HAS_PLAN) != 0) {
        replay_explain(r, s, step, shape->slowest.of_side);
    }
}

static bool does_work(const ReplaySession *s)
{
    for (size_t i = 0; i < s->steps.n; i++) {
        if ((s->steps.v[i].traits & (TRAIT_TRANSACTION | TRAIT_SET | TRAIT_SET_LOCAL | TRAIT_DEALLOCATES)) == 0) {
            return true;
        }
    }
    return false;
}

static void count_times(Replay *r, ReplaySession *s)
{
    int64_t us[SIDES] = {0};
    ASSERT(r->end_side <= SIDES);
    for (unsigned side = r->first_side; side < r->end_side; side++) {
        const ReplayExchange *x = &s->sides[side];
        ReplayServer *server = &r->servers[side];
        if (x->wall_us > server->round_trip_us && (r->n_clients > 0 || !s->was_blocked)) {
            us[side] = x->wall_us - server->round_trip_us;
        }
        server->wall_us += us[side];
        s->shape->wall_us[side] += us[side];
        r->has_compared |= !x->reply.has_error && does_work(s);
        server->errors += x->reply.has_error;
        s->shape->errors[side] += x->reply.has_error;
    }
    if (r->n_clients == 0 && s->steps.n > 0 && !s->sides[SIDE_FROM].reply.has_error &&
        !s->sides[SIDE_TO].reply.has_error) {
        s->shape->slower_calls += us[SIDE_TO] > us[SIDE_FROM];
        note_if_slowest(r, s, us);
    }
}

/*
 * Counts the target's error as a new one, in a replay with concurrent clients. They conflict by chance, so only
 * SQLSTATE classes 42, 0A, XX and 08 count.
 */
static void note_refusal(Replay *r, const ReplaySession *s)
{
    Str rest = strbuf_str(&s->sides[SIDE_TO].reply.messages);
    ReplayShape *shape = s->shape;
    for (ClientMessage m; shape->errors[SIDE_FROM] == 0 && messages_next(&rest, &m);) {
        Str sqlstate = m.type == 'E' ? messages_error_field(m.body, 'C') : STR_LIT("");
        if (is_word_in(message_bytes(&sqlstate, 2), "42 0a xx 08")) {
            if (shape->worst_verdict != ANSWER_NEW_ERROR) {
                replay_put_error(r, m.body, &shape->difference.of_side[SIDE_TO]);
            }
            shape->worst_verdict = ANSWER_NEW_ERROR;
            shape->verdicts[ANSWER_NEW_ERROR]++;
            r->verdicts[ANSWER_NEW_ERROR]++;
        }
    }
}

static void count(Replay *r, ReplaySession *s)
{
    ReplayVerdict verdict = ANSWER_NOT_COMPARED;
    if (r->n_clients == 0) {
        const int64_t us = os_monotonic_us() - s->sides[SIDE_FROM].started_us;
        r->skew_us = MAX(us, r->skew_us);
        verdict = replay_compare(r, s);
    } else {
        made_values_learn(r, s);
        note_refusal(r, s);
    }
    /* A request that only prepares is no call. */
    if (r->first_side == SIDE_FROM && (s->steps.n > 0 || verdict >= ANSWER_SAME_ERROR)) {
        r->n_requests++;
        r->verdicts[verdict]++;
        s->shape->calls++;
        s->shape->verdicts[verdict]++;
    }
    count_times(r, s);
}

/*
 * Rolls back the read-only transaction around a query. That also undoes each SET that came with the query, so those run
 * again.
 */
static Status end_read_only(Replay *r, ReplaySession *s, unsigned side)
{
    Client *c = s->sides[side].client;
    TRY(client_query(c, "ROLLBACK", NULL, &r->err, NULL));
    for (size_t i = 0; i < s->steps.n && !s->sides[SIDE_FROM].reply.has_error; i++) {
        const ReplayStep *step = &s->steps.v[i];
        if ((step->traits & TRAIT_SET) != 0) {
            replay_run_quietly(r, &s->sides[side], step->sql[side]);
        }
    }
    return ST_OK;
}

/* An error skips the Parse messages behind it. The recorded client has repeated them only if it had the error too. */
static bool may_lack_statements(const Replay *r, const ReplaySession *s)
{
    const bool from_failed = s->sides[SIDE_FROM].reply.has_error, to_failed = s->sides[SIDE_TO].reply.has_error;
    return replay_defers_parse(r, s->flags) ? from_failed || to_failed : r->n_clients == 0 && from_failed != to_failed;
}

Status replay_end_request(Replay *r, ReplaySession *s)
{
    const ReplayExchange *from = &s->sides[SIDE_FROM], *to = &s->sides[SIDE_TO];
    ASSERT(s->is_running);
    s->is_running = s->is_blocked = false;
    if ((s->flags & TRAFFIC_CONTINUES) != 0) {
        return ST_OK;
    }
    if (from->reply.messages.failed || to->reply.messages.failed) {
        return replay_no_memory(r);
    }
    if (s->shape != NULL) {
        count(r, s);
    }
    s->generation += may_lack_statements(r, s);
    if (from->is_lost || to->is_lost) {
        disconnect(r, s);
        return ST_OK;
    }
    for (unsigned side = r->first_side; s->is_wrapped && side < r->end_side; side++) {
        replay_meter_pause(r);
        TRY(end_read_only(r, s, side));
    }
    return ST_OK;
}
