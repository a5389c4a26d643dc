/*
 * storage/seal/encryption.c: a store's keyring from opening to closing, and new data keys.
 */
#include "base/try.h"
#include "os/temp.h"
#include "storage/pool/damage.h"
#include "storage/entries/entry_log.h"
#include "storage/follow/follow.h"
#include "storage/seal/encryption_int.h"

/* ---- opening and closing ---- */

Status encryption_open(Ctx *cx, Store *s, bool is_new)
{
    bool left_over = false;
    s->conversion = mem_alloc0(s->budget, sizeof *s->conversion);
    if (s->conversion == NULL) {
        return ctx_nomem(cx, sizeof *s->conversion);
    }
    mutex_init(&s->conversion->watch_mutex, RANK_SERVER);
    mutex_init(&s->conversion->slot_mutex, RANK_SERVER);
    mutex_init(&s->conversion->key_mutex, RANK_PLAN_CACHE);
    TRY(is_new ? vfs_exists(s->vfs, KEYRING_FILE, cx->err, &left_over) : ST_OK);
    TRY(left_over ? vfs_unlink(s->vfs, KEYRING_FILE, cx->err) : ST_OK);
    if (s->config.entry_log != NULL) {
        s->keyring = entry_log_keyring(s->config.entry_log);
        keyring_set_maker(s->keyring, encryption_log_key, s);
    } else {
        TRY(keyring_open(cx, s->vfs, s->budget, s->config.master_keys, &s->keyring));
        s->wal->keyring = s->keyring;
    }
    if (keyring_current(s->keyring) != 0) {
        temp_begin_sealing(s->vfs);
    }
    return ST_OK;
}

Status encryption_create(Ctx *cx, Store *s)
{
    uint32_t key_id;
    TRY(keyring_bind(cx, s->keyring, s->control.uuid));
    if (s->config.master_keys == NULL) {
        return ST_OK;
    }
    temp_begin_sealing(s->vfs);
    return keyring_add_data_key(cx, s->keyring, SEAL_AES_256_GCM, true, &key_id);
}

Status encryption_start(Ctx *cx, Store *s)
{
    const MasterKeys *masters = s->config.master_keys;
    bool rotated = false;
    s->config.master_keys = NULL;
    if (masters == NULL || master_keys_count(masters) == 1 || store_is_salvaged(s)) {
        return ST_OK;
    }
    TRY(keyring_set_masters(cx, s->keyring, masters, &rotated));
    s->conversion->master_changed_at_start = rotated;
    if (rotated) {
        log_line(s->log, LOG_INFO, "the keyring is now sealed with the first key of %s", master_keys_source(masters));
    }
    return ST_OK;
}

void encryption_close(Store *s)
{
    if (s->config.entry_log == NULL) {
        keyring_free(s->keyring);
    } else if (s->keyring != NULL) {
        keyring_set_source(s->keyring, NULL, NULL);
        keyring_set_maker(s->keyring, NULL, NULL);
    }
    if (s->conversion != NULL) {
        mutex_done(&s->conversion->watch_mutex);
        mutex_done(&s->conversion->slot_mutex);
        mutex_done(&s->conversion->key_mutex);
        mem_free(s->budget, s->conversion, sizeof *s->conversion);
    }
}

/* ---- new data keys ---- */

Status store_encrypt(Ctx *cx, Store *s, SealCipher cipher, uint32_t *out_key_id)
{
    if (store_failed(s) || atomic_load_explicit(&s->read_only, memory_order_acquire)) {
        return store_failed_error(s, cx->err);
    }
    if (s->config.entry_log != NULL) {
        return store_is_follower(s) ? store_follower_error(cx->err)
                                    : encryption_log_key(s, cx, KEY_DATA, cipher, out_key_id);
    }
    TRY(keyring_add_data_key(cx, s->keyring, cipher, false, out_key_id));
    temp_begin_sealing(s->vfs);
    writer_kick(s);
    return ST_OK;
}

void store_set_key_rotation(Store *s, int64_t interval_us)
{
    atomic_store_explicit(&s->conversion->rotation_us, interval_us, memory_order_relaxed); /* relaxed: a setting */
}

void store_on_key_rotation(Store *s, KeyRotated *fn, void *arg)
{
    Conversion *c = s->conversion;
    mutex_lock(&c->watch_mutex);
    c->on_rotation = fn;
    c->on_rotation_arg = arg;
    mutex_unlock(&c->watch_mutex);
}

static Status rotate_if_due(Ctx *cx, Store *s, const KeyringStatus *keys)
{
    Conversion *c = s->conversion;
    const int64_t interval_us = atomic_load_explicit(&c->rotation_us, memory_order_relaxed); /* relaxed: a setting */
    uint32_t key_id = 0;
    if (interval_us == 0 || store_is_follower(s) || os_wall_us() - keys->key_made_us < interval_us) {
        return ST_OK;
    }
    mutex_lock(&c->watch_mutex);
    const Status st = store_encrypt(cx, s, keys->cipher, &key_id);
    if (st == ST_OK && c->on_rotation != NULL) {
        c->on_rotation(c->on_rotation_arg, key_id);
    }
    mutex_unlock(&c->watch_mutex);
    return st;
}

/* A follower's conversion waits for a checkpoint of the leader, which an idle leader would never make. */
static void checkpoint_for_followers(Store *s)
{
    const int64_t every_us =
        atomic_load_explicit(&s->checkpoint_every_us, memory_order_relaxed); /* relaxed: a setting */
    const int64_t last_us = atomic_load_explicit(&s->last_checkpoint_us, memory_order_relaxed);
    if (s->config.entry_log != NULL && !store_is_follower(s) && every_us > 0 &&
        os_monotonic_us() - last_us >= every_us) {
        atomic_fetch_add_explicit(&s->checkpoint_wanted, 1, memory_order_acq_rel);
    }
}

Status encryption_work(Ctx *cx, Store *s, bool *out_more)
{
    *out_more = false;
    if (keyring_current(s->keyring) == 0 || store_is_salvaged(s) ||
        atomic_load_explicit(&s->status, memory_order_acquire) != STORE_RUNNING) {
        return ST_OK;
    }
    const KeyringStatus keys = keyring_status(s->keyring);
    checkpoint_for_followers(s);
    return keys.state == ENCRYPTION_ON ? rotate_if_due(cx, s, &keys) : conversion_step(cx, s, &keys, out_more);
}

/* ---- progress ---- */

static uint32_t extents_left(Store *s, const KeyringStatus *keys)
{
    const uint64_t progress = atomic_load_explicit(&s->conversion->progress, memory_order_relaxed); /* only shown */
    if (progress >> 32 == keys->key_id) {
        return (uint32_t)progress;
    }
    spin_lock(&s->space.lock); /* the page writer has not begun yet */
    const uint32_t n_extents = s->space.n_extents;
    spin_unlock(&s->space.lock);
    return n_extents > keys->extents_converted ? n_extents - keys->extents_converted : 0;
}

const char *encryption_state_name(EncryptionState state)
{
    return state == ENCRYPTION_OFF ? "off" : state == ENCRYPTION_CONVERTING ? "converting" : "on";
}

EncryptionStatus store_encryption(Store *s)
{
    EncryptionStatus status = {.keys = keyring_status(s->keyring),
                               .master_changed_at_start = s->conversion->master_changed_at_start,
                               .pages_rewritten = count_read(&s->conversion->pages_rewritten)};
    if (status.keys.state == ENCRYPTION_CONVERTING) {
        status.pages_left = (uint64_t)extents_left(s, &status.keys) * EXTENT_PAGES;
    }
    return status;
}
