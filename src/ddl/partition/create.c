/*
 * ddl/partition/create.c: CREATE TABLE with INHERITS or PARTITION OF.
 *
 * Inherited columns become definitions as if they had been written, with their defaults parsed from the parent's text.
 */
#include "catalog/objects/foreign.h"
#include "catalog/shard/placement.h"
#include "ddl/partition/hierarchy.h"
#include "parse/parse.h"

/* ---- the parents ---- */

static Status check_parent(Ddl *d, const AstCreateStmt *q, const CatRelation *parent, bool temporary)
{
    const bool is_partition = q->partition_bound != NULL;
    const char *name = parent->name;
    if (!cat_is_table_or_foreign(parent)) {
        return ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "inherited relation \"%s\" is not a table or foreign table", name);
    }
    TRY(ddl_own_relation(d, parent));
    if (!is_partition && (parent->partitioning != NULL || parent->is_partition)) {
        return ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "cannot inherit from %s \"%s\"",
                        parent->partitioning != NULL ? "partitioned table" : "partition", name);
    }
    if (is_partition && temporary != (parent->persistence == 't')) {
        return ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "cannot create a %s relation as partition of %s relation \"%s\"",
                        temporary ? "temporary" : "permanent", temporary ? "permanent" : "temporary", name);
    }
    if (!temporary && parent->persistence == 't') {
        return ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "cannot inherit from temporary relation \"%s\"", name);
    }
    if (is_partition && parent->partitioning == NULL) {
        return ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION, "\"%s\" is not partitioned", name);
    }
    return is_partition ? ddl_not_in_use(d, parent, "CREATE TABLE .. PARTITION OF") : ST_OK;
}

static Status check_partitioned(Ddl *d, const AstCreateStmt *q)
{
    if (q->inherits.count > 0 && q->partition_bound == NULL) {
        return ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION, "cannot create partitioned table as inheritance child");
    }
    if (q->access_method.p != NULL) {
        return ddl_unsupported(d, -1, "specifying a table access method on a partitioned table");
    }
    for (uint32_t i = 0; i < q->options.count; i++) {
        const Str name = AST_CAST(q->options.items[i], DefElem, DEF_ELEM)->name;
        if (!str_eq(name, STR_LIT("oids")) && !str_eq(name, STR_LIT("history")) && !placement_is_option(name)) {
            return ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "unrecognized parameter \"%s\"", name.p);
        }
    }
    return ST_OK;
}

STATUS ddl_open_parents(Ddl *d, const AstCreateStmt *q, Oid schema, DdlTables *out)
{
    const LockMode mode = q->partition_bound != NULL ? LOCK_ACCESS_EXCLUSIVE : LOCK_SHARE_UPDATE_EXCLUSIVE;
    *out = (DdlTables){.v = ARENA_ARRAY(d->cx->arena, const CatRelation *, q->inherits.count + 1u)};
    TRY(out->v != NULL ? ST_OK : ctx_nomem(d->cx, q->inherits.count * sizeof *out->v));
    TRY(q->partition_spec != NULL ? check_partitioned(d, q) : ST_OK);
    for (; out->n < q->inherits.count; out->n++) {
        const CatRelation *parent = NULL;
        TRY(ddl_open_owned(d, AST_CAST(q->inherits.items[out->n], RangeVar, RANGE_VAR), mode, &parent));
        TRY(check_parent(d, q, parent, schema == d->v->temp));
        for (uint32_t k = 0; k < out->n; k++) {
            if (out->v[k]->oid == parent->oid) {
                return ddl_fail(d, -1, ST_DUPLICATE_TABLE, "relation \"%s\" would be inherited from more than once",
                                parent->name);
            }
        }
        out->v[out->n] = parent;
    }
    return ST_OK;
}

/* ---- columns ---- */

STATUS ddl_inherited_column(Ddl *d, const CatColumn *c, DdlColumn *out)
{
    *out = (DdlColumn){.as_new = {.name = str_from(c->name),
                                  .type = c->type,
                                  .typmod = c->typmod,
                                  .collation = c->collation,
                                  .not_null = c->not_null},
                       .inherited = 1};
    if (c->default_text == NULL || c->identity != '\0') {
        return ST_OK;
    }
    AstConstraint *clause = ARENA_NEW(d->cx->arena, AstConstraint);
    if (clause == NULL) {
        return ctx_nomem(d->cx, sizeof *clause);
    }
    *clause = (AstConstraint){.node = {AST_CONSTRAINT, -1},
                              .generated_when = c->generated,
                              .kind = c->generated != '\0' ? AST_CONSTRAINT_GENERATED : AST_CONSTRAINT_DEFAULT};
    *(c->generated != '\0' ? &out->generated : &out->default_value) = clause;
    return parse_expr(&parse_stored, d->cx, c->default_text, strlen(c->default_text), &clause->expr);
}

