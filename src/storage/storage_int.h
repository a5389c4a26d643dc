/*
 * storage/storage_int.h: what the files of storage/ share. See README.md for the invariants (S1..) and lock order.
 */
#ifndef RDB_STORAGE_INT_H
#define RDB_STORAGE_INT_H

#include <limits.h>
#include <string.h>

#include "base/cache.h"
#include "base/map.h"
#include "base/str.h"
#include "os/sim/sched.h"
#include "os/vmem.h"
#include "storage/pool/page_stream.h"
#include "storage/pool/resident.h"
#include "storage/storage.h"
#include "storage/wal/wal.h"

/* ---- record types and redo kinds of storage itself (1..15) ---- */

enum {
    WAL_CHECKPOINT_BEGIN = 1,
    WAL_CHECKPOINT_END = 2,
    WAL_OBJECT_IDS = 3, /* body: u64, ids below it may be in use */
    WAL_SPACE = 4,      /* extents, object maps: no transaction */
    WAL_NOOP = 5,
    WAL_PAGE_LOST = 6, /* a damaged page is set aside */
    WAL_KEY = 7,       /* a new key of a cluster (seal/logged_keys.c) */
    WAL_ARCHIVED = 8,  /* how far a cluster's log is archived (archive/logged_state.c) */
    WAL_RELEASE = 9,   /* extents leave an object that stays (object/release.c) */
    WAL_CLOCK = 10,    /* the faults of the wall clock (archive/clock_log.c) */
    WAL_STORAGE_LAST = 15,
};
enum {
    REDO_EXTENT_MAP = 1,    /* space_redo.c */
    REDO_OBJECT_HEADER = 2, /* initialises a header page */
    REDO_OBJECT_MAP = 3,    /* changes a header, map or directory page */
    REDO_OBJECT_USER = 4,
    REDO_PAGE_LOST = 5,    /* damage.c */
    REDO_EXTENT_GROUP = 6, /* this and the next three: frozen/ */
    REDO_GROUP_PAGE = 7,
    REDO_GROUP_PARTS = 8,
    REDO_PAGE_IMAGE = 9,
    REDO_OBJECT_SLOT = 10, /* slots.c */
    REDO_GROUP_PATCH = 11, /* frozen/patch.c */
};

/* ---- frames ---- */

/*
 * The latch word: bits 0..19 shared holders, bit 20 exclusive, bit 21 somebody is parked, bits 22..63 version, which
 * grows at every release of the exclusive latch.
 */
#define LATCH_SHARED_MASK UINT64_C(0xfffff)
#define LATCH_EXCL (UINT64_C(1) << 20)
#define LATCH_PARKED (UINT64_C(1) << 21)
#define LATCH_VERSION_ONE (UINT64_C(1) << 22)

#define FRAME_NO_PAGE UINT64_MAX
#define FRAME_NIL UINT32_MAX

typedef struct BufPool BufPool;

/*
 * Guards: page, versions, header lsn by the latch. page_id changes only under the exclusive latch together with the
 * bucket lock. rec_lsn goes from 0 to non-zero under the exclusive latch, to 0 under the shared latch by the writer.
 */
struct BufFrame {
    _Atomic uint64_t latch;
    _Atomic uint64_t page_id;
    _Atomic uint64_t rec_lsn; /* reserve position before the first change since the last write; 0 = clean */
    _Atomic uint32_t next;    /* in the bucket's chain or the free list */
    _Atomic uint32_t park;    /* futex word of the latch */
    _Atomic uint32_t stamp;   /* of its last use, for eviction */
    bool bare;                /* fixed for its versions, the page was not read; guarded by the exclusive latch */
    bool frozen;              /* its page is (frozen/); guarded by the latch */
    _Atomic uint8_t writing;  /* copied by the writer, not yet synced in place: not evictable */
    _Atomic bool reading;     /* a hint for who waits for the latch: its holder waits for the disk */
    BufVersions *versions;
    BufPool *pool;
    uint8_t *page;
};
STATIC_ASSERT(sizeof(BufFrame) <= 64, "a hit reads one cache line of it");

/* A stamp is three flags, the lives of the clock and, above them, a time (evict.c). */
enum {
    STAMP_NONE = 0, /* the first to go */
    STAMP_USED = 1, /* keeps every time apart from STAMP_NONE */
    STAMP_AHEAD = 2,
    STAMP_ONCE = 4, /* with STAMP_AHEAD */
    STAMP_LIFE = 8,
    STAMP_LIVES = 7 * STAMP_LIFE, /* rounds of the hand that a page outlasts unused */
    STAMP_TICK = 8 * STAMP_LIFE,
};

static inline bool frame_has_lives(const BufFrame *f)
{
    return (atomic_load_explicit(&f->stamp, memory_order_relaxed) & STAMP_LIVES) != 0; /* relaxed: V1 of evict.c */
}

/* Pages of large scans that have had their use, oldest first (evict.c). */
enum { SCANNED_MAX = 2048 };
typedef struct Scanned {
    SpinLock lock; /* RANK_BUF_FREE */
    uint32_t first, n;
    PageId pages[SCANNED_MAX];
} Scanned;

enum { BUF_LOCKS = 256, ORPHAN_STRIPES = 64, BUF_HIT_STRIPES = 32 };

