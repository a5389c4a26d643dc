/*
 * ddl/table/ddl_retype.c: ALTER TABLE ... ALTER COLUMN ... TYPE, and SET EXPRESSION.
 *
 * All such subcommands of a statement are one step, as in PostgreSQL: their USING expressions see the rows as they were, and the rows are
 * written once. First everything is read and checked, then the catalog says the new types, then rows go from the old storage to the new
 * (catalog_renew_storage), and what hangs on the columns is made anew: indexes, checks, foreign keys.
 *
 * Rows stay where they are when each value is its own new value (relabel.h). So do the indexes whose order stays, and constraints
 * whose meaning stays are not checked again.
 */
#include "catalog/objects/collation.h"
#include "catalog/define/rewrite.h"
#include "catalog/index_text.h"
#include "catalog/objects/foreign.h"
#include "catalog/statistics/statistics.h"
#include "catalog/upgrade/features.h"
#include "ddl/locale/collation.h"
#include "ddl/table/history.h"
#include "ddl/maintain/statistics_define.h"
#include "ddl/table/relabel.h"
#include "ddl/tablespace/tablespace.h"
#include "ddl/type/stored_records.h"
#include "expr/refute.h"
#include "parse/parse.h"
#include "ddl/index/index.h"
#include "ddl/partition/hierarchy.h"
#include "ddl/shard/steps.h"
#include "session/engine/table_counts.h"
#include "session/in_use.h"
#include "session/trigger/event_trigger.h"

typedef struct Change {
    const AstColumnDef *def;
    const CatColumn *was;
    CatColumn now;
    CatColumnNew as_new;
    BindDefinition value;         /* over the old row */
    BindDefinition default_value; /* text empty: there is none that has to change */
    Relabeling how;
} Change;

/* An index with expressions or conditions over the columns: it is dropped, and made again from its definition. */
typedef struct Remade {
    AstIndexStmt *stmt;
    AstConstraint *exclusion; /* in its place, if the index is that of an exclusion constraint */
    Str comment, constraint_comment;
    bool clustered, replica_identity;
    Oid oid, tablespace;
    CatDependency *dependents; /* among them the foreign keys that reference it */
    uint32_t n_dependents;
} Remade;

typedef struct Retype {
    Ddl *d;
    const CatRelation *old;
    CatRelation
        source; /* what USING reads: the rows as the statement found them, with the columns that it has dropped */
    Change *changes;
    uint32_t n;
    bool rewrites;
    Remade *remade;
    uint32_t n_remade;
} Retype;

static const Change *change_of(const Retype *r, int16_t attnum)
{
    for (uint32_t i = 0; i < r->n; i++) {
        if (r->changes[i].was->attnum == attnum) {
            return &r->changes[i];
        }
    }
    return NULL;
}

static bool changes_any(const Retype *r, const int16_t *attnums, unsigned n)
{
    for (unsigned i = 0; i < n; i++) {
        if (change_of(r, attnums[i]) != NULL) {
            return true;
        }
    }
    return false;
}

/* ---- what a change in place leaves valid ---- */

static bool keeps_equality(const Retype *r, const int16_t *attnums, unsigned n)
{
    bool keeps = true;
    for (unsigned i = 0; keeps && i < n; i++) {
        const Change *c = change_of(r, attnums[i]);
        keeps = c == NULL || (!r->rewrites && c->how <= RELABEL_ORDERED);
    }
    return keeps;
}

/* Of an expression over the table, under the old types or the new; NULL = there is none. */
static bool keeps_meaning(const Retype *r, const Expr *e)
{
    bool keeps = !r->rewrites;
    for (const Change *c = r->changes; keeps && e != NULL && c < r->changes + r->n; c++) {
        const bool compares_alike = c->how <= RELABEL_WIDER && c->now.collation == c->was->collation;
        keeps = expr_only_tests(e, (ColumnId)c->was->attnum - 1, compares_alike);
    }
    return keeps;
}

/* Is each whole row the value that it was? */
static bool keeps_rows(const Retype *r)
{
    bool keeps = true;
    for (const Change *c = r->changes; c < r->changes + r->n; c++) {
        keeps &= c->how == RELABEL_SAME && c->now.collation == c->was->collation;
    }
    return keeps;
}

