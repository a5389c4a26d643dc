/*
 * storage/seal/seal.c: the two ciphers. OpenSSL does the work; libsodium has HChaCha20, which OpenSSL does not export.
 */
#include "storage/seal/seal.h"

#include <limits.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <sodium.h>

enum { AES_BLOCK_BYTES = 16, IV_BYTES = 12 };

struct Sealer {
    Budget *budget;
    EVP_CIPHER_CTX *ecb, *gcm, *chacha;
    bool has_key;                /* `ecb` and `k1` belong to `key` */
    uint8_t key[SEAL_KEY_BYTES]; /* the last one used with XAES */
    uint8_t k1[AES_BLOCK_BYTES]; /* the first subkey of CMAC */
};

typedef struct Derived {
    uint8_t key[SEAL_KEY_BYTES];
    uint8_t iv[IV_BYTES];
} Derived;

const char *seal_cipher_name(SealCipher cipher)
{
    return cipher == SEAL_AES_256_GCM ? "aes-256-gcm" : "chacha20-poly1305";
}

Status seal_cipher_parse(Str name, Error *err, SealCipher *out_cipher)
{
    for (SealCipher cipher = SEAL_AES_256_GCM; cipher <= SEAL_CHACHA20_POLY1305; cipher++) {
        if (str_eq_ascii_nocase(name, str_from(seal_cipher_name(cipher)))) {
            *out_cipher = cipher;
            return ST_OK;
        }
    }
    const Status st = err_set(err, ST_INVALID_PARAMETER_VALUE, "unknown cipher \"%.*s\"",
                              (int)utf8_clip(name.p, name.len, 64), name.p);
    err_hint(err, "The ciphers are \"aes-256-gcm\" and \"chacha20-poly1305\".");
    return st;
}

SealNonce seal_nonce(SealPurpose purpose, uint64_t position, const uint8_t random[SEAL_RANDOM_BYTES])
{
    SealNonce nonce;
    store_u32(nonce.bytes, purpose);
    store_u64(nonce.bytes + 4, position);
    memcpy(nonce.bytes + 12, random, SEAL_RANDOM_BYTES);
    return nonce;
}

void seal_wipe(void *p, size_t len)
{
    sodium_memzero(p, len);
}

/* ---- contexts ---- */

static bool context_new(const char *name, EVP_CIPHER_CTX **out_context)
{
    EVP_CIPHER *cipher = EVP_CIPHER_fetch(NULL, name, NULL);
    *out_context = cipher != NULL ? EVP_CIPHER_CTX_new() : NULL;
    const bool made = *out_context != NULL && EVP_EncryptInit_ex2(*out_context, cipher, NULL, NULL, NULL) == 1;
    EVP_CIPHER_free(cipher); /* the context has its own reference */
    return made;
}

