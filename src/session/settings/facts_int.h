/*
 * session/settings/facts_int.h: what a session's settings mean, and the roles and schemas that they name (facts.c).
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
    uint64_t serial;   /* settings_serial then */
    TimeZone timezone; /* s->facts.timezone points here */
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

void facts_init(Session *s);
void facts_done(Session *s);
/* From now on the settings mean this role by its name, even if the name becomes another's. */
STATUS facts_know_role(Session *s, const CatObject *role);
/* The role that had this name when facts_know_role was told; 0 = none. */
Oid facts_known_role(const Session *s, Str name);
/* What needs no catalog: formats, time zone, timeouts, defaults of transactions. */
void facts_from_settings(Session *s);
/* Role and search path; a transaction is there. */
STATUS facts_find_path(Session *s); /* the search path alone */
STATUS facts_from_catalog(Session *s);

enum { PATH_NAME_BYTES = 256 };

/* Takes the next identifier off a list, folded unless it is quoted. Returns false at the end. */
bool facts_next_name(Str *io, char out[PATH_NAME_BYTES]);
/* A search path passes over the schemas that the view's role may not use. */
STATUS facts_may_search(Session *s, Oid schema, bool *out);

/* client_text.c: brings facts.client_converter up to date; 0A000 for an encoding that the session's caller cannot use. */
void client_encoding_from_settings(Session *s);
STATUS client_encoding_may_set(Session *s, Str name);

#endif
