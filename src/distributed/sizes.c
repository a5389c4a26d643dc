/*
 * distributed/sizes.c: the sizes of tables and databases over all groups (see sizes.h).
 *
 * The groups are asked in the session's transaction, so they know the tables that it has created. A request is a u32 that
 * says what is meant (SizeKind), and the OID; an answer is a SysSizes.
 */
#include "distributed/sizes.h"

#include "catalog/shard/database_owner.h"
#include "catalog/shard/placement.h"
#include "session/core.h"
#include "distributed/activity.h"
#include "distributed/home/home.h"
#include "distributed/backup/backup.h"
#include "distributed/commit/commit.h"
#include "catalog/upgrade/features.h"
#include "distributed/sequences.h"
#include "distributed/wide/wide.h"

/* The numbers are sent. */
typedef enum SizeKind { SIZE_RELATION = 0, SIZE_DATABASE = 1, SIZE_LENGTH = 2, SIZE_DATABASE_LENGTH = 3 } SizeKind;

typedef struct SizeRequest {
    uint32_t kind;
    Oid oid;
} SizeRequest;

static Status malformed(Ctx *cx)
{
    return err_set(cx->err, ST_PROTOCOL_VIOLATION, "invalid message about sizes from another group");
}

Status sizes_serve(Session *s, Str request, StrBuf *answer)
{
    SizeRequest asked;
    SysSizes sizes;
    if (request.len != sizeof asked || s->txn == NULL || s->view.database == 0) {
        return malformed(&s->cx);
    }
    memcpy(&asked, request.p, sizeof asked);
    switch (asked.kind) {
    case SIZE_RELATION: TRY(sysinfo_relation_sizes(&s->cx, &s->view, asked.oid, MEASURE_DISK, &sizes)); break;
    case SIZE_LENGTH: TRY(sysinfo_relation_sizes(&s->cx, &s->view, asked.oid, MEASURE_LENGTH, &sizes)); break;
    case SIZE_DATABASE: TRY(sysinfo_database_sizes(&s->cx, &s->view, asked.oid, MEASURE_DISK, &sizes)); break;
    case SIZE_DATABASE_LENGTH: TRY(sysinfo_database_sizes(&s->cx, &s->view, asked.oid, MEASURE_LENGTH, &sizes)); break;
    default: return malformed(&s->cx);
    }
    strbuf_append(answer, &sizes, sizeof sizes);
    return answer->failed ? ctx_nomem(&s->cx, sizeof sizes) : ST_OK;
}

typedef struct Sum {
    Session *session;
    SysSizes *sizes;
} Sum;

static Status add_answer(void *arg, GroupId group, Str answer)
{
    const Sum *sum = arg;
    SysSizes theirs;
    (void)group;
    if (answer.len != sizeof theirs) {
        return malformed(&sum->session->cx);
    }
    memcpy(&theirs, answer.p, sizeof theirs);
    const bool overflows = __builtin_add_overflow(sum->sizes->table, theirs.table, &sum->sizes->table) ||
                           __builtin_add_overflow(sum->sizes->indexes, theirs.indexes, &sum->sizes->indexes);
    return overflows ? malformed(&sum->session->cx) : ST_OK;
}

static Status add_groups(Session *s, GroupList groups, SizeRequest request, SysSizes *io_sizes)
{
    group_list_remove(&groups, session_group(s));
    return groups.n == 0 ? ST_OK
                         : remote_call(s, &groups, CALL_STATISTICS, 0, (Str){(const char *)&request, sizeof request},
                                       add_answer, &(Sum){s, io_sizes});
}

/* Each copy of a reference table counts. */
static Status relation_sizes(void *session, const CatRelation *table, Oid relation, SizeMeasure measure,
                             SysSizes *io_sizes)
{
    Session *s = session;
    GroupList groups = {0};
    if (table->placement != NULL) {
        TRY(catalog_member_groups(&s->cx, &s->view, &groups));
    } else if (cat_is_home_table(table) && !session_owns_database(s)) {
        group_list_add(&groups, GROUP_HOME);
        *io_sizes = (SysSizes){0};
    }
    const bool asks_length = measure == MEASURE_LENGTH && feature_is_active(s->view.catalog, FEATURE_SHARD_LENGTHS);
    return add_groups(s, groups, (SizeRequest){asks_length ? SIZE_LENGTH : SIZE_RELATION, relation}, io_sizes);
}

/* A hidden copy does not count. */
static Status sum_without_transaction(Session *s, const GroupList *groups, Oid database, SizeMeasure measure,
                                      SysSizes *io_sizes)
{
    if (!group_list_has(groups, session_group(s))) {
        *io_sizes = (SysSizes){0};
    }
    for (uint32_t i = 0; i < groups->n; i++) {
        if (groups->v[i] != session_group(s)) {
            TRY(wide_add_sizes(s, groups->v[i], database, 0, measure, io_sizes));
        }
    }
    return ST_OK;
}

static Status assigned_sizes(void *session, Oid database, Oid tablespace, SizeMeasure measure, SysSizes *io_sizes)
{
    Session *s = session;
    CatDatabaseOwner row;
    TRY(catalog_database_owner(&s->cx, &s->view, database, &row));
    return row.owner != OWNER_NONE && row.owner != session_group(s)
               ? wide_add_sizes(s, row.owner, database, tablespace, measure, io_sizes)
               : ST_OK;
}

static Status database_sizes(void *session, Oid database, SizeMeasure measure, SysSizes *io_sizes)
{
    Session *s = session;
    CatDatabaseOwner row;
    GroupList members;
    TRY(catalog_database_owner(&s->cx, &s->view, database, &row));
    if (row.owner != OWNER_NONE) {
        return sum_without_transaction(s, &(GroupList){1, {row.owner}}, database, measure, io_sizes);
    }
    TRY(catalog_member_groups(&s->cx, &s->view, &members));
    if (catalog_view_is_placed(&s->view)) {
        return sum_without_transaction(s, &members, database, measure, io_sizes);
    }
    const bool asks_length = measure == MEASURE_LENGTH && feature_is_active(s->view.catalog, FEATURE_DATABASE_LENGTHS);
    return add_groups(s, members, (SizeRequest){asks_length ? SIZE_DATABASE_LENGTH : SIZE_DATABASE, database},
                      io_sizes);
}

static bool is_participant(void *session)
{
    return session_is_participant(session);
}

const SysGroups shard_sys_groups = {.sequence_next = shard_sequence_next,
                                    .sequence_set = shard_sequence_set,
                                    .sequence_state = shard_sequence_state,
                                    .is_participant = is_participant,
                                    .advisory = home_advisory,
                                    .relation_sizes = relation_sizes,
                                    .database_sizes = database_sizes,
                                    .flush_archives = group_archives_flush,
                                    .activity = activity_sessions,
                                    .locks = activity_locks,
                                    .blockers = activity_blockers,
                                    .prepared = shard_each_adopted,
                                    .open_key = wide_open_key,
                                    .database_counts = wide_database_counts,
                                    .assigned_sizes = assigned_sizes,
                                    .add_statements = wide_add_statements,
                                    .reset_statements = wide_reset_statements,
                                    .last_logins = wide_last_logins};
