/*
 * raft/group_int.h: the state of a RaftGroup, and what its files offer each other. README.md has the invariants.
 *
 * Unless a comment says otherwise, a field belongs to the Raft thread and a function runs on it.
 */
#ifndef RDB_RAFT_GROUP_INT_H
#define RDB_RAFT_GROUP_INT_H

#include "os/thread.h"
#include "peer/peer.h"
#include "raft/group.h"
#include "raft/plugin.h"
#include "raft/wire.h"
#include "storage/entries/entry_log.h"

enum {
    ELECTION_TICKS = 20,
    HEARTBEAT_TICKS = 2,
    INTERRUPT_CHECK_US = 20 * 1000, /* how often a waiting caller looks at its Ctx */
};

/* Another member, or this one. */
typedef struct Link {
    uint64_t id;
    uint64_t readable_index; /* from its state; 0 until that has come */
    /* The rest concerns a leader, and is cleared when the lead changes. */
    uint64_t match;       /* it has acknowledged the entries up to here */
    uint64_t commit_sent; /* the highest commit index that an append has carried to it */
    bool has_notice;      /* `notice`, an append that only carries the commit index, is held back */
    RaftMessage notice;
    /* Entries that the library has emitted and send.c has yet to send; equal = none. */
    uint64_t backlog_after, backlog_last;
    uint64_t append_turn;                     /* the last turn in which an append left */
    int64_t append_us;                        /* when it left */
    int64_t batch_due_us;                     /* the backlog is a batch that gathers until then; 0 = it is not */
    int64_t batch_begun_us;                   /* when its last batch began to gather */
    uint64_t timed_index;                     /* the last entry of the append whose answer is being timed; 0 = none */
    int64_t timed_since_us;                   /* when that append left */
    int64_t answer_us;                        /* a moving average of those times */
    int64_t urgent_until_us;                  /* before then no batch begins */
    uint64_t round_waiting, round_confirming; /* its rounds of ReadIndex; 0 = none */
    uint64_t helped_context;                  /* the last ReadIndex whose majority included this member */
    bool has_heartbeat;                       /* `heartbeat`, of the confirmation under way, is held back */
    RaftMessage heartbeat;
} Link;

/* What is known of a member, for raft_status. */
typedef struct Heard {
    RaftPeerStatus status; /* without the ages and caught_up */
    int64_t at_us;
} Heard;

/* A leader's term. All of it is zero on other replicas. */
typedef struct Lead {
    uint64_t term;
    uint64_t first_index; /* of its empty entry */
    bool established;
    int64_t next_entry_us;  /* before then, a new entry waits for the last one's commit */
    int64_t notices_due_us; /* 0 = none is held */
    int64_t entry_us;       /* when the last entry was proposed */
    int64_t entry_gap_us;   /* between the last two */
    uint64_t confirming;    /* the context of the ReadIndex under way; 0 = none */
    uint32_t helpers;       /* other voters that have answered it */
    /* Set while the library makes heartbeats, if only the last majority is to get them at once. */
    bool spares_heartbeats;
    int64_t heartbeats_due_us; /* 0 = none is held */
    int64_t lease_asked_us;    /* os_boot_us before its heartbeats left, if they ask for promises */
    /* MESSAGE_TIMEOUT_NOW was sent and may arrive at any time, so this term takes no more leases. */
    bool has_named_heir;
    /* A transfer first drains the ring, then waits for the commit, and then is the library's. */
    enum { TRANSFER_NONE, TRANSFER_DRAINING, TRANSFER_COMMITTING, TRANSFER_RUNNING } transfer;
    uint64_t transferee;
    int64_t transfer_begun_us;
} Lead;

/* This replica's own round of ReadIndex. */
typedef struct Round {
    enum { ROUND_NONE, ROUND_ASKING, ROUND_CATCHING_UP } phase;
    uint64_t number; /* as other replicas see it; starts at random, so that no answer to an earlier process counts */
    int64_t begun_us;
    uint64_t asked_term; /* the term whose leader was asked last; `asked_us` tells when */
    int64_t asked_us;
    WireRead answer;
    uint32_t reader_count;
    uint64_t last_index; /* of the log when it began */
    int64_t ended_us;
} Round;

/* The state of rest.c. */
typedef struct Rest {
    uint64_t work;     /* a sum of counters, which changes with each entry and read */
    int64_t active_us; /* when it changed last */
    int64_t beat_us;   /* when the rest was last begun or continued */
    bool is_ordered;   /* WIRE_REST has come from the leader since then */
} Rest;

