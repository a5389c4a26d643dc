/*
 * cluster/join/service.c: the members' side of joining: from a request to a certificate.
 */
#include <inttypes.h>
#include <stdio.h>

#include "base/try.h"
#include "cluster/join/join_int.h"

enum { REQUEST_TIMEOUT_US = 10 * 1000 * 1000 };

struct JoinService {
    Budget *budget;
    Log *log;
    Peers *peers;
    JoinRedeem *redeem;
    void *arg;
};

typedef struct Applicant {
    JoinRequest request;
    PeerPublicKey key;
    char address[PEER_ADDRESS_BYTES];
} Applicant;

static Status read_request(Ctx *cx, PeerStream *stream, Applicant *a)
{
    uint8_t secret[JOIN_SECRET_BYTES];
    WireReader r = {0};
    peer_stream_set_timeout(stream, REQUEST_TIMEOUT_US);
    TRY(peer_stream_receive(cx, stream, &r.rest));
    const uint32_t way = wire_u32(&r);
    wire_bytes(&r, secret, sizeof secret);
    wire_bytes(&r, &a->key, sizeof a->key);
    wire_name(&r, a->address, sizeof a->address);
    a->request = (JoinRequest){.token = peer_digest((Str){(const char *)secret, sizeof secret}),
                               .replaces = way == JOIN_AGAIN ? peer_stream_node(stream) : 0,
                               .key = peer_digest((Str){(const char *)&a->key, sizeof a->key}),
                               .address = a->address};
    if (r.failed || (way != JOIN_BY_TOKEN && a->request.replaces == 0) ||
        peer_address_check(a->address, NULL) != ST_OK) {
        return err_set(cx->err, ST_PROTOCOL_VIOLATION, "the request to join is malformed");
    }
    return ST_OK;
}

static Status send_answer(Ctx *cx, PeerStream *stream, StrBuf *answer)
{
    const Status st = answer->failed ? ctx_nomem(cx, answer->len)
                                     : peer_stream_send(cx, stream, (const Str[]){strbuf_str(answer)}, 1);
    strbuf_done(answer);
    return st;
}

static Status send_identity(Ctx *cx, const JoinService *joins, PeerStream *stream, NodeId node,
                            const PeerPublicKey *key)
{
    const PeerIdentity *issuer = peers_identity(joins->peers);
    PeerCertificate certificate;
    Contacts contacts;
    StrBuf answer;
    TRY(peer_certify(issuer, node, key, cx->err, &certificate));
    contacts_of(joins->peers, &contacts);
    strbuf_init(&answer, cx->budget);
    wire_put_u64(&answer, node);
    strbuf_append(&answer, issuer->cluster, sizeof issuer->cluster);
    strbuf_append(&answer, issuer->authority_key, sizeof issuer->authority_key);
    wire_put_text(&answer, (Str){(const char *)certificate.der, certificate.len});
    contacts_write(&contacts, &answer);
    return send_answer(cx, stream, &answer);
}

static Status serve_applicant(void *arg, Ctx *cx, PeerStream *stream)
{
    const JoinService *joins = arg;
    Applicant a;
    NodeId node = 0;
    TRY(read_request(cx, stream, &a));
    const Status st = joins->redeem(joins->arg, cx, &a.request, &node);
    if (st == ST_INVALID_AUTHORIZATION_SPECIFICATION) {
        char doing[PEER_ADDRESS_BYTES + 64];
        (void)snprintf(doing, sizeof doing, "refused a node that wants to join as %s", a.address);
        log_error(joins->log, LOG_WARNING, cx->err, doing);
    }
    TRY(st);
    log_line(joins->log, LOG_NOTICE, "admitting the node at %s as node %" PRIu64, a.address, node);
    return send_identity(cx, joins, stream, node, &a.key);
}

Status join_service_open(Budget *budget, Log *log, Peers *peers, JoinRedeem *redeem, void *arg, Error *err,
                         JoinService **out_joins)
{
    JoinService *joins = mem_alloc(budget, sizeof *joins);
    if (joins == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    *joins = (JoinService){budget, log, peers, redeem, arg};
    peers_serve(peers, &(PeerService){JOIN_SERVICE, serve_applicant, joins, .admits_outsiders = true});
    *out_joins = joins;
    return ST_OK;
}

void join_service_close(JoinService *joins)
{
    if (joins != NULL) {
        peers_withdraw(joins->peers, JOIN_SERVICE);
        mem_free(joins->budget, joins, sizeof *joins);
    }
}

/*
 * Tells a joining node the present members, because the leader may have joined after the node's token was made. The
 * joining node must send the authority's public key, which no handshake reveals.
 */
Status join_tell_members(void *peers, Ctx *cx, PeerStream *stream)
{
    PeerPublicKey authority;
    Contacts contacts;
    StrBuf answer;
    Str request;
    peer_stream_set_timeout(stream, REQUEST_TIMEOUT_US);
    TRY(peer_stream_receive(cx, stream, &request));
    TRY(peer_public_key(peers_identity(peers)->authority_key, cx->err, &authority));
    if (!peer_digest_equals(peer_digest(request), peer_digest((Str){(const char *)&authority, sizeof authority}))) {
        return err_set(cx->err, ST_INVALID_AUTHORIZATION_SPECIFICATION, "the token is another cluster's");
    }
    contacts_of(peers, &contacts);
    strbuf_init(&answer, cx->budget);
    contacts_write(&contacts, &answer);
    return send_answer(cx, stream, &answer);
}
