/*
 * exec/method/key_cursor.c: cursors over the entries of an inverted index (see key_cursor.h).
 */
#include "exec/method/key_cursor.h"

#include "access/btree/btree_place.h"
#include "base/minmax.h"
#include "base/testing/code_paths.h"
#include "base/sort.h"
#include "base/try.h"
#include "base/work.h"
#include "catalog/method/method.h"
#include "os/thread.h"

#define PAST_END UINT64_MAX

enum { BATCH_AFTER_SKIP = 12, BATCH_MIN = 32, BATCH_MAX = 512, MERGED_PARTS_MAX = 32 };

typedef struct KeyBatch {
    Tid tids[BATCH_MAX];
    BTreeItem items[BATCH_MAX];
    uint8_t bytes[4 * BTREE_ENTRY_MAX];
} KeyBatch;

typedef struct KeyRange {
    BTreeRange keys;
    const KeyTest *test;
} KeyRange;

typedef enum CursorKind {
    CURSOR_KEY,
    CURSOR_RANGES,
    CURSOR_ALL_OF, /* all of `parts`, and none of `negated` */
    CURSOR_SOME_OF /* `least` of `parts` */
} CursorKind;

struct KeyCursor {
    CursorKind kind;
    uint64_t at; /* the TID that it stands at; 0 before the first seek */
    Str key;     /* of RANGES, the section */
    KeyRange *ranges;
    uint32_t n_ranges;
    KeyCursor **parts, **negated;
    uint32_t n_parts, n_negated, least;

    /* Ascending TIDs from `at` on: the next ones of a key, or all of a cursor that has been sorted. */
    Tid *tids;
    size_t next, n_tids;
    bool complete;
    uint32_t room, wanted, seeks; /* of a key: TIDs that fit, that were asked for last, and seeks among those */
    VEC(Tid) list;
    KeyCursor *next_sorted;
};

