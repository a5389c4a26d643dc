/*
 * session/statement/prepare.c: PREPARE, EXECUTE, DEALLOCATE: prepared statements by way of SQL.
 */
#include <stdio.h>

#include "expr/fold.h"
#include "session/core.h"

static BindEnv env_of(Session *s, const BindCatalog *catalog, Str text)
{
    return (BindEnv){
        .catalog = catalog, .registry = &s->engine->registry, .facts = &s->facts, .text = text.p, .text_len = text.len};
}

Status prepare_run(Session *s, const AstPrepareStmt *stmt, const Statement *from, char tag[TAG_BYTES])
{
    Source *source;
    Arena *outer = s->cx.arena;
    TRY(session_prepare(s));
    TRY(source_copy(s, from->source, stmt->query, from->text, &source));
    Statement *st = &source->statements[0];
    Oid *types = ARENA_ARRAY(&source->arena, Oid, stmt->types.count);
    BindCatalog catalog = bind_catalog(&s->view);
    const BindEnv env = env_of(s, &catalog, source->text);
    Status status = types == NULL ? ctx_nomem(&s->cx, stmt->types.count * sizeof *types) : ST_OK;
    s->cx.arena = &source->arena;
    for (uint32_t i = 0; status == ST_OK && i < stmt->types.count; i++) {
        ValueType t;
        status = bind_type(&s->cx, &env, AST_CAST(stmt->types.items[i], TypeName, TYPE_NAME), &t);
        types[i] = status == ST_OK ? type_declared(&t) : 0;
    }
    s->cx.arena = outer;
    st->given = types;
    st->n_given = stmt->types.count;
    st->from_sql = true;
    if (status == ST_OK) {
        st->may_run_once = true;
        status = statement_analyse(s, st);
    }
    if (status == ST_OK) {
        status = statement_add(s, stmt->name.p, st, s->facts.statement_us);
    }
    source_release(s, source);
    (void)snprintf(tag, TAG_BYTES, "PREPARE");
    return status;
}

Status deallocate_run(Session *s, const AstDeallocateStmt *stmt, char tag[TAG_BYTES])
{
    Statement *st;
    if (stmt->name.p == NULL) {
        statements_drop_all(s);
        (void)snprintf(tag, TAG_BYTES, "DEALLOCATE ALL");
        return ST_OK;
    }
    TRY(statement_find(s, stmt->name.p, &st));
    session_close_statement(s, stmt->name.p);
    memcpy(tag, "DEALLOCATE", sizeof "DEALLOCATE");
    return ST_OK;
}

/* ---- EXECUTE ---- */

/* The values live in s->cx.arena. */
static Status evaluate_args(Session *s, const AstExecuteStmt *stmt, Str text, const Oid *types, SessionValue *out)
{
    BindCatalog catalog = bind_catalog(&s->view);
    const BindEnv env = env_of(s, &catalog, text);
    const ExprBuilder b = {&s->cx, s->cx.arena, env.registry};
    for (uint32_t i = 0; i < stmt->params.count; i++) {
        const Expr *e;
        TRY(bind_argument(&s->cx, &env, stmt->params.items[i], i + 1, types[i], &e));
        TRY(expr_is_const(e) ? ST_OK : expr_fold_now(&b, &s->facts, e, &e));
        out[i] = (SessionValue){
            .p = (const char *)e->u.value, .len = (uint32_t)phys_bytes((PhysType)e->type.phys), .native = true};
    }
    return ST_OK;
}

Status execute_args(Session *s, const AstExecuteStmt *stmt, Str text, Arena *arena, Statement **out_statement,
                    SessionValue **out_values)
{
    Statement *st;
    TRY(statement_find(s, stmt->name.p, &st));
    TRY(statement_firewall_admit(s, st));
    *out_statement = st;
    *out_values = NULL;
    if (st->n_params == 0) { /* as in PostgreSQL, arguments are not looked at then */
        return ST_OK;
    }
    if (stmt->params.count != st->n_params) {
        Status failed = err_set(&s->error, ST_SYNTAX_ERROR, "wrong number of parameters for prepared statement \"%s\"",
                                stmt->name.p);
        err_detail(&s->error, "Expected %u parameters but got %u.", st->n_params, stmt->params.count);
        return failed;
    }
    *out_values = ARENA_ARRAY(arena, SessionValue, st->n_params);
    if (*out_values == NULL) {
        return ctx_nomem(&s->cx, st->n_params * sizeof **out_values);
    }
    TRY(session_prepare(s));
    Arena *outer = s->cx.arena;
    s->cx.arena = arena;
    const TxnFresh saved = txn_fresh_begin(s->txn);
    Status status = evaluate_args(s, stmt, text, st->params, *out_values);
    txn_fresh_end(s->txn, saved);
    s->cx.arena = outer;
    return status;
}
