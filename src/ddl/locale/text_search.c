/*
 * ddl/locale/text_search.c: CREATE and ALTER TEXT SEARCH CONFIGURATION and DICTIONARY; CREATE of a TEMPLATE.
 *
 * An index must have the keys that its expressions give (I11 of the catalog), so a change builds those indexes again
 * that use the object. PostgreSQL leaves that to the user.
 */
#include "ddl/locale/text_search.h"

#include "catalog/index_state.h"
#include "catalog/objects/search.h"
#include "catalog/shard/oid_tape.h"
#include "catalog/upgrade/features.h"
#include "ddl/routine/routine_ddl.h"
#include "types/extensions/extension.h"

enum { CLASS_DICTIONARY = 3600, CLASS_SEARCH_CONFIG = 3602, CLASS_TEMPLATE = 3764 };

/* ---- names ---- */

static CatTableNo table_of(AstObjectKind kind)
{
    return kind == AST_OBJECT_TSCONFIGURATION ? CAT_pg_ts_config
           : kind == AST_OBJECT_TSDICTIONARY  ? CAT_pg_ts_dict
           : kind == AST_OBJECT_TSPARSER      ? CAT_pg_ts_parser
                                              : CAT_pg_ts_template;
}

static Status find_named(Ddl *d, AstObjectKind kind, const AstNames *names, bool missing_ok, Oid *out_oid)
{
    const Str name = names->items[names->count - 1];
    Oid schema = 0;
    bool no_schema = false;
    *out_oid = 0;
    TRY(routine_named_schema(d, names, missing_ok, &schema, &no_schema));
    TRY(no_schema ? ST_OK : catalog_search_oid(d->cx, d->v, table_of(kind), schema, name, out_oid));
    if (*out_oid != 0 || no_schema) {
        return ST_OK;
    }
    const char *text =
        ddl_text(d, "%s \"%s%s%s\" does not exist", ast_object_name(kind),
                 names->count > 1 ? names->items[names->count - 2].p : "", names->count > 1 ? "." : "", name.p);
    TRY(text != NULL ? ST_OK : ST_OUT_OF_MEMORY);
    if (missing_ok) {
        session_notice(d->s, "NOTICE", ST_OK, NULL, "%s, skipping", text);
    }
    return missing_ok ? ST_OK : ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "%s", text);
}

static Status lookup(Ddl *d, AstObjectKind kind, const AstNode *name, bool missing_ok, Oid *out_oid)
{
    return find_named(d, kind, &AST_CAST(name, Name, NAME)->names, missing_ok, out_oid);
}

static Status named_by_option(Ddl *d, AstObjectKind kind, const AstDefElem *e, Oid *out_oid)
{
    Str text;
    if (e->arg == NULL) {
        return ddl_fail(d, -1, ST_SYNTAX_ERROR, "%s requires a parameter", e->name.p);
    }
    if (e->arg->tag == AST_TYPE_NAME) {
        return find_named(d, kind, &((const AstTypeName *)e->arg)->names, false, out_oid);
    }
    TRY(ddl_option_text(d, e, &text));
    return find_named(d, kind, &(AstNames){&text, 1}, false, out_oid);
}

static Status name_is_free(Ddl *d, AstObjectKind kind, Str name, Oid schema)
{
    Oid other = 0;
    Str schema_name;
    TRY(catalog_search_oid(d->cx, d->v, table_of(kind), schema, name, &other));
    TRY(ddl_schema_text(d, schema, &schema_name));
    return other == 0 ? ST_OK
                      : ddl_fail(d, -1, ST_DUPLICATE_OBJECT, "%s \"%s\" already exists in schema \"%s\"",
                                 ast_object_name(kind), name.p, schema_name.p);
}

/* ---- the classes ---- */

static Status check_config_name(Ddl *d, const HeapValue *row, Str name, Oid schema)
{
    (void)row;
    return name_is_free(d, AST_OBJECT_TSCONFIGURATION, name, schema);
}

static Status check_dictionary_name(Ddl *d, const HeapValue *row, Str name, Oid schema)
{
    (void)row;
    return name_is_free(d, AST_OBJECT_TSDICTIONARY, name, schema);
}

