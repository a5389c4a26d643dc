/*
 * catalog/upgrade/root.c: the root file, and opening the catalog through it.
 *
 * The file says where rdb_storage is, and that table says where everything else is. Bootstrap and upgrades write the
 * file last, so its format and digest tell what has been completed.
 *
 * "catalog.root", 128 bytes, little-endian:
 *     0    8   magic "RDBCATLG"
 *     8    8   format
 *     16   16  rdb_storage: object id, header page
 *     32   24  its first index: object id, header page, root page
 *     56   24  its second
 *     80   8   digest of the catalog's definitions and built-in rows (format 2: of the definitions)
 *     88   8   number of columns of all catalog tables, which only grows (zero in format 2, and from a later program)
 *     120  8   checksum: mix64 over the words before
 */
#include "base/rng.h"
#include "base/try.h"
#include "catalog/builtin/rows_int.h"
#include "catalog/define/template.h"
#include "catalog/rights/shared_depend.h"
#include "catalog/shard/seed/seed.h"
#include "catalog/upgrade/upgrade_int.h"
#include "txn/losers/losers.h"

enum { ROOT_FORMAT = 1, ROOT_TABLE = 2, ROOT_INDEXES = 4, ROOT_DIGEST = 10, ROOT_COLUMNS = 11, ROOT_SUM = 15 };
enum { ROOT_WORDS = 16, ROOT_INDEX_COUNT = 2, ROOT_INDEX_WORDS = 3 };
static const char root_name[] = "catalog.root";
static const char root_tmp[] = "catalog.root.new";
[[gnu::nonstring]] static const char root_magic[8] = "RDBCATLG";

typedef struct Root {
    alignas(FILE_ALIGN_MAX) uint64_t words[ROOT_WORDS];
} Root;

static uint64_t root_sum(const Root *root)
{
    uint64_t sum = 0;
    for (unsigned i = 0; i < ROOT_SUM; i++) {
        sum = mix64(sum ^ root->words[i]);
    }
    return sum;
}

static uint64_t column_count(const Catalog *c)
{
    const CatSpan *last = &c->columns[CAT_TABLE_COUNT - 1];
    return (uint64_t)last->first + last->n;
}

static STATUS root_store(Ctx *cx, Catalog *c, const Root *root)
{
    File *f;
    TRY(vfs_open(c->vfs, root_tmp, FILE_CREATE, cx->err, &f));
    Status st = file_write(f, root->words, sizeof root->words, 0, cx->err);
    if (st == ST_OK) {
        st = file_sync(f, cx->err);
    }
    file_close(f);
    TRY(st);
    TRY(vfs_rename(c->vfs, root_tmp, root_name, cx->err));
    return vfs_sync_dir(c->vfs, "", cx->err);
}

static Status write_with(Ctx *cx, Catalog *c, const CatTable *rdb_storage, int format, uint64_t digest)
{
    Root root = {{0}};
    uint64_t *w = root.words;
    memcpy(&w[0], root_magic, sizeof root_magic);
    w[ROOT_FORMAT] = (uint64_t)format;
    w[ROOT_TABLE] = rdb_storage->storage.object.id.v;
    w[ROOT_TABLE + 1] = rdb_storage->storage.object.header.v;
    for (unsigned x = 0; x < ROOT_INDEX_COUNT; x++) {
        uint64_t *index = &w[ROOT_INDEXES + ROOT_INDEX_WORDS * x];
        index[0] = rdb_storage->index_storage[x].object.id.v;
        index[1] = rdb_storage->index_storage[x].object.header.v;
        index[2] = rdb_storage->index_storage[x].root.v;
    }
    w[ROOT_DIGEST] = digest;
    /* An earlier release must open a directory of its format. It never reads the tables that were added since. */
    w[ROOT_COLUMNS] = format == CATALOG_FORMAT ? column_count(c) : 0;
    w[ROOT_SUM] = root_sum(&root);
    return root_store(cx, c, &root);
}

Status root_write(Ctx *cx, Catalog *c, const CatTable *rdb_storage)
{
    uint64_t digest;
    TRY(builtin_digest(cx, c, &digest));
    return write_with(cx, c, rdb_storage, CATALOG_FORMAT, digest);
}

Status root_write_unreconciled(Ctx *cx, Catalog *c, const CatTable *rdb_storage, int format)
{
    return write_with(cx, c, rdb_storage, format, 0);
}

static STATUS root_check(Ctx *cx, const Catalog *c, const Root *root)
{
    const uint64_t *w = root->words;
    if (memcmp(w, root_magic, sizeof root_magic) != 0 || w[ROOT_SUM] != root_sum(root)) {
        return err_set(cx->err, ST_CORRUPTED, "file \"%s\" is damaged", root_name);
    }
    if (w[ROOT_FORMAT] >= CATALOG_FORMAT_OLDEST && w[ROOT_FORMAT] <= CATALOG_FORMAT &&
        w[ROOT_COLUMNS] <= column_count(c)) {
        return ST_OK;
    }
    Status st = err_set(cx->err, ST_FEATURE_NOT_SUPPORTED,
                        "the catalog of directory \"%s\" was written by another version of RustDB", vfs_root(c->vfs));
    err_detail(cx->err, "It has format %llu with %llu columns, this program has format %d with %llu.",
               (unsigned long long)w[ROOT_FORMAT], (unsigned long long)w[ROOT_COLUMNS], CATALOG_FORMAT,
               (unsigned long long)column_count(c));
    err_hint(cx->err, "Open it with the version that wrote it.");
    return st;
}

