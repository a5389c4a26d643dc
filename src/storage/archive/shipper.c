/*
 * storage/archive/shipper.c: one round of archiving. The invariants are in shipper.h.
 */
#include "base/try.h"
#include "s3/location.h"
#include "storage/archive/shipper_int.h"
#include "storage/archive/text.h"

enum { FLUSH_WAIT_US = 5000000, FLUSH_LOOK_US = 1000 };

static bool is_cluster(const Round *r)
{
    return r->store->wal->entries != NULL;
}

static ArchiveState state_of(const Round *r)
{
    return r->store->retention->archive;
}

/* ---- finishing a file ---- */

static Status finish_pending(Ctx *cx, Round *r)
{
    Shipper *sh = r->shipper;
    TRY(sh->finished(sh->arg, cx, &sh->current));
    TRY(archive_state_save(cx, r->store, sh->pending)); /* A1 */
    sh->has_pending = false;
    return ST_OK;
}

Status round_finish_file(Ctx *cx, Round *r, ArchiveState after)
{
    r->shipper->pending = after;
    r->shipper->has_pending = true;
    return finish_pending(cx, r);
}

static Status refuse_other_copy(Ctx *cx, const Round *r, const ArchiveEntry *entry)
{
    const ArchiveState state = state_of(r);
    r->shipper->has_rival = !is_cluster(r) && state.directory == r->directory && state.next.offset != 0;
    const Status st =
        err_set(cx->err, ST_FILE_EXISTS, "archive file \"%s\" was written by another copy of this data directory",
                archive_name(entry).text);
    err_hint(cx->err, "Set archive_directory to a new directory, and take a new backup.");
    return st;
}

/* Writes the file `current`, unless it is there already. A3. */
static Status put(Ctx *cx, Round *r, Str content)
{
    const ArchiveEntry *entry = &r->shipper->current;
    const ArchiveName name = archive_name(entry);
    bool exists = false;
    if (is_cluster(r)) {
        return stream_put(cx, r, content);
    }
    TRY(vfs_exists(r->archive, name.text, cx->err, &exists));
    if (!exists) {
        return side_file_write(cx, r->archive, name.text, content);
    }
    TRY(side_file_read(cx, r->archive, name.text, &r->blocks));
    return str_eq(strbuf_str(&r->blocks), content) ? vfs_sync_dir(r->archive, "", cx->err)
                                                   : refuse_other_copy(cx, r, entry);
}

/* A bucket that locks its objects must not stop the archive. */
static Status remove_unless_locked(Ctx *cx, Round *r, const char *name)
{
    const Status st = side_file_remove(cx, r->archive, name);
    if (!location_keeps_object(r->archive, st)) {
        return st;
    }
    log_error(r->store->log, LOG_WARNING, cx->err, "removing an outdated file from the archive");
    err_clear(cx->err);
    return ST_OK;
}

/* ---- the first round with an archive ---- */

static Status ship_lineage(Ctx *cx, Round *r)
{
    Lineage lineage = r->store->retention->lineage;
    ArchiveState after = state_of(r);
    lineage.unsettled = false;
    r->shipper->current = (ArchiveEntry){.kind = ARCHIVE_LINEAGE, .history = store_history(r->store)};
    strbuf_reset(&r->content);
    lineage_write(&lineage, &r->content);
    TRY(r->content.failed ? ctx_nomem(cx, r->content.len) : put(cx, r, strbuf_str(&r->content)));
    after.directory = r->directory;
    after.keyring = 0;
    return round_finish_file(cx, r, after);
}

/* The archive is ahead of the state: after a crash, after a time without archiving, or because it is another server's. */
static Status adopt(Ctx *cx, Round *r, const ArchiveEntry *newest)
{
    ArchiveHeader header;
    Block own = {0};
    bool started = false;
    r->shipper->current = *newest;
    TRY(archive_file_read(cx, r->archive, newest, &header, &r->blocks));
    if (!place_before(r->limit, archive_entry_end(newest))) {
        TRY(block_reader_open(cx, &r->reader, newest->place.segment, &started));
    }
    if (started && header.end_offset <= r->store->config.wal_segment_bytes) {
        TRY(block_reader_get(cx, &r->reader, header.last_offset, header.end_offset, &own));
    }
    if (own.bytes == NULL || own.checksum != header.last_checksum) {
        return refuse_other_copy(cx, r, newest);
    }
    TRY(vfs_sync_dir(r->archive, "", cx->err));
    ArchiveState after = state_of(r);
    const bool is_next = after.chain == block_parse((uint8_t *)r->blocks.p, r->blocks.len).chain ||
                         (after.next.offset == 0 && after.next.segment == newest->place.segment &&
                          newest->place.offset == WAL_SEGMENT_HEADER_BYTES);
    after.next = archive_entry_end(newest);
    after.chain = header.last_checksum;
    return is_next ? round_finish_file(cx, r, after) : archive_state_save(cx, r->store, after);
}

