/*
 * ddl/foreign/wrapper.c: CREATE and ALTER FOREIGN DATA WRAPPER.
 *
 * The validator of a wrapper decides what other roles may reach through it, so only a superuser may create, change or
 * own one.
 */
#include "catalog/rights/role_rights.h"
#include "catalog/shard/oid_tape.h"
#include "catalog/upgrade/features.h"
#include "ddl/foreign/foreign.h"
#include "ddl/routine/routine_ddl.h"
#include "ddl/support_objects.h"
#include "types/extensions/extension.h"

/* ---- what wrappers and servers share ---- */

Status foreign_invalidate(Ddl *d, const HeapValue *row)
{
    (void)row;
    session_types_changed(d->s);
    return ST_OK;
}

/* Each further round follows another session's DROP. */
Status foreign_open_named(Ddl *d, const ObjectClass *c, Str name, CatRow *out_row)
{
    *out_row = (CatRow){0};
    while (out_row->values == NULL) {
        Oid oid = 0;
        TRY(ctx_poll(d->cx));
        TRY(support_find(d, c->kinds[0], (Str){0}, &(AstNames){&name, 1}, false, &oid));
        TRY(object_lock(d, c, oid, LOCK_ACCESS_SHARE));
        TRY(object_row(d, c, oid, out_row));
    }
    return ST_OK;
}

/* ---- the class ---- */

static Status must_own(Ddl *d, const HeapValue *row)
{
    const Str name = cat_get_str(&row[pg_foreign_data_wrapper_fdwname]);
    bool owns = false;
    TRY(session_has_role(d->s, cat_get_oid(&row[pg_foreign_data_wrapper_fdwowner]), &owns));
    return owns ? ST_OK
                : ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE, "must be owner of foreign-data wrapper %.*s",
                           (int)name.len, name.p);
}

static Status check_name(Ddl *d, const HeapValue *row, Str name, Oid schema)
{
    const HeapValue key = cat_str(name);
    CatRow other;
    (void)row, (void)schema;
    TRY(cat_find_one(d->cx, d->v, pg_foreign_data_wrapper_name_index, &key, 1, &other));
    return other.values == NULL
               ? ST_OK
               : ddl_fail(d, -1, ST_DUPLICATE_OBJECT, "foreign-data wrapper \"%s\" already exists", name.p);
}

static Status deny(Ddl *d, const char *action, Str name, const char *hint)
{
    const Status st = ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE,
                               "permission denied to %s foreign-data wrapper \"%.*s\"", action, (int)name.len, name.p);
    err_hint(d->cx->err, "%s", hint);
    return st;
}

static Status check_owner(Ddl *d, const HeapValue *row, Oid owner)
{
    const Str name = cat_get_str(&row[pg_foreign_data_wrapper_fdwname]);
    CatObject role;
    TRY(catalog_object(d->cx, d->v, CAT_ROLE, owner, &role));
    if (!d->s->superuser) {
        return deny(d, "change owner of", name, "Must be superuser to change owner of a foreign-data wrapper.");
    }
    return role.superuser
               ? ST_OK
               : deny(d, "change owner of", name, "The owner of a foreign-data wrapper must be a superuser.");
}

const ObjectClass WRAPPER_CLASS = {.class_id = FOREIGN_CLASS_WRAPPER,
                                   .table = CAT_pg_foreign_data_wrapper,
                                   .by_oid = pg_foreign_data_wrapper_oid_index,
                                   .kinds = {AST_OBJECT_FDW},
                                   .n_kinds = 1,
                                   .name = pg_foreign_data_wrapper_fdwname,
                                   .owner = pg_foreign_data_wrapper_fdwowner,
                                   .acl = pg_foreign_data_wrapper_fdwacl,
                                   .acl_kind = 'F',
                                   .lookup = support_lookup,
                                   .must_own = must_own,
                                   .check_name = check_name,
                                   .check_owner = check_owner,
                                   .invalidate = foreign_invalidate};

