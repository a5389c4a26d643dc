/*
 * distributed/link/link_int.h: the internals of the coordinator's side: links, requests, views and their transaction
 * state. README.md has the invariants.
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
    unsigned flags;                    /* of the answer */
    struct NotifyBatch *notifications; /* those that came ahead of the answer; NULL = none */
    /* The relation and the shard that error messages name. `rel` may be NULL. */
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
    Oid database;        /* of the participant */
    uint64_t n_requests; /* 0: the participant has not been greeted */
    uint64_t settings_serial, temporaries_digest, shown;
    uint64_t definitions; /* ITEM_DEFINITIONS when this engine last confirmed its lead for it; 0 = never */
    FragmentSlots slots;
    StrBuf steps; /* steps that go with the next message */
    StrBuf inbox;

    /* Of the request that is underway: */
    bool awaits_answer;
    Request *request; /* NULL: the answer is dropped */
    bool is_told;     /* do not cancel the request although its answer is dropped */
    bool may_repeat;  /* it may be sent again if the channel turns out to be stale */
    bool is_held;     /* a switchover holds it back; the participant closes the channel afterwards */
    bool is_undoing;  /* it is a rollback that frees row locks */

    /* Of the transaction: */
    bool is_joined;
    uint64_t joins; /* rises whenever a participant joins */
    bool is_used;   /* for more than a snapshot */
    bool may_have_written, has_called_to_write, has_deferred, has_reads;
    bool is_spoiled;        /* a request has failed, so the link refuses work until a rollback */
    bool is_lost;           /* the transaction has lost its channel, and cannot use another */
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
    struct KeyLoans *key_loans;          /* wide/keys.c; NULL = none */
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

/* Returns the next id for a view or a run. Ids wrap around, and are never 0. */
static inline uint32_t coordinator_new_id(Coordinator *co)
{
    co->last_id = co->last_id == UINT32_MAX ? 1 : co->last_id + 1;
    return co->last_id;
}

/* Returns the session's coordinator state, and creates it on first use. */
STATUS coordinator_get(Session *s, Coordinator **out_coordinator);

/*
 * Returns the session's link to another group, and creates it on first use, without connecting. Fails with 0A000 in a
 * participant.
 */
STATUS link_get(Session *s, GroupId group, Link **out_link);

/*
 * Frees a link. Its channel is kept for reuse if it has been used and no answer is outstanding; otherwise it is closed.
 */
void link_free(Link *link);

/* Resets the link's transaction state, after its participant has left the transaction. */
void link_left(Link *link);

/* Initializes an idle request on `link`. */
void request_init(Request *r, Link *link);

/* Frees the request's answer and detaches it from its link. An answer that is still to come will be dropped. */
void request_done(Request *r);

/*
 * Waits for the answer that is outstanding on the link, if any, and hands it to its request or drops it. Fails only for
 * an interrupt.
 */
STATUS link_drain(Link *link);

/*
 * Makes the request's link ready for sending: drains it, and connects within `patience_us` if it has no channel. Fails
 * if the transaction has lost its channel. The caller may then add to link->steps, and must call link_send.
 */
STATUS link_ready(Request *r, int64_t patience_us);

enum {
    SEND_JOINS = 1u << 0,     /* the request needs the participant in the transaction */
    SEND_USES = 1u << 1,      /* the request also reads or writes in the transaction */
    SEND_MAY_WRITE = 1u << 2, /* count the participant as a writer until its answer tells */
    SEND_ONCE = 1u << 3,      /* it may have an effect that the loss of the channel does not undo */
    SEND_TELLS = 1u << 4,     /* its answer is dropped */
    SEND_SERVES = 1u << 5,    /* it may have callbacks, so the caller goes on with callbacks_serve */
};

/* Returns the flag SEND_SERVES if the active format supports callbacks, and otherwise 0. */
unsigned link_serving(const Session *s);

