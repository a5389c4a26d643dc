/*
 * ddl/maintain/statistics_define.c: statistics objects as a class, and the statements that define them.
 *
 * SHARE UPDATE EXCLUSIVE on its table protects an object, so that neither readers nor writers wait for a change to it.
 */
#include "ddl/maintain/statistics_define.h"

#include "base/minmax.h"
#include "catalog/index_text.h"
#include "catalog/statistics/joint_statistics.h"
#include "ddl/trigger/table_part.h"
#include "parse/parse.h"

enum { TARGET_MAX = 10000 };

static const TablePart STATISTICS_PART = {.class = &STATISTICS_CLASS, .table = pg_statistic_ext_stxrelid};

/* ---- the class ---- */

static Status find_in(Ddl *d, Oid schema, Str name, Oid *out_oid)
{
    const HeapValue key[] = {cat_str(name), cat_oid(schema)};
    CatRow row;
    TRY(cat_find_one(d->cx, d->v, pg_statistic_ext_name_index, key, ARRAY_LEN(key), &row));
    *out_oid = row.values != NULL ? cat_get_oid(&row.values[pg_statistic_ext_oid]) : 0;
    return ST_OK;
}

static Status missing(Ddl *d, bool missing_ok, Status st, const char *what)
{
    if (what == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    if (!missing_ok) {
        return ddl_fail(d, -1, st, "%s does not exist", what);
    }
    session_notice(d->s, "NOTICE", ST_OK, NULL, "%s does not exist, skipping", what);
    return ST_OK;
}

static Status lookup(Ddl *d, AstObjectKind kind, const AstNode *name, bool missing_ok, Oid *out_oid)
{
    (void)kind;
    const AstNames *names = &AST_CAST(name, Name, NAME)->names;
    const Str last = names->items[names->count - 1];
    *out_oid = 0;
    if (names->count == 1) {
        for (unsigned i = 0; i < d->v->n_path && *out_oid == 0; i++) {
            TRY(find_in(d, d->v->path[i], last, out_oid));
        }
        return *out_oid != 0
                   ? ST_OK
                   : missing(d, missing_ok, ST_UNDEFINED_OBJECT, ddl_text(d, "statistics object \"%s\"", last.p));
    }
    const Str schema = names->items[names->count - 2];
    CatObject in = {0};
    TRY(catalog_object_named(d->cx, d->v, CAT_SCHEMA, 0, schema, &in));
    if (in.oid == 0) {
        return missing(d, missing_ok, ST_INVALID_SCHEMA_NAME, ddl_text(d, "schema \"%s\"", schema.p));
    }
    TRY(find_in(d, in.oid, last, out_oid));
    return *out_oid != 0 ? ST_OK
                         : missing(d, missing_ok, ST_UNDEFINED_OBJECT,
                                   ddl_text(d, "statistics object \"%s.%s\"", schema.p, last.p));
}

static Status lock(Ddl *d, Oid oid, LockMode mode)
{
    return table_part_lock(d, &STATISTICS_PART, oid, mode == LOCK_ACCESS_SHARE ? mode : LOCK_SHARE_UPDATE_EXCLUSIVE);
}

static Status check_name(Ddl *d, const HeapValue *row, Str name, Oid schema)
{
    (void)row;
    Oid other = 0;
    Str schema_name;
    TRY(find_in(d, schema, name, &other));
    TRY(ddl_schema_text(d, schema, &schema_name));
    return other == 0 ? ST_OK
                      : ddl_fail(d, -1, ST_DUPLICATE_OBJECT, "statistics object \"%s\" already exists in schema \"%s\"",
                                 name.p, schema_name.p);
}

static Status drop(Ddl *d, const HeapValue *row)
{
    TRY(table_part_invalidate(d, &STATISTICS_PART, row));
    return catalog_forget_joint_statistics(d->cx, d->v, cat_get_oid(&row[pg_statistic_ext_oid]));
}

const ObjectClass STATISTICS_CLASS = {.class_id = CLASS_STATISTICS,
                                      .table = CAT_pg_statistic_ext,
                                      .by_oid = pg_statistic_ext_oid_index,
                                      .kinds = {AST_OBJECT_STATISTIC_EXT},
                                      .n_kinds = 1,
                                      .name = pg_statistic_ext_stxname,
                                      .schema = pg_statistic_ext_stxnamespace,
                                      .owner = pg_statistic_ext_stxowner,
                                      .lookup = lookup,
                                      .lock = lock,
                                      .check_name = check_name,
                                      .drop = drop};

/* ---- CREATE ---- */

/* The expressions of a definition. */
typedef struct Expressions {
    BindDefinition v[JOINT_COLUMNS_MAX];
    unsigned n;
} Expressions;

/* They must be immutable, as those of an index. */
static Status add_expression(Ddl *d, const CatRelation *rel, AstNode *node, Expressions *io, Str *io_text)
{
    BindDefinition *e = &io->v[io->n++];
    TRY(ddl_require_newest_format(d, "statistics on an expression of", rel->name));
    TRY(bind_index_part(d->cx, &d->expressions, rel, node, false, e));
    if (strstr(e->text.p, "\"" STORED_WHOLE_ROW "\"") != NULL) {
        return ddl_unsupported(d, -1, "a whole row in a statistics object");
    }
    for (const BindDefinition *other = io->v; other < e; other++) {
        if (str_eq(other->text, e->text)) {
            return ddl_fail(d, -1, ST_DUPLICATE_COLUMN, "duplicate expression in statistics definition");
        }
    }
    const char *text =
        ddl_text(d, "%s%s%.*s", io->n > 1 ? io_text->p : "", io->n > 1 ? ", " : "", (int)e->text.len, e->text.p);
    *io_text = str_from(text != NULL ? text : "");
    return text != NULL ? ST_OK : ST_OUT_OF_MEMORY;
}

/* Binds a stored list to `rel`, after `edit` has changed its syntax tree; `edit` may be NULL. */
static Status read_stored(Ddl *d, const CatRelation *rel, Status (*edit)(void *arg, AstNode *node), void *arg,
                          Expressions *out, Str *io_text)
{
    AstNode *row = NULL;
    if (io_text->len == 0) {
        return ST_OK;
    }
    const char *text = ddl_text(d, "ROW(%.*s)", (int)io_text->len, io_text->p);
    TRY(text != NULL ? parse_expr(&parse_stored, d->cx, text, strlen(text), &row) : ST_OUT_OF_MEMORY);
    TRY(edit != NULL ? edit(arg, row) : ST_OK);
    const AstList *list = &AST_CAST(row, RowExpr, ROW_EXPR)->args;
    for (uint32_t i = 0; i < list->count; i++) {
        TRY(add_expression(d, rel, list->items[i], out, io_text));
    }
    return ST_OK;
}

static Status add_object(Ddl *d, Oid schema, Str name, CatJointDefinition *io, const Expressions *expressions)
{
    TRY(ddl_keep_role(d, d->v->role));
    TRY(catalog_add_joint(d->cx, d->v, schema, name, d->v->role, io));
    const CatAddress self = {CLASS_STATISTICS, io->oid, 0};
    for (unsigned i = 0; i < io->n_columns; i++) {
        TRY(catalog_depend(d->cx, d->v, self, (CatAddress){CLASS_RELATION, io->table, io->attnums[i]}, 'a'));
    }
    for (const BindDefinition *e = expressions->v; e < expressions->v + expressions->n; e++) {
        for (uint32_t i = 0; i < e->n_attributes || i == 0; i++) {
            const CatAddress read = {CLASS_RELATION, io->table, e->n_attributes > 0 ? e->attributes[i] : 0};
            TRY(catalog_depend(d->cx, d->v, self, read, 'a'));
        }
        TRY(ddl_depends_on_named(d, self, e));
    }
    return catalog_depend(d->cx, d->v, self, (CatAddress){CLASS_NAMESPACE, schema, 0}, 'n');
}

/* Keeps the columns in ascending order. */
static Status add_column(Ddl *d, int16_t attnum, CatJointDefinition *io)
{
    unsigned at = io->n_columns++;
    for (; at > 0 && io->attnums[at - 1] > attnum; at--) {
        io->attnums[at] = io->attnums[at - 1];
    }
    io->attnums[at] = attnum;
    return at > 0 && io->attnums[at - 1] == attnum
               ? ddl_fail(d, -1, ST_DUPLICATE_COLUMN, "duplicate column name in statistics definition")
               : ST_OK;
}

static Status read_element(Ddl *d, const CatRelation *rel, const AstStatsElem *e, CatJointDefinition *io,
                           Expressions *io_expressions)
{
    const AstColumnRef *ref = e->expr != NULL && e->expr->tag == AST_COLUMN_REF ? (const AstColumnRef *)e->expr : NULL;
    const Str name = ref != NULL && ref->names.count == 1 && !ref->star ? ref->names.items[0] : e->name;
    if (name.p == NULL) {
        return add_expression(d, rel, e->expr, io_expressions, &io->expressions);
    }
    const CatColumn *c = ddl_column(rel, name);
    if (c == NULL) {
        return ddl_fail(d, -1, ST_UNDEFINED_COLUMN, "column \"%s\" does not exist", name.p);
    }
    if (type_compare(&c->value_type) == NULL) {
        return ddl_fail(
            d, -1, ST_FEATURE_NOT_SUPPORTED,
            "column \"%s\" cannot be used in statistics because its type has no default btree operator class", c->name);
    }
    return add_column(d, c->attnum, io);
}

static Status read_kinds(Ddl *d, const AstNames *names, unsigned *out_kinds)
{
    *out_kinds = names->count == 0 ? JOINT_ALL_KINDS : 0;
    for (uint32_t i = 0; i < names->count; i++) {
        unsigned k = 0;
        while (k < JOINT_KINDS && !str_eq(names->items[i], str_from(joint_kind_names[k]))) {
            k++;
        }
        if (k == JOINT_KINDS) {
            return ddl_fail(d, -1, ST_SYNTAX_ERROR, "unrecognized statistics kind \"%s\"", names->items[i].p);
        }
        *out_kinds |= 1U << k;
    }
    return ST_OK;
}

static Status read_definition(Ddl *d, const AstCreateStatsStmt *q, const CatRelation *rel, CatJointDefinition *out,
                              Expressions *out_expressions)
{
    ASSERT(rel != NULL);
    *out = (CatJointDefinition){.table = rel->oid, .target = -1};
    if (q->elements.count > JOINT_COLUMNS_MAX) {
        return ddl_fail(d, -1, ST_TOO_MANY_COLUMNS, "cannot have more than %d columns in statistics",
                        JOINT_COLUMNS_MAX);
    }
    for (uint32_t i = 0; i < q->elements.count; i++) {
        TRY(read_element(d, rel, AST_CAST(q->elements.items[i], StatsElem, STATS_ELEM), out, out_expressions));
    }
    if (q->elements.count == 1 && out_expressions->n == 1) {
        return q->kinds.count == 0 ? ST_OK
                                   : ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED,
                                              "when building statistics on a single expression, statistics kinds may "
                                              "not be specified");
    }
    for (unsigned i = 0; i < out_expressions->n; i++) {
        if (type_compare(&out_expressions->v[i].expr->type) == NULL) {
            return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED,
                            "expression cannot be used in multivariate statistics because its type has no default "
                            "btree operator class");
        }
    }
    TRY(read_kinds(d, &q->kinds, &out->kinds));
    return q->elements.count >= 2
               ? ST_OK
               : ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION, "extended statistics require at least 2 columns");
}

