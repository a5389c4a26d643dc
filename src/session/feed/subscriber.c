/*
 * session/feed/subscriber.c: see subscriber.h.
 */
#include "session/feed/subscriber.h"

#include "catalog/rights/role_rights.h"
#include "session/core.h"

#define FEED_STATEMENT "SELECT * FROM rustdb_changes($1)"

void subscriber_await(Session *s)
{
    s->own->request.underway = true;
    ctx_note_wait(&s->cx, WAIT_CLIENT);
}

Status subscriber_poll(Session *s)
{
    if (!interrupts_pending(s)) {
        return ST_OK;
    }
    session_enter(s);
    return session_leave(s, ctx_interrupted(&s->cx));
}

/* ---- the right to be connected ---- */

static Status check_connect(const Session *s, Ctx *cx, CatView *v)
{
    const HeapValue key = cat_oid(s->view.database);
    AclMode allowed = 0;
    CatRow row;
    TRY(cat_find_one(cx, v, pg_database_oid_index, &key, 1, &row));
    if (row.values != NULL) {
        const CatSecured database = {'d', s->view.database, cat_get_oid(&row.values[pg_database_datdba]),
                                     &row.values[pg_database_datacl]};
        TRY(catalog_rights(cx, v, &database, s->own->login.role, ACL_CONNECT, &allowed, NULL));
    }
    return allowed != 0 ? ST_OK
                        : err_set(cx->err, ST_INSUFFICIENT_PRIVILEGE, "permission denied for database \"%s\"",
                                  s->own->options.database);
}

static Status check_login(void *arg, Ctx *cx, CatView *v)
{
    const Session *s = arg;
    CatObject role;
    TRY(catalog_object(cx, v, CAT_ROLE, s->own->login.role, &role));
    if (role.oid == 0 || !role.login) {
        return err_set(cx->err, ST_INVALID_AUTHORIZATION_SPECIFICATION, "role \"%s\" %s", s->own->options.user,
                       role.oid == 0 ? "does not exist" : "is not permitted to log in");
    }
    return role.superuser ? ST_OK : check_connect(s, cx, v);
}

Status subscriber_check_login(Session *s)
{
    session_enter(s);
    return session_leave(s, SESSION_GUARDED(s, engine_transact(&s->cx, s->engine, check_login, s, NULL)));
}

/* ---- a feed of tables ---- */

static void show_feed(Session *s, Str tables)
{
    StrBuf text;
    strbuf_init(&text, &s->budget);
    strbuf_puts(&text, "SELECT * FROM rustdb_changes('{");
    for (size_t i = 0; i < tables.len; i++) {
        strbuf_append(&text, "'", tables.p[i] == '\'');
        strbuf_putc(&text, tables.p[i]);
    }
    strbuf_puts(&text, "}')");
    session_running(s, text.failed ? STR_LIT(FEED_STATEMENT) : strbuf_str(&text));
    strbuf_done(&text);
}

Status subscriber_admit_feed(Session *s, Str tables)
{
    Source *source = NULL;
    show_feed(s, tables);
    Status st = source_new(s, STR_LIT(FEED_STATEMENT), &source);
    if (st == ST_OK) {
        st = statement_firewall_admit(s, source_only_statement(source));
    }
    source_release(s, source);
    return st;
}

Status subscriber_begin_round(Session *s)
{
    const RoleShare *share = &s->own->role_share;
    session_busy(s);
    interrupts_statement_begins(s);
    return share->statements_max > 0 && share->turn == TURN_NONE ? role_turn_await(s) : ST_OK;
}

Status subscriber_audit_feed(Session *s, Str tables, Status st)
{
    return audit_read(s, tables, STR_LIT(FEED_STATEMENT), st);
}
