/*
 * What the files of the simulator share; README.md tells what it does. All of a run happens under the deterministic scheduler, so
 * one thread runs at a time, and a World needs no locks.
 */
#ifndef RDB_TEST_SIMULATOR_H
#define RDB_TEST_SIMULATOR_H

#include "base/map.h"
#include "base/rng.h"
#include "cluster/node.h"
#include "os/sim/simdisk.h"
#include "peer/simnet.h"
#include "session/session.h"
#include "storage/entries/entry_log.h"

#define MS INT64_C(1000)
#define SECONDS (1000 * MS)

enum { MACHINES = 6, CLIENTS = 4, TENANT_CLIENTS = 2, ACCOUNTS = 8, SETTINGS_MAX = 16 };

typedef struct World World;

typedef enum Membership {
    UNUSED,
    WANTS_TOKEN,
    MEMBER,
    LEAVING, /* its removal was asked for, and may or may not happen */
    GONE,
} Membership;

/* A session on a machine's engine. */
typedef struct Visit {
    World *world;
    struct Machine *machine; /* NULL = none */
    struct Visit *next;
    Engine *engine;
    Session *session;
    _Atomic uint32_t intr;
    Ctx cx;
    Error err;
    const char *database; /* NULL = postgres */
    bool is_patient;      /* its session has no statement_timeout */
    const char *running;  /* the text of its statements; NULL = none */
    int64_t running_since_us;
    StrBuf rows; /* of the last statement: values with "|" after each */
} Visit;

typedef struct Machine {
    World *world;
    unsigned number; /* from 1; also that of the scheduler */
    char address[16];
    char token[1024];
    Membership membership;
    Log log;
    SimHost *host;
    SimDisk *disk;
    Vfs *vfs;
    ClusterNode *node; /* NULL = it is down */
    Engine *engine;    /* between the hooks `ready` and `closing` */
    Visit *visits;
    bool has_ended;
    bool is_doomed;       /* its disk has been cut or is about to be, so it may fail in any way */
    uint64_t id;          /* under which it last served */
    bool may_lose_its_id; /* a file of its log was destroyed */
    /* For the spies. */
    EntryLog *entry_log;
    EntryVote vote;
    uint64_t compared_index;
    uint64_t synced_index; /* the highest ever */
    U64Map commit_of_entry;
} Machine;

typedef enum Outcome { UNKNOWN, ACKNOWLEDGED, ROLLED_BACK } Outcome;
typedef VEC(Outcome) Outcomes; /* by the numbers of the commits */

/* One start of a replica of a further group. */
typedef struct Replica {
    Machine seat;    /* only what visits use: its number is that of the replica's machine */
    NodeHooks hooks; /* the node's own */
    struct Replica *next;
} Replica;

/* The database that moves. */
typedef struct Tenant {
    Replica *replicas;
    Outcomes notes, roles;
    unsigned n_moves;
    int64_t busy_until_us; /* its clients hardly pause before */
    int64_t grant_at_us;   /* when one of them creates a role; 0 = never */
} Tenant;

struct World {
    uint64_t seed;
    bool is_verbose;
    bool has_shards;            /* accounts and receipts are distributed, so each node leads a group */
    bool has_databases;         /* beside that, a database moves between the groups */
    const char *frequent_fault; /* a third of all faults; may be NULL */
    const SimDisk *first_disk;  /* a single server with the tables */
    const char *settings[2 * SETTINGS_MAX];
    uint32_t setting_count;
    Budget hardware, memory;
    Rng rng;
    SimNet *net;
    Machine machines[MACHINES];
    int64_t sync_us;

    VEC(Outcome) receipts; /* by their ids */
    uint64_t known_count;  /* some client has learned that there are at least so many */
    int64_t last_acknowledged;
    uint64_t acknowledged_count, read_count;
    uint64_t shape; /* the last number that an acknowledged DDL statement has put into the view `shape` */
    bool is_reshaping, are_clients_done;
    int64_t idle_until_us; /* the clients do nothing before */

