/*
 * catalog/method/method.h: index methods, their operator classes, and the entries that a row has in an index.
 *
 * Key idea: every index is a B+tree. Under btree a row has one key, in the order of its columns. In an inverted index
 * each column has an IndexClass (types/opclass/opclass.h) and a section of the tree, and a row has any number of keys:
 *
 *     section, KEY_MARK, a key of the class     for each key of the column's value
 *     section, KEYLESS_MARK                     for a value without keys; NULL has no entry
 *
 * The section is the number of the column. A gist index may also have a joint section, in which the keys of its scalar
 * columns stand between the section and the mark of another column. It finds the bookings of one room at one time without
 * reading those of other rooms or other times.
 */
#ifndef RDB_CATALOG_METHOD_H
#define RDB_CATALOG_METHOD_H

#include "access/copy/tid_map.h"
#include "catalog/catalog.h"
#include "types/opclass/opclass.h"

/* ---- methods (methods.c) ---- */

struct Build;    /* exec/write/build.h */
struct Writer;   /* exec/write/writer.h */
struct Measured; /* exec/nearest/nearest.h */
struct SessionSettings;
typedef struct CatEntries CatEntries;

/* keys->rel->indexes[index], as one thread uses it. */
typedef struct IndexUse {
    Txn *txn;
    CatKeys *keys;
    unsigned index;
    TxnTable *table; /* this and `tree` are the new storage of a repair; NULL: that of the relation */
    BTree *tree;
} IndexUse;

typedef struct IndexVacuum {
    bool is_thorough;          /* false: only where a sample finds many dead entries */
    Status (*poll)(void *arg); /* called between steps; a failure ends the work */
    void *arg;
} IndexVacuum;

/* The searches by distance that an index serves. Each includes those before it. */
typedef enum IndexSearches {
    SEARCHES_NEAREST,    /* ORDER BY distance with LIMIT */
    SEARCHES_SIMILARITY, /* descending orders too: it finds the rows whose distance is NULL or NaN */
    SEARCHES_RADIUS      /* exact searches without LIMIT too */
} IndexSearches;

/*
 * The callbacks of one or more index access methods. Rows are as for catalog_index_key, and are in the table already.
 */
typedef struct IndexOps {
    Status (*check)(Ctx *cx, const CatIndex *x); /* refuses a definition; may be NULL */
    /* CatIndex.has_payloads of storage that is created now; NULL: false. */
    bool (*gets_payloads)(const Catalog *c, unsigned n_included);
    Status (*build)(struct Build *b); /* under CONCURRENTLY, writers insert meanwhile */
    Status (*insert)(struct Writer *w, unsigned index, const HeapValue *const *rows, const Tid *tids, uint32_t n);
    Status (*copy)(Ctx *cx, const CatIndex *x, BTree *from, TidMap *moved, BTree *to); /* as tree_copy */

    /* As catalog_index_entries. Purge, check and repair work by these keys. NULL: the next three do their work. */
    Status (*row_keys)(Ctx *cx, CatKeys *k, unsigned index, const HeapValue *row, CatEntries *e);
    Status (*vacuum)(Ctx *cx, Txn *txn, const CatRelation *rel, unsigned index, const IndexVacuum *how);
    /* Counts the visible rows that must have an entry, and those of them that lack it. ST_INDEX_CORRUPTED. */
    Status (*verify)(Ctx *cx, IndexUse use, uint64_t *out_rows, uint64_t *out_lacking);
    Status (*refill)(Ctx *cx, IndexUse use, const HeapValue *const *rows, const Tid *tids, uint32_t n);

    /* Adds the rows up to m->bound, which falls meanwhile. ST_END, or a bound that stays infinite: the index cannot. */
    Status (*search_ordered)(struct Measured *m);
    void (*search_free)(void *searcher);          /* a Measured.searcher that is not NULL */
    bool is_approximate;                          /* a search may miss rows, unless Measured.is_exact */
    IndexSearches (*searches)(const CatIndex *x); /* NULL: SEARCHES_NEAREST */
    /* For SEARCHES_RADIUS: the share of the table's rows that a search measures. `query` is a physical value. */
    Status (*estimate)(Ctx *cx, const CatIndex *x, const void *query, double radius, double *out_share);
} IndexOps;

/*
 * An index access method. It has the abilities of PostgreSQL's method of that name, which limit what DDL may ask for.
 */
struct IndexMethod {
    const char *name;
    Oid oid;
    const IndexOps *ops;
    const IndexOption *options; /* its storage parameters */
    bool can_order, can_unique, can_multi_col, can_exclude, can_include;
    bool clusterable, index_scan, backward_scan, search_nulls, returnable;
    bool joint;              /* its indexes have a joint section */
    unsigned effort_setting; /* if it is approximate: the SettingId of the integer that trades time for recall */
};

enum { CLASS_OPERATOR_CLASS = 2616 }; /* pg_opclass */

