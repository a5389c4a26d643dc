/*
 * ddl/catalog_write.c: the changes of catalog rows that frameworks and migrations make (see catalog_write.h).
 *
 * No row is written as it is given. A change is recognized by its table, command and column, and then done as a statement
 * would do it, with that statement's locks and checks.
 */
#include "ddl/catalog_write.h"

#include "catalog/objects/tablespace.h"
#include "catalog/objects/values.h"
#include "catalog/partition/key_parts.h"
#include "catalog/shard/database_owner.h"
#include "catalog/upgrade/features.h"
#include "ddl/object_class.h"
#include "ddl/shard/steps.h"
#include "distributed/define/shared_objects.h"
#include "parse/parse.h"
#include "sysinfo/identify.h"
#include "types/enum.h"

/* One of the rows is NULL for an INSERT or a DELETE. */
typedef Status Write(Ddl *d, const HeapValue *old, const HeapValue *now);

static Status refuse(Ddl *d, CatTableNo table)
{
    const Status st = ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE, "permission denied: \"%s\" is a system catalog",
                               cat_table_defs[table].name);
    err_detail(d->cx->err, "Only a superuser can change its rows, and only in the ways that the manual lists.");
    return st;
}

/* ---- statements ---- */

static Status quoted(Ddl *d, Str text, bool as_literal, const char **out)
{
    StrBuf sb;
    strbuf_init(&sb, d->cx->budget);
    if (as_literal) {
        strbuf_putc(&sb, '\'');
        for (size_t i = 0; i < text.len; i++) {
            strbuf_append(&sb, text.p + i, 1);
            strbuf_puts(&sb, text.p[i] == '\'' ? "'" : "");
        }
        strbuf_putc(&sb, '\'');
    } else {
        catalog_quote(text, &sb);
    }
    *out = sb.failed ? NULL : ddl_text(d, "%s", sb.p);
    strbuf_done(&sb);
    return *out != NULL ? ST_OK : ctx_nomem(d->cx, text.len);
}

static Status type_name(Ddl *d, Oid type, int32_t typmod, const char **out)
{
    StrBuf sb;
    strbuf_init(&sb, d->cx->budget);
    const Status st = catalog_format_type(d->cx, d->v, type, typmod, &sb);
    *out = st == ST_OK && !sb.failed ? ddl_text(d, "%s", sb.p) : NULL;
    strbuf_done(&sb);
    return st != ST_OK || *out != NULL ? st : ctx_nomem(d->cx, TYPE_NAME_BYTES);
}

typedef struct DatabaseChange {
    Ddl *d;
    const AstAlterDatabaseStmt *statement;
} DatabaseChange;

static Status alter_database_here(Session *s, void *arg)
{
    const DatabaseChange *change = arg;
    (void)s;
    return database_alter(change->d, change->statement);
}

static Status alter_database(Ddl *d, const AstNode *tree)
{
    DatabaseChange change = {d, (const AstAlterDatabaseStmt *)tree};
    return definition_others(d->s) != NULL || catalog_view_is_placed(d->v)
               ? definition_run_shared(d->s, "ALTER DATABASE", tree, d->text, alter_database_here, &change)
               : alter_database_here(d->s, &change);
}

static Status run(Ddl *d, const char *sql)
{
    AstStmtList *list = NULL;
    TRY(sql != NULL ? parse_sql(NULL, d->cx, sql, strlen(sql), &list) : ST_OUT_OF_MEMORY);
    AstNode *tree = list->items[0].stmt;
    d->text = str_from(sql);
    d->bind.text = d->expressions.text = NULL;
    switch (tree->tag) {
    case AST_ALTER_DATABASE_STMT: return alter_database(d, tree);
    case AST_ALTER_ENUM_STMT: return ddl_alter_enum(d, (const AstAlterEnumStmt *)tree);
    case AST_ALTER_SEQ_STMT: return ddl_alter_sequence(d, (const AstAlterSeqStmt *)tree);
    default: return ddl_alter_table(d, AST_CAST(tree, AlterTableStmt, ALTER_TABLE_STMT));
    }
}

static Status open_named(Ddl *d, const HeapValue *oid, LockMode mode, const CatRelation **out, const char **out_name)
{
    const Status st = ddl_open_oid(d, cat_get_oid(oid), mode, out);
    TRY(st == ST_UNDEFINED_TABLE ? ddl_fail(d, -1, st, "relation with OID %u does not exist", cat_get_oid(oid)) : st);
    TRY(ddl_own_relation(d, *out));
    return ddl_full_name(d, *out, out_name);
}

