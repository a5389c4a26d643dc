/*
 * cli/replay/wire.c: see wire.h.
 */
#include "cli/replay/wire.h"

#include <ctype.h>
#include <time.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

enum { INTEGER_DIGITS_MAX = 18 };

bool messages_next(Str *io, ClientMessage *out_message)
{
    const size_t len = io->len >= MESSAGE_HEAD_BYTES ? load_be32(io->p + 1) : 0;
    if (len < 4 || len >= io->len) {
        return false;
    }
    *out_message = (ClientMessage){io->p[0], {io->p + MESSAGE_HEAD_BYTES, len - 4}};
    *io = str_after(*io, len + 1);
    return true;
}

size_t messages_begin(StrBuf *out, char type)
{
    const size_t begin = out->len;
    strbuf_putc(out, type);
    message_put_u32(out, 0);
    return begin;
}

void messages_end(StrBuf *out, size_t begin)
{
    ASSERT(out->failed || begin + MESSAGE_HEAD_BYTES <= out->len);
    if (!out->failed) {
        store_be32(out->p + begin + 1, (uint32_t)(out->len - begin - 1));
    }
}

void messages_put(StrBuf *out, char type, Str body)
{
    const size_t begin = messages_begin(out, type);
    strbuf_append(out, body.p, body.len);
    messages_end(out, begin);
}

void messages_put_string(StrBuf *out, Str text)
{
    strbuf_append(out, text.p, text.len);
    strbuf_putc(out, '\0');
}

void messages_put_u16(StrBuf *out, uint32_t v)
{
    strbuf_putc(out, (char)(v >> 8));
    strbuf_putc(out, (char)v);
}

void messages_put_close(StrBuf *out, char what, Str name)
{
    const size_t begin = messages_begin(out, 'C');
    strbuf_putc(out, what);
    messages_put_string(out, name);
    messages_end(out, begin);
}

Str messages_value(Str *io)
{
    const uint32_t len = message_u32(io);
    return len == UINT32_MAX ? (Str){NULL, 0} : message_bytes(io, len);
}

Str messages_error_field(Str body, char field)
{
    while (body.len > 1) {
        const char found = message_byte(&body);
        const Str text = message_string(&body);
        if (found == field) {
            return text;
        }
    }
    return STR_LIT("");
}

bool skip_prefix(Str *io, const char *prefix)
{
    const size_t len = strlen(prefix);
    if (io->len < len || memcmp(io->p, prefix, len) != 0) {
        return false;
    }
    *io = str_after(*io, len);
    return true;
}

bool is_word_in(Str word, const char *words)
{
    while (*words != '\0') {
        const size_t len = (size_t)(strchrnul(words, ' ') - words);
        if (len == word.len && str_eq_ascii_nocase(word, (Str){words, len})) {
            return true;
        }
        words += len + (words[len] == ' ');
    }
    return false;
}

uint64_t key_of_bytes(Str bytes)
{
    return XXH3_64bits(bytes.p != NULL ? bytes.p : "", bytes.len) >> 1;
}

/* ---- values ---- */

/*
 * Returns whether the text begins with `pattern`. In the pattern, 9 is a digit, x a hexadecimal digit, T also a space,
 * and + also a minus.
 */
static bool starts_like(Str text, const char *pattern)
{
    size_t i = 0;
    for (; i < text.len && pattern[i] != '\0'; i++) {
        const char c = text.p[i], p = pattern[i];
        if (!(p == '9'   ? ascii_digit(c)
              : p == 'x' ? isxdigit((unsigned char)c) != 0
                         : c == p || (p == 'T' && c == ' ') || (p == '+' && c == '-'))) {
            return false;
        }
    }
    return pattern[i] == '\0';
}

static int two_digits(const char *p)
{
    return (p[0] - '0') * 10 + p[1] - '0';
}

static int64_t take_offset_s(Str *io)
{
    if (skip_prefix(io, "Z") || !starts_like(*io, "+99")) {
        return 0;
    }
    const Str hours = message_bytes(io, 3);
    const int minutes = starts_like(*io, ":99") ? two_digits(message_bytes(io, 3).p + 1) : 0;
    return (hours.p[0] == '-' ? -60 : 60) * (two_digits(hours.p + 1) * 60 + minutes);
}

