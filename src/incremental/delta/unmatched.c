/*
 * incremental/delta/unmatched.c: the rows of one side of an outer join that have no partner (delta_int.h).
 *
 * For each row of the side, by its bytes, the store counts its copies and the pairs that those are part of. Rows with the same bytes have the
 * same partners, so all copies are unmatched exactly when there is no pair.
 */
#include "incremental/delta/delta_int.h"

typedef struct Counts {
    int64_t copies, pairs;
} Counts;

typedef struct Side {
    Delta *d;
    uint32_t number;
    RowType type;
    RowMap rows;   /* to the Counts that are yet to be added to the store */
    RowMap change; /* of the unmatched rows */
    bool is_filling;
    bool takes_pairs;
} Side;

static int64_t unmatched(Counts c)
{
    return c.pairs == 0 ? c.copies : 0;
}

static Status save_row(Side *s, const RowEntry *entry)
{
    const DeltaStore *store = s->d->query->store;
    const ArenaMark mark = arena_mark(s->d->cx->arena);
    uint8_t bytes[2 * sizeof(uint64_t)];
    Counts added, before = {0, 0};
    Str state = {0};
    memcpy(&added, entry->payload, sizeof added);
    if (added.copies == 0 && added.pairs == 0) {
        return ST_OK;
    }
    TRY(store->get(store->arg, s->number, entry->key, &state));
    if (state.p != NULL) {
        TRY(state.len == sizeof bytes ? ST_OK : ST_RETRY);
        before = (Counts){(int64_t)load_u64(state.p), (int64_t)load_u64(state.p + sizeof(uint64_t))};
    }
    arena_rewind(s->d->cx->arena, mark);
    const Counts now = {before.copies + added.copies, before.pairs + added.pairs};
    TRY(now.copies < 0 || now.pairs < 0 || (now.copies == 0 && now.pairs > 0) ? ST_RETRY : ST_OK);
    store_u64(bytes, (uint64_t)now.copies);
    store_u64(bytes + sizeof(uint64_t), (uint64_t)now.pairs);
    TRY(store->put(store->arg, s->number, entry->key, now.copies > 0 ? (Str){(char *)bytes, sizeof bytes} : (Str){0}));
    const int64_t weight = unmatched(now) - unmatched(before);
    return s->is_filling || weight == 0 ? ST_OK : bag_add(s->d->cx, &s->change, entry->key, weight);
}

static Status save_rows(Side *s)
{
    for (const RowEntry *entry = s->rows.first; entry != NULL; entry = entry->next) {
        TRY(ctx_poll(s->d->cx));
        TRY(save_row(s, entry));
    }
    row_map_clear(&s->rows);
    return ST_OK;
}

/* The terms of a change may cancel each other, so only their sum can be saved. */
static Status take_row(void *arg, RowValues values, int64_t weight)
{
    Side *s = arg;
    StrBuf *row = &s->d->row;
    RowEntry *entry = NULL;
    if (s->rows.bytes > s->d->memory_bytes) {
        TRY(s->is_filling ? save_rows(s) : ST_RETRY);
    }
    strbuf_reset(row);
    row_encode(s->type, values, row);
    TRY(row->failed ? ctx_nomem(s->d->cx, row->len) : ST_OK);
    TRY(row_map_enter(s->d->cx, &s->rows, strbuf_str(row), &entry, NULL));
    Counts *counts = (Counts *)(void *)entry->payload;
    *(s->takes_pairs ? &counts->pairs : &counts->copies) += weight;
    return ST_OK;
}

static Status take_region(Side *s, const DeltaRegion *region)
{
    const DeltaSink sink = {take_row, s};
    return s->is_filling ? delta_run_region(s->d, region, NULL, 0, s->type, &sink)
                         : delta_run_change(s->d, region, s->type, &sink);
}

static Status count_rows(Side *s)
{
    const DeltaLeaf *leaf = &s->d->query->shape->leaves[s->number];
    ASSERT(leaf->outer_join != NULL);
    TRY(row_type_of_columns(s->d->cx, &s->d->arena, &leaf->node->columns, &s->type));
    TRY(take_region(s, &leaf->input));
    s->takes_pairs = true;
    TRY(take_region(s, &leaf->matches));
    TRY(save_rows(s));
    return delta_note_change(s->d, s->number, &s->change);
}

static Status run(Delta *d, uint32_t leaf, bool is_filling)
{
    Side s = {.d = d, .number = leaf, .is_filling = is_filling};
    row_map_init(&s.rows, d->cx->budget, sizeof(Counts));
    bag_init(&s.change, d->cx->budget);
    const Status st = count_rows(&s);
    row_map_clear(&s.rows);
    row_map_clear(&s.change);
    return st;
}

Status unmatched_fill(Delta *d, uint32_t leaf)
{
    return run(d, leaf, true);
}

Status unmatched_advance(Delta *d, uint32_t leaf)
{
    return run(d, leaf, false);
}
