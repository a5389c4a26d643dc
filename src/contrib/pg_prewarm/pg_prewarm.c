/*
 * contrib/pg_prewarm/pg_prewarm.c: reads a relation's pages into the buffer pool.
 */
#include <inttypes.h>

#include "catalog/shard/whole.h"
#include "contrib/contrib.h"
#include "storage/object/shrink.h"
#include "sysinfo/call.h"

enum { ARG_RELATION, ARG_MODE, ARG_FORK, ARG_FIRST, ARG_LAST };

static bool argument_is(const SysRow *r, unsigned i, const char *word)
{
    return r->args[i] != NULL && str_eq(sys_str(r, i), str_from(word));
}

static Status read_block_number(SysRow *r, unsigned i, int64_t n_blocks, int64_t *io_block)
{
    *io_block = r->args[i] != NULL ? sys_i64(r, i) : *io_block;
    return r->args[i] == NULL || (*io_block >= 0 && *io_block < n_blocks)
               ? ST_OK
               : err_set(r->cx->err, ST_INVALID_PARAMETER_VALUE, "%s block number must be between 0 and %" PRId64,
                         i == ARG_FIRST ? "starting" : "ending", n_blocks - 1);
}

static Status load_pages(SysRow *r, const CatRelation *table, StoreObject *o)
{
    const int64_t n_blocks = argument_is(r, ARG_FORK, "main") ? object_length(o, true) : 0;
    int64_t first = 0, last = n_blocks - 1;
    ReadAhead ahead = {0};
    TRY(catalog_may_use(r->cx, r->view, table, ACL_SELECT));
    TRY(whole_require_table(r->cx, r->view, table, "pg_prewarm", "Read the table with a query."));
    TRY(read_block_number(r, ARG_FIRST, n_blocks, &first));
    TRY(read_block_number(r, ARG_LAST, n_blocks, &last));
    for (uint32_t ordinal = (uint32_t)first; ordinal <= last; ordinal++, r->value.i64++) {
        BufFrame *frame = NULL;
        PageId id;
        TRY(ctx_poll(r->cx));
        object_read_ahead(r->cx, o, &ahead, ordinal);
        const bool is_used = object_page_at(o, ordinal, &id);
        const Status st = is_used ? object_fix_page(r->cx, o, id, LATCH_SHARED, &frame) : ST_NOT_FOUND;
        if (st != ST_NOT_FOUND) {
            TRY(st);
            buf_unfix(frame);
        }
    }
    return ST_OK;
}

/* The buffer pool is the only cache, so all modes fill it. */
SYS_FN(prewarm)
{
    CatRelation *table = NULL;
    StoreObject *object = NULL;
    if (r->args[ARG_RELATION] == NULL) {
        return sys_fail(r, ST_INVALID_PARAMETER_VALUE, "relation cannot be null");
    }
    if (!argument_is(r, ARG_MODE, "buffer") && !argument_is(r, ARG_MODE, "read") &&
        !argument_is(r, ARG_MODE, "prefetch")) {
        return sys_fail(r, ST_INVALID_PARAMETER_VALUE, "invalid prewarm type");
    }
    if (!argument_is(r, ARG_FORK, "main") && !argument_is(r, ARG_FORK, "fsm") && !argument_is(r, ARG_FORK, "vm")) {
        return sys_fail(r, ST_INVALID_PARAMETER_VALUE, "invalid fork name");
    }
    Status st = sys_open_storage(r, r->args[ARG_RELATION], false, &table, &object);
    st = st == ST_OK ? load_pages(r, table, object) : st;
    catalog_release(table);
    return st;
}

static Status register_sql(Ctx *cx, Engine *e)
{
    static const KernelDef kernel = SYS("pg_prewarm", prewarm, FN_READS_STORAGE);
    return registry_add_kernels(parts_registry(e), &kernel, 1, cx->err);
}

const Contrib pg_prewarm_contrib = {.part.steps[STEP_REGISTER] = register_sql};
