/*
 * catalog/upgrade/earlier_keys.c: see earlier_keys.h.
 */
#include "catalog/upgrade/earlier_keys.h"

#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/upgrade/features.h"
#include "types/earlier_results.h"
#include "types/user_fn.h"

/* ---- the bodies of routines ---- */

typedef struct Search {
    Ctx *cx;
    CatView *v;
    const Registry *registry;
    VEC(Oid) routines; /* that may be reached */
    U64Map listed;     /* the same */
    bool may_be_corrected;
} Search;

static bool takes_regex(uint32_t properties)
{
    return (properties & FN_COLLATES_MASK) == FN_COLLATES_REGEX;
}

static bool is_own_collation(Oid collation)
{
    return collation != 0 && collation != COLLATION_DEFAULT;
}

static Status reach(Search *s, Oid routine)
{
    uint64_t unused = 0;
    if (routine < OID_FIRST_NORMAL) {
        const FnRow *fn = fn_by_oid(routine);
        s->may_be_corrected |= fn != NULL && takes_regex(fn_properties(s->registry, fn));
        return ST_OK;
    }
    const bool is_listed = u64map_get(&s->listed, routine, &unused) ||
                           (u64map_put(&s->listed, routine, 0) && VEC_PUSH(&s->routines, routine));
    return is_listed ? ST_OK : ctx_nomem(s->cx, sizeof routine);
}

static Status judge_name(Search *s, Str name)
{
    const HeapValue key = cat_str(name);
    const ArenaMark mark = arena_mark(s->cx->arena);
    CatRowSet set;
    s->may_be_corrected |=
        str_eq(name, STR_LIT("collate")) || str_eq(name, STR_LIT("execute")) || str_eq(name, STR_LIT("similar"));
    TRY(cat_find(s->cx, s->v, pg_proc_proname_args_nsp_index, &key, 1, &set));
    for (uint32_t i = 0; i < set.n; i++) {
        TRY(reach(s, cat_get_oid(&set.rows[i].values[pg_proc_oid])));
    }
    TRY(cat_find(s->cx, s->v, pg_operator_oprname_l_r_n_index, &key, 1, &set));
    for (uint32_t i = 0; i < set.n; i++) {
        TRY(reach(s, cat_get_oid(&set.rows[i].values[pg_operator_oprcode])));
    }
    /* A user's type or table may bring collations, casts and views. */
    TRY(cat_find(s->cx, s->v, pg_type_typname_nsp_index, &key, 1, &set));
    for (uint32_t i = 0; i < set.n; i++) {
        s->may_be_corrected |= cat_get_oid(&set.rows[i].values[pg_type_oid]) >= OID_FIRST_NORMAL ||
                               is_own_collation(cat_get_oid(&set.rows[i].values[pg_type_typcollation]));
    }
    arena_rewind(s->cx->arena, mark);
    return ST_OK;
}

typedef enum Letter { OTHER, OF_WORD, OF_OPERATOR } Letter;

static char folded(char c)
{
    return (char)(c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c);
}

static Letter letter_of(char c)
{
    if (ascii_digit(c) || (folded(c) >= 'a' && folded(c) <= 'z') || c == '_' || (uint8_t)c > INT8_MAX) {
        return OF_WORD;
    }
    return strchr("+-*/<>=~!@#%^&|`?", c) != NULL ? OF_OPERATOR : OTHER;
}

/* Literals and comments count too, so each double quote may begin a name. */
static Status judge_text(Search *s, Str text)
{
    for (size_t at = 0; at < text.len && !s->may_be_corrected;) {
        char name[CAT_NAME_MAX];
        size_t len = 0;
        const Letter kind = letter_of(text.p[at]);
        if (kind == OTHER && text.p[at++] == '"') {
            for (; len < sizeof name && at + len < text.len && text.p[at + len] != '"'; len++) {
                name[len] = text.p[at + len];
            }
        }
        for (; kind != OTHER && at < text.len && letter_of(text.p[at]) == kind; at++) {
            if (len < sizeof name) {
                name[len++] = folded(text.p[at]);
            }
        }
        if (len > 0) {
            TRY(judge_name(s, (Str){name, len}));
        }
    }
    return ST_OK;
}

