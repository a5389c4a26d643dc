/*
 * lib/statement.c: prepared statements and their parameters.
 *
 * A parameter is kept as it lies in memory, so a run reads no texts. Numbers go there directly; texts and what has a form of its own are read
 * by the session when they are bound.
 */
#include <math.h>
#include <stdio.h>

#include "lib/lib_int.h"

enum { TEXTS_BYTES = 512, PARAM_BYTES = 128, ADDED_STRINGS_BYTES = 16 * 1024, ADDED_VALUES_KEPT = 8192 };

/* ---- life ---- */

void stmt_init(rdb_stmt *t, rdb_conn *c)
{
    *t = (rdb_stmt){.conn = c};
    arena_init(&t->texts, conn_budget(c), TEXTS_BYTES);
    strbuf_init(&t->text, conn_budget(c));
    t->added.values.budget = conn_budget(c);
    arena_init(&t->added.strings, conn_budget(c), ADDED_STRINGS_BYTES);
}

static void free_vectors(rdb_stmt *t)
{
    mem_free(conn_budget(t->conn), t->vectors, t->n_vectors * sizeof *t->vectors);
    t->vectors = NULL;
    t->n_vectors = 0;
}

void stmt_done(rdb_stmt *t)
{
    Budget *budget = conn_budget(t->conn);
    for (uint32_t i = 0; t->params != NULL && i < t->n_params; i++) {
        arena_done(&t->params[i].heap);
    }
    mem_free(budget, t->params, t->params != NULL ? t->n_params * sizeof *t->params : 0);
    mem_free(budget, t->values, t->values != NULL ? t->n_params * sizeof *t->values : 0);
    free_vectors(t);
    VEC_DONE(&t->added.values);
    arena_done(&t->added.strings);
    strbuf_done(&t->text);
    arena_done(&t->texts);
}

void stmt_detach(rdb_stmt *t)
{
    rdb_reset(t);
    session_statement_free(t->conn->session, t->statement);
    t->statement = NULL;
    t->columns = NULL;
}

static Status find_type(rdb_conn *c, Oid oid, ValueType *out)
{
    if (type_by_oid(oid) != NULL) {
        return value_type(oid, -1, &c->err, out);
    }
    const Status st = IN_C_LOCALE(session_value_type(c->session, oid, out));
    if (st != ST_OK) {
        err_copy(&c->err, session_error(c->session));
    }
    return st;
}

static Status make_params(rdb_stmt *t, const Oid *types, uint32_t n)
{
    Budget *budget = conn_budget(t->conn);
    Status st = ST_OK;
    t->n_params = n;
    if (n == 0) {
        return ST_OK;
    }
    t->params = mem_alloc0(budget, n * sizeof *t->params);
    t->values = mem_alloc0(budget, n * sizeof *t->values);
    if (t->params == NULL || t->values == NULL) {
        return ctx_nomem(&t->conn->cx, n * sizeof *t->params);
    }
    for (uint32_t i = 0; i < n; i++) {
        arena_init(&t->params[i].heap, budget, PARAM_BYTES);
        t->values[i].native = true;
        if (st == ST_OK) {
            st = find_type(t->conn, types[i], &t->params[i].type);
        }
    }
    return st;
}

static Status prepare(rdb_stmt *t, const char *sql)
{
    const Oid *types;
    uint32_t n;
    err_clear(&t->conn->err);
    t->definitions = session_definitions(t->conn->session);
    Status st = IN_C_LOCALE(session_statement_new(t->conn->session, sql, strlen(sql), &t->statement));
    if (st != ST_OK) {
        err_copy(&t->conn->err, session_error(t->conn->session));
        return st;
    }
    session_statement_shape(t->statement, &types, &n, &t->columns);
    return make_params(t, types, n);
}

