/*
 * session/statement/frame_statement.c: the statements of routines run in portals, as those of clients do (frame_statement.h).
 */
#include <stdio.h>
#include <stdlib.h>

#include "parse/hide.h"
#include "session/access/caller.h"
#include "session/cluster/distribution.h"
#include "session/access/authors.h"
#include "session/routine/called.h"
#include "session/routine/used_columns.h"
#include "session/statement/loop_prefetch.h"

/* ---- arguments ---- */

static uint32_t argument_number(const FrameArguments *a, Str name)
{
    if (name.p[0] == '$' && name.p[1] >= '1' && name.p[1] <= '9') {
        const unsigned long number = strtoul(name.p + 1, NULL, 10);
        return number <= a->n ? (uint32_t)number : 0;
    }
    for (uint32_t i = 0; a->names != NULL && i < a->n; i++) {
        if (a->names[i] != NULL && str_eq(name, str_from(a->names[i]))) {
            return i + 1;
        }
    }
    return 0;
}

static Status find_argument(void *arg, const Str *names, uint32_t n, uint32_t *out_used, BindVariable *out)
{
    const FrameArguments *a = arg;
    const bool qualified = n > 1 && a->qualifier != NULL && str_eq(names[0], str_from(a->qualifier));
    uint32_t number = qualified ? argument_number(a, names[1]) : 0;
    *out_used = 2;
    if (number == 0) {
        number = argument_number(a, names[0]);
        *out_used = number != 0 && (n == 1 || a->types[number - 1].oid == OID_RECORD);
    }
    if (*out_used > 0 && out != NULL) {
        *out = (BindVariable){.number = number, .type = a->types[number - 1]};
    }
    return ST_OK;
}

static Status argument_values(void *arg, ExprParam *out_values, uint32_t n)
{
    const FrameArguments *a = arg;
    ASSERT(n <= a->n);
    for (uint32_t i = 0; i < n; i++) {
        out_values[i] = a->values[i];
    }
    return ST_OK;
}

FrameVariables frame_arguments(FrameArguments *arguments)
{
    return (FrameVariables){{find_argument, arguments, BIND_USE_COLUMN}, argument_values};
}

Status frame_read_variables(Session *s, Portal *p)
{
    const FrameVariables *variables = s->own->frame->variables;
    const LogicalStatement *l = p->plan->logical;
    p->n_params = l->n_params;
    p->params = arena_alloc(&p->arena, l->n_params * sizeof *p->params);
    if (p->params == NULL) {
        return ctx_nomem(&s->cx, l->n_params * sizeof *p->params);
    }
    for (uint32_t i = 0; i < l->n_params; i++) {
        p->params[i] = (ExprParam){.is_null = true};
    }
    TRY(variables->values(variables->names.arg, p->params, l->n_params));
    const bool outlives_call = s->own->frame->opens_cursor || p->statement->is_cursor;
    for (uint32_t i = 0; i < l->n_params && outlives_call; i++) {
        const StrView text = p->params[i].value.str;
        if (!p->params[i].is_null && l->params[i].phys == P_STR &&
            !heap_str(&p->arena, strview_ptr(&text), text.len, &p->params[i].value.str)) {
            return ctx_nomem(&s->cx, text.len);
        }
    }
    return ST_OK;
}

Statement *source_statement(Source *source, uint32_t i)
{
    return i < source->n ? &source->statements[i] : NULL;
}

const struct UserFn *statement_procedure(const Statement *st)
{
    ASSERT(st->plan != NULL && st->plan->logical->call != NULL);
    return st->plan->logical->call->procedure;
}

/* ---- starting ---- */

static Status admit_if_confined(Session *s, const AstNode *tree)
{
    switch (tree->tag) {
    case AST_PREPARE_STMT: return frame_refuse_if_confined(s, "execute PREPARE");
    case AST_DEALLOCATE_STMT: return frame_refuse_if_confined(s, "execute DEALLOCATE");
    case AST_DISCARD_STMT: return frame_refuse_if_confined(s, "execute DISCARD");
    case AST_LISTEN_STMT: return frame_refuse_if_confined(s, "execute LISTEN");
    case AST_CLOSE_PORTAL_STMT: return frame_refuse_if_confined(s, "execute CLOSE");
    case AST_DECLARE_CURSOR_STMT:
        return (((const AstDeclareCursorStmt *)tree)->options & AST_CURSOR_HOLD) != 0
                   ? frame_refuse_if_confined(s, "create a cursor WITH HOLD")
                   : ST_OK;
    default: return ST_OK;
    }
}

