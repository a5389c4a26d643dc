/*
 * The log as Raft's log: entries, the vote, power cuts, damage, and a full disk. test_borrowed.c adds a store.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/rng.h"
#include "helper_node.h"

enum { DATA_BYTES_MAX = 400 * 1024, ENTRIES_MAX = 400, STEPS = 40, SEGMENT_BYTES = 64 * 1024 };

/* ---- a model of the log ---- */

typedef struct ModelEntry {
    uint64_t term;
    EntryKind kind;
    uint32_t bytes; /* of its one record, or of its members */
    Lsn end;
} ModelEntry;

typedef struct Model {
    uint64_t last, synced, commit;
    uint64_t stored_commit; /* what came with the synced entries */
    EntryVote vote;
    ModelEntry entries[ENTRIES_MAX];
} Model;

static Entry entry_of(const Model *m, uint64_t index, char *data)
{
    const ModelEntry *e = &m->entries[index];
    const bool has_records = e->kind == ENTRY_NORMAL && e->bytes > 0;
    const size_t len = e->bytes + (has_records ? ENTRY_HEAD_BYTES : 0);
    memset(data, (int)(index * 7 + e->term), len);
    if (has_records) {
        memset(data, 0, ENTRY_HEAD_BYTES + ENTRY_RECORD_BYTES_MIN);
        store_u64(data, e->end.v - e->bytes);
        store_u32(data + ENTRY_HEAD_BYTES, e->bytes);
        data[ENTRY_HEAD_BYTES + 4] = TEST_WAL;
        store_u32(data + ENTRY_HEAD_BYTES + 16, e->bytes - ENTRY_RECORD_BYTES_MIN);
    }
    return (Entry){index, e->term, e->kind, {data, len}};
}

static void found(Fixture *f, Node *n, Model *m)
{
    open_store(f, true);
    close_store(f, true);
    node_init(n, f);
    node_found(n);
    const EntryBounds bounds = entry_log_bounds(n->log);
    assert_int_equal(bounds.base.index, 1);
    assert_int_equal(bounds.last.index, 2);
    *m = (Model){.last = 2, .synced = 2, .commit = 2, .stored_commit = 2, .vote = {1, 0}};
    m->entries[2] = (ModelEntry){.term = 1, .end = bounds.last.end};
}

static Status try_append(Node *n, Model *m, uint64_t index, EntryKind kind, uint32_t bytes)
{
    char *data = malloc(DATA_BYTES_MAX);
    const Lsn end = {m->entries[index - 1].end.v + (kind == ENTRY_NORMAL ? bytes : 0)};
    m->entries[index] = (ModelEntry){m->vote.term, kind, bytes, end};
    const Entry entry = entry_of(m, index, data);
    const Status st = entry_log_append(&n->f->cx, n->log, &entry, 1, m->commit);
    if (st == ST_OK) {
        m->last = index;
        m->synced = m->synced < index ? m->synced : index - 1;
    }
    free(data);
    return st;
}

static void append(Node *n, Model *m, EntryKind kind, uint32_t bytes)
{
    OK(n->f, try_append(n, m, m->last + 1, kind, bytes));
}

static void sync_log(Node *n, Model *m)
{
    OK(n->f, entry_log_sync(&n->f->cx, n->log));
    m->stored_commit = m->synced < m->last ? m->commit : m->stored_commit;
    m->synced = m->last;
}

static void commit(Node *n, Model *m, uint64_t index)
{
    entry_log_commit(n->log, m->commit = index);
}

static void next_term(Node *n, Model *m)
{
    m->vote = (EntryVote){m->vote.term + 1, 7};
    OK(n->f, entry_log_set_vote(&n->f->cx, n->log, m->vote));
}

