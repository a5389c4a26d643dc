/*
 * ddl/stored_records.c: see stored_records.h.
 *
 * A table gets new storage, as for ALTER COLUMN TYPE. After an UPDATE, older snapshots would still read the former fields, by their new places.
 */
#include "ddl/stored_records.h"

#include "ddl/routine/named.h"
#include "os/thread.h"

typedef struct Holders {
    Ddl *d;
    DdlSkipColumn *skip;
    void *arg;
    U64Map types; /* the changed one, and all that contain it */
    VEC(Oid) tables;
} Holders;

/* The relations stay locked, so nobody stores or reads a value until the transaction ends. */
static Status find_holders(Holders *h, Oid type)
{
    Ddl *d = h->d;
    CatDependency *by = NULL;
    uint32_t n = 0;
    uint64_t unused = 0;
    if (u64map_get(&h->types, type, &unused)) {
        return ST_OK;
    }
    TRY(os_stack_ok(OS_STACK_RESERVE) ? ctx_poll(d->cx) : err_set(d->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL));
    TRY(u64map_put(&h->types, type, 0) ? ddl_type_holders(d, type, &by, &n) : ctx_nomem(d->cx, sizeof unused));
    for (uint32_t i = 0; i < n; i++) {
        const CatAddress a = by[i].object;
        const CatRelation *rel = NULL;
        if (a.class_id == CLASS_TYPE) {
            TRY(find_holders(h, a.oid));
            continue;
        }
        TRY(ddl_again(d, a.oid, &rel));
        if (rel->kind == 'v' || rel->kind == 'i' || (cat_is_table(rel) && h->skip != NULL && h->skip(h->arg, a))) {
            continue;
        }
        TRY(ddl_open_oid(d, a.oid, cat_is_table(rel) ? LOCK_ACCESS_EXCLUSIVE : LOCK_SHARE, &rel));
        if (cat_is_table(rel) && !u64map_get(&h->types, rel->row_type, &unused)) {
            TRY(VEC_PUSH(&h->tables, rel->oid) ? ST_OK : ctx_nomem(d->cx, sizeof rel->oid));
        }
        TRY(find_holders(h, rel->row_type));
    }
    return ST_OK;
}

static void put_values(const Holders *h, const CatRelation *rel, StrBuf *out)
{
    for (const CatColumn *c = rel->columns; c < rel->columns + rel->n_columns; c++) {
        uint64_t unused = 0;
        if (!c->dropped) {
            strbuf_puts(out, out->len > 0 ? ", " : "");
            strbuf_puts(out, u64map_get(&h->types, c->type, &unused) ? "pg_catalog.rustdb_reshaped(" : "(");
            catalog_quote(str_from(c->name), out);
            strbuf_putc(out, ')');
        }
    }
}

static Status rewrite_table(const Holders *h, Oid table)
{
    Ddl *d = h->d;
    const CatRelation *rel = NULL;
    StrBuf values;
    TRY(catalog_touch_relation(d->cx, d->v, table)); /* Plans know the fields by their places. */
    TRY(ddl_again(d, table, &rel));
    if (rel->partitioning != NULL || !rel->populated) {
        return ST_OK;
    }
    if (rel->persistence == 't' && rel->schema != d->v->temp) {
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "cannot rewrite temporary tables of other sessions");
    }
    TRY(ddl_not_in_use(d, rel, "ALTER TABLE"));
    strbuf_init(&values, d->cx->budget);
    put_values(h, rel, &values);
    const Status st = values.failed ? ctx_nomem(d->cx, values.len) : ddl_rewrite_rows(d, rel, values.p, "");
    strbuf_done(&values);
    return st;
}

static Status rewrite_holders(Holders *h, Oid type)
{
    TRY(bodies_release_fields(h->d, type));
    TRY(find_holders(h, type));
    if (h->tables.n > 0) {
        session_types_changed(h->d->s);
    }
    for (size_t i = 0; i < h->tables.n; i++) {
        TRY(rewrite_table(h, h->tables.v[i]));
    }
    return ST_OK;
}

Status stored_records_rewrite(Ddl *d, const RecordReshape *change, DdlSkipColumn *skip, void *arg)
{
    Holders h = {d, skip, arg, .tables = {.budget = d->cx->budget}};
    const RecordReshape *outer = d->s->sys.reshape;
    u64map_init(&h.types, d->cx->budget);
    d->s->sys.reshape = change;
    const Status st = rewrite_holders(&h, change->type);
    d->s->sys.reshape = outer;
    u64map_done(&h.types);
    VEC_DONE(&h.tables);
    return st;
}
