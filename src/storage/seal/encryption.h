/*
 * storage/seal/encryption.h: turning the encryption of a store on, and rotating its data key.
 *
 * Both are one operation: a new data key becomes current, and the page writer rewrites in the background whatever is
 * clear or under an older key. The keyring (keyring.h) has the state, so the work goes on after a restart.
 */
#ifndef RDB_STORAGE_SEAL_ENCRYPTION_H
#define RDB_STORAGE_SEAL_ENCRYPTION_H

#include "storage/seal/keyring.h"

/* Returns when the new key is durable and current; no rollback undoes that. Fails with 55000 without a master key. */
STATUS store_encrypt(Ctx *cx, Store *s, SealCipher cipher, uint32_t *out_key_id);

/*
 * Before the first key makes the directory depend on its master key, `fn` reads the master keys again. If that key is no
 * longer among them, the first key is refused with 55000. `fn` leaves *out_keys alone if it cannot tell. To be called before
 * other threads use the keyring.
 */
typedef Status MasterSource(void *arg, Ctx *cx, MasterKeys **out_keys);
void keyring_set_source(Keyring *ring, MasterSource *fn, void *arg);

/* The page writer makes a new data key when the state is "on" and the current key is this old. 0: never. */
void store_set_key_rotation(Store *s, int64_t interval_us);
/* It then calls `fn`, holding no lock of storage. NULL takes the function back, and waits for a call under way. */
typedef void KeyRotated(void *arg, uint32_t key_id);
void store_on_key_rotation(Store *s, KeyRotated *fn, void *arg);

typedef struct EncryptionStatus {
    KeyringStatus keys;
    bool master_changed_at_start;
    uint64_t pages_left;      /* that the conversion has yet to look at; 0 while it deals with the log */
    uint64_t pages_rewritten; /* since the store was opened */
} EncryptionStatus;
EncryptionStatus store_encryption(Store *s);
const char *encryption_state_name(EncryptionState state); /* "off", "converting" or "on" */

/* ---- side files: small files of the directory that are written and read whole ---- */

/* Seals the content with the current data key; leaves it as it is if there is none. Check io_content->failed afterwards. */
void side_seal(Keyring *ring, StrBuf *io_content);
/* The key that a content is sealed with; 0 if it is clear. */
uint32_t side_seal_key(Str content);
/* Undoes side_seal. After a failure the content is arbitrary. */
MUST_CHECK Unsealed side_unseal(Keyring *ring, StrBuf *io_content);

#endif
