/*
 * backup/checksum.c: CRC-32C by the processor's instruction, SHA-2 by OpenSSL.
 */
#include "backup/checksum.h"

#include <openssl/evp.h>

#if defined(__x86_64__)
#include <nmmintrin.h>
#elif defined(__aarch64__)
#include <arm_acle.h>
#endif

static const char *const NAMES[CHECKSUM_KINDS] = {"NONE", "CRC32C", "SHA224", "SHA256", "SHA384", "SHA512"};

const char *checksum_name(ChecksumKind kind)
{
    return NAMES[kind];
}

bool checksum_find(Str name, ChecksumKind *out_kind)
{
    for (unsigned i = 0; i < CHECKSUM_KINDS; i++) {
        if (str_eq_ascii_nocase(name, str_from(NAMES[i]))) {
            *out_kind = (ChecksumKind)i;
            return true;
        }
    }
    return false;
}

static uint32_t crc_add(uint32_t crc, Str bytes)
{
    const uint32_t polynomial = 0x82f63b78; /* Castagnoli's, reflected */
    size_t at = 0;
#if defined(__x86_64__)
    for (; at + 8 <= bytes.len; at += 8) {
        crc = (uint32_t)_mm_crc32_u64(crc, load_u64(bytes.p + at));
    }
#elif defined(__aarch64__)
    for (; at + 8 <= bytes.len; at += 8) {
        crc = __crc32cd(crc, load_u64(bytes.p + at));
    }
#endif
    for (; at < bytes.len; at++) {
        crc ^= (uint8_t)bytes.p[at];
        for (unsigned bit = 0; bit < 8; bit++) {
            crc = crc >> 1 ^ ((crc & 1) != 0 ? polynomial : 0);
        }
    }
    return crc;
}

static Status digest_failed(const Checksum *c, Error *err)
{
    return err_set(err, ST_INTERNAL, "OpenSSL could not compute a %s checksum", NAMES[c->kind]);
}

Status checksum_begin(Checksum *c, ChecksumKind kind, Error *err)
{
    *c = (Checksum){.kind = kind, .crc = UINT32_MAX, .digest = c->digest};
    if (kind <= CHECKSUM_CRC32C) {
        return ST_OK;
    }
    c->digest = c->digest != NULL ? c->digest : EVP_MD_CTX_new();
    c->failed = c->digest == NULL || EVP_DigestInit_ex(c->digest, EVP_get_digestbyname(NAMES[kind]), NULL) != 1;
    return c->failed ? digest_failed(c, err) : ST_OK;
}

void checksum_add(Checksum *c, Str bytes)
{
    if (c->kind == CHECKSUM_CRC32C) {
        c->crc = crc_add(c->crc, bytes);
    } else if (c->kind != CHECKSUM_NONE && !c->failed) {
        c->failed = EVP_DigestUpdate(c->digest, bytes.p, bytes.len) != 1;
    }
}

Status checksum_end(Checksum *c, Error *err, char out_text[CHECKSUM_TEXT_BYTES])
{
    static const char digits[] = "0123456789abcdef";
    uint8_t bytes[EVP_MAX_MD_SIZE];
    unsigned n = 0;
    if (c->kind == CHECKSUM_CRC32C) {
        store_u32(bytes, ~c->crc);
        n = sizeof c->crc;
    } else if (c->kind != CHECKSUM_NONE && (c->failed || EVP_DigestFinal_ex(c->digest, bytes, &n) != 1)) {
        return digest_failed(c, err);
    }
    for (size_t i = 0; i < n; i++) {
        out_text[2 * i] = digits[bytes[i] >> 4];
        out_text[2 * i + 1] = digits[bytes[i] & 15];
    }
    out_text[2 * (size_t)n] = '\0';
    return ST_OK;
}

void checksum_done(Checksum *c)
{
    EVP_MD_CTX_free(c->digest);
    c->digest = NULL;
}

Status checksum_of(ChecksumKind kind, Str bytes, Error *err, char out_text[CHECKSUM_TEXT_BYTES])
{
    Checksum c = {0};
    Status st = checksum_begin(&c, kind, err);
    if (st == ST_OK) {
        checksum_add(&c, bytes);
        st = checksum_end(&c, err, out_text);
    }
    checksum_done(&c);
    return st;
}
