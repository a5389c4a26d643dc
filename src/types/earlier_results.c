/*
 * types/earlier_results.c: see earlier_results.h.
 */
#include "types/earlier_results.h"

#include "types/text/regex.h"

_Thread_local bool wants_earlier_results;

bool regex_keeps_groups(Budget *budget, Str pattern)
{
    RegexFlags flags = {0};
    StrBuf text;
    bool shortest = false;
    strbuf_init(&text, budget);
    const bool keeps =
        regex_translate(pattern, &flags, &text, &shortest) == 0 && !text.failed && regex_is_plain(strbuf_str(&text));
    strbuf_done(&text);
    return keeps;
}
