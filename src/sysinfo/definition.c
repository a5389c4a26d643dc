/*
 * sysinfo/definition.c: indexes, constraints, views and defaults as the SQL that would make them.
 *
 * Catalogs keep expressions as SQL text (PostgreSQL: node trees), so pg_get_expr has little to do but for objects that stand there by OID,
 * and for constants, which are stored in the default styles and shown in the session's.
 */
#include "bind/bind.h"
#include "bind/stored/change.h"
#include "bind/stored/row_condition.h"
#include "catalog/objects/collation.h"
#include "catalog/objects/not_null.h"
#include "catalog/objects/publication.h"
#include "catalog/objects/rule.h"
#include "catalog/index_state.h"
#include "catalog/method/method.h"
#include "catalog/partition/partition.h"
#include "parse/parse.h"
#include "sysinfo/sysinfo_int.h"

static Status put_column(const CatRelation *rel, int attnum, StrBuf *sb)
{
    if (attnum > 0 && attnum <= rel->n_columns) {
        catalog_quote(str_from(rel->columns[attnum - 1].name), sb);
    }
    return ST_OK;
}

/* ---- expressions ---- */

/*
 * May the text be shown otherwise than it is stored? It is if it has a value like '16400'::regclass, a type of users (bind/typename.c),
 * a field (bind/record.c), or a constant whose text follows DateStyle or another setting.
 */
static bool needs_binding(Str text)
{
    static const char *const marks[] = {"'::reg",     "pg_catalog.\"", ".\"#",     "OPERATOR(\"#", "'::date",
                                        "'::timest",  "'::interval",   "'::ts",    "'::bytea",     "'::money",
                                        "'::real",    "'::double",     "'::point", "'::box",       "'::line",
                                        "'::lseg",    "'::path",       "'::polygon", "'::circle", "\"#row\""};
    for (unsigned k = 0; text.len > 0 && k < ARRAY_LEN(marks); k++) {
        if (memmem(text.p, text.len, marks[k], strlen(marks[k])) != NULL) {
            return true;
        }
    }
    return false;
}

/* Appends stored text; `pretty` without parentheses that change nothing. */
static Status put_expression(SysRow *r, const CatRelation *rel, Str text, bool pretty, StrBuf *sb)
{
    BindCatalog catalog = bind_catalog(r->view);
    BindEnv env = {.catalog = &catalog,
                   .registry = r->fx->call->registry,
                   .facts = r->fx->facts,
                   .text = text.p,
                   .text_len = text.len};
    if (bind_is_row_condition(text)) {
        return bind_row_condition_shown(r->cx, &env, text, pretty, sb);
    }
    if (pretty || needs_binding(text)) {
        TRY(bind_shown(r->cx, &env, rel, text, pretty, &text));
    }
    strbuf_append(sb, text.p, text.len);
    return ST_OK;
}

Status sys_put_expression(SysRow *r, Str text, StrBuf *sb)
{
    return put_expression(r, NULL, text, false, sb);
}

SYS_SQL_FN(get_expr)
{
    CatRelation *rel = NULL;
    Str text = sys_str(r, 0);
    Oid oid = sys_oid(r, 1);
    if (partition_bound_is_encoded(text)) {
        return sys_put_partition_bound(r, text, oid);
    }
    Status st = oid != 0 ? catalog_relation(r->cx, r->view, oid, &rel) : ST_OK;
    if (st != ST_OK) {
        return st == ST_UNDEFINED_TABLE ? sys_null(r) : st;
    }
    if (bind_is_row_condition(text)) {
        catalog_release(rel);
        return put_expression(r, NULL, text, r->n_args > 2 && sys_bool(r, 2), &r->text);
    }
    while (st == ST_OK && text.len > 0) { /* an index may have several */
        Str one = sys_next_expression(&text);
        StrBuf shown;
        strbuf_init(&shown, r->cx->budget);
        st = put_expression(r, rel, one, r->n_args > 2 && sys_bool(r, 2), &shown);
        strbuf_puts(&r->text, r->text.len == 0 ? "" : shown.len > 0 && shown.p[0] == '\n' ? "," : ", ");
        strbuf_append(&r->text, shown.p, shown.len);
        strbuf_done(&shown);
    }
    catalog_release(rel);
    return st;
}