/* Where a command takes the files away, each node of a cluster may have a directory of its own, which is empty. */
static bool keeps_confirmation(const Round *r)
{
    return r->shipper->files_may_leave && !is_cluster(r);
}

/* A5 */
static Status require_presence(Ctx *cx, Round *r, bool has_own_files, bool *out_is_confirmed)
{
    TRY(vfs_exists(r->archive, ARCHIVE_CONFIRMED_FILE, cx->err, out_is_confirmed));
    const bool was_used = state_of(r).directory == r->directory && !(r->shipper->files_may_leave && is_cluster(r));
    if (was_used && !has_own_files && !*out_is_confirmed) {
        const Status st = err_set(cx->err, ST_FILE_NOT_FOUND,
                                  "archive \"%s\" has none of the files that were written to it", vfs_root(r->archive));
        err_hint(cx->err, "Mount it. To begin anew, create an empty file \"" ARCHIVE_CONFIRMED_FILE
                          "\" in it, and take a new backup.");
        return st;
    }
    return keeps_confirmation(r) && !*out_is_confirmed
               ? side_file_write(cx, r->archive, ARCHIVE_CONFIRMED_FILE, STR_LIT(""))
               : ST_OK;
}

static Status attach_listed(Ctx *cx, Round *r, const ArchiveEntries *entries)
{
    Shipper *sh = r->shipper;
    const ArchiveEntry *newest = NULL;
    bool has_lineage = false, has_own_files = false, is_confirmed = false;
    sh->mark = sh->keyring = (ArchiveEntry){0};
    for (size_t i = 0; i < entries->n; i++) {
        const ArchiveEntry *e = &entries->v[i];
        if (e->history.v != store_history(r->store).v) {
            continue;
        }
        has_own_files = true;
        has_lineage |= e->kind == ARCHIVE_LINEAGE;
        sh->mark = e->kind == ARCHIVE_MARK ? *e : sh->mark;
        if (e->kind == ARCHIVE_KEYRING && sh->keyring.last != 0) { /* a crash has left the older one */
            TRY(remove_unless_locked(cx, r, archive_name(&sh->keyring).text));
        }
        sh->keyring = e->kind == ARCHIVE_KEYRING ? *e : sh->keyring;
        if (e->kind == ARCHIVE_LOG &&
            (newest == NULL || place_before(archive_entry_end(newest), archive_entry_end(e)))) {
            newest = e;
        }
    }
    TRY(require_presence(cx, r, has_own_files, &is_confirmed));
    const ArchiveState state = state_of(r);
    if (is_cluster(r)) { /* what an earlier leader has archived and not logged is archived again */
        TRY(newest != NULL && place_before(r->limit, archive_entry_end(newest)) ? refuse_other_copy(cx, r, newest)
                                                                                : ST_OK);
    } else if (newest != NULL && place_is_stream(newest->place)) {
        return refuse_other_copy(cx, r, newest);
    } else if (newest != NULL && place_before(state.next, archive_entry_end(newest))) {
        TRY(adopt(cx, r, newest));
    } else if (newest != NULL && state.next.offset == 0 && newest->place.segment + 1 < state.next.segment) {
        log_line(r->store->log, LOG_WARNING, "the archive has a gap after file \"%s\"; take a new backup",
                 archive_name(newest).text);
    }
    const bool known = state.directory == r->directory && (has_lineage || sh->files_may_leave);
    TRY(known ? ST_OK : ship_lineage(cx, r));
    if (!known && state.directory == r->directory) {
        sh->n_losses++;
        log_line(r->store->log, LOG_WARNING,
                 "archive \"%s\" lacks files that were written to it; archiving goes on, but take a new backup",
                 vfs_root(r->archive));
    }
    if (is_confirmed && !known && !sh->files_may_leave) { /* it confirms one loss */
        return remove_unless_locked(cx, r, ARCHIVE_CONFIRMED_FILE);
    }
    return ST_OK;
}

