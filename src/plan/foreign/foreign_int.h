/*
 * plan/foreign/foreign_int.h: how the planner builds the nodes of foreign_scan.h. Private to the planner.
 */
#ifndef RDB_PLAN_FOREIGN_INT_H
#define RDB_PLAN_FOREIGN_INT_H

#include "base/map.h"
#include "plan/foreign/foreign_scan.h"
#include "plan/plan_int.h"

/* ---- tables.c ---- */

typedef struct ForeignTableFacts {
    ForeignRelation relation;
    ForeignEstimate estimate;
} ForeignTableFacts;

/* What planning has learnt of the statement's foreign tables. Copies of the planner share it. */
typedef struct ForeignTables {
    Arena *arena; /* the plan's */
    U64Map known; /* ForeignTableFacts by role and OID */
    bool is_used;
} ForeignTables;

/* Returns whether a scan of a foreign table has been built or priced so far. */
static inline bool foreign_is_used(const Planner *p)
{
    return p->foreign != NULL && p->foreign->is_used;
}

/* Describes the table when it is first asked for. */
STATUS foreign_table_facts(const Planner *p, const CatRelation *rel, Oid role, const ForeignTableFacts **out_facts);
/* Returns the size of the table's own rows. A failure goes to p->failed. */
void foreign_table_size(const Planner *p, const CatRelation *rel, double *out_pages, double *out_rows);

/* ---- translate.c ---- */

/*
 * Rewrites a placed expression over the columns of the foreign scan `scan` for its query. What is the same for all rows
 * becomes a parameter. *out is NULL, and the node is unchanged, if the server cannot evaluate the expression.
 */
STATUS foreign_translate(Planner *p, Physical *scan, const Expr *e, const Expr **out);
/* Translates all of `exprs`, or none: then out->v is NULL. Each must name a column if `names_columns`. */
STATUS foreign_translate_all(Planner *p, Physical *scan, LogicalExprs exprs, bool names_columns, LogicalExprs *out);
/* Appends to a list of the query, which a copy of the query may share. */
STATUS foreign_append(Planner *p, LogicalExprs *io_list, const Expr *const *more, uint32_t n_more);

/* ---- scan.c ---- */

/* build_scan and scan_price for a foreign table without its children. */
STATUS foreign_build_scan(Planner *p, const Rel *r, const Exprs *conds, const PlanOrder *order, Physical **out);
STATUS foreign_scan_price(Planner *p, const Rel *r, const Exprs *conds, PhysicalCost *out);
/* Notes which member of a hierarchy `scan`, a result of build_scan, reads. It does nothing for a local table. */
void foreign_note_member(Physical *scan, uint32_t member);
/* Completes a node that has kept the columns `from` of its earlier ones, and lets the wrapper plan its query. */
STATUS foreign_lay_out(Planner *p, Physical *scan, const uint32_t *from);

/* ---- push.c ---- */

/* If `n` is a foreign scan, moves the conditions that its server can test into its query. */
STATUS foreign_push_conditions(Planner *p, Physical *n, Exprs *io_conds);
/* Makes the foreign scan `scan` deliver `order`, if its server can sort so. */
STATUS foreign_push_order(Planner *p, Physical *scan, const PlanOrder *order);
/* Replaces an aggregate, a sort or a limit by the foreign scan below it, if the server can do its work. */
STATUS foreign_push_operator(Planner *p, Physical **io);
/* Makes the foreign scans of the FROM item `range` in the tree `n` lock their rows. */
STATUS foreign_push_lock(Planner *p, Physical *n, uint32_t range, const LogicalRowLock *mode);

/* ---- change.c ---- */

/* Hands the whole of an UPDATE or DELETE to the foreign scan `child` if it can, and otherwise has its rows locked. */
STATUS foreign_push_change(Planner *p, Physical *child, PhysicalModify *io_change);

#endif
