/*
 * net/admission.c: the places that max_connections allows, and the connection of each session's pid.
 */
#include "net/server_int.h"

Status server_admit(Server *s, bool superuser, Error *err)
{
    Status st = ST_OK;
    mutex_lock(&s->table);
    if (s->sessions >= s->connections_max) {
        st = err_set(err, ST_TOO_MANY_CONNECTIONS, "sorry, too many clients already");
    } else if (!superuser && s->sessions + s->reserved >= s->connections_max) {
        st = err_set(err, ST_TOO_MANY_CONNECTIONS,
                     "remaining connection slots are reserved for non-replication superuser connections");
    } else {
        s->sessions++;
    }
    mutex_unlock(&s->table);
    return st;
}

void server_release(Server *s)
{
    mutex_lock(&s->table);
    ASSERT(s->sessions > 0);
    s->sessions--;
    mutex_unlock(&s->table);
}

bool connection_register(Connection *c, int32_t pid)
{
    Server *s = c->server;
    mutex_lock(&s->table);
    const bool registered = u64map_put(&s->pids, (uint64_t)pid, c->slot);
    if (registered) {
        c->pid = pid;
    }
    mutex_unlock(&s->table);
    return registered;
}

void connection_unregister(Connection *c, int32_t pid)
{
    Server *s = c->server;
    mutex_lock(&s->table);
    u64map_remove(&s->pids, (uint64_t)pid, NULL);
    if (c->pid == pid) {
        c->pid = 0;
    }
    mutex_unlock(&s->table);
}

void server_visit(Server *s, int32_t pid, void (*fn)(void *arg, const Connection *c), void *arg)
{
    uint64_t slot;
    mutex_lock(&s->table);
    if (u64map_get(&s->pids, (uint64_t)pid, &slot)) {
        fn(arg, &s->blocks[slot / SLOTS_PER_BLOCK][slot % SLOTS_PER_BLOCK]);
    }
    mutex_unlock(&s->table);
}
