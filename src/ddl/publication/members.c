/*
 * ddl/publication/members.c: the tables and schemas of a publication.
 *
 * Each is a row of pg_publication_rel or pg_publication_namespace, which goes with the publication and with its member.
 */
#include "catalog/objects/publication.h"
#include "catalog/objects/routine.h"
#include "catalog/shard/oid_tape.h"
#include "catalog/objects/user_trigger.h"
#include "ddl/partition/hierarchy.h"
#include "ddl/publication/publication.h"

const ObjectClass PUBLISHED_TABLE_CLASS = {.class_id = CLASS_PUBLISHED_TABLE,
                                           .table = CAT_pg_publication_rel,
                                           .by_oid = pg_publication_rel_oid_index,
                                           .invalidate = publication_invalidate};
const ObjectClass PUBLISHED_SCHEMA_CLASS = {.class_id = CLASS_PUBLISHED_SCHEMA,
                                            .table = CAT_pg_publication_namespace,
                                            .by_oid = pg_publication_namespace_oid_index,
                                            .invalidate = publication_invalidate};

typedef struct NamedTable {
    const CatRelation *rel;
    const AstPublicationTable *said; /* of a child of an inheritance parent: what was said of the parent */
} NamedTable;

/* One statement's work on one publication. */
typedef struct Change {
    Ddl *d;
    Oid publication;
    const char *name;
    bool via_root;
    VEC(NamedTable) tables;
    VEC(Oid) schemas;
    U64Map places; /* OID of a table or schema that the statement names -> its place */
} Change;

/* ---- what the statement names ---- */

static Status note_table(Change *c, const CatRelation *rel, const AstPublicationTable *said)
{
    uint64_t at = 0;
    if (!u64map_get(&c->places, rel->oid, &at)) {
        return u64map_put(&c->places, rel->oid, c->tables.n) && VEC_PUSH(&c->tables, ((NamedTable){rel, said}))
                   ? ST_OK
                   : ctx_nomem(c->d->cx, sizeof(NamedTable));
    }
    const AstPublicationTable *first = c->tables.v[at].said;
    const bool filters = said->where != NULL || first->where != NULL;
    return filters || said->columns.count > 0 || first->columns.count > 0
               ? ddl_fail(c->d, -1, ST_DUPLICATE_OBJECT, "conflicting or redundant %s for table \"%s\"",
                          filters ? "WHERE clauses" : "column lists", rel->name)
               : ST_OK;
}

/* Partitions are not listed: they are found through their ancestors. */
static Status open_table(Change *c, const AstPublicationTable *said)
{
    const CatRelation *rel = NULL;
    DdlTables tree = {&rel, 1};
    TRY(ddl_open_owned(c->d, said->relation, LOCK_SHARE_UPDATE_EXCLUSIVE, &rel));
    if (said->relation->inherit && rel->partitioning == NULL && rel->n_children > 0) {
        TRY(ddl_subtree(c->d, rel, LOCK_SHARE_UPDATE_EXCLUSIVE, &tree));
    }
    for (uint32_t i = 0; i < tree.n; i++) {
        TRY(note_table(c, tree.v[i], said));
    }
    return ST_OK;
}

static Status current_schema(Ddl *d, Str *out_name)
{
    for (unsigned i = 0; i < d->v->n_path; i++) {
        if (d->v->path[i] != OID_PG_CATALOG && d->v->path[i] != d->v->temp) {
            return ddl_schema_text(d, d->v->path[i], out_name);
        }
    }
    return ddl_fail(d, -1, ST_INVALID_SCHEMA_NAME, "no schema has been selected for CURRENT_SCHEMA");
}

static Status open_schema(Change *c, Str name)
{
    CatObject schema;
    uint64_t at = 0;
    TRY(name.p == NULL ? current_schema(c->d, &name) : ST_OK);
    TRY(ddl_lock_named(c->d, CAT_SCHEMA, 0, name, LOCK_ACCESS_SHARE, &schema));
    if (schema.oid == 0) {
        return ddl_fail(c->d, -1, ST_INVALID_SCHEMA_NAME, "schema \"%s\" does not exist", name.p);
    }
    return u64map_get(&c->places, schema.oid, &at) ||
                   (u64map_put(&c->places, schema.oid, c->schemas.n) && VEC_PUSH(&c->schemas, schema.oid))
               ? ST_OK
               : ctx_nomem(c->d->cx, sizeof schema.oid);
}