static Status admit(const Frame *f, const Portal *p)
{
    Session *s = f->session;
    const AstNode *tree = p->statement->tree;
    if (tree == NULL) {
        return ST_OK;
    }
    if (tree->tag == AST_TRANSACTION_STMT) {
        return err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "%s is not allowed in a function", tree_command(s, tree));
    }
    if (tree->tag == AST_COPY_STMT && ((const AstCopyStmt *)tree)->filename.p == NULL) {
        return err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "cannot COPY to/from client in a function");
    }
    if (f->read_only && (p->kind != PORTAL_PLANNED || !p->plan->logical->read_only)) {
        return err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "%s is not allowed in a non-volatile function",
                       tree_command(s, tree));
    }
    TRY(authors_admit(s, tree, p->kind == PORTAL_PLANNED));
    return admit_if_confined(s, tree);
}

static bool is_about_session(const AstNode *tree)
{
    return tree != NULL && !tree_is_planned(tree) && tree->tag != AST_CALL_STMT && tree->tag != AST_NOTIFY_STMT;
}

/*
 * Opens a portal for the statement in the frame, and checks that it may run there. Until leave_statement, what the
 * frame plans sees the variables.
 */
static Status enter_statement(Frame *f, Statement *st, const FrameVariables *variables, const char *name, Portal **out)
{
    Session *s = f->session;
    Arena *arena = s->cx.arena;
    ASSERT(f == s->own->frame && f->options.snapshot >= FRAME_AS_CLIENT);
    TRY(UNLIKELY(s->own->cluster.participant != NULL) && (name != NULL || is_about_session(st->tree))
            ? session_need_client(s)
            : ST_OK);
    f->variables = variables;
    const Status status = portal_open(s, name, st, NULL, 0, out);
    s->cx.arena = arena;
    TRY(status);
    f->portal = *out;
    return admit(f, *out);
}

static void leave_statement(Frame *f)
{
    f->variables = NULL;
    f->portal = NULL;
    f->opens_cursor = false;
    f->rows_wanted = 0;
}

/* ---- running to the end ---- */

void frame_cursor_use_columns(Portal *cursor, const UsedColumns *used)
{
    ASSERT(cursor->named.name == NULL);
    if (cursor->exec != NULL) {
        exec_use_columns(cursor->exec, used);
    }
}

static Status deliver(Session *s, Portal *p, const FrameRun *how, const UsedColumns *const *used, uint64_t *out_rows)
{
    static const UsedColumns none = {0};
    const RowSink *sink = how->sink;
    const uint64_t max_rows = p->kind == PORTAL_PLANNED && !p->plan->logical->changes ? how->max_rows : 0;
    TRY(sink != NULL && sink->begin != NULL ? sink->begin(sink->arg, p->columns) : ST_OK);
    s->own->frame->rows_wanted = max_rows;
    TRY(portal_start(s, p));
    frame_cursor_use_columns(p, sink == NULL ? &none : used != NULL ? *used : NULL);
    while (max_rows == 0 || *out_rows < max_rows) {
        const Chunk *chunk = NULL;
        TRY(portal_pull(s, p, max_rows == 0 ? 0 : max_rows - *out_rows, &chunk));
        if (chunk == NULL) {
            break;
        }
        *out_rows += chunk_rows(chunk);
        TRY(sink != NULL ? sink->take(sink->arg, p->columns, chunk) : ST_OK);
    }
    return ST_OK;
}

/* A command tells how many rows it has written only in its tag: "SELECT 5" of CREATE TABLE AS, "COPY 5". */
static uint64_t rows_changed(const Portal *p)
{
    const char *count = p->kind == PORTAL_COMMAND || p->kind == PORTAL_COPY ? strrchr(p->tag, ' ') : NULL;
    return count != NULL ? strtoull(count, NULL, 10) : p->changed;
}

