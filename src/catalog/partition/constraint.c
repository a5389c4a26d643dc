/*
 * catalog/partition/constraint.c: partition constraints as SQL, in the shape that PostgreSQL shows (partbounds.c).
 *
 * Statements do not evaluate this text: they route. It is for people, for the checks of ATTACH PARTITION and for the
 * constraint that DETACH CONCURRENTLY leaves. It is never NULL for a row, so it can be negated.
 */
#include "base/try.h"
#include "catalog/partition/partition.h"
#include "catalog/type_text.h"
#include "os/thread.h"

typedef struct Writing {
    Ctx *cx;
    CatView *v;
    const CatRelation *parent;
    const CatPartitioning *p;
    NameHooks hooks;
    SessionFacts facts;
    StrBuf *out;
} Writing;

static Status put_key(Writing *w, unsigned column)
{
    return catalog_index_key_text(w->cx, w->parent, &w->p->key, column, false, &w->facts, w->out);
}

/* The key compares under its own collation, which need not be its column's. */
static Status put_collation(Writing *w, unsigned column)
{
    const CatKeyColumn *k = &w->p->key.columns[column];
    const Oid own =
        k->attnum > 0 ? w->parent->columns[k->attnum - 1].collation : w->p->key.computed->keys[column]->type.collation;
    FnCtx fx = {.cx = w->cx, .arena = w->cx->arena, .facts = &w->facts};
    bool found;
    if (k->type.collation == own) {
        return ST_OK;
    }
    strbuf_puts(w->out, " COLLATE ");
    return w->hooks.reg_out(w->hooks.arg, &fx, OID_REGCOLLATION, k->type.collation, w->out, &found);
}

static Status put_value(Writing *w, unsigned column, const BoundValue *value)
{
    const ValueType *type = &w->p->key.columns[column].type;
    FnCtx fx = {.cx = w->cx, .arena = w->cx->arena, .facts = &w->facts};
    StrBuf text;
    strbuf_init(&text, w->cx->budget);
    const Status st = type_out(&fx, type, &value->value, &text);
    strbuf_putc(w->out, '\'');
    for (size_t i = 0; i < text.len; i++) {
        strbuf_append(w->out, text.p[i] == '\'' ? "''" : &text.p[i], text.p[i] == '\'' ? 2 : 1);
    }
    strbuf_puts(w->out, "'::");
    w->out->failed |= text.failed;
    strbuf_done(&text);
    TRY(st);
    TRY(catalog_format_exact_type(w->cx, w->v, type->oid, type->typmod, w->out));
    return put_collation(w, column);
}

static Status put_comparison(Writing *w, unsigned column, const char *op, const BoundValue *value)
{
    TRY(put_key(w, column));
    strbuf_printf(w->out, " %s ", op);
    return put_value(w, column, value);
}

static Status put_not_null(Writing *w)
{
    for (unsigned i = 0; i < w->p->key.n_keys; i++) {
        strbuf_puts(w->out, i > 0 ? " AND " : "");
        TRY(put_key(w, i));
        strbuf_puts(w->out, " IS NOT NULL");
    }
    return ST_OK;
}

/* ---- ranges ---- */

/* One side of a range from column `first` on: an OR with one arm for each column in which the row first differs. */
static Status put_side(Writing *w, const BoundValue *side, unsigned first, bool is_lower)
{
    const unsigned n = w->p->key.n_keys;
    if (side[first].kind != BOUND_VALUE) {
        const bool excludes_all = side[first].kind == (is_lower ? BOUND_MAXVALUE : BOUND_MINVALUE);
        strbuf_puts(w->out, excludes_all ? " AND false" : "");
        return ST_OK;
    }
    strbuf_puts(w->out, " AND (");
    for (unsigned last = first; last < n && side[last].kind == BOUND_VALUE; last++) {
        const bool inclusive = is_lower ? last + 1 == n || side[last + 1].kind == BOUND_MINVALUE
                                        : last + 1 < n && side[last + 1].kind == BOUND_MAXVALUE;
        strbuf_puts(w->out, last > first ? " OR " : "");
        for (unsigned i = first; i < last; i++) {
            TRY(put_comparison(w, i, "=", &side[i]));
            strbuf_puts(w->out, " AND ");
        }
        TRY(put_comparison(w, last, is_lower ? (inclusive ? ">=" : ">") : (inclusive ? "<=" : "<"), &side[last]));
    }
    strbuf_putc(w->out, ')');
    return ST_OK;
}

/* Each condition begins with " AND ". */
static Status put_edges(Writing *w, const PartitionBound *bound)
{
    const unsigned n = w->p->key.n_keys;
    const BoundValue *lower = bound->values, *upper = bound->values + n;
    unsigned first = 0;
    for (; first + 1 < n && lower[first].kind == BOUND_VALUE && upper[first].kind == BOUND_VALUE &&
           type_cmp(&w->p->key.columns[first].type, &lower[first].value, &upper[first].value) == 0;
         first++) {
        strbuf_puts(w->out, " AND ");
        TRY(put_comparison(w, first, "=", &lower[first]));
    }
    TRY(put_side(w, lower, first, true));
    return put_side(w, upper, first, false);
}

