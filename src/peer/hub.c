/*
 * peer/hub.c: several Peers behind one port. The owner of the port authenticates each connection, and passes it on.
 */
#include <inttypes.h>

#include "base/try.h"
#include "peer/peer_int.h"

/* Streams may still connect through an earlier one, so all stay until the hub is freed. There is one for each id of the node. */
typedef struct Dialer {
    struct Dialer *earlier;
    Endpoint *endpoint;
} Dialer;

struct PeerHub {
    Budget *budget;
    Mutex mutex; /* RANK_TASK; guards the rest, and Peers.next_tenant */
    Dialer *dialer;
    Terms terms;
    Peers *tenants;
};

Status peer_hub_new(Budget *budget, Error *err, PeerHub **out_hub)
{
    PeerHub *hub = mem_alloc0(budget, sizeof *hub);
    if (hub == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    hub->budget = budget;
    mutex_init(&hub->mutex, RANK_TASK);
    *out_hub = hub;
    return ST_OK;
}

void peer_hub_free(PeerHub *hub)
{
    if (hub == NULL) {
        return;
    }
    ASSERT(hub->tenants == NULL);
    for (Dialer *d = hub->dialer, *earlier = NULL; d != NULL; d = earlier) {
        earlier = d->earlier;
        d->endpoint->ops->free(d->endpoint);
        mem_free(hub->budget, d, sizeof *d);
    }
    mutex_done(&hub->mutex);
    mem_free(hub->budget, hub, sizeof *hub);
}

/* ---- outgoing ---- */

Status hub_take_identity(PeerHub *hub, const EndpointOptions *options, const Terms *terms, Error *err)
{
    EndpointOptions own = *options;
    Dialer *d = mem_alloc0(hub->budget, sizeof *d);
    own.budget = hub->budget;
    const Status st = d != NULL ? endpoint_new(&own, err, &d->endpoint) : err_set(err, ST_OUT_OF_MEMORY, NULL);
    if (st != ST_OK || d == NULL) {
        mem_free(hub->budget, d, d != NULL ? sizeof *d : 0);
        return st;
    }
    mutex_lock(&hub->mutex);
    hub->terms = *terms;
    d->earlier = hub->dialer;
    hub->dialer = d;
    mutex_unlock(&hub->mutex);
    return ST_OK;
}

void hub_set_terms(PeerHub *hub, const Terms *terms)
{
    mutex_lock(&hub->mutex);
    hub->terms = *terms;
    mutex_unlock(&hub->mutex);
}

Status hub_dialer(PeerHub *hub, Error *err, Endpoint **out_endpoint, Terms *out_terms)
{
    mutex_lock(&hub->mutex);
    const Dialer *d = hub->dialer;
    const Terms terms = hub->terms;
    mutex_unlock(&hub->mutex);
    if (d == NULL) {
        (void)err_set(err, ST_SQLCLIENT_UNABLE_TO_ESTABLISH_SQLCONNECTION, "this node has no certificate yet");
        return ST_SQLCLIENT_UNABLE_TO_ESTABLISH_SQLCONNECTION;
    }
    *out_endpoint = d->endpoint;
    *out_terms = terms;
    return ST_OK;
}

/* ---- incoming ---- */

static Peers **find_locked(PeerHub *hub, uint32_t tenant)
{
    Peers **at = &hub->tenants;
    while (*at != NULL && (*at)->config.tenant != tenant) {
        at = &(*at)->next_tenant;
    }
    return at;
}

void hub_add(PeerHub *hub, Peers *p)
{
    mutex_lock(&hub->mutex);
    Peers **at = find_locked(hub, p->config.tenant);
    ASSERT(*at == NULL);
    *at = p;
    mutex_unlock(&hub->mutex);
}

void hub_remove(PeerHub *hub, Peers *p)
{
    mutex_lock(&hub->mutex);
    Peers **at = find_locked(hub, p->config.tenant);
    ASSERT(*at == p);
    *at = p->next_tenant;
    mutex_unlock(&hub->mutex);
}

static Status no_tenant(const Hello *hello, Error *err)
{
    return err_set(err, ST_CANNOT_CONNECT_NOW, "the node has no such replica of group %" PRIu32 " now",
                   hello->route.tenant);
}

Status hub_pass_on(PeerHub *hub, PeerStream *s, const Hello *hello, Error *err)
{
    if (hub == NULL) {
        return no_tenant(hello, err);
    }
    mutex_lock(&hub->mutex);
    Peers *p = *find_locked(hub, hello->route.tenant);
    const bool is_there = p != NULL && (hello->route.to == 0 || hello->route.to == peers_self(p));
    const Status st = is_there ? peers_adopt(p, stream_take_link(s), hello, err) : no_tenant(hello, err);
    mutex_unlock(&hub->mutex);
    return st;
}
