/*
 * session/statement/cursor.c: DECLARE, FETCH, MOVE, CLOSE.
 *
 * A cursor is a portal with a name. One that scrolls has all its rows kept from the start; others run as far as they are read.
 * One that is declared with neither SCROLL nor NO SCROLL copies the rows that it gives, up to a limit. When it is first asked to
 * go back, it reads the rest and scrolls from then on.
 */
#include <stdio.h>

#include "parse/select_into.h"
#include "session/access/authors.h"
#include "session/core.h"

Status cursor_find(Session *s, Str name, Portal **out)
{
    Named *n = names_find(&s->own->portals.named, name.p);
    *out = (Portal *)(void *)n;
    return n != NULL && (*out)->columns != NULL && (*out)->plan != NULL
               ? authors_admit_cursor(s, *out)
               : err_set(&s->error, ST_INVALID_CURSOR_NAME, "cursor \"%s\" does not exist", name.p);
}

bool portal_wants_binary(const Portal *p)
{
    const AstNode *tree = p->statement->tree;
    if (tree == NULL || tree->tag != AST_FETCH_STMT || p->columns == NULL) {
        return false;
    }
    const Portal *cursor =
        (const Portal *)(const void *)names_find(&p->session->own->portals.named, ((const AstFetchStmt *)tree)->name.p);
    return cursor != NULL && cursor->binary;
}

/* ---- DECLARE ---- */

void cursor_prepare(Session *s, Statement *st, bool collects_rows)
{
    cursor_wants_places(s, st);
    if (st->is_cursor && st->wants_first_rows == collects_rows) {
        st->wants_first_rows = !collects_rows;
        statement_forget_plan(s, st);
    }
}

static Status open_cursor(Session *s, const AstDeclareCursorStmt *stmt, const Portal *from, Portal **out)
{
    const Statement *declare = from->statement;
    Source *source;
    TRY(source_copy(s, declare->source, stmt->query, declare->text, &source));
    Statement *query = &source->statements[0];
    cursor_prepare(s, query, (stmt->options & (AST_CURSOR_SCROLL | AST_CURSOR_HOLD)) != 0);
    query->n_given = declare->n_params;
    query->given = arena_copy(&source->arena, declare->params, query->n_given * sizeof(Oid));
    Arena *outer = s->cx.arena;
    Status st = query->given != NULL ? portal_open(s, stmt->name.p, query, from->values, query->n_given, out)
                                     : ctx_nomem(&s->cx, query->n_given * sizeof(Oid));
    s->cx.arena = outer;
    source_release(s, source); /* the portal holds it */
    return st;
}

/* Only a plain cursor may lock the rows of its own FROM. */
static Status may_lock(Session *s, const AstDeclareCursorStmt *stmt, const LogicalStatement *l)
{
    const AstList *clauses = &AST_CAST(stmt->query, SelectStmt, SELECT_STMT)->locking;
    const bool holds = (stmt->options & AST_CURSOR_HOLD) != 0, scrolls = (stmt->options & AST_CURSOR_SCROLL) != 0;
    if (clauses->count == 0 || l->read_only || !(holds || scrolls)) {
        return ST_OK;
    }
    const char *clause = tree_command(s, stmt->query) + strlen("SELECT ");
    Status st = err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "DECLARE %s ... %s is not supported",
                        holds ? "CURSOR WITH HOLD" : "SCROLL CURSOR", clause);
    err_detail(&s->error, "%s cursors must be READ ONLY.", holds ? "Holdable" : "Scrollable");
    return st;
}

Status cursor_start(Session *s, Portal *p)
{
    TRY(cursor_layout_note(s, p));
    TRY(portal_start(s, p));
    if (!p->scrolls || p->exec == NULL) {
        return ST_OK;
    }
    TRY(portal_collect(p));
    /* Rows that are moved can be followed as long as somebody may see them where they were. */
    if (p->plan->physical->n_places > 0) {
        p->view = txn_view_keep(s->txn);
        p->aside = true;
    }
    return ST_OK;
}

