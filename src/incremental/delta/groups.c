/*
 * incremental/delta/groups.c: GROUP BY and DISTINCT over rows with weights (delta_int.h).
 *
 * The groups that a change touches are loaded from the store, updated in memory and written back. For each of them, the
 * old result row is removed and a new one is added. A group whose result is unknown by then is recomputed from the
 * tables.
 */
#include "incremental/delta/delta_int.h"

enum { ARENA_BYTES = 8192 };
/* A restricted query serves one pattern of NULL keys. Beyond so many, one pass over the whole input is cheaper. */
enum { RESTRICTED_QUERIES_MAX = 8 };

typedef enum AggregateState { GROUP_KNOWN, GROUP_UNKNOWN, GROUP_RECOMPUTING } AggregateState;

typedef struct Group {
    AggregateState state;
    uint64_t null_keys;
    int64_t expected_rows;
    Accumulator keys; /* its count is that of the group's rows */
    Accumulator aggregates[];
} Group;

typedef struct Grouping {
    Delta *d;
    uint32_t number;
    const DeltaLeaf *leaf;
    RowType input, key_type;
    RowRoom key_room, output;
    RowMap groups;  /* by their memcmp keys */
    RowMap *change; /* of the grouping's rows; NULL while it is filled */
    Arena keep, scratch;
    AccumulatorEnv env;
    StrBuf key, bytes;
} Grouping;

static Group *group_of(RowEntry *entry)
{
    return (Group *)(void *)entry->payload;
}

static AccumulatorDef def_of(const Grouping *g, uint32_t aggregate)
{
    return (AccumulatorDef){g->leaf->aggregates[aggregate], &g->input.v[g->leaf->n_keys + aggregate]};
}

static Status grouping_open(Delta *d, uint32_t number, Grouping *g)
{
    const DeltaLeaf *leaf = &d->query->shape->leaves[number];
    RowType output = {0};
    *g = (Grouping){.d = d, .number = number, .leaf = leaf, .env = {d->cx, &g->keep, &g->scratch}};
    row_map_init(&g->groups, d->cx->budget, sizeof(Group) + leaf->n_aggregates * sizeof(Accumulator));
    arena_init(&g->keep, d->cx->budget, ARENA_BYTES);
    arena_init(&g->scratch, d->cx->budget, ARENA_BYTES);
    strbuf_init(&g->key, d->cx->budget);
    strbuf_init(&g->bytes, d->cx->budget);
    TRY(row_type_of_exprs(d->cx, &d->arena, &leaf->input.outputs, &g->input));
    TRY(row_type_of_columns(d->cx, &d->arena, &leaf->node->columns, &output));
    ASSERT(output.n == g->input.n);
    g->key_type = (RowType){g->input.v, leaf->n_keys};
    TRY(row_room_init(d->cx, &d->arena, g->key_type, &g->key_room));
    return row_room_init(d->cx, &d->arena, output, &g->output);
}

static Status grouping_close(Grouping *g, Status st)
{
    row_map_clear(&g->groups);
    arena_done(&g->keep);
    arena_done(&g->scratch);
    strbuf_done(&g->key);
    strbuf_done(&g->bytes);
    return st;
}

/* ---- one group ---- */

/* Without GROUP BY there is one row even for no input. */
static bool has_row(const Grouping *g, const Group *group)
{
    return group->keys.count > 0 || (g->leaf->n_keys == 0 && g->leaf->node->kind == LOGICAL_AGGREGATE);
}

static Status decode_keys(Grouping *g, const Group *group)
{
    return row_decode((Str){group->keys.bytes, group->keys.len}, &g->key_room);
}

/* Into g->output, until the next call. */
static Status make_row(Grouping *g, const Group *group)
{
    arena_reset(&g->scratch);
    TRY(decode_keys(g, group));
    for (uint32_t i = 0; i < g->leaf->n_keys; i++) {
        TRY(row_room_set(g->d->cx, &g->scratch, &g->output, i, &g->input.v[i], g->key_room.values[i]));
    }
    for (uint32_t i = 0; i < g->leaf->n_aggregates; i++) {
        TRY(accumulator_result(&g->env, def_of(g, i), &group->aggregates[i], &g->output, g->leaf->n_keys + i));
    }
    return ST_OK;
}

