/*
 * storage/object_grow.c: creating objects and giving them pages: singles out of shared extents first, then extents.
 * Each step is one record that changes the extent map and the object's map together: nothing leaks at any cut.
 */
#include "base/try.h"
#include "storage/object/shrink_int.h"
#include "storage/object/slots_int.h"
#include "storage/store_feature.h"

/* ---- a page out of a shared extent ---- */

/* Latches what comes before the extent map, calls fix_shared and logs the record. ST_RETRY as from shared_page_latch. */
typedef Status SharedPageFn(Ctx *cx, StoreOp *op, SharedPage *sp, void *arg);

/* Latches the extent map and the new page. *out_change is the extent map's part of the record. */
static Status fix_shared(Ctx *cx, Store *s, SharedPage *sp, BufFrame **out_fresh, LogPage *out_change)
{
    TRY(shared_page_latch(cx, s, sp));
    const Status st = buf_fix_new(cx, s, sp->page, out_fresh);
    if (st != ST_OK) {
        buf_unfix(sp->map_frame);
        return st;
    }
    *out_change =
        (LogPage){.frame = sp->map_frame, .redo = REDO_EXTENT_MAP, .data = sp->change, .len = EXTENT_CHANGE_BYTES};
    return ST_OK;
}

static void unfix_shared(SharedPage *sp, BufFrame *fresh)
{
    buf_unfix(fresh);
    buf_unfix(sp->map_frame);
}

/* A failed operation keeps no reserve for its undoing. */
static void end_operation(StoreOp *op, const OpNeed *need, Status st)
{
    Store *s = op->store;
    op_end(op);
    if (st != ST_OK) {
        op_release_undo(s, need->undo_wal_bytes);
    }
}

/* Every further round is caused by somebody else's taking the last page of an extent. */
static Status take_shared(Ctx *cx, Store *s, const OpNeed *need, SharedPageFn *fn, void *arg, PageId *out_page)
{
    SharedPage sp;
    Status st;
    do {
        StoreOp op;
        TRY(shared_page_prepare(cx, s, &sp));
        st = op_begin(cx, s, need, &op);
        if (st == ST_OK) {
            st = fn(cx, &op, &sp, arg);
            end_operation(&op, need, st);
        }
        if (st != ST_OK) {
            shared_page_abandon(s, &sp);
        }
    } while (st == ST_RETRY);
    if (st == ST_OK) {
        shared_page_logged(s, &sp);
        *out_page = sp.page;
    }
    return st;
}

/* ---- creation ---- */

/* `slot` is PAGE_NONE for an object without one. */
static LogPage header_change(BufFrame *fresh, ObjId id, const uint8_t *user, PageId slot, uint8_t out[HEADER_DATA_MAX])
{
    store_u64(out, id.v);
    memcpy(out + sizeof id, user, OBJECT_USER_BYTES);
    store_u64(out + HEADER_DATA_BYTES, slot.v);
    return (LogPage){.frame = fresh,
                     .redo = REDO_OBJECT_HEADER,
                     .flags = WAL_PAGE_INIT,
                     .data = out,
                     .len = slot.v != 0 ? HEADER_DATA_MAX : HEADER_DATA_BYTES};
}

void creation_log(StoreOp *op, Creation *c, PageId address, const LogPage *pages, unsigned n_pages)
{
    store_u64(c->body, c->id.v);
    store_u64(c->body + 8, address.v);
    c->address = address;
    c->lsn = store_log(op, c->wal_type, 0, c->txn, pages, n_pages, c->body, c->body_len);
}

static Status create_as_header(Ctx *cx, StoreOp *op, SharedPage *sp, void *creation)
{
    Creation *c = creation;
    uint8_t data[HEADER_DATA_MAX];
    BufFrame *fresh = NULL;
    LogPage pages[2];
    TRY(fix_shared(cx, op->store, sp, &fresh, &pages[1]));
    pages[0] = header_change(fresh, c->id, c->user, PAGE_NONE, data);
    creation_log(op, c, sp->page, pages, ARRAY_LEN(pages));
    unfix_shared(sp, fresh);
    return ST_OK;
}

static Status create_as_first_slot(Ctx *cx, StoreOp *op, SharedPage *sp, void *creation)
{
    BufFrame *fresh = NULL;
    LogPage extent_map;
    mutex_lock(&op->store->slots.mutex);
    const Status st = fix_shared(cx, op->store, sp, &fresh, &extent_map);
    if (st == ST_OK) {
        slot_take_first_locked(op, creation, fresh, &extent_map);
        unfix_shared(sp, fresh);
    }
    mutex_unlock(&op->store->slots.mutex);
    return st;
}

