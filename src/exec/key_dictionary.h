/*
 * exec/key_dictionary.h: small numbers for the strings of one grouping key, so that they fit a word of group_cache.c.
 *
 * Two strings get the same code exactly if they have the same bytes. Codes are dense, and never change.
 */
#ifndef RDB_EXEC_KEY_DICTIONARY_H
#define RDB_EXEC_KEY_DICTIONARY_H

#include "types/vector.h"

enum { KEY_DICTIONARY_STRINGS = 1 << 14, KEY_DICTIONARY_STRING_BYTES = 15 };

/* A string's length and bytes. */
typedef struct KeyString {
    uint64_t low, high;
} KeyString;

typedef struct KeyDictionary {
    KeyString strings[KEY_DICTIONARY_STRINGS]; /* by code; no string has code 0 */
    uint16_t slots[UINT16_MAX + 1];            /* codes, by hash */
    uint32_t n_codes;
} KeyDictionary;

/* Makes the dictionary empty. */
void key_dictionary_init(KeyDictionary *d);
/*
 * Sets out_codes[row] to the code of each selected string of `v`, and adds new strings to the dictionary. NULL gets
 * code 0. Returns false if a string is too long or the dictionary is full.
 */
bool key_dictionary_encode(KeyDictionary *d, const Vector *v, const uint16_t *sel, uint32_t n, uint16_t *out_codes);

#endif
