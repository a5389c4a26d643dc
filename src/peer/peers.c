/*
 * peer/peers.c: the life of a Peers: its table of nodes, the acceptor, and the workers that make and answer connections.
 */
#include <inttypes.h>
#include <stdlib.h>

#include "base/minmax.h"
#include "base/rng.h"
#include "base/try.h"
#include "peer/peer_int.h"

enum { DEAD_US = 3 * 1000 * 1000, COMPLAIN_EVERY_US = 60 * 1000 * 1000, ACCEPT_PAUSE_US = 100 * 1000 };
enum { SAVE_AGAIN_US = 1000 * 1000 };

/* ---- nodes ---- */

NodeId peers_self(const Peers *p)
{
    return p->identity.node;
}

const char *peers_address(const Peers *p)
{
    return p->address;
}

const PeerIdentity *peers_identity(const Peers *p)
{
    return &p->identity;
}

Node *peers_find(Peers *p, NodeId id)
{
    /* Acquire: pairs with the release in peers_add_locked. */
    for (unsigned i = 0, n = atomic_load_explicit(&p->node_count, memory_order_acquire); i < n; i++) {
        if (p->nodes[i]->id == id) {
            return p->nodes[i];
        }
    }
    return NULL;
}

Node *peers_add_locked(Peers *p, NodeId id)
{
    const unsigned count = atomic_load(&p->node_count);
    Node *node = peers_find(p, id);
    if (node != NULL || count == PEER_NODES_MAX) {
        return node;
    }
    node = mem_alloc0(p->config.budget, sizeof *node);
    if (node != NULL) {
        node->id = id;
        StrBuf *const buffers[] = {&node->outgoing.in, &node->outgoing.out, &node->incoming.in, &node->incoming.out};
        for (size_t i = 0; i < ARRAY_LEN(buffers); i++) {
            strbuf_init(buffers[i], p->config.budget);
        }
        p->nodes[count] = node;
        atomic_store_explicit(&p->node_count, count + 1, memory_order_release); /* release: the poller takes no lock */
    }
    return node;
}

Status peers_set_address(Peers *p, NodeId node, const char *address, Error *err)
{
    uint64_t unused = 0;
    ASSERT(node != 0 && node != UINT64_MAX);
    TRY(peer_address_check(address, err));
    mutex_lock(&p->mutex);
    const bool is_wanted = node != p->identity.node && !u64map_get(&p->removed, node, &unused);
    Node *known = is_wanted ? peers_add_locked(p, node) : NULL;
    if (known != NULL && !known->has_told_address) {
        memcpy(known->address, address, strlen(address) + 1);
    }
    mutex_unlock(&p->mutex);
    if (is_wanted && known == NULL) {
        return err_set(err, ST_PROGRAM_LIMIT_EXCEEDED, "there is no room for the address of node %" PRIu64, node);
    }
    return ST_OK;
}

static int compare_ids(const void *a, const void *b)
{
    const NodeId x = *(const NodeId *)a, y = *(const NodeId *)b;
    return (x > y) - (x < y);
}

unsigned peers_list(Peers *p, PeerContact *out_contacts, unsigned max)
{
    NodeId ids[PEER_NODES_MAX];
    unsigned count = 0;
    mutex_lock(&p->mutex);
    for (unsigned i = 0; i < atomic_load(&p->node_count); i++) {
        if (!p->nodes[i]->is_removed) {
            ids[count++] = p->nodes[i]->id;
        }
    }
    qsort(ids, count, sizeof ids[0], compare_ids);
    count = MIN(count, max);
    for (unsigned i = 0; i < count; i++) {
        out_contacts[i].node = ids[i];
        memcpy(out_contacts[i].address, peers_find(p, ids[i])->address, PEER_ADDRESS_BYTES);
    }
    mutex_unlock(&p->mutex);
    return count;
}

void peers_tell_poller(Peers *p)
{
    atomic_store(&p->has_updates, true);
    peers_wake(p);
}

PeerStats peers_stats(Peers *p)
{
    return (PeerStats){.sent_bytes = atomic_load(&p->sent_bytes),
                       .received_bytes = atomic_load(&p->received_bytes),
                       .dropped_messages = atomic_load(&p->dropped_messages),
                       .connects = atomic_load(&p->connects),
                       .refused = atomic_load(&p->refused),
                       .distrusted = atomic_load(&p->distrusted),
                       .foreign_members = atomic_load(&p->foreign_members)};
}

Terms peers_terms(Peers *p)
{
    mutex_lock(&p->mutex);
    const Terms terms = p->terms;
    mutex_unlock(&p->mutex);
    return terms;
}