static bool has_entry(Node *n, const Model *m, uint64_t index)
{
    char *data = malloc(DATA_BYTES_MAX);
    Entry entry;
    EntryPosition position = {0};
    OK(n->f, entry_log_read(&n->f->cx, n->log, index, &entry));
    assert_true(entry_log_position(n->log, index, &position));
    const Entry expected = entry_of(m, index, data);
    const bool equal = index <= m->last && entry.term == expected.term && entry.kind == expected.kind &&
                       str_eq(entry.data, expected.data) && position.term == entry.term &&
                       position.end.v == m->entries[index].end.v;
    free(data);
    return equal;
}

/* Are the log's entries the first ones of the model? */
static bool is_prefix(Node *n, const Model *m)
{
    const EntryBounds bounds = entry_log_bounds(n->log);
    for (uint64_t index = bounds.base.index < 2 ? 3 : bounds.base.index + 1; index <= bounds.last.index; index++) {
        if (!has_entry(n, m, index)) {
            return false;
        }
    }
    return true;
}

static void assert_equals_model(Node *n, const Model *m)
{
    assert_int_equal(entry_log_bounds(n->log).last.index, m->last);
    assert_true(is_prefix(n, m));
}

static void reopen(Node *n)
{
    node_close(n);
    node_open(n);
}

/* ---- entries ---- */

static void entries_of_all_kinds_are_read_back(void **state)
{
    static const uint32_t sizes[] = {0, 24, 4032, 4040, 61376, 100000, 300000, 0, 64};
    Fixture *f = *state;
    Node n;
    Model m;
    Entry entry;
    found(f, &n, &m);
    for (size_t i = 0; i < ARRAY_LEN(sizes); i++) {
        append(&n, &m, ENTRY_NORMAL, sizes[i]);
        append(&n, &m, ENTRY_MEMBERS, sizes[i] % 1000);
        assert_equals_model(&n, &m);
        next_term(&n, &m);
    }
    sync_log(&n, &m);
    reopen(&n);
    assert_equals_model(&n, &m);
    FAILS(f, ST_NOT_FOUND, entry_log_read(&f->cx, n.log, 1, &entry));
    FAILS(f, ST_NOT_FOUND, entry_log_read(&f->cx, n.log, m.last + 1, &entry));
    node_close(&n);
}

/* No block tells of it. A recovery without Raft must pass that entry, whose records may have freed pages. */
static void the_commit_of_the_last_entry_is_remembered(void **state)
{
    Fixture *f = *state;
    Node n;
    Model m;
    found(f, &n, &m);
    for (int syncs_first = 0; syncs_first <= 1; syncs_first++) {
        append(&n, &m, ENTRY_NORMAL, 64);
        if (syncs_first) {
            sync_log(&n, &m);
        }
        commit(&n, &m, m.last);
        sync_log(&n, &m);
        reopen(&n);
        assert_int_equal(entry_log_bounds(n.log).readable.index, m.last);
    }
    node_close(&n);
}

static void entries_that_do_not_fit_change_nothing(void **state)
{
    Fixture *f = *state;
    Node n;
    Model m;
    char data[128];
    found(f, &n, &m);
    append(&n, &m, ENTRY_NORMAL, 64);
    append(&n, &m, ENTRY_NORMAL, 64);
    commit(&n, &m, 3);
    Entry entry = entry_of(&m, 3, data);
    FAILS(f, ST_PROTOCOL_VIOLATION, entry_log_append(&f->cx, n.log, &entry, 1, 3)); /* it is committed */
    for (entry.index = 4; entry.index <= 6; entry.index++) { /* another start LSN, twice, and a gap */
        FAILS(f, ST_PROTOCOL_VIOLATION, entry_log_append(&f->cx, n.log, &entry, 1, 3));
    }
    entry = entry_of(&m, 4, data);
    entry.data.len -= 8;
    FAILS(f, ST_PROTOCOL_VIOLATION, entry_log_append(&f->cx, n.log, &entry, 1, 3));
    assert_equals_model(&n, &m);
    node_close(&n);
}

