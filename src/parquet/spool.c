/*
 * parquet/spool.c: a queue of row groups, as their columns have collected them. They wait here until the last row has settled the
 * types of the file.
 *
 * A row group is a series of pieces in LZ4, each behind its length. The newest stays in memory, and the others are in a
 * temporary file.
 */
#include "parquet/writer_int.h"

#include "base/minmax.h"

enum { PIECE_BYTES = 1 << 20 };

/* The sizes of what a column has collected. */
typedef struct Collected {
    size_t n_rows, n_values, n_pages, plain, definitions, repetitions;
} Collected;

static Status put(ParquetWriter *w, const void *data, size_t bytes)
{
    StrBuf *newest = &w->spool.newest;
    for (size_t at = 0; at < bytes; at += PIECE_BYTES) {
        const Str piece = {(const char *)data + at, MIN(bytes - at, PIECE_BYTES)};
        TRY(parquet_compress(w->cx, PARQUET_LZ4, piece, &w->compressed));
        strbuf_append(newest, &(uint32_t){(uint32_t)w->compressed.len}, LENGTH_BYTES);
        strbuf_append(newest, w->compressed.p, w->compressed.len);
    }
    return newest->failed ? ctx_nomem(w->cx, bytes) : ctx_poll(w->cx);
}

Status parquet_spool_push(ParquetWriter *w)
{
    ASSERT(w->spool.newest.len == 0 && w->spool.read_bytes == 0);
    for (ColumnWriter *c = w->columns; c < w->columns + w->n_columns; c++) {
        const Collected sizes = {w->group_rows, c->n_values,        c->pages.n,
                                 c->plain.len,  c->definitions.len, c->repetitions.len};
        TRY(put(w, &sizes, sizeof sizes));
        TRY(put(w, c->pages.v, sizes.n_pages * sizeof *c->pages.v));
        TRY(put(w, c->plain.p, sizes.plain));
        TRY(put(w, c->definitions.p, sizes.definitions));
        TRY(put(w, c->repetitions.p, sizes.repetitions));
        parquet_column_reset(c);
    }
    w->group_rows = 0;
    w->spool.n_groups++;
    return ST_OK;
}

Status parquet_spool_store(ParquetWriter *w)
{
    Spool *s = &w->spool;
    TRY(s->file == NULL ? temp_create(w->options.vfs, w->options.temp_quota, w->cx->err, &s->file) : ST_OK);
    TRY(temp_write(s->file, s->newest.p, s->newest.len, s->file_bytes, w->cx->err));
    s->file_bytes += s->newest.len;
    s->newest.len = 0;
    return ST_OK;
}

static Status read_stored(ParquetWriter *w, void *out, size_t bytes)
{
    Spool *s = &w->spool;
    const uint64_t at = s->read_bytes;
    s->read_bytes += bytes;
    if (at < s->file_bytes) {
        return temp_read(s->file, out, bytes, at, w->cx->err);
    }
    ASSERT(s->read_bytes <= s->file_bytes + s->newest.len);
    memcpy(out, s->newest.p + (at - s->file_bytes), bytes);
    return ST_OK;
}

static Status take(ParquetWriter *w, void *out, size_t bytes)
{
    for (size_t at = 0; at < bytes; at += PIECE_BYTES) {
        const size_t len = MIN(bytes - at, PIECE_BYTES);
        uint32_t stored = 0;
        TRY(read_stored(w, &stored, sizeof stored));
        TRY(parquet_buffer_resize(w->cx, &w->compressed, stored));
        TRY(read_stored(w, w->compressed.p, stored));
        TRY(parquet_decompress(w->cx, PARQUET_LZ4, (Str){w->compressed.p, stored}, len, &w->numbers));
        memcpy((char *)out + at, w->numbers.p, len);
    }
    return ST_OK;
}

static Status take_buffer(ParquetWriter *w, size_t bytes, StrBuf *out)
{
    TRY(strbuf_reserve(out, bytes) ? take(w, out->p, bytes) : ctx_nomem(w->cx, bytes));
    out->len = bytes;
    return ST_OK;
}

Status parquet_spool_pop(ParquetWriter *w)
{
    ASSERT(w->spool.n_groups > 0 && w->group_rows == 0);
    for (ColumnWriter *c = w->columns; c < w->columns + w->n_columns; c++) {
        Collected sizes = {0};
        TRY(take(w, &sizes, sizeof sizes));
        const size_t bytes = sizes.n_pages * sizeof *c->pages.v;
        TRY(VEC_RESERVE(&c->pages, sizes.n_pages) ? take(w, c->pages.v, bytes) : ctx_nomem(w->cx, bytes));
        TRY(take_buffer(w, sizes.plain, &c->plain));
        TRY(take_buffer(w, sizes.definitions, &c->definitions));
        TRY(take_buffer(w, sizes.repetitions, &c->repetitions));
        w->group_rows = sizes.n_rows;
        c->n_values = sizes.n_values;
        c->pages.n = sizes.n_pages;
    }
    if (--w->spool.n_groups == 0) {
        temp_free(w->spool.file);
        w->spool.file = NULL;
        strbuf_reset(&w->spool.newest);
    }
    return ST_OK;
}