static Status open_table(Ddl *d, const AstList *relations, const CatRelation **out)
{
    if (relations->count != 1 || relations->items[0]->tag != AST_RANGE_VAR) {
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "only a single relation is allowed in CREATE STATISTICS");
    }
    TRY(ddl_open_owned(d, AST_CAST(relations->items[0], RangeVar, RANGE_VAR), LOCK_SHARE_UPDATE_EXCLUSIVE, out));
    const char kind = cat_plain_kind((*out)->kind);
    if (kind != 'r' && kind != 'm' && kind != 'f') {
        return ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "cannot define statistics for relation \"%s\"", (*out)->name);
    }
    return ddl_own_relation(d, *out);
}

/* The object lies in the table's schema, and is called after the table and its columns. */
static Status add_unnamed(Ddl *d, const CatRelation *rel, const AstCreateStatsStmt *q)
{
    CatJointDefinition definition;
    Expressions expressions = {0};
    const char *names[JOINT_COLUMNS_MAX];
    char joined[DDL_JOINED_BYTES];
    Str name;
    TRY(read_definition(d, q, rel, &definition, &expressions));
    for (uint32_t i = 0; i < q->elements.count; i++) {
        const Str column = AST_CAST(q->elements.items[i], StatsElem, STATS_ELEM)->name;
        names[i] = column.p != NULL ? column.p : "expr";
    }
    ddl_join_names(names, q->elements.count, joined);
    TRY(ddl_choose_name(d, rel->schema, rel->name, joined, "stat", DDL_NAME_STATISTICS, &name));
    return add_object(d, rel->schema, name, &definition, &expressions);
}

