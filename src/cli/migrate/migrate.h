/*
 * cli/migrate/migrate.h: what the steps of `rustdb migrate` share. Private. The invariants are in README.md.
 *
 * Terms
 *   source, target  the database of PostgreSQL that moves, and that of RustDB
 *   sender          the one that applications write to: the source, and on the way back the target
 *   receiver        the other one
 *   entry           the statements that create one object, or give one setting
 *   followed table  one whose changes come through the subscription; `finish` copies the others
 *   finding         an object, what is wrong with it, and what to do
 */
#ifndef RDB_CLI_MIGRATE_MIGRATE_H
#define RDB_CLI_MIGRATE_MIGRATE_H

#include <stdio.h>

#include "base/map.h"
#include "base/try.h"
#include "cli/options.h"
#include "client/query.h"

enum { JOBS_MAX = 64, POLL_US = 10 * 1000, SECOND_US = 1000 * 1000, VERSION_MIN = 13, VERSION_MAX = 18 };

#define THIS_DATABASE " FROM pg_database WHERE datname = current_database()"
#define BEGIN_SNAPSHOT "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY"

/* ---- endpoint.c ---- */

/* Where a database is. The texts are connection strings with only what the user has given. */
typedef struct Address {
    const char *role; /* "source" or "target" */
    ConnInfo info;
    const char *text, *text_without_password, *text_without_file; /* that is the password file */
    _Atomic int wait_s;                                           /* the longest wait for a lock */
    int postgres_version;                                         /* that RustDB's sessions get; 0 = the database's */
} Address;

/* It belongs to one thread at a time, and must not move. Zeroed, it can be closed. */
typedef struct Endpoint {
    const Address *address;
    Client *client;
    bool is_target;
    Error *err;
    Budget budget;
    Arena arena;       /* of statements and results */
    Encoding encoding; /* of its database. The session is in SQL_ASCII if the database is, and otherwise in UTF8. */
} Endpoint;

/*
 * Parses the connection string `text` into *out and fills in defaults, also from the PG* variables if `environment` is
 * set. `role` names the server in messages. The caller calls conninfo_done(&out->info), also after a failure.
 */
STATUS address_read(const char *role, const char *text, bool environment, Arena *arena, Error *err, Address *out);
/*
 * Returns a copy of `text`, one of the address's connection strings, with `options` added to the address's own server
 * options. Returns NULL if memory runs out.
 */
const char *address_with_options(const Address *address, const char *text, const char *options, Arena *arena);

typedef struct EndpointKind {
    const char *database; /* NULL = that of the address */
    bool replicates, is_target;
} EndpointKind;
/*
 * Connects to the database at `address` and sets up the session. Later errors of the endpoint also go to `err`. The
 * caller closes it, also after a failure.
 */
STATUS endpoint_open(Endpoint *c, const Address *address, EndpointKind kind, Error *err);
/* Closes the connection and frees its statements and results. Does nothing for a zeroed endpoint. */
void endpoint_close(Endpoint *c);
/* Adds the server's role to the error of a failure `st`, and returns `st`. */
STATUS endpoint_outcome(Endpoint *c, Status st);
/* Runs `sql` and stores its rows, allocated in c->arena, in *out_rows, which may be NULL. */
STATUS endpoint_query(Endpoint *c, const char *sql, ClientRows *out_rows);
/* Begins the COPY statement `sql`. */
STATUS endpoint_copy(Endpoint *c, const char *sql);
/* Both take the arguments of sql_format. */
#define RUN(c, ...) endpoint_query(c, sql_format(&(c)->arena, __VA_ARGS__), NULL)
#define ASK(c, out_rows, ...) endpoint_query(c, sql_format(&(c)->arena, __VA_ARGS__), out_rows)
/*
 * Runs DDL. The database's event triggers stay off as far as the role can turn them off. The others run under the usual
 * search path, so the statements must qualify their names.
 */
STATUS endpoint_define(Endpoint *c, const char *sql);
#define DEFINE(c, ...) endpoint_define(c, sql_format(&(c)->arena, __VA_ARGS__))
/*
 * Runs DDL that locks a table, as endpoint_define does but with a lock_timeout of 100 ms, so that applications do not
 * queue behind the lock request. Retries after a lock timeout until the address's `wait_s` has passed.
 */
