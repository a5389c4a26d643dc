/*
 * catalog/upgrade/upgrade.c: brings the catalog of an older directory up to this program's.
 *
 * There are three phases: catalog tables that are missing are created, the built-in rows of each database are
 * reconciled, and the numbered steps run. Each is made of ordinary transactions that first look at what is there, so
 * after a crash the whole upgrade is run again and does what is left.
 *
 * U1  Step.run commits together with its row in rdb_upgrade, and runs only if there is no such row: exactly once.
 * U2  No transaction of an upgrade waits for a lock. A prepared transaction may hold it, and on a single server nobody
 *     can end that before the engine is open.
 */
#include "base/minmax.h"
#include "base/try.h"
#include "catalog/frozen_xid.h"
#include "catalog/objects/publication.h"
#include "catalog/objects/trigger.h"
#include "catalog/shard/database_owner.h"
#include "catalog/shard/whole.h"
#include "catalog/upgrade/defaults.h"
#include "catalog/upgrade/upgrade_int.h"
#include "types/datetime/datetime.h"

/* ---- the steps ---- */

typedef struct Step {
    int format; /* that the step leads to, from the one before */
    const char *description;
    /* What new tables and built-in rows do not cover. Either may be NULL. */
    Status (*run)(Ctx *cx, CatView *v); /* once, with a view of the shared tables */
    Status (*run_in_database)(Ctx *cx,
                              CatView *v); /* with each reconciliation of a database, so it must be repeatable */
} Step;

void history_row(int format, const char *description, HeapValue out_row[CAT_COLUMNS_MAX])
{
    out_row[rdb_upgrade_format] = cat_int4(format);
    out_row[rdb_upgrade_reached_at] = heap_i64(os_wall_us() - SECS_1970_TO_2000 * 1000000);
    out_row[rdb_upgrade_description] = cat_text(description);
}

/* A directory of format 2 was created as such, at a time that it does not record. */
static Status begin_history(Ctx *cx, CatView *v)
{
    HeapValue row[CAT_COLUMNS_MAX];
    history_row(2, HISTORY_CREATED, row);
    row[rdb_upgrade_reached_at] = heap_null();
    return cat_insert(cx, v, CAT_rdb_upgrade, row);
}

/* A prepared transaction that has locked the table may have dropped the key. ALTER TABLE adds the triggers then. */
static Status add_triggers_of(void *arg, Ctx *cx, const CatRow *constraint)
{
    CatView *v = arg;
    if (constraint->values[pg_constraint_contype].u8 != 'f') {
        return ST_OK;
    }
    for (unsigned side = 0; side < 2; side++) {
        const HeapValue *table = &constraint->values[side == 0 ? pg_constraint_conrelid : pg_constraint_confrelid];
        const LockTag tag = lock_tag_table(v->database, cat_get_oid(table));
        Status st = lock_acquire(cx, txn_lock_owner(v->txn), &tag, LOCK_ACCESS_SHARE, LOCK_TRY, -1);
        if (st != ST_OK) {
            return st == ST_WOULD_BLOCK ? ST_OK : st;
        }
    }
    return catalog_add_triggers(cx, v, cat_get_oid(&constraint->values[pg_constraint_oid]));
}

static Status add_foreign_key_triggers(Ctx *cx, CatView *v)
{
    return cat_scan(cx, v, CAT_pg_constraint, add_triggers_of, v);
}

/* A row that another transaction has changed is left to the table's next ANALYZE. */
static Status set_frozen_xid_of(void *view, Ctx *cx, const CatRow *row)
{
    const CatSet sets[] = {{pg_class_relfrozenxid, cat_oid(CAT_FROZEN_XID)},
                           {pg_class_relminmxid, cat_oid(CAT_MIN_MULTIXACT)}};
    const Status st = lacks_frozen_xid(row) ? cat_set(cx, view, CAT_pg_class, row, sets, ARRAY_LEN(sets)) : ST_OK;
    if (st != ST_LOCK_NOT_AVAILABLE) {
        return st;
    }
    err_clear(cx->err);
    return ST_OK;
}