Status frame_run(Frame *f, Statement *st, const FrameRun *how, FrameCounts *out_counts)
{
    return frame_run_using(f, st, how, NULL, out_counts);
}

Status frame_run_using(Frame *f, Statement *st, const FrameRun *how, const UsedColumns *const *used,
                       FrameCounts *out_counts)
{
    Session *s = f->session;
    Portal *p = NULL;
    uint64_t rows = 0;
    const bool is_tracked = s->own->stats.track == TRACK_ALL;
    const StatsMark begin = is_tracked ? stats_mark(s) : (StatsMark){0};
    FirstPlan *first = st->tree != NULL && tree_is_planned(st->tree) ? how->first_plan : NULL;
    f->first_plan = first;
    Status status = enter_statement(f, st, how->variables, NULL, &p);
    f->first_plan = NULL;
    if (status == ST_OK && first != NULL && first->plan == NULL && st->plan != NULL) {
        *first = (FirstPlan){plan_keep(st->plan), s->own->reads.own_definitions};
    }
    if (status == ST_OK) {
        status = deliver(s, p, how, used, &rows);
    }
    if (status == ST_OK) {
        *out_counts = (FrameCounts){.rows = rows, .changed = rows_changed(p)};
    }
    if (status == ST_OK && is_tracked) {
        stats_nested_ended(s, p, &begin, p->columns != NULL ? rows : p->changed);
    }
    leave_statement(f);
    if (p != NULL) {
        portal_close(s, p);
    }
    return status;
}

/* ---- cursors ---- */

static Status start_cursor(Session *s, Portal *p, FrameScroll scroll)
{
    if (p->columns == NULL) {
        return err_set(&s->error, ST_INVALID_CURSOR_DEFINITION, "cannot open %s query as cursor",
                       p->statement->tree != NULL ? tree_command(s, p->statement->tree) : "empty");
    }
    if (p->kind != PORTAL_PLANNED) {
        return portal_start(s, p);
    }
    const LogicalStatement *l = p->plan->logical;
    if (scroll == FRAME_SCROLL && !l->read_only && !l->changes) {
        const Status st =
            err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "DECLARE SCROLL CURSOR ... FOR UPDATE/SHARE is not supported");
        err_detail(&s->error, "Scrollable cursors must be READ ONLY.");
        return st;
    }
    p->scrolls = scroll == FRAME_SCROLL || (scroll == FRAME_SCROLL_IF_READ_ONLY && l->read_only);
    TRY(cursor_start(s, p));
    return p->exec != NULL && p->plan->logical->changes ? portal_collect(p) : ST_OK;
}

Status frame_open(Frame *f, Statement *st, const FrameCursor *how, Portal **out_cursor)
{
    Session *s = f->session;
    Portal *p = NULL;
    if (how->name != NULL && how->name[0] == '\0') {
        return err_set(&s->error, ST_INVALID_CURSOR_NAME, "invalid cursor name: must not be empty");
    }
    if (how->name != NULL && frame_has_cursor(s, how->name)) {
        return err_set(&s->error, ST_DUPLICATE_CURSOR, "cursor \"%s\" already in use", how->name);
    }
    if (how->name != NULL) {
        cursor_prepare(s, st, how->scroll != FRAME_NO_SCROLL);
    }
    f->opens_cursor = true;
    Status status = enter_statement(f, st, how->variables, how->name, &p);
    if (status == ST_OK) {
        status = start_cursor(s, p, how->scroll);
    }
    leave_statement(f);
    if (status == ST_OK) {
        *out_cursor = p;
    } else if (p != NULL) {
        portal_close(s, p);
    }
    return status;
}

void frame_pin(Portal *cursor)
{
    cursor->pinned = true;
}

bool frame_has_cursor(const Session *s, const char *name)
{
    return names_find(&s->own->portals.named, name) != NULL;
}

