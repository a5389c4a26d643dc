/*
 * catalog/objects/search.c: see search.h.
 */
#include "catalog/objects/search.h"

#include "base/try.h"
#include "catalog/catalog_int.h"
#include "types/extensions/extension.h"
#include "types/user_fn.h"

/* ---- dictionaries ---- */

bool search_next_option(Str *io_options, SearchOption *out_option)
{
    const char *end = io_options->p + io_options->len;
    const char *equals = io_options->len > 0 ? memchr(io_options->p, '=', io_options->len) : NULL;
    if (equals == NULL) {
        return false;
    }
    const char *comma = memchr(equals, ',', (size_t)(end - equals)); /* No valid value has one, nor a quote. */
    const Str value = str_trim((Str){equals + 1, (size_t)((comma != NULL ? comma : end) - equals - 1)});
    const bool is_quoted = value.len >= 2 && value.p[0] == '\'';
    *out_option = (SearchOption){str_trim((Str){io_options->p, (size_t)(equals - io_options->p)}),
                                 is_quoted ? (Str){value.p + 1, value.len - 2} : value};
    *io_options = comma != NULL ? (Str){comma + 1, (size_t)(end - comma - 1)} : (Str){end, 0};
    return true;
}

Status search_read_dictionary(Oid template, Str options, Error *err, TsDictionary *out_dictionary)
{
    SearchOption option;
    if (template != OID_TS_SIMPLE_TEMPLATE && template != OID_TS_SNOWBALL_TEMPLATE && !oid_is_of_extension(template)) {
        const Status st =
            err_set(err, ST_FEATURE_NOT_SUPPORTED, "dictionaries that are read from files are not supported");
        err_hint(err, "The templates simple, snowball and unaccent work.");
        return st;
    }
    *out_dictionary = (TsDictionary){.accepts = true};
    while (search_next_option(&options, &option)) {
        TRY(ts_dictionary_option(template, option.name, option.value, err, out_dictionary));
    }
    if (template == OID_TS_SNOWBALL_TEMPLATE && out_dictionary->stemmer == NULL) {
        return err_set(err, ST_INVALID_PARAMETER_VALUE, "missing Language parameter");
    }
    return !oid_is_of_extension(template) || out_dictionary->filtering != NULL
               ? ST_OK
               : err_set(err, ST_INVALID_PARAMETER_VALUE, "missing Rules parameter");
}

Status search_built_in_template(Ctx *cx, CatView *v, Oid *io_template)
{
    static const Oid working[] = {OID_TS_SIMPLE_TEMPLATE, OID_TS_SNOWBALL_TEMPLATE};
    const HeapValue key = cat_oid(*io_template);
    CatRow own, built_in;
    if (*io_template < OID_FIRST_NORMAL || oid_is_of_extension(*io_template)) {
        return ST_OK;
    }
    TRY(cat_find_one(cx, v, pg_ts_template_oid_index, &key, 1, &own));
    for (size_t i = 0; own.values != NULL && i < ARRAY_LEN(working); i++) {
        const HeapValue other = cat_oid(working[i]);
        TRY(cat_find_one(cx, v, pg_ts_template_oid_index, &other, 1, &built_in));
        if (cat_get_oid(&own.values[pg_ts_template_tmplinit]) ==
                cat_get_oid(&built_in.values[pg_ts_template_tmplinit]) &&
            cat_get_oid(&own.values[pg_ts_template_tmpllexize]) ==
                cat_get_oid(&built_in.values[pg_ts_template_tmpllexize])) {
            *io_template = working[i];
        }
    }
    return ST_OK;
}

static STATUS dictionary_of_row(Ctx *cx, CatView *v, const HeapValue *row, TsDictionary *out)
{
    const HeapValue *options = &row[pg_ts_dict_dictinitoption];
    Oid template = cat_get_oid(&row[pg_ts_dict_dicttemplate]);
    TRY(search_built_in_template(cx, v, &template));
    TRY(search_read_dictionary(template, options->state == HEAP_PRESENT ? cat_get_str(options) : STR_LIT(""), cx->err,
                               out));
    out->oid = cat_get_oid(&row[pg_ts_dict_oid]);
    return ST_OK;
}

