/*
 * ddl/table/ddl_constraint.c: constraints of tables, new or old: CHECK, PRIMARY KEY, UNIQUE, NOT NULL, FOREIGN KEY.
 */
#include <stdio.h>

#include "catalog/objects/constraint.h"
#include "catalog/rights/authorship.h"
#include "catalog/objects/record_domain.h"
#include "catalog/shard/rules.h"
#include "ddl/foreign/foreign.h"
#include "catalog/upgrade/features.h"
#include "ddl/index/index.h"
#include "ddl/partition/hierarchy.h"
#include "ddl/table/not_null.h"
#include "ddl/shard/place.h"
#include "ddl/table/temporal.h"
#include "ddl/tablespace/tablespace.h"
#include "session/access/code_privileges.h"

/* ---- NOT NULL ---- */

STATUS ddl_set_not_null(Ddl *d, const CatRelation *rel, const CatColumn *c, bool rows)
{
    TRY(ddl_pass_on_not_null(d, rel, c, rows));
    return not_null_set(d, rel, c, rows);
}

/* ---- CHECK ---- */

static Status check_rows(Ddl *d, const CatRelation *rel, Str name, Str condition)
{
    const char *table;
    Str schema;
    bool any;
    if (cat_is_foreign(rel)) { /* Its constraints are declarations, which nobody checks. */
        return ST_OK;
    }
    TRY(ddl_full_name(d, rel, &table));
    const char *sql = ddl_text(d, "SELECT 1 FROM ONLY %s WHERE NOT (%s) LIMIT 1", table, condition.p);
    Oid author = 0;
    TRY(catalog_relation_author(d->cx, d->v, rel, &author));
    TRY(ddl_any_row_by(d, code_privileges_binding_author(d->s, author, rel->owner), sql, &any));
    if (!any) {
        return ST_OK;
    }
    TRY(ddl_schema_text(d, rel->schema, &schema));
    Status st = ddl_fail(d, -1, ST_CHECK_VIOLATION,
                         "check constraint \"%s\" of relation \"%s\" is violated by some row", name.p, rel->name);
    err_object(d->cx->err, schema.p, rel->name, NULL, name.p);
    return st;
}

STATUS ddl_store_check(Ddl *d, const CatRelation *rel, const CatConstraint *c, AstNode *expr, bool rows)
{
    BindDefinition def;
    BindEnv env = d->expressions;
    env.text = NULL; /* locations are of no text that the client knows */
    TRY(bind_definition(d->cx, &env, rel, NULL, expr, &def));
    TRY(catalog_set_constraint(d->cx, d->v, rel->oid, c->oid, pg_constraint_conbin, cat_str(def.text)));
    return rows && c->validated ? check_rows(d, rel, str_from(c->name), def.text) : ST_OK;
}

static Status add_check(Ddl *d, const CatRelation *rel, const AstConstraint *c, bool rows)
{
    BindDefinition def;
    Str name = c->name;
    Oid oid;
    TRY(bind_definition(d->cx, &d->expressions, rel, NULL, c->expr, &def));
    if (name.p == NULL) {
        const char *column = def.n_attributes + def.names_tableoid != 1 ? NULL
                             : def.names_tableoid                       ? "tableoid"
                                                                        : rel->columns[def.attributes[0] - 1].name;
        TRY(ddl_choose_name(d, rel->schema, rel->name, column, "check", DDL_NAME_CONSTRAINT, &name));
    }
    CatConstraintNew k = {.name = name,
                          .type = 'c',
                          .keys = def.attributes,
                          .n_keys = def.n_attributes,
                          .text = def.text,
                          .match = c->fk_match,
                          .no_inherit = c->no_inherit,
                          .not_enforced = c->not_enforced,
                          .not_valid = c->not_enforced || (c->skip_validation && rows)};
    TRY(catalog_add_constraint(d->cx, d->v, rel->oid, &k, &oid));
    TRY(ddl_depends_on_named(d, (CatAddress){CLASS_CONSTRAINT, oid, 0}, &def));
    return rows && !k.not_valid ? check_rows(d, rel, name, def.text) : ST_OK;
}

/* ---- PRIMARY KEY and UNIQUE ---- */

