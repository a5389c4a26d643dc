/*
 * cluster/join/apply.c: the new node's side of joining: it asks the members in turn until one of them decides.
 */
#include "base/try.h"
#include "catalog/upgrade/upgrade.h"
#include "cluster/join/identity_file.h"
#include "cluster/join/join_int.h"
#include "os/thread.h"

enum {
    CONNECT_TIMEOUT_US = 2 * 1000 * 1000,
    DECISION_TIMEOUT_US = 30 * 1000 * 1000,
    PAUSE_US = 100 * 1000,
    PAUSES_MAX = 10,
    LOG_EVERY_US = 10 * 1000 * 1000,
};

typedef struct Application {
    const JoinOptions *options;
    PeerIdentity identity; /* as it is saved */
    Token token;           /* without a secret for a node that returns */
    PeerTerm terms[PEER_TERMS_MAX];
    unsigned term_count;
    unsigned foreign_count; /* of the contacts of this round that belong to another cluster */
    int64_t quiet_until_us;
} Application;

static IdentityFile file_of(const Ctx *cx, const JoinOptions *o)
{
    IdentityFile file = {.vfs = o->vfs, .budget = cx->budget};
    if (o->seal != NULL) {
        file.seal = *o->seal;
    }
    return file;
}

static Status load_identity(Ctx *cx, const JoinOptions *o, PeerIdentity *out_identity)
{
    const IdentityFile file = file_of(cx, o);
    return identity_file_load(&file, cx->err, out_identity);
}

static Status save_identity(Ctx *cx, const JoinOptions *o, const PeerIdentity *identity)
{
    const IdentityFile file = file_of(cx, o);
    return identity_file_save(&file, identity, cx->err);
}

static Status visit(Ctx *cx, const Application *a, const char *address, const char *service, PeerStream **out_stream)
{
    const JoinOptions *o = a->options;
    const bool listens_elsewhere = o->listen_address != NULL && o->listen_address[0] != '\0';
    const PeerVisit v = {.address = address,
                         .own_address = listens_elsewhere ? o->listen_address : o->address,
                         .authority = a->token.authority, /* J1 */
                         .identity = a->identity.node != 0 ? &a->identity : NULL,
                         .terms = a->terms,
                         .term_count = a->term_count,
                         .host = o->host};
    return peer_stream_visit(cx, &v, service, CONNECT_TIMEOUT_US, out_stream);
}

/* ---- one member ---- */

static Status send_request(Ctx *cx, const Application *a, PeerStream *stream)
{
    PeerPublicKey key;
    StrBuf request;
    TRY(peer_public_key(a->identity.next_key, cx->err, &key));
    strbuf_init(&request, cx->budget);
    wire_put_u32(&request, a->identity.node != 0 ? JOIN_AGAIN : JOIN_BY_TOKEN);
    strbuf_append(&request, a->token.secret, sizeof a->token.secret);
    strbuf_append(&request, &key, sizeof key);
    wire_put_text(&request, str_from(a->options->address));
    const Status st = request.failed ? ctx_nomem(cx, request.len)
                                     : peer_stream_send(cx, stream, (const Str[]){strbuf_str(&request)}, 1);
    strbuf_done(&request);
    return st;
}

static Status read_identity(const Application *a, Str answer, Error *err, PeerIdentity *out_identity)
{
    WireReader r = {.rest = answer};
    PeerIdentity made;
    Contacts contacts;
    memset(&made, 0, sizeof made);
    made.node = wire_u64(&r);
    wire_bytes(&r, made.cluster, sizeof made.cluster);
    wire_bytes(&r, made.authority_key, sizeof made.authority_key);
    const Str der = wire_text(&r);
    contacts_read(&r, &contacts);
    if (r.failed || der.len > sizeof made.certificate.der) {
        return err_set(err, ST_PROTOCOL_VIOLATION, "the answer to the request to join is malformed");
    }
    memcpy(made.key, a->identity.next_key, sizeof made.key);
    memcpy(made.certificate.der, der.p, der.len);
    made.certificate.len = (uint32_t)der.len;
    for (unsigned i = 0; i < contacts.count; i++) {
        if (contacts.at[i].node != made.node && strcmp(contacts.at[i].address, a->options->address) != 0) {
            made.contacts[made.contact_count++] = contacts.at[i];
        }
    }
    TRY(peer_identity_check(&made, err));
    *out_identity = made;
    return ST_OK;
}

static Status ask_member(Ctx *cx, const Application *a, const char *address, PeerIdentity *out_identity)
{
    PeerStream *stream = NULL;
    Str answer = STR_LIT("");
    TRY(visit(cx, a, address, JOIN_SERVICE, &stream));
    peer_stream_set_timeout(stream, DECISION_TIMEOUT_US);
    Status st = send_request(cx, a, stream);
    st = st == ST_OK ? peer_stream_receive(cx, stream, &answer) : st;
    st = st == ST_OK ? read_identity(a, answer, cx->err, out_identity) : st;
    peer_stream_close(stream);
    return st;
}

static Status learn_members(Ctx *cx, Application *a, const char *address)
{
    const Str request = {(const char *)&a->token.authority, sizeof a->token.authority};
    PeerStream *stream = NULL;
    WireReader r = {0};
    Contacts told;
    TRY(visit(cx, a, address, MEMBERS_SERVICE, &stream));
    Status st = peer_stream_send(cx, stream, &request, 1);
    st = st == ST_OK ? peer_stream_receive(cx, stream, &r.rest) : st;
    contacts_read(&r, &told);
    peer_stream_close(stream);
    for (unsigned i = 0; st == ST_OK && !r.failed && i < told.count; i++) {
        contacts_add(&a->token.contacts, &told.at[i]);
    }
    return st;
}

