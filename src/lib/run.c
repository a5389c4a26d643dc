/*
 * lib/run.c: running statements and texts: rows, chunks, COPY.
 *
 * A step within a chunk moves a number. Everything else goes through next_chunk, the one place where portals are asked.
 */
#include <stdlib.h>

#include "lib/lib_int.h"

/* ---- runs ---- */

static void forget_row(rdb_stmt *t)
{
    t->chunk = NULL;
    t->at = t->rows = 0;
    if (t->has_texts) {
        arena_reset(&t->texts);
        t->has_texts = false;
    }
}

/* What is implicitly one transaction is not to be committed, and a block fails. */
static void give_up(rdb_conn *c)
{
    Error err;
    err_clear(&err);
    (void)err_set(&err, ST_QUERY_CANCELED, NULL);
    session_fail(c->session, &err);
}

/* `answer` is that of the text's statements. */
static int end_text(rdb_conn *c, int answer)
{
    if (answer != RDB_OK && session_status(c->session) == 'I') {
        give_up(c);
    }
    Status st = IN_C_LOCALE(session_end_of_batch(c->session));
    if (answer != RDB_OK) {
        return answer;
    }
    if (st != ST_OK) {
        return conn_failed(c);
    }
    conn_tell_notices(c);
    return conn_durable(c) ? RDB_OK : RDB_ERROR;
}

static bool end_text_of(rdb_stmt *t)
{
    const bool is_due = t->ends_text;
    t->ends_text = false;
    return !is_due || end_text(t->conn, RDB_OK) == RDB_OK;
}

/* The run is over: done, failed or given up. */
static void end_run(rdb_stmt *t)
{
    rdb_conn *c = t->conn;
    forget_row(t);
    if (c->reading == t) {
        c->reading = NULL;
    }
    if (t->is_query) {
        (void)end_text_of(t); /* nothing is left to commit */
        if (t->portal != NULL) {
            (void)IN_C_LOCALE((session_run_end(c->session, t->portal), 0));
        }
        t->columns = NULL;
    } else if (t->statement != NULL) {
        const Oid *types;
        uint32_t n;
        if (t->portal != NULL) {
            (void)IN_C_LOCALE((session_run_end(c->session, t->portal), 0));
        }
        session_statement_shape(t->statement, &types, &n, &t->columns); /* those of the run may be gone */
    }
    t->portal = NULL;
    t->running = t->is_set_aside = false;
}

void rdb_reset(rdb_stmt *stmt)
{
    if (stmt == NULL || (stmt->statement == NULL && !stmt->is_query) || *stmt->conn->engine->here == 0) {
        return;
    }
    if (stmt->ends_text && stmt->portal != NULL && !portal_may_stop(stmt->portal)) {
        give_up(stmt->conn);
    }
    if (stmt->running) {
        end_run(stmt);
    }
    if (stmt->added.feed.n_rows > 0) {
        stmt_drop_added_rows(stmt);
    }
}

static int failed(rdb_stmt *t)
{
    int answer = conn_failed(t->conn);
    end_run(t);
    if (t->statement == NULL) { /* the portal went with the error */
        t->columns = NULL;
        t->failed = true;
    }
    return answer;
}

static void keep_tag(rdb_stmt *t, const char *tag)
{
    size_t len = strlen(tag);
    ASSERT(len < STMT_TAG_BYTES);
    memcpy(t->tag, tag, len + 1);
}

static int done(rdb_stmt *t)
{
    keep_tag(t, portal_tag(t->portal));
    const bool has_ended = end_text_of(t);
    end_run(t);
    return has_ended && conn_durable(t->conn) ? RDB_DONE : RDB_ERROR;
}

/* Asks the portal. On RDB_ROW t->chunk has rows, and none of them is the current one. */
static int next_chunk(rdb_stmt *t)
{
    rdb_conn *c = t->conn;
    Chunk *chunk;
    PortalState state;
    forget_row(t);
    if (IN_C_LOCALE(portal_next(t->portal, 0, &chunk, &state)) != ST_OK) {
        return failed(t);
    }
    conn_tell_notices(c);
    if (chunk == NULL && state == PORTAL_DONE) {
        return done(t);
    }
    if (!conn_durable(c)) {
        end_run(t);
        return RDB_ERROR;
    }
    if (chunk == NULL) {
        return state == PORTAL_WANTS_COPY ? RDB_COPY_IN : RDB_COPY_OUT;
    }
    t->chunk = chunk;
    t->rows = t->at = chunk_rows(chunk);
    return RDB_ROW;
}

static int run_to_next_chunk(rdb_stmt *t)
{
    if (!conn_turn(t->conn, t)) {
        return RDB_ERROR;
    }
    if (t->running && t->portal == NULL) {
        end_run(t);
        return conn_fail(t->conn, ST_INVALID_CURSOR_STATE, "the rows that were left have been discarded");
    }
    if (!t->running) {
        if (t->statement == NULL) {
            return RDB_DONE; /* of a text, and over */
        }
        t->running = true;
        t->tag[0] = '\0';
        t->conn->reading = t;
        if (!stmt_run(t)) {
            end_run(t);
            return RDB_ERROR;
        }
    }
    return next_chunk(t);
}