/* What other threads see and ask for. RaftGroup.mutex guards it. */
typedef struct Shared {
    RaftState state; /* without the LSNs */
    Error failure;
    RaftMembers members;
    Heard heard[RAFT_MEMBERS_MAX]; /* in the order of `members` */
    Lsn committed_lately[2];       /* sampled once in an election timeout; the older first */
    RaftCounts counts;
    RaftRead read;
    uint32_t report_len;
    uint8_t report[RAFT_REPORT_BYTES_MAX];
    /* Requests. A transfer's is state.transferee. */
    bool report_is_new;
    uint64_t resign_term;
    enum { CHANGE_NONE, CHANGE_ASKED, CHANGE_PROPOSED } change;
    RaftMembers wanted_members;
} Shared;

typedef struct RoundWaiters {
    _Atomic uint32_t n_ended; /* they park on it */
    _Atomic uint32_t n_parked;
} RoundWaiters;

struct RaftGroup {
    /* Constant. */
    uint64_t id;
    EntryLog *log;
    Peers *peers;
    Budget *budget;
    Log *logger;
    void (*changed)(void *owner, unsigned what);
    void *owner;
    RaftPlugin plugin;
    bool answers_before_sync, gates_on_local_sync; /* planted bugs */

    /* Any thread. */
    _Atomic int64_t election_timeout_us;
    _Atomic bool is_eligible, is_stopping;
    _Atomic uint32_t preferred_successors;
    _Atomic int64_t busy_since_us; /* 0 = the thread waits for messages, or has ended */
    _Atomic bool has_requests;     /* in `shared` */
    _Atomic bool wants_records;    /* the thread would propose at once, so the engine should wake it */
    _Atomic bool allows_leases, allows_rest, is_resting;
    _Atomic RaftTicket ticket_wanted, ticket_begun, ticket_ended;
    _Atomic uint32_t reader_count;  /* requests since the last round began */
    _Atomic int64_t lease_until_us; /* by os_boot_us; 0 = no lease */
    _Atomic uint64_t lease_lsn;     /* committed when the lease was won; stored before it */
    RoundWaiters waiters[2];        /* of even and of odd tickets: the open round's, and the next one's */

    Mutex mutex;
    Cond cond; /* state, members or `change` have changed */
    Shared shared;

    Mutex listener_mutex; /* held while the listener runs */
    void (*listener)(void *arg, RaftRead read);
    void *listener_arg;

    OsThread *thread; /* belongs to whoever starts and stops the group */

    Ctx cx;
    Error err;
    RaftCondition condition;
    unsigned changes; /* to be announced */
    int64_t now_us, tick_due_us;
    uint64_t ticks, turns;
    int64_t silent_until_us;   /* after a full disk */
    int64_t led_us;            /* when a leader was known last */
    uint64_t gone_leader;      /* the connection to this leader has broken, and it has not been heard since; 0 = none */
    int64_t leaves_us;         /* when a leader that has committed its own removal ends; 0 = never */
    int64_t promised_until_us; /* until then this replica supports no election, not even its own (lease.c) */
    uint64_t depositions;
    RaftCounts counts;
    uint64_t counted_term; /* the last one in counts.elections: a replica may lose and find the same leader */

    /* The library, and what its last Ready said. `node` is 0 while it is closed. */
    uintptr_t node;
    RaftRole role;
    bool has_more;
    EntryVote vote;
    uint64_t leader, commit, last_index;

    RaftMembers members;
    Link links[RAFT_MEMBERS_MAX]; /* in the order of `members` */
    Lead lead;
    Round round;
    Rest rest;
    uint64_t read_contexts;

    StrBuf inbox;    /* the messages of one poll; a turn's received entries point into it */
    StrBuf outgoing; /* an append of several entries */
    Str proposal;    /* the data of this turn's proposed entry */
    uint8_t members_data[WIRE_MEMBERS_BYTES_MAX];
    /* These are here because calls of the plug-in must come from a shallow stack. */
    RaftMembers new_members;
    EntryMembers stored_members;
    Str received_data[TURN_ENTRIES_MAX];
    Entry entries[TURN_ENTRIES_MAX + 1];
    Turn turn;
};

/* Returns whether the condition means that the replica has left the group for good. */
static inline bool group_has_ended(RaftCondition condition)
{
    return condition > RAFT_STALLED;
}

