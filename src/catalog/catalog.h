/*
 * catalog/catalog.h: what exists in the databases: schemas, tables, columns, indexes, constraints, types, roles.
 *
 * Key idea: the catalogs are ordinary tables with ordinary indexes, with PostgreSQL's names, columns and OIDs. One set
 * belongs to each database, some tables are shared by all. Whoever needs a relation gets an immutable object made from
 * their rows; committed ones are cached engine-wide, found without a lock.
 *
 * Terms
 *   view      what one transaction sees of the catalogs of one database: newest committed + own changes (CatView)
 *   relation  a table, index or system view as an immutable, reference-counted object (CatRelation)
 *   attnum    number of a column as SQL knows it, from 1; its physical number is its place in a HeapLayout
 *
 * Reading is by a snapshot of now, not by the statement's (txn_fresh_begin). So a name means what it means now; that it goes
 * on meaning it is assured by a table lock, taken by catalog_open, which looks again after it has waited.
 *
 * Threads: a Catalog may be used by all threads, a CatView by one at a time. Functions take no lock that outlives them but
 * those they say.
 */
#ifndef RDB_CATALOG_CATALOG_H
#define RDB_CATALOG_CATALOG_H

#include "access/btree/btree.h"
#include "access/heap/heap.h"
#include "base/ctx.h"
#include "base/map.h"
#include "catalog/facts.h"
#include "expr/eval.h"
#include "txn/txn.h"
#include "types/func.h"
#include "types/registry.h"

typedef struct Catalog Catalog;
typedef struct CatView CatView;

enum { CAT_NAME_MAX = 63 }; /* bytes of a name */
enum { CAT_INDEX_COLUMNS_MAX = 32 };
enum { OID_ADMIN = 10, OID_PG_CATALOG = 11, OID_INFORMATION_SCHEMA_MIN = 13000, OID_PUBLIC = 2200 };
enum { OID_TEMPLATE1 = 1, OID_POSTGRES_DB = 5 };
enum { OID_PG_DEFAULT = 1663, OID_PG_GLOBAL = 1664 };
enum { METHOD_HEAP = 2 };

/* ---- the engine's catalog ---- */

/*
 * The Catalog is made before txn_open, because the transaction system needs its hooks for purge, and attached afterwards:
 *     catalog_new; catalog_hooks -> txn_open; catalog_bootstrap (fresh directory) or nothing; catalog_open; txn_sweep
 */
STATUS catalog_new(Budget *budget, Vfs *vfs, Error *err, Catalog **out_catalog);
typedef struct IndexMethod IndexMethod; /* method/method.h */
/* Before txn_open. The list ends with a row that has no name, and may be NULL. */
void catalog_add_methods(Catalog *c, const IndexMethod *list);
/* After txn_close, before which no view and no relation may be left (it closes the catalog through its hooks). NULL is allowed. */
void catalog_free(Catalog *c);
TxnHooks catalog_hooks(Catalog *c);

/* Is there a catalog in this directory? (The root file is written last, so a half bootstrapped directory has none.) */
STATUS catalog_exists(Catalog *c, Error *err, bool *out_exists);
/* Of an existing one, before anything is touched: 0A000 when a later version of the program wrote it. */
STATUS catalog_check_format(Ctx *cx, Catalog *c);
/*
 * Creates all catalog tables, indexes and rows, but for those of template1, in one transaction, waits for its
 * durability and then writes the root file. `admin` is the name of the superuser (OID 10), `locale` that of the databases.
 * For `has_postgres_regex` see objects/collation.h.
 */
STATUS catalog_bootstrap(Ctx *cx, Catalog *c, TxnSystem *ts, const char *admin, const char *locale,
                         bool has_postgres_regex);
/*
 * Upgrades a catalog that an earlier version wrote (upgrade/upgrade.h). ST_FILE_NOT_FOUND: nothing was bootstrapped.
 * ST_CORRUPTED, ST_FEATURE_NOT_SUPPORTED (a later format).
 */
STATUS catalog_open(Ctx *cx, Catalog *c, TxnSystem *ts);
TxnSystem *catalog_txns(Catalog *c);

/* ---- views ---- */

/* Is told of each row of a catalog before a view inserts, updates or deletes it. */
typedef struct CatObserver {
    Status (*written)(struct CatObserver *self, Ctx *cx, CatTableNo table, const HeapValue *row, bool inserted);
} CatObserver;

/*
 * The state of one transaction towards the catalogs. A session keeps one for its database and begins it with each transaction.
 * Every transaction that had a view ends through catalog_commit or catalog_abort.
 */
struct CatView {
    Catalog *catalog;
    struct CatDatabase *db;
    Txn *txn;
    Oid database;
    Oid role;                   /* owner of what is created */
    U64Map changed;             /* private: hashes of cache keys that this transaction has changed */
    U64Map local;               /* private: entries made from own, uncommitted rows, by hash */
    U64Map new_labels;          /* private: OIDs of enum labels that this transaction has added */
    U64Map dropped_columns;     /* private: those that this transaction has dropped, by cat_column_key */
    struct CatEntry *last_enum; /* private: what catalog_enum_labels answered last, */
    uint64_t last_enum_seq;     /* and its bucket's number then */
    struct CatEntry *search;    /* private: what catalog_search_objects answered last, */
    U64Map former_search;       /* and before that in this transaction, by address */
    unsigned fresh;             /* private: depth of reads that share one snapshot */
    const Oid *path; /* search path: schemas in order, pg_catalog included where it stands; the caller's memory */
    unsigned n_path;
    Oid temp;                      /* the session's schema of temporary objects, also known as pg_temp; 0 = none yet */
    bool temp_named, temp_default; /* the search path names it; it does so first: what is made goes there */
    bool used_temp; /* the transaction has opened a temporary relation, or changed a temporary type or the schema */
    struct LargeObjects *large_objects; /* private: the descriptors that this transaction has opened */
    uint64_t regclass_reads; /* counts the names that were read as values of regclass */
    CatObserver *observer;   /* NULL = none */
    Oid creating_extension;  /* whose script runs: new objects become its members (extension/members.h); 0 = none */
    struct OidTape *oid_tape; /* records or replays the OIDs of a definition (shard/oid_tape.h); NULL = neither */
    const struct Lender *lender; /* set while a restore runs (rights/loan.h) */
    Oid former_owner; /* the author of the running routine, if that has another owner now (rights/authorship.h) */
    struct CatReadSet *reads;  /* where look-ups are recorded (read_set.h); NULL = nowhere */
    bool has_untracked_change; /* V2 in read_set.h; cleared by catalog_view_begin */
    uint32_t owner;            /* the group of a placed database (shard/database_owner.h); 0 = it is common */
    uint64_t owner_version;    /* private: of the cache key from which `owner` was read; 0 = none */
};

