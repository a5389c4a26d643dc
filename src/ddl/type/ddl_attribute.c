/*
 * ddl/type/ddl_attribute.c: ALTER TYPE ... ADD, DROP, ALTER, RENAME ATTRIBUTE of composite types.
 *
 * The attributes are columns of the type's relation, which has no rows. Values that tables store have the fields they were written with: so they are
 * rewritten when an attribute is added or dropped (stored_records.h). One that changes its type must not be stored anywhere.
 */
#include "catalog/objects/record_domain.h"
#include "ddl/table/typed_table.h"
#include "os/thread.h"
#include "ddl/ddl_int.h"
#include "ddl/routine/named.h"
#include "ddl/type/stored_records.h"

/* Columns of tables with values of the type, directly or within others; their tables are locked against writers. */
typedef struct Users {
    CatAddress *v;
    uint32_t n, cap;
} Users;

static bool is_known(void *users, CatAddress column)
{
    const Users *u = users;
    bool known = false;
    for (uint32_t i = 0; i < u->n; i++) {
        known |= u->v[i].oid == column.oid && u->v[i].sub == column.sub;
    }
    return known;
}

static Status find_users(Ddl *d, Oid type, Users *out)
{
    CatAddress found;
    *out = (Users){0};
    for (;;) {
        TRY(ddl_stored_column(d, type, is_known, out, &found));
        if (found.oid == 0) {
            return ST_OK;
        }
        if (out->n == out->cap) {
            uint32_t cap = out->cap == 0 ? 8 : 2 * out->cap;
            CatAddress *v = ARENA_ARRAY(d->cx->arena, CatAddress, cap);
            if (v == NULL) {
                return ctx_nomem(d->cx, cap * sizeof *v);
            }
            memcpy(v, out->v != NULL ? out->v : v, out->n * sizeof *v);
            out->v = v;
            out->cap = cap;
        }
        out->v[out->n++] = found;
    }
}

/* Plans know the fields by their place: all who use the type make theirs anew. */
static Status touch_users(Ddl *d, const Users *u)
{
    for (uint32_t i = 0; i < u->n; i++) {
        TRY(catalog_touch_relation(d->cx, d->v, u->v[i].oid));
    }
    return ST_OK;
}

/* ---- ADD ---- */

/* Would a value of `type` hold one of `whole`? */
static Status holds(Ddl *d, Oid type, Oid whole, bool *io_yes)
{
    CatObject o;
    const CatRelation *rel = NULL;
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(d->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    TRY(catalog_below_domains(d->cx, d->v, type, &type));
    *io_yes |= type == whole;
    TRY(catalog_object(d->cx, d->v, CAT_TYPE, type, &o));
    if (!*io_yes && o.element != 0 && o.array == 0) {
        return holds(d, o.element, whole, io_yes);
    }
    if (*io_yes || o.relation == 0) {
        return ST_OK;
    }
    TRY(ddl_again(d, o.relation, &rel));
    for (uint16_t i = 0; i < rel->n_columns; i++) {
        TRY(rel->columns[i].dropped ? ST_OK : holds(d, rel->columns[i].type, whole, io_yes));
    }
    return ST_OK;
}

Status ddl_refuse_recursion(Ddl *d, Oid member, Oid type)
{
    char name[TYPE_NAME_BYTES];
    bool itself = false;
    TRY(member >= OID_FIRST_NORMAL ? holds(d, member, type, &itself) : ST_OK);
    type_name_text(type, name);
    return itself ? ddl_fail(d, -1, ST_INVALID_TABLE_DEFINITION, "composite type %s cannot be made a member of itself",
                             name)
                  : ST_OK;
}

Status ddl_row_type_grew(Ddl *d, Oid type, const CatColumnNew *added)
{
    TRY(ddl_refuse_recursion(d, added->type, type));
    return stored_records_rewrite(d, &(RecordReshape){type, RESHAPE_NO_FIELD}, NULL, NULL);
}

static Status add(Ddl *d, const CatRelation *rel, const AstColumnDef *def)
{
    DdlColumn c;
    int16_t attnum;
    const Oid type = rel->row_type, relation = rel->oid;
    if (ddl_column(rel, def->name) != NULL) {
        return ddl_fail(d, -1, ST_DUPLICATE_COLUMN, "column \"%s\" of relation \"%s\" already exists", def->name.p,
                        rel->name);
    }
    TRY(ddl_column_definition(d, rel->name, def, &c));
    TRY(ddl_refuse_recursion(d, c.as_new.type, type));
    TRY(catalog_add_column(d->cx, d->v, relation, &c.as_new, &attnum));
    return stored_records_rewrite(d, &(RecordReshape){type, RESHAPE_NO_FIELD}, NULL, NULL);
}

/* ---- DROP, ALTER, RENAME ---- */

static Status no_attribute(Ddl *d, const CatRelation *rel, Str name, bool missing_ok)
{
    if (!missing_ok) {
        return ddl_fail(d, -1, ST_UNDEFINED_COLUMN, "column \"%s\" of relation \"%s\" does not exist", name.p,
                        rel->name);
    }
    session_notice(d->s, "NOTICE", ST_OK, NULL, "column \"%s\" of relation \"%s\" does not exist, skipping", name.p,
                   rel->name);
    return ST_OK;
}

static Status change_type(Ddl *d, const CatRelation *rel, const CatColumn *was, const AstColumnDef *def,
                          const Users *users)
{
    char name[TYPE_NAME_BYTES];
    DdlColumn c;
    AstColumnDef named = *def;
    const CatAddress column = {CLASS_RELATION, rel->oid, was->attnum};
    const Oid old = was->type;
    type_name_text(rel->row_type, name);
    if (users->n > 0) {
        const CatRelation *user = NULL;
        TRY(ddl_again(d, users->v[0].oid, &user));
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "cannot alter type \"%s\" because column \"%s.%s\" uses it",
                        name, user->name, user->columns[users->v[0].sub - 1].name);
    }
    TRY(ddl_may_retype(d, rel, was));
    named.name = str_from(was->name);
    TRY(ddl_column_definition(d, rel->name, &named, &c));
    TRY(ddl_refuse_recursion(d, c.as_new.type, rel->row_type));
    TRY(catalog_set_column_type(d->cx, d->v, column.oid, (int16_t)column.sub, &c.as_new));
    TRY(catalog_independent(d->cx, d->v, column, (CatAddress){CLASS_TYPE, old, 0}));
    return catalog_depend(d->cx, d->v, column, (CatAddress){CLASS_TYPE, c.as_new.type, 0}, 'n');
}

