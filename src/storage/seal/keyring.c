/*
 * storage/seal/keyring.c: a keyring in memory. A change is made on a copy of the content, written to the file, and only
 * then shown to other threads (K1, K4).
 */
#include <sodium.h>

#include "base/cache.h"
#include "base/try.h"
#include "os/thread.h"
#include "storage/seal/encryption.h"
#include "storage/seal/key_witness.h"
#include "storage/seal/keyring_int.h"
#include "storage/seal/master_seal.h"

enum { LANES = 32 };

/* Threads that seal at the same time take different lanes. */
typedef struct Lane {
    alignas(CACHE_LINE_BYTES) Mutex mutex; /* RANK_LEAF */
    Sealer *sealer;                        /* made before the first key is shown */
} Lane;

struct Keyring {
    Budget *budget;
    Vfs *vfs;                 /* NULL: it cannot be changed */
    Mutex change_mutex;       /* RANK_TASK: one change at a time */
    bool file_is_unsure;      /* guarded by change_mutex: a write has failed, perhaps after its rename */
    SpinLock lock;            /* RANK_LEAF */
    KeyringContent content;   /* changes under both locks; either one allows reading it */
    _Atomic uint32_t current; /* as in `content`, for paths that every page takes */
    _Atomic bool converted;
    MasterSource *source; /* may be NULL; changes under `lock` */
    void *source_arg;
    KeyMaker *maker; /* may be NULL */
    void *maker_arg;
    KeyWitness *witness; /* may be NULL */
    void *witness_arg;
    Lane lanes[LANES];
};

/* ---- opening and closing ---- */

static Status ring_new(Ctx *cx, Vfs *vfs, Budget *budget, Keyring **out_ring)
{
    Keyring *ring = mem_alloc_aligned(budget, sizeof *ring, alignof(Keyring));
    if (ring == NULL) {
        return ctx_nomem(cx, sizeof *ring);
    }
    memset(ring, 0, sizeof *ring);
    ring->budget = budget;
    ring->vfs = vfs;
    mutex_init(&ring->change_mutex, RANK_TASK);
    spin_init(&ring->lock, RANK_LEAF);
    for (unsigned i = 0; i < LANES; i++) {
        mutex_init(&ring->lanes[i].mutex, RANK_LEAF);
    }
    *out_ring = ring;
    return ST_OK;
}

void keyring_free(Keyring *ring)
{
    if (ring == NULL) {
        return;
    }
    for (unsigned i = 0; i < LANES; i++) {
        sealer_free(ring->lanes[i].sealer);
        mutex_done(&ring->lanes[i].mutex);
    }
    keyring_content_done(&ring->content, ring->budget);
    mutex_done(&ring->change_mutex);
    mem_free(ring->budget, ring, sizeof *ring);
}

static Status make_sealers(Ctx *cx, Keyring *ring)
{
    for (unsigned i = 0; i < LANES; i++) {
        TRY(ring->lanes[i].sealer == NULL ? sealer_new(ring->budget, cx->err, &ring->lanes[i].sealer) : ST_OK);
    }
    return ST_OK;
}

/* Exchanges the content with *io_content. */
static void publish(Keyring *ring, KeyringContent *io_content)
{
    KeyringContent old;
    spin_lock(&ring->lock);
    old = ring->content;
    ring->content = *io_content;
    /* Release, both: whoever sees the id finds the key and the sealers. */
    atomic_store_explicit(&ring->converted, ring->content.facts.converted != 0, memory_order_release);
    atomic_store_explicit(&ring->current, ring->content.facts.current, memory_order_release);
    spin_unlock(&ring->lock);
    *io_content = old;
    seal_wipe(&old, sizeof old);
}

static Status take_first_master(Ctx *cx, const MasterKeys *masters, KeyringContent *c)
{
    c->has_master = masters != NULL;
    if (masters == NULL) {
        return ST_OK;
    }
    c->recipe = master_recipe_new(masters, 0);
    return master_key_derive(masters, 0, &c->recipe, cx->err, &c->master);
}

