/*
 * types/text/glibc_tables.h: the weights of glibc's locales, which tools/glibc_order writes from their source. Private.
 *
 * An element is a character, or a sequence of characters that sorts as one. Its number has the flags below, and above
 * them an offset in glibc_weights, which is 0 for a character that glibc does not know. At that offset each of the
 * four levels has a length and as many bytes, from 2 to 253, which compare as the weights do. At the last level, 255
 * stands between the weights of one element.
 */
#ifndef RDB_TYPES_TEXT_GLIBC_TABLES_H
#define RDB_TYPES_TEXT_GLIBC_TABLES_H

#include <stdint.h>

#include "types/text/glibc_order.h"

enum {
    GLIBC_IS_BACKWARD = 1, /* Runs of such elements compare from their ends at the second level. */
    GLIBC_MAY_GO_ON = 2,   /* Some sequence has a character after this one. */
    GLIBC_MAY_FOLLOW = 4,  /* Some sequence has a character before this one. */
    GLIBC_FLAG_BITS = 3
};
enum { GLIBC_PAGE = 256, GLIBC_CHARACTERS = 0x110000, GLIBC_SEQUENCE_BYTES = 12 };

typedef struct GlibcSequence {
    char text[GLIBC_SEQUENCE_BYTES]; /* filled up with zero bytes */
    uint32_t element;
} GlibcSequence;

struct GlibcOrder {
    const GlibcSequence *sequences; /* ascending */
    uint32_t n_sequences;
    bool tells_ascii_apart; /* Different texts of ASCII have different weights. */
    uint8_t usual[2];       /* the second and third weight of a small letter */
    uint16_t pages[GLIBC_CHARACTERS / GLIBC_PAGE];
};

typedef struct GlibcLocale {
    char name[8];
    const GlibcOrder *order;
} GlibcLocale;

extern const uint8_t glibc_weights[];
extern const uint32_t glibc_pages[][GLIBC_PAGE];
extern const GlibcLocale glibc_locales[]; /* ascending */
extern const size_t glibc_locale_count;

#endif