static void a_reader_sees_only_what_is_committed_and_synced(void **state)
{
    Fixture *f = *state;
    Node n;
    Model m;
    EntryReader *r = NULL;
    WalRecord record;
    found(f, &n, &m);
    assert_int_equal(entry_reader_open(&f->cx, n.log, (Lsn){m.entries[2].end.v + 8}, &r), ST_LOG_LOST);
    assert_non_null(strstr(f->err.message, "the log has no committed entry at LSN"));
    assert_null(r);
    err_clear(&f->err);
    OK(f, entry_reader_open(&f->cx, n.log, m.entries[2].end, &r));
    append(&n, &m, ENTRY_NORMAL, 100000);
    append(&n, &m, ENTRY_MEMBERS, 10);
    append(&n, &m, ENTRY_NORMAL, 200000);
    commit(&n, &m, 4);
    FAILS(f, ST_WOULD_BLOCK, entry_reader_next(&f->cx, r, &record));
    sync_log(&n, &m);
    entry_reader_wait(r, -1);
    OK(f, entry_reader_next(&f->cx, r, &record));
    assert_int_equal(record.end.v, m.entries[3].end.v);
    FAILS(f, ST_WOULD_BLOCK, entry_reader_next(&f->cx, r, &record));
    next_term(&n, &m);
    OK(f, try_append(&n, &m, 5, ENTRY_NORMAL, 150000)); /* the reader has blocks of the old one in memory */
    sync_log(&n, &m);
    commit(&n, &m, 5);
    OK(f, entry_reader_next(&f->cx, r, &record));
    assert_int_equal(record.end.v, m.entries[5].end.v);
    assert_int_equal(record.body[0], (uint8_t)(5 * 7 + m.vote.term));
    entry_reader_wake(r);
    entry_reader_wait(r, -1);
    entry_reader_close(r);
    node_close(&n);
}

/* ---- power cuts ---- */

static void take_step(Node *n, Model *m, Rng *rng)
{
    const uint32_t bytes = (uint32_t)(rng_below(rng, 4) == 0 ? rng_below(rng, 18000) : rng_below(rng, 600)) * 8 + 24;
    const uint64_t choice = rng_below(rng, 10);
    if (choice < 2 && m->commit < m->last && m->entries[m->last].term < m->vote.term) {
        OK(n->f, try_append(n, m, m->commit + 1 + rng_below(rng, m->last - m->commit), ENTRY_NORMAL, bytes));
    } else if (choice < 2) {
        next_term(n, m);
    } else if (choice == 2) {
        sync_log(n, m);
        commit(n, m, m->commit + rng_below(rng, m->last - m->commit + 1));
        OK(n->f, entry_log_release(&n->f->cx, n->log, m->entries[m->commit].end));
    } else if (choice < 5) {
        sync_log(n, m);
    } else if (m->entries[m->last].term < m->vote.term && m->commit < m->last) {
        OK(n->f, try_append(n, m, m->commit + 1, ENTRY_NORMAL, 0));
    } else {
        append(n, m, choice == 5 ? ENTRY_MEMBERS : ENTRY_NORMAL, bytes);
    }
}

static bool same_vote(EntryVote a, EntryVote b)
{
    return a.term == b.term && a.vote == b.vote;
}

/* The cut came in the step from `before` to `after`. */
static bool keeps_promises(Node *n, const Model *before, const Model *after)
{
    const EntryBounds bounds = entry_log_bounds(n->log);
    const EntryVote vote = entry_log_vote(n->log);
    return (same_vote(vote, before->vote) || same_vote(vote, after->vote)) &&
           bounds.last.index >= (before->synced < after->synced ? before->synced : after->synced) &&
           bounds.commit <= after->commit &&
           (bounds.commit >= before->stored_commit || after->synced < before->synced) &&
           (is_prefix(n, before) || is_prefix(n, after));
}