/* ---- rows ---- */

static Status find_table(const Change *c, Oid table, CatRow *out_row)
{
    const HeapValue key[] = {cat_oid(table), cat_oid(c->publication)};
    return cat_find_one(c->d->cx, c->d->v, pg_publication_rel_prrelid_prpubid_index, key, 2, out_row);
}

static Status find_schema(const Change *c, Oid schema, CatRow *out_row)
{
    const HeapValue key[] = {cat_oid(schema), cat_oid(c->publication)};
    return cat_find_one(c->d->cx, c->d->v, pg_publication_namespace_pnnspid_pnpubid_index, key, 2, out_row);
}

static Status tables_of(Ddl *d, Oid publication, CatRowSet *out_rows)
{
    const HeapValue key = cat_oid(publication);
    return cat_find(d->cx, d->v, pg_publication_rel_prpubid_index, &key, 1, out_rows);
}

/* The catalog has no index by publication. */
static Status schemas_of(const Change *c, CatRowSet *out_rows)
{
    uint32_t n = 0;
    TRY(cat_find(c->d->cx, c->d->v, pg_publication_namespace_oid_index, NULL, 0, out_rows));
    for (uint32_t i = 0; i < out_rows->n; i++) {
        if (cat_get_oid(&out_rows->rows[i].values[pg_publication_namespace_pnpubid]) == c->publication) {
            out_rows->rows[n++] = out_rows->rows[i];
        }
    }
    out_rows->n = n;
    return ST_OK;
}

/* Inserts a row of either catalog, whose first three columns it fills. */
static Status insert_member(const Change *c, const ObjectClass *class, CatAddress member, HeapValue *row)
{
    Ddl *d = c->d;
    CatAddress self = {.class_id = class->class_id};
    TRY(catalog_draw_oid(d->cx, d->v, &self.oid));
    row[pg_publication_rel_oid] = cat_oid(self.oid);
    row[pg_publication_rel_prpubid] = cat_oid(c->publication);
    row[pg_publication_rel_prrelid] = cat_oid(member.oid);
    TRY(cat_insert(d->cx, d->v, class->table, row));
    TRY(catalog_depend(d->cx, d->v, self, (CatAddress){CLASS_PUBLICATION, c->publication, 0}, 'a'));
    return catalog_depend(d->cx, d->v, self, member, 'a');
}

static Status remove_member(const Change *c, const ObjectClass *class, const HeapValue *row)
{
    return ddl_drop_objects(c->d, &(CatAddress){class->class_id, cat_get_oid(&row[0]), 0}, 1, true);
}

static Status refuse(Ddl *d, const char *detail, const char *kind, const char *name)
{
    const Status st = ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "cannot add %s \"%s\" to publication", kind, name);
    err_detail(d->cx->err, "%s", detail);
    return st;
}

/* ---- tables ---- */

static const char *why_not_publishable(const CatRelation *rel)
{
    switch (rel->kind) {
    case 'v': return "This operation is not supported for views.";
    case 'm': return "This operation is not supported for materialized views.";
    case 'S': return "This operation is not supported for sequences.";
    case 'f': return "This operation is not supported for foreign tables.";
    case 'r': break;
    default: return "This operation is supported only for tables.";
    }
    return rel->oid < OID_FIRST_NORMAL ? "This operation is not supported for system tables."
           : rel->persistence == 't'   ? "This operation is not supported for temporary tables."
                                       : "This operation is not supported for unlogged tables.";
}

