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

/* Returns the number of labels in the path. */
uint32_t ltree_levels(Str path);
/* Returns whether `ancestor` is an ancestor of `path` or equal to it. */
bool ltree_is_ancestor(Str ancestor, Str path);
/* Returns the leading labels that every path matching the lquery must begin with; it is empty if there are none. */
Str lquery_prefix(Str query);

/* ---- for the files of the folder ---- */

/* Consumes one label of letters, digits and underscores. Fails with 42601 if it is empty and 42622 if it is too
 * long. */
STATUS ltree_scan_label(WordScanner *s, Str *out);
/* Consumes a label of a pattern with its modifiers, and appends it with the modifiers in the order "%@*". */
STATUS ltree_scan_word(WordScanner *s, StrBuf *out);
/* Returns whether `label` matches `word`, a label with modifiers as ltree_scan_word writes it. */
bool ltree_word_matches(Str word, Str label);
/* Reports with 54000 that the number of `what` exceeds LTREE_LEVELS_MAX. */
STATUS ltree_too_many_levels(Ctx *cx, const char *what, size_t levels);

/* Sets *out to whether the path matches the lquery. */
STATUS lquery_matches(RowCall *r, Str query, Str path, bool *out);
/* Sets *out to whether the path matches the ltxtquery. */
STATUS ltxtquery_matches(RowCall *r, Str query, Str path, bool *out);

#endif
