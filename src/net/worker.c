/*
 * net/worker.c: the threads of the server, and who may take new work.
 *
 * Key idea: there are as many seats as statements should compute at once (run_tokens, by default one for each processor). A worker with
 * a seat takes ready connections in batches and runs their statements one after another. Before a wait inside the engine,
 * or once a statement has run for a millisecond, it gives up its seat together with the rest of its batch, and somebody else goes on with
 * them. It never waits to get a seat back: who holds locks should finish, and the kernel shares the processors among the few that
 * run without one. So short statements never stand behind a long one, and a thread is woken only where one is missing.
 * A statement that computes without asking for interrupts cannot give anything up: watch.c takes its seat away.
 *
 *     PARKED --seat--> SEATED --wait, 1 ms, or watch.c--> LOOSE --statement done, seat free--> SEATED
 *        ^             (polls, or runs)                     |
 *        +--------------no seat free------------------------+
 *
 * Invariants (under queue_lock)
 *  K1  seats_taken = number of workers that are SEATED, or on their way to a seat that was taken for them.
 *  K2  (N3) While a seat is free, somebody polls. While the queue is not empty, somebody polls and was woken, or runs seated and
 *      will look at the queue before he polls. call_for_help upholds both after each change.
 *  K3  Only a SEATED worker has a batch: nothing in it would be run while he waits for a seat. So gather runs no statement.
 *  K4  The batch is the worker's own while his seat is SEAT_HELD. While he runs a connection it is SEAT_LENT, and whoever changes that to
 *      SEAT_NONE under queue_lock has both, seat and batch. The worker then looks at his batch no more until he took queue_lock for a new seat.
 *  K5  SEAT_RELIEVED comes from SEAT_LENT and goes back to it within one hold of queue_lock. Whoever set it has the batch, but not the seat.
 */
#include <limits.h>

#include "base/observe/tally.h"
#include "net/server_int.h"
#include "os/crash_watch.h"
#include "os/stack.h"

enum { FOLLOWED_MAX = 4 * EVENTS_MAX }; /* connections that wake each other must not keep a worker from its events */
enum { IDLE_WORKER_US = 20 * 1000 * 1000 }; /* a parked worker ends after so long */

/* Worker.since_us before the clock is read, which the second poll does: most statements end before it. */
enum { SINCE_BEGUN = 0, SINCE_POLLED = -1 };

/* Whom to wake: decided under the lock, done after it. */
typedef struct Help {
    Worker *worker; /* parked; has got a seat */
    bool poller;
    bool start; /* a new worker, for which a seat was taken */
} Help;

static Seat seat_of(const Worker *w)
{
    return atomic_load_explicit(&w->seat, memory_order_relaxed); /* K4: queue_lock orders what belongs to it */
}

/* For a seat that is counted already. */
static void sit_down_locked(Worker *w, Seat seat)
{
    Server *s = w->server;
    ASSERT(s->n_seated < SEATS_MAX && seat_of(w) == SEAT_NONE);
    w->seat_at = s->n_seated;
    s->seated[s->n_seated++] = w;
    atomic_store_explicit(&w->seat, seat, memory_order_release); /* K4 */
}

static Help call_for_help(Server *s)
{
    Help h = {0};
    if (atomic_load_explicit(&s->stopping, memory_order_relaxed)) { /* relaxed: queue_lock orders it */
        return h;
    }
    if (s->polling > 0) {
        h.poller = s->queue_first != NULL && !s->woken;
        s->woken |= h.poller;
    } else if (s->seats_taken < s->seats) {
        s->seats_taken++;
        h.worker = s->idle_workers;
        h.start = h.worker == NULL;
        if (h.worker != NULL) {
            s->idle_workers = h.worker->next_idle;
            sit_down_locked(h.worker, SEAT_HELD);
            atomic_store_explicit(&h.worker->parked, 0, memory_order_relaxed); /* relaxed: queue_lock orders it */
        }
    }
    if (h.poller || h.worker != NULL || h.start) {
        atomic_fetch_add_explicit(&s->helping, 1,
                                  memory_order_relaxed); /* relaxed: queue_lock orders it before `stopping` */
    }
    return h;
}

static void start_worker(Server *s);