Status sealer_new(Budget *budget, Error *err, Sealer **out_sealer)
{
    Sealer *s = mem_alloc0(budget, sizeof *s);
    if (s == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    s->budget = budget;
    if (!context_new("AES-256-ECB", &s->ecb) || !context_new("AES-256-GCM", &s->gcm) ||
        !context_new("ChaCha20-Poly1305", &s->chacha)) {
        ERR_clear_error(); /* TLS reads this thread's queue of errors */
        sealer_free(s);
        return err_set(err, ST_SYSTEM_ERROR, "OpenSSL cannot provide AES-256-GCM and ChaCha20-Poly1305");
    }
    *out_sealer = s;
    return ST_OK;
}

void sealer_free(Sealer *s)
{
    if (s == NULL) {
        return;
    }
    Budget *budget = s->budget;
    EVP_CIPHER_CTX_free(s->ecb);
    EVP_CIPHER_CTX_free(s->gcm);
    EVP_CIPHER_CTX_free(s->chacha);
    seal_wipe(s, sizeof *s);
    mem_free(budget, s, sizeof *s);
}

/* On a context that is set up, OpenSSL's calls fail only for wrong arguments. */
static void must(int result)
{
    ASSERT(result == 1);
}

/* ---- subkeys ---- */

static void aes_blocks(Sealer *s, const uint8_t *from, int len, uint8_t *to)
{
    int done = 0;
    must(EVP_EncryptUpdate(s->ecb, to, &done, from, len));
    ASSERT(done == len);
}

/* NIST SP 800-38B, section 6.1. */
static void set_aes_key(Sealer *s, const uint8_t *key)
{
    static const uint8_t zeros[AES_BLOCK_BYTES] = {0};
    must(EVP_EncryptInit_ex2(s->ecb, NULL, key, NULL, NULL));
    aes_blocks(s, zeros, AES_BLOCK_BYTES, s->k1);
    unsigned carry = (s->k1[0] >> 7) * 0x87u;
    for (unsigned i = AES_BLOCK_BYTES; i-- > 0;) {
        const unsigned byte = s->k1[i];
        s->k1[i] = (uint8_t)(byte << 1 ^ carry);
        carry = byte >> 7;
    }
    memcpy(s->key, key, sizeof s->key);
    s->has_key = true;
}

static void derive_xaes(Sealer *s, const uint8_t *key, const uint8_t *nonce, Derived *out)
{
    uint8_t blocks[2 * AES_BLOCK_BYTES] = {0, 1, 'X', 0, [AES_BLOCK_BYTES] = 0, 2, 'X', 0};
    if (!s->has_key || sodium_memcmp(s->key, key, sizeof s->key) != 0) {
        set_aes_key(s, key);
    }
    memcpy(blocks + 4, nonce, 12);
    memcpy(blocks + AES_BLOCK_BYTES + 4, nonce, 12);
    for (unsigned i = 0; i < sizeof blocks; i++) {
        blocks[i] ^= s->k1[i % AES_BLOCK_BYTES];
    }
    aes_blocks(s, blocks, sizeof blocks, out->key);
    memcpy(out->iv, nonce + 12, IV_BYTES);
}

static void derive_xchacha(const uint8_t *key, const uint8_t *nonce, Derived *out)
{
    crypto_core_hchacha20(out->key, nonce, key, NULL);
    memset(out->iv, 0, 4);
    memcpy(out->iv + 4, nonce + 16, IV_BYTES - 4);
}

/* ---- sealing and opening ---- */

/* Runs the cipher over the text. The context that it returns still has to be finished. */
static EVP_CIPHER_CTX *transform(Sealer *s, const SealKey *key, const SealNonce *nonce, SealText text, bool encrypt)
{
    Derived derived;
    int done = 0;
    ASSERT(text.clear.len <= INT_MAX && text.len <= INT_MAX);
    EVP_CIPHER_CTX *context = key->cipher == SEAL_AES_256_GCM ? s->gcm : s->chacha;
    if (key->cipher == SEAL_AES_256_GCM) {
        derive_xaes(s, key->bytes, nonce->bytes, &derived);
    } else {
        derive_xchacha(key->bytes, nonce->bytes, &derived);
    }
    must(EVP_CipherInit_ex2(context, NULL, derived.key, derived.iv, encrypt, NULL));
    seal_wipe(&derived, sizeof derived);
    if (text.clear.len > 0) {
        must(EVP_CipherUpdate(context, NULL, &done, (const uint8_t *)text.clear.p, (int)text.clear.len));
    }
    if (text.len > 0) {
        must(EVP_CipherUpdate(context, text.data, &done, text.data, (int)text.len));
    }
    return context;
}

void sealer_seal(Sealer *s, const SealKey *key, const SealNonce *nonce, SealText text, uint8_t out_tag[SEAL_TAG_BYTES])
{
    uint8_t nothing[AES_BLOCK_BYTES];
    int done = 0;
    EVP_CIPHER_CTX *context = transform(s, key, nonce, text, true);
    must(EVP_CipherFinal_ex(context, nothing, &done));
    must(EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_GET_TAG, SEAL_TAG_BYTES, out_tag));
}

bool sealer_open(Sealer *s, const SealKey *key, const SealNonce *nonce, SealText text,
                 const uint8_t tag[SEAL_TAG_BYTES])
{
    uint8_t expected[SEAL_TAG_BYTES], nothing[AES_BLOCK_BYTES];
    int done = 0;
    memcpy(expected, tag, sizeof expected);
    EVP_CIPHER_CTX *context = transform(s, key, nonce, text, false);
    must(EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_SET_TAG, SEAL_TAG_BYTES, expected));
    if (EVP_CipherFinal_ex(context, nothing, &done) == 1) {
        return true;
    }
    ERR_clear_error();
    return false;
}
