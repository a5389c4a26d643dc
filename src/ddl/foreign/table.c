/*
 * ddl/foreign/table.c: what only foreign tables have, and what they cannot have.
 */
#include "ddl/foreign/foreign.h"
#include "ddl/wrong_kind.h"

/* ---- options ---- */

/* Reads the relation's row of pg_foreign_table, and finds the validator of its options. */
static Status find_table(Ddl *d, const CatRelation *rel, CatRow *out_row, Oid *out_validator)
{
    const HeapValue key = cat_oid(rel->oid);
    TRY(cat_find_one(d->cx, d->v, pg_foreign_table_relid_index, &key, 1, out_row));
    if (out_row->values == NULL) {
        (void)ddl_fail(d, -1, ST_CORRUPTED, "foreign table \"%s\" has no server", rel->name);
        return ST_CORRUPTED;
    }
    return server_validator(d, cat_get_oid(&out_row->values[pg_foreign_table_ftserver]), out_validator);
}

Status foreign_table_set_options(Ddl *d, const CatRelation *rel, const AstList *changes)
{
    CatRow row;
    Oid validator = 0;
    if (!cat_is_foreign(rel)) {
        return ddl_refuse_action(d, rel, AST_ALTER_GENERIC_OPTIONS);
    }
    TRY(find_table(d, rel, &row, &validator));
    CatSet set = {pg_foreign_table_ftoptions, row.values[pg_foreign_table_ftoptions]};
    TRY(foreign_change_options(d, FOREIGN_CLASS_TABLE, validator, changes, &set.value));
    TRY(catalog_touch_relation(d->cx, d->v, rel->oid));
    return cat_set(d->cx, d->v, CAT_pg_foreign_table, &row, &set, 1);
}

Status foreign_column_set_options(Ddl *d, const CatRelation *rel, Str column, const AstList *changes)
{
    const HeapValue key[] = {cat_oid(rel->oid), cat_str(column)};
    CatRow table, attribute;
    Oid validator = 0;
    if (!cat_is_foreign(rel)) {
        return ddl_refuse_action(d, rel, AST_ALTER_ALTER_COLUMN_GENERIC_OPTIONS);
    }
    if (ddl_is_system_column(column)) {
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "cannot alter system column \"%s\"", column.p);
    }
    TRY(cat_find_one(d->cx, d->v, pg_attribute_relid_attnam_index, key, ARRAY_LEN(key), &attribute));
    if (attribute.values == NULL || attribute.values[pg_attribute_attisdropped].u8) {
        return ddl_fail(d, -1, ST_UNDEFINED_COLUMN, "column \"%s\" of relation \"%s\" does not exist", column.p,
                        rel->name);
    }
    HeapValue options = attribute.values[pg_attribute_attfdwoptions];
    TRY(find_table(d, rel, &table, &validator));
    TRY(foreign_change_options(d, FOREIGN_CLASS_COLUMN, validator, changes, &options));
    return catalog_set_attribute(d->cx, d->v, rel->oid, (int16_t)attribute.values[pg_attribute_attnum].u16,
                                 pg_attribute_attfdwoptions, options);
}

/* ---- CREATE ---- */

static Status set_new_options(Ddl *d, const AstCreateForeignTableStmt *q, Oid table)
{
    const AstList *elements = &q->table->elements;
    const CatRelation *rel = NULL;
    TRY(ddl_again(d, table, &rel));
    TRY(foreign_table_set_options(d, rel, &q->options));
    for (uint32_t i = 0; i < elements->count; i++) {
        const AstColumnDef *def = (const AstColumnDef *)elements->items[i];
        if (elements->items[i]->tag == AST_COLUMN_DEF && def->fdw_options.count > 0) {
            TRY(foreign_column_set_options(d, rel, def->name, &def->fdw_options));
        }
    }
    return ST_OK;
}

Status foreign_table_create(Ddl *d, const AstCreateForeignTableStmt *q, Oid schema, const CatColumnNew *columns,
                            unsigned n_columns, Oid *out_oid)
{
    CatRow row;
    Oid table = 0;
    TRY(foreign_open_named(d, &FOREIGN_SERVER_CLASS, q->server, &row));
    const CatAddress server = {FOREIGN_CLASS_SERVER, cat_get_oid(&row.values[pg_foreign_server_oid]), 0};
    TRY(catalog_may_use_server(d->cx, d->v, server.oid, d->s->role));
    TRY(catalog_create_foreign_table(d->cx, d->v, schema, q->table->relation->name, columns, n_columns, server.oid,
                                     &table));
    TRY(object_depend(d, (CatAddress){CLASS_RELATION, table, 0}, server));
    TRY(set_new_options(d, q, table));
    *out_oid = table;
    return ST_OK;
}

/* ---- refusals ---- */

Status foreign_table_takes(Ddl *d, const CatRelation *rel, const AstAlterTableCmd *cmd)
{
    switch (cmd->kind) {
    case AST_ALTER_ADD_COLUMN:
    case AST_ALTER_DROP_COLUMN:
    case AST_ALTER_ALTER_COLUMN_TYPE:
    case AST_ALTER_COLUMN_DEFAULT:
    case AST_ALTER_SET_NOT_NULL:
    case AST_ALTER_DROP_NOT_NULL:
    case AST_ALTER_SET_EXPRESSION:
    case AST_ALTER_DROP_EXPRESSION:
    case AST_ALTER_ADD_IDENTITY:
    case AST_ALTER_SET_IDENTITY:
    case AST_ALTER_DROP_IDENTITY:
    case AST_ALTER_SET_STATISTICS:
    case AST_ALTER_SET_OPTIONS:
    case AST_ALTER_RESET_OPTIONS:
    case AST_ALTER_SET_STORAGE:
    case AST_ALTER_ALTER_COLUMN_GENERIC_OPTIONS:
    case AST_ALTER_GENERIC_OPTIONS:
    case AST_ALTER_ADD_CONSTRAINT:
    case AST_ALTER_VALIDATE_CONSTRAINT:
    case AST_ALTER_DROP_CONSTRAINT:
    case AST_ALTER_CHANGE_OWNER:
    case AST_ALTER_DROP_OIDS:
    case AST_ALTER_ADD_INHERIT:
    case AST_ALTER_DROP_INHERIT:
    case AST_ALTER_ENABLE_TRIG:
    case AST_ALTER_ENABLE_ALWAYS_TRIG:
    case AST_ALTER_ENABLE_REPLICA_TRIG:
    case AST_ALTER_ENABLE_TRIG_ALL:
    case AST_ALTER_ENABLE_TRIG_USER:
    case AST_ALTER_DISABLE_TRIG:
    case AST_ALTER_DISABLE_TRIG_ALL:
    case AST_ALTER_DISABLE_TRIG_USER: return ST_OK;
    default: return ddl_refuse_action(d, rel, cmd->kind);
    }
}

Status foreign_table_admit_constraint(Ddl *d, const AstConstraint *c)
{
    const char *kind = c->kind == AST_CONSTRAINT_PRIMARY     ? "primary key"
                       : c->kind == AST_CONSTRAINT_UNIQUE    ? "unique"
                       : c->kind == AST_CONSTRAINT_EXCLUSION ? "exclusion"
                       : c->kind == AST_CONSTRAINT_FOREIGN   ? "foreign key"
                                                             : NULL;
    return kind == NULL ? ST_OK
                        : ddl_fail(d, c->node.location, ST_FEATURE_NOT_SUPPORTED,
                                   "%s constraints are not supported on foreign tables", kind);
}
