/*
 * session/statement/explain.c: EXPLAIN: options, and with ANALYZE the execution whose figures are shown.
 */
#include "plan/explain/explain.h"

#include <math.h>
#include <stdio.h>

#include "exec/shard/gather.h"
#include "session/core.h"
#include "session/cluster/distribution.h"

typedef struct Options {
    bool analyze, verbose, costs, buffers, wal, settings, timing, summary, memory, generic_plan;
    const char *serialize; /* "text" or "binary"; NULL = none */
    bool timing_set, summary_set;
    const char *command; /* what is explained */
    bool skips_run;      /* ANALYZE of a statement WITH NO DATA */
    bool fills;          /* the plan is the INSERT behind CREATE TABLE AS, of which only the query is shown */
    ExplainFormat format;
    bool shows_values; /* the plan's parameters stand for literals of the query */
} Options;

/* ---- options ---- */

static Str word_of(const AstNode *arg)
{
    if (arg->tag == AST_STRING) {
        return ((const AstString *)arg)->text;
    }
    const AstConst *c = AST_CAST(arg, Const, CONST);
    return c->kind == AST_CONST_STRING || c->kind == AST_CONST_FLOAT ? c->text
           : c->ival == 1                                            ? STR_LIT("on")
           : c->ival == 0                                            ? STR_LIT("off")
                                                                     : STR_LIT("a number");
}

static Status read_bool(Session *s, const AstDefElem *d, bool *out)
{
    static const char *const yes[] = {"on", "true", "1"}, *const no[] = {"off", "false", "0"};
    Str w = d->arg != NULL ? word_of(d->arg) : STR_LIT("on");
    for (size_t i = 0; i < ARRAY_LEN(yes); i++) {
        if (str_eq_ascii_nocase(w, str_from(yes[i])) || str_eq_ascii_nocase(w, str_from(no[i]))) {
            *out = str_eq_ascii_nocase(w, str_from(yes[i]));
            return ST_OK;
        }
    }
    return err_set(&s->error, ST_SYNTAX_ERROR, "%s requires a Boolean value", d->name.p);
}

static Status read_format(Session *s, const AstDefElem *d, Options *o)
{
    static const char *const names[] = {
        [EXPLAIN_TEXT] = "text", [EXPLAIN_JSON] = "json", [EXPLAIN_XML] = "xml", [EXPLAIN_YAML] = "yaml"};
    Str w = d->arg != NULL ? word_of(d->arg) : STR_LIT("");
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if (str_eq_ascii_nocase(w, str_from(names[i]))) {
            o->format = (ExplainFormat)i;
            return ST_OK;
        }
    }
    Status st = err_set(&s->error, ST_INVALID_PARAMETER_VALUE,
                        "unrecognized value for EXPLAIN option \"format\": \"%.*s\"", (int)w.len, w.p);
    err_position(&s->error, d->node.location + 1);
    return st;
}

static Status read_serialize(Session *s, const AstDefElem *d, Options *o)
{
    const Str w = d->arg != NULL ? word_of(d->arg) : STR_LIT("text");
    o->serialize = str_eq(w, STR_LIT("text")) ? "text" : str_eq(w, STR_LIT("binary")) ? "binary" : NULL;
    return o->serialize != NULL || str_eq(w, STR_LIT("none")) || str_eq(w, STR_LIT("off"))
               ? ST_OK
               : err_set(&s->error, ST_INVALID_PARAMETER_VALUE,
                         "unrecognized value for EXPLAIN option \"serialize\": \"%.*s\"", (int)w.len, w.p);
}

