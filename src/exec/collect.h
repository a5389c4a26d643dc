/*
 * exec/collect.h: what the operators that collect rows share. Private.
 *
 * Rows are kept in one of two ways:
 *
 *   RowStore  rows.c     in columns, in pages, in memory or in a file; read from start to end
 *   Tuples    tuples.c   row beside row, in memory; reached by number: hash tables, sorting
 *
 * and on these stand
 *
 *   Groups    groups.c   a hash table that numbers the different keys it meets; group_cache.c is a short cut to it
 *   KeySet    key_set.c  different keys, however many: which of a batch are among them
 *   Spread    spread.c   rows that did not fit into memory, by hash, to be worked off part by part
 *   Sorter    sorter.c   rows in the order of their keys
 */
#ifndef RDB_EXEC_COLLECT_H
#define RDB_EXEC_COLLECT_H

#include "exec/exec_int.h"

/*
 * Memory for the rows of one batch, not zeroed: most batches are small, and pages that nobody touches cost nothing. What reads it has
 * written it before.
 */
#define SCRATCH(arena, type, n) ((type *)arena_alloc((arena), (size_t)(n) * sizeof(type)))

/*
 * How much memory a collection may hold that has `held` bytes and is allowed `most`: less than that when the engine's
 * memory runs short. It may then hold as much as is spare beside it, which is what its next growth or its sort may take,
 * and always COLLECT_BYTES_MIN. Beyond work_mem_sure_bytes it may hold as much as the surplus beside it: one collection
 * then gets a quarter of the limit, and any number of them half of it together.
 */
enum { COLLECT_BYTES_MIN = 256 * 1024 };
static inline size_t collect_allowance(const Op *op, size_t held, size_t most)
{
    size_t share = budget_spare(&op->exec->budget) / 2 + held / 2;
    const size_t sure = op->exec->env->work_mem_sure_bytes;
    if (sure != 0 && share > sure) {
        const size_t surplus = budget_surplus(&op->exec->budget) / 2 + held / 2;
        share = surplus > sure ? surplus : sure;
    }
    share = share > COLLECT_BYTES_MIN ? share : COLLECT_BYTES_MIN;
    return share < most ? share : most;
}

/* Is it time for that collection to go on in files? */
static inline bool collect_is_full(const Op *op, size_t held, size_t most)
{
    return held > most || (held > COLLECT_BYTES_MIN && held > collect_allowance(op, held, most));
}

/* ---- rows.c ---- */

/*
 * As rows_new, with memory taken from `budget`; `file` is shared with others (NULL: one of its own, when needed).
 * `page_bytes` bounds a page (roughly: up to twice as much in strings comes on top); 0 = as many rows as a vector.
 */
STATUS rows_new_in(Op *op, Budget *budget, const ValueType *types, uint32_t n_columns, size_t memory_bytes,
                   size_t page_bytes, SpillFile *file, RowStore **out_rows);
STATUS rows_add_columns(RowStore *r, const Vector *const *columns, const uint16_t *sel, uint32_t n);
/*
 * No more rows come before rows_clear. What does not fit into the memory given goes to the file to the last row, and writing holds no
 * memory any more: for stores that wait in any number.
 */
STATUS rows_finish(RowStore *r);
/* Bytes of the rows as they lie in pages, strings included. */
uint64_t rows_bytes(const RowStore *r);
/* The most bytes of long strings that one page has had. */
uint64_t rows_most_page_strings(const RowStore *r);
/* Back to the first row. */
void rows_read_again(RowReader *r);
/*
 * The rows lie in ascending order of their first column, an int8: the next page that is read is the first one that may have a row with
 * `value`.
 */
void rows_read_from(RowReader *r, int64_t value);
/* The next page that is read is the one that rows_read gives as number `page`, from 0. */
void rows_read_page(RowReader *r, uint32_t page);
/* The next page that is read is the one with this row, numbered from 0; returns the number of the page's first row. */
uint64_t rows_read_page_of(RowReader *r, uint64_t row);

/* ---- spill.c ---- */

/* One more owner: spill_free gives up one owner's share. */
SpillFile *spill_hold(SpillFile *f);
/* Gives up the memory for writing, until there is more to write. */
STATUS spill_rest(SpillFile *f);