typedef struct Inherited {
    const char *default_text; /* NULL: no parent has one */
    bool conflicts;           /* parents have different ones, and the table has none of its own */
} Inherited;

typedef struct Merge {
    Ddl *d;
    DdlColumn *columns;
    Inherited *defaults;
    uint32_t n;
} Merge;

static DdlColumn *find_column(const Merge *m, Str name)
{
    for (uint32_t i = 0; i < m->n; i++) {
        if (str_eq(m->columns[i].as_new.name, name)) {
            return &m->columns[i];
        }
    }
    return NULL;
}

/* `what`: "column" or "inherited column". */
static Status check_same_type(Ddl *d, const char *what, const CatColumnNew *a, const CatColumnNew *b)
{
    ValueType t = {0};
    if (a->type != b->type || a->typmod != b->typmod) {
        char first[TYPE_NAME_BYTES], second[TYPE_NAME_BYTES];
        type_name_text(a->type, first);
        type_name_text(b->type, second);
        const Status st = ddl_fail(d, -1, ST_DATATYPE_MISMATCH, "%s \"%s\" has a type conflict", what, a->name.p);
        err_detail(d->cx->err, "%s versus %s", first, second);
        return st;
    }
    TRY(catalog_value_type(d->cx, d->v, b->type, b->typmod, &t));
    return a->collation == (b->collation != 0 ? b->collation : t.collation)
               ? ST_OK
               : ddl_fail(d, -1, ST_COLLATION_MISMATCH, "%s \"%s\" has a collation conflict", what, a->name.p);
}

static Status merge_inherited(Merge *m, const CatColumn *c)
{
    Ddl *d = m->d;
    DdlColumn column, *first = find_column(m, str_from(c->name));
    const char *text = c->identity == '\0' ? c->default_text : NULL;
    TRY(ddl_inherited_column(d, c, &column));
    if (first == NULL) {
        m->defaults[m->n] = (Inherited){.default_text = text};
        m->columns[m->n++] = column;
        return ST_OK;
    }
    Inherited *known = &m->defaults[first - m->columns];
    session_notice(d->s, "NOTICE", ST_OK, NULL, "merging multiple inherited definitions of column \"%s\"", c->name);
    TRY(check_same_type(d, "inherited column", &first->as_new, &column.as_new));
    if ((first->generated != NULL ? first->generated->generated_when : '\0') != c->generated) {
        return ddl_fail(d, -1, ST_DATATYPE_MISMATCH, "inherited column \"%s\" has a generation conflict", c->name);
    }
    first->inherited++;
    first->as_new.not_null |= c->not_null;
    if (known->default_text == NULL) {
        known->default_text = text;
        first->default_value = column.default_value;
    } else {
        known->conflicts |= text != NULL && strcmp(text, known->default_text) != 0;
    }
    return ST_OK;
}

/* What the statement says about a column that is inherited as well. */
static Status merge_written(Merge *m, DdlColumn *io, const DdlColumn *own)
{
    const bool has_value = own->default_value != NULL || own->serial || own->identity != NULL || own->generated != NULL;
    if (io->generated != NULL && has_value) {
        return ddl_fail(m->d, -1, ST_INVALID_COLUMN_DEFINITION,
                        "column \"%s\" inherits from generated column but specifies %s", own->as_new.name.p,
                        own->identity != NULL    ? "identity"
                        : own->generated != NULL ? "a generation expression"
                                                 : "default");
    }
    io->as_new.not_null |= own->as_new.not_null;
    io->storage = own->storage;
    io->compression = own->compression;
    if (has_value) {
        m->defaults[io - m->columns].conflicts = false;
        io->default_value = own->default_value;
        io->serial = own->serial;
        io->identity = own->identity;
        io->generated = own->generated;
    }
    return ST_OK;
}

