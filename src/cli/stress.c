/*
 * cli/stress.c: `rustdb stress DIR`: random transactions checked by a model (txn/stress/stress.h), on the files of a real disk.
 *
 * Round after round: a new system, the workload on several threads, the verifier, a stop (clean or not), and the same contents again
 * after reopening.
 */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/map.h"
#include "cli/cli_int.h"
#include "os/signal.h"
#include "os/thread.h"
#include "txn/stress/stress.h"

enum { SHOW_EVERY_US = 200 * 1000 };
static const char marker[] = "rustdb.stress"; /* says that the files here are ours to delete */

static const char *dir, *seconds_text, *seed_text;
static const Option options[] = {
    {NULL, 0, "DIR", "an empty or missing directory; its files are deleted again", &dir, NULL, true},
    {"seconds", 0, "N", "how long (60); 0 = until Ctrl-C", &seconds_text, NULL, false},
    {"seed", 0, "N", "of the first round, to repeat one (by the clock)", &seed_text, NULL, false},
};
const Command stress_command = {
    .name = "stress",
    .summary = "Proves the storage engine on this machine's disk with random transactions.",
    .more = "Every read is compared with a model. The first difference ends the program with its seed and status 1.",
    .options = options,
    .n_options = ARRAY_LEN(options),
};

typedef struct Run {
    Budget budget;
    Vfs *vfs;
    Error err;
    ProgramLog log;
    uint64_t seed;
    uint64_t rounds, commits, rows;
    int64_t begin_us, shown_us;
} Run;

static void broken(void *arg, const char *text)
{
    const Run *r = arg;
    fflush(stdout);
    fprintf(stderr, "\nrustdb stress: seed %llu: %s\nThe files in \"%s\" are as they were found.\n",
            (unsigned long long)r->seed, text, dir);
    _Exit(EXIT_FAILED); /* other threads are in the middle of it */
}

/* ---- the directory ---- */

typedef struct Names {
    VEC(char *) v;
} Names;

static Status note_name(void *arg, const char *name)
{
    Names *names = arg;
    char *copy = strdup(name);
    return copy != NULL && VEC_PUSH(&names->v, copy) ? ST_OK : ST_OUT_OF_MEMORY;
}

static Status list(Run *r, const char *path, Names *out)
{
    *out = (Names){.v = {.budget = &r->budget}};
    return vfs_list(r->vfs, path, note_name, out, &r->err);
}

static void names_done(Names *names)
{
    for (size_t i = 0; i < names->v.n; i++) {
        free(names->v.v[i]);
    }
    VEC_DONE(&names->v);
}

/* Deletes the system's files; the marker only at the very end. */
static Status clean(Run *r, const char *path, bool all)
{
    Names names;
    Status st = list(r, path, &names);
    for (size_t i = 0; st == ST_OK && i < names.v.n; i++) {
        char full[512];
        const char *name = names.v.v[i];
        snprintf(full, sizeof full, "%s%s%s", path, path[0] != '\0' ? "/" : "", name);
        if (strcmp(full, "wal") == 0) {
            st = clean(r, full, all);
        } else if (all || strcmp(name, marker) != 0) {
            st = vfs_unlink(r->vfs, full, &r->err);
        }
    }
    names_done(&names);
    return st;
}

static Status take_directory(Run *r)
{
    Names names;
    File *f;
    bool ours = false;
    Status st = vfs_open_data_dir(&r->budget, dir, true, &r->err, &r->vfs);
    if (st != ST_OK) {
        return st;
    }
    st = vfs_exists(r->vfs, marker, &r->err, &ours);
    if (st == ST_OK) {
        st = list(r, "", &names);
        if (st == ST_OK && names.v.n > 0 && !ours) {
            st = err_set(&r->err, ST_FILE_EXISTS, "directory \"%s\" is not empty", dir);
        }
        names_done(&names);
    }
    if (st == ST_OK) {
        st = vfs_open(r->vfs, marker, FILE_CREATE, &r->err, &f);
    }
    if (st == ST_OK) {
        file_close(f);
    }
    return st;
}

