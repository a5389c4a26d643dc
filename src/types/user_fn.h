/*
 * types/user_fn.h: functions, aggregates and operators that users define, as expressions see them.
 *
 * Key idea: a UserFn begins with an FnRow, so calls of it are ordinary calls. The row's `src` names its kernel: that of
 * LANGUAGE internal, or ROUTINE_KERNEL, which the session registers and which runs the body. The catalog gives a UserFn
 * with the declared types; the binder makes a copy for each call, with the actual types and how the call was written.
 * Both live in the arena of whoever asked, so a plan holds nothing of the catalog.
 *
 * A user's operator is a call of its function. The planner knows nothing else about it.
 */
#ifndef RDB_TYPES_USER_FN_H
#define RDB_TYPES_USER_FN_H

#include "types/func.h"

#define ROUTINE_KERNEL "rustdb_call_routine"

enum { OID_LANGUAGE_INTERNAL = 12, OID_LANGUAGE_C = 13, OID_LANGUAGE_SQL = 14 };

typedef struct RoutineParam {
    const char *name; /* NULL = unnamed */
    char mode;        /* as in pg_proc.proargmodes: i IN, o OUT, b INOUT, v VARIADIC, t TABLE */
    ValueType type;   /* of a variadic parameter, the array; P_NONE for a type that has no values here */
} RoutineParam;

/* Returns whether a parameter mode is IN, INOUT or VARIADIC. */
static inline bool routine_mode_is_input(char mode)
{
    return mode == 'i' || mode == 'b' || mode == 'v';
}

/* Returns whether a parameter mode is OUT, INOUT or TABLE. */
static inline bool routine_mode_is_output(char mode)
{
    return mode == 'o' || mode == 'b' || mode == 't';
}

/* How an aggregate computes, in the actual types of a call. */
typedef struct UserAggregate {
    FnCall transition; /* of the state and the arguments */
    FnCall final;      /* kernel NULL: the state is the result */
    ValueType state;
    const void *initial; /* a value of `state`; NULL = NULL */
} UserAggregate;

typedef struct UserFn {
    /*
     * FN_USER is among its flags. `args` are the base types of the input parameters; of a procedure, of all parameters,
     * because CALL names them all. `all_args` is set only for LANGUAGE internal.
     */
    FnRow row;
    Oid schema, owner, language;
    bool is_kept;               /* `owner` is the author that its label names (catalog/rights/authorship.h) */
    bool switches_context;      /* it is SECURITY DEFINER, or has SET clauses */
    const RoutineParam *params; /* all of them, in the order of the declaration */
    uint32_t n_params;
    const RoutineParam *args; /* [row.nargs] those that a call gives */
    ValueType result;
    float cost; /* pg_proc.procost; 0 = not known */

    /* Only of a call. */
    RecordFields columns; /* of a result of type record: the output parameters, or the column definition list */
    Oid oper;             /* the operator that it was written as; 0 = none */
    const char *oper_name;
    const FnRow *quantified; /* for each element, in `op ANY (array)`, `op ALL (array)` and user_fn_casts_parts */
    bool is_for_all;
    const uint8_t *written; /* [n_written] the place in `args` of each argument in the text; NULL: all, in order */
    uint32_t n_written;
    uint32_t n_positional;          /* the written arguments behind these are named */
    Oid author;                     /* who has chosen the call, if that bounds its rights (bind/routine/authors.h) */
    bool in_index;                  /* `author` is then set, and is the owner of the table unless a lower role's */
    bool is_under_label;            /* it stands in the text of an object that has an author's label */
    bool filters_rows;              /* it stands in a policy that hides rows; this implies in_policy */
    bool in_policy;                 /* it stands in a row-level security policy, so it ignores as_of */
    const UserAggregate *aggregate; /* of row.kind 'a' */
} UserFn;

/* Returns the UserFn that `fn` is part of, or NULL if `fn` is a built-in function or NULL. */
static inline const UserFn *user_fn(const FnRow *fn)
{
    return fn != NULL && (fn->flags & FN_USER) != 0 ? (const UserFn *)(const void *)fn : NULL;
}

/* Returns whether `u`, which may be NULL, is the call that applies a cast to json to a value or its parts
 * (json/json_cast.h). */
static inline bool user_fn_casts_parts(const UserFn *u)
{
    return u != NULL && u->quantified != NULL && u->row.nargs == 1;
}

/* Returns whether the function has a body that a language runs. One in LANGUAGE internal or C is a built-in kernel. */
static inline bool user_fn_has_body(const UserFn *u)
{
    return u->language != OID_LANGUAGE_INTERNAL && u->language != OID_LANGUAGE_C;
}

/* Returns whether the session must run the call: it has a body, or its author's privileges limit it. */
static inline bool user_fn_needs_session(const UserFn *u)
{
    return user_fn_has_body(u) || u->author != 0;
}

/* Returns whether two rows denote the same function. Each call of a user's function has its own row, so those are
 * compared by OID, number of result columns, and ANY or ALL. */
static inline bool fn_is_same(const FnRow *a, const FnRow *b)
{
    return a == b ||
           (user_fn(a) != NULL && user_fn(b) != NULL && a->oid == b->oid &&
            user_fn(a)->columns.n == user_fn(b)->columns.n && user_fn(a)->is_for_all == user_fn(b)->is_for_all);
}

typedef struct UserOperator {
    OperRow row; /* with base types; `fn` is 0, which tells it from a built-in one */
    ValueType left, right;
    const FnRow *function; /* the binder replaces it by that of the call */
} UserOperator;

/* Returns the UserOperator that `op` is part of, or NULL for a built-in operator. */
static inline const UserOperator *user_operator(const OperRow *op)
{
    return op->fn == 0 ? (const UserOperator *)(const void *)op : NULL;
}

/* Returns the function that implements a built-in or user-defined operator. */
static inline const FnRow *oper_function(const OperRow *op)
{
    return user_operator(op) != NULL ? user_operator(op)->function : fn_by_oid(op->fn);
}

#endif