static Status read_option(Session *s, const AstDefElem *d, Options *o)
{
    const struct {
        const char *name;
        bool *value, *set;
    } flags[] = {{"analyze", &o->analyze, NULL},
                 {"verbose", &o->verbose, NULL},
                 {"costs", &o->costs, NULL},
                 {"buffers", &o->buffers, NULL},
                 {"wal", &o->wal, NULL},
                 {"settings", &o->settings, NULL},
                 {"memory", &o->memory, NULL},
                 {"generic_plan", &o->generic_plan, NULL},
                 {"timing", &o->timing, &o->timing_set},
                 {"summary", &o->summary, &o->summary_set}};
    for (size_t i = 0; i < ARRAY_LEN(flags); i++) {
        if (str_eq(d->name, str_from(flags[i].name))) {
            if (flags[i].set != NULL) {
                *flags[i].set = true;
            }
            return read_bool(s, d, flags[i].value);
        }
    }
    if (str_eq(d->name, STR_LIT("format"))) {
        return read_format(s, d, o);
    }
    if (str_eq(d->name, STR_LIT("serialize"))) {
        return read_serialize(s, d, o);
    }
    Status st = err_set(&s->error, ST_SYNTAX_ERROR, "unrecognized EXPLAIN option \"%s\"", d->name.p);
    err_position(&s->error, d->node.location + 1);
    return st;
}

static Status read_options(Session *s, const AstExplainStmt *stmt, Options *out)
{
    Options o = {.costs = true};
    for (uint32_t i = 0; i < stmt->options.count; i++) {
        TRY(read_option(s, AST_CAST(stmt->options.items[i], DefElem, DEF_ELEM), &o));
    }
    if (o.wal && !o.analyze) {
        return err_set(&s->error, ST_INVALID_PARAMETER_VALUE, "EXPLAIN option WAL requires ANALYZE");
    }
    if (o.timing_set && o.timing && !o.analyze) {
        return err_set(&s->error, ST_INVALID_PARAMETER_VALUE, "EXPLAIN option TIMING requires ANALYZE");
    }
    if (o.serialize != NULL && !o.analyze) {
        return err_set(&s->error, ST_INVALID_PARAMETER_VALUE, "EXPLAIN option SERIALIZE requires ANALYZE");
    }
    if (o.generic_plan && o.analyze) {
        return err_set(&s->error, ST_INVALID_PARAMETER_VALUE,
                       "EXPLAIN options ANALYZE and GENERIC_PLAN cannot be used together");
    }
    o.timing = o.timing_set ? o.timing : o.analyze;
    o.summary = o.summary_set ? o.summary : o.analyze;
    *out = o;
    return ST_OK;
}

/* Text but for JSON: there is no type xml. */
Status explain_columns(Session *s, const AstExplainStmt *stmt, Arena *arena, const LogicalColumns **out)
{
    static const LogicalColumn text = {.name = "QUERY PLAN"};
    Options o;
    TRY(read_options(s, stmt, &o));
    LogicalColumns *columns = ARENA_NEW(arena, LogicalColumns);
    LogicalColumn *column = arena_copy(arena, &text, sizeof text);
    if (columns == NULL || column == NULL) {
        return ctx_nomem(&s->cx, sizeof *column);
    }
    column->type = value_type_of(o.format == EXPLAIN_JSON ? OID_JSON : OID_TEXT);
    *columns = (LogicalColumns){column, 1};
    *out = columns;
    return ST_OK;
}

/* ---- ANALYZE ---- */

static ExplainPages pages_between(ExecPages before, ExecPages now)
{
    const double page = PAGE_BYTES;
    return (ExplainPages){.hit = (double)(now.hit - before.hit),
                          .read = (double)(now.read - before.read),
                          .temp_read = ceil((double)(now.temp_read_bytes - before.temp_read_bytes) / page),
                          .temp_written = ceil((double)(now.temp_written_bytes - before.temp_written_bytes) / page),
                          .wal_records = (double)(now.wal_records - before.wal_records),
                          .wal_bytes = (double)(now.wal_bytes - before.wal_bytes)};
}

