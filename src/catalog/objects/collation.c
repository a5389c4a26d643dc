/*
 * catalog/objects/collation.c: collations by name and OID, and the locale of a database (see collation.h).
 */
#include "catalog/objects/collation.h"

#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/find_rows.h"
#include "catalog/newer_names.h"
#include "catalog/objects/libraries.h"

/* ---- collators ---- */

static Str text_or_empty(const HeapValue *value)
{
    return value->state == HEAP_NULL ? STR_LIT("") : cat_get_str(value);
}

static bool has_mark(Str version, Str mark)
{
    return version.len >= mark.len && str_eq((Str){version.p + version.len - mark.len, mark.len}, mark);
}

bool catalog_sorts_as_glibc(const CatView *v)
{
    return v->db != NULL && v->db->sorts_as_glibc;
}

bool catalog_has_postgres_regex(const CatView *v)
{
    return v->db != NULL && v->db->has_postgres_regex;
}

const ByteEncoding *catalog_encoding(const CatView *v)
{
    return v->db != NULL ? collator_encoding(v->db->collator) : NULL;
}

CollatorSpec catalog_collation_spec(const CatView *v, const HeapValue *row)
{
    return (CollatorSpec){.provider = (char)row[pg_collation_collprovider].u8,
                          .deterministic = row[pg_collation_collisdeterministic].u8 != 0,
                          .collate = text_or_empty(&row[pg_collation_collcollate]),
                          .ctype = text_or_empty(&row[pg_collation_collctype]),
                          .icu_locale = text_or_empty(&row[pg_collation_colliculocale]),
                          .sorts_as_glibc = catalog_sorts_as_glibc(v),
                          .has_postgres_regex = catalog_has_postgres_regex(v),
                          .encoding = catalog_encoding(v)};
}

CollatorSpec catalog_database_spec(const HeapValue *row)
{
    const Str version = text_or_empty(&row[pg_database_datcollversion]);
    return (CollatorSpec){.provider = (char)row[pg_database_datlocprovider].u8,
                          .deterministic = true,
                          .collate = text_or_empty(&row[pg_database_datcollate]),
                          .ctype = text_or_empty(&row[pg_database_datctype]),
                          .icu_locale = text_or_empty(&row[pg_database_daticulocale]),
                          .sorts_as_glibc = has_mark(version, STR_LIT(GLIBC_MARK)),
                          .has_postgres_regex = has_mark(version, STR_LIT(GLIBC_CLASSES_MARK)),
                          .encoding = byte_encoding((Encoding)row[pg_database_encoding].u32)};
}

Status catalog_open_collator(Ctx *cx, Catalog *c, const CollatorSpec *spec, const Collator **out_collator)
{
    return collator_open(cx, c->collators, spec, out_collator);
}

Status catalog_database_version(Ctx *cx, Catalog *c, const CollatorSpec *spec, Str claimed, const char **out_text)
{
    const Collator *collator = NULL;
    char of_icu[COLLATOR_VERSION_BYTES] = "";
    TRY(catalog_open_collator(cx, c, spec, &collator));
    if (spec->provider == PROVIDER_ICU || !spec->sorts_as_glibc) {
        collator_version(collator, of_icu);
    }
    const Str own = claimed.p != NULL && !has_mark(claimed, STR_LIT(GLIBC_MARK)) ? claimed : str_from(of_icu);
    const char *mark = spec->has_postgres_regex ? GLIBC_CLASSES_MARK : GLIBC_MARK;
    const char *separator = own.len > 0 && spec->sorts_as_glibc ? ", " : "";
    ASSERT(spec->sorts_as_glibc || !spec->has_postgres_regex);
    *out_text = arena_printf(cx->arena, "%.*s%s%s", (int)own.len, own.p, separator, spec->sorts_as_glibc ? mark : "");
    return *out_text != NULL ? ST_OK : ctx_nomem(cx, own.len);
}

static Status find_row(Ctx *cx, CatView *v, Oid collation, CatRow *out_row)
{
    const HeapValue key = cat_oid(collation);
    return cat_find_one(cx, v, pg_collation_oid_index, &key, 1, out_row);
}

static Status load_collator(Ctx *cx, CatView *v, Oid collation, const Collator **out_collator)
{
    CatRow row;
    TRY(find_row(cx, v, collation, &row));
    if (row.values == NULL) {
        return err_set(cx->err, ST_UNDEFINED_OBJECT, "collation with OID %u does not exist", collation);
    }
    const CollatorSpec spec = catalog_collation_spec(v, row.values);
    return catalog_open_collator(cx, v->catalog, &spec, out_collator);
}

