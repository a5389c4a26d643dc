/*
 * access/long/piece.c: the format of a shared overflow page, and what log records do to it.
 *
 *   offset size  field
 *       48    4  last_number  the highest number that the page has given
 *       52    4  count        of pieces
 *       56  8 n  directory    [number 4][offset 2][length 2], numbers ascending
 *                free, all zero
 *                the pieces, without gaps: the first one ends at PAGE_BODY_END, each other where the one before it begins
 *
 * Removing a piece closes its gap at once, so free space is always one run and needs no bookkeeping.
 */
#include "access/long/piece.h"

#include "access/heap/heap_int.h"

enum { PIECE_FORMAT = 2 }; /* pages of chains have 1 */

typedef struct PieceEntry {
    uint32_t number;
    uint16_t offset;
    uint16_t len;
} PieceEntry;

typedef struct PiecePage {
    PageHeader header;
    uint32_t last_number;
    uint32_t count;
    PieceEntry entries[];
} PiecePage;
STATIC_ASSERT(sizeof(PiecePage) == 56 && sizeof(PieceEntry) == 8, "on-disk format");
STATIC_ASSERT(PIECE_BYTES_MAX == PAGE_BODY_END - sizeof(PiecePage) - sizeof(PieceEntry), "fits an empty page");

/* The free bytes that each space class of shared pages promises, from SPACE_SECOND_MIN on. */
static const uint32_t class_bytes[] = {2048, 4096, 8192, 12288};
STATIC_ASSERT(ARRAY_LEN(class_bytes) == SPACE_SECOND_MAX - SPACE_SECOND_MIN + 1, "one for each class");

static const PiecePage *as_pieces(const uint8_t *page)
{
    return (const PiecePage *)(const void *)page;
}

static uint32_t directory_end(const PiecePage *p)
{
    return (uint32_t)(sizeof *p + p->count * sizeof(PieceEntry));
}

static uint32_t pieces_start(const PiecePage *p)
{
    return p->count == 0 ? PAGE_BODY_END : p->entries[p->count - 1].offset;
}

bool piece_page_is(const uint8_t *page)
{
    return page_header_const(page)->type == PAGE_OVERFLOW && page_header_const(page)->format == PIECE_FORMAT;
}

bool piece_page_ok(const uint8_t *page)
{
    const PiecePage *p = as_pieces(page);
    return piece_page_is(page) && p->count <= (PAGE_BODY_END - sizeof *p) / sizeof(PieceEntry) &&
           p->last_number <= PIECE_NUMBER_MAX && pieces_start(p) >= directory_end(p) &&
           pieces_start(p) <= PAGE_BODY_END;
}

unsigned piece_count(const uint8_t *page)
{
    return as_pieces(page)->count;
}

/* NULL if there is no such entry, or if it points outside the pieces. */
static const PieceEntry *find_entry(const PiecePage *p, uint32_t number)
{
    uint32_t low = 0;
    uint32_t high = p->count;
    while (low < high) {
        const uint32_t mid = low + (high - low) / 2;
        if (p->entries[mid].number < number) {
            low = mid + 1;
        } else {
            high = mid;
        }
    }
    const PieceEntry *e = &p->entries[low];
    const bool found = low < p->count && e->number == number;
    return found && e->offset >= pieces_start(p) && e->offset + e->len <= PAGE_BODY_END ? e : NULL;
}

bool piece_find(const uint8_t *page, uint32_t number, Str *out_bytes)
{
    const PieceEntry *e = find_entry(as_pieces(page), number);
    if (e != NULL) {
        *out_bytes = (Str){(const char *)page + e->offset, e->len};
    }
    return e != NULL;
}

/* The length of the longest piece that the page can take. */
static uint32_t room_of(const PiecePage *p)
{
    const uint32_t gap = pieces_start(p) - directory_end(p);
    const bool is_open = p->count > 0 && p->last_number < PIECE_NUMBER_MAX;
    return is_open && gap > sizeof(PieceEntry) ? gap - (uint32_t)sizeof(PieceEntry) : 0;
}

uint32_t piece_next_number(const uint8_t *page, uint32_t bytes)
{
    return bytes > 0 && bytes <= room_of(as_pieces(page)) ? as_pieces(page)->last_number + 1 : 0;
}

