/*
 * parquet/writer.c: row groups and the footer.
 */
#include "base/text/distinct_names.h"
#include "parquet/writer_int.h"

enum { ARENA_BYTES = 8192 };

static Status add_columns(ParquetWriter *w, const RecordFields *columns)
{
    Budget *budget = w->cx->budget;
    Str *names = ARENA_ARRAY(&w->arena, Str, columns->n);
    w->columns = ARENA_ARRAY(&w->arena, ColumnWriter, columns->n);
    for (uint32_t i = 0; names != NULL && i < columns->n; i++) {
        names[i] = str_from(columns->names[i]);
    }
    if (names == NULL || w->columns == NULL || !names_make_distinct(names, columns->n, &w->arena, budget)) {
        return ctx_nomem(w->cx, columns->n * sizeof *w->columns);
    }
    for (; w->n_columns < columns->n; w->n_columns++) {
        ColumnWriter *c = &w->columns[w->n_columns];
        *c = (ColumnWriter){.name = names[w->n_columns], .pages.budget = budget};
        strbuf_init(&c->plain, budget);
        strbuf_init(&c->scales, budget);
        strbuf_init(&c->definitions, budget);
        strbuf_init(&c->repetitions, budget);
        parquet_column_choose(c, &columns->types[w->n_columns], w->options.numerics_as_text);
    }
    return ST_OK;
}

Status parquet_writer_new(Ctx *cx, const SessionFacts *facts, const RecordFields *columns, ParquetOptions options,
                          ParquetWriter **out_writer)
{
    ParquetWriter *w = *out_writer = mem_alloc(cx->budget, sizeof *w);
    if (w == NULL) {
        return ctx_nomem(cx, sizeof *w);
    }
    ASSERT(options.group_rows > 0);
    *w = (ParquetWriter){.cx = cx, .facts = *facts, .options = options};
    /* Values that are written as text must be read back the same under any settings. */
    w->facts.date_style = DATESTYLE_ISO;
    w->facts.interval_style = INTERVALSTYLE_POSTGRES;
    w->facts.extra_float_digits = 1;
    arena_init(&w->arena, cx->budget, ARENA_BYTES);
    arena_init(&w->scratch, cx->budget, ARENA_BYTES);
    strbuf_init(&w->groups, cx->budget);
    strbuf_init(&w->dictionary, cx->budget);
    strbuf_init(&w->page, cx->budget);
    strbuf_init(&w->spool.newest, cx->budget);
    TRY(parquet_limit(cx, columns->n, SOURCE_COLUMNS_MAX, "columns"));
    return columns->n > 0 ? add_columns(w, columns) : parquet_unsupported(cx, "no columns");
}

void parquet_writer_free(ParquetWriter *w)
{
    if (w == NULL) {
        return;
    }
    for (uint32_t i = 0; i < w->n_columns; i++) {
        ColumnWriter *c = &w->columns[i];
        strbuf_done(&c->plain);
        strbuf_done(&c->scales);
        strbuf_done(&c->definitions);
        strbuf_done(&c->repetitions);
        VEC_DONE(&c->pages);
    }
    PageBuffer *buffers[] = {&w->slots, &w->codes, &w->numbers, &w->compressed};
    for (size_t i = 0; i < ARRAY_LEN(buffers); i++) {
        parquet_buffer_done(w->cx, buffers[i]);
    }
    strbuf_done(&w->groups);
    strbuf_done(&w->dictionary);
    strbuf_done(&w->page);
    strbuf_done(&w->spool.newest);
    temp_free(w->spool.file);
    arena_done(&w->scratch);
    arena_done(&w->arena);
    mem_free(w->cx->budget, w, sizeof *w);
}

/* ---- row groups ---- */

/* Writes the oldest row group. */
static Status flush_group(ParquetWriter *w, StrBuf *out)
{
    const uint64_t plain_start = w->plain_bytes;
    ThriftWriter group = {.out = &w->groups};
    if (w->offset == 0) {
        strbuf_puts(out, PARQUET_MAGIC);
        w->offset = MAGIC_BYTES;
    }
    TRY(w->spool.n_groups > 0 ? parquet_spool_pop(w) : ST_OK);
    for (uint32_t i = 0; i < w->n_columns; i++) {
        TRY(w->columns[i].is_open ? parquet_column_settle(w, &w->columns[i]) : ST_OK);
    }
    if (w->group_rows == 0) {
        return ST_OK;
    }
    thrift_put_list(&group, F_GROUP_CHUNKS, THRIFT_STRUCT, w->n_columns);
    for (uint32_t i = 0; i < w->n_columns; i++) {
        TRY(parquet_column_flush(w, &w->columns[i], out));
    }
    thrift_put_i64(&group, F_GROUP_BYTES, w->plain_bytes - plain_start);
    thrift_put_i64(&group, F_GROUP_ROWS, w->group_rows);
    thrift_put_end(&group);
    w->n_groups++;
    w->n_rows += w->group_rows;
    w->group_rows = 0;
    return out->failed || w->groups.failed ? ctx_nomem(w->cx, out->len) : ST_OK;
}

