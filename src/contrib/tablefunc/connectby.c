/*
 * contrib/tablefunc/connectby.c: walks a table of keys and parent keys depth first, with a query for
 * the children of each row. As in PostgreSQL, the names of the table and the columns are SQL text that the caller quotes.
 */
#include <stdio.h>

#include "contrib/contrib_int.h"
#include "os/thread.h"

enum { KEY, PARENT, LEVEL, COLUMNS_MAX = 5, LEVEL_ARENA_BYTES = 1024 };

typedef struct Walk {
    Session *s;
    Frame *frame;
    RoutineCall *call;
    Str table, key, parent;
    Str order;     /* p NULL: the children come in any order, and rows are not numbered */
    Str delimiter; /* p NULL: the branch is not returned */
    int32_t depth_max;
    uint32_t n_returned;
    StrBuf sql, branch;
} Walk;

typedef struct Node {
    const struct Node *up;
    Str key, parent;
    int32_t level;
    struct Node *next; /* sibling */
} Node;

/* The children of one node. */
typedef struct Children {
    Walk *walk;
    Arena arena;
    Node *first, **end;
} Children;

static Status check_result(const Walk *w)
{
    const Routine *r = w->call->routine;
    const ValueType *types = r->column_types;
    const uint32_t n = LEVEL + 1U + (w->delimiter.p != NULL) + (w->order.p != NULL);
    const char *wrong = r->n_columns != n ? "Query-specified return tuple has wrong number of columns."
                        : types[KEY].oid != types[PARENT].oid ? "First two columns must be the same type."
                        : types[LEVEL].oid != OID_INT4        ? "Third column must be type integer."
                        : w->delimiter.p != NULL && types[LEVEL + 1].oid != OID_TEXT
                            ? "Fourth column must be type text."
                        : w->order.p != NULL && types[n - 1].oid != OID_INT4 ? "The last column must be type integer."
                                                                             : NULL;
    return wrong != NULL ? text_rows_mismatch(w->s, wrong) : ST_OK;
}

static Status begin_children(void *arg, const LogicalColumns *columns)
{
    const Walk *w = ((Children *)arg)->walk;
    const Oid wanted = w->call->routine->column_types[KEY].oid;
    return columns->n == 2 && columns->v[KEY].type.oid == wanted && columns->v[PARENT].type.oid == wanted
               ? ST_OK
               : text_rows_mismatch(w->s, "The types of the key fields do not match those of the returned ones.");
}

static Status take_child(void *arg, const Str *values, uint32_t n)
{
    (void)n;
    Children *c = arg;
    Node *node = ARENA_NEW(&c->arena, Node);
    TRY(node != NULL ? ST_OK : ctx_nomem(&c->walk->s->cx, sizeof *node));
    *node = (Node){.key = values[KEY], .parent = values[PARENT]};
    *c->end = node;
    c->end = &node->next;
    TRY(text_keep(c->walk->s, &c->arena, &node->key));
    return text_keep(c->walk->s, &c->arena, &node->parent);
}

#define TEXT_ARG(text) (int)(text).len, (text).p

static Status find_children(Walk *w, Str key, Children *out)
{
    StrBuf *sql = &w->sql;
    strbuf_reset(sql);
    strbuf_printf(sql, "SELECT %.*s, %.*s FROM %.*s WHERE %.*s = E'", TEXT_ARG(w->key), TEXT_ARG(w->parent),
                  TEXT_ARG(w->table), TEXT_ARG(w->parent));
    for (size_t i = 0; i < key.len; i++) {
        strbuf_append(sql, &key.p[i], key.p[i] == '\'' || key.p[i] == '\\');
        strbuf_putc(sql, key.p[i]);
    }
    strbuf_printf(sql, "' AND %.*s IS NOT NULL AND %.*s <> %.*s", TEXT_ARG(w->key), TEXT_ARG(w->key),
                  TEXT_ARG(w->parent));
    if (w->order.p != NULL) {
        strbuf_printf(sql, " ORDER BY %.*s", TEXT_ARG(w->order));
    }
    return sql->failed ? ctx_nomem(&w->s->cx, sql->len)
                       : text_rows_query(w->s, w->frame, strbuf_str(sql), &(TextRows){begin_children, take_child, out});
}

static Status return_node(Walk *w, const Node *node)
{
    char level[16], number[16];
    Str row[COLUMNS_MAX] = {node->key, node->parent};
    uint32_t n = LEVEL;
    row[n++] = (Str){level, (size_t)snprintf(level, sizeof level, "%d", node->level)};
    if (w->delimiter.p != NULL) {
        row[n++] = strbuf_str(&w->branch);
    }
    row[n] = (Str){number, (size_t)snprintf(number, sizeof number, "%u", ++w->n_returned)};
    return w->branch.failed ? ctx_nomem(&w->s->cx, w->branch.len) : text_rows_return(w->s, w->call, row);
}

static Status check_cycle(const Walk *w, const Node *node)
{
    for (const Node *up = node->up; up != NULL; up = up->up) {
        if (str_eq(up->key, node->key)) {
            return err_set(&w->s->error, ST_INVALID_RECURSION, "infinite recursion detected");
        }
    }
    return os_stack_ok(OS_STACK_RESERVE) ? ST_OK : err_set(&w->s->error, ST_STATEMENT_TOO_COMPLEX, NULL);
}

/* w->branch holds the keys above the node, and perhaps more behind `branch_len`. */
static Status visit(Walk *w, const Node *node, size_t branch_len)
{
    Children children = {.walk = w, .end = &children.first};
    TRY(check_cycle(w, node));
    if (w->delimiter.p != NULL) {
        w->branch.len = branch_len;
        strbuf_append(&w->branch, w->delimiter.p, node->up != NULL ? w->delimiter.len : 0);
        strbuf_append(&w->branch, node->key.p, node->key.len);
    }
    TRY(return_node(w, node));
    if (w->depth_max > 0 && node->level >= w->depth_max) {
        return ST_OK;
    }
    const size_t own_len = w->branch.len;
    arena_init(&children.arena, &w->s->budget, LEVEL_ARENA_BYTES);
    Status st = find_children(w, node->key, &children);
    for (Node *child = children.first; st == ST_OK && child != NULL; child = child->next) {
        child->up = node;
        child->level = node->level + 1;
        st = child->key.p != NULL ? visit(w, child, own_len) : ST_OK;
    }
    arena_done(&children.arena);
    return st;
}

/* The arguments: table, key, parent key, [order,] start, depth [, delimiter]. */
static Status walk(Session *s, Frame *f, RoutineCall *call, bool is_ordered)
{
    const uint32_t start = is_ordered ? 4 : 3;
    Walk w = {.s = s,
              .frame = f,
              .call = call,
              .table = native_text(call, 0),
              .key = native_text(call, 1),
              .parent = native_text(call, 2),
              .order = is_ordered ? native_text(call, 3) : (Str){0},
              .delimiter = call->routine->n_inputs > start + 2 ? native_text(call, start + 2) : (Str){0},
              .depth_max = call->args[start + 1].value.i32};
    TRY(check_result(&w));
    strbuf_init(&w.sql, &s->budget);
    strbuf_init(&w.branch, &s->budget);
    const Status st = visit(&w, &(Node){.key = native_text(call, start)}, 0);
    strbuf_done(&w.sql);
    strbuf_done(&w.branch);
    return st;
}

Status connectby(Session *s, Frame *f, RoutineCall *call)
{
    return walk(s, f, call, false);
}

Status connectby_ordered(Session *s, Frame *f, RoutineCall *call)
{
    return walk(s, f, call, true);
}
