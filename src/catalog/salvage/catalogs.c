/*
 * catalog/salvage/catalogs.c: copying the catalog tables into new storage.
 *
 * All are copied, damaged or not: they are small, and nothing could verify them before they can be relied on. Built-in
 * rows that are lost come back when the catalog is opened, because the root file is written without its digest.
 */
#include "base/minmax.h"
#include "base/try.h"
#include "catalog/builtin/rows_int.h"
#include "catalog/salvage/salvage_int.h"
#include "catalog/upgrade/upgrade_int.h"
#include "txn/repair/salvage.h"
#include "types/extensions/extension.h"

typedef struct Copy {
    CatSalvage *salvage;
    CatDatabase *db; /* has the new table only */
    CatTableNo no;
    Txn *txn;
    TableFill *fill;
    U64Map keys; /* hashes of the unique keys so far */
    uint64_t rows;
} Copy;

static Oid index_oid(const Catalog *c, CatTableNo no, unsigned x)
{
    return cat_index_defs[c->indexes[no].first + x].oid;
}

/* ---- rows ---- */

/* A row that moved after the end of the log may be there twice. The newer one is read first. */
static Status is_duplicate(Ctx *cx, Copy *copy, const HeapValue *row, bool *out_duplicate)
{
    const Catalog *c = copy->salvage->catalog;
    const CatShape *shape = &c->shapes[copy->no];
    *out_duplicate = false;
    for (unsigned x = 0; x < c->indexes[copy->no].n && !*out_duplicate; x++) {
        const CatIndexDef *d = &cat_index_defs[c->indexes[copy->no].first + x];
        uint64_t columns = 0, unused;
        for (unsigned k = 0; k < d->n_keys; k++) {
            columns |= UINT64_C(1) << shape->keys[x][k].physical;
        }
        const uint64_t hash = builtin_row_hash(d->oid, shape, row, columns) >> 1;
        *out_duplicate = d->unique && u64map_get(&copy->keys, hash, &unused);
        if (d->unique && !u64map_put(&copy->keys, hash, 0)) {
            return ctx_nomem(cx, sizeof hash);
        }
    }
    return ST_OK;
}

static void note_oid(CatSalvage *s, Oid oid)
{
    oid = oid >= OID_ENUM_FIRST ? (oid - OID_ENUM_FIRST) / 2 : oid_is_of_extension(oid) ? 0 : oid;
    s->highest_oid = MAX(oid, s->highest_oid);
}

/* References count too: the row of their object, and the counter, may be on pages of an earlier time. */
static void note_oids_of_row(CatSalvage *s, CatTableNo no, const HeapValue *row)
{
    const CatShape *shape = &s->catalog->shapes[no];
    for (unsigned i = 0; i < shape->layout.n_columns; i++) {
        if (shape->types[i].oid == OID_OID && row[i].state == HEAP_PRESENT) {
            note_oid(s, cat_get_oid(&row[i]));
        }
    }
}

static Status note_database(Ctx *cx, CatSalvage *s, const HeapValue *row)
{
    const Str name = cat_get_str(&row[pg_database_datname]);
    const char *copy = arena_strndup(&s->arena, name.p, name.len);
    return copy != NULL && u64map_put(&s->database_names, cat_get_oid(&row[pg_database_oid]), (uintptr_t)copy)
               ? ST_OK
               : ctx_nomem(cx, name.len);
}

static Status copy_row(void *arg, Ctx *cx, const HeapValue *row, Tid tid)
{
    Copy *copy = arg;
    CatSalvage *s = copy->salvage;
    bool duplicate;
    (void)tid;
    TRY(is_duplicate(cx, copy, row, &duplicate));
    if (duplicate) {
        return ST_OK;
    }
    note_oids_of_row(s, copy->no, row);
    TRY(copy->no == CAT_pg_database ? note_database(cx, s, row) : ST_OK);
    copy->rows++;
    return fill_add(cx, copy->fill, row);
}

