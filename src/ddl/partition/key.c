/*
 * ddl/partition/key.c: PARTITION BY.
 *
 * A column that the key reads is recorded as an internal part of its table, so that dropping the column's type drops
 * the table.
 */
#include "bind/stored/partition.h"
#include "catalog/index_text.h"
#include "catalog/method/family.h"
#include "catalog/objects/collation.h"
#include "catalog/objects/routine.h"
#include "ddl/locale/collation.h"
#include "ddl/partition/hierarchy.h"
#include "ddl/support_objects.h"
#include "types/portable_hash.h"

enum { HASH_KEYS_MAX = FN_CALL_ARGS - 3 }; /* what satisfies_hash_partition takes after its first arguments */

typedef struct Key {
    Ddl *d;
    const CatRelation *rel;
    char strategy;
    CatKeyColumn columns[PARTITION_KEYS_MAX];
    const char *expressions;
    bool calls_hash; /* of a user's class */
} Key;

static Status refuse_system_columns(void *ddl, AstNode *n)
{
    if (n->tag != AST_COLUMN_REF) {
        return ast_each_child(n, refuse_system_columns, ddl);
    }
    const AstNames *names = &((const AstColumnRef *)n)->names;
    return names->count > 0 && ddl_is_system_column(names->items[names->count - 1])
               ? ddl_fail(ddl, -1, ST_INVALID_OBJECT_DEFINITION,
                          "partition key expressions cannot contain system column references")
               : ST_OK;
}

static Status use_column(Key *k, int16_t attnum, int32_t location)
{
    Ddl *d = k->d;
    const CatColumn *c = &k->rel->columns[attnum - 1];
    if (c->generated != '\0') {
        const Status st =
            ddl_fail(d, location, ST_INVALID_OBJECT_DEFINITION, "cannot use generated column in partition key");
        err_detail(d->cx->err, "Column \"%s\" is a generated column.", c->name);
        return st;
    }
    const CatAddress table = {CLASS_RELATION, k->rel->oid, 0}, column = {CLASS_RELATION, k->rel->oid, attnum};
    TRY(catalog_independent(d->cx, d->v, column, table)); /* the key may read it twice */
    return catalog_depend(d->cx, d->v, column, table, 'i');
}

static Status read_column(Key *k, const AstPartitionElem *e, CatKeyColumn *out)
{
    const CatColumn *c = ddl_column(k->rel, e->name);
    if (c == NULL) {
        return ddl_is_system_column(e->name)
                   ? ddl_fail(k->d, e->node.location, ST_INVALID_OBJECT_DEFINITION,
                              "cannot use system column \"%s\" in partition key", e->name.p)
                   : ddl_fail(k->d, e->node.location, ST_UNDEFINED_COLUMN,
                              "column \"%s\" named in partition key does not exist", e->name.p);
    }
    *out = (CatKeyColumn){.attnum = c->attnum, .type = c->value_type};
    return use_column(k, c->attnum, e->node.location);
}

static Status read_expression(Key *k, const AstPartitionElem *e, CatKeyColumn *out)
{
    Ddl *d = k->d;
    BindDefinition def = {0};
    TRY(refuse_system_columns(d, e->expr));
    TRY(bind_partition_key(d->cx, &d->expressions, k->rel, e->expr, &def));
    *out = (CatKeyColumn){.type = def.expr->type};
    out->type.collation = def.collation != 0 ? def.collation : out->type.collation;
    if (def.expr->kind == EXPR_COLUMN) {
        out->attnum = (int16_t)(def.expr->u.column + 1);
        return use_column(k, out->attnum, e->node.location);
    }
    const TypeRow *type = type_by_oid(out->type.oid);
    if (type != NULL && type->kind == 'p' && out->type.domain == 0) {
        return ddl_fail(d, -1, ST_INVALID_TABLE_DEFINITION, "partition key column %u has pseudo-type %s",
                        (unsigned)(out - k->columns) + 1, type->name);
    }
    if (def.n_attributes == 0) {
        return ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION, "cannot use constant expression as partition key");
    }
    for (uint32_t i = 0; i < def.n_attributes; i++) {
        TRY(use_column(k, def.attributes[i], e->node.location));
    }
    k->expressions = ddl_text(d, "%s%s%s", k->expressions, k->expressions[0] != '\0' ? ", " : "", def.text.p);
    TRY(k->expressions != NULL ? ST_OK : ST_OUT_OF_MEMORY);
    return ddl_depends_on_named(d, (CatAddress){CLASS_RELATION, k->rel->oid, 0}, &def);
}

