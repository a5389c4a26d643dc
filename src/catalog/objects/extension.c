/*
 * catalog/objects/extension.c: turns the lists of an extension into rows of the catalogs.
 */
#include "catalog/objects/extension.h"

#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/method/method.h"
#include "catalog/objects/values.h"

enum { LANGUAGE_INTERNAL = 12, LANGUAGE_SQL = 14, SQL_FUNCTION_COST = 100, FUNCTION_BTHANDLER = 330 };

typedef struct Members {
    Ctx *cx;
    CatView *v;
    const Extension *x;
    Oid oid, schema;
} Members;

static Status depend(const Members *m, CatTableNo table, Oid oid)
{
    const CatAddress member = {cat_table_defs[table].oid, oid, 0};
    const CatAddress schema = {cat_table_defs[CAT_pg_namespace].oid, m->schema, 0};
    TRY(table != CAT_pg_cast && table != CAT_pg_am ? catalog_depend(m->cx, m->v, member, schema, 'n') : ST_OK);
    return catalog_depend(m->cx, m->v, member, (CatAddress){cat_table_defs[CAT_pg_extension].oid, m->oid, 0}, 'e');
}

/* A unique index of the catalog finds a name that is taken. */
static Status insert(const Members *m, CatTableNo table, const HeapValue *row, const char *kind, const char *name)
{
    const Status st = cat_insert(m->cx, m->v, table, row);
    if (st != ST_UNIQUE_VIOLATION) {
        return st == ST_OK ? depend(m, table, cat_get_oid(&row[0])) : st;
    }
    err_clear(m->cx->err);
    if (table == CAT_pg_proc || table == CAT_pg_operator) {
        return err_set(m->cx->err, ST_DUPLICATE_FUNCTION, "%s \"%s\" already exists with same argument types", kind,
                       name);
    }
    return err_set(m->cx->err, ST_DUPLICATE_OBJECT, "%s \"%s\" already exists", kind, name);
}

static Status add_type(const Members *m, const TypeRow *row)
{
    const TypeNew t = {.oid = row->oid,
                       .array = row->array,
                       .schema = m->schema,
                       .name = str_from(row->name),
                       .kind = row->kind,
                       .category = row->category,
                       .align = row->align,
                       .storage = row->storage,
                       .delimiter = row->delim,
                       .len = row->len,
                       .functions = {row->input, row->output, row->receive, row->send}};
    TRY(reject_duplicate_type(m->cx, m->v, m->schema, t.name, false));
    TRY(type_add(m->cx, m->v, &t));
    TRY(type_add_array(m->cx, m->v, &t));
    for (Oid type = row->oid; type <= row->array; type++) {
        TRY(catalog_set_type(m->cx, m->v, type, pg_type_typcollation, cat_oid(row->collation)));
        TRY(catalog_set_type(m->cx, m->v, type, pg_type_typmodin, cat_oid(cat_function_named(row->modin))));
        TRY(catalog_set_type(m->cx, m->v, type, pg_type_typmodout, cat_oid(cat_function_named(row->modout))));
    }
    TRY(catalog_set_type_owner(m->cx, m->v, row->oid, OID_ADMIN));
    return depend(m, CAT_pg_type, row->oid);
}

/* ---- functions ---- */

static Status names_value(const Members *m, const char *list, HeapValue *out)
{
    StrView names[FN_ARGS_MAX];
    unsigned n = 0;
    for (bool has_more = true; has_more; n++) {
        const size_t len = strcspn(list, ",");
        names[n] = strview_make(list, (uint32_t)len);
        has_more = list[len] == ',';
        list += len + has_more;
    }
    return cat_vector(m->cx, OID_TEXT, 1, names, sizeof *names, n, out);
}

static Status set_arguments(const Members *m, const FnRow *fn, HeapValue *row)
{
    TRY(cat_vector(m->cx, OID_OID, 0, fn->args, sizeof(Oid), fn->nargs, &row[pg_proc_proargtypes]));
    if (fn->all_args != NULL) {
        const unsigned n = (unsigned)strlen(fn->modes);
        TRY(cat_vector(m->cx, OID_OID, 1, fn->all_args, sizeof(Oid), n, &row[pg_proc_proallargtypes]));
        TRY(cat_vector(m->cx, OID_CHAR, 1, fn->modes, 1, n, &row[pg_proc_proargmodes]));
    }
    return fn->arg_names != NULL ? names_value(m, fn->arg_names, &row[pg_proc_proargnames]) : ST_OK;
}

