/*
 * access/heap/heap_int.h: the format of a table page and how the files of this folder get at it.
 *
 * Offsets from the start of the page; H1..H10 are in README.md. cap = capacity, words = (cap + 63) / 64.
 *
 *   offset  size          field
 *       48    32          HeapHead
 *       80    8 * n_cols  column directory, HeapDir
 *        .    8 * words   used bitmap
 *        .    8 * words   deleted bitmap (subset of used)
 *        .    4 * cap     stamps (not looked at while HEAP_UNIFORM)
 *        .    cap         generations
 *     16-aligned          only with HEAP_TUPLES: a TupleRef for each slot (sparse/tuple.h)
 *     16-aligned          arrays, each a multiple of 16 bytes:
 *                           cap * width bytes of data, to a multiple of 8; then words * 8 of null bits (set = NULL)
 *   arrays_end            free
 *   strings_start         string bytes and tuples, not aligned, in no order, up to PAGE_BODY_END
 *
 * A string view in a page: up to 12 bytes inline; longer: `ref` is the offset of its bytes, or HEAP_REF_SHARED | offset
 * of the column's one copy of its fill string (not freed with the row), or HEAP_REF_OVERFLOW | a reference of long_value.h.
 */
#ifndef RDB_ACCESS_HEAP_INT_H
#define RDB_ACCESS_HEAP_INT_H

#include "access/heap/heap.h"

/* HeapHead.flags */
enum {
    HEAP_UNIFORM = 1, /* all rows have the header's stamp */
    HEAP_TUPLES = 2,  /* columns may be sparse */
};

typedef struct HeapHead {
    uint32_t layout_id;
    uint32_t stamp;
    uint16_t n_columns;
    uint16_t capacity;
    uint16_t n_slots;    /* slots at or beyond were never used */
    uint16_t n_used;     /* bits in the used bitmap */
    uint16_t n_deleted;  /* bits in the deleted bitmap */
    uint16_t arrays_end; /* 16-aligned */
    uint16_t strings_start;
    uint16_t garbage; /* bytes of the string area that nothing refers to */
    uint8_t flags;
    uint8_t zero[7];
} HeapHead;
STATIC_ASSERT(sizeof(HeapHead) == 32 && offsetof(HeapHead, flags) == 24, "on-disk format");

enum {
    HEAP_DIR_NULLS = 1, /* a NULL was stored since the array was made */
    HEAP_DIR_FILL = 2,  /* while absent, the column reads as the layout's fill (otherwise as NULL) */
    HEAP_DIR_SPARSE = 4, /* it never gets an array: its values are in tuples, and it is NULL where they have none */
    HEAP_DIR_VALUES = 8, /* of a sparse column: a value was stored since the page was made */
};
typedef struct HeapDir {
    uint16_t offset; /* of the array; 0 = absent */
    uint8_t width;   /* HeapWidth */
    uint8_t flags;
    uint16_t shared; /* STRING: the one copy of a long fill, or 0 */
    uint16_t shared_len;
} HeapDir;
STATIC_ASSERT(sizeof(HeapDir) == 8, "on-disk format");

enum { HEAP_DIR_AT = PAGE_HEADER_BYTES + sizeof(HeapHead) };

#define HEAP_REF_OVERFLOW (UINT64_C(1) << 63)
#define HEAP_REF_SHARED (UINT64_C(1) << 62)
enum { HEAP_REF_PAGE_BITS = 40, HEAP_REF_BITS = 62 }; /* of an overflow reference: the page id, and all of it */

/* Page bytes are seen as several types (a float column is copied as integers). */
typedef uint8_t __attribute__((may_alias)) PageU8;
typedef uint16_t __attribute__((may_alias)) PageU16;
typedef uint32_t __attribute__((may_alias)) PageU32;
typedef uint64_t __attribute__((may_alias)) PageU64;
typedef HeapView PageView;

static inline HeapHead *heap_head(uint8_t *page)
{
    return (HeapHead *)(void *)(page + PAGE_HEADER_BYTES);
}
static inline const HeapHead *heap_head_const(const uint8_t *page)
{
    return (const HeapHead *)(const void *)(page + PAGE_HEADER_BYTES);
}
static inline HeapDir *heap_dir(uint8_t *page)
{
    return (HeapDir *)(void *)(page + HEAP_DIR_AT);
}
static inline const HeapDir *heap_dir_const(const uint8_t *page)
{
    return (const HeapDir *)(const void *)(page + HEAP_DIR_AT);
}

