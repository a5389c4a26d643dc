/*
 * monitor/advice/trial.c: see trial.h, and A1 to A4 and A6 in README.md.
 */
#include "monitor/advice/trial.h"

#include <stdlib.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "base/minmax.h"
#include "bind/range/hierarchy.h"
#include "catalog/method/method.h"
#include "exec/method/methods.h"
#include "parse/parse.h"
#include "plan/scan/member_scan.h"
#include "plan/scan/tid_source.h"
#include "session/planning.h"

enum {
    ARENA_BYTES = 16384,
    PARAMS_MAX = 65535,
    UNTYPED_PARAMS_MAX = 16,
    COLUMNS_MAX = 128,
    SUPPOSED_MAX = 16384, /* in one plan, over all partitions */
};

/* What the binder gets in the place of a user's table. */
typedef struct TableCopy {
    CatRelation rel; /* its indexes are the real ones, then the supposed ones */
    const CatRelation *real;
    Oid named;                 /* the table that candidates name: this one, or the partitioned table above it */
    const int16_t *attributes; /* this table's numbers for that one's columns; NULL: the same */
    uint16_t n_attributes;
} TableCopy;

/* ---- the text ---- */

typedef struct Rewrite {
    StrBuf text;
    Oid *types; /* of $1..; 0 = to be inferred */
    uint32_t n_params;
} Rewrite;

static bool is_word(Str text, ScanToken token, const char *word)
{
    return token.kind == SCAN_IDENT && str_eq_ascii_nocase((Str){text.p + token.begin, token.len}, str_from(word));
}

static bool is_type_of_literal(Str text, ScanToken token)
{
    static const char *const names[] = {"interval", "date", "time", "timestamp", "timestamptz"};
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if (is_word(text, token, names[i])) {
            return true;
        }
    }
    return false;
}

/* 0 if it is too large. */
static uint32_t param_number(Str text, ScanToken token)
{
    uint32_t number = 0;
    for (size_t i = 1; i < token.len && number <= PARAMS_MAX; i++) {
        number = number * 10 + (uint32_t)(text.p[token.begin + i] - '0');
    }
    return number <= PARAMS_MAX ? number : 0;
}

static uint32_t count_params(Str text)
{
    Scanner scanner = scan_begin(text.p, text.len);
    uint32_t n = 0;
    for (ScanToken token = scan_next(&scanner); token.kind != SCAN_END; token = scan_next(&scanner)) {
        const uint32_t number = token.kind == SCAN_PARAM ? param_number(text, token) : 0;
        n = MAX(number, n);
    }
    return n;
}

/*
 * `interval $1` is no SQL, and becomes a cast. A LIMIT that is not known would be planned as a large part of the rows,
 * though it is usually a screenful.
 */
static void rewrite_text(Str text, Rewrite *r)
{
    Scanner scanner = scan_begin(text.p, text.len);
    ScanToken before = {0};
    size_t copied = 0;
    for (ScanToken token = scan_next(&scanner); token.kind != SCAN_END; before = token, token = scan_next(&scanner)) {
        const uint32_t number = token.kind == SCAN_PARAM ? param_number(text, token) : 0;
        const bool is_limit = is_word(text, before, "limit");
        if (number == 0 || !(is_limit || is_word(text, before, "offset") || is_type_of_literal(text, before))) {
            continue;
        }
        strbuf_append(&r->text, text.p + copied, before.begin - copied);
        copied = token.begin + token.len;
        if (is_type_of_literal(text, before)) {
            strbuf_printf(&r->text, "$%u::%.*s", number, (int)before.len, text.p + before.begin);
        } else {
            strbuf_puts(&r->text, is_limit ? "limit 20" : "offset 0");
            r->types[number - 1] = OID_INT8;
        }
    }
    strbuf_append(&r->text, text.p + copied, text.len - copied);
}

/*
 * Each constant has become a parameter of its own, so GROUP BY date_trunc($2, x) does not repeat date_trunc($1, x). After
 * a BY, a parameter takes the number of the first one that follows the same two tokens. False: no memory.
 */
