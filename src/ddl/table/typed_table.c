/*
 * ddl/table/typed_table.c: see typed_table.h. The type is pg_class.reloftype, on which the table depends.
 */
#include "ddl/table/typed_table.h"

static Status type_of(Ddl *d, Oid table, Oid *out_type)
{
    const HeapValue key = cat_oid(table);
    CatRow row;
    TRY(cat_find_one(d->cx, d->v, pg_class_oid_index, &key, 1, &row));
    *out_type = row.values != NULL ? cat_get_oid(&row.values[pg_class_reloftype]) : 0;
    return ST_OK;
}

static Status set_type(Ddl *d, Oid table, Oid type)
{
    return catalog_set_relation(d->cx, d->v, table, pg_class_reloftype, cat_oid(type));
}

static Status open_type(Ddl *d, const AstTypeName *name, const CatRelation **out)
{
    char text[TYPE_NAME_BYTES];
    CatObject type;
    TRY(ddl_type_named(d, &name->names, &type));
    TRY(type.relation != 0 ? ddl_open_oid(d, type.relation, LOCK_ACCESS_SHARE, out) : ST_OK);
    if (type.relation == 0 || (*out)->kind != 'c') {
        type_name_text(type.oid, text);
        (void)ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "type %s is not a composite type", text);
        return ST_WRONG_OBJECT_TYPE;
    }
    TRY(ddl_require_newest_format(d, "a table of type", type.name));
    return ddl_keep_type(d, type.oid);
}

/* ---- making one ---- */

Status typed_table_columns(Ddl *d, const AstTypeName *type, DdlColumn **io_columns, uint32_t *io_n)
{
    const CatRelation *rel = NULL;
    TRY(open_type(d, type, &rel));
    DdlColumn *columns = ARENA_ARRAY(d->cx->arena, DdlColumn, rel->n_columns + 1U);
    if (columns == NULL) {
        return ctx_nomem(d->cx, rel->n_columns * sizeof *columns);
    }
    for (const DdlColumn *own = *io_columns; own < *io_columns + *io_n; own++) {
        const CatColumn *c = ddl_column(rel, own->as_new.name);
        if (c == NULL) {
            return ddl_fail(d, -1, ST_UNDEFINED_COLUMN, "column \"%s\" does not exist", own->as_new.name.p);
        }
        if (own->identity != NULL || own->generated != NULL) {
            return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "%s columns are not supported on typed tables",
                            own->identity != NULL ? "identity" : "generated");
        }
        columns[c->attnum - 1] = *own;
    }
    *io_columns = columns;
    *io_n = 0;
    for (const CatColumn *c = rel->columns; c < rel->columns + rel->n_columns; c++) {
        DdlColumn column = columns[c->attnum - 1];
        if (!c->dropped) {
            column.as_new = (CatColumnNew){.name = str_from(c->name),
                                           .type = c->type,
                                           .typmod = c->typmod,
                                           .collation = c->collation,
                                           .not_null = column.as_new.not_null};
            columns[(*io_n)++] = column;
        }
    }
    return ST_OK;
}

/* NULL behind the last. */
static const CatColumn *next_column(const CatRelation *rel, uint16_t *io_at)
{
    while (*io_at < rel->n_columns && rel->columns[*io_at].dropped) {
        ++*io_at;
    }
    return *io_at < rel->n_columns ? &rel->columns[(*io_at)++] : NULL;
}

static Status check_columns(Ddl *d, const CatRelation *table, const CatRelation *type)
{
    for (uint16_t in_table = 0, in_type = 0;;) {
        const CatColumn *has = next_column(table, &in_table), *wanted = next_column(type, &in_type);
        if (wanted == NULL) {
            return has == NULL ? ST_OK
                               : ddl_fail(d, -1, ST_DATATYPE_MISMATCH, "table has extra column \"%s\"", has->name);
        }
        if (has == NULL) {
            return ddl_fail(d, -1, ST_DATATYPE_MISMATCH, "table is missing column \"%s\"", wanted->name);
        }
        if (strcmp(has->name, wanted->name) != 0) {
            return ddl_fail(d, -1, ST_DATATYPE_MISMATCH, "table has column \"%s\" where type requires \"%s\"",
                            has->name, wanted->name);
        }
        if (has->type != wanted->type || has->typmod != wanted->typmod || has->collation != wanted->collation) {
            return ddl_fail(d, -1, ST_DATATYPE_MISMATCH, "table \"%s\" has different type for column \"%s\"",
                            table->name, has->name);
        }
    }
}