/* ---- indexes ---- */

typedef struct IndexText {
    SysRow *r;
    const CatRelation *table;
    const CatIndex *index;
    bool pretty;
} IndexText;

static Status put_key(IndexText *t, unsigned i, StrBuf *sb)
{
    return catalog_index_key_text(t->r->cx, t->table, t->index, i, t->pretty, t->r->fx->facts, sb);
}

/* "fillfactor=70" -> fillfactor='70', in parentheses behind `opening`. */
static void put_settings(const ArrayView *options, const char *opening, StrBuf *sb)
{
    for (uint32_t i = 0; i < options->n; i++) {
        StrView item;
        array_element(options, i, &item);
        Str s = strview_str(&item);
        const char *eq = memchr(s.p, '=', s.len);
        const Str name = {s.p, eq != NULL ? (size_t)(eq - s.p) : s.len};
        const Str value = eq != NULL ? (Str){eq + 1, s.len - name.len - 1} : STR_LIT("");
        strbuf_printf(sb, "%s%.*s=", i == 0 ? opening : ", ", (int)name.len, name.p);
        const size_t at = sb->len;
        catalog_quote(value, sb);
        if (!sb->failed && sb->p[at] == '"') { /* what is no plain identifier is written as a string */
            sb->len = at;
            strbuf_printf(sb, "'%.*s'", (int)value.len, value.p);
        }
    }
    strbuf_puts(sb, options->n > 0 ? ")" : "");
}

/* The operator class, unless it is the type's default one and has no options. */
static Status put_class(IndexText *t, unsigned i, StrBuf *sb)
{
    SysRow *r = t->r;
    const CatKeyColumn *c = &t->index->columns[i];
    const HeapValue key[] = {cat_oid(t->index->oid), cat_int2((int16_t)(i + 1))};
    const OpclassRow *order = opclass_default(opclass_type(c->type.oid), METHOD_BTREE);
    CatOpclass opclass, other;
    CatRow attribute;
    ArrayView options = {0};
    if (order != NULL && order->oid == c->opclass) {
        return ST_OK;
    }
    TRY(catalog_opclass(r->cx, r->view, c->opclass, &opclass));
    TRY(catalog_opclass_default(r->cx, r->view, opclass.method, c->type.oid, &other));
    TRY(cat_find_one(r->cx, r->view, pg_attribute_relid_attnum_index, key, ARRAY_LEN(key), &attribute));
    if (attribute.values != NULL) {
        sys_array_of(&attribute.values[pg_attribute_attoptions], &options);
    }
    if (other.oid == opclass.oid && options.n == 0) {
        return ST_OK;
    }
    TRY(catalog_opclass_named(r->cx, r->view, opclass.method, 0, str_from(opclass.name), &other));
    strbuf_putc(sb, ' ');
    if (other.oid == opclass.oid) {
        catalog_quote(str_from(opclass.name), sb);
    } else {
        TRY(sys_put_qualified(r, opclass.schema, str_from(opclass.name), sb));
    }
    put_settings(&options, " (", sb);
    return ST_OK;
}

static Status put_key_options(IndexText *t, unsigned i, StrBuf *sb)
{
    const CatKeyColumn *c = &t->index->columns[i];
    Oid own = c->attnum > 0 ? t->table->columns[c->attnum - 1].collation : t->index->computed->keys[i]->type.collation;
    if (c->type.collation != own && c->type.collation != 0) {
        bool found = false;
        strbuf_puts(sb, " COLLATE ");
        TRY(catalog_collation_text(t->r->cx, t->r->view, c->type.collation, sb, &found));
    }
    TRY(put_class(t, i, sb));
    strbuf_puts(sb, c->desc ? " DESC" : "");
    if (c->nulls_first != c->desc) {
        strbuf_puts(sb, c->nulls_first ? " NULLS FIRST" : " NULLS LAST");
    }
    return ST_OK;
}

static Status put_options(SysRow *r, Oid index, StrBuf *sb)
{
    CatRow row;
    ArrayView options;
    TRY(sys_find(r, pg_class_oid_index, index, &row));
    if (row.values != NULL) {
        sys_array_of(&row.values[pg_class_reloptions], &options);
        put_settings(&options, " WITH (", sb);
    }
    return ST_OK;
}