static bool unite_params(Str text, U64Map *first_after, Rewrite *r)
{
    StrBuf *out = &r->text;
    Scanner scanner = scan_begin(text.p, text.len);
    uint64_t context = 0; /* a hash of each of the last two tokens */
    size_t copied = 0;
    bool may_repeat = false;
    for (ScanToken token = scan_next(&scanner); token.kind != SCAN_END; token = scan_next(&scanner)) {
        const uint32_t own = token.kind == SCAN_PARAM ? param_number(text, token) : 0;
        uint64_t first = own;
        if (own != 0 && !u64map_get(first_after, context, &first) && !u64map_put(first_after, context, own)) {
            return false;
        }
        if (may_repeat && first != own) {
            strbuf_printf(out, "%.*s$%u", (int)(token.begin - copied), text.p + copied, (unsigned)first);
            copied = token.begin + token.len;
            r->types[own - 1] = OID_TEXT; /* The binder needs a type for an unused one too. */
        }
        may_repeat |= is_word(text, token, "by");
        context = context << 32 | (own != 0 ? first : XXH3_64bits(text.p + token.begin, token.len) >> 33);
    }
    strbuf_append(out, text.p + copied, text.len - copied);
    return !out->failed;
}

/* ---- the catalog that the binder sees ---- */

static Trial *trial_of(void *view)
{
    return ((Session *)((char *)view - offsetof(Session, view)))->own->trial;
}

static TableCopy *copy_of(const Trial *t, Oid table)
{
    uint64_t found = 0;
    return u64map_get(&t->tables, table, &found) ? (TableCopy *)(uintptr_t)found : NULL;
}

/* The copy shares the reference to `rel`. The table is locked, so it cannot change before it is opened again. */
static Status hand_out(Trial *t, CatRelation *rel, const CatRelation **out_rel)
{
    TableCopy *copy = copy_of(t, rel->oid);
    t->has_relations = true;
    if (copy != NULL) {
        catalog_release(rel);
        *out_rel = catalog_hold(&copy->rel);
        return ST_OK;
    }
    if (rel->oid < OID_FIRST_NORMAL || !cat_is_table(rel) || rel->persistence == 't') {
        *out_rel = rel;
        return ST_OK;
    }
    copy = ARENA_NEW(&t->arena, TableCopy);
    if (copy == NULL || !u64map_put(&t->tables, rel->oid, (uintptr_t)copy)) {
        catalog_release(rel);
        return ctx_nomem(&t->s->cx, sizeof *copy);
    }
    *copy = (TableCopy){.rel = *rel, .real = catalog_hold(rel), .named = rel->oid};
    *out_rel = &copy->rel;
    return ST_OK;
}

static Status open_by_name(void *arg, Ctx *cx, Str schema, Str name, LockMode mode, const CatRelation **out_rel)
{
    CatRelation *rel = NULL;
    (void)mode;
    TRY(catalog_open_relation_wait(cx, arg, schema, name, LOCK_ACCESS_SHARE, LOCK_NOWAIT, &rel));
    return hand_out(trial_of(arg), rel, out_rel);
}

static Status open_by_oid(void *arg, Ctx *cx, Oid oid, LockMode mode, const CatRelation **out_rel)
{
    CatRelation *rel = NULL;
    (void)mode;
    TRY(catalog_open_oid_wait(cx, arg, oid, LOCK_ACCESS_SHARE, LOCK_NOWAIT, &rel));
    return hand_out(trial_of(arg), rel, out_rel);
}

/* ---- whose rights ---- */

typedef Status TrialStep(Trial *t, void *arg);

