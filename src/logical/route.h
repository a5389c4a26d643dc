/*
 * logical/route.h: how one stream publishes a table, given one description of that table. Private to pgoutput.
 *
 * The publications are combined as in PostgreSQL: their actions add up, the highest ancestor gives the name, and a row
 * passes if it passes the filter of any publication that has the action.
 */
#ifndef RDB_LOGICAL_ROUTE_H
#define RDB_LOGICAL_ROUTE_H

#include "logical/plugin.h"
#include "logical/published.h"

typedef struct RouteColumn {
    uint16_t source;  /* its place in FeedTable.columns */
    bool in_identity; /* in the replica identity of Route.as */
} RouteColumn;

typedef struct Route {
    uint64_t description;
    uint8_t actions; /* PUBLISH_...; with none, the other fields are unset */
    PublishedTable as;
    uint16_t n_columns;
    RouteColumn *columns; /* those that are sent */

    /* Private to route.c. */
    Arena arena;
    uint16_t *sources; /* [as.n_columns]: places in FeedTable.columns */
    struct RouteFilter *filters;
    uint32_t n_filters;
    uint8_t unfiltered; /* actions for which all rows pass */
    ExprParam *params;
    ExprEnv env;
} Route;

typedef struct Publications {
    const char **names;
    uint32_t n;
} Publications;

/* Works out the actions, columns and row filters with which the wanted publications publish the table. Fails with 0A000
 * if they have different column lists for it. */
STATUS route_new(Decoder *d, const Publications *wanted, const FeedTable *table, Route **out_route);
/* Frees the route, which may be NULL. */
void route_free(Decoder *d, Route *route);
/*
 * Applies the row filters to a change of a row. An update of which only one row passes becomes an insert or a delete.
 * `action` is that of the change as it was made.
 */
STATUS route_filter(Route *route, uint8_t action, FeedChange *io_change, bool *out_passes);

#endif
