/*
 * ddl/database.c: CREATE, ALTER, DROP DATABASE.
 *
 * A database in use cannot be dropped or renamed. A login takes ROW SHARE on it (lock_tag_object of pg_database) before the session is
 * listed as active (login.c). DROP and RENAME take ACCESS EXCLUSIVE, and then look for sessions. A copy takes SHARE, which lets logins
 * in, and keeps out work that must reach all databases: that takes ROW EXCLUSIVE.
 */
#include "catalog/database_copy.h"
#include "catalog/define/template.h"
#include "catalog/objects/subscription.h"
#include "catalog/other_database.h"
#include "catalog/shard/groups.h"
#include "catalog/shard/oid_tape.h"
#include "catalog/upgrade/features.h"
#include "ddl/locale/collation.h"
#include "ddl/locale/database_locale.h"
#include "ddl/shard/new_database.h"
#include "ddl/tablespace/tablespace.h"
#include "os/thread.h"
#include "ddl/ddl_int.h"
#include "session/engine/table_counts.h"
#include "incremental/projection/projection.h"
#include "distributed/remote.h"
#include "distributed/move/partitioner.h"
#include "txn/prepared/prepared.h"
#include "feed/store.h"
#include "session/feed/feeds.h"
#include "session/engine/part.h"

enum { WAIT_STEP_US = 20 * 1000, WAIT_STEPS = 250 }; /* for sessions that are about to end, as PostgreSQL: 5 s */

typedef struct DatabaseOptions {
    Str template_name, tablespace;
    LocaleOptions locale;
    Oid owner;
    bool allow_given, template_given, limit_given;
    bool allow_connections, is_template;
    int32_t limit;
} DatabaseOptions;

/* ---- options ---- */

static Status read_owner(Ddl *d, Str name, Oid *out)
{
    CatObject o;
    TRY(catalog_object_named(d->cx, d->v, CAT_ROLE, 0, name, &o));
    *out = o.oid;
    return o.oid != 0 ? ST_OK : ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "role \"%s\" does not exist", name.p);
}

static Status read_limit(Ddl *d, const AstDefElem *e, DatabaseOptions *out)
{
    const AstConst *c = (const AstConst *)e->arg;
    out->limit_given = true;
    if (c == NULL || c->node.tag != AST_CONST || c->kind != AST_CONST_INT) {
        return ddl_fail(d, -1, ST_SYNTAX_ERROR, "connection_limit requires an integer value");
    }
    out->limit = c->ival;
    return out->limit >= -1 ? ST_OK
                            : ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "invalid connection limit: %d", out->limit);
}

/* `create`: the options of CREATE; otherwise those of ALTER. */
static Status read_option(Ddl *d, const AstDefElem *e, bool create, DatabaseOptions *out)
{
    Str text = {0};
    Str name = e->name;
    if (str_eq(name, STR_LIT("connection_limit"))) {
        return read_limit(d, e, out);
    }
    if (str_eq(name, STR_LIT("allow_connections"))) {
        out->allow_given = true;
        return ddl_option_bool(d, e, &out->allow_connections);
    }
    if (str_eq(name, STR_LIT("is_template"))) {
        out->template_given = true;
        return ddl_option_bool(d, e, &out->is_template);
    }
    if (str_eq(name, STR_LIT("tablespace"))) {
        return e->arg != NULL ? ddl_option_text(d, e, &out->tablespace) : ST_OK;
    }
    if (!create) {
        return ddl_fail(d, e->node.location, ST_SYNTAX_ERROR, "option \"%s\" not recognized", name.p);
    }
    bool is_default = e->arg == NULL;
    TRY(ddl_option_text(d, e, &text));
    if (str_eq(name, STR_LIT("owner"))) {
        return is_default ? ST_OK : read_owner(d, text, &out->owner);
    }
    if (str_eq(name, STR_LIT("template"))) {
        out->template_name = is_default ? (Str){0} : text;
        return ST_OK;
    }
    if (locale_option(&out->locale, name) != NULL) {
        *locale_option(&out->locale, name) = is_default ? (Str){0} : text;
        return ST_OK;
    }
    if (str_eq(name, STR_LIT("strategy"))) { /* how the copy is logged; there is one way */
        return str_eq_ascii_nocase(text, STR_LIT("wal_log")) || str_eq_ascii_nocase(text, STR_LIT("file_copy"))
                   ? ST_OK
                   : ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "invalid create database strategy \"%s\"", text.p);
    }
    if (str_eq(name, STR_LIT("oid"))) {
        return ddl_unsupported(d, e->node.location, "oid");
    }
    return ddl_fail(d, e->node.location, ST_SYNTAX_ERROR, "option \"%s\" not recognized", name.p);
}

