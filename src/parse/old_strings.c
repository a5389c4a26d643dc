/*
 * parse/old_strings.c: see old_strings.h.
 */
#include "parse/old_strings.h"

#include <string.h>

#include "parse/scan.h"

/* Where the string that begins at `quote` ends if backslashes are escapes; parts on further lines belong to it. */
static size_t end_of_escaped(Str text, size_t quote)
{
    size_t at = quote + 1;
    for (;;) {
        while (at < text.len && text.p[at] != '\'') {
            at += text.p[at] == '\\' ? 2 : 1;
        }
        if (at >= text.len) {
            return text.len;
        }
        const size_t end = ++at;
        Scanner between = scan_begin(text.p + end, text.len - end);
        const ScanToken next = scan_next(&between);
        const bool is_quote = next.kind != SCAN_END && between.text[next.begin] == '\'';
        if (!is_quote || (next.begin > 0 && memchr(between.text, '\n', next.begin) == NULL)) {
            return end;
        }
        at = end + next.begin + 1;
    }
}

void old_strings_read(Str text, StrBuf *out)
{
    size_t copied = 0;
    Scanner scanner = scan_begin(text.p, text.len);
    for (ScanToken t = scan_next(&scanner); t.kind != SCAN_END; t = scan_next(&scanner)) {
        const bool is_national = t.len > 1 && (text.p[t.begin] == 'N' || text.p[t.begin] == 'n');
        const size_t quote = t.begin + is_national;
        if (text.p[quote] != '\'' || memchr(text.p + quote, '\\', t.len - is_national) == NULL) {
            continue;
        }
        strbuf_append(out, text.p + copied, t.begin - copied);
        strbuf_puts(out, is_national ? " nchar E" : " E");
        copied = quote;
        scanner.pos = end_of_escaped(text, quote);
    }
    strbuf_append(out, text.p + copied, text.len - copied);
}

void old_strings_write(Str text, StrBuf *out)
{
    size_t copied = 0;
    Scanner scanner = scan_begin(text.p, text.len);
    for (ScanToken t = scan_next(&scanner); t.kind != SCAN_END; t = scan_next(&scanner)) {
        for (size_t at = t.begin; text.p[t.begin] == '\'' && at < t.begin + t.len; at++) {
            if (text.p[at] == '\\') {
                strbuf_append(out, text.p + copied, at + 1 - copied);
                copied = at;
            }
        }
    }
    strbuf_append(out, text.p + copied, text.len - copied);
}
