/*
 * distributed/link/link_int.h: the coordinator's side from inside. README.md has the invariants.
 */
#ifndef RDB_DISTRIBUTED_LINK_LINK_INT_H
#define RDB_DISTRIBUTED_LINK_LINK_INT_H

#include "distributed/link/fragment_run.h"
#include "distributed/link/hooks.h"
#include "distributed/link/session_state.h"
#include "distributed/link/snapshot_scope.h"
#include "distributed/link/temporaries.h"

enum { DIAL_PATIENCE_US = 10 * 1000 * 1000 };

/* ---- links (link.c) ---- */

typedef struct Link Link;

/*
 *           link_send            link_await, or the next use of the link
 *     IDLE -----------> UNDERWAY ------+----> ANSWERED ---- link_read ----> IDLE
 *                                      +----> UNDELIVERED: the channel was stale, and the request may be sent again
 *                                      `----> LOST
 */
typedef enum RequestState {
    REQUEST_IDLE,
    REQUEST_UNDERWAY,
    REQUEST_ANSWERED,
    REQUEST_UNDELIVERED,
    REQUEST_LOST
} RequestState;

typedef struct Request {
    Link *link;
    RequestState state;
    StrBuf answer;
    unsigned flags; /* of the answer */
    /* What errors name; `rel` may be NULL. */
    const CatRelation *rel;
    uint32_t shard;
} Request;

/* Whether a participant has the snapshot of a transaction above READ COMMITTED. */
typedef enum LinkSnapshot {
    SNAPSHOT_NONE,
    SNAPSHOT_DUE, /* it gets Coordinator.snapshot with the next request */
    SNAPSHOT_TAKEN,
} LinkSnapshot;

/* For each savepoint of a participant, the number of the coordinator's innermost one when it was made. */
typedef VEC(uint32_t) LinkSavepoints;

/* A session's connection to one other Raft group. It outlives its channels. */
struct Link {
    Session *session;
    GroupId group;

    /* Of the channel: */
    Channel *channel;    /* NULL = none */
    uint64_t id;         /* by which a cancel request finds the participant */
    uint64_t n_requests; /* 0: the participant has not been greeted */
    uint64_t settings_serial, temporaries_digest, shown;
    uint64_t definitions; /* ITEM_DEFINITIONS when this engine last confirmed its lead for it; 0 = never */
    FragmentSlots slots;
    StrBuf steps; /* that go with the next message */
    StrBuf inbox;

    /* Of the request that is underway: */
    bool awaits_answer;
    Request *request; /* NULL: the answer is dropped */
    bool is_told;     /* a request whose answer is dropped is cancelled first, unless this is set */
    bool may_repeat;  /* it may be sent again if the channel turns out to be stale */
    bool is_held;     /* a switchover holds it back; the participant closes the channel afterwards */
    bool is_undoing;  /* it is a rollback that frees row locks */

    /* Of the transaction: */
    bool is_joined;
    uint64_t joins; /* rises whenever a participant joins */
    bool is_used;   /* for more than a snapshot */
    bool may_have_written, has_called_to_write, has_deferred, has_reads;
    bool is_spoiled;        /* K3: a request has failed, and the link refuses work until a rollback */
    bool is_lost;           /* K4: the transaction has lost its channel, and cannot use another */
    const Request *spoiler; /* the last request whose failure set `is_spoiled`; NULL: it is gone */
    LinkSnapshot snapshot;
    LinkSavepoints savepoints;
};

/* How the transaction's snapshot came about, above READ COMMITTED. */
typedef enum Sharing { SHARING_NONE, SHARING_AGREED, SHARING_IMPORTED, SHARING_SINGLE } Sharing;

typedef enum Confirmed { CONFIRMED_NOTHING, CONFIRMED_STATEMENT, CONFIRMED_TRANSACTION } Confirmed;

typedef struct RemoteView RemoteView;

typedef struct ViewHold {
    const void *owner;
    RemoteView *view;
} ViewHold;