/* Are the entries of the index still right? Only a B-tree has keys for a wider type. */
static bool keeps_entries(const Retype *r, const CatIndex *x)
{
    const Relabeling most = x->sections == NULL && x->exclusion == NULL ? RELABEL_ORDERED : RELABEL_SAME;
    bool keeps = keeps_meaning(r, x->computed != NULL ? x->computed->predicate : NULL);
    for (uint16_t k = 0; keeps && k < x->n_keys; k++) {
        const Change *c = change_of(r, x->columns[k].attnum);
        keeps = c != NULL ? c->how <= most && c->now.collation == c->was->collation
                          : keeps_meaning(r, x->computed != NULL ? x->computed->keys[k] : NULL);
    }
    for (uint16_t k = 0; keeps && x->has_payloads && k < x->n_columns; k++) { /* A payload does not tell a number from a string. */
        const Change *c = change_of(r, x->columns[k].attnum);
        keeps = c == NULL || c->how != RELABEL_WIDER || c->now.value_type.phys != P_STR;
    }
    return keeps;
}

/* ---- reading ---- */

static Status cannot_cast(Ddl *d, const Change *c)
{
    StrBuf type, name;
    bool has_using = c->def->raw_default != NULL;
    strbuf_init(&type, d->cx->budget);
    strbuf_init(&name, d->cx->budget);
    catalog_quote(str_from(c->was->name), &name);
    Status st = catalog_format_type(d->cx, d->v, c->now.type, c->now.typmod, &type);
    st = st == ST_OK && (type.failed || name.failed) ? ctx_nomem(d->cx, type.len) : st;
    if (st == ST_OK) {
        char plain[TYPE_NAME_BYTES];
        type_name_text(c->now.type, plain);
        st = ddl_fail(d, -1, ST_DATATYPE_MISMATCH, "%s\"%s\" cannot be cast automatically to type %s",
                      has_using ? "result of USING clause for column " : "column ", c->was->name, plain);
        if (has_using) {
            err_hint(d->cx->err, "You might need to add an explicit cast.");
        } else if (c->was->generated == '\0') {
            err_hint(d->cx->err, "You might need to specify \"USING %s::%s\".", name.p, type.p);
        }
    }
    strbuf_done(&type);
    strbuf_done(&name);
    return st;
}

/* Without USING the new value is the old one, cast. */
static Status old_column(Ddl *d, const CatColumn *c, AstNode **out)
{
    AstColumnRef *ref = ARENA_NEW(d->cx->arena, AstColumnRef);
    Str *name = ARENA_ARRAY(d->cx->arena, Str, 1);
    if (ref == NULL || name == NULL) {
        return ctx_nomem(d->cx, sizeof *ref);
    }
    *name = str_from(c->name);
    *ref = (AstColumnRef){.node = {AST_COLUMN_REF, -1}, .names = {name, 1}};
    *out = &ref->node;
    return ST_OK;
}

static Status read_value(Retype *r, Change *c)
{
    Ddl *d = r->d;
    AstNode *node = c->def->raw_default;
    if (node != NULL && c->was->generated != '\0') {
        Status st = ddl_fail(d, -1, ST_INVALID_COLUMN_DEFINITION,
                             "cannot specify USING when altering type of generated column");
        err_detail(d->cx->err, "Column \"%s\" is a generated column.", c->was->name);
        return st;
    }
    if (cat_is_foreign(r->old)) { /* No value is converted, so any type will do. */
        c->how = RELABEL_NONE;
        return node == NULL ? ST_OK : ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "\"%s\" is not a table", r->old->name);
    }
    if (node == NULL) {
        TRY(old_column(d, c->was, &node));
    }
    Status st = bind_row_value(d->cx, &d->bind, &r->source, &c->now, node, true, &c->value);
    TRY(st == ST_NOT_FOUND ? cannot_cast(d, c) : st);
    c->how = ddl_relabeling(d, c->was, &c->now, c->value.expr, c->def->raw_default != NULL);
    return ST_OK;
}

/* The default too is cast, if that needs no word from the user. */
static Status read_default(Retype *r, Change *c)
{
    Ddl *d = r->d;
    AstNode *n = NULL;
    char type[TYPE_NAME_BYTES];
    bool generated = c->was->generated != '\0';
    if (c->was->default_text == NULL || c->was->identity != '\0') {
        return ST_OK;
    }
    TRY(parse_expr(&parse_stored, d->cx, c->was->default_text, strlen(c->was->default_text), &n));
    Status st = generated ? ddl_generated_value(d, r->old, &c->now, n, &d->expressions, &c->default_value)
                          : bind_definition(d->cx, &d->expressions, NULL, &c->now, n, &c->default_value);
    if (st != ST_DATATYPE_MISMATCH) {
        return st;
    }
    err_clear(d->cx->err);
    type_name_text(c->now.type, type);
    return ddl_fail(d, -1, ST_DATATYPE_MISMATCH, "%s for column \"%s\" cannot be cast automatically to type %s",
                    generated ? "generation expression" : "default", c->was->name, type);
}

