/*
 * import/names_int.h: SQL names for the headings of a file, and a set of names.
 */
#ifndef RDB_IMPORT_NAMES_INT_H
#define RDB_IMPORT_NAMES_INT_H

#include "base/map.h"
#include "import/import.h"

/* Texts numbered from 0 in the order in which they were added. */
typedef struct NameSet {
    Arena copies;
    U64Map by_hash;
    VEC(Str) names;
} NameSet;

/* Initializes an empty set. */
void nameset_init(NameSet *set, Budget *budget);
/* Frees the set's memory. */
void nameset_done(NameSet *set);
/* Returns whether `name` is in the set, and if so stores its number in *out_index. */
bool nameset_find(const NameSet *set, Str name, uint32_t *out_index);
/* Adds a copy of `name` under the next number. It must not be in the set yet. */
STATUS nameset_add(Ctx *cx, NameSet *set, Str name);

typedef struct Name {
    char text[IMPORT_NAME_BYTES_MAX + 1];
} Name;

/*
 * Returns a name for the heading that needs no quotes in a query: "Unit Price ($)" becomes unit_price, "2024" _2024,
 * and "Order" order_. It is empty if the heading has no letter or digit.
 */
Name name_simplified(Str heading);
/* Returns the heading itself, cut to the length of a name. The name of a system column gets the suffix "_". */
Name name_verbatim(Str heading);
/* Names the empty ones column1, column2, ... by position, and gives repeated ones the suffixes _2, _3, ... */
STATUS names_make_unique(Ctx *cx, Name *names, uint32_t n);

#endif
