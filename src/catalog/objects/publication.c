/*
 * catalog/objects/publication.c: finds the publications of a table (see publication.h).
 */
#include "catalog/objects/publication.h"

#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/objects/user_trigger.h"
#include "types/array/array.h"

/* ---- replica identity ---- */

const CatIndex *cat_identity_index(const CatRelation *rel)
{
    for (const CatIndex *x = rel->indexes; x < rel->indexes + rel->n_indexes; x++) {
        const bool chosen = rel->replica_identity == IDENTITY_DEFAULT
                                ? x->primary
                                : rel->replica_identity == IDENTITY_INDEX && x->replica_identity;
        if (chosen && x->valid && x->immediate) {
            return x;
        }
    }
    return NULL;
}

bool cat_in_identity(const CatRelation *rel, int16_t attnum)
{
    const CatIndex *x = cat_identity_index(rel);
    for (unsigned k = 0; x != NULL && k < x->n_keys; k++) {
        if (x->columns[k].attnum == attnum) {
            return true;
        }
    }
    return rel->replica_identity == IDENTITY_FULL;
}

bool cat_is_filtered(const CatRelation *rel)
{
    for (uint32_t i = 0; rel->publishing != NULL && i < rel->publishing->n; i++) {
        if (rel->publishing->v[i].filter != NULL) {
            return true;
        }
    }
    return false;
}

Status catalog_may_publish(Ctx *cx, const CatRelation *rel, uint8_t action)
{
    const CatPublishing *p = rel->publishing;
    const bool update = action == PUBLISH_UPDATE;
    const char *verb = update ? "update" : "delete from";
    if (p == NULL) {
        return ST_OK;
    }
    if (((p->filter_beyond_identity | p->list_without_identity) & action) != 0) {
        (void)err_set(cx->err, ST_INVALID_COLUMN_REFERENCE, "cannot %s table \"%s\"", verb, rel->name);
        err_detail(cx->err, "%s",
                   (p->filter_beyond_identity & action) != 0
                       ? "Column used in the publication WHERE expression is not part of the replica identity."
                       : "Column list used by the publication does not cover the replica identity.");
        return ST_INVALID_COLUMN_REFERENCE;
    }
    if ((p->lacks_identity & action) == 0) {
        return ST_OK;
    }
    (void)err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                  "cannot %s table \"%s\" because it does not have a replica identity and publishes %s", verb,
                  rel->name, update ? "updates" : "deletes");
    err_hint(cx->err, "To enable %s the table, set REPLICA IDENTITY using ALTER TABLE.",
             update ? "updating" : "deleting from");
    return ST_OBJECT_NOT_IN_PREREQUISITE_STATE;
}

/* ---- rows ---- */

uint8_t publication_actions(const HeapValue *row)
{
    return (uint8_t)((row[pg_publication_pubinsert].u8 != 0 ? PUBLISH_INSERT : 0) |
                     (row[pg_publication_pubupdate].u8 != 0 ? PUBLISH_UPDATE : 0) |
                     (row[pg_publication_pubdelete].u8 != 0 ? PUBLISH_DELETE : 0) |
                     (row[pg_publication_pubtruncate].u8 != 0 ? PUBLISH_TRUNCATE : 0));
}

Status publication_columns(Ctx *cx, Arena *arena, const HeapValue *value, const int16_t **out_columns, uint16_t *out_n)
{
    ArrayView a = {0};
    StrView s;
    if (value->state != HEAP_NULL) {
        memcpy(&s, &value->view, sizeof s);
        array_view(&s, &a);
    }
    int16_t *columns = ARENA_ARRAY(arena, int16_t, a.n + 1U);
    if (columns == NULL) {
        return ctx_nomem(cx, a.n * sizeof *columns);
    }
    for (uint32_t i = 0; i < a.n; i++) {
        array_element(&a, i, &columns[i]);
    }
    *out_columns = columns;
    *out_n = (uint16_t)a.n;
    return ST_OK;
}

/* ---- loading ---- */

