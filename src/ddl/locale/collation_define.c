/*
 * ddl/locale/collation_define.c: CREATE COLLATION, ALTER COLLATION, and collations as a class of objects (see collation.h).
 */
#include "catalog/find_rows.h"
#include "catalog/objects/oids.h"
#include "catalog/shard/oid_tape.h"
#include "ddl/locale/collation.h"

/* ---- the class ---- */

static Status lookup(Ddl *d, AstObjectKind kind, const AstNode *name, bool missing_ok, Oid *out_oid)
{
    (void)kind;
    const AstNames *names = &AST_CAST(name, Name, NAME)->names;
    const Str last = names->items[names->count - 1];
    const Str schema = names->count > 1 ? names->items[names->count - 2] : (Str){0};
    CatObject in = {0};
    if (!missing_ok) {
        return ddl_find_collation(d, names, -1, out_oid);
    }
    *out_oid = 0;
    TRY(schema.p != NULL ? catalog_object_named(d->cx, d->v, CAT_SCHEMA, 0, schema, &in) : ST_OK);
    if (schema.p != NULL && in.oid == 0) {
        session_notice(d->s, "NOTICE", ST_OK, NULL, "schema \"%s\" does not exist, skipping", schema.p);
        return ST_OK;
    }
    TRY(catalog_collation_oid(d->cx, d->v, schema, last, out_oid));
    if (*out_oid == 0) {
        session_notice(d->s, "NOTICE", ST_OK, NULL, "collation \"%s%s%s\" does not exist, skipping",
                       schema.p != NULL ? schema.p : "", schema.p != NULL ? "." : "", last.p);
    }
    return ST_OK;
}

/* *out_encoding_text is how PostgreSQL's messages name the encoding of the collation; NULL if there is none so named. */
static Status find_namesake(Ddl *d, Str name, Oid schema, const char **out_encoding_text)
{
    CatRowSet named;
    *out_encoding_text = NULL;
    TRY(cat_find_named(d->cx, d->v, pg_collation_name_enc_nsp_index, name, schema, &named));
    for (uint32_t i = 0; i < named.n; i++) {
        const bool any = (int32_t)named.rows[i].values[pg_collation_collencoding].u32 == COLLATION_ANY_ENCODING;
        *out_encoding_text = any ? "" : " for encoding \"UTF8\"";
    }
    return ST_OK;
}

static Status check_name(Ddl *d, const HeapValue *row, Str name, Oid schema)
{
    (void)row;
    const char *encoding = NULL;
    Str schema_name;
    TRY(find_namesake(d, name, schema, &encoding));
    TRY(ddl_schema_text(d, schema, &schema_name));
    return encoding == NULL ? ST_OK
                            : ddl_fail(d, -1, ST_DUPLICATE_OBJECT, "collation \"%s\"%s already exists in schema \"%s\"",
                                       name.p, encoding, schema_name.p);
}

/* Plans do not record the collations that they name. */
static Status invalidate(Ddl *d, const HeapValue *row)
{
    (void)row;
    session_types_changed(d->s);
    return ST_OK;
}

const ObjectClass COLLATION_CLASS = {.class_id = CLASS_COLLATION,
                                     .table = CAT_pg_collation,
                                     .by_oid = pg_collation_oid_index,
                                     .kinds = {AST_OBJECT_COLLATION},
                                     .n_kinds = 1,
                                     .name = pg_collation_collname,
                                     .schema = pg_collation_collnamespace,
                                     .owner = pg_collation_collowner,
                                     .lookup = lookup,
                                     .check_name = check_name,
                                     .invalidate = invalidate};

/* ---- CREATE COLLATION ---- */

typedef enum Option {
    FROM,
    LOCALE,
    LC_COLLATE_OPTION,
    LC_CTYPE_OPTION,
    PROVIDER,
    DETERMINISTIC,
    VERSION,
    RULES,
    OPTIONS
} Option;

static Status conflict(Ddl *d, int32_t location, const char *detail)
{
    const Status st = ddl_fail(d, location, ST_SYNTAX_ERROR, "conflicting or redundant options");
    if (detail != NULL) {
        err_detail(d->cx->err, "%s", detail);
    }
    return st;
}