static inline bool heap_has_tuples(const uint8_t *page)
{
    return (heap_head_const(page)->flags & HEAP_TUPLES) != 0;
}
static inline bool heap_is_sparse(const HeapDir *d)
{
    return d->offset == 0 && (d->flags & HEAP_DIR_SPARSE) != 0;
}

/* ---- geometry ---- */

static inline uint32_t heap_words(uint32_t capacity)
{
    return (capacity + 63) / 64;
}
static inline uint32_t heap_used_at(uint32_t n_columns)
{
    return HEAP_DIR_AT + 8 * n_columns;
}
static inline uint32_t heap_deleted_at(uint32_t n_columns, uint32_t capacity)
{
    return heap_used_at(n_columns) + 8 * heap_words(capacity);
}
static inline uint32_t heap_stamps_at(uint32_t n_columns, uint32_t capacity)
{
    return heap_used_at(n_columns) + 16 * heap_words(capacity);
}
static inline uint32_t heap_generations_at(uint32_t n_columns, uint32_t capacity)
{
    return heap_stamps_at(n_columns, capacity) + 4 * capacity;
}
static inline uint32_t heap_arrays_at(uint32_t n_columns, uint32_t capacity)
{
    return (heap_generations_at(n_columns, capacity) + capacity + 15) & ~UINT32_C(15);
}
enum { HEAP_TUPLE_REF_BYTES = 4 };
static inline uint32_t heap_refs_bytes(uint32_t capacity)
{
    return (HEAP_TUPLE_REF_BYTES * capacity + 15) & ~UINT32_C(15);
}
/* Where the arrays of the columns begin. */
static inline uint32_t heap_columns_at(const HeapHead *h)
{
    const uint32_t at = heap_arrays_at(h->n_columns, h->capacity);
    return (h->flags & HEAP_TUPLES) != 0 ? at + heap_refs_bytes(h->capacity) : at;
}
static inline uint32_t heap_data_bytes(unsigned width, uint32_t capacity)
{
    return (heap_width_bytes(width) * capacity + 7) & ~UINT32_C(7);
}
/* An array with its null bits. */
static inline uint32_t heap_array_bytes(unsigned width, uint32_t capacity)
{
    return (heap_data_bytes(width, capacity) + 8 * heap_words(capacity) + 15) & ~UINT32_C(15);
}

/* Parts of a page; capacity and column count come from its own header. */
static inline PageU64 *heap_used(uint8_t *page)
{
    return (PageU64 *)(void *)(page + heap_used_at(heap_head(page)->n_columns));
}
static inline PageU64 *heap_deleted(uint8_t *page)
{
    const HeapHead *h = heap_head(page);
    return (PageU64 *)(void *)(page + heap_deleted_at(h->n_columns, h->capacity));
}
static inline PageU32 *heap_stamps(uint8_t *page)
{
    const HeapHead *h = heap_head(page);
    return (PageU32 *)(void *)(page + heap_stamps_at(h->n_columns, h->capacity));
}
static inline uint8_t *heap_generations(uint8_t *page)
{
    const HeapHead *h = heap_head(page);
    return page + heap_generations_at(h->n_columns, h->capacity);
}
static inline uint8_t *heap_unconst(const uint8_t *page)
{
    return (uint8_t *)(uintptr_t)page;
}
static inline const PageU64 *heap_used_const(const uint8_t *page)
{
    return heap_used(heap_unconst(page));
}
static inline const PageU64 *heap_deleted_const(const uint8_t *page)
{
    return heap_deleted(heap_unconst(page));
}
static inline const PageU32 *heap_stamps_const(const uint8_t *page)
{
    return heap_stamps(heap_unconst(page));
}
static inline const uint8_t *heap_generations_const(const uint8_t *page)
{
    return heap_generations(heap_unconst(page));
}
/* Null bits of an array that is present. */
static inline PageU64 *heap_nulls(uint8_t *page, const HeapDir *d)
{
    return (PageU64 *)(void *)(page + d->offset + heap_data_bytes(d->width, heap_head(page)->capacity));
}
static inline const PageU64 *heap_nulls_const(const uint8_t *page, const HeapDir *d)
{
    return heap_nulls(heap_unconst(page), d);
}
static inline PageView *heap_views(uint8_t *page, const HeapDir *d)
{
    return (PageView *)(void *)(page + d->offset);
}
static inline const PageView *heap_views_const(const uint8_t *page, const HeapDir *d)
{
    return (const PageView *)(const void *)(page + d->offset);
}

