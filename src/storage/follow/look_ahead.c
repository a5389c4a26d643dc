/*
 * storage/follow/look_ahead.c: reading the pages that replay is about to need, side by side.
 *
 * Key idea: the leader's sessions wait for the disk in parallel, and one thread that waited for each page in turn would fall behind
 * without end. So at a miss, replay looks at the committed records that follow, and reads all their missing pages at once. The further
 * behind it is, the more it finds.
 *
 * A page that is freed before its record comes is read in vain, which does no harm: its next record initialises it.
 */
#include "storage/entries/entry_log.h"
#include "storage/follow/follow_int.h"

enum { LOG_BYTES = 256 << 10 }; /* of records that one look takes in */

static bool is_missing(Store *s, const WalPage *change)
{
    return (change->flags & WAL_PAGE_INIT) == 0 && page_space(change->id) == SPACE_MAIN && !buf_resident(s, change->id);
}

static void read_missing(Ctx *cx, Store *s, EntryReader *reader, Lsn from)
{
    WalRecord record;
    PageStream stream;
    page_stream_init(&stream, cx, s, BUF_USED);
    while (stream.room > 0 && entry_reader_position(reader).v < from.v + LOG_BYTES &&
           entry_reader_next(cx, reader, &record) == ST_OK) {
        for (unsigned i = 0; lsn_le(from, record.lsn) && i < record.n_pages; i++) {
            if (is_missing(s, &record.pages[i])) {
                page_stream_add(&stream, record.pages[i].id);
            }
        }
    }
    page_stream_finish(&stream);
}

static __attribute__((noinline)) void read_from(Store *s, Lsn from)
{
    EntryReader **reader = &s->following.look_ahead;
    Error err; /* kept to itself: replay reads what is still missing, and reports what is wrong */
    Ctx cx;
    err_clear(&err);
    ctx_init(&cx, &err, s->budget, NULL);
    if (*reader != NULL && entry_reader_position(*reader).v + LOG_BYTES < from.v) {
        store_replay_done(s);
    }
    const bool is_open = *reader != NULL || entry_reader_open(&cx, s->config.entry_log, from, reader) == ST_OK;
    if (is_open && lsn_le(entry_reader_position(*reader), from)) { /* otherwise the last look has been here */
        read_missing(&cx, s, *reader, from);
    }
}

void look_ahead_if_missing(Store *s, const WalRecord *record)
{
    for (unsigned i = 0; i < record->n_pages; i++) {
        if (UNLIKELY(is_missing(s, &record->pages[i]))) {
            read_from(s, record->lsn);
            return;
        }
    }
}

void store_replay_done(Store *s)
{
    entry_reader_close(s->following.look_ahead);
    s->following.look_ahead = NULL;
}
