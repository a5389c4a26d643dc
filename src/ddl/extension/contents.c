/*
 * ddl/extension/contents.c: ALTER EXTENSION ... ADD, DROP and SET SCHEMA, and ALTER ... DEPENDS ON EXTENSION.
 */
#include "catalog/extension/members.h"
#include "catalog/objects/extension.h"
#include "catalog/upgrade/features.h"
#include "ddl/extension/extension.h"
#include "ddl/routine/named.h"
#include "ddl/shard/steps.h"

static Oid oid_of(const CatRow *extension)
{
    return cat_get_oid(&extension->values[pg_extension_oid]);
}

static Oid schema_of(const CatRow *extension)
{
    return cat_get_oid(&extension->values[pg_extension_extnamespace]);
}

/* ---- DEPENDS ON EXTENSION ---- */

/* Returns the row of pg_depend by which the object goes with the extension. out_row->values is NULL if there is none. */
static Status find_mark(Ddl *d, CatAddress object, Oid extension, CatRow *out_row)
{
    const HeapValue key[] = {cat_oid(object.class_id), cat_oid(object.oid)};
    CatRowSet set;
    TRY(cat_find(d->cx, d->v, pg_depend_depender_index, key, ARRAY_LEN(key), &set));
    *out_row = (CatRow){0};
    for (uint32_t i = 0; i < set.n; i++) {
        const HeapValue *row = set.rows[i].values;
        if (row[pg_depend_deptype].u8 == 'x' && cat_get_oid(&row[pg_depend_refobjid]) == extension) {
            *out_row = set.rows[i];
        }
    }
    return ST_OK;
}

/* It takes the ownership of the object, and no privilege on the extension. */
static Status alter_depends(Ddl *d, const AstAlterExtensionContentsStmt *q)
{
    const AstString name = {.node = {AST_STRING, -1}, .text = q->name};
    CatAddress object;
    CatRow extension = {0}, mark;
    Oid oid = 0;
    TRY(feature_require(d->v->catalog, FEATURE_SUPPORT_OBJECTS, "ALTER ... DEPENDS ON EXTENSION", d->cx->err));
    TRY(ddl_open_object(d, q->kind, q->object, &object));
    while (extension.values == NULL) { /* Each further round follows another session's DROP. */
        TRY(ctx_poll(d->cx));
        TRY(EXTENSION_CLASS.lookup(d, AST_OBJECT_EXTENSION, &name.node, false, &oid));
        TRY(object_lock(d, &EXTENSION_CLASS, oid, LOCK_ACCESS_SHARE));
        TRY(object_row(d, &EXTENSION_CLASS, oid, &extension));
    }
    TRY(find_mark(d, object, oid, &mark));
    if (q->action == AST_EXTENSION_NO_DEPENDS) {
        return mark.values != NULL ? cat_delete(d->cx, d->v, CAT_pg_depend, &mark) : ST_OK;
    }
    return mark.values == NULL ? catalog_depend(d->cx, d->v, object, (CatAddress){CLASS_EXTENSION, oid, 0}, 'x')
                               : ST_OK;
}

/* ---- ADD and DROP ---- */

static Status add_member(Ddl *d, const CatRow *extension, CatAddress object, Oid owning, const char *words)
{
    const bool is_its_schema = object.class_id == CLASS_NAMESPACE && object.oid == schema_of(extension);
    const char *name = NULL;
    TRY(catalog_extension_name(d->cx, d->v, owning != 0 ? owning : oid_of(extension), &name));
    if (owning != 0) {
        return ddl_fail(d, -1, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "%s is already a member of extension \"%s\"", words,
                        name);
    }
    if (is_its_schema) {
        return ddl_fail(d, -1, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                        "cannot add %s to extension \"%s\" because the schema contains the extension", words, name);
    }
    return catalog_add_member(d->cx, d->v, object, oid_of(extension));
}

static Status drop_member(Ddl *d, const CatRow *extension, CatAddress object, Oid owning, const char *words)
{
    const char *name = NULL;
    TRY(catalog_extension_name(d->cx, d->v, oid_of(extension), &name));
    if (owning != oid_of(extension)) {
        return ddl_fail(d, -1, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "%s is not a member of extension \"%s\"", words,
                        name);
    }
    if (oid_is_of_extension(object.oid)) { /* its OID would be in the way of the next CREATE EXTENSION */
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "%s is built into extension \"%s\"", words, name);
    }
    return catalog_remove_member(d->cx, d->v, object, owning);
}

