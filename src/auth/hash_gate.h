/*
 * auth/hash_gate.h: bounds how many passwords are hashed at once. One hash takes 19 MiB and some 20 ms of a processor.
 */
#ifndef RDB_AUTH_HASH_GATE_H
#define RDB_AUTH_HASH_GATE_H

#include "base/ctx.h"
#include "os/thread.h"

enum { HASH_GATE_WIDTH_MAX = 4, HASH_GATE_WAIT_US = 10 * 1000 * 1000 };

typedef struct HashGate {
    Mutex mutex; /* guards `vacant` */
    Cond has_room;
    uint32_t vacant;
} HashGate;

/*
 * Initializes a gate that admits `width` threads at once, but at most HASH_GATE_WIDTH_MAX. It also initializes
 * libsodium.
 */
void hash_gate_init(HashGate *gate, uint32_t width);
/* Frees the gate's resources. */
void hash_gate_done(HashGate *gate);
/*
 * Waits for a free slot and takes it. Fails with 53300 after HASH_GATE_WAIT_US, and when the context is interrupted.
 * Until hash_gate_leave the context counts as waiting, so the server can run another worker in place of this one.
 */
STATUS hash_gate_enter(HashGate *gate, Ctx *cx);
/* Frees the slot that hash_gate_enter has taken, and ends the context's wait. */
void hash_gate_leave(HashGate *gate, Ctx *cx);

#endif
