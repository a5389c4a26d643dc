/*
 * catalog/shard/placement.c: the rows of rdb_placement and rdb_colocation (see placement.h).
 *
 * rdb_colocation.owners and with_strays are arrays of u32. pg_class.reloptions repeats a table's placement, for pg_dump; a
 * relation without options has none.
 */
#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/objects/routine.h"
#include "catalog/shard/oid_tape.h"
#include "catalog/shard/placement_int.h"
#include "catalog/shard/shard_use.h"
#include "catalog/shard/rules.h"
#include "txn/shared/birth.h"

enum { NO_COLOCATION = 0 }; /* of reference tables; its lock is held while a colocation is created */

/* ---- colocations ---- */

static Status damaged(Ctx *cx, uint32_t colocation)
{
    return err_set(cx->err, ST_CORRUPTED, "the shard map of colocation %u is damaged", colocation);
}

static bool collect_groups(Str ids, GroupList *out_groups)
{
    for (size_t at = 0; at + sizeof(GroupId) <= ids.len; at += sizeof(GroupId)) {
        const GroupId group = load_u32(ids.p + at);
        if (group == 0 || (out_groups->n == GROUPS_MAX && !group_list_has(out_groups, group))) {
            return false;
        }
        group_list_add(out_groups, group);
    }
    return ids.len % sizeof(GroupId) == 0;
}

static Status read_colocation(Ctx *cx, Arena *arena, const HeapValue *row, CatColocation *out)
{
    const Str owners = cat_get_str(&row[rdb_colocation_owners]);
    *out = (CatColocation){.id = row[rdb_colocation_id].u32,
                           .key_type = cat_get_oid(&row[rdb_colocation_key_type]),
                           .first_shard = row[rdb_colocation_first_shard].u32,
                           .n_shards = (uint32_t)(owners.len / sizeof(GroupId)),
                           .valid_from = {row[rdb_colocation_valid_from].u64}};
    if (out->n_shards == 0 || out->n_shards > SHARDS_MAX || !collect_groups(owners, &out->groups) ||
        !collect_groups(cat_get_str(&row[rdb_colocation_with_strays]), &out->with_strays)) {
        return damaged(cx, out->id);
    }
    out->owners = arena_copy(arena, owners.p, owners.len);
    return out->owners != NULL ? ST_OK : ctx_nomem(cx, owners.len);
}

static Status find_colocation(Ctx *cx, CatView *v, uint32_t id, CatRow *out_row)
{
    const HeapValue key = cat_int4((int32_t)id);
    return cat_find_one(cx, v, rdb_colocation_id_index, &key, 1, out_row);
}

Status catalog_owner_at_snapshot(Ctx *cx, CatView *v, uint32_t colocation, uint32_t number, GroupId *out_group)
{
    CatColocation c = {0};
    CatRow row;
    v->fresh++; /* so that the search takes no snapshot of its own */
    const Status st = find_colocation(cx, v, colocation, &row);
    v->fresh--;
    TRY(st == ST_OK && row.values != NULL ? read_colocation(cx, cx->arena, row.values, &c) : st);
    *out_group = c.owners != NULL && colocation_has_shard(&c, number) ? c.owners[number - c.first_shard] : 0;
    return ST_OK;
}

Status catalog_colocations(Ctx *cx, CatView *v, CatColocation **out_colocations, uint32_t *out_n)
{
    CatRowSet set;
    TRY(cat_find(cx, v, rdb_colocation_id_index, NULL, 0, &set));
    CatColocation *colocations = ARENA_ARRAY(cx->arena, CatColocation, set.n + 1U);
    if (colocations == NULL) {
        return ctx_nomem(cx, set.n * sizeof *colocations);
    }
    for (uint32_t i = 0; i < set.n; i++) {
        TRY(read_colocation(cx, cx->arena, set.rows[i].values, &colocations[i]));
    }
    *out_colocations = colocations;
    *out_n = set.n;
    return ST_OK;
}

