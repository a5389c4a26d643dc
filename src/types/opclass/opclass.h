/*
 * types/opclass/opclass.h: operator classes of the index methods other than btree.
 *
 * Key idea: every such index is an inverted one. A class turns a value into any number of byte strings, its keys, and a
 * condition `column OP query` into a KeyTest: a boolean expression over keys that every row which satisfies the
 * condition passes. The rows that pass are tested against the condition again, unless the class says that the test is
 * exact. A class knows nothing of trees, rows or transactions, and serves gin, gist and spgist alike.
 *
 * A new class is a file with an IndexClass, and a row in catalog/method/classes.c or in the `classes` of an extension.
 *
 * O1  Keys are stored, so they are a function of the value alone, in every later release too.
 * O2  A row that satisfies the condition passes the test, and under an exact test no other row does.
 */
#ifndef RDB_TYPES_OPCLASS_H
#define RDB_TYPES_OPCLASS_H

#include "base/map.h"
#include "types/func.h"

/* ---- the keys of a value (keys.c) ---- */

/* A longer key is stored as its first INDEX_KEY_BYTES bytes and a hash of all of them. Tests allow for that. */
enum { INDEX_KEY_BYTES = 256, INDEX_KEY_STORED_MAX = INDEX_KEY_BYTES + 8 };

typedef struct IndexKeySpan {
    size_t at;
    uint32_t len;
} IndexKeySpan;

/* Collects keys, in any order and with repetitions. It fails as a StrBuf does: bytes.failed. */
typedef struct IndexKeys {
    StrBuf bytes;
    VEC(IndexKeySpan) spans;
    Str head; /* is put before each key; not the class's business */
} IndexKeys;

/* Initialises an empty collection of keys. */
void index_keys_init(IndexKeys *keys, Budget *budget);
/* Removes all keys but keeps the memory. */
void index_keys_reset(IndexKeys *keys);
/* Frees the memory of the collection. */
void index_keys_done(IndexKeys *keys);
/* Adds a copy of `key`. */
void index_keys_add(IndexKeys *keys, Str key);
/* Adds the type_key of a value. */
void index_keys_add_value(IndexKeys *keys, const ValueType *t, const void *value);
/* Shortens the key from offset `at` to the end of the buffer, if it is too long, to INDEX_KEY_BYTES bytes and a
 * hash. */
void index_key_cut(StrBuf *bytes, size_t at);
/* Returns a seeded hash that is the same in every release, and so may be stored in keys. */
uint64_t index_hash(uint64_t seed, Str bytes);

/* ---- tests on the keys of a row (key_test.c) ---- */

typedef enum KeyTestKind {
    KEY_NONE,    /* no row passes */
    KEY_ALL,     /* every row whose value is not NULL */
    KEY_KEYLESS, /* the value is not NULL, and has no keys */
    KEY_EQUAL,   /* it has the key low.bytes */
    KEY_BETWEEN, /* it has a key between low and high that the filter accepts */
    KEY_NOT,     /* the value is not NULL, and the one part fails */
    KEY_AND,
    KEY_OR,
    KEY_AT_LEAST /* `least` of the parts hold */
} KeyTestKind;

/* One end of a range of keys. It stands for all keys that begin with its bytes, so an empty one is no limit. */
typedef struct KeyBound {
    Str bytes;
    bool exclusive;
} KeyBound;

/* Sees a key in its stored form. */
typedef bool KeyFilter(const void *arg, Str key);
/*
 * For a key that the filter has rejected: writes up to INDEX_KEY_BYTES before which it accepts no later key, and
 * returns their number. 0: it accepts no later key at all.
 */
typedef size_t KeySkip(const void *arg, Str key, char *out_next);

typedef struct KeyTest {
    KeyTestKind kind;
    bool loose; /* rows may pass that the test as it was asked for would not let through */
    KeyBound low, high;
    KeyFilter *filter; /* NULL accepts all */
    KeySkip *skip;     /* NULL: the whole range is read */
    const void *filter_arg;
    uint32_t least, n_parts;
    struct KeyTest *parts, *next; /* a test is a part of at most one other */
} KeyTest;

/* The search for one condition. */
typedef struct IndexSearch {
    FnCtx *fx;               /* tests, and whatever they point to, live in fx->arena */
    const ValueType *column; /* the type of the indexed values */
    int strategy;            /* of the IndexOperator, or an IndexComparison */
    const ValueType *query_type;
    const void *query;       /* the other operand, a physical value that is not NULL; it outlives the test */
    double least_similarity; /* above 0 only in a search for one of the class's `distances` */
    double distance;         /* the third argument of a function with the strategy BOX_NEAR */
    bool is_recorded;        /* a SERIALIZABLE transaction counts all keys of the test's ranges as read */
    bool exact;              /* the class sets it if its test, loose parts aside, decides the condition */
    bool failed;             /* memory ran out */
    KeyTest spare;           /* what constructors then return */
} IndexSearch;

/* Makes a test of a kind without operands, or an empty AND (all rows pass) or OR (none pass). Like all the constructors
 * below, which also copy their keys, it never returns NULL: lack of memory sets s->failed. */
KeyTest *key_test(IndexSearch *s, KeyTestKind kind);
/* Makes a test that passes the rows that have this key. It is lossy (`loose`) if the key is too long to be stored
 * whole. */
