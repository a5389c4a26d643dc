/*
 * raft/wire.c: encodes and checks what replicas send each other.
 */
#include "raft/wire.h"

enum { MEMBERS_FORMAT = 1, MEMBER_BYTES = 11 };

static void skip(Str *bytes, size_t len)
{
    ASSERT(len <= bytes->len);
    bytes->p += len;
    bytes->len -= len;
}

void wire_put_message(const RaftMessage *message, uint8_t out_bytes[WIRE_MESSAGE_BYTES])
{
    ASSERT(message->entry_count <= APPEND_ENTRIES_MAX);
    out_bytes[0] = (uint8_t)message->type;
    out_bytes[1] = (uint8_t)message->reject;
    store_u16(out_bytes + 2, (uint16_t)message->entry_count);
    store_u64(out_bytes + 4, message->term);
    store_u64(out_bytes + 12, message->log_term);
    store_u64(out_bytes + 20, message->index);
    store_u64(out_bytes + 28, message->commit);
    store_u64(out_bytes + 36, message->reject_hint);
    store_u64(out_bytes + 44, message->context);
}

void wire_put_entry(const EntryInfo *entry, uint8_t out_bytes[WIRE_ENTRY_BYTES])
{
    store_u64(out_bytes, entry->term);
    store_u32(out_bytes + 8, entry->size);
    out_bytes[12] = (uint8_t)entry->is_members;
}

static bool header_is_valid(const RaftMessage *m)
{
    /* The library takes a message of term 0 for its own, and skips all checks of the term. */
    if (m->type < MESSAGE_APPEND || m->type >= MESSAGE_TYPE_END || m->reject > 1 || m->term == 0 ||
        (m->term | m->index | m->commit | m->reject_hint) >= WIRE_NUMBER_END || m->log_term > m->term) {
        return false;
    }
    /* For the library, every index beyond the log has term 0, and would match. */
    if ((m->type == MESSAGE_APPEND || m->type == MESSAGE_SNAPSHOT) && (m->log_term == 0 || m->index == 0)) {
        return false;
    }
    return m->entry_count <= (m->type == MESSAGE_APPEND ? APPEND_ENTRIES_MAX : 0);
}

bool wire_get_message(Str bytes, RaftMessage *out_message, EntryInfo *out_entries, Str *out_data)
{
    if (bytes.len < WIRE_MESSAGE_BYTES) {
        return false;
    }
    RaftMessage m = {
        .type = (uint8_t)bytes.p[0],
        .reject = (uint8_t)bytes.p[1],
        .entry_count = load_u16(bytes.p + 2),
        .term = load_u64(bytes.p + 4),
        .log_term = load_u64(bytes.p + 12),
        .index = load_u64(bytes.p + 20),
        .commit = load_u64(bytes.p + 28),
        .reject_hint = load_u64(bytes.p + 36),
        .context = load_u64(bytes.p + 44),
    };
    if (!header_is_valid(&m)) {
        return false;
    }
    skip(&bytes, WIRE_MESSAGE_BYTES);
    uint64_t term_before = m.log_term;
    for (uint32_t i = 0; i < m.entry_count; i++) {
        if (bytes.len < WIRE_ENTRY_BYTES) {
            return false;
        }
        EntryInfo entry = {m.index + 1 + i, load_u64(bytes.p), load_u32(bytes.p + 8), (uint8_t)bytes.p[12]};
        skip(&bytes, WIRE_ENTRY_BYTES);
        Str data = {bytes.p, entry.size};
        if (entry.size > bytes.len || entry.term < term_before || entry.term > m.term || entry.is_members > 1 ||
            (entry.is_members && !wire_get_members(data, NULL))) {
            return false;
        }
        skip(&bytes, entry.size);
        term_before = entry.term;
        out_entries[i] = entry;
        out_data[i] = data;
    }
    *out_message = m;
    return bytes.len == 0;
}

void wire_put_read(const WireRead *read, uint8_t out_bytes[WIRE_READ_BYTES])
{
    store_u64(out_bytes, read->round);
    store_u64(out_bytes + 8, read->term);
    store_u64(out_bytes + 16, read->index);
    store_u64(out_bytes + 24, read->lsn.v);
}

