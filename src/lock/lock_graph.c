/*
 * lock/lock_graph.c: the search for deadlocks: is there a cycle of waits through the caller?
 *
 * Who blocks a waiter: who holds the lock in a conflicting mode or runs the transaction whose end it waits for (hard
 * edges), and who waits before it for a conflicting mode (soft edges). A waiter needs all of them gone, so a cycle of edges
 * that exist at one moment is a deadlock. A cycle of hard edges needs a victim; any other is broken by reordering a queue.
 *
 * The search, one at a time (mgr->graph):
 *  1. Collect: copy the notes of all waiters from the registry: they are the nodes. Who is not among them, or ends its
 *     wait meanwhile, is in no deadlock.
 *  2. Breadth first from the caller, visiting the partition of each node's lock, one mutex at a time: along hard edges
 *     alone, and if they close no cycle, along all.
 *  3. Confirm: walk the cycle's edges once more, in the order of the cycle. Each must be there, between the same waits
 *     (sequence numbers). Then all existed together at the end of step 2; README.md has the proof.
 *  4. The caller leaves its queue, or reorders one, before the next search begins, so a cycle is resolved only once.
 *
 * L8  Only whoever holds mgr->graph touches graph_pass and graph_node of owners; it meets an owner only where it is
 *     certain to exist: in the registry under its shard, at a lock under its partition.
 */
#include <inttypes.h>
#include <stdio.h>

#include "base/map.h"
#include "lock/lock_int.h"

enum { NO_NODE = -1 };

/* Node.depth before it is measured, and of a node from which hard edges lead into a cycle of hard edges. */
enum { DEPTH_UNKNOWN = -1, DEPTH_ENDLESS = INT32_MAX };

typedef struct Node {
    const LockOwner *owner; /* compared, never followed: it may be gone */
    uint64_t serial;
    uint64_t seq;
    uint64_t txn;
    int32_t pid;
    LockMode mode;
    LockTag tag;
    int64_t parent; /* the node it was met from */
    int64_t next;   /* in the queue of nodes to expand */
    bool met;
    int32_t depth; /* length of the longest path of hard edges from here */
} Node;

typedef struct Graph {
    LockManager *mgr;
    uint64_t pass;
    VEC(Node) nodes;
    U64Map by_txn; /* transaction -> node of the waiter that runs it */
    int64_t self;
    bool with_soft_edges;
    int64_t first; /* the queue of nodes to expand */
    int64_t last;
    int64_t closing;    /* the node met from which self was met again, or NO_NODE */
    VEC(int64_t) cycle; /* self first */
} Graph;

static Node *node_at(const Graph *g, int64_t i)
{
    return &g->nodes.v[i];
}

/* ---- collecting ---- */

static bool add_node(Graph *g, LockOwner *owner)
{
    const LockWaitNote *note = &owner->note;
    Node node = {.owner = owner,
                 .serial = owner->serial,
                 .seq = note->seq,
                 .txn = note->txn,
                 .pid = owner->pid,
                 .mode = note->mode,
                 .tag = note->tag,
                 .depth = DEPTH_UNKNOWN};
    if (!VEC_PUSH(&g->nodes, node)) {
        return false;
    }
    owner->graph_pass = g->pass;
    owner->graph_node = g->nodes.n - 1;
    return note->txn == 0 || u64map_put(&g->by_txn, note->txn, g->nodes.n - 1);
}

/* false = no memory. */
static bool collect(Graph *g, const LockOwner *self)
{
    bool ok = true;
    for (size_t i = 0; i < LOCK_SHARDS && ok; i++) {
        LockShard *s = &g->mgr->shards[i];
        mutex_lock(&s->mutex);
        for (LockOwner *o = s->waiting; o != NULL && ok; o = o->note.next) {
            ok = add_node(g, o);
        }
        mutex_unlock(&s->mutex);
    }
    if (ok) {
        ASSERT(self->graph_pass == g->pass); /* the caller is in the registry */
        g->self = (int64_t)self->graph_node;
    }
    return ok;
}

/* ---- edges ---- */

/* The waiter in the lock's queue, if it is still there in the wait `seq`. */
static LockOwner *find_waiter(const Lock *lock, const LockOwner *waiter, uint64_t seq)
{
    LockOwner *o = lock == NULL ? NULL : lock->first;
    while (o != NULL && o != waiter) {
        o = o->wait.next;
    }
    return o != NULL && o->wait.seq == seq ? o : NULL;
}

