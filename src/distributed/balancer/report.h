/*
 * distributed/balancer/report.h: what the groups know about their databases.
 */
#ifndef RDB_DISTRIBUTED_BALANCER_REPORT_H
#define RDB_DISTRIBUTED_BALANCER_REPORT_H

#include "distributed/database_move/database_move.h"

typedef struct DatabaseReport {
    Oid database;
    GroupId group; /* its owner, or the home group for a common database */
    bool is_placed;
    bool has_answered;     /* that group; otherwise the rest is zero */
    uint32_t node;         /* which has answered; 0 on a single server */
    int64_t read_us;       /* monotonic, of this process */
    uint64_t busy_us;      /* as of database_busy_times */
    MoveObstacle obstacle; /* unless the scope is REPORT_TIMES */
    uint64_t bytes;        /* only with REPORT_ALL */
} DatabaseReport;

typedef struct DatabaseReports {
    DatabaseReport *v; /* by OID */
    uint32_t n;
    bool has_sizes; /* The scope was REPORT_ALL. */
} DatabaseReports;

/* The numbers are sent. REPORT_ALL reads a page of every relation, which takes milliseconds for each database. */
typedef enum ReportScope { REPORT_TIMES = 0, REPORT_OBSTACLES = 1, REPORT_ALL = 2 } ReportScope;

/*
 * Asks all groups, in transactions of its own, and returns a report for each database in cx->arena. A group that has no
 * leader for a second is left out.
 */
STATUS reports_collect(Ctx *cx, Engine *e, ReportScope scope, DatabaseReports *out_reports);

/* Returns the database's report, or NULL. */
DatabaseReport *reports_find(const DatabaseReports *reports, Oid database);

#endif