static Status write_placements(Ctx *cx, Copy *copy)
{
    CatSalvage *s = copy->salvage;
    /* The shared tables first, as after bootstrap: the search without a root file looks at the first page only. */
    for (int shared = 1; shared >= 0; shared--) {
        for (size_t i = 0; i < s->placements.n; i++) {
            const Placement *p = &s->placements.v[i];
            const HeapValue row[CAT_COLUMNS_MAX] = {
                [rdb_storage_dbid] = cat_oid(p->database),
                [rdb_storage_relid] = cat_oid(p->relid),
                [rdb_storage_object] = heap_i64((int64_t)p->storage.object.id.v),
                [rdb_storage_header] = heap_i64((int64_t)p->storage.object.header.v),
                [rdb_storage_root] = heap_i64((int64_t)p->storage.root.v),
                [rdb_storage_valid_from] = heap_i64((int64_t)p->valid_from.v),
                [rdb_storage_layouts] = p->layouts,
                [rdb_storage_icu_version] = p->icu_version,
            };
            note_oid(s, p->database);
            note_oid(s, p->relid);
            TRY(p->relid != 0 && (p->database == 0) == shared ? fill_add(cx, copy->fill, row) : ST_OK);
        }
    }
    return ST_OK;
}

/* ---- reports ---- */

static const char *consequence(CatTableNo no)
{
    switch (no) {
    case CAT_pg_authid:
        return "Roles are lost; if the administrator is, it comes back as \"postgres\" without a password.";
    case CAT_pg_statistic:
    case CAT_pg_statistic_ext_data: return "Run ANALYZE.";
    case CAT_pg_shdepend:
    case CAT_rdb_label: return "The rows are derived again from the other catalogs.";
    case CAT_pg_description:
    case CAT_pg_shdescription: return "Comments are lost.";
    default: return "Built-in rows are restored; what they held about your own objects is lost.";
    }
}

static Finding loss_of(CatTableNo no)
{
    const bool is_remark = no == CAT_pg_statistic || no == CAT_pg_statistic_ext_data || no == CAT_pg_description ||
                           no == CAT_pg_shdescription;
    return is_remark ? FINDING_OTHER_LOSS : FINDING_LOSS;
}

/* How many rows an undamaged index says that the table had. */
typedef struct FormerRows {
    bool known;
    uint64_t n;
} FormerRows;

static Status count_former_rows(Ctx *cx, const Copy *copy, FormerRows *out_former)
{
    const CatSalvage *s = copy->salvage;
    *out_former = (FormerRows){0};
    for (unsigned x = 0; x < s->catalog->indexes[copy->no].n && !out_former->known; x++) {
        const Placement *p = placement_find(s, copy->db->oid, index_oid(s->catalog, copy->no, x));
        ObjectDamage d = {.map = true};
        TRY(p != NULL ? salvage_judge(cx, s->store, p->storage.object, &d) : ST_OK);
        if (object_is_damaged(&d)) {
            continue;
        }
        BTree *tree = NULL;
        BTreeCheck check = {.report = salvage_ignore_problem};
        Status st = btree_open(cx, s->store, (BTreeRef){p->storage.object, p->storage.root}, &tree);
        st = st == ST_OK ? btree_check(cx, tree, &check) : st;
        btree_close(tree);
        TRY(salvage_can_pass(st) ? ST_OK : st);
        err_clear(cx->err);
        *out_former = (FormerRows){st == ST_OK && check.problems == 0, check.entries};
    }
    return ST_OK;
}

