/*
 * expr/expr.h: typed expression trees.
 *
 * Key idea: one node shape. Every node has its type, its children in one array `args` (which child is what depends on
 * the kind, see ExprKind) and a small payload. So walking, rewriting, comparing and hashing are written once, for all
 * kinds. The binder makes trees through the functions below, the planner rewrites them (always by making new nodes),
 * the evaluator compiles them (eval.h), deparse.h prints them.
 *
 * What a node knows of its subtree (facts: does it name columns, is it volatile, ...) and its structural hash are
 * computed when it is made, so the questions a planner asks all the time cost nothing and need no recursion.
 *
 * Representations: numeric has several physical forms (types/value.h). A constructor that takes arguments brings them
 * to the forms its kernel wants by EXPR_FORM_REP calls, which no text shows; so the evaluator never converts.
 *
 * Memory: nodes, their arrays and constants live in the builder's arena and are never freed one by one.
 *
 * Invariants
 *  E1  A node is immutable once a constructor has returned it, but for its collation, which the binder derives in
 *      place before anybody else sees the node. Trees may share subtrees.
 *  E2  The type of every argument has the representation that the node's FnCall wants (asserted by expr_check).
 *  E3  facts and hash are functions of the subtree; locations and deparse facts do not enter hash and equality.
 *  E4  EXPR_CASE_VALUE stands only below the conditions of an EXPR_CASE with an argument, and means the nearest one's;
 *      EXPR_DOMAIN_VALUE so below the conditions of an EXPR_DOMAIN.
 */
#ifndef RDB_EXPR_EXPR_H
#define RDB_EXPR_EXPR_H

#include "types/func.h"

/* Names a column of a query: unique in the statement, so that rewrites never renumber. */
typedef uint32_t ColumnId;

/* One value as it lies in a vector. */
typedef union ExprValue {
    uint8_t b;
    int16_t i16;
    int32_t i32;
    int64_t i64;
    float f32;
    double f64;
    Int128 i128;
    StrView str;
} ExprValue;

/* Children are listed as args: name, or name... for any number. */
typedef enum ExprKind {
    EXPR_CONST,       /* u.value; NULL pointer = the value NULL */
    EXPR_COLUMN,      /* u.column */
    EXPR_PARAM,       /* op ExprParamKind, u.number */
    EXPR_CASE_VALUE,  /* the value that a simple CASE compares */
    EXPR_CALL,        /* op ExprForm, u.call; args: arguments... */
    EXPR_AND,         /* args: two or more conditions; op 1: see expr_conditions, with u.written */
    EXPR_OR,          /* likewise */
    EXPR_NOT,         /* args: condition */
    EXPR_NULL_TEST,   /* op 0 IS NULL, 1 IS NOT NULL; args: value */
    EXPR_FIELDS_TEST, /* the same of all fields, so neither is the other's negation; args: record */
    EXPR_BOOL_TEST,   /* op ExprBoolTest; args: condition */
    EXPR_DISTINCT,    /* op 0 IS DISTINCT FROM, 1 IS NOT DISTINCT FROM; u.call "="; args: left, right */
    EXPR_CASE,        /* op 1: args[0] is what is compared; then pairs condition, result; last the ELSE result */
    EXPR_COALESCE,    /* args: values... of one representation */
    EXPR_NULLIF,      /* u.call "="; args: left, right (as "=" wants them); left as it was, if that differs */
    EXPR_MIN_MAX,     /* op 0 GREATEST, 1 LEAST; args: values... of one type and representation */
    EXPR_ANY_ALL,     /* op 0 ANY, 1 ALL; u.call; args: scalar, array */
    EXPR_ARRAY,       /* u.call; args: elements... */
    EXPR_ROW,         /* args: fields...; type record */
    EXPR_ROW_COMPARE, /* op ExprRowOp; args: n left fields, then n right ones, pairwise of one type */
    EXPR_SUBSCRIPT,   /* op 0 element, 1 slice; u.call; args: array, subscripts... (slice: lower, upper of each) */
    EXPR_STORE,   /* op 0 element, 1 slice; u.call; args: array, value, subscripts...: the array with the value there */
    EXPR_FIELD,   /* u.number, from 0; args: row */
    EXPR_SESSION, /* op ExprSessionOp, u.number the precision + 1 or 0; args: the expression that computes it */
    EXPR_ONCE,    /* u.number; args: value. See expr_once */
    EXPR_COLLATE, /* op 0 written, 1 implied (expr_collate_as); the type carries the collation; args: value */
    EXPR_SUBLINK, /* op ExprSublinkKind, u.sublink; args: left operands of ANY, ALL, ROW */
    EXPR_AGGREGATE, /* u.aggregate; args: direct..., arguments..., order keys..., filter; also GROUPING() */
    EXPR_WINDOW,    /* u.aggregate; the same, with a window */
    EXPR_SET,       /* u.call: a set-returning function; args: arguments... */
    EXPR_DOMAIN, /* op ExprForm, u.domain: the value if a domain takes it; args: value, what must not be false of it... */
    EXPR_DOMAIN_VALUE, /* the value that a domain judges */
    EXPR_SUBPLAN,      /* made by the planner out of an EXPR_SUBLINK; op 1: volatile; u.number; args: its inputs... */
    EXPR_KIND_COUNT
} ExprKind;

