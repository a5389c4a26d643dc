/*
 * storage/seal/master_seal.h: a master key in its derived form, for a file that must open without the keyring.
 */
#ifndef RDB_STORAGE_SEAL_MASTER_SEAL_H
#define RDB_STORAGE_SEAL_MASTER_SEAL_H

#include "storage/seal/keyring.h"

/* Plain data, which holds a secret. All zero: there is no key. */
typedef struct MasterSeal {
    MasterRecipe recipe;
    SealKey key;
} MasterSeal;

/* Returns whether it holds a key. */
static inline bool master_seal_is_set(const MasterSeal *seal)
{
    return seal->key.cipher != 0;
}

/*
 * Copies out the derived master key that encrypts the keyring's file, or all zeros while there is no such file. The key
 * changes only when the generation rises.
 */
void keyring_master_seal(Keyring *ring, MasterSeal *out_seal);

#endif
