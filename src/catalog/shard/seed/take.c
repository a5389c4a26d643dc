/*
 * catalog/shard/seed/take.c: the side of the group that is seeded (see seed.h).
 *
 * The catalog tables of template1 and postgres keep their storage, because the engine and its followers have them open.
 */
#include "catalog/objects/collation.h"
#include "catalog/database_copy.h"
#include "catalog/objects/libraries.h"
#include "catalog/objects/publication.h"
#include "catalog/rights/shared_depend.h"
#include "catalog/shard/database_owner.h"
#include "catalog/shard/seed/seed_int.h"

enum { COUNTER_SEEDING = 2 }; /* the row of rdb_counter that has the newest attempt */

/* ---- attempts ---- */

static Status refuse(Ctx *cx, GroupId here, const char *reason)
{
    return err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "group %u %s", here, reason);
}

Status catalog_seed_admit(Ctx *cx, CatView *v, GroupId here, uint64_t attempt, bool begins)
{
    const HeapValue id = cat_int4((int32_t)here);
    const HeapValue newest[] = {
        [rdb_counter_id] = cat_int4(COUNTER_SEEDING), [rdb_counter_value] = heap_i64((int64_t)attempt)};
    CatRow group, counter;
    TRY(catalog_lock_members(cx, v, true));
    TRY(cat_find_one(cx, v, rdb_group_id_index, &id, 1, &group));
    if (here == GROUP_HOME || (group.values != NULL && group.values[rdb_group_state].u32 != GROUP_FORMING)) {
        return refuse(cx, here, "is not forming");
    }
    TRY(cat_find_one(cx, v, rdb_counter_id_index, &newest[rdb_counter_id], 1, &counter));
    if (begins) {
        return counter.values != NULL ? cat_update(cx, v, CAT_rdb_counter, &counter, newest)
                                      : cat_insert(cx, v, CAT_rdb_counter, newest);
    }
    const bool is_newest = counter.values != NULL && counter.values[rdb_counter_value].u64 == attempt;
    return is_newest ? ST_OK : refuse(cx, here, "is being seeded by another attempt");
}

/* ---- catalog rows ---- */

typedef struct Taking {
    CatView *v;
    CatTableNo table;
    StrBuf row;
    StrBuf *listing;
    Str changes;
    U64Map surplus; /* the bag of rows in `table` that are still to be deleted */
} Taking;

static Status hash_row(Ctx *cx, Taking *t, const HeapValue *row, uint64_t *out_hash)
{
    strbuf_reset(&t->row);
    seed_put_row(t->v->catalog, t->table, row, &t->row);
    *out_hash = seed_row_hash(strbuf_str(&t->row));
    return t->row.failed ? ctx_nomem(cx, t->row.len) : ST_OK;
}

static Status list_row(void *arg, Ctx *cx, const CatRow *row)
{
    Taking *t = arg;
    uint64_t hash = 0;
    TRY(hash_row(cx, t, row->values, &hash));
    seed_put(t->listing, hash);
    return ST_OK;
}

static Status list_all(void *arg, Ctx *cx, CatView *v)
{
    Taking *t = arg;
    for (unsigned table = 0; table < CAT_TABLE_COUNT; table++) {
        t->table = (CatTableNo)table;
        if (seed_treatment(v->catalog, t->table, v->database) != SEED_LEFT) {
            seed_put(t->listing, seed_table_stamp(v->catalog, t->table));
            const size_t begin = seed_part_begin(t->listing);
            TRY(cat_scan(cx, v, t->table, list_row, t));
            seed_part_end(t->listing, begin);
        }
    }
    return t->listing->failed ? ctx_nomem(cx, t->listing->len) : ST_OK;
}

/* The cache keys that neither table.c nor catalog_touch_all_relations notes. */
static Status note_change(Ctx *cx, CatView *v, CatTableNo table, const HeapValue *row)
{
    if (table == CAT_pg_class) {
        return cat_changed_name(cx, v, cat_get_oid(&row[pg_class_relnamespace]), cat_get_str(&row[pg_class_relname]));
    }
    if (table == CAT_rdb_database) {
        return catalog_note_owner_change(cx, v, cat_get_oid(&row[rdb_database_dbid]));
    }
    if (table == CAT_pg_enum) {
        const Oid type = cat_get_oid(&row[pg_enum_enumtypid]);
        return cat_changed(cx, v, &(CatKey){.kind = ENTRY_ENUM, .database = v->database, .oid = type});
    }
    return ST_OK;
}

static Status delete_if_surplus(void *arg, Ctx *cx, const CatRow *row)
{
    Taking *t = arg;
    uint64_t hash = 0;
    TRY(hash_row(cx, t, row->values, &hash));
    if (!seed_bag_take(&t->surplus, hash)) {
        return ST_OK;
    }
    TRY(note_change(cx, t->v, t->table, row->values));
    return cat_delete(cx, t->v, t->table, row);
}

