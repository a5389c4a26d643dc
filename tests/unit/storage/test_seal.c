/*
 * The ciphers against their published vectors; master keys; a keyring by itself.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>
#include <openssl/evp.h>
#include <sodium.h>

#include "helper_store.h"
#include "storage/seal/keyring_int.h"

#define KEY_A "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define KEY_B "BBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBB"

enum { TEXT_BYTES_MAX = 256 };

/* ---- ciphers ---- */

static size_t from_hex(const char *hex, uint8_t *out, size_t room)
{
    size_t len = 0;
    assert_int_equal(sodium_hex2bin(out, room, hex, strlen(hex), NULL, &len, NULL), 0);
    return len;
}

/* `sealed` is the ciphertext and the tag. Every part is then changed in turn, and must be noticed. */
static void check_vector(Fixture *f, SealKey key, SealNonce nonce, Str clear, Str text, const char *sealed)
{
    uint8_t expected[TEXT_BYTES_MAX], data[TEXT_BYTES_MAX], header[TEXT_BYTES_MAX] = {0};
    Sealer *sealer = NULL;
    assert_int_equal(from_hex(sealed, expected, sizeof expected), text.len + SEAL_TAG_BYTES);
    OK(f, sealer_new(&f->root, &f->err, &sealer));
    memcpy(data, text.p, text.len);
    memcpy(header, clear.p, clear.len);
    const SealText both = {{(const char *)header, clear.len}, data, text.len};
    uint8_t *tag = data + text.len;
    sealer_seal(sealer, &key, &nonce, both, tag);
    assert_memory_equal(data, expected, text.len + SEAL_TAG_BYTES);
    uint8_t *const parts[] = {data, tag, key.bytes, nonce.bytes, nonce.bytes + 23, clear.len > 0 ? header : data};
    for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
        *parts[i] ^= 1;
        assert_false(sealer_open(sealer, &key, &nonce, both, tag));
        *parts[i] ^= 1;
        memcpy(data, expected, text.len);
    }
    assert_true(sealer_open(sealer, &key, &nonce, both, tag));
    assert_memory_equal(data, text.p, text.len);
    sealer_free(sealer);
}

/* c2sp.org/XAES-256-GCM, "Test vectors". */
static void xaes_has_the_published_vectors(void **state)
{
    SealKey key = {.cipher = SEAL_AES_256_GCM};
    SealNonce nonce;
    memcpy(nonce.bytes, "ABCDEFGHIJKLMNOPQRSTUVWX", sizeof nonce.bytes);
    memset(key.bytes, 1, sizeof key.bytes);
    check_vector(*state, key, nonce, STR_LIT(""), STR_LIT("XAES-256-GCM"),
                 "ce546ef63c9cc60765923609b33a9a1974e96e52daf2fcf7075e2271");
    memset(key.bytes, 3, sizeof key.bytes);
    check_vector(*state, key, nonce, STR_LIT("c2sp.org/XAES-256-GCM"), STR_LIT("XAES-256-GCM"),
                 "986ec1832593df5443a179437fd083bf3fdb41abd740a21f71eb769d");
}

/* The same document, "Accumulated randomized tests": SHAKE-128 gives the inputs and sums the outputs. */
static void xaes_has_the_published_sum_of_random_cases(void **state)
{
    enum { CASES = 10000, STREAM_BYTES = CASES * (SEAL_KEY_BYTES + SEAL_NONCE_BYTES + 2 * TEXT_BYTES_MAX) };
    Fixture *f = *state;
    Sealer *sealer = NULL;
    uint8_t *stream = calloc(1, STREAM_BYTES), *at = stream, tag[SEAL_TAG_BYTES], sum[32], expected[32];
    EVP_MD_CTX *hash = EVP_MD_CTX_new();
    assert_true(EVP_DigestInit_ex(hash, EVP_shake128(), NULL) && EVP_DigestFinalXOF(hash, stream, STREAM_BYTES));
    assert_true(EVP_DigestInit_ex(hash, EVP_shake128(), NULL));
    OK(f, sealer_new(&f->root, &f->err, &sealer));
    for (unsigned i = 0; i < CASES; i++) {
        SealKey key = {.cipher = SEAL_AES_256_GCM};
        SealNonce nonce;
        memcpy(key.bytes, at, sizeof key.bytes);
        memcpy(nonce.bytes, at + sizeof key.bytes, sizeof nonce.bytes);
        uint8_t *text = at + sizeof key.bytes + sizeof nonce.bytes, *clear = text + 1 + text[0];
        at = clear + 1 + clear[0];
        sealer_seal(sealer, &key, &nonce, (SealText){{(const char *)clear + 1, clear[0]}, text + 1, text[0]}, tag);
        assert_true(EVP_DigestUpdate(hash, text + 1, text[0]) && EVP_DigestUpdate(hash, tag, sizeof tag));
    }
    assert_true(EVP_DigestFinalXOF(hash, sum, sizeof sum));
    from_hex("e6b9edf2df6cec60c8cbd864e2211b597fb69a529160cd040d56c0c210081939", expected, sizeof expected);
    assert_memory_equal(sum, expected, sizeof sum);
    sealer_free(sealer);
    EVP_MD_CTX_free(hash);
    free(stream);
}

