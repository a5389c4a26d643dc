/*
 * distributed/backup/source.c: a further group gives its files to a backup.
 *
 *     OPEN --> PAGES --> PAGES_READ --STOP--> LOG --> SMALL_FILES
 *
 * All of it belongs to the participant. So when home's session or its channel ends, the commits and the log are released.
 */
#include "distributed/backup/backup_int.h"
#include "storage/archive/backup_label.h"
#include "storage/archive/side_file.h"
#include "storage/seal/keyring.h"
#include "txn/distributed.h"

enum { TORN_PAGE_WAIT_US = 1000 };

typedef enum SourcePhase { PHASE_OPEN, PHASE_PAGES, PHASE_PAGES_READ, PHASE_LOG, PHASE_SMALL_FILES } SourcePhase;

typedef struct BackupSource {
    StoreCopy *copy;
    SourcePhase phase;
    BackupLabel label;
    bool holds_commits;
    bool is_in_segment;
    uint64_t data_read_bytes;
    unsigned n_small_files; /* that have been looked at */
    StrBuf content;         /* of the last one, until it is read */
} BackupSource;

/* The keyring is taken after the end of the log is fixed. A group has no settings of its own. */
static const char *const SMALL_FILES[] = {KEYRING_FILE,      "catalog.root", "rustdb.secret", HISTORY_FILE,
                                          BACKUP_LABEL_FILE, "control",      "rustdb.version"};

/* ---- life ---- */

static void release_commits(Session *s, BackupSource *b)
{
    if (b->holds_commits) {
        txn_release_commits(s->engine->txns);
        b->holds_commits = false;
    }
}

void backup_session_ends(Session *s)
{
    BackupSource *b = s->own->cluster.backup_source;
    if (b != NULL) {
        release_commits(s, b);
        store_copy_close(b->copy);
        strbuf_done(&b->content);
        mem_free(&s->budget, b, sizeof *b);
        s->own->cluster.backup_source = NULL;
    }
}

static Status open_source(Session *s, BackupStart start, bool verifies)
{
    Store *store = engine_store(s->engine);
    backup_session_ends(s);
    BackupSource *b = mem_alloc0(&s->budget, sizeof *b);
    if (b == NULL) {
        return ctx_nomem(&s->cx, sizeof *b);
    }
    s->own->cluster.backup_source = b;
    strbuf_init(&b->content, &s->budget);
    b->label = (BackupLabel){.history = store_history(store), .start_us = os_wall_us()};
    TRY(backup_open_copy(&s->cx, store, start, verifies, &b->copy));
    b->label.start = store_copy_start(b->copy);
    return ST_OK;
}

/* ---- files ---- */

static Status put_data_size(Session *s, StrBuf *answer)
{
    uint64_t bytes = 0;
    TRY(store_copy_measure(&s->cx, engine_store(s->engine), &bytes));
    strbuf_append(answer, &bytes, sizeof bytes);
    return ST_OK;
}

static void put_file(const char *path, uint64_t bytes, StrBuf *answer)
{
    strbuf_append(answer, &bytes, sizeof bytes);
    strbuf_puts(answer, path);
}

/* The content stays empty if the group has no such file. */
static Status load_small_file(Session *s, BackupSource *b, const char *path)
{
    uint64_t generation = 0;
    strbuf_reset(&b->content);
    if (strcmp(path, KEYRING_FILE) == 0) {
        return keyring_export(&s->cx, store_keyring(engine_store(s->engine)), &b->content, &generation);
    }
    if (strcmp(path, BACKUP_LABEL_FILE) == 0) {
        backup_label_write(&b->label, STR_LIT("a further group"), &b->content);
        return ST_OK;
    }
    if (strcmp(path, "control") == 0) {
        strbuf_append(&b->content, store_copy_control(b->copy).p, store_copy_control(b->copy).len);
        return ST_OK;
    }
    const Status st = side_file_read(&s->cx, s->engine->vfs, path, &b->content);
    if (st == ST_END || (st == ST_FILE_NOT_FOUND && strcmp(path, HISTORY_FILE) == 0)) {
        err_clear(&s->error);
        return st != ST_END
                   ? ST_OK
                   : err_set(&s->error, ST_IO_ERROR, "file \"%s\" has become shorter while it was copied", path);
    }
    return st;
}

static Status next_small_file(Session *s, BackupSource *b, StrBuf *answer)
{
    while (b->n_small_files < ARRAY_LEN(SMALL_FILES)) {
        const char *path = SMALL_FILES[b->n_small_files++];
        TRY(load_small_file(s, b, path));
        TRY(b->content.failed ? ctx_nomem(&s->cx, b->content.len) : ST_OK);
        if (b->content.len > 0) {
            put_file(path, b->content.len, answer);
            break;
        }
    }
    return ST_OK;
}

