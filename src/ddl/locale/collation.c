/*
 * ddl/locale/collation.c: collations in definitions, and the statements that manage them (see collation.h).
 */
#include "ddl/locale/collation.h"
#include "catalog/upgrade/features.h"
#include "types/text/icu_rules.h"
#include "types/text/rule_cost.h"

Status ddl_find_collation(Ddl *d, const AstNames *name, int32_t location, Oid *out_oid)
{
    const Str last = name->items[name->count - 1];
    const Str schema = name->count > 1 ? name->items[name->count - 2] : (Str){0};
    TRY(catalog_collation_oid(d->cx, d->v, schema, last, out_oid));
    return *out_oid != 0
               ? ST_OK
               : ddl_fail(d, location, ST_UNDEFINED_OBJECT, "collation \"%s%s%s\" for encoding \"UTF8\" does not exist",
                          schema.p != NULL ? schema.p : "", schema.p != NULL ? "." : "", last.p);
}

Status ddl_keep_collation(Ddl *d, Oid collation, CatRow *out_row)
{
    TRY(collation >= OID_FIRST_NORMAL ? object_lock(d, &COLLATION_CLASS, collation, LOCK_ACCESS_SHARE) : ST_OK);
    TRY(object_row(d, &COLLATION_CLASS, collation, out_row));
    return out_row->values != NULL
               ? ST_OK
               : ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "collation %u was concurrently dropped", collation);
}

Status ddl_collate_clause(Ddl *d, const AstNames *name, const ValueType *type, int32_t location, Oid *out_oid)
{
    char text[TYPE_NAME_BYTES];
    const bool collatable = type->collation != 0; /* out_oid may point into the type. */
    TRY(ddl_find_collation(d, name, location, out_oid));
    if (collatable) {
        CatRow row;
        return ddl_keep_collation(d, *out_oid, &row);
    }
    type_name_text(type_declared(type), text);
    return ddl_fail(d, location, ST_DATATYPE_MISMATCH, "collations are not supported by type %s", text);
}

Status ddl_check_key_collation(Ddl *d, const CatKeyColumn *key)
{
    const Collator *collator = NULL;
    TRY(opclass_orders_bytes(key->opclass) ? catalog_collator(d->cx, d->v, key->type.collation, &collator) : ST_OK);
    return collator_is_deterministic(collator)
               ? ST_OK
               : ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED,
                          "nondeterministic collations are not supported for operator class \"%s\"",
                          opclass_by_oid(key->opclass)->name);
}

#define UNICODE_FAST STR_LIT("PG_UNICODE_FAST")

Status ddl_admit_unicode_fast(Ddl *d, const CollatorSpec *spec)
{
    const bool orders = str_eq(spec->collate, UNICODE_FAST), cases = str_eq(spec->ctype, UNICODE_FAST);
    if (orders != cases || (cases && spec->provider != PROVIDER_LIBC)) {
        return ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE,
                        "the locale PG_UNICODE_FAST cannot be combined with another");
    }
    return cases ? feature_require(d->v->catalog, FEATURE_DDL_OF_18, "PG_UNICODE_FAST", d->cx->err) : ST_OK;
}

Status ddl_check_builtin_locale(Ddl *d, Str locale)
{
    TRY(ddl_require_newest_format(d, "the locale provider", "builtin"));
    return str_eq(locale, UNICODE_FAST) || str_eq(locale, STR_LIT("C")) || str_eq(locale, STR_LIT("C.UTF-8")) ||
                   str_eq(locale, STR_LIT("C.UTF8"))
               ? ST_OK
               : ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "invalid locale name \"%.*s\" for builtin provider",
                          (int)locale.len, locale.p);
}

bool ddl_locale_provider(Str name, char *out_provider)
{
    const bool icu = str_eq_ascii_nocase(name, STR_LIT("icu"));
    *out_provider = icu ? PROVIDER_ICU : PROVIDER_LIBC;
    return icu || str_eq_ascii_nocase(name, STR_LIT("libc"));
}

Status ddl_collator_version(Ddl *d, const Collator *collator, HeapValue *out_version)
{
    char version[COLLATOR_VERSION_BYTES];
    collator_version(collator, version);
    const char *kept = ddl_text(d, "%s", version);
    if (kept == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    *out_version = kept[0] != '\0' ? cat_text(kept) : heap_null();
    return ST_OK;
}

Status ddl_set_icu_rules(Ddl *d, Str rules, CollatorSpec *io_spec)
{
    Str locale = io_spec->icu_locale;
    const Str in_locale = icu_take_rules(&locale);
    if (in_locale.p != NULL || rules.p != NULL) {
        TRY(ddl_require_newest_format(d, "a collation with", "ICU rules"));
        TRY(collation_rules_check_cost(d->cx, rules.p != NULL ? rules : in_locale));
    }
    if (rules.p == NULL) {
        return ST_OK;
    }
    if (io_spec->provider != PROVIDER_ICU) {
        return ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION,
                        "ICU rules cannot be specified unless locale provider is ICU");
    }
    const char *both = ddl_text(d, "%.*s" ICU_RULES_MARK "%s", (int)locale.len, locale.p, rules.p);
    if (both == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    io_spec->icu_locale = str_from(both);
    return ST_OK;
}