static Status as_its_role(Trial *t, TrialStep *step, void *arg)
{
    Session *s = t->s;
    SysSession *sys = s->facts.session;
    const Oid role = s->view.role;
    Arena *arena = s->cx.arena;
    ASSERT(s->own->trial == NULL && s->cx.session == s);
    s->own->trial = t;
    s->cx.session = NULL; /* A1 */
    s->facts.session = NULL;
    s->view.role = t->role; /* A2 */
    s->cx.arena = &t->arena;
    const Status st = GUARDED(&s->cx, step(t, arg));
    s->cx.arena = arena;
    s->view.role = role;
    s->facts.session = sys;
    s->cx.session = s;
    s->own->trial = NULL;
    return st;
}

/* ---- binding ---- */

/* The literal of count(1) or json_build_object('a', x) had a type, which its parameter lacks. Any type will do. */
static bool type_another_param(Session *s, Status st, Rewrite *r)
{
    const char *dollar = st == ST_INDETERMINATE_DATATYPE ? strrchr(s->error.message, '$') : NULL;
    const unsigned long number = dollar != NULL ? strtoul(dollar + 1, NULL, 10) : 0;
    if (number == 0 || number > r->n_params || r->types[number - 1] != 0) {
        return false;
    }
    r->types[number - 1] = OID_TEXT;
    err_clear(&s->error);
    return true;
}

/* A string has no type either, so what generate_series($1, $2) or `d > current_date - $1` has lost was a number's. */
static bool type_param_of_call(Session *s, Status st, Rewrite *r)
{
    if ((st != ST_AMBIGUOUS_FUNCTION && st != ST_UNDEFINED_FUNCTION) || s->error.position == 0) {
        return false;
    }
    const size_t call_at = utf8_prefix_bytes(r->text.p, r->text.len, (size_t)s->error.position - 1);
    const Str rest = {r->text.p + call_at, r->text.len - call_at};
    Scanner scanner = scan_begin(rest.p, rest.len);
    for (ScanToken token = scan_next(&scanner); token.kind != SCAN_END; token = scan_next(&scanner)) {
        const uint32_t number = token.kind == SCAN_PARAM ? param_number(rest, token) : 0;
        if (number != 0 && number <= r->n_params && r->types[number - 1] == 0) {
            r->types[number - 1] = OID_INT4;
            err_clear(&s->error);
            return true;
        }
    }
    return false;
}

static Status bind_tree(Trial *t, AstNode *tree, Rewrite *r)
{
    Session *s = t->s;
    BindCatalog catalog = bind_catalog(&s->view);
    catalog.relation = open_by_name;
    catalog.relation_by_oid = open_by_oid;
    const BindEnv env = {.catalog = &catalog,
                         .registry = &s->engine->registry,
                         .facts = &s->facts,
                         .text = r->text.p,
                         .text_len = r->text.len,
                         .param_types = r->types,
                         .n_params = r->n_params,
                         .policy_view = &s->view,
                         .user = t->role};
    Status st = bind_statement(&s->cx, &env, tree, &t->statement);
    for (unsigned i = 0; i < UNTYPED_PARAMS_MAX && (type_another_param(s, st, r) || type_param_of_call(s, st, r));
         i++) {
        st = bind_statement(&s->cx, &env, tree, &t->statement);
    }
    return st;
}

/* Under the viewer's search path the names may mean other tables than they did, whose statistics the role may not see. */
static Status check_privileges(const Trial *t)
{
    const LogicalStatement *l = t->statement;
    for (uint32_t i = 0; i < l->n_relations; i++) {
        TRY(l->wanted[i] != 0 ? catalog_may_use_columns(&t->s->cx, &t->s->view, l->relations[i], l->wanted[i], l->uses,
                                                        l->n_uses, l->as[i])
                              : ST_OK);
    }
    return ST_OK;
}

static void link_partitions(const Trial *t)
{
    for (const Hierarchy *h = t->statement->hierarchies; h != NULL; h = h->next) {
        const CatRelation *named = h->members[0].rel;
        for (uint32_t i = 1; named->partitioning != NULL && i < h->n_members; i++) {
            TableCopy *copy = copy_of(t, h->members[i].rel->oid);
            if (copy != NULL) {
                copy->named = named->oid;
                copy->attributes = h->members[i].attributes;
                copy->n_attributes = named->n_columns;
            }
        }
    }
}