static inline bool heap_bit(const PageU64 *bits, uint32_t i)
{
    return (bits[i / 64] >> (i % 64) & 1) != 0;
}
static inline void heap_bit_set(PageU64 *bits, uint32_t i)
{
    bits[i / 64] |= UINT64_C(1) << (i % 64);
}
static inline void heap_bit_clear(PageU64 *bits, uint32_t i)
{
    bits[i / 64] &= ~(UINT64_C(1) << (i % 64));
}

/* Out-of-line bytes of the view that belong to its row alone: freed with it. */
static inline uint32_t heap_view_private(const PageView *v)
{
    return v->len > HEAP_VIEW_INLINE && (v->ref & (HEAP_REF_OVERFLOW | HEAP_REF_SHARED)) == 0 ? v->len : 0;
}

/* ---- checks ---- */

/* The header is such that every part lies inside the page. */
bool heap_head_ok(const uint8_t *page);
/* The array that the entry names lies between the fixed parts and arrays_end, aligned. */
bool heap_dir_ok(const uint8_t *page, const HeapDir *d);
/* The view's bytes lie in the page's string area (or are inline, or in overflow). */
static inline bool heap_view_ok(const uint8_t *page, const PageView *v)
{
    if (v->len <= HEAP_VIEW_INLINE || (v->ref & HEAP_REF_OVERFLOW) != 0) {
        return true;
    }
    uint64_t at = v->ref & ~HEAP_REF_SHARED;
    return v->len <= HEAP_INLINE_MAX && at >= heap_head_const(page)->strings_start && at + v->len <= PAGE_BODY_END;
}
/* ST_CORRUPTED for a page, naming it and its object. */
Status heap_corrupted(Error *err, const uint8_t *page, const char *what);

/* ---- changing a page (redo functions only) ---- */

/*
 * Bytes of the string area in use, without the columns of `skip` (bit set per column; NULL = none). false: a view or
 * directory entry points outside.
 */
MUST_CHECK bool heap_live_strings(const uint8_t *page, const uint64_t *skip, uint32_t *out_bytes);
/*
 * Copies all strings that page's views name from `from` (a copy of the page or of the one it was made from) to the end
 * of the page's string area, in column and slot order, and corrects the views. Checked before by heap_live_strings.
 */
void heap_gather_strings(uint8_t *page, const uint8_t *from);
/* Moves all strings together, so that the gap holds all free bytes. false, page unchanged: it is corrupt. */
MUST_CHECK bool heap_compact(uint8_t *page);

/* ---- encoded values ---- */

/* Tags: 0, the width codes 1..6, and: */
enum { HEAP_TAG_NULL = 0, HEAP_TAG_OVERFLOW = 7, HEAP_TAG_FILL = 8, HEAP_TAG_END = 9 };
enum { HEAP_OVERFLOW_BYTES = 16 }; /* len 4, prefix 4, reference 8 */

/* One value as it stands in an encoding. */
typedef struct HeapField {
    uint8_t tag;
    uint32_t len;     /* bytes at p */
    const uint8_t *p; /* fixed bytes; string bytes; or an overflow reference */
} HeapField;

/* Reads the payload that goes with the tag; false when it is cut short or illegal. */
static inline bool heap_field_read(const uint8_t **io_at, const uint8_t *end, unsigned tag, HeapField *out)
{
    const uint8_t *at = *io_at;
    uint32_t len = 0;
    if (tag >= HEAP_W1 && tag <= HEAP_W16) {
        len = heap_width_bytes(tag);
    } else if (tag == HEAP_STRING) {
        if (at == end) {
            return false;
        }
        len = *at++;
        if (len >= 128) { /* 7 low bits, then the rest */
            if (at == end) {
                return false;
            }
            len = (len & 127) | (uint32_t)*at++ << 7;
            if (len > HEAP_INLINE_MAX || len < 128) {
                return false;
            }
        }
    } else if (tag == HEAP_TAG_OVERFLOW) {
        len = HEAP_OVERFLOW_BYTES;
    } else if (tag >= HEAP_TAG_END) {
        return false;
    }
    if ((size_t)(end - at) < len) {
        return false;
    }
    out->tag = (uint8_t)tag;
    out->len = len;
    out->p = at;
    *io_at = at + len;
    /* A reference to a value that would be inline is not one; nor is one with too many bits. */
    return tag != HEAP_TAG_OVERFLOW || (load_u32(at) > HEAP_VIEW_INLINE && load_u64(at + 8) >> HEAP_REF_BITS == 0);
}
/* Does a field with this tag go into an array of the width? */
static inline bool heap_tag_fits(unsigned tag, unsigned width)
{
    return tag == HEAP_TAG_NULL || tag == width || (tag == HEAP_TAG_OVERFLOW && width == HEAP_STRING);
}
static inline uint8_t heap_value_tag(unsigned width, const HeapValue *v)
{
    if (v->state == HEAP_NULL) {
        return HEAP_TAG_NULL;
    }
    if (v->state == HEAP_OVERFLOW) {
        ASSERT(width == HEAP_STRING && v->view.len > HEAP_VIEW_INLINE);
        return HEAP_TAG_OVERFLOW;
    }
    return (uint8_t)width;
}

