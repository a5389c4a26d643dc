/*
 * session/engine/exact_dependencies.h: the part of the upgrade to format 6 that needs a session. Earlier formats made a stored
 * query depend on all columns of a whole row or of a function's result.
 *
 * The first pass over a database stores keyed lists (bind/stored/function_columns.h), and the second recomputes pg_depend. They
 * are separate because some positional lists are read with the help of what other objects depend on.
 *
 * Each object has a transaction of its own in each pass. One that fails stays as it is and is logged. Both passes are repeated
 * at every start and promotion until they have succeeded in all databases, which a row of rdb_counter records.
 */
#ifndef RDB_SESSION_ENGINE_EXACT_DEPENDENCIES_H
#define RDB_SESSION_ENGINE_EXACT_DEPENDENCIES_H

#include "base/map.h"
#include "catalog/catalog.h"
#include "session/engine/engine.h"

/* These two take a view of the shared tables. */
STATUS exact_dependencies_are_due(Ctx *cx, CatView *v, bool *out_due);
STATUS exact_dependencies_note_done(Ctx *cx, CatView *v);

typedef VEC(CatAddress) StoredQueries;
/* Appends the objects of users in the view's database that have a stored query. */
STATUS exact_dependencies_find(Ctx *cx, CatView *v, StoredQueries *io_found);
/* Clears *io_complete if something has failed. `admin` is the name of the first superuser. */
STATUS exact_dependencies_record(Ctx *cx, Engine *e, const char *admin, const char *database,
                                 const StoredQueries *found, bool *io_complete);

#endif
