/*
 * parquet/column_writer.c: what a column has collected becomes a chunk: a dictionary, pages with checksums, and statistics.
 *
 * Only the encodings that every reader knows are used: plain, dictionary and runs, in pages of the first version.
 */
#include <math.h>

#include "base/minmax.h"
#include "base/varint.h"
#include "parquet/writer_int.h"

enum { PAGE_ENTRIES_WANTED = 16 * VECTOR_SIZE, REPEATS_MIN = 5, DICTIONARY_MAX = 1 << 16, BOUND_BYTES_MAX = 256 };

static PageEnd last_end(const ColumnWriter *c)
{
    return c->pages.n > 0 ? c->pages.v[c->pages.n - 1] : (PageEnd){0};
}

Status parquet_column_end_page(ParquetWriter *w, ColumnWriter *c, bool only_if_full)
{
    const PageEnd start = last_end(c), end = {c->definitions.len, c->n_values, c->plain.len};
    const bool ends = end.entries - start.entries >= (only_if_full ? PAGE_ENTRIES_WANTED : 1) ||
                      end.bytes - start.bytes >= PAGE_BYTES_WANTED;
    return !ends || VEC_PUSH(&c->pages, end) ? ST_OK : ctx_nomem(w->cx, sizeof end);
}

/* ---- the dictionary ---- */

typedef struct Slot {
    uint64_t key;
    uint32_t code;   /* plus one; 0 = the slot is free */
    uint32_t offset; /* in w->dictionary */
} Slot;

static const uint64_t MIXER = UINT64_C(0x9e3779b97f4a7c15);

/* A value of up to 8 bytes is its own key. A longer one has a hash above its first 4 bytes, so equal keys mean equal lengths. */
static inline uint64_t key_of(const char *p, size_t len)
{
    if (len <= sizeof(uint64_t)) {
        return load_few(p, len);
    }
    uint64_t hash = load_u64(p + len - sizeof hash) * MIXER;
    for (size_t at = 0; at + sizeof hash < len; at += sizeof hash) {
        hash = (hash ^ hash >> 32 ^ load_u64(p + at)) * MIXER;
    }
    return hash >> 32 << 32 | load_u32(p);
}

/* The number of entries; 0 if there are too many, or too many of them collide. */
static uint32_t find_codes(ParquetWriter *w, const ColumnWriter *c, size_t n_max, unsigned bits)
{
    enum { PROBES_MAX = 256 };
    Slot *slots = (Slot *)(void *)w->slots.p;
    uint32_t *codes = (uint32_t *)(void *)w->codes.p, n = 0;
    const size_t width = c->width, mask = ((size_t)1 << bits) - 1;
    const char *p = c->plain.p;
    for (size_t i = 0, end = c->n_values; i < end; i++) {
        const size_t len = width > 0 ? width : LENGTH_BYTES + load_u32(p);
        const uint64_t key = key_of(p, len), home = (key ^ key >> 32) * MIXER >> (64 - bits);
        Slot *s = &slots[home];
        for (size_t probes = 1;
             s->code != 0 && (s->key != key || (len > sizeof key && memcmp(w->dictionary.p + s->offset, p, len) != 0));
             probes++) {
            if (probes == PROBES_MAX) {
                return 0;
            }
            s = &slots[(home + probes) & mask];
        }
        if (s->code == 0) {
            if (n == n_max || w->dictionary.len + len > PAGE_BYTES_WANTED || !strbuf_reserve(&w->dictionary, len)) {
                return 0;
            }
            *s = (Slot){key, ++n, (uint32_t)w->dictionary.len};
            strbuf_append(&w->dictionary, p, len);
        }
        codes[i] = s->code - 1;
        p += len;
    }
    return n;
}

