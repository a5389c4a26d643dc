/*
 * raft/wire.h: the messages between replicas, and the data of a membership entry. README.md has the formats.
 *
 * The decoders take any bytes, and accept only what is consistent in itself. What depends on the receiver's log is
 * checked in receive.c. A state or a read may be longer than this version knows, so that a later one can add fields.
 */
#ifndef RDB_RAFT_WIRE_H
#define RDB_RAFT_WIRE_H

#include "base/str.h"
#include "raft/group.h"
#include "raft/plugin/abi.h"

/* The `kind` of peers_send. */
typedef enum WireKind { WIRE_MESSAGE = 1, WIRE_READ_REQUEST, WIRE_READ_ANSWER, WIRE_STATE, WIRE_REST } WireKind;

enum {
    WIRE_MESSAGE_BYTES = 52, /* without its entries */
    WIRE_ENTRY_BYTES = 13,   /* without its data */
    WIRE_READ_BYTES = 32,
    WIRE_STATE_BYTES = 36, /* without its report */
    WIRE_MEMBERS_BYTES_MAX = 2 + RAFT_MEMBERS_MAX * (11 + RAFT_ADDRESS_BYTES),
};

/* Terms and indexes stay below it, so that no sum of them overflows. */
#define WIRE_NUMBER_END (UINT64_C(1) << 62)

/* Encodes the header of a message, without its entries. */
void wire_put_message(const RaftMessage *message, uint8_t out_bytes[WIRE_MESSAGE_BYTES]);
/* Encodes the header of an entry, without its data. */
void wire_put_entry(const EntryInfo *entry, uint8_t out_bytes[WIRE_ENTRY_BYTES]);
/*
 * Decodes a message with its entries, and returns false if it is malformed. The arrays must hold APPEND_ENTRIES_MAX,
 * and the data point into `bytes`. `peer` and `first_entry` are set to zero.
 */
MUST_CHECK bool wire_get_message(Str bytes, RaftMessage *out_message, EntryInfo *out_entries, Str *out_data);

/* A follower's request has only the round. */
typedef struct WireRead {
    uint64_t round;
    uint64_t term, index;
    Lsn lsn;
} WireRead;

/* Encodes a ReadIndex request or answer. */
void wire_put_read(const WireRead *read, uint8_t out_bytes[WIRE_READ_BYTES]);
/* Decodes a ReadIndex request or answer. Returns false if it is malformed. */
MUST_CHECK bool wire_get_read(Str bytes, WireRead *out_read);

typedef struct WireState {
    RaftCondition condition;
    RaftRole role;
    uint64_t term;
    uint64_t readable_index; /* it will never need the entries up to here again */
    Lsn flushed, committed;
    Str report;
} WireState;

/* Encodes a replica's state. The caller sends the report after it. */
void wire_put_state(const WireState *state, uint8_t out_bytes[WIRE_STATE_BYTES]);
/* Decodes a replica's state, whose report points into `bytes`. Returns false if it is malformed. */
MUST_CHECK bool wire_get_state(Str bytes, WireState *out_state);

/* Encodes the data of a membership entry, which is the whole new list without its index. Returns its length. */
size_t wire_put_members(const RaftMembers *members, uint8_t out_bytes[WIRE_MEMBERS_BYTES_MAX]);
/*
 * Decodes the data of a membership entry. Returns false if it is malformed or has no voter. `out_members` may be NULL.
 */
MUST_CHECK bool wire_get_members(Str bytes, RaftMembers *out_members);

#endif