/* Plans have folded calls that name the objects. */
static Status invalidate(Ddl *d, const HeapValue *row)
{
    (void)row;
    session_types_changed(d->s);
    return catalog_search_changed(d->cx, d->v);
}

static Status delete_mappings(Ddl *d, const HeapValue *key, unsigned n_key, uint32_t *out_n)
{
    CatRowSet set;
    TRY(cat_find(d->cx, d->v, pg_ts_config_map_index, key, n_key, &set));
    for (uint32_t i = 0; i < set.n; i++) {
        TRY(cat_delete(d->cx, d->v, CAT_pg_ts_config_map, &set.rows[i]));
    }
    *out_n = set.n;
    return ST_OK;
}

static Status drop_config(Ddl *d, const HeapValue *row)
{
    uint32_t n = 0;
    return delete_mappings(d, &row[pg_ts_config_oid], 1, &n);
}

const ObjectClass SEARCH_CONFIG_CLASS = {.class_id = CLASS_SEARCH_CONFIG,
                                         .table = CAT_pg_ts_config,
                                         .by_oid = pg_ts_config_oid_index,
                                         .kinds = {AST_OBJECT_TSCONFIGURATION},
                                         .n_kinds = 1,
                                         .name = pg_ts_config_cfgname,
                                         .schema = pg_ts_config_cfgnamespace,
                                         .owner = pg_ts_config_cfgowner,
                                         .lookup = lookup,
                                         .check_name = check_config_name,
                                         .invalidate = invalidate,
                                         .drop = drop_config};

const ObjectClass DICTIONARY_CLASS = {.class_id = CLASS_DICTIONARY,
                                      .table = CAT_pg_ts_dict,
                                      .by_oid = pg_ts_dict_oid_index,
                                      .kinds = {AST_OBJECT_TSDICTIONARY},
                                      .n_kinds = 1,
                                      .name = pg_ts_dict_dictname,
                                      .schema = pg_ts_dict_dictnamespace,
                                      .owner = pg_ts_dict_dictowner,
                                      .lookup = lookup,
                                      .check_name = check_dictionary_name,
                                      .invalidate = invalidate};

/* ---- indexes ---- */

typedef struct Affected {
    Oid table, index;
} Affected;

typedef struct Change {
    Ddl *d;
    Oid object; /* 0: a new one, which changes no key */
    VEC(Affected) indexes;
} Change;

static Status note_index(void *arg, Ctx *cx, const CatRow *row)
{
    Change *c = arg;
    const Affected x = {cat_get_oid(&row->values[pg_index_indrelid]), cat_get_oid(&row->values[pg_index_indexrelid])};
    const bool computes =
        row->values[pg_index_indexprs].state == HEAP_PRESENT || row->values[pg_index_indpred].state == HEAP_PRESENT;
    return !computes || VEC_PUSH(&c->indexes, x) ? ST_OK : ctx_nomem(cx, sizeof x);
}

/* The table has its own copy of the objects, so it is loaded again. It may have been dropped meanwhile. */
static Status refresh_index(const Change *c, Affected x)
{
    Ddl *d = c->d;
    const CatRelation *table = NULL;
    bool uses = false;
    Status st = ddl_again(d, x.table, &table);
    const CatIndex *index = st == ST_OK ? catalog_index_of(table, x.index) : NULL;
    TRY(index != NULL ? search_index_uses(d->cx, index, c->object, &uses) : ST_OK);
    st = uses ? ddl_open_oid(d, x.table, LOCK_ACCESS_EXCLUSIVE, &table) : st;
    if (st == ST_UNDEFINED_TABLE) {
        err_clear(d->cx->err);
        return ST_OK;
    }
    TRY(st);
    if (!uses || catalog_index_of(table, x.index) == NULL) {
        return ST_OK;
    }
    TRY(catalog_touch_relation(d->cx, d->v, x.table));
    if (c->object == 0 || table->partitioning != NULL) {
        return ST_OK;
    }
    TRY(ddl_not_in_use(d, table, "REINDEX"));
    TRY(catalog_reset_index(d->cx, d->v, x.index));
    return ddl_fill_index(d, x.table, x.index);
}

