/*
 * arrow/message.c: headers and bodies of schemas and record batches, as "Serialization and Interprocess Communication"
 * in Arrow's columnar format specifies them.
 */
#include "arrow/message.h"

#include "arrow/flatbuffer.h"
#include "arrow/metadata.h"

enum { BODY_ALIGNMENT = 8, FRAME_BYTES = 8 };

/* Returns the open reference to the header's table. */
static size_t add_message(FlatBuilder *b, int kind, size_t body_bytes)
{
    const size_t message = flat_add_table(b, b->start, MESSAGE_SLOTS);
    flat_set(b, message, MESSAGE_VERSION, METADATA_V5);
    flat_set(b, message, MESSAGE_HEADER_KIND, kind);
    flat_set(b, message, MESSAGE_BODY_BYTES, (int64_t)body_bytes);
    return flat_open(b, message, MESSAGE_HEADER);
}

/* ---- schemas ---- */

static void add_type(FlatBuilder *b, size_t from, const ArrowField *f)
{
    const size_t type = flat_add_table(b, from, TYPE_SLOTS);
    const int64_t bits = 8 * (int64_t)f->width;
    switch (f->kind) {
    case ARROW_INT:
        flat_set(b, type, INT_BITS, bits);
        flat_set(b, type, INT_SIGNED, !f->is_unsigned);
        break;
    case ARROW_FLOAT: flat_set(b, type, FLOAT_PRECISION, bits == 32 ? PRECISION_SINGLE : PRECISION_DOUBLE); break;
    case ARROW_DECIMAL:
        flat_set(b, type, DECIMAL_PRECISION, f->precision);
        flat_set(b, type, DECIMAL_SCALE, f->scale);
        flat_set(b, type, DECIMAL_BITS, bits);
        break;
    case ARROW_DATE: flat_set(b, type, TEMPORAL_UNIT, bits == 32 ? DATE_IN_DAYS : DATE_IN_MILLISECONDS); break;
    case ARROW_TIME:
        flat_set(b, type, TEMPORAL_UNIT, f->unit);
        flat_set(b, type, TIME_BITS, bits);
        break;
    case ARROW_TIMESTAMP:
    case ARROW_INTERVAL:
    case ARROW_DURATION:
        flat_set(b, type, TEMPORAL_UNIT, f->unit);
        if (f->is_utc) {
            flat_add_string(b, flat_open(b, type, TIMESTAMP_ZONE), STR_LIT("UTC"));
        }
        break;
    case ARROW_FIXED_BINARY:
    case ARROW_FIXED_LIST: flat_set(b, type, FIXED_SIZE, f->width); break;
    case ARROW_UNION: flat_set(b, type, UNION_MODE, UNION_DENSE); break;
    default: break;
    }
}

static void add_metadata(FlatBuilder *b, size_t from, const char *const *metadata)
{
    size_t n = 0;
    while (metadata[2 * n] != NULL) {
        n++;
    }
    const size_t first = flat_add_vector(b, from, n, sizeof(uint32_t));
    for (size_t i = 0; i < n; i++) {
        const size_t pair = flat_add_table(b, first + i * sizeof(uint32_t), PAIR_SLOTS);
        flat_add_string(b, flat_open(b, pair, PAIR_KEY), str_from(metadata[2 * i]));
        flat_add_string(b, flat_open(b, pair, PAIR_VALUE), str_from(metadata[2 * i + 1]));
    }
}

static void add_fields(FlatBuilder *b, size_t from, const ArrowField *fields, uint32_t n)
{
    const size_t first = flat_add_vector(b, from, n, sizeof(uint32_t));
    for (uint32_t i = 0; i < n; i++) {
        const ArrowField *f = &fields[i];
        const size_t field = flat_add_table(b, first + i * sizeof(uint32_t), FIELD_SLOTS);
        flat_add_string(b, flat_open(b, field, FIELD_NAME), str_from(f->name));
        flat_set(b, field, FIELD_NULLABLE, !f->not_null);
        flat_set(b, field, FIELD_KIND, f->kind);
        add_type(b, flat_open(b, field, FIELD_TYPE), f);
        add_fields(b, flat_open(b, field, FIELD_CHILDREN), f->children, f->n_children);
        if (f->metadata != NULL) {
            add_metadata(b, flat_open(b, field, FIELD_METADATA), f->metadata);
        }
    }
}

