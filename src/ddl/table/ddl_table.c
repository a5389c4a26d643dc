/*
 * ddl/table/ddl_table.c: CREATE TABLE and CREATE FOREIGN TABLE, and what a column definition says.
 *
 * The table is made first, then its DEFAULT and CHECK expressions are bound to it, then come the indexes: so each step works on
 * what the catalog says, as ALTER TABLE does, and the two share their code.
 */
#include "catalog/extension/members.h"
#include "catalog/upgrade/features.h"
#include "ddl/foreign/foreign.h"
#include "ddl/locale/collation.h"
#include "ddl/table/history.h"
#include "ddl/ddl_int.h"
#include "ddl/partition/hierarchy.h"
#include "ddl/shard/place.h"
#include "ddl/table/typed_table.h"
#include "ddl/tablespace/tablespace.h"
#include "types/system_row.h"

/* ---- column definitions ---- */

/* serial and its kin: an integer with a sequence of its own behind it. */
static Status serial_type(Ddl *d, const AstColumnDef *def, ValueType *out, bool *out_serial)
{
    static const struct {
        const char *name;
        Oid type;
    } serials[] = {{"serial", OID_INT4},  {"serial4", OID_INT4},     {"bigserial", OID_INT8},
                   {"serial8", OID_INT8}, {"smallserial", OID_INT2}, {"serial2", OID_INT2}};
    const AstNames *n = &def->type->names;
    *out_serial = false;
    for (unsigned i = 0; n->count == 1 && i < ARRAY_LEN(serials); i++) {
        if (str_eq(n->items[0], str_from(serials[i].name))) {
            *out = value_type_of(serials[i].type);
            *out_serial = true;
        }
    }
    return *out_serial && def->type->array_bounds.count > 0
               ? ddl_fail(d, def->type->node.location, ST_FEATURE_NOT_SUPPORTED, "array of serial is not implemented")
               : ST_OK;
}

STATUS ddl_column_collation(Ddl *d, const AstColumnDef *def, const ValueType *t, Oid *out)
{
    const AstCollateClause *c = def->collation;
    *out = 0;
    return c != NULL ? ddl_collate_clause(d, &c->name, t, c->node.location, out) : ST_OK;
}

typedef struct NullWords {
    bool null, not_null;
} NullWords;

static Status nullability(Ddl *d, const char *table, const AstConstraint *c, NullWords *seen, DdlColumn *out)
{
    bool not_null = c->kind == AST_CONSTRAINT_NOT_NULL;
    if (not_null ? seen->null : seen->not_null) {
        return ddl_fail(d, c->node.location, ST_SYNTAX_ERROR,
                        "conflicting NULL/NOT NULL declarations for column \"%s\" of table \"%s\"", out->as_new.name.p,
                        table);
    }
    seen->null |= !not_null;
    seen->not_null |= not_null;
    out->as_new.not_null |= not_null && !c->no_inherit;
    return ST_OK;
}

static Status both(Ddl *d, const char *table, int32_t location, const char *what, const DdlColumn *c)
{
    return ddl_fail(d, location, ST_SYNTAX_ERROR, "%s specified for column \"%s\" of table \"%s\"", what,
                    c->as_new.name.p, table);
}

static Status identity(Ddl *d, const char *table, const AstConstraint *c, const NullWords *seen, DdlColumn *out)
{
    if (out->identity != NULL) {
        return ddl_fail(d, c->node.location, ST_SYNTAX_ERROR,
                        "multiple identity specifications for column \"%s\" of table \"%s\"", out->as_new.name.p,
                        table);
    }
    if (seen->null) {
        return ddl_fail(d, c->node.location, ST_SYNTAX_ERROR,
                        "conflicting NULL/NOT NULL declarations for column \"%s\" of table \"%s\"", out->as_new.name.p,
                        table);
    }
    out->identity = c;
    out->as_new.not_null = true;
    return out->default_value != NULL ? both(d, table, c->node.location, "both default and identity", out)
           : out->generated != NULL   ? both(d, table, c->node.location, "both identity and generation expression", out)
                                      : ST_OK;
}