static Status refresh_indexes(Ddl *d, Oid object)
{
    Change c = {d, object, {.budget = d->cx->budget}};
    Status st = catalog_search_objects(d->cx, d->v, &d->s->facts.search);
    st = st == ST_OK ? cat_scan(d->cx, d->v, CAT_pg_index, note_index, &c) : st;
    for (size_t i = 0; st == ST_OK && i < c.indexes.n; i++) {
        st = refresh_index(&c, c.indexes.v[i]);
    }
    VEC_DONE(&c.indexes);
    return st;
}

Status ddl_stemmers_changed(Ddl *d)
{
    TRY(invalidate(d, NULL));
    return refresh_indexes(d, SEARCH_STEMMERS);
}

/* ---- CREATE ---- */

/* Writes the row, of which the caller has filled what follows the owner, and its dependency on the schema. */
static Status create(Ddl *d, const ObjectClass *c, const AstDefineStmt *q, HeapValue *row, CatAddress *out)
{
    const Str name = q->name.items[q->name.count - 1];
    Oid schema = 0, oid = 0;
    ddl_tag(d->tag, c == &DICTIONARY_CLASS ? "CREATE TEXT SEARCH DICTIONARY" : "CREATE TEXT SEARCH CONFIGURATION");
    TRY(catalog_require_format(d->v->catalog, feature_format(FEATURE_SEARCH_OBJECTS), ast_object_name(q->kind), name.p,
                               d->cx->err));
    TRY(ddl_type_schema(d, &q->name, &schema));
    TRY(schema == d->v->temp ? ddl_unsupported(d, -1, "a temporary object of text search") : ST_OK);
    TRY(name_is_free(d, q->kind, name, schema));
    TRY(ddl_keep_role(d, d->s->role));
    TRY(catalog_draw_oid(d->cx, d->v, &oid));
    row[0] = cat_oid(oid);
    row[c->name] = cat_str(name);
    row[c->schema] = cat_oid(schema);
    row[c->owner] = cat_oid(d->s->role);
    TRY(catalog_search_changed(d->cx, d->v));
    TRY(cat_insert(d->cx, d->v, c->table, row));
    *out = (CatAddress){c->class_id, oid, 0};
    return catalog_depend(d->cx, d->v, *out, (CatAddress){CLASS_NAMESPACE, schema, 0}, 'n');
}

static Status depend_on_dictionaries(Ddl *d, CatAddress config, const CatRowSet *before)
{
    const HeapValue key = cat_oid(config.oid);
    CatRowSet now;
    TRY(cat_find(d->cx, d->v, pg_ts_config_map_index, &key, 1, &now));
    for (uint32_t i = 0; i < before->n + now.n; i++) {
        const CatRow *row = i < before->n ? &before->rows[i] : &now.rows[i - before->n];
        const CatAddress dictionary = {CLASS_DICTIONARY, cat_get_oid(&row->values[pg_ts_config_map_mapdict]), 0};
        TRY(catalog_independent(d->cx, d->v, config, dictionary));
        TRY(i >= before->n && dictionary.oid >= OID_FIRST_NORMAL ? object_depend(d, config, dictionary) : ST_OK);
    }
    return ST_OK;
}

static Status copy_mappings(Ddl *d, Oid from, CatAddress to)
{
    const HeapValue key = cat_oid(from);
    CatRowSet set;
    TRY(cat_find(d->cx, d->v, pg_ts_config_map_index, &key, 1, &set));
    for (uint32_t i = 0; i < set.n; i++) {
        const HeapValue *v = set.rows[i].values;
        const HeapValue row[] = {cat_oid(to.oid), v[pg_ts_config_map_maptokentype], v[pg_ts_config_map_mapseqno],
                                 v[pg_ts_config_map_mapdict]};
        TRY(cat_insert(d->cx, d->v, CAT_pg_ts_config_map, row));
    }
    return depend_on_dictionaries(d, to, &(CatRowSet){0});
}

