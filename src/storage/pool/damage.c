/*
 * storage/pool/damage.c: errors for damaged pages, and setting such pages aside.
 *
 * G1  A page of type PAGE_LOST belongs to no object, so buf_fix refuses it to every owner at no extra cost.
 * G2  A page that was found to be newer than the log has its checksum inverted in the file: it stays invalid when the
 *     log has grown past its LSN. Nothing else of it changes, so a repair keeps its rows.
 */
#include "storage/pool/damage.h"

#include <stdio.h>

#include "base/try.h"
#include "storage/frozen/frozen_int.h"
#include "storage/pool/health.h"
#include "storage/salvage/salvage_int.h"
#include "storage/seal/encryption_int.h"

void damage_hint(Error *err)
{
    err_hint(err, "Restore a backup, or run \"rustdb repair\" on the data directory while the server is stopped.");
}

bool store_is_salvaged(const Store *s)
{
    return s->config.salvage != NULL;
}

StoreHealth store_health(Store *s)
{
    return (StoreHealth){.is_read_only = atomic_load(&s->read_only),
                         .has_io_error = atomic_load(&s->has_io_error),
                         .refused_for_space = atomic_load(&s->refused_for_space),
                         .damaged_reads = atomic_load(&s->damaged_reads)};
}

/* ---- errors ---- */

Status page_damaged(Ctx *cx, Store *s, PageId id, ObjId object, const char *what)
{
    char name[OBJECT_NAME_BYTES];
    const bool named = object_name(s, object, name);
    Status st = err_set(cx->err, ST_CORRUPTED, "page %u:%llu%s%s is corrupted: %s", page_space(id),
                        (unsigned long long)page_number(id), named ? " of " : "", named ? name : "", what);
    if (object.v != 0) {
        err_detail(cx->err, "The page belongs to object %llu.", (unsigned long long)object.v);
    }
    if (s->config.entry_log != NULL) {
        err_hint(cx->err, "Unless this node rejoins its cluster by itself, replace the node or restore a backup.");
    } else {
        damage_hint(cx->err);
    }
    return st;
}

static void invert_checksum(uint8_t *page)
{
    page_header(page)->checksum = ~page_header(page)->checksum;
}

/* G2. The page is left as it was. */
static bool was_newer(uint8_t *page, PageId id)
{
    invert_checksum(page);
    const bool is_valid = page_valid(page, id);
    invert_checksum(page);
    return is_valid;
}

bool page_restore_newer(uint8_t *page, PageId id)
{
    const bool restores = page_header(page)->id == id.v && was_newer(page, id);
    if (restores) {
        invert_checksum(page);
    }
    return restores;
}

static const char *why_invalid(uint8_t *page, PageId id)
{
    if (page_all_zero(page)) {
        return "it is all zeros";
    }
    return was_newer(page, id) ? "it is newer than the log" : "wrong checksum";
}

/* G2. The frame is latched exclusively and clean, so the page writer is not at this page. */
static void invalidate_in_file(Store *s, uint8_t *page, PageId id)
{
    Error err;
    err_clear(&err);
    invert_checksum(page);
    if (file_write(s->data, page, FILE_ALIGN_MAX, page_number(id) * PAGE_BYTES, &err) != ST_OK ||
        file_sync(s->data, &err) != ST_OK) {
        store_set_read_only(s, &err); /* then the log does not grow */
    }
}

Status page_open(Ctx *cx, Store *s, uint8_t *page, PageId id, ObjId object)
{
    switch (page_unseal(s->keyring, page)) {
    case UNSEALED_OK: return ST_OK;
    case UNSEALED_CLEAR: return page_damaged(cx, s, id, object, "it is not encrypted");
    case UNSEALED_NO_KEY: return keyring_lacks_key(s->keyring, page_key_id(page), cx->err);
    default: return page_damaged(cx, s, id, object, "wrong authentication tag");
    }
}

Status buf_verify(Ctx *cx, Store *s, BufFrame *f, PageId id, ObjId object)
{
    if (!page_valid(f->page, id)) {
        return page_damaged(cx, s, id, object, why_invalid(f->page, id));
    }
    const uint64_t lsn = page_header_const(f->page)->lsn;
    if (lsn > wal_end(s).v) {
        invalidate_in_file(s, f->page, id);
    } else if (lsn > s->hidden_upto.v || !salvage_page_is_newer(s, id)) {
        return page_open(cx, s, f->page, id, object);
    }
    return page_damaged(cx, s, id, object, "it is newer than the log");
}