static Status put_operator(SysRow *r, const OperRow *oper, StrBuf *sb)
{
    CatRow row;
    CatObject schema = {0};
    bool visible = false;
    TRY(sys_find(r, pg_operator_oid_index, oper->oid, &row));
    const Oid schema_oid = row.values != NULL ? cat_get_oid(&row.values[pg_operator_oprnamespace]) : OID_PG_CATALOG;
    for (unsigned i = 0; i < r->view->n_path; i++) {
        visible = visible || r->view->path[i] == schema_oid;
    }
    TRY(visible ? ST_OK : catalog_object(r->cx, r->view, CAT_SCHEMA, schema_oid, &schema));
    strbuf_puts(sb, visible ? " WITH " : " WITH OPERATOR(");
    if (!visible) {
        catalog_quote(str_from(schema.name), sb);
    }
    strbuf_printf(sb, visible ? "%s" : ".%s)", oper->name);
    return ST_OK;
}

/* All from USING on; with `operators` as in an exclusion constraint. */
static Status put_method(IndexText *t, const OperRow *const *operators, StrBuf *sb)
{
    const CatIndex *x = t->index;
    strbuf_printf(sb, " USING %s (", index_method(t->r->view->catalog, x->method)->name);
    for (unsigned i = 0; i < x->n_columns; i++) {
        strbuf_puts(sb, i == 0 ? "" : i == x->n_keys ? ") INCLUDE (" : ", ");
        TRY(put_key(t, i, sb));
        TRY(i < x->n_keys ? put_key_options(t, i, sb) : ST_OK);
        TRY(i < x->n_keys && operators != NULL ? put_operator(t->r, operators[i], sb) : ST_OK);
    }
    strbuf_puts(sb, x->nulls_not_distinct ? ") NULLS NOT DISTINCT" : ")");
    TRY(put_options(t->r, x->oid, sb));
    if (x->predicate != NULL) {
        strbuf_puts(sb, operators != NULL ? " WHERE (" : " WHERE ");
        TRY(put_expression(t->r, t->table, str_from(x->predicate), t->pretty, sb));
        strbuf_puts(sb, operators != NULL ? ")" : "");
    }
    return ST_OK;
}

static Status put_index(IndexText *t, StrBuf *sb)
{
    const CatIndex *x = t->index;
    bool found;
    strbuf_printf(sb, "CREATE %sINDEX ", x->unique || x->is_temporal ? "UNIQUE " : "");
    catalog_quote(str_from(x->name), sb);
    strbuf_puts(sb, t->table->partitioning != NULL ? " ON ONLY " : " ON ");
    if (!t->pretty) {
        TRY(sys_put_qualified(t->r, t->table->schema, str_from(t->table->name), sb));
    } else {
        TRY(catalog_relation_text(t->r->cx, t->r->view, t->table->oid, sb, &found));
    }
    return put_method(t, NULL, sb);
}

/* The table of an index, held, and the index in it; NULL: there is no such index. */
static Status index_of(SysRow *r, Oid oid, CatRelation **out_table, const CatIndex **out_index)
{
    CatRelation *rel;
    *out_table = NULL;
    *out_index = NULL;
    Status st = catalog_relation(r->cx, r->view, oid, &rel);
    if (st != ST_OK) {
        return st == ST_UNDEFINED_TABLE ? ST_OK : st;
    }
    Oid table = rel->kind == 'i' ? rel->index_of : 0;
    catalog_release(rel);
    if (table == 0) {
        return ST_OK;
    }
    TRY(catalog_relation(r->cx, r->view, table, out_table));
    for (unsigned i = 0; i < (*out_table)->n_indexes; i++) {
        if ((*out_table)->indexes[i].oid == oid) {
            *out_index = &(*out_table)->indexes[i];
        }
    }
    return ST_OK;
}

/* (oid) names the table with its schema; (oid, column, pretty) only when that is needed; column 0 = the whole. */
SYS_SQL_FN(get_indexdef)
{
    CatRelation *table;
    int32_t column = r->n_args > 1 ? sys_i32(r, 1) : 0;
    IndexText t = {.r = r, .pretty = r->n_args > 2 && sys_bool(r, 2)};
    TRY(index_of(r, sys_oid(r, 0), &table, &t.index));
    t.table = table;
    Status st = ST_OK;
    if (t.index == NULL) {
        r->is_null = true;
    } else {
        st = column == 0 ? put_index(&t, &r->text) : ST_OK;
        if (column > 0 && column <= t.index->n_columns) {
            st = put_key(&t, (unsigned)column - 1, &r->text);
        }
    }
    catalog_release(table);
    return st;
}

