/*
 * exec/sort/sort_key.c: sort keys as numbers and bytes (see sorter.h).
 *
 * A packed key is a null bit and the value as an unsigned number in the type's order; descending: complemented. The others are
 * as an index has them (type_key with a byte for NULL before it), so no key's bytes begin another's and they can follow each other.
 * Where all of the others are numbers too, they have the bytes of packed keys.
 */
#include "exec/sort/sorter.h"

#include <math.h>

#include "base/testing/code_paths.h"
#include "exec/sort/max_heap.h"

enum { KEY_BITS = 96 };

/* Bits of a type whose values are ordered as numbers; 0 = none. */
static uint32_t number_bits(const ValueType *t)
{
    bool plain = t->oid != OID_NUMERIC || t->precision > 0;
    if (t->phys == P_I64 && t->oid == OID_NUMERIC && t->precision > 0) {
        return t->precision * 10u / 3 + 2; /* more than the digits and a sign need, and at most 62 */
    }
    switch (t->phys) {
    case P_BOOL:
    case P_I16:
    case P_I32:
    case P_I64: return plain ? (uint32_t)phys_bytes((PhysType)t->phys) * 8 : 0;
    case P_F32:
    case P_F64: return (uint32_t)phys_bytes((PhysType)t->phys) * 8;
    default: return 0;
    }
}

static uint32_t packed_bits(const SorterKey *k)
{
    return number_bits(&k->type) + !k->never_null;
}

void sort_keys_plan(Sorter *s)
{
    s->n_packed = s->packed_bits = 0;
    for (; s->n_packed < s->n_keys; s->n_packed++) {
        const SorterKey *k = &s->keys[s->n_packed];
        uint32_t bits = number_bits(&k->type);
        uint32_t sum = s->packed_bits + bits + !k->never_null;
        if (bits == 0 || sum > KEY_BITS) {
            break;
        }
        s->packed_bits = sum;
    }
    s->has_rest = s->n_packed < s->n_keys;
    s->prefix_bytes = s->has_rest ? (KEY_BITS - s->packed_bits) / 8 : 0;
    s->number_bytes = 0;
    for (uint32_t k = s->n_packed; k < s->n_keys; k++) {
        if (number_bits(&s->keys[k].type) == 0) {
            s->number_bytes = 0;
            break;
        }
        s->number_bytes += (packed_bits(&s->keys[k]) + 7) / 8;
    }
}

/* ---- packed keys ---- */

static uint64_t order_f64(double v)
{
    uint64_t bits;
    v = v == 0 ? 0 : v; /* -0 = 0 */
    memcpy(&bits, &v, sizeof bits);
    bits = isnan(v) ? UINT64_C(0x7fffffffffffffff) : bits;
    return bits >> 63 ? ~bits : bits | UINT64_C(1) << 63;
}

static uint32_t order_f32(float v)
{
    uint32_t bits;
    v = v == 0 ? 0 : v;
    memcpy(&bits, &v, sizeof bits);
    bits = isnan(v) ? 0x7fffffffu : bits;
    return bits >> 31 ? ~bits : bits | 0x80000000u;
}

/* Shifts each entry and puts in the key: `number` of the value v[row]. Null rows get zero bits for the value. */
#define PACK(T, number)                                                                                                \
    for (uint32_t i = 0; i < n; i++) {                                                                                 \
        uint32_t row = sel_row(sel, i) & mask;                                                                         \
        T x = ((const T *)v->data)[row];                                                                               \
        batch[i] = batch[i] << shift | not_null | (((uint64_t)(number) ^ flip) & ones);                          \
    }                                                                                                                  \
    break

/* Numeric's NaN is the smallest number and comes last. */
#define I64_NUMBER(x) (numeric && (x) == INT64_MIN ? UINT64_MAX : (uint64_t)(x) ^ sign)

static void pack_nulls(SortEntry *batch, uint32_t bits, SortEntry null_key, const Vector *v, const uint16_t *sel, uint32_t n)
{
    SortEntry clear = ~(((SortEntry)2 << bits) - 1);
    for (uint32_t i = 0; i < n; i++) {
        if (vec_is_null(v, sel_row(sel, i))) {
            batch[i] = (batch[i] & clear) | null_key;
        }
    }
}