/* ST_INVALID_CATALOG_NAME when there is no such database. */
STATUS catalog_view_init(Ctx *cx, Catalog *c, Oid database, Oid role, CatView *out_view);
void catalog_view_done(CatView *v); /* no transaction in it */
void catalog_view_begin(CatView *v, Txn *t);
/*
 * txn_commit, with the cache told before and after so that nobody sees an old entry once the locks are free. On failure the
 * transaction lives: catalog_abort.
 */
STATUS catalog_commit(Ctx *cx, CatView *v, Lsn *out_gate);
Status catalog_abort(Ctx *cx, CatView *v);
/* After txn_rollback_to: forgets what was made from rows that are gone. */
void catalog_rolled_back(CatView *v);

/* ---- rows ---- */

/*
 * A row of a catalog table is an array of HeapValue, one a column, in the order of the definition (pg_class_relname is the
 * subscript). Strings read live in cx->arena. Writing keeps all indexes, checks unique ones (23505 naming the index) and the
 * columns' NOT NULL (ASSERT), and makes the change visible to the view's next read.
 */
typedef struct CatRow {
    Tid tid;
    HeapValue *values;
} CatRow;
typedef struct CatRowSet {
    CatRow *rows;
    uint32_t n;
} CatRowSet;

/* Rows whose first n_keys index columns equal `keys`, in index order; all rows of the index with 0. */
STATUS cat_find(Ctx *cx, CatView *v, CatIndexNo index, const HeapValue *keys, unsigned n_keys, CatRowSet *out_rows);
/* Backward from `keys`, up to `limit` rows that have the first of the keys. With a limit of 0 it is cat_find. */
STATUS cat_find_last(Ctx *cx, CatView *v, CatIndexNo index, const HeapValue *keys, unsigned n_keys, uint32_t limit,
                     CatRowSet *out_rows);
/* The only such row; *out_row.values NULL when there is none. */
STATUS cat_find_one(Ctx *cx, CatView *v, CatIndexNo index, const HeapValue *keys, unsigned n_keys, CatRow *out_row);
/* Every row, in no order; what fn allocates from cx->arena is freed after it. fn may change the table. */
STATUS cat_scan(Ctx *cx, CatView *v, CatTableNo table, Status (*fn)(void *arg, Ctx *cx, const CatRow *row), void *arg);
STATUS cat_insert(Ctx *cx, CatView *v, CatTableNo table, const HeapValue *values);
/* `row` as read in this transaction; `values` the whole new row. Changed meanwhile by another: 40001 "tuple concurrently updated". */
STATUS cat_update(Ctx *cx, CatView *v, CatTableNo table, const CatRow *row, const HeapValue *values);
/* The same for a row that differs in some columns. */
typedef struct CatSet {
    unsigned column;
    HeapValue value;
} CatSet;
STATUS cat_set(Ctx *cx, CatView *v, CatTableNo table, const CatRow *row, const CatSet *sets, unsigned n);
STATUS cat_delete(Ctx *cx, CatView *v, CatTableNo table, const CatRow *row);

static inline HeapValue cat_oid(Oid oid)
{
    return (HeapValue){.u64 = oid, .state = HEAP_PRESENT};
}
static inline HeapValue cat_int4(int32_t i)
{
    return (HeapValue){.u64 = (uint32_t)i, .state = HEAP_PRESENT};
}
static inline HeapValue cat_int2(int16_t i)
{
    return (HeapValue){.u64 = (uint16_t)i, .state = HEAP_PRESENT};
}
static inline HeapValue cat_bool(bool b)
{
    return (HeapValue){.u64 = b, .state = HEAP_PRESENT};
}
static inline HeapValue cat_char(char c)
{
    return (HeapValue){.u64 = (uint8_t)c, .state = HEAP_PRESENT};
}
static inline HeapValue cat_float4(float f)
{
    HeapValue v = {.u64 = 0, .state = HEAP_PRESENT};
    v.f32 = f;
    return v;
}
static inline HeapValue cat_str(Str s)
{
    return heap_string(s.p, (uint32_t)s.len);
}
static inline HeapValue cat_text(const char *s)
{
    return heap_string(s, (uint32_t)strlen(s));
}
static inline Str cat_get_str(const HeapValue *v)
{
    return (Str){heap_view_ptr(&v->view), v->view.len};
}
static inline Oid cat_get_oid(const HeapValue *v)
{
    return (Oid)v->u32;
}

/* The next OID, never given before: persistent, survives a crash, is not rolled back. 54000 after 2^30, where those of enums begin. */
STATUS catalog_new_oid(Ctx *cx, Catalog *c, Oid *out_oid);

/* ---- index keys ---- */

/*
 * Key of an index row: for each column a byte and, when it is not NULL, the memcmp key of its type (type_key), complemented
 * for DESC. The byte is 1 for a value, 0 for NULL under NULLS FIRST, 2 for NULL under NULLS LAST; so memcmp order of keys is the
 * index's order. Version: KEY_VERSION of types/func.h. With `narrow_bytes`: see narrow_key.h.
 */
typedef struct CatKeyColumn {
    ValueType type;
    int16_t attnum;    /* 0 = an expression */
    uint16_t physical; /* place in the row, when attnum is not 0 */
    bool desc;
    bool nulls_first;
    uint8_t narrow_bytes; /* of the integers that the tree was built for, if the column is wider now; otherwise 0 */
    Oid opclass;
} CatKeyColumn;
void cat_key_append(const CatKeyColumn *c, const HeapValue *value, StrBuf *out); /* fails only as a StrBuf does */

/*
 * What an index computes of a row: keys that are not columns, and whether the row is in it at all. Over the table's columns: ColumnId i is
 * attribute i + 1. Immutable expressions only, see index_key.c.
 */
typedef struct CatComputed {
    const Expr **keys;                                  /* [n_keys]; NULL where the key is a column */
    const Expr *predicate;                              /* NULL = all rows are in the index */
    const ExprProgram *key_program, *predicate_program; /* NULL = there is nothing to compute */
    uint16_t *inputs;                                   /* attributes that they read, from 0, ascending */
    uint16_t n_inputs;
    const struct TsLookup *search; /* the objects of text search that they name; NULL = none of users */
    const struct ByteEncoding *encoding; /* of the database; NULL = UTF8 */
} CatComputed;

