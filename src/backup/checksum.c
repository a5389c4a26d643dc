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

/* ---- CRC-32C. A value is a polynomial over GF(2), reflected: the highest bit is x^0. ---- */

#define CASTAGNOLI UINT32_C(0x82f63b78)
#define X_TO_THE_8 UINT32_C(0x00800000)

static uint32_t times_x(uint32_t a)
{
    return a >> 1 ^ ((a & 1) != 0 ? CASTAGNOLI : 0);
}

static uint32_t times(uint32_t a, uint32_t b)
{
    uint32_t product = 0;
    for (; b != 0; b <<= 1, a = times_x(a)) {
        product ^= (b >> 31) != 0 ? a : 0;
    }
    return product;
}

/* Each byte of zeros multiplies the CRC by x^8. */
static uint32_t crc_add_zeros(uint32_t crc, uint64_t n)
{
    for (uint32_t power = X_TO_THE_8; n != 0; n >>= 1, power = times(power, power)) {
        crc = (n & 1) != 0 ? times(crc, power) : crc;
    }
    return crc;
}

static uint32_t crc_add_bytes(uint32_t crc, const char *p, size_t len)
{
    for (size_t at = 0; at < len; at++) {
        crc ^= (uint8_t)p[at];
        for (unsigned bit = 0; bit < 8; bit++) {
            crc = times_x(crc);
        }
    }
    return crc;
}

static uint32_t crc_add_word(uint32_t crc, const char *p)
{
#if defined(__x86_64__)
    return (uint32_t)_mm_crc32_u64(crc, load_u64(p));
#elif defined(__aarch64__)
    return __crc32cd(crc, load_u64(p));
#else
    return crc_add_bytes(crc, p, sizeof(uint64_t));
#endif
}

/* The instruction takes three cycles, and another can begin in each. So a long text is taken as three at once. */
static uint32_t crc_add(uint32_t crc, Str bytes)
{
    enum { WORD = sizeof(uint64_t), LONG_BYTES = 32 * 1024 };
    size_t at = 0;
    if (bytes.len >= LONG_BYTES) {
        const size_t third = bytes.len / 3 / WORD * WORD;
        uint32_t middle = 0, last = 0;
        for (; at < third; at += WORD) {
            crc = crc_add_word(crc, bytes.p + at);
            middle = crc_add_word(middle, bytes.p + third + at);
            last = crc_add_word(last, bytes.p + 2 * third + at);
        }
        crc = crc_add_zeros(crc_add_zeros(crc, third) ^ middle, third) ^ last;
        at = 3 * third;
    }
    for (; at + WORD <= bytes.len; at += WORD) {
        crc = crc_add_word(crc, bytes.p + at);
    }
    return crc_add_bytes(crc, bytes.p + at, bytes.len - at);
}

/* ---- all kinds ---- */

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

void checksum_add_zeros(Checksum *c, uint64_t n)
{
    static const char zeros[4096];
    if (c->kind == CHECKSUM_CRC32C) {
        c->crc = crc_add_zeros(c->crc, n);
        return;
    }
    for (uint64_t at = 0; at < n && c->kind != CHECKSUM_NONE; at += sizeof zeros) {
        checksum_add(c, (Str){zeros, n - at < sizeof zeros ? (size_t)(n - at) : sizeof zeros});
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
