/*
 * contrib/postgres_fdw/links.c: a session's links: which one a role gets, connecting, and closing (see link.h).
 */
#include <stdio.h>

#include "auth/password.h"
#include "contrib/postgres_fdw/link.h"
#include "session/core.h"

enum { SCRATCH_BYTES = 1024, SERVER_VERSION_MIN = 10 };

static const char SET_UP[] = "SET search_path = pg_catalog; SET timezone = 'GMT'; SET datestyle = ISO;"
                             " SET intervalstyle = postgres; SET extra_float_digits = 3";

/* The catalog's rows for one use of a server. */
typedef struct Login {
    const ForeignServer *server;
    ForeignMapping mapping;
    bool needs_password;
    bool is_owner_superuser;
} Login;

Links *links_of(const Session *s)
{
    return (Links *)s->own->block.foreign;
}

/* ---- options ---- */

static Status is_superuser(Session *s, Oid role, bool *out_is)
{
    CatObject object;
    TRY(catalog_object(&s->cx, &s->view, CAT_ROLE, role, &object));
    *out_is = object.oid != 0 && object.superuser;
    return ST_OK;
}

static Status find_login(Session *s, const ForeignRelation *relation, Arena *arena, Login *out_login)
{
    const Oid role = foreign_tables_role(s, relation);
    bool is_trusted = false;
    out_login->server = &relation->server;
    TRY(catalog_foreign_mapping(&s->cx, &s->view, arena, &relation->server, role, &out_login->mapping));
    TRY(is_superuser(s, role, &is_trusted));
    out_login->needs_password =
        !is_trusted && pgfdw_is_on(foreign_option(out_login->mapping.options, "password_required"), true);
    return is_superuser(s, relation->server.owner, &out_login->is_owner_superuser);
}

/* Writes all that a connection depends on, so that a change shows. */
static void put_options(const ForeignServer *server, const ForeignMapping *mapping, StrBuf *out)
{
    const ForeignOptions lists[] = {server->options, mapping->options};
    strbuf_printf(out, "%u %u", server->owner, mapping->oid);
    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        for (const ForeignOption *o = lists[i].v; o < lists[i].v + lists[i].n; o++) {
            strbuf_append(out, o->name, strlen(o->name) + 1);
            strbuf_append(out, o->value, strlen(o->value) + 1);
        }
    }
}

static void wipe_options(StrBuf *options)
{
    auth_wipe(options->p, options->len);
    strbuf_reset(options);
}

static Status compare_options(Link *link, const ForeignServer *server, const ForeignMapping *mapping)
{
    StrBuf now;
    strbuf_init(&now, &link->session->budget);
    put_options(server, mapping, &now);
    const bool has_failed = now.failed;
    link->is_outdated |= !str_eq(strbuf_str(&now), strbuf_str(&link->options));
    wipe_options(&now);
    strbuf_done(&now);
    return has_failed ? ctx_nomem(&link->session->cx, link->options.len) : ST_OK;
}

/* ---- connecting ---- */

static Status take_keywords(Session *s, ForeignOptions options, ConnInfo *io_info)
{
    for (const ForeignOption *o = options.v; o < options.v + options.n; o++) {
        const ConnParam keyword = keyword_named(str_from(o->name));
        if (keyword != CONN_PARAMS) {
            TRY(conninfo_set(io_info, keyword, o->value, &s->error));
        }
    }
    return ST_OK;
}

/* The validator lets only superusers name files in a user mapping. Those of the server are its owner's choice. */
static Status read_keywords(Session *s, const Login *login, ConnInfo *io_info)
{
    const char *passthrough = foreign_option(login->mapping.options, "use_scram_passthrough");
    TRY(take_keywords(s, login->server->options, io_info));
    if (!login->is_owner_superuser) {
        TRY(remote_refuse_files(s, io_info));
    }
    TRY(take_keywords(s, login->mapping.options, io_info));
    TRY(link_name_application(s, foreign_option(login->server->options, "application_name"), io_info));
    if (pgfdw_is_on(passthrough != NULL ? passthrough : foreign_option(login->server->options, "use_scram_passthrough"),
                    false) &&
        foreign_option(login->mapping.options, "password") == NULL) {
        const Status st = err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "use_scram_passthrough is not supported");
        err_hint(&s->error, "Put a password into the user mapping.");
        return st;
    }
    return ST_OK;
}

