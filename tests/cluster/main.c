/*
 * The simulator's program. Each run is a child process, so a failed assertion names its seed, and the next run starts clean. The
 * parent never loads the Raft plug-in: Go's runtime does not survive a fork.
 */
#include <getopt.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/testing/planted.h"
#include "os/sim/sched.h"
#include "os/thread.h"
#include "simulator.h"

enum { RUN_SECONDS_MAX = 500, ENCRYPTED_ONE_IN = 4, EXIT_USAGE = 2 };

static const char USAGE[] = "usage: cluster_simulator [--seed FIRST] [--runs N] [--seconds S] [--shards | --databases]"
                            " [--fault NAME] [--plant NAME] [--verbose]\n";

typedef struct Options {
    uint64_t seed, runs;
    int64_t seconds; /* no run begins after that long; 0 = no limit */
    const char *plant, *fault;
    bool has_shards, has_databases, is_verbose;
} Options;

/* What a child leaves for its parent. */
typedef struct Result {
    SchedStats stats;
    uint64_t commits, reads, terms;
} Result;

typedef struct Simulator {
    Options options;
    char key_file[64];
    World first[2]; /* their disks: clear, and encrypted */
    Result *result; /* shared with the children */
    int64_t begun_us;
} Simulator;

static void run_in_child(Simulator *s, uint64_t seed)
{
    const bool is_encrypted = seed % ENCRYPTED_ONE_IN == 0;
    World w;
    alarm(RUN_SECONDS_MAX);
    world_init(&w, seed, is_encrypted ? s->key_file : NULL);
    w.first_disk = s->first[is_encrypted].first_disk;
    w.has_shards = s->options.has_shards;
    if (s->options.has_databases) {
        world_add_databases(&w);
    }
    w.frequent_fault = s->options.fault;
    w.is_verbose = s->options.is_verbose;
    const unsigned switch_one_in = draw(&w, 2) == 0 ? 10 : 100;
    must(&w, sched_run(seed, switch_one_in, run_world, &w, NULL, &s->result->stats), NULL, "starting the scheduler");
    s->result->commits = w.acknowledged_count;
    s->result->reads = w.read_count;
    s->result->terms = w.leader_of_term.count;
    _exit(EXIT_SUCCESS);
}

static bool passes(Simulator *s, uint64_t seed)
{
    int status = 0;
    (void)fflush(stdout);
    const pid_t child = fork();
    if (child == 0) {
        run_in_child(s, seed);
    }
    ASSERT(child > 0 && waitpid(child, &status, 0) == child);
    if (WIFSIGNALED(status)) {
        printf("# seed %" PRIu64 ": ended by signal %d\n", seed, WTERMSIG(status));
    }
    return status == 0;
}

static bool has_time(const Simulator *s)
{
    return s->options.seconds == 0 || os_monotonic_us() - s->begun_us < s->options.seconds * SECONDS;
}

static bool find_plant(Simulator *s)
{
    const Options *o = &s->options;
    ASSERT(setenv("RDB_PLANT", o->plant, 1) == 0);
    if (!PLANTED(o->plant)) {
        printf("1..1\nnot ok 1 - this build has no slow checks, and so no planted bugs\n");
        return false;
    }
    uint64_t seed = o->seed;
    bool is_found = false;
    for (; !is_found && seed < o->seed + o->runs && has_time(s); seed++) {
        is_found = !passes(s, seed);
    }
    ASSERT(unsetenv("RDB_PLANT") == 0);
    is_found = is_found && passes(s, seed - 1); /* the failure is the plant's */
    printf("1..1\n%s 1 - the planted bug %s is found, in %" PRIu64 " runs\n", is_found ? "ok" : "not ok", o->plant,
           seed - o->seed);
    return is_found;
}

static bool replays(Simulator *s)
{
    const uint64_t hash = s->result->stats.hash;
    return s->options.is_verbose || (passes(s, s->options.seed) && s->result->stats.hash == hash);
}