Status frame_find_cursor(Session *s, const char *name, Portal **out_cursor)
{
    Portal *p = (Portal *)(void *)names_find(&s->own->portals.named, name);
    TRY(session_need_client(s));
    if (p == NULL || p->columns == NULL) {
        return err_set(&s->error, ST_INVALID_CURSOR_NAME, "cursor \"%s\" does not exist", name);
    }
    TRY(authors_admit_cursor(s, p));
    *out_cursor = p;
    return ST_OK;
}

void frame_cursor_name(Session *s, char out_name[FRAME_CURSOR_NAME_BYTES])
{
    do {
        (void)snprintf(out_name, FRAME_CURSOR_NAME_BYTES, "<unnamed portal %llu>",
                       (unsigned long long)++s->own->portals.unnamed_cursors);
    } while (frame_has_cursor(s, out_name));
}

Status frame_fetch_next(Frame *f, Portal *cursor, FrameCursorRow *out_row)
{
    const Chunk *chunk = NULL;
    if (cursor->scrolls) {
        uint64_t n = 0;
        return frame_fetch(f, cursor, &(AstFetchStmt){.direction = AST_FETCH_FORWARD, .count = 1}, out_row, &n);
    }
    if (cursor->prefetch != NULL) {
        TRY(loop_prefetch_next(f->session, cursor, out_row));
    } else {
        TRY(portal_pull(f->session, cursor, 1, &chunk));
        *out_row = (FrameCursorRow){chunk, chunk != NULL ? sel_row(chunk->sel, 0) : 0};
    }
    return cursor_layout_update_row(f->session, cursor, out_row);
}

Status frame_fetch(Frame *f, Portal *cursor, const AstFetchStmt *how, FrameCursorRow *out_row, uint64_t *out_n)
{
    TRY(cursor_fetch_row(f->session, cursor, how, out_row, out_n));
    return out_row != NULL ? cursor_layout_update_row(f->session, cursor, out_row) : ST_OK;
}

void frame_close(Session *s, Portal *cursor)
{
    portal_close(s, cursor);
}

Status frame_close_cursor(Session *s, Portal *cursor)
{
    if (portal_is_in_use(cursor)) {
        return err_set(&s->error, ST_INVALID_CURSOR_STATE, "cannot drop %s portal \"%s\"",
                       cursor->pinned ? "pinned" : "active", cursor->named.name);
    }
    portal_close(s, cursor);
    return ST_OK;
}

/* ---- between statements ---- */

Status frame_see_changes(Frame *f)
{
    Session *s = f->session;
    /* txn_expression knows nothing of what other groups have written. */
    if (f->read_only || s->own->block.statements == 0 || session_wrote_remotely(s)) {
        return block_statement(s, NULL);
    }
    TRY(txn_check_commands(&s->cx, s->txn));
    portals_give_way(s, NULL);
    txn_expression(s->txn, &f->written);
    return ST_OK;
}

BindEnv frame_bind_env(Session *s, BindCatalog *catalog, Str text)
{
    *catalog = bind_catalog(&s->view);
    return (BindEnv){.catalog = catalog,
                     .registry = &s->engine->registry,
                     .facts = &s->facts,
                     .text = text.p,
                     .text_len = text.len,
                     .restores = authors_run_for_restore(s)};
}

/* ---- transactions of procedures ---- */

bool frame_may_end_transaction(const Session *s)
{
    const Frame *f = s->own->frame;
    while (f->parent != NULL && f->options.ends_transactions) {
        f = f->parent;
    }
    return f->parent == NULL && s->own->block.state == BLOCK_NONE;
}

static Status refuse_to_end(const Frame *f, bool commit)
{
    Session *s = f->session;
    const Frame *routine = f;
    while (routine->options.savepoint) {
        routine = routine->parent;
    }
    if (routine != f && routine->options.ends_transactions) {
        return err_set(&s->error, ST_INVALID_TRANSACTION_TERMINATION, "cannot %s while a subtransaction is active",
                       commit ? "commit" : "roll back");
    }
    return err_set(&s->error, ST_INVALID_TRANSACTION_TERMINATION, "invalid transaction termination");
}