/* ---- constraints ---- */

/* `period` is the constraint if the last column is its period, and otherwise NULL. */
static void put_columns(const CatRelation *rel, const int16_t *keys, unsigned n, const CatConstraint *period,
                        StrBuf *sb)
{
    strbuf_putc(sb, '(');
    for (unsigned i = 0; i < n; i++) {
        strbuf_puts(sb, i > 0 ? ", " : "");
        strbuf_puts(sb, i + 1 == n && period != NULL && period->type == 'f' ? "PERIOD " : "");
        (void)put_column(rel, keys[i], sb);
    }
    strbuf_puts(sb, period != NULL && period->type != 'f' ? " WITHOUT OVERLAPS" : "");
    strbuf_putc(sb, ')');
}

static const char *action(char code)
{
    switch (code) {
    case 'r': return "RESTRICT";
    case 'c': return "CASCADE";
    case 'n': return "SET NULL";
    case 'd': return "SET DEFAULT";
    default: return NULL; /* NO ACTION is not shown */
    }
}

static Status put_foreign_key(SysRow *r, const CatRelation *rel, const CatConstraint *k, const HeapValue *row,
                              StrBuf *sb)
{
    CatRelation *referenced;
    bool found;
    const char *on_update = action((char)row[pg_constraint_confupdtype].u8);
    const char *on_delete = action((char)row[pg_constraint_confdeltype].u8);
    strbuf_puts(sb, "FOREIGN KEY ");
    put_columns(rel, k->keys, k->n_keys, k->has_period ? k : NULL, sb);
    strbuf_puts(sb, " REFERENCES ");
    TRY(catalog_relation_text(r->cx, r->view, k->ref_table, sb, &found));
    TRY(catalog_relation(r->cx, r->view, k->ref_table, &referenced));
    put_columns(referenced, k->ref_keys, k->n_ref_keys, k->has_period ? k : NULL, sb);
    catalog_release(referenced);
    strbuf_puts(sb, row[pg_constraint_confmatchtype].u8 == 'f' ? " MATCH FULL" : "");
    if (on_update != NULL) {
        strbuf_printf(sb, " ON UPDATE %s", on_update);
    }
    if (on_delete != NULL) {
        strbuf_printf(sb, " ON DELETE %s", on_delete);
    }
    if (k->n_reset_keys > 0) {
        strbuf_putc(sb, ' ');
        put_columns(rel, k->reset_keys, k->n_reset_keys, NULL, sb);
    }
    return ST_OK;
}

static void put_unique(const CatRelation *rel, const CatConstraint *k, StrBuf *sb)
{
    const CatIndex *x = NULL;
    for (unsigned i = 0; i < rel->n_indexes; i++) {
        x = rel->indexes[i].oid == k->index ? &rel->indexes[i] : x;
    }
    strbuf_puts(sb, k->type == 'p' ? "PRIMARY KEY " : "UNIQUE ");
    strbuf_puts(sb, x != NULL && x->nulls_not_distinct ? "NULLS NOT DISTINCT " : "");
    put_columns(rel, k->keys, k->n_keys, k->has_period ? k : NULL, sb);
    for (unsigned i = x != NULL ? x->n_keys : 0; x != NULL && i < x->n_columns; i++) {
        strbuf_puts(sb, i == x->n_keys ? " INCLUDE (" : ", ");
        (void)put_column(rel, x->columns[i].attnum, sb);
        strbuf_puts(sb, i + 1 == x->n_columns ? ")" : "");
    }
}