static Status add_column(Trial *t, const CatColumnUse *use)
{
    const TableCopy *copy = copy_of(t, use->table);
    const Candidate column = {use->table, 1, {use->attribute}};
    CatOpclass opclass;
    if (copy == NULL || copy->named != use->table || use->attribute <= 0 || (use->mode & ACL_SELECT) == 0) {
        return ST_OK;
    }
    for (uint32_t i = 0; i < t->n_columns; i++) {
        if (candidate_equals(&t->columns[i], &column)) {
            return ST_OK;
        }
    }
    const Oid type = copy->real->columns[use->attribute - 1].value_type.oid;
    TRY(catalog_opclass_default(&t->s->cx, &t->s->view, METHOD_BTREE, type, &opclass));
    t->columns[t->n_columns] = column;
    t->n_columns += opclass.oid != 0;
    return ST_OK;
}

static Status list_columns(Trial *t)
{
    t->columns = ARENA_ARRAY(&t->arena, Candidate, COLUMNS_MAX);
    TRY(t->columns != NULL ? ST_OK : ctx_nomem(&t->s->cx, COLUMNS_MAX * sizeof *t->columns));
    /* From the end: the select list comes first, and matters least. */
    for (uint32_t i = t->statement->n_uses; i > 0 && t->n_columns < COLUMNS_MAX; i--) {
        TRY(add_column(t, &t->statement->uses[i - 1]));
    }
    return ST_OK;
}

static Status bind_text(Trial *t, void *arg)
{
    Rewrite *r = arg;
    AstStmtList *list = NULL;
    const char *text = arena_strndup(&t->arena, r->text.p, r->text.len); /* the tree points into it */
    TRY(text != NULL && !r->text.failed ? ST_OK : ctx_nomem(&t->s->cx, r->text.len));
    TRY(parse_sql(&(ParseEnv){0}, &t->s->cx, text, r->text.len, &list));
    AstNode *tree = list->count == 1 ? list->items[0].stmt : NULL;
    if (tree != NULL && tree->tag == AST_PREPARE_STMT) { /* EXECUTE counts under this text */
        tree = ((AstPrepareStmt *)tree)->query;
    }
    if (tree == NULL || !tree_is_planned(tree)) {
        return ST_OK;
    }
    TRY(bind_tree(t, tree, r));
    TRY(check_privileges(t));
    link_partitions(t);
    return list_columns(t);
}

static Status bind_united(Trial *t, Rewrite *r)
{
    StrBuf separate = r->text;
    U64Map first_after;
    err_clear(&t->s->error);
    strbuf_init(&r->text, &t->s->budget);
    u64map_init(&first_after, &t->s->budget);
    const bool is_united = unite_params(strbuf_str(&separate), &first_after, r);
    u64map_done(&first_after);
    strbuf_done(&separate);
    return is_united ? as_its_role(t, bind_text, r) : ctx_nomem(&t->s->cx, r->text.len);
}

Status trial_begin(Trial *t, Session *s, const StatementRow *row)
{
    Rewrite r = {.n_params = count_params(row->text)};
    *t = (Trial){.s = s, .role = row->key.role};
    arena_init(&t->arena, &s->budget, ARENA_BYTES);
    u64map_init(&t->tables, &s->budget);
    TRY(catalog_is_member(&s->cx, &s->view, s->role, t->role, CAT_PRIVILEGED, &t->is_viewers_role));
    r.types = ARENA_ARRAY(&t->arena, Oid, r.n_params + 1);
    if (r.types == NULL) {
        return ctx_nomem(&s->cx, r.n_params * sizeof *r.types);
    }
    strbuf_init(&r.text, &s->budget);
    rewrite_text(row->text, &r);
    Status st = as_its_role(t, bind_text, &r);
    if (st == ST_GROUPING_ERROR || st == ST_INVALID_COLUMN_REFERENCE) {
        st = bind_united(t, &r);
    }
    strbuf_done(&r.text);
    return st;
}

