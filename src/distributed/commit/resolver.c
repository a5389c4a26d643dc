/*
 * distributed/commit/resolver.c: ending the parts that have not been told their outcome, and deleting the decisions that nobody needs.
 *
 * Key idea: both ask another group for something that it does *not* have, a decision or a part. Such an answer passes txn_fence, since
 * a deposed leader lacks much, and what is missing from memory may come back after a crash.
 *
 * It keeps C6 of the invariants in README.md.
 */
#include "distributed/commit/commit_int.h"

enum {
    ROUND_US = 200000,  /* also the age at which a part is in doubt */
    FORGET_EVERY = 5,   /* rounds */
    FORGET_ROWS = 2048, /* in one transaction */
};

/* ---- answering ---- */

typedef struct Answering {
    Decisions *decisions;
    Str request;
    StrBuf *answer;
    bool is_final; /* some outcome is */
} Answering;

/*
 * C2: a commit that is no longer running either has its row of rdb_decision already, or never gets one. C8: a void row is
 * deleted before its transaction ends. So the three are looked at in this order.
 */
static Status find_outcome(Ctx *cx, CatView *v, Decisions *d, DecisionKey key, uint64_t *out_outcome)
{
    const bool runs = decision_is_running(d, key);
    *out_outcome = runs ? DECISION_OPEN : DECISION_ABORTED;
    return runs || decision_is_void(d, key) ? ST_OK : decision_outcome(cx, v, key, out_outcome);
}

static Status put_outcomes(void *arg, Ctx *cx, CatView *v)
{
    Answering *a = arg;
    for (size_t i = 1; i < word_count(a->request); i += 2) {
        const DecisionKey key = {a->decisions->here, word_at(a->request, i), word_at(a->request, i + 1)};
        uint64_t outcome = DECISION_OPEN;
        TRY(find_outcome(cx, v, a->decisions, key, &outcome));
        a->is_final |= outcome != DECISION_OPEN;
        TRY(words_append(cx, a->answer, WORDS(outcome)));
    }
    return ST_OK;
}

static Status answer_outcomes(Ctx *cx, Answering *a)
{
    Engine *e = a->decisions->engine;
    TRY(words_expect(cx, a->request, 1, 2));
    TRY(engine_transact(cx, e, put_outcomes, a, NULL));
    TRY(words_append(cx, a->answer, WORDS(txn_now(e->txns).v)));
    return a->is_final ? txn_fence(cx, e->txns) : ST_OK;
}

static Status answer_unfinished(Ctx *cx, const Answering *a)
{
    Engine *e = a->decisions->engine;
    Parts parts = {.budget = cx->budget};
    TRY(words_expect(cx, a->request, 2, 0));
    Status st = parts_list(cx, e, &parts);
    for (size_t i = 0; i < parts.n && st == ST_OK; i++) {
        const DecisionKey key = parts.v[i].key;
        st = key.coordinator == word_at(a->request, 1) ? words_append(cx, a->answer, WORDS(key.term, key.number))
                                                       : ST_OK;
    }
    VEC_DONE(&parts);
    TRY(st);
    TRY(words_append(cx, a->answer, WORDS(txn_now(e->txns).v)));
    return txn_fence(cx, e->txns);
}

typedef struct StateQuestion {
    GroupId group;
    GroupState state;
} StateQuestion;

static Status read_state(void *arg, Ctx *cx, CatView *v)
{
    StateQuestion *q = arg;
    return group_state_of(cx, v, q->group, &q->state);
}

/* Runs in home. Once the state RETIRED is durable, a group never leaves it. */
static Status is_retired_here(Ctx *cx, Engine *e, GroupId group, bool *out_retired)
{
    StateQuestion q = {.group = group};
    Lsn gate = LSN_NONE;
    TRY(engine_transact(cx, e, read_state, &q, &gate));
    TRY(wal_wait(cx, engine_store(e), gate));
    *out_retired = q.state == GROUP_RETIRED;
    return ST_OK;
}

