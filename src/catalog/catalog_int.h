/*
 * catalog/catalog_int.h: shared by the files of this folder.
 */
#ifndef RDB_CATALOG_INT_H
#define RDB_CATALOG_INT_H

#include "catalog/catalog.h"
#include "catalog/shard/far_temp.h"
#include "catalog/following.h"
#include "os/thread.h"
#include "types/earlier_results.h"

enum { OID_ACL_ARRAY = 1034 };

/* ---- catalog tables as handles ---- */

typedef struct CatStorage {
    ObjectRef object;
    PageId root; /* of an index */
} CatStorage;

/* A catalog table of one database, opened at first use. */
typedef struct CatTable {
    TxnTable *_Atomic heap;
    BTree *_Atomic index[CAT_TABLE_INDEXES_MAX];
    CatStorage storage;
    CatStorage index_storage[CAT_TABLE_INDEXES_MAX];
} CatTable;

typedef struct CatDatabase {
    Oid oid; /* 0: the shared tables */
    _Atomic uint32_t refs;    /* it leaves 0 only under databases_mutex */
    const Collator *collator; /* of its locale */
    bool sorts_as_glibc;      /* objects/collation.h */
    bool has_postgres_regex;  /* likewise */
    uint64_t storage_drops;   /* Catalog.storage_drops when `tables` was last found current; under databases_mutex */
    struct CatDatabase *next_replaced;
    CatTable tables[CAT_TABLE_COUNT];
} CatDatabase;

/* Physical definition of a catalog table. */
typedef struct CatShape {
    HeapColumn columns[CAT_COLUMNS_MAX];
    ValueType types[CAT_COLUMNS_MAX];
    HeapLayout layout;
    const HeapLayout *layouts[1];
    HeapShape shape;
    CatKeyColumn keys[CAT_TABLE_INDEXES_MAX][CAT_KEYS_MAX];
} CatShape;

/* ---- the cache: cache.c ---- */

/* ENTRY_OBJECT and ENTRY_OBJECT_NAME: one kind for each CatKind, by adding it. */
typedef enum CatEntryKind {
    ENTRY_RELATION = 1,
    ENTRY_NAME = 2,
    ENTRY_ENUM = 3,
    ENTRY_SEARCH = 4,     /* objects/search.c: all of a database */
    ENTRY_PARTITIONS = 5, /* rel.partitioning without its key, and rel.children (K6 in cache.c) */
    ENTRY_ROWS = 6,       /* read_set.c: only a key, by the catalog's OID and a value */
    ENTRY_OBJECT = 8,
    ENTRY_OBJECT_NAME = 16,
    ENTRY_USER_ROWS = 32,   /* routine.c: by the catalog's OID and a name */
    ENTRY_MEMBERSHIPS = 33, /* rights/role_set.c: only a key, for all roles and memberships */
    /* The rest are derived entries (K7 in cache.c). */
    ENTRY_SCHEMA_ROUTINES = 34,  /* routine.c: by a schema and a name */
    ENTRY_SCHEMA_OPERATORS = 35, /* the same */
    ENTRY_ROLES = 36,            /* rights/role_set.c: by a role, and a CatMembership as the name */
    ENTRY_STANDING = 37,         /* rights/role_rights.c: by a role */
    ENTRY_GRANTS = 38,           /* rights/grants.c: by an object, and its kind as the name */
    ENTRY_STATISTICS = 39        /* statistics/statistics.c: by a table or an index, and an attnum as the name */
} CatEntryKind;

/* The key: a relation by OID, a relation's name in a schema; the labels of an enum type by its OID; another object by OID, or by name and (types) schema. */
typedef struct CatKey {
    uint8_t kind; /* CatEntryKind */
    Oid database;
    Oid oid; /* by name: the schema, or 0 */
    Str name;
} CatKey;