/* ---- relations ---- */

typedef struct CatColumn {
    char *name;
    Oid type;
    int32_t typmod;
    Oid collation;
    int16_t attnum;
    uint16_t physical;
    bool not_null;
    bool dropped;
    bool is_local;     /* the table defines it itself, whether or not it also inherits it */
    int16_t inherited; /* from so many parents */
    char identity;        /* '\0', 'a', 'd' */
    char generated;       /* '\0', 's' */
    char *default_text;   /* SQL expression, NULL = none */
    ValueType value_type; /* P_STR for a type that we know by name only (in catalogs; such columns are NULL) */
} CatColumn;

enum { INDEX_METHODS_MAX = 12 };
/* The value of each method's effort_setting, by CatSections.method_number. */
typedef struct IndexEfforts {
    uint16_t by_method[INDEX_METHODS_MAX];
} IndexEfforts;

typedef struct CatIndex {
    Oid oid;
    char *name;
    BTree *tree;
    BTreeRef ref;
    Ts valid_from; /* reads under older snapshots ignore the index; TS_NONE = always valid */
    bool unique;
    bool primary;
    bool valid;  /* it has every row: readers may use it (index_state.h) */
    bool ready;  /* writers add entries to it */
    Oid copy_of; /* of an invalid index: a valid one with the same keys and uniqueness; 0 = none */
    Oid parent;  /* of an index of a partition: the partitioned index that it is a part of; 0 = none */
    int32_t stale_icu; /* the other release of ICU that made its keys: it must be rebuilt (collation.h); 0 = none */
    bool nulls_not_distinct;
    bool clustered;     /* CLUSTER sorts by it */
    bool has_payloads;  /* of a btree: its entries hold the INCLUDE columns (method/covering.h) */
    bool replica_identity; /* REPLICA IDENTITY USING INDEX names it */
    bool is_temporal;      /* of a key WITHOUT OVERLAPS. It has `exclusion`, and is `unique` only in pg_index. */
    uint16_t n_keys;    /* key columns */
    uint16_t n_columns; /* with INCLUDE ones */
    CatKeyColumn *columns;
    bool immediate;        /* unique at every moment; false: at the end of the statement, or at COMMIT */
    char *expressions;     /* SQL, separated by ", "; NULL = none */
    char *predicate;       /* SQL; NULL = not partial */
    CatComputed *computed; /* NULL: all rows, by columns */
    Oid method;
    const struct IndexOps *ops;
    const struct CatSections *sections; /* NULL under btree; otherwise keys are not the columns in order (method/method.h) */
    const OperRow **exclusion;          /* [n_keys]: no two rows may satisfy all of these; NULL = no such constraint */
} CatIndex;

/* The triggers of a foreign key (trigger.h). */
typedef enum CatFkTrigger {
    CAT_FK_ON_DELETE,
    CAT_FK_ON_UPDATE,
    CAT_FK_CHECK_INSERT,
    CAT_FK_CHECK_UPDATE,
    CAT_FK_TRIGGERS
} CatFkTrigger;

typedef struct CatConstraint {
    Oid oid;
    char *name;
    char type; /* p, u, c, f */
    bool deferrable, deferred, validated, no_inherit;
    bool not_enforced, has_period; /* objects/constraint.h */
    bool is_local;     /* as of a column */
    int16_t inherited;
    Oid parent;                    /* of a key or foreign key: that of a partitioned table which it is a part of */
    bool for_referenced_partition; /* that part of a foreign key which acts for one referenced partition; it checks nothing */
    Oid index;
    Oid ref_table;
    uint16_t n_keys;
    int16_t *keys;
    uint16_t n_ref_keys;
    int16_t *ref_keys;
    /* Of a foreign key, PostgreSQL's letters: a NO ACTION, r RESTRICT, c CASCADE, n SET NULL, d SET DEFAULT; s MATCH SIMPLE, f FULL. */
    char on_update, on_delete, match;
    char enabled[CAT_FK_TRIGGERS]; /* pg_trigger.tgenabled */
    uint16_t n_reset_keys;         /* ON DELETE SET ... (columns); 0 = all */
    int16_t *reset_keys;
    char *text; /* CHECK's SQL expression */
} CatConstraint;

/* A foreign key of some table that references this one. */
typedef struct CatReference {
    Oid constraint;
    Oid table;
} CatReference;

/* A sequence's definition; pg_sequence. */
typedef struct CatSequence {
    Oid type; /* int2, int4, int8: what bounds it */
    int64_t start, increment, max, min, cache;
    bool cycle;
    struct SequenceState *state; /* private */
} CatSequence;

/* For which operations a relation has enabled triggers of users: each field is a set of TRIGGER_INSERT etc. (trigger.h). */
typedef struct CatTriggerEvents {
    uint8_t before_row, after_row, instead, before_statement, after_statement;
    uint8_t transition; /* a trigger has transition tables */
} CatTriggerEvents;

