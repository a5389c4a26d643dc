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
/* Extracts all trigrams of `text` in text order, flagged with TRIGRAM_STARTS_WORD and TRIGRAM_ENDS_WORD. */
STATUS trigram_sequence(FnCtx *fx, Str text, Trigrams *out);
/* Extracts the distinct trigrams of `text`, sorted and without flags. */
STATUS trigram_set(FnCtx *fx, Str text, Trigrams *out);
/* Extracts a sorted set of trigrams that every text matching the LIKE or ILIKE pattern must contain. */
STATUS trigram_set_of_like(FnCtx *fx, Str pattern, Trigrams *out);
/* Returns whether a regular expression is free of the syntax that the next three functions cannot follow. */
bool trigram_regex_is_plain(Str pattern);
/* Takes the first alternative off a regular expression, with the `|` behind it. *out_is_last says that there is none. */
Str trigram_regex_alternative(Str *io_pattern, bool *out_is_last);
/* Takes off an alternative up to the end of its next group that must match, and stores the group's content. */
bool trigram_regex_group(Str *io_alternative, Str *out_content);
/* Extracts a sorted set of trigrams that every text matching one alternative must contain. It uses only literal text
 * outside of groups, so the set may be empty. */
STATUS trigram_set_of_regex(FnCtx *fx, Str alternative, Trigrams *out);
/* Appends a trigram as show_trgm prints it: its three characters, or a hexadecimal number for a hashed one. */
void trigram_show(uint32_t trigram, StrBuf *out);

extern const IndexClass INDEX_CLASS_TRIGRAM;

#endif
