/*
 * distributed/link/callback.h: statements of a participant's triggers and functions that need other groups.
 *
 * Key idea: a participant has no link to other groups, so it sends such a statement to its coordinator, in place of an
 * answer. That message is a *callback*. The coordinator runs the statement as it would one of a function, and its reply
 * resumes the request. The statement may need the calling group too, so the participant serves *nested* requests while
 * it waits.
 *
 *     coordinator                 participant
 *        request     ------->       a trigger runs
 *                    <-------     callback
 *        request     ------->       nested, any number; each may have callbacks
 *                    <-------     answer
 *        RESUME      ------->       the trigger goes on
 *                    <-------     answer
 *
 * README.md has the invariants (K6 to K8) and the fields.
 */
#ifndef RDB_DISTRIBUTED_LINK_CALLBACK_H
#define RDB_DISTRIBUTED_LINK_CALLBACK_H

#include "distributed/link/link_int.h"

/* Flags of a callback's statement. */
enum {
    CALLBACK_READ_ONLY = 1u << 0, /* it is a stable function's */
    CALLBACK_CONFINED = 1u << 1,
    CALLBACK_LOWERED = 1u << 2,
    CALLBACK_ROWS = 1u << 3,     /* relocated rows follow in place of a statement */
    CALLBACK_FRAGMENT = 1u << 4, /* they are of the coordinator's own statement */
    CALLBACK_COPIES = 1u << 5,   /* the rows are changes of reference tables, for shard_writes_pass_on */
    CALLBACK_CALLER = 1u << 6,   /* Frame.caller follows the author */
};

/* ---- the participant (callback_send.c) ---- */

/* Is the coordinator to run the statement of this portal, which is about to begin and uses these groups? */
bool callback_is_due(const Session *s, const Portal *portal, const RemoteReach *reach);
/* Lets the coordinator run it. The portal then has all its rows and its count of changed rows. */
STATUS callback_run(Session *s, Portal *portal);
/* Does the coordinator serve callbacks of the running request? */
bool callback_is_allowed(const Session *s);
/* Lets the coordinator store rows that an UPDATE has taken out of their shards (write/relocate.h). */
STATUS callback_relocate(Session *s, Str rows);
/* In home: lets the coordinator send changed rows of reference tables to the other members. */
STATUS callback_copy(Session *s, Str changes);
/* At the end of a request: tells the coordinator of a rollback that no callback has told of. */
STATUS callback_finish(Session *s);

/* ---- the coordinator (callback_serve.c) ---- */

/* Serves the callbacks of a request with SEND_SERVES until it is no longer underway. Fails as link_drain. */
STATUS callbacks_serve(Request *r);

/* ---- both ---- */

/* What currval and lastval know, from a participant to its coordinator. */
void callback_put_sequences(const Session *s, StrBuf *out);
STATUS callback_take_sequences(Session *s, WireReader *r);

/* What a frame with another role or search path does not restore by itself. */
typedef struct NamesBefore {
    CatView view;
    bool had_own_path;
    size_t settings_mark;
} NamesBefore;
NamesBefore names_before(const Session *s);
/* Undoes all changes of settings since then. */
void names_undo_settings(Session *s, const NamesBefore *before);
/* After the frame has ended with `st`, which it returns unless it fails itself. */
STATUS names_restore(Session *s, const NamesBefore *before, Status st);

#endif
