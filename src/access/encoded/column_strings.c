/*
 * access/encoded/column_strings.c: reading a list of strings, as views or to test them.
 *
 * Key idea: both work on a Text, many strings in one buffer. Stored strings are one as they lie. Symbols are expanded for a chunk
 * of strings in one loop, which knows nothing of where a string ends. LIKE searches a whole Text for a literal of its pattern.
 */
#include "access/encoded/column_int.h"

#include "base/minmax.h"
#include "base/try.h"

/* The first two keep the buffers well within the stack that a caller is sure to have left (OS_STACK_RESERVE). */
enum { PART_STRINGS = 512, CHUNK_CODES = 1024, COPY_BYTES = 32 };
STATIC_ASSERT((int)COPY_BYTES >= (int)PACKED_SUMS_SPARE, "copied codes have room for what the kernel loads");

/* String i has the bytes from begins[i] to ends[i]. COLUMN_SLACK bytes behind each are readable. */
typedef struct Text {
    const char *bytes;
    const uint32_t *begins;
    const uint32_t *ends; /* begins + 1 if the strings follow one another */
    uint32_t n;
} Text;

static bool is_contiguous(const Text *text)
{
    return text->ends == text->begins + 1;
}

/* ---- stored strings ---- */

typedef struct Places {
    uint32_t begins[PART_STRINGS + 1 + PACKED_SPARE];
    uint32_t ends[PART_STRINGS];
} Places;

static StringChoice part_of(StringChoice choice, uint32_t done)
{
    return (StringChoice){choice.first + done, MIN(choice.n - done, PART_STRINGS),
                          choice.indexes != NULL ? choice.indexes + done : NULL};
}

static bool place_run(const ColumnReader *r, StringChoice choice, uint32_t *out)
{
    r->kernels->unpack(r->packed, choice.first, choice.n + 1, out);
    const uint32_t length_min = r->strings.length_min;
    return r->kernels->add_ramp(out, choice.n + 1, choice.first * length_min, length_min) &&
           out[choice.n] <= r->strings.n_bytes;
}

static bool place_each(const ColumnReader *r, StringChoice choice, Places *out)
{
    const Packed offsets = r->packed;
    const StringsHead strings = r->strings;
    for (uint32_t i = 0; i < choice.n; i++) {
        const uint32_t index = choice.indexes[i];
        if (index >= r->head.n_values) {
            return false;
        }
        out->begins[i] = index * strings.length_min + (uint32_t)packed_get(offsets, index);
        out->ends[i] = (index + 1) * strings.length_min + (uint32_t)packed_get(offsets, index + 1);
        if (out->begins[i] > out->ends[i] || out->ends[i] > strings.n_bytes) {
            return false;
        }
    }
    return true;
}

/* The chosen strings as they are stored: under LIST_SYMBOLS, their codes. False if one lies outside the encoding. */
static bool locate(const ColumnReader *r, StringChoice choice, Places *places, Text *out)
{
    ASSERT(choice.n <= PART_STRINGS);
    *out = (Text){(const char *)r->bytes, places->begins, places->ends, choice.n};
    if (choice.indexes != NULL) {
        return place_each(r, choice, places);
    }
    ASSERT(choice.first + choice.n <= r->head.n_values);
    out->ends = places->begins + 1;
    return place_run(r, choice, places->begins);
}

/* ---- symbols ---- */

/* The codes of some strings, one after another: at most CHUNK_CODES, or those of a single string. */
typedef struct Chunk {
    const uint8_t *codes;
    uint32_t n_codes;
    uint32_t n;
    const uint32_t *code_starts; /* n + 1; only their differences count */
    uint32_t starts[PART_STRINGS + 1];
    uint8_t copied[CHUNK_CODES + COPY_BYTES];
} Chunk;

static void take_in_place(const Text *stored, uint32_t first, Chunk *out)
{
    const uint32_t *ends = stored->ends + first;
    const uint32_t begin = stored->begins[first];
    uint32_t last = 0;
    for (uint32_t n = is_contiguous(stored) ? stored->n - first : 1; n > 1; n -= n / 2) {
        last += ends[last + n / 2] - begin <= CHUNK_CODES ? n / 2 : 0;
    }
    out->codes = (const uint8_t *)stored->bytes + begin;
    out->n_codes = ends[last] - begin;
    out->n = last + 1;
    out->code_starts = stored->begins + first;
}