/* ---- tuples.c ---- */

/* mem_alloc0 for a table that is going to be written all over, or read at random. */
void *table_alloc0(Budget *budget, size_t bytes);

typedef enum TupleEqual { TUPLE_EQ_BITS, TUPLE_EQ_FLOAT, TUPLE_EQ_STRING, TUPLE_EQ_COMPARE } TupleEqual;

typedef struct TupleColumn {
    ValueType type;
    uint32_t at;
    uint8_t equal; /* TupleEqual */
    bool nulls;    /* a NULL has been added */
    CompareFn *compare;
} TupleColumn;

/* What stands before each row's values in hash tables. */
typedef struct TupleHead {
    uint64_t hash;
    uint32_t next;  /* hash join: number + 1 of the next row of the same hash */
    uint32_t flags; /* hash join */
} TupleHead;

/*
 * Rows of fixed width side by side: a head if wanted, values, null bits, then `tail_bytes` for the owner (16-byte aligned, zeros
 * at first).
 * Strings of over 12 bytes are copied to an arena. Numbers stay, addresses change when rows are added.
 */
typedef struct Tuples {
    Op *op;
    Budget *budget;
    TupleColumn *columns;
    uint32_t n_columns;
    uint32_t head_bytes;
    uint32_t nulls_at;
    uint32_t tail_at;
    uint32_t stride;
    char *rows;
    uint32_t count;
    uint32_t capacity;
    Arena strings;
} Tuples;

/* `columns` live on the execution's arena, so this is for `open`; rows are given back by tuples_clear. */
STATUS tuples_open(Tuples *t, Op *op, Budget *budget, const ValueType *types, uint32_t n, bool heads,
                   size_t tail_bytes);
void tuples_clear(Tuples *t); /* no rows, no memory */
STATUS tuples_reserve(Tuples *t, uint32_t more); /* adding so many moves no row */
void tuples_trim(Tuples *t); /* gives room back if less than half of it is used */
/* Adds the rows of the selection, with heads of zeros. */
STATUS tuples_add(Tuples *t, const Vector *const *columns, const uint16_t *sel, uint32_t n);
/*
 * Row out_rows[i] (NULL: i) of `out`, which was vec_reset, becomes row numbers[i]'s value. Strings are shared: they live as long as
 * the tuples.
 */
void tuples_get(const Tuples *t, uint32_t column, const uint32_t *numbers, uint32_t n, const uint16_t *out_rows,
                Vector *out);
/*
 * Keeps those of `rows` whose value in v equals that of row numbers[row] here, appends the others to out_misses.
 * Returns how many were kept. `null_equal`: NULL equals NULL.
 */
uint32_t tuples_match(const Tuples *t, uint32_t column, const Vector *v, const uint32_t *numbers, bool null_equal,
                      uint16_t *rows, uint32_t n, uint16_t *out_misses, uint32_t *io_misses);

/* Is a's value in row i equal to b's in row k? NULL equals NULL. */
bool tuple_values_equal(const TupleColumn *c, const Vector *a, uint32_t i, const Vector *b, uint32_t k);
/* The same for the columns from first_column on, of two rows that are laid out as t's. */
bool tuples_rows_equal(const Tuples *t, const char *a, const char *b, uint32_t first_column);

static inline char *tuple_at(const Tuples *t, uint32_t number)
{
    return t->rows + (size_t)number * t->stride;
}
static inline TupleHead *tuple_head(const Tuples *t, uint32_t number)
{
    return (TupleHead *)(void *)tuple_at(t, number);
}

/* Makes *io_chunk anew when it is NULL or has less capacity than `rows`, which are at most a vector's. */
STATUS chunk_room(Op *op, const ValueType *types, uint32_t n_columns, uint32_t rows, Chunk **io_chunk);

/* Copies values as they are (strings shared): row i of `to` is row rows[i] of `from`, in any order. `to` was vec_reset. */
void vec_gather(Vector *to, const Vector *from, const uint16_t *rows, uint32_t n);

/* 0A000 for a type that has no order here: it can be no key of sorting, grouping or joining. */
STATUS key_type_check(const Op *op, const ValueType *t);

