/*
 * ddl/index/exclusion.c: EXCLUDE: an index, and a constraint that has an operator for each of its keys.
 *
 * exec/write/exclusion.c enforces it.
 */
#include "catalog/index_state.h"
#include "ddl/index/index.h"
#include "ddl/partition/hierarchy.h"
#include "parse/parse.h"

/* ---- operators ---- */

static Status look_up_operator(Ddl *d, const AstNames *names, Oid type, CatRow *out_row)
{
    Oid schema = 0;
    TRY(names->count > 1 ? catalog_schema(d->cx, d->v, names->items[names->count - 2], &schema) : ST_OK);
    const Oid *schemas = schema != 0 ? &schema : d->v->path;
    for (unsigned i = 0; out_row->values == NULL && i < (schema != 0 ? 1 : d->v->n_path); i++) {
        const HeapValue key[] = {cat_str(names->items[names->count - 1]), cat_oid(type), cat_oid(type),
                                 cat_oid(schemas[i])};
        TRY(cat_find_one(d->cx, d->v, pg_operator_oprname_l_r_n_index, key, ARRAY_LEN(key), out_row));
    }
    return ST_OK;
}

static bool is_in_family(const CatIndex *x, unsigned k, const OperRow *oper)
{
    const IndexClass *class = x->sections != NULL ? x->sections->classes[k] : NULL;
    if (oper == NULL || (class != NULL && index_class_operator(class, fn_by_oid(oper->fn), 0) != NULL)) {
        return oper != NULL;
    }
    const bool has_unequal = x->method != METHOD_BTREE && x->method != METHOD_HASH;
    return (class == NULL || class->compares) &&
           (strcmp(oper->name, "=") == 0 || (has_unequal && strcmp(oper->name, "<>") == 0));
}

static Status unfit_operator(Ddl *d, const HeapValue *row, const CatOpclass *opclass, bool commutes)
{
    char type[TYPE_NAME_BYTES];
    CatRow class_row, family;
    const Str name = cat_get_str(&row[pg_operator_oprname]);
    const HeapValue key = cat_oid(opclass->oid);
    type_name_text(cat_get_oid(&row[pg_operator_oprleft]), type);
    if (!commutes) {
        Status st = ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "operator %.*s(%s,%s) is not commutative", (int)name.len,
                             name.p, type, type);
        err_detail(d->cx->err, "Only commutative operators can be used in exclusion constraints.");
        return st;
    }
    TRY(cat_find_one(d->cx, d->v, pg_opclass_oid_index, &key, 1, &class_row));
    TRY(cat_find_one(d->cx, d->v, pg_opfamily_oid_index, &class_row.values[pg_opclass_opcfamily], 1, &family));
    const Str of = family.values != NULL ? cat_get_str(&family.values[pg_opfamily_opfname]) : str_from(opclass->name);
    Status st =
        ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "operator %.*s(%s,%s) is not a member of operator family \"%.*s\"",
                 (int)name.len, name.p, type, type, (int)of.len, of.p);
    err_detail(d->cx->err, "The exclusion operator must be related to the index operator class for the constraint.");
    return st;
}

static Status key_operator(Ddl *d, const CatIndex *x, unsigned k, const AstNames *names, Oid *out_operator)
{
    char text[TYPE_NAME_BYTES];
    CatOpclass opclass;
    CatRow row = {0};
    TRY(catalog_opclass(d->cx, d->v, x->columns[k].opclass, &opclass));
    const Oid type = x->columns[k].type.oid, candidates[] = {type, opclass_type(type), opclass.type};
    for (size_t i = 0; i < ARRAY_LEN(candidates); i++) {
        TRY(look_up_operator(d, names, candidates[i], &row));
    }
    if (row.values == NULL) {
        type_name_text(type, text);
        Status st = ddl_fail(d, -1, ST_UNDEFINED_FUNCTION, "operator does not exist: %s %s %s", text,
                             names->items[names->count - 1].p, text);
        err_hint(d->cx->err,
                 "No operator matches the given name and argument types. You might need to add explicit type casts.");
        return st;
    }
    *out_operator = cat_get_oid(&row.values[pg_operator_oid]);
    const bool commutes = cat_get_oid(&row.values[pg_operator_oprcom]) == *out_operator;
    return commutes && is_in_family(x, k, oper_by_oid(*out_operator))
               ? ST_OK
               : unfit_operator(d, row.values, &opclass, commutes);
}

Status ddl_key_operator(Ddl *d, const CatIndex *x, unsigned k, const char *name, Oid *out_operator)
{
    const HeapValue type = cat_oid(x->columns[k].type.oid);
    Str parts[] = {STR_LIT("pg_catalog"), str_from(name)};
    CatRow row;
    TRY(cat_find_one(d->cx, d->v, pg_type_oid_index, &type, 1, &row));
    if (row.values != NULL && row.values[pg_type_typtype].u8 == 'b') {
        TRY(ddl_schema_text(d, cat_get_oid(&row.values[pg_type_typnamespace]), &parts[0]));
    }
    return key_operator(d, x, k, &(AstNames){parts, ARRAY_LEN(parts)}, out_operator);
}