bool starts_with_moment(Str text, Moment *out_moment)
{
    static const char pattern[] = "9999-99-99T99:99:99";
    if (!starts_like(text, pattern)) {
        return false;
    }
    const char *p = text.p;
    struct tm t = {.tm_year = two_digits(p) * 100 + two_digits(p + 2) - 1900,
                   .tm_mon = two_digits(p + 5) - 1,
                   .tm_mday = two_digits(p + 8),
                   .tm_hour = two_digits(p + 11),
                   .tm_min = two_digits(p + 14),
                   .tm_sec = two_digits(p + 17)};
    int64_t us = (int64_t)timegm(&t) * SECOND_US;
    Str rest = str_after(text, sizeof pattern - 1);
    if (skip_prefix(&rest, ".")) {
        for (int unit = SECOND_US / 10; starts_like(rest, "9"); unit /= 10) {
            us += (message_byte(&rest) - '0') * unit;
        }
    }
    us -= take_offset_s(&rest) * SECOND_US;
    *out_moment = (Moment){us, text.len - rest.len};
    return true;
}

bool starts_with_uuid(Str text)
{
    return text.len >= UUID_CHARACTERS && text.p[8] == '-' && starts_like(text, "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx");
}

static int nibble(char c)
{
    return ascii_digit(c) ? c - '0' : (c | 0x20) - 'a' + 10;
}

bool value_as_uuid(Str value, char out[UUID_RAW_BYTES])
{
    if (value.len == UUID_RAW_BYTES && (value.p[8] & 0xc0) == 0x80 && !utf8_valid(value.p, value.len, NULL)) {
        memcpy(out, value.p, UUID_RAW_BYTES);
        return true;
    }
    if (value.len == UUID_CHARACTERS
            ? !starts_with_uuid(value)
            : value.len != 2 * UUID_RAW_BYTES || !starts_like(value, "xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx")) {
        return false;
    }
    for (unsigned i = 0; i < UUID_RAW_BYTES; i++) {
        (void)skip_prefix(&value, "-");
        const char *pair = message_bytes(&value, 2).p;
        out[i] = (char)(nibble(pair[0]) << 4 | nibble(pair[1]));
    }
    return true;
}

bool value_as_integer(Str value, uint64_t *out_integer)
{
    const bool is_binary = (value.len == 2 || value.len == 4 || value.len == 8) && value.p[0] == '\0';
    uint64_t n = 0;
    if (value.len == 0 || value.len > INTEGER_DIGITS_MAX) {
        return false;
    }
    for (size_t i = 0; i < value.len; i++) {
        if (!is_binary && !ascii_digit(value.p[i])) {
            return false;
        }
        n = is_binary ? n << 8 | (uint8_t)value.p[i] : n * 10 + (uint64_t)(value.p[i] - '0');
    }
    *out_integer = n;
    return true;
}

uint64_t key_of_value(Str value)
{
    char uuid[UUID_RAW_BYTES];
    uint64_t integer;
    Moment moment;
    if (value_as_integer(value, &integer)) {
        return key_of_pair('i', integer);
    }
    if (starts_with_moment(value, &moment) && moment.len == value.len) {
        return key_of_pair('t', (uint64_t)moment.us);
    }
    return key_of_bytes(value_as_uuid(value, uuid) ? (Str){uuid, sizeof uuid} : value);
}

void reply_values_add(ReplyValues *values, ClientMessage m)
{
    uint32_t n = m.type == 'D' ? message_u16(&m.body) : m.type == 'V';
    for (; n > 0 && values->n < REPLY_VALUES_MAX; n--) {
        const Str value = values->v[values->n++] = messages_value(&m.body);
        for (size_t i = 0; value.len > UUID_CHARACTERS && i + UUID_CHARACTERS <= value.len; i++) {
            if (value.p[i + 8] == '-' && values->n < REPLY_VALUES_MAX && starts_with_uuid(str_after(value, i))) {
                values->v[values->n++] = (Str){value.p + i, UUID_CHARACTERS};
            }
        }
    }
}
