/*
 * tests/unit/sysinfo/sys_fixture.h: a database with this module's functions, and SQL bound against it.
 */
#ifndef RDB_TESTS_SYSINFO_FIXTURE_H
#define RDB_TESTS_SYSINFO_FIXTURE_H

#include "unit/catalog/fixture.h"

#include "bind/bind.h"
#include "parse/parse.h"
#include "sysinfo/sysinfo.h"

typedef struct Sys {
    Fixture db; /* first: the catalog's fixture functions take it */
    Registry registry;
    CatView view;
    Oid path[2];
    NameHooks names;
    SysSession session;
    SessionFacts facts;
} Sys;

static Status no_setting(void *arg, Ctx *cx, Str name, StrBuf *out, bool *out_found)
{
    (void)arg, (void)cx, (void)name, (void)out;
    *out_found = false;
    return ST_OK;
}

static int sys_setup(void **state)
{
    Sys *s = calloc(1, sizeof *s);
    fixture_open(&s->db);
    OK(&s->db, registry_init(&s->registry, &s->db.root, &s->db.err));
    OK(&s->db, sysinfo_register(&s->registry, &s->db.err));
    s->view = view_of(&s->db, OID_POSTGRES_DB);
    s->path[0] = OID_PG_CATALOG;
    s->path[1] = OID_PUBLIC;
    s->view.path = s->path;
    s->view.n_path = 2;
    s->names = catalog_name_hooks(&s->view);
    s->session = (SysSession){.view = &s->view, .session_role = OID_ADMIN, .role = OID_ADMIN, .pid = 4711};
    s->session.setting = no_setting;
    s->facts = session_facts_default;
    s->facts.names = &s->names;
    s->facts.session = &s->session;
    begin(&s->db, &s->view);
    *state = s;
    return 0;
}

static int sys_teardown(void **state)
{
    Sys *s = *state;
    (void)catalog_abort(&s->db.cx, &s->view);
    catalog_view_done(&s->view);
    registry_done(&s->registry);
    close_engine(&s->db, true);
    fixture_done(&s->db);
    free(s);
    return 0;
}

/* Parses and binds the first statement of `sql`; what it holds is released by sys_release. */
static inline Status sys_bind(Sys *s, const char *sql, LogicalStatement **out)
{
    AstStmtList *list;
    BindCatalog catalog = bind_catalog(&s->view);
    err_clear(&s->db.err);
    Status st = parse_sql(NULL, &s->db.cx, sql, strlen(sql), &list);
    if (st != ST_OK) {
        return st;
    }
    BindEnv env = {
        .catalog = &catalog, .registry = &s->registry, .facts = &s->facts, .text = sql, .text_len = strlen(sql)};
    return bind_statement(&s->db.cx, &env, list->items[0].stmt, out);
}

static inline void sys_release(Sys *s, LogicalStatement *statement)
{
    BindCatalog catalog = bind_catalog(&s->view);
    logical_release(&catalog, statement);
}

#endif