/* An INSERT has read all its added rows when it first answers. */
static int begin_or_go_on(rdb_stmt *t)
{
    const int answer = run_to_next_chunk(t);
    if (UNLIKELY(t->added.feed.n_rows > 0) && *t->conn->engine->here != 0) {
        stmt_drop_added_rows(t);
    }
    return answer;
}

int rdb_step(rdb_stmt *stmt)
{
    if (stmt == NULL) {
        return RDB_ERROR;
    }
    if (stmt->at + 1 < stmt->rows && stmt->portal != NULL) {
        stmt->at++;
        if (stmt->has_texts) {
            arena_reset(&stmt->texts);
            stmt->has_texts = false;
        }
        return RDB_ROW;
    }
    int answer = begin_or_go_on(stmt);
    if (answer == RDB_ROW) {
        stmt->at = 0;
    }
    return answer;
}

bool stmt_set_aside(rdb_stmt *t)
{
    rdb_conn *c = t->conn;
    bool on_row = t->at < t->rows, has_texts = t->has_texts;
    if (t->portal == NULL) { /* there was no memory for them the last time */
        c->reading = NULL;
        return true;
    }
    if (t->ends_text && t->chunk == NULL) {
        conn_fail(c, ST_OBJECT_IN_USE, "the connection is in the middle of a text");
        return false;
    }
    portal_unread(t->portal, t->rows - t->at);
    session_value_style(c->session, &t->style);
    t->is_set_aside = true;
    if (IN_C_LOCALE(session_set_aside(c->session, t->portal)) != ST_OK) {
        conn_failed(c);
        (void)end_text_of(t);
        return false;
    }
    c->reading = NULL;
    if (!end_text_of(t)) {
        forget_row(t);
        return false;
    }
    if (t->portal != NULL) {
        keep_tag(t, portal_tag_when_read(t->portal));
    }
    t->has_texts = false; /* those of the row stay valid, as the row does */
    bool good = true;
    if (on_row) {
        good = next_chunk(t) == RDB_ROW;
    } else {
        forget_row(t);
    }
    t->at = 0;
    t->has_texts = has_texts;
    return good;
}

int rdb_may_pause(const rdb_stmt *stmt)
{
    return stmt == NULL || stmt->conn->reading != stmt || stmt->portal == NULL || portal_may_pause(stmt->portal);
}

int rdb_set_aside(rdb_conn *conn)
{
    return conn_turn(conn, NULL) && conn_durable(conn) ? RDB_OK : RDB_ERROR;
}

/* ---- chunks ---- */

/* Does its format say all that one needs to read it? */
static bool is_plain(const ValueType *type)
{
    return type->phys == P_STR    ? type_is_text(type->oid) || type->oid == OID_BYTEA
           : type->phys == P_I128 ? type->oid == OID_NUMERIC || type->oid == OID_UUID
                                  : true;
}

static const rdb_vector *chunk_vectors(rdb_stmt *t)
{
    static const uint8_t formats[PHYS_COUNT] = {RDB_BOOL,  RDB_INT16,  RDB_INT32,  RDB_INT64,
                                                RDB_FLOAT, RDB_DOUBLE, RDB_INT128, RDB_STRING};
    const LogicalColumns *columns = t->columns;
    if (t->n_vectors < columns->n) {
        rdb_vector *more =
            mem_realloc(conn_budget(t->conn), t->vectors, t->n_vectors * sizeof *more, columns->n * sizeof *more);
        if (more == NULL) {
            return NULL;
        }
        t->vectors = more;
        t->n_vectors = columns->n;
    }
    for (uint32_t i = 0; i < columns->n; i++) {
        const Vector *v = &t->chunk->columns[i];
        const ValueType *type = &columns->v[i].type;
        t->vectors[i] = (rdb_vector){.values = v->data,
                                     .nulls = v->nulls,
                                     .type = type->oid,
                                     .format = is_plain(type) ? (rdb_format)formats[v->phys] : RDB_OPAQUE,
                                     .scale = type->scale,
                                     .constant = v->kind == VEC_CONSTANT};
    }
    return t->vectors;
}

int rdb_next_chunk(rdb_stmt *stmt, rdb_chunk *chunk)
{
    if (stmt == NULL) {
        return RDB_ERROR;
    }
    if (stmt_has_row(stmt)) {
        portal_unread(stmt->portal, stmt->rows - stmt->at - 1);
    }
    int answer = begin_or_go_on(stmt);
    if (answer != RDB_ROW) {
        return answer;
    }
    const Chunk *c = stmt->chunk;
    const rdb_vector *vectors = chunk_vectors(stmt);
    if (vectors == NULL && stmt->columns->n > 0) {
        return conn_fail(stmt->conn, ST_OUT_OF_MEMORY, "out of memory");
    }
    *chunk = (rdb_chunk){.row_count = stmt->rows, .column_count = stmt->columns->n, .rows = c->sel, .columns = vectors};
    return RDB_ROW;
}

