/*
 * plan/foreign/foreign_scan.h: PHYSICAL_FOREIGN_SCAN, a leaf that runs a ForeignQuery.
 *
 * Key idea: the node begins as the scan of a table, and then takes over the operators above it that its server can run:
 * filters, an aggregate, a sort, a lock, a limit, and a whole UPDATE or DELETE. Joins stay here. A hash join sends its
 * keys when it runs (exec/foreign/scan.c), so no estimate decides between one query and one for each row.
 */
#ifndef RDB_PLAN_FOREIGN_SCAN_H
#define RDB_PLAN_FOREIGN_SCAN_H

#include "plan/foreign/wrapper.h"
#include "plan/physical.h"

/* Where a column of the node comes from. */
typedef struct ForeignColumn {
    const Expr *value; /* as the query says it; NULL for a system column that the executor makes */
    int16_t attribute; /* of such a column */
    uint32_t
        output; /* after layout: the query's output with `value`; for ATTRIBUTE_ROW the ctid, before the tableoid */
} ForeignColumn;

#define FOREIGN_NO_OUTPUT UINT32_MAX

typedef struct PhysicalForeign {
    ForeignQuery query;
    ForeignEstimate estimate;
    const char *alias;
    uint32_t range;         /* number of the FROM item */
    uint32_t member;        /* the table's number in the hierarchy that the FROM item reads; 0 without one */
    ForeignColumn *columns; /* one for each of the node's */
    PhysicalExprs params;   /* the query's, over nothing */

    /* Layout sets these. */
    const ValueType *output_types;
    ForeignPlan plan;
} PhysicalForeign;

/* Returns whether the node gives rows of its table as they are stored, whichever others it is asked for. */
static inline bool foreign_gives_table_rows(const PhysicalForeign *f)
{
    return f->query.command == FOREIGN_SELECT && !f->query.is_grouped && f->query.limit == NULL &&
           f->query.offset == NULL;
}

/* Returns whether the node is an UPDATE or DELETE that its child, a foreign scan, carries out. */
static inline bool foreign_changes_directly(const Physical *n)
{
    return n->kind == PHYSICAL_MODIFY && n->left->kind == PHYSICAL_FOREIGN_SCAN &&
           n->left->u.foreign->query.command != FOREIGN_SELECT;
}

/*
 * Finds the role whose user mappings serve for a table that the statement changes, and for its partitions. It is
 * `current`, or the owner of a view. Fails with 0A000 if there are two, because a change does not know which is its own.
 */
STATUS foreign_role_of_target(Ctx *cx, const LogicalStatement *s, const CatRelation *target, Oid current,
                              Oid *out_role);

#endif