/* A hash table of the versions of pages that are not resident. */
typedef struct OrphanStripe {
    SpinLock lock; /* RANK_VERSION_TABLE */
    uint32_t count;
    uint32_t n_buckets; /* 0 while `first` is the only one */
    BufVersions **buckets;
    BufVersions *first;
} OrphanStripe;

struct BufPool {
    Store *store;
    _Atomic uint32_t n_frames;    /* its size; changes under free_lock */
    _Atomic uint32_t n_made;      /* the largest size so far: frames that have a descriptor */
    uint32_t capacity;            /* frames that have addresses */
    _Atomic uint32_t bucket_mask; /* for those who look without a lock; the truth is in stripe_masks */
    BufFrame *frames;
    uint8_t *pages;
    _Atomic uint32_t *buckets;
    _Atomic uint64_t *dirty; /* a bit for each frame (dirty.c) */
    _Atomic uint32_t
        stamp; /* what a hit leaves on its frame; seldom changes, and shares the cache line that a hit reads anyway */
    _Alignas(CACHE_LINE_BYTES) SpinLock locks[BUF_LOCKS]; /* RANK_BUF_TABLE, striped by bucket */
    uint32_t stripe_masks[BUF_LOCKS];       /* buckets less one, as far as a stripe is concerned; under its lock */
    SpinLock free_lock;                     /* RANK_BUF_FREE: down to n_retired */
    uint32_t free_head;
    uint32_t first_fresh;    /* the frames from here to n_frames are free too, and have no memory yet */
    _Atomic uint32_t n_free; /* of both kinds */
    uint32_t retired_head;   /* while it shrinks: the empty frames beyond n_frames */
    uint32_t n_retired;
    _Atomic uint32_t hand;     /* of the clock; the other policies count their searches with it */
    _Atomic uint32_t arrivals; /* pages that came in; counted for sampled LRU only */
    _Atomic uint32_t n_dirty;
    _Atomic int32_t permits;  /* frames operations may still latch, less permit_leases */
    OrphanStripe orphans[ORPHAN_STRIPES];
    _Atomic uint64_t misses, reads, evictions, writes, waits_for_clean;
    _Atomic uint32_t n_waiting; /* between pool_wait_begin and pool_wait_end */
    Scanned scanned;
    /* By thread number: every fix counts here, and must not fight over a cache line. */
    struct BufHits {
        _Alignas(CACHE_LINE_BYTES) _Atomic uint64_t n;
    } hits[BUF_HIT_STRIPES];
    Leases permit_leases;
};

static inline uint32_t frame_index(const BufFrame *f)
{
    return (uint32_t)(f - f->pool->frames);
}

/* A stale size leads to frames that exist (B6). Acquire: who sees a larger one sees its descriptors. */
static inline uint32_t pool_frames(const BufPool *p)
{
    return atomic_load_explicit(&p->n_frames, memory_order_acquire);
}
/* Every frame that can hold a page is below this, also while the pool shrinks. */
static inline uint32_t pool_frames_made(const BufPool *p)
{
    return atomic_load_explicit(&p->n_made, memory_order_acquire);
}

/* Half of the pool stays replaceable without waiting, as long as the disk keeps up. */
static inline bool pool_needs_cleaning(const BufPool *p)
{
    return atomic_load_explicit(&p->n_dirty, memory_order_relaxed) > pool_frames(p) / 2;
}

/* ---- space ---- */

enum {
    EXTENT_PAGES = 64,
    MAP_EXTENTS = 640,
    SINGLES_MAX = 32,
    HEADER_EXTENTS = 224,
    UNIT_EXTENTS = 232,
    DIRS_MAX = 64,
    DIR_MAPS = 2000
};
enum { EXTENT_GAP = 0 }; /* in an object's list of extents (object/shrink.h); no object can own that extent */
/* The position of an object's extent in its header or map page. */
static inline uint16_t extent_in_unit(uint32_t index)
{
    return (uint16_t)(index < HEADER_EXTENTS ? index : (index - HEADER_EXTENTS) % UNIT_EXTENTS);
}
typedef enum ExtentState { EXTENT_FREE = 0, EXTENT_OWNED = 1, EXTENT_SHARED = 2, EXTENT_SYSTEM = 3 } ExtentState;

typedef struct ExtentEntry {
    uint64_t owner;
    uint64_t used; /* bitmap of pages: those in use of a shared or system extent, the frozen ones of an owned extent */
    uint8_t state;
    uint8_t flags;       /* this and the rest are zero unless it is owned */
    uint8_t group_pages; /* of its row group */
    uint8_t group_high;  /* the number of their first */
    uint32_t group_low;
} ExtentEntry;
enum {
    EXTENT_SETTLED = 1, /* there was nothing more to freeze */
    EXTENT_PATCHES = 2, /* its row group has patches */
};
/* Beside WAL_PAGE_INIT: the change is made to the frame alone. The record's next page has the patch that makes it last. */
enum { WAL_PAGE_FROZEN = 2 };
STATIC_ASSERT(sizeof(ExtentEntry) == 24, "on-disk format");
STATIC_ASSERT(PAGE_HEADER_BYTES + MAP_EXTENTS * 24 <= PAGE_BODY_END, "on-disk format");

enum { CLASS_FREE = 255 };