static void take_copies(const Text *stored, uint32_t first, Chunk *out)
{
    const uint32_t *begins = stored->begins + first;
    const uint32_t *ends = stored->ends + first;
    const char *bytes = stored->bytes;
    const uint32_t n_max = stored->n - first;
    uint32_t n = 0;
    uint32_t at = 0;
    out->starts[0] = 0;
    for (; n < n_max && ends[n] - begins[n] <= CHUNK_CODES - at; n++) {
        const char *from = bytes + begins[n];
        const uint32_t len = ends[n] - begins[n];
        memcpy(out->copied + at, from, COPY_BYTES);
        if (len > COPY_BYTES) {
            memcpy(out->copied + at, from, len);
        }
        at += len;
        out->starts[n + 1] = at;
    }
    out->codes = out->copied;
    out->n_codes = at;
    out->n = n;
    out->code_starts = out->starts;
}

static void take_chunk(const Text *stored, uint32_t first, Chunk *out)
{
    if (is_contiguous(stored) || stored->ends[first] - stored->begins[first] > CHUNK_CODES) {
        take_in_place(stored, first, out);
    } else {
        take_copies(stored, first, out);
    }
}

static size_t chunk_room(const Chunk *chunk)
{
    return (size_t)chunk->n_codes * SYMBOL_BYTES_MAX + COLUMN_SLACK;
}

/* `buffer` has chunk_room bytes. The text's starts are kept in the chunk. */
static Text expand_chunk(const ColumnReader *r, Chunk *chunk, char *buffer)
{
    const uint32_t n = chunk->n;
    if (n == 1) {
        chunk->starts[1] = (uint32_t)symbol_expand(r->symbols, chunk->codes, chunk->n_codes, buffer);
    } else {
        uint16_t places[CHUNK_CODES + 1 + PACKED_SUMS_SPARE];
        const uint32_t *code_starts = chunk->code_starts;
        const uint32_t base = code_starts[0];
        r->kernels->sum_lengths(chunk->codes, chunk->n_codes, r->symbols->last, places);
        symbol_expand_at(r->symbols, chunk->codes, chunk->n_codes, places, buffer);
        for (size_t i = 1; i <= n; i++) {
            chunk->starts[i] = places[code_starts[i] - base];
        }
    }
    chunk->starts[0] = 0;
    memset(buffer + chunk->starts[n], 0, COLUMN_SLACK);
    return (Text){buffer, chunk->starts, chunk->starts + 1, n};
}

/* ---- views ---- */

/* HEAP_VIEW_INLINE bytes: ones for those of a string of that length, then zeros. */
static inline const uint8_t *leading_mask(uint32_t len)
{
    static const uint8_t ones[2 * HEAP_VIEW_INLINE] = {255, 255, 255, 255, 255, 255, 255, 255, 255, 255, 255, 255};
    return ones + HEAP_VIEW_INLINE - MIN(len, HEAP_VIEW_INLINE);
}

/* As store_view, but without a branch on the length, since bytes beyond the string may be loaded. */
static inline void put_view(const char *p, uint32_t len, void *out)
{
    const uint8_t *mask = leading_mask(len);
    const uint64_t is_long = 0 - (uint64_t)(len > HEAP_VIEW_INLINE);
    const uint64_t rest = load_u64(p + 4) & load_u64(mask + 4);
    store_u64(out, len | (uint64_t)(load_u32(p) & load_u32(mask)) << 32);
    store_u64((char *)out + 8, rest ^ ((rest ^ (uintptr_t)p) & is_long));
}

static void put_views(Text text, HeapView *out)
{
    for (uint32_t i = 0; i < text.n; i++) {
        put_view(text.bytes + text.begins[i], text.ends[i] - text.begins[i], out + i);
    }
}

static Status decode_part(Ctx *cx, const ColumnReader *reader, StringChoice choice, Arena *arena, HeapView *out)
{
    Places places;
    Text stored;
    if (!locate(reader, choice, &places, &stored)) {
        return column_corrupted(cx);
    }
    if (reader->symbols == NULL) {
        put_views(stored, out);
        return ST_OK;
    }
    Chunk chunk;
    for (uint32_t done = 0; done < stored.n; done += chunk.n) {
        take_chunk(&stored, done, &chunk);
        const size_t room = chunk_room(&chunk);
        char *buffer = arena_alloc(arena, room);
        if (buffer == NULL) {
            return ctx_nomem(cx, room);
        }
        put_views(expand_chunk(reader, &chunk, buffer), out + done);
        arena_shrink(arena, buffer, room, chunk.starts[chunk.n] + (size_t)1);
    }
    return ST_OK;
}

