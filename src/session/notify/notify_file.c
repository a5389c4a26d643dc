/*
 * session/notify/notify_file.c: see notify_file.h.
 */
#include "session/notify/notify_file.h"

#include "base/minmax.h"
#include "base/rng.h"

STATIC_ASSERT(NOTIFY_BUFFER_BYTES >= NOTIFY_RECORD_BYTES_MAX, "any record fits an empty buffer");

uint64_t notify_hash(Str bytes, uint64_t seed)
{
    uint64_t hash = mix64(seed ^ bytes.len), last = 0;
    size_t at = 0;
    for (; at + sizeof hash <= bytes.len; at += sizeof hash) {
        hash = mix64(hash ^ load_u64(bytes.p + at));
    }
    memcpy(&last, bytes.p + at, bytes.len - at);
    return mix64(hash ^ last);
}

void channel_filter_add(ChannelFilter *f, Str channel)
{
    const uint64_t hash = notify_hash(channel, 0);
    f->words[hash / 64 % CHANNEL_FILTER_WORDS] |= UINT64_C(1) << (hash % 64);
}

bool channel_filters_overlap(const ChannelFilter *a, const ChannelFilter *b)
{
    uint64_t common = 0;
    for (size_t i = 0; i < CHANNEL_FILTER_WORDS; i++) {
        common |= a->words[i] & b->words[i];
    }
    return common != 0;
}

/* ---- files ---- */

Status notify_file_new(Ctx *cx, NotifyHub *hub, NotifyFile **out_file)
{
    NotifyFile *f = mem_alloc0(hub->budget, sizeof *f);
    if (f == NULL) {
        return ctx_nomem(cx, sizeof *f);
    }
    f->hub = hub;
    atomic_init(&f->references, 1);
    const Status st =
        temp_create(hub->vfs, NULL, cx->err, &f->temp); /* It may outlive its session, and so its quota. */
    if (st != ST_OK) {
        notify_file_release(f);
        return st;
    }
    ctx_count(cx, COUNT_TEMP_FILES, 1);
    *out_file = f;
    return ST_OK;
}

void notify_file_release(NotifyFile *f)
{
    if (f == NULL || atomic_fetch_sub(&f->references, 1) > 1) {
        return;
    }
    temp_free(f->temp);
    if (f->reserved_bytes > 0) {
        budget_release(&f->hub->file_room, f->reserved_bytes);
    }
    mem_free(f->hub->budget, f, sizeof *f);
}

Status notify_file_reserve(Ctx *cx, NotifyFile *f, uint64_t bytes)
{
    if (!budget_charge(&f->hub->file_room, bytes)) {
        return err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "too many notifications in the NOTIFY queue");
    }
    f->reserved_bytes += bytes;
    return ST_OK;
}

/* ---- writing ---- */

Status notify_writer_init(NotifyWriter *w, Ctx *cx, NotifyFile *file)
{
    *w = (NotifyWriter){.cx = cx, .file = file, .buffer = mem_alloc(cx->budget, NOTIFY_BUFFER_BYTES)};
    return w->buffer != NULL ? ST_OK : ctx_nomem(cx, NOTIFY_BUFFER_BYTES);
}

void notify_writer_done(NotifyWriter *w)
{
    if (w->buffer != NULL) {
        mem_free(w->cx->budget, w->buffer, NOTIFY_BUFFER_BYTES);
    }
    *w = (NotifyWriter){0};
}

bool notify_writer_buffer(NotifyWriter *w, const NotifyRecord *record)
{
    const NotifyHead *head = &record->head;
    if (sizeof *head + head->text_bytes > NOTIFY_BUFFER_BYTES - w->buffered) {
        return false;
    }
    memcpy(w->buffer + w->buffered, head, sizeof *head);
    memcpy(w->buffer + w->buffered + sizeof *head, record->text, head->text_bytes);
    w->buffered += sizeof *head + head->text_bytes;
    channel_filter_add(&w->file->channels, notify_text_channel(record->text));
    return true;
}

