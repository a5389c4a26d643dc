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

typedef uint64_t ConnectionKey;                    /* 0 = none */
ConnectionKey connection_key(const Connection *c); /* for its owner */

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
void task_end(Connection *task);

/* Sends signals. Any thread. */
void connection_wake(Server *s, ConnectionKey key, uint32_t signals);
/*
 * The same from a turn of `from` that is about to end and runs no more statements. The other one then runs on the same
 * worker, which saves waking a thread.
 */
void connection_wake_after(Connection *from, ConnectionKey key, uint32_t signals);
/* Sends SIGNAL_HANGUP and terminates the task's registered session. The task's deadline does the latter too. */
void task_abandon(Server *s, ConnectionKey key);

/*
 * Sends the task, or a connection, SIGNAL_WAKE at this monotonic time, or a few milliseconds later. Unlike a deadline, it leaves the task's
 * session alone. It replaces the time of an earlier call; 0 = never.
 */
void task_wake_at(Connection *task, int64_t at_us);

/* True if the log is durable up to `gate`. Otherwise the task gets SIGNAL_DURABLE, and asks again. */
MUST_CHECK bool task_is_durable(Connection *task, Lsn gate);

/*
 * server_admit with a queue: ST_WOULD_BLOCK while no place is free or others have waited longer. The task then gets
 * SIGNAL_WAKE and asks again. It leaves the queue when it is admitted, by task_leave_queue, or by task_end.
 */
STATUS task_admit(Connection *task, bool superuser);
void task_leave_queue(Connection *task);

#endif
