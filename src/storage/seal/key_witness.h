/*
 * storage/seal/key_witness.h: lets the other nodes of a cluster object to a new key before it is logged.
 *
 * A logged key cannot be taken back, and a node that cannot open it stops replaying.
 */
#ifndef RDB_STORAGE_SEAL_KEY_WITNESS_H
#define RDB_STORAGE_SEAL_KEY_WITNESS_H

#include "storage/seal/keyring.h"

/* Gets a new key, sealed with the master key, on the thread that wants it. After a failure the key is not made. */
typedef Status KeyWitness(void *arg, Ctx *cx, Str sealed);
/*
 * Registers the function that is asked before a new key is logged, or none for NULL. No key may be being made
 * meanwhile.
 */
void keyring_set_witness(Keyring *ring, KeyWitness *fn, void *arg);

/*
 * Checks that this keyring could take such a key from the WAL, and changes nothing. Fails with F0000 if no master key
 * of this node decrypts it.
 */
STATUS keyring_try_logged(Ctx *cx, Keyring *ring, Str sealed);

#endif