static Status key_columns(Ddl *d, const CatRelation *rel, const AstConstraint *c, Str column, bool rows,
                          CatKeyColumn *keys, int16_t *attnums, unsigned *out_n)
{
    const char *what = c->kind == AST_CONSTRAINT_PRIMARY ? "primary key" : "unique";
    const Str *names = column.len != 0 ? &column : c->keys.items;
    uint32_t n = column.len != 0 ? 1 : c->keys.count;
    if (n > 32) {
        return ddl_fail(d, -1, ST_TOO_MANY_COLUMNS, "cannot use more than 32 columns in an index");
    }
    for (uint32_t i = 0; i < n; i++) {
        const CatColumn *found = ddl_column(rel, names[i]);
        if (found == NULL && c->kind == AST_CONSTRAINT_PRIMARY && rows) { /* PostgreSQL makes it NOT NULL first */
            return ddl_fail(d, -1, ST_UNDEFINED_COLUMN, "column \"%s\" of relation \"%s\" does not exist", names[i].p,
                            rel->name);
        }
        if (found == NULL) {
            return ddl_fail(d, c->node.location, ST_UNDEFINED_COLUMN, "column \"%s\" named in key does not exist",
                            names[i].p);
        }
        for (uint32_t k = 0; k < i; k++) {
            if (attnums[k] == found->attnum) {
                return ddl_fail(d, c->node.location, ST_DUPLICATE_COLUMN,
                                "column \"%s\" appears twice in %s constraint", found->name, what);
            }
        }
        keys[i] = (CatKeyColumn){.attnum = found->attnum};
        attnums[i] = found->attnum;
    }
    *out_n = n;
    return ST_OK;
}

static Status key_name(Ddl *d, const CatRelation *rel, const AstConstraint *c, const char **names, unsigned n, Str *out)
{
    *out = c->name;
    if (c->name.p != NULL) {
        return ST_OK;
    }
    if (c->kind == AST_CONSTRAINT_PRIMARY) {
        return ddl_choose_name(d, rel->schema, rel->name, NULL, "pkey", DDL_NAME_INDEX_OF_CONSTRAINT, out);
    }
    char joined[DDL_JOINED_BYTES];
    ddl_join_names(names, n, joined);
    return ddl_choose_name(d, rel->schema, rel->name, joined, "key", DDL_NAME_INDEX_OF_CONSTRAINT, out);
}

static Status refuse_features(Ddl *d, const AstConstraint *c)
{
    bool is_key = c->kind == AST_CONSTRAINT_PRIMARY || c->kind == AST_CONSTRAINT_UNIQUE || c->kind == AST_CONSTRAINT_EXCLUSION;
    const char *what = !is_key && (c->deferrable || c->init_deferred) ? "a deferrable constraint" : NULL;
    return what != NULL ? ddl_unsupported(d, c->node.location, what) : ST_OK;
}

static Status refuse_second_primary(Ddl *d, const CatRelation *rel, const AstConstraint *c)
{
    for (unsigned i = 0; c->kind == AST_CONSTRAINT_PRIMARY && i < rel->n_indexes; i++) {
        if (rel->indexes[i].primary) {
            return ddl_fail(d, -1, ST_INVALID_TABLE_DEFINITION,
                            "multiple primary keys for table \"%s\" are not allowed", rel->name);
        }
    }
    return ST_OK;
}

static Status included_columns(Ddl *d, const CatRelation *rel, const AstConstraint *c, CatKeyColumn *keys,
                               unsigned *io_n)
{
    if (*io_n + c->including.count > CAT_INDEX_COLUMNS_MAX) {
        return ddl_fail(d, -1, ST_TOO_MANY_COLUMNS, "cannot use more than %d columns in an index",
                        CAT_INDEX_COLUMNS_MAX);
    }
    for (uint32_t i = 0; i < c->including.count; i++) {
        const CatColumn *found = ddl_column(rel, c->including.items[i]);
        if (found == NULL) {
            return ddl_fail(d, c->node.location, ST_UNDEFINED_COLUMN, "column \"%s\" named in key does not exist",
                            c->including.items[i].p);
        }
        keys[(*io_n)++] = (CatKeyColumn){.attnum = found->attnum};
    }
    return ST_OK;
}

static Status constrain(Ddl *d, const CatRelation *rel, const AstConstraint *c, Str name, const int16_t *attnums,
                        unsigned n, Oid index)
{
    Oid oid;
    CatConstraintNew k = {.name = name,
                          .type = c->kind == AST_CONSTRAINT_PRIMARY ? 'p' : 'u',
                          .keys = attnums,
                          .n_keys = n,
                          .index = index,
                          .deferrable = c->deferrable,
                          .deferred = c->init_deferred};
    return catalog_add_constraint(d->cx, d->v, rel->oid, &k, &oid);
}

