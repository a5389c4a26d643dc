/*
 * cli/variables.c: variables of the shell: \set, \gset, and what it tells about itself. Sorted by name.
 */
#include <stdlib.h>
#include <string.h>

#include "cli/shell.h"

void variables_init(Variables *v, Budget *budget)
{
    memset(v, 0, sizeof *v);
    v->all.budget = budget;
}

void variables_done(Variables *v)
{
    for (size_t i = 0; i < v->all.n; i++) {
        free(v->all.v[i].name);
        free(v->all.v[i].value);
    }
    VEC_DONE(&v->all);
}

/* Where the name stands, or would. */
static size_t place_of(const Variables *v, Str name, bool *out_found)
{
    size_t low = 0, high = v->all.n;
    *out_found = false;
    while (low < high && !*out_found) {
        size_t middle = low + (high - low) / 2;
        int order = str_cmp(str_from(v->all.v[middle].name), name);
        *out_found = order == 0;
        low = order < 0 ? middle + 1 : low;
        high = order < 0 ? high : middle;
    }
    return *out_found ? high : low;
}

const char *variables_get(const Variables *v, Str name)
{
    bool found;
    size_t at = place_of(v, name, &found);
    return found ? v->all.v[at].value : NULL;
}

void variables_unset(Variables *v, Str name)
{
    bool found;
    size_t at = place_of(v, name, &found);
    if (found) {
        free(v->all.v[at].name);
        free(v->all.v[at].value);
        v->all.n--;
        memmove(v->all.v + at, v->all.v + at + 1, (v->all.n - at) * sizeof *v->all.v);
    }
}

bool variables_set(Variables *v, Str name, Str value)
{
    bool found;
    size_t at = place_of(v, name, &found);
    Variable new = {.value = strndup(value.p, value.len)};
    if (new.value == NULL) {
        return false;
    }
    if (found) {
        free(v->all.v[at].value);
        v->all.v[at].value = new.value;
        return true;
    }
    new.name = strndup(name.p, name.len);
    if (new.name == NULL || !VEC_PUSH(&v->all, new)) {
        free(new.name);
        free(new.value);
        return false;
    }
    memmove(v->all.v + at + 1, v->all.v + at, (v->all.n - 1 - at) * sizeof *v->all.v);
    v->all.v[at] = new;
    return true;
}

bool variable_name_valid(Str name)
{
    for (size_t i = 0; i < name.len; i++) {
        if (!is_word_byte(name.p[i])) {
            return false;
        }
    }
    return name.len > 0;
}

void append_quoted_in(Encoding encoding, StrBuf *b, Str s, char quote)
{
    if (quote == '\'' && memchr(s.p, '\\', s.len) != NULL) {
        strbuf_puts(b, " E"); /* right whatever standard_conforming_strings says */
    }
    strbuf_putc(b, quote);
    for (size_t i = 0, step; i < s.len; i += step) {
        step = step_bytes(encoding, (Str){s.p + i, s.len - i});
        if (s.p[i] == quote || (quote == '\'' && s.p[i] == '\\')) {
            strbuf_putc(b, s.p[i]);
        }
        strbuf_append(b, s.p + i, step);
    }
    strbuf_putc(b, quote);
}

/* As a literal or an identifier of SQL. */
void append_quoted(StrBuf *b, Str s, char quote)
{
    append_quoted_in(ENC_UTF8, b, s, quote);
}

size_t variable_read(const Variables *v, Str text, StrBuf *out)
{
    const char *p = text.p + 1;
    size_t len = text.len - 1, n = 0;
    char quote = len > 0 && (p[0] == '\'' || p[0] == '"') ? p[0] : '\0';
    bool asks = len > 2 && memcmp(p, "{?", 2) == 0;
    size_t skipped = quote != '\0' ? 1 : asks ? 2 : 0;
    while (skipped + n < len && is_word_byte(p[skipped + n])) {
        n++;
    }
    Str name = {p + skipped, n};
    const char *value = n > 0 ? variables_get(v, name) : NULL;
    bool closed = skipped == 0 || (skipped + n < len && name.p[n] == (asks ? '}' : quote));
    if (n == 0 || !closed || (value == NULL && !asks)) {
        return 0;
    }
    if (asks) {
        strbuf_puts(out, value != NULL ? "TRUE" : "FALSE");
    } else if (quote != '\0') {
        append_quoted_in(v->encoding, out, str_from(value), quote);
    } else {
        strbuf_puts(out, value);
    }
    return 1 + skipped + n + (skipped > 0);
}
