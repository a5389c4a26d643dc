/*
 * storage/entries/state_file.c: the file with term, vote, commit index, members, and the place where the log begins.
 *
 * It has two slots, and each change is written to both, one after the other. A torn write therefore costs only a change that
 * nobody has been told of, and damage to one slot costs nothing: the other slot never has an older vote.
 *
 * Behind the slots stands the mark, the index of the last entry that was synced. Like the durable mark of a single server
 * (marks.c) it is exact after the process was killed, and about a second old after a power cut. A second mark names the last
 * readable entry, so that a recovery without Raft passes the records that have freed pages (F4 of follow/README.md).
 */
#include "base/minmax.h"
#include "base/try.h"
#include "os/mapped.h"
#include "storage/archive/side_file.h"
#include "storage/entries/entry_int.h"

#define STATE_MAGIC UINT64_C(0x3154464152424452) /* "RDBRAFT1" */
enum { STATE_FORMAT = 1, SLOT_BYTES = 16384, MARK_OFFSET = 2 * SLOT_BYTES, FILE_BYTES = MARK_OFFSET + 4096 };
STATIC_ASSERT(sizeof(EntryState) <= SLOT_BYTES, "on-disk format");

/* Smaller than a sector, so it is never torn. */
typedef struct Mark {
    uint64_t index;
    uint64_t checksum;
} Mark;
enum { SYNCED_MARK, READABLE_MARK, MARKS };

static size_t used_bytes(const EntryState *state)
{
    return offsetof(EntryState, members.v) + state->members.n * sizeof(EntryMember);
}

static uint64_t checksum_of(const EntryState *state)
{
    return wal_hash(&state->magic, used_bytes(state) - sizeof state->checksum);
}

static void complete(EntryState *state)
{
    ASSERT(state->members.n <= ENTRY_MEMBERS_MAX);
    state->magic = STATE_MAGIC;
    state->format = STATE_FORMAT;
    state->sequence++;
    state->checksum = checksum_of(state);
}

Status state_file_create(Ctx *cx, Vfs *vfs, EntryState *io_state)
{
    char *content = mem_alloc0(cx->budget, FILE_BYTES);
    if (content == NULL) {
        return ctx_nomem(cx, FILE_BYTES);
    }
    complete(io_state);
    memcpy(content, io_state, used_bytes(io_state));
    memcpy(content + SLOT_BYTES, io_state, used_bytes(io_state));
    const Status st = side_file_write(cx, vfs, ENTRY_STATE_FILE, (Str){content, FILE_BYTES});
    mem_free(cx->budget, content, FILE_BYTES);
    return st;
}

static Status state_lost(Ctx *cx, const char *what)
{
    return err_set(cx->err, ST_LOG_LOST, "file \"" ENTRY_STATE_FILE "\" with term and vote is damaged: %s", what);
}

/* *out_sequence is 0 if the slot is not valid. */
static Status read_slot(Ctx *cx, StateFile *f, unsigned slot, EntryState *state, uint64_t *out_sequence)
{
    TRY(file_read(f->file, state, sizeof *state, (uint64_t)slot * SLOT_BYTES, cx->err));
    const bool valid =
        state->magic == STATE_MAGIC && state->members.n <= ENTRY_MEMBERS_MAX && state->checksum == checksum_of(state);
    *out_sequence = valid ? state->sequence : 0;
    return ST_OK;
}

/* 0 if it is not valid. */
static uint64_t index_of(const Mark *mark)
{
    return mark->checksum == wal_hash(&mark->index, sizeof mark->index) ? mark->index : 0;
}

Status state_file_open(Ctx *cx, Vfs *vfs, StateFile *f, EntryState *out_state, uint64_t *out_mark)
{
    uint64_t size = 0, sequences[2] = {0};
    Mark marks[MARKS];
    TRY(vfs_open(vfs, ENTRY_STATE_FILE, 0, cx->err, &f->file));
    TRY(file_size(f->file, cx->err, &size));
    if (size != FILE_BYTES) {
        return state_lost(cx, "it has the wrong size");
    }
    TRY(read_slot(cx, f, 0, out_state, &sequences[0]));
    TRY(read_slot(cx, f, 1, out_state, &sequences[1]));
    const unsigned best = sequences[1] > sequences[0];
    if (sequences[best] == 0) {
        return state_lost(cx, "neither of its two copies is valid");
    }
    TRY(read_slot(cx, f, best, out_state, &sequences[best]));
    if (out_state->format != STATE_FORMAT) {
        return err_set(cx->err, ST_FEATURE_NOT_SUPPORTED,
                       "file \"" ENTRY_STATE_FILE "\" has format version %llu, this program reads version %d",
                       (unsigned long long)out_state->format, STATE_FORMAT);
    }
    f->first_slot = 1 - best;
    TRY(file_read(f->file, marks, sizeof marks, MARK_OFFSET, cx->err));
    *out_mark = index_of(&marks[SYNCED_MARK]);
    const uint64_t readable = index_of(&marks[READABLE_MARK]);
    out_state->commit = MAX(readable, out_state->commit);
    /* A process that died may have written the file, or renamed it, and not synced that. */
    TRY(file_sync(f->file, cx->err));
    f->mapped = file_map(f->file, FILE_BYTES);
    return vfs_sync_dir(vfs, "", cx->err);
}

void state_file_close(StateFile *f)
{
    file_unmap(f->mapped, FILE_BYTES);
    file_close(f->file);
    f->mapped = NULL;
    f->file = NULL;
}

Status state_file_write(Ctx *cx, StateFile *f, EntryState *io_state)
{
    complete(io_state);
    for (unsigned i = 0; i < 2; i++) {
        const uint64_t offset = (uint64_t)((f->first_slot + i) % 2) * SLOT_BYTES;
        TRY(file_write(f->file, io_state, used_bytes(io_state), offset, cx->err));
        TRY(file_sync(f->file, cx->err));
    }
    return ST_OK;
}

static Status write_mark(StateFile *f, size_t which, uint64_t index, Error *err)
{
    const Mark mark = {index, wal_hash(&index, sizeof index)};
    const size_t offset = MARK_OFFSET + which * sizeof mark;
    if (f->mapped != NULL) {
        memcpy(f->mapped + offset, &mark, sizeof mark);
    } else {
        TRY(file_write(f->file, &mark, sizeof mark, offset, err));
    }
    atomic_store_explicit(&f->mark_unsynced, true, memory_order_release); /* release: after the write */
    return ST_OK;
}

Status state_file_mark(StateFile *f, uint64_t index, Error *err)
{
    return write_mark(f, SYNCED_MARK, index, err);
}

void state_file_mark_readable(StateFile *f, uint64_t index)
{
    const Status st = write_mark(f, READABLE_MARK, index, NULL);
    (void)st; /* an older mark is no lie */
}
