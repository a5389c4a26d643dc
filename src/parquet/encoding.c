/*
 * parquet/encoding.c: the encodings of the specification's Encodings.md.
 *
 * Key idea: the delta and split encodings are turned into the plain one, a page at a time. So the conversion to SQL values
 * and the skipping of rows know only plain values and dictionary codes.
 */
#include "base/minmax.h"
#include "base/varint.h"
#include "base/work.h"
#include "parquet/encoding_int.h"

enum { GROUP = 8 }; /* numbers that are packed into whole bytes */

/* ---- runs ---- */

/* Some writers leave out the padding of the last packed run. */
static bool next_run(Runs *r)
{
    const uint64_t head = thrift_varint(&r->in), count = head >> 1 & INT32_MAX;
    r->packed = NULL;
    r->value = r->at = 0;
    r->left = (head & 1) != 0 ? count * GROUP : count;
    if ((head & 1) == 0) {
        r->value = (uint32_t)bytes_number(&r->in, (r->bits + 7) / 8);
    } else if (r->bits > 0) {
        const bool is_cut = count * r->bits > r->in.left;
        r->left = is_cut ? r->in.left * 8 / r->bits : r->left;
        r->packed = bytes_take(&r->in, is_cut ? r->in.left : count * r->bits).p;
    }
    r->left = r->in.failed ? 0 : r->left;
    return !r->in.failed;
}

static void repeat(uint32_t value, uint32_t n, uint32_t *out)
{
    for (size_t i = 0; i < n; i += PACKED_SPARE) {
        for (size_t k = 0; k < PACKED_SPARE; k++) {
            out[i + k] = value;
        }
    }
}

bool parquet_runs_read(Runs *r, uint32_t n, uint32_t *out)
{
    const PackedKernels *kernels = packed_kernels();
    for (uint32_t done = 0; done < n;) {
        if (r->left == 0 && !next_run(r)) {
            return false;
        }
        const uint32_t step = r->left < n - done ? (uint32_t)r->left : n - done;
        if (out != NULL && r->packed != NULL) {
            const char *group = r->packed + (size_t)(r->at / GROUP) * r->bits;
            kernels->unpack((Packed){(const uint8_t *)group, r->bits}, r->at % GROUP, step, out + done);
        } else if (out != NULL) {
            repeat(r->value, step, out + done);
        }
        r->at += step;
        r->left -= step;
        done += step;
    }
    return true;
}

bool parquet_runs_repeat(Runs *r, uint32_t n, uint32_t value)
{
    const bool repeats = (r->left > 0 || next_run(r)) && r->packed == NULL && r->value == value && r->left >= n;
    r->left -= repeats ? n : 0;
    return repeats;
}

static void write_packed(const uint32_t *numbers, size_t n, unsigned bits, StrBuf *out)
{
    enum { RUN_MAX = 63 * GROUP }; /* some readers allocate for a whole run */
    for (size_t first = 0; first < n; first += RUN_MAX) {
        const size_t step = MIN(n - first, RUN_MAX), groups = (step + GROUP - 1) / GROUP;
        uint64_t codes[RUN_MAX];
        uint8_t bytes[RUN_MAX * sizeof *numbers];
        for (size_t i = 0; i < groups * GROUP; i++) {
            codes[i] = i < step ? numbers[first + i] : 0;
        }
        packed_write(codes, (uint32_t)(groups * GROUP), bits, bytes);
        varint_append(out, groups << 1 | 1);
        strbuf_append(out, bytes, groups * bits);
    }
}

void parquet_runs_write(const uint32_t *numbers, size_t n, unsigned bits, StrBuf *out)
{
    enum { REPEATS_MIN = 24 }; /* shorter runs save little, and are slower to read */
    size_t first = 0;
    for (size_t at = 0; at + REPEATS_MIN <= n;) {
        if (memcmp(numbers + at, numbers + at + 1, (REPEATS_MIN - 1) * sizeof *numbers) != 0) {
            at += GROUP;
            continue;
        }
        size_t end = at + REPEATS_MIN;
        while (end < n && numbers[end] == numbers[at]) {
            end++;
        }
        write_packed(numbers + first, at - first, bits, out);
        varint_append(out, (end - at) << 1);
        strbuf_append(out, &numbers[at], (bits + 7) / 8);
        first = at = end;
    }
    write_packed(numbers + first, n - first, bits, out);
}

/* ---- deltas ---- */

typedef struct Deltas {
    uint64_t last, left;
    char *out;
    uint32_t width;
} Deltas;

/* Sums wrap around, and the 8 bytes that are stored of a narrower value reach at most into the slack. */
static void read_miniblock(Bytes *in, uint64_t length, unsigned bits, uint64_t least, Deltas *io)
{
    Deltas d = *io;
    const uint64_t n = MIN(length, d.left), bytes = length * bits / 8;
    if (!bytes_expect(in, bits <= 64 && (n * bits + 7) / 8 <= in->left)) {
        return;
    }
    const char *packed = bytes_take(in, MIN(bytes, in->left)).p;
    const uint64_t mask = bits == 64 ? UINT64_MAX : packed_code_max(bits);
    for (uint64_t i = 0, bit = 0; i < n; i++, bit += bits, d.out += d.width) {
        UInt128 word;
        memcpy(&word, packed + bit / 8, sizeof word);
        d.last += least + ((uint64_t)(word >> (bit % 8)) & mask);
        store_u64(d.out, d.last);
    }
    d.left -= n;
    *io = d;
}