Status declare_run(Session *s, const AstDeclareCursorStmt *stmt, Portal *from)
{
    Portal *p = NULL;
    bool holds = (stmt->options & AST_CURSOR_HOLD) != 0;
    const AstIntoClause *into = ast_select_into(stmt->query);
    if (into != NULL) {
        const Status st = err_set(&s->error, ST_SYNTAX_ERROR, "SELECT ... INTO is not allowed here");
        err_position(&s->error, (int32_t)utf8_length(portal_source_text(from).p, (size_t)into->relation->node.location) + 1);
        return st;
    }
    if (!holds && s->own->block.state == BLOCK_NONE && !s->own->frame->in_routine) {
        return err_set(&s->error, ST_NO_ACTIVE_SQL_TRANSACTION,
                       "DECLARE CURSOR can only be used in transaction blocks");
    }
    if (names_find(&s->own->portals.named, stmt->name.p) != NULL) {
        return err_set(&s->error, ST_DUPLICATE_CURSOR, "cursor \"%s\" already exists", stmt->name.p);
    }
    if (!tree_is_planned(stmt->query)) {
        return err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "cursors for %s are not supported",
                       tree_command(s, stmt->query));
    }
    TRY(open_cursor(s, stmt, from, &p));
    Status st = p->plan->logical->changes ? err_set(&s->error, ST_FEATURE_NOT_SUPPORTED,
                                                    "DECLARE CURSOR must not contain data-modifying statements in WITH")
                                          : may_lock(s, stmt, p->plan->logical);
    if (st != ST_OK) {
        portal_close(s, p);
        return st;
    }
    p->holds = holds;
    p->scrolls = (stmt->options & AST_CURSOR_SCROLL) != 0;
    p->keeps_passed = (stmt->options & (AST_CURSOR_SCROLL | AST_CURSOR_NO_SCROLL)) == 0 && p->plan->logical->read_only;
    p->binary = (stmt->options & AST_CURSOR_BINARY) != 0;
    return cursor_start(s, p);
}

/* ---- FETCH ---- */

enum { PASSED_BYTES_MAX = 16 << 20 };

static size_t bytes_of_rows(const Chunk *c, uint32_t n_columns)
{
    size_t bytes = 0;
    for (const Vector *v = c->columns; v < c->columns + n_columns; v++) {
        bytes += chunk_rows(c) * phys_bytes((PhysType)v->phys);
        for (uint32_t i = 0; v->phys == P_STR && i < chunk_rows(c); i++) {
            const uint32_t row = sel_row(c->sel, i);
            bytes += vec_is_null(v, row) ? 0 : ((const StrView *)vec_at(v, row))->len;
        }
    }
    return bytes;
}

Status cursor_note_passed(Portal *p, const Chunk *c)
{
    ASSERT(p->keeps_passed);
    p->passed_bytes += bytes_of_rows(c, p->columns->n);
    if (p->passed_bytes > PASSED_BYTES_MAX && !p->scrolls) {
        exec_kept_free(p->passed);
        p->passed = NULL;
        p->keeps_passed = false;
        return ST_OK;
    }
    if (p->passed == NULL) {
        const ExecEnv env = session_exec_env(p->session);
        TRY(exec_kept_new(&env, p->plan->physical->root->types, p->columns->n, &p->passed));
    }
    return exec_kept_add(p->passed, c, 0, chunk_rows(c));
}

static bool goes_back(const Portal *p, const AstFetchStmt *how, bool gives_rows)
{
    if (how->direction == AST_FETCH_ABSOLUTE) {
        return how->count <= (int64_t)p->position;
    }
    return how->count == 0 ? gives_rows && p->position > 0 && !p->done
                           : how->count < 0 || how->direction == AST_FETCH_BACKWARD;
}

