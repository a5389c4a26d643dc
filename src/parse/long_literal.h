/*
 * parse/long_literal.h: long string literals bypass PostgreSQL's parser, which holds three copies of each.
 *
 * Key idea: the parser reads a shortened text, in which the contents of each long literal are a placeholder: the byte
 * 0xFF, which valid UTF-8 never has, and the literal's number. The conversion of its tree decodes the literal straight
 * from the original text, and translates locations back.
 *
 * Literals in several parts, U&'', N'', B'', X'', and E'' with numeric escapes stay in the text.
 */
#ifndef RDB_PARSE_LONG_LITERAL_H
#define RDB_PARSE_LONG_LITERAL_H

#include "base/ctx.h"
#include "base/map.h"
#include "parse/scan.h"

enum { LONG_LITERAL_BYTES = 64 * 1024 };

typedef struct LongLiteral {
    ScanToken token;  /* in the original text */
    size_t short_end; /* where its placeholder ends in the shortened text */
} LongLiteral;

typedef struct ShortText {
    Str original;
    StrBuf text; /* ends with a zero byte */
    VEC(LongLiteral) literals;
} ShortText;

/* Copies a valid UTF-8 text, replacing its long literals by placeholders. Fails only with ST_OUT_OF_MEMORY. The caller
 * calls short_text_done whatever the status is. */
STATUS short_text_make(Ctx *cx, Str original, ShortText *out_text);
/* Frees the shortened text and its list of literals. */
void short_text_done(ShortText *s);

/* Translates an offset in the shortened text, which must not be inside a placeholder, to one in the original. */
size_t short_text_offset(const ShortText *s, size_t offset);

/* Returns the literal that a string of the parser's tree stands for, or NULL if it is an ordinary string. */
const LongLiteral *short_text_literal(const ShortText *s, const char *string);

/* Decodes the literal into cx->arena, with a zero byte behind it. ST_OUT_OF_MEMORY. */
STATUS short_text_value(Ctx *cx, const ShortText *s, const LongLiteral *literal, Str *out_value);

/* Overwrites the placeholders that a message of the parser quotes with dots. */
void short_text_clean_message(char *message);

#endif