static Status put_range(Writing *w, const PartitionBound *bound)
{
    TRY(put_not_null(w));
    return put_edges(w, bound);
}

/* For keys that are known not to be NULL. */
static Status put_edges_alone(Writing *w, const PartitionBound *bound)
{
    const size_t first = w->out->len, conjunction = strlen(" AND ");
    TRY(put_edges(w, bound));
    if (w->out->len < first + conjunction) {
        strbuf_puts(w->out, "true");
    } else {
        memset(w->out->p + first, ' ', conjunction);
    }
    return ST_OK;
}

static Status put_other_ranges(Writing *w)
{
    strbuf_puts(w->out, "NOT (");
    TRY(put_not_null(w));
    for (uint32_t i = 0; i < w->p->n_bounded; i++) {
        strbuf_puts(w->out, i == 0 ? " AND ((" : ") OR (");
        TRY(put_edges_alone(w, &w->p->partitions[i].bound));
    }
    strbuf_puts(w->out, ")))");
    return ST_OK;
}

/* ---- lists ---- */

/* The key is one of the values of these partitions. */
static Status put_lists(Writing *w, const Partition *parts, uint32_t n)
{
    uint32_t n_values = 0, written = 0;
    bool has_null = false;
    for (uint32_t i = 0; i < n; i++) {
        for (uint32_t k = 0; k < parts[i].bound.n_values; k++) {
            has_null |= parts[i].bound.values[k].kind == BOUND_NULL;
            n_values += parts[i].bound.values[k].kind == BOUND_VALUE;
        }
    }
    const bool as_array = n_values > 1 && type_element(w->p->key.columns[0].type.oid) == 0;
    strbuf_puts(w->out, has_null ? "(" : "");
    TRY(put_key(w, 0));
    strbuf_puts(w->out, !has_null ? " IS NOT NULL AND (" : n_values > 0 ? " IS NULL OR " : " IS NULL");
    for (uint32_t i = 0; i < n; i++) {
        for (uint32_t k = 0; k < parts[i].bound.n_values; k++) {
            const BoundValue *value = &parts[i].bound.values[k];
            if (value->kind != BOUND_VALUE) {
                continue;
            }
            strbuf_puts(w->out, written == 0 ? "" : as_array ? ", " : " OR ");
            if (written++ == 0 || !as_array) {
                TRY(put_key(w, 0));
                strbuf_puts(w->out, as_array ? " = ANY (ARRAY[" : " = ");
            }
            TRY(put_value(w, 0, value));
        }
    }
    strbuf_puts(w->out, as_array ? "]))" : ")");
    return ST_OK;
}

static Status put_other_lists(Writing *w)
{
    strbuf_puts(w->out, "NOT (");
    TRY(put_lists(w, w->p->partitions, w->p->n_bounded));
    strbuf_putc(w->out, ')');
    return ST_OK;
}

/* ---- the whole ---- */

static Status put_hash(Writing *w, const PartitionBound *bound)
{
    strbuf_printf(w->out, "satisfies_hash_partition('%u'::oid, %u, %u", w->parent->oid, bound->modulus,
                  bound->remainder);
    for (unsigned i = 0; i < w->p->key.n_keys; i++) {
        strbuf_puts(w->out, ", ");
        TRY(put_key(w, i));
    }
    strbuf_putc(w->out, ')');
    return ST_OK;
}

static Status put_bound(Writing *w, const PartitionBound *bound)
{
    switch (bound->strategy) {
    case PARTITION_RANGE: return put_range(w, bound);
    case PARTITION_LIST: return put_lists(w, &(Partition){.bound = *bound}, 1);
    case PARTITION_HASH: return put_hash(w, bound);
    default: return w->p->strategy == PARTITION_RANGE ? put_other_ranges(w) : put_other_lists(w);
    }
}

Status partition_bound_condition(Ctx *cx, CatView *v, const CatRelation *parent, const PartitionBound *bound,
                                 StrBuf *out, bool *io_any)
{
    Writing w = {cx, v, parent, parent->partitioning, catalog_name_hooks(v), session_facts_default, out};
    if (bound->strategy == PARTITION_DEFAULT && w.p->n_bounded == 0) {
        return ST_OK;
    }
    w.facts.names = &w.hooks;
    strbuf_puts(out, *io_any ? " AND " : "");
    *io_any = true;
    TRY(put_bound(&w, bound));
    return out->failed ? ctx_nomem(cx, out->len) : ST_OK;
}

Status partition_condition(Ctx *cx, CatView *v, const CatRelation *table, StrBuf *out, bool *io_any)
{
    CatRelation *parent;
    if (!table->is_partition) {
        return ST_OK;
    }
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    TRY(catalog_relation(cx, v, table->parents[0], &parent));
    const CatPartitioning *p = parent->partitioning;
    const uint32_t number = p != NULL ? partition_number(p, table->oid) : PARTITION_NONE;
    Status st = partition_condition(cx, v, parent, out, io_any);
    if (st == ST_OK && number != PARTITION_NONE) { /* otherwise detached this moment */
        st = partition_bound_condition(cx, v, parent, &p->partitions[number].bound, out, io_any);
    }
    catalog_release(parent);
    return st;
}