static Status set_frozen_xids(Ctx *cx, CatView *v)
{
    return cat_scan(cx, v, CAT_pg_class, set_frozen_xid_of, v);
}

/* Gives a table's check the rows of pg_depend that a new one gets. A table that is locked is left as it is. */
static Status complete_check(void *view, Ctx *cx, const CatRow *constraint)
{
    CatView *v = view;
    const CatAddress check = {cat_table_defs[CAT_pg_constraint].oid,
                              cat_get_oid(&constraint->values[pg_constraint_oid]), 0};
    const CatAddress table = {cat_table_defs[CAT_pg_class].oid,
                              cat_get_oid(&constraint->values[pg_constraint_conrelid]), 0};
    if (constraint->values[pg_constraint_contype].u8 != 'c' || table.oid == 0) {
        return ST_OK;
    }
    const LockTag tag = lock_tag_table(v->database, table.oid);
    const Status st = lock_acquire(cx, txn_lock_owner(v->txn), &tag, LOCK_ACCESS_SHARE, LOCK_TRY, -1);
    if (st != ST_OK) {
        return st == ST_WOULD_BLOCK ? ST_OK : st;
    }
    CatDependency *on = NULL;
    uint32_t n = 0, n_columns = 0;
    TRY(catalog_dependencies(cx, v, check, &on, &n));
    for (uint32_t i = 0; i < n; i++) {
        if (on[i].object.class_id == table.class_id && on[i].object.oid == table.oid) {
            if (on[i].object.sub == 0 ? on[i].type == 'a' : on[i].type == 'n') {
                return ST_OK; /* it has them */
            }
            if (on[i].object.sub != 0) {
                on[n_columns++] = on[i];
            }
        }
    }
    for (uint32_t i = 0; i < n_columns; i++) {
        TRY(catalog_depend(cx, v, check, on[i].object, 'n'));
    }
    return n_columns == 0 ? catalog_depend(cx, v, check, table, 'a') : ST_OK;
}

static Status complete_checks(Ctx *cx, CatView *v)
{
    return cat_scan(cx, v, CAT_pg_constraint, complete_check, v);
}

static const Step steps[] = {
    {3, "history of formats, triggers of foreign keys", begin_history, add_foreign_key_triggers},
    {4, "collations only on types that have them", whole_note_gathering, drop_needless_collations},
    {5, "rules and routine bodies are stored bound", NULL, set_frozen_xids},
    {6, "defaults of the earlier release, exact dependencies", NULL, NULL},
    {7, "character classes of new databases", NULL, complete_checks},
    {8, "collations inside rows, arrays and jsonb", NULL, NULL},
};
STATIC_ASSERT(ARRAY_LEN(steps) == CATALOG_FORMAT - CATALOG_FORMAT_OLDEST, "one step for each format");

static STATUS begin(Ctx *cx, Catalog *c, Oid database, CatView *out_view)
{
    TRY(internal_begin(cx, c, database, out_view));
    txn_lock_owner(out_view->txn)->never_waits = true; /* U2 */
    return ST_OK;
}

static Status note_format(void *io_newest, Ctx *cx, const CatRow *row)
{
    int *newest = io_newest;
    const int format = (int)row->values[rdb_upgrade_format].u32;
    (void)cx;
    *newest = MAX(format, *newest);
    return ST_OK;
}

Status history_newest(Ctx *cx, Catalog *c, int *out_format)
{
    CatView v;
    int newest = 0;
    TRY(begin(cx, c, 0, &v));
    TRY(internal_end(cx, &v, cat_scan(cx, &v, CAT_rdb_upgrade, note_format, &newest)));
    *out_format = newest;
    return ST_OK;
}

