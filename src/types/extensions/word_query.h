/*
 * types/extensions/word_query.h: words joined by &, | and !, as ltxtquery and query_int have them. Private.
 *
 * Such a query is stored in prefix notation, with a blank after each operator and word: "& a ! b* ".
 */
#ifndef RDB_TYPES_EXTENSIONS_WORD_QUERY_H
#define RDB_TYPES_EXTENSIONS_WORD_QUERY_H

#include "types/extensions/row.h"
#include "types/io.h"

enum { WORD_QUERY_DEPTH_MAX = 1000 };

/* Takes what stands before the next `separator` off the text, and the separator too. */
static inline Str word_take(Str *io, char separator)
{
    const char *end = memchr(io->p, separator, io->len);
    const Str head = {io->p, end != NULL ? (size_t)(end - io->p) : io->len};
    const size_t taken = head.len + (end != NULL);
    *io = (Str){io->p + taken, io->len - taken};
    return head;
}

typedef struct WordScanner {
    Ctx *cx;
    const char *type; /* for errors */
    Str text;
    Str rest;
} WordScanner;

Status word_syntax_error(const WordScanner *s); /* 42601, at the start of `rest` */
bool word_accept(WordScanner *s, char c);       /* takes the character if it is next */

/* Appends one word. */
typedef Status WordScan(WordScanner *s, StrBuf *out);
typedef Status WordTest(Ctx *cx, Str word, const void *arg, bool *out);
STATUS word_query_in(FnCtx *fx, const char *type, WordScan *scan, Str text, Arena *heap, void *out);
TypeOutFn word_query_out;
STATUS word_query_holds(Ctx *cx, Str query, WordTest *test, const void *arg, bool *out);

#endif
