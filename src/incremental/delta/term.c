/*
 * incremental/delta/term.c: plans and runs the terms of delta queries, and holds the rows that they read (delta_int.h).
 */
#include <stdlib.h>

#include "distributed/link/aligned.h"
#include "exec/write/row_hooks.h"
#include "incremental/delta/delta_int.h"
#include "session/planning.h"

enum { ARENA_BYTES = 8192, DECIMAL = 10 };

/* ---- inputs ---- */

Status delta_input_open(Delta *d, uint32_t input, RowType type)
{
    const ExecEnv env = session_exec_env(d->session);
    ValueType *types = ARENA_ARRAY(&d->arena, ValueType, type.n + 1u);
    if (types == NULL) {
        return ctx_nomem(d->cx, type.n * sizeof *types);
    }
    memcpy(types, type.v, type.n * sizeof *types);
    types[type.n] = value_type_of(OID_INT8);
    return row_spool_open(&env, &d->arena, (RowType){types, type.n + 1}, &d->inputs[input]);
}

Status delta_input_add(Delta *d, uint32_t input, RowRoom *room, int64_t weight)
{
    room->cells[room->type.n].i64 = weight;
    room->values[room->type.n] = &room->cells[room->type.n];
    return row_spool_add(d->cx, &d->inputs[input], room->values);
}

Status delta_note_change(Delta *d, uint32_t leaf, RowMap *bag)
{
    RowType type = {0};
    RowRoom room = {0};
    if (bag->first == NULL) {
        return ST_OK;
    }
    TRY(row_type_of_columns(d->cx, &d->arena, &d->query->shape->leaves[leaf].node->columns, &type));
    TRY(row_room_init(d->cx, &d->arena, type, &room));
    TRY(d->inputs[INPUT_CHANGE + leaf].kept == NULL ? delta_input_open(d, INPUT_CHANGE + leaf, type) : ST_OK);
    for (const RowEntry *entry = bag->first; entry != NULL; entry = entry->next) {
        TRY(row_decode(entry->key, &room));
        TRY(delta_input_add(d, INPUT_CHANGE + leaf, &room, bag_weight(entry)));
    }
    row_map_clear(bag);
    d->changed |= delta_leaf_bit(leaf);
    return ST_OK;
}

/* An input's name is its number. */
static Status name_input(Delta *d, uint32_t input, DeltaInput *out)
{
    *out = (DeltaInput){arena_printf(&d->arena, "%u", input), d->inputs[input].n_rows};
    return out->name != NULL ? row_spool_flush(&d->inputs[input]) : ctx_nomem(d->cx, sizeof input);
}

static Status find_input(void *arg, uint32_t leaf, bool is_change, DeltaInput *out_input)
{
    Delta *d = arg;
    TRY(!is_change && d->inputs[INPUT_PRESENT + leaf].kept == NULL ? groups_list(d, leaf) : ST_OK);
    return name_input(d, (is_change ? INPUT_CHANGE : INPUT_PRESENT) + leaf, out_input);
}

/* ExecTriggers.transition_table over an array of spools; a name that is no number means the first. */
static Status input_rows(void *arg, const char *name, const ValueType *types, uint32_t n_columns, ExecKept **out_rows,
                         uint64_t *out_serial)
{
    const RowSpool *spool = (const RowSpool *)arg + strtoul(name, NULL, DECIMAL);
    ASSERT(n_columns == spool->type.n);
    for (uint32_t i = 0; i < n_columns; i++) {
        ASSERT(rep_same(&types[i], &spool->type.v[i]));
    }
    *out_rows = spool->kept;
    *out_serial = 1;
    return ST_OK;
}

/* ---- executions ---- */

typedef struct Run {
    Session *session;
    PhysicalPlan *plan;
    RowSpool *inputs;
    RowType type;
    uint32_t n_weights; /* the columns behind those of `type` */
    int sign;
    const DeltaSink *sink;
} Run;