Status catalog_colocated_tables(Ctx *cx, CatView *v, uint32_t colocation, Oid **out_tables, uint32_t *out_n)
{
    const HeapValue key = cat_int4((int32_t)colocation);
    CatRowSet set;
    TRY(cat_find(cx, v, rdb_placement_colocation_index, &key, 1, &set));
    Oid *tables = ARENA_ARRAY(cx->arena, Oid, set.n + 1U);
    if (tables == NULL) {
        return ctx_nomem(cx, set.n * sizeof *tables);
    }
    for (uint32_t i = 0; i < set.n; i++) {
        tables[i] = cat_get_oid(&set.rows[i].values[rdb_placement_relid]);
    }
    *out_tables = tables;
    *out_n = set.n;
    return ST_OK;
}

Status catalog_put_colocation(Ctx *cx, CatView *v, const CatColocation *c)
{
    const HeapValue values[] = {[rdb_colocation_id] = cat_int4((int32_t)c->id),
                                [rdb_colocation_key_type] = cat_oid(c->key_type),
                                [rdb_colocation_first_shard] = cat_int4((int32_t)c->first_shard),
                                [rdb_colocation_valid_from] = heap_i64((int64_t)c->valid_from.v),
                                [rdb_colocation_owners] =
                                    cat_str((Str){(const char *)c->owners, c->n_shards * sizeof(GroupId)}),
                                [rdb_colocation_with_strays] =
                                    cat_str((Str){(const char *)c->with_strays.v, c->with_strays.n * sizeof(GroupId)})};
    Oid *tables = NULL;
    uint32_t n = 0;
    CatRow row;
    ASSERT(c->id != NO_COLOCATION && c->n_shards >= 1 && c->n_shards <= SHARDS_MAX);
    TRY(catalog_colocated_tables(cx, v, c->id, &tables, &n));
    for (uint32_t i = 0; i < n; i++) {
        TRY(cat_changed_relation(cx, v, tables[i]));
    }
    TRY(find_colocation(cx, v, c->id, &row));
    return row.values != NULL ? cat_update(cx, v, CAT_rdb_colocation, &row, values)
                              : cat_insert(cx, v, CAT_rdb_colocation, values);
}

/* ---- locks ---- */

LockTag catalog_colocation_tag(const CatView *v, uint32_t colocation)
{
    return lock_tag_object(v->database, cat_table_defs[CAT_rdb_colocation].oid, colocation);
}

static Status lock_colocation(Ctx *cx, CatView *v, uint32_t colocation, LockMode mode, LockWait wait)
{
    const LockTag tag = catalog_colocation_tag(v, colocation);
    return lock_acquire(cx, txn_lock_owner(v->txn), &tag, mode, wait, -1);
}

Status catalog_lock_colocation(Ctx *cx, CatView *v, uint32_t colocation, bool is_exclusive)
{
    return lock_colocation(cx, v, colocation, is_exclusive ? LOCK_EXCLUSIVE : LOCK_SHARE, LOCK_WAIT);
}

/* With the colocation's lock held, strays are those of a move that was cut short. */
static Status refuse_strays(Ctx *cx, CatView *v, uint32_t colocation)
{
    CatRow row;
    TRY(find_colocation(cx, v, colocation, &row));
    if (row.values == NULL || cat_get_str(&row.values[rdb_colocation_with_strays]).len == 0) {
        return ST_OK;
    }
    const Status st = err_set(cx->err, ST_OBJECT_IN_USE, "a move of the table's shards has not been finished");
    err_hint(cx->err, "Call rustdb_cluster_wait() and try again.");
    return st;
}

Status placement_await_move(Ctx *cx, CatView *v, Oid relation)
{
    const HeapValue key = cat_oid(relation);
    CatRow row;
    TRY(cat_find_one(cx, v, rdb_placement_relid_index, &key, 1, &row));
    const uint32_t colocation = row.values != NULL ? row.values[rdb_placement_colocation].u32 : NO_COLOCATION;
    if (colocation == NO_COLOCATION) {
        return ST_OK;
    }
    TRY(catalog_lock_colocation(cx, v, colocation, false));
    return refuse_strays(cx, v, colocation);
}

/* ---- the colocation of a new table ---- */