Status catalog_collator(Ctx *cx, CatView *v, Oid collation, const Collator **out_collator)
{
    Catalog *c = v->catalog;
    const ByteEncoding *encoding = catalog_encoding(v);
    if (collation == 0 || (collation == COLLATION_C && encoding == NULL) || collation == COLLATION_DEFAULT) {
        *out_collator = collation == COLLATION_DEFAULT && v->db != NULL ? v->db->collator : NULL;
        return ST_OK;
    }
    const uint64_t flags = (uint64_t)byte_encoding_id(encoding) << 2 | (uint64_t)catalog_has_postgres_regex(v) << 1 |
                           catalog_sorts_as_glibc(v);
    const uint64_t key = flags << 32 | collation;
    uint64_t known = 0;
    mutex_lock(&c->databases_mutex);
    const bool found = u64map_get(&c->collator_of, key, &known);
    mutex_unlock(&c->databases_mutex);
    const Collator *collator = (const Collator *)(uintptr_t)known;
    if (!found) {
        TRY(load_collator(cx, v, collation, &collator));
        mutex_lock(&c->databases_mutex);
        const bool kept = u64map_put(&c->collator_of, key, (uintptr_t)collator);
        mutex_unlock(&c->databases_mutex);
        TRY(kept ? ST_OK : ctx_nomem(cx, sizeof known));
    }
    *out_collator = collator;
    return ST_OK;
}

Status database_load_locale(Ctx *cx, CatView *shared, CatDatabase *db)
{
    CatRow row;
    const HeapValue key = cat_oid(db->oid);
    TRY(cat_find_one(cx, shared, pg_database_oid_index, &key, 1, &row));
    if (row.values == NULL) {
        return err_set(cx->err, ST_INVALID_CATALOG_NAME, "database with OID %u does not exist", db->oid);
    }
    const CollatorSpec spec = catalog_database_spec(row.values);
    db->sorts_as_glibc = spec.sorts_as_glibc;
    db->has_postgres_regex = spec.has_postgres_regex;
    return catalog_open_collator(cx, shared->catalog, &spec, &db->collator);
}

Status index_key_load_collator(Ctx *cx, CatView *v, CatKeyColumn *key)
{
    key->type.collator = NULL;
    return opclass_orders_bytes(key->opclass) ? ST_OK
                                              : catalog_collator(cx, v, key->type.collation, &key->type.collator);
}

Status catalog_depend_on_collation(Ctx *cx, CatView *v, CatAddress object, Oid collation)
{
    const CatAddress on = {CLASS_COLLATION, collation, 0};
    return collation >= OID_FIRST_NORMAL ? catalog_depend(cx, v, object, on, 'n') : ST_OK;
}

/* ---- stale indexes ---- */

/* Does the node compare texts by ICU? Equality under a deterministic collation is that of bytes, and so is not meant. */
static ExprVisit note_icu_comparison(void *found, const Expr *e)
{
    const bool has_call =
        e->kind == EXPR_CALL || e->kind == EXPR_ANY_ALL || e->kind == EXPR_DISTINCT || e->kind == EXPR_NULLIF;
    const OperRow *op = has_call ? oper_by_oid(e->u.call->oper) : NULL;
    const bool orders = e->kind == EXPR_MIN_MAX || e->kind == EXPR_ROW_COMPARE ||
                        (op != NULL && strchr("<>", op->name[0]) != NULL && strcmp(op->name, "<>") != 0);
    for (uint32_t i = 0; i < e->nargs; i++) {
        const Collator *order = collator_order(e->args[i]->type.collator);
        *(bool *)found |= collator_sorts_by_icu(order) && (orders || (op != NULL && !order->deterministic));
    }
    return EXPR_DESCEND;
}

Status index_load_version(Ctx *cx, CatIndex *index, int32_t made_by)
{
    const CatComputed *computed = index->computed;
    bool depends = false;
    if (made_by == collator_library_version()) {
        return ST_OK;
    }
    for (uint16_t k = 0; k < index->n_keys; k++) {
        depends |= collator_sorts_by_icu(index->columns[k].type.collator);
        if (computed != NULL && computed->keys[k] != NULL) {
            TRY(expr_walk(computed->keys[k], note_icu_comparison, &depends, cx->err));
        }
    }
    if (computed != NULL && computed->predicate != NULL) {
        TRY(expr_walk(computed->predicate, note_icu_comparison, &depends, cx->err));
    }
    index->stale_icu = !depends ? 0 : made_by != 0 ? made_by : -1;
    return ST_OK;
}

Status catalog_check_index_version(Ctx *cx, const CatIndex *index)
{
    const int32_t now = collator_library_version();
    if (index->stale_icu == STALE_BY_LIBRARY) {
        return libraries_refuse_index(cx, index);
    }
    if (index->stale_icu == 0) {
        return ST_OK;
    }
    const Status st = err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                              "index \"%s\" was built with another version of ICU", index->name);
    if (index->stale_icu > 0) {
        err_detail(cx->err, "The index was built with ICU %d.%d, and this server has ICU %d.%d.", index->stale_icu >> 8,
                   index->stale_icu & UINT8_MAX, now >> 8, now & UINT8_MAX);
    }
    err_hint(cx->err, "Rebuild the index with REINDEX.");
    return st;
}