/* ---- loading ---- */

static STATUS load_config(Ctx *cx, CatView *v, Arena *arena, const HeapValue *oid, struct TsLanguage *out)
{
    CatRowSet mappings;
    TRY(cat_find(cx, v, pg_ts_config_map_index, oid, 1, &mappings));
    TsDictionaries *map = ARENA_ARRAY(arena, TsDictionaries, TS_TOKEN_TYPES + 1);
    TsDictionary *next = ARENA_ARRAY(arena, TsDictionary, mappings.n + 1U);
    if (map == NULL || next == NULL) {
        return ctx_nomem(cx, mappings.n * sizeof *next);
    }
    for (uint32_t i = 0; i < mappings.n; i++, next++) { /* by token type, and then in their order */
        const HeapValue *row = mappings.rows[i].values;
        const uint32_t type = row[pg_ts_config_map_maptokentype].u32;
        CatRow dictionary;
        TRY(cat_find_one(cx, v, pg_ts_dict_oid_index, &row[pg_ts_config_map_mapdict], 1, &dictionary));
        if (type > TS_TOKEN_TYPES || dictionary.values == NULL) {
            return err_set(cx->err, ST_CORRUPTED, "text search configuration %u has an invalid mapping",
                           cat_get_oid(oid));
        }
        TRY(dictionary_of_row(cx, v, dictionary.values, next));
        map[type].v = map[type].n++ == 0 ? next : map[type].v;
    }
    *out = (struct TsLanguage){.config = cat_get_oid(oid), .map = map};
    return ST_OK;
}

static STATUS add_labels(Ctx *cx, CatView *v, Arena *arena, const Extension *x, TsLookup *io)
{
    const HeapValue name = cat_text(x->name), function = cat_oid(x->labelled_function);
    CatRow installed;
    CatRowSet rows;
    TRY(cat_find_one(cx, v, pg_extension_name_index, &name, 1, &installed));
    if (installed.values == NULL) {
        return ST_OK;
    }
    TRY(cat_find(cx, v, pg_seclabel_object_index, &function, 1, &rows));
    ExtensionLabel *labels = ARENA_ARRAY(arena, ExtensionLabel, io->n_labels + rows.n + 1U);
    if (labels == NULL) {
        return ctx_nomem(cx, rows.n * sizeof *labels);
    }
    for (uint32_t i = 0; i < io->n_labels; i++) {
        labels[i] = io->labels[i];
    }
    io->labels = labels;
    for (uint32_t i = 0; i < rows.n; i++) {
        const Str provider = cat_get_str(&rows.rows[i].values[pg_seclabel_provider]);
        const Str text = cat_get_str(&rows.rows[i].values[pg_seclabel_label]);
        const ExtensionLabel label = {x->labelled_function, arena_strndup(arena, provider.p, provider.len),
                                      arena_strndup(arena, text.p, text.len)};
        if (label.provider == NULL || label.text == NULL) {
            return ctx_nomem(cx, text.len);
        }
        labels[io->n_labels++] = label;
    }
    return ST_OK;
}

