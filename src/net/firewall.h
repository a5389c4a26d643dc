/*
 * net/firewall.h: which addresses may connect, and how often at once. It is asked at accept, before a byte is read.
 *
 * firewall_deny comes first, then firewall_allow, then firewall_max_connections_per_address. The settings are read at
 * each call, so a reload applies to the next connection. A Unix socket is never filtered. Any thread may call.
 */
#ifndef RDB_NET_FIREWALL_H
#define RDB_NET_FIREWALL_H

#include "os/net/cidr.h"
#include "os/thread.h"
#include "settings/settings.h"

typedef struct FirewallList {
    Str text; /* the setting's value from which `set` was made */
    CidrSet set;
} FirewallList;

typedef struct Firewall {
    ServerSettings *settings;
    Mutex mutex; /* guards all below */
    FirewallList deny, allow;
    U64Map connections; /* cidr_client_key -> how many are open */
} Firewall;

/* Initialises a firewall that reads its rules from `settings`. */
void firewall_init(Firewall *f, ServerSettings *settings, Budget *budget);
/* Frees the firewall's lists and counters. */
void firewall_done(Firewall *f);

extern const char FIREWALL_NO_MEMORY[];
/* Decides whether a new connection from `peer` is admitted. Returns NULL if so, and counts it until firewall_leave.
 * Otherwise returns the reason, a static string. */
MUST_CHECK const char *firewall_enter(Firewall *f, const NetAddr *peer);
/* Stops counting a connection that firewall_enter has admitted. */
void firewall_leave(Firewall *f, const NetAddr *peer);
/* Checks `peer` against a deny list and an allow list, for a listener that has no Firewall. An empty allow list allows
 * all. Returns NULL if it is admitted, and otherwise the reason. It counts nothing. */
MUST_CHECK const char *firewall_filter(const CidrSet *deny, const CidrSet *allow, const NetAddr *peer);

#endif