struct CatEntry {
    EpochNode node; /* first */
    struct Catalog *catalog;
    CatEntry *_Atomic next;
    _Atomic uint32_t refs;
    uint64_t hash;
    uint8_t kind;
    Oid database;
    Oid oid;
    uint64_t local_seq; /* its bucket's number before it was loaded */
    Lsn gate;           /* the newest commit that loading it met (K5) */
    size_t bytes;       /* of this allocation */
    Oid found;          /* ENTRY_NAME: the relation's OID, 0 = there is none */
    CatObject object;   /* ENTRY_OBJECT...: its oid is 0 when there is none */
    Arena arena;        /* ENTRY_RELATION, ENTRY_ENUM: all that rel and labels point to */
    CatRelation rel;
    CatEntry *partitions; /* the ENTRY_PARTITIONS that rel points into, held; NULL = none */
    EnumLabels labels; /* ENTRY_ENUM */
    CatRowSet rows;    /* ENTRY_USER_ROWS */
    const struct TsLookup *search; /* ENTRY_SEARCH */
    uint64_t source_version;       /* of a derived entry: that of its source key before it was loaded */
    const void *content;           /* in `arena`, for kinds whose type is private to their file */
    uint16_t name_len;
    char name[]; /* ENTRY_NAME */
};

/* As the hash of a changed key it stands for all relations. Prepared transactions keep hashes across restarts. */
#define HASH_OF_ALL (UINT64_MAX - 1)
/* Likewise for the entries of all kinds, and for the open catalogs of all databases. */
#define HASH_OF_ALL_ENTRIES (UINT64_MAX - 2)

enum { CACHE_BUCKETS = 2048 };
typedef struct CacheBucket {
    SpinLock lock; /* RANK_LEAF: writers of the chains, and n_entries */
    uint32_t n_entries;
    struct CacheChains *_Atomic chains; /* NULL: `head` is the only one */
    CatEntry *_Atomic head;
    _Atomic uint64_t seq;     /* bumped by every invalidation */
    _Atomic uint32_t blocked; /* commits underway that change something here: nothing is cached meanwhile */
} CacheBucket;

/* read_set.c */
enum { STAMP_SLOTS = 16384 };
typedef struct Stamps {
    _Atomic uint64_t slots[STAMP_SLOTS];
    _Atomic uint64_t clock, of_all;
    SpinLock lock; /* RANK_LEAF: writers */
} Stamps;

struct Catalog {
    const IndexMethod *methods[INDEX_METHODS_MAX + 1]; /* ends with NULL */
    Budget *budget;
    Vfs *vfs;
    Log *log; /* NULL = none */
    TxnSystem *ts;
    Epoch *epoch;
    CatShape shapes[CAT_TABLE_COUNT];
    CatSpan columns[CAT_TABLE_COUNT];
    CatSpan indexes[CAT_TABLE_COUNT];
    Mutex databases_mutex; /* RANK_LEAF: `databases` and `collator_of`; nothing else happens under it */
    U64Map databases;      /* OID -> CatDatabase */
    size_t databases_trim_at; /* at this count the dropped ones are freed */
    U64Map collator_of;    /* OID of a collation, with the two flags of a database above it -> Collator */
    CatDatabase *replaced; /* under databases_mutex: handles of dropped storage that somebody may still hold */
    _Atomic uint64_t storage_drops; /* rises before and after each commit with HASH_OF_ALL_ENTRIES */
    struct CollatorSet *collators;
    CatDatabase *shared;
    Stamps stamps;
    CacheBucket buckets[CACHE_BUCKETS];
    _Atomic uint64_t blocks_begun, blocks_ended; /* K2, of any key: catalog_generation */
    _Atomic size_t cached_bytes; /* of the entries in the buckets */
    _Atomic uint32_t evict_next; /* the bucket that gives up an entry next */
    _Atomic uint64_t version;    /* of the last relation loaded */
    Mutex oid_mutex;             /* RANK_CATALOG_CACHE: the next three; held while more are reserved */
    uint64_t next_oid;
    uint64_t oid_end;
    uint64_t spare_oids; /* the first count of the next borrowed range (objects/oids.h); 0 = none */
    Status (*borrow_oids)(void *arg, Ctx *cx, bool waits, uint64_t *out_first);
    void *borrow_arg;
    struct OidWindow *oid_window; /* objects/oids.h; NULL until the counter has wrapped round */
    _Atomic bool ready;    /* the catalog is open: purge may ask */
    Mutex sequences_mutex; /* RANK_CATALOG_CACHE: the map, and who is in it */
    U64Map sequences;      /* object id -> SequenceState */
    size_t sequences_trim_at;
    Mutex watches_mutex; /* RANK_LEAF: the list, and what its watches have noted (shard/transfer/watch.h) */
    struct CatWatch *watches;
    _Atomic uint32_t n_watches;
    /* What purge asked for last: a catalog table, or another relation. Purge passes come one at a time. */
    CatTableNo purge_no;
    CatDatabase *purge_db;
    CatRelation *purge_rel;
    CatKeys purge_keys; /* of purge_rel, when there is one */
    /* catalog_set_binder */
    CatBindIndex *bind_index;
    void *bind_arg;
    const SessionFacts *index_facts;
    uint32_t group; /* shard/database_owner.h */
    /* upgrade/upgrade.h */
    int kept_format;  /* of catalog_keep_format, else 0 */
    int stale_format; /* of the root file if catalog_open has left an upgrade undone, else 0; set when it opens */
    _Atomic int active_format;
    _Atomic bool needs_upgrade;
    /* following.h */
    _Atomic bool follows;
    CatCommitHook *commit_hook;
    void *commit_arg;
    /* shard/barrier.h */
    _Atomic uint32_t n_barriers;
    Status (*_Atomic barrier)(Ctx *cx, CatView *v, Oid table);
    FarTempTest *_Atomic far_temp;
    const struct Lowering *lowering; /* rights/authorship.h; NULL = no session uses the catalog */
    _Atomic uint64_t digest; /* of builtin_digest; 0 = not computed yet */
};
void purge_forget(Catalog *c); /* purge.c: lets go of purge_rel */

