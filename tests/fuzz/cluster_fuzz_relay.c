/*
 * tests/fuzz/cluster_fuzz_relay.c: any bytes as what a relay reads: a client's messages, a server's answers, the facts of a relayed
 * client, and the frames of an exchange. The portioning changes nothing, and facts that are accepted survive a round trip.
 */
#include <stdint.h>

#include "http/cluster/cluster.h"
#include "pgwire/relay_scan.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static Str portion_at(Str bytes, size_t at, size_t portion)
{
    return (Str){bytes.p + at, bytes.len - at < portion ? bytes.len - at : portion};
}

static RelayScan scan_in_portions(Str bytes, size_t portion)
{
    RelayScan scan = {.n_unanswered = 0};
    for (size_t at = 0; at < bytes.len; at += portion) {
        relay_scan_requests(&scan, portion_at(bytes, at, portion));
    }
    for (size_t at = 0; at < bytes.len; at += portion) {
        const Str piece = portion_at(bytes, at, portion);
        if (relay_scan_answers(&scan, piece) < piece.len) {
            break;
        }
    }
    return scan;
}

static size_t count_frames(Budget *budget, Str bytes, size_t portion)
{
    FrameInput in = {.at = 0};
    FrameType type = FRAME_ABORT;
    Str payload = {0};
    size_t n = 0;
    strbuf_init(&in.bytes, budget);
    for (size_t at = 0; at < bytes.len; at += portion) {
        frames_give(&in, portion_at(bytes, at, portion));
        while (frames_next(&in, &type, &payload) == ST_OK) {
            n += 1 + frames_are_fields(payload, SIZE_MAX);
        }
    }
    strbuf_done(&in.bytes);
    return n;
}

static void check_facts(Budget *budget, Str bytes)
{
    RelayedClient client;
    StrBuf first, second;
    if (!relayed_client_decode(&bytes, &client)) {
        return;
    }
    strbuf_init(&first, budget);
    strbuf_init(&second, budget);
    relayed_client_encode(&client, &first);
    Str again = strbuf_str(&first);
    const bool is_valid = relayed_client_decode(&again, &client);
    relayed_client_encode(&client, &second);
    ASSERT(is_valid && again.len == 0 && str_eq(strbuf_str(&first), strbuf_str(&second)));
    strbuf_done(&second);
    strbuf_done(&first);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size < 2) {
        return 0;
    }
    const size_t portion = 1 + (size_t)data[0] % 16;
    const Str bytes = {(const char *)data + 1, size - 1};
    const RelayScan whole = scan_in_portions(bytes, bytes.len), cut = scan_in_portions(bytes, portion);
    ASSERT(whole.n_unanswered == cut.n_unanswered && whole.is_unsynced == cut.is_unsynced &&
           whole.is_over == cut.is_over && whole.requests.seen == cut.requests.seen &&
           whole.answers.seen == cut.answers.seen);
    Budget budget;
    budget_init(&budget, "fuzz", NULL, 0, 0);
    const size_t n_whole = count_frames(&budget, bytes, bytes.len), n_cut = count_frames(&budget, bytes, portion);
    ASSERT(n_whole == n_cut);
    check_facts(&budget, bytes);
    budget_done(&budget);
    return 0;
}
