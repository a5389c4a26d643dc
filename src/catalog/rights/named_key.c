/*
 * catalog/rights/named_key.c: see named_key.h.
 *
 * A wrapped key lies in four columns of 16 bytes and not in one bytea, because an update overwrites a fixed column where
 * it is. So a key that is dropped leaves no copy in the free space of its page, for later backups to take along.
 */
#include "catalog/rights/named_key.h"

#include <stdio.h>

#include "base/try.h"
#include "catalog/catalog_int.h"
#include "storage/seal/keyring.h"

enum { PART_BYTES = 16, PARTS = sizeof(WrappedKey) / PART_BYTES, CONTEXT_BYTES = 48 };
STATIC_ASSERT(rdb_key_version_part4 == rdb_key_version_part1 + PARTS - 1, "the columns of a wrapped key");

static HeapValue time_value(int64_t time_us)
{
    return (HeapValue){.u64 = (uint64_t)time_us, .state = HEAP_PRESENT};
}

static CatNamedKey key_of(const HeapValue *row)
{
    if (row == NULL) {
        return (CatNamedKey){0};
    }
    const Str name = cat_get_str(&row[rdb_key_name]);
    CatNamedKey key = {.id = cat_get_oid(&row[rdb_key_id]),
                       .cipher = (SealCipher)row[rdb_key_cipher].u32,
                       .version = (int32_t)row[rdb_key_newest].u32,
                       .created_us = (int64_t)row[rdb_key_created_at].u64,
                       .rotated_us = (int64_t)row[rdb_key_rotated_at].u64};
    (void)snprintf(key.name, sizeof key.name, "%.*s", (int)name.len, name.p);
    return key;
}

static Status find_key(Ctx *cx, CatView *v, CatIndexNo index, HeapValue by, CatNamedKey *out_key)
{
    CatRow row;
    TRY(cat_find_one(cx, v, index, &by, 1, &row));
    *out_key = key_of(row.values);
    return ST_OK;
}

Status catalog_named_key(Ctx *cx, CatView *v, Str name, CatNamedKey *out_key)
{
    *out_key = (CatNamedKey){0};
    return name.len <= CAT_NAME_MAX ? find_key(cx, v, rdb_key_name_index, cat_str(name), out_key) : ST_OK;
}

Status catalog_named_key_by_id(Ctx *cx, CatView *v, Oid id, CatNamedKey *out_key)
{
    return find_key(cx, v, rdb_key_id_index, cat_oid(id), out_key);
}

Status catalog_each_named_key(Ctx *cx, CatView *v, Status (*fn)(void *arg, const CatNamedKey *key), void *arg)
{
    CatRowSet set;
    TRY(cat_find(cx, v, rdb_key_name_index, NULL, 0, &set));
    for (uint32_t i = 0; i < set.n; i++) {
        const CatNamedKey key = key_of(set.rows[i].values);
        TRY(ctx_poll(cx));
        TRY(fn(arg, &key));
    }
    return ST_OK;
}

/* ---- versions ---- */

static Keyring *keyring_of(CatView *v)
{
    return store_keyring(txn_store(catalog_txns(v->catalog)));
}

/* It is authenticated, so the row of one version cannot be passed off as that of another. */
static Str context_of(const CatNamedKey *key, int32_t version, char room[CONTEXT_BYTES])
{
    (void)snprintf(room, CONTEXT_BYTES, "named key %u %d %d", key->id, version, (int)key->cipher);
    return str_from(room);
}

static void put_wrapped(const WrappedKey *wrapped, HeapValue *io_row)
{
    for (size_t i = 0; i < PARTS; i++) {
        HeapValue *part = &io_row[rdb_key_version_part1 + i];
        *part = (HeapValue){.state = HEAP_PRESENT};
        memcpy(part->bytes, (const uint8_t *)wrapped + i * PART_BYTES, PART_BYTES);
    }
}

static Status add_version(Ctx *cx, CatView *v, const CatNamedKey *key)
{
    HeapValue row[rdb_key_version_part4 + 1] = {
        [rdb_key_version_key] = cat_oid(key->id), [rdb_key_version_number] = cat_int4(key->version)};
    uint8_t secret[SEAL_KEY_BYTES];
    char context[CONTEXT_BYTES];
    WrappedKey wrapped;
    os_random_bytes(secret, sizeof secret);
    const Status st = keyring_wrap(cx, keyring_of(v), context_of(key, key->version, context), secret, &wrapped);
    seal_wipe(secret, sizeof secret);
    TRY(st);
    put_wrapped(&wrapped, row);
    return cat_insert(cx, v, CAT_rdb_key_version, row);
}

Status catalog_named_key_secret(Ctx *cx, CatView *v, const CatNamedKey *key, int32_t version, SealKey *out_secret,
                                bool *out_found)
{
    const HeapValue by[] = {cat_oid(key->id), cat_int4(version)};
    char context[CONTEXT_BYTES];
    WrappedKey wrapped;
    CatRow row;
    TRY(cat_find_one(cx, v, rdb_key_version_key_index, by, ARRAY_LEN(by), &row));
    *out_found = row.values != NULL;
    if (row.values == NULL) {
        return ST_OK;
    }
    for (size_t i = 0; i < PARTS; i++) {
        memcpy((uint8_t *)&wrapped + i * PART_BYTES, row.values[rdb_key_version_part1 + i].bytes, PART_BYTES);
    }
    out_secret->cipher = key->cipher;
    return keyring_unwrap(cx, keyring_of(v), context_of(key, version, context), &wrapped, out_secret->bytes);
}

