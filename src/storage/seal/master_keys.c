/*
 * storage/seal/master_keys.c: parsing master keys, and deriving keys from passphrases (Argon2id, RFC 9106).
 */
#include "storage/seal/master_keys.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/text/text_file.h"
#include "base/try.h"
#include "os/thread.h"

enum { SOURCE_BYTES = 320 };
/* The second recommendation of RFC 9106, section 4, with one lane. */
enum { PASSES = 3, MEMORY_KIB = 64 * 1024 };
enum { PASSES_MAX = 16, MEMORY_KIB_MIN = 8, MEMORY_KIB_MAX = 1024 * 1024 };

struct MasterKeys {
    StrBuf text;
    unsigned n;
    Str lines[MASTER_KEYS_MAX];
    char source[SOURCE_BYTES];
};

/* A comment, or the first line of PEM or JSON, would seal the keyring in place of the secret that follows it. */
static Status check_first_line(const MasterKeys *keys, Error *err)
{
    const Str line = keys->lines[0], pem = STR_LIT("-----");
    const bool is_pem = line.len >= pem.len && memcmp(line.p, pem.p, pem.len) == 0;
    if (line.p[0] != '#' && !is_pem && !str_eq(line, STR_LIT("{"))) {
        return ST_OK;
    }
    const Status st = err_set(err, ST_CONFIG_FILE_ERROR,
                              "%s begins with a comment, PEM or JSON instead of a master key", keys->source);
    err_hint(err, "A master key is a line of 64 hexadecimal digits, or a passphrase.");
    return st;
}

static Status split_lines(MasterKeys *keys, Error *err)
{
    Str rest = strbuf_str(&keys->text);
    while (rest.len > 0) {
        const char *end = memchr(rest.p, '\n', rest.len);
        const size_t len = end != NULL ? (size_t)(end - rest.p) + 1 : rest.len;
        const Str line = str_trim((Str){rest.p, len});
        rest = (Str){rest.p + len, rest.len - len};
        if (line.len == 0) {
            continue;
        }
        if (keys->n == MASTER_KEYS_MAX) {
            return err_set(err, ST_CONFIG_FILE_ERROR, "%s has more than %d master keys", keys->source, MASTER_KEYS_MAX);
        }
        keys->lines[keys->n++] = line;
    }
    return keys->n > 0 ? check_first_line(keys, err)
                       : err_set(err, ST_CONFIG_FILE_ERROR, "%s has no master key", keys->source);
}

static Status parse(MasterKeys *keys, Str text, Error *err)
{
    if (text.len > MASTER_KEYS_TEXT_BYTES_MAX) {
        return err_set(err, ST_CONFIG_FILE_ERROR, "%s has more than %d bytes", keys->source,
                       MASTER_KEYS_TEXT_BYTES_MAX);
    }
    strbuf_append(&keys->text, text.p, text.len);
    if (keys->text.failed) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    const Status decoded = text_file_decode(&keys->text, "", NULL);
    if (decoded == ST_OUT_OF_MEMORY) {
        return err_set(err, decoded, NULL);
    }
    /* Raw random bytes would be cut into short passphrases wherever they happen to hold a line feed. */
    if (decoded != ST_OK || !utf8_valid(keys->text.p, keys->text.len, NULL)) {
        const Status st = err_set(err, ST_CONFIG_FILE_ERROR, "%s is not text in UTF-8", keys->source);
        err_hint(err, "A master key is a line of 64 hexadecimal digits, or a passphrase.");
        return st;
    }
    return split_lines(keys, err);
}

Status master_keys_parse(Budget *budget, Str text, const char *source, Error *err, MasterKeys **out_keys)
{
    MasterKeys *keys = mem_alloc0(budget, sizeof *keys);
    if (keys == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    strbuf_init(&keys->text, budget);
    (void)snprintf(keys->source, sizeof keys->source, "%s", source);
    const Status st = parse(keys, text, err);
    if (st != ST_OK) {
        master_keys_free(keys);
        return st;
    }
    *out_keys = keys;
    return ST_OK;
}

/* Returns errno, or 0. */
static int read_up_to(const char *path, char *buffer, size_t size, size_t *out_len)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY);
    int failure = fd < 0 ? errno : 0;
    ssize_t n = 1;
    *out_len = 0;
    while (failure == 0 && n != 0 && *out_len < size) {
        n = read(fd, buffer + *out_len, size - *out_len);
        *out_len += n > 0 ? (size_t)n : 0;
        failure = n < 0 && errno != EINTR ? errno : 0;
    }
    if (fd >= 0) {
        close(fd);
    }
    return failure;
}

static void sync_path(const char *path)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
    if (fd >= 0) {
        (void)fsync(fd); /* not every file system of secrets can */
        close(fd);
    }
}

/* The file may be seconds old. A power cut must not lose it and keep a keyring that depends on it. */
static void sync_key_file(const char *path)
{
    char real[PATH_MAX];
    struct stat status;
    if (realpath(path, real) != NULL && stat(real, &status) == 0 && S_ISREG(status.st_mode)) {
        sync_path(real);
        strrchr(real, '/')[1] = '\0';
        sync_path(real);
    }
}