/* Runs `check` on what a cut after this I/O leaves. */
static bool on_survivor(Fixture *f, uint64_t io, uint64_t seed, bool (*check)(Fixture *f, const void *arg),
                        const void *arg)
{
    SimDisk *disk = f->disk;
    Vfs *vfs = f->vfs;
    OK(f, simdisk_survivor_at(disk, io, seed, &f->err, &f->disk));
    OK(f, simdisk_vfs(f->disk, &f->err, &f->vfs));
    const bool sound = check(f, arg);
    vfs_free(f->vfs);
    simdisk_free(f->disk);
    f->disk = disk;
    f->vfs = vfs;
    return sound;
}

static bool check_step(Fixture *f, const void *arg)
{
    const Model *before = arg;
    Node n;
    node_init(&n, f);
    node_open(&n);
    const bool sound = keeps_promises(&n, before, before + 1);
    const EntryPosition last = entry_log_bounds(n.log).last;
    const Entry next = {.index = last.index + 1, .term = 1000};
    OK(f, entry_log_append(&f->cx, n.log, &next, 1, 0));
    reopen(&n); /* what the cut has left behind the end is not taken for entries, nor for damage */
    assert_int_equal(entry_log_bounds(n.log).last.index, next.index);
    node_close(&n);
    return sound;
}

static bool survives_cuts(uint64_t seed)
{
    void *state = NULL;
    Model *models = calloc(STEPS + 1, sizeof *models);
    uint64_t ios[STEPS + 1];
    bool sound = true;
    Node n;
    Rng rng;
    assert_int_equal(setup_sim(&state), 0);
    Fixture *f = state;
    OK(f, simdisk_record(f->disk, true, &f->err));
    found(f, &n, &models[0]);
    entry_log_keep_from(n.log, UINT64_MAX);
    rng_seed(&rng, seed);
    ios[0] = simdisk_io_count(f->disk);
    for (size_t i = 1; i <= STEPS; i++) {
        models[i] = models[i - 1];
        take_step(&n, &models[i], &rng);
        ios[i] = simdisk_io_count(f->disk);
    }
    node_close(&n);
    for (size_t i = 0; sound && i < STEPS; i++) {
        for (uint64_t io = simdisk_next_change(f->disk, ios[i]); sound && io != 0 && io <= ios[i + 1];
             io = simdisk_next_change(f->disk, io)) {
            sound = on_survivor(f, io, rng_next(&rng), check_step, &models[i]);
        }
    }
    free(models);
    assert_int_equal(teardown(&state), 0);
    return sound;
}

static void a_power_cut_at_any_point_keeps_what_was_promised(void **state)
{
    const char *wanted = getenv("RDB_CRASH_RUNS");
    const uint64_t runs = wanted != NULL ? strtoull(wanted, NULL, 10) : 4;
    (void)state;
    for (uint64_t seed = 1; seed <= runs; seed++) {
        if (!survives_cuts(seed)) {
            fail_msg("seed %llu", (unsigned long long)seed);
        }
    }
}

static void planted_bugs_are_found(void **state)
{
    static const char *const plants[] = {"forget_vote", "commit_index_not_stored"};
    (void)state;
#ifndef RDB_SLOW_CHECKS
    skip();
#endif
    for (size_t i = 0; i < ARRAY_LEN(plants); i++) {
        assert_int_equal(setenv("RDB_PLANT", plants[i], 1), 0);
        const bool sound = survives_cuts(1);
        assert_int_equal(unsetenv("RDB_PLANT"), 0);
        assert_false(sound);
    }
}

static bool check_conversion(Fixture *f, const void *arg)
{
    const ObjectRef *ref = arg;
    bool is_node = false;
    Node n;
    node_init(&n, f);
    OK(f, entry_log_exists(f->vfs, &f->err, &is_node));
    if (is_node) {
        node_open(&n);
    } else {
        node_found(&n);
    }
    node_open_store(&n);
    StoreObject *o = open_object(f, *ref);
    const bool sound = get_cell(f, o, 0, 0) == 42;
    object_close(o);
    node_close(&n);
    return sound;
}