HeapSpace piece_space(const uint8_t *page)
{
    HeapSpace space = {.ordinal = page_header_const(page)->ordinal};
    for (unsigned i = 0; i < ARRAY_LEN(class_bytes) && class_bytes[i] <= room_of(as_pieces(page)); i++) {
        space.space_class = SPACE_SECOND_MIN + i;
    }
    return space;
}

unsigned piece_class_for(uint32_t bytes)
{
    for (unsigned i = 0; i < ARRAY_LEN(class_bytes); i++) {
        if (bytes <= class_bytes[i]) {
            return SPACE_SECOND_MIN + i;
        }
    }
    return 0;
}

Status piece_page_check(const uint8_t *page, Error *err, uint64_t *io_pieces)
{
    const PiecePage *p = as_pieces(page);
    if (!piece_page_ok(page) || p->count == 0) {
        return heap_corrupted(err, page, "the header of a shared overflow page is malformed");
    }
    uint32_t end = PAGE_BODY_END;
    uint32_t number = 0;
    for (const PieceEntry *e = p->entries; e < p->entries + p->count; e++) {
        if (e->number <= number || e->number > p->last_number || e->len == 0 || (uint32_t)e->offset + e->len != end) {
            return heap_corrupted(err, page, "the directory of a shared overflow page is malformed");
        }
        number = e->number;
        end = e->offset;
    }
    *io_pieces += p->count;
    return ST_OK;
}

/* ---- redo ---- */

static Status misfit(const WalPage *ref, Error *err)
{
    return err_set(err, ST_CORRUPTED, "shared overflow page %llu: a log record does not fit it",
                   (unsigned long long)ref->id.v);
}

static void append(uint8_t *page, uint32_t number, const uint8_t *bytes, uint32_t len)
{
    PiecePage *p = (PiecePage *)(void *)page;
    const uint32_t offset = pieces_start(p) - len;
    memcpy(page + offset, bytes, len);
    p->entries[p->count++] = (PieceEntry){number, (uint16_t)offset, (uint16_t)len};
    p->last_number = number;
}

Status piece_redo_init(const WalPage *ref, uint8_t *page, Error *err)
{
    const uint8_t *data = ref->data;
    if (ref->len <= PIECE_INIT_BYTES || ref->len - PIECE_INIT_BYTES > PIECE_BYTES_MAX || load_u32(data + 12) == 0 ||
        load_u32(data + 12) > PIECE_NUMBER_MAX) {
        return misfit(ref, err);
    }
    page_init(page, ref->id, (ObjId){load_u64(data)}, load_u32(data + 8), PAGE_OVERFLOW, PIECE_FORMAT);
    append(page, load_u32(data + 12), data + PIECE_INIT_BYTES, ref->len - PIECE_INIT_BYTES);
    return ST_OK;
}

Status piece_redo_add(const WalPage *ref, uint8_t *page, Error *err)
{
    const uint8_t *data = ref->data;
    if (!piece_page_ok(page) || ref->len <= PIECE_ADD_BYTES || load_u32(data) == 0 ||
        load_u32(data) != piece_next_number(page, ref->len - PIECE_ADD_BYTES)) {
        return misfit(ref, err);
    }
    append(page, load_u32(data), data + PIECE_ADD_BYTES, ref->len - PIECE_ADD_BYTES);
    return ST_OK;
}

Status piece_redo_remove(const WalPage *ref, uint8_t *page, Error *err)
{
    PiecePage *p = (PiecePage *)(void *)page;
    const PieceEntry *found = piece_page_ok(page) && ref->len == 4 ? find_entry(p, load_u32(ref->data)) : NULL;
    if (found == NULL) {
        return misfit(ref, err);
    }
    const PieceEntry gone = *found;
    const uint32_t start = pieces_start(p);
    memmove(page + start + gone.len, page + start, gone.offset - start);
    memset(page + start, 0, gone.len);
    p->count--;
    for (size_t i = (size_t)(found - p->entries); i < p->count; i++) {
        p->entries[i] = p->entries[i + 1];
        p->entries[i].offset = (uint16_t)(p->entries[i].offset + gone.len);
    }
    p->entries[p->count] = (PieceEntry){0};
    return ST_OK;
}