uint64_t cache_hash(const CatKey *k);
/* A reference to the cached entry, NULL = not cached. *out_seq is for cache_put. */
CatEntry *cache_get(Catalog *c, const CatKey *k, uint64_t hash, uint64_t *out_seq);
/* Offers an entry made by a snapshot taken after cache_get: kept (one reference more) unless somebody invalidated meanwhile. */
void cache_put(Catalog *c, CatEntry *e, uint64_t seq);
CatEntry *cache_entry_new(Catalog *c, const CatKey *k);
void cache_release(CatEntry *e);
void cache_block(Catalog *c, uint64_t hash);
void cache_unblock(Catalog *c, uint64_t hash);
void cache_forget_relations(Catalog *c);
/* Returns a number that changes whenever the key may have changed, or 0 while a commit may be changing it. */
uint64_t cache_version(Catalog *c, uint64_t hash);
/* Makes the commit of the view's transaction empty the cache, and have all open databases checked (database_get). */
STATUS catalog_touch_all_entries(Ctx *cx, CatView *v);
/* Drops all storage of a database, and its rows of pg_shdepend. In shard/database_owner.c. */
STATUS database_drop_objects(Ctx *cx, CatView *v, Oid database);
/* A reference to the partitions of a relation that is being loaded; NULL: they have to be read from their rows. */
CatEntry *cache_get_partitions(CatView *v, const CatEntry *loading);
/* Takes over an entry with the partitions that the transaction has just given a table. It may be dropped at any time. */
void cache_keep_partitions(CatView *v, CatEntry *e);
/* After the commit that ends at `gate`, and after its keys are unblocked. */
void cache_share_partitions(CatView *v, Lsn gate);
void cache_init(Catalog *c);
void cache_done(Catalog *c);
/* Notes that this view's transaction changes what the key names. */
STATUS cat_changed(Ctx *cx, CatView *v, const CatKey *k);
static inline uint64_t cat_column_key(Oid table, int attnum)
{
    return (uint64_t)table << 16 | (uint16_t)attnum;
}
STATUS cat_changed_relation(Ctx *cx, CatView *v, Oid oid);
STATUS cat_changed_name(Ctx *cx, CatView *v, Oid schema, Str name);
/*
 * Gives an existing row a new xmin by writing one column again, which cat_update skips if no value changes. GUI tools find
 * changed definitions by the xmin of pg_class and pg_attribute.
 */