static Status read_options(Ddl *d, const AstList *list, bool create, DatabaseOptions *out)
{
    for (uint32_t i = 0; i < list->count; i++) {
        const AstDefElem *e = AST_CAST(list->items[i], DefElem, DEF_ELEM);
        for (uint32_t k = 0; k < i; k++) {
            if (str_eq(e->name, AST_CAST(list->items[k], DefElem, DEF_ELEM)->name)) {
                return ddl_fail(d, e->node.location, ST_SYNTAX_ERROR, "conflicting or redundant options");
            }
        }
        TRY(read_option(d, e, create, out));
    }
    return ST_OK;
}

/* ---- who is there ---- */

typedef struct Others {
    Ddl *d;
    Oid database;
    unsigned n, prepared;
    bool terminate;
} Others;

static Status count_other(void *arg, const SysActivity *a)
{
    Others *o = arg;
    if (a->database != o->database || a->pid == o->d->s->pid) {
        return ST_OK;
    }
    o->n++;
    bool sent;
    SysSession *sys = &o->d->s->sys;
    return o->terminate && sys->signal != NULL ? sys->signal(sys->arg, o->d->cx, a->pid, true, 0, &sent) : ST_OK;
}

static Status count_prepared(void *arg, const PreparedInfo *info)
{
    Others *o = arg;
    o->prepared += info->database == o->database;
    return ST_OK;
}

static Status find_prepared(Others *o)
{
    o->prepared = 0;
    return prepared_each(o->d->cx, catalog_txns(o->d->v->catalog), count_prepared, o);
}

static Status refuse_in_use(const Others *o, const char *what, const CatObject *db, const char *how)
{
    Error *err = o->d->cx->err;
    const unsigned n = o->n + o->prepared;
    Status st = ddl_fail(o->d, -1, ST_OBJECT_IN_USE, "%s \"%s\" is being %s", what, db->name, how);
    if (o->n > 0 && o->prepared > 0) {
        err_detail(err, "There are %u other session(s) and %u prepared transaction(s) using the database.", o->n,
                   o->prepared);
    } else {
        err_detail(err, n == 1 ? "There is %u %s using the database." : "There are %u %ss using the database.", n,
                   o->n > 0 ? "other session" : "prepared transaction");
    }
    return st;
}

/* Sessions that are ending get their time; `terminate` ends all of them, unless prepared transactions would stay anyway. */
static Status refuse_others(Ddl *d, const CatObject *db, bool terminate, const char *what)
{
    Others o = {.d = d, .database = db->oid, .terminate = terminate};
    const SysSession *sys = &d->s->sys;
    TRY(terminate ? find_prepared(&o) : ST_OK);
    if (o.prepared > 0) {
        return refuse_in_use(&o, what, db, "used by prepared transactions");
    }
    for (unsigned i = 0; i < WAIT_STEPS && sys->activity != NULL; i++) {
        o.n = 0;
        auto_analyze_leave(d->s->engine, db->oid);
        projections_leave(d->s->engine, db->oid);
        participants_leave(d->s->engine, db->oid);
        partitioner_leave(d->s->engine, db->oid);
        TRY(sys->activity(sys->arg, d->cx, count_other, &o));
        if (o.n == 0) {
            break;
        }
        o.terminate = false;
        TRY(ctx_poll(d->cx));
        ctx_wait_begin(d->cx, WAIT_SLEEP);
        os_sleep_us(WAIT_STEP_US);
        ctx_wait_end(d->cx);
    }
    TRY(find_prepared(&o)); /* after the sessions, the last of which may have left one */
    return o.n + o.prepared == 0 ? ST_OK : refuse_in_use(&o, what, db, "accessed by other users");
}

