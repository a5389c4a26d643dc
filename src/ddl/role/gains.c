/*
 * ddl/role/gains.c: see gains.h.
 */
#include "ddl/role/gains.h"

#include <ctype.h>
#include <stdlib.h>

#include "bind/routine/caller_rights.h"
#include "catalog/extension/members.h"
#include "catalog/objects/routine.h"
#include "catalog/rights/authorship.h"
#include "catalog/rights/policy.h"
#include "ddl/routine/routine_ddl.h"

/* The rows that hold the code of a relation or type. Each depends on that object. */
static const struct Part {
    Oid class_id;
    CatIndexNo by_oid;
    uint8_t texts[2];   /* columns; 0 = none */
    uint32_t copied_by; /* AST_LIKE_... */
} PARTS[] = {
    {CLASS_DEFAULT, pg_attrdef_oid_index, {pg_attrdef_adbin}, AST_LIKE_DEFAULTS | AST_LIKE_GENERATED},
    {CLASS_CONSTRAINT, pg_constraint_oid_index, {pg_constraint_conbin}, AST_LIKE_CONSTRAINTS},
    {CLASS_RELATION, pg_index_indexrelid_index, {pg_index_indexprs, pg_index_indpred}, AST_LIKE_INDEXES},
    {CLASS_STATISTICS, pg_statistic_ext_oid_index, {pg_statistic_ext_stxexprs}, AST_LIKE_STATISTICS},
    {CLASS_TRIGGER, pg_trigger_oid_index, {pg_trigger_tgqual}, 0},
    {CLASS_POLICY, pg_policy_oid_index, {pg_policy_polqual, pg_policy_polwithcheck}, 0},
    {CLASS_REWRITE, pg_rewrite_oid_index, {pg_rewrite_ev_qual, pg_rewrite_ev_action}, 0},
};

typedef struct Search {
    Ddl *d;
    const Gainer *who;
    CatAddress object;
    AclMode wanted; /* of the tables that the code names; 0 = nothing */
    bool gains;
} Search;

static Status find_row(const Search *s, CatIndexNo by_oid, Oid oid, CatRow *out_row)
{
    const HeapValue key = cat_oid(oid);
    return cat_find_one(s->d->cx, s->d->v, by_oid, &key, 1, out_row);
}

/* ---- what the code names ---- */

static Status visit_relation(Search *s, Oid oid)
{
    Ddl *d = s->d;
    const CatRelation *rel = NULL;
    const Oid role = d->v->role, author = s->who->author;
    bool has_policies = false, is_guarded = false;
    CatRow row;
    TRY(find_row(s, pg_class_oid_index, oid, &row));
    if (row.values == NULL || oid == s->object.oid) {
        return ST_OK;
    }
    TRY(ddl_again(d, oid, &rel));
    /* An extension that guards its tables acts on their rows in the name of the writer. */
    TRY(catalog_is_guarded(d->cx, d->v, (CatAddress){CLASS_RELATION, oid, 0}, &is_guarded));
    s->gains |= is_guarded;
    /* A view runs its functions for the caller, which may be this code. */
    s->gains |= rel->kind == 'v' && rel->owner != author && (oid < OID_FIRST_NORMAL || s->wanted != 0);
    const AclMode wanted = rel->kind == 'S' ? ACL_USAGE : oid < OID_FIRST_NORMAL ? s->wanted | ACL_SELECT : s->wanted;
    if (wanted == 0 || rel->kind == 'i' || rel->kind == 'c') {
        return ST_OK;
    }
    TRY(catalog_row_security(d->cx, d->v, rel, author, &has_policies));
    d->v->role = author;
    const Status st = catalog_may_use(d->cx, d->v, rel, wanted);
    d->v->role = role;
    s->gains |= has_policies || st == ST_INSUFFICIENT_PRIVILEGE;
    if (st != ST_INSUFFICIENT_PRIVILEGE) {
        return st;
    }
    err_clear(d->cx->err);
    return ST_OK;
}

