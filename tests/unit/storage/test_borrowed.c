/*
 * A store on the log of a node: what it recovers, when its records are durable, and how it becomes a single server's again.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "helper_node.h"
#include "storage/archive/history.h"

/* Leaves the log open, and the store closed. The object has one page, whose first cell is 1. */
static ObjectRef found(Fixture *f, Node *n)
{
    open_store(f, true);
    const ObjectRef ref = make_object(f);
    StoreObject *o = open_object(f, ref);
    set_cell(f, o, add_page(f, o), 0, 1);
    object_close(o);
    close_store(f, true);
    node_init(n, f);
    node_found(n);
    return ref;
}

/* Returns the end of the record, and asks for it to be durable. */
static Lsn write_cell(Fixture *f, ObjectRef ref, uint64_t value)
{
    StoreObject *o = open_object(f, ref);
    set_cell(f, o, 0, 0, value);
    object_close(o);
    wal_request(f->store, wal_end(f->store));
    return wal_end(f->store);
}

static uint64_t read_cell(Fixture *f, ObjectRef ref)
{
    StoreObject *o = open_object(f, ref);
    const uint64_t value = get_cell(f, o, 0, 0);
    object_close(o);
    return value;
}

static void durable_is_the_lesser_of_committed_and_synced(void **state)
{
    Fixture *f = *state;
    Node n;
    const ObjectRef ref = found(f, &n);
    node_elect(&n);
    const Lsn first = write_cell(f, ref, 2);
    assert_true(entry_log_peek(n.log, n.term).len > 0); /* a proposal that is dropped comes again */
    entry_log_commit(n.log, node_propose(&n));
    assert_true(lsn_lt(wal_durable(f->store), first));
    const Lsn second = write_cell(f, ref, 3);
    const uint64_t index = node_propose(&n);
    OK(f, entry_log_sync(&f->cx, n.log));
    assert_int_equal(wal_durable(f->store).v, first.v);
    entry_log_commit(n.log, index);
    assert_int_equal(wal_durable(f->store).v, second.v);
    node_close(&n);
}

typedef struct Waiter {
    WalWaiter node;
    int answers;
    bool durable;
} Waiter;

static void note_answer(WalWaiter *node, bool durable)
{
    Waiter *w = (Waiter *)node;
    w->answers++;
    w->durable = durable;
}

/* The next leader replaces a record that this store waits for. Is the waiter told that it is durable? */
static bool acknowledges_replaced_record(Fixture *f)
{
    Node n;
    Waiter waiter = {0};
    const ObjectRef ref = found(f, &n);
    node_elect(&n);
    wal_on_durable(f->store, write_cell(f, ref, 2), &waiter.node, note_answer);
    const Entry other = {.index = node_propose(&n), .term = n.term + 1};
    OK(f, entry_log_sync(&f->cx, n.log));
    OK(f, entry_log_append(&f->cx, n.log, &other, 1, other.index));
    OK(f, entry_log_sync(&f->cx, n.log));
    entry_log_commit(n.log, other.index);
    assert_int_equal(waiter.answers, 1);
    FAILS(f, ST_CRASH_SHUTDOWN, store_state(f->store, &f->err));
    node_step_down(&n, true);
    node_open_store(&n);
    FAILS(f, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, entry_log_lead(n.log, n.term, &f->err));
    assert_int_equal(read_cell(f, ref), 1);
    node_close(&n);
    return waiter.durable;
}

static void durable_never_moves_after_the_term(void **state)
{
    assert_false(acknowledges_replaced_record(*state));
}

static void the_planted_bug_is_found(void **state)
{
#ifndef RDB_SLOW_CHECKS
    skip();
#endif
    assert_int_equal(setenv("RDB_PLANT", "durable_moves_after_term", 1), 0);
    const bool acknowledges = acknowledges_replaced_record(*state);
    assert_int_equal(unsetenv("RDB_PLANT"), 0);
    assert_true(acknowledges);
}

