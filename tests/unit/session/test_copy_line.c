/*
 * Lines of COPY: the same fields however the bytes arrive, and PostgreSQL's refusals.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/rng.h"
#include "copy/copy_int.h"

enum { FIELDS = 8, OUT_BYTES = 4096 };

static const CopyOptions text_options = {
    .format = COPY_TEXT, .delimiter = '\t', .null = {"\\N", 2}, .quote = '"', .escape = '"'};
static const CopyOptions csv_options = {
    .format = COPY_CSV, .delimiter = ',', .null = {"", 0}, .quote = '"', .escape = '"'};

static void put_field(char *out, const CopyField *f)
{
    size_t n = strlen(out);
    int len = f->text.p == NULL ? snprintf(out + n, OUT_BYTES - n, "<NULL>")
                                : snprintf(out + n, OUT_BYTES - n, "<%.*s>", (int)f->text.len, f->text.p);
    assert_true(len > 0);
}

/* Reads `data`, of which first `first` bytes are there, then a byte more at each refusal; writes "<a><b>;" a line, or the error. */
static void read_lines(const CopyOptions *o, const char *data, size_t len, size_t first, char *out)
{
    Error err;
    CopyLines l = {.o = o, .err = &err, .number = 1};
    size_t at = 0, have = first;
    out[0] = '\0';
    err_clear(&err);
    while (!l.ended && at < len) {
        size_t line, next;
        char scratch[OUT_BYTES];
        CopyField fields[FIELDS];
        bool unterminated;
        Status st = copy_line_end(&l, data + at, have - at, have == len, &line, &next);
        if (st == ST_WOULD_BLOCK) {
            assert_true(have < len);
            have++;
            continue;
        }
        if (st != ST_OK) {
            snprintf(out + strlen(out), OUT_BYTES - strlen(out), "%s %s", err.sqlstate, err.message);
            return;
        }
        if (!l.ended || line > 0) {
            uint32_t n = copy_line_fields(&l, (Str){data + at, line}, l.scan.has_backslash, scratch, fields, FIELDS,
                                          &unterminated);
            for (uint32_t i = 0; i < n && i < FIELDS; i++) {
                put_field(out, &fields[i]);
            }
            strcat(out, unterminated ? "!" : ";");
        }
        at += next;
        l.scan = (CopyScan){0};
        l.number++;
    }
}

static void expect(const CopyOptions *o, const char *data, const char *want)
{
    char out[OUT_BYTES];
    size_t len = strlen(data);
    for (size_t first = 0; first <= len; first++) {
        read_lines(o, data, len, first, out);
        assert_string_equal(out, want);
    }
}

static void text_lines(void **state)
{
    (void)state;
    expect(&text_options, "1\ta\n2\t\\N\n", "<1><a>;<2><NULL>;");
    expect(&text_options, "1\ta", "<1><a>;");
    expect(&text_options, "\n\n", "<>;<>;");
    expect(&text_options, "a\\tb\\\\\tc\\\nd\\101\\x42\\q\n", "<a\tb\\><c\ndABq>;");
    expect(&text_options, "a\\N\t\\N\n", "<aN><NULL>;");
    expect(&text_options, "1\r\n2\r\n", "<1>;<2>;");
    expect(&text_options, "1\r2\r", "<1>;<2>;");
    expect(&text_options, "1\n2\r\n", "<1>;22P04 literal carriage return found in data");
    expect(&text_options, "1\r\n2\n", "<1>;22P04 literal newline found in data");
    expect(&text_options, "1\n\\.\nx", "<1>;");
    expect(&text_options, "1\n2\\.\nx", "<1>;<2>;");
    expect(&text_options, "1\n\\.x", "<1>;22P04 end-of-copy marker corrupt");
    expect(&text_options, "1\r\n\\.\n\n", "<1>;22P04 end-of-copy marker does not match previous newline style");
    expect(&text_options, "a\\", "<a\\>;");
}

