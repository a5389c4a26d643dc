/*
 * distributed/link/participant_int.h: the participant's side from inside, and what an engine keeps of all its participants.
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
    bool has_told_savepoints;    /* the coordinator has mirrors */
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
    uint64_t running;                          /* the request; 0 = none */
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
    bool has_begun_request;        /* and has not answered it, so it may have had an effect */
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

/* Is it still in the transaction, which the handler of a call may have ended? */
static inline bool participant_is_joined(const Participant *p)
{
    return p->is_joined && p->session->txn != NULL && p->session->own->block.n_ended == p->joined_at;
}

/* Takes the fields of one step, and does it. */
typedef Status StepHandler(Participant *p, WireReader *r);

/* ---- participant.c ---- */

void participant_put_notices(Session *s, StrBuf *out);
/* Sends a callback, and serves nested requests until the reply has come. Its items point into *io_message. */
STATUS participant_call_back(Participant *p, StrBuf *io_message, WireReader *out_items);

/* ---- participant_views.c ---- */

StepHandler serve_floor, serve_snapshot, serve_drop_view, serve_export, serve_import;

typedef struct ViewWanted {
    uint32_t id;
    Ts snapshot; /* TS_NONE: the participant's own */
    TxnNewerRows newer;
} ViewWanted;
/* The view's snapshot, which is taken or raised now if the view has none yet. */
STATUS participant_view(Participant *p, const ViewWanted *wanted, Ts *out_snapshot);
/* Would participant_view take a new snapshot? */
bool participant_view_is_new(const Participant *p, const ViewWanted *wanted);
void participant_drop_view(Participant *p, uint32_t id);
void participant_forget_views(Participant *p); /* with the transaction */

/* ---- participant_runs.c ---- */

StepHandler serve_fragment, serve_open, serve_feed, serve_start, serve_fetch, serve_close;

/* ---- temporaries.c ---- */

StepHandler serve_temporaries;

/* ---- handlers.c, calls.c ---- */

CallHandler *call_handler(unsigned kind); /* NULL: there is none */
/*
 * Must a majority confirm the leader before a call of this kind is answered? Not if the answer depends on a log record
 * that the call itself has written, or if a stale answer is harmless.
 */
bool call_needs_lead(unsigned kind);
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

STATUS participants_new(Engine *e, Error *err);
void participants_free(Engine *e);
STATUS participants_add(Participant *p, Error *err);
void participants_remove(Participant *p);
/* A thread begins and ends to serve a channel. The watcher sleeps while none does. */
void participants_thread_begins(Participants *all);
void participants_thread_ends(Participants *all);
/* False: there is no participant with this id. */
bool participants_cancel(Engine *e, uint64_t id, uint64_t request);
/* The name under which a participant of that group's sessions has exported the snapshot; false: none has. */
bool participants_find_export(Engine *e, GroupId origin, Ts snapshot, char out_name[TXN_SNAPSHOT_NAME_BYTES]);

bool group_was_down(Engine *e, GroupId group);
void group_note_down(Engine *e, GroupId group, bool is_down);

#endif
