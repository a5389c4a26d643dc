/*
 * parse/hide.h: texts of statements without the passwords in them.
 */
#ifndef RDB_PARSE_HIDE_H
#define RDB_PARSE_HIDE_H

#include "base/status.h"
#include "base/str.h"

/* Does a text have the word PASSWORD, a token or a URI? If so, what is shown of it goes through hide_passwords: in place, gives the new length. */
bool text_has_password(Str text);
size_t hide_passwords(char *text, size_t len);
/* A syntax error of such a text does not quote a literal, or a token that `shown` hides. */
void hide_in_error(Error *err, Str shown);

#endif
