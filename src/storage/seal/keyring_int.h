/*
 * storage/seal/keyring_int.h: the content of a keyring, its file format, and the changes that only the store makes.
 */
#ifndef RDB_STORAGE_SEAL_KEYRING_INT_H
#define RDB_STORAGE_SEAL_KEYRING_INT_H

#include "storage/seal/keyring.h"

typedef enum KeyUse { KEY_DATA = 1, KEY_WRAPPING = 2 } KeyUse;

/* The id of a key is its place in the keyring, counted from 1. */
typedef struct KeyEntry {
    uint32_t use;    /* KeyUse */
    uint32_t cipher; /* SealCipher */
    int64_t made_us;
    uint8_t bytes[SEAL_KEY_BYTES];
} KeyEntry;
STATIC_ASSERT(sizeof(KeyEntry) == 48, "on-disk format");

/* The sealed part of the file begins with this; the entries follow. */
typedef struct KeyringFacts {
    uint32_t current;           /* id of the data key for writes, or 0 */
    uint32_t wrapping;          /* id of the key for keyring_wrap, or 0 if none was made under this master key */
    uint32_t converted;         /* 1: the state is "on" */
    uint32_t extents_converted; /* where a conversion goes on after a restart */
} KeyringFacts;
STATIC_ASSERT(sizeof(KeyringFacts) == 16, "on-disk format");

/* Everything that the file says, and the master key that seals it. */
typedef struct KeyringContent {
    KeyringLabel label;
    KeyringFacts facts;
    MasterRecipe recipe;
    SealKey master;
    bool has_master;
    uint32_t n_keys;
    KeyEntry *keys; /* n_keys of them, from the keyring's budget */
} KeyringContent;

/* keyring_file.c */
/* Appends the bytes of a keyring file with this content, encrypted with its master key. */
STATUS keyring_encode(Ctx *cx, const KeyringContent *content, StrBuf *out);
/* Decrypts the bytes of a keyring file. It tries the master key of `known`, which may be NULL, and then `masters`. */
STATUS keyring_decode(Ctx *cx, Str bytes, Budget *budget, const KeyringContent *known, const MasterKeys *masters,
                      KeyringContent *out_content);
/* Wipes the content and frees its keys. */
void keyring_content_done(KeyringContent *content, Budget *budget);
/* Appends the content of a file, or nothing if it does not exist. Fails with 54000 if it is larger than `bytes_max`. */
STATUS seal_read_file(Ctx *cx, Vfs *vfs, const char *path, size_t bytes_max, StrBuf *out, bool *out_exists);
/* Appends the content of KEYRING_FILE, or nothing if it does not exist. */
STATUS keyring_file_read(Ctx *cx, Vfs *vfs, StrBuf *out, bool *out_exists);
/* Replaces the file `path` atomically and durably. `directory` is the one that holds it, "" for the root. */
STATUS seal_replace_file(Ctx *cx, Vfs *vfs, const char *directory, const char *path, Str bytes);
/* Records error F0000 for a missing master key if `masters` is NULL, and otherwise for a wrong one. */
Status keyring_needs_master(Error *err, const MasterKeys *masters);

/* keyring.c */
/*
 * Tells the keyring the UUID of its store, before the first change. Fails with F0000 if its file names another store.
 */
STATUS keyring_bind(Ctx *cx, Keyring *ring, const uint8_t uuid[16]);
/* Overwrites io_uuid with that of the store which the file names, if there is a file. */
void keyring_tell_uuid(const Keyring *ring, uint8_t io_uuid[16]);
/* Makes a new current data key. `converted`: nothing has been written yet, so the state is "on" at once. */
STATUS keyring_add_data_key(Ctx *cx, Keyring *ring, SealCipher cipher, bool converted, uint32_t *out_key_id);
/* Records how far the conversion to `key_id` has come. Does nothing if that key is no longer the current one. */
STATUS keyring_note_progress(Ctx *cx, Keyring *ring, uint32_t key_id, uint32_t extents, bool converted);

/* ---- in a cluster (logged_keys.c): a key is logged as a keyring file of that one key, its id as generation ---- */
/* Makes the next key, and appends it sealed with the master key. The keyring does not change. */
STATUS keyring_propose(Ctx *cx, Keyring *ring, KeyUse use, SealCipher cipher, StrBuf *out_sealed, uint32_t *out_key_id);
/*
 * Adds a logged key, unless the keyring has its id. A data key becomes current. A wrapping key is used from now on only
 * if it `is_own`. If the keyring's master key does not decrypt it, `masters` or else those of the source must, or the
 * call fails with F0000.
 */
STATUS keyring_adopt(Ctx *cx, Keyring *ring, Str sealed, const MasterKeys *masters, bool is_own);
/* Makes a new key and adds it to the keyring. */
typedef Status KeyMaker(void *arg, Ctx *cx, KeyUse use, SealCipher cipher, uint32_t *out_key_id);
/*
 * Makes keyring_wrap get its new keys from `fn`. With NULL it makes them itself. No other thread may be wrapping
 * meanwhile.
 */
void keyring_set_maker(Keyring *ring, KeyMaker *fn, void *arg);

#endif