/* `bytes` is NULL if there is no file. */
static Status open_ring(Ctx *cx, Vfs *vfs, const Str *bytes, Budget *budget, const MasterKeys *masters,
                        Keyring **out_ring)
{
    Keyring *ring = NULL;
    KeyringContent c = {0};
    TRY(ring_new(cx, vfs, budget, &ring));
    ASSERT(ring != NULL);
    Status st =
        bytes != NULL ? keyring_decode(cx, *bytes, budget, NULL, masters, &c) : take_first_master(cx, masters, &c);
    if (st == ST_OK && bytes != NULL) {
        st = make_sealers(cx, ring);
    }
    if (st == ST_OK) {
        publish(ring, &c);
        *out_ring = ring;
    } else {
        keyring_free(ring);
    }
    keyring_content_done(&c, budget);
    return st;
}

Status keyring_open(Ctx *cx, Vfs *vfs, Budget *budget, const MasterKeys *masters, Keyring **out_ring)
{
    StrBuf file;
    bool exists = false;
    strbuf_init(&file, budget);
    Status st = keyring_file_read(cx, vfs, &file, &exists);
    if (st == ST_OK) {
        const Str bytes = strbuf_str(&file);
        st = open_ring(cx, vfs, exists ? &bytes : NULL, budget, masters, out_ring);
    }
    strbuf_done(&file);
    return st;
}

Status keyring_open_bytes(Ctx *cx, Str bytes, Budget *budget, const MasterKeys *masters, Keyring **out_ring)
{
    return open_ring(cx, NULL, &bytes, budget, masters, out_ring);
}

Status keyring_bind(Ctx *cx, Keyring *ring, const uint8_t uuid[16])
{
    KeyringLabel *label = &ring->content.label;
    if (label->generation > 0 && memcmp(label->uuid, uuid, sizeof label->uuid) != 0) {
        return err_set(cx->err, ST_CONFIG_FILE_ERROR, "file \"%s\" belongs to another data directory", KEYRING_FILE);
    }
    memcpy(label->uuid, uuid, sizeof label->uuid);
    return ST_OK;
}

void keyring_tell_uuid(const Keyring *ring, uint8_t io_uuid[16])
{
    const KeyringLabel *label = &ring->content.label;
    if (label->generation > 0) {
        memcpy(io_uuid, label->uuid, sizeof label->uuid);
    }
}

/* ---- state and copies ---- */

KeyringStatus keyring_status(Keyring *ring)
{
    spin_lock(&ring->lock);
    const KeyringContent *c = &ring->content;
    KeyringStatus status = {.has_master = c->has_master, .key_id = c->facts.current, .generation = c->label.generation};
    if (status.key_id != 0) {
        status.state = c->facts.converted != 0 ? ENCRYPTION_ON : ENCRYPTION_CONVERTING;
        status.cipher = (SealCipher)c->keys[status.key_id - 1].cipher;
        status.key_made_us = c->keys[status.key_id - 1].made_us;
        status.extents_converted = c->facts.extents_converted;
    }
    spin_unlock(&ring->lock);
    return status;
}

uint64_t keyring_generation(Keyring *ring)
{
    return keyring_status(ring).generation;
}

void keyring_master_seal(Keyring *ring, MasterSeal *out_seal)
{
    spin_lock(&ring->lock);
    const KeyringContent *c = &ring->content;
    *out_seal = c->label.generation > 0 ? (MasterSeal){c->recipe, c->master} : (MasterSeal){0};
    spin_unlock(&ring->lock);
}

uint32_t keyring_current(Keyring *ring)
{
    return atomic_load_explicit(&ring->current, memory_order_acquire);
}

Status keyring_export(Ctx *cx, Keyring *ring, StrBuf *out, uint64_t *out_generation)
{
    mutex_lock(&ring->change_mutex);
    KeyringContent c = ring->content;
    c.facts.converted = c.facts.extents_converted = 0;
    const Status st = c.label.generation > 0 ? keyring_encode(cx, &c, out) : ST_OK;
    mutex_unlock(&ring->change_mutex);
    if (st == ST_OK) {
        *out_generation = c.label.generation;
    }
    seal_wipe(&c, sizeof c);
    return st;
}

/* ---- changes ---- */

