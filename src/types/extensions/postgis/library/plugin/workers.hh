/*
 * types/extensions/postgis/library/plugin/workers.hh: starts, lends and ends the processes that run rustdb-geos.
 *
 * The first use starts one launcher, which forks the workers. It is small and has one thread, so a fork is cheap and
 * inherits no lock. It is not a child of this process, whose waits and SIGCHLD therefore see neither it nor a worker.
 * Each of them has one socket to this process and no other descriptor of it, and ends when that socket is closed.
 *
 * Any thread may call these functions.
 */
#ifndef RDB_TYPES_POSTGIS_PLUGIN_WORKERS_HH
#define RDB_TYPES_POSTGIS_PLUGIN_WORKERS_HH

#include <memory>

#include "types/extensions/postgis/library/plugin/channel.hh"

struct Worker {
    explicit Worker(int socket) : channel(socket) {}

    Channel channel;
    const void *prepared = nullptr; /* stands for the prepared geometry that it has; NULL = none */
};

namespace workers
{
struct End {
    void operator()(Worker *worker) const;
};

/* A worker that belongs to one thread. It is ended, whatever it is doing, unless it is passed to give_back. */
using Lease = std::unique_ptr<Worker, End>;

/* It is thrown if the system lacks the resources for a worker. */
struct NotStarted {
    int error_number;
};

void start(const SpatialHost &host);

/*
 * Lends the idle worker that has `prepared`, or else one that has no prepared geometry. `prepared` may be NULL. Returns
 * none if the worker's program could not be run within the last second. It throws NotStarted, and what a Channel throws.
 */
Lease borrow(GEOSContextHandle_t context, GeosMeter &meter, const void *prepared);

/* Makes a worker idle that has answered its request. */
void give_back(Lease worker);

/* Has the idle worker that has `prepared` free it, if there is one. */
void forget(const void *prepared);
} // namespace workers

#endif