typedef enum ExprParamKind {
    EXPR_PARAM_EXTERN, /* $1 is number 1 */
    EXPR_PARAM_EXEC    /* set by the executor: outer values of a correlated subplan, results of initial plans; from 0 */
} ExprParamKind;

/* How a call was written. */
typedef enum ExprForm {
    EXPR_FORM_FUNCTION,      /* f(a, b) */
    EXPR_FORM_VARIADIC,      /* f(a, VARIADIC b) */
    EXPR_FORM_SQL,           /* EXTRACT(x FROM y) and the like */
    EXPR_FORM_OPERATOR,      /* a + b, - a */
    EXPR_FORM_CAST_EXPLICIT, /* a::t */
    EXPR_FORM_CAST_IMPLICIT, /* not written */
    EXPR_FORM_REP,           /* change of representation: no meaning in SQL */
} ExprForm;

typedef enum ExprBoolTest {
    EXPR_IS_TRUE,
    EXPR_IS_NOT_TRUE,
    EXPR_IS_FALSE,
    EXPR_IS_NOT_FALSE,
    EXPR_IS_UNKNOWN,
    EXPR_IS_NOT_UNKNOWN
} ExprBoolTest; /* in the order of AstBooleanTestKind */

typedef enum ExprRowOp { EXPR_ROW_LT, EXPR_ROW_LE, EXPR_ROW_GE, EXPR_ROW_GT } ExprRowOp;

typedef enum ExprSessionOp {
    EXPR_CURRENT_DATE,
    EXPR_CURRENT_TIME,
    EXPR_CURRENT_TIMESTAMP,
    EXPR_LOCALTIME,
    EXPR_LOCALTIMESTAMP,
    EXPR_CURRENT_ROLE,
    EXPR_CURRENT_USER,
    EXPR_USER,
    EXPR_SESSION_USER,
    EXPR_CURRENT_CATALOG,
    EXPR_CURRENT_SCHEMA
} ExprSessionOp;

typedef enum ExprSublinkKind {
    EXPR_SUBLINK_EXISTS,
    EXPR_SUBLINK_ALL,
    EXPR_SUBLINK_ANY,
    EXPR_SUBLINK_SCALAR,
    EXPR_SUBLINK_ARRAY,
    EXPR_SUBLINK_ROW /* (a, b) = (SELECT ...): the test of at most one row */
} ExprSublinkKind;