static Status generated(Ddl *d, const char *table, const AstConstraint *c, DdlColumn *out)
{
    if (out->generated != NULL) {
        return ddl_fail(d, c->node.location, ST_SYNTAX_ERROR,
                        "multiple generation clauses specified for column \"%s\" of table \"%s\"", out->as_new.name.p,
                        table);
    }
    if (c->generated_when == 'v') {
        TRY(feature_require(d->v->catalog, FEATURE_VIRTUAL_COLUMNS, out->as_new.name.p, d->cx->err));
    }
    out->generated = c;
    return out->default_value != NULL ? both(d, table, c->node.location, "both default and generation expression", out)
           : out->identity != NULL    ? both(d, table, c->node.location, "both identity and generation expression", out)
                                      : ST_OK;
}

/* NULL: it is a constraint of its own. */
static const char *timing_clause(const AstConstraint *c)
{
    switch (c->kind) {
    case AST_CONSTRAINT_ATTR_DEFERRABLE: return "DEFERRABLE";
    case AST_CONSTRAINT_ATTR_NOT_DEFERRABLE: return "NOT DEFERRABLE";
    case AST_CONSTRAINT_ATTR_DEFERRED: return "INITIALLY DEFERRED";
    case AST_CONSTRAINT_ATTR_IMMEDIATE: return "INITIALLY IMMEDIATE";
    default: return NULL;
    }
}

/* Such clauses follow the key that they are about, at most one of each pair. */
static Status check_timing_clauses(Ddl *d, const AstList *constraints)
{
    const AstConstraint *deferrable = NULL, *initially = NULL;
    bool after_key = false;
    for (uint32_t i = 0; i < constraints->count; i++) {
        const AstConstraint *c = AST_CAST(constraints->items[i], Constraint, CONSTRAINT);
        const char *clause = timing_clause(c);
        if (clause == NULL) {
            after_key = c->kind == AST_CONSTRAINT_PRIMARY || c->kind == AST_CONSTRAINT_UNIQUE ||
                        c->kind == AST_CONSTRAINT_FOREIGN;
            deferrable = initially = NULL;
            continue;
        }
        if (!after_key) {
            return ddl_fail(d, c->node.location, ST_SYNTAX_ERROR, "misplaced %s clause", clause);
        }
        bool is_initially = c->kind == AST_CONSTRAINT_ATTR_DEFERRED || c->kind == AST_CONSTRAINT_ATTR_IMMEDIATE;
        const AstConstraint **seen = is_initially ? &initially : &deferrable;
        if (*seen != NULL) {
            return ddl_fail(d, c->node.location, ST_SYNTAX_ERROR, "multiple %s clauses not allowed",
                            is_initially ? "INITIALLY IMMEDIATE/DEFERRED" : "DEFERRABLE/NOT DEFERRABLE");
        }
        *seen = c;
        if (deferrable != NULL && deferrable->kind == AST_CONSTRAINT_ATTR_NOT_DEFERRABLE && initially != NULL &&
            initially->kind == AST_CONSTRAINT_ATTR_DEFERRED) {
            return ddl_fail(d, c->node.location, ST_SYNTAX_ERROR,
                            "constraint declared INITIALLY DEFERRED must be DEFERRABLE");
        }
    }
    return ST_OK;
}

/* Applies DEFERRABLE or INITIALLY DEFERRED to the key before it. */
static Status defer(Ddl *d, const AstConstraint *c, DdlColumn *out)
{
    ASSERT(out->n_keys_and_checks > 0); /* check_timing_clauses */
    const AstConstraint *before = out->keys_and_checks[out->n_keys_and_checks - 1];
    AstConstraint *deferred = arena_copy(d->cx->arena, before, sizeof *before);
    if (deferred == NULL) {
        return ctx_nomem(d->cx, sizeof *before);
    }
    deferred->deferrable = true;
    deferred->init_deferred |= c->kind == AST_CONSTRAINT_ATTR_DEFERRED;
    out->keys_and_checks[out->n_keys_and_checks - 1] = deferred;
    return ST_OK;
}

