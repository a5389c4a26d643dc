/*
 * plpgsql/language.c: the ways in: functions, procedures and triggers (session/routine.h), and DO.
 */
#include "plpgsql/plpgsql.h"
#include "catalog/rights/parameter.h"
#include "plpgsql/run.h"
#include "session/trigger/trigger_call.h"
#include "types/array/array.h"

enum { IDLE_MAX = 32 };

/* ---- programs and their instances ---- */

/* Routine.compiled */
typedef struct Compiled {
    PlProgram *program;
    uint64_t table_version; /* of a trigger function */
    PlRun *idle;
    uint32_t n_idle;
} Compiled;

static Status compile(Session *s, Routine *routine)
{
    Compiled *compiled = ARENA_NEW(routine->arena, Compiled);
    if (compiled == NULL) {
        return ctx_nomem(&s->cx, sizeof *compiled);
    }
    routine->compiled = compiled;
    if (routine->is_trigger && !routine->is_event_trigger && !routine->is_validation) {
        return ST_OK;
    }
    return pl_compile(s, routine, routine->source, NULL, &compiled->program);
}

static void free_idle(Compiled *compiled)
{
    while (compiled->idle != NULL) {
        PlRun *run = compiled->idle;
        compiled->idle = run->next_idle;
        pl_instance_free(run);
    }
    compiled->n_idle = 0;
}

static void free_compiled(Session *s, Routine *routine)
{
    (void)s;
    if (routine->compiled != NULL) {
        free_idle(routine->compiled);
    }
}

/* A trigger function is compiled for its table when it first fires, and again when the table has changed. */
static Status compile_for_table(Session *s, const Routine *routine, const CatRelation *table)
{
    Compiled *compiled = routine->compiled;
    Arena *outer = s->cx.arena;
    free_idle(compiled);
    s->cx.arena = routine->arena;
    const Status st = pl_compile(s, routine, routine->source, table, &compiled->program);
    s->cx.arena = outer;
    compiled->table_version = st == ST_OK ? table->version : compiled->table_version;
    return st;
}

static Status take_instance(Session *s, const RoutineCall *call, PlRun **out_run)
{
    Compiled *compiled = call->routine->compiled;
    const TriggerCall *trigger = call->trigger;
    const Oid key = trigger != NULL && trigger->tables != NULL ? trigger->trigger : 0;
    if (trigger != NULL && trigger->relation != NULL &&
        (compiled->program == NULL || trigger->relation->version != compiled->table_version)) {
        TRY(compile_for_table(s, call->routine, trigger->relation));
    }
    for (PlRun **link = &compiled->idle; *link != NULL; link = &(*link)->next_idle) {
        if ((*link)->trigger == key) {
            *out_run = *link;
            *link = (*link)->next_idle;
            compiled->n_idle--;
            return ST_OK;
        }
    }
    TRY(pl_instance_new(s, compiled->program, out_run));
    (*out_run)->trigger = key;
    return ST_OK;
}

static void give_back(Compiled *compiled, PlRun *run)
{
    if (compiled->n_idle == IDLE_MAX || run->program != compiled->program || !pl_instance_rest(run)) {
        pl_instance_free(run);
        return;
    }
    run->next_idle = compiled->idle;
    compiled->idle = run;
    compiled->n_idle++;
}

/* ---- arguments ---- */

static Status set_parameters(PlRun *run)
{
    const Routine *r = run->call->routine;
    const ExprParam *argument = run->call->args;
    for (uint32_t i = 0; i < r->n_params; i++) {
        const PlVar *var = run->program->parameters[i];
        if (!routine_mode_is_input(r->params[i].mode)) {
            TRY(pl_clear(run, var));
        } else if (pl_is_record(var)) {
            TRY(pl_assign(run, &(PlTarget){.var = var}, &(PlValue){*argument++, &var->type}));
        } else {
            pl_variable(run, var)->cell.v = *argument++;
        }
    }
    return run->program->result != NULL ? pl_clear(run, run->program->result) : ST_OK;
}

