/*
 * distributed/link/temporaries.h: how a participant knows the names of its coordinator's temporary objects, in order to refuse
 * them (catalog/shard/far_temp.h).
 *
 * Names travel as hashes. A collision could only refuse a name without need.
 */
#ifndef RDB_DISTRIBUTED_LINK_TEMPORARIES_H
#define RDB_DISTRIBUTED_LINK_TEMPORARIES_H

#include "session/core.h"
#include "distributed/link/wire.h"

/* A coordinator's. */
typedef struct Temporaries {
    StrBuf hashes;
    uint64_t digest;    /* of the hashes; 0 without any */
    uint64_t listed_at; /* changes whenever the session's objects may have */
} Temporaries;

/* Before a request that may run users' code or a definition: lists the names again if they may have changed. */
STATUS temporaries_list(Session *s, Temporaries *t);
/* Appends STEP_TEMPORARIES, unless the participant has these names. *io_digest is 0 at first. */
void temporaries_put(const Temporaries *t, uint64_t *io_digest, StrBuf *out);

/* A participant's. */
typedef struct FarTemporaries {
    U64Map hashes;
    uint64_t digest;
    uint32_t place;       /* how many schemas of the search path come before the temporary one */
    uint64_t path_serial; /* what `digest` and `place` have added to SessionPrivate.names.path_serial */
} FarTemporaries;

#endif
