/*
 * session/statement/statement.c: texts, their statements, and plans.
 */
#include "bind/param_domains.h"
#include "catalog/many_tables.h"
#include "catalog/rights/loan.h"
#include "catalog/shard/database_owner.h"
#include "session/access/restoring.h"
#include "session/core.h"
#include "session/access/authors.h"
#include "session/in_use.h"
#include "session/planning.h"
#include "session/statement/foreign_tables.h"
#include "settings/value.h"

#include "catalog/rights/membership.h"
#include "catalog/statistics/joint_statistics.h"
#include "catalog/statistics/statistics.h"
#include "parse/normalize.h"
#include "parse/old_strings.h"
#include "parse/catalog_path.h"
#include "parse/parse.h"
#include "plan/shard/split.h"
#include "session/cluster/distribution.h"
#include "session/feed/projection_reads.h"
#include "session/statement/direct.h"
#include "session/plan_cache/plan_tables.h"
#include "session/plan_cache/validation.h"
#include "storage/frozen/frozen.h"
#include "storage/object/shrink.h"
#include "txn/serial/serial.h"
#include "types/datetime/relative_times.h"

enum { SOURCE_ARENA_BYTES = 4096, PLAN_ARENA_BYTES = 8192, STATISTICS_ARENA_BYTES = 16384 };

/* ---- texts ---- */

/*
 * What Source.text points into. Statements that outlive their text (PREPARE, DECLARE) need all of it, since positions in errors count from
 * its start. Those of one text share one copy, which lies in a source without statements, so that the trees of the others can go.
 */
typedef struct Text {
    Source *shared; /* has that copy; NULL = none was made. Every other source with this Text holds it */
    char bytes[];
} Text;

static Text *text_of(const Source *source)
{
    return (Text *)((uintptr_t)source->text.p - offsetof(Text, bytes));
}

static Status copy_text(Session *s, Source *source, Str text)
{
    Text *copy = arena_alloc(&source->arena, sizeof *copy + text.len + 1);
    if (copy == NULL) {
        return ctx_nomem(&s->cx, text.len);
    }
    copy->shared = NULL;
    if (text.len > 0) {
        memcpy(copy->bytes, text.p, text.len);
    }
    copy->bytes[text.len] = '\0';
    source->text = (Str){copy->bytes, text.len};
    return ST_OK;
}

static void parser_notice(void *owner, ParseNoticeLevel level, const Error *notice)
{
    session_notice(owner, level == PARSE_WARNING ? "WARNING" : "NOTICE", notice->status, notice->detail, "%s",
                   notice->message);
}

static Status source_empty(Session *s, Source **out)
{
    Source *source = s->own->statements.spare;
    s->own->statements.spare = NULL;
    if (source == NULL) {
        source = mem_alloc0(&s->budget, sizeof *source);
        if (source == NULL) {
            return ctx_nomem(&s->cx, sizeof *source);
        }
        arena_init(&source->arena, &s->budget, SOURCE_ARENA_BYTES);
    }
    source->references = 1;
    *out = source;
    return ST_OK;
}

static Status fill(Session *s, Source *source, Str text, bool own)
{
    AstStmtList *list;
    Arena *a = &source->arena;
    const ParseEnv env = {
        .notice = parser_notice, .owner = s, .stored = own, .encoding = own ? NULL : s->facts.database_encoding};
    TRY(copy_text(s, source, text));
    const char *copy = source->text.p;
    Arena *outer = s->cx.arena;
    s->cx.arena = a;
    Status st = parse_sql(&env, &s->cx, copy, text.len, &list);
    s->cx.arena = outer;
    if (st != ST_OK) {
        return st;
    }
    source->statements = ARENA_ARRAY(a, Statement, list->count);
    if (source->statements == NULL) {
        return ctx_nomem(&s->cx, list->count * sizeof(Statement));
    }
    for (size_t i = 0; i < list->count; i++) {
        const AstRawStmt *raw = &list->items[i];
        source->statements[i] = (Statement){.source = source, .tree = raw->stmt, .text = {copy + raw->begin, raw->len}};
    }
    source->n = (uint32_t)list->count;
    return ST_OK;
}

static Status source_of(Session *s, Str text, bool own, Source **out)
{
    Source *source;
    TRY(source_empty(s, &source));
    Status st = fill(s, source, text, own);
    if (st != ST_OK) {
        source_release(s, source);
        return st;
    }
    *out = source;
    return ST_OK;
}

Status source_new(Session *s, Str text, Source **out)
{
    return source_of(s, text, false, out);
}

bool source_has_old_strings(const Session *s, Str text)
{
    return UNLIKELY(!setting_on(s->settings, SETTING_standard_conforming_strings)) && text.len > 0 &&
           memchr(text.p, '\\', text.len) != NULL;
}

Status source_of_client(Session *s, Str text, Source **out)
{
    StrBuf standard;
    if (!source_has_old_strings(s, text)) {
        return source_new(s, text, out);
    }
    strbuf_init(&standard, &s->budget);
    old_strings_read(text, &standard);
    const Status st = standard.failed ? ctx_nomem(&s->cx, text.len) : source_new(s, strbuf_str(&standard), out);
    strbuf_done(&standard);
    return st;
}

Status source_own(Session *s, Str text, Source **out)
{
    return source_of(s, text, true, out);
}

static Status share_text(Session *s, Source *source, const Source *from)
{
    Text *original = text_of(from);
    if (original->shared == NULL) {
        Source *shared;
        TRY(source_empty(s, &shared));
        Status st = copy_text(s, shared, from->text);
        if (st != ST_OK) {
            source_release(s, shared);
            return st;
        }
        original->shared = text_of(shared)->shared = shared;
    }
    source->text = source_hold(original->shared)->text;
    return ST_OK;
}

Status source_copy(Session *s, const Source *from, const AstNode *tree, Str text, Source **out)
{
    Source *source;
    TRY(source_empty(s, &source));
    Arena *a = &source->arena;
    source->statements = ARENA_NEW(a, Statement);
    AstNode *own_tree = NULL;
    Status st =
        source->statements == NULL ? ctx_nomem(&s->cx, sizeof(Statement)) : ast_copy(&s->cx, a, tree, &own_tree);
    if (st == ST_OK) {
        st = from->n > 1 ? share_text(s, source, from) : copy_text(s, source, from->text);
    }
    if (st != ST_OK) {
        source_release(s, source);
        return st;
    }
    const char *copy = source->text.p;
    source->n = 1;
    source->statements[0] =
        (Statement){.source = source, .tree = own_tree, .text = {copy + (text.p - from->text.p), text.len}};
    *out = source;
    return ST_OK;
}