/*
 * Sends a request without waiting for its answer. The message has the pending steps, the changes of session state, and
 * at most WIRE_PARTS_MAX - 1 `parts`, which are the request's own steps. `how` has SEND_ flags. link_ready must have
 * succeeded. A failure shows in r->state.
 */
void link_send(Request *r, unsigned how, const Str *parts, unsigned n_parts);

/*
 * Sends the pending link->steps as a message of their own. With `is_answered`, the participant answers, so that
 * link_drain waits until the steps are done. The link must have a channel and no outstanding answer.
 */
void link_flush(Link *link, bool is_answered);

/*
 * Waits until a sent request is ANSWERED or UNDELIVERED. Fails if it is LOST. After an interrupt it is still underway.
 */
STATUS link_await(Request *r);

/*
 * Asks the participant, over another channel, to cancel the request that is underway. Its answer still comes. If the
 * cancel request cannot be delivered, the link's channel is closed instead.
 */
void link_cancel(Link *link);

/*
 * Opens the answer of an ANSWERED request: passes its notices and notifications on to the session, and returns a reader
 * of its other items, which point into r->answer. The request becomes idle.
 */
STATUS link_read(Request *r, WireReader *out_items);

/*
 * Reads the answer of an ANSWERED request as link_read does, and returns the bytes of its ITEM_BYTES. If the answer is
 * an error, it fails with that error.
 */
STATUS link_read_bytes(Request *r, Str *out_bytes);

/* Reports and returns a connection failure (08006), with this detail, for a request that cannot be served. */
Status link_refuse(const Request *r, const char *detail);

/* The link state that is saved during a callback. Nested requests begin with no savepoints. */
typedef struct LinkLevel {
    LinkSavepoints savepoints;
} LinkLevel;

/*
 * Waits for the request's answer as link_drain does, or for a callback. For a callback it sets *out_is_callback, puts
 * the message into *io_message and saves the link's state in *out_outer. The link is then free for nested requests
 * until link_resume.
 */
STATUS link_await_callback(Request *r, StrBuf *io_message, LinkLevel *out_outer, bool *out_is_callback);

/*
 * Reads the header that a callback has in common with an answer: raises the command number to the participant's, and
 * passes its notices on to the session.
 */
STATUS link_read_callback(Link *link, WireReader *r);

/*
 * Sends the reply to a callback and restores the state `outer`, so that the request is underway again. If reply.p is
 * NULL, it closes the channel instead, and the request is lost.
 */
void link_resume(Request *r, const LinkLevel *outer, Str reply);

/* Marks the session's present settings as known to the participant, without sending them. */
void link_skip_settings(Link *link);

/* The saved state of a session between quiet_begin and quiet_end. */
typedef struct Quiet {
    Error err;
    Error *outer;
    uint32_t masked;
} Quiet;

/* Masks all interrupts and redirects errors into *q, so that the session's own error stays intact. */
void quiet_begin(Session *s, Quiet *q);

/* Restores the error object and the interrupt mask that quiet_begin saved. Errors that arose meanwhile are dropped. */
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

/*
 * Sends one request to several groups in parallel, waits for all answers, and passes each to b->take. Returns the first
 * failure.
 */
STATUS link_broadcast(Session *s, const Broadcast *b);

/* Appends STEP_HELLO, the first step on a channel: the link's id, and the sender's group, process id and database. */
void link_put_hello(StrBuf *out, uint64_t id, GroupId here, int32_t pid, Oid database);

/*
 * Opens a new channel to the leader of `group`, trying for up to `patience_us`. Fails with 08001 if the engine has no
 * links.
 */
STATUS link_dial(Ctx *cx, Engine *e, GroupId group, int64_t patience_us, Channel **out_channel);

/*
 * Returns a channel to `group`: a spare one that an ended session has left and that answers a ping, or else a new one
 * from link_dial. A reused channel behaves like a new one.
 */