Status column_strings_decode(Ctx *cx, const ColumnReader *reader, StringChoice choice, Arena *arena, HeapView *out)
{
    for (uint32_t done = 0; done < choice.n; done += PART_STRINGS) {
        TRY(decode_part(cx, reader, part_of(choice, done), arena, out + done));
    }
    return ST_OK;
}

/* ---- tests ---- */

/* The longest literal that every match contains, if searching for it pays. */
static Str literal_to_search(const HeapLike *like)
{
    Str longest = {like->text.p, like->kind == HEAP_LIKE_CONTAINS ? like->text.len : 0};
    for (size_t i = 0; like->kind == HEAP_LIKE_GENERAL && i < like->text.len; i++) {
        if (like->run[i] > longest.len) {
            longest = (Str){like->text.p + i, like->run[i]};
        }
    }
    return longest;
}

/* The functions below set bit `first` + i of `out` for each string i that passes. */

static void search_like(const PackedKernels *kernels, Text text, const HeapLike *like, Str literal, uint32_t first,
                        uint64_t *out)
{
    const uint32_t end = text.begins[text.n];
    for (uint32_t i = 0; i < text.n; i++) {
        const char *found = kernels->find((Str){text.bytes + text.begins[i], end - text.begins[i]}, literal);
        if (found == NULL) {
            return;
        }
        const size_t place = (size_t)(found - text.bytes);
        while (text.ends[i] <= place) {
            i++;
        }
        /* If the first find runs over the string's end, so would any later one. */
        if (place + literal.len <= text.ends[i] &&
            (like->kind == HEAP_LIKE_CONTAINS ||
             heap_like_match(like, text.bytes + text.begins[i], text.ends[i] - text.begins[i]))) {
            bitmap_add(out, first + i);
        }
    }
}

/* Bits 0..n-1 of `word`, for n <= 64, go to bit `at` and those after it. */
static inline void add_bits(uint64_t *out, uint32_t at, uint64_t word, uint32_t n)
{
    out[at / 64] |= word << (at % 64);
    if (at % 64 + n > 64) {
        out[at / 64 + 1] |= word >> (64 - at % 64);
    }
}

/* With `is_prefix`, longer strings that begin with the constant pass too. */
static void mark_equal(Text text, Str constant, bool is_prefix, uint32_t first, uint64_t *out)
{
    const uint64_t mask = constant.len < 8 ? packed_code_max(8 * (unsigned)constant.len) : UINT64_MAX;
    const uint64_t leading = load_few(constant.p, MIN(constant.len, 8));
    const size_t excess_max = is_prefix ? UINT32_MAX : 0;
    for (uint32_t at = 0; at < text.n; at += 64) {
        const uint32_t *begins = text.begins + at;
        const uint32_t *ends = text.ends + at;
        const uint32_t n = MIN(text.n - at, 64);
        uint64_t word = 0;
        for (size_t i = n; i-- > 0;) {
            word = word * 2 + (ends[i] - begins[i] - constant.len <= excess_max);
        }
        for (uint64_t bits = constant.len > 0 ? word : 0; bits != 0; bits &= bits - 1) {
            const unsigned i = (unsigned)__builtin_ctzll(bits);
            const char *p = text.bytes + begins[i];
            bool differs = (load_u64(p) & mask) != leading;
            if (constant.len > 8 && !differs) {
                differs = memcmp(p, constant.p, constant.len) != 0;
            }
            word ^= (uint64_t)differs << i;
        }
        add_bits(out, first + at, word, n);
    }
}

static void mark_like(const PackedKernels *kernels, Text text, const HeapLike *like, uint32_t first, uint64_t *out)
{
    if (like->kind == HEAP_LIKE_EXACT || like->kind == HEAP_LIKE_PREFIX) {
        mark_equal(text, like->text, like->kind == HEAP_LIKE_PREFIX, first, out);
        return;
    }
    const Str literal = literal_to_search(like);
    if (literal.len > 0 && is_contiguous(&text)) {
        search_like(kernels, text, like, literal, first, out);
        return;
    }
    for (uint32_t i = 0; i < text.n; i++) {
        if (heap_like_match(like, text.bytes + text.begins[i], text.ends[i] - text.begins[i])) {
            bitmap_add(out, first + i);
        }
    }
}

