/*
 * What comes from outside: a missing plug-in, malformed messages, and well-formed ones that make no sense.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "helper_group.h"
#include "raft/wire.h"

/* It runs first, because a process that has the plug-in looks for no other. */
static void a_missing_or_foreign_plugin_is_named(void **state)
{
    (void)state;
    Error err = {0};
    setenv("RUSTDB_RAFT_PLUGIN", "/nonexistent/rustdb-raft.so", 1);
    assert_int_equal(raft_plugin_load(&err), ST_FILE_NOT_FOUND);
    assert_non_null(strstr(err.message, "/nonexistent/rustdb-raft.so"));
    err_clear(&err);
    setenv("RUSTDB_RAFT_PLUGIN", "/dev/null", 1);
    assert_int_equal(raft_plugin_load(&err), ST_OBJECT_NOT_IN_PREREQUISITE_STATE);
    assert_non_null(strstr(err.hint, "make plugin"));
    unsetenv("RUSTDB_RAFT_PLUGIN");
    assert_int_equal(raft_plugin_load(NULL), ST_OK);
}

static bool is_accepted(RaftMessage message, EntryInfo entry, size_t missing_bytes)
{
    static EntryInfo entries[APPEND_ENTRIES_MAX];
    static Str data[APPEND_ENTRIES_MAX];
    uint8_t bytes[WIRE_MESSAGE_BYTES + WIRE_ENTRY_BYTES + 8] = {0};
    wire_put_message(&message, bytes);
    wire_put_entry(&entry, bytes + WIRE_MESSAGE_BYTES);
    return wire_get_message((Str){(char *)bytes, sizeof bytes - missing_bytes}, &message, entries, data);
}

static void a_malformed_append_is_refused(void **state)
{
    (void)state;
    const RaftMessage good = {.type = MESSAGE_APPEND, .term = 5, .log_term = 3, .index = 9, .entry_count = 1};
    const EntryInfo entry = {.term = 4, .size = 8};
    assert_true(is_accepted(good, entry, 0));
    for (size_t missing = 1; missing <= WIRE_MESSAGE_BYTES + WIRE_ENTRY_BYTES + 8; missing++) {
        assert_false(is_accepted(good, entry, missing));
    }
    RaftMessage bad[] = {good, good, good, good, good, good};
    bad[0].type = MESSAGE_HEARTBEAT;
    bad[1].type = MESSAGE_TYPE_END;
    bad[2].log_term = 0;
    bad[3].log_term = 6;
    bad[4].index = UINT64_MAX;
    bad[5].entry_count = 2;
    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        assert_false(is_accepted(bad[i], entry, 0));
    }
    assert_false(is_accepted(good, (EntryInfo){.term = 2, .size = 8}, 0));
    assert_false(is_accepted(good, (EntryInfo){.term = 6, .size = 8}, 0));
    assert_false(is_accepted(good, (EntryInfo){.term = 4, .size = 7}, 0));
    assert_false(is_accepted(good, (EntryInfo){.term = 4, .size = 8, .is_members = 1}, 0));
}

static void a_list_of_members_needs_order_and_a_voter(void **state)
{
    (void)state;
    uint8_t bytes[WIRE_MEMBERS_BYTES_MAX];
    RaftMembers list = {.count = 2, .at = {{1, true, "a:1"}, {7, false, "b:1"}}};
    RaftMembers read;
    assert_true(wire_get_members((Str){(char *)bytes, wire_put_members(&list, bytes)}, &read));
    assert_true(read.count == 2 && read.at[1].id == 7 && !read.at[1].voter);
    assert_string_equal(read.at[1].address, "b:1");
    list.at[0].id = 7;
    assert_false(wire_get_members((Str){(char *)bytes, wire_put_members(&list, bytes)}, NULL));
    list.at[0] = (RaftMember){1, false, "a:1"};
    assert_false(wire_get_members((Str){(char *)bytes, wire_put_members(&list, bytes)}, NULL));
}

/* ---- a member that talks nonsense ---- */

static uint64_t near(Rig *rig, uint64_t value)
{
    const uint64_t moved = value + rng_below(&rig->rng, 5);
    return moved > 2 ? moved - 2 : 0;
}

static void send_nonsense(Rig *rig, Peers *from, const Replica *to)
{
    const EntryBounds bounds = entry_log_bounds(to->node.log);
    const uint64_t term = raft_state(to->group).term;
    RaftMessage message = {
        .type = 1 + (uint32_t)rng_below(&rig->rng, MESSAGE_TYPE_END),
        .term = near(rig, term - 1),
        .log_term = rng_below(&rig->rng, 2) == 0 ? bounds.last.term : near(rig, bounds.last.term),
        .index = near(rig, bounds.last.index),
        .commit = near(rig, bounds.commit - 1),
        .reject = rng_below(&rig->rng, 3) == 0,
        .reject_hint = near(rig, bounds.last.index),
        .context = rng_below(&rig->rng, 2),
    };
    message.entry_count = message.type == MESSAGE_APPEND;
    const EntryInfo entry = {.term = message.term, .size = rng_below(&rig->rng, 4) == 0 ? 8 : 0};
    uint8_t bytes[WIRE_MESSAGE_BYTES + WIRE_ENTRY_BYTES + 8] = {0};
    wire_put_message(&message, bytes);
    wire_put_entry(&entry, bytes + WIRE_MESSAGE_BYTES);
    const Str part = {(char *)bytes, WIRE_MESSAGE_BYTES + message.entry_count * (WIRE_ENTRY_BYTES + entry.size)};
    peers_send(from, to->id, rng_below(&rig->rng, 8) == 0 ? (uint8_t)rng_below(&rig->rng, 7) : WIRE_MESSAGE, &part, 1);
}

static void ignore(void *arg, NodeId from, uint8_t kind, Str payload)
{
    (void)arg, (void)from, (void)kind, (void)payload;
}

/* The replica may believe that it has lost its log or needs a copy, but neither it nor the library may fail. */
static void talk_nonsense(Rig *rig)
{
    Replica *victim = &rig->at[1];
    uint64_t refused = 0;
    replica_stop(&rig->at[2]);
    Peers *peers = rig_open_peers(rig, 2);
    OK(rig, peers_set_address(peers, 1, victim->address, &rig->err));
    for (int batch = 0; batch < 1500; batch++) {
        for (uint64_t n = 1 + rng_below(&rig->rng, 4); n > 0; n--) {
            send_nonsense(rig, peers, victim);
        }
        peers_poll(peers, 0, &(PeerReceiver){.message = ignore});
        os_sleep_us(5000);
        RaftStatus status;
        raft_status(victim->group, &status);
        refused += status.counts.messages_refused;
        if (status.state.condition == RAFT_FAILED) {
            OK(rig, raft_failure(victim->group, &rig->err));
        } else if (status.state.condition != RAFT_RUNNING) {
            replica_stop(victim);
            replica_start(victim);
        }
    }
    ASSERT(refused > 0 && raft_state(victim->group).term > 20);
    peers_close(peers);
}

static void nonsense_does_not_fail_the_library(void **state)
{
    (void)state;
    assert_true(rig_run(1, 2, talk_nonsense, NULL));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_missing_or_foreign_plugin_is_named),
        cmocka_unit_test(a_malformed_append_is_refused),
        cmocka_unit_test(a_list_of_members_needs_order_and_a_voter),
        cmocka_unit_test(nonsense_does_not_fail_the_library),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