static Status column_constraint(Ddl *d, const char *table, const AstConstraint *c, NullWords *seen, DdlColumn *out)
{
    switch (c->kind) {
    case AST_CONSTRAINT_NULL: return nullability(d, table, c, seen, out);
    case AST_CONSTRAINT_NOT_NULL:
        TRY(nullability(d, table, c, seen, out));
        if (c->name.p == NULL && !c->no_inherit && d->s->facts.postgres_version < 18) {
            return ST_OK;
        }
        break;
    case AST_CONSTRAINT_DEFAULT:
        if (out->default_value != NULL) {
            return ddl_fail(d, c->node.location, ST_SYNTAX_ERROR,
                            "multiple default values specified for column \"%s\" of table \"%s\"", out->as_new.name.p,
                            table);
        }
        out->default_value = c;
        return out->identity != NULL ? both(d, table, c->node.location, "both default and identity", out)
               : out->generated != NULL
                   ? both(d, table, c->node.location, "both default and generation expression", out)
                   : ST_OK;
    case AST_CONSTRAINT_IDENTITY: return identity(d, table, c, seen, out);
    case AST_CONSTRAINT_GENERATED: return generated(d, table, c, out);
    case AST_CONSTRAINT_EXCLUSION: return ddl_unsupported(d, c->node.location, "EXCLUDE");
    case AST_CONSTRAINT_ATTR_DEFERRABLE:
    case AST_CONSTRAINT_ATTR_DEFERRED: return defer(d, c, out);
    case AST_CONSTRAINT_ATTR_NOT_DEFERRABLE:
    case AST_CONSTRAINT_ATTR_IMMEDIATE: return ST_OK;
    case AST_CONSTRAINT_PRIMARY:
    case AST_CONSTRAINT_UNIQUE:
    case AST_CONSTRAINT_FOREIGN:
    case AST_CONSTRAINT_CHECK: break;
    }
    if (out->n_keys_and_checks == ARRAY_LEN(out->keys_and_checks)) {
        return ddl_fail(d, c->node.location, ST_PROGRAM_LIMIT_EXCEEDED,
                        "a column definition can have at most %zu constraints", ARRAY_LEN(out->keys_and_checks));
    }
    out->keys_and_checks[out->n_keys_and_checks++] = c;
    return ST_OK;
}

static Status column_type(Ddl *d, const AstColumnDef *def, DdlColumn *out)
{
    ValueType t = {0};
    TRY(serial_type(d, def, &t, &out->serial));
    TRY(out->serial ? ST_OK : bind_type(d->cx, &d->bind, def->type, &t));
    TRY(ddl_keep_type(d, type_declared(&t)));
    out->as_new.type = type_declared(&t);
    out->as_new.typmod = t.domain != 0 ? -1 : t.typmod;
    return ddl_column_collation(d, def, &t, &out->as_new.collation);
}

STATUS ddl_column_definition(Ddl *d, const char *table, const AstColumnDef *def, DdlColumn *out)
{
    NullWords seen = {0};
    *out = (DdlColumn){.as_new = {.name = def->name}, .storage = def->storage, .compression = def->compression};
    if (def->storage.p != NULL || def->compression.p != NULL) {
        TRY(ddl_require_newest_format(d, "STORAGE or COMPRESSION of the column", def->name.p));
    }
    TRY(def->type != NULL ? column_type(d, def, out) : ST_OK); /* a partition takes it from its parent */
    TRY(check_timing_clauses(d, &def->constraints));
    for (uint32_t i = 0; i < def->constraints.count; i++) {
        TRY(column_constraint(d, table, AST_CAST(def->constraints.items[i], Constraint, CONSTRAINT), &seen, out));
    }
    if (out->serial && out->default_value != NULL) {
        return both(d, table, out->default_value->node.location, "multiple default values", out);
    }
    if (out->serial && out->identity != NULL) {
        return both(d, table, out->identity->node.location, "both default and identity", out);
    }
    if (out->serial && out->generated != NULL) {
        return both(d, table, -1, "both default and generation expression", out);
    }
    out->as_new.not_null |= out->serial;
    return ST_OK;
}

