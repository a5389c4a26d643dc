/*
 * types/extensions/pgcrypto/pgp.c: what writing and reading OpenPGP messages share: options, algorithms and keys.
 */
#include "types/extensions/pgcrypto/pgp.h"

#include <openssl/crypto.h>

#include "base/minmax.h"
#include "os/thread.h"
#include "types/text/text_part.h"

enum { HASH_SHA1 = 2, CIPHER_AES128 = 7, S2K_COUNT_MIN = 1024, S2K_COUNT_MAX = 65011712, S2K_RUN_BYTES = 1 << 16 };

static const PgpCipher ciphers[] = {
    {2, "3des", "DES-EDE3-CFB", 24, 8},   {3, "cast5", "CAST5-CFB", 16, 8},     {4, "bf", "BF-CFB", 16, 8},
    {4, "blowfish", "BF-CFB", 16, 8},     {7, "aes128", "AES-128-CFB", 16, 16}, {7, "aes", "AES-128-CFB", 16, 16},
    {8, "aes192", "AES-192-CFB", 24, 16}, {9, "aes256", "AES-256-CFB", 32, 16},
};

static const char *const hashes[] = {
    [1] = "md5", [2] = "sha1", [3] = "ripemd160", [8] = "sha256", [9] = "sha384", [10] = "sha512"};

const PgpCipher *pgp_cipher(unsigned id)
{
    for (size_t i = 0; i < ARRAY_LEN(ciphers); i++) {
        if (ciphers[i].id == id) {
            return &ciphers[i];
        }
    }
    return NULL;
}

/* How many bytes an iterated S2K hashes. */
static size_t s2k_bytes(uint8_t count)
{
    return (size_t)(16 + (count & 15)) << ((count >> 4) + 6);
}

/* ---- options ---- */

static Status illegal(Ctx *cx)
{
    return crypto_fail(cx, "Illegal argument to function");
}

static Status cipher_named(Ctx *cx, Str name, const PgpCipher **out)
{
    for (size_t i = 0; i < ARRAY_LEN(ciphers); i++) {
        if (is_named(name, ciphers[i].name)) {
            *out = &ciphers[i];
            return ST_OK;
        }
    }
    return crypto_fail(cx, "Unsupported cipher algorithm");
}

static Status hash_named(Ctx *cx, Str name, uint8_t *out)
{
    for (size_t id = 0; id < ARRAY_LEN(hashes); id++) {
        if (hashes[id] != NULL && is_named(name, hashes[id])) {
            *out = (uint8_t)id;
            return ST_OK;
        }
    }
    return crypto_fail(cx, "Unsupported digest algorithm");
}

/* The digits that the text starts with; a large number is cut to one beyond every limit. */
static int leading_number(Str text)
{
    int n = 0;
    for (size_t i = 0; i < text.len && ascii_digit(text.p[i]) && n <= S2K_COUNT_MAX; i++) {
        n = n * 10 + (text.p[i] - '0');
    }
    return n;
}

static Status set_number(Ctx *cx, Str name, int n, PgpOptions *o)
{
    if (is_named(name, "compress-algo") && n <= PGP_ZLIB) {
        o->compression = n;
    } else if (is_named(name, "compress-level") && n <= 9) {
        o->compression_level = n;
    } else if (is_named(name, "s2k-mode") && (n == S2K_SIMPLE || n == S2K_SALTED || n == S2K_ITERATED)) {
        o->s2k.mode = (uint8_t)n;
    } else if (is_named(name, "s2k-count") && o->s2k.mode == S2K_ITERATED && n >= S2K_COUNT_MIN && n <= S2K_COUNT_MAX) {
        o->s2k.count = 0;
        while (s2k_bytes(o->s2k.count) < (size_t)n) {
            o->s2k.count++;
        }
    } else if (is_named(name, "convert-crlf")) {
        o->converts_crlf = n != 0;
    } else if (is_named(name, "disable-mdc")) {
        o->is_unprotected = n != 0;
    } else if (is_named(name, "sess-key")) {
        o->has_session_key = n != 0;
    } else if (is_named(name, "unicode-mode")) {
        o->is_unicode = n != 0;
    } else {
        return illegal(cx);
    }
    return ST_OK;
}

static Status set_option(Ctx *cx, Str option, PgpOptions *o)
{
    const char *equals = memchr(option.p, '=', option.len);
    if (equals == NULL) {
        return illegal(cx);
    }
    const size_t at = (size_t)(equals - option.p);
    const Str name = str_trim((Str){option.p, at}), value = str_trim((Str){equals + 1, option.len - at - 1});
    if (value.len == 0) {
        return illegal(cx);
    }
    if (is_named(name, "cipher-algo") || is_named(name, "s2k-cipher-algo")) {
        return cipher_named(cx, value, is_named(name, "cipher-algo") ? &o->cipher : &o->s2k_cipher);
    }
    return is_named(name, "s2k-digest-algo") ? hash_named(cx, value, &o->s2k.hash)
                                             : set_number(cx, name, leading_number(value), o);
}