/* Whoever is in here may be a thread of the engine: workers_stop waits for it. */
static void send_help(Server *s, Help h)
{
    if (h.poller) {
        net_poller_wake(&s->poller);
    } else if (h.worker != NULL) {
        os_unpark(&h.worker->parked, 1);
    } else if (h.start) {
        start_worker(s);
    } else {
        return;
    }
    atomic_fetch_sub_explicit(&s->helping, 1, memory_order_release); /* the last touch: the server may be gone now */
}

/* ---- batches and the queue ---- */

void batch_add(Worker *w, Connection *c)
{
    ASSERT(seat_of(w) == SEAT_HELD);
    c->next = NULL;
    if (w->last != NULL) {
        w->last->next = c;
    } else {
        w->first = c;
    }
    w->last = c;
}

Connection *batch_take(Worker *w)
{
    Connection *c = w->first;
    if (c != NULL) {
        w->first = c->next;
        w->last = w->first == NULL ? NULL : w->last;
    }
    return c;
}

static void queue_append_locked(Server *s, Connection *first, Connection *last, uint32_t n)
{
    if (s->queue_last != NULL) {
        s->queue_last->next = first;
    } else {
        s->queue_first = first;
    }
    s->queue_last = last;
    atomic_fetch_add_explicit(&s->queued, n, memory_order_relaxed); /* a hint for those without the lock */
}

void queue_push(Server *s, Connection *c)
{
    c->next = NULL;
    mutex_lock(&s->queue_lock);
    queue_append_locked(s, c, c, 1);
    Help h = call_for_help(s);
    mutex_unlock(&s->queue_lock);
    send_help(s, h);
}

void worker_follow(Worker *w, Connection *c)
{
    if (w->n_followers == ARRAY_LEN(w->followers) || w->followed >= FOLLOWED_MAX) {
        queue_push(w->server, c);
        return;
    }
    w->followers[w->n_followers++] = c;
    w->followed++;
}

void worker_queue_followers(Worker *w)
{
    for (uint32_t i = 0; i < w->n_followers; i++) {
        queue_push(w->server, w->followers[i]);
    }
    w->n_followers = 0;
}

/* A fair share of the queue joins the batch. */
static void take_from_queue_locked(Worker *w)
{
    Server *s = w->server;
    uint32_t queued = atomic_load_explicit(&s->queued, memory_order_relaxed);
    uint32_t n = queued / s->seats + 1;
    n = n > EVENTS_MAX ? EVENTS_MAX : n;
    while (n-- > 0 && s->queue_first != NULL) {
        Connection *c = s->queue_first;
        s->queue_first = c->next;
        s->queue_last = s->queue_first == NULL ? NULL : s->queue_last;
        atomic_fetch_sub_explicit(&s->queued, 1, memory_order_relaxed);
        batch_add(w, c);
    }
}

bool worker_is_wanted(const Worker *w)
{
    return w->has_more || atomic_load_explicit(&w->server->queued, memory_order_relaxed) > 0;
}

bool worker_has_batch(const Worker *w)
{
    return w->has_more && seat_of(w) == SEAT_LENT;
}

bool worker_is_alone(Worker *w)
{
    Server *s = w->server;
    if (worker_is_wanted(w) || w->n_followers > 0) {
        return false;
    }
    mutex_lock(&s->queue_lock);
    const bool is_alone = s->polling > 0 && s->polling + (seat_of(w) != SEAT_NONE) == s->seats_taken;
    mutex_unlock(&s->queue_lock);
    return is_alone;
}

/* ---- seats ---- */

/* The caller has set w->seat to SEAT_NONE. */
static void leave_seat_locked(Worker *w)
{
    Server *s = w->server;
    Worker *last = s->seated[--s->n_seated];
    s->seated[w->seat_at] = last;
    last->seat_at = w->seat_at;
    uint32_t n = 0;
    for (const Connection *c = w->first; c != NULL; c = c->next) {
        n++;
    }
    if (n > 0) {
        queue_append_locked(s, w->first, w->last, n);
        w->first = w->last = NULL;
    }
    s->seats_taken--;
}