static STATUS run_step(Ctx *cx, CatView *v, const Step *step)
{
    CatRow done;
    HeapValue row[CAT_COLUMNS_MAX];
    history_row(step->format, step->description, row);
    TRY(cat_find_one(cx, v, rdb_upgrade_format_index, &row[rdb_upgrade_format], 1, &done));
    if (done.values != NULL) {
        return ST_OK;
    }
    log_line(v->catalog->log, LOG_INFO, "upgrade: step to format %d: %s", step->format, step->description);
    TRY(step->run != NULL ? step->run(cx, v) : ST_OK);
    return cat_insert(cx, v, CAT_rdb_upgrade, row);
}

/*
 * All steps commit together, so after a crash the history still ends with the format that the upgrade came from. The root
 * file of a replica may name an earlier one.
 */
static STATUS run_steps(Ctx *cx, CatView *v, int format)
{
    int newest = 0;
    TRY(cat_scan(cx, v, CAT_rdb_upgrade, note_format, &newest));
    for (int from = format; from < CATALOG_FORMAT; from++) {
        const Step *step = &steps[from - CATALOG_FORMAT_OLDEST];
        ASSERT(step->format == from + 1);
        TRY(run_step(cx, v, step));
    }
    return keep_defaults_of_format(cx, v, newest != 0 ? newest : format);
}

/* ---- new catalog tables ---- */

static STATUS add_table(Ctx *cx, CatView *v, CatDatabase *db, CatTableNo no)
{
    Catalog *c = v->catalog;
    const CatTable *table = &db->tables[no];
    TRY(database_create_table(cx, c, v->txn, db, no));
    TRY(storage_add(cx, v, db->oid, cat_table_defs[no].oid, &table->storage, TS_NONE, NULL));
    for (unsigned x = 0; x < c->indexes[no].n; x++) {
        const Oid index = cat_index_defs[c->indexes[no].first + x].oid;
        TRY(storage_add(cx, v, db->oid, index, &table->index_storage[x], TS_NONE, NULL));
    }
    log_line(c->log, LOG_INFO, "upgrade: adding catalog table %s", cat_table_defs[no].name);
    return ST_OK;
}

static STATUS add_tables_to(Ctx *cx, CatView *v, Oid database)
{
    CatDatabase *db = ARENA_ARRAY(cx->arena, CatDatabase, 1); /* only receives where the new tables are */
    if (db == NULL) {
        return ctx_nomem(cx, sizeof *db);
    }
    db->oid = database;
    for (CatTableNo no = 0; no < CAT_TABLE_COUNT; no++) {
        StorageRow found;
        if (cat_table_defs[no].shared == (database == 0)) {
            Status st = storage_find(cx, v, database, cat_table_defs[no].oid, &found);
            TRY(st == ST_NOT_FOUND ? add_table(cx, v, db, no) : st);
        }
    }
    return ST_OK;
}

static Status add_tables_to_listed(void *arg, Ctx *cx, const CatRow *row)
{
    const Oid database = cat_get_oid(&row->values[pg_database_oid]);
    bool is_stored = true;
    if (database >= OID_FIRST_NORMAL) { /* Another group may own it. */
        TRY(catalog_database_is_stored(cx, arg, database, &is_stored));
    }
    return is_stored ? add_tables_to(cx, arg, database) : ST_OK;
}

static STATUS add_tables(Ctx *cx, CatView *v)
{
    TRY(add_tables_to(cx, v, 0));
    /* A catalog that is open finds its new tables when they are first used. */
    TRY(v->catalog->stale_format == 0 ? database_fill(cx, v->catalog, v, v->catalog->shared) : ST_OK);
    return cat_scan(cx, v, CAT_pg_database, add_tables_to_listed, v);
}

/* ---- built-in rows ---- */

/* What the operator can do about a failure that concerns one database alone; NULL if the failure concerns all. */
static const char *remedy(Status st)
{
    switch (st) {
    case ST_LOCK_NOT_AVAILABLE:
        return "a prepared transaction has changed a catalog row that the upgrade needs; commit it or roll it back";
    case ST_UNIQUE_VIOLATION: return "an object in a system schema has the name of a new built-in one; rename it";
    case ST_CORRUPTED:
    case ST_INDEX_CORRUPTED: return "a catalog table is damaged; run \"rustdb check\"";
    default: return NULL;
    }
}