typedef struct ObjectHeaderPage {
    PageHeader head;
    uint32_t n_singles;
    uint32_t n_extents; /* of the header's own unit */
    uint32_t n_maps;
    uint32_t reserved;
    uint8_t user[OBJECT_USER_BYTES];
    uint64_t singles[SINGLES_MAX];
    uint8_t single_class[SINGLES_MAX];
    uint64_t dirs[DIRS_MAX];
    uint32_t extents[HEADER_EXTENTS];
    uint8_t classes[HEADER_EXTENTS * EXTENT_PAGES];
    uint64_t slot; /* its address; 0: the object has none */
} ObjectHeaderPage;
STATIC_ASSERT(sizeof(ObjectHeaderPage) <= PAGE_BODY_END, "on-disk format");
STATIC_ASSERT(offsetof(ObjectHeaderPage, user) == 64 && offsetof(ObjectHeaderPage, singles) == 192 &&
                  offsetof(ObjectHeaderPage, dirs) == 480 && offsetof(ObjectHeaderPage, extents) == 992 &&
                  offsetof(ObjectHeaderPage, slot) == 16224,
              "on-disk format");

static inline ObjectRef ref_of_header(const ObjectHeaderPage *h)
{
    return (ObjectRef){{h->head.object}, {h->slot != 0 ? h->slot : h->head.id}};
}

typedef struct ObjectMapPage {
    PageHeader head;
    uint32_t n_extents;
    uint32_t index; /* which map of the object */
    uint32_t extents[UNIT_EXTENTS];
    uint8_t classes[UNIT_EXTENTS * EXTENT_PAGES];
} ObjectMapPage;
STATIC_ASSERT(sizeof(ObjectMapPage) <= PAGE_BODY_END, "on-disk format");

typedef struct ObjectDirectoryPage {
    PageHeader head;
    uint32_t n_maps;
    uint32_t index;
    uint64_t maps[DIR_MAPS];
} ObjectDirectoryPage;
STATIC_ASSERT(sizeof(ObjectDirectoryPage) <= PAGE_BODY_END, "on-disk format");

/* An extent freed whose blocks are given back, and that is handed out again, only when its record is durable. */
typedef struct PendingExtent {
    uint32_t extent;
    Lsn lsn;
} PendingExtent;

typedef struct Frozen {
    struct FrozenExtent *extents; /* frozen/frozen_int.h */
    uint64_t *unpunched;          /* a bit for each */
    size_t n;
    bool may_have_unpunched;
    _Atomic uint64_t group_changes; /* counts the changes of group_pages, and the pages that are frozen */
} Frozen;

typedef struct Space {
    Mutex grow_mutex;     /* RANK_SPACE_GROW: one growth of the file at a time */
    SpinLock lock;        /* RANK_SPACE: everything below */
    uint32_t n_extents;   /* extents of the file with an initialised map */
    uint64_t *free_map;   /* bit set = free and handed out by nobody */
    uint64_t *shared_map; /* bit set = shared and perhaps with a free page */
    size_t map_words;
    uint32_t n_free;
    uint32_t free_hint;         /* no free extent below */
    uint32_t shared_hint;       /* no listed shared extent below */
    VEC(PendingExtent) pending; /* room for all extents is reserved: a push never fails */
    Frozen frozen;
    _Atomic uint64_t erasures; /* odd while released extents are erased; changes under writer.mutex */
    _Atomic uint64_t shrunk_to; /* ShrinkRule.cold of the last store_shrink */
} Space;

typedef struct Slots {
    Mutex mutex; /* RANK_OBJECT_GROW: taking and freeing slots, and the list below */
    PageId with_room[256];
    uint32_t n_with_room;
} Slots;

enum { OBJECT_NAME_BYTES = 80 };

/* No page of a unit has a higher space class. Indexed by `class >= SPACE_SECOND_MIN`. */
typedef struct UnitMax {
    uint8_t of_kind[2];
} UnitMax;

struct StoreObject {
    Store *store;
    ObjectRef ref;
    StoreObject *next;            /* in the registry's bucket */
    uint32_t refs;                /* guarded by the registry's mutex */
    char name[OBJECT_NAME_BYTES]; /* for errors; guarded by the store's names_lock */
    bool loaded;                  /* guarded by load_mutex */
    bool mapless;                 /* salvage: its map could not be loaded; guarded by load_mutex */
    Mutex load_mutex;             /* RANK_OBJECT_LOAD */
    Mutex grow_mutex;             /* RANK_OBJECT_GROW: one growth at a time */
    Mutex freeze_mutex;           /* RANK_OBJECT_LOAD: one at a time changes its row groups, or shrinks it */
    Mutex first_mutex;            /* RANK_OBJECT_LOAD: object_make_first_page */
    _Atomic uint64_t header;      /* its page; 0 while the object is only a slot. Set before any page is noted. */
    _Atomic bool is_dropped;
    _Atomic bool is_due, frees_pages;  /* object/shrink.h */
    struct ObjectCache *_Atomic cache; /* object_cache.h; set once */
    _Atomic uint32_t group_pages, frozen_pages; /* recent counts (frozen/objects.c) */
    _Atomic uint64_t group_pages_as_of;         /* Frozen.group_changes + 1 when they were counted */
    SpinLock lock; /* RANK_OBJECT: all below. Sizes are also read without it, by every statement. */
    bool may_freeze;
    _Atomic bool starts_with_extent;
    _Atomic uint32_t n_singles;
    PageId singles[SINGLES_MAX];
    uint32_t singles_used, singles_busy; /* bitmaps; busy = used or reserved by an operation */
    _Atomic uint32_t n_extents;   /* with the gaps */
    _Atomic uint32_t extents_end; /* only gaps follow */
    _Atomic uint32_t fill_end;    /* new rows avoid the pages from this ordinal on, until one of those is taken */
    _Atomic uint64_t pages_freed; /* since the handle was loaded */
    uint32_t n_gaps;
    uint32_t gap_hint; /* no gap is below */
    uint32_t cap_extents;
    struct ObjectExtent {
        uint64_t used, busy;
        uint64_t in_groups; /* a hint for scans: some of the pages that hold row groups or long values */
        uint32_t extent;
        bool is_idle; /* no page has been reserved since the last visit of object/shrink.c */
    } * extents;
    uint32_t *extent_table; /* [2 * cap_extents] hashes an extent to its index in `extents` plus one; 0 = empty */
    _Atomic uint32_t n_free; /* pages neither used nor busy */
    uint32_t extent_hint;  /* no extent below has a free page */
    uint32_t dirs_made;    /* directory pages that exist; guarded by grow_mutex */
    VEC(PageId) maps;      /* map pages in order */
    VEC(UnitMax) unit_max; /* per unit, the header first */
};