/* *out_found has id 0 if there is none; then *out_next says how a new one is numbered. */
static Status match_colocation(Ctx *cx, CatView *v, Oid key_type, uint32_t n_shards, CatColocation *out_found,
                               CatColocation *out_next)
{
    CatColocation *all = NULL;
    uint32_t n = 0;
    TRY(catalog_colocations(cx, v, &all, &n));
    *out_found = (CatColocation){0};
    *out_next = (CatColocation){.id = 1, .key_type = key_type, .first_shard = 1, .n_shards = n_shards};
    for (uint32_t i = 0; i < n; i++) {
        *out_found = all[i].key_type == key_type && all[i].n_shards == n_shards ? all[i] : *out_found;
        out_next->id = all[i].id + 1;
        out_next->first_shard = all[i].first_shard + all[i].n_shards;
    }
    return ST_OK;
}

/* The shards go to home and the active groups in turn, by their numbers, so that small colocations do not all begin in home. */
static Status spread(Ctx *cx, CatView *v, const CatColocation *c, GroupId *out_owners)
{
    GroupList active = {.n = 1, .v = {GROUP_HOME}};
    CatGroup *groups = NULL;
    uint32_t n = 0;
    TRY(catalog_groups(cx, v, &groups, &n));
    for (uint32_t i = 0; i < n && active.n < GROUPS_MAX; i++) {
        if (groups[i].state == GROUP_ACTIVE) {
            group_list_add(&active, groups[i].id);
        }
    }
    for (uint32_t i = 0; i < c->n_shards; i++) {
        out_owners[i] = active.v[(c->first_shard - 1 + i) % active.n];
    }
    return ST_OK;
}

/* Each further round follows somebody's dropping or creating the colocation while this transaction waited. */
static Status lock_match(Ctx *cx, CatView *v, Oid key_type, uint32_t n_shards, CatColocation *out_found,
                         CatColocation *out_next)
{
    for (uint32_t locked = UINT32_MAX;; locked = out_found->id) {
        TRY(match_colocation(cx, v, key_type, n_shards, out_found, out_next));
        if (out_found->id == locked) {
            return ST_OK;
        }
        TRY(catalog_lock_colocation(cx, v, out_found->id, out_found->id == NO_COLOCATION));
    }
}

Status catalog_join_colocation(Ctx *cx, CatView *v, Oid key_type, uint32_t n_shards, uint32_t *out_colocation)
{
    CatColocation found = {0}, made = {.key_type = shard_key_family(key_type), .n_shards = n_shards};
    ASSERT(made.key_type != 0 && n_shards >= 1 && n_shards <= SHARDS_MAX);
    TRY(tape_replays(v) ? ST_OK : lock_match(cx, v, made.key_type, n_shards, &found, &made));
    TRY(tape_agree(cx, v, &found.id, sizeof found.id));
    if (found.id != NO_COLOCATION) {
        *out_colocation = found.id;
        return refuse_strays(cx, v, found.id);
    }
    GroupId *owners = ARENA_ARRAY(cx->arena, GroupId, n_shards);
    if (owners == NULL) {
        return ctx_nomem(cx, n_shards * sizeof *owners);
    }
    TRY(tape_replays(v) ? ST_OK : spread(cx, v, &made, owners));
    TRY(tape_agree(cx, v, &made.id, sizeof made.id));
    TRY(tape_agree(cx, v, &made.first_shard, sizeof made.first_shard));
    TRY(tape_agree(cx, v, owners, n_shards * sizeof *owners));
    if (made.id == NO_COLOCATION) {
        return tape_diverged(cx);
    }
    made.owners = owners;
    *out_colocation = made.id;
    return catalog_put_colocation(cx, v, &made);
}

/* Whoever else holds the colocation's lock may be adding a table. Then the row stays, for the next table of its kind. */
static Status drop_if_empty(Ctx *cx, CatView *v, uint32_t colocation)
{
    const HeapValue key = cat_int4((int32_t)colocation);
    CatRowSet tables = {0};
    uint8_t drops = false;
    TRY(tape_replays(v) ? ST_OK : cat_find_last(cx, v, rdb_placement_colocation_index, &key, 1, 1, &tables));
    if (!tape_replays(v) && tables.n == 0) {
        const Status st = lock_colocation(cx, v, colocation, LOCK_EXCLUSIVE, LOCK_TRY);
        TRY(st == ST_WOULD_BLOCK ? ST_OK : st);
        TRY(cat_find_last(cx, v, rdb_placement_colocation_index, &key, 1, 1, &tables));
        drops = st == ST_OK && tables.n == 0;
    }
    TRY(tape_agree(cx, v, &drops, sizeof drops));
    return drops ? delete_where(cx, v, rdb_colocation_id_index, &key, 1) : ST_OK;
}

