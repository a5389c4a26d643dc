/*
 * storage/seal/encryption_int.h: what the rest of storage calls for encryption.
 */
#ifndef RDB_STORAGE_SEAL_ENCRYPTION_INT_H
#define RDB_STORAGE_SEAL_ENCRYPTION_INT_H

#include "storage/seal/keyring_int.h"
#include "storage/storage_int.h"

/* encryption.c: steps of store_open and store_close */
/* Opens the keyring, before any file of an existing store is changed. A new store discards the one that it finds. */
STATUS encryption_open(Ctx *cx, Store *s, bool is_new);
STATUS encryption_create(Ctx *cx, Store *s); /* a new store has its uuid, and has written nothing yet */
void encryption_close(Store *s);             /* also if it was never opened */

#endif