void explain_actual_of(void *arg, uint32_t node, ExplainActual *out)
{
    const ExecNodeStats *n = exec_node_stats(arg, node);
    *out = (ExplainActual){.startup_ms = (double)n->startup_us / 1000,
                           .total_ms = (double)n->total_us / 1000,
                           .rows = (double)n->rows,
                           .loops = (double)n->loops,
                           .rows_removed = (double)(n->rows_removed + n->rows_rejected),
                           .rows_failed_recheck = (double)n->rows_failed_recheck,
                           .parts_read = (double)n->parts_read,
                           .lookups = (double)n->lookups,
                           .cache_hits = (double)n->cache_hits,
                           .cache_misses = (double)n->cache_misses,
                           .hashed = (double)n->hashed,
                           .sorted = (double)n->sorted,
                           .swapped = (double)n->swapped,
                           .switched = (double)n->switched,
                           .runtime_filters = n->runtime_filters,
                           .workers = n->workers,
                           .inserted = (double)n->merged[LOGICAL_INSERT],
                           .updated = (double)n->merged[LOGICAL_UPDATE],
                           .deleted = (double)n->merged[LOGICAL_DELETE],
                           .pages = pages_between((ExecPages){0}, n->pages),
                           .by_group = exec_remote_rows(arg, node)};
}

static double ms_since(int64_t us)
{
    return (double)(os_monotonic_us() - us) / 1000;
}

/* Converts the rows as for a client, and counts the bytes of their DataRow messages. */
static Status serialize(Session *s, const Portal *p, const Chunk *rows, ExplainOptions *show)
{
    const int64_t begin_us = os_monotonic_us();
    const uint32_t width = plan_columns(p->plan)->n;
    const ValueType *types = p->plan->physical->root->types;
    FnCtx fx = {.cx = &s->cx, .arena = s->cx.arena, .facts = &s->facts};
    Status st = ST_OK;
    StrBuf value;
    strbuf_init(&value, &s->budget);
    show->serialized_bytes += (double)chunk_rows(rows) * (double)(sizeof(uint16_t) + width * sizeof(uint32_t));
    for (uint32_t i = 0; i < chunk_rows(rows) * width && st == ST_OK; i++) {
        const ArenaMark mark = arena_mark(fx.arena);
        const uint32_t row = sel_row(rows->sel, i / width), k = i % width;
        strbuf_reset(&value);
        if (!vec_is_null(&rows->columns[k], row)) {
            st = (show->serialized_as[0] == 'b' ? type_send : type_out)(&fx, &types[k], vec_at(&rows->columns[k], row),
                                                                        &value);
        }
        st = st == ST_OK && value.failed ? ctx_nomem(&s->cx, value.len) : st;
        show->serialized_bytes += (double)value.len;
        arena_rewind(fx.arena, mark);
    }
    strbuf_done(&value);
    show->serialize_ms += ms_since(begin_us);
    return st;
}

static Status run_to_end(Session *s, const Portal *p, Exec *exec, ExplainOptions *show)
{
    for (ExecAnswer answer = EXEC_OUTPUT; answer != EXEC_DONE;) {
        Chunk *c;
        TRY(exec_next(exec, &c, &answer));
        TRY(answer == EXEC_OUTPUT && show->serialized_as != NULL ? serialize(s, p, c, show) : ST_OK);
    }
    return references_settle(s);
}

static Status analyse(Session *s, Portal *p, const Options *o, ExplainOptions *show, Exec **out_exec)
{
    TRY(block_may_change(s, p->plan->logical, o->command));
    TRY(block_statement(s, p));
    p->env = session_exec_env(s);
    p->env.params = p->params;
    p->env.n_params = p->n_params;
    plan_env(p->plan, &p->env);
    int64_t begin_us = os_monotonic_us();
    TRY(session_plan_begins(s, p->plan, &p->env));
    TRY(exec_start(&p->env, p->plan->physical, out_exec));
    if (o->timing) {
        exec_take_times(*out_exec);
    }
    if (o->buffers || o->wal) {
        exec_take_pages(*out_exec);
    }
    show->serialized_as = o->serialize;
    TRY(run_to_end(s, p, *out_exec, show));
    show->execution_ms = ms_since(begin_us);
    show->actual = explain_actual_of;
    show->arg = *out_exec;
    return ST_OK;
}

