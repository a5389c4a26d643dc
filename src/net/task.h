/*
 * net/task.h: work that the server schedules like a connection, but that has no socket.
 *
 * A protocol with many requests on one connection runs each as a task. The connection then only moves bytes and never
 * waits inside the engine, so it notices at once when its client cancels or leaves. A task is a Connection: it has
 * signals, a deadline and a worker, and the hooks and session functions of protocol.h take it.
 *
 * Connections and tasks name each other by key. A key outlives its slot safely: a signal for it then does nothing.
 */
#ifndef RDB_NET_TASK_H
#define RDB_NET_TASK_H

#include "net/protocol.h"

typedef uint64_t ConnectionKey; /* 0 = none */
/* Returns the key of a connection or task that the caller owns. */
ConnectionKey connection_key(const Connection *c);

/* Probes have room beyond that of all other tasks, so that no backlog of requests keeps them out. */
enum { TASKS_OF_PROBES = 512 };
typedef enum TaskKind { TASK_ORDINARY, TASK_PROBE } TaskKind;

/*
 * Makes a task whose first turn has SIGNAL_WAKE. `run` is called for each turn until it has called task_end; it must
 * do so on SIGNAL_DROP. With a `parent`, which the caller owns, the task starts as by connection_wake_after.
 * *out_key is set before the task can run. False: there are too many tasks, or no memory.
 */
MUST_CHECK bool task_start(Server *s, Connection *parent, TaskKind kind,
                           Turn (*run)(Connection *task, uint32_t signals), void *state, ConnectionKey *out_key);
/* Ends the task from within its turn: leaves the admission queue, closes its uplink and cancels its timers. It must
 * have no registered session. */
void task_end(Connection *task);

/* Sends signals to the connection or task with this key, and schedules it. Any thread may call it. */
void connection_wake(Server *s, ConnectionKey key, uint32_t signals);
/* Sends signals like connection_wake, from a turn of `from` that is about to end and runs no more statements. The
 * receiver then runs on the same worker, which saves waking a thread. */
void connection_wake_after(Connection *from, ConnectionKey key, uint32_t signals);
/* Sends SIGNAL_HANGUP and terminates the task's registered session. The task's deadline does the latter too. */
void task_abandon(Server *s, ConnectionKey key);

/*
 * Sends the task, or a connection, SIGNAL_WAKE at this monotonic time, or a few milliseconds later. Unlike a deadline, it leaves the task's
 * session alone. It replaces the time of an earlier call; 0 = never.
 */
void task_wake_at(Connection *task, int64_t at_us);

/* Returns whether the WAL is durable up to `gate`. If not, the task later gets SIGNAL_DURABLE and must ask again. */
MUST_CHECK bool task_is_durable(Connection *task, Lsn gate);

/* Reserves a connection slot as server_admit does, but with a queue. Returns ST_WOULD_BLOCK while no slot is free or,
 * unless `superuser`, others have waited longer. The task then gets SIGNAL_WAKE and asks again. It leaves the queue
 * when it is admitted, by task_leave_queue, or by task_end. */
STATUS task_admit(Connection *task, bool superuser);
/* Removes the task from the queue of task_admit, if it is in it. */
void task_leave_queue(Connection *task);

#endif