typedef struct Coordinator {
    U64Map by_group; /* Link */
    VEC(Link *) links;
    SettingsHistory settings;
    Temporaries temporaries;
    SnapshotScope scope;
    FragmentSlots own_slots;
    FragmentPlans own_plans;
    FragmentSlots called_slots; /* the statements of callbacks */
    FragmentPlans called_plans;
    const void *replans; /* this owner of a view plans again after ST_RETRY, as a portal does */
    uint64_t n_callbacks;
    const struct ObservedCall *observed; /* call/call.h; NULL = none */
    U64Map call_keys;                    /* call/choose.c */
    struct HomeClient *home;             /* home/home.h; NULL in home, and until it is needed */
    uint32_t last_id;                    /* of views and runs */

    /* Of the transaction: */
    VEC(ViewHold) holds;
    uint32_t last_command; /* the highest that a participant has used */
    Sharing sharing;
    Ts snapshot;       /* TS_NONE under SHARING_SINGLE */
    GroupList asked;   /* the groups asked for `snapshot`; under SHARING_SINGLE the one group, once it is known */
    GroupList unasked; /* members that were left out of that round, and have not joined since */
    const Portal *last_of_batch; /* session_foresee_batch; only compared */
    Confirmed confirmed;         /* confirm.h */
    struct {
        GroupId group; /* 0: this is no partial read */
        uint64_t fingerprint;
    } partial; /* distributed/partial_read.h */
    bool has_exported;
    bool is_committed; /* by the only participant, together with its run */
} Coordinator;

static inline uint32_t coordinator_new_id(Coordinator *co)
{
    co->last_id = co->last_id == UINT32_MAX ? 1 : co->last_id + 1;
    return co->last_id;
}

STATUS coordinator_get(Session *s, Coordinator **out_coordinator);
/* Dials nobody. 0A000 in a participant. */
STATUS link_get(Session *s, GroupId group, Link **out_link);
void link_free(Link *link);
/* The participant has left the transaction. */
void link_left(Link *link);

void request_init(Request *r, Link *link);
/* An answer that is still to come will be dropped. */
void request_done(Request *r);

/* Takes the answer that is underway, if any. It fails only for an interrupt. */
STATUS link_drain(Link *link);
/* The same, and has a channel afterwards. The caller may then add to link->steps, and must call link_send. */
STATUS link_ready(Request *r, int64_t patience_us);

enum {
    SEND_JOINS = 1u << 0,     /* it needs the transaction there */
    SEND_USES = 1u << 1,      /* and reads or writes in it */
    SEND_MAY_WRITE = 1u << 2, /* count the participant as a writer until its answer tells */
    SEND_ONCE = 1u << 3,      /* it may have an effect that the loss of the channel does not undo */
    SEND_TELLS = 1u << 4,     /* its answer is dropped */
    SEND_SERVES = 1u << 5,    /* it may have callbacks, so the caller goes on with callbacks_serve */
};
/* SEND_SERVES, or 0 if the active format has no callbacks. */
unsigned link_serving(const Session *s);
/* Sends at most WIRE_PARTS_MAX - 1 parts, which are the steps of the request. A failure shows in its state. */
void link_send(Request *r, unsigned how, const Str *parts, unsigned n_parts);
/* Sends link->steps. With `is_answered`, link_drain then waits until they are done. */
void link_flush(Link *link, bool is_answered);
/* Waits until the request is ANSWERED or UNDELIVERED. After an interrupt it is still underway. */
STATUS link_await(Request *r);
/* Asks the participant to end the request that is underway. Its answer still comes, unless the channel has to be closed. */
void link_cancel(Link *link);
/* Of an ANSWERED request: passes its notices and notifications on, and gives its other items. They point into r->answer. */
STATUS link_read(Request *r, WireReader *out_items);
/* The same for an answer that is bytes or an error. */
STATUS link_read_bytes(Request *r, Str *out_bytes);
/* Records 08006 for a request that cannot be served, with this detail. */
Status link_refuse(const Request *r, const char *detail);

/* What a callback sets aside. Nested requests begin with no savepoints. */
typedef struct LinkLevel {
    LinkSavepoints savepoints;
} LinkLevel;
/* As link_drain, but a callback may come instead. The link is then free for nested requests until link_resume. */
STATUS link_await_callback(Request *r, StrBuf *io_message, LinkLevel *out_outer, bool *out_is_callback);
/* Takes what a callback has in common with an answer. */
STATUS link_read_callback(Link *link, WireReader *r);
/* Sends the items of the reply. With none (p NULL) it closes the channel, and the request is lost. */
void link_resume(Request *r, const LinkLevel *outer, Str reply);
/* Takes the participant to have the session's settings as they are now. */
void link_skip_settings(Link *link);

/*
 * Between quiet_begin and quiet_end, the session's error is saved and interrupts are masked. Errors that arise
 * meanwhile are dropped.
 */