Statement *source_only_statement(Source *source)
{
    return source->n == 1 && source->statements[0].tree != NULL ? &source->statements[0] : NULL;
}

AstNode *statement_tree(const Statement *st)
{
    return st->tree;
}

uint64_t statement_fingerprint(Statement *st)
{
    if (st->fingerprint == 0) {
        st->fingerprint = normalize_fingerprint(st->text);
    }
    return st->fingerprint;
}

Source *source_hold(Source *source)
{
    source->references++;
    return source;
}

void source_release(Session *s, Source *source)
{
    if (source == NULL || --source->references > 0) {
        return;
    }
    for (uint32_t i = 0; i < source->n; i++) {
        statement_forget_plan(s, &source->statements[i]);
        source_release(s, source->statements[i].for_rows);
    }
    Source *shared = source->text.p != NULL ? text_of(source)->shared : NULL;
    if (shared != source) {
        source_release(s, shared);
    }
    arena_reset(&source->arena);
    source->text = (Str){0};
    source->statements = NULL;
    source->n = 0;
    source->gaps = NULL;
    source->n_gaps = source->n_params = 0;
    if (s->own->statements.spare == NULL) {
        s->own->statements.spare = source;
    } else {
        arena_done(&source->arena);
        mem_free(&s->budget, source, sizeof *source);
    }
}

/* ---- plans ---- */

static Plan *plan_empty(Session *s)
{
    Plan *p = s->own->plans.spare;
    s->own->plans.spare = NULL;
    if (p == NULL) {
        p = mem_alloc0(&s->budget, sizeof *p);
        if (p != NULL) {
            arena_init(&p->arena, &s->budget, PLAN_ARENA_BYTES);
        }
    }
    return p;
}

const LogicalStatement *plan_logical(const Plan *p)
{
    return p->logical;
}

PhysicalPlan *plan_physical(const Plan *p)
{
    return p->physical;
}

const LogicalColumns *plan_columns(const Plan *p)
{
    return p->logical->call != NULL ? &p->logical->call->columns : &p->physical->output;
}

Plan *plan_keep(Plan *p)
{
    p->references++;
    return p;
}

void plan_env(const Plan *p, ExecEnv *env)
{
    env->uses = p->logical->uses;
    env->n_uses = p->logical->n_uses;
    env->vector_size = p->logical->row_by_row ? 1 : env->vector_size;
}

/* The coordinator has checked the privileges, but only this group knows its own loans. */
static Status check_loans_of_group(Session *s, const LogicalStatement *l)
{
    for (uint32_t i = 0; i < l->n_relations; i++) {
        TRY(s->superuser ? ST_OK : catalog_check_loans(&s->cx, &s->view, l->relations[i]->oid, s->role));
        TRY(l->read_only ? ST_OK : restoring_admit_table(s, l->relations[i]));
    }
    return ST_OK;
}

Status plan_start(Session *s, Plan *p, ExecEnv *env, Exec **out)
{
    if (UNLIKELY(s->own->access.loaded_table != 0)) {
        TRY(restoring_admit_plan(s, p->logical));
    }
    if (UNLIKELY(s->own->cluster.participant != NULL)) {
        TRY(check_loans_of_group(s, p->logical));
    }
    Exec *e = plan_take_executor(s, p);
    plan_env(p, env);
    if (e != NULL && exec_again(e, env)) {
        *out = e;
        return ST_OK;
    }
    exec_free(e);
    return exec_start(env, p->physical, out);
}

/* It shares the bound statement of `p`. */
static void drop_uncut(Session *s, Plan *p)
{
    if (UNLIKELY(p->uncut != NULL)) {
        exec_free(plan_take_executor(s, p->uncut));
        plan_release(p->uncut->physical);
        mem_free(&s->budget, p->uncut, sizeof *p);
        p->uncut = NULL;
    }
    p->lacks_uncut = false;
}

void plan_clear(Plan *p)
{
    plan_tables_done(p);
    cat_reads_done(&p->reads);
    BindCatalog catalog = bind_catalog(NULL); /* releasing needs no view */
    plan_release(p->physical);
    logical_release(&catalog, p->bound_by == NULL ? p->logical : NULL);
}

void plan_drop(Session *s, Plan *p)
{
    if (p == NULL || --p->references > 0) {
        return;
    }
    exec_free(plan_take_executor(s, p));
    plan_drop(s, p->next_variant);
    p->next_variant = NULL;
    drop_uncut(s, p);
    plan_clear(p);
    plan_drop(s, p->bound_by);
    p->bound_by = NULL;
    arena_reset(&p->arena);
    p->physical = NULL;
    p->logical = NULL;
    if (s->own->plans.spare == NULL) {
        s->own->plans.spare = p;
    } else {
        arena_done(&p->arena);
        mem_free(&s->budget, p, sizeof *p);
    }
}

/*
 * As PostgreSQL guesses: the pages there are now, as densely filled as ANALYZE found them, or else as the columns' likely widths let them be.
 * Before its first ANALYZE a table has ten pages at least: it has probably just been made and will grow.
 */
static void relation_size(void *arg, const CatRelation *r, double *out_pages, double *out_rows)
{
    (void)arg;
    enum { ROW_OVERHEAD = 2, STRING_BYTES = 32, NEW_TABLE_PAGES = 10 };
    double width = ROW_OVERHEAD;
    for (uint16_t i = 0; i < r->n_columns; i++) {
        if (!r->columns[i].dropped) {
            PhysType phys = (PhysType)r->columns[i].value_type.phys;
            width += phys == P_STR ? STRING_BYTES : (double)phys_bytes(phys);
        }
    }
    double pages = r->table == NULL ? 0 : object_plain_pages(txn_table_object(r->table));
    double density = r->stat_rows >= 0 && r->stat_pages > 0 ? (double)r->stat_rows / r->stat_pages : PAGE_BYTES / width;
    if (r->stat_rows < 0 && pages < NEW_TABLE_PAGES) {
        pages = NEW_TABLE_PAGES;
    }
    *out_pages = pages;
    if (r->stat_rows >= 0 && r->stat_pages > 0 && pages > r->stat_pages) {
        /* The unused pages behind the table's end are no growth: ANALYZE has not counted them either. */
        const uint32_t length = object_length(txn_table_object(r->table), true);
        pages = length < r->stat_pages ? r->stat_pages : length < pages ? length : pages;
    }
    *out_rows = pages * density;
}