/* A stored body names the objects of users by OID, and depends on them. */
static Status judge_dependencies(Search *s, Oid routine)
{
    const HeapValue key[] = {cat_oid(cat_table_defs[CAT_pg_proc].oid), cat_oid(routine)};
    CatRowSet set;
    TRY(cat_find(s->cx, s->v, pg_depend_depender_index, key, ARRAY_LEN(key), &set));
    for (uint32_t i = 0; i < set.n; i++) {
        const Oid class_id = cat_get_oid(&set.rows[i].values[pg_depend_refclassid]);
        if (class_id == cat_table_defs[CAT_pg_proc].oid) {
            TRY(reach(s, cat_get_oid(&set.rows[i].values[pg_depend_refobjid])));
        }
        s->may_be_corrected |= class_id == cat_table_defs[CAT_pg_operator].oid ||
                               class_id == cat_table_defs[CAT_pg_type].oid ||
                               class_id == cat_table_defs[CAT_pg_class].oid;
    }
    return ST_OK;
}

static Status judge_routine(Search *s, Oid routine)
{
    static const unsigned texts[] = {pg_proc_prosrc, pg_proc_prosqlbody, pg_proc_proargdefaults};
    const HeapValue key = cat_oid(routine);
    CatRow row;
    TRY(cat_find_one(s->cx, s->v, pg_proc_oid_index, &key, 1, &row));
    if (row.values == NULL) {
        return ST_OK;
    }
    const Oid language = cat_get_oid(&row.values[pg_proc_prolang]);
    if ((language == OID_LANGUAGE_INTERNAL || language == OID_LANGUAGE_C) && row.values[pg_proc_prokind].u8 != 'a') {
        const Str kernel = cat_get_str(&row.values[pg_proc_prosrc]);
        s->may_be_corrected |= memmem(kernel.p, kernel.len, "regex", strlen("regex")) != NULL;
        return ST_OK;
    }
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        if (row.values[texts[i]].state == HEAP_PRESENT) {
            TRY(judge_text(s, cat_get_str(&row.values[texts[i]])));
        }
    }
    return judge_dependencies(s, routine);
}

static Status routine_may_be_corrected(Ctx *cx, CatView *v, const Registry *registry, Oid routine, bool *io_may)
{
    Search s = {.cx = cx,
                .v = v,
                .registry = registry,
                .routines = {.budget = cx->budget},
                .may_be_corrected = *io_may || registry == NULL};
    u64map_init(&s.listed, cx->budget);
    Status st = reach(&s, routine);
    for (size_t i = 0; st == ST_OK && !s.may_be_corrected && i < s.routines.n; i++) {
        st = judge_routine(&s, s.routines.v[i]);
    }
    *io_may = s.may_be_corrected;
    u64map_done(&s.listed);
    VEC_DONE(&s.routines);
    return st;
}

/* ---- calls ---- */

/* p is NULL unless it is a constant. */
static Str constant_text(const Expr *e)
{
    return expr_is_const(e) && !expr_is_null_const(e) ? strview_str(&e->u.value->str) : (Str){0};
}

/* Behind the pattern, a text is the replacement or holds flags, most of which change the syntax. */
static bool keeps_result(Ctx *cx, const Expr *call)
{
    const Str pattern = call->kind == EXPR_CALL || call->kind == EXPR_SET ? constant_text(call->args[1]) : (Str){0};
    bool keeps = pattern.p != NULL && regex_keeps_matches(pattern) &&
                 (call->type.oid == OID_BOOL || regex_keeps_groups(cx->budget, pattern));
    for (uint32_t i = 2; keeps && i < call->nargs; i++) {
        const bool is_replacement = i == 2 && call->kind == EXPR_CALL && call->type.oid == OID_TEXT;
        keeps =
            call->args[i]->type.oid != OID_TEXT || is_replacement || str_eq(constant_text(call->args[i]), STR_LIT("g"));
    }
    return keeps;
}