static Status note_row(Grouping *g, const Group *group, int64_t weight)
{
    if (g->change == NULL || !has_row(g, group)) {
        return ST_OK;
    }
    TRY(make_row(g, group));
    strbuf_reset(&g->bytes);
    row_encode(g->output.type, g->output.values, &g->bytes);
    return g->bytes.failed ? ctx_nomem(g->d->cx, g->bytes.len)
                           : bag_add(g->d->cx, g->change, strbuf_str(&g->bytes), weight);
}

static Status decode_group(Grouping *g, Str state, Group *out)
{
    TRY(accumulator_load(&g->env, &state, &out->keys));
    for (uint32_t i = 0; i < g->leaf->n_aggregates; i++) {
        TRY(accumulator_load(&g->env, &state, &out->aggregates[i]));
    }
    return state.len == 0 ? ST_OK : ST_RETRY;
}

static Status load_group(Grouping *g, RowEntry *entry)
{
    const DeltaStore *store = g->d->query->store;
    Arena *arena = g->d->cx->arena;
    const ArenaMark mark = arena_mark(arena);
    Str state = {0};
    TRY(store->get(store->arg, g->number, entry->key, &state));
    TRY(state.p != NULL ? decode_group(g, state, group_of(entry)) : ST_OK);
    arena_rewind(arena, mark);
    return note_row(g, group_of(entry), -1);
}

static Status save_group(Grouping *g, RowEntry *entry)
{
    const DeltaStore *store = g->d->query->store;
    const Group *group = group_of(entry);
    TRY(ctx_poll(g->d->cx));
    TRY(note_row(g, group, 1));
    strbuf_reset(&g->bytes);
    accumulator_save(&group->keys, &g->bytes);
    for (uint32_t i = 0; i < g->leaf->n_aggregates; i++) {
        accumulator_save(&group->aggregates[i], &g->bytes);
    }
    TRY(g->bytes.failed ? ctx_nomem(g->d->cx, g->bytes.len) : ST_OK);
    return store->put(store->arg, g->number, entry->key, has_row(g, group) ? strbuf_str(&g->bytes) : (Str){0});
}

static Status save_groups(Grouping *g)
{
    for (RowEntry *entry = g->groups.first; entry != NULL; entry = entry->next) {
        TRY(save_group(g, entry));
    }
    row_map_clear(&g->groups);
    arena_reset(&g->keep);
    return ST_OK;
}

/* ---- rows of the input ---- */

static Status make_key(Grouping *g, RowValues values, uint64_t *out_null_keys)
{
    *out_null_keys = 0;
    strbuf_reset(&g->key);
    for (uint32_t i = 0; i < g->leaf->n_keys; i++) {
        strbuf_putc(&g->key, values[i] != NULL);
        if (values[i] != NULL) {
            type_key(&g->input.v[i], values[i], &g->key);
        } else {
            *out_null_keys |= UINT64_C(1) << i;
        }
    }
    return g->key.failed ? ctx_nomem(g->d->cx, g->key.len) : ST_OK;
}

static Status enter_group(Grouping *g, RowValues values, Group **out)
{
    RowEntry *entry = NULL;
    uint64_t null_keys = 0;
    bool is_new = false;
    TRY(make_key(g, values, &null_keys));
    TRY(row_map_enter(g->d->cx, &g->groups, strbuf_str(&g->key), &entry, &is_new));
    *out = group_of(entry);
    (*out)->null_keys = null_keys;
    return is_new ? load_group(g, entry) : ST_OK;
}

