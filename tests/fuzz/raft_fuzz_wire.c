/*
 * tests/fuzz/raft_fuzz_wire.c: any bytes as each kind of message from another replica. What is accepted encodes to the same bytes.
 */
#include <stdint.h>

#include "raft/wire.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void as_message(Str bytes)
{
    static EntryInfo entries[APPEND_ENTRIES_MAX];
    static Str data[APPEND_ENTRIES_MAX];
    RaftMessage message;
    uint8_t again[WIRE_MESSAGE_BYTES];
    if (!wire_get_message(bytes, &message, entries, data)) {
        return;
    }
    wire_put_message(&message, again);
    ASSERT(message.term != 0 && memcmp(again, bytes.p, WIRE_MESSAGE_BYTES) == 0);
    const char *at = bytes.p + WIRE_MESSAGE_BYTES;
    for (uint32_t i = 0; i < message.entry_count; i++) {
        wire_put_entry(&entries[i], again);
        ASSERT(memcmp(again, at, WIRE_ENTRY_BYTES) == 0 && data[i].p == at + WIRE_ENTRY_BYTES);
        ASSERT(entries[i].index > message.index && entries[i].term <= message.term);
        at = data[i].p + data[i].len;
    }
    ASSERT(at == bytes.p + bytes.len);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const Str bytes = {(const char *)data, size};
    uint8_t again[WIRE_MEMBERS_BYTES_MAX];
    WireRead read;
    WireState state;
    RaftMembers members;
    as_message(bytes);
    if (wire_get_read(bytes, &read)) {
        wire_put_read(&read, again);
        ASSERT(memcmp(again, data, WIRE_READ_BYTES) == 0);
    }
    if (wire_get_state(bytes, &state)) {
        wire_put_state(&state, again);
        ASSERT(memcmp(again, data, WIRE_STATE_BYTES) == 0 && state.report.len <= size - WIRE_STATE_BYTES);
    }
    if (wire_get_members(bytes, &members)) {
        ASSERT(wire_put_members(&members, again) == size && memcmp(again, data, size) == 0);
    }
    return 0;
}
