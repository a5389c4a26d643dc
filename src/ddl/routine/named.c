/*
 * ddl/routine/named.c: see named.h. The routines are found by their dependencies, and their statements are searched for the name.
 */
#include "ddl/routine/named.h"

#include <ctype.h>

#include "base/map.h"
#include "catalog/objects/rule.h"
#include "ddl/routine/routine_ddl.h"
#include "os/thread.h"
#include "parse/deparse.h"
#include "parse/keywords.h"
#include "parse/parse.h"
#include "parse/scan.h"

typedef struct Search {
    Ddl *d;
    Str name;
    Status (*find)(void *search, AstNode *statement); /* ST_END: the statement has the name */
    const char *form;                                 /* what is found, if that is no name */
} Search;

/* ---- in one statement ---- */

/* The name in front of a pinned call (bind/routine/chosen.c) does not choose the function. */
static bool has_token(Str text, Str plain, Str quoted)
{
    const Str pin = STR_LIT(".pg_catalog.\"#");
    Scanner scanner = scan_begin(text.p, text.len);
    for (ScanToken t; (t = scan_next(&scanner)).kind != SCAN_END;) {
        const Str token = {text.p + t.begin, t.len};
        if (text.len - t.begin - t.len >= pin.len && str_eq((Str){token.p + token.len, pin.len}, pin)) {
            continue;
        }
        if ((t.kind == SCAN_IDENT && str_eq(token, plain)) || (t.kind == SCAN_QUOTED_IDENT && str_eq(token, quoted))) {
            return true;
        }
    }
    return false;
}

static Status find_identifier(void *search, AstNode *statement)
{
    const Search *s = search;
    Ctx *cx = s->d->cx;
    StrBuf text, quoted;
    strbuf_init(&text, cx->budget);
    strbuf_init(&quoted, cx->budget);
    strbuf_put_ident(&quoted, s->name);
    Status st = ast_deparse(statement, cx->err, &text);
    st = st == ST_OK && (text.failed || quoted.failed) ? ctx_nomem(cx, text.len) : st;
    st = st == ST_OK && has_token(strbuf_str(&text), s->name, strbuf_str(&quoted)) ? ST_END : st;
    strbuf_done(&text);
    strbuf_done(&quoted);
    return st;
}

