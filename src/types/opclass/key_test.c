/*
 * types/opclass/key_test.c: making tests on the keys of a row (see opclass.h).
 *
 * Constants are folded while a test is put together, so KEY_ALL and KEY_NONE are never parts of another test.
 */
#include "types/opclass/opclass.h"

KeyTest *key_test(IndexSearch *s, KeyTestKind kind)
{
    KeyTest *test = s->failed ? NULL : ARENA_NEW(s->fx->arena, KeyTest);
    if (test == NULL) {
        s->failed = true;
        s->spare = (KeyTest){.kind = KEY_ALL, .loose = true};
        return &s->spare;
    }
    test->kind = kind;
    return test;
}

static Str keep(IndexSearch *s, Str bytes)
{
    const char *copy = bytes.len > 0 ? arena_copy(s->fx->arena, bytes.p, bytes.len) : "";
    s->failed = s->failed || copy == NULL;
    return copy != NULL ? (Str){copy, bytes.len} : STR_LIT("");
}

KeyTest *key_equal(IndexSearch *s, Str key)
{
    char stored[INDEX_KEY_STORED_MAX];
    KeyTest *test = key_test(s, KEY_EQUAL);
    if (key.len > INDEX_KEY_BYTES) {
        memcpy(stored, key.p, INDEX_KEY_BYTES);
        store_u64(stored + INDEX_KEY_BYTES, index_hash(0, key));
        key = (Str){stored, sizeof stored};
        test->loose = true;
    }
    test->low.bytes = keep(s, key);
    return test;
}

KeyTest *key_equal_value(IndexSearch *s, const ValueType *t, const void *value)
{
    StrBuf key;
    strbuf_init(&key, s->fx->cx->budget);
    type_key(t, value, &key);
    s->failed = s->failed || key.failed;
    KeyTest *test = key_equal(s, strbuf_str(&key));
    strbuf_done(&key);
    return test;
}

/* Stored keys are in order only by their first INDEX_KEY_BYTES. */
static KeyBound keep_bound(IndexSearch *s, KeyBound bound, KeyTest *test)
{
    if (bound.bytes.len > INDEX_KEY_BYTES) {
        bound = (KeyBound){.bytes = {bound.bytes.p, INDEX_KEY_BYTES}};
        test->loose = true;
    }
    bound.bytes = keep(s, bound.bytes);
    return bound;
}

KeyTest *key_between(IndexSearch *s, KeyBound low, KeyBound high, KeyFilter *filter, const void *filter_arg)
{
    KeyTest *test = key_test(s, KEY_BETWEEN);
    test->low = keep_bound(s, low, test);
    test->high = keep_bound(s, high, test);
    test->filter = filter;
    test->filter_arg = filter_arg;
    return test;
}

KeyTest *key_prefix(IndexSearch *s, Str prefix)
{
    return key_between(s, (KeyBound){.bytes = prefix}, (KeyBound){.bytes = prefix}, NULL, NULL);
}

KeyTest *key_at_least(IndexSearch *s, uint32_t least)
{
    KeyTest *test = key_test(s, KEY_AT_LEAST);
    test->least = least;
    return test;
}

KeyTest *key_not(IndexSearch *s, KeyTest *part)
{
    part = key_settle(part);
    if (part->loose) {
        return key_loose(key_test(s, KEY_ALL));
    }
    if (part->kind == KEY_ALL || part->kind == KEY_NONE) {
        return key_test(s, part->kind == KEY_ALL ? KEY_NONE : KEY_ALL);
    }
    if (part->kind == KEY_NOT) {
        return part->parts;
    }
    KeyTest *test = key_test(s, KEY_NOT);
    test->parts = part;
    test->n_parts = 1;
    return test;
}

static void link_part(KeyTest *whole, KeyTest *part)
{
    part->next = whole->parts;
    whole->parts = part;
    whole->n_parts++;
}

/* Takes over the parts of the one that has fewer, so that a long chain of one operator costs n log n. */
static void merge_parts(KeyTest *whole, KeyTest *same)
{
    if (same->n_parts > whole->n_parts) {
        KeyTest *parts = whole->parts;
        whole->parts = same->parts;
        whole->n_parts = same->n_parts;
        same->parts = parts;
    }
    for (KeyTest *part = same->parts, *next = NULL; part != NULL; part = next) {
        next = part->next;
        link_part(whole, part);
    }
}

KeyTest *key_add(KeyTest *whole, KeyTest *part)
{
    if (whole->kind == KEY_ALL || whole->kind == KEY_NONE) { /* an earlier part has decided it */
        return whole;
    }
    ASSERT(whole->kind == KEY_AND || whole->kind == KEY_OR || whole->kind == KEY_AT_LEAST);
    part = key_settle(part);
    whole->loose = whole->loose || part->loose;
    if (part->kind == (whole->kind == KEY_AND ? KEY_NONE : KEY_ALL) && whole->kind != KEY_AT_LEAST) {
        *whole = (KeyTest){.kind = part->kind, .loose = part->loose};
    } else if (part->kind == KEY_ALL) {
        whole->least -= whole->least > 0 ? 1 : 0;
    } else if (part->kind == whole->kind && part->kind != KEY_AT_LEAST) {
        merge_parts(whole, part);
    } else if (part->kind != KEY_NONE) {
        link_part(whole, part);
    }
    return whole;
}

KeyTest *key_loose(KeyTest *test)
{
    test->loose = true;
    return test;
}

KeyTest *key_settle(KeyTest *test)
{
    if (test->kind == KEY_AT_LEAST) {
        test->kind = test->least == 0               ? KEY_ALL
                     : test->least > test->n_parts  ? KEY_NONE
                     : test->least == test->n_parts ? KEY_AND
                     : test->least == 1             ? KEY_OR
                                                    : KEY_AT_LEAST;
    }
    if (test->kind != KEY_AND && test->kind != KEY_OR) {
        return test;
    }
    if (test->n_parts == 1) {
        test->parts->loose = test->loose;
        return test->parts;
    }
    if (test->n_parts == 0) {
        test->kind = test->kind == KEY_AND ? KEY_ALL : KEY_NONE;
    }
    return test;
}
