/*
 * types/aclitem.h: the text form of aclitem, grantee=privileges/grantor.
 *
 * A value is that text with each role as #OID, so that a role may change its name, and with the privileges in the order
 * of ACLITEM_LETTERS. Equal items therefore have equal bytes. An empty grantee is PUBLIC, and an asterisk follows a
 * privilege that has the grant option.
 */
#ifndef RDB_TYPES_ACLITEM_H
#define RDB_TYPES_ACLITEM_H

#include "types/func.h"

/* Letter i stands for bit i of a set of privileges. */
#define ACLITEM_LETTERS "arwdDxtXUCTcsAm"

/*
 * Appends the value that `text` stands for. A text of another form, or one that names an unknown role, is appended as
 * it is, since earlier releases have stored such values.
 */
STATUS aclitem_read(FnCtx *fx, Str text, StrBuf *out_value);
/* Appends the text of a value, with the names of its roles. */
STATUS aclitem_out(FnCtx *fx, Str value, StrBuf *out_text);

#endif