/* Facts of a subtree. */
enum {
    EXPR_HAS_COLUMN = 1 << 0,
    EXPR_HAS_PARAM = 1 << 1, /* $n */
    EXPR_HAS_EXEC_PARAM = 1 << 2,
    EXPR_HAS_STABLE = 1 << 3, /* a function that is fixed only within a statement */
    EXPR_HAS_VOLATILE = 1 << 4,
    EXPR_HAS_SUBLINK = 1 << 5,
    EXPR_HAS_AGGREGATE = 1 << 6,
    EXPR_HAS_WINDOW = 1 << 7,
    EXPR_HAS_SET = 1 << 8,
    EXPR_HAS_LEAK = 1 << 9,         /* a function that is not leakproof: it may fail or tell its arguments */
    EXPR_HAS_CASE_VALUE = 1 << 10,  /* one that belongs to a CASE above */
    EXPR_HAS_DOMAIN_VALUE = 1 << 11 /* one that belongs to a domain above */
};

/* How a node came by its collation; among operands the later one wins. Only the binder looks at it. */
typedef enum ExprDerivation {
    EXPR_NOT_DERIVED,
    EXPR_DERIVED_NONE, /* the type takes none */
    EXPR_DERIVED_IMPLICIT,
    EXPR_DERIVED_CONFLICT, /* between implicit ones: it has none */
    EXPR_DERIVED_EXPLICIT
} ExprDerivation;

typedef struct Expr Expr;

/* The arguments of a built-in function as a call has written them, if it names some or leaves some to their defaults. */
typedef struct ExprWrittenArguments {
    uint32_t n;
    const uint8_t *places;    /* [n] the index of each in Expr.args */
    const char *const *names; /* [n] NULL for a positional one */
} ExprWrittenArguments;

typedef struct ExprCall {
    FnCall call;
    Oid oper;                            /* the operator it was written as (or is by meaning: NULLIF, ANY), 0 = none */
    bool relabel;                        /* a cast that leaves the bytes as they are */
    bool is_typmod;                      /* a cast to the same type that applies type.typmod */
    bool is_explicit;                    /* of casts: strings are cut silently */
    const ExprWrittenArguments *written; /* only for printing; NULL: all arguments, in order */
} ExprCall;

/* An aggregate or window call: the planner replaces it by the column that its operator computes. */
typedef struct ExprAggregate {
    const FnRow *fn;
    const AggRow *agg; /* NULL: a pure window function */
    uint32_t ndirect;
    uint32_t nargs;
    uint32_t norder;
    const uint8_t *order_flags; /* norder: 1 descending, 2 nulls first, EXPR_ORDER_UNIQUE */
    bool distinct;
    bool star;
    bool has_filter;
    uint32_t window; /* number of the window clause in its query */
} ExprAggregate;

/* A flag of an aggregate's first sort key: of rows whose sort keys are all equal, only one counts. */
enum { EXPR_ORDER_UNIQUE = 4 };

typedef struct ExprSublink {
    const void *query;   /* the binder's */
    const void *same_as; /* an earlier query that means the same, or NULL: for equality it stands for this one */
    const OperRow *const *opers; /* of ANY and ALL, one for each of args */
    bool is_volatile;            /* the query calls volatile functions, or locks or changes rows */
} ExprSublink;

static inline const void *expr_sublink_identity(const ExprSublink *link)
{
    return link->same_as != NULL ? link->same_as : link->query;
}

/* What a domain demands, its base domains' demands included. */
typedef struct ExprDomain {
    Oid oid;
    const char *schema;
    const char *name;
    bool not_null;
    bool of_elements; /* the value is an array, and each of its elements is judged */
    bool of_fields;   /* the value is a record: args[1]... put its fields into domains, which fail by themselves */
    const char *const *names; /* of the constraints behind args[1] ... */
} ExprDomain;

