/*
 * ddl/table/ddl_move.c: where a table is: ALTER ... SET SCHEMA, SET LOGGED and UNLOGGED. What belongs to it moves with it.
 */
#include "ddl/ddl_int.h"
#include "ddl/table/history.h"
#include "ddl/publication/publication.h"
#include "ddl/shard/place.h"
#include "ddl/routine/named.h"
#include "session/trigger/event_trigger.h"

/* ---- SET SCHEMA ---- */

static Status move_sequence(Ddl *d, Oid sequence, void *schema)
{
    return catalog_set_schema(d->cx, d->v, sequence, *(const Oid *)schema);
}

/* ALTER TABLE takes views and sequences too. */
static Status is_kind(Ddl *d, AstObjectKind kind, const CatRelation *rel)
{
    char wanted = kind == AST_OBJECT_SEQUENCE  ? 'S'
                  : kind == AST_OBJECT_VIEW    ? 'v'
                  : kind == AST_OBJECT_MATVIEW ? 'm'
                  : kind == AST_OBJECT_FOREIGN_TABLE ? 'f'
                                               : rel->kind;
    if (rel->kind == wanted && rel->kind != 'i') {
        return ST_OK;
    }
    return ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "\"%s\" is not a %s", rel->name, ast_object_name(kind));
}

static Status may_move(Ddl *d, const AstAlterSchemaStmt *q, const CatRelation *rel)
{
    CatDependency owner;
    TRY(is_kind(d, q->kind, rel));
    TRY(ddl_own_relation(d, rel));
    if (rel->kind != 'S') {
        return ST_OK;
    }
    TRY(ddl_sequence_owner(d, rel->oid, &owner));
    if (owner.type == '\0') {
        return ST_OK;
    }
    const CatRelation *table = NULL;
    TRY(ddl_again(d, owner.object.oid, &table));
    Status st = ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "cannot move an owned sequence into another schema");
    err_detail(d->cx->err, "Sequence \"%s\" is linked to table \"%s\".", rel->name, table->name);
    return st;
}

STATUS ddl_set_schema(Ddl *d, const AstAlterSchemaStmt *q)
{
    const CatRelation *rel = NULL;
    Oid schema;
    if (q->kind == AST_OBJECT_EXTENSION) {
        return ddl_move_extension(d, q);
    }
    if (q->kind == AST_OBJECT_TYPE || q->kind == AST_OBJECT_DOMAIN) {
        bool domain = q->kind == AST_OBJECT_DOMAIN;
        ddl_tag(d->tag, domain ? "ALTER DOMAIN" : "ALTER TYPE");
        return ddl_move_type(d, &AST_CAST(q->object, Name, NAME)->names, domain, q->new_schema);
    }
    const char *tag = q->kind == AST_OBJECT_TABLE      ? "ALTER TABLE"
                      : q->kind == AST_OBJECT_SEQUENCE ? "ALTER SEQUENCE"
                      : q->kind == AST_OBJECT_VIEW     ? "ALTER VIEW"
                      : q->kind == AST_OBJECT_MATVIEW  ? "ALTER MATERIALIZED VIEW"
                      : q->kind == AST_OBJECT_FOREIGN_TABLE ? "ALTER FOREIGN TABLE"
                                                       : NULL;
    if (tag == NULL) {
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "changing the schema of a %s is not supported",
                        ast_object_name(q->kind));
    }
    ddl_tag(d->tag, tag);
    TRY(ddl_open_or_skip(d, q->relation, q->missing_ok, LOCK_ACCESS_EXCLUSIVE, &rel));
    if (rel == NULL) {
        return ST_OK;
    }
    TRY(may_move(d, q, rel));
    TRY(ddl_creation_schema(
        d, &(AstRangeVar){.node = {AST_RANGE_VAR, -1}, .schema = q->new_schema, .name = str_from(rel->name)}, &schema));
    return schema != rel->schema ? ddl_move_relation(d, rel, schema) : ST_OK;
}

