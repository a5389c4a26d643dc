/*
 * os/crash_watch.c: see crash_watch.h.
 *
 * A crash ends the process, so the list of watches belongs to the process. The file is written by plain system calls, as a
 * Vfs allocates memory.
 */
#include "os/crash_watch.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/guard.h"
#include "base/map.h"
#include "os/thread.h"

#define CRASHES_FILE "/rustdb.crashes"

enum { CRASHES_TO_PAUSE = 2, LINE_BYTES = 128, LOCK_TRIES = 1000, LOCK_PAUSE_US = 1000 };

typedef enum Event { EVENT_BLAMED = 'B', EVENT_NO_SUSPECT = 'N', EVENT_FORGOTTEN = 'F' } Event;

typedef struct Suspect {
    BackgroundKey key;
    int64_t crashed_us;
    unsigned n_crashes; /* 0 = forgotten */
    bool has_ended;     /* a run, since the watch was opened */
} Suspect;

struct CrashWatch {
    char path[PATH_MAX + sizeof CRASHES_FILE]; /* "" = none; never changes */
    CrashWatch *next;
    unsigned n_users;
    _Atomic bool pauses_all;
    uint32_t paused_kinds; /* a bit for each */
    Budget budget;
    VEC(Suspect) suspects; /* by key */
    LIST_HEAD(, WatchedWork) running;
};

/* Guards the list and all in it. It is no Mutex, because a crashing thread takes it whatever else it holds. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static CrashWatch *watches;

static WatchedWork for_clients;
static thread_local WatchedWork *current;

/* ---- suspects ---- */

static bool comes_before(BackgroundKey a, BackgroundKey b)
{
    return a.kind != b.kind           ? a.kind < b.kind
           : a.group != b.group       ? a.group < b.group
           : a.database != b.database ? a.database < b.database
                                      : a.id < b.id;
}