struct Expr {
    uint8_t kind; /* ExprKind */
    uint8_t op;
    uint16_t facts;
    int32_t location; /* byte offset in the statement, -1 = unknown */
    ValueType type;
    uint32_t hash;
    uint32_t nargs;
    const Expr *const *args;
    union {
        const ExprValue *value;
        ColumnId column;
        uint32_t number;
        const ExprCall *call;
        const ExprAggregate *aggregate;
        const ExprSublink *sublink;
        const ExprDomain *domain;
        const uint32_t *written;
        const char *const *names; /* of a row's fields; NULL: they have none, or its type knows them */
    } u;
    uint8_t derivation;  /* ExprDerivation */
    uint8_t added_zeros; /* of a numeric constant: the decimals that expr_rep has appended, which no text shows */
};

static inline bool expr_is_const(const Expr *e)
{
    return e->kind == EXPR_CONST;
}
static inline bool expr_is_null_const(const Expr *e)
{
    return e->kind == EXPR_CONST && e->u.value == NULL;
}
static inline bool expr_is_true(const Expr *e)
{
    return e->kind == EXPR_CONST && e->type.oid == OID_BOOL && e->u.value != NULL && e->u.value->b != 0;
}
static inline bool expr_is_false(const Expr *e)
{
    return e->kind == EXPR_CONST && e->type.oid == OID_BOOL && e->u.value != NULL && e->u.value->b == 0;
}
/* 'i' immutable, 's' stable, 'v' volatile, as pg_proc.provolatile. */
static inline char expr_volatility(const Expr *e)
{
    return e->facts & EXPR_HAS_VOLATILE ? 'v' : e->facts & EXPR_HAS_STABLE ? 's' : 'i';
}
/* The same value for every row of one execution. */
static inline bool expr_is_row_free(const Expr *e)
{
    return !(e->facts & (EXPR_HAS_COLUMN | EXPR_HAS_VOLATILE | EXPR_HAS_SUBLINK | EXPR_HAS_AGGREGATE | EXPR_HAS_WINDOW |
                         EXPR_HAS_SET | EXPR_HAS_CASE_VALUE | EXPR_HAS_DOMAIN_VALUE));
}
static inline bool expr_is_leakproof(const Expr *e)
{
    return !(e->facts & EXPR_HAS_LEAK);
}
/* Also true if the functions that are not leakproof get nothing from a row, as in `id = current_setting(...)::int`. */
bool expr_leaks_no_column(const Expr *e);
/* Those of the function or cast that this node itself calls (types/func.h); 0 if it calls none. */
uint32_t expr_properties(const Expr *e);

/* ---- construction ---- */

typedef struct ExprBuilder {
    Ctx *cx;
    Arena *arena;
    const Registry *registry;
} ExprBuilder;

/*
 * All return ST_OUT_OF_MEMORY, ST_STATEMENT_TOO_COMPLEX where they recurse, and what the resolution of functions
 * says (0A000, 42846). Arrays of arguments are copied, strings of constants too.
 */

/* `value` has phys_bytes(type->phys) bytes; NULL = the value NULL. */
STATUS expr_const(const ExprBuilder *b, const ValueType *type, const void *value, int32_t location, const Expr **out);
/* The same without a copy of a string's bytes, which live as long as b->arena. */
STATUS expr_const_shared(const ExprBuilder *b, const ValueType *type, const void *value, int32_t location,
                         const Expr **out);
STATUS expr_const_bool(const ExprBuilder *b, bool value, const Expr **out);
STATUS expr_const_null(const ExprBuilder *b, const ValueType *type, const Expr **out);
STATUS expr_column(const ExprBuilder *b, ColumnId id, const ValueType *type, int32_t location, const Expr **out);
STATUS expr_param(const ExprBuilder *b, ExprParamKind kind, uint32_t number, const ValueType *type, int32_t location,
                  const Expr **out);
STATUS expr_case_value(const ExprBuilder *b, const ValueType *type, const Expr **out);

/*
 * A call of `fn`; arguments already have the function's types (defaults filled in, casts applied), polymorphic results
 * are resolved by the caller. A set-returning function makes an EXPR_SET. `form` FUNCTION, VARIADIC or SQL.
 */