/* The table, or one of its partitioned ancestors. */
typedef struct Level {
    Oid table, schema;
    struct Level *above;
} Level;

typedef struct Loading {
    Ctx *cx;
    CatView *v;
    Arena *arena;
    const CatRelation *rel;
    Level own;
    CatPublishing *out;
} Loading;

/* Reads rows, and not the ancestors' relations, which may be in the middle of ATTACH PARTITION. */
static Status find_ancestors(Loading *l)
{
    bool is_partition = l->rel->is_partition;
    for (Level *at = &l->own; is_partition; at = at->above) {
        CatRow link, parent = {0};
        const HeapValue key[] = {cat_oid(at->table), cat_int4(1)};
        TRY(ctx_poll(l->cx));
        TRY(cat_find_one(l->cx, l->v, pg_inherits_relid_seqno_index, key, ARRAY_LEN(key), &link));
        if (link.values != NULL && link.values[pg_inherits_inhdetachpending].u8 == 0) {
            TRY(cat_find_one(l->cx, l->v, pg_class_oid_index, &link.values[pg_inherits_inhparent], 1, &parent));
        }
        if (parent.values == NULL) {
            break;
        }
        at->above = ARENA_NEW(l->cx->arena, Level);
        if (at->above == NULL) {
            return ctx_nomem(l->cx, sizeof *at);
        }
        *at->above = (Level){.table = cat_get_oid(&parent.values[pg_class_oid]),
                             .schema = cat_get_oid(&parent.values[pg_class_relnamespace])};
        is_partition = parent.values[pg_class_relispartition].u8 != 0;
    }
    return ST_OK;
}

static Status find_member(Loading *l, CatIndexNo index, Oid member, Oid publication, CatRow *out_row)
{
    const HeapValue key[] = {cat_oid(member), cat_oid(publication)};
    return cat_find_one(l->cx, l->v, index, key, ARRAY_LEN(key), out_row);
}

/* The table's own number for a column of `of`, which is the table or an ancestor; 0 if it has none. */
static Status own_attribute(Loading *l, Oid of, int16_t attnum, int16_t *out)
{
    CatRow row;
    const HeapValue key[] = {cat_oid(of), cat_int2(attnum)};
    *out = attnum;
    if (of == l->rel->oid) {
        return ST_OK;
    }
    *out = 0;
    TRY(cat_find_one(l->cx, l->v, pg_attribute_relid_attnum_index, key, ARRAY_LEN(key), &row));
    for (uint16_t i = 0; row.values != NULL && i < l->rel->n_columns; i++) {
        if (str_eq(str_from(l->rel->columns[i].name), cat_get_str(&row.values[pg_attribute_attname]))) {
            *out = l->rel->columns[i].attnum;
        }
    }
    return ST_OK;
}

static Status check_list(Loading *l, const CatPublished *p)
{
    const CatIndex *x = cat_identity_index(l->rel);
    unsigned covered = 0, needed = 0;
    for (int16_t attnum = 1; x != NULL && attnum <= l->rel->n_columns; attnum++) {
        needed += cat_in_identity(l->rel, attnum);
    }
    for (uint16_t i = 0; i < p->n_columns; i++) {
        int16_t own = 0;
        TRY(own_attribute(l, p->as, p->columns[i], &own));
        covered += cat_in_identity(l->rel, own);
    }
    if (l->rel->replica_identity == IDENTITY_FULL || covered < needed) {
        l->out->list_without_identity |= p->actions;
    }
    return ST_OK;
}

/* As in PostgreSQL, the entry depends on a column once for the list and once for the filter. */
static Status check_filter(Loading *l, const CatPublished *p, Oid entry)
{
    CatDependency *on = NULL;
    uint32_t n = 0;
    int8_t uses[HEAP_COLUMNS_MAX + 1] = {0};
    TRY(catalog_dependencies(l->cx, l->v, (CatAddress){cat_table_defs[CAT_pg_publication_rel].oid, entry, 0}, &on, &n));
    for (uint16_t i = 0; i < p->n_columns; i++) {
        uses[p->columns[i]] = -1;
    }
    for (uint32_t i = 0; i < n; i++) {
        const int32_t attnum = on[i].object.sub;
        int16_t own = 0;
        if (on[i].object.oid == p->as && attnum > 0 && attnum <= HEAP_COLUMNS_MAX && ++uses[attnum] > 0) {
            TRY(own_attribute(l, p->as, (int16_t)attnum, &own));
            l->out->filter_beyond_identity |= cat_in_identity(l->rel, own) ? 0 : p->actions;
        }
    }
    return ST_OK;
}

