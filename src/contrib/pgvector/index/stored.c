/*
 * contrib/pgvector/index/stored.c: lists as entries of the B+tree. README.md has the format.
 *
 * Key idea: a list exists while one small entry, its mark, does. The mark is written after the list's parts and removed
 * before them. So a reader that finds the mark after it has read the parts has read them all, and a crash leaves at
 * most some parts without a mark.
 */
#include "access/btree/btree_payloads.h"
#include "access/btree/btree_remove.h"
#include "base/minmax.h"
#include "contrib/pgvector/index/ivf_int.h"

enum { SECTION_VERSION, SECTION_MARKS, SECTION_LISTS };
enum { OF_CENTROID, OF_CODES };
enum { PART_BYTES = 3968, HEAD_BYTES = 32, BATCH_ENTRIES = 128 };

typedef struct Key {
    uint8_t bytes[10];
    uint32_t len;
} Key;

static const Key VERSION_KEY = {{SECTION_VERSION}, 1}, MARKS_KEY = {{SECTION_MARKS}, 1};

/* The id has no leading zeros, since the tree compares the first four bytes of keys fastest. */
static Key list_key(uint64_t id, uint8_t what)
{
    const uint32_t zeros = (uint32_t)__builtin_clzll(id | 1) / 8, len = 8 - zeros;
    Key key = {.bytes = {(uint8_t)(SECTION_LISTS + len)}, .len = len + 2};
    store_be64(key.bytes + 1, id << 8 * zeros);
    key.bytes[len + 1] = what;
    return key;
}

/* 0: it is no key of a list. */
static uint64_t id_in_key(const uint8_t *key, uint32_t len)
{
    uint64_t id = 0;
    for (uint32_t i = 1; i + 1 < len && key[0] == SECTION_LISTS + len - 2; i++) {
        id = id << 8 | key[i];
    }
    return id;
}

static BTreeBytes bytes_of(const Key *key)
{
    return (BTreeBytes){key->bytes, key->len};
}

static Status malformed(Ctx *cx, const Ivf *x, uint64_t id)
{
    const Status st = err_set(cx->err, ST_INDEX_CORRUPTED, "list %llu of the vector index in object %llu is malformed",
                              (unsigned long long)id, (unsigned long long)btree_ref(x->tree).object.id.v);
    err_hint(cx->err, "Please REINDEX it.");
    return st;
}

/* ---- reading ---- */

Status stored_version(Ctx *cx, const Ivf *x, uint64_t *out_version)
{
    Tid tids[4];
    BTreeBatch batch = {.tids = tids, .max = ARRAY_LEN(tids)};
    uint64_t version = 0;
    for (bool more = true; more;) {
        TRY(btree_lookup_from(cx, x->tree, bytes_of(&VERSION_KEY), (Tid){version}, &batch, &more));
        version = batch.n > 0 ? tids[batch.n - 1].v : version;
    }
    *out_version = version;
    return ST_OK;
}

static Status read_numbers(Ctx *cx, const Ivf *x, const Key *key, Tids *out)
{
    ASSERT(out->n == 0);
    for (bool more = true; more;) {
        TRY(VEC_RESERVE(out, BATCH_ENTRIES) ? ST_OK : ctx_nomem(cx, out->n * sizeof(Tid)));
        BTreeBatch batch = {.tids = out->v + out->n, .max = BATCH_ENTRIES};
        TRY(btree_lookup_from(cx, x->tree, bytes_of(key), (Tid){out->n > 0 ? out->v[out->n - 1].v + 1 : 0}, &batch,
                              &more));
        out->n += batch.n;
    }
    return ST_OK;
}

Status stored_list_ids(Ctx *cx, const Ivf *x, Tids *out_ids)
{
    return read_numbers(cx, x, &MARKS_KEY, out_ids);
}

static Status has_entry(Ctx *cx, const Ivf *x, Key key, uint64_t number, bool *out_found)
{
    Tid first = TID_NONE;
    BTreeBatch batch = {.tids = &first, .max = 1};
    bool more = false;
    TRY(btree_lookup_from(cx, x->tree, bytes_of(&key), (Tid){number}, &batch, &more));
    *out_found = batch.n > 0 && first.v == number;
    return ST_OK;
}