static Status attach(Ctx *cx, Round *r)
{
    ArchiveEntries entries = {.budget = cx->budget};
    Status st = archive_list(cx, r->archive, &entries);
    st = st == ST_OK ? attach_listed(cx, r, &entries) : st;
    VEC_DONE(&entries);
    r->shipper->attached = st == ST_OK ? r->directory : 0;
    return st;
}

static Status detach_if_missing(Ctx *cx, Round *r, const char *name)
{
    bool exists = false;
    TRY(vfs_exists(r->archive, name, cx->err, &exists));
    r->shipper->attached = exists ? r->shipper->attached : 0;
    return ST_OK;
}

/* A4. Writing succeeds also in an archive that somebody has emptied. A copy of this server would replace the mark. */
static Status look_for_changes(Ctx *cx, Round *r)
{
    const Shipper *sh = r->shipper;
    if (sh->mark.history.v != 0 && !sh->finishes_marks && !is_cluster(r)) {
        TRY(detach_if_missing(cx, r, archive_name(&sh->mark).text));
    }
    if (sh->files_may_leave) {
        return keeps_confirmation(r) ? detach_if_missing(cx, r, ARCHIVE_CONFIRMED_FILE) : ST_OK;
    }
    const ArchiveEntry lineage = {.kind = ARCHIVE_LINEAGE, .history = store_history(r->store)};
    TRY(detach_if_missing(cx, r, archive_name(&lineage).text));
    return sh->keyring.last != 0 ? detach_if_missing(cx, r, archive_name(&sh->keyring).text) : ST_OK;
}

static Status stay_attached(Ctx *cx, Round *r)
{
    const Shipper *sh = r->shipper;
    if (sh->attached == r->directory) {
        TRY(look_for_changes(cx, r));
    }
    return sh->attached != r->directory ? attach(cx, r) : ST_OK;
}

/* ---- the keyring ---- */

/* A2: it is read after the round's limit was. */
static Status ship_keyring(Ctx *cx, Round *r)
{
    Shipper *sh = r->shipper;
    ArchiveState after = state_of(r);
    const ArchiveEntry older = sh->keyring;
    const uint64_t generation = keyring_generation(r->store->keyring);
    if (generation == after.keyring &&
        (generation == older.last || sh->files_may_leave || (is_cluster(r) && generation < older.last))) {
        return ST_OK;
    }
    strbuf_reset(&r->content);
    TRY(keyring_export(cx, r->store->keyring, &r->content, &after.keyring));
    sh->current = (ArchiveEntry){.kind = ARCHIVE_KEYRING, .history = store_history(r->store), .last = after.keyring};
    if (after.keyring < older.last) { /* in a cluster: another node has changed its master key before this one */
        return is_cluster(r) ? archive_state_save(cx, r->store, after) : refuse_other_copy(cx, r, &older);
    }
    if (after.keyring > older.last) {
        TRY(put(cx, r, strbuf_str(&r->content)));
        /* It may be sealed by a master key that was replaced because it had leaked. */
        if (older.last != 0) {
            TRY(remove_unless_locked(cx, r, archive_name(&older).text));
        }
    }
    sh->keyring = sh->current;
    return round_finish_file(cx, r, after);
}

/* ---- the clock ---- */

/* A6: the periods are read after the round's limit was. */
static Status ship_periods(Ctx *cx, Round *r)
{
    Shipper *sh = r->shipper;
    const HistoryId history = store_history(r->store);
    const uint64_t archive = (r->directory ^ history.v) | 1;
    DoubtfulPeriods periods = clock_log_periods(r->store);
    for (DoubtfulPeriod *p = periods.v; p < periods.v + periods.n; p++) {
        if (p->archive != archive) {
            p->archive = archive;
            sh->current = (ArchiveEntry){ARCHIVE_CLOCK, history, {0, (uint64_t)p->from_us}, (uint64_t)p->until_us};
            TRY(put(cx, r, STR_LIT("")));
            TRY(sh->finished(sh->arg, cx, &sh->current));
            TRY(clock_log_set_archived(cx, r->store, p));
        }
    }
    return ST_OK;
}

/* ---- the log ---- */

