/*
 * session/statement/text_cache.c: texts that come again with other literals keep their plan.
 *
 * Key idea: the scanner cuts a text into fixed pieces and gaps, the literals (parse/scan.h). When a fingerprint comes for the second
 * time, literals that stand where a parameter would mean the same become parameters in the tree: operands of comparisons and of
 * arithmetic in conditions, values of INSERT and UPDATE. All others are pinned: a later text must have the same there. So it skips parser,
 * binder and planner, and what remains is what a prepared statement costs.
 *
 * BETWEEN and IN are planned better with constants. They get parameters only once their literals have differed, and where planning
 * would cost more than it gains: in a statement that meets few rows, or one on nothing but a table with descendants.
 *
 * Pinned literals were read when the plan was made: a setting that changes their meaning empties the cache (source_cache_clear), and those
 * that mean the time of reading are never kept.
 */
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "bind/range/hierarchy.h"
#include "os/thread.h"
#include "parse/catalog_path.h"
#include "parse/parse.h"
#include "session/core.h"
#include "session/statement/direct.h"
#include "session/statement/text_slots.h"

enum { TEXT_BYTES_MAX = 32768, GAPS_MAX = 64, NEGATIVE = 1 << 30 };
enum { LIST_ITEMS_MAX = 16 }; /* a longer list needs the hash table that only constants get */

typedef bool NodeTest(const AstNode *node);

static Status find_node(void *arg, AstNode *node)
{
    NodeTest *const *test = arg;
    return (*test)(node) || !os_stack_ok(OS_STACK_RESERVE) ? ST_END : ast_each_child(node, find_node, arg);
}

/* Also true for a tree that is too deep to tell. */
static bool tree_has(AstNode *tree, NodeTest *test)
{
    return find_node(&test, tree) == ST_END;
}

static bool is_column(const AstNode *node)
{
    return node->tag == AST_COLUMN_REF;
}

static bool is_parameter(const AstNode *node)
{
    return node->tag == AST_PARAM_REF;
}

/* ---- literals into parameters ---- */

typedef struct Lift {
    Session *s;
    Source *source;
    bool takes_lists; /* BETWEEN and IN */
    Oid types[GAPS_MAX];
} Lift;

/* The gap in which a constant stands: ascending by position. */
static uint32_t gap_at(const Source *source, uint32_t location)
{
    uint32_t low = 0, high = source->n_gaps;
    while (low < high) {
        uint32_t mid = low + (high - low) / 2;
        if (source->gaps[mid].begin < location) {
            low = mid + 1;
        } else {
            high = mid;
        }
    }
    return low < source->n_gaps && (source->gaps[low].begin == location || source->gaps[low].minus == location)
               ? low
               : UINT32_MAX;
}

/* UINT32_MAX unless the node is a literal that can become a parameter. */
static uint32_t gap_to_lift(const Source *source, const AstNode *node)
{
    const AstConst *c = (const AstConst *)node;
    const bool suits = node->tag == AST_CONST && (c->kind == AST_CONST_INT || c->kind == AST_CONST_STRING);
    const uint32_t at = suits && node->location >= 0 ? gap_at(source, (uint32_t)node->location) : UINT32_MAX;
    return at != UINT32_MAX && source->gap_params[at] == 0 ? at : UINT32_MAX;
}

static Status lift_const(Lift *l, AstNode **io)
{
    const AstConst *c = (const AstConst *)*io;
    Source *source = l->source;
    const uint32_t at = gap_to_lift(source, *io);
    bool is_int = c->kind == AST_CONST_INT;
    if (at == UINT32_MAX) {
        return ST_OK;
    }
    AstParamRef *p = ARENA_NEW(&source->arena, AstParamRef);
    if (p == NULL) {
        return ctx_nomem(&l->s->cx, sizeof *p);
    }
    l->types[source->n_params++] = is_int ? OID_INT4 : 0;
    p->node = (AstNode){AST_PARAM_REF, c->node.location};
    p->number = (int32_t)source->n_params;
    source->gap_params[at] = source->n_params | (source->gaps[at].minus == (uint32_t)c->node.location ? NEGATIVE : 0);
    *io = &p->node;
    return ST_OK;
}

static bool is_one_of(Str name, const char *const *names)
{
    while (*names != NULL && !str_eq(name, str_from(*names))) {
        names++;
    }
    return *names != NULL;
}

static Status lift_condition(Lift *l, AstNode **io);