void arrow_put_schema_header(const ArrowField *fields, uint32_t n_fields, StrBuf *out)
{
    FlatBuilder b = flat_begin(out);
    const size_t schema = flat_add_table(&b, add_message(&b, HEADER_SCHEMA, 0), SCHEMA_SLOTS);
    add_fields(&b, flat_open(&b, schema, SCHEMA_FIELDS), fields, n_fields);
    flat_end(&b);
}

/* ---- record batches ---- */

static size_t padding_after(size_t bytes)
{
    return -bytes % BODY_ALIGNMENT;
}

size_t arrow_body_bytes(const ArrowBatch *batch)
{
    size_t bytes = 0;
    for (const ArrowBuffers *a = batch->arrays; a < batch->arrays + batch->n_arrays; a++) {
        for (unsigned i = 0; i < a->n_buffers; i++) {
            bytes += a->buffers[i].len + padding_after(a->buffers[i].len);
        }
    }
    return bytes;
}

void arrow_put_batch_header(const ArrowBatch *batch, StrBuf *out)
{
    FlatBuilder b = flat_begin(out);
    const size_t table = flat_add_table(&b, add_message(&b, HEADER_BATCH, arrow_body_bytes(batch)), BATCH_SLOTS);
    size_t n_buffers = 0, offset = 0;
    for (uint32_t i = 0; i < batch->n_arrays; i++) {
        n_buffers += batch->arrays[i].n_buffers;
    }
    flat_set(&b, table, BATCH_ROWS, batch->rows);
    size_t node = flat_add_vector(&b, flat_open(&b, table, BATCH_NODES), batch->n_arrays, sizeof(NodeEntry));
    size_t buffer = flat_add_vector(&b, flat_open(&b, table, BATCH_BUFFERS), n_buffers, sizeof(BufferEntry));
    for (const ArrowBuffers *a = batch->arrays; a < batch->arrays + batch->n_arrays; a++) {
        flat_store(&b, node, &(NodeEntry){a->length, a->null_count}, sizeof(NodeEntry));
        node += sizeof(NodeEntry);
        for (unsigned i = 0; i < a->n_buffers; i++) {
            flat_store(&b, buffer, &(BufferEntry){offset, a->buffers[i].len}, sizeof(BufferEntry));
            buffer += sizeof(BufferEntry);
            offset += a->buffers[i].len + padding_after(a->buffers[i].len);
        }
    }
    flat_end(&b);
}

void arrow_put_body(const ArrowBatch *batch, StrBuf *out)
{
    static const char ZEROS[BODY_ALIGNMENT] = {0};
    if (!strbuf_reserve(out, arrow_body_bytes(batch))) {
        return;
    }
    for (const ArrowBuffers *a = batch->arrays; a < batch->arrays + batch->n_arrays; a++) {
        for (unsigned i = 0; i < a->n_buffers; i++) {
            strbuf_append(out, a->buffers[i].p, a->buffers[i].len);
            strbuf_append(out, ZEROS, padding_after(a->buffers[i].len));
        }
    }
}

/* ---- streams ---- */

/* A frame is a marker and the length of the header. With a length of zero it ends the stream. */
void arrow_stream_end(StrBuf *out)
{
    strbuf_append(out, "\xFF\xFF\xFF\xFF\0\0\0\0", FRAME_BYTES);
}

static size_t begin_frame(StrBuf *out)
{
    arrow_stream_end(out);
    return out->len;
}

static void end_frame(size_t header, StrBuf *out)
{
    if (!out->failed) {
        store_u32(out->p + header - sizeof(uint32_t), (uint32_t)(out->len - header));
    }
}

void arrow_stream_schema(const ArrowField *fields, uint32_t n_fields, StrBuf *out)
{
    const size_t header = begin_frame(out);
    arrow_put_schema_header(fields, n_fields, out);
    end_frame(header, out);
}

void arrow_stream_batch(const ArrowBatch *batch, StrBuf *out)
{
    const size_t header = begin_frame(out);
    arrow_put_batch_header(batch, out);
    end_frame(header, out);
    arrow_put_body(batch, out);
}
