/*
 * peer/simnet.h: a network in memory that misbehaves as real ones do, for Peers under sched_run. It also works on free
 * threads.
 *
 * Key idea: it simulates connections, not messages, so framing, queues, keepalives and reconnects are the real code. As
 * in TCP, bytes arrive in order, late, or never: a lost packet is a delay, a partition stalls a connection, and a reset
 * loses what was under way. Certificates are compared, and nothing is encrypted. Hosts are known by the HOST of their
 * addresses.
 *
 *     simnet_new(budget, seed, &err, &net);
 *     PeersConfig config = {.address = "a:1", .host = simnet_host(net, "a"), ...};
 *     simnet_block(simnet_host(net, "a"), simnet_host(net, "b"), true);
 *
 * Any thread may call.
 */
#ifndef RDB_PEER_SIMNET_H
#define RDB_PEER_SIMNET_H

#include "base/mem.h"
#include "base/status.h"

enum { SIMNET_HOSTS_MAX = 32 };

typedef struct SimNet SimNet;
typedef struct SimHost SimHost;

/* Creates a network without hosts or faults. `seed` determines its random delays and losses. */
STATUS simnet_new(Budget *budget, uint64_t seed, Error *err, SimNet **out_net);
/* Frees a network, which may be NULL. All Peers and streams on it must have been closed. */
void simnet_free(SimNet *net);
/*
 * Returns the host called `name` (at most 31 bytes), and creates it at the first call. It lives as long as the network.
 */
SimHost *simnet_host(SimNet *net, const char *name);

typedef struct SimWeather {
    int64_t delay_us_min, delay_us_max; /* of each write; at first 100 and 300 */
    unsigned loss_one_in;               /* so many writes are lost once, and arrive 200 ms later; 0 = none */
    unsigned reset_one_in;              /* so many writes reset their connection; 0 = none */
} SimWeather;
/* Sets the delays and the rates of loss and reset for the whole network. */
void simnet_set_weather(SimNet *net, const SimWeather *weather);

/*
 * Blocks or unblocks the traffic from `from` to `to`. During a block the other direction goes on, but no new connection
 * can be made.
 */
void simnet_block(SimHost *from, SimHost *to, bool is_blocked);
/* Blocks or frees both directions between the host and all others, also later ones. */
void simnet_isolate(SimHost *host, bool is_isolated);
/* Resets all connections between the two. */
void simnet_reset(SimHost *a, SimHost *b);
/*
 * Makes the open connections between the two lose for good what `from` sends, as when a firewall forgets them. New
 * connections work.
 */
void simnet_silence(SimHost *from, SimHost *to);
/*
 * Simulates a change of the host's address: its open connections fall silent, and for `stale_us` its name leads
 * nowhere.
 */
void simnet_move(SimHost *host, int64_t stale_us);
/*
 * Switches a host off or on. While it is off, as in a power cut, nothing that its threads write or close reaches
 * anybody. When it is on again, the others find their old connections reset.
 */
void simnet_power(SimHost *host, bool is_on);
/* Ends all blocks, isolation and stale names, and restores the initial weather. Silent connections stay silent. */
void simnet_heal(SimNet *net);

#endif
