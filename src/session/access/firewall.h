/*
 * session/access/firewall.h: the statement firewall: learns the statements of a login role, or refuses the others.
 *
 * Key idea: a statement is known by its tokens without their values (parse/normalize.h). The table rdb_allowed has a
 * row for each, with the fingerprint as its key and a SHA-256 of the tokens: a statement that was made to have the
 * fingerprint of another does not pass. Rows are added by transactions of the engine's own, so what the session's
 * transaction may do or becomes of it does not matter.
 *
 * Invariants
 *  F1  Every statement of a client passes statement_firewall_admit before it is planned or run, and so does the prepared
 *      statement that it executes (open_portal, execute_args, statement_new).
 *  F2  What a session remembers as allowed holds for one value of Engine.definitions. A transaction that deletes rows
 *      raises that number when it commits.
 *  F3  Rows are inserted only under StatementFirewall.mutex, and only where there is none, so learning waits for no transaction.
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

/* Of the engine. */
typedef struct StatementFirewall {
    Mutex mutex;   /* one statement is learnt at a time; guards the maps */
    U64Map counts; /* role -> no fewer than it has rows */
    U64Map full;   /* role -> Engine.definitions when its rows were counted and had reached the limit */
} StatementFirewall;
void statement_firewall_init(StatementFirewall *f, Budget *budget);
void statement_firewall_done(StatementFirewall *f);

/* Of a session. */
typedef struct FirewallCache {
    U64Map allowed;       /* first 8 bytes of a digest -> the next 8 */
    uint64_t definitions; /* F2 */
} FirewallCache;
void firewall_cache_init(Session *s);
void firewall_cache_done(Session *s);

/* As statement_firewall says: does nothing, learns the statement, or fails with 42501 unless it was learnt. */
STATUS statement_firewall_admit(Session *s, Statement *st);
/* The same for a command that is not SQL. It is known by the words of `name`, whatever its arguments. */
STATUS statement_firewall_admit_command(Session *s, Str name);

#endif
