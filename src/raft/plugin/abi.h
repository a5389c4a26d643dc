/*
 * raft/plugin/abi.h: what the server and rustdb-raft.so say to each other. Both C and Go compile this file.
 *
 * Key idea: the library never sees an entry's bytes, only its index, term, size and kind. So no byte of the log is copied
 * into Go, and one call, a *turn*, carries a whole batch of commands in and the library's Ready out.
 *
 * A turn also advances the library past its Ready. The caller must therefore store that Ready before the next turn, or
 * else close the node. One node is used by one thread at a time.
 */
#ifndef RDB_RAFT_PLUGIN_ABI_H
#define RDB_RAFT_PLUGIN_ABI_H

#include <stdint.h>

enum {
    RAFT_ABI_VERSION = 1, /* raised with every change to this file */
    TURN_COMMANDS_MAX = 512,
    TURN_ENTRIES_MAX = 4096,
    TURN_MESSAGES_MAX = 1024, /* further ones are dropped, as the network may drop them */
    TURN_FAILURE_BYTES = 256,
    APPEND_ENTRIES_MAX = 1024, /* in one message */
};

/* The values travel between nodes. */
typedef enum MessageType {
    MESSAGE_APPEND = 1,
    MESSAGE_APPEND_ANSWER,
    MESSAGE_HEARTBEAT,
    MESSAGE_HEARTBEAT_ANSWER,
    MESSAGE_PRE_VOTE,
    MESSAGE_PRE_VOTE_ANSWER,
    MESSAGE_VOTE,
    MESSAGE_VOTE_ANSWER,
    MESSAGE_TIMEOUT_NOW,
    MESSAGE_SNAPSHOT, /* names the entry before the leader's first; never stepped as such */
    MESSAGE_TYPE_END,
} MessageType;

typedef struct EntryInfo {
    uint64_t index, term;
    uint32_t size;
    uint32_t is_members;
} EntryInfo;

/* The fields of raftpb.Message. The entries of an append have the indexes after `index`. */
typedef struct RaftMessage {
    uint64_t peer; /* the sender of a command's message, the receiver of a Ready's */
    uint64_t term, log_term, index, commit;
    uint64_t reject_hint;
    uint64_t context; /* of a heartbeat: a ReadIndex, or 0; of a vote: 1 during a transfer */
    uint32_t type;    /* MessageType */
    uint32_t reject;
    uint32_t entry_count;
    uint32_t first_entry; /* of a command: in Turn.received */
} RaftMessage;

typedef enum CommandKind {
    COMMAND_STEP = 1,
    COMMAND_TICK,
    COMMAND_CAMPAIGN,
    COMMAND_PROPOSE,         /* an entry of `argument` bytes */
    COMMAND_PROPOSE_MEMBERS, /* the same, for a ConfChange */
    COMMAND_READ_INDEX,      /* with the context `argument`, which is not 0 */
    /* `argument` is a member's id in all others. */
    COMMAND_TRANSFER,
    COMMAND_UNREACHABLE,
    COMMAND_SNAPSHOT_FAILED,
    COMMAND_MAKE_VOTER,
    COMMAND_MAKE_LEARNER,
    COMMAND_REMOVE,
} CommandKind;

typedef struct RaftCommand {
    uint32_t kind; /* CommandKind */
    uint64_t argument;
    RaftMessage message;
} RaftCommand;

typedef enum LibraryRole { LIBRARY_FOLLOWER, LIBRARY_CANDIDATE, LIBRARY_LEADER } LibraryRole;

typedef struct RaftReady {
    uint64_t term, vote, commit, leader, transferee;
    uint64_t applied;       /* the library has reported the committed entries up to here */
    uint64_t members_index; /* the last membership entry among those that this Ready reports; 0 = none */
    uint64_t read_context;  /* the last ReadIndex that was confirmed; 0 = none */
    uint64_t read_index;
    uint32_t role; /* LibraryRole */
    uint32_t more; /* another turn has work, even without commands */
    uint32_t entry_count, message_count;
    EntryInfo entries[TURN_ENTRIES_MAX + 1]; /* to append; the log is cut before the first */
    RaftMessage messages[TURN_MESSAGES_MAX];
} RaftReady;

typedef struct Turn {
    uint64_t first_index, last_index; /* of the stored log */
    uint32_t command_count, received_count;
    RaftCommand commands[TURN_COMMANDS_MAX];
    EntryInfo received[TURN_ENTRIES_MAX];
    RaftReady ready;
    char failure[TURN_FAILURE_BYTES]; /* what the library has panicked with */
} Turn;

/* The term of an entry from first_index - 1 on; UINT64_MAX if the log no longer has it. */
typedef uint64_t TermOf(void *log, uint64_t index);
/* Describes up to `count` entries from `index` on, and may stop after `bytes_max`. 0 if the log no longer has the first. */
typedef uint32_t Describe(void *log, uint64_t index, uint32_t count, uint64_t bytes_max, EntryInfo *out_entries);

typedef struct NodeSetup {
    uint64_t id, term, vote, commit, applied;
    uint64_t first_index, last_index;
    uint64_t seed; /* of the election timeouts */
    uint64_t message_bytes_max;
    uint32_t election_ticks, heartbeat_ticks, messages_in_flight;
    uint32_t voter_count, learner_count;
    const uint64_t *voters, *learners;
    /* The stored log. The plug-in remembers recent entries, so only a lagging member causes these calls. */
    void *log;
    TermOf *term_of;
    Describe *describe;
    char failure[TURN_FAILURE_BYTES];
} NodeSetup;

typedef void HostedFunction(void *arg);

/* The plug-in's functions are named rdb_raft_MEMBER. */
typedef struct RaftPlugin {
    uint32_t (*version)(void);
    /*
     * Calls fn(arg) on the calling thread, which stays attached to Go's runtime meanwhile. Without that, each call would attach
     * and detach it, at five system calls. The calls of `fn` must come from within the top 16 KiB of its stack.
     */
    void (*host)(HostedFunction *fn, void *arg);
    uintptr_t (*open)(NodeSetup *setup);          /* 0 = failed */
    uint32_t (*turn)(uintptr_t node, Turn *turn); /* 0 = failed, and the node can only be closed */
    void (*close)(uintptr_t node);
} RaftPlugin;

#endif