/* ---- pg_constraint, pg_attribute, pg_database ---- */

/* A constraint that is said to be valid is validated. */
static Status set_validated(Ddl *d, const HeapValue *old, const HeapValue *now)
{
    const char type = (char)old[pg_constraint_contype].u8;
    const CatRelation *rel = NULL;
    const char *table = NULL, *name = NULL;
    if (cat_get_oid(&old[pg_constraint_conrelid]) == 0 || (type != 'f' && type != 'c')) {
        return refuse(d, CAT_pg_constraint);
    }
    TRY(open_named(d, &old[pg_constraint_conrelid], LOCK_SHARE_UPDATE_EXCLUSIVE, &rel, &table));
    if (now[pg_constraint_convalidated].u8 != 0) {
        TRY(quoted(d, cat_get_str(&old[pg_constraint_conname]), false, &name));
        return run(d, ddl_text(d, "ALTER TABLE %s VALIDATE CONSTRAINT %s", table, name));
    }
    const Oid oid = cat_get_oid(&old[pg_constraint_oid]);
    if (cat_constraint_by_oid(rel, oid) == NULL) { /* It was dropped while the lock was awaited. */
        return ST_OK;
    }
    return catalog_set_constraint(d->cx, d->v, rel->oid, oid, pg_constraint_convalidated, cat_bool(false));
}

static Status set_modifier(Ddl *d, const HeapValue *old, const HeapValue *now)
{
    const Oid type = cat_get_oid(&old[pg_attribute_atttypid]);
    const CatRelation *rel = NULL;
    const char *table = NULL, *column = NULL, *to = NULL;
    if (type != OID_VARCHAR || old[pg_attribute_attisdropped].u8 != 0) {
        return refuse(d, CAT_pg_attribute);
    }
    TRY(open_named(d, &old[pg_attribute_attrelid], LOCK_ACCESS_EXCLUSIVE, &rel, &table));
    const CatColumn *c = ddl_column(rel, cat_get_str(&old[pg_attribute_attname]));
    if (c == NULL || c->type != type || c->collation != c->value_type.collation ||
        c->collation != value_type_of(type).collation) {
        return refuse(d, CAT_pg_attribute);
    }
    TRY(quoted(d, str_from(c->name), false, &column));
    TRY(type_name(d, type, (int32_t)now[pg_attribute_atttypmod].u32, &to));
    return run(d, ddl_text(d, "ALTER TABLE %s ALTER COLUMN %s TYPE %s", table, column, to));
}

static Status set_database(Ddl *d, const HeapValue *old, const HeapValue *now)
{
    const char *name = NULL;
    TRY(quoted(d, cat_get_str(&old[pg_database_datname]), false, &name));
    return run(d, ddl_text(d, "ALTER DATABASE %s IS_TEMPLATE %s ALLOW_CONNECTIONS %s CONNECTION LIMIT %d", name,
                           now[pg_database_datistemplate].u8 != 0 ? "true" : "false",
                           now[pg_database_datallowconn].u8 != 0 ? "true" : "false",
                           (int32_t)now[pg_database_datconnlimit].u32));
}

/* ---- pg_depend ---- */

/* Only a sequence's belonging to a column is written so. */
static Status set_sequence_owner(Ddl *d, const HeapValue *old, const HeapValue *now)
{
    const HeapValue *row = old != NULL ? old : now;
    const int32_t attnum = (int32_t)row[pg_depend_refobjsubid].u32;
    const CatRelation *sequence = NULL, *table = NULL;
    const char *name = NULL, *owner = NULL, *column = NULL;
    if (cat_get_oid(&row[pg_depend_classid]) != CLASS_RELATION || row[pg_depend_deptype].u8 != 'a' ||
        cat_get_oid(&row[pg_depend_refclassid]) != CLASS_RELATION) {
        return refuse(d, CAT_pg_depend);
    }
    TRY(open_named(d, &row[pg_depend_objid], LOCK_SHARE_ROW_EXCLUSIVE, &sequence, &name));
    TRY(open_named(d, &row[pg_depend_refobjid], LOCK_ACCESS_SHARE, &table, &owner));
    if (sequence->kind != 'S' || attnum < 1 || attnum > table->n_columns) {
        return refuse(d, CAT_pg_depend);
    }
    TRY(quoted(d, str_from(table->columns[attnum - 1].name), false, &column));
    return run(d, old != NULL ? ddl_text(d, "ALTER SEQUENCE %s OWNED BY NONE", name)
                              : ddl_text(d, "ALTER SEQUENCE %s OWNED BY %s.%s", name, owner, column));
}

