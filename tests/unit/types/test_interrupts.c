/*
 * One value can be a gigabyte, or a number of 100,000 digits: each function that works long on it asks for interrupts while it does.
 * No clock: the third poll of a call brings the interrupt, and the call has to end with it. Who polls less fails.
 */
#include "types_test.h"

#include <stdlib.h>

enum { POLLS_AWAITED = 3 };

static TypesTest t;
static _Atomic uint32_t interrupts;

static void on_poll(void *owner)
{
    (void)owner;
    if (++t.polls == POLLS_AWAITED) {
        atomic_store(&interrupts, INTR_CANCEL);
    }
}

static int setup(void **state)
{
    (void)state;
    types_test_open(&t);
    t.cx.poll_hook = on_poll;
    t.cx.intr = &interrupts;
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    types_test_close(&t);
    return 0;
}

/* `text` repeated. */
typedef struct Long {
    const char *text;
    uint32_t times;
} Long;

typedef struct Case {
    const char *name;
    unsigned nargs;
    Oid types[4];
    Long args[4];
} Case;

#define MB (1u << 20)
#define TEXTS OID_TEXT, OID_TEXT, OID_TEXT
#define NUMBERS OID_NUMERIC, OID_NUMERIC

static const Case cases[] = {
    {"length", 1, {OID_TEXT}, {{"x", 16 * MB}}},
    {"repeat", 2, {OID_TEXT, OID_INT4}, {{"x", 1}, {"64000000", 1}}},
    {"lpad", 3, {OID_TEXT, OID_INT4, OID_TEXT}, {{"x", 1}, {"64000000", 1}, {"yz", 1}}},
    {"upper", 1, {OID_TEXT}, {{"x", 8 * MB}}},
    {"initcap", 1, {OID_TEXT}, {{"x", 8 * MB}}},
    {"reverse", 1, {OID_TEXT}, {{"x", 8 * MB}}},
    {"ltrim", 2, {OID_TEXT, OID_TEXT}, {{"x", 8 * MB}, {"x", 1}}},
    {"left", 2, {OID_TEXT, OID_INT4}, {{"x", 16 * MB}, {"-5", 1}}},
    {"strpos", 2, {OID_TEXT, OID_TEXT}, {{"x", 32 * MB}, {"y", 1}}},
    {"replace", 3, {TEXTS}, {{"a", MB}, {"a", 1}, {"b", 1}}},
    {"translate", 3, {TEXTS}, {{"a", 2 * MB}, {"a", 1}, {"b", 1}}},
    {"split_part", 3, {OID_TEXT, OID_TEXT, OID_INT4}, {{"a,", MB}, {",", 1}, {"1000000", 1}}},
    {"string_to_array", 2, {OID_TEXT, OID_TEXT}, {{"a,", MB}, {",", 1}}},
    {"quote_literal", 1, {OID_TEXT}, {{"x", 8 * MB}}},
    {"md5", 1, {OID_TEXT}, {{"x", 8 * MB}}},
    {"encode", 2, {OID_BYTEA, OID_TEXT}, {{"x", 8 * MB}, {"hex", 1}}},
    {"encode", 2, {OID_BYTEA, OID_TEXT}, {{"x", 8 * MB}, {"base64", 1}}},
    {"decode", 2, {OID_TEXT, OID_TEXT}, {{"abcd", 2 * MB}, {"base64", 1}}},
    {"regexp_replace", 4, {TEXTS, OID_TEXT}, {{"a", MB}, {"a", 1}, {"bb", 1}, {"g", 1}}},
    {"textregexeq", 2, {OID_TEXT, OID_TEXT}, {{"a", 4 * MB}, {"(a*)*b", 1}}},
    {"textregexeq", 2, {OID_TEXT, OID_TEXT}, {{"x", 41}, {"^(x+x+)+\\1[yz]|^(x*)(x*)(x*)(x*)\\5\\4\\3\\2$", 1}}},
    {"textlike", 2, {OID_TEXT, OID_TEXT}, {{"a", 8 * MB}, {"%aaab", 1}}},
    {"numeric_mul", 2, {NUMBERS}, {{"7", 60000}, {"9", 60000}}},
    {"numeric_div", 2, {NUMBERS}, {{"7", 120000}, {"9", 60000}}},
    {"numeric_mod", 2, {NUMBERS}, {{"7", 120000}, {"9", 60000}}},
    {"sha256", 1, {OID_BYTEA}, {{"x", 4 * MB}}},
    {"to_char", 2, {OID_INTERVAL, OID_TEXT}, {{"1 day", 1}, {"DD", 100000}}},
    {"position", 2, {OID_BIT, OID_BIT}, {{"1", 2 * MB}, {"110", 1}}},
    {"factorial", 1, {OID_INT8}, {{"20000", 1}}},
};

static char *long_text(const Long *l)
{
    size_t n = strlen(l->text);
    char *p = malloc(n * l->times + 1);
    for (size_t i = 0; i < l->times; i++) {
        memcpy(p + i * n, l->text, n);
    }
    p[n * l->times] = '\0';
    return p;
}

static void long_values_can_be_interrupted(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const Case *c = &cases[i];
        char *texts[4] = {0};
        for (unsigned k = 0; k < c->nargs; k++) {
            texts[k] = long_text(&c->args[k]);
        }
        const char *got = call_text(&t, find_fn(c->name, c->nargs, c->types), (const char *const *)texts);
        if (t.polls != POLLS_AWAITED || strncmp(got, "57014", 5) != 0) {
            fail_msg("%s: %u polls, %.40s", c->name, t.polls, got);
        }
        atomic_store(&interrupts, 0);
        for (unsigned k = 0; k < c->nargs; k++) {
            free(texts[k]);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(long_values_can_be_interrupted)};
    return cmocka_run_group_tests(tests, setup, teardown);
}