/* 'text'::type, as drivers write values that have no literal. For these types a parameter is read exactly as the literal is. */
static bool is_typed_string(const AstNode *node)
{
    static const char *const types[] = {"uuid", "timestamptz", "timestamp", "date", "bytea", "inet", "jsonb", NULL};
    const AstTypeCast *cast = (const AstTypeCast *)node;
    if (node == NULL || node->tag != AST_TYPE_CAST || cast->arg->tag != AST_CONST) {
        return false;
    }
    const AstTypeName *t = cast->type;
    return ((const AstConst *)cast->arg)->kind == AST_CONST_STRING && node->location > cast->arg->location &&
           t->typmods.count + t->array_bounds.count == 0 && is_one_of(t->names.items[t->names.count - 1], types);
}

static Status lift_operand(Lift *l, AstNode **io, bool compares)
{
    if (compares && is_typed_string(*io)) {
        return lift_const(l, &((AstTypeCast *)*io)->arg);
    }
    if (*io != NULL && (*io)->tag == AST_CONST && (compares || ((const AstConst *)*io)->kind == AST_CONST_INT)) {
        return lift_const(l, io);
    }
    return lift_condition(l, io);
}

/* The values of a BETWEEN or a short IN that tests a column; NULL: it is something else. */
static AstList *list_of(const AstNode *node)
{
    const AstOpExpr *op = (const AstOpExpr *)node;
    if (node == NULL || node->tag != AST_OP_EXPR || (op->kind != AST_OP_IN && op->kind != AST_OP_BETWEEN) ||
        !is_column(op->left)) {
        return NULL;
    }
    AstList *items = &AST_CAST(op->right, NodeList, NODE_LIST)->items;
    return items->count <= LIST_ITEMS_MAX ? items : NULL;
}

/* Logic, comparisons and arithmetic; everything else stays as it is written. */
static Status lift_condition(Lift *l, AstNode **io)
{
    static const char *const comparisons[] = {"=", "<>", "<", ">", "<=", ">=", NULL}, *const arithmetic[] = {"+", "-",
                                                                                                             "*", NULL};
    AstNode *node = *io;
    AstList *list = l->takes_lists ? list_of(node) : NULL;
    if (list != NULL) {
        for (uint32_t i = 0; i < list->count; i++) {
            TRY(lift_operand(l, &list->items[i], true));
        }
    } else if (node != NULL && node->tag == AST_BOOL_EXPR) {
        AstBoolExpr *b = (AstBoolExpr *)node;
        for (uint32_t i = 0; i < b->args.count; i++) {
            TRY(lift_condition(l, &b->args.items[i]));
        }
    } else if (node != NULL && node->tag == AST_OP_EXPR) {
        AstOpExpr *op = (AstOpExpr *)node;
        bool compares = op->name.count == 1 && is_one_of(op->name.items[0], comparisons);
        bool constant = !tree_has(node, is_column); /* to be folded */
        if (op->kind == AST_OP && op->left != NULL && !constant &&
            (compares || (op->name.count == 1 && is_one_of(op->name.items[0], arithmetic)))) {
            TRY(lift_operand(l, &op->left, compares));
            TRY(lift_operand(l, &op->right, compares));
        }
    }
    return ST_OK;
}

static Status lift_insert(Lift *l, const AstInsertStmt *stmt)
{
    AstSelectStmt *rows =
        stmt->source != NULL && stmt->source->tag == AST_SELECT_STMT ? (AstSelectStmt *)stmt->source : NULL;
    if (rows == NULL || rows->values.count != 1) { /* many rows: constants are cheaper than as many parameters */
        return ST_OK;
    }
    AstNodeList *row = AST_CAST(rows->values.items[0], NodeList, NODE_LIST);
    for (uint32_t i = 0; i < row->items.count; i++) {
        TRY(lift_operand(l, &row->items.items[i], true));
    }
    return ST_OK;
}

static Status lift_update(Lift *l, AstUpdateStmt *stmt)
{
    for (uint32_t i = 0; i < stmt->targets.count; i++) {
        AstResTarget *t = AST_CAST(stmt->targets.items[i], ResTarget, RES_TARGET);
        TRY(lift_operand(l, &t->value, true));
    }
    return lift_condition(l, &stmt->where);
}

static Status lift(Lift *l, AstNode *tree)
{
    switch (tree->tag) {
    case AST_SELECT_STMT: return lift_condition(l, &((AstSelectStmt *)tree)->where);
    case AST_DELETE_STMT: return lift_condition(l, &((AstDeleteStmt *)tree)->where);
    case AST_UPDATE_STMT: return lift_update(l, (AstUpdateStmt *)tree);
    case AST_INSERT_STMT: return lift_insert(l, (const AstInsertStmt *)tree);
    default: return ST_OK;
    }
}

