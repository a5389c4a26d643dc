/*
 * bind/overload.h: which function or operator a call means (PostgreSQL 15 documentation 10.2 and 10.3; parse_func.c and
 * parse_oper.c are the behaviour that counts).
 *
 * Candidates are the rows of types' registry, and those of users that routine/lookup.c finds. Arguments of type unknown fit every type; polymorphic
 * parameters take their type from the arguments.
 */
#ifndef RDB_BIND_OVERLOAD_H
#define RDB_BIND_OVERLOAD_H

#include "bind/coerce.h"
#include "catalog/objects/routine.h"

enum { OVERLOAD_ARGS_MAX = 100 };

#define PLACE_NOWHERE UINT32_MAX

/* A function or operator of a user's. Of two for the same types, the one with the lower place hides the other. */
typedef struct VisibleRow {
    const FnRow *fn;
    const OperRow *oper;
    uint32_t place;
} VisibleRow;

/* What a name may mean. All zero: the built-in objects alone. */
typedef struct Visible {
    const VisibleRow *rows;
    uint32_t n;
    uint32_t built_in_place; /* PLACE_NOWHERE: the name cannot mean one of them */
} Visible;

/* A call as it stands in the text. */
typedef struct CallArgs {
    const Expr *args[OVERLOAD_ARGS_MAX];  /* once in the order of parameters, NULL: left to its default */
    const char *names[OVERLOAD_ARGS_MAX]; /* name => value; NULL = by position */
    uint32_t n;
    bool variadic; /* VARIADIC before the last argument */
    int32_t location;
    Visible visible;
    bool is_procedure; /* of a CALL: for messages */
    const ValueType *named_type; /* the type of a user's or an extension's that has the call's name; may be NULL */
} CallArgs;

/* What was chosen. */
typedef struct Overload {
    const FnRow *fn;
    Oid params[OVERLOAD_ARGS_MAX]; /* actual type of each argument, polymorphic ones resolved */
    uint32_t n;                    /* with defaults */
    uint32_t n_given;              /* arguments given; the rest are defaults, from params[n_given] on */
    bool spread;                   /* the arguments from n_fixed on are elements of the variadic array */
    uint32_t n_fixed;
    Oid result;  /* actual */
    Oid cast_to; /* not 0: the "function" is a cast to that type, fn is NULL */
} Overload;

/*
 * 42883 "function f(integer) does not exist" with PostgreSQL's hint, 42725 "function f(unknown) is not unique". With named
 * arguments `call` is put into parameter order, unless the function is a UserFn: of that, only `fn` and `spread` are set.
 */
STATUS overload_function(const Coercer *c, const char *name, CallArgs *call, Overload *out);

/* The place of the parameter among those that a call gives; -1 if there is none of this name. */
int overload_parameter_named(const FnRow *fn, const char *name);

/* left NULL: prefix. 42883 "operator does not exist: integer + text", 42725. */
typedef struct OperChoice {
    const OperRow *oper;
    Oid left, right; /* actual types of the operands */
    Oid result;
} OperChoice;
STATUS overload_operator(const Coercer *c, const char *name, const Expr *left, const Expr *right, int32_t location,
                         OperChoice *out);

/* routine/lookup.c and routine/call.c: the operators of users; making a chosen one that of this call; calling it. */
STATUS overload_visible_operators(const Coercer *c, const char *name, Oid left, Oid right, Visible *out);
STATUS overload_user_operator(const Coercer *c, const Expr *left, const Expr *right, OperChoice *io);
STATUS overload_call_user_operator(const Coercer *c, const OperRow *oper, const Expr *left, const Expr *right,
                                   int32_t location, const Expr **out);

/* Builds the call: operands coerced, operator applied. */
STATUS bind_operator(const Coercer *c, const char *name, const Expr *left, const Expr *right, int32_t location,
                     const Expr **out);
/* Collation of a call from its arguments (documentation 24.2.1): explicit beats implicit; two different implicit ones give 0 with
 * *out_conflict. */
Oid bind_collation(const Expr *const *args, uint32_t n, Oid result_type, bool *out_conflict);

/*
 * Replaces polymorphic parameter types by the actual ones and says what a polymorphic result is. false: the arguments do not
 * agree, so the candidate does not fit (check_generic_type_consistency).
 */
bool overload_polymorphic(const Oid *actual, Oid *params, uint32_t n, Oid declared_result, Oid *out_result);
/*
 * The columns of type anyarray in the statistics have elements of another type in each row. Does the call have such an
 * argument, and relate its elements to another argument, to other rows or to the result?
 */
bool overload_needs_element(const Oid *actual, const Oid *params, uint32_t n, bool is_aggregate, Oid declared_result);
/* Are there anyelement, anyarray and their kin among the parameters, and literals of no type alone for them? */
bool overload_undetermined(const Oid *actual, const Oid *params, uint32_t n);

/* *io is what a polymorphic function wants of an argument without a type: records get the composite type of the other arguments. */
STATUS overload_literal_composite(const Coercer *c, const FnRow *fn, const Expr *const *args, uint32_t n,
                                  ValueType *io);

#endif
