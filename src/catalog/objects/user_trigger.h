/*
 * catalog/objects/user_trigger.h: reads and writes the rows in pg_trigger of the triggers that users define.
 */
#ifndef RDB_CATALOG_USER_TRIGGER_H
#define RDB_CATALOG_USER_TRIGGER_H

#include "catalog/objects/trigger.h"

enum { TRIGGERS_MAX = 10000 }; /* of one relation */

/* Decodes a row of pg_trigger, which may be an internal trigger's. What `out` points to is allocated from `arena`. */
STATUS catalog_read_trigger(Ctx *cx, Arena *arena, const HeapValue *row, CatTrigger *out);
/*
 * Writes the row of pg_trigger with OID trigger->oid, replacing `old` unless that is NULL. The caller records the
 * dependencies.
 */
STATUS catalog_put_trigger(Ctx *cx, CatView *v, Oid table, const CatTrigger *trigger, const CatRow *old);
/* Loads the relation's user-defined triggers into rel->triggers, in `arena`, and sets rel->fires. */
STATUS user_triggers_load(Ctx *cx, CatView *v, Arena *arena, CatRelation *rel);

/* Copies a text value into `arena` as a C string. SQL NULL gives a null pointer. */
STATUS cat_copy_text(Ctx *cx, Arena *arena, const HeapValue *value, const char **out);
/* Returns a C string as a text value. A null pointer gives SQL NULL. */
static inline HeapValue cat_optional_text(const char *text)
{
    return text != NULL ? cat_text(text) : heap_null();
}

#endif
