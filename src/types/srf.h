/*
 * types/srf.h: set-returning functions, batch by batch: generate_series, unnest, generate_subscripts, string_to_table.
 *
 * srf_start copies what it needs of the arguments into the arena; srf_next fills the next rows (0 rows = the end). A
 * state may be kept over any time (a suspended portal) and dropped with its arena.
 *
 * Modules above register functions of their own (registry_add_srfs), which may return several columns: a `rows` function is called
 * once and adds all its rows, a `next_row` function gives them one by one.
 */
#ifndef RDB_TYPES_SRF_H
#define RDB_TYPES_SRF_H

#include "types/func.h"

typedef struct SrfState SrfState;
enum { SRF_COLUMNS_MAX = 64 }; /* that a function returns */

/* Adds a row: pointers to physical values in the representation of value_type_of, NULL = NULL; strings are copied. */
STATUS srf_add(FnCtx *fx, SrfState *state, const void *const *values);

/* For a function with `next_row`: memory that lives as long as the state, and a pointer that it may keep there. */
Arena *srf_arena(SrfState *state);
void **srf_own(SrfState *state);
const FnCall *srf_call_of(const SrfState *state);

struct SrfDef {
    Oid fn;
    /* Prepares *state (zeroed, 128 bytes of work); values are pointers to physical values, NULL = NULL. */
    Status (*start)(FnCtx *fx, SrfState *state, const void *const *values);
    Status (*next)(FnCtx *fx, SrfState *state, Vector *out, uint32_t capacity, uint32_t *out_n);
    Status (*rows)(FnCtx *fx, SrfState *state, const void *const *values); /* instead of the two above */
    /* Instead of `next`, for rows of several columns: *out_values as for srf_add, until the next call. ST_END after the last. */
    Status (*next_row)(FnCtx *fx, SrfState *state, const void *const **out_values);
    /* Releases what `start` has acquired outside the arena; srf_end calls it. May be NULL. */
    void (*end)(SrfState *state);
    const struct TableSource *source; /* a call in FROM is a scan of this (table_source.h); NULL = no */
    uint32_t flags;                   /* properties (func.h) */
    uint8_t since_format;             /* as in KernelDef */
};

/* Is it called as a set-returning function: one that returns a set, or a single row of several columns? */
static inline bool fn_gives_rows(const FnRow *fn)
{
    return (fn->flags & FN_RETSET) != 0 || (fn->rettype == OID_RECORD && fn->all_args != NULL);
}
const SrfDef *srf_find(const Registry *r, Oid fn); /* NULL = not implemented */
const SrfDef *srf_of(const Registry *r, const FnRow *fn); /* the same, also for the functions of users */
const SrfDef *srf_of_kernel(const Registry *r, const FnRow *fn); /* of one without a body, whoever its author is */
bool srf_is_added(const Registry *r, const FnRow *fn);           /* has a module above registered it? */
/*
 * The columns that a call (of fn_resolve or srf_call) delivers: its OUT arguments, or one. Fills up to `max` types and names
 * (pieces of fn->arg_names; empty = the function's own name); returns how many there are.
 */
uint32_t srf_columns(const FnCall *call, ValueType *out_types, Str *out_names, uint32_t max);
/* Types the call: numeric arguments and results in variable form. */
void srf_call(const SrfDef *def, const FnRow *fn, const ValueType *args, unsigned nargs, Oid result_oid,
              FnCall *out_call);
/* A strict function with a NULL argument yields no rows, or one of NULLs when it returns no set. The call must outlive the state. */
STATUS srf_start(FnCtx *fx, const FnCall *call, const SrfDef *def, const void *const *values, Arena *arena,
                 SrfState **out_state);
/* Fills rows 0..*out_n-1 of out[0..columns-1] (vec_reset by the caller); *out_n == 0 at the end. capacity > 0. */
STATUS srf_next(FnCtx *fx, SrfState *state, Vector *const *out, uint32_t capacity, uint32_t *out_n);
/* Before the state's arena is reset. NULL is allowed. */
void srf_end(SrfState *state);

#endif
