/*
 * distributed/commit/deadlocks.c: deadlocks whose waits lie in several groups.
 *
 * Key idea: a group with a long wait for a lock tells home, which merges the wait-for graphs of those groups. The nodes are coordinators,
 * each standing for its participants. Home collects the graphs twice and keeps the edges that are in both. Waits are numbered and do not
 * come back, so these edges all existed at one moment between the two, and a cycle of them is a deadlock.
 */
#include <stdio.h>
#include <stdlib.h>

#include "base/minmax.h"
#include "lock/lock_waits.h"
#include "distributed/commit/commit_int.h"

enum {
    TICK_US_MIN = 10000,
    TICK_US_MAX = 500000,
    NOTICE_US = 3 * TICK_US_MAX, /* for so long home asks a group that has told of a wait */
    EDGES_MAX = 1 << 16,         /* of one group */
    EDGE_WORDS = 5,
};

typedef struct Edge {
    uint64_t waiter, blocker; /* the group and the pid of a coordinator */
    GroupId group;            /* where it waits, */
    int32_t pid;              /* as this session, */
    uint64_t wait;            /* in the wait of this number */
    int64_t waiter_us;        /* when its transaction began */
} Edge;
typedef VEC(Edge) Edges;

/* ---- the graph of one group ---- */

typedef struct Collecting {
    Ctx *cx;
    VEC(Origin) origins;
    U64Map by_pid; /* subscripts of those */
    bool failed;
    size_t n_edges;
    StrBuf *out;
} Collecting;

static void note_origin(void *arg, Session *s)
{
    Collecting *c = arg;
    c->failed |=
        !VEC_PUSH(&c->origins, session_origin(s)) || !u64map_put(&c->by_pid, (uint32_t)s->pid, c->origins.n - 1);
}

static const Origin *origin_of(const Collecting *c, int32_t pid)
{
    uint64_t at;
    return u64map_get(&c->by_pid, (uint32_t)pid, &at) ? &c->origins.v[at] : NULL;
}

static uint64_t node_of(const Origin *o)
{
    return (uint64_t)(o->group & INT32_MAX) << 32 | (uint32_t)o->pid;
}

/* A prepared transaction has no session, and waits for no lock. */
static Status put_edge(void *arg, const LockWaitEdge *e)
{
    Collecting *c = arg;
    const Origin *waiter = origin_of(c, e->pid), *blocker = origin_of(c, e->blocker_pid);
    if (waiter == NULL || blocker == NULL) {
        return ST_OK;
    }
    if (++c->n_edges > EDGES_MAX) {
        return ST_END;
    }
    return words_append(
        c->cx, c->out,
        WORDS(node_of(waiter), node_of(blocker), (uint32_t)e->pid, e->wait, (uint64_t)waiter->transaction_us));
}

static Status put_edges(Ctx *cx, Engine *e, StrBuf *out)
{
    Collecting c = {.cx = cx, .origins = {.budget = cx->budget}, .out = out};
    const uint64_t newest = lockmgr_stats(txn_locks(e->txns)).waits; /* first: a later wait may have another origin */
    u64map_init(&c.by_pid, cx->budget);
    sessions_each(e, note_origin, &c);
    const Status st =
        c.failed ? ctx_nomem(cx, sizeof(Origin)) : lock_each_wait(cx, txn_locks(e->txns), newest, put_edge, &c);
    u64map_done(&c.by_pid);
    VEC_DONE(&c.origins);
    return st == ST_END ? ST_OK : st;
}

/* ---- answering ---- */

static void note_waits(Decisions *d, GroupId group)
{
    mutex_lock(&d->mutex);
    WaitNotice *place = d->notices;
    for (WaitNotice *n = d->notices; n < d->notices + GROUPS_MAX && place->group != group; n++) {
        place = n->group == group || n->at_us < place->at_us ? n : place;
    }
    *place = (WaitNotice){group, os_monotonic_us()};
    mutex_unlock(&d->mutex);
    worker_wake(d, &d->detector);
}

/* The request has the pid and the number of the wait, and then the text of the error's detail. */
static Status cancel_wait(Ctx *cx, Engine *e, Str request)
{
    enum { HEAD_BYTES = 3 * WORD_BYTES };
    if (request.len < HEAD_BYTES) {
        return words_invalid(cx);
    }
    lock_cancel_wait(txn_locks(e->txns), (int32_t)word_at(request, 1), word_at(request, 2),
                     (Str){request.p + HEAD_BYTES, request.len - HEAD_BYTES});
    return ST_OK;
}

static Status serve(Ctx *cx, Decisions *d, Str request, StrBuf *answer)
{
    switch (word_count(request) > 0 ? word_at(request, 0) : 0) {
    case WAITS_NOTICE:
        TRY(words_expect(cx, request, 2, 0));
        note_waits(d, (GroupId)word_at(request, 1));
        return ST_OK;
    case WAITS_EDGES: return put_edges(cx, d->engine, answer);
    case WAITS_CANCEL: return cancel_wait(cx, d->engine, request);
    default: return words_invalid(cx);
    }
}

