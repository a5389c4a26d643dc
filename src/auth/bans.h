/*
 * auth/bans.h: counts failed logins, and bans clients that have too many. Any thread may use it.
 *
 * A client is a key of cidr_client_key. Its failures count once for the role that it has named, and once for the client
 * as a whole, which is the role "". A minute begins with its first failure. Times are microseconds since 1970.
 *
 * B1  The table has a fixed size. When a set of it is full, the lowest count gives way, and a ban only to another ban.
 * B2  While nobody is banned, bans_until takes no lock.
 */
#ifndef RDB_AUTH_BANS_H
#define RDB_AUTH_BANS_H

#include "base/mem.h"
#include "base/status.h"
#include "os/thread.h"

enum {
    BAN_ROLE_BYTES = 64,
    BAN_ENTRIES = 4096,
    BAN_WINDOW_US = 60 * 1000 * 1000,
    BAN_CLIENT_FACTOR = 10, /* a client as a whole may fail so many times as often */
};

typedef struct Ban {
    uint64_t client;
    char role[BAN_ROLE_BYTES];
    uint32_t failures;
    int64_t since_us; /* the first of them */
    int64_t until_us; /* 0 = it has not come to a ban */
} Ban;

typedef struct Bans {
    Budget *budget;
    uint64_t seed;
    _Atomic int64_t last_until_us;
    Mutex mutex;  /* guards `entries` */
    Ban *entries; /* NULL until the first failure */
} Bans;

typedef struct BanPolicy {
    uint32_t failure_limit; /* above 0 */
    int64_t duration_us;
} BanPolicy;

/* Initializes an empty table. It allocates nothing. */
void bans_init(Bans *b, Budget *budget);
/* Frees the table. */
void bans_done(Bans *b);

/* Counts a failed login, and returns whether it has begun a ban. `role` is "" if it is not known. */
bool bans_note_failure(Bans *b, const BanPolicy *policy, uint64_t client, const char *role, int64_t now_us);
/* Returns when the client's ban ends, be it as a whole or for this role, or 0 if it is not banned. */
int64_t bans_until(Bans *b, uint64_t client, const char *role, int64_t now_us);
/* Gives the next ban in force, in no particular order, or returns false after the last. *io_cursor starts at 0. */
MUST_CHECK bool bans_next(Bans *b, int64_t now_us, size_t *io_cursor, Ban *out_ban);

#endif