Status publication_column_vector(Ctx *cx, const int16_t *columns, unsigned n, HeapValue *out_value)
{
    return cat_vector(cx, OID_INT2, 0, columns, sizeof *columns, n, out_value);
}

static Status find_generated_mark(Ctx *cx, CatView *v, Oid publication, CatRow *out_row)
{
    const HeapValue key[] = {cat_oid(cat_table_defs[CAT_pg_publication].oid), cat_oid(publication)};
    CatRowSet rows;
    *out_row = (CatRow){0};
    TRY(cat_find(cx, v, pg_depend_depender_index, key, ARRAY_LEN(key), &rows));
    for (uint32_t i = 0; i < rows.n; i++) {
        if (cat_get_oid(&rows.rows[i].values[pg_depend_refobjid]) == cat_table_defs[CAT_pg_attrdef].oid) {
            *out_row = rows.rows[i];
        }
    }
    return ST_OK;
}

Status publication_has_generated(Ctx *cx, CatView *v, Oid publication, bool *out_has)
{
    CatRow mark;
    TRY(find_generated_mark(cx, v, publication, &mark));
    *out_has = mark.values != NULL;
    return ST_OK;
}

Status publication_set_generated(Ctx *cx, CatView *v, Oid publication, bool has)
{
    const HeapValue row[] = {[pg_depend_classid] = cat_oid(cat_table_defs[CAT_pg_publication].oid),
                             [pg_depend_objid] = cat_oid(publication),
                             [pg_depend_objsubid] = cat_int4(0),
                             [pg_depend_refclassid] = cat_oid(cat_table_defs[CAT_pg_class].oid),
                             [pg_depend_refobjid] = cat_oid(cat_table_defs[CAT_pg_attrdef].oid),
                             [pg_depend_refobjsubid] = cat_int4(0),
                             [pg_depend_deptype] = cat_char('n')};
    CatRow mark;
    TRY(find_generated_mark(cx, v, publication, &mark));
    if (has == (mark.values != NULL)) {
        return ST_OK;
    }
    return has ? cat_insert(cx, v, CAT_pg_depend, row) : cat_delete(cx, v, CAT_pg_depend, &mark);
}

/* A generated column is sent only if it is listed, so publish_generated_columns stands for a list of all stored columns. */
static Status list_stored_columns(Loading *l, CatPublished *p)
{
    const HeapValue key = cat_oid(p->as);
    CatRowSet rows;
    TRY(cat_find(l->cx, l->v, pg_attribute_relid_attnum_index, &key, 1, &rows));
    int16_t *columns = ARENA_ARRAY(l->arena, int16_t, rows.n + 1);
    if (columns == NULL) {
        return ctx_nomem(l->cx, rows.n * sizeof *columns);
    }
    for (const CatRow *row = rows.rows; row < rows.rows + rows.n; row++) {
        const int16_t attnum = (int16_t)row->values[pg_attribute_attnum].u16;
        if (attnum > 0 && row->values[pg_attribute_attisdropped].u8 == 0 &&
            row->values[pg_attribute_attgenerated].u8 != 'v') {
            columns[p->n_columns++] = attnum;
        }
    }
    p->columns = columns;
    return ST_OK;
}

