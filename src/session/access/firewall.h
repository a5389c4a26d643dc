/*
 * session/access/firewall.h: the statement firewall, which learns an allowlist of statements for a login role, and
 * later refuses all others.
 *
 * Key idea: a statement is known by its tokens without their values (parse/normalize.h). The table rdb_allowed has a
 * row for each, with the fingerprint as its key and a SHA-256 of the tokens: a statement that was made to have the
 * fingerprint of another does not pass. The engine adds rows in separate transactions, so neither the mode nor the
 * outcome of the session's transaction affects them.
 *
 * Invariants
 *  F1  Every statement of a client passes statement_firewall_admit before it is planned or run, and so does the
 *      prepared statement that it executes (open_portal, execute_args, statement_new).
 *  F2  What a session remembers as allowed holds for one value of Engine.definitions. A transaction that deletes rows
 *      raises that number when it commits.
 *  F3  Rows are inserted only under StatementFirewall.mutex, and only where there is none, so learning waits for no
 *      transaction.
 *  F4  The sessions of a placed database use the table of the home group (session_defers_to_home).
 */
#ifndef RDB_SESSION_FIREWALL_H
#define RDB_SESSION_FIREWALL_H

#include "base/map.h"
#include "os/thread.h"
#include "session/session.h"

enum {
    FIREWALL_STATEMENTS_MAX = 5000, /* of one role */
    FIREWALL_TEXT_BYTES_MAX = 2048, /* of the text that is kept to be shown; the digest covers all of it */
};

/* The firewall's state in an engine. */
typedef struct StatementFirewall {
    Mutex mutex;   /* one statement is learnt at a time; guards the maps */
    U64Map counts; /* role -> an upper bound of its number of rows */
    U64Map full;   /* role -> Engine.definitions when its rows were counted and had reached the limit */
} StatementFirewall;

/* Initialize the engine's firewall state, and free it. */
void statement_firewall_init(StatementFirewall *f, Budget *budget);
void statement_firewall_done(StatementFirewall *f);

/* A session's cache of the statements that it has found to be allowed. */
typedef struct FirewallCache {
    U64Map allowed;       /* first 8 bytes of a digest -> the next 8 */
    uint64_t definitions; /* the value of Engine.definitions for which `allowed` holds (F2) */
} FirewallCache;

/* Initialize the session's empty cache, and free it. */
void firewall_cache_init(Session *s);
void firewall_cache_done(Session *s);

/*
 * Applies the firewall to a statement. Depending on the setting statement_firewall it does nothing, adds the statement
 * to the role's allowlist, or fails with 42501 if it is not on that list.
 */
STATUS statement_firewall_admit(Session *s, Statement *st);

/*
 * Applies the firewall to a command that is not SQL: learns it, or fails with 42501 if it was not learnt. The command
 * is identified by the words of `name`, whatever its arguments are.
 */
STATUS statement_firewall_admit_command(Session *s, Str name);

#endif