void peers_set_terms(Peers *p, const PeerTerm *terms, unsigned term_count)
{
    Terms next;
    terms_init(&next, terms, term_count);
    mutex_lock(&p->mutex);
    p->terms = next;
    mutex_unlock(&p->mutex);
    if (p->config.hub != NULL && p->config.tenant == 0) {
        hub_set_terms(p->config.hub, &next);
    }
}

static uint64_t hash_text(uint64_t hash, const char *text)
{
    for (; text != NULL && *text != '\0'; text++) {
        hash = mix64(hash ^ (uint8_t)*text);
    }
    return hash;
}

/* When more kinds of complaint come than are remembered, the rest is not logged, so strangers cannot flood the log. */
void peers_complain(Peers *p, LogLevel level, const Error *err, const char *doing)
{
    const uint64_t hash = hash_text(hash_text(1, doing), err->message);
    const int64_t now_us = os_monotonic_us();
    Complaint *spare = NULL;
    bool is_known = false;
    mutex_lock(&p->mutex);
    for (Complaint *c = p->complaints; c < p->complaints + COMPLAINTS_KEPT; c++) {
        const bool is_recent = c->hash != 0 && now_us - c->logged_us < COMPLAIN_EVERY_US;
        is_known |= is_recent && c->hash == hash;
        spare = is_recent ? spare : c;
    }
    const bool is_logged = !is_known && spare != NULL;
    if (is_logged) {
        *spare = (Complaint){hash, now_us};
    }
    mutex_unlock(&p->mutex);
    if (is_logged) {
        log_error(p->config.log, level, err, doing);
    }
}

/* ---- workers ---- */

static void end_greeting_locked(Worker *w)
{
    w->peers->greeting_count -= w->is_greeting;
    w->is_greeting = false;
}

static void run_worker(void *arg)
{
    Worker *w = arg;
    Peers *p = w->peers;
    w->run(w);
    mutex_lock(&p->mutex);
    end_greeting_locked(w);
    w->is_done = true;
    mutex_unlock(&p->mutex);
    p->endpoint->ops->wake_acceptor(p->endpoint);
}

/* Strangers who keep silent must not lock members out, so the oldest greeting makes way for a new one. */
static void end_oldest_greeting_locked(Peers *p)
{
    Worker *oldest = NULL;
    for (Worker *w = p->workers; w != NULL; w = w->next) {
        oldest = w->is_greeting && atomic_load(&w->intr) == 0 ? w : oldest;
    }
    if (oldest != NULL) {
        atomic_fetch_or(&oldest->intr, INTR_TERMINATE);
    }
}

static Status start_worker_locked(Peers *p, Worker *w, Error *err)
{
    if (p->worker_count >= (w->is_greeting ? WORKERS_MAX : WORKERS_MAX + PEER_NODES_MAX)) {
        return err_set(err, ST_INSUFFICIENT_RESOURCES, "there are too many connections between nodes");
    }
    if (w->is_greeting && p->config.tenant == 0 && p->greeting_count >= GREETING_MAX) {
        end_oldest_greeting_locked(p);
    }
    w->number = ++p->worker_number;
    TRY(os_thread_start("peer", run_worker, w, err, &w->thread));
    w->next = p->workers;
    p->workers = w;
    p->worker_count++;
    p->greeting_count += w->is_greeting;
    return ST_OK;
}

