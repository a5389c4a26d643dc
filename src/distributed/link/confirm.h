/*
 * distributed/link/confirm.h: answers that need no round of the coordinator's own group.
 *
 * Key idea: if all rows of a statement come from one other group, which confirms its own lead, a deposed coordinator
 * can be wrong only about definitions and privileges. Those commit in all groups. So the participant tells how many it
 * has seen. The coordinator confirms its lead whenever that count is new to it, and otherwise has missed none (K9).
 */
#ifndef RDB_DISTRIBUTED_LINK_CONFIRM_H
#define RDB_DISTRIBUTED_LINK_CONFIRM_H

#include "distributed/link/link_int.h"

/* Is the plan all that its transaction has run, and does it read nothing here but through its scans? */
bool confirm_may_delegate(const Session *s, const Plan *p);
/* In a participant, after txn_await_definitions: appends ITEM_DEFINITIONS, unless a definition is committing. */
void confirm_put_definitions(const Session *s, StrBuf *out);
/* Takes that item's number. 57P03 if the engine no longer leads. */
STATUS confirm_take_definitions(Link *link, WireReader *r);
/* Before a commit in one other group, which proves nothing about this one. */
STATUS confirm_before_commit(Session *s);
void confirm_transaction_ended(Session *s, bool committed);

#endif
