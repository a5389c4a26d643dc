/*
 * Sequences: a number is given once, whatever becomes of who took it: rollbacks, power cuts, threads, definitions that change.
 */
#include "fixture.h"

#include "catalog/objects/sequence_range.h"
#include "os/thread.h"

static Oid create(Fixture *f, CatView *v, const char *name, int64_t increment)
{
    Oid oid;
    CatSequence q = {.type = OID_INT8, .start = 1, .increment = increment, .max = 1000000, .min = 1, .cache = 1};
    OK(f, catalog_create_sequence(&f->cx, v, OID_PUBLIC, str_from(name), &q, &oid));
    return oid;
}

static int64_t next(Fixture *f, CatView *v, Oid oid)
{
    CatRelation *rel;
    int64_t value;
    OK(f, catalog_relation(&f->cx, v, oid, &rel));
    OK(f, catalog_sequence_next(&f->cx, v, rel, &value));
    catalog_release(rel);
    return value;
}

static void a_rollback_takes_no_number_back(void **state)
{
    Fixture *f = *state;
    CatView v = view_of(f, OID_POSTGRES_DB);
    begin(f, &v);
    Oid oid = create(f, &v, "s", 1);
    assert_int_equal(next(f, &v, oid), 1);
    commit(f, &v);
    begin(f, &v);
    assert_int_equal(next(f, &v, oid), 2);
    OK(f, catalog_restart_sequence(&f->cx, &v, oid, 500, false));
    assert_int_equal(next(f, &v, oid), 500);
    OK(f, catalog_abort(&f->cx, &v));
    begin(f, &v);
    assert_int_equal(next(f, &v, oid), 3);
    commit(f, &v);
    catalog_view_done(&v);
    check_store(f);
}

/* Also when the transaction that took it wrote nothing itself. */
static void no_number_comes_again_after_a_power_cut(void **state)
{
    Fixture *f = *state;
    CatView v = view_of(f, OID_POSTGRES_DB);
    int64_t last = 0;
    begin(f, &v);
    Oid oid = create(f, &v, "s", 1);
    commit(f, &v);
    catalog_view_done(&v);
    for (unsigned round = 0; round < 12; round++) {
        v = view_of(f, OID_POSTGRES_DB);
        for (unsigned i = 0; i < round * 5; i++) {
            begin(f, &v);
            int64_t value = next(f, &v, oid);
            commit(f, &v);
            assert_true(value > last && value <= last + 40);
            last = value;
        }
        catalog_view_done(&v);
        simdisk_cut_now(f->disk);
        close_engine(f, false);
        SimDisk *rest;
        OK(f, simdisk_survivor(f->disk, round + 1, &f->err, &rest));
        simdisk_free(f->disk);
        f->disk = rest;
        OK(f, try_open(f, false));
    }
}

static void a_clean_stop_leaves_no_gap(void **state)
{
    Fixture *f = *state;
    CatView v = view_of(f, OID_POSTGRES_DB);
    begin(f, &v);
    Oid oid = create(f, &v, "s", 3);
    assert_int_equal(next(f, &v, oid), 1);
    assert_int_equal(next(f, &v, oid), 4);
    commit(f, &v);
    catalog_view_done(&v);
    close_engine(f, true);
    OK(f, try_open(f, false));
    v = view_of(f, OID_POSTGRES_DB);
    begin(f, &v);
    assert_int_equal(next(f, &v, oid), 7);
    commit(f, &v);
    catalog_view_done(&v);
}

/* More than are kept in memory: what is forgotten goes on where it was. */
static void forgotten_sequences_go_on(void **state)
{
    enum { MANY = 1100 };
    Fixture *f = *state;
    CatView v = view_of(f, OID_POSTGRES_DB);
    Oid *oids = calloc(MANY, sizeof *oids);
    assert_non_null(oids);
    for (unsigned round = 0; round < 3; round++) {
        for (unsigned i = 0; i < MANY; i++) {
            char name[16];
            (void)snprintf(name, sizeof name, "s%u", i);
            ArenaMark mark = arena_mark(f->cx.arena);
            begin(f, &v);
            oids[i] = round == 0 ? create(f, &v, name, 1) : oids[i];
            assert_int_equal(next(f, &v, oids[i]), round + 1);
            commit(f, &v);
            arena_rewind(f->cx.arena, mark);
        }
    }
    free(oids);
    catalog_view_done(&v);
}