static Status insert_row(Ctx *cx, Taking *t, Str *io_rows)
{
    HeapValue row[CAT_COLUMNS_MAX];
    TRY(ctx_poll(cx));
    TRY(seed_take_row(cx, t->v->catalog, t->table, io_rows, row));
    TRY(note_change(cx, t->v, t->table, row));
    return cat_insert(cx, t->v, t->table, row);
}

/* Runs a step that takes from the bytes until they are used up, and frees what each has allocated. */
static Status take_each(Ctx *cx, Taking *t, Status (*step)(Ctx *cx, Taking *t, Str *io), Str bytes)
{
    while (bytes.len > 0) {
        const ArenaMark mark = arena_mark(cx->arena);
        TRY(step(cx, t, &bytes));
        arena_rewind(cx->arena, mark);
    }
    return ST_OK;
}

static Status take_table(Ctx *cx, Taking *t)
{
    Str rows = {0}, hashes = {0};
    TRY(seed_take_stamp(cx, t->v->catalog, t->table, &t->changes));
    TRY(seed_take_part(cx, &t->changes, &rows));
    TRY(seed_take_part(cx, &t->changes, &hashes));
    TRY(seed_bag_fill(cx, hashes, &t->surplus));
    TRY(t->surplus.count > 0 ? cat_scan(cx, t->v, t->table, delete_if_surplus, t) : ST_OK);
    if (t->surplus.count > 0) {
        return err_set(cx->err, ST_SERIALIZATION_FAILURE, "catalog table \"%s\" has changed during the seeding",
                       cat_table_defs[t->table].name);
    }
    return take_each(cx, t, insert_row, rows);
}

static Status take_tables(Ctx *cx, Taking *t)
{
    for (unsigned table = 0; table < CAT_TABLE_COUNT; table++) {
        t->table = (CatTableNo)table;
        TRY(seed_treatment(t->v->catalog, t->table, t->v->database) != SEED_LEFT ? take_table(cx, t) : ST_OK);
    }
    return ST_OK;
}

/* ---- a database ---- */

/* What an earlier attempt has made. ANALYZE or freezing may be at work in it. */
static Status drop_storage(Ctx *cx, CatView *v, Oid database, bool of_users)
{
    const HeapValue key = cat_oid(database);
    CatRowSet set;
    TRY(cat_find(cx, v, rdb_storage_relation_index, &key, 1, &set));
    for (uint32_t i = 0; i < set.n; i++) {
        const Oid relation = cat_get_oid(&set.rows[i].values[rdb_storage_relid]);
        const LockTag tag = lock_tag_table(database, relation);
        if (!of_users || relation >= OID_FIRST_NORMAL) {
            TRY(lock_acquire(cx, txn_lock_owner(v->txn), &tag, LOCK_ACCESS_EXCLUSIVE, LOCK_WAIT, -1));
            TRY(storage_drop(cx, v, database, relation, NULL));
        }
    }
    return ST_OK;
}

/* The numbers of a sequence come from home, so its header here means nothing. */
Status seed_create_storage(Ctx *cx, CatView *v, const HeapValue *home)
{
    CatStorage storage = {.root = PAGE_NONE};
    CatRow sequence;
    Shape shape;
    TRY(shape_decode(cx, cx->arena, &home[rdb_storage_layouts], &shape));
    TRY(cat_find_one(cx, v, pg_sequence_seqrelid_index, &home[rdb_storage_relid], 1, &sequence));
    if (home[rdb_storage_root].u64 != PAGE_NONE.v) {
        BTreeRef ref;
        TRY(txn_create_index(cx, v->txn, &ref));
        storage = (CatStorage){ref.object, ref.root};
    } else if (sequence.values != NULL) {
        TRY(sequence_new_storage(cx, v, sequence.values[pg_sequence_seqstart].i64, false, &storage));
    } else {
        TRY(txn_create_table(cx, v->txn, &storage.object));
    }
    const Oid relation = cat_get_oid(&home[rdb_storage_relid]);
    TRY(storage_add(cx, v, v->database, relation, &storage, TS_NONE,
                    home[rdb_storage_layouts].state != HEAP_NULL ? &shape : NULL));
    TRY(storage_set_stamp(cx, v, v->database, relation, storage_stamp(home) != 0 ? libraries_stamp() : 0));
    return storage_set_results(cx, v, v->database, relation, storage_results(home));
}

static Status create_storage(Ctx *cx, Taking *t, Str *io_rows)
{
    HeapValue home[CAT_COLUMNS_MAX];
    TRY(ctx_poll(cx));
    TRY(seed_take_row(cx, t->v->catalog, CAT_rdb_storage, io_rows, home));
    return seed_create_storage(cx, t->v, home);
}

static Status take_database(void *arg, Ctx *cx, CatView *v)
{
    Taking *t = arg;
    TRY(catalog_touch_all_relations(cx, v));
    TRY(drop_storage(cx, v, v->database, true));
    TRY(take_tables(cx, t));
    TRY(shared_depend_rebuild(cx, v)); /* Columns have come before their tables, whose owners count. */
    return take_each(cx, t, create_storage, t->changes);
}

/* ---- the shared catalogs ---- */

