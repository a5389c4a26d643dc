/*
 * parse/normalize.h: a statement's text without its literals and comments, and a fingerprint of what remains.
 *
 * Both are made from the scanner's tokens, without a tree, so they take linear time at any depth of nesting.
 *
 *   - A string, a number with its sign, TRUE, FALSE and NULL become $n, numbered after the text's own parameters.
 *   - What only looks like a value stays: ORDER BY 1, varchar(10), IS NULL, NOT NULL.
 *   - The body of DO and of CREATE FUNCTION is normalized like any other text. A body that cannot be read in place (it
 *     has escapes, or does not scan) is shown as $n and enters the fingerprint byte for byte, so that different code
 *     still has different fingerprints.
 *
 * The fingerprint ignores white space, comments, the case of unquoted words, final semicolons, the values of literals,
 * and whether a value is a literal or a parameter. It has no secret seed: it is the same in every process and may be
 * stored. It is not a cryptographic hash.
 */
#ifndef RDB_PARSE_NORMALIZE_H
#define RDB_PARSE_NORMALIZE_H

#include "base/str.h"

/* Returns the fingerprint of the text, which is never 0. It allocates nothing. */
uint64_t normalize_fingerprint(Str text);

/* Returns the fingerprint, and appends the bytes that it is a hash of, for a stronger hash. The caller checks
 * out->failed. */
uint64_t normalize_tokens(Str text, StrBuf *out);

/* Appends the normalized form of a text that the parser has accepted. The caller checks out->failed. */
void normalize_text(Str text, StrBuf *out);

/* Does the same, but leaves the comments in the text. */
void normalize_commented_text(Str text, StrBuf *out);

/* Appends the normalized form of arbitrary bytes, such as a text that the parser has refused. Where a value ends cannot
 * be known in such a text, so one $n stands for everything from the first quote, malformed token or word after PASSWORD
 * on. */
void normalize_unparsed_text(Str text, StrBuf *out);

#endif
