/*
 * catalog/read_set.c: see read_set.h.
 *
 * A key has STAMP_PROBES places in the table of stamps, as in a Bloom filter. It counts as changed if all of them are newer
 * than the set.
 */
#include "catalog/read_set.h"

#include "base/minmax.h"
#include "base/try.h"
#include "catalog/catalog_int.h"

enum { STAMP_PROBES = 4, PROBE_BITS = 16 };
STATIC_ASSERT(STAMP_SLOTS <= 1 << PROBE_BITS && STAMP_PROBES * PROBE_BITS <= 64,
              "each probe has its own bits of the key");

/* ---- stamps ---- */

static _Atomic uint64_t *stamp_of(Catalog *c, uint64_t key, unsigned probe)
{
    return &c->stamps.slots[(key >> (probe * PROBE_BITS)) % STAMP_SLOTS];
}

/* A read set reads the stamps after the clock's acquire. key_stamp reads no clock, so each stamp is released too. */
void stamp_key(Catalog *c, uint64_t key)
{
    spin_lock(&c->stamps.lock);
    const uint64_t now = atomic_load_explicit(&c->stamps.clock, memory_order_relaxed) + 1;
    for (unsigned i = 0; i < STAMP_PROBES; i++) {
        _Atomic uint64_t *stamp = key >= HASH_OF_ALL_ENTRIES ? &c->stamps.of_all : stamp_of(c, key, i);
        atomic_store_explicit(stamp, now, memory_order_release);
    }
    atomic_store_explicit(&c->stamps.clock, now, memory_order_release);
    spin_unlock(&c->stamps.lock);
}

void catalog_invalidate_all(Catalog *c)
{
    stamp_key(c, HASH_OF_ALL);
}

static bool has_changed_since(Catalog *c, uint64_t key, uint64_t since)
{
    bool has = true;
    for (unsigned i = 0; has && i < STAMP_PROBES; i++) {
        has = atomic_load_explicit(stamp_of(c, key, i), memory_order_relaxed) > since; /* relaxed: see stamp_key */
    }
    return has;
}

uint64_t key_stamp(Catalog *c, uint64_t key)
{
    uint64_t oldest = UINT64_MAX;
    for (unsigned i = 0; i < STAMP_PROBES; i++) {
        const uint64_t stamp = atomic_load(stamp_of(c, key, i));
        oldest = MIN(oldest, stamp);
    }
    return oldest + atomic_load(&c->stamps.of_all);
}

/* ---- sets ---- */

void cat_reads_init(CatReadSet *set, Catalog *c, Budget *budget, uint32_t keys_max)
{
    *set = (CatReadSet){.valid_at = atomic_load(&c->stamps.clock), .keys_max = keys_max};
    u64map_init(&set->keys, budget);
}

void cat_reads_done(CatReadSet *set)
{
    u64map_done(&set->keys);
}

bool cat_reads_are_valid(CatReadSet *set, Catalog *c)
{
    const uint64_t now = atomic_load(&c->stamps.clock);
    if (LIKELY(now == set->valid_at)) {
        return true;
    }
    bool is_valid = !set->is_incomplete && atomic_load(&c->stamps.of_all) <= set->valid_at;
    uint64_t key = 0, is_free_name = 0;
    for (size_t cursor = 0; is_valid && u64map_next(&set->keys, &cursor, &key, &is_free_name);) {
        is_valid = (is_free_name != 0 && set->keeps_names) || !has_changed_since(c, key, set->valid_at);
    }
    set->valid_at = is_valid ? now : set->valid_at;
    return is_valid;
}

static void add_key(CatView *v, uint64_t key, bool is_free_name)
{
    CatReadSet *set = v->reads;
    if (set != NULL && !set->is_incomplete) {
        set->is_incomplete = set->keys.count >= set->keys_max || !u64map_put(&set->keys, key, is_free_name);
    }
}

void note_read(CatView *v, uint64_t key)
{
    add_key(v, key, false);
}

void note_entry_read(CatView *v, const CatEntry *e)
{
    const bool is_free_type_name = e->kind == ENTRY_OBJECT_NAME + (unsigned)CAT_TYPE && e->object.oid == 0;
    add_key(v, e->hash, is_free_type_name || (e->kind == ENTRY_NAME && e->found == 0));
}

