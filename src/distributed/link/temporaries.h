/*
 * distributed/link/temporaries.h: how a participant knows the names of its coordinator's temporary objects, in order to
 * refuse them (catalog/shard/far_temp.h).
 *
 * Names are sent as hashes. A collision can only cause a name to be refused needlessly.
 */
#ifndef RDB_DISTRIBUTED_LINK_TEMPORARIES_H
#define RDB_DISTRIBUTED_LINK_TEMPORARIES_H

#include "session/core.h"
#include "distributed/link/wire.h"

/* A coordinator's list of the names of its temporary objects. */
typedef struct Temporaries {
    StrBuf hashes;
    uint64_t digest;    /* of the hashes; 0 without any */
    uint64_t listed_at; /* changes whenever the session's objects may have changed */
} Temporaries;

/*
 * Recomputes the hashes of the names of the session's temporary objects, if they may have changed. Call it before a
 * request that may run user code or DDL.
 */
STATUS temporaries_list(Session *s, Temporaries *t);

/*
 * Appends STEP_TEMPORARIES, unless *io_digest shows that the participant already has these names, and updates
 * *io_digest, which is 0 at first.
 */
void temporaries_put(const Temporaries *t, uint64_t *io_digest, StrBuf *out);

/* What a participant knows of its coordinator's temporary objects. */
typedef struct FarTemporaries {
    U64Map hashes;
    uint64_t digest;
    uint32_t place; /* how many schemas of the search path come before the temporary one */
} FarTemporaries;

#endif
