/*
 * monitor/advice/surplus.c: indexes that nothing has used, and those that another index makes needless.
 */
#include "base/minmax.h"
#include "catalog/upgrade/earlier_keys.h"
#include "os/thread.h"
#include "monitor/advice/advice_int.h"
#include "session/stats/counts.h"

/* ---- which index replaces which ---- */

/* Dropping it would change what the table accepts, what is replicated or what CLUSTER does, or cannot be done alone. */
static bool must_stay(const CatIndex *x)
{
    return x->unique || x->exclusion != NULL || x->replica_identity || x->clustered || x->parent != 0;
}

static bool is_same_key(const CatIndex *a, const CatIndex *b, uint16_t k)
{
    const CatKeyColumn *x = &a->columns[k], *y = &b->columns[k];
    if (x->attnum != y->attnum || x->opclass != y->opclass || x->type.collation != y->type.collation ||
        x->desc != y->desc || x->nulls_first != y->nulls_first) {
        return false;
    }
    Error ignored;
    bool is_same = false;
    err_clear(&ignored); /* too deep a tree is not the same */
    return x->attnum != 0 ||
           (a->computed != NULL && b->computed != NULL &&
            expr_equal(a->computed->keys[k], b->computed->keys[k], &ignored, &is_same) == ST_OK && is_same);
}

static bool has_column(const CatIndex *x, uint16_t n_first, int16_t attnum)
{
    for (uint16_t k = 0; k < n_first; k++) {
        if (x->columns[k].attnum == attnum) {
            return true;
        }
    }
    return false;
}

/* Can `wide` serve every scan that `narrow` can? */
static bool covers(const CatIndex *wide, const CatIndex *narrow)
{
    const bool has_same_rows = wide->predicate == NULL || narrow->predicate == NULL
                                   ? wide->predicate == narrow->predicate
                                   : strcmp(wide->predicate, narrow->predicate) == 0;
    bool does = wide->valid && wide->stale_icu == 0 && !index_has_earlier_keys(wide) &&
                wide->method == narrow->method && has_same_rows &&
                (wide->sections == NULL ? wide->n_keys >= narrow->n_keys : wide->n_keys == narrow->n_keys);
    for (uint16_t k = 0; does && k < narrow->n_columns; k++) {
        does = k < narrow->n_keys ? is_same_key(wide, narrow, k)
                                  : has_column(wide, wide->n_columns, narrow->columns[k].attnum);
    }
    return does;
}

/* Of two that are alike, the one that must stay or else the older replaces the other. So there is no cycle. */
static bool replaces(const CatIndex *kept, const CatIndex *x)
{
    return kept != x && !must_stay(x) && covers(kept, x) && (!covers(x, kept) || must_stay(kept) || kept->oid < x->oid);
}

static bool is_replaced(const CatRelation *table, const CatIndex *x)
{
    for (uint16_t i = 0; i < table->n_indexes; i++) {
        if (replaces(&table->indexes[i], x)) {
            return true;
        }
    }
    return false;
}

/* One that replaces it and stays; NULL = none. */
static const CatIndex *replacement_of(const CatRelation *table, const CatIndex *x)
{
    for (const CatIndex *kept = table->indexes; kept < table->indexes + table->n_indexes; kept++) {
        if (replaces(kept, x) && !is_replaced(table, kept)) {
            return kept;
        }
    }
    return NULL;
}

/* Such an index is idle until a referenced row is deleted, and then spares a scan of the whole table. */
static bool serves_foreign_key(const CatRelation *table, const CatIndex *x)
{
    for (const CatConstraint *c = table->constraints; c < table->constraints + table->n_constraints; c++) {
        bool serves = c->type == 'f' && c->n_keys <= x->n_keys;
        for (uint16_t k = 0; serves && k < c->n_keys; k++) {
            serves = has_column(x, c->n_keys, c->keys[k]);
        }
        if (serves) {
            return true;
        }
    }
    return false;
}

/* ---- how much an index is used ---- */

/* Of an index and its parts on partitions. */
typedef struct Usage {
    uint64_t scans, bytes;
    uint64_t scans_of_replaced; /* standing or dropped; they would become its own */
} Usage;

/* *out_table is NULL if it has just been dropped. No lock is taken. */
static Status find_table(Session *s, Oid oid, CatRelation **out_table)
{
    *out_table = NULL;
    TRY(ctx_poll(&s->cx));
    const Status st = catalog_relation(&s->cx, &s->view, oid, out_table);
    return st == ST_UNDEFINED_TABLE ? ST_OK : st;
}

static Status add_bytes(Session *s, const CatRelation *table, const CatIndex *x, Usage *io_usage)
{
    CatRelation *locked = NULL;
    const Status st = catalog_open_oid_wait(&s->cx, &s->view, table->oid, LOCK_ACCESS_SHARE, LOCK_NOWAIT, &locked);
    if (st == ST_LOCK_NOT_AVAILABLE || st == ST_UNDEFINED_TABLE) {
        err_clear(&s->error);
        return ST_OK;
    }
    TRY(st);
    Status opened = ST_OK;
    for (uint16_t i = 0; i < locked->n_indexes && opened == ST_OK; i++) {
        StoreObject *tree = NULL;
        if (locked->indexes[i].oid == x->oid &&
            (opened = object_open(&s->cx, engine_store(s->engine), locked->indexes[i].ref.object, &tree)) == ST_OK) {
            io_usage->bytes += (uint64_t)object_page_count(tree) * PAGE_BYTES;
            object_close(tree);
        }
    }
    catalog_release(locked);
    return opened;
}