bool lock_each_blocker(LockManager *mgr, const LockOwner *waiter, uint64_t seq, const LockTag *tag,
                       void (*fn)(void *arg, const LockOwner *waiter, const LockOwner *blocker, bool queued), void *arg)
{
    uint64_t hash = lock_tag_hash(tag);
    LockPartition *p = lock_partition(mgr, hash);
    mutex_lock(&p->mutex);
    const Lock *lock = lock_find_locked(p, tag, hash);
    const LockOwner *w = find_waiter(lock, waiter, seq);
    if (w != NULL) {
        LockMask conflicts = lock_conflicts(w->wait.mode);
        const LockHold *h = (conflicts & lock->granted_mask) == 0 ? NULL : lock->holds;
        for (; h != NULL; h = h->lock_next) {
            if (h->owner != w && (conflicts & lock_mask(h->mode)) != 0) {
                fn(arg, w, h->owner, false);
            }
        }
        for (const LockOwner *o = lock->first; o != w; o = o->wait.next) {
            if ((conflicts & lock_mask(o->wait.mode)) != 0) {
                fn(arg, w, o, true);
            }
        }
    } else if (lock != NULL && lock->watcher == waiter && waiter->wait.seq == seq) {
        w = waiter;
        for (const LockHold *h = lock->holds; h != NULL; h = h->lock_next) {
            if (h->watched) {
                fn(arg, w, h->owner, false);
            }
        }
    }
    mutex_unlock(&p->mutex);
    return w != NULL;
}

/* ---- the search ---- */

/* Gets an edge. `expand` false: all edges from node `to` are also edges from node `from`. */
typedef void EdgeFn(void *arg, int64_t from, int64_t to, bool expand);

typedef struct Expansion {
    const Graph *g;
    int64_t from;
    EdgeFn *fn;
    void *arg;
} Expansion;

static void meet(void *arg, int64_t from, int64_t i, bool expand)
{
    Graph *g = arg;
    Node *n = node_at(g, i);
    if (i == g->self) {
        g->closing = g->closing == NO_NODE ? from : g->closing;
        return;
    }
    if (n->met) {
        return;
    }
    n->met = true;
    n->parent = from;
    if (expand) {
        *(g->last == NO_NODE ? &g->first : &node_at(g, g->last)->next) = i;
        g->last = i;
    }
}

/*
 * A waiter before this one, for a mode that this one's covers, waits for nobody that this one does not wait for too,
 * unless for this one itself. So it is met but need not be expanded: a thousand waiters for one row cost a thousand
 * steps, not a million.
 */
static void meet_blocker(void *arg, const LockOwner *waiter, const LockOwner *blocker, bool queued)
{
    Expansion *e = arg;
    if (blocker->graph_pass != e->g->pass || (queued && !e->g->with_soft_edges)) {
        return; /* it does not wait, or the edge does not count */
    }
    bool same_edges = queued && lock_covers(waiter->wait.mode, blocker->wait.mode) &&
                      (waiter->wait.held & lock_conflicts(blocker->wait.mode)) == 0;
    e->fn(e->arg, e->from, (int64_t)blocker->graph_node, !same_edges);
}

static void each_edge(const Graph *g, int64_t i, EdgeFn *fn, void *arg)
{
    const Node *n = node_at(g, i);
    uint64_t runner;
    if (n->tag.kind != LOCK_KIND_TRANSACTION) {
        Expansion e = {g, i, fn, arg};
        lock_each_blocker(g->mgr, n->owner, n->seq, &n->tag, meet_blocker, &e);
    } else if (u64map_get(&g->by_txn, n->tag.field[0], &runner)) {
        fn(arg, i, (int64_t)runner, true);
    }
}

/* Is self in a cycle? The shortest one then ends with g->closing. */
static bool search(Graph *g, bool with_soft_edges)
{
    g->with_soft_edges = with_soft_edges;
    g->first = g->last = g->closing = NO_NODE;
    for (size_t i = 0; i < g->nodes.n; i++) {
        Node *n = &g->nodes.v[i];
        n->parent = n->next = NO_NODE;
        n->met = false;
    }
    for (int64_t i = g->self; i != NO_NODE && g->closing == NO_NODE;) {
        each_edge(g, i, meet, g);
        if (i == g->self) {
            i = g->first;
        } else {
            i = node_at(g, i)->next;
        }
    }
    return g->closing != NO_NODE;
}