/* ---- all members, again and again ---- */

static Status explain_refusal(Status st, Error *err)
{
    Error cause;
    err_copy(&cause, err);
    err_clear(err);
    st = err_set(err, st, "the cluster refuses this node: %s", cause.message);
    if (cause.detail != NULL) {
        err_detail(err, "%s", cause.detail);
    }
    err_hint(err, "%s", cause.hint != NULL ? cause.hint : "Call rustdb_add_node for a new token.");
    return st;
}

/* ST_WOULD_BLOCK: nobody has decided. */
static Status ask_all(Ctx *cx, Application *a, PeerIdentity *out_identity)
{
    const bool is_logged = os_monotonic_us() >= a->quiet_until_us;
    a->quiet_until_us = is_logged ? os_monotonic_us() + LOG_EVERY_US : a->quiet_until_us;
    a->foreign_count = 0;
    for (unsigned i = 0; i < a->token.contacts.count; i++) {
        const char *address = a->token.contacts.at[i].address;
        const Status st =
            strcmp(address, a->options->address) != 0 ? ask_member(cx, a, address, out_identity) : ST_WOULD_BLOCK;
        if (st == ST_OK || st == ST_SQLSERVER_REJECTED_ESTABLISHMENT_OF_SQLCONNECTION) {
            return st;
        }
        if (st == ST_INVALID_AUTHORIZATION_SPECIFICATION) {
            return explain_refusal(st, cx->err);
        }
        if (is_logged && st != ST_WOULD_BLOCK) {
            log_error(a->options->log, st == ST_CANNOT_CONNECT_NOW ? LOG_INFO : LOG_WARNING, cx->err,
                      "waiting for the leader of the cluster, to join");
        }
        a->foreign_count += st != ST_WOULD_BLOCK && peer_error_is_foreign(cx->err);
        err_clear(cx->err);
        if (st == ST_CANNOT_CONNECT_NOW && learn_members(cx, a, address) != ST_OK) {
            err_clear(cx->err);
        }
        TRY(ctx_poll(cx));
    }
    return ST_WOULD_BLOCK;
}

static Status refuse_foreign(const Application *a, Error *err)
{
    const Status st =
        err_set(err, ST_INVALID_AUTHORIZATION_SPECIFICATION,
                "the token is another cluster's: the node at %s does not have the authority that it names",
                a->token.contacts.at[0].address);
    err_hint(err, "Call rustdb_add_node in the cluster that this node should join.");
    return st;
}

static Status apply(Ctx *cx, Application *a, PeerIdentity *out_identity)
{
    PeerIdentity granted;
    a->term_count = join_terms(CATALOG_FORMAT_OLDEST_ACTIVE, a->terms); /* It has no data, and takes any format. */
    Status st = ask_all(cx, a, &granted);
    for (unsigned round = 1; st == ST_WOULD_BLOCK; round++) {
        if (a->identity.node == 0 && a->foreign_count == a->token.contacts.count) {
            return refuse_foreign(a, cx->err);
        }
        for (unsigned i = 0; i < round && i < PAUSES_MAX; i++) {
            os_sleep_us(PAUSE_US);
            TRY(ctx_poll(cx));
        }
        st = ask_all(cx, a, &granted);
    }
    TRY(st);
    TRY(save_identity(cx, a->options, &granted));
    *out_identity = granted;
    return ST_OK;
}

Status join_cluster(Ctx *cx, const JoinOptions *options, Str token, PeerIdentity *out_identity)
{
    Application a = {.options = options};
    bool has_begun = false;
    TRY(token_parse(token, cx->err, &a.token));
    TRY(peer_address_check(options->address, cx->err));
    TRY(vfs_exists(options->vfs, PEER_IDENTITY_FILE, cx->err, &has_begun));
    if (has_begun) {
        TRY(load_identity(cx, options, &a.identity));
    } else {
        os_random_bytes(a.identity.next_key, sizeof a.identity.next_key);
    }
    TRY(save_identity(cx, options, &a.identity)); /* J2; a process that died may not have synced it */
    if (a.identity.node != 0) {
        *out_identity = a.identity;
        return ST_OK;
    }
    return apply(cx, &a, out_identity);
}

/* ---- returning under a new id ---- */

bool join_is_rejoining(const PeerIdentity *identity)
{
    return identity->is_rejoining != 0;
}

Status join_begin_again(Ctx *cx, const JoinOptions *options, const PeerContact *members, unsigned member_count)
{
    PeerIdentity identity;
    Contacts contacts = {0};
    TRY(load_identity(cx, options, &identity));
    for (unsigned i = 0; i < member_count + identity.contact_count; i++) {
        contacts_add(&contacts, i < member_count ? &members[i] : &identity.contacts[i - member_count]);
    }
    memcpy(identity.contacts, contacts.at, sizeof identity.contacts);
    identity.contact_count = contacts.count;
    if (!join_is_rejoining(&identity)) {
        os_random_bytes(identity.next_key, sizeof identity.next_key);
        identity.is_rejoining = 1;
    }
    return save_identity(cx, options, &identity);
}

Status join_again(Ctx *cx, const JoinOptions *options, const PeerContact *members, unsigned member_count,
                  PeerIdentity *out_identity)
{
    Application a = {.options = options};
    TRY(join_begin_again(cx, options, members, member_count));
    TRY(load_identity(cx, options, &a.identity));
    TRY(peer_public_key(a.identity.authority_key, cx->err, &a.token.authority));
    a.token.contacts.count = a.identity.contact_count;
    memcpy(a.token.contacts.at, a.identity.contacts, sizeof a.identity.contacts);
    return apply(cx, &a, out_identity);
}