static Status try_dictionary(ParquetWriter *w, const ColumnWriter *c, uint32_t *out_n)
{
    const size_t n_max = MIN(c->n_values / REPEATS_MIN, DICTIONARY_MAX);
    const unsigned bits = packed_bits_for(n_max) + 1;
    *out_n = 0;
    if (n_max == 0 || c->storage == STORAGE_BOOLEAN) {
        return ST_OK;
    }
    TRY(parquet_buffer_resize(w->cx, &w->slots, sizeof(Slot) << bits));
    TRY(parquet_buffer_resize(w->cx, &w->codes, c->n_values * sizeof(uint32_t)));
    memset(w->slots.p, 0, w->slots.len);
    strbuf_reset(&w->dictionary);
    *out_n = find_codes(w, c, n_max, bits);
    return w->dictionary.failed ? ctx_nomem(w->cx, w->dictionary.len) : ST_OK;
}

/* ---- statistics ---- */

static double float_at(const char *p, size_t width)
{
    float narrow;
    double wide;
    memcpy(width == sizeof narrow ? (void *)&narrow : &wide, p, width == sizeof narrow ? sizeof narrow : sizeof wide);
    return width == sizeof narrow ? (double)narrow : wide;
}

static inline bool is_less(const ColumnWriter *c, Str a, Str b)
{
    switch (c->storage) {
    case STORAGE_INT32: return (int32_t)load_u32(a.p) < (int32_t)load_u32(b.p);
    case STORAGE_INT64: return (int64_t)load_u64(a.p) < (int64_t)load_u64(b.p);
    case STORAGE_FLOAT:
    case STORAGE_DOUBLE: return float_at(a.p, a.len) < float_at(b.p, b.len);
    default: break;
    }
    if (a.len == 0 || b.len == 0 || a.p[0] == b.p[0]) {
        return str_cmp(a, b) < 0;
    }
    return c->annotation.meaning == MEANS_DECIMAL ? (int8_t)a.p[0] < (int8_t)b.p[0] : (uint8_t)a.p[0] < (uint8_t)b.p[0];
}

/* Readers differ in where NaN stands, so a chunk that has one gets no bounds. */
static bool find_bounds(const ColumnWriter *c, Str values, Str *out_min, Str *out_max)
{
    static const char zeros[2 * sizeof(double)] = {[sizeof(double) - 1] = '\x80'}; /* -0, then +0 */
    const bool is_float = c->storage == STORAGE_FLOAT || c->storage == STORAGE_DOUBLE;
    Str min = {0}, max = {0};
    for (const char *p = values.p; p < values.p + values.len;) {
        const Str v = c->width > 0 ? (Str){p, c->width} : (Str){p + LENGTH_BYTES, load_u32(p)};
        if (is_float && isnan(float_at(v.p, v.len))) {
            return false;
        }
        min = min.p == NULL || is_less(c, v, min) ? v : min;
        max = max.p == NULL || is_less(c, max, v) ? v : max;
        p = v.p + v.len;
    }
    if (min.p == NULL || max.p == NULL) {
        return false;
    }
    *out_min = is_float && float_at(min.p, min.len) == 0 ? (Str){zeros + sizeof(double) - min.len, min.len} : min;
    *out_max = is_float && float_at(max.p, max.len) == 0 ? (Str){zeros + sizeof(double), max.len} : max;
    return min.len <= BOUND_BYTES_MAX && max.len <= BOUND_BYTES_MAX;
}

static void put_statistics(const ParquetWriter *w, const ColumnWriter *c, uint32_t n_dictionary, ThriftWriter t)
{
    Str min, max;
    thrift_put_i64(&t, F_STAT_NULLS, c->definitions.len - c->n_values);
    if (n_dictionary > 0) {
        thrift_put_i64(&t, F_STAT_DISTINCT, n_dictionary);
    }
    if (find_bounds(c, strbuf_str(n_dictionary > 0 ? &w->dictionary : &c->plain), &min, &max)) {
        thrift_put_binary(&t, F_STAT_MAX, max);
        thrift_put_binary(&t, F_STAT_MIN, min);
    }
    thrift_put_end(&t);
}

/* ---- pages ---- */

