/*
 * session/trigger/trigger_call.h: what a trigger function gets, and what it returns.
 *
 * A row is an array with one value for each of relation->columns (attnum - 1; a dropped column is NULL), each in the
 * representation of that column's value_type. So a row goes from the executor to the function and back without being
 * packed into a record.
 *
 * A long value that is in the table comes as a reference (expr/long_ref.h). The function must call trigger_read_value
 * before it looks at a string. It may return a reference only in the column in which it got it.
 */
#ifndef RDB_SESSION_TRIGGER_CALL_H
#define RDB_SESSION_TRIGGER_CALL_H

#include "bind/system_columns.h"
#include "exec/write/row_hooks.h"
#include "session/services.h"

typedef enum TriggerOperation {
    TRIGGER_OP_INSERT,
    TRIGGER_OP_UPDATE,
    TRIGGER_OP_DELETE,
    TRIGGER_OP_TRUNCATE
} TriggerOperation;
typedef enum TriggerTiming { TRIGGER_TIMING_BEFORE, TRIGGER_TIMING_AFTER, TRIGGER_TIMING_INSTEAD } TriggerTiming;

typedef struct TriggerCall {
    /* A language may keep what it compiles for one trigger as long as `trigger` and relation->version are the same. */
    Oid trigger;
    const char *name;            /* TG_NAME */
    const CatRelation *relation; /* a table or a view; held and locked */
    TriggerOperation operation;  /* TG_OP */
    TriggerTiming timing;        /* TG_WHEN */
    bool for_each_row;           /* TG_LEVEL */
    const char *const *args;     /* TG_ARGV */
    uint32_t n_args;
    /* OLD and NEW. NULL where the operation has no such row, and in a statement trigger. Valid during the call. */
    const ExprParam *old_row;
    const ExprParam *new_row;
    RowVersion old_version, new_version; /* for trigger_system_columns */
    /* UPDATE: by attnum - 1, whether the statement sets the column. NULL: not known. */
    const bool *updated;
    /*
     * The transition tables, for FrameOptions.over of the function's own statements; NULL = none. A plan that names
     * them is good for every call of the same trigger: it reads the rows of the call that is under way.
     */
    const GivenRelations *tables;
    /*
     * TG_EVENT and TG_TAG of an event trigger, for which nothing else is set but `trigger` and `arena`. Otherwise NULL.
     */
    const char *event, *tag;

    /*
     * Set by the function: the row that it returns, NULL for NULL. It is old_row, new_row, or an array that lives, with
     * its strings, in `arena`; its values satisfy the columns' type modifiers and domains. A row of another shape is
     * the function's error 42804. Only BEFORE and INSTEAD OF row triggers use the values: the others may return any
     * pointer for a row.
     */
    const ExprParam *result;
    Arena *arena;
} TriggerCall;

/* Computes the system columns of a row of `rel`, in the order of SYSTEM_COLUMNS. */
void trigger_system_columns(const CatRelation *rel, RowVersion version, ExprParam out[SYSTEM_COLUMN_COUNT]);

/*
 * Replaces a reference to a long value by the value's bytes, which are read into `arena`. Other values stay as they
 * are.
 */
STATUS trigger_read_value(Session *s, const ValueType *type, Arena *arena, ExprParam *io_value);

#endif