static ExprParam text_value(const char *text)
{
    return (ExprParam){.value.str = strview_make(text, (uint32_t)strlen(text))};
}

static Status schema_value(Session *s, Oid oid, ExprParam *out)
{
    CatObject schema;
    TRY(catalog_object(&s->cx, &s->view, CAT_SCHEMA, oid, &schema));
    const size_t len = strlen(schema.name);
    return heap_str(s->cx.arena, schema.name, len, &out->value.str) ? ST_OK : ctx_nomem(&s->cx, len);
}

/* TG_ARGV counts from 0. */
static Status arguments_value(Ctx *cx, const TriggerCall *trigger, ExprParam *out)
{
    const int32_t n = (int32_t)trigger->n_args, lower = 0;
    ArrayBuilder builder;
    out->is_null = n == 0;
    array_builder_init(&builder, cx->arena, OID_TEXT);
    for (int32_t i = 0; i < n; i++) {
        const ExprParam argument = text_value(trigger->args[i]);
        TRY(array_builder_add(&builder, &argument.value, false) ? ST_OK : ctx_nomem(cx, sizeof argument));
    }
    return n > 0 ? array_builder_finish_dims(&builder, cx, 1, &n, &lower, cx->arena, &out->value.str) : ST_OK;
}

static Status trigger_value(Session *s, const TriggerCall *trigger, PlTriggerVar which, ExprParam *out)
{
    static const char *const timings[] = {"BEFORE", "AFTER", "INSTEAD OF"};
    static const char *const operations[] = {"INSERT", "UPDATE", "DELETE", "TRUNCATE"};
    *out = (ExprParam){0};
    switch (which) {
    case PL_TG_NAME: *out = text_value(trigger->name); break;
    case PL_TG_WHEN: *out = text_value(timings[trigger->timing]); break;
    case PL_TG_LEVEL: *out = text_value(trigger->for_each_row ? "ROW" : "STATEMENT"); break;
    case PL_TG_OP: *out = text_value(operations[trigger->operation]); break;
    case PL_TG_RELID: out->value.i32 = (int32_t)trigger->relation->oid; break;
    case PL_TG_NARGS: out->value.i32 = (int32_t)trigger->n_args; break;
    case PL_TG_TABLE_SCHEMA: return schema_value(s, trigger->relation->schema, out);
    case PL_TG_ARGV: return arguments_value(&s->cx, trigger, out);
    case PL_TG_EVENT: *out = text_value(trigger->event); break;
    case PL_TG_TAG: *out = text_value(trigger->tag); break;
    default: *out = text_value(trigger->relation->name);
    }
    return ST_OK;
}

static Status set_trigger_variables(PlRun *run)
{
    const TriggerCall *trigger = run->call->trigger;
    const PlVar *const *variables = run->program->trigger;
    if (trigger->relation != NULL) {
        TRY(pl_borrow_row(run, variables[PL_NEW], trigger->relation, trigger->new_row));
        TRY(pl_borrow_row(run, variables[PL_OLD], trigger->relation, trigger->old_row));
        TRY(pl_begin_system_columns(run));
    }
    for (PlTriggerVar i = PL_TG_NAME; i < PL_TRIGGER_VAR_COUNT; i++) {
        TRY(variables[i] != NULL ? trigger_value(run->s, trigger, i, &pl_variable(run, variables[i])->cell.v) : ST_OK);
    }
    return ST_OK;
}

/* ---- calls ---- */

static Status run_body(PlRun *run)
{
    const RoutineCall *call = run->call;
    TRY(pl_check_names_at_entry(run));
    pl_set_found(run, false);
    if (call == NULL) {
        return pl_run_statements(run, run->program->body);
    }
    TRY(call->trigger != NULL ? set_trigger_variables(run) : set_parameters(run));
    TRY(pl_run_statements(run, run->program->body));
    return pl_finish_result(run);
}

static Status run_in_frame(PlRun *run, FrameOptions options)
{
    TRY(pl_enter(run, options));
    return pl_leave(run, run_body(run));
}

