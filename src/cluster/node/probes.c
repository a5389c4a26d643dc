/*
 * cluster/node/probes.c: finding out what the usual traffic does not show: the others' terms, and the speed of an idle disk.
 *
 * The service "term" takes no request, and answers with one piece: Raft's term, in 8 bytes.
 */
#include "catalog/upgrade/features.h"
#include "cluster/node/node_int.h"

enum { TERM_TIMEOUT_US = 500 * 1000, READ_EVERY_US = 1000 * 1000 };

static const char TERM_SERVICE[] = "term";

/* ---- terms ---- */

static Status tell_term(void *node, Ctx *cx, PeerStream *stream)
{
    char bytes[sizeof(uint64_t)];
    store_u64(bytes, raft_state(cluster_node_group(node)).term);
    return peer_stream_send(cx, stream, &(Str){bytes, sizeof bytes}, 1);
}

void probe_serve_terms(ClusterNode *node)
{
    peers_serve(node->peers, &(PeerService){.name = TERM_SERVICE, .handler = tell_term, .arg = node});
}

void probe_withdraw_terms(ClusterNode *node)
{
    peers_withdraw(node->peers, TERM_SERVICE);
}

/* 0 = it has not answered. */
static uint64_t ask_term(Ctx *cx, ClusterNode *node, uint64_t id)
{
    PeerStream *stream = NULL;
    Str answer = {0};
    const bool has_answered = peer_stream_open(cx, node->peers, id, TERM_SERVICE, TERM_TIMEOUT_US, &stream) == ST_OK &&
                              peer_stream_receive(cx, stream, &answer) == ST_OK && answer.len >= sizeof(uint64_t);
    const uint64_t term = has_answered ? load_u64(answer.p) : 0;
    peer_stream_close(stream);
    err_clear(cx->err);
    return term;
}

TermAnswer probe_term(Ctx *cx, ClusterNode *node, const GroupHealth *g)
{
    const bool may_ask = g->own.report.format >= feature_format(FEATURE_HEALTH);
    uint32_t voters = 0, unknown = 0;
    for (const MemberHealth *m = g->at; m < g->at + g->count; m++) {
        voters += m->is_voter;
        if (m->is_voter && m->id != g->own.id) {
            const uint64_t term = may_ask ? ask_term(cx, node, m->id) : 0;
            if (term > g->state.term) {
                return TERM_HAS_ENDED;
            }
            unknown += term == 0;
        }
    }
    return 2 * unknown > voters ? TERM_UNKNOWN : TERM_LASTS;
}

/* ---- reads ---- */

/* Only the time matters, which the node's IoMeter takes. */
static void read_first_page(ClusterNode *node)
{
    File *file = NULL;
    void *page = mem_alloc_aligned(&node->budget, PAGE_BYTES, PAGE_BYTES);
    if (page == NULL) {
        return;
    }
    if (vfs_open(node->vfs, "data", FILE_READONLY | FILE_DIRECT, NULL, &file) == ST_OK) {
        (void)!file_read(file, page, PAGE_BYTES, 0, NULL);
        file_close(file);
    }
    mem_free(&node->budget, page, PAGE_BYTES);
}

static bool reads_slowly(const MemberHealth *m)
{
    return m != NULL && m->report.delays.of[IO_CLASS_READS] >= DISK_DELAY_SLOW;
}

/* H2. All members write the same, but a follower need not read what its leader reads. */
void probe_reads(ClusterNode *node)
{
    GroupHealth g;
    if (os_monotonic_us() < node->watch.probed_us + READ_EVERY_US) {
        return;
    }
    cluster_node_health(node, &g);
    if (g.own.fitness == HEALTH_SLOW_DISK || reads_slowly(health_member(&g, g.state.leader))) {
        read_first_page(node);
    }
    node->watch.probed_us = os_monotonic_us();
}