/* The statistics of one column that the planner has got. */
typedef struct Answer {
    struct Answer *next;
    HeldStatistics held;
    CatStatistics without_values;
} Answer;

/* What the planner asks about columns, and what came of it. */
typedef struct Asked {
    Session *s;
    Arena arena; /* the answers, while a plan is made */
    U64Map read; /* those by relation and column: a partition is asked about each time that its scan is priced */
    Answer *answers;
    Status failed;
    bool hides_values;
    bool has_locked; /* for may_read, since: */
    LockMark locks;
} Asked;

static const CatStatistics *fetch_statistics(Asked *a, Oid table, Oid owner, int16_t attnum)
{
    Ctx *cx = &a->s->cx;
    if (a->failed != ST_OK) {
        return NULL;
    }
    Answer *answer = ARENA_NEW(&a->arena, Answer);
    if (answer == NULL) {
        a->failed = ctx_nomem(cx, sizeof *answer);
        return NULL;
    }
    answer->next = a->answers;
    a->answers = answer;
    Arena *outer = cx->arena;
    cx->arena = &a->arena;
    a->failed = catalog_open_statistics(cx, &a->s->view, table, owner, attnum, &answer->held);
    cx->arena = outer;
    const CatStatistics *all = answer->held.statistics;
    if (all == NULL || !a->hides_values) {
        return all;
    }
    answer->without_values = (CatStatistics){.null_fraction = all->null_fraction,
                                             .distinct = all->distinct,
                                             .width = all->width,
                                             .has_correlation = all->has_correlation,
                                             .correlation = all->correlation};
    return &answer->without_values;
}

static void release_answers(Asked *a)
{
    for (const Answer *answer = a->answers; answer != NULL; answer = answer->next) {
        catalog_close_statistics(&answer->held);
    }
    u64map_done(&a->read);
    arena_done(&a->arena);
}

static const CatStatistics *read_statistics(Asked *a, Oid table, Oid owner, int16_t attnum)
{
    const uint64_t key = (uint64_t)owner << 16 | (uint16_t)attnum;
    uint64_t known;
    if (u64map_get(&a->read, key, &known)) {
        return (const CatStatistics *)(uintptr_t)known;
    }
    const CatStatistics *statistics = fetch_statistics(a, table, owner, attnum);
    if (a->failed == ST_OK && !u64map_put(&a->read, key, (uintptr_t)statistics)) {
        a->failed = ctx_nomem(&a->s->cx, sizeof key);
    }
    return statistics;
}

static const CatStatistics *column_statistics(void *arg, const CatRelation *r, int16_t attnum)
{
    return read_statistics(arg, r->oid, r->oid, attnum);
}

static const CatStatistics *key_statistics(void *arg, const CatRelation *r, const CatIndex *x, unsigned key)
{
    return read_statistics(arg, r->oid, x->oid, (int16_t)(key + 1));
}

static const CatJointStatistics *joint_statistics(void *arg, const CatRelation *r)
{
    Asked *a = arg;
    Ctx *cx = &a->s->cx;
    const CatJointStatistics *found = NULL;
    if (a->hides_values) {
        return NULL;
    }
    Arena *outer = cx->arena;
    cx->arena = &a->arena;
    a->failed = a->failed == ST_OK ? catalog_joint_statistics(cx, &a->s->view, r->oid, &found) : a->failed;
    cx->arena = outer;
    return found;
}

/* The plan may turn out not to need the table, so it is not waited for, and is locked only until the plan is made. */
static bool may_read(void *arg, const CatRelation *r)
{
    Asked *a = arg;
    Session *s = a->s;
    bool is_current = false;
    if (a->failed != ST_OK) {
        return false;
    }
    if (!a->has_locked) {
        a->has_locked = true;
        a->locks = lock_mark(txn_lock_owner(s->txn));
    }
    const Status st = catalog_try_lock_oid(&s->cx, &s->view, r->oid, LOCK_ACCESS_SHARE);
    if (st != ST_WOULD_BLOCK) {
        a->failed = st == ST_OK ? catalog_is_current(&s->cx, &s->view, r, &is_current) : st;
    }
    return is_current;
}

/* What a plan is made for, beside its statement. */
typedef struct PlanFor {
    const ExprParam *params;    /* of one execution; NULL = any */
    const ExprParam *typical;   /* for the estimates of one that is kept; NULL = none */
    bool is_kept;               /* for further executions */
    bool is_outline;            /* it is only described so far (plan_complete) */
    bool hides_values;          /* of the statistics */
    const GivenRelations *over; /* NULL = none */
    bool cursor;                /* rows may be changed through it */
    bool first_rows;            /* PlanSettings.wants_first_rows */
    bool literals;              /* its parameters stand for literals (text_cache.c) */
    bool rows;                  /* its parameters are the columns of rows that are handed in */
    bool prepared;              /* by PREPARE: it sees nothing of the routine that runs it */
    bool leaves_members;        /* the caller locks them */
    BindRewrite *product;       /* which one, of a statement that is rewritten; NULL = the statement itself */
} PlanFor;

static Status plan_rows(Session *s, const LogicalStatement *l, SplitRows rows, const PlanFor *use, PhysicalPlan **out_plan)
{
    /* A placed database is planned as on a single server, which counts as the home group. */
    const bool is_placed = catalog_view_is_placed(&s->view);
    const SplitOptions split = {&s->view, is_placed ? GROUP_HOME : session_group(s), rows, s->engine->links != NULL && !is_placed};
    Asked asked = {.s = s, .hides_values = use->hides_values};
    const PlanStatistics statistics = {
        .arg = &asked,
        .relation = relation_size,
        .column = column_statistics,
        .key = key_statistics,
        .joint = joint_statistics,
        .describe_foreign = foreign_tables_describe,
        .may_read = l->late_env != NULL ? may_read : NULL,
        .facts = use->hides_values ? NULL : &s->facts, /* without them no index is probed for a value */
        .snapshot = txn_snapshot_ts(s->txn),
        .params = use->params,
        .typical = use->typical,
        .wants_guards = use->is_kept,
        .group = split.here,
    };
    arena_init(&asked.arena, &s->budget, STATISTICS_ARENA_BYTES);
    u64map_init(&asked.read, &s->budget);
    PlanSettings settings = s->own->config.planning;
    settings.narrow_reads = txn_records_reads(s->txn);
    settings.wants_first_rows = use->first_rows;
    settings.unindexed = s->own->in_use.filling.table;
    const Status st = plan_split_statement(&s->cx, l, &split, &settings, &statistics, &s->engine->registry, out_plan);
    release_answers(&asked);
    if (asked.has_locked) {
        lock_release_since(txn_lock_owner(s->txn), asked.locks);
    }
    return st == ST_OK ? asked.failed : st;
}

