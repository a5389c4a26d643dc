/*
 * ddl/index/operator_class.c: see operator_class.h.
 *
 * A member of a class is an internal part of it. One that ALTER OPERATOR FAMILY adds goes with its family, its operator or its function.
 */
#include "ddl/index/operator_class.h"

#include "catalog/method/family.h"
#include "catalog/shard/oid_tape.h"
#include "ddl/routine/routine_ddl.h"
#include "ddl/support_objects.h"

enum { ITEM_OPERATOR = 1, ITEM_FUNCTION, ITEM_STORAGE }; /* AstFamilyItem.kind */
enum { BTREE_FUNCTIONS = 5, HASH_FUNCTIONS = 3 };

typedef struct Family {
    Ddl *d;
    Str method_name;
    Oid method, oid;
    Oid opclass, type; /* of the class that is being made; otherwise 0 */
} Family;

typedef struct FamilyMember {
    bool is_operator;
    int16_t number;
    Oid types[2];
    CatAddress object;
} FamilyMember;

static Status begin(Ddl *d, Str method, const char *refusal, Family *out)
{
    *out = (Family){.d = d, .method_name = method};
    TRY(support_find(d, AST_OBJECT_ACCESS_METHOD, (Str){0}, &(AstNames){&method, 1}, false, &out->method));
    TRY(session_must_be_superuser(d->s, refusal));
    TRY(ddl_require_newest_format(d, "an operator family of", method.p));
    return out->method == METHOD_BTREE || out->method == METHOD_HASH
               ? ST_OK
               : ddl_unsupported(d, -1, "an operator class or family of another method than btree and hash");
}

/* ---- members ---- */

static Status invalid(const Family *f, const char *message)
{
    return ddl_fail(f->d, -1, ST_INVALID_OBJECT_DEFINITION, "%s", message);
}

/* One type stands for both; none leaves them. */
static Status read_types(const Family *f, const AstList *names, Oid io_types[2])
{
    if (names->count > 2) {
        return ddl_fail(f->d, -1, ST_SYNTAX_ERROR, "one or two argument types must be specified");
    }
    for (uint32_t i = 0; i < 2 && names->count > 0; i++) {
        const AstNode *name = names->items[i % names->count];
        TRY(name != NULL ? routine_type(f->d, AST_CAST(name, TypeName, TYPE_NAME), &io_types[i])
                         : invalid(f, "index operators must be binary"));
    }
    return ST_OK;
}

static Status read_operator(const Family *f, const AstFamilyItem *item, FamilyMember *io)
{
    Ddl *d = f->d;
    CatRow row;
    if (f->type == 0 && item->name->args.count == 0) {
        return ddl_fail(d, -1, ST_SYNTAX_ERROR, "operator argument types must be specified in ALTER OPERATOR FAMILY");
    }
    if (item->order_family.count > 0) {
        return ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION, "access method \"%s\" does not support ordering operators",
                        f->method_name.p);
    }
    io->object.class_id = CLASS_OPERATOR;
    TRY(read_types(f, &item->name->args, io->types));
    TRY(operator_find_named(d, &item->name->name, io->types[0], io->types[1], &io->object.oid));
    TRY(object_row(d, &OPERATOR_CLASS, io->object.oid, &row));
    return row.values != NULL && cat_get_oid(&row.values[pg_operator_oprresult]) == OID_BOOL
               ? ST_OK
               : invalid(f, "index search operators must return boolean");
}

/* Comparison and hash functions say which types they support. */
static Status check_signature(const Family *f, const FnRow *fn, FamilyMember *io)
{
    static const struct {
        Oid method;
        int16_t number;
        uint8_t n_args;
        Oid result;
        const char *wrong_arguments, *wrong_result;
    } forms[] = {
        {METHOD_BTREE, 1, 2, OID_INT4, "btree comparison functions must have two arguments",
         "btree comparison functions must return integer"},
        {METHOD_HASH, 1, 1, OID_INT4, "hash function 1 must have one argument", "hash function 1 must return integer"},
        {METHOD_HASH, 2, 2, OID_INT8, "hash function 2 must have two arguments", "hash function 2 must return bigint"}};
    for (size_t i = 0; i < ARRAY_LEN(forms); i++) {
        if (forms[i].method == f->method && forms[i].number == io->number) {
            TRY(fn->nargs != forms[i].n_args ? invalid(f, forms[i].wrong_arguments) : ST_OK);
            TRY(fn->rettype != forms[i].result ? invalid(f, forms[i].wrong_result) : ST_OK);
            io->types[0] = fn->args[0];
            io->types[1] = fn->args[f->method == METHOD_BTREE];
        }
    }
    return ST_OK;
}

