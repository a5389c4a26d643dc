/*
 * access/heap/heap_packed.c: packing a wide row into pieces, and reading it back (see heap_packed.h).
 *
 * The image has a tag for every column of the writer's layout and never uses the tag FILL. Columns that were added later
 * read as their fill.
 */
#include "access/heap/heap_packed.h"

#include "access/heap/heap_int.h"
#include "access/long/long_value.h"
#include "base/try.h"

enum { IMAGE_BYTES_MAX = 2 + HEAP_COLUMNS_MAX / 2 + HEAP_COLUMNS_MAX * (2 + HEAP_INLINE_MAX) };

#define PIECE                                                                                                          \
    {                                                                                                                  \
        .width = HEAP_STRING, .fill = {.state = HEAP_NULL }                                                            \
    }
static const HeapColumn piece_columns[HEAP_PACKED_PIECES] = {PIECE, PIECE, PIECE, PIECE, PIECE, PIECE, PIECE, PIECE};
static const HeapLayout piece_layout = {
    .id = HEAP_LAYOUT_PACKED, .n_columns = HEAP_PACKED_PIECES, .columns = piece_columns};
static const HeapLayout *const piece_layouts[] = {&piece_layout};
const HeapShape heap_packed_shape = {.layouts = piece_layouts, .n_layouts = 1};

/* A piece takes a directory entry and an array of one view; 32 bytes more hold the state of one slot. */
STATIC_ASSERT(HEAP_DIR_AT + 32 + HEAP_PACKED_PIECES * (8 + 32) + HEAP_PACKED_TAIL * HEAP_INLINE_MAX <= PAGE_BODY_END,
              "every packed row fits an empty page");

static uint32_t payloads_at(unsigned n_columns)
{
    return 2 + (n_columns + 1) / 2;
}

/* ---- packing ---- */

static uint32_t image_bytes(const HeapLayout *layout, const HeapValue *row)
{
    uint32_t bytes = payloads_at(layout->n_columns);
    for (unsigned c = 0; c < layout->n_columns; c++) {
        bytes += heap_payload_bytes(layout->columns[c].width, heap_effective(&layout->columns[c], &row[c]));
    }
    return bytes;
}

static void image_write(const HeapLayout *layout, const HeapValue *row, uint8_t *image)
{
    uint8_t *at = image + payloads_at(layout->n_columns);
    memset(image, 0, payloads_at(layout->n_columns));
    store_u16(image, layout->n_columns);
    for (unsigned c = 0; c < layout->n_columns; c++) {
        const HeapColumn *column = &layout->columns[c];
        const HeapValue *value = heap_effective(column, &row[c]);
        image[2 + c / 2] |= (uint8_t)(heap_value_tag(column->width, value) << (c % 2 * 4));
        at = heap_payload_write(at, column->width, value);
    }
}

Status heap_pack(Ctx *cx, const HeapLayout *layout, const HeapValue *row, HeapValue **out_pieces)
{
    uint32_t left = image_bytes(layout, row);
    ASSERT(left <= IMAGE_BYTES_MAX);
    uint8_t *image = arena_alloc(cx->arena, left);
    HeapValue *pieces = ARENA_ARRAY(cx->arena, HeapValue, HEAP_PACKED_PIECES);
    if (image == NULL || pieces == NULL) {
        return ctx_nomem(cx, left);
    }
    image_write(layout, row, image);
    for (unsigned i = 0; i < HEAP_PACKED_PIECES; i++) {
        uint32_t len = i < HEAP_PACKED_TAIL && left > HEAP_INLINE_MAX ? HEAP_INLINE_MAX : left;
        pieces[i] = len > 0 ? heap_string((const char *)image, len) : heap_null();
        image += len;
        left -= len;
    }
    *out_pieces = pieces;
    return ST_OK;
}

/* ---- the image of a stored row ---- */

typedef struct Image {
    uint8_t *bytes; /* charged to cx->budget */
    uint32_t len;
    unsigned n_columns;
    uint32_t at[HEAP_COLUMNS_MAX]; /* where the payload of each column begins */
} Image;

static Status malformed(Ctx *cx, const HeapPage *p)
{
    return heap_corrupted(cx->err, p->page, "a packed row is malformed");
}

/* Pieces that are absent or NULL come back as empty strings. False: the page is corrupt. */
static bool find_pieces(const HeapPage *p, unsigned slot, HeapValue *out_pieces, uint32_t *out_len)
{
    if (p->n_columns != HEAP_PACKED_PIECES) {
        return false;
    }
    uint64_t len = 0;
    for (unsigned i = 0; i < HEAP_PACKED_PIECES; i++) {
        const HeapDir *d = &heap_dir_const(p->page)[i];
        HeapValue piece = heap_null();
        if (d->width != HEAP_STRING ||
            (d->offset != 0 && (!heap_dir_ok(p->page, d) || !heap_stored(p->page, d, slot, &piece)))) {
            return false;
        }
        out_pieces[i] = piece.state == HEAP_NULL ? heap_string("", 0) : piece;
        len += out_pieces[i].view.len;
    }
    *out_len = (uint32_t)len;
    return len >= 2 && len <= IMAGE_BYTES_MAX;
}