/* Hashes of keys that are the first n_keys columns of tuples, indexed by row; for hostile tests all the same. */
void hash_keys(const Tuples *t, uint32_t n_keys, const Vector *const *keys, const uint16_t *sel, uint32_t n,
               uint64_t *out_hashes);

/* ---- changes.c ---- */

enum { CHANGE_MINOR = 1, CHANGE_MAJOR = 2 };

/* Compares each row's keys with those of the row before it, over any number of chunks. NULL equals NULL. */
typedef struct KeyChanges {
    Tuples keys;  /* never has rows: how the keys are compared */
    Vector *last; /* one value each: of the last row of the chunk before */
    uint32_t n_major, n;
    bool any;
} KeyChanges;

/* For `open` of an operator. */
STATUS changes_open(KeyChanges *c, Op *op, const ValueType *types, uint32_t n_major, uint32_t n);
void changes_restart(KeyChanges *c); /* the next row is the first */
void changes_end(KeyChanges *c);     /* also after a failed open, or none */
/*
 * out_marks[row]: both bits when one of the first n_major keys is another than in the row before, and in the very first row; CHANGE_MINOR
 * when only other keys are; 0 when none is.
 */
STATUS changes_mark(KeyChanges *c, const Vector *const *keys, const uint16_t *sel, uint32_t n, uint8_t *out_marks);

/* ---- groups.c ---- */

#define GROUP_NONE UINT32_MAX

typedef struct GroupCache GroupCache;

/*
 * A hash table of different keys, numbered in the order they came, except where tags collide: tuples' rows, with room for the owner's states behind them.
 * Open addressing: a slot holds a *tag*, 32 bits made of the hash, above number + 1; 0 = empty. The upper bits of the tag say where the
 * search for a slot begins, so slots lie nearly in the order of their tags. Rows have no heads. Nothing is ever removed.
 */
typedef struct Groups {
    Tuples tuples;
    uint32_t max; /* no more groups than this are made */
    uint64_t *slots;
    uint32_t n_slots; /* a power of two */
    /* Of groups_find_keys: */
    GroupCache *cache;  /* NULL until it is first used; on the execution's arena */
    uint64_t n_rows;    /* looked up since there were no groups */
    int64_t cache_gain; /* rows that the cache has found, less those that it has not */
    /* Of one call, as long as a vector: */
    uint16_t *todo, *found, *made;
    uint32_t *place;
    uint64_t *fresh, *again; /* a bit for each row */
} Groups;

STATUS groups_open(Groups *g, Op *op, Budget *budget, const ValueType *keys, uint32_t n_keys, size_t tail_bytes);
void groups_clear(Groups *g);
/*
 * groups[row] = number of the group whose keys equal the row's, NULL being equal to NULL. Where there is none, one is made from the
 * first such row (its bit in g->fresh is set then), until there are g->max; after that it is GROUP_NONE.
 */
STATUS groups_find(Groups *g, const Vector *const *keys, const uint64_t *hashes, const uint16_t *sel, uint32_t n,
                   uint32_t *out_groups);
/*
 * groups_find for rows whose equal keys come one after the other. It hashes nothing, and numbers the groups in their exact order.
 * Until groups_clear, no other function may look keys up.
 */
STATUS groups_find_sorted(Groups *g, const Vector *const *keys, const uint16_t *sel, uint32_t n, uint32_t *out_groups);
/*
 * For parallel workers. After groups_prepare_lending, and while the lender does not change, groups_find on `g` looks keys up in
 * the lender's table and writes nothing to it. `g` owns nothing outside the arena of op's execution, and is not cleared.
 */
STATUS groups_prepare_lending(Groups *lender);
STATUS groups_borrow(Groups *g, Op *op, const Groups *lender);
/* The rows of the selection that made groups, ascending; returns how many. */
uint32_t groups_fresh(const Groups *g, const uint16_t *sel, uint32_t n, uint16_t *out_sel);
/* To be called before rows are added: past `memory_bytes` (or soon, when everything is to spill) no more groups are made. */
void groups_limit(Groups *g, size_t memory_bytes);
/* Where the search for a tag begins. */
static inline uint32_t groups_home(uint32_t tag, uint32_t n_slots)
{
    return (uint32_t)((uint64_t)tag * n_slots >> 32);
}

/* ---- group_cache.c ---- */