rdb_stmt *stmt_new(rdb_conn *conn)
{
    if (!conn_turn(conn, NULL)) {
        return NULL;
    }
    rdb_stmt *t = mem_alloc(conn_budget(conn), sizeof *t);
    if (t == NULL) {
        conn_fail(conn, ST_OUT_OF_MEMORY, "out of memory");
        return NULL;
    }
    stmt_init(t, conn);
    conn->references++;
    LIST_INSERT_HEAD(&conn->statements, t, in_connection);
    return t;
}

rdb_stmt *rdb_prepare(rdb_conn *conn, const char *sql)
{
    rdb_stmt *t = stmt_new(conn);
    if (t != NULL && prepare(t, sql) != ST_OK) {
        error_out(&conn->err, &conn->last_error);
        conn_tell_notices(conn);
        rdb_free(t);
        return NULL;
    }
    if (t != NULL) {
        conn_tell_notices(conn);
    }
    return t;
}

int rdb_is_current(rdb_stmt *stmt)
{
    bool is_current = false;
    if (stmt == NULL || !conn_turn(stmt->conn, NULL)) {
        return RDB_ERROR;
    }
    if (stmt->statement == NULL || (!stmt->is_timeless && statement_names_a_time(stmt->statement))) {
        return 0;
    }
    stmt->is_timeless = true;
    return IN_C_LOCALE(session_statement_is_current(stmt->conn->session, stmt->statement, stmt->definitions,
                                                    &is_current)) == ST_OK
               ? is_current
               : conn_failed(stmt->conn);
}

void rdb_free(rdb_stmt *stmt)
{
    if (stmt == NULL || *stmt->conn->engine->here == 0) {
        return;
    }
    rdb_conn *c = stmt->conn;
    if (c->session != NULL) {
        stmt_detach(stmt);
    }
    LIST_REMOVE(stmt, in_connection);
    stmt_done(stmt);
    mem_free(conn_budget(c), stmt, sizeof *stmt);
    conn_release(c);
}

bool stmt_run(rdb_stmt *t)
{
    Session *s = t->conn->session;
    t->added.feed.values = t->added.values.v;
    const Status st = t->added.feed.n_rows > 0
                          ? IN_C_LOCALE(session_run_rows(s, t->statement, &t->added.feed, &t->portal))
                          : IN_C_LOCALE(session_run(s, t->statement, t->values, t->n_params, &t->portal));
    if (st != ST_OK) {
        conn_failed(t->conn);
        return false;
    }
    t->columns = portal_columns(t->portal); /* of the plan as it is now */
    return true;
}

/* ---- parameters ---- */

int rdb_parameter_count(const rdb_stmt *stmt)
{
    return stmt != NULL ? (int)stmt->n_params : 0;
}

uint32_t rdb_parameter_type(const rdb_stmt *stmt, int parameter)
{
    return parameter > 0 && parameter <= rdb_parameter_count(stmt) ? type_declared(&stmt->params[parameter - 1].type) : 0;
}

/* The place of a parameter's value, empty; NULL: there is none. */
static StmtParam *open_param(rdb_stmt *t, int parameter)
{
    if (t == NULL) {
        return NULL;
    }
    if (parameter < 1 || (uint32_t)parameter > t->n_params) {
        conn_fail(t->conn, ST_INVALID_PARAMETER_VALUE, "there is no parameter $%d", parameter);
        return NULL;
    }
    if (t->portal != NULL) {
        rdb_reset(t); /* it reads the values that are about to change */
    }
    StmtParam *p = &t->params[parameter - 1];
    t->values[parameter - 1].p = NULL;
    if (p->has_heap) {
        arena_reset(&p->heap);
        p->has_heap = false;
    }
    return p;
}

static int close_param(rdb_stmt *t, StmtParam *p)
{
    SessionValue *v = &t->values[p - t->params];
    v->p = (const char *)p->value;
    v->len = (uint32_t)phys_bytes((PhysType)p->type.phys);
    return RDB_OK;
}

int rdb_bind_null(rdb_stmt *stmt, int parameter)
{
    return open_param(stmt, parameter) != NULL ? RDB_OK : RDB_ERROR;
}