bool wire_get_read(Str bytes, WireRead *out_read)
{
    if (bytes.len < WIRE_READ_BYTES || load_u64(bytes.p) == 0) {
        return false;
    }
    *out_read = (WireRead){load_u64(bytes.p), load_u64(bytes.p + 8), load_u64(bytes.p + 16), {load_u64(bytes.p + 24)}};
    return true;
}

void wire_put_state(const WireState *state, uint8_t out_bytes[WIRE_STATE_BYTES])
{
    ASSERT(state->report.len <= RAFT_REPORT_BYTES_MAX);
    out_bytes[0] = (uint8_t)state->condition;
    out_bytes[1] = (uint8_t)state->role;
    store_u16(out_bytes + 2, (uint16_t)state->report.len);
    store_u64(out_bytes + 4, state->term);
    store_u64(out_bytes + 12, state->readable_index);
    store_u64(out_bytes + 20, state->flushed.v);
    store_u64(out_bytes + 28, state->committed.v);
}

bool wire_get_state(Str bytes, WireState *out_state)
{
    if (bytes.len < WIRE_STATE_BYTES) {
        return false;
    }
    uint8_t condition = (uint8_t)bytes.p[0];
    uint8_t role = (uint8_t)bytes.p[1];
    size_t report_len = load_u16(bytes.p + 2);
    if (condition > RAFT_FAILED || role > RAFT_LEADER || report_len > RAFT_REPORT_BYTES_MAX ||
        report_len > bytes.len - WIRE_STATE_BYTES || load_u64(bytes.p + 12) >= WIRE_NUMBER_END) {
        return false;
    }
    *out_state = (WireState){
        .condition = (RaftCondition)condition,
        .role = (RaftRole)role,
        .term = load_u64(bytes.p + 4),
        .readable_index = load_u64(bytes.p + 12),
        .flushed = {load_u64(bytes.p + 20)},
        .committed = {load_u64(bytes.p + 28)},
        .report = {bytes.p + WIRE_STATE_BYTES, report_len},
    };
    return true;
}

size_t wire_put_members(const RaftMembers *members, uint8_t out_bytes[WIRE_MEMBERS_BYTES_MAX])
{
    ASSERT(members->count <= RAFT_MEMBERS_MAX);
    out_bytes[0] = MEMBERS_FORMAT;
    out_bytes[1] = (uint8_t)members->count;
    size_t len = 2;
    for (uint32_t i = 0; i < members->count; i++) {
        const RaftMember *member = &members->at[i];
        size_t address_len = strlen(member->address);
        store_u64(out_bytes + len, member->id);
        out_bytes[len + 8] = member->voter;
        store_u16(out_bytes + len + 9, (uint16_t)address_len);
        memcpy(out_bytes + len + MEMBER_BYTES, member->address, address_len);
        len += MEMBER_BYTES + address_len;
    }
    return len;
}

bool wire_get_members(Str bytes, RaftMembers *out_members)
{
    if (bytes.len < 2 || bytes.p[0] != MEMBERS_FORMAT || (uint8_t)bytes.p[1] > RAFT_MEMBERS_MAX) {
        return false;
    }
    RaftMembers members = {.count = (uint8_t)bytes.p[1]};
    skip(&bytes, 2);
    uint64_t id_before = 0;
    for (uint32_t i = 0; i < members.count; i++) {
        if (bytes.len < MEMBER_BYTES) {
            return false;
        }
        uint64_t id = load_u64(bytes.p);
        uint8_t voter = (uint8_t)bytes.p[8];
        size_t len = load_u16(bytes.p + 9);
        skip(&bytes, MEMBER_BYTES);
        if (id <= id_before || voter > 1 || len >= RAFT_ADDRESS_BYTES || len > bytes.len ||
            memchr(bytes.p, 0, len) != NULL) {
            return false;
        }
        members.at[i].id = id_before = id;
        members.at[i].voter = voter;
        memcpy(members.at[i].address, bytes.p, len);
        skip(&bytes, len);
    }
    if (bytes.len != 0 || raft_members_voters(&members) == 0) {
        return false;
    }
    if (out_members != NULL) {
        *out_members = members;
    }
    return true;
}
