/*
 * peer/answer.c: an incoming connection: handshake, hello and P4. Then it goes to the poller, or its service runs on this thread.
 */
#include <inttypes.h>
#include <stdio.h>

#include "base/try.h"
#include "peer/peer_int.h"

typedef struct Caller {
    Worker *worker;
    PeerStream *stream;
    Hello hello;
    bool is_removed;
} Caller;

/* ---- services ---- */

static Service *find_service(Peers *p, const char *name)
{
    for (Service *service = p->services; service < p->services + SERVICES_MAX; service++) {
        if (strcmp(service->name, name) == 0) {
            return service;
        }
    }
    return NULL;
}

void peers_serve(Peers *p, const PeerService *service)
{
    const size_t len = strlen(service->name);
    ASSERT(len > 0 && len < PEER_SERVICE_BYTES);
    mutex_lock(&p->mutex);
    Service *slot = find_service(p, "");
    ASSERT(slot != NULL && find_service(p, service->name) == NULL);
    *slot = (Service){.offer = *service};
    memcpy(slot->name, service->name, len);
    mutex_unlock(&p->mutex);
}

void peers_withdraw(Peers *p, const char *name)
{
    mutex_lock(&p->mutex);
    Service *service = find_service(p, name);
    if (service != NULL) {
        service->is_withdrawn = true;
        for (Worker *w = p->workers; w != NULL; w = w->next) {
            if (w->service == service) {
                worker_interrupt(w);
            }
        }
        while (service->running > 0) {
            cond_wait(&p->handler_ended, &p->mutex);
        }
        service->name[0] = '\0';
    }
    mutex_unlock(&p->mutex);
}

static void leave_service(Worker *w)
{
    mutex_lock(&w->peers->mutex);
    w->service->running--;
    w->service = NULL;
    cond_broadcast(&w->peers->handler_ended);
    mutex_unlock(&w->peers->mutex);
}

/* ---- admission ---- */

static void note_member_locked(Worker *w, NodeId id, const char *address)
{
    Peers *p = w->peers;
    Node *node = id != 0 && id != p->identity.node && address[0] != '\0' ? peers_add_locked(p, id) : NULL;
    if (node != NULL) {
        memcpy(node->address, address, strlen(address) + 1);
        node->has_told_address = true;
    }
    w->is_greeting = false;
    p->greeting_count--;
}

static Status refuse_outsider(const Caller *c, Error *err)
{
    const Status refused = ST_SQLSERVER_REJECTED_ESTABLISHMENT_OF_SQLCONNECTION;
    if (c->is_removed) {
        return err_set(err, refused, "node %" PRIu64 " has been removed from the cluster", c->stream->node);
    }
    return err_set(err, refused, "a node without a certificate can only join, with a token from rustdb_add_node");
}

static Status admit_locked(Caller *c, Error *err)
{
    Worker *w = c->worker;
    Peers *p = w->peers;
    const NodeId id = c->stream->node;
    const bool wants_messages = c->hello.service[0] == '\0';
    Service *service = wants_messages ? NULL : find_service(p, c->hello.service);
    uint64_t unused = 0;
    c->is_removed = id != 0 && u64map_get(&p->removed, id, &unused);
    const bool is_outsider = (id == 0 && p->config.tenant == 0) || c->is_removed;
    const bool is_visitor = c->hello.address[0] == '\0';
    const bool admits_outsiders = service != NULL ? service->offer.admits_outsiders : !wants_messages && is_visitor;
    if (is_outsider && !admits_outsiders) {
        return refuse_outsider(c, err);
    }
    TRY(terms_agree(&p->terms, &c->hello.terms, err));
    if (!is_outsider) {
        note_member_locked(w, id, c->hello.address);
        c->stream->frame_bytes_max = PEER_FRAME_BYTES_MAX;
    }
    w->node = admits_outsiders ? 0 : id;
    if (wants_messages) {
        return ST_OK;
    }
    if (service == NULL || service->is_withdrawn) {
        return err_set(err, ST_CANNOT_CONNECT_NOW, "node %" PRIu64 " does not offer \"%s\" now", p->identity.node,
                       c->hello.service);
    }
    w->service = service;
    service->running++;
    return ST_OK;
}

