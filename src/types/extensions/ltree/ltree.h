/*
 * types/extensions/ltree/ltree.h: paths of labels, and the two kinds of patterns for them.
 *
 * Key idea: all three are stored as checked text.
 *
 *   ltree      as it is written. The dot sorts below every character of a label, so the order of the bytes is that of the
 *              paths, and the descendants of a path follow it directly.
 *   lquery     as it is shown, which is one spelling for each pattern.
 *   ltxtquery  as word_query.h has it.
 */
#ifndef RDB_TYPES_EXTENSIONS_LTREE_H
#define RDB_TYPES_EXTENSIONS_LTREE_H

#include "types/extensions/extension.h"
#include "types/extensions/word_query.h"

enum {
    OID_LTREE = EXTENSION_OID(EXTENSION_ltree, BLOCK_TYPES, 0),
    OID_LTREE_ARRAY,
    OID_LQUERY,
    OID_LQUERY_ARRAY,
    OID_LTXTQUERY
};
enum { LTREE_LEVELS_MAX = 65535, LTREE_LABEL_CHARS_MAX = 255 };

extern const TypeOps LTREE_OPS, LQUERY_OPS, LTXTQUERY_OPS;
extern const IndexClass INDEX_CLASS_LTREE, INDEX_CLASS_LTREE_ARRAY;

uint32_t ltree_levels(Str path);
/* A path is its own ancestor. */
bool ltree_is_ancestor(Str ancestor, Str path);
/* The labels that all paths begin with that the lquery matches; empty if it fixes none. */
Str lquery_prefix(Str query);

/* ---- for the files of the folder ---- */

STATUS ltree_scan_label(WordScanner *s, Str *out);
/* A label of a pattern with its modifiers, which it appends in the order "%@*". */
STATUS ltree_scan_word(WordScanner *s, StrBuf *out);
/* Does the label match such a word? */
bool ltree_word_matches(Str word, Str label);
STATUS ltree_too_many_levels(Ctx *cx, const char *what, size_t levels); /* 54000 */

STATUS lquery_matches(RowCall *r, Str query, Str path, bool *out);
STATUS ltxtquery_matches(RowCall *r, Str query, Str path, bool *out);

#endif
