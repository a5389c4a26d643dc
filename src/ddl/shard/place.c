/*
 * ddl/shard/place.c: WITH (distributed_by = ..., shards = ...), WITH (reference) and debug_distribute (see place.h).
 */
#include "ddl/shard/place.h"

#include <stdlib.h>

#include "catalog/objects/foreign.h"
#include "catalog/shard/oid_tape.h"
#include "catalog/shard/rules.h"
#include "ddl/shard/new_database.h"
#include "distributed/events/events.h"
#include "session/feed/capture.h"

/* What the options say. ddl_set_options has checked their values. */
typedef struct Wish {
    Str key; /* p NULL: none */
    uint32_t n_shards;
    bool has_shards, has_reference, is_reference;
} Wish;

static Status read_wish(Ddl *d, const AstList *options, Wish *out)
{
    *out = (Wish){.n_shards = SHARDS_DEFAULT};
    for (uint32_t i = 0; i < options->count; i++) {
        const AstDefElem *e = AST_CAST(options->items[i], DefElem, DEF_ELEM);
        Str value = {0};
        if (e->name_space.p != NULL || !placement_is_option(e->name)) {
            continue;
        }
        TRY(ddl_option_text(d, e, &value));
        if (str_eq(e->name, STR_LIT(OPTION_DISTRIBUTED_BY))) {
            out->key = value;
        } else if (str_eq(e->name, STR_LIT(OPTION_SHARDS))) {
            out->n_shards = (uint32_t)strtol(value.p, NULL, 10);
            out->has_shards = true;
        } else {
            out->is_reference = strchr("tTyY1", value.p[0]) != NULL || str_eq_ascii_nocase(value, STR_LIT("on"));
            out->has_reference = true;
        }
    }
    if (out->is_reference && out->key.p != NULL) {
        return ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "a table cannot be both distributed and a reference table");
    }
    return out->has_shards && out->key.p == NULL
               ? ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "parameter \"shards\" requires \"distributed_by\"")
               : ST_OK;
}

Status ddl_distribution_key(Ddl *d, const CatRelation *rel, Str name, const CatColumn **out_key)
{
    const CatColumn *key = ddl_column(rel, name);
    if (key == NULL) {
        return ddl_fail(d, -1, ST_UNDEFINED_COLUMN, "column \"%.*s\" of relation \"%s\" does not exist", (int)name.len,
                        name.p, rel->name);
    }
    *out_key = key;
    return placement_check_key(d->cx, d->v, key);
}

/*
 * A publication of all tables, or of a schema, locks no table. So those who change one take this lock in one mode, and those who
 * distribute a table or change its schema in another. The two modes conflict only with each other.
 */
static Status lock_publishing(Ddl *d, bool changes_publication)
{
    const LockTag tag = lock_tag_object(d->v->database, CLASS_PUBLICATION, 0);
    return lock_acquire(d->cx, txn_lock_owner(d->v->txn), &tag, changes_publication ? LOCK_SHARE : LOCK_ROW_EXCLUSIVE,
                        LOCK_WAIT, -1);
}

static Status announce_shards(Ddl *d, Oid table)
{
    const CatRelation *rel = NULL;
    bool is_captured = false;
    TRY(ddl_again(d, table, &rel));
    TRY(capture_is_on(d->s, rel, &is_captured));
    return events_table_defined(d->s, is_captured);
}

Status ddl_place(Ddl *d, Oid table, const CatColumn *key, uint32_t n_shards)
{
    uint32_t colocation = 0;
    TRY(ddl_require_common_database(d));
    TRY(key != NULL ? lock_publishing(d, false) : ST_OK);
    TRY(key != NULL ? announce_shards(d, table) : ST_OK);
    TRY(key != NULL ? catalog_join_colocation(d->cx, d->v, key->value_type.oid, n_shards, &colocation) : ST_OK);
    return catalog_place_table(d->cx, d->v, table, colocation, key != NULL ? key->attnum : (int16_t)0);
}

static Status check_rules(Ddl *d, const CatRelation *rel)
{
    TRY(placement_check_table(d->cx, d->v, rel));
    return placement_check_foreign_keys(d->cx, d->v, rel);
}

/* ---- debug_distribute ---- */

static Status allows_key(Ddl *d, const CatRelation *rel, const CatColumn *key, bool *out_allows)
{
    const CatPlacement placement = {
        .key = key->attnum,
        .colocation = {.key_type = shard_key_family(key->value_type.oid), .n_shards = SHARDS_DEFAULT}};
    CatRelation placed = *rel;
    placed.placement = &placement;
    const Status st = check_rules(d, &placed);
    *out_allows = st == ST_OK;
    if (st == ST_FEATURE_NOT_SUPPORTED) {
        err_clear(d->cx->err);
        return ST_OK;
    }
    return st;
}