Status ddl_create_search_config(Ddl *d, const AstDefineStmt *q)
{
    HeapValue row[] = {[pg_ts_config_cfgparser] = cat_oid(OID_TS_PARSER)};
    Oid parser = 0, source = 0;
    CatAddress config = {0};
    for (uint32_t i = 0; i < q->definition.count; i++) {
        const AstDefElem *e = AST_CAST(q->definition.items[i], DefElem, DEF_ELEM);
        TRY(str_eq(e->name, STR_LIT("parser")) ? named_by_option(d, AST_OBJECT_TSPARSER, e, &parser)
            : str_eq(e->name, STR_LIT("copy"))
                ? named_by_option(d, AST_OBJECT_TSCONFIGURATION, e, &source)
                : ddl_fail(d, -1, ST_SYNTAX_ERROR, "text search configuration parameter \"%s\" not recognized",
                           e->name.p));
    }
    if ((parser != 0) == (source != 0)) {
        return parser != 0 ? ddl_fail(d, -1, ST_SYNTAX_ERROR, "cannot specify both PARSER and COPY options")
                           : ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION, "text search parser is required");
    }
    TRY(create(d, &SEARCH_CONFIG_CLASS, q, row, &config));
    TRY(source != 0 ? copy_mappings(d, source, config) : ST_OK);
    return refresh_indexes(d, 0);
}

/* ---- templates ---- */

/* Finds a function that takes `n` values of type internal. No library is loaded, so it must be built in. */
static Status template_function(Ddl *d, const AstDefElem *e, uint32_t n, HeapValue *out_oid)
{
    const Oid arguments[] = {OID_INTERNAL, OID_INTERNAL, OID_INTERNAL, OID_INTERNAL};
    AstNames name;
    CatRow row;
    ASSERT(n <= ARRAY_LEN(arguments));
    TRY(routine_attribute_name(d, e, &name));
    TRY(routine_find_named(d, &name, arguments, n, &row));
    if (cat_get_oid(&row.values[pg_proc_prorettype]) != OID_INTERNAL) {
        return ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION, "function %s should return type internal",
                        name.items[name.count - 1].p);
    }
    *out_oid = row.values[pg_proc_oid];
    return cat_get_oid(out_oid) < OID_FIRST_NORMAL
               ? ST_OK
               : ddl_unsupported(d, -1, "a text search template whose functions are not built in");
}

Status ddl_create_search_template(Ddl *d, const AstDefineStmt *q)
{
    const Str name = q->name.items[q->name.count - 1];
    HeapValue row[] = {[pg_ts_template_tmplinit] = cat_oid(0), [pg_ts_template_tmpllexize] = cat_oid(0)};
    Oid schema = 0, oid = 0;
    TRY(session_must_be_superuser(d->s, "must be superuser to create text search templates"));
    TRY(feature_require(d->v->catalog, FEATURE_SUPPORT_OBJECTS, "CREATE TEXT SEARCH TEMPLATE", d->cx->err));
    TRY(ddl_type_schema(d, &q->name, &schema));
    if (schema == d->v->temp) {
        return ddl_unsupported(d, -1, "a temporary object of text search");
    }
    for (uint32_t i = 0; i < q->definition.count; i++) {
        const AstDefElem *e = AST_CAST(q->definition.items[i], DefElem, DEF_ELEM);
        if (str_eq(e->name, STR_LIT("init"))) {
            TRY(template_function(d, e, 1, &row[pg_ts_template_tmplinit]));
        } else if (str_eq(e->name, STR_LIT("lexize"))) {
            TRY(template_function(d, e, 4, &row[pg_ts_template_tmpllexize]));
        } else {
            return ddl_fail(d, -1, ST_SYNTAX_ERROR, "text search template parameter \"%s\" not recognized", e->name.p);
        }
    }
    if (cat_get_oid(&row[pg_ts_template_tmpllexize]) == 0) {
        return ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION, "text search template lexize method is required");
    }
    TRY(name_is_free(d, AST_OBJECT_TSTEMPLATE, name, schema));
    TRY(catalog_draw_oid(d->cx, d->v, &oid));
    row[pg_ts_template_oid] = cat_oid(oid);
    row[pg_ts_template_tmplname] = cat_str(name);
    row[pg_ts_template_tmplnamespace] = cat_oid(schema);
    TRY(cat_insert(d->cx, d->v, CAT_pg_ts_template, row));
    return catalog_depend(d->cx, d->v, (CatAddress){CLASS_TEMPLATE, oid, 0}, (CatAddress){CLASS_NAMESPACE, schema, 0},
                          'n');
}

/* ---- the options of dictionaries ---- */

static bool is_given(const AstList *options, uint32_t from, Str name)
{
    bool is = false;
    for (uint32_t i = from; i < options->count; i++) {
        is |= str_eq(AST_CAST(options->items[i], DefElem, DEF_ELEM)->name, name);
    }
    return is;
}