Status wrapper_may_use(Ddl *d, Oid wrapper, Oid role)
{
    CatRow row;
    AclMode allowed = 0;
    TRY(object_row(d, &WRAPPER_CLASS, wrapper, &row));
    ASSERT(row.values != NULL); /* The caller has locked the wrapper, or a server of it. */
    const CatSecured object = {'F', wrapper, cat_get_oid(&row.values[pg_foreign_data_wrapper_fdwowner]),
                               &row.values[pg_foreign_data_wrapper_fdwacl]};
    TRY(catalog_rights(d->cx, d->v, &object, role, ACL_USAGE, &allowed, NULL));
    const Str name = cat_get_str(&row.values[pg_foreign_data_wrapper_fdwname]);
    return allowed != 0 ? ST_OK
                        : ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE, "permission denied for foreign-data wrapper %.*s",
                                   (int)name.len, name.p);
}

Status wrapper_validator(Ddl *d, Oid wrapper, Oid *out_validator)
{
    CatRow row;
    TRY(object_row(d, &WRAPPER_CLASS, wrapper, &row));
    *out_validator = row.values != NULL ? cat_get_oid(&row.values[pg_foreign_data_wrapper_fdwvalidator]) : 0;
    return ST_OK;
}

/* ---- HANDLER and VALIDATOR ---- */

typedef struct Functions {
    Oid handler, validator; /* 0 = none */
    bool has_handler_clause, has_validator_clause;
} Functions;

static Status find_handler(Ddl *d, const AstNames *name, Oid *out_oid)
{
    CatRow row;
    TRY(routine_find_named(d, name, NULL, 0, &row));
    if (cat_get_oid(&row.values[pg_proc_prorettype]) != OID_FDW_HANDLER) {
        const char *written = routine_name_text(d, name);
        return written != NULL
                   ? ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "function %s must return type fdw_handler", written)
                   : ST_OUT_OF_MEMORY;
    }
    *out_oid = cat_get_oid(&row.values[pg_proc_oid]);
    return ST_OK;
}

static Status find_validator(Ddl *d, const AstNames *name, Oid *out_oid)
{
    const Oid arguments[] = {OID_TEXT_ARRAY, OID_OID};
    CatRow row;
    TRY(routine_find_named(d, name, arguments, ARRAY_LEN(arguments), &row));
    *out_oid = cat_get_oid(&row.values[pg_proc_oid]);
    return ST_OK;
}

static Status read_functions(Ddl *d, const AstList *clauses, Functions *io)
{
    for (uint32_t i = 0; i < clauses->count; i++) {
        const AstDefElem *e = AST_CAST(clauses->items[i], DefElem, DEF_ELEM);
        const bool is_handler = str_eq(e->name, STR_LIT("handler"));
        bool *seen = is_handler ? &io->has_handler_clause : &io->has_validator_clause;
        Oid *function = is_handler ? &io->handler : &io->validator;
        if (*seen) {
            return ddl_fail(d, e->node.location, ST_SYNTAX_ERROR, "conflicting or redundant options");
        }
        *seen = true;
        *function = 0;
        if (e->arg != NULL) {
            TRY((is_handler ? find_handler : find_validator)(d, &AST_CAST(e->arg, Name, NAME)->names, function));
        }
    }
    return ST_OK;
}

static Status depend_on_functions(Ddl *d, Oid wrapper, const Functions *f)
{
    const CatAddress self = {FOREIGN_CLASS_WRAPPER, wrapper, 0};
    if (f->handler != 0) {
        TRY(object_depend(d, self, (CatAddress){CLASS_FUNCTION, f->handler, 0}));
    }
    return f->validator != 0 ? object_depend(d, self, (CatAddress){CLASS_FUNCTION, f->validator, 0}) : ST_OK;
}

