/* What happens to the cluster: one row of FAULTS for each kind. Faults overlap, and last until a later one ends them. */
#include <inttypes.h>
#include <stdio.h>

#include "os/sim/sched_machine.h"
#include "os/thread.h"
#include "simulator.h"

static const char BALLAST[] = "DELETE FROM ballast WHERE id > 2;"
                              "INSERT INTO ballast SELECT i, repeat(i::text, 40000) FROM generate_series(1, 6) i";

static bool is_member(const Machine *m)
{
    return m->membership == MEMBER || m->membership == LEAVING;
}

static unsigned count_members(const World *w)
{
    unsigned count = 0;
    for (const Machine *m = w->machines; m < w->machines + MACHINES; m++) {
        count += m->membership == MEMBER;
    }
    return count;
}

static Machine *any_member(World *w)
{
    for (;;) {
        Machine *m = &w->machines[draw(w, MACHINES)];
        if (is_member(m)) {
            return m;
        }
    }
}

/* Every other fault hits the leader. */
static Machine *victim(World *w)
{
    Machine *leader = draw(w, 2) == 0 ? machine_that_leads(w) : NULL;
    return leader != NULL ? leader : any_member(w);
}

/* As often a few milliseconds as a few election timeouts. */
static int64_t draw_time_us(World *w)
{
    static const uint64_t scales_ms[] = {10, 100, 1000, 1500};
    return (int64_t)draw(w, scales_ms[draw(w, ARRAY_LEN(scales_ms))] * MS);
}

void run_at_leader(World *w, const char *text)
{
    Visit v;
    visit_init(w, &v);
    (void)visit_once(&v, machine_that_leads(w), "%s", text);
    visit_done(&v);
}

void write_ballast(World *w)
{
    run_at_leader(w, BALLAST);
}

/* ---- the network ---- */

static void isolate(World *w)
{
    Machine *m = victim(w);
    note(w, "m%u is isolated", m->number);
    simnet_isolate(m->host, true);
}

static void block_one_way(World *w)
{
    Machine *m = victim(w);
    const bool is_deaf = draw(w, 2) == 0;
    for (Machine *other = w->machines; other < w->machines + MACHINES; other++) {
        if (other != m && is_member(other) && draw(w, 3) != 0) {
            note(w, "m%u %s m%u", m->number, is_deaf ? "does not hear" : "does not reach", other->number);
            simnet_block(is_deaf ? other->host : m->host, is_deaf ? m->host : other->host, true);
        }
    }
}

static void reset_connections(World *w)
{
    Machine *a = victim(w), *b = any_member(w);
    note(w, "connections between m%u and m%u are reset", a->number, b->number);
    simnet_reset(a->host, b->host);
}

/* Healing does not bring these connections back. */
static void silence_connections(World *w)
{
    Machine *a = victim(w), *b = any_member(w);
    const uint64_t directions = 1 + draw(w, 3);
    for (unsigned i = 0; i < 2; i++) {
        const Machine *from = i == 0 ? a : b, *to = i == 0 ? b : a;
        if ((directions >> i & 1) != 0) {
            note(w, "the open connections lose what m%u sends to m%u", from->number, to->number);
            simnet_silence(from->host, to->host);
        }
    }
}

/* While it runs, or as a container does that is started again elsewhere. */
static void change_address(World *w)
{
    Machine *m = victim(w);
    note(w, "m%u gets another address", m->number);
    simnet_move(m->host, draw_time_us(w));
    if (draw(w, 2) == 0) {
        machine_stop(m, END_POWER_CUT);
        machine_start(m);
    }
}

static void spoil_weather(World *w)
{
    SimWeather weather = {.delay_us_min = 100};
    weather.delay_us_max = 100 + (int64_t)draw(w, 50 * MS);
    weather.loss_one_in = 10 + (unsigned)draw(w, 100);
    weather.reset_one_in = 30 + (unsigned)draw(w, 300);
    note(w, "the network loses, delays and resets");
    simnet_set_weather(w->net, &weather);
}

static void heal_network(World *w)
{
    note(w, "the network heals");
    simnet_heal(w->net);
}

/* ---- machines ---- */

static void start_all(World *w)
{
    const uint64_t first = draw(w, MACHINES);
    for (uint64_t i = 0; i < MACHINES; i++) {
        Machine *m = &w->machines[(first + i) % MACHINES];
        if (m->node == NULL && is_member(m)) {
            machine_start(m);
            os_sleep_us(draw_time_us(w));
        }
    }
}

/* The end comes at one of its next I/Os, so it falls into what the machine is writing. */
static void crash(World *w, Machine *m, uint64_t io_count)
{
    if (m->node != NULL) {
        m->is_doomed = true;
        simdisk_cut_at(m->disk, 1 + draw(w, io_count));
        for (unsigned i = 0; i < 300 && !simdisk_is_cut(m->disk); i++) {
            os_sleep_us(1 * MS);
        }
        machine_stop(m, draw(w, 3) == 0 ? END_KILL : END_POWER_CUT);
    }
}

