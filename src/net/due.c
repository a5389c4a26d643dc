/*
 * net/due.c: sends finished replies while a later statement of the same connection waits or runs long.
 *
 * Key idea: the replies to a pipeline leave in one write at the end of the turn, which is right only while its statements are
 * fast. A statement cannot be relied on to notice that it is slow: it may compute one value for seconds, or wait with latches
 * held. So an owner who has due replies (outq_mark_due) lends the connection's output for the time of each call of the session,
 * and the watch sends what has been due since its last look. A wait for a lock wakes the watch at once.
 *
 *     OWN --connection_lend_output--> LENT --the watch--> TAKEN
 *      ^------connection_reclaim_output--'  ^-------------'
 *
 * D1  The output is `out`, the socket with its TLS and tunnel, the log waiter and the fence. While it is TAKEN the watch stands in
 *     for the owner (N1). While it is LENT nobody touches it.
 * D2  The watch never waits for the socket, the log or the fence. It tries again at its next look.
 * D3  What the watch sends ends where a reply was due, so a client never gets a statement's tag without the answer to its commit.
 * D4  A worker is in Server.lenders from its first loan until nothing is due or its run ends. The watch does not rest meanwhile.
 */
#include "net/server_int.h"

/* ---- the list of lenders ---- */

static void list_lender(Worker *w)
{
    Server *s = w->server;
    OutputLoan *loan = &w->loan;
    mutex_lock(&s->queue_lock);
    loan->is_listed = true;
    loan->was_seen = false;
    loan->prev = NULL;
    loan->next = s->lenders;
    if (s->lenders != NULL) {
        s->lenders->loan.prev = w;
    }
    s->lenders = w;
    const bool wakes_watch = watch_note_work_locked(s, false);
    mutex_unlock(&s->queue_lock);
    if (wakes_watch) {
        watch_wake(s);
    }
}

void due_unlist_lender(Worker *w)
{
    Server *s = w->server;
    OutputLoan *loan = &w->loan;
    ASSERT(loan->is_listed);
    mutex_lock(&s->queue_lock);
    if (loan->prev != NULL) {
        loan->prev->loan.next = loan->next;
    } else {
        s->lenders = loan->next;
    }
    if (loan->next != NULL) {
        loan->next->loan.prev = loan->prev;
    }
    loan->is_listed = false;
    mutex_unlock(&s->queue_lock);
}

/* ---- the owner ---- */

void connection_lend_due_output(Connection *c)
{
    OutputLoan *loan = &c->worker->loan;
    ASSERT(!c->lends_output && outq_has_due(&c->out));
    if (!loan->is_listed) {
        loan->connection = c;
        loan->target = 0;
        list_lender(c->worker);
    }
    ASSERT(loan->connection == c);
    c->lends_output = true;
    atomic_store_explicit(&loan->state, OUTPUT_LENT, memory_order_release); /* release: with the output (D1) */
}

void connection_reclaim_lent_output(Connection *c)
{
    OutputLoan *loan = &c->worker->loan;
    uint32_t state = OUTPUT_LENT;
    ASSERT(c->lends_output);
    while (!atomic_compare_exchange_strong(&loan->state, &state, OUTPUT_OWN)) {
        ASSERT(state == OUTPUT_TAKEN);
        os_park(&loan->state, OUTPUT_TAKEN, -1);
        state = OUTPUT_LENT;
    }
    c->lends_output = false;
}

void due_hasten(Connection *c)
{
    OutputLoan *loan = &c->worker->loan;
    ASSERT(c->lends_output);
    if (!atomic_exchange(&loan->is_urgent, true)) {
        watch_wake(c->server);
    }
}

/* ---- the watch ---- */

/* Does the log allow the bytes up to the stream position `end` to leave? If not, it is asked to, and then wakes the watch. */
static bool log_releases(Connection *c, uint64_t end, Lsn durable)
{
    if (c->out.consumed + outq_ready_bytes(&c->out, durable) >= end) {
        return true;
    }
    if (connection_swap_signals(c, SIGNAL_DURABLE, 0) != 0) {
        c->log_pending = false;
    }
    atomic_store(&c->wakes_watch, true);
    if (!c->log_pending) {
        connection_await_log(c, outq_last_gate(&c->out));
    }
    return false;
}

/* The session is at work, so unlike fence_lets_out this cannot ask whether its replies are exempt. */
static bool fence_releases(Connection *c, Lsn durable)
{
    return !c->fence.guards_output || c->fence.state == FENCE_DOWN || fence_pass_with(c, durable, NULL) == ST_OK;
}

static void send_due(OutputLoan *loan, Error *err)
{
    Connection *c = loan->connection;
    const bool has_stopped = atomic_load(&c->server->failed) || server_is_deposed(c->server);
    if (has_stopped || c->fd < 0 || c->broken || !outq_has_due(&c->out)) {
        return;
    }
    const Lsn durable = wal_durable(c->server->store);
    const uint64_t ready_end = c->out.consumed + outq_ready_bytes(&c->out, durable);
    /* Otherwise the target stays: a stream of commits would keep the last due reply ahead of the log for ever. */
    if (loan->target <= c->out.consumed || c->out.due <= ready_end) {
        loan->target = c->out.due;
    }
    if (!log_releases(c, loan->target, durable) || !fence_releases(c, durable)) {
        return;
    }
    if (c->unwritable) {
        connection_note_room(c, connection_swap_signals(c, SIGNAL_WRITE, 0));
    }
    connection_write_up_to(c, loan->target, err);
}

/* Takes the outputs whose replies have waited long enough. Returns their workers, chained by `next_taken`. */
static Worker *take_outputs(Server *s, bool is_look)
{
    Worker *taken = NULL;
    mutex_lock(&s->queue_lock);
    for (Worker *w = s->lenders; w != NULL; w = w->loan.next) {
        OutputLoan *loan = &w->loan;
        const bool is_late = atomic_load(&loan->is_urgent) || (is_look && loan->was_seen);
        uint32_t lent = OUTPUT_LENT;
        loan->was_seen |= is_look;
        if (is_late && atomic_compare_exchange_strong(&loan->state, &lent, OUTPUT_TAKEN)) {
            loan->next_taken = taken;
            taken = w;
        }
    }
    mutex_unlock(&s->queue_lock);
    return taken;
}

void due_send_late_replies(Server *s, bool is_look)
{
    Error err;
    err_clear(&err);
    for (Worker *w = take_outputs(s, is_look), *next = NULL; w != NULL; w = next) {
        OutputLoan *loan = &w->loan;
        const Connection *c = loan->connection;
        next = loan->next_taken;
        send_due(loan, &err);
        if (!outq_has_due(&c->out)) {
            due_unlist_lender(w);
        }
        /* Under the lock, because the worker may end as soon as it has its output back, and is freed under the lock. */
        mutex_lock(&s->queue_lock);
        atomic_store(&loan->state, OUTPUT_LENT);
        os_unpark(&loan->state, 1);
        mutex_unlock(&s->queue_lock);
    }
}