/* From SEAT_LENT, on which the worker and the watch may fall at once: one of them gets it. */
static bool take_lent_seat(Worker *w, Seat to)
{
    Seat lent = SEAT_LENT;
    /* Acquire and release: the batch belongs to the seat. */
    return atomic_compare_exchange_strong_explicit(&w->seat, &lent, to, memory_order_acq_rel, memory_order_relaxed);
}

static void leave_seat(Worker *w)
{
    Server *s = w->server;
    Help h = {0};
    mutex_lock(&s->queue_lock);
    if (take_lent_seat(w, SEAT_NONE)) {
        leave_seat_locked(w);
        h = call_for_help(s);
    }
    mutex_unlock(&s->queue_lock);
    send_help(s, h);
}

bool workers_watch(Server *s, WorkersSeen *out_seen)
{
    bool quiet = true;
    *out_seen = (WorkersSeen){0};
    mutex_lock(&s->queue_lock);
    for (uint32_t i = s->n_seated; i-- > 0;) { /* downwards: who leaves is replaced by one that was looked at */
        Worker *w = s->seated[i];
        uint32_t runs = atomic_load_explicit(&w->runs, memory_order_relaxed);
        if (runs != w->runs_seen) {
            out_seen->runs += runs - w->runs_seen;
            w->runs_seen = runs;
            quiet = false;
        } else if (take_lent_seat(w, SEAT_NONE)) {
            leave_seat_locked(w);
            quiet = false;
        }
    }
    quiet &= s->polling == s->seats_taken;
    out_seen->at_work = s->seats_taken > s->polling ? s->seats_taken - s->polling : 0;
    Help h = call_for_help(s);
    mutex_unlock(&s->queue_lock);
    send_help(s, h);
    return quiet;
}

/* During a run: what was taken may be taken away again. */
static bool take_free_seat(Worker *w)
{
    Server *s = w->server;
    mutex_lock(&s->queue_lock);
    bool taken = s->seats_taken < s->seats;
    if (taken) {
        s->seats_taken++;
        w->has_more = false;
        atomic_fetch_add_explicit(&w->runs, 1, memory_order_relaxed); /* not seen by the watch before */
        sit_down_locked(w, SEAT_LENT);
    }
    mutex_unlock(&s->queue_lock);
    return taken;
}

void worker_statement_begin(Worker *w)
{
    w->timed = true;
    w->since_us = SINCE_BEGUN;
}

void worker_statement_end(Worker *w)
{
    w->timed = false;
}

static WaitEvent wait_event_of(const Connection *c)
{
    const Tally *tally = c->cx != NULL ? c->cx->tally : NULL;
    /* Relaxed: ctx_wait_begin has just stored it. */
    return tally != NULL ? atomic_load_explicit(&tally->waits_for, memory_order_relaxed) : WAIT_NONE;
}

void worker_wait_begin(void *owner)
{
    Connection *c = owner;
    Worker *w = c->worker;
    const WaitEvent event = wait_event_of(c);
    if (event == WAIT_LOCK_ROW || event == WAIT_LOCK_TRANSACTION) {
        throttle_wait_begin(&c->server->throttle, &c->throttle);
    }
    if (c->lends_output && wait_is_for_lock(event)) {
        due_hasten(c);
    }
    if (seat_of(w) != SEAT_NONE) { /* K5 */
        leave_seat(w);
    }
}

void worker_wait_end(void *owner)
{
    Connection *c = owner;
    Worker *w = c->worker;
    atomic_store_explicit(&w->loan.is_urgent, false, memory_order_relaxed); /* relaxed: an early send does no harm */
    if (c->throttle.waits) {
        throttle_wait_end(&c->server->throttle, &c->throttle);
    }
    if (seat_of(w) == SEAT_NONE && take_free_seat(w)) {
        w->since_us = SINCE_POLLED;
    }
}

void worker_poll(void *owner)
{
    Worker *w = ((Connection *)owner)->worker;
    if (seat_of(w) != SEAT_LENT || !w->timed) {
        return;
    }
    if (w->since_us == SINCE_BEGUN) {
        w->since_us = SINCE_POLLED;
        return;
    }
    int64_t now = os_monotonic_us();
    if (w->since_us == SINCE_POLLED) {
        w->since_us = now;
    } else if (now - w->since_us > STATEMENT_SHORT_US) {
        leave_seat(w);
    }
}