/* ---- defaults ---- */

STATUS ddl_set_default(Ddl *d, Oid table, int16_t attnum, const BindDefinition *def)
{
    if (expr_is_null_const(def->expr)) { /* DEFAULT NULL is none */
        return catalog_set_default(d->cx, d->v, table, attnum, (Str){"", 0});
    }
    TRY(catalog_set_default(d->cx, d->v, table, attnum, def->text));
    return ddl_default_depends(d, table, attnum, def);
}

STATUS ddl_default_depends(Ddl *d, Oid table, int16_t attnum, const BindDefinition *def)
{
    CatRow row;
    HeapValue key[2] = {cat_oid(table), cat_int2(attnum)};
    if (def->n_relations + def->n_types + def->n_routines == 0) {
        return ST_OK;
    }
    TRY(cat_find_one(d->cx, d->v, pg_attrdef_adrelid_adnum_index, key, 2, &row));
    if (row.values == NULL) {
        return ST_OK;
    }
    CatAddress object = {CLASS_DEFAULT, cat_get_oid(&row.values[pg_attrdef_oid]), 0};
    return ddl_depends_on_named(d, object, def);
}

STATUS ddl_depends_on_named(Ddl *d, CatAddress object, const BindDefinition *def)
{
    for (uint32_t i = 0; i < def->n_relations; i++) {
        TRY(catalog_depend(d->cx, d->v, object, (CatAddress){CLASS_RELATION, def->relations[i], 0}, 'n'));
    }
    for (uint32_t i = 0; i < def->n_types; i++) {
        TRY(ddl_depends_on_type(d, object, def->types[i]));
    }
    TRY(ddl_depends_on_routines(d, object, def->routines, def->n_routines));
    return ddl_depends_on_fields(d, object, def->fields, def->n_fields);
}

/* The sequence behind a column, which is there already, and what the column takes from it. */
STATUS ddl_column_sequence(Ddl *d, Oid table, int16_t attnum, const DdlColumn *column)
{
    const CatRelation *rel = NULL;
    Oid sequence;
    if (!column->serial && column->identity == NULL) {
        return ST_OK;
    }
    TRY(ddl_again(d, table, &rel));
    TRY(ddl_sequence_of_column(d, rel, &rel->columns[attnum - 1],
                               column->identity != NULL ? &column->identity->options : NULL, column->identity != NULL,
                               &sequence));
    if (column->identity != NULL) {
        return catalog_set_identity(d->cx, d->v, table, attnum, column->identity->generated_when);
    }
    const char *text = ddl_text(d, "nextval('%u'::regclass)", sequence);
    if (text == NULL) {
        return d->cx->err->status;
    }
    BindDefinition def = {.text = str_from(text), .relations = &sequence, .n_relations = 1};
    TRY(catalog_set_default(d->cx, d->v, table, attnum, def.text));
    return ddl_default_depends(d, table, attnum, &def);
}

/* ---- the table ---- */

typedef struct NewConstraint {
    const AstConstraint *c;
    Str column; /* empty: of the table */
} NewConstraint;

typedef struct Create {
    Ddl *d;
    const AstCreateForeignTableStmt *foreign; /* NULL: the table is not foreign */
    const char *table;
    Oid oid;
    DdlColumn *columns;
    CatColumnNew *as_new;
    uint32_t n_columns;
    NewConstraint *constraints; /* as written */
    uint32_t n_constraints;
    DdlLike *likes;
    uint32_t n_likes, likes_read;
} Create;

