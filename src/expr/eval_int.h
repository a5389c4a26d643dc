/*
 * expr/eval_int.h: programs and states from inside. Private.
 */
#ifndef RDB_EXPR_EVAL_INT_H
#define RDB_EXPR_EVAL_INT_H

#include "access/heap/heap.h"
#include "expr/eval.h"
#include "expr/expr_int.h"
#include "expr/failure.h"
#include "expr/long_ref.h"
#include "os/thread.h"
#include "types/call_site.h"

typedef enum StepKind {
    STEP_CONST,
    STEP_COLUMN,
    STEP_PARAM,
    STEP_CALL, /* fn_invoke on all arguments: calls, ARRAY, subscripts, ANY over arrays that vary */
    STEP_AND,
    STEP_OR,
    STEP_NOT,
    STEP_NULL_TEST,
    STEP_FIELDS_TEST,
    STEP_BOOL_TEST,
    STEP_DISTINCT,
    STEP_CASE,
    STEP_COALESCE,
    STEP_NULLIF,
    STEP_MIN_MAX,
    STEP_IN, /* ANY or ALL over an array that is the same for all rows */
    STEP_ROW_COMPARE,
    STEP_SUBPLAN,
    STEP_ROW,
    STEP_FIELD,
    STEP_LIKE,   /* with a constant pattern; op: negated; args: the text */
    STEP_DOMAIN, /* args: the value, then what must not be false */
    STEP_OCTET_LENGTH,
    STEP_SUBSTRING, /* a call; args: the string, perhaps a start, and a length */
} StepKind;

/* One operation; its arguments are steps before it. */
typedef struct Step {
    uint8_t kind; /* StepKind */
    uint8_t op;   /* Expr.op */
    bool row_free;
    bool has_site;
    ValueType type;
    const Expr *expr;     /* payload: value, call, parameter number */
    uint32_t column;      /* STEP_COLUMN: of the chunk */
    const HeapLike *like; /* STEP_LIKE */
    const ExprProgram
        *elements; /* STEP_DOMAIN of an array: its conditions over a column of elements; NULL = there are none */
    uint32_t nargs;
    uint32_t *args;
} Step;

struct ExprProgram {
    Step *steps;
    uint32_t nsteps;
    uint32_t *roots;
    uint32_t nroots;
    uint32_t args_max;
    uint32_t depth_max; /* of nested scopes */
    uint32_t ncolumns;
    bool is_earlier; /* earlier_program.h */
};

/* The distinct values of an IN list, open addressing, at most half full. */
typedef struct InSet {
    uint64_t made_for; /* ExprState.env_serial; 0 = not made */
    bool array_is_null;
    bool has_null;
    bool hashed;
    uint32_t n; /* elements of the array, nulls among them */
    uint32_t mask;
    uint32_t *slots;  /* index into values + 1; 0 = empty */
    uint64_t *hashes; /* by index */
    Vector values;    /* the elements in the scalar's representation */
    uint32_t nvalues;
    Arena arena;
} InSet;

typedef struct ElementCheck ElementCheck; /* eval_domain.c */

typedef struct StepState {
    const Vector *v; /* the result: own, a column of the chunk, or another step's */
    Vector *own;     /* made when first needed */
    Vector *equal;   /* NULLIF: the answers of "=" */
    uint64_t serial; /* scope the result was made in; 0 = none */
    uint32_t depth;
    uint32_t next_read; /* in the list of ExprReferences.first_read */
    bool is_read;       /* some user of the result needs its bytes */
    uint64_t batch; /* when own was last reset */
    uint64_t env;   /* row-free: env_serial it was made for */
    CallSite site;
    InSet *in;
    ElementCheck *elements;
} StepState;

/* eval_long.c */
typedef struct ExprReferences {
    bool are_met; /* the chunk may hold some */
    bool may_pass;
    bool is_analyzed;    /* StepState.is_read and the next two are set */
    bool combines;       /* a string is made of several values of a row */
    uint32_t first_read; /* 1 + the first step of a list: the columns and parameters whose bytes are needed; 0 = none */
    ExprPasses *passes;
    const void *passes_arg;
    LongPins pins; /* of this batch */
} ExprReferences;

struct ExprState {
    Ctx *cx;
    const ExprProgram *program;
    const ExprEnv *env;
    uint32_t capacity;
    Arena *arena;
    Arena scratch; /* of the kernels; emptied at each batch */
    FnCtx fx;
    StepState *steps;
    const Chunk *chunk;
    const Vector **argv;
    uint64_t *scopes; /* serials of the open scopes, [0..depth] */
    uint32_t depth;
    uint64_t serial;
    uint64_t batch;
    uint64_t env_serial;
    uint64_t settings_serial; /* of `env`, at the last batch */
    uint16_t **sels;          /* selection buffers, stack-like; made when first needed */
    uint32_t nsels;
    uint32_t sels_max;
    uint64_t *hashes;
    uint32_t error_row;
    bool error_has_effects; /* failure.h */
    ExprReferences refs;
};

