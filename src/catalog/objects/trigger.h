/*
 * catalog/objects/trigger.h: the triggers of users, and the internal ones of foreign keys.
 *
 * The session enforces foreign keys itself. Each has PostgreSQL's four rows in pg_trigger nevertheless, because their
 * tgenabled says when it does so: two on the referenced table for the actions, two on the referencing one for the
 * checks. A trigger without a row counts as enabled, unless the key is NOT ENFORCED.
 */
#ifndef RDB_CATALOG_TRIGGER_H
#define RDB_CATALOG_TRIGGER_H

#include "catalog/catalog.h"

/* Values of pg_trigger.tgenabled. */
enum { TRIGGER_ON_ORIGIN = 'O', TRIGGER_ON_REPLICA = 'R', TRIGGER_ALWAYS = 'A', TRIGGER_DISABLED = 'D' };
/* Bits of pg_trigger.tgtype. */
enum {
    TRIGGER_ROW = 1,
    TRIGGER_BEFORE = 2,
    TRIGGER_INSERT = 4,
    TRIGGER_DELETE = 8,
    TRIGGER_UPDATE = 16,
    TRIGGER_TRUNCATE = 32,
    TRIGGER_INSTEAD = 64,
    TRIGGER_EVENTS = TRIGGER_INSERT | TRIGGER_DELETE | TRIGGER_UPDATE | TRIGGER_TRUNCATE
};

/* A trigger of a user. */
typedef struct CatTrigger {
    Oid oid;
    const char *name;
    Oid function;
    uint8_t type; /* tgtype */
    char enabled;
    Oid parent;     /* the trigger of a partitioned table that it is a clone of; 0 = none */
    Oid constraint; /* of a constraint trigger; otherwise 0 */
    Oid from_table; /* what its FROM clause names */
    bool deferrable, deferred;
    uint16_t n_args;
    const char *const *args;
    uint16_t n_columns; /* UPDATE OF; 0 = any */
    const int16_t *columns;
    const char *when;                  /* stored text (bind/stored/row_condition.h); NULL = none */
    const char *old_table, *new_table; /* names of its transition tables; NULL = none */
} CatTrigger;

/* Returns whether a trigger with this tgenabled fires. `replica` says that session_replication_role is replica. */
static inline bool trigger_fires(char enabled, bool replica)
{
    return enabled == TRIGGER_ALWAYS || enabled == (replica ? TRIGGER_ON_REPLICA : TRIGGER_ON_ORIGIN);
}

/*
 * Creates the four internal triggers of a foreign key, unless it has them. A key that a prepared transaction created
 * under an earlier format lacks them. Does nothing for other constraints.
 */
STATUS catalog_add_triggers(Ctx *cx, CatView *v, Oid constraint);
/* Sets tgenabled in a row of pg_trigger. The caller has locked the trigger's table. */
STATUS catalog_enable_trigger(Ctx *cx, CatView *v, const CatRow *trigger, char enabled);

#endif