/* Moves the row group to the temporary file. If that has no room, the open columns stay text. */
static Status hold_group(ParquetWriter *w)
{
    TRY(parquet_spool_push(w));
    const Status st = parquet_spool_store(w);
    if (st != ST_CONFIGURATION_LIMIT && st != ST_DISK_FULL) {
        return st;
    }
    err_clear(w->cx->err);
    for (ColumnWriter *c = w->columns; c < w->columns + w->n_columns; c++) {
        c->why_text = c->is_open ? "No temporary file can hold the rows until its scale is known." : c->why_text;
        c->is_open = false;
    }
    w->is_settled = true;
    return ST_OK;
}

static Status end_group(ParquetWriter *w, bool is_last, StrBuf *out)
{
    for (uint32_t i = 0; i < w->n_columns && !is_last; i++) {
        if (w->columns[i].is_open) {
            return hold_group(w);
        }
    }
    w->is_settled = true;
    TRY(w->spool.n_groups > 0 && w->group_rows > 0 ? parquet_spool_push(w) : ST_OK);
    return flush_group(w, out);
}

/* Pages end only between two calls of parquet_column_add, so each call gets no more than a page of strings. */
static uint32_t rows_that_fit(const Vector *v, const uint16_t *rows, uint32_t n)
{
    size_t bytes = 0;
    uint32_t i = 0;
    for (; i < n && bytes < PAGE_BYTES_WANTED; i++) {
        bytes += vec_is_null(v, rows[i]) ? 0 : ((const StrView *)v->data)[rows[i] & vec_mask(v)].len;
    }
    return i;
}

Status parquet_write(ParquetWriter *w, const Chunk *chunk, uint32_t *io_row, StrBuf *out)
{
    uint16_t rows[VECTOR_SIZE];
    const uint64_t room = w->options.group_rows - w->group_rows;
    uint32_t n = chunk_rows(chunk) - *io_row;
    size_t bytes = 0;
    ASSERT(n > 0 && n <= VECTOR_SIZE);
    if (w->is_settled && w->spool.n_groups > 0) {
        return flush_group(w, out);
    }
    n = n < room ? n : (uint32_t)room;
    for (uint32_t i = 0; i < n; i++) {
        rows[i] = (uint16_t)sel_row(chunk->sel, *io_row + i);
    }
    for (uint32_t i = 0; i < w->n_columns; i++) {
        n = chunk->columns[i].phys == P_STR ? rows_that_fit(&chunk->columns[i], rows, n) : n;
    }
    for (uint32_t i = 0; i < w->n_columns; i++) {
        ColumnWriter *c = &w->columns[i];
        TRY(parquet_column_add(w, c, &chunk->columns[i], rows, n));
        TRY(parquet_column_end_page(w, c, true));
        bytes += c->plain.len + c->definitions.len + c->repetitions.len;
    }
    *io_row += n;
    w->group_rows += n;
    return n == room || bytes >= PARQUET_GROUP_BYTES ? end_group(w, false, out) : ST_OK;
}

/* ---- the footer ---- */

static void put_logical_type(const Annotation *a, ThriftWriter logical)
{
    ThriftWriter t = thrift_put_struct(&logical, a->meaning);
    if (a->meaning == MEANS_DECIMAL) {
        thrift_put_i32(&t, F_DECIMAL_SCALE, a->scale);
        thrift_put_i32(&t, F_DECIMAL_PRECISION, a->precision);
    } else if (a->meaning == MEANS_INTEGER) {
        thrift_put_field(&t, F_INTEGER_BITS, THRIFT_I8);
        strbuf_putc(t.out, (char)a->bits);
        thrift_put_field(&t, F_INTEGER_SIGNED, THRIFT_TRUE);
    } else if (a->meaning == MEANS_TIME || a->meaning == MEANS_TIMESTAMP) {
        thrift_put_field(&t, F_TIME_UTC, a->is_utc ? THRIFT_TRUE : THRIFT_FALSE);
        ThriftWriter unit = thrift_put_struct(&t, F_TIME_UNIT);
        thrift_put_empty(&unit, a->unit);
        thrift_put_end(&unit);
    }
    thrift_put_end(&t);
    thrift_put_end(&logical);
}

/* Ends a SchemaElement with the annotation in both its forms. */
static void put_annotation(const Annotation *a, ThriftWriter *element)
{
    for (size_t i = 0; i < CONVERTED_TYPES; i++) {
        const Annotation *old = &parquet_converted_types[i];
        if (old->meaning == a->meaning && old->unit == a->unit && old->bits == a->bits && !old->is_unsigned) {
            thrift_put_i32(element, F_ELEMENT_CONVERTED, i);
        }
    }
    if (a->meaning == MEANS_DECIMAL) {
        thrift_put_i32(element, F_ELEMENT_SCALE, a->scale);
        thrift_put_i32(element, F_ELEMENT_PRECISION, a->precision);
    }
    if (a->meaning != MEANS_NOTHING) {
        put_logical_type(a, thrift_put_struct(element, F_ELEMENT_LOGICAL));
    }
    thrift_put_end(element);
}