/* ---- pg_description ---- */

/* Keeps others from dropping the object, or from commenting on it. A constraint is kept by its table or domain. */
static Status lock_commented(Ddl *d, CatAddress object)
{
    const ObjectClass *c = object_class_of_id(object.class_id);
    const HeapValue key = cat_oid(object.oid);
    const CatRelation *rel = NULL;
    CatRow row;
    switch (object.class_id) {
    case CLASS_RELATION: return ddl_open_oid(d, object.oid, LOCK_SHARE_UPDATE_EXCLUSIVE, &rel);
    case CLASS_TYPE: return ddl_lock_object(d, CAT_TYPE, object.oid, LOCK_SHARE_UPDATE_EXCLUSIVE);
    case CLASS_NAMESPACE: return ddl_lock_object(d, CAT_SCHEMA, object.oid, LOCK_SHARE_UPDATE_EXCLUSIVE);
    case CLASS_CONSTRAINT:
        TRY(cat_find_one(d->cx, d->v, pg_constraint_oid_index, &key, 1, &row));
        if (row.values == NULL) {
            return ST_OK;
        }
        const Oid table = cat_get_oid(&row.values[pg_constraint_conrelid]);
        const Oid domain = cat_get_oid(&row.values[pg_constraint_contypid]);
        return table != 0 ? ddl_open_oid(d, table, LOCK_SHARE_UPDATE_EXCLUSIVE, &rel)
                          : ddl_lock_object(d, CAT_TYPE, domain, LOCK_SHARE_UPDATE_EXCLUSIVE);
    default:
        return c != NULL && object.class_id != CLASS_TABLESPACE
                   ? object_lock(d, c, object.oid, LOCK_SHARE_UPDATE_EXCLUSIVE)
                   : refuse(d, CAT_pg_description);
    }
}

static Status set_comment(Ddl *d, const HeapValue *old, const HeapValue *now)
{
    const HeapValue *row = old != NULL ? old : now;
    const CatAddress object = {cat_get_oid(&row[pg_description_classoid]), cat_get_oid(&row[pg_description_objoid]),
                               (int32_t)row[pg_description_objsubid].u32};
    ObjectIdentity is = {0};
    Str before;
    if (object.oid < OID_FIRST_NORMAL || object.sub < 0 || object.sub > INT16_MAX ||
        (object.sub != 0 && object.class_id != CLASS_RELATION)) {
        return refuse(d, CAT_pg_description);
    }
    const Status st = lock_commented(d, object);
    TRY(st == ST_OK ? sysinfo_identify(d->cx, d->v, object, &is) : st == ST_UNDEFINED_TABLE ? ST_OK : st);
    if (is.identity == NULL) {
        return ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "object %u of class %u with sub-object %d does not exist",
                        object.oid, object.class_id, object.sub);
    }
    TRY(ddl_comment_of(d, object, &before));
    if (old == NULL && before.len > 0) {
        return ddl_fail(d, -1, ST_UNIQUE_VIOLATION,
                        "duplicate key value violates unique constraint \"pg_description_o_c_o_index\"");
    }
    return ddl_set_comment(d, object, now != NULL ? cat_get_str(&now[pg_description_description]) : (Str){0});
}

/* ---- pg_enum ---- */

static Status rename_label(Ddl *d, const HeapValue *old, const HeapValue *now)
{
    const char *type = NULL, *from = NULL, *to = NULL;
    TRY(type_name(d, cat_get_oid(&old[pg_enum_enumtypid]), -1, &type));
    TRY(quoted(d, cat_get_str(&old[pg_enum_enumlabel]), true, &from));
    TRY(quoted(d, cat_get_str(&now[pg_enum_enumlabel]), true, &to));
    return run(d, ddl_text(d, "ALTER TYPE %s RENAME VALUE %s TO %s", type, from, to));
}

typedef struct Label {
    Oid type;
    Str name;
    const char *literal;
} Label;

