/*
 * session/trigger/trigger_expr.c: expressions over OLD and NEW, compiled once for a trigger: its WHEN, and what a
 * built-in trigger function computes.
 *
 * An expression is out of the session's map while it runs. So a function in it may fire the same trigger, or empty the map.
 */
#include "bind/stored/row_condition.h"
#include "expr/long_ref.h"
#include "session/access/code_privileges.h"
#include "session/core.h"

enum { EXPRESSION_ARENA_BYTES = 2048, EXPRESSIONS_MAX = 1024 };

typedef struct TriggerExpr {
    Arena arena;
    /* It was bound under these. */
    uint64_t version; /* of the relation */
    uint64_t generation, flushes, settings_hash;
    bool is_under_rule; /* code_privileges_are_authors */
    ExprEnv env;
    ExprState *state;
    bool reads_system_columns;
} TriggerExpr;

/* Where an expression comes from. */
typedef struct ExprSource {
    const CatRelation *rel;
    Oid trigger;
    const char *when; /* NULL: `sql` writes it for `call` */
    TriggerSql *sql;
    const TriggerCall *call;
} ExprSource;

static void expression_free(Session *s, TriggerExpr *x)
{
    if (x != NULL) {
        expr_state_free(x->state);
        arena_done(&x->arena);
        mem_free(&s->budget, x, sizeof *x);
    }
}

void trigger_expressions_clear(Session *s)
{
    U64Map *map = &s->own->triggers.expressions;
    uint64_t key, value;
    for (size_t cursor = 0; u64map_next(map, &cursor, &key, &value);) {
        expression_free(s, (TriggerExpr *)(uintptr_t)value);
    }
    u64map_clear(map);
}

/* ---- compiling ---- */

static Status bind_source(Session *s, const ExprSource *from, const Expr **out)
{
    BindCatalog catalog;
    const BindEnv env = frame_bind_env(s, &catalog, (Str){0});
    if (from->when != NULL) {
        return bind_trigger_when(&s->cx, &env, from->rel, from->when, out);
    }
    ASSERT(from->sql != NULL);
    StrBuf sql;
    strbuf_init(&sql, &s->budget);
    Status st = from->sql(s, from->call, &sql);
    if (st == ST_OK && sql.failed) {
        st = ctx_nomem(&s->cx, sql.len);
    }
    if (st == ST_OK) {
        st = bind_trigger_value(&s->cx, &env, from->rel, sql.p, out);
    }
    strbuf_done(&sql);
    return st;
}

/* The system columns are the last parameters. */
static ExprVisit note_system_column(void *arg, const Expr *e)
{
    TriggerExpr *x = arg;
    x->reads_system_columns |= e->kind == EXPR_PARAM && e->u.number > x->env.nparams - 2U * SYSTEM_COLUMN_COUNT;
    return EXPR_DESCEND;
}

static Status compile(Session *s, const ExprSource *from, TriggerExpr *x)
{
    const Expr **expr = ARENA_ARRAY(&x->arena, const Expr *, 1);
    const ExprProgram *program = NULL;
    TRY(expr != NULL ? bind_source(s, from, expr) : ctx_nomem(&s->cx, sizeof *expr));
    TRY(expr_compile(&s->cx, &x->arena, expr, 1, &(ExprLayout){0}, &program));
    x->env = (ExprEnv){.facts = &s->facts, .nparams = 2U * (from->rel->n_columns + SYSTEM_COLUMN_COUNT)};
    TRY(expr_walk(*expr, note_system_column, x, &s->error));
    return expr_state_new(&s->cx, program, &x->env, 1, &x->arena, &x->state);
}

static uint64_t key_of(const ExprSource *from)
{
    return (uint64_t)from->trigger << 1 | (from->when != NULL);
}

/*
 * Takes the compiled expression out of the session's cache, or compiles it if it is missing or out of date. The caller
 * owns *out, even after a failure.
 */
static Status take(Session *s, const ExprSource *from, TriggerExpr **out)
{
    const SessionPrivate *own = s->own;
    uint64_t value = 0;
    TriggerExpr *x =
        u64map_remove(&s->own->triggers.expressions, key_of(from), &value) ? (TriggerExpr *)(uintptr_t)value : NULL;
    if (x != NULL && x->version == from->rel->version && x->generation == session_generation(s) &&
        x->flushes == own->plan_cache.flushes && x->settings_hash == own->plan_cache.settings_hash &&
        x->is_under_rule == code_privileges_are_authors(s)) {
        *out = x;
        return ST_OK;
    }
    expression_free(s, x);
    *out = x = mem_alloc0(&s->budget, sizeof *x);
    if (x == NULL) {
        return ctx_nomem(&s->cx, sizeof *x);
    }
    x->version = from->rel->version;
    x->generation = session_generation(s);
    x->flushes = own->plan_cache.flushes;
    x->settings_hash = own->plan_cache.settings_hash;
    x->is_under_rule = code_privileges_are_authors(s);
    arena_init(&x->arena, &s->budget, EXPRESSION_ARENA_BYTES);
    Arena *outer = s->cx.arena;
    s->cx.arena = &x->arena;
    CatReadSet *reads = session_record_reads(s);
    const Status st = compile(s, from, x);
    catalog_record_reads(&s->view, reads);
    s->cx.arena = outer;
    return st;
}