/* A forming group owns no database, so it stores exactly the common ones. An earlier attempt may have stored others. */
static Status follow_database(Ctx *cx, CatView *v, Oid database)
{
    CatDatabaseOwner row;
    bool is_stored = false;
    TRY(catalog_database_owner(cx, v, database, &row));
    TRY(catalog_database_is_stored(cx, v, database, &is_stored));
    if (row.owner != OWNER_NONE) {
        return is_stored ? catalog_drop_database_storage(cx, v, database) : ST_OK;
    }
    return is_stored || database == OID_TEMPLATE1 ? ST_OK : database_copy(cx, v, 0, database);
}

/* Both lists are ascending. */
static Status follow_databases(Ctx *cx, CatView *v, const Oid *before, uint32_t n_before)
{
    Oid *now = NULL;
    uint32_t n_now = 0;
    TRY(catalog_database_oids(cx, v, &now, &n_now));
    for (uint32_t i = 0, k = 0; i < n_before || k < n_now;) {
        const ArenaMark mark = arena_mark(cx->arena);
        if (k == n_now || (i < n_before && before[i] < now[k])) {
            TRY(shared_depend_forget(cx, v, before[i]));
            TRY(drop_storage(cx, v, before[i++], false));
        } else {
            i += i < n_before && before[i] == now[k];
            TRY(follow_database(cx, v, now[k++]));
        }
        arena_rewind(cx->arena, mark);
    }
    return ST_OK;
}

/* Writing a group again tells the cache of the members. */
static Status touch_groups(Ctx *cx, CatView *v)
{
    CatGroup *groups = NULL;
    uint32_t n = 0;
    TRY(catalog_groups(cx, v, &groups, &n));
    return n > 0 && groups[0].id > GROUP_HOME ? catalog_put_group(cx, v, &groups[0]) : seed_malformed(cx);
}

static Status take_shared(void *arg, Ctx *cx, CatView *v)
{
    Taking *t = arg;
    Oid *databases = NULL;
    uint32_t n_databases = 0;
    TRY(catalog_touch_all_relations(cx, v));
    TRY(catalog_database_oids(cx, v, &databases, &n_databases));
    TRY(take_tables(cx, t));
    TRY(t->changes.len == 0 ? ST_OK : seed_malformed(cx));
    TRY(touch_groups(cx, v));
    return follow_databases(cx, v, databases, n_databases);
}

static Status run(Ctx *cx, Taking *t, Oid database, CatWork *work)
{
    strbuf_init(&t->row, cx->budget);
    u64map_init(&t->surplus, cx->budget);
    const Status st = catalog_in_database(cx, t->v, database, work, t);
    u64map_done(&t->surplus);
    strbuf_done(&t->row);
    return st;
}

Status catalog_seed_listing(Ctx *cx, CatView *v, Oid database, StrBuf *out)
{
    return run(cx, &(Taking){.v = v, .listing = out}, database, list_all);
}

Status catalog_seed_apply(Ctx *cx, CatView *v, Oid database, Str changes)
{
    return run(cx, &(Taking){.v = v, .changes = changes}, database, database != 0 ? take_database : take_shared);
}

/* ---- locales ---- */

/* Only these two exist before a seeding. */
static Status reload_locales(Ctx *cx, CatView *v)
{
    static const Oid initial[] = {OID_TEMPLATE1, OID_POSTGRES_DB};
    for (size_t i = 0; i < ARRAY_LEN(initial); i++) {
        const HeapValue key = cat_oid(initial[i]);
        const Collator *collator = NULL;
        uint64_t open = 0;
        CatRow row = {0};
        mutex_lock(&v->catalog->databases_mutex);
        u64map_get(&v->catalog->databases, initial[i], &open);
        mutex_unlock(&v->catalog->databases_mutex);
        TRY(open != 0 ? cat_find_one(cx, v, pg_database_oid_index, &key, 1, &row) : ST_OK);
        if (row.values == NULL) {
            continue;
        }
        CatDatabase *db = (CatDatabase *)(uintptr_t)open;
        const CollatorSpec spec = catalog_database_spec(row.values);
        TRY(catalog_open_collator(cx, v->catalog, &spec, &collator));
        if (db->collator != collator || db->sorts_as_glibc != spec.sorts_as_glibc ||
            db->has_postgres_regex != spec.has_postgres_regex) {
            db->has_postgres_regex = spec.has_postgres_regex;
            db->sorts_as_glibc = spec.sorts_as_glibc;
            db->collator = collator;
            cache_forget_relations(v->catalog);
        }
    }
    return ST_OK;
}

Status catalog_reload_locales(Ctx *cx, Catalog *c)
{
    CatView v;
    Arena arena;
    Ctx sub = *cx;
    arena_init(&arena, cx->budget, PAGE_BYTES);
    sub.arena = &arena;
    Status st = internal_begin(&sub, c, 0, &v);
    st = st == ST_OK ? internal_end(&sub, &v, reload_locales(&sub, &v)) : st;
    arena_done(&arena);
    return st;
}
