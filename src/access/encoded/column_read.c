/*
 * access/encoded/column_read.c: opening an encoded column, and decoding its rows.
 *
 * Opening checks that the parts which the head names fill the encoding exactly. What lies in them is checked, or made harmless,
 * where it is used.
 */
#include "access/encoded/column_int.h"

#include "base/try.h"

enum { UNPACK_SPARSE_SHARE = 16 }; /* with fewer than one in so many wanted, codes are read one by one */

Status column_corrupted(Ctx *cx)
{
    return err_set(cx->err, ST_CORRUPTED, "malformed encoded column");
}

/* ---- opening ---- */

static bool head_is_valid(const ColumnHead *head, unsigned width, uint32_t n_rows)
{
    if (head->width != width || head->null_form > NULLS_ALL || head->list_form > LIST_SYMBOLS ||
        head->has_dictionary > 1 || (head->zero[0] | head->zero[1] | head->zero[2]) != 0) {
        return false;
    }
    if (head->null_form == NULLS_ALL) {
        return head->n_stored == 0;
    }
    return (head->null_form == NULLS_OMITTED ? head->n_stored <= n_rows : head->n_stored == n_rows) &&
           (head->has_dictionary ? head->n_values <= head->n_stored : head->n_values == head->n_stored) &&
           head->n_values > 0 && (width == HEAP_STRING) == (head->list_form >= LIST_STRINGS) &&
           !(head->has_dictionary && head->list_form == LIST_FRAME);
}

bool column_layout(const ColumnHead *head, unsigned width, uint32_t n_rows, size_t bytes, ColumnLayout *out_layout)
{
    ASSERT(width >= HEAP_W1 && width <= HEAP_STRING);
    ColumnLayout l = {.nulls = sizeof *head};
    if (n_rows == 0 || n_rows > COLUMN_ROWS_MAX || !head_is_valid(head, width, n_rows)) {
        return false;
    }
    if (head->null_form == NULLS_ALL) {
        return bytes == sizeof *head;
    }
    const unsigned code_bits = head->has_dictionary ? packed_bits_for(head->n_values - 1) : 0;
    const unsigned value_bits = 8 * heap_width_bytes(width);
    l.codes = l.nulls + (uint32_t)packed_bytes(n_rows, head->null_form != NULLS_NONE);
    l.values = l.symbols = l.packed = l.list = l.codes + (uint32_t)packed_bytes(head->n_stored, code_bits);
    if (head->list_form != LIST_PLAIN) {
        const bool is_frame = head->list_form == LIST_FRAME;
        l.packed = l.list + (uint32_t)(is_frame ? sizeof(CodeScale) : sizeof(StringsHead));
        l.symbols = l.packed + (uint32_t)packed_bytes(head->n_values + !is_frame, head->list_bits);
        l.values = l.symbols + (head->list_form == LIST_SYMBOLS ? (uint32_t)sizeof(SymbolTable) : 0);
    }
    *out_layout = l;
    switch (head->list_form) {
    case LIST_PLAIN: return bytes == l.values + packed_bytes(head->n_values, value_bits);
    case LIST_FRAME: return head->list_bits <= PACKED_BITS_MAX && head->list_bits <= value_bits && bytes == l.values;
    default: return head->list_bits <= 32 && bytes >= l.values;
    }
}

/* A part that all rows need. `source` is NULL if all bytes are there. */
static Status fetch_whole(const ColumnSource *source, uint32_t from, uint32_t to)
{
    return source != NULL && from < to ? column_fetch(source, source->room, from, to) : ST_OK;
}

static bool take_parts(Str encoding, const ColumnLayout *l, ColumnReader *r)
{
    const uint8_t *bytes = (const uint8_t *)encoding.p;
    r->nulls = r->head.null_form != NULLS_NONE ? bytes + l->nulls : NULL;
    r->codes = (Packed){bytes + l->codes, r->head.has_dictionary ? packed_bits_for(r->head.n_values - 1) : 0};
    r->bytes = bytes + l->values;
    if (r->head.list_form == LIST_PLAIN) {
        r->entries = r->bytes;
        return true;
    }
    r->packed = (Packed){bytes + l->packed, r->head.list_bits};
    if (r->head.list_form == LIST_FRAME) {
        memcpy(&r->scale, bytes + l->list, sizeof r->scale);
        return r->scale.step != 0;
    }
    memcpy(&r->strings, bytes + l->list, sizeof r->strings);
    r->symbols = r->head.list_form == LIST_SYMBOLS ? (const SymbolTable *)(bytes + l->symbols) : NULL;
    return encoding.len == l->values + packed_bytes(r->strings.n_bytes, 8) &&
           (r->symbols == NULL || symbol_table_is_valid(r->symbols));
}

