/*
 * catalog/bootstrap.c: the catalogs of a fresh directory.
 *
 * All tables, indexes and rows are made by one transaction. When it is durable, the root file is written: it says where
 * rdb_storage is, and that says where everything else is. So a directory has a root file and a whole catalog, or neither.
 */
#include "base/try.h"
#include "catalog/builtin/rows_int.h"
#include "catalog/upgrade/upgrade_int.h"
#include "types/text/collator.h"

typedef struct Boot {
    Ctx *cx;
    Catalog *c;
    Txn *t;
    const char *admin, *locale;
    CatDatabase *dbs[3]; /* shared, template1, postgres */
    TableFill *fills[CAT_TABLE_COUNT]; /* of the first two */
} Boot;

static STATUS insert_row(Boot *b, CatTableNo no, const HeapValue *row)
{
    if (b->fills[no] == NULL) {
        CatTable *tab;
        TRY(table_handles(b->cx, b->c, b->dbs[cat_table_defs[no].shared ? 0 : 1], no, &tab));
        TRY(fill_new(b->cx, b->c, b->t, tab, no, &b->fills[no]));
    }
    return fill_add(b->cx, b->fills[no], row);
}

/* The database postgres gets a copy of template1's table. */
static STATUS finish_table(Boot *b, CatTableNo no)
{
    TableCopy copy = {.catalog = b->c, .txn = b->t, .no = no, .from = &b->dbs[1]->tables[no], .is_own = true};
    TRY(fill_finish(b->cx, b->fills[no]));
    if (cat_table_defs[no].shared) {
        return ST_OK;
    }
    TRY(table_handles(b->cx, b->c, b->dbs[2], no, &copy.to));
    txn_next_command(b->t);
    return table_copy(b->cx, &copy);
}

typedef struct BootTable {
    Boot *b;
    CatTableNo no;
} BootTable;

static Status insert_builtin(void *arg, const HeapValue *row)
{
    const BootTable *t = arg;
    return insert_row(t->b, t->no, row);
}

/* The rows of a text; without one, the table's built-in rows. */
static STATUS insert_rows(Boot *b, CatTableNo no, const char *text)
{
    BootTable table = {b, no};
    const BuiltinRows to = {b->cx, b->c, no, b->admin, insert_builtin, &table};
    return text != NULL ? builtin_text_rows(&to, str_from(text)) : builtin_rows(&to);
}

static STATUS create_storage(Boot *b, CatDatabase *db)
{
    Status st = ST_OK;
    for (unsigned t = 0; st == ST_OK && t < CAT_TABLE_COUNT; t++) {
        if (cat_table_defs[t].shared != (db->oid == 0)) {
            continue;
        }
        st = database_create_table(b->cx, b->c, b->t, db, (CatTableNo)t);
    }
    return st;
}

STATUS database_create_table(Ctx *cx, Catalog *c, Txn *t, CatDatabase *db, CatTableNo no)
{
    CatTable *tab = &db->tables[no];
    Status st = txn_create_table(cx, t, &tab->storage.object);
    for (unsigned x = 0; st == ST_OK && x < c->indexes[no].n; x++) {
        BTreeRef ref;
        st = txn_create_index(cx, t, &ref);
        if (st == ST_OK) {
            tab->index_storage[x] = (CatStorage){ref.object, ref.root};
        }
    }
    return st;
}

/* Calls fn for the storage of all catalog tables and indexes of a database. */
STATUS database_each_storage(Catalog *c, CatDatabase *db, Status (*fn)(void *arg, Oid relid, const CatStorage *s),
                             void *arg)
{
    Status st = ST_OK;
    for (unsigned t = 0; st == ST_OK && t < CAT_TABLE_COUNT; t++) {
        if (cat_table_defs[t].shared != (db->oid == 0)) {
            continue;
        }
        st = fn(arg, cat_table_defs[t].oid, &db->tables[t].storage);
        for (unsigned x = 0; st == ST_OK && x < c->indexes[t].n; x++) {
            st = fn(arg, cat_index_defs[c->indexes[t].first + x].oid, &db->tables[t].index_storage[x]);
        }
    }
    return st;
}

typedef struct NoteStorage {
    Boot *b;
    CatDatabase *db;
} NoteStorage;

static Status note_storage(void *arg, Oid relid, const CatStorage *s)
{
    NoteStorage *n = arg;
    HeapValue row[] = {cat_oid(n->db->oid),
                       cat_oid(relid),
                       heap_i64((int64_t)s->object.id.v),
                       heap_i64((int64_t)s->object.header.v),
                       heap_i64((int64_t)s->root.v),
                       heap_i64(0),
                       heap_null(),
                       heap_null()};
    return insert_row(n->b, CAT_rdb_storage, row);
}