STATUS endpoint_run_politely(Endpoint *c, const char *sql);
/* Statements that give the rest of the transaction the settings under which the database's own code usually runs. */
extern const char OWN_SETTINGS[];
/*
 * Returns whether the server has rejected the statement itself, so that a retry would fail again. Connection failures,
 * rollbacks, lock timeouts, lack of resources and other transient errors do not count.
 */
bool error_is_refusal(const Error *err);

/* Returns whether the value at `row` and `column` is the boolean true. */
static inline bool rows_true(const ClientRows *rows, size_t row, uint32_t column)
{
    return rows_text(rows, row, column)[0] == 't';
}
/* Returns the value at `row` and `column` as an integer. */
int64_t rows_number(const ClientRows *rows, size_t row, uint32_t column);
/* Sorts the rows by their first column, which must not be NULL. */
void rows_sort(ClientRows *io_rows);
/* Returns the values of the row whose first column is `key`, or NULL. The rows must be sorted by rows_sort. */
const char *const *rows_find(const ClientRows *rows, const char *key);

/* Returns whether `text` begins with `start`. */
static inline bool text_begins(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0;
}

/* ---- a run of the command ---- */

typedef struct MigrateOptions {
    const char *step, *from, *to, *link, *dump, *pg_dump, *jobs, *wait; /* NULL = not given */
    const char *json, *offline, *skip_refused, *way_back, *no_verify;
    OptionValues accept, copy_again;
} MigrateOptions;

typedef enum Stage {
    STAGE_NONE,
    STAGE_STARTING,
    STAGE_STARTED,
    STAGE_FINISHING,
    STAGE_FINISHED,
    STAGE_ABORTED,
    STAGE_RETURNING,
    STAGE_RETURNED
} Stage;

typedef struct Migration {
    const MigrateOptions *given;
    struct Report *report;
    unsigned n_jobs;
    Error err;
    Budget budget;
    Arena arena;
    Address from, to, link;
    Endpoint source, target;
    const char *pg_dump;   /* the program; NULL = not looked for yet */
    char dump_session[32]; /* its application_name */
    /* Of state_read: */
    Stage stage;
    const char *name, *back_name; /* of the publication, the slot and the subscription, for each direction */
    bool is_offline, has_way_back;
    bool is_back;        /* the target is the sender */
    ClientRows accepted; /* the objects that earlier steps have left out or accepted, sorted */
    /* Of delivered.c. All are sorted. */
    ClientRows delivered;    /* items of the record, and their details */
    ClientRows spared;       /* the labels of tables with accepted rows, and whether that holds for this step */
    ClientRows named;        /* the quoted names of the tables that --copy-again stands for */
    bool has_rehearsed_rows; /* the source has taken the rows of all tables that it is to copy */
} Migration;

/*
 * Builds the connection string, including the password, by which the other server reaches the database of `c`. The
 * address of --link is used if that option is given.
 */
STATUS link_address(Migration *m, const Endpoint *c, const char **out_text);

/* Returns the connection to the database that applications write to: the source, or on the way back the target. */
static inline Endpoint *sender_of(Migration *m)
{
    return m->is_back ? &m->target : &m->source;
}

/* Returns the connection to the database that receives changes: the target, or on the way back the source. */
static inline Endpoint *receiver_of(Migration *m)
{
    return m->is_back ? &m->source : &m->target;
}

/* Runs the step `check`, which tries the migration on a temporary server and reports the findings. */
STATUS migrate_check(Migration *m);
/*
 * Runs or resumes the step `start`: creates the target if necessary, copies schema, rows and sequences, and waits until
 * the receiver has caught up. A later run gives the receiver the sender's new and changed definitions.
 */
STATUS migrate_start(Migration *m);
/*
 * Runs the step `status`, which reports the stage and the state of replication. Fails if no migration has been started
 * or a finding is an error.
 */
STATUS migrate_status(Migration *m);
/*
 * Runs the step `verify`, which compares the definitions and data of both sides while the sender is in use. Before the
 * switchover it first copies and follows new tables. Fails if a finding is an error.
 */
