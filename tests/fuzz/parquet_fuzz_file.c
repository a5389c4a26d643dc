/*
 * The Parquet reader: no file may make it crash or leak, and all values that it gives are valid. They are printed, and written
 * to a second file, which must give the same text. The file's first two bytes, which the reader ignores, choose a failing allocation.
 */
#include <stdlib.h>

#include "base/try.h"
#include "parquet/reader.h"
#include "parquet/writer.h"

enum { ROWS_MAX = 5000, BUDGET_BYTES = 64 << 20 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

typedef struct Pass {
    FnCtx fx;
    Str bytes;
    bool filters, widens;
    ParquetReader *reader;
    ParquetWriter *writer;
    uint32_t columns[SOURCE_COLUMNS_MAX];
    StrBuf text, copy;
} Pass;

static Status read_range(void *arg, uint64_t offset, char *out, size_t bytes, Error *err)
{
    const Str *file = arg;
    (void)err;
    ASSERT(offset <= file->len && bytes <= file->len - offset);
    memcpy(out, file->p + offset, bytes);
    return ST_OK;
}

static Status take_chunk(Pass *p, const ParquetFile *file, const Chunk *chunk)
{
    for (uint32_t i = 0; i < chunk_rows(chunk); i++) {
        for (uint32_t k = 0; k < chunk->ncolumns; k++) {
            const Vector *v = &chunk->columns[k];
            const uint32_t row = sel_row(chunk->sel, i);
            strbuf_putc(&p->text, vec_is_null(v, row) ? '-' : '+');
            TRY(vec_is_null(v, row) ? ST_OK : type_out(&p->fx, &file->columns.types[k], vec_at(v, row), &p->text));
        }
    }
    for (uint32_t row = 0; row < chunk_rows(chunk);) {
        TRY(parquet_write(p->writer, chunk, &row, &p->copy));
    }
    return p->text.failed ? ST_OUT_OF_MEMORY : ST_OK;
}

/* As if another file had the type of the next column here. */
static Status widen(Ctx *cx, ParquetFile *file, uint32_t column)
{
    ValueType type = file->columns.types[(column + 1) % file->columns.n];
    const ValueType *own = &file->columns.types[column];
    Status st = parquet_is_untyped(file, column) ? ST_OK : parquet_widen(cx, own, column % 2 == 0 ? own : NULL, &type);
    if (st == ST_OK) {
        st = parquet_retype(cx, cx->arena, column, &type, file);
    }
    return st == ST_NOT_FOUND ? ST_OK : st;
}

static Status read_all(Pass *p)
{
    Ctx *cx = p->fx.cx;
    const ParquetInput input = {.bytes = p->bytes.len, .arg = &p->bytes, .read = read_range};
    ParquetFile *file = NULL;
    TRY(parquet_describe(cx, cx->arena, &input, &file));
    ASSERT(file->columns.n > 0);
    for (uint32_t i = 0; i < file->columns.n; i++) {
        double unused = 0;
        p->columns[i] = i;
        TRY(p->widens ? widen(cx, file, i) : ST_OK);
        parquet_add_statistics(cx, file, i, &(SourceEstimate){0}, &unused);
    }
    const HeapPredicate test = {.column = (uint16_t)(p->bytes.len % file->columns.n), .test = HEAP_IS_NOT_NULL};
    const SourceRequest request = {
        p->columns, file->columns.n, {&test, p->filters}, p->filters ? 1 : VECTOR_SIZE, NULL};
    TRY(file->n_rows <= ROWS_MAX ? parquet_reader_new(cx, file, &input, &request, &p->reader) : ST_END);
    const ParquetOptions options = {.codec = PARQUET_LZ4, .group_rows = ROWS_MAX, .numerics_as_text = true};
    TRY(parquet_writer_new(cx, p->fx.facts, &file->columns, options, &p->writer));
    for (uint32_t group = 0; group < file->n_groups; group++) {
        Chunk *chunk = NULL;
        parquet_reader_seek(p->reader, group);
        for (bool reads = parquet_group_may_pass(cx, file, group, request.predicates); reads; reads = chunk != NULL) {
            TRY(parquet_reader_next(p->reader, (SourcePredicates){0}, &chunk));
            TRY(chunk != NULL ? take_chunk(p, file, chunk) : ST_OK);
        }
    }
    return parquet_writer_finish(p->writer, &p->copy, &(bool){false});
}

static Status run(Ctx *cx, Pass *p)
{
    p->fx = (FnCtx){.cx = cx, .arena = cx->arena, .facts = &session_facts_default};
    strbuf_init(&p->text, cx->budget);
    strbuf_init(&p->copy, cx->budget);
    const Status st = read_all(p);
    parquet_reader_free(p->reader);
    parquet_writer_free(p->writer);
    return st;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    MemFault fault = {.countdown = size > 2 && data[0] != 'P' ? load_u16(data) % 2048 : -1};
    Pass first = {.bytes = {(const char *)data, size}, .filters = size % 2 == 0, .widens = size % 3 == 0};
    Budget budget;
    Arena arena;
    Error err;
    Ctx cx;
    budget_init(&budget, "fuzz", NULL, BUDGET_BYTES, 0);
    budget.fault = &fault;
    arena_init(&arena, &budget, 4096);
    err_clear(&err);
    ctx_init(&cx, &err, &budget, &arena);
    if (run(&cx, &first) == ST_OK) {
        Pass second = {.bytes = strbuf_str(&first.copy)};
        const Status st = run(&cx, &second);
        ASSERT(utf8_valid(first.text.p, first.text.len, NULL) && strlen(first.text.p) == first.text.len);
        ASSERT(st == ST_OUT_OF_MEMORY || (st == ST_OK && str_eq(strbuf_str(&first.text), strbuf_str(&second.text))));
        strbuf_done(&second.text);
        strbuf_done(&second.copy);
    }
    strbuf_done(&first.text);
    strbuf_done(&first.copy);
    arena_done(&arena);
    budget_done(&budget);
    return 0;
}
