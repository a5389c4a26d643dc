/*
 * ddl/routine/named.c: see named.h. The routines are found by their dependencies, and their statements are searched for the name.
 */
#include "ddl/routine/named.h"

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
} Search;

/* ---- in one statement ---- */

static bool has_token(Str text, Str plain, Str quoted)
{
    Scanner scanner = scan_begin(text.p, text.len);
    for (ScanToken t; (t = scan_next(&scanner)).kind != SCAN_END;) {
        const Str token = {text.p + t.begin, t.len};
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

/* ---- in the routines ---- */

static Status refuse(const Search *s, Str routine)
{
    const Status st = ddl_fail(s->d, -1, ST_FEATURE_NOT_SUPPORTED,
                               "cannot change what \"%.*s\" means while routine %.*s uses that name to change rows",
                               (int)s->name.len, s->name.p, (int)routine.len, routine.p);
    err_hint(s->d->cx->err, "Drop the routine first, and create it again afterwards.");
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
        TRY(st == ST_END ? refuse(s, cat_get_str(&row.values[pg_proc_proname])) : st);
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
                                                      : ST_OK);
    }
    return ST_OK;
}

Status bodies_release_name(Ddl *d, CatAddress object, Str name)
{
    return search_dependents(&(Search){d, name, find_identifier}, object);
}

Status bodies_release_relation(Ddl *d, const CatRelation *rel)
{
    const Str name = str_from(rel->name);
    TRY(bodies_release_name(d, (CatAddress){CLASS_RELATION, rel->oid, 0}, name));
    return rel->row_type != 0 ? bodies_release_name(d, (CatAddress){CLASS_TYPE, rel->row_type, 0}, name) : ST_OK;
}

Status bodies_admit_column(Ddl *d, const CatRelation *rel, Str name)
{
    return search_dependents(&(Search){d, name, find_bare_reference}, (CatAddress){CLASS_RELATION, rel->oid, 0});
}