STATUS migrate_verify(Migration *m);
/*
 * Runs or resumes the step `finish`: makes the target equal to the source and switches over to it. With --way-back it
 * also sets up replication from the target to the source.
 */
STATUS migrate_finish(Migration *m);
/*
 * Runs or resumes the step `back`: makes the source equal to the target, removes the reverse replication, and hands the
 * cron jobs back to the source.
 */
STATUS migrate_back(Migration *m);
/*
 * Runs the step `abort`, which removes the replication objects that the migration has created. If one side is gone, or
 * --to is not given, it cleans up the other.
 */
STATUS migrate_abort(Migration *m);

/* ---- report.c: all output; any thread may call these ---- */

typedef enum Severity { SEVERITY_ERROR, SEVERITY_WARNING, SEVERITY_NOTE } Severity;

/* It begins zeroed, but for `is_json`. */
typedef struct Report {
    bool is_json;
    struct OsThread *watcher;
    _Atomic unsigned n_errors;
    _Atomic int64_t units_done;
    struct {
        const char *name, *unit;
        int64_t total, begin_us;
    } activity;
} Report;

/* Starts the thread that shows progress, and that ends the process on a signal. */
STATUS report_watch(Report *r, Error *err);
/* Ends that thread, and prints the outcome. `failure` NULL: success. */
void report_end(Report *r, const char *step, const Error *failure);
/* Prints a finding, and counts it if it is an error. */
void report_finding(Report *r, Severity severity, const char *object, const char *problem, const char *advice);
/* Returns how many of the findings so far were errors. */
unsigned report_error_count(Report *r);
/* Prints a named text value. */
void report_text(Report *r, const char *name, const char *value);
/* Prints a named integer value. */
void report_number(Report *r, const char *name, int64_t value);
/* Names the work that begins, which has about `total` units. Both strings are static. */
void report_activity(Report *r, const char *activity, const char *unit, int64_t total);
/* Adds `units` to the progress of the current activity. */
void report_advance(Report *r, int64_t units);

/* ---- waits.c: a thread that names the sessions that a step waits for ---- */

typedef struct Waits {
    const Migration *migration;
    struct OsThread *thread;
    _Atomic bool is_ending;
} Waits;

/* Starts the thread that reports the sessions for which the step is waiting. */
STATUS waits_watch(Migration *m, Waits *io_waits);
/* Stops that reporting thread and waits for it to end. */
void waits_end(Waits *waits);
/* Describes the row `a` of pg_stat_activity. */
#define SESSION_TEXT                                                                                                   \
    "concat_ws(', ', 'role ' || a.usename, 'application ' || nullif(a.application_name, ''), a.state, 'transaction "   \
    "since ' || date_trunc('second', a.xact_start))"

/* ---- rules.c: what the source must be like ---- */

typedef enum Occasion {
    AT_CHECK = 1,
    AT_START = 2,
    AT_STATUS = 4,
    AT_COMPARISON = 8,
    AT_PAUSE = 16,
    AT_WAY_BACK = 32
} Occasion;

/* Gives findings on the source's settings and objects, and on the rights of the role. */
STATUS rules_apply(Migration *m, Occasion occasion);
/* Reports the findings of rules_apply, and fails if one of them is an error. */
STATUS rules_require(Migration *m, Occasion occasion);

/* ---- differences.c ---- */

/*
 * Warns of the objects that behave differently than in PostgreSQL. It is for `check`, whose temporary server already
 * has the schema.
 */
STATUS differences_warn(Migration *m);

/* ---- trial.c: a temporary RustDB in this process ---- */

typedef struct Trial {
    char folder[32]; /* of its socket, which only this user can reach; "" = none */
    struct Engine *engine;
    struct Server *server;
} Trial;

/*
 * Starts a temporary server that listens only on a private Unix socket, and sets *out_address to `database` on it. The
 * caller calls trial_stop and conninfo_done, also after a failure.
 */
STATUS trial_start(Migration *m, const char *database, Trial *io_trial, Address *out_address);
/* Stops the temporary server, as far as it was started, and removes the folder of its socket. */
void trial_stop(Trial *t);

/* ---- state.c ---- */

/*
 * Connects m->source, and chooses the PostgreSQL version that the target's sessions will emulate. Fails if the server
 * is RustDB or is older than VERSION_MIN.
 */