static Status read_deltas(Ctx *cx, Bytes *in, uint32_t width, uint32_t n_max, PageBuffer *out)
{
    const uint64_t block = thrift_varint(in), miniblocks = thrift_varint(in), n = thrift_varint(in);
    const uint64_t first = (uint64_t)thrift_zigzag(in);
    if (in->failed || block > INT32_MAX || miniblocks == 0 || miniblocks > block || block % (miniblocks * GROUP) != 0 ||
        n > n_max) {
        return parquet_damaged(cx, "a delta encoding has a wrong header");
    }
    TRY(parquet_buffer_resize(cx, out, n * width));
    store_u64(out->p, first);
    for (Deltas d = {first, n > 0 ? n - 1 : 0, out->p + width, width}; d.left > 0 && !in->failed;) {
        const uint64_t least = (uint64_t)thrift_zigzag(in);
        const Str bits = bytes_take(in, miniblocks);
        for (size_t i = 0; i < bits.len && d.left > 0; i++) {
            read_miniblock(in, block / miniblocks, (uint8_t)bits.p[i], least, &d);
        }
        TRY(ctx_work(cx, block));
    }
    return in->failed ? parquet_damaged(cx, "a delta encoding ends early") : ST_OK;
}

/* Each string is a prefix of the one before it, and a suffix. Both arrays have u32 lengths. */
typedef struct Lengths {
    PageBuffer prefixes, suffixes;
} Lengths;

static uint64_t length_at(const PageBuffer *lengths, size_t i)
{
    return lengths->p != NULL ? load_u32(lengths->p + i * LENGTH_BYTES) : 0;
}

static Status join_strings(Ctx *cx, const Lengths *l, Bytes in, uint32_t width, PageBuffer *out)
{
    const size_t n = l->suffixes.len / LENGTH_BYTES, head = width == 0 ? LENGTH_BYTES : 0;
    uint64_t bytes = 0, len = 0;
    Bytes trial = in;
    bytes_expect(&trial, l->prefixes.p == NULL || l->prefixes.len == l->suffixes.len);
    for (size_t i = 0; i < n && !trial.failed; i++) {
        bytes_expect(&trial, length_at(&l->prefixes, i) <= len);
        len = length_at(&l->prefixes, i) + bytes_take(&trial, length_at(&l->suffixes, i)).len;
        bytes_expect(&trial, width == 0 || len == width);
        bytes += head + len;
    }
    TRY(trial.failed ? parquet_damaged(cx, "strings have wrong lengths") : parquet_buffer_resize(cx, out, bytes));
    char *to = out->p;
    const char *last = to;
    for (size_t i = 0; i < n; i++) {
        const size_t prefix = length_at(&l->prefixes, i);
        const Str suffix = bytes_take(&in, length_at(&l->suffixes, i));
        store_u32(to, (uint32_t)(prefix + suffix.len));
        to += head;
        last = memmove(to, last, prefix);
        to = mempcpy(to + prefix, suffix.p, suffix.len);
    }
    return ST_OK;
}

static Status read_lengths(Ctx *cx, Bytes *in, bool has_prefixes, uint32_t n_max, Lengths *out)
{
    TRY(has_prefixes ? read_deltas(cx, in, LENGTH_BYTES, n_max, &out->prefixes) : ST_OK);
    return read_deltas(cx, in, LENGTH_BYTES, n_max, &out->suffixes);
}

static Status join_streams(Ctx *cx, Bytes in, uint32_t width, PageBuffer *out)
{
    const size_t n = in.left / width;
    TRY(parquet_buffer_resize(cx, out, in.left));
    char *to = out->p;
    for (size_t i = 0; i < n; i++) {
        for (size_t k = 0; k < width; k++) {
            *to++ = in.p[k * n + i];
        }
    }
    return ST_OK;
}

Status parquet_make_plain(Ctx *cx, uint32_t encoding, Bytes in, uint32_t width, uint32_t n_max, PageBuffer *out)
{
    if (encoding == ENCODING_DELTA && (width == sizeof(int32_t) || width == sizeof(int64_t))) {
        return read_deltas(cx, &in, width, n_max, out);
    }
    if (encoding == ENCODING_STREAM_SPLIT && width > 0 && in.left % width == 0) {
        return join_streams(cx, in, width, out);
    }
    if (encoding != ENCODING_DELTA_LENGTH && encoding != ENCODING_DELTA_BYTES) {
        return encoding > ENCODING_STREAM_SPLIT ? parquet_unsupported(cx, "an unknown encoding")
                                                : parquet_damaged(cx, "the encoding of a page does not fit its values");
    }
    Lengths lengths = {0};
    Status st = read_lengths(cx, &in, encoding == ENCODING_DELTA_BYTES, n_max, &lengths);
    if (st == ST_OK) {
        st = join_strings(cx, &lengths, in, width, out);
    }
    parquet_buffer_done(cx, &lengths.prefixes);
    parquet_buffer_done(cx, &lengths.suffixes);
    return st;
}
