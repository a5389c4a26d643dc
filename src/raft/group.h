/*
 * raft/group.h: one replica of a Raft group.
 *
 * Key idea: etcd's Raft library decides, and one thread does what it decides with an EntryLog and the Peers. On the
 * leader that thread takes the engine's records as entries, sends them, syncs them, and moves the durable LSN when they
 * are committed. On a follower it appends, syncs, answers, and tells the log how far readers may go.
 *
 * The thread never waits for its owner. It announces a change through a callback, and the owner then reads the state.
 * All functions may be called from any thread between raft_start and raft_free. Only those with a Ctx wait.
 */
#ifndef RDB_RAFT_GROUP_H
#define RDB_RAFT_GROUP_H

#include <stdint.h>

#include "base/ctx.h"
#include "base/ids.h"
#include "base/observe/log.h"

typedef struct RaftGroup RaftGroup;
struct EntryLog;
struct Peers;

/* ---- members ---- */

enum {
    RAFT_MEMBERS_MAX = 16,    /* voters and learners */
    RAFT_ADDRESS_BYTES = 264, /* HOST:PORT and a zero */
    RAFT_REPORT_BYTES_MAX = 256,
};

typedef struct RaftMember {
    uint64_t id; /* not 0, and never used again after its removal */
    bool voter;  /* false = a learner, which gets the log but counts for no majority */
    char address[RAFT_ADDRESS_BYTES];
} RaftMember;

/* A committed list of members. */
typedef struct RaftMembers {
    uint64_t index; /* of the entry that made the list */
    uint32_t count;
    RaftMember at[RAFT_MEMBERS_MAX]; /* in the order of their ids */
} RaftMembers;

/* Returns the member with that id, or NULL. */
const RaftMember *raft_members_find(const RaftMembers *members, uint64_t id);
/* Returns how many of the members are voters. */
uint32_t raft_members_voters(const RaftMembers *members);

/* ---- state ---- */

typedef enum RaftRole { RAFT_FOLLOWER, RAFT_CANDIDATE, RAFT_LEADER } RaftRole; /* a learner is a follower */

typedef enum RaftCondition {
    RAFT_RUNNING,
    /* The disk is full. The replica steps down as leader, sends nothing but its reports, and retries by itself. */
    RAFT_STALLED,
    /* In all further conditions the replica has left the group for good, and the owner frees it. */
    RAFT_NEEDS_BASE_COPY, /* `leader` no longer has the entries that this log lacks; keep term and vote */
    RAFT_LOG_LOST,        /* the log lacks entries that it had acknowledged, or is damaged; rejoin under a new id */
    RAFT_REMOVED,         /* a committed list of members lacks this replica */
    RAFT_FAILED,          /* a read, a write or the library failed; raft_failure tells which */
} RaftCondition;

typedef struct RaftState {
    RaftCondition condition;
    RaftRole role;
    uint64_t term;
    uint64_t leader; /* 0 = unknown */
    /* This replica leads, and the term's first entry is committed and synced. The log then ends at `committed`. */
    bool established;
    /*
     * Counts the times that this replica has lost the leadership. An engine that was allowed to write when the count
     * was lower must not write any more, even if the replica leads again by now.
     */
    uint64_t depositions;
    uint64_t transferee;    /* to whom a leader is handing over; 0 = to nobody */
    uint64_t members_index; /* RaftMembers.index */
    Lsn committed;          /* the end of what is both committed and synced here */
    Lsn flushed;            /* the end of what is synced here */
} RaftState;

/* What `changed` announces, as bits. */
enum {
    RAFT_CHANGED_ROLE = 1u << 0, /* role, term, leader, established, depositions or transferee */
    RAFT_CHANGED_MEMBERS = 1u << 1,
    RAFT_CHANGED_CONDITION = 1u << 2,
    RAFT_CHANGED_REPORT = 1u << 3, /* a peer's report has come, and differs from its last one */
    RAFT_CHANGED_REST = 1u << 4,   /* a rest has ended */
};

/* ---- start and stop ---- */

typedef struct RaftOptions {
    uint64_t id;
    struct EntryLog *log; /* with members, from entry_log_convert or entry_log_create */
    struct Peers *peers;  /* the group polls its messages, and tells it the members' addresses */
    int64_t
        election_timeout_us; /* a follower campaigns after once to twice this silence; heartbeats go ten times as often */
    uint64_t log_retention_bytes; /* the log is kept for a lagging member up to this length */
    Budget *budget;
    Log *logger; /* may be NULL */
    /* Called on the Raft thread with no lock held. It must not wait, and may call the functions here that have no Ctx. */
    void (*changed)(void *owner, unsigned what);
    void *owner;
} RaftOptions;

