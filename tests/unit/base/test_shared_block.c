/*
 * Shared blocks and arena objects that grow: what is charged to whom, and for how long.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

#include "base/arena_large.h"

enum { BYTES = 5 * SHARED_BYTES_MIN, SLACK = 1024, CHUNK_BYTES = 1024 };

typedef struct Tree {
    MemFault fault;
    Budget root, session, producer, consumer, connections;
} Tree;

static void begin(Tree *t)
{
    memset(t, 0, sizeof *t);
    atomic_store(&t->fault.countdown, -1);
    budget_init(&t->root, "root", NULL, 0, 0);
    t->root.fault = &t->fault;
    budget_init(&t->session, "session", &t->root, 0, 0);
    t->session.share = BUDGET_OF_CLIENT;
    budget_init(&t->producer, "producer", &t->session, 0, 0);
    budget_init(&t->consumer, "consumer", &t->session, 0, 0);
    budget_init(&t->connections, "connections", &t->root, 0, 0);
}

static void end(Tree *t)
{
    Budget *all[] = {&t->producer, &t->consumer, &t->session, &t->connections, &t->root};
    for (size_t i = 0; i < ARRAY_LEN(all); i++) {
        budget_done(all[i]);
    }
}

static void assert_has_one_block(const Budget *b)
{
    assert_in_range(budget_used(b), BYTES, BYTES + SLACK);
}

static void a_block_is_charged_once_and_outlives_its_maker(void **state)
{
    Tree t;
    Arena first, second;
    BlockHold sent;
    (void)state;
    begin(&t);
    arena_init(&first, &t.producer, CHUNK_BYTES);
    arena_init(&second, &t.consumer, CHUNK_BYTES);
    char *p = arena_alloc_value(&first, BYTES);
    memset(p, 'x', BYTES);
    assert_ptr_equal(arena_keep_value(&second, p, BYTES), p);
    assert_true(arena_holds_shared(&second));
    assert_has_one_block(&t.consumer);
    assert_has_one_block(&t.session);
    arena_done(&first);
    assert_int_equal(budget_used(&t.producer), 0);
    assert_true(block_hold(&t.connections, p, BYTES, &sent));
    arena_done(&second);
    assert_int_equal(budget_used(&t.session), 0);
    assert_has_one_block(&t.root);
    assert_int_equal(p[BYTES - 1], 'x');
    block_release(&sent);
    end(&t);
}

static void parts_and_strangers_are_not_held(void **state)
{
    Tree t;
    Arena a;
    BlockHold hold;
    Budget stranger;
    (void)state;
    begin(&t);
    budget_init(&stranger, "stranger", NULL, 0, 0);
    arena_init(&a, &t.producer, CHUNK_BYTES);
    const char *p = arena_alloc_value(&a, BYTES);
    assert_false(block_hold(&t.consumer, p, BYTES / 2, &hold));
    assert_false(block_hold(&t.consumer, p + 1, BYTES - 1, &hold));
    assert_false(block_hold(&stranger, p, BYTES, &hold));
    budget_set_limit(&t.consumer, BYTES / 2);
    assert_false(block_hold(&t.consumer, p, BYTES, &hold));
    arena_done(&a);
    end(&t);
}

/* Returns an object of at least BYTES, in which each step has marked its last byte. NULL: no memory. */
static char *grow(Arena *a, size_t *out_bytes)
{
    char *p = NULL;
    size_t bytes = 0;
    while (bytes < BYTES) {
        const size_t larger = arena_grown_size(bytes + 1);
        p = arena_grow(a, p, bytes, larger);
        if (p == NULL) {
            return NULL;
        }
        assert_true(bytes == 0 || p[bytes - 1] == 'x');
        p[larger - 1] = 'x';
        bytes = larger;
    }
    *out_bytes = bytes;
    return p;
}

static void growing_leaves_no_copies_and_respects_marks(void **state)
{
    Tree t;
    Arena a, other;
    size_t bytes = 0;
    (void)state;
    begin(&t);
    arena_init(&a, &t.producer, CHUNK_BYTES);
    arena_init(&other, &t.consumer, CHUNK_BYTES);
    char *p = grow(&a, &bytes);
    assert_in_range(a.total_bytes, BYTES, BYTES + BYTES / 7);
    assert_int_equal(a.total_bytes, budget_used(&t.producer));
    const ArenaMark mark = arena_mark(&a);
    p = arena_grow(&a, p, bytes, 2 * bytes);
    arena_rewind(&a, mark);
    const char *copy = arena_grow(&other, p, 2 * bytes, 3 * bytes);
    assert_true(copy != p && p[bytes - 1] == 'x');
    arena_done(&a);
    assert_int_equal(copy[bytes - 1], 'x');
    arena_done(&other);
    end(&t);
}

static void failed_allocations_leak_nothing(void **state)
{
    (void)state;
    for (int64_t n = 1, fired = 1; fired > 0; n++) {
        Tree t;
        Arena a;
        StrBuf text;
        size_t bytes = 0;
        begin(&t);
        atomic_store(&t.fault.countdown, n);
        arena_init(&a, &t.producer, CHUNK_BYTES);
        strbuf_init(&text, &t.session);
        const char *p = grow(&a, &bytes);
        p = p != NULL ? arena_keep_value(&a, p, bytes) : NULL;
        strbuf_append(&text, p, p != NULL ? bytes : 0);
        p = p != NULL && !text.failed ? arena_take_text(&a, &text) : NULL;
        fired = (int64_t)atomic_load(&t.fault.fired);
        assert_true(p == NULL ? fired > 0 : p[bytes - 1] == 'x' && p[bytes] == '\0');
        strbuf_done(&text);
        arena_done(&a);
        end(&t);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_block_is_charged_once_and_outlives_its_maker),
        cmocka_unit_test(parts_and_strangers_are_not_held),
        cmocka_unit_test(growing_leaves_no_copies_and_respects_marks),
        cmocka_unit_test(failed_allocations_leak_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
