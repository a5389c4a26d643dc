/*
 * types/extensions/ltree/ltree.h: paths of labels, and the two kinds of patterns for them.
 *
 * Key idea: all three are stored as checked text.
 *
 *   ltree      as it is written. The dot sorts below every character of a label, so the order of the bytes is that of the
 *              paths, and the descendants of a path follow it directly.
 *   lquery     as it is shown, which is one spelling for each pattern.
 *   ltxtquery  in prefix notation, with a blank after each operator and word: "& a ! b* ".
 */
#ifndef RDB_TYPES_EXTENSIONS_LTREE_H
#define RDB_TYPES_EXTENSIONS_LTREE_H

#include "types/extensions/row.h"
#include "types/ops.h"

enum { LTREE_LEVELS_MAX = 65535, LTREE_LABEL_CHARS_MAX = 255, LTXTQUERY_DEPTH_MAX = 1000 };

extern const TypeOps LTREE_OPS, LQUERY_OPS, LTXTQUERY_OPS;

/* Takes what stands before the next `separator` off the text, and the separator too. */
static inline Str ltree_take(Str *io, char separator)
{
    const char *end = memchr(io->p, separator, io->len);
    const Str head = {io->p, end != NULL ? (size_t)(end - io->p) : io->len};
    const size_t taken = head.len + (end != NULL);
    *io = (Str){io->p + taken, io->len - taken};
    return head;
}

uint32_t ltree_levels(Str path);
/* A path is its own ancestor. */
bool ltree_is_ancestor(Str ancestor, Str path);
/* The labels that all paths begin with that the lquery matches; empty if it fixes none. */
Str lquery_prefix(Str query);

/* ---- for the files of the folder ---- */

/* Reads a text of one of the three types. */
typedef struct LtreeScanner {
    Ctx *cx;
    const char *type; /* for errors */
    Str text;
    Str rest;
} LtreeScanner;

Status ltree_syntax_error(const LtreeScanner *s); /* 42601, at the start of `rest` */
bool ltree_accept(LtreeScanner *s, char c);       /* takes the character if it is next */
STATUS ltree_scan_label(LtreeScanner *s, Str *out);
/* A label of a pattern with its modifiers, which it appends in the order "%@*". */
STATUS ltree_scan_word(LtreeScanner *s, StrBuf *out);
/* Does the label match such a word? */
bool ltree_word_matches(Str word, Str label);
STATUS ltree_too_many_levels(Ctx *cx, const char *what, size_t levels); /* 54000 */
TypeOutFn ltree_stored_out;                                             /* the stored text */

/* Words joined by &, | and !, as ltxtquery and intarray's query_int have them. A WordScan appends one word. */
typedef Status WordScan(LtreeScanner *s, StrBuf *out);
typedef Status WordTest(Ctx *cx, Str word, const void *arg, bool *out);
STATUS word_query_in(FnCtx *fx, const char *type, WordScan *scan, Str text, Arena *heap, void *out);
TypeOutFn word_query_out;
STATUS word_query_holds(Ctx *cx, Str query, WordTest *test, const void *arg, bool *out);

STATUS lquery_matches(RowCall *r, Str query, Str path, bool *out);
STATUS ltxtquery_matches(RowCall *r, Str query, Str path, bool *out);

#endif