/* `entry` is the row of pg_publication_rel for p->as. A schema that has the table overrides its filter. */
static Status load_entry(Loading *l, const HeapValue *entry, bool by_schema, CatPublished *p)
{
    TRY(publication_columns(l->cx, l->arena, &entry[pg_publication_rel_prattrs], &p->columns, &p->n_columns));
    TRY(cat_copy_text(l->cx, l->arena, &entry[pg_publication_rel_prqual], &p->filter));
    TRY(p->n_columns > 0 ? check_list(l, p) : ST_OK);
    TRY(p->filter != NULL ? check_filter(l, p, cat_get_oid(&entry[pg_publication_rel_oid])) : ST_OK);
    p->filter = by_schema ? NULL : p->filter;
    return ST_OK;
}

/* p->publication stays 0 if the publication does not have the table. */
static Status load_published(Loading *l, const HeapValue *row, CatPublished *p)
{
    const Oid publication = cat_get_oid(&row[pg_publication_oid]);
    const bool all = row[pg_publication_puballtables].u8 != 0;
    const HeapValue *entry = NULL;
    bool by_schema = false;
    uint16_t level = 0;
    *p = (CatPublished){
        .actions = publication_actions(row), .via_root = row[pg_publication_pubviaroot].u8 != 0, .as = l->rel->oid};
    for (const Level *at = &l->own; at != NULL; at = at->above, level++) {
        CatRow listed = {0}, schema = {0};
        if (!all) {
            TRY(find_member(l, pg_publication_rel_prrelid_prpubid_index, at->table, publication, &listed));
            TRY(find_member(l, pg_publication_namespace_pnnspid_pnpubid_index, at->schema, publication, &schema));
        }
        if (!all && listed.values == NULL && schema.values == NULL) {
            continue;
        }
        p->publication = publication;
        p->by_name |= listed.values != NULL;
        if (level == 0 || p->via_root) {
            p->as = at->table;
            p->level = level;
            entry = listed.values;
            by_schema = schema.values != NULL;
        }
    }
    if (p->publication == 0) {
        return ST_OK;
    }
    TRY(cat_copy_text(l->cx, l->arena, &row[pg_publication_pubname], &p->name));
    if (entry != NULL) {
        TRY(load_entry(l, entry, by_schema, p));
    }
    bool has_generated = false;
    TRY(publication_has_generated(l->cx, l->v, publication, &has_generated));
    return has_generated && p->n_columns == 0 ? list_stored_columns(l, p) : ST_OK;
}

static Status keep(Loading *l, const CatPublished *found, uint32_t n, CatRelation *rel)
{
    CatPublishing *kept = arena_copy(l->arena, l->out, sizeof *l->out);
    const CatPublished *v = arena_copy(l->arena, found, n * sizeof *found);
    if (kept == NULL || v == NULL) {
        return ctx_nomem(l->cx, n * sizeof *found);
    }
    const bool identified = rel->replica_identity == IDENTITY_FULL || cat_identity_index(rel) != NULL;
    for (uint32_t i = 0; i < n && !identified; i++) {
        kept->lacks_identity |= v[i].actions;
    }
    if (rel->partitioning != NULL) { /* its partitions answer for themselves */
        *kept = (CatPublishing){0};
    }
    kept->v = v;
    kept->n = n;
    rel->publishing = kept;
    return ST_OK;
}

Status publishing_load(Ctx *cx, CatView *v, Arena *arena, CatRelation *rel)
{
    CatRowSet all = {0};
    CatPublishing publishing = {0};
    Loading l = {cx, v, arena, rel, {rel->oid, rel->schema, NULL}, &publishing};
    uint32_t n = 0;
    TRY(cat_is_publishable(rel) ? cat_find(cx, v, pg_publication_oid_index, NULL, 0, &all) : ST_OK);
    if (all.n == 0) {
        return ST_OK;
    }
    CatPublished *found = ARENA_ARRAY(cx->arena, CatPublished, all.n);
    TRY(found != NULL ? find_ancestors(&l) : ctx_nomem(cx, all.n * sizeof *found));
    for (uint32_t i = 0; i < all.n; i++) {
        TRY(load_published(&l, all.rows[i].values, &found[n]));
        n += found[n].publication != 0;
    }
    return n > 0 ? keep(&l, found, n, rel) : ST_OK;
}
