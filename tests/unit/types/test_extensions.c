/*
 * The lists of the extensions are consistent, and their functions that work long on one value ask for interrupts.
 */
#include "types_test.h"

#include <stdlib.h>

#include "types/extensions/extension.h"
#include "types/kernels.h"

/* The first member of each row is its OID. */
static void check_list(const Extension *x, const void *rows, uint32_t n, size_t row_bytes)
{
    for (uint32_t i = 0; i < n; i++) {
        const char *row = (const char *)rows + i * row_bytes;
        assert_ptr_equal(extension_of(load_u32(row)), x);
        assert_true(i == 0 || load_u32(row - row_bytes) < load_u32(row));
    }
}
#define CHECK_LIST(list) check_list(x, x->list, x->n_##list, sizeof *x->list)

static void lists_are_sorted_within_their_blocks(void **state)
{
    (void)state;
    for (size_t i = 0; i < extension_count; i++) {
        const Extension *x = extensions[i];
        CHECK_LIST(types);
        assert_true(x->n_types == 0 || x->types[x->n_types - 1].oid == x->types[0].oid + x->n_types - 1);
        CHECK_LIST(functions);
        CHECK_LIST(operators);
        CHECK_LIST(casts);
        CHECK_LIST(aggregates);
        CHECK_LIST(classes);
        CHECK_LIST(amops);
        for (uint32_t k = 0; k < x->n_amops; k++) {
            const AmopRow *a = &x->amops[k];
            assert_int_equal(amop_operator(a->family, a->left, a->right, a->strategy), a->operator);
        }
    }
}

static void numbers_go_on_in_the_next_block(void **state)
{
    enum { WIDE = 30, WIDE_BLOCKS = 3 };
    (void)state;
    assert_int_equal(EXTENSION_OID(WIDE, BLOCK_FUNCTIONS, 199), 1073030299);
    assert_int_equal(EXTENSION_OID(WIDE, BLOCK_FUNCTIONS, 200), 1073031100);
    assert_int_equal(EXTENSION_OID(WIDE, BLOCK_FUNCTIONS, 599), 1073032299);
    assert_int_equal(EXTENSION_OID(WIDE, BLOCK_OPERATORS, 100), 1073031300);
}

/* Kernels share one name space, in which a later one silently replaces an earlier one. */
static void kernels_have_names_of_their_own(void **state)
{
    Registry r;
    TypesTest t;
    (void)state;
    types_test_open(&t);
    assert_int_equal(registry_init(&r, t.cx.budget, t.cx.err), ST_OK);
    for (uint32_t i = 0; i <= extension_count; i++) {
        const KernelList *const *list = i < extension_count ? extensions[i]->kernels : kernel_lists;
        for (; list != NULL && *list != NULL; list++) {
            for (const KernelDef *def = (*list)->defs; def < (*list)->defs + (*list)->n; def++) {
                if (registry_kernel_named(&r, def->src) != def) {
                    fail_msg("two kernels are called %s", def->src);
                }
            }
        }
    }
    registry_done(&r);
    types_test_close(&t);
}

enum { POLLS_AWAITED = 3 };

typedef struct Interrupted {
    TypesTest test;
    _Atomic uint32_t interrupts;
} Interrupted;

static void on_poll(void *owner)
{
    Interrupted *t = owner;
    if (++t->test.polls == POLLS_AWAITED) {
        atomic_store(&t->interrupts, INTR_CANCEL);
    }
}

/* `piece`, repeated, and then `end`. */
static char *repeated(const char *piece, size_t times, const char *end)
{
    const size_t len = strlen(piece);
    char *text = malloc(len * times + strlen(end) + 1);
    assert_non_null(text);
    for (size_t i = 0; i < len * times; i++) {
        text[i] = piece[i % len];
    }
    memcpy(text + len * times, end, strlen(end) + 1);
    return text;
}

static void costly_calls_can_be_interrupted(void **state)
{
    enum { MB = 1 << 20 };
    static const struct {
        const char *function;
        const char *piece; /* the first argument repeats it */
        size_t times;
        const char *end, *second, *third;
    } cases[] = {
        {"digest", "x", 4 * MB, "", "md5", NULL},
        {"hmac", "x", 4 * MB, "", "key", "md5"},
        {"encrypt", "x", 4 * MB, "", "key", "aes"},
        {"armor", "x", 4 * MB, "", NULL, NULL},
        {"pgp_sym_encrypt", "x", 4 * MB, "", "password", NULL},
        {"similarity", "ab ", MB, "", "ab", NULL},
        {"dmetaphone", "a", MB, "", NULL, NULL},
        {"ltq_rregex", "*.", 60000, "*", "a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a.a", NULL},
    };
    Interrupted t;
    (void)state;
    types_test_open(&t.test);
    t.test.cx.poll_hook = on_poll;
    t.test.cx.owner = &t;
    t.test.cx.intr = &t.interrupts;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const FnRow *fn = fn_by_oid(extension_function_named(cases[i].function));
        char *first = repeated(cases[i].piece, cases[i].times, cases[i].end);
        atomic_store(&t.interrupts, 0);
        t.test.polls = POLLS_AWAITED; /* Reading the arguments is not interrupted. */
        const char *got = call_text(&t.test, fn, (const char *[]){first, cases[i].second, cases[i].third});
        free(first);
        if (strncmp(got, "57014", 5) != 0) {
            fail_msg("%s: %u polls, %.40s", cases[i].function, t.test.polls, got);
        }
    }
    types_test_close(&t.test);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lists_are_sorted_within_their_blocks), cmocka_unit_test(numbers_go_on_in_the_next_block),
        cmocka_unit_test(kernels_have_names_of_their_own), cmocka_unit_test(costly_calls_can_be_interrupted)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
