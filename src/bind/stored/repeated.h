/*
 * bind/stored/repeated.h: NULLIF and IS DISTINCT FROM with a user's operator and a volatile operand, as text. Private.
 *
 * Their syntax cannot name an operator, so stored text and dumps have a CASE in their place, which repeats the
 * operands:
 *
 *   NULLIF(l, r)              CASE WHEN l = r THEN NULL ELSE l END
 *   l IS NOT DISTINCT FROM r  CASE WHEN GREATEST(l IS NULL, r IS NULL) THEN l IS NULL AND r IS NULL ELSE l = r END
 *
 * If an operand is volatile, those that are repeated are marked as COALESCE(COALESCE(x)), and the binder takes such a
 * CASE for what it stands for. The mark changes no value, so PostgreSQL and earlier releases can read the text.
 */
#ifndef RDB_BIND_STORED_REPEATED_H
#define RDB_BIND_STORED_REPEATED_H

#include "bind/bind_int.h"

/* Marks a repeated operand by wrapping it as COALESCE(COALESCE(x)). */
STATUS repeated_mark(Binder *b, const Expr **io_operand);

/*
 * Recognizes a marked CASE. *out_op is the NULLIF or IS NOT DISTINCT FROM that it stands for, or NULL for any other
 * CASE.
 */
STATUS repeated_original(Binder *b, const AstCaseExpr *e, AstOpExpr **out_op);

#endif
