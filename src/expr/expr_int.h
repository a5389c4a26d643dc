/*
 * expr/expr_int.h: what the files of this folder share. Private.
 */
#ifndef RDB_EXPR_EXPR_INT_H
#define RDB_EXPR_EXPR_INT_H

#include "expr/expr.h"

/* A node with its children copied; facts and hash are filled in by expr_seal. NULL: no memory (recorded). */
Expr *expr_new(const ExprBuilder *b, ExprKind kind, unsigned op, const ValueType *type, const Expr *const *args,
               uint32_t nargs, int32_t location);

/* ---- making nodes (node.c) ---- */

/* A node without a payload beyond op and number. */
STATUS expr_plain(const ExprBuilder *b, ExprKind kind, unsigned op, const ValueType *type, const Expr *const *args,
                  uint32_t nargs, int32_t location, const Expr **out);
STATUS expr_numbered(const ExprBuilder *b, ExprKind kind, unsigned op, uint32_t number, const ValueType *type,
                     const Expr *const *args, uint32_t nargs, int32_t location, const Expr **out);
ValueType expr_bool_type(void);
/* A node with a call as payload, copied. */
STATUS expr_call_node(const ExprBuilder *b, ExprKind kind, unsigned op, const ExprCall *call, const ValueType *type,
                      const Expr *const *args, uint32_t nargs, int32_t location, const Expr **out);
/* Gives `made`, a new node that takes the place of `old`, what the call of `old` knows about its database. */
void expr_inherit_database(const Expr *old, const Expr *made);
/* Of EXPR_ARRAY, and of EXPR_SUBSCRIPT and EXPR_STORE on a value of the type `container`. */
FnKernel *expr_syntax_kernel(ExprKind kind, bool slice, Oid container);
/* The arguments in the forms the call wants, in arena memory. */
STATUS expr_wanted_args(const ExprBuilder *b, const FnCall *call, const Expr *const *args, uint32_t nargs,
                        const Expr ***out);
/* Fills the call of a function on these arguments. */
STATUS expr_resolve(const ExprBuilder *b, const FnRow *fn, const Expr *const *args, uint32_t nargs, Oid result,
                    FnCall *out);
/* Calls of functions, conversions of representation or text, and typmods: the nodes that expr_with_args makes again. */
STATUS expr_fn_node(const ExprBuilder *b, const FnRow *fn, Oid oper, unsigned form, const Expr *const *args,
                    uint32_t nargs, const ValueType *as, int32_t location, const Expr **out);
STATUS expr_convert_node(const ExprBuilder *b, const Expr *arg, const ValueType *to, unsigned form, bool is_explicit,
                         int32_t location, const Expr **out);
STATUS expr_typmod_node(const ExprBuilder *b, const Expr *arg, const ValueType *to, unsigned form, bool is_explicit,
                        int32_t location, const Expr **out);

/*
 * The value of an expression without columns, parameters and the like. An error of the evaluation itself (not memory,
 * not an interrupt) is not reported: *out_failed says so. The value lives in b->arena; NULL = NULL.
 */
STATUS expr_evaluate(const ExprBuilder *b, const SessionFacts *facts, const Expr *e, bool *out_failed,
                     const ExprValue **out_value);

static inline Status expr_nomem(const ExprBuilder *b)
{
    return ctx_nomem(b->cx, sizeof(Expr));
}

/* The relabelling, change of representation or collation above an expression taken away. */
const Expr *expr_strip(const Expr *e);

/*
 * text or name LIKE (or NOT LIKE) a pattern that is constant and cannot fail: one that does not end with the escape
 * character, which is an error only if matching gets there.
 */
bool expr_is_constant_like(const Expr *e, bool *out_negated, Str *out_pattern);

/* Strategy 1..5 of an operator on exactly these types in the type's default btree family; 0 = none. */
int expr_btree_strategy(Oid oper, Oid left, Oid right);

#endif
