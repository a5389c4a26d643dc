/*
 * bind/routine/routine.h: what CREATE FUNCTION and the language SQL ask of the binder.
 */
#ifndef RDB_BIND_ROUTINE_H
#define RDB_BIND_ROUTINE_H

#include "bind/bind.h"
#include "types/user_fn.h"

/* What a routine returns, in actual types. */
typedef struct BindReturn {
    ValueType type;
    RecordFields columns; /* of a record of a known shape; otherwise there are none */
    bool is_procedure;
} BindReturn;

/*
 * Builds the expression that computes a SQL function's result from a row of its last statement, whose column i has the
 * ColumnId i. `given` is NULL if that statement returns no rows. Fails with 42P13 if assignment casts cannot convert
 * the row to the result type.
 */
STATUS bind_routine_result(Ctx *cx, const BindEnv *env, const BindReturn *result, const LogicalColumns *given,
                           const Expr **out_value);

/* Binds the DEFAULT of a parameter. Fails with 42804 unless it is assignable to `type`, which may be polymorphic. */
STATUS bind_parameter_default(Ctx *cx, const BindEnv *env, const ValueType *type, AstNode *node, BindDefinition *out);

/*
 * Resolves a function name for arguments of these types as a call would, for CREATE AGGREGATE. *out_result is the
 * actual result type; polymorphic argument types stay as they are. Fails with 42883 if no function matches, and with
 * 42725 if several do.
 */
STATUS bind_function_for(Ctx *cx, const BindEnv *env, const AstNames *name, const ValueType *args, uint32_t n,
                         const FnRow **out_fn, ValueType *out_result);

/*
 * A RETURN or BEGIN ATOMIC body is stored as statements that parse_stored reads, behind BODY_ATOMIC_MARK if it is a
 * block. RETURN is a SELECT whose column has BODY_RETURN_NAME. A statement is in the stored form of views, with $n for
 * arguments (BIND_STORED_QUERY), unless bind_is_named_change holds (stored/change.h).
 */
#define BODY_ATOMIC_MARK "/* ATOMIC */\n"
#define BODY_RETURN_NAME "#return"

/* Returns whether the statement is or contains one that modifies rows. */
bool bind_changes_rows(AstNode *statement);

/* Appends a stored RETURN or BEGIN ATOMIC body as pg_get_function_sqlbody shows it. */
STATUS bind_body_shown(Ctx *cx, const BindEnv *env, const UserFn *u, Str body, StrBuf *out);

/* Returns whether the type is polymorphic, that is, of the anyelement or the anycompatible family. */
bool bind_is_polymorphic(Oid type);

#endif