/* Returns the index access method with this OID, or NULL if there is none. */
const IndexMethod *index_method(const Catalog *c, Oid oid);
/* Returns, for each approximate method, the session's value of the setting that trades time for recall. */
IndexEfforts index_efforts(const Catalog *c, const struct SessionSettings *settings);
/* Returns the index's integer storage parameter `name`, or `if_unset`. The index must not be a btree index. */
uint32_t index_option(const CatIndex *x, const char *name, uint32_t if_unset);
/*
 * Returns whether an index of the table has an IndexOps.vacuum. Such a table frees its empty pages only after that has
 * run, since dead entries would otherwise point to the rows that reuse the pages.
 */
bool indexes_need_vacuum(const CatRelation *rel);

/* ---- operator classes (classes.c) ---- */

/* A row of pg_opclass. */
typedef struct CatOpclass {
    Oid oid; /* 0: there is none */
    Oid method, schema, type;
    bool is_default;
    char name[CAT_NAME_MAX + 1];
} CatOpclass;

/* Reads the operator class with this OID. out->oid is 0 if there is none. */
STATUS catalog_opclass(Ctx *cx, CatView *v, Oid oid, CatOpclass *out);
/*
 * Finds an operator class of the method by name, in `schema` or, if that is 0, along the search path. out->oid is 0 if
 * there is none.
 */
STATUS catalog_opclass_named(Ctx *cx, CatView *v, Oid method, Oid schema, Str name, CatOpclass *out);
/* Finds the method's default operator class that fits the type best. out->oid is 0 if there is none. */
STATUS catalog_opclass_default(Ctx *cx, CatView *v, Oid method, Oid type, CatOpclass *out);
/*
 * Returns whether the class can index the type: it is the class's own type, or is served as that type without a
 * conversion, as by an implicit binary cast.
 */
bool opclass_accepts(const CatOpclass *opclass, Oid type);
/* Returns the implementation of a class for values of the type, or NULL. The class's method must not be btree. */
const IndexClass *opclass_code(const CatOpclass *opclass, Oid type);
/* Returns the class's search operator that calls `fn` with the indexed value as argument `column_arg`, or NULL. */
const IndexOperator *index_class_operator(const IndexClass *class, const FnRow *fn, unsigned column_arg);
/* Returns the class's ordering operator that calls `fn` with the indexed value as argument `column_arg`, or NULL. */
const IndexOperator *index_class_distance(const IndexClass *class, const FnRow *fn, unsigned column_arg);

/* ---- entries (entries.c) ---- */

enum { KEY_MARK = 0, KEYLESS_MARK = 1, JOINT_SECTION = CAT_INDEX_COLUMNS_MAX, JOINT_LEADS_MAX = 8 };

/* The operator classes and options of an index whose method is not btree. */
typedef struct CatSections {
    const IndexClass *classes[CAT_INDEX_COLUMNS_MAX];
    uint8_t n_leads; /* 0: there is no joint section */
    uint8_t leads[JOINT_LEADS_MAX], joined;
    uint8_t method_number; /* in the order of catalog_add_methods */
    char **options;        /* each is name=value; ends with NULL */
} CatSections;

/*
 * Sets x->ops and x->sections while an index is loaded, once the types of its keys are known. It allocates from `a`.
 * `options` is pg_class.reloptions.
 */
STATUS index_load_method(Ctx *cx, CatView *v, Arena *a, const HeapValue *options, CatIndex *x);

/* The keys of one row in one index. */
struct CatEntries {
    IndexKeys keys;
    VEC(BTreeBytes) sorted;
    BTreeBytes payload; /* of each of them */
    CatKeyKind kind;
    Arena scratch;
};

/* Initializes an empty set of keys. */
void cat_entries_init(CatEntries *e, Budget *budget);
/* Frees the set's memory. A zeroed set is allowed. */
void cat_entries_done(CatEntries *e);
/*
 * Computes the keys that a row has in an index of any method, and puts them in e->sorted, ascending and without
 * duplicates. A method without IndexOps.row_keys gives none. The arguments are those of catalog_index_key.
 */
STATUS catalog_index_entries(Ctx *cx, CatKeys *k, unsigned index, const HeapValue *row, CatEntries *e);
/* Implements IndexOps.row_keys for btree: adds the row's one key to e->sorted, unless the index leaves the row out. */
STATUS btree_row_keys(Ctx *cx, CatKeys *k, unsigned index, const HeapValue *row, CatEntries *e);
/* Implements IndexOps.row_keys for inverted indexes: puts the row's keys in e->sorted, ascending and distinct. */
STATUS inverted_row_keys(Ctx *cx, CatKeys *k, unsigned index, const HeapValue *row, CatEntries *e);
/*
 * Computes the keys as catalog_index_entries does, and e->payload too. The row must have the columns that
 * index_holds_columns names.
 */
STATUS catalog_index_whole_entries(Ctx *cx, CatKeys *k, unsigned index, const HeapValue *row, CatEntries *e);
/* Computes a row's keys in an index that is not btree. It fills only e->keys, in any order and with duplicates. */
STATUS catalog_index_collect(Ctx *cx, CatKeys *k, unsigned index, const HeapValue *row, CatEntries *e);
/* Returns whether the key is in e->sorted. */
bool cat_entries_have(const CatEntries *e, BTreeBytes key);

#endif
