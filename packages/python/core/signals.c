/*
 * signals.c: calls of the library without the GIL, and the signal handlers that run in the middle of them.
 *
 * Python runs handlers only on its main thread, and only when that thread asks. So a ticker has each call that is under
 * way come back to us (rdb_request_poll). A handler that raises cancels the statement; one that returns does not.
 */
#include "core.h"

#include <pthread.h>
#include <signal.h>
#include <unistd.h>

enum { TICK_US = 50 * 1000, IDLE_TICKS_MAX = 20 };

thread_local Session *calling;

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* Its holder never waits for the GIL. */
static Session *sessions;
static _Atomic bool is_ticking; /* changed with the mutex */

static void lock(void)
{
    pthread_mutex_lock(&mutex);
}

static void unlock(void)
{
    pthread_mutex_unlock(&mutex);
}

/* ---- the ticker ---- */

/* It gives up is_ticking before it looks, so a call that it misses starts another ticker. */
static void *tick(void *Py_UNUSED(arg))
{
    for (int idle_ticks = 0; idle_ticks < IDLE_TICKS_MAX;) {
        usleep(TICK_US);
        lock();
        is_ticking = false;
        idle_ticks++;
        for (Session *s = sessions; s != NULL; s = s->next) {
            if (s->is_in_engine) {
                rdb_request_poll(s->conn);
                idle_ticks = 0;
            }
        }
        is_ticking = idle_ticks < IDLE_TICKS_MAX;
        unlock();
    }
    return NULL;
}

/* If no thread can be had, handlers run after the call. */
static void start_ticker(void)
{
    pthread_t thread;
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    lock();
    if (!is_ticking && pthread_create(&thread, NULL, tick, NULL) == 0) {
        is_ticking = true;
        pthread_detach(thread);
    }
    unlock();
    pthread_sigmask(SIG_SETMASK, &before, NULL);
}

void signals_watch(Session *s)
{
    lock();
    s->next = sessions;
    if (sessions != NULL) {
        sessions->previous = s;
    }
    sessions = s;
    unlock();
}

void signals_forget(Session *s)
{
    lock();
    *(s->previous != NULL ? &s->previous->next : &sessions) = s->next;
    if (s->next != NULL) {
        s->next->previous = s->previous;
    }
    unlock();
}

static void forget_parent(void)
{
    for (; sessions != NULL; sessions = sessions->next) {
        sessions->is_inherited = true;
    }
    is_ticking = false;
    unlock();
}

static void watch_forks(void)
{
    pthread_atfork(lock, unlock, forget_parent);
}

void signals_init(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, watch_forks);
}

/* ---- in the middle of a call ---- */

/*
 * A result that streams outside of a transaction block holds locks of which the program knows nothing. So a statement
 * that waits for a lock runs such a result to its end. If that fails, the result's next fetch raises.
 */
static void finish_a_stream(void)
{
    Session *s = sessions;
    while (s != NULL && !(s->streams_alone && session_try_enter(s))) {
        s = s->next;
    }
    if (s == NULL) {
        return;
    }
    Py_INCREF(&s->head);
    s->streams_alone = false;
    if (IN_ENGINE(s, rdb_set_aside(s->conn)) == RDB_ERROR && PyErr_ExceptionMatches(hooks.DatabaseError)) {
        PyErr_Clear();
    }
    session_leave(s);
    Py_DECREF(&s->head);
}

static void poll_python(int waits_for_lock)
{
    Session *s = calling;
    if (s == NULL) {
        return;
    }
    if (s->raised.type == NULL && (waits_for_lock || gettid() == getpid())) {
        const PyGILState_STATE gil = PyGILState_Ensure();
        calling = NULL;
        if (PyErr_CheckSignals() == 0 && waits_for_lock) {
            finish_a_stream();
        }
        calling = s;
        s->raised = raised_take();
        PyGILState_Release(gil);
    }
    if (s->raised.type != NULL || s->is_closed) {
        rdb_interrupt(s->conn);
    }
}

void engine_begin(Session *s)
{
    s->thread = PyEval_SaveThread();
    calling = s;
    rdb_on_poll(poll_python);
    s->is_in_engine = true;
    if (!is_ticking) {
        start_ticker();
    }
}

int engine_end(Session *s, int answer)
{
    s->is_in_engine = false;
    calling = NULL;
    PyEval_RestoreThread(s->thread);
    if (s->raised.type != NULL) {
        raised_restore(s->raised);
        s->raised = (Raised){0};
        return RDB_ERROR;
    }
    return session_check(s, answer);
}