static Status visit_function(Search *s, Oid oid)
{
    const UserFn *u = NULL;
    const FnRow *fn = fn_by_oid(oid);
    CatRow row = {0};
    TRY(fn == NULL ? find_row(s, pg_proc_oid_index, oid, &row) : ST_OK);
    TRY(row.values != NULL ? catalog_routine_of_row(s->d->cx, s->d->v, row.values, &u) : ST_OK);
    if (u != NULL && (user_fn_has_body(u) || u->row.kind == 'a')) {
        s->gains |= u->owner != s->who->author;
    } else if (u != NULL || fn != NULL) {
        s->gains |= fn_uses_caller_rights(s->d->bind.registry, u != NULL ? &u->row : fn);
    }
    return ST_OK;
}

static Status visit_function_of(Search *s, CatIndexNo by_oid, Oid oid, unsigned column)
{
    CatRow row;
    TRY(find_row(s, by_oid, oid, &row));
    return row.values != NULL ? visit_function(s, cat_get_oid(&row.values[column])) : ST_OK;
}

static Status visit_dependencies(Search *s, CatAddress of, bool with_relations)
{
    CatDependency *on = NULL;
    uint32_t n = 0;
    TRY(catalog_dependencies(s->d->cx, s->d->v, of, &on, &n));
    for (uint32_t i = 0; i < n && !s->gains; i++) {
        const Oid oid = on[i].object.oid;
        switch (on[i].object.class_id) {
        case CLASS_FUNCTION: TRY(visit_function(s, oid)); break;
        case CLASS_OPERATOR: TRY(visit_function_of(s, pg_operator_oid_index, oid, pg_operator_oprcode)); break;
        case CLASS_RELATION: TRY(with_relations && on[i].type == 'n' ? visit_relation(s, oid) : ST_OK); break;
        default: break;
        }
    }
    return ST_OK;
}

/* ---- texts, since nothing depends on built-in objects ---- */