static Status put_constraint(SysRow *r, const CatRelation *rel, const CatConstraint *k, const HeapValue *row,
                             StrBuf *sb)
{
    if (k->type == 'f') {
        TRY(put_foreign_key(r, rel, k, row, sb));
    } else if (k->type == 't') {
        strbuf_puts(sb, "TRIGGER");
    } else if (k->type == 'n' || (cat_is_not_null_check(k) && r->fx->facts->postgres_version >= 18)) {
        strbuf_puts(sb, "NOT NULL ");
        (void)put_column(rel, k->keys[0], sb);
        strbuf_puts(sb, k->type == 'c' && k->no_inherit ? " NO INHERIT" : "");
    } else if (k->type == 'c') {
        strbuf_puts(sb, "CHECK (");
        TRY(put_expression(r, rel, str_from(k->text), r->n_args > 1 && sys_bool(r, 1), sb));
        strbuf_puts(sb, row[pg_constraint_connoinherit].u8 ? ") NO INHERIT" : ")");
    } else if (k->type == 'x') {
        IndexText t = {r, rel, catalog_index_of(rel, k->index), r->n_args > 1 && sys_bool(r, 1)};
        strbuf_puts(sb, "EXCLUDE");
        TRY(put_method(&t, t.index->exclusion, sb));
    } else {
        put_unique(rel, k, sb);
    }
    strbuf_puts(sb, k->deferrable ? " DEFERRABLE" : "");
    strbuf_puts(sb, k->deferred ? " INITIALLY DEFERRED" : "");
    strbuf_puts(sb, k->not_enforced ? " NOT ENFORCED" : k->validated ? "" : " NOT VALID");
    return ST_OK;
}

/* Those of information_schema are shown as they stand there. */
static Status put_domain_check(SysRow *r, const HeapValue *row)
{
    Str text = cat_get_str(&row[pg_constraint_conbin]);
    Oid domain = cat_get_oid(&row[pg_constraint_contypid]);
    bool pretty = r->n_args > 1 && sys_bool(r, 1);
    if (domain >= OID_FIRST_NORMAL && (pretty || needs_binding(text))) {
        BindCatalog catalog = bind_catalog(r->view);
        BindEnv env = {.catalog = &catalog,
                       .registry = r->fx->call->registry,
                       .facts = r->fx->facts,
                       .text = text.p,
                       .text_len = text.len};
        ValueType value;
        TRY(catalog_domain_base(r->cx, r->view, domain, &value));
        TRY(bind_shown_check(r->cx, &env, &value, text, pretty, &text));
    }
    strbuf_printf(&r->text, "CHECK (%.*s)%s", (int)text.len, text.p,
                  row[pg_constraint_convalidated].u8 ? "" : " NOT VALID");
    return ST_OK;
}

static Status put_implied_not_null(SysRow *r)
{
    const char *column = NULL;
    TRY(catalog_implied_not_null(r->cx, r->view, sys_oid(r, 0), &column));
    if (column == NULL) {
        return sys_null(r);
    }
    strbuf_puts(&r->text, "NOT NULL ");
    catalog_quote(str_from(column), &r->text);
    return ST_OK;
}

SYS_SQL_FN(get_constraintdef)
{
    CatRow row;
    CatRelation *rel;
    TRY(sys_find(r, pg_constraint_oid_index, sys_oid(r, 0), &row));
    if (row.values == NULL) {
        return put_implied_not_null(r);
    }
    if (cat_get_oid(&row.values[pg_constraint_conrelid]) == 0) {
        if (row.values[pg_constraint_contype].u8 == 'n') {
            strbuf_puts(&r->text, "NOT NULL");
            return ST_OK;
        }
        return put_domain_check(r, row.values);
    }
    TRY(catalog_relation(r->cx, r->view, cat_get_oid(&row.values[pg_constraint_conrelid]), &rel));
    Status st = sys_null(r);
    for (unsigned i = 0; i < rel->n_constraints; i++) {
        if (rel->constraints[i].oid == sys_oid(r, 0)) {
            r->is_null = false;
            st = put_constraint(r, rel, &rel->constraints[i], row.values, &r->text);
        }
    }
    catalog_release(rel);
    return st;
}

/* ---- views and rules ---- */

/*
 * The texts of system views are shown as they are written; the queries of others are written with the names of today. wrap: see
 * bind_view_shown.
 */