static void crash_one(World *w)
{
    Machine *m = victim(w);
    crash(w, m, 10);
    if (draw(w, 2) == 0) {
        os_sleep_us(draw_time_us(w));
        machine_start(m);
    }
}

/* In the middle of joining, copying, installing a copy or recovery. */
static void crash_while_starting(World *w, Machine *m)
{
    for (uint64_t rounds = draw(w, 3); rounds-- > 0;) {
        machine_start(m);
        os_sleep_us(draw(w, 2) == 0 ? 0 : (int64_t)draw(w, 100 * MS));
        crash(w, draw(w, 4) == 0 ? victim(w) : m, 100);
    }
    machine_start(m);
}

static void restart_one(World *w)
{
    Machine *m = victim(w);
    machine_stop(m, END_ORDERLY);
    crash_while_starting(w, m);
}

/* Just after an acknowledgement, when the commit is on the fewest disks. */
static void black_out(World *w)
{
    const uint64_t before = w->acknowledged_count;
    for (unsigned i = 0; i < 2000 && w->acknowledged_count == before; i++) {
        os_sleep_us(MS / 4);
    }
    for (Machine *m = w->machines; m < w->machines + MACHINES; m++) {
        machine_cut_power(m);
    }
    for (Machine *m = w->machines; m < w->machines + MACHINES; m++) {
        machine_stop(m, END_POWER_CUT);
    }
    start_all(w);
}

static void pause_one(World *w)
{
    const Machine *m = victim(w);
    const int64_t us = draw_time_us(w) * 2;
    note(w, "m%u pauses for %" PRId64 " ms", m->number, us / MS);
    sched_pause_machine(m->number, us);
}

static void jump_clock(World *w)
{
    const Machine *m = victim(w);
    const int64_t seconds = (int64_t)draw(w, 200000) - 100000;
    note(w, "the clock of m%u is off by %" PRId64 " s", m->number, seconds);
    sched_shift_wall_clock(m->number, seconds * SECONDS);
}

static void slow_disk(World *w)
{
    const Machine *m = victim(w);
    note(w, "the disk of m%u is slow", m->number);
    simdisk_set_latency(m->disk, 0, 100, (int64_t)draw(w, 60 * MS));
}

static void fill_disk(World *w)
{
    const Machine *m = victim(w);
    note(w, "the disk of m%u is full", m->number);
    simdisk_set_capacity(m->disk, simdisk_used_bytes(m->disk) + 1);
    write_ballast(w);
    os_sleep_us(draw_time_us(w));
    simdisk_set_capacity(m->disk, 0);
}

/* ---- the operator ---- */

/* Checkpoints recycle the log, and a node that is away must then copy the data again. */
static void outrun_one(World *w)
{
    Machine *m = any_member(w);
    machine_stop(m, END_POWER_CUT);
    os_sleep_us(draw_time_us(w));
    for (unsigned i = 0; i < 2; i++) {
        write_ballast(w);
        run_at_leader(w, "CHECKPOINT");
    }
    if (draw(w, 2) == 0) {
        crash(w, victim(w), 10); /* now the majority needs the copy */
    }
    crash_while_starting(w, m);
}

void ask_for_tokens(World *w)
{
    Visit v;
    visit_init(w, &v);
    for (Machine *m = w->machines; m < w->machines + MACHINES; m++) {
        if (m->membership == WANTS_TOKEN &&
            visit_once(&v, machine_that_leads(w), "SELECT rustdb_add_node('%s', '30 days')", m->address)) {
            (void)snprintf(m->token, sizeof m->token, "%.*s", (int)v.rows.len - 1, v.rows.p);
            m->membership = MEMBER;
        }
    }
    visit_done(&v);
}

static void add_node(World *w)
{
    for (Machine *m = w->machines; m < w->machines + MACHINES; m++) {
        if (m->membership == UNUSED || m->membership == WANTS_TOKEN) {
            m->membership = WANTS_TOKEN;
            ask_for_tokens(w);
            crash_while_starting(w, m);
            return;
        }
    }
}

static void call_on(World *w, const char *function, const Machine *m)
{
    char text[64];
    (void)snprintf(text, sizeof text, "SELECT %s(%" PRIu64 ")", function, m->id);
    run_at_leader(w, text);
}

static void switch_over(World *w)
{
    call_on(w, "rustdb_switchover", any_member(w));
}

static void move_shard(World *w)
{
    char text[256];
    (void)snprintf(text, sizeof text,
                   "SELECT rustdb_move_shard(shard, group_id) FROM (SELECT a.shard, b.group_id"
                   " FROM rustdb_shards a JOIN rustdb_shards b ON a.group_id <> b.group_id"
                   " ORDER BY 1, 2 OFFSET %d LIMIT 1) chosen",
                   (int)draw(w, 40));
    if (w->has_shards) {
        run_at_leader(w, text);
    }
}

/* The next fault meets groups that rest. */
static void send_clients_away(World *w)
{
    note(w, "the clients are away");
    w->idle_until_us = os_monotonic_us() + 4 * SECONDS;
    os_sleep_us(2 * SECONDS);
}

