/*
 * parquet/scales.c: gives the values of a DECIMAL the scales that they had as numerics (NUMERICS_WITH_SCALES).
 */
#include "parquet/reader_int.h"
#include "types/numeric/numeric.h"

Status parquet_read_with_scales(Ctx *cx, Arena *arena, uint32_t column, ParquetFile *io_file)
{
    const ParquetField *f = &io_file->fields[column];
    if ((f->kind != FIELD_LEAF && !field_is_array(f)) || !io_file->leaves[f->first_leaf].has_scales) {
        return ST_OK;
    }
    const ValueType unbounded = value_type_of(io_file->types[column].oid);
    return parquet_retype(cx, arena, column, &unbounded, io_file);
}

static Status read_page(Pages *pages, uint64_t n_entries, PageBuffer *out)
{
    ParquetPage header;
    Str stored;
    TRY(parquet_next_header(pages, &header));
    TRY(parquet_fetch_page(pages, &header, &stored));
    if (header.type != PAGE_OF_DATA || header.bytes != n_entries ||
        (header.is_uncompressed && stored.len != n_entries)) {
        return parquet_damaged(pages->cx, "the scales of a decimal are missing");
    }
    if (!header.is_uncompressed) {
        return parquet_decompress(pages->cx, pages->chunk->codec, stored, header.bytes, out);
    }
    TRY(parquet_buffer_resize(pages->cx, out, stored.len));
    memcpy(out->p, stored.p, stored.len);
    return ST_OK;
}

static Status read_scales(LeafReader *r)
{
    const ParquetChunk *values = r->pages.chunk;
    const uint64_t end = values->offset + values->bytes;
    const ParquetChunk rest = {.offset = end, .bytes = r->pages.input->bytes - end, .codec = values->codec};
    Pages pages = {.cx = r->pages.cx, .input = r->pages.input, .chunk = &rest, .next = end};
    const Status st = read_page(&pages, values->n_entries, &r->scales);
    parquet_buffer_done(pages.cx, &pages.window);
    return st;
}

static Status set_scale(Ctx *cx, Arena *heap, uint8_t scale, StrView *io_value)
{
    const StrView stored = *io_value;
    Num padded, own;
    TRY(num_from_view(cx, heap, &stored, &padded));
    TRY(num_trunc(cx, heap, &padded, scale, &own));
    if (num_cmp(&padded, &own) != 0) {
        return parquet_damaged(cx, "a decimal has more digits than its scale");
    }
    return num_to_view(cx, heap, &own, io_value);
}

Status parquet_leaf_restore_scales(LeafReader *r)
{
    if (!r->leaf->has_scales || r->leaf->type.oid != OID_NUMERIC || r->leaf->type.typmod != -1) {
        return ST_OK;
    }
    if (r->scales.len == 0) {
        TRY(read_scales(r));
    }
    ASSERT(r->values.phys == P_STR && r->chunk_left + r->page_left + r->n <= r->scales.len);
    const uint8_t *scales = (const uint8_t *)r->scales.p + (r->scales.len - r->chunk_left - r->page_left - r->n);
    parquet_leaf_look_up(r);
    for (uint32_t i = 0; i < r->n; i++) {
        if (!vec_is_null(&r->values, i) && scales[i] != r->leaf->annotation.scale) {
            TRY(set_scale(r->pages.cx, &r->values.heap, scales[i], vec_at(&r->values, i)));
        }
    }
    return ST_OK;
}
