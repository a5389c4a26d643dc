/*
 * storage/salvage/salvage_files.c: mending what a store needs before its log can be read: the sizes of its files, the headers
 * of segments, and the control file. The log has all that these hold, so nothing is lost here.
 */
#include "base/try.h"
#include "storage/pool/damage.h"
#include "storage/salvage/salvage_int.h"
#include "storage/seal/keyring_int.h"
#include "storage/wal/wal_segment.h"

enum { EXTENT_BYTES = EXTENT_PAGES * PAGE_BYTES };

typedef struct Mending {
    Store *store;
    SegmentNumbers numbers;
    SegmentReader reader;
} Mending;

static Status round_up_data_file(Ctx *cx, Store *s)
{
    File *f;
    uint64_t bytes = 0;
    TRY(vfs_open(s->vfs, "data", 0, cx->err, &f));
    Status st = file_size(f, cx->err, &bytes);
    if (st == ST_OK && bytes % EXTENT_BYTES != 0) {
        st = file_truncate(f, bytes - bytes % EXTENT_BYTES + EXTENT_BYTES, cx->err);
    }
    file_close(f);
    return st;
}

/* ---- segments ---- */

static bool has_checksum(const WalSegmentHeader *h)
{
    return h->magic == WAL_SEGMENT_MAGIC && h->checksum == wal_hash(h, offsetof(WalSegmentHeader, checksum));
}

/* Without a control file: any intact header, even of a recycled segment, says which store this is. */
static Status take_identity_from_log(Ctx *cx, Mending *m)
{
    Store *s = m->store;
    const WalSegmentHeader *h = &m->reader.header;
    os_random_bytes(s->control.uuid, sizeof s->control.uuid);
    keyring_tell_uuid(s->keyring, s->control.uuid);
    s->control.wal_segment_bytes = (uint32_t)s->config.wal_segment_bytes;
    for (size_t i = 0; i < m->numbers.n; i++) {
        TRY(segment_open(cx, &m->reader, m->numbers.v[i]));
        if (has_checksum(h)) {
            memcpy(s->control.uuid, h->uuid, sizeof h->uuid);
            s->control.wal_segment_bytes = (uint32_t)h->segment_bytes;
            break;
        }
    }
    return ST_OK;
}

/*
 * The first block repeats what a header says. A recycled segment starts with an old block, which must not be taken for
 * the log: it is older than the segment before it.
 */
static Status mend_header(Ctx *cx, Mending *m, uint64_t previous_lsn)
{
    SegmentReader *r = &m->reader;
    const WalBlockHeader *block;
    alignas(WalSegmentHeader) uint8_t header[WAL_SEGMENT_HEADER_BYTES];
    TRY(segment_block(cx, r, WAL_SEGMENT_HEADER_BYTES, &block));
    if (block == NULL || block->start_lsn <= previous_lsn) {
        return ST_OK;
    }
    wal_segment_header(&m->store->wal->files, r->number, block->start_lsn, block->chain, header);
    TRY(file_write(r->file, header, sizeof header, 0, cx->err));
    salvage_report(store_salvage(m->store), FINDING_MENDED,
                   "The header of log segment \"%s\" is damaged. It is rebuilt.", file_path(r->file));
    return segment_open(cx, r, r->number);
}

static Status mend_segments(Ctx *cx, Mending *m)
{
    SegmentReader *r = &m->reader;
    uint64_t previous_lsn = 0;
    for (size_t i = 0; i < m->numbers.n; i++) {
        TRY(segment_open(cx, r, m->numbers.v[i]));
        if (r->state == SEGMENT_WRONG_SIZE) { /* the blocks that are left can be replayed */
            TRY(file_truncate(r->file, m->store->config.wal_segment_bytes, cx->err));
            TRY(segment_open(cx, r, r->number));
        }
        if (r->state == SEGMENT_NO_HEADER && !has_checksum(&r->header)) {
            TRY(mend_header(cx, m, previous_lsn));
        }
        previous_lsn = r->state == SEGMENT_STARTED ? r->header.first_lsn : previous_lsn;
    }
    return ST_OK;
}

