/*
 * ddl/locale/database_locale.c: the locale and the encoding of a new database (see database_locale.h).
 *
 * PostgreSQL allows another locale than the template's only with template0. Here any template without tables will do,
 * since only stored rows and index keys depend on the locale.
 */
#include "ddl/locale/database_locale.h"

#include <stdlib.h>

#include "catalog/database_copy.h"
#include "catalog/upgrade/features.h"
#include "ddl/locale/collation.h"
#include "settings/compatibility.h"
#include "types/text/encoding.h"

Str *locale_option(LocaleOptions *options, Str name)
{
    static const char *const names[] = {"locale",          "lc_collate", "lc_ctype",
                                        "locale_provider", "icu_locale", "collation_version",
                                        "builtin_locale",  "icu_rules",  "encoding"};
    Str *const places[] = {&options->locale,         &options->collate,    &options->ctype,
                           &options->provider,       &options->icu_locale, &options->version,
                           &options->builtin_locale, &options->icu_rules,  &options->encoding};
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if (str_eq(name, str_from(names[i]))) {
            return places[i];
        }
    }
    return NULL;
}

static Str first_given(Str a, Str b, Str otherwise)
{
    return a.p != NULL ? a : b.p != NULL ? b : otherwise;
}

static Status check_libc_locale(Ddl *d, Str name)
{
    Encoding codeset = ENC_UTF8;
    return collator_libc_codeset(name, &codeset)
               ? ST_OK
               : ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "invalid locale name: \"%.*s\"", (int)name.len, name.p);
}

/* *io_spec comes as the template's. */
static Status apply_options(Ddl *d, const LocaleOptions *o, CollatorSpec *io_spec)
{
    if (o->provider.p != NULL && str_eq_ascii_nocase(o->provider, STR_LIT("builtin"))) {
        const Str locale = first_given(o->builtin_locale, o->locale, STR_LIT(""));
        TRY(ddl_check_builtin_locale(d, locale));
        const LocaleOptions libc = {.provider = STR_LIT("libc"), .locale = locale, .icu_locale = o->icu_locale};
        return apply_options(d, &libc, io_spec);
    }
    if (o->builtin_locale.p != NULL) {
        return ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION,
                        "BUILTIN_LOCALE cannot be specified unless locale provider is builtin");
    }
    if (o->provider.p != NULL && !ddl_locale_provider(o->provider, &io_spec->provider)) {
        return ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION, "unrecognized locale provider: %s", o->provider.p);
    }
    io_spec->collate = first_given(o->collate, o->locale, io_spec->collate);
    io_spec->ctype = first_given(o->ctype, o->locale, io_spec->ctype);
    TRY(check_libc_locale(d, io_spec->collate));
    TRY(check_libc_locale(d, io_spec->ctype));
    if (io_spec->provider == PROVIDER_LIBC) {
        io_spec->icu_locale = (Str){0};
        return o->icu_locale.p == NULL ? ST_OK
                                       : ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION,
                                                  "ICU locale cannot be specified unless locale provider is ICU");
    }
    io_spec->icu_locale = first_given(o->icu_locale, o->locale, io_spec->icu_locale);
    return io_spec->icu_locale.len > 0 || o->icu_locale.p != NULL
               ? ST_OK
               : ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "ICU locale must be specified");
}

/* ---- the encoding ---- */

/* `text` is a name or a number. */
static Status read_encoding(Ddl *d, Str text, const ByteEncoding **out_encoding)
{
    Encoding encoding = ENC_COUNT;
    char *end = NULL;
    const long number = strtol(text.p, &end, 10);
    const bool is_number = end != text.p && *end == '\0';
    if (is_number && number >= 0 && number < ENC_COUNT) {
        encoding = (Encoding)number;
    }
    if ((!is_number && !encoding_find(text, &encoding)) || encoding == ENC_COUNT || encoding_embeds_ascii(encoding)) {
        return ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "%s is not a valid encoding %s", text.p,
                        is_number ? "code" : "name");
    }
    if (encoding != ENC_UTF8 && byte_encoding(encoding) == NULL) {
        const Status st =
            ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "encoding \"%s\" is not supported", encoding_name(encoding));
        err_hint(d->cx->err, "A database can be in UTF8, SQL_ASCII, LATIN1, LATIN9 or WIN1252.");
        return st;
    }
    *out_encoding = byte_encoding(encoding);
    return ST_OK;
}