/* Only USING has positions, as in PostgreSQL. */
static Status without_position(Ddl *d, Status st)
{
    if (st != ST_OK) {
        d->cx->err->position = 0;
    }
    return st;
}

static Status check_twice(const Retype *r)
{
    for (uint32_t i = 0; i < r->n; i++) {
        if (change_of(r, r->changes[i].was->attnum) != &r->changes[i]) {
            return ddl_fail(r->d, -1, ST_FEATURE_NOT_SUPPORTED, "cannot alter type of column \"%s\" twice",
                            r->changes[i].was->name);
        }
    }
    return ST_OK;
}

static Status read_change(Retype *r, const AstAlterTableCmd *cmd)
{
    Ddl *d = r->d;
    Change *c = &r->changes[r->n];
    const CatColumn *was = ddl_column(r->old, cmd->name);
    if (was == NULL) {
        return ddl_fail(d, -1, ST_UNDEFINED_COLUMN, "column \"%s\" of relation \"%s\" does not exist", cmd->name.p,
                        r->old->name);
    }
    *c = (Change){.def = AST_CAST(cmd->def, ColumnDef, COLUMN_DEF), .was = was, .now = *was};
    ValueType t = {0};
    TRY(without_position(d, bind_type(d->cx, &d->expressions, c->def->type, &t)));
    TRY(ddl_keep_type(d, type_declared(&t)));
    TRY(ddl_refuse_recursion(d, type_declared(&t), r->old->row_type));
    c->as_new =
        (CatColumnNew){.name = str_from(was->name), .type = type_declared(&t), .typmod = t.domain != 0 ? -1 : t.typmod};
    TRY(without_position(d, ddl_column_collation(d, c->def, &t, &c->as_new.collation)));
    c->now.type = c->as_new.type;
    c->now.typmod = c->as_new.typmod;
    c->now.collation = c->as_new.collation != 0 ? c->as_new.collation : t.collation;
    TRY(catalog_value_type(d->cx, d->v, c->now.type, c->now.typmod, &c->now.value_type));
    TRY(read_value(r, c));
    if (!cat_is_foreign(r->old)) {
        TRY(ddl_check_same_everywhere(d, r->old, c->value.expr));
    }
    TRY(read_default(r, c));
    r->n++;
    r->rewrites |= c->how == RELABEL_NONE;
    return ST_OK;
}

/* ---- what depends on the column ---- */

static Status depends(Ddl *d, CatAddress object, const CatColumn *c, const char *what)
{
    const char *name;
    TRY(ddl_in_words(d, object, &name));
    Status st = ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "cannot alter type of a column used %s", what);
    err_detail(d->cx->err, "%s depends on column \"%s\"", name, c->name);
    return st;
}

/* The column's own default is no obstacle; that of another one computes from this. */
static Status check_default(Ddl *d, const CatRelation *of, const CatColumn *c, Oid oid)
{
    const CatRelation *table = NULL;
    CatRow row;
    HeapValue key = cat_oid(oid);
    TRY(cat_find_one(d->cx, d->v, pg_attrdef_oid_index, &key, 1, &row));
    if (row.values == NULL) {
        return ST_OK;
    }
    TRY(ddl_again(d, cat_get_oid(&row.values[pg_attrdef_adrelid]), &table));
    const CatColumn *computed = &table->columns[row.values[pg_attrdef_adnum].u16 - 1];
    if (table->oid == of->oid && computed->attnum == c->attnum) {
        return ST_OK;
    }
    Status st = ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "cannot alter type of a column used by a generated column");
    err_detail(d->cx->err, "Column \"%s\" is used by generated column \"%s\".", c->name, computed->name);
    return st;
}

static Status holds_rows(Ddl *d, const CatRelation *of, CatAddress object)
{
    const char *name;
    TRY(ddl_in_words(d, object, &name));
    return of->kind == 'c' ? ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "cannot alter type \"%s\" because %s uses it",
                                      of->name, name)
                           : ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED,
                                      "cannot alter table \"%s\" because %s uses its row type", of->name, name);
}