static Status put_query(SysRow *r, const CatRelation *rel, bool pretty, int wrap, StrBuf *sb)
{
    BindCatalog catalog = bind_catalog(r->view);
    BindEnv env = {.catalog = &catalog, .registry = r->fx->call->registry, .facts = r->fx->facts};
    if (rel->view_text == NULL || (rel->kind != 'v' && rel->kind != 'm')) {
        return sys_null(r);
    }
    if (rel->oid < OID_FIRST_NORMAL && !pretty && wrap == 0) {
        strbuf_puts(sb, rel->view_text);
        return ST_OK;
    }
    return bind_view_shown(r->cx, &env, rel, pretty, wrap, sb);
}

static Status put_view(SysRow *r, Oid oid, bool pretty, int wrap)
{
    CatRelation *rel;
    Status st = catalog_relation(r->cx, r->view, oid, &rel);
    if (st != ST_OK) {
        return st == ST_UNDEFINED_TABLE ? sys_null(r) : st;
    }
    st = put_query(r, rel, pretty, wrap, &r->text);
    catalog_release(rel);
    return st;
}

SYS_SQL_FN(get_viewdef)
{
    return put_view(r, sys_oid(r, 0), r->n_args > 1 && sys_bool(r, 1), 0);
}

SYS_SQL_FN(get_viewdef_wrap)
{
    return put_view(r, sys_oid(r, 0), true, sys_i32(r, 1));
}

SYS_SQL_FN(get_viewdef_named)
{
    Oid oid;
    const NameHooks *names = r->fx->facts->names;
    if (names == NULL) {
        return sys_null(r);
    }
    TRY(names->reg_in(names->arg, r->fx, OID_REGCLASS, sys_str(r, 0), &oid));
    return put_view(r, oid, r->n_args > 1 && sys_bool(r, 1), 0);
}

static Status put_rule(SysRow *r, const CatRule *rule, const CatRelation *rel, bool pretty)
{
    static const char *const events[] = {"SELECT", "UPDATE", "INSERT", "DELETE"};
    StrBuf *sb = &r->text;
    bool found;
    strbuf_puts(sb, "CREATE RULE ");
    catalog_quote(str_from(rule->name), sb);
    strbuf_printf(sb, " AS\n    ON %s TO ", events[rule->event - RULE_SELECT]);
    TRY(pretty ? catalog_relation_text(r->cx, r->view, rel->oid, sb, &found)
               : sys_put_qualified(r, rel->schema, str_from(rel->name), sb));
    if (rule->event == RULE_SELECT) {
        strbuf_puts(sb, " DO INSTEAD ");
        return put_query(r, rel, pretty, 0, sb);
    }
    const BindCatalog catalog = bind_catalog(r->view);
    const BindEnv env = {.catalog = &catalog, .registry = r->fx->call->registry, .facts = r->fx->facts};
    return bind_rule_shown(r->cx, &env, rel->oid, rule, pretty, sb);
}

SYS_SQL_FN(get_ruledef)
{
    CatRow row;
    CatRule rule;
    CatRelation *rel;
    TRY(sys_find(r, pg_rewrite_oid_index, sys_oid(r, 0), &row));
    if (row.values == NULL) {
        return sys_null(r);
    }
    TRY(rule_of_row(r->cx, r->cx->arena, row.values, &rule));
    TRY(catalog_relation(r->cx, r->view, cat_get_oid(&row.values[pg_rewrite_ev_class]), &rel));
    const Status st = put_rule(r, &rule, rel, r->n_args > 1 && sys_bool(r, 1));
    catalog_release(rel);
    return st;
}

/* A name as a token of PostgreSQL's node trees. */
static void put_tree_token(const char *name, StrBuf *sb)
{
    strbuf_puts(sb, strchr("<\"0123456789", name[0]) != NULL ? "\\" : "");
    for (const char *c = name; *c != '\0'; c++) {
        strbuf_puts(sb, strchr(" \n\t(){}\\", *c) != NULL ? "\\" : "");
        strbuf_putc(sb, *c);
    }
}

static Status put_target_list(SysRow *r, const CatRelation *view)
{
    BindCatalog catalog = bind_catalog(r->view);
    const BindEnv env = {.catalog = &catalog, .registry = r->fx->call->registry, .facts = r->fx->facts};
    LogicalColumns origins;
    TRY(bind_view_origins(r->cx, &env, view, &origins));
    for (uint32_t i = 0; i < origins.n; i++) {
        strbuf_printf(&r->text, "%s{TARGETENTRY :expr <> :resno %u :resname ", i == 0 ? "(" : " ", i + 1);
        put_tree_token(view->columns[i].name, &r->text);
        strbuf_printf(&r->text, " :ressortgroupref 0 :resorigtbl %u :resorigcol %d :resjunk false}", origins.v[i].table,
                      origins.v[i].table != 0 ? origins.v[i].attribute : 0);
    }
    strbuf_puts(&r->text, origins.n > 0 ? ")" : "<>");
    return ST_OK;
}