void trial_end(Trial *t)
{
    const BindCatalog catalog = bind_catalog(&t->s->view);
    uint64_t table = 0, copy = 0;
    logical_release(&catalog, t->statement);
    for (size_t cursor = 0; u64map_next(&t->tables, &cursor, &table, &copy);) {
        catalog.release(catalog.arg, ((TableCopy *)(uintptr_t)copy)->real);
    }
    u64map_done(&t->tables);
    arena_done(&t->arena);
}

/* ---- supposed indexes ---- */

static Status make_index(Trial *t, const TableCopy *copy, const Candidate *c, CatIndex *out_index)
{
    static char name[] = "supposed";
    CatKeyColumn *keys = ARENA_ARRAY(&t->arena, CatKeyColumn, c->n_keys);
    if (keys == NULL) {
        return ctx_nomem(&t->s->cx, c->n_keys * sizeof *keys);
    }
    for (uint16_t k = 0; k < c->n_keys; k++) {
        const int16_t attnum = copy->attributes != NULL ? copy->attributes[c->keys[k] - 1] : c->keys[k];
        const CatColumn *column = &copy->real->columns[attnum - 1];
        keys[k] = (CatKeyColumn){.type = column->value_type, .attnum = attnum, .physical = column->physical};
    }
    *out_index = (CatIndex){.name = name,
                            .valid = true,
                            .ready = true,
                            .immediate = true,
                            .method = METHOD_BTREE,
                            .ops = &BTREE_OPS,
                            .n_keys = c->n_keys,
                            .n_columns = c->n_keys,
                            .columns = keys};
    return ST_OK;
}

/* The indexes are in t->arena. */
static Status suppose(Trial *t, TableCopy *copy, const Candidate *supposed, uint32_t n)
{
    const CatRelation *real = copy->real;
    const size_t most = 1 + SUPPOSED_MAX / t->tables.count;
    CatIndex *indexes = ARENA_ARRAY(&t->arena, CatIndex, real->n_indexes + MIN(n, most) + 1);
    uint16_t count = 0;
    if (indexes == NULL) {
        return ctx_nomem(&t->s->cx, n * sizeof *indexes);
    }
    for (; count < real->n_indexes; count++) {
        indexes[count] = real->indexes[count];
    }
    for (uint32_t i = 0; i < n && count < real->n_indexes + most && count < UINT16_MAX; i++) {
        TRY(supposed[i].table == copy->named ? make_index(t, copy, &supposed[i], &indexes[count++]) : ST_OK);
    }
    copy->rel.indexes = indexes;
    copy->rel.n_indexes = count;
    return ST_OK;
}

/* ---- what a plan uses ---- */

static int16_t named_attribute(const TableCopy *copy, int16_t attnum)
{
    for (uint16_t i = 0; copy->attributes != NULL && i < copy->n_attributes; i++) {
        if (copy->attributes[i] == attnum) {
            return (int16_t)(i + 1);
        }
    }
    return attnum;
}

static void note_index(const Trial *t, const PhysicalScan *scan, TrialPlan *plan)
{
    const TableCopy *copy = copy_of(t, scan->relation->oid);
    const CatIndex *x = &scan->relation->indexes[scan->index];
    if (copy == NULL || x->columns[0].attnum <= 0) {
        return;
    }
    const bool is_supposed = scan->index >= copy->real->n_indexes;
    Candidate used = {.table = copy->named, .n_keys = is_supposed ? x->n_keys : 1};
    for (uint16_t k = 0; k < used.n_keys; k++) {
        used.keys[k] = named_attribute(copy, x->columns[k].attnum);
    }
    plan->uses_supposed |= is_supposed;
    for (uint32_t i = 0; i < plan->n_used; i++) {
        if (candidate_equals(&plan->used[i], &used)) {
            return;
        }
    }
    if (plan->n_used < TRIAL_USED_MAX) {
        plan->used[plan->n_used++] = used;
    }
}

