/*
 * catalog/salvage/placements.c: finding out where each relation has its pages.
 *
 * Hundreds of relations depend on one page of rdb_storage, so both of its redundancies are used. Without the root file
 * the table is recognised by its row about itself. A lost row is put together from the table's two indexes, which have
 * the relation and the object under the same row address.
 */
#include "access/btree/btree_root.h"
#include "base/try.h"
#include "catalog/salvage/salvage_int.h"
#include "catalog/upgrade/upgrade_int.h"
#include "txn/repair/salvage.h"

/* A key column is a byte that says "not NULL", then the value, big-endian, with the sign bit of a signed one flipped. */
enum { RELATION_KEY_BYTES = 2 * (1 + sizeof(Oid)), OBJECT_KEY_BYTES = 1 + sizeof(uint64_t) };

Placement *placement_find(const CatSalvage *s, Oid database, Oid relid)
{
    uint64_t at;
    return u64map_get(&s->by_relation, relation_key(database, relid), &at) ? &s->placements.v[at] : NULL;
}

Status placement_put(Ctx *cx, CatSalvage *s, Placement p)
{
    Placement *known = placement_find(s, p.database, p.relid);
    if (!u64map_put(&s->objects, p.storage.object.id.v, 0)) {
        return ctx_nomem(cx, sizeof p);
    }
    if (known != NULL) {
        *known = p;
        return ST_OK;
    }
    const bool room = VEC_RESERVE(&s->placements, 1) &&
                      u64map_put(&s->by_relation, relation_key(p.database, p.relid), s->placements.n);
    return room && VEC_PUSH(&s->placements, p) ? ST_OK : ctx_nomem(cx, sizeof p);
}

static Placement placement_of(const HeapValue *row)
{
    return (Placement){
        .database = cat_get_oid(&row[rdb_storage_dbid]),
        .relid = cat_get_oid(&row[rdb_storage_relid]),
        .storage = {{{row[rdb_storage_object].u64}, {row[rdb_storage_header].u64}}, {row[rdb_storage_root].u64}},
        .valid_from = {row[rdb_storage_valid_from].u64},
        .layouts = row[rdb_storage_layouts],
        .icu_version = row[rdb_storage_icu_version],
    };
}

static RowReader reader_of(const CatSalvage *s, ObjectRef table, SalvageRowFn *fn, void *arg)
{
    return (RowReader){
        .store = s->store, .table = table, .shape = &s->catalog->shapes[CAT_rdb_storage].shape, .fn = fn, .arg = arg};
}

/* ---- without the root file ---- */

typedef struct Candidate {
    ObjectRef table;
    bool names_itself;
} Candidate;

static Status look_for_own_row(void *arg, Ctx *cx, const HeapValue *row, Tid tid)
{
    Candidate *c = arg;
    const Placement p = placement_of(row);
    (void)cx, (void)tid;
    c->names_itself |= p.database == 0 && p.relid == cat_table_defs[CAT_rdb_storage].oid &&
                       p.storage.object.id.v == c->table.id.v && page_eq(p.storage.object.header, c->table.header);
    return ST_OK;
}

/* An earlier repair may have left an older rdb_storage in free space, so the highest object id counts. */
static Status search_table(Ctx *cx, const CatSalvage *s, ObjectRef *io_found)
{
    size_t cursor = 0;
    ObjId id;
    PageId page;
    while (u64map_next(salvage_first_pages(s->store), &cursor, &id.v, &page.v)) {
        Candidate c = {.table = {id, salvage_header_of(s->store, id)}};
        RowReader r = reader_of(s, c.table, look_for_own_row, &c);
        TRY(id.v > io_found->id.v ? salvage_read_page(cx, &r, page) : ST_OK);
        *io_found = c.names_itself ? c.table : *io_found;
    }
    return ST_OK;
}

static Status locate(Ctx *cx, CatSalvage *s, CatTable *out_table)
{
    Status st = root_locate(cx, s->catalog, out_table, &s->format);
    if (st != ST_CORRUPTED && st != ST_FILE_NOT_FOUND) {
        return st;
    }
    err_clear(cx->err);
    TRY(search_table(cx, s, &out_table->storage.object));
    if (out_table->storage.object.id.v == 0) {
        st = err_set(cx->err, ST_CORRUPTED, "file \"catalog.root\" is lost, and the data file has no list of tables");
        err_hint(cx->err, "Restore a backup.");
        return st;
    }
    salvage_report(s->report, FINDING_MENDED, "File \"catalog.root\" is missing or damaged. It is rebuilt.");
    return ST_OK;
}

