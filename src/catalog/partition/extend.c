/*
 * catalog/partition/extend.c: the partitions of a table after one was attached, from those that it had before.
 *
 * Only the new partition is read from its row. The others are copied, so that no list keeps an older one in memory.
 */
#include "base/sort.h"
#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/partition/partition.h"

/* ---- copies ---- */

static bool copy_key(Arena *a, Str *io)
{
    return io->p == NULL || (io->p = arena_copy(a, io->p, io->len)) != NULL;
}

static bool copy_partition(Arena *a, const CatPartitioning *p, Partition *io)
{
    PartitionBound *b = &io->bound;
    bool ok = b->n_values == 0 || (b->values = arena_copy(a, b->values, b->n_values * sizeof *b->values)) != NULL;
    for (uint32_t i = 0; i < b->n_values && ok; i++) {
        const StrView text = b->values[i].value.str;
        if (b->values[i].kind == BOUND_VALUE && p->key.columns[i % p->key.n_keys].type.phys == P_STR) {
            ok = heap_str(a, strview_ptr(&text), text.len, &b->values[i].value.str);
        }
    }
    return ok && copy_key(a, &io->lower) && copy_key(a, &io->upper);
}

/* The number of a partition once a new one has the number `added`. */
static uint32_t renumbered(uint32_t partition, uint32_t added)
{
    return partition != PARTITION_NONE && partition >= added ? partition + 1 : partition;
}

/* ---- the values of lists ---- */

static int by_key(const void *left, const void *right, void *arg)
{
    (void)arg;
    return str_cmp(((const PartitionListed *)left)->key, ((const PartitionListed *)right)->key);
}

/* The new values are sorted behind the room for the old ones, and then merged with them from the front. */
static Status extend_listed(Ctx *cx, Arena *a, const CatPartitioning *before, uint32_t added, CatPartitioning *p)
{
    const PartitionBound *b = &p->partitions[added].bound;
    uint32_t n_new = 0;
    p->listed = ARENA_ARRAY(a, PartitionListed, (size_t)before->n_listed + b->n_values);
    if (p->listed == NULL) {
        return ctx_nomem(cx, before->n_listed * sizeof *p->listed);
    }
    PartitionListed *fresh = p->listed + before->n_listed;
    for (uint32_t i = 0; i < b->n_values; i++) {
        if (b->values[i].kind == BOUND_NULL) {
            p->takes_null = added;
        } else {
            fresh[n_new].partition = added;
            TRY(partition_key_of(cx, a, before, &b->values[i], 1, &fresh[n_new++].key));
        }
    }
    TRY(sort_array(cx, fresh, n_new, sizeof *fresh, by_key, NULL));
    for (uint32_t i = 0, k = 0; i < before->n_listed; i++) {
        PartitionListed old = {before->listed[i].key, renumbered(before->listed[i].partition, added)};
        for (; k < n_new && str_cmp(fresh[k].key, old.key) < 0; k++) {
            p->listed[i + k] = fresh[k];
        }
        TRY(copy_key(a, &old.key) ? ST_OK : ctx_nomem(cx, old.key.len));
        p->listed[i + k] = old;
    }
    p->n_listed = before->n_listed + n_new;
    return ST_OK;
}

/* ---- the whole ---- */

static uint32_t place_of(const CatPartitioning *before, const Partition *added)
{
    uint32_t low = 0, high = before->n_bounded;
    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        if (partition_order(&before->partitions[middle], added) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

Status partitions_extend(Ctx *cx, CatView *v, const CatPartitioning *before, Oid table, CatEntry *out)
{
    Arena *a = &out->arena;
    const uint32_t n = before->n_partitions + 1;
    CatPartitioning *p = ARENA_NEW(a, CatPartitioning);
    Partition *partitions = ARENA_ARRAY(a, Partition, n), new_one;
    Oid *children = ARENA_ARRAY(a, Oid, n);
    if (p == NULL || partitions == NULL || children == NULL) {
        return ctx_nomem(cx, n * sizeof *partitions);
    }
    TRY(partition_load(cx, v, a, before, table, &new_one));
    const bool is_default = new_one.bound.strategy == PARTITION_DEFAULT;
    const uint32_t added = place_of(before, &new_one);
    ASSERT(new_one.oid == table && !(is_default && before->fallback != PARTITION_NONE));
    for (uint32_t i = 0; i < n; i++) {
        partitions[i] = i == added ? new_one : before->partitions[i - (i > added)];
        children[i] = partitions[i].oid; /* H2 */
        TRY(i == added || copy_partition(a, before, &partitions[i]) ? ST_OK : ctx_nomem(cx, sizeof *partitions));
    }
    *p = (CatPartitioning){.strategy = before->strategy,
                           .partitions = partitions,
                           .n_partitions = n,
                           .n_bounded = before->n_bounded + !is_default,
                           .fallback = is_default ? added : renumbered(before->fallback, added),
                           .takes_null = renumbered(before->takes_null, added)};
    out->rel.partitioning = p;
    out->rel.children = children;
    out->rel.n_children = n;
    return p->strategy == PARTITION_LIST ? extend_listed(cx, a, before, added, p) : ST_OK;
}