/* Makes the step's result for these rows; n > 0. */
STATUS step_eval(ExprState *s, uint32_t id, const uint16_t *sel, uint32_t n, const Vector **out);
/* The same for a caller that does not look into strings: the result may hold references. */
MUST_CHECK static inline Status step_eval_unread(ExprState *s, uint32_t id, const uint16_t *sel, uint32_t n,
                                                 const Vector **out)
{
    if (UNLIKELY(s->refs.are_met) && s->program->steps[id].kind == STEP_COLUMN) {
        *out = &s->chunk->columns[s->program->steps[id].column];
        return ST_OK;
    }
    return step_eval(s, id, sel, n, out);
}
/* The rows for which the boolean step is true; out_sel may be sel. */
STATUS step_filter(ExprState *s, uint32_t id, const uint16_t *sel, uint32_t n, uint16_t *out_sel, uint32_t *out_n);
/* The step's own vector, FLAT and without nulls. What it held for this batch may still be looked at by others. */
STATUS step_output(ExprState *s, uint32_t id, Vector **out);

/* A buffer for a selection; given back by setting s->nsels to what it was. NULL: no memory (recorded). */
uint16_t *sel_take(ExprState *s);
static inline void scope_open(ExprState *s)
{
    s->depth++;
    ASSERT(s->depth <= s->program->depth_max);
    s->scopes[s->depth] = ++s->serial;
}
static inline void scope_close(ExprState *s)
{
    s->depth--;
}

/* Rows of sel (NULL = 0..n-1) that are not in the ascending list `taken`, in order; out may be sel. Returns how many. */
uint32_t sel_without(const uint16_t *sel, uint32_t n, const uint16_t *taken, uint32_t ntaken, uint16_t *out);
/* Copies the rows' values, views of strings as they are, into out. */
void merge_rows(Vector *out, const Vector *from, const uint16_t *sel, uint32_t n);

/* The step kinds, by file. All write s->steps[id].v. */
STATUS eval_and_or(ExprState *s, uint32_t id, const uint16_t *sel, uint32_t n);
STATUS eval_not(ExprState *s, uint32_t id, const uint16_t *sel, uint32_t n);
STATUS eval_null_test(ExprState *s, uint32_t id, const uint16_t *sel, uint32_t n);
STATUS eval_fields_test(ExprState *s, uint32_t id, const uint16_t *sel, uint32_t n);
STATUS eval_bool_test(ExprState *s, uint32_t id, const uint16_t *sel, uint32_t n);
STATUS eval_distinct(ExprState *s, uint32_t id, const uint16_t *sel, uint32_t n);
STATUS eval_case(ExprState *s, uint32_t id, const uint16_t *sel, uint32_t n);
STATUS eval_coalesce(ExprState *s, uint32_t id, const uint16_t *sel, uint32_t n);
STATUS eval_nullif(ExprState *s, uint32_t id, const uint16_t *sel, uint32_t n);
STATUS eval_min_max(ExprState *s, uint32_t id, const uint16_t *sel, uint32_t n);
STATUS eval_row_compare(ExprState *s, uint32_t id, const uint16_t *sel, uint32_t n);
STATUS eval_like(ExprState *s, uint32_t id, const uint16_t *sel, uint32_t n);
STATUS eval_in(ExprState *s, uint32_t id, const uint16_t *sel, uint32_t n);
void in_set_free(InSet *set);
STATUS eval_domain(ExprState *s, uint32_t id, const uint16_t *sel, uint32_t n);
void element_check_free(ElementCheck *c);
STATUS eval_long_column(ExprState *s, uint32_t id, const uint16_t *sel, uint32_t n);
STATUS eval_long_answers(ExprState *s, uint32_t id, const uint16_t *sel, uint32_t n); /* of a subplan that has run */
STATUS eval_octet_length(ExprState *s, uint32_t id, const uint16_t *sel, uint32_t n);
STATUS eval_long_substring(ExprState *s, uint32_t id, const uint16_t *sel, uint32_t n);
void references_analyze(ExprState *s);
bool root_passes_references(const ExprState *s, uint32_t i);

/* eval_serial.c: CallSite.arg_serial of all steps. */
uint64_t step_arg_serial(const FnCtx *fx, unsigned arg, const StrView *value);

/* fn_invoke for step `id` into `out`, its site given, an error's row recorded. */
STATUS step_invoke(ExprState *s, uint32_t id, const FnCall *call, const Vector *const *args, uint32_t nargs,
                   const uint16_t *sel, uint32_t n, Vector *out);

#endif