STATUS link_dial_or_reuse(Ctx *cx, Engine *e, GroupId group, int64_t patience_us, Channel **out_channel);

/*
 * Ends the participant at the other end of the channel, and keeps the channel as a spare for reuse, or closes it if
 * sending fails. It takes the channel over. No answer may be outstanding.
 */
void link_keep_spare(Ctx *cx, Engine *e, GroupId group, Channel *c);

/*
 * Asks `group` to cancel request number `request` of the participant with this id. *out_found is false if there is no
 * such participant.
 */
STATUS ask_cancel(Ctx *cx, Engine *e, GroupId group, uint64_t id, uint64_t request, bool *out_found);

/* ---- transactions (transaction.c) ---- */

/*
 * Adds to link->steps whatever is needed to bring the participant into the transaction and its snapshot. With `uses`,
 * it also brings it to the innermost savepoint. Nothing is sent yet.
 */
void link_join(Link *link, bool uses);

/*
 * Fails if an earlier request on the link has failed and no rollback has followed. It reports that request's error if
 * nobody has read it yet, and otherwise 25P02.
 */
STATUS link_refuse_spoiled(const Link *link);

/*
 * Returns whether the portal is the client's running statement and the whole of an implicit READ COMMITTED transaction,
 * so that a participant may commit for it.
 */
bool link_is_whole_transaction(const Session *s, const Portal *portal);

/* Returns whether the transaction has nothing to commit so far, here or in any other group. */
bool link_is_transaction_empty(const Session *s);

/*
 * Waits for the answer to a request that may commit the transaction, and serves its callbacks. After an interrupt it
 * cancels the request and still waits for the outcome. If the participant has committed, it succeeds and masks further
 * interrupts. Fails with 08007 (outcome unknown) if the channel is lost.
 */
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
    GroupList shared;   /* the groups that read at local.snapshot; any other takes its own */
    bool is_open;       /* all members were asked, for the functions that the statement calls */
    bool has_one_run;   /* in each group */
    bool may_commit;    /* its only run may commit the transaction */
    bool confirms;      /* its only run may confirm the answer to the client */
    ShardUse shards;    /* those that the statement has locked here */
    uint32_t n_kept;
    struct ViewKept {
        Link *link;
        uint64_t joins; /* Link.joins when the participant began to keep the view */
    } kept[GROUPS_MAX];
};

/*
 * Extends the transaction's snapshot to those of `groups` that were not asked when it was taken. Fails with 40001 if
 * one of them has published a later timestamp. Call it before the transaction uses the groups.
 */
STATUS snapshot_cover(Session *s, const GroupList *groups);

/* Drops a reference to the view. The last one frees it, and queues STEP_DROP_VIEW for the participants that keep it. */
void view_release(RemoteView *v);

/* Releases every view that the session's coordinator holds, whatever its owner. */
void views_release_all(Session *s);

/*
 * Checks that the request's group can read under the view, before a run starts there, and fails if it cannot.
 * *out_snapshot is the timestamp to read at, or 0 if the participant takes its own snapshot.
 */
STATUS view_admit(RemoteView *v, const Request *r, Ts *out_snapshot);

/* Records that the link's participant now keeps the view, after STEP_START has been sent to it. */
void view_note_start(RemoteView *v, Link *link);

/* The executor's interface to runs of fragments. Its `arg` must be set to a RemoteView. */
extern const ExecRemote RUN_OPS;

/*
 * Asks each of `groups` to import the coordinator's `snapshot`, which succeeds where a session of the coordinator's
 * group has exported it. A group outside `needed` is skipped if it is down.
 */
STATUS snapshot_import_into(Session *s, const GroupList *groups, const GroupList *needed);

/*
 * Restricts the groups that the query of a partial read (distributed/partial_read.h) reads to its one group. Fails with
 * 40001 if the plan's tables have changed since the read was exported.
 */
STATUS partial_read_narrow(Session *s, const Plan *p, RemoteReach *io_reach);

#endif
