/*
 * sysinfo/publication.c: what a subscriber asks about publications before it copies their tables.
 */
#include "catalog/objects/publication.h"

#include "sysinfo/sysinfo_int.h"

/* *out_rel is NULL if the relation has been dropped. */
static Status open_if_there(SysRow *r, Oid oid, CatRelation **out_rel)
{
    *out_rel = NULL;
    const Status st = catalog_relation(r->cx, r->view, oid, out_rel);
    return st == ST_UNDEFINED_TABLE ? ST_OK : st;
}

SYS_FN(replica_identity_index)
{
    CatRelation *rel = NULL;
    TRY(open_if_there(r, sys_oid(r, 0), &rel));
    const CatIndex *index = rel != NULL ? cat_identity_index(rel) : NULL;
    r->value.oid = index != NULL ? index->oid : 0;
    catalog_release(rel);
    return r->value.oid != 0 ? ST_OK : sys_null(r);
}

typedef struct Listing {
    SysRow r;
    SrfState *state;
    Oid publication;
} Listing;

/* With publish_via_partition_root the highest published ancestors are listed, and otherwise the partitions. */
static const CatPublished *listed_as(const CatRelation *rel, Oid publication)
{
    for (uint32_t i = 0; rel->publishing != NULL && i < rel->publishing->n; i++) {
        const CatPublished *p = &rel->publishing->v[i];
        if (p->publication == publication) {
            return (p->via_root ? p->level == 0 : rel->partitioning == NULL) ? p : NULL;
        }
    }
    return NULL;
}

/* Without a list, version 15 has NULL for the columns, and version 18 those that are sent. */
static Status sent_columns(Listing *l, const CatRelation *rel, const CatPublished *p, HeapValue *out_columns)
{
    Ctx *cx = l->r.cx;
    int16_t *plain = ARENA_ARRAY(cx->arena, int16_t, rel->n_columns + 1U);
    unsigned n = 0;
    *out_columns = heap_null();
    if (plain == NULL) {
        return ctx_nomem(cx, rel->n_columns * sizeof *plain);
    }
    if (p->n_columns > 0) {
        return publication_column_vector(cx, p->columns, p->n_columns, out_columns);
    }
    for (const CatColumn *c = rel->columns; c < rel->columns + rel->n_columns; c++) {
        if (!c->dropped && c->generated == '\0') {
            plain[n++] = c->attnum;
        }
    }
    return l->r.fx->facts->postgres_version >= 18 ? publication_column_vector(cx, plain, n, out_columns) : ST_OK;
}

static Status add_row(Listing *l, const CatRelation *rel, const CatPublished *p)
{
    CatRow entry;
    HeapValue columns;
    TRY(sys_find2(&l->r, pg_publication_rel_prrelid_prpubid_index, cat_oid(rel->oid), cat_oid(l->publication), &entry));
    TRY(sent_columns(l, rel, p, &columns));
    const void *cells[] = {&rel->oid, columns.state != HEAP_NULL ? columns.bytes : NULL, NULL};
    if (entry.values != NULL) {
        const HeapValue *filter = &entry.values[pg_publication_rel_prqual];
        cells[2] = filter->state != HEAP_NULL && p->filter != NULL ? filter->bytes : NULL;
    }
    return srf_add(l->r.fx, l->state, cells);
}

static Status list_table(void *arg, Ctx *cx, const CatRow *row)
{
    Listing *l = arg;
    const Oid oid = cat_get_oid(&row->values[pg_class_oid]);
    CatRelation *rel = NULL;
    (void)cx;
    if (oid < OID_FIRST_NORMAL || cat_plain_kind((char)row->values[pg_class_relkind].u8) != 'r' ||
        row->values[pg_class_relpersistence].u8 != 'p') {
        return ST_OK;
    }
    TRY(open_if_there(&l->r, oid, &rel));
    const CatPublished *p = rel != NULL ? listed_as(rel, l->publication) : NULL;
    const Status st = p != NULL ? add_row(l, rel, p) : ST_OK;
    catalog_release(rel);
    return st;
}

static Status publication_tables(FnCtx *fx, SrfState *state, const void *const *values)
{
    Listing l = {.state = state};
    const Str name = strview_str(values[0]);
    const HeapValue key = cat_str(name);
    CatRow row = {0};
    TRY(sys_begin(fx, &l.r));
    TRY(name.len <= CAT_NAME_MAX ? cat_find_one(l.r.cx, l.r.view, pg_publication_pubname_index, &key, 1, &row) : ST_OK);
    if (row.values == NULL) {
        return err_set(l.r.cx->err, ST_UNDEFINED_OBJECT, "publication \"%.*s\" does not exist", (int)name.len, name.p);
    }
    l.publication = cat_get_oid(&row.values[pg_publication_oid]);
    return cat_scan(l.r.cx, l.r.view, CAT_pg_class, list_table, &l);
}

static const KernelDef kernels[] = {SYS("pg_get_replica_identity_index", replica_identity_index, FN_READS_CATALOG)};
static const SrfDef srfs[] = {{.fn = 6119, .rows = publication_tables, .flags = FN_READS_CATALOG}};
const SysList sys_publication_list = {
    .kernels = kernels, .n_kernels = ARRAY_LEN(kernels), .srfs = srfs, .n_srfs = ARRAY_LEN(srfs)};