static Status append_option(Ddl *d, SearchOption option, const char **io_text)
{
    *io_text = ddl_text(d, "%s%s%.*s = '%.*s'", *io_text, **io_text != '\0' ? ", " : "", (int)option.name.len,
                        option.name.p, (int)option.value.len, option.value.p);
    return *io_text != NULL ? ST_OK : ST_OUT_OF_MEMORY;
}

/* The options that stay, and then the given ones. One without a value is only removed. */
static Status merge_options(Ddl *d, Oid template, Str stored, const AstList *given, HeapValue *out_value)
{
    const char *text = "";
    SearchOption option;
    TsDictionary unused = {0};
    TRY(search_built_in_template(d->cx, d->v, &template));
    const bool is_known =
        template == OID_TS_SIMPLE_TEMPLATE || template == OID_TS_SNOWBALL_TEMPLATE || oid_is_of_extension(template);
    while (search_next_option(&stored, &option)) {
        TRY(is_given(given, 0, option.name) ? ST_OK : append_option(d, option, &text));
    }
    for (uint32_t i = 0; is_known && i < given->count; i++) {
        const AstDefElem *e = AST_CAST(given->items[i], DefElem, DEF_ELEM);
        option.name = e->name;
        if (e->arg != NULL && !str_eq(e->name, STR_LIT("template")) && !is_given(given, i + 1, e->name)) {
            TRY(ddl_option_text(d, e, &option.value));
            TRY(ts_dictionary_option(template, option.name, option.value, d->cx->err, &unused));
            TRY(append_option(d, option, &text));
        }
    }
    *out_value = text[0] != '\0' ? cat_text(text) : heap_null();
    return search_read_dictionary(template, str_from(text), d->cx->err, &unused);
}

Status ddl_create_dictionary(Ddl *d, const AstDefineStmt *q)
{
    HeapValue row[pg_ts_dict_dictinitoption + 1];
    CatAddress dictionary = {0};
    Oid template = 0;
    for (uint32_t i = 0; i < q->definition.count; i++) {
        const AstDefElem *e = AST_CAST(q->definition.items[i], DefElem, DEF_ELEM);
        TRY(str_eq(e->name, STR_LIT("template")) ? named_by_option(d, AST_OBJECT_TSTEMPLATE, e, &template) : ST_OK);
    }
    if (template == 0) {
        return ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION, "text search template is required");
    }
    row[pg_ts_dict_dicttemplate] = cat_oid(template);
    TRY(merge_options(d, template, STR_LIT(""), &q->definition, &row[pg_ts_dict_dictinitoption]));
    TRY(create(d, &DICTIONARY_CLASS, q, row, &dictionary));
    TRY(template >= OID_FIRST_NORMAL ? object_depend(d, dictionary, (CatAddress){CLASS_TEMPLATE, template, 0}) : ST_OK);
    return refresh_indexes(d, 0);
}

/* ---- ALTER ---- */

/* The lock waits for those who are making something that depends on the object, such as an index. */
static Status open_to_alter(Ddl *d, AstObjectKind kind, const AstNames *names, CatRow *out_row)
{
    const AstName name = {.node = {AST_NAME, -1}, .names = *names};
    TRY(object_open_owned(d, kind, &name.node, false, LOCK_ACCESS_EXCLUSIVE, out_row));
    return invalidate(d, out_row->values);
}

Status ddl_alter_dictionary(Ddl *d, const AstAlterDictionaryStmt *q)
{
    CatSet set = {.column = pg_ts_dict_dictinitoption};
    CatRow row;
    TRY(open_to_alter(d, AST_OBJECT_TSDICTIONARY, &q->name, &row));
    const HeapValue *stored = &row.values[pg_ts_dict_dictinitoption];
    if (is_given(&q->options, 0, STR_LIT("template"))) {
        return ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "the template of a dictionary cannot be changed");
    }
    TRY(merge_options(d, cat_get_oid(&row.values[pg_ts_dict_dicttemplate]),
                      stored->state == HEAP_PRESENT ? cat_get_str(stored) : STR_LIT(""), &q->options, &set.value));
    TRY(object_set(d, &DICTIONARY_CLASS, &row, &set, 1));
    return refresh_indexes(d, cat_get_oid(&row.values[pg_ts_dict_oid]));
}