KeyTest *key_equal(IndexSearch *s, Str key);
/* Makes a test that passes the rows that have the type_key of `value`, as index_keys_add_value adds it. */
KeyTest *key_equal_value(IndexSearch *s, const ValueType *t, const void *value);
/* Makes a test that passes the rows that have a key beginning with `prefix`. */
KeyTest *key_prefix(IndexSearch *s, Str prefix);
/* Makes a test that passes the rows that have a key between the bounds which `filter`, if not NULL, accepts. */
KeyTest *key_between(IndexSearch *s, KeyBound low, KeyBound high, KeyFilter *filter, const void *filter_arg);
/* Makes a test that passes if at least `least` of its parts do. key_add adds the parts. */
KeyTest *key_at_least(IndexSearch *s, uint32_t least);
/* Makes the negation of a complete test. The negation of a lossy test is a lossy KEY_ALL. */
KeyTest *key_not(IndexSearch *s, KeyTest *part);
/* Adds a part, which is complete, to an AND, OR or AT_LEAST. Returns `whole`. */
KeyTest *key_add(KeyTest *whole, KeyTest *part);
/* Marks a complete test as lossy, so that its rows are rechecked, and returns it. */
KeyTest *key_loose(KeyTest *test);
/* Simplifies a complete test and returns the result. For example, an AND of one part becomes that part. */
KeyTest *key_settle(KeyTest *test);

/* ---- classes ---- */

enum { METHOD_GIST = 783, METHOD_GIN = 2742, METHOD_BRIN = 3580, METHOD_SPGIST = 4000 }; /* in pg_am */

/* An operator is known by its function, so that its commutator is a row of its own. */
typedef struct IndexOperator {
    const char *src;    /* pg_proc.prosrc */
    uint8_t column_arg; /* which operand the indexed value is: 0 or 1 */
    int strategy;       /* any number that is not negative */
} IndexOperator;

/* The strategies of `column OP query` for the operators of the type's btree family. */
typedef enum IndexComparison { INDEX_LT = -5, INDEX_LE, INDEX_EQ, INDEX_GE, INDEX_GT } IndexComparison;

typedef struct IndexClass {
    /* Adds the keys of a physical value that is not NULL. fx->arena is scratch. */
    Status (*keys)(FnCtx *fx, const ValueType *t, const void *value, IndexKeys *out_keys);
    /* Makes the test for a condition; KEY_ALL where the keys do not help. */
    Status (*search)(IndexSearch *s, KeyTest **out_test);
    const IndexOperator *operators;
    uint32_t n_operators;
    bool one_key;  /* no value has more than one key */
    bool compares; /* the one key is the value's type_key: search is also asked for each IndexComparison */
    /* The operators by whose results, from the least on, an index can give the rows (exec/nearest/README.md). */
    const IndexOperator *distances;
    uint32_t n_distances;
    const char *negated_distance; /* if its distance can be negative: the prosrc of its negation; otherwise NULL */
    /* If its keys are bounding boxes (box_keys.h).
     * NULL: the distance is 1 less a similarity, and `search` finds the values of s->least_similarity. */
    const struct BoxClass *boxes;
} IndexClass;

/* Of any type that has a type_key: hash, brin, and the scalar classes of gin and gist. */
extern const IndexClass INDEX_CLASS_SCALAR;
extern const IndexClass INDEX_CLASS_ARRAY, INDEX_CLASS_JSONB, INDEX_CLASS_JSONB_PATH, INDEX_CLASS_TSVECTOR,
    INDEX_CLASS_TSQUERY, INDEX_CLASS_RANGE, INDEX_CLASS_INET, INDEX_CLASS_POINT, INDEX_CLASS_BOX, INDEX_CLASS_TEXT;

/* Adds the value's type_key as its only key. This is `keys` of INDEX_CLASS_SCALAR, for a class that `compares` and has
 * further operators. */
STATUS scalar_class_keys(FnCtx *fx, const ValueType *t, const void *value, IndexKeys *out_keys);
/* Makes the test for a strategy that is an IndexComparison. This is `search` of INDEX_CLASS_SCALAR. */
STATUS scalar_class_search(IndexSearch *s, KeyTest **out_test);

/* Returns the strategy of the class for `function(column, query)`, which it must support. A class that delegates a
 * search to another uses it. */
static inline int index_class_strategy(const IndexClass *class, const char *function)
{
    const IndexOperator *op = class->operators;
    while (strcmp(op->src, function) != 0 || op->column_arg != 0) {
        op++;
        ASSERT(op < class->operators + class->n_operators);
    }
    return op->strategy;
}

typedef enum OptionType { OPTION_BOOL, OPTION_INT, OPTION_REAL, OPTION_CLEANUP, OPTION_CHECK, OPTION_TEXT } OptionType;

/* An option that an index definition may set. A list ends with one that has no name. */
typedef struct IndexOption {
    const char *name; /* a pattern of FNM_EXTMATCH */
    OptionType type;
    double min, max;
} IndexOption;
#define INDEX_OPTIONS(...) ((const IndexOption[]){__VA_ARGS__, {0}})
extern const IndexOption SIGNATURE_OPTIONS[]; /* siglen, of the classes that have signatures in PostgreSQL */

#endif