static void note_source(const Trial *t, const TidSource *source, TrialPlan *plan)
{
    if (source->kind == TID_SOURCE_RANGES) {
        note_index(t, &source->scan, plan);
    }
    for (uint32_t i = 0; i < source->n_members; i++) {
        note_source(t, &source->members[i], plan);
    }
}

/* The planner has recursed as deep, with larger frames. */
static void note_node(const Trial *t, const Physical *node, TrialPlan *plan)
{
    for (; node != NULL; node = node->left) {
        if (node->kind == PHYSICAL_INDEX_SCAN) {
            note_index(t, &node->u.scan, plan);
        } else if (node->kind == PHYSICAL_BITMAP_SCAN) {
            note_source(t, node->u.scan.source, plan);
        }
        for (uint32_t i = 0; node->kind == PHYSICAL_MEMBER_SCAN && i < node->u.members->n_scans; i++) {
            note_node(t, node->u.members->scans[i].node, plan);
        }
        note_node(t, node->right, plan);
    }
}

/* The cost of a plan's root leaves its subplans and WITH queries out. Each is taken to run once. */
static void note_tree(const Trial *t, const Physical *root, TrialPlan *plan)
{
    plan->cost += root->cost.total;
    note_node(t, root, plan);
}

static Status make_plan(Trial *t, PhysicalPlan **out_plan)
{
    return t->is_viewers_role ? session_plan_fragment(t->s, t->statement, NULL, out_plan)
                              : session_plan_without_values(t->s, t->statement, out_plan); /* A6 */
}

static Status plan_and_note(Trial *t, void *arg)
{
    TrialPlan *out = arg;
    PhysicalPlan *plan = NULL;
    const Status st = make_plan(t, &plan);
    if (st == ST_OK) {
        *out = (TrialPlan){0};
        note_tree(t, plan->root, out);
        for (uint32_t i = 0; i < plan->n_subplans; i++) {
            note_tree(t, plan->subplans[i].root, out);
        }
        for (uint32_t i = 0; i < plan->n_ctes; i++) {
            note_tree(t, plan->ctes[i].root, out);
        }
    }
    plan_release(plan); /* A3 */
    return st;
}

Status trial_plan(Trial *t, const Candidate *supposed, uint32_t n, bool forces_indexes, TrialPlan *out_plan)
{
    PlanSettings *settings = &t->s->own->config.planning;
    const bool enables_seqscan = settings->enable_seqscan;
    const ArenaMark mark = arena_mark(&t->arena);
    uint64_t table = 0, copy = 0;
    Status st = ST_OK;
    for (size_t cursor = 0; st == ST_OK && u64map_next(&t->tables, &cursor, &table, &copy);) {
        st = suppose(t, (TableCopy *)(uintptr_t)copy, supposed, n);
    }
    settings->enable_seqscan = !forces_indexes;
    st = st == ST_OK ? as_its_role(t, plan_and_note, out_plan) : st;
    settings->enable_seqscan = enables_seqscan;
    arena_rewind(&t->arena, mark);
    return st;
}

/* ---- showing a plan ---- */

typedef struct Showing {
    ExplainOptions options;
    StrBuf *out;
} Showing;

static Status plan_and_show(Trial *t, void *arg)
{
    const Showing *showing = arg;
    PhysicalPlan *plan = NULL;
    Status st = make_plan(t, &plan);
    if (st == ST_OK) {
        st = plan_explain(&t->s->cx, plan, &showing->options, showing->out);
    }
    plan_release(plan);
    return st;
}

Status trial_explain(Trial *t, ExplainFormat format, StrBuf *out)
{
    if (t->statement == NULL) {
        return err_set(&t->s->error, ST_FEATURE_NOT_SUPPORTED,
                       "only SELECT, INSERT, UPDATE, DELETE and MERGE have a plan");
    }
    return as_its_role(t, plan_and_show, &(Showing){{.facts = &t->s->facts, .format = format, .costs = true}, out});
}