/* Returns whether the modes of the file and of all directories above it let every user read it. */
static bool is_public(const char *path)
{
    char real[PATH_MAX];
    struct stat status;
    bool is_open = realpath(path, real) != NULL && stat(real, &status) == 0 && S_ISREG(status.st_mode) &&
                   (status.st_mode & S_IROTH) != 0;
    for (char *slash = is_open ? strrchr(real, '/') : real; is_open && slash != real; slash = strrchr(real, '/')) {
        *slash = '\0';
        is_open = stat(real, &status) == 0 && (status.st_mode & S_IXOTH) != 0;
    }
    return is_open;
}

/* Docker and Kubernetes mount a secret read-only and for all users of its container, and nobody there can change that. */
static bool is_mounted_secret(const char *path)
{
    struct stat status;
    struct statvfs mount;
    return (stat(path, &status) == 0 && (status.st_mode & (S_IWUSR | S_IWGRP | S_IWOTH)) == 0) ||
           (statvfs(path, &mount) == 0 && (mount.f_flag & ST_RDONLY) != 0);
}

Status master_keys_read_file(Budget *budget, const char *path, Error *err, MasterKeys **out_keys)
{
    char text[MASTER_KEYS_TEXT_BYTES_MAX + 1], source[SOURCE_BYTES], reason[128];
    size_t len = 0;
    (void)snprintf(source, sizeof source, "key file \"%.300s\"", path);
    if (is_public(path) && !is_mounted_secret(path)) {
        const Status refusal = err_set(err, ST_CONFIG_FILE_ERROR, "%s can be read by all users", source);
        err_hint(err,
                 "Give it the mode 0600, or 0640 and the server's group. Rotate the key if others may have read it.");
        return refusal;
    }
    const int failure = read_up_to(path, text, sizeof text, &len);
    if (failure == 0) {
        sync_key_file(path);
    }
    const Status st = failure != 0 ? err_set(err, ST_CONFIG_FILE_ERROR, "could not read %s: %s", source,
                                             strerror_r(failure, reason, sizeof reason))
                                   : master_keys_parse(budget, (Str){text, len}, source, err, out_keys);
    seal_wipe(text, len);
    return st;
}

void master_keys_free(MasterKeys *keys)
{
    if (keys == NULL) {
        return;
    }
    Budget *budget = keys->text.budget;
    seal_wipe(keys->text.p, keys->text.cap);
    strbuf_done(&keys->text);
    mem_free(budget, keys, sizeof *keys);
}

unsigned master_keys_count(const MasterKeys *keys)
{
    return keys->n;
}

const char *master_keys_source(const MasterKeys *keys)
{
    return keys->source;
}

/* ---- from a line to a key ---- */

static bool decode_hex(Str line, uint8_t out[SEAL_KEY_BYTES])
{
    return line.len == (size_t)2 * SEAL_KEY_BYTES &&
           sodium_hex2bin(out, SEAL_KEY_BYTES, line.p, line.len, NULL, NULL, NULL) == 0;
}

static bool is_passphrase(const MasterKeys *keys, unsigned index)
{
    uint8_t key[SEAL_KEY_BYTES];
    ASSERT(index < keys->n);
    const bool is_hex = decode_hex(keys->lines[index], key);
    seal_wipe(key, sizeof key);
    return !is_hex;
}

MasterRecipe master_recipe_new(const MasterKeys *keys, unsigned index)
{
    MasterRecipe recipe = {0};
    if (is_passphrase(keys, index)) {
        recipe = (MasterRecipe){.passes = PASSES, .memory_kib = MEMORY_KIB};
        os_random_bytes(recipe.salt, sizeof recipe.salt);
    }
    return recipe;
}

bool master_recipe_is_valid(const MasterRecipe *recipe)
{
    return recipe->passes == 0 || (recipe->passes <= PASSES_MAX && recipe->memory_kib >= MEMORY_KIB_MIN &&
                                   recipe->memory_kib <= MEMORY_KIB_MAX);
}

bool master_recipe_fits(const MasterRecipe *recipe, const MasterKeys *keys, unsigned index)
{
    return (recipe->passes > 0) == is_passphrase(keys, index);
}

Status master_key_derive(const MasterKeys *keys, unsigned index, const MasterRecipe *recipe, Error *err,
                         SealKey *out_key)
{
    ASSERT(master_recipe_is_valid(recipe) && master_recipe_fits(recipe, keys, index));
    const Str line = keys->lines[index];
    out_key->cipher = SEAL_AES_256_GCM;
    if (decode_hex(line, out_key->bytes)) {
        return ST_OK;
    }
    if (sodium_init() < 0 ||
        crypto_pwhash(out_key->bytes, SEAL_KEY_BYTES, line.p, line.len, recipe->salt, recipe->passes,
                      (size_t)recipe->memory_kib * 1024, crypto_pwhash_ALG_ARGON2ID13) != 0) {
        const Status st = err_set(err, ST_OUT_OF_MEMORY, NULL);
        err_detail(err, "Deriving a master key from a passphrase takes %u MB.", recipe->memory_kib / 1024);
        return st;
    }
    return ST_OK;
}
