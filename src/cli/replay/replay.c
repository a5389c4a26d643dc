/*
 * cli/replay/replay.c: `rustdb replay`: its command line, files and exit status.
 */
#include "cli/replay/replay.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/cli_int.h"
#include "client/query.h"
#include "os/process.h"
#include "os/thread.h"

enum { EXIT_DIFFERS = 1, EXIT_NOT_RUN = 2 };
enum {
    TIMEOUT_S_USUAL = 30,
    TIMEOUT_S_MAX = 24 * 3600,
    RATE_USUAL = 200,
    CLIENTS_MAX = 1024,
    SLOWER_USUAL = 2,
    ARENA_BYTES = 4096
};

static struct {
    const char *file, *from, *to, *allow_writes, *json, *html, *no_values, *clients, *database, *timeout, *rate,
        *fail_slower, *fail_errors;
} given;
static const Option options[] = {
    {NULL, 0, "FILE", "from rustdb record, or PostgreSQL's csvlog or jsonlog", &given.file, NULL, true},
    {"from", 0, "CONNECTION", "the database to compare with, as a URI or connection\nstring", &given.from, NULL, true},
    {"to", 0, "CONNECTION", "the database to try", &given.to, NULL, true},
    {"allow-writes", 0, NULL, "sends every statement, and not only queries; both\nservers must be scratch copies",
     &given.allow_writes, NULL, false},
    {"json", 0, NULL, "prints the report as JSON", &given.json, NULL, false},
    {"html", 0, "FILE", "also writes it as one page, with a plot", &given.html, NULL, false},
    {"no-values", 0, NULL, "leaves values and error messages out of the report", &given.no_values, NULL, false},
    {"clients", 0, "N", "runs N sessions at once, and compares throughput\ninstead of answers", &given.clients, NULL,
     false},
    {"database", 'd', "NAME", "takes only the sessions recorded in this database", &given.database, NULL, false},
    {"timeout", 0, "SECONDS", "cancels a request after this time (30)", &given.timeout, NULL, false},
    {"rate", 0, "N", "requests a second, 0 for no limit (200; with\n--allow-writes 0)", &given.rate, NULL, false},
    {"fail-slower", 0, "FACTOR", "exits with 1 if a shape is slower by this factor", &given.fail_slower, NULL, false},
    {"fail-errors", 0, NULL, "exits with 1 if most requests fail on both servers", &given.fail_errors, NULL, false},
};
const Command replay_command = {
    .name = "replay",
    .summary = "Runs recorded statements on two servers, and compares answers and times.",
    .more = "Exit status: 0 if the answers agree, 1 if one differs or newly fails, 2 if it could not run.",
    .options = options,
    .n_options = ARRAY_LEN(options),
};

typedef struct Files {
    FILE *input, *page;
    ImportSource source;
} Files;

static bool read_options(Replay *r)
{
    uint64_t n_clients = 0, timeout_s = TIMEOUT_S_USUAL;
    char *end = NULL;
    r->allows_writes = given.allow_writes != NULL;
    r->hides_values = given.no_values != NULL;
    r->rate = r->allows_writes ? 0 : RATE_USUAL;
    r->slower_factor = given.fail_slower != NULL ? strtod(given.fail_slower, &end) : SLOWER_USUAL;
    if (end != NULL && (*end != '\0' || !(r->slower_factor >= 1))) {
        (void)fprintf(stderr, "rustdb replay: --fail-slower takes a number of at least 1; see rustdb replay --help\n");
        return false;
    }
    const bool are_valid = option_number(&replay_command, "clients", given.clients, 1, CLIENTS_MAX, &n_clients) &&
                           option_number(&replay_command, "timeout", given.timeout, 1, TIMEOUT_S_MAX, &timeout_s) &&
                           option_number(&replay_command, "rate", given.rate, 0, SECOND_US, &r->rate);
    r->n_clients = (unsigned)n_clients;
    r->timeout_us = (int64_t)timeout_s * SECOND_US;
    return are_valid;
}

static Status file_error(Error *err, const char *verb, const char *path)
{
    return err_set(err, ST_IO_ERROR, "could not %s \"%s\": %s", verb, path, strerror(errno));
}

/* A file that is still being written is read up to the size that it had at the start. */
static Status read_input(void *file, uint64_t offset, char *out, size_t bytes, Error *err)
{
    errno = ENODATA;
    if ((ftello(file) != (off_t)offset && fseeko(file, (off_t)offset, SEEK_SET) != 0) ||
        fread(out, 1, bytes, file) != bytes) {
        return file_error(err, "read", given.file);
    }
    return ST_OK;
}

static Status open_input(Files *f, Error *err)
{
    struct stat input, page;
    if (stat(given.file, &input) != 0 || (S_ISREG(input.st_mode) && (f->input = fopen(given.file, "re")) == NULL)) {
        return file_error(err, "open", given.file);
    }
    if (f->input == NULL) {
        return err_set(err, ST_WRONG_OBJECT_TYPE, "\"%s\" is not a regular file", given.file);
    }
    if (given.html != NULL && stat(given.html, &page) == 0 && page.st_dev == input.st_dev &&
        page.st_ino == input.st_ino) {
        return err_set(err, ST_INVALID_PARAMETER_VALUE, "--html would overwrite the recording");
    }
    f->source = (ImportSource){"", (uint64_t)input.st_size, f->input, read_input};
    return ST_OK;
}