/* By name, owned by the current role. */
static Status find_owned(Ddl *d, Str name, CatObject *out)
{
    TRY(catalog_object_named(d->cx, d->v, CAT_DATABASE, 0, name, out));
    return out->oid != 0 ? ddl_must_own(d, out->oid, out->owner, "database", out->name)
                         : ddl_fail(d, -1, ST_INVALID_CATALOG_NAME, "database \"%s\" does not exist", name.p);
}

/* The same, locked against all others. Whoever does not own it is to keep nobody waiting. */
static Status open_database(Ddl *d, Str name, CatObject *out)
{
    TRY(find_owned(d, name, out));
    TRY(ddl_lock_named(d, CAT_DATABASE, 0, name, LOCK_ACCESS_EXCLUSIVE, out));
    return find_owned(d, name, out);
}

/* ---- pg_database ---- */

static Status update_row(Ddl *d, Oid oid, const DatabaseOptions *o, Str name, Oid owner)
{
    CatRow row;
    HeapValue now[pg_database_datacl + 1], key = cat_oid(oid);
    TRY(cat_find_one(d->cx, d->v, pg_database_oid_index, &key, 1, &row));
    if (row.values == NULL) {
        return ddl_fail(d, -1, ST_INVALID_CATALOG_NAME, "database with OID %u does not exist", oid);
    }
    memcpy(now, row.values, sizeof now);
    if (o != NULL && o->limit_given) {
        now[pg_database_datconnlimit] = cat_int4(o->limit);
    }
    if (o != NULL && o->allow_given) {
        now[pg_database_datallowconn] = cat_bool(o->allow_connections);
    }
    if (o != NULL && o->template_given) {
        now[pg_database_datistemplate] = cat_bool(o->is_template);
    }
    if (name.len != 0) {
        now[pg_database_datname] = cat_str(name);
    }
    if (owner != 0) {
        now[pg_database_datdba] = cat_oid(owner);
        TRY(acl_change_owner(d->cx, d->v, cat_get_oid(&row.values[pg_database_datdba]), owner,
                             &now[pg_database_datacl]));
    }
    return cat_update(d->cx, d->v, CAT_pg_database, &row, now);
}

/* ---- statements ---- */

/* Superuser, developer or CREATEDB; `refusal` is the message of the 42501. */
static Status may_create_databases(Ddl *d, const char *refusal)
{
    CatObject me;
    bool develops;
    TRY(catalog_object(d->cx, d->v, CAT_ROLE, d->s->role, &me));
    TRY(session_has_role(d->s, ROLE_DEVELOPER, &develops));
    return develops || me.create_db ? ST_OK : ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE, "%s", refusal);
}

/* template0 is no database here, but a name for the built-in objects: *out is 0 then. */
static Status find_template(Ddl *d, Str name, Oid *out)
{
    CatObject o;
    if (name.len == 0) {
        name = STR_LIT("template1");
    }
    TRY(catalog_object_named(d->cx, d->v, CAT_DATABASE, 0, name, &o));
    if (o.oid == 0 && str_eq(name, STR_LIT("template0"))) {
        *out = 0;
        return ST_OK;
    }
    *out = o.oid;
    return o.oid != 0 ? ST_OK
                      : ddl_fail(d, -1, ST_INVALID_CATALOG_NAME, "template database \"%s\" does not exist", name.p);
}

static Status may_copy(Ddl *d, Oid from)
{
    CatRow row;
    HeapValue key = cat_oid(from);
    bool may;
    TRY(cat_find_one(d->cx, d->v, pg_database_oid_index, &key, 1, &row));
    if (row.values == NULL || row.values[pg_database_datistemplate].u8) {
        return ST_OK; /* one that has just been dropped is missed below */
    }
    TRY(ddl_owns(d, from, cat_get_oid(&row.values[pg_database_datdba]), &may));
    Str name = cat_get_str(&row.values[pg_database_datname]);
    return may ? ST_OK
               : ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE, "permission denied to copy database \"%.*s\"",
                          (int)name.len, name.p);
}