/* `is_whole`: the group gets all its rows, each once. */
static Status accumulate(Grouping *g, Group *group, RowValues values, int64_t weight, bool is_whole)
{
    arena_reset(&g->scratch);
    strbuf_reset(&g->bytes);
    row_encode(g->key_type, values, &g->bytes);
    TRY(g->bytes.failed ? ctx_nomem(g->d->cx, g->bytes.len) : ST_OK);
    TRY(accumulator_witness(&g->env, &group->keys, strbuf_str(&g->bytes), weight));
    for (uint32_t i = 0; i < g->leaf->n_aggregates; i++) {
        const void *value = values[g->leaf->n_keys + i];
        if (!is_whole && value != NULL && accumulator_is_inexact(def_of(g, i))) {
            group->state = GROUP_UNKNOWN;
        } else {
            TRY(accumulator_add(&g->env, def_of(g, i), &group->aggregates[i], value, weight));
        }
    }
    return ST_OK;
}

static size_t bytes_used(const Grouping *g)
{
    return g->groups.bytes + g->keep.total_bytes;
}

/* ---- filling ---- */

static Status take_filling(void *arg, RowValues values, int64_t weight)
{
    Grouping *g = arg;
    Group *group = NULL;
    TRY(bytes_used(g) > g->d->memory_bytes ? save_groups(g) : ST_OK);
    TRY(enter_group(g, values, &group));
    return accumulate(g, group, values, weight, true);
}

static Status fill(Grouping *g)
{
    Group *only = NULL;
    TRY(g->leaf->n_keys == 0 ? enter_group(g, g->key_room.values, &only) : ST_OK);
    TRY(delta_run_region(g->d, &g->leaf->input, NULL, 0, g->input, &(DeltaSink){take_filling, g}));
    return save_groups(g);
}

Status groups_fill(Delta *d, uint32_t leaf)
{
    Grouping g;
    const Status st = grouping_open(d, leaf, &g);
    return grouping_close(&g, st == ST_OK ? fill(&g) : st);
}

/* ---- filling as before a change: the present rows, minus the rows that it adds, plus those that it removes ---- */

typedef struct Earlier {
    Grouping *g;
    RowMap change; /* of the input */
} Earlier;

static Status encode_input(Grouping *g, RowValues values)
{
    strbuf_reset(&g->bytes);
    row_encode(g->input, values, &g->bytes);
    return g->bytes.failed ? ctx_nomem(g->d->cx, g->bytes.len) : ST_OK;
}

static Status take_difference(void *arg, RowValues values, int64_t weight)
{
    Earlier *e = arg;
    TRY(e->change.bytes <= e->g->d->memory_bytes ? encode_input(e->g, values) : ST_RETRY);
    return bag_add(e->g->d->cx, &e->change, strbuf_str(&e->g->bytes), weight);
}

/*
 * ST_RETRY if a group has keys that are equal but differ in their bytes, as 1.0 and 1.00 do. Which of them the group
 * showed depended on the order of the rows.
 */
static Status take_earlier(Grouping *g, RowValues values, int64_t weight)
{
    Group *group = NULL;
    TRY(bytes_used(g) > g->d->memory_bytes ? save_groups(g) : ST_OK);
    TRY(enter_group(g, values, &group));
    TRY(accumulate(g, group, values, weight, true));
    return group->keys.ties == group->keys.count ? ST_OK : ST_RETRY;
}

static Status take_present(void *arg, RowValues values, int64_t weight)
{
    Earlier *e = arg;
    TRY(encode_input(e->g, values));
    const RowEntry *added = row_map_find(&e->change, strbuf_str(&e->g->bytes));
    return added != NULL && bag_weight(added) > 0 ? bag_add(e->g->d->cx, &e->change, strbuf_str(&e->g->bytes), -weight)
                                                  : take_earlier(e->g, values, weight);
}

