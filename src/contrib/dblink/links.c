/*
 * contrib/dblink/links.c: opening, finding and closing the links of a session.
 */
#include "catalog/objects/foreign.h"
#include "catalog/objects/routine.h"
#include "contrib/dblink/dblink.h"
#include "contrib/validator.h"
#include "session/core.h"

/* ---- where to connect ---- */

static const char *const KEYWORDS[CONN_PARAMS] = {
#define KEYWORD(id, name, ...) name,
#include "client/keywords.def"
#undef KEYWORD
};

/* The server may belong to any wrapper, so options that are no keywords for its kind of object are passed over. */
static Status take_options(Session *s, ForeignOptions options, Oid class_id, ConnInfo *io_info)
{
    for (unsigned i = 0; i < CONN_PARAMS; i++) {
        const char *value = foreign_option(options, KEYWORDS[i]);
        if (value != NULL && connection_keyword_class(KEYWORDS[i]) == class_id) {
            TRY(conninfo_set(io_info, (ConnParam)i, value, &s->error));
        }
    }
    return ST_OK;
}

/* A user mapping names no file here, so the files are the choice of the server's owner. */
static Status read_server(Session *s, Oid oid, RemoteLogin *io_login, ConnInfo *io_info)
{
    ForeignServer server;
    ForeignMapping mapping;
    CatObject owner;
    TRY(catalog_foreign_server(&s->cx, &s->view, s->cx.arena, oid, &server));
    TRY(catalog_foreign_mapping(&s->cx, &s->view, s->cx.arena, &server, s->role, &mapping));
    TRY(catalog_may_use_server(&s->cx, &s->view, oid, s->role));
    TRY(catalog_object(&s->cx, &s->view, CAT_ROLE, server.owner, &owner));
    io_login->name = server.name;
    io_login->may_name_files = owner.superuser;
    TRY(take_options(s, server.wrapper_options, FOREIGN_CLASS_SERVER, io_info));
    TRY(take_options(s, server.options, FOREIGN_CLASS_SERVER, io_info));
    return take_options(s, mapping.options, FOREIGN_CLASS_MAPPING, io_info);
}

/* The error quotes nothing of the text, which may hold a mistyped password. */
static Status read_connection_string(Session *s, Str text, ConnInfo *io_info)
{
    Error hidden;
    err_clear(&hidden);
    TRY(text_keep(s, s->cx.arena, &text));
    if (str_trim(text).len == 0 || (conninfo_is_string(text.p) && conninfo_parse(io_info, text.p, &hidden) == ST_OK)) {
        return ST_OK;
    }
    const Status st =
        err_set(&s->error, ST_SQLCLIENT_UNABLE_TO_ESTABLISH_SQLCONNECTION, "could not establish connection");
    err_detail(&s->error, "The argument is not the name of a connection or a foreign server, nor a valid connection "
                          "string.");
    return st;
}

static Status read_target(Session *s, Str target, RemoteLogin *io_login, ConnInfo *io_info)
{
    Oid server = 0;
    CatObject role;
    TRY(catalog_foreign_server_named(&s->cx, &s->view, target, &server));
    TRY(server != 0 ? read_server(s, server, io_login, io_info) : read_connection_string(s, target, io_info));
    if (io_info->v[CONN_USER] == NULL && io_info->v[CONN_SERVICE] == NULL && server != 0) {
        TRY(catalog_object(&s->cx, &s->view, CAT_ROLE, s->role, &role));
        TRY(conninfo_set(io_info, CONN_USER, role.name, &s->error));
    }
    return conninfo_set(io_info, CONN_ENCODING, "UTF8", &s->error);
}

/* ---- opening and closing ---- */

static void link_free(Session *s, Dblink *link)
{
    remote_disconnect(link->remote);
    strbuf_done(&link->read_ahead.bytes);
    strbuf_done(&link->notifications.bytes);
    strbuf_done(&link->last_error);
    mem_free(&s->budget, link, sizeof *link);
}

static Status connect_to(Session *s, Str target, RemoteConnection **out_connection)
{
    RemoteLogin login = {.application = "dblink", .needs_password = !s->superuser, .may_name_files = s->superuser};
    ConnInfo info = {0};
    const Status st = read_target(s, target, &login, &info);
    if (st != ST_OK) {
        conninfo_done(&info);
        return st;
    }
    return remote_connect(s, &login, &info, out_connection);
}

static Status link_open(Session *s, Str target, Dblink **out_link)
{
    TRY(sysinfo_refuse_in_live_query(&s->sys, &s->error, "dblink"));
    Dblink *link = mem_alloc0(&s->budget, sizeof *link);
    if (link == NULL) {
        (void)ctx_nomem(&s->cx, sizeof *link);
        return ST_OUT_OF_MEMORY;
    }
    strbuf_init(&link->read_ahead.bytes, &s->budget);
    strbuf_init(&link->notifications.bytes, &s->budget);
    strbuf_init(&link->last_error, &s->budget);
    err_clear(&link->failure_ahead);
    const Status st = connect_to(s, target, &link->remote);
    if (st != ST_OK) {
        link_free(s, link);
        return st;
    }
    *out_link = link;
    return ST_OK;
}