static Status is_only_group(Ddl *d, bool *out_is)
{
    GroupList groups;
    TRY(catalog_member_groups(d->cx, d->v, &groups));
    *out_is = groups.n == 1 && !tape_replays(d->v);
    return ST_OK;
}

/* Several groups copy by snapshots of their own. So for them nobody is in the template until the transaction ends. */
static Status empty_template(Ddl *d, Oid from)
{
    CatObject template;
    TRY(ddl_lock_object(d, CAT_DATABASE, from, LOCK_EXCLUSIVE));
    TRY(catalog_object(d->cx, d->v, CAT_DATABASE, from, &template));
    return refuse_others(d, &template, false, "source database");
}

/* A placed copy is made in one group. The template stays there, because dropping its storage needs a stronger lock. */
static Status keep_template(Ddl *d, Oid from, GroupId *out_owner, bool *out_is_alone)
{
    bool is_only = false;
    if (from != 0) {
        TRY(may_copy(d, from));
        TRY(ddl_lock_object(d, CAT_DATABASE, from, LOCK_ACCESS_SHARE));
    }
    TRY(is_only_group(d, &is_only));
    TRY(ddl_choose_database_owner(d, from, out_owner));
    *out_is_alone = is_only || *out_owner != OWNER_NONE;
    if (from == 0) {
        return ST_OK;
    }
    return *out_is_alone ? ddl_lock_object(d, CAT_DATABASE, from, LOCK_SHARE) : empty_template(d, from);
}

/* They belong to sessions of the template. */
static Status drop_temporary_schemas(Session *session, Ctx *cx, CatView *v)
{
    CatRowSet schemas;
    TRY(cat_find(cx, v, pg_namespace_oid_index, NULL, 0, &schemas));
    for (const CatRow *row = schemas.rows; row < schemas.rows + schemas.n; row++) {
        char name[CAT_NAME_MAX + 1] = "";
        const Str text = cat_get_str(&row->values[pg_namespace_nspname]);
        memcpy(name, text.p, text.len < CAT_NAME_MAX ? text.len : CAT_NAME_MAX);
        if (temp_is_schema(name)) {
            TRY(ddl_drop_quietly(session, (CatAddress){CLASS_NAMESPACE, cat_get_oid(&row->values[pg_namespace_oid]), 0}));
        }
    }
    return ST_OK;
}

typedef struct NewCopy {
    Ddl *d;
    Oid from;
    bool is_alone; /* no other group makes the copy */
    NameChange names;
} NewCopy;

/* CatWork, with the view turned to the copy. Groups must write the same rows, and only home has temporary schemas. */
static Status adjust_catalogs(void *arg, Ctx *cx, CatView *v)
{
    const NewCopy *c = arg;
    if (c->is_alone) {
        OidTape *tape = v->oid_tape; /* The other groups do not drop these. */
        v->oid_tape = NULL;
        const Status st = drop_temporary_schemas(c->d->s, cx, v);
        v->oid_tape = tape;
        TRY(st);
    }
    return feed_copy_database(cx, engine_feed(c->d->s->engine), v, c->from, c->names.oid);
}

static Status finish_copy(void *arg, Ctx *cx, CatView *v)
{
    NewCopy *c = arg;
    TRY(catalog_in_database(cx, v, c->names.oid, adjust_catalogs, c));
    return parts_name_changed(c->d->s, &c->names);
}

static Status set_columns(Ddl *d, Oid database, const CatSet *sets, unsigned n)
{
    CatRow row;
    const HeapValue key = cat_oid(database);
    TRY(cat_find_one(d->cx, d->v, pg_database_oid_index, &key, 1, &row));
    ASSERT(row.values != NULL);
    return cat_set(d->cx, d->v, CAT_pg_database, &row, sets, n);
}

