/*
 * parquet/page.c: the headers and stored bytes of a chunk's pages, through a window on the file. Nothing outside the chunk is read.
 */
#include "parquet/reader_int.h"

#include "base/minmax.h"

enum { HEADER_BYTES = 256, HEADER_BYTES_MAX = 16 << 20 }; /* a header may have long statistics */

static uint64_t bytes_left(const Pages *p, uint64_t offset)
{
    return p->chunk->offset + p->chunk->bytes - offset;
}

/* The header of the next page is read along. */
static Status fetch(Pages *p, uint64_t offset, uint64_t bytes, Str *out)
{
    ASSERT(offset >= p->chunk->offset && bytes <= bytes_left(p, offset));
    if (p->window.p == NULL || offset < p->window_offset || offset + bytes > p->window_offset + p->window.len) {
        const uint64_t least = p->input->read_bytes_min, left = bytes_left(p, offset);
        const uint64_t wanted = MAX(bytes, least) + HEADER_BYTES;
        TRY(parquet_buffer_resize(p->cx, &p->window, MIN(wanted, left)));
        p->window_offset = offset;
        TRY(left > 0 ? p->input->read(p->input->arg, offset, p->window.p, p->window.len, p->cx->err) : ST_OK);
    }
    *out = (Str){p->window.p + (offset - p->window_offset), bytes};
    return ST_OK;
}

static void read_details(ThriftField f, ParquetPage *io)
{
    while (thrift_next(&f)) {
        switch (f.id) {
        case F_DATA_VALUES: io->n_entries = thrift_u31(&f); break;
        case F_DATA_ENCODING: io->encoding = thrift_u31(&f); break;
        case F_DATA_DEFINITIONS: io->definitions = io->type == PAGE_OF_DATA ? thrift_u31(&f) : 0; break;
        case F_DATA_REPETITIONS: io->repetitions = thrift_u31(&f); break;
        default: break;
        }
    }
}

static void read_details_v2(ThriftField f, ParquetPage *io)
{
    while (thrift_next(&f)) {
        switch (f.id) {
        case F_V2_VALUES: io->n_entries = thrift_u31(&f); break;
        case F_V2_ENCODING: io->encoding = thrift_u31(&f); break;
        case F_V2_DEFINITIONS: io->definitions = thrift_u31(&f); break;
        case F_V2_REPETITIONS: io->repetitions = thrift_u31(&f); break;
        case F_V2_COMPRESSED: io->is_uncompressed |= !thrift_bool(&f); break;
        default: break;
        }
    }
}

static void read_header(Bytes *in, ParquetPage *io)
{
    for (ThriftField f = {.in = in}; thrift_next(&f);) {
        switch (f.id) {
        case F_PAGE_TYPE: io->type = thrift_u31(&f); break;
        case F_PAGE_BYTES: io->bytes = thrift_u31(&f); break;
        case F_PAGE_STORED: io->stored_bytes = thrift_u31(&f); break;
        case F_PAGE_CRC:
            io->crc = (uint32_t)thrift_integer(&f);
            io->has_crc = true;
            break;
        case F_PAGE_DATA:
        case F_PAGE_DICTIONARY: read_details(thrift_struct(&f), io); break;
        case F_PAGE_V2: read_details_v2(thrift_struct(&f), io); break;
        default: break;
        }
    }
}

/* A header does not tell its length, so more is read until it is whole. */
Status parquet_next_header(Pages *p, ParquetPage *out_header)
{
    const uint64_t left = bytes_left(p, p->next);
    TRY(ctx_poll(p->cx));
    for (uint64_t bytes = HEADER_BYTES; bytes <= HEADER_BYTES_MAX; bytes *= 16) {
        ParquetPage h = {.type = UINT32_MAX, .is_uncompressed = p->chunk->codec == PARQUET_UNCOMPRESSED};
        Str start;
        TRY(fetch(p, p->next, MIN(bytes, left), &start));
        Bytes in = bytes_of(start);
        read_header(&in, &h);
        h.offset = p->next + (start.len - in.left);
        if (!in.failed && h.type != UINT32_MAX && h.stored_bytes <= bytes_left(p, h.offset)) {
            p->next = h.offset + h.stored_bytes;
            *out_header = h;
            return ST_OK;
        }
    }
    return parquet_damaged(p->cx, left == 0 ? "a column lacks pages" : "the header of a page is damaged");
}

Status parquet_fetch_page(Pages *p, const ParquetPage *header, Str *out_stored)
{
    TRY(fetch(p, header->offset, header->stored_bytes, out_stored));
    return !header->has_crc || parquet_crc(*out_stored) == header->crc
               ? ST_OK
               : parquet_damaged(p->cx, "a page does not match its checksum");
}