STATUS ddl_may_retype(Ddl *d, const CatRelation *of, const CatColumn *c)
{
    CatDependency *by;
    uint32_t n;
    TRY(catalog_dependents(d->cx, d->v, (CatAddress){CLASS_RELATION, of->oid, c->attnum}, &by, &n));
    for (uint32_t i = 0; i < n; i++) {
        const CatRelation *rel = NULL;
        switch (by[i].object.class_id) {
        case CLASS_RELATION: /* indexes and sequences follow */
            TRY(ddl_again(d, by[i].object.oid, &rel));
            TRY(rel->kind == 'v' ? depends(d, by[i].object, c, "by a view or rule") : ST_OK);
            break;
        case CLASS_CONSTRAINT:
        case CLASS_STATISTICS: break;
        case CLASS_DEFAULT: TRY(check_default(d, of, c, by[i].object.oid)); break;
        case CLASS_REWRITE: return depends(d, by[i].object, c, "by a view or rule");
        case CLASS_TRIGGER: return depends(d, by[i].object, c, "in a trigger definition");
        case CLASS_POLICY: return depends(d, by[i].object, c, "in a policy definition");
        case CLASS_PUBLISHED_TABLE: return depends(d, by[i].object, c, "by a publication WHERE clause");
        case CLASS_FUNCTION: return depends(d, by[i].object, c, "by a function or procedure");
        default: return depends(d, by[i].object, c, "elsewhere");
        }
    }
    CatAddress user = {0};
    TRY(ddl_stored_value(d, of->row_type, &user));
    return user.oid != 0 ? holds_rows(d, of, user) : ST_OK;
}

/* ---- rows ---- */

/* A table to write into and nothing else: what hangs on it is made when all rows are there. */
static Status bare_table(Ddl *d, const CatRelation *rel, CatRelation *out)
{
    *out = *rel;
    out->columns = arena_copy(d->cx->arena, rel->columns, rel->n_columns * sizeof *rel->columns);
    if (out->columns == NULL) {
        return ctx_nomem(d->cx, rel->n_columns * sizeof *rel->columns);
    }
    for (uint16_t i = 0; i < rel->n_columns; i++) { /* every value is given */
        out->columns[i].identity = out->columns[i].generated = '\0';
        out->columns[i].default_text = NULL;
    }
    out->n_indexes = out->n_constraints = out->n_references = 0;
    out->has_foreign_key = false;
    out->kind = 'r';
    out->n_triggers = 0;
    out->fires = (CatTriggerEvents){0};
    return ST_OK;
}

static Status contains_nulls(Ddl *d, const CatRelation *rel)
{
    Str schema;
    const char *named = d->cx->err->column_name; /* a domain's error names none */
    const char *column = named != NULL ? arena_strdup(d->cx->arena, named) : NULL;
    if (column == NULL) {
        return ST_NOT_NULL_VIOLATION; /* in other words */
    }
    err_clear(d->cx->err);
    TRY(ddl_schema_text(d, rel->schema, &schema));
    Status st = ddl_fail(d, -1, ST_NOT_NULL_VIOLATION, "column \"%s\" of relation \"%s\" contains null values", column,
                         rel->name);
    err_object(d->cx->err, schema.p, rel->name, column, NULL);
    return st;
}

STATUS ddl_copy_rows(Ddl *d, const CatRelation *old, const CatRelation *now, const char *values, const char *order)
{
    CatRelation bare;
    TRY(bare_table(d, now, &bare));
    const BindGiven given[] = {{.name = "new", .rel = &bare}, {.name = "old", .rel = old}};
    const char *sql = ddl_text(d, "INSERT INTO \"new\" SELECT %s FROM ONLY \"old\"%s", values, order);
    TRY(sql != NULL ? ST_OK : ST_OUT_OF_MEMORY);
    const GivenRelations over = {given, ARRAY_LEN(given)};
    const InUseFilling outer = in_use_set_filling(d->s, (InUseFilling){.table = old->oid, .rows = true});
    table_changes_ignore(d->s, old->oid);
    Status st = frame_query(d->s, &(FrameOptions){.over = &over}, sql, NULL, NULL, NULL);
    table_changes_ignore(d->s, 0);
    (void)in_use_set_filling(d->s, outer);
    TRY(st == ST_NOT_NULL_VIOLATION ? contains_nulls(d, now) : st);
    for (uint16_t i = 0; i < now->n_indexes; i++) {
        TRY(ddl_fill_index(d, now->oid, now->indexes[i].oid));
    }
    return ST_OK;
}