static void recovery_ends_where_it_is_told(void **state)
{
    Fixture *f = *state;
    Node n;
    const ObjectRef ref = found(f, &n);
    node_lead(&n);
    const Lsn first = write_cell(f, ref, 2);
    OK(f, wal_wait(&f->cx, f->store, first));
    OK(f, wal_wait(&f->cx, f->store, write_cell(f, ref, 3)));
    node_step_down(&n, false);
    f->config.recovery_end = first;
    open_store(f, false);
    assert_int_equal(read_cell(f, ref), 2);
    assert_int_equal(wal_end(f->store).v, first.v);
    close_store(f, true);
    node_lead(&n);
    assert_int_equal(read_cell(f, ref), 3);
    node_step_down(&n, true);
    f->config.recovery_end = first; /* the data file is beyond it now */
    FAILS(f, ST_CORRUPTED, try_open(f, false));
    node_close(&n);
    node_open(&n); /* the stored commit index lags behind the checkpoint, which proves more */
    const EntryPosition last = entry_log_bounds(n.log).last;
    f->config.entry_log = n.log;
    f->config.recovery_end = LSN_NONE;
    open_store(f, false);
    assert_int_equal(read_cell(f, ref), 3);
    check_clean(f, 1);
    close_store(f, true);
    assert_int_equal(entry_log_bounds(n.log).last.index, last.index);
    node_close(&n);
}

static void a_copy_goes_on_from_its_checkpoint(void **state)
{
    Fixture *f = *state;
    void *other = NULL;
    Node first, second;
    const ObjectRef ref = found(f, &first);
    entry_log_keep_from(first.log, UINT64_MAX);
    node_lead(&first);
    for (uint64_t value = 2; value <= 100; value++) {
        OK(f, wal_wait(&f->cx, f->store, write_cell(f, ref, value)));
        OK(f, value == 80 ? store_checkpoint(&f->cx, f->store) : ST_OK);
    }
    node_step_down(&first, false);
    assert_true(entry_log_bounds(first.log).base.index > 50);
    assert_int_equal(setup_sim(&other), 0);
    node_init(&second, other);
    node_copy(&first, &second);
    node_replicate(&first, &second);
    node_lead(&second);
    assert_int_equal(read_cell(other, ref), 100);
    (void)write_cell(other, ref, 101);
    node_step_down(&second, true);
    node_replicate(&second, &first);
    node_open_store(&first);
    assert_int_equal(read_cell(f, ref), 101);
    node_close(&first);
    node_close(&second);
    assert_int_equal(teardown(&other), 0);
}

static void a_node_is_refused_as_a_single_server_until_it_is_dissolved(void **state)
{
    Fixture *f = *state;
    Node n;
    const ObjectRef ref = found(f, &n);
    const EntryMembers members = one_member();
    node_elect(&n);
    const HistoryId history = store_history(f->store);
    const Entry change = {entry_log_bounds(n.log).last.index + 1, n.term, ENTRY_MEMBERS, STR_LIT("no record")};
    OK(f, entry_log_append(&f->cx, n.log, &change, 1, 0));
    (void)write_cell(f, ref, 2);
    (void)node_propose(&n); /* it is never committed */
    node_close(&n);
    FAILS(f, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, try_open(f, false));
    FAILS(f, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
          entry_log_convert(&f->cx, f->vfs, &f->root, NULL, &n.config, &members));
    for (int i = 0; i < 2; i++) {
        OK(f, entry_log_dissolve(&f->cx, f->vfs, &f->root, NULL, &n.config));
    }
    FAILS(f, ST_FILE_NOT_FOUND, node_try_open(&n));
    open_store(f, false);
    assert_int_equal(read_cell(f, ref), 2);
    assert_true(store_history(f->store).v != history.v);
    (void)write_cell(f, ref, 3);
    close_store(f, true);
    node_found(&n);
    node_lead(&n);
    assert_int_equal(read_cell(f, ref), 3);
    node_close(&n);
}

#define SIM(test) cmocka_unit_test_setup_teardown(test, setup_sim, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        SIM(durable_is_the_lesser_of_committed_and_synced),
        SIM(durable_never_moves_after_the_term),
        SIM(the_planted_bug_is_found),
        SIM(recovery_ends_where_it_is_told),
        SIM(a_copy_goes_on_from_its_checkpoint),
        SIM(a_node_is_refused_as_a_single_server_until_it_is_dissolved),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
