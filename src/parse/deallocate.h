/*
 * parse/deallocate.h: reads the usual forms of DEALLOCATE without the grammar.
 *
 * Several drivers send one after each call, each time with another name, so no cache can save its parsing.
 */
#ifndef RDB_PARSE_DEALLOCATE_H
#define RDB_PARSE_DEALLOCATE_H

#include "base/str.h"

/* Does the work of deallocated_name for a text that is longer than the keyword. */
Str deallocated_name_of_candidate(Str text);

/*
 * Returns the name as a slice of the text, if that is just the keyword DEALLOCATE, a space, and a name which needs no
 * decoding or truncation. Otherwise its `p` is NULL, and only the grammar can tell what the text is.
 */
static inline Str deallocated_name(Str text)
{
    const bool is_candidate = text.len > sizeof "DEALLOCATE" && (text.p[0] | 0x20) == 'd';
    return is_candidate ? deallocated_name_of_candidate(text) : (Str){0};
}

#endif
