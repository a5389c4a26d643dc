/*
 * bind/range/transition.h: the transition tables of the trigger whose statement is being bound. Private to bind.
 */
#ifndef RDB_BIND_RANGE_TRANSITION_H
#define RDB_BIND_RANGE_TRANSITION_H

#include "bind/bind_int.h"

/* Returns the transition table that `rv` names, or NULL if it names none. */
const BindGiven *bind_find_transition(const Binder *b, const AstRangeVar *rv);

/* Builds the range item and the input operator for a transition table that bind_find_transition has found. */
STATUS bind_transition(Binder *b, Scope *s, const AstRangeVar *rv, RangeItem **out_item, Logical **out);

#endif