static Status check_clauses(const Change *c, const NamedTable *t, bool with_schemas)
{
    Ddl *d = c->d;
    const bool needs_root = t->rel->partitioning != NULL && !c->via_root;
    Str schema;
    if (t->said->where != NULL && needs_root) {
        (void)ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "cannot use publication WHERE clause for relation \"%s\"",
                       t->rel->name);
        err_detail(d->cx->err,
                   "WHERE clause cannot be used for a partitioned table when publish_via_partition_root is false.");
        return ST_INVALID_PARAMETER_VALUE;
    }
    if (t->said->columns.count == 0 || !(needs_root || with_schemas)) {
        return ST_OK;
    }
    TRY(ddl_schema_text(d, t->rel->schema, &schema));
    (void)ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE,
                   "cannot use column list for relation \"%s.%s\" in publication \"%s\"", schema.p, t->rel->name,
                   c->name);
    err_detail(d->cx->err, "Column lists cannot be specified %s.",
               with_schemas ? "in publications containing FOR TABLES IN SCHEMA elements"
                            : "for partitioned tables when publish_via_partition_root is false");
    return ST_INVALID_PARAMETER_VALUE;
}

/* What a table's row is to say. */
typedef struct Entry {
    HeapValue row[pg_publication_rel_prattrs + 1];
    BindView filter;
    int16_t *columns;
} Entry;

static Status read_entry(const Change *c, const NamedTable *t, Entry *out)
{
    Ddl *d = c->d;
    const AstNames *names = &t->said->columns;
    *out = (Entry){0};
    TRY(t->said->where != NULL ? publication_read_filter(d, t->rel, t->said->where, &out->filter) : ST_OK);
    out->row[pg_publication_rel_prqual] = cat_optional_text(out->filter.text.p);
    out->row[pg_publication_rel_prattrs] = heap_null();
    if (names->count == 0) {
        return ST_OK;
    }
    TRY(publication_read_columns(d, t->rel, names, &out->columns));
    return catalog_array_value(d->cx, OID_INT2, 0, out->columns, names->count, &out->row[pg_publication_rel_prattrs]);
}

static bool same_value(const HeapValue *a, const HeapValue *b)
{
    return a->state == b->state && (a->state == HEAP_NULL || str_eq(cat_get_str(a), cat_get_str(b)));
}

static Status insert_table(const Change *c, const NamedTable *t, Entry *e)
{
    Ddl *d = c->d;
    const Oid table = t->rel->oid;
    TRY(insert_member(c, &PUBLISHED_TABLE_CLASS, (CatAddress){CLASS_RELATION, table, 0}, e->row));
    const CatAddress self = {CLASS_PUBLISHED_TABLE, cat_get_oid(&e->row[pg_publication_rel_oid]), 0};
    TRY(ddl_depends_on_query(d, self, table, &e->filter));
    for (uint32_t i = 0; i < t->said->columns.count; i++) {
        TRY(catalog_depend(d->cx, d->v, self, (CatAddress){CLASS_RELATION, table, e->columns[i]}, 'n'));
    }
    return ST_OK;
}

/* With `replace`, a table that is there already gets what the statement says of it. */
static Status add_table(const Change *c, const NamedTable *t, bool with_schemas, bool replace)
{
    Ddl *d = c->d;
    CatRow old;
    Entry e;
    TRY(ddl_must_own(d, t->rel->oid, t->rel->owner, ddl_kind_name(t->rel->kind), t->rel->name));
    TRY(cat_is_publishable(t->rel) ? ST_OK : refuse(d, why_not_publishable(t->rel), "relation", t->rel->name));
    TRY(check_clauses(c, t, with_schemas));
    TRY(read_entry(c, t, &e));
    TRY(find_table(c, t->rel->oid, &old));
    if (old.values == NULL) {
        return insert_table(c, t, &e);
    }
    if (!replace) {
        return ddl_fail(d, -1, ST_DUPLICATE_OBJECT, "relation \"%s\" is already member of publication \"%s\"",
                        t->rel->name, c->name);
    }
    if (same_value(&old.values[pg_publication_rel_prqual], &e.row[pg_publication_rel_prqual]) &&
        same_value(&old.values[pg_publication_rel_prattrs], &e.row[pg_publication_rel_prattrs])) {
        return ST_OK;
    }
    TRY(remove_member(c, &PUBLISHED_TABLE_CLASS, old.values));
    return insert_table(c, t, &e);
}