Status forgive_if_retired(Ctx *cx, Engine *e, GroupId group, Status failure)
{
    Error cause;
    bool is_retired = false;
    err_copy(&cause, cx->err);
    err_clear(cx->err);
    if (is_retired_here(cx, e, group, &is_retired) == ST_OK && is_retired) {
        return ST_OK;
    }
    err_copy(cx->err, &cause);
    return failure;
}

static Status answer_is_retired(Ctx *cx, const Answering *a)
{
    bool is_retired = false;
    TRY(words_expect(cx, a->request, 2, 0));
    TRY(is_retired_here(cx, a->decisions->engine, (GroupId)word_at(a->request, 1), &is_retired));
    return words_append(cx, a->answer, WORDS(is_retired));
}

Status commit_serve_resolve(Session *s, Str request, StrBuf *answer)
{
    Answering a = {.request = request, .answer = answer};
    TRY(words_expect(&s->cx, request, 1, 1));
    TRY(decisions_of(s, &a.decisions));
    switch (word_at(request, 0)) {
    case RESOLVE_OUTCOMES: return answer_outcomes(&s->cx, &a);
    case RESOLVE_UNFINISHED: return answer_unfinished(&s->cx, &a);
    case RESOLVE_IS_RETIRED: return answer_is_retired(&s->cx, &a);
    case RESOLVE_LIST: return view_put_rows(&s->cx, a.decisions, answer);
    case RESOLVE_PREPARED: return draining_put_prepared(&s->cx, s->engine, answer);
    default: return words_invalid(&s->cx);
    }
}

/* ---- asking ---- */

typedef struct Resolver {
    Decisions *decisions;
    Engine *engine;
    WorkerCtx w;
    StrBuf request, answer;
    bool has_complained; /* since the last time that nothing was in doubt */
} Resolver;

static Status ask(Resolver *r, GroupId group, Str request)
{
    strbuf_reset(&r->answer);
    return remote_ask(&r->w.cx, r->engine, group, 0, CALL_RESOLVE, request, ASK_TIMEOUT_US, &r->answer);
}

/*
 * Asks a group whose answer ends with its txn_now. Removes that word from the answer, and raises this engine's
 * timestamp to it, so that a commit which follows from the answer gets a later timestamp (C7).
 */
static Status ask_in_order(Resolver *r, GroupId group, Str request)
{
    TRY(ask(r, group, request));
    const Str answer = strbuf_str(&r->answer);
    TRY(words_expect(&r->w.cx, answer, 1, 1));
    r->answer.len -= WORD_BYTES;
    return txn_raise_published(&r->w.cx, r->engine->txns, (Ts){word_at(answer, word_count(answer) - 1)});
}

/*
 * To be called after `group` has failed to answer. If the group is retired, the error of that failure is cleared;
 * otherwise it is kept.
 */
static bool is_retired(Resolver *r, GroupId group)
{
    Error cause;
    bool retired = false;
    err_copy(&cause, &r->w.err);
    err_clear(&r->w.err);
    if (r->decisions->here == GROUP_HOME) {
        retired = is_retired_here(&r->w.cx, r->engine, group, &retired) == ST_OK && retired;
    } else if (group != GROUP_HOME && ask(r, GROUP_HOME, WORDS(RESOLVE_IS_RETIRED, group)) == ST_OK) {
        retired = r->answer.len == WORD_BYTES && word_at(strbuf_str(&r->answer), 0) != 0;
    }
    err_clear(&r->w.err);
    if (!retired) {
        err_copy(&r->w.err, &cause);
    }
    return retired;
}

/* ---- parts in doubt ---- */

static Status finish(Resolver *r, const Part *part, uint64_t outcome)
{
    if (outcome == DECISION_OPEN) {
        return ST_OK;
    }
    TRY(fault_at(&r->w.cx, r->decisions, "resolve"));
    log_line(r->engine->log, LOG_INFO, "transaction %llu, which group %u has coordinated, was in doubt and %s",
             (unsigned long long)part->id.v, part->key.coordinator,
             outcome == DECISION_ABORTED ? "rolls back" : "commits");
    return part_finish(&r->w.cx, r->engine, NULL, part->key, outcome);
}