static Status scroll_if_needed(Session *s, Portal *p, const AstFetchStmt *how, bool gives_rows)
{
    const uint64_t position = p->position + p->done;
    uint64_t n_rest = 0;
    if (p->scrolls || !p->keeps_passed || !goes_back(p, how, gives_rows) || p->active || p->broken) {
        return ST_OK;
    }
    ASSERT(exec_kept_count(p->passed) == p->position);
    p->scrolls = true;
    const Status st = portal_take(s, p, 0, NULL, &n_rest);
    p->scrolls = st == ST_OK;
    TRY(st);
    exec_kept_free(p->kept);
    p->kept = p->passed;
    p->passed = NULL;
    p->position = position;
    return ST_OK;
}

/* Rows of one that scrolls, [first, first + n) or backwards, by number from 1. */
static Status give_rows(Portal *p, Portal *to, uint64_t first, uint64_t n, bool backward)
{
    const ValueType *types = p->plan->physical->root->types;
    for (uint64_t i = 0; i < n;) {
        const Chunk *c;
        uint32_t at;
        TRY(exec_kept_read(p->kept, (backward ? first - i : first + i) - 1, &c, &at));
        uint32_t rest = c->count - at, many = backward ? 1 : (uint32_t)(n - i < rest ? n - i : rest);
        TRY(portal_keep(to, types, c, at, many));
        i += many;
    }
    return ST_OK;
}

/*
 * Positions: 0 before the first row, 1..n on a row, n + 1 behind the last. `position` is kept as rows before the next one while reading
 * forward, which is the same number.
 */
static Status fetch_any(Portal *p, const AstFetchStmt *stmt, Portal *to, uint64_t *out_n)
{
    int64_t last = (int64_t)exec_kept_count(p->kept), at = (int64_t)p->position, count = stmt->count;
    bool backward = stmt->direction == AST_FETCH_BACKWARD;
    int64_t first, n;
    if (p->active) { /* a function in its own query asks */
        return err_set(&p->session->error, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "portal \"%s\" cannot be run",
                       p->named.name != NULL ? p->named.name : "");
    }
    if (stmt->direction == AST_FETCH_ABSOLUTE || stmt->direction == AST_FETCH_RELATIVE) {
        int64_t target = stmt->direction == AST_FETCH_RELATIVE ? at + count : count < 0 ? last + 1 + count : count;
        at = target < 0 ? 0 : target > last ? last + 1 : target;
        first = at;
        n = at >= 1 && at <= last;
        backward = false;
    } else if (count == 0) { /* the current row again */
        first = at;
        n = at >= 1 && at <= last;
        backward = false;
    } else {
        backward ^= count < 0;
        count = count < 0 ? -count : count;
        first = backward ? at - 1 : at + 1;
        int64_t there = backward ? first : last - first + 1;
        there = there < 0 ? 0 : there;
        n = count < there ? count : there;
        at = backward ? (count > there ? 0 : first - n + 1) : (count > there ? last + 1 : first + n - 1);
    }
    p->position = (uint64_t)at;
    *out_n = (uint64_t)n;
    return to != NULL && n > 0 ? give_rows(p, to, (uint64_t)first, (uint64_t)n, backward) : ST_OK;
}

static Status forward_only(Session *s)
{
    Status st = err_set(&s->error, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "cursor can only scan forward");
    err_hint(&s->error, "Declare it with SCROLL option to enable backward scan.");
    return st;
}

/* FETCH 0 and RELATIVE 0 give the current row again, for which PostgreSQL goes back; MOVE only says if there is one. */
static Status fetch_same(Session *s, const Portal *p, const Portal *to, uint64_t *out_n)
{
    bool on_row = p->position > 0 && !p->done;
    *out_n = on_row;
    return on_row && to != NULL ? forward_only(s) : ST_OK;
}

