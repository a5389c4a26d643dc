/*
 * cli/migrate/migrate.h: what the steps of `rustdb migrate` share. Private. The invariants are in README.md.
 *
 * Terms
 *   source, target  the database of PostgreSQL that moves, and that of RustDB
 *   entry           the statements that create one object, or give one setting
 *   followed table  one whose changes come through the subscription; `finish` copies the others
 *   finding         an object, what is wrong with it, and what to do
 */
#ifndef RDB_CLI_MIGRATE_MIGRATE_H
#define RDB_CLI_MIGRATE_MIGRATE_H

#include "base/map.h"
#include "base/try.h"
#include "client/query.h"

enum { JOBS_MAX = 64, POLL_US = 10 * 1000, VERSION_MIN = 15 };

/* ---- endpoint.c ---- */

/* Where a database is. Both texts are connection strings with only what the user has given. */
typedef struct Address {
    const char *role; /* "source" or "target" */
    ConnInfo info;
    const char *text, *text_without_password;
} Address;

/* It belongs to one thread at a time, and must not move. Zeroed, it can be closed. */
typedef struct Endpoint {
    const Address *address;
    Client *client;
    Error *err;
    Budget budget;
    Arena arena; /* of statements and results */
} Endpoint;

/* The caller calls conninfo_done(&out->info), also after a failure. */
STATUS address_read(const char *role, const char *text, bool environment, Arena *arena, Error *err, Address *out);
/* One of its texts, with more options for the server. NULL: no memory. */
const char *address_with_options(const Address *address, const char *text, const char *options, Arena *arena);

typedef struct EndpointKind {
    const char *database; /* NULL = that of the address */
    bool replicates, is_target;
} EndpointKind;
/* The caller closes it, also after a failure. */
STATUS endpoint_open(Endpoint *c, const Address *address, EndpointKind kind, Error *err);
void endpoint_close(Endpoint *c);
/* Adds the server's role to the error of a failure `st`, and returns `st`. */
STATUS endpoint_outcome(Endpoint *c, Status st);
STATUS endpoint_query(Endpoint *c, const char *sql, ClientRows *out_rows);
STATUS endpoint_copy(Endpoint *c, const char *sql); /* begins a COPY */
/* Both take the arguments of sql_format. */
#define RUN(c, ...) endpoint_query(c, sql_format(&(c)->arena, __VA_ARGS__), NULL)
#define ASK(c, out_rows, ...) endpoint_query(c, sql_format(&(c)->arena, __VA_ARGS__), out_rows)
/* Has the server refused the statement as such, so that it would do so again? */
bool error_is_refusal(const Error *err);

static inline bool rows_true(const ClientRows *rows, size_t row, uint32_t column)
{
    return rows_text(rows, row, column)[0] == 't';
}
int64_t rows_number(const ClientRows *rows, size_t row, uint32_t column);

/* ---- a run of the command ---- */

typedef struct MigrateOptions {
    const char *step, *from, *to, *link, *dump, *pg_dump, *jobs; /* NULL = not given */
    const char *json, *offline, *skip_refused, *way_back, *accept_ddl, *no_verify;
} MigrateOptions;

typedef enum Stage { STAGE_NONE, STAGE_STARTING, STAGE_STARTED, STAGE_FINISHING, STAGE_FINISHED, STAGE_ABORTED } Stage;

typedef struct Migration {
    const MigrateOptions *given;
    struct Report *report;
    unsigned n_jobs;
    Error err;
    Budget budget;
    Arena arena;
    Address from, to, link;
    Endpoint source, target;
    /* Of state_read: */
    Stage stage;
    const char *name; /* of the publication, the slot and the subscription */
    bool is_offline, has_way_back;
} Migration;

STATUS migrate_check(Migration *m);
STATUS migrate_start(Migration *m);
STATUS migrate_status(Migration *m);
STATUS migrate_verify(Migration *m);
STATUS migrate_finish(Migration *m);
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
void report_finding(Report *r, Severity severity, const char *object, const char *problem, const char *advice);
unsigned report_error_count(Report *r); /* of the findings so far */
void report_text(Report *r, const char *name, const char *value);
void report_number(Report *r, const char *name, int64_t value);
/* Names the work that begins, which has about `total` units. Both strings are static. */
void report_activity(Report *r, const char *activity, const char *unit, int64_t total);
void report_advance(Report *r, int64_t units);

/* ---- check.c ---- */

/* Gives findings on the source's settings, and on the rights of the role. */
STATUS check_source(Migration *m);

/* ---- state.c ---- */

/* Both check that the server is of the right kind. */
STATUS open_source(Migration *m);
STATUS open_target(Migration *m);
/* Creates the target with the source's locale, through another database of its server. */
STATUS create_target(Migration *m);
/* Waits for other steps that change the migration. */
STATUS state_lock(Migration *m);
/* Fails if the target is that of another source. */
STATUS state_read(Migration *m);
/* Opens both, and reads the state of a migration whose start is complete. */
STATUS state_open_started(Migration *m, bool locks);
STATUS state_create(Migration *m);
STATUS state_store(Migration *m, Stage stage);
const char *stage_name(Stage stage);

/* ---- script.c, globals.c, load.c: the schema ---- */

typedef enum Phase { PHASE_BEFORE_ROWS, PHASE_AFTER_ROWS, PHASE_CONSISTENT } Phase;

typedef struct Entry {
    const char *object; /* "TABLE public.t" */
    const char *sql;
    Phase phase;
} Entry;
typedef VEC(Entry) Script;