/* ---- the statements ---- */

Status ddl_create_wrapper(Ddl *d, const AstCreateFdwStmt *q)
{
    Functions f = {0};
    HeapValue options = heap_null();
    Oid oid = 0;
    if (!d->s->superuser) {
        return deny(d, "create", q->name, "Must be superuser to create a foreign-data wrapper.");
    }
    TRY(feature_require(d->v->catalog, FEATURE_FOREIGN_DATA, "CREATE FOREIGN DATA WRAPPER", d->cx->err));
    TRY(check_name(d, NULL, q->name, 0));
    TRY(read_functions(d, &q->functions, &f));
    TRY(foreign_change_options(d, FOREIGN_CLASS_WRAPPER, f.validator, &q->options, &options));
    TRY(catalog_draw_oid(d->cx, d->v, &oid));
    const HeapValue row[] = {[pg_foreign_data_wrapper_oid] = cat_oid(oid),
                             [pg_foreign_data_wrapper_fdwname] = cat_str(q->name),
                             [pg_foreign_data_wrapper_fdwowner] = cat_oid(d->s->role),
                             [pg_foreign_data_wrapper_fdwhandler] = cat_oid(f.handler),
                             [pg_foreign_data_wrapper_fdwvalidator] = cat_oid(f.validator),
                             [pg_foreign_data_wrapper_fdwacl] = heap_null(),
                             [pg_foreign_data_wrapper_fdwoptions] = options};
    TRY(cat_insert(d->cx, d->v, CAT_pg_foreign_data_wrapper, row));
    return depend_on_functions(d, oid, &f);
}

static void warn_of_new_functions(Ddl *d, const Functions *f)
{
    if (f->has_handler_clause) {
        session_notice(d->s, "WARNING", ST_WARNING, NULL,
                       "changing the foreign-data wrapper handler can change behavior of existing foreign tables");
    }
    if (f->has_validator_clause && f->validator != 0) {
        session_notice(d->s, "WARNING", ST_WARNING, NULL,
                       "changing the foreign-data wrapper validator can cause the options for dependent objects to "
                       "become invalid");
    }
}

Status ddl_alter_wrapper(Ddl *d, const AstAlterFdwStmt *q)
{
    Str word = q->name;
    const AstName name = {.node = {AST_NAME, -1}, .names = {&word, 1}};
    CatRow row;
    if (!d->s->superuser) {
        return deny(d, "alter", q->name, "Must be superuser to alter a foreign-data wrapper.");
    }
    TRY(object_open_owned(d, AST_OBJECT_FDW, &name.node, false, LOCK_ACCESS_EXCLUSIVE, &row));
    const Oid oid = cat_get_oid(&row.values[pg_foreign_data_wrapper_oid]);
    Functions f = {.handler = cat_get_oid(&row.values[pg_foreign_data_wrapper_fdwhandler]),
                   .validator = cat_get_oid(&row.values[pg_foreign_data_wrapper_fdwvalidator])};
    HeapValue options = row.values[pg_foreign_data_wrapper_fdwoptions];
    TRY(read_functions(d, &q->functions, &f));
    warn_of_new_functions(d, &f);
    if (q->options.count > 0) {
        TRY(foreign_change_options(d, FOREIGN_CLASS_WRAPPER, f.validator, &q->options, &options));
    }
    const CatSet sets[] = {{pg_foreign_data_wrapper_fdwhandler, cat_oid(f.handler)},
                           {pg_foreign_data_wrapper_fdwvalidator, cat_oid(f.validator)},
                           {pg_foreign_data_wrapper_fdwoptions, options}};
    TRY(object_set(d, &WRAPPER_CLASS, &row, sets, ARRAY_LEN(sets)));
    TRY(object_forget_dependencies(d, (CatAddress){FOREIGN_CLASS_WRAPPER, oid, 0}));
    return depend_on_functions(d, oid, &f);
}