void dblink_release(Session *s, Dblink *link)
{
    if (link->is_transient) {
        link_free(s, link);
    }
}

static void remove_link(Session *s, Dblink **place)
{
    Dblink *link = *place;
    ASSERT(link != NULL);
    *place = link->next;
    link_free(s, link);
}

void dblink_close_all(Session *s)
{
    while (s->own->dblinks != NULL) {
        remove_link(s, &s->own->dblinks);
    }
}

bool dblink_has_links(const Session *s)
{
    return s->own->dblinks != NULL;
}

/* ---- names ---- */

static Str clipped(Str name)
{
    return (Str){name.p, utf8_clip(name.p, name.len, CAT_NAME_MAX)};
}

/* Returns the pointer to the link of this name, or else the one that ends the list. */
static Dblink **place_of(Session *s, Str name)
{
    Dblink **place = &s->own->dblinks;
    while (*place != NULL && ((*place)->is_named != (name.p != NULL) ||
                              (name.p != NULL && !str_eq(clipped(name), str_from((*place)->name))))) {
        place = &(*place)->next;
    }
    return place;
}

Status dblink_find(Session *s, Str name, Dblink **out_link)
{
    Dblink *link = *place_of(s, name);
    if (link != NULL) {
        *out_link = link;
        return link->is_being_read ? err_set(&s->error, ST_OBJECT_IN_USE, "the connection is in use by a running call")
                                   : sysinfo_refuse_in_live_query(&s->sys, &s->error, "dblink");
    }
    if (name.p == NULL || memchr(name.p, '=', name.len) != NULL || memchr(name.p, '@', name.len) != NULL) {
        /* A connection string in the place of a name may hold a password. */
        (void)err_set(&s->error, ST_CONNECTION_DOES_NOT_EXIST, "connection not available");
    } else {
        (void)err_set(&s->error, ST_CONNECTION_DOES_NOT_EXIST, "connection \"%.*s\" not available", (int)name.len,
                      name.p);
    }
    return ST_CONNECTION_DOES_NOT_EXIST;
}

Status dblink_acquire(Session *s, Str target, Dblink **out_link)
{
    if (target.p == NULL || *place_of(s, target) != NULL) {
        return dblink_find(s, target, out_link);
    }
    TRY(link_open(s, target, out_link));
    (*out_link)->is_transient = true;
    return ST_OK;
}

/* ---- the functions ---- */

Status dblink_connect(Session *s, Frame *f, RoutineCall *call)
{
    const uint32_t n_args = call->routine->n_inputs;
    const Str name = n_args == 2 ? native_text(call, 0) : (Str){0};
    Dblink *link = NULL;
    (void)f;
    if (name.len > CAT_NAME_MAX) {
        session_notice(s, "NOTICE", ST_NAME_TOO_LONG, NULL, "identifier \"%.*s\" will be truncated to \"%.*s\"",
                       (int)name.len, name.p, (int)clipped(name).len, name.p);
    }
    if (name.p != NULL && *place_of(s, name) != NULL) {
        return err_set(&s->error, ST_DUPLICATE_OBJECT, "duplicate connection name");
    }
    if (*place_of(s, name) != NULL) { /* The unnamed link is replaced. */
        TRY(dblink_find(s, name, &link));
    }
    TRY(link_open(s, native_text(call, n_args - 1), &link));
    if (name.p != NULL) {
        link->is_named = true;
        memcpy(link->name, name.p, clipped(name).len);
    } else if (*place_of(s, name) != NULL) {
        remove_link(s, place_of(s, name));
    }
    *place_of(s, name) = link;
    return native_return_text(s, call, STR_LIT("OK"));
}

Status dblink_disconnect(Session *s, Frame *f, RoutineCall *call)
{
    const Str name = call->routine->n_inputs == 1 ? native_text(call, 0) : (Str){0};
    Dblink *link = NULL;
    (void)f;
    TRY(dblink_find(s, name, &link));
    remove_link(s, place_of(s, name));
    return native_return_text(s, call, STR_LIT("OK"));
}

Status dblink_get_connections(Session *s, Frame *f, RoutineCall *call)
{
    uint32_t n = 0, n_named = 0;
    HeapValue array = {0};
    (void)f;
    for (const Dblink *link = s->own->dblinks; link != NULL; link = link->next) {
        n++;
    }
    StrView *names = ARENA_ARRAY(s->cx.arena, StrView, n + 1U);
    if (names == NULL) {
        return ctx_nomem(&s->cx, n * sizeof *names);
    }
    for (const Dblink *link = s->own->dblinks; link != NULL; link = link->next) {
        if (link->is_named) {
            names[n_named++] = strview_make(link->name, (uint32_t)strlen(link->name));
        }
    }
    if (n_named == 0) {
        return ST_OK;
    }
    TRY(catalog_array_value(&s->cx, OID_TEXT, 1, names, n_named, &array));
    return native_return_text(s, call, cat_get_str(&array));
}

Status dblink_error_message(Session *s, Frame *f, RoutineCall *call)
{
    Dblink *link = NULL;
    (void)f;
    TRY(dblink_find(s, native_text(call, 0), &link));
    return native_return_text(s, call, link->last_error.len > 0 ? strbuf_str(&link->last_error) : STR_LIT("OK"));
}