STATUS open_source(Migration *m);
/* Fails if the open source is newer than VERSION_MAX, unless --accept names its version. */
STATUS source_require_known(Migration *m);
/* Connects m->target, and checks that the server is RustDB. */
STATUS open_target(Migration *m);
/* Creates the target through another database of its server. */
STATUS create_target(Migration *m, bool copies_locale);
/* Returns whether the source is open and in SQL_ASCII, so that its texts need not be UTF-8. */
static inline bool source_has_any_bytes(const Migration *m)
{
    return m->source.client != NULL && m->source.encoding == ENC_SQL_ASCII;
}
/* Waits for the other step that changes the migration, or ends that step. */
STATUS state_lock(Migration *m, bool ends_other);
/*
 * Reads the migration's record from the target into `m`; without a record the stage is STAGE_NONE. Fails if the target
 * belongs to the migration of another source.
 */
STATUS state_read(Migration *m);
/* Opens both, locks, and reads the state of a migration whose start is complete. */
STATUS state_open_started(Migration *m);
/* Gives a new migration a random name, and records it at STAGE_STARTING in the target's schema rustdb_migrate. */
STATUS state_create(Migration *m);
/*
 * Advances the migration to the later `stage`, and commits that in the target. At STAGE_FINISHING it also records the
 * objects of --accept.
 */
STATUS state_store(Migration *m, Stage stage);
/* Returns the name under which a stage is stored and shown. */
const char *stage_name(Stage stage);

/* Loads m->accepted from the target: the objects that earlier steps have accepted or left out. */
STATUS accepted_read(Migration *m);
/* Returns whether `object` is named by --accept. */
bool is_accepted_now(const Migration *m, const char *object);
/* Returns whether `object` is named by --accept, or was accepted or left out by an earlier step. */
bool is_accepted(const Migration *m, const char *object);
/* Reports a finding as an error, or as a warning if the object is accepted. */
void report_difference(Migration *m, const char *object, const char *problem, const char *advice);

/* ---- script.c, dump.c, globals.c: the schema as entries ---- */

typedef enum Phase { PHASE_BEFORE_ROWS, PHASE_AFTER_ROWS, PHASE_CONSISTENT } Phase;

typedef struct Entry {
    const char *object; /* "TABLE public.t" */
    const char *sql;
    Phase phase;
    bool is_global; /* of globals.c */
} Entry;
typedef VEC(Entry) Script;

#define STEMMERS_OBJECT "EXTENSION stemmers_18"
/* Returns whether the server is PostgreSQL 18 or later, whose stemmers RustDB has in that extension. */
static inline bool is_postgres_18(const Endpoint *c)
{
    return c->client->version >= 18 && c->address->postgres_version == 0;
}

/*
 * Parses the SQL dump in `in` and appends its entries to the script. The statements in `ignored`, which is sorted, are
 * left out. The texts of the entries that these functions append are in the arenas of `m` and `c`.
 */
STATUS script_read(Migration *m, FILE *in, const ClientRows *ignored, Script *io_script);
/*
 * Returns where `words` first stand in a statement of pg_dump, outside of quotes, or NULL. pg_dump quotes every name
 * that has a capital letter.
 */
const char *find_keywords(Str sql, const char *words);
/* Appends the entries of the SQL dump at `path` to the script. */
STATUS script_of_file(Migration *m, const char *path, Script *io_script);
/* Runs pg_dump --schema-only on `address` and appends its entries, without the statements in `ignored`. */
STATUS script_of_pg_dump(Migration *m, const Address *address, const ClientRows *ignored, Script *io_script);
/* Appends the entries for the roles, the schema (from pg_dump) and the settings of the database of `c`. */
STATUS script_of_database(Migration *m, Endpoint *c, const ClientRows *ignored, Script *io_script);
/* Appends the entries for roles, role memberships, the database itself, and privileges on settings. */
STATUS globals_list_roles(Migration *m, Endpoint *c, Script *io_script);
/* Appends the source's tablespaces as `c` has them, and an entry for its database and each relation that is in one. */
STATUS globals_list_tablespaces(Migration *m, Endpoint *c, Script *io_script);
/*
 * Appends the entries for the settings of the database and its roles. For the source these include server-wide values,
 * and it warns of those that the session cannot see.
 */
