/*
 * session/replica/functions.c: the functions that tell how far a follower is. On any other engine they give NULL.
 */
#include "session/replica/replica_int.h"
#include "storage/entries/entry_log.h"

enum { TS_COUNTER_BITS = 12 }; /* a commit timestamp has microseconds since 1970 above them */

/* Sets each selected row to the result of `read`. It is NULL if that is 0, or if the engine is no follower. */
static Status fill(FnCtx *fx, const uint16_t *sel, uint32_t n, Vector *out, uint64_t (*read)(Replica *r))
{
    Engine *e = fx->cx->session != NULL ? fx->cx->session->engine : NULL;
    const uint64_t value = e != NULL && engine_follows(e) ? read(e->replica) : 0;
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        memcpy(vec_at(out, row), &value, sizeof value);
        if (value == 0) {
            vec_set_null(out, row);
        }
    }
    return ST_OK;
}

static uint64_t received(Replica *r)
{
    return entry_log_bounds(r->log).synced.end.v;
}

static uint64_t replayed(Replica *r)
{
    return txn_replayed_lsn(r->engine->txns).v;
}

static uint64_t last_commit_time(Replica *r)
{
    const uint64_t ts = atomic_load_explicit(&r->last_commit, memory_order_relaxed); /* relaxed: it is only shown */
    return ts != 0 ? (ts >> TS_COUNTER_BITS) - (uint64_t)EPOCH_2000_US : 0;
}

static Status k_receive_lsn(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    (void)args;
    return fill(fx, sel, n, out, received);
}

static Status k_replay_lsn(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    (void)args;
    return fill(fx, sel, n, out, replayed);
}

static Status k_replay_timestamp(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    (void)args;
    return fill(fx, sel, n, out, last_commit_time);
}

Status replica_functions_register(Registry *registry, Error *err)
{
    static const KernelDef kernels[] = {
        {.src = "pg_last_wal_receive_lsn", .kernel = k_receive_lsn, .flags = FN_READS_SESSION},
        {.src = "pg_last_wal_replay_lsn", .kernel = k_replay_lsn, .flags = FN_READS_SESSION},
        {.src = "pg_last_xact_replay_timestamp", .kernel = k_replay_timestamp, .flags = FN_READS_SESSION},
    };
    return registry_add_kernels(registry, kernels, ARRAY_LEN(kernels), err);
}
