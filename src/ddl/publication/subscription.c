/*
 * ddl/publication/subscription.c: CREATE, ALTER and DROP SUBSCRIPTION. The workers are in logical/subscriber.
 *
 * What a statement does to the publisher's slot cannot be rolled back, so such a statement runs outside of blocks and
 * does it after all checks. In a cluster with shards only the home group has subscriptions.
 */
#include "ddl/publication/subscription.h"

#include "catalog/objects/origin.h"
#include "catalog/upgrade/features.h"
#include "session/origin.h"

/* ---- the class ---- */

static Status lookup(Ddl *d, AstObjectKind kind, const AstNode *name, bool missing_ok, Oid *out_oid)
{
    const Str own = AST_CAST(name, Name, NAME)->names.items[0];
    (void)kind;
    TRY(catalog_subscription_named(d->cx, d->v, own, out_oid));
    if (*out_oid == 0 && missing_ok) {
        session_notice(d->s, "NOTICE", ST_OK, NULL, "subscription \"%s\" does not exist, skipping", own.p);
    }
    return *out_oid != 0 || missing_ok
               ? ST_OK
               : ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "subscription \"%s\" does not exist", own.p);
}

/* DROP OWNED and REASSIGN OWNED also find those of other databases, because the catalog is shared. */
static Status lock(Ddl *d, Oid oid, LockMode mode)
{
    CatSubscription sub;
    TRY(catalog_subscription(d->cx, d->v, oid, &sub));
    return sub.oid == 0 || sub.database == d->v->database
               ? subscription_lock(d->s, oid, mode)
               : ddl_fail(d, -1, ST_OBJECT_IN_USE, "subscription \"%s\" must be changed in its own database", sub.name);
}

/* Its connection string can name any host, and files of the server. */
static Status must_own(Ddl *d, const HeapValue *row)
{
    const Str name = cat_get_str(&row[pg_subscription_subname]);
    return d->s->superuser ? ST_OK
                           : ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE, "must be owner of subscription %.*s",
                                      (int)name.len, name.p);
}

static Status check_name(Ddl *d, const HeapValue *row, Str name, Oid schema)
{
    Oid other = 0;
    (void)row;
    (void)schema;
    TRY(catalog_subscription_named(d->cx, d->v, name, &other));
    return other == 0 ? ST_OK : ddl_fail(d, -1, ST_DUPLICATE_OBJECT, "subscription \"%s\" already exists", name.p);
}

static Status check_owner(Ddl *d, const HeapValue *row, Oid owner)
{
    const Str name = cat_get_str(&row[pg_subscription_subname]);
    CatObject role;
    TRY(catalog_object(d->cx, d->v, CAT_ROLE, owner, &role));
    if (role.superuser) {
        return ST_OK;
    }
    const Status st = ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE,
                               "permission denied to change owner of subscription \"%.*s\"", (int)name.len, name.p);
    err_hint(d->cx->err, "The owner of a subscription must be a superuser.");
    return st;
}

static Status find_origin(Ddl *d, Oid subscription, Oid *out_id)
{
    char room[SUBSCRIPTION_ORIGIN_BYTES];
    return catalog_origin_named(d->cx, d->v, subscription_origin_name(subscription, room), out_id);
}

static Status drop_parts(Ddl *d, const HeapValue *row)
{
    const Oid oid = cat_get_oid(&row[pg_subscription_oid]);
    const Str name = cat_get_str(&row[pg_subscription_subname]);
    CatSubscribed *tables = NULL;
    uint32_t n = 0;
    Oid origin = 0;
    if (row[pg_subscription_subslotname].state == HEAP_PRESENT) {
        return ddl_fail(d, -1, ST_OBJECT_IN_USE, "subscription \"%.*s\" has a slot, and must go by DROP SUBSCRIPTION",
                        (int)name.len, name.p);
    }
    TRY(catalog_subscribed_tables(d->cx, d->v, oid, &tables, &n));
    for (uint32_t i = 0; i < n; i++) {
        TRY(catalog_remove_subscribed(d->cx, d->v, oid, tables[i].table));
    }
    TRY(find_origin(d, oid, &origin));
    TRY(origin != 0 ? origin_refuse_if_active(d->s, origin) : ST_OK);
    return origin != 0 ? catalog_drop_origin(d->cx, d->v, origin) : ST_OK;
}

