/*
 * catalog/trigger.h: the internal triggers of foreign keys.
 *
 * The session enforces foreign keys itself. Each has PostgreSQL's four rows in pg_trigger nevertheless, because their
 * tgenabled says when it does so: two on the referenced table for the actions, two on the referencing one for the
 * checks. A trigger without a row counts as enabled.
 */
#ifndef RDB_CATALOG_TRIGGER_H
#define RDB_CATALOG_TRIGGER_H

#include "catalog/catalog.h"

/* Values of pg_trigger.tgenabled. */
enum { TRIGGER_ON_ORIGIN = 'O', TRIGGER_ON_REPLICA = 'R', TRIGGER_ALWAYS = 'A', TRIGGER_DISABLED = 'D' };
/* Bits of pg_trigger.tgtype. */
enum { TRIGGER_ROW = 1, TRIGGER_INSERT = 4, TRIGGER_DELETE = 8, TRIGGER_UPDATE = 16 };

/* `replica`: session_replication_role is replica. */
static inline bool trigger_fires(char enabled, bool replica)
{
    return enabled == TRIGGER_ALWAYS || enabled == (replica ? TRIGGER_ON_REPLICA : TRIGGER_ON_ORIGIN);
}

/*
 * Gives a foreign key its triggers, unless it has them. One that an earlier format had in a prepared transaction is
 * without them. Does nothing for other constraints.
 */
STATUS catalog_add_triggers(Ctx *cx, CatView *v, Oid constraint);
/* Sets tgenabled in a row of pg_trigger. The caller has locked the trigger's table. */
STATUS catalog_enable_trigger(Ctx *cx, CatView *v, const CatRow *trigger, char enabled);

#endif
