/*
 * bind/stored/forms.h: forms of a query on which the binder and the writer of stored text must agree.
 */
#ifndef RDB_BIND_STORED_FORMS_H
#define RDB_BIND_STORED_FORMS_H

#include "bind/bind.h"

/*
 * The grammar takes only a literal as a CYCLE mark, but the stored text of a user's value is an expression.
 * That text is quoted, as a literal of the type pg_catalog."#".
 */
#define QUOTED_EXPR_TYPE "#"

/* Returns how many calls a member of ROWS FROM stands for: unnest(a, b) is unnest(a), unnest(b). */
uint32_t bind_count_calls(const AstNodeList *pair);

#endif
