/*
 * catalog/objects/oid_window.c: which OIDs of a window are in use (see oids.h).
 *
 * Key idea: the entries of the catalogs' indexes are read, and not their rows. So an OID also counts while a running or
 * prepared transaction has created its object, and while a snapshot still sees an object that was dropped.
 */
#include "base/try.h"
#include "base/varint.h"
#include "catalog/catalog_int.h"
#include "catalog/objects/oids.h"
#include "catalog/shard/database_owner.h"
#include "storage/pool/damage.h"

/* A key column is a byte that says "not NULL", then the value, big-endian, with the sign bit of a signed one flipped. */
enum { KEY_BYTES = 1 + sizeof(Oid), BATCH_ENTRIES = 64 };
#define INT4_ZERO_KEY UINT32_C(0x80000000)

/* A column of an index that has the key `base + (oid << shift)` for an OID. */
typedef struct OidColumn {
    CatIndexNo index;
    bool is_second;
    Oid leading; /* then the value of the first column */
    uint32_t base;
    unsigned shift;
} OidColumn;

static void note_oid(OidWindow *w, uint64_t oid)
{
    const uint64_t at = oid - w->first;
    if (at < WINDOW_OIDS) {
        w->used[at / 64] |= UINT64_C(1) << at % 64;
    }
}

/* A database that is dropped meanwhile, a catalog of a later format and a damaged one must not stop all definitions. */
static Status pass_unreadable(Ctx *cx, Status st)
{
    if (st != ST_INVALID_CATALOG_NAME && st != ST_OBJECT_NOT_IN_PREREQUISITE_STATE && !status_is_damage(st)) {
        return st;
    }
    err_clear(cx->err);
    return ST_OK;
}

/* ---- indexes ---- */

static BTreeBytes key_of(const OidColumn *column, Oid oid, uint8_t out_key[2 * KEY_BYTES])
{
    out_key[0] = out_key[KEY_BYTES] = 1;
    store_be32(out_key + 1, column->leading);
    store_be32(out_key + KEY_BYTES + 1, column->base + (oid << column->shift));
    return column->is_second ? (BTreeBytes){out_key, 2 * KEY_BYTES} : (BTreeBytes){out_key + KEY_BYTES, KEY_BYTES};
}

static Status note_entries(Ctx *cx, BTreeCursor *cursor, const OidColumn *column, OidWindow *w)
{
    const uint32_t end = column->is_second ? 2 * KEY_BYTES : KEY_BYTES;
    Tid tids[BATCH_ENTRIES];
    BTreeItem items[BATCH_ENTRIES];
    uint8_t bytes[BTREE_ENTRY_MAX];
    BTreeBatch batch = {.tids = tids, .items = items, .bytes = bytes, .max = BATCH_ENTRIES, .bytes_max = sizeof bytes};
    do {
        TRY(ctx_poll(cx));
        TRY(btree_cursor_next(cx, cursor, &batch));
        for (uint32_t i = 0; i < batch.n; i++) {
            const BTreeBytes key = btree_batch_entry(&batch, i).key;
            if (key.len >= end) {
                note_oid(w, (load_be32(key.p + end - sizeof(Oid)) - column->base) >> column->shift);
            }
        }
    } while (batch.n > 0);
    return ST_OK;
}

static Status note_column(Ctx *cx, Catalog *c, CatDatabase *db, OidColumn column, OidWindow *w)
{
    const CatTableNo no = (CatTableNo)cat_index_defs[column.index].table;
    uint8_t lower[2 * KEY_BYTES], upper[2 * KEY_BYTES];
    const BTreeRange range = {
        .lower = {.edge = BTREE_INCLUSIVE, .prefix = true, .key = key_of(&column, w->first, lower)},
        .upper = {.edge = BTREE_INCLUSIVE, .prefix = true, .key = key_of(&column, w->first + WINDOW_OIDS - 1, upper)}};
    CatTable *table = NULL;
    BTreeCursor *cursor = NULL;
    Status st = table_handles(cx, c, cat_table_defs[no].shared ? c->shared : db, no, &table);
    st = st == ST_OK ? btree_cursor_open(cx, table->index[column.index - c->indexes[no].first], &range, &cursor) : st;
    st = st == ST_OK ? note_entries(cx, cursor, &column, w) : st;
    btree_cursor_close(cursor);
    return pass_unreadable(cx, st);
}