Status ddl_create_statistics(Ddl *d, const AstCreateStatsStmt *q)
{
    const CatRelation *rel = NULL;
    CatJointDefinition definition;
    Expressions expressions = {0};
    Oid schema = 0, other = 0;
    TRY(open_table(d, &q->relations, &rel));
    if (q->name.count == 0) {
        return add_unnamed(d, rel, q);
    }
    const Str name = q->name.items[q->name.count - 1];
    TRY(ddl_type_schema(d, &q->name, &schema));
    TRY(find_in(d, schema, name, &other));
    if (other != 0 && q->if_not_exists) {
        session_notice(d->s, "NOTICE", ST_DUPLICATE_OBJECT, NULL, "statistics object \"%s\" already exists, skipping",
                       name.p);
        return ST_OK;
    }
    if (other != 0) {
        return ddl_fail(d, -1, ST_DUPLICATE_OBJECT, "statistics object \"%s\" already exists", name.p);
    }
    TRY(read_definition(d, q, rel, &definition, &expressions));
    return add_object(d, schema, name, &definition, &expressions);
}

static Status copy_object(Ddl *d, const DdlLike *like, const CatRelation *to, const CatJointDefinition *from)
{
    CatJointDefinition copy = {.table = to->oid, .target = -1, .kinds = from->kinds, .expressions = from->expressions};
    Expressions expressions = {0};
    const char *names[JOINT_COLUMNS_MAX];
    char joined[DDL_JOINED_BYTES];
    Str name;
    for (unsigned i = 0; i < from->n_columns; i++) {
        names[i] = like->from->columns[from->attnums[i] - 1].name;
        TRY(add_column(d, ddl_column(to, str_from(names[i]))->attnum, &copy));
    }
    TRY(read_stored(d, to, NULL, NULL, &expressions, &copy.expressions));
    for (unsigned i = 0; i < expressions.n; i++) {
        names[from->n_columns + i] = "expr";
    }
    ddl_join_names(names, from->n_columns + expressions.n, joined);
    TRY(ddl_choose_name(d, to->schema, to->name, joined, "stat", DDL_NAME_STATISTICS, &name));
    TRY(add_object(d, to->schema, name, &copy, &expressions));
    return (like->options & AST_LIKE_COMMENTS) != 0 ? ddl_copy_comment(d, (CatAddress){CLASS_STATISTICS, from->oid, 0},
                                                                       (CatAddress){CLASS_STATISTICS, copy.oid, 0})
                                                    : ST_OK;
}