/* Locks the keyring and copies its content, with `more` zeroed keys at the end. change_end follows in any case. */
static Status change_begin(Ctx *cx, Keyring *ring, uint32_t more, KeyringContent *out)
{
    ASSERT(ring->vfs != NULL);
    mutex_lock(&ring->change_mutex);
    const KeyringContent *c = &ring->content;
    *out = *c;
    out->n_keys += more;
    out->keys = NULL;
    if (more > 0 && !c->has_master) {
        const Status st = err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "no master key is configured");
        err_hint(cx->err, "Set encryption_key_file or encryption_key_command, and reload the configuration.");
        return st;
    }
    if (out->n_keys > KEYRING_KEYS_MAX) {
        return err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "a keyring holds at most %d keys", KEYRING_KEYS_MAX);
    }
    if (out->n_keys == 0) {
        return ST_OK;
    }
    out->keys = mem_alloc0(ring->budget, out->n_keys * sizeof(KeyEntry));
    if (out->keys == NULL) {
        return ctx_nomem(cx, out->n_keys * sizeof(KeyEntry));
    }
    if (c->n_keys > 0) {
        memcpy(out->keys, c->keys, c->n_keys * sizeof(KeyEntry));
    }
    return ST_OK;
}

static Status write_file(Ctx *cx, Keyring *ring, const KeyringContent *c)
{
    StrBuf bytes;
    TRY(make_sealers(cx, ring));
    strbuf_init(&bytes, ring->budget);
    Status st = keyring_encode(cx, c, &bytes);
    if (st == ST_OK) {
        st = seal_replace_file(cx, ring->vfs, "", KEYRING_FILE, strbuf_str(&bytes));
        ring->file_is_unsure = st != ST_OK;
    }
    strbuf_done(&bytes);
    return st;
}

/* Makes the copy the keyring's content if `st` is ST_OK and `changed`. */
static Status change_end(Ctx *cx, Keyring *ring, KeyringContent *c, bool changed, Status st)
{
    if (st == ST_OK && changed && c->n_keys > 0) {
        st = write_file(cx, ring, c);
    }
    if (st == ST_OK && changed) {
        publish(ring, c);
    }
    mutex_unlock(&ring->change_mutex);
    keyring_content_done(c, ring->budget);
    return st;
}

/* Finds the line that is the present master key. */
static Status find_present_master(Ctx *cx, const KeyringContent *c, const MasterKeys *masters, unsigned *out_index)
{
    for (unsigned i = 0; masters != NULL && i < master_keys_count(masters); i++) {
        SealKey key;
        if (!master_recipe_fits(&c->recipe, masters, i)) {
            continue;
        }
        TRY(master_key_derive(masters, i, &c->recipe, cx->err, &key));
        const bool same = sodium_memcmp(key.bytes, c->master.bytes, sizeof key.bytes) == 0;
        seal_wipe(&key, sizeof key);
        if (same) {
            *out_index = i;
            return ST_OK;
        }
    }
    return keyring_needs_master(cx->err, masters);
}

void keyring_set_source(Keyring *ring, MasterSource *fn, void *arg)
{
    spin_lock(&ring->lock); /* a follower's replay runs already */
    ring->source = fn;
    ring->source_arg = arg;
    spin_unlock(&ring->lock);
}

static Status read_source(Ctx *cx, Keyring *ring, MasterKeys **out_masters)
{
    spin_lock(&ring->lock);
    MasterSource *source = ring->source;
    void *arg = ring->source_arg;
    spin_unlock(&ring->lock);
    return source != NULL ? source(arg, cx, out_masters) : ST_OK;
}

/* The key in memory is that of the last reload. If the operator has replaced it since, nobody may have it any more. */
static Status confirm_master_before_first_key(Ctx *cx, Keyring *ring)
{
    const KeyringStatus status = keyring_status(ring);
    MasterKeys *masters = NULL;
    unsigned index = 0;
    if (status.generation > 0 || !status.has_master) {
        return ST_OK;
    }
    TRY(read_source(cx, ring, &masters));
    if (masters == NULL) {
        return ST_OK;
    }
    mutex_lock(&ring->change_mutex);
    Status st = find_present_master(cx, &ring->content, masters, &index);
    mutex_unlock(&ring->change_mutex);
    if (st == ST_CONFIG_FILE_ERROR) {
        err_clear(cx->err);
        st = err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "the master key in %s has changed since it was read",
                     master_keys_source(masters));
        err_hint(cx->err, "Reload the configuration.");
    }
    master_keys_free(masters);
    return st;
}