/* What pg_rewrite.ev_action shows: of PostgreSQL's tree, the part that tells where the columns of a view come from. */
SYS_FN(rule_tree)
{
    CatRelation *rel = NULL;
    const bool of_view = *(const char *)r->args[1] == RULE_SELECT && sys_oid(r, 0) >= OID_FIRST_NORMAL;
    Status st = of_view ? catalog_relation(r->cx, r->view, sys_oid(r, 0), &rel) : ST_OK;
    st = st == ST_UNDEFINED_TABLE ? ST_OK : st;
    strbuf_puts(&r->text, "({QUERY :targetList ");
    if (st == ST_OK && rel != NULL && rel->view_text != NULL) {
        st = put_target_list(r, rel);
    } else {
        strbuf_puts(&r->text, "<>");
    }
    strbuf_puts(&r->text, " :onConflict <>})");
    catalog_release(rel);
    return st;
}

/* ---- sequences of columns ---- */

static Status find_owned(SysRow *r, Oid table, int32_t attnum, Oid *out_sequence)
{
    Oid classes = cat_table_defs[CAT_pg_class].oid;
    HeapValue keys[3] = {cat_oid(classes), cat_oid(table), cat_int4(attnum)};
    CatRowSet set;
    *out_sequence = 0;
    TRY(cat_find(r->cx, r->view, pg_depend_reference_index, keys, 3, &set));
    for (uint32_t i = 0; i < set.n && *out_sequence == 0; i++) {
        const HeapValue *v = set.rows[i].values;
        CatRow row;
        if (cat_get_oid(&v[pg_depend_classid]) != classes || v[pg_depend_objsubid].u32 != 0 ||
            (v[pg_depend_deptype].u8 != 'a' && v[pg_depend_deptype].u8 != 'i')) {
            continue;
        }
        Oid oid = cat_get_oid(&v[pg_depend_objid]);
        TRY(sys_find(r, pg_class_oid_index, oid, &row));
        *out_sequence = row.values != NULL && row.values[pg_class_relkind].u8 == 'S' ? oid : 0;
    }
    return ST_OK;
}

SYS_FN(get_serial_sequence)
{
    const NameHooks *names = r->fx->facts->names;
    Str column = sys_str(r, 1);
    Oid oid, sequence;
    int32_t attnum = 0;
    CatRelation *rel;
    if (names == NULL) {
        return sys_null(r);
    }
    TRY(names->reg_in(names->arg, r->fx, OID_REGCLASS, sys_str(r, 0), &oid));
    TRY(catalog_relation(r->cx, r->view, oid, &rel));
    for (unsigned i = 0; i < rel->n_columns; i++) {
        if (!rel->columns[i].dropped && str_eq(str_from(rel->columns[i].name), column)) {
            attnum = rel->columns[i].attnum;
        }
    }
    Status st = attnum != 0
                    ? ST_OK
                    : err_set(r->cx->err, ST_UNDEFINED_COLUMN, "column \"%.*s\" of relation \"%s\" does not exist",
                              (int)column.len, column.p, rel->name);
    catalog_release(rel);
    TRY(st);
    TRY(find_owned(r, oid, attnum, &sequence));
    if (sequence == 0) {
        return sys_null(r);
    }
    TRY(catalog_relation(r->cx, r->view, sequence, &rel));
    st = sys_put_qualified(r, rel->schema, str_from(rel->name), &r->text);
    catalog_release(rel);
    return st;
}

/* ---- what a relation allows ---- */

SYS_FN(is_publishable)
{
    CatRelation *rel;
    Status st = catalog_relation(r->cx, r->view, sys_oid(r, 0), &rel);
    if (st == ST_OK) {
        r->value.b = cat_is_publishable(rel);
        catalog_release(rel);
    }
    return st == ST_UNDEFINED_TABLE ? sys_null(r) : st;
}

