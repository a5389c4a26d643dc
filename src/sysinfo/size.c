/*
 * sysinfo/size.c: how much room things take, and sizes as people read them.
 */

#include "catalog/objects/tablespace.h"
#include "storage/frozen/frozen.h"
#include "storage/object/shrink.h"
#include "storage/page.h"
#include "sysinfo/behavior.h"
#include "sysinfo/groups.h"
#include "sysinfo/sysinfo_int.h"
#include "types/numeric/numeric.h"

static int64_t bytes_of(StoreObject *o, SizeMeasure measure)
{
    if (measure == MEASURE_LENGTH) {
        return (int64_t)object_length(o, true) * PAGE_BYTES;
    }
    const int64_t owned = object_owned_pages(o);
    return (owned - object_frozen_counts(o).frozen_pages) * PAGE_BYTES;
}

/* An empty index counts the root that it will get. Programs divide by its size, which is never 0 in PostgreSQL. */
static int64_t index_bytes(StoreObject *tree, SizeMeasure measure)
{
    const int64_t bytes = (int64_t)(measure == MEASURE_LENGTH ? object_length(tree, false) : object_owned_pages(tree)) * PAGE_BYTES;
    return bytes > 0 ? bytes : PAGE_BYTES;
}

/* The relation, or the table of an index; to be released. NULL: there is no such relation. */
static Status table_of(Ctx *cx, CatView *v, Oid oid, CatRelation **out_table)
{
    CatRelation *rel = NULL;
    *out_table = NULL;
    const Status st = catalog_relation(cx, v, oid, &rel);
    if (st != ST_OK) {
        return st == ST_UNDEFINED_TABLE ? ST_OK : st;
    }
    if (rel->kind != 'i') {
        *out_table = rel;
        return ST_OK;
    }
    const Oid table = rel->index_of;
    catalog_release(rel);
    return catalog_relation(cx, v, table, out_table);
}

/* `oid` is the table or one of its indexes. The rows of a partitioned table are those of its partitions. */
static SysSizes sizes_here(const CatRelation *table, Oid oid, SizeMeasure measure)
{
    SysSizes sizes = {0};
    if (table == NULL || table->partitioning != NULL) {
        return sizes;
    }
    sizes.table = table->table != NULL && table->oid == oid ? bytes_of(txn_table_object(table->table), measure) : 0;
    for (unsigned i = 0; i < table->n_indexes; i++) {
        int64_t bytes = table->indexes[i].tree != NULL ? index_bytes(btree_object(table->indexes[i].tree), measure) : 0;
        if (table->oid == oid) {
            sizes.indexes += bytes;
        } else if (table->indexes[i].oid == oid) {
            sizes.table = bytes;
        }
    }
    return sizes;
}

Status sysinfo_relation_sizes(Ctx *cx, CatView *v, Oid relation, SizeMeasure measure, SysSizes *out_sizes)
{
    CatRelation *table = NULL;
    TRY(table_of(cx, v, relation, &table));
    *out_sizes = sizes_here(table, relation, measure);
    catalog_release(table);
    return ST_OK;
}

/* In all groups. *out_found false: there is no such relation. */
static Status sizes_of(SysRow *r, Oid oid, SizeMeasure measure, SysSizes *out, bool *out_found)
{
    const SysGroups *groups = r->session->groups;
    CatRelation *table = NULL;
    TRY(table_of(r->cx, r->view, oid, &table));
    *out = sizes_here(table, oid, measure);
    *out_found = table != NULL;
    const Status st = table != NULL && groups != NULL ? groups->relation_sizes(r->session->arg, table, oid, measure, out) : ST_OK;
    catalog_release(table);
    return st;
}

/* Tools divide pg_relation_size into ranges of ctid, so it counts every page. The totals follow, or they would be smaller. */
static Status measure_by(SysRow *r, Behavior counts_frozen, SizeMeasure *out_measure)
{
    bool has_behavior = false;
    TRY(sys_has_behavior(r, counts_frozen, &has_behavior));
    *out_measure = has_behavior ? MEASURE_LENGTH : MEASURE_DISK;
    return ST_OK;
}