static inline PageId object_header(const StoreObject *o)
{
    return (PageId){atomic_load(&o->header)};
}

/* The open objects. Buckets and chains ascend by hash, so a walk keeps its order while the table grows. */
enum { OBJECT_FIRST_BITS = 10 };
typedef struct ObjectTable {
    size_t count;
    unsigned doublings;
    StoreObject **buckets; /* NULL before the first doubling */
    StoreObject *first[1 << OBJECT_FIRST_BITS];
} ObjectTable;

/* ---- control file ---- */

enum { CONTROL_SLOT_BYTES = 4096, STORE_FORMAT = 2, STORE_FORMAT_OLDEST = 1 };

typedef struct Control {
    uint64_t magic;
    uint32_t format;
    uint32_t page_bytes;
    uint8_t uuid[16];
    uint64_t sequence;
    uint64_t checkpoint_lsn; /* of the checkpoint's end record */
    uint64_t begin_lsn;
    uint64_t redo_lsn;
    uint64_t term;
    uint64_t replay_lsn; /* wal/kept_log.h; it counts only if it lies between redo_lsn and begin_lsn */
    uint64_t next_object;
    uint64_t oldest_segment;
    uint32_t clean; /* stopped cleanly: nothing to redo */
    uint32_t wal_segment_bytes;
    uint64_t checksum;
} Control;

/* marks.c */
enum { PAGE_OF_MARK = 1 }; /* the extent that holds the first extent map has no other use for this page */
typedef struct Marks {
    Lsn log_reached;       /* the highest LSN of a page at opening, in the data file or the doublewrite area */
    Lsn pages;             /* the highest LSN of a page written; guarded by writer.mutex */
    _Atomic bool unsynced; /* the durable mark has changed since the control file was synced */
    int64_t synced_us;     /* the page writer's own */
    uint8_t *control;      /* the control file, mapped; NULL = it is written by file_write */
} Marks;

/* ---- page writer ---- */

enum { DW_PAGES = 240, DW_PAGES_LEAST = 64 };

typedef struct DwHeader {
    uint64_t magic;
    uint32_t n;
    uint32_t reserved;
    uint64_t sequence;
    uint64_t ids[DW_PAGES];
    uint64_t checksums[DW_PAGES]; /* of each copy */
    uint64_t checksum;            /* of this header */
} DwHeader;
STATIC_ASSERT(sizeof(DwHeader) <= 4096, "on-disk format");

typedef struct Writer {
    Mutex mutex;     /* RANK_DOUBLEWRITE: one batch at a time */
    Mutex turn;      /* held only while waiting for `mutex`, whose rank stands for both (writer_lock) */
    uint32_t max;    /* pages in a batch: an eighth of the pool, within DW_PAGES_LEAST and DW_PAGES */
    _Atomic uint32_t batch_pages; /* as many of them as the doublewrite file has room for; only rises, under `mutex` */
    uint8_t *buffer; /* header + `max` pages, aligned */
    BufFrame *frames[DW_PAGES];
    Lsn rec_lsns[DW_PAGES];
    PageId ids[DW_PAGES];
    bool opened;
    uint32_t n;
    uint64_t sequence;
    uint32_t sweep;
    File *dw;
    IoQueue *io;
    Error err;
    Ctx cx;      /* of the page writer's thread */
    Status said; /* the last failure logged, and when: the thread's own */
    int64_t said_us;
    _Atomic uint64_t batches;  /* that have ended; rises under job_mutex */
    _Atomic uint64_t in_place; /* write-through: the data file has all changes below this LSN; changes under `mutex` */
    _Atomic uint64_t due;      /* write-behind: pages dirty since before this LSN are to be written */
    _Atomic int64_t due_since_us;
    _Atomic bool is_asleep; /* and nobody has woken it; set under job_mutex */
} Writer;

