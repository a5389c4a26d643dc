/*
 * cluster/manager/config_service.c: what nodes ask of each other about the configuration. Numbers are little-endian.
 *
 *     'C', kind (1), has a value (1), length of the name (1), name, value     the leader commits this change
 *     'U', LSN (8)                                                            a node catches up to this LSN
 *
 * The answer to both is the LSN.
 */
#include "base/try.h"
#include "cluster/manager/manager_int.h"
#include "session/replica/replica.h"

#define CONFIG_SERVICE "config"

enum { REQUEST_COMMIT = 'C', REQUEST_CATCH_UP = 'U' };
enum { AT_KIND = 1, AT_HAS_VALUE, AT_NAME_LEN, AT_NAME };
enum { CALL_TIMEOUT_US = 2 * 1000 * 1000, LEADER_POLL_US = 50 * 1000 };

static Status malformed(Ctx *cx)
{
    return err_set(cx->err, ST_PROTOCOL_VIOLATION, "invalid message about the configuration from another node");
}

static Status catch_up_to(Ctx *cx, Manager *m, Lsn gate)
{
    const Status st = engine_wait_replayed(cx, m->config.files.engine, gate, CALL_TIMEOUT_US);
    if (st == ST_WOULD_BLOCK) {
        return err_set(cx->err, ST_CANNOT_CONNECT_NOW, "this node has not replayed the change yet");
    }
    TRY(st);
    return manager_config_catch_up(cx, m);
}

/* ---- answering ---- */

static Status serve_commit(Ctx *cx, Manager *m, uint32_t from, Str request, Lsn *out_gate)
{
    const uint8_t *head = (const uint8_t *)request.p;
    if (request.len < AT_NAME || head[0] != REQUEST_COMMIT || head[AT_KIND] == CONFIG_HEAD ||
        head[AT_KIND] == CONFIG_TEMPLATE || head[AT_KIND] >= CONFIG_KINDS ||
        head[AT_NAME_LEN] > CONFIG_NAME_BYTES_MAX || request.len - AT_NAME < head[AT_NAME_LEN]) {
        return malformed(cx);
    }
    ConfigRow change = {.kind = head[AT_KIND], .name = {request.p + AT_NAME, head[AT_NAME_LEN]}, .node = from};
    if (head[AT_HAS_VALUE] != 0) {
        change.value = (Str){change.name.p + change.name.len, request.len - AT_NAME - change.name.len};
    }
    return manager_config_commit(cx, m, &change, out_gate);
}

static Status serve(void *m, Ctx *cx, PeerStream *stream)
{
    Str request = STR_LIT("");
    Lsn gate = LSN_NONE;
    TRY(peer_stream_receive(cx, stream, &request));
    if (request.len == 1 + sizeof gate && request.p[0] == REQUEST_CATCH_UP) {
        gate.v = load_u64(request.p + 1);
        TRY(catch_up_to(cx, m, gate));
    } else {
        TRY(serve_commit(cx, m, (uint32_t)peer_stream_node(stream), request, &gate));
    }
    return peer_stream_send(cx, stream, &(Str){(const char *)&gate, sizeof gate}, 1);
}

void config_service_start(Manager *m)
{
    peers_serve(m->peers, &(PeerService){.name = CONFIG_SERVICE, .handler = serve, .arg = m});
}

void config_service_stop(Manager *m)
{
    peers_withdraw(m->peers, CONFIG_SERVICE);
}

/* ---- asking ---- */

static Status exchange(Ctx *cx, PeerStream *stream, const Str *parts, unsigned part_count, Lsn *out_gate)
{
    Str answer = STR_LIT("");
    TRY(peer_stream_send(cx, stream, parts, part_count));
    TRY(peer_stream_receive(cx, stream, &answer));
    if (answer.len != sizeof *out_gate) {
        return malformed(cx);
    }
    out_gate->v = load_u64(answer.p);
    return ST_OK;
}

static Status call(Ctx *cx, Manager *m, NodeId to, const Str *parts, unsigned part_count, int64_t timeout_us,
                   Lsn *out_gate)
{
    PeerStream *stream = NULL;
    ASSERT(config_is_shared(m->config.files.engine));
    TRY(peer_stream_open(cx, m->peers, to, CONFIG_SERVICE, timeout_us, &stream));
    const Status st = exchange(cx, stream, parts, part_count, out_gate);
    peer_stream_close(stream);
    return st;
}

static Status commit_at_leader(Ctx *cx, Manager *m, const ConfigRow *change, int64_t timeout_us, Lsn *out_gate)
{
    const NodeId leader = raft_state(m->group).leader;
    if (leader == 0 || leader == peers_self(m->peers)) {
        return manager_config_commit(cx, m, change, out_gate);
    }
    ASSERT(change->name.len <= CONFIG_NAME_BYTES_MAX);
    const uint8_t head[AT_NAME] = {REQUEST_COMMIT, (uint8_t)change->kind, change->value.p != NULL,
                                   (uint8_t)change->name.len};
    const Str parts[] = {{(const char *)head, sizeof head},
                         change->name.len > 0 ? change->name : STR_LIT(""),
                         change->value.len > 0 ? change->value : STR_LIT("")};
    return call(cx, m, leader, parts, ARRAY_LEN(parts), timeout_us, out_gate);
}

Status config_service_commit(Ctx *cx, Manager *m, const ConfigRow *change, int64_t patience_us, Lsn *out_gate)
{
    const int64_t deadline_us = os_monotonic_us() + patience_us;
    for (;;) {
        const Status st = commit_at_leader(cx, m, change, patience_us + CALL_TIMEOUT_US, out_gate);
        const bool was_refused = st == ST_CANNOT_CONNECT_NOW || st == ST_SQLCLIENT_UNABLE_TO_ESTABLISH_SQLCONNECTION;
        if (!was_refused || os_monotonic_us() >= deadline_us) {
            return st;
        }
        err_clear(cx->err);
        TRY(ctx_interrupted(cx));
        ctx_wait_begin(cx, WAIT_NONE);
        os_sleep_us(LEADER_POLL_US);
        ctx_wait_end(cx);
    }
}

Status config_service_spread(Ctx *cx, Manager *m, Lsn gate)
{
    const Str parts[] = {{&(char){REQUEST_CATCH_UP}, 1}, {(const char *)&gate, sizeof gate}};
    ClusterSurvey survey;
    manager_survey(m, &survey);
    for (const SurveyMember *member = survey.at; member < survey.at + survey.count; member++) {
        if (member->id == survey.self || !member->is_up || !member->serves) {
            continue;
        }
        const Status st = call(cx, m, member->id, parts, ARRAY_LEN(parts), CALL_TIMEOUT_US, &(Lsn){0});
        if (st == ST_QUERY_CANCELED) {
            return st;
        }
        err_clear(cx->err);
    }
    return catch_up_to(cx, m, gate);
}