/* Would takes_lists turn a further literal of the condition into a parameter? */
static bool has_pinned_list(const Source *source, const AstNode *node)
{
    const AstList *list = list_of(node);
    const AstList *args = node != NULL && node->tag == AST_BOOL_EXPR ? &((const AstBoolExpr *)node)->args : NULL;
    bool has = false;
    for (uint32_t i = 0; list != NULL && i < list->count && !has; i++) {
        has = gap_to_lift(source, list->items[i]) != UINT32_MAX;
    }
    for (uint32_t i = 0; args != NULL && i < args->count && !has; i++) {
        has = has_pinned_list(source, args->items[i]);
    }
    return has;
}

static bool gains_by_lists(const Source *source)
{
    const Statement *st = &source->statements[0];
    const LogicalStatement *l = st->plan != NULL ? st->plan->logical : NULL;
    if (l == NULL || st->plan->physical == NULL) {
        return false;
    }
    const bool has_one_hierarchy = l->hierarchies != NULL && l->hierarchies->n_members == l->n_relations;
    if (!has_one_hierarchy && !atomic_load(&st->plan->physical->is_short)) {
        return false;
    }
    switch (st->tree->tag) {
    case AST_SELECT_STMT: return has_pinned_list(source, ((const AstSelectStmt *)st->tree)->where);
    case AST_DELETE_STMT: return has_pinned_list(source, ((const AstDeleteStmt *)st->tree)->where);
    case AST_UPDATE_STMT: return has_pinned_list(source, ((const AstUpdateStmt *)st->tree)->where);
    default: return false;
    }
}

/* ---- literals that cannot be kept ---- */

static bool names_a_time(const AstNode *node)
{
    const AstConst *c = (const AstConst *)node;
    const Str text = node->tag == AST_CONST && c->kind == AST_CONST_STRING ? c->text : (Str){0};
    static const char *const words[] = {"now", "today", "tomorrow", "yesterday"};
    for (size_t i = 0; i < text.len; i++) {
        for (size_t w = 0; w < ARRAY_LEN(words); w++) {
            size_t len = strlen(words[w]);
            if (i + len <= text.len && str_eq_ascii_nocase((Str){text.p + i, len}, (Str){words[w], len})) {
                return true;
            }
        }
    }
    return false;
}

bool statement_names_a_time(const Statement *st)
{
    return st->tree != NULL && tree_has(st->tree, names_a_time);
}

/* ---- the cache ---- */

void source_cache_clear(Session *s)
{
    references_clear(s);
    s->own->texts.clears++;
    s->own->reads.own_definitions++;
    text_slots_clear(s);
}

/* The values of the literals that are parameters in `source`, as they stand in this text. */
static Status take_values(Session *s, const Source *source, Str text, const ScanGap *gaps)
{
    SessionPrivate *own = s->own;
    Arena *a = &own->scratch;
    own->simple.values = ARENA_ARRAY(a, SessionValue, source->n_params);
    own->simple.submitted = (Str){arena_strndup(a, text.p, text.len), text.len};
    if (own->simple.values == NULL || own->simple.submitted.p == NULL) {
        return ctx_nomem(&s->cx, text.len);
    }
    text.p = own->simple.submitted.p; /* values may be slices of it */
    for (uint32_t i = 0; i < source->n_gaps; i++) {
        uint32_t param = source->gap_params[i];
        const ScanGap *g = &gaps[i];
        Str value = {text.p + g->begin, g->len};
        if (param == 0) {
            continue;
        }
        if (g->cls == SCAN_GAP_STRING && !scan_string_value(text.p, g, a, &value)) {
            return ctx_nomem(&s->cx, g->len);
        }
        if ((param & NEGATIVE) != 0) {
            value.p = arena_printf(a, "-%.*s", (int)value.len, value.p);
            value.len++;
            if (value.p == NULL) {
                return ctx_nomem(&s->cx, value.len);
            }
        }
        own->simple.values[(param & ~(uint32_t)NEGATIVE) - 1] =
            (SessionValue){.p = value.p, .len = (uint32_t)value.len};
    }
    own->simple.n_values = source->n_params;
    return ST_OK;
}

static bool fits(const Source *source, Str text, const ScanGap *gaps, uint32_t n)
{
    const ScanText a = {source->text.p, source->text.len, source->gaps, source->n_gaps},
                   b = {text.p, text.len, gaps, n};
    if (n != source->n_gaps || !scan_same(&a, &b) ||
        text_asks_for_catalog_path(text) != text_asks_for_catalog_path(source->text)) {
        return false;
    }
    for (uint32_t i = 0; i < n; i++) {
        const ScanGap *g = &source->gaps[i];
        if (source->gap_params[i] == 0 && g->cls != SCAN_GAP_COMMENT &&
            !str_eq((Str){a.text + g->begin, g->len}, (Str){text.p + gaps[i].begin, gaps[i].len})) {
            return false;
        }
    }
    return true;
}