/* ---- the loop ---- */

static bool is_wake(const NetEvent *events, unsigned n)
{
    for (unsigned i = 0; i < n; i++) {
        if (events[i].key == NET_WAKE_KEY) {
            return true;
        }
    }
    return false;
}

static void add_event(Worker *w, const NetEvent *e)
{
    Server *s = w->server;
    if (e->key == NET_WAKE_KEY) {
        return;
    }
    if (e->key >> 32 == 0 && ((uint32_t)e->key & LISTENER_KEY) != 0) {
        connection_accept(w, (uint32_t)e->key & ~LISTENER_KEY);
        return;
    }
    uint32_t generation;
    Connection *c = connection_of_key(s, e->key & ~(uint64_t)UPLINK_KEY, &generation);
    uint32_t bits = (e->ready & NET_READ ? SIGNAL_READ : 0u) | (e->ready & NET_WRITE ? SIGNAL_WRITE : 0u) |
                    (e->ready & NET_HANGUP ? SIGNAL_HANGUP : 0u);
    if (UNLIKELY((e->key & UPLINK_KEY) != 0)) {
        bits = (bits & SIGNAL_HANGUP) != 0 ? SIGNAL_UNLINK : SIGNAL_UPLINK;
    }
    if (connection_signal(c, generation, bits)) {
        batch_add(w, c);
    } else if ((bits & SIGNAL_HANGUP) != 0) {
        connection_lost(c, generation);
    }
}

/* After run_tokens has fallen. Releases queue_lock. */
static void give_up_surplus_seat(Worker *w)
{
    Server *s = w->server;
    atomic_store_explicit(&w->seat, SEAT_NONE, memory_order_relaxed); /* relaxed: queue_lock orders it */
    leave_seat_locked(w);
    Help h = call_for_help(s);
    mutex_unlock(&s->queue_lock);
    send_help(s, h);
}

/*
 * The kernel may have taken the next worker off his processor, for milliseconds. If he has begun no connection since our last look,
 * the rest of his batch becomes ours. He keeps his seat, so no thread is woken.
 */
static void relieve_neighbour_locked(Worker *w)
{
    const Server *s = w->server;
    ASSERT(w->first == NULL);
    Worker *other = s->seated[(w->seat_at + 1) % s->n_seated];
    uint32_t runs = atomic_load_explicit(&other->runs, memory_order_relaxed); /* relaxed: a hint */
    if (runs == w->neighbour_runs && take_lent_seat(other, SEAT_RELIEVED)) {
        w->first = other->first;
        w->last = other->last;
        other->first = other->last = NULL;
        atomic_store_explicit(&other->seat, SEAT_LENT, memory_order_release); /* K4 */
    }
    w->neighbour_runs = runs;
}

/* Returns whether the worker has only found a request of the last client, while another worker goes on polling. */
static bool is_lone_request_locked(Worker *w, const NetEvent *events, unsigned n)
{
    Server *s = w->server;
    if (n != 1) {
        return false;
    }
    const bool is_same_client = events[0].key == s->last_key;
    s->last_key = events[0].key;
    return is_same_client && w->first == NULL && s->polling > 0;
}

/* Fills the batch: what is ready now, or, if nothing is queued, what comes next. */
static void gather(Worker *w)
{
    Server *s = w->server;
    NetEvent events[EVENTS_MAX];
    unsigned n = 0;
    w->followed = 0;
    mutex_lock(&s->queue_lock);
    if (UNLIKELY(s->seats_taken > s->seats)) {
        give_up_surplus_seat(w);
        return;
    }
    relieve_neighbour_locked(w);
    bool wait = w->first == NULL && s->queue_first == NULL && !atomic_load_explicit(&s->stopping, memory_order_relaxed);
    s->polling += wait;
    mutex_unlock(&s->queue_lock);
    err_reuse(&w->scratch.err);
    if (net_poller_wait(&s->poller, events, EVENTS_MAX, wait ? -1 : 0, &w->scratch.err, &n) != ST_OK) {
        log_error(s->log, LOG_ERROR, &w->scratch.err, "waiting for connections");
        os_sleep_us(100 * 1000); /* not a busy loop, whatever the reason */
    }
    mutex_lock(&s->queue_lock);
    s->polling -= wait;
    /* One that only looked may have taken the wake-up from the one it was meant for: then nobody is on his way any more. */
    s->woken &= !wait && !is_wake(events, n);
    take_from_queue_locked(w);
    Help h = call_for_help(s);
    const bool wakes_watch = watch_note_work_locked(s, is_lone_request_locked(w, events, n));
    mutex_unlock(&s->queue_lock);
    send_help(s, h);
    if (wakes_watch) {
        watch_wake(s);
    }
    for (unsigned i = 0; i < n; i++) {
        add_event(w, &events[i]);
    }
    batch_io_receive(w);
}

