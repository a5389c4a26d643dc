/*
 * cluster/route/query.c: route_query, which carries an offloaded statement (session/replica/offload.h) to a follower.
 *
 * The request is one piece of a stream to the service "query". Each piece of the answer begins with a byte: ROWS, END, or ALIVE while
 * the follower computes. So the leader notices a follower that is lost, and the follower a leader that has stopped listening.
 * ALIVE proves no progress, so with each the leader also looks at the follower's health.
 */
#include "base/try.h"
#include "cluster/health/health.h"
#include "cluster/route/route_int.h"
#include "peer/peer.h"
#include "session/replica/offload.h"

enum { PIECE_ROWS = 'R', PIECE_ALIVE = 'A', PIECE_END = 'E' };
enum { ALIVE_EVERY_US = 100 * 1000, SILENCE_US = 3 * 1000 * 1000 };

static const char QUERY_SERVICE[] = "query";

/* ---- the leader ---- */

static Status check_follower(Ctx *cx, Router *r, uint64_t node)
{
    GroupHealth g;
    cluster_node_health(r->node, &g);
    const MemberHealth *follower = health_member(&g, node);
    if (follower == NULL || !health_computes(follower)) {
        return err_set(cx->err, ST_CANNOT_CONNECT_NOW, "the node that runs the statement makes no progress");
    }
    return ST_OK;
}

static Status receive_rows(Ctx *cx, Router *r, PeerStream *stream, OffloadSink *sink, void *sink_arg)
{
    for (;;) {
        Str piece = {0};
        TRY(peer_stream_receive(cx, stream, &piece));
        const char kind = piece.len > 0 ? piece.p[0] : '\0';
        if (kind == PIECE_END) {
            return ST_OK;
        }
        if (kind != PIECE_ROWS && kind != PIECE_ALIVE) {
            return err_set(cx->err, ST_PROTOCOL_VIOLATION, "invalid answer from another node");
        }
        if (kind == PIECE_ALIVE) {
            TRY(check_follower(cx, r, peer_stream_node(stream)));
        }
        TRY(sink(sink_arg, (Str){piece.p + 1, piece.len - 1}));
    }
}

static Status route_query(void *router, Ctx *cx, Str request, OffloadSink *sink, void *sink_arg)
{
    Router *r = router;
    PeerStream *stream = NULL;
    const uint64_t node = balance_follower(r, false);
    if (node == 0 || node == r->self) {
        return ST_WOULD_BLOCK;
    }
    Status st = peer_stream_open(cx, r->peers, node, QUERY_SERVICE, SILENCE_US, &stream);
    st = st == ST_OK ? peer_stream_send(cx, stream, &request, 1) : st;
    st = st == ST_OK ? receive_rows(cx, r, stream, sink, sink_arg) : st;
    peer_stream_close(stream);
    atomic_fetch_add(st == ST_OK ? &r->offloaded : &r->offloads_failed, 1);
    return st;
}

const ClusterRouteOps ROUTE_OPS = {.route_query = route_query, .ask_for_users = users_ask_followers};

/* ---- the follower ---- */

/* The handler's thread computes, and a second one shows that it is alive. */
typedef struct Job {
    Offload *offload;
    Ctx *cx;
    Mutex mutex; /* guards the rest, and the use of `cx`; held while sending, so it has no rank */
    Cond ended;
    PeerStream *stream;
    Status state; /* of the stream */
    bool has_ended;
} Job;

static Status send_locked(Job *job, char kind, Str rows)
{
    const Str parts[] = {{&kind, 1}, rows};
    if (job->state == ST_OK) {
        job->state = peer_stream_send(job->cx, job->stream, parts, ARRAY_LEN(parts));
    }
    return job->state;
}

static void keep_alive(void *arg)
{
    Job *job = arg;
    mutex_lock(&job->mutex);
    while (!job->has_ended) {
        if (!cond_wait_for(&job->ended, &job->mutex, ALIVE_EVERY_US) && !job->has_ended &&
            (send_locked(job, PIECE_ALIVE, STR_LIT("")) != ST_OK || ctx_interrupted(job->cx) != ST_OK)) {
            offload_interrupt(job->offload);
        }
    }
    mutex_unlock(&job->mutex);
}

static Status compute(Job *job, Error *err)
{
    Status st = ST_OK;
    for (bool is_last = false; !is_last;) {
        Str rows = STR_LIT("");
        st = offload_next(job->offload, err, &rows);
        mutex_lock(&job->mutex);
        st = st == ST_OK ? send_locked(job, rows.len > 0 ? PIECE_ROWS : PIECE_END, rows) : st;
        is_last = st != ST_OK || rows.len == 0;
        job->has_ended = is_last;
        mutex_unlock(&job->mutex);
    }
    cond_signal(&job->ended);
    return st;
}

static Status serve_query(void *router, Ctx *cx, PeerStream *stream)
{
    const Router *r = router;
    Job job = {.cx = cx, .stream = stream};
    OsThread *keepalive = NULL;
    Str request = {0};
    Error err;
    TRY(peer_stream_receive(cx, stream, &request));
    TRY(offload_open(cx, r->engine, request, &job.offload));
    err_clear(&err);
    mutex_init(&job.mutex, RANK_NONE);
    cond_init(&job.ended);
    Status st = os_thread_start("offload alive", keep_alive, &job, &err, &keepalive);
    if (st == ST_OK) {
        st = compute(&job, &err);
        os_thread_join(keepalive);
    }
    if (err.status != ST_OK) {
        err_copy(cx->err, &err);
    }
    cond_done(&job.ended);
    mutex_done(&job.mutex);
    offload_close(job.offload);
    return st;
}

void queries_serve(Router *r)
{
    peers_serve(r->peers, &(PeerService){.name = QUERY_SERVICE, .handler = serve_query, .arg = r});
}

void queries_withdraw(Router *r)
{
    peers_withdraw(r->peers, QUERY_SERVICE);
}