/* draft-irtf-cfrg-xchacha-03, A.3.1. */
static void xchacha_has_the_published_vector(void **state)
{
    SealKey key = {.cipher = SEAL_CHACHA20_POLY1305};
    SealNonce nonce;
    from_hex("808182838485868788898a8b8c8d8e8f909192939495969798999a9b9c9d9e9f", key.bytes, sizeof key.bytes);
    from_hex("404142434445464748494a4b4c4d4e4f5051525354555657", nonce.bytes, sizeof nonce.bytes);
    check_vector(*state, key, nonce, STR_LIT("PQRS\xc0\xc1\xc2\xc3\xc4\xc5\xc6\xc7"),
                 STR_LIT("Ladies and Gentlemen of the class of '99: If I could offer you only one tip for the future, "
                         "sunscreen would be it."),
                 "bd6d179d3e83d43b9576579493c0e939572a1700252bfaccbed2902c21396cbb731c7f1b0b4aa6440bf3a82f4eda7e39"
                 "ae64c6708c54c216cb96b72e1213b4522f8c9ba40db5d945b11b69b982c1bb9e3f3fac2bc369488f76b2383565d3fff9"
                 "21f9664c97637da9768812f615c68b13b52ec0875924c1c7987947deafd8780acf49");
}

/* ---- master keys and keyrings ---- */

static Status open_ring(Fixture *f, const char *text, Keyring **out_ring)
{
    MasterKeys *keys = NULL;
    OK(f, text != NULL ? master_keys_parse(&f->root, str_from(text), "the test", &f->err, &keys) : ST_OK);
    const Status st = keyring_open(&f->cx, f->vfs, &f->root, keys, out_ring);
    master_keys_free(keys);
    return st;
}

static Status set_masters(Fixture *f, Keyring *ring, const char *text, bool *out_rotated)
{
    MasterKeys *keys = NULL;
    OK(f, master_keys_parse(&f->root, str_from(text), "the test", &f->err, &keys));
    const Status st = keyring_set_masters(&f->cx, ring, keys, out_rotated);
    master_keys_free(keys);
    return st;
}

static void master_keys_are_lines_of_text(void **state)
{
    static const char many[] = "a\nb\nc\nd\ne\nf\ng\nh\ni\nj\nk\nl\nm\nn\no\np\nq";
    const Str refused[] = {STR_LIT(""), STR_LIT(" \r\n\n"), STR_LIT("ab\xff\n"), STR_LIT("abcd\0e"), STR_LIT(many)};
    Fixture *f = *state;
    MasterKeys *keys = NULL;
    for (size_t i = 0; i < ARRAY_LEN(refused); i++) {
        FAILS(f, ST_CONFIG_FILE_ERROR, master_keys_parse(&f->root, refused[i], "the test", &f->err, &keys));
    }
    const Str text = STR_LIT("\xef\xbb\xbf " KEY_A "\r\n\n" KEY_A "a\n# not a comment");
    OK(f, master_keys_parse(&f->root, text, "the test", &f->err, &keys));
    assert_int_equal(master_keys_count(keys), 3);
    assert_int_equal(master_recipe_new(keys, 0).passes, 0);
    assert_int_not_equal(master_recipe_new(keys, 1).passes, 0);
    master_keys_free(keys);
}