static Status refuse_features(Ddl *d, const AstCreateStmt *q)
{
    TRY(ddl_check_tablespace(d, q->tablespace));
    return ddl_check_table_method(d, q->access_method);
}

/* Room for all constraints and columns: a column's constraints are counted by its definition, columns of LIKE in the table it names. */
static Status allocate(Create *c, const AstList *elements)
{
    uint32_t constraints = 0, columns = elements->count;
    c->likes = ARENA_ARRAY(c->d->cx->arena, DdlLike, elements->count + 1u);
    if (c->likes == NULL) {
        return ctx_nomem(c->d->cx, elements->count * sizeof *c->likes);
    }
    for (uint32_t i = 0; i < elements->count; i++) {
        const AstNode *n = elements->items[i];
        constraints += n->tag == AST_COLUMN_DEF ? ((const AstColumnDef *)n)->constraints.count : 1;
        if (n->tag == AST_TABLE_LIKE) {
            TRY(ddl_like_open(c->d, (const AstTableLike *)n, &c->likes[c->n_likes]));
            if (c->foreign != NULL) {
                c->likes[c->n_likes].options &=
                    ~(AST_LIKE_INDEXES | AST_LIKE_IDENTITY | AST_LIKE_STORAGE | AST_LIKE_COMPRESSION);
            }
            columns += c->likes[c->n_likes++].from->n_columns;
        }
    }
    c->columns = ARENA_ARRAY(c->d->cx->arena, DdlColumn, columns + 1u);
    c->as_new = ARENA_ARRAY(c->d->cx->arena, CatColumnNew, columns + 1u);
    c->constraints = ARENA_ARRAY(c->d->cx->arena, NewConstraint, constraints + 1u);
    return c->columns != NULL && c->as_new != NULL && c->constraints != NULL
               ? ST_OK
               : ctx_nomem(c->d->cx, columns * sizeof *c->columns);
}

static Status take_column(Create *c)
{
    const CatColumnNew *as_new = &c->columns[c->n_columns].as_new;
    for (uint32_t i = 0; i < c->n_columns; i++) {
        if (str_eq(c->as_new[i].name, as_new->name)) {
            return ddl_fail(c->d, -1, ST_DUPLICATE_COLUMN, "column \"%s\" specified more than once", as_new->name.p);
        }
    }
    c->as_new[c->n_columns++] = *as_new;
    return ST_OK;
}

static Status read_like(Create *c)
{
    const CatRelation *from = c->likes[c->likes_read++].from;
    for (uint16_t i = 0; i < from->n_columns; i++) {
        const CatColumn *k = &from->columns[i];
        if (k->dropped) {
            continue;
        }
        Oid type = k->type;
        if (from->oid < OID_FIRST_NORMAL || type_is_system_row(&k->value_type)) {
            type = type_declared(&k->value_type); /* The domains of information_schema become their base types. */
            TRY(ddl_keep_type(c->d, type));
        }
        c->columns[c->n_columns] = (DdlColumn){.as_new = {.name = str_from(k->name),
                                                          .type = type,
                                                          .typmod = k->typmod,
                                                          .collation = k->collation,
                                                          .not_null = k->not_null}};
        TRY(take_column(c));
    }
    return ST_OK;
}

static Status read_element(Create *c, AstNode *n)
{
    if (n->tag == AST_CONSTRAINT) {
        c->constraints[c->n_constraints++] = (NewConstraint){.c = (const AstConstraint *)n};
        return ST_OK;
    }
    if (n->tag == AST_TABLE_LIKE) {
        return read_like(c);
    }
    const AstColumnDef *def = (const AstColumnDef *)n;
    DdlColumn *column = &c->columns[c->n_columns];
    TRY(ddl_column_definition(c->d, c->table, def, column));
    TRY(take_column(c));
    for (unsigned i = 0; i < column->n_keys_and_checks; i++) {
        c->constraints[c->n_constraints++] = (NewConstraint){column->keys_and_checks[i], def->name};
    }
    return ST_OK;
}

