/*
 * types/earlier_results.c: see earlier_results.h.
 */
#include "types/earlier_results.h"

#include "types/text/regex_int.h"

thread_local Results wanted_results;

/* SIMILAR TO, whose patterns begin so, has misread some brackets. */
bool regex_keeps_matches(Str pattern)
{
    const bool is_similar = pattern.len > strlen("^(?:") && memcmp(pattern.p, "^(?:", strlen("^(?:")) == 0;
    return !regex_misleads_shortcuts(pattern) && !(is_similar && memchr(pattern.p, '[', pattern.len) != NULL);
}

bool regex_keeps_groups(Budget *budget, Str pattern)
{
    RegexFlags flags = {0};
    StrBuf text;
    RegexTranslation translation;
    strbuf_init(&text, budget);
    const bool keeps =
        regex_translate(pattern, &flags, &text, &translation) && !text.failed && regex_is_plain(strbuf_str(&text));
    strbuf_done(&text);
    return keeps;
}
