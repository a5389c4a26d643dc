/*
 * sysinfo/files/control.c: the pg_control_* functions, which show this node's control file and the constants of its format.
 */
#include <stdio.h>

#include "catalog/frozen_xid.h"
#include "catalog/objects/large_object.h"
#include "catalog/objects/oids.h"
#include "catalog/upgrade/upgrade.h"
#include "storage/page.h"
#include "storage/wal/wal_facts.h"
#include "storage/wal_format.h"
#include "sysinfo/files/directory.h"
#include "txn/snapshot.h"
#include "types/datetime/datetime.h"

enum { US_PER_SECOND = 1000000, TIMELINE = 1 };

static Status begin_with_facts(FnCtx *fx, SysRow *r, ControlFacts *out_facts)
{
    TRY(sys_begin(fx, r));
    return store_control_facts(fx->cx, txn_store(catalog_txns(r->view->catalog)), out_facts);
}

/* Both versions are the format of the directory. The identifier is that of IDENTIFY_SYSTEM. */
static Status control_system(FnCtx *fx, SrfState *state, const void *const *values)
{
    SysRow r;
    SysFile file;
    (void)values;
    TRY(sys_begin(fx, &r));
    const int32_t format = (int32_t)catalog_active_format(r.view->catalog);
    const int64_t id = (int64_t)(load_u64(store_uuid(txn_store(catalog_txns(r.view->catalog)))) & INT64_MAX);
    const bool is_found = sys_file_facts(vfs_root(r.session->directory), "control", &file);
    return srf_add(fx, state, (const void *[]){&format, &format, &id, is_found ? &file.modified_us : NULL});
}

/*
 * A checkpoint stores neither the next transaction ID nor the next OID, so they are those of now. The oldest IDs are
 * those that pg_database shows. The doublewrite area takes the place of full-page writes.
 */
static Status control_checkpoint(FnCtx *fx, SrfState *state, const void *const *values)
{
    SysRow r;
    ControlFacts c;
    Oid next_oid = 0;
    char name[SYS_SEGMENT_NAME_BYTES], xid[32];
    (void)values;
    TRY(begin_with_facts(fx, &r, &c));
    TRY(catalog_peek_oid(fx->cx, r.view, &next_oid));
    const uint64_t next_xid = txn_id_or_next(r.view->txn).v + (txn_id(r.view->txn).v != 0);
    (void)snprintf(xid, sizeof xid, "%u:%u", (unsigned)(next_xid >> 32), (unsigned)next_xid);
    TRY(sys_segment_name(&r, c.redo_segment, name));
    const StrView file = strview_make(name, (uint32_t)strlen(name)),
                  xid_text = strview_make(xid, (uint32_t)strlen(xid));
    const uint32_t timeline = TIMELINE, none = 0, oldest_xid = CAT_FROZEN_XID, multixact = CAT_MIN_MULTIXACT;
    const Oid oldest_database = 1; /* template1 */
    const bool writes_full_pages = false;
    const int64_t time_us = (c.checkpoint_us / US_PER_SECOND - SECS_1970_TO_2000) * US_PER_SECOND;
    return srf_add(fx, state,
                   (const void *[]){&c.checkpoint.v, &c.redo.v, &file, &timeline, &timeline, &writes_full_pages,
                                    &xid_text, &next_oid, &multixact, &none, &oldest_xid, &oldest_database, &none,
                                    &multixact, &oldest_database, &none, &none, &time_us});
}

/* A follower is consistent from its last restartpoint on. No server runs while a backup is being restored. */
static Status control_recovery(FnCtx *fx, SrfState *state, const void *const *values)
{
    SysRow r;
    ControlFacts c;
    (void)values;
    TRY(begin_with_facts(fx, &r, &c));
    const uint64_t none = 0, consistent = sys_follows(&r) ? c.checkpoint.v : none;
    const int32_t timeline = sys_follows(&r) ? TIMELINE : 0;
    const bool needs_end_of_backup = false;
    return srf_add(fx, state, (const void *[]){&consistent, &timeline, &none, &none, &needs_end_of_backup});
}

/* The data file has no segments, and long values have no TOAST table, so these two sizes are NULL. */
static Status control_init(FnCtx *fx, SrfState *state, const void *const *values)
{
    SysRow r;
    ControlFacts c;
    (void)values;
    TRY(begin_with_facts(fx, &r, &c));
    const int32_t alignment = alignof(int64_t), page = PAGE_BYTES, wal_block = WAL_BLOCK_ALIGN;
    const int32_t name = CAT_NAME_MAX + 1, columns = CAT_INDEX_COLUMNS_MAX, chunk = LARGE_PAGE_BYTES, checksums = 1;
    const bool passes_float8_by_value = true;
    return srf_add(fx, state,
                   (const void *[]){&alignment, &page, NULL, &wal_block, &c.segment_bytes, &name, &columns, NULL,
                                    &chunk, &passes_float8_by_value, &checksums});
}

static const SrfDef srfs[] = {{.fn = 3441, .rows = control_system, .flags = FN_READS_SESSION, .since_format = 4},
                              {.fn = 3442, .rows = control_checkpoint, .flags = FN_READS_SESSION, .since_format = 7},
                              {.fn = 3443, .rows = control_recovery, .flags = FN_READS_SESSION, .since_format = 7},
                              {.fn = 3444, .rows = control_init, .flags = FN_READS_SESSION, .since_format = 7}};
const SysList sys_control_list = {.srfs = srfs, .n_srfs = ARRAY_LEN(srfs)};
