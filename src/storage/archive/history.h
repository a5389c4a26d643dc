/*
 * storage/archive/history.h: which of several possible continuations of a log a store is on.
 *
 * A backup that is started as a server, or restored, goes on from an LSN that the original server has passed too. From
 * there equal LSNs mean different records, so the copy begins a new *history*: a random id, kept with its parent and
 * the LSN of the fork. A position is meaningful only together with the id of its history.
 *
 * The history of a store changes only inside store_open, so all of this may be read without a lock afterwards.
 */
#ifndef RDB_STORAGE_ARCHIVE_HISTORY_H
#define RDB_STORAGE_ARCHIVE_HISTORY_H

#include "base/str.h"
#include "storage/storage.h"

/* Never 0. */
typedef struct HistoryId {
    uint64_t v;
} HistoryId;

enum { HISTORY_TEXT_BYTES = 17 }; /* 16 hexadecimal digits and the zero byte */
void history_id_text(HistoryId id, char out[HISTORY_TEXT_BYTES]);
MUST_CHECK bool history_id_parse(Str text, HistoryId *out_id);

HistoryId store_history(const Store *s);

/*
 * Up to which LSN is the log of history `id` also the store's log? LSN_MAX for the store's own history, the LSN of the
 * fork for an ancestor, LSN_NONE for any other.
 */
Lsn history_shared_until(const Store *s, HistoryId id);
/*
 * Does `position` in history `id` name a position in the store's log? Fails with 72000 (snapshot_too_old) if the
 * history is unknown, or if the position lies beyond the fork or beyond the end of the log.
 */
STATUS history_check_position(Store *s, HistoryId id, Lsn position, Error *err);

/*
 * True from the fork until history_settle, across crashes. Meanwhile the engine ends what must not outlive a fork
 * (session/engine/new_history.c). What stores the id of its history and compares it needs neither.
 */
bool history_is_unsettled(const Store *s);
STATUS history_settle(Ctx *cx, Store *s);

/* The side file that lists the ancestors. A backup includes it. It is absent while a store has its first history. */
#define HISTORY_FILE "history"

#endif