static Status open_parts(Ctx *cx, Str encoding, const ColumnSource *source, unsigned width, ColumnReader *r)
{
    ColumnLayout layout = {0};
    if (encoding.len < sizeof r->head) {
        return column_corrupted(cx);
    }
    TRY(fetch_whole(source, 0, sizeof r->head));
    memcpy(&r->head, encoding.p, sizeof r->head);
    if (!column_layout(&r->head, width, r->n_rows, encoding.len, &layout)) {
        return column_corrupted(cx);
    }
    TRY(fetch_whole(source, layout.list, layout.packed));
    TRY(fetch_whole(source, layout.symbols, layout.values));
    return r->head.null_form == NULLS_ALL || take_parts(encoding, &layout, r) ? ST_OK : column_corrupted(cx);
}

static Status open_reader(Ctx *cx, Arena *arena, Str encoding, const ColumnSource *source, unsigned width,
                          uint32_t n_rows, ColumnReader **out_reader)
{
    ASSERT(width >= HEAP_W1 && width <= HEAP_STRING);
    ColumnReader *reader = arena_alloc(arena, sizeof *reader);
    if (reader == NULL) {
        return ctx_nomem(cx, sizeof *reader);
    }
    *reader = (ColumnReader){
        .n_rows = n_rows, .value_bytes = heap_width_bytes(width), .kernels = packed_kernels(), .arena = arena};
    TRY(open_parts(cx, encoding, source, width, reader));
    *out_reader = reader;
    return ST_OK;
}

Status column_open(Ctx *cx, Arena *arena, Str bytes, unsigned width, uint32_t n_rows, ColumnReader **out_reader)
{
    return open_reader(cx, arena, bytes, NULL, width, n_rows, out_reader);
}

Status column_open_rows(Ctx *cx, Arena *arena, const ColumnSource *source, unsigned width, uint32_t n_rows,
                        uint32_t first, uint32_t n, ColumnReader **out_reader)
{
    memset(source->room + source->bytes, 0, COLUMN_SLACK);
    TRY(open_reader(cx, arena, (Str){(const char *)source->room, source->bytes}, source, width, n_rows, out_reader));
    return column_fetch_rows(cx, source, *out_reader, first, n);
}

/* ---- stored rows ---- */

static void unpack(const ColumnReader *r, Packed packed, ColumnRows rows, uint32_t *out)
{
    if (rows.words == NULL) {
        r->kernels->unpack(packed, rows.first, rows.n, out);
    } else if (rows.n_selected * UNPACK_SPARSE_SHARE < rows.n) {
        bitmap_places(rows.words, rows.n, rows.first, out);
        for (uint32_t i = 0; i < rows.n_selected; i++) {
            out[i] = (uint32_t)packed_get(packed, out[i]);
        }
    } else {
        r->kernels->unpack_selected(packed, rows.first, rows.n, rows.words, out);
    }
}

/* Codes of more than 32 bits. `places` may be NULL. */
static inline __attribute__((always_inline)) void decode_wide(const ColumnReader *r, ColumnRows values,
                                                              const uint32_t *places, size_t value_bytes, uint8_t *out)
{
    const Packed packed = r->packed;
    const CodeScale scale = r->scale;
    for (size_t i = 0; i < values.n_selected; i++) {
        const uint64_t value =
            scale.base + packed_get(packed, places != NULL ? places[i] : values.first + i) * scale.step;
        const uint64_t extended[2] = {value, 0 - (value >> 63)};
        memcpy(out + value_bytes * i, extended, value_bytes);
    }
}

void column_frame_decode(const ColumnReader *reader, ColumnRows values, unsigned value_bytes, void *out)
{
    uint32_t codes[COLUMN_CODES_ROOM];
    if (reader->packed.bits <= 32) {
        unpack(reader, reader->packed, values, codes);
        reader->kernels->scale(codes, values.n_selected, reader->scale, value_bytes, out);
        return;
    }
    if (values.words != NULL) {
        bitmap_places(values.words, values.n, values.first, codes);
    }
    if (value_bytes == 16) {
        decode_wide(reader, values, values.words != NULL ? codes : NULL, 16, out);
    } else if (values.words != NULL) {
        decode_wide(reader, values, codes, 8, out);
    } else {
        reader->kernels->scale_wide(reader->packed, values.first, values.n, reader->scale, out);
    }
}

