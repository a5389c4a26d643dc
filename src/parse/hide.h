/* parse/hide.h: masks passwords and tokens in the text of statements before it is shown. */
#ifndef RDB_PARSE_HIDE_H
#define RDB_PARSE_HIDE_H

#include "base/status.h"
#include "base/str.h"

/* Returns whether the text has the word PASSWORD, a token or a URI. If so, it must go through hide_passwords before it
 * is shown. */
bool text_has_password(Str text);
/* Masks the literals after PASSWORD, the passwords in connection strings, and tokens, in place. Returns the new
 * length. */
size_t hide_passwords(char *text, size_t len);
/* Removes the "at or near" part from a syntax error if it quotes a literal, or a token that is masked in `shown`, the
 * text after hide_passwords. */
void hide_in_error(Error *err, Str shown);

#endif