enum { PART_TABLE = 1, PART_INDEXES = 2 };

/* The space on disk includes pages that are only reserved. No part counts for more than its length, which is in the totals. */
static Status measure_parts(SysRow *r, SizeMeasure measure, unsigned parts)
{
    SysSizes s, on_disk;
    bool found;
    TRY(sizes_of(r, sys_oid(r, 0), MEASURE_LENGTH, &s, &found));
    if (measure == MEASURE_DISK) {
        TRY(sizes_of(r, sys_oid(r, 0), MEASURE_DISK, &on_disk, &found));
        s.table = on_disk.table < s.table ? on_disk.table : s.table;
    }
    r->value.i64 = (parts & PART_TABLE ? s.table : 0) + (parts & PART_INDEXES ? s.indexes : 0);
    return found ? ST_OK : sys_null(r);
}

static Status size_of_parts(SysRow *r, Behavior counts_frozen, unsigned parts)
{
    SizeMeasure measure;
    TRY(measure_by(r, counts_frozen, &measure));
    return measure_parts(r, measure, parts);
}

SYS_FN(relation_size)
{
    return size_of_parts(r, BEHAVIOR_frozen_sizes, PART_TABLE);
}

SYS_FN(table_size)
{
    return size_of_parts(r, BEHAVIOR_uniform_sizes, PART_TABLE);
}

SYS_FN(indexes_size)
{
    return measure_parts(r, MEASURE_LENGTH, PART_INDEXES);
}

SYS_FN(total_size)
{
    return size_of_parts(r, BEHAVIOR_frozen_sizes, PART_TABLE | PART_INDEXES);
}

SYS_FN(disk_size)
{
    SysSizes s;
    bool found;
    TRY(sizes_of(r, sys_oid(r, 0), MEASURE_DISK, &s, &found));
    r->value.i64 = s.table;
    return found ? ST_OK : sys_null(r);
}

/* There is one fork; the others of PostgreSQL are empty. */
SYS_FN(fork_size)
{
    Str fork = sys_str(r, 1);
    static const char *const others[] = {"fsm", "vm", "init"};
    if (str_eq(fork, STR_LIT("main"))) {
        return relation_size_row(r);
    }
    for (size_t i = 0; i < ARRAY_LEN(others); i++) {
        if (str_eq(fork, str_from(others[i]))) {
            return ST_OK;
        }
    }
    Status st = sys_fail(r, ST_INVALID_PARAMETER_VALUE, "invalid fork name");
    err_hint(r->cx->err, "Valid fork names are \"main\", \"fsm\", \"vm\", and \"init\".");
    return st;
}

/* Bytes of a value: strings with a length of one byte, or four. */
SYS_FN(column_size)
{
    const ValueType *t = fn_arg_type(r->fx->call, 0);
    uint32_t len = t->phys == P_STR ? ((const StrView *)r->args[0])->len : 0;
    r->value.i32 = t->phys != P_STR ? (int32_t)phys_bytes((PhysType)t->phys) : (int32_t)(len + (len < 127 ? 1 : 4));
    return ST_OK;
}

/* A function sees a value after it has been decompressed. */
SYS_FN(column_compression)
{
    r->is_null = true;
    return ST_OK;
}

SYS_FN(filenode)
{
    CatRow row;
    TRY(sys_find(r, pg_class_oid_index, sys_oid(r, 0), &row));
    Oid node = row.values != NULL ? cat_get_oid(&row.values[pg_class_relfilenode]) : 0;
    r->value.oid = node != 0 || row.values == NULL ? node : sys_oid(r, 0); /* mapped catalogs keep 0 there */
    return row.values == NULL || strchr("vf", row.values[pg_class_relkind].u8) != NULL ? sys_null(r) : ST_OK;
}

