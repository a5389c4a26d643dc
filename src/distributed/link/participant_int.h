/*
 * distributed/link/participant_int.h: the internals of the participant's side, and the engine's registry of its
 * participants.
 */
#ifndef RDB_DISTRIBUTED_LINK_PARTICIPANT_INT_H
#define RDB_DISTRIBUTED_LINK_PARTICIPANT_INT_H

#include "distributed/link/fragment_run.h"
#include "distributed/link/hooks.h"
#include "distributed/link/session_state.h"
#include "distributed/link/temporaries.h"

/* What a request knows of its callbacks (callback.h). */
typedef struct Calling {
    bool is_allowed;
    bool has_told_savepoints;    /* the coordinator has mirrors of the request's savepoints */
    size_t first_savepoint;      /* those of the session from here on are the request's own */
    uint32_t undone;             /* the lowest savepoint that it has rolled back to since the last callback; 0 = none */
    const Frame *changing;       /* the frame in which the request changes rows; NULL = none */
    struct ShippedCall *shipped; /* call/call.h: the request is one; otherwise NULL */
} Calling;

typedef struct Participant {
    Engine *engine;
    Ctx *cx; /* for its channel, on which no cancel request ends a wait */
    Channel *channel;
    void (*end_channel)(Channel *c); /* ServedChannel.end */
    const _Atomic uint32_t *stop;    /* the interrupts of participant_serve's caller; may be NULL */
    _Atomic uint32_t intr;           /* ends its wait for a message */

    /* Set by STEP_HELLO, before others can find it: */
    Session *session;
    uint64_t id; /* 0: its requests cannot be cancelled */
    GroupId origin_group;
    int32_t origin_pid;
    _Atomic int64_t origin_transaction_us; /* relaxed: it only orders the victims of deadlocks */

    SpinLock lock;                             /* guards the next four */
    uint64_t running;                          /* the number of the running request; 0 = none */
    uint64_t cancelled;                        /* the last one for which a cancel request has come */
    bool is_idle;                              /* it waits for a message, outside of any transaction */
    Ts exported;                               /* the snapshot that it has exported */
    char export_name[TXN_SNAPSHOT_NAME_BYTES]; /* written before `exported` */

    /* The rest belongs to the thread that serves it. */
    StrBuf inbox, head; /* the message, and the beginning of its answer */
    AppliedState applied;
    uint64_t settings_serial; /* after the last settings that it was sent */
    FarTemporaries temporaries;
    FragmentPlans plans;
    struct HomeListener *listener; /* home/home.h; NULL unless its coordinator has listened */
    bool takes_state;              /* false for remote_ask */
    bool has_begun_request;        /* and has not answered it, so the request may have had an effect */
    bool owes_answer;              /* engine_owe_answer */

    /* Of the coordinator's transaction: */
    bool is_joined;
    bool has_been_called;                    /* or has called back: only the coordinator can end it */
    uint64_t joined_at;                      /* Block.n_ended */
    U64Map views;                            /* by id: ParticipantView */
    U64Map runs;                             /* by id: ParticipantRun */
    struct HeldNotifications *notifications; /* home/home.h; NULL = none */

    /* Of the request: */
    StrBuf items;
    unsigned flags;
    bool has_read;       /* the answer is valid only if this engine is still the leader */
    bool has_read_alone; /* likewise, but no other group shares the snapshot, so the read may be stale */
    bool is_held;        /* a switchover has kept it from beginning its transaction */
    bool has_work;       /* the request has steps, so the answer waits until session_gate is durable */
    Calling calling;

    /* Of the innermost callback: */
    bool is_nested;         /* the participant waits for the reply to one */
    size_t kept_savepoints; /* the session's savepoints when it began; nested requests add theirs */
    bool is_out_of_step;    /* it has ended without a reply, so the participant must end */
} Participant;

/*
 * Returns whether the participant is still in its coordinator's transaction, which the handler of a call may have
 * ended.
 */
static inline bool participant_is_joined(const Participant *p)
{
    return p->is_joined && p->session->txn != NULL && p->session->own->block.n_ended == p->joined_at;
}

/* Reads the fields of one step (README.md, "Messages") and executes it. A malformed step fails with 08P01. */
typedef Status StepHandler(Participant *p, WireReader *r);

/* ---- participant.c ---- */

/* Removes the session's pending notices, and appends an ITEM_NOTICE for each to `out`. */
void participant_put_notices(Session *s, StrBuf *out);

/*
 * Sends the callback in *io_message to the coordinator, and serves nested requests until the reply arrives. *out_items
 * then reads the reply's items, which point into *io_message. The request must allow callbacks. If no reply comes, it
 * fails with an error that ends the participant.
 */
STATUS participant_call_back(Participant *p, StrBuf *io_message, WireReader *out_items);

/* ---- participant_views.c ---- */

/*
 * serve_floor      holds a purge floor for a view, and answers with the group's published timestamp.
 * serve_snapshot   sets the snapshot of a transaction above READ COMMITTED: the one sent, or a new one if that is 0.
 * serve_drop_view  releases a view's snapshot or floor.
 * serve_export     exports the transaction's snapshot, for the participants of the sessions that will import it.
 * serve_import     imports the snapshot that another participant has exported here, and answers whether there was one.
 */
