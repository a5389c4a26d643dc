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
STATUS keyring_encode(Ctx *cx, const KeyringContent *content, StrBuf *out);
/* Tries the master key of `known`, which may be NULL, and then `masters`. */
STATUS keyring_decode(Ctx *cx, Str bytes, Budget *budget, const KeyringContent *known, const MasterKeys *masters,
                      KeyringContent *out_content);
void keyring_content_done(KeyringContent *content, Budget *budget);
/* Both append the content of a file, or nothing if there is none. */
STATUS seal_read_file(Ctx *cx, Vfs *vfs, const char *path, size_t bytes_max, StrBuf *out, bool *out_exists);
STATUS keyring_file_read(Ctx *cx, Vfs *vfs, StrBuf *out, bool *out_exists);
/* Replaces the file `path` atomically and durably. `directory` is the one that holds it, "" for the root. */
STATUS seal_replace_file(Ctx *cx, Vfs *vfs, const char *directory, const char *path, Str bytes);
Status keyring_needs_master(Error *err, const MasterKeys *masters); /* sets the error for a missing or wrong key */

/* keyring.c */
/* Says whose keyring this is, before the first change. Fails with F0000 if its file names another store. */
STATUS keyring_bind(Ctx *cx, Keyring *ring, const uint8_t uuid[16]);
/* Overwrites io_uuid with that of the store which the file names, if there is a file. */
void keyring_tell_uuid(const Keyring *ring, uint8_t io_uuid[16]);
/* Makes a new current data key. `converted`: nothing has been written yet, so the state is "on" at once. */
STATUS keyring_add_data_key(Ctx *cx, Keyring *ring, SealCipher cipher, bool converted, uint32_t *out_key_id);
/* Records how far the conversion to `key_id` has come. Does nothing if that key is no longer the current one. */
STATUS keyring_note_progress(Ctx *cx, Keyring *ring, uint32_t key_id, uint32_t extents, bool converted);

/* In a cluster (logged_keys.c). A key is logged as a keyring file that has this one key, and its id for a generation. */
/* Makes the next key, and appends it sealed with the master key. The keyring does not change. */
STATUS keyring_propose(Ctx *cx, Keyring *ring, KeyUse use, SealCipher cipher, StrBuf *out_sealed, uint32_t *out_key_id);
/*
 * Adds such a key, unless the keyring has its id. A data key becomes current; a wrapping key is used from now on only if it
 * `is_own`. Where the keyring's master key does not open it, `masters` or else those of the source must: F0000.
 */
STATUS keyring_adopt(Ctx *cx, Keyring *ring, Str sealed, const MasterKeys *masters, bool is_own);
/* keyring_wrap has `fn` make its keys. NULL: it makes them itself. To be called while no other thread wraps. */
typedef Status KeyMaker(void *arg, Ctx *cx, KeyUse use, SealCipher cipher, uint32_t *out_key_id);
void keyring_set_maker(Keyring *ring, KeyMaker *fn, void *arg);

#endif