static Status open_connection(Link *link, const Login *login)
{
    Session *s = link->session;
    ConnInfo info = {0};
    const RemoteLogin how = {.name = login->server->name,
                             .application = "postgres_fdw",
                             .needs_password = login->needs_password,
                             .may_name_files = true};
    const Status st = read_keywords(s, login, &info);
    if (st != ST_OK) {
        conninfo_done(&info);
        return st;
    }
    TRY(remote_connect(s, &how, &info, &link->remote));
    if (link->remote->client->version < SERVER_VERSION_MIN) {
        return err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "server \"%s\" is older than PostgreSQL %d",
                       login->server->name, SERVER_VERSION_MIN);
    }
    TRY(remote_execute(link->remote, SET_UP, NULL, &s->error, NULL));
    put_options(login->server, &login->mapping, &link->options);
    return link->options.failed ? ctx_nomem(&s->cx, link->options.len) : ST_OK;
}

static Status connect_link(Link *link, const Login *login)
{
    const ForeignOptions options = login->server->options;
    link_disconnect(link);
    (void)snprintf(link->server_name, sizeof link->server_name, "%s", login->server->name);
    link->is_trusted = !login->needs_password;
    link->is_kept = pgfdw_is_on(foreign_option(options, "keep_connections"), true);
    link->commits_in_parallel = pgfdw_is_on(foreign_option(options, "parallel_commit"), false);
    link->aborts_in_parallel = pgfdw_is_on(foreign_option(options, "parallel_abort"), false);
    const Status st = open_connection(link, login);
    if (st != ST_OK) {
        link_disconnect(link);
    }
    return st;
}

void link_disconnect(Link *link)
{
    if (link->remote != NULL) {
        remote_abandon(link->remote);
    }
    remote_disconnect(link->remote);
    link->remote = NULL;
    link->is_outdated = link->is_in_transaction = link->has_worked = false;
    link->savepoints.n = 0;
    link->transaction++;
    wipe_options(&link->options);
    strbuf_reset(&link->closing);
}

/* A superuser may have opened the connection of a PUBLIC mapping, with credentials that other roles do not get. */
static Status refuse_trusted(Link *link, const Login *login)
{
    Error *err = &link->session->error;
    if (foreign_option(login->mapping.options, "password") != NULL && !remote_is_broken(link->remote) &&
        link->remote->client->has_used_password) {
        return ST_OK;
    }
    const Status st = err_set(err, ST_PROHIBITED_SQL_STATEMENT_ATTEMPTED, "password is required");
    err_detail(err, "This transaction has connected to server \"%s\" as a superuser, without a password.",
               link->server_name);
    return st;
}

static Status make_usable(Link *link, const Login *login)
{
    const bool lends_trust = link->is_trusted && login->needs_password;
    if (link->is_in_transaction) {
        return lends_trust ? refuse_trusted(link, login) : ST_OK;
    }
    if (link->remote != NULL) {
        TRY(compare_options(link, login->server, &login->mapping));
    }
    const bool suits = link->remote != NULL && !remote_is_broken(link->remote) && !link->is_outdated && !lends_trust;
    return suits ? ST_OK : connect_link(link, login);
}

/* ---- the list ---- */

static Status find_link(Session *s, const Login *login, Link **out_link)
{
    Links *links = links_of(s);
    if (links == NULL) {
        links = mem_alloc0(&s->budget, sizeof *links);
        if (links == NULL) {
            return ctx_nomem(&s->cx, sizeof *links);
        }
        links->hooks = LINK_TRANSACTIONS;
        s->own->block.foreign = &links->hooks;
    }
    Link **at = &links->first;
    while (*at != NULL && ((*at)->server != login->server->oid || (*at)->mapping_role != login->mapping.role)) {
        at = &(*at)->next;
    }
    if (*at == NULL) {
        *at = mem_alloc0(&s->budget, sizeof **at);
        if (*at == NULL) {
            return ctx_nomem(&s->cx, sizeof **at);
        }
        **at = (Link){.session = s,
                      .server = login->server->oid,
                      .mapping_role = login->mapping.role,
                      .savepoints.budget = &s->budget};
        strbuf_init(&(*at)->options, &s->budget);
        strbuf_init(&(*at)->closing, &s->budget);
        strbuf_init(&(*at)->request, &s->budget);
    }
    *out_link = *at;
    return ST_OK;
}

