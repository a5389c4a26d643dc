/*
 * types/agg/agg_int.h: what an aggregate function is made of, for the files of aggregates. Private.
 */
#ifndef RDB_TYPES_AGG_INT_H
#define RDB_TYPES_AGG_INT_H

#include "types/agg/agg.h"
#include "types/numeric/numeric.h"

typedef enum What {
    W_SUM,
    W_AVG,
    W_VAR_POP,
    W_VAR_SAMP,
    W_STD_POP,
    W_STD_SAMP,
    W_MIN,
    W_MAX,
    W_AND,
    W_OR,
    W_XOR,
    W_SXX,
    W_SYY,
    W_SXY,
    W_AVG_X,
    W_AVG_Y,
    W_COVAR_POP,
    W_COVAR_SAMP,
    W_CORR,
    W_R2,
    W_SLOPE,
    W_INTERCEPT,
    W_DISCRETE,
    W_CONTINUOUS,
    W_UNION /* of sets: another order of the rows may give another form of the same set */
} What;

struct AggDef {
    const char *name;
    What what;
    uint16_t state_bytes;
    bool takes_nulls;
    Status (*update)(FnCtx *fx, const AggCall *c, Arena *arena, void *state, const Vector *const *args, uint32_t row);
    Status (*combine)(FnCtx *fx, const AggCall *c, Arena *arena, void *into, const void *from);
    /* *out_null set by the caller to false. */
    Status (*final)(FnCtx *fx, const AggCall *c, const void *state, Arena *heap, void *out, bool *out_null);
    void (*save)(const AggCall *c, const void *state, StrBuf *out);                    /* NULL: plain bytes */
    Status (*load)(FnCtx *fx, const AggCall *c, Arena *arena, Str bytes, void *state); /* NULL: plain bytes */
    /* The same for many rows, of which none is null; arg is FLAT. As agg_update; NULL = row by row. */
    void (*update_rows)(const AggCall *c, char *base, size_t stride, const uint32_t *group, const Vector *arg,
                        const uint16_t *sel, uint32_t n);
    bool exact; /* combining parts gives what the rows would have given one by one, to the last digit */
};

#define ROUND16(n) (((n) + 15) & ~(size_t)15)

/* The definition of that name among n, or NULL. */
const AggDef *agg_find(const AggDef *defs, size_t n, const char *name);
#define AGG_FIND(defs, name) agg_find(defs, ARRAY_LEN(defs), name)

/* Texts one behind the other, each with its delimiter before it: the result leaves out the first, so states can be joined. */
typedef struct AggBytes {
    char *p;
    uint32_t len;
    uint32_t cap;
    uint32_t first_sep; /* length of the first delimiter */
    bool any;
} AggBytes;
Status agg_bytes_append(FnCtx *fx, Arena *arena, AggBytes *s, const char *p, uint32_t len);
/* All of them between `open` and `close`. */
Status agg_bytes_give(FnCtx *fx, const AggBytes *s, Str open, Str close, Arena *heap, void *out, bool *out_null);
Status agg_bytes_combine(FnCtx *fx, const AggCall *c, Arena *arena, void *into, const void *from);
void agg_bytes_save(const AggCall *c, const void *state, StrBuf *out);
Status agg_bytes_load(FnCtx *fx, const AggCall *c, Arena *arena, Str bytes, void *state);

/* The function of that name over the type of c->args[0], or NULL. They may ask for another form of argument and result. */
const AggDef *agg_sum_find(const char *name, AggCall *c);     /* sums, averages, variances: agg_sum.c */
const AggDef *agg_list_find(const char *name);                /* string_agg, xmlagg: agg_list.c */
const AggDef *agg_array_find(const char *name, AggCall *c);   /* array_agg: agg_array.c */
const AggDef *agg_ordered_find(const char *name, AggCall *c); /* of ordered sets: agg_ordered.c */
const AggDef *agg_user_find(AggCall *c);                      /* of a UserFn: agg_user.c */
const AggDef *agg_json_find(const char *name);                /* agg_json.c */
const AggDef *agg_range_find(const char *name);               /* agg_range.c */
const AggDef *agg_pair_find(const char *name);                /* of two numbers: agg_pair.c */

/* agg_finalize_groups for the first groups, as long as their results are integer sums as they stand. Returns how many were. */
uint32_t agg_sum_finalize_plain(const AggCall *c, const char *base, size_t stride, const uint32_t *groups, uint32_t n,
                                Vector *out);

/*
 * agg_update for the first rows, as long as they are doubles that cannot make a sum overflow. Each returns how many were, and 0 for a
 * call of another family.
 */
#define AGG_MODERATE 1e100
uint32_t agg_float_rows(const AggCall *c, char *base, size_t stride, const uint32_t *group, const Vector *arg,
                        const uint16_t *sel, uint32_t n);
uint32_t agg_pair_rows(const AggCall *c, char *base, size_t stride, const uint32_t *group, const Vector *const *args,
                       const uint16_t *sel, uint32_t n);

/* The families of sums that a file lists for each type: var_pop to stddev. */
#define AGG_STATISTICS(DEF)                                                                                            \
    DEF("var_pop", W_VAR_POP), DEF("var_samp", W_VAR_SAMP), DEF("variance", W_VAR_SAMP), DEF("stddev_pop", W_STD_POP), \
        DEF("stddev_samp", W_STD_SAMP), DEF("stddev", W_STD_SAMP)

/* From exact sums, with PostgreSQL's scales: variance and stddev (numeric_stddev_internal); avg. */
STATUS agg_variance(FnCtx *fx, What what, int64_t count, const Num *sum, const Num *squares, Num *out, bool *out_null);
STATUS agg_average(FnCtx *fx, const Num *sum, int64_t count, Num *out);
/* n words, most significant first, times 10^-scale. */
STATUS agg_num_of_words(FnCtx *fx, const uint64_t *words, int n, int scale, Num *out);
/* agg_update for a call that agg_take_factors has changed. */
bool agg_is_of_products(const AggCall *call);
STATUS agg_product_rows(FnCtx *fx, const AggCall *c, Arena *arena, char *base, size_t stride, const uint32_t *group,
                        const Vector *const *args, const uint16_t *sel, uint32_t n);
/* Sums of numeric in variable form, or of more than 18 digits: agg_numeric.c */
const AggDef *agg_numeric_find(const char *name, const ValueType *t);

#endif