static void put_group(Str name, Repetition repetition, uint32_t n_children, Meaning meaning, StrBuf *out)
{
    ThriftWriter element = {.out = out};
    thrift_put_i32(&element, F_ELEMENT_REPETITION, repetition);
    thrift_put_binary(&element, F_ELEMENT_NAME, name);
    thrift_put_i32(&element, F_ELEMENT_CHILDREN, n_children);
    put_annotation(&(Annotation){.meaning = meaning}, &element);
}

static void put_column(const ColumnWriter *c, StrBuf *out)
{
    ThriftWriter element = {.out = out};
    if (c->is_list) {
        put_group(c->name, OPTIONAL, 1, MEANS_LIST, out);
        put_group(STR_LIT("list"), REPEATED, 1, MEANS_NOTHING, out);
    }
    thrift_put_i32(&element, F_ELEMENT_TYPE, c->storage);
    if (c->storage == STORAGE_FIXED) {
        thrift_put_i32(&element, F_ELEMENT_LENGTH, c->width);
    }
    thrift_put_i32(&element, F_ELEMENT_REPETITION, OPTIONAL);
    thrift_put_binary(&element, F_ELEMENT_NAME, c->is_list ? STR_LIT("element") : c->name);
    put_annotation(&c->annotation, &element);
}

static void put_schema(const ParquetWriter *w, ThriftWriter *file)
{
    size_t n = 1;
    for (uint32_t i = 0; i < w->n_columns; i++) {
        n += w->columns[i].is_list ? 3 : 1;
    }
    thrift_put_list(file, F_FILE_SCHEMA, THRIFT_STRUCT, n);
    put_group(STR_LIT("schema"), REQUIRED, w->n_columns, MEANS_NOTHING, file->out);
    for (uint32_t i = 0; i < w->n_columns; i++) {
        put_column(&w->columns[i], file->out);
    }
}

const char *parquet_writer_why_text(const ParquetWriter *w, uint32_t column)
{
    return w->columns[column].why_text;
}

static void put_numerics(const ParquetWriter *w, ThriftWriter *file)
{
    char marks[SOURCE_COLUMNS_MAX] = "";
    ThriftWriter pair = {.out = file->out};
    bool has_mark = false;
    for (uint32_t i = 0; i < w->n_columns; i++) {
        const ColumnWriter *c = &w->columns[i];
        marks[i] = (char)(c->why_text != NULL ? NUMERICS_AS_TEXT
                          : c->mixes_scales   ? NUMERICS_WITH_SCALES
                                              : NUMERICS_NONE);
        has_mark |= marks[i] != NUMERICS_NONE;
    }
    if (has_mark) {
        thrift_put_list(file, F_FILE_PAIRS, THRIFT_STRUCT, 1);
        thrift_put_binary(&pair, F_PAIR_KEY, STR_LIT(PARQUET_KEY_NUMERICS));
        thrift_put_binary(&pair, F_PAIR_VALUE, (Str){marks, w->n_columns});
        thrift_put_end(&pair);
    }
}

static Status put_footer(const ParquetWriter *w, StrBuf *out)
{
    const size_t start = out->len;
    ThriftWriter file = {.out = out};
    thrift_put_i32(&file, F_FILE_VERSION, 1);
    put_schema(w, &file);
    thrift_put_i64(&file, F_FILE_ROWS, w->n_rows);
    thrift_put_list(&file, F_FILE_GROUPS, THRIFT_STRUCT, w->n_groups);
    strbuf_append(out, w->groups.p, w->groups.len);
    put_numerics(w, &file);
    thrift_put_binary(&file, F_FILE_CREATOR, STR_LIT(PARQUET_CREATOR RDB_VERSION));
    thrift_put_list(&file, F_FILE_ORDERS, THRIFT_STRUCT, w->n_columns);
    for (uint32_t i = 0; i < w->n_columns; i++) {
        ThriftWriter order = {.out = out};
        thrift_put_empty(&order, F_ORDER_OF_TYPE);
        thrift_put_end(&order);
    }
    thrift_put_end(&file);
    TRY(parquet_limit(w->cx, out->len - start, PARQUET_FOOTER_BYTES_MAX, "bytes in its footer"));
    strbuf_append(out, &(uint32_t){(uint32_t)(out->len - start)}, LENGTH_BYTES);
    strbuf_puts(out, PARQUET_MAGIC);
    return out->failed ? ctx_nomem(w->cx, out->len) : ST_OK;
}

Status parquet_writer_finish(ParquetWriter *w, StrBuf *out, bool *out_is_done)
{
    TRY(end_group(w, true, out));
    *out_is_done = w->spool.n_groups == 0;
    return *out_is_done ? put_footer(w, out) : ST_OK;
}
