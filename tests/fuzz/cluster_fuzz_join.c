/*
 * tests/fuzz/cluster_fuzz_join.c: any bytes as a token, as a request to join, as the answer to one, and as the pieces of a base
 * copy, each with one byte of length before it. A copy must touch no file of the directory that is not staged.
 */
#include "base/try.h"
#include "cluster/join/join_int.h"
#include "os/sim/sched.h"
#include "os/sim/simdisk.h"
#include "peer/simnet.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { TIMEOUT_US = 1000 * 1000, INPUT_BYTES_MAX = 8 * 1024, DISK_BYTES = 1 << 20 };
#define OK(call) ASSERT((call) == ST_OK)

typedef struct Rig {
    Str bytes;
    Budget budget;
    Error err;
    Ctx cx;
    _Atomic uint32_t intr;
    unsigned visits; /* the second one ends the caller's attempts */
    Vfs *vfs;
    SimHost *host;
    Peers *member, *newcomer;
} Rig;

static Status count_visit(Rig *r)
{
    if (++r->visits == 1) {
        return ST_OK;
    }
    atomic_store(&r->intr, INTR_CANCEL);
    return ST_CANNOT_CONNECT_NOW;
}

static void begin_part(Rig *r)
{
    err_clear(&r->err);
    r->visits = 0;
    atomic_store(&r->intr, 0);
}

static Status admit_anybody(void *arg, Ctx *cx, const JoinRequest *request, NodeId *out_node)
{
    (void)arg, (void)cx;
    OK(peer_address_check(request->address, NULL));
    *out_node = 3;
    return ST_OK;
}

static void as_request(Rig *r)
{
    JoinService *joins = NULL;
    StrBuf answer;
    strbuf_init(&answer, &r->budget);
    OK(join_service_open(&r->budget, NULL, r->member, admit_anybody, NULL, &r->err, &joins));
    const Status st = peers_call(&r->cx, r->newcomer, 1, JOIN_SERVICE, r->bytes, TIMEOUT_US, &answer);
    ASSERT(st == ST_OK || st == ST_PROTOCOL_VIOLATION);
    join_service_close(joins);
    strbuf_done(&answer);
}

static Status send_pieces(void *arg, Ctx *cx, PeerStream *stream)
{
    Rig *r = arg;
    TRY(count_visit(r));
    for (size_t at = 0; at < r->bytes.len; at += 1 + (size_t)(uint8_t)r->bytes.p[at]) {
        const size_t len = (uint8_t)r->bytes.p[at], left = r->bytes.len - at - 1;
        TRY(peer_stream_send(cx, stream, &(Str){r->bytes.p + at + 1, len < left ? len : left}, 1));
    }
    return ST_OK;
}

static Status expect_staged(void *arg, const char *name)
{
    (void)arg;
    ASSERT(strncmp(name, "rustdb.copy", strlen("rustdb.copy")) == 0);
    return ST_OK;
}

static void as_copy(Rig *r)
{
    begin_part(r);
    peers_serve(r->member, &(PeerService){.name = COPY_SERVICE, .handler = send_pieces, .arg = r});
    (void)!base_copy_fetch(&r->cx, r->newcomer, 1, r->vfs, NULL, NULL);
    peers_withdraw(r->member, COPY_SERVICE);
    OK(vfs_list(r->vfs, "", expect_staged, NULL, NULL));
}

static Status send_answer(void *arg, Ctx *cx, PeerStream *stream)
{
    Rig *r = arg;
    TRY(count_visit(r));
    return peer_stream_send(cx, stream, &r->bytes, 1);
}

static void as_answer(Rig *r)
{
    const JoinOptions options = {.vfs = r->vfs, .address = "a:3", .host = r->host};
    PeerIdentity identity;
    PeerDigest secret;
    StrBuf token;
    begin_part(r);
    strbuf_init(&token, &r->budget);
    OK(join_token_make(r->member, &r->err, &token, &secret));
    peers_serve(r->member, &(PeerService){JOIN_SERVICE, send_answer, r, .admits_outsiders = true});
    ASSERT(join_cluster(&r->cx, &options, strbuf_str(&token), &identity) != ST_OK); /* it would take a signature */
    strbuf_done(&token);
}

static void run(void *arg)
{
    static PeerIdentity identities[2];
    Rig *r = arg;
    SimNet *net = NULL;
    SimDisk *disk = NULL;
    budget_init(&r->budget, "fuzz", NULL, 0, 0);
    begin_part(r);
    ctx_init(&r->cx, &r->err, &r->budget, NULL);
    r->cx.intr = &r->intr;
    if (identities[0].node == 0) {
        OK(peer_identity_found(1, &r->err, &identities[0]));
        OK(peer_identity_issue(&identities[0], 2, &r->err, &identities[1]));
    }
    OK(simnet_new(&r->budget, 1, &r->err, &net));
    OK(simdisk_new(&r->budget, &r->err, &disk));
    simdisk_set_capacity(disk, DISK_BYTES);
    OK(simdisk_vfs(disk, &r->err, &r->vfs));
    r->host = simnet_host(net, "a");
    PeersConfig config = {.budget = &r->budget, .identity = &identities[0], .address = "a:1", .host = r->host};
    OK(peers_open(&config, &r->err, &r->member));
    config.identity = &identities[1];
    config.address = "a:2";
    OK(peers_open(&config, &r->err, &r->newcomer));
    OK(peers_set_address(r->newcomer, 1, "a:1", &r->err));
    as_request(r);
    as_copy(r);
    as_answer(r);
    peers_close(r->member);
    peers_close(r->newcomer);
    vfs_free(r->vfs);
    simdisk_free(disk);
    simnet_free(net);
    budget_done(&r->budget);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    Rig rig = {.bytes = {(const char *)data, size}};
    WireReader reader = {.rest = rig.bytes};
    Contacts contacts;
    if (size > 0 && size <= INPUT_BYTES_MAX) {
        (void)!join_token_check(rig.bytes, NULL);
        contacts_read(&reader, &contacts); /* in a token it lies behind a checksum */
        ASSERT(contacts.count <= PEER_CONTACTS_MAX);
        OK(sched_run(1, 1000, run, &rig, NULL, NULL));
    }
    return 0;
}
