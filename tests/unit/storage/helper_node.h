/*
 * A Fixture's directory as the node of a cluster, with a thread that stands in for Raft: it commits what the store logs at
 * once, as in a cluster of one node.
 */
#ifndef RDB_TESTS_HELPER_NODE_H
#define RDB_TESTS_HELPER_NODE_H

#include "helper_store.h"
#include "storage/entries/entry_int.h"

typedef struct Node {
    Fixture *f;
    EntryLogConfig config;
    EntryLog *log;
    uint64_t term; /* in which its store leads, or has led */
    OsThread *raft;
    _Atomic uint32_t wakes;
    _Atomic bool stops;
} Node;

/* The log is not open. Its config has the fixture's ring and master keys, and no background thread. */
void node_init(Node *n, Fixture *f);
EntryMembers one_member(void);
/* Converts the fixture's cleanly closed store, and opens the log. */
void node_found(Node *n);
STATUS node_try_open(Node *n);
void node_open(Node *n);
void node_close(Node *n); /* also the store, without a checkpoint */

/* Opens the store as a follower, at the readable end. */
void node_open_store(Node *n);
/* Wins an election, commits the term's first entry, opens the store and lets it write. */
void node_elect(Node *n);
/* Appends all that the store wants to be durable, without a sync. Returns the last index. */
uint64_t node_propose(Node *n);
/* node_elect, and starts the thread. */
void node_lead(Node *n);
/* Closes the store, and ends the thread. */
void node_step_down(Node *n, bool checkpoint);

/* Gives `to`, whose fixture is empty, a base copy of the closed store of `from`, and opens its log. */
void node_copy(Node *from, Node *to);
/* Gives `to` the readable entries that it lacks, as committed ones. */
void node_replicate(Node *from, Node *to);

#endif