/* pg_dump writes the privileges that differ from those in pg_init_privs. */
static Status restrict_function(const Members *m, Oid oid, HeapValue *out_acl)
{
    enum { ROLE_STAT_SCAN_TABLES = 3377 };
    AclItem items[] = {{OID_ADMIN, OID_ADMIN, ACL_EXECUTE, 0}, {ROLE_STAT_SCAN_TABLES, OID_ADMIN, ACL_EXECUTE, 0}};
    TRY(acl_write(m->cx, &(Acl){items, m->x->is_for_monitors ? 2 : 1, ARRAY_LEN(items)}, out_acl));
    const HeapValue row[] = {
        [pg_init_privs_objoid] = cat_oid(oid),  [pg_init_privs_classoid] = cat_oid(cat_table_defs[CAT_pg_proc].oid),
        [pg_init_privs_objsubid] = cat_int4(0), [pg_init_privs_privtype] = cat_char('e'),
        [pg_init_privs_initprivs] = *out_acl,
    };
    return cat_insert(m->cx, m->v, CAT_pg_init_privs, row);
}

static Status add_function(const Members *m, const FnRow *fn)
{
    HeapValue row[CAT_COLUMNS_MAX];
    const bool is_sql = fn->language == 's';
    cat_blank(m->v, CAT_pg_proc, row);
    row[pg_proc_oid] = cat_oid(fn->oid);
    row[pg_proc_proname] = cat_text(fn->name);
    row[pg_proc_pronamespace] = cat_oid(m->schema);
    row[pg_proc_proowner] = cat_oid(OID_ADMIN);
    row[pg_proc_prolang] = cat_oid(is_sql ? LANGUAGE_SQL : LANGUAGE_INTERNAL);
    row[pg_proc_procost] = cat_float4(is_sql ? SQL_FUNCTION_COST : 1);
    row[pg_proc_prorows] = cat_float4((float)fn->rows);
    row[pg_proc_prokind] = cat_char(fn->kind);
    row[pg_proc_proisstrict] = cat_bool((fn->flags & FN_STRICT) != 0);
    row[pg_proc_proretset] = cat_bool((fn->flags & FN_RETSET) != 0);
    row[pg_proc_provolatile] = cat_char(fn->volatility);
    row[pg_proc_proparallel] = cat_char(fn->parallel);
    row[pg_proc_pronargs] = cat_int2(fn->nargs);
    row[pg_proc_pronargdefaults] = cat_int2(fn->ndefaults);
    row[pg_proc_proargdefaults] = fn->defaults != NULL ? cat_text(fn->defaults) : heap_null();
    row[pg_proc_prorettype] = cat_oid(fn->rettype);
    row[pg_proc_prosrc] = cat_text(fn->src);
    TRY(set_arguments(m, fn, row));
    TRY(m->x->is_restricted ? restrict_function(m, fn->oid, &row[pg_proc_proacl]) : ST_OK);
    return insert(m, CAT_pg_proc, row, "function", fn->name);
}

static Status add_aggregate(const Members *m, const AggRow *agg)
{
    HeapValue row[CAT_COLUMNS_MAX];
    cat_blank(m->v, CAT_pg_aggregate, row);
    row[pg_aggregate_aggfnoid] = cat_oid(agg->fn);
    row[pg_aggregate_aggkind] = cat_char(agg->kind);
    row[pg_aggregate_aggtransfn] = cat_oid(cat_function_named(agg->trans_fn));
    row[pg_aggregate_aggfinalfn] = cat_oid(cat_function_named(agg->final_fn));
    row[pg_aggregate_agginitval] = agg->init != NULL ? cat_text(agg->init) : heap_null();
    row[pg_aggregate_aggfinalmodify] = row[pg_aggregate_aggmfinalmodify] = cat_char('r');
    row[pg_aggregate_aggsortop] = cat_oid(agg->sort_operator);
    row[pg_aggregate_aggtranstype] = cat_oid(agg->trans_type);
    return cat_insert(m->cx, m->v, CAT_pg_aggregate, row);
}

/* ---- operators, casts, operator classes, dictionaries ---- */