/* Each group runs a definition, and checks a foreign key, over its own rows. */
static SplitRows rows_meant(const Frame *f)
{
    const FrameOptions *o = &f->options;
    if (o->stored_rows || (o->internal && f->defines && o->refreshed == 0)) {
        return o->stored_rows ? SPLIT_STORED : SPLIT_OWNED;
    }
    return o->internal && o->leaves_events ? SPLIT_OWNED : SPLIT_ALL;
}

Status session_plan_logical(Session *s, const LogicalStatement *l, const ExprParam *params, PhysicalPlan **out_plan)
{
    return plan_rows(s, l, rows_meant(s->own->frame), &(PlanFor){.params = params}, out_plan);
}

Status session_plan_fragment(Session *s, const LogicalStatement *l, const ExprParam *params, PhysicalPlan **out_plan)
{
    return plan_rows(s, l, SPLIT_OWNED, &(PlanFor){.params = params}, out_plan);
}

Status session_plan_without_values(Session *s, const LogicalStatement *l, PhysicalPlan **out_plan)
{
    return plan_rows(s, l, SPLIT_OWNED, &(PlanFor){.hides_values = true}, out_plan);
}

/* Returns whether both plans give their result columns in the same representations. */
static bool have_same_output(const PhysicalPlan *a, const PhysicalPlan *b)
{
    bool are_same = a->output.n == b->output.n;
    for (uint32_t i = 0; are_same && i < a->output.n; i++) {
        const ValueType *x = &a->root->types[i], *y = &b->root->types[i];
        are_same = x->phys == y->phys && x->scale == y->scale;
    }
    return are_same;
}

static bool can_stand_in(const PhysicalPlan *uncut, const PhysicalPlan *cut)
{
    return !uncut->wants_params && uncut->n_places == 0 && have_same_output(uncut, cut);
}

Status plan_uncut(Session *s, Plan *p, bool *out_has)
{
    if (p->uncut == NULL && !p->lacks_uncut && p->physical->statement->split->may_run_uncut) {
        p->uncut = mem_alloc0(&s->budget, sizeof *p);
        if (p->uncut == NULL) {
            return ctx_nomem(&s->cx, sizeof *p);
        }
        p->uncut->logical = p->logical;
        const Status st = session_plan_fragment(s, p->logical, NULL, &p->uncut->physical);
        if (st != ST_OK || !can_stand_in(p->uncut->physical, p->physical)) {
            drop_uncut(s, p);
            p->lacks_uncut = st == ST_OK;
        }
        TRY(st);
    }
    *out_has = p->uncut != NULL && plan_suits(p->uncut->physical, txn_snapshot_ts(s->txn));
    return ST_OK;
}

/* The checks and actions of constraints see all rows; a materialized view gets those that its owner sees. */
static bool obeys_policies(const Session *s)
{
    const FrameOptions *o = &s->own->frame->options;
    return !o->internal || o->refreshed != 0;
}

static Status bind_tree(Session *s, const BindEnv *env, AstNode *tree, Plan *p)
{
    static const Oid catalog_path[] = {OID_PG_CATALOG};
    const Oid *path = s->view.path;
    const unsigned n_path = s->view.n_path;
    if (env->catalog_path) {
        s->view.path = catalog_path;
        s->view.n_path = ARRAY_LEN(catalog_path);
    }
    const AstCopyStmt *copy = (const AstCopyStmt *)tree; /* COPY FROM is planned as an INSERT */
    const Status st = tree->tag == AST_COPY_STMT
                          ? bind_copy_from(&s->cx, env, copy, &p->logical)
                          : bind_statement_with_domains(&s->cx, env, tree, &p->logical, &p->param_domains);
    if (env->catalog_path) {
        s->view.path = path;
        s->view.n_path = n_path;
    }
    return st;
}

static Status make_plan(Session *s, Plan *p, AstNode *tree, Str text, const Oid *given, uint32_t n_given,
                        const PlanFor *use)
{
    BindCatalog catalog = bind_catalog(&s->view);
    const Frame *frame = s->own->frame;
    const GivenRelations *over = use->over != NULL || use->prepared ? use->over : frame->tables;
    catalog.given = over != NULL ? over->v : NULL;
    catalog.n_given = over != NULL ? over->n : 0;
    p->has_variables = frame->variables != NULL && !use->prepared;
    p->reads_past = as_of_applies(s);
    p->is_replica = session_is_replica(s);
    BindRewrite itself = {.depth = 0}, *rewrite = use->product != NULL ? use->product : &itself;
    rewrite->is_replica = p->is_replica;
    const bool is_internal = frame->options.internal;
    const BindEnv env = {.catalog = &catalog,
                         .registry = &s->engine->registry,
                         .facts = &s->facts,
                         .text = text.p,
                         .text_len = text.len,
                         .param_types = given,
                         .n_params = n_given,
                         .params_are_literals = use->literals,
                         .params_are_rows = use->rows,
                         .policy_view = obeys_policies(s) ? &s->view : NULL,
                         .user = frame->options.role != 0 ? frame->options.role : s->role,
                         .starter = s->role,
                         .author = p->key.names.author,
                         .is_validation = frame->options.internal && frame->options.author != 0,
                         .refreshed = s->own->frame->options.refreshed,
                         .refreshes_query = s->own->frame->options.refreshes_query,
                         .is_cursor = use->cursor && !p->reads_past,
                         .reads_past = p->reads_past,
                         .locks_late = !p->reads_past,
                         .catalog_path = (is_internal && !frame->options.refreshes_query) || text_asks_for_catalog_path(text),
                         .rewrite = is_internal || tree->tag == AST_COPY_STMT ? NULL : rewrite,
                         .restores = authors_run_for_restore(s),
                         .variables = p->has_variables ? &frame->variables->names : NULL};
    TRY(bind_tree(s, &env, tree, p));
    p->has_rules = rewrite->has_rules;
    p->is_rewritten = rewrite->is_replaced || rewrite->n_steps > 0;
    p->written_catalog = rewrite->catalog;
    p->narrow_reads = txn_records_reads(s->txn);
    p->pages = plan_table_pages(p->logical);
    if (use->is_outline && !p->is_rewritten && plan_may_outline(p->logical)) {
        return plan_outline(&s->cx, p->logical, &p->physical);
    }
    return plan_rows(s, p->logical, rows_meant(frame), use, &p->physical);
}