/* checkpointer.h */
typedef struct Checkpointer {
    OsThread *thread;
    Cond cond; /* with job_mutex: a checkpoint may be due */
    Error err;
    Ctx cx;
    /* Both are 0 unless a checkpoint is writing its pages or its end. They change under checkpoint_mutex. */
    _Atomic uint64_t writes_below;  /* it waits for the pages that have been dirty since before this LSN */
    _Atomic uint64_t allowed_bytes; /* operations wait while the log is this long */
    Lsn keeps_from;                 /* checkpoint_keep_log; guarded by checkpoint_mutex */
    uint64_t estimated_bytes;       /* of WAL between two checkpoints, for the server log; likewise */
} Checkpointer;

/* ---- a store on a borrowed log (follow/) ---- */

/* A checkpoint of the leader. */
typedef struct Restartpoint {
    Lsn begin, redo, end;
} Restartpoint;

/* All zero at the start. */
typedef struct Following {
    _Atomic bool ended;           /* it is the leader now */
    _Atomic bool throttled;       /* store_set_throttle */
    _Atomic bool restart_due;     /* `restart` is newer than the control file; changes under job_mutex */
    Restartpoint restart;         /* the last that was replayed; guarded by job_mutex */
    _Atomic uint64_t position;    /* no record before it is left to replay */
    uint32_t file_extents;        /* recovery: the file has at least so many */
    uint32_t traded_for; /* the length in extents for which the log has last given up a segment (F8) */
    struct EntryReader *look_ahead; /* replay's own; NULL until its first miss */
} Following;

typedef enum StoreStatus { STORE_OPENING, STORE_RECOVERING, STORE_RUNNING, STORE_FAILED, STORE_CLOSING } StoreStatus;

struct Store {
    Budget *budget;
    Log *log;
    Vfs *vfs;
    StoreConfig config;
    StoreRegistry registry;
    Control control;
    struct {
        Lsn redo, from, end; /* the redo position at the start, and what was replayed */
        uint64_t segment;    /* the first that was replayed */
    } recovered;
    File *control_file;
    File *data;
    File *lock_file;
    Epoch *epoch;
    _Atomic int status;                                /* StoreStatus */
    _Atomic bool read_only;                            /* the data file failed */
    _Atomic bool has_io_error; /* which has made it read-only */
    SpinLock error_lock;                               /* RANK_LEAF */
    Error error;                                       /* of the failure; guarded by error_lock */
    _Atomic uint64_t refused_for_space, damaged_reads; /* health.h */
    _Atomic uint32_t features;                         /* a bit for each StoreFeature that is allowed */
    BufPool pool;
    Wal *wal;
    Keyring *keyring;
    struct Retention *retention;   /* archive/archive_int.h */
    struct Conversion *conversion; /* seal/convert.c */
    struct Readers *readers;       /* pool/readers.c */
    struct Warmer *warmer;         /* pool/warm.c; NULL = none */
    Space space;
    Slots slots;
    Writer writer;
    Checkpointer checkpointer;
    Marks marks;
    Following following;
    struct Survey *survey;         /* NULL, except in a salvage (salvage_int.h) */
    Lsn hidden_upto;               /* salvage: newer pages up to this LSN cannot be read (V2) */
    SpinLock names_lock;           /* RANK_LEAF: names of objects; the buckets change under this and objects_mutex */
    Mutex objects_mutex;           /* RANK_OBJECT_TABLE: buckets, reference counts */
    ObjectTable objects;
    SpinLock id_lock;         /* RANK_LEAF: the three below */
    Mutex id_mutex;           /* RANK_ENGINE: extending the promised range */
    uint64_t next_object;     /* the next to hand out, below usable_object */
    _Atomic uint64_t first_own_object; /* earlier ones were made by another run or replica */
    uint64_t usable_object;   /* below it by a promise in the log */
    uint64_t promised_object; /* by one that is in the log or about to be: what the control file takes */

    Mutex checkpoint_mutex; /* RANK_CHECKPOINT */
    Mutex job_mutex;        /* RANK_TASK: below */
    Cond writer_cond;       /* work for the writer */
    Cond clean_cond;        /* frames became clean */
    Cond checkpoint_cond;
    _Atomic uint64_t checkpoint_wanted, checkpoint_begun, checkpoint_done; /* numbers of requests */
    uint64_t checkpoint_errors;
    _Atomic uint64_t checkpoint_wal_bytes; /* store_set_checkpoints */
    _Atomic int64_t checkpoint_every_us;
    _Atomic bool log_checkpoints;
    _Atomic int64_t write_behind_us; /* store_set_delays */
    _Atomic bool stop;               /* set under job_mutex */
    _Atomic bool threads_running;    /* changes only while one thread uses the store */
    _Atomic uint64_t last_checkpoint_lsn;
    _Atomic uint64_t last_checkpoint_segment; /* where the log was at its begin */
    _Atomic int64_t last_checkpoint_us;
    /* Change under checkpoint_mutex: */
    _Atomic uint64_t checkpoints_timed, checkpoints_asked, checkpoint_pages, checkpoint_us, checkpoint_sync_us;
    /* Change under writer.mutex: */
    _Atomic uint64_t data_syncs, data_sync_us, session_pages, session_syncs;
    _Atomic uint64_t longest_sync_us; /* of the data file; each checkpoint resets it, without that mutex */
    OsThread *writer_thread;
    Budget job_budget;
};

/* page.c, store.c */
void store_note_failure(Store *s, const Error *err); /* the log has stopped (S1) */
void store_set_read_only(Store *s, const Error *err);
static inline bool store_failed(const Store *s)
{
    return atomic_load_explicit(&s->status, memory_order_acquire) == STORE_FAILED;
}
Status store_failed_error(Store *s, Error *err);