static Status add_partition_options(Merge *m, const DdlColumn *own)
{
    DdlColumn *column = find_column(m, own->as_new.name);
    if (own->identity != NULL || own->generated != NULL) {
        return ddl_fail(m->d, -1, ST_FEATURE_NOT_SUPPORTED, "%s columns are not supported on partitions",
                        own->identity != NULL ? "identity" : "generated");
    }
    return column != NULL ? merge_written(m, column, own)
                          : ddl_fail(m->d, -1, ST_UNDEFINED_COLUMN, "column \"%s\" does not exist", own->as_new.name.p);
}

static Status add_written(Merge *m, const DdlColumn *own, uint32_t position)
{
    DdlColumn *column = find_column(m, own->as_new.name);
    if (column == NULL) {
        m->defaults[m->n] = (Inherited){0};
        m->columns[m->n++] = *own;
        return ST_OK;
    }
    const bool moves = column != &m->columns[position];
    session_notice(m->d->s, "NOTICE", ST_OK,
                   moves ? "User-specified column moved to the position of the inherited column." : NULL,
                   "%smerging column \"%s\" with inherited definition", moves ? "moving and " : "", own->as_new.name.p);
    TRY(check_same_type(m->d, "column", &column->as_new, &own->as_new));
    column->also_local = true;
    return merge_written(m, column, own);
}

static Status refuse_conflicts(const Merge *m)
{
    for (uint32_t i = 0; i < m->n; i++) {
        if (m->defaults[i].conflicts) {
            const bool generated = m->columns[i].generated != NULL;
            const Status st =
                ddl_fail(m->d, -1, ST_INVALID_COLUMN_DEFINITION, "column \"%s\" inherits conflicting %s",
                         m->columns[i].as_new.name.p, generated ? "generation expressions" : "default values");
            if (!generated) {
                err_hint(m->d->cx->err, "To resolve the conflict, specify a default explicitly.");
            }
            return st;
        }
    }
    return ST_OK;
}

STATUS ddl_merge_columns(Ddl *d, const AstCreateStmt *q, const DdlTables *parents, DdlColumn **io_columns,
                         uint32_t *io_n)
{
    size_t most = *io_n + 1u;
    for (uint32_t i = 0; i < parents->n; i++) {
        most += parents->v[i]->n_columns;
    }
    Merge m = {d, ARENA_ARRAY(d->cx->arena, DdlColumn, most), ARENA_ARRAY(d->cx->arena, Inherited, most), 0};
    if (m.columns == NULL || m.defaults == NULL) {
        return ctx_nomem(d->cx, most * sizeof *m.columns);
    }
    for (uint32_t i = 0; i < parents->n; i++) {
        const CatRelation *parent = parents->v[i];
        for (uint16_t k = 0; k < parent->n_columns; k++) {
            TRY(parent->columns[k].dropped ? ST_OK : merge_inherited(&m, &parent->columns[k]));
        }
    }
    for (uint32_t i = 0; i < *io_n; i++) {
        const DdlColumn *own = &(*io_columns)[i];
        TRY(q->partition_bound != NULL ? add_partition_options(&m, own) : add_written(&m, own, i));
    }
    *io_columns = m.columns;
    *io_n = m.n;
    return refuse_conflicts(&m);
}

/* ---- the links ---- */

static Status inherit_checks(Ddl *d, const CatRelation *parent, Oid table)
{
    for (uint16_t i = 0; i < parent->n_constraints; i++) {
        CatConstraint check = parent->constraints[i];
        check.validated = !check.not_enforced; /* the table is empty */
        TRY(check.type == 'c' && !check.no_inherit ? ddl_inherit_check(d, table, &check, false) : ST_OK);
    }
    return ST_OK;
}

STATUS ddl_join_parents(Ddl *d, const AstCreateStmt *q, const DdlTables *parents, Oid table)
{
    PartitionBound bound;
    TRY(q->partition_spec != NULL ? ddl_partition_by(d, table, q->partition_spec) : ST_OK);
    for (uint32_t i = 0; i < parents->n; i++) {
        TRY(ddl_keep_author(d, parents->v[i], table, true));
        TRY(inherit_checks(d, parents->v[i], table));
        TRY(q->partition_bound == NULL ? catalog_add_parent(d->cx, d->v, table, parents->v[i]->oid) : ST_OK);
    }
    if (q->partition_bound == NULL) {
        return ST_OK;
    }
    TRY(ddl_admit_foreign_partition(d, parents->v[0], table, true));
    TRY(ddl_read_bound(d, parents->v[0], q->relation->name.p, q->partition_bound, &bound));
    TRY(ddl_check_default_rows(d, parents->v[0], &bound));
    return ddl_link_partition(d, parents->v[0], table, &bound);
}