SYS_FN(filenode_relation)
{
    enum { DEFAULT_TABLESPACE = 1663 }; /* pg_class has 0 for it */
    const Oid space = sys_oid(r, 0), node = sys_oid(r, 1);
    const HeapValue key[] = {cat_oid(space == DEFAULT_TABLESPACE ? 0 : space), cat_oid(node)};
    CatRow row;
    TRY(node < OID_FIRST_NORMAL ? sys_find(r, pg_class_oid_index, node, &row)
                                : cat_find_one(r->cx, r->view, pg_class_tblspc_relfilenode_index, key, 2, &row));
    if (row.values == NULL || row.values[pg_class_relpersistence].u8 == 't' || row.values[pg_class_relkind].u8 == 'v') {
        return sys_null(r);
    }
    r->value.oid = cat_get_oid(&row.values[pg_class_oid]);
    return ST_OK;
}

/* ---- databases ---- */

static Status add_storage(Ctx *cx, Store *store, const HeapValue *row, SizeMeasure measure, SysSizes *io_sizes)
{
    StoreObject *object = NULL;
    TRY(object_open(cx, store, (ObjectRef){{row[rdb_storage_object].u64}, {row[rdb_storage_header].u64}}, &object));
    if (row[rdb_storage_root].u64 == PAGE_NONE.v) {
        io_sizes->table += bytes_of(object, measure);
    } else {
        io_sizes->indexes += index_bytes(object, measure);
    }
    object_close(object);
    return ST_OK;
}

/* Reads the page maps that rdb_storage names, and no definition. */
static Status add_up_database(Ctx *cx, CatView *v, Oid database, SizeMeasure measure, SysSizes *out_sizes)
{
    enum { BATCH_ROWS = 256 };
    HeapValue from[] = {cat_oid(database), cat_oid(UINT32_MAX)};
    *out_sizes = (SysSizes){0};
    TRY(database != 0 ? ST_OK : err_set(cx->err, ST_INVALID_CATALOG_NAME, "database with OID 0 does not exist"));
    for (CatRowSet batch = {.n = BATCH_ROWS}; batch.n == BATCH_ROWS;) {
        const ArenaMark mark = arena_mark(cx->arena);
        TRY(cat_find_last(cx, v, rdb_storage_relation_index, from, ARRAY_LEN(from), BATCH_ROWS, &batch));
        for (uint32_t i = 0; i < batch.n; i++) {
            TRY(add_storage(cx, txn_store(catalog_txns(v->catalog)), batch.rows[i].values, measure, out_sizes));
            from[1] = cat_oid(cat_get_oid(&batch.rows[i].values[rdb_storage_relid]) - 1);
        }
        arena_rewind(cx->arena, mark);
    }
    return ST_OK;
}

/* No table is locked. The snapshot keeps the storage of those that are dropped meanwhile (txn/objects.h). */
Status sysinfo_database_sizes(Ctx *cx, CatView *v, Oid database, SizeMeasure measure, SysSizes *out_sizes)
{
    const TxnFresh fresh = txn_fresh_begin(v->txn);
    const Status st = add_up_database(cx, v, database, measure, out_sizes);
    txn_fresh_end(v->txn, fresh);
    return st;
}

static Status database_bytes(SysRow *r, Oid database, SizeMeasure measure, int64_t *out)
{
    const SysGroups *groups = r->session->groups;
    SysSizes sizes;
    TRY(sysinfo_database_sizes(r->cx, r->view, database, measure, &sizes));
    if (groups != NULL) {
        TRY(groups->database_sizes(r->session->arg, database, measure, &sizes));
    }
    *out = sizes.table + sizes.indexes;
    return ST_OK;
}

static Status measure_database(SysRow *r, SizeMeasure measure)
{
    CatObject o;
    bool by_name = r->fx->call->fn->args[0] == OID_NAME;
    TRY(by_name ? catalog_object_named(r->cx, r->view, CAT_DATABASE, 0, sys_str(r, 0), &o)
                : catalog_object(r->cx, r->view, CAT_DATABASE, sys_oid(r, 0), &o));
    if (o.oid == 0 && by_name) {
        return err_set(r->cx->err, ST_INVALID_CATALOG_NAME, "database \"%.*s\" does not exist", (int)sys_str(r, 0).len,
                       sys_str(r, 0).p);
    }
    return o.oid == 0 ? sys_null(r) : database_bytes(r, o.oid, measure, &r->value.i64);
}

SYS_FN(database_size)
{
    SizeMeasure measure;
    TRY(measure_by(r, BEHAVIOR_uniform_sizes, &measure));
    return measure_database(r, measure);
}