static const char WORD_BYTES[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_";

/* nextval('s'::regclass) depends on its sequence, and current_setting('a.b'::text) reads an application's own setting. */
static bool is_plain_call(Str name, const char *rest)
{
    const bool draws = str_eq(name, STR_LIT("nextval"));
    const char *type = draws ? "::regclass" : "::text";
    if (strncmp(rest, "('", 2) != 0 || !(draws || str_eq(name, STR_LIT("current_setting")))) {
        return false;
    }
    const char *end = strchr(rest + 2, '\'');
    if (end == NULL || (!draws && memchr(rest, '.', (size_t)(end - rest)) == NULL)) {
        return false;
    }
    end += 1 + (strncmp(end + 1, type, strlen(type)) == 0 ? strlen(type) : 0);
    return *end == ')' || *end == ',';
}

static void visit_word(Search *s, Str word)
{
    const char *rest = word.p + word.len;
    uint32_t first = 0;
    const uint32_t n = is_plain_call(word, rest + (*rest == '"')) ? 0 : fn_by_name(word, &first);
    for (uint32_t i = 0; i < n; i++) {
        s->gains |= fn_uses_caller_rights(s->d->bind.registry, &fn_rows[fn_name_index[first + i]]);
    }
}

/* A stored query names an object "#"."OID" or "#n"."OID" (bind/stored/query_text.h). */
static Status visit_text(Search *s, Str stored)
{
    char *text = arena_strndup(s->d->cx->arena, stored.p, stored.len);
    if (text == NULL) {
        return ctx_nomem(s->d->cx, stored.len);
    }
    for (size_t i = 0; i < stored.len; i++) {
        text[i] = (char)tolower((unsigned char)text[i]);
    }
    for (const char *p = text; *p != '\0' && !s->gains;) {
        const size_t len = strspn(p, WORD_BYTES);
        if (isdigit((unsigned char)*p) && p - text >= 3 && strncmp(p - 3, "\".\"", 3) == 0) {
            const Oid oid = (Oid)strtoul(p, NULL, 10);
            TRY(visit_relation(s, oid));
            TRY(visit_function(s, oid));
        } else if (len > 0) {
            visit_word(s, (Str){p, len});
        }
        p += len > 0 ? len : 1;
    }
    return ST_OK;
}

/* ---- objects ---- */

static Status visit_part(Search *s, CatAddress address)
{
    const struct Part *part = PARTS;
    bool has_text = false;
    CatRow row = {0};
    while (part < PARTS + ARRAY_LEN(PARTS) && part->class_id != address.class_id) {
        part++;
    }
    if (part == PARTS + ARRAY_LEN(PARTS) || (s->who->parts != PARTS_ALL && (s->who->parts & part->copied_by) == 0)) {
        return ST_OK;
    }
    TRY(find_row(s, part->by_oid, address.oid, &row));
    if (row.values == NULL) {
        return ST_OK;
    }
    const bool is_rule = part->class_id == CLASS_REWRITE;
    const bool is_query = is_rule && row.values[pg_rewrite_ev_type].u8 == '1';
    s->wanted = is_query && s->who->is_named ? 0 : ACL_SELECT;
    s->wanted |= is_rule && !is_query ? ACL_INSERT | ACL_UPDATE | ACL_DELETE : 0;
    for (size_t i = 0; i < ARRAY_LEN(part->texts) && part->texts[i] != 0; i++) {
        const HeapValue *text = &row.values[part->texts[i]];
        has_text |= text->state == HEAP_PRESENT;
        TRY(text->state == HEAP_PRESENT ? visit_text(s, cat_get_str(text)) : ST_OK);
    }
    return visit_dependencies(s, address, has_text);
}

static Status visit_parts(Search *s, CatAddress of)
{
    CatDependency *parts = NULL;
    uint32_t n = 0;
    TRY(catalog_dependents(s->d->cx, s->d->v, of, &parts, &n));
    for (uint32_t i = 0; i < n && !s->gains; i++) {
        if (parts[i].object.class_id == CLASS_CAST) {
            TRY(visit_function_of(s, pg_cast_oid_index, parts[i].object.oid, pg_cast_castfunc));
        } else if (parts[i].type != 'n') {
            TRY(visit_part(s, parts[i].object));
        }
    }
    return ST_OK;
}

static Status visit_type(Search *s, Oid oid)
{
    const CatAddress type = {CLASS_TYPE, oid, 0};
    CatRow row;
    TRY(find_row(s, pg_type_oid_index, oid, &row));
    if (row.values == NULL) {
        return ST_OK;
    }
    const HeapValue *fallback = &row.values[pg_type_typdefaultbin];
    TRY(fallback->state == HEAP_PRESENT ? visit_text(s, cat_get_str(fallback)) : ST_OK);
    TRY(visit_dependencies(s, type, true));
    TRY(visit_parts(s, type));
    return visit_type(s, cat_get_oid(&row.values[pg_type_typarray]));
}

static Status visit_holder(Search *s)
{
    const CatRelation *rel = NULL;
    TRY(ddl_again(s->d, s->object.oid, &rel));
    TRY(visit_parts(s, s->object));
    for (uint16_t i = 0; i < rel->n_indexes; i++) { /* that of a constraint depends on the constraint */
        TRY(visit_part(s, (CatAddress){CLASS_RELATION, rel->indexes[i].oid, 0}));
    }
    for (uint16_t i = 0; i < rel->n_constraints; i++) { /* one that names no column does not depend on its table */
        TRY(visit_part(s, (CatAddress){CLASS_CONSTRAINT, rel->constraints[i].oid, 0}));
    }
    if (s->who->parts != PARTS_ALL) {
        return ST_OK;
    }
    TRY(visit_dependencies(s, s->object, false)); /* of the partition key */
    return visit_type(s, rel->row_type);
}

Status code_gains(Ddl *d, CatAddress object, const Gainer *who, bool *out_gains)
{
    Search s = {.d = d, .who = who, .object = object, .gains = object.class_id == CLASS_FUNCTION};
    switch (object.class_id) {
    case CLASS_RELATION: TRY(visit_holder(&s)); break;
    case CLASS_TYPE: TRY(visit_type(&s, object.oid)); break;
    case CLASS_OPERATOR: TRY(visit_function_of(&s, pg_operator_oid_index, object.oid, pg_operator_oprcode)); break;
    default: break;
    }
    *out_gains = s.gains;
    return ST_OK;
}