static bool run_all(Simulator *s)
{
    const Options *o = &s->options;
    Result sum = {0};
    uint64_t runs = 0, failures = 0;
    bool does_replay = true;
    for (; runs < o->runs && (runs == 0 || has_time(s)); runs++) {
        if (!passes(s, o->seed + runs)) {
            printf("# to see it: cluster_simulator --seed %" PRIu64 "%s%s%s --verbose\n", o->seed + runs,
                   o->has_databases ? " --databases"
                   : o->has_shards  ? " --shards"
                                    : "",
                   o->fault != NULL ? " --fault " : "", o->fault != NULL ? o->fault : "");
            failures++;
            continue;
        }
        sum.commits += s->result->commits;
        sum.reads += s->result->reads;
        sum.terms += s->result->terms;
        sum.stats.virtual_us += s->result->stats.virtual_us;
        does_replay = runs > 0 ? does_replay : replays(s);
    }
    printf("# %" PRIu64 " runs from seed %" PRIu64 ": %" PRId64 " simulated seconds, %" PRIu64 " leaders, %" PRIu64
           " commits, %" PRIu64 " reads; %" PRIu64 " failed\n",
           runs, o->seed, sum.stats.virtual_us / SECONDS, sum.terms, sum.commits, sum.reads, failures);
    printf("1..2\n%s 1 - no run has a violation\n%s 2 - a seed replays\n", failures == 0 ? "ok" : "not ok",
           does_replay ? "ok" : "not ok");
    return failures == 0 && does_replay;
}

static bool parse_options(int argc, char **argv, Options *o)
{
    static const struct option known[] = {
        {"seed", required_argument, NULL, 's'},
        {"runs", required_argument, NULL, 'r'},
        {"seconds", required_argument, NULL, 't'},
        {"plant", required_argument, NULL, 'p'},
        {"fault", required_argument, NULL, 'f'},
        {"verbose", no_argument, NULL, 'v'},
        {"shards", no_argument, NULL, 'g'},
        {"databases", no_argument, NULL, 'd'},
        {0},
    };
    *o = (Options){.seed = 1, .runs = 1};
    for (int c; (c = getopt_long(argc, argv, "", known, NULL)) != -1;) {
        switch (c) {
        case 's': o->seed = strtoull(optarg, NULL, 10); break;
        case 'r': o->runs = strtoull(optarg, NULL, 10); break;
        case 't': o->seconds = strtoll(optarg, NULL, 10); break;
        case 'p': o->plant = optarg; break;
        case 'f': o->fault = optarg; break;
        case 'g': o->has_shards = true; break;
        case 'd': o->has_databases = true; break;
        case 'v': o->is_verbose = true; break;
        default: return false;
        }
    }
    return optind == argc && o->runs > 0;
}

/* The file has no name, so nothing is left behind. */
static void make_key_file(Simulator *s)
{
    static const char key[] = "00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff\n";
    const int fd = memfd_create("master.key", 0);
    ASSERT(fd >= 0 && fchmod(fd, 0600) == 0 && write(fd, key, strlen(key)) == (ssize_t)strlen(key));
    (void)snprintf(s->key_file, sizeof s->key_file, "/proc/self/fd/%d", fd);
}

int main(int argc, char **argv)
{
    static Simulator s;
    if (!parse_options(argc, argv, &s.options)) {
        (void)fputs(USAGE, stderr);
        return EXIT_USAGE;
    }
    s.begun_us = os_monotonic_us();
    s.result = mmap(NULL, sizeof *s.result, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    ASSERT(s.result != MAP_FAILED);
    make_key_file(&s);
    for (size_t i = 0; i < ARRAY_LEN(s.first); i++) {
        world_init(&s.first[i], 0, i == 1 ? s.key_file : NULL);
        s.first[i].has_shards = s.options.has_shards;
        if (s.options.has_databases) {
            world_add_databases(&s.first[i]);
        }
        must(&s.first[i], sched_run(0, 100, make_first_disk, &s.first[i], NULL, NULL), NULL, "starting the scheduler");
    }
    return (s.options.plant != NULL ? find_plant(&s) : run_all(&s)) ? EXIT_SUCCESS : EXIT_FAILURE;
}