/* Makes a source that has just been parsed one to be kept. *out_useful false: nothing to gain or nothing that may be kept. */
static Status prepare(Session *s, Source *source, const ScanGap *gaps, uint32_t n, bool takes_lists, bool *out_useful)
{
    Lift l = {.s = s, .source = source, .takes_lists = takes_lists};
    AstNode *tree = source->n == 1 ? source->statements[0].tree : NULL;
    *out_useful =
        tree != NULL && (tree_is_planned(tree) || tree->tag == AST_TRANSACTION_STMT) && !tree_has(tree, is_parameter);
    if (!*out_useful) {
        return ST_OK;
    }
    source->gaps = arena_copy(&source->arena, gaps, n * sizeof *gaps);
    source->gap_params = ARENA_ARRAY(&source->arena, uint32_t, n);
    if (source->gaps == NULL || source->gap_params == NULL) {
        return ctx_nomem(&s->cx, n * sizeof *gaps);
    }
    source->n_gaps = n;
    Statement *st = &source->statements[0];
    TRY(lift(&l, st->tree));
    st->given = arena_copy(&source->arena, l.types, source->n_params * sizeof *l.types);
    st->n_given = source->n_params;
    *out_useful = !tree_has(st->tree, names_a_time);
    return st->given == NULL ? ctx_nomem(&s->cx, sizeof l.types) : ST_OK;
}

/* A source that the slot has already is replaced by one whose lists are parameters. */
static Status second_time(Session *s, CachedText *slot, Str text, const ScanGap *gaps, uint32_t n, Source **out)
{
    Source *source;
    bool useful;
    TRY(source_new(s, text, &source));
    Status st = prepare(s, source, gaps, n, slot->source != NULL, &useful);
    if (st == ST_OK && source->n_gaps > 0) {
        st = take_values(s, source, text, gaps);
    }
    if (st != ST_OK) {
        source_release(s, source);
        return st;
    }
    slot->useless = !useful;
    text_slot_set(s, slot, useful ? source : NULL);
    *out = source;
    return ST_OK;
}

/* Plans check themselves. But a text that has failed with parameters gets another try after any definition. */
static void forget_outdated(Session *s)
{
    SessionPrivate *own = s->own;
    if (own->texts.generation != session_generation(s)) {
        own->texts.generation = own->reads.generation;
        references_clear(s);
    }
    if (own->texts.definitions != own->reads.definitions) {
        own->texts.definitions = own->reads.definitions;
        for (uint32_t i = 0; i < own->texts.slots.n; i++) {
            own->texts.slots.v[i].useless = false;
        }
    }
}

/* A function that is wrongly called immutable works in PostgreSQL, unless the client prepares the statement. */
static Source *use_again(Session *s, Source *source)
{
    const Plan *p = source->statements->plan;
    if (p != NULL && p->has_folded_routine) {
        statement_forget_plan(s, source->statements);
    }
    return source_hold(source);
}

Status source_parameterized(Session *s, Str text, Source **out)
{
    const bool may_keep = text.len <= TEXT_BYTES_MAX && !source_has_old_strings(s, text);
    const uint64_t hash = may_keep ? XXH3_64bits(text.p, text.len) : 0;
    forget_outdated(s);
    CachedText *slot = may_keep ? text_slot_find(s, hash) : NULL;
    if (slot != NULL && slot->source != NULL && str_eq(slot->source->text, text)) {
        *out = use_again(s, slot->source);
        return ST_OK;
    }
    TRY(source_of_client(s, text, out));
    Source *source = *out;
    if (source->n > 1) {
        return err_set(&s->error, ST_SYNTAX_ERROR, "cannot insert multiple commands into a prepared statement");
    }
    Statement *st = source_only_statement(source);
    if (st != NULL && !tree_is_planned(st->tree)) {
        TRY(block_admits(s, st->tree));
        return statement_analyse(s, st); /* a command learns the types of its parameters no other way */
    }
    if (st != NULL && slot != NULL && !tree_has(st->tree, names_a_time)) {
        text_slot_set(s, slot, source);
    }
    return ST_OK;
}

/* ---- unnamed statements ---- */

static bool has_text_and_types(const Source *source, Str text, const Oid *types, uint32_t n)
{
    const Statement *st = &source->statements[0];
    return st->analysed && st->n_given == n && str_eq(source->text, text) &&
           (n == 0 || memcmp(st->given, types, n * sizeof *types) == 0);
}