STATUS cat_renew(Ctx *cx, CatView *v, CatTableNo table, CatIndexNo index, const HeapValue *keys, unsigned n_keys, unsigned column);
/* Key of a small object: `oid` of the object, or of the schema when there is a name. */
CatKey object_key(const CatView *v, CatKind kind, Oid oid, Str name);
void view_forget(CatView *v);
/* The entry of a key, made by `load` if need be. */
typedef Status CatLoad(Ctx *cx, CatView *v, CatEntry *e);
STATUS cat_entry(Ctx *cx, CatView *v, const CatKey *k, CatLoad *load, CatEntry **out_entry);
/* Returns the entry of a key that is valid for as long as nobody changes the key `source` (K7 in cache.c). */
STATUS cat_derived_entry(Ctx *cx, CatView *v, const CatKey *k, const CatKey *source, CatLoad *load, CatEntry **out_entry);
Status load_consistently(Ctx *cx, CatView *v, CatEntry *e, CatLoad *load); /* relation.c */
/* An entry that was looked for after cache_seq is still right if nothing has changed since. */
uint64_t cache_seq(Catalog *c, uint64_t hash);
bool cache_unchanged(Catalog *c, uint64_t hash, uint64_t seq);

/* read_set.c */
void stamp_key(Catalog *c, uint64_t key);
/* Returns a number that rises whenever the key is stamped or all read sets are invalidated, and seldom otherwise. */
uint64_t key_stamp(Catalog *c, uint64_t key);
/* Returns the key of the catalog's rows that have `value` in an indexed column. It points into `value`. NULL: all rows. */
CatKey rows_key(const CatView *v, CatTableNo table, unsigned column, const HeapValue *value);
void note_read(CatView *v, uint64_t key);
void note_entry_read(CatView *v, const CatEntry *e);
void note_rows_read(CatView *v, const CatIndexDef *index, const HeapValue *keys, unsigned n_keys);
STATUS note_row_written(Ctx *cx, CatView *v, CatTableNo table, const HeapValue *row);

void catalog_close(Catalog *c);
/* No OID up to `highest` is given from now on. Before the first call of catalog_new_oid. */
STATUS catalog_skip_oids(Ctx *cx, CatView *v, Oid highest);

/* ---- tables: table.c ---- */

STATUS shapes_init(Catalog *c, Error *err);
/* The caller holds the database until database_release. catalog_view_done releases that of a view. */
STATUS database_get(Ctx *cx, Catalog *c, Oid oid, CatDatabase **out_db);
void database_release(CatDatabase *db); /* takes NULL */
STATUS database_fill(Ctx *cx, Catalog *c, CatView *v, CatDatabase *db); /* where its tables are, from rdb_storage */
/* With Catalog.stale_format: finds a table that the leader's upgrade has added since `db` was filled. */
STATUS database_find_late(Ctx *cx, Catalog *c, CatDatabase *db, CatTableNo no);
void database_free(Catalog *c, CatDatabase *db);
STATUS database_create_table(Ctx *cx, Catalog *c, Txn *t, CatDatabase *db, CatTableNo no);
STATUS database_each_storage(Catalog *c, CatDatabase *db, Status (*fn)(void *arg, Oid relid, const CatStorage *s),
                             void *arg);
STATUS table_handles(Ctx *cx, Catalog *c, CatDatabase *db, CatTableNo t, CatTable **out_table);

/*
 * Rows into a new table that nobody else sees: table_fill.c. fill_add copies the row; entries are in the indexes after fill_finish, which
 * comes once; fill_free also after a failure (NULL is allowed).
 */
typedef struct TableFill TableFill;
STATUS fill_new(Ctx *cx, Catalog *c, Txn *t, CatTable *table, CatTableNo no, TableFill **out);
STATUS fill_add(Ctx *cx, TableFill *f, const HeapValue *values);
STATUS fill_finish(Ctx *cx, TableFill *f);
void fill_free(Ctx *cx, TableFill *f);
/* An entry of the table's index number `index`, for a row that the caller has put into the table. Best in their order. */
STATUS fill_add_entry(Ctx *cx, TableFill *f, unsigned index, BTreeBytes key, Tid tid);