static Status add_key(Ddl *d, const CatRelation *rel, const AstConstraint *c, Str column, bool rows)
{
    CatKeyColumn keys[CAT_INDEX_COLUMNS_MAX];
    int16_t attnums[CAT_INDEX_COLUMNS_MAX];
    unsigned n = 0;
    bool primary = c->kind == AST_CONSTRAINT_PRIMARY;
    Str name;
    Oid index;
    TRY(refuse_second_primary(d, rel, c));
    TRY(key_columns(d, rel, c, column, rows, keys, attnums, &n));
    for (unsigned i = 0; primary && i < n; i++) {
        TRY(ddl_set_not_null(d, rel, &rel->columns[attnums[i] - 1], rows));
    }
    unsigned all = n;
    TRY(included_columns(d, rel, c, keys, &all));
    const char *names[CAT_INDEX_COLUMNS_MAX];
    for (unsigned i = 0; i < all; i++) {
        names[i] = rel->columns[keys[i].attnum - 1].name;
    }
    TRY(ddl_number_repeated_names(d, names, all));
    TRY(key_name(d, rel, c, names, all, &name));
    CatIndexNew x = {.name = name,
                     .names = names,
                     .unique = true,
                     .primary = primary,
                     .nulls_not_distinct = c->nulls_not_distinct,
                     .deferrable = c->deferrable,
                     .columns = keys,
                     .n_columns = all,
                     .n_keys = n};
    if (c->has_period) {
        return temporal_add_key(d, rel, c, &x, rows);
    }
    TRY(ddl_make_index(d, rel->oid, &x, &c->options, rows, &index));
    TRY(tablespace_place_leniently(d, index, c->tablespace));
    return constrain(d, rel, c, name, attnums, n, index);
}

/* ---- USING INDEX ---- */

static Status unfit(Ddl *d, const AstConstraint *c, const char *fmt, const char *name)
{
    char text[2 * CAT_NAME_MAX + 64];
    (void)snprintf(text, sizeof text, fmt, name);
    Status st = ddl_fail(d, c->node.location, ST_WRONG_OBJECT_TYPE, "%s", text);
    err_detail(d->cx->err, "Cannot create a primary key or unique constraint using such an index.");
    return st;
}

static Status check_index(Ddl *d, const CatRelation *rel, const AstConstraint *c, const CatIndex *x)
{
    for (unsigned i = 0; i < rel->n_constraints; i++) {
        if (rel->constraints[i].index == x->oid && rel->constraints[i].type != 'f') {
            return ddl_fail(d, c->node.location, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                            "index \"%s\" is already associated with a constraint", x->name);
        }
    }
    if (!x->valid) {
        return ddl_fail(d, c->node.location, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "index \"%s\" is not valid", x->name);
    }
    if (!x->unique) {
        return unfit(d, c, "\"%s\" is not a unique index", x->name);
    }
    if (x->expressions != NULL) {
        return unfit(d, c, "index \"%s\" contains expressions", x->name);
    }
    if (x->predicate != NULL) {
        return unfit(d, c, "\"%s\" is a partial index", x->name);
    }
    for (unsigned i = 0; i < x->n_keys; i++) {
        const CatKeyColumn *k = &x->columns[i];
        const OpclassRow *opclass = opclass_by_oid(k->opclass);
        if (k->desc || k->nulls_first || opclass == NULL || !opclass->is_default ||
            k->type.collation != rel->columns[k->attnum - 1].collation) {
            Status st =
                ddl_fail(d, c->node.location, ST_WRONG_OBJECT_TYPE,
                         "index \"%s\" column number %u does not have default sorting behavior", x->name, i + 1);
            err_detail(d->cx->err, "Cannot create a primary key or unique constraint using such an index.");
            return st;
        }
    }
    return ST_OK;
}

static Status named_index(Ddl *d, const CatRelation *rel, const AstConstraint *c, const CatIndex **out)
{
    Oid oid;
    TRY(catalog_relation_oid(d->cx, d->v, rel->schema, c->index_name, &oid));
    *out = NULL;
    for (unsigned i = 0; i < rel->n_indexes; i++) {
        *out = rel->indexes[i].oid == oid ? &rel->indexes[i] : *out;
    }
    if (oid == 0) {
        return ddl_fail(d, c->node.location, ST_UNDEFINED_OBJECT, "index \"%s\" does not exist", c->index_name.p);
    }
    return *out != NULL ? ST_OK
                        : ddl_fail(d, c->node.location, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                                   "index \"%s\" does not belong to table \"%s\"", c->index_name.p, rel->name);
}