STATUS expr_function(const ExprBuilder *b, const FnRow *fn, ExprForm form, const Expr *const *args, uint32_t nargs,
                     Oid result, Oid collation, int32_t location, const Expr **out);
/* The same record or array of records, which is known to be of a composite type or of its arrays' type (0: of none). */
STATUS expr_of_composite(const ExprBuilder *b, const Expr *records, Oid type, const Expr **out);
/* A call that is only to become text: nothing computes it, and its arguments may be of any types. */
STATUS expr_written(const ExprBuilder *b, const FnRow *fn, ExprForm form, const Expr *const *args, uint32_t nargs,
                    Oid result, int32_t location, const Expr **out);
/* left NULL: a prefix operator. */
STATUS expr_operator(const ExprBuilder *b, const OperRow *op, const Expr *left, const Expr *right, Oid result,
                     Oid collation, int32_t location, const Expr **out);
/*
 * arg as to->oid with to->typmod: cast function, relabelling, I/O or element-wise conversion, then the typmod. The
 * result may be `arg` itself. `form` CAST_EXPLICIT or CAST_IMPLICIT is what is shown; `is_explicit` says whether long
 * strings are cut silently (a cast) or refused (an assignment). Constants stay unevaluated: fold them.
 */
STATUS expr_cast(const ExprBuilder *b, const Expr *arg, const ValueType *to, ExprForm form, bool is_explicit,
                 int32_t location, const Expr **out);
/* Another representation of the same type; constants are converted at once. */
STATUS expr_rep(const ExprBuilder *b, const Expr *arg, const ValueType *to, const Expr **out);
/* Brings all to one representation without changing how any value prints: what CASE, COALESCE, UNION columns need. */
STATUS expr_unify(const ExprBuilder *b, const Expr **args, uint32_t nargs);
/* The representation expr_unify brings values of these types (one OID) to. */
ValueType expr_common_rep(const ValueType *a, const ValueType *b);

/* n = 0: true for AND, false for OR; n = 1: the argument. Nested ones are not flattened (fold does). */
STATUS expr_and(const ExprBuilder *b, const Expr *const *args, uint32_t nargs, const Expr **out);
STATUS expr_or(const ExprBuilder *b, const Expr *const *args, uint32_t nargs, const Expr **out);
/*
 * The AND of a filter's conditions, in the order in which they are tested. written[i] is the rank of args[i] in the statement, and must live as
 * long as the node. A row for which one condition fails raises no error if another condition rejects it (eval_bool.c).
 */
STATUS expr_conditions(const ExprBuilder *b, const Expr *const *args, const uint32_t *written, uint32_t nargs,
                       const Expr **out);
STATUS expr_not(const ExprBuilder *b, const Expr *arg, const Expr **out);
STATUS expr_null_test(const ExprBuilder *b, const Expr *arg, bool is_not, const Expr **out);
STATUS expr_fields_test(const ExprBuilder *b, const Expr *record, bool is_not, const Expr **out);
STATUS expr_bool_test(const ExprBuilder *b, const Expr *arg, ExprBoolTest test, const Expr **out);
STATUS expr_distinct(const ExprBuilder *b, const OperRow *eq, const Expr *left, const Expr *right, bool is_not,
                     int32_t location, const Expr **out);
/*
 * args as EXPR_CASE has them, without or with the compared value first (`has_value`), results of one type; the
 * conditions of a simple CASE name the value by expr_case_value. The ELSE result is always given (NULL constant).
 */
STATUS expr_case(const ExprBuilder *b, bool has_value, const Expr *const *args, uint32_t nargs, int32_t location,
                 const Expr **out);
STATUS expr_coalesce(const ExprBuilder *b, const Expr *const *args, uint32_t nargs, int32_t location, const Expr **out);
/* left and right have the types that `eq` compares. */
STATUS expr_nullif(const ExprBuilder *b, const OperRow *eq, const Expr *left, const Expr *right, int32_t location,
                   const Expr **out);