/* Without its map nothing tells which of the damaged pages were the table's, so only an index can rule out a loss. */
static void report_lost_map(const Copy *copy, const char *name, const char *where, FormerRows former)
{
    const Salvage *report = copy->salvage->report;
    if (!former.known) {
        salvage_report(report, loss_of(copy->no),
                       "Catalog table \"%s\" of %s has lost its page map. "
                       "%llu rows were found, and no index tells whether that is all.",
                       name, where, (unsigned long long)copy->rows);
    } else if (former.n > copy->rows) {
        salvage_report(report, loss_of(copy->no),
                       "Catalog table \"%s\" of %s has lost its page map. %llu of about %llu rows were found. %s", name,
                       where, (unsigned long long)copy->rows, (unsigned long long)former.n, consequence(copy->no));
    } else {
        salvage_report(report, FINDING_MENDED, "The page map of catalog table \"%s\" of %s is damaged. It is rebuilt.",
                       name, where);
    }
}

static Status report_table(Ctx *cx, const Copy *copy, const RowReader *r, FormerRows former)
{
    const CatSalvage *s = copy->salvage;
    const char *name = cat_table_defs[copy->no].name, *where = salvage_database_text(cx, s, copy->db->oid);
    ObjectDamage d;
    TRY(salvage_judge(cx, s->store, r->table, &d));
    if (d.newer > 0) {
        salvage_report(s->report, FINDING_LOSS,
                       "Catalog table \"%s\" of %s has changes from after the end of the log. "
                       "Definitions of that time may be incomplete.",
                       name, where);
    } else if (d.lost > 0 || r->unreadable > 0) {
        salvage_report(s->report, loss_of(copy->no), "Catalog table \"%s\" of %s has lost the rows of %llu pages. %s",
                       name, where, (unsigned long long)(d.lost > 0 ? d.lost : 1), consequence(copy->no));
    } else if (d.map) {
        report_lost_map(copy, name, where, former);
    } else if (d.is_mixed || (former.known && former.n > r->rows + r->deleted)) {
        salvage_report(s->report, loss_of(copy->no),
                       "Catalog table \"%s\" of %s has pages of different times. Definitions may be lost or outdated.",
                       name, where);
    }
    return ST_OK;
}

static Status report_indexes(Ctx *cx, const Copy *copy)
{
    const CatSalvage *s = copy->salvage;
    const Catalog *c = s->catalog;
    for (unsigned x = 0; x < c->indexes[copy->no].n; x++) {
        const Placement *p = placement_find(s, copy->db->oid, index_oid(c, copy->no, x));
        ObjectDamage d = {0};
        TRY(p != NULL ? salvage_judge(cx, s->store, p->storage.object, &d) : ST_OK);
        if (object_is_damaged(&d) && d.newer == 0) {
            salvage_report(s->report, FINDING_MENDED, "Catalog index \"%s\" of %s is damaged. It is rebuilt.",
                           cat_index_defs[c->indexes[copy->no].first + x].name,
                           salvage_database_text(cx, s, copy->db->oid));
        }
    }
    return ST_OK;
}

/* ---- one table ---- */

static Status place_new_storage(Ctx *cx, const Copy *copy)
{
    CatSalvage *s = copy->salvage;
    const CatTable *table = &copy->db->tables[copy->no];
    Placement p = {copy->db->oid, cat_table_defs[copy->no].oid, table->storage, TS_NONE, heap_null(), heap_null()};
    TRY(placement_put(cx, s, p));
    for (unsigned x = 0; x < s->catalog->indexes[copy->no].n; x++) {
        p.relid = index_oid(s->catalog, copy->no, x);
        p.storage = table->index_storage[x];
        TRY(placement_put(cx, s, p));
    }
    return ST_OK;
}

