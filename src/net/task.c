/*
 * net/task.c: tasks, and signals by key.
 */
#include "net/cluster/uplink.h"
#include "net/server_int.h"

/* The clock looks at all connections each time, so times of waking are rounded up to bound how often it does. */
enum { WAKE_GRAIN_US = 10 * 1000 };

bool task_start(Server *s, Connection *parent, TaskKind kind, Turn (*run)(Connection *task, uint32_t signals),
                void *state, ConnectionKey *out_key)
{
    Connection *task = connection_new_task(s, kind);
    if (task == NULL) {
        return false;
    }
    task->run = run;
    task->state = state;
    *out_key = connection_key(task);
    /* Relaxed: the caller owns the task, and handing it on orders these. */
    atomic_store_explicit(&task->needs_client, true, memory_order_relaxed);
    atomic_fetch_or_explicit(&task->signals, SIGNAL_WAKE, memory_order_relaxed);
    if (parent != NULL) {
        worker_follow(parent->worker, task);
    } else {
        queue_push(s, task);
    }
    return true;
}

void task_end(Connection *task)
{
    ASSERT(task->run != NULL && task->pid == 0);
    task_leave_queue(task);
    uplink_close(task);
    connection_set_deadline(task, DEADLINE_NONE, 0);
    task_wake_at(task, 0);
    task->run = NULL;
}

void task_wake_at(Connection *task, int64_t at_us)
{
    const int64_t rounded_us = (at_us + WAKE_GRAIN_US - 1) / WAKE_GRAIN_US * WAKE_GRAIN_US;
    /* Relaxed: only the clock clears it besides the owner, and it then sends a signal. */
    if (atomic_load_explicit(&task->wake_us, memory_order_relaxed) == rounded_us) {
        return;
    }
    atomic_store(&task->wake_us, rounded_us);
    if (rounded_us != 0) {
        clock_look(task->server, rounded_us);
    }
}

/* Returns the connection if the caller owns it now. */
static Connection *signal_key(Server *s, ConnectionKey key, uint32_t signals)
{
    uint32_t generation;
    if (key == 0) {
        return NULL;
    }
    Connection *c = connection_of_key(s, key, &generation);
    return connection_signal(c, generation, signals) ? c : NULL;
}

void connection_wake(Server *s, ConnectionKey key, uint32_t signals)
{
    Connection *c = signal_key(s, key, signals);
    if (c != NULL) {
        queue_push(s, c);
    }
}

void connection_wake_after(Connection *from, ConnectionKey key, uint32_t signals)
{
    Connection *c = signal_key(from->server, key, signals);
    if (c != NULL) {
        worker_follow(from->worker, c);
    }
}

void task_abandon(Server *s, ConnectionKey key)
{
    uint32_t generation;
    Connection *task = connection_of_key(s, key, &generation);
    connection_lost(task, generation);
    connection_wake(s, key, SIGNAL_HANGUP);
}

bool task_is_durable(Connection *task, Lsn gate)
{
    if (lsn_le(gate, wal_durable(task->server->store))) {
        return true;
    }
    if (!task->log_pending) {
        connection_await_log(task, gate);
    }
    return false;
}
