/*
 * tests/fuzz/storage_fuzz_keyring.c: any bytes as master keys, as a keyring and as a sealed side file. The keyring gets its
 * magic number and checksum, so that its header is looked at. Nothing may open.
 */
#include <stdint.h>

#include "storage/seal/encryption.h"
#include "storage/wal_format.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void as_master_keys(Ctx *cx, Str text)
{
    MasterKeys *keys = NULL;
    if (master_keys_parse(cx->budget, text, "the input", cx->err, &keys) == ST_OK) {
        ASSERT(master_keys_count(keys) >= 1 && master_keys_count(keys) <= MASTER_KEYS_MAX);
        const MasterRecipe recipe = master_recipe_new(keys, 0);
        ASSERT(master_recipe_is_valid(&recipe) && master_recipe_fits(&recipe, keys, 0));
    }
    master_keys_free(keys);
    err_clear(cx->err);
}

static void as_keyring(Ctx *cx, Str bytes)
{
    const Str hex = STR_LIT("000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f");
    MasterKeys *keys = NULL;
    Keyring *ring = NULL;
    StrBuf file;
    strbuf_init(&file, cx->budget);
    strbuf_puts(&file, "RDBRING1");
    strbuf_append(&file, bytes.p, bytes.len);
    const uint64_t checksum = wal_hash(file.p, file.len);
    strbuf_append(&file, &checksum, sizeof checksum);
    if (master_keys_parse(cx->budget, hex, "the fuzzer", cx->err, &keys) == ST_OK) {
        const Status st = keyring_open_bytes(cx, strbuf_str(&file), cx->budget, keys, &ring);
        ASSERT(st != ST_OK && st == cx->err->status);
    }
    const bool is_clear = side_seal_key(strbuf_str(&file)) == 0;
    const Unsealed result = side_unseal(NULL, &file);
    ASSERT(result == (is_clear ? UNSEALED_OK : UNSEALED_NO_KEY));
    master_keys_free(keys);
    strbuf_done(&file);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    Budget budget;
    Error err;
    Ctx cx;
    budget_init(&budget, "fuzz", NULL, 0, 0);
    err_clear(&err);
    ctx_init(&cx, &err, &budget, NULL);
    as_master_keys(&cx, (Str){(const char *)data, size});
    as_keyring(&cx, (Str){(const char *)data, size});
    budget_done(&budget);
    return 0;
}