static Status add_usage(Session *s, const CatRelation *table, const CatIndex *x, bool with_bytes, Usage *io_usage)
{
    TRY(os_stack_ok(OS_STACK_RESERVE) ? ST_OK : err_set(&s->error, ST_STATEMENT_TOO_COMPLEX, NULL));
    const TableCounts counts = table_counts_of(s, x->oid);
    io_usage->scans += counts.n[RELATION_SCANS];
    io_usage->scans_of_replaced += counts.inherited_scans;
    for (const CatIndex *other = table->indexes; other < table->indexes + table->n_indexes; other++) {
        io_usage->scans_of_replaced += replaces(x, other) ? table_counts_of(s, other->oid).n[RELATION_SCANS] : 0;
    }
    if (table->partitioning == NULL) {
        return with_bytes ? add_bytes(s, table, x, io_usage) : ST_OK;
    }
    Status st = ST_OK;
    for (uint32_t i = 0; i < table->n_children && st == ST_OK; i++) {
        CatRelation *partition = NULL;
        st = find_table(s, table->children[i], &partition);
        for (uint16_t k = 0; partition != NULL && k < partition->n_indexes && st == ST_OK; k++) {
            const CatIndex *part = &partition->indexes[k];
            st = part->parent == x->oid ? add_usage(s, partition, part, with_bytes, io_usage) : ST_OK;
        }
        catalog_release(partition);
    }
    return st;
}

/* ---- rows ---- */

typedef struct Survey {
    const Advisor *a;
    int64_t since_us; /* of the database */
    StrBuf reason, command;
} Survey;

static const char *explain(Survey *survey, const CatIndex *x, const CatIndex *kept)
{
    StrBuf *reason = &survey->reason;
    if (kept == NULL) {
        strbuf_puts(reason, survey->a->s->engine->cluster != NULL
                                ? "No statement has used it on this node. Check the other nodes too."
                                : "No statement has used it.");
        return "unused";
    }
    const bool is_duplicate = kept->n_keys == x->n_keys;
    strbuf_puts(reason, is_duplicate ? "It has the same keys as " : "Its keys are the first of ");
    catalog_quote(str_from(kept->name), reason);
    strbuf_putc(reason, '.');
    return is_duplicate ? "duplicate" : "redundant";
}

static Status report(Survey *survey, const CatRelation *table, const CatIndex *x, const CatIndex *kept)
{
    Session *s = survey->a->s;
    const int64_t own_since_us = table_counts_of(s, x->oid).since_us;
    Usage usage = {0};
    TRY(add_usage(s, table, x, true, &usage));
    strbuf_reset(&survey->reason);
    strbuf_reset(&survey->command);
    const char *kind = explain(survey, x, kept);
    strbuf_puts(&survey->command, "DROP INDEX ");
    TRY(advice_put_name(survey->a, table->schema, x->name, &survey->command));
    if (survey->reason.failed || survey->command.failed) {
        return ctx_nomem(&s->cx, survey->command.len);
    }
    return advice_add(survey->a, &(Advice){.kind = kind,
                                           .table = table->oid,
                                           .index = x->oid,
                                           .reason = survey->reason.p,
                                           .command = survey->command.p,
                                           .index_bytes = usage.bytes > 0 ? &usage.bytes : NULL,
                                           .scans = &usage.scans,
                                           .since_us = MAX(own_since_us, survey->since_us)});
}

/* Other groups count their own scans of a distributed table, so here none of its indexes is known to be unused. */
static Status judge_index(Survey *survey, const CatRelation *table, const CatIndex *x)
{
    if (!x->valid || must_stay(x)) {
        return ST_OK;
    }
    const CatIndex *kept = replacement_of(table, x);
    if (kept != NULL) {
        return report(survey, table, x, kept);
    }
    if (table->placement != NULL || serves_foreign_key(table, x)) {
        return ST_OK;
    }
    Usage usage = {0};
    TRY(add_usage(survey->a->s, table, x, false, &usage));
    return usage.scans + usage.scans_of_replaced == 0 ? report(survey, table, x, NULL) : ST_OK;
}

static Status judge_table(void *arg, Ctx *cx, const CatRow *row)
{
    Survey *survey = arg;
    const Oid oid = cat_get_oid(&row->values[pg_class_oid]);
    const char kind = cat_plain_kind((char)row->values[pg_class_relkind].u8);
    CatRelation *table = NULL;
    (void)cx;
    if (oid < OID_FIRST_NORMAL || (kind != 'r' && kind != 'm') || row->values[pg_class_relpersistence].u8 == 't') {
        return ST_OK;
    }
    Status st = find_table(survey->a->s, oid, &table);
    for (uint16_t i = 0; table != NULL && i < table->n_indexes && st == ST_OK; i++) {
        st = judge_index(survey, table, &table->indexes[i]);
    }
    catalog_release(table);
    return st;
}

Status advise_on_surplus(const Advisor *a)
{
    Session *s = a->s;
    Survey survey = {.a = a, .since_us = database_counts_of(s->engine, s->view.database).since_us};
    strbuf_init(&survey.reason, &s->budget);
    strbuf_init(&survey.command, &s->budget);
    const Status st = cat_scan(&s->cx, &s->view, CAT_pg_class, judge_table, &survey);
    strbuf_done(&survey.reason);
    strbuf_done(&survey.command);
    return st;
}
