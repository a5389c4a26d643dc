/*
 * types/extensions/pgcrypto/pgp_key.c: OpenPGP's RSA and ElGamal keys, and session keys under them (RFC 4880, sections
 * 5.1, 5.5 and 13.1).
 *
 * OpenSSL has no ElGamal, so both algorithms stand on its modular powers. Those cannot be interrupted; the limit on the
 * length of numbers keeps them below a second.
 */
#include <openssl/bn.h>
#include <openssl/crypto.h>

#include "os/thread.h"
#include "types/extensions/pgcrypto/pgp.h"

enum { RSA_ANY_USE = 1, RSA_ENCRYPT_ONLY = 2, ELGAMAL = 16 };
enum {
    NUMBER_BYTES_MAX = 1024,
    PADDING_BYTES_MIN = 11,
    CHECKSUM_BYTES = 2,
    KEY_HEAD_BYTES = 6,
    SESSION_HEAD_BYTES = 10
};
enum { LOCKED_NOT = 0, LOCKED_WITH_HASH = 254, LOCKED_WITH_CHECKSUM = 255 };

/* A number has its length in bits before it. */
static bool take_integer(Str *io, Str *out)
{
    size_t bits = 0;
    return pgp_take_number(io, 2, &bits) && bits <= 8 * (size_t)NUMBER_BYTES_MAX &&
           pgp_take_bytes(io, (bits + 7) / 8, out);
}

static uint16_t checksum(Str bytes)
{
    uint16_t sum = 0;
    for (size_t i = 0; i < bytes.len; i++) {
        sum = (uint16_t)(sum + (uint8_t)bytes.p[i]);
    }
    return sum;
}

/* ---- keys ---- */

static Status read_subkey(RowCall *r, const PgpPacket *packet, PgpKey *out)
{
    Str rest = {packet->body.p + KEY_HEAD_BYTES, packet->body.len - KEY_HEAD_BYTES};
    *out = (PgpKey){.algorithm = (uint8_t)packet->body.p[KEY_HEAD_BYTES - 1], .power = STR_LIT("")};
    if (!take_integer(&rest, &out->modulus) || !take_integer(&rest, &out->base) ||
        (out->algorithm == ELGAMAL && !take_integer(&rest, &out->power))) {
        return pgp_corrupt(r);
    }
    out->locked = packet->tag == PGP_SECRET_SUBKEY ? rest : (Str){NULL, 0};
    /* The ID is the end of the fingerprint (section 12.2). */
    const Str public = {packet->body.p, packet->body.len - rest.len};
    char head[3] = {(char)0x99};
    Digest fingerprint;
    store_be16(head + 1, (uint16_t) public.len);
    TRY(digest_of(r->cx, "sha1", (const Str[]){{head, sizeof head}, public}, 2, &fingerprint));
    out->id = load_be64(fingerprint.bytes + PGP_SHA1_BYTES - sizeof out->id);
    return ST_OK;
}

/* As in PostgreSQL, the primary key is taken to be for signatures. */
Status pgp_read_key(RowCall *r, Str exported, PgpKey *out)
{
    unsigned primaries = 0, subkeys = 0;
    *out = (PgpKey){.id = 0};
    while (exported.len > 0) {
        PgpPacket packet;
        TRY(pgp_take_packet(r, &exported, &packet));
        if ((packet.tag == PGP_PUBLIC_KEY || packet.tag == PGP_SECRET_KEY) && ++primaries > 1) {
            return crypto_fail(r->cx, "Several keys given - pgcrypto does not handle keyring");
        }
        if (packet.tag != PGP_PUBLIC_SUBKEY && packet.tag != PGP_SECRET_SUBKEY) {
            continue;
        }
        if (packet.body.len < KEY_HEAD_BYTES || packet.body.p[0] != 4) {
            return crypto_fail(r->cx, "Only V4 key packets are supported");
        }
        const char algorithm = packet.body.p[KEY_HEAD_BYTES - 1];
        if (algorithm == RSA_ANY_USE || algorithm == RSA_ENCRYPT_ONLY || algorithm == ELGAMAL) {
            TRY(++subkeys == 1 ? read_subkey(r, &packet, out) : crypto_fail(r->cx, "Several subkeys not supported"));
        }
    }
    return subkeys > 0 ? ST_OK : crypto_fail(r->cx, "No encryption key found");
}

