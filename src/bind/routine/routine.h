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
 * The result of a function in SQL from a row of its last statement, whose column i has the ColumnId i. `given` is NULL
 * if that statement returns no rows. Fails with 42P13 if assignment casts do not make the result of such a row.
 */
STATUS bind_routine_result(Ctx *cx, const BindEnv *env, const BindReturn *result, const LogicalColumns *given,
                           const Expr **out_value);

/* The DEFAULT of a parameter. 42804 unless an assignment makes it of `type`, which may be polymorphic. */
STATUS bind_parameter_default(Ctx *cx, const BindEnv *env, const ValueType *type, AstNode *node, BindDefinition *out);

/*
 * Finds the function that a name means for arguments of these types, as a call would, for CREATE AGGREGATE. *out_result is
 * its actual result type; polymorphic types among the arguments stay as they are. 42883, 42725.
 */
STATUS bind_function_for(Ctx *cx, const BindEnv *env, const AstNames *name, const ValueType *args, uint32_t n,
                         const FnRow **out_fn, ValueType *out_result);

/*
 * A RETURN or BEGIN ATOMIC body is stored as statements that parse_stored reads, behind BODY_ATOMIC_MARK if it is a block.
 * RETURN is a SELECT whose column has BODY_RETURN_NAME. A statement is in the stored form of views, with $n for arguments
 * (BIND_STORED_QUERY), unless bind_is_named_change holds (stored/change.h).
 */
#define BODY_ATOMIC_MARK "/* ATOMIC */\n"
#define BODY_RETURN_NAME "#return"
bool bind_changes_rows(AstNode *statement);
/* Appends such a body as pg_get_function_sqlbody shows it. */
STATUS bind_body_shown(Ctx *cx, const BindEnv *env, const UserFn *u, Str body, StrBuf *out);

/* Is it anyelement, anycompatible, or one of their kin? */
bool bind_is_polymorphic(Oid type);

#endif