static Status sort_options(Ddl *d, const AstList *list, const AstDefElem *out_given[OPTIONS])
{
    static const char *const names[OPTIONS] = {"from",     "locale",        "lc_collate", "lc_ctype",
                                               "provider", "deterministic", "version",    "rules"};
    for (uint32_t i = 0; i < list->count; i++) {
        const AstDefElem *e = AST_CAST(list->items[i], DefElem, DEF_ELEM);
        unsigned k = 0;
        while (k < OPTIONS && !str_eq(e->name, str_from(names[k]))) {
            k++;
        }
        if (k == OPTIONS) {
            return ddl_fail(d, e->node.location, ST_SYNTAX_ERROR, "collation attribute \"%s\" not recognized",
                            e->name.p);
        }
        TRY(out_given[k] != NULL ? conflict(d, e->node.location, NULL) : ST_OK);
        out_given[k] = e;
    }
    if (out_given[LOCALE] != NULL && (out_given[LC_COLLATE_OPTION] != NULL || out_given[LC_CTYPE_OPTION] != NULL)) {
        return conflict(d, -1, "LOCALE cannot be specified together with LC_COLLATE or LC_CTYPE.");
    }
    return out_given[FROM] != NULL && list->count > 1
               ? conflict(d, -1, "FROM cannot be specified together with any other options.")
               : ST_OK;
}

/* The grammar gives the name as a type's name, a list of strings or one string. */
static Status source_name(Ddl *d, const AstDefElem *from, AstNames *out_name)
{
    if (from->arg != NULL && from->arg->tag == AST_TYPE_NAME) {
        *out_name = AST_CAST(from->arg, TypeName, TYPE_NAME)->names;
        return ST_OK;
    }
    const AstList *list =
        from->arg != NULL && from->arg->tag == AST_NODE_LIST ? &((const AstNodeList *)from->arg)->items : NULL;
    const uint32_t n = list != NULL ? list->count : 1;
    *out_name = (AstNames){ARENA_ARRAY(d->cx->arena, Str, n), n};
    TRY(out_name->items != NULL ? ST_OK : ctx_nomem(d->cx, n * sizeof(Str)));
    for (uint32_t i = 0; i < n; i++) {
        AstDefElem part = *from;
        part.arg = list != NULL ? list->items[i] : from->arg;
        TRY(ddl_option_text(d, &part, &out_name->items[i]));
    }
    return ST_OK;
}

static Status copied_spec(Ddl *d, const AstDefElem *from, CollatorSpec *out_spec)
{
    AstNames name;
    Oid source = 0;
    CatRow row;
    TRY(source_name(d, from, &name));
    TRY(ddl_find_collation(d, &name, -1, &source));
    if (source == COLLATION_DEFAULT) {
        return ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION, "collation \"default\" cannot be copied");
    }
    TRY(ddl_keep_collation(d, source, &row));
    *out_spec = catalog_collation_spec(d->v, row.values);
    return ST_OK;
}

static Status text_of(Ddl *d, const AstDefElem *option, Str *io_text)
{
    return option != NULL ? ddl_option_text(d, option, io_text) : ST_OK;
}

static Status require(Ddl *d, Str value, const char *parameter)
{
    return value.p != NULL
               ? ST_OK
               : ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION, "parameter \"%s\" must be specified", parameter);
}

static Status given_spec(Ddl *d, const AstDefElem *const given[OPTIONS], CollatorSpec *out_spec)
{
    Str provider = STR_LIT("libc"), locale = {0};
    *out_spec = (CollatorSpec){.deterministic = true, .sorts_as_glibc = catalog_sorts_as_glibc(d->v)};
    TRY(text_of(d, given[PROVIDER], &provider));
    TRY(text_of(d, given[LOCALE], &locale));
    TRY(given[DETERMINISTIC] != NULL ? ddl_option_bool(d, given[DETERMINISTIC], &out_spec->deterministic) : ST_OK);
    if (str_eq_ascii_nocase(provider, STR_LIT("builtin"))) {
        TRY(require(d, locale, "locale"));
        TRY(ddl_check_builtin_locale(d, locale));
        provider = STR_LIT("libc");
    }
    if (!ddl_locale_provider(provider, &out_spec->provider)) {
        return ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION, "unrecognized collation provider: %s", provider.p);
    }
    if (out_spec->provider == PROVIDER_ICU) {
        out_spec->icu_locale = locale;
        return require(d, locale, "locale");
    }
    out_spec->collate = out_spec->ctype = locale;
    TRY(text_of(d, given[LC_COLLATE_OPTION], &out_spec->collate));
    TRY(text_of(d, given[LC_CTYPE_OPTION], &out_spec->ctype));
    TRY(require(d, out_spec->collate, "lc_collate"));
    TRY(require(d, out_spec->ctype, "lc_ctype"));
    return out_spec->deterministic ? ST_OK
                                   : ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED,
                                              "nondeterministic collations not supported with this provider");
}

