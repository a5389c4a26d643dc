/*
 * catalog/shard/seed/common.c: which catalogs are seeded, and their rows as bytes (see seed_int.h).
 */
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "catalog/shard/seed/seed_int.h"
#include "catalog/upgrade/features.h"

/* ---- tables and databases ---- */

static SeedTreatment of_shared_table(CatTableNo table)
{
    switch (table) {
    case CAT_pg_auth_members:
    case CAT_pg_authid:
    case CAT_pg_database:
    case CAT_pg_db_role_setting:
    case CAT_pg_parameter_acl:
    case CAT_pg_shdepend:
    case CAT_pg_shdescription:
    case CAT_pg_shseclabel:
    case CAT_pg_tablespace:
    case CAT_rdb_allowed:
    case CAT_rdb_database:
    case CAT_rdb_default:
    case CAT_rdb_group:
    case CAT_rdb_membership:
    case CAT_rdb_password:
    case CAT_rdb_tablespace:
    case CAT_rdb_role: return SEED_COPIED;
    default: return SEED_LEFT;
    }
}

static SeedTreatment of_database_table(CatTableNo table)
{
    switch (table) {
    case CAT_pg_largeobject:
    case CAT_pg_largeobject_metadata:
    case CAT_pg_statistic:
    case CAT_pg_statistic_ext_data:
    case CAT_pg_subscription_rel:
    case CAT_rdb_projection:
    case CAT_rdb_projection_state: return SEED_EMPTIED;
    default: return SEED_COPIED;
    }
}

SeedTreatment seed_treatment(Catalog *c, CatTableNo table, Oid database)
{
    if (cat_table_defs[table].shared != (database == 0)) {
        return SEED_LEFT;
    }
    if (table == CAT_rdb_membership &&
        !feature_is_active(c, FEATURE_MEMBERSHIP_OPTIONS)) { /* The other group may run release 0.2. */
        return SEED_LEFT;
    }
    if (table == CAT_rdb_tablespace && !feature_is_active(c, FEATURE_TABLESPACES)) {
        return SEED_LEFT;
    }
    if (table == CAT_rdb_database && !feature_is_active(c, FEATURE_PLACED_DATABASES)) {
        return SEED_LEFT;
    }
    if (table == CAT_rdb_default && !feature_is_active(c, FEATURE_STORED_DEFAULTS)) {
        return SEED_LEFT;
    }
    if (table == CAT_pg_shdepend &&
        feature_is_active(c, FEATURE_SHARED_DEPENDENCIES)) { /* The group derives its own. */
        return SEED_LEFT;
    }
    return database == 0 ? of_shared_table(table) : of_database_table(table);
}

Status catalog_database_oids(Ctx *cx, CatView *v, Oid **out_databases, uint32_t *out_n)
{
    CatRowSet set;
    TRY(cat_find(cx, v, pg_database_oid_index, NULL, 0, &set));
    Oid *oids = ARENA_ARRAY(cx->arena, Oid, set.n);
    if (oids == NULL) {
        return ctx_nomem(cx, set.n * sizeof *oids);
    }
    for (uint32_t i = 0; i < set.n; i++) {
        oids[i] = cat_get_oid(&set.rows[i].values[pg_database_oid]);
    }
    *out_databases = oids;
    *out_n = set.n;
    return ST_OK;
}

/* ---- numbers and parts ---- */

size_t seed_part_begin(StrBuf *out)
{
    seed_put(out, 0);
    return out->len;
}

void seed_part_end(StrBuf *out, size_t begin)
{
    if (!out->failed) {
        store_u64(out->p + begin - sizeof(uint64_t), out->len - begin);
    }
}

uint64_t seed_table_stamp(const Catalog *c, CatTableNo table)
{
    return (uint64_t)cat_table_defs[table].oid << 32 | c->columns[table].n;
}

Status seed_malformed(Ctx *cx)
{
    (void)err_set(cx->err, ST_PROTOCOL_VIOLATION, "invalid catalog rows from another group");
    return ST_PROTOCOL_VIOLATION;
}