/* Without a name the database gets the tablespace of `model`, which any role may use. */
static Status set_tablespace(Ddl *d, Oid database, Str name, Oid model)
{
    Oid oid = 0;
    TRY(catalog_database_tablespace(d->cx, d->v, model, &oid));
    TRY(name.p != NULL ? tablespace_open(d, name, oid, &oid) : object_lock(d, &TABLESPACE_CLASS, oid, LOCK_ACCESS_SHARE));
    return set_columns(d, database, &(CatSet){pg_database_dattablespace, cat_oid(oid)}, 1);
}

/* The row of pg_database has its locale already. */
static Status store_copy(NewCopy *copy)
{
    Ddl *d = copy->d;
    const Oid oid = copy->names.oid;
    TRY(database_copy(d->cx, d->v, copy->from, oid));
    TRY(projections_copied(d->s, copy->from, oid));
    return copy->from != 0 ? catalog_with_new_database(d->cx, d->v, oid, finish_copy, copy) : ST_OK;
}

Status database_create(Ddl *d, const AstCreateDatabaseStmt *q)
{
    DatabaseOptions o = {.owner = d->s->role};
    CatSet locale[LOCALE_COLUMNS];
    Oid from, oid;
    GroupId owner = OWNER_NONE;
    bool is_deferred = false, is_alone = false;
    TRY(session_prevent_block(d->s, "CREATE DATABASE"));
    TRY(read_options(d, &q->options, true, &o));
    TRY(check_shared_name(d, q->name));
    TRY(may_create_databases(d, "permission denied to create database"));
    TRY(ddl_may_give_to(d, o.owner));
    TRY(find_template(d, o.template_name, &from));
    TRY(keep_template(d, from, &owner, &is_alone));
    TRY(database_choose_locale(d, &o.locale, from != 0 ? from : OID_TEMPLATE1, from == 0, locale));
    TRY(catalog_is_deferred(d->cx, d->v, from, &is_deferred));
    from = is_deferred ? 0 : from;
    TRY(catalog_add_database(d->cx, d->v, q->name, o.owner, &oid));
    TRY(catalog_put_database_owner(d->cx, d->v, &(CatDatabaseOwner){.database = oid, .owner = owner}));
    TRY(set_columns(d, oid, locale, LOCALE_COLUMNS));
    TRY(set_tablespace(d, oid, o.tablespace, from));
    if (owner == OWNER_NONE || owner == session_group(d->s)) {
        const char *template_name = o.template_name.len > 0 ? o.template_name.p : "template1";
        TRY(store_copy(&(NewCopy){d, from, is_alone, {NAME_COPY, oid, template_name, q->name.p}}));
    }
    return o.limit_given || o.allow_given || o.template_given ? update_row(d, oid, &o, (Str){0}, 0) : ST_OK;
}

static Status wants_force(Ddl *d, const AstList *options, bool *out)
{
    *out = false;
    for (uint32_t i = 0; i < options->count; i++) {
        const AstDefElem *e = AST_CAST(options->items[i], DefElem, DEF_ELEM);
        if (!str_eq(e->name, STR_LIT("force"))) {
            return ddl_fail(d, e->node.location, ST_SYNTAX_ERROR, "unrecognized DROP DATABASE option \"%s\"",
                            e->name.p);
        }
        *out = true;
    }
    return ST_OK;
}

Status database_drop(Ddl *d, const AstDropDatabaseStmt *q)
{
    CatObject o;
    CatRow row;
    bool force;
    TRY(session_prevent_block(d->s, "DROP DATABASE"));
    TRY(wants_force(d, &q->options, &force));
    TRY(catalog_object_named(d->cx, d->v, CAT_DATABASE, 0, q->name, &o));
    if (o.oid == 0 && q->missing_ok) {
        session_notice(d->s, "NOTICE", ST_OK, NULL, "database \"%s\" does not exist, skipping", q->name.p);
        return ST_OK;
    }
    TRY(open_database(d, q->name, &o));
    HeapValue key = cat_oid(o.oid);
    TRY(cat_find_one(d->cx, d->v, pg_database_oid_index, &key, 1, &row));
    if (row.values == NULL) {
        return ddl_fail(d, -1, ST_INVALID_CATALOG_NAME, "database \"%s\" does not exist", q->name.p);
    }
    if (row.values[pg_database_datistemplate].u8) {
        return ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "cannot drop a template database");
    }
    if (o.oid == d->v->database) {
        return ddl_fail(d, -1, ST_OBJECT_IN_USE, "cannot drop the currently open database");
    }
    TRY(catalog_refuse_subscribed(d->cx, d->v, &o));
    TRY(refuse_others(d, &o, force, "database"));
    TRY(session_note_database_dropped(d->s, o.oid));
    TRY(ddl_drop_comment(d, CLASS_DATABASE, o.oid));
    TRY(stored_settings_drop(d, o.oid, 0));
    TRY(feed_drop_database(d->cx, d->v, o.oid));
    TRY(catalog_drop_database(d->cx, d->v, o.oid));
    table_counts_forget_database(d->s->engine, o.oid);
    sessions_forget_counts(d->s->engine, o.oid);
    return ST_OK;
}