static Status label_in_use(Ddl *d, const Label *label, CatAddress user)
{
    const char *words = NULL;
    TRY(ddl_in_words(d, user, &words));
    return ddl_fail(d, -1, ST_DEPENDENT_OBJECTS_STILL_EXIST, "cannot remove enum label %s because %s uses it",
                    label->literal, words);
}

/* Within other values and in definitions the label counts wherever it stands as a word. */
static Status has_word(Ddl *d, const Label *label, const char *text, const char *from, bool *out)
{
    const char *sql =
        ddl_text(d,
                 "SELECT FROM %s WHERE %s ~ ('(^|\\W)' || regexp_replace(%s, '\\W', '.+', 'g') || '($|\\W)') "
                 "LIMIT 1",
                 from, text, label->literal);
    return sql != NULL ? ddl_any_row(d, sql, out) : ST_OUT_OF_MEMORY;
}

static Status column_has(Ddl *d, const Label *label, const CatRelation *rel, const CatColumn *c, bool *out)
{
    const char *table = NULL, *column = NULL;
    TRY(ddl_full_name(d, rel, &table));
    TRY(quoted(d, str_from(c->name), false, &column));
    const char *sql = c->value_type.oid == label->type ? ddl_text(d, "SELECT FROM ONLY %s WHERE %s::text = %s LIMIT 1",
                                                                  table, column, label->literal)
                                                       : ddl_text(d, "%s::text", column);
    TRY(sql != NULL ? ST_OK : ST_OUT_OF_MEMORY);
    return c->value_type.oid == label->type ? ddl_any_row(d, sql, out) : has_word(d, label, sql, table, out);
}

static Status definition_has(Ddl *d, const Label *label, CatAddress object, bool *out)
{
    static const struct {
        Oid class_id;
        const char *catalog, *text;
    } kinds[] = {
        {CLASS_CONSTRAINT, "pg_constraint", "pg_get_constraintdef(oid)"},
        {CLASS_DEFAULT, "pg_attrdef", "pg_get_expr(adbin, adrelid)"},
        {CLASS_FUNCTION, "pg_proc", "concat(pg_get_function_arguments(oid), ' ', pg_get_function_sqlbody(oid))"},
        {CLASS_POLICY, "pg_policy", "concat(pg_get_expr(polqual, polrelid), ' ', pg_get_expr(polwithcheck, polrelid))"},
        {CLASS_PUBLISHED_TABLE, "pg_publication_rel", "pg_get_expr(prqual, prrelid)"},
        {CLASS_RELATION, "pg_class", "concat(pg_get_indexdef(oid), ' ', pg_get_expr(relpartbound, oid))"},
        {CLASS_REWRITE, "pg_rewrite", "pg_get_ruledef(oid)"},
        {CLASS_TRIGGER, "pg_trigger", "pg_get_triggerdef(oid)"},
        {CLASS_TYPE, "pg_type", "pg_get_expr(typdefaultbin, 0)"},
    };
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        if (kinds[i].class_id == object.class_id) {
            const char *from =
                ddl_text(d, "(SELECT %s AS t FROM %s WHERE oid = %u) d", kinds[i].text, kinds[i].catalog, object.oid);
            return from != NULL ? has_word(d, label, "t", from, out) : ST_OUT_OF_MEMORY;
        }
    }
    return ST_OK;
}

/* The tables stay locked, so nobody stores the label before it is gone. */
static Status refuse_users(Ddl *d, const Label *label, Oid type)
{
    CatDependency *by = NULL;
    uint32_t n = 0;
    TRY(os_stack_ok(OS_STACK_RESERVE) ? ctx_poll(d->cx) : err_set(d->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL));
    TRY(catalog_dependents(d->cx, d->v, (CatAddress){CLASS_TYPE, type, 0}, &by, &n));
    for (uint32_t i = 0; i < n; i++) {
        const CatAddress user = by[i].object;
        const CatRelation *rel = NULL;
        bool has = false;
        TRY(definition_has(d, label, user, &has));
        TRY(!has && user.class_id == CLASS_TYPE ? refuse_users(d, label, user.oid) : ST_OK);
        if (!has && user.class_id == CLASS_RELATION && user.sub != 0) {
            TRY(ddl_open_oid(d, user.oid, LOCK_ACCESS_EXCLUSIVE, &rel));
            TRY(cat_is_table(rel) && rel->populated ? column_has(d, label, rel, &rel->columns[user.sub - 1], &has)
                                                    : ST_OK);
            TRY(!has && rel->row_type != 0 ? refuse_users(d, label, rel->row_type) : ST_OK);
        }
        TRY(has ? label_in_use(d, label, user) : ST_OK);
    }
    return ST_OK;
}

