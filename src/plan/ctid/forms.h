/*
 * plan/ctid/forms.h: the ctids of partitions, child tables and their parents.
 *
 * Key idea: a statement that reads a ctid through a parent gets marked ctids (access/ctid.h) from all such tables, and any
 * other statement gets plain ones. So its own ctids can be joined, sorted and grouped as they are. A tid from elsewhere may
 * have either form, so a comparison with it converts one side.
 *
 * This is done to a copy of the query, and for each fragment by itself. No conversion is stored or shipped.
 */
#ifndef RDB_PLAN_CTID_FORMS_H
#define RDB_PLAN_CTID_FORMS_H

#include "bind/logical.h"

enum { ATTRIBUTE_MARKED_CTID = ATTRIBUTE_ACTION - 1 };

static inline bool attribute_is_any_ctid(int16_t attribute)
{
    return attribute_is_ctid(attribute) || attribute == ATTRIBUTE_MARKED_CTID;
}

/* Replaces the statement by a copy in b->arena, if it reads a ctid of such a table. */
STATUS ctid_forms_choose(const ExprBuilder *b, const LogicalStatement **io);
/* May the node's result depend on whether two of its operands hold equal tids? */
bool ctid_is_compared_by(const Expr *e);
/* The comparison that `e` has replaced; `e` itself if there is none. */
STATUS ctid_order_as_written(const ExprBuilder *b, const Expr *e, const Expr **out);

#endif