static Status updatable(SysRow *r, int16_t attribute, uint32_t *out_events)
{
    CatRelation *rel;
    BindCatalog catalog = bind_catalog(r->view);
    BindEnv env = {.catalog = &catalog, .registry = r->fx->call->registry, .facts = r->fx->facts};
    *out_events = 0;
    Status st = catalog_relation(r->cx, r->view, sys_oid(r, 0), &rel);
    if (st != ST_OK) {
        return st == ST_UNDEFINED_TABLE ? ST_OK : st;
    }
    st = bind_updatable_events(r->cx, &env, rel, attribute, *(const uint8_t *)r->args[r->n_args - 1] != 0, out_events);
    catalog_release(rel);
    return st;
}

SYS_FN(relation_updatable)
{
    uint32_t events;
    TRY(updatable(r, 0, &events));
    r->value.i32 = (int32_t)events;
    return ST_OK;
}

/* Whether it can be updated and its rows deleted, as PostgreSQL asks. */
SYS_FN(column_updatable)
{
    const uint32_t both = BIND_EVENT_UPDATE | BIND_EVENT_DELETE;
    uint32_t events = 0;
    int16_t attribute = *(const int16_t *)r->args[1];
    TRY(attribute > 0 ? updatable(r, attribute, &events) : ST_OK);
    r->value.b = (events & both) == both;
    return ST_OK;
}

/* The filters of bind/range/version_shape.c call it for a row that they hide from pg_dump. */
SYS_FN(omit_from_dump)
{
    const Str what = sys_str(r, 0);
    const char *message =
        arena_printf(r->cx->arena, "a dump leaves out %.*s unless postgres_version is 18", (int)what.len, what.p);
    if (message == NULL) {
        return ctx_nomem(r->cx, what.len);
    }
    r->session->warn(r->session->arg, message);
    r->value.b = false;
    return ST_OK;
}

static const KernelDef kernels[] = {
    SYS("rustdb_omit_from_dump", omit_from_dump),
    SYS("pg_get_expr", get_expr, FN_READS_CATALOG | FN_ANY_ROLE),
    SYS("pg_get_expr_ext", get_expr, FN_READS_CATALOG | FN_ANY_ROLE),
    SYS("pg_get_indexdef", get_indexdef, FN_READS_CATALOG | FN_ANY_ROLE),
    SYS("pg_get_indexdef_ext", get_indexdef, FN_READS_CATALOG | FN_ANY_ROLE),
    SYS("pg_get_constraintdef", get_constraintdef, FN_READS_CATALOG | FN_ANY_ROLE),
    SYS("pg_get_constraintdef_ext", get_constraintdef, FN_READS_CATALOG | FN_ANY_ROLE),
    SYS("pg_get_viewdef", get_viewdef, FN_READS_CATALOG | FN_ANY_ROLE),
    SYS("pg_get_viewdef_ext", get_viewdef, FN_READS_CATALOG | FN_ANY_ROLE),
    SYS("pg_get_viewdef_wrap", get_viewdef_wrap, FN_READS_CATALOG | FN_ANY_ROLE),
    SYS("pg_get_viewdef_name", get_viewdef_named, FN_READS_CATALOG | FN_ANY_ROLE),
    SYS("pg_get_viewdef_name_ext", get_viewdef_named, FN_READS_CATALOG | FN_ANY_ROLE),
    SYS("pg_get_ruledef", get_ruledef, FN_READS_CATALOG),
    SYS("pg_get_ruledef_ext", get_ruledef, FN_READS_CATALOG),
    SYS("rustdb_rule_tree", rule_tree, FN_READS_CATALOG | FN_ASKS_PRIVILEGES),
    SYS("pg_get_serial_sequence", get_serial_sequence, FN_READS_CATALOG | FN_ANY_ROLE),
    SYS("pg_relation_is_publishable", is_publishable, FN_READS_CATALOG),
    SYS("pg_relation_is_updatable", relation_updatable, FN_READS_CATALOG),
    SYS("pg_column_is_updatable", column_updatable, FN_READS_CATALOG | FN_ANY_ROLE),
};
const SysList sys_definition_list = {.kernels = kernels, .n_kernels = ARRAY_LEN(kernels)};