/* table_copy.c: gives a table that the transaction has created the rows that its snapshot sees in another. */
typedef struct TableCopy {
    Catalog *catalog;
    Txn *txn;
    CatTableNo no;
    CatTable *from, *to; /* with their handles */
} TableCopy;
STATUS table_copy(Ctx *cx, const TableCopy *what);

/* A transaction of the catalog's own, ended by internal_end. */
STATUS internal_begin(Ctx *cx, Catalog *c, Oid database, CatView *out_view);
STATUS internal_end(Ctx *cx, CatView *v, Status so_far);

/* ---- shapes of user tables: shape.c ---- */

typedef struct ShapeColumn {
    int16_t attnum; /* 0 = a number that an aborted ADD COLUMN used up */
    uint8_t width;
    uint8_t fixed_scale; /* as of HeapColumn */
    HeapValue fill;
} ShapeColumn;
typedef struct Shape {
    uint16_t n_columns;
    ShapeColumn *columns;
    uint16_t n_layouts;
    uint32_t *layout_ids;
    uint16_t *layout_columns;
} Shape;
unsigned width_of_phys(unsigned phys);
/* What rdb_storage is to say of a new tree (method/covering.h); NULL = nothing. */
const Shape *index_new_shape(const Catalog *c, Oid method, unsigned n_included);
STATUS shape_encode(Ctx *cx, Arena *a, const Shape *s, HeapValue *out_bytes);
STATUS shape_decode(Ctx *cx, Arena *a, const HeapValue *bytes, Shape *out);
/* The HeapShape in the arena; columns for which dropped[attnum] are marked so. */
STATUS shape_build(Ctx *cx, Arena *a, const Shape *s, const bool *dropped, HeapShape *out);

/* ---- storage rows: storage_row.c ---- */

typedef struct StorageRow {
    CatRow row;
    CatStorage storage;
    Ts valid_from;
    int32_t icu_version; /* collator_library_version() when the storage was created; 0 = not known */
    Results results;     /* upgrade/earlier_keys.h; storage_add sets it by the active format, and storage_replace keeps it */
    Shape shape;         /* of an index: empty, or see narrow_key.h */
} StorageRow;
STATUS storage_find(Ctx *cx, CatView *v, Oid database, Oid relid, StorageRow *out); /* ST_NOT_FOUND */
/* Both read the column icu_version of a row. */
int32_t storage_icu_version(const HeapValue *row);
Results storage_results(const HeapValue *row);
STATUS storage_set_results(Ctx *cx, CatView *v, Oid database, Oid relid, Results results);
/* Returns the results that keys get if they are stored under the active format. */
Results storage_active_results(const Catalog *c);
/* Sets rel->filled_at (define/filled.h). */
STATUS storage_load_filled_at(Ctx *cx, CatView *v, const StorageRow *storage, CatRelation *rel);
STATUS storage_add(Ctx *cx, CatView *v, Oid database, Oid relid, const CatStorage *s, Ts valid_from,
                   const Shape *shape);
STATUS storage_replace(Ctx *cx, CatView *v, const StorageRow *old, const CatStorage *s, Ts valid_from,
                       const Shape *shape);
/* Frees an object after the commit. `rel`: its relation or that of its table; NULL if unknown. */
STATUS storage_free(Ctx *cx, CatView *v, const CatRelation *rel, ObjectRef object);
STATUS storage_drop(Ctx *cx, CatView *v, Oid database, Oid relid, const CatRelation *rel);

/* ---- sequences: sequence.c ---- */

typedef struct SequenceState SequenceState;
STATUS sequence_open(Ctx *cx, Catalog *c, ObjectRef object, SequenceState **out);
void sequence_close(SequenceState *s);
/* As catalog_sequence_state and catalog_sequence_set, without a relation and its bounds. */
STATUS sequence_read(Ctx *cx, CatView *v, SequenceState *s, int64_t *out_last, bool *out_called);
STATUS sequence_write(Ctx *cx, CatView *v, SequenceState *s, int64_t value, bool called);
void sequences_done(Catalog *c); /* writes what the headers do not know yet: after a clean stop there are no gaps */
STATUS sequence_load(Ctx *cx, CatView *v, Arena *a, CatRelation *rel);

