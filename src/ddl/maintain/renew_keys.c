/*
 * ddl/maintain/renew_keys.c: gives an index or a partition key the corrected results (catalog/upgrade/earlier_keys.h).
 */
#include "ddl/ddl.h"

#include "catalog/index_state.h"
#include "catalog/upgrade/earlier_keys.h"
#include "ddl/partition/hierarchy.h"

static Status check_partitions(Ddl *d, const CatRelation *table)
{
    if (table->placement != NULL) {
        return ddl_unsupported(d, -1, "renewing the partition key of a distributed table");
    }
    for (uint32_t i = 0; i < table->partitioning->n_partitions; i++) {
        const Partition *partition = &table->partitioning->partitions[i];
        const CatRelation *child = NULL;
        DdlTables below;
        TRY(ddl_open_oid(d, partition->oid, LOCK_ACCESS_EXCLUSIVE, &child));
        TRY(ddl_subtree(d, child, LOCK_ACCESS_EXCLUSIVE, &below));
        TRY(ddl_check_partition_rows(d, table, &partition->bound, &below));
    }
    return ddl_touch_subtree(d, table->oid);
}

/* The bounds were valid in the earlier order. The table is loaded again here, with the corrected one. */
static Status check_bounds(Ddl *d, Oid oid)
{
    const CatRelation *table = NULL;
    bool are_valid = true;
    TRY(ddl_again(d, oid, &table));
    const CatPartitioning *p = table->partitioning;
    for (uint32_t i = 0; p->strategy == PARTITION_RANGE && i < p->n_bounded; i++) {
        const Partition *part = &p->partitions[i];
        are_valid &= str_cmp(part->lower, part->upper) < 0 && (i == 0 || str_cmp(part[-1].upper, part->lower) <= 0);
    }
    for (uint32_t i = 1; i < p->n_listed; i++) {
        const PartitionListed *value = &p->listed[i];
        are_valid &= value[-1].partition == value->partition || !str_eq(value[-1].key, value->key);
    }
    if (are_valid) {
        return ST_OK;
    }
    const Status st =
        ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION,
                 "partitions of \"%s\" are empty or overlap under the collations of its key", table->name);
    err_hint(d->cx->err, "Create the table again with other bounds, and copy its rows.");
    return st;
}

static Status renew(Ddl *d, UncorrectedKeys keys)
{
    const CatRelation *table = NULL;
    const bool is_index = keys.relation != keys.table;
    TRY(ddl_open_oid(d, keys.table, LOCK_SHARE_UPDATE_EXCLUSIVE, &table));
    ASSERT(is_index || table->partitioning != NULL);
    const CatIndex *x = is_index ? catalog_index_of(table, keys.relation) : &table->partitioning->key;
    if (x == NULL) {
        return ST_OK;
    }
    if (!index_has_earlier_keys(x)) {
        return catalog_note_corrected_keys(d->cx, d->v, keys);
    }
    if (is_index && !x->valid) { /* Its build has failed, so it is left to REINDEX. */
        return ST_OK;
    }
    TRY(ddl_open_oid(d, keys.table, LOCK_ACCESS_EXCLUSIVE, &table));
    log_line(engine_log(d->s->engine), LOG_INFO, "upgrade: %s \"%s\"",
             is_index ? "rebuilding index" : "checking the partitions of", x->name);
    if (!is_index) {
        TRY(check_partitions(d, table));
        TRY(catalog_note_corrected_keys(d->cx, d->v, keys));
        return check_bounds(d, keys.table);
    }
    ddl_begin_progress(d, SYS_REINDEX, keys.table, keys.relation);
    TRY(catalog_reset_index(d->cx, d->v, keys.relation));
    return ddl_fill_index(d, keys.table, keys.relation);
}

Status ddl_renew_keys(Session *s, Oid table, Oid relation)
{
    Ddl d;
    char tag[TAG_BYTES];
    const Status st = ddl_begin(&d, s, STR_LIT(""), tag);
    return ddl_end(&d, st == ST_OK ? renew(&d, (UncorrectedKeys){table, relation}) : st);
}
