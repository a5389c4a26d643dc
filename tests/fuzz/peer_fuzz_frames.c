/*
 * tests/fuzz/peer_fuzz_frames.c: any bytes as a hello, an error and an address; and as all that a member sends on a connection
 * for messages, for a service and for mux streams, and in place of its hello. The node runs under the scheduler on the simulated network.
 */
#include "os/sim/sched.h"
#include "peer/mux.h"
#include "peer/peer_int.h"
#include "peer/simnet.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { TIMEOUT_US = 1000 * 1000, INPUT_BYTES_MAX = 64 * 1024 };
#define OK(call) ASSERT((call) == ST_OK)

typedef struct Input {
    Str bytes;
    size_t delivered_bytes;
} Input;

static void as_payloads(Str bytes)
{
    char address[2 * PEER_ADDRESS_BYTES] = "";
    Hello hello;
    Error err;
    bool is_removal = false;
    err_clear(&err);
    if (hello_read(bytes, NULL, &hello) == ST_OK) {
        Terms own;
        terms_init(&own, NULL, 0);
        ASSERT((terms_agree(&own, &hello.terms, NULL) == ST_OK) == (terms_agree(&hello.terms, &own, NULL) == ST_OK));
    }
    ASSERT(failure_read(bytes, &err, &is_removal) >= ST_WARNING && err.message != NULL);
    memcpy(address, bytes.p, bytes.len < sizeof address ? bytes.len : sizeof address - 1);
    ASSERT(peer_address_check(address, NULL) != ST_OK || strlen(address) < PEER_ADDRESS_BYTES);
}

static void on_message(void *arg, NodeId from, uint8_t kind, Str payload)
{
    Input *input = arg;
    (void)kind;
    input->delivered_bytes += FRAME_HEADER_BYTES + payload.len;
    ASSERT(from == 2 && memmem(input->bytes.p, input->bytes.len, payload.p, payload.len) != NULL);
    ASSERT(input->delivered_bytes <= 2 * input->bytes.len);
}

static Status drain(void *arg, Ctx *cx, PeerStream *stream)
{
    Status st = ST_OK;
    (void)arg;
    for (Str piece; st == ST_OK;) {
        st = peer_stream_receive(cx, stream, &piece);
    }
    return st;
}

static bool echo(void *arg, Ctx *cx, MuxStream *c, void *state)
{
    Str piece;
    (void)arg, (void)state;
    return mux_stream_receive(cx, c, &piece) == ST_OK && mux_stream_send(cx, c, &piece, 1) == ST_OK;
}

static Status serve_streams(void *arg, Ctx *cx, PeerStream *stream)
{
    return mux_serve(cx, stream, &(MuxService){.serve = echo, .arg = arg});
}

static void pour(Link *link, Peers *receiver, Input *input)
{
    size_t len = 0;
    OK(link->ops->write(link, input->bytes, NULL, &len));
    for (int i = 0; i < 4; i++) {
        peers_poll(receiver, 1000, &(PeerReceiver){.message = on_message, .arg = input});
    }
    link_close(link);
}

static void as_connections(void *arg)
{
    static PeerIdentity identities[2];
    static const char *const services[] = {"", "drain", "conduits"};
    Budget budget;
    Error err;
    Ctx cx;
    SimNet *net = NULL;
    Peers *a = NULL, *b = NULL;
    Link *link = NULL;
    budget_init(&budget, "fuzz", NULL, 0, 0);
    err_clear(&err);
    ctx_init(&cx, &err, &budget, NULL);
    if (identities[0].node == 0) {
        OK(peer_identity_found(1, &err, &identities[0]));
        OK(peer_identity_issue(&identities[0], 2, &err, &identities[1]));
    }
    OK(simnet_new(&budget, 1, &err, &net));
    PeersConfig config = {
        .budget = &budget, .identity = &identities[0], .address = "a:1", .host = simnet_host(net, "a")};
    OK(peers_open(&config, &err, &a));
    config.identity = &identities[1];
    config.address = "a:2";
    OK(peers_open(&config, &err, &b));
    OK(peers_set_address(b, 1, "a:1", &err));
    peers_serve(a, &(PeerService){.name = "drain", .handler = drain});
    peers_serve(a, &(PeerService){.name = "conduits", .handler = serve_streams});
    for (size_t i = 0; i < ARRAY_LEN(services); i++) {
        PeerStream *stream = NULL;
        OK(peer_stream_open(&cx, b, 1, services[i], TIMEOUT_US, &stream));
        pour(stream_take_link(stream), a, arg);
        peer_stream_close(stream);
    }
    OK(b->endpoint->ops->connect(&cx, b->endpoint, &(HostPort){"a", 1}, os_monotonic_us() + TIMEOUT_US, &link));
    pour(link, a, arg);
    peers_close(a);
    peers_close(b);
    simnet_free(net);
    budget_done(&budget);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    Input input = {.bytes = {(const char *)data, size}};
    if (size > 0 && size <= INPUT_BYTES_MAX) {
        as_payloads(input.bytes);
        OK(sched_run(1, 1000, as_connections, &input, NULL, NULL));
    }
    return 0;
}
