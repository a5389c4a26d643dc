/*
 * distributed/balancer/plan.c: see plan.h.
 *
 * A leveling move takes a weight w from a group to one that is lighter by more than w. That lowers the sum of the squares
 * of the groups' weights, so with constant weights no sequence of such moves returns to an earlier state.
 */
#include "distributed/balancer/plan.h"

#include "base/minmax.h"

/* Weights are counted in working sessions. Idle databases are spread by their number and their size. */
static constexpr double WEIGHT_OF_IDLE = 0.01;
static constexpr double WEIGHT_OF_BYTE = 1e-12;
/* So much load of a common database is taken for administration and monitoring, which should not drive others away. */
static constexpr double IGNORED_COMMON_LOAD = 0.25;

/* Groups whose weights differ by no more than this factor count as level. */
static constexpr double LEVEL_FACTOR = 1.2;
/* A database that weighs nearly the whole difference would only exchange the two groups' places. */
static constexpr double MOVED_SHARE_MAX = 0.75;
/* Of the databases that achieve this share of the best gain, the smallest moves. */
static constexpr double GAIN_SHARE_MIN = 0.8;
/* For a new database, a difference of less than one working session is noise. */
static constexpr double NEW_DATABASE_MARGIN = 1.0;

static double weight_of(const PlanDatabase *d)
{
    return d->is_placed ? d->load + WEIGHT_OF_IDLE + (double)d->bytes * WEIGHT_OF_BYTE
                        : MAX(d->load - IGNORED_COMMON_LOAD, 0.0);
}

/* The sums of the active groups, in the order of PlanInput.active. */
typedef struct Totals {
    uint32_t n;
    double weight[GROUPS_MAX];
    uint32_t n_placed[GROUPS_MAX];
} Totals;

static Totals add_up(const PlanInput *in)
{
    Totals totals = {.n = in->active.n};
    ASSERT(totals.n > 0);
    for (const PlanDatabase *d = in->databases; d < in->databases + in->n_databases; d++) {
        for (uint32_t at = 0; at < totals.n; at++) {
            if (in->active.v[at] == d->group) {
                totals.weight[at] += weight_of(d);
                totals.n_placed[at] += d->is_placed;
            }
        }
    }
    return totals;
}

static uint32_t lightest(const Totals *totals)
{
    uint32_t found = 0;
    for (uint32_t at = 1; at < totals->n; at++) {
        found = totals->weight[at] <= totals->weight[found] ? at : found;
    }
    return found;
}

static uint32_t heaviest(const Totals *totals)
{
    uint32_t found = 0;
    for (uint32_t at = 1; at < totals->n; at++) {
        found = totals->weight[at] > totals->weight[found] ? at : found;
    }
    return found;
}

PlannedMove plan_evacuation(const PlanInput *in)
{
    const Totals totals = add_up(in);
    PlannedMove move = {.to = in->active.v[lightest(&totals)]};
    for (const PlanDatabase *d = in->databases; d < in->databases + in->n_databases; d++) {
        const bool must_leave = d->may_move && !group_list_has(&in->active, d->group);
        if (must_leave && (move.database == NULL || weight_of(d) > weight_of(move.database))) {
            move.database = d;
        }
    }
    return move;
}

/* Returns how much the move of a database lowers the greater of two weights that are `gap` apart, or 0 if it is no candidate. */
static double gain_of(const PlanDatabase *d, GroupId from, double gap)
{
    const double weight = weight_of(d);
    return d->group == from && d->may_move && weight <= MOVED_SHARE_MAX * gap ? MIN(weight, gap - weight) : 0;
}

static const PlanDatabase *choose_database(const PlanInput *in, GroupId from, double gap)
{
    const PlanDatabase *end = in->databases + in->n_databases, *chosen = NULL;
    double best_gain = 0;
    for (const PlanDatabase *d = in->databases; d < end; d++) {
        best_gain = MAX(gain_of(d, from, gap), best_gain);
    }
    for (const PlanDatabase *d = in->databases; d < end && best_gain > 0; d++) {
        if (gain_of(d, from, gap) >= GAIN_SHARE_MIN * best_gain && (chosen == NULL || d->bytes < chosen->bytes)) {
            chosen = d;
        }
    }
    return chosen;
}

PlannedMove plan_leveling(const PlanInput *in)
{
    Totals totals = add_up(in);
    const uint32_t to = lightest(&totals);
    PlannedMove move = {.to = in->active.v[to]};
    for (uint32_t from = heaviest(&totals);
         move.database == NULL && totals.weight[from] > LEVEL_FACTOR * totals.weight[to]; from = heaviest(&totals)) {
        move.database = choose_database(in, in->active.v[from], totals.weight[from] - totals.weight[to]);
        totals.weight[from] = 0; /* The next heaviest has its turn. */
    }
    return move;
}

/*
 * A database that was just created has no load yet. So each database also counts with the average weight, or all of a
 * batch would go to one group. The home group loses a tie, because it has the cluster's own work too.
 */
GroupId plan_group_for_new(const PlanInput *in)
{
    Totals totals = add_up(in);
    double all_weight = 0;
    uint32_t all_placed = 0;
    for (const PlanDatabase *d = in->databases; d < in->databases + in->n_databases; d++) {
        all_weight += d->is_placed ? weight_of(d) : 0;
        all_placed += d->is_placed;
    }
    for (uint32_t at = 0; at < totals.n && all_placed > 0; at++) {
        totals.weight[at] += totals.n_placed[at] * all_weight / all_placed;
    }
    const double weight_max = LEVEL_FACTOR * totals.weight[lightest(&totals)] + NEW_DATABASE_MARGIN;
    GroupId chosen = 0;
    uint32_t fewest = UINT32_MAX;
    for (uint32_t at = 0; at < totals.n; at++) {
        const bool has_fewer = totals.n_placed[at] < fewest || (totals.n_placed[at] == fewest && chosen == GROUP_HOME);
        if (totals.weight[at] <= weight_max && has_fewer) {
            chosen = in->active.v[at];
            fewest = totals.n_placed[at];
        }
    }
    ASSERT(chosen != 0);
    return chosen;
}
