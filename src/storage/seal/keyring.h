/*
 * storage/seal/keyring.h: the keys of a data directory, kept in its file "keyring" under the master key.
 *
 * *Data keys* seal pages and log blocks. The newest is the *current* one, and all writes use it. *Wrapping keys* seal
 * keys that are stored elsewhere, such as the named keys in the catalog. A change of the master key rewrites this one
 * file, and all of them follow.
 *
 * K1  A key is durable in the file before anything is sealed with it, and the generation has risen before that too.
 * K2  Keys are never removed, so the newest keyring opens every older backup and archive file of its history.
 * K3  No data key seals another key.
 * K4  A call that fails has not changed the keyring in memory, and a wrong master key changes no file.
 *
 * Every store has a Keyring. Until its first key is made it has no file, and costs nothing. All functions may be
 * called from any thread. Those that take a Ctx may write the file, and must not be called under a latch.
 */
#ifndef RDB_STORAGE_SEAL_KEYRING_H
#define RDB_STORAGE_SEAL_KEYRING_H

#include "base/ctx.h"
#include "os/file.h"
#include "storage/seal/master_keys.h"

#define KEYRING_FILE "keyring"
enum { KEYRING_KEYS_MAX = 100000 };

typedef struct Keyring Keyring;
typedef struct Store Store;

/* Returns the store's keyring, which is never NULL. */
Keyring *store_keyring(Store *s);

/*
 * Reads the file "keyring" of `vfs`, if there is one, and writes nothing. `masters` may be NULL and is not kept.
 * Fails with F0000 if there is a file and no master key opens it, or if the file is damaged.
 */
STATUS keyring_open(Ctx *cx, Vfs *vfs, Budget *budget, const MasterKeys *masters, Keyring **out_ring);
/*
 * Opens a keyring from the bytes of a file, as keyring_open does. Such a keyring has no directory, and cannot be
 * changed.
 */
STATUS keyring_open_bytes(Ctx *cx, Str bytes, Budget *budget, const MasterKeys *masters, Keyring **out_ring);
/* Wipes the keys and frees the keyring. NULL is allowed. */
void keyring_free(Keyring *ring);

/*
 * Takes the master keys anew, after a reload. If the first one is not the key that seals the file, the file is sealed
 * again under it, and *out_rotated is set. Fails with F0000, changing nothing, if the present key is not among them.
 */
STATUS keyring_set_masters(Ctx *cx, Keyring *ring, const MasterKeys *masters, bool *out_rotated);

/* ---- state ---- */

typedef enum EncryptionState {
    ENCRYPTION_OFF,        /* there is no data key */
    ENCRYPTION_CONVERTING, /* some bytes of the directory may be clear, or sealed with an older key */
    ENCRYPTION_ON,         /* none are; clear pages and log blocks are refused */
} EncryptionState;

typedef struct KeyringStatus {
    EncryptionState state;
    bool has_master;
    uint32_t key_id;            /* of the current data key; 0 when off */
    SealCipher cipher;          /* likewise */
    int64_t key_made_us;        /* since 1970 */
    uint32_t extents_converted; /* of the data file, as far as the file knows */
    uint64_t generation;
} KeyringStatus;
/* Returns the state of encryption, with a description of the current data key. */
KeyringStatus keyring_status(Keyring *ring);

/* ---- copies for backups and archives ---- */

/*
 * Returns the keyring's generation, which is 0 while there is no file, and rises with each new key and each new master
 * key. To give a copy all keys that it needs (K1), first fix what is to be copied (the durable end of the WAL, or all
 * pages of a backup). Then compare the generation with that of the last keyring_export, and make a new export durable
 * before the copy. Compare it when there is nothing to copy too, because a change of the master key logs nothing.
 */
uint64_t keyring_generation(Keyring *ring);
/*
 * Appends the content of a file "keyring" for a backup or an archive; nothing if the generation is 0. Use this, never the
 * directory's own file: the export says "converting", so that a restored directory accepts the clear and older pages of
 * its backup, and converts them again. Two histories may give one key id to different keys, so each needs its own copy.
 */
STATUS keyring_export(Ctx *cx, Keyring *ring, StrBuf *out, uint64_t *out_generation);

/* What can be told without a key. Of two keyrings of one history, that of the higher generation has all keys. */
typedef struct KeyringLabel {
    uint8_t uuid[16]; /* of the store */
    uint64_t generation;
} KeyringLabel;
/*
 * Reads the label from the bytes of a keyring file, without a key. Fails with F0000 if the bytes are not a whole
 * keyring, and with 0A000 if they have a later format.
 */
STATUS keyring_peek(Str bytes, Error *err, KeyringLabel *out_label);

/* ---- keys that are stored elsewhere ---- */

typedef struct WrappedKey {
    uint8_t bytes[SEAL_KEY_BYTES];
    Seal seal;
} WrappedKey;
STATIC_ASSERT(sizeof(WrappedKey) == 64, "on-disk format");

/*
 * Seals a key, so that it can be stored in a table. `context`, such as the key's id and version, is authenticated and must
 * be given again to unwrap it. Stored keys need no rewriting when the master key changes; keys wrapped after the change use
 * a new wrapping key. Works in a directory that is not encrypted too, which from then on needs its master key to open.
 * Fails with 55000 if no master key is configured.
 */
STATUS keyring_wrap(Ctx *cx, Keyring *ring, Str context, const uint8_t key[SEAL_KEY_BYTES], WrappedKey *out_wrapped);
/*
 * Decrypts a key from keyring_wrap. Fails with XX001 if it was altered, or wrapped by another keyring or for another
 * context.
 */
STATUS keyring_unwrap(Ctx *cx, Keyring *ring, Str context, const WrappedKey *wrapped, uint8_t out_key[SEAL_KEY_BYTES]);

/* ---- data keys ---- */

/* Returns the id of the current data key, or 0 if encryption is off. */
uint32_t keyring_current(Keyring *ring);
/*
 * Encrypts text.data in place, and sets io_seal->tag. The key io_seal->key_id must exist, and io_seal->random must be
 * fresh.
 */
void keyring_seal(Keyring *ring, SealPurpose purpose, uint64_t position, SealText text, Seal *io_seal);

typedef enum Unsealed {
    UNSEALED_OK,
    UNSEALED_CLEAR,   /* it is not sealed, and the state is "on" */
    UNSEALED_NO_KEY,  /* the keyring has no such data key */
    UNSEALED_BAD_TAG, /* it was changed; the data are now arbitrary */
} Unsealed;
/*
 * Verifies and decrypts in place what keyring_seal has encrypted. With key id 0 it only checks that unencrypted data
 * are allowed. `ring` may be NULL.
 */
MUST_CHECK Unsealed keyring_unseal(Keyring *ring, SealPurpose purpose, uint64_t position, SealText text,
                                   const Seal *seal);
/* Sets the error for UNSEALED_NO_KEY: 55000, because the data are not damaged. */
Status keyring_lacks_key(Keyring *ring, uint32_t key_id, Error *err);

#endif