/* Payload bytes of a value, exactly. */
static inline uint32_t heap_payload_bytes(unsigned width, const HeapValue *v)
{
    if (v->state == HEAP_NULL) {
        return 0;
    }
    if (v->state == HEAP_OVERFLOW) {
        return HEAP_OVERFLOW_BYTES;
    }
    return width != HEAP_STRING ? heap_width_bytes(width) : v->view.len + (v->view.len < 128 ? 1 : 2);
}

/* Writes the payload, returns its end. */
static inline uint8_t *heap_payload_write(uint8_t *at, unsigned width, const HeapValue *v)
{
    if (v->state == HEAP_NULL) {
        return at;
    }
    if (v->state == HEAP_OVERFLOW) {
        store_u32(at, v->view.len);
        memcpy(at + 4, v->view.prefix, 4);
        store_u64(at + 8, v->view.ref);
        return at + HEAP_OVERFLOW_BYTES;
    }
    switch (width) { /* each copy a single move */
    case HEAP_W1: *at = v->bytes[0]; return at + 1;
    case HEAP_W2: memcpy(at, v->bytes, 2); return at + 2;
    case HEAP_W4: memcpy(at, v->bytes, 4); return at + 4;
    case HEAP_W8: memcpy(at, v->bytes, 8); return at + 8;
    case HEAP_W16: memcpy(at, v->bytes, 16); return at + 16;
    default: break;
    }
    uint32_t len = v->view.len;
    ASSERT(len <= HEAP_INLINE_MAX);
    if (len < 128) {
        *at++ = (uint8_t)len;
    } else {
        *at++ = (uint8_t)(len | 128);
        *at++ = (uint8_t)(len >> 7);
    }
    memcpy(at, heap_view_ptr(&v->view), len);
    return at + len;
}

/* The value of a field; strings point into it. FILL is the caller's business. */
void heap_field_value(const HeapField *f, HeapValue *out);
/* The same for a column of that width; false: it cannot have the field. */
MUST_CHECK bool heap_field_as(const HeapField *f, const HeapColumn *column, HeapValue *out);

/* An entry of a list: column (12 bits) and tag (4 bits), payload. Same statuses by bool. */
static inline bool heap_entry_read(const uint8_t **io_at, const uint8_t *end, uint16_t *out_column, HeapField *out)
{
    if (end - *io_at < 2) {
        return false;
    }
    uint16_t word = load_u16(*io_at);
    *io_at += 2;
    *out_column = word & 0xfff;
    return heap_field_read(io_at, end, word >> 12, out);
}
uint8_t *heap_entry_write(uint8_t *at, unsigned column, unsigned width, const HeapValue *v);

/*
 * A value of a page as it is stored: state, and for strings a view whose pointer is into the page (or an overflow
 * reference). false: the view points outside. The array is present and the slot below capacity.
 */
MUST_CHECK static inline bool heap_stored(const uint8_t *page, const HeapDir *d, unsigned slot, HeapValue *out)
{
    if ((d->flags & HEAP_DIR_NULLS) != 0 && heap_bit(heap_nulls_const(page, d), slot)) {
        *out = heap_null();
        return true;
    }
    unsigned bytes = heap_width_bytes(d->width);
    out->view = (HeapView){0};
    memcpy(out->bytes, page + d->offset + (size_t)slot * bytes, bytes);
    out->state = HEAP_PRESENT;
    if (d->width == HEAP_STRING && out->view.len > HEAP_VIEW_INLINE) {
        if ((out->view.ref & HEAP_REF_OVERFLOW) != 0) {
            out->state = HEAP_OVERFLOW;
            out->view.ref &= ~HEAP_REF_OVERFLOW;
            return true;
        }
        if (!heap_view_ok(page, (const PageView *)&out->view)) {
            return false;
        }
        out->view.ptr = (const char *)page + (out->view.ref & ~HEAP_REF_SHARED);
    }
    return true;
}

