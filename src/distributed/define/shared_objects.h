/*
 * distributed/define/shared_objects.h: DDL on roles, databases and tablespaces in a session whose database is placed.
 *
 * Such a session runs all other DDL in its own group alone. But every member has the shared catalogs, so these
 * statements join the client's transaction in all of them, through participants that have no database. The home group
 * runs each first: it makes the choices, and two conflicting statements meet there and do not deadlock.
 */
#ifndef RDB_DISTRIBUTED_DEFINE_SHARED_OBJECTS_H
#define RDB_DISTRIBUTED_DEFINE_SHARED_OBJECTS_H

#include "distributed/define/definition.h"

typedef enum DefinitionScope {
    DEFINES_IN_DATABASE,
    DEFINES_SHARED,
    DEFINES_BOTH, /* DROP OWNED and REASSIGN OWNED. They make no choices, so only their shared rows are compared. */
} DefinitionScope;

/* Returns which catalogs a DDL statement may change. */
DefinitionScope definition_scope(const AstNode *tree);

typedef Status DefinitionWork(Session *s, void *arg);

/* Runs a statement whose scope is not DEFINES_IN_DATABASE: here by `run`, and in the other members by its text. */
STATUS definition_run_shared(Session *s, const char *name, const AstNode *tree, Str text, DefinitionWork *run,
                             void *arg);

/*
 * The step that creates a stand-in for a role (ddl/role/stand_in.h). Whether one is needed depends on the code in single
 * databases, so no group could decide that by itself. Its arguments are the role's OID, or else 0 and a name.
 */
enum { SHARED_STEP_STAND_IN = 16 };

/* Runs that step in all members, in a client's session. */
STATUS definition_create_stand_in(Session *s, const uint32_t *args, uint32_t n_args);

/*
 * The step that fails as DROP ROLE would for the role with this OID, but lists the dependent objects of all groups. It
 * runs only in the client's session, because no other can name the objects of its database.
 */
enum { SHARED_STEP_CHECK_DROP = 17 };

/*
 * Fails if objects in any group depend on a role of a DROP ROLE, and creates the stand-ins that it will need. It does
 * nothing unless there are placed databases.
 */
STATUS definition_before_drop_role(Session *s, const AstDropRoleStmt *statement);

/*
 * Serves DEFINE_RECORD or DEFINE_RECORD_STEP in a participant. It calls `run` with a tape that records, and appends the number of members,
 * their ids, the tape's two digests and its choices to `answer`.
 */
STATUS definition_record(Session *s, DefinitionWork *run, void *arg, StrBuf *answer);

#endif
