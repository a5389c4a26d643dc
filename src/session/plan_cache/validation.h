/*
 * session/plan_cache/validation.h: decides whether a cached plan may be used again, and replaces it if not.
 *
 * A plan is valid if its PlanKey matches the current one, no catalog entry in its read set has changed, and its tables
 * are unchanged after they have been locked. All functions that validate need a transaction and an up-to-date role and
 * search path, so session_prepare must have been called.
 */
#ifndef RDB_SESSION_PLAN_CACHE_VALIDATION_H
#define RDB_SESSION_PLAN_CACHE_VALIDATION_H

#include "session/access/caller.h"
#include "session/core.h"

/* Returns the key for whatever the session binds or plans at this moment. No other function builds a key. */
static inline PlanKey plan_key_now(const Session *s)
{
    const SessionPrivate *own = s->own;
    const Frame *f = own->frame;
    const bool may_have_caller = f->caller != 0 || f->serves_key || own->access.has_requested_paths;
    const uint64_t caller = UNLIKELY(may_have_caller) ? caller_hash(s) : 0;
    /* A statement that the engine generates is not code of the routine that has caused it. */
    const Oid author = f->options.internal ? f->options.author : f->author;
    return (PlanKey){.names = {.path_hash = own->names.path_hash,
                               .far_temporaries = own->names.far_temporaries,
                               .caller = caller,
                               .database = s->view.database,
                               .role = s->role,
                               .author = author,
                               .postgres_version = s->facts.postgres_version,
                               .runs_as_authors = own->access.runs_as_authors},
                     .settings_hash = own->plan_cache.settings_hash,
                     .local_epoch = own->plan_cache.local_epoch,
                     .flushes = own->plan_cache.flushes};
}

/* Invalidates all plans and bound expressions of this session, and of no other. */
static inline void plan_cache_invalidate(Session *s)
{
    s->own->plan_cache.local_epoch++;
}

/*
 * Returns a number that rises with all DDL of any session, as far as session_prepare has seen it, and with each
 * source_cache_clear. It validates results whose dependencies no read set records.
 */
static inline uint64_t definitions_seen(const Session *s)
{
    return s->own->names.definitions + s->own->reads.own_definitions;
}

/* Records the current key and catalog state in an empty plan. It must be called before the statement is bound. */
void plan_record_context(Session *s, Plan *p);
/* Returns the present number of pages in the statement's tables, without frozen pages. */
uint64_t plan_table_pages(const LogicalStatement *l);

/* Locks the plan's tables and sets *out_is_valid. After an invalid plan only some of them may be locked. */
STATUS plan_lock(Session *s, Plan *p, bool *out_is_valid);
/*
 * Works like plan_lock, but accepts a statement's plan only if a new analysis would give the same. So no new table may
 * hide one of its tables, and it must have been made under the present settings.
 */
STATUS plan_lock_as_new(Session *s, Plan *first, bool *out_is_valid);
/* Drops the statement's plan if it was made under other settings, so that the next run reads its literals anew. */
void statement_follow_settings(Session *s, Statement *st);
/* Works like plan_lock, but also accepts a plan that was made for another role or search path. */
STATUS plan_lock_for_any_role(Session *s, Plan *p, bool *out_is_valid);

/* Gives the statement a valid plan: the one that it has, or a new one. Locks its tables, but checks no privileges. */
STATUS statement_refresh_plan(Session *s, Statement *st);
/*
 * Returns a valid plan of the statement, with its privileges checked and all its tables locked. The caller releases it
 * with plan_drop.
 */
STATUS plan_get(Session *s, Statement *st, Plan **out_plan);
/* Works like plan_get, but leaves partitions and child tables to plan_lock_members, which must follow before a run. */
STATUS plan_get_unlocked(Session *s, Statement *st, Plan **out_plan);
/* Does the same, but returns an outline for the statement's first run, from which the caller makes a custom plan. */
STATUS plan_get_or_outline(Session *s, Statement *st, Plan **out_plan);

/*
 * Sets *out_is_current to whether preparing the statement's text again would give the same statement and plan, and
 * locks its tables if so. `definitions` is what definitions_seen returned when it was prepared.
 */
STATUS statement_is_current(Session *s, Statement *st, uint64_t definitions, bool *out_is_current);

#endif