/* An empty plan that knows what it is made under. */
static Plan *plan_for_now(Session *s)
{
    Plan *p = plan_empty(s);
    if (p == NULL) {
        return NULL;
    }
    p->references = 1;
    plan_record_context(s, p);
    p->has_rules = p->is_rewritten = false;
    p->param_domains = NULL;
    p->custom_nodes = 0;
    p->trials = (PlanTrials){0};
    return p;
}

static Status new_plan(Session *s, AstNode *tree, Str text, const Oid *given, uint32_t n_given, const PlanFor *use,
                       Plan **out_plan)
{
    Plan *p = plan_for_now(s);
    if (p == NULL) {
        return ctx_nomem(&s->cx, sizeof *p);
    }
    Arena *outer = s->cx.arena;
    s->cx.arena = &p->arena;
    const uint64_t regclass_reads = s->view.regclass_reads, immutable_calls = s->own->routines.immutable_calls;
    const uint64_t times = relative_times_read(); /* the body of an inlined function may say 'now' */
    CatReadSet *reads = catalog_record_reads(&s->view, &p->reads);
    Status st = make_plan(s, p, tree, text, given, n_given, use);
    catalog_record_reads(&s->view, reads);
    p->has_folded_routine = s->own->routines.immutable_calls != immutable_calls || relative_times_read() != times;
    p->names_relations = s->view.regclass_reads != regclass_reads;
    p->key.flushes = s->own->plan_cache.flushes; /* a function that was folded may have changed a setting */
    s->cx.arena = outer;
    if (st != ST_OK) {
        plan_drop(s, p);
        return st;
    }
    *out_plan = p;
    return ST_OK;
}

/* Plans p->logical, which was bound earlier, and adds what the planner reads in the catalog to the read set of `p`. */
static Status plan_bound_statement(Session *s, Plan *p, const PlanFor *use, PhysicalPlan **out_plan)
{
    Arena *outer = s->cx.arena;
    const uint64_t immutable_calls = s->own->routines.immutable_calls;
    s->cx.arena = &p->arena;
    CatReadSet *reads = catalog_record_reads(&s->view, &p->reads);
    const Status st = plan_rows(s, p->logical, rows_meant(s->own->frame), use, out_plan);
    catalog_record_reads(&s->view, reads);
    s->cx.arena = outer;
    p->has_folded_routine |= s->own->routines.immutable_calls != immutable_calls;
    return st;
}

Status plan_new(Session *s, AstNode *tree, Str text, const Oid *given, uint32_t n_given, Plan **out_plan)
{
    return plan_new_over(s, tree, text, given, n_given, NULL, out_plan);
}

static Status new_current_plan(Session *s, AstNode *tree, Str text, const Oid *given, uint32_t n_given,
                               const PlanFor *use, Plan **out_plan)
{
    for (;;) { /* What is locked stays as it is, so each further round follows the DDL of another transaction. */
        Plan *p = NULL;
        bool is_current = true;
        TRY(new_plan(s, tree, text, given, n_given, use, &p));
        Status st = plan_lock_shards(s, p, &is_current);
        if (st == ST_OK && is_current && !use->leaves_members) {
            st = plan_lock_members(s, p, use->params, LOCK_WAIT, &is_current);
        }
        if (st == ST_OK && is_current) {
            *out_plan = p;
            return ST_OK;
        }
        plan_drop(s, p);
        TRY(st);
    }
}

static Status new_whole_plan(Session *s, AstNode *tree, Str text, const Oid *given, uint32_t n_given,
                             const PlanFor *use, Plan **out_plan)
{
    Plan *p = NULL;
    TRY(new_current_plan(s, tree, text, given, n_given, use, &p));
    const Status st = rewritten_refuse(s, p);
    plan_drop(s, st != ST_OK ? p : NULL);
    *out_plan = st == ST_OK ? p : *out_plan;
    return st;
}

Status plan_new_over(Session *s, AstNode *tree, Str text, const Oid *given, uint32_t n_given,
                     const GivenRelations *over, Plan **out_plan)
{
    return new_whole_plan(s, tree, text, given, n_given, &(PlanFor){.over = over}, out_plan);
}

Status plan_new_unlocked(Session *s, AstNode *tree, Str text, const Oid *given, uint32_t n_given,
                         const GivenRelations *over, const ExprParam *params, Plan **out_plan)
{
    const PlanFor use = {.params = params, .over = over, .leaves_members = true};
    return new_whole_plan(s, tree, text, given, n_given, &use, out_plan);
}

static Status param_types(Session *s, const LogicalStatement *l, Oid **out_types)
{
    *out_types = ARENA_ARRAY(s->cx.arena, Oid, l->n_params + 1u);
    if (*out_types == NULL) {
        return ctx_nomem(&s->cx, l->n_params * sizeof(Oid));
    }
    for (uint32_t i = 0; i < l->n_params; i++) {
        (*out_types)[i] = type_declared(&l->params[i]);
    }
    return ST_OK;
}

Status plan_product(Session *s, const Portal *portal, BindRewrite *io_product, Plan **out_plan)
{
    const Statement *st = portal->statement;
    const Plan *whole = portal->plan;
    const PlanFor use = {
        .params = portal->params, .prepared = !whole->has_variables && st->analysed, .product = io_product};
    Oid *types = NULL;
    TRY(param_types(s, whole->logical, &types));
    return new_current_plan(s, st->tree, st->source->text, types, whole->logical->n_params, &use, out_plan);
}

Status plan_with_params(Session *s, const Statement *st, const ExprParam *params, Plan **io_plan)
{
    Plan *p;
    const LogicalStatement *l = (*io_plan)->logical;
    Oid *types = NULL;
    TRY(param_types(s, l, &types));
    const PlanFor use = {.params = params,
                         .cursor = st->is_cursor,
                         .first_rows = st->wants_first_rows,
                         .rows = st->takes_rows,
                         .prepared = !(*io_plan)->has_variables && st->analysed};
    const uint32_t n_params = l->n_params;
    for (bool is_current = false; !is_current;) {
        TRY(new_plan(s, st->tree, st->source->text, types, n_params, &use, &p));
        plan_drop(s, *io_plan);
        *io_plan = p;
        TRY(plan_may_run(s, p));
        TRY(plan_lock_members(s, p, params, LOCK_WAIT, &is_current));
    }
    return ST_OK;
}