static void csv_lines(void **state)
{
    (void)state;
    CopyOptions escape = csv_options;
    escape.escape = '\\';
    expect(&csv_options, "1,\"a,\"\"b\"\"\"\n", "<1><a,\"b\">;");
    expect(&csv_options, "1,\"a\nb\",\n2,\"\",x\n", "<1><a\nb><NULL>;<2><><x>;");
    expect(&csv_options, "1,\"a\r\nb\"\r\n2\r\n", "<1><a\r\nb>;<2>;");
    expect(&csv_options, "a\"b,c\"d\n", "<ab,cd>;");
    expect(&csv_options, "1,\"x", "<1><x>!");
    expect(&csv_options, "1\n\\.\n2\n", "<1>;");
    expect(&csv_options, "1\n\\.a\n2\n", "<1>;<\\.a>;<2>;");
    expect(&csv_options, "1\n2\r\n", "<1>;22P04 unquoted carriage return found in data");
    expect(&escape, "\"a\\\"b\\\\\",c\\d\n", "<a\"b\\><c\\d>;");
}

/* Random bytes of the interesting kinds: no portion changes what is read. */
static void portions_do_not_matter(void **state)
{
    static const char bytes[] = "a1\t,\\\\\"\"\n\n\r.N";
    Rng rng;
    (void)state;
    rng_seed(&rng, 7);
    for (unsigned round = 0; round < 20000; round++) {
        char data[24], whole[OUT_BYTES], parts[OUT_BYTES];
        size_t len = rng_below(&rng, sizeof data);
        for (size_t i = 0; i < len; i++) {
            data[i] = bytes[rng_below(&rng, sizeof bytes - 1)];
        }
        const CopyOptions *o = round % 2 == 0 ? &text_options : &csv_options;
        read_lines(o, data, len, len, whole);
        read_lines(o, data, len, 0, parts);
        assert_string_equal(whole, parts);
    }
}

/* Appends a field of letters; in CSV it may be quoted, around what would end it. An empty one is NULL there. */
static void add_random_field(const CopyOptions *o, Rng *rng, char *data, char *want)
{
    const bool is_csv = o->format == COPY_CSV, is_quoted = is_csv && rng_below(rng, 8) == 0;
    const size_t len = rng_below(rng, 2) == 0 ? rng_below(rng, 3) : rng_below(rng, 70);
    data += strlen(data);
    want += strlen(want);
    data = stpcpy(data, is_quoted ? "\"" : "");
    want = stpcpy(want, is_csv && !is_quoted && len == 0 ? "<NULL" : "<");
    for (size_t i = 0; i < len; i++) {
        const char c = "ab-N\x80,\n\""[rng_below(rng, is_quoted ? 8 : 5)];
        if (c == '"') {
            *data++ = o->escape;
        }
        *data++ = *want++ = c;
    }
    (void)stpcpy(data, is_quoted ? "\"" : "");
    (void)stpcpy(want, ">");
}

static void append(char *text, char c)
{
    const size_t len = strlen(text);
    text[len] = c;
    text[len + 1] = '\0';
}

/* Lines are searched 8 and 64 bytes at a time: a field may end at any place in them. */
static void long_lines(void **state)
{
    CopyOptions options[] = {text_options, csv_options, csv_options};
    Rng rng;
    (void)state;
    options[2].escape = '\\';
    rng_seed(&rng, 11);
    for (unsigned round = 0; round < 20000; round++) {
        const CopyOptions *o = &options[round % ARRAY_LEN(options)];
        char data[OUT_BYTES] = "", want[OUT_BYTES] = "", got[OUT_BYTES];
        for (unsigned line = 0; line < 2; line++) {
            for (size_t left = 1 + rng_below(&rng, FIELDS); left > 0; left--) {
                add_random_field(o, &rng, data, want);
                append(data, (char)(left > 1 ? o->delimiter : '\n'));
            }
            append(want, ';');
        }
        read_lines(o, data, strlen(data), rng_below(&rng, strlen(data) + 1), got);
        assert_string_equal(got, want);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(text_lines),
        cmocka_unit_test(csv_lines),
        cmocka_unit_test(portions_do_not_matter),
        cmocka_unit_test(long_lines),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
