/*
 * copy/copy_parquet.c: COPY FROM in the format parquet.
 *
 * A file is read from its end, so one that the client sends waits in a temporary file until it is whole. A vector that
 * has the type of its column is inserted as it is. Other values go through their text, so a column takes what it takes from CSV.
 */
#include "copy/copy_int.h"
#include "sources/sources.h"
#include "types/json/json.h"
#include "types/text/database_bytes.h"

typedef struct Load {
    Copy *c;
    FnCtx fx;
    const SourceTable *table;
    uint32_t *columns; /* of the table, for each of the COPY */
    SourceReader *reader;
    StrBuf text;
    uint64_t n_rows; /* before the current chunk */
} Load;

Status copy_parquet_receive(Copy *c, const char *data, size_t len)
{
    CopyFrom *in = &c->in;
    TRY(in->upload == NULL ? temp_create(c->env.vfs, c->env.temp_quota, &c->s->error, &in->upload) : ST_OK);
    TRY(len > 0 ? temp_write(in->upload, data, len, in->upload_bytes, &c->s->error) : ST_OK);
    in->upload_bytes += len;
    return ST_OK;
}

/* ---- columns ---- */

static Status refuse_columns(const Load *l, const char *lacking, const char *name)
{
    Error *err = &l->c->s->error;
    const Status st = err_set(err, ST_BAD_COPY_FILE_FORMAT, "%s has no column \"%s\"", lacking, name);
    err_hint(err, "List the columns to load after the table's name, or use MATCH_BY position.");
    return st;
}

/* Equal names are paired first, and then those that differ in case. */
static Status match_by_name(Load *l)
{
    const Copy *c = l->c;
    const RecordFields *file = &l->table->columns;
    bool is_taken[SOURCE_COLUMNS_MAX] = {false};
    memset(l->columns, UINT8_MAX, c->n_columns * sizeof *l->columns);
    for (int is_loose = 0; is_loose <= 1; is_loose++) {
        for (uint32_t i = 0; i < c->n_columns; i++) {
            const Str name = str_from(c->columns[i].name);
            for (uint32_t k = 0; k < file->n && l->columns[i] == UINT32_MAX; k++) {
                if (!is_taken[k] && (is_loose ? str_eq_ascii_nocase : str_eq)(name, str_from(file->names[k]))) {
                    is_taken[k] = true;
                    l->columns[i] = k;
                }
            }
            TRY(is_loose && l->columns[i] == UINT32_MAX ? refuse_columns(l, "the Parquet file", name.p) : ST_OK);
        }
    }
    for (uint32_t k = 0; k < sources_stored_columns(l->table) && !c->o.lists_columns; k++) {
        TRY(is_taken[k] ? ST_OK : refuse_columns(l, "the table", file->names[k]));
    }
    return ST_OK;
}

static Status match_by_position(Load *l)
{
    const uint32_t n = l->c->n_columns, stored = sources_stored_columns(l->table);
    for (uint32_t i = 0; i < n; i++) {
        l->columns[i] = i;
    }
    return n == stored ? ST_OK
                       : err_set(&l->c->s->error, ST_BAD_COPY_FILE_FORMAT,
                                 "the Parquet file has %u columns, but COPY expects %u", stored, n);
}

/* ---- values ---- */

/* char(n) would pad a shorter text, and both types refuse a longer one. */
static bool texts_fit(const ValueType *to, const Vector *v, uint32_t n)
{
    const uint32_t chars = (uint32_t)to->typmod - 4;
    for (uint32_t row = 0; row < n && to->typmod >= 0; row++) {
        const StrView *text = (const StrView *)v->data + (row & vec_mask(v));
        if (!vec_is_null(v, row) &&
            (to->oid == OID_BPCHAR ? utf8_length(strview_ptr(text), text->len) != chars : text->len > chars)) {
            return false;
        }
    }
    return true;
}

static bool fits_as_it_is(const ValueType *from, const CopyColumn *column, const Vector *v, uint32_t n)
{
    const ValueType *to = &column->type;
    if (from->oid == OID_TEXT && column->reader == COPY_READ_TEXT) {
        return texts_fit(to, v, n);
    }
    return from->oid == to->oid && rep_same(from, to) &&
           (to->typmod == -1 || to->typmod == from->typmod ||
            (from->precision > 0 && from->precision <= to->precision));
}

/* False: one of the types is no integer, or the value is too large. */
static bool convert_integer(const ValueType *from, const void *value, const CopyColumn *column, void *out)
{
    if ((from->oid != OID_INT2 && from->oid != OID_INT4 && from->oid != OID_INT8) || column->reader < COPY_READ_I16 ||
        column->reader > COPY_READ_I64) {
        return false;
    }
    const int64_t n = from->oid == OID_INT8   ? *(const int64_t *)value
                      : from->oid == OID_INT4 ? *(const int32_t *)value
                                              : *(const int16_t *)value;
    switch (column->reader) {
    case COPY_READ_I16: return !__builtin_add_overflow(n, 0, (int16_t *)out);
    case COPY_READ_I32: return !__builtin_add_overflow(n, 0, (int32_t *)out);
    default: *(int64_t *)out = n; return true;
    }
}

/* Nested values fill arrays and composite types by way of JSON, and a list is written as a vector's text is. */
static bool goes_as_json(const ValueType *from, const CopyColumn *column)
{
    const Oid to = column->type.oid;
    const bool has_usual_array_text = type_element(to) != 0 && type_by_oid(type_element(to))->delim == ',';
    return to == OID_JSON || to == OID_JSONB || from->oid == OID_JSONB ||
           (type_element(from->oid) != 0 && !has_usual_array_text);
}