static Status fill_before(Earlier *e)
{
    Grouping *g = e->g;
    Group *only = NULL;
    RowRoom room = {0};
    for (uint32_t i = 0; i < g->leaf->n_aggregates; i++) {
        TRY(accumulator_is_inexact(def_of(g, i)) ? ST_RETRY : ST_OK);
    }
    TRY(g->leaf->n_keys == 0 ? enter_group(g, g->key_room.values, &only) : ST_OK);
    TRY(delta_run_change(g->d, &g->leaf->input, g->input, &(DeltaSink){take_difference, e}));
    TRY(delta_run_region(g->d, &g->leaf->input, NULL, 0, g->input, &(DeltaSink){take_present, e}));
    TRY(row_room_init(g->d->cx, &g->d->arena, g->input, &room));
    for (const RowEntry *entry = e->change.first; entry != NULL; entry = entry->next) {
        TRY(bag_weight(entry) < 0 ? row_decode(entry->key, &room) : ST_RETRY);
        TRY(take_earlier(g, room.values, -bag_weight(entry)));
    }
    return save_groups(g);
}

Status groups_fill_before(Delta *d, uint32_t leaf)
{
    Grouping g;
    Earlier earlier = {.g = &g};
    bag_init(&earlier.change, d->cx->budget);
    Status st = grouping_open(d, leaf, &g);
    st = grouping_close(&g, st == ST_OK ? fill_before(&earlier) : st);
    row_map_clear(&earlier.change);
    return st;
}

/* ---- recomputing ---- */

static Status take_recomputing(void *arg, RowValues values, int64_t weight)
{
    Grouping *g = arg;
    uint64_t null_keys = 0;
    TRY(make_key(g, values, &null_keys));
    RowEntry *entry = row_map_find(&g->groups, strbuf_str(&g->key));
    const bool is_wanted = entry != NULL && group_of(entry)->state == GROUP_RECOMPUTING;
    return is_wanted ? accumulate(g, group_of(entry), values, weight, true) : ST_OK;
}

/*
 * Recomputes the unknown groups from `first` on: all of them, or with `restricts` only those whose keys are NULL in the
 * same columns as the key of `first`.
 */
static Status recompute(Grouping *g, RowEntry *first, bool restricts)
{
    const uint64_t null_keys = group_of(first)->null_keys;
    row_spool_close(&g->d->inputs[INPUT_KEYS]);
    TRY(delta_input_open(g->d, INPUT_KEYS, g->key_type));
    for (RowEntry *entry = first; entry != NULL; entry = entry->next) {
        Group *group = group_of(entry);
        if (group->state == GROUP_UNKNOWN && (!restricts || group->null_keys == null_keys)) {
            TRY(decode_keys(g, group));
            TRY(restricts ? delta_input_add(g->d, INPUT_KEYS, &g->key_room, 1) : ST_OK);
            *group = (Group){.state = GROUP_RECOMPUTING, .expected_rows = group->keys.count};
            memset(group->aggregates, 0, g->leaf->n_aggregates * sizeof(Accumulator));
        }
    }
    TRY(delta_run_region(g->d, &g->leaf->input, restricts ? g->leaf : NULL, null_keys, g->input,
                         &(DeltaSink){take_recomputing, g}));
    for (RowEntry *entry = first; entry != NULL; entry = entry->next) {
        Group *group = group_of(entry);
        if (group->state == GROUP_RECOMPUTING) {
            TRY(group->keys.count == group->expected_rows ? ST_OK : ST_RETRY);
            group->state = GROUP_KNOWN;
        }
    }
    return ST_OK;
}

typedef struct Extreme {
    Grouping *g;
    uint32_t aggregate;
    Accumulator found;
} Extreme;

static Status take_extreme(void *arg, RowValues values, int64_t weight)
{
    Extreme *e = arg;
    return accumulator_add(&e->g->env, def_of(e->g, e->aggregate), &e->found, values[e->g->leaf->n_keys + e->aggregate],
                           weight);
}

/*
 * Without GROUP BY the group is the whole input, so an index should find a lost extreme. Rows that tie with it stay
 * uncounted, which only makes it seem lost earlier.
 */
