/*
 * storage/salvage/salvage.h: opening a damaged store in order to save what it holds.
 *
 * With StoreConfig.salvage, store_open does not refuse damage. It rebuilds the control file, replays as much of the log
 * as is whole, and surveys all pages. The layers above then copy what can be read out of damaged objects into new ones,
 * and at last salvage_rebuild_space frees everything that they do not name.
 *
 * Salvage is not safe against a crash and destroys evidence, so it is run on a copy of the directory.
 *
 * V1  Nothing that the file held is overwritten by new objects or freed before salvage_rebuild_space: the extent maps
 *     are cleared, and new pages come from growing the file.
 * V2  A page is *newer* if it has changes from beyond the end of the log. Such pages cannot be read until
 *     salvage_admit_newer, so no rollback is applied to a page that its undo records do not describe.
 * V3  object_open succeeds for an object whose map is damaged. The handle then has no pages, but serves to read them.
 */
#ifndef RDB_STORAGE_SALVAGE_SALVAGE_H
#define RDB_STORAGE_SALVAGE_SALVAGE_H

#include "base/map.h"
#include "storage/storage.h"

typedef enum Finding {
    FINDING_MENDED,     /* damage that is repaired without any loss */
    FINDING_LOSS,       /* data are lost, or may be wrong afterwards */
    FINDING_OTHER_LOSS, /* something is lost, but all committed rows and their definitions are as they were */
} Finding;

/* Where a repair reports to. `text` is one or more sentences. */
struct Salvage {
    void (*found)(void *arg, Finding finding, const char *text);
    void *arg;
    bool *has_changed_rows; /* salvage_report sets it at a FINDING_LOSS */
};
/* Formats a finding and passes it to salvage->found. A FINDING_LOSS also sets *has_changed_rows. */
void salvage_report(const Salvage *salvage, Finding finding, const char *fmt, ...) PRINTF_LIKE(3, 4);
/* Returns whether a FINDING_LOSS has been reported. */
static inline bool salvage_has_changed_rows(const Salvage *salvage)
{
    return *salvage->has_changed_rows;
}

/* Returns the Salvage that the store was opened with, or NULL if it was opened normally. */
const Salvage *store_salvage(const Store *s);

typedef enum SalvagedLog {
    SALVAGED_LOG_WHOLE,
    SALVAGED_LOG_REPLACED, /* it was damaged, but nothing had been committed since the last checkpoint */
    SALVAGED_LOG_CUT,      /* commits may be lost */
} SalvagedLog;
/* Returns whether the salvage found the WAL whole, replaced it, or truncated it. */
SalvagedLog salvage_log_state(const Store *s);

/*
 * Ensures that no new object gets this id or a lower one. A newer page may name an object that has left no page of its
 * own.
 */
void salvage_retire_id(Store *s, ObjId object);
/* Makes the newer pages readable from now on (V2). */
void salvage_admit_newer(Store *s);
/* Returns whether the survey found a newer page (V2) of the object. */
bool salvage_has_newer(const Store *s, ObjId object);

typedef struct ObjectDamage {
    bool map;       /* its header or a page of its map */
    uint64_t lost;  /* pages in use that cannot be read; not known if `map` */
    uint64_t newer; /* V2 */
    bool is_mixed;  /* intact pages contradict its map or another object's, so some are of another time */
} ObjectDamage;
/*
 * Reads all pages of the object, and describes its damage. Of two objects that claim the same space, the one that is
 * judged later is marked as mixed.
 */
STATUS salvage_judge(Ctx *cx, Store *s, ObjectRef ref, ObjectDamage *out_damage);
/* Returns whether salvage_judge found any kind of damage. */
static inline bool object_is_damaged(const ObjectDamage *d)
{
    return d->map || d->lost > 0 || d->newer > 0 || d->is_mixed;
}

/* What the survey has found, whatever the maps say. */
typedef Status SalvagePageFn(void *arg, Ctx *cx, PageId page);
/* Calls `fn` for each valid page of type PAGE_TABLE that names the object as its owner, the newer pages first. */
STATUS salvage_table_pages(Ctx *cx, Store *s, ObjId object, SalvagePageFn *fn, void *arg);
/*
 * Returns a map from object id to the id of its page with ordinal 0, for each object where that page is a PAGE_TABLE.
 */
const U64Map *salvage_first_pages(const Store *s);
/* Returns the ObjectRef.header that the survey found for the object, or PAGE_NONE. */
PageId salvage_header_of(const Store *s, ObjId object);

/*
 * Rewrites the extent maps so that they hold exactly the given objects (id -> ObjectRef.header), all undamaged. Afterwards
 * the store may only be closed, with a checkpoint.
 */
STATUS salvage_rebuild_space(Ctx *cx, Store *s, const U64Map *objects);

#endif
