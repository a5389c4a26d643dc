/*
 * exec/spill.c: temporary files (see exec_int.h).
 *
 * A file is written from its start to its end through a buffer and read at any place. os/temp.h owns its name and its descriptor.
 *
 * A thread gives up its run token around the file's I/O, as around any other.
 */
#include "exec/collect.h"
#include "os/temp.h"
#include "os/thread.h"

enum { SPILL_BUFFER_BYTES = 64 * 1024 };

struct SpillFile {
    Op *op;
    TempFile *file;
    uint32_t owners;
    char *buffer; /* NULL: not being written */
    uint32_t buffered;
    uint64_t written; /* in the file; the buffer's bytes come behind */
};

Status spill_create(Op *op, SpillFile **out)
{
    const ExecEnv *env = op->exec->env;
    Ctx *cx = op->exec->cx;
    SpillFile *f = mem_alloc0(&op->exec->budget, sizeof *f);
    if (f == NULL) {
        return ctx_nomem(cx, sizeof *f);
    }
    f->op = op;
    f->owners = 1;
    Status st = temp_create(env->vfs, env->temp_quota, cx->err, &f->file);
    if (st != ST_OK) {
        spill_free(f);
        return st;
    }
    ctx_count(cx, COUNT_TEMP_FILES, 1);
    *out = f;
    return ST_OK;
}

SpillFile *spill_hold(SpillFile *f)
{
    f->owners++;
    return f;
}

static void free_buffer(SpillFile *f)
{
    mem_free(&f->op->exec->budget, f->buffer, f->buffer != NULL ? SPILL_BUFFER_BYTES : 0);
    f->buffer = NULL;
}

void spill_free(SpillFile *f)
{
    if (f == NULL || --f->owners > 0) {
        return;
    }
    temp_free(f->file);
    free_buffer(f);
    mem_free(&f->op->exec->budget, f, sizeof *f);
}

static STATUS write_out(SpillFile *f, const void *p, size_t bytes)
{
    Ctx *cx = f->op->exec->cx;
    SYNC_POINT("spill.write");
    Status st = ctx_poll(cx);
    if (st != ST_OK) {
        return st;
    }
    ctx_wait_begin(cx, WAIT_SPILL_WRITE);
    st = temp_write(f->file, p, bytes, f->written, cx->err);
    ctx_wait_end(cx);
    if (st == ST_OK) {
        f->written += bytes;
        f->op->stats.spilled_bytes += bytes;
        f->op->exec->temp_written_bytes += bytes;
        ctx_count(cx, COUNT_TEMP_BYTES, bytes);
    }
    return st;
}

Status spill_flush(SpillFile *f)
{
    if (f->buffered == 0) {
        return ST_OK;
    }
    Status st = write_out(f, f->buffer, f->buffered);
    f->buffered = st == ST_OK ? 0 : f->buffered;
    return st;
}

Status spill_rest(SpillFile *f)
{
    Status st = spill_flush(f);
    if (st == ST_OK) {
        free_buffer(f);
    }
    return st;
}

Status spill_write(SpillFile *f, const void *p, size_t bytes)
{
    if (bytes > SPILL_BUFFER_BYTES - f->buffered) {
        Status st = spill_flush(f);
        if (st != ST_OK || bytes >= SPILL_BUFFER_BYTES) {
            return st != ST_OK ? st : write_out(f, p, bytes);
        }
    }
    if (bytes > 0 && f->buffer == NULL) {
        f->buffer = mem_alloc(&f->op->exec->budget, SPILL_BUFFER_BYTES);
        if (f->buffer == NULL) {
            return ctx_nomem(f->op->exec->cx, SPILL_BUFFER_BYTES);
        }
    }
    if (bytes > 0) {
        memcpy(f->buffer + f->buffered, p, bytes);
        f->buffered += (uint32_t)bytes;
    }
    return ST_OK;
}

Status spill_read(SpillFile *f, uint64_t at, void *p, size_t bytes)
{
    Ctx *cx = f->op->exec->cx;
    ASSERT(at + bytes <= spill_bytes(f));
    SYNC_POINT("spill.read");
    Status st = at + bytes > f->written ? spill_flush(f) : ctx_poll(cx);
    if (st != ST_OK || bytes == 0) {
        return st;
    }
    ctx_wait_begin(cx, WAIT_SPILL_READ);
    st = temp_read(f->file, p, bytes, at, cx->err);
    ctx_wait_end(cx);
    f->op->exec->temp_read_bytes += bytes;
    return st;
}

uint64_t spill_bytes(const SpillFile *f)
{
    return f->written + f->buffered;
}