typedef struct CatEntry CatEntry;
typedef struct CatRelation {
    CatEntry *entry; /* private */
    Oid oid;
    Oid schema;
    Oid owner;
    Oid row_type;
    char *name;
    char kind;        /* r, i, v, S; m: a materialized view, which is a table whose rows a query makes */
    char persistence; /* p, u, t */
    bool shared;
    bool has_acl;        /* its owner may have taken privileges from himself */
    uint64_t version;    /* changes with every change of the relation; for plans */
    uint32_t stat_pages; /* what ANALYZE found; */
    float stat_rows;     /* -1 = it has not looked yet */
    uint16_t n_columns;  /* user columns, dropped ones included; columns[attnum - 1] */
    CatColumn *columns;
    uint16_t n_indexes;
    CatIndex *indexes; /* oldest tree first */
    uint16_t n_constraints;
    CatConstraint *constraints;
    uint16_t n_references;
    CatReference *references;
    bool has_foreign_key; /* one of the constraints is one */
    /* Inheritance and partitions (partition/partition.h): */
    bool is_partition;
    uint32_t n_parents, n_children;
    Oid *parents, *children;
    const struct CatPartitioning *partitioning; /* NULL: it is not partitioned */
    const struct CatPlacement *placement;       /* NULL: neither distributed nor a reference table (shard/placement.h) */
    uint16_t n_triggers;
    const struct CatTrigger *triggers; /* of users, by name (trigger.h) */
    CatTriggerEvents fires;
    uint32_t n_rules;
    const struct CatRule *rules; /* for INSERT, UPDATE and DELETE, by name (objects/rule.h) */
    bool row_security, force_row_security;
    uint16_t n_policies;
    const struct CatPolicy *policies; /* by name (policy.h); loaded only with row_security */
    char replica_identity;            /* IDENTITY_... (publication.h) */
    const struct CatPublishing *publishing; /* NULL: no publication has it */
    /* Tables: */
    ObjectRef object;
    TxnTable *table;
    HeapShape shape;
    Ts filled_at; /* older snapshots would miss rows or values (define/filled.h); TS_NONE = none would */
    /* Indexes: the table. */
    Oid index_of;
    bool security_barrier; /* of a view: conditions from outside must not see rows that it leaves out */
    bool security_invoker; /* of a view: what it reads is asked of who reads it, not of its owner */
    char check_option;     /* of a view: '\0', 'l' LOCAL, 'c' CASCADED */
    bool populated;        /* of a materialized view: its query has been run */
    const char *view_text; /* of a view: its query (bind/stored/query_text.h), and what a sequence shows as a table */
    const CatSequence *sequence; /* of a sequence */
} CatRelation;

/* CatRelation.kind for a pg_class.relkind: partitioned tables and indexes are tables and indexes that stay empty. */
static inline char cat_plain_kind(char relkind)
{
    return relkind == 'p' ? 'r' : relkind == 'I' ? 'i' : relkind;
}

/* Does it have rows of its own that a query may read? */
static inline bool cat_is_table(const CatRelation *rel)
{
    return rel->kind == 'r' || rel->kind == 'm';
}

/*
 * All of these give a reference, to be released by catalog_release. By OID: ST_UNDEFINED_TABLE without an error text
 * when there is none. The object is what this view sees at this moment; hold a table lock, or it may be out of date.
 */
STATUS catalog_relation(Ctx *cx, CatView *v, Oid oid, CatRelation **out_rel);
void catalog_release(CatRelation *rel);      /* NULL is allowed */
CatRelation *catalog_hold(CatRelation *rel); /* one more reference */
/* 0 in *out_oid: no such thing. schema 0: along the search path. */
STATUS catalog_relation_oid(Ctx *cx, CatView *v, Oid schema, Str name, Oid *out_oid);
/*
 * Finds a relation by name, locks it in `mode` and looks again: what it returns stays true while the lock is held. schema
 * NULL/empty: the search path. 42P01 "relation "x" does not exist", 3F000 for the schema; statuses of lock_acquire.
 */
STATUS catalog_open_relation(Ctx *cx, CatView *v, Str schema, Str name, LockMode mode, CatRelation **out_rel);
/* With LOCK_NOWAIT: 55P03 at once when somebody is in the way. */
STATUS catalog_open_relation_wait(Ctx *cx, CatView *v, Str schema, Str name, LockMode mode, LockWait wait,
                                  CatRelation **out_rel);
STATUS catalog_open_oid(Ctx *cx, CatView *v, Oid oid, LockMode mode, CatRelation **out_rel);
STATUS catalog_open_oid_wait(Ctx *cx, CatView *v, Oid oid, LockMode mode, LockWait wait, CatRelation **out_rel);

/* ---- what indexes have of a row (index_key.c) ---- */

/*
 * Binds the texts of an index: out_keys gets the expressions in the order of the texts, *out_predicate NULL when there is none. Results in
 * cx->arena. Registered before the first relation is loaded, because the binder is above; `facts` are those that the expressions are
 * evaluated under, whoever asks; both outlive the catalog.
 */
typedef Status CatBindIndex(void *arg, Ctx *cx, CatView *v, const CatRelation *rel, const CatIndex *index,
                            const Expr **out_keys, const Expr **out_predicate);
void catalog_set_binder(Catalog *c, CatBindIndex *bind, void *arg, const SessionFacts *facts);

/* Makes keys for the indexes of one relation, which must stay held; one thread at a time. Zeroed: closing it is allowed. */
typedef struct CatKeys {
    const CatRelation *rel;
    Ctx cx; /* the caller's of the moment: programs keep a pointer to it */
    Arena arena;
    ExprEnv env;
    struct CatKeyMaker *makers; /* of the indexes that compute something; by number */
} CatKeys;
STATUS catalog_keys_open(Ctx *cx, const CatRelation *rel, CatKeys *out);
void catalog_keys_close(CatKeys *k);

typedef enum CatKeyKind {
    CAT_KEY_ABSENT, /* the row is not in the index */
    CAT_KEY_SHARED, /* other rows may have the key */
    CAT_KEY_ALONE   /* no other row may have it */
} CatKeyKind;
/*
 * The key of a physical row (columns of the newest layout; no overflow references where catalog_index_reads says so). Statuses: those of
 * evaluating the expressions; the row cannot be in the index then.
 */
STATUS catalog_index_key(Ctx *cx, CatKeys *k, unsigned index, const HeapValue *row, StrBuf *out_key,
                         CatKeyKind *out_kind);
/* The values that the key is made of, [n_keys]; strings until the next call. */
STATUS catalog_index_values(Ctx *cx, CatKeys *k, unsigned index, const HeapValue *row, HeapValue *out_values,
                            CatKeyKind *out_kind);
/* Marks the columns, by physical number, that say whether and where a row is in the index. */
void catalog_index_reads(const CatRelation *rel, const CatIndex *index, bool *io_physical);
/* A key as definitions and messages show it: the column, or the expression with the parentheses it needs. `facts` NULL: as it is stored. */
STATUS catalog_index_key_text(Ctx *cx, const CatRelation *rel, const CatIndex *index, unsigned key, bool pretty,
                              const SessionFacts *facts, StrBuf *out);

/* A value on pages into row `row` of a vector of its type, and back; strings are not copied. */
void heap_value_show(Vector *v, uint32_t row, const HeapValue *value);
HeapValue heap_value_of(const Vector *v, uint32_t row, const ValueType *t);

/* ---- schemas, roles, databases, types: small objects by name ---- */