/* ---- reloptions ---- */

bool placement_is_option(Str name)
{
    return str_eq(name, STR_LIT(OPTION_DISTRIBUTED_BY)) || str_eq(name, STR_LIT(OPTION_SHARDS)) ||
           str_eq(name, STR_LIT(OPTION_REFERENCE));
}

/* Replaces the options of the placement by these entries, "name=value". */
static Status show_options(Ctx *cx, CatView *v, Oid table, const char *const *entries, uint32_t n_entries)
{
    const HeapValue key = cat_oid(table);
    const char **old = NULL;
    uint32_t n_old = 0, n = 0;
    HeapValue options = heap_null();
    CatRow row;
    TRY(cat_find_one(cx, v, pg_class_oid_index, &key, 1, &row));
    if (row.values == NULL) {
        return err_set(cx->err, ST_UNDEFINED_TABLE, "relation with OID %u does not exist", table);
    }
    TRY(catalog_text_array(cx, &row.values[pg_class_reloptions], &old, &n_old));
    StrView *texts = ARENA_ARRAY(cx->arena, StrView, n_old + n_entries + 1U);
    if (texts == NULL) {
        return ctx_nomem(cx, n_old * sizeof *texts);
    }
    for (uint32_t i = 0; i < n_old + n_entries; i++) {
        const char *entry = i < n_old ? old[i] : entries[i - n_old];
        if (entry == NULL) {
            return ctx_nomem(cx, CAT_NAME_MAX);
        }
        if (i >= n_old || !placement_is_option((Str){entry, strcspn(entry, "=")})) {
            texts[n++] = strview_make(entry, (uint32_t)strlen(entry));
        }
    }
    TRY(n > 0 ? cat_vector(cx, OID_TEXT, 1, texts, sizeof *texts, n, &options) : ST_OK);
    return class_update(cx, v, table, pg_class_reloptions, options);
}

static Status show_key(Ctx *cx, CatView *v, Oid table, Str column, uint32_t n_shards)
{
    const char *const entries[] = {arena_printf(cx->arena, OPTION_DISTRIBUTED_BY "=%.*s", (int)column.len, column.p),
                                   arena_printf(cx->arena, OPTION_SHARDS "=%u", n_shards)};
    return show_options(cx, v, table, entries, ARRAY_LEN(entries));
}

Status placement_rename_column(Ctx *cx, CatView *v, const CatRelation *rel, int16_t attnum, Str name)
{
    return cat_is_distributed(rel) && rel->placement->key == attnum
               ? show_key(cx, v, rel->oid, name, rel->placement->colocation.n_shards)
               : ST_OK;
}

/* ---- tables ---- */

Status catalog_place_table(Ctx *cx, CatView *v, Oid table, uint32_t colocation, int16_t key)
{
    static const char *const reference[] = {OPTION_REFERENCE "=true"};
    const HeapValue values[] = {[rdb_placement_relid] = cat_oid(table),
                                [rdb_placement_colocation] = cat_int4((int32_t)colocation),
                                [rdb_placement_attnum] = cat_int2(colocation != NO_COLOCATION ? key : 0)};
    const HeapValue column_key[] = {cat_oid(table), cat_int2(key)};
    CatRow map, column;
    TRY(cat_insert(cx, v, CAT_rdb_placement, values));
    if (colocation == NO_COLOCATION) {
        return show_options(cx, v, table, reference, 1);
    }
    TRY(find_colocation(cx, v, colocation, &map));
    TRY(cat_find_one(cx, v, pg_attribute_relid_attnum_index, column_key, 2, &column));
    if (map.values == NULL || column.values == NULL) {
        return damaged(cx, colocation);
    }
    return show_key(cx, v, table, cat_get_str(&column.values[pg_attribute_attname]),
                    (uint32_t)(cat_get_str(&map.values[rdb_colocation_owners]).len / sizeof(GroupId)));
}