/* ---- operator classes ---- */

static Status use_hash_function(Key *k, const CatOpclass *class, const ValueType *type)
{
    Ddl *d = k->d;
    CatAddress function = {CLASS_FUNCTION, 0, 0};
    const FnRow *fn = NULL;
    TRY(catalog_opclass_function(d->cx, d->v, class->oid, HASH_EXTENDED_FUNCTION, &function.oid));
    TRY(function.oid != 0 ? catalog_routine(d->cx, d->v, function.oid, &fn) : ST_OK);
    if (fn == NULL || fn->volatility != 'i' || fn->kind != 'f' || fn->args[1] != OID_INT8) {
        return ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION,
                        "operator class \"%s\" of access method hash has no immutable support function 2", class->name);
    }
    TRY(type->oid == OID_NUMERIC ? ddl_unsupported(d, -1, "a user's hash function for a numeric key") : ST_OK);
    k->calls_hash = true;
    return object_depend(d, (CatAddress){CLASS_RELATION, k->rel->oid, 0}, function);
}

/* Bounds and unique keys are compared by the rules of the type, so the class must have the type's operators. */
static Status use_class_of_user(Key *k, const CatOpclass *class, const OpclassRow *standard, const ValueType *type)
{
    Ddl *d = k->d;
    const bool hashes = k->strategy == PARTITION_HASH;
    for (int strategy = 1; strategy <= (hashes ? 1 : BTREE_STRATEGIES); strategy++) {
        Oid given = 0;
        TRY(catalog_opclass_operator(d->cx, d->v, class->oid, (int16_t)strategy, &given));
        if (given != amop_operator(standard->family, standard->type, standard->type, strategy)) {
            return ddl_unsupported(d, -1, "a partition key whose operator class has other operators than its type");
        }
    }
    TRY(hashes ? use_hash_function(k, class, type) : ST_OK);
    return object_depend(d, (CatAddress){CLASS_RELATION, k->rel->oid, 0},
                         (CatAddress){OPCLASS_CLASS.class_id, class->oid, 0});
}

/*
 * Tells whether a built-in class, such as varchar_ops or text_pattern_ops, puts each value where the type's default class
 * does. A list needs only the same equality, and a range the same order.
 */
static bool agrees_with_default(const Key *k, const CatKeyColumn *column)
{
    const OpclassRow *class = opclass_by_oid(column->opclass);
    if (class == NULL || column->opclass >= OID_FIRST_NORMAL || class->type != OID_TEXT ||
        !opclass_orders(class, column->type.oid)) {
        return false;
    }
    if (!opclass_orders_bytes(class->oid)) {
        return collator_is_deterministic(column->type.collator);
    }
    return k->strategy == PARTITION_RANGE ? collator_order(column->type.collator) == NULL
                                          : collator_is_deterministic(column->type.collator);
}

static Status use_other_class(Key *k, const OpclassRow *standard, const CatKeyColumn *column)
{
    Ddl *d = k->d;
    char type[TYPE_NAME_BYTES];
    CatOpclass class;
    TRY(catalog_opclass(d->cx, d->v, column->opclass, &class));
    if (!opclass_accepts(&class, column->type.oid)) {
        type_name_text(column->type.oid, type);
        return ddl_fail(d, -1, ST_DATATYPE_MISMATCH, "operator class \"%s\" does not accept data type %s", class.name,
                        type);
    }
    TRY(ddl_require_newest_format(d, "a partition key with the operator class", class.name));
    if (standard != NULL && opclass_is_of_user(class.oid)) {
        return use_class_of_user(k, &class, standard, &column->type);
    }
    if (agrees_with_default(k, column)) {
        return ST_OK;
    }
    return class.type == OID_OID && class.is_default && k->strategy != PARTITION_HASH
               ? ST_OK
               : ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED,
                          "a partition key with operator class \"%s\" is not supported", class.name);
}

