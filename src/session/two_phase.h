/*
 * session/two_phase.h: the statements of two-phase commit, and what commits announce. Private.
 */
#ifndef RDB_SESSION_TWO_PHASE_H
#define RDB_SESSION_TWO_PHASE_H

#include "session/core.h"

/* What a commit announces to other sessions. These bits are in the log: in the first byte of PREPARED_SESSION, and in NOTE_ANNOUNCE. */
enum { DID_DEFINE = 1, DID_CHANGE_TYPES = 2, DID_REVOKE = 4 };

/*
 * Checks what was deferred and prepares the session's transaction; all portals but `keep` go. On success s->txn is NULL, on failure it
 * has to be rolled back. The caller ends the block.
 */
STATUS two_phase_prepare(Session *s, Str gid, const Portal *keep);
/* COMMIT PREPARED or ROLLBACK PREPARED, as the statement of `running`. */
STATUS two_phase_finish(Session *s, Str gid, bool commits, const Portal *running);

#endif
