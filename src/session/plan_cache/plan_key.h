/*
 * session/plan_cache/plan_key.h: the state of a session that a plan or a bound expression depends on.
 *
 * Whatever is cached stores the PlanKey under which it was made, and compares it with the current one before each use.
 * plan_key_now (validation.h) builds the current key. Changes of catalog objects are not part of the key: read sets
 * detect those (catalog/read_set.h).
 */
#ifndef RDB_SESSION_PLAN_CACHE_PLAN_KEY_H
#define RDB_SESSION_PLAN_CACHE_PLAN_KEY_H

#include "types/value.h"

/*
 * What decides which objects the names in a statement mean, and whose privileges apply. A plan becomes valid again when
 * its context returns, as it does around each call of a function with SET search_path or SECURITY DEFINER.
 */
typedef struct NameContext {
    uint64_t path_hash;       /* of the schemas in the effective search path */
    uint64_t far_temporaries; /* hash of the temporary objects that the session has in another shard group; 0 = none */
    uint64_t caller;          /* caller_hash: the caller's name and path, where code runs as its author */
    Oid database;
    Oid role;                 /* current_user */
    Oid author;               /* the role whose privileges also restrict the running code; 0 = none */
    uint8_t postgres_version; /* selects what the names of catalogs mean */
    bool runs_as_authors;     /* the setting code_privileges is `author` */
} NameContext;

typedef struct PlanKey {
    NameContext names;
    /*
     * The hash of the settings that are marked AFFECTS_PLANS in settings.def. As in
     * PostgreSQL, a prepared statement keeps its plan when these settings change.
     */
    uint64_t settings_hash;
    /* Rises when the session runs or rolls back DDL whose effects no read set shows, such as ALTER TYPE. */
    uint64_t local_epoch;
    /* Counts the calls of source_cache_clear. */
    uint64_t flushes;
} PlanKey;

/* Returns whether unqualified names mean the same objects under both keys, given the same role and catalog. */
static inline bool plan_key_same_names(const PlanKey *a, const PlanKey *b)
{
    return a->names.path_hash == b->names.path_hash && a->local_epoch == b->local_epoch &&
           a->names.far_temporaries == b->names.far_temporaries && a->names.database == b->names.database &&
           a->names.postgres_version == b->names.postgres_version &&
           a->names.runs_as_authors == b->names.runs_as_authors;
}

/* Returns whether both keys put the same restrictions on code that runs as its author (access/authors.h). */
static inline bool plan_key_same_author(const PlanKey *a, const PlanKey *b)
{
    return a->names.author == b->names.author && a->names.caller == b->names.caller;
}

/* Returns whether a statement is bound alike under both keys. It ignores `settings_hash` and `flushes`. */
static inline bool plan_key_binds_alike(const PlanKey *a, const PlanKey *b)
{
    return a->names.role == b->names.role && plan_key_same_names(a, b) && plan_key_same_author(a, b);
}

#endif