static void a_conversion_goes_on_after_a_power_cut(void **state)
{
    Fixture *f = *state;
    Node n;
    OK(f, simdisk_record(f->disk, true, &f->err));
    open_store(f, true);
    const ObjectRef ref = make_object(f);
    StoreObject *o = open_object(f, ref);
    set_cell(f, o, add_page(f, o), 0, 42);
    object_close(o);
    close_store(f, true);
    const uint64_t first = simdisk_io_count(f->disk);
    node_init(&n, f);
    node_found(&n);
    node_close(&n);
    for (uint64_t io = simdisk_next_change(f->disk, first); io != 0; io = simdisk_next_change(f->disk, io)) {
        assert_true(on_survivor(f, io, io, check_conversion, &ref));
    }
}

/* ---- damage ---- */

static void damage(Fixture *f, uint64_t segment, uint64_t offset)
{
    char path[WAL_PATH_BYTES];
    wal_segment_path(segment, path);
    OK(f, simdisk_corrupt(f->disk, path, offset + 8, 8, &f->err));
}

/* Leaves the log closed, with five entries of one block each. Returns the place of the last. */
static WalPlace write_five(Fixture *f, Node *n)
{
    Model m;
    found(f, n, &m);
    next_term(n, &m);
    for (int i = 0; i < 5; i++) {
        append(n, &m, ENTRY_NORMAL, 64);
        sync_log(n, &m);
    }
    const WalPlace last = slot_place(index_slot(&n->log->index, m.last));
    OK(f, file_sync(n->log->state_file.file, &f->err));
    node_close(n);
    return last;
}

static void valid_blocks_behind_a_bad_one_are_a_lost_log(void **state)
{
    Fixture *f = *state;
    Node n;
    const WalPlace last = write_five(f, &n);
    OK(f, simdisk_corrupt(f->disk, ENTRY_STATE_FILE, 32768, 8, &f->err)); /* the mark would tell too */
    damage(f, last.segment, last.offset - WAL_BLOCK_ALIGN);
    FAILS(f, ST_LOG_LOST, node_try_open(&n));
}

static void a_damaged_last_entry_is_a_lost_log(void **state)
{
    Fixture *f = *state;
    Node n;
    const WalPlace last = write_five(f, &n);
    damage(f, last.segment, last.offset);
    FAILS(f, ST_LOG_LOST, node_try_open(&n));
}

static void damage_while_open_is_a_lost_log(void **state)
{
    Fixture *f = *state;
    Node n;
    Entry entry;
    const WalPlace last = write_five(f, &n);
    node_open(&n);
    damage(f, last.segment, last.offset);
    FAILS(f, ST_LOG_LOST, entry_log_read(&f->cx, n.log, entry_log_bounds(n.log).last.index, &entry));
    node_close(&n);
}

static void the_vote_survives_one_damaged_copy_and_not_two(void **state)
{
    Fixture *f = *state;
    Node n;
    (void)write_five(f, &n);
    for (uint64_t slot = 0; slot < 2; slot++) {
        OK(f, simdisk_corrupt(f->disk, ENTRY_STATE_FILE, slot * 16384 + 48, 8, &f->err));
        node_open(&n);
        assert_true(same_vote(entry_log_vote(n.log), (EntryVote){2, 7}));
        node_open_store(&n);
        node_close(&n);
    }
    OK(f, simdisk_corrupt(f->disk, ENTRY_STATE_FILE, 48, 8, &f->err));
    OK(f, simdisk_corrupt(f->disk, ENTRY_STATE_FILE, 16384 + 48, 8, &f->err));
    FAILS(f, ST_LOG_LOST, node_try_open(&n));
    OK(f, vfs_unlink(f->vfs, ENTRY_STATE_FILE, &f->err));
    FAILS(f, ST_LOG_LOST, node_try_open(&n));
    FAILS(f, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, try_open(f, false));
}

