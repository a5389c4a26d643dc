/*
 * storage/object/page_copy.c: see page_copy.h. The record is that of a thawed page, whose format is in frozen/pages.c.
 */
#include "storage/object/page_copy.h"

#include <lz4.h>

#include "base/try.h"
#include "storage/storage_int.h"

enum { PACKED_BYTES_MAX = LZ4_COMPRESSBOUND(PAGE_BYTES), MAP_CHANGE_BYTES = 64, LZ4_ACCELERATION = 32 };

static Status log_copy(Ctx *cx, StoreOp *op, ObjId object, uint8_t *page)
{
    const int skipped = offsetof(PageHeader, object);
    char packed[PACKED_BYTES_MAX];
    PageHeader *head = page_header(page);
    BufFrame *frame = NULL;
    TRY(op_take_page(cx, op, &frame, &head->ordinal));
    head->id = buf_page_id(frame).v;
    head->object = object.v;
    const int len = LZ4_compress_fast((const char *)page + skipped, packed, PAGE_BODY_END - skipped, sizeof packed,
                                      LZ4_ACCELERATION);
    ASSERT(len > 0);
    const LogPage change = {
        .frame = frame, .redo = REDO_PAGE_IMAGE, .flags = WAL_PAGE_INIT, .data = packed, .len = (uint32_t)len};
    (void)store_log(op, WAL_SPACE, 0, TXN_NONE, &change, 1, NULL, 0);
    buf_unfix(frame);
    return ST_OK;
}

Status object_add_copy(Ctx *cx, StoreObject *o, uint8_t io_page[PAGE_BYTES])
{
    const OpNeed need = {.wal_bytes = wal_record_bytes(2, PACKED_BYTES_MAX + MAP_CHANGE_BYTES),
                         .frames = 2,
                         .new_pages = 1,
                         .object = o};
    StoreOp op;
    TRY(op_begin(cx, o->store, &need, &op));
    const Status st = log_copy(cx, &op, o->ref.id, io_page);
    op_end(&op);
    return st;
}
