/*
 * ddl/publication/publication.c: the row of a publication: its name, owner and options.
 */
#include "ddl/publication/publication.h"

#include "catalog/objects/publication.h"
#include "catalog/shard/oid_tape.h"
#include "catalog/upgrade/features.h"
#include "ddl/shard/place.h"

/* ---- the class ---- */

static Status find(Ddl *d, Str name, CatRow *out_row)
{
    const HeapValue key = cat_str(name);
    return cat_find_one(d->cx, d->v, pg_publication_pubname_index, &key, 1, out_row);
}

static Status lookup(Ddl *d, AstObjectKind kind, const AstNode *name, bool missing_ok, Oid *out_oid)
{
    const Str own = AST_CAST(name, Name, NAME)->names.items[0];
    CatRow row;
    (void)kind;
    TRY(find(d, own, &row));
    *out_oid = row.values != NULL ? cat_get_oid(&row.values[pg_publication_oid]) : 0;
    if (row.values == NULL && missing_ok) {
        session_notice(d->s, "NOTICE", ST_OK, NULL, "publication \"%s\" does not exist, skipping", own.p);
    }
    return row.values != NULL || missing_ok
               ? ST_OK
               : ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "publication \"%s\" does not exist", own.p);
}

static Status check_name(Ddl *d, const HeapValue *row, Str name, Oid schema)
{
    CatRow other;
    (void)row;
    (void)schema;
    TRY(find(d, name, &other));
    return other.values == NULL ? ST_OK
                                : ddl_fail(d, -1, ST_DUPLICATE_OBJECT, "publication \"%s\" already exists", name.p);
}

static Status has_schemas(Ddl *d, Oid publication, bool *out_has)
{
    CatRowSet set;
    TRY(cat_find(d->cx, d->v, pg_publication_namespace_oid_index, NULL, 0, &set));
    *out_has = false;
    for (uint32_t i = 0; i < set.n; i++) {
        *out_has |= cat_get_oid(&set.rows[i].values[pg_publication_namespace_pnpubid]) == publication;
    }
    return ST_OK;
}

static Status may_create(Ddl *d, Oid role)
{
    const Oid current = d->v->role;
    d->v->role = role;
    const Status st = catalog_may_use_object(d->cx, d->v, CAT_DATABASE, d->v->database, ACL_CREATE);
    d->v->role = current;
    return st;
}

static Status check_owner(Ddl *d, const HeapValue *row, Oid owner)
{
    const Str name = cat_get_str(&row[pg_publication_pubname]);
    const bool all = row[pg_publication_puballtables].u8 != 0;
    bool schemas = false;
    CatObject role;
    if (d->s->superuser) {
        return ST_OK;
    }
    TRY(may_create(d, owner));
    TRY(catalog_object(d->cx, d->v, CAT_ROLE, owner, &role));
    TRY(has_schemas(d, cat_get_oid(&row[pg_publication_oid]), &schemas));
    if (role.superuser || !(all || schemas)) {
        return ST_OK;
    }
    const Status st = ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE,
                               "permission denied to change owner of publication \"%.*s\"", (int)name.len, name.p);
    err_hint(d->cx->err, "The owner of a FOR %s publication must be a superuser.",
             all ? "ALL TABLES" : "TABLES IN SCHEMA");
    return st;
}

Status publication_invalidate(Ddl *d, const HeapValue *row)
{
    (void)row;
    return catalog_touch_all_relations(d->cx, d->v);
}

const ObjectClass PUBLICATION_CLASS = {.class_id = CLASS_PUBLICATION,
                                       .table = CAT_pg_publication,
                                       .by_oid = pg_publication_oid_index,
                                       .kinds = {AST_OBJECT_PUBLICATION},
                                       .n_kinds = 1,
                                       .name = pg_publication_pubname,
                                       .owner = pg_publication_pubowner,
                                       .lookup = lookup,
                                       .check_name = check_name,
                                       .check_owner = check_owner,
                                       .invalidate = publication_invalidate};

/* ---- options ---- */

static const struct {
    const char *word;
    unsigned column;
} ACTIONS[] = {{"insert", pg_publication_pubinsert},
               {"update", pg_publication_pubupdate},
               {"delete", pg_publication_pubdelete},
               {"truncate", pg_publication_pubtruncate}};

static void set_all_actions(HeapValue *row, bool on)
{
    for (size_t i = 0; i < ARRAY_LEN(ACTIONS); i++) {
        row[ACTIONS[i].column] = cat_bool(on);
    }
}

static Status read_action(Ddl *d, Str word, HeapValue *io_row)
{
    const bool quoted = word.len >= 2 && word.p[0] == '"' && word.p[word.len - 1] == '"';
    if (word.len == 0) {
        return ddl_fail(d, -1, ST_SYNTAX_ERROR, "invalid list syntax in parameter \"publish\"");
    }
    word = quoted ? (Str){word.p + 1, word.len - 2} : word;
    for (size_t i = 0; i < ARRAY_LEN(ACTIONS); i++) {
        if (quoted ? str_eq(word, str_from(ACTIONS[i].word)) : str_eq_ascii_nocase(word, str_from(ACTIONS[i].word))) {
            io_row[ACTIONS[i].column] = cat_bool(true);
            return ST_OK;
        }
    }
    return ddl_fail(d, -1, ST_SYNTAX_ERROR, "unrecognized value for publication option \"publish\": \"%.*s\"",
                    (int)word.len, word.p);
}