/* Those that compare with the constant as -1, 0 or 1 from `low` to `high`. Eight leading bytes, padded with zeros, decide most. */
static void mark_ordered(Text text, Str constant, int low, int high, uint32_t first, uint64_t *out)
{
    const uint64_t wanted = __builtin_bswap64(load_few(constant.p, MIN(constant.len, 8)));
    for (uint32_t at = 0; at < text.n; at += 64) {
        const uint32_t n = MIN(text.n - at, 64);
        uint64_t word = 0;
        for (size_t i = at + n; i-- > at;) {
            const Str value = {text.bytes + text.begins[i], text.ends[i] - text.begins[i]};
            const uint64_t leading = __builtin_bswap64(load_u64(value.p) & load_u64(leading_mask((uint32_t)value.len)));
            int sign = (leading > wanted) - (leading < wanted);
            if (sign == 0) {
                const int order = str_cmp(value, constant);
                sign = (order > 0) - (order < 0);
            }
            word = word * 2 + ((unsigned)(sign - low) <= (unsigned)(high - low));
        }
        add_bits(out, first + at, word, n);
    }
}

/* For HEAP_NE and HEAP_NOT_LIKE, those that fail. */
static void mark(const PackedKernels *kernels, Text text, const HeapPredicate *pred, uint32_t first, uint64_t *out)
{
    switch (pred->test) {
    case HEAP_EQ:
    case HEAP_NE: mark_equal(text, column_string(&pred->value), false, first, out); break;
    case HEAP_LT: mark_ordered(text, column_string(&pred->value), -1, -1, first, out); break;
    case HEAP_LE: mark_ordered(text, column_string(&pred->value), -1, 0, first, out); break;
    case HEAP_GT: mark_ordered(text, column_string(&pred->value), 1, 1, first, out); break;
    case HEAP_GE: mark_ordered(text, column_string(&pred->value), 0, 1, first, out); break;
    case HEAP_LIKE:
    case HEAP_NOT_LIKE: mark_like(kernels, text, pred->like, first, out); break;
    case HEAP_IN:
        for (uint32_t i = 0; i < pred->n_in; i++) {
            mark_equal(text, column_string(&pred->in[i]), false, first, out);
        }
        break;
    default: UNREACHABLE(); /* Tests for NULL read no values, and HEAP_IN_KEYS is for integers. */
    }
}

static Status mark_symbols(Ctx *cx, const ColumnReader *r, const Text *stored, const HeapPredicate *pred, uint64_t *out)
{
    char small[CHUNK_CODES * SYMBOL_BYTES_MAX + COLUMN_SLACK];
    Chunk chunk;
    for (uint32_t done = 0; done < stored->n; done += chunk.n) {
        take_chunk(stored, done, &chunk);
        const size_t room = chunk_room(&chunk);
        char *buffer = room <= sizeof small ? small : mem_alloc(cx->budget, room);
        if (buffer == NULL) {
            return ctx_nomem(cx, room);
        }
        mark(r->kernels, expand_chunk(r, &chunk, buffer), pred, done, out);
        if (buffer != small) {
            mem_free(cx->budget, buffer, room);
        }
    }
    return ST_OK;
}

Status column_strings_test(Ctx *cx, const ColumnReader *reader, StringChoice choice, const HeapPredicate *pred,
                           uint64_t *out_words)
{
    /* Only the empty string has no codes. */
    const bool tests_emptiness = (pred->test == HEAP_EQ || pred->test == HEAP_NE) && pred->value.view.len == 0;
    memset(out_words, 0, sizeof *out_words * bitmap_words(choice.n));
    for (uint32_t done = 0; done < choice.n; done += PART_STRINGS) {
        Places places;
        Text stored;
        if (!locate(reader, part_of(choice, done), &places, &stored)) {
            return column_corrupted(cx);
        }
        if (reader->symbols == NULL || tests_emptiness) {
            mark(reader->kernels, stored, pred, done, out_words);
        } else {
            TRY(mark_symbols(cx, reader, &stored, pred, out_words + done / 64));
        }
    }
    if (pred->test == HEAP_NE || pred->test == HEAP_NOT_LIKE) {
        bitmap_invert(out_words, choice.n);
    }
    return ST_OK;
}
