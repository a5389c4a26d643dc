/*
 * http/link.c: the connection's side of an exchange, the same for HTTP/1.1 and HTTP/2.
 */
#include "http/http_int.h"

#include "base/minmax.h"

enum { STOP_PATIENCE_US = 5 * 1000 * 1000 }; /* with a client that takes nothing of a finished answer */

/* ---- the request ---- */

void link_add_text(HttpExchange *x, Str text)
{
    strbuf_append(&x->head, text.p, text.len);
}

void link_end_text(HttpExchange *x)
{
    strbuf_putc(&x->head, '\0');
}

/* Unlocks the mailbox after a change that the task may wait for. */
static void unlock_and_tell(HttpExchange *x)
{
    const bool waits = x->mailbox.task_waits;
    x->mailbox.task_waits = false;
    mutex_unlock(&x->mailbox.mutex);
    if (waits) {
        connection_wake(x->server, x->task_key, SIGNAL_WAKE);
    }
}

void link_give_body(HttpExchange *x, Str data)
{
    mutex_lock(&x->mailbox.mutex);
    if (!x->link.task_is_done) { /* by the mailbox, the client could tell when a refused login has ended */
        strbuf_append(&x->mailbox.in, data.p, data.len); /* the task sees a failure in the buffer */
    }
    unlock_and_tell(x);
}

void link_end_body(HttpExchange *x)
{
    mutex_lock(&x->mailbox.mutex);
    x->mailbox.in_ended = true;
    unlock_and_tell(x);
}

bool link_has_room(HttpExchange *x)
{
    mutex_lock(&x->mailbox.mutex);
    const bool has_room = x->mailbox.in.len < BODY_WINDOW_BYTES;
    mutex_unlock(&x->mailbox.mutex);
    return has_room;
}

void link_answer_error(HttpExchange *x)
{
    ASSERT(!x->link.started);
    x->link.started = true;
    http_answer_problem(x, http_error_status(x));
    (void)answer_hand_over(x, true);
}

void link_start(HttpExchange *x, Connection *c)
{
    if (x->head.failed) {
        (void)err_set(&x->error, ST_OUT_OF_MEMORY, NULL);
    }
    if (x->error.status != ST_OK) {
        link_answer_error(x);
        return;
    }
    request_index_fields(x);
    const unsigned flags = route_flags(x);
    const bool is_probe = (flags & ROUTE_IS_PROBE) != 0;
    if ((flags & ROUTE_IS_IMMEDIATE) != 0) {
        x->link.started = true;
        exchange_run_at_once(x);
        return;
    }
    if (!is_probe && connection_has_place(c, &x->error) != ST_OK) {
        link_answer_error(x);
        return;
    }
    link_watch(c, true,
               false); /* ends the time of the login, in which connection_sent may deny that anything has run */
    atomic_store_explicit(&x->owners, 2, memory_order_relaxed); /* relaxed: starting the task orders it */
    x->link.started = task_start(c->server, c, is_probe ? TASK_PROBE : TASK_ORDINARY, exchange_run, x, &x->task_key);
    if (!x->link.started) {
        atomic_store_explicit(&x->owners, 1, memory_order_relaxed);
        (void)err_set(&x->error, ST_TOO_MANY_CONNECTIONS, "too many requests are in progress");
        link_answer_error(x);
    }
}

/* ---- the answer ---- */

/* False: it is too early for the answer to a refused login. The connection holds that back, so strangers hold no tasks. */
static bool collect(HttpExchange *x)
{
    Mailbox *m = &x->mailbox;
    Link *l = &x->link;
    mutex_lock(&m->mutex);
    if (m->ended && UNLIKELY(x->not_before_us != 0) && os_monotonic_us() < x->not_before_us) {
        mutex_unlock(&m->mutex);
        return false;
    }
    const bool refills = l->sent == l->sending.len && m->out.len > 0;
    if (refills) {
        StrBuf empty = l->sending;
        strbuf_reset(&empty);
        l->sending = m->out;
        l->sent = 0;
        m->out = empty;
    }
    l->is_last = m->ended && m->out.len == 0;
    l->lacks_end = m->lacks_end;
    l->is_whole |= !l->has_head && l->is_last && !l->lacks_end;
    l->has_head = m->has_head;
    l->aborted = m->aborted;
    l->task_is_done = m->ended;
    l->in_wanted = m->in_wanted;
    l->in_taken += m->in_taken;
    m->in_taken = 0;
    if (refills) {
        unlock_and_tell(x);
    } else {
        mutex_unlock(&m->mutex);
    }
    return true;
}

bool link_collect(HttpExchange *x, Connection *c)
{
    if (!atomic_load(&x->has_updates) || !atomic_exchange(&x->has_updates, false)) {
        return false;
    }
    if (collect(x)) {
        return true;
    }
    atomic_store(&x->has_updates, true);
    const int64_t wake_us = atomic_load(&c->wake_us); /* for another stream, after which this one asks again */
    if (wake_us == 0 || x->not_before_us < wake_us) {
        task_wake_at(c, x->not_before_us);
    }
    return false;
}

/* A task that waits for room behind a long piece must not take its client for silent. */
static void tell_progress(HttpExchange *x, size_t sent_before)
{
    const Link *l = &x->link;
    if (!l->task_is_done && sent_before / PIECE_BYTES != l->sent / PIECE_BYTES &&
        l->sending.len - l->sent >= PIECE_BYTES) {
        atomic_store(&x->is_read, true);
        connection_wake(x->server, x->task_key, SIGNAL_WAKE);
    }
}

Str link_next_output(HttpExchange *x, size_t max)
{
    Link *l = &x->link;
    if (l->sent == l->sending.len && !l->is_last) {
        (void)collect(x);
    }
    const size_t left = l->aborted ? 0 : l->sending.len - l->sent;
    const Str next = {l->sending.p + l->sent, MIN(left, max)};
    l->sent += next.len;
    tell_progress(x, l->sent - next.len);
    return next;
}

/* ---- the end ---- */

void link_close(HttpExchange *x)
{
    if (x->task_key != 0 && !x->link.task_is_done) {
        atomic_store(&x->abandoned, true);
        task_abandon(x->server, x->task_key);
    }
    exchange_release(x);
}

void link_watch(Connection *c, bool is_busy, bool progress)
{
    if (is_busy && c->deadline != DEADLINE_NONE) {
        connection_set_deadline(c, DEADLINE_NONE, 0); /* the task keeps the time */
    } else if (!is_busy && (progress || c->deadline == DEADLINE_NONE)) {
        connection_set_deadline(c, DEADLINE_IDLE, service_patience_us(c->server));
    }
    if (c->draining && !is_busy && atomic_load(&c->deadline_us) > os_monotonic_us() + STOP_PATIENCE_US) {
        connection_set_deadline(c, DEADLINE_IDLE, STOP_PATIENCE_US);
    }
}