/* Which of its args a NULLIF returns. */
static inline uint32_t expr_nullif_result(const Expr *e)
{
    return e->nargs == 3 ? 2 : 0;
}
STATUS expr_min_max(const ExprBuilder *b, bool least, const Expr *const *args, uint32_t nargs, int32_t location,
                    const Expr **out);
enum { EXPR_ARRAY_MAX = UINT16_MAX }; /* elements of an array constructor; longer lists are several arrays */
/* scalar op ANY/ALL (array); an IN list is = ANY (ARRAY[...]), NOT IN is <> ALL. */
STATUS expr_any_all(const ExprBuilder *b, const OperRow *op, bool all, const Expr *scalar, const Expr *array,
                    int32_t location, const Expr **out);
/* Elements of the array type's element type, or arrays of the same type (one dimension more). */
STATUS expr_array(const ExprBuilder *b, Oid array_type, const Expr *const *elements, uint32_t n, int32_t location,
                  const Expr **out);
/* `names` of the fields, which stay the caller's; NULL: they have none. */
STATUS expr_row(const ExprBuilder *b, const Expr *const *fields, const char *const *names, uint32_t n, int32_t location,
                const Expr **out);
/* ... as a value of a composite type. */
STATUS expr_composite(const ExprBuilder *b, const ValueType *type, const Expr *const *fields, uint32_t n,
                      int32_t location, const Expr **out);
/* = and <> of rows are AND of =, OR of <>: the binder makes them. Pairs have one type each. */
/* How an operator of this name orders rows; false: it does not. */
bool expr_row_op(const char *name, ExprRowOp *out);
STATUS expr_row_compare(const ExprBuilder *b, ExprRowOp op, const Expr *const *left, const Expr *const *right,
                        uint32_t n, int32_t location, const Expr **out);
/* Subscripts are int4. Slices: lower and upper for each dimension, ARRAY_FIRST and ARRAY_LAST where omitted. */
STATUS expr_subscript(const ExprBuilder *b, const Expr *array, bool slice, const Expr *const *subscripts, uint32_t n,
                      int32_t location, const Expr **out);
/* `array` with the value, of its element type or for a slice its own, at this place. */
STATUS expr_store(const ExprBuilder *b, const Expr *array, const Expr *value, bool slice, const Expr *const *subscripts,
                  uint32_t n, int32_t location, const Expr **out);
STATUS expr_field(const ExprBuilder *b, const Expr *row, uint32_t field, const ValueType *type, int32_t location,
                  const Expr **out);
/* `body` computes it: now()::date, current_user(), ...; precision -1 = none. */
STATUS expr_session(const ExprBuilder *b, ExprSessionOp op, int32_t precision, const Expr *body, int32_t location,
                    const Expr **out);
/*
 * For a value that several expressions of one program need: all nodes with this `id`, which no column has, are one step, even if `arg` is
 * volatile. The first to be evaluated must be so for all rows that the others are.
 */
STATUS expr_once(const ExprBuilder *b, const Expr *arg, ColumnId id, const Expr **out);
STATUS expr_collate(const ExprBuilder *b, const Expr *arg, Oid collation, int32_t location, const Expr **out);
/* The same value under the collation of `as`, which no text shows. A constant stays a constant. */
STATUS expr_collate_as(const ExprBuilder *b, const Expr *arg, const ValueType *as, const Expr **out);
/* The same if `arg` is ordered otherwise than `as`; else `arg` itself. */
STATUS expr_order_as(const ExprBuilder *b, const Expr *arg, const ValueType *as, const Expr **out);
static inline const Expr *expr_without_collate(const Expr *e)
{
    while (e->kind == EXPR_COLLATE) {
        e = e->args[0];
    }
    return e;
}
/* Computes facts and hash of a node whose children are complete. */
const Expr *expr_seal(Expr *e);
STATUS expr_sublink(const ExprBuilder *b, ExprSublinkKind kind, const ExprSublink *sublink, const Expr *const *left,
                    uint32_t n, const ValueType *type, int32_t location, const Expr **out);
