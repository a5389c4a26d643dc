/*
 * lib/notification.c: waiting for what NOTIFY sends.
 *
 * The waiting thread parks on conn->wake_count, which it reads before it looks for work: what comes in between changes the word, so no
 * wake-up is lost.
 */
#include "lib/lib_int.h"
#include "os/thread.h"

void conn_wake(void *conn)
{
    rdb_conn *c = conn;
    atomic_fetch_add(&c->wake_count, 1);
    os_unpark(&c->wake_count, 1);
}

void conn_interrupted(void *conn, uint32_t bits)
{
    rdb_conn *c = conn;
    atomic_fetch_or(&c->interrupts, bits);
    conn_wake(c);
}

static int give(rdb_conn *c, const SessionNotification *n, rdb_notification *out)
{
    STATIC_ASSERT(sizeof out->channel == sizeof n->channel && sizeof out->payload == sizeof n->payload,
                  "the same limits");
    if (!conn_durable(c)) {
        return RDB_ERROR;
    }
    out->pid = n->pid;
    memcpy(out->channel, n->channel, strlen(n->channel) + 1);
    memcpy(out->payload, n->payload, strlen(n->payload) + 1);
    return RDB_ROW;
}

static bool is_interrupted(rdb_conn *c)
{
    Ctx cx = c->cx;
    cx.intr = &c->interrupts;
    err_clear(&c->err);
    if (ctx_poll(&cx) == ST_OK) {
        return false;
    }
    error_out(&c->err, &c->last_error);
    return true;
}

int rdb_next_notification(rdb_conn *conn, int timeout_ms, rdb_notification *notification)
{
    if (!conn_turn(conn, NULL)) {
        return RDB_ERROR;
    }
    int64_t until_us = os_monotonic_us() + (int64_t)timeout_ms * 1000;
    atomic_fetch_and(&conn->interrupts, INTR_TERMINATE | INTR_SHUTDOWN); /* the others were meant for earlier calls */
    while (session_status(conn->session) == 'I') {
        SessionNotification n;
        uint32_t seen = atomic_load(&conn->wake_count);
        if (is_interrupted(conn)) {
            return RDB_ERROR;
        }
        if (session_next_notification(conn->session, &n)) {
            return give(conn, &n, notification);
        }
        int64_t left_us = until_us - os_monotonic_us();
        if (timeout_ms >= 0 && left_us <= 0) {
            break;
        }
        os_park(&conn->wake_count, seen, timeout_ms >= 0 ? left_us : -1);
    }
    return RDB_DONE;
}