Status commit_serve_waits(Session *s, Str request, StrBuf *answer)
{
    Decisions *d = NULL;
    TRY(decisions_of(s, &d));
    return serve(&s->cx, d, request, answer);
}

/* ---- merging the graphs ---- */

typedef struct Detector {
    Decisions *decisions;
    WorkerCtx w;
    StrBuf answer;
} Detector;

static Status ask(Detector *t, GroupId group, Str request)
{
    Decisions *d = t->decisions;
    strbuf_reset(&t->answer);
    return group == d->here
               ? serve(&t->w.cx, d, request, &t->answer)
               : remote_ask(&t->w.cx, d->engine, group, 0, CALL_WAITS, request, ASK_TIMEOUT_US, &t->answer);
}

static Status collect_from(Detector *t, GroupId group, Edges *edges)
{
    TRY(ask(t, group, WORDS(WAITS_EDGES)));
    const Str words = strbuf_str(&t->answer);
    TRY(words_expect(&t->w.cx, words, 0, EDGE_WORDS));
    for (size_t i = 0; i < word_count(words); i += EDGE_WORDS) {
        const Edge e = {.waiter = word_at(words, i),
                        .blocker = word_at(words, i + 1),
                        .group = group,
                        .pid = (int32_t)word_at(words, i + 2),
                        .wait = word_at(words, i + 3),
                        .waiter_us = (int64_t)word_at(words, i + 4)};
        TRY(VEC_PUSH(edges, e) ? ST_OK : ctx_nomem(&t->w.cx, sizeof e));
    }
    return ST_OK;
}

static int compare_edges(const void *a, const void *b)
{
    const Edge *x = a, *y = b;
    const uint64_t left[] = {x->waiter, x->blocker, x->group, x->wait},
                   right[] = {y->waiter, y->blocker, y->group, y->wait};
    for (size_t i = 0; i < ARRAY_LEN(left); i++) {
        if (left[i] != right[i]) {
            return left[i] < right[i] ? -1 : 1;
        }
    }
    return 0;
}

/* Sorted. A group that fails only hides its edges. */
static void collect(Detector *t, const GroupList *groups, Edges *out_edges)
{
    for (uint32_t i = 0; i < groups->n; i++) {
        if (collect_from(t, groups->v[i], out_edges) != ST_OK) {
            err_clear(&t->w.err);
        }
    }
    if (out_edges->n > 1) {
        qsort(out_edges->v, out_edges->n, sizeof(Edge), compare_edges);
    }
}

static void keep_common(Edges *edges, const Edges *again)
{
    size_t n = 0;
    for (size_t i = 0; i < edges->n && again->n > 0; i++) {
        if (bsearch(&edges->v[i], again->v, again->n, sizeof(Edge), compare_edges) != NULL) {
            edges->v[n++] = edges->v[i];
        }
    }
    edges->n = n;
}

/* ---- finding cycles ---- */

/* A depth-first search. A node is named by the subscript of its first edge. */
typedef enum Visit { VISIT_NOT_YET, VISIT_ON_PATH, VISIT_DONE } Visit;
typedef struct Search {
    const Edges *edges;
    uint8_t *visits; /* Visit, by node */
    size_t *nodes;   /* of the path, */
    size_t *taken;   /* and the edge by which it leaves each */
    size_t depth;
} Search;

/* edges->n if it does not wait. */
static size_t find_node(const Edges *edges, uint64_t waiter)
{
    size_t low = 0, high = edges->n;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (edges->v[middle].waiter < waiter) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low < edges->n && edges->v[low].waiter == waiter ? low : edges->n;
}

static void enter(Search *s, size_t node)
{
    s->visits[node] = VISIT_ON_PATH;
    s->nodes[s->depth] = s->taken[s->depth] = node;
    s->depth++;
}

static void cancel(Detector *t, const Search *s, size_t from, size_t victim)
{
    const Edge *own = &s->edges->v[s->taken[victim]];
    const size_t length = s->depth - from;
    StrBuf request;
    strbuf_init(&request, t->w.cx.budget);
    Status st = words_append(&t->w.cx, &request, WORDS(WAITS_CANCEL, (uint32_t)own->pid, own->wait));
    for (size_t i = 0; i < length && request.len < LOCK_DETAIL_BYTES; i++) {
        const Edge *e = &s->edges->v[s->taken[from + (victim - from + i) % length]];
        strbuf_printf(&request, "%sProcess %u waits for a lock in group %u; blocked by process %u.", i > 0 ? "\n" : "",
                      (uint32_t)e->waiter, e->group, (uint32_t)e->blocker);
    }
    st = st == ST_OK && !request.failed ? ask(t, own->group, strbuf_str(&request)) : st;
    if (st != ST_OK) {
        err_clear(&t->w.err); /* the next round finds the cycle again */
    }
    strbuf_done(&request);
}

