/*
 * cli/migrate/migrate.c: the command line of `rustdb migrate`.
 */
#include "cli/cli_int.h"
#include "cli/migrate/migrate.h"

enum { ARENA_BYTES = 64 * 1024, JOBS_USUAL = 4, WAIT_S_USUAL = 30, WAIT_S_MAX = 24 * 3600 };

static MigrateOptions given;
static const Option options[] = {
    {NULL, 0, "STEP", "check, start, status, verify, finish, back or abort", &given.step, NULL, true},
    {"from", 0, "SOURCE", "the database of PostgreSQL, as a URI or connection string", &given.from, NULL, false},
    {"to", 0, "TARGET", "the database of RustDB; start creates it if it is missing", &given.to, NULL, false},
    {"json", 0, NULL, "prints one JSON object for each line", &given.json, NULL, false},
    {"jobs", 'j', "N", "tables that are copied or compared at once (4)", &given.jobs, NULL, false},
    {"pg-dump", 0, "PROGRAM", "PostgreSQL's pg_dump, no older than 15 and the source\n(the first such on the PATH)",
     &given.pg_dump, NULL, false},
    {"wait", 0, "SECONDS", "the longest wait for a lock or a transaction (30)", &given.wait, NULL, false},
    {"accept", 0, "OBJECT", "an object, as a finding names it, that may differ or be\nleft out; can be repeated", NULL,
     &given.accept, false},
    {"copy-again", 0, "TABLE", "start: copies this table again; can be repeated", NULL, &given.copy_again, false},
    {"dump", 0, "FILE", "check: a schema as SQL, instead of --from", &given.dump, NULL, false},
    {"offline", 0, NULL, "check, start: copies once, and follows no changes", &given.offline, NULL, false},
    {"skip-refused", 0, NULL, "start: leaves out the objects that RustDB refuses", &given.skip_refused, NULL, false},
    {"link", 0, "ADDRESS",
     "start: how the target's server reaches the source (--from);\nfinish --way-back: the reverse (--to)", &given.link,
     NULL, false},
    {"way-back", 0, NULL, "finish: the source then follows the target", &given.way_back, NULL, false},
    {"no-verify", 0, NULL, "check: loads no rows; finish, back: compares none", &given.no_verify, NULL, false},
};
const Command migrate_command = {
    .name = "migrate",
    .summary = "Moves a database from PostgreSQL to RustDB while it is in use.",
    .more = "  check   lists what would be refused or would differ; it changes nothing, and needs no target\n"
            "  start   copies roles, settings, schema and rows, and returns once the target follows the source\n"
            "          run again, it follows the schema changes of the side that is in use\n"
            "  status  shows the lag, and the definitions that differ\n"
            "  verify  compares definitions, rights, settings and all rows, while applications write\n"
            "  finish  waits until the source is quiet, verifies, and ends the migration\n"
            "  back    after finish --way-back: does the same in the other direction, to return to PostgreSQL\n"
            "  abort   leaves the source as it was; without --to if the target is lost\n\n"
            "Each step can be interrupted and run again.",
    .options = options,
    .n_options = ARRAY_LEN(options),
};

typedef struct Step {
    const char *name;
    Status (*run)(Migration *m);
    const char *required, *allowed; /* names of options, each between spaces */
} Step;

static const Step steps[] = {
    {"check", migrate_check, "", " from dump json wait pg-dump accept offline no-verify "},
    {"start", migrate_start, " from to ", " json wait jobs pg-dump accept offline skip-refused link copy-again "},
    {"status", migrate_status, " from to ", " json wait pg-dump accept "},
    {"verify", migrate_verify, " from to ", " json wait jobs pg-dump accept "},
    {"finish", migrate_finish, " from to ", " json wait jobs pg-dump accept way-back link no-verify "},
    {"back", migrate_back, " from to ", " json wait jobs pg-dump accept no-verify "},
    {"abort", migrate_abort, " from ", " to json wait "},
};

