/*
 * distributed/define/functions.c: rustdb_distribute, rustdb_replicate_table and rustdb_undistribute, which are definitions in the
 * form of functions. ddl/shard/convert.c does their work.
 */
#include <stdio.h>

#include "session/cluster/distribution.h"
#include "session/replica/replica_int.h"
#include "distributed/define/definition.h"

static Status convert(Session *s, void *arg)
{
    return s->engine->ddl->convert_table(s, arg);
}

static Status define(Session *s, const char *name, TableConversion *conversion)
{
    Definition definition;
    TRY(frame_refuse_if_confined(s, "change where a table's rows are"));
    TRY(block_may_write(s, name));
    TRY(replica_refuse(s, name));
    TRY(replica_await_settled(s));
    TRY(session_prepare(s));
    TRY(block_statement(s, NULL));
    const Status st = definition_begin(s, name, NULL, (Str){0}, &definition);
    return definition_end(&definition, st == ST_OK ? command_define_with(s, convert, conversion) : st);
}

static Status call(FnCtx *fx, TableConversion *conversion)
{
    Session *s = fx->cx->session;
    char name[TAG_BYTES];
    Frame *frame = NULL;
    (void)snprintf(name, sizeof name, "%s()", fx->call->fn->name);
    if (s == NULL) {
        return err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED, "function %s outside of a session is not supported",
                       name);
    }
    TRY(frame_push(s, &(FrameOptions){.snapshot = FRAME_VOLATILE}, &frame));
    return frame_pop(frame, define(s, name, conversion));
}

static Status each_row(TablePlace place, FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n,
                       Vector *out)
{
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        TableConversion conversion = {.table = *(const Oid *)vec_at(args[0], row), .to = place};
        if (place == PLACE_IN_SHARDS) {
            conversion.key = strview_str(vec_at(args[1], row));
            conversion.n_shards = *(const int32_t *)vec_at(args[2], row);
        }
        memset(vec_at(out, row), 0, phys_bytes((PhysType)out->phys));
        TRY(fn_fail(fx, row, call(fx, &conversion)));
    }
    return ST_OK;
}

static Status distribute(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    return each_row(PLACE_IN_SHARDS, fx, args, sel, n, out);
}

static Status replicate_table(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    return each_row(PLACE_EVERYWHERE, fx, args, sel, n, out);
}

static Status undistribute(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    return each_row(PLACE_IN_HOME, fx, args, sel, n, out);
}

Status definition_functions_register(Registry *registry, Error *err)
{
    static const KernelDef kernels[] = {{.src = "rustdb_distribute", .kernel = distribute},
                                        {.src = "rustdb_replicate_table", .kernel = replicate_table},
                                        {.src = "rustdb_undistribute", .kernel = undistribute}};
    return registry_add_kernels(registry, kernels, ARRAY_LEN(kernels), err);
}