static Status open_page(Files *f, Error *err)
{
    const int fd = open(given.html, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    return fd >= 0 && (f->page = fdopen(fd, "w")) != NULL ? ST_OK : file_error(err, "create", given.html);
}

/* Fails if both addresses lead to one database, where each write would run twice. An advisory lock shows that. */
static Status check_distinct(Replay *r, Arena *arena)
{
    ClientRows rows = {0};
    uint64_t key;
    os_random_bytes(&key, sizeof key);
    const char *sql = arena_printf(arena, "SELECT pg_catalog.pg_try_advisory_lock(%" PRIu64 ")", key >> 1);
    for (unsigned side = 0; side < SIDES; side++) {
        TRY(client_query(r->servers[side].monitor, sql, arena, &r->err, &rows));
    }
    return rows_text(&rows, 0, 0)[0] == 't'
               ? ST_OK
               : err_set(&r->err, ST_INVALID_PARAMETER_VALUE,
                         "--allow-writes needs two copies, but --from and --to are one database");
}

static Status run_pass(Replay *r, const Files *f, Arena *arena, unsigned first_side, unsigned end_side)
{
    Error unreadable;
    Ctx cx;
    TrafficReader reader = {.cx = &cx, .source = &f->source, .database = given.database};
    err_clear(&unreadable);
    ctx_init(&cx, &unreadable, &r->budget, arena);
    r->first_side = first_side;
    r->end_side = end_side;
    const Status st = traffic_open(&reader) == ST_OK ? replay_traffic(r, &reader)
                                                     : err_set(&r->err, unreadable.status, "%s", unreadable.message);
    if (r->n_sessions == 0 && (st == ST_OK || reader.log != NULL)) {
        err_clear(&r->err);
        (void)err_set(&r->err, ST_INVALID_PARAMETER_VALUE, "\"%s\" has no statements%s", given.file,
                      given.database != NULL ? " of that database" : "");
        err_hint(&r->err, "Give a file of rustdb record, or a csvlog or jsonlog in English and UTF-8.");
    }
    traffic_close(&reader);
    return r->err.status;
}

static Status run(Replay *r, Files *f, Arena *arena)
{
    TRY(open_input(f, &r->err));
    TRY(replay_open_server(r, &r->servers[SIDE_FROM], given.from));
    TRY(replay_open_server(r, &r->servers[SIDE_TO], given.to));
    if (r->allows_writes) {
        TRY(check_distinct(r, arena));
    }
    if (given.html != NULL) {
        TRY(open_page(f, &r->err));
    }
    os_raise_descriptor_limit();
    replay_meter_open(r);
    r->started_wall_us = os_wall_us();
    if (r->n_clients == 0) {
        return run_pass(r, f, arena, SIDE_FROM, SIDES);
    }
    TRY(run_pass(r, f, arena, SIDE_FROM, SIDE_TO));
    return run_pass(r, f, arena, SIDE_TO, SIDES);
}

static void write_report(Replay *r, void (*put)(const Replay *, StrBuf *), FILE *file, const char *name)
{
    strbuf_reset(&r->scratch);
    put(r, &r->scratch);
    errno = ENOMEM;
    if (r->scratch.failed || fwrite(r->scratch.p, 1, r->scratch.len, file) != r->scratch.len || fflush(file) != 0) {
        (void)file_error(&r->err, "write", name);
    }
}

static int exit_status(const Replay *r)
{
    if (r->err.status != ST_OK) {
        (void)say_failed("replay", &r->err);
        return EXIT_NOT_RUN;
    }
    for (size_t i = 0; i < r->shapes.n; i++) {
        if (r->shapes.v[i]->worst_verdict > ANSWER_UNDECIDED ||
            (given.fail_slower != NULL && replay_is_slower(r, r->shapes.v[i]))) {
            return EXIT_DIFFERS;
        }
    }
    if (!r->has_compared) {
        fputs("rustdb replay: nothing was compared: each statement was left out, or has failed on both servers\n",
              stderr);
        return EXIT_DIFFERS;
    }
    return given.fail_errors != NULL && replay_mostly_fails(r) ? EXIT_DIFFERS : EXIT_WELL;
}

static void release(Replay *r, Files *f)
{
    for (ReplayServer *server = r->servers; server < r->servers + SIDES; server++) {
        client_close(server->monitor);
        conninfo_done(&server->info);
        if (server->processes.pid != 0) {
            VEC_DONE(&server->processes.children);
        }
    }
    (void)(f->input != NULL && fclose(f->input));
    (void)(f->page != NULL && fclose(f->page));
    replay_free_shapes(r);
    u64map_done(&r->names.map);
    strbuf_done(&r->scratch);
    budget_done(&r->budget);
}

int replay_main(int argc, char **argv)
{
    Replay r = {.servers = {{.option = "--from"}, {.option = "--to"}}, .shapes.budget = &r.budget};
    Files files = {0};
    Arena arena;
    const OptionsResult parsed = options_parse(&replay_command, argc, argv);
    if (parsed != OPTIONS_OK || !read_options(&r)) {
        return parsed == OPTIONS_HELP ? EXIT_WELL : EXIT_USAGE;
    }
    err_clear(&r.err);
    budget_init(&r.budget, "replay", NULL, 0, 0);
    arena_init(&arena, &r.budget, ARENA_BYTES);
    strbuf_init(&r.scratch, &r.budget);
    u64map_init(&r.names.map, &r.budget);
    u64map_init(&r.shape_by_id, &r.budget);
    if (run(&r, &files, &arena) == ST_OK || r.n_requests > 0) {
        replay_sort_shapes(&r);
        write_report(&r, given.json != NULL ? replay_report_json : replay_report_text, stdout, "standard output");
        if (files.page != NULL) {
            write_report(&r, replay_report_html, files.page, given.html);
        }
    }
    const int status = exit_status(&r);
    arena_done(&arena);
    release(&r, &files);
    return status;
}
