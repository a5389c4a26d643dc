/*
 * types/extensions/pgcrypto/cipher.c: runs a block cipher; encrypt, decrypt, encrypt_iv and decrypt_iv.
 */
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/provider.h>
#include <stdio.h>

#include "base/minmax.h"
#include "os/installed.h"
#include "types/extensions/pgcrypto/pgcrypto.h"
#include "types/text/text_part.h"

/* What OpenSSL holds during one run. */
typedef struct Cipher {
    OSSL_LIB_CTX *library;
    OSSL_PROVIDER *legacy;
    EVP_CIPHER *type;
    EVP_CIPHER_CTX *state;
} Cipher;

/* An archive that brings its own OpenSSL brings the provider that belongs to it. */
static OSSL_PROVIDER *load_legacy(OSSL_LIB_CTX *library)
{
    char path[PATH_MAX];
    if (os_installed_path("ossl-modules", path) && OSSL_PROVIDER_set_default_search_path(library, path) != 1) {
        return NULL;
    }
    return OSSL_PROVIDER_load(library, "legacy");
}

/* Blowfish, CAST5 and DES are in the legacy provider. It gets a library context of its own, so TLS never sees it. */
static bool cipher_open(Cipher *c, const CipherRun *run)
{
    uint8_t iv[EVP_MAX_IV_LENGTH] = {0};
    if (run->iv.len > 0) {
        memcpy(iv, run->iv.p, MIN(run->iv.len, sizeof iv));
    }
    c->type = EVP_CIPHER_fetch(NULL, run->name, NULL);
    if (c->type == NULL) {
        ERR_clear_error();
        c->library = OSSL_LIB_CTX_new();
        c->legacy = c->library != NULL ? load_legacy(c->library) : NULL;
        c->type = c->legacy != NULL ? EVP_CIPHER_fetch(c->library, run->name, NULL) : NULL;
    }
    c->state = c->type != NULL ? EVP_CIPHER_CTX_new() : NULL;
    return c->state != NULL && EVP_CipherInit_ex2(c->state, c->type, NULL, NULL, run->encrypts, NULL) == 1 &&
           EVP_CIPHER_CTX_set_key_length(c->state, (int)run->key.len) == 1 &&
           EVP_CipherInit_ex2(c->state, NULL, (const uint8_t *)run->key.p, iv, run->encrypts, NULL) == 1 &&
           EVP_CIPHER_CTX_set_padding(c->state, run->pads) == 1;
}

static void cipher_close(Cipher *c)
{
    EVP_CIPHER_CTX_free(c->state);
    EVP_CIPHER_free(c->type);
    if (c->legacy != NULL) {
        (void)OSSL_PROVIDER_unload(c->legacy);
    }
    OSSL_LIB_CTX_free(c->library);
}

static Status transform(RowCall *r, const Cipher *c, bool encrypts, Str data, Str *out)
{
    uint8_t *to = row_alloc(r, data.len + EVP_MAX_BLOCK_LENGTH, 1);
    size_t len = 0;
    int n = 0;
    bool ok = true;
    if (to == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    while (ok && data.len > 0) {
        const Str piece = next_piece(&data);
        ok = EVP_CipherUpdate(c->state, to + len, &n, (const uint8_t *)piece.p, (int)piece.len) == 1;
        len += (size_t)n;
        TRY(ctx_work(r->cx, piece.len));
    }
    if (!ok || EVP_CipherFinal_ex(c->state, to + len, &n) != 1) {
        return crypto_fail(r->cx, encrypts ? "encrypt error: Encryption failed" : "decrypt error: Decryption failed");
    }
    *out = (Str){(const char *)to, len + (size_t)n};
    return ST_OK;
}

Status cipher_run(RowCall *r, const CipherRun *run, Str data, Str *out)
{
    Cipher c = {.library = NULL};
    const Status st = cipher_open(&c, run) ? transform(r, &c, run->encrypts, data, out)
                                           : crypto_fail(r->cx, "Cipher cannot be initialized");
    cipher_close(&c);
    return st == ST_OK ? ctx_poll(r->cx) : st; /* Loading the legacy provider takes milliseconds. */
}

/* ---- the SQL functions ---- */

/* A key is filled with zeros to the next length that the algorithm takes, or cut to the longest. */
static const struct {
    const char *name, *openssl;
    size_t key_bytes_min, key_bytes_max;
} algorithms[] = {
    {"aes", "AES-128", 16, 16},
    {"aes", "AES-192", 24, 24},
    {"aes", "AES-256", 32, 32},
    {"rijndael", "AES-128", 16, 16},
    {"rijndael", "AES-192", 24, 24},
    {"rijndael", "AES-256", 32, 32},
    {"bf", "BF", 1, 56},
    {"blowfish", "BF", 1, 56},
    {"cast5", "CAST5", 1, 16},
    {"des", "DES", 8, 8},
    {"3des", "DES-EDE3", 24, 24},
    {"des3", "DES-EDE3", 24, 24},
};

/* The last argument is algorithm[-mode][/pad:padding]. */
static Status run_function(RowCall *r, bool encrypts)
{
    const Str given = row_str(r, r->n_args - 1), key = row_str(r, 1);
    Str padding = given;
    Str mode = take_until(&padding, '/');
    const Str algorithm = take_until(&mode, '-');
    size_t found = SIZE_MAX;
    for (size_t i = 0; i < ARRAY_LEN(algorithms); i++) {
        if (is_named(algorithm, algorithms[i].name) &&
            (found == SIZE_MAX || algorithms[found].key_bytes_max < key.len)) {
            found = i;
        }
    }
    mode = mode.len > 0 ? mode : STR_LIT("cbc");
    const bool has_mode =
        is_named(mode, "cbc") || is_named(mode, "ecb") || (is_named(mode, "cfb") && is_named(algorithm, "bf"));
    if (found == SIZE_MAX || !has_mode ||
        !(padding.len == 0 || is_named(padding, "pad:pkcs") || is_named(padding, "pad:none"))) {
        return err_set(r->cx->err, ST_INVALID_PARAMETER_VALUE, "Cannot use \"%.*s\": No such cipher algorithm",
                       (int)given.len, given.p);
    }
    char name[32], fitted[CIPHER_KEY_BYTES_MAX] = {0};
    const size_t used = MIN(key.len, algorithms[found].key_bytes_max);
    memcpy(fitted, key.p, used);
    (void)snprintf(name, sizeof name, "%s-%.3s", algorithms[found].openssl, mode.p);
    const CipherRun run = {.name = name,
                           .encrypts = encrypts,
                           .pads = !is_named(padding, "pad:none"),
                           .key = {fitted, MAX(used, algorithms[found].key_bytes_min)},
                           .iv = r->n_args == 4 ? row_str(r, 2) : STR_LIT("")};
    Str result = {"", 0};
    TRY(cipher_run(r, &run, row_str(r, 0), &result));
    return row_give(r, result);
}

ROW_FN(encrypt)
{
    return run_function(r, true);
}

ROW_FN(decrypt)
{
    return run_function(r, false);
}

KERNEL_LIST(pgcrypto_cipher_kernel_list, K("pg_encrypt", k_encrypt), K("pg_decrypt", k_decrypt))
