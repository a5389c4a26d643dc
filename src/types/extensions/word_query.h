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

typedef struct WordScanner {
    Ctx *cx;
    const char *type; /* for errors */
    Str text;
    Str rest;
} WordScanner;

/* Reports a syntax error (42601) at the scanner's current position and returns its status. */
Status word_syntax_error(const WordScanner *s);
/* Consumes `c` if it is the next character, and returns whether it was. */
bool word_accept(WordScanner *s, char c);

/* Appends one word. */
typedef Status WordScan(WordScanner *s, StrBuf *out);
typedef Status WordTest(Ctx *cx, Str word, const void *arg, bool *out);
/* Parses a query in infix notation into its stored form in `heap`, calling `scan` for each word. Fails with 42601 for
 * bad syntax and 54001 for nesting beyond WORD_QUERY_DEPTH_MAX. */
STATUS word_query_in(FnCtx *fx, const ValueType *t, WordScan *scan, Str text, Arena *heap, void *out);
TypeOutFn word_query_out;
/* Evaluates a stored query into *out, calling `test` for the truth value of each word. */
STATUS word_query_holds(Ctx *cx, Str query, WordTest *test, const void *arg, bool *out);

#endif