static void unlink_idle_locked(Worker *w)
{
    Worker **at = &w->server->idle_workers;
    while (*at != w) {
        at = &(*at)->next_idle;
    }
    *at = w->next_idle;
}

/* Parks until there is a seat for it. False: the worker is to end. */
static bool get_seat(Worker *w)
{
    Server *s = w->server;
    mutex_lock(&s->queue_lock);
    if (seat_of(w) == SEAT_NONE && s->seats_taken < s->seats) {
        s->seats_taken++;
        sit_down_locked(w, SEAT_HELD);
    }
    if (seat_of(w) == SEAT_HELD || atomic_load_explicit(&s->stopping, memory_order_relaxed)) {
        mutex_unlock(&s->queue_lock);
        return seat_of(w) == SEAT_HELD;
    }
    atomic_store_explicit(&w->parked, 1, memory_order_relaxed);
    w->next_idle = s->idle_workers;
    s->idle_workers = w;
    mutex_unlock(&s->queue_lock);
    int64_t until = os_monotonic_us() + IDLE_WORKER_US;
    while (atomic_load_explicit(&w->parked, memory_order_relaxed) != 0 && os_monotonic_us() < until) {
        os_park(&w->parked, 1, IDLE_WORKER_US);
    }
    mutex_lock(&s->queue_lock);
    if (atomic_load_explicit(&w->parked, memory_order_relaxed) != 0) {
        unlink_idle_locked(w);
    }
    mutex_unlock(&s->queue_lock);
    return seat_of(w) == SEAT_HELD;
}

static bool take_seat_back(Worker *w)
{
    if (take_lent_seat(w, SEAT_HELD)) {
        return true;
    }
    if (seat_of(w) == SEAT_NONE) {
        return false;
    }
    mutex_lock(&w->server->queue_lock); /* K5 */
    bool taken = take_lent_seat(w, SEAT_HELD);
    mutex_unlock(&w->server->queue_lock);
    return taken;
}

/* Runs one connection; meanwhile the rest of the batch can be taken away, with the seat. */
static void run_lent(Worker *w, Connection *c)
{
    w->has_more = w->first != NULL;
    atomic_fetch_add_explicit(&w->runs, 1, memory_order_relaxed);     /* for the watch */
    atomic_store_explicit(&w->seat, SEAT_LENT, memory_order_release); /* K4 */
    connection_run(w, c);
    if (UNLIKELY(w->loan.is_listed)) {
        due_unlist_lender(w);
    }
    os_stack_release();
    if (!take_seat_back(w)) {
        worker_queue_followers(w);
    }
    for (uint32_t i = 0; i < w->n_followers; i++) {
        batch_add(w, w->followers[i]);
    }
    w->n_followers = 0;
}

/* Before he ends: Server.seated names only those who are there. */
static void get_up(Worker *w)
{
    mutex_lock(&w->server->queue_lock);
    if (atomic_exchange_explicit(&w->seat, SEAT_NONE, memory_order_acq_rel) != SEAT_NONE) {
        leave_seat_locked(w);
    }
    mutex_unlock(&w->server->queue_lock);
}

static void worker_main(void *arg)
{
    Worker *w = arg;
    Server *s = w->server;
    watched_work_serve_clients();
    while (!atomic_load_explicit(&s->stopping, memory_order_acquire) && get_seat(w)) {
        while (seat_of(w) == SEAT_HELD && !atomic_load_explicit(&s->stopping, memory_order_acquire)) {
            if (w->first == NULL) {
                gather(w);
            }
            batch_io_send(w);
            Connection *c = batch_take(w);
            if (c != NULL) {
                run_lent(w, c);
            }
        }
    }
    get_up(w);
    arena_done(&w->scratch.arena);
    strbuf_done(&w->scratch.text);
    atomic_store_explicit(&w->ended, true, memory_order_release); /* the clock joins it */
}

