/*
 * session/plan_cache/shared_plans.h: the server-wide plan cache.
 *
 * A session that closes, or is idle for two seconds, moves its cached texts and their plans here. A session that lacks a
 * text takes it out again. No two sessions use a plan at once, so plans need no lock, and a busy session keeps its own.
 *
 * H1  The session that takes an entry has the same login role, session role and PlanKey as the one that made its plan,
 *     apart from the two counters that belong to a session.
 * H2  It validates the plan like one of its own from an earlier transaction, and checks all privileges again.
 * H3  An entry points to no session, and its memory is charged to the engine.
 */
#ifndef RDB_SESSION_PLAN_CACHE_SHARED_PLANS_H
#define RDB_SESSION_PLAN_CACHE_SHARED_PLANS_H

#include "session/plan_cache/text_slots.h"

/* Sets up the engine's empty cache. */
void shared_plans_init(Engine *e);
/* Frees all entries. Any thread may call it. */
void shared_plans_drop(Engine *e);
/* Frees the cache. It must be called before the catalog closes, because plans hold catalog entries. */
void shared_plans_done(Engine *e);

/* Records the hash of a text, and returns whether any session has recorded it lately. The answer is only a hint. */
bool shared_plans_have_seen(Engine *e, uint64_t hash);
/*
 * Moves the slot's text and its plans to the server-wide cache, if they can be shared and memory allows. If it returns
 * true, the cache has taken over the slot's reference, and the caller must clear the slot without releasing it.
 */
bool shared_plans_give(Session *s, const CachedText *slot);
/*
 * Removes the entry for a text's hash and the session's key from the server-wide cache, and returns its text with one
 * reference, or NULL if there is none.
 */
Source *shared_plans_take(Session *s, uint64_t hash);

#endif
