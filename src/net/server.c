/*
 * net/server.c: starting and stopping, the host rules, and the clock.
 *
 * The clock is a thread that looks at all connections once a second while there are any: a deadline is one store for its
 * connection, with no timer to arm for each statement, and a look at 10,000 connections takes a millisecond or two.
 * A deadline closer than the next look calls it earlier.
 */
#include <stdlib.h>
#include <string.h>

#include "net/cluster/parked.h"
#include "net/server_int.h"
#include "os/process.h"
#include "session/auth/credentials.h"
#include "settings/settings.h"
#include "settings/value.h"

enum {
    LOOK_EVERY_US = 1000 * 1000,
    LOOK_IN_CLUSTER_US = 200 * 1000, /* so long a relay may take to notice a new leader */
    LAST_WORDS_US = 200 * 1000,      /* for the clients of a deposed server to be told */
    LOOK_WHEN_EMPTY_US = 10 * 1000 * 1000,
    CUSHION_BYTES = 256 * 1024, /* to tell clients that there is no memory */
};

_Static_assert(SLOTS_PER_BLOCK * sizeof(Connection) <= BUDGET_SMALL_BYTES, "the cushion serves new slots too");

/* ---- host rules ---- */

static void free_rules(Server *s, Rules *r)
{
    hba_free(r->rules);
    VEC_DONE(&r->interfaces);
    mem_free(&s->budget, r, sizeof *r);
}

Rules *rules_get(Server *s)
{
    mutex_lock(&s->table);
    Rules *r = s->rules;
    if (r != NULL) {
        r->users++;
    }
    mutex_unlock(&s->table);
    return r;
}

void rules_put(Server *s, Rules *r)
{
    if (r == NULL) {
        return;
    }
    mutex_lock(&s->table);
    bool last = --r->users == 0;
    mutex_unlock(&s->table);
    if (last) {
        free_rules(s, r);
    }
}

static Status add_interface(void *arg, const NetInterface *i)
{
    Rules *r = arg;
    return VEC_PUSH(&r->interfaces, *i) ? ST_OK : ST_OUT_OF_MEMORY;
}

/* The path of the host rules, relative to the data directory like PostgreSQL's; empty = none. */
static Status rules_path(Server *s, StrBuf *out, Error *err)
{
    ServerSettings *settings = engine_settings(s->engine);
    hba_locate(server_setting(settings, SETTING_data_directory).s, server_setting(settings, SETTING_hba_file).s, out);
    return out->failed ? err_set(err, ST_OUT_OF_MEMORY, NULL) : ST_OK;
}

/* As PostgreSQL: no error, but most likely not what was meant. */
static void warn_of_rules(Server *s, const HbaRules *rules, const char *path)
{
    for (uint32_t i = 0; engine_setting(s->engine, "ssl") == 0 && i < hba_line_count(rules); i++) {
        if (hba_line(rules, i)->type == HBA_HOSTSSL) {
            log_line(s->log, LOG_WARNING, "line %u of \"%s\": hostssl record cannot match because SSL is disabled",
                     hba_line(rules, i)->line, path);
        }
    }
}

