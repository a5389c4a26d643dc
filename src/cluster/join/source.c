/*
 * cluster/join/source.c: the source of a base copy.
 *
 *     control --> data --> doublewrite (only at rest) --> side files, keyring --> the base of the log, and the members
 *
 * An open store gives verified pages. Without one nothing writes the files, and they are sent as a crash has left them: the
 * receiver's recovery mends torn pages from the doublewrite file, as this node's would. The keyring is taken after the last page,
 * so it has every key that a page can need; later keys come with the log.
 */
#include <inttypes.h>

#include "base/try.h"
#include "cluster/join/join_int.h"
#include "session/replica/replica.h"
#include "storage/archive/history.h"
#include "storage/archive/side_file.h"
#include "storage/copy/at_rest.h"
#include "storage/copy/store_copy.h"

enum { COPIES_MAX = 3, ZEROS_BYTES = 16 * 1024, TORN_PAGE_WAIT_US = 1000, SEND_TIMEOUT_US = 60 * 1000 * 1000 };

/* Only the owner's thread changes it, and `store` only while no copy runs. */
struct CopySource {
    Budget *budget;
    Log *log;
    Peers *peers;
    Vfs *vfs;
    EntryLog *entry_log;
    Store *store;
    bool is_offered;
    _Atomic unsigned running;
};

typedef struct Sending {
    Ctx *cx;
    const CopySource *source;
    PeerStream *stream;
    StoreCopy *copy;
    EntryPosition base;
    EntryMembers members;
    StrBuf head, content;
    uint64_t sent_bytes;
} Sending;

/* ---- pieces ---- */

static Status send_head(Sending *s)
{
    const Status st = s->head.failed ? ctx_nomem(s->cx, s->head.len)
                                     : peer_stream_send(s->cx, s->stream, (const Str[]){strbuf_str(&s->head)}, 1);
    strbuf_reset(&s->head);
    return st;
}

static Status begin_file(Sending *s, const char *name, uint64_t size)
{
    wire_put_u32(&s->head, COPY_FILE);
    wire_put_text(&s->head, str_from(name));
    wire_put_u64(&s->head, size);
    return send_head(s);
}

static bool begins_with_zeros(Str bytes, size_t at)
{
    const char *p = bytes.p + at;
    return bytes.len - at >= ZEROS_BYTES && p[0] == 0 && memcmp(p, p + 1, ZEROS_BYTES - 1) == 0;
}

static Status send_run(Sending *s, Str run, bool is_zeros)
{
    const uint32_t head[] = {is_zeros ? COPY_ZEROS : COPY_BYTES, (uint32_t)run.len};
    const Str parts[] = {{(const char *)head, sizeof head}, run};
    return peer_stream_send(s->cx, s->stream, parts, is_zeros ? 1 : 2);
}

/* The data file grows in large steps, so much of it can be zeros, of which only the number is sent. */
static Status send_bytes(Sending *s, Str bytes)
{
    for (size_t at = 0, end = 0; at < bytes.len; at = end) {
        const bool is_zeros = begins_with_zeros(bytes, at);
        do {
            end = bytes.len - end < ZEROS_BYTES ? bytes.len : end + ZEROS_BYTES;
        } while (end < bytes.len && end - at < COPY_BYTES_MAX && begins_with_zeros(bytes, end) == is_zeros);
        TRY(send_run(s, (Str){bytes.p + at, end - at}, is_zeros));
    }
    s->sent_bytes += bytes.len;
    return ST_OK;
}

static Status send_content(Sending *s, const char *name, Str content)
{
    TRY(begin_file(s, name, content.len));
    return send_bytes(s, content);
}

/* ---- the store's files ---- */

static Status send_control(Sending *s, Str control, Lsn redo)
{
    if (!entry_log_locate(s->source->entry_log, redo, &s->base)) {
        return err_set(s->cx->err, ST_CANNOT_CONNECT_NOW, "the log no longer reaches back to the last checkpoint");
    }
    return send_content(s, "control", control);
}

