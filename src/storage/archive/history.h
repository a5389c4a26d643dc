/*
 * storage/archive/history.h: histories, which correspond to PostgreSQL's timelines. They tell apart the possible
 * continuations of one WAL.
 *
 * A backup that is started as a server, or restored, goes on from an LSN that the original server has passed too. From
 * there equal LSNs mean different records, so the copy begins a new *history*: a random id, kept with its parent and
 * the LSN of the fork. A position is meaningful only together with the id of its history.
 *
 * An open store changes its history only if the archiver finds it to be a copy (copies.c). Any thread may read it.
 */
#ifndef RDB_STORAGE_ARCHIVE_HISTORY_H
#define RDB_STORAGE_ARCHIVE_HISTORY_H

#include "base/str.h"
#include "storage/storage.h"

/* The id of a history. It is never 0. */
typedef struct HistoryId {
    uint64_t v;
} HistoryId;

enum { HISTORY_TEXT_BYTES = 17 }; /* 16 hexadecimal digits and the zero byte */
/* Writes the id as 16 hexadecimal digits and a zero byte. */
void history_id_text(HistoryId id, char out[HISTORY_TEXT_BYTES]);
/* Parses exactly 16 hexadecimal digits. Returns false for any other text, and for id 0. */
MUST_CHECK bool history_id_parse(Str text, HistoryId *out_id);

/* Returns the id of the store's current history. */
HistoryId store_history(const Store *s);

/*
 * Returns the LSN up to which the WAL of history `id` is also the store's WAL: LSN_MAX for the store's own history, the
 * LSN of the fork for an ancestor, and LSN_NONE for any other.
 */
Lsn history_shared_until(const Store *s, HistoryId id);
/*
 * Checks that `position` in history `id` is a position in the store's WAL. Fails with 72000 (snapshot_too_old) if the
 * history is unknown, or if the position lies beyond the fork or beyond the end of the WAL.
 */
STATUS history_check_position(Store *s, HistoryId id, Lsn position, Error *err);

/*
 * Returns true from the start of a new history until history_settle, across crashes. Meanwhile the engine ends what
 * must not outlive a fork (session/engine/new_history.c). Code that stores the id of its history and compares it needs
 * neither function.
 */
bool history_is_unsettled(const Store *s);
/* Records in HISTORY_FILE that the cleanup after a fork is done, so that history_is_unsettled becomes false. */
STATUS history_settle(Ctx *cx, Store *s);

/* The side file that lists the ancestors. A backup includes it. It is absent while a store has its first history. */
#define HISTORY_FILE "history"

#endif