static Status put_page(ParquetWriter *w, unsigned type, unsigned encoding, size_t n, const StrBuf *body, StrBuf *out)
{
    const size_t start = out->len;
    Str stored = strbuf_str(body);
    TRY(body->failed ? ctx_nomem(w->cx, body->len) : ctx_poll(w->cx));
    TRY(parquet_limit(w->cx, body->len, PARQUET_PAGE_BYTES_MAX / 2, "bytes in a page that is written"));
    if (w->options.codec != PARQUET_UNCOMPRESSED) {
        TRY(parquet_compress(w->cx, w->options.codec, stored, &w->compressed));
        stored = (Str){w->compressed.p, w->compressed.len};
    }
    ThriftWriter header = {.out = out};
    thrift_put_i32(&header, F_PAGE_TYPE, type);
    thrift_put_i32(&header, F_PAGE_BYTES, body->len);
    thrift_put_i32(&header, F_PAGE_STORED, stored.len);
    thrift_put_i32(&header, F_PAGE_CRC, parquet_crc(stored));
    ThriftWriter details = thrift_put_struct(&header, type == PAGE_OF_DATA ? F_PAGE_DATA : F_PAGE_DICTIONARY);
    thrift_put_i32(&details, F_DATA_VALUES, n);
    thrift_put_i32(&details, F_DATA_ENCODING, encoding);
    if (type == PAGE_OF_DATA) {
        thrift_put_i32(&details, F_DATA_DEFINITIONS, ENCODING_RLE);
        thrift_put_i32(&details, F_DATA_REPETITIONS, ENCODING_RLE);
    }
    thrift_put_end(&details);
    thrift_put_end(&header);
    w->plain_bytes += out->len - start + body->len;
    strbuf_append(out, stored.p, stored.len);
    w->offset += out->len - start;
    return ST_OK;
}

static Status put_levels(ParquetWriter *w, const char *levels, size_t n, unsigned max)
{
    const size_t start = w->page.len;
    strbuf_append(&w->page, &(uint32_t){0}, LENGTH_BYTES);
    if (memcmp(levels, levels + 1, n - 1) == 0) {
        varint_append(&w->page, n << 1);
        strbuf_putc(&w->page, levels[0]);
    } else {
        TRY(parquet_buffer_resize(w->cx, &w->numbers, n * sizeof(uint32_t)));
        uint32_t *numbers = (uint32_t *)(void *)w->numbers.p;
        for (size_t i = 0; i < n; i++) {
            numbers[i] = (uint8_t)levels[i];
        }
        parquet_runs_write(numbers, n, packed_bits_for(max), &w->page);
    }
    if (!w->page.failed) {
        store_u32(w->page.p + start, (uint32_t)(w->page.len - start - LENGTH_BYTES));
    }
    return ST_OK;
}

static void put_bits(Str booleans, StrBuf *out)
{
    for (size_t first = 0; first < booleans.len; first += 8) {
        unsigned byte = 0;
        for (size_t i = first; i < first + 8 && i < booleans.len; i++) {
            byte |= (unsigned)booleans.p[i] << (i - first);
        }
        strbuf_putc(out, (char)byte);
    }
}

static Status put_data(ParquetWriter *w, const ColumnWriter *c, size_t page, uint32_t n_dictionary, StrBuf *out)
{
    const PageEnd start = page > 0 ? c->pages.v[page - 1] : (PageEnd){0}, end = c->pages.v[page];
    const size_t n = end.entries - start.entries;
    const Str plain = {c->plain.p + start.bytes, end.bytes - start.bytes};
    strbuf_reset(&w->page);
    TRY(c->is_list ? put_levels(w, c->repetitions.p + start.entries, n, 1) : ST_OK);
    TRY(put_levels(w, c->definitions.p + start.entries, n, c->is_list ? LEVEL_ELEMENT : 1));
    if (n_dictionary > 0) {
        const unsigned bits = packed_bits_for((n_dictionary - 1) | 1);
        strbuf_putc(&w->page, (char)bits);
        parquet_runs_write((uint32_t *)(void *)w->codes.p + start.values, end.values - start.values, bits, &w->page);
    } else if (c->storage == STORAGE_BOOLEAN) {
        put_bits(plain, &w->page);
    } else {
        strbuf_append(&w->page, plain.p, plain.len);
    }
    return put_page(w, PAGE_OF_DATA, n_dictionary > 0 ? ENCODING_RLE_DICTIONARY : ENCODING_PLAIN, n, &w->page, out);
}