static Status join_pieces(Ctx *cx, Store *store, const HeapPage *p, const HeapValue *pieces, char *out)
{
    const OverflowOwner owner = {store, {page_header_const(p->page)->object}};
    Ctx latched = *cx;
    latched.poll_hook = NULL; /* the hook takes locks that rank above a latch */
    for (unsigned i = 0; i < HEAP_PACKED_PIECES; i++) {
        const HeapView *view = &pieces[i].view;
        if (pieces[i].state == HEAP_OVERFLOW) {
            TRY(long_value_read(&latched, owner, (PageId){view->ref}, view->len, out));
        } else {
            memcpy(out, heap_view_ptr(view), view->len);
        }
        out += view->len;
    }
    return ST_OK;
}

static unsigned tag_of(const Image *image, unsigned column)
{
    return image->bytes[2 + column / 2] >> (column % 2 * 4) & 15;
}

/* Checks the whole encoding and notes where each payload begins. */
static bool image_index(Image *image)
{
    image->n_columns = load_u16(image->bytes);
    if (image->n_columns > HEAP_COLUMNS_MAX || image->len < payloads_at(image->n_columns)) {
        return false;
    }
    const uint8_t *at = image->bytes + payloads_at(image->n_columns);
    const uint8_t *end = image->bytes + image->len;
    for (unsigned c = 0; c < image->n_columns; c++) {
        HeapField field;
        image->at[c] = (uint32_t)(at - image->bytes);
        if (!heap_field_read(&at, end, tag_of(image, c), &field) || field.tag == HEAP_TAG_FILL) {
            return false;
        }
    }
    return at == end;
}

static HeapField image_field(const Image *image, unsigned column)
{
    HeapField field = {0};
    const uint8_t *at = image->bytes + image->at[column];
    bool ok = heap_field_read(&at, image->bytes + image->len, tag_of(image, column), &field);
    ASSERT(ok);
    return field;
}

/* The caller calls image_done afterwards, whatever the status is. */
static Status image_load(Ctx *cx, Store *store, const HeapPage *p, unsigned slot, Image *image)
{
    ASSERT(p->packed && heap_row(p, slot).used);
    HeapValue pieces[HEAP_PACKED_PIECES];
    image->bytes = NULL;
    image->n_columns = 0;
    if (!find_pieces(p, slot, pieces, &image->len)) {
        return malformed(cx, p);
    }
    image->bytes = mem_alloc(cx->budget, image->len);
    if (image->bytes == NULL) {
        return ctx_nomem(cx, image->len);
    }
    TRY(join_pieces(cx, store, p, pieces, (char *)image->bytes));
    return image_index(image) ? ST_OK : malformed(cx, p);
}

static void image_done(Ctx *cx, Image *image)
{
    if (image->bytes != NULL) {
        mem_free(cx->budget, image->bytes, image->len);
    }
}

/* ---- reading ---- */

static Status read_column(Ctx *cx, const HeapPage *p, const Image *image, unsigned c, HeapValue *out_value)
{
    ASSERT(c < p->layout->n_columns);
    const HeapColumn *column = &p->layout->columns[c];
    if (column->dropped || c >= image->n_columns) {
        *out_value = *heap_effective(column, &column->fill);
        return ST_OK;
    }
    HeapField field = image_field(image, c);
    if (field.tag == HEAP_STRING && field.len > HEAP_VIEW_INLINE) {
        field.p = arena_copy(cx->arena, field.p, field.len);
        if (field.p == NULL) {
            return ctx_nomem(cx, field.len);
        }
    }
    return heap_field_as(&field, column, out_value) ? ST_OK : malformed(cx, p);
}

Status heap_packed_read(Ctx *cx, Store *store, const HeapPage *p, unsigned slot, const uint16_t *columns, unsigned n,
                        HeapValue *out_values)
{
    Image image;
    Status st = image_load(cx, store, p, slot, &image);
    for (unsigned i = 0; i < n && st == ST_OK; i++) {
        st = read_column(cx, p, &image, columns[i], &out_values[i]);
    }
    image_done(cx, &image);
    return st;
}

Status heap_packed_chains(Ctx *cx, Store *store, const HeapPage *p, unsigned slot, PageId *out_heads,
                          uint32_t *out_lengths, unsigned *out_n)
{
    Image image;
    unsigned n = 0;
    Status st = image_load(cx, store, p, slot, &image);
    for (unsigned c = 0; c < image.n_columns && st == ST_OK; c++) {
        if (tag_of(&image, c) != HEAP_TAG_OVERFLOW) {
            continue;
        }
        HeapValue value;
        const HeapField field = image_field(&image, c);
        heap_field_value(&field, &value);
        if (out_lengths != NULL) {
            out_lengths[n] = value.view.len;
        }
        out_heads[n++].v = value.view.ref;
    }
    image_done(cx, &image);
    if (st == ST_OK) {
        *out_n = n;
    }
    return st;
}