/* ---- rounds ---- */

static void show(Run *r, bool last)
{
    int64_t now = os_monotonic_us();
    if (!last && now - r->shown_us < SHOW_EVERY_US) {
        return;
    }
    r->shown_us = now;
    printf("%s%llu rounds, %llu commits, %llu rows compared, %.0f s%s", isatty(STDOUT_FILENO) ? "\r" : "",
           (unsigned long long)r->rounds, (unsigned long long)r->commits, (unsigned long long)r->rows,
           (double)(now - r->begin_us) / 1e6, last || !isatty(STDOUT_FILENO) ? "\n" : "");
    fflush(stdout);
}

static Status look_again(Run *r, Stress *s, Log *log, bool clean_stop)
{
    uint64_t acknowledged = stress_acknowledged(s, UINT64_MAX);
    stress_close(s, clean_stop);
    Status st = stress_open(s, r->vfs, &r->budget, log, false, acknowledged);
    return st == ST_OK ? stress_verify(s) : st;
}

static Status round_of(Run *r)
{
    StressConfig config;
    StressStats stats;
    StressSink sink = {.arg = r, .fail = broken};
    stress_config(r->seed, &config);
    config.store.background = config.txn.background = true;
    config.store.direct_io = r->seed % 2 == 0;
    Stress *s = stress_new(&config, &sink);
    if (s == NULL) {
        return err_set(&r->err, ST_OUT_OF_MEMORY, NULL);
    }
    Status st = stress_open(s, r->vfs, &r->budget, &r->log.log, true, 0);
    if (st == ST_OK) {
        stress_run(s);
        st = stress_verify(s);
    }
    if (st == ST_OK) {
        st = look_again(r, s, &r->log.log, r->seed % 3 == 0);
    }
    stress_stats(s, &stats);
    if (stress_system(s) != NULL) {
        stress_close(s, true);
    }
    stress_free(s);
    r->rounds++;
    r->commits += stats.commits;
    r->rows += stats.rows_compared;
    return st != ST_OK ? err_set(&r->err, st, "seed %llu ended early", (unsigned long long)r->seed) : ST_OK;
}

static Status rounds(Run *r, uint64_t seconds)
{
    Status st = ST_OK;
    while (st == ST_OK && (seconds == 0 || os_monotonic_us() - r->begin_us < (int64_t)seconds * 1000000)) {
        OsSignal signal = os_signal_wait(0);
        if (signal == OS_SIGNAL_INTERRUPT || signal == OS_SIGNAL_TERMINATE) {
            break;
        }
        st = clean(r, "", false);
        if (st == ST_OK) {
            st = round_of(r);
        }
        r->seed++;
        show(r, false);
    }
    return st;
}

int stress_main(int argc, char **argv)
{
    static Run r;
    uint64_t seconds = 60;
    r.seed = (uint64_t)os_wall_us();
    OptionsResult result = options_parse(&stress_command, argc, argv);
    if (result != OPTIONS_OK) {
        return result == OPTIONS_HELP ? EXIT_WELL : EXIT_USAGE;
    }
    if (!option_number(&stress_command, "seconds", seconds_text, 0, 1000000000, &seconds) ||
        !option_number(&stress_command, "seed", seed_text, 0, UINT64_MAX, &r.seed)) {
        return EXIT_USAGE;
    }
    budget_init(&r.budget, "stress", NULL, 0, 0);
    program_log_init(&r.log, LOG_WARNING);
    r.begin_us = os_monotonic_us();
    Status st = take_directory(&r);
    if (st == ST_OK) {
        st = rounds(&r, seconds);
        show(&r, true);
    }
    if (st == ST_OK) {
        st = clean(&r, "", true);
    }
    if (r.vfs != NULL) {
        vfs_free(r.vfs);
    }
    return st == ST_OK ? EXIT_WELL : say_failed("stress", &r.err);
}