/* Fills the last entry, and returns its id. */
static uint32_t make_key(KeyringContent *c, KeyUse use, SealCipher cipher)
{
    ASSERT(c->keys != NULL && c->n_keys > 0);
    KeyEntry *key = &c->keys[c->n_keys - 1];
    *key = (KeyEntry){.use = use, .cipher = cipher, .made_us = os_wall_us()};
    os_random_bytes(key->bytes, sizeof key->bytes);
    c->label.generation++;
    return c->n_keys;
}

Status keyring_add_data_key(Ctx *cx, Keyring *ring, SealCipher cipher, bool converted, uint32_t *out_key_id)
{
    KeyringContent c;
    uint32_t id = 0;
    TRY(confirm_master_before_first_key(cx, ring));
    const Status st = change_begin(cx, ring, 1, &c);
    if (st == ST_OK) {
        id = make_key(&c, KEY_DATA, cipher);
        c.facts = (KeyringFacts){.current = id, .wrapping = c.facts.wrapping, .converted = converted};
    }
    TRY(change_end(cx, ring, &c, true, st));
    *out_key_id = id;
    return ST_OK;
}

Status keyring_note_progress(Ctx *cx, Keyring *ring, uint32_t key_id, uint32_t extents, bool converted)
{
    KeyringContent c;
    const Status st = change_begin(cx, ring, 0, &c);
    c.facts.extents_converted = extents;
    c.facts.converted = converted;
    return change_end(cx, ring, &c, c.facts.current == key_id, st);
}

Status keyring_set_masters(Ctx *cx, Keyring *ring, const MasterKeys *masters, bool *out_rotated)
{
    KeyringContent c;
    unsigned index = 0;
    Status st = change_begin(cx, ring, 0, &c);
    const bool has_file = c.label.generation > 0;
    if (st == ST_OK && has_file) {
        st = find_present_master(cx, &c, masters, &index);
    }
    const bool changed = !has_file || index > 0;
    if (st == ST_OK && changed) {
        st = take_first_master(cx, masters, &c);
        c.label.generation += has_file;
        c.facts.wrapping = 0; /* whoever knew the old master key may know that one */
    }
    TRY(change_end(cx, ring, &c, changed || ring->file_is_unsure, st));
    *out_rotated = index > 0;
    return ST_OK;
}

/* ---- keys that come through the log ---- */

void keyring_set_maker(Keyring *ring, KeyMaker *fn, void *arg)
{
    ring->maker = fn;
    ring->maker_arg = arg;
}

void keyring_set_witness(Keyring *ring, KeyWitness *fn, void *arg)
{
    ring->witness = fn;
    ring->witness_arg = arg;
}

Status keyring_propose(Ctx *cx, Keyring *ring, KeyUse use, SealCipher cipher, StrBuf *out_sealed, uint32_t *out_key_id)
{
    KeyringContent c;
    TRY(confirm_master_before_first_key(cx, ring));
    Status st = change_begin(cx, ring, 1, &c);
    if (st == ST_OK) {
        *out_key_id = make_key(&c, use, cipher);
        KeyringContent one = c;
        one.label.generation = c.n_keys;
        one.facts = (KeyringFacts){0};
        one.keys = &c.keys[c.n_keys - 1];
        one.n_keys = 1;
        st = keyring_encode(cx, &one, out_sealed);
        seal_wipe(&one, sizeof one);
    }
    TRY(change_end(cx, ring, &c, false, st));
    return ring->witness != NULL ? ring->witness(ring->witness_arg, cx, strbuf_str(out_sealed)) : ST_OK;
}

/* Another node may have a newer master key, or another salt for the same passphrase. */
static Status open_logged(Ctx *cx, Keyring *ring, Str sealed, const MasterKeys *masters, KeyringContent *out_one)
{
    MasterKeys *read = NULL;
    mutex_lock(&ring->change_mutex);
    Status st = keyring_decode(cx, sealed, ring->budget, &ring->content, masters, out_one);
    mutex_unlock(&ring->change_mutex);
    if (st != ST_CONFIG_FILE_ERROR) {
        return st;
    }
    err_clear(cx->err);
    TRY(read_source(cx, ring, &read));
    st = keyring_decode(cx, sealed, ring->budget, NULL, read, out_one);
    master_keys_free(read);
    if (st == ST_CONFIG_FILE_ERROR) {
        err_clear(cx->err);
        st = err_set(cx->err, st, "the log has a new key, and this node lacks the master key that it is sealed with");
        err_hint(cx->err, "Give every node the leader's master key, by encryption_key_file or encryption_key_command.");
    }
    return st;
}