/* The columns of the primary key are tried first. */
static Status find_some_key(Ddl *d, const CatRelation *rel, const CatColumn **out_key)
{
    const CatIndex *primary = NULL;
    bool allows = false;
    for (unsigned i = 0; i < rel->n_indexes; i++) {
        primary = rel->indexes[i].primary ? &rel->indexes[i] : primary;
    }
    for (unsigned i = 0; !allows && i < (primary != NULL ? primary->n_keys : rel->n_columns); i++) {
        const CatColumn *column = &rel->columns[primary != NULL ? (unsigned)primary->columns[i].attnum - 1 : i];
        TRY(allows_key(d, rel, column, &allows));
        *out_key = allows ? column : NULL;
    }
    return ST_OK;
}

/* ---- statements ---- */

Status ddl_place_new_table(Ddl *d, Oid table, const CatRelation *partitioned, const AstList *options)
{
    const CatRelation *rel = NULL;
    const CatColumn *key = NULL;
    uint8_t is_eager = setting_i64(d->s->settings, SETTING_debug_distribute) != 0 && !catalog_view_is_placed(d->v);
    Wish wish;
    TRY(read_wish(d, options, &wish));
    TRY(tape_agree(d->cx, d->v, &is_eager, sizeof is_eager));
    TRY(ddl_again(d, table, &rel));
    if (cat_is_foreign(rel)) { /* It cannot be placed, so it cannot be a partition of a distributed table. */
        return partitioned != NULL ? placement_check_partition(d->cx, partitioned, rel) : ST_OK;
    }
    if (partitioned != NULL && cat_is_distributed(partitioned) && !wish.is_reference) {
        wish.key = wish.key.p != NULL ? wish.key : str_from(partitioned->columns[partitioned->placement->key - 1].name);
        wish.n_shards = wish.has_shards ? wish.n_shards : partitioned->placement->colocation.n_shards;
    }
    if (wish.key.p != NULL) {
        TRY(ddl_distribution_key(d, rel, wish.key, &key));
    } else if (is_eager && !wish.has_reference && partitioned == NULL) {
        TRY(find_some_key(d, rel, &key));
    }
    if (key != NULL || wish.is_reference) {
        TRY(ddl_place(d, table, key, wish.n_shards));
        TRY(ddl_again(d, table, &rel));
    }
    TRY(partitioned != NULL ? placement_check_partition(d->cx, partitioned, rel) : ST_OK);
    return check_rules(d, rel);
}

Status ddl_refuse_placement_options(Ddl *d, char kind, const AstList *options)
{
    for (uint32_t i = 0; i < options->count; i++) {
        const AstDefElem *e = AST_CAST(options->items[i], DefElem, DEF_ELEM);
        if (e->name_space.p != NULL || !placement_is_option(e->name)) {
            continue;
        }
        return kind == 'r' ? placement_refuse(d->cx,
                                              "Call rustdb_distribute(), rustdb_replicate_table() or "
                                              "rustdb_undistribute().",
                                              "ALTER TABLE cannot change parameter \"%s\"", e->name.p)
                           : placement_refuse(d->cx, "Use CREATE TABLE AS with this parameter.",
                                              "parameter \"%s\" is supported only for tables", e->name.p);
    }
    return ST_OK;
}

Status ddl_check_placement(Ddl *d, Oid table)
{
    const CatRelation *rel = NULL;
    TRY(ddl_again(d, table, &rel));
    return placement_check_table(d->cx, d->v, rel);
}

Status ddl_check_placed_schema(Ddl *d, const CatRelation *rel)
{
    if (!cat_is_distributed(rel)) {
        return ST_OK;
    }
    TRY(lock_publishing(d, false));
    return ddl_check_placement(d, rel->oid);
}

Status ddl_check_all_placements(Ddl *d)
{
    CatColocation *colocations = NULL;
    uint32_t n_colocations = 0;
    TRY(lock_publishing(d, true));
    TRY(catalog_colocations(d->cx, d->v, &colocations, &n_colocations));
    for (uint32_t i = 0; i < n_colocations; i++) {
        Oid *tables = NULL;
        uint32_t n = 0;
        TRY(catalog_colocated_tables(d->cx, d->v, colocations[i].id, &tables, &n));
        for (uint32_t k = 0; k < n; k++) {
            const Status st = ddl_check_placement(d, tables[k]);
            TRY(st == ST_UNDEFINED_TABLE ? ST_OK : st); /* dropped this moment; no error is recorded */
        }
    }
    return ST_OK;
}
