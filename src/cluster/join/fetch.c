/*
 * cluster/join/fetch.c: the receiver of a base copy: whom it asks, and how the pieces become staged files.
 */
#include <inttypes.h>
#include <stdio.h>

#include "base/try.h"
#include "cluster/join/join_int.h"
#include "session/replica/replica.h"

enum {
    CONNECT_TIMEOUT_US = 2 * 1000 * 1000,
    SILENCE_US = 10 * 1000 * 1000,
    SYNC_EVERY_BYTES = 32 << 20, /* bounds the dirty memory of the kernel, and the last sync */
    PAUSE_US = 100 * 1000,
    PAUSES_MAX = 10,
    LOG_EVERY_US = 10 * 1000 * 1000,
};

typedef struct Fetch {
    Ctx *cx;
    Peers *peers;
    Vfs *vfs;
    Log *log;
    CopyProgress *progress;
    CopyPlan plan;
    File *file; /* that is being received */
    uint64_t size, received, synced;
    bool has_disk_failed;
    int64_t quiet_until_us;
} Fetch;

/* ---- one attempt ---- */

static Status on_disk(Fetch *f, Status st)
{
    f->has_disk_failed = st != ST_OK;
    return st;
}

static Status malformed(const Fetch *f)
{
    return err_set(f->cx->err, ST_PROTOCOL_VIOLATION, "the copy is malformed");
}

static Status end_file(Fetch *f)
{
    if (f->file == NULL) {
        return ST_OK;
    }
    const Status st = f->received == f->size ? on_disk(f, file_sync(f->file, f->cx->err)) : malformed(f);
    file_close(f->file);
    f->file = NULL;
    return st;
}

/* The name must be on a list, so nothing leads out of the directory or replaces the node's own files. */
static Status begin_file(Fetch *f, WireReader *r)
{
    char name[COPY_NAME_BYTES];
    TRY(end_file(f));
    wire_name(r, name, sizeof name);
    f->size = wire_u64(r);
    f->received = f->synced = 0;
    const int place = copy_store_file(name);
    if (r->failed || f->size > INT64_MAX || (place < 0 && !engine_file_is_copied(name))) {
        return malformed(f);
    }
    f->plan.sent_files |= place >= 0 ? 1u << place : 0;
    atomic_fetch_add(&f->progress->total_bytes, f->size);
    TRY(on_disk(f, copy_stage_file(f->vfs, name, f->cx->err, &f->file)));
    return f->size > 0 ? on_disk(f, file_allocate(f->file, 0, f->size, f->cx->err)) : ST_OK;
}

/* Zeros are there already: begin_file has allocated the whole file. */
static Status add_bytes(Fetch *f, WireReader *r, bool is_zeros)
{
    const Str bytes = is_zeros ? (Str){NULL, wire_u32(r)} : wire_text(r);
    if (f->file == NULL || bytes.len == 0 || bytes.len > f->size - f->received) {
        return malformed(f);
    }
    TRY(is_zeros ? ST_OK : on_disk(f, file_write(f->file, bytes.p, bytes.len, f->received, f->cx->err)));
    f->received += bytes.len;
    atomic_fetch_add(&f->progress->received_bytes, bytes.len);
    if (f->received - f->synced < SYNC_EVERY_BYTES) {
        return ST_OK;
    }
    f->synced = f->received;
    return on_disk(f, file_sync(f->file, f->cx->err));
}

static Status end_copy(Fetch *f, WireReader *r)
{
    CopyPlan *plan = &f->plan;
    TRY(end_file(f));
    plan->base.index = wire_u64(r);
    plan->base.term = wire_u64(r);
    plan->base.end.v = wire_u64(r);
    plan->members.index = wire_u64(r);
    plan->members.n = wire_u32(r);
    r->failed |= plan->base.index == 0 || plan->members.n == 0 || plan->members.n > ENTRY_MEMBERS_MAX;
    for (uint64_t i = 0; !r->failed && i < plan->members.n; i++) {
        EntryMember *member = &plan->members.v[i];
        member->id = wire_u64(r);
        member->is_voter = wire_u32(r) != 0;
        wire_name(r, member->address, sizeof member->address);
    }
    const Str removed = wire_text(r);
    TRY(r->failed ? malformed(f) : ST_OK);
    peers_import_removed(f->peers, removed);
    const Status st = copy_stage_complete(f->vfs, plan, f->cx->err);
    return st == ST_PROTOCOL_VIOLATION ? st : on_disk(f, st);
}