static Status read_actions(Ddl *d, const AstDefElem *e, HeapValue *io_row)
{
    Str list = STR_LIT("");
    TRY(e->arg != NULL ? ddl_option_text(d, e, &list)
                       : ddl_fail(d, -1, ST_SYNTAX_ERROR, "publish requires a parameter"));
    set_all_actions(io_row, false);
    list = str_trim(list);
    for (size_t start = 0, at = 0; list.len > 0 && at <= list.len; at++) {
        if (at == list.len || list.p[at] == ',') {
            TRY(read_action(d, str_trim((Str){list.p + start, at - start}), io_row));
            start = at + 1;
        }
    }
    return ST_OK;
}

static Status set_generated(Ddl *d, const AstDefElem *e, const HeapValue *row)
{
    Str value;
    TRY(ddl_option_text(d, e, &value));
    const bool is_stored = str_eq_ascii_nocase(value, STR_LIT("stored"));
    if (!is_stored && !str_eq_ascii_nocase(value, STR_LIT("none"))) {
        const Status st = ddl_fail(d, -1, ST_SYNTAX_ERROR, "invalid value for publication parameter \"%s\": \"%s\"",
                                   e->name.p, value.p);
        err_detail(d->cx->err, "Valid values are \"none\" and \"stored\".");
        return st;
    }
    TRY(feature_require(d->v->catalog, FEATURE_DDL_OF_18, e->name.p, d->cx->err));
    return publication_set_generated(d->cx, d->v, cat_get_oid(&row[pg_publication_oid]), is_stored);
}

/* io_row has the publication's OID. */
static Status read_options(Ddl *d, const AstList *options, HeapValue *io_row)
{
    enum { PUBLISH, VIA_ROOT, GENERATED, OPTIONS };
    static const char *const names[OPTIONS] = {"publish", "publish_via_partition_root", "publish_generated_columns"};
    bool seen[OPTIONS] = {0};
    for (uint32_t i = 0; i < options->count; i++) {
        const AstDefElem *e = AST_CAST(options->items[i], DefElem, DEF_ELEM);
        unsigned k = 0;
        while (k < OPTIONS && !str_eq(e->name, str_from(names[k]))) {
            k++;
        }
        if (k == OPTIONS) {
            return ddl_fail(d, -1, ST_SYNTAX_ERROR, "unrecognized publication parameter: \"%s\"", e->name.p);
        }
        if (seen[k]) {
            return ddl_fail(d, e->node.location, ST_SYNTAX_ERROR, "conflicting or redundant options");
        }
        seen[k] = true;
        if (k == VIA_ROOT) {
            bool via_root = false;
            TRY(ddl_option_bool(d, e, &via_root));
            io_row[pg_publication_pubviaroot] = cat_bool(via_root);
        } else {
            TRY(k == PUBLISH ? read_actions(d, e, io_row) : set_generated(d, e, io_row));
        }
    }
    return ST_OK;
}

/* ---- the statements ---- */

Status ddl_create_publication(Ddl *d, const AstCreatePublicationStmt *q)
{
    HeapValue row[pg_publication_pubviaroot + 1];
    Oid oid = 0;
    TRY(may_create(d, d->s->role));
    TRY(q->all_tables ? session_must_be_superuser(d->s, "must be superuser to create FOR ALL TABLES publication")
                      : ST_OK);
    TRY(check_name(d, NULL, q->name, 0));
    set_all_actions(row, true);
    row[pg_publication_pubviaroot] = cat_bool(false);
    TRY(ddl_keep_role(d, d->s->role));
    TRY(catalog_draw_oid(d->cx, d->v, &oid));
    row[pg_publication_oid] = cat_oid(oid);
    TRY(read_options(d, &q->options, row));
    row[pg_publication_pubname] = cat_str(q->name);
    row[pg_publication_pubowner] = cat_oid(d->s->role);
    row[pg_publication_puballtables] = cat_bool(q->all_tables);
    TRY(cat_insert(d->cx, d->v, CAT_pg_publication, row));
    TRY(q->objects.count > 0 ? publication_change_members(d, row, AST_PUBLICATION_ADD, &q->objects) : ST_OK);
    TRY(publication_invalidate(d, row));
    return ddl_check_all_placements(d);
}

static Status alter_options(Ddl *d, const CatRow *row, const AstList *options)
{
    HeapValue changed[pg_publication_pubviaroot + 1];
    memcpy(changed, row->values, sizeof changed);
    TRY(read_options(d, options, changed));
    TRY(changed[pg_publication_pubviaroot].u8 == 0 ? publication_check_without_root(d, changed) : ST_OK);
    return cat_update(d->cx, d->v, CAT_pg_publication, row, changed);
}

Status ddl_alter_publication(Ddl *d, const AstAlterPublicationStmt *q)
{
    Str own = q->name;
    const AstName name = {.node = {AST_NAME, -1}, .names = {&own, 1}};
    CatRow row;
    TRY(object_open_owned(d, AST_OBJECT_PUBLICATION, &name.node, false, LOCK_ACCESS_EXCLUSIVE, &row));
    TRY(q->options.count > 0 ? alter_options(d, &row, &q->options)
                             : publication_change_members(d, row.values, q->action, &q->objects));
    TRY(publication_invalidate(d, row.values));
    return ddl_check_all_placements(d);
}