STATUS ddl_move_relation(Ddl *d, const CatRelation *rel, Oid schema)
{
    if (schema == d->v->temp || rel->persistence == 't') {
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "cannot move objects into or out of temporary schemas");
    }
    TRY(ddl_not_in_use(d, rel, "ALTER TABLE"));
    TRY(bodies_release_name(d, (CatAddress){CLASS_RELATION, rel->oid, 0}, str_from(rel->name)));
    TRY(capture_alter(d->s, rel, 0));
    TRY(rel->partitioning != NULL ? publication_invalidate(d, NULL) : ST_OK); /* partitions are published with it */
    TRY(catalog_set_schema(d->cx, d->v, rel->oid, schema));
    TRY(ddl_check_placed_schema(d, rel));
    return ddl_each_sequence(d, rel->oid, 0, move_sequence, &schema);
}

/* ---- LOGGED, UNLOGGED ---- */

static Status set_persistence(Ddl *d, Oid oid, void *letter)
{
    return catalog_set_relation(d->cx, d->v, oid, pg_class_relpersistence, cat_char(*(const char *)letter));
}

static Status at_table(Ddl *d, const CatRelation *rel, const char *constraint, Status st)
{
    Str schema;
    TRY(ddl_schema_text(d, rel->schema, &schema));
    err_object(d->cx->err, schema.p, rel->name, NULL, constraint);
    return st;
}

/* A logged table may reference logged ones only. `of`: whose constraint it is. */
static Status check_linked(Ddl *d, const CatRelation *rel, Oid other, Oid constraint, char persistence)
{
    const CatRelation *linked = NULL;
    const char *name = NULL;
    bool logged = persistence == 'p';
    TRY(ddl_again(d, other, &linked));
    if (other == rel->oid || linked->persistence == persistence) {
        return ST_OK;
    }
    const CatRelation *of = logged ? rel : linked;
    for (uint16_t i = 0; i < of->n_constraints; i++) {
        name = of->constraints[i].oid == constraint ? of->constraints[i].name : name;
    }
    return at_table(d, rel, name,
                    ddl_fail(d, -1, ST_INVALID_TABLE_DEFINITION,
                             "could not change table \"%s\" to %s because it references %s table \"%s\"", rel->name,
                             logged ? "logged" : "unlogged", logged ? "unlogged" : "logged", linked->name));
}

STATUS ddl_set_persistence(Ddl *d, const CatRelation *rel, char persistence)
{
    if (rel->persistence == 't') {
        return at_table(d, rel, NULL,
                        ddl_fail(d, -1, ST_INVALID_TABLE_DEFINITION,
                                 "cannot change logged status of table \"%s\" because it is temporary", rel->name));
    }
    if (rel->persistence == persistence) {
        return ST_OK;
    }
    TRY(persistence == 'u' ? ddl_refuse_published(d, rel) : ST_OK);
    for (uint16_t i = 0; i < rel->n_constraints && persistence == 'p'; i++) {
        const CatConstraint *c = &rel->constraints[i];
        TRY(c->type == 'f' ? check_linked(d, rel, c->ref_table, c->oid, persistence) : ST_OK);
    }
    for (uint16_t i = 0; i < rel->n_references && persistence == 'u'; i++) {
        TRY(check_linked(d, rel, rel->references[i].table, rel->references[i].constraint, persistence));
    }
    TRY(event_triggers_before_rewrite(d->s, rel, REWRITE_PERSISTENCE));
    TRY(set_persistence(d, rel->oid, &persistence));
    for (uint16_t i = 0; i < rel->n_indexes; i++) {
        TRY(set_persistence(d, rel->indexes[i].oid, &persistence));
    }
    return ddl_each_sequence(d, rel->oid, 0, set_persistence, &persistence);
}

STATUS ddl_persistence_once(Ddl *d, const AstList *commands)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < commands->count; i++) {
        AstAlterKind kind = AST_CAST(commands->items[i], AlterTableCmd, ALTER_TABLE_CMD)->kind;
        n += kind == AST_ALTER_SET_LOGGED || kind == AST_ALTER_SET_UNLOGGED;
    }
    return n < 2 ? ST_OK : ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "cannot change persistence setting twice");
}