static Status run(Ddl *d, Oid relation, const AstAlterTableCmd *cmd, const Users *users)
{
    const CatRelation *rel = NULL;
    TRY(ddl_again(d, relation, &rel));
    if (cmd->kind == AST_ALTER_ADD_COLUMN) {
        return add(d, rel, AST_CAST(cmd->def, ColumnDef, COLUMN_DEF));
    }
    const CatColumn *c = ddl_column(rel, cmd->name);
    if (c == NULL) {
        return no_attribute(d, rel, cmd->name, cmd->kind == AST_ALTER_DROP_COLUMN && cmd->missing_ok);
    }
    if (cmd->kind == AST_ALTER_DROP_COLUMN) {
        CatAddress column = {CLASS_RELATION, relation, c->attnum};
        return ddl_drop_objects(d, &column, 1, cmd->behavior == AST_DROP_CASCADE);
    }
    return cmd->kind == AST_ALTER_ALTER_COLUMN_TYPE
               ? change_type(d, rel, c, AST_CAST(cmd->def, ColumnDef, COLUMN_DEF), users)
               : ddl_unsupported(d, -1, "this form of ALTER TYPE");
}

/* ---- the statements ---- */

static Status open_composite(Ddl *d, const AstRangeVar *rv, const CatRelation **out, Users *out_users)
{
    TRY(ddl_open(d, rv, LOCK_ACCESS_EXCLUSIVE, out));
    if ((*out)->kind != 'c') {
        return ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "\"%s\" is not a composite type", (*out)->name);
    }
    TRY(ddl_must_own(d, (*out)->oid, (*out)->owner, "type", (*out)->name));
    const Oid relation = (*out)->oid, type = (*out)->row_type;
    TRY(ddl_lock_object(d, CAT_TYPE, type, LOCK_EXCLUSIVE));
    session_types_changed(d->s);
    TRY(find_users(d, type, out_users));
    return ddl_again(d, relation, out);
}

STATUS ddl_alter_attributes(Ddl *d, const AstAlterTableStmt *q)
{
    const CatRelation *rel = NULL;
    Users users;
    TRY(open_composite(d, q->relation, &rel, &users));
    const Oid relation = rel->oid;
    d->bind.text = NULL; /* PostgreSQL gives no positions here */
    d->bind.text_len = 0;
    for (uint32_t i = 0; i < q->commands.count; i++) {
        const AstAlterTableCmd *cmd = AST_CAST(q->commands.items[i], AlterTableCmd, ALTER_TABLE_CMD);
        TRY(run(d, relation, cmd, &users));
        TRY(typed_tables_follow(d, rel, &cmd->node, cmd->behavior == AST_DROP_CASCADE));
    }
    return touch_users(d, &users);
}

STATUS ddl_rename_attribute(Ddl *d, const AstRenameStmt *q)
{
    const CatRelation *rel = NULL;
    Users users;
    TRY(open_composite(d, q->relation, &rel, &users));
    const CatColumn *c = ddl_column(rel, q->old_name);
    if (c == NULL) {
        return ddl_fail(d, -1, ST_UNDEFINED_COLUMN, "column \"%s\" does not exist", q->old_name.p);
    }
    if (ddl_column(rel, q->new_name) != NULL) {
        return ddl_fail(d, -1, ST_DUPLICATE_COLUMN, "column \"%s\" of relation \"%s\" already exists", q->new_name.p,
                        rel->name);
    }
    TRY(bodies_release_name(d, (CatAddress){CLASS_RELATION, rel->oid, 0}, q->old_name));
    TRY(typed_tables_follow(d, rel, &q->node, q->behavior == AST_DROP_CASCADE));
    TRY(catalog_rename_column(d->cx, d->v, rel->oid, c->attnum, q->new_name));
    TRY(stored_records_reindex(d, rel->row_type));
    return touch_users(d, &users);
}