static Status unreadable(Ctx *cx, WalPlace place)
{
    char path[WAL_PATH_BYTES];
    wal_segment_path(place.segment, path);
    const Status st = err_set(cx->err, ST_CORRUPTED, "the log is damaged in file \"%s\" at offset %llu", path,
                              (unsigned long long)place.offset);
    err_hint(cx->err, "Turn archiving off, run CHECKPOINT, turn it on again, and take a new backup.");
    return st;
}

/* Collects the blocks of one file from the open segment, and moves *io_state past them. */
static Status collect(Ctx *cx, Round *r, ArchiveState *io_state, ArchiveHeader *out_header)
{
    WalPlace *next = &io_state->next;
    const uint64_t limit = next->segment == r->limit.segment ? r->limit.offset : r->store->config.wal_segment_bytes;
    ArchiveHeader h = {.history = store_history(r->store), .place = *next};
    memcpy(h.uuid, r->store->control.uuid, sizeof h.uuid);
    r->blocks.len = 0;
    for (;;) {
        Block block;
        TRY(block_reader_get(cx, &r->reader, next->offset, limit, &block));
        if (block.bytes == NULL || block.chain != io_state->chain ||
            r->blocks.len + block.len > ARCHIVE_BLOCKS_BYTES_MAX) {
            break;
        }
        h.start = r->blocks.len == 0 ? block.start : h.start;
        h.end = block.end;
        h.compressed |= !block.sealed;
        h.last_offset = (uint32_t)next->offset;
        h.last_checksum = io_state->chain = block.checksum;
        next->offset += block.padded_len;
        strbuf_append(&r->blocks, block.bytes, block.len);
        TRY(r->blocks.failed ? ctx_nomem(cx, r->blocks.len) : ST_OK);
    }
    h.end_offset = (uint32_t)next->offset;
    h.complete_us = place_before(*next, r->limit) ? 0 : r->complete_us;
    *out_header = h;
    return ST_OK;
}

/* Opens the segment of *io_state. With `continues` its first block must chain to the last one that was archived. */
static Status enter_segment(Ctx *cx, Round *r, bool continues, ArchiveState *io_state)
{
    bool started = false;
    TRY(block_reader_open(cx, &r->reader, io_state->next.segment, &started));
    if (!started || (continues && r->reader.header.prev_chain != io_state->chain)) {
        return unreadable(cx, started ? state_of(r).next : io_state->next);
    }
    if (io_state->next.offset == 0) {
        io_state->next.offset = WAL_SEGMENT_HEADER_BYTES;
        io_state->chain = r->reader.header.prev_chain;
    }
    return ST_OK;
}

static Status ship_log(Ctx *cx, Round *r)
{
    ArchiveState state = state_of(r);
    TRY(enter_segment(cx, r, false, &state));
    while (place_before(state.next, r->limit)) {
        ArchiveHeader header;
        TRY(ctx_poll(cx));
        TRY(collect(cx, r, &state, &header));
        if (r->blocks.len == 0 && state.next.segment == r->limit.segment) {
            return unreadable(cx, state.next);
        }
        if (r->blocks.len == 0) {
            state.next = (WalPlace){state.next.segment + 1, 0};
            TRY(enter_segment(cx, r, true, &state));
            continue;
        }
        r->shipper->current = (ArchiveEntry){ARCHIVE_LOG, header.history, header.place, header.end_offset};
        TRY(archive_file_encode(cx, &header, strbuf_str(&r->blocks), &r->content));
        TRY(put(cx, r, strbuf_str(&r->content)));
        TRY(round_finish_file(cx, r, state));
    }
    return ST_OK;
}

/* A bucket cannot rename. A mark that is left over is still true, and pruning removes it. */
static Status replace_mark(Ctx *cx, Round *r, const ArchiveEntry *mark)
{
    const ArchiveEntry older = r->shipper->mark;
    TRY(side_file_write(cx, r->archive, archive_name(mark).text, STR_LIT("")));
    r->shipper->mark = *mark;
    const Status st = older.history.v != 0 && older.last != mark->last
                          ? vfs_unlink(r->archive, archive_name(&older).text, cx->err)
                          : ST_OK;
    TRY(location_keeps_object(r->archive, st) ? ST_OK : st);
    err_clear(cx->err);
    return ST_OK;
}