/* Roles, settings, and pg_dump's schema. The texts are in m->arena and m->source.arena. */
STATUS script_of_source(Migration *m, Script *io_script);
STATUS script_of_file(Migration *m, const char *path, Script *io_script);
bool text_ends(Str text, const char *end);
STATUS globals_list(Migration *m, Script *io_script);
/* Of the roles that the migration has created. */
STATUS globals_copy_passwords(Migration *m);

STATUS entries_store(Migration *m, const Script *script);
/* Runs the stored entries that have not run. One that is refused is a finding, and with `leaves_out` is not tried again. */
STATUS entries_run(Migration *m, Phase phase, bool leaves_out, unsigned *io_refused);
/* Gives a finding for each object of the source that is not as it was stored. */
STATUS entries_compare(Migration *m, Severity severity, unsigned *out_changed);

/* ---- tables.c ---- */

typedef struct SourceTable {
    const char *name;     /* quoted */
    const char *label;    /* unquoted, as pg_dump names it */
    const char *filter;   /* "", or the WHERE clause of an extension's table */
    const char *stored;   /* the columns that are not generated */
    const char *compared; /* all columns, those of the key first */
    unsigned n_keys;
    int64_t rows; /* estimated */
    bool can_be_followed, is_followed, lacks_identity, is_of_extension;
    bool is_copied_last; /* by finish; set by tables_to_move */
} SourceTable;

typedef struct Tables {
    SourceTable *v;
    size_t n;
} Tables;

/* The tables that hold rows in the database of `c`, largest first, in its arena. */
STATUS tables_list(Endpoint *c, const char *publication, Tables *out_tables);
/* Those of the source, without the ones whose definition was left out. */
STATUS tables_to_move(Migration *m, Tables *out_tables);
void tables_keep(Tables *io_tables, bool is_copied_last);
/* Removes those that a result of one column names. It sorts that result. */
void tables_remove(Tables *io_tables, ClientRows *names, bool are_labels);

/* ---- publication.c ---- */

/* Publishes the tables that can be followed. The publication's comment records the replica identities that this changes. */
STATUS publication_create(Migration *m, Endpoint *c, const char *name, const Tables *tables);
/* Drops the slot and the publication of this name if they exist, and restores the replica identities. */
STATUS publication_remove(Migration *m, Endpoint *c, const char *name);
STATUS ensure_slot(Endpoint *c, const char *name, bool may_create);

/* ---- follow.c: the subscription of the target ---- */

/* Transactions that commit at `lsn` or later wait; NULL: none does. */
STATUS follow_pause(Migration *m, const char *lsn);
STATUS follow_await(Migration *m, const char *lsn);
/* Waits until all that has been committed in the source by now is visible in the target. */
STATUS follow_catch_up(Migration *m);

/* ---- writes.c ---- */

/* The state of the source at one time. The caller initializes and frees `versions`. */
typedef struct Writes {
    bool has_open;   /* a transaction that has written */
    StrBuf versions; /* lines of a name, a tab and a version */
} Writes;

/* Waits until nothing has been written for a moment, and the target has caught up. */
STATUS writes_await_quiet(Migration *m, Writes *io_writes);
/* Fails with 55006 if rows, sequences, large objects, definitions or roles have changed since. */
STATUS writes_refuse_newer(Migration *m, Writes *io_writes);

/* ---- replica_triggers.c: triggers and rules with ENABLE ALWAYS or ENABLE REPLICA ---- */

/* Both are about the target, and can be repeated. */
STATUS replica_triggers_suspend(Migration *m);
STATUS replica_triggers_restore(Migration *m);
/* Gives a finding for each of the source, because the way back would fire it. */
STATUS replica_triggers_warn(Migration *m);

/* ---- jobs.c: work on many tables, under one snapshot ---- */

typedef struct Job {
    struct Jobs *all;
    Report *report;
    Endpoint source, target;
    Error err;
    Status outcome;
    struct OsThread *thread;
} Job;

typedef struct Jobs {
    Migration *migration;
    const Tables *tables;
    Status (*work)(Job *job, const SourceTable *t);
    const char *lsn; /* of the snapshot, if it has a position */
    Job *v;
    unsigned n;
    _Atomic size_t next;
    _Atomic int64_t rows_compared;
} Jobs;

/* Connects, and gives all jobs one snapshot of the source. The caller closes them, also after a failure. */
STATUS jobs_open(Migration *m, const Tables *tables, bool with_position, Jobs *out_jobs);
STATUS jobs_run(Jobs *jobs, const char *activity, Status (*work)(Job *job, const SourceTable *t));
void jobs_close(Jobs *jobs);

/* ---- copy.c, large_objects.c, verify.c ---- */

/* The first copy of those tables that have not been copied yet. */
STATUS copy_first(Migration *m);
/* Replaces the rows of the tables that the first copy leaves out. */
STATUS copy_rest(Migration *m);
STATUS copy_sequences(Migration *m);
STATUS refresh_views(Migration *m);
/* Finds the large objects that differ, and copies them or gives a finding for each. */
STATUS large_objects_compare(Migration *m, bool copies);
/* One row: a name, and a digest of all large objects of the source. */
STATUS large_objects_version(Migration *m, ClientRows *out_rows);
/* With `is_final` the source is quiet, and what finish has copied is compared too. Fails if anything differs. */
STATUS verify_all(Migration *m, bool is_final);
/* `order` is negative for what only the source has, and positive for what only the target has. */
const char *difference_text(int64_t order);

#endif