/* Makes a plan for one execution that shares the bound statement of `bound`. */
static Status new_custom_plan(Session *s, const Statement *st, Plan *bound, const ExprParam *params, Plan **out_plan)
{
    Plan *p = plan_for_now(s);
    if (p == NULL) {
        return ctx_nomem(&s->cx, sizeof *p);
    }
    p->bound_by = plan_keep(bound);
    p->logical = bound->logical;
    p->has_variables = bound->has_variables;
    p->reads_past = bound->reads_past;
    p->has_rules = bound->has_rules;
    p->is_replica = bound->is_replica;
    p->is_rewritten = bound->is_rewritten;
    p->written_catalog = bound->written_catalog;
    p->names_relations = bound->names_relations;
    p->has_folded_routine = bound->has_folded_routine;
    p->checked_locks = bound->checked_locks;
    p->checked_generation = bound->checked_generation;
    p->narrow_reads = txn_records_reads(s->txn);
    p->pages = bound->pages;
    const Status status = plan_bound_statement(s, p, &(PlanFor){.params = params, .first_rows = st->wants_first_rows}, &p->physical);
    if (status != ST_OK) {
        plan_drop(s, p);
        return status;
    }
    *out_plan = p;
    return ST_OK;
}

Status plan_for_params(Session *s, Statement *st, const ExprParam *params, Plan **io_plan)
{
    Plan *bound = *io_plan;
    const bool is_timed = s->own->stats.tracks_planning && bound->physical->is_outline;
    const StatsMark begin = is_timed ? stats_mark(s) : (StatsMark){0};
    bool is_current = false;
    TRY(new_custom_plan(s, st, bound, params, io_plan));
    bound->custom_nodes += (*io_plan)->physical->n_nodes;
    plan_drop(s, bound);
    if (is_timed) {
        stats_planned(s, st, &begin);
    }
    const Status status = plan_lock_members(s, *io_plan, params, LOCK_TRY, &is_current);
    if (status == ST_WOULD_BLOCK || (status == ST_OK && !is_current)) {
        return plan_with_params(s, st, params, io_plan);
    }
    return status;
}

Status plan_stand_in(Session *s, const Statement *st, Plan *generic, const ExprParam *params, Plan **out_plan)
{
    Plan *custom = NULL;
    bool is_current = false;
    TRY(new_custom_plan(s, st, generic, params, &custom));
    const Status status = plan_lock_members(s, custom, params, LOCK_TRY, &is_current);
    if (status == ST_OK && is_current && have_same_output(custom->physical, generic->physical)) {
        *out_plan = custom;
        return ST_OK;
    }
    plan_drop(s, custom);
    *out_plan = NULL;
    return status == ST_WOULD_BLOCK ? ST_OK : status;
}

static bool same_columns(const LogicalColumns *a, const LogicalColumns *b)
{
    if (a->n != b->n) {
        return false;
    }
    for (uint32_t i = 0; i < a->n; i++) {
        if (a->v[i].type.oid != b->v[i].type.oid || a->v[i].type.typmod != b->v[i].type.typmod ||
            strcmp(a->v[i].name, b->v[i].name) != 0) {
            return false;
        }
    }
    return true;
}

static Status check_populated(Session *s, const CatRelation *rel)
{
    if (rel->kind != 'm' || rel->populated || rel->oid == s->own->frame->options.refreshed) {
        return ST_OK;
    }
    Status st = err_set(&s->error, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                        "materialized view \"%s\" has not been populated", rel->name);
    err_hint(&s->error, "Use the REFRESH MATERIALIZED VIEW command.");
    return st;
}

/*
 * pg_dump sets restrict_nonsystem_relation_kind, so that a view or a foreign table that is put in a table's place cannot
 * run as the dumping role.
 */
static Status check_restricted(Session *s, const CatRelation *rel)
{
    if (cat_is_foreign(rel)) {
        return foreign_tables_check_allowed(s);
    }
    if (rel->kind != 'v' || rel->oid < OID_FIRST_NORMAL ||
        !setting_list_has(setting_str(s->settings, SETTING_restrict_nonsystem_relation_kind), STR_LIT("view"))) {
        return ST_OK;
    }
    return err_set(&s->error, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "access to non-system view \"%s\" is restricted",
                   rel->name);
}

/* PGAPPNAME replaces the program's name, so its query for the memberships counts too. Every version has this condition. */
static bool is_pg_dumpall(const Session *s)
{
    static const char condition[] = " WHERE NOT (ur.rolname ~ '^pg_' AND um.rolname ~ '^pg_')ORDER BY ";
    const struct Activity *a = &s->own->activity; /* only this thread writes it */
    return str_eq(setting_str(s->settings, SETTING_application_name), STR_LIT("pg_dumpall")) ||
           memmem(a->query, a->query_len, condition, strlen(condition)) != NULL;
}

/* A dump without SET FALSE or INHERIT FALSE would grant more when it is restored. */
static Status check_dumped(Session *s, const CatRelation *rel)
{
    return rel->oid == cat_table_defs[CAT_pg_auth_members].oid && s->facts.postgres_version < 16 && is_pg_dumpall(s)
               ? catalog_check_plain_memberships(&s->cx, &s->view)
               : ST_OK;
}

/* With row_security = off a statement gets all rows or none: pg_dump relies on that. */
static Status refuse_policies(Session *s, const CatRelation *rel)
{
    const Status st = err_set(&s->error, ST_INSUFFICIENT_PRIVILEGE,
                              "query would be affected by row-level security policy for table \"%s\"", rel->name);
    if (rel->force_row_security && rel->owner == s->role) {
        err_hint(&s->error,
                 "To disable the policy for the table's owner, use ALTER TABLE NO FORCE ROW LEVEL SECURITY.");
    }
    return st;
}