StepHandler serve_floor, serve_snapshot, serve_drop_view, serve_export, serve_import;

typedef struct ViewWanted {
    uint32_t id;
    Ts snapshot; /* TS_NONE: the participant's own */
    TxnNewerRows newer;
} ViewWanted;

/*
 * Returns the snapshot of the view `wanted`. If the view has none yet, it takes one now, or advances the view's purge
 * floor to wanted->snapshot.
 */
STATUS participant_view(Participant *p, const ViewWanted *wanted, Ts *out_snapshot);

/* Returns whether the participant does not know the view yet, so that participant_view would take a new snapshot. */
bool participant_view_is_new(const Participant *p, const ViewWanted *wanted);

/* Forgets the view with this id, if there is one, and releases its snapshot or its purge floor. */
void participant_drop_view(Participant *p, uint32_t id);

/* Forgets all views without releasing their snapshots, which the end of the transaction does. */
void participant_forget_views(Participant *p);

/* ---- participant_runs.c ---- */

/*
 * serve_fragment  stores a fragment in a slot of the participant's plan cache.
 * serve_open      creates a run, and declares its inputs.
 * serve_feed      appends a chunk of rows to an input of a run.
 * serve_start     starts a run with a fragment, a view and parameters, and answers with its first rows.
 * serve_fetch     answers with the next rows of a started run.
 * serve_close     frees a run, if it still exists.
 */
StepHandler serve_fragment, serve_open, serve_feed, serve_start, serve_fetch, serve_close;

/* ---- temporaries.c ---- */

/*
 * Serves STEP_TEMPORARIES: replaces the hashes of the coordinator's temporary names, and invalidates cached statements.
 */
StepHandler serve_temporaries;

/* ---- handlers.c, calls.c ---- */

/* Returns the handler for this kind of call, or NULL if there is none. */
CallHandler *call_handler(unsigned kind);

/*
 * Returns whether a majority must confirm the leader before a call of this kind is answered. That is unnecessary if the
 * answer depends on a log record that the call itself has written, or if a stale answer is harmless.
 */
bool call_needs_lead(unsigned kind);

/* Runs the SQL query whose zero-terminated text is the request in this group, and appends its rows to the answer. */
CallHandler serve_sql;

/* ---- participants.c ---- */

typedef struct IdleChannel {
    GroupId group;
    Oid database;
    Channel *channel;
} IdleChannel;

enum { IDLE_CHANNELS_MAX = 2 * GROUPS_MAX };

typedef struct Participants {
    Engine *engine;
    Counter *messages, *bytes;
    struct HomeService *home_service; /* home/home.h: in home, */
    struct HomeClients *home_clients; /* and in the other groups */
    _Atomic uint32_t n_barriers;      /* moves that may have closed barriers of shards */
    _Atomic uint32_t n_threads;       /* in participant_serve_next */
    _Atomic bool is_watcher_asleep;   /* until it is signalled */

    Mutex mutex;  /* RANK_SERVER: the next five */
    U64Map all;   /* the participants that have a session, by its pid */
    U64Map by_id; /* those with an id */
    OsThread *watcher;
    bool stops;
    Cond changed;

    Mutex idle_mutex;                    /* RANK_LEAF: the rest */
    IdleChannel idle[IDLE_CHANNELS_MAX]; /* of remote_ask, and spare ones; the oldest first */
    uint32_t n_idle;
    GroupList down; /* the last attempt to dial these has failed */
} Participants;

/* Creates the engine's empty registry of participants, e->participants, and its metrics. */
STATUS participants_new(Engine *e, Error *err);

/*
 * Stops the watcher thread, closes the idle channels and frees the registry, if the engine has one. No participant may
 * be left.
 */
void participants_free(Engine *e);

/*
 * Registers a participant under its session's pid and under its id, and starts the watcher thread if necessary. Fails
 * with 08P01 if the id is invalid or in use.
 */
STATUS participants_add(Participant *p, Error *err);

/* Removes a participant from the registry, if it is there. */
void participants_remove(Participant *p);

/* Counts a thread that begins to serve a channel, and wakes the watcher thread, which sleeps while none does. */
void participants_thread_begins(Participants *all);

/* Counts down the threads that serve a channel, after participants_thread_begins. */
void participants_thread_ends(Participants *all);

/*
 * Cancels request number `request` of the participant with this id, whether it is running or has not begun yet. Returns
 * false if there is no such participant.
 */
bool participants_cancel(Engine *e, uint64_t id, uint64_t request);

/*
 * Finds the name under which a participant of a session of group `origin` has exported `snapshot`. Returns false if
 * none has.
 */
bool participants_find_export(Engine *e, GroupId origin, Ts snapshot, char out_name[TXN_SNAPSHOT_NAME_BYTES]);

/* Returns whether the last attempt to connect to the group failed. It is always true for an engine without links. */
bool group_was_down(Engine *e, GroupId group);

/* Records whether the last attempt to connect to the group failed, for group_was_down. */
void group_note_down(Engine *e, GroupId group, bool is_down);

#endif