typedef struct Taker {
    Fixture *f;
    Oid oid;
    uint8_t *seen; /* shared: each number is one thread's */
    OsThread *thread;
} Taker;
enum { TAKERS = 4, TAKES = 2000 };

static void take(void *arg)
{
    Taker *t = arg;
    Fixture mine = {.cat = t->f->cat, .ts = t->f->ts};
    budget_init(&mine.root, "taker", &t->f->root, 0, 0);
    err_clear(&mine.err);
    arena_init(&mine.arena, &mine.root, 65536);
    ctx_init(&mine.cx, &mine.err, &mine.root, &mine.arena);
    CatView v = view_of(&mine, OID_POSTGRES_DB);
    begin(&mine, &v);
    for (unsigned i = 0; i < TAKES; i++) {
        t->seen[next(&mine, &v, t->oid)]++;
    }
    commit(&mine, &v);
    catalog_view_done(&v);
    arena_done(&mine.arena);
    budget_done(&mine.root);
}

static void threads_share_the_numbers(void **state)
{
    Fixture *f = *state;
    CatView v = view_of(f, OID_POSTGRES_DB);
    Taker takers[TAKERS];
    uint8_t *seen = calloc(TAKERS * TAKES + 1, 1);
    assert_non_null(seen);
    begin(f, &v);
    Oid oid = create(f, &v, "s", 1);
    commit(f, &v);
    for (unsigned i = 0; i < TAKERS; i++) {
        takers[i] = (Taker){.f = f, .oid = oid, .seen = seen};
        OK(f, os_thread_start("taker", take, &takers[i], &f->err, &takers[i].thread));
    }
    for (unsigned i = 0; i < TAKERS; i++) {
        os_thread_join(takers[i].thread);
    }
    for (unsigned i = 1; i <= TAKERS * TAKES; i++) {
        assert_int_equal(seen[i], 1);
    }
    free(seen);
    catalog_view_done(&v);
}

static void expect_range(Fixture *f, CatView *v, Oid oid, uint32_t wanted, int64_t first, uint32_t count)
{
    CatRelation *rel;
    int64_t value;
    OK(f, catalog_relation(&f->cx, v, oid, &rel));
    OK(f, catalog_sequence_range(&f->cx, v, rel, &wanted, &value));
    catalog_release(rel);
    assert_int_equal(value, first);
    assert_int_equal(wanted, count);
}

static void a_range_counts_as_given_also_after_a_power_cut(void **state)
{
    Fixture *f = *state;
    CatView v = view_of(f, OID_POSTGRES_DB);
    SimDisk *rest;
    begin(f, &v);
    const Oid oid = create(f, &v, "s", 3), nearly_used = create(f, &v, "n", 1);
    OK(f, catalog_restart_sequence(&f->cx, &v, nearly_used, 999990, false));
    commit(f, &v);
    begin(f, &v);
    expect_range(f, &v, nearly_used, 1000, 999990, 1);
    expect_range(f, &v, oid, 10, 1, 10);
    assert_int_equal(next(f, &v, oid), 31);
    expect_range(f, &v, oid, 1000, 34, 1000);
    commit(f, &v);
    catalog_view_done(&v);
    simdisk_cut_now(f->disk);
    close_engine(f, false);
    OK(f, simdisk_survivor(f->disk, 1, &f->err, &rest));
    simdisk_free(f->disk);
    f->disk = rest;
    OK(f, try_open(f, false));
    v = view_of(f, OID_POSTGRES_DB);
    begin(f, &v);
    assert_int_equal(next(f, &v, oid), 3034);
    commit(f, &v);
    catalog_view_done(&v);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_rollback_takes_no_number_back, setup, teardown),
        cmocka_unit_test_setup_teardown(no_number_comes_again_after_a_power_cut, setup, teardown),
        cmocka_unit_test_setup_teardown(a_clean_stop_leaves_no_gap, setup, teardown),
        cmocka_unit_test_setup_teardown(forgotten_sequences_go_on, setup, teardown),
        cmocka_unit_test_setup_teardown(threads_share_the_numbers, setup, teardown),
        cmocka_unit_test_setup_teardown(a_range_counts_as_given_also_after_a_power_cut, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