static Status create_as_slot(Ctx *cx, Store *s, const OpNeed *need, Creation *c)
{
    StoreOp op;
    PageId page;
    TRY(op_begin(cx, s, need, &op));
    const Status st = slot_take_free(cx, &op, c);
    end_operation(&op, need, st);
    return st == ST_NOT_FOUND ? take_shared(cx, s, need, create_as_first_slot, c, &page) : st;
}

Status object_create(Ctx *cx, Store *s, ObjId id, unsigned space, uint8_t wal_type, TxnId txn, const void *body,
                     uint32_t body_len, const void *user, ObjectRef *out_ref, Lsn *out_lsn)
{
    ASSERT(id.v != 0 && body_len <= CREATE_BODY_MAX);
    if (space != SPACE_MAIN) {
        return err_set(cx->err, ST_FEATURE_NOT_SUPPORTED, "unlogged and temporary objects are not supported yet");
    }
    Creation c = {.id = id, .wal_type = wal_type, .txn = txn, .body_len = 16 + body_len};
    if (body_len > 0) {
        memcpy(c.body + 16, body, body_len);
    }
    if (user != NULL) {
        memcpy(c.user, user, sizeof c.user);
    }
    const OpNeed need = {.wal_bytes = wal_record_bytes(2, SLOT_DATA_MAX + EXTENT_CHANGE_BYTES + c.body_len),
                         .undo_wal_bytes = OBJECT_DROP_UNDO_BYTES,
                         .frames = 2};
    STATIC_ASSERT((int)HEADER_DATA_MAX <= (int)SLOT_DATA_MAX, "the admission covers both forms");
    PageId page;
    TRY(store_allows(s, STORE_OBJECT_SLOTS) ? create_as_slot(cx, s, &need, &c)
                              : take_shared(cx, s, &need, create_as_header, &c, &page));
    *out_ref = (ObjectRef){id, c.address};
    *out_lsn = c.lsn;
    return ST_OK;
}

/* ---- the header of an object that has been only a slot ---- */

static Status log_header(Ctx *cx, StoreOp *op, SharedPage *sp, void *object)
{
    const StoreObject *o = object;
    uint8_t header_data[HEADER_DATA_MAX];
    uint8_t slot_data[SLOT_DATA_MAX];
    BufFrame *slots = NULL, *fresh = NULL;
    const Slot *slot = NULL;
    LogPage pages[3];
    TRY(slot_fix(cx, op->store, o->ref, LATCH_EXCLUSIVE, &slots, &slot));
    ASSERT(slot->header == 0);
    const Status st = fix_shared(cx, op->store, sp, &fresh, &pages[2]);
    if (st == ST_OK) {
        const Slot linked = {.object = o->ref.id.v, .header = sp->page.v};
        pages[0] = header_change(fresh, o->ref.id, slot->user, o->ref.header, header_data);
        pages[1] = slot_change(slots, slot_number(o->ref), &linked, slot_data);
        (void)store_log(op, WAL_SPACE, 0, TXN_NONE, pages, ARRAY_LEN(pages), NULL, 0);
        unfix_shared(sp, fresh);
    }
    buf_unfix(slots);
    return st;
}

static Status add_header(Ctx *cx, StoreObject *o)
{
    const OpNeed need = {.wal_bytes = wal_record_bytes(3, HEADER_DATA_MAX + SLOT_DATA_MAX + EXTENT_CHANGE_BYTES),
                         .frames = 3};
    PageId header = PAGE_NONE;
    TRY(take_shared(cx, o->store, &need, log_header, o, &header));
    SYNC_POINT("object.header_logged");
    atomic_store(&o->header, header.v);
    return ST_OK;
}

/* ---- one more single page ---- */

/*
 * The record also makes the page blank: an old header of another object, left there, would look alive to the verifier, which
 * finds objects by their header pages.
 */
static Status log_single(Ctx *cx, StoreOp *op, SharedPage *sp, void *object)
{
    const StoreObject *o = object;
    uint8_t link[16];
    uint8_t init[16];
    BufFrame *header = NULL, *fresh = NULL;
    LogPage pages[3];
    TRY(buf_fix(cx, op->store, object_header(o), o->ref.id, LATCH_EXCLUSIVE, &header));
    const Status st = fix_shared(cx, op->store, sp, &fresh, &pages[2]);
    if (st == ST_OK) {
        uint16_t link_len = map_op(link, MAP_ADD_SINGLE, 0, (uint16_t)o->n_singles, sp->page.v, 0);
        uint16_t init_len = map_op(init, MAP_INIT_BLANK, 0, 0, o->ref.id.v, 0);
        pages[0] =
            (LogPage){.frame = fresh, .redo = REDO_OBJECT_MAP, .flags = WAL_PAGE_INIT, .data = init, .len = init_len};
        pages[1] = (LogPage){.frame = header, .redo = REDO_OBJECT_MAP, .data = link, .len = link_len};
        (void)store_log(op, WAL_SPACE, 0, TXN_NONE, pages, ARRAY_LEN(pages), NULL, 0);
        unfix_shared(sp, fresh);
    }
    buf_unfix(header);
    return st;
}