Status stored_has_list(Ctx *cx, const Ivf *x, uint64_t id, bool *out_found)
{
    return has_entry(cx, x, MARKS_KEY, id, out_found);
}

/* Sets io->bytes and io->size.parts. */
static Status read_parts(Ctx *cx, const Ivf *x, uint64_t id, uint8_t what, ListCodes *io, bool *out_found)
{
    enum { STEP_BYTES = 64 * 1024 };
    const Key key = list_key(id, what);
    Tid tids[BATCH_ENTRIES], last = TID_NONE;
    BTreeItem items[BATCH_ENTRIES];
    io->bytes.n = 0;
    io->size = (ListSize){0};
    for (bool more = true; more;) {
        TRY(VEC_RESERVE(&io->bytes, STEP_BYTES) ? ST_OK : ctx_nomem(cx, io->bytes.n + STEP_BYTES));
        BTreeBatch batch = {.tids = tids,
                            .items = items,
                            .bytes = io->bytes.v + io->bytes.n,
                            .max = BATCH_ENTRIES,
                            .bytes_max = STEP_BYTES};
        TRY(btree_lookup_payloads(cx, x->tree, bytes_of(&key), (Tid){last.v + 1}, &batch, &more));
        io->bytes.n += batch.bytes_used;
        io->size.parts += batch.n;
        last = batch.n > 0 ? tids[batch.n - 1] : last;
    }
    uint64_t version = 0; /* it rises before any part goes, and is cheaper to find than the mark */
    TRY(stored_version(cx, x, &version));
    *out_found = version == io->version;
    TRY(*out_found ? ST_OK : stored_has_list(cx, x, id, out_found));
    return *out_found && (last.v != io->size.parts || io->bytes.n < HEAD_BYTES) ? malformed(cx, x, id) : ST_OK;
}

Status stored_centroid(Ctx *cx, const Ivf *x, uint64_t id, float *out_centroid, float *out_radius, bool *out_found)
{
    ListCodes read = {.bytes = {.budget = cx->budget}};
    Status st = read_parts(cx, x, id, OF_CENTROID, &read, out_found);
    if (st == ST_OK && read.bytes.n == (1 + x->space.width) * sizeof(float)) {
        memcpy(out_radius, read.bytes.v, sizeof(float));
        memcpy(out_centroid, read.bytes.v + sizeof(float), x->space.width * sizeof(float));
    } else if (st == ST_OK && *out_found) {
        st = malformed(cx, x, id);
    }
    VEC_DONE(&read.bytes);
    return st;
}

/* The appended codes lie behind the blocks. They move further back, and from there into the blocks. */
static Status pack_appended(Ctx *cx, size_t width, ListCodes *io)
{
    const size_t each = code_bytes(width), packed = io->size.codes - io->size.appended;
    const size_t from = whole_blocks(packed) * each, to = whole_blocks(io->size.codes) * each;
    TRY(VEC_RESERVE(&io->bytes, to - from) ? ST_OK : ctx_nomem(cx, to));
    io->blocks = io->bytes.v + HEAD_BYTES;
    if (to > from) {
        memmove(io->blocks + to, io->blocks + from, io->size.appended * each);
        memset(io->blocks + from, 0, to - from);
    }
    for (size_t i = 0; i < io->size.appended; i++) {
        code_put(io->blocks, width, packed + i, io->blocks + to + i * each);
    }
    return ST_OK;
}

Status stored_codes(Ctx *cx, const Ivf *x, uint64_t id, ListCodes *io, bool *out_found)
{
    TRY(read_parts(cx, x, id, OF_CODES, io, out_found));
    if (!*out_found) {
        return ST_OK;
    }
    const size_t each = code_bytes(x->space.width), bytes = io->bytes.n - HEAD_BYTES;
    const uint32_t packed = load_u32(io->bytes.v);
    if (bytes % each != 0 || bytes / each < whole_blocks(packed)) {
        return malformed(cx, x, id);
    }
    io->size.appended = (uint32_t)(bytes / each - whole_blocks(packed));
    io->size.codes = packed + io->size.appended;
    return pack_appended(cx, x->space.width, io);
}