STATUS ddl_rewrite_rows(Ddl *d, const CatRelation *old, const char *values)
{
    const CatRelation *now = NULL;
    TRY(capture_alter(d->s, old, FEED_REWRITTEN | CAPTURE_SILENT));
    TRY(catalog_renew_storage(d->cx, d->v, old->oid));
    TRY(ddl_again(d, old->oid, &now));
    return ddl_copy_rows(d, old, now, values, "");
}

static Status rewrite(Retype *r)
{
    Ddl *d = r->d;
    StrBuf sb;
    const char *comma = "";
    if (cat_is_foreign(r->old)) {
        return ST_OK;
    }
    strbuf_init(&sb, d->cx->budget);
    for (uint16_t i = 0; i < r->old->n_columns; i++) {
        const CatColumn *c = &r->old->columns[i];
        const Change *change = change_of(r, c->attnum);
        if (c->dropped) {
            continue;
        }
        strbuf_puts(&sb, comma);
        if (change != NULL) {
            strbuf_append(&sb, change->value.text.p, change->value.text.len);
        } else {
            catalog_quote(str_from(c->name), &sb);
        }
        comma = ", ";
    }
    Status st = sb.failed ? ctx_nomem(d->cx, sb.len) : ddl_rewrite_rows(d, &r->source, sb.p);
    strbuf_done(&sb);
    return st;
}

/* ---- what hangs on the columns ---- */

static Status reads_changed(Retype *r, CatAddress object, bool *out)
{
    CatDependency *on;
    uint32_t n;
    *out = false;
    TRY(catalog_dependencies(r->d->cx, r->d->v, object, &on, &n));
    for (uint32_t i = 0; i < n; i++) {
        *out |= on[i].object.class_id == CLASS_RELATION && on[i].object.oid == r->old->oid && on[i].object.sub != 0 &&
                change_of(r, (int16_t)on[i].object.sub) != NULL;
    }
    return ST_OK;
}

static bool has_own_collation(const CatRelation *table, const CatIndex *x)
{
    for (uint16_t k = 0; k < x->n_keys; k++) {
        const CatKeyColumn *key = &x->columns[k];
        if (key->attnum > 0 && key->type.collation != table->columns[key->attnum - 1].collation) {
            return true;
        }
    }
    return false;
}

static Status drop_exclusion(Retype *r, const CatConstraint *k, Remade *m)
{
    Ddl *d = r->d;
    TRY(ddl_constraint_definition(d, k->oid, &m->exclusion));
    m->exclusion->name = m->stmt->name;
    TRY(ddl_comment_of(d, (CatAddress){CLASS_CONSTRAINT, k->oid, 0}, &m->constraint_comment));
    return catalog_drop_constraint(d->cx, d->v, r->old->oid, k->oid);
}

/* Before anything changes: their texts mean what they say under the old types. */
static Status drop_computed_indexes(Retype *r)
{
    Ddl *d = r->d;
    r->remade = ARENA_ARRAY(d->cx->arena, Remade, r->old->n_indexes + 1u);
    if (r->remade == NULL) {
        return ctx_nomem(d->cx, r->old->n_indexes * sizeof *r->remade);
    }
    for (uint16_t i = 0; i < r->old->n_indexes; i++) {
        const CatIndex *x = &r->old->indexes[i];
        const CatConstraint *k = ddl_exclusion_of(r->old, x);
        bool reads = false;
        if (k != NULL) {
            TRY(reads_changed(r, (CatAddress){CLASS_CONSTRAINT, k->oid, 0}, &reads));
        } else if (x->expressions != NULL || x->predicate != NULL || has_own_collation(r->old, x)) {
            TRY(reads_changed(r, (CatAddress){CLASS_RELATION, x->oid, 0}, &reads));
        }
        if (reads && !(keeps_entries(r, x) && feature_is_active(d->v->catalog, FEATURE_RETYPING_IN_PLACE))) {
            Remade *m = &r->remade[r->n_remade++];
            m->clustered = x->clustered;
            m->replica_identity = x->replica_identity;
            m->oid = x->oid;
            TRY(tablespace_of(d, x->oid, &m->tablespace));
            TRY(catalog_dependents(d->cx, d->v, (CatAddress){CLASS_RELATION, x->oid, 0}, &m->dependents,
                                   &m->n_dependents));
            TRY(ddl_index_definition(d, x->oid, &m->stmt));
            TRY(ddl_comment_of(d, (CatAddress){CLASS_RELATION, x->oid, 0}, &m->comment));
            TRY(k != NULL ? drop_exclusion(r, k, m) : catalog_drop_index(d->cx, d->v, x->oid));
        }
    }
    return r->n_remade > 0 ? ddl_again(d, r->old->oid, &r->old) : ST_OK;
}

