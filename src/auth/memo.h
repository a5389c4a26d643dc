/*
 * auth/memo.h: a cache of fixed size for the outcomes of logins. Any thread may use it.
 *
 * An entry is found by a keyed digest of the question, so it holds no secret, and a client cannot choose which entry
 * its own displaces. It counts only for the version under which it was made, and until its time.
 */
#ifndef RDB_AUTH_MEMO_H
#define RDB_AUTH_MEMO_H

#include "base/mem.h"
#include "base/str.h"
#include "os/thread.h"

enum { MEMO_SECRET_BYTES = 32, MEMO_LOCKS = 16 };

typedef struct MemoKey {
    uint64_t words[2];
} MemoKey;

typedef struct Memo {
    Budget *budget;
    uint32_t n_sets;
    size_t value_bytes;
    uint8_t secret[MEMO_SECRET_BYTES];
    SpinLock locks[MEMO_LOCKS]; /* lock i guards the sets whose number is i modulo MEMO_LOCKS */
    _Atomic(char *) entries;    /* NULL until the first memo_put */
} Memo;

/* Initializes an empty cache with a random secret. It allocates nothing. */
void memo_init(Memo *m, Budget *budget, uint32_t n_entries, size_t value_bytes);
/* Frees the entries and wipes the secret. */
void memo_done(Memo *m);

/* Returns the key of a question: the keyed BLAKE2b of the parts and their lengths. */
MemoKey memo_key(const Memo *m, const Str *parts, size_t n_parts);
/* Returns a key as memo_key does, but by HMAC-SHA-256, which takes four times as long. */
MemoKey memo_hmac_key(const Memo *m, const Str *parts, size_t n_parts);

/* Returns the entry's `until_us` and copies its value; 0 if there is no entry that counts at `now_us`. */
int64_t memo_get(Memo *m, MemoKey key, uint64_t version, int64_t now_us, void *out_value);
/*
 * Stores a value that counts under `version` until `until_us`, and may displace another entry. Does nothing without
 * memory.
 */
void memo_put(Memo *m, MemoKey key, uint64_t version, int64_t until_us, const void *value);

#endif