static Status inherit_columns(Create *c, const AstCreateStmt *q, const DdlTables *parents)
{
    TRY(q->of_type != NULL ? typed_table_columns(c->d, q->of_type, &c->columns, &c->n_columns)
                           : ddl_merge_columns(c->d, q, parents, &c->columns, &c->n_columns));
    c->as_new = ARENA_ARRAY(c->d->cx->arena, CatColumnNew, c->n_columns + 1u);
    if (c->as_new == NULL) {
        return ctx_nomem(c->d->cx, c->n_columns * sizeof *c->as_new);
    }
    for (uint32_t i = 0; i < c->n_columns; i++) {
        c->as_new[i] = c->columns[i].as_new;
    }
    return ST_OK;
}

static Status mark_inherited(Create *c)
{
    for (uint32_t i = 0; i < c->n_columns && c->columns[i].inherited > 0; i++) {
        TRY(ddl_set_column_origin(c->d, c->oid, (int16_t)(i + 1), c->columns[i].inherited, c->columns[i].also_local));
    }
    return ST_OK;
}

static Status one_primary_key(Create *c)
{
    bool seen = false;
    for (uint32_t i = 0; i < c->n_constraints; i++) {
        const AstConstraint *k = c->constraints[i].c;
        if (k->kind == AST_CONSTRAINT_PRIMARY && seen) {
            return ddl_fail(c->d, k->node.location, ST_INVALID_TABLE_DEFINITION,
                            "multiple primary keys for table \"%s\" are not allowed", c->table);
        }
        seen |= k->kind == AST_CONSTRAINT_PRIMARY;
    }
    return ST_OK;
}

/* All are called generated first: none may read another, wherever it stands. */
static Status add_generated(Create *c)
{
    for (uint32_t i = 0; i < c->n_columns; i++) {
        const AstConstraint *clause = c->columns[i].generated;
        if (clause != NULL) {
            TRY(catalog_set_generated(c->d->cx, c->d->v, c->oid, (int16_t)(i + 1), clause->generated_when));
        }
    }
    for (uint32_t i = 0; i < c->n_columns; i++) {
        TRY(c->columns[i].generated != NULL
                ? ddl_set_generated(c->d, c->oid, (int16_t)(i + 1), c->columns[i].generated->expr)
                : ST_OK);
    }
    return ST_OK;
}

/* `options` are those of LIKE. */
static Status copy_storage(Create *c, const CatRelation *from, int options)
{
    Ddl *d = c->d;
    const CatRelation *to = NULL;
    TRY(ddl_again(d, c->oid, &to));
    for (const CatColumn *k = from->columns; k < from->columns + from->n_columns; k++) {
        const HeapValue key[] = {cat_oid(from->oid), cat_int2(k->attnum)};
        CatRow row;
        TRY(cat_find_one(d->cx, d->v, pg_attribute_relid_attnum_index, key, ARRAY_LEN(key), &row));
        if (k->dropped || row.values == NULL) {
            continue;
        }
        const HeapValue storage = row.values[pg_attribute_attstorage], method = row.values[pg_attribute_attcompression];
        if ((options & AST_LIKE_STORAGE) != 0 && storage.u8 != (uint8_t)type_by_oid(k->value_type.oid)->storage) {
            TRY(catalog_set_attribute(d->cx, d->v, c->oid, ddl_column(to, str_from(k->name))->attnum,
                                      pg_attribute_attstorage, storage));
        }
        if ((options & AST_LIKE_COMPRESSION) != 0 && method.u8 != 0) {
            TRY(catalog_set_attribute(d->cx, d->v, c->oid, ddl_column(to, str_from(k->name))->attnum,
                                      pg_attribute_attcompression, method));
        }
    }
    return ST_OK;
}

