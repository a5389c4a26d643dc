/*
 * os/crash_watch.h: background work that was running at two crashes in a row does not run again until it is resumed.
 *
 * Terms
 *   crash    a failed assertion or a fatal signal that ends the process. SIGKILL and a power cut are none: they run no code.
 *   watch    what is known of the crashes of one data directory. The engines of a node's groups share it.
 *   suspect  work that a crash was blamed on
 *
 * Key idea: work costs no I/O while all goes well. The crashing thread appends the suspects to the file
 * "rustdb.crashes", and the next start counts them. A thread that does background work blames that alone, and one that
 * serves clients blames nothing. Any other thread, and a signal from outside, blame all work that runs.
 *
 * A first crash is forgotten at a crash that has no suspect, and at a clean stop if the work has run to its end
 * meanwhile.
 *
 * The file has a line "EVENT TIME KIND GROUP DATABASE ID" for each event, all but the first in numbers, so it needs no
 * encryption. Other lines are ignored. It is removed when it has no suspect left. All functions may be called from any
 * thread.
 */
#ifndef RDB_OS_CRASH_WATCH_H
#define RDB_OS_CRASH_WATCH_H

#include <sys/queue.h>

#include "base/ctx.h"

typedef struct CrashWatch CrashWatch;

/* The numbers are stored. */
typedef enum BackgroundKind {
    BACKGROUND_PROJECTION,
    BACKGROUND_JOB,
    BACKGROUND_SUBSCRIPTION,
    BACKGROUND_ANALYZE,
    BACKGROUND_FREEZING, /* of all tables of a group */
    BACKGROUND_KINDS
} BackgroundKind;

typedef struct BackgroundKey {
    BackgroundKind kind;
    uint32_t group, database;
    int64_t id; /* an OID, or the number of a job */
} BackgroundKey;

/* ---- the watch ---- */

/*
 * Opens the watch of a data directory, or shares the one that is open already. If the directory does not exist, crashes
 * are not recorded. `pauses_all` is safe mode, and holds for all who share the watch.
 */
STATUS crash_watch_open(const char *directory, bool pauses_all, Error *err, CrashWatch **out_watch);
/*
 * Drops one user of a watch, which may be NULL. The last user frees it, after recording a clean stop if
 * `is_clean_stop`.
 */
void crash_watch_close(CrashWatch *watch, bool is_clean_stop);

/* Pauses all background work of one kind for as long as the watch lives. */
void crash_watch_pause_kind(CrashWatch *watch, BackgroundKind kind);
/* Returns whether the watch is in safe mode, in which all background work is paused. */
bool crash_watch_pauses_all(const CrashWatch *watch);
/*
 * Returns whether the work must not run: because of its crashes, because its kind is paused, or because of safe mode.
 */
bool crash_watch_is_paused(const CrashWatch *watch, BackgroundKey key);

typedef struct PausedWork {
    BackgroundKey key;
    int64_t crashed_us; /* the last crash, since 1970 */
} PausedWork;

/*
 * Finds the next work that crashes have paused, in the order of the keys. `after` is NULL for the first. Returns false
 * if there is no more.
 */
bool crash_watch_next_paused(const CrashWatch *watch, const BackgroundKey *after, PausedWork *out_work);
/* Durably forgets the crashes of the work. */
STATUS crash_watch_resume(CrashWatch *watch, BackgroundKey key, Error *err);

/* ---- what threads do ---- */

/* Lives on the stack of the thread that does the work. Its fields are private. */
typedef struct WatchedWork {
    CrashWatch *watch;
    BackgroundKey key;
    _Atomic bool is_idle;
    LIST_ENTRY(WatchedWork) in_watch;
} WatchedWork;

/* Records that the calling thread does the work `key` until watched_work_end. Calls do not nest. */
void watched_work_begin(WatchedWork *work, CrashWatch *watch, BackgroundKey key);
/* Records that the calling thread's work has ended without a crash. */
void watched_work_end(WatchedWork *work);
/*
 * Records whether the calling thread's work is waiting for something to do. Another thread's crash is not blamed on
 * idle work.
 */
void watched_work_set_idle(bool is_idle);

/* Records that the calling thread works for clients from now on, so that its crash blames no background work. */
void watched_work_serve_clients(void);
/* Returns the calling thread's work, or NULL, for a helper thread to adopt. */
WatchedWork *watched_work_current(void);
/* Makes `work` the calling thread's work while it helps another thread. It passes NULL afterwards. */
void watched_work_adopt(WatchedWork *work);

/*
 * Appends the suspects of a crash to the file. It is for a thread that is about to end the process, also in a signal
 * handler. A second call for one crash does no harm.
 */
void crash_watch_record(bool is_from_outside);

#endif