/* false = no memory. */
static bool list_cycle(Graph *g)
{
    size_t n = 0;
    for (int64_t i = g->closing; i != NO_NODE; i = node_at(g, i)->parent) {
        n++;
    }
    if (!VEC_RESERVE(&g->cycle, n)) {
        return false;
    }
    g->cycle.n = n;
    for (int64_t i = g->closing; i != NO_NODE; i = node_at(g, i)->parent) {
        g->cycle.v[--n] = i;
    }
    ASSERT(g->cycle.v[0] == g->self);
    return true;
}

/* ---- confirming ---- */

typedef struct Proof {
    const Node *to;
    bool may_be_soft;
    bool found;
} Proof;

static void prove_edge(void *arg, const LockOwner *waiter, const LockOwner *blocker, bool queued)
{
    Proof *proof = arg;
    const Node *to = proof->to;
    (void)waiter;
    if (blocker == to->owner && blocker->serial == to->serial &&
        (!queued || (proof->may_be_soft && blocker->wait.seq == to->seq))) {
        proof->found = true;
    }
}

static bool edge_exists(Graph *g, const Node *from, const Node *to)
{
    if (from->tag.kind == LOCK_KIND_TRANSACTION) {
        return to->txn == from->tag.field[0] && lock_txn_is_queued(g->mgr, (TxnId){to->txn}, from->seq);
    }
    Proof proof = {.to = to, .may_be_soft = g->with_soft_edges};
    return lock_each_blocker(g->mgr, from->owner, from->seq, &from->tag, prove_edge, &proof) && proof.found;
}

static bool confirm(Graph *g)
{
    for (size_t i = 0; i < g->cycle.n; i++) {
        const Node *from = node_at(g, g->cycle.v[i]);
        const Node *to = node_at(g, g->cycle.v[(i + 1) % g->cycle.n]);
        if (!edge_exists(g, from, to)) {
            return false;
        }
    }
    return true;
}

/* ---- reordering ---- */

typedef struct Visit {
    int64_t node;
    bool is_return; /* all that the node's edges lead to has been visited */
} Visit;

/* A depth-first walk along hard edges, with a stack of its own: a path can be as long as there are sessions. */
typedef struct DepthWalk {
    Graph *g;
    VEC(Visit) stack;
    int32_t depth; /* of the node that the walk has returned to */
    bool failed;
} DepthWalk;

static void plan_visit(DepthWalk *w, int64_t node, bool is_return)
{
    w->failed |= !VEC_PUSH(&w->stack, ((Visit){node, is_return}));
}

static void descend(void *arg, int64_t from, int64_t to, bool expand)
{
    (void)from, (void)expand;
    plan_visit(arg, to, false);
}

static void deepen(void *arg, int64_t from, int64_t to, bool expand)
{
    DepthWalk *w = arg;
    int32_t below = node_at(w->g, to)->depth;
    (void)from, (void)expand;
    if (below >= w->depth) {
        w->depth = below == DEPTH_ENDLESS ? DEPTH_ENDLESS : below + 1;
    }
}

/* Gives the nodes of the cycle their depths. false = no memory. */
static bool measure_depths(Graph *g)
{
    DepthWalk w = {.g = g, .stack = {.budget = g->nodes.budget}};
    g->with_soft_edges = false;
    for (size_t i = 0; i < g->cycle.n; i++) {
        plan_visit(&w, g->cycle.v[i], false);
    }
    while (w.stack.n > 0 && !w.failed) {
        Visit visit = w.stack.v[--w.stack.n];
        Node *n = node_at(g, visit.node);
        if (visit.is_return) {
            w.depth = 0;
            each_edge(g, visit.node, deepen, &w);
            n->depth = w.depth;
        } else if (n->depth == DEPTH_UNKNOWN) {
            n->depth = DEPTH_ENDLESS; /* until the return: an edge that leads here meanwhile closes a cycle */
            plan_visit(&w, visit.node, true);
            each_edge(g, visit.node, descend, &w);
        }
    }
    VEC_DONE(&w.stack);
    return !w.failed;
}

/* Lets `from` pass `to`. false = it does not wait behind that one (any more). */
static bool move_ahead(Graph *g, const Node *from, const Node *to)
{
    uint64_t hash = lock_tag_hash(&from->tag);
    LockPartition *p = lock_partition(g->mgr, hash);
    mutex_lock(&p->mutex);
    LockOwner *waiter = find_waiter(lock_find_locked(p, &from->tag, hash), from->owner, from->seq);
    LockOwner *before = waiter;
    while (before != NULL && before->wait.seq != to->seq) {
        before = before->wait.prev;
    }
    if (before != NULL) {
        lock_move_ahead_locked(waiter, before);
    }
    lock_partition_unlock(p);
    return before != NULL;
}