typedef enum CatKind { CAT_SCHEMA, CAT_ROLE, CAT_DATABASE, CAT_TYPE } CatKind;
typedef struct CatObject {
    Oid oid;
    Oid schema; /* of a type */
    Oid owner;
    bool superuser, create_role, create_db, login, inherit; /* of a role */
    bool bypass_rls;                                        /* likewise */
    Oid relation;                                           /* of a row type */
    Oid element, array;                                     /* of a type */
    char kind;                                              /* typtype: e, d, c, b, ... */
    char name[CAT_NAME_MAX + 1];
} CatObject;
/* *out_object.oid 0: there is none. */
STATUS catalog_object(Ctx *cx, CatView *v, CatKind kind, Oid oid, CatObject *out_object);
STATUS catalog_object_named(Ctx *cx, CatView *v, CatKind kind, Oid schema, Str name, CatObject *out_object);
/* The schema's OID; 3F000 when there is none. */
STATUS catalog_schema(Ctx *cx, CatView *v, Str name, Oid *out_oid);

/* The value type of any type; of a domain its base's, with `domain` set. 42704; 0A000 for composite types. Reads rows: not for hot paths. */
STATUS catalog_value_type(Ctx *cx, CatView *v, Oid oid, int32_t typmod, ValueType *out);

/* What a domain demands of values, or the domain of an array's elements. Lives in cx->arena. */
typedef struct CatDomain {
    Oid oid;
    const char *schema, *name;
    ValueType value; /* what is judged: of the base type */
    Oid array;       /* the type that it is over, in the end, if that is of arrays of a domain's values; otherwise 0 */
    bool of_elements;
    bool not_null;
    const char *default_text; /* SQL expression, NULL = none */
    uint32_t n_checks;        /* those of base domains first */
    const char **names;
    const char **checks; /* SQL expressions over VALUE */
} CatDomain;
STATUS catalog_domain(Ctx *cx, CatView *v, Oid type, CatDomain *out);
/* What a domain is over: the type of VALUE in its checks. */
STATUS catalog_domain_base(Ctx *cx, CatView *v, Oid domain, ValueType *out);

/* The fields of a composite type. */
typedef struct CatComposite {
    uint32_t n;
    const char **names;
    ValueType *types; /* as they lie in records */
    int16_t *attnums;
} CatComposite;
STATUS catalog_composite(Ctx *cx, CatView *v, Arena *a, Oid type, CatComposite *out);

/* ---- dependencies ---- */

/* An object as pg_depend names it: the catalog that has its row, its OID there, and a column's number (0 = the whole object). */
typedef struct CatAddress {
    Oid class_id;
    Oid oid;
    int32_t sub;
} CatAddress;
/* type: 'n' normal, 'a' auto (goes with the other without being asked), 'i' internal (a part of the other). */
typedef struct CatDependency {
    CatAddress object;
    char type;
} CatDependency;
STATUS catalog_depend(Ctx *cx, CatView *v, CatAddress object, CatAddress on, char type);
STATUS catalog_independent(Ctx *cx, CatView *v, CatAddress object, CatAddress on); /* takes it back */
/* What depends on the object (or on the one column), and what it depends on; in cx->arena. */
STATUS catalog_dependents(Ctx *cx, CatView *v, CatAddress of, CatDependency **out, uint32_t *out_n);
STATUS catalog_dependencies(Ctx *cx, CatView *v, CatAddress of, CatDependency **out, uint32_t *out_n);

/* ---- sequences ---- */

/*
 * The next number: given once, whatever becomes of the transaction, also across a crash; the transaction's commit waits until that is
 * assured. 2200H at the end. Any number of threads; `rel` is a sequence.
 */
STATUS catalog_sequence_next(Ctx *cx, CatView *v, const CatRelation *rel, int64_t *out_value);
/* At once, for all, and not undone by a rollback. called: `value` counts as given. 22003 outside of its bounds. */
STATUS catalog_sequence_set(Ctx *cx, CatView *v, const CatRelation *rel, int64_t value, bool called);
STATUS catalog_sequence_state(Ctx *cx, CatView *v, const CatRelation *rel, int64_t *out_last, bool *out_called);

/* ---- privileges ---- */

/* Bits in the order of PostgreSQL's letters "arwdDxtXUCTcsAm". */
typedef uint32_t AclMode;
enum {
    ACL_INSERT = 1 << 0,
    ACL_SELECT = 1 << 1,
    ACL_UPDATE = 1 << 2,
    ACL_DELETE = 1 << 3,
    ACL_TRUNCATE = 1 << 4,
    ACL_REFERENCES = 1 << 5,
    ACL_TRIGGER = 1 << 6,
    ACL_EXECUTE = 1 << 7,
    ACL_USAGE = 1 << 8,
    ACL_CREATE = 1 << 9,
    ACL_CREATE_TEMP = 1 << 10,
    ACL_CONNECT = 1 << 11,
    ACL_SET = 1 << 12,
    ACL_ALTER_SYSTEM = 1 << 13,
    ACL_MAINTAIN = 1 << 14,
    ACL_BITS = 15,
    ACL_COLUMN_MODES = ACL_INSERT | ACL_SELECT | ACL_UPDATE | ACL_REFERENCES
};
extern const char acl_letters[ACL_BITS + 1];

#define ACL_NOBODY UINT32_MAX /* instead of a role that does not exist (any more) */

typedef struct AclItem {
    Oid grantee; /* 0 = PUBLIC */
    Oid grantor;
    AclMode granted;
    AclMode grantable; /* which of it the grantee may grant on */
} AclItem;
/*
 * An aclitem is text: role=letters, a slash, and who granted it; an asterisk follows what may be granted on. Catalogs keep roles as #OID,
 * so that a role may change its name; output shows names. Names are read, too.
 */
STATUS acl_item(Ctx *cx, CatView *v, Str text, AclItem *out);
void acl_put_item(const AclItem *item, StrBuf *sb);
/*
 * What an object without an ACL of its own grants. kind, as in acldefault: r relation, s sequence, d database, f function,
 * l language, n schema, T type, t tablespace, c column, F wrapper, S server, L large object, p parameter.
 */
AclMode acl_default_owner(char kind);
AclMode acl_default_public(char kind);
/*
 * Which of `want` the role may do with an object. `acl`: its aclitem[], HEAP_NULL = that of its kind. Superusers may do all; owners may
 * grant all. *out_grantable (may be NULL): which of them it may grant on.
 */
STATUS catalog_acl(Ctx *cx, CatView *v, char kind, Oid owner, const HeapValue *acl, Oid role, AclMode want,
                   AclMode *out_allowed, AclMode *out_grantable);
