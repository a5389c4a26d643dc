/*
 * sysinfo/key_operators.c: see key_operators.h.
 */
#include "sysinfo/key_operators.h"

#include "catalog/partition/key_parts.h"

/* Whose values an operator compares: true stands for the referenced column, and false for the referencing one. */
typedef struct Sides {
    bool left, right;
} Sides;

/* As ATAddForeignKeyConstraint chooses it. Unless the family has both types, the referencing value is cast. */
static Oid equality_operator(Oid referenced, Oid referencing, Sides sides)
{
    enum { EQUAL = 3 };
    const Oid key = opclass_type(referenced);
    const OpclassRow *class = opclass_default(key, METHOD_BTREE);
    if (class == NULL) {
        return 0;
    }
    const bool has_both = amop_operator(class->family, key, referencing, EQUAL) != 0 &&
                          amop_operator(class->family, referencing, referencing, EQUAL) != 0;
    const Oid other = has_both ? referencing : key;
    return amop_operator(class->family, sides.left ? key : other, sides.right ? key : other, EQUAL);
}

/* Periods are compared by the && of the referenced key. */
static Oid period_operator(const CatRelation *parent, const CatConstraint *key)
{
    for (const CatIndex *index = parent->indexes; index < parent->indexes + parent->n_indexes; index++) {
        if (index->oid == key->index && index->is_temporal) {
            return index->exclusion[index->n_keys - 1]->oid;
        }
    }
    return 0;
}

static Status put_operators(SysRow *r, const CatRelation *child, const CatRelation *parent, const CatConstraint *key)
{
    const Sides sides = {.left = *(const uint8_t *)r->args[2] != 0, .right = *(const uint8_t *)r->args[3] != 0};
    ArrayBuilder operators;
    array_builder_init(&operators, r->cx->arena, OID_OID);
    for (unsigned i = 0; i < key->n_keys; i++) {
        const Oid referenced = parent->columns[key->ref_keys[i] - 1].value_type.oid;
        const Oid referencing = child->columns[key->keys[i] - 1].value_type.oid;
        const bool is_period = key->has_period && i + 1 == key->n_keys;
        const Oid oid = is_period ? period_operator(parent, key) : equality_operator(referenced, referencing, sides);
        if (!array_builder_add(&operators, &oid, false)) {
            return ctx_nomem(r->cx, sizeof oid);
        }
    }
    return sys_set_array(r, &operators);
}

static Status operators_of_key(SysRow *r, const CatRelation *child)
{
    const CatConstraint *key = cat_constraint_by_oid(child, sys_oid(r, 1));
    CatRelation *parent = NULL;
    if (key == NULL || key->type != 'f') {
        return sys_null(r);
    }
    TRY(catalog_relation(r->cx, r->view, key->ref_table, &parent));
    const Status st = put_operators(r, child, parent, key);
    catalog_release(parent);
    return st;
}

/* The result is NULL unless the constraint is a foreign key, and both of its tables still exist. */
SYS_FN(key_operators)
{
    CatRelation *child = NULL;
    Status st = catalog_relation(r->cx, r->view, sys_oid(r, 0), &child);
    if (st == ST_OK) {
        st = operators_of_key(r, child);
        catalog_release(child);
    }
    if (st != ST_UNDEFINED_TABLE) {
        return st;
    }
    err_clear(r->cx->err);
    return sys_null(r);
}

static const KernelDef kernels[] = {SYS("rustdb_key_operators", key_operators, FN_READS_CATALOG | FN_ANY_ROLE)};

const SysList sys_key_operators_list = {.kernels = kernels, .n_kernels = ARRAY_LEN(kernels)};
