/*
 * session/settings/facts_int.h: caches a session's settings in parsed form, called *facts*, and resolves the roles and
 * schemas that they name (facts.c).
 */
#ifndef RDB_SESSION_SETTINGS_FACTS_INT_H
#define RDB_SESSION_SETTINGS_FACTS_INT_H

#include "session/statement/statement_int.h"
#include "session/transaction/block_int.h"
#include "types/text/encoding.h"

typedef enum DebugExecution {
    DEBUG_NORMAL,
    DEBUG_SMALL_VECTORS,
    DEBUG_EQUAL_HASHES,
    DEBUG_FILES,
    DEBUG_ALL
} DebugExecution;

typedef struct ClientEncoding {
    Converter converter;      /* in use while facts.client_converter points to it */
    uint64_t settings_serial; /* that it was chosen by */
} ClientEncoding;

/* The settings that most statements need, as facts_from_settings has read them. */
typedef struct SessionConfig {
    uint64_t serial;     /* settings_serial then */
    TimeZone timezone;   /* s->facts.timezone points here */
    bool lacks_timezone; /* It could not be read. session_prepare tries again, so no statement runs in another zone. */
    ClientEncoding client;
    int64_t statement_timeout_us, lock_timeout_us, transaction_timeout_us;
    Isolation default_isolation;
    bool default_read_only, default_deferrable;
    bool work_mem_is_auto;
    size_t work_mem_bytes; /* under auto, what an operator is sure of */
    uint32_t threshold_divisor;
    DebugExecution debug_execution;
    ExecParallel parallel; /* as the settings allow, on a machine with any number of processors */
    PlanSettings planning;
} SessionConfig;

/* The role and the search path, as facts_from_catalog has looked them up. */
typedef struct SessionNames {
    uint64_t definitions, generation; /* Engine.definitions and session_generation then */
    bool are_old;                     /* they are to be looked up again */
    bool user_superuser;              /* of s->session_role, whom SET SESSION AUTHORIZATION changes */
    uint64_t rights_serial;           /* rises with each lookup: since then the role may have lost or got privileges */
    NameHooks hooks;
    VEC(Oid) path;
    uint64_t path_hash, far_temporaries; /* the current values for NameContext */
    char role_name[CAT_NAME_MAX + 1];    /* of s->role */
    NameTable known_roles; /* which role a name in `role` and `session_authorization` was when it was set */
} SessionNames;

/* Initialize the session's facts with their defaults, and free them. */
void facts_init(Session *s);
void facts_done(Session *s);

/*
 * Binds the role's name to its OID for the settings `role` and `session_authorization`, even if another role later
 * takes the name.
 */
STATUS facts_know_role(Session *s, const CatObject *role);

/* Returns the OID that facts_know_role has bound to this name, or 0 if there is none. */
Oid facts_known_role(const Session *s, Str name);

/* Recomputes the facts that need no catalog: formats, time zone, timeouts and the defaults of transactions. */
void facts_from_settings(Session *s);

/* Calls facts_from_settings, unless only custom settings have changed since, on which no fact depends. */
void facts_follow_settings(Session *s);

/* Resolves search_path to the OIDs of schemas. It needs a transaction. */
STATUS facts_find_path(Session *s);

/* Looks up the current role and the search path in the catalog. It needs a transaction. */
STATUS facts_from_catalog(Session *s);

enum { PATH_NAME_BYTES = 256 };

/*
 * Removes the next identifier from a comma-separated list, and copies it to `out`, in lower case unless it is quoted.
 * Returns false at the end.
 */
bool facts_next_name(Str *io, char out[PATH_NAME_BYTES]);

/* Sets *out to whether the view's role has USAGE on the schema. A search path skips the schemas without it. */
STATUS facts_may_search(Session *s, Oid schema, bool *out);

/* Updates facts.client_converter to match the setting client_encoding (client_text.c). */
void client_encoding_from_settings(Session *s);

/*
 * Fails with 0A000 if the encoding needs a conversion and the session's caller, such as the library, does not convert.
 */
STATUS client_encoding_may_set(Session *s, Str name);

#endif