/* Built-in roles with rights of their own. */
enum {
    ROLE_MONITOR = 3373,
    ROLE_READ_ALL_SETTINGS = 3374,
    ROLE_READ_ALL_STATS = 3375,
    ROLE_SIGNAL_BACKEND = 4200,
    ROLE_CHECKPOINT = 4544,
    ROLE_READ_SERVER_FILES = 4569,
    ROLE_WRITE_SERVER_FILES = 4570,
    ROLE_EXECUTE_SERVER_PROGRAM = 4571,
    ROLE_DATABASE_OWNER = 6171, /* its only member is whoever owns the view's database */
    ROLE_READ_ALL_DATA = 6181,
    ROLE_WRITE_ALL_DATA = 6182,
    /* RustDB's own. Each is a member of the one before it. */
    ROLE_READONLY = 15900,
    ROLE_REGULAR = 15901,
    ROLE_DEVELOPER = 15902,
    ROLE_ADMINISTRATOR = 15903,
    ROLE_FORMER_OWNER = 16069, /* stands in for an author that was dropped (rights/authorship.h) */
    ROLE_MAINTAIN = 16224 /* PostgreSQL 17's */
};
typedef enum CatMembership {
    CAT_GRANTED,   /* by grants alone, over any number of roles */
    CAT_MEMBER,    /* so that it may SET ROLE: superusers may always */
    CAT_PRIVILEGED /* so that it has the role's privileges without SET ROLE */
} CatMembership;
/* Is `member` the role `of`, or a member of it? */
STATUS catalog_is_member(Ctx *cx, CatView *v, Oid member, Oid of, CatMembership how, bool *out_is);
/* May it grant `of` to others: by its own ADMIN OPTION or that of a role it is a member of? */
STATUS catalog_is_admin(Ctx *cx, CatView *v, Oid member, Oid of, bool *out_is);
/* May v->role do all of `want` with the relation? 42501 "permission denied for table x". */
STATUS catalog_may_use(Ctx *cx, CatView *v, const CatRelation *rel, AclMode want);
STATUS catalog_may_use_for_any(Ctx *cx, CatView *v, const CatRelation *rel, AclMode any); /* one of them is enough */
/* A column that a statement reads, inserts or updates. attribute 0: nothing less than the table will do. */
typedef struct CatColumnUse {
    Oid table;
    int16_t attribute;
    AclMode mode;
    Oid as; /* the role that is asked: 0 = whose statement it is, or the owner of the view that it stands in */
} CatColumnUse;
/*
 * catalog_may_use of the role `as` (0: v->role); privileges on all columns that it uses so do as well. One readable column is enough where
 * none is named.
 */
STATUS catalog_may_use_columns(Ctx *cx, CatView *v, const CatRelation *rel, AclMode want, const CatColumnUse *uses,
                               uint32_t n, Oid as);
/* The same for a schema or a database: "permission denied for schema x". */
STATUS catalog_may_use_object(Ctx *cx, CatView *v, CatKind kind, Oid oid, AclMode want);

/* ---- changes of privileges (acl_change.c) ---- */

/* In the statement's arena. */
typedef struct Acl {
    AclItem *items;
    uint32_t n, cap;
} Acl;
/* Of an object of this kind (acl_default_owner); without one of its own, what it stands for. */
STATUS acl_read(Ctx *cx, CatView *v, char kind, Oid owner, const HeapValue *value, Acl *out);
STATUS acl_write(Ctx *cx, const Acl *acl, HeapValue *out);
/* In whose name the role grants, and which of `want` that one may grant: the owner, or the best of the roles whose privileges it has. */
STATUS acl_grantor(Ctx *cx, CatView *v, Oid owner, const Acl *acl, Oid role, AclMode want, Oid *out_grantor,
                   AclMode *out_grantable);
/* Adds what the item says. 0LP01 when its grantor has the option to grant from the grantee. */
STATUS acl_give(Ctx *cx, CatView *v, Oid owner, const AclItem *item, Acl *io);
/* Takes away what it says, and with `cascade` what the grantee has granted on; 2BP01 without. */
STATUS acl_take(Ctx *cx, CatView *v, Oid owner, const AclItem *item, bool cascade, Acl *io);
/* What the old owner had and granted is the new one's. *io NULL stays. */
STATUS acl_change_owner(Ctx *cx, CatView *v, Oid from, Oid to, HeapValue *io);
/* Does it name the role, as grantee or grantor? */
STATUS acl_mentions(Ctx *cx, CatView *v, const HeapValue *value, Oid role, bool *out);

/* ---- names ---- */

/* Would the bare name find this relation (type)? */
STATUS catalog_relation_visible(Ctx *cx, CatView *v, Oid oid, bool *out_visible);
/* Appends the name, quoted where needed, qualified when not visible. *out_found false: no such relation. */
STATUS catalog_relation_text(Ctx *cx, CatView *v, Oid oid, StrBuf *sb, bool *out_found);
void catalog_quote(Str name, StrBuf *sb); /* quote_ident */
/* format_type of any type: types' own names, row types and their arrays by name. */
STATUS catalog_format_type(Ctx *cx, CatView *v, Oid type, int32_t typmod, StrBuf *sb);
/* Hooks for reg* values, for SessionFacts.names; `v` must outlive them. */
NameHooks catalog_name_hooks(CatView *v);
/* Puts the names of types into an error that was made where only their OIDs are known (type_name_text); "???" when they cannot be found. */
void catalog_name_types(Ctx *cx, CatView *v, Error *err);

/* ---- changes (ddl) ---- */

/*
 * The primitives under the statements. Each works in the view's transaction, checks names against duplicates (42P07, 42701, 42710,
 * 42P06, 42P04), records dependencies, and invalidates. Privileges, locks on named tables (ACCESS EXCLUSIVE by
 * catalog_open_relation) and reading or checking rows are the caller's. After one of them a CatRelation got before is out of date.
 */
typedef struct CatColumnNew {
    Str name;
    Oid type;
    int32_t typmod;
    Oid collation; /* 0 = the type's */
    bool not_null;
    Str default_text;      /* empty = none */
    const HeapValue *fill; /* ADD COLUMN: value of rows that exist; NULL = NULL */
} CatColumnNew;

