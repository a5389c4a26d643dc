/*
 * bind/stored/row_condition.h: the conditions of policies and triggers, as they are stored, shown and bound again.
 *
 * Key idea: such a condition is stored as the query SELECT FROM t WHERE condition, in the form of a view's query
 * (query_text.h). So it may have subqueries, and outlives every renaming. A trigger's query names its table twice, for
 * OLD and for NEW.
 */
#ifndef RDB_BIND_ROW_CONDITION_H
#define RDB_BIND_ROW_CONDITION_H

#include "bind/bind.h"

/*
 * Binds the USING or WITH CHECK of a policy on the locked relation `table`, and gives its stored text and dependencies.
 */
STATUS bind_policy_definition(Ctx *cx, const BindEnv *env, const AstRangeVar *table, AstNode *condition, BindView *out);

/* Binds the WHEN of a trigger on the locked relation `table`, and gives its stored text and dependencies. */
STATUS bind_when_definition(Ctx *cx, const BindEnv *env, const AstRangeVar *table, AstNode *condition, BindView *out);

/* Binds a stored condition again to find its dependencies. out->text is `text`. */
STATUS bind_row_condition_again(Ctx *cx, const BindEnv *env, const char *text, BindView *out);

/* Returns whether the stored text is a condition in this form, and not a bare expression. */
bool bind_is_row_condition(Str text);
/* Appends the condition as pg_get_expr and pg_get_triggerdef show it. */
STATUS bind_row_condition_shown(Ctx *cx, const BindEnv *env, Str text, bool pretty, StrBuf *out);

/*
 * Binds a trigger's stored WHEN for evaluation, in cx->arena. With n = rel->n_columns, attribute a of OLD is parameter
 * a, and that of NEW is parameter n + a; each has its column's value_type. The system columns of OLD follow, and then
 * those of NEW, in the order of SYSTEM_COLUMNS. The text may be that of a table of which `rel` is a partition.
 */
STATUS bind_trigger_when(Ctx *cx, const BindEnv *env, const CatRelation *rel, const char *text, const Expr **out);

/*
 * Binds a SQL expression that the engine has generated, which refers to old and new by the current column names. Its
 * parameters are those of bind_trigger_when.
 */
STATUS bind_trigger_value(Ctx *cx, const BindEnv *env, const CatRelation *rel, const char *sql, const Expr **out);

/*
 * Binds the WHERE of a table in a publication, and gives its stored text and dependencies. *out_expr lets the caller
 * check what it consists of.
 */
STATUS bind_filter_definition(Ctx *cx, const BindEnv *env, const AstRangeVar *table, AstNode *condition,
                              const Expr **out_expr, BindView *out);

/*
 * Binds a publication's stored row filter for evaluation, in cx->arena. Attribute a is parameter a. Only the columns of
 * `rel` are read.
 */
STATUS bind_row_filter(Ctx *cx, const BindEnv *env, const CatRelation *rel, const char *text, const Expr **out);

#endif