/* The index is the constraint's from now on, and called like it. */
static Status adopt_index(Ddl *d, const CatRelation *rel, const AstConstraint *c)
{
    const CatIndex *x;
    int16_t attnums[CAT_INDEX_COLUMNS_MAX];
    bool primary = c->kind == AST_CONSTRAINT_PRIMARY;
    TRY(named_index(d, rel, c, &x));
    TRY(check_index(d, rel, c, x));
    TRY(refuse_second_primary(d, rel, c));
    for (unsigned i = 0; i < x->n_keys; i++) {
        attnums[i] = x->columns[i].attnum;
        TRY(primary ? ddl_set_not_null(d, rel, &rel->columns[attnums[i] - 1], true) : ST_OK);
    }
    Str name = c->name.p != NULL ? c->name : c->index_name;
    if (!str_eq(name, c->index_name)) {
        session_notice(d->s, "NOTICE", ST_OK, NULL,
                       "ALTER TABLE / ADD CONSTRAINT USING INDEX will rename index \"%s\" to \"%s\"", x->name, name.p);
        TRY(catalog_rename_relation(d->cx, d->v, x->oid, name));
    }
    TRY(catalog_mark_index(d->cx, d->v, rel->oid, x->oid, primary, c->deferrable));
    return constrain(d, rel, c, name, attnums, x->n_keys, x->oid);
}

/* ---- FOREIGN KEY ---- */

enum { KEYS_MAX = 32 };

typedef struct ForeignKey {
    const CatRelation *child, *parent;
    int16_t keys[KEYS_MAX], ref_keys[KEYS_MAX], reset[KEYS_MAX];
    uint32_t n, n_ref, n_reset;
    const CatIndex *index;
    bool has_period;
} ForeignKey;

static Status named_keys(Ddl *d, const CatRelation *rel, const Str *names, uint32_t n, int16_t *out)
{
    if (n > KEYS_MAX) {
        return ddl_fail(d, -1, ST_TOO_MANY_COLUMNS, "cannot have more than %d keys in a foreign key", KEYS_MAX);
    }
    for (uint32_t i = 0; i < n; i++) {
        const CatColumn *c = ddl_column(rel, names[i]);
        if (c == NULL) {
            return ddl_fail(d, -1, ST_UNDEFINED_COLUMN,
                            "column \"%s\" referenced in foreign key constraint does not exist", names[i].p);
        }
        out[i] = c->attnum;
    }
    return ST_OK;
}

static bool has_key(const int16_t *keys, uint32_t n, int16_t attnum)
{
    for (uint32_t i = 0; i < n; i++) {
        if (keys[i] == attnum) {
            return true;
        }
    }
    return false;
}

/* The primary key, or the unique index on just the columns named, in whatever order. */
static Status referenced_index(Ddl *d, const AstConstraint *c, ForeignKey *f)
{
    bool primary = c->fk_ref_columns.count == 0;
    TRY(named_keys(d, f->parent, c->fk_ref_columns.items, c->fk_ref_columns.count, f->ref_keys));
    f->n_ref = c->fk_ref_columns.count;
    for (uint32_t i = 0; i < f->n_ref; i++) {
        if (has_key(f->ref_keys, i, f->ref_keys[i])) {
            return ddl_fail(d, -1, ST_INVALID_FOREIGN_KEY,
                            "foreign key referenced-columns list must not contain duplicates");
        }
    }
    for (uint16_t x = 0; x < f->parent->n_indexes && (f->index == NULL || !f->index->immediate); x++) {
        const CatIndex *index = &f->parent->indexes[x];
        const bool is_key = c->has_period ? index->is_temporal : index->unique && index->computed == NULL;
        bool fits = primary ? index->primary : is_key && index->valid && index->n_keys == f->n_ref;
        if (fits && !primary && c->has_period) {
            fits = index->columns[f->n_ref - 1].attnum == f->ref_keys[f->n_ref - 1];
        }
        for (uint16_t k = 0; k < index->n_keys && fits && !primary; k++) {
            fits = has_key(f->ref_keys, f->n_ref, index->columns[k].attnum);
        }
        f->index = fits ? index : f->index;
    }
    if (f->index == NULL) {
        return primary ? ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "there is no primary key for referenced table \"%s\"",
                                  f->parent->name)
                       : ddl_fail(d, -1, ST_INVALID_FOREIGN_KEY,
                                  "there is no unique constraint matching given keys for referenced table \"%s\"",
                                  f->parent->name);
    }
    TRY(temporal_check_index(d, c, f->index));
    if (!f->index->immediate) {
        return ddl_fail(d, -1, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                        "cannot use a deferrable %s for referenced table \"%s\"",
                        primary ? "primary key" : "unique constraint", f->parent->name);
    }
    for (uint16_t k = 0; k < f->index->n_keys && primary; k++) {
        f->ref_keys[f->n_ref++] = f->index->columns[k].attnum;
    }
    return f->n == f->n_ref ? ST_OK
                            : ddl_fail(d, -1, ST_INVALID_FOREIGN_KEY,
                                       "number of referencing and referenced columns for foreign key disagree");
}