static Status call_routine(Session *s, RoutineCall *call)
{
    const Routine *r = call->routine;
    const FrameOptions options = {.snapshot = r->kind == 'p'         ? FRAME_AS_CLIENT
                                              : r->volatility == 'v' ? FRAME_VOLATILE
                                                                     : FRAME_READ_ONLY,
                                  .ends_transactions = call->may_end_transaction,
                                  .over = call->trigger != NULL ? call->trigger->tables : NULL};
    PlRun *run = NULL;
    if (r->is_trigger && call->trigger == NULL) {
        return err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "trigger functions can only be called as triggers");
    }
    TRY(take_instance(s, call, &run));
    run->call = call;
    arena_init(&run->long_values, &s->budget, HEAP_INLINE_MAX);
    const Status st = run_in_frame(run, options);
    if (call->trigger != NULL) {
        pl_forget_references(run);
    }
    arena_done(&run->long_values);
    give_back(r->compiled, run);
    return st;
}

const Language PLPGSQL_LANGUAGE = {"plpgsql", compile, call_routine, free_compiled};

/* ---- DO ---- */

enum { OID_INLINE_HANDLER = 13561 }; /* plpgsql_inline_handler */

static Status read_options(Session *s, const AstDoStmt *stmt, Str *out_source, Str *out_language)
{
    Str language = {0};
    for (uint32_t i = 0; i < stmt->args.count; i++) {
        const AstDefElem *e = AST_CAST(stmt->args.items[i], DefElem, DEF_ELEM);
        Str *option = str_eq(e->name, STR_LIT("as")) ? out_source : &language;
        if (option->p != NULL) {
            return err_set(&s->error, ST_SYNTAX_ERROR, "conflicting or redundant options");
        }
        *option = AST_CAST(e->arg, String, STRING)->text;
    }
    if (out_source->p == NULL) {
        return err_set(&s->error, ST_SYNTAX_ERROR, "no inline code specified");
    }
    *out_language = language.p != NULL ? language : STR_LIT("plpgsql");
    return ST_OK;
}

/* Fails unless the current role may use the language, and it has the inline handler of PL/pgSQL. */
static Status check_language(Session *s, Str name)
{
    const HeapValue key = cat_str(name);
    CatRow row;
    TRY(cat_find_one(&s->cx, &s->view, pg_language_name_index, &key, 1, &row));
    if (row.values == NULL) {
        return err_set(&s->error, ST_UNDEFINED_OBJECT, "language \"%s\" does not exist", name.p);
    }
    if (cat_get_oid(&row.values[pg_language_laninline]) != OID_INLINE_HANDLER) {
        return err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "language \"%s\" does not support inline code execution",
                       name.p);
    }
    if (s->superuser) {
        return ST_OK;
    }
    return row.values[pg_language_lanpltrusted].u8 != 0
               ? catalog_may_use_language(&s->cx, &s->view, name)
               : err_set(&s->error, ST_INSUFFICIENT_PRIVILEGE, "permission denied for language %s", name.p);
}

/* The program lives in the portal's arena. */
static Status run_do(Session *s, Portal *p, AstNode *tree)
{
    Str source = {0}, language = {0};
    PlProgram *program = NULL;
    PlRun *run = NULL;
    (void)p;
    TRY(read_options(s, AST_CAST(tree, DoStmt, DO_STMT), &source, &language));
    TRY(session_prepare(s));
    TRY(check_language(s, language));
    TRY(pl_compile(s, NULL, source, NULL, &program));
    TRY(pl_instance_new(s, program, &run));
    const Status st = run_in_frame(
        run, (FrameOptions){.snapshot = FRAME_AS_CLIENT, .ends_transactions = frame_may_end_transaction(s)});
    pl_instance_free(run);
    return st;
}

static const CommandDef commands[] = {
    {.tag = AST_DO_STMT, .name = "DO", .flags = COMMAND_READS, .run = run_do},
};

const CommandTable PLPGSQL_COMMANDS = {commands, ARRAY_LEN(commands)};
