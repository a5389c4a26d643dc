/*
 * storage/seal/encryption_int.h: what the rest of storage calls for encryption, and the state of a conversion.
 */
#ifndef RDB_STORAGE_SEAL_ENCRYPTION_INT_H
#define RDB_STORAGE_SEAL_ENCRYPTION_INT_H

#include "storage/seal/encryption.h"
#include "storage/seal/keyring_int.h"
#include "storage/seal/page_seal.h"
#include "storage/storage_int.h"

/*
 * The phases of a conversion, which rewrites all data under the current key, in their order. convert.c has the table.
 */
typedef enum ConversionPhase {
    CONVERT_TEMP_FILES,
    CONVERT_PAGES,
    CONVERT_DOUBLEWRITE,
    CONVERT_SAVED_PAGES,
    CONVERT_SAMPLE_SLOTS,
    CONVERT_STOP_RECYCLING,
    CONVERT_WIPE_SPARES,
    CONVERT_SWITCH_SEGMENT,
    CONVERT_AWAIT_OLD_SEGMENTS,
    CONVERT_FINISH,
    CONVERSION_PHASES,
} ConversionPhase;

/* The fields that are not atomic belong to the page writer, except those behind `watch_mutex`. */
typedef struct Conversion {
    uint32_t key_id; /* that it converts to; another current key makes it begin again */
    ConversionPhase phase;
    uint32_t extent, n_extents; /* the next to convert; the size of the file at the beginning */
    uint64_t spare, last_spare; /* the next segment to wipe; the last that may hold old bytes */
    uint32_t slot;              /* the next of sample_slots.h to convert */
    uint64_t first_new_segment;
    int64_t checkpoint_due_us, checkpoint_pause_us; /* while old segments are awaited */
    int64_t worked_us, rests_until_us;              /* pacing */
    Lsn log_seen;
    _Atomic uint64_t progress; /* key_id in the upper half, the extents left in the lower */
    _Atomic uint64_t pages_rewritten;
    _Atomic uint64_t rewriting; /* convert_pages.c */
    _Atomic int64_t rotation_us;
    bool master_changed_at_start; /* fixed when the store is open */
    Mutex key_mutex;              /* RANK_PLAN_CACHE: a leader logs one key at a time */
    Mutex slot_mutex;             /* RANK_SERVER: held from sealing a sample slot until its file is replaced */
    Mutex watch_mutex;            /* RANK_SERVER: the two below */
    KeyRotated *on_rotation;
    void *on_rotation_arg;
} Conversion;

/* ---- encryption.c: steps of store_open and store_close ---- */
/* Opens the keyring, before any file of an existing store is changed. A new store discards the one that it finds. */
STATUS encryption_open(Ctx *cx, Store *s, bool is_new);
/*
 * Binds the keyring to a new store, and makes its first data key if master keys are configured. The store has its UUID,
 * and has written nothing yet.
 */
STATUS encryption_create(Ctx *cx, Store *s);
/* Changes the master key if the one that opened the keyring is not the first one configured. Call it after recovery. */
STATUS encryption_start(Ctx *cx, Store *s);
/* Frees the conversion state, and the keyring unless it is borrowed. It may be called without encryption_open. */
void encryption_close(Store *s);
/*
 * Does one step of a conversion, or a key rotation that is due, for the page writer. *out_more says that another step
 * can follow at once.
 */
STATUS encryption_work(Ctx *cx, Store *s, bool *out_more);

/* logged_keys.c */
/* Makes a new key in a cluster: writes it to the WAL, and then adds it to the keyring. It is a KeyMaker. */
STATUS encryption_log_key(void *store, Ctx *cx, KeyUse use, SealCipher cipher, uint32_t *out_key_id);
/* Adds the key in a WAL record to the keyring. Does nothing during a salvage. It is a ReplayFn. */
STATUS encryption_replay_key(void *store, Ctx *cx, const WalRecord *rec);

/* convert.c */
/*
 * Does one step of the current phase of a conversion, unless pacing asks for a pause. *out_more says that another step
 * can follow at once.
 */
STATUS conversion_step(Ctx *cx, Store *s, const KeyringStatus *keys, bool *out_more);

/* Re-encrypts the next sample slot that has a file. Returns ST_END if none is left. In sample_slots.c. */
STATUS convert_sample_slots_locked(Ctx *cx, Store *s);

/* convert_pages.c */
/* Begins a pass over the data file that re-encrypts its pages, from extent `first_extent` on. */
STATUS convert_pages_begin(Ctx *cx, Store *s, uint32_t first_extent);
/* Rewrites the pages of one extent that are not yet encrypted with the current data key. */
STATUS convert_extent(Ctx *cx, Store *s, uint32_t extent);
/* Encrypts the saved copies of damaged pages with the current data key. */
STATUS convert_saved_pages(Ctx *cx, Store *s);
/*
 * Returns a mark of the conversion's progress. A conversion rewrites pages that are not in the pool, so a read can
 * overlap a write. A reader takes this mark before it reads, for rewrite_overlapped.
 */
static inline uint64_t rewrite_mark(const Store *s)
{
    return atomic_load_explicit(&s->conversion->rewriting, memory_order_seq_cst);
}

/*
 * Returns whether the conversion may have been writing the page since `mark` was taken. If so, a reader that found the
 * page invalid reads it again. It may sleep briefly.
 */
bool rewrite_overlapped(const Store *s, uint64_t mark, PageId id);

#endif