/* Older writers do not mark their strings, so bytes may be meant as text. */
static Status convert_value(Load *l, const ValueType *from, const void *value, const CopyColumn *column, Vector *v,
                            uint32_t row)
{
    if (from->oid == OID_TEXT || from->oid == OID_JSON) {
        return copy_read_value(&l->fx, column, strview_str(value), v, row);
    }
    if (from->oid == OID_BYTEA && column->reader == COPY_READ_TEXT) {
        return type_in(&l->fx, &column->type, strview_str(value), &v->heap, vec_at(v, row));
    }
    if (convert_integer(from, value, column, vec_at(v, row))) {
        return ST_OK;
    }
    const bool as_json = goes_as_json(from, column);
    bool is_null = false;
    strbuf_reset(&l->text);
    TRY(as_json ? json_put_value(&l->fx, from, value, false, &l->text) : type_out(&l->fx, from, value, &l->text));
    TRY(l->text.failed ? ctx_nomem(l->fx.cx, l->text.len) : ST_OK);
    if (!as_json || column->type.oid == OID_JSON) {
        return copy_read_value(&l->fx, column, strbuf_str(&l->text), v, row);
    }
    TRY(json_take_value(&l->fx, strbuf_str(&l->text), &column->type, &v->heap, vec_at(v, row), &is_null));
    return is_null ? copy_read_value(&l->fx, column, (Str){0}, v, row) : ST_OK;
}

static Status convert_column(Load *l, const Chunk *chunk, uint32_t i)
{
    const CopyColumn *column = &l->c->columns[i];
    const ValueType *type = &l->table->columns.types[l->columns[i]];
    const Vector *from = &chunk->columns[i];
    Vector *to = &l->c->in.rows.columns[i];
    TRY(vector_check_encoding(&l->fx, type, from, NULL, chunk->count));
    if (fits_as_it_is(type, column, from, chunk->count)) {
        vec_ref(to, from);
        return ST_OK;
    }
    for (uint32_t row = 0; row < chunk->count; row++) {
        const Status st = vec_is_null(from, row) ? copy_read_value(&l->fx, column, (Str){0}, to, row)
                                                 : convert_value(l, type, vec_at(from, row), column, to, row);
        if (st != ST_OK) {
            copy_add_context(l->c, l->n_rows + row + 1, column->name, NULL);
            return st;
        }
    }
    return ST_OK;
}

/* ---- rows ---- */

static Status load_chunk(Load *l, const Chunk *chunk)
{
    CopyFrom *in = &l->c->in;
    ASSERT(chunk->sel == NULL);
    for (uint32_t i = 0; i < l->c->n_columns; i++) {
        TRY(convert_column(l, chunk, i));
    }
    for (uint32_t row = 0; row < chunk->count; row++) {
        in->row_at[row].line = ++l->n_rows;
    }
    in->rows.count = chunk->count;
    return copy_feed(l->c);
}

static Status load(Load *l)
{
    const Copy *c = l->c;
    const TableSource *source = l->table->source;
    const SourcePredicates none = {0};
    TRY(c->o.matches_by_position ? match_by_position(l) : match_by_name(l));
    const SourceRequest request = {l->columns, c->n_columns, none, c->in.rows.capacity, l->fx.facts};
    TRY(source->open(l->fx.cx, l->table, &request, &l->reader));
    for (uint32_t part = 0; part < l->table->n_parts; part++) {
        bool has_rows = false;
        TRY(source->seek(l->reader, part, none, &has_rows));
        for (Chunk *chunk = NULL; has_rows; has_rows = chunk != NULL) {
            TRY(source->next(l->reader, none, &chunk));
            TRY(chunk != NULL ? load_chunk(l, chunk) : ST_OK);
        }
    }
    return ST_OK;
}

Status copy_parquet_load(Copy *c)
{
    Ctx *cx = &c->s->cx;
    SessionFacts facts = *c->env.facts;
    facts.date_style = DATESTYLE_ISO;
    facts.extra_float_digits = 1;
    Load l = {.c = c, .fx = {.cx = cx, .arena = cx->arena, .facts = &facts}};
    l.columns = ARENA_ARRAY(cx->arena, uint32_t, c->n_columns);
    ValueType *types = ARENA_ARRAY(cx->arena, ValueType, c->n_columns);
    const char **names = ARENA_ARRAY(cx->arena, const char *, c->n_columns);
    if (l.columns == NULL || types == NULL || names == NULL) {
        return ctx_nomem(cx, c->n_columns * sizeof *l.columns);
    }
    for (uint32_t i = 0; i < c->n_columns; i++) {
        types[i] = c->columns[i].type;
        names[i] = c->columns[i].name;
    }
    const RecordFields targets = {c->n_columns, types, c->o.matches_by_position ? NULL : names};
    TRY(c->file == NULL ? copy_parquet_receive(c, "", 0) : ST_OK);
    TRY(c->file == NULL ? sources_describe_upload(&l.fx, c->in.upload, c->in.upload_bytes, &targets, &l.table)
                        : sources_describe_parquet(&l.fx, c->file, &targets, &l.table));
    l.fx.arena = &c->in.batch;
    strbuf_init(&l.text, cx->budget);
    const Status st = load(&l);
    if (l.reader != NULL) {
        l.table->source->close(l.reader);
    }
    strbuf_done(&l.text);
    return st;
}