/* ---- changes ---- */

static Status name_taken(Ctx *cx, Str name)
{
    err_clear(cx->err);
    return err_set(cx->err, ST_DUPLICATE_OBJECT, "key \"%.*s\" already exists", (int)name.len, name.p);
}

Status catalog_create_named_key(Ctx *cx, CatView *v, Str name, SealCipher cipher, int64_t now_us, Oid *out_id)
{
    CatNamedKey key = {.cipher = cipher, .version = 1};
    ASSERT(name.len > 0 && name.len <= CAT_NAME_MAX);
    TRY(catalog_new_oid(cx, v->catalog, &key.id));
    const HeapValue row[] = {[rdb_key_id] = cat_oid(key.id),
                             [rdb_key_name] = cat_str(name),
                             [rdb_key_cipher] = cat_int4((int32_t)cipher),
                             [rdb_key_newest] = cat_int4(key.version),
                             [rdb_key_created_at] = time_value(now_us),
                             [rdb_key_rotated_at] = time_value(now_us)};
    const Status st = cat_insert(cx, v, CAT_rdb_key, row);
    TRY(st == ST_UNIQUE_VIOLATION ? name_taken(cx, name) : st);
    *out_id = key.id;
    return add_version(cx, v, &key);
}

/* Rotation and drop change this row first, so one of two that run side by side fails. */
static Status key_row(Ctx *cx, CatView *v, Oid id, CatRow *out_row)
{
    const HeapValue by = cat_oid(id);
    TRY(cat_find_one(cx, v, rdb_key_id_index, &by, 1, out_row));
    return out_row->values != NULL ? ST_OK : err_set(cx->err, ST_SERIALIZATION_FAILURE, "key was dropped concurrently");
}

Status catalog_rotate_named_key(Ctx *cx, CatView *v, CatNamedKey *io_key, int64_t now_us)
{
    CatRow row;
    TRY(key_row(cx, v, io_key->id, &row));
    *io_key = key_of(row.values);
    if (io_key->version == INT32_MAX) {
        return err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "key \"%s\" cannot have more versions", io_key->name);
    }
    const CatSet sets[] = {{rdb_key_newest, cat_int4(++io_key->version)}, {rdb_key_rotated_at, time_value(now_us)}};
    TRY(cat_set(cx, v, CAT_rdb_key, &row, sets, ARRAY_LEN(sets)));
    return add_version(cx, v, io_key);
}

Status catalog_drop_named_key(Ctx *cx, CatView *v, Oid id)
{
    const HeapValue by = cat_oid(id);
    CatRowSet versions;
    CatRow row;
    TRY(key_row(cx, v, id, &row));
    TRY(cat_delete(cx, v, CAT_rdb_key, &row));
    TRY(cat_find(cx, v, rdb_key_version_key_index, &by, 1, &versions));
    for (uint32_t i = 0; i < versions.n; i++) {
        HeapValue blank[rdb_key_version_part4 + 1];
        memcpy(blank, versions.rows[i].values, sizeof blank);
        put_wrapped(&(WrappedKey){0}, blank);
        TRY(cat_update(cx, v, CAT_rdb_key_version, &versions.rows[i], blank));
    }
    TRY(delete_where(cx, v, rdb_key_version_key_index, &by, 1));
    return delete_where(cx, v, rdb_key_grant_key_index, &by, 1);
}

/* ---- grants ---- */

Status catalog_grant_named_key(Ctx *cx, CatView *v, Oid id, Oid role, bool granted)
{
    const HeapValue grant[] = {[rdb_key_grant_key] = cat_oid(id), [rdb_key_grant_role] = cat_oid(role)};
    CatRow row;
    TRY(cat_find_one(cx, v, rdb_key_grant_key_index, grant, ARRAY_LEN(grant), &row));
    if (granted == (row.values != NULL)) {
        return ST_OK;
    }
    return granted ? cat_insert(cx, v, CAT_rdb_key_grant, grant) : cat_delete(cx, v, CAT_rdb_key_grant, &row);
}

Status catalog_named_key_grantees(Ctx *cx, CatView *v, Oid id, Oid **out_roles, uint32_t *out_n)
{
    const HeapValue by = cat_oid(id);
    CatRowSet grants;
    TRY(cat_find(cx, v, rdb_key_grant_key_index, &by, 1, &grants));
    Oid *roles = ARENA_ARRAY(cx->arena, Oid, grants.n);
    if (roles == NULL) {
        return ctx_nomem(cx, grants.n * sizeof *roles);
    }
    for (uint32_t i = 0; i < grants.n; i++) {
        roles[i] = cat_get_oid(&grants.rows[i].values[rdb_key_grant_role]);
    }
    *out_roles = roles;
    *out_n = grants.n;
    return ST_OK;
}

Status catalog_may_use_named_key(Ctx *cx, CatView *v, Oid id, Oid role, bool *out_may)
{
    CatObject user;
    Oid *grantees = NULL;
    uint32_t n = 0;
    TRY(catalog_object(cx, v, CAT_ROLE, role, &user));
    *out_may = user.superuser;
    TRY(*out_may ? ST_OK : catalog_named_key_grantees(cx, v, id, &grantees, &n));
    for (uint32_t i = 0; i < n && !*out_may; i++) {
        *out_may = grantees[i] == 0;
        TRY(*out_may ? ST_OK : catalog_is_member(cx, v, role, grantees[i], CAT_PRIVILEGED, out_may));
    }
    return ST_OK;
}