static int read_bytes(rdb_stmt *t, StmtParam *p, Str bytes, bool binary)
{
    rdb_conn *c = t->conn;
    const SessionValue v = {.p = bytes.p, .len = (uint32_t)bytes.len, .binary = binary};
    if (!conn_turn(c, t)) {
        return RDB_ERROR;
    }
    p->has_heap = true;
    return IN_C_LOCALE(session_read_value(c->session, &p->type, &v, &p->heap, p->value)) == ST_OK ? close_param(t, p)
                                                                                                  : conn_failed(c);
}

static int read_value(rdb_stmt *t, StmtParam *p, const char *bytes, size_t len, bool binary)
{
    rdb_conn *c = t->conn;
    if (len > VALUE_BYTES_MAX) {
        return conn_fail(c, ST_PROGRAM_LIMIT_EXCEEDED, "a value of %zu bytes is too long", len);
    }
    if (c->reading == NULL || c->reading == t) {
        return read_bytes(t, p, (Str){bytes, len}, binary);
    }
    StrBuf copy; /* the bytes may lie in the row of the statement that is about to be set aside */
    strbuf_init(&copy, conn_budget(c));
    strbuf_append(&copy, bytes, len);
    int answer =
        copy.failed ? conn_fail(c, ST_OUT_OF_MEMORY, "out of memory") : read_bytes(t, p, strbuf_str(&copy), binary);
    strbuf_done(&copy);
    return answer;
}

int rdb_bind_text(rdb_stmt *stmt, int parameter, const char *text, ptrdiff_t length)
{
    if (text == NULL) {
        return rdb_bind_null(stmt, parameter);
    }
    StmtParam *p = open_param(stmt, parameter);
    size_t len = length < 0 ? strlen(text) : (size_t)length;
    if (p == NULL) {
        return RDB_ERROR;
    }
    bool plain = (p->type.oid == OID_TEXT || p->type.oid == OID_VARCHAR) && len <= VALUE_BYTES_MAX &&
                 memchr(text, '\0', len) == NULL && utf8_valid(text, len, NULL) &&
                 session_facts(stmt->conn->session)->database_encoding == NULL;
    if (!plain) { /* also to say what is wrong with it */
        return read_value(stmt, p, text, len, false);
    }
    p->has_heap = len > STRVIEW_INLINE;
    return heap_str(&p->heap, text, len, (StrView *)p->value) ? close_param(stmt, p)
                                                              : conn_fail(stmt->conn, ST_OUT_OF_MEMORY, NULL);
}

int rdb_bind_binary(rdb_stmt *stmt, int parameter, const void *bytes, size_t length)
{
    if (bytes == NULL) {
        return rdb_bind_null(stmt, parameter);
    }
    StmtParam *p = open_param(stmt, parameter);
    return p == NULL ? RDB_ERROR : read_value(stmt, p, bytes, length, true);
}

static int out_of_range(rdb_stmt *t, const StmtParam *p)
{
    char name[TYPE_NAME_BYTES];
    type_name_text(p->type.oid, name);
    return conn_fail(t->conn, ST_NUMERIC_VALUE_OUT_OF_RANGE, "value out of range for type %s", name);
}

/* false: the type does not have it. */
static bool put_integer(StmtParam *p, int64_t v)
{
    bool is_unsigned = type_is_unsigned_i32(p->type.oid);
    switch (p->type.phys) {
    case P_I64:
        memcpy(p->value, &v, sizeof v);
        return (v >= 0 || !type_is_unsigned_i64(p->type.oid)) && datetime_has(p->type.oid, v);
    case P_I32:
        memcpy(p->value, &(int32_t){(int32_t)v}, 4);
        return is_unsigned ? v == (uint32_t)v : v == (int32_t)v && datetime_has(p->type.oid, v);
    case P_I16: memcpy(p->value, &(int16_t){(int16_t)v}, 2); return v == (int16_t)v;
    case P_F64: memcpy(p->value, &(double){(double)v}, 8); return true;
    case P_F32: memcpy(p->value, &(float){(float)v}, 4); return true;
    default: memcpy(p->value, &(uint8_t){v != 0}, 1); return true;
    }
}