static Status next_file(Session *s, BackupSource *b, StrBuf *answer)
{
    if (b->phase == PHASE_OPEN) {
        b->phase = PHASE_PAGES;
        put_file("data", store_copy_data_bytes(b->copy), answer);
        return ST_OK;
    }
    if (b->phase == PHASE_LOG) {
        CopiedSegment segment;
        const Status st = store_copy_segment(&s->cx, b->copy, &segment);
        b->is_in_segment = st == ST_OK;
        if (st == ST_OK) {
            put_file(segment.path, segment.bytes, answer);
        }
        if (st != ST_END) {
            return st;
        }
        b->phase = PHASE_SMALL_FILES;
    }
    return b->phase == PHASE_SMALL_FILES ? next_small_file(s, b, answer) : backup_malformed(&s->cx);
}

/* A page is torn only while a write is under way. */
static Status read_pages(Ctx *cx, BackupSource *b, Str *out_piece)
{
    Status st;
    while ((st = store_copy_pages(cx, b->copy, out_piece)) == ST_WOULD_BLOCK) {
        TRY(ctx_poll(cx));
        os_sleep_us(TORN_PAGE_WAIT_US);
    }
    TRY(st);
    b->data_read_bytes += out_piece->len;
    b->phase = b->data_read_bytes == store_copy_data_bytes(b->copy) ? PHASE_PAGES_READ : PHASE_PAGES;
    return ST_OK;
}

static Status read_piece(Session *s, BackupSource *b, StrBuf *answer)
{
    Str piece = strbuf_str(&b->content);
    TRY(b->phase == PHASE_PAGES         ? read_pages(&s->cx, b, &piece)
        : b->is_in_segment              ? store_copy_log(&s->cx, b->copy, &piece)
        : b->phase == PHASE_SMALL_FILES ? ST_OK
                                        : backup_malformed(&s->cx));
    strbuf_append(answer, piece.p, piece.len);
    strbuf_reset(&b->content);
    return ST_OK;
}

/* ---- the cut ---- */

static Status hold_commits(Session *s, BackupSource *b)
{
    TRY(b->holds_commits ? backup_malformed(&s->cx) : ST_OK);
    txn_hold_commits(s->engine->txns);
    b->holds_commits = true;
    return ST_OK;
}

/* The answer proves that this engine still leads (call_needs_lead), so no other has commits that this log lacks. */
static Status stop_log(Session *s, BackupSource *b, StrBuf *answer)
{
    TRY(b->holds_commits && b->phase == PHASE_PAGES_READ ? ST_OK : backup_malformed(&s->cx));
    b->label.stop_us = os_wall_us();
    TRY(store_copy_stop(&s->cx, b->copy, &b->label.stop));
    b->phase = PHASE_LOG;
    const uint64_t bytes = store_copy_log_bytes(b->copy);
    strbuf_append(answer, &bytes, sizeof bytes);
    return ST_OK;
}

static Status serve(Session *s, const uint8_t *request, StrBuf *answer)
{
    BackupSource *b = s->own->cluster.backup_source;
    if (request[0] == OP_OPEN && request[1] <= BACKUP_FROM_LAST_CHECKPOINT) {
        return open_source(s, (BackupStart)request[1], request[2] != 0);
    }
    if (request[0] == OP_ARCHIVE) {
        return archive_serve(s, request[1] != 0, answer);
    }
    if (request[0] == OP_SIZE) {
        return put_data_size(s, answer);
    }
    if (request[0] == OP_CLOSE) {
        backup_session_ends(s);
        return ST_OK;
    }
    if (b == NULL) {
        return err_set(&s->error, ST_CONNECTION_FAILURE, "the connection to group %u was lost during the backup",
                       session_group(s));
    }
    switch (request[0]) {
    case OP_NEXT: return next_file(s, b, answer);
    case OP_READ: return read_piece(s, b, answer);
    case OP_HOLD: return hold_commits(s, b);
    case OP_STOP: return stop_log(s, b, answer);
    case OP_RELEASE: release_commits(s, b); return ST_OK;
    default: return backup_malformed(&s->cx);
    }
}

/* Every failure ends the backup. */
Status backup_serve(Session *s, Str request, StrBuf *answer)
{
    const Status st =
        request.len == BACKUP_REQUEST_BYTES ? serve(s, (const uint8_t *)request.p, answer) : backup_malformed(&s->cx);
    if (st != ST_OK) {
        err_context(&s->error, "backing up group %u", session_group(s));
        backup_session_ends(s);
    }
    return st;
}
