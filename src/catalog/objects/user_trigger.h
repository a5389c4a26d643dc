/*
 * catalog/objects/user_trigger.h: reads and writes the rows in pg_trigger of the triggers that users define.
 */
#ifndef RDB_CATALOG_USER_TRIGGER_H
#define RDB_CATALOG_USER_TRIGGER_H

#include "catalog/objects/trigger.h"

enum { TRIGGERS_MAX = 10000 }; /* of one relation */

/* A row of pg_trigger, also an internal one; what `out` points to lives in `arena`. */
STATUS catalog_read_trigger(Ctx *cx, Arena *arena, const HeapValue *row, CatTrigger *out);
/* Writes the trigger with this OID, in place of `old` unless that is NULL. Dependencies are the caller's. */
STATUS catalog_put_trigger(Ctx *cx, CatView *v, Oid table, const CatTrigger *trigger, const CatRow *old);
/* For loading a relation: its triggers, in `arena`, and rel->fires. */
STATUS user_triggers_load(Ctx *cx, CatView *v, Arena *arena, CatRelation *rel);

/* A text column that may be NULL, as a C string in `arena`, and back. */
STATUS cat_copy_text(Ctx *cx, Arena *arena, const HeapValue *value, const char **out);
static inline HeapValue cat_optional_text(const char *text)
{
    return text != NULL ? cat_text(text) : heap_null();
}

#endif