/* ON DELETE SET NULL (columns). */
static Status reset_columns(Ddl *d, const AstConstraint *c, ForeignKey *f)
{
    TRY(named_keys(d, f->child, c->fk_delete_columns.items, c->fk_delete_columns.count, f->reset));
    f->n_reset = 0;
    for (uint32_t i = 0; i < c->fk_delete_columns.count; i++) {
        if (!has_key(f->keys, f->n, f->reset[i])) {
            return ddl_fail(d, -1, ST_INVALID_COLUMN_REFERENCE,
                            "column \"%s\" referenced in ON DELETE SET action must be part of foreign key",
                            c->fk_delete_columns.items[i].p);
        }
        if (!has_key(f->reset, f->n_reset, f->reset[i])) { /* The action cannot assign a column twice. */
            f->reset[f->n_reset++] = f->reset[i];
        }
    }
    return ST_OK;
}

/* "a.x" */
static void put_column(const char *table, const CatRelation *rel, int16_t attnum, StrBuf *sb)
{
    strbuf_printf(sb, "%s.", table);
    catalog_quote(str_from(rel->columns[attnum - 1].name), sb);
}

/* Rows of the child whose key is in no row of the parent: the first one's values. */
static Status orphans_query(Ddl *d, const CatRelation *child, const CatRelation *parent, const CatConstraint *c,
                            StrBuf *sb)
{
    const char *child_name, *parent_name;
    TRY(ddl_full_name(d, child, &child_name));
    TRY(ddl_full_name(d, parent, &parent_name));
    for (uint16_t i = 0; i < c->n_keys; i++) {
        strbuf_puts(sb, i == 0 ? "SELECT " : ", ");
        put_column("fk", child, c->keys[i], sb);
    }
    strbuf_printf(sb, " FROM %s%s fk", child->partitioning != NULL ? "" : "ONLY ", child_name);
    if (c->has_period) {
        strbuf_puts(sb, " WHERE ");
        TRY(temporal_put_uncovered(d, child, parent, c, sb));
    } else {
        strbuf_printf(sb, " LEFT JOIN %s%s pk ON ", parent->partitioning != NULL ? "" : "ONLY ", parent_name);
        temporal_put_match(child, parent, c, sb);
        strbuf_puts(sb, " WHERE ");
        put_column("pk", parent, c->ref_keys[0], sb);
        strbuf_puts(sb, " IS NULL");
    }
    strbuf_puts(sb, " AND (");
    for (uint16_t i = 0; i < c->n_keys; i++) {
        strbuf_puts(sb, i == 0 ? "" : c->match == 'f' ? " OR " : " AND ");
        put_column("fk", child, c->keys[i], sb);
        strbuf_puts(sb, " IS NOT NULL");
    }
    strbuf_puts(sb, ") LIMIT 1");
    return sb->failed ? ctx_nomem(d->cx, sb->len) : ST_OK;
}

typedef struct Orphan {
    Ddl *d;
    const CatRelation *child, *parent;
    const CatConstraint *c;
} Orphan;

static Status report_orphan(void *arg, const Str *values, uint32_t n)
{
    const Orphan *o = arg;
    Ddl *d = o->d;
    Str schema;
    StrBuf key;
    bool mixed = false;
    strbuf_init(&key, d->cx->budget);
    for (uint32_t i = 0; i < n; i++) {
        strbuf_printf(&key, "%s%s", i == 0 ? "(" : ", ", o->child->columns[o->c->keys[i] - 1].name);
    }
    for (uint32_t i = 0; i < n; i++) {
        strbuf_printf(&key, "%s%s", i == 0 ? ")=(" : ", ", values[i].p != NULL ? values[i].p : "null");
        mixed |= values[i].p == NULL;
    }
    Status st = ddl_schema_text(d, o->child->schema, &schema);
    if (st == ST_OK) {
        st = ddl_fail(d, -1, ST_FOREIGN_KEY_VIOLATION,
                      "insert or update on table \"%s\" violates foreign key constraint \"%s\"", o->child->name,
                      o->c->name);
        if (mixed) {
            err_detail(d->cx->err, "MATCH FULL does not allow mixing of null and nonnull key values.");
        } else {
            err_detail(d->cx->err, "Key %s) is not present in table \"%s\".", key.p, o->parent->name);
        }
        err_object(d->cx->err, schema.p, o->child->name, NULL, o->c->name);
    }
    strbuf_done(&key);
    return st;
}

