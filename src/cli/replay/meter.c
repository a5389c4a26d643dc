/*
 * cli/replay/meter.c: the CPU time of servers on this machine.
 *
 * The kernel books a thread's time when the thread stops running, which is after it has sent its reply. So a request is
 * charged with all that the server uses until the next one begins.
 */
#include "cli/replay/replay.h"
#include "os/net/owner.h"
#include "os/thread.h"

enum { SETTLE_US = 50, IDLE_TRIAL_US = 50 * 1000, IDLE_TRIALS = 10, SHORT_US = 4000 };

/* A pooler or a forwarder of ports is not the server. */
static bool is_server(const char *name)
{
    return strncmp(name, "rustdb", 6) == 0 || is_word_in(str_from(name), "postgres postmaster");
}

static uint32_t process_at_other_end(const Client *c)
{
    NetAddr own;
    NetOwner socket;
    uint32_t uid = 0, pid = 0;
    char port[16];
    if (!net_local_addr(c->stream.fd, &own)) {
        return net_peer_credentials(c->stream.fd, NULL, &uid, &pid) == ST_OK ? pid : 0;
    }
    if (!net_tcp_peer_owner(c->stream.fd, &socket)) {
        return 0;
    }
    /* PostgreSQL's title has the client's port, and anybody may read it. */
    (void)snprintf(port, sizeof port, "(%u)", own.port);
    return os_process_title_has(client_pid(c), port) ? client_pid(c) : os_socket_process(socket.inode, is_server);
}

static uint32_t server_process(const Client *c)
{
    const uint32_t pid = process_at_other_end(c);
    OsProcess p, parent;
    if (pid == 0 || !os_process_read(pid, &p) || !is_server(p.name)) {
        return 0;
    }
    return os_process_read(p.parent, &parent) && is_word_in(str_from(parent.name), "postgres postmaster") ? p.parent
                                                                                                          : pid;
}

/*
 * Returns whether both servers use almost no CPU time during a short trial. Otherwise the work of other clients would
 * be charged to our statements.
 */
static bool are_idle(Replay *r)
{
    OsFamily *from = &r->servers[SIDE_FROM].processes, *to = &r->servers[SIDE_TO].processes;
    for (unsigned i = 0; i < IDLE_TRIALS; i++) {
        const int64_t before = os_family_cpu_us(from) + os_family_cpu_us(to);
        os_sleep_us(IDLE_TRIAL_US);
        if (os_family_cpu_us(from) + os_family_cpu_us(to) - before < IDLE_TRIAL_US / 20) {
            return true;
        }
    }
    return false;
}

void replay_meter_open(Replay *r)
{
    const uint32_t from = server_process(r->servers[SIDE_FROM].monitor),
                   to = server_process(r->servers[SIDE_TO].monitor);
    if (from != 0 && to != 0 && (from != to || r->n_clients > 0)) {
        r->servers[SIDE_FROM].processes = (OsFamily){.pid = from, .children.budget = &r->budget};
        r->servers[SIDE_TO].processes = (OsFamily){.pid = to, .children.budget = &r->budget};
        r->shapes_have_cpu = r->n_clients == 0 && are_idle(r);
    }
}

static void book(ReplayServer *server, bool counts_next, ReplayShape *next, unsigned side)
{
    const int64_t cpu_us = server->processes.pid != 0 ? os_family_cpu_us(&server->processes) : -1,
                  now = os_monotonic_us();
    if (cpu_us < 0) {
        return;
    }
    const int64_t used = cpu_us - server->read_cpu_us, elapsed = now - server->read_at_us;
    server->cpu_us += server->is_counting ? used : 0;
    if (server->charged != NULL && used > 0) {
        /* A process that has ended is rounded to clock ticks, which must not land on a short statement. */
        server->charged->cpu_us[side] += elapsed < SHORT_US && used > 2 * elapsed ? elapsed : used;
    }
    server->read_cpu_us = cpu_us;
    server->read_at_us = now;
    server->is_counting = counts_next;
    server->charged = next;
}

void replay_meter_charge(Replay *r, unsigned side, ReplayShape *shape)
{
    ASSERT(side < SIDES);
    ReplayServer *server = &r->servers[side];
    if (r->n_clients > 0 || server->processes.pid == 0) {
        return;
    }
    if (!server->is_counting || shape == NULL) {
        os_sleep_us(SETTLE_US);
    }
    book(server, true, shape, side);
}

void replay_meter_start(Replay *r)
{
    for (unsigned side = r->first_side; side < r->end_side; side++) {
        book(&r->servers[side], true, NULL, side);
    }
}

void replay_meter_stop(Replay *r)
{
    for (unsigned side = r->first_side; side < r->end_side; side++) {
        if (r->servers[side].is_counting) {
            os_sleep_us(SETTLE_US);
            book(&r->servers[side], false, NULL, side);
        }
    }
}

void replay_meter_pause(Replay *r)
{
    if (r->n_clients == 0) {
        replay_meter_stop(r);
    }
}