static STATUS upgrade_database(Ctx *cx, CatView *v, int format, Reconciled *out_counts)
{
    TRY(reconcile_database(cx, v, out_counts));
    for (size_t i = 0; v->database != 0 && i < ARRAY_LEN(steps); i++) {
        TRY(steps[i].format > format && steps[i].run_in_database != NULL ? steps[i].run_in_database(cx, v) : ST_OK);
    }
    return catalog_touch_all_relations(cx, v);
}

/* `what` names the database in the log. */
static STATUS reconcile(Ctx *cx, Catalog *c, int format, Oid database, const char *what, bool *io_complete)
{
    CatView v;
    Reconciled counts = {0};
    ArenaMark mark = arena_mark(cx->arena);
    Status st = begin(cx, c, database, &v);
    if (st == ST_INVALID_CATALOG_NAME) { /* Another group owns it. */
        err_clear(cx->err);
        return ST_OK;
    }
    if (st == ST_OK) {
        st = internal_end(cx, &v, upgrade_database(cx, &v, format, &counts));
    }
    arena_rewind(cx->arena, mark);
    if (st == ST_OK) {
        log_line(c->log, LOG_INFO, "upgrade: %s: %u built-in rows added, %u changed, %u removed", what, counts.added,
                 counts.changed, counts.removed);
    } else if (remedy(st) != NULL) {
        log_line(c->log, LOG_WARNING,
                 "upgrade: %s: the built-in objects stay as they were until a later start: %s (%s)", what, remedy(st),
                 st == ST_LOCK_NOT_AVAILABLE ? "see pg_prepared_xacts" : cx->err->message);
        err_clear(cx->err);
        *io_complete = false;
        st = ST_OK;
    }
    return st;
}

static STATUS reconcile_all(Ctx *cx, Catalog *c, int format, bool *io_complete)
{
    CatView v;
    CatRowSet databases = {0};
    TRY(reconcile(cx, c, format, 0, "shared catalogs", io_complete));
    TRY(begin(cx, c, 0, &v));
    TRY(internal_end(cx, &v, cat_find(cx, &v, pg_database_oid_index, NULL, 0, &databases)));
    for (uint32_t i = 0; i < databases.n; i++) {
        const HeapValue *row = databases.rows[i].values;
        const Str name = cat_get_str(&row[pg_database_datname]);
        const char *what =
            arena_printf(cx->arena, "database \"%.*s\" (%u of %u)", (int)name.len, name.p, i + 1, databases.n);
        TRY(what != NULL ? reconcile(cx, c, format, cat_get_oid(&row[pg_database_oid]), what, io_complete)
                         : ctx_nomem(cx, name.len));
    }
    return ST_OK;
}

/* ---- the whole ---- */

void catalog_set_log(Catalog *c, Log *log)
{
    c->log = log;
}

Status upgrade_catalog(Ctx *cx, Catalog *c, int format, bool *out_complete)
{
    CatView v;
    bool complete = true;
    Store *store = txn_store(c->ts);
    ASSERT(format >= CATALOG_FORMAT_OLDEST && format <= CATALOG_FORMAT);
    TRY(begin(cx, c, 0, &v));
    TRY(internal_end(cx, &v, add_tables(cx, &v)));
    TRY(reconcile_all(cx, c, format, &complete));
    TRY(begin(cx, c, 0, &v));
    TRY(internal_end(cx, &v, run_steps(cx, &v, format)));
    TRY(wal_wait(cx, store, wal_end(store)));
    log_line(c->log, LOG_INFO, "upgrade: the catalog has format %d", CATALOG_FORMAT);
    *out_complete = complete;
    return ST_OK;
}
