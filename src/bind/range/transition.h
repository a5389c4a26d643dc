/*
 * bind/range/transition.h: the transition tables of the trigger whose statement is being bound. Private to bind.
 */
#ifndef RDB_BIND_RANGE_TRANSITION_H
#define RDB_BIND_RANGE_TRANSITION_H

#include "bind/bind_int.h"

/* NULL: the name means no transition table. */
const BindGiven *bind_find_transition(const Binder *b, const AstRangeVar *rv);
/* For a name that bind_find_transition has found. */
STATUS bind_transition(Binder *b, Scope *s, const AstRangeVar *rv, RangeItem **out_item, Logical **out);

#endif