static Status fill_copy(Ctx *cx, Copy *copy, ObjectRef old)
{
    CatSalvage *s = copy->salvage;
    RowReader r = {
        .store = s->store, .table = old, .shape = &s->catalog->shapes[copy->no].shape, .fn = copy_row, .arg = copy};
    CatTable *table;
    FormerRows former;
    TRY(report_indexes(cx, copy));
    TRY(count_former_rows(cx, copy, &former));
    TRY(database_create_table(cx, s->catalog, copy->txn, copy->db, copy->no));
    TRY(place_new_storage(cx, copy));
    TRY(table_handles(cx, s->catalog, copy->db, copy->no, &table));
    TRY(fill_new(cx, s->catalog, copy->txn, table, copy->no, &copy->fill));
    if (copy->no == CAT_rdb_storage) {
        TRY(write_placements(cx, copy));
    } else {
        TRY(salvage_read_rows(cx, &r));
        TRY(report_table(cx, copy, &r, former));
    }
    TRY(fill_finish(cx, copy->fill));
    return copy->no == CAT_rdb_storage ? root_write_unreconciled(cx, s->catalog, table, s->format) : ST_OK;
}

static Status copy_in_transaction(Ctx *cx, Copy *copy, ObjectRef old)
{
    Lsn gate;
    TRY(txn_begin(cx, copy->salvage->ts, TXN_READ_COMMITTED, false, 0, &copy->txn));
    txn_statement(copy->txn);
    Status st = fill_copy(cx, copy, old);
    if (st == ST_OK) {
        st = txn_commit(cx, copy->txn, &gate);
    }
    if (st != ST_OK) {
        (void)txn_abort(cx, copy->txn); /* st says what failed first */
    }
    return st;
}

static Status rewrite_table(Ctx *cx, CatSalvage *s, Oid database, CatTableNo no, ObjectRef old)
{
    TRY(txn_salvage_release_table(cx, s->ts, old.id));
    Copy copy = {.salvage = s, .db = mem_alloc0(s->catalog->budget, sizeof(CatDatabase)), .no = no};
    if (copy.db == NULL) {
        return ctx_nomem(cx, sizeof(CatDatabase));
    }
    copy.db->oid = database;
    u64map_init(&copy.keys, cx->budget);
    const ArenaMark mark = arena_mark(cx->arena);
    Status st = copy_in_transaction(cx, &copy, old);
    arena_rewind(cx->arena, mark);
    u64map_done(&copy.keys);
    fill_free(cx, copy.fill);
    database_free(s->catalog, copy.db);
    return st == ST_OK ? store_tick(cx, s->store) : st;
}

/* ---- all of them ---- */

/* Opening the catalog creates a missing table together with its indexes, so those that are left of it go. */
static void remove_indexes_without_table(CatSalvage *s)
{
    U64Map *by_relation = &s->by_relation;
    for (size_t i = 0; i < s->placements.n; i++) {
        Placement *p = &s->placements.v[i];
        for (unsigned x = 0; p->relid < OID_FIRST_NORMAL && x < CAT_INDEX_COUNT; x++) {
            const CatIndexDef *d = &cat_index_defs[x];
            if (d->oid == p->relid && d->table != CAT_rdb_storage &&
                placement_find(s, p->database, cat_table_defs[d->table].oid) == NULL) {
                (void)u64map_remove(by_relation, relation_key(p->database, p->relid), NULL);
                p->relid = 0;
            }
        }
    }
}

static Status rewrite_tables(Ctx *cx, CatSalvage *s, bool shared)
{
    for (size_t i = 0; i < s->placements.n; i++) {
        const Placement p = s->placements.v[i];
        const CatTableNo no = cat_table_number(p.relid);
        if ((p.database == 0) == shared && no < CAT_TABLE_COUNT && no != CAT_rdb_storage) {
            TRY(rewrite_table(cx, s, p.database, no, p.storage.object));
        }
    }
    return ST_OK;
}

Status catalogs_rewrite(Ctx *cx, CatSalvage *s)
{
    remove_indexes_without_table(s);
    TRY(rewrite_tables(cx, s, true)); /* first, for the names of the databases */
    TRY(rewrite_tables(cx, s, false));
    return rewrite_table(cx, s, 0, CAT_rdb_storage, (ObjectRef){OBJ_NONE, PAGE_NONE});
}
