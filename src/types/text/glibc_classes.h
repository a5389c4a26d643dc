/*
 * types/text/glibc_classes.h: the classes and cases that glibc 2.36 gives to characters in its UTF-8 locales.
 *
 * tools/glibc_order/write_classes.py writes the tables. Characters with the same properties share a GlibcCharacter,
 * and pages of 256 characters with the same content are stored once.
 */
#ifndef RDB_TYPES_TEXT_GLIBC_CLASSES_H
#define RDB_TYPES_TEXT_GLIBC_CLASSES_H

#include <stdint.h>

enum {
    GLIBC_DIGIT = 1 << 0,
    GLIBC_ALPHA = 1 << 1,
    GLIBC_UPPER = 1 << 2,
    GLIBC_LOWER = 1 << 3,
    GLIBC_GRAPH = 1 << 4,
    GLIBC_PRINT = 1 << 5,
    GLIBC_PUNCT = 1 << 6,
    GLIBC_SPACE = 1 << 7
};
enum { GLIBC_CLASS_PAGE = 256, GLIBC_CLASS_PAGES = 0x1100 };

typedef struct GlibcCharacter {
    uint8_t classes;
    int32_t to_upper, to_lower; /* what to add to the code point */
} GlibcCharacter;

extern const GlibcCharacter glibc_characters[]; /* The first has no class and no case. */
extern const uint8_t glibc_character_pages[][GLIBC_CLASS_PAGE];
extern const uint8_t glibc_character_page_of[GLIBC_CLASS_PAGES];

/* Returns the classes and case mappings of a code point. One beyond Unicode has none. */
static inline const GlibcCharacter *glibc_character(uint32_t code)
{
    const uint32_t page = code / GLIBC_CLASS_PAGE;
    if (page >= GLIBC_CLASS_PAGES) {
        return &glibc_characters[0];
    }
    return &glibc_characters[glibc_character_pages[glibc_character_page_of[page]][code % GLIBC_CLASS_PAGE]];
}

#endif