Status ddl_copy_statistics(Ddl *d, const DdlLike *like)
{
    const CatRelation *to = NULL;
    CatJointDefinition *objects = NULL;
    uint32_t n = 0;
    TRY(catalog_joint_definitions(d->cx, d->v, like->from->oid, &objects, &n));
    TRY(ddl_again(d, like->table, &to));
    for (uint32_t i = 0; i < n; i++) {
        TRY(copy_object(d, like, to, &objects[i]));
    }
    return ST_OK;
}

/* ---- ALTER ---- */

Status ddl_reword_statistics(Ddl *d, Oid table, Status (*edit)(void *arg, AstNode *node), void *arg)
{
    const CatRelation *rel = NULL;
    CatJointDefinition *objects = NULL;
    uint32_t n = 0;
    TRY(catalog_joint_definitions(d->cx, d->v, table, &objects, &n));
    TRY(ddl_again(d, table, &rel));
    for (CatJointDefinition *of = objects; of < objects + n; of++) {
        const HeapValue key = cat_oid(of->oid);
        Expressions expressions = {0};
        CatRow row;
        TRY(read_stored(d, rel, edit, arg, &expressions, &of->expressions));
        if (expressions.n > 0) {
            TRY(cat_find_one(d->cx, d->v, pg_statistic_ext_oid_index, &key, 1, &row));
            TRY(object_set(d, &STATISTICS_CLASS, &row, &(CatSet){pg_statistic_ext_stxexprs, cat_str(of->expressions)},
                           1));
        }
    }
    return ST_OK;
}

Status ddl_alter_statistics(Ddl *d, const AstAlterStatsStmt *q)
{
    const AstName name = {.node = {AST_NAME, -1}, .names = q->name};
    const int32_t target = q->target != NULL ? q->target->ival : -1;
    CatRow row;
    if (target < -1) {
        return ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "statistics target %d is too low", target);
    }
    if (target > TARGET_MAX) {
        session_notice(d->s, "WARNING", ST_INVALID_PARAMETER_VALUE, NULL, "lowering statistics target to %d",
                       TARGET_MAX);
    }
    TRY(object_open_owned(d, AST_OBJECT_STATISTIC_EXT, &name.node, q->missing_ok, LOCK_SHARE_UPDATE_EXCLUSIVE, &row));
    const CatSet set = {pg_statistic_ext_stxstattarget, cat_int4(MIN(target, TARGET_MAX))};
    return row.values != NULL ? object_set(d, &STATISTICS_CLASS, &row, &set, 1) : ST_OK;
}
