/*
 * session/plan_cache/plan_cache_int.h: a session's plan cache, and its functions for the rest of the session module.
 *
 * README.md follows a statement through the cache. validation.h has the functions that decide whether a plan is valid.
 */
#ifndef RDB_SESSION_PLAN_CACHE_PLAN_CACHE_INT_H
#define RDB_SESSION_PLAN_CACHE_PLAN_CACHE_INT_H

#include <sys/queue.h>

#include "session/statement/statement_int.h"

/* The hash table of cached texts (text_slots.h). */
typedef struct TextSlots {
    struct CachedText *v;
    uint32_t n;         /* slots in `v`, a power of two */
    uint32_t n_sources; /* slots that hold a parsed text */
    uint32_t hand;      /* where the next search for a victim begins */
    size_t bytes;       /* of the parsed texts */
    uint64_t clock;     /* counts look-ups, to order the slots by their last use */
} TextSlots;

/* The plans that statements keep, in the order of their eviction (kept_plans.c). */
typedef struct KeptPlans {
    TAILQ_HEAD(, Plan) queue;
    size_t count, bytes;
} KeptPlans;

/* The plans that wait for their role and search path to return, the oldest first (inactive_plans.c). */
typedef struct InactivePlans {
    TAILQ_HEAD(, Plan) queue;
    U64Map by_key;
    size_t bytes;
} InactivePlans;

/* The plans that have a cached executor, the least recently used first (cached_executors.c). */
typedef struct CachedExecutors {
    TAILQ_HEAD(, Plan) plans;
    size_t bytes;
} CachedExecutors;

typedef struct PlanCache {
    uint64_t settings_hash, local_epoch, flushes; /* the current values for PlanKey */
    uint64_t names_hint;                          /* a hash of the texts of the settings role and search_path */
    TextSlots slots;
    uint64_t definitions, generation; /* of SessionReads, at the last look-up of a text */
    KeptPlans kept;
    InactivePlans inactive;
    CachedExecutors executors;
} PlanCache;

/* ---- cached texts (text_cache.c) ---- */

/*
 * Returns the parsed form of a simple query, from the cache if a text came earlier that differs at most in some literals.
 * Those literals are then parameters, whose values are put into own->simple.values. The caller releases *out.
 */
STATUS source_cached(Session *s, Str text, Source **out);
/*
 * Returns the parsed form of a text that has parameters of its own, from the cache if exactly this text came earlier.
 * Fails with 42601 if it has several statements. The caller releases *out.
 */
STATUS source_parameterized(Session *s, Str text, Source **out);
/*
 * Returns the analysed statement for a Parse message, from the cache if analysing it again would give the same
 * result. The caller releases *out, also after a failure, unless it is NULL.
 */
STATUS statement_cached(Session *s, Str text, const Oid *types, uint32_t n, bool is_named, Source **out);
/*
 * Replaces a cached text whose statement has failed with parameters in place of its literals by the text as the client
 * wrote it. The text is not cached again before the next DDL.
 */
STATUS source_plain(Session *s, Source **io_source);
/* Updates `names_hint` after a setting has changed. */
void source_cache_follow_names(Session *s);
/* Drops all cached texts and foreign key queries, and makes routines and triggers bind their expressions again. */
void source_cache_clear(Session *s);

/* ---- the plans that statements keep (kept_plans.c) ---- */

/* Makes `p` the statement's plan, and drops its earlier one. The statement takes over the caller's reference. */
void statement_keep_plan(Session *s, Statement *st, Plan *p);
/* Removes the statement's plan, if it has one, and passes its reference to the caller. */
Plan *statement_take_plan(Session *s, Statement *st);
/* Updates the recorded size of a statement's plan after its variants have changed. */
void kept_plan_measure(Session *s, Plan *first);
/* Returns how many bytes of plans the session may keep under memory pressure: its part of a quarter of the limit. */
size_t kept_plans_share(Session *s);
/* Evicts a few plans, if over half of the memory is in use and the session keeps more than its share. */
void kept_plans_make_room(Session *s);
/* Evicts all plans that no execution is using. */
void kept_plans_drop_unused(Session *s);

/* ---- plans for other roles and search paths (inactive_plans.c) ---- */

/* Sets up the session's empty store. */
void inactive_plans_init(Session *s);
/* Frees the store. All statements must have been released. */
void inactive_plans_done(Session *s);
/*
 * Makes the statement's plan inactive if it is for another role or search path. Removes and returns its inactive plan
 * for the present ones, or NULL. The caller owns that plan, and must validate it.
 */
Plan *inactive_plans_exchange(Session *s, Statement *st);
/* Drops the statement's inactive plans. */
void inactive_plans_forget(Session *s, Statement *st);
/* Drops the oldest inactive plans until the others have at most `bytes`. */
void inactive_plans_shrink(Session *s, size_t bytes);

/* ---- EXPLAIN of a cached text (text_cache.c, explained_text.c) ---- */

/*
 * Finds the source with which the session would run the simple query `text`, if that is one statement with literals that have become
 * parameters. *out_values are those literals, in `arena` or in `text`. *out_source is NULL if there is none, and is not held.
 */
STATUS source_find_cached(Session *s, Str text, Arena *arena, Source **out_source, SessionValue **out_values);
/*
 * Does the same for the query of the statement `explain`, if its cached plan may differ from a new one. The caller releases
 * *out_source.
 */
STATUS explained_text_find(Session *s, const Statement *explain, Arena *arena, Source **out_source,
                           SessionValue **out_values);

/* ---- plans for skewed values (plan_variants.c) ---- */

/*
 * Replaces *io_plan by the variant whose estimates suit these parameter values, and plans that variant if necessary.
 * *io_plan must be the statement's plan from plan_get_unlocked, and must have guards (plan/guards.h).
 * With `may_try`, a missing variant is not planned while trials in its place are cheap (statement/trial_run.h). *io_plan then stays,
 * and *out_lacking is the variant's number. Otherwise *out_lacking is 0.
 */
STATUS plan_choose_variant(Session *s, const Statement *st, const ExprParam *params, bool may_try, Plan **io_plan,
                           uint64_t *out_lacking);

/* ---- cached executors (cached_executors.c) ---- */

/* Removes the plan's cached executor from the cache and returns it, or NULL if it has none. The caller then owns it. */
Exec *plan_take_executor(Session *s, Plan *p);
/* Ends an execution of the plan, and caches its executor unless the execution has failed. `e` may be NULL. */
void plan_end(Session *s, Plan *p, Exec *e, bool failed);
/* Frees all cached executors of the session. */
void plans_forget_rested(Session *s);

#endif