static const CatConstraint *constraint_of(const CatRelation *rel, Oid oid)
{
    for (uint16_t i = 0; i < rel->n_constraints; i++) {
        if (rel->constraints[i].oid == oid) {
            return &rel->constraints[i];
        }
    }
    return NULL;
}

static Status refuse_orphans(Ddl *d, const CatRelation *child, const CatRelation *parent, const CatConstraint *c)
{
    Orphan o = {.d = d, .child = child, .parent = parent, .c = c};
    StrBuf sql;
    strbuf_init(&sql, d->cx->budget);
    Status st = orphans_query(d, child, parent, c, &sql);
    st = st == ST_OK ? frame_query(d->s, NULL, sql.p, report_orphan, &o, NULL) : st;
    strbuf_done(&sql);
    return st;
}

STATUS ddl_check_references(Ddl *d, Oid table, Oid constraint)
{
    const CatRelation *child = NULL, *parent = NULL;
    TRY(ddl_again(d, table, &child));
    const CatConstraint *c = constraint_of(child, constraint);
    ASSERT(c != NULL);
    TRY(ddl_again(d, c->ref_table, &parent));
    return refuse_orphans(d, child, parent, c);
}

/* Has the parent's index an operator between both types, or is there an implicit cast to the index's type? */
static bool is_comparable(const CatColumn *child, const CatColumn *parent)
{
    const Oid from = child->value_type.oid, to = parent->value_type.oid, served = opclass_type(to);
    const OpclassRow *class = opclass_default(served, METHOD_BTREE);
    enum { EQUAL = 3 };
    if (from == to || (class != NULL && amop_operator(class->family, to, from, EQUAL) != 0)) {
        return true;
    }
    const CastRow *cast = cast_find(from, served);
    return from == served || (cast != NULL && cast->context == 'i');
}

static Status check_types(Ddl *d, Str name, const ForeignKey *f)
{
    for (uint32_t i = 0; i < f->n; i++) {
        char child[TYPE_NAME_BYTES], parent[TYPE_NAME_BYTES];
        const CatColumn *a = &f->child->columns[f->keys[i] - 1], *b = &f->parent->columns[f->ref_keys[i] - 1];
        if (f->has_period && i + 1 == f->n ? a->value_type.oid != b->value_type.oid : !is_comparable(a, b)) {
            type_name_text(a->type, child);
            type_name_text(b->type, parent);
            Status st =
                ddl_fail(d, -1, ST_DATATYPE_MISMATCH, "foreign key constraint \"%s\" cannot be implemented", name.p);
            err_detail(d->cx->err, "Key columns \"%s\" and \"%s\" are of incompatible types: %s and %s.", a->name,
                       b->name, child, parent);
            return st;
        }
    }
    return ST_OK;
}

static Status foreign_name(Ddl *d, const AstConstraint *c, const ForeignKey *f, Str *out)
{
    char joined[DDL_JOINED_BYTES];
    const char *names[KEYS_MAX];
    *out = c->name;
    if (c->name.p != NULL) {
        return ST_OK;
    }
    for (uint32_t i = 0; i < f->n; i++) {
        names[i] = f->child->columns[f->keys[i] - 1].name;
    }
    ddl_join_names(names, f->n, joined);
    return ddl_choose_name(d, f->child->schema, f->child->name, joined, "fkey", DDL_NAME_CONSTRAINT, out);
}

/* Rows that are there must not reference what may be gone. */
static Status check_persistence(Ddl *d, const ForeignKey *f)
{
    char child = f->child->persistence, parent = f->parent->persistence;
    const char *problem =
        child == 'p' && parent != 'p' ? "constraints on permanent tables may reference only permanent tables"
        : child == 'u' && parent == 't'
            ? "constraints on unlogged tables may reference only permanent or unlogged tables"
        : child == 't' && parent != 't' ? "constraints on temporary tables may reference only temporary tables"
                                        : NULL;
    return problem != NULL ? ddl_fail(d, -1, ST_INVALID_TABLE_DEFINITION, "%s", problem) : ST_OK;
}

/* Nothing may write into a generated column, the actions of a foreign key neither. */
static Status check_generated_keys(Ddl *d, const AstConstraint *c, const ForeignKey *f)
{
    for (uint32_t i = 0; i < f->n; i++) {
        bool updates = c->fk_update == 'c' || c->fk_update == 'n' || c->fk_update == 'd';
        if (f->child->columns[f->keys[i] - 1].generated != '\0' &&
            (updates || c->fk_delete == 'n' || c->fk_delete == 'd')) {
            return ddl_fail(d, -1, ST_SYNTAX_ERROR,
                            "invalid %s action for foreign key constraint containing generated column",
                            updates ? "ON UPDATE" : "ON DELETE");
        }
    }
    return ST_OK;
}