/* Returns the election timeout. Any thread may call it. */
static inline int64_t group_timeout_us(RaftGroup *g)
{
    return atomic_load(&g->election_timeout_us);
}

/* ---- group.c ---- */

/* Ends the replica for good. The error is g->err, if it has one. */
void raft_end(RaftGroup *g, RaftCondition condition, Status status);
/*
 * Ends the replica after a failure of its log: as RAFT_LOG_LOST if the log is lost or damaged, and otherwise as
 * RAFT_FAILED.
 */
void raft_end_on_log_error(RaftGroup *g, Status status);
/* Copies what has changed to `shared`, and tells waiters and the owner. */
void raft_announce(RaftGroup *g);
/*
 * Tells the Raft thread that `shared` holds a request, and wakes it. Any thread may call it with the mutex held, which
 * it releases meanwhile.
 */
void raft_request_locked(RaftGroup *g);
/* Does what raft_failure does, for any thread that holds the mutex. */
STATUS raft_failure_locked(RaftGroup *g, Error *err);
/* Waits a short while for `cond`. Fails with an interrupt, or if the group has ended. Deadlines are the caller's. */
STATUS raft_wait_locked(Ctx *cx, RaftGroup *g, int64_t deadline_us);

/* ---- library.c ---- */

/*
 * Opens the Raft library's node as a follower, from the stored log and vote. The only voter of a group campaigns at
 * once. A failure ends the replica.
 */
void raft_library_open(RaftGroup *g);
/* Ends any leadership and closes the library's node. The replica is then a follower without a leader. */
void raft_library_close(RaftGroup *g);
/* Queues a command for the next turn. NULL: the library is closed, or the turn is full. */
RaftCommand *raft_library_command(RaftGroup *g, CommandKind kind, uint64_t argument);
/* Runs turns until the library has nothing more to do. Each Ready is stored, sent and applied. */
void raft_library_settle(RaftGroup *g);

/* ---- batch.c ---- */

/* Returns whether entries are waiting to be sent to the member. */
static inline bool link_has_backlog(const Link *link)
{
    return link->backlog_after < link->backlog_last;
}

/*
 * Decides whether an append to the member may be delayed to form a batch, and sets link->batch_due_us. It is called
 * before the append joins the member's backlog.
 */
void raft_batch_decide(RaftGroup *g, Link *link, const RaftMessage *append);
/* These measure how soon a member answers. The first is called when entries leave, the second when link->match rises. */
void raft_batch_note_append(RaftGroup *g, Link *link, const RaftMessage *append);
void raft_batch_note_answer(RaftGroup *g, Link *link);
/* Ends the member's batch. For a while afterwards the member gets each entry at once. */
void raft_batch_urge(RaftGroup *g, Link *link);
/* Ends the batches that are due, or that a commit may wait for. */
void raft_batch_end_due(RaftGroup *g);

/* ---- send.c and receive.c ---- */

/* Sends those messages of the Ready that a leader may send before its sync, or the others. */
void raft_send_ready(RaftGroup *g, bool of_leader);
/*
 * Sends a message of the library, with its entries, to message->peer. Returns false if it was dropped.
 * MESSAGE_TIMEOUT_NOW also ends the lease.
 */
bool raft_send_message(RaftGroup *g, const RaftMessage *message);
/* Sends the member the held-back append that only carries the commit index, if there is one. */
void raft_send_notice(RaftGroup *g, Link *link);
/* Calls raft_send_notice for all members. */
void raft_send_notices(RaftGroup *g);
/* Sends each member one append of its backlog. Returns as raft_lead_work does. */
int64_t raft_send_backlogs(RaftGroup *g);
/* Queues one message of this kind, the concatenation of `parts`, for a member. Returns false if it was dropped. */
bool raft_send_bytes(RaftGroup *g, uint64_t to, WireKind kind, const Str *parts, unsigned part_count);
/* Waits for messages, and steps them. */
void raft_receive_messages(RaftGroup *g, int64_t timeout_us);

/* ---- lead.c ---- */

/* Initializes the leader's state for `term`, whose empty first entry has `first_index`. */
void raft_lead_begin(RaftGroup *g, uint64_t term, uint64_t first_index);
/*
 * Ends this replica's leadership, if it leads: gives up the lease, ends the term in the log, and counts a deposition.
 */