static Status give_row(const Run *r, const Chunk *chunk, uint32_t row, RowRoom *room, Arena *scratch)
{
    int64_t weight = r->sign;
    for (uint32_t i = 0; i < r->type.n; i++) {
        const Vector *v = &chunk->columns[i];
        const void *value = vec_is_null(v, row) ? NULL : vec_at(v, row);
        TRY(row_room_set(&r->session->cx, scratch, room, i, &r->plan->root->types[i], value));
    }
    for (uint32_t i = 0; i < r->n_weights; i++) {
        const int64_t factor = *(const int64_t *)vec_at(&chunk->columns[r->type.n + i], row);
        TRY(__builtin_mul_overflow(weight, factor, &weight) ? ST_RETRY : ST_OK);
    }
    return r->sink->take(r->sink->arg, room->values, weight);
}

static Status drain(const Run *r, Exec *exec, Arena *arena)
{
    RowRoom room = {0};
    TRY(row_room_init(&r->session->cx, arena, r->type, &room));
    const ArenaMark mark = arena_mark(arena);
    for (ExecAnswer answer = EXEC_OUTPUT; answer != EXEC_DONE;) {
        Chunk *chunk = NULL;
        TRY(exec_next(exec, &chunk, &answer));
        for (uint32_t i = 0; chunk != NULL && i < chunk_rows(chunk); i++) {
            TRY(give_row(r, chunk, sel_row(chunk->sel, i), &room, arena));
        }
        arena_rewind(arena, mark);
    }
    return ST_OK;
}

static Status run(const Run *r, ExecEnv *env)
{
    const ExecTriggers hooks = {.arg = r->inputs, .transition_table = input_rows};
    Exec *exec = NULL;
    Arena arena;
    env->triggers = &hooks; /* neither a query nor a materialized view fires triggers */
    env->remote = aligned_view(r->session);
    TRY(exec_start(env, r->plan, &exec));
    arena_init(&arena, env->cx->budget, ARENA_BYTES);
    const Status st = drain(r, exec, &arena);
    exec_free(exec);
    arena_done(&arena);
    return st;
}

Status delta_run_plan(Session *s, const Plan *plan, RowSpool *input, RowType type, const DeltaSink *sink)
{
    ExecEnv env = session_exec_env(s);
    plan_env(plan, &env);
    TRY(input != NULL ? row_spool_flush(input) : ST_OK);
    return run(&(Run){s, plan_physical(plan), input, type, 0, 1, sink}, &env);
}

static Status run_term(Delta *d, DeltaTerm *term, RowType type, const DeltaSink *sink)
{
    Arena arena;
    ExecEnv env = session_exec_env(d->session);
    const ExprBuilder builder = {d->cx, &arena, env.registry};
    const LogicalStatement *statement = NULL;
    Run r = {
        d->session, NULL, d->inputs, type, (uint32_t)__builtin_popcountll(term->replaced), delta_sign(term->replaced),
        sink};
    term->input = find_input;
    term->arg = d;
    arena_init(&arena, d->cx->budget, ARENA_BYTES);
    Status st = delta_statement(&builder, d->query->shape, term, &statement);
    st = st == ST_OK ? session_plan_logical(d->session, statement, NULL, &r.plan) : st;
    st = st == ST_OK ? run(&r, &env) : st;
    plan_release(r.plan);
    arena_done(&arena);
    return st;
}

Status delta_run_region(Delta *d, const DeltaRegion *region, const DeltaLeaf *grouping, uint64_t null_keys,
                        RowType type, const DeltaSink *sink)
{
    DeltaTerm term = {.region = region, .grouping = grouping, .null_keys = null_keys};
    TRY(grouping != NULL ? name_input(d, INPUT_KEYS, &term.keys) : ST_OK);
    return run_term(d, &term, type, sink);
}

Status delta_run_first(Delta *d, const DeltaRegion *region, const LogicalSort *order, RowType type,
                       const DeltaSink *sink)
{
    return run_term(d, &(DeltaTerm){.region = region, .first = order}, type, sink);
}

Status delta_run_change(Delta *d, const DeltaRegion *region, RowType type, const DeltaSink *sink)
{
    DeltaTerms terms;
    TRY(delta_terms(&(ExprBuilder){.cx = d->cx}, d->query->shape, region, d->changed, &terms));
    for (uint32_t i = 0; i < terms.n; i++) {
        TRY(run_term(d, &(DeltaTerm){.region = region, .replaced = terms.v[i]}, type, sink));
    }
    return ST_OK;
}
