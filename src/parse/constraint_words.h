/*
 * parse/constraint_words.h: finds the words that PostgreSQL 18 has added to constraints. Private to the module.
 *
 * Key idea: tokens.c hides these words from the grammar, and convert.c puts their meaning into the tree. Both ask this
 * file about the same text, so they cannot disagree. A word that is repeated or misplaced is not found, and so remains
 * a syntax error.
 */
#ifndef RDB_PARSE_CONSTRAINT_WORDS_H
#define RDB_PARSE_CONSTRAINT_WORDS_H

#include <stddef.h>

enum { CONSTRAINT_WORDS_MAX = 6 };

typedef struct ConstraintWords {
    bool has_period, has_referenced_period; /* WITHOUT OVERLAPS or PERIOD; PERIOD behind REFERENCES */
    bool sets_enforced, not_enforced;
    bool sets_inherit, no_inherit;   /* only in ALTER CONSTRAINT */
    bool sets_timing;                /* DEFERRABLE or INITIALLY, which the grammar knows */
    size_t at[CONSTRAINT_WORDS_MAX]; /* where the words begin, in bytes */
    unsigned n;
    size_t end; /* nothing before this offset begins another constraint */
} ConstraintWords;

/* Reads the constraint of a table or column that begins at byte `at`, with or without CONSTRAINT and its name. */
ConstraintWords constraint_words(const char *text, size_t len, size_t at);
/* Reads CONSTRAINT, a name and the clauses of ALTER CONSTRAINT, from byte `at`. Finds no words in any other text. */
ConstraintWords constraint_words_of_alter(const char *text, size_t len, size_t at);

#endif