/* ---- the constraint ---- */

static AstNode *part_of(const AstConstraint *c, uint32_t key, uint32_t part)
{
    return AST_CAST(c->exclusions.items[key], NodeList, NODE_LIST)->items.items[part];
}

static Status index_statement(Ddl *d, const AstConstraint *c, AstIndexStmt *out)
{
    const uint32_t n_keys = c->exclusions.count, n_included = c->including.count;
    AstNode **columns = ARENA_ARRAY(d->cx->arena, AstNode *, n_keys + n_included);
    AstIndexElem *included = ARENA_ARRAY(d->cx->arena, AstIndexElem, n_included);
    if (columns == NULL || included == NULL) {
        return ctx_nomem(d->cx, n_included * sizeof *included);
    }
    for (uint32_t i = 0; i < n_keys; i++) {
        columns[i] = part_of(c, i, 0);
    }
    for (uint32_t i = 0; i < n_included; i++) {
        included[i] = (AstIndexElem){.node = {AST_INDEX_ELEM, -1}, .name = c->including.items[i]};
        columns[n_keys + i] = &included[i].node;
    }
    *out = (AstIndexStmt){.node = {AST_INDEX_STMT, -1},
                          .name = c->name,
                          .access_method = c->access_method,
                          .tablespace = c->tablespace,
                          .params = {.items = columns, .count = n_keys},
                          .including = {.items = columns + n_keys, .count = n_included},
                          .options = c->options,
                          .where = c->where};
    return ST_OK;
}

static bool is_key(const CatIndex *x, int32_t attnum)
{
    for (unsigned k = 0; k < x->n_keys; k++) {
        if (x->columns[k].attnum == attnum) {
            return true;
        }
    }
    return false;
}

/* The constraint takes over the index's dependencies on the other columns that it reads. */
static Status add_constraint(Ddl *d, Oid table, const CatIndex *x, const CatConstraintNew *constraint)
{
    CatDependency *on = NULL;
    uint32_t n = 0;
    Oid oid = 0;
    TRY(catalog_dependencies(d->cx, d->v, (CatAddress){CLASS_RELATION, x->oid, 0}, &on, &n));
    TRY(catalog_add_constraint(d->cx, d->v, table, constraint, &oid));
    for (uint32_t i = 0; i < n; i++) {
        if (on[i].type == 'a' && !is_key(x, on[i].object.sub)) {
            TRY(catalog_depend(d->cx, d->v, (CatAddress){CLASS_CONSTRAINT, oid, 0}, on[i].object, 'a'));
        }
    }
    return ST_OK;
}

Status ddl_add_exclusion(Ddl *d, const CatRelation *rel, const AstConstraint *c, bool rows)
{
    int16_t attnums[CAT_INDEX_COLUMNS_MAX];
    Oid operators[CAT_INDEX_COLUMNS_MAX], index = 0;
    AstIndexStmt statement;
    TRY(index_statement(d, c, &statement));
    TRY(ddl_exclusion_index(d, rel, &statement, c->deferrable, &index));
    TRY(ddl_again(d, rel->oid, &rel));
    const CatIndex *x = catalog_index_of(rel, index);
    for (unsigned k = 0; k < x->n_keys; k++) {
        attnums[k] = x->columns[k].attnum;
        TRY(key_operator(d, x, k, &AST_CAST(part_of(c, k, 1), Name, NAME)->names, &operators[k]));
    }
    const CatConstraintNew constraint = {.name = str_from(x->name),
                                         .type = 'x',
                                         .keys = attnums,
                                         .n_keys = x->n_keys,
                                         .operators = operators,
                                         .index = index,
                                         .deferrable = c->deferrable,
                                         .deferred = c->init_deferred};
    TRY(add_constraint(d, rel->oid, x, &constraint));
    return rows ? ddl_fill_index(d, rel->oid, index) : ST_OK;
}

/* ---- once more ---- */

const CatConstraint *ddl_exclusion_of(const CatRelation *rel, const CatIndex *x)
{
    return x->exclusion != NULL ? ddl_constraint_of_index(rel, x->oid) : NULL;
}

Status ddl_constraint_definition(Ddl *d, Oid constraint, AstConstraint **out_clause)
{
    AstNode *statement = NULL;
    TRY(ddl_parse_answer(
        d,
        ddl_text(d, "SELECT pg_catalog.concat('ALTER TABLE t ADD ', pg_catalog.pg_get_constraintdef(%u))", constraint),
        &statement));
    const AstList *commands = &AST_CAST(statement, AlterTableStmt, ALTER_TABLE_STMT)->commands;
    *out_clause = AST_CAST(AST_CAST(commands->items[0], AlterTableCmd, ALTER_TABLE_CMD)->def, Constraint, CONSTRAINT);
    return ST_OK;
}
