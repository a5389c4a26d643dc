/*
 * parquet/column.c: the entries of a leaf as vectors (LeafReader).
 *
 * Work is put off until a batch needs it: skipping, fetching a page and its dictionary, and looking codes up. A dictionary
 * is converted and checked once. Booleans are read as the codes of the dictionary {false, true}.
 */
#include "parquet/reader_int.h"

#include "base/minmax.h"

Status parquet_leaf_init(LeafReader *r, Ctx *cx, Arena *arena, const ParquetInput *input, const ParquetLeaf *leaf)
{
    if (!vec_init(&r->values, (PhysType)leaf->type.phys, VECTOR_SIZE, arena)) {
        return ctx_nomem(cx, VECTOR_SIZE * sizeof(StrView));
    }
    r->leaf = leaf;
    r->pages = (Pages){.cx = cx, .input = input};
    arena_init(&r->dictionary_heap, cx->budget, 4096);
    return ST_OK;
}

void parquet_leaf_done(LeafReader *r)
{
    PageBuffer *buffers[] = {&r->pages.window,     &r->decompressed,      &r->decoded,
                             &r->dictionary_bytes, &r->dictionary_values, &r->scales};
    if (r->leaf == NULL) {
        return;
    }
    for (size_t i = 0; i < ARRAY_LEN(buffers); i++) {
        parquet_buffer_done(r->pages.cx, buffers[i]);
    }
    arena_done(&r->dictionary_heap);
    vec_done(&r->values);
}

void parquet_leaf_seek(LeafReader *r, const ParquetChunk *chunk)
{
    r->pages.chunk = chunk;
    r->pages.next = chunk->offset;
    r->chunk_left = chunk->n_entries;
    r->to_skip = r->page_left = r->n = r->at = 0;
    r->dictionary_page.offset = 0;
    r->dictionary = NULL;
    r->scales.len = 0;
}

/* ---- pages ---- */

static Status next_page(LeafReader *r)
{
    TRY(parquet_next_header(&r->pages, &r->page));
    const bool has_data = r->page.type == PAGE_OF_DATA || r->page.type == PAGE_OF_DATA_V2;
    r->page_left = has_data ? r->page.n_entries : 0;
    if (r->page_left > r->chunk_left || (r->page.type == PAGE_OF_DICTIONARY && r->dictionary_page.offset != 0)) {
        return parquet_damaged(r->pages.cx, "a column has more pages or values than the footer says");
    }
    if (r->page.type == PAGE_OF_DICTIONARY) {
        r->dictionary_page = r->page;
    }
    r->chunk_left -= r->page_left;
    r->is_page_open = false;
    return ST_OK;
}

Status parquet_leaf_limit(LeafReader *r, uint32_t *io_n)
{
    while (r->to_skip >= r->page_left) {
        r->to_skip -= r->page_left;
        TRY(next_page(r));
    }
    const uint32_t left = r->page_left - (uint32_t)r->to_skip;
    *io_n = MIN(left, *io_n);
    return ST_OK;
}

static Status set_dictionary(LeafReader *r, Str plain, uint32_t n)
{
    Bytes in = bytes_of(plain);
    TRY(parquet_buffer_resize(r->pages.cx, &r->dictionary_values, n * phys_bytes((PhysType)r->values.phys)));
    arena_reset(&r->dictionary_heap);
    r->dictionary = r->dictionary_values.p;
    r->n_dictionary = n;
    return parquet_convert(r->pages.cx, r->leaf, &in, n, &r->dictionary_heap, r->dictionary_values.p);
}

static Status read_dictionary(LeafReader *r)
{
    Ctx *cx = r->pages.cx;
    const ParquetPage *h = &r->dictionary_page;
    PageBuffer *bytes = &r->dictionary_bytes;
    Str stored;
    if (h->offset == 0 || h->n_entries > h->bytes || h->encoding > ENCODING_PLAIN_DICTIONARY) {
        return parquet_damaged(cx, "a dictionary is missing or damaged");
    }
    TRY(parquet_fetch_page(&r->pages, h, &stored));
    if (h->is_uncompressed) {
        TRY(parquet_buffer_resize(cx, bytes, stored.len));
        memcpy(bytes->p, stored.p, stored.len);
    } else {
        TRY(parquet_decompress(cx, r->pages.chunk->codec, stored, h->bytes, bytes));
    }
    return set_dictionary(r, (Str){bytes->p, bytes->len}, h->n_entries);
}

static Runs take_runs(Bytes *in, uint64_t bytes, uint32_t max)
{
    return (Runs){.in = bytes_of(bytes_take(in, bytes)), .bits = packed_bits_for(max)};
}

