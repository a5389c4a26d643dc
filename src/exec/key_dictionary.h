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

void key_dictionary_init(KeyDictionary *d);
/* Sets out_codes[row] for the selection; 0 for NULL. False: a string is too long, or there are too many. */
bool key_dictionary_encode(KeyDictionary *d, const Vector *v, const uint16_t *sel, uint32_t n, uint16_t *out_codes);

#endif
