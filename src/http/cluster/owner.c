/*
 * http/cluster/owner.c: an exchange runs in the group that owns its database (catalog/shard/database_owner.h).
 *
 * The node that has the client looks the owner up in its replica of home, which may lag. So the server that gets the
 * exchange checks again when it takes a session, and declines the exchange before anything has run (H5).
 */
#include "http/cluster/cluster.h"
#include "session/cluster/carry.h"
#include "session/cluster/ownership.h"
#include "session/replica/reads.h"
#include "session/replica/replica.h"

enum { HELD_POLL_US = 10 * 1000 };

static bool has_groups(const ServerCluster *cluster)
{
    return cluster != NULL && (cluster->group != 0 || cluster->has_groups(cluster->arg));
}

Status owner_find(HttpExchange *x, Str database, uint32_t *out_group)
{
    uint32_t owner = 0;
    if (database.len > 0 && has_groups(server_cluster(x->server))) {
        TRY(engine_database_owner(&x->cx, server_engine(x->server), database, &owner));
    }
    *out_group = owner != GROUP_HOME ? owner : 0;
    return ST_OK;
}

/* The route itself reports credentials that cannot be read. */
Str owner_database_of(HttpExchange *x)
{
    Credentials credentials;
    if ((cluster_route_flags(x) & ROUTE_NEEDS_HOME) != 0 || !has_groups(server_cluster(x->server))) {
        return STR_LIT("");
    }
    if ((x->route->credentials != NULL ? x->route->credentials : http_credentials)(x, &credentials) != ST_OK) {
        err_clear(&x->error);
        return STR_LIT("");
    }
    return credentials.database;
}

static Status decline(HttpExchange *x)
{
    engine_end_series(server_engine(x->server));
    x->is_declined = true;
    x->is_fenced = false; /* The refusal shows no data. */
    err_clear(&x->error);
    return err_set(&x->error, ST_CANNOT_CONNECT_NOW, "the database has moved to another group");
}

Status owner_check(HttpExchange *x)
{
    uint32_t group = 0;
    TRY(owner_find(x, owner_database_of(x), &group));
    return group == server_cluster(x->server)->group ? ST_OK : decline(x);
}

/* Every group has the catalog of a common database, but only home runs its exchanges. */
Status owner_reserve(HttpExchange *x, Session *session)
{
    const DatabaseAccess access = session_reserve_database(session);
    if (access == DATABASE_IS_HELD) {
        task_wake_at(x->task, os_monotonic_us() + HELD_POLL_US);
        return ST_WOULD_BLOCK;
    }
    const bool is_ours = session_is_at_home(session) || session_database_is_placed(session);
    return access == DATABASE_IS_HERE && is_ours ? ST_OK : decline(x);
}
