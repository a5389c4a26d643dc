/*
 * cluster/node/statistics.c: a leader sends its statistics (session/stats/transfer.h) to the target of a switchover.
 *
 * A stream to the service "statistics" carries a StatisticsHead and then the bytes, in pieces. The target answers with
 * one byte. It uses them only if it is soon promoted in the next term, so a switchover that fails counts nothing twice.
 */
#include "base/minmax.h"
#include "base/try.h"
#include "cluster/node/node_int.h"
#include "peer/peer.h"
#include "session/stats/transfer.h"

enum { PIECE_BYTES = 1 << 20, SILENCE_US = 2 * 1000 * 1000, FRESH_US = 30 * 1000 * 1000 };

static const char STATISTICS_SERVICE[] = "statistics";

typedef struct StatisticsHead {
    uint64_t term, bytes;
} StatisticsHead;

/* ---- the leader ---- */

static Status send_pieces(Ctx *cx, PeerStream *stream, uint64_t term, Str bytes)
{
    const StatisticsHead head = {term, bytes.len};
    Str answer;
    TRY(peer_stream_send(cx, stream, &(Str){(const char *)&head, sizeof head}, 1));
    for (size_t at = 0; at < bytes.len; at += PIECE_BYTES) {
        const Str piece = {bytes.p + at, MIN(bytes.len - at, PIECE_BYTES)};
        TRY(peer_stream_send(cx, stream, &piece, 1));
    }
    return peer_stream_receive(cx, stream, &answer);
}

static Status export_to(Ctx *cx, ClusterNode *node, uint64_t target, StrBuf *bytes)
{
    PeerStream *stream = NULL;
    TRY(engine_export_statistics(node->engine, cx->err, bytes));
    TRY(peer_stream_open(cx, node->peers, target, STATISTICS_SERVICE, SILENCE_US, &stream));
    const Status st = send_pieces(cx, stream, raft_state(node->group).term, strbuf_str(bytes));
    peer_stream_close(stream);
    return st;
}

bool node_statistics_send(Ctx *cx, ClusterNode *node, uint64_t target)
{
    StrBuf bytes;
    ASSERT(engine_is_held(node->engine));
    if (!engine_moves_statistics(node->engine)) {
        return false;
    }
    strbuf_init(&bytes, &node->budget);
    const Status st = export_to(cx, node, target, &bytes);
    strbuf_done(&bytes);
    if (st != ST_OK) {
        log_error(node->log, LOG_WARNING, cx->err, "sending the statistics to the next leader");
        err_clear(cx->err);
    }
    return st == ST_OK;
}

/* ---- the target ---- */

static ReceivedStatistics exchange(ClusterNode *node, ReceivedStatistics next)
{
    mutex_lock(&node->mutex);
    const ReceivedStatistics before = node->statistics;
    node->statistics = next;
    mutex_unlock(&node->mutex);
    return before;
}

static void discard(ReceivedStatistics received)
{
    if (received.bytes.budget != NULL) {
        strbuf_done(&received.bytes);
    }
}

static Status receive_pieces(Ctx *cx, PeerStream *stream, ReceivedStatistics *io_received)
{
    StatisticsHead head;
    Str piece;
    TRY(peer_stream_receive(cx, stream, &piece));
    if (piece.len != sizeof head) {
        return err_set(cx->err, ST_PROTOCOL_VIOLATION, "invalid statistics from another node");
    }
    memcpy(&head, piece.p, sizeof head);
    while (io_received->bytes.len < head.bytes) {
        TRY(peer_stream_receive(cx, stream, &piece));
        strbuf_append(&io_received->bytes, piece.p, piece.len);
        if (io_received->bytes.failed) {
            return ctx_nomem(cx, piece.len);
        }
    }
    io_received->term = head.term;
    return ST_OK;
}

static Status serve_statistics(void *arg, Ctx *cx, PeerStream *stream)
{
    ClusterNode *node = arg;
    const Str answer = STR_LIT("y");
    ReceivedStatistics received = {.at_us = os_monotonic_us()};
    strbuf_init(&received.bytes, &node->budget);
    const Status st = receive_pieces(cx, stream, &received);
    if (st != ST_OK) {
        discard(received);
        return st;
    }
    discard(exchange(node, received));
    return peer_stream_send(cx, stream, &answer, 1);
}

void node_statistics_open(ClusterNode *node)
{
    peers_serve(node->peers, &(PeerService){.name = STATISTICS_SERVICE, .handler = serve_statistics, .arg = node});
}

void node_statistics_close(ClusterNode *node)
{
    peers_withdraw(node->peers, STATISTICS_SERVICE);
    discard(exchange(node, (ReceivedStatistics){0}));
}

void node_statistics_inherit(ClusterNode *node, uint64_t term)
{
    const ReceivedStatistics received = exchange(node, (ReceivedStatistics){0});
    const bool are_current =
        received.term != 0 && received.term + 1 == term && os_monotonic_us() - received.at_us < FRESH_US;
    if (are_current && !engine_import_statistics(node->engine, strbuf_str(&received.bytes))) {
        log_line(node->log, LOG_WARNING, "ignoring invalid statistics from the previous leader");
    }
    discard(received);
}