STATUS globals_list_settings(Migration *m, Endpoint *c, Script *io_script);
/*
 * Copies the SCRAM passwords of the roles that the migration has created from the source to the target, and warns of
 * MD5 passwords. On the way back it only warns of passwords that differ. Does nothing if the source's pg_authid may not
 * be read.
 */
STATUS globals_copy_passwords(Migration *m);
/* Gives the receiver's user mappings the options of the sender's, which entries leave out (mappings.c). */
STATUS mappings_copy_options(Migration *m);
/* Hands the passwords to later runs of pg_dump. No other thread may exist yet. */
STATUS pg_dump_prepare(Migration *m);

/* ---- definitions.c, wording.c: the entries of both sides ---- */

/*
 * Appends the sender's entries that the receiver lacks and that are not accepted, in the order of their creation.
 * Only `start` and the way back create an object a second time. Other steps fail if a table has been renamed.
 */
STATUS definitions_missing(Migration *m, bool is_start, Script *io_script);
/* Gives a finding for each object that differs. Roles and settings have the severity `of_globals`. */
STATUS definitions_compare(Migration *m, Severity of_globals);
/*
 * Reports a finding for each definition that the temporary server of `check` has not kept after running the entries.
 * Sorts the script.
 */
STATUS definitions_check_kept(Migration *m, Script *io_script);
/* Gives a finding if `reworded`, which is RustDB's dump of the entry, lacks one of its clauses. */
STATUS wording_compare(Migration *m, const Entry *e, const char *reworded);
/* Warns if the target sorts texts or runs code otherwise than the source. */
STATUS target_compare(Migration *m);

/* ---- baseline.c, outdated.c, own_objects.c: schema changes of the sender ---- */

/* Records the sender's entries, so that later steps can tell what it has changed. */
STATUS baseline_store(Migration *m, const Endpoint *sender, const Script *sent);
/* Records the target's entries for the way back. */
STATUS baseline_begin_way_back(Migration *m);
/*
 * Drops the receiver's objects that the sender has changed or dropped, and all that depends on them (M12). Routines and
 * owners are changed in place if possible. Accepted objects stay as they are. Fails, and drops nothing, if the receiver
 * would lose what the sender cannot replace, or refuses a replacement (M13).
 */
STATUS outdated_drop(Migration *m);
/*
 * Creates those objects again that only the receiver had, and that outdated_drop has dropped. Warns of those that fail.
 */
STATUS outdated_restore_own(Migration *m);

/* ---- load.c ---- */

/* Replaces the stored entries that have not run. */
STATUS entries_store(Migration *m, const Script *script);
/*
 * Sets *out_sql to an entry's statements, wrapped in statements that suspend and restore the default privileges of the
 * session's role. A dump's grants assume that a new object has only the built-in privileges. The result must run in one
 * transaction.
 */
STATUS entry_without_default_rights(Endpoint *c, const char *object, const char *sql, const char **out_sql);
/*
 * Runs the stored entries that have not run. One that is refused is a finding, and with `leaves_out` is not tried
 * again.
 */
STATUS entries_run(Migration *m, Phase phase, bool leaves_out, unsigned *io_refused);

/* ---- tables.c ---- */

/*
 * A query for each object (classid, objid) that calls a function whose author is neither a superuser nor the current
 * role, also through an operator or the check of a domain (M8).
 */
#define PLAIN_CODE                                                                                                     \
    "WITH RECURSIVE uses (classid, objid, function) AS (SELECT 'pg_proc'::regclass::oid, p.oid, p.oid FROM pg_proc p"  \
    " JOIN pg_roles r ON r.oid = proowner JOIN pg_language l ON l.oid = prolang WHERE NOT rolsuper"                    \
    " AND rolname <> current_user AND lanname NOT IN ('c', 'internal') AND NOT prosecdef UNION SELECT d.classid, "     \
    "d.objid,"                                                                                                         \
    " function FROM uses u JOIN (SELECT classid, objid, refclassid, refobjid FROM pg_depend WHERE refclassid IN"       \
    " ('pg_proc'::regclass, 'pg_operator'::regclass, 'pg_type'::regclass) UNION ALL SELECT 'pg_type'::regclass, "      \
    "contypid,"                                                                                                        \
    " 'pg_constraint'::regclass, oid FROM pg_constraint WHERE contypid <> 0) d"                                        \
    " ON refclassid = u.classid AND refobjid = u.objid) TABLE uses"