static STATUS root_read(Ctx *cx, Catalog *c, Root *out_root)
{
    File *f;
    uint64_t size;
    memset(out_root->words, 0, sizeof out_root->words);
    TRY(vfs_open(c->vfs, root_name, FILE_READONLY, cx->err, &f));
    Status st = file_size(f, cx->err, &size);
    if (st == ST_OK && size >= sizeof out_root->words) {
        st = file_read(f, out_root->words, sizeof out_root->words, 0, cx->err);
    }
    file_close(f);
    return st == ST_OK ? root_check(cx, c, out_root) : st;
}

Status catalog_exists(Catalog *c, Error *err, bool *out_exists)
{
    return vfs_exists(c->vfs, root_name, err, out_exists);
}

Status catalog_check_format(Ctx *cx, Catalog *c)
{
    Root root;
    return root_read(cx, c, &root);
}

static void locate_rdb_storage(const Root *root, CatTable *out)
{
    const uint64_t *w = root->words;
    out->storage.object = (ObjectRef){{w[ROOT_TABLE]}, {w[ROOT_TABLE + 1]}};
    for (unsigned x = 0; x < ROOT_INDEX_COUNT; x++) {
        const uint64_t *index = &w[ROOT_INDEXES + ROOT_INDEX_WORDS * x];
        out->index_storage[x] = (CatStorage){.object = {{index[0]}, {index[1]}}, .root = {index[2]}};
    }
}

Status root_locate(Ctx *cx, Catalog *c, CatTable *out_rdb_storage, int *out_format)
{
    Root root;
    TRY(root_read(cx, c, &root));
    locate_rdb_storage(&root, out_rdb_storage);
    *out_format = (int)root.words[ROOT_FORMAT];
    return ST_OK;
}

/* Fills pg_shdepend. It clears *io_complete if a transaction is in the way, which may be a prepared one. */
static Status complete_shared_dependencies(Ctx *cx, Catalog *c, bool *io_complete)
{
    enum { WAIT_US = 100 * 1000 };
    const Status st = shared_depend_complete(cx, c, WAIT_US);
    if (st != ST_LOCK_NOT_AVAILABLE) {
        return st;
    }
    err_clear(cx->err);
    *io_complete = false;
    return ST_OK;
}

static Status upgrade(Ctx *cx, Catalog *c, int format)
{
    bool complete = false;
    TRY(catalog_store_template(cx, c));
    TRY(upgrade_catalog(cx, c, format, &complete));
    active_format_set(c, CATALOG_FORMAT);
    TRY(complete_shared_dependencies(cx, c, &complete));
    TRY(complete ? root_write(cx, c, &c->shared->tables[CAT_rdb_storage]) : ST_OK);
    atomic_store(&c->needs_upgrade, !complete);
    return ST_OK;
}

static Status open_as_it_is(Ctx *cx, Catalog *c, int format, bool is_current)
{
    CatView v;
    c->stale_format = is_current ? 0 : format;
    atomic_store(&c->needs_upgrade, !is_current);
    active_format_set(c, format);
    TRY(internal_begin(cx, c, 0, &v));
    TRY(internal_end(cx, &v, database_fill(cx, c, &v, c->shared)));
    TRY(catalog_follow_format(cx, c));
    const bool may_write = !atomic_load(&c->follows) && c->kept_format == 0;
    return may_write ? shared_depend_try_complete(cx, c) : ST_OK;
}

Status catalog_open(Ctx *cx, Catalog *c, TxnSystem *ts)
{
    Root root;
    uint64_t digest;
    ASSERT(c->shared == NULL);
    c->ts = ts;
    TRY(root_read(cx, c, &root));
    TRY(builtin_digest(cx, c, &digest));
    c->shared = mem_alloc0(c->budget, sizeof *c->shared);
    if (c->shared == NULL) {
        return ctx_nomem(cx, sizeof *c->shared);
    }
    locate_rdb_storage(&root, &c->shared->tables[CAT_rdb_storage]);
    const bool is_current = root.words[ROOT_FORMAT] == CATALOG_FORMAT && root.words[ROOT_DIGEST] == digest;
    const int format = (int)root.words[ROOT_FORMAT];
    const bool upgrades = !is_current && !atomic_load(&c->follows) && c->kept_format == 0;
    TRY(upgrades ? txn_wait_losers(cx, ts) : ST_OK);
    TRY(upgrades ? upgrade(cx, c, format) : open_as_it_is(cx, c, format, is_current));
    atomic_store_explicit(&c->ready, true, memory_order_release); /* release: purge reads the rest after it */
    return ST_OK;
}

Status catalog_open_following(Ctx *cx, Catalog *c, TxnSystem *ts)
{
    atomic_store(&c->follows, true);
    return catalog_open(cx, c, ts);
}

Status catalog_lead(Ctx *cx, Catalog *c)
{
    atomic_store(&c->follows, false);
    TRY(catalog_follow_format(cx, c));
    return catalog_reload_locales(cx, c);
}

bool catalog_needs_upgrade(const Catalog *c)
{
    return atomic_load(&c->needs_upgrade);
}

/* Each replica has its own root file. So the upgrade runs once on each that comes to lead, and finds nothing left to do (U1). */
Status catalog_upgrade(Ctx *cx, Catalog *c)
{
    ASSERT(c->stale_format != 0 && !atomic_load(&c->follows));
    return upgrade(cx, c, c->stale_format);
}