/* *out_rules is NULL if there is no file of rules. */
static Status load_rules(Server *s, Error *err, Rules **out_rules)
{
    StrBuf path, text;
    strbuf_init(&path, &s->budget);
    strbuf_init(&text, &s->budget);
    Rules *r = NULL;
    Status st = rules_path(s, &path, err);
    if (st != ST_OK || path.len == 0) {
        *out_rules = NULL;
        goto out;
    }
    st = hba_read(path.p, &s->budget, &text, err);
    if (st == ST_OK) {
        r = mem_alloc0(&s->budget, sizeof *r);
        st = r != NULL ? ST_OK : err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    if (st == ST_OK) {
        r->users = 1;
        r->interfaces.budget = &s->budget;
        st = hba_parse(strbuf_str(&text), path.p, &s->budget, err, &r->rules);
    }
    if (st == ST_OK) {
        st = hba_check(r->rules, err);
    }
    if (st == ST_OK) {
        st = net_interfaces(add_interface, r, err);
    }
    if (st == ST_OK) {
        warn_of_rules(s, r->rules, path.p);
        *out_rules = r;
        r = NULL;
    }
out:
    if (r != NULL) {
        free_rules(s, r);
    }
    strbuf_done(&text);
    strbuf_done(&path);
    return st;
}

void server_reload(Server *s)
{
    Error err;
    Rules *made = NULL;
    limits_follow_connections(s);
    limits_follow_seats(s);
    err_clear(&err);
    if (secure_load(s, &err) != ST_OK) {
        log_error(s->log, LOG_ERROR, &err, "SSL configuration was not reloaded; the old one stays");
    }
    err_clear(&err);
    if (load_rules(s, &err, &made) != ST_OK) {
        log_error(s->log, LOG_ERROR, &err, "reading the host rules again; the old ones stay");
        return;
    }
    mutex_lock(&s->table);
    Rules *old = s->rules;
    s->rules = made;
    mutex_unlock(&s->table);
    atomic_fetch_add(&s->logins.reloads, 1);
    rules_put(s, old);
    log_line(s->log, LOG_INFO, "host rules were read again");
}

/* ---- the clock ---- */

typedef struct Look {
    int64_t now, next; /* next: when to look again */
    bool lacks_memory;
} Look;

static void wake_if_due(Look *look, Connection *c)
{
    int64_t at = atomic_load(&c->wake_us);
    if (at > look->now) {
        look->next = at < look->next ? at : look->next;
    } else if (at != 0) {
        (void)atomic_compare_exchange_strong(&c->wake_us, &at, 0); /* unless the task has set another time */
        connection_poke(c, SIGNAL_WAKE);
    }
}

static void look_at(void *arg, Connection *c)
{
    Look *look = arg;
    int64_t now = look->now;
    wake_if_due(look, c);
    int64_t deadline = atomic_load(&c->deadline_us); /* seq_cst: see clock_look */
    if (deadline != 0 && deadline <= now) {
        uint32_t generation;
        /* The key is read first: if the slot has changed hands since, the deadline is another or the key is stale. */
        (void)connection_of_key(c->server, connection_key(c), &generation);
        if (atomic_load(&c->deadline_us) == deadline) {
            connection_overdue(c, generation);
        }
        return;
    }
    look->next = deadline != 0 && deadline < look->next ? deadline : look->next;
    uint32_t turns = atomic_load_explicit(&c->turns, memory_order_relaxed);
    if (turns != c->turns_seen) {
        c->turns_seen = turns;
        c->turns_us = now;
    }
    if (look->lacks_memory ||
        (now - c->turns_us >= REST_US && !atomic_exchange_explicit(&c->resting, true, memory_order_relaxed))) {
        connection_poke(c, SIGNAL_REST);
    }
}

static void resume_accepting(Server *s)
{
    Error err;
    err_clear(&err);
    if (!atomic_load(&s->accept_paused) || os_monotonic_us() < atomic_load(&s->accept_from_us)) {
        return;
    }
    if (!atomic_exchange(&s->accept_paused, false) || atomic_load(&s->next_listeners) != NULL) {
        return;
    }
    for (unsigned i = 0; i < s->listen.n; i++) {
        if (worker_listen(s, i, &err) != ST_OK) {
            log_error(s->log, LOG_ERROR, &err, "taking connections again");
        }
    }
}

/*
 * The caller has stored its time, and now reads clock_next_us. The clock stores clock_next_us, and then reads all times.
 * All four are seq_cst, so at least one side sees the other's store.
 */
void clock_look(Server *s, int64_t at_us)
{
    if (at_us < atomic_load(&s->clock_next_us)) {
        /* Lowered until the clock has looked, so that the next ones need not wake it too. */
        atomic_store(&s->clock_next_us, at_us);
        atomic_fetch_add_explicit(&s->clock_word, 1, memory_order_release);
        os_unpark(&s->clock_word, 1);
    }
}

static void rest_idle(void *arg)
{
    Server *s = arg;
    atomic_store(&s->lacks_memory, true);
    atomic_fetch_add(&s->clock_word, 1);
    os_unpark(&s->clock_word, 1);
}

static const ServerHooks engine_hooks = {.usage = limits_usage, .rest_idle = rest_idle};

static void clock_main(void *arg)
{
    Server *s = arg;
    while (!atomic_load_explicit(&s->stopping, memory_order_acquire)) {
        uint32_t word = atomic_load_explicit(&s->clock_word, memory_order_acquire);
        int64_t now = os_monotonic_us();
        Look look = {now, now + (s->cluster.ops != NULL ? LOOK_IN_CLUSTER_US : LOOK_EVERY_US),
                     atomic_exchange(&s->lacks_memory, false)};
        atomic_store(&s->clock_next_us, look.next); /* before the look: who sets a deadline behind its back wakes us */
        connections_each(s, look_at, &look);
        if (s->cluster.ops != NULL) {
            member_look(s, now);
        }
        resume_accepting(s);
        limits_follow_seats(s);
        workers_check(s);
        const bool service_is_busy = s->service_state != NULL && s->service->tick(s->service_state);
        int64_t pause = look.next - os_monotonic_us();
        if (server_connection_count(s) == 0 && !service_is_busy && !atomic_load(&s->accept_paused)) {
            atomic_store(&s->clock_next_us, INT64_MAX); /* the next connection's deadline wakes it */
            pause = server_connection_count(s) == 0 ? LOOK_WHEN_EMPTY_US : 0;
        }
        if (pause > 0) {
            os_park(&s->clock_word, word, pause);
        }
    }
}

/* ---- start ---- */

static Status size_up(Server *s, Error *err)
{
    s->reserved = (uint32_t)engine_setting(s->engine, "superuser_reserved_connections");
    limits_follow_connections(s);
    s->seats = limits_seats(s);
    /* The table of blocks never moves (N2), so it is made for the largest max_connections. */
    const uint64_t slots = 4 * (uint64_t)setting_defs[SETTING_max_connections].max + TASKS_SPARE +
                           TASKS_OF_PROBES + 2 * SURPLUS_KEPT + 2 * SLOTS_PER_BLOCK;
    s->blocks_max = (uint32_t)(slots / SLOTS_PER_BLOCK);
    s->blocks = mem_alloc0(&s->budget, s->blocks_max * sizeof *s->blocks);
    s->seated = mem_alloc0(&s->budget, SEATS_MAX * sizeof *s->seated);
    const bool has_cushion = budget_keep_cushion(&s->budget, CUSHION_BYTES);
    return s->blocks != NULL && s->seated != NULL && has_cushion ? ST_OK : err_set(err, ST_OUT_OF_MEMORY, NULL);
}

static void take_held_clients(Server *s)
{
    for (uint32_t i = 0; i < s->listen.n_held; i++) {
        connection_take_held(s, &s->listen.held[i]);
    }
    free(s->listen.held);
    s->listen.held = NULL;
    s->listen.n_held = 0;
    mutex_lock(&s->cluster.mutex); /* the server may be deposed already, and park clients */
    struct ParkedClient *parked = s->listen.parked;
    s->listen.parked = NULL;
    mutex_unlock(&s->cluster.mutex);
    parked_release(&parked, s);
}

Status server_start(const ServerOptions *o, Error *err, Server **out_server)
{
    Budget *budget = engine_budget(o->engine);
    Server *s = mem_alloc0(budget, sizeof *s);
    if (s == NULL) {
        if (o->listeners != NULL) {
            listeners_close(o->listeners);
        }
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    ASSERT(o->protocols != NULL && o->protocols[0] != NULL);
    if (o->listeners != NULL) {
        s->listen = *o->listeners;
    }
    s->protocols = o->protocols;
    s->engine = o->engine;
    s->store = engine_store(o->engine);
    s->log = engine_log(o->engine);
    s->on_failure = o->failed;
    s->on_failure_arg = o->arg;
    s->poller = (NetPoller){-1, -1};
    budget_init(&s->budget, "connections", budget, 0, 64 * 1024);
    s->budget.share = BUDGET_OF_CLIENTS;
    budget_bound_resident(budget); /* a server has its process to itself */
    mutex_init(&s->table, RANK_SERVER);
    mutex_init(&s->queue_lock, RANK_TASK);
    throttle_init(&s->throttle, THROTTLE_CROWD_PER_CPU * os_cpu_count());
    u64map_init(&s->pids, &s->budget);
    u64map_init(&s->aliases, &s->budget);
    firewall_init(&s->firewall, engine_settings(s->engine), &s->budget);
    logins_init(&s->logins, &s->budget);
    member_init(s, o->cluster);
    batch_io_init(s);
    Status st = size_up(s, err);
    engine_set_server_hooks(s->engine, &engine_hooks, s);
    next_start_offer(s);
    if (st == ST_OK) {
        st = secure_load(s, err);
    }
    if (st == ST_OK) {
        st = load_rules(s, err, &s->rules);
    }
    if (st == ST_OK) {
        st = net_poller_init(&s->poller, err);
    }
    if (st == ST_OK && o->listeners == NULL) {
        st = listeners_open(&s->listen, o, err);
    }
    if (st == ST_OK && o->service != NULL) {
        s->service = o->service;
        st = s->service->open(s, o->service_options, err, &s->service_state);
    }
    if (st == ST_OK) {
        st = os_thread_start("net clock", clock_main, s, err, &s->clock);
    }
    if (st == ST_OK) {
        st = watch_start(s, err);
    }
    if (st == ST_OK) {
        st = engine_watch_tokens(s->engine, err);
    }
    if (st == ST_OK && o->cluster != NULL) {
        o->cluster->attach(o->cluster->arg, s);
    }
    if (st == ST_OK) {
        st = workers_start(s, err);
    }
    if (st != ST_OK) {
        server_free(s);
        return st;
    }
    take_held_clients(s);
    *out_server = s;
    return ST_OK;
}

bool server_may_trust_other_users(Server *s)
{
    return server_setting_source(engine_settings(s->engine), SETTING_unix_socket_permissions) != SETTING_FROM_DEFAULT;
}

uint16_t server_port(const Server *s)
{
    return s->listen.port;
}

Engine *server_engine(const Server *s)
{
    return s->engine;
}

Log *server_log(const Server *s)
{
    return s->log;
}

Budget *server_budget(Server *s)
{
    return &s->budget;
}

void *server_service(const Server *s)
{
    return s->service_state;
}

bool server_serves(Server *s, ClientProtocol protocol)
{
    const Str served = server_setting(engine_settings(s->engine), SETTING_protocols).s;
    return setting_list_has(served, str_from(client_protocol_name(protocol)));
}

/* ---- stop ---- */

bool server_is_draining(const Server *s)
{
    return atomic_load(&s->draining);
}

bool server_has_failed(const Server *s)
{
    return s->cluster.ops == NULL && engine_state(s->engine, NULL) != ST_OK;
}

void server_failed(Server *s)
{
    const bool is_news = s->cluster.ops != NULL ? member_depose(s) : !atomic_exchange(&s->failed, true);
    if (is_news && s->on_failure != NULL) {
        s->on_failure(s->on_failure_arg);
    }
}

static void poke(void *arg, Connection *c)
{
    connection_poke(c, *(const uint32_t *)arg);
}

void server_drain(Server *s)
{
    uint32_t bits = SIGNAL_DRAIN;
    atomic_store(&s->draining, true);
    connections_each(s, poke, &bits);
}

void server_interrupt_all(Server *s)
{
    size_t cursor = 0;
    uint64_t pid, slot;
    uint32_t bits = SIGNAL_TERMINATE;
    mutex_lock(&s->table);
    while (u64map_next(&s->pids, &cursor, &pid, &slot)) {
        engine_interrupt(s->engine, (int32_t)pid, INTR_TERMINATE);
    }
    mutex_unlock(&s->table);
    connections_each(s, poke, &bits);
}

uint32_t server_connection_count(Server *s)
{
    mutex_lock(&s->table);
    uint32_t n = s->connections;
    mutex_unlock(&s->table);
    return n;
}

/* Closes everything; a statement that does not end on an interrupt is waited for: its thread is in the engine. */
static void drop_all(Server *s)
{
    uint32_t bits = SIGNAL_DROP;
    const int64_t until_us = server_is_deposed(s) ? os_monotonic_us() + LAST_WORDS_US : 0;
    server_interrupt_all(s);
    while (server_connection_count(s) > 0 && os_monotonic_us() < until_us) {
        os_sleep_us(1000);
    }
    while (server_connection_count(s) > 0) {
        connections_each(s, poke, &bits);
        os_sleep_us(1000);
    }
}

static void stop_listening(Server *s)
{
    for (unsigned i = 0; i < s->listen.n && s->poller.epoll_fd >= 0; i++) {
        net_poller_remove(&s->poller, s->listen.v[i].fd);
    }
}

void server_take_listeners(Server *s, Listeners *out)
{
    atomic_store(&s->next_listeners, out);
    stop_listening(s);
}

void server_free(Server *s)
{
    if (s == NULL) {
        return;
    }
    stop_listening(s);
    if (s->cluster.ops != NULL) {
        s->cluster.ops->attach(s->cluster.ops->arg, NULL);
    }
    if (workers_exist(s)) {
        drop_all(s);
    }
    workers_stop(s);
    watch_stop(s);
    if (s->clock != NULL) {
        atomic_fetch_add(&s->clock_word, 1);
        os_unpark(&s->clock_word, 1);
        os_thread_join(s->clock);
    }
    if (s->service_state != NULL) {
        s->service->close(s->service_state);
    }
    engine_set_server_hooks(s->engine, NULL, NULL);
    engine_set_start_check(s->engine, NULL);
    if (atomic_load(&s->next_listeners) != NULL) {
        *atomic_load(&s->next_listeners) = s->listen;
    } else {
        listeners_close(&s->listen);
    }
    member_done(s);
    batch_io_done(s);
    net_poller_done(&s->poller);
    rules_put(s, s->rules);
    tls_context_release(s->tls);
    connections_free(s);
    if (s->seated != NULL) {
        mem_free(&s->budget, s->seated, SEATS_MAX * sizeof *s->seated);
    }
    logins_done(&s->logins);
    firewall_done(&s->firewall);
    u64map_done(&s->pids);
    u64map_done(&s->aliases);
    throttle_done(&s->throttle);
    mutex_done(&s->queue_lock);
    mutex_done(&s->table);
    Budget *budget = s->budget.parent;
    budget_done(&s->budget);
    mem_free(budget, s, sizeof *s);
}