static Status decrypt_secret(RowCall *r, Str password, Str *io)
{
    PgpSessionKey lock = {NULL, {"", 0}};
    if (password.len == 0) {
        return crypto_fail(r->cx, "Need password for secret key");
    }
    TRY(pgp_take_password_key(r, io, password, &lock));
    CipherRun run = {.name = lock.cipher->openssl, .key = lock.key};
    return pgp_take_bytes(io, lock.cipher->block_bytes, &run.iv) ? cipher_run(r, &run, *io, io) : pgp_corrupt(r);
}

Status pgp_unlock_key(RowCall *r, Str password, PgpKey *io)
{
    Str rest = io->locked, numbers = {"", 0};
    size_t how = 0;
    Digest check = {.len = CHECKSUM_BYTES};
    if (rest.p == NULL) {
        return crypto_fail(r->cx, "Cannot decrypt with public key");
    }
    if (!pgp_take_number(&rest, 1, &how) || (how != LOCKED_NOT && how < LOCKED_WITH_HASH)) {
        return crypto_fail(r->cx, "Corrupt key packet");
    }
    TRY(how != LOCKED_NOT ? decrypt_secret(r, password, &rest) : ST_OK);
    const size_t check_bytes = how == LOCKED_WITH_HASH ? PGP_SHA1_BYTES : CHECKSUM_BYTES;
    if (rest.len < check_bytes || rest.len > 8 * (size_t)NUMBER_BYTES_MAX ||
        !pgp_take_bytes(&rest, rest.len - check_bytes, &numbers)) {
        return pgp_corrupt(r);
    }
    store_be16(check.bytes, checksum(numbers));
    TRY(how == LOCKED_WITH_HASH ? digest_of(r->cx, "sha1", &numbers, 1, &check) : ST_OK);
    return CRYPTO_memcmp(check.bytes, rest.p, check_bytes) == 0 && take_integer(&numbers, &io->secret) ? ST_OK
                                                                                                       : pgp_corrupt(r);
}

/* ---- arithmetic ---- */

/* factor * base^exponent, or with `divides` factor / base^exponent. */
typedef struct Term {
    Str factor, base, exponent;
    bool divides;
} Term;

static BIGNUM *number_of(BN_CTX *numbers, Str bytes)
{
    BIGNUM *n = BN_CTX_get(numbers);
    return n != NULL ? BN_bin2bn((const uint8_t *)bytes.p, (int)bytes.len, n) : NULL;
}

/* The result is as long as the modulus. */
static Status evaluate(RowCall *r, const Term *t, Str modulus, Str *out)
{
    uint8_t *bytes = row_alloc(r, modulus.len, 1);
    BN_CTX *numbers = bytes != NULL ? BN_CTX_secure_new() : NULL;
    if (numbers == NULL) {
        return ctx_nomem(r->cx, modulus.len);
    }
    BN_CTX_start(numbers);
    const BIGNUM *m = number_of(numbers, modulus), *factor = number_of(numbers, t->factor);
    const BIGNUM *base = number_of(numbers, t->base), *exponent = number_of(numbers, t->exponent);
    BIGNUM *x = BN_CTX_get(numbers);
    const bool ok = m != NULL && factor != NULL && base != NULL && exponent != NULL && x != NULL &&
                    BN_mod_exp_mont_consttime(x, base, exponent, m, numbers, NULL) == 1 &&
                    (!t->divides || BN_mod_inverse(x, x, m, numbers) != NULL) &&
                    BN_mod_mul(x, x, factor, m, numbers) == 1 && BN_bn2binpad(x, bytes, (int)modulus.len) >= 0;
    BN_CTX_end(numbers);
    BN_CTX_free(numbers);
    *out = (Str){(const char *)bytes, modulus.len};
    return ok ? ctx_poll(r->cx) : crypto_fail(r->cx, "Math operation failed");
}