/* C5: a group is retired only without decisions, so whatever it has left prepared has not committed. */
static Status resolve_with(Resolver *r, GroupId coordinator, const Parts *parts)
{
    Ctx *cx = &r->w.cx;
    size_t n = 0;
    strbuf_reset(&r->request);
    TRY(words_append(cx, &r->request, WORDS(RESOLVE_OUTCOMES)));
    for (const Part *p = parts->v; p < parts->v + parts->n; p++) {
        TRY(p->key.coordinator == coordinator ? words_append(cx, &r->request, WORDS(p->key.term, p->key.number))
                                              : ST_OK);
    }
    const Status asked = ask_in_order(r, coordinator, strbuf_str(&r->request));
    if (asked != ST_OK && !is_retired(r, coordinator)) {
        return asked;
    }
    const Str outcomes = strbuf_str(&r->answer);
    TRY(asked == ST_OK ? words_expect(cx, outcomes, word_count(strbuf_str(&r->request)) / 2, 0) : ST_OK);
    for (const Part *p = parts->v; p < parts->v + parts->n; p++) {
        if (p->key.coordinator == coordinator) {
            TRY(finish(r, p, asked == ST_OK ? word_at(outcomes, n++) : DECISION_ABORTED));
        }
    }
    return ST_OK;
}

static void complain(Resolver *r, const char *doing)
{
    if (!r->has_complained && atomic_load(&r->decisions->interrupts) == 0) {
        log_error(r->engine->log, LOG_WARNING, &r->w.err, doing);
        r->has_complained = true;
    }
    err_clear(&r->w.err);
}

/*
 * Keeps only the parts that are old enough to ask about. Correctness does not depend on the clock: the answer for a
 * young part would be DECISION_OPEN.
 */
static void keep_old(Parts *parts, GroupList *out_coordinators)
{
    const int64_t now_us = os_wall_us();
    size_t n = 0;
    for (size_t i = 0; i < parts->n; i++) {
        const Part part = parts->v[i];
        if ((part.wall_us > now_us || part.wall_us + ROUND_US <= now_us) && out_coordinators->n < GROUPS_MAX) {
            group_list_add(out_coordinators, part.key.coordinator);
            parts->v[n++] = part;
        }
    }
    parts->n = n;
}

/* Returns whether parts may be left. */
static bool resolve_all(Resolver *r)
{
    Parts parts = {.budget = r->w.cx.budget};
    GroupList coordinators = {0};
    const bool any = parts_list(&r->w.cx, r->engine, &parts) != ST_OK || parts.n > 0;
    err_clear(&r->w.err);
    keep_old(&parts, &coordinators);
    r->has_complained &= parts.n > 0;
    for (uint32_t i = 0; i < coordinators.n; i++) {
        if (resolve_with(r, coordinators.v[i], &parts) != ST_OK) {
            complain(r, "asking for the outcome of a transaction that is in doubt; its rows stay locked");
        }
    }
    VEC_DONE(&parts);
    return any;
}

/* ---- deleting decisions ---- */

typedef struct Forgetting {
    const Decisions *decisions;
    DecisionKey next;
    VEC(DecisionRow) rows; /* ascending; `participants` are those that may still need it */
    GroupList unreachable;
    bool any_left;
} Forgetting;

/* A void row is left to the session that ends its transaction. */
static Status read_rows(void *arg, Ctx *cx, CatView *v)
{
    Forgetting *f = arg;
    for (f->rows.n = 0; f->rows.n < FORGET_ROWS;) {
        DecisionRow row;
        TRY(decision_seek(cx, v, f->next, &row));
        if (row.key.number == 0) {
            break;
        }
        TRY(decision_is_void(f->decisions, row.key) || VEC_PUSH(&f->rows, row) ? ST_OK : ctx_nomem(cx, sizeof row));
        f->next = (DecisionKey){.term = row.key.term, .number = row.key.number + 1};
    }
    return ST_OK;
}

static Status delete_rows(void *arg, Ctx *cx, CatView *v)
{
    Forgetting *f = arg;
    for (const DecisionRow *row = f->rows.v; row < f->rows.v + f->rows.n; row++) {
        f->any_left |= row->participants.n > 0;
        TRY(row->participants.n == 0 ? decision_delete(cx, v, row->key) : ST_OK);
    }
    return ST_OK;
}