static Status move_foreign_keys(Ddl *d, const Remade *m, Oid index)
{
    for (uint32_t i = 0; i < m->n_dependents; i++) {
        const CatAddress key = m->dependents[i].object;
        const HeapValue oid = cat_oid(key.oid);
        CatRow row = {0};
        if (key.class_id == CLASS_CONSTRAINT) {
            TRY(cat_find_one(d->cx, d->v, pg_constraint_oid_index, &oid, 1, &row));
        }
        if (row.values == NULL || cat_get_oid(&row.values[pg_constraint_conindid]) != m->oid) {
            continue;
        }
        const CatRelation *child = NULL;
        TRY(ddl_open_oid(d, cat_get_oid(&row.values[pg_constraint_conrelid]), LOCK_ACCESS_EXCLUSIVE, &child));
        TRY(catalog_set_constraint(d->cx, d->v, child->oid, key.oid, pg_constraint_conindid, cat_oid(index)));
        TRY(catalog_independent(d->cx, d->v, key, (CatAddress){CLASS_RELATION, m->oid, 0}));
        TRY(catalog_depend(d->cx, d->v, key, (CatAddress){CLASS_RELATION, index, 0}, 'n'));
    }
    return ST_OK;
}

static Status make_again(Retype *r, const Remade *m)
{
    Ddl *d = r->d;
    const CatRelation *now = NULL;
    m->stmt->relation->inherit = true; /* the partitions have theirs already, to be attached */
    TRY(m->exclusion != NULL ? ddl_add_constraint(d, r->old->oid, m->exclusion, (Str){0}, true)
                             : ddl_create_index(d, m->stmt));
    TRY(ddl_again(d, r->old->oid, &now));
    for (uint16_t i = 0; i < now->n_indexes; i++) {
        const CatIndex *x = &now->indexes[i];
        if (str_eq(str_from(x->name), m->stmt->name)) {
            if (m->constraint_comment.len > 0) {
                const CatAddress constraint = {CLASS_CONSTRAINT, ddl_exclusion_of(now, x)->oid, 0};
                TRY(ddl_set_comment(d, constraint, m->constraint_comment));
            }
            TRY(m->clustered ? catalog_flag_index(d->cx, d->v, now, pg_index_indisclustered, x->oid) : ST_OK);
            if (m->replica_identity) {
                TRY(catalog_flag_index(d->cx, d->v, now, pg_index_indisreplident, x->oid));
            }
            TRY(tablespace_set(d, x->oid, m->tablespace));
            TRY(move_foreign_keys(d, m, x->oid));
            return m->comment.len > 0 ? ddl_set_comment(d, (CatAddress){CLASS_RELATION, x->oid, 0}, m->comment) : ST_OK;
        }
    }
    return ST_OK;
}

static Status retype_indexes(Retype *r)
{
    Ddl *d = r->d;
    for (uint16_t i = 0; i < r->old->n_indexes; i++) {
        const CatIndex *x = &r->old->indexes[i];
        bool uses = false;
        for (uint16_t k = 0; k < x->n_columns; k++) {
            const Change *c = change_of(r, x->columns[k].attnum);
            uses |= c != NULL;
            TRY(c != NULL ? ddl_check_key_collation(d, &(CatKeyColumn){.type.collation = c->now.collation,
                                                                       .opclass = x->columns[k].opclass})
                          : ST_OK);
        }
        if (!uses) {
            continue;
        }
        TRY(catalog_retype_index(d->cx, d->v, r->old->oid, x->oid, keeps_entries(r, x)));
        TRY(ddl_check_method(d, r->old->oid, x->oid, x->method));
        if (keeps_entries(r, x)) {
            TRY(catalog_keep_index_keys(d->cx, d->v, r->old->oid, x));
        } else if (!r->rewrites) {
            TRY(catalog_reset_index(d->cx, d->v, x->oid));
            TRY(ddl_fill_index(d, r->old->oid, x->oid));
        }
    }
    const bool may_keep = !r->rewrites && feature_is_active(d->v->catalog, FEATURE_RETYPING_IN_PLACE);
    for (uint32_t i = 0; may_keep && i < r->n; i++) {
        TRY(catalog_reword_indexes(d->cx, d->v, r->old->oid, r->changes[i].was->attnum));
    }
    return ST_OK;
}