/* Of a column that this statement has added: is it NULL in all rows? */
static Status is_left_empty(Ddl *d, const CatColumn *c, bool *out)
{
    CatDomain domain = {0};
    bool has_domain = false;
    TRY(catalog_has_domain(d->cx, d->v, &c->value_type, &has_domain));
    TRY(has_domain ? catalog_domain(d->cx, d->v, c->value_type.domain, &domain) : ST_OK);
    *out = c->default_text == NULL && domain.default_text == NULL;
    return ST_OK;
}

static Status may_reference(Ddl *d, const ForeignKey *f)
{
    CatColumnUse uses[ARRAY_LEN(f->ref_keys)];
    for (uint32_t i = 0; i < f->n; i++) {
        uses[i] = (CatColumnUse){.table = f->parent->oid, .attribute = f->ref_keys[i], .mode = ACL_REFERENCES};
    }
    return catalog_may_use_columns(d->cx, d->v, f->parent, ACL_REFERENCES, uses, f->n, 0);
}

/*
 * Checks the placement and the rows for a foreign key that is not in the catalog yet. Afterwards the checks would have
 * to load the referenced table's definition again, with all foreign keys that reference it.
 */
static Status check_new_foreign_key(Ddl *d, ForeignKey *f, const CatConstraintNew *k, bool rows, bool is_of_new_column)
{
    const CatConstraint c = {.name = arena_strndup(d->cx->arena, k->name.p, k->name.len),
                             .type = 'f',
                             .has_period = f->has_period,
                             .ref_table = f->parent->oid,
                             .n_keys = (uint16_t)f->n,
                             .keys = f->keys,
                             .n_ref_keys = (uint16_t)f->n,
                             .ref_keys = f->ref_keys,
                             .on_update = k->on_update,
                             .on_delete = k->on_delete,
                             .match = k->match,
                             .n_reset_keys = (uint16_t)f->n_reset,
                             .reset_keys = f->reset};
    bool is_empty = false;
    if (c.name == NULL) {
        return ctx_nomem(d->cx, k->name.len);
    }
    if (rows) { /* A new table is placed later. */
        TRY(placement_check_foreign_key(d->cx, d->v, f->child, &c));
    }
    if (rows && is_of_new_column) {
        TRY(is_left_empty(d, &f->child->columns[f->keys[0] - 1], &is_empty));
    }
    return k->not_valid || is_empty ? ST_OK : refuse_orphans(d, f->child, f->parent, &c);
}

/* Writers of both tables wait: a check of all rows and the constraint's first change must not miss each other. */
static Status add_foreign(Ddl *d, const CatRelation *rel, const AstConstraint *c, Str column, bool rows)
{
    ForeignKey f = {.child = rel, .has_period = c->has_period};
    Oid operators[CAT_INDEX_COLUMNS_MAX];
    DdlTables partitions;
    Str name;
    Oid oid;
    const Str *names = column.len != 0 ? &column : c->fk_columns.items;
    f.n = column.len != 0 ? 1 : c->fk_columns.count;
    if (c->fk_match == 'p') {
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "MATCH PARTIAL not yet implemented");
    }
    TRY(ddl_open(d, c->fk_relation, LOCK_SHARE_ROW_EXCLUSIVE, &f.parent));
    if (f.parent->kind != 'r') {
        return ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "referenced relation \"%s\" is not a table", f.parent->name);
    }
    if (f.parent->oid < OID_FIRST_NORMAL) {
        return ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE, "permission denied: \"%s\" is a system catalog",
                        f.parent->name);
    }
    TRY(f.parent->partitioning != NULL ? ddl_subtree(d, f.parent, LOCK_SHARE_ROW_EXCLUSIVE, &partitions) : ST_OK);
    TRY(ddl_again(d, rel->oid, &f.child));
    TRY(check_persistence(d, &f));
    TRY(named_keys(d, f.child, names, f.n, f.keys));
    TRY(reset_columns(d, c, &f));
    TRY(temporal_check_clauses(d, c));
    TRY(referenced_index(d, c, &f));
    TRY(check_generated_keys(d, c, &f));
    TRY(may_reference(d, &f));
    TRY(foreign_name(d, c, &f, &name));
    TRY(check_types(d, name, &f));
    if (c->has_period) {
        cat_exclusion_operators(f.index, operators);
    }
    CatConstraintNew k = {.name = name,
                          .type = 'f',
                          .keys = f.keys,
                          .n_keys = f.n,
                          .index = f.index->oid,
                          .ref_table = f.parent->oid,
                          .ref_keys = f.ref_keys,
                          .deferrable = c->deferrable,
                          .deferred = c->init_deferred,
                          .operators = c->has_period ? operators : NULL,
                          .not_enforced = c->not_enforced,
                          .not_valid = c->not_enforced || (c->skip_validation && rows),
                          .on_update = c->fk_update,
                          .on_delete = c->fk_delete,
                          .match = c->fk_match,
                          .reset_keys = f.reset,
                          .n_reset_keys = f.n_reset};
    if (ddl_constraint_named(f.child, name) == NULL) { /* A name that is taken is the error to report. */
        TRY(check_new_foreign_key(d, &f, &k, rows, column.len != 0));
    }
    return catalog_add_constraint(d->cx, d->v, rel->oid, &k, &oid);
}