static STATUS load_lookup(Ctx *cx, CatView *v, Arena *arena, const TsLookup **out)
{
    CatRowSet configs, dictionaries;
    CatRow stemmers = {0};
    TRY(cat_find(cx, v, pg_ts_config_oid_index, NULL, 0, &configs));
    TRY(cat_find(cx, v, pg_ts_dict_oid_index, NULL, 0, &dictionaries));
    TsLookup *lookup = ARENA_NEW(arena, TsLookup);
    struct TsLanguage *own_configs = ARENA_ARRAY(arena, struct TsLanguage, configs.n + 1U);
    TsDictionary *own_dictionaries = ARENA_ARRAY(arena, TsDictionary, dictionaries.n + 1U);
    if (lookup == NULL || own_configs == NULL || own_dictionaries == NULL) {
        return ctx_nomem(cx, configs.n * sizeof *own_configs);
    }
    for (uint32_t i = 0; i < extension_count && stemmers.values == NULL; i++) {
        if (extensions[i]->stems_as_18) {
            const HeapValue name = cat_text(extensions[i]->name);
            TRY(cat_find_one(cx, v, pg_extension_name_index, &name, 1, &stemmers));
        }
    }
    *lookup = (TsLookup){
        .configs = own_configs, .dictionaries = {own_dictionaries, 0}, .stems_as_18 = stemmers.values != NULL};
    for (uint32_t i = 0; i < configs.n; i++) {
        const HeapValue *oid = &configs.rows[i].values[pg_ts_config_oid];
        TRY(cat_get_oid(oid) >= OID_FIRST_NORMAL ? load_config(cx, v, arena, oid, &own_configs[lookup->n_configs++])
                                                 : ST_OK);
    }
    for (uint32_t i = 0; i < dictionaries.n; i++) {
        const HeapValue *row = dictionaries.rows[i].values;
        if (cat_get_oid(&row[pg_ts_dict_oid]) >= OID_FIRST_NORMAL) {
            TRY(dictionary_of_row(cx, v, row, &own_dictionaries[lookup->dictionaries.n++]));
        }
    }
    for (uint32_t i = 0; i < extension_count; i++) {
        if (extensions[i]->labelled_function != 0) {
            TRY(add_labels(cx, v, arena, extensions[i], lookup));
        }
    }
    *out = lookup;
    return ST_OK;
}

static Status load_rows(Ctx *cx, CatView *v, CatEntry *e)
{
    return load_lookup(cx, v, &e->arena, &e->search);
}

static Status load_entry(Ctx *cx, CatView *v, CatEntry *e)
{
    return load_consistently(cx, v, e, load_rows);
}

Status catalog_search_objects(Ctx *cx, CatView *v, const TsLookup **out_lookup)
{
    CatEntry *e = NULL, *former = v->search;
    uint64_t unused = 0;
    TRY(cat_entry(cx, v, &(CatKey){.kind = ENTRY_SEARCH, .database = v->database}, load_entry, &e));
    if (former == NULL || former == e || u64map_get(&v->former_search, (uintptr_t)former, &unused)) {
        cache_release(former);
    } else if (!u64map_put(&v->former_search, (uintptr_t)former, 0)) {
        cache_release(e);
        return ctx_nomem(cx, sizeof unused);
    }
    v->search = e;
    *out_lookup = e->search;
    return ST_OK;
}

void search_release(CatView *v, bool also_current)
{
    size_t cursor = 0;
    uint64_t entry = 0, unused = 0;
    if (UNLIKELY(v->former_search.count > 0)) {
        while (u64map_next(&v->former_search, &cursor, &entry, &unused)) {
            cache_release((CatEntry *)(uintptr_t)entry);
        }
        u64map_clear(&v->former_search);
    }
    if (also_current) {
        cache_release(v->search);
        v->search = NULL;
    }
}

Status catalog_search_changed(Ctx *cx, CatView *v)
{
    return cat_changed(cx, v, &(CatKey){.kind = ENTRY_SEARCH, .database = v->database});
}

Status catalog_search_oid(Ctx *cx, CatView *v, CatTableNo table, Oid schema, Str name, Oid *out_oid)
{
    const CatIndexNo by_name = table == CAT_pg_ts_config   ? pg_ts_config_cfgname_index
                               : table == CAT_pg_ts_dict   ? pg_ts_dict_dictname_index
                               : table == CAT_pg_ts_parser ? pg_ts_parser_prsname_index
                                                           : pg_ts_template_tmplname_index;
    CatRow row = {0};
    for (unsigned i = 0; row.values == NULL && i < (schema != 0 ? 1 : v->n_path); i++) {
        const HeapValue key[] = {cat_str(name), cat_oid(schema != 0 ? schema : v->path[i])};
        TRY(cat_find_one(cx, v, by_name, key, ARRAY_LEN(key), &row));
    }
    *out_oid = row.values != NULL ? cat_get_oid(&row.values[0]) : 0;
    return ST_OK;
}