static Status add_single(Ctx *cx, StoreObject *o)
{
    const OpNeed need = {.wal_bytes = wal_record_bytes(3, EXTENT_CHANGE_BYTES + 32), .frames = 3};
    PageId page = PAGE_NONE;
    TRY(take_shared(cx, o->store, &need, log_single, o, &page));
    object_note_single(o, page);
    return ST_OK;
}

/* ---- one more map page ---- */

/* Directory page `index` of the object, created when it is the first map in it. */
static Status add_dir(Ctx *cx, StoreObject *o, uint16_t index);

static Status log_new_map(Ctx *cx, StoreOp *op, StoreObject *o, SharedPage *sp, bool is_dir)
{
    Store *s = op->store;
    uint32_t n_maps = (uint32_t)o->maps.n;
    uint8_t init[16];
    uint8_t link[16];
    uint8_t count[8];
    BufFrame *header;
    BufFrame *dir = NULL;
    BufFrame *fresh;
    Status st = buf_fix(cx, s, object_header(o), o->ref.id, LATCH_EXCLUSIVE, &header);
    if (st != ST_OK) {
        return st;
    }
    uint16_t d = (uint16_t)(n_maps / DIR_MAPS);
    if (!is_dir) {
        PageId dir_page = {((const ObjectHeaderPage *)(const void *)buf_page(header))->dirs[d]};
        st = buf_fix(cx, s, dir_page, o->ref.id, LATCH_EXCLUSIVE, &dir);
    }
    if (st == ST_OK) {
        st = shared_page_latch(cx, s, sp);
    }
    if (st == ST_OK) {
        st = buf_fix_new(cx, s, sp->page, &fresh);
        if (st == ST_OK) {
            LogPage pages[4];
            unsigned n = 0;
            uint16_t len = map_op(init, is_dir ? MAP_INIT_DIR : MAP_INIT_MAP, 0, 0, o->ref.id.v, is_dir ? d : n_maps);
            pages[n++] =
                (LogPage){.frame = fresh, .redo = REDO_OBJECT_MAP, .flags = WAL_PAGE_INIT, .data = init, .len = len};
            if (is_dir) {
                len = map_op(link, MAP_ADD_DIR, 0, d, sp->page.v, 0);
                pages[n++] = (LogPage){.frame = header, .redo = REDO_OBJECT_MAP, .data = link, .len = len};
            } else {
                len = map_op(link, MAP_ADD_MAP, 0, (uint16_t)(n_maps % DIR_MAPS), sp->page.v, 0);
                pages[n++] = (LogPage){.frame = dir, .redo = REDO_OBJECT_MAP, .data = link, .len = len};
                len = map_op(count, MAP_SET_MAPS, 0, 0, 0, n_maps + 1);
                pages[n++] = (LogPage){.frame = header, .redo = REDO_OBJECT_MAP, .data = count, .len = len};
            }
            pages[n++] = (LogPage){
                .frame = sp->map_frame, .redo = REDO_EXTENT_MAP, .data = sp->change, .len = EXTENT_CHANGE_BYTES};
            (void)store_log(op, WAL_SPACE, 0, TXN_NONE, pages, n, NULL, 0);
            buf_unfix(fresh);
        }
        buf_unfix(sp->map_frame);
    }
    if (dir != NULL) {
        buf_unfix(dir);
    }
    buf_unfix(header);
    return st;
}

static Status add_map_page(Ctx *cx, StoreObject *o, bool is_dir)
{
    Store *s = o->store;
    OpNeed need = {.wal_bytes = wal_record_bytes(4, 64 + EXTENT_CHANGE_BYTES), .frames = 4};
    SharedPage sp;
    StoreOp op;
    Status st = shared_page_prepare(cx, s, &sp);
    if (st != ST_OK) {
        return st;
    }
    st = op_begin(cx, s, &need, &op);
    if (st == ST_OK) {
        st = log_new_map(cx, &op, o, &sp, is_dir);
        op_end(&op);
    }
    if (st != ST_OK) {
        shared_page_abandon(s, &sp);
        return st;
    }
    shared_page_logged(s, &sp);
    if (!is_dir) {
        spin_lock(&o->lock);
        bool ok = VEC_PUSH(&o->maps, sp.page) && VEC_PUSH(&o->unit_max, (UnitMax){0});
        spin_unlock(&o->lock);
        ASSERT(ok); /* room was reserved by ensure_map */
    }
    return ST_OK;
}