STATUS ddl_check_foreign_key(Ddl *d, Oid child, Oid constraint)
{
    ForeignKey f = {.child = NULL};
    TRY(ddl_open_oid(d, child, LOCK_SHARE_ROW_EXCLUSIVE, &f.child));
    const CatConstraint *c = constraint_of(f.child, constraint);
    if (c == NULL) {
        return ST_OK;
    }
    TRY(ddl_again(d, c->ref_table, &f.parent));
    f.n = c->n_keys;
    f.has_period = c->has_period;
    memcpy(f.keys, c->keys, c->n_keys * sizeof *f.keys);
    memcpy(f.ref_keys, c->ref_keys, c->n_ref_keys * sizeof *f.ref_keys);
    TRY(check_types(d, str_from(c->name), &f));
    return c->validated ? ddl_check_references(d, child, constraint) : ST_OK;
}

STATUS ddl_validate_constraint(Ddl *d, Oid table, const CatConstraint *c)
{
    const CatRelation *rel = NULL;
    if (c->validated) {
        return ST_OK;
    }
    if (c->not_enforced) {
        return ddl_fail(d, -1, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "cannot validate NOT ENFORCED constraint");
    }
    if (c->type == 'c') {
        TRY(ddl_again(d, table, &rel));
        TRY(check_rows(d, rel, str_from(c->name), str_from(c->text)));
    } else {
        TRY(ddl_open_oid(d, c->ref_table, LOCK_ROW_SHARE, &rel));
        TRY(ddl_check_references(d, table, c->oid));
    }
    return catalog_set_constraint(d->cx, d->v, table, c->oid, pg_constraint_convalidated, cat_bool(true));
}

static Status add_constraint(Ddl *d, const CatRelation *rel, const AstConstraint *c, Str column, bool rows)
{
    TRY(c->kind != AST_CONSTRAINT_FOREIGN ? refuse_features(d, c) : ST_OK);
    switch (c->kind) {
    case AST_CONSTRAINT_CHECK: return add_check(d, rel, c, rows);
    case AST_CONSTRAINT_PRIMARY:
    case AST_CONSTRAINT_UNIQUE:
        return c->index_name.p != NULL ? adopt_index(d, rel, c) : add_key(d, rel, c, column, rows);
    case AST_CONSTRAINT_FOREIGN: return add_foreign(d, rel, c, column, rows);
    case AST_CONSTRAINT_EXCLUSION: TRY(ddl_add_exclusion(d, rel, c, rows)); return ddl_check_placement(d, rel->oid);
    default: return ddl_unsupported(d, c->node.location, "this constraint");
    }
}

STATUS ddl_add_constraint(Ddl *d, Oid table, const AstConstraint *c, Str column, bool rows)
{
    const CatRelation *rel = NULL;
    bool merged = false;
    if (c->kind == AST_CONSTRAINT_NOT_NULL) {
        TRY(ddl_again(d, table, &rel));
        return not_null_add(d, rel, c, column, rows);
    }
    if (c->not_enforced) {
        TRY(feature_require(d->v->catalog, FEATURE_DDL_OF_18, "NOT ENFORCED", d->cx->err));
    }
    TRY(not_null_release_name(d, table, c->name));
    TRY(ddl_again(d, table, &rel));
    if (cat_is_foreign(rel)) {
        TRY(foreign_table_admit_constraint(d, c));
    }
    TRY(ddl_prepare_constraint(d, rel, c, rows, &merged));
    TRY(merged ? ST_OK : add_constraint(d, rel, c, column, rows));
    return ddl_pass_on_constraint(d, rel, rows);
}