STATUS catalog_create_schema(Ctx *cx, CatView *v, Str name, Oid owner, Oid *out_oid);
/* The schema must be empty: 2BP01 otherwise (CASCADE is the caller's: catalog_dependents). */
STATUS catalog_drop_schema(Ctx *cx, CatView *v, Oid oid);
/* An enum type with its labels in this order, and the type of its arrays. 42710, 42602, 23505. */
STATUS catalog_create_enum(Ctx *cx, CatView *v, Oid schema, Str name, const Str *labels, uint32_t n, Oid *out_oid);
/* Its row in pg_class is a part of the type. */
STATUS catalog_create_composite(Ctx *cx, CatView *v, Oid schema, Str name, const CatColumnNew *columns, unsigned n);
STATUS catalog_drop_composite(Ctx *cx, CatView *v, Oid relation); /* what of it is no type */
/* Labels of an enum in their order; good until the next call in this transaction. */
STATUS catalog_enum_labels(Ctx *cx, CatView *v, Oid type, const EnumLabels **out);
/* Changes of labels, in the order and by the names that catalog_enum_labels gave. The caller has locked the type. */
STATUS catalog_add_enum_label(Ctx *cx, CatView *v, Oid type, Str label, uint32_t place);
STATUS catalog_rename_enum_label(Ctx *cx, CatView *v, Oid type, Str label, Str name);
/* `label` is its OID, and no stored value has it. Its key is never given again, since rows of the past may have it. */
STATUS catalog_remove_enum_label(Ctx *cx, CatView *v, Oid type, Oid label);
typedef struct CatDomainNew {
    Oid type; /* what it is over */
    int32_t typmod;
    Oid collation; /* 0 = the type's */
    bool not_null;
    Str default_text, default_shown; /* empty = none */
    int32_t dimensions;              /* as written: int[][] has 2 */
} CatDomainNew;
STATUS catalog_create_domain(Ctx *cx, CatView *v, Oid schema, Str name, const CatDomainNew *domain, Oid *out_oid);
/* Plans and relations that name the domain are out of date after these. */
STATUS catalog_add_domain_check(Ctx *cx, CatView *v, Oid domain, Str name, Str text, bool validated, Oid *out_oid);
STATUS catalog_drop_domain_check(Ctx *cx, CatView *v, Oid constraint);
/* One column of a type's row in pg_type. */
STATUS catalog_set_type(Ctx *cx, CatView *v, Oid type, unsigned column, HeapValue value);
/* Of enums and domains; what depends on them is the caller's. */
STATUS catalog_drop_type(Ctx *cx, CatView *v, Oid type);
STATUS catalog_rename_type(Ctx *cx, CatView *v, Oid type, Str name);
STATUS catalog_set_type_owner(Ctx *cx, CatView *v, Oid type, Oid owner);
STATUS catalog_move_type(Ctx *cx, CatView *v, Oid type, Oid schema); /* its name is free there */
STATUS catalog_create_table(Ctx *cx, CatView *v, Oid schema, Str name, const CatColumnNew *columns, unsigned n,
                            Oid *out_oid);
/* With its indexes, constraints, defaults, types. */
STATUS catalog_drop_table(Ctx *cx, CatView *v, Oid oid);
/* Gives the table (and its indexes) empty storage; the old is freed at commit. */
STATUS catalog_truncate(Ctx *cx, CatView *v, Oid oid);
/*
 * The same, for rows that will be written in the columns' present types. Who holds the relation as it was before can read the old rows until
 * the transaction ends, and has to write them anew.
 */
STATUS catalog_renew_storage(Ctx *cx, CatView *v, Oid oid);
/* What the catalog says; rows (catalog_renew_storage) and indexes (catalog_retype_index) are the caller's. */
STATUS catalog_set_column_type(Ctx *cx, CatView *v, Oid table, int16_t attnum, const CatColumnNew *type);
STATUS catalog_add_column(Ctx *cx, CatView *v, Oid table, const CatColumnNew *column, int16_t *out_attnum);
/* Also drops indexes and constraints that use the column. */
STATUS catalog_drop_column(Ctx *cx, CatView *v, Oid table, int16_t attnum);
STATUS catalog_set_not_null(Ctx *cx, CatView *v, Oid table, int16_t attnum, bool not_null);
STATUS catalog_set_default(Ctx *cx, CatView *v, Oid table, int16_t attnum, Str text); /* empty = drop */
/* The same default in other words: it keeps its OID and what it depends on. */
STATUS catalog_reword_default(Ctx *cx, CatView *v, Oid table, int16_t attnum, Str text);
STATUS catalog_set_identity(Ctx *cx, CatView *v, Oid table, int16_t attnum, char identity);   /* 'a', 'd', '\0' */
STATUS catalog_set_generated(Ctx *cx, CatView *v, Oid table, int16_t attnum, char generated); /* 's', '\0' */
STATUS catalog_rename_relation(Ctx *cx, CatView *v, Oid oid, Str name);
STATUS catalog_rename_column(Ctx *cx, CatView *v, Oid table, int16_t attnum, Str name);
/* Replaces one column (pg_attribute_attacl ...) of a column's row in pg_attribute; not its name or type. */
STATUS catalog_set_attribute(Ctx *cx, CatView *v, Oid table, int16_t attnum, unsigned column, HeapValue value);
/* Replaces one column (pg_class_reloptions ...) of a relation's row in pg_class; not its name or owner. */
STATUS catalog_set_relation(Ctx *cx, CatView *v, Oid oid, unsigned column, HeapValue value);
/* What ANALYZE found: pg_class.relpages and reltuples. */
STATUS catalog_set_statistics(Ctx *cx, CatView *v, Oid oid, uint32_t pages, float rows);
/* Moves a table with its indexes, types and constraints, or a sequence. 42P07 when the name is taken there. */
STATUS catalog_set_schema(Ctx *cx, CatView *v, Oid oid, Oid schema);
/* Of a table with its indexes and types. */
STATUS catalog_set_owner(Ctx *cx, CatView *v, Oid table, Oid owner);

/* Of a view ('v'; a materialized one, 'm', has storage too). `text`: its query, as stored (bind/stored/query_text.h). */
typedef struct CatViewNew {
    char kind;
    Str text;
    const CatColumnNew *columns;
    unsigned n_columns;
} CatViewNew;
/* The dependencies of its query are the caller's: catalog_view_rule. */
STATUS catalog_create_view(Ctx *cx, CatView *v, Oid schema, Str name, const CatViewNew *view, Oid *out_oid);
/* Gives a view ('v') another query. Its columns stay the first of view->columns; what is behind them is added. */
STATUS catalog_replace_view(Ctx *cx, CatView *v, Oid oid, const CatViewNew *view);
/* The rule that holds the query, in pg_rewrite: what depends on whatever the query names. */
STATUS catalog_view_rule(Ctx *cx, CatView *v, Oid view, Oid *out_rule);
STATUS catalog_drop_view(Ctx *cx, CatView *v, Oid oid); /* of either kind */