static Status drop_table(const Change *c, const NamedTable *t)
{
    CatRow row;
    if (t->said->columns.count > 0) {
        return ddl_fail(c->d, -1, ST_SYNTAX_ERROR, "column list must not be specified in ALTER PUBLICATION ... DROP");
    }
    TRY(find_table(c, t->rel->oid, &row));
    if (row.values == NULL) {
        return ddl_fail(c->d, -1, ST_UNDEFINED_OBJECT, "relation \"%s\" is not part of the publication", t->rel->name);
    }
    return t->said->where != NULL ? ddl_fail(c->d, -1, ST_SYNTAX_ERROR,
                                             "cannot use a WHERE clause when removing a table from a publication")
                                  : remove_member(c, &PUBLISHED_TABLE_CLASS, row.values);
}

/* ---- schemas ---- */

static Status refuse_column_lists(const Change *c)
{
    CatRowSet set;
    TRY(tables_of(c->d, c->publication, &set));
    for (uint32_t i = 0; i < set.n; i++) {
        if (set.rows[i].values[pg_publication_rel_prattrs].state != HEAP_NULL) {
            (void)ddl_fail(c->d, -1, ST_INVALID_PARAMETER_VALUE, "cannot add schema to publication \"%s\"", c->name);
            err_detail(c->d->cx->err,
                       "Schemas cannot be added if any tables that specify a column list are already part of the "
                       "publication.");
            return ST_INVALID_PARAMETER_VALUE;
        }
    }
    return ST_OK;
}

static Status change_schema(const Change *c, Oid schema, AstPublicationAction action)
{
    HeapValue row[pg_publication_namespace_pnnspid + 1];
    Ddl *d = c->d;
    CatRow old;
    Str name;
    TRY(ddl_schema_text(d, schema, &name));
    TRY(find_schema(c, schema, &old));
    if (action == AST_PUBLICATION_DROP) {
        return old.values != NULL ? remove_member(c, &PUBLISHED_SCHEMA_CLASS, old.values)
                                  : ddl_fail(d, -1, ST_UNDEFINED_OBJECT,
                                             "tables from schema \"%s\" are not part of the publication", name.p);
    }
    if (old.values != NULL) {
        return action == AST_PUBLICATION_SET
                   ? ST_OK
                   : ddl_fail(d, -1, ST_DUPLICATE_OBJECT, "schema \"%s\" is already member of publication \"%s\"",
                              name.p, c->name);
    }
    if (temp_is_schema(name.p)) {
        return refuse(d, "Temporary schemas cannot be replicated.", "schema", name.p);
    }
    if (schema == OID_PG_CATALOG || str_eq(name, STR_LIT("pg_toast"))) {
        return refuse(d, "This operation is not supported for system schemas.", "schema", name.p);
    }
    return insert_member(c, &PUBLISHED_SCHEMA_CLASS, (CatAddress){CLASS_NAMESPACE, schema, 0}, row);
}

/* ---- the statement ---- */

/* For SET. The member's OID is in the same column of both catalogs. */
static Status drop_unnamed(const Change *c, const ObjectClass *class, const CatRowSet *members)
{
    for (uint32_t i = 0; i < members->n; i++) {
        const HeapValue *row = members->rows[i].values;
        uint64_t at = 0;
        TRY(u64map_get(&c->places, cat_get_oid(&row[pg_publication_rel_prrelid]), &at) ? ST_OK
                                                                                       : remove_member(c, class, row));
    }
    return ST_OK;
}

static Status check_statement(const Change *c, const HeapValue *row, AstPublicationAction action)
{
    if (c->schemas.n > 0 && action != AST_PUBLICATION_DROP) {
        TRY(session_must_be_superuser(c->d->s, "must be superuser to add or set schemas"));
    }
    if (row[pg_publication_puballtables].u8 == 0) {
        return ST_OK;
    }
    (void)ddl_fail(c->d, -1, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "publication \"%s\" is defined as FOR ALL TABLES",
                   c->name);
    err_detail(c->d->cx->err, "%s cannot be added to or dropped from FOR ALL TABLES publications.",
               c->schemas.n > 0 ? "Schemas" : "Tables");
    return ST_OBJECT_NOT_IN_PREREQUISITE_STATE;
}