static void pack(SortEntry *batch, const SorterKey *k, const Vector *v, const uint16_t *sel, uint32_t n)
{
    const uint32_t mask = vec_mask(v);
    const uint32_t bits = number_bits(&k->type);
    const uint32_t shift = packed_bits(k);
    const uint64_t ones = bits == 64 ? UINT64_MAX : (UINT64_C(1) << bits) - 1;
    const uint64_t flip = k->descending ? ones : 0;
    const SortEntry not_null = k->nulls_first && !k->never_null ? (SortEntry)1 << bits : 0;
    const bool numeric = k->type.oid == OID_NUMERIC;
    /* Of the types without a sign all bits set is the greatest value. */
    const uint64_t all[2] VALUE_ALIGNED = {UINT64_MAX, UINT64_MAX};
    const uint64_t zero[2] VALUE_ALIGNED = {0, 0};
    bool whole = v->phys == P_I16 || v->phys == P_I32 || v->phys == P_I64;
    bool is_signed = numeric || (whole && type_cmp(&k->type, all, zero) < 0);
    const uint64_t sign = is_signed ? UINT64_C(1) << (bits - 1) : 0;
    switch (v->phys) {
    case P_BOOL: PACK(uint8_t, x);
    case P_I16: PACK(uint16_t, x ^ sign);
    case P_I32: PACK(uint32_t, x ^ sign);
    case P_F32: PACK(float, order_f32(x));
    case P_F64: PACK(double, order_f64(x));
    default: PACK(int64_t, I64_NUMBER(x));
    }
    if (v->nulls != NULL && !k->never_null) {
        pack_nulls(batch, bits, k->nulls_first ? 0 : (SortEntry)1 << bits, v, sel, n);
    }
}

/* ---- the others ---- */

static void complement(char *p, const char *end)
{
    for (; end - p >= 8; p += 8) {
        store_u64(p, ~load_u64(p));
    }
    for (; p < end; p++) {
        *p = (char)~*p;
    }
}

static void append_key(const SorterKey *k, const Vector *v, uint32_t row, StrBuf *out)
{
    if (vec_is_null(v, row)) {
        strbuf_putc(out, k->nulls_first ? 0 : 2);
        return;
    }
    strbuf_putc(out, 1);
    size_t from = out->len;
    type_key(&k->type, vec_at(v, row), out);
    if (k->descending && !out->failed) {
        complement(out->p + from, out->p + out->len);
    }
}

/* The first `bytes` of p as a number, as if zeros followed. */
static SortEntry prefix_of(const char *p, size_t len, uint32_t bytes)
{
    char b[16] = {0};
    memcpy(b, p, len < bytes ? len : bytes);
    SortEntry all = (SortEntry)load_be64(b) << 64 | load_be64(b + 8);
    return bytes == 0 ? 0 : all >> (128 - 8 * bytes);
}

/* Do the packed keys, and the bytes of s->text from `from` on, put a row behind the bound whatever bytes follow? */
static bool is_beyond_bound(const Sorter *s, SortEntry packed, size_t from)
{
    const size_t len = s->text.len - from;
    if (!s->has_bound || s->text.failed || len < s->prefix_bytes) {
        return false;
    }
    const char *p = s->text.p + from;
    const SortEntry first = packed << (8 * s->prefix_bytes) | prefix_of(p, len, s->prefix_bytes);
    const SortEntry bound = s->bound >> (128 - s->packed_bits - 8 * s->prefix_bytes);
    const size_t common = len - s->prefix_bytes < s->bound_rest.len ? len - s->prefix_bytes : s->bound_rest.len;
    return first != bound ? first > bound : memcmp(p + s->prefix_bytes, strview_ptr(&s->bound_rest), common) > 0;
}

/* A row that is beyond the bound may lack its last keys. */
static bool make_rest(Sorter *s, const Vector *const *keys, const uint16_t *sel, uint32_t n)
{
    StrView *rest = s->rest.data;
    strbuf_reset(&s->text);
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        size_t from = s->text.len;
        for (uint32_t k = s->n_packed; k < s->n_keys; k++) {
            append_key(&s->keys[k], keys[k], row, &s->text);
            if (k + 1 < s->n_keys && is_beyond_bound(s, s->batch[i], from)) {
                break;
            }
        }
        if (s->text.failed || s->text.len - from > VALUE_BYTES_MAX) {
            return false;
        }
        size_t len = s->text.len - from;
        s->batch[i] = s->batch[i] << (8 * s->prefix_bytes) | prefix_of(s->text.p + from, len, s->prefix_bytes);
        rest[row].len = (uint32_t)len; /* the text may move yet */
    }
    const char *p = s->text.p;
    for (uint32_t i = 0; i < n; i++) {
        StrView *v = &rest[sel_row(sel, i)];
        uint32_t len = v->len;
        uint32_t skip = len < s->prefix_bytes ? len : s->prefix_bytes;
        *v = strview_make(p + skip, len - skip);
        p += len;
    }
    return true;
}

