/*
 * backup/series.c: naming and listing the backups of a series.
 */
#include "backup/series.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/try.h"
#include "s3/location.h"
#include "storage/archive/archive_file.h"

#define TIME_FORM "%Y%m%dT%H%M%SZ-"

/* ---- names ---- */

void series_name(int64_t time_us, HistoryId history, char out_name[SERIES_NAME_BYTES])
{
    const time_t seconds = time_us / 1000000;
    struct tm utc = {0};
    (void)gmtime_r(&seconds, &utc);
    history_id_text(history, out_name + strftime(out_name, SERIES_NAME_BYTES - HISTORY_TEXT_BYTES, TIME_FORM, &utc));
}

/* 0 unless series_name has made the name. */
static HistoryId history_in(const char *name)
{
    struct tm unwanted = {0};
    HistoryId id = {0};
    const char *rest = strptime(name, TIME_FORM, &unwanted);
    return rest != NULL && history_id_parse(str_from(rest), &id) ? id : (HistoryId){0};
}

/* ---- listing ---- */

typedef struct Listing {
    Ctx *cx;
    Vfs *folder;
    HistoryId scheduled_by;
    const Series *known; /* in the order of names */
    Series found;
} Listing;

static int by_name(const void *a, const void *b)
{
    return strcmp(((const SeriesEntry *)a)->name, ((const SeriesEntry *)b)->name);
}

static int by_time(const void *a, const void *b)
{
    const int64_t x = ((const SeriesEntry *)a)->info.label.stop_us, y = ((const SeriesEntry *)b)->info.label.stop_us;
    return x != y ? (x > y) - (x < y) : by_name(a, b);
}

int series_order(const void *a, const void *b)
{
    const uint64_t x = ((const SeriesEntry *)a)->info.label.stop.v, y = ((const SeriesEntry *)b)->info.label.stop.v;
    return x != y ? (x > y) - (x < y) : by_time(a, b);
}

static void sort(Series *series, int (*order)(const void *, const void *))
{
    if (series->n > 1) {
        qsort(series->v, series->n, sizeof *series->v, order);
    }
}

/* The name may be a file's, or that of a folder which belongs to somebody else. An archive may share the folder. */
static Status holds_backup(const Listing *l, const char *name, bool *out_holds)
{
    static const char *const signs[] = {PACKED_DESCRIPTOR_FILE, MANIFEST_FILE};
    ArchiveEntry unwanted;
    *out_holds = false;
    if (archive_name_parse(name, &unwanted) || strcmp(name, "lost+found") == 0) {
        return ST_OK;
    }
    for (size_t i = 0; i < ARRAY_LEN(signs) && !*out_holds; i++) {
        char path[2 * SERIES_NAME_BYTES];
        (void)snprintf(path, sizeof path, "%s/%s", name, signs[i]);
        TRY(vfs_exists(l->folder, path, l->cx->err, out_holds));
    }
    return ST_OK;
}

static Status read_entry(const Listing *l, SeriesEntry *io_entry)
{
    Vfs *own = NULL;
    Status st = location_open_folder(l->cx, l->folder, io_entry->name, false, &own);
    if (st == ST_OK) {
        st = backup_read_info(l->cx, own, &io_entry->info);
        vfs_free(own);
    }
    const bool is_unreadable = st == ST_CORRUPTED || st == ST_FEATURE_NOT_SUPPORTED;
    TRY(is_unreadable || st == S3_COLD || st == ST_END || st == ST_FILE_NOT_FOUND ? ST_OK : st);
    err_clear(l->cx->err);
    io_entry->state = st == ST_OK     ? SERIES_COMPLETE
                      : st == S3_COLD ? SERIES_COLD
                      : is_unreadable ? SERIES_UNREADABLE
                                      : SERIES_UNFINISHED;
    return ST_OK;
}

static Status note_name(void *arg, const char *name)
{
    Listing *l = arg;
    SeriesEntry entry = {0};
    const HistoryId history = history_in(name);
    bool is_wanted = l->scheduled_by.v != 0 ? history.v == l->scheduled_by.v : history.v != 0;
    if (strlen(name) >= sizeof entry.name) {
        return ST_OK;
    }
    TRY(!is_wanted && l->scheduled_by.v == 0 ? holds_backup(l, name, &is_wanted) : ST_OK);
    if (!is_wanted) {
        return ST_OK;
    }
    memcpy(entry.name, name, strlen(name));
    const SeriesEntry *known =
        l->known->n > 0 ? bsearch(&entry, l->known->v, l->known->n, sizeof entry, by_name) : NULL;
    if (known != NULL && known->state == SERIES_COMPLETE && !known->is_stale) {
        entry = *known;
    } else {
        TRY(read_entry(l, &entry));
    }
    return VEC_PUSH(&l->found, entry) ? ST_OK : ctx_nomem(l->cx, sizeof entry);
}

Status series_list(Ctx *cx, Vfs *folder, HistoryId scheduled_by, Series *io_series)
{
    Listing l = {cx, folder, scheduled_by, io_series, {.budget = io_series->budget}};
    sort(io_series, by_name);
    const Status st = vfs_list(folder, "", note_name, &l, cx->err);
    VEC_DONE(io_series);
    *io_series = l.found;
    sort(io_series, scheduled_by.v != 0 ? series_order : by_time);
    return st;
}

const SeriesEntry *series_newest(const Series *series, int64_t until_us)
{
    for (size_t i = series->n; i-- > 0;) {
        if (series->v[i].state == SERIES_COMPLETE && series->v[i].info.label.stop_us <= until_us) {
            return &series->v[i];
        }
    }
    return NULL;
}

const SeriesEntry *series_chain_start(const Series *series, const SeriesEntry *entry)
{
    const SeriesEntry *first = series->v;
    while (first->state != SERIES_COMPLETE || first->info.full_us != entry->info.full_us) {
        first++;
    }
    return first;
}

Status series_open_files(Ctx *cx, Vfs *folder, const SeriesEntry *entry, Vfs **out_files)
{
    Vfs *own = NULL;
    TRY(location_open_folder(cx, folder, entry->name, false, &own));
    const Status st = backup_open_files(cx, own, out_files);
    vfs_free(own);
    return st;
}

Status series_hash_version(Ctx *cx, Vfs *files, uint64_t *out_hash)
{
    StrBuf text;
    strbuf_init(&text, cx->budget);
    const Status st = side_file_read(cx, files, "rustdb.version", &text);
    if (st == ST_OK) {
        *out_hash = backup_hash(strbuf_str(&text));
    }
    strbuf_done(&text);
    return st;
}
