/*
 * ddl/shard/steps.c: the table of steps, and sending and running them (see steps.h).
 */
#include "ddl/shard/steps.h"

#include "catalog/index_state.h"
#include "ddl/extension/extension.h"
#include "ddl/role/role_int.h"
#include "ddl/role/stand_in.h"

enum { STEP_ARGS_MAX = 3 }; /* of those that ddl_send_step sends, with the table */

typedef struct StepDef {
    DdlStep *run;
    LockMode lock;
    uint8_t n_args;    /* at least */
    uint8_t n_indexes; /* the first arguments */
} StepDef;

static const StepDef STEPS[DDL_STEPS] = {
    [STEP_MAINTAIN] = {step_maintain, LOCK_ACCESS_SHARE, 1, 0},
    [STEP_CLUSTER] = {step_cluster, LOCK_ACCESS_EXCLUSIVE, 1, 1},
    [STEP_REINDEX] = {step_reindex, LOCK_ACCESS_EXCLUSIVE, 1, 1},
    [STEP_FINISH_DETACH] = {step_finish_detach, LOCK_SHARE_UPDATE_EXCLUSIVE, 1, 0},
    [STEP_INDEX_STATE] = {step_index_state, LOCK_SHARE_UPDATE_EXCLUSIVE, 2, 1},
    [STEP_AWAIT_HOLDERS] = {step_await_holders, LOCK_SHARE_UPDATE_EXCLUSIVE, 1, 0},
    [STEP_MERGE_INDEX] = {step_merge_index, LOCK_SHARE_UPDATE_EXCLUSIVE, 1, 1},
    [STEP_COPY_INDEX] = {step_copy_index, LOCK_SHARE_UPDATE_EXCLUSIVE, 1, 1},
    [STEP_SWAP_INDEX] = {step_swap_index, LOCK_SHARE_UPDATE_EXCLUSIVE, 2, 2},
    [STEP_DROP_INDEX] = {step_drop_index, LOCK_SHARE_UPDATE_EXCLUSIVE, 1, 1},
    [STEP_PLACE] = {step_place, LOCK_ACCESS_EXCLUSIVE, 2, 0},
    [STEP_UNPLACE] = {step_unplace, LOCK_ACCESS_EXCLUSIVE, 0, 0},
    [STEP_EMPTY] = {step_empty, LOCK_ACCESS_EXCLUSIVE, 0, 0},
    [STEP_TABLESPACE] = {step_tablespace, LOCK_SHARE_UPDATE_EXCLUSIVE, 2, 1},
};

Status ddl_send_step(Ddl *d, DdlStepKind step, const CatRelation *table, const uint32_t *args, uint32_t n_args)
{
    uint32_t all[STEP_ARGS_MAX] = {table->oid};
    ASSERT(n_args < STEP_ARGS_MAX && n_args >= STEPS[step].n_args);
    for (uint32_t i = 0; i < n_args; i++) {
        all[i + 1] = args[i];
    }
    return table->persistence != 't' ? definition_send_step(d->s, step, all, n_args + 1) : ST_OK;
}

static Status run_step(Ddl *d, uint32_t step, const uint32_t *args, uint32_t n_args)
{
    const CatRelation *table = NULL;
    if (step == STEP_EXTENSION_ROW) {
        return step_extension_row(d);
    }
    if (step == STEP_STAND_IN) {
        return stand_in_step(d, args, n_args);
    }
    if (step == STEP_CHECK_DROP && n_args == 1 && !session_is_participant(d->s)) {
        return role_check_drop(d, args[0]);
    }
    if (step >= DDL_STEPS || STEPS[step].run == NULL || n_args <= STEPS[step].n_args || args[0] < OID_FIRST_NORMAL) {
        return ddl_fail(d, -1, ST_PROTOCOL_VIOLATION, "malformed step %u of a definition", step);
    }
    TRY(ddl_open_oid(d, args[0], STEPS[step].lock, &table));
    bool fits = cat_is_table(table);
    for (uint32_t i = 1; i <= STEPS[step].n_indexes; i++) {
        fits = fits && catalog_index_of(table, args[i]) != NULL;
    }
    return fits ? STEPS[step].run(d, table, args + 1, n_args - 1) : tape_diverged(d->cx);
}

Status ddl_run_step(Session *s, uint32_t step, const uint32_t *args, uint32_t n_args)
{
    Ddl d;
    char tag[TAG_BYTES];
    const Status st = ddl_begin(&d, s, (Str){0}, tag);
    return ddl_end(&d, st == ST_OK ? run_step(&d, step, args, n_args) : st);
}
