/*
 * cluster/route/users.c: carries the question whether a database's users have ended to all followers
 * (session/cluster/database_users.h).
 *
 * The request is one piece of a stream to the service "users". The answer is one byte, which is 1 if they have ended.
 */
#include "base/try.h"
#include "cluster/health/health.h"
#include "cluster/route/route_int.h"
#include "peer/peer.h"
#include "session/cluster/database_users.h"

enum { NETWORK_US = 1000 * 1000 }; /* for a dial, and for an answer beyond the follower's own wait */

static const char USERS_SERVICE[] = "users";

/* ---- the leader ---- */

/* Returns NULL if the follower cannot be reached. */
static PeerStream *send_request(Ctx *cx, const Router *r, uint64_t node, Str request)
{
    PeerStream *stream = NULL;
    if (peer_stream_open(cx, r->peers, node, USERS_SERVICE, NETWORK_US, &stream) == ST_OK &&
        peer_stream_send(cx, stream, &request, 1) == ST_OK) {
        return stream;
    }
    peer_stream_close(stream);
    err_clear(cx->err);
    return NULL;
}

static bool reports_users(Ctx *cx, PeerStream *stream, int64_t timeout_us)
{
    Str answer = {0};
    peer_stream_set_timeout(stream, timeout_us);
    if (peer_stream_receive(cx, stream, &answer) != ST_OK) {
        err_clear(cx->err);
        return false;
    }
    return answer.len == 1 && answer.p[0] == 0;
}

Status users_ask_followers(void *router, Ctx *cx, Str request, int64_t wait_us, bool *out_have_ended)
{
    const Router *r = router;
    PeerStream *streams[RAFT_MEMBERS_MAX] = {0};
    GroupHealth g;
    bool has_users = false;
    cluster_node_health(r->node, &g);
    for (uint32_t i = 0; i < g.count; i++) {
        if (g.at[i].id != r->self && g.at[i].health != HEALTH_DOWN) {
            streams[i] = send_request(cx, r, g.at[i].id, request);
        }
    }
    for (uint32_t i = 0; i < g.count; i++) {
        if (streams[i] != NULL && !has_users) {
            has_users = reports_users(cx, streams[i], wait_us + NETWORK_US);
        }
        peer_stream_close(streams[i]);
    }
    TRY(ctx_interrupted(cx));
    *out_have_ended = !has_users;
    return ST_OK;
}

/* ---- a follower ---- */

static Status serve_users(void *router, Ctx *cx, PeerStream *stream)
{
    const Router *r = router;
    Str request = {0};
    bool have_ended = false;
    TRY(peer_stream_receive(cx, stream, &request));
    TRY(database_users_serve(cx, r->engine, request, &have_ended));
    return peer_stream_send(cx, stream, &(Str){&(char){have_ended}, 1}, 1);
}

void users_serve(Router *r)
{
    peers_serve(r->peers, &(PeerService){.name = USERS_SERVICE, .handler = serve_users, .arg = r});
}

void users_withdraw(Router *r)
{
    peers_withdraw(r->peers, USERS_SERVICE);
}