Status list_codes_reset(Ctx *cx, size_t width, size_t n, ListCodes *io)
{
    const size_t bytes = HEAD_BYTES + whole_blocks(n) * code_bytes(width);
    io->bytes.n = 0;
    TRY(VEC_RESERVE(&io->bytes, bytes) ? ST_OK : ctx_nomem(cx, bytes));
    memset(io->bytes.v, 0, bytes);
    io->blocks = io->bytes.v + HEAD_BYTES;
    io->size = (ListSize){0};
    io->radius = 0;
    return ST_OK;
}

/* ---- writing ---- */

static Status put_entry(Ctx *cx, const Ivf *x, const Key *key, uint64_t number, const void *payload, size_t bytes)
{
    const BTreeEntry entry = {bytes_of(key), {number}, {payload, (uint32_t)bytes}};
    uint8_t logged[BTREE_RUN_BYTES];
    BTreeRun run;
    BTreeWrite write;
    TRY(btree_run_begin(cx, &entry, 1, &run));
    TRY(btree_insert(cx, x->tree, TXN_NONE, &run, logged, NULL, &write));
    op_release_undo(object_store(btree_object(x->tree)), write.undo_wal_bytes);
    return write.done ? ST_OK : malformed(cx, x, key->len > 1 ? id_in_key(key->bytes, key->len) : number);
}

static Status put_parts(Ctx *cx, const Ivf *x, Key key, const void *bytes, size_t len)
{
    for (size_t at = 0; at < len; at += PART_BYTES) {
        TRY(put_entry(cx, x, &key, at / PART_BYTES + 1, (const uint8_t *)bytes + at, MIN(len - at, PART_BYTES)));
    }
    return ST_OK;
}

static Status remove_numbers(Ctx *cx, const Ivf *x, const Key *key, const Tid *numbers, size_t n)
{
    EntryList list;
    size_t at = 0;
    bool listed = true;
    entry_list_init(&list, cx->budget);
    for (size_t i = 0; listed && i < n; i++) {
        listed = entry_list_add(&list, bytes_of(key), numbers[i], false);
    }
    const Status st = listed ? btree_remove_listed(cx, x->tree, &list, &at) : ctx_nomem(cx, n * sizeof(ListedEntry));
    entry_list_done(&list);
    return st;
}

/* All entries of the key but the last `kept`. */
static Status remove_key(Ctx *cx, const Ivf *x, Key key, size_t kept)
{
    Tids numbers = {.budget = cx->budget};
    Status st = read_numbers(cx, x, &key, &numbers);
    if (st == ST_OK && numbers.n > kept) {
        st = remove_numbers(cx, x, &key, numbers.v, numbers.n - kept);
    }
    VEC_DONE(&numbers);
    return st;
}

static Status remove_parts(Ctx *cx, const Ivf *x, uint64_t id)
{
    TRY(remove_key(cx, x, list_key(id, OF_CENTROID), 0));
    return remove_key(cx, x, list_key(id, OF_CODES), 0);
}

static Status raise_version(Ctx *cx, const Ivf *x)
{
    uint64_t version = 0;
    TRY(stored_version(cx, x, &version));
    TRY(put_entry(cx, x, &VERSION_KEY, version + 1, NULL, 0));
    return remove_key(cx, x, VERSION_KEY, 1);
}

/* The list's id is the version that announces it, so no id is given twice. */
Status stored_add_locked(Ctx *cx, const Ivf *x, const float *centroid, ListCodes *codes)
{
    const size_t width = x->space.width, bytes = HEAD_BYTES + whole_blocks(codes->size.codes) * code_bytes(width);
    uint64_t version = 0;
    TRY(stored_version(cx, x, &version));
    float ball[1 + IVF_WIDTH_MAX] = {codes->radius};
    memcpy(ball + 1, centroid, width * sizeof *centroid);
    store_u32(codes->bytes.v, codes->size.codes);
    TRY(put_parts(cx, x, list_key(version + 1, OF_CENTROID), ball, (1 + width) * sizeof *ball));
    TRY(put_parts(cx, x, list_key(version + 1, OF_CODES), codes->bytes.v, bytes));
    TRY(put_entry(cx, x, &MARKS_KEY, version + 1, NULL, 0));
    return raise_version(cx, x);
}

