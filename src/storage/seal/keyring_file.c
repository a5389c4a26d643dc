/*
 * storage/seal/keyring_file.c: the file "keyring".
 *
 * A clear header, the facts and keys sealed by the master key (XAES-256-GCM, with the header authenticated), the seal, and
 * a checksum of all that. The checksum tells a damaged file from a wrong master key.
 */
#include <stdio.h>

#include "base/try.h"
#include "os/thread.h"
#include "storage/seal/keyring_int.h"
#include "storage/wal_format.h"

#define KEYRING_MAGIC UINT64_C(0x31474e4952424452) /* "RDBRING1" */
enum { KEYRING_FORMAT = 1 };

typedef struct KeyringHeader {
    uint64_t magic;
    uint32_t format;
    uint32_t n_keys;
    KeyringLabel label;
    MasterRecipe recipe;
} KeyringHeader;
STATIC_ASSERT(sizeof(KeyringHeader) == 64, "on-disk format");

static size_t body_bytes(uint32_t n_keys)
{
    return sizeof(KeyringFacts) + (size_t)n_keys * sizeof(KeyEntry);
}

static size_t file_bytes(uint32_t n_keys)
{
    return sizeof(KeyringHeader) + body_bytes(n_keys) + sizeof(Seal) + sizeof(uint64_t);
}

void keyring_content_done(KeyringContent *content, Budget *budget)
{
    if (content->keys != NULL) {
        seal_wipe(content->keys, content->n_keys * sizeof(KeyEntry));
        mem_free(budget, content->keys, content->n_keys * sizeof(KeyEntry));
    }
    seal_wipe(content, sizeof *content);
}

/* ---- writing ---- */

Status keyring_encode(Ctx *cx, const KeyringContent *content, StrBuf *out)
{
    const KeyringHeader header = {KEYRING_MAGIC, KEYRING_FORMAT, content->n_keys, content->label, content->recipe};
    const size_t start = out->len;
    Seal seal = {0};
    Sealer *sealer = NULL;
    ASSERT(content->has_master && content->n_keys > 0);
    if (!strbuf_reserve(out, file_bytes(content->n_keys))) { /* so no append below fails, or moves clear keys */
        return ctx_nomem(cx, file_bytes(content->n_keys));
    }
    TRY(sealer_new(out->budget, cx->err, &sealer));
    strbuf_append(out, &header, sizeof header);
    strbuf_append(out, &content->facts, sizeof content->facts);
    strbuf_append(out, content->keys, content->n_keys * sizeof(KeyEntry));
    os_random_bytes(seal.random, sizeof seal.random);
    const SealNonce nonce = seal_nonce(SEAL_KEYRING, header.label.generation, seal.random);
    char *file = out->p + start;
    const SealText text = {{file, sizeof header}, (uint8_t *)file + sizeof header, body_bytes(content->n_keys)};
    sealer_seal(sealer, &content->master, &nonce, text, seal.tag);
    sealer_free(sealer);
    strbuf_append(out, &seal, sizeof seal);
    const uint64_t checksum = wal_hash(file, out->len - start);
    strbuf_append(out, &checksum, sizeof checksum);
    return ST_OK;
}

Status seal_replace_file(Ctx *cx, Vfs *vfs, const char *directory, const char *path, Str bytes)
{
    char other[128];
    File *f;
    (void)snprintf(other, sizeof other, "%s.new", path);
    TRY(vfs_open(vfs, other, FILE_CREATE, cx->err, &f));
    Status st = file_truncate(f, 0, cx->err);
    st = st == ST_OK ? file_write(f, bytes.p, bytes.len, 0, cx->err) : st;
    st = st == ST_OK ? file_sync(f, cx->err) : st;
    file_close(f);
    TRY(st);
    TRY(vfs_rename(vfs, other, path, cx->err));
    return vfs_sync_dir(vfs, directory, cx->err);
}

/* ---- reading ---- */

/* Not XX001: "rustdb repair" cannot help, and must not try. */
static Status damaged(Error *err)
{
    const Status st = err_set(err, ST_CONFIG_FILE_ERROR, "file \"%s\" is damaged", KEYRING_FILE);
    err_hint(err, "Replace it with the newest copy from the archive or a backup.");
    return st;
}

Status seal_read_file(Ctx *cx, Vfs *vfs, const char *path, size_t bytes_max, StrBuf *out, bool *out_exists)
{
    File *f;
    uint64_t size = 0;
    TRY(vfs_exists(vfs, path, cx->err, out_exists));
    if (!*out_exists) {
        return ST_OK;
    }
    TRY(vfs_open(vfs, path, FILE_READONLY, cx->err, &f));
    Status st = file_size(f, cx->err, &size);
    if (st == ST_OK && size > bytes_max) {
        st = err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "file \"%s\" is too large", path);
    }
    if (st == ST_OK && size > 0) {
        st = strbuf_reserve(out, size) ? file_read(f, out->p + out->len, size, 0, cx->err) : ctx_nomem(cx, size);
    }
    if (st == ST_OK && size > 0) {
        out->len += size;
        out->p[out->len] = '\0';
    }
    file_close(f);
    return st;
}

