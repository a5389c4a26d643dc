/*
 * session/origin.c: see origin.h.
 */
#include "session/origin.h"

#include "catalog/objects/origin.h"
#include "session/cluster/distribution.h"
#include "session/core.h"

typedef struct Search {
    Oid id;
    const Session *except;
    int32_t pid;
} Search;

static void note_user(void *arg, Session *s)
{
    Search *search = arg;
    if (s != search->except && atomic_load(&s->own->origin.id) == search->id) {
        search->pid = s->pid;
    }
}

static Status refuse_users(Session *s, Oid id, const Session *except)
{
    Search search = {id, except, 0};
    ASSERT(id != 0);
    sessions_each(s->engine, note_user, &search);
    return search.pid == 0 ? ST_OK
                           : err_set(&s->error, ST_OBJECT_IN_USE,
                                     "replication origin with ID %u is already active for PID %d", id, search.pid);
}

Status origin_refuse_if_active(Session *s, Oid id)
{
    return refuse_users(s, id, NULL);
}

/* Of two sessions that come at once, at least one sees the other. */
Status origin_set_up(Session *s, Oid id)
{
    ASSERT(atomic_load(&s->own->origin.id) == 0);
    atomic_store(&s->own->origin.id, id);
    const Status st = refuse_users(s, id, s);
    if (st != ST_OK) {
        atomic_store(&s->own->origin.id, 0);
    }
    return st;
}

bool origin_is_of_subscription(const Session *s)
{
    return s->own->options.internal && atomic_load(&s->own->origin.id) != 0;
}

Status origin_store(Session *s, Oid id, uint64_t remote_lsn)
{
    return catalog_set_origin_progress(&s->cx, &s->view, id,
                                       (OriginProgress){remote_lsn, wal_end(engine_store(s->engine)).v});
}

Status origin_before_commit(Session *s)
{
    const Oid id = atomic_load(&s->own->origin.id);
    OriginProgress stored;
    ASSERT(id != 0);
    if (s->txn == NULL || (txn_id(s->txn).v == 0 && !session_wrote_remotely(s))) {
        return ST_OK;
    }
    TRY(catalog_origin_progress(&s->cx, &s->view, id, &stored));
    return stored.remote_lsn < s->own->origin.remote_lsn ? origin_store(s, id, s->own->origin.remote_lsn) : ST_OK;
}
