/*
 * ddl/shard/convert.c: making an existing table a distributed, reference or home table.
 *
 * Key idea: first the catalogs of all members change and the rules are checked, then the rows go where they now belong. All of it
 * is one transaction under ACCESS EXCLUSIVE.
 *
 * Two tables with a foreign key between their distribution keys could not be converted one after the other, as the state between
 * breaks the rules. So such tables are converted together, and so is a tree of partitions.
 */
#include "catalog/define/filled.h"
#include "catalog/objects/rule.h"
#include "catalog/objects/projection.h"
#include "catalog/shard/rules.h"
#include "catalog/shard/whole.h"
#include "catalog/upgrade/features.h"
#include "ddl/shard/new_database.h"
#include "ddl/table/history.h"
#include "ddl/shard/place.h"
#include "ddl/shard/steps.h"
#include "distributed/move/rows.h"
#include "session/engine/table_counts.h"

typedef struct Converted {
    const CatRelation *table; /* as it was before */
    int16_t key;              /* that it gets, or has had; 0 for a reference table */
} Converted;

typedef struct Conversion {
    Ddl *d;
    const TableConversion *wish;
    VEC(Converted) tables; /* the one that was named comes first */
    U64Map listed;
} Conversion;

/* ---- the same in all members ---- */

static Status note_change(Ddl *d, const CatRelation *table, bool moves_rows)
{
    return capture_alter(d->s, table, moves_rows ? FEED_REWRITTEN | CAPTURE_SILENT : CAPTURE_ALWAYS);
}

static Status place(Ddl *d, const CatRelation *table, int16_t key, uint32_t n_shards)
{
    const bool moves_rows = ddl_replays(d) || definition_others(d->s) != NULL;
    TRY(note_change(d, table, moves_rows));
    TRY(moves_rows ? catalog_note_rows_moved(d->cx, d->v, table->oid) : ST_OK);
    return ddl_place(d, table->oid, key != 0 ? &table->columns[key - 1] : NULL, n_shards);
}

Status step_place(Ddl *d, const CatRelation *table, const uint32_t *args, uint32_t n_args)
{
    const uint32_t key = args[0], n_shards = args[1];
    (void)n_args;
    if (table->placement != NULL || key > table->n_columns || n_shards < 1 || n_shards > SHARDS_MAX) {
        return tape_diverged(d->cx);
    }
    TRY(key != 0 ? placement_check_key(d->cx, d->v, &table->columns[key - 1]) : ST_OK);
    return place(d, table, (int16_t)key, n_shards);
}

Status step_unplace(Ddl *d, const CatRelation *table, const uint32_t *args, uint32_t n_args)
{
    (void)args;
    (void)n_args;
    TRY(note_change(d, table, ddl_replays(d) || definition_others(d->s) != NULL));
    return catalog_unplace_table(d->cx, d->v, table);
}

Status step_empty(Ddl *d, const CatRelation *table, const uint32_t *args, uint32_t n_args)
{
    (void)args;
    (void)n_args;
    table_changes_emptied(d->s, table);
    return catalog_truncate(d->cx, d->v, table->oid);
}

/* ---- which tables ---- */

/* Nobody waits for a role that does not own the table. */
static Status open_owned(Ddl *d, Oid oid, const CatRelation **out_table)
{
    Status st = ddl_again(d, oid, out_table);
    st = st == ST_OK ? ddl_own_table(d, *out_table) : st;
    st = st == ST_OK ? ddl_open_oid(d, oid, LOCK_ACCESS_EXCLUSIVE, out_table) : st;
    if (st == ST_UNDEFINED_TABLE) {
        err_clear(d->cx->err);
        return ddl_fail(d, -1, st, "relation with OID %u does not exist", oid);
    }
    TRY(st);
    TRY(ddl_own_table(d, *out_table));
    return ddl_not_in_use(d, *out_table, "convert");
}

static Status add(Conversion *c, const CatRelation *table, int16_t key)
{
    const Converted converted = {table, key};
    return VEC_PUSH(&c->tables, converted) && u64map_put(&c->listed, table->oid, 0)
               ? ST_OK
               : ctx_nomem(c->d->cx, sizeof converted);
}

