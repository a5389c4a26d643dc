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
 * README.md has the invariants of callbacks and the fields of their messages.
 */
#ifndef RDB_DISTRIBUTED_LINK_CALLBACK_H
#define RDB_DISTRIBUTED_LINK_CALLBACK_H

#include "distributed/link/link_int.h"

/* Flags of a callback's statement. */
enum {
    CALLBACK_READ_ONLY = 1u << 0, /* the statement belongs to a stable function */
    CALLBACK_CONFINED = 1u << 1,
    CALLBACK_LOWERED = 1u << 2,
    CALLBACK_ROWS = 1u << 3,     /* relocated rows follow in place of a statement */
    CALLBACK_FRAGMENT = 1u << 4, /* those rows belong to the coordinator's own statement */
    CALLBACK_COPIES = 1u << 5,   /* the rows are changes of reference tables, for shard_writes_pass_on */
    CALLBACK_CALLER = 1u << 6,   /* Frame.caller follows the author */
};

/* ---- the participant (callback_send.c) ---- */

/*
 * Returns whether this participant must send the portal's statement, which is about to begin, to its coordinator
 * instead of running it. That is so if the request allows callbacks, and the statement uses another group (`reach`) or
 * writes a reference table. Utility commands, statements of a trigger with transition tables, and some scrollable
 * cursors are never sent.
 */
bool callback_is_due(const Session *s, const Portal *portal, const RemoteReach *reach);

/*
 * Has the coordinator run the portal's statement, and waits for the reply. The portal then holds all result rows and
 * the count of changed rows. The request must allow callbacks.
 */
STATUS callback_run(Session *s, Portal *portal);

/* Returns whether the coordinator serves callbacks during the running request. */
bool callback_is_allowed(const Session *s);

/*
 * Sends the coordinator rows that an UPDATE has moved out of their shards (write/relocate.h), and waits until it has
 * stored them in their new ones.
 */
STATUS callback_relocate(Session *s, Str rows);

/*
 * Sends the coordinator changed rows of reference tables, so that it passes them on to the other member groups. It is
 * called in the home group.
 */
STATUS callback_copy(Session *s, Str changes);

/*
 * Tells the coordinator, at the end of a request, of a rollback to a savepoint that no callback has reported yet. It
 * does nothing if there was none, or if the coordinator knows none of the request's savepoints.
 */
STATUS callback_finish(Session *s);

/* ---- the coordinator (callback_serve.c) ---- */

/*
 * Runs the statements of the callbacks that arrive for a request sent with SEND_SERVES, and replies to each, until the
 * request is no longer underway. Fails as link_drain does.
 */
STATUS callbacks_serve(Request *r);

/* ---- both ---- */

/* Appends to a message the values that currval and lastval would return in this participant, for its coordinator. */
void callback_put_sequences(const Session *s, StrBuf *out);

/*
 * Reads what callback_put_sequences wrote, and makes those values the session's own for currval and lastval. Fails with
 * 08P01 for a malformed message.
 */
STATUS callback_take_sequences(Session *s, WireReader *r);

/* The session state that a frame with another role or search path does not restore by itself. */
typedef struct NamesBefore {
    CatView view;
    bool had_own_path;
    size_t settings_mark;
} NamesBefore;

/* Returns the session's present role, search path and settings mark, for the two functions below. */
NamesBefore names_before(const Session *s);

/* Undoes all changes of settings that were made since names_before. */
void names_undo_settings(Session *s, const NamesBefore *before);

/*
 * Restores the role and the search path that names_before saved, after the frame has ended with status `st`. Returns
 * `st`, unless that is ST_OK and the restoring fails.
 */
STATUS names_restore(Session *s, const NamesBefore *before, Status st);

#endif