/* Every index that begins with an OID, be it an object's own or a reference to one. */
static Status note_indexes(Ctx *cx, Catalog *c, CatDatabase *db, OidWindow *w)
{
    for (CatTableNo no = 0; no < CAT_TABLE_COUNT; no++) {
        for (unsigned x = 0; cat_table_defs[no].shared == (db->oid == 0) && x < c->indexes[no].n; x++) {
            const OidColumn column = {.index = (CatIndexNo)(c->indexes[no].first + x)};
            TRY(c->shapes[no].keys[x][0].type.oid == OID_OID ? note_column(cx, c, db, column, w) : ST_OK);
        }
    }
    return ST_OK;
}

static Status note_database(Ctx *cx, CatView *v, Oid database, OidWindow *w)
{
    const OidColumn others[] = {
        {.index = pg_type_oid_index, .base = OID_ENUM_FIRST, .shift = 1},
        {.index = pg_class_tblspc_relfilenode_index, .is_second = true},
        {.index = rdb_history_relation_index, .is_second = true, .leading = database},
        {.index = rdb_horizon_relation_index, .is_second = true, .leading = database},
    };
    CatDatabase *db = NULL;
    bool is_absent = false;
    TRY(catalog_database_is_absent(cx, v, database, &is_absent));
    if (is_absent) {
        return ST_OK;
    }
    TRY(database_get(cx, v->catalog, database, &db));
    Status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < ARRAY_LEN(others); i++) {
        st = note_column(cx, v->catalog, db, others[i], w);
    }
    st = st == ST_OK ? note_indexes(cx, v->catalog, db, w) : st;
    database_release(db);
    TRY(st);
    return u64map_put(&w->databases, database, 0) ? ST_OK : ctx_nomem(cx, w->databases.count * sizeof(uint64_t));
}

Status oid_window_add_database(Ctx *cx, CatView *v, Oid database, OidWindow *w)
{
    const ArenaMark mark = arena_mark(cx->arena);
    TRY(pass_unreadable(cx, note_database(cx, v, database, w)));
    arena_rewind(cx->arena, mark);
    return ST_OK;
}

/* ---- what outlives its object ---- */

/*
 * Rights to a stored change go by its table's OID, so a new table must not get that of a dropped one whose changes are
 * kept. A description begins with that OID as a varint (feed/describe.c).
 */
static Status note_described(void *window, Ctx *cx, const CatRow *row)
{
    Str data = cat_get_str(&row->values[rdb_description_data]);
    uint64_t oid = 0;
    (void)cx;
    if (varint_take(&data, &oid)) {
        note_oid(window, oid);
    }
    return ST_OK;
}

/* A database or collation whose creation was rolled back has not retired its OID. */
static void note_remembered(Catalog *c, const U64Map *by_oid, OidWindow *w)
{
    size_t cursor = 0;
    uint64_t oid, unused;
    mutex_lock(&c->databases_mutex);
    while (u64map_next(by_oid, &cursor, &oid, &unused)) {
        note_oid(w, (Oid)oid);
    }
    mutex_unlock(&c->databases_mutex);
}

Status oid_window_fill(Ctx *cx, CatView *v, OidWindow *w)
{
    Catalog *c = v->catalog;
    CatRowSet databases;
    TRY(note_indexes(cx, c, c->shared, w));
    TRY(cat_find(cx, v, pg_database_oid_index, NULL, 0, &databases));
    for (uint32_t i = 0; i < databases.n; i++) {
        TRY(oid_window_add_database(cx, v, cat_get_oid(&databases.rows[i].values[pg_database_oid]), w));
    }
    /* These come last, since an object may be dropped in between. */
    note_remembered(c, &c->databases, w);
    note_remembered(c, &c->collator_of, w);
    TRY(note_column(cx, c, c->shared, (OidColumn){.index = rdb_counter_id_index, .base = INT4_ZERO_KEY}, w));
    return pass_unreadable(cx, cat_scan(cx, v, CAT_rdb_description, note_described, w));
}
