/*
 * bind/routine/routine_int.h: calls of users' functions, operators and casts. Private to the binder.
 */
#ifndef RDB_BIND_ROUTINE_INT_H
#define RDB_BIND_ROUTINE_INT_H

#include "bind/bind_int.h"
#include "bind/routine/routine.h"

/* lookup.c */
/* The functions of users that the name of a call may mean. */
STATUS routine_visible_functions(Binder *b, const AstNames *name, bool stored, Visible *out);
/* Fills b->casts, once. The binder must have a view of the catalog. */
STATUS routine_load_casts(Binder *b);
/* A user's cast of any context and age; NULL if there is none. */
STATUS routine_find_cast(const Coercer *c, const ValueType *from, const ValueType *to, const CastRow **out_cast);

/* The OID that the name of a call in stored text stands for; 0 if it is a plain name. */
Oid routine_stored_function(const AstNames *name);

/* call.c */
/* A copy of `declared` for arguments of these types, one for each of its `args`, with its polymorphic types resolved. */
STATUS routine_instance(Binder *b, const UserFn *declared, const Expr *const *args, UserFn **out);
/* The arguments in the order of the parameters, with defaults, converted. o->fn and o->result become the call's own. */
STATUS routine_arguments(Binder *b, const CallArgs *call, Overload *o, const Expr **out_args, uint32_t *out_n);
/* The call of o->fn after routine_arguments; `s` may be NULL. */
STATUS routine_call(Binder *b, const Scope *s, const UserFn *u, ExprForm form, const Expr *const *args,
                    int32_t location, const Expr **out);
/* A call of any function with one value for each parameter, none of them variadic. */
STATUS routine_plain_call(Binder *b, const FnRow *fn, const Expr *const *args, uint32_t n, int32_t location,
                          const Expr **out);
/* scalar op ANY (array) with an operator of a user's: a call whose row says so (UserFn.quantified). */
STATUS routine_any_all(Binder *b, const OperRow *oper, bool all, const Expr *scalar, const Expr *array,
                       int32_t location, const Expr **out);
/* The columns of a value of type record that a routine has returned; NULL if they are not known. */
const RecordFields *routine_columns_of(const Binder *b, const Expr *e);
/* Such a value as an EXPR_ROW of its fields, whose names are known. */
STATUS routine_open_columns(Binder *b, const RecordFields *columns, const Expr **io);
/* Gives the call of a routine that returns record the columns of a definition list. */
STATUS routine_define_columns(Binder *b, const AstList *definitions, const Expr **io_call);
/* CALL: one row with the arguments of the procedure. */
STATUS routine_bind_call_statement(Binder *b, const AstCallStmt *stmt, Rows *out);

/* expand.c */
/* A scope in which the names of the routine's input parameters stand for `args`. */
STATUS routine_argument_scope(Binder *b, const UserFn *u, const Expr *const *args, Scope **out);
/* The body of a function in SQL in place of its call. *out stays NULL where PostgreSQL would not inline it. */
STATUS routine_inline(Binder *b, const UserFn *u, const Expr *const *args, int32_t location, const Expr **out);
/*
 * PostgreSQL asks whether an index or a generated column is immutable after inlining. So there, and in queries that are to
 * match such an index, a call becomes immutable if the body that could take its place is.
 */
STATUS routine_judge_volatility(Binder *b, const Scope *s, const Expr *const *args, const UserFn **io);
/* The same for a set-returning function in FROM: its query, with the columns of its result. out->root may stay NULL. */
STATUS routine_inline_set(Binder *b, const Expr *call, Rows *out);

/* result.c */
/* The result from the `n` values of a row of the last statement: one value, or one for each column of a record. */
STATUS routine_result_values(Binder *b, const BindReturn *result, const Expr **io_values, uint32_t n, bool *out_whole);
STATUS routine_result(Binder *b, const BindReturn *result, const Expr **values, uint32_t n, const Expr **out);
STATUS routine_result_of(Binder *b, const UserFn *u, BindReturn *out);

/* aggregate.c */
/* Sets io->aggregate for a call with the argument types that `io` has. */
STATUS routine_aggregate(Binder *b, UserFn *io);

/* call.c: EXECUTE on a row of pg_proc for BindEnv.user, since the engine's own statements are bound as a superuser. */
STATUS routine_user_may_execute(Binder *b, const HeapValue *row);
/* 42501 for a built-in function that REVOKE has taken from the statement's user. */
STATUS routine_may_execute_builtin(Binder *b, const FnRow *fn);

#endif
