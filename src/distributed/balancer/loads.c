/*
 * distributed/balancer/loads.c: see loads.h.
 *
 * A load is the ratio of two sums that decay at the same rate: busy time and observed time. So it is right from the second
 * report on, and the reports may come at any intervals.
 */
#include "distributed/balancer/loads.h"

#include <math.h>
#include <stdlib.h>

/* The past counts 1/e after this time. */
static constexpr double DECAY_US = 300e6;

/* A database takes about 2 ms to measure, so a client that polls the sizes of many uses under 1 % of a processor. */
enum { ALWAYS_MEASURED_MAX = 100, SIZES_KEPT_US_PER_DATABASE = 300 * 1000 };

struct DatabaseLoad {
    DatabaseReport last; /* that was answered, if any was */
    double busy_us, observed_us;
    bool has_size;
    uint64_t bytes;
};

void loads_init(DatabaseLoads *out_loads, Budget *budget)
{
    *out_loads = (DatabaseLoads){.budget = budget};
    mutex_init(&out_loads->mutex, RANK_LEAF);
}

static size_t bytes_for(uint32_t n)
{
    return (n + 1U) * sizeof(DatabaseLoad);
}

static void free_array(Budget *budget, DatabaseLoad *v, uint32_t n)
{
    if (v != NULL) {
        mem_free(budget, v, bytes_for(n));
    }
}

void loads_done(DatabaseLoads *loads)
{
    free_array(loads->budget, loads->v, loads->n);
    mutex_done(&loads->mutex);
}

static int compare_with_load(const void *database, const void *load)
{
    const Oid a = *(const Oid *)database, b = ((const DatabaseLoad *)load)->last.database;
    return (a > b) - (a < b);
}

static const DatabaseLoad *find_locked(const DatabaseLoads *loads, Oid database)
{
    return loads->n > 0 ? bsearch(&database, loads->v, loads->n, sizeof *loads->v, compare_with_load) : NULL;
}

/* Each engine counts for itself, so the interval in which a database has changed its group or its leader is not observed. */
static DatabaseLoad advance(DatabaseLoad load, const DatabaseReport *now)
{
    const DatabaseReport *last = &load.last;
    if (!now->has_answered || now->read_us <= last->read_us) {
        return load;
    }
    if (last->has_answered && last->group == now->group && last->node == now->node && last->busy_us <= now->busy_us) {
        const double interval_us = (double)(now->read_us - last->read_us), decay = exp(-interval_us / DECAY_US);
        load.busy_us = load.busy_us * decay + (double)(now->busy_us - last->busy_us);
        load.observed_us = load.observed_us * decay + interval_us;
    }
    load.last = *now;
    return load;
}

Status loads_update(Ctx *cx, DatabaseLoads *loads, const DatabaseReports *reports)
{
    DatabaseLoad *v = mem_alloc0(loads->budget, bytes_for(reports->n));
    if (v == NULL) {
        return ctx_nomem(cx, bytes_for(reports->n));
    }
    mutex_lock(&loads->mutex);
    for (uint32_t i = 0; i < reports->n; i++) {
        const DatabaseLoad *known = find_locked(loads, reports->v[i].database);
        v[i] = known != NULL ? advance(*known, &reports->v[i]) : (DatabaseLoad){.last = reports->v[i]};
        if (reports->has_sizes && reports->v[i].has_answered) {
            v[i].has_size = true;
            v[i].bytes = reports->v[i].bytes;
        }
    }
    if (reports->has_sizes) {
        loads->sized_us = os_monotonic_us();
    }
    DatabaseLoad *old = loads->v;
    const uint32_t n_old = loads->n;
    loads->v = v;
    loads->n = reports->n;
    mutex_unlock(&loads->mutex);
    free_array(loads->budget, old, n_old);
    return ST_OK;
}

bool loads_get(DatabaseLoads *loads, Oid database, double *out_load)
{
    mutex_lock(&loads->mutex);
    const DatabaseLoad *load = find_locked(loads, database);
    const bool is_known = load != NULL && load->observed_us > 0;
    *out_load = is_known ? load->busy_us / load->observed_us : 0;
    mutex_unlock(&loads->mutex);
    return is_known;
}

ReportScope loads_scope_for_sizes(DatabaseLoads *loads)
{
    mutex_lock(&loads->mutex);
    const bool are_recent = loads->n > ALWAYS_MEASURED_MAX && loads->sized_us != 0 &&
                            os_monotonic_us() - loads->sized_us < (int64_t)loads->n * SIZES_KEPT_US_PER_DATABASE;
    mutex_unlock(&loads->mutex);
    return are_recent ? REPORT_OBSTACLES : REPORT_ALL;
}

bool loads_get_size(DatabaseLoads *loads, Oid database, uint64_t *out_bytes)
{
    mutex_lock(&loads->mutex);
    const DatabaseLoad *load = find_locked(loads, database);
    const bool is_known = load != NULL && load->has_size;
    *out_bytes = is_known ? load->bytes : 0;
    mutex_unlock(&loads->mutex);
    return is_known;
}