static Status add_operator(const Members *m, const OperRow *op)
{
    const HeapValue row[] = {
        [pg_operator_oid] = cat_oid(op->oid),
        [pg_operator_oprname] = cat_text(op->name),
        [pg_operator_oprnamespace] = cat_oid(m->schema),
        [pg_operator_oprowner] = cat_oid(OID_ADMIN),
        [pg_operator_oprkind] = cat_char(op->left != 0 ? 'b' : 'l'),
        [pg_operator_oprcanmerge] = cat_bool(op->can_merge),
        [pg_operator_oprcanhash] = cat_bool(op->can_hash),
        [pg_operator_oprleft] = cat_oid(op->left),
        [pg_operator_oprright] = cat_oid(op->right),
        [pg_operator_oprresult] = cat_oid(op->result),
        [pg_operator_oprcom] = cat_oid(op->commutator),
        [pg_operator_oprnegate] = cat_oid(op->negator),
        [pg_operator_oprcode] = cat_oid(op->fn),
        [pg_operator_oprrest] = cat_oid(cat_function_named(op->restrict_fn)),
        [pg_operator_oprjoin] = cat_oid(cat_function_named(op->join_fn)),
    };
    return insert(m, CAT_pg_operator, row, "operator", op->name);
}

static Status add_cast(const Members *m, const CastRow *cast)
{
    const HeapValue row[] = {
        [pg_cast_oid] = cat_oid(cast->oid),
        [pg_cast_castsource] = cat_oid(cast->source),
        [pg_cast_casttarget] = cat_oid(cast->target),
        [pg_cast_castfunc] = cat_oid(cast->fn),
        [pg_cast_castcontext] = cat_char(cast->context),
        [pg_cast_castmethod] = cat_char(cast->method),
    };
    return insert(m, CAT_pg_cast, row, "cast of extension", m->x->name);
}

static Status add_method(const Members *m, const IndexMethod *method)
{
    const HeapValue row[] = {
        [pg_am_oid] = cat_oid(method->oid),
        [pg_am_amname] = cat_text(method->name),
        [pg_am_amhandler] = cat_oid(FUNCTION_BTHANDLER),
        [pg_am_amtype] = cat_char('i'),
    };
    return insert(m, CAT_pg_am, row, "access method", method->name);
}

static Status add_class(const Members *m, const ExtensionClass *own)
{
    const OpclassRow *c = &own->row;
    const HeapValue family[] = {
        [pg_opfamily_oid] = cat_oid(c->family),      [pg_opfamily_opfmethod] = cat_oid(c->method),
        [pg_opfamily_opfname] = cat_text(c->name),   [pg_opfamily_opfnamespace] = cat_oid(m->schema),
        [pg_opfamily_opfowner] = cat_oid(OID_ADMIN),
    };
    const HeapValue class[] = {
        [pg_opclass_oid] = cat_oid(c->oid),
        [pg_opclass_opcmethod] = cat_oid(c->method),
        [pg_opclass_opcname] = cat_text(c->name),
        [pg_opclass_opcnamespace] = cat_oid(m->schema),
        [pg_opclass_opcowner] = cat_oid(OID_ADMIN),
        [pg_opclass_opcfamily] = cat_oid(c->family),
        [pg_opclass_opcintype] = cat_oid(c->type),
        [pg_opclass_opcdefault] = cat_bool(c->is_default),
        [pg_opclass_opckeytype] = cat_oid(c->key_type),
    };
    TRY(insert(m, CAT_pg_opfamily, family, "operator family", c->name));
    return insert(m, CAT_pg_opclass, class, "operator class", c->name);
}

static Status add_amop(const Members *m, const AmopRow *amop)
{
    const HeapValue row[] = {
        [pg_amop_oid] = cat_oid(amop->oid),
        [pg_amop_amopfamily] = cat_oid(amop->family),
        [pg_amop_amoplefttype] = cat_oid(amop->left),
        [pg_amop_amoprighttype] = cat_oid(amop->right),
        [pg_amop_amopstrategy] = cat_int2(amop->strategy),
        [pg_amop_amoppurpose] = cat_char('s'),
        [pg_amop_amopopr] = cat_oid(amop->operator),
        [pg_amop_amopmethod] = cat_oid(amop->method),
        [pg_amop_amopsortfamily] = cat_oid(0),
    };
    return cat_insert(m->cx, m->v, CAT_pg_amop, row);
}

static Status add_dictionary(const Members *m, const ExtensionDictionary *d)
{
    const HeapValue template[] = {
        [pg_ts_template_oid] = cat_oid(d->template),
        [pg_ts_template_tmplname] = cat_text(d->name),
        [pg_ts_template_tmplnamespace] = cat_oid(m->schema),
        [pg_ts_template_tmplinit] = cat_oid(d->init_function),
        [pg_ts_template_tmpllexize] = cat_oid(d->lexize_function),
    };
    const HeapValue dictionary[] = {
        [pg_ts_dict_oid] = cat_oid(d->oid),
        [pg_ts_dict_dictname] = cat_text(d->name),
        [pg_ts_dict_dictnamespace] = cat_oid(m->schema),
        [pg_ts_dict_dictowner] = cat_oid(OID_ADMIN),
        [pg_ts_dict_dicttemplate] = cat_oid(d->template),
        [pg_ts_dict_dictinitoption] = cat_text(d->options),
    };
    TRY(insert(m, CAT_pg_ts_template, template, "text search template", d->name));
    return insert(m, CAT_pg_ts_dict, dictionary, "text search dictionary", d->name);
}