/* Appends the term's value as a number of a packet. */
static Status append_value(RowCall *r, const Term *t, Str modulus, Str *io_body)
{
    Str value = {"", 0};
    char bits[2];
    TRY(evaluate(r, t, modulus, &value));
    while (value.len > 1 && value.p[0] == 0) {
        value = (Str){value.p + 1, value.len - 1};
    }
    store_be16(bits, (uint16_t)(8 * value.len + 24 - (size_t)__builtin_clz((uint8_t)value.p[0] | 1u)));
    return pgp_join(r, (const Str[]){*io_body, {bits, sizeof bits}, value}, 3, io_body);
}

/* ---- session keys ---- */

bool pgp_is_for(const PgpPacket *packet, const PgpKey *key)
{
    if (packet->tag != PGP_PUBLIC_SESSION_KEY || packet->body.len < SESSION_HEAD_BYTES || packet->body.p[0] != 3) {
        return false;
    }
    const uint64_t id = load_be64(packet->body.p + 1);
    return id == key->id || id == 0;
}

/* PKCS #1 v1.5: 0, 2, random bytes that are not zero, 0; then the cipher's number, the key and its checksum. */
static void pad(const PgpSessionKey *session, char *out, size_t len)
{
    const size_t key_at = len - CHECKSUM_BYTES - session->key.len;
    os_random_bytes(out, key_at);
    for (size_t i = 0; i < key_at; i++) {
        while (out[i] == 0) {
            os_random_bytes(&out[i], 1);
        }
    }
    out[0] = out[key_at - 2] = 0;
    out[1] = 2;
    out[key_at - 1] = (char)session->cipher->id;
    memcpy(out + key_at, session->key.p, session->key.len);
    store_be16(out + len - CHECKSUM_BYTES, checksum(session->key));
}

Status pgp_seal_session_key(RowCall *r, const PgpKey *key, const PgpSessionKey *session, Str *out_packet)
{
    const Str one = STR_LIT("\x01");
    char head[SESSION_HEAD_BYTES] = {3}, padded[NUMBER_BYTES_MAX], random[NUMBER_BYTES_MAX];
    Str body = {head, sizeof head};
    if (key->modulus.len < PADDING_BYTES_MIN + 1 + session->key.len + CHECKSUM_BYTES || key->modulus.p[0] == 0) {
        return crypto_fail(r->cx, "Public key too short");
    }
    store_be64(head + 1, key->id);
    head[SESSION_HEAD_BYTES - 1] = (char)key->algorithm;
    pad(session, padded, key->modulus.len);
    const Str message = {padded, key->modulus.len}, exponent = {random, key->modulus.len - 1};
    if (key->algorithm == ELGAMAL) {
        os_random_bytes(random, exponent.len);
        TRY(append_value(r, &(Term){one, key->base, exponent, false}, key->modulus, &body));
        TRY(append_value(r, &(Term){message, key->power, exponent, false}, key->modulus, &body));
    } else {
        TRY(append_value(r, &(Term){one, message, key->base, false}, key->modulus, &body));
    }
    return pgp_make_packet(r, PGP_PUBLIC_SESSION_KEY, STR_LIT(""), body, out_packet);
}

Status pgp_open_session_key(RowCall *r, const PgpKey *key, Str body, PgpSessionKey *out)
{
    Term term = {.factor = STR_LIT("\x01"), .exponent = key->secret, .divides = key->algorithm == ELGAMAL};
    Str padded = {"", 0};
    body = (Str){body.p + SESSION_HEAD_BYTES, body.len - SESSION_HEAD_BYTES};
    if (!take_integer(&body, &term.base) || (term.divides && !take_integer(&body, &term.factor)) ||
        key->modulus.len < PADDING_BYTES_MIN) {
        return pgp_corrupt(r);
    }
    TRY(evaluate(r, &term, key->modulus, &padded));
    const char *zero = memchr(padded.p + 1, 0, padded.len - 1), *end = padded.p + padded.len - CHECKSUM_BYTES;
    if (padded.p[0] != 0 || padded.p[1] != 2 || zero == NULL || end - zero < 2) {
        return pgp_corrupt(r);
    }
    *out = (PgpSessionKey){pgp_cipher((uint8_t)zero[1]), {zero + 2, (size_t)(end - zero - 2)}};
    return out->cipher != NULL && out->key.len == out->cipher->key_bytes && checksum(out->key) == load_be16(end)
               ? ST_OK
               : pgp_corrupt(r);
}
