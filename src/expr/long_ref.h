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

/* Returns whether a string of LONG_REF_BYTES contains this process's random bits. It is a part of is_long_ref. */
bool long_ref_has_secret(const StrView *v);
/* Returns whether the string is a reference to a long (out-of-line) value. */
static inline bool is_long_ref(const StrView *v)
{
    return UNLIKELY(v->len == LONG_REF_BYTES) && load_u32(v->prefix) == LONG_REF_TAG && long_ref_has_secret(v);
}
/* Returns whether the parameter's value is a reference. */
static inline bool param_is_long_ref(const ValueType *type, const ExprParam *p)
{
    return type->phys == P_STR && !p->is_null && is_long_ref(&p->value.str);
}
/* Returns whether the value in `row` is a reference. */
static inline bool vec_is_long_ref(const Vector *v, uint32_t row)
{
    return v->phys == P_STR && !vec_is_null(v, row) && is_long_ref(vec_at(v, row));
}
/* Returns whether any of the n selected rows holds a reference. */
bool vec_has_long_refs(const Vector *v, const uint16_t *sel, uint32_t n);

/* Turns a HEAP_OVERFLOW value of a table into a HEAP_PRESENT string on `arena`: its reference. */
STATUS long_ref_make(Ctx *cx, Oid relation, TxnTable *table, Arena *arena, HeapValue *io_value);
/* Returns whether `value` is the HEAP_OVERFLOW value that the reference points to. */
bool long_ref_names(const StrView *ref, const HeapValue *value);
/* Returns the length of a string or, for a reference, of the value that it points to. */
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
 * that a filter, a projection and the client all need is read once, and so is one that a join repeats. If a join
 * alternates between more values than stay, the cache grows while memory is plentiful. For one thread.
 */
typedef struct LongCache {
    Ctx *cx;
    Txn *txn;
    RelationTally *tally; /* is charged with the pages; may be NULL */
    Budget *budget;
    U64Map by_place;
    struct LongEntry *entries;
    size_t unpinned_bytes;
    size_t recurring_bytes;  /* of values that had to be read again; so many more may stay unpinned */
    uint64_t *dropped;       /* the places of some entries that were dropped, by their hashes; NULL = none yet */
    uint64_t generation;     /* rises when it is cleared */
    uint64_t answers_serial; /* see long_cache_note_answer; 0 = there was no answer */
} LongCache;
/* Frees all values, pinned or not. The cache can be used again. */
void long_cache_clear(LongCache *c);

/* Notes that a subquery without parameters has a new answer. Until the next call, all such answers keep their bytes. */
void long_cache_note_answer(LongCache *c);

/* What one user of a cache has read. All zero at first. */
typedef struct LongPins {
    LongCache *cache; /* NULL: nothing is held */
    uint64_t generation;
    struct LongPin *first;
    Arena arena;
} LongPins;
/* Sets *out_values to `from` with the references in the selected rows, which are below `rows`, replaced by their
 * values. It is `from` itself if there are none; otherwise it is valid, at those rows, until the pins are released. */
STATUS long_cache_read(LongCache *c, LongPins *pins, const Vector *from, uint32_t rows, const uint16_t *sel, uint32_t n,
                       const Vector **out_values);
/* Resolves references like long_cache_read, but cuts a value of several blocks after LONG_PREFIX_BYTES or, if
 * `is_text`, at a character boundary before that. */
STATUS long_cache_read_prefixes(LongCache *c, LongPins *pins, const Vector *from, bool is_text, uint32_t rows,
                                const uint16_t *sel, uint32_t n, const Vector **out_values);
/* Unpins all values that were read through `pins`, frees its memory and resets it. */
void long_pins_release(LongPins *pins);

/* ---- references in the input of expressions (eval_long.c) ---- */

typedef bool ExprPasses(const void *arg, uint32_t expression);
/* Lets the results of a new state, which may be NULL, hold references: those of all its expressions if `passes` is
 * NULL, and otherwise of those for whose number it returns true. That concerns a column, and CASE and COALESCE of
 * columns. */
void expr_pass_references(ExprState *s, ExprPasses *passes, const void *arg);
/* Returns whether evaluation may need the bytes of this column of the chunk. `s` may be NULL. */
bool expr_reads_column(ExprState *s, uint32_t column);
/* Returns whether evaluation may need the bytes of parameter $number. `s` may be NULL. */
bool expr_reads_param(ExprState *s, uint32_t number);
/* Returns how many of the n rows to evaluate together: up to the row at which the strings that may be read reach
 * LONG_CHUNK_BYTES, or `wanted` rows have had a reference. It is at least one unless n is 0. `s` may be NULL. */
uint32_t expr_slice_rows(ExprState *s, const Chunk *chunk, const uint16_t *sel, uint32_t n, uint32_t wanted);

#endif