/* ---- the statement ---- */

static Status give_lines(Portal *p, const StrBuf *sb, bool whole)
{
    for (const char *line = sb->p, *end; *line != '\0'; line = end + 1) {
        end = whole ? NULL : strchr(line, '\n');
        if (end == NULL) {
            return portal_add_row(p, &(const Str){line, strlen(line)});
        }
        TRY(portal_add_row(p, &(const Str){line, (size_t)(end - line)}));
    }
    return ST_OK;
}

/* What PostgreSQL marks as GUC_EXPLAIN: all that has a say in plans. */
static bool counts_for_plans(SettingId id)
{
    static const SettingId others[] = {SETTING_effective_io_concurrency,
                                       SETTING_force_parallel_mode,
                                       SETTING_hash_mem_multiplier,
                                       SETTING_maintenance_io_concurrency,
                                       SETTING_max_parallel_workers,
                                       SETTING_max_parallel_workers_per_gather,
                                       SETTING_parallel_leader_participation,
                                       SETTING_search_path,
                                       SETTING_temp_buffers,
                                       SETTING_work_mem};
    bool yes = strncmp(setting_defs[id].category, "Query Tuning", strlen("Query Tuning")) == 0 &&
               id != SETTING_default_statistics_target;
    for (size_t i = 0; i < ARRAY_LEN(others); i++) {
        yes |= others[i] == id;
    }
    return yes;
}

Status explain_list_settings(Session *s, Portal *p, ExplainOptions *show)
{
    ExplainSetting *list = ARENA_ARRAY(&p->arena, ExplainSetting, SETTING_COUNT);
    StrBuf text;
    uint32_t n = 0;
    if (list == NULL) {
        return ctx_nomem(&s->cx, SETTING_COUNT * sizeof *list);
    }
    strbuf_init(&text, &s->budget);
    for (SettingId id = 0; id < SETTING_COUNT && !text.failed; id++) {
        const char *name = setting_defs[id].name;
        if (!counts_for_plans(id) || setting_is_boot(s->settings, id, &text)) {
            continue;
        }
        strbuf_reset(&text);
        (void)setting_show(s->settings, str_from(name), &text);
        list[n++] = (ExplainSetting){name, arena_strndup(&p->arena, text.p, text.len)};
        text.failed |= list[n - 1].value == NULL;
    }
    bool failed = text.failed;
    strbuf_done(&text);
    show->has_settings = true;
    show->settings = list;
    show->n_settings = n;
    return failed ? ctx_nomem(&s->cx, 0) : ST_OK;
}

static void never_executed(void *arg, uint32_t node, ExplainActual *out)
{
    (void)arg, (void)node;
    *out = (ExplainActual){0};
}

static Status show_plan(Session *s, Portal *p, const Options *o, double planning_ms, ExplainPages planning_pages)
{
    StrBuf sb;
    Exec *exec = NULL;
    ExplainOptions show = {.facts = &s->facts,
                           .format = o->format,
                           .values = o->shows_values ? p->params : NULL,
                           .costs = o->costs,
                           .verbose = o->verbose,
                           .timing = o->timing,
                           .summary = o->summary,
                           .buffers = o->buffers,
                           .wal = o->wal,
                           .planning_pages = planning_pages,
                           .planning_bytes = o->memory ? p->plan->arena.total_bytes : 0,
                           .planning_ms = planning_ms,
 .actual = o->skips_run ? never_executed : NULL};
    Status st = o->settings ? explain_list_settings(s, p, &show) : ST_OK;
    st = st == ST_OK && o->analyze ? analyse(s, p, o, &show, &exec) : st;
    strbuf_init(&sb, &s->budget);
    if (st == ST_OK) {
        PhysicalPlan shown;
        memcpy(&shown, p->plan->physical, sizeof shown);
        /* Where the groups fill the table themselves, the INSERT is a part of their fragment. */
        shown.root = o->fills && shown.root->kind != PHYSICAL_REMOTE ? shown.root->left : shown.root;
        st = plan_explain(&s->cx, &shown, &show, &sb);
    }
    if (st == ST_OK) {
        st = sb.failed ? ctx_nomem(&s->cx, sb.len) : give_lines(p, &sb, o->format != EXPLAIN_TEXT);
    }
    exec_free(exec);
    strbuf_done(&sb);
    return st;
}