static Status fetch_forward(Session *s, Portal *p, const AstFetchStmt *stmt, Portal *to, uint64_t *out_n)
{
    int64_t count = stmt->count, skip = 0;
    *out_n = 0;
    if (count == 0 && stmt->direction != AST_FETCH_ABSOLUTE) {
        return fetch_same(s, p, to, out_n);
    }
    if (stmt->direction == AST_FETCH_ABSOLUTE || stmt->direction == AST_FETCH_RELATIVE) {
        skip = stmt->direction == AST_FETCH_ABSOLUTE ? count - (int64_t)p->position - 1 : count - 1;
        count = 1;
    }
    if (skip < 0 || count <= 0 || stmt->direction == AST_FETCH_BACKWARD) {
        return forward_only(s);
    }
    if (skip > 0) {
        uint64_t skipped;
        TRY(portal_take(s, p, (uint64_t)skip, NULL, &skipped));
    }
    return portal_take(s, p, count == AST_FETCH_ALL ? 0 : (uint64_t)count, to, out_n);
}

Status cursor_fetch_row(Session *s, Portal *p, const AstFetchStmt *how, FrameCursorRow *out_row, uint64_t *out_n)
{
    TRY(scroll_if_needed(s, p, how, out_row != NULL));
    if (out_row == NULL) {
        return p->scrolls ? fetch_any(p, how, NULL, out_n) : fetch_forward(s, p, how, NULL, out_n);
    }
    *out_row = (FrameCursorRow){0};
    if (p->scrolls) {
        TRY(fetch_any(p, how, NULL, out_n));
        return *out_n > 0 ? exec_kept_read(p->kept, p->position - 1, &out_row->chunk, &out_row->at) : ST_OK;
    }
    const int64_t ahead = how->direction == AST_FETCH_ABSOLUTE && how->count > 0 ? how->count - (int64_t)p->position
                                                                                 : how->count;
    if (ahead <= 0 || how->direction == AST_FETCH_BACKWARD) {
        return forward_only(s);
    }
    TRY(ahead > 1 ? portal_take(s, p, (uint64_t)ahead - 1, NULL, out_n) : ST_OK);
    TRY(portal_pull(s, p, 1, &out_row->chunk));
    out_row->at = out_row->chunk != NULL ? sel_row(out_row->chunk->sel, 0) : 0;
    *out_n = out_row->chunk != NULL;
    return ST_OK;
}

static bool have_same_types(const LogicalColumns *a, const LogicalColumns *b)
{
    bool are_same = a->n == b->n;
    for (uint32_t i = 0; are_same && i < a->n; i++) {
        const ValueType *x = &a->v[i].type, *y = &b->v[i].type;
        are_same = x->oid == y->oid && x->phys == y->phys && x->scale == y->scale;
    }
    return are_same;
}

Status fetch_run(Session *s, const AstFetchStmt *stmt, Portal *p)
{
    Portal *cursor;
    uint64_t n = 0;
    /* As in PostgreSQL, a FETCH that was bound before its cursor existed moves the cursor and returns no rows. */
    Portal *to = p->columns != NULL ? p : NULL;
    TRY(cursor_find(s, stmt->name, &cursor));
    if (to != NULL && !have_same_types(p->columns, cursor->columns)) {
        return err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "cursor \"%s\" has been replaced by one with other columns",
                       stmt->name.p);
    }
    TRY(scroll_if_needed(s, cursor, stmt, to != NULL));
    TRY(cursor->scrolls ? fetch_any(cursor, stmt, to, &n) : fetch_forward(s, cursor, stmt, to, &n));
    TRY(cursor_layout_update_kept(s, cursor, p));
    (void)snprintf(p->tag, sizeof p->tag, "%s %llu", stmt->is_move ? "MOVE" : "FETCH", (unsigned long long)n);
    return ST_OK;
}

/* ---- CLOSE ---- */

Status close_run(Session *s, const AstClosePortalStmt *stmt, char tag[TAG_BYTES])
{
    Portal *cursor;
    (void)snprintf(tag, TAG_BYTES, "CLOSE CURSOR%s", stmt->name.p == NULL ? " ALL" : "");
    if (stmt->name.p == NULL) {
        portals_close_all(s, s->own->portals.running);
        return ST_OK;
    }
    TRY(cursor_find(s, stmt->name, &cursor));
    return frame_close_cursor(s, cursor);
}