static Status inherit_storage(Create *c, const DdlTables *parents)
{
    for (uint32_t i = 0; i < parents->n; i++) {
        TRY(copy_storage(c, parents->v[i], AST_LIKE_ALL));
    }
    for (uint32_t i = 0; i < c->n_likes; i++) {
        TRY(copy_storage(c, c->likes[i].from, c->likes[i].options));
    }
    return ST_OK;
}

static Status add_defaults(Create *c)
{
    const CatRelation *rel = NULL;
    TRY(ddl_again(c->d, c->oid, &rel));
    for (uint32_t i = 0; i < c->n_columns; i++) {
        BindDefinition def;
        TRY(ddl_tune_new_column(c->d, rel, &rel->columns[i], &c->columns[i]));
        TRY(ddl_column_sequence(c->d, c->oid, (int16_t)(i + 1), &c->columns[i]));
        if (c->columns[i].default_value == NULL) {
            continue;
        }
        TRY(bind_definition(c->d->cx, &c->d->expressions, rel, &rel->columns[i], c->columns[i].default_value->expr,
                            &def));
        TRY(ddl_set_default(c->d, c->oid, (int16_t)(i + 1), &def));
    }
    return ST_OK;
}

/* PostgreSQL's order: checks, the primary key, unique constraints, foreign keys. */
static unsigned rank(const NewConstraint *n)
{
    return n->c->kind == AST_CONSTRAINT_CHECK     ? 0
           : n->c->kind == AST_CONSTRAINT_PRIMARY ? 1
           : n->c->kind == AST_CONSTRAINT_UNIQUE  ? 2
                                                  : 3;
}

/* Does an earlier index have the very same columns and rules? Then this constraint adds nothing, and PostgreSQL makes none. */
static bool is_redundant(const Create *c, uint32_t at)
{
    const NewConstraint *n = &c->constraints[at];
    for (uint32_t i = 0; i < c->n_constraints; i++) {
        const NewConstraint *o = &c->constraints[i];
        bool before = rank(o) < rank(n) || (rank(o) == rank(n) && i < at);
        const Str *a = n->column.len != 0 ? &n->column : n->c->keys.items;
        const Str *b = o->column.len != 0 ? &o->column : o->c->keys.items;
        uint32_t n_a = n->column.len != 0 ? 1 : n->c->keys.count, n_b = o->column.len != 0 ? 1 : o->c->keys.count;
        bool same = rank(n) == 2 && (rank(o) == 1 || rank(o) == 2) && before && n_a == n_b && n->c->name.p == NULL;
        same = same && n->c->deferrable == o->c->deferrable && n->c->init_deferred == o->c->init_deferred &&
               n->c->nulls_not_distinct == o->c->nulls_not_distinct && n->c->has_period == o->c->has_period;
        for (uint32_t k = 0; same && k < n_a; k++) {
            same = str_eq(a[k], b[k]);
        }
        if (same) {
            return true;
        }
    }
    return false;
}

static Status add_constraints(Create *c)
{
    for (unsigned r = 0; r <= 3; r++) {
        for (uint32_t i = 0; i < c->n_likes && r == 1;
             i++) { /* after the checks that were written, before the indexes */
            c->likes[i].table = c->oid;
            TRY(ddl_like_expand(c->d, &c->likes[i]));
        }
        for (uint32_t i = 0; i < c->n_constraints; i++) {
            const NewConstraint *n = &c->constraints[i];
            if (rank(n) == r && !is_redundant(c, i)) {
                /* A new foreign table may have rows, so NOT VALID stays. */
                TRY(ddl_add_constraint(c->d, c->oid, n->c, n->column, c->foreign != NULL));
            }
        }
    }
    return ST_OK;
}

