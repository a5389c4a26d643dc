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
#include "expr/slices.h"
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
    bool is_unrepeatable; /* running it again for a row could be noticed (slices.h) */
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
    uint8_t results;      /* Results (earlier_program.h) */
    bool handles_strings; /* a step computes a string for each row, or passes one to a function */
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
typedef struct SavedResults SavedResults; /* slices.c */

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
    SavedResults *saved; /* of an unrepeatable step; NULL = it has run in no slice of several rows */
} StepState;

/* The state of slices.h. */
typedef struct ExprSlices {
    BudgetRelief relief; /* first: its function finds the rest by it */
    Budget budget;       /* of the kernels' scratch, and of the strings of all steps that are not row-free */
    size_t bytes_max;
    uint32_t rows_max; /* of the next slice */
    /* After a slice was abandoned: */
    uint32_t single_rows_end; /* rows with lower numbers are evaluated one at a time; 0 = none */
    uint32_t next_row;        /* the rows before it are done */
    /* Of the current slice: */
    bool may_abandon; /* it has several rows, and no unrepeatable step is running */
    bool uses_saved;
    bool is_full; /* it has reached bytes_max */
    bool is_abandoned;
    size_t constant_bytes; /* taken by calls on constants; they are allowed beyond bytes_max */
    Vector *gathered; /* [nroots] the results of several slices; NULL until they are needed */
} ExprSlices;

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
    ExprSlices *slices; /* NULL: batches are not bounded */
    uint16_t *rows;     /* [capacity] the selection that is being cut into slices; NULL until it is needed */
};

/* Returns whether the plan has met long values. Relaxed: the flag was set before the first reference was made. */
static inline bool may_meet_references(const ExprState *s)
{
    const _Atomic bool *flag = s->env->met_long_values;
    return flag != NULL && UNLIKELY(atomic_load_explicit(flag, memory_order_relaxed));
}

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

/* Writes the rows of sel (NULL = 0..n-1) to `out`. */
static inline void sel_list(const uint16_t *sel, uint32_t n, uint16_t *out)
{
    if (sel != NULL) {
        memcpy(out, sel, n * sizeof *sel);
    }
    for (uint32_t i = 0; sel == NULL && i < n; i++) {
        out[i] = (uint16_t)i;
    }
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

/* ---- slices.c; all need s->slices ---- */

/* Begins a slice, and returns how many of the n > 0 rows it has. The caller evaluates them as one batch. */
uint32_t slice_begin(ExprState *s, const uint16_t *sel, uint32_t n);
/*
 * Ends the slice of these rows, whose evaluation has returned `st`. If it is abandoned, the status is ST_OK unless
 * saving fails, and the caller begins again with the same rows.
 */
STATUS slice_end(ExprState *s, const uint16_t *sel, uint32_t n, Status st, bool *out_is_abandoned);
/* Frees what slices hold, after the steps' vectors and the scratch have been freed. */
void slices_free(ExprState *s);

/* Computes step `id` from the arguments in s->argv into `out`, which it may be given several times for other rows. */
typedef Status StepRun(ExprState *s, uint32_t id, const uint16_t *sel, uint32_t n, Vector *out);
/* Calls `run` in a slice that may be abandoned, so that no call is interrupted and the results can be saved. */
STATUS step_run_unrepeatable(ExprState *s, uint32_t id, StepRun *run, const uint16_t *sel, uint32_t n, Vector *out);
/* Calls `run` once for all rows, which have equal arguments. Fewer rows would not make the result smaller. */
STATUS step_run_constant(ExprState *s, uint32_t id, StepRun *run, const uint16_t *sel, uint32_t n, Vector *out);
/* Makes the step's saved result for the row its result, if there is one. */
STATUS step_take_saved(ExprState *s, uint32_t id, uint32_t row, bool *out_is_saved);
/* Copies the selected rows to the same rows of `to`, strings into its heap. Returns false if memory runs out. */
MUST_CHECK bool vec_copy_in_place(Vector *to, const Vector *from, const uint16_t *sel, uint32_t n);

#endif
