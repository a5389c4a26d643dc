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
    Oid *publications;
    uint32_t n_publications;
    bool has_pubid; /* The rows begin with their publication, as from version 16 on. */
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

/* Returns whether one of the publications sends the changes of a partition as those of a table above it. */
static bool is_sent_as_ancestor(const Listing *l, const CatRelation *rel)
{
    for (uint32_t i = 0; i < rel->publishing->n; i++) {
        const CatPublished *p = &rel->publishing->v[i];
        for (uint32_t k = 0; p->via_root && p->level > 0 && k < l->n_publications; k++) {
            if (l->publications[k] == p->publication) {
                return true;
            }
        }
    }
    return false;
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
    TRY(sys_find2(&l->r, pg_publication_rel_prrelid_prpubid_index, cat_oid(rel->oid), cat_oid(p->publication), &entry));
    TRY(sent_columns(l, rel, p, &columns));
    const void *cells[] = {&p->publication, &rel->oid, columns.state != HEAP_NULL ? columns.bytes : NULL, NULL};
    if (entry.values != NULL) {
        const HeapValue *filter = &entry.values[pg_publication_rel_prqual];
        cells[3] = filter->state != HEAP_NULL && p->filter != NULL ? filter->bytes : NULL;
    }
    return srf_add(l->r.fx, l->state, l->has_pubid ? cells : cells + 1);
}

static Status add_rows(Listing *l, const CatRelation *rel)
{
    if (rel == NULL || rel->publishing == NULL || is_sent_as_ancestor(l, rel)) {
        return ST_OK;
    }
    for (uint32_t i = 0; i < l->n_publications; i++) {
        const CatPublished *p = listed_as(rel, l->publications[i]);
        if (p != NULL) {
            TRY(add_row(l, rel, p));
        }
    }
    return ST_OK;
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
    const Status st = add_rows(l, rel);
    catalog_release(rel);
    return st;
}

static Status find_publication(SysRow *r, Str name, Oid *out_oid)
{
    const HeapValue key = cat_str(name);
    CatRow row = {0};
    TRY(name.len <= CAT_NAME_MAX ? cat_find_one(r->cx, r->view, pg_publication_pubname_index, &key, 1, &row) : ST_OK);
    if (row.values == NULL) {
        return err_set(r->cx->err, ST_UNDEFINED_OBJECT, "publication \"%.*s\" does not exist", (int)name.len, name.p);
    }
    *out_oid = cat_get_oid(&row.values[pg_publication_oid]);
    return ST_OK;
}

static Status tables_of_one(FnCtx *fx, SrfState *state, const void *const *values)
{
    Oid publication = 0;
    Listing l = {.state = state, .publications = &publication, .n_publications = 1};
    TRY(sys_begin(fx, &l.r));
    TRY(find_publication(&l.r, strview_str(values[0]), &publication));
    return cat_scan(l.r.cx, l.r.view, CAT_pg_class, list_table, &l);
}

static Status tables_of_several(FnCtx *fx, SrfState *state, const void *const *values)
{
    Listing l = {.state = state, .has_pubid = true};
    ArrayView names;
    TRY(sys_begin(fx, &l.r));
    array_view(values[0], &names);
    l.publications = ARENA_ARRAY(l.r.cx->arena, Oid, names.n + 1U);
    if (l.publications == NULL) {
        return ctx_nomem(l.r.cx, names.n * sizeof *l.publications);
    }
    for (uint32_t i = 0; i < names.n; i++) {
        StrView name;
        if (!array_is_null(&names, i)) {
            array_element(&names, i, &name);
            TRY(find_publication(&l.r, strview_str(&name), &l.publications[l.n_publications++]));
        }
    }
    return cat_scan(l.r.cx, l.r.view, CAT_pg_class, list_table, &l);
}

static const KernelDef kernels[] = {SYS("pg_get_replica_identity_index", replica_identity_index, FN_READS_CATALOG)};
static const SrfDef srfs[] = {{.fn = 6119, .rows = tables_of_one, .flags = FN_READS_CATALOG},
                              {.fn = 15881, .rows = tables_of_several, .flags = FN_READS_CATALOG}};
const SysList sys_publication_list = {
    .kernels = kernels, .n_kernels = ARRAY_LEN(kernels), .srfs = srfs, .n_srfs = ARRAY_LEN(srfs)};