/*
 * Loads rustdb-raft.so, once for the process; raft_start does so too. Call either only after os_signals_take, because
 * the plug-in starts threads. Looks at RUSTDB_RAFT_PLUGIN, beside the program, and in ../lib/rustdb from there. Fails
 * with 58P01 (undefined_file) if the plug-in is missing, and with 55000 if it belongs to another version.
 */
STATUS raft_plugin_load(Error *err);

/* Starts the thread. The only voter of a group elects itself at once. `changed` can be called before this returns. */
STATUS raft_start(const RaftOptions *options, Error *err, RaftGroup **out_group);
/*
 * Ends the thread, and writes nothing more. Open and later requests fail with 57P01 (admin_shutdown). The durable LSN
 * and the committed end of the log stay where they are, and a store that leads is stopped. May be repeated, but not
 * from two threads at once.
 */
void raft_stop(RaftGroup *group);
/* Stops the group and frees it. `group` may be NULL. No other call may be running. */
void raft_free(RaftGroup *group);

/* Returns a copy of the replica's current state, with its committed and flushed LSNs. */
RaftState raft_state(RaftGroup *group);
/* Copies the committed list of members. */
void raft_members(RaftGroup *group, RaftMembers *out_members);
/* Returns ST_OK while the group runs or is stalled. Otherwise fails with the reason why it has ended. */
STATUS raft_failure(RaftGroup *group, Error *err);
/* Changes the election timeout and the log retention of a running group. */
void raft_configure(RaftGroup *group, int64_t election_timeout_us, uint64_t log_retention_bytes);

/* ---- leading ---- */

/*
 * Makes the Raft thread take the engine's records as entries of `term`, and advance the durable LSN, until the lead is
 * lost. Call it after replay has reached the `committed` of an established state, and before the engine waits for its
 * first record. Returns false if the replica is not the established leader of `term`, or entry_log_lead has refused.
 */
MUST_CHECK bool raft_allow_writes(RaftGroup *group, uint64_t term);

/*
 * Hands the lead to the voter `target`; 0 = the voter that is furthest among those that answer. The leader first
 * commits the records that the engine has appended so far, and takes none while the target campaigns. Returns ST_OK
 * once this replica has lost the lead. Fails with 55000 if it does not lead or the target is no voter, 55006
 * (object_in_use) during another transfer, and 57014 after two election timeouts; it then leads on.
 */
STATUS raft_transfer(Ctx *cx, RaftGroup *group, uint64_t target);

/*
 * Gives up the lead at once, if the replica has it in `term`, and asks the furthest voter to campaign. For a leader
 * whose engine has stopped: the next engine needs a new term.
 */
void raft_resign(RaftGroup *group, uint64_t term);
/*
 * Sets whether this replica should lead. An ineligible replica votes, but campaigns only after three times the usual
 * silence.
 */
void raft_set_eligible(RaftGroup *group, bool eligible);
/*
 * Sets the members that a leader prefers when it chooses its successor, if one of them answers. Bit i of `places`
 * stands for RaftStatus.at[i].
 */
void raft_prefer_successors(RaftGroup *group, uint32_t places);

typedef enum RaftChangeKind {
    RAFT_ADD_LEARNER, /* needs `address` */
    RAFT_PROMOTE,     /* a learner becomes a voter; see RaftPeerStatus.caught_up */
    RAFT_DEMOTE,      /* a voter becomes a learner */
    RAFT_REMOVE,
} RaftChangeKind;

/*
 * Changes the members by one, at the leader, and waits until the change is committed and stored here. It needs no
 * engine. Asking for what is so already succeeds. Waits for a change that is under way first. Two members may have one
 * address, as when a node returns under a new id.
 *
 * Nothing has changed after 55000 (this replica is not the leader; `id` is the leader itself, is unknown, or has
 * another address; it was removed; the voters that answer would be no majority afterwards), 54000 (too many members)
 * and 22023 (a bad address). The outcome is open after 08007 (the lead was lost, or `timeout_us` has passed) and after
 * an interrupt of `cx`.
 */
STATUS raft_change_members(Ctx *cx, RaftGroup *group, RaftChangeKind kind, uint64_t id, const char *address,
                           int64_t timeout_us);

/* ---- ReadIndex ---- */