static void a_failed_sync_is_final(void **state)
{
    Fixture *f = *state;
    Node n;
    Model m;
    found(f, &n, &m);
    append(&n, &m, ENTRY_NORMAL, 64);
    simdisk_fail_at(f->disk, SIM_SYNCS, 1, false, ST_DISK_FULL);
    FAILS(f, ST_IO_ERROR, entry_log_sync(&f->cx, n.log));
    FAILS(f, ST_IO_ERROR, entry_log_sync(&f->cx, n.log));
    FAILS(f, ST_IO_ERROR, entry_log_set_vote(&f->cx, n.log, (EntryVote){5, 5}));
    assert_int_equal(entry_log_bounds(n.log).synced.index, 2);
    node_close(&n);
}

/* ---- space ---- */

static void fill_and_commit(Node *n, Model *m, unsigned segments)
{
    for (unsigned i = 0; i < 2 * segments; i++) {
        append(n, m, ENTRY_NORMAL, 28000);
    }
    sync_log(n, m);
    commit(n, m, m->last);
    OK(n->f, entry_log_release(&n->f->cx, n->log, m->entries[m->last].end));
}

static void log_is_kept_for_replicas_up_to_the_retention(void **state)
{
    Fixture *f = *state;
    Node n;
    Model m;
    found(f, &n, &m);
    entry_log_set_retention(n.log, UINT64_C(8) * SEGMENT_BYTES);
    entry_log_keep_from(n.log, 6);
    fill_and_commit(&n, &m, 6);
    assert_in_range(entry_log_bounds(n.log).base.index, 2, 5);
    fill_and_commit(&n, &m, 6);
    assert_in_range(entry_log_bounds(n.log).base.index, 6, m.last - 16);
    entry_log_keep_from(n.log, UINT64_MAX);
    OK(f, entry_log_tick(&f->cx, n.log)); /* no store is open */
    const EntryPosition base = entry_log_bounds(n.log).base;
    assert_in_range(base.index, m.last - 3, m.last - 1);
    reopen(&n);
    assert_int_equal(entry_log_bounds(n.log).base.end.v, base.end.v);
    assert_equals_model(&n, &m);
    node_close(&n);
}

static void a_full_disk_refuses_entries_and_takes_votes(void **state)
{
    Fixture *f = *state;
    Node n;
    Model m;
    found(f, &n, &m);
    fill_and_commit(&n, &m, 6);
    simdisk_set_capacity(f->disk, simdisk_used_bytes(f->disk));
    FAILS(f, ST_DISK_FULL, try_append(&n, &m, m.last + 1, ENTRY_NORMAL, 100000));
    next_term(&n, &m);
    assert_equals_model(&n, &m);
    assert_int_equal(entry_log_bounds(n.log).base.index, 1);
    (void)!entry_log_tick(&f->cx, n.log); /* it gives up the log that only other replicas need */
    err_clear(&f->err);
    append(&n, &m, ENTRY_NORMAL, 100000);
    sync_log(&n, &m);
    reopen(&n);
    assert_equals_model(&n, &m);
    node_close(&n);
}

#define SIM(test) cmocka_unit_test_setup_teardown(test, setup_sim, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        SIM(entries_of_all_kinds_are_read_back),
        cmocka_unit_test_setup_teardown(entries_of_all_kinds_are_read_back, setup_real, teardown),
        SIM(the_commit_of_the_last_entry_is_remembered),
        SIM(entries_that_do_not_fit_change_nothing),
        SIM(a_reader_sees_only_what_is_committed_and_synced),
        cmocka_unit_test(a_power_cut_at_any_point_keeps_what_was_promised),
        cmocka_unit_test(planted_bugs_are_found),
        SIM(a_conversion_goes_on_after_a_power_cut),
        SIM(valid_blocks_behind_a_bad_one_are_a_lost_log),
        SIM(a_damaged_last_entry_is_a_lost_log),
        SIM(damage_while_open_is_a_lost_log),
        SIM(the_vote_survives_one_damaged_copy_and_not_two),
        SIM(a_failed_sync_is_final),
        SIM(log_is_kept_for_replicas_up_to_the_retention),
        SIM(a_full_disk_refuses_entries_and_takes_votes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