static Status add_row(Ddl *d, Oid schema, Str name, const CollatorSpec *spec, HeapValue version)
{
    const bool icu = spec->provider == PROVIDER_ICU;
    Oid oid = 0;
    TRY(ddl_keep_role(d, d->v->role));
    TRY(catalog_draw_oid(d->cx, d->v, &oid));
    TRY(catalog_retire_oid(d->cx, d->v, oid));
    const HeapValue row[] = {
        [pg_collation_oid] = cat_oid(oid),
        [pg_collation_collname] = cat_str(name),
        [pg_collation_collnamespace] = cat_oid(schema),
        [pg_collation_collowner] = cat_oid(d->v->role),
        [pg_collation_collprovider] = cat_char(spec->provider),
        [pg_collation_collisdeterministic] = cat_bool(spec->deterministic),
        [pg_collation_collencoding] =
            cat_int4(icu ? COLLATION_ANY_ENCODING : (int32_t)byte_encoding_id(catalog_encoding(d->v))),
        [pg_collation_collcollate] = icu ? heap_null() : cat_str(spec->collate),
        [pg_collation_collctype] = icu ? heap_null() : cat_str(spec->ctype),
        [pg_collation_colliculocale] = icu ? cat_str(spec->icu_locale) : heap_null(),
        [pg_collation_collversion] = version,
    };
    TRY(cat_insert(d->cx, d->v, CAT_pg_collation, row));
    return catalog_depend(d->cx, d->v, (CatAddress){CLASS_COLLATION, oid, 0}, (CatAddress){CLASS_NAMESPACE, schema, 0},
                          'n');
}

Status ddl_create_collation(Ddl *d, const AstDefineStmt *q)
{
    const AstDefElem *given[OPTIONS] = {0};
    const Str name = q->name.items[q->name.count - 1];
    const Collator *collator = NULL;
    const char *encoding = NULL;
    CollatorSpec spec;
    HeapValue version;
    Str claimed = {0}, rules = {0};
    Oid schema = 0;
    ddl_tag(d->tag, "CREATE COLLATION");
    TRY(ddl_type_schema(d, &q->name, &schema));
    TRY(sort_options(d, &q->definition, given));
    TRY(given[FROM] != NULL ? copied_spec(d, given[FROM], &spec) : given_spec(d, given, &spec));
    TRY(text_of(d, given[RULES], &rules));
    TRY(ddl_admit_unicode_fast(d, &spec));
    TRY(ddl_set_icu_rules(d, rules, &spec));
    TRY(text_of(d, given[VERSION], &claimed));
    TRY(find_namesake(d, name, schema, &encoding));
    if (encoding != NULL && q->if_not_exists) {
        session_notice(d->s, "NOTICE", ST_DUPLICATE_OBJECT, NULL, "collation \"%s\"%s already exists, skipping", name.p,
                       encoding);
        return ST_OK;
    }
    if (encoding != NULL) {
        return ddl_fail(d, -1, ST_DUPLICATE_OBJECT, "collation \"%s\"%s already exists", name.p, encoding);
    }
    TRY(catalog_open_collator(d->cx, d->v->catalog, &spec, &collator));
    TRY(ddl_collator_version(d, collator, &version));
    return add_row(d, schema, name, &spec, claimed.p != NULL ? cat_str(claimed) : version);
}

/* ---- REFRESH VERSION ---- */

void ddl_tell_version(Ddl *d, const HeapValue *recorded, const HeapValue *actual)
{
    const Str was = recorded->state != HEAP_NULL ? cat_get_str(recorded) : STR_LIT("NULL");
    const Str now = actual->state != HEAP_NULL ? cat_get_str(actual) : STR_LIT("NULL");
    if (str_eq(was, now)) {
        session_notice(d->s, "NOTICE", ST_OK, NULL, "version has not changed");
    } else {
        session_notice(d->s, "NOTICE", ST_OK, NULL, "changing version from %.*s to %.*s", (int)was.len, was.p,
                       (int)now.len, now.p);
    }
}

Status ddl_alter_collation(Ddl *d, const AstAlterCollationStmt *q)
{
    const AstName name = {.node = {AST_NAME, -1}, .names = q->name};
    CatSet set = {.column = pg_collation_collversion};
    CatRow row;
    Oid oid = 0;
    ddl_tag(d->tag, "ALTER COLLATION");
    TRY(ddl_find_collation(d, &q->name, -1, &oid));
    if (oid == COLLATION_DEFAULT) {
        const Status st = ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "cannot refresh version of default collation");
        err_hint(d->cx->err, "Use ALTER DATABASE ... REFRESH COLLATION VERSION instead.");
        return st;
    }
    TRY(object_open_owned(d, AST_OBJECT_COLLATION, &name.node, false, LOCK_SHARE_UPDATE_EXCLUSIVE, &row));
    const Collator *collator = NULL;
    TRY(catalog_collator(d->cx, d->v, oid, &collator));
    TRY(ddl_collator_version(d, collator, &set.value));
    ddl_tell_version(d, &row.values[pg_collation_collversion], &set.value);
    return object_set(d, &COLLATION_CLASS, &row, &set, 1);
}