const ObjectClass SUBSCRIPTION_CLASS = {.class_id = CLASS_SUBSCRIPTION,
                                        .table = CAT_pg_subscription,
                                        .by_oid = pg_subscription_oid_index,
                                        .kinds = {AST_OBJECT_SUBSCRIPTION},
                                        .n_kinds = 1,
                                        .name = pg_subscription_subname,
                                        .owner = pg_subscription_subowner,
                                        .lookup = lookup,
                                        .lock = lock,
                                        .must_own = must_own,
                                        .check_name = check_name,
                                        .check_owner = check_owner,
                                        .drop = drop_parts};

/* out->oid 0: it is missing. Its worker has stopped. */
static Status open_subscription(Ddl *d, Str own, bool missing_ok, CatSubscription *out)
{
    const AstName name = {.node = {AST_NAME, -1}, .names = {&own, 1}};
    CatRow row;
    TRY(object_open_owned(d, AST_OBJECT_SUBSCRIPTION, &name.node, missing_ok, LOCK_ACCESS_EXCLUSIVE, &row));
    return catalog_subscription(d->cx, d->v, row.values != NULL ? cat_get_oid(&row.values[0]) : 0, out);
}

/* ---- publications and their tables ---- */

static uint32_t place_of(const CatSubscription *sub, const char *publication)
{
    uint32_t at = 0;
    while (at < sub->n_publications && strcmp(sub->publications[at], publication) != 0) {
        at++;
    }
    return at;
}

static Status change_publication(Ddl *d, CatSubscription *sub, const char *name, AstSubscriptionAction action)
{
    const uint32_t at = place_of(sub, name);
    if (action == AST_SUBSCRIPTION_DROP && at == sub->n_publications) {
        return ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION, "publication \"%s\" is not in subscription \"%s\"", name,
                        sub->name);
    }
    if (action == AST_SUBSCRIPTION_DROP) {
        memmove(&sub->publications[at], &sub->publications[at + 1], (--sub->n_publications - at) * sizeof(char *));
    } else if (at == sub->n_publications) {
        sub->publications[sub->n_publications++] = name;
    } else {
        return action == AST_SUBSCRIPTION_ADD
                   ? ddl_fail(d, -1, ST_DUPLICATE_OBJECT, "publication \"%s\" is already in subscription \"%s\"", name,
                              sub->name)
                   : ddl_fail(d, -1, ST_DUPLICATE_OBJECT, "publication name \"%s\" used more than once", name);
    }
    return ST_OK;
}

static Status change_publications(Ddl *d, CatSubscription *sub, const AstNames *names, AstSubscriptionAction action)
{
    const char **room = ARENA_ARRAY(d->cx->arena, const char *, sub->n_publications + names->count);
    TRY(room != NULL ? ST_OK : ctx_nomem(d->cx, names->count));
    sub->n_publications = action == AST_SUBSCRIPTION_SET ? 0 : sub->n_publications;
    for (uint32_t i = 0; i < sub->n_publications; i++) {
        room[i] = sub->publications[i];
    }
    sub->publications = room;
    for (uint32_t i = 0; i < names->count; i++) {
        TRY(change_publication(d, sub, names->items[i].p, action));
    }
    return sub->n_publications > 0
               ? ST_OK
               : ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION, "cannot drop all the publications from a subscription");
}

static Status warn_of_missing(Ddl *d, Publisher *p, const char *names)
{
    ClientRows rows;
    TRY(client_query(
        p->client,
        sql_format(d->cx->arena, "SELECT unnest(ARRAY[%s]) EXCEPT SELECT pubname::text FROM pg_publication", names),
        d->cx->arena, d->cx->err, &rows));
    for (size_t i = 0; i < rows.n; i++) {
        session_notice(d->s, "WARNING", ST_UNDEFINED_OBJECT, NULL, "publication \"%s\" does not exist on the publisher",
                       rows_text(&rows, i, 0));
    }
    return ST_OK;
}