Status pgp_options(RowCall *r, unsigned argument, PgpOptions *out)
{
    uint8_t random = 0;
    os_random_bytes(&random, 1);
    /* The default count is between 65,536 and 253,952 bytes, as in PostgreSQL. */
    *out = (PgpOptions){.cipher = pgp_cipher(CIPHER_AES128),
                        .s2k = {.mode = S2K_ITERATED, .hash = HASH_SHA1, .count = (uint8_t)(96 + random % 32)},
                        .compression_level = 6};
    for (Str rest = r->n_args > argument ? row_str(r, argument) : STR_LIT(""); rest.len > 0;) {
        const char *comma = memchr(rest.p, ',', rest.len);
        const size_t len = comma != NULL ? (size_t)(comma - rest.p) : rest.len, taken = len + (comma != NULL);
        TRY(set_option(r->cx, (Str){rest.p, len}, out));
        TRY(ctx_work(r->cx, taken));
        rest = (Str){rest.p + taken, rest.len - taken};
    }
    return ST_OK;
}

/* ---- keys ---- */

Status pgp_join(RowCall *r, const Str *parts, size_t n, Str *out)
{
    size_t len = 0;
    for (size_t i = 0; i < n; i++) {
        len += parts[i].len;
    }
    char *to = row_alloc(r, len, 1);
    if (to == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    const Str joined = {to, len};
    for (size_t i = 0; i < n; to += parts[i++].len) {
        TRY(text_copy(r->cx, to, parts[i]));
    }
    *out = joined;
    return ST_OK;
}

/*
 * What is hashed: salt and password, repeated to the length that the S2K asks for. A run of whole repetitions is made
 * once and listed as often as needed. (*out_parts)[0] is left for the caller.
 */
static Status hashed_parts(RowCall *r, const PgpS2k *s2k, Str password, Str **out_parts, size_t *out_n)
{
    const Str salt = {s2k->salt, s2k->mode == S2K_SIMPLE ? 0 : S2K_SALT_BYTES};
    const size_t unit = salt.len + password.len;
    const size_t total = s2k->mode == S2K_ITERATED && s2k_bytes(s2k->count) > unit ? s2k_bytes(s2k->count) : unit;
    const size_t run = total > unit ? (S2K_RUN_BYTES / unit + 1) * unit : unit;
    char *bytes = row_alloc(r, run, 1);
    Str *parts = row_alloc(r, total / S2K_RUN_BYTES + 2, sizeof *parts);
    if (bytes == NULL || parts == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    memcpy(bytes, salt.p, salt.len);
    TRY(text_copy(r->cx, bytes + salt.len, password));
    TRY(run > unit ? text_fill(r->cx, bytes, unit, run) : ST_OK);
    size_t n = 1;
    for (size_t at = 0; at < total; at += run) {
        parts[n++] = (Str){bytes, MIN(total - at, run)};
    }
    *out_parts = parts;
    *out_n = n;
    return ST_OK;
}

Status pgp_derive_key(RowCall *r, const PgpS2k *s2k, Str password, const PgpCipher *cipher, Str *out_key)
{
    if (s2k->hash >= ARRAY_LEN(hashes) || hashes[s2k->hash] == NULL) {
        return crypto_fail(r->cx, "Unsupported digest algorithm");
    }
    if (password.len == 0) {
        return illegal(r->cx);
    }
    Str *parts = NULL;
    size_t n = 0;
    char *key = row_alloc(r, PGP_KEY_BYTES_MAX + DIGEST_BYTES_MAX, 1);
    TRY(key != NULL ? hashed_parts(r, s2k, password, &parts, &n) : ST_OUT_OF_MEMORY);
    /* A key that is longer than the hash goes on with the hash of a zero byte and the same. */
    for (size_t have = 0, zeros = 0; have < cipher->key_bytes; zeros++) {
        Digest digest;
        ASSERT(zeros <= 1);
        parts[0] = (Str){"", zeros};
        TRY(digest_of(r->cx, hashes[s2k->hash], parts, n, &digest));
        memcpy(key + have, digest.bytes, digest.len);
        have += digest.len;
        OPENSSL_cleanse(&digest, sizeof digest);
    }
    *out_key = (Str){key, cipher->key_bytes};
    return ST_OK;
}

Status pgp_cfb(RowCall *r, const PgpCipher *cipher, Str key, bool encrypts, bool resynchronizes, Str data, Str *out)
{
    CipherRun run = {.name = cipher->openssl, .encrypts = encrypts, .key = key, .iv = STR_LIT("")};
    const size_t prefix = cipher->block_bytes + 2;
    if (!resynchronizes) {
        return cipher_run(r, &run, data, out);
    }
    ASSERT(data.len >= prefix);
    Str parts[2] = {{"", 0}, {"", 0}};
    TRY(cipher_run(r, &run, (Str){data.p, prefix}, &parts[0]));
    run.iv = (Str){(encrypts ? parts[0].p : data.p) + 2, cipher->block_bytes};
    TRY(cipher_run(r, &run, (Str){data.p + prefix, data.len - prefix}, &parts[1]));
    return pgp_join(r, parts, ARRAY_LEN(parts), out);
}