/* ---- what indexes compute: index_key.c ---- */

/* Binds what is in the index's texts into `computed`; all in `a`, which lives as long as the relation. */
STATUS index_load_computed(Ctx *cx, CatView *v, Arena *a, const CatRelation *rel, CatIndex *x);
/*
 * After that, for keys that are stored: sets the collators of records and jsonb, and gives the keys their earlier order
 * and programs if they need them (upgrade/earlier_keys.h). Without `is_ordered`, only the equality of keys matters.
 */
STATUS index_load_earlier_keys(Ctx *cx, CatView *v, Arena *a, const CatRelation *rel, const StorageRow *storage,
                               bool is_ordered, CatIndex *x);
bool index_computes_with(const CatIndex *x, int16_t attnum);
/* Rewrites the texts of indexes for a column's new name. To be called before the column has it. */
STATUS index_rename_column(Ctx *cx, CatView *v, const CatRelation *rel, int16_t attnum, Str name);

/* ---- partition/ ---- */

/* Parents, children and partitions of a table whose other parts are loaded; nothing for other relations. */
STATUS inheritance_load(Ctx *cx, CatView *v, Arena *a, CatRelation *rel, const HeapValue *class_row);
/* The partition that a table has just become, in `a`. */
struct CatPartitioning;
struct Partition;
STATUS partition_load(Ctx *cx, CatView *v, Arena *a, const struct CatPartitioning *p, Oid table, struct Partition *out);
/* Negative, 0 or positive, by H2 in partition.h. */
int partition_order(const struct Partition *x, const struct Partition *y);
/* Fills an ENTRY_PARTITIONS with those of `before`, and with the table that has just been attached. */
STATUS partitions_extend(Ctx *cx, CatView *v, const struct CatPartitioning *before, Oid table, CatEntry *out);
/* Deletes the links and the partition key of a table or index that is dropped. */
STATUS inheritance_forget(Ctx *cx, CatView *v, Oid relation);

/* ---- index_state.c ---- */

/* Orders the indexes of a table that has just been loaded, and sets their `copy_of`. */
void indexes_arrange(CatRelation *table);

/* ---- the triggers of foreign keys: trigger.c ---- */

STATUS triggers_load(Ctx *cx, CatView *v, CatConstraint *foreign_key);
STATUS triggers_follow_constraint(Ctx *cx, CatView *v, Oid constraint); /* after its row has changed */

/* ---- routine.c ---- */

/* A row of pg_proc, pg_operator or pg_cast is about to be written or deleted. */
STATUS routine_note_change(Ctx *cx, CatView *v, CatTableNo table, const HeapValue *row);

/* ---- rights/role_set.c ---- */

/* Returns the key that every write of a role or a membership changes. */
static inline CatKey memberships_key(void)
{
    return (CatKey){.kind = ENTRY_MEMBERSHIPS};
}

/* ---- verify.c ---- */

/* Until no version and no dead row is left. Nobody else is at work. */
STATUS catalog_purge_everything(Ctx *cx, TxnSystem *ts);
/* catalog_check for one table with its indexes, after catalog_purge_everything. */
STATUS catalog_check_relation(Ctx *cx, Catalog *c, Oid database, Oid relid, CatalogCheck *check);

/* ---- ddl ---- */

/* An array of n items with this lower bound, in cx->arena. */
STATUS cat_vector(Ctx *cx, Oid elem, int32_t lower, const void *items, size_t item_bytes, unsigned n, HeapValue *out);

#define VIEW_RULE "_RETURN" /* the rule that has a view's query */

STATUS system_columns(Ctx *cx, CatView *v, Oid table);
STATUS reject_duplicate_relation(Ctx *cx, CatView *v, Oid schema, Str name);

STATUS depend_add(Ctx *cx, CatView *v, Oid class_id, Oid oid, int32_t sub, Oid ref_class, Oid ref, int32_t ref_sub,
                  char type);