SYS_FN(database_disk_size)
{
    return measure_database(r, MEASURE_DISK);
}

/* ---- tablespaces ---- */

Status sysinfo_add_assigned_sizes(Ctx *cx, CatView *v, Oid database, Oid tablespace, SizeMeasure measure, SysSizes *io_sizes)
{
    const ArenaMark mark = arena_mark(cx->arena);
    CatRowSet relations;
    TRY(catalog_tablespace_relations(cx, v, database, tablespace, &relations));
    for (uint32_t i = 0; i < relations.n; i++) {
        const HeapValue key[] = {cat_oid(database), relations.rows[i].values[pg_class_oid]};
        CatRow storage;
        TRY(cat_find_one(cx, v, rdb_storage_relation_index, key, ARRAY_LEN(key), &storage));
        if (storage.values != NULL) {
            TRY(add_storage(cx, txn_store(catalog_txns(v->catalog)), storage.values, measure, io_sizes));
        }
    }
    arena_rewind(cx->arena, mark);
    return ST_OK;
}

static Status add_assigned(SysRow *r, Oid database, Oid tablespace, SizeMeasure measure, SysSizes *io_sizes)
{
    const SysGroups *groups = r->session->groups;
    TRY(sysinfo_add_assigned_sizes(r->cx, r->view, database, tablespace, measure, io_sizes));
    return groups != NULL ? groups->assigned_sizes(r->session->arg, database, tablespace, measure, io_sizes) : ST_OK;
}

/* The default tablespace of a database has all that is in no other. */
static Status add_up_tablespace(SysRow *r, Oid oid, SizeMeasure measure)
{
    CatRowSet databases, tablespaces;
    SysSizes here = {0}, elsewhere = {0};
    TRY(cat_find(r->cx, r->view, pg_database_oid_index, NULL, 0, &databases));
    TRY(cat_find(r->cx, r->view, pg_tablespace_oid_index, NULL, 0, &tablespaces));
    for (const CatRow *row = databases.rows; row < databases.rows + databases.n; row++) {
        const Oid database = cat_get_oid(&row->values[pg_database_oid]);
        int64_t bytes = 0;
        if (cat_get_oid(&row->values[pg_database_dattablespace]) != oid) {
            TRY(add_assigned(r, database, oid, measure, &here));
            continue;
        }
        TRY(database_bytes(r, database, measure, &bytes));
        here.table += bytes;
        for (uint32_t i = 0; i < tablespaces.n; i++) {
            const Oid other = cat_get_oid(&tablespaces.rows[i].values[pg_tablespace_oid]);
            if (other != oid && other != OID_PG_GLOBAL) {
                TRY(add_assigned(r, database, other, measure, &elsewhere));
            }
        }
    }
    r->value.i64 = here.table + here.indexes - elsewhere.table - elsewhere.indexes;
    return ST_OK;
}

SYS_FN(tablespace_size)
{
    const bool by_name = r->fx->call->fn->args[0] == OID_NAME;
    const HeapValue key = by_name ? cat_str(sys_str(r, 0)) : cat_oid(sys_oid(r, 0));
    SizeMeasure measure;
    CatRow row;
    TRY(cat_find_one(r->cx, r->view, by_name ? pg_tablespace_spcname_index : pg_tablespace_oid_index, &key, 1, &row));
    if (row.values == NULL && by_name) {
        return err_set(r->cx->err, ST_UNDEFINED_OBJECT, "tablespace \"%.*s\" does not exist", (int)sys_str(r, 0).len,
                       sys_str(r, 0).p);
    }
    if (row.values == NULL) {
        return sys_null(r);
    }
    const Oid oid = cat_get_oid(&row.values[pg_tablespace_oid]);
    if (oid == OID_PG_GLOBAL) {
        return ST_OK;
    }
    TRY(measure_by(r, BEHAVIOR_uniform_sizes, &measure));
    const TxnFresh fresh = txn_fresh_begin(r->view->txn); /* It keeps the storage of tables that are dropped meanwhile. */
    const Status st = add_up_tablespace(r, oid, measure);
    txn_fresh_end(r->view->txn, fresh);
    return st;
}