static Status descend(KeyReader *r)
{
    return os_stack_ok(OS_STACK_RESERVE) ? ctx_work(r->cx, WORK_CACHE_MISS)
                                         : err_set(r->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
}

static BTreeBytes tree_bytes(Str s)
{
    return (BTreeBytes){(const uint8_t *)s.p, (uint32_t)s.len};
}

/* ---- making cursors ---- */

static Status new_cursor(KeyReader *r, CursorKind kind, uint32_t n_parts, KeyCursor **out_cursor)
{
    KeyCursor *c = ARENA_NEW(r->cx->arena, KeyCursor);
    KeyCursor **parts = ARENA_ARRAY(r->cx->arena, KeyCursor *, 2 * (size_t)n_parts);
    if (c == NULL || parts == NULL) {
        (void)ctx_nomem(r->cx, sizeof *c);
        return ST_OUT_OF_MEMORY;
    }
    *c = (KeyCursor){.kind = kind, .parts = parts, .negated = parts + n_parts, .least = 1};
    *out_cursor = c;
    return ST_OK;
}

static Status marked_key(KeyReader *r, Str section, char mark, Str key, Str *out_key)
{
    char *p = arena_alloc(r->cx->arena, section.len + 1 + key.len);
    if (p == NULL) {
        return ctx_nomem(r->cx, key.len);
    }
    memcpy(p, section.p, section.len);
    p[section.len] = mark;
    if (key.len > 0) {
        memcpy(p + section.len + 1, key.p, key.len);
    }
    *out_key = (Str){p, section.len + 1 + key.len};
    return ST_OK;
}

Status key_cursor_of_key(KeyReader *r, Str key, KeyCursor **out_cursor)
{
    TRY(new_cursor(r, CURSOR_KEY, 0, out_cursor));
    (*out_cursor)->key = key;
    return ST_OK;
}

static Status tree_bound(KeyReader *r, Str section, KeyBound bound, BTreeBound *out)
{
    Str key = {0};
    TRY(marked_key(r, section, KEY_MARK, bound.bytes, &key));
    *out = (BTreeBound){bound.exclusive ? BTREE_EXCLUSIVE : BTREE_INCLUSIVE, true, tree_bytes(key)};
    return ST_OK;
}

static BTreeBound whole_section(const KeyCursor *c)
{
    return (BTreeBound){BTREE_INCLUSIVE, true, tree_bytes(c->key)};
}

static Status new_ranges(KeyReader *r, Str section, uint32_t n, KeyCursor **out_cursor)
{
    TRY(new_cursor(r, CURSOR_RANGES, 0, out_cursor));
    (*out_cursor)->key = section;
    (*out_cursor)->ranges = ARENA_ARRAY(r->cx->arena, KeyRange, n);
    return (*out_cursor)->ranges != NULL ? ST_OK : ctx_nomem(r->cx, n * sizeof(KeyRange));
}

/* `test` NULL: the whole section. */
static Status add_range(KeyReader *r, KeyCursor *c, const KeyTest *test)
{
    KeyRange *range = &c->ranges[c->n_ranges++];
    *range = (KeyRange){.keys = {.lower = whole_section(c), .upper = whole_section(c)}, .test = test};
    TRY(test != NULL ? tree_bound(r, c->key, test->low, &range->keys.lower) : ST_OK);
    return test != NULL ? tree_bound(r, c->key, test->high, &range->keys.upper) : ST_OK;
}

static Status cursor_of_range(KeyReader *r, Str section, const KeyTest *test, KeyCursor **out_cursor)
{
    TRY(new_ranges(r, section, 1, out_cursor));
    return add_range(r, *out_cursor, test);
}

/* Adds the parts of an OR or an "at least" test to `c`. All ranges of an OR share one cursor. */
static Status add_alternatives(KeyReader *r, Str section, KeyTest *test, KeyCursor *c)
{
    KeyCursor *ranges = NULL;
    c->least = test->kind == KEY_OR ? 1 : test->least;
    for (KeyTest *part = test->parts; part != NULL; part = part->next) {
        if (part->kind != KEY_BETWEEN || test->kind != KEY_OR) {
            TRY(key_cursor_of_test(r, section, part, &c->parts[c->n_parts++]));
            continue;
        }
        if (ranges == NULL) {
            TRY(new_ranges(r, section, test->n_parts, &ranges));
            c->parts[c->n_parts++] = ranges;
        }
        TRY(add_range(r, ranges, part));
    }
    return ST_OK;
}

static Status add_conditions(KeyReader *r, Str section, KeyTest *test, KeyCursor *c)
{
    for (KeyTest *part = test->parts; part != NULL; part = part->next) {
        if (test->kind == KEY_NOT || part->kind == KEY_NOT) {
            TRY(key_cursor_of_test(r, section, test->kind == KEY_NOT ? part : part->parts,
                                   &c->negated[c->n_negated++]));
        } else {
            TRY(key_cursor_of_test(r, section, part, &c->parts[c->n_parts++]));
        }
    }
    return c->n_parts == 0 ? cursor_of_range(r, section, NULL, &c->parts[c->n_parts++]) : ST_OK;
}

Status key_cursor_of_test(KeyReader *r, Str section, KeyTest *test, KeyCursor **out_cursor)
{
    Str key = {0};
    TRY(descend(r));
    switch (test->kind) {
    case KEY_NONE: return new_ranges(r, section, 0, out_cursor);
    case KEY_ALL: return cursor_of_range(r, section, NULL, out_cursor);
    case KEY_BETWEEN: return cursor_of_range(r, section, test, out_cursor);
    case KEY_KEYLESS:
    case KEY_EQUAL:
        TRY(marked_key(r, section, test->kind == KEY_EQUAL ? KEY_MARK : KEYLESS_MARK, test->low.bytes, &key));
        return key_cursor_of_key(r, key, out_cursor);
    case KEY_NOT:
    case KEY_AND:
        TRY(new_cursor(r, CURSOR_ALL_OF, test->n_parts, out_cursor));
        return add_conditions(r, section, test, *out_cursor);
    case KEY_OR:
    case KEY_AT_LEAST: break;
    }
    TRY(new_cursor(r, CURSOR_SOME_OF, test->n_parts, out_cursor));
    return add_alternatives(r, section, test, *out_cursor);
}

Status key_cursor_of_all(KeyReader *r, KeyCursor *const *parts, uint32_t n, KeyCursor **out_cursor)
{
    ASSERT(n > 0);
    if (n == 1) {
        *out_cursor = parts[0];
        return ST_OK;
    }
    TRY(new_cursor(r, CURSOR_ALL_OF, n, out_cursor));
    for (uint32_t i = 0; i < n; i++) {
        (*out_cursor)->parts[(*out_cursor)->n_parts++] = parts[i];
    }
    return ST_OK;
}

void key_reader_done(KeyReader *r)
{
    for (; r->sorted != NULL; r->sorted = r->sorted->next_sorted) {
        VEC_DONE(&r->sorted->list);
    }
}

/* ---- reading ranges ---- */

static Str tree_str(BTreeBytes bytes)
{
    return (Str){(const char *)bytes.p, bytes.len};
}

static bool is_beyond(BTreeBytes key, const BTreeBound *upper)
{
    key.len = MIN(key.len, upper->key.len);
    const int order = str_cmp(tree_str(key), tree_str(upper->key));
    return order > 0 || (order == 0 && upper->edge == BTREE_EXCLUSIVE);
}

/* What reading one range has shown: the section has no key behind `after` and before `next`. */
typedef struct Gap {
    const BTreeBound *after; /* NULL: nothing is known */
    BTreeBytes next;         /* p NULL: the section ends; otherwise in the reader's batch */
} Gap;

/* Keeps the TIDs of the entries that the range has, and says where it ends. */
static uint32_t sift(const KeyCursor *c, const KeyRange *range, BTreeBatch *b, Gap *gap)
{
    const size_t head = c->key.len + 1;
    uint32_t n = 0;
    for (uint32_t i = 0; i < b->n; i++) {
        const BTreeBytes key = btree_batch_entry(b, i).key;
        if (is_beyond(key, &range->keys.upper)) {
            gap->next = key;
            break;
        }
        const KeyTest *test = range->test;
        if (test == NULL || test->filter == NULL ||
            test->filter(test->filter_arg, (Str){(const char *)key.p + head, key.len - head})) {
            b->tids[n++] = b->tids[i];
        }
    }
    return n;
}

/* Moves the cursor over the keys behind the batch that the filter would reject. False: it would reject all. */
static bool skip_rejected(const KeyCursor *c, const KeyTest *test, BTreeCursor *cursor, BTreeBatch *b)
{
    const size_t head = c->key.len + 1;
    const Str last = tree_str(btree_batch_entry(b, b->n - 1).key), key = {last.p + head, last.len - head};
    char next[BTREE_ENTRY_MAX + INDEX_KEY_BYTES];
    if (test->filter(test->filter_arg, key)) {
        return true;
    }
    const size_t len = test->skip(test->filter_arg, key, next + head);
    if (str_cmp((Str){next + head, len}, key) > 0) {
        ASSERT(last.p != NULL);
        memcpy(next, last.p, head);
        btree_cursor_move(cursor, (BTreePlace){.key = tree_bytes((Str){next, head + len})});
        b->max = BATCH_AFTER_SKIP;
    }
    return len > 0;
}

/*
 * Passes the TIDs of one range of keys to `sink`. With `looks_ahead` it reads one entry more, and describes in *out_gap
 * the stretch after the range that has no keys.
 */
static Status read_range(KeyReader *r, const KeyCursor *c, const KeyRange *range, bool looks_ahead, const TidSink *sink,
                         Gap *out_gap)
{
    BTreeRange keys = range->keys;
    BTreeCursor *cursor = NULL;
    const bool needs_keys = looks_ahead || (range->test != NULL && range->test->filter != NULL);
    const bool skips = range->test != NULL && range->test->skip != NULL;
    BTreeBatch b = {.tids = r->batch->tids, .max = skips ? BATCH_AFTER_SKIP : needs_keys ? BATCH_MIN : BATCH_MAX};
    if (needs_keys) {
        b.items = r->batch->items;
        b.bytes = r->batch->bytes;
        b.bytes_max = sizeof r->batch->bytes;
    }
    if (looks_ahead) {
        keys.upper = whole_section(c);
    }
    *out_gap = (Gap){.after = &range->keys.upper};
    Status st = btree_cursor_open(r->cx, r->tree, &keys, &cursor);
    while (st == ST_OK && out_gap->next.p == NULL && (st = btree_cursor_next(r->cx, cursor, &b)) == ST_OK && b.n > 0) {
        st = sink->add(sink->arg, b.tids, needs_keys ? sift(c, range, &b, out_gap) : b.n);
        if (2 * b.max <= BATCH_MAX) {
            b.max = 2 * b.max;
        }
        if (skips && out_gap->next.p == NULL) {
            out_gap->after = NULL; /* the cursor may pass over keys behind the range */
            if (!skip_rejected(c, range->test, cursor, &b)) {
                break;
            }
        }
    }
    btree_cursor_close(cursor);
    if (range->keys.lower.edge == BTREE_EXCLUSIVE || is_beyond(range->keys.lower.key, &range->keys.upper)) {
        out_gap->after = NULL; /* the cursor may have begun behind the upper bound */
    }
    return st;
}

static int by_lower_bound(const void *a, const void *b, void *arg)
{
    (void)arg;
    return str_cmp(tree_str(((const KeyRange *)a)->keys.lower.key), tree_str(((const KeyRange *)b)->keys.lower.key));
}

/* Most ranges of a search for intervals are empty, and one descent shows that of many. */
static Status read_ranges(KeyReader *r, KeyCursor *c, const TidSink *sink)
{
    Gap gap = {0};
    TRY(sort_array(r->cx, c->ranges, c->n_ranges, sizeof *c->ranges, by_lower_bound, NULL));
    for (uint32_t i = 0; i < c->n_ranges; i++) {
        const BTreeRange *keys = &c->ranges[i].keys;
        const bool in_gap = gap.after != NULL && is_beyond(keys->lower.key, gap.after) &&
                            (gap.next.p == NULL || is_beyond(gap.next, &keys->upper));
        TRY(in_gap ? ST_OK : read_range(r, c, &c->ranges[i], i + 1 < c->n_ranges, sink, &gap));
    }
    return ST_OK;
}

/* ---- seeking ---- */

static Status seek(KeyReader *r, KeyCursor *c, uint64_t from);

static Status add_to_list(void *arg, const Tid *tids, size_t n)
{
    KeyCursor *c = arg;
    if (n == 0) {
        return ST_OK;
    }
    if (!VEC_RESERVE(&c->list, n)) {
        return ST_OUT_OF_MEMORY;
    }
    memcpy(c->list.v + c->list.n, tids, n * sizeof *tids);
    c->list.n += n;
    return ST_OK;
}

static int by_tid(const void *a, const void *b, void *arg)
{
    const uint64_t x = ((const Tid *)a)->v, y = ((const Tid *)b)->v;
    (void)arg;
    return (x > y) - (x < y);
}

static Status sort_rows(KeyReader *r, KeyCursor *c)
{
    COUNT_PATH(index_method_sorted);
    c->list.budget = r->cx->budget;
    c->next_sorted = r->sorted;
    r->sorted = c;
    const Status st = key_cursor_read(r, c, &(TidSink){add_to_list, c});
    TRY(st == ST_OUT_OF_MEMORY ? ctx_nomem(r->cx, c->list.n * sizeof(Tid)) : st);
    TRY(c->list.n > 1 ? sort_array(r->cx, c->list.v, c->list.n, sizeof(Tid), by_tid, NULL) : ST_OK);
    c->tids = c->list.v;
    c->n_tids = c->list.n;
    c->complete = true;
    return ST_OK;
}

/* Asks for more TIDs at a time while they are used, and for fewer while seeks leap over them. */
static Status refill(KeyReader *r, KeyCursor *c, uint64_t from)
{
    bool more = false;
    c->wanted = c->seeks > 1 ? 2 * c->wanted : c->wanted / 2;
    c->wanted = c->wanted < BATCH_MIN ? BATCH_MIN : MIN(BATCH_MAX, c->wanted);
    if (c->wanted > c->room) {
        c->tids = arena_alloc(r->cx->arena, c->wanted * sizeof(Tid));
        c->room = c->wanted;
        TRY(c->tids != NULL ? ST_OK : ctx_nomem(r->cx, c->wanted * sizeof(Tid)));
    }
    BTreeBatch b = {.tids = c->tids, .max = c->wanted};
    TRY(btree_lookup_from(r->cx, r->tree, tree_bytes(c->key), (Tid){from}, &b, &more));
    c->next = c->seeks = 0;
    c->n_tids = b.n;
    c->complete = !more;
    return ST_OK;
}

/* Doubles its step, then halves it. */
static void seek_in_tids(KeyCursor *c, uint64_t from)
{
    size_t step = 1;
    for (; c->next + step <= c->n_tids && c->tids[c->next + step - 1].v < from; step *= 2) {
        c->next += step;
    }
    for (step /= 2; step > 0; step /= 2) {
        c->next += c->next + step <= c->n_tids && c->tids[c->next + step - 1].v < from ? step : 0;
    }
    c->at = c->next < c->n_tids ? c->tids[c->next].v : PAST_END;
    c->seeks++;
}

/*
 * Advances an AND to the first TID from `from` on that all parts have and no negated part has. A part that makes the
 * others skip ahead is asked first from then on.
 */
static Status seek_all_of(KeyReader *r, KeyCursor *c, uint64_t from)
{
    COUNT_PATH(index_method_all_of);
    for (uint32_t i = 0; from != PAST_END && i < c->n_parts + c->n_negated;) {
        KeyCursor *part = i < c->n_parts ? c->parts[i] : c->negated[i - c->n_parts];
        TRY(seek(r, part, from));
        if (i >= c->n_parts && part->at == from) {
            from++;
            i = 0;
        } else if (i >= c->n_parts || part->at == from) {
            i++;
        } else {
            c->parts[i] = c->parts[0];
            c->parts[0] = part;
            from = part->at;
            i = 1;
        }
    }
    c->at = from;
    return ST_OK;
}

/*
 * Advances to the first TID from `from` on that at least c->least parts have. The parts are kept sorted by position, so
 * no TID before that of part number `least` can qualify.
 */
static Status seek_some_of(KeyReader *r, KeyCursor *c, uint64_t from)
{
    COUNT_PATH(index_method_some_of);
    while (from != PAST_END && c->parts[0]->at < from) {
        KeyCursor *part = c->parts[0];
        uint32_t i = 0;
        TRY(seek(r, part, from));
        for (; i + 1 < c->n_parts && c->parts[i + 1]->at < part->at; i++) {
            c->parts[i] = c->parts[i + 1];
        }
        c->parts[i] = part;
        from = MAX(c->parts[c->least - 1]->at, from);
        TRY(ctx_work(r->cx, i));
    }
    c->at = from;
    return ST_OK;
}

/* Moves the cursor to its first row from this TID on, unless it is there or further. */
static Status seek(KeyReader *r, KeyCursor *c, uint64_t from)
{
    if (c->at >= from) {
        return ST_OK;
    }
    if (c->kind == CURSOR_KEY) {
        TRY(c->complete || (c->n_tids > 0 && c->tids[c->n_tids - 1].v >= from) ? ST_OK : refill(r, c, from));
    } else if (!c->complete) {
        TRY(descend(r));
        if (c->kind == CURSOR_ALL_OF) {
            return seek_all_of(r, c, from);
        }
        if (c->kind == CURSOR_SOME_OF && (c->least > 1 || c->n_parts <= MERGED_PARTS_MAX)) {
            return seek_some_of(r, c, from);
        }
        TRY(sort_rows(r, c));
    }
    seek_in_tids(c, from);
    return ST_OK;
}

/* ---- reading ---- */

static Status read_key(KeyReader *r, const KeyCursor *c, const TidSink *sink)
{
    BTreeBatch b = {.tids = r->batch->tids, .max = BATCH_MAX};
    Tid from = TID_NONE;
    for (bool more = true; more;) {
        TRY(btree_lookup_from(r->cx, r->tree, tree_bytes(c->key), from, &b, &more));
        from.v = more ? b.tids[b.n - 1].v + 1 : 0;
        TRY(sink->add(sink->arg, b.tids, b.n));
    }
    return ST_OK;
}

static Status read_by_seeks(KeyReader *r, KeyCursor *c, const TidSink *sink)
{
    Tid tids[MERGED_PARTS_MAX];
    size_t n = 0;
    TRY(seek(r, c, 1));
    while (c->at != PAST_END) {
        tids[n++].v = c->at;
        if (n == ARRAY_LEN(tids)) {
            TRY(sink->add(sink->arg, tids, n));
            n = 0;
        }
        TRY(seek(r, c, c->at + 1));
    }
    return sink->add(sink->arg, tids, n);
}

Status key_cursor_read(KeyReader *r, KeyCursor *c, const TidSink *sink)
{
    TRY(descend(r));
    if (r->batch == NULL && (r->batch = arena_alloc(r->cx->arena, sizeof *r->batch)) == NULL) {
        return ctx_nomem(r->cx, sizeof *r->batch);
    }
    if (c->kind == CURSOR_KEY || c->kind == CURSOR_RANGES) {
        return c->kind == CURSOR_KEY ? read_key(r, c, sink) : read_ranges(r, c, sink);
    }
    if (c->kind == CURSOR_ALL_OF || c->least > 1) {
        return read_by_seeks(r, c, sink);
    }
    for (uint32_t i = 0; i < c->n_parts; i++) {
        TRY(key_cursor_read(r, c->parts[i], sink));
    }
    return ST_OK;
}

/* One part of an AND is enough. The first is the one that led the search last, which tends to be the rarest. */
Status key_cursor_record(KeyReader *r, const KeyCursor *c, Txn *txn)
{
    TRY(descend(r));
    if (c->kind == CURSOR_KEY) {
        const BTreeBound key = {.edge = BTREE_INCLUSIVE, .key = tree_bytes(c->key)};
        txn_read_keys(txn, r->tree, &(BTreeRange){.lower = key, .upper = key});
    }
    for (uint32_t i = 0; i < c->n_ranges; i++) {
        txn_read_keys(txn, r->tree, &c->ranges[i].keys);
    }
    for (uint32_t i = 0; i < (c->kind == CURSOR_ALL_OF ? 1 : c->n_parts); i++) {
        TRY(key_cursor_record(r, c->parts[i], txn));
    }
    return ST_OK;
}