/* Two keys with one hash only keep a decision longer. */
static uint64_t hash_of(uint64_t term, uint64_t number)
{
    return (term + number) & INT64_MAX; /* UINT64_MAX is not a key of U64Map */
}

/*
 * Removes `group` from the participants of each decision for which the group has no prepared part left. The decisions
 * were committed before the group is asked, so their parts had been prepared by then.
 */
static Status strike(Resolver *r, Forgetting *f, GroupId group)
{
    const Status asked = ask_in_order(r, group, WORDS(RESOLVE_UNFINISHED, r->decisions->here));
    if (asked != ST_OK && !is_retired(r, group)) {
        return asked;
    }
    const Str keys = asked == ST_OK ? strbuf_str(&r->answer) : STR_LIT("");
    TRY(words_expect(&r->w.cx, keys, 0, 2));
    U64Map unfinished;
    bool is_whole = true;
    u64map_init(&unfinished, r->w.cx.budget);
    for (size_t i = 0; i < word_count(keys) && is_whole; i += 2) {
        is_whole = u64map_put(&unfinished, hash_of(word_at(keys, i), word_at(keys, i + 1)), 0);
    }
    for (DecisionRow *row = f->rows.v; is_whole && row < f->rows.v + f->rows.n; row++) {
        if (!u64map_get(&unfinished, hash_of(row->key.term, row->key.number), &(uint64_t){0})) {
            group_list_remove(&row->participants, group);
        }
    }
    u64map_done(&unfinished);
    return ST_OK;
}

static void strike_all(Resolver *r, Forgetting *f)
{
    GroupList asked = {0};
    for (const DecisionRow *row = f->rows.v; row < f->rows.v + f->rows.n; row++) {
        const GroupList groups = row->participants;
        for (const GroupId *g = groups.v; g < groups.v + groups.n && asked.n < GROUPS_MAX; g++) {
            if (group_list_has(&asked, *g) || group_list_has(&f->unreachable, *g)) {
                continue;
            }
            group_list_add(&asked, *g);
            if (strike(r, f, *g) != ST_OK && f->unreachable.n < GROUPS_MAX) {
                group_list_add(&f->unreachable, *g);
            }
            err_clear(&r->w.err);
        }
    }
}

static Status forget_some(Resolver *r, Forgetting *f)
{
    Ctx *cx = &r->w.cx;
    TRY(engine_transact(cx, r->engine, read_rows, f, NULL));
    if (f->rows.n == 0) {
        return ST_OK;
    }
    strike_all(r, f);
    TRY(fault_at(cx, r->decisions, "forget"));
    return engine_transact(cx, r->engine, delete_rows, f, NULL);
}

/* Returns whether decisions may be left. */
static bool forget_all(Resolver *r)
{
    Forgetting f = {.decisions = r->decisions, .rows = {.budget = r->w.cx.budget}};
    Status st;
    do {
        st = forget_some(r, &f);
        err_clear(&r->w.err);
        (void)resolve_all(r); /* a backlog of decisions is not to keep rows locked */
    } while (st == ST_OK && f.rows.n == FORGET_ROWS);
    VEC_DONE(&f.rows);
    return st != ST_OK || f.any_left;
}

/* ---- the thread ---- */

void resolver_main(void *decisions)
{
    Decisions *d = decisions;
    Resolver r = {.decisions = d, .engine = d->engine};
    worker_ctx_init(&r.w, d);
    strbuf_init(&r.request, r.w.cx.budget);
    strbuf_init(&r.answer, r.w.cx.budget);
    while (worker_await(d, &d->resolver)) {
        bool any_left = false;
        for (unsigned round = 0; round < FORGET_EVERY; round++) {
            any_left = resolve_all(&r);
            (void)worker_sleep(d, &d->resolver, ROUND_US);
        }
        if (forget_all(&r) || any_left) {
            worker_wake(d, &d->resolver);
        }
        arena_reset(&r.w.arena);
    }
    strbuf_done(&r.answer);
    strbuf_done(&r.request);
    arena_done(&r.w.arena);
}
