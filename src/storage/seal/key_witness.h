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
/* NULL: nobody is asked. To be called while no key is being made. */
void keyring_set_witness(Keyring *ring, KeyWitness *fn, void *arg);

/* Could this keyring take such a key from the log? F0000 if no master key of this node opens it. Changes nothing. */
STATUS keyring_try_logged(Ctx *cx, Keyring *ring, Str sealed);

#endif