typedef enum TableState {
    TABLE_CURRENT = 1,
    TABLE_NEW = 2,         /* it has not been copied */
    TABLE_ALTERED = 4,     /* since its copy, which may have changed rows without replicating them */
    TABLE_COPIED_LAST = 8, /* it is not followed; finish or back copies it */
    TABLE_JOBS = 16,       /* the same, but start copies it too: cron.job */
    TABLE_ABSENT = 32,     /* the receiver lacks it */
    TABLE_PRESENT = TABLE_ABSENT - 1,
} TableState;

typedef struct SourceTable {
    const char *name;           /* quoted */
    const char *label;          /* unquoted, as pg_dump names it; it need not be unique */
    const char *key;            /* unique, and the same on both sides */
    const char *version;        /* of its definition */
    const char *copied_version; /* in the target's record; NULL = none */
    const char *filter;         /* "", or the WHERE clause of an extension's table */
    const char *stored;         /* the columns that are not generated */
    const char *compared;       /* all columns, those of the key first */
    const char *sorts_members;  /* for each compared column, '1' if it holds jsonb, hstore or tsvector, else '0' */
    unsigned n_keys;
    int64_t rows; /* estimated */
    bool can_be_followed, is_followed, lacks_identity, is_of_extension;
    bool plan_runs_code; /* M8; `compared` then has no generated column */
    TableState state;    /* set by tables_to_move */
    bool differs;        /* set by a comparison of its rows */
    bool has_old_rows;   /* in the receiver; set by loss_admit_copies */
} SourceTable;

typedef struct Tables {
    SourceTable *v;
    size_t n;
} Tables;

/* Lists the tables that hold rows in the database of `c`, largest first. The list is in the arena of `c`. */
STATUS tables_list(Endpoint *c, const char *publication, Tables *out_tables);
/*
 * Lists the sender's tables whose TableState is in the mask `states`. A table that the receiver lacks is left out if it
 * is accepted or belongs to an extension.
 */
STATUS tables_to_move(Migration *m, unsigned states, Tables *out_tables);
/* Lists the tables that both sides have, and that are in one of `states`, or in m->named and copied by `start`. */
STATUS tables_due(Migration *m, unsigned states, Tables *out_tables);
/* Sorts the tables by their quoted names. */
void tables_sort(Tables *io_tables);
/* Returns the table with this quoted name, or NULL. The tables must be sorted by tables_sort. */
const SourceTable *tables_find(const Tables *sorted, const char *name);
/* Records that the receiver has the rows of this version of the table, unless the record has changed since the listing. */
STATUS table_confirm_version(Migration *m, const SourceTable *t);
/*
 * Sets m->named to the target's tables that hold the rows of those in --copy-again, and *out_array to the text of an
 * array of their names. Fails if a name is not that of a table with rows or partitions.
 */
STATUS tables_resolve_named(Migration *m, const char **out_array);
/* Returns the options of each COPY of rows. If both databases have the same single-byte encoding, the rows keep it. */
const char *table_copy_options(const Migration *m, Arena *arena);
/* Begins a COPY TO of t->stored or t->compared. */
STATUS table_read(const Migration *m, Endpoint *c, const SourceTable *t, const char *columns, bool is_sender);

/* ---- start.c, way_back.c, way_back_tables.c ---- */

/*
 * Creates the source's new objects in the target, and copies and follows the tables in one of `states`. Does nothing if
 * there is no such table and no earlier run was left unfinished.
 */
STATUS follow_tables(Migration *m, unsigned states);

/*
 * Has PostgreSQL log in to the target, as its subscription does or will, and fails with the remedy if it cannot. It
 * changes nothing.
 */