static Status retype_reference(Retype *r, const CatReference *reference)
{
    const CatRelation *child = NULL;
    bool uses = false;
    TRY(ddl_again(r->d, reference->table, &child));
    for (uint16_t i = 0; i < child->n_constraints; i++) {
        const CatConstraint *k = &child->constraints[i];
        uses |= k->oid == reference->constraint && k->parent == 0 && !keeps_equality(r, k->ref_keys, k->n_ref_keys);
    }
    return uses ? ddl_check_foreign_key(r->d, reference->table, reference->constraint) : ST_OK;
}

/* A function or operator of the check does not take the new type. As in PostgreSQL, another of its name may. */
static Status resolve_check(Retype *r, const CatRelation *now, const CatConstraint *k)
{
    Ddl *d = r->d;
    const CatAddress self = {CLASS_CONSTRAINT, k->oid, 0};
    CatDependency *on = NULL;
    uint32_t n = 0;
    BindDefinition def;
    AstNode *shown = NULL;
    Str text;
    err_clear(d->cx->err);
    TRY(bind_shown(d->cx, &d->expressions, r->old, str_from(k->text), false, &text));
    TRY(parse_expr(NULL, d->cx, text.p, text.len, &shown));
    TRY(without_position(d, bind_definition(d->cx, &d->expressions, now, NULL, shown, &def)));
    TRY(catalog_dependencies(d->cx, d->v, self, &on, &n));
    for (uint32_t i = 0; i < n; i++) {
        TRY(on[i].type == 'n' && on[i].object.oid != now->oid ? catalog_independent(d->cx, d->v, self, on[i].object) : ST_OK);
    }
    TRY(ddl_depends_on_named(d, self, &def));
    return ddl_store_check(d, now, k, shown, true);
}

static Status retype_check(Retype *r, const CatRelation *now, const CatConstraint *k)
{
    Ddl *d = r->d;
    AstNode *n = NULL;
    BindDefinition def;
    TRY(parse_expr(&parse_stored, d->cx, k->text, strlen(k->text), &n));
    const Status st = bind_definition(d->cx, &d->expressions, now, NULL, n, &def);
    if (st != ST_OK) {
        return st == ST_UNDEFINED_FUNCTION ? resolve_check(r, now, k) : st;
    }
    return ddl_store_check(d, now, k, n, !keeps_meaning(r, def.expr));
}

static Status retype_constraints(Retype *r)
{
    Ddl *d = r->d;
    const CatRelation *now = NULL;
    TRY(ddl_again(d, r->old->oid, &now));
    for (uint16_t i = 0; i < r->old->n_constraints; i++) {
        const CatConstraint *k = &r->old->constraints[i];
        if (k->type == 'c' && changes_any(r, k->keys, k->n_keys)) {
            TRY(retype_check(r, now, k));
        } else if (k->type == 'f' && k->parent == 0 && !keeps_equality(r, k->keys, k->n_keys)) {
            TRY(ddl_check_foreign_key(d, now->oid, k->oid));
        }
    }
    for (uint16_t i = 0; i < now->n_references; i++) {
        TRY(retype_reference(r, &now->references[i]));
    }
    return ST_OK;
}

/* ---- the step ---- */

static Status change_catalog(Retype *r)
{
    Ddl *d = r->d;
    TRY(capture_alter(d->s, r->old, 0));
    for (uint32_t i = 0; i < r->n; i++) {
        const Change *c = &r->changes[i];
        TRY(ddl_may_retype(d, r->old, c->was));
        TRY(c->was->identity != '\0' ? ddl_retype_identity(d, r->old->oid, c->was->attnum, c->def->type) : ST_OK);
        TRY(catalog_set_column_type(d->cx, d->v, r->old->oid, c->was->attnum, &c->as_new));
        if (!r->rewrites && c->how != RELABEL_SAME) { /* earlier events have values of another type */
            TRY(capture_alter(d->s, r->old, FEED_REWRITTEN));
            if (c->how == RELABEL_WIDER) {
                TRY(catalog_widen_column(d->cx, d->v, r->old->oid, c->was, &c->now));
            }
        }
        CatAddress column = {CLASS_RELATION, r->old->oid, c->was->attnum};
        TRY(catalog_independent(d->cx, d->v, column, (CatAddress){CLASS_TYPE, c->was->type, 0}));
        TRY(catalog_depend(d->cx, d->v, column, (CatAddress){CLASS_TYPE, c->now.type, 0}, 'n'));
        TRY(catalog_independent(d->cx, d->v, column, (CatAddress){CLASS_COLLATION, c->was->collation, 0}));
        TRY(catalog_depend_on_collation(d->cx, d->v, column, c->now.collation));
        if (c->default_value.text.len != 0) {
            TRY(c->was->generated != '\0' ? ddl_store_generated(d, r->old, c->was, &c->default_value)
                                          : ddl_set_default(d, r->old->oid, c->was->attnum, &c->default_value));
        }
    }
    return ST_OK;
}