static Status find_bare_reference(void *search, AstNode *node)
{
    const Search *s = search;
    const AstColumnRef *ref = node->tag == AST_COLUMN_REF ? (const AstColumnRef *)node : NULL;
    if (ref != NULL && !ref->star && ref->names.count == 1 && str_eq(ref->names.items[0], s->name)) {
        return ST_END;
    }
    return os_stack_ok(OS_STACK_RESERVE) ? ast_each_child(node, find_bare_reference, search)
                                         : err_set(s->d->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
}

static bool is_word_byte(char c)
{
    return isalnum((uint8_t)c) || c == '_';
}

/* A label may also stand inside the literal of an array, a row or a range. */
static bool has_word(Str text, Str word)
{
    for (size_t at = 0, end = word.len; end <= text.len; at++, end++) {
        if ((at == 0 || !is_word_byte(text.p[at - 1])) && (end == text.len || !is_word_byte(text.p[end])) &&
            str_eq((Str){text.p + at, word.len}, word)) {
            return true;
        }
    }
    return false;
}

static Status find_in_literal(void *search, AstNode *node)
{
    const Search *s = search;
    const AstConst *literal = node->tag == AST_CONST ? (const AstConst *)node : NULL;
    if (literal != NULL && literal->kind == AST_CONST_STRING && has_word(literal->text, s->name)) {
        return ST_END;
    }
    return os_stack_ok(OS_STACK_RESERVE) ? ast_each_child(node, find_in_literal, search)
                                         : err_set(s->d->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
}

typedef struct Shapes {
    Ctx *cx;
    bool has_star, has_join_alias;
    bool has_bare_star, has_derived_item;
} Shapes;

/*
 * What stands for columns by their places or by all their names. A bare star is left where it could not be replaced,
 * which takes a FROM item that is no table. Elsewhere it is of a body that release 0.2 has stored, mostly in EXISTS.
 */
static Status find_open_list(void *shapes, AstNode *node)
{
    Shapes *s = shapes;
    const AstColumnRef *ref = node->tag == AST_COLUMN_REF ? (const AstColumnRef *)node : NULL;
    const AstJoinExpr *join = node->tag == AST_JOIN_EXPR ? (const AstJoinExpr *)node : NULL;
    s->has_star |= ref != NULL && ref->star;
    s->has_join_alias |= join != NULL && join->alias != NULL;
    s->has_bare_star |= ref != NULL && ref->star && ref->names.count == 0;
    s->has_derived_item |= join != NULL || node->tag == AST_RANGE_SUBSELECT || node->tag == AST_RANGE_FUNCTION;
    if (node->tag == AST_STAR || (s->has_bare_star && s->has_derived_item) || (s->has_star && s->has_join_alias) ||
        (join != NULL && (join->natural || (join->alias != NULL && join->alias->columns.count > 0)))) {
        return ST_END;
    }
    return os_stack_ok(OS_STACK_RESERVE) ? ast_each_child(node, find_open_list, shapes)
                                         : err_set(s->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
}

static Status find_unlisted_columns(void *search, AstNode *statement)
{
    return find_open_list(&(Shapes){.cx = ((const Search *)search)->d->cx}, statement);
}

static Status find_row_value(void *search, AstNode *node);

static bool is_row(const AstNode *node)
{
    return node != NULL && node->tag == AST_ROW_EXPR;
}

/* ST_END unless the operand has its fields written out: a row, a list of rows, or a subquery. */
static Status find_whole_operand(void *unused, AstNode *node)
{
    return node->tag == AST_NODE_LIST                  ? ast_each_child(node, find_whole_operand, unused)
           : is_row(node) || node->tag == AST_SUB_LINK ? ST_OK
                                                       : ST_END;
}

/* In (a, b) = (1, 2), (a, b) IN (...) and SET (a, b) = (1, 2) the rows are lists of fields, and have no type. */
static bool takes_rows_apart(AstNode *node)
{
    return node->tag == AST_SUB_LINK || node->tag == AST_MULTI_ASSIGN ||
           (node->tag == AST_OP_EXPR && is_row(((const AstOpExpr *)node)->left) &&
            ast_each_child(node, find_whole_operand, NULL) == ST_OK);
}

static Status find_row_value_in_fields(void *search, AstNode *node)
{
    return node->tag == AST_NODE_LIST ? ast_each_child(node, find_row_value_in_fields, search)
           : is_row(node)             ? ast_each_child(node, find_row_value, search)
                                      : find_row_value(search, node);
}

/* Could it be the literal of a row, or of an array of rows? */
static bool is_row_literal(const char *text)
{
    text += strspn(text, " \t\r\n");
    return *text == '(' || ((*text == '{' || *text == '[') && strchr(text, '(') != NULL);
}

static Status find_row_value(void *search, AstNode *node)
{
    const Search *s = search;
    const AstConst *literal = node->tag == AST_CONST ? (const AstConst *)node : NULL;
    if (is_row(node) || (literal != NULL && literal->kind == AST_CONST_STRING && is_row_literal(literal->text.p))) {
        return ST_END;
    }
    return os_stack_ok(OS_STACK_RESERVE)
               ? ast_each_child(node, takes_rows_apart(node) ? find_row_value_in_fields : find_row_value, search)
               : err_set(s->d->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
}

/* ---- in the routines ---- */

static Status refuse(const Search *s, const char *kind, Str user)
{
    const Status st =
        s->form != NULL ? ddl_fail(s->d, -1, ST_FEATURE_NOT_SUPPORTED, "cannot change the columns while %s %.*s has %s",
                                   kind, (int)user.len, user.p, s->form)
                        : ddl_fail(s->d, -1, ST_FEATURE_NOT_SUPPORTED,
                                   "cannot change what \"%.*s\" means while %s %.*s uses that name", (int)s->name.len,
                                   s->name.p, kind, (int)user.len, user.p);
    err_hint(s->d->cx->err, "Drop the %s first, and create it again afterwards.", kind);
    return st;
}

static Status search_routine(Search *s, Oid oid)
{
    Ddl *d = s->d;
    const HeapValue key = cat_oid(oid);
    AstStmtList *list = NULL;
    CatRow row = {0};
    TRY(cat_find_one(d->cx, d->v, pg_proc_oid_index, &key, 1, &row));
    if (row.values == NULL || row.values[pg_proc_prosqlbody].state != HEAP_PRESENT) {
        return ST_OK;
    }
    const Str body = cat_get_str(&row.values[pg_proc_prosqlbody]);
    const char *text = arena_strndup(d->cx->arena, body.p, body.len);
    if (text == NULL) {
        return ctx_nomem(d->cx, body.len);
    }
    TRY(parse_sql(&parse_stored, d->cx, text, body.len, &list));
    for (const AstRawStmt *raw = list->items; raw < list->items + list->count; raw++) {
        const Status st = bind_changes_rows(raw->stmt) ? s->find(s, raw->stmt) : ST_OK;
        TRY(st == ST_END ? refuse(s, "routine", cat_get_str(&row.values[pg_proc_proname])) : st);
    }
    return ST_OK;
}

static Status search_rule(Search *s, Oid oid)
{
    Ddl *d = s->d;
    const HeapValue key = cat_oid(oid);
    AstStmtList *list = NULL;
    CatRow row = {0};
    CatRule rule;
    TRY(cat_find_one(d->cx, d->v, pg_rewrite_oid_index, &key, 1, &row));
    if (row.values == NULL || row.values[pg_rewrite_ev_type].u8 == RULE_SELECT) {
        return ST_OK;
    }
    TRY(rule_of_row(d->cx, d->cx->arena, row.values, &rule));
    const char *text = ddl_text(d, "SELECT %s; %s", rule.condition != NULL ? rule.condition : "",
                                rule.actions != NULL ? rule.actions : "");
    TRY(text != NULL ? parse_sql(&parse_stored, d->cx, text, strlen(text), &list) : ST_OUT_OF_MEMORY);
    for (const AstRawStmt *raw = list->items; raw < list->items + list->count; raw++) {
        const Status st = s->find(s, raw->stmt);
        TRY(st == ST_END ? refuse(s, "rule", str_from(rule.name)) : st);
    }
    return ST_OK;
}

static Status search_dependents(Search *s, CatAddress object)
{
    CatDependency *by = NULL;
    uint32_t n = 0;
    TRY(ctx_poll(s->d->cx));
    TRY(catalog_dependents(s->d->cx, s->d->v, object, &by, &n));
    for (uint32_t i = 0; i < n; i++) {
        TRY(object.class_id == CLASS_NAMESPACE        ? search_dependents(s, by[i].object)
            : by[i].object.class_id == CLASS_FUNCTION ? search_routine(s, by[i].object.oid)
            : by[i].object.class_id == CLASS_REWRITE  ? search_rule(s, by[i].object.oid)
                                                      : ST_OK);
    }
    return ST_OK;
}

/* Searches the routines that values of a type can reach: through other types, columns of relations, and functions. */
static Status search_users(Search *s, CatAddress object, U64Map *io_seen)
{
    Ddl *d = s->d;
    const Oid class_id = object.class_id;
    const uint64_t key = (uint64_t)class_id << 32 | object.oid;
    const HeapValue oid = cat_oid(object.oid);
    uint64_t unused = 0;
    CatDependency *by = NULL;
    CatRow relation = {0};
    uint32_t n = 0;
    if (class_id == CLASS_REWRITE) {
        return search_rule(s, object.oid);
    }
    if (object.oid == 0 || (class_id != CLASS_TYPE && class_id != CLASS_RELATION && class_id != CLASS_FUNCTION) ||
        u64map_get(io_seen, key, &unused)) {
        return ST_OK;
    }
    TRY(os_stack_ok(OS_STACK_RESERVE) ? ctx_poll(d->cx) : err_set(d->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL));
    TRY(u64map_put(io_seen, key, 0) ? ST_OK : ctx_nomem(d->cx, sizeof key));
    TRY(class_id == CLASS_FUNCTION ? search_routine(s, object.oid) : ST_OK);
    TRY(class_id == CLASS_RELATION ? cat_find_one(d->cx, d->v, pg_class_oid_index, &oid, 1, &relation) : ST_OK);
    if (relation.values != NULL) { /* a composite type does not depend on its relation */
        TRY(search_users(s, (CatAddress){CLASS_TYPE, cat_get_oid(&relation.values[pg_class_reltype]), 0}, io_seen));
    }
    TRY(catalog_dependents(d->cx, d->v, (CatAddress){class_id, object.oid, 0}, &by, &n));
    for (uint32_t i = 0; i < n; i++) {
        TRY(search_users(s, by[i].object, io_seen));
    }
    return ST_OK;
}

static Status search_users_of_type(Search *s, Oid type)
{
    U64Map seen;
    u64map_init(&seen, s->d->cx->budget);
    const Status st = search_users(s, (CatAddress){CLASS_TYPE, type, 0}, &seen);
    u64map_done(&seen);
    return st;
}

Status bodies_release_attribute(Ddl *d, Oid type, Str name)
{
    return search_users_of_type(&(Search){d, name, find_identifier, NULL}, type);
}

Status bodies_release_label(Ddl *d, Oid type, Str label)
{
    return search_users_of_type(&(Search){d, label, find_in_literal, NULL}, type);
}

Status bodies_release_name(Ddl *d, CatAddress object, Str name)
{
    return search_dependents(&(Search){d, name, find_identifier, NULL}, object);
}

Status bodies_release_relation(Ddl *d, const CatRelation *rel)
{
    const Str name = str_from(rel->name);
    TRY(bodies_release_name(d, (CatAddress){CLASS_RELATION, rel->oid, 0}, name));
    return rel->row_type != 0 ? bodies_release_name(d, (CatAddress){CLASS_TYPE, rel->row_type, 0}, name) : ST_OK;
}

Status bodies_admit_column(Ddl *d, const CatRelation *rel, Str name)
{
    const CatAddress relation = {CLASS_RELATION, rel->oid, 0};
    TRY(search_dependents(&(Search){d, name, find_bare_reference, NULL}, relation));
    return search_dependents(
        &(Search){d, name, find_unlisted_columns, "a NATURAL join, or a list of columns that would change"}, relation);
}

Status bodies_release_fields(Ddl *d, Oid type)
{
    return search_users_of_type(&(Search){.d = d, .find = find_row_value, .form = "a row value"}, type);
}
