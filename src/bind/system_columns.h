/*
 * bind/system_columns.h: the system columns that SQL can name.
 */
#ifndef RDB_BIND_SYSTEM_COLUMNS_H
#define RDB_BIND_SYSTEM_COLUMNS_H

#include "bind/logical.h"

typedef struct SystemColumn {
    const char *name;
    int16_t attribute;
    Oid type;
} SystemColumn;

enum { SYSTEM_COLUMN_COUNT = 6 };
/* Column i has the attribute -1 - i. ATTRIBUTE_ROW, which SQL cannot name, follows the last. */
extern const SystemColumn SYSTEM_COLUMNS[SYSTEM_COLUMN_COUNT + 1];

/* Returns the place of the column in SYSTEM_COLUMNS, or SYSTEM_COLUMN_COUNT if there is none of this name. */
static inline uint32_t system_column_named(const char *name)
{
    uint32_t i = 0;
    while (i < SYSTEM_COLUMN_COUNT && strcmp(SYSTEM_COLUMNS[i].name, name) != 0) {
        i++;
    }
    return i;
}

/*
 * Fails with 0A000 if a trigger on `rel` cannot name the column. Each group has its own transaction ids, so the trigger
 * could not compare them with that of its transaction.
 */
STATUS system_column_admit_in_trigger(const CatRelation *rel, uint32_t column, Error *err);

#endif