static STATUS fill_all(Boot *b)
{
    const char *databases =
        arena_printf(b->cx->arena,
                     "1|template1|10|6|c|true|true|-1|3|1|1663|%s|%s|~|~|{=c/postgres,postgres=CTc/postgres}\n"
                     "5|postgres|10|6|c|false|true|-1|3|1|1663|%s|%s|~|~|~\n",
                     b->locale, b->locale, b->locale, b->locale);
    static const char descriptions[] = "1|1262|default template for new databases\n"
                                       "5|1262|default administrative connection database\n";
    Status st = databases != NULL ? ST_OK : ctx_nomem(b->cx, strlen(b->locale));
    for (unsigned d = 0; st == ST_OK && d < 3; d++) {
        st = create_storage(b, b->dbs[d]);
    }
    for (unsigned d = 0; st == ST_OK && d < 3; d++) {
        NoteStorage n = {b, b->dbs[d]};
        st = database_each_storage(b->c, b->dbs[d], note_storage, &n);
    }
    for (unsigned t = 0; st == ST_OK && t < CAT_TABLE_COUNT; t++) {
        st = insert_rows(b, (CatTableNo)t, NULL);
    }
    if (st == ST_OK) {
        st = insert_rows(b, CAT_pg_database, databases);
    }
    if (st == ST_OK) {
        st = insert_rows(b, CAT_pg_shdescription, descriptions);
    }
    if (st == ST_OK) {
        HeapValue created[CAT_COLUMNS_MAX];
        history_row(catalog_new_format(b->c), HISTORY_CREATED, created);
        st = insert_row(b, CAT_rdb_upgrade, created);
    }
    for (unsigned t = 0; t < CAT_TABLE_COUNT; t++) {
        if (st == ST_OK && b->fills[t] != NULL) {
            st = finish_table(b, (CatTableNo)t);
        }
        fill_free(b->cx, b->fills[t]);
    }
    return st;
}

static STATUS check_admin(Ctx *cx, const char *admin)
{
    const size_t n = strlen(admin);
    if (n == 0 || n > CAT_NAME_MAX || !utf8_valid(admin, n, NULL)) {
        return err_set(cx->err, ST_INVALID_NAME, "the administrator's name must have 1 to %d bytes of UTF-8", CAT_NAME_MAX);
    }
    if (strncmp(admin, "pg_", 3) == 0 || strcmp(admin, "public") == 0 || strcmp(admin, "none") == 0) {
        return err_set(cx->err, ST_INVALID_NAME, "the administrator's name \"%s\" is reserved", admin);
    }
    return ST_OK;
}

STATUS catalog_bootstrap(Ctx *cx, Catalog *c, TxnSystem *ts, const char *admin, const char *locale)
{
    Boot b = {.cx = cx, .c = c, .admin = admin, .locale = locale};
    Lsn gate;
    Status st = check_admin(cx, admin);
    if (st == ST_OK && !collator_serves_libc_locale(str_from(locale))) {
        st = err_set(cx->err, ST_INVALID_PARAMETER_VALUE, "invalid locale name: \"%s\"", locale);
    }
    if (st != ST_OK) {
        return st;
    }
    ASSERT(c->shared == NULL);
    c->ts = ts;
    static const Oid oids[3] = {0, OID_TEMPLATE1, OID_POSTGRES_DB};
    for (unsigned d = 0; d < 3; d++) {
        b.dbs[d] = mem_alloc0(c->budget, sizeof(CatDatabase));
        if (b.dbs[d] == NULL) {
            st = ctx_nomem(cx, sizeof(CatDatabase));
            goto out;
        }
        b.dbs[d]->oid = oids[d];
    }
    st = txn_begin(cx, ts, TXN_READ_COMMITTED, false, 0, &b.t);
    if (st != ST_OK) {
        goto out;
    }
    txn_statement(b.t);
    st = fill_all(&b);
    if (st == ST_OK) {
        st = txn_commit(cx, b.t, &gate);
    }
    if (st != ST_OK) {
        (void)txn_abort(cx, b.t);
        goto out;
    }
    st = wal_wait(cx, txn_store(ts), gate);
    if (st == ST_OK) {
        const CatTable *rdb_storage = &b.dbs[0]->tables[CAT_rdb_storage];
        st = c->kept_format != 0 ? root_write_unreconciled(cx, c, rdb_storage, c->kept_format)
                                 : root_write(cx, c, rdb_storage);
    }
out:
    for (unsigned d = 0; d < 3; d++) {
        database_free(c, b.dbs[d]);
    }
    return st;
}