STATUS way_back_check_login(Migration *m);
/* Publishes the target's tables. The source's subscription is disabled, and has no slot yet. */
STATUS way_back_prepare(Migration *m);
/* Disables the target's subscription. All later changes of the target will go back. */
STATUS way_back_create_slot(Migration *m);
/* Starts replication from the target to the source: creates the slot if it is missing, and enables the subscription. */
STATUS way_back_open(Migration *m);
/* Drops the slot, subscription and publication of the way back, on those sides that are connected. */
STATUS way_back_remove(Migration *m);
/* Fails unless the migration is finished, and the slot of its way back exists. */
STATUS way_back_require(Migration *m);
/* Fails if PostgreSQL would run a plain role's function as a superuser when it stores rows. */
STATUS way_back_refuse_code(Migration *m);
/* Gives a finding for such code if the open way back applies changes as a superuser. */
STATUS way_back_report_code(Migration *m);
/* Makes the source apply changes as a superuser if a table's owner could not, and warns of rows that it cannot find. */
STATUS way_back_adapt_to_tables(Migration *m);
/* Ends the worker of the source's subscription. PostgreSQL starts another if the subscription is enabled. */
STATUS way_back_end_worker(Migration *m);
/* Records the versions of these tables of the target, whose rows the source has or is about to copy. */
STATUS way_back_note_versions(Migration *m, const Tables *tables);
/* Creates the objects that the source lacks, and has it copy and follow the target's new and altered tables. */
STATUS way_back_extend(Migration *m, bool is_start);
/* Waits up to limit_us until all that has been committed in the target by now is visible in the source. */
STATUS way_back_await(Migration *m, int64_t limit_us, bool *out_has_arrived);
/* Gives findings for the changes that have not gone back after a short wait, and for those that never will. */
STATUS way_back_report_backlog(Migration *m, Severity severity);

/* ---- publication.c ---- */

/*
 * Publishes the tables that can be followed. The publication's comment records the replica identities that this
 * changes.
 */
STATUS publication_create(Endpoint *c, const char *name, const Tables *tables);
/* Drops the slot and the publication of this name if they exist, and restores the replica identities. */
STATUS publication_remove(Endpoint *c, const char *name);
/*
 * Waits until the logical replication slot `name` is ready. If it does not exist, creates it if `may_create` is set,
 * and otherwise fails.
 */
STATUS ensure_slot(Endpoint *c, const char *name, bool may_create);
/*
 * Drops the replication slot if it exists, after terminating its user. Retries for up to `wait_s` while it is in use.
 */
STATUS drop_slot(Endpoint *c, const char *name);
/* Drops the subscription if it exists. The publisher, which may be gone, is not contacted, so the slot stays. */
STATUS drop_subscription(Endpoint *c, const char *name);
/*
 * Returns, as one array value, the statements that pg_dump writes for the replica identities that the publication has
 * changed, both before and after the change.
 */
STATUS publication_changed_statements(Endpoint *c, const char *name, ClientRows *out_array);

/* ---- follow.c: the subscription of the target ---- */

/*
 * Calls `work` in a transaction of the receiver while its subscription, in either direction, is disabled. The transaction
 * is rolled back unless `work` commits it.
 */
STATUS follow_suspend_for(Migration *m, Status (*work)(Migration *m, const void *argument), const void *argument);
/* Makes the subscription hold back the transactions that commit at `lsn` or later. NULL ends the pause. */
STATUS follow_pause(Migration *m, const char *lsn);
/*
 * Waits until the target has applied the source's changes up to `lsn`. Fails if the subscription keeps failing without
 * progress.
 */
STATUS follow_await(Migration *m, const char *lsn);
/* Waits until all that has been committed in the sender by now is visible in the receiver. */
STATUS follow_catch_up(Migration *m);

/* ---- writes.c ---- */

/* The state of the sender at one time. The caller initializes and frees `versions`. */
typedef struct Writes {
    char open[512];  /* a transaction that has written; "" = none */
    StrBuf versions; /* lines of a name, a tab and a version */
} Writes;

/* Waits until nothing has been written for a moment, and the receiver has caught up. */
STATUS writes_await_quiet(Migration *m, Writes *io_writes);
/* Fails with 55006 if rows, sequences, large objects, definitions or roles have changed since. */
STATUS writes_refuse_newer(Migration *m, Writes *io_writes);

/* ---- replica_triggers.c: triggers and rules with ENABLE ALWAYS or ENABLE REPLICA ---- */

