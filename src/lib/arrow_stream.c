/*
 * lib/arrow_stream.c: a statement's rows in Arrow's IPC format or C data interface, by the writer that the server uses.
 */
#include "lib/lib_int.h"

#include "arrow/c_interface.h"
#include "arrow/writer.h"
#include "base/try.h"

enum { ARENA_BLOCK_BYTES = 8192 };

typedef struct Stream {
    rdb_stmt *stmt;
    int (*write)(void *arg, const void *bytes, size_t length);
    /* In place of `write`: */
    int (*take)(void *arg, ArrowArray *batch);
    ArrowSchema *schema;
    void *arg;
    const ArrowField *columns;
    int answer; /* of the last rdb_next_chunk, or of a host that has refused */
    Ctx cx;
    Arena fields, scratch;
    ArrowWriter writer;
    StrBuf bytes;
} Stream;

/* ST_END: the host wants no more. */
static Status hand_over(Stream *s, ArrowArray *batch)
{
    rdb_conn *c = s->stmt->conn;
    if (s->bytes.failed) {
        return ctx_nomem(&s->cx, s->bytes.len);
    }
    rdb_stmt *before = c->in_text;
    c->in_text = s->stmt; /* so the host's calls on the connection are refused */
    const int answer = batch != NULL ? s->take(s->arg, batch) : s->write(s->arg, s->bytes.p, s->bytes.len);
    c->in_text = before;
    strbuf_reset(&s->bytes);
    if (answer == RDB_OK) {
        return ST_OK;
    }
    s->answer = answer;
    return ST_END;
}

static Status end_batch(Stream *s)
{
    const ArrowBatch batch = arrow_writer_batch(&s->writer);
    ArrowArray array = {0};
    Status st;
    if (s->take == NULL) {
        arrow_stream_batch(&batch, &s->bytes);
        st = hand_over(s, NULL);
    } else {
        st = arrow_export_batch(s->columns, s->writer.n_columns, &batch, &array) ? hand_over(s, &array)
                                                                                 : ctx_nomem(&s->cx, s->writer.bytes);
        ARROW_RELEASE(&array);
    }
    arrow_writer_reset(&s->writer);
    return st;
}

/* Takes as many rows of the chunk as fit into the batch. The next chunk begins behind them. */
static Status add_rows(Stream *s)
{
    rdb_stmt *t = s->stmt;
    uint32_t taken = 0;
    FnCtx fx = {.cx = &s->cx, .arena = &s->scratch, .facts = session_facts(t->conn->session)};
    arena_reset(&s->scratch);
    TRY(IN_C_LOCALE(arrow_writer_add(&s->writer, &fx, t->columns, t->chunk, &taken)));
    ASSERT(taken > 0 && taken <= t->rows);
    t->at = taken - 1;
    return arrow_writer_is_full(&s->writer) ? end_batch(s) : ST_OK;
}

static Status write_schema(Stream *s)
{
    ASSERT(s->stmt->columns != NULL);
    const uint32_t n = s->stmt->columns->n;
    TRY(arrow_fields_of(&s->cx, &s->fields, s->stmt->columns, &s->columns));
    TRY(arrow_writer_init(&s->writer, &s->cx, &s->fields, s->columns, n));
    if (s->stmt->adjusts_arrow) {
        arrow_writer_adjust(&s->writer, &s->stmt->adjusted);
    }
    if (s->take != NULL) {
        return arrow_export_schema(s->columns, n, s->schema) ? ST_OK : ctx_nomem(&s->cx, n * sizeof *s->schema);
    }
    arrow_stream_schema(s->columns, n, &s->bytes);
    return ST_OK;
}

/* The columns are those of the run, because a plan follows the changes of its tables. rdb_query has begun its run. */
static Status write_all(Stream *s)
{
    rdb_chunk chunk;
    TRY(s->stmt->is_query ? write_schema(s) : ST_OK);
    s->answer = rdb_next_chunk(s->stmt, &chunk);
    if (s->answer == RDB_ERROR) {
        return ST_END;
    }
    TRY(s->stmt->is_query ? ST_OK : write_schema(s));
    for (; s->answer == RDB_ROW; s->answer = rdb_next_chunk(s->stmt, &chunk)) {
        TRY(add_rows(s));
    }
    if (s->answer != RDB_DONE) {
        return ST_END;
    }
    TRY(s->writer.rows > 0 ? end_batch(s) : ST_OK);
    if (s->take != NULL) {
        return ST_OK;
    }
    arrow_stream_end(&s->bytes);
    return hand_over(s, NULL);
}

static int run(Stream s)
{
    rdb_stmt *stmt = s.stmt;
    if (stmt == NULL || !conn_turn(stmt->conn, stmt)) {
        return RDB_ERROR;
    }
    rdb_conn *c = stmt->conn;
    if ((stmt->is_query ? stmt->portal == NULL : stmt->statement == NULL) || stmt->columns == NULL) {
        return conn_fail(c, ST_FEATURE_NOT_SUPPORTED, "Arrow's format is for a prepared statement that returns rows");
    }
    Error err;
    err_clear(&err);
    arena_init(&s.fields, conn_budget(c), ARENA_BLOCK_BYTES);
    arena_init(&s.scratch, conn_budget(c), ARENA_BLOCK_BYTES);
    strbuf_init(&s.bytes, conn_budget(c));
    ctx_init(&s.cx, &err, conn_budget(c), &s.scratch);
    const Status st = write_all(&s);
    if (st != ST_OK && st != ST_END) {
        error_out(&err, &c->last_error);
        s.answer = RDB_ERROR;
    }
    rdb_reset(stmt);
    arrow_writer_done(&s.writer);
    strbuf_done(&s.bytes);
    arena_done(&s.scratch);
    arena_done(&s.fields);
    return s.answer;
}

int64_t rdb_adjust_arrow(rdb_stmt *stmt, int adjusts)
{
    if (stmt == NULL) {
        return 0;
    }
    const uint64_t adjusted = stmt->adjusted;
    stmt->adjusted = 0;
    stmt->adjusts_arrow = adjusts != 0;
    return (int64_t)adjusted;
}

int rdb_write_arrow(rdb_stmt *stmt, int (*write)(void *arg, const void *bytes, size_t length), void *arg)
{
    return run((Stream){.stmt = stmt, .write = write, .arg = arg});
}

int rdb_export_arrow(rdb_stmt *stmt, ArrowSchema *schema, int (*take)(void *arg, ArrowArray *batch), void *arg)
{
    *schema = (ArrowSchema){0};
    const int answer = run((Stream){.stmt = stmt, .take = take, .schema = schema, .arg = arg});
    if (answer != RDB_DONE) {
        ARROW_RELEASE(schema);
    }
    return answer;
}