static Status make_entry_views(Ctx *cx, ColumnReader *r)
{
    const uint32_t n = r->head.n_values;
    HeapView *views = arena_alloc(r->arena, n * sizeof *views);
    if (views == NULL) {
        return ctx_nomem(cx, n * sizeof *views);
    }
    TRY(column_strings_decode(cx, r, (StringChoice){0, n, NULL}, r->arena, views));
    r->entries = views;
    return ST_OK;
}

static Status decode_by_dictionary(Ctx *cx, ColumnReader *r, ColumnRows rows, Arena *strings, void *out)
{
    uint32_t codes[COLUMN_CODES_ROOM];
    unpack(r, r->codes, rows, codes);
    if (r->entries == NULL) {
        /* One string alone costs about twice as much as one of a run. */
        r->rows_decoded += rows.n_selected;
        if (r->rows_decoded * 2 < r->head.n_values) {
            return column_strings_decode(cx, r, (StringChoice){0, rows.n_selected, codes}, strings, out);
        }
        TRY(make_entry_views(cx, r));
    }
    r->kernels->gather(codes, rows.n_selected, r->entries, r->head.n_values, r->value_bytes, out);
    return ST_OK;
}

static Status decode_array(Ctx *cx, ColumnReader *r, ColumnRows rows, Arena *strings, void *out)
{
    uint32_t indexes[COLUMN_CODES_ROOM];
    if (rows.words != NULL) {
        bitmap_places(rows.words, rows.n, rows.first, indexes);
    }
    if (r->head.list_form != LIST_PLAIN) {
        const StringChoice choice = {rows.first, rows.n_selected, rows.words != NULL ? indexes : NULL};
        return column_strings_decode(cx, r, choice, strings, out);
    }
    if (rows.words != NULL) {
        r->kernels->gather(indexes, rows.n_selected, r->bytes, r->head.n_values, r->value_bytes, out);
    } else {
        memcpy(out, r->bytes + (size_t)rows.first * r->value_bytes, (size_t)rows.n * r->value_bytes);
    }
    return ST_OK;
}

static Status decode_stored(Ctx *cx, ColumnReader *r, ColumnRows rows, Arena *strings, void *out)
{
    if (rows.n_selected == 0) {
        return ST_OK;
    }
    if (r->head.has_dictionary) {
        return decode_by_dictionary(cx, r, rows, strings, out);
    }
    if (r->head.list_form == LIST_FRAME) {
        column_frame_decode(r, rows, r->value_bytes, out);
        return ST_OK;
    }
    return decode_array(cx, r, rows, strings, out);
}

/* ---- NULLs ---- */

Status column_stored_range(Ctx *cx, ColumnReader *reader, uint32_t first, uint32_t n, const uint64_t *present,
                           uint32_t *out_first, uint32_t *out_n)
{
    if (reader->rank_word > first / 64) {
        reader->rank_word = 0;
        reader->rank = 0;
    }
    for (; reader->rank_word < first / 64; reader->rank_word++) {
        reader->rank += (uint32_t)__builtin_popcountll(~load_u64(reader->nulls + (size_t)8 * reader->rank_word));
    }
    const uint64_t before = ~load_u64(reader->nulls + (size_t)8 * reader->rank_word) & packed_code_max(first % 64);
    const uint32_t stored_first = reader->rank + (uint32_t)__builtin_popcountll(before);
    const uint32_t n_stored = bitmap_count(present, n);
    if (stored_first + n_stored > reader->head.n_stored) {
        return column_corrupted(cx);
    }
    *out_first = stored_first;
    *out_n = n_stored;
    return ST_OK;
}

static inline __attribute__((always_inline)) void clear_nulls_of(uint8_t *data, size_t value_bytes,
                                                                 const uint64_t *nulls, uint32_t n)
{
    for (size_t at = 0; at < n; at += 64) {
        for (uint64_t bits = nulls[at / 64]; bits != 0; bits &= bits - 1) {
            memset(data + (at + (unsigned)__builtin_ctzll(bits)) * value_bytes, 0, value_bytes);
        }
    }
}

static void clear_nulls(uint8_t *data, unsigned value_bytes, const uint64_t *nulls, uint32_t n)
{
    switch (value_bytes) {
    case 1: clear_nulls_of(data, 1, nulls, n); break;
    case 2: clear_nulls_of(data, 2, nulls, n); break;
    case 4: clear_nulls_of(data, 4, nulls, n); break;
    case 8: clear_nulls_of(data, 8, nulls, n); break;
    default: clear_nulls_of(data, 16, nulls, n); break;
    }
}