static void wrapped_keys_follow_the_master_key(void **state)
{
    Fixture *f = *state;
    Keyring *ring = NULL;
    WrappedKey before, after;
    uint8_t key[SEAL_KEY_BYTES] = {1, 2, 3}, found[SEAL_KEY_BYTES];
    bool rotated = false;
    OK(f, open_ring(f, NULL, &ring));
    FAILS(f, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, keyring_wrap(&f->cx, ring, STR_LIT("a"), key, &before));
    OK(f, set_masters(f, ring, KEY_A, &rotated));
    assert_true(!rotated && keyring_generation(ring) == 0);
    OK(f, keyring_wrap(&f->cx, ring, STR_LIT("a"), key, &before));
    assert_int_equal(keyring_status(ring).state, ENCRYPTION_OFF);
    FAILS(f, ST_CONFIG_FILE_ERROR, set_masters(f, ring, KEY_B, &rotated));
    const uint64_t generation = keyring_generation(ring);
    OK(f, set_masters(f, ring, "a long passphrase\n" KEY_A, &rotated));
    assert_true(rotated && keyring_generation(ring) > generation);
    OK(f, keyring_wrap(&f->cx, ring, STR_LIT("a"), key, &after));
    assert_int_not_equal(after.seal.key_id, before.seal.key_id);
    keyring_free(ring);

    FAILS(f, ST_CONFIG_FILE_ERROR, open_ring(f, KEY_A, &ring));
    FAILS(f, ST_CONFIG_FILE_ERROR, open_ring(f, NULL, &ring));
    OK(f, open_ring(f, KEY_B "\na long passphrase", &ring));
    OK(f, keyring_unwrap(&f->cx, ring, STR_LIT("a"), &before, found));
    assert_memory_equal(found, key, sizeof key);
    FAILS(f, ST_CORRUPTED, keyring_unwrap(&f->cx, ring, STR_LIT("b"), &before, found));
    /* K3: a wrapping key opens no data. */
    const SealText text = {STR_LIT("a"), after.bytes, sizeof after.bytes};
    assert_int_equal(keyring_unseal(ring, SEAL_PAGE, 0, text, &after.seal), UNSEALED_NO_KEY);
    keyring_free(ring);
}

/* K1, K4: whichever I/O fails, a key is in use only if a power cut would leave it in the file. */
static void a_key_is_durable_before_it_is_current(void **state)
{
    Fixture *f = *state;
    Keyring *ring = NULL, *found = NULL;
    Status st = ST_IO_ERROR;
    uint32_t key_id = 0;
    OK(f, open_ring(f, KEY_A, &ring));
    for (uint64_t nth = 1; st != ST_OK; nth++) {
        simdisk_fail_at(f->disk, SIM_ANY, nth, false, ST_IO_ERROR);
        st = keyring_add_data_key(&f->cx, ring, SEAL_CHACHA20_POLY1305, false, &key_id);
        err_clear(&f->err);
        assert_int_equal(keyring_current(ring), st == ST_OK);
    }
    keyring_free(ring);
    SimDisk *survivor = NULL;
    simdisk_heal(f->disk);
    simdisk_cut_now(f->disk);
    OK(f, simdisk_survivor(f->disk, 0, &f->err, &survivor));
    vfs_free(f->vfs);
    simdisk_free(f->disk);
    f->disk = survivor;
    OK(f, simdisk_vfs(f->disk, &f->err, &f->vfs));
    OK(f, open_ring(f, KEY_A, &found));
    assert_int_equal(keyring_current(found), key_id);
    assert_int_equal(keyring_status(found).cipher, SEAL_CHACHA20_POLY1305);
    keyring_free(found);
}

static void an_export_says_converting_and_damage_is_no_wrong_key(void **state)
{
    Fixture *f = *state;
    Keyring *ring = NULL, *copy = NULL;
    MasterKeys *keys = NULL;
    StrBuf bytes;
    uint32_t key_id = 0;
    uint64_t generation = 0;
    strbuf_init(&bytes, &f->root);
    OK(f, master_keys_parse(&f->root, STR_LIT(KEY_A), "the test", &f->err, &keys));
    OK(f, open_ring(f, KEY_A, &ring));
    OK(f, keyring_add_data_key(&f->cx, ring, SEAL_AES_256_GCM, true, &key_id));
    OK(f, keyring_export(&f->cx, ring, &bytes, &generation));
    OK(f, keyring_open_bytes(&f->cx, strbuf_str(&bytes), &f->root, keys, &copy));
    assert_true(keyring_status(ring).state == ENCRYPTION_ON && keyring_status(copy).state == ENCRYPTION_CONVERTING);
    assert_int_equal(keyring_generation(copy), generation);
    keyring_free(copy);
    for (size_t i = 0; i < bytes.len; i++) {
        bytes.p[i] ^= 1;
        assert_int_equal(keyring_open_bytes(&f->cx, strbuf_str(&bytes), &f->root, keys, &copy), ST_CONFIG_FILE_ERROR);
        assert_string_equal(f->err.message, "file \"keyring\" is damaged");
        err_clear(&f->err);
        bytes.p[i] ^= 1;
    }
    keyring_free(ring);
    master_keys_free(keys);
    strbuf_done(&bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(xaes_has_the_published_vectors, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(xaes_has_the_published_sum_of_random_cases, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(xchacha_has_the_published_vector, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(master_keys_are_lines_of_text, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(wrapped_keys_follow_the_master_key, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(a_key_is_durable_before_it_is_current, setup_sim, teardown),
        cmocka_unit_test_setup_teardown(an_export_says_converting_and_damage_is_no_wrong_key, setup_sim, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
