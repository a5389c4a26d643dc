/*
 * net/cluster/departure.c: see departure.h.
 */
#include "net/cluster/departure.h"

#include "net/server_int.h"

enum {
    ACCEPT_PAUSE_US = 1000 * 1000,
    QUEUED_MAX = 4096,
    PROBE_GAP_US_MIN = 200 * 1000,
    PROBE_GAP_US_MAX = 35 * 1000 * 1000,
    BALANCER_SERIES = 2, /* fewer are taken for a script that has waited for the node */
    /* HAProxy by default, and the Kubernetes manifest, give a node up after three probes that are 2 s apart. */
    BALANCER_NOTICE_US = 7 * 1000 * 1000,
};

typedef struct Census {
    unsigned trait;
    uint32_t count;
} Census;

static void count_client(void *arg, Connection *c)
{
    Census *census = arg;
    census->count += (atomic_load(&c->traits) & census->trait) != 0;
}

static void count_in_group(void *census, uint32_t group, Server *s)
{
    (void)group;
    connections_each(s, count_client, census);
}

uint32_t server_count_clients(Server *s, unsigned trait)
{
    Census census = {.trait = trait};
    connections_each(s, count_client, &census);
    s->cluster.ops->each_group_server(s->cluster.ops->arg, count_in_group, &census);
    return census.count;
}

static void count_if_present(void *count, Connection *c)
{
    *(uint32_t *)count += (atomic_load(&c->traits) & CLIENT_IS_ABSENT) == 0;
}

uint32_t server_count_present(Server *s)
{
    uint32_t count = 0;
    connections_each(s, count_if_present, &count);
    return count;
}

static void shut_listener(Server *s, const NetListener *listener)
{
    HeldClient client;
    Error ignored;
    err_clear(&ignored);
    for (unsigned i = 0; i < QUEUED_MAX && net_accept(listener, &ignored, &client.fd, &client.peer) == ST_OK; i++) {
        connection_take_held(s, &client);
    }
    net_listener_shutdown(listener);
}

void server_stop_accepting(Server *s, bool is_final)
{
    atomic_store(&s->accept_from_us, is_final ? INT64_MAX : os_monotonic_us() + ACCEPT_PAUSE_US);
    for (unsigned i = 0; i < s->listen.n; i++) {
        net_poller_remove(&s->poller, s->listen.v[i].fd);
        if (is_final) {
            shut_listener(s, &s->listen.v[i]);
        }
    }
    atomic_store(&s->accept_paused, true);
    clock_look(s, os_monotonic_us());
}

bool server_dismisses_clients(const Server *s)
{
    return s->cluster.ops != NULL && atomic_load(&s->cluster.ops->departure->since_us) != 0;
}

/* Two probes at the same moment may both be counted, which only makes a stop wait. */
void server_note_passed_probe(const Server *s, bool as_leader)
{
    if (s->cluster.ops == NULL) {
        return;
    }
    Departure *departure = s->cluster.ops->departure;
    PassedProbes *probes = as_leader ? &departure->as_leader : &departure->as_member;
    const int64_t now_us = os_monotonic_us(), gap_us = now_us - atomic_load(&probes->last_us);
    if (gap_us >= PROBE_GAP_US_MIN) {
        atomic_store(&probes->series, gap_us <= PROBE_GAP_US_MAX ? atomic_load(&probes->series) + 1 : 1);
        atomic_store(&probes->last_us, now_us);
    }
}

bool probes_attract_clients(const PassedProbes *probes, int64_t now_us)
{
    return atomic_load(&probes->series) >= BALANCER_SERIES &&
           now_us - atomic_load(&probes->last_us) < BALANCER_NOTICE_US;
}