Status keyring_try_logged(Ctx *cx, Keyring *ring, Str sealed)
{
    KeyringContent one = {0};
    const Status st = open_logged(cx, ring, sealed, NULL, &one);
    keyring_content_done(&one, ring->budget);
    return st;
}

static Status add_logged(Ctx *cx, Keyring *ring, const KeyringContent *one, bool is_own)
{
    enum { MASTER_CHANGES_BITS = 20 };
    KeyringContent c;
    mutex_lock(&ring->change_mutex);
    if (ring->content.label.generation == 0) { /* the key of the last reload, if any, may be another one */
        spin_lock(&ring->lock);
        ring->content.has_master = true;
        ring->content.master = one->master;
        ring->content.recipe = one->recipe;
        spin_unlock(&ring->lock);
    }
    mutex_unlock(&ring->change_mutex);
    const Status st = change_begin(cx, ring, 1, &c);
    if (st == ST_OK) {
        /* Each node counts its own changes of the master key. All the same, more keys must mean a higher generation. */
        const uint64_t least = (uint64_t)c.n_keys << MASTER_CHANGES_BITS;
        ASSERT(c.keys != NULL && one->keys != NULL);
        c.keys[c.n_keys - 1] = one->keys[0];
        c.label.generation = c.label.generation < least ? least : c.label.generation + 1;
        if (one->keys[0].use == KEY_DATA) {
            c.facts = (KeyringFacts){.current = c.n_keys, .wrapping = c.facts.wrapping};
        } else if (is_own) {
            c.facts.wrapping = c.n_keys;
        }
    }
    return change_end(cx, ring, &c, true, st);
}

Status keyring_adopt(Ctx *cx, Keyring *ring, Str sealed, const MasterKeys *masters, bool is_own)
{
    KeyringLabel label = {0};
    KeyringContent one = {0};
    TRY(keyring_peek(sealed, cx->err, &label));
    spin_lock(&ring->lock);
    const uint32_t next_id = ring->content.n_keys + 1;
    spin_unlock(&ring->lock);
    if (label.generation != next_id) {
        return label.generation < next_id ? ST_OK : keyring_lacks_key(ring, next_id, cx->err);
    }
    Status st = open_logged(cx, ring, sealed, masters, &one);
    st = st == ST_OK ? add_logged(cx, ring, &one, is_own) : st;
    keyring_content_done(&one, ring->budget);
    return st;
}

/* ---- sealing ---- */

static bool find_key(Keyring *ring, uint32_t id, KeyUse use, SealKey *out_key)
{
    spin_lock(&ring->lock);
    const KeyEntry *entry = id > 0 && id <= ring->content.n_keys ? &ring->content.keys[id - 1] : NULL;
    const bool found = entry != NULL && entry->use == use;
    if (found) {
        out_key->cipher = (SealCipher)entry->cipher;
        memcpy(out_key->bytes, entry->bytes, sizeof out_key->bytes);
    }
    spin_unlock(&ring->lock);
    return found;
}

static Lane *lane_lock(Keyring *ring)
{
    const unsigned own = os_thread_index() % LANES;
    for (unsigned i = 0; i < LANES; i++) {
        Lane *lane = &ring->lanes[(own + i) % LANES];
        if (mutex_try_lock(&lane->mutex)) {
            return lane;
        }
    }
    mutex_lock(&ring->lanes[own].mutex);
    return &ring->lanes[own];
}

static KeyUse use_for(SealPurpose purpose)
{
    return purpose == SEAL_WRAPPED_KEY ? KEY_WRAPPING : KEY_DATA; /* K3 */
}