void catalog_note_relation_read(CatView *v, Oid relation)
{
    note_read(v, cache_hash(&(CatKey){.kind = ENTRY_RELATION, .database = v->database, .oid = relation}));
}

/* ---- keys of rows ---- */

typedef enum Tracking {
    UNTRACKED, /* V2 */
    BY_FIRST,  /* column of each index */
    BY_SECOND, /* the first is a class or a database, which most rows share */
    DATA,      /* written beside definitions, but nothing that is cached comes from it */
} Tracking;

static const uint8_t TRACKING[CAT_TABLE_COUNT] = {
    [CAT_pg_attrdef] = BY_FIRST,
    [CAT_pg_attribute] = BY_FIRST,
    [CAT_pg_class] = BY_FIRST,
    [CAT_pg_constraint] = BY_FIRST,
    [CAT_pg_depend] = BY_SECOND,
    [CAT_pg_description] = BY_FIRST,
    [CAT_pg_enum] = BY_FIRST,
    [CAT_pg_index] = BY_FIRST,
    [CAT_pg_inherits] = BY_FIRST,
    [CAT_pg_namespace] = BY_FIRST,
    [CAT_pg_partitioned_table] = BY_FIRST,
    [CAT_pg_policy] = BY_FIRST,
    [CAT_pg_proc] = BY_FIRST,
    [CAT_pg_rewrite] = BY_FIRST,
    [CAT_pg_sequence] = BY_FIRST,
    [CAT_pg_shdepend] = DATA,
    [CAT_pg_statistic] = BY_FIRST,
    [CAT_pg_statistic_ext] = BY_FIRST,
    [CAT_pg_statistic_ext_data] = BY_FIRST,
    [CAT_pg_trigger] = BY_FIRST,
    [CAT_pg_type] = BY_FIRST,
    [CAT_rdb_commit] = DATA,
    [CAT_rdb_enum] = BY_FIRST,
    [CAT_rdb_event] = DATA,
    [CAT_rdb_label] = DATA,
    [CAT_rdb_storage] = BY_SECOND,
};

static bool has_keys(CatTableNo table)
{
    return TRACKING[table] == BY_FIRST || TRACKING[table] == BY_SECOND;
}

static unsigned key_place(const CatIndexDef *index)
{
    return TRACKING[index->table] == BY_SECOND && index->n_keys > 1;
}

CatKey rows_key(const CatView *v, CatTableNo table, unsigned column, const HeapValue *value)
{
    const CatTableDef *def = &cat_table_defs[table];
    CatKey key = {.kind = ENTRY_ROWS, .database = def->shared ? 0 : v->database, .oid = def->oid};
    if (value != NULL && value->state == HEAP_PRESENT) {
        const unsigned width = v->catalog->shapes[table].columns[column].width;
        key.name =
            width == HEAP_STRING ? cat_get_str(value) : (Str){(const char *)value->bytes, heap_width_bytes(width)};
    }
    return key;
}

void catalog_note_scan(CatView *v, CatTableNo table)
{
    const CatKey key = rows_key(v, table, 0, NULL);
    note_read(v, cache_hash(&key));
}

void note_rows_read(CatView *v, const CatIndexDef *index, const HeapValue *keys, unsigned n_keys)
{
    const CatTableNo table = (CatTableNo)index->table;
    if (v->reads != NULL && has_keys(table)) {
        const unsigned at = key_place(index);
        const CatKey key = rows_key(v, table, index->keys[at] - 1U, at < n_keys ? &keys[at] : NULL);
        note_read(v, cache_hash(&key));
    }
}

Status note_row_written(Ctx *cx, CatView *v, CatTableNo table, const HeapValue *row)
{
    if (!has_keys(table)) {
        v->has_untracked_change |= TRACKING[table] == UNTRACKED;
        return ST_OK;
    }
    const CatSpan indexes = v->catalog->indexes[table];
    for (unsigned i = 0; i < indexes.n; i++) {
        const CatIndexDef *index = &cat_index_defs[indexes.first + i];
        const unsigned column = index->keys[key_place(index)] - 1U;
        const CatKey key = rows_key(v, table, column, &row[column]);
        TRY(cat_changed(cx, v, &key));
    }
    const CatKey whole = rows_key(v, table, 0, NULL);
    return cat_changed(cx, v, &whole);
}