static Status check_relations(Session *s, const LogicalStatement *l)
{
    for (uint32_t i = 0; i < l->n_relations; i++) {
        /* Its owner may fill it, whatever its ACL says. */
        bool refreshed =
            l->relations[i]->oid == s->own->frame->options.refreshed && s->own->frame->options.refreshes_query;
        TRY(check_populated(s, l->relations[i]));
        TRY(check_restricted(s, l->relations[i]));
        TRY(check_dumped(s, l->relations[i]));
        const bool code_sees_rows = !obeys_policies(s) || (l->wanted[i] & (ACL_UPDATE | ACL_DELETE)) != 0;
        TRY(code_sees_rows ? restoring_admit_table(s, l->relations[i]) : ST_OK);
        TRY(l->wanted[i] != 0 && !refreshed && l->relations[i]->oid != s->own->plans.created_as
                ? catalog_may_use_columns(&s->cx, &s->view, l->relations[i], l->wanted[i], l->uses, l->n_uses, l->as[i])
                : ST_OK);
    }
    return ST_OK;
}

Status plan_may_run(Session *s, Plan *p)
{
    const LogicalStatement *l = p->logical;
    if (UNLIKELY(l->secured != NULL) && !setting_on(s->settings, SETTING_row_security)) {
        return refuse_policies(s, l->secured);
    }
    TRY(UNLIKELY(s->own->frame->n_defined > 0) ? in_use_admit(s, l) : ST_OK);
    if (LIKELY(p->rights_serial == s->own->names.rights_serial)) {
        return UNLIKELY(p->reads_matview) ? projections_require_maintained(s, l) : ST_OK;
    }
    CatReadSet *reads = catalog_record_reads(&s->view, &p->reads);
    const Status st = check_relations(s, l);
    catalog_record_reads(&s->view, reads);
    TRY(st);
    p->rights_serial = s->own->names.rights_serial;
    p->reads_matview = false;
    for (uint32_t i = 0; i < l->n_relations; i++) {
        p->reads_matview |= l->relations[i]->kind == 'm';
    }
    return p->reads_matview ? projections_require_maintained(s, l) : ST_OK;
}

static PlanFor kept_use(const Statement *st)
{
    return (PlanFor){.is_kept = true,
                     .first_rows = st->wants_first_rows,
                     .cursor = st->is_cursor,
                     .literals = st->source->n_params > 0,
                     .rows = st->takes_rows,
                     .prepared = st->from_sql || st->analysed};
}

/* The values have been read for the first plan, which may have kept to tables that their names no longer mean. */
static bool means_the_same(const Plan *first, const Plan *p)
{
    const LogicalStatement *a = first->logical, *b = p->logical;
    bool same = a->n_params == b->n_params && a->n_relations == b->n_relations;
    for (uint32_t i = 0; same && i < a->n_relations; i++) {
        same = a->relations[i]->oid == b->relations[i]->oid;
    }
    for (uint32_t i = 0; same && i < a->n_params; i++) {
        same = a->params[i].oid == b->params[i].oid && a->params[i].phys == b->params[i].phys &&
               a->params[i].scale == b->params[i].scale;
    }
    return same && same_columns(plan_columns(first), plan_columns(p));
}

Status plan_new_variant(Session *s, const Statement *st, const Plan *first, const ExprParam *typical, Plan **out_plan)
{
    Plan *p = NULL;
    Oid *types = NULL;
    PlanFor use = kept_use(st);
    use.typical = typical;
    use.prepared &= !first->has_variables;
    TRY(param_types(s, first->logical, &types));
    kept_plans_make_room(s);
    TRY(new_plan(s, st->tree, st->source->text, types, first->logical->n_params, &use, &p));
    if (!means_the_same(first, p)) {
        plan_drop(s, p);
        return ST_NOT_FOUND;
    }
    *out_plan = p;
    return ST_OK;
}

/*
 * Returns whether the statement is being analysed for a client or is a routine's for one run, and is of a kind whose
 * plan can depend on its parameter values.
 */
static bool may_plan_later(const Session *s, const Statement *st)
{
    const bool is_first_run =
        st->is_dynamic ? !st->is_cursor : st->may_run_once && !st->analysed && s->own->frame->parent == NULL;
    return is_first_run && st->tree->tag != AST_CALL_STMT && st->tree->tag != AST_INSERT_STMT;
}

Status statement_plan_again(Session *s, Statement *st)
{
    Plan *p;
    const Oid *types = st->analysed ? st->params : st->given;
    PlanFor use = kept_use(st);
    use.is_outline = may_plan_later(s, st);
    kept_plans_make_room(s);
    const bool is_timed = s->own->stats.tracks_planning;
    const StatsMark begin = is_timed ? stats_mark(s) : (StatsMark){0};
    TRY(new_plan(s, st->tree, st->source->text, types, st->analysed ? st->n_params : st->n_given, &use, &p));
    if (is_timed && !p->physical->is_outline) {
        stats_planned(s, st, &begin);
    }
    if (st->analysed && st->columns != NULL && !same_columns(st->columns, plan_columns(p))) {
        plan_drop(s, p);
        Status failed = err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "cached plan must not change result type");
        err_routine(&s->error, "RevalidateCachedQuery");
        return failed;
    }
    st->is_replanned = st->analysed;
    statement_keep_plan(s, st, p);
    return ST_OK;
}

Status plan_complete(Session *s, Statement *st, Plan *p)
{
    ASSERT(p->physical->is_outline);
    const PlanFor use = kept_use(st);
    const bool is_timed = s->own->stats.tracks_planning;
    const StatsMark begin = is_timed ? stats_mark(s) : (StatsMark){0};
    PhysicalPlan *generic = NULL;
    TRY(plan_bound_statement(s, p, &use, &generic));
    plan_release(p->physical);
    p->physical = generic;
    p->narrow_reads = txn_records_reads(s->txn);
    p->pages = plan_table_pages(p->logical);
    kept_plan_measure(s, p);
    if (is_timed) {
        stats_planned(s, st, &begin);
    }
    return ST_OK;
}

static Status make_bound_plan(Session *s, Plan *p, PlanBinder *bind, void *arg, SplitRows rows)
{
    p->has_variables = false;
    p->names_relations = false;
    p->reads_past = as_of_applies(s);
    TRY(bind(arg, s, &p->logical));
    p->narrow_reads = txn_records_reads(s->txn);
    p->pages = plan_table_pages(p->logical);
    p->definitions = definitions_seen(s);
    return plan_rows(s, p->logical, rows, &(PlanFor){0}, &p->physical);
}