/* C.UTF-8 is the default here, where PostgreSQL often has C. So it gives way if it only comes from the template. */
static Status fit_locale(Ddl *d, Encoding encoding, const char *category, bool is_given, Str *io_name)
{
    Encoding codeset = ENC_SQL_ASCII;
    (void)collator_libc_codeset(*io_name, &codeset);
    if (codeset == ENC_SQL_ASCII || codeset == encoding || (encoding == ENC_SQL_ASCII && d->s->superuser)) {
        return ST_OK;
    }
    if (!is_given && io_name->len > 2 && memcmp(io_name->p, "C.", 2) == 0) {
        *io_name = STR_LIT("C");
        return ST_OK;
    }
    const Status st = ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "encoding \"%s\" does not match locale \"%.*s\"",
                               encoding_name(encoding), (int)io_name->len, io_name->p);
    err_detail(d->cx->err, "The chosen %s setting requires encoding \"%s\".", category, encoding_name(codeset));
    return st;
}

/* *io_spec has the chosen locale, and comes with the template's encoding. */
static Status choose_encoding(Ddl *d, const LocaleOptions *o, bool is_empty, CollatorSpec *io_spec)
{
    const Encoding of_template = byte_encoding_id(io_spec->encoding);
    if (o->encoding.p != NULL) {
        TRY(read_encoding(d, o->encoding, &io_spec->encoding));
    }
    const Encoding own = byte_encoding_id(io_spec->encoding);
    if (own != ENC_UTF8) {
        TRY(feature_require(d->v->catalog, FEATURE_SINGLE_BYTE_DATABASES, encoding_name(own), d->cx->err));
    }
    const bool has_locale = o->locale.p != NULL || o->builtin_locale.p != NULL;
    TRY(fit_locale(d, own, "LC_CTYPE", has_locale || o->ctype.p != NULL, &io_spec->ctype));
    TRY(fit_locale(d, own, "LC_COLLATE", has_locale || o->collate.p != NULL, &io_spec->collate));
    if (own == ENC_SQL_ASCII && io_spec->provider == PROVIDER_ICU) {
        return ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "encoding \"SQL_ASCII\" is not supported with ICU provider");
    }
    if (own == of_template || is_empty) {
        return ST_OK;
    }
    const Status st = ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE,
                               "new encoding (%s) is incompatible with the encoding of the template database (%s)",
                               encoding_name(own), encoding_name(of_template));
    err_hint(d->cx->err, "Use the same encoding as in the template database, or use template0 as template.");
    return st;
}

Status check_shared_name(Ddl *d, Str name)
{
    if (byte_encoding_id(catalog_encoding(d->v)) != ENC_SQL_ASCII || ascii_prefix(name) == name.len) {
        return ST_OK;
    }
    const Status st = ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED,
                               "the name \"%s\" cannot be given from a database in SQL_ASCII", name.p);
    err_hint(d->cx->err, "Connect to a database in UTF8 to give a role or a database a name beyond ASCII.");
    return st;
}

/* ---- the locale ---- */

static Status incompatible(Ddl *d, const CollatorSpec *own, const CollatorSpec *template)
{
    const bool provider = own->provider != template->provider;
    const bool collate = !str_eq(own->collate, template->collate);
    const bool ctype = !str_eq(own->ctype, template->ctype);
    const char *what = collate ? "collation" : ctype ? "LC_CTYPE" : provider ? "locale provider" : "ICU locale";
    const CollatorSpec *const specs[] = {own, template};
    Str names[2];
    for (size_t i = 0; i < ARRAY_LEN(specs); i++) {
        const Str of_provider = specs[i]->provider == PROVIDER_ICU ? STR_LIT("icu") : STR_LIT("libc");
        names[i] = collate    ? specs[i]->collate
                   : ctype    ? specs[i]->ctype
                   : provider ? of_provider
                              : specs[i]->icu_locale;
    }
    const Status st = ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE,
                               "new %s (%.*s) is incompatible with the %s of the template database (%.*s)", what,
                               (int)names[0].len, names[0].p, what, (int)names[1].len, names[1].p);
    err_hint(d->cx->err, "Use the same %s as in the template database, or use template0 as template.", what);
    return st;
}

Status database_version(Ddl *d, const CollatorSpec *spec, Str claimed, HeapValue *out_version)
{
    const char *text = NULL;
    TRY(catalog_database_version(d->cx, d->v->catalog, spec, claimed, &text));
    *out_version = text[0] != '\0' ? cat_text(text) : heap_null();
    return ST_OK;
}

static bool asks_for_icu_order(const LocaleOptions *o)
{
    return o->version.p != NULL && str_eq_ascii_nocase(o->version, STR_LIT("icu"));
}

