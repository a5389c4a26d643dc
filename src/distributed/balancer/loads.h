/*
 * distributed/balancer/loads.h: the recent load of each database, which is the average number of its sessions that work.
 * Its last measured size is kept with it.
 *
 * Any thread may call these functions. The loads are kept only in memory.
 */
#ifndef RDB_DISTRIBUTED_BALANCER_LOADS_H
#define RDB_DISTRIBUTED_BALANCER_LOADS_H

#include "distributed/balancer/report.h"

typedef struct DatabaseLoad DatabaseLoad;

typedef struct DatabaseLoads {
    Budget *budget;
    Mutex mutex;     /* RANK_LEAF; guards the rest */
    DatabaseLoad *v; /* by OID */
    uint32_t n;
    int64_t sized_us; /* when reports with sizes last came; 0 = never */
} DatabaseLoads;

void loads_init(DatabaseLoads *out_loads, Budget *budget);
void loads_done(DatabaseLoads *loads);

/* Adds the work since the previous reports to the averages, and forgets the databases that have no report. */
STATUS loads_update(Ctx *cx, DatabaseLoads *loads, const DatabaseReports *reports);

/* Returns false, with a load of 0, if the database has not been in two reports yet. */
bool loads_get(DatabaseLoads *loads, Oid database, double *out_load);

/* Returns REPORT_ALL, or REPORT_OBSTACLES if there are many databases and their last sizes are recent enough. */
ReportScope loads_scope_for_sizes(DatabaseLoads *loads);

/* Returns false, with a size of 0, if the database's size has not been measured yet. */
bool loads_get_size(DatabaseLoads *loads, Oid database, uint64_t *out_bytes);

#endif