typedef struct Quiet {
    Error err;
    Error *outer;
    uint32_t masked;
} Quiet;
void quiet_begin(Session *s, Quiet *q);
void quiet_end(Session *s, const Quiet *q);

/* ---- calls (calls.c, ask.c) ---- */

typedef struct Broadcast {
    const GroupList *groups; /* the session's own is left out */
    const GroupList *needed; /* a group outside this list is skipped if it is down; NULL = all are needed */
    unsigned how;
    Str parts[2];
    bool writes;
    Status (*take)(void *arg, Link *link, Str answer); /* may be NULL */
    void *arg;
} Broadcast;
/* One request to several groups at a time. Returns the first failure. */
STATUS link_broadcast(Session *s, const Broadcast *b);

void link_put_hello(StrBuf *out, uint64_t id, GroupId here, int32_t pid, Oid database);
/* links->dial, also for an engine without links. */
STATUS link_dial(Ctx *cx, Engine *e, GroupId group, int64_t patience_us, Channel **out_channel);
/* The same, but first tries the channels that sessions have left. The result is as good as a new one. */
STATUS link_dial_or_reuse(Ctx *cx, Engine *e, GroupId group, int64_t patience_us, Channel **out_channel);
/*
 * Ends the channel's participant, which must have no answer outstanding. Takes the channel over, to keep it for reuse.
 */
void link_keep_spare(Ctx *cx, Engine *e, GroupId group, Channel *c);
/* Cancels request number `request` of the participant with this id. *out_found false: there is no such participant. */
STATUS ask_cancel(Ctx *cx, Engine *e, GroupId group, uint64_t id, uint64_t request, bool *out_found);

/* ---- transactions (transaction.c) ---- */

/* Adds the steps that bring the participant into the transaction, its snapshot and its innermost savepoint. */
void link_join(Link *link, bool uses);
STATUS link_refuse_spoiled(const Link *link); /* K3: reports the failed request's error if it is unread, else 25P02 */

/* Is the portal a client's, and all that its transaction does, so that a participant may commit for it? */
bool link_is_whole_transaction(const Session *s, const Portal *portal);
bool link_is_transaction_empty(const Session *s); /* has it nothing to commit so far, in any group? */
/* Waits for a request that may commit, and serves its callbacks. 08007 if it is lost. */
STATUS link_await_commit(Request *r);

/* ---- views (views.c) and runs (runs.c) ---- */

/* How one execution of a statement sees the other groups. */
struct RemoteView {
    ExecRemote ops;
    Session *session;
    uint32_t references;
    uint32_t id;        /* VIEW_OF_TRANSACTION, or the name of its snapshot in the participants */
    TxnView local;      /* the coordinator's own view */
    TxnNewerRows newer; /* TXN_NEWER_HIDDEN, but for some frames above READ COMMITTED */
    GroupList shared;   /* these are to read at local.snapshot; any other group takes its own */
    bool is_open;       /* all members were asked, for the functions that the statement calls */
    bool has_one_run;   /* in each group */
    bool may_commit;    /* its only run may commit the transaction */
    bool confirms;      /* its only run may confirm the answer to the client */
    ShardUse shards;    /* which the statement has locked here */
    uint32_t n_kept;
    struct ViewKept {
        Link *link;
        uint64_t joins; /* Link.joins when the participant began to keep the view */
    } kept[GROUPS_MAX];
};

/* Before the transaction uses these groups: brings those that it has not asked into its snapshot, or fails (K10). */
STATUS snapshot_cover(Session *s, const GroupList *groups);

void view_release(RemoteView *v);
void views_release_all(Session *s);
/*
 * To be called before a run starts in the request's group. Fails if that group cannot read under the view.
 * *out_snapshot 0: the participant takes its own snapshot.
 */
STATUS view_admit(RemoteView *v, const Request *r, Ts *out_snapshot);
/* After the start has been sent. */
void view_note_start(RemoteView *v, Link *link);

extern const ExecRemote RUN_OPS; /* `arg` is to be a RemoteView */

/* The groups import the coordinator's `snapshot`, if a session of its group has exported it there. */
STATUS snapshot_import_into(Session *s, const GroupList *groups, const GroupList *needed);
/* For the query of a partial read: leaves only its group in the reach. 40001 if the plan is not the exporter's. */
STATUS partial_read_narrow(Session *s, const Plan *p, RemoteReach *io_reach);

#endif
