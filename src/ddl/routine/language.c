/*
 * ddl/routine/language.c: CREATE LANGUAGE, and languages as an object class.
 *
 * No library is loaded, so a new language has the call handler of a built-in one. It runs as that one does, and has a
 * name, an owner and privileges of its own.
 */
#include "ddl/routine/language.h"

#include "catalog/shard/oid_tape.h"
#include "catalog/upgrade/features.h"
#include "ddl/routine/routine_ddl.h"

enum { OID_LANGUAGE_HANDLER = 2280 };

/* ---- the class ---- */

static Status find(Ddl *d, Str name, CatRow *out_row)
{
    const HeapValue key = cat_str(name);
    return cat_find_one(d->cx, d->v, pg_language_name_index, &key, 1, out_row);
}

static Status lookup(Ddl *d, AstObjectKind kind, const AstNode *node, bool missing_ok, Oid *out_oid)
{
    const Str name =
        node->tag == AST_STRING ? ((const AstString *)node)->text : AST_CAST(node, Name, NAME)->names.items[0];
    CatRow row;
    (void)kind;
    TRY(find(d, name, &row));
    if (row.values == NULL && !missing_ok) {
        return ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "language \"%s\" does not exist", name.p);
    }
    if (row.values == NULL) {
        session_notice(d->s, "NOTICE", ST_OK, NULL, "language \"%s\" does not exist, skipping", name.p);
    }
    *out_oid = row.values != NULL ? cat_get_oid(&row.values[pg_language_oid]) : 0;
    return ST_OK;
}

static Status check_name(Ddl *d, const HeapValue *row, Str name, Oid schema)
{
    CatRow other;
    (void)row, (void)schema;
    TRY(find(d, name, &other));
    return other.values == NULL ? ST_OK
                                : ddl_fail(d, -1, ST_DUPLICATE_OBJECT, "language \"%s\" already exists", name.p);
}

const ObjectClass LANGUAGE_CLASS = {.class_id = CLASS_LANGUAGE,
                                    .table = CAT_pg_language,
                                    .by_oid = pg_language_oid_index,
                                    .kinds = {AST_OBJECT_LANGUAGE},
                                    .n_kinds = 1,
                                    .name = pg_language_lanname,
                                    .owner = pg_language_lanowner,
                                    .acl = pg_language_lanacl,
                                    .acl_kind = 'l',
                                    .lookup = lookup,
                                    .check_name = check_name};

/* ---- CREATE LANGUAGE ---- */

typedef struct Clauses {
    bool is_trusted;
    Oid handler, inline_handler, validator; /* the last two may be 0 */
} Clauses;

/* Finds a function that takes `argument`, or nothing if that is 0. No library is loaded, so it must be built in. */
static Status find_function(Ddl *d, const AstDefElem *clause, Oid argument, Oid *out_oid)
{
    const AstNames *name = &AST_CAST(clause->arg, Name, NAME)->names;
    CatRow row;
    TRY(routine_find_named(d, name, &argument, argument != 0, &row));
    if (argument == 0 && cat_get_oid(&row.values[pg_proc_prorettype]) != OID_LANGUAGE_HANDLER) {
        const char *written = routine_name_text(d, name);
        return written != NULL
                   ? ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "function %s must return type language_handler", written)
                   : ST_OUT_OF_MEMORY;
    }
    *out_oid = cat_get_oid(&row.values[pg_proc_oid]);
    return *out_oid < OID_FIRST_NORMAL ? ST_OK : ddl_unsupported(d, -1, "a language with functions of your own");
}

static Status read_clauses(Ddl *d, const AstList *list, Clauses *io)
{
    for (uint32_t i = 0; i < list->count; i++) {
        const AstDefElem *e = AST_CAST(list->items[i], DefElem, DEF_ELEM);
        if (str_eq(e->name, STR_LIT("handler"))) {
            TRY(find_function(d, e, 0, &io->handler));
        } else if (str_eq(e->name, STR_LIT("inline"))) {
            TRY(find_function(d, e, OID_INTERNAL, &io->inline_handler));
        } else if (str_eq(e->name, STR_LIT("validator"))) {
            TRY(find_function(d, e, OID_OID, &io->validator));
        } else {
            ASSERT(str_eq(e->name, STR_LIT("trusted")));
            io->is_trusted = true;
        }
    }
    return ST_OK;
}

/* The owner and the privileges stay. */
static Status replace(Ddl *d, const AstNames *names, const Clauses *c)
{
    const AstName name = {.node = {AST_NAME, -1}, .names = *names};
    const CatSet sets[] = {{pg_language_lanpltrusted, cat_bool(c->is_trusted)},
                           {pg_language_lanplcallfoid, cat_oid(c->handler)},
                           {pg_language_laninline, cat_oid(c->inline_handler)},
                           {pg_language_lanvalidator, cat_oid(c->validator)}};
    CatRow row;
    TRY(object_open_owned(d, AST_OBJECT_LANGUAGE, &name.node, false, LOCK_ACCESS_EXCLUSIVE, &row));
    return object_set(d, &LANGUAGE_CLASS, &row, sets, ARRAY_LEN(sets));
}

Status ddl_create_language(Ddl *d, const AstDefineStmt *q)
{
    const Str name = q->name.items[0];
    Clauses c = {0};
    CatRow old;
    Oid oid = 0;
    TRY(session_must_be_superuser(d->s, "must be superuser to create custom procedural language"));
    TRY(read_clauses(d, &q->definition, &c));
    TRY(feature_require(d->v->catalog, FEATURE_SUPPORT_OBJECTS, "CREATE LANGUAGE", d->cx->err));
    TRY(find(d, name, &old));
    if (old.values != NULL && q->replace) {
        return replace(d, &q->name, &c);
    }
    TRY(check_name(d, NULL, name, 0));
    TRY(ddl_keep_role(d, d->s->role));
    TRY(catalog_draw_oid(d->cx, d->v, &oid));
    const HeapValue row[] = {[pg_language_oid] = cat_oid(oid),
                             [pg_language_lanname] = cat_str(name),
                             [pg_language_lanowner] = cat_oid(d->s->role),
                             [pg_language_lanispl] = cat_bool(true),
                             [pg_language_lanpltrusted] = cat_bool(c.is_trusted),
                             [pg_language_lanplcallfoid] = cat_oid(c.handler),
                             [pg_language_laninline] = cat_oid(c.inline_handler),
                             [pg_language_lanvalidator] = cat_oid(c.validator),
                             [pg_language_lanacl] = heap_null()};
    return cat_insert(d->cx, d->v, CAT_pg_language, row);
}