/* Is the table where those are that a conversion takes along? */
static bool goes_along(const Conversion *c, const CatRelation *table)
{
    return c->wish->to == PLACE_IN_SHARDS ? table->placement == NULL : cat_is_distributed(table);
}

static Status take_along(Conversion *c, Oid oid, int16_t key, const CatConstraint *because)
{
    Ddl *d = c->d;
    const CatRelation *table = NULL;
    uint64_t unused = 0;
    TRY(ddl_again(d, oid, &table));
    if (u64map_get(&c->listed, oid, &unused) || !goes_along(c, table)) {
        return ST_OK;
    }
    TRY(open_owned(d, oid, &table));
    if (!goes_along(c, table)) {
        return ST_OK;
    }
    if (c->wish->to == PLACE_IN_HOME) {
        session_notice(d->s, "NOTICE", ST_OK, NULL, "undistributing table \"%s\" too, because of foreign key \"%s\"",
                       table->name, because->name);
        return add(c, table, key);
    }
    TRY(placement_check_key(d->cx, d->v, &table->columns[key - 1]));
    session_notice(d->s, "NOTICE", ST_OK, NULL,
                   "distributing table \"%s\" by \"%s\" too, because of foreign key \"%s\"", table->name,
                   table->columns[key - 1].name, because->name);
    return add(c, table, key);
}

/* Follows the foreign keys of `child` that pair a column with the key of `from`, which is either of their tables. */
static Status follow_keys(Conversion *c, const CatRelation *child, Converted from)
{
    for (unsigned at = 0; at < child->n_constraints; at++) {
        const CatConstraint *k = &child->constraints[at];
        for (unsigned i = 0; k->type == 'f' && i < k->n_keys; i++) {
            if (child->oid == from.table->oid && k->keys[i] == from.key) {
                TRY(take_along(c, k->ref_table, k->ref_keys[i], k));
            } else if (k->ref_table == from.table->oid && k->ref_keys[i] == from.key) {
                TRY(take_along(c, child->oid, k->keys[i], k));
            }
        }
    }
    return ST_OK;
}

static Status add_relative(Conversion *c, Converted from, Oid oid)
{
    const CatRelation *table = NULL;
    const CatColumn *key = NULL;
    uint64_t unused = 0;
    if (u64map_get(&c->listed, oid, &unused)) {
        return ST_OK;
    }
    TRY(open_owned(c->d, oid, &table));
    TRY(ddl_distribution_key(c->d, table, str_from(from.table->columns[from.key - 1].name), &key));
    return add(c, table, key->attnum);
}

static Status add_partition_tree(Conversion *c, Converted from)
{
    TRY(from.table->is_partition ? add_relative(c, from, from.table->parents[0]) : ST_OK);
    for (uint32_t i = 0; from.table->partitioning != NULL && i < from.table->n_children; i++) {
        TRY(add_relative(c, from, from.table->children[i]));
    }
    return ST_OK;
}

static Status add_related(Conversion *c)
{
    for (size_t i = 0; i < c->tables.n; i++) {
        const Converted from = c->tables.v[i];
        TRY(add_partition_tree(c, from));
        TRY(follow_keys(c, from.table, from));
        for (unsigned r = 0; r < from.table->n_references; r++) {
            const CatRelation *child = NULL;
            TRY(ddl_again(c->d, from.table->references[r].table, &child));
            TRY(follow_keys(c, child, from));
        }
    }
    return ST_OK;
}

/* ---- rules ---- */

/* Looks through the views over the relation for an incremental materialized view. */
static Status refuse_projections(Ddl *d, const CatRelation *table, Oid relation, U64Map *io_seen)
{
    CatDependency *by = NULL;
    uint32_t n = 0;
    TRY(catalog_dependents(d->cx, d->v, (CatAddress){CLASS_RELATION, relation, 0}, &by, &n));
    for (uint32_t i = 0; i < n; i++) {
        const HeapValue key = cat_oid(by[i].object.oid);
        const CatRelation *view = NULL;
        CatProjection projection = {0};
        CatRow rule = {0};
        uint64_t unused = 0;
        if (by[i].object.class_id != CLASS_REWRITE || u64map_get(io_seen, by[i].object.oid, &unused)) {
            continue;
        }
        TRY(u64map_put(io_seen, by[i].object.oid, 0) ? ctx_poll(d->cx) : ctx_nomem(d->cx, sizeof unused));
        TRY(cat_find_one(d->cx, d->v, pg_rewrite_oid_index, &key, 1, &rule));
        if (rule.values == NULL || rule.values[pg_rewrite_ev_type].u8 != RULE_SELECT) {
            continue;
        }
        TRY(ddl_again(d, cat_get_oid(&rule.values[pg_rewrite_ev_class]), &view));
        TRY(view->kind == 'm' ? catalog_projection(d->cx, d->v, view->oid, &projection)
                              : refuse_projections(d, table, view->oid, io_seen));
        if (projection.view != 0) {
            return placement_refuse(d->cx, "Upgrade all nodes first.",
                                    "cannot distribute table \"%s\", which incremental materialized view \"%s\" reads",
                                    table->name, view->name);
        }
    }
    return ST_OK;
}