/*
 * Changes the target's ENABLE ALWAYS and ENABLE REPLICA triggers and rules to plain ENABLE, so that replication does
 * not fire them, and records their modes. It can be repeated.
 */
STATUS replica_triggers_suspend(Migration *m);
/* Gives the target's suspended triggers and rules their recorded modes back. It can be repeated. */
STATUS replica_triggers_restore(Migration *m);
/* Returns, as one array value, the statements that a dump of the target lacks while triggers are suspended. */
STATUS replica_triggers_statements(Migration *m, ClientRows *out_array);
/* Fails if the sender has such a trigger that is not accepted, because the way back would fire it a second time. */
STATUS replica_triggers_refuse(Migration *m);

/* ---- jobs.c: work on many tables, under one snapshot ---- */

typedef struct Job {
    struct Jobs *all;
    Report *report;
    Endpoint sender, receiver;
    Error err;
    Status outcome;
    struct OsThread *thread;
} Job;

typedef struct Jobs {
    Migration *migration;
    const Tables *tables;
    Status (*work)(Job *job, SourceTable *t);
    const char *lsn; /* of the snapshot, if it has a position */
    Job *v;
    unsigned n;
    _Atomic size_t next;
    _Atomic int64_t rows_compared;
} Jobs;

/* Connects, and gives all jobs one snapshot of the sender. The caller closes them, also after a failure. */
STATUS jobs_open(Migration *m, const Tables *tables, bool with_position, Jobs *out_jobs);
/*
 * Calls `work` for the tables on one thread per job, and waits for all threads. `activity` names the work in the
 * progress display. Fails with the error of the first job that has failed.
 */
STATUS jobs_run(Jobs *jobs, const char *activity, Status (*work)(Job *job, SourceTable *t));
/* Closes the connections of all jobs. */
void jobs_close(Jobs *jobs);

/* ---- copy.c, sequences.c, cron.c, large_objects.c, verify.c ---- */

/* Replaces the rows of new or altered tables, and marks them as copied (M2). The subscription is disabled. */
STATUS copy_first(Migration *m, const Tables *tables);
/* Replaces the rows of tables that are not followed. */
STATUS copy_rest(Migration *m, unsigned states);
/* Replaces the source's rows of a table on the way back, within a transaction that the caller rolls back. */
STATUS copy_in_rehearsal(Migration *m, const SourceTable *t);
/* Gives a finding for each table with a row that the target refuses. The target keeps no rows. */
STATUS copy_on_trial(Migration *m);
/*
 * Refreshes the receiver's materialized views in the order of their creation. A view that is not populated in the
 * sender is refreshed WITH NO DATA.
 */
STATUS refresh_views(Migration *m);
/* Sets the receiver's sequences to the values that they have in the sender. An accepted value is never set back. */
STATUS sequences_copy(Migration *m);
/* Advances the receiver's sequences to the sender's values. It sets none back, since the receiver may be in use. */
STATUS sequences_advance(Migration *m);
/*
 * Compares the sequences of both sides and reports findings. A receiver that is behind is an error only with
 * `is_final`.
 */
STATUS sequences_compare(Migration *m, bool is_final);
/*
 * Restricts the table cron.job to the jobs of this database, and gives it the state TABLE_JOBS. Leaves other tables
 * alone.
 */
void cron_adapt_table(SourceTable *io_table);
extern const char CRON_COLUMNS_SENT[];
/* Activates the sender's active jobs in the receiver, and deactivates them in the sender (M9). It can be repeated. */
STATUS cron_hand_over(Migration *m);
/* Finds the large objects that differ, and copies them or gives a finding for each. */
STATUS large_objects_compare(Migration *m, bool copies);
/* Returns one row with the name "pg_largeobject" and a digest of all large objects of the sender. */
STATUS large_objects_version(Migration *m, ClientRows *out_rows);
/* Compares rows, large objects and sequences. With `is_final` the sender is quiet, and all has been copied. */
STATUS verify_data(Migration *m, bool is_final);
/* Fails with 22000 if a finding has been an error. */
STATUS verify_outcome(Migration *m);
/*
 * Returns the wording of a difference. `order` is negative for what only the source has, positive for what only the
 * target has, and 0 for what both have in different forms.
 */
const char *difference_text(int64_t order);

#endif
