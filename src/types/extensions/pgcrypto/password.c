/*
 * types/extensions/pgcrypto/password.c: crypt and gen_salt, on libxcrypt.
 *
 * libxcrypt cannot be interrupted, so the cost that a salt may ask for is limited to a few seconds.
 */
#include <crypt.h>
#include <openssl/crypto.h>

#include "base/minmax.h"
#include "os/thread.h"
#include "types/extensions/pgcrypto/pgcrypto.h"
#include "types/text/database_bytes.h"

enum { BCRYPT_COST_MAX = 16, SETTING_BYTES = 32 };

typedef struct Method {
    const char *name;      /* for gen_salt */
    const char *prefix;    /* of its salts */
    size_t salt_bytes;     /* with the prefix */
    size_t password_bytes; /* that count */
    int32_t rounds, rounds_min, rounds_max;
} Method;

static const Method bcrypt = {"bf", "$2a$", 29, 72, 6, 4, 31};
static const Method md5 = {"md5", "$1$", 11, SIZE_MAX, 1000, 1000, 1000};
static const Method extended_des = {"xdes", "_", 9, SIZE_MAX, 725, 1, 0xffffff};
static const Method des = {"des", "", 2, 8, 25, 25, 25};
static const Method *const methods[] = {&bcrypt, &md5, &extended_des, &des};

static bool starts_with(Str s, const char *prefix)
{
    return s.len >= strlen(prefix) && memcmp(s.p, prefix, strlen(prefix)) == 0;
}

static const Method *method_of(Str salt)
{
    if (starts_with(salt, bcrypt.prefix) || starts_with(salt, "$2x$")) {
        return &bcrypt;
    }
    return starts_with(salt, md5.prefix) ? &md5 : starts_with(salt, extended_des.prefix) ? &extended_des : &des;
}

static Status invalid_salt(RowCall *r)
{
    return err_set(r->cx->err, ST_INVALID_PARAMETER_VALUE, "invalid salt");
}

static bool is_salt_digit(char c)
{
    return (c >= '.' && c <= '9') || (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z');
}

/*
 * The salt as libxcrypt takes it. PostgreSQL reads a character of a DES salt that is no digit as zero, so that a hash of
 * an unknown method matches no password instead of raising an error.
 */
static Status make_setting(RowCall *r, const Method *m, Str salt, char out[SETTING_BYTES])
{
    const size_t len = MIN(salt.len, m->salt_bytes);
    if ((len < m->salt_bytes && m != &md5) || utf8_complete(salt.p, len) != len) {
        return invalid_salt(r);
    }
    memcpy(out, salt.p, len);
    out[len] = '\0';
    for (size_t i = strlen(m->prefix); (m == &des || m == &extended_des) && i < len; i++) {
        out[i] = is_salt_digit(out[i]) ? out[i] : (char)'.';
    }
    if (m == &bcrypt && ascii_digit(out[4]) && ascii_digit(out[5])) {
        const int cost = (out[4] - '0') * 10 + (out[5] - '0');
        if (cost > BCRYPT_COST_MAX && cost <= m->rounds_max) {
            return err_set(r->cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "cost of a bf salt must not exceed %d",
                           BCRYPT_COST_MAX);
        }
    }
    return ST_OK;
}

ROW_FN(crypt)
{
    const Str password = row_str(r, 0), salt = row_str(r, 1);
    const Method *m = method_of(salt);
    const size_t len = MIN(password.len, m->password_bytes);
    if (len >= CRYPT_MAX_PASSPHRASE_SIZE) {
        return err_set(r->cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "password must not exceed %d bytes",
                       CRYPT_MAX_PASSPHRASE_SIZE - 1);
    }
    char setting[SETTING_BYTES];
    TRY(make_setting(r, m, salt, setting));
    struct crypt_data *work = ARENA_NEW(r->arena, struct crypt_data);
    if (work == NULL) {
        return ctx_nomem(r->cx, sizeof *work);
    }
    memcpy(work->input, password.p, len);
    /* Other sessions of this worker run meanwhile. */
    ctx_wait_begin(r->cx, WAIT_NONE);
    const char *hash = crypt_rn(work->input, setting, work, sizeof *work);
    ctx_wait_end(r->cx);
    OPENSSL_cleanse(work->input, len);
    if (hash == NULL) {
        return invalid_salt(r);
    }
    const size_t as_given = m == &des || m == &extended_des ? m->salt_bytes : 0;
    strbuf_append(&r->text, salt.p, as_given);
    strbuf_puts(&r->text, hash + as_given);
    return ctx_poll(r->cx);
}

static Status make_salt(RowCall *r, const Method *m)
{
    const int32_t rounds = r->n_args > 1 && row_i32(r, 1) != 0 ? row_i32(r, 1) : m->rounds;
    char random[16], salt[CRYPT_GENSALT_OUTPUT_SIZE];
    if (rounds < m->rounds_min || rounds > m->rounds_max || (m == &extended_des && rounds % 2 == 0)) {
        return err_set(r->cx->err, ST_INVALID_PARAMETER_VALUE, "gen_salt: Incorrect number of rounds");
    }
    os_random_bytes(random, sizeof random);
    const unsigned long count = m->rounds_min < m->rounds_max ? (unsigned long)rounds : 0;
    if (crypt_gensalt_rn(m->prefix, count, random, sizeof random, salt, sizeof salt) == NULL) {
        return err_set(r->cx->err, ST_FEATURE_NOT_SUPPORTED, "gen_salt: libcrypt lacks the algorithm %s", m->name);
    }
    return row_give(r, str_from(salt));
}

ROW_FN(gen_salt)
{
    for (size_t i = 0; i < ARRAY_LEN(methods); i++) {
        if (str_eq_ascii_nocase(row_str(r, 0), str_from(methods[i]->name))) {
            return make_salt(r, methods[i]);
        }
    }
    return err_set(r->cx->err, ST_INVALID_PARAMETER_VALUE, "gen_salt: Unknown salt algorithm");
}

KERNEL_ON_BYTES(k_crypt_on_bytes, k_crypt)

KERNEL_LIST(pgcrypto_password_kernel_list, K("pg_crypt", k_crypt_on_bytes), K("pg_gen_salt", k_gen_salt, FN_RANDOM))