static Status receive_all(Fetch *f, PeerStream *stream)
{
    for (;;) {
        WireReader r = {0};
        TRY(peer_stream_receive(f->cx, stream, &r.rest));
        switch (wire_u32(&r)) {
        case COPY_FILE: TRY(begin_file(f, &r)); break;
        case COPY_BYTES: TRY(add_bytes(f, &r, false)); break;
        case COPY_ZEROS: TRY(add_bytes(f, &r, true)); break;
        case COPY_END: return end_copy(f, &r);
        default: return malformed(f);
        }
    }
}

static Status fetch_from(Fetch *f, NodeId source)
{
    PeerStream *stream = NULL;
    memset(&f->plan, 0, sizeof f->plan);
    atomic_store(&f->progress->received_bytes, 0);
    atomic_store(&f->progress->total_bytes, 0);
    TRY(peer_stream_open(f->cx, f->peers, source, COPY_SERVICE, CONNECT_TIMEOUT_US, &stream));
    peer_stream_set_timeout(stream, SILENCE_US);
    Status st = on_disk(f, copy_stage_clear(f->vfs, f->cx->err));
    st = st == ST_OK ? receive_all(f, stream) : st;
    peer_stream_close(stream);
    file_close(f->file);
    f->file = NULL;
    if (st == ST_OK) {
        log_line(f->log, LOG_NOTICE, "copied %" PRIu64 " MiB from node %" PRIu64,
                 atomic_load(&f->progress->received_bytes) >> 20, source);
    } else if (copy_stage_clear(f->vfs, NULL) != ST_OK) { /* its space is wanted back */
        f->has_disk_failed = true;
    }
    return st;
}

/* ---- whom to ask ---- */

/* ST_WOULD_BLOCK: the source has failed, and another attempt may succeed. */
static Status attempt(Fetch *f, NodeId source, bool is_logged)
{
    char doing[64];
    const Status st = fetch_from(f, source);
    if (st == ST_OK || st == ST_SQLSERVER_REJECTED_ESTABLISHMENT_OF_SQLCONNECTION || f->has_disk_failed) {
        return st;
    }
    if (ctx_poll(f->cx) != ST_OK) {
        return f->cx->err->status;
    }
    if (is_logged || atomic_load(&f->progress->received_bytes) > 0) {
        (void)snprintf(doing, sizeof doing, "could not copy the data from node %" PRIu64, source);
        log_error(f->log, st == ST_CANNOT_CONNECT_NOW ? LOG_INFO : LOG_WARNING, f->cx->err, doing);
    }
    err_clear(f->cx->err);
    return ST_WOULD_BLOCK;
}

static Status rest(Fetch *f, unsigned pauses)
{
    for (unsigned i = 0; i < pauses && i < PAUSES_MAX; i++) {
        os_sleep_us(PAUSE_US);
        TRY(ctx_poll(f->cx));
    }
    return ST_OK;
}

/* The node that admitted this one is its first contact, and knows it for certain. */
static Status attempt_all(Fetch *f, NodeId first)
{
    const PeerIdentity *identity = peers_identity(f->peers);
    const bool is_logged = os_monotonic_us() >= f->quiet_until_us;
    PeerContact known[PEER_CONTACTS_MAX * 2];
    const unsigned count = peers_list(f->peers, known, ARRAY_LEN(known));
    f->quiet_until_us = is_logged ? os_monotonic_us() + LOG_EVERY_US : f->quiet_until_us;
    first = first == 0 && identity->contact_count > 0 ? identity->contacts[0].node : first;
    Status st = first != 0 ? attempt(f, first, is_logged) : ST_WOULD_BLOCK;
    for (unsigned i = 0; st == ST_WOULD_BLOCK && i < count; i++) {
        st = known[i].node != first ? attempt(f, known[i].node, is_logged) : st;
    }
    return st;
}

/*
 * A replica that has a log may have acknowledged entries that a lagging member's checkpoint lacks, so it copies only from the leader
 * that has left it behind (J5). If that fails it goes back to Raft, because its vote may be needed to elect another.
 */
static Status fetch(Fetch *f, NodeId from)
{
    bool has_log = false;
    TRY(entry_log_exists(f->vfs, f->cx->err, &has_log));
    if (has_log) {
        const Status st = from != 0 ? attempt(f, from, true) : ST_WOULD_BLOCK;
        return st == ST_WOULD_BLOCK ? rest(f, 2) : st;
    }
    Status st = attempt_all(f, from);
    for (unsigned round = 1; st == ST_WOULD_BLOCK; round++) {
        TRY(rest(f, round));
        st = attempt_all(f, from);
    }
    return st;
}

Status base_copy_fetch(Ctx *cx, Peers *peers, NodeId from, Vfs *vfs, Log *log, CopyProgress *progress)
{
    CopyProgress unseen = {0};
    Fetch f = {.cx = cx, .peers = peers, .vfs = vfs, .log = log, .progress = progress != NULL ? progress : &unseen};
    return fetch(&f, from);
}
