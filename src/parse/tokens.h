/*
 * parse/tokens.h: what stands between PostgreSQL's scanner and its grammar. Private to the module.
 *
 * Key idea: PostgreSQL 16 and 17 made keywords of words that were names before (json_value, merge_action, format). A text
 * that uses one as a name is a syntax error to their grammar. It is parsed once more with all of those words as names.
 *
 * The grammar lacks some syntax of PostgreSQL 18, and is given other tokens for it:
 *
 *   NOT NULL c, of a table               CHECK (c NOTNULL), whose test has no location
 *   NOT NULL NO INHERIT, of a column     NOT NULL; convert.c finds the rest in the text
 *   GENERATED ALWAYS AS (e) [VIRTUAL]    GENERATED ALWAYS AS (e) STORED; likewise
 *   RETURNING WITH (OLD AS o) list       RETURNING "".old AS o, list; no text can have an empty name
 *   WITHOUT OVERLAPS, PERIOD, ENFORCED   nothing; convert.c finds them in the text (constraint_words.h)
 *   ALTER CONSTRAINT c with such words   ADD CONSTRAINT c UNIQUE USING INDEX "", which has a location; likewise
 *   VACUUM ONLY t                        VACUUM t, where t has the location of ONLY
 *   ON LARGE OBJECTS TO r                ON TABLES TO "", r
 */
#ifndef RDB_PARSE_TOKENS_H
#define RDB_PARSE_TOKENS_H

#include "parse/constraint_words.h"

/* How far a statement has come towards a table constraint, and through NOT NULL c. */
typedef enum TokenPlace {
    AT_STATEMENT,
    AT_OTHER_STATEMENT,
    AT_KIND, /* behind CREATE or ALTER */
    AT_TABLE_NAME,
    AT_COMMAND, /* of ALTER TABLE, behind a comma */
    AT_ELEMENT, /* a table constraint may begin */
    AT_CONSTRAINT_NAME,
    AT_REST_OF_ELEMENT,
    AT_NULL,
    AT_COLUMN,
    AT_TEST, /* these two tokens are not in the text */
    AT_CLOSING,
} TokenPlace;

typedef struct TokenFilter {
    const char *text; /* what the parser reads */
    size_t len;
    bool as_names;        /* the newer keywords are names */
    bool met_new_keyword; /* out: the grammar was given one as a keyword */

    /* Private. */
    TokenPlace place;
    bool alters;
    int depth;             /* of brackets within the element */
    int recent[3];         /* the last tokens, newest first */
    int generated_depth;   /* of parentheses, from that of GENERATED ALWAYS AS ( */
    int first[2];          /* the first tokens of the statement */
    ConstraintWords words; /* of the constraint at hand */
} TokenFilter;

/* Resets `filter` and installs it for the calling thread's parser, until the next call. Pass NULL after a parse. */
void tokens_set_filter(TokenFilter *filter);

#endif