/* Nobody converts the other table of a foreign key meanwhile. It cannot be dropped without the lock on this one. */
static Status keep_related(Ddl *d, const CatRelation *table)
{
    const CatRelation *other = NULL;
    for (unsigned i = 0; i < table->n_constraints; i++) {
        const CatConstraint *k = &table->constraints[i];
        TRY(k->type == 'f' ? ddl_open_oid(d, k->ref_table, LOCK_ACCESS_SHARE, &other) : ST_OK);
    }
    for (unsigned i = 0; i < table->n_references; i++) {
        TRY(ddl_open_oid(d, table->references[i].table, LOCK_ACCESS_SHARE, &other));
    }
    return ST_OK;
}

static Status check_rules(Ddl *d, Oid oid)
{
    const CatRelation *table = NULL;
    U64Map seen;
    TRY(ddl_again(d, oid, &table));
    TRY(keep_related(d, table));
    TRY(placement_check_table(d->cx, d->v, table));
    const CatRelation *parent = NULL;
    TRY(table->is_partition ? ddl_again(d, table->parents[0], &parent) : ST_OK);
    TRY(parent != NULL ? placement_check_partition(d->cx, parent, table) : ST_OK);
    TRY(placement_check_foreign_keys(d->cx, d->v, table));
    TRY(placement_check_referrers(d->cx, d->v, table));
    u64map_init(&seen, d->cx->budget);
    const bool is_gathered = feature_is_active(d->v->catalog, FEATURE_GATHERED_CHANGES);
    const Status st = cat_is_distributed(table) && !is_gathered ? refuse_projections(d, table, oid, &seen) : ST_OK;
    u64map_done(&seen);
    return st;
}

/* ---- rows ---- */

static Status spread_rows(Ddl *d, Oid oid, const GroupList *others)
{
    const CatRelation *table = NULL;
    uint64_t n = 0;
    TRY(ddl_again(d, oid, &table));
    TRY(cat_is_reference(table) ? rows_copy(d->s, &(RowSet){.table = oid}, GROUP_HOME, others, &n)
                                : rows_spread(d->s, oid, table->placement->key, &table->placement->colocation, &n));
    OidTape *tape = d->v->oid_tape;
    d->v->oid_tape = NULL; /* statistics are no part of a definition */
    const Status st = n > 0 ? maintain_analyze(d, table) : ST_OK;
    d->v->oid_tape = tape;
    return st;
}

/* Home rewrites the table. An older snapshot would miss the rows that come, so it is refused. */
static Status gather_rows(Ddl *d, const CatRelation *was, const GroupList *others)
{
    const GroupList home = {.n = 1, .v = {GROUP_HOME}};
    const RowSet all = {.table = was->oid};
    const CatRelation *table = NULL;
    for (uint32_t i = 0; i < others->n; i++) {
        TRY(cat_is_reference(was) ? rows_delete(d->s, &all, others->v[i], NULL)
                                  : rows_copy(d->s, &all, others->v[i], &home, NULL));
    }
    if (cat_is_reference(was)) {
        return ST_OK;
    }
    TRY(ddl_again(d, was->oid, &table));
    TRY(ddl_rewrite_rows(d, table, "*"));
    TRY(catalog_note_filled(d->cx, d->v, was->oid));
    return ddl_send_step(d, STEP_EMPTY, table, NULL, 0);
}

/* ---- the whole ---- */