int rdb_bind_int64(rdb_stmt *stmt, int parameter, int64_t value)
{
    StmtParam *p = open_param(stmt, parameter);
    if (p == NULL) {
        return RDB_ERROR;
    }
    if (p->type.phys <= P_F64 && p->type.oid != OID_CHAR) {
        return put_integer(p, value) ? close_param(stmt, p) : out_of_range(stmt, p);
    }
    char text[24];
    int len = snprintf(text, sizeof text, "%lld", (long long)value);
    return read_value(stmt, p, text, (size_t)len, false);
}

int rdb_bind_double(rdb_stmt *stmt, int parameter, double value)
{
    StmtParam *p = open_param(stmt, parameter);
    if (p == NULL) {
        return RDB_ERROR;
    }
    if (p->type.phys == P_F64) {
        memcpy(p->value, &value, sizeof value);
        return close_param(stmt, p);
    }
    if (p->type.phys == P_F32) {
        float v = (float)value;
        memcpy(p->value, &v, sizeof v);
        return isinf(v) && !isinf(value) ? out_of_range(stmt, p) : close_param(stmt, p);
    }
    if (p->type.phys < P_F32 && p->type.oid != OID_CHAR) { /* to the nearest integer, as SQL's casts */
        double whole = rint(value);
        bool fits = whole >= -0x1p63 && whole < 0x1p63 && put_integer(p, (int64_t)whole);
        return fits ? close_param(stmt, p) : out_of_range(stmt, p);
    }
    char text[32];
    int len = IN_C_LOCALE(snprintf(text, sizeof text, "%.17g", value));
    return read_value(stmt, p, text, (size_t)len, false);
}

/* ---- added rows ---- */

void stmt_drop_added_rows(rdb_stmt *t)
{
    AddedRows *added = &t->added;
    if (added->values.n > ADDED_VALUES_KEPT) {
        VEC_DONE(&added->values);
    }
    added->values.n = 0;
    added->feed = (ParamFeed){0};
    arena_reset(&added->strings);
}

/* false: memory. */
static bool copy_param(rdb_stmt *t, uint32_t i, ExprParam *out)
{
    const StmtParam *p = &t->params[i];
    STATIC_ASSERT(sizeof out->value == sizeof p->value, "a parameter is copied whole");
    out->is_null = t->values[i].p == NULL;
    memcpy(&out->value, p->value, sizeof p->value);
    if (out->is_null || p->type.phys != P_STR || out->value.str.len <= STRVIEW_INLINE) {
        return true;
    }
    const StrView bound = out->value.str;
    return heap_str(&t->added.strings, strview_ptr(&bound), bound.len, &out->value.str);
}

int rdb_may_add_rows(const rdb_stmt *stmt)
{
    return stmt != NULL && stmt->statement != NULL && statement_rows_are_independent(stmt->statement);
}

int rdb_add_row(rdb_stmt *stmt)
{
    if (stmt == NULL) {
        return RDB_ERROR;
    }
    if (stmt->statement == NULL) {
        return stmt->conn->session == NULL
                   ? conn_fail(stmt->conn, ST_CONNECTION_DOES_NOT_EXIST, "the connection is closed")
                   : conn_fail(stmt->conn, ST_FEATURE_NOT_SUPPORTED, "rows can be added only to a prepared statement");
    }
    if (stmt->running) {
        rdb_reset(stmt);
    }
    AddedRows *added = &stmt->added;
    bool kept = VEC_RESERVE(&added->values, stmt->n_params);
    for (uint32_t i = 0; kept && i < stmt->n_params; i++) {
        kept = copy_param(stmt, i, &added->values.v[added->values.n + i]);
    }
    if (!kept) {
        return conn_fail(stmt->conn, ST_OUT_OF_MEMORY, "out of memory");
    }
    added->values.n += stmt->n_params;
    added->feed.n_rows++;
    return RDB_OK;
}