/* Our tables for those that are published. A partition's changes come under the name of an ancestor that is published. */
static Status find_tables(Ddl *d, const CatSubscription *sub, Publisher *p, U64Map *io_tables)
{
    const char *names = publisher_name_list(d->cx->arena, sub, "%L");
    ClientRows rows;
    TRY(warn_of_missing(d, p, names));
    TRY(client_query(
        p->client,
        sql_format(d->cx->arena,
                   "WITH t AS (SELECT DISTINCT schemaname, tablename, format('%%I.%%I', schemaname,"
                   " tablename)::regclass AS id FROM pg_publication_tables WHERE pubname IN (%s))"
                   " SELECT schemaname, tablename FROM t WHERE id NOT IN (SELECT t.id FROM t,"
                   " pg_partition_ancestors(t.id) a WHERE a.relid <> t.id AND a.relid IN (SELECT id FROM t))",
                   names),
        d->cx->arena, d->cx->err, &rows));
    for (size_t i = 0; i < rows.n; i++) {
        const AstRangeVar name = {.node = {AST_RANGE_VAR, -1},
                                  .schema = str_from(rows_text(&rows, i, 0)),
                                  .name = str_from(rows_text(&rows, i, 1))};
        const CatRelation *rel = NULL;
        TRY(ddl_open(d, &name, LOCK_ACCESS_SHARE, &rel));
        TRY(subscription_check_table(d->s, rel));
        TRY(u64map_put(io_tables, rel->oid, 0) ? ST_OK : ctx_nomem(d->cx, sizeof(Oid)));
    }
    return ST_OK;
}

static Status store_tables(Ddl *d, Oid subscription, U64Map *published, bool copy_data)
{
    CatSubscribed *known = NULL;
    uint32_t n = 0;
    uint64_t table = 0, unused = 0;
    TRY(catalog_subscribed_tables(d->cx, d->v, subscription, &known, &n));
    for (uint32_t i = 0; i < n; i++) {
        TRY(u64map_remove(published, known[i].table, NULL)
                ? ST_OK
                : catalog_remove_subscribed(d->cx, d->v, subscription, known[i].table));
    }
    for (size_t cursor = 0; u64map_next(published, &cursor, &table, &unused);) {
        TRY(catalog_store_subscribed(d->cx, d->v, subscription, (CatSubscribed){(Oid)table, !copy_data, 0}));
    }
    return ST_OK;
}

/* The transaction has written nothing yet: a new slot waits for writers, and the publisher may be this very server. */
static Status create_slot(Ddl *d, const CatSubscription *sub, Publisher *p)
{
    TRY(client_query(
        p->client, sql_format(d->cx->arena, "CREATE_REPLICATION_SLOT %I LOGICAL pgoutput NOEXPORT_SNAPSHOT", sub->slot),
        NULL, d->cx->err, NULL));
    session_notice(d->s, "NOTICE", ST_OK, NULL, "created replication slot \"%s\" on publisher", sub->slot);
    return ST_OK;
}

static Status refresh(Ddl *d, const CatSubscription *sub, bool copy_data, bool creates_slot)
{
    Publisher p = {0};
    U64Map tables;
    u64map_init(&tables, d->cx->budget);
    Status st = publisher_open(d->s, sub, true, &p);
    st = st == ST_OK ? find_tables(d, sub, &p, &tables) : st;
    st = st == ST_OK && creates_slot ? create_slot(d, sub, &p) : st;
    st = st == ST_OK ? store_tables(d, sub->oid, &tables, copy_data) : st;
    u64map_done(&tables);
    publisher_close(&p);
    return st;
}

/* ---- CREATE ---- */

/* `with` turns an option off that is on unless it is given. */
static Status turn_off(Ddl *d, const char *with, const char *option, bool is_given, bool by_default, bool *io_on)
{
    if (*io_on && is_given) {
        return ddl_fail(d, -1, ST_SYNTAX_ERROR, "%s and %s = true are mutually exclusive options", with, option);
    }
    if (*io_on && !by_default) {
        return ddl_fail(d, -1, ST_SYNTAX_ERROR, "subscription with %s must also set %s = false", with, option);
    }
    *io_on = false;
    return ST_OK;
}