/* Bit n of the result stands for token type n. */
static Status read_token_types(Ddl *d, const AstNames *names, uint32_t *out_types)
{
    const char *description = NULL;
    *out_types = names->count == 0 ? UINT32_MAX : 0;
    for (uint32_t i = 0; i < names->count; i++) {
        unsigned type = TS_TOKEN_TYPES;
        while (type > 0 && !str_eq(names->items[i], str_from(ts_token_alias(type, &description)))) {
            type--;
        }
        if (type == 0) {
            return ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "token type \"%s\" does not exist", names->items[i].p);
        }
        *out_types |= 1U << type;
    }
    return ST_OK;
}

static Status change_mapping(Ddl *d, const AstAlterMappingStmt *q, Oid config, unsigned type, const Oid *dictionaries)
{
    HeapValue row[] = {cat_oid(config), cat_int4((int32_t)type), cat_int4(0), cat_oid(0)};
    const char *description = NULL, *alias = ts_token_alias(type, &description);
    uint32_t n_deleted = 0;
    CatRowSet set;
    if (q->replaces) {
        TRY(cat_find(d->cx, d->v, pg_ts_config_map_index, row, 2, &set));
        for (uint32_t i = 0; i < set.n; i++) {
            const CatSet other = {pg_ts_config_map_mapdict, cat_oid(dictionaries[1])};
            const bool is_old = cat_get_oid(&set.rows[i].values[pg_ts_config_map_mapdict]) == dictionaries[0];
            TRY(is_old ? cat_set(d->cx, d->v, CAT_pg_ts_config_map, &set.rows[i], &other, 1) : ST_OK);
        }
        return ST_OK;
    }
    TRY(delete_mappings(d, row, 2, &n_deleted));
    if (q->dictionaries.count == 0 && n_deleted == 0 && q->missing_ok) {
        session_notice(d->s, "NOTICE", ST_OK, NULL, "mapping for token type \"%s\" does not exist, skipping", alias);
    } else if (q->dictionaries.count == 0 && n_deleted == 0) {
        return ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "mapping for token type \"%s\" does not exist", alias);
    } else if (q->dictionaries.count > 0 && n_deleted > 0 && !q->overrides) {
        return ddl_fail(d, -1, ST_UNIQUE_VIOLATION, "mapping for token type \"%s\" already exists", alias);
    }
    for (uint32_t i = 0; i < q->dictionaries.count; i++) {
        row[pg_ts_config_map_mapseqno] = cat_int4((int32_t)i + 1);
        row[pg_ts_config_map_mapdict] = cat_oid(dictionaries[i]);
        TRY(cat_insert(d->cx, d->v, CAT_pg_ts_config_map, row));
    }
    return ST_OK;
}

Status ddl_alter_mapping(Ddl *d, const AstAlterMappingStmt *q)
{
    Oid *dictionaries = ARENA_ARRAY(d->cx->arena, Oid, q->dictionaries.count + 1U);
    uint32_t types = 0;
    CatRowSet before;
    CatRow row;
    TRY(dictionaries != NULL ? ST_OK : ctx_nomem(d->cx, q->dictionaries.count * sizeof *dictionaries));
    TRY(open_to_alter(d, AST_OBJECT_TSCONFIGURATION, &q->name, &row));
    const CatAddress config = {CLASS_SEARCH_CONFIG, cat_get_oid(&row.values[pg_ts_config_oid]), 0};
    TRY(read_token_types(d, &q->token_types, &types));
    for (uint32_t i = 0; i < q->dictionaries.count; i++) {
        TRY(lookup(d, AST_OBJECT_TSDICTIONARY, q->dictionaries.items[i], false, &dictionaries[i]));
    }
    TRY(cat_find(d->cx, d->v, pg_ts_config_map_index, &row.values[pg_ts_config_oid], 1, &before));
    for (unsigned type = 1; type <= TS_TOKEN_TYPES; type++) {
        TRY((types >> type & 1) != 0 ? change_mapping(d, q, config.oid, type, dictionaries) : ST_OK);
    }
    TRY(depend_on_dictionaries(d, config, &before));
    return refresh_indexes(d, config.oid);
}