/* ---- lost rows ---- */

typedef struct Recovery {
    CatSalvage *salvage;
    U64Map relations; /* row address -> relation_key, of the rows that were not read */
    U64Map moved;     /* the same, of the rows whose page was read */
    uint64_t recovered;
    ObjId table; /* of placement_by_index */
} Recovery;

static Status note_relation(void *arg, Ctx *cx, const BTreeEntry *e)
{
    Recovery *r = arg;
    if (e->key.len != RELATION_KEY_BYTES) {
        return ST_OK;
    }
    const Oid database = load_be32(e->key.p + 1), relid = load_be32(e->key.p + RELATION_KEY_BYTES / 2 + 1);
    BufFrame *f;
    if (placement_find(r->salvage, database, relid) != NULL) {
        return ST_OK;
    }
    Status st = buf_fix(cx, r->salvage->store, tid_page(e->tid), OBJ_NONE, LATCH_SHARED, &f);
    if (st == ST_OK) {
        const bool was_read = page_header_const(buf_page(f))->type == PAGE_TABLE;
        HeapPage page;
        unsigned slot = 0;
        const bool is_deleted =
            was_read && heap_open(buf_page(f), NULL, NULL, &page) == ST_OK && heap_find(&page, e->tid, &slot);
        buf_unfix(f);
        if (was_read) { /* Purge removes the entry before the row, so without the row the two are of different times. */
            return is_deleted || u64map_put(&r->moved, e->tid.v, relation_key(database, relid))
                       ? ST_OK
                       : ctx_nomem(cx, sizeof *e);
        }
    } else if (st != ST_CORRUPTED) {
        return st;
    }
    err_clear(cx->err);
    return u64map_put(&r->relations, e->tid.v, relation_key(database, relid)) ? ST_OK : ctx_nomem(cx, sizeof *e);
}

/* An index has its root, or BTREE_ROOT_LATER, at the start of its user area. Tables and sequences have other things there. */
static Status find_root(Ctx *cx, Store *store, ObjectRef object, PageId *out_root)
{
    uint8_t user[OBJECT_USER_BYTES];
    StoreObject *o;
    BufFrame *f;
    TRY(object_open(cx, store, object, &o));
    Status st = object_read_user(cx, o, user);
    object_close(o);
    TRY(st);
    if (load_u64(user) == BTREE_ROOT_LATER.v) {
        *out_root = BTREE_ROOT_LATER;
        return ST_OK;
    }
    const PageId root = {load_u64(user) & PAGE_NO_MAX};
    *out_root = PAGE_NONE;
    st = buf_fix(cx, store, root, object.id, LATCH_SHARED, &f);
    if (st == ST_OK) {
        *out_root = page_header_const(buf_page(f))->type == PAGE_INDEX ? root : PAGE_NONE;
        buf_unfix(f);
    } else if (st == ST_CORRUPTED) {
        err_clear(cx->err);
        st = ST_OK;
    }
    return st;
}

static bool is_unplaced_table(const CatSalvage *s, ObjId id)
{
    uint64_t unused;
    return u64map_get(salvage_first_pages(s->store), id.v, &unused) && !u64map_get(&s->objects, id.v, &unused);
}

static Status recover_placement(void *arg, Ctx *cx, const BTreeEntry *e)
{
    Recovery *r = arg;
    uint64_t relation;
    const bool has_moved = u64map_get(&r->moved, e->tid.v, &relation);
    if (e->key.len != OBJECT_KEY_BYTES || !(has_moved || u64map_get(&r->relations, e->tid.v, &relation))) {
        return ST_OK;
    }
    const ObjId id = {load_be64(e->key.p + 1) ^ (UINT64_C(1) << 63)};
    Placement p = {.database = (Oid)(relation >> 32), .relid = (Oid)relation, .layouts = heap_null()};
    p.storage.object = (ObjectRef){id, salvage_header_of(r->salvage->store, id)};
    if (p.storage.object.header.v == 0 || (has_moved && !is_unplaced_table(r->salvage, id))) {
        return ST_OK;
    }
    r->recovered++;
    TRY(find_root(cx, r->salvage->store, p.storage.object, &p.storage.root));
    return placement_put(cx, r->salvage, p); /* entries ascend by object id, so the newest storage wins */
}