static Status add_dir(Ctx *cx, StoreObject *o, uint16_t index)
{
    if (index >= DIRS_MAX) {
        return err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "the object has reached its largest size");
    }
    return add_map_page(cx, o, true);
}

/* The next extent needs a map page that does not exist yet. */
static Status ensure_map(Ctx *cx, StoreObject *o)
{
    if (o->n_extents < HEADER_EXTENTS + o->maps.n * UNIT_EXTENTS) {
        return ST_OK;
    }
    Status st = object_note_map_room(cx, o);
    if (st != ST_OK) {
        return st;
    }
    if (o->maps.n % DIR_MAPS == 0 && o->dirs_made <= o->maps.n / DIR_MAPS) {
        st = add_dir(cx, o, (uint16_t)(o->maps.n / DIR_MAPS));
        if (st == ST_OK) {
            o->dirs_made++;
        }
    }
    return st == ST_OK ? add_map_page(cx, o, false) : st;
}

/* ---- one more extent ---- */

static Status log_extent(Ctx *cx, StoreOp *op, StoreObject *o, uint32_t index, uint32_t extent)
{
    Store *s = op->store;
    uint8_t change[EXTENT_CHANGE_BYTES];
    uint8_t data[8];
    uint16_t ignored;
    BufFrame *map;
    BufFrame *extents;
    PageId map_page = object_map_of(o, extent_start(index), &ignored);
    const MapOp how = index < o->n_extents ? MAP_SET_EXTENT : MAP_ADD_EXTENT;
    Status st = buf_fix(cx, s, map_page, o->ref.id, LATCH_EXCLUSIVE, &map);
    if (st != ST_OK) {
        return st;
    }
    st = buf_fix(cx, s, extent_map_page(extent), OBJ_NONE, LATCH_EXCLUSIVE, &extents);
    if (st == ST_OK) {
        ASSERT(extent_entry(buf_page(extents), extent).state == EXTENT_FREE);
        extent_change(change, extent, EXTENT_OWNED, o->ref.id.v, 0);
        uint16_t len = map_op(data, how, 0, extent_in_unit(index), 0, extent);
        LogPage pages[2] = {{.frame = map, .redo = REDO_OBJECT_MAP, .data = data, .len = len},
                            {.frame = extents, .redo = REDO_EXTENT_MAP, .data = change, .len = sizeof change}};
        (void)store_log(op, WAL_SPACE, 0, TXN_NONE, pages, 2, NULL, 0);
        buf_unfix(extents);
    }
    buf_unfix(map);
    return st;
}

static Status add_extent(Ctx *cx, StoreObject *o)
{
    Store *s = o->store;
    OpNeed need = {.wal_bytes = wal_record_bytes(2, EXTENT_CHANGE_BYTES + 8), .frames = 2};
    StoreOp op;
    uint32_t extent;
    spin_lock(&o->lock);
    const uint32_t index = object_first_gap_locked(o);
    spin_unlock(&o->lock);
    const bool appends = index == o->n_extents;
    Status st = appends ? ensure_map(cx, o) : ST_OK;
    if (st == ST_OK && appends) {
        st = object_note_extent_room(cx, o);
    }
    if (st == ST_OK) {
        st = space_take_extent(cx, s, &extent);
    }
    if (st != ST_OK) {
        return st;
    }
    st = op_begin(cx, s, &need, &op);
    if (st == ST_OK) {
        st = log_extent(cx, &op, o, index, extent);
        op_end(&op);
    }
    if (st == ST_OK && appends) {
        object_note_extent(o, extent);
    } else if (st == ST_OK) {
        object_set_extent(o, index, extent);
    } else {
        space_untake_extent(s, extent);
    }
    return st;
}

Status object_grow(Ctx *cx, StoreObject *o)
{
    Status st;
    if (o->mapless) {
        return err_set(cx->err, ST_CORRUPTED, "object %llu has lost its page map", (unsigned long long)o->ref.id.v);
    }
    TRY(object_header(o).v == 0 ? add_header(cx, o) : ST_OK);
    spin_lock(&o->lock);
    const bool takes_single = o->n_singles < SINGLES_MAX && o->n_extents == 0 && !o->starts_with_extent;
    spin_unlock(&o->lock);
    do {
        st = takes_single ? add_single(cx, o) : add_extent(cx, o);
    } while (st == ST_RETRY);
    return st;
}