/* ---- start and stop ---- */

static Status make_worker(Server *s, Error *err)
{
    Worker *w = mem_alloc0(&s->budget, sizeof *w);
    if (w == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    w->server = s;
    err_clear(&w->scratch.err);
    strbuf_init(&w->scratch.text, &s->budget);
    arena_init(&w->scratch.arena, &s->budget, 4096);
    /* In the list before it starts: the thread may be joined as soon as it runs. */
    mutex_lock(&s->queue_lock);
    Status st = os_thread_start("net worker", worker_main, w, err, &w->thread);
    if (st == ST_OK) {
        sit_down_locked(w, SEAT_HELD);
        w->next = s->all_workers;
        s->all_workers = w;
        s->worker_count++;
    }
    mutex_unlock(&s->queue_lock);
    if (st != ST_OK) {
        mem_free(&s->budget, w, sizeof *w);
    }
    return st;
}

static void start_worker(Server *s)
{
    Error err;
    err_clear(&err);
    if (make_worker(s, &err) != ST_OK) {
        log_error(s->log, LOG_WARNING, &err, "starting a thread");
        mutex_lock(&s->queue_lock);
        s->seats_taken--; /* workers_check tries again */
        mutex_unlock(&s->queue_lock);
    }
}

static void free_ended_workers(Server *s)
{
    Worker *ended = NULL;
    mutex_lock(&s->queue_lock);
    for (Worker **at = &s->all_workers; *at != NULL;) {
        Worker *w = *at;
        if (atomic_load_explicit(&w->ended, memory_order_acquire)) {
            *at = w->next;
            w->next = ended;
            ended = w;
            s->worker_count--;
        } else {
            at = &w->next;
        }
    }
    mutex_unlock(&s->queue_lock);
    while (ended != NULL) {
        Worker *next = ended->next;
        os_thread_join(ended->thread);
        mem_free(&s->budget, ended, sizeof *ended);
        ended = next;
    }
}

void workers_check(Server *s)
{
    free_ended_workers(s);
    mutex_lock(&s->queue_lock);
    Help h = call_for_help(s);
    mutex_unlock(&s->queue_lock);
    send_help(s, h);
}

Status worker_listen(Server *s, unsigned listener, Error *err)
{
    return net_poller_add_listener(&s->poller, s->listen.v[listener].fd, LISTENER_KEY | listener, err);
}

Status workers_start(Server *s, Error *err)
{
    for (unsigned i = 0; i < s->listen.n; i++) {
        Status st = worker_listen(s, i, err);
        if (st != ST_OK) {
            return st;
        }
    }
    mutex_lock(&s->queue_lock);
    bool first = s->seats_taken == 0; /* the clock may have been quicker */
    s->seats_taken += first;
    mutex_unlock(&s->queue_lock);
    return first ? make_worker(s, err) : ST_OK;
}

bool workers_exist(Server *s)
{
    mutex_lock(&s->queue_lock);
    /* Acquire pairs with send_help. Read first: who helps may have added a worker before he was done. */
    bool is = atomic_load_explicit(&s->helping, memory_order_acquire) > 0 || s->all_workers != NULL;
    mutex_unlock(&s->queue_lock);
    return is;
}

void workers_stop(Server *s)
{
    mutex_lock(&s->queue_lock);
    atomic_store_explicit(&s->stopping, true, memory_order_release);
    Worker *parked = s->idle_workers;
    s->idle_workers = NULL;
    while (parked != NULL) {
        Worker *next = parked->next_idle;
        atomic_store_explicit(&parked->parked, 0, memory_order_relaxed);
        os_unpark(&parked->parked, 1);
        parked = next;
    }
    mutex_unlock(&s->queue_lock);
    while (workers_exist(s)) { /* each wake-up ends one wait */
        net_poller_wake(&s->poller);
        free_ended_workers(s);
        os_sleep_us(200);
    }
}