/* ---- the control file ---- */

static Status note_checkpoint(void *arg, Ctx *cx, const WalRecord *rec)
{
    Control *c = arg;
    (void)cx;
    if (rec->type == WAL_CHECKPOINT_END && rec->body_len == 2 * sizeof(uint64_t)) {
        c->begin_lsn = load_u64(rec->body);
        c->redo_lsn = load_u64(rec->body + sizeof(uint64_t));
        c->checkpoint_lsn = rec->end.v;
    }
    return ST_OK;
}

/* `from` may turn out not to be the start of a record. */
static Status search_checkpoint_from(Ctx *cx, Store *s, Lsn from)
{
    Lsn end;
    Status st = wal_scan(cx, s->wal, from, note_checkpoint, &s->control, false, &end);
    if (st == ST_CORRUPTED) {
        err_clear(cx->err);
        return ST_OK;
    }
    return st;
}

/* A segment may start inside a record, but a flush ends with one, in a block that is not full. */
static Status search_checkpoint_in(Ctx *cx, Mending *m)
{
    Store *s = m->store;
    const WalBlockHeader *block;
    uint64_t offset = WAL_SEGMENT_HEADER_BYTES;
    TRY(search_checkpoint_from(cx, s, (Lsn){m->reader.header.first_lsn}));
    while (s->control.checkpoint_lsn == LSN_FIRST) {
        TRY(segment_find_block(cx, &m->reader, &offset, &block));
        if (block == NULL) {
            break;
        }
        if (wal_block_used_bytes(block) < WAL_BLOCK_MAX) {
            return search_checkpoint_from(cx, s, (Lsn){block->start_lsn + wal_block_stream_bytes(block)});
        }
        offset += WAL_BLOCK_MAX;
    }
    return ST_OK;
}

/* Without a checkpoint recovery starts at the very first position, which only the log of a young store has. */
static Status rebuild_control(Ctx *cx, Mending *m)
{
    Store *s = m->store;
    s->control.redo_lsn = s->control.begin_lsn = s->control.checkpoint_lsn = LSN_FIRST;
    s->control.next_object = 1;
    for (size_t i = 0; i < m->numbers.n && s->control.checkpoint_lsn == LSN_FIRST; i++) {
        TRY(segment_open(cx, &m->reader, m->numbers.v[i]));
        TRY(m->reader.state == SEGMENT_STARTED ? search_checkpoint_in(cx, m) : ST_OK);
    }
    TRY(file_allocate(s->control_file, 0, UINT64_C(2) * CONTROL_SLOT_BYTES, cx->err));
    salvage_report(store_salvage(s), FINDING_MENDED,
                   "The control file is missing or damaged. It is rebuilt from the log.");
    return control_write(cx, s);
}

static Status mend(Ctx *cx, Mending *m)
{
    Store *s = m->store;
    TRY(round_up_data_file(cx, s));
    TRY(vfs_mkdir(s->vfs, "wal", cx->err));
    TRY(wal_list_segments(cx, &s->wal->files, &m->numbers));
    TRY(vfs_open(s->vfs, "control", FILE_CREATE, cx->err, &s->control_file));
    const Status read = control_read(cx, s);
    if (read == ST_CORRUPTED) {
        err_clear(cx->err);
    }
    TRY(read == ST_CORRUPTED ? take_identity_from_log(cx, m) : read);
    store_wal_identify(s);
    TRY(mend_segments(cx, m));
    return read == ST_CORRUPTED ? rebuild_control(cx, m) : ST_OK;
}

Status salvage_files(Ctx *cx, Store *s)
{
    Mending m = {.store = s, .numbers = {.budget = s->budget}};
    Status st = segment_reader_init(cx, &s->wal->files, &m.reader);
    if (st == ST_OK) {
        st = mend(cx, &m);
    }
    segment_reader_done(&m.reader);
    VEC_DONE(&m.numbers);
    file_close(s->control_file);
    s->control_file = NULL;
    return st;
}
