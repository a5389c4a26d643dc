/*
 * types/extensions/pgcrypto/pgcrypto.c: the objects of pgcrypto; its hashes and random bytes.
 */
#include "types/extensions/pgcrypto/pgcrypto.h"

#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <stdio.h>

#include "os/thread.h"
#include "types/extensions/declare.h"
#include "types/text/database_bytes.h"
#include "types/text/text_part.h"

#define THIS EXTENSION_pgcrypto

enum { ALGORITHM_NAME_BYTES = 64, RANDOM_BYTES_MAX = 1024 };

Status crypto_fail(Ctx *cx, const char *message)
{
    ERR_clear_error();
    return err_set(cx->err, ST_EXTERNAL_ROUTINE_INVOCATION_EXCEPTION, "%s", message);
}

static void algorithm_name(Str given, char out[ALGORITHM_NAME_BYTES])
{
    (void)snprintf(out, ALGORITHM_NAME_BYTES, "%.*s", (int)utf8_clip(given.p, given.len, ALGORITHM_NAME_BYTES - 1),
                   given.p);
}

ROW_FN(digest)
{
    const Str data = row_str(r, 0);
    char algorithm[ALGORITHM_NAME_BYTES];
    Digest digest;
    algorithm_name(row_str(r, 1), algorithm);
    TRY(digest_of(r->cx, algorithm, &data, 1, &digest));
    return row_give(r, (Str){digest.bytes, digest.len});
}

static Status run_hmac(RowCall *r, EVP_MAC_CTX *mac)
{
    char algorithm[ALGORITHM_NAME_BYTES];
    algorithm_name(row_str(r, 2), algorithm);
    const OSSL_PARAM parameters[] = {OSSL_PARAM_construct_utf8_string(OSSL_MAC_PARAM_DIGEST, algorithm, 0),
                                     OSSL_PARAM_construct_end()};
    const Str key = row_str(r, 1);
    if (EVP_get_digestbyname(algorithm) == NULL ||
        EVP_MAC_init(mac, (const uint8_t *)key.p, key.len, parameters) != 1) {
        return digest_unknown(r->cx, algorithm);
    }
    bool ok = true;
    for (Str rest = row_str(r, 0); ok && rest.len > 0;) {
        const Str piece = next_piece(&rest);
        ok = EVP_MAC_update(mac, (const uint8_t *)piece.p, piece.len) == 1;
        TRY(ctx_work(r->cx, piece.len));
    }
    char code[DIGEST_BYTES_MAX];
    size_t len = 0;
    ok = ok && EVP_MAC_final(mac, (uint8_t *)code, &len, sizeof code) == 1;
    return ok ? row_give(r, (Str){code, len}) : crypto_fail(r->cx, "hashing failed");
}

ROW_FN(hmac)
{
    EVP_MAC *type = EVP_MAC_fetch(NULL, "HMAC", NULL);
    EVP_MAC_CTX *mac = type != NULL ? EVP_MAC_CTX_new(type) : NULL;
    const Status st = mac != NULL ? run_hmac(r, mac) : ctx_nomem(r->cx, 0);
    EVP_MAC_CTX_free(mac);
    EVP_MAC_free(type);
    return st;
}

ROW_FN(random_bytes)
{
    const int32_t n = row_i32(r, 0);
    char bytes[RANDOM_BYTES_MAX];
    if (n < 1 || n > RANDOM_BYTES_MAX) {
        return crypto_fail(r->cx, "Length not in range");
    }
    os_random_bytes(bytes, (size_t)n);
    return row_give(r, (Str){bytes, (size_t)n});
}

KERNEL_ON_BYTES(k_digest_on_bytes, k_digest)
KERNEL_ON_BYTES(k_hmac_on_bytes, k_hmac)

KERNEL_LIST(pgcrypto_kernel_list, K("pg_digest", k_digest_on_bytes), K("pg_hmac", k_hmac_on_bytes),
            K("pg_random_bytes", k_random_bytes, FN_RANDOM))