static Status start_worker(Peers *p, void (*run)(Worker *w), NodeId node, Link *link, const Hello *hello, Error *err)
{
    Worker *w = mem_alloc0(p->config.budget, sizeof *w);
    if (w == NULL) {
        link_close(link);
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    w->peers = p;
    w->run = run;
    w->node = node;
    w->link = link;
    w->is_greeting = link != NULL;
    if (hello != NULL) {
        w->hello = *hello;
    }
    err_clear(&w->err);
    ctx_init(&w->cx, &w->err, p->config.budget, NULL);
    w->cx.intr = &w->intr;
    mutex_lock(&p->mutex);
    const Status st = start_worker_locked(p, w, err);
    mutex_unlock(&p->mutex);
    if (st != ST_OK) {
        link_close(link);
        mem_free(p->config.budget, w, sizeof *w);
    }
    return st;
}

Status peers_start_worker(Peers *p, void (*run)(Worker *w), NodeId node, Link *link, Error *err)
{
    return start_worker(p, run, node, link, NULL, err);
}

Status peers_adopt(Peers *p, Link *link, const Hello *hello, Error *err)
{
    return start_worker(p, peers_answer, 0, link, hello, err);
}

/* Takes the workers that are done out of the list, or all of them. */
static Worker *take_workers_locked(Peers *p, bool takes_all)
{
    Worker *taken = NULL;
    for (Worker **at = &p->workers; *at != NULL;) {
        Worker *w = *at;
        if (w->is_done || takes_all) {
            worker_interrupt(w);
            *at = w->next;
            w->next = taken;
            taken = w;
            p->worker_count--;
        } else {
            at = &w->next;
        }
    }
    return taken;
}

static void join_workers(Peers *p, Worker *w)
{
    while (w != NULL) {
        Worker *next = w->next;
        os_thread_join(w->thread);
        mem_free(p->config.budget, w, sizeof *w);
        w = next;
    }
}

/* ---- the acceptor ---- */

static void accept_one(Peers *p, int64_t timeout_us)
{
    Link *link = NULL;
    Error err;
    err_clear(&err);
    Status st = p->endpoint->ops->accept(p->endpoint, timeout_us, &err, &link);
    st = st == ST_OK ? peers_start_worker(p, peers_answer, 0, link, &err) : st;
    if (st != ST_OK && st != ST_WOULD_BLOCK) {
        peers_complain(p, LOG_WARNING, &err, "could not accept a connection on the cluster port");
        os_sleep_us(ACCEPT_PAUSE_US);
    }
}

static void run_acceptor(void *arg)
{
    Peers *p = arg;
    for (bool is_closing = false, must_save = false; !is_closing;) {
        accept_one(p, must_save ? SAVE_AGAIN_US : -1);
        mutex_lock(&p->mutex);
        is_closing = p->is_closing;
        must_save |= p->has_unsaved_removals;
        p->has_unsaved_removals = false;
        Worker *ended = take_workers_locked(p, is_closing);
        mutex_unlock(&p->mutex);
        join_workers(p, ended);
        must_save = must_save && !peers_save_removed(p);
    }
}

/* ---- opening and closing ---- */

static Status start(Peers *p, const PeersConfig *config, Error *err)
{
    const bool listens_elsewhere = config->listen_address != NULL && config->listen_address[0] != '\0';
    EndpointOptions options = {.budget = config->budget,
                               .identity = &p->identity,
                               .host = config->host,
                               .log = config->log,
                               .silence_us = config->silence_us,
                               .is_tenant = config->tenant != 0};
    TRY(host_port_parse(listens_elsewhere ? config->listen_address : config->address, err, &options.own));
    TRY(peer_public_key(p->identity.authority_key, err, &options.authority));
    TRY(host_port_parse(config->address, err, &options.address));
    TRY(endpoint_new(&options, err, &p->endpoint));
    TRY(p->endpoint->ops->listen(p->endpoint, err));
    TRY(peers_load_removed(p, err));
    for (unsigned i = 0; i < p->identity.contact_count; i++) {
        TRY(peers_set_address(p, p->identity.contacts[i].node, p->identity.contacts[i].address, err));
    }
    TRY(config->hub != NULL && config->tenant == 0 ? hub_take_identity(config->hub, &options, &p->terms, err) : ST_OK);
    TRY(os_thread_start("peer-accept", run_acceptor, p, err, &p->acceptor));
    if (config->tenant != 0) {
        hub_add(config->hub, p);
    }
    return ST_OK;
}

Status peers_open(const PeersConfig *config, Error *err, Peers **out_peers)
{
    ASSERT(config->identity->node != 0 && config->dead_us >= 0 && (config->tenant == 0 || config->hub != NULL));
    TRY(peer_address_check(config->address, err));
    Peers *p = mem_alloc0(config->budget, sizeof *p);
    if (p == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    p->config = *config;
    p->config.identity = NULL;
    p->config.address = p->config.listen_address = NULL;
    p->config.terms = NULL;
    p->config.dead_us = config->dead_us != 0 ? config->dead_us : DEAD_US;
    p->identity = *config->identity;
    memcpy(p->address, config->address, strlen(config->address));
    terms_init(&p->terms, config->terms, config->term_count);
    mutex_init(&p->mutex, RANK_IO);
    cond_init(&p->handler_ended);
    u64map_init(&p->removed, config->budget);
    const Status st = start(p, config, err);
    if (st != ST_OK) {
        peers_close(p);
        return st;
    }
    *out_peers = p;
    return ST_OK;
}

void peers_close(Peers *p)
{
    if (p == NULL) {
        return;
    }
    if (p->acceptor != NULL && p->config.tenant != 0) {
        hub_remove(p->config.hub, p);
    }
    if (p->acceptor != NULL) {
        mutex_lock(&p->mutex);
        p->is_closing = true;
        mutex_unlock(&p->mutex);
        p->endpoint->ops->wake_acceptor(p->endpoint);
        os_thread_join(p->acceptor);
    }
    for (unsigned i = 0; i < atomic_load(&p->node_count); i++) {
        peers_free_node(p, p->nodes[i]);
    }
    if (p->endpoint != NULL) {
        p->endpoint->ops->free(p->endpoint);
    }
    u64map_done(&p->removed);
    cond_done(&p->handler_ended);
    mutex_done(&p->mutex);
    explicit_bzero(&p->identity, sizeof p->identity);
    mem_free(p->config.budget, p, sizeof *p);
}
