/*
 * storage/seal/encryption.c: a store's keyring, from opening to closing.
 */
#include "base/try.h"
#include "storage/seal/encryption_int.h"

Status encryption_open(Ctx *cx, Store *s, bool is_new)
{
    bool left_over = false;
    TRY(is_new ? vfs_exists(s->vfs, KEYRING_FILE, cx->err, &left_over) : ST_OK);
    TRY(left_over ? vfs_unlink(s->vfs, KEYRING_FILE, cx->err) : ST_OK);
    TRY(keyring_open(cx, s->vfs, s->budget, s->config.master_keys, &s->keyring));
    s->wal->keyring = s->keyring;
    return ST_OK;
}

Status encryption_create(Ctx *cx, Store *s)
{
    uint32_t key_id;
    TRY(keyring_bind(cx, s->keyring, s->control.uuid));
    return s->config.master_keys != NULL ? keyring_add_data_key(cx, s->keyring, SEAL_AES_256_GCM, true, &key_id)
                                         : ST_OK;
}

void encryption_close(Store *s)
{
    keyring_free(s->keyring);
}
