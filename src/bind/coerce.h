/*
 * bind/coerce.h: which types turn into which, and how (PostgreSQL 15 documentation, chapter 10; parse_coerce.c is the
 * behaviour that counts).
 *
 * A literal without a type ('abc') is of type unknown until its context decides; then it is read by the input function of
 * the type it gets, while binding, so that an error points at it.
 */
#ifndef RDB_BIND_COERCE_H
#define RDB_BIND_COERCE_H

#include "expr/expr.h"

typedef enum CoerceContext { COERCE_IMPLICIT, COERCE_ASSIGNMENT, COERCE_EXPLICIT } CoerceContext;

/* What coercion needs to know of the statement. */
typedef struct Coercer {
    ExprBuilder b;
    const SessionFacts *facts; /* for the input functions of literals */
    bool params_are_literals;  /* see BindEnv */
    /* The type of a parameter that has none yet is set by its first use; NULL: parameters have types. */
    Status (*param_type)(void *arg, uint32_t number, Oid type, int32_t location);
    /* Is told, before param_type, that such a parameter is converted to a domain; NULL: parameters have types. */
    Status (*param_domain)(void *arg, uint32_t number, Oid domain);
    /* A value of the base type as to->domain: checked. A record of the type: its fields are. */
    Status (*domain)(void *arg, const Expr *value, const ValueType *to, ExprForm form, int32_t location,
                     const Expr **out);
    /* A record as to->domain, a composite type: field by field. ST_NOT_FOUND: its fields are not known. */
    Status (*composite)(void *arg, const Expr *row, const ValueType *to, CoerceContext context, int32_t location,
                        const Expr **out);
    /* What t->domain is for the other of the two: a composite type and the type of its arrays. */
    Status (*counterpart)(void *arg, const ValueType *t, Oid *out_type);
    void *param_arg; /* of all */
    struct CatView *view; /* BindCatalog.view. Unless it is NULL, param_arg is the Binder */
    /* Of the operator that is being bound: the schema that the text names (p NULL = none), and whether it is stored text. */
    Str operator_schema;
    bool in_stored_node;
} Coercer;

/* Where the expression begins in the text, as PostgreSQL's exprLocation; -1 = unknown. */
int32_t expr_leftmost(const Expr *e);

/* Can a value of `from` become one of `to` in the context? unknown can become anything; polymorphic targets accept by class. */
bool coerce_possible(Oid from, Oid to, CoerceContext context);

/*
 * `e` as to->oid with to->typmod. ST_NOT_FOUND (nothing recorded): there is no such coercion; the caller knows the
 * words. Other statuses: what reading a literal or building says.
 */
STATUS coerce_expr(const Coercer *c, const Expr *e, const ValueType *to, CoerceContext context, ExprForm form,
                   int32_t location, const Expr **out);
/* routine/lookup.c: a cast of a user's that the context allows, or NULL; and `e` converted by it. */
STATUS coerce_find_user_cast(const Coercer *c, const ValueType *from, const ValueType *to, CoerceContext context,
                             const CastRow **out_cast);
STATUS coerce_by_user_cast(const Coercer *c, const CastRow *cast, const Expr *e, const ValueType *to,
                           CoerceContext context, ExprForm form, int32_t location, const Expr **out);
/* For a built-in function that writes any value as text: applies the function of a user's cast, if there is one. */
STATUS coerce_for_output(const Coercer *c, const Expr **io);
/* As coerce_expr, with PostgreSQL's error: 42846 "cannot cast type x to y". */
STATUS coerce_cast(const Coercer *c, const Expr *e, const ValueType *to, int32_t location, const Expr **out);
/* To boolean for `what` ("WHERE"): 42804 "argument of WHERE must be type boolean, not type integer". */
STATUS coerce_boolean(const Coercer *c, const Expr *e, const char *what, const Expr **out);
/* unknown becomes text: for output columns. */
STATUS coerce_known(const Coercer *c, const Expr *e, const Expr **out);

/*
 * The one type that a list of expressions (UNION, CASE, COALESCE, VALUES, ARRAY, IN) is brought to (documentation 10.5).
 * 42804 "`what` types x and y cannot be matched".
 */
STATUS coerce_common_type(const Coercer *c, const Expr *const *exprs, uint32_t n, const char *what, Oid *out_type);
/* That type in full. Records have the composite type that they share or that users' casts lead to, if any; NULLs and literals get it too. */
STATUS coerce_target(const Coercer *c, const Expr *const *exprs, uint32_t n, Oid type, ValueType *out);
/* Brings all to it, and to one numeric representation. 42846 `what could not convert type x to y`. */
STATUS coerce_all(const Coercer *c, const Expr **exprs, uint32_t n, Oid type, const char *what);

/*
 * For what takes records, or arrays of them, and gives such of the same type: array_agg, unnest, ||, a subscript. *out_domain is that of a value of
 * type `as` (record or record[]) if all records in the expressions share a composite type; else, and for any other `as`, it is 0.
 */
STATUS coerce_shared_composite(const Coercer *c, const Expr *const *exprs, uint32_t n, Oid as, Oid *out_domain);
/* Gives *io, which was made of the expressions, that type. */
STATUS coerce_keep_composite(const Coercer *c, const Expr *const *exprs, uint32_t n, const Expr **io);

/* "integer", for messages. */
typedef struct TypeText {
    char s[TYPE_NAME_BYTES];
} TypeText;
TypeText type_text(Oid oid);

/* typcategory; 'X' for a type that is not there. */
char type_category(Oid type);
/* Must a literal go through the input function of this pseudo-type? Its values are not texts; others take it as it is. */
bool coerce_reads_literal(Oid pseudo_type);

#endif