/* `fn` may return ST_END to stop. */
static Status each_entry(Ctx *cx, Recovery *r, const CatStorage *index, Status (*fn)(void *, Ctx *, const BTreeEntry *))
{
    BTree *tree = NULL;
    Status st = btree_open(cx, r->salvage->store, (BTreeRef){index->object, index->root}, &tree);
    if (st == ST_OK) {
        st = btree_sweep(cx, tree, TID_NONE, fn, r);
    }
    btree_close(tree);
    if (st == ST_END || salvage_can_pass(st)) { /* as many as could be read */
        err_clear(cx->err);
        return ST_OK;
    }
    return st;
}

static Status recover_lost_rows(Ctx *cx, CatSalvage *s, const CatTable *table, uint64_t lost_pages)
{
    Recovery r = {.salvage = s};
    u64map_init(&r.relations, cx->budget);
    u64map_init(&r.moved, cx->budget);
    Status st = each_entry(cx, &r, &table->index_storage[0], note_relation);
    if (st == ST_OK) {
        st = each_entry(cx, &r, &table->index_storage[1], recover_placement);
    }
    if (r.moved.count > 0 || (lost_pages == 0 && r.relations.count > 0)) {
        salvage_report(s->report, FINDING_LOSS,
                       "The list of where tables and indexes are stored has pages of different times. "
                       "Tables that were created in between may be lost.");
    }
    if (lost_pages > 0) {
        salvage_report(
            s->report, r.recovered > 0 && r.recovered >= r.relations.count ? FINDING_MENDED : FINDING_LOSS,
            "The list of where tables and indexes are stored has lost %llu pages. Its indexes give back %llu rows.",
            (unsigned long long)lost_pages, (unsigned long long)r.recovered);
    }
    u64map_done(&r.moved);
    u64map_done(&r.relations);
    return st;
}

static Status note_owner(void *arg, Ctx *cx, const BTreeEntry *e)
{
    Recovery *r = arg;
    BufFrame *f;
    HeapPage page;
    unsigned slot = 0;
    TRY(buf_fix(cx, r->salvage->store, tid_page(e->tid), OBJ_NONE, LATCH_SHARED, &f));
    const ObjId owner = {page_header_const(buf_page(f))->object};
    const bool has_row = heap_open(buf_page(f), NULL, NULL, &page) == ST_OK && heap_find(&page, e->tid, &slot);
    buf_unfix(f);
    if (!has_row || !is_unplaced_table(r->salvage, owner)) {
        return ST_OK;
    }
    r->table = owner;
    return ST_END;
}

Status placement_by_index(Ctx *cx, CatSalvage *s, const CatStorage *index, ObjectRef *out_table)
{
    Recovery r = {.salvage = s};
    TRY(each_entry(cx, &r, index, note_owner));
    const PageId header = salvage_header_of(s->store, r.table);
    *out_table = (ObjectRef){header.v != 0 ? r.table : OBJ_NONE, header};
    return ST_OK;
}

/* ---- all of them ---- */

/* Newer pages come first, so the first row about a relation counts. */
static Status take_row(void *arg, Ctx *cx, const HeapValue *row, Tid tid)
{
    CatSalvage *s = arg;
    Placement p = placement_of(row);
    (void)tid;
    salvage_retire_id(s->store, p.storage.object.id);
    if (placement_find(s, p.database, p.relid) != NULL) {
        return ST_OK;
    }
    if (p.layouts.state == HEAP_PRESENT) {
        const Str bytes = cat_get_str(&p.layouts);
        const char *copy = arena_copy(&s->arena, bytes.p, bytes.len);
        if (copy == NULL) {
            return ctx_nomem(cx, bytes.len);
        }
        p.layouts = cat_str((Str){copy, bytes.len});
    }
    return placement_put(cx, s, p);
}

Status placements_load(Ctx *cx, CatSalvage *s)
{
    CatTable table;
    memset(&table, 0, sizeof table);
    ObjectDamage damage;
    TRY(locate(cx, s, &table));
    TRY(txn_salvage_release_table(cx, s->ts, table.storage.object.id));
    TRY(salvage_judge(cx, s->store, table.storage.object, &damage));
    RowReader r = reader_of(s, table.storage.object, take_row, s);
    TRY(salvage_read_rows(cx, &r));
    if (damage.lost > 0 || table.index_storage[0].object.id.v != 0) {
        TRY(recover_lost_rows(cx, s, &table, damage.lost));
    }
    if (s->format == 0) { /* the root file is lost; the history of formats began with format 3 */
        s->format =
            placement_find(s, 0, cat_table_defs[CAT_rdb_upgrade].oid) != NULL ? CATALOG_FORMAT : CATALOG_FORMAT_OLDEST;
    }
    return ST_OK;
}
