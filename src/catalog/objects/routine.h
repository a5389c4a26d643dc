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

/* In place of a schema it stands for all schemas. */
#define ANY_SCHEMA UINT32_MAX

/* Lists the user-defined functions of this name in `schema`, or with 0 in the schemas of the search path. */
STATUS catalog_routines_named(Ctx *cx, CatView *v, Oid schema, Str name, CatCandidates *out);
/* Lists the user-defined operators of this name in `schema`, or with 0 in the schemas of the search path. */
STATUS catalog_operators_named(Ctx *cx, CatView *v, Oid schema, Str name, CatCandidates *out);
/*
 * Reads the rows of pg_proc with this name in `schema`, or with 0 in the schemas of the search path. Unless `types` is
 * NULL, it may leave out those whose input types are not these `n`.
 */
STATUS catalog_routine_rows(Ctx *cx, CatView *v, Oid schema, Str name, const Oid *types, uint32_t n,
                            CatRowSet *out_rows);
/* Finds a function by OID, built-in or user-defined. The result is NULL if there is none. */
STATUS catalog_routine(Ctx *cx, CatView *v, Oid oid, const FnRow **out_fn);
/* Finds an operator by OID, built-in or user-defined. The result is NULL if there is none. */
STATUS catalog_operator(Ctx *cx, CatView *v, Oid oid, const OperRow **out_oper);
/* Builds the description of a function from a row of pg_proc, which need not be in the catalog yet. */
STATUS catalog_routine_of_row(Ctx *cx, CatView *v, const HeapValue *row, const UserFn **out_fn);

/*
 * Counts the user-defined casts. If they are few it also lists them, in the order of cast_order. Otherwise *out_rows
 * is NULL, and catalog_cast finds them. Their sources and targets are declared types.
 */
STATUS catalog_casts(Ctx *cx, CatView *v, const CastRow **out_rows, uint32_t *out_n);
/* Compares two CastRows by source and target, for bsearch. */
int cast_order(const void *left, const void *right);
/* Finds the user-defined cast between two types. The result is NULL if there is none. */
STATUS catalog_cast(Ctx *cx, CatView *v, Oid source, Oid target, const CastRow **out_cast);
/* Lists the user-defined casts to a type, sorted by source. */
STATUS catalog_casts_to(Ctx *cx, CatView *v, Oid target, const CastRow **out_rows, uint32_t *out_n);

/*
 * Describes a type as catalog_value_type does, but gives P_NONE for a pseudo-type without values, such as trigger,
 * instead of failing.
 */
STATUS catalog_parameter_type(Ctx *cx, CatView *v, Oid oid, ValueType *out);
/* Fails with 42501 unless v->role has EXECUTE on the routine with this row of pg_proc. */
STATUS catalog_may_execute(Ctx *cx, CatView *v, const HeapValue *row);
/*
 * Returns the row in pg_proc of a built-in function that PUBLIC may call by default, if GRANT or REVOKE has changed its
 * privileges. The binder must then check them. Otherwise out_row->values is NULL.
 */
STATUS catalog_altered_builtin(Ctx *cx, CatView *v, const FnRow *fn, CatRow *out_row);
/*
 * Fails with 42501 unless `role` is a superuser, has been granted EXECUTE on `fn`, or has the privileges of role
 * `entitled` (0 = none). A built-in function that PUBLIC may not call by default calls this when it runs.
 */
STATUS catalog_may_call_restricted(Ctx *cx, CatView *v, const FnRow *fn, Oid role, Oid entitled);

/*
 * Builds a one-dimensional array with lower bound `lower` from `n` physical values, in cx->arena, for a row of pg_proc.
 */
STATUS catalog_array_value(Ctx *cx, Oid element, int32_t lower, const void *items, uint32_t n, HeapValue *out);
/* Converts a text[] value to an array of C strings in cx->arena. NULL gives an empty array. */
STATUS catalog_text_array(Ctx *cx, const HeapValue *value, const char ***out_texts, uint32_t *out_n);

/* UserFn.language of a function of language C that is no kernel: the session runs it as it runs a body (src/contrib). */
enum { OID_LANGUAGE_NATIVE = 15 };
/* Returns the prolang of a row of pg_proc, or OID_LANGUAGE_NATIVE for a C function that the session runs itself. */
Oid catalog_routine_language(const HeapValue *row);

#endif
