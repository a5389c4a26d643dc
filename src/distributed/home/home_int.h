/*
 * distributed/home/home_int.h: what the files of this folder share. README.md has the fields of the requests.
 */
#ifndef RDB_DISTRIBUTED_HOME_HOME_INT_H
#define RDB_DISTRIBUTED_HOME_HOME_INT_H

#include <sys/queue.h>

#include "distributed/home/home.h"
#include "distributed/link/participant_int.h"

/* The first byte of a request of CALL_HOME. */
typedef enum HomeRequest {
    HOME_ADVISORY = 1,
    HOME_NOTIFY = 2,
    HOME_SUBSCRIBE = 3,
    HOME_UNSUBSCRIBE = 4,
    HOME_FETCH = 5,
    HOME_POLL = 6,
    HOME_NOTIFY_PART = 7,
} HomeRequest;

/* The answer to HOME_ADVISORY. */
enum { ADVISORY_IS_DONE = 1u << 0, ADVISORY_HAS_LOCKS = 1u << 1 };

enum {
    HOME_POLL_US = 250 * 1000,
    HOME_FETCH_BYTES = 64 * 1024, /* an answer of this length may have left notifications out */
};

/* ---- in home ---- */

typedef struct HomeService {
    uint64_t epoch; /* random; serial numbers mean nothing to another engine */
    Mutex mutex;    /* RANK_LEAF: all below, and the listeners */
    Cond notified;
    uint64_t last_serial;
    LIST_HEAD(, HomeListener) listeners; /* those that have been notified, the highest serial number first */
    U64Map parts;                        /* by the number of a prepared part: HeldNotifications */
} HomeService;

/* notifications.c */

/*
 * Decodes the notifications of a HOME_NOTIFY_PART request, or with `is_last` of a HOME_NOTIFY request, and holds them in
 * the participant until its transaction ends. The last request reserves their room in the queue.
 */
STATUS notifications_hold(Session *s, WireReader *r, bool is_last);

/* Frees the notifications of all prepared parts, when the engine closes. */
void notifications_drop_all(Engine *e);

/* ---- in the other groups ---- */

/* Of one session. */
typedef struct HomeClient {
    Session *session;
    Channel *watched;         /* its channel to home while it has locks or channels there, else NULL */
    _Atomic bool is_notified; /* home may have notifications for it */
    bool has_locks;           /* of the session */
    bool is_lost;             /* the watched channel has ended */
    bool is_awaited;          /* home_is_awaited */
    bool listens;
    StrBuf fetched;
    WireReader unread;
} HomeClient;

typedef struct HomeClients {
    Engine *engine;
    _Atomic uint32_t interrupts;
    Mutex mutex; /* RANK_SERVER: all below, and changes of HomeClient.watched */
    Cond changed;
    U64Map watched; /* by pid: HomeClient */
    OsThread *watcher;
} HomeClients;

/* watcher.c */

/* Registers the client's channel to home with the watcher, which ends the session if that channel breaks. */
STATUS watcher_add(HomeClient *c, Channel *channel);

/* Unregisters the client from the watcher, if it is registered. */
void watcher_remove(HomeClient *c);

/* Terminates a session whose advisory locks or LISTEN channels in home were lost, and logs that. */
void watcher_end_session(Engine *e, int32_t pid);

#endif
