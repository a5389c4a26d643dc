/*
 * catalog/method/method.h: index methods, their operator classes, and the entries that a row has in an index.
 *
 * Key idea: every index is a B+tree. Under btree a row has one key, in the order of its columns. Under the other methods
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

#include "catalog/catalog.h"
#include "types/opclass/opclass.h"

/* ---- methods (methods.c) ---- */

/* What PostgreSQL's method of the name can do, and so what a definition may ask for. */
typedef struct IndexMethod {
    const char *name;
    Oid oid;
    char options; /* names its storage parameters in ddl/ddl_options.c */
    bool can_order, can_unique, can_multi_col, can_exclude, can_include;
    bool clusterable, index_scan, backward_scan, search_nulls, returnable;
    bool joint;     /* its indexes have a joint section */
    bool is_vector; /* its trees hold lists of codes, and no keys (vectors.h) */
} IndexMethod;

enum { CLASS_OPERATOR_CLASS = 2616 }; /* pg_opclass */

const IndexMethod *index_method(Oid oid); /* NULL: there is none */
const IndexMethod *index_method_named(Str name);
/* Replaces *io_value by the index's integer storage parameter of this name, if it is set. */
STATUS index_option(Ctx *cx, CatView *v, Oid index, const char *name, uint32_t *io_value);

/* ---- operator classes (classes.c) ---- */

/* A row of pg_opclass. */
typedef struct CatOpclass {
    Oid oid; /* 0: there is none */
    Oid method, schema, type;
    bool is_default;
    char name[CAT_NAME_MAX + 1];
} CatOpclass;

STATUS catalog_opclass(Ctx *cx, CatView *v, Oid oid, CatOpclass *out);
/* schema 0: along the search path. */
STATUS catalog_opclass_named(Ctx *cx, CatView *v, Oid method, Oid schema, Str name, CatOpclass *out);
STATUS catalog_opclass_default(Ctx *cx, CatView *v, Oid method, Oid type, CatOpclass *out);
/* Is the type the class's own, or one that the class serves as such? */
bool opclass_accepts(const CatOpclass *opclass, Oid type);
/* The code behind a class of a method other than btree, for values of the type. NULL: there is none. */
const IndexClass *opclass_code(const CatOpclass *opclass, Oid type);
/* The class's row for a function with the indexed value as this argument. NULL: there is none. */
const IndexOperator *index_class_operator(const IndexClass *class, const FnRow *fn, unsigned column_arg);
const IndexOperator *index_class_distance(const IndexClass *class, const FnRow *fn, unsigned column_arg);

/* ---- entries (entries.c) ---- */

enum { KEY_MARK = 0, KEYLESS_MARK = 1, JOINT_SECTION = CAT_INDEX_COLUMNS_MAX, JOINT_LEADS_MAX = 8 };

/* Of an index whose method is not btree. */
typedef struct CatSections {
    const IndexClass *classes[CAT_INDEX_COLUMNS_MAX];
    uint8_t n_leads; /* 0: there is no joint section */
    uint8_t leads[JOINT_LEADS_MAX], joined;
    bool is_vector; /* as of its method: rows have no keys */
    uint32_t lists; /* the option of ivfflat */
} CatSections;

static inline bool index_is_vector(const CatIndex *x)
{
    return x->sections != NULL && x->sections->is_vector;
}

/* Sets x->sections, on `a`, once the types of the keys are known. */
STATUS index_load_sections(Ctx *cx, CatView *v, Arena *a, CatIndex *x);

/* The keys of one row in one index. */
typedef struct CatEntries {
    IndexKeys keys;
    VEC(BTreeBytes) sorted;
    BTreeBytes payload; /* of each of them */
    CatKeyKind kind;
    Arena scratch;
} CatEntries;

void cat_entries_init(CatEntries *e, Budget *budget);
void cat_entries_done(CatEntries *e); /* also of a zeroed one */
/* As catalog_index_key, for an index of any method: e->sorted gets the keys, ascending and each once. */
STATUS catalog_index_entries(Ctx *cx, CatKeys *k, unsigned index, const HeapValue *row, CatEntries *e);
/* The same with e->payload, for a row that has the columns of index_holds_columns. */
STATUS catalog_index_whole_entries(Ctx *cx, CatKeys *k, unsigned index, const HeapValue *row, CatEntries *e);
/* Fills only e->keys, in any order and with repetitions. Not for btree. */
STATUS catalog_index_collect(Ctx *cx, CatKeys *k, unsigned index, const HeapValue *row, CatEntries *e);
/* Is the key among e->sorted? */
bool cat_entries_have(const CatEntries *e, BTreeBytes key);

#endif