/* pool_size.c */
STATUS pool_open(Ctx *cx, Store *s);
void pool_close(Store *s);

/* Returns the permits that no operation holds; fewer than none while the pool waits to shrink. */
static inline int32_t pool_recall_permits(BufPool *p)
{
    const int32_t leased = (int32_t)leases_recall(&p->permit_leases);
    return atomic_fetch_add(&p->permits, leased) + leased;
}

/* buf.c */
/* Spreads the page table over more buckets, a power of two, which are committed. One caller at a time. */
void pool_grow_table(BufPool *p, uint32_t n_buckets);
/* Puts an empty frame on the free list, or on the list of retired ones if it lies beyond the pool's size. */
void pool_free_locked(BufFrame *f);
/* Takes the clean page out of a frame that is latched exclusively. */
void pool_empty_frame(BufFrame *f);
/* Moves a dirty page to an empty frame. Both are latched exclusively, and the caller holds writer.mutex. */
void pool_move_page(BufFrame *from, BufFrame *to);
/* The page's frame exclusively latched and zeroed, without reading it. */
STATUS buf_fix_new(Ctx *cx, Store *s, PageId id, BufFrame **out_frame);
/*
 * Around a wait for a read: as ctx_wait_begin, which lets the server start another statement. But a waiting thread may hold a few
 * frames and need one more, so that happens only while the waiting threads are few for the pool.
 */
MUST_CHECK bool pool_wait_begin(Ctx *cx, BufPool *p);
void pool_wait_end(Ctx *cx, BufPool *p, bool has_yielded);
/* Throws a freed page's frame away. */
void buf_discard(Store *s, PageId id);
/*
 * The steps of making a page resident: an empty frame, exclusively latched (without waiting for one to become clean: NULL); its place in the page
 * table (false: somebody else was first), which is given up again when the page cannot be had; the page's versions and its first stamp.
 */
BufFrame *pool_try_take(BufPool *p);
BufFrame *pool_take_scanned(BufPool *p); /* for BUF_ONCE; NULL also while frames are free */
void pool_give_back(BufFrame *f);
MUST_CHECK bool pool_claim(BufFrame *f, PageId id); /* also false for a frozen page, which is not to be read */
void pool_unclaim(BufFrame *f);
void pool_filled(BufFrame *f, BufUse use);
/* Lets go of a clean page's frame, exclusively latched, so that whoever wants the page next reads it. */
void buf_drop(BufFrame *f);
/* As buf_fix, for recovery: a page that is not valid is given as it is, with *out_valid false: initialise or drop it. */
STATUS buf_fix_redo(Ctx *cx, Store *s, PageId id, BufFrame **out_frame, bool *out_valid);
void buf_mark_dirty(BufFrame *f);
void buf_mark_dirty_at(BufFrame *f, Lsn lsn); /* redo: the change is the record at lsn */
bool frame_try_shared(BufFrame *f);
bool frame_try_exclusive(BufFrame *f);
void frame_latch(BufFrame *f, LatchMode mode);
void frame_unlatch(BufFrame *f);
/* The exclusive latch passes from the caller to a read, and from that to whichever thread ends it. */
void frame_hand_to_read(BufFrame *f);
void frame_take_from_read(BufFrame *f);

/* damage.c */
/* Is this the page as it was written? Then it is opened; else ST_CORRUPTED. The frame is latched exclusively. */
STATUS buf_verify(Ctx *cx, Store *s, BufFrame *f, PageId id, ObjId object);
Status page_damaged(Ctx *cx, Store *s, PageId id, ObjId object, const char *what); /* sets the error */
/* Has a server found the page newer than its log, and inverted its checksum (G2)? Then the checksum is put right. */
bool page_restore_newer(uint8_t *page, PageId id);
Status redo_page_lost(const WalPage *ref, uint8_t *page, Error *err);
/* Opens a page with a valid checksum in place. ST_CORRUPTED; 55000 if the keyring lacks its key. */
STATUS page_open(Ctx *cx, Store *s, uint8_t *page, PageId id, ObjId object);
#define SAVED_PAGES "damaged"
enum { SAVED_PAGE_NAME_BYTES = 64 };
/* Copies the bytes of a page that is about to be replaced into that directory, sealed if the store is encrypted. */
STATUS page_save_copy(Ctx *cx, Store *s, PageId id, const uint8_t *page);
void page_save_original(Store *s, PageId id, const uint8_t *page); /* the same; a failure is only logged */

/* marks.c */
STATUS marks_read(Ctx *cx, Store *s);
STATUS marks_start(Ctx *cx, Store *s); /* the log found is synced; the caller syncs the control file */
void marks_done(Store *s);
void marks_note_flush_locked(Store *s); /* the log was just synced; the caller holds flush_mutex */
STATUS marks_sync_if_due(Ctx *cx, Store *s);
/* Between writing a batch to the doublewrite area and syncing the data file; the caller holds writer.mutex. */
STATUS marks_note_pages_locked(Ctx *cx, Store *s, Lsn newest);

