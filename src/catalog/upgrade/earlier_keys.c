/*
 * catalog/upgrade/earlier_keys.c: see earlier_keys.h.
 */
#include "catalog/upgrade/earlier_keys.h"

#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/objects/nested_collation.h"
#include "catalog/upgrade/features.h"
#include "types/array/array.h"
#include "types/earlier_results.h"
#include "types/user_fn.h"

const Collator earlier_nested_order = {.deterministic = true};

bool index_has_earlier_keys(const CatIndex *x)
{
    bool has = x->computed != NULL && (expr_program_is_earlier(x->computed->key_program) ||
                                       expr_program_is_earlier(x->computed->predicate_program));
    for (unsigned k = 0; k < x->n_keys; k++) {
        has |= x->columns[k].type.collator == &earlier_nested_order;
    }
    return has;
}

bool index_may_have_earlier_keys(const CatIndex *x)
{
    bool may = x->computed != NULL;
    for (unsigned k = 0; k < x->n_keys; k++) {
        may |= type_nests_texts(x->columns[k].type.oid);
    }
    return may;
}

/* ---- the bodies of routines ---- */

typedef struct Search {
    Ctx *cx;
    CatView *v;
    const Registry *registry;
    Results stored;
    VEC(Oid) routines; /* that may be reached */
    U64Map listed;     /* the same */
    bool may_be_corrected;
} Search;

static bool takes_regex(uint32_t properties)
{
    return (properties & FN_COLLATES_MASK) == FN_COLLATES_REGEX;
}

static bool is_among(Str name, const char *const *names, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (str_eq(name, str_from(names[i]))) {
            return true;
        }
    }
    return false;
}

/* Does this built-in function order records, jsonb values or arrays of them? */
static bool orders_nested(const FnRow *fn)
{
    static const char *const names[] = {
        "jsonb_lt",   "jsonb_le",     "jsonb_gt",      "jsonb_ge",   "jsonb_cmp",    "record_lt", "record_le",
        "record_gt",  "record_ge",    "btrecordcmp",   "array_lt",   "array_le",     "array_gt",  "array_ge",
        "btarraycmp", "array_larger", "array_smaller", "array_sort", "width_bucket", "min",       "max"};
    return is_among(str_from(fn->name), names, ARRAY_LEN(names));
}

/* Is this word or operator of a routine's body a part of syntax that orders values? */
static bool is_ordering_word(Str name)
{
    static const char *const words[] = {"order", "between", "greatest", "least", "distinct", "group", "union"};
    return is_among(name, words, ARRAY_LEN(words)) || (strchr("<>", name.p[0]) != NULL && !str_eq(name, STR_LIT("<>")));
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
        s->may_be_corrected |=
            fn != NULL && ((s->stored == RESULTS_BEFORE_6 && takes_regex(fn_properties(s->registry, fn))) ||
                           (catalog_locale_order(s->v) != NULL && orders_nested(fn)));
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
    s->may_be_corrected |= str_eq(name, STR_LIT("collate")) || str_eq(name, STR_LIT("execute")) ||
                           (s->stored == RESULTS_BEFORE_6 && str_eq(name, STR_LIT("similar"))) ||
                           (catalog_locale_order(s->v) != NULL && is_ordering_word(name));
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
        s->may_be_corrected |=
            s->stored == RESULTS_BEFORE_6 && memmem(kernel.p, kernel.len, "regex", strlen("regex")) != NULL;
        return ST_OK;
    }
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        if (row.values[texts[i]].state == HEAP_PRESENT) {
            TRY(judge_text(s, cat_get_str(&row.values[texts[i]])));
        }
    }
    return judge_dependencies(s, routine);
}

static Status routine_may_be_corrected(Ctx *cx, CatView *v, const Registry *registry, Results stored, Oid routine,
                                       bool *io_may)
{
    Search s = {.cx = cx,
                .v = v,
                .registry = registry,
                .stored = stored,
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

/* Sets *io_may if the node may compare nested texts, and their collations are not the order of bytes. */
static Status judge_nested_operands(Ctx *cx, CatView *v, const Expr *node, bool *io_may)
{
    const FnRow *fn = function_of(node);
    const bool orders =
        node->kind == EXPR_MIN_MAX || node->kind == EXPR_ROW_COMPARE || (fn != NULL && orders_nested(fn));
    for (uint32_t i = 0; i < node->nargs && (orders || fn != NULL); i++) {
        const ValueType *t = &node->args[i]->type;
        const Collator *collator = NULL;
        TRY(type_nests_texts(t->oid) ? catalog_nested_collator(cx, v, t, &collator) : ST_OK);
        *io_may |= (type_holds_records(t->oid) && t->domain == 0) || /* Its fields may have any collation. */
                   (orders ? collator != NULL : !collator_is_deterministic(collator)) ||
                   (type_holds_records(t->oid) && collator != NULL && user_fn(fn) != NULL);
    }
    return ST_OK;
}

Status call_may_be_corrected(Ctx *cx, CatView *v, Results stored, const Expr *node, bool *io_may)
{
    const FnRow *fn = function_of(node);
    const UserFn *u = user_fn(fn);
    ASSERT(stored != RESULTS_CURRENT);
    TRY(judge_nested_operands(cx, v, node, io_may));
    if (u == NULL || (fn->oid < OID_FIRST_NORMAL && u->quantified == NULL)) {
        *io_may |= stored == RESULTS_BEFORE_6 && builtin_may_be_corrected(cx, node);
        return ST_OK;
    }
    for (uint32_t i = 0; i < node->nargs && (user_fn_has_body(u) || u->quantified != NULL); i++) {
        *io_may |= is_own_collation(node->args[i]->type.collation) || node->args[i]->type.oid == OID_RECORD;
    }
    return routine_may_be_corrected(cx, v, node->u.call->call.registry, stored,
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
    return storage.results <= storage_active_results(l->v->catalog) || VEC_PUSH(l->found, keys)
               ? ST_OK
               : ctx_nomem(cx, sizeof keys);
}

/* Is one of these operator classes for a type that may nest texts? Those of users count too. */
static bool may_nest_texts(const HeapValue *classes)
{
    ArrayView a;
    StrView value;
    bool may = false;
    memcpy(&value, &classes->view, sizeof value);
    array_view(&value, &a);
    for (uint32_t i = 0; i < a.n; i++) {
        Oid oid = 0;
        array_element(&a, i, &oid);
        const OpclassRow *class = opclass_by_oid(oid);
        may |= class == NULL || class->type == OID_ANYARRAY || type_nests_texts(class->type);
    }
    return may;
}

static Status list_index(void *listing, Ctx *cx, const CatRow *row)
{
    const HeapValue *r = row->values;
    if (r[pg_index_indexprs].state == HEAP_NULL && r[pg_index_indpred].state == HEAP_NULL &&
        !may_nest_texts(&r[pg_index_indclass])) {
        return ST_OK;
    }
    return list_if_uncorrected(cx, listing, &r[pg_index_indrelid], &r[pg_index_indexrelid]);
}

static Status list_partition_key(void *listing, Ctx *cx, const CatRow *row)
{
    const HeapValue *table = &row->values[pg_partitioned_table_partrelid];
    if (row->values[pg_partitioned_table_partexprs].state == HEAP_NULL &&
        !may_nest_texts(&row->values[pg_partitioned_table_partclass])) {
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
    return storage_set_results(cx, v, v->database, keys.relation, storage_active_results(v->catalog));
}