static Status open_levels(Ctx *cx, Bytes *in, uint32_t encoding, uint32_t max, Runs *out)
{
    *out = take_runs(in, max > 0 ? bytes_number(in, LENGTH_BYTES) : 0, max);
    return max == 0 || encoding == ENCODING_RLE ? ST_OK
                                                : parquet_unsupported(cx, "levels in another encoding than RLE");
}

static Status open_booleans(LeafReader *r, Bytes in)
{
    r->has_codes = true;
    TRY(set_dictionary(r, STR_LIT("\0\1"), 2));
    if (r->page.encoding == ENCODING_RLE) {
        r->code_runs = take_runs(&in, bytes_number(&in, LENGTH_BYTES), 1);
        return ST_OK;
    }
    r->code_runs = (Runs){.in = {.p = in.p}, .bits = 1, .left = in.left * 8, .packed = in.p};
    return r->page.encoding == ENCODING_PLAIN ? ST_OK : parquet_unsupported(r->pages.cx, "this encoding of booleans");
}

/* A page of nulls may have nothing here. */
static Status open_values(LeafReader *r, Bytes in)
{
    Ctx *cx = r->pages.cx;
    r->plain = in;
    if ((r->leaf->stored != NULL ? r->leaf->stored : r->leaf)->type.oid == OID_BOOL) {
        return open_booleans(r, in);
    }
    if (r->has_codes) {
        const unsigned bits = (unsigned)bytes_number(&in, 1);
        r->code_runs = (Runs){.in = in, .bits = bits};
        return bits <= 32 ? ST_OK : parquet_damaged(cx, "dictionary codes have more than 32 bits");
    }
    if (r->page.encoding != ENCODING_PLAIN && in.left > 0) {
        TRY(parquet_make_plain(cx, r->page.encoding, in, r->leaf->width, r->page.n_entries, &r->decoded));
        r->plain = bytes_of((Str){r->decoded.p, r->decoded.len});
    }
    return ST_OK;
}

/* The second version of pages has its levels before the compressed part. */
static Status open_page(LeafReader *r)
{
    Ctx *cx = r->pages.cx;
    const ParquetPage *h = &r->page;
    Str stored;
    r->has_codes = h->encoding == ENCODING_PLAIN_DICTIONARY || h->encoding == ENCODING_RLE_DICTIONARY;
    TRY(r->has_codes && r->dictionary == NULL ? read_dictionary(r) : ST_OK);
    TRY(parquet_fetch_page(&r->pages, h, &stored));
    Bytes in = bytes_of(stored);
    if (h->type == PAGE_OF_DATA_V2) {
        r->repetition_runs = take_runs(&in, h->repetitions, r->leaf->repetition_max);
        r->definition_runs = take_runs(&in, h->definitions, r->leaf->definition_max);
    }
    const size_t level_bytes = stored.len - in.left;
    if (!h->is_uncompressed && !in.failed && bytes_expect(&in, level_bytes <= h->bytes)) {
        const Str compressed = {in.p, in.left};
        TRY(parquet_decompress(cx, r->pages.chunk->codec, compressed, h->bytes - level_bytes, &r->decompressed));
        in = bytes_of((Str){r->decompressed.p, r->decompressed.len});
    }
    if (h->type == PAGE_OF_DATA) {
        TRY(open_levels(cx, &in, h->repetitions, r->leaf->repetition_max, &r->repetition_runs));
        TRY(open_levels(cx, &in, h->definitions, r->leaf->definition_max, &r->definition_runs));
    }
    r->is_page_open = true;
    return in.failed ? parquet_damaged(cx, "the levels of a page are longer than the page") : open_values(r, in);
}

/* ---- batches ---- */

/* Reads n numbers that must be below `end`. */
static Status read_numbers(LeafReader *r, Runs *runs, uint32_t n, uint32_t end, uint32_t *out)
{
    enum { LANES = PACKED_SPARE / 2 };
    uint32_t max = 0, lanes[LANES] = {0};
    if (!parquet_runs_read(runs, n, out)) {
        return parquet_damaged(r->pages.cx, "a page has too few levels or codes");
    }
    memset(out + n, 0, PACKED_SPARE * sizeof *out);
    for (size_t i = 0; i < n; i += PACKED_SPARE) { /* loops of a fixed length are vectorized */
        for (size_t k = 0; k < LANES; k++) {
            const uint32_t greater = MAX(out[i + k], out[i + LANES + k]);
            lanes[k] = MAX(greater, lanes[k]);
        }
    }
    for (size_t k = 0; k < LANES; k++) {
        max = MAX(lanes[k], max);
    }
    return n == 0 || max < end ? ST_OK : parquet_damaged(r->pages.cx, "a level or dictionary code is out of range");
}