SYS_FN(tablespace_location)
{
    Str location;
    TRY(catalog_tablespace_location(r->cx, r->view, sys_oid(r, 0), &location));
    strbuf_append(&r->text, location.p, location.len);
    return ST_OK;
}

static Status tablespace_databases(FnCtx *fx, SrfState *state, const void *const *values)
{
    const Oid tablespace = *(const Oid *)values[0];
    Oid *databases = NULL;
    uint32_t n = 0;
    SysRow r;
    TRY(sys_begin(fx, &r));
    if (tablespace != OID_PG_GLOBAL && tablespace != 0) {
        TRY(catalog_tablespace_databases(r.cx, r.view, tablespace, &databases, &n));
    }
    for (uint32_t i = 0; i < n; i++) {
        TRY(srf_add(fx, state, (const void *[]){&databases[i]}));
    }
    return ST_OK;
}

/* ---- sizes as text ---- */

static const char *const units[] = {"bytes", "kB", "MB", "GB", "TB", "PB"};

/* pg_size_pretty: halves are rounded away from zero; a unit serves up to 10240 of itself (bytes below 10 kB). */
SYS_FN(size_pretty)
{
    int64_t v = sys_i64(r, 0);
    unsigned unit = 0;
    uint64_t a = v < 0 ? 0 - (uint64_t)v : (uint64_t)v;
    if (a >= 10 * 1024) {
        a >>= 9; /* one bit more than needed: for rounding */
        unit = 1;
        while (a >= 2 * 10 * 1024 - 1 && unit + 1 < ARRAY_LEN(units)) {
            a >>= 10;
            unit++;
        }
        a = (a + 1) / 2;
    }
    strbuf_printf(&r->text, "%s%llu %s", v < 0 && a > 0 ? "-" : "", (unsigned long long)a, units[unit]);
    return ST_OK;
}

/* The same of any number; NaN and infinities come to the last unit. */
SYS_FN(size_pretty_numeric)
{
    Arena *arena = r->cx->arena;
    Num n, magnitude, by, one, two, zero;
    unsigned unit = 0;
    TRY(num_from_view(r->cx, arena, r->args[0], &n));
    TRY(num_from_i128(r->cx, arena, 0, 0, &zero));
    TRY(num_from_i128(r->cx, arena, 2, 0, &two));
    for (; unit + 1 < ARRAY_LEN(units); unit++) {
        TRY(num_from_i128(r->cx, arena, unit == 0 ? 10 * 1024 : 2 * 10 * 1024 - 1, 0, &by));
        magnitude = n;
        TRY(num_sign(&n) < 0 ? num_sub(r->cx, arena, &zero, &n, &magnitude) : ST_OK);
        if (num_cmp(&magnitude, &by) < 0) {
            break;
        }
        TRY(num_from_i128(r->cx, arena, unit == 0 ? 512 : 1024, 0, &by)); /* one bit more than needed: for rounding */
        TRY(num_div_trunc(r->cx, arena, &n, &by, &n));
    }
    if (unit > 0) {
        TRY(num_from_i128(r->cx, arena, num_sign(&n) < 0 ? -1 : 1, 0, &one));
        TRY(num_add(r->cx, arena, &n, &one, &n));
        TRY(num_div_trunc(r->cx, arena, &n, &two, &n));
    }
    num_append(&n, &r->text);
    strbuf_printf(&r->text, " %s", units[unit]);
    return ST_OK;
}

static size_t skip_digits(Str s, size_t at)
{
    while (at < s.len && ascii_digit(s.p[at])) {
        at++;
    }
    return at;
}

/* How many bytes of a size are its number; 0 = there is none. An "e" that no exponent follows begins the unit. */
static size_t number_bytes(Str s)
{
    size_t sign = s.len > 0 && (s.p[0] == '-' || s.p[0] == '+');
    size_t at = skip_digits(s, sign), digits = at - sign;
    if (at < s.len && s.p[at] == '.') {
        size_t fraction = at + 1;
        at = skip_digits(s, fraction);
        digits += at - fraction;
    }
    if (digits > 0 && at < s.len && (s.p[at] == 'e' || s.p[at] == 'E')) {
        size_t exponent = at + 1;
        exponent += exponent < s.len && (s.p[exponent] == '-' || s.p[exponent] == '+');
        size_t end = skip_digits(s, exponent);
        at = end > exponent ? end : at;
    }
    return digits > 0 ? at : 0;
}

