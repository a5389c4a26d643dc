/*
 * types/extensions/pg_trgm/trigram.h: the trigrams of a text, as pg_trgm defines them.
 *
 * A word is a run of letters and digits. It is put into lower case, with two blanks before it and one behind, and each
 * three neighbouring characters are a trigram. A trigram is three bytes; characters that need more are hashed to three.
 */
#ifndef RDB_TYPES_EXTENSIONS_TRIGRAM_H
#define RDB_TYPES_EXTENSIONS_TRIGRAM_H

#include "types/opclass/opclass.h"

/* A trigram is the low 24 bits of an item. Items order as PostgreSQL lists trigrams. */
enum { TRIGRAM_MASK = 0xffffff, TRIGRAM_STARTS_WORD = 1 << 24, TRIGRAM_ENDS_WORD = 1 << 25 };

typedef struct Trigrams {
    uint32_t *v;
    uint32_t n;
} Trigrams;

/* Results are in fx->arena. */
/* In the order of the text, each with its marks of the start and end of a word. */
STATUS trigram_sequence(FnCtx *fx, Str text, Trigrams *out);
/* Sorted and distinct, without marks. */
STATUS trigram_set(FnCtx *fx, Str text, Trigrams *out);
/* Likewise those that every text has which matches the LIKE or ILIKE pattern. */
STATUS trigram_set_of_like(FnCtx *fx, Str pattern, Trigrams *out);
/* Likewise for a regular expression. It looks only at literal text outside of groups, so it may find none. */
STATUS trigram_set_of_regex(FnCtx *fx, Str pattern, Trigrams *out);
void trigram_show(uint32_t trigram, StrBuf *out);

extern const IndexClass INDEX_CLASS_TRIGRAM;

#endif