static size_t place_locked(const CrashWatch *w, BackgroundKey key)
{
    size_t low = 0;
    for (size_t high = w->suspects.n; low < high;) {
        const size_t middle = low + (high - low) / 2;
        if (comes_before(w->suspects.v[middle].key, key)) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static Suspect *find_locked(const CrashWatch *w, BackgroundKey key)
{
    const size_t at = place_locked(w, key);
    return at < w->suspects.n && !comes_before(key, w->suspects.v[at].key) ? &w->suspects.v[at] : NULL;
}

/* NULL = no memory. */
static Suspect *add_locked(CrashWatch *w, BackgroundKey key)
{
    const size_t at = place_locked(w, key);
    if (!VEC_RESERVE(&w->suspects, 1)) {
        return NULL;
    }
    Suspect *s = &w->suspects.v[at];
    memmove(s + 1, s, (w->suspects.n++ - at) * sizeof *s);
    *s = (Suspect){.key = key};
    return s;
}

/* The lines of one crash have one time. False: no memory. */
static bool apply_locked(CrashWatch *w, char event, int64_t time_us, BackgroundKey key)
{
    Suspect *s = find_locked(w, key);
    if (event == EVENT_BLAMED) {
        s = s != NULL ? s : add_locked(w, key);
        if (s == NULL) {
            return false;
        }
        s->n_crashes += s->crashed_us != time_us;
        s->crashed_us = time_us;
    } else if (event == EVENT_FORGOTTEN && s != NULL) {
        s->n_crashes = 0;
    }
    for (size_t i = 0; event == EVENT_NO_SUSPECT && i < w->suspects.n; i++) {
        s = &w->suspects.v[i];
        s->n_crashes = s->n_crashes < CRASHES_TO_PAUSE && s->crashed_us != time_us ? 0 : s->n_crashes;
    }
    return true;
}

/* ---- the file ---- */

/* The line begins with a line feed too, in case a full disk has cut the one before. False: see errno. */
static bool append(const CrashWatch *w, Event event, int64_t time_us, BackgroundKey key)
{
    char line[LINE_BYTES];
    const int len = snprintf(line, sizeof line, "\n%c %" PRId64 " %u %u %u %" PRId64 "\n", (char)event, time_us,
                             (unsigned)key.kind, key.group, key.database, key.id);
    const int fd = open(w->path, O_WRONLY | O_APPEND | O_CLOEXEC | (event != EVENT_NO_SUSPECT ? O_CREAT : 0), 0600);
    if (fd < 0) {
        return false;
    }
    const bool is_written = write(fd, line, (size_t)len) == len && fdatasync(fd) == 0;
    const int error = is_written ? 0 : errno;
    (void)close(fd);
    errno = error;
    return is_written;
}

static bool parse(const char *line, int64_t *out_time_us, BackgroundKey *out_key)
{
    enum { TIME, KIND, GROUP, DATABASE, ID, NUMBERS };
    int64_t v[NUMBERS];
    const char *at = line + (line[0] != '\0');
    for (unsigned i = 0; i < NUMBERS; i++) {
        char *end = NULL;
        v[i] = strtoll(at, &end, 10);
        if (end == at) {
            return false;
        }
        at = end;
    }
    *out_time_us = v[TIME];
    *out_key = (BackgroundKey){(BackgroundKind)v[KIND], (uint32_t)v[GROUP], (uint32_t)v[DATABASE], v[ID]};
    return *at == '\n' && v[TIME] > 0 && v[KIND] >= 0 && v[KIND] < BACKGROUND_KINDS;
}

/* A file that cannot be read does not keep the server from starting. False: no memory. */
static bool load_locked(CrashWatch *w)
{
    char line[LINE_BYTES];
    bool has_memory = true;
    FILE *file = fopen(w->path, "re");
    if (file == NULL) {
        return true;
    }
    /* NOLINTNEXTLINE(clang-analyzer-unix.BlockInCriticalSection): the file is short, and is read once. */
    while (has_memory && fgets(line, sizeof line, file) != NULL) {
        BackgroundKey key;
        int64_t time_us = 0;
        has_memory = !parse(line, &time_us, &key) || apply_locked(w, line[0], time_us, key);
    }
    (void)fclose(file);
    return has_memory;
}

static void note_clean_stop_locked(const CrashWatch *w)
{
    size_t n_left = 0;
    for (size_t i = 0; i < w->suspects.n; i++) {
        const Suspect *s = &w->suspects.v[i];
        const bool is_cleared = s->n_crashes < CRASHES_TO_PAUSE && s->has_ended;
        n_left += s->n_crashes > 0 && !(is_cleared && append(w, EVENT_FORGOTTEN, os_wall_us(), s->key));
    }
    if (n_left == 0 && w->suspects.n > 0) {
        (void)unlink(w->path);
    }
}

/* ---- a crash ---- */

static int64_t time_of_crash(void)
{
    static _Atomic int64_t first_us;
    int64_t none = 0;
    (void)atomic_compare_exchange_strong(&first_us, &none, os_wall_us());
    return atomic_load(&first_us);
}

/* The crashing thread itself may hold the lock. */
static bool try_lock(void)
{
    for (unsigned i = 0; i < LOCK_TRIES; i++) {
        if (pthread_mutex_trylock(&lock) == 0) {
            return true;
        }
        (void)usleep(LOCK_PAUSE_US);
    }
    return false;
}

static void blame_locked(const CrashWatch *w, const WatchedWork *first)
{
    bool has_suspect = false;
    for (const WatchedWork *work = first; work != NULL; work = LIST_NEXT(work, in_watch)) {
        if (!atomic_load(&work->is_idle)) {
            (void)append(w, EVENT_BLAMED, time_of_crash(), work->key);
            has_suspect = true;
        }
    }
    if (!has_suspect) {
        (void)append(w, EVENT_NO_SUSPECT, time_of_crash(), (BackgroundKey){0});
    }
}

void crash_watch_record(bool is_from_outside)
{
    const WatchedWork *own = is_from_outside ? NULL : current;
    if (own != NULL && own != &for_clients) {
        (void)append(own->watch, EVENT_BLAMED, time_of_crash(), own->key);
    } else if (try_lock()) {
        for (const CrashWatch *w = watches; w != NULL; w = w->next) {
            blame_locked(w, own == NULL ? LIST_FIRST(&w->running) : NULL);
        }
        pthread_mutex_unlock(&lock);
    }
}

static void record_assertion(void)
{
    crash_watch_record(false);
}

/* ---- the watch ---- */

static void watch_free(CrashWatch *w)
{
    VEC_DONE(&w->suspects);
    budget_done(&w->budget);
    free(w);
}

/* NULL = no memory. */
static CrashWatch *watch_of_locked(const char *path)
{
    for (CrashWatch *w = watches; w != NULL && path[0] != '\0'; w = w->next) {
        if (strcmp(w->path, path) == 0) {
            return w;
        }
    }
    CrashWatch *w = calloc(1, sizeof *w); /* it may outlive the engine that opens it */
    if (w == NULL) {
        return NULL;
    }
    (void)snprintf(w->path, sizeof w->path, "%s", path);
    budget_init(&w->budget, "crash watch", NULL, 0, 0);
    w->suspects.budget = &w->budget;
    if (!load_locked(w)) {
        watch_free(w);
        return NULL;
    }
    w->next = watches;
    watches = w;
    return w;
}

Status crash_watch_open(const char *directory, bool pauses_all, Error *err, CrashWatch **out_watch)
{
    char resolved[PATH_MAX], path[sizeof watches->path] = "";
    if (realpath(directory, resolved) != NULL) {
        (void)snprintf(path, sizeof path, "%s" CRASHES_FILE, resolved);
    }
    guard_before_abort(record_assertion); /* the library has no signal handler */
    pthread_mutex_lock(&lock);
    CrashWatch *w = watch_of_locked(path);
    if (w != NULL) {
        w->n_users++;
        atomic_store(&w->pauses_all, pauses_all || crash_watch_pauses_all(w));
        *out_watch = w;
    }
    pthread_mutex_unlock(&lock);
    return w != NULL ? ST_OK : err_set(err, ST_OUT_OF_MEMORY, NULL);
}

void crash_watch_close(CrashWatch *watch, bool is_clean_stop)
{
    pthread_mutex_lock(&lock);
    if (watch != NULL && --watch->n_users == 0) {
        CrashWatch **link = &watches;
        ASSERT(LIST_EMPTY(&watch->running));
        while (*link != watch) {
            link = &(*link)->next;
        }
        *link = watch->next;
        if (is_clean_stop) {
            note_clean_stop_locked(watch);
        }
        watch_free(watch);
    }
    pthread_mutex_unlock(&lock);
}

void crash_watch_pause_kind(CrashWatch *watch, BackgroundKind kind)
{
    pthread_mutex_lock(&lock);
    watch->paused_kinds |= 1U << kind;
    pthread_mutex_unlock(&lock);
}

bool crash_watch_pauses_all(const CrashWatch *watch)
{
    return atomic_load(&watch->pauses_all);
}

bool crash_watch_is_paused(const CrashWatch *watch, BackgroundKey key)
{
    pthread_mutex_lock(&lock);
    const Suspect *s = find_locked(watch, key);
    const bool is_paused =
        (s != NULL && s->n_crashes >= CRASHES_TO_PAUSE) || (watch->paused_kinds >> key.kind & 1) != 0;
    pthread_mutex_unlock(&lock);
    return is_paused || crash_watch_pauses_all(watch);
}

bool crash_watch_next_paused(const CrashWatch *watch, const BackgroundKey *after, PausedWork *out_work)
{
    pthread_mutex_lock(&lock);
    size_t at = after != NULL ? place_locked(watch, *after) + (find_locked(watch, *after) != NULL) : 0;
    while (at < watch->suspects.n && watch->suspects.v[at].n_crashes < CRASHES_TO_PAUSE) {
        at++;
    }
    const bool is_found = at < watch->suspects.n;
    if (is_found) {
        *out_work = (PausedWork){watch->suspects.v[at].key, watch->suspects.v[at].crashed_us};
    }
    pthread_mutex_unlock(&lock);
    return is_found;
}

Status crash_watch_resume(CrashWatch *watch, BackgroundKey key, Error *err)
{
    if (!append(watch, EVENT_FORGOTTEN, os_wall_us(), key)) {
        return err_set(err, errno == ENOSPC ? ST_DISK_FULL : ST_IO_ERROR, "could not write to file \"%s\"",
                       watch->path);
    }
    pthread_mutex_lock(&lock);
    (void)apply_locked(watch, EVENT_FORGOTTEN, 0, key);
    pthread_mutex_unlock(&lock);
    return ST_OK;
}

/* ---- what threads do ---- */

void watched_work_begin(WatchedWork *work, CrashWatch *watch, BackgroundKey key)
{
    ASSERT(current == NULL);
    pthread_mutex_lock(&lock);
    *work = (WatchedWork){.watch = watch, .key = key};
    LIST_INSERT_HEAD(&watch->running, work, in_watch);
    current = work;
    pthread_mutex_unlock(&lock);
}

void watched_work_end(WatchedWork *work)
{
    ASSERT(current == work);
    pthread_mutex_lock(&lock);
    LIST_REMOVE(work, in_watch);
    Suspect *s = find_locked(work->watch, work->key);
    if (s != NULL && !crash_watch_pauses_all(work->watch)) {
        s->has_ended = true;
    }
    current = NULL;
    pthread_mutex_unlock(&lock);
}

void watched_work_set_idle(bool is_idle)
{
    if (current != NULL) {
        atomic_store_explicit(&current->is_idle, is_idle, memory_order_relaxed); /* relaxed: it publishes nothing */
    }
}

void watched_work_serve_clients(void)
{
    current = &for_clients;
}

WatchedWork *watched_work_current(void)
{
    return current;
}

void watched_work_adopt(WatchedWork *work)
{
    current = work;
}