/* Does what a Parse does, if the statement would come out of it as it is. */
static Status parse_again(Session *s, CachedText slot, bool *out_is_same)
{
    Statement *st = slot.source->statements;
    TRY(statement_firewall_admit(s, st));
    TRY(session_prepare(s));
    if (st->plan == NULL || st->is_cursor || st->plan->has_folded_routine ||
        slot.definitions != s->own->names.definitions || slot.own_names != text_slot_own_names(s)) {
        return ST_OK;
    }
    st->plan->reads.keeps_names = false;
    return plan_lock(s, st->plan, out_is_same);
}

Status statement_cached(Session *s, Str text, const Oid *types, uint32_t n, Source **out)
{
    const uint64_t seed = XXH3_64bits(types, n * sizeof *types);
    const bool may_keep = text.len <= TEXT_BYTES_MAX && !source_has_old_strings(s, text);
    const uint64_t hash = may_keep ? XXH3_64bits_withSeed(text.p, text.len, seed) : 0;
    CachedText *slot = may_keep ? text_slot_find(s, hash) : NULL;
    const bool has_come_before = slot != NULL;
    if (has_come_before && slot->source != NULL && has_text_and_types(slot->source, text, types, n)) {
        Statement *st = (*out = source_hold(slot->source))->statements;
        bool is_same = false;
        TRY(block_admits(s, st->tree));
        const Status status = parse_again(s, *slot, &is_same);
        if (status != ST_OK) {
            audit_statement_failed(s, st, NULL);
        }
        if (status != ST_OK || is_same) {
            return status;
        }
        source_release(s, *out);
        *out = NULL;
    }
    TRY(statement_new(s, text, types, n, out));
    const Statement *st = (*out)->statements;
    if (has_come_before && st->tree != NULL && tree_is_planned(st->tree) && !statement_names_a_time(st) &&
        (slot = text_slot_find(s, hash)) != NULL) {
        text_slot_set(s, slot, *out);
        slot->definitions = s->own->names.definitions;
        slot->own_names = text_slot_own_names(s);
    }
    return ST_OK;
}

/* ---- simple queries ---- */

/* A text with other pinned literals than those of `source` has a slot of its own. */
static uint64_t hash_with_pinned(const Source *source, uint64_t hash, Str text, const ScanGap *gaps, uint32_t n)
{
    for (uint32_t i = 0; i < n && i < source->n_gaps; i++) {
        if (source->gap_params[i] == 0 && gaps[i].cls != SCAN_GAP_COMMENT) {
            hash = XXH3_64bits_withSeed(text.p + gaps[i].begin, gaps[i].len, hash);
        }
    }
    return hash;
}

Status source_cached(Session *s, Str text, Source **out)
{
    if (source_has_old_strings(s, text)) {
        return source_of_client(s, text, out);
    }
    ScanGap gaps[GAPS_MAX];
    ScanFingerprint print;
    forget_outdated(s);
    if (text.len > TEXT_BYTES_MAX ||
        !scan_fingerprint(text.p, text.len, load_u64(s->engine->secret), gaps, GAPS_MAX, &print)) {
        return source_new(s, text, out);
    }
    const uint32_t n = print.gap_count;
    CachedText *slot = text_slot_find(s, print.hash);
    if (slot != NULL && slot->source != NULL && !fits(slot->source, text, gaps, n)) {
        if (gains_by_lists(slot->source)) {
            return second_time(s, slot, text, gaps, n, out);
        }
        slot = text_slot_find(s, hash_with_pinned(slot->source, print.hash, text, gaps, n));
        slot = slot != NULL && slot->source != NULL && !fits(slot->source, text, gaps, n) ? NULL : slot;
    }
    if (slot == NULL || slot->useless) {
        return source_new(s, text, out);
    }
    if (slot->source == NULL) {
        return second_time(s, slot, text, gaps, n, out);
    }
    if (slot->source->n_gaps > 0) {
        TRY(take_values(s, slot->source, text, gaps));
    }
    *out = use_again(s, slot->source);
    return ST_OK;
}

Status source_plain(Session *s, Source **io_source)
{
    SessionPrivate *own = s->own;
    for (uint32_t i = 0; i < own->texts.slots.n; i++) {
        if (own->texts.slots.v[i].source == *io_source) {
            text_slot_set(s, &own->texts.slots.v[i], NULL);
            own->texts.slots.v[i].useless = true;
        }
    }
    source_release(s, *io_source);
    *io_source = NULL;
    own->simple.n_values = 0;
    return source_new(s, own->simple.submitted, io_source);
}
