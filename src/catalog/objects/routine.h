/*
 * catalog/objects/routine.h: the functions, operators and casts that users have defined, by name and by OID.
 *
 * Look-ups by name are cached, also when they find nothing, because the binder asks for every call and operator. All
 * results are copies in cx->arena. The operators and aggregates of extensions come as their static rows (types/registry.h).
 */
#ifndef RDB_CATALOG_ROUTINE_H
#define RDB_CATALOG_ROUTINE_H

#include "catalog/catalog.h"
#include "types/user_fn.h"

/* A function or an operator, and where it is. */
typedef struct CatCandidate {
    const FnRow *fn;
    const OperRow *oper;
    Oid schema;
} CatCandidate;

typedef struct CatCandidates {
    const CatCandidate *v;
    uint32_t n;
} CatCandidates;

/* Those of all schemas. */
STATUS catalog_routines_named(Ctx *cx, CatView *v, Str name, CatCandidates *out);
STATUS catalog_operators_named(Ctx *cx, CatView *v, Str name, CatCandidates *out);
/* Also built-in ones. The result is NULL if there is none. */
STATUS catalog_routine(Ctx *cx, CatView *v, Oid oid, const FnRow **out_fn);
STATUS catalog_operator(Ctx *cx, CatView *v, Oid oid, const OperRow **out_oper);
/* A row of pg_proc, which need not be in the catalog yet. */
STATUS catalog_routine_of_row(Ctx *cx, CatView *v, const HeapValue *row, const UserFn **out_fn);

/* All casts of users, sorted by source and target, which are declared types. */
STATUS catalog_casts(Ctx *cx, CatView *v, const CastRow **out_rows, uint32_t *out_n);

/* catalog_value_type, but a pseudo-type without values, such as trigger, has P_NONE instead of failing. */
STATUS catalog_parameter_type(Ctx *cx, CatView *v, Oid oid, ValueType *out);
/* May v->role call the routine whose row of pg_proc this is? 42501 "permission denied for function f". */
STATUS catalog_may_execute(Ctx *cx, CatView *v, const HeapValue *row);
/*
 * A built-in function that PUBLIC may call at first is checked by the binder, once GRANT or REVOKE has changed its
 * privileges. out_row->values is then its row of pg_proc, and otherwise NULL.
 */
STATUS catalog_altered_builtin(Ctx *cx, CatView *v, const FnRow *fn, CatRow *out_row);
/*
 * Any other calls this when it runs. 42501 unless `role` is a superuser, has been granted EXECUTE, or has the
 * privileges of `entitled` (0 = none).
 */
STATUS catalog_may_call_restricted(Ctx *cx, CatView *v, const FnRow *fn, Oid role, Oid entitled);

/* Values for rows of pg_proc, in cx->arena: an array with one dimension and this lower bound; `items` are physical. */
STATUS catalog_array_value(Ctx *cx, Oid element, int32_t lower, const void *items, uint32_t n, HeapValue *out);
/* The elements of a text[] column, which may be NULL, with zero bytes behind them; in cx->arena. */
STATUS catalog_text_array(Ctx *cx, const HeapValue *value, const char ***out_texts, uint32_t *out_n);

/* UserFn.language of a function of language C that is no kernel: the session runs it as it runs a body (src/contrib). */
enum { OID_LANGUAGE_NATIVE = 15 };
/* prolang of a row of pg_proc, or OID_LANGUAGE_NATIVE. */
Oid catalog_routine_language(const HeapValue *row);

#endif
