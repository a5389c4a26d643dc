/*
 * bind/routine/variable.h: the variables of a routine, as names in its statements.
 *
 * Key idea: a variable is a parameter that has a name. The language decides what a name denotes and which parameter
 * number carries its value; the binder decides whether a column is meant instead. Stored text (views, defaults, inlined
 * functions) sees no variables.
 */
#ifndef RDB_BIND_ROUTINE_VARIABLE_H
#define RDB_BIND_ROUTINE_VARIABLE_H

#include "bind/bind.h"

typedef struct BindVariable {
    uint32_t number; /* of the parameter, from 1. Numbers may be left out */
    ValueType type;  /* its value has passed the checks of this type's domain */
    /*
     * A record may come in parts: field i is parameter number + 1 + i, and parameter `number` is a boolean that is NULL
     * where the record is. The arrays are copied.
     */
    bool in_parts;
    uint32_t n_fields;
    const char *const *field_names;
    const ValueType *field_types;
} BindVariable;

/* What a name means that is both a column and a variable. */
typedef enum BindConflict {
    BIND_CONFLICT_ERROR,
    BIND_USE_VARIABLE,
    BIND_USE_COLUMN,
    BIND_STORED_QUERY, /* it was decided before: the statement is stored text, in which variables are $n */
} BindConflict;

typedef struct BindVariables {
    /*
     * Sets *out_used to the number of leading names that denote a variable, 0 if none do; further names select fields of
     * its value. A parameter $n is asked for as the name "$n". With `out` NULL it only answers, and does not fail.
     */
    Status (*find)(void *arg, const Str *names, uint32_t n, uint32_t *out_used, BindVariable *out);
    void *arg;
    BindConflict conflict;
} BindVariables;

/* Where the value of an expression goes. */
typedef struct BindDestination {
    const ValueType *type; /* NULL: the value keeps its type */
    /*
     * A column reference with subscripts and fields, or NULL. The expression then yields the whole of what the reference
     * names, with the value put at that place; `type` is that of the whole.
     */
    const AstIndirection *part;
} BindDestination;

/*
 * Binds an expression over env->variables that can be evaluated without a statement; it lives in cx->arena. The value is
 * converted as PL/pgSQL assigns it: by an assignment cast, or else through its text. *out is NULL if the expression needs a
 * statement, because it has a subquery, an aggregate, a window or a set. Statuses as bind_statement.
 */
STATUS bind_simple_expr(Ctx *cx, const BindEnv *env, AstNode *node, const BindDestination *to, const Expr **out);

#endif