Status notify_writer_put(NotifyWriter *w, const NotifyRecord *record)
{
    while (!notify_writer_buffer(w, record)) {
        ASSERT(w->buffered > 0);
        TRY(notify_writer_flush(w));
    }
    return ST_OK;
}

Status notify_writer_flush(NotifyWriter *w)
{
    if (w->buffered == 0) {
        return ST_OK;
    }
    ctx_wait_begin(w->cx, WAIT_SPILL_WRITE);
    const Status st = temp_write(w->file->temp, w->buffer, w->buffered, w->file->bytes, w->cx->err);
    ctx_wait_end(w->cx);
    TRY(st);
    ctx_count(w->cx, COUNT_TEMP_BYTES, w->buffered);
    w->file->bytes += w->buffered;
    w->buffered = 0;
    return ST_OK;
}

/* ---- reading ---- */

static bool has_whole_record(Str bytes, NotifyHead *out_head)
{
    if (bytes.len < sizeof *out_head) {
        return false;
    }
    memcpy(out_head, bytes.p, sizeof *out_head);
    return bytes.len - sizeof *out_head >= out_head->text_bytes;
}

static bool is_valid_text(const char *text, size_t bytes)
{
    if (bytes < 3 || text[bytes - 1] != '\0') {
        return false;
    }
    const size_t channel_len = notify_text_channel(text).len;
    return channel_len < NOTIFY_CHANNEL_BYTES && channel_len + 2 <= bytes &&
           bytes - channel_len - 2 < NOTIFY_PAYLOAD_BYTES;
}

static Status refill(Ctx *cx, NotifyReader *r)
{
    const size_t bytes = MIN(r->file->bytes - r->at, r->buffer_bytes);
    ASSERT(r->buffer_bytes >= NOTIFY_RECORD_BYTES_MAX);
    ctx_wait_begin(cx, WAIT_SPILL_READ);
    const Status st = temp_read(r->file->temp, r->buffer, bytes, r->at, cx->err);
    ctx_wait_end(cx);
    r->unread = (Str){r->buffer, st == ST_OK ? bytes : 0};
    return st;
}

Status notify_reader_next(Ctx *cx, NotifyReader *r, NotifyRecord *out_record)
{
    NotifyHead head;
    if (r->at == r->file->bytes) {
        return ST_END;
    }
    if (!has_whole_record(r->unread, &head)) {
        TRY(refill(cx, r));
    }
    if (!has_whole_record(r->unread, &head) || !is_valid_text(r->unread.p + sizeof head, head.text_bytes)) {
        (void)err_set(cx->err, ST_CORRUPTED, "a temporary file of notifications is damaged");
        return ST_CORRUPTED;
    }
    const size_t bytes = sizeof head + head.text_bytes;
    *out_record = (NotifyRecord){head, r->unread.p + sizeof head};
    r->unread = (Str){r->unread.p + bytes, r->unread.len - bytes};
    r->at += bytes;
    return ST_OK;
}

static Status read_all(Ctx *cx, NotifyReader *r, Status (*fn)(void *arg, const NotifyRecord *record), void *arg)
{
    while (r->at < r->file->bytes) {
        NotifyRecord record;
        TRY(notify_reader_next(cx, r, &record));
        TRY(fn(arg, &record));
    }
    return ST_OK;
}

Status notify_file_each(Ctx *cx, const NotifyFile *f, Status (*fn)(void *arg, const NotifyRecord *record), void *arg)
{
    NotifyReader r = {
        .file = f, .buffer = mem_alloc(cx->budget, NOTIFY_BUFFER_BYTES), .buffer_bytes = NOTIFY_BUFFER_BYTES};
    if (r.buffer == NULL) {
        return ctx_nomem(cx, NOTIFY_BUFFER_BYTES);
    }
    const Status st = read_all(cx, &r, fn, arg);
    mem_free(cx->budget, r.buffer, NOTIFY_BUFFER_BYTES);
    return st;
}