static void put_back(Session *s, const ExprSource *from, TriggerExpr *x)
{
    U64Map *map = &s->own->triggers.expressions;
    uint64_t other = 0;
    if (map->count >= EXPRESSIONS_MAX) {
        trigger_expressions_clear(s);
    }
    if (u64map_get(map, key_of(from), &other) || !u64map_put(map, key_of(from), (uintptr_t)x)) {
        expression_free(s, x);
    }
}

/* ---- evaluating ---- */

/* Copies OLD and NEW to cx->arena, and adds their system columns (bind_trigger_when has the order). */
static Status copy_params(Session *s, const TriggerExpr *x, const CatRelation *rel, const TriggerRows *rows,
                          ExprParam **out_params)
{
    const size_t n_values = (size_t)2 * rel->n_columns;
    ExprParam *params = ARENA_ARRAY(s->cx.arena, ExprParam, x->env.nparams);
    if (params == NULL) {
        (void)ctx_nomem(&s->cx, x->env.nparams * sizeof *params);
        return ST_OUT_OF_MEMORY;
    }
    memcpy(params, rows->values, n_values * sizeof *params);
    trigger_system_columns(rel, rows->old_version, params + n_values);
    trigger_system_columns(rel, rows->new_version, params + n_values + SYSTEM_COLUMN_COUNT);
    *out_params = params;
    return ST_OK;
}

/*
 * Sets the expression's parameters to OLD and NEW. The long values that the expression needs are read into a copy, so
 * the rows keep their references.
 */
static Status set_params(Session *s, TriggerExpr *x, const CatRelation *rel, const TriggerRows *rows)
{
    ExprParam *copy = NULL;
    if (x->reads_system_columns) {
        TRY(copy_params(s, x, rel, rows, &copy));
    }
    for (uint32_t i = 0; rows->values != NULL && i < 2U * rel->n_columns; i++) {
        const ValueType *type = &rel->columns[i < rel->n_columns ? i : i - rel->n_columns].value_type;
        if (!param_is_long_ref(type, &rows->values[i]) || !expr_reads_param(x->state, i + 1)) {
            continue;
        }
        if (copy == NULL) {
            TRY(copy_params(s, x, rel, rows, &copy));
        }
        TRY(trigger_read_value(s, type, s->cx.arena, &copy[i]));
    }
    x->env.params = copy != NULL ? copy : rows->values; /* only a copy has system columns */
    return ST_OK;
}

static Status run(Session *s, TriggerExpr *x, const CatRelation *rel, const TriggerRows *rows, Arena *arena,
                  ExprParam *out)
{
    const Chunk nothing = {.count = 1};
    const Vector *v = NULL;
    TRY(set_params(s, x, rel, rows));
    expr_params_changed(x->state);
    TRY(expr_eval(x->state, &nothing, NULL, 1, &v));
    *out = (ExprParam){.is_null = vec_is_null(v, 0)};
    if (out->is_null) {
        return ST_OK;
    }
    if (v->phys != P_STR) {
        memcpy(&out->value, vec_at(v, 0), phys_bytes((PhysType)v->phys));
        return ST_OK;
    }
    const Str text = strview_str(vec_at(v, 0));
    return heap_str(arena, text.p, text.len, &out->value.str) ? ST_OK : ctx_nomem(&s->cx, text.len);
}

static Status evaluate(Session *s, const ExprSource *from, const TriggerRows *rows, Arena *arena, ExprParam *out)
{
    TriggerExpr *x = NULL;
    Status st = take(s, from, &x);
    if (st == ST_OK) {
        st = run(s, x, from->rel, rows, arena, out);
    }
    if (st == ST_OK) {
        put_back(s, from, x);
    } else {
        expression_free(s, x);
    }
    return st;
}

Status trigger_when_holds(Session *s, const CatRelation *rel, const CatTrigger *t, const TriggerRows *rows,
                          bool *out_holds)
{
    ExprParam value = {.is_null = true};
    TRY(evaluate(s, &(ExprSource){.rel = rel, .trigger = t->oid, .when = t->when}, rows, s->cx.arena, &value));
    *out_holds = !value.is_null && value.value.b != 0;
    return ST_OK;
}

Status trigger_compute(Session *s, const TriggerCall *call, TriggerSql *sql, const TriggerRows *rows, ExprParam *out)
{
    const ExprSource from = {.rel = call->relation, .trigger = call->trigger, .sql = sql, .call = call};
    return evaluate(s, &from, rows, call->arena, out);
}