/*
 * The search path has led back to `node`. Takes the cycle's youngest transaction out of the graph, and continues the
 * search before it. A cycle within one Raft group is left to that group's own deadlock detection.
 */
static void break_cycle(Detector *t, Search *s, size_t node)
{
    size_t from = s->depth - 1;
    while (s->nodes[from] != node) {
        from--;
    }
    size_t victim = from;
    bool spans_groups = false;
    for (size_t i = from; i < s->depth; i++) {
        const Edge *e = &s->edges->v[s->taken[i]];
        spans_groups |= e->group != s->edges->v[s->taken[from]].group;
        victim = e->waiter_us > s->edges->v[s->taken[victim]].waiter_us ? i : victim;
    }
    if (spans_groups) {
        cancel(t, s, from, victim);
    }
    while (s->depth > victim) {
        s->visits[s->nodes[--s->depth]] = VISIT_NOT_YET;
    }
    s->visits[s->nodes[victim]] = VISIT_DONE;
}

static void step(Detector *t, Search *s)
{
    const Edges *edges = s->edges;
    const size_t top = s->depth - 1, node = s->nodes[top], edge = s->taken[top];
    if (edge == edges->n || edges->v[edge].waiter != edges->v[node].waiter) {
        s->visits[node] = VISIT_DONE;
        s->depth--;
        return;
    }
    const size_t next = find_node(edges, edges->v[edge].blocker);
    if (next == edges->n || s->visits[next] == VISIT_DONE) {
        s->taken[top]++;
    } else if (s->visits[next] == VISIT_ON_PATH) {
        break_cycle(t, s, next);
    } else {
        enter(s, next);
    }
}

static void break_cycles(Detector *t, const Edges *edges)
{
    Arena *arena = &t->w.arena;
    Search s = {.edges = edges,
                .visits = arena_alloc0(arena, edges->n + 1),
                .nodes = ARENA_ARRAY(arena, size_t, edges->n + 1),
                .taken = ARENA_ARRAY(arena, size_t, edges->n + 1)};
    for (size_t i = 0; i < edges->n && s.visits != NULL && s.nodes != NULL && s.taken != NULL; i++) {
        if ((i == 0 || edges->v[i].waiter != edges->v[i - 1].waiter) && s.visits[i] == VISIT_NOT_YET) {
            enter(&s, i);
        }
        while (s.depth > 0) {
            step(t, &s);
        }
    }
    arena_reset(arena);
}

static void detect(Detector *t, const GroupList *groups)
{
    Edges edges = {.budget = t->w.cx.budget}, again = {.budget = t->w.cx.budget};
    collect(t, groups, &edges);
    if (edges.n > 1) {
        collect(t, groups, &again);
        keep_common(&edges, &again);
        break_cycles(t, &edges);
    }
    VEC_DONE(&again);
    VEC_DONE(&edges);
}

/* ---- the thread ---- */

static int64_t tick_us(const Decisions *d)
{
    const int64_t us = engine_setting(d->engine, "deadlock_timeout") / 2;
    return us < TICK_US_MIN ? TICK_US_MIN : MIN(TICK_US_MAX, us);
}

/*
 * Home's own deadlock detection misses only cycles that include a wait in another group. That group reports such a wait
 * repeatedly, so the detector only has to run when it is notified.
 */
static void merge_graphs(Detector *t)
{
    Decisions *d = t->decisions;
    while (worker_await(d, &d->detector)) {
        GroupList groups = {1, {GROUP_HOME}};
        const int64_t now_us = os_monotonic_us();
        mutex_lock(&d->mutex);
        for (const WaitNotice *n = d->notices; n < d->notices + GROUPS_MAX && groups.n < GROUPS_MAX; n++) {
            if (n->group != 0 && now_us - n->at_us < NOTICE_US) {
                group_list_add(&groups, n->group);
            }
        }
        mutex_unlock(&d->mutex);
        detect(t, &groups);
        (void)worker_sleep(d, &d->detector, tick_us(d));
    }
}

static void watch_waits(Detector *t)
{
    Decisions *d = t->decisions;
    LockManager *locks = txn_locks(d->engine->txns);
    for (uint64_t before = 0; worker_sleep(d, &d->detector, tick_us(d)); before = lockmgr_stats(locks).waits) {
        if (lock_has_waits(locks, before) && ask(t, GROUP_HOME, WORDS(WAITS_NOTICE, d->here)) != ST_OK) {
            err_clear(&t->w.err);
        }
    }
}

void detector_main(void *decisions)
{
    Detector t = {.decisions = decisions};
    worker_ctx_init(&t.w, t.decisions);
    strbuf_init(&t.answer, t.w.cx.budget);
    if (t.decisions->here == GROUP_HOME) {
        merge_graphs(&t);
    } else {
        watch_waits(&t);
    }
    strbuf_done(&t.answer);
    arena_done(&t.w.arena);
}