static Status choose_class(Key *k, const AstPartitionElem *e, CatKeyColumn *io)
{
    Ddl *d = k->d;
    char type[TYPE_NAME_BYTES];
    const bool hashes = k->strategy == PARTITION_HASH;
    const Oid method = hashes ? METHOD_HASH : METHOD_BTREE;
    const char *method_name = hashes ? "hash" : "btree";
    const OpclassRow *standard = opclass_default(opclass_type(io->type.oid), method);
    type_name_text(io->type.oid, type);
    if (e->opclass.count > 0) {
        TRY(support_find(d, AST_OBJECT_OPCLASS, str_from(method_name), &e->opclass, false, &io->opclass));
        TRY(standard == NULL || io->opclass != standard->oid ? use_other_class(k, standard, io) : ST_OK);
    } else if (standard != NULL) {
        io->opclass = standard->oid;
    } else {
        const Status st =
            ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "data type %s has no default operator class for access method \"%s\"",
                     type, method_name);
        err_hint(d->cx->err,
                 "You must specify a %s operator class or define a default %s operator class for the data type.",
                 method_name, method_name);
        return st;
    }
    if (type_is_composite(&io->type) || (hashes && !portable_hash_knows(&io->type))) {
        return ddl_fail(d, e->node.location, ST_FEATURE_NOT_SUPPORTED, "a %spartition key of type %s is not supported",
                        hashes ? "hash " : "", type);
    }
    return ST_OK;
}

/* ---- the key ---- */

static Status read_strategy(Ddl *d, const AstPartitionSpec *spec, char *out)
{
    *out = spec->strategy;
    if (spec->params.count > PARTITION_KEYS_MAX) {
        return ddl_fail(d, -1, ST_TOO_MANY_COLUMNS, "cannot partition using more than %d columns", PARTITION_KEYS_MAX);
    }
    if (*out == PARTITION_HASH && spec->params.count > HASH_KEYS_MAX) {
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED,
                        "a hash partition key of more than %d columns is not supported", HASH_KEYS_MAX);
    }
    return *out == PARTITION_LIST && spec->params.count != 1
               ? ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION,
                          "cannot use \"list\" partition strategy with more than one column")
               : ST_OK;
}

STATUS ddl_partition_by(Ddl *d, Oid table, const AstPartitionSpec *spec)
{
    Key k = {.d = d, .expressions = ""};
    TRY(read_strategy(d, spec, &k.strategy));
    TRY(ddl_again(d, table, &k.rel));
    for (uint32_t i = 0; i < spec->params.count; i++) {
        const AstPartitionElem *e = AST_CAST(spec->params.items[i], PartitionElem, PARTITION_ELEM);
        CatKeyColumn *c = &k.columns[i];
        TRY(e->name.p != NULL ? read_column(&k, e, c) : read_expression(&k, e, c));
        TRY(e->collation.count > 0 ? ddl_collate_clause(d, &e->collation, &c->type, -1, &c->type.collation) : ST_OK);
        TRY(c->type.collation != 0 ? catalog_collator(d->cx, d->v, c->type.collation, &c->type.collator) : ST_OK);
        TRY(choose_class(&k, e, c));
        if (c->type.collation >= OID_FIRST_NORMAL) {
            const CatAddress collation = {cat_table_defs[CAT_pg_collation].oid, c->type.collation, 0};
            TRY(catalog_depend(d->cx, d->v, (CatAddress){CLASS_RELATION, table, 0}, collation, 'n'));
        }
    }
    if (k.calls_hash && k.expressions[0] != '\0') {
        return ddl_unsupported(d, -1, "a partition key with both expressions and a user's hash function");
    }
    const CatIndexNew key = {
        .columns = k.columns, .n_keys = spec->params.count, .expressions = str_from(k.expressions)};
    return catalog_set_partitioning(d->cx, d->v, table, k.strategy, &key);
}

bool ddl_in_partition_key(const CatRelation *rel, int16_t attnum)
{
    return rel->partitioning != NULL && catalog_key_reads(&rel->partitioning->key, attnum);
}
