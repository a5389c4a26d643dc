/*
 * net/watch.c: takes the seat of a worker whose statement does not give it up.
 *
 * Key idea: a statement hands its seat on when it waits or polls for interrupts, but one value can take seconds to compute, and code that
 * polls too rarely should cost its own client time, not everybody. So a thread looks at the seats every few milliseconds. Who still runs the
 * connection that he ran at the last look loses his seat and the rest of his batch, as if he had polled (worker.c, K4), and goes
 * on without. New connections, short statements, cancel requests and the end of the server therefore always find a worker.
 *
 * The looks also tell how many processors short statements keep busy. Parallel queries leave those alone (os/crew.h).
 *
 * The watch also sends the finished replies that such a statement would hold back (due.c), for which it may be woken between two looks.
 *
 * While one client is alone and a further worker polls, its statements hold up nobody. The watch then looks less often, since each look
 * costs about as much CPU time as a short request. Any other work wakes it.
 *
 * While nobody works the watch sleeps; whoever comes to work next wakes it. It rests only after a second of silence, so that a client
 * that asks every now and then does not cost a wake-up each time.
 */
#include "net/server_int.h"
#include "session/resources/governor.h"

enum { WATCH_EVERY_US = 5 * 1000, LOOKS_UNTIL_REST = 200, LOOKS_UNTIL_SLOW = 10, PERIODS_WHEN_SLOW = 8 };

typedef struct ShortLoad {
    double seats_at_work; /* a mean over the last looks */
    unsigned processors;  /* as the engine was told */
} ShortLoad;

/* A long query has a seat too, for its first millisecond. So a seat counts only while connections run in quick succession. */
static void note_load(Server *s, ShortLoad *load, WorkersSeen seen, unsigned periods)
{
    enum { LOOKS_IN_MEAN = 16, RUNS_MIN = 5 };
    const double least_share = 0.15; /* of a processor, for it to count as busy */
    const double at_work = seen.runs >= RUNS_MIN * periods ? seen.at_work : 0;
    load->seats_at_work += (at_work - load->seats_at_work) * periods / LOOKS_IN_MEAN;
    const unsigned processors = (unsigned)(load->seats_at_work + 1 - least_share);
    if (processors != load->processors) {
        load->processors = processors;
        engine_set_busy_processors(s->engine, processors);
    }
}

/* Under the lock under which workers come to work: none of them is missed. */
static bool may_rest(Server *s)
{
    mutex_lock(&s->queue_lock);
    s->watch_rests = s->polling == s->seats_taken && s->lenders == NULL &&
                     !atomic_load_explicit(&s->stopping, memory_order_relaxed);
    bool rests = s->watch_rests;
    mutex_unlock(&s->queue_lock);
    return rests;
}

/* Returns after how many periods the next look is due. */
static unsigned periods_until_look(Server *s)
{
    mutex_lock(&s->queue_lock);
    s->lone_looks += s->lone_looks < LOOKS_UNTIL_SLOW;
    s->watch_is_slow = s->lone_looks == LOOKS_UNTIL_SLOW && s->lenders == NULL && s->polling > 0;
    const bool is_slow = s->watch_is_slow;
    mutex_unlock(&s->queue_lock);
    return is_slow ? PERIODS_WHEN_SLOW : 1;
}

static void watch_main(void *arg)
{
    Server *s = arg;
    unsigned quiet = 0, periods = 1;
    ShortLoad load = {0};
    int64_t next_look_us = 0;
    while (!atomic_load_explicit(&s->stopping, memory_order_acquire)) {
        uint32_t word = atomic_load_explicit(&s->watch_word, memory_order_acquire);
        const int64_t now_us = os_monotonic_us();
        const bool is_look = now_us >= next_look_us;
        due_send_late_replies(s, is_look);
        if (!is_look) {
            os_park(&s->watch_word, word, next_look_us - now_us);
            continue;
        }
        connections_resume(throttle_tick(&s->throttle));
        WorkersSeen seen;
        quiet = workers_watch(s, &seen) ? quiet + periods : 0;
        note_load(s, &load, seen, periods);
        periods = periods_until_look(s);
        bool rest = quiet >= LOOKS_UNTIL_REST && may_rest(s);
        next_look_us = os_monotonic_us() + WATCH_EVERY_US;
        os_park(&s->watch_word, word, rest ? -1 : (int64_t)periods * WATCH_EVERY_US);
        quiet = rest ? 0 : quiet;
    }
}

void watch_wake(Server *s)
{
    atomic_fetch_add_explicit(&s->watch_word, 1, memory_order_release);
    os_unpark(&s->watch_word, 1);
}

Status watch_start(Server *s, Error *err)
{
    return os_thread_start("net watch", watch_main, s, err, &s->watch);
}

void watch_stop(Server *s)
{
    if (s->watch != NULL) {
        watch_wake(s);
        os_thread_join(s->watch);
    }
}
