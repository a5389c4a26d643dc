/*
 * catalog/rights/named_key.h: the keys that encrypt single values (docs/secure/KEYS.md), in the private tables rdb_key,
 * rdb_key_version and rdb_key_grant. They are shared by all databases. Only catalog_may_use_named_key looks at
 * privileges.
 *
 * Each version of a key is 32 random bytes, wrapped by the keyring (storage/seal/keyring.h). A change of the master key
 * rewrites only the keyring, so these rows stay as they are.
 */
#ifndef RDB_CATALOG_NAMED_KEY_H
#define RDB_CATALOG_NAMED_KEY_H

#include "catalog/catalog.h"
#include "storage/seal/seal.h"

typedef struct CatNamedKey {
    Oid id; /* 0: there is no such key */
    char name[CAT_NAME_MAX + 1];
    SealCipher cipher;
    int32_t version;                /* the newest, from 1 */
    int64_t created_us, rotated_us; /* timestamptz; equal for version 1 */
} CatNamedKey;

/* Finds a key by name. out_key->id is 0 if there is none. */
STATUS catalog_named_key(Ctx *cx, CatView *v, Str name, CatNamedKey *out_key);
/* Finds a key by id. out_key->id is 0 if there is none. */
STATUS catalog_named_key_by_id(Ctx *cx, CatView *v, Oid id, CatNamedKey *out_key);
/* Calls fn for each key, in no order. */
STATUS catalog_each_named_key(Ctx *cx, CatView *v, Status (*fn)(void *arg, const CatNamedKey *key), void *arg);
/*
 * Decrypts one version of the key into *out_secret, which the caller must wipe. *out_found is false if the key has no
 * such version.
 */
STATUS catalog_named_key_secret(Ctx *cx, CatView *v, const CatNamedKey *key, int32_t version, SealKey *out_secret,
                                bool *out_found);

/* Creates a key with its version 1. Fails with 42710 if the name is taken, and with 55000 without a master key. */
STATUS catalog_create_named_key(Ctx *cx, CatView *v, Str name, SealCipher cipher, int64_t now_us, Oid *out_id);
/* Adds a new version of the key, which encrypts from now on, and updates *io_key. */
STATUS catalog_rotate_named_key(Ctx *cx, CatView *v, CatNamedKey *io_key, int64_t now_us);
/* Removes the key with its grants, and overwrites all its versions. */
STATUS catalog_drop_named_key(Ctx *cx, CatView *v, Oid id);

/* Grants or revokes the use of a key; role 0 is PUBLIC. Doing either twice is allowed. */
STATUS catalog_grant_named_key(Ctx *cx, CatView *v, Oid id, Oid role, bool granted);
/* Lists the roles that the key has been granted to, ascending, in cx->arena. */
STATUS catalog_named_key_grantees(Ctx *cx, CatView *v, Oid id, Oid **out_roles, uint32_t *out_n);
/* Sets *out_may to whether `role` is a superuser or has the privileges of a grantee of the key, including PUBLIC. */
STATUS catalog_may_use_named_key(Ctx *cx, CatView *v, Oid id, Oid role, bool *out_may);

#endif