static Status run(Change *c, const HeapValue *row, AstPublicationAction action, const AstList *objects)
{
    const bool set = action == AST_PUBLICATION_SET;
    CatRowSet old_schemas, old_tables;
    TRY(cat_copy_text(c->d->cx, c->d->cx->arena, &row[pg_publication_pubname], &c->name));
    for (uint32_t i = 0; i < objects->count; i++) {
        const AstPublicationObject *o = AST_CAST(objects->items[i], PublicationObject, PUBLICATION_OBJECT);
        TRY(o->table != NULL ? open_table(c, o->table) : open_schema(c, o->schema));
    }
    TRY(check_statement(c, row, action));
    TRY(schemas_of(c, &old_schemas));
    if (set) {
        TRY(tables_of(c->d, c->publication, &old_tables));
        TRY(drop_unnamed(c, &PUBLISHED_TABLE_CLASS, &old_tables));
        TRY(drop_unnamed(c, &PUBLISHED_SCHEMA_CLASS, &old_schemas));
    }
    const bool with_schemas = c->schemas.n > 0 || (!set && old_schemas.n > 0);
    for (size_t i = 0; i < c->tables.n; i++) {
        const NamedTable *t = &c->tables.v[i];
        TRY(action == AST_PUBLICATION_DROP ? drop_table(c, t) : add_table(c, t, with_schemas, set));
    }
    TRY(c->schemas.n > 0 && action == AST_PUBLICATION_ADD ? refuse_column_lists(c) : ST_OK);
    for (size_t i = 0; i < c->schemas.n; i++) {
        TRY(change_schema(c, c->schemas.v[i], action));
    }
    return ST_OK;
}

Status publication_change_members(Ddl *d, const HeapValue *row, AstPublicationAction action, const AstList *objects)
{
    Change c = {.d = d,
                .publication = cat_get_oid(&row[pg_publication_oid]),
                .via_root = row[pg_publication_pubviaroot].u8 != 0,
                .tables = {.budget = d->cx->budget},
                .schemas = {.budget = d->cx->budget}};
    u64map_init(&c.places, d->cx->budget);
    const Status st = run(&c, row, action, objects);
    u64map_done(&c.places);
    VEC_DONE(&c.schemas);
    VEC_DONE(&c.tables);
    return st;
}

Status publication_check_without_root(Ddl *d, const HeapValue *row)
{
    const Str name = cat_get_str(&row[pg_publication_pubname]);
    CatRowSet set;
    TRY(tables_of(d, cat_get_oid(&row[pg_publication_oid]), &set));
    for (uint32_t i = 0; i < set.n; i++) {
        const HeapValue *entry = set.rows[i].values;
        const bool filters = entry[pg_publication_rel_prqual].state != HEAP_NULL;
        const CatRelation *rel = NULL;
        if (!filters && entry[pg_publication_rel_prattrs].state == HEAP_NULL) {
            continue;
        }
        TRY(ddl_again(d, cat_get_oid(&entry[pg_publication_rel_prrelid]), &rel));
        if (rel->partitioning != NULL) {
            (void)ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE,
                           "cannot set parameter \"publish_via_partition_root\" to false for publication \"%.*s\"",
                           (int)name.len, name.p);
            err_detail(d->cx->err,
                       "The publication contains a %s for partitioned table \"%s\", which is not allowed when "
                       "\"publish_via_partition_root\" is false.",
                       filters ? "WHERE clause" : "column list", rel->name);
            return ST_INVALID_PARAMETER_VALUE;
        }
    }
    return ST_OK;
}

Status ddl_refuse_published(Ddl *d, const CatRelation *rel)
{
    const HeapValue key = cat_oid(rel->oid);
    CatRowSet set;
    TRY(cat_find(d->cx, d->v, pg_publication_rel_prrelid_prpubid_index, &key, 1, &set));
    if (set.n == 0) {
        return ST_OK;
    }
    (void)ddl_fail(d, -1, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                   "cannot change table \"%s\" to unlogged because it is part of a publication", rel->name);
    err_detail(d->cx->err, "Unlogged relations cannot be replicated.");
    return ST_OBJECT_NOT_IN_PREREQUISITE_STATE;
}