static const FnRow *function_of(const Expr *e)
{
    switch (e->kind) {
    case EXPR_CALL:
    case EXPR_SET:
    case EXPR_DISTINCT:
    case EXPR_NULLIF:
    case EXPR_ANY_ALL: return e->u.call->call.fn;
    default: return NULL;
    }
}

bool builtin_may_be_corrected(Ctx *cx, const Expr *node)
{
    const FnRow *fn = function_of(node);
    return fn != NULL && takes_regex(expr_properties(node)) && !keeps_result(cx, node);
}

Status call_may_be_corrected(Ctx *cx, CatView *v, const Expr *node, bool *io_may)
{
    const FnRow *fn = function_of(node);
    const UserFn *u = user_fn(fn);
    if (u == NULL || (fn->oid < OID_FIRST_NORMAL && u->quantified == NULL)) {
        *io_may |= builtin_may_be_corrected(cx, node);
        return ST_OK;
    }
    for (uint32_t i = 0; i < node->nargs && (user_fn_has_body(u) || u->quantified != NULL); i++) {
        *io_may |= is_own_collation(node->args[i]->type.collation) || node->args[i]->type.oid == OID_RECORD;
    }
    return routine_may_be_corrected(cx, v, node->u.call->call.registry,
                                    u->quantified != NULL ? u->quantified->oid : fn->oid, io_may);
}

/* ---- what is recorded ---- */

typedef struct Listing {
    CatView *v;
    UncorrectedKeysVec *found;
} Listing;

static Status list_if_uncorrected(Ctx *cx, const Listing *l, const HeapValue *table, const HeapValue *relation)
{
    const UncorrectedKeys keys = {cat_get_oid(table), cat_get_oid(relation)};
    StorageRow storage;
    const Status st = storage_find(cx, l->v, l->v->database, keys.relation, &storage);
    if (st != ST_OK) {
        return st == ST_NOT_FOUND ? ST_OK : st;
    }
    return storage.is_corrected || VEC_PUSH(l->found, keys) ? ST_OK : ctx_nomem(cx, sizeof keys);
}

static Status list_index(void *listing, Ctx *cx, const CatRow *row)
{
    const HeapValue *r = row->values;
    if (r[pg_index_indexprs].state == HEAP_NULL && r[pg_index_indpred].state == HEAP_NULL) {
        return ST_OK;
    }
    return list_if_uncorrected(cx, listing, &r[pg_index_indrelid], &r[pg_index_indexrelid]);
}

static Status list_partition_key(void *listing, Ctx *cx, const CatRow *row)
{
    const HeapValue *table = &row->values[pg_partitioned_table_partrelid];
    if (row->values[pg_partitioned_table_partexprs].state == HEAP_NULL) {
        return ST_OK;
    }
    return list_if_uncorrected(cx, listing, table, table);
}

Status catalog_find_uncorrected_keys(Ctx *cx, CatView *v, UncorrectedKeysVec *io_found)
{
    Listing listing = {v, io_found};
    TRY(cat_scan(cx, v, CAT_pg_index, list_index, &listing));
    return cat_scan(cx, v, CAT_pg_partitioned_table, list_partition_key, &listing);
}

Status catalog_note_corrected_keys(Ctx *cx, CatView *v, UncorrectedKeys keys)
{
    ASSERT(feature_is_active(v->catalog, FEATURE_CORRECTED_KEYS));
    TRY(cat_changed_relation(cx, v, keys.table));
    return storage_set_corrected(cx, v, v->database, keys.relation, true);
}