Status ddl_alter_extension_contents(Ddl *d, const AstAlterExtensionContentsStmt *q)
{
    const Extension *built_in = extension_named(q->name);
    const char *words = NULL;
    CatAddress object;
    CatRow extension;
    Oid owning = 0;
    if (q->action == AST_EXTENSION_DEPENDS || q->action == AST_EXTENSION_NO_DEPENDS) {
        return alter_depends(d, q);
    }
    TRY(feature_require(d->v->catalog, FEATURE_EXTENSION_SCRIPTS, "ALTER EXTENSION", d->cx->err));
    TRY(extension_open(d, q->name, LOCK_EXCLUSIVE, &extension));
    if (oid_of(&extension) < OID_FIRST_NORMAL) {
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "changing the built-in extension %s is not supported",
                        q->name.p);
    }
    TRY(built_in != NULL && built_in->is_guarded
            ? session_must_be_superuser(d->s, "must be superuser to change the members of this extension")
            : ST_OK);
    TRY(ddl_open_object(d, q->kind, q->object, &object));
    TRY(ddl_in_words(d, object, &words));
    TRY(catalog_extension_of(d->cx, d->v, object, &owning));
    TRY((q->action == AST_EXTENSION_ADD ? add_member : drop_member)(d, &extension, object, owning, words));
    /* This also writes the extension's row, by which the other groups learn that something has changed. */
    return catalog_set_configuration_table(d->cx, d->v, oid_of(&extension), object.oid, (Str){0});
}

/* ---- SET SCHEMA ---- */

typedef struct Move {
    Ddl *d;
    const char *extension;
    Oid from, to;
    Str to_name;
    bool asks_owner; /* the extension's owner may move what is built in, though the first superuser owns that */
} Move;

/* *out_moves is false for a member that has come along with its table. */
static Status may_move(const Move *m, CatAddress member, Oid schema, Oid owner, bool *out_moves)
{
    Ddl *d = m->d;
    const char *words = NULL;
    *out_moves = schema != m->to;
    TRY(ddl_in_words(d, member, &words));
    if (*out_moves && schema != m->from) {
        const Status st =
            ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "extension \"%s\" does not support SET SCHEMA", m->extension);
        err_detail(d->cx->err, "%s is not in the extension's schema.", words);
        return st;
    }
    return m->asks_owner ? ddl_must_own(d, member.oid, owner, "member", words) : ST_OK;
}

static Status move_type(const Move *m, CatAddress member)
{
    Ddl *d = m->d;
    CatObject type, other;
    bool moves = false;
    TRY(ddl_lock_object(d, CAT_TYPE, member.oid, LOCK_ACCESS_EXCLUSIVE));
    TRY(catalog_object(d->cx, d->v, CAT_TYPE, member.oid, &type));
    TRY(may_move(m, member, type.schema, type.owner, &moves));
    TRY(catalog_object_named(d->cx, d->v, CAT_TYPE, m->to, str_from(type.name), &other));
    if (moves && other.oid != 0) {
        return ddl_fail(d, -1, ST_DUPLICATE_OBJECT, "type \"%s\" already exists in schema \"%s\"", type.name,
                        m->to_name.p);
    }
    TRY(moves ? bodies_release_name(d, member, str_from(type.name)) : ST_OK);
    return moves ? catalog_move_type(d->cx, d->v, member.oid, m->to) : ST_OK;
}

static Status move_relation(const Move *m, CatAddress member)
{
    const CatRelation *rel = NULL;
    CatDependency table = {0};
    bool moves = false;
    TRY(ddl_open_oid(m->d, member.oid, LOCK_ACCESS_EXCLUSIVE, &rel));
    TRY(may_move(m, member, rel->schema, rel->owner, &moves));
    TRY(rel->kind == 'S' ? ddl_sequence_owner(m->d, rel->oid, &table) : ST_OK);
    return moves && rel->kind != 'i' && table.type == '\0' ? ddl_move_relation(m->d, rel, m->to) : ST_OK;
}