static inline __attribute__((always_inline)) void spread_of(uint8_t *data, size_t value_bytes, const uint32_t *places,
                                                            uint32_t n_values)
{
    for (size_t i = n_values; i-- > 0 && places[i] != i;) {
        memcpy(data + places[i] * value_bytes, data + i * value_bytes, value_bytes);
        memset(data + i * value_bytes, 0, value_bytes);
    }
}

/* Moves the values at the front of n places to those that `present` marks, and zeroes the others. */
static void spread(uint8_t *data, unsigned value_bytes, const uint64_t *present, uint32_t n)
{
    uint32_t places[COLUMN_CODES_ROOM];
    const uint32_t n_values = bitmap_count(present, n);
    bitmap_places(present, n, 0, places);
    memset(data + (size_t)n_values * value_bytes, 0, (size_t)(n - n_values) * value_bytes);
    switch (value_bytes) {
    case 1: spread_of(data, 1, places, n_values); break;
    case 2: spread_of(data, 2, places, n_values); break;
    case 4: spread_of(data, 4, places, n_values); break;
    case 8: spread_of(data, 8, places, n_values); break;
    default: spread_of(data, 16, places, n_values); break;
    }
}

static void select_bits(const uint64_t *words, ColumnRows rows, uint64_t *out)
{
    if (rows.words != NULL) {
        bitmap_extract(words, rows.words, rows.n, out);
    } else {
        memcpy(out, words, sizeof *out * bitmap_words(rows.n));
    }
}

static Status decode_marked(Ctx *cx, ColumnReader *r, ColumnRows rows, Arena *strings, HeapColumnOut *out)
{
    uint64_t nulls[HEAP_WORDS_MAX];
    bitmap_slice(r->nulls, rows.first, rows.n, nulls);
    select_bits(nulls, rows, out->nulls);
    TRY(decode_stored(cx, r, rows, strings, out->data));
    clear_nulls(out->data, r->value_bytes, out->nulls, rows.n_selected);
    return ST_OK;
}

static Status decode_omitted(Ctx *cx, ColumnReader *r, ColumnRows rows, Arena *strings, HeapColumnOut *out)
{
    uint64_t present[HEAP_WORDS_MAX];
    uint64_t wanted[HEAP_WORDS_MAX];
    uint32_t first = 0;
    uint32_t n = 0;
    bitmap_slice(r->nulls, rows.first, rows.n, present);
    bitmap_invert(present, rows.n);
    TRY(column_stored_range(cx, r, rows.first, rows.n, present, &first, &n));
    if (rows.words != NULL) {
        bitmap_extract(rows.words, present, rows.n, wanted);
    }
    TRY(decode_stored(cx, r, column_rows(first, n, rows.words != NULL ? wanted : NULL), strings, out->data));
    select_bits(present, rows, out->nulls);
    spread(out->data, r->value_bytes, out->nulls, rows.n_selected);
    bitmap_invert(out->nulls, rows.n_selected);
    return ST_OK;
}

Status column_decode(Ctx *cx, ColumnReader *reader, uint32_t first, uint32_t n, const HeapSelection *selection,
                     Arena *strings, HeapColumnOut *out)
{
    ASSERT(n <= HEAP_SLOTS_MAX && first <= reader->n_rows && n <= reader->n_rows - first);
    const ColumnHead *head = &reader->head;
    const ColumnRows rows = column_rows(first, n, selection != NULL ? selection->bits : NULL);
    out->any_null = false;
    out->any_overflow = false;
    out->constant = head->null_form == NULLS_ALL || (head->null_form == NULLS_NONE && head->n_values == 1);
    switch (head->null_form) {
    case NULLS_NONE:
        memset(out->nulls, 0, sizeof *out->nulls * bitmap_words(rows.n_selected));
        return decode_stored(cx, reader, rows, strings, out->data);
    case NULLS_MARKED: TRY(decode_marked(cx, reader, rows, strings, out)); break;
    case NULLS_OMITTED: TRY(decode_omitted(cx, reader, rows, strings, out)); break;
    default:
        memset(out->data, 0, (size_t)rows.n_selected * reader->value_bytes);
        bitmap_fill(out->nulls, rows.n_selected);
    }
    out->any_null = bitmap_count(out->nulls, rows.n_selected) > 0;
    return ST_OK;
}