/* pg_size_bytes: the number may have a fraction, and more digits than a double; so it is a numeric. */
SYS_FN(size_bytes)
{
    Str text = sys_str(r, 0), s = str_trim(text);
    size_t number = number_bytes(s);
    Str unit = str_trim((Str){s.p + number, s.len - number});
    Int128 factor = 1;
    bool known = unit.len == 0 || str_eq_ascii_nocase(unit, STR_LIT("B"));
    for (size_t i = 0; i < ARRAY_LEN(units) && !known; i++) {
        known = str_eq_ascii_nocase(unit, str_from(units[i]));
        factor = known ? factor : factor * 1024;
    }
    if (number == 0 || !known) {
        Status st = err_set(r->cx->err, ST_INVALID_PARAMETER_VALUE, "invalid size: \"%.*s\"", (int)text.len, text.p);
        if (number > 0) {
            err_detail(r->cx->err, "Invalid size unit: \"%.*s\".", (int)unit.len, unit.p);
            err_hint(r->cx->err, "Valid units are \"bytes\", \"kB\", \"MB\", \"GB\", \"TB\", and \"PB\".");
        }
        return st;
    }
    Num n, times;
    TRY(num_parse(r->cx, r->cx->arena, (Str){s.p, number}, &n));
    TRY(num_from_i128(r->cx, r->cx->arena, factor, 0, &times));
    TRY(num_mul(r->cx, r->cx->arena, &n, &times, &n));
    return num_to_i64(&n, &r->value.i64) ? ST_OK : sys_fail(r, ST_NUMERIC_VALUE_OUT_OF_RANGE, "bigint out of range");
}

static const KernelDef kernels[] = {
    SYS("pg_relation_size(regclass)", relation_size, FN_READS_STORAGE | FN_ANY_ROLE),
    SYS("pg_relation_size", fork_size, FN_READS_STORAGE | FN_ANY_ROLE),
    SYS("pg_column_size", column_size, FN_READS_CATALOG | FN_ANY_ROLE),
    SYS("pg_column_compression", column_compression, FN_READS_CATALOG | FN_ANY_ROLE),
    SYS("pg_relation_filenode", filenode, FN_READS_SESSION),
    SYS_F4("pg_filenode_relation", filenode_relation, FN_READS_SESSION),
    SYS("pg_table_size", table_size, FN_READS_STORAGE | FN_ANY_ROLE),
    SYS("pg_indexes_size", indexes_size, FN_READS_STORAGE | FN_ANY_ROLE),
    SYS("pg_total_relation_size", total_size, FN_READS_STORAGE | FN_ANY_ROLE),
    SYS("pg_database_size_name", database_size, FN_READS_STORAGE | FN_RUNS_RESTRICTED),
    SYS("pg_database_size_oid", database_size, FN_READS_STORAGE | FN_RUNS_RESTRICTED),
    SYS("rustdb_disk_size", disk_size, FN_READS_STORAGE | FN_ANY_ROLE),
    SYS("rustdb_database_disk_size", database_disk_size, FN_READS_STORAGE | FN_RUNS_RESTRICTED),
    SYS("pg_tablespace_size_name", tablespace_size, FN_READS_STORAGE),
    SYS("pg_tablespace_size_oid", tablespace_size, FN_READS_STORAGE),
    SYS("pg_tablespace_location", tablespace_location, FN_READS_SESSION),
    SYS("pg_size_pretty", size_pretty),
    SYS("pg_size_pretty_numeric", size_pretty_numeric),
    SYS("pg_size_bytes", size_bytes),
};
static const SrfDef srfs[] = {{.fn = 2556, .rows = tablespace_databases, .flags = FN_READS_STORAGE, .since_format = 7}};
const SysList sys_size_list = {kernels, ARRAY_LEN(kernels), srfs, ARRAY_LEN(srfs)};