static bool asks_for_glibc_order(const LocaleOptions *o)
{
    return o->version.p != NULL && str_eq_ascii_nocase(o->version, STR_LIT("glibc"));
}

/* A copy has the order of its template. A template1 without tables makes a new database, whatever its own order. */
static Status choose_libc_order(Ddl *d, const LocaleOptions *o, Oid template_db, bool has_tables, CollatorSpec *io_spec)
{
    const bool asks_for_other = io_spec->sorts_as_glibc ? asks_for_icu_order(o) : asks_for_glibc_order(o);
    if (asks_for_other && has_tables) {
        const Status st = ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE,
                                   "collation version \"%s\" is incompatible with the template database", o->version.p);
        err_hint(d->cx->err, "Use template0 as template.");
        return st;
    }
    if (asks_for_icu_order(o)) {
        io_spec->sorts_as_glibc = false;
    } else if (asks_for_glibc_order(o)) {
        io_spec->sorts_as_glibc = feature_is_active(d->v->catalog, FEATURE_GLIBC_ORDER);
    } else if (template_db == OID_TEMPLATE1 && !has_tables) {
        io_spec->sorts_as_glibc = feature_is_active(d->v->catalog, FEATURE_GLIBC_ORDER) &&
                                  setting_has_behavior(d->s->settings, BEHAVIOR_glibc_order);
    }
    return ST_OK;
}

/* Decides the classes of regular expressions, after the order. A version that is given as a mark overrides the level. */
static void choose_classes(const Ddl *d, const LocaleOptions *o, bool is_new, CollatorSpec *io_spec)
{
    if (!io_spec->sorts_as_glibc || !feature_is_active(d->v->catalog, FEATURE_GLIBC_CLASSES)) {
        io_spec->has_postgres_regex = false;
    } else if (is_new && str_eq(o->version, STR_LIT(GLIBC_MARK))) {
        io_spec->has_postgres_regex = false;
    } else if (is_new) {
        io_spec->has_postgres_regex = str_eq(o->version, STR_LIT(GLIBC_CLASSES_MARK)) ||
                                      setting_has_behavior(d->s->settings, BEHAVIOR_glibc_classes);
    }
}

Status database_choose_locale(Ddl *d, const LocaleOptions *options, Oid template_db, bool is_empty,
                              CatSet out_columns[LOCALE_COLUMNS])
{
    CatRow row;
    const HeapValue key = cat_oid(template_db);
    const Collator *collators[2] = {NULL, NULL};
    bool has_tables = false;
    TRY(cat_find_one(d->cx, d->v, pg_database_oid_index, &key, 1, &row));
    if (row.values == NULL) {
        return ddl_fail(d, -1, ST_INVALID_CATALOG_NAME, "database with OID %u does not exist", template_db);
    }
    const CollatorSpec template = catalog_database_spec(row.values);
    CollatorSpec own = template;
    TRY(apply_options(d, options, &own));
    TRY(choose_encoding(d, options, is_empty, &own));
    TRY(ddl_set_icu_rules(d, options->icu_rules, &own));
    TRY(ddl_admit_unicode_fast(d, &own));
    TRY(catalog_open_collator(d->cx, d->v->catalog, &own, &collators[0]));
    TRY(catalog_open_collator(d->cx, d->v->catalog, &template, &collators[1]));
    if (!is_empty) {
        TRY(catalog_database_has_storage(d->cx, d->v, template_db, &has_tables));
    }
    if (has_tables && collators[0] != collators[1]) {
        return incompatible(d, &own, &template);
    }
    TRY(choose_libc_order(d, options, template_db, has_tables, &own));
    choose_classes(d, options, template_db == OID_TEMPLATE1 && !has_tables, &own);
    out_columns[0] = (CatSet){pg_database_datlocprovider, cat_char(own.provider)};
    out_columns[1] = (CatSet){pg_database_datcollate, cat_str(own.collate)};
    out_columns[2] = (CatSet){pg_database_datctype, cat_str(own.ctype)};
    out_columns[3] =
        (CatSet){pg_database_daticulocale, own.provider == PROVIDER_ICU ? cat_str(own.icu_locale) : heap_null()};
    out_columns[4] = (CatSet){pg_database_datcollversion, heap_null()};
    out_columns[5] = (CatSet){pg_database_encoding, cat_int4((int32_t)byte_encoding_id(own.encoding))};
    const bool names_order = asks_for_icu_order(options) || asks_for_glibc_order(options);
    return database_version(d, &own, names_order ? (Str){0} : options->version, &out_columns[4].value);
}