Status stored_append_locked(Ctx *cx, const Ivf *x, uint64_t id, const Code *code, ListSize *io_size)
{
    const Key key = list_key(id, OF_CODES);
    ASSERT(io_size->parts > 0);
    TRY(put_entry(cx, x, &key, io_size->parts + 1, code, code_bytes(x->space.width)));
    *io_size = (ListSize){io_size->codes + 1, io_size->appended + 1, io_size->parts + 1};
    return ST_OK;
}

Status stored_remove_locked(Ctx *cx, const Ivf *x, uint64_t id)
{
    TRY(remove_numbers(cx, x, &MARKS_KEY, &(Tid){id}, 1));
    TRY(raise_version(cx, x));
    return remove_parts(cx, x, id);
}

/* ---- irregular rows ---- */

/* No list has an id of the length 0. */
static Key irregular_key(IvfKind kind)
{
    ASSERT(kind != IVF_REGULAR);
    return (Key){{SECTION_LISTS, (uint8_t)kind}, 2};
}

Status ivf_has_irregular(Ctx *cx, const Ivf *x, IvfKind kind, Tid tid, bool *out_found)
{
    return has_entry(cx, x, irregular_key(kind), tid.v, out_found);
}

Status ivf_each_irregular(Ctx *cx, const Ivf *x, IvfKind kind, IvfTidsFn *fn, void *arg)
{
    const Key key = irregular_key(kind);
    Tid tids[IVF_BATCH_MAX], from = {0};
    for (bool more = true; more;) {
        BTreeBatch batch = {.tids = tids, .max = IVF_BATCH_MAX};
        TRY(btree_lookup_from(cx, x->tree, bytes_of(&key), from, &batch, &more));
        if (batch.n > 0) {
            from.v = tids[batch.n - 1].v + 1;
            TRY(fn(arg, tids, batch.n));
        }
    }
    return ST_OK;
}

Status stored_add_irregular_locked(Ctx *cx, const Ivf *x, IvfKind kind, Tid tid)
{
    const Key key = irregular_key(kind);
    bool found = false;
    TRY(has_entry(cx, x, key, tid.v, &found));
    return found ? ST_OK : put_entry(cx, x, &key, tid.v, NULL, 0);
}

Status stored_remove_irregular_locked(Ctx *cx, const Ivf *x, IvfKind kind, const Tid *tids, size_t n)
{
    const Key key = irregular_key(kind);
    return remove_numbers(cx, x, &key, tids, n);
}

/* ---- after a crash or a failure ---- */

/* The least id above *io_id of which there are parts; 0: there is none. */
static Status next_stored_id(Ctx *cx, const Ivf *x, uint64_t *io_id)
{
    const Key from = list_key(*io_id + 1, OF_CENTROID);
    uint8_t bytes[BTREE_ENTRY_MAX];
    Tid tid;
    BTreeItem item;
    BTreeBatch batch = {.tids = &tid, .items = &item, .bytes = bytes, .max = 1, .bytes_max = sizeof bytes};
    BTreeCursor *cursor = NULL;
    TRY(btree_cursor_open(cx, x->tree, &(BTreeRange){.lower = {.edge = BTREE_INCLUSIVE, .key = bytes_of(&from)}},
                          &cursor));
    const Status st = btree_cursor_next(cx, cursor, &batch);
    btree_cursor_close(cursor);
    TRY(st);
    if (batch.n > 0 && id_in_key(bytes, item.key_len) <= *io_id) {
        return malformed(cx, x, *io_id + 1);
    }
    *io_id = batch.n > 0 ? id_in_key(bytes, item.key_len) : 0;
    return ST_OK;
}

/* A mark may have come or gone without the version. That rises before any part goes, as read_parts expects. */
Status stored_repair_locked(Ctx *cx, const Ivf *x)
{
    uint64_t id = 0;
    TRY(raise_version(cx, x));
    TRY(next_stored_id(cx, x, &id));
    while (id != 0) {
        bool found = false;
        TRY(stored_has_list(cx, x, id, &found));
        TRY(found ? ST_OK : remove_parts(cx, x, id));
        TRY(next_stored_id(cx, x, &id));
    }
    return ST_OK;
}