/* `column` of the row names its schema. */
static Status move_row(const Move *m, const ObjectClass *c, const CatRow *row, unsigned column)
{
    Ddl *d = m->d;
    const CatAddress object = {c->class_id, cat_get_oid(&row->values[0]), 0};
    const Str stored = cat_get_str(&row->values[c->name]);
    const Str name = {ddl_text(d, "%.*s", (int)stored.len, stored.p), stored.len};
    TRY(name.p == NULL ? ST_OUT_OF_MEMORY : c->check_name != NULL ? c->check_name(d, row->values, name, m->to) : ST_OK);
    TRY(bodies_release_name(d, object, name));
    TRY(object_set(d, c, row, &(CatSet){column, cat_oid(m->to)}, 1));
    TRY(catalog_independent(d->cx, d->v, object, (CatAddress){CLASS_NAMESPACE, m->from, 0}));
    return catalog_depend(d->cx, d->v, object, (CatAddress){CLASS_NAMESPACE, m->to, 0}, 'n');
}

static Status move_member(const Move *m, CatAddress member)
{
    const ObjectClass *c = object_class_of_id(member.class_id);
    bool moves = false;
    CatRow row;
    if (member.class_id == CLASS_NAMESPACE && member.oid == m->to) {
        return ddl_fail(m->d, -1, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                        "cannot move extension \"%s\" into schema \"%s\" because the extension contains the schema",
                        m->extension, m->to_name.p);
    }
    if (c == NULL || c->schema == 0) {
        return member.class_id == CLASS_TYPE       ? move_type(m, member)
               : member.class_id == CLASS_RELATION ? move_relation(m, member)
                                                   : ST_OK;
    }
    TRY(object_lock(m->d, c, member.oid, LOCK_ACCESS_EXCLUSIVE));
    TRY(object_row(m->d, c, member.oid, &row));
    if (row.values == NULL) {
        return ST_OK;
    }
    const Oid owner = c->owner != 0 ? cat_get_oid(&row.values[c->owner]) : OID_ADMIN;
    TRY(may_move(m, member, cat_get_oid(&row.values[c->schema]), owner, &moves));
    return moves ? move_row(m, c, &row, c->schema) : ST_OK;
}

/* A dependent's scripts may have written this extension's schema into its objects. Only home has the files. */
static Status check_dependent(const Move *m, Oid dependent)
{
    Ddl *d = m->d;
    const char *name = NULL;
    ExtensionControl control;
    if (ddl_replays(d)) {
        return ST_OK;
    }
    TRY(catalog_extension_name(d->cx, d->v, dependent, &name));
    TRY(extension_find_control(d, str_from(name), &control));
    for (uint32_t i = 0; i < control.no_relocate.n; i++) {
        if (strcmp(control.no_relocate.v[i], m->extension) == 0) {
            const Status st =
                ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED,
                         "cannot SET SCHEMA of extension \"%s\" because other extensions prevent it", m->extension);
            err_detail(d->cx->err, "Extension \"%s\" requests no relocation of extension \"%s\".", name, m->extension);
            return st;
        }
    }
    return ST_OK;
}

Status ddl_move_extension(Ddl *d, const AstAlterSchemaStmt *q)
{
    Move m = {.d = d, .to_name = q->new_schema};
    CatDependency *by = NULL;
    uint32_t n = 0;
    CatRow row;
    ddl_tag(d->tag, "ALTER EXTENSION");
    TRY(object_open_owned(d, AST_OBJECT_EXTENSION, q->object, false, LOCK_ACCESS_EXCLUSIVE, &row));
    TRY(catalog_extension_name(d->cx, d->v, oid_of(&row), &m.extension));
    TRY(ddl_extension_schema(d, q->new_schema, &m.to));
    TRY(ddl_may_create_in(d, m.to));
    m.from = schema_of(&row);
    m.asks_owner = extension_named(str_from(m.extension)) == NULL;
    if (m.to == m.from) {
        return ST_OK;
    }
    if (row.values[pg_extension_extrelocatable].u8 == 0) {
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "extension \"%s\" does not support SET SCHEMA", m.extension);
    }
    TRY(catalog_dependents(d->cx, d->v, (CatAddress){CLASS_EXTENSION, oid_of(&row), 0}, &by, &n));
    for (uint32_t i = 0; i < n; i++) {
        TRY(by[i].type == 'e'                          ? move_member(&m, by[i].object)
            : by[i].object.class_id == CLASS_EXTENSION ? check_dependent(&m, by[i].object.oid)
                                                       : ST_OK);
    }
    return move_row(&m, &EXTENSION_CLASS, &row, pg_extension_extnamespace);
}
