/*
 * bind/routine/routine_int.h: calls of users' functions, operators and casts. Private to the binder.
 */
#ifndef RDB_BIND_ROUTINE_INT_H
#define RDB_BIND_ROUTINE_INT_H

#include "bind/bind_int.h"
#include "bind/routine/routine.h"

/* lookup.c */

/* Collects the user-defined functions that the name of a call may refer to. */
STATUS routine_visible_functions(Binder *b, const AstNames *name, bool stored, Visible *out);

/* Finds the user-defined cast between two types, of any context and age. *out_cast is NULL if there is none. */
STATUS routine_find_cast(const Coercer *c, const ValueType *from, const ValueType *to, const CastRow **out_cast);

/* Returns the function OID that the name of a call in stored text encodes, or 0 if it is a plain name. */
Oid routine_stored_function(const AstNames *name);

/* call.c */

/* Makes a copy of `declared` whose polymorphic types are resolved for `args`, which has one value for each argument. */
STATUS routine_instance(Binder *b, const UserFn *declared, const Expr *const *args, UserFn **out);

/*
 * Puts the arguments of a call in parameter order, fills in defaults and coerces them. Replaces o->fn and o->result by
 * those of this call's instance.
 */
STATUS routine_arguments(Binder *b, const CallArgs *call, Overload *o, const Expr **out_args, uint32_t *out_n);

/*
 * Builds the call of `u` with the arguments from routine_arguments, or inlines its body if possible. `s` may be NULL.
 */
STATUS routine_call(Binder *b, const Scope *s, const UserFn *u, ExprForm form, const Expr *const *args,
                    int32_t location, const Expr **out);

/* Builds a call of any function from exactly one value for each parameter, and coerces them. None is variadic. */
STATUS routine_plain_call(Binder *b, const FnRow *fn, const Expr *const *args, uint32_t n, int32_t location,
                          const Expr **out);

/*
 * Builds scalar op ANY (array), or ALL, for a user-defined operator. The result is a call with UserFn.quantified set.
 */
STATUS routine_any_all(Binder *b, const OperRow *oper, bool all, const Expr *scalar, const Expr *array,
                       int32_t location, const Expr **out);

/* Returns the columns of a value of type record that a routine has returned, or NULL if they are unknown. */
const RecordFields *routine_columns_of(const Binder *b, const Expr *e);

/* Replaces *io, a record with these columns, by an EXPR_ROW of its named fields. */
STATUS routine_open_columns(Binder *b, const RecordFields *columns, const Expr **io);
/* Gives the call of a routine that returns record the columns of a definition list. */
STATUS routine_define_columns(Binder *b, const AstList *definitions, const Expr **io_call);

/* Binds CALL as a query of one row, which holds the input arguments of the procedure. */
STATUS routine_bind_call_statement(Binder *b, const AstCallStmt *stmt, Rows *out);

/* expand.c */

/* Creates a scope in which the names of the routine's input parameters stand for `args`. */
STATUS routine_argument_scope(Binder *b, const UserFn *u, const Expr *const *args, Scope **out);

/* Inlines a SQL function: *out is its body over `args`. *out stays NULL where PostgreSQL would not inline it. */
STATUS routine_inline(Binder *b, const UserFn *u, const Expr *const *args, int32_t location, const Expr **out);

/*
 * Replaces *io by a copy marked immutable if the function's inlined body would be immutable. PostgreSQL checks an index
 * or a generated column for immutability after inlining, so this applies there, and in queries that are to match such
 * an index. In such a query the copy is also marked strict if that body is NULL for each NULL argument.
 */
STATUS routine_judge_volatility(Binder *b, const Scope *s, const Expr *const *args, const UserFn **io);

/*
 * Inlines a set-returning SQL function in FROM: *out is its query, with the columns of its result. out->root stays NULL
 * if it cannot be inlined.
 */
STATUS routine_inline_set(Binder *b, const Expr *call, Rows *out);

/* result.c */

/*
 * Gives each ROW(...) among the outputs of a routine's last statement the composite type that the result has there. Only
 * the statement itself can convert the fields: a column of type record does not tell their types.
 */
STATUS routine_type_rows(Binder *b, const BindReturn *result, Rows *io_rows);

/* Does the same for a whole statement, if its variables describe a result (BIND_RESULT_NAME). */
STATUS routine_type_statement(Binder *b, Rows *io_rows);

/*
 * Coerces the `n` values of a row of the last statement to the routine's result, in place. *out_whole tells whether the
 * first value is the whole result; otherwise there is one value for each column of a record.
 */
STATUS routine_result_values(Binder *b, const BindReturn *result, const Expr **io_values, uint32_t n, bool *out_whole);

/* Builds the routine's result as one expression from the `n` values of a row of its last statement. */
STATUS routine_result(Binder *b, const BindReturn *result, const Expr **values, uint32_t n, const Expr **out);

/* Describes the result of `u`: its type, and its columns if it is a composite type or a record of known shape. */
STATUS routine_result_of(Binder *b, const UserFn *u, BindReturn *out);

/* aggregate.c */

/*
 * Reads a user-defined aggregate from pg_aggregate, resolves it for the argument types of `io`, and sets io->aggregate.
 */
STATUS routine_aggregate(Binder *b, UserFn *io);

/*
 * Checks the EXECUTE privilege on a row of pg_proc for BindEnv.user, and for the text's author if that is a lower role.
 * The binding role will not do, since the engine's own statements are bound as a superuser. It is in call.c.
 */
STATUS routine_user_may_execute(Binder *b, const HeapValue *row);

/* Fails with 42501 if EXECUTE on the built-in function has been revoked from the statement's user. */
STATUS routine_may_execute_builtin(Binder *b, const FnRow *fn);

#endif
