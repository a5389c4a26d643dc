/*
 * session/statement/shared_plans.h: cached texts and their plans, on their way from one session to another.
 *
 * Key idea: no two sessions use a plan at once. A session that rests or ends gives its texts to the engine, and one that lacks a
 * text takes it from there. So plans need no lock, and a busy session keeps its own.
 *
 * H1  The taker has the giver's database, login role, current role, search path and all settings that plans depend on.
 * H2  It checks the plan as one of its own from an earlier transaction, and asks for all privileges again.
 * H3  What the engine holds points to no session, and is charged to the engine.
 */
#ifndef RDB_SESSION_STATEMENT_SHARED_PLANS_H
#define RDB_SESSION_STATEMENT_SHARED_PLANS_H

#include "session/statement/text_slots.h"

void shared_plans_init(Engine *e);
void shared_plans_drop(Engine *e); /* any thread */
void shared_plans_done(Engine *e); /* before the catalog closes */

/* Notes the hash. Returns whether some session has done so lately. */
bool shared_plans_have_seen(Engine *e, uint64_t hash);
/* True: the engine has taken over the slot's reference to its source. */
bool shared_plans_give(Session *s, const CachedText *slot);
/* A source for the slot, with one reference, or NULL. Sets what the slot says of its analysis. */
Source *shared_plans_take(Session *s, CachedText *io_slot);

#endif