/* ---- setting aside ---- */

Status redo_page_lost(const WalPage *ref, uint8_t *page, Error *err)
{
    (void)err;
    page_init(page, ref->id, OBJ_NONE, ORDINAL_NONE, PAGE_LOST, 1);
    return ST_OK;
}

Status page_save_copy(Ctx *cx, Store *s, PageId id, const uint8_t *page)
{
    char path[sizeof SAVED_PAGES "/" + SAVED_PAGE_NAME_BYTES];
    StrBuf copy;
    (void)snprintf(path, sizeof path, SAVED_PAGES "/page-%llu-at-%llu", (unsigned long long)page_number(id),
                   (unsigned long long)wal_end(s).v);
    TRY(vfs_mkdir(s->vfs, SAVED_PAGES, cx->err));
    strbuf_init(&copy, s->budget);
    strbuf_append(&copy, page, PAGE_BYTES);
    side_seal(s->keyring, &copy);
    const Status st =
        copy.failed ? ctx_nomem(cx, PAGE_BYTES) : seal_replace_file(cx, s->vfs, SAVED_PAGES, path, strbuf_str(&copy));
    strbuf_done(&copy);
    return st == ST_OK ? vfs_sync_dir(s->vfs, "", cx->err) : st;
}

void page_save_original(Store *s, PageId id, const uint8_t *page)
{
    Error err;
    Ctx cx;
    err_clear(&err);
    ctx_init(&cx, &err, s->budget, NULL);
    if (page_save_copy(&cx, s, id, page) != ST_OK) {
        log_error(s->log, LOG_WARNING, &err, "saving a damaged page");
    }
}

static void replace_by_lost(StoreOp *op, BufFrame *f)
{
    const LogPage lost = {.frame = f, .redo = REDO_PAGE_LOST, .flags = WAL_PAGE_INIT};
    (void)store_log(op, WAL_PAGE_LOST, 0, TXN_NONE, &lost, 1, NULL, 0);
}

Status page_set_aside(Ctx *cx, Store *s, PageId id, ObjId owner)
{
    const OpNeed need = {.wal_bytes = wal_record_bytes(1, 0), .frames = 1, .is_undo = true};
    StoreOp op;
    BufFrame *f;
    Error cause;
    bool valid;
    err_copy(&cause, cx->err);
    err_clear(cx->err);
    if (salvage_page_is_newer(s, id)) {
        return ST_OK; /* it is not damaged, and the repair keeps its rows as they are */
    }
    if (page_is_frozen(s, id)) {
        return ST_OK; /* its row group is damaged, so it stays unreadable */
    }
    TRY(op_begin(cx, s, &need, &op));
    Status st = buf_fix_redo(cx, s, id, &f, &valid);
    if (st == ST_OK) {
        const PageHeader *header = page_header_const(f->page);
        if (valid && header->type != PAGE_LOST && owner.v != 0 && header->object != owner.v) {
            log_error(s->log, LOG_WARNING, &cause, "passing over a page of another table or index");
        } else if (!valid && frozen_get(s, extent_of(id)).is_unknown && page_all_zero(f->page)) {
            buf_drop(f); /* it stays unreadable as it is, and a repair may find it in a row group */
            f = NULL;
        } else if (!valid && s->config.entry_log != NULL) { /* The record would destroy the other replicas' page too. */
            atomic_fetch_add(&s->damaged_reads, 1);
            st = ST_CORRUPTED;
        } else if (!valid && was_newer(f->page, id)) {
            buf_drop(f); /* G2 */
            f = NULL;
        } else if (!valid || header->type != PAGE_LOST) {
            log_error(s->log, LOG_WARNING, &cause, "setting a damaged page aside");
            page_save_original(s, id, f->page);
            replace_by_lost(&op, f);
        }
        if (f != NULL) {
            buf_unfix(f);
        }
    }
    op_end(&op);
    if (st == ST_CORRUPTED && s->config.entry_log != NULL) {
        err_copy(cx->err, &cause);
        return store_stop(s, "changing a damaged page", cx->err);
    }
    return st;
}