Status keyring_file_read(Ctx *cx, Vfs *vfs, StrBuf *out, bool *out_exists)
{
    return seal_read_file(cx, vfs, KEYRING_FILE, file_bytes(KEYRING_KEYS_MAX), out, out_exists);
}

static Status read_header(Str bytes, Error *err, KeyringHeader *out)
{
    if (bytes.len < file_bytes(1)) {
        return damaged(err);
    }
    const size_t summed = bytes.len - sizeof(uint64_t);
    memcpy(out, bytes.p, sizeof *out);
    if (out->magic != KEYRING_MAGIC || load_u64(bytes.p + summed) != wal_hash(bytes.p, summed)) {
        return damaged(err);
    }
    if (out->format != KEYRING_FORMAT) {
        return err_set(err, ST_FEATURE_NOT_SUPPORTED,
                       "file \"%s\" has format version %u, this program reads version %d", KEYRING_FILE, out->format,
                       KEYRING_FORMAT);
    }
    const bool sound = out->n_keys <= KEYRING_KEYS_MAX && bytes.len == file_bytes(out->n_keys) &&
                       out->label.generation > 0 && master_recipe_is_valid(&out->recipe);
    return sound ? ST_OK : damaged(err);
}

Status keyring_peek(Str bytes, Error *err, KeyringLabel *out_label)
{
    KeyringHeader header = {0};
    TRY(read_header(bytes, err, &header));
    *out_label = header.label;
    return ST_OK;
}

Status keyring_needs_master(Error *err, const MasterKeys *masters)
{
    if (masters == NULL) {
        return err_set(err, ST_CONFIG_FILE_ERROR,
                       "the data directory is encrypted and no master key is given: set encryption_key_file or "
                       "encryption_key_command");
    }
    return err_set(err, ST_CONFIG_FILE_ERROR, "wrong master key: no key in %s opens the keyring",
                   master_keys_source(masters));
}

typedef struct Opening {
    Str bytes;
    KeyringHeader header;
    Sealer *sealer;
    uint8_t *body;
} Opening;

static bool opens(const Opening *o, const SealKey *master)
{
    const size_t len = body_bytes(o->header.n_keys);
    Seal seal;
    memcpy(o->body, o->bytes.p + sizeof o->header, len);
    memcpy(&seal, o->bytes.p + sizeof o->header + len, sizeof seal);
    const SealNonce nonce = seal_nonce(SEAL_KEYRING, o->header.label.generation, seal.random);
    return sealer_open(o->sealer, master, &nonce, (SealText){{o->bytes.p, sizeof o->header}, o->body, len}, seal.tag);
}

static Status find_master(Ctx *cx, const Opening *o, const KeyringContent *known, const MasterKeys *masters,
                          SealKey *out_master)
{
    if (known != NULL && known->has_master && opens(o, &known->master)) {
        *out_master = known->master;
        return ST_OK;
    }
    for (unsigned i = 0; masters != NULL && i < master_keys_count(masters); i++) {
        if (master_recipe_fits(&o->header.recipe, masters, i)) {
            TRY(master_key_derive(masters, i, &o->header.recipe, cx->err, out_master));
            if (opens(o, out_master)) {
                return ST_OK;
            }
        }
    }
    return keyring_needs_master(cx->err, masters);
}

static bool names_key(const KeyringContent *c, uint32_t id, KeyUse use)
{
    return id == 0 || (id <= c->n_keys && c->keys[id - 1].use == use);
}

static Status take_body(Ctx *cx, const Opening *o, Budget *budget, KeyringContent *c)
{
    const size_t bytes = o->header.n_keys * sizeof(KeyEntry);
    c->keys = mem_alloc0(budget, bytes);
    if (c->keys == NULL) {
        return ctx_nomem(cx, bytes);
    }
    c->n_keys = o->header.n_keys;
    memcpy(&c->facts, o->body, sizeof c->facts);
    memcpy(c->keys, o->body + sizeof c->facts, bytes);
    const bool sound = names_key(c, c->facts.current, KEY_DATA) && names_key(c, c->facts.wrapping, KEY_WRAPPING);
    return sound ? ST_OK : damaged(cx->err);
}

Status keyring_decode(Ctx *cx, Str bytes, Budget *budget, const KeyringContent *known, const MasterKeys *masters,
                      KeyringContent *out_content)
{
    Opening o = {.bytes = bytes};
    TRY(read_header(bytes, cx->err, &o.header));
    const size_t len = body_bytes(o.header.n_keys);
    KeyringContent c = {.label = o.header.label, .recipe = o.header.recipe, .has_master = true};
    o.body = mem_alloc0(budget, len);
    if (o.body == NULL) {
        return ctx_nomem(cx, len);
    }
    Status st = sealer_new(budget, cx->err, &o.sealer);
    st = st == ST_OK ? find_master(cx, &o, known, masters, &c.master) : st;
    st = st == ST_OK ? take_body(cx, &o, budget, &c) : st;
    sealer_free(o.sealer);
    seal_wipe(o.body, len);
    mem_free(budget, o.body, len);
    if (st == ST_OK) {
        *out_content = c;
        c.keys = NULL;
    }
    keyring_content_done(&c, budget);
    return st;
}