static Status send_from_store(Sending *s)
{
    Str piece = STR_LIT("");
    TRY(store_copy_open(s->cx, s->source->store, true, &s->copy));
    TRY(send_control(s, store_copy_control(s->copy), store_copy_start(s->copy)));
    TRY(begin_file(s, "data", store_copy_data_bytes(s->copy)));
    for (;;) {
        const Status st = store_copy_pages(s->cx, s->copy, &piece);
        if (st == ST_WOULD_BLOCK) {
            os_sleep_us(TORN_PAGE_WAIT_US);
            TRY(ctx_poll(s->cx));
        } else if (st != ST_OK || piece.len == 0) {
            return st;
        } else {
            TRY(send_bytes(s, piece));
        }
    }
}

static Status send_open_file(Sending *s, const char *name, File *file)
{
    uint64_t size = 0;
    strbuf_reset(&s->content);
    TRY(strbuf_reserve(&s->content, COPY_BYTES_MAX) ? ST_OK : ctx_nomem(s->cx, COPY_BYTES_MAX));
    TRY(file_size(file, s->cx->err, &size));
    TRY(begin_file(s, name, size));
    for (uint64_t at = 0; at < size; at += COPY_BYTES_MAX) {
        const size_t len = size - at < COPY_BYTES_MAX ? (size_t)(size - at) : COPY_BYTES_MAX;
        TRY(file_read(file, s->content.p, len, at, s->cx->err));
        TRY(send_bytes(s, (Str){s->content.p, len}));
    }
    return ST_OK;
}

/* A missing file is passed over: the receiver knows which ones it cannot do without. */
static Status send_file(Sending *s, const char *name)
{
    File *file = NULL;
    Status st = vfs_open(s->source->vfs, name, FILE_READONLY, s->cx->err, &file);
    if (st == ST_FILE_NOT_FOUND) {
        err_clear(s->cx->err);
        return ST_OK;
    }
    st = st == ST_OK ? send_open_file(s, name, file) : st;
    file_close(file);
    return st;
}

static Status send_at_rest(Sending *s)
{
    Lsn redo = LSN_NONE;
    TRY(store_control_at_rest(s->cx, s->source->vfs, &s->content, &redo));
    TRY(send_control(s, strbuf_str(&s->content), redo));
    TRY(send_file(s, "data"));
    return send_file(s, "doublewrite");
}

/* ---- the rest ---- */

static Status note_engine_file(void *arg, const char *name)
{
    if (engine_file_is_copied(name)) {
        strbuf_append(arg, name, strlen(name) + 1);
    }
    return ST_OK;
}

static Status send_engine_files(Sending *s)
{
    StrBuf names;
    strbuf_init(&names, s->cx->budget);
    Status st = vfs_list(s->source->vfs, "", note_engine_file, &names, s->cx->err);
    st = st == ST_OK && names.failed ? ctx_nomem(s->cx, names.len) : st;
    for (size_t at = 0; st == ST_OK && at < names.len; at += strlen(names.p + at) + 1) {
        st = send_file(s, names.p + at);
    }
    strbuf_done(&names);
    return st;
}

static Status send_keyring(Sending *s)
{
    uint64_t generation = 0;
    strbuf_reset(&s->content);
    TRY(keyring_export(s->cx, entry_log_keyring(s->source->entry_log), &s->content, &generation));
    TRY(s->content.failed ? ctx_nomem(s->cx, s->content.len) : ST_OK);
    return generation != 0 ? send_content(s, KEYRING_FILE, strbuf_str(&s->content)) : ST_OK;
}

/* A replica that is missing from its own list of members would take itself for removed. */
static Status read_members(Sending *s)
{
    const NodeId receiver = peer_stream_node(s->stream);
    entry_log_members(s->source->entry_log, &s->members);
    for (uint64_t i = 0; i < s->members.n; i++) {
        if (s->members.v[i].id == receiver) {
            return ST_OK;
        }
    }
    return err_set(s->cx->err, ST_CANNOT_CONNECT_NOW, "node %" PRIu64 " does not know node %" PRIu64 " as a member",
                   peers_self(s->source->peers), receiver);
}