static Status change_catalogs(const Conversion *c, Converted t)
{
    Ddl *d = c->d;
    const uint32_t n_shards = c->wish->to == PLACE_IN_SHARDS ? (uint32_t)c->wish->n_shards : 1;
    const uint32_t args[] = {(uint32_t)t.key, n_shards};
    if (c->wish->to == PLACE_IN_HOME) {
        TRY(step_unplace(d, t.table, NULL, 0));
        return ddl_send_step(d, STEP_UNPLACE, t.table, NULL, 0);
    }
    TRY(place(d, t.table, t.key, n_shards));
    return ddl_send_step(d, STEP_PLACE, t.table, args, ARRAY_LEN(args));
}

static bool is_as_wished(const TableConversion *wish, const CatRelation *table, int16_t key)
{
    switch (wish->to) {
    case PLACE_IN_HOME: return table->placement == NULL;
    case PLACE_EVERYWHERE: return cat_is_reference(table);
    case PLACE_IN_SHARDS:
        return cat_is_distributed(table) && table->placement->key == key &&
               table->placement->colocation.n_shards == (uint32_t)wish->n_shards;
    }
    UNREACHABLE();
}

/* Lists nothing if there is nothing to do. */
static Status list_tables(Conversion *c)
{
    Ddl *d = c->d;
    const TableConversion *wish = c->wish;
    const CatRelation *table = NULL;
    const CatColumn *column = NULL;
    if (wish->to == PLACE_IN_SHARDS && (wish->n_shards < 1 || wish->n_shards > SHARDS_MAX)) {
        return ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "the number of shards must be between 1 and %d", SHARDS_MAX);
    }
    TRY(open_owned(d, wish->table, &table));
    TRY(wish->to == PLACE_IN_SHARDS ? ddl_distribution_key(d, table, wish->key, &column) : ST_OK);
    const int16_t key = column != NULL ? column->attnum : table->placement != NULL ? table->placement->key : (int16_t)0;
    if (is_as_wished(wish, table, key)) {
        session_notice(d->s, "NOTICE", ST_OK, NULL, "table \"%s\" is placed so already, skipping", table->name);
        return ST_OK;
    }
    if (wish->to != PLACE_IN_HOME && table->placement != NULL) {
        return placement_refuse(d->cx, "Call rustdb_undistribute() first, in the same transaction if you like.",
                                "\"%s\" is a %s already", table->name, placement_kind_name(table));
    }
    if (table->is_partition) {
        return placement_refuse(d->cx, "Convert its partitioned table.",
                                "partition \"%s\" must be distributed as its table is", table->name);
    }
    TRY(add(c, table, key));
    return key != 0 ? add_related(c) : ST_OK;
}

static Status convert(Conversion *c)
{
    Ddl *d = c->d;
    const GroupList *others = definition_others(d->s);
    TRY(list_tables(c));
    for (size_t i = 0; i < c->tables.n; i++) {
        TRY(change_catalogs(c, c->tables.v[i]));
    }
    for (size_t i = 0; i < c->tables.n; i++) {
        TRY(check_rules(d, c->tables.v[i].table->oid));
    }
    for (size_t i = 0; i < c->tables.n; i++) {
        const CatRelation *was = c->tables.v[i].table;
        const char *name = NULL;
        TRY(others == NULL || was->partitioning != NULL ? ST_OK
            : c->wish->to == PLACE_IN_HOME              ? gather_rows(d, was, others)
                                                        : spread_rows(d, was->oid, others));
        TRY(ddl_full_name(d, was, &name));
        TRY(d->s->sys.audit(d->s->sys.arg, AUDIT_ADMIN, str_from(name)));
    }
    return ST_OK;
}

Status ddl_convert_table(Session *s, const TableConversion *conversion)
{
    Ddl d;
    char tag[TAG_BYTES];
    Conversion c = {.d = &d, .wish = conversion, .tables = {.budget = &s->budget}};
    u64map_init(&c.listed, &s->budget);
    Status st = ddl_begin(&d, s, (Str){0}, tag);
    if (st == ST_OK && conversion->to != PLACE_IN_HOME) {
        st = ddl_require_common_database(&d);
    }
    st = st == ST_OK ? convert(&c) : st;
    VEC_DONE(&c.tables);
    u64map_done(&c.listed);
    return ddl_end(&d, st);
}