/* With *io_link NULL it finds the link. Otherwise it connects that one again. */
static Status prepare_link(Session *s, const ForeignRelation *relation, Arena *scratch, Link **io_link)
{
    Login login;
    TRY(find_login(s, relation, scratch, &login));
    if (*io_link != NULL) {
        return connect_link(*io_link, &login);
    }
    TRY(find_link(s, &login, io_link));
    ASSERT(*io_link != NULL);
    return make_usable(*io_link, &login);
}

/* The catalog's rows go to an arena of their own, because a statement may acquire links any number of times. */
static Status with_scratch(Session *s, const ForeignRelation *relation, Link **io_link)
{
    Arena scratch, *outer = s->cx.arena;
    arena_init(&scratch, &s->budget, SCRATCH_BYTES);
    s->cx.arena = &scratch;
    const Status st = prepare_link(s, relation, &scratch, io_link);
    s->cx.arena = outer;
    arena_done(&scratch);
    return st;
}

Status link_acquire(Session *s, const ForeignRelation *relation, Link **out_link)
{
    Link *link = NULL;
    TRY(links_check(s));
    TRY(with_scratch(s, relation, &link));
    link->n_users++;
    *out_link = link;
    return ST_OK;
}

void link_release(Link *link)
{
    if (link != NULL) {
        ASSERT(link->n_users > 0);
        link->n_users--;
    }
}

Status link_reconnect(Link *link, const ForeignRelation *relation)
{
    ASSERT(!link->has_worked); /* K3 */
    return with_scratch(link->session, relation, &link);
}

static Status check_link(Link *link, Arena *scratch)
{
    Session *s = link->session;
    ForeignServer server;
    ForeignMapping mapping;
    Status st = catalog_foreign_server(&s->cx, &s->view, scratch, link->server, &server);
    if (st == ST_OK) {
        st = catalog_foreign_mapping(&s->cx, &s->view, scratch, &server, link->mapping_role, &mapping);
    }
    if (st == ST_UNDEFINED_OBJECT) {
        err_clear(&s->error);
        link->is_outdated = true;
        return ST_OK;
    }
    TRY(st);
    return compare_options(link, &server, &mapping);
}

Status links_check(Session *s)
{
    Links *links = links_of(s);
    const uint64_t definitions = atomic_load(&s->engine->definitions);
    Status st = ST_OK;
    Arena scratch;
    if (links == NULL || s->txn == NULL || (links->definitions == definitions && !s->own->block.defined)) {
        return ST_OK;
    }
    arena_init(&scratch, &s->budget, SCRATCH_BYTES);
    for (Link *link = links->first; link != NULL && st == ST_OK; link = link->next) {
        if (link->remote != NULL) {
            st = check_link(link, &scratch);
        }
        if (link->is_outdated && !link->is_in_transaction && link->n_users == 0) {
            link_disconnect(link);
        }
    }
    arena_done(&scratch);
    links->definitions = st == ST_OK ? definitions : links->definitions;
    return st;
}

static void free_link(Link *link)
{
    link_disconnect(link);
    strbuf_done(&link->options);
    strbuf_done(&link->closing);
    strbuf_done(&link->request);
    VEC_DONE(&link->savepoints);
    mem_free(&link->session->budget, link, sizeof *link);
}

void links_tidy(Session *s)
{
    for (Link **at = &links_of(s)->first; *at != NULL;) {
        Link *link = *at;
        if (link->remote == NULL && link->n_users == 0) {
            *at = link->next;
            free_link(link);
        } else {
            at = &link->next;
        }
    }
}

void links_end(Session *s)
{
    Links *links = links_of(s);
    if (links == NULL) {
        return;
    }
    while (links->first != NULL) {
        Link *link = links->first;
        ASSERT(link->n_users == 0);
        links->first = link->next;
        free_link(link);
    }
    mem_free(&s->budget, links, sizeof *links);
    s->own->block.foreign = NULL;
}