const char *rdb_tag(const rdb_stmt *stmt)
{
    return stmt != NULL ? stmt->tag : "";
}

int64_t rdb_row_count(const rdb_stmt *stmt)
{
    const char *number = strrchr(rdb_tag(stmt), ' ');
    return number != NULL ? strtoll(number, NULL, 10) : 0;
}

/* ---- COPY ---- */

static bool copies(rdb_stmt *t, bool in)
{
    bool binary;
    uint32_t columns;
    if (t == NULL) {
        return false;
    }
    if (conn_turn(t->conn, t) && t->portal != NULL &&
        (in ? portal_is_copy_from(t->portal, &binary, &columns) : portal_is_copy_to(t->portal, &binary, &columns))) {
        return true;
    }
    conn_fail(t->conn, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "the statement is not copying %s", in ? "in" : "out");
    return false;
}

int rdb_copy_write(rdb_stmt *stmt, const void *data, size_t length)
{
    if (!copies(stmt, true)) {
        return RDB_ERROR;
    }
    return IN_C_LOCALE(portal_copy_data(stmt->portal, data, length)) == ST_OK ? RDB_OK : failed(stmt);
}

int rdb_copy_end(rdb_stmt *stmt, const char *failure)
{
    if (!copies(stmt, true)) {
        return RDB_ERROR;
    }
    return IN_C_LOCALE(portal_copy_end(stmt->portal, failure)) == ST_OK ? RDB_OK : failed(stmt);
}

int rdb_copy_read(rdb_stmt *stmt, const char **data, size_t *length)
{
    Str row;
    if (!copies(stmt, false)) {
        return RDB_ERROR;
    }
    if (IN_C_LOCALE(portal_copy_next(stmt->portal, &row)) != ST_OK) {
        return failed(stmt);
    }
    *data = row.p;
    *length = row.len;
    return row.len > 0 ? RDB_ROW : RDB_DONE;
}

/* ---- texts ---- */

/* Runs what `each` has left of a statement. */
static int finish_statement(rdb_stmt *t)
{
    int answer;
    while ((answer = rdb_step(t)) != RDB_DONE && answer != RDB_ERROR) {
        if (answer == RDB_ROW) {
            t->at = t->rows - 1;
        } else if (answer == RDB_COPY_IN) {
            answer = rdb_copy_end(t, "nobody gave any data");
        } else {
            const char *data;
            size_t length;
            while ((answer = rdb_copy_read(t, &data, &length)) == RDB_ROW) {
            }
        }
        if (answer == RDB_ERROR) {
            return answer;
        }
    }
    return answer == RDB_DONE ? RDB_OK : answer;
}

/* With `last`, the last statement is only opened, and *last holds its portal. */
static int run_text(rdb_conn *c, Str sql, int (*each)(void *arg, rdb_stmt *stmt), void *arg, Portal **last)
{
    rdb_stmt t;
    Portal *p;
    int answer = RDB_OK;
    Status st = IN_C_LOCALE(session_submit(c->session, sql.p, sql.len));
    while (st == ST_OK && answer == RDB_OK && (st = IN_C_LOCALE(session_next_statement(c->session, &p))) == ST_OK) {
        if (last != NULL && portal_is_last(p)) {
            portal_set_holder(p, last);
            break;
        }
        stmt_init(&t, c);
        t.portal = p;
        t.columns = portal_columns(p);
        t.running = true;
        c->in_text = &t;
        if (each != NULL) {
            portal_leave_open(p);
            answer = each(arg, &t);
        }
        answer = answer == RDB_OK && t.failed ? RDB_ERROR : answer; /* whether `each` minds or not */
        answer = answer == RDB_OK && t.running ? finish_statement(&t) : answer;
        c->in_text = NULL;
        stmt_done(&t);
    }
    return st == ST_OK || st == ST_END ? answer : conn_failed(c);
}

int rdb_exec_each(rdb_conn *conn, const char *sql, size_t length, int (*each)(void *arg, rdb_stmt *stmt), void *arg)
{
    return conn_turn(conn, NULL) ? end_text(conn, run_text(conn, (Str){sql, length}, each, arg, NULL)) : RDB_ERROR;
}

int rdb_exec(rdb_conn *conn, const char *sql)
{
    return rdb_exec_each(conn, sql, strlen(sql), NULL, NULL);
}

rdb_stmt *rdb_query(rdb_conn *conn, const char *sql, size_t length)
{
    rdb_stmt *t = stmt_new(conn);
    if (t == NULL) {
        return NULL;
    }
    t->is_query = true;
    const int answer = run_text(conn, (Str){sql, length}, NULL, NULL, &t->portal);
    if (t->portal != NULL) {
        t->columns = portal_columns(t->portal);
        t->running = t->ends_text = true;
        conn->reading = t;
    } else if (end_text(conn, answer) != RDB_OK) {
        rdb_free(t);
        return NULL;
    }
    return t;
}
