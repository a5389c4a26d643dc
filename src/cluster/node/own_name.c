/*
 * cluster/node/own_name.c: waits until the node's host name leads to this machine.
 *
 * An orchestrator publishes a name only after it has started the process. Until then the name is unknown, or still has the
 * address of the previous process.
 */
#include "base/testing/planted.h"
#include "base/try.h"
#include "cluster/node/node_int.h"
#include "os/net/dial.h"
#include "peer/link.h"

enum { WAIT_S = 120, LOOK_EVERY_US = 250 * 1000 };

/* Only an address of this machine can be bound. Any port shows that; one that is in use is reported later, without a wait. */
static Status try_name(const char *host, Error *err)
{
    NetResolved resolved;
    NetListener listener;
    char numeric[SOCKET_ADDR_TEXT_BYTES];
    TRY(net_resolve(host, 0, err, &resolved));
    net_addr_text(&resolved.at[0], numeric);
    TRY(net_listen_tcp(numeric, 0, 1, err, &listener));
    net_listener_close(&listener);
    return ST_OK;
}

Status node_await_own_name(ClusterNode *node, Error *err)
{
    const Str listen_address = server_setting(node->settings, SETTING_cluster_listen_address).s;
    const int64_t until_us = os_monotonic_us() + WAIT_S * INT64_C(1000000);
    HostPort own = {0};
    TRY(host_port_parse(listen_address.len > 0 ? listen_address.p : node->options.address, err, &own));
    if (node->options.host != NULL || node_is_further(node) || host_is_wildcard(own.host) ||
        net_addr_parse(own.host, &(NetAddr){0}) || PLANTED("name_not_awaited")) {
        return ST_OK;
    }
    Status st = try_name(own.host, err);
    if (st != ST_OK) {
        log_line(node->log, LOG_WARNING, "waiting up to %d s for the name \"%s\" to resolve to this machine: %s",
                 WAIT_S, own.host, err->message);
    }
    while (st != ST_OK && os_monotonic_us() < until_us) {
        err_clear(err);
        os_sleep_us(LOOK_EVERY_US);
        st = try_name(own.host, err);
    }
    return st;
}