/* Sets the null bits. */
static Status read_levels(LeafReader *r, uint32_t n, uint32_t *out_n_values)
{
    const uint32_t max = r->leaf->definition_max;
    Vector *v = &r->values;
    vec_reset(v);
    r->page_left -= n;
    *out_n_values = n;
    if (r->leaf->repetition_max > 0) {
        TRY(read_numbers(r, &r->repetition_runs, n, r->leaf->repetition_max + 1, r->repetitions));
    }
    if (max == 0 || parquet_runs_repeat(&r->definition_runs, n, max)) {
        return ST_OK;
    }
    TRY(read_numbers(r, &r->definition_runs, n, max + 1, r->definitions));
    for (uint32_t first = 0; first < VECTOR_SIZE; first += 64) {
        uint64_t word = 0;
        for (uint32_t i = MIN(n, first + 64); i-- > first;) {
            word = word << 1 | (r->definitions[i] != max);
        }
        v->null_words[first / 64] = word;
        *out_n_values -= (uint32_t)__builtin_popcountll(word);
    }
    v->nulls = *out_n_values < n ? v->null_words : NULL;
    return ST_OK;
}

static Status skip_entries(LeafReader *r)
{
    while (r->to_skip > 0) {
        const uint32_t n = r->to_skip < VECTOR_SIZE ? (uint32_t)r->to_skip : VECTOR_SIZE;
        uint32_t n_values = 0;
        TRY(ctx_poll(r->pages.cx));
        TRY(read_levels(r, n, &n_values));
        r->to_skip -= n;
        if (r->has_codes) {
            bytes_expect(&r->plain, parquet_runs_read(&r->code_runs, n_values, NULL));
            continue;
        }
        bytes_take(&r->plain, (uint64_t)n_values * r->leaf->width);
        for (uint32_t i = 0; r->leaf->width == 0 && i < n_values; i++) {
            bytes_take(&r->plain, bytes_number(&r->plain, LENGTH_BYTES));
        }
    }
    return r->plain.failed ? parquet_damaged(r->pages.cx, "a page has too few values") : ST_OK;
}

/* Moves the first n_values items to the entries that are not null. A null gets a copy of some item. */
static inline void spread_items(const LeafReader *r, uint32_t n_values, size_t bytes, char *items)
{
    const uint32_t max = r->leaf->definition_max;
    for (size_t at = r->n, left = n_values; left < at && left > 0;) {
        at--;
        memcpy(items + at * bytes, items + (left - 1) * bytes, bytes);
        left -= r->definitions[at] == max;
    }
}

static void spread(const LeafReader *r, uint32_t n_values, size_t bytes, void *items)
{
    switch (bytes) {
    case 4: spread_items(r, n_values, 4, items); break;
    case 8: spread_items(r, n_values, 8, items); break;
    case 16: spread_items(r, n_values, 16, items); break;
    default: spread_items(r, n_values, bytes, items); break;
    }
}

Status parquet_leaf_read(LeafReader *r, uint32_t n)
{
    uint32_t n_values = 0;
    ASSERT(n <= VECTOR_SIZE && r->to_skip + n <= r->page_left);
    TRY(r->is_page_open ? ST_OK : open_page(r));
    TRY(skip_entries(r));
    TRY(read_levels(r, n, &n_values));
    r->n = n;
    r->lacks_values = r->has_codes && n_values > 0;
    if (r->lacks_values) {
        memset(r->codes + n_values, 0, (n - n_values) * sizeof *r->codes); /* a null has a valid code too */
        TRY(read_numbers(r, &r->code_runs, n_values, r->n_dictionary, r->codes));
        spread(r, n_values, sizeof *r->codes, r->codes);
    } else if (n_values > 0) {
        TRY(parquet_convert(r->pages.cx, r->leaf, &r->plain, n_values, &r->values.heap, r->values.data));
        spread(r, n_values, phys_bytes((PhysType)r->values.phys), r->values.data);
    }
    return parquet_leaf_restore_scales(r);
}

void parquet_leaf_look_up(LeafReader *r)
{
    if (r->lacks_values) {
        const unsigned bytes = (unsigned)phys_bytes((PhysType)r->values.phys);
        packed_kernels()->gather(r->codes, r->n, r->dictionary, r->n_dictionary, bytes, r->values.data);
        r->lacks_values = false;
    }
}