/*
 * Reads are confirmed in rounds. A ticket is the number of a round that begins after the call, so all callers between
 * two rounds share one. When the round has ended, its LSN is at or above the end of every commit that any node had
 * acknowledged before the call, and the local log is committed and synced that far. A round outlasts elections, and
 * never ends without a majority: deadlines are the caller's. Tickets start at 1, and rounds end in order.
 */
typedef uint64_t RaftTicket;

typedef struct RaftRead {
    RaftTicket ticket; /* the last round that has ended; 0 = none. It answers all tickets up to it. */
    Lsn lsn;
    uint64_t term;    /* of the leader that confirmed it. An engine that writes in another term is deposed. */
    int64_t begun_us; /* os_monotonic_us before the round began */
} RaftRead;

/*
 * Requests a ReadIndex round that begins after this call, and returns its ticket. It does not wait and takes no lock.
 */
RaftTicket raft_read_request(RaftGroup *group);
/* Returns the ticket of the last round that has ended. It takes no lock. */
RaftTicket raft_read_confirmed(RaftGroup *group);
/* Returns the result of the last round that has ended. */
RaftRead raft_read_last(RaftGroup *group);

/*
 * Sets the one function that the Raft thread calls after a round has ended, and once when the group ends
 * (raft_failure). It must not wait or call raft_read_listen. NULL removes it; when that returns, no call is running.
 */
void raft_read_listen(RaftGroup *group, void (*ended)(void *arg, RaftRead read), void *arg);

/*
 * Requests a round and waits for it; a negative timeout = without end. Fails with 57P03 (cannot_connect_now) after the
 * timeout, with an interrupt of `cx`, and with the status of raft_failure.
 */
STATUS raft_read_index(Ctx *cx, RaftGroup *group, int64_t timeout_us, RaftRead *out_read);

/*
 * Lets this replica take leases while it leads. Every member must run a program version that honours the promises of
 * lease.c. Any thread.
 */
void raft_allow_leases(RaftGroup *group, bool allows);
/*
 * Returns whether this replica holds a leader lease. If so, it is the leader at this moment, and no other node has
 * acknowledged a commit beyond *out_lsn; any later commit comes from this replica's own engine. ReadIndex rounds
 * acquire and renew the lease, and this call requests a round before the lease expires. It takes no lock.
 */
bool raft_read_leased(RaftGroup *group, Lsn *out_lsn);

/* ---- rest ---- */

/*
 * Sets whether a leader may quiesce the group (a *rest*): stop its ticks while it has no entries and no reads. All
 * members must know WIRE_REST.
 */
void raft_allow_rest(RaftGroup *group, bool allows);
/* Returns whether this replica is quiesced, so that its regular ticks are stopped. */
bool raft_is_resting(RaftGroup *group);

/* ---- status and reports ---- */

/* Replaces this replica's report. All members get it with each heartbeat, and an urgent one at once. */
void raft_publish(RaftGroup *group, const void *report, size_t len, bool is_urgent);

/*
 * One member, which may be this replica. Every node hears from every other, so all fields are known on followers too.
 */
typedef struct RaftPeerStatus {
    RaftMember member;
    int64_t
        silent_us; /* since its last message, or since this group started or the member was added; 0 for this replica */
    bool heard;    /* it has sent its state since this group started; else the fields below are zero */
    RaftCondition condition;
    RaftRole role;
    uint64_t term;
    Lsn flushed, committed;
    bool caught_up; /* it answers, and has synced what was committed here an election timeout ago */
    int64_t report_age_us;
    uint32_t report_len; /* 0 = it has published none */
    uint8_t report[RAFT_REPORT_BYTES_MAX];
} RaftPeerStatus;

typedef struct RaftCounts {
    uint64_t elections; /* leaders that this replica has seen come */
    uint64_t entries;   /* appended here */
    uint64_t syncs;
    uint64_t read_rounds;
    uint64_t messages_sent, messages_received;
    uint64_t messages_refused; /* malformed, or against the protocol */
} RaftCounts;

typedef struct RaftStatus {
    RaftState state;
    RaftCounts counts;
    int64_t busy_us; /* for so long the thread has not looked for messages; if that is long, it waits for the disk */
    uint32_t count;
    RaftPeerStatus at[RAFT_MEMBERS_MAX]; /* in the order of their ids */
} RaftStatus;

/* Copies the replica's state and counters, and what it knows of every member. */
void raft_status(RaftGroup *group, RaftStatus *out_status);
/* Copies what is known of the member `id`. Returns false if there is no such member. */
MUST_CHECK bool raft_peer_status(RaftGroup *group, uint64_t id, RaftPeerStatus *out_status);

#endif