static Status read_function(const Family *f, const AstFamilyItem *item, FamilyMember *io)
{
    const FnRow *fn = NULL;
    io->object.class_id = CLASS_FUNCTION;
    TRY(ROUTINE_CLASS.lookup(f->d, AST_OBJECT_FUNCTION, &item->name->node, false, &io->object.oid));
    TRY(catalog_routine(f->d->cx, f->d->v, io->object.oid, &fn));
    TRY(fn != NULL ? check_signature(f, fn, io) : invalid(f, "the support function was concurrently dropped"));
    TRY(read_types(f, &item->types, io->types));
    return io->types[0] != 0 ? ST_OK : invalid(f, "associated data types must be specified for index support function");
}

static Status record_dependencies(const Family *f, const FamilyMember *m, CatAddress self)
{
    Ddl *d = f->d;
    const CatAddress opclass = {OPCLASS_CLASS.class_id, f->opclass, 0};
    const CatAddress used[] = {m->object, {CLASS_TYPE, m->types[0], 0}, {CLASS_TYPE, m->types[1], 0}};
    if (f->opclass != 0) {
        TRY(catalog_depend(d->cx, d->v, self, opclass, 'i'));
        return object_depend(d, opclass, m->object);
    }
    for (size_t i = 0; i < ARRAY_LEN(used); i++) {
        TRY(used[i].oid >= OID_FIRST_NORMAL ? catalog_depend(d->cx, d->v, self, used[i], 'a') : ST_OK);
    }
    return catalog_depend(d->cx, d->v, self, (CatAddress){OPFAMILY_CLASS.class_id, f->oid, 0}, 'a');
}

/* The rows of pg_amop and pg_amproc begin alike. */
static Status store_member(const Family *f, const FamilyMember *m)
{
    Ddl *d = f->d;
    const ObjectClass *class = m->is_operator ? &FAMILY_OPERATOR_CLASS : &FAMILY_FUNCTION_CLASS;
    CatAddress self = {class->class_id, 0, 0};
    CatRow same;
    TRY(catalog_draw_oid(d->cx, d->v, &self.oid));
    HeapValue row[] = {
        [pg_amop_oid] = cat_oid(self.oid),
        [pg_amop_amopfamily] = cat_oid(f->oid),
        [pg_amop_amoplefttype] = cat_oid(m->types[0]),
        [pg_amop_amoprighttype] = cat_oid(m->types[1]),
        [pg_amop_amopstrategy] = cat_int2(m->number),
        [pg_amop_amoppurpose] = cat_char('s'),
        [pg_amop_amopmethod] = cat_oid(f->method),
        [pg_amop_amopsortfamily] = cat_oid(0),
    };
    row[m->is_operator ? (unsigned)pg_amop_amopopr : (unsigned)pg_amproc_amproc] = cat_oid(m->object.oid);
    TRY(cat_find_one(d->cx, d->v, m->is_operator ? pg_amop_fam_strat_index : pg_amproc_fam_proc_index,
                     &row[pg_amop_amopfamily], pg_amop_amopstrategy, &same));
    if (same.values != NULL) {
        return ddl_fail(d, -1, ST_DUPLICATE_OBJECT, "%s %d already exists for these types in the operator family",
                        m->is_operator ? "operator" : "function", m->number);
    }
    TRY(cat_insert(d->cx, d->v, class->table, row));
    return record_dependencies(f, m, self);
}

static Status add_members(const Family *f, const AstList *items)
{
    const bool hashes = f->method == METHOD_HASH;
    for (uint32_t i = 0; i < items->count; i++) {
        const AstFamilyItem *item = AST_CAST(items->items[i], FamilyItem, FAMILY_ITEM);
        FamilyMember m = {item->kind == ITEM_OPERATOR, (int16_t)item->number, .types = {f->type, f->type}};
        const int last = m.is_operator ? (hashes ? 1 : BTREE_STRATEGIES) : hashes ? HASH_FUNCTIONS : BTREE_FUNCTIONS;
        if (item->kind == ITEM_STORAGE) {
            TRY(routine_type(f->d, item->storage, &m.types[0]));
            TRY(m.types[0] != f->type ? invalid(f, "storage type cannot be different from data type") : ST_OK);
            continue;
        }
        if (item->number < 1 || item->number > last) {
            return ddl_fail(f->d, -1, ST_INVALID_OBJECT_DEFINITION, "invalid %s number %d, must be between 1 and %d",
                            m.is_operator ? "operator" : "function", item->number, last);
        }
        TRY(m.is_operator ? read_operator(f, item, &m) : read_function(f, item, &m));
        TRY(store_member(f, &m));
    }
    return ST_OK;
}