static Status remove_label(Ddl *d, const HeapValue *old, const HeapValue *now)
{
    Label label = {.type = cat_get_oid(&old[pg_enum_enumtypid]), .name = cat_get_str(&old[pg_enum_enumlabel])};
    (void)now;
    TRY(feature_require(d->v->catalog, FEATURE_REMOVED_LABELS, "pg_enum", d->cx->err));
    TRY(ddl_lock_object(d, CAT_TYPE, label.type, LOCK_ACCESS_EXCLUSIVE));
    TRY(quoted(d, label.name, true, &label.literal));
    TRY(refuse_users(d, &label, label.type));
    session_types_changed(d->s);
    return catalog_remove_enum_label(d->cx, d->v, label.type, cat_get_oid(&old[pg_enum_oid]));
}

/* ---- recognizing ---- */

#define COLUMN(name) (UINT64_C(1) << (name))
static const struct {
    CatTableNo table;
    AstTag command;
    uint64_t columns; /* that an UPDATE may change */
    Write *write;
} WRITES[] = {
    {CAT_pg_attribute, AST_UPDATE_STMT, COLUMN(pg_attribute_atttypmod), set_modifier},
    {CAT_pg_constraint, AST_UPDATE_STMT, COLUMN(pg_constraint_convalidated), set_validated},
    {CAT_pg_database, AST_UPDATE_STMT,
     COLUMN(pg_database_datistemplate) | COLUMN(pg_database_datallowconn) | COLUMN(pg_database_datconnlimit),
     set_database},
    {CAT_pg_depend, AST_DELETE_STMT, 0, set_sequence_owner},
    {CAT_pg_depend, AST_INSERT_STMT, 0, set_sequence_owner},
    {CAT_pg_description, AST_DELETE_STMT, 0, set_comment},
    {CAT_pg_description, AST_INSERT_STMT, 0, set_comment},
    {CAT_pg_description, AST_UPDATE_STMT, COLUMN(pg_description_description), set_comment},
    {CAT_pg_enum, AST_DELETE_STMT, 0, remove_label},
    {CAT_pg_enum, AST_UPDATE_STMT, COLUMN(pg_enum_enumlabel), rename_label},
};

static Status write_row(Ddl *d, CatTableNo table, const HeapValue *old, const HeapValue *now)
{
    const AstTag command = old == NULL ? AST_INSERT_STMT : now == NULL ? AST_DELETE_STMT : AST_UPDATE_STMT;
    const CatRelation *catalog = NULL;
    uint64_t changed = 0;
    bool lacks_value = false;
    TRY(ddl_again(d, cat_table_defs[table].oid, &catalog));
    for (uint16_t i = 0; now != NULL && i < catalog->n_columns; i++) {
        changed |= old != NULL && !cat_same_value(&catalog->columns[i].value_type, &old[i], &now[i]) ? COLUMN(i) : 0;
        lacks_value |= catalog->columns[i].not_null && now[i].state != HEAP_PRESENT;
    }
    if (!d->s->superuser || lacks_value) {
        return refuse(d, table);
    }
    if (command == AST_UPDATE_STMT && changed == 0) {
        return ST_OK;
    }
    const bool has_others = definition_others(d->s) != NULL;
    if (has_others && table != CAT_pg_database) {
        return ddl_unsupported(d, -1, "changing the rows of a system catalog in a cluster of several groups");
    }
    for (size_t i = 0; i < ARRAY_LEN(WRITES); i++) {
        if (WRITES[i].table == table && WRITES[i].command == command && (changed & ~WRITES[i].columns) == 0) {
            TRY(WRITES[i].write(d, old, now));
            return has_others ? ST_OK : definition_keep_in_home(d->s);
        }
    }
    return refuse(d, table);
}

Status ddl_write_catalog(Session *s, CatTableNo table, const HeapValue *old, const HeapValue *now)
{
    Ddl d;
    char tag[TAG_BYTES];
    ASSERT(old != NULL || now != NULL);
    const Status st = ddl_begin(&d, s, STR_LIT(""), tag);
    return ddl_end(&d, st == ST_OK ? write_row(&d, table, old, now) : st);
}