/* These two wait for a whole cluster: together, or on top of each other, they can rightly cost it its majority for good. */
static void remove_node(World *w)
{
    settle(w);
    if (count_members(w) >= 3) {
        Machine *m = victim(w);
        m->membership = LEAVING;
        if (draw(w, 4) == 0) {
            machine_stop(m, END_POWER_CUT);
        }
        call_on(w, "rustdb_remove_node", m);
    }
}

static void destroy_vote(World *w)
{
    settle(w);
    if (count_members(w) >= 3) {
        Machine *m = victim(w);
        machine_stop(m, END_POWER_CUT);
        note(w, "both copies of the vote of m%u are damaged", m->number);
        must(w, simdisk_corrupt(m->disk, ENTRY_STATE_FILE, 0, 32768, NULL), NULL, "damaging a file");
        m->may_lose_its_id = true;
        m->vote = (EntryVote){0};
        if (draw(w, 2) == 0) {
            note(w, "m%u starts on a full disk", m->number);
            simdisk_set_capacity(m->disk, simdisk_used_bytes(m->disk) + 1);
            machine_start(m);
            os_sleep_us(draw_time_us(w));
            simdisk_set_capacity(m->disk, 0);
            return;
        }
        crash_while_starting(w, m);
    }
}

/* ---- lasting faults of one node of a whole cluster, which the others must get over ---- */

static void lose_one_direction(World *w)
{
    settle(w);
    if (count_members(w) >= 3) {
        const Machine *m = victim(w);
        const bool is_deaf = draw(w, 2) == 0;
        note(w, "m%u %s nobody", m->number, is_deaf ? "hears" : "reaches");
        for (const Machine *other = w->machines; other < w->machines + MACHINES; other++) {
            simnet_block(is_deaf ? other->host : m->host, is_deaf ? m->host : other->host, true);
        }
        expect_progress(w, m);
    }
}

static void stall_disk(World *w)
{
    settle(w);
    if (count_members(w) >= 3) {
        const Machine *m = victim(w);
        const int64_t sync_us = (int64_t)draw(w, 150 * MS);
        note(w, "a sync of m%u takes %" PRId64 " ms", m->number, sync_us / MS);
        w->idle_until_us = 0;
        simdisk_set_latency(m->disk, 0, 100, sync_us);
        expect_progress(w, NULL);
        simdisk_set_latency(m->disk, 0, 20, w->sync_us);
        w->idle_until_us = os_monotonic_us() + sync_us;
        os_sleep_us(sync_us); /* for the syncs that have begun */
    }
}

#define NAMED(function) (#function), (function)

static const struct {
    const char *name;
    void (*inflict)(World *w);
    unsigned weight;
} FAULTS[] = {
    {NAMED(isolate), 4},           {NAMED(block_one_way), 3},
    {NAMED(reset_connections), 1}, {NAMED(spoil_weather), 2},
    {NAMED(heal_network), 6},      {NAMED(start_all), 6},
    {NAMED(crash_one), 5},         {NAMED(restart_one), 2},
    {NAMED(black_out), 2},         {NAMED(pause_one), 3},
    {NAMED(jump_clock), 1},        {NAMED(slow_disk), 2},
    {NAMED(outrun_one), 2},        {NAMED(add_node), 2},
    {NAMED(switch_over), 3},       {NAMED(remove_node), 1},
    {NAMED(destroy_vote), 1},      {NAMED(settle), 2},
    {NAMED(fill_disk), 2},         {NAMED(move_shard), 3},
    {NAMED(send_clients_away), 2}, {NAMED(silence_connections), 4},
    {NAMED(change_address), 2},    {NAMED(lose_one_direction), 2},
    {NAMED(stall_disk), 1},        {NAMED(hang_syncs), 1},
    {NAMED(hang_reads), 1},        {NAMED(slow_leader), 1},
    {NAMED(slow_all_disks), 1},    {NAMED(fill_follower), 1},
    {NAMED(cut_link), 1},          {NAMED(long_reports), 1},
};

static size_t draw_fault(World *w)
{
    unsigned total = 0;
    size_t i = 0;
    for (size_t k = 0; k < ARRAY_LEN(FAULTS); k++) {
        total += FAULTS[k].weight;
    }
    for (uint64_t lot = draw(w, total); lot >= FAULTS[i].weight; i++) {
        lot -= FAULTS[i].weight;
    }
    return i;
}

static size_t find_fault(const World *w, const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(FAULTS); i++) {
        if (strcmp(FAULTS[i].name, name) == 0) {
            return i;
        }
    }
    violation(w, "there is no fault %s", name);
}

void inflict_fault(World *w)
{
    const size_t i = w->frequent_fault != NULL && draw(w, 3) == 0 ? find_fault(w, w->frequent_fault) : draw_fault(w);
    machines_reap(w);
    if (w->has_databases && draw(w, 2) == 0) { /* The fault then meets the move in some step. */
        move_database(w);
        os_sleep_us((int64_t)draw(w, 2500) * MS);
    }
    FAULTS[i].inflict(w);
    os_sleep_us(draw_time_us(w));
}
