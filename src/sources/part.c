/*
 * sources/part.c: the functions that name sources.
 */
#include "session/audit/audit.h"
#include "sources/table_int.h"
#include "types/srf.h"

enum { PROC_READ_PARQUET = 16370, PROC_READ_CSV, PROC_READ_JSON };

Status sources_audit(FnCtx *fx, Str path, Status st)
{
    return fx->cx->session != NULL ? audit_server_file(fx->cx->session, path, st) : st;
}

static Status refuse_call(FnCtx *fx, SrfState *state, const void *const *values)
{
    (void)values;
    return err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED, "%s can only be called in FROM",
                   srf_call_of(state)->fn->name);
}

static Status register_sql(Ctx *cx, Engine *e)
{
    static const SrfDef functions[] = {
        {.fn = PROC_READ_PARQUET, .rows = refuse_call, .source = &PARQUET_SOURCE, .flags = FN_READS_STORAGE},
        {.fn = PROC_READ_CSV, .rows = refuse_call, .source = &CSV_SOURCE, .flags = FN_READS_STORAGE},
        {.fn = PROC_READ_JSON, .rows = refuse_call, .source = &JSON_SOURCE, .flags = FN_READS_STORAGE},
    };
    (void)cx;
    registry_add_srfs(parts_registry(e), functions, ARRAY_LEN(functions));
    return ST_OK;
}

const EnginePart SOURCES_PART = {.steps[STEP_REGISTER] = register_sql};
