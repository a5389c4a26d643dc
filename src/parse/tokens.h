/*
 * parse/tokens.h: what stands between PostgreSQL's scanner and its grammar. Private to the module.
 *
 * Key idea: PostgreSQL 16 and 17 made keywords of words that were names before (json_value, merge_action, format). A text
 * that uses one as a name is a syntax error to their grammar. It is parsed once more with all of those words as names.
 */
#ifndef RDB_PARSE_TOKENS_H
#define RDB_PARSE_TOKENS_H

#include <stdbool.h>

typedef struct TokenFilter {
    const char *text;     /* what the parser reads */
    bool as_names;        /* the newer keywords are names */
    bool met_new_keyword; /* out: the grammar was given one as a keyword */
} TokenFilter;

/* The filter of the calling thread's parser, until the next call. NULL between parses. */
void tokens_set_filter(TokenFilter *filter);

#endif
