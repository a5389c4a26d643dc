/*
 * distributed/define/definition.h: runs a definition (DDL) in all Raft groups that are members.
 *
 * Key idea: home runs the statement and records its choices (catalog/shard/oid_tape.h). If it has changed a permanent object, the
 * other members then run the same text with that tape, in the same distributed transaction. A statement that commits by itself, or
 * whose text would mean something else there, sends *steps* instead: operations on OIDs (ddl/shard/steps.h).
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
 * These enclose a statement, or with `tree` NULL a function that sends steps. `name` goes into the error 0A000 that a
 * session outside home gets. definition_end must be called even if definition_begin fails. It sends the statement's
 * text to the other members unless something has been sent already, and returns `st` or its own failure.
 */
STATUS definition_begin(Session *s, const char *name, const AstNode *tree, Str text, Definition *out_definition);
STATUS definition_end(Definition *definition, Status st);

/* The members that the running definition has to reach; NULL if there are none, and in a member. */
const GroupList *definition_others(const Session *s);
/*
 * These send what has been recorded since the last time, and wait for all members. A text, which is the statement's own if
 * text.p is NULL, is sent only if a permanent object has been changed.
 */
STATUS definition_send_text(Session *s, Str text);
STATUS definition_send_step(Session *s, uint32_t step, const uint32_t *args, uint32_t n_args);
/*
 * For a reference table whose new values only home can compute. The other members, of which there must be one, lose its rows now.
 * They run the text on the empty table, and then get home's rows.
 */
STATUS definition_copy_rows(Session *s, const CatRelation *rel);
/* For a definition that cannot be sent. There must be no other member. */
STATUS definition_keep_in_home(Session *s);

/* ---- outside of definitions ---- */

/* Runs a step that makes no choice in those other groups that have rows of the table. */
STATUS definition_send_to_rows(Session *s, const CatRelation *rel, uint32_t step, const uint32_t *args,
                               uint32_t n_args);
/* LOCK TABLE has locked the table here. Locks it in the other members too, if it has rows there and the mode keeps writers out. */
STATUS definition_lock_table(Session *s, const CatRelation *rel, LockMode mode, LockWait wait);

/* ---- in a member ---- */

CallHandler definition_serve;

/* ---- for this folder ---- */

/* functions.c: rustdb_distribute, rustdb_replicate_table, rustdb_undistribute. */
STATUS definition_functions_register(Registry *registry, Error *err);

#endif