/*
 * How column c reads in this page: *out_dir the entry that has an array or is sparse, or NULL when every row has
 * *out_value (fill or NULL). It may have another width (heap_width.h). False: page and layout contradict each other.
 */
MUST_CHECK bool heap_locate(const HeapPage *p, unsigned c, const HeapDir **out_dir, HeapValue *out_value);

/* A value at the layout's width, whose string may point into the page. The cursor is as for tuple_read. */
struct TupleCursor;
MUST_CHECK bool heap_peek(const HeapPage *p, unsigned slot, unsigned c, struct TupleCursor *cursor, HeapValue *out_value);

/* Fills the output with n rows of one value. */
void heap_constant_column(HeapColumnOut *c, unsigned width, const HeapValue *v, unsigned n);

void heap_selection_clip(const HeapPage *p, HeapSelection *s);

/* The redo functions of overflow pages (overflow.c), for heap_register. */
Status heap_redo_overflow_init(const WalPage *ref, uint8_t *page, Error *err);
Status heap_redo_overflow_trim(const WalPage *ref, uint8_t *page, Error *err);

/* Latches the table's page with this ordinal exclusively, whatever its type. ST_NOT_FOUND when the hint was out of date. */
STATUS heap_fix_ordinal(Ctx *cx, StoreObject *o, uint32_t ordinal, BufFrame **out_frame);

/* The redo functions of table pages (heap_redo.c). */
Status heap_redo_init(const WalPage *ref, uint8_t *page, Error *err);
Status heap_redo_insert(const WalPage *ref, uint8_t *page, Error *err);
Status heap_redo_update(const WalPage *ref, uint8_t *page, Error *err);
Status heap_redo_mark(const WalPage *ref, uint8_t *page, Error *err);
Status heap_redo_free(const WalPage *ref, uint8_t *page, Error *err);
Status heap_redo_relayout(const WalPage *ref, uint8_t *page, Error *err);

/*
 * Would the redo function take the data? For what is built from bytes of elsewhere (before images), and re-layouts.
 */
bool heap_update_valid(const uint8_t *page, const uint8_t *data, uint32_t len);
bool heap_relayout_valid(const uint8_t *page, const uint8_t *data, uint32_t len, uint32_t *out_free);

/* Bytes that a value takes in a page beside its view. */
static inline uint32_t heap_out_of_line(unsigned width, const HeapValue *v)
{
    return width == HEAP_STRING && v->state == HEAP_PRESENT && v->view.len > HEAP_VIEW_INLINE ? v->view.len : 0;
}

/* What a dropped column takes: its value is nobody's. */
static inline const HeapValue *heap_effective(const HeapColumn *col, const HeapValue *v)
{
    static const HeapValue null = {.state = HEAP_NULL};
    return col->dropped ? &null : v;
}

/* Room for an array of the column: with its null bits and the shared fill string. */
static inline uint32_t heap_array_room(const HeapColumn *col, unsigned capacity)
{
    return heap_array_bytes(col->width, capacity) + heap_out_of_line(col->width, &col->fill);
}

/* The row fits a new page of that capacity. */
bool heap_first_row_fits(const HeapLayout *l, const HeapValue *row, unsigned capacity);

/* Bodies of two of them (heap_redo_insert.c), which heap_redo.c wraps in its checks. */
Status heap_init_redo(const WalPage *ref, uint8_t *page, Error *err);
Status heap_insert_redo(const WalPage *ref, uint8_t *page, Error *err);

/* Encodings of page changes (offsets in heap_redo.c). */
enum { HEAP_INIT_BYTES = 20, HEAP_INSERT_BYTES = 12, HEAP_UPDATE_BYTES = 8, HEAP_RELAYOUT_BYTES = 12 };
/* The byte that describes a new column has its width, and at most one of these. */
enum { HEAP_COLUMN_SPARSE = 0x40, HEAP_COLUMN_FILL = 0x80 };

#endif