/* A tenant must not take the removal of its node's id for its own: the node may return under a new one. */
static Status pass_on(Caller *c, Error *err)
{
    Peers *p = c->worker->peers;
    const NodeId id = c->stream->node;
    const Terms terms = peers_terms(p);
    TRY(id != 0 ? terms_agree(&terms, &c->hello.terms, err) : refuse_outsider(c, err));
    if (peers_is_removed(p, id)) {
        return err_set(err, ST_CANNOT_CONNECT_NOW, "node %" PRIu64 " has been removed from the cluster", id);
    }
    return hub_pass_on(p->config.hub, c->stream, &c->hello, err);
}

/* ST_OK and no link: a tenant has taken the connection. */
static Status admit(Ctx *cx, Caller *c)
{
    Peers *p = c->worker->peers;
    Str payload = STR_LIT("");
    Status st = ST_OK;
    if (p->config.tenant != 0) {
        c->hello = c->worker->hello;
        c->stream->node = c->stream->link->node = c->hello.route.from;
    } else {
        TRY(stream_shake(cx, c->stream));
        TRY(stream_receive_frame(cx, c->stream, FRAME_HELLO, &payload));
        st = hello_read(payload, cx->err, &c->hello);
    }
    if (st == ST_OK && c->hello.route.tenant != p->config.tenant) {
        st = pass_on(c, cx->err);
    } else if (st == ST_OK) {
        mutex_lock(&p->mutex);
        st = admit_locked(c, cx->err);
        mutex_unlock(&p->mutex);
    }
    if (st != ST_OK) {
        stream_send_failure(c->stream, cx->err, c->is_removed && st != ST_CANNOT_CONNECT_NOW);
    }
    return st;
}

/* A connection that only ends, as that of a port check does, is not worth a log line. Nor is a service that is not offered just now. */
static void note_refusal(const Caller *c, Status st, const Error *err)
{
    Peers *p = c->worker->peers;
    char doing[160];
    peers_count(&p->distrusted, c->stream->link->is_distrusted);
    peers_count(&p->foreign_members, c->stream->link->is_of_foreign_member);
    const bool has_ended = st == ST_CONNECTION_FAILURE && strstr(err->message, "handshake") == NULL;
    if (has_ended || st == ST_CANNOT_CONNECT_NOW || atomic_load(&c->worker->intr) != 0) {
        return;
    }
    peers_count(&p->refused, 1);
    (void)snprintf(doing, sizeof doing, "refused a connection from %s to the cluster port", c->stream->link->remote);
    peers_complain(p, LOG_WARNING, err, doing);
}

/* ---- what follows the welcome ---- */

static void hand_to_poller(Caller *c)
{
    Peers *p = c->worker->peers;
    Link *link = stream_take_link(c->stream);
    mutex_lock(&p->mutex);
    Node *node = peers_find(p, link->node);
    if (node != NULL && !node->is_removed && c->worker->number > node->arrival_number) {
        Link *older = node->arrived;
        node->arrived = link;
        node->arrival_number = c->worker->number;
        link = older;
    }
    mutex_unlock(&p->mutex);
    link_close(link);
    peers_tell_poller(p);
}

static void run_service(Ctx *cx, Caller *c)
{
    const PeerService *offer = &c->worker->service->offer;
    c->stream->timeout_us = SERVED_TIMEOUT_US;
    const Status st = offer->handler(offer->arg, cx, c->stream);
    if (st == ST_OK) {
        return;
    }
    /* A handler that was withdrawn just hangs up: its caller must not take the interrupt for one of its own. */
    if (st != ST_ADMIN_SHUTDOWN || atomic_load(&c->worker->intr) == 0) {
        (void)err_set(cx->err, st, NULL);
        stream_send_failure(c->stream, cx->err, false);
    }
}

void peers_answer(Worker *w)
{
    Peers *p = w->peers;
    Caller c = {.worker = w};
    if (stream_new(p->config.budget, p, w->link, GREETING_US, &w->err, &c.stream) != ST_OK) {
        return;
    }
    const Status st = admit(&w->cx, &c);
    if (c.stream->link == NULL) {
        if (st != ST_OK) {
            peers_complain(p, LOG_WARNING, &w->err, "could not accept a connection on the cluster port");
        }
    } else if (st != ST_OK) {
        note_refusal(&c, st, &w->err);
    } else if (stream_send_frame(&w->cx, c.stream, FRAME_WELCOME, NULL, 0) == ST_OK) {
        if (w->service != NULL) {
            run_service(&w->cx, &c);
        } else {
            hand_to_poller(&c);
        }
    }
    if (w->service != NULL) {
        leave_service(w);
    }
    peer_stream_close(c.stream);
}