static Status settle_options(Ddl *d, CatSubscription *sub, SubscriptionOptions *o)
{
    const bool enabled = (o->given & OPTION_ENABLED) != 0, slot = (o->given & OPTION_CREATE_SLOT) != 0;
    if (!o->connect) {
        TRY(turn_off(d, "connect = false", "enabled", enabled, true, &sub->enabled));
        TRY(turn_off(d, "connect = false", "create_slot", slot, true, &o->create_slot));
        TRY(turn_off(d, "connect = false", "copy_data", (o->given & OPTION_COPY_DATA) != 0, true, &o->copy_data));
    }
    if (sub->slot == NULL) {
        TRY(turn_off(d, "slot_name = NONE", "enabled", enabled, false, &sub->enabled));
        TRY(turn_off(d, "slot_name = NONE", "create_slot", slot, false, &o->create_slot));
    }
    return o->create_slot ? subscription_check_slot_name(d, sub->slot) : ST_OK;
}

Status ddl_create_subscription(Ddl *d, const AstCreateSubscriptionStmt *q)
{
    CatSubscription sub = {.database = d->v->database,
                           .owner = d->s->role,
                           .name = q->name.p,
                           .connection = q->connection.p != NULL ? q->connection.p : "",
                           .slot = q->name.p,
                           .synchronous_commit = "off",
                           .enabled = true};
    SubscriptionOptions o;
    TRY(subscription_read_options(d, &q->options, ~(unsigned)(OPTION_REFRESH | OPTION_LSN), &sub, &o));
    TRY(settle_options(d, &sub, &o));
    TRY(o.create_slot ? session_prevent_block(d->s, "CREATE SUBSCRIPTION ... WITH (create_slot = true)") : ST_OK);
    TRY(session_must_be_superuser(d->s, "must be superuser to create subscriptions"));
    TRY(feature_require(d->v->catalog, FEATURE_SUBSCRIPTIONS, sub.name, d->cx->err));
    TRY(check_name(d, NULL, q->name, 0));
    TRY(publisher_check_connection(sub.connection, d->cx->err));
    TRY(change_publications(d, &sub, &q->publications, AST_SUBSCRIPTION_SET));
    TRY(ddl_keep_role(d, sub.owner));
    TRY(catalog_new_oid(d->cx, d->v->catalog, &sub.oid));
    TRY(subscription_lock(d->s, sub.oid, LOCK_ACCESS_EXCLUSIVE));
    if (o.connect) {
        TRY(refresh(d, &sub, o.copy_data, o.create_slot));
    } else {
        session_notice(d->s, "WARNING", ST_OK, NULL,
                       "tables were not subscribed, you will have to run ALTER SUBSCRIPTION ... REFRESH PUBLICATION to "
                       "subscribe the tables");
    }
    return catalog_store_subscription(d->cx, d->v, &sub);
}

/* ---- ALTER ---- */

static Status check_skip(Ddl *d, const CatSubscription *sub)
{
    char wanted[LSN_TEXT_BYTES], reached[LSN_TEXT_BYTES];
    OriginProgress progress;
    Oid origin = 0;
    TRY(find_origin(d, sub->oid, &origin));
    TRY(catalog_origin_progress(d->cx, d->v, origin, &progress));
    return sub->skip_lsn == 0 || sub->skip_lsn >= progress.remote_lsn
               ? ST_OK
               : ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE,
                          "skip WAL location (LSN %s) must be greater than origin LSN %s",
                          lsn_to_text(sub->skip_lsn, wanted), lsn_to_text(progress.remote_lsn, reached));
}

static Status check_slot(Ddl *d, const CatSubscription *sub, AstSubscriptionAction action)
{
    return !sub->enabled || sub->slot != NULL
               ? ST_OK
               : ddl_fail(d, -1, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "%s",
                          action == AST_SUBSCRIPTION_ENABLED
                              ? "cannot enable subscription that does not have a slot name"
                              : "cannot set slot_name = NONE for enabled subscription");
}

