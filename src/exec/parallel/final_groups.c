/*
 * exec/parallel/final_groups.c: see final_groups.h.
 *
 * Where results have to be computed, as averages and deviations of numerics do, the workers do that in rounds, each for a few
 * chunks of its groups. Results that are only copied are not worth a round, and the leader makes their chunks itself. It also
 * does so after a worker has failed, from that worker's failed chunk on (T2).
 */
#include "exec/parallel/final_groups.h"

#include "base/testing/code_paths.h"
#include "base/try.h"
#include "exec/aggregate.h"
#include "exec/parallel/sifted_groups.h"
#include "exec/parallel/team.h"
#include "os/thread.h"

enum { COLUMNS_MAX = 16 };          /* bounds the memory of the chunks that wait */
enum { CHUNKS_BEFORE_SIFTING = 4 }; /* a sort has a bound by then, and few groups are out already */

static bool has_groups_left(const AggregateState *s)
{
    return s->at < s->groups.tuples.count;
}

static bool round_pays(const Op *op)
{
    const AggregateState *s = op->state;
    bool computes = op->exec->env->parallel.forced;
    uint32_t n_busy = 0;
    for (uint32_t i = 0; i < s->node->n_calls; i++) {
        const ValueType *result = &s->calls[i].call->call.result;
        computes |= result->oid == OID_NUMERIC && result->phys == P_STR;
    }
    for (uint32_t i = 0; i < s->team->n_workers; i++) {
        n_busy += has_groups_left(s->team->workers[i]->consumer->state);
    }
    return computes && n_busy > 1 && !s->gives_alone && op->node->n_columns <= COLUMNS_MAX && op->wanted == UINT32_MAX;
}

static Status make_ready(void *arg, Worker *w)
{
    COUNT_PATH(parallel_final_groups);
    (void)arg;
    AggregateState *s = w->consumer->state;
    for (s->next_ready = s->n_ready = 0; s->n_ready < READY_CHUNKS && has_groups_left(s); s->n_ready++) {
        const uint32_t first = s->at;
        const Status st = aggregate_next_groups(w->consumer, &s->ready[s->n_ready]);
        if (st != ST_OK) {
            s->at = first;
            return st;
        }
    }
    return ST_OK;
}

static Chunk *take_ready(const Team *t)
{
    for (uint32_t i = 0; i < t->n_workers; i++) {
        AggregateState *s = t->workers[i]->consumer->state;
        if (s->next_ready < s->n_ready) {
            return s->ready[s->next_ready++];
        }
    }
    return NULL;
}

static Status make_alone(const Team *t, Chunk **out_chunk)
{
    for (uint32_t i = 0; i < t->n_workers; i++) {
        Op *copy = t->workers[i]->consumer;
        AggregateState *s = copy->state;
        if (has_groups_left(s)) {
            TRY(aggregate_next_groups(copy, &s->out));
            *out_chunk = s->out;
            break;
        }
    }
    return ST_OK;
}

static bool is_time_to_sift(const Op *op)
{
    const AggregateState *s = op->state;
    const bool has_sieve = s->team->workers[0]->consumer->parent != NULL;
    const bool at_once = has_sieve && op->exec->env->parallel.forced && op->parent->class == &op_filter;
    return has_sieve && s->n_given == (at_once ? 0 : op_threshold(op, CHUNKS_BEFORE_SIFTING)) && !s->gives_alone &&
           op->wanted == UINT32_MAX;
}

Status final_groups_next(Op *op, Chunk **out_chunk)
{
    AggregateState *s = op->state;
    Chunk *rows;
    TRY(is_time_to_sift(op) ? groups_sift(op) : ST_OK);
    s->n_given++;
    SYNC_POINT("groups.give");
    do {
        rows = take_ready(s->team);
        if (rows == NULL && round_pays(op)) {
            bool complete;
            TRY(team_run(s->team, make_ready, NULL, &complete));
            s->gives_alone = !complete;
            rows = take_ready(s->team);
        }
        TRY(rows == NULL ? make_alone(s->team, &rows) : ST_OK);
    } while (rows != NULL && rows->count == 0); /* a worker's last groups may all be dropped */
    *out_chunk = rows;
    return ST_OK;
}