/* make_rest for keys that are all numbers: each is packed by itself, and has whole bytes. */
static bool make_rest_of_numbers(Sorter *s, const Vector *const *keys, const uint16_t *sel, uint32_t n)
{
    const size_t stride = s->number_bytes + sizeof(SortEntry); /* keys are written, and prefixes read, 16 bytes at a time */
    strbuf_reset(&s->text);
    if (!strbuf_reserve(&s->text, n * stride)) {
        return false;
    }
    char *text = s->text.p;
    for (uint32_t k = s->n_packed, at = 0; k < s->n_keys; k++) {
        const uint32_t bits = packed_bits(&s->keys[k]);
        memset(s->one_key, 0, n * sizeof *s->one_key);
        pack(s->one_key, &s->keys[k], keys[k], sel, n);
        for (uint32_t i = 0; i < n; i++) {
            const SortEntry key = s->one_key[i] << (128 - bits);
            store_be64(text + i * stride + at, (uint64_t)(key >> 64));
            store_be64(text + i * stride + at + 8, (uint64_t)key);
        }
        at += (bits + 7) / 8;
    }
    const uint32_t skip = s->prefix_bytes < s->number_bytes ? s->prefix_bytes : s->number_bytes;
    for (uint32_t i = 0; i < n; i++) {
        const char *p = text + i * stride;
        if (s->prefix_bytes > 0) {
            const SortEntry all = (SortEntry)load_be64(p) << 64 | load_be64(p + 8);
            s->batch[i] = s->batch[i] << (8 * s->prefix_bytes) | all >> (128 - 8 * s->prefix_bytes);
        }
        store_view((StrView *)s->rest.data + sel_row(sel, i), p + skip, s->number_bytes - skip);
    }
    return true;
}

/* ---- rows that are not wanted ---- */

/* The greatest of the batch's `top` least entries. It begins at the better end, so sorted rows hardly change the heap. */
static SortEntry last_wanted(const Sorter *s, uint32_t n)
{
    SortEntry *heap = s->one_key;
    const uint32_t top = (uint32_t)s->top;
    const bool backward = s->batch[n - 1] < s->batch[0];
    memset(heap, 0xff, top * sizeof *heap);
    for (uint32_t i = 0; i < n; i++) {
        const SortEntry e = s->batch[backward ? n - 1 - i : i];
        if (e < heap[0]) {
            max_heap_sift_down(heap, top, 0, e, NULL);
        }
    }
    return heap[0];
}

/* The rows whose entries, as far as they are made, are not beyond the bound: to s->sel, their entries move up. */
static uint32_t keep_up_to(Sorter *s, SortEntry bound, const uint16_t *sel, uint32_t n)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < n; i++) {
        s->sel[kept] = (uint16_t)sel_row(sel, i);
        s->batch[kept] = s->batch[i];
        kept += s->batch[i] <= bound;
    }
    return kept;
}

/* Leaves out the rows that the first `bits` of their keys put behind the bound, or behind `top` rows of the same batch. */
static void narrow_batch(Sorter *s, uint32_t bits, const uint16_t **io_sel, uint32_t *io_n)
{
    if (s->has_bound) {
        *io_n = keep_up_to(s, s->bound >> (128 - bits), *io_sel, *io_n);
        *io_sel = s->sel;
    }
    if (s->top > 0 && s->top < *io_n / 2) {
        COUNT_PATH(sort_narrows_batch);
        ASSERT(!s->unique);
        *io_n = keep_up_to(s, last_wanted(s, *io_n), *io_sel, *io_n);
        *io_sel = s->sel;
    }
}

bool sort_keys_make(Sorter *s, const Vector *const *keys, const uint16_t **io_sel, uint32_t *io_n)
{
    memset(s->batch, 0, *io_n * sizeof *s->batch);
    for (uint32_t k = 0; k < s->n_packed; k++) {
        pack(s->batch, &s->keys[k], keys[k], *io_sel, *io_n);
    }
    if (s->n_packed > 0) {
        narrow_batch(s, s->packed_bits, io_sel, io_n);
    }
    if (s->has_rest && !(s->number_bytes > 0 ? make_rest_of_numbers : make_rest)(s, keys, *io_sel, *io_n)) {
        return false;
    }
    if (s->prefix_bytes > 0) {
        narrow_batch(s, s->packed_bits + 8 * s->prefix_bytes, io_sel, io_n);
    }
    const uint32_t n = *io_n;
    uint32_t shift = 128 - s->packed_bits - 8 * s->prefix_bytes;
    for (uint32_t i = 0; i < n; i++) {
        s->batch[i] = shift == 128 ? 0 : s->batch[i] << shift; /* no bits at all: no keys */
    }
    return true;
}
