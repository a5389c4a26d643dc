/*
 * types/extensions/fuzzystrmatch/sound.h: reading a word for the phonetic codes, which know only ASCII. Private.
 */
#ifndef RDB_TYPES_EXTENSIONS_SOUND_H
#define RDB_TYPES_EXTENSIONS_SOUND_H

#include "types/extensions/row.h"

FnKernel k_metaphone, k_dmetaphone, k_dmetaphone_alt;

/* Returns the upper case of an ASCII letter, and any other byte unchanged. */
static inline char upper(char c)
{
    return c >= 'a' && c <= 'z' ? (char)(c - 'a' + 'A') : c;
}

/* Returns whether `c` is an ASCII letter. */
static inline bool is_letter(char c)
{
    return upper(c) >= 'A' && upper(c) <= 'Z';
}

/* A place in a word. */
typedef struct Word {
    Str text;
    int64_t at;
    char after; /* what stands behind the text */
} Word;

/* Returns the character at w->at + offset in upper case: zero before the text, and w->after beyond it. */
static inline char letter(const Word *w, int64_t offset)
{
    const int64_t at = w->at + offset;
    return at < 0 ? (char)'\0' : at < (int64_t)w->text.len ? upper(w->text.p[at]) : w->after;
}

/* Returns whether the character at w->at + offset is one of the upper-case `letters`. */
static inline bool letter_in(const Word *w, int64_t offset, const char *letters)
{
    return letter(w, offset) != '\0' && strchr(letters, letter(w, offset)) != NULL;
}

/* Returns whether one of the upper-case spellings, which "|" separates, begins at w->at + offset. */
static inline bool spells(const Word *w, int64_t offset, const char *spellings)
{
    for (int64_t i = 0;; i++) {
        if (spellings[i] == '|' || spellings[i] == '\0') {
            return true;
        }
        if (spellings[i] != letter(w, offset + i)) {
            spellings = strchr(spellings, '|');
            if (spellings == NULL) {
                return false;
            }
            spellings++;
            i = -1;
        }
    }
}

#endif