/* evict.c */
BufFrame *evict_victim(BufPool *p); /* the frame of a clean page, exclusively latched; NULL when there is none */
uint32_t evict_stamp_of_use(const BufPool *p, uint32_t was, uint32_t now); /* for a frame whose stamp is not `now` */
void evict_note_arrival(BufFrame *f, BufUse use);
bool evict_try_seize(BufFrame *f); /* latches the frame exclusively if its page may go */
void evict_note_scanned(BufFrame *f);
PageId evict_next_scanned(BufPool *p); /* PAGE_NONE while they are few */

/* dirty.c */
void dirty_add(BufFrame *f);
void dirty_remove(BufFrame *f);
uint32_t dirty_next(const BufPool *p, uint32_t from); /* the first dirty frame from this index on, or FRAME_NIL */
/* The lowest first-dirty LSN. Caller holds writer.mutex: the pages of a batch under way are marked clean and not yet in place. */
Lsn dirty_oldest_locked(const BufPool *p, Lsn at_most);
/* The first-dirty LSN of a page with only unlogged changes. No checkpoint or commit waits for it. */
#define DIRTY_UNLOGGED ((Lsn){LSN_MAX.v - 1})

/* write_strategy.c */
Lsn strategy_due(Store *s); /* the page writer is to write what has been dirty since before this; LSN_NONE: nothing */
void strategy_note_batch_locked(Store *s); /* a batch has succeeded; caller holds writer.mutex */

/* store_wal.c: the store as the owner of its log */
STATUS store_wal_new(Ctx *cx, Store *s);
void store_wal_identify(Store *s);              /* tells the log what the control file says about it */
WalSpace wal_take(StoreOp *op, uint32_t bytes); /* from the operation's admission */

/* wal_end.c */
/* After a scan with find_end, whose last record ended at `end`: ST_CORRUPTED if the log had been durable beyond. */
STATUS wal_verify_end(Ctx *cx, Store *s, Lsn end);

/* writer.c */
STATUS writer_open(Ctx *cx, Store *s);
void writer_close(Store *s);
void writer_main(void *store);
void writer_lock(Store *s); /* takes writer.mutex; a thread that writes batch after batch cannot overtake the caller */
/* Cleans up to a batch of frames; *out_written how many. */
STATUS writer_batch(Ctx *cx, Store *s, Lsn below, uint32_t *out_written);
/* The same for a caller that holds writer.mutex. */
STATUS writer_batch_and_unlock(Ctx *cx, Store *s, Lsn below, uint32_t *out_written);
/* The same for a caller that may hold latches: does nothing while another batch is under way. */
STATUS writer_try_batch(Ctx *cx, Store *s, uint32_t *out_written);
/* Must the caller do the page writer's work itself: there is no thread for it, or the caller is a thread of the store? */
bool writer_is_caller(const Ctx *cx, const Store *s);
/* For a conversion, under writer.mutex: where the pages of a batch go, and writing writer.n of them that were read from the file. */
uint8_t *writer_copies(Store *s);
STATUS writer_rewrite_locked(Ctx *cx, Store *s);
void writer_end_batch(Store *s); /* unlocks writer.mutex, and wakes those who wait for a batch */
STATUS dw_restore(Ctx *cx, Store *s);
STATUS dw_wipe(Ctx *cx, Store *s); /* fills the doublewrite area with zeros, durably */
void writer_kick(Store *s);
void writer_wake_if_asleep(Store *s); /* costs one load while it works */

/* checkpoint.c */
bool checkpoint_due(Store *s);
STATUS checkpoint_run(Ctx *cx, Store *s);

/* control.c */
STATUS control_read(Ctx *cx, Store *s);
STATUS control_write(Ctx *cx, Store *s);

/* recover.c */
STATUS store_recover(Ctx *cx, Store *s);

/* redo.c: applying the changes of pages; records in log order */
typedef struct RedoQueue RedoQueue;
STATUS redo_open(Ctx *cx, Store *s, RedoQueue **out_queue);
STATUS redo_add(Ctx *cx, RedoQueue *q, const WalRecord *rec, const WalPage *ref); /* copies what it needs */
STATUS redo_finish(Ctx *cx, RedoQueue *q, uint64_t *out_applied, uint64_t *out_no_image);
void redo_close(RedoQueue *q);

/* space.c: extents */
STATUS space_load(Ctx *cx, Store *s);
STATUS space_load_as_full(Ctx *cx, Store *s, uint32_t n_extents); /* no map is read, and no extent is free */
void space_done(Store *s);
Status redo_extent_map(const WalPage *ref, uint8_t *page, Error *err);
/* Its data: the object's id, the user area, and the address of the slot if there is one. */
enum { HEADER_DATA_BYTES = sizeof(uint64_t) + OBJECT_USER_BYTES, HEADER_DATA_MAX = HEADER_DATA_BYTES + sizeof(uint64_t) };
Status redo_object_header(const WalPage *ref, uint8_t *page, Error *err);
Status redo_object_map(const WalPage *ref, uint8_t *page, Error *err);
Status redo_object_user(const WalPage *ref, uint8_t *page, Error *err);
/* Takes an extent out of the free set (growing the file when need be), its blocks allocated, without logging it. */
STATUS space_take_extent(Ctx *cx, Store *s, uint32_t *out_extent);
void space_untake_extent(Store *s, uint32_t extent);
bool space_is_free(Store *s, uint32_t extent); /* may it be handed out? */
void space_pend_extent(Store *s, uint32_t extent, Lsn lsn);
STATUS space_reclaim(Ctx *cx, Store *s, bool wait);
/* A shared extent that may have a free page; false when none is known. */
bool space_shared_candidate(Store *s, uint32_t *out_extent);
void space_set_shared(Store *s, uint32_t extent, bool has_room);
PageId extent_map_page(uint32_t extent);
static inline PageId extent_page(uint32_t extent, unsigned i)
{
    return page_id(SPACE_MAIN, (uint64_t)extent * EXTENT_PAGES + i);
}
ExtentEntry extent_entry(const uint8_t *map_page, uint32_t extent);
/* Appends to a REDO_EXTENT_MAP record's data. */
enum { EXTENT_CHANGE_BYTES = 24 };
void extent_change(uint8_t *at, uint32_t extent, ExtentState state, uint64_t owner, uint64_t used);