Status database_alter(Ddl *d, const AstAlterDatabaseStmt *q)
{
    DatabaseOptions o = {0};
    CatObject db;
    TRY(read_options(d, &q->options, false, &o));
    TRY(find_owned(d, q->name, &db));
    if (o.allow_given && !o.allow_connections && db.oid == d->v->database) {
        return ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "cannot disallow connections for current database");
    }
    TRY(update_row(d, db.oid, &o, (Str){0}, 0));
    if (o.tablespace.p != NULL) {
        TRY(feature_require(d->v->catalog, FEATURE_TABLESPACES, o.tablespace.p, d->cx->err));
        TRY(set_tablespace(d, db.oid, o.tablespace, db.oid));
    }
    return ST_OK;
}

Status database_refresh_version(Ddl *d, const AstAlterDatabaseRefreshStmt *q)
{
    CatObject db;
    CatRow row;
    CatSet set = {.column = pg_database_datcollversion};
    ddl_tag(d->tag, "ALTER DATABASE");
    TRY(find_owned(d, q->name, &db));
    const HeapValue key = cat_oid(db.oid);
    TRY(cat_find_one(d->cx, d->v, pg_database_oid_index, &key, 1, &row));
    if (row.values == NULL) {
        return ddl_fail(d, -1, ST_INVALID_CATALOG_NAME, "database \"%s\" does not exist", q->name.p);
    }
    const CollatorSpec spec = catalog_database_spec(row.values);
    TRY(database_version(d, &spec, (Str){0}, &set.value));
    ddl_tell_version(d, &row.values[pg_database_datcollversion], &set.value);
    return cat_set(d->cx, d->v, CAT_pg_database, &row, &set, 1);
}

STATUS database_rename(Ddl *d, Str old_name, Str new_name)
{
    CatObject o, other;
    TRY(open_database(d, old_name, &o));
    TRY(may_create_databases(d, "permission denied to rename database"));
    TRY(check_shared_name(d, new_name));
    TRY(catalog_object_named(d->cx, d->v, CAT_DATABASE, 0, new_name, &other));
    if (other.oid != 0) {
        return ddl_fail(d, -1, ST_DUPLICATE_DATABASE, "database \"%s\" already exists", new_name.p);
    }
    if (o.oid == d->v->database) {
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "current database cannot be renamed");
    }
    TRY(refuse_others(d, &o, false, "database"));
    TRY(parts_name_changed(d->s, &(NameChange){NAME_DATABASE, o.oid, o.name, new_name.p}));
    return update_row(d, o.oid, NULL, new_name, 0);
}

STATUS database_set_owner(Ddl *d, Str name, Oid owner)
{
    CatObject o;
    TRY(find_owned(d, name, &o));
    TRY(ddl_may_give_to(d, owner));
    return database_change_owner(d, o.oid, owner);
}

STATUS database_change_owner(Ddl *d, Oid database, Oid owner)
{
    TRY(may_create_databases(d, "permission denied to change owner of database"));
    return update_row(d, database, NULL, (Str){0}, owner);
}

Status database_alter_set(Ddl *d, const AstAlterDatabaseSetStmt *q)
{
    CatObject o;
    TRY(find_owned(d, q->name, &o));
    return stored_settings_change(d, o.oid, 0, q->set);
}