static Status find_extreme(Grouping *g, uint32_t aggregate, Accumulator *io)
{
    const bool descending = g->leaf->aggregates[aggregate] == DELTA_MAX;
    const LogicalSort order = {g->leaf->input.outputs.v[g->leaf->n_keys + aggregate], descending, descending};
    Extreme extreme = {.g = g, .aggregate = aggregate};
    TRY(delta_run_first(g->d, &g->leaf->input, &order, g->input, &(DeltaSink){take_extreme, &extreme}));
    TRY(extreme.found.count == 1 ? ST_OK : ST_RETRY);
    extreme.found.count = io->count;
    *io = extreme.found;
    return ST_OK;
}

/* ---- a change ---- */

static Status take_change(void *arg, RowValues values, int64_t weight)
{
    Grouping *g = arg;
    Group *group = NULL;
    TRY(bytes_used(g) <= g->d->memory_bytes ? ST_OK : ST_RETRY);
    TRY(enter_group(g, values, &group));
    return accumulate(g, group, values, weight, false);
}

static Status settle(Grouping *g, Group *group)
{
    TRY(group->keys.count >= 0 ? ST_OK : ST_RETRY);
    if (group->keys.count == 0) {
        memset(group, 0, g->groups.payload_bytes);
        return ST_OK;
    }
    bool is_known = group->keys.ties > 0;
    for (uint32_t i = 0; i < g->leaf->n_aggregates; i++) {
        const bool is_extreme = g->leaf->aggregates[i] == DELTA_MIN || g->leaf->aggregates[i] == DELTA_MAX;
        if (!accumulator_settle(def_of(g, i), &group->aggregates[i])) {
            const bool is_sought = is_extreme && g->leaf->n_keys == 0 && group->state == GROUP_KNOWN;
            TRY(is_sought ? find_extreme(g, i, &group->aggregates[i]) : ST_OK);
            is_known &= is_sought;
        }
    }
    group->state = is_known ? group->state : GROUP_UNKNOWN;
    return ST_OK;
}

static Status advance(Grouping *g)
{
    unsigned n_queries = 0;
    const bool can_restrict = g->leaf->n_keys > 0 && delta_can_restrict(g->leaf);
    TRY(delta_run_change(g->d, &g->leaf->input, g->input, &(DeltaSink){take_change, g}));
    for (RowEntry *entry = g->groups.first; entry != NULL; entry = entry->next) {
        TRY(settle(g, group_of(entry)));
    }
    for (RowEntry *entry = g->groups.first; entry != NULL; entry = entry->next) {
        if (group_of(entry)->state == GROUP_UNKNOWN) {
            TRY(recompute(g, entry, can_restrict && n_queries++ < RESTRICTED_QUERIES_MAX));
        }
    }
    TRY(save_groups(g));
    return delta_note_change(g->d, g->number, g->change);
}

Status groups_advance(Delta *d, uint32_t leaf)
{
    Grouping g;
    RowMap change;
    bag_init(&change, d->cx->budget);
    Status st = grouping_open(d, leaf, &g);
    g.change = &change;
    st = grouping_close(&g, st == ST_OK ? advance(&g) : st);
    row_map_clear(&change);
    return st;
}

/* ---- all rows ---- */

static Status list_group(void *arg, Str state)
{
    Grouping *g = arg;
    arena_reset(&g->keep);
    Group *group = arena_alloc0(&g->keep, g->groups.payload_bytes);
    TRY(group != NULL ? decode_group(g, state, group) : ctx_nomem(g->d->cx, g->groups.payload_bytes));
    TRY(make_row(g, group));
    return delta_input_add(g->d, INPUT_PRESENT + g->number, &g->output, 1);
}

Status groups_list(Delta *d, uint32_t leaf)
{
    const DeltaStore *store = d->query->store;
    Grouping g;
    Status st = grouping_open(d, leaf, &g);
    st = st == ST_OK ? delta_input_open(d, INPUT_PRESENT + leaf, g.output.type) : st;
    return grouping_close(&g, st == ST_OK ? store->each(store->arg, leaf, list_group, &g) : st);
}