static Status read_changes(Ddl *d, const CatRelation *found, const AstList *commands, Retype *r)
{
    *r = (Retype){.d = d, .changes = ARENA_ARRAY(d->cx->arena, Change, commands->count + 1u)};
    if (r->changes == NULL) {
        return ctx_nomem(d->cx, commands->count * sizeof *r->changes);
    }
    r->source = *found;
    r->source.n_indexes = 0; /* some may be gone */
    TRY(ddl_again(d, found->oid, &r->old));
    for (uint32_t i = 0; i < commands->count; i++) {
        const AstAlterTableCmd *cmd = AST_CAST(commands->items[i], AlterTableCmd, ALTER_TABLE_CMD);
        if (cmd->kind == AST_ALTER_ALTER_COLUMN_TYPE) {
            TRY(read_change(r, cmd));
        }
    }
    return check_twice(r);
}

STATUS ddl_announce_retyping(Ddl *d, const CatRelation *found, const AstList *commands)
{
    Retype r;
    if (!event_triggers_watch_rewrites(d->s)) {
        return ST_OK;
    }
    TRY(read_changes(d, found, commands, &r));
    bool fires = r.rewrites;
    for (const Change *c = r.changes; c < r.changes + r.n; c++) {
        /* Integers widen in place. PostgreSQL rewrites them, and triggers rely on that to notice the change. */
        fires |= c->how == RELABEL_WIDER && c->now.value_type.oid != OID_NUMERIC;
    }
    return fires ? event_triggers_before_rewrite(d->s, r.old, REWRITE_COLUMN) : ST_OK;
}

STATUS ddl_alter_types(Ddl *d, const CatRelation *found, const AstList *commands)
{
    Retype r;
    TRY(read_changes(d, found, commands, &r));
    if (r.n == 0) {
        return ST_OK;
    }
    d->rebinds = true;
    TRY(drop_computed_indexes(&r));
    TRY(change_catalog(&r));
    for (uint16_t i = 0; i < found->n_indexes; i++) {
        if (catalog_index_takes_row(&found->indexes[i])) {
            session_types_changed(d->s); /* Its functions were compiled for the former row. */
        }
    }
    TRY(ddl_reword_statistics(d, found->oid, NULL, NULL));
    TRY(retype_indexes(&r));
    if (r.rewrites) {
        TRY(rewrite(&r));
    } else if (!keeps_rows(&r)) {
        TRY(stored_records_reindex(d, found->row_type));
    }
    for (uint32_t i = 0; i < r.n_remade; i++) {
        TRY(make_again(&r, &r.remade[i]));
    }
    TRY(retype_constraints(&r));
    d->rebinds = false;
    return ST_OK;
}

STATUS ddl_set_expression(Ddl *d, Oid table, Str column, AstNode *expr)
{
    Change c = {0};
    Retype r = {.d = d, .changes = &c, .n = 1, .rewrites = true};
    TRY(ddl_require_newest_format(d, "syntax", "SET EXPRESSION"));
    TRY(ddl_again(d, table, &r.old));
    c.was = ddl_column(r.old, column);
    if (c.was == NULL) {
        return ddl_fail(d, -1, ST_UNDEFINED_COLUMN, "column \"%s\" of relation \"%s\" does not exist", column.p,
                        r.old->name);
    }
    if (c.was->generated == '\0') {
        return ddl_fail(d, -1, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                        "column \"%s\" of relation \"%s\" is not a generated column", column.p, r.old->name);
    }
    TRY(ddl_generated_value(d, r.old, c.was, expr, &d->expressions, &c.value));
    TRY(event_triggers_before_rewrite(d->s, r.old, REWRITE_DEFAULT));
    r.source = *r.old;
    r.source.n_indexes = 0;
    TRY(capture_alter(d->s, r.old, 0));
    TRY(ddl_store_generated(d, r.old, c.was, &c.value));
    TRY(catalog_forget_column_statistics(d->cx, d->v, table, c.was->attnum));
    TRY(rewrite(&r));
    return retype_constraints(&r);
}
