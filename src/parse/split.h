/*
 * parse/split.h: follows the words of a statement to tell whether a semicolon stands inside BEGIN ATOMIC ... END.
 */
#ifndef RDB_PARSE_SPLIT_H
#define RDB_PARSE_SPLIT_H

#include "base/str.h"

enum { SPLIT_HEAD_WORDS = 4 };

/* All zero at the start of a statement. */
typedef struct SplitBlocks {
    size_t open; /* BEGIN ATOMIC and CASE not yet closed by END */
    size_t words;
    char head[SPLIT_HEAD_WORDS]; /* initials of the first words, if they are CREATE, OR, REPLACE, FUNCTION, PROCEDURE */
    bool follows_begin;
} SplitBlocks;

/* Updates blocks->open, the nesting of BEGIN ATOMIC and CASE in a CREATE FUNCTION or PROCEDURE. Call it for each
 * unquoted word outside parentheses. */
void split_take_word(SplitBlocks *blocks, Str word);

#endif