Status plan_new_bound(Session *s, PlanBinder *bind, void *arg, SplitRows rows, Plan **out_plan)
{
    Plan *p = plan_for_now(s);
    if (p == NULL) {
        return ctx_nomem(&s->cx, sizeof *p);
    }
    Arena *outer = s->cx.arena;
    s->cx.arena = &p->arena;
    const Status st = make_bound_plan(s, p, bind, arg, rows);
    s->cx.arena = outer;
    if (st != ST_OK) {
        plan_drop(s, p);
        return st;
    }
    *out_plan = p;
    return ST_OK;
}

/* ---- prepared statements ---- */

Status columns_copy(Ctx *cx, Arena *a, const LogicalColumns *from, const LogicalColumns **out)
{
    LogicalColumns *to = ARENA_NEW(a, LogicalColumns);
    LogicalColumn *v = ARENA_ARRAY(a, LogicalColumn, from->n);
    if (to == NULL || v == NULL) {
        return ctx_nomem(cx, from->n * sizeof *v);
    }
    for (uint32_t i = 0; i < from->n; i++) {
        v[i] = from->v[i];
        v[i].name = arena_strdup(a, from->v[i].name);
        if (v[i].name == NULL) {
            return ctx_nomem(cx, sizeof *v);
        }
    }
    *to = (LogicalColumns){v, from->n};
    *out = to;
    return ST_OK;
}

static Status note_param_domains(Session *s, Statement *st, const Oid *domains)
{
    Oid *types = ARENA_ARRAY(&st->source->arena, Oid, st->n_params);
    if (types == NULL) {
        return ctx_nomem(&s->cx, st->n_params * sizeof(Oid));
    }
    for (uint32_t i = 0; i < st->n_params; i++) {
        types[i] = domains[i] != 0 ? domains[i] : st->params[i];
    }
    st->params_with_domains = types;
    return ST_OK;
}

static Status note_params(Session *s, Statement *st, const Plan *p)
{
    const LogicalStatement *l = p->logical;
    Oid *params = ARENA_ARRAY(&st->source->arena, Oid, l->n_params);
    if (params == NULL) {
        return ctx_nomem(&s->cx, l->n_params * sizeof(Oid));
    }
    for (uint32_t i = 0; i < l->n_params; i++) {
        params[i] = type_declared(&l->params[i]);
    }
    st->params = params;
    st->n_params = l->n_params;
    return p->param_domains != NULL ? note_param_domains(s, st, p->param_domains) : ST_OK;
}

static Status analyse_planned(Session *s, Statement *st)
{
    TRY(session_prepare(s));
    TRY(statement_refresh_plan(s, st));
    TRY(note_params(s, st, st->plan));
    const LogicalColumns *output = plan_columns(st->plan);
    const bool returns_rows = st->tree->tag == AST_SELECT_STMT || output->n > 0; /* a row may have no columns */
    return returns_rows ? columns_copy(&s->cx, &st->source->arena, output, &st->columns) : ST_OK;
}

static Status analyse_command(Session *s, Statement *st)
{
    AstNode *query = tree_query(st->tree);
    st->params = st->given;
    st->n_params = st->n_given;
    AstSelectStmt without_into;
    if (query != NULL && tree_creates_table_as(query)) {
        without_into = *AST_CAST(query, SelectStmt, SELECT_STMT);
        without_into.into = NULL;
        query = &without_into.node;
    }
    if (query != NULL) {
        Plan *p;
        TRY(session_prepare(s));
        TRY(plan_new_unlocked(s, query, st->source->text, st->given, st->n_given, NULL, NULL, &p));
        Status status = note_params(s, st, p);
        plan_drop(s, p);
        TRY(status);
    }
    return command_columns(s, st->tree, &st->source->arena, &st->columns);
}

Status statement_analyse(Session *s, Statement *st)
{
    if (st->analysed || st->tree == NULL) {
        return ST_OK;
    }
    TRY(tree_is_planned(st->tree) || st->tree->tag == AST_CALL_STMT ? analyse_planned(s, st) : analyse_command(s, st));
    st->analysed = true;
    return ST_OK;
}

void statements_init(Session *s)
{
    u64map_init(&s->own->statements.named.map, &s->budget);
    u64map_init(&s->own->portals.named.map, &s->budget);
    TAILQ_INIT(&s->own->plan_cache.kept.queue);
    TAILQ_INIT(&s->own->plan_cache.executors.plans);
    inactive_plans_init(s);
}

void statements_free_spares(Session *s)
{
    SessionPrivate *own = s->own;
    if (own->portals.spare != NULL) {
        arena_done(&own->portals.spare->arena);
        mem_free(&s->budget, own->portals.spare, sizeof *own->portals.spare);
        own->portals.spare = NULL;
    }
    if (own->plans.spare != NULL) {
        arena_done(&own->plans.spare->arena);
        mem_free(&s->budget, own->plans.spare, sizeof *own->plans.spare);
        own->plans.spare = NULL;
    }
    if (own->statements.spare != NULL) {
        arena_done(&own->statements.spare->arena);
        mem_free(&s->budget, own->statements.spare, sizeof *own->statements.spare);
        own->statements.spare = NULL;
    }
}

void statements_done(Session *s)
{
    statements_free_spares(s);
    inactive_plans_done(s);
    u64map_done(&s->own->statements.named.map);
    u64map_done(&s->own->portals.named.map);
}

Status statement_new(Session *s, Str text, const Oid *types, uint32_t n, bool may_run_once, Source **out)
{
    TRY(source_of_client(s, text, out));
    Source *source = *out;
    if (source->n > 1) {
        return err_set(&s->error, ST_SYNTAX_ERROR, "cannot insert multiple commands into a prepared statement");
    }
    if (source->n == 0) { /* an empty text is a statement here */
        source->statements = ARENA_NEW(&source->arena, Statement);
        if (source->statements == NULL) {
            return ctx_nomem(&s->cx, sizeof(Statement));
        }
        source->statements->source = source;
        source->statements->text = source->text;
        source->n = 1;
    }
    Statement *st = &source->statements[0];
    st->given = arena_copy(&source->arena, types, n * sizeof *types);
    st->n_given = n;
    st->may_run_once = may_run_once;
    if (st->given == NULL) {
        return ctx_nomem(&s->cx, n * sizeof *types);
    }
    TRY(block_admits(s, st->tree));
    Status status = statement_firewall_admit(s, st);
    if (status == ST_OK) {
        status = statement_analyse(s, st);
    }
    if (status != ST_OK) {
        audit_statement_failed(s, st, NULL);
    }
    return status;
}
