/*
 * lib/row.c: the values of a row, as numbers, texts and bytes.
 */
#include "lib/lib_int.h"

#include "base/arena_large.h"
#include "types/numeric/numeric.h"

/* ---- columns ---- */

int rdb_column_count(const rdb_stmt *stmt)
{
    /* The columns of a run go with its portal. */
    return stmt != NULL && stmt->columns != NULL && (stmt->portal != NULL || !stmt->is_query) ? (int)stmt->columns->n : 0;
}

static bool has_column(const rdb_stmt *t, int column)
{
    return column >= 0 && column < rdb_column_count(t);
}

const char *rdb_column_name(const rdb_stmt *stmt, int column)
{
    return has_column(stmt, column) ? stmt->columns->v[column].name : NULL;
}

uint32_t rdb_column_type(const rdb_stmt *stmt, int column)
{
    return has_column(stmt, column) ? stmt->columns->v[column].type.oid : 0;
}

/* ---- where a value lies ---- */

/* NULL: there is none, or it is NULL. */
static const void *value_at(const rdb_stmt *t, int column, uint32_t row)
{
    if (!has_column(t, column) || t->portal == NULL || row >= t->rows) {
        return NULL;
    }
    const Vector *v = &t->chunk->columns[column];
    uint32_t at = sel_row(t->chunk->sel, row);
    return vec_is_null(v, at) ? NULL : vec_at(v, at);
}

/* Of the row that was stepped to. */
static const void *current_value(const rdb_stmt *t, int column)
{
    return t != NULL ? value_at(t, column, t->at) : NULL;
}

int rdb_is_null(const rdb_stmt *stmt, int column)
{
    return current_value(stmt, column) == NULL;
}

/* ---- numbers ---- */

static Int128 load_i128(const void *p)
{
    Int128 v;
    memcpy(&v, p, sizeof v);
    return v;
}

/* A numeric, cut to an integer or as a double. */
static void read_numeric(const rdb_stmt *t, const ValueType *type, const void *p, int64_t *out_integer,
                         double *out_real)
{
    Arena scratch;
    Error err;
    Ctx cx;
    Num n, whole;
    Budget *budget = conn_budget(t->conn);
    err_clear(&err);
    arena_init(&scratch, budget, 256);
    ctx_init(&cx, &err, budget, &scratch);
    Status st =
        type->phys == P_STR
            ? num_from_view(&cx, &scratch, p, &n)
            : num_from_i128(&cx, &scratch, type->phys == P_I64 ? *(const int64_t *)p : load_i128(p), type->scale, &n);
    if (st == ST_OK && out_real != NULL) {
        *out_real = IN_C_LOCALE(num_to_f64(&n));
    } else if (st == ST_OK && num_trunc(&cx, &scratch, &n, 0, &whole) == ST_OK && !num_to_i64(&whole, out_integer)) {
        *out_integer = whole.kind == NUM_NAN ? 0 : num_sign(&whole) < 0 ? INT64_MIN : INT64_MAX;
    }
    arena_done(&scratch);
}

static int64_t whole(double v)
{
    return v >= 0x1p63 ? INT64_MAX : v >= -0x1p63 ? (int64_t)v : v < 0 ? INT64_MIN : 0; /* NaN: 0 */
}

int64_t rdb_int64(const rdb_stmt *stmt, int column)
{
    const void *p = current_value(stmt, column);
    int64_t v = 0;
    if (p == NULL) {
        return 0;
    }
    const ValueType *type = &stmt->columns->v[column].type;
    if (type->oid == OID_NUMERIC) {
        read_numeric(stmt, type, p, &v, NULL);
        return v;
    }
    switch (type->phys) {
    case P_BOOL: return *(const uint8_t *)p;
    case P_I16: return *(const int16_t *)p;
    case P_I32: return type_is_unsigned_i32(type->oid) ? (int64_t) * (const uint32_t *)p : *(const int32_t *)p;
    case P_I64: return *(const int64_t *)p;
    case P_F32: return whole((double)*(const float *)p);
    case P_F64: return whole(*(const double *)p);
    default: return 0;
    }
}

double rdb_double(const rdb_stmt *stmt, int column)
{
    const void *p = current_value(stmt, column);
    double v = 0;
    if (p == NULL) {
        return 0;
    }
    const ValueType *type = &stmt->columns->v[column].type;
    if (type->oid == OID_NUMERIC) {
        read_numeric(stmt, type, p, NULL, &v);
        return v;
    }
    return type->phys == P_F64   ? *(const double *)p
           : type->phys == P_F32 ? (double)*(const float *)p
                                 : (double)rdb_int64(stmt, column);
}

/* ---- texts and bytes ---- */

bool type_is_text(Oid type)
{
    return type == OID_TEXT || type == OID_VARCHAR || type == OID_BPCHAR || type == OID_NAME || type == OID_JSON ||
           type == OID_UNKNOWN || type == OID_CSTRING;
}

/* In its text or binary form, in t->texts. */
static const char *written(rdb_stmt *t, int column, const void *p, bool binary, size_t *out_len)
{
    const ValueType *type = &t->columns->v[column].type;
    Str text;
    if (type_is_text(type->oid)) {
        text = strview_str(p);
    } else {
        strbuf_reset(&t->text);
        Session *s = t->conn->session;
        if (IN_C_LOCALE(t->is_set_aside && !binary ? session_write_styled(s, &t->style, type, p, &t->text)
                                                   : session_write_value(s, type, p, binary, &t->text)) != ST_OK) {
            conn_failed(t->conn);
            return NULL;
        }
        text = strbuf_str(&t->text);
    }
    const char *copy =
        type_is_text(type->oid) ? arena_strndup(&t->texts, text.p, text.len) : arena_take_text(&t->texts, &t->text);
    if (copy == NULL) {
        conn_fail(t->conn, ST_OUT_OF_MEMORY, "out of memory");
        return NULL;
    }
    t->has_texts = true;
    if (out_len != NULL) {
        *out_len = text.len;
    }
    return copy;
}

const char *rdb_text(rdb_stmt *stmt, int column, size_t *length)
{
    return stmt != NULL ? rdb_chunk_text(stmt, column, stmt->at, length) : NULL;
}

const char *rdb_chunk_text(rdb_stmt *stmt, int column, uint32_t row, size_t *length)
{
    const void *p = value_at(stmt, column, row);
    return p != NULL ? written(stmt, column, p, false, length) : NULL;
}

const void *rdb_binary(rdb_stmt *stmt, int column, size_t *length)
{
    const void *p = current_value(stmt, column);
    if (p == NULL) {
        return NULL;
    }
    Oid type = rdb_column_type(stmt, column);
    if (!type_is_text(type) && type != OID_BYTEA) {
        return written(stmt, column, p, true, length);
    }
    if (length != NULL) {
        *length = ((const StrView *)p)->len;
    }
    return strview_ptr(p);
}