/*
 * Depth falls along every hard edge, so somewhere around the cycle it rises, along a soft one: that edge is reversed.
 * Of several the last is taken, which is the one that PostgreSQL tries first. README.md shows that this comes to an end.
 */
static LockFinding reorder(Graph *g)
{
    if (!measure_depths(g)) {
        return FOUND_UNDECIDED;
    }
    for (size_t i = g->cycle.n; i-- > 0;) {
        const Node *from = node_at(g, g->cycle.v[i]);
        const Node *to = node_at(g, g->cycle.v[(i + 1) % g->cycle.n]);
        if (from->depth < to->depth && move_ahead(g, from, to)) {
            lock_count_event(&g->mgr->reorders);
            return FOUND_REORDERED;
        }
    }
    return FOUND_UNDECIDED;
}

/* ---- the report ---- */

Status lock_deadlock_error(Ctx *cx, LockManager *mgr, const LockEdge *edges, size_t n)
{
    char text[ERROR_TEXT_BYTES / 2];
    size_t used = 0;
    for (size_t i = 0; i < n && used < sizeof text; i++) {
        char tag[LOCK_TAG_TEXT_BYTES];
        int len = snprintf(text + used, sizeof text - used,
                           "%sProcess %" PRId32 " waits for %s on %s; blocked by process %" PRId32 ".",
                           i == 0 ? "" : "\n", edges[i].pid, lock_mode_name(edges[i].mode),
                           lock_tag_text(&edges[i].tag, tag, sizeof tag), edges[i].blocker_pid);
        used += len < 0 ? sizeof text : (size_t)len;
    }
    lock_count_event(&mgr->deadlocks);
    ctx_count(cx, COUNT_DEADLOCKS, 1);
    log_line(mgr->log, LOG_INFO, "deadlock: %s", text);
    for (size_t i = 0; i < n && mgr->host.log_statement != NULL; i++) {
        mgr->host.log_statement(cx, edges[i].pid);
    }
    Status st = err_set(cx->err, ST_DEADLOCK_DETECTED, NULL);
    err_detail(cx->err, "%s", text);
    err_hint(cx->err, "See server log for query details.");
    return st;
}

/* At most this many edges are described: more do not fit an error's text. */
enum { EDGES_MAX = 32 };

static void report(Ctx *cx, const Graph *g)
{
    LockEdge edges[EDGES_MAX];
    size_t n = g->cycle.n < EDGES_MAX ? g->cycle.n : EDGES_MAX;
    for (size_t i = 0; i < n; i++) {
        const Node *from = node_at(g, g->cycle.v[i]);
        const Node *to = node_at(g, g->cycle.v[(i + 1) % g->cycle.n]);
        edges[i] = (LockEdge){from->pid, to->pid, from->mode, from->tag};
    }
    lock_deadlock_error(cx, g->mgr, edges, n);
}

/* Steps 1 to 4. */
static LockFinding run(Graph *g, LockOwner *self)
{
    g->pass = ++g->mgr->graph_pass;
    if (!collect(g, self)) {
        return FOUND_UNDECIDED;
    }
    SYNC_POINT("lock.graph.collected");
    bool is_hard = search(g, false);
    if (!is_hard && !search(g, true)) {
        return FOUND_NOTHING;
    }
    SYNC_POINT("lock.graph.before_confirm");
    if (!list_cycle(g) || !confirm(g)) {
        lock_count_event(&g->mgr->retracted);
        return FOUND_UNDECIDED;
    }
    if (!is_hard) {
        return reorder(g);
    }
    SYNC_POINT("lock.graph.confirmed");
    return lock_leave(self) ? FOUND_VICTIM : FOUND_NOTHING;
}

LockFinding lock_search(Ctx *cx, LockOwner *self)
{
    LockManager *mgr = self->mgr;
    Graph g = {.mgr = mgr, .nodes = {.budget = cx->budget}, .cycle = {.budget = cx->budget}, .self = NO_NODE};
    u64map_init(&g.by_txn, cx->budget);
    lock_count_event(&mgr->searches);
    mutex_lock(&mgr->graph);
    LockFinding found = run(&g, self);
    mutex_unlock(&mgr->graph);
    if (found == FOUND_VICTIM) {
        report(cx, &g);
    }
    VEC_DONE(&g.nodes);
    VEC_DONE(&g.cycle);
    u64map_done(&g.by_txn);
    return found;
}
