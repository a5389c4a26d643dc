/*
 * plan/ctid/forms.h: chooses the form of the ctids that a statement reads from partitions, child tables and their
 * parents.
 *
 * Key idea: a statement that reads a ctid through a parent gets *marked* ctids, which identify the table too
 * (access/ctid.h), from all such tables. Any other statement gets plain ones. So a statement's own ctids can be joined,
 * sorted and grouped as they are. A tid from elsewhere may have either form, so a comparison with it converts one side.
 *
 * The planner does this to a copy of the query, and separately for each fragment. No conversion is stored or sent to
 * another node.
 */
#ifndef RDB_PLAN_CTID_FORMS_H
#define RDB_PLAN_CTID_FORMS_H

#include "bind/logical.h"

/* The attribute number by which a scan asks for the marked form. */
enum { ATTRIBUTE_MARKED_CTID = ATTRIBUTE_ACTION - 1 };

enum { OID_TID_ARRAY = 1010 };

/* Returns whether the type is tid or its array. */
static inline bool type_holds_tids(Oid type)
{
    return type == OID_TID || type == OID_TID_ARRAY;
}

/* Returns whether the attribute number stands for a ctid of any form, including the marked one. */
static inline bool attribute_is_any_ctid(int16_t attribute)
{
    return attribute_is_ctid(attribute) || attribute == ATTRIBUTE_MARKED_CTID;
}

/* Returns whether the attribute number stands for a ctid that SQL can show: a plain or a marked one. */
static inline bool attribute_is_users_ctid(int16_t attribute)
{
    return attribute == ATTRIBUTE_CTID || attribute == ATTRIBUTE_MARKED_CTID;
}

/*
 * Chooses the form of the statement's ctids and adds the conversions that its comparisons need. If the statement reads
 * a ctid of a partition, a child table or a parent, *io becomes a rewritten copy in b->arena. Otherwise it is
 * unchanged.
 */
STATUS ctid_forms_choose(const ExprBuilder *b, const LogicalStatement **io);
/* Returns whether the result of the node `e` may depend on whether two of its operands hold equal tids. */
bool ctid_is_compared_by(const Expr *e);
/* Undoes ctid_order: sets *out to the ordinary comparison that `e` has replaced, or to `e` if it has replaced none. */
STATUS ctid_order_as_written(const ExprBuilder *b, const Expr *e, const Expr **out);

#endif