Status typed_table_set(Ddl *d, Oid table, const AstTypeName *type)
{
    const CatAddress self = {CLASS_RELATION, table, 0};
    const CatRelation *rel = NULL, *of = NULL;
    CatAddress old = {CLASS_TYPE, 0, 0};
    TRY(ddl_again(d, table, &rel));
    TRY(type_of(d, table, &old.oid));
    TRY(old.oid != 0 ? catalog_independent(d->cx, d->v, self, old) : ST_OK);
    if (type == NULL) {
        return old.oid != 0 ? set_type(d, table, 0)
                            : ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "\"%s\" is not a typed table", rel->name);
    }
    TRY(open_type(d, type, &of));
    TRY(rel->n_parents > 0 ? ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "typed tables cannot inherit") : ST_OK);
    TRY(check_columns(d, rel, of));
    TRY(ddl_depends_on_type(d, self, of->row_type));
    return set_type(d, table, of->row_type);
}

/* ---- changing its columns ---- */

Status typed_table_refuse(Ddl *d, Oid table, const char *action)
{
    Oid type = 0;
    TRY(type_of(d, table, &type));
    return type == 0 ? ST_OK : ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "cannot %s typed table", action);
}

Status typed_table_admit(Ddl *d, Oid table, const AstList *commands)
{
    for (uint32_t i = 0; i < commands->count; i++) {
        switch (AST_CAST(commands->items[i], AlterTableCmd, ALTER_TABLE_CMD)->kind) {
        case AST_ALTER_ADD_COLUMN: return typed_table_refuse(d, table, "add column to");
        case AST_ALTER_DROP_COLUMN: return typed_table_refuse(d, table, "drop column from");
        case AST_ALTER_ALTER_COLUMN_TYPE: return typed_table_refuse(d, table, "alter column type of");
        case AST_ALTER_ADD_INHERIT: return typed_table_refuse(d, table, "change inheritance of");
        default: break;
        }
    }
    return ST_OK;
}

/* By the statement that a client would send for an ordinary table, so with all its checks. */
static Status repeat_for(Ddl *d, const CatRelation *table, const AstNode *change)
{
    AstRangeVar name = {.node = {AST_RANGE_VAR, -1}, .name = str_from(table->name), .inherit = true};
    AstNode *copy = NULL;
    TRY(ddl_schema_text(d, table->schema, &name.schema));
    TRY(ast_copy(d->cx, d->cx->arena, change, &copy));
    if (copy->tag == AST_ALTER_TABLE_CMD) {
        const AstAlterTableStmt alter = {.node = {AST_ALTER_TABLE_STMT, -1},
                                         .relation = &name,
                                         .commands = {&copy, 1},
                                         .object_kind = AST_OBJECT_TABLE};
        return ddl_alter_table(d, &alter);
    }
    AstRenameStmt renaming = *AST_CAST(copy, RenameStmt, RENAME_STMT);
    renaming.kind = AST_OBJECT_COLUMN;
    renaming.relation_kind = AST_OBJECT_TABLE;
    renaming.relation = &name;
    return ddl_rename(d, &renaming);
}

Status typed_tables_follow(Ddl *d, const CatRelation *type, const AstNode *change, bool cascades)
{
    CatDependency *by = NULL;
    uint32_t n = 0;
    TRY(catalog_dependents(d->cx, d->v, (CatAddress){CLASS_TYPE, type->row_type, 0}, &by, &n));
    for (uint32_t i = 0; i < n; i++) {
        const CatAddress a = by[i].object;
        const CatRelation *table = NULL;
        Oid of = 0;
        TRY(a.class_id == CLASS_RELATION && a.sub == 0 ? type_of(d, a.oid, &of) : ST_OK);
        if (of != type->row_type) {
            continue;
        }
        if (!cascades) {
            const Status st = ddl_fail(d, -1, ST_DEPENDENT_OBJECTS_STILL_EXIST,
                                       "cannot alter type \"%s\" because it is the type of a typed table", type->name);
            err_hint(d->cx->err, "Use ALTER ... CASCADE to alter the typed tables too.");
            return st;
        }
        TRY(ddl_open_oid(d, a.oid, LOCK_ACCESS_EXCLUSIVE, &table));
        TRY(set_type(d, a.oid, 0));
        TRY(repeat_for(d, table, change));
        TRY(set_type(d, a.oid, of));
        ddl_tag(d->tag, "ALTER TYPE");
    }
    return ST_OK;
}