/*
 * hash_keys and groups_find in one, and faster where keys are few and short. Not every row is hashed: out_hashes[row] is valid for
 * those that get GROUP_NONE.
 */
STATUS groups_find_keys(Groups *g, const Vector *const *keys, const uint16_t *sel, uint32_t n, uint64_t *out_hashes,
                        uint32_t *out_groups);
void group_cache_clear(Groups *g); /* for groups_clear */

/* ---- key_set.c ---- */

enum { KEY_RUNS_MAX = 64 };

/* Keys in a file, in the order of their hashes. */
typedef struct KeyRun {
    RowStore *rows; /* hash, keys */
    RowReader reader;
    const Chunk *page; /* the last one read; NULL: none */
} KeyRun;

/* Different keys, NULL being equal to NULL: in a hash table, and past the memory given in files that are searched by hash. */
typedef struct KeySet {
    Op *op;
    Budget budget; /* of the table */
    size_t memory_bytes;
    Groups table;
    const ValueType *run_types;
    uint32_t n_keys;
    /* NULL until something is written: */
    KeyRun *runs; /* [KEY_RUNS_MAX], each with at least twice as many keys as the next one */
    uint32_t n_runs;
    struct Sorter *sorter;
    Chunk *chunk; /* keys on their way out of the table */
    const Vector **columns;
    /* Of one call, as long as a vector: */
    uint64_t *hashes;
    uint32_t *groups;
    uint16_t *sel;
    uint64_t *found; /* a bit for each row */
    struct KeyProbe *probes;
} KeySet;

/* For `open` of an operator; `types` live as long as the execution. */
STATUS key_set_open(KeySet *s, Op *op, const ValueType *types, uint32_t n_keys, size_t memory_bytes);
void key_set_clear(KeySet *s); /* no keys, no memory; ready for others */
void key_set_end(KeySet *s);   /* also after a failed open, or none */
/* Adds keys to be looked up later on. */
STATUS key_set_put(KeySet *s, const Vector *const *keys, const uint16_t *sel, uint32_t n);
/* All keys have been put: makes looking them up as cheap as it gets. */
STATUS key_set_settle(KeySet *s);
/* Rows whose keys are not in the set, in the order of the selection; out_sel may be `sel`. */
STATUS key_set_missing(KeySet *s, const Vector *const *keys, const uint16_t *sel, uint32_t n, uint16_t *out_sel,
                       uint32_t *out_n);

/* ---- spread.c ---- */

enum { SPREAD_PARTS = 16 };

/* Rows of one share of the hashes; of two inputs, where an operator has two. */
typedef struct SpreadPart {
    struct SpreadPart *next;
    RowStore *rows[2]; /* NULL: none */
    uint32_t depth;    /* how often its rows have been spread */
} SpreadPart;

typedef struct Spread {
    Op *op;
    const ValueType *types[2];
    uint32_t n_columns[2];
    RowStore *rows[2][SPREAD_PARTS]; /* being written, in one file */
    SpillFile *file;
    uint32_t depth;   /* of the part that the rows come from; 0 = the input */
    uint16_t *order;  /* of one call */
    SpreadPart *todo; /* written, and not taken yet */
} Spread;

/* The types must live as long as the execution. n1 0: one input. */
STATUS spread_open(Spread *s, Op *op, const ValueType *types0, uint32_t n0, const ValueType *types1, uint32_t n1);
void spread_clear(Spread *s); /* forgets all rows */
/* Appends rows of input `side`, each to the part that its hash (by row) names at this depth. */
STATUS spread_add(Spread *s, int side, const Vector *const *columns, const uint64_t *hashes, const uint16_t *sel,
                  uint32_t n);
/* What was added is complete: its parts wait to be taken. */
STATUS spread_close(Spread *s);
/* The caller's, for spread_part_free; NULL = none. Rows added from now on are taken to be of this part. */
SpreadPart *spread_take(Spread *s);
void spread_part_free(const Spread *s, SpreadPart *p); /* NULL is allowed */

/* A vector that looks at numbers in an array, one a row. */
static inline Vector vec_of_i64(const void *values, uint32_t capacity)
{
    return (Vector){.phys = P_I64, .kind = VEC_FLAT, .capacity = capacity, .data = (void *)(uintptr_t)values};
}

#endif