Status ddl_alter_subscription(Ddl *d, const AstAlterSubscriptionStmt *q)
{
    static const unsigned allowed[] = {[AST_SUBSCRIPTION_OPTIONS] = OPTION_SLOT_NAME | OPTIONS_STORED,
                                       [AST_SUBSCRIPTION_SET] = OPTION_REFRESH | OPTION_COPY_DATA,
                                       [AST_SUBSCRIPTION_ADD] = OPTION_REFRESH | OPTION_COPY_DATA,
                                       [AST_SUBSCRIPTION_DROP] = OPTION_REFRESH | OPTION_COPY_DATA,
                                       [AST_SUBSCRIPTION_REFRESH] = OPTION_COPY_DATA,
                                       [AST_SUBSCRIPTION_ENABLED] = OPTION_ENABLED,
                                       [AST_SUBSCRIPTION_SKIP] = OPTION_LSN};
    CatSubscription sub;
    SubscriptionOptions o;
    TRY(open_subscription(d, q->name, false, &sub));
    TRY(subscription_read_options(d, &q->options, allowed[q->action], &sub, &o));
    TRY(check_slot(d, &sub, q->action));
    TRY(q->action == AST_SUBSCRIPTION_SKIP ? check_skip(d, &sub) : ST_OK);
    TRY(q->publications.count > 0 ? change_publications(d, &sub, &q->publications, q->action) : ST_OK);
    if (q->action == AST_SUBSCRIPTION_CONNECTION) {
        sub.connection = q->connection.p != NULL ? q->connection.p : "";
        TRY(publisher_check_connection(sub.connection, d->cx->err));
    }
    TRY((allowed[q->action] & OPTION_COPY_DATA) != 0 && o.refresh ? refresh(d, &sub, o.copy_data, false) : ST_OK);
    return catalog_store_subscription(d->cx, d->v, &sub);
}

/* ---- DROP ---- */

static Status drop_slot(Ddl *d, const CatSubscription *sub, Publisher *p)
{
    Error *err = d->cx->err;
    Status st = publisher_open(d->s, sub, true, p);
    if (st == ST_CONNECTION_FAILURE) {
        err_hint(err, "Use ALTER SUBSCRIPTION ... DISABLE to disable the subscription, and then use ALTER SUBSCRIPTION "
                      "... SET (slot_name = NONE) to disassociate it from the slot.");
    }
    TRY(st);
    st = client_query(p->client, sql_format(d->cx->arena, "DROP_REPLICATION_SLOT %I WAIT", sub->slot), NULL, err, NULL);
    if (st != ST_OK && strcmp(err->sqlstate, status_sqlstate(ST_UNDEFINED_OBJECT)) != 0) {
        return st;
    }
    err_clear(err);
    session_notice(d->s, "NOTICE", ST_OK, NULL,
                   st == ST_OK ? "dropped replication slot \"%s\" on publisher"
                               : "replication slot \"%s\" does not exist on publisher, skipping",
                   sub->slot);
    return ST_OK;
}

Status ddl_drop_subscription(Ddl *d, const AstDropSubscriptionStmt *q)
{
    CatSubscription sub;
    TRY(open_subscription(d, q->name, q->missing_ok, &sub));
    if (sub.oid == 0) {
        return ST_OK;
    }
    TRY(sub.slot != NULL ? session_prevent_block(d->s, "DROP SUBSCRIPTION") : ST_OK);
    CatSubscription detached = sub;
    detached.slot = NULL;
    detached.enabled = false;
    TRY(catalog_store_subscription(d->cx, d->v, &detached));
    TRY(ddl_drop_objects(d, &(CatAddress){CLASS_SUBSCRIPTION, sub.oid, 0}, 1, false));
    Publisher p = {0};
    const Status st = sub.slot != NULL ? drop_slot(d, &sub, &p) : ST_OK;
    publisher_close(&p);
    return st;
}