/* Stores the remaining rows of the cursors of running loops, so that they survive the end of the transaction. */
static Status hold_pinned(Session *s)
{
    for (Portal *p = s->own->portals.all; p != NULL; p = p->next) {
        if (!p->pinned || p->held) {
            continue;
        }
        if (p->plan != NULL && p->plan->logical->changes) {
            return err_set(&s->error, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                           "cannot perform transaction commands inside a cursor loop that is not read-only");
        }
        TRY(portal_hold(p));
        p->held_by = UINT64_MAX; /* also if this transaction does not commit */
    }
    return ST_OK;
}

Status frame_end_transaction(Frame *f, bool commit, bool chain)
{
    Session *s = f->session;
    Block *b = &s->own->block;
    TRY(session_need_client(s));
    if (!frame_may_end_transaction(s)) {
        return refuse_to_end(f, commit);
    }
    const Block last = *b;
    TRY(hold_pinned(s));
    if (commit) {
        TRY(session_commit(s));
    } else {
        session_abort(s);
    }
    if (s->own->config.serial != settings_serial(s->settings)) { /* SET LOCAL has ended */
        facts_follow_settings(s);
    }
    block_begin(s);
    s->facts.transaction_us = os_wall_us() - EPOCH_2000_US;
    if (chain) {
        b->isolation = last.isolation;
        b->read_only = last.read_only;
        b->deferrable = last.deferrable;
    }
    return session_prepare(s);
}

/* ---- errors ---- */

void frame_call_stack(const Session *s, unsigned skipped, StrBuf *out)
{
    for (const Frame *f = s->own->frame; f != NULL; f = f->parent) {
        if (f->options.describe == NULL) {
            continue;
        }
        if (skipped > 0) {
            skipped--;
            continue;
        }
        strbuf_puts(out, out->len > 0 ? "\n" : "");
        f->options.describe(f->options.describe_arg, out);
    }
}

void frame_name_types(Session *s)
{
    const uint32_t masked = atomic_exchange_explicit(&s->cx.intr_masked, UINT32_MAX, memory_order_relaxed);
    catalog_name_types(&s->cx, &s->view, &s->error);
    atomic_store_explicit(&s->cx.intr_masked, masked, memory_order_relaxed); /* relaxed: its own thread reads it */
}

void frame_sql_line(Str text, char out_line[FRAME_SQL_LINE_BYTES])
{
    char shown[FRAME_SQL_LINE_BYTES - sizeof "SQL statement \"...\""];
    const size_t len = utf8_clip(text.p, text.len, sizeof shown);
    memcpy(shown, text.p, len);
    const size_t hidden_len = text_has_password((Str){shown, len}) ? hide_passwords(shown, len) : len;
    (void)snprintf(out_line, FRAME_SQL_LINE_BYTES, "SQL statement \"%.*s%s\"", (int)hidden_len, shown,
                   len < text.len ? "..." : "");
}

bool frame_error_in_query(Error *err, Str text)
{
    const bool may_show = err->position > 0 && err->internal_query == NULL && !text_has_password(text);
    if (may_show) {
        err_in_internal_query(err, text.p, text.len);
    }
    err->position = 0;
    return may_show && err->internal_query != NULL;
}

void frame_error_in_statement(Error *err, Str text)
{
    if (!frame_error_in_query(err, text)) {
        char line[FRAME_SQL_LINE_BYTES];
        frame_sql_line(text, line);
        frame_error_context(err, "%s", line);
    }
}

void frame_error_context(Error *err, const char *fmt, ...)
{
    char lines[ERROR_TEXT_BYTES];
    va_list ap;
    size_t len = 0;
    if (err->context != NULL) {
        len = (size_t)snprintf(lines, sizeof lines, "%s\n", err->context);
        if (err->context + len != err->text + err->used && 2 * len > ERROR_TEXT_BYTES - err->used) {
            return; /* there is no room to move it behind the texts that follow it */
        }
        err->used -= err->context + len == err->text + err->used ? (uint32_t)len : 0;
        err->context = NULL;
    }
    va_start(ap, fmt);
    (void)vsnprintf(lines + len, sizeof lines - len, fmt, ap);
    va_end(ap);
    err_context(err, "%s", lines);
}
