/*
 * catalog/bootstrap.c: the catalogs of a fresh directory.
 *
 * All tables, indexes and rows are made by one transaction. When it is durable, the root file is written: it says where
 * rdb_storage is, and that says where everything else is. So a directory has a root file and a whole catalog, or neither.
 */
#include <stdio.h>

#include "base/try.h"
#include "catalog/builtin/rows_int.h"
#include "catalog/objects/collation.h"
#include "catalog/rights/shared_depend.h"
#include "catalog/upgrade/features.h"
#include "catalog/upgrade/upgrade_int.h"
#include "pg_text/fields.h"
#include "types/text/collator.h"

typedef struct Boot {
    Ctx *cx;
    Catalog *c;
    Txn *t;
    const char *admin, *collate, *ctype;
    bool has_postgres_regex;
    CatDatabase *dbs[2]; /* shared, postgres; template1 is deferred (define/template.h) */
    TableFill *fill;     /* of the table that is being filled */
} Boot;

static Status insert_row(void *boot, const HeapValue *row)
{
    const Boot *b = boot;
    return fill_add(b->cx, b->fill, row);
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
    return insert_row(n->b, row);
}

/* The datcollversion of the first databases, as builtin_text_rows reads it. */
static const char *first_version(const Boot *b)
{
    const int format = catalog_new_format(b->c);
    if (b->has_postgres_regex && format >= feature_format(FEATURE_GLIBC_CLASSES)) {
        return GLIBC_CLASSES_MARK;
    }
    return format >= feature_format(FEATURE_GLIBC_ORDER) ? GLIBC_MARK : "~";
}

static STATUS insert_databases(const Boot *b, const BuiltinRows *to)
{
    const char *version = first_version(b);
    const char *databases =
        arena_printf(b->cx->arena,
                     "1|template1|10|6|c|true|true|-1|3|1|1663|%s|%s|~|%s|{=c/postgres,postgres=CTc/postgres}\n"
                     "5|postgres|10|6|c|false|true|-1|3|1|1663|%s|%s|~|%s|~\n",
                     b->collate, b->ctype, version, b->collate, b->ctype, version);
    return databases != NULL ? builtin_text_rows(to, str_from(databases)) : ctx_nomem(b->cx, strlen(b->collate));
}

static STATUS insert_rows(Boot *b, CatTableNo no)
{
    static const char descriptions[] = "1|1262|" PG_TEXT_DATABASE_template1 "\n"
                                       "5|1262|" PG_TEXT_DATABASE_postgres "\n";
    const BuiltinRows to = {b->cx, b->c, no, b->admin, insert_row, b};
    HeapValue created[CAT_COLUMNS_MAX];
    TRY(builtin_rows(&to));
    switch (no) {
    case CAT_pg_database: return insert_databases(b, &to);
    case CAT_pg_shdescription: return builtin_text_rows(&to, str_from(descriptions));
    case CAT_rdb_counter: /* No object names a role that can be dropped. */
        shared_depend_complete_row(created);
        return catalog_new_format(b->c) >= feature_format(FEATURE_SHARED_DEPENDENCIES) ? insert_row(b, created) : ST_OK;
    case CAT_rdb_upgrade:
        history_row(catalog_new_format(b->c), HISTORY_CREATED, created);
        return insert_row(b, created);
    case CAT_rdb_storage:
        for (unsigned d = 0; d < ARRAY_LEN(b->dbs); d++) {
            TRY(database_each_storage(b->c, b->dbs[d], note_storage, &(NoteStorage){b, b->dbs[d]}));
        }
        return ST_OK;
    default: return ST_OK;
    }
}

/* One table after the other, so that each uses the memory of the one before. */
static STATUS fill_table(Boot *b, CatTableNo no)
{
    CatTable *table = NULL;
    TRY(table_handles(b->cx, b->c, b->dbs[cat_table_defs[no].shared ? 0 : 1], no, &table));
    TRY(fill_new(b->cx, b->c, b->t, table, no, &b->fill));
    Status st = insert_rows(b, no);
    if (st == ST_OK) {
        st = fill_finish(b->cx, b->fill);
    }
    fill_free(b->cx, b->fill);
    return st;
}

static STATUS fill_all(Boot *b)
{
    for (unsigned d = 0; d < ARRAY_LEN(b->dbs); d++) {
        TRY(create_storage(b, b->dbs[d]));
    }
    for (CatTableNo no = 0; no < CAT_TABLE_COUNT; no++) {
        TRY(fill_table(b, no));
    }
    return ST_OK;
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

STATUS catalog_bootstrap(Ctx *cx, Catalog *c, TxnSystem *ts, const char *admin, const char *locale,
                         bool has_postgres_regex)
{
    char collate[64], ctype[64];
    int end = 0;
    const bool has_two = sscanf(locale, "LC_COLLATE=%63[^;];LC_CTYPE=%63s%n", collate, ctype, &end) == 2 && locale[end] == '\0';
    Boot b = {.cx = cx, .c = c, .admin = admin, .collate = has_two ? collate : locale, .ctype = has_two ? ctype : locale};
    b.has_postgres_regex = has_postgres_regex;
    Lsn gate;
    Status st = check_admin(cx, admin);
    if (st == ST_OK && !(collator_serves_libc_locale(str_from(b.collate)) && collator_serves_libc_locale(str_from(b.ctype)))) {
        st = err_set(cx->err, ST_INVALID_PARAMETER_VALUE, "invalid locale name: \"%s\"", locale);
    }
    if (st != ST_OK) {
        return st;
    }
    ASSERT(c->shared == NULL);
    c->ts = ts;
    storage_format_allow(ts, catalog_new_format(c));
    static const Oid oids[] = {0, OID_POSTGRES_DB};
    for (unsigned d = 0; d < ARRAY_LEN(b.dbs); d++) {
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
    for (unsigned d = 0; d < ARRAY_LEN(b.dbs); d++) {
        database_free(c, b.dbs[d]);
    }
    return st;
}