/* The plan and, for EXECUTE, its parameters, into the portal. */
static Status find_plan(Session *s, AstNode *query, Str text, Portal *p, Options *io_options)
{
    Statement *prepared;
    SessionValue *values;
    io_options->command = tree_command(s, query);
    TRY(session_prepare(s));
    if (query->tag == AST_EXECUTE_STMT) {
        const AstExecuteStmt *call = (const AstExecuteStmt *)query;
        TRY(execute_args(s, call, text, &p->arena, &prepared, &values));
        if (!tree_is_planned(prepared->tree)) {
            return err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "EXPLAIN of %s is not supported",
                           tree_command(s, prepared->tree));
        }
        io_options->command = tree_command(s, prepared->tree);
        TRY(portal_plan(s, p, prepared, values, prepared->n_params));
        return rewritten_refuse(s, p->plan);
    }
    if (!tree_is_planned(query)) {
        return err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "EXPLAIN%s of %s is not supported",
                       query->tag == AST_CREATE_TABLE_AS_STMT ? " ANALYZE" : "", tree_command(s, query));
    }
    Source *cached = NULL;
    TRY(explained_text_find(s, p->statement, &p->arena, &cached, &values));
    if (cached == NULL) {
        return portal_plan_query(s, p, query, NULL);
    }
    const Status st = portal_plan(s, p, cached->statements, values, cached->n_params);
    source_release(s, cached);
    io_options->shows_values = true;
    return st != ST_OK ? st : rewritten_refuse(s, p->plan);
}

/* An EXPLAIN, from before its planning on. */
typedef struct Explaining {
    Options o;
    int64_t begin_us;
    ExecPages before;
} Explaining;

static Status show_planned(const Explaining *x, Session *s, Portal *p)
{
    return show_plan(s, p, &x->o, ms_since(x->begin_us), pages_between(x->before, exec_pages(&s->cx)));
}

/* WITH NO DATA runs nothing. */
static Status show_create_as(void *arg, Session *s, Portal *p, bool fills)
{
    Explaining *x = arg;
    x->o.fills = fills;
    x->o.skips_run = x->o.analyze && !fills;
    x->o.analyze &= fills;
    return show_planned(x, s, p);
}

static Status explain_create_as(Explaining *x, Session *s, Portal *p, AstNode *tree)
{
    const PlanShower shower = {show_create_as, x};
    x->o.command = tree_command(s, tree);
    TRY(session_prepare(s));
    TRY(x->o.analyze ? command_define(s, p, tree, &shower) : create_as_show(s, p, tree, &shower));
    (void)snprintf(p->tag, sizeof p->tag, "EXPLAIN");
    return ST_OK;
}

Status explain_run(Session *s, const AstExplainStmt *stmt, Str text, Portal *p)
{
    Explaining x = {.begin_us = os_monotonic_us(), .before = exec_pages(&s->cx)};
    TRY(read_options(s, stmt, &x.o));
    if (x.o.analyze) {
        audit_portal_runs(s, p, stmt->query);
    }
    if (tree_creates_table_as(stmt->query) || (stmt->query->tag == AST_CREATE_TABLE_AS_STMT && !x.o.analyze)) {
        return explain_create_as(&x, s, p, stmt->query);
    }
    if (x.o.generic_plan && tree_is_planned(stmt->query)) { /* its parameters get types, but no values */
        TRY(session_prepare(s));
        TRY(plan_new(s, stmt->query, text, p->statement->params, p->statement->n_params, &p->plan));
        TRY(plan_may_run(s, p->plan));
    } else {
        TRY(find_plan(s, stmt->query, text, p, &x.o));
    }
    return show_planned(&x, s, p);
}