/* Data of REDO_OBJECT_MAP: a list of these, each 4 bytes and what its operation adds. */
typedef enum MapOp {
    MAP_CLASS = 1,       /* arg8 = class, arg16 = index */
    MAP_ADD_SINGLE = 2,  /* arg16 = index, u64 page */
    MAP_ADD_EXTENT = 3,  /* arg16 = index, u32 extent */
    MAP_ADD_DIR = 4,     /* arg16 = index, u64 page */
    MAP_ADD_MAP = 5,     /* arg16 = index, u64 page */
    MAP_SET_MAPS = 6,    /* u32 n_maps */
    MAP_CUT_EXTENTS = 7, /* arg16 = n */
    MAP_CUT_SINGLES = 8, /* arg16 = n */
    MAP_CUT_MAPS = 9,    /* arg16 = n, of a directory */
    MAP_INIT_MAP = 10,   /* u32 index, u64 object */
    MAP_INIT_DIR = 11,   /* u32 index, u64 object */
    MAP_INIT_BLANK = 12, /* u64 object: a page that was given to the object and is not used yet */
    MAP_SET_EXTENT = 13, /* arg16 = index, u32 extent: fills a gap, or with EXTENT_GAP makes one */
} MapOp;
/* Writes one entry at `at`, returns its length. */
uint16_t map_op(uint8_t *at, MapOp op, uint8_t arg8, uint16_t arg16, uint64_t value, uint32_t value32);

/* object.c, object_grow.c, object_free.c */
enum { CREATE_BODY_MAX = 256, OBJECT_DROP_UNDO_BYTES = OBJECT_CREATE_UNDO_BYTES };
void objects_done(Store *s);
/* The open object after `from`, or with NULL the first. Under objects_mutex. */
StoreObject *object_next_locked(Store *s, const StoreObject *from);
/* What object_set_name was told; false: the object is not open or has no name. May be called under latches. */
bool object_name(Store *s, ObjId id, char out[OBJECT_NAME_BYTES]);
void object_ids_replay(Store *s, uint64_t below);
uint64_t object_ids_promised(Store *s);
/* Makes sure the object has `n` free pages reserved for an operation; called by op_begin. */
STATUS object_reserve(Ctx *cx, StoreObject *o, unsigned n, uint32_t *out_ordinals);
void object_unreserve(StoreObject *o, const uint32_t *ordinals, unsigned n);
STATUS object_grow(Ctx *cx, StoreObject *o);
void object_reserved_page(StoreObject *o, uint32_t ordinal, PageId *out_id);
void object_apply_change(StoreObject *o, uint32_t ordinal, bool given);
bool object_uses_ordinal(StoreObject *o, uint32_t ordinal); /* unlike object_page_at, also if it is abandoned */
/* Where an ordinal's class byte lives. */
PageId object_map_of(StoreObject *o, uint32_t ordinal, uint16_t *out_index);
/* A bit for each page of the class SPACE_CLASS_EMPTY, in the extent that begins at `start`, or with 0 among the singles. */
STATUS object_find_empty(Ctx *cx, StoreObject *o, uint32_t start, uint64_t *out_pages);
/* Adds a page or extent to the handle after it was logged. */
void object_note_single(StoreObject *o, PageId page);
STATUS object_note_extent_room(Ctx *cx, StoreObject *o);
STATUS object_note_map_room(Ctx *cx, StoreObject *o);
void object_note_extent(StoreObject *o, uint32_t extent);
/* The slot of an extent_table for `cap` extents that has the extent, or the empty one where it belongs. */
uint32_t *extent_table_slot(const StoreObject *o, uint32_t *table, uint32_t cap, uint64_t extent);
/*
 * One page out of a shared extent, in three steps: prepare (no latch held; takes a fresh extent when no shared one has
 * room), latch (the extent map page; the page and the change to log are known then; ST_RETRY: let go of all latches and prepare
 * again), and logged or abandon (after map_frame was unfixed by the caller, if it was latched).
 */
typedef struct SharedPage {
    BufFrame *map_frame;
    uint32_t extent;
    PageId page;
    bool fresh;
    uint8_t change[EXTENT_CHANGE_BYTES];
} SharedPage;
STATUS shared_page_prepare(Ctx *cx, Store *s, SharedPage *out);
STATUS shared_page_latch(Ctx *cx, Store *s, SharedPage *sp);
void shared_page_logged(Store *s, SharedPage *sp);
void shared_page_abandon(Store *s, SharedPage *sp);
/* Latches the extent map for a moment. */
STATUS shared_page_is_allocated(Ctx *cx, Store *s, PageId page, bool *out_is_allocated);

#endif
