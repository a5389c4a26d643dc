/*
 * ddl/table/ddl_tuning.c: subcommands of ALTER TABLE that change no row: what ANALYZE keeps of a column, how values are stored, by what a changed
 * row is known to replicas.
 *
 * The first counts here (analyze.c). Storage EXTERNAL and PLAIN turn compression off. The compression method is kept and shown: it is always LZ4.
 */
#include "ddl/ddl_int.h"

enum { TARGET_MAX = 10000 };

static Status set_statistics(Ddl *d, const CatRelation *rel, const CatColumn *c, const AstNode *def)
{
    int32_t target = def != NULL ? AST_CAST(def, Const, CONST)->ival : -1;
    if (target < -1) {
        return ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "statistics target %d is too low", target);
    }
    if (target > TARGET_MAX) {
        session_notice(d->s, "WARNING", ST_INVALID_PARAMETER_VALUE, NULL, "lowering statistics target to %d",
                       TARGET_MAX);
        target = TARGET_MAX;
    }
    return catalog_set_attribute(d->cx, d->v, rel->oid, c->attnum, pg_attribute_attstattarget, cat_int4(target));
}

/* May its values be long? */
static bool is_long(const CatColumn *c)
{
    return type_by_oid(c->value_type.oid)->storage != 'p';
}

static Status set_storage(Ddl *d, const CatRelation *rel, const CatColumn *c, Str word)
{
    static const char *const words[] = {"plain", "external", "extended", "main"};
    static const char letters[] = "pexm";
    char found = str_eq_ascii_nocase(word, STR_LIT("default")) ? type_by_oid(c->value_type.oid)->storage : '\0';
    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        found = str_eq_ascii_nocase(word, str_from(words[i])) ? letters[i] : found;
    }
    if (found == '\0') {
        return ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "invalid storage type \"%s\"", word.p);
    }
    if (found != 'p' && !is_long(c)) {
        char name[TYPE_NAME_BYTES];
        type_name_text(c->type, name);
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "column data type %s can only have storage PLAIN", name);
    }
    return catalog_set_attribute(d->cx, d->v, rel->oid, c->attnum, pg_attribute_attstorage, cat_char(found));
}

static Status set_compression(Ddl *d, const CatRelation *rel, const CatColumn *c, Str word)
{
    bool standard = str_eq(word, STR_LIT("default")), pglz = str_eq(word, STR_LIT("pglz"));
    if (!is_long(c) && !standard) {
        char name[TYPE_NAME_BYTES];
        type_name_text(c->type, name);
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "column data type %s does not support compression", name);
    }
    if (!standard && !pglz && !str_eq(word, STR_LIT("lz4"))) {
        return ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "invalid compression method \"%s\"", word.p);
    }
    return catalog_set_attribute(d->cx, d->v, rel->oid, c->attnum, pg_attribute_attcompression,
                                 cat_char(standard ? '\0'
                                          : pglz   ? 'p'
                                                   : 'l'));
}

STATUS ddl_tune_new_column(Ddl *d, const CatRelation *rel, const CatColumn *c, const DdlColumn *definition)
{
    TRY(definition->storage.p != NULL ? set_storage(d, rel, c, definition->storage) : ST_OK);
    return definition->compression.p != NULL ? set_compression(d, rel, c, definition->compression) : ST_OK;
}

STATUS ddl_tune_column(Ddl *d, const CatRelation *rel, const CatColumn *c, const AstAlterTableCmd *cmd)
{
    if (cmd->kind == AST_ALTER_SET_STATISTICS) {
        return set_statistics(d, rel, c, cmd->def);
    }
    if (cmd->kind == AST_ALTER_SET_OPTIONS || cmd->kind == AST_ALTER_RESET_OPTIONS) {
        return ddl_set_column_options(d, rel->oid, c->attnum, &AST_CAST(cmd->def, NodeList, NODE_LIST)->items,
                                      cmd->kind == AST_ALTER_RESET_OPTIONS);
    }
    Str word = AST_CAST(cmd->def, String, STRING)->text;
    return cmd->kind == AST_ALTER_SET_STORAGE ? set_storage(d, rel, c, word) : set_compression(d, rel, c, word);
}

/* ---- ACCESS METHOD ---- */

STATUS ddl_check_table_method(Ddl *d, Str name)
{
    static const char *const of_indexes[] = {"btree", "hash", "gist", "gin", "spgist", "brin"};
    if (name.p == NULL || str_eq(name, STR_LIT("heap"))) {
        return ST_OK;
    }
    for (size_t i = 0; i < ARRAY_LEN(of_indexes); i++) {
        if (str_eq(name, str_from(of_indexes[i]))) {
            return ddl_fail(d, -1, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "access method \"%s\" is not of type TABLE",
                            name.p);
        }
    }
    return ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "access method \"%s\" does not exist", name.p);
}

/* ---- REPLICA IDENTITY ---- */

static Status bad_identity(Ddl *d, const CatIndex *x, Status st, const char *what)
{
    return ddl_fail(d, -1, st, "cannot use %s index \"%s\" as replica identity", what, x->name);
}

/* One that tells every row from all others, now and at once. */
static Status may_identify(Ddl *d, const CatRelation *rel, const CatIndex *x)
{
    bool deferrable = false;
    for (uint32_t i = 0; i < rel->n_constraints; i++) {
        const CatConstraint *c = &rel->constraints[i];
        deferrable |= c->index == x->oid && c->type != 'f' && c->deferrable;
    }
    if (!x->unique && !x->is_temporal) {
        return bad_identity(d, x, ST_WRONG_OBJECT_TYPE, "non-unique");
    }
    if (deferrable) {
        return bad_identity(d, x, ST_WRONG_OBJECT_TYPE, "non-immediate");
    }
    for (unsigned i = 0; i < x->n_keys; i++) {
        if (x->columns[i].attnum <= 0) {
            return bad_identity(d, x, ST_FEATURE_NOT_SUPPORTED, "expression");
        }
    }
    if (x->predicate != NULL) {
        return bad_identity(d, x, ST_FEATURE_NOT_SUPPORTED, "partial");
    }
    for (unsigned i = 0; i < x->n_keys; i++) {
        const CatColumn *c = &rel->columns[x->columns[i].attnum - 1];
        if (!c->not_null) {
            return ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE,
                            "index \"%s\" cannot be used as replica identity because column \"%s\" is nullable",
                            x->name, c->name);
        }
    }
    return ST_OK;
}

STATUS ddl_replica_identity(Ddl *d, const CatRelation *rel, const AstReplicaIdentity *q)
{
    const CatIndex *x = NULL;
    if (q->kind == 'i') {
        TRY(ddl_index_of(d, rel, q->name, &x));
        TRY(may_identify(d, rel, x));
    }
    TRY(catalog_flag_index(d->cx, d->v, rel, pg_index_indisreplident, x != NULL ? x->oid : 0));
    return catalog_set_relation(d->cx, d->v, rel->oid, pg_class_relreplident, cat_char(q->kind));
}