Status placement_forget(Ctx *cx, CatView *v, const CatRelation *rel)
{
    const HeapValue key = cat_oid(rel->oid);
    if (rel->placement == NULL) {
        return ST_OK;
    }
    TRY(delete_where(cx, v, rdb_placement_relid_index, &key, 1));
    return cat_is_distributed(rel) ? drop_if_empty(cx, v, rel->placement->colocation.id) : ST_OK;
}

Status catalog_unplace_table(Ctx *cx, CatView *v, const CatRelation *rel)
{
    TRY(placement_forget(cx, v, rel));
    return show_options(cx, v, rel->oid, NULL, 0);
}

/* The timestamp of the commit is not known yet. So the storage only gets a mark, and the row in rdb_placement tells the time. */
Status catalog_note_rows_moved(Ctx *cx, CatView *v, Oid table)
{
    StorageRow storage;
    TRY(storage_find(cx, v, v->database, table, &storage));
    return storage_replace(cx, v, &storage, &storage.storage, (Ts){1}, &storage.shape);
}

static Status find_conversion(Ctx *cx, CatView *v, Oid table, Tid placement_row, Ts *out_time)
{
    StorageRow storage;
    CatTable *placements = NULL;
    TRY(storage_find(cx, v, v->database, table, &storage));
    TRY(table_handles(cx, v->catalog, v->db, CAT_rdb_placement, &placements));
    return storage.valid_from.v != 0 ? txn_row_birth(cx, v->txn, placements->heap, placement_row, out_time) : ST_OK;
}

static Status has_placement_option(Ctx *cx, const HeapValue *class_row, bool *out_has)
{
    const char **entries = NULL;
    uint32_t n = 0;
    TRY(catalog_text_array(cx, &class_row[pg_class_reloptions], &entries, &n));
    *out_has = false;
    for (uint32_t i = 0; i < n; i++) {
        *out_has |= placement_is_option((Str){entries[i], strcspn(entries[i], "=")});
    }
    return ST_OK;
}

Status placement_load(Ctx *cx, CatView *v, Arena *arena, CatRelation *rel, const HeapValue *class_row)
{
    const HeapValue key = cat_oid(rel->oid);
    CatRow row = {0}, map;
    bool is_placed = false;
    TRY(rel->kind == 'r' ? has_placement_option(cx, class_row, &is_placed) : ST_OK);
    TRY(is_placed ? cat_find_one(cx, v, rdb_placement_relid_index, &key, 1, &row) : ST_OK);
    if (row.values == NULL) {
        return ST_OK;
    }
    const uint32_t colocation = row.values[rdb_placement_colocation].u32;
    CatPlacement *placement = ARENA_NEW(arena, CatPlacement);
    if (placement == NULL) {
        return ctx_nomem(cx, sizeof *placement);
    }
    placement->is_reference = colocation == NO_COLOCATION;
    placement->key = (int16_t)row.values[rdb_placement_attnum].u16;
    rel->placement = placement;
    if (!placement->is_reference) {
        TRY(find_colocation(cx, v, colocation, &map));
        if (map.values == NULL || placement->key < 1 || placement->key > rel->n_columns) {
            return damaged(cx, colocation);
        }
        TRY(read_colocation(cx, arena, map.values, &placement->colocation));
    }
    return find_conversion(cx, v, rel->oid, row.tid, &placement->converted_at);
}

Status catalog_has_placed_tables(Ctx *cx, CatView *v, bool *out_has)
{
    const ArenaMark mark = arena_mark(cx->arena);
    CatRowSet tables, maps;
    TRY(cat_find(cx, v, rdb_placement_relid_index, NULL, 0, &tables));
    TRY(cat_find(cx, v, rdb_colocation_id_index, NULL, 0, &maps));
    *out_has = tables.n + maps.n > 0;
    arena_rewind(cx->arena, mark);
    return ST_OK;
}
