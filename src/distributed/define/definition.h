/*
 * distributed/define/definition.h: runs a definition (DDL) in all Raft groups that are members.
 *
 * Key idea: home runs the statement and records its choices (catalog/shard/oid_tape.h). If it has changed a permanent
 * object, the other members then run the same text with that tape, in the same distributed transaction. A statement
 * that commits by itself, or whose text would mean something else there, sends *steps* instead: operations on OIDs
 * (ddl/shard/steps.h).
 *
 * On a server without links none of this does anything. ddl/shard/README.md has the invariants.
 */
#ifndef RDB_DISTRIBUTED_DEFINE_DEFINITION_H
#define RDB_DISTRIBUTED_DEFINE_DEFINITION_H

#include "base/map.h"
#include "catalog/shard/oid_tape.h"
#include "distributed/remote.h"

/* The fields are private. */
typedef struct Definition {
    OidTape tape; /* first: CatView.oid_tape points to the definition */
    Session *session;
    OidTape *outer;
    LockOwner *locker; /* that holds the lock on the members for the session; NULL: nothing is recorded */
    GroupList others;  /* the members but home */
    const AstNode *tree;
    Str text;
    VEC(Oid) to_copy; /* see definition_copy_rows */
    bool has_sent;
    bool had_used_temp;
} Definition;

/* ---- in home ---- */

/*
 * Begins to record a DDL statement for the other groups, or with `tree` NULL a function that sends steps. A session
 * outside home fails with 0A000, whose message has `name`. Call definition_end even if this fails.
 */
STATUS definition_begin(Session *s, const char *name, const AstNode *tree, Str text, Definition *out_definition);

/*
 * Ends a definition. If `st` is ST_OK, it sends the statement's text to the other groups unless something has been sent
 * already. Returns `st` or its own failure.
 */
STATUS definition_end(Definition *definition, Status st);

/*
 * Returns the other groups that the running definition has to reach. Returns NULL if there are none, and outside home.
 */
const GroupList *definition_others(const Session *s);

/*
 * Makes the other groups run `text` with the choices recorded since the last send, and waits for them. If text.p is
 * NULL it is the statement's own. Nothing is sent unless a permanent object has been changed.
 */
STATUS definition_send_text(Session *s, Str text);

/* Makes the other groups run a step with the choices recorded since the last send, and waits for them. */
STATUS definition_send_step(Session *s, uint32_t step, const uint32_t *args, uint32_t n_args);

/*
 * Arranges for the other groups to get home's rows of a reference table whose new values only home can compute. They
 * lose its rows now, run the text on the empty table, and then get the copy. There must be another group.
 */
STATUS definition_copy_rows(Session *s, const CatRelation *rel);

/* Completes a definition that cannot be sent, without sending it. There must be no other group. */
STATUS definition_keep_in_home(Session *s);

/* ---- outside of definitions ---- */

/* Runs a step that makes no choice in those other groups that have rows of the table. */
STATUS definition_send_to_rows(Session *s, const CatRelation *rel, uint32_t step, const uint32_t *args,
                               uint32_t n_args);

/*
 * Extends a LOCK TABLE, which has locked the table here, to the other groups, if it has rows there and the mode
 * excludes writers.
 */
STATUS definition_lock_table(Session *s, const CatRelation *rel, LockMode mode, LockWait wait);

/* ---- in a member ---- */

/* Runs a statement, a step or a lock request that home has sent. It handles CALL_DEFINE. */
CallHandler definition_serve;

/* ---- for this folder ---- */

/* Registers rustdb_distribute, rustdb_replicate_table and rustdb_undistribute. It is in functions.c. */
STATUS definition_functions_register(Registry *registry, Error *err);

#endif