/* ---- families and classes ---- */

/* A row of pg_opfamily is the beginning of one of pg_opclass. With `reuses`, one of this name that exists will do. */
static Status create(const Family *f, const ObjectClass *class, const AstNames *name, bool reuses, Oid *out_oid)
{
    Ddl *d = f->d;
    CatRow same;
    Oid schema = 0;
    TRY(ddl_type_schema(d, name, &schema));
    HeapValue row[] = {
        [pg_opclass_opcmethod] = cat_oid(f->method), [pg_opclass_opcname] = cat_str(name->items[name->count - 1]),
        [pg_opclass_opcnamespace] = cat_oid(schema), [pg_opclass_opcowner] = cat_oid(d->v->role),
        [pg_opclass_opcfamily] = cat_oid(f->oid),    [pg_opclass_opcintype] = cat_oid(f->type),
        [pg_opclass_opcdefault] = cat_bool(false),   [pg_opclass_opckeytype] = cat_oid(0),
    };
    TRY(cat_find_one(d->cx, d->v,
                     class == &OPCLASS_CLASS ? pg_opclass_am_name_nsp_index : pg_opfamily_am_name_nsp_index,
                     &row[pg_opclass_opcmethod], pg_opclass_opcnamespace, &same));
    if (same.values != NULL) {
        *out_oid = cat_get_oid(&same.values[pg_opclass_oid]);
        return reuses ? ST_OK
                      : ddl_fail(d, -1, ST_DUPLICATE_OBJECT, "%s \"%s\" for access method \"%s\" already exists",
                                 ast_object_name(class->kinds[0]), name->items[name->count - 1].p, f->method_name.p);
    }
    TRY(ddl_keep_role(d, d->v->role));
    TRY(catalog_draw_oid(d->cx, d->v, out_oid));
    row[pg_opclass_oid] = cat_oid(*out_oid);
    TRY(cat_insert(d->cx, d->v, class->table, row));
    return object_depend(d, (CatAddress){class->class_id, *out_oid, 0}, (CatAddress){CLASS_NAMESPACE, schema, 0});
}

static Status lock_family(const Family *f)
{
    CatRow row;
    TRY(opclass_is_of_user(f->oid) ? ST_OK : ddl_unsupported(f->d, -1, "changing a built-in operator family"));
    TRY(object_lock(f->d, &OPFAMILY_CLASS, f->oid, LOCK_EXCLUSIVE));
    TRY(object_row(f->d, &OPFAMILY_CLASS, f->oid, &row));
    return row.values != NULL
               ? ST_OK
               : ddl_fail(f->d, -1, ST_UNDEFINED_OBJECT, "operator family %u was concurrently dropped", f->oid);
}

Status ddl_create_family(Ddl *d, const AstCreateOpFamilyStmt *q)
{
    Family f;
    TRY(begin(d, q->method, "must be superuser to create an operator family", &f));
    return create(&f, &OPFAMILY_CLASS, &q->name, false, &f.oid);
}

Status ddl_alter_family(Ddl *d, const AstAlterOpFamilyStmt *q)
{
    Family f;
    TRY(begin(d, q->method, "must be superuser to alter an operator family", &f));
    TRY(support_find(d, AST_OBJECT_OPFAMILY, q->method, &q->name, false, &f.oid));
    TRY(lock_family(&f));
    return q->drops ? ddl_unsupported(d, -1, "ALTER OPERATOR FAMILY ... DROP") : add_members(&f, &q->items);
}

Status ddl_create_opclass(Ddl *d, const AstCreateOpClassStmt *q)
{
    Family f;
    TRY(begin(d, q->method, "must be superuser to create an operator class", &f));
    TRY(q->is_default ? ddl_unsupported(d, -1, "a user's DEFAULT operator class") : ST_OK);
    TRY(routine_type(d, q->type, &f.type));
    TRY(q->family.count > 0 ? support_find(d, AST_OBJECT_OPFAMILY, q->method, &q->family, false, &f.oid)
                            : create(&f, &OPFAMILY_CLASS, &q->name, true, &f.oid));
    TRY(lock_family(&f));
    TRY(create(&f, &OPCLASS_CLASS, &q->name, false, &f.opclass));
    const CatAddress self = {OPCLASS_CLASS.class_id, f.opclass, 0};
    TRY(catalog_depend(d->cx, d->v, self, (CatAddress){OPFAMILY_CLASS.class_id, f.oid, 0}, 'a'));
    TRY(ddl_depends_on_type(d, self, f.type));
    return add_members(&f, &q->items);
}
