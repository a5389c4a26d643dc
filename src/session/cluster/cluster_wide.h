/*
 * session/cluster/cluster_wide.h: how a feature that concerns the whole cluster reaches the other Raft groups, once
 * databases are placed in them. The module `distributed` carries the requests (distributed/wide/README.md).
 *
 * A *service* is a kind of request, with a handler that a participant runs. It sees only the shared catalogs.
 */
#ifndef RDB_SESSION_CLUSTER_CLUSTER_WIDE_H
#define RDB_SESSION_CLUSTER_CLUSTER_WIDE_H

#include "catalog/shard/groups.h"
#include "session/session.h"

/* The numbers are sent. Each service has a row in distributed/wide/calls.c, or an EnginePart that names it. */
typedef enum WideService {
    WIDE_FUNCTION = 1,
    WIDE_ALTER_SYSTEM = 2,
    WIDE_RELOAD = 3,
    WIDE_TOKENS = 4,
    WIDE_ALLOWLIST = 5,
    WIDE_ROLE_SESSIONS = 6,
    WIDE_LAST_LOGINS = 7,
    WIDE_DATABASE_COUNTS = 8,
    WIDE_STATEMENTS = 9,
    WIDE_RESET_STATEMENTS = 10,
    WIDE_SLOT_NAME = 11,
    WIDE_CRON = 12,
    WIDE_SIZES = 13,
    WIDE_NAMED_KEY = 14,
    WIDE_SERVICES
} WideService;

/* Serves one request in a participant, and appends the answer. */
typedef Status WideHandler(Session *s, Str request, StrBuf *answer);

/* What a request does when its group has no leader, or loses it. */
typedef enum WidePatience {
    WIDE_ONCE,    /* It waits for an election. If the answer is lost, it fails with 08006. */
    WIDE_REPEATS, /* It waits for an election, and is sent again if the answer is lost. */
    WIDE_BRIEFLY, /* It waits for a second, and not at all for a group that was down at the last attempt. */
} WidePatience;

typedef struct WideRequest {
    WideService service;
    WidePatience patience;
    Str bytes;
} WideRequest;

/* Distribution.wide. Both functions append the answer to `answer`, which may be NULL. */
typedef struct WideOps {
    /* Sends a request of the engine, which the first superuser serves. Any thread may call it. */
    Status (*ask)(Ctx *cx, Engine *e, GroupId group, const WideRequest *request, StrBuf *answer);
    /* Sends a request to the home group, where it is served with the session's roles and settings. Notices come back. */
    Status (*call_home)(Session *s, const WideRequest *request, StrBuf *answer);
} WideOps;

/* Returns whether the session must leave to the home group what only that has, because its database is placed elsewhere. */
bool session_defers_to_home(const Session *s);

/*
 * Lists the groups, other than the session's own, that own a database, with the home group. The list is empty while no
 * database is placed, in a participant, and on a follower. The session has a transaction.
 */
STATUS wide_other_owners(Ctx *cx, Session *s, GroupList *out_groups);

/* Returns the handler of the EnginePart that names this service, or NULL. */
WideHandler *wide_handler_of_part(const Engine *e, unsigned service);

/* Returns whether `st` says that a group has no leader or has lost it. */
bool wide_is_unreachable(Status st);

/* Sends a request as WideOps.ask does. */
STATUS wide_ask(Ctx *cx, Engine *e, GroupId group, const WideRequest *request, StrBuf *answer);

/* Sends a request as WideOps.ask does, and copies its answer, which must have exactly `size` bytes. */
STATUS wide_ask_fixed(Ctx *cx, Engine *e, GroupId group, const WideRequest *request, void *out_answer, size_t size);

/* Copies the first `size` bytes of a message and advances it. Fails with 08P01 if it is shorter. */
STATUS wide_take(Ctx *cx, Str *io_message, void *out, size_t size);

/* Fails with 08P01 unless `is_valid`. */
STATUS wide_check(Ctx *cx, bool is_valid);

/* Views an object as the bytes of a message. */
#define WIDE_BYTES(object) ((Str){(const char *)&(object), sizeof(object)})

/* ---- the services of this module, which are WideHandlers ---- */

STATUS alter_system_serve(Session *s, Str request, StrBuf *answer);
STATUS reload_serve(Session *s, Str request, StrBuf *answer);
STATUS tokens_serve(Session *s, Str request, StrBuf *answer);
STATUS statement_firewall_serve(Session *s, Str request, StrBuf *answer);
STATUS role_sessions_serve(Session *s, Str request, StrBuf *answer);

#endif
