/*
 * expr/long_ref.h: references, which stand for long values until something needs their bytes.
 *
 * Key idea: a reference is an ordinary short string. So whatever only moves strings (a sort, a hash table, a temporary
 * file, the queue of trigger events) carries it without knowing. It names the table and the place of the value, and
 * holds no pointer. It also holds 128 random bits of the process, so no value of a user is taken for a reference.
 *
 * exec/long_values/README.md says where references may go, and how long they are valid.
 */
#ifndef RDB_EXPR_LONG_REF_H
#define RDB_EXPR_LONG_REF_H

#include "base/map.h"
#include "base/observe/relation_tally.h"
#include "expr/eval.h"
#include "txn/txn.h"

enum {
    LONG_REF_BYTES = 44,
    LONG_REF_TAG = 0x4c00ff,    /* its first four bytes, with which no text begins */
    LONG_PREFIX_BYTES = 16000,  /* of long_cache_read_prefixes; one overflow page has them */
    LONG_CHUNK_BYTES = 1 << 20, /* rows are worked off in slices that end with the row which reaches this size */
};

bool long_ref_has_secret(const StrView *v);
static inline bool is_long_ref(const StrView *v)
{
    return UNLIKELY(v->len == LONG_REF_BYTES) && load_u32(v->prefix) == LONG_REF_TAG && long_ref_has_secret(v);
}
static inline bool param_is_long_ref(const ValueType *type, const ExprParam *p)
{
    return type->phys == P_STR && !p->is_null && is_long_ref(&p->value.str);
}
static inline bool vec_is_long_ref(const Vector *v, uint32_t row)
{
    return v->phys == P_STR && !vec_is_null(v, row) && is_long_ref(vec_at(v, row));
}
bool vec_has_long_refs(const Vector *v, const uint16_t *sel, uint32_t n);

/* Turns a HEAP_OVERFLOW value of a table into a HEAP_PRESENT string on `arena`: its reference. */
STATUS long_ref_make(Ctx *cx, Oid relation, TxnTable *table, Arena *arena, HeapValue *io_value);
/* Does the reference stand for this value of a row? */
bool long_ref_names(const StrView *ref, const HeapValue *value);
/* The length of a string, or of the value that it is a reference to. */
uint32_t long_ref_length(const StrView *v);
/* Replaces a reference by its value, whose bytes go to `arena`. Statuses as txn_read_long_value. */
STATUS long_ref_read(Ctx *cx, Txn *txn, Arena *arena, StrView *io_ref);

/*
 * Fails with XX000 if one of n values that are about to be stored is a reference. `columns` are their places in the
 * layout.
 */
STATUS long_refs_refuse(Ctx *cx, const HeapLayout *l, const uint16_t *columns, const HeapValue *values, uint32_t n);

/*
 * The values that one execution has read. A value stays while it is pinned, and a few megabytes stay longer. So a value
 * that a filter, a projection and the client all need is read once, and so is one that a join repeats. For one thread.
 */
typedef struct LongCache {
    Ctx *cx;
    Txn *txn;
    RelationTally *tally; /* is charged with the pages; may be NULL */
    Budget *budget;
    U64Map by_place;
    struct LongEntry *entries;
    size_t unpinned_bytes;
    uint64_t generation; /* rises when it is cleared */
} LongCache;
/* Frees all values, pinned or not. The cache can be used again. */
void long_cache_clear(LongCache *c);

/* What one user of a cache has read. All zero at first. */
typedef struct LongPins {
    LongCache *cache; /* NULL: nothing is held */
    uint64_t generation;
    struct LongPin *first;
    Arena arena;
} LongPins;
/*
 * *out_values is `from` with values in the place of the references among the selected rows, which are below `rows`. It
 * is `from` itself if there are none, and otherwise valid, at those rows, until the pins are released.
 */
STATUS long_cache_read(LongCache *c, LongPins *pins, const Vector *from, uint32_t rows, const uint16_t *sel, uint32_t n,
                       const Vector **out_values);
/* The same, but a value of several blocks is cut after LONG_PREFIX_BYTES, or as a text at a character before that. */
STATUS long_cache_read_prefixes(LongCache *c, LongPins *pins, const Vector *from, bool is_text, uint32_t rows,
                                const uint16_t *sel, uint32_t n, const Vector **out_values);
void long_pins_release(LongPins *pins); /* also frees their memory */

/* ---- references in the input of expressions (eval_long.c) ---- */

/*
 * Lets the results of a new state hold references: of all its expressions if `passes` is NULL, otherwise of those for
 * whose number it returns true. That concerns a column, and CASE and COALESCE of columns.
 */
typedef bool ExprPasses(const void *arg, uint32_t expression);
void expr_pass_references(ExprState *s, ExprPasses *passes, const void *arg); /* `s` may be NULL */
/* May the bytes of this column of the chunk, or of parameter $number, be needed? `s` may be NULL. */
bool expr_reads_column(ExprState *s, uint32_t column);
bool expr_reads_param(ExprState *s, uint32_t number);
/*
 * How many of the n rows to evaluate together, at least one: until the strings that may be read reach LONG_CHUNK_BYTES,
 * or `wanted` rows have had a reference among them. `s` may be NULL.
 */
uint32_t expr_slice_rows(ExprState *s, const Chunk *chunk, const uint16_t *sel, uint32_t n, uint32_t wanted);

#endif