void keyring_seal(Keyring *ring, SealPurpose purpose, uint64_t position, SealText text, Seal *io_seal)
{
    SealKey key;
    const SealNonce nonce = seal_nonce(purpose, position, io_seal->random);
    const bool found = find_key(ring, io_seal->key_id, use_for(purpose), &key);
    ASSERT(found);
    Lane *lane = lane_lock(ring);
    sealer_seal(lane->sealer, &key, &nonce, text, io_seal->tag);
    mutex_unlock(&lane->mutex);
    seal_wipe(&key, sizeof key);
}

Unsealed keyring_unseal(Keyring *ring, SealPurpose purpose, uint64_t position, SealText text, const Seal *seal)
{
    SealKey key;
    if (seal->key_id == 0) {
        const bool refused = ring != NULL && atomic_load_explicit(&ring->converted, memory_order_acquire);
        return refused ? UNSEALED_CLEAR : UNSEALED_OK;
    }
    if (ring == NULL || !find_key(ring, seal->key_id, use_for(purpose), &key)) {
        return UNSEALED_NO_KEY;
    }
    const SealNonce nonce = seal_nonce(purpose, position, seal->random);
    Lane *lane = lane_lock(ring);
    const bool opened = sealer_open(lane->sealer, &key, &nonce, text, seal->tag);
    mutex_unlock(&lane->mutex);
    seal_wipe(&key, sizeof key);
    return opened ? UNSEALED_OK : UNSEALED_BAD_TAG;
}

Status keyring_lacks_key(Keyring *ring, uint32_t key_id, Error *err)
{
    const Status st =
        ring == NULL || keyring_generation(ring) == 0
            ? err_set(err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "the data are encrypted, and file \"%s\" is missing",
                      KEYRING_FILE)
            : err_set(err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                      "the data are encrypted with key %u, which file \"%s\" does not have", key_id, KEYRING_FILE);
    err_hint(err, "Use the newest keyring from the archive or a backup.");
    return st;
}

/* ---- wrapping ---- */

static Status wrapping_key(Ctx *cx, Keyring *ring, uint32_t *out_id)
{
    KeyringContent c;
    if (ring->maker != NULL) {
        spin_lock(&ring->lock);
        *out_id = ring->content.facts.wrapping;
        spin_unlock(&ring->lock);
        return *out_id != 0 ? ST_OK : ring->maker(ring->maker_arg, cx, KEY_WRAPPING, SEAL_AES_256_GCM, out_id);
    }
    TRY(confirm_master_before_first_key(cx, ring));
    const Status st = change_begin(cx, ring, 1, &c);
    const bool is_new = c.facts.wrapping == 0;
    if (st == ST_OK && is_new) {
        c.facts.wrapping = make_key(&c, KEY_WRAPPING, SEAL_AES_256_GCM);
    }
    *out_id = c.facts.wrapping;
    return change_end(cx, ring, &c, is_new, st);
}

Status keyring_wrap(Ctx *cx, Keyring *ring, Str context, const uint8_t key[SEAL_KEY_BYTES], WrappedKey *out_wrapped)
{
    WrappedKey wrapped = {0};
    TRY(wrapping_key(cx, ring, &wrapped.seal.key_id));
    memcpy(wrapped.bytes, key, sizeof wrapped.bytes);
    os_random_bytes(wrapped.seal.random, sizeof wrapped.seal.random);
    keyring_seal(ring, SEAL_WRAPPED_KEY, 0, (SealText){context, wrapped.bytes, sizeof wrapped.bytes}, &wrapped.seal);
    *out_wrapped = wrapped;
    return ST_OK;
}

Status keyring_unwrap(Ctx *cx, Keyring *ring, Str context, const WrappedKey *wrapped, uint8_t out_key[SEAL_KEY_BYTES])
{
    WrappedKey copy = *wrapped;
    const SealText text = {context, copy.bytes, sizeof copy.bytes};
    const bool opened =
        copy.seal.key_id != 0 && keyring_unseal(ring, SEAL_WRAPPED_KEY, 0, text, &copy.seal) == UNSEALED_OK;
    if (opened) {
        memcpy(out_key, copy.bytes, sizeof copy.bytes);
    }
    seal_wipe(&copy, sizeof copy);
    return opened ? ST_OK : err_set(cx->err, ST_CORRUPTED, "a stored key cannot be unwrapped by this keyring");
}