static Status ship_mark(Ctx *cx, Round *r)
{
    Shipper *sh = r->shipper;
    const ArchiveEntry mark = {ARCHIVE_MARK, store_history(r->store), state_of(r).next, (uint64_t)r->complete_us};
    bool has_older = false;
    if (location_is_bucket(r->archive)) {
        return replace_mark(cx, r, &mark);
    }
    TRY(sh->mark.history.v != 0 ? vfs_exists(r->archive, archive_name(&sh->mark).text, cx->err, &has_older) : ST_OK);
    if (has_older) {
        TRY(vfs_rename(r->archive, archive_name(&sh->mark).text, archive_name(&mark).text, cx->err));
    } else {
        File *file;
        TRY(vfs_open(r->archive, archive_name(&mark).text, FILE_CREATE, cx->err, &file));
        file_close(file);
    }
    sh->mark = mark;
    return vfs_sync_dir(r->archive, "", cx->err);
}

/* ---- a round ---- */

/* Not wal_wait: on a full disk the log may be waiting for this very round. */
static Status flush_all(Ctx *cx, Store *s, int64_t *out_complete_us)
{
    const int64_t now_us = os_wall_us(), until_us = os_monotonic_us() + FLUSH_WAIT_US;
    /* Only a record that is committed after that moment proves that no other leader had taken over by then. */
    TRY(s->wal->entries != NULL ? archive_state_log(cx, s, NULL) : ST_OK);
    const Lsn end = wal_end(s);
    if (s->threads_running) {
        wal_request(s, end);
    } else {
        TRY(wal_wait(cx, s, end));
    }
    while (lsn_lt(wal_durable(s), end) && os_monotonic_us() < until_us && !store_failed(s)) {
        os_sleep_us(FLUSH_LOOK_US);
    }
    *out_complete_us = lsn_le(end, wal_durable(s)) ? now_us : 0;
    return ST_OK;
}

static Status find_limit(Ctx *cx, Round *r)
{
    Store *s = r->store;
    TRY(flush_all(cx, s, &r->complete_us));
    if (is_cluster(r)) {
        r->limit = stream_place(wal_durable(s));
        r->key_id = keyring_current(s->keyring);
        r->shipper->seen_segment = atomic_load(&s->wal->segment);
        return store_state(s, cx->err);
    }
    mutex_lock(&s->wal->flush_mutex); /* between flushes all that is written is synced, unless the engine has stopped */
    r->limit = wal_place(s->wal);
    const Status st = store_state(s, cx->err);
    mutex_unlock(&s->wal->flush_mutex);
    r->shipper->seen_segment = r->limit.segment;
    return st;
}

static Status run(Ctx *cx, Round *r)
{
    Shipper *sh = r->shipper;
    sh->has_pending &= sh->pending.directory == r->directory;
    TRY(sh->has_pending ? finish_pending(cx, r) : ST_OK);
    TRY(find_limit(cx, r));
    TRY(stay_attached(cx, r));
    TRY(ship_keyring(cx, r));
    TRY(ship_periods(cx, r));
    const WalPlace before = state_of(r).next;
    if (place_before(before, r->limit)) {
        TRY(is_cluster(r) ? stream_ship(cx, r) : ship_log(cx, r));
    }
    if (r->complete_us == 0 || state_of(r).next.offset == 0) {
        return ST_OK;
    }
    TRY(ship_mark(cx, r));
    if (!sh->finishes_marks || place_before(before, state_of(r).next)) { /* the last file has the time too */
        return ST_OK;
    }
    sh->current = sh->mark;
    return sh->finished(sh->arg, cx, &sh->current);
}

Status shipper_round(Ctx *cx, Shipper *sh, Vfs *archive, uint64_t directory)
{
    Round r = {.shipper = sh, .store = sh->store, .archive = archive, .directory = directory};
    ASSERT(directory != 0 && state_of(&r).next.segment != 0);
    strbuf_init(&r.blocks, cx->budget);
    strbuf_init(&r.content, cx->budget);
    Status st = block_reader_init(cx, sh->store, &r.reader);
    st = st == ST_OK ? run(cx, &r) : st;
    block_reader_done(&r.reader);
    strbuf_done(&r.blocks);
    strbuf_done(&r.content);
    if (st != ST_OK && !sh->has_pending) {
        sh->attached = 0; /* a file may have been written all the same */
    }
    return st;
}

bool shipper_has_work(const Shipper *sh)
{
    Store *s = sh->store;
    return atomic_load(&s->wal->segment) != sh->seen_segment ||
           keyring_generation(s->keyring) != s->retention->archive.keyring;
}