STATUS depend_drop(Ctx *cx, CatView *v, Oid class_id, Oid oid);
/* Deletes all rows whose first index columns equal the keys. */
STATUS delete_where(Ctx *cx, CatView *v, CatIndexNo index, const HeapValue *keys, unsigned n_keys);
STATUS check_name(Ctx *cx, Str name);
/* A row of pg_type; what is left out is 0 or none. */
typedef struct TypeNew {
    Oid oid, array, element, relation, schema;
    Str name;
    char kind, category, align, storage;
    char delimiter; /* 0 = a comma */
    int16_t len;
    bool byval;
    const char *functions[4]; /* input, output, receive, send */
    const CatDomainNew *domain;
} TypeNew;
Oid cat_function_named(const char *name); /* a built-in one, or else that of an extension; 0 = none */
STATUS type_add(Ctx *cx, CatView *v, const TypeNew *t);
/* The type of arrays of `of`, with the OID of->array, and its dependency. */
STATUS type_add_array(Ctx *cx, CatView *v, const TypeNew *of);
STATUS type_array_name(Ctx *cx, CatView *v, Oid schema, Str name, char out[CAT_NAME_MAX + 1]);
STATUS type_drop(Ctx *cx, CatView *v, Oid type); /* with that of its arrays */
/* Of a new type: no other has it; a row type's error has a hint. */
STATUS reject_duplicate_type(Ctx *cx, CatView *v, Oid schema, Str name, bool of_relation);
STATUS enum_create_labels(Ctx *cx, CatView *v, Oid type, const Str *labels, uint32_t n);
STATUS enum_drop_labels(Ctx *cx, CatView *v, Oid type);
STATUS type_pair_create(Ctx *cx, CatView *v, Oid relation, Oid schema, Str name, Oid *out_type);
/* All of a new relation but its text, storage and indexes: ddl_table.c. `shape`, of n columns, is filled for the storage. */
STATUS relation_create(Ctx *cx, CatView *v, Oid schema, Str name, char kind, const CatColumnNew *columns, unsigned n,
                       ShapeColumn *shape, Oid *out_oid);
STATUS relation_create_storage(Ctx *cx, CatView *v, Oid schema, Oid table, ShapeColumn *columns, unsigned n);
/* The rows of one more column, not its storage; relnatts is the caller's. */
STATUS relation_add_column(Ctx *cx, CatView *v, Oid rel, int16_t attnum, const CatColumnNew *column);
STATUS relation_drop(Ctx *cx, CatView *v, CatRelation *rel); /* with all its parts */
STATUS attribute_add(Ctx *cx, CatView *v, Oid rel, int16_t attnum, Str name, const ValueType *t, bool not_null,
                     bool has_default);
/* What a definition's type, modifier and collation mean; 42P16 for a pseudo-type. */
STATUS column_value_type(Ctx *cx, CatView *v, const CatColumnNew *c, ValueType *out);
/* The column's row says the type, and all that follows from it. */
STATUS attribute_retype(Ctx *cx, CatView *v, Oid rel, int16_t attnum, const ValueType *t);
STATUS class_add(Ctx *cx, CatView *v, Oid oid, Oid schema, Str name, Oid row_type, Oid method, char kind,
                 unsigned n_columns);
STATUS default_set(Ctx *cx, CatView *v, Oid rel, int16_t attnum, Str text);
STATUS index_drop(Ctx *cx, CatView *v, Oid oid);
STATUS constraint_delete(Ctx *cx, CatView *v, const CatRow *row);
STATUS recount_checks(Ctx *cx, CatView *v, Oid table); /* pg_class.relchecks */
STATUS class_drop(Ctx *cx, CatView *v, const CatRelation *rel);
void cat_blank(const CatView *v, CatTableNo table, HeapValue *out_values);        /* NULL, or 0 where that may not be */
STATUS index_set(Ctx *cx, CatView *v, Oid index, const CatSet *sets, unsigned n); /* columns of its pg_index row */
STATUS class_update(Ctx *cx, CatView *v, Oid oid, unsigned column, HeapValue value);
/* The same in pg_type; nothing when there is no such type. *out_array: the type of its arrays, 0 = none. */
STATUS type_update(Ctx *cx, CatView *v, Oid oid, unsigned column, HeapValue value, Oid *out_array);

#endif