#define ADD_EACH(list, add)                                                                                            \
    for (uint32_t i = 0; i < x->n_##list; i++) {                                                                       \
        TRY(add(&m, &x->list[i]));                                                                                     \
    }

static Status add_functions(const Members *m, bool of_supplement)
{
    for (uint32_t i = 0; i < m->x->n_functions; i++) {
        const FnRow *fn = &m->x->functions[i];
        if (extension_supplements(fn->oid) == of_supplement) {
            TRY(add_function(m, fn));
        }
    }
    for (uint32_t i = 0; i < m->x->n_aggregates; i++) {
        const AggRow *agg = &m->x->aggregates[i];
        if (extension_supplements(agg->fn) == of_supplement) {
            TRY(add_aggregate(m, agg));
        }
    }
    return ST_OK;
}

Status catalog_add_extension_supplement(Ctx *cx, CatView *v, const Extension *x, Oid oid, Oid schema)
{
    ASSERT(x->supplement != NULL);
    return add_functions(&(Members){cx, v, x, oid, schema}, true);
}

Status catalog_add_extension_members(Ctx *cx, CatView *v, const Extension *x, Oid oid, Oid schema)
{
    const Members m = {cx, v, x, oid, schema};
    for (uint32_t i = 0; i < x->n_types; i += 2) {
        TRY(add_type(&m, &x->types[i]));
    }
    TRY(add_functions(&m, false));
    ADD_EACH(operators, add_operator)
    ADD_EACH(casts, add_cast)
    for (const IndexMethod *const *method = v->catalog->methods; *method != NULL; method++) {
        if (extension_of((*method)->oid) == x) {
            TRY(add_method(&m, *method));
        }
    }
    ADD_EACH(classes, add_class)
    ADD_EACH(amops, add_amop)
    return x->dictionary != NULL ? add_dictionary(&m, x->dictionary) : ST_OK;
}

/* ---- configuration tables ---- */

Status catalog_set_configuration_table(Ctx *cx, CatView *v, Oid extension, Oid table, Str condition)
{
    const HeapValue key = cat_oid(extension);
    CatSet sets[] = {{pg_extension_extconfig, heap_null()}, {pg_extension_extcondition, heap_null()}};
    CatRow row;
    TRY(cat_find_one(cx, v, pg_extension_oid_index, &key, 1, &row));
    if (row.values == NULL) {
        return err_set(cx->err, ST_UNDEFINED_OBJECT, "extension with OID %u does not exist", extension);
    }
    const ArrayView old_tables = cat_get_array(&row.values[pg_extension_extconfig]);
    const ArrayView old_conditions = cat_get_array(&row.values[pg_extension_extcondition]);
    Oid *tables = ARENA_ARRAY(cx->arena, Oid, old_tables.n + 1U);
    StrView *conditions = ARENA_ARRAY(cx->arena, StrView, old_tables.n + 1U);
    uint32_t n = 0, at = UINT32_MAX;
    TRY(tables != NULL && conditions != NULL ? ST_OK : ctx_nomem(cx, old_tables.n * sizeof *conditions));
    for (uint32_t i = 0; i < old_tables.n; i++) {
        array_element(&old_tables, i, &tables[n]);
        array_element(&old_conditions, i, &conditions[n]);
        at = tables[n] == table ? n : at;
        n += tables[n] != table || condition.p != NULL;
    }
    if (condition.p != NULL) {
        at = at != UINT32_MAX ? at : n++;
        tables[at] = table;
        conditions[at] = strview_make(condition.p, (uint32_t)condition.len);
    }
    TRY(n > 0 ? cat_vector(cx, OID_OID, 1, tables, sizeof *tables, n, &sets[0].value) : ST_OK);
    TRY(n > 0 ? cat_vector(cx, OID_TEXT, 1, conditions, sizeof *conditions, n, &sets[1].value) : ST_OK);
    return cat_set(cx, v, CAT_pg_extension, &row, sets, ARRAY_LEN(sets));
}