/* ---- the chunk ---- */

/* Where the chunk began. */
typedef struct ChunkStart {
    uint64_t offset, data_offset, plain_bytes;
} ChunkStart;

static void put_metadata(ParquetWriter *w, const ColumnWriter *c, ChunkStart start, uint32_t n_dictionary)
{
    static const int encodings[] = {ENCODING_PLAIN, ENCODING_RLE, ENCODING_RLE_DICTIONARY};
    const Str path[] = {c->name, STR_LIT("list"), STR_LIT("element")};
    const size_t n_encodings = ARRAY_LEN(encodings) - (n_dictionary == 0), depth = c->is_list ? ARRAY_LEN(path) : 1;
    ThriftWriter chunk = {.out = &w->groups};
    thrift_put_i64(&chunk, F_CHUNK_OFFSET, 0);
    ThriftWriter meta = thrift_put_struct(&chunk, F_CHUNK_META);
    thrift_put_i32(&meta, F_META_TYPE, c->storage);
    thrift_put_list(&meta, F_META_ENCODINGS, THRIFT_I32, n_encodings);
    for (size_t i = 0; i < n_encodings; i++) {
        thrift_put_zigzag(meta.out, encodings[i]);
    }
    thrift_put_list(&meta, F_META_PATH, THRIFT_BINARY, depth);
    for (size_t i = 0; i < depth; i++) {
        thrift_put_bytes(meta.out, path[i]);
    }
    thrift_put_i32(&meta, F_META_CODEC, w->options.codec);
    thrift_put_i64(&meta, F_META_VALUES, c->definitions.len);
    thrift_put_i64(&meta, F_META_BYTES, w->plain_bytes - start.plain_bytes);
    thrift_put_i64(&meta, F_META_STORED, w->offset - start.offset);
    thrift_put_i64(&meta, F_META_DATA_AT, start.data_offset);
    if (n_dictionary > 0) {
        thrift_put_i64(&meta, F_META_DICTIONARY_AT, start.offset);
    }
    put_statistics(w, c, n_dictionary, thrift_put_struct(&meta, F_META_STATISTICS));
    thrift_put_end(&meta);
    thrift_put_end(&chunk);
}

Status parquet_column_flush(ParquetWriter *w, ColumnWriter *c, StrBuf *out)
{
    ChunkStart start = {.offset = w->offset, .plain_bytes = w->plain_bytes};
    uint32_t n_dictionary = 0;
    TRY(parquet_column_end_page(w, c, false));
    TRY(try_dictionary(w, c, &n_dictionary));
    TRY(n_dictionary > 0 ? put_page(w, PAGE_OF_DICTIONARY, ENCODING_PLAIN, n_dictionary, &w->dictionary, out) : ST_OK);
    start.data_offset = w->offset;
    for (size_t i = 0; i < c->pages.n; i++) {
        TRY(put_data(w, c, i, n_dictionary, out));
    }
    put_metadata(w, c, start, n_dictionary);
    if (c->scales.len > 0) {
        TRY(put_page(w, PAGE_OF_DATA, ENCODING_PLAIN, c->scales.len, &c->scales, out));
    }
    parquet_column_reset(c);
    return ST_OK;
}

void parquet_column_reset(ColumnWriter *c)
{
    strbuf_reset(&c->plain);
    strbuf_reset(&c->scales);
    strbuf_reset(&c->definitions);
    strbuf_reset(&c->repetitions);
    c->n_values = c->pages.n = 0;
}