Status catalog_search_config_text(Ctx *cx, CatView *v, Str text, Str *out_name)
{
    CatObject schema = {0};
    CatRow row = {0};
    StrBuf name;
    Oid oid = 0;
    *out_name = (Str){NULL, 0};
    TRY(catalog_search_config_named(cx, v, text, &oid));
    const HeapValue key = cat_oid(oid);
    TRY(cat_find_one(cx, v, pg_ts_config_oid_index, &key, 1, &row));
    if (row.values == NULL) {
        return ST_OK;
    }
    TRY(catalog_object(cx, v, CAT_SCHEMA, cat_get_oid(&row.values[pg_ts_config_cfgnamespace]), &schema));
    strbuf_init(&name, cx->budget);
    catalog_quote(str_from(schema.name), &name);
    strbuf_putc(&name, '.');
    catalog_quote(cat_get_str(&row.values[pg_ts_config_cfgname]), &name);
    *out_name = (Str){name.failed ? NULL : arena_strndup(cx->arena, name.p, name.len), name.len};
    strbuf_done(&name);
    return out_name->p != NULL ? ST_OK : ctx_nomem(cx, out_name->len);
}

/* ---- indexes ---- */

typedef struct Uses {
    const TsLookup *lookup;
    Oid object;
    bool may_stem;     /* it names any object, or calls a user's function */
    bool names_object; /* itself, or a configuration that has it */
    bool computes_one;
    bool may_read_labels;
} Uses;

static bool config_has(const struct TsLanguage *config, Oid dictionary)
{
    bool has = false;
    for (unsigned type = 1; config != NULL && type <= TS_TOKEN_TYPES; type++) {
        for (uint32_t i = 0; i < config->map[type].n; i++) {
            has |= config->map[type].v[i].oid == dictionary;
        }
    }
    return has;
}

static ExprVisit note_use(void *arg, const Expr *e)
{
    Uses *u = arg;
    const FnRow *fn = e->kind == EXPR_CALL ? e->u.call->call.fn : NULL;
    u->may_stem |= fn != NULL && user_fn(fn) != NULL;
    u->may_read_labels |= fn != NULL && extension_of(fn->oid)->labelled_function != 0;
    if (e->type.oid != OID_REGCONFIG && e->type.oid != OID_REGDICTIONARY) {
        return EXPR_DESCEND;
    }
    u->computes_one |= !expr_is_const(e);
    if (expr_is_const(e) && !expr_is_null_const(e)) {
        const Oid named = (Oid)e->u.value->i32;
        u->may_stem = true;
        u->names_object |= named == u->object || config_has(ts_users_config(u->lookup, named), u->object);
    }
    return EXPR_DESCEND;
}

static STATUS find_uses(Ctx *cx, const CatComputed *c, unsigned n_keys, Uses *io)
{
    for (unsigned k = 0; k < n_keys; k++) {
        TRY(c->keys[k] != NULL ? expr_walk(c->keys[k], note_use, io, cx->err) : ST_OK);
    }
    return c->predicate != NULL ? expr_walk(c->predicate, note_use, io, cx->err) : ST_OK;
}

Status search_load_for_index(Ctx *cx, CatView *v, Arena *arena, unsigned n_keys, CatComputed *io_computed)
{
    Uses uses = {0};
    TRY(find_uses(cx, io_computed, n_keys, &uses));
    return uses.may_stem || uses.computes_one || uses.may_read_labels ? load_lookup(cx, v, arena, &io_computed->search)
                                                                      : ST_OK;
}

Status search_index_uses(Ctx *cx, const CatIndex *index, Oid object, bool *out_uses)
{
    Uses uses = {.lookup = index->computed != NULL ? index->computed->search : NULL, .object = object};
    TRY(uses.lookup != NULL ? find_uses(cx, index->computed, index->n_keys, &uses) : ST_OK);
    *out_uses = uses.computes_one || (object == SEARCH_STEMMERS ? uses.may_stem : object != 0 && uses.names_object);
    return ST_OK;
}