void raft_lead_end(RaftGroup *g);
/* Closes the library. A leader first asks the voter whose log is furthest to campaign. */
void raft_lead_abdicate(RaftGroup *g);
/* Proposes what is due, and drives a transfer. Returns when it wants to be called again; INT64_MAX = after an event. */
int64_t raft_lead_work(RaftGroup *g);

/* ---- lease.c ---- */

/* Makes this replica support no election, not even its own, for PROMISE_US from now. */
void raft_lease_promise(RaftGroup *g);
/*
 * Notes the promise that an arriving heartbeat asks for. False: passing the message to the library could break this
 * replica's promise to support no election.
 */
bool raft_lease_admits(RaftGroup *g, const RaftMessage *message);
/*
 * Returns the context for a confirmation that begins now. If leases are allowed, it is `context` with the flag that
 * asks for promises, and this replica promises too.
 */
uint64_t raft_lease_ask(RaftGroup *g, uint64_t context);
/*
 * Acquires or renews the lease after a majority has confirmed `context`, if that asked for promises and no successor
 * has been told to campaign.
 */
void raft_lease_confirmed(RaftGroup *g, uint64_t context, Lsn committed);
/* Gives up the lease. */
void raft_lease_end(RaftGroup *g);

/* ---- members.c ---- */

/* Returns the Link of the member `id`, or NULL. */
Link *raft_members_link(RaftGroup *g, uint64_t id);
/*
 * Reads the stored list, and applies a committed change that a crash has kept from being stored. Before the thread
 * starts.
 */
STATUS raft_members_load(RaftGroup *g);
/* Stores the list of a committed entry, and queues the commands that tell the library. */
void raft_members_apply(RaftGroup *g, uint64_t index);
/* Proposes the change that a caller has asked for, if there is one. */
void raft_members_propose(RaftGroup *g);

/* ---- reads.c ---- */

/* Begins, advances and ends rounds of ReadIndex. Returns when it wants to be called again, as raft_lead_work does. */
int64_t raft_reads_work(RaftGroup *g);
/*
 * Answers the read requests of the confirmation `context`, which a majority has confirmed at `index`, and renews the
 * lease. An outdated context is ignored.
 */
void raft_reads_confirmed(RaftGroup *g, uint64_t context, uint64_t index);
/* Handles a ReadIndex request or answer from another member. */
void raft_reads_receive(RaftGroup *g, uint64_t from, WireKind kind, const WireRead *read);
/* Notes which voters answer first. */
void raft_reads_note_answer(RaftGroup *g, const RaftMessage *heartbeat_answer);
/* Abandons the confirmation that is under way. Its requests join the next one. */
void raft_reads_abandon_confirmation(RaftGroup *g);
/* Passes `read` to the function of raft_read_listen, if one is set. */
void raft_reads_tell_listener(RaftGroup *g, RaftRead read);

/* ---- rest.c ---- */

/*
 * Begins, continues or ends quiescence when a tick is due. Returns true, with tick_due_us set, if the replica is
 * quiesced and the tick is to be left out.
 */
bool raft_rest_replaces_tick(RaftGroup *g);
/* Takes WIRE_REST. False: the library must get the heartbeat that the message stands for. */
bool raft_rest_receive(RaftGroup *g, uint64_t from, uint64_t term);
/*
 * Records whether there have been entries or reads, and ends quiescence if so or if a transfer is under way. It runs
 * after each pass of the thread.
 */
void raft_rest_note_work(RaftGroup *g);
/* Ends quiescence, if the replica is in it. A follower queues commands for the ticks that it has missed. */
void raft_rest_end(RaftGroup *g);

/* ---- status.c ---- */

/* Sends this replica's state and report to all other members, as a message of `kind`. */
void raft_status_broadcast(RaftGroup *g, WireKind kind);
/* Records the state and report that a member has sent. Those of other nodes are ignored. */
void raft_status_receive(RaftGroup *g, uint64_t from, const WireState *state);
/*
 * Publishes the counters and, at the pace of heartbeats, broadcasts this replica's state. It runs once a tick.
 * `lost_us` is how long the thread has not run, which does not count as silence of other members.
 */
void raft_status_tick(RaftGroup *g, int64_t lost_us);
/*
 * Returns whether the member at index `place` of shared.members is this replica, or has been heard within an election
 * timeout and can write. Any thread may call it.
 */
bool raft_status_answers_locked(RaftGroup *g, uint32_t place, int64_t now_us);

#endif