static Status send_end(Sending *s)
{
    TRY(read_members(s));
    strbuf_reset(&s->content);
    peers_export_removed(s->source->peers, &s->content);
    TRY(s->content.failed ? ctx_nomem(s->cx, s->content.len) : ST_OK);
    wire_put_u32(&s->head, COPY_END);
    wire_put_u64(&s->head, s->base.index);
    wire_put_u64(&s->head, s->base.term);
    wire_put_u64(&s->head, s->base.end.v);
    wire_put_u64(&s->head, s->members.index);
    wire_put_u32(&s->head, (uint32_t)s->members.n);
    for (const EntryMember *member = s->members.v; member < s->members.v + s->members.n; member++) {
        wire_put_u64(&s->head, member->id);
        wire_put_u32(&s->head, member->is_voter != 0);
        wire_put_text(&s->head, str_from(member->address));
    }
    wire_put_text(&s->head, strbuf_str(&s->content));
    return send_head(s);
}

static Status send_all(Sending *s)
{
    const NodeId receiver = peer_stream_node(s->stream);
    peer_stream_set_timeout(s->stream, SEND_TIMEOUT_US);
    TRY(read_members(s));
    log_line(s->source->log, LOG_INFO, "sending a copy of the data to node %" PRIu64, receiver);
    TRY(s->source->store != NULL ? send_from_store(s) : send_at_rest(s));
    TRY(send_engine_files(s));
    TRY(send_file(s, HISTORY_FILE));
    TRY(send_keyring(s));
    TRY(send_end(s));
    log_line(s->source->log, LOG_INFO, "sent %" PRIu64 " MiB to node %" PRIu64, s->sent_bytes >> 20, receiver);
    return ST_OK;
}

static Status serve_copy(void *arg, Ctx *cx, PeerStream *stream)
{
    CopySource *source = arg;
    Sending s = {.cx = cx, .source = source, .stream = stream};
    strbuf_init(&s.head, cx->budget);
    strbuf_init(&s.content, cx->budget);
    const Status st = atomic_fetch_add(&source->running, 1) < COPIES_MAX
                          ? send_all(&s)
                          : err_set(cx->err, ST_CANNOT_CONNECT_NOW, "it is sending %d copies already", COPIES_MAX);
    atomic_fetch_sub(&source->running, 1);
    if (st != ST_OK && st != ST_CANNOT_CONNECT_NOW && st != ST_ADMIN_SHUTDOWN) {
        log_error(source->log, LOG_WARNING, cx->err, "sending a copy of the data");
    }
    store_copy_close(s.copy);
    strbuf_done(&s.head);
    strbuf_done(&s.content);
    return st;
}

/* ---- life ---- */

Status copy_source_open(Budget *budget, Log *log, Peers *peers, Vfs *vfs, EntryLog *entry_log, Error *err,
                        CopySource **out_source)
{
    CopySource *source = mem_alloc(budget, sizeof *source);
    if (source == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    *source = (CopySource){.budget = budget, .log = log, .peers = peers, .vfs = vfs, .entry_log = entry_log};
    peers_serve(peers, &(PeerService){MEMBERS_SERVICE, join_tell_members, peers, .admits_outsiders = true});
    *out_source = source;
    return ST_OK;
}

void copy_source_resume(CopySource *source, Store *store)
{
    ASSERT(!source->is_offered);
    source->store = store;
    source->is_offered = true;
    peers_serve(source->peers, &(PeerService){COPY_SERVICE, serve_copy, source, .admits_outsiders = false});
}

void copy_source_pause(CopySource *source)
{
    peers_withdraw(source->peers, COPY_SERVICE);
    source->is_offered = false;
    source->store = NULL;
}

void copy_source_close(CopySource *source)
{
    if (source != NULL) {
        copy_source_pause(source);
        peers_withdraw(source->peers, MEMBERS_SERVICE);
        mem_free(source->budget, source, sizeof *source);
    }
}