static const Step *wrong(const char *problem, const char *what)
{
    (void)fprintf(stderr, "rustdb migrate: %s%s; see rustdb migrate --help\n", problem, what);
    return NULL;
}

static bool is_listed(const char *list, const char *name)
{
    char word[32];
    (void)snprintf(word, sizeof word, " %s ", name);
    return strstr(list, word) != NULL;
}

/* NULL: the reason has been printed. */
static const Step *choose_step(void)
{
    const Step *step = steps;
    while (strcmp(step->name, given.step) != 0) {
        if (++step == steps + ARRAY_LEN(steps)) {
            return wrong("the step must be ", options[0].help);
        }
    }
    for (const Option *o = options + 1; o < options + ARRAY_LEN(options); o++) {
        const bool is_given = o->values != NULL ? o->values->n > 0 : *o->out != NULL;
        if (!is_given && is_listed(step->required, o->name)) {
            return wrong("this step needs --", o->name);
        }
        if (is_given && !is_listed(step->required, o->name) && !is_listed(step->allowed, o->name)) {
            return wrong("this step does not take --", o->name);
        }
    }
    if ((given.from == NULL) == (given.dump == NULL)) {
        return wrong("this step needs either --from or ", "--dump");
    }
    const bool links = step->run == migrate_start ? given.offline == NULL : given.way_back != NULL;
    return given.link == NULL || links ? step : wrong("no server follows the other, so there is no use for ", "--link");
}

static Status run(Migration *m, const Step *step)
{
    TRY(given.to != NULL ? address_read("target", given.to, true, &m->arena, &m->err, &m->to) : ST_OK);
    TRY(given.link != NULL ? address_read("link", given.link, false, &m->arena, &m->err, &m->link) : ST_OK);
    if (given.from != NULL) {
        TRY(address_read("source", given.from, true, &m->arena, &m->err, &m->from));
        TRY(pg_dump_prepare(m));
    }
    TRY(report_watch(m->report, &m->err));
    Waits waits = {0};
    TRY(waits_watch(m, &waits));
    const Status st = step->run(m);
    waits_end(&waits);
    if (st != ST_OK && strcmp(m->err.sqlstate, "55P03") == 0) {
        err_hint(&m->err, "Run the step again when the other session has ended, or allow more time with --wait.");
    }
    return st;
}

int migrate_main(int argc, char **argv)
{
    Report report = {0};
    Migration m = {.given = &given, .report = &report};
    uint64_t n_jobs = JOBS_USUAL, wait_s = WAIT_S_USUAL;
    const OptionsResult parsed = options_parse(&migrate_command, argc, argv);
    const Step *step = parsed == OPTIONS_OK ? choose_step() : NULL;
    if (step == NULL || !option_number(&migrate_command, "jobs", given.jobs, 1, JOBS_MAX, &n_jobs) ||
        !option_number(&migrate_command, "wait", given.wait, 1, WAIT_S_MAX, &wait_s)) {
        return parsed == OPTIONS_HELP ? EXIT_WELL : EXIT_USAGE;
    }
    m.n_jobs = (unsigned)n_jobs;
    m.from.wait_s = m.to.wait_s = (int)wait_s;
    m.is_offline = given.offline != NULL;
    report.is_json = given.json != NULL;
    err_clear(&m.err);
    budget_init(&m.budget, "migrate", NULL, 0, 0);
    arena_init(&m.arena, &m.budget, ARENA_BYTES);
    const Status st = run(&m, step);
    endpoint_close(&m.source);
    endpoint_close(&m.target);
    report_end(&report, step->name, st != ST_OK ? &m.err : NULL);
    conninfo_done(&m.from.info);
    conninfo_done(&m.to.info);
    conninfo_done(&m.link.info);
    arena_done(&m.arena);
    budget_done(&m.budget);
    return st == ST_OK ? EXIT_WELL : EXIT_FAILED;
}