static Status take_bytes(Ctx *cx, Str *io, uint64_t len, Str *out)
{
    if (len > io->len) {
        return seed_malformed(cx);
    }
    *out = (Str){io->p, len};
    *io = (Str){io->p + len, io->len - len};
    return ST_OK;
}

Status seed_take(Ctx *cx, Str *io, uint64_t *out_number)
{
    Str bytes = {0};
    TRY(take_bytes(cx, io, sizeof *out_number, &bytes));
    *out_number = load_u64(bytes.p);
    return ST_OK;
}

Status seed_take_part(Ctx *cx, Str *io, Str *out_part)
{
    uint64_t len = 0;
    TRY(seed_take(cx, io, &len));
    return take_bytes(cx, io, len, out_part);
}

Status seed_take_stamp(Ctx *cx, const Catalog *c, CatTableNo table, Str *io)
{
    uint64_t stamp = 0;
    TRY(seed_take(cx, io, &stamp));
    return stamp == seed_table_stamp(c, table) ? ST_OK : seed_malformed(cx);
}

/* ---- rows ---- */

void seed_put_row(const Catalog *c, CatTableNo table, const HeapValue *row, StrBuf *out)
{
    for (unsigned i = 0; i < c->columns[table].n; i++) {
        const unsigned width = c->shapes[table].columns[i].width;
        strbuf_putc(out, (char)(row[i].state == HEAP_NULL));
        if (row[i].state != HEAP_NULL && width == HEAP_STRING) {
            strbuf_append(out, &row[i].view.len, sizeof(uint32_t));
            strbuf_append(out, heap_view_ptr(&row[i].view), row[i].view.len);
        } else if (row[i].state != HEAP_NULL) {
            strbuf_append(out, row[i].bytes, heap_width_bytes(width));
        }
    }
}

static Status take_value(Ctx *cx, unsigned width, Str *io, HeapValue *out)
{
    Str bytes = {0};
    TRY(take_bytes(cx, io, width == HEAP_STRING ? sizeof(uint32_t) : heap_width_bytes(width), &bytes));
    if (width == HEAP_STRING) {
        TRY(take_bytes(cx, io, load_u32(bytes.p), &bytes));
        *out = cat_str(bytes);
    } else {
        *out = (HeapValue){.state = HEAP_PRESENT};
        memcpy(out->bytes, bytes.p, bytes.len);
    }
    return ST_OK;
}

Status seed_take_row(Ctx *cx, const Catalog *c, CatTableNo table, Str *io, HeapValue *out_row)
{
    for (unsigned i = 0; i < c->columns[table].n; i++) {
        Str is_null = {0};
        TRY(take_bytes(cx, io, 1, &is_null));
        out_row[i] = heap_null();
        if (is_null.p[0] == 0) {
            TRY(take_value(cx, c->shapes[table].columns[i].width, io, &out_row[i]));
        } else if (cat_column_defs[c->columns[table].first + i].not_null) {
            return seed_malformed(cx);
        }
    }
    return ST_OK;
}

/* The highest bit is clear, because UINT64_MAX is no key of a map. */
uint64_t seed_row_hash(Str row)
{
    return XXH3_64bits(row.p, row.len) >> 1;
}

Status seed_bag_fill(Ctx *cx, Str hashes, U64Map *io_bag)
{
    while (hashes.len > 0) {
        uint64_t hash = 0, count = 0;
        TRY(seed_take(cx, &hashes, &hash));
        TRY(hash <= INT64_MAX ? ST_OK : seed_malformed(cx));
        u64map_get(io_bag, hash, &count);
        TRY(u64map_put(io_bag, hash, count + 1) ? ST_OK : ctx_nomem(cx, io_bag->count * sizeof hash));
    }
    return ST_OK;
}

bool seed_bag_take(U64Map *bag, uint64_t hash)
{
    uint64_t count = 0;
    if (!u64map_remove(bag, hash, &count)) {
        return false;
    }
    const bool has_room = count == 1 || u64map_put(bag, hash, count - 1);
    ASSERT(has_room);
    return true;
}
