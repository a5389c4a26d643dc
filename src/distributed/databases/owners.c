/*
 * distributed/databases/owners.c: writing a database's owner in all members, and dropping copies (see owners.h).
 */
#include "distributed/databases/databases_int.h"
#include "distributed/link/link_int.h"
#include "feed/store.h"
#include "session/cluster/ownership.h"
#include "session/engine/table_counts.h"

enum { DROP_WAIT_US = 1000 * 1000 };

/* ---- in each group ---- */

/* DROP DATABASE has its lock from before it waits for sessions, so this wait is short or useless. */
static Status keep_database(Session *s, Oid database)
{
    const LockTag tag = lock_tag_object(0, cat_table_defs[CAT_pg_database].oid, database);
    CatObject object;
    TRY(lock_acquire(&s->cx, txn_lock_owner(s->txn), &tag, LOCK_ACCESS_SHARE, LOCK_WAIT, DROP_WAIT_US));
    TRY(catalog_object(&s->cx, &s->view, CAT_DATABASE, database, &object));
    return object.oid != 0 ? ST_OK
                           : err_set(&s->error, ST_INVALID_CATALOG_NAME, "database %u has been dropped", database);
}

Status databases_serve_put_owner(Session *s, Oid database, WireReader *r, StrBuf *answer)
{
    CatDatabaseOwner row = {.database = database, .owner = wire_take_u32(r)};
    row.copy_group = wire_take_u32(r);
    (void)answer;
    TRY(wire_check(&s->cx, r, row.owner <= INT32_MAX && row.copy_group <= INT32_MAX));
    TRY(keep_database(s, database));
    session_note_definitions(s);
    return catalog_put_database_owner(&s->cx, &s->view, &row);
}

Status databases_is_served_here(Session *s, Oid database, bool *out_is)
{
    CatDatabaseOwner row;
    TRY(catalog_database_owner(&s->cx, &s->view, database, &row));
    *out_is = row.owner == OWNER_NONE || row.owner == session_group(s);
    return ST_OK;
}

/* The lock keeps a copy of the database as a template from reading storage that is being dropped. */
Status databases_serve_drop_copy(Session *s, Oid database, WireReader *r, StrBuf *answer)
{
    const LockTag tag = lock_tag_object(0, cat_table_defs[CAT_pg_database].oid, database);
    bool is_served = false, is_stored = false;
    (void)answer;
    TRY(lock_acquire(&s->cx, txn_lock_owner(s->txn), &tag, LOCK_ROW_EXCLUSIVE, LOCK_WAIT, DROP_WAIT_US));
    TRY(catalog_database_is_stored(&s->cx, &s->view, database, &is_stored));
    if (!is_stored) {
        return ST_OK;
    }
    TRY(databases_is_served_here(s, database, &is_served));
    TRY(wire_check(&s->cx, r, !is_served));
    engine_evict_database(s->engine, database);
    session_note_definitions(s);
    TRY(feed_drop_database(&s->cx, &s->view, database));
    TRY(catalog_drop_database_storage(&s->cx, &s->view, database));
    table_counts_forget_database(s->engine, database);
    return ST_OK;
}

Status databases_serve_evict(Session *s, Oid database, WireReader *r, StrBuf *answer)
{
    bool is_served = false;
    (void)r, (void)answer;
    TRY(block_need(s));
    TRY(databases_is_served_here(s, database, &is_served));
    if (!is_served) {
        engine_evict_database(s->engine, database);
    }
    return ST_OK;
}

/* ---- the coordinator ---- */

Status databases_put_owner(Session *s, const GroupList *members, const CatDatabaseOwner *row)
{
    char arguments[2 * sizeof(uint32_t)];
    ASSERT(session_group(s) == GROUP_HOME && group_list_has(members, GROUP_HOME));
    ASSERT(row->owner == OWNER_NONE || group_list_has(members, row->owner));
    store_u32(arguments, row->owner);
    store_u32(arguments + sizeof(uint32_t), row->copy_group);
    const DatabasesRequest request = {DATABASES_PUT_OWNER, row->database, {arguments, sizeof arguments}};
    return databases_call(s, members, &request, NULL, NULL);
}

Status databases_drop_copy(Session *s, const GroupList *groups, Oid database)
{
    return databases_call(s, groups, &(DatabasesRequest){DATABASES_DROP_COPY, database, {0}}, NULL, NULL);
}

void databases_evict(Session *s, const GroupList *groups, Oid database)
{
    Quiet quiet;
    quiet_begin(s, &quiet);
    (void)!databases_call(s, groups, &(DatabasesRequest){DATABASES_EVICT, database, {0}}, NULL, NULL);
    quiet_end(s, &quiet);
}