    Tenant tenant;

    U64Map leader_of_term, term_of_committed, digest_of_entry;
    U64Map group_of_log; /* by the address of an EntryLog; 0 = home */
};

/* ---- run.c ---- */

/* Prints the violation, and ends the process with EXIT_VIOLATION. */
enum { EXIT_VIOLATION = 3 };
[[noreturn]] void violation(const World *w, const char *fmt, ...) PRINTF_LIKE(2, 3);
void note(const World *w, const char *fmt, ...) PRINTF_LIKE(2, 3); /* with --verbose */
void must(const World *w, Status st, const Error *err, const char *doing);
#define MUST_HAVE(allocated) ASSERT(allocated)

void world_add_databases(World *w); /* after world_init */
void world_init(World *w, uint64_t seed, const char *key_file);
void make_first_disk(void *world); /* under sched_run; sets first_disk */
void run_world(void *world);       /* likewise */
/* Heals everything, and waits until all members are up and the manager has no job. */
void settle(World *w);

static inline uint64_t draw(World *w, uint64_t bound)
{
    return rng_below(&w->rng, bound);
}

/* ---- machines.c ---- */

void machine_init(World *w, unsigned number);
void machine_start(Machine *m); /* nothing if it runs, or is no member */
typedef enum Ending { END_ORDERLY, END_KILL, END_POWER_CUT } Ending;
void machine_stop(Machine *m, Ending how);           /* nothing if it is down */
void machine_cut_power(Machine *m);                  /* the first half of END_POWER_CUT, which takes no time */
void machines_revive(World *w);                      /* reaps, and starts all members */
void machine_end_visits(Machine *m, Engine *engine); /* which is closing */
/* Frees the nodes that have ended by themselves, if they had a reason. */
void machines_reap(World *w);
Machine *machine_that_leads(World *w); /* one that believes so; NULL = none */

/* ---- clients.c ---- */

Status make_tables(Visit *v);
void visit_init(World *w, Visit *v);
void visit_done(Visit *v);
/* False if the machine has no engine. The calling thread is on that machine until visit_end. */
bool visit_begin(Visit *v, Machine *m);
bool visit_enter(Visit *v, Machine *m);     /* the same without a session */
void visit_adopt(Visit *v, Engine *engine); /* of a single server */
void visit_end(Visit *v);
/* Runs statements, and passes the gate as a reply does. */
Status visit_run(Visit *v, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* One text in a session of its own, after a linearizable read's confirmation. The rows stay in v->rows. */
bool visit_once(Visit *v, Machine *m, const char *fmt, ...) PRINTF_LIKE(3, 4);
void client_main(void *world);
bool write_receipt(Visit *v); /* true if it was acknowledged */
/* Compares the tables with what the clients were told, and leaves a digest of all rows in v->rows. */
Status check_contents(Visit *v);

/* ---- tenant.c ---- */

Status make_tenant(Visit *v);
/* Puts hooks in front of those of a further group's replica, so that clients can visit its engines. */
void tenant_watch_replica(World *w, NodeOptions *io_options);
void tenant_client_main(void *world);
void move_database(World *w);
void check_tenant(World *w);

/* ---- progress.c ---- */

/*
 * A majority can talk from now on. Within ten seconds, all statements that it runs now must end, and new ones must succeed.
 * `cut_off` is no part of that majority, and may be NULL.
 */
void expect_progress(World *w, const Machine *cut_off);

/* ---- faults.c ---- */

void inflict_fault(World *w);
void ask_for_tokens(World *w);
void run_at_leader(World *w, const char *text); /* it may fail */
void write_ballast(World *w);

/* ---- health.c: rows of faults.c ---- */

void hang_syncs(World *w);
void hang_reads(World *w);
void slow_leader(World *w);
void slow_all_disks(World *w);
void fill_follower(World *w);
void cut_link(World *w);
void long_reports(World *w);

/* ---- spies.c ---- */

void spies_watch(World *w); /* NULL stops them */

#endif
