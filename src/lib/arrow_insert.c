/*
 * lib/arrow_insert.c: the batches of an Arrow stream as the rows of parameters of one INSERT.
 */
#include "lib/lib_int.h"

#include "arrow/c_interface.h"
#include "base/minmax.h"
#include "base/try.h"

enum { ARENA_BLOCK_BYTES = 8192 };

typedef struct Input {
    rdb_stmt *stmt;
    ArrowArrayStream *stream;
    ArrowSchema schema;
    ArrowArray batch;
    ArrowReader reader;
    uint32_t taken; /* rows of the batch */
    Arena fields, scratch;
} Input;

static Status check_stream(Input *in, Ctx *cx, int os_errno)
{
    if (os_errno == 0) {
        return ST_OK;
    }
    const char *cause = in->stream->get_last_error(in->stream);
    return err_set(cx->err, ST_DATA_EXCEPTION, "could not read the Arrow stream: %s",
                   cause != NULL ? cause : strerror(os_errno));
}

static Status read_schema(Input *in, Ctx *cx)
{
    TRY(check_stream(in, cx, IN_HOST_LOCALE(in->stream->get_schema(in->stream, &in->schema))));
    TRY(arrow_import_schema(&in->reader, cx, &in->schema));
    return in->reader.n_columns == in->stmt->n_params
               ? ST_OK
               : err_set(cx->err, ST_INVALID_PARAMETER_VALUE, "the Arrow stream has %u columns for %u parameters",
                         in->reader.n_columns, in->stmt->n_params);
}

/* ParamFeed.fill */
static Status fill(void *input, const ValueType *types, Chunk *chunk)
{
    Input *in = input;
    Session *s = in->stmt->conn->session;
    FnCtx fx = {.cx = session_ctx(s), .arena = &in->scratch, .facts = session_facts(s)};
    TRY(in->schema.release == NULL ? read_schema(in, fx.cx) : ST_OK);
    for (; in->taken == in->reader.rows; in->taken = 0) {
        ARROW_RELEASE(&in->batch);
        TRY(ctx_poll(fx.cx));
        TRY(check_stream(in, fx.cx, IN_HOST_LOCALE(in->stream->get_next(in->stream, &in->batch))));
        if (in->batch.release == NULL) {
            return ST_OK;
        }
        TRY(arrow_import_batch(&in->reader, fx.cx, &in->batch));
    }
    const uint32_t left = in->reader.rows - in->taken;
    chunk->count = MIN(left, chunk->capacity);
    arena_reset(&in->scratch);
    for (uint32_t i = 0; i < chunk->ncolumns; i++) {
        const Status st =
            arrow_reader_vector(&in->reader, &fx, i, in->taken, chunk->count, &types[i], &chunk->columns[i]);
        const char *name = in->schema.children[i]->name;
        if (st != ST_OK) {
            err_hint(fx.cx->err, "The value is in column \"%s\".", name != NULL ? name : "");
            return st;
        }
    }
    in->taken += chunk->count;
    return ST_OK;
}

int rdb_insert_arrow(rdb_stmt *stmt, struct ArrowArrayStream *stream)
{
    if (stmt == NULL || !conn_turn(stmt->conn, stmt)) {
        return RDB_ERROR;
    }
    rdb_conn *c = stmt->conn;
    if (stmt->statement == NULL) {
        return conn_fail(c, ST_FEATURE_NOT_SUPPORTED, "rows can be added only to a prepared statement");
    }
    Input in = {.stmt = stmt, .stream = stream};
    arena_init(&in.fields, conn_budget(c), ARENA_BLOCK_BYTES);
    arena_init(&in.scratch, conn_budget(c), ARENA_BLOCK_BYTES);
    arrow_reader_init(&in.reader, &in.fields);
    in.reader.adjusted = stmt->adjusts_arrow ? &stmt->adjusted : NULL;
    rdb_reset(stmt);
    stmt->added.feed = (ParamFeed){.n_rows = SIZE_MAX, .fill = fill, .fill_arg = &in};
    c->in_text = stmt; /* so the stream's calls on the connection are refused */
    const int answer = rdb_step(stmt);
    c->in_text = NULL;
    ARROW_RELEASE(&in.batch);
    ARROW_RELEASE(&in.schema);
    arena_done(&in.scratch);
    arena_done(&in.fields);
    return answer;
}
