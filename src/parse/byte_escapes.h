/*
 * parse/byte_escapes.h: the escapes of SQL text in a database with a single-byte encoding. Private to the module.
 *
 * Key idea: PostgreSQL's scanner always reads UTF-8 here. So it is given a copy of the text, in which an escape for a
 * byte beyond ASCII, such as \351 in E'caf\351', is that byte's character. Spaces behind the string make up for the
 * bytes saved, so every token begins where it does in the original.
 */
#ifndef RDB_PARSE_BYTE_ESCAPES_H
#define RDB_PARSE_BYTE_ESCAPES_H

#include "base/ctx.h"
#include "base/text/byte_encoding.h"

/*
 * Replaces a valid UTF-8 text by that copy, which lies in cx->arena and ends with a zero byte, unless it would be the
 * same. Fails as byte_encoding_check and byte_encoding_check_escape do.
 */
STATUS byte_escapes_resolve(Ctx *cx, const ByteEncoding *encoding, Str *io_text);

#endif