/* ---- names ---- */

/* The OID in "#123"; 0 for any other name. */
static Oid numbered(Str name)
{
    uint64_t oid = 0;
    for (size_t i = 1; i < name.len; i++) {
        if (!ascii_digit(name.p[i]) || oid > UINT32_MAX) {
            return 0;
        }
        oid = oid * 10 + (uint64_t)(name.p[i] - '0');
    }
    return name.len > 0 && name.p[0] == '#' && oid <= UINT32_MAX ? (Oid)oid : 0;
}

static Oid in_schema(const CatRowSet *named, Oid schema)
{
    for (uint32_t i = 0; i < named->n; i++) {
        if (cat_get_oid(&named->rows[i].values[pg_collation_collnamespace]) == schema) {
            return cat_get_oid(&named->rows[i].values[pg_collation_oid]);
        }
    }
    return 0;
}

static Status find_named(Ctx *cx, CatView *v, Oid schema, Str name, Oid *out_oid)
{
    CatRowSet named;
    TRY(cat_find_named(cx, v, pg_collation_name_enc_nsp_index, name, schema, &named));
    *out_oid = schema != 0 ? in_schema(&named, schema) : 0;
    for (unsigned i = 0; schema == 0 && (*out_oid == 0 || builtin_gives_way(*out_oid)) && i < v->n_path; i++) {
        const Oid found = v->path[i] != v->temp ? in_schema(&named, v->path[i]) : 0;
        *out_oid = found != 0 ? found : *out_oid;
    }
    return ST_OK;
}

/* Systems differ in whether they list a locale as en_US.utf8 or en_US.UTF-8, and schemas have both spellings. */
static Status find_respelt(Ctx *cx, CatView *v, Str name, Oid *out_oid)
{
    const Str codeset = STR_LIT(".UTF-8");
    if (name.len <= codeset.len || !str_eq((Str){name.p + name.len - codeset.len, codeset.len}, codeset)) {
        return ST_OK;
    }
    const char *respelt = arena_printf(cx->arena, "%.*s.utf8", (int)(name.len - codeset.len), name.p);
    return respelt != NULL ? find_named(cx, v, OID_PG_CATALOG, str_from(respelt), out_oid) : ctx_nomem(cx, name.len);
}

Status catalog_collation_oid(Ctx *cx, CatView *v, Str schema, Str name, Oid *out_oid)
{
    Oid in = 0;
    TRY(schema.p != NULL ? catalog_schema(cx, v, schema, &in) : ST_OK);
    if (in == OID_PG_CATALOG && numbered(name) != 0) {
        CatRow row;
        TRY(find_row(cx, v, numbered(name), &row));
        *out_oid = row.values != NULL ? numbered(name) : 0;
        return ST_OK;
    }
    TRY(find_named(cx, v, in, name, out_oid));
    return *out_oid == 0 && (in == 0 || in == OID_PG_CATALOG) ? find_respelt(cx, v, name, out_oid) : ST_OK;
}

Status catalog_missing_collation(Ctx *cx, Str schema, Str name)
{
    return err_set(cx->err, ST_UNDEFINED_OBJECT, "collation \"%.*s%s%.*s\" for encoding \"UTF8\" does not exist",
                   (int)schema.len, schema.p != NULL ? schema.p : "", schema.p != NULL ? "." : "", (int)name.len,
                   name.p);
}

Status catalog_collation_text(Ctx *cx, CatView *v, Oid collation, StrBuf *out, bool *out_found)
{
    CatRow row;
    Oid visible = 0;
    TRY(find_row(cx, v, collation, &row));
    *out_found = row.values != NULL;
    if (row.values == NULL) {
        return ST_OK;
    }
    const Str name = cat_get_str(&row.values[pg_collation_collname]);
    TRY(find_named(cx, v, 0, name, &visible));
    if (visible != collation) {
        CatObject schema;
        TRY(catalog_object(cx, v, CAT_SCHEMA, cat_get_oid(&row.values[pg_collation_collnamespace]), &schema));
        catalog_quote(str_from(schema.name), out);
        strbuf_putc(out, '.');
    }
    catalog_quote(name, out);
    return ST_OK;
}

Status catalog_collation_name(Ctx *cx, CatView *v, Oid collation, const char **out_name)
{
    CatRow row;
    TRY(find_row(cx, v, collation, &row));
    const Str name = row.values != NULL ? cat_get_str(&row.values[pg_collation_collname]) : STR_LIT("");
    *out_name = arena_strndup(cx->arena, name.p, name.len);
    return *out_name != NULL ? ST_OK : ctx_nomem(cx, name.len);
}
