/*
 * net/admission.c: the places that max_connections allows, the queue for them, and the connection of each session's pid.
 */
#include "net/server_int.h"

static Status admit_locked(Server *s, bool superuser, Error *err)
{
    Status st = ST_OK;
    if (s->sessions >= s->connections_max) {
        st = err_set(err, ST_TOO_MANY_CONNECTIONS, "sorry, too many clients already");
    } else if (!superuser && s->sessions + s->reserved >= s->connections_max) {
        st = err_set(err, ST_TOO_MANY_CONNECTIONS,
                     "remaining connection slots are reserved for non-replication superuser connections");
    } else {
        s->sessions++;
    }
    return st;
}

Status server_admit(Server *s, bool superuser, Error *err)
{
    mutex_lock(&s->table);
    const Status st = admit_locked(s, superuser, err);
    mutex_unlock(&s->table);
    return st;
}

void server_readmit(Server *s)
{
    mutex_lock(&s->table);
    s->sessions++;
    mutex_unlock(&s->table);
}

/* Only the first task of the queue is woken. It wakes the next one when it leaves. */
static void wake_first_locked(Server *s)
{
    if (s->waiting_first != NULL && s->sessions < s->connections_max) {
        connection_poke(s->waiting_first, SIGNAL_WAKE);
    }
}

static void enqueue_locked(Connection *task, bool at_front)
{
    Server *s = task->server;
    task->is_queued = true;
    task->queue_prev = at_front ? NULL : s->waiting_last;
    task->queue_next = at_front ? s->waiting_first : NULL;
    *(task->queue_prev != NULL ? &task->queue_prev->queue_next : &s->waiting_first) = task;
    *(task->queue_next != NULL ? &task->queue_next->queue_prev : &s->waiting_last) = task;
}

static void dequeue_locked(Connection *task)
{
    Server *s = task->server;
    task->is_queued = false;
    *(task->queue_prev != NULL ? &task->queue_prev->queue_next : &s->waiting_first) = task->queue_next;
    *(task->queue_next != NULL ? &task->queue_next->queue_prev : &s->waiting_last) = task->queue_prev;
    wake_first_locked(s);
}

/* Superusers go first, because the reserved places may be free while the others wait. */
Status task_admit(Connection *task, bool superuser)
{
    Server *s = task->server;
    mutex_lock(&s->table);
    const bool is_next = s->waiting_first == NULL || s->waiting_first == task || superuser;
    const bool admitted = is_next && admit_locked(s, superuser, NULL) == ST_OK;
    if (admitted && task->is_queued) {
        dequeue_locked(task);
    } else if (!admitted && !task->is_queued) {
        enqueue_locked(task, superuser);
    }
    mutex_unlock(&s->table);
    return admitted ? ST_OK : ST_WOULD_BLOCK;
}

void task_leave_queue(Connection *task)
{
    if (task->is_queued) { /* only its owner changes this */
        mutex_lock(&task->server->table);
        dequeue_locked(task);
        mutex_unlock(&task->server->table);
    }
}

void server_release(Server *s)
{
    mutex_lock(&s->table);
    ASSERT(s->sessions > 0);
    s->sessions--;
    wake_first_locked(s);
    mutex_unlock(&s->table);
}

uint32_t server_session_count(Server *s)
{
    mutex_lock(&s->table);
    const uint32_t n = s->sessions;
    mutex_unlock(&s->table);
    return n;
}

void admission_set_limit(Server *s, uint32_t connections_max)
{
    mutex_lock(&s->table);
    s->connections_max = connections_max;
    wake_first_locked(s);
    mutex_unlock(&s->table);
}

/* Idle sessions hold no place of max_connections, but count against the limits of their role and database. */
void connection_make_room(void *owner)
{
    const Server *s = ((Connection *)owner)->server;
    if (s->service_state != NULL && s->service->close_idle_sessions != NULL) {
        s->service->close_idle_sessions(s->service_state);
    }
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

bool connection_register_alias(Connection *c, uint64_t alias)
{
    Server *s = c->server;
    mutex_lock(&s->table);
    c->alias = u64map_put(&s->aliases, alias, c->slot) ? alias : 0;
    mutex_unlock(&s->table);
    return c->alias != 0;
}

void connection_unregister(Connection *c, int32_t pid)
{
    Server *s = c->server;
    uint64_t slot = 0;
    mutex_lock(&s->table);
    /* A session that was offered twice has its alias at the later connection. */
    if (c->alias != 0 && u64map_get(&s->aliases, c->alias, &slot) && slot == c->slot) {
        u64map_remove(&s->aliases, c->alias, NULL);
    }
    c->alias = 0;
    u64map_remove(&s->pids, (uint64_t)pid, NULL);
    if (c->pid == pid) {
        c->pid = 0;
    }
    mutex_unlock(&s->table);
}

void server_visit(Server *s, int32_t pid, uint64_t alias, void (*fn)(void *arg, const Connection *c), void *arg)
{
    uint64_t slot;
    mutex_lock(&s->table);
    if (u64map_get(&s->aliases, alias, &slot) || u64map_get(&s->pids, (uint32_t)pid, &slot)) {
        fn(arg, &s->blocks[slot / SLOTS_PER_BLOCK][slot % SLOTS_PER_BLOCK]);
    }
    mutex_unlock(&s->table);
}
