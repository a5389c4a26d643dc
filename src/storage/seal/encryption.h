/*
 * storage/seal/encryption.h: turning the encryption of a store on, and rotating its data key.
 *
 * Both are one operation: a new data key becomes current, and the page writer rewrites in the background whatever is
 * clear or under an older key. The keyring (keyring.h) has the state, so the work goes on after a restart.
 */
#ifndef RDB_STORAGE_SEAL_ENCRYPTION_H
#define RDB_STORAGE_SEAL_ENCRYPTION_H

#include "storage/seal/keyring.h"

/*
 * Makes a new current data key, which turns encryption on or rotates the key. Existing data are rewritten in the
 * background. It returns when the key is durable, and no rollback undoes it. Fails with 55000 without a master key.
 */
STATUS store_encrypt(Ctx *cx, Store *s, SealCipher cipher, uint32_t *out_key_id);

/* Reads the master keys again. It leaves *out_keys alone if it cannot tell what they are. */
typedef Status MasterSource(void *arg, Ctx *cx, MasterKeys **out_keys);
/*
 * Registers `fn`, which is called before the first key makes the directory depend on its master key. If that master key
 * is no longer among those that `fn` reads, the first key is refused with 55000. Call this before other threads use the
 * keyring.
 */
void keyring_set_source(Keyring *ring, MasterSource *fn, void *arg);

/*
 * Sets the age of the current data key at which the page writer makes a new one, while the state is "on". 0 is never.
 */
void store_set_key_rotation(Store *s, int64_t interval_us);
/* Called with the id of the new key, while no lock of storage is held. */
typedef void KeyRotated(void *arg, uint32_t key_id);
/*
 * Registers `fn`, which the page writer calls after such a rotation. NULL removes it, and waits for a call under way.
 */
void store_on_key_rotation(Store *s, KeyRotated *fn, void *arg);

typedef struct EncryptionStatus {
    KeyringStatus keys;
    bool master_changed_at_start;
    uint64_t pages_left;      /* that the conversion has yet to look at; 0 while it deals with the log */
    uint64_t pages_rewritten; /* since the store was opened */
} EncryptionStatus;
/* Returns the state of the store's encryption, and the progress of a conversion. */
EncryptionStatus store_encryption(Store *s);
/* Returns "off", "converting" or "on". */
const char *encryption_state_name(EncryptionState state);

/* ---- side files: small files of the directory that are written and read whole ---- */

/*
 * Encrypts the content in place with the current data key, and appends a trailer. Without such a key it changes
 * nothing. Check io_content->failed afterwards.
 */
void side_seal(Keyring *ring, StrBuf *io_content);
/* Returns the id of the key that the content is encrypted with, or 0 if it is not encrypted. */
uint32_t side_seal_key(Str content);
/* Decrypts in place what side_seal produced, and removes the trailer. After a failure the content is arbitrary. */
MUST_CHECK Unsealed side_unseal(Keyring *ring, StrBuf *io_content);

#endif