/* Evaluated through ExprEnv.subplan. */
STATUS expr_subplan(const ExprBuilder *b, bool is_volatile, uint32_t number, const Expr *const *inputs, uint32_t n,
                    const ValueType *type, int32_t location, const Expr **out);
extern const FnRow expr_grouping; /* ExprAggregate.fn of GROUPING(args) */
STATUS expr_aggregate(const ExprBuilder *b, ExprKind kind, const ExprAggregate *agg, const Expr *const *args,
                      const ValueType *type, int32_t location, const Expr **out);
/*
 * `value`, which has the representation of `type`, as of type->domain; `d` and what it points to must live as long as the node. The conditions are
 * booleans over expr_domain_value, one for each of d->names.
 */
STATUS expr_domain(const ExprBuilder *b, const ExprDomain *d, ExprForm form, const Expr *value,
                   const Expr *const *conditions, uint32_t n, const ValueType *type, int32_t location,
                   const Expr **out);
STATUS expr_domain_value(const ExprBuilder *b, const ValueType *type, const Expr **out);
/* The same value, no longer of a domain, as a cast says. `typmod` is its own or -1. */
STATUS expr_relabel(const ExprBuilder *b, const Expr *arg, int32_t typmod, int32_t location, const Expr **out);

/*
 * The node with other children (as many, of the same type OIDs). Calls whose arguments change representation are
 * resolved anew, so the result may have another representation too; the same children give the same node.
 */
STATUS expr_with_args(const ExprBuilder *b, const Expr *e, const Expr *const *args, const Expr **out);

/* ---- walking and rewriting (walk.c) ---- */

/* What a visitor wants next; or stop. */
typedef enum ExprVisit { EXPR_DESCEND, EXPR_SKIP, EXPR_STOP } ExprVisit;
/* Calls visit for e, then (EXPR_DESCEND) its children, in order. ST_STATEMENT_TOO_COMPLEX when too deep. */
STATUS expr_walk(const Expr *e, ExprVisit (*visit)(void *arg, const Expr *e), void *arg, Error *err);

/*
 * Rewrites bottom-up: `fn` gets each node with its children rewritten and answers the node to put there (itself, to
 * leave it). Shared subtrees that do not change stay shared. Statuses: those of fn and of construction.
 */
typedef Status ExprRewriteFn(void *arg, const ExprBuilder *b, const Expr *e, const Expr **out);
STATUS expr_rewrite(const ExprBuilder *b, const Expr *e, ExprRewriteFn *fn, void *arg, const Expr **out);

/*
 * Equal but for locations and how calls were written: the same value in the same row, if not volatile. Equal trees
 * have equal hashes. Statuses as expr_walk.
 */
STATUS expr_equal(const Expr *a, const Expr *b, Error *err, bool *out_equal);
/* The same kind, payload and type; children aside. */
bool expr_same_node(const Expr *a, const Expr *b);

/* Calls add(arg, column node) for every column reference. */
STATUS expr_columns(const Expr *e, void (*add)(void *arg, const Expr *column), void *arg, Error *err);
/* Does e name a column for which `in` says yes? */
STATUS expr_uses_columns(const Expr *e, bool (*in)(void *arg, ColumnId id), void *arg, Error *err, bool *out_uses);
/*
 * Replaces column references: `find` answers the expression for a column, or NULL to keep it. Replacements have the
 * column's type OID; another representation is carried through.
 */
STATUS expr_substitute(const ExprBuilder *b, const Expr *e, const Expr *(*find)(void *arg, const Expr *column),
                       void *arg, const Expr **out);
/* Appends the conjuncts of e (nested ANDs taken apart) by calling add until it fails. */
STATUS expr_conjuncts(const Expr *e, Status (*add)(void *arg, const Expr *e), void *arg, Error *err);

/* Asserts E2 to E4 for the whole tree. ST_STATEMENT_TOO_COMPLEX when too deep. */
STATUS expr_check(const Expr *e, Error *err);

#endif