/* `sequence` as checked by the caller; its state is not read. */
STATUS catalog_create_sequence(Ctx *cx, CatView *v, Oid schema, Str name, const CatSequence *sequence, Oid *out_oid);
STATUS catalog_alter_sequence(Ctx *cx, CatView *v, Oid oid, const CatSequence *sequence);
/* As catalog_sequence_set, but with the transaction. */
STATUS catalog_restart_sequence(Ctx *cx, CatView *v, Oid oid, int64_t value, bool called);
STATUS catalog_drop_sequence(Ctx *cx, CatView *v, Oid oid);

typedef struct CatIndexNew {
    Str name;
    Oid method; /* 0 = btree */
    bool exclusion;
    bool unique;
    bool primary;
    bool nulls_not_distinct;
    bool deferrable; /* unique when somebody looks, not at every moment */
    /* attnum, desc, nulls_first, opclass (0 = the type's default), type.collation (0 = the column's); of expressions the whole type */
    const CatKeyColumn *columns;
    const char *const *names; /* of the index's columns; NULL = the table's, of which each is there once */
    unsigned n_columns;
    unsigned n_keys;
    Str expressions; /* empty = none */
    Str predicate;
    const int16_t *reads; /* attributes that expressions and predicate name */
    unsigned n_reads;
} CatIndexNew;
/*
 * The entry and an empty tree. The caller holds SHARE or more on the table, and fills the tree from the newest rows; valid_from is a
 * snapshot of now, which is right because nobody else can have written since the lock was granted.
 */
STATUS catalog_create_index(Ctx *cx, CatView *v, Oid table, const CatIndexNew *index, Oid *out_oid);
STATUS catalog_drop_index(Ctx *cx, CatView *v, Oid oid);
/* For a constraint that takes over a unique index. */
STATUS catalog_mark_index(Ctx *cx, CatView *v, Oid table, Oid oid, bool primary, bool deferrable);
/* After types of columns in it have changed: other operator classes, or 42704, 42804. Keys get their columns' collations, or keep theirs. */
STATUS catalog_retype_index(Ctx *cx, CatView *v, Oid table, Oid index, bool keeps_collations);
/* Sets a boolean column of pg_index for one index of the table (0: for none) and takes it from the others: indisclustered, indisreplident. */
STATUS catalog_flag_index(Ctx *cx, CatView *v, const CatRelation *table, unsigned column, Oid index);
/* The relation is to be looked at anew, also by plans: what it depends on is another thing now. */
STATUS catalog_touch_relation(Ctx *cx, CatView *v, Oid oid);
/* Gives the index an empty tree, to be filled as a new one; the caller holds ACCESS EXCLUSIVE on the table. */
STATUS catalog_reset_index(Ctx *cx, CatView *v, Oid oid);

typedef struct CatConstraintNew {
    Str name;
    char type; /* p, u, c, f, x */
    const int16_t *keys;
    unsigned n_keys;
    const Oid *operators; /* x, and p, u and f with a period (objects/constraint.h) */
    Oid index;     /* of p, u, x; of f the referenced one */
    Oid ref_table; /* f */
    const int16_t *ref_keys;
    Str text; /* c */
    bool deferrable, deferred, not_valid;
    bool no_inherit; /* c */
    bool not_enforced; /* c, f */
    /* Of f: as in CatConstraint. */
    char on_update, on_delete, match;
    const int16_t *reset_keys;
    unsigned n_reset_keys;
} CatConstraintNew;
STATUS catalog_add_constraint(Ctx *cx, CatView *v, Oid table, const CatConstraintNew *constraint, Oid *out_oid);
STATUS catalog_drop_constraint(Ctx *cx, CatView *v, Oid table, Oid constraint); /* with its index */
/* Replaces one column (pg_constraint_conbin ...) of its row in pg_constraint. */
STATUS catalog_set_constraint(Ctx *cx, CatView *v, Oid table, Oid constraint, unsigned column, HeapValue value);
/* Not its index: catalog_rename_relation. */
STATUS catalog_rename_constraint(Ctx *cx, CatView *v, Oid table, Oid constraint, Str name);

typedef struct CatRoleNew {
    Str name;
    bool superuser, inherit, create_role, create_db, login, replication, bypass_rls;
    int32_t connection_limit; /* -1 = none */
    Str password;             /* verifier text, empty = none */
    bool has_valid_until;
    int64_t valid_until; /* timestamptz */
} CatRoleNew;
STATUS catalog_create_role(Ctx *cx, CatView *v, const CatRoleNew *role, Oid *out_oid);
STATUS catalog_drop_role(Ctx *cx, CatView *v,
                         Oid oid); /* 2BP01 when it owns something in this database or a database */
/* A copy of the template with all that is in it; nobody may be connected to it. template_db 0: only built-in objects. */
STATUS catalog_create_database(Ctx *cx, CatView *v, Str name, Oid template_db, Oid owner, Oid *out_oid);
STATUS catalog_drop_database(Ctx *cx, CatView *v, Oid oid);

/* ---- verification ---- */

/* For txn_check_store: does the catalog (as newest committed) name the object? Loads all of rdb_storage. */
STATUS catalog_known_objects(Ctx *cx, Catalog *c, U64Map *io_objects);

/*
 * Everything, in all databases: purges what is dead, then proves that the pages of each table and index are sound, that every index entry
 * has its live row and every row its entries, that no page is leaked or owned twice. Nobody else may be at work. Problems go to `report` and are
 * counted; another status than ST_OK: the check could not be finished. cx->arena is used.
 */
typedef struct CatalogCheck {
    void *arg;
    void (*report)(void *arg, const char *text);
    void (*progress)(void *arg, const char *database, const char *table); /* before each table; NULL = not wanted */
    bool stops_early;                                                     /* after the first table with a problem */
    uint64_t problems, tables, rows, indexes, entries;                    /* results */
} CatalogCheck;
STATUS catalog_check(Ctx *cx, Catalog *c, CatalogCheck *check);

#endif