static Status exists_already(Ddl *d, const AstCreateStmt *q, Oid schema, bool *out)
{
    Oid other;
    TRY(catalog_relation_oid(d->cx, d->v, schema, q->relation->name, &other));
    *out = other != 0;
    if (*out && q->if_not_exists) {
        TRY(catalog_script_may_reuse(d->cx, d->v, (CatAddress){CLASS_RELATION, other, 0}, "relation", q->relation->name));
        session_notice(d->s, "NOTICE", ST_DUPLICATE_TABLE, NULL, "relation \"%s\" already exists, skipping",
                       q->relation->name.p);
        return ST_OK;
    }
    return *out ? ddl_fail(d, -1, ST_DUPLICATE_TABLE, "relation \"%s\" already exists", q->relation->name.p) : ST_OK;
}

/* What only tables have that are not permanent. */
static Status set_persistence(Ddl *d, const AstCreateStmt *q, Oid table, Oid schema)
{
    if (q->relation->persistence == 'u') {
        return catalog_set_relation(d->cx, d->v, table, pg_class_relpersistence, cat_char('u'));
    }
    if (q->on_commit == AST_ONCOMMIT_NONE) {
        return ST_OK;
    }
    if (schema != d->v->temp) {
        return ddl_fail(d, -1, ST_INVALID_TABLE_DEFINITION, "ON COMMIT can only be used on temporary tables");
    }
    return q->on_commit != AST_ONCOMMIT_PRESERVE_ROWS
               ? session_on_commit(d->s, table, q->on_commit == AST_ONCOMMIT_DROP)
               : ST_OK;
}

static Status create(Ddl *d, const AstCreateStmt *q, const AstCreateForeignTableStmt *foreign)
{
    Create c = {.d = d, .foreign = foreign, .table = q->relation->name.p};
    DdlTables parents;
    Oid schema;
    bool exists;
    TRY(refuse_features(d, q));
    TRY(ddl_creation_schema(d, q->relation, &schema));
    if (q->if_not_exists) {
        TRY(exists_already(d, q, schema, &exists));
        if (exists) {
            return ST_OK;
        }
    }
    TRY(ddl_open_parents(d, q, schema, &parents));
    TRY(allocate(&c, &q->elements));
    for (uint32_t i = 0; i < q->elements.count; i++) {
        TRY(read_element(&c, q->elements.items[i]));
    }
    TRY(parents.n > 0 || q->of_type != NULL ? inherit_columns(&c, q, &parents) : ST_OK);
    TRY(one_primary_key(&c));
    TRY(exists_already(d, q, schema, &exists));
    TRY(foreign != NULL ? foreign_table_create(d, foreign, schema, c.as_new, c.n_columns, &c.oid)
                        : catalog_create_table(d->cx, d->v, schema, q->relation->name, c.as_new, c.n_columns, &c.oid));
    TRY(set_persistence(d, q, c.oid, schema));
    if (foreign == NULL) {
        TRY(tablespace_place(d, c.oid, q->tablespace, q->partition_bound != NULL ? parents.v[0]->oid : 0));
    }
    TRY(default_acl_of_relation(d, 'r', c.oid, schema));
    TRY(ddl_set_options(d, c.oid, 'r', &q->options, false));
    TRY(q->of_type != NULL ? typed_table_set(d, c.oid, q->of_type) : ST_OK);
    TRY(inherit_storage(&c, &parents));
    TRY(add_defaults(&c));
    TRY(add_generated(&c));
    TRY(mark_inherited(&c));
    TRY(ddl_join_parents(d, q, &parents, c.oid));
    TRY(add_constraints(&c));
    TRY(ddl_place_new_table(d, c.oid, q->partition_bound != NULL ? parents.v[0] : NULL, &q->options));
    return capture_created(d->s, c.oid);
}

STATUS ddl_create_table(Ddl *d, const AstCreateStmt *q)
{
    /* A child without elements of its own has only copies of its parents' expressions. */
    d->rebinds = q->inherits.count > 0 && q->elements.count == 0 && q->partition_spec == NULL;
    const Status st = create(d, q, NULL);
    d->rebinds = false;
    return st;
}

STATUS ddl_create_foreign_table(Ddl *d, const AstCreateForeignTableStmt *q)
{
    return create(d, q->table, q);
}