static const FnRow functions[] = {
    IMMUTABLE(0, "digest", "pg_digest", OID_BYTEA, ARGS(OID_TEXT, OID_TEXT)),
    IMMUTABLE(1, "digest", "pg_digest", OID_BYTEA, ARGS(OID_BYTEA, OID_TEXT)),
    IMMUTABLE(2, "hmac", "pg_hmac", OID_BYTEA, ARGS(OID_TEXT, OID_TEXT, OID_TEXT)),
    IMMUTABLE(3, "hmac", "pg_hmac", OID_BYTEA, ARGS(OID_BYTEA, OID_BYTEA, OID_TEXT)),
    IMMUTABLE(4, "crypt", "pg_crypt", OID_TEXT, ARGS(OID_TEXT, OID_TEXT)),
    VOLATILE(5, "gen_salt", "pg_gen_salt", OID_TEXT, ARGS(OID_TEXT)),
    VOLATILE(6, "gen_salt", "pg_gen_salt", OID_TEXT, ARGS(OID_TEXT, OID_INT4)),
    IMMUTABLE(7, "encrypt", "pg_encrypt", OID_BYTEA, ARGS(OID_BYTEA, OID_BYTEA, OID_TEXT)),
    IMMUTABLE(8, "decrypt", "pg_decrypt", OID_BYTEA, ARGS(OID_BYTEA, OID_BYTEA, OID_TEXT)),
    IMMUTABLE(9, "encrypt_iv", "pg_encrypt", OID_BYTEA, ARGS(OID_BYTEA, OID_BYTEA, OID_BYTEA, OID_TEXT)),
    IMMUTABLE(10, "decrypt_iv", "pg_decrypt", OID_BYTEA, ARGS(OID_BYTEA, OID_BYTEA, OID_BYTEA, OID_TEXT)),
    VOLATILE(11, "gen_random_bytes", "pg_random_bytes", OID_BYTEA, ARGS(OID_INT4)),
    FUNCTION(12, "gen_random_uuid", 'v', 0, "gen_random_uuid", OID_UUID, NO_ARGS),
    VOLATILE(13, "pgp_sym_encrypt", "pgp_sym_encrypt", OID_BYTEA, ARGS(OID_TEXT, OID_TEXT)),
    VOLATILE(14, "pgp_sym_encrypt", "pgp_sym_encrypt", OID_BYTEA, ARGS(OID_TEXT, OID_TEXT, OID_TEXT)),
    VOLATILE(15, "pgp_sym_encrypt_bytea", "pgp_sym_encrypt", OID_BYTEA, ARGS(OID_BYTEA, OID_TEXT)),
    VOLATILE(16, "pgp_sym_encrypt_bytea", "pgp_sym_encrypt", OID_BYTEA, ARGS(OID_BYTEA, OID_TEXT, OID_TEXT)),
    IMMUTABLE(17, "pgp_sym_decrypt", "pgp_sym_decrypt", OID_TEXT, ARGS(OID_BYTEA, OID_TEXT)),
    IMMUTABLE(18, "pgp_sym_decrypt", "pgp_sym_decrypt", OID_TEXT, ARGS(OID_BYTEA, OID_TEXT, OID_TEXT)),
    IMMUTABLE(19, "pgp_sym_decrypt_bytea", "pgp_sym_decrypt", OID_BYTEA, ARGS(OID_BYTEA, OID_TEXT)),
    IMMUTABLE(20, "pgp_sym_decrypt_bytea", "pgp_sym_decrypt", OID_BYTEA, ARGS(OID_BYTEA, OID_TEXT, OID_TEXT)),
    VOLATILE(21, "pgp_pub_encrypt", "pgp_pub_encrypt", OID_BYTEA, ARGS(OID_TEXT, OID_BYTEA)),
    VOLATILE(22, "pgp_pub_encrypt", "pgp_pub_encrypt", OID_BYTEA, ARGS(OID_TEXT, OID_BYTEA, OID_TEXT)),
    VOLATILE(23, "pgp_pub_encrypt_bytea", "pgp_pub_encrypt", OID_BYTEA, ARGS(OID_BYTEA, OID_BYTEA)),
    VOLATILE(24, "pgp_pub_encrypt_bytea", "pgp_pub_encrypt", OID_BYTEA, ARGS(OID_BYTEA, OID_BYTEA, OID_TEXT)),
    IMMUTABLE(25, "pgp_pub_decrypt", "pgp_pub_decrypt", OID_TEXT, ARGS(OID_BYTEA, OID_BYTEA)),
    IMMUTABLE(26, "pgp_pub_decrypt", "pgp_pub_decrypt", OID_TEXT, ARGS(OID_BYTEA, OID_BYTEA, OID_TEXT)),
    IMMUTABLE(27, "pgp_pub_decrypt", "pgp_pub_decrypt", OID_TEXT, ARGS(OID_BYTEA, OID_BYTEA, OID_TEXT, OID_TEXT)),
    IMMUTABLE(28, "pgp_pub_decrypt_bytea", "pgp_pub_decrypt", OID_BYTEA, ARGS(OID_BYTEA, OID_BYTEA)),
    IMMUTABLE(29, "pgp_pub_decrypt_bytea", "pgp_pub_decrypt", OID_BYTEA, ARGS(OID_BYTEA, OID_BYTEA, OID_TEXT)),
    IMMUTABLE(30, "pgp_pub_decrypt_bytea", "pgp_pub_decrypt", OID_BYTEA,
              ARGS(OID_BYTEA, OID_BYTEA, OID_TEXT, OID_TEXT)),
    IMMUTABLE(31, "pgp_key_id", "pgp_key_id", OID_TEXT, ARGS(OID_BYTEA)),
    IMMUTABLE(32, "armor", "pg_armor", OID_TEXT, ARGS(OID_BYTEA)),
    IMMUTABLE(33, "armor", "pg_armor", OID_TEXT, ARGS(OID_BYTEA, OID_TEXT_ARRAY, OID_TEXT_ARRAY)),
    IMMUTABLE(34, "dearmor", "pg_dearmor", OID_BYTEA, ARGS(OID_TEXT)),
    RETURNS_SET(35, "pgp_armor_headers", "pgp_armor_headers", OID_RECORD, ARGS(OID_TEXT),
                WITH_OUTPUTS("ioo", ",key,value", OID_TEXT, OID_TEXT, OID_TEXT)),
};

static const SrfDef srfs[] = {{.fn = FUNCTION_OID(35), .rows = armor_headers_rows}};

extern const KernelList pgcrypto_armor_kernel_list, pgcrypto_cipher_kernel_list, pgcrypto_password_kernel_list,
    pgcrypto_pgp_read_kernel_list, pgcrypto_pgp_write_kernel_list;
const Extension pgcrypto_extension = {.name = "pgcrypto",
                                      .version = "1.3",
                                      .comment = PG_TEXT_EXTENSION_pgcrypto,
                                      .is_trusted = true,
                                      .omitted = "fips_mode",
                                      KERNELS(&pgcrypto_kernel_list, &pgcrypto_armor_kernel_list,
                                              &pgcrypto_cipher_kernel_list, &pgcrypto_password_kernel_list,
                                              &pgcrypto_pgp_read_kernel_list, &pgcrypto_pgp_write_kernel_list),
                                      LIST(functions),
                                      LIST(srfs)};
