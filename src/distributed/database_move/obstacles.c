/*
 * distributed/database_move/obstacles.c: what keeps a database in its group, and whether another has room for it.
 *
 * Slots and table histories name positions in their group's log, and a prepared transaction belongs to that log.
 */
#include "base/minmax.h"
#include "base/testing/planted.h"
#include "catalog/other_database.h"
#include "distributed/database_move/database_move_int.h"
#include "distributed/databases/databases.h"
#include "distributed/roster/cluster_sql.h"
#include "session/cluster/group_ops.h"
#include "session/feed/feeds.h"
#include "session/replica/replica.h"
#include "sysinfo/groups.h"
#include "txn/distributed.h"

enum { SPACE_FACTOR = 2 }; /* the copy, in which no row is frozen yet, and as much again for its log */

static const struct {
    const char *text, *hint;
} TEXTS[OBSTACLES] = {
    [OBSTACLE_BUILT_IN] = {"every group needs it", "Keep the application's tables in a database of their own."},
    [OBSTACLE_DISTRIBUTED] = {"it has distributed or reference tables", "rustdb_move_shard() moves its shards."},
    [OBSTACLE_COMMON] = {"cluster_spread_databases has not placed it yet", "Set cluster_spread_databases = on."},
    [OBSTACLE_SLOT] = {"it has a replication slot or a feed", "pg_replication_slots lists them. Drop them first."},
    [OBSTACLE_HISTORY] = {"one of its tables has a history", "Use ALTER TABLE ... RESET (history) first."},
    [OBSTACLE_PREPARED] = {"it has a prepared transaction", "pg_prepared_xacts lists them. End them first."},
};

const char *move_obstacle_text(MoveObstacle obstacle)
{
    return obstacle < OBSTACLES ? TEXTS[obstacle].text : "a later release knows of an obstacle";
}

/* ---- in the owner ---- */

typedef struct Collecting {
    Ctx *cx;
    U64Map *found;
} Collecting;

static Status note(const Collecting *c, Oid database, MoveObstacle obstacle)
{
    return u64map_put(c->found, database, obstacle) ? ST_OK : ctx_nomem(c->cx, c->found->count * sizeof database);
}

static Status note_slot(void *collecting, FeedConsumer *consumer)
{
    const FeedConsumerDef *def = feed_consumer_def(consumer);
    return def->kind == FEED_SLOT ? note(collecting, def->database, OBSTACLE_SLOT) : ST_OK;
}

/* The parts of distributed transactions end by themselves. */
static Status note_prepared(void *collecting, const PreparedInfo *info)
{
    return gid_is_shared(info->gid) ? ST_OK : note(collecting, info->database, OBSTACLE_PREPARED);
}

Status move_obstacles_collect(Ctx *cx, Engine *e, MoveObstacles *out_obstacles)
{
    Collecting collecting = {cx, &out_obstacles->by_database};
    u64map_init(collecting.found, cx->budget);
    TRY(prepared_each(cx, e->txns, note_prepared, &collecting));
    return feed_consumer_each(cx, engine_feed(e), note_slot, &collecting);
}

void move_obstacles_done(MoveObstacles *obstacles)
{
    u64map_done(&obstacles->by_database);
}

static Status find_placements(void *out_obstacle, Ctx *cx, CatView *v)
{
    CatRowSet placements = {0};
    TRY(cat_find(cx, v, rdb_placement_relid_index, NULL, 0, &placements));
    *(MoveObstacle *)out_obstacle = placements.n > 0 ? OBSTACLE_DISTRIBUTED : OBSTACLE_COMMON;
    return ST_OK;
}

static Status find_obstacle(Ctx *cx, CatView *v, const MoveObstacles *obstacles, Oid database, MoveObstacle *out)
{
    const HeapValue key = cat_oid(database);
    uint64_t in_memory = OBSTACLE_NONE;
    CatDatabaseOwner row;
    CatRowSet histories;
    if (database < OID_FIRST_NORMAL) {
        *out = OBSTACLE_BUILT_IN;
        return ST_OK;
    }
    TRY(catalog_database_owner(cx, v, database, &row));
    if (row.owner == OWNER_NONE) {
        TRY(catalog_in_database(cx, v, database, find_placements, out));
        if (*out == OBSTACLE_DISTRIBUTED) {
            return ST_OK;
        }
    }
    TRY(cat_find_last(cx, v, rdb_history_relation_index, &key, 1, 1, &histories));
    (void)u64map_get(&obstacles->by_database, database, &in_memory);
    if (histories.n > 0) {
        *out = OBSTACLE_HISTORY;
    } else {
        *out = in_memory == OBSTACLE_NONE && row.owner == OWNER_NONE ? OBSTACLE_COMMON : (MoveObstacle)in_memory;
    }
    return ST_OK;
}

Status move_obstacle_of(Ctx *cx, CatView *v, const MoveObstacles *obstacles, Oid database, MoveObstacle *out_obstacle)
{
    const ArenaMark mark = arena_mark(cx->arena);
    const Status st = find_obstacle(cx, v, obstacles, database, out_obstacle);
    arena_rewind(cx->arena, mark);
    return st;
}

static Status obstacle_here(Session *s, Oid database, MoveObstacle *out_obstacle)
{
    MoveObstacles obstacles;
    Status st = move_obstacles_collect(&s->cx, s->engine, &obstacles);
    if (st == ST_OK) {
        st = move_obstacle_of(&s->cx, &s->view, &obstacles, database, out_obstacle);
    }
    move_obstacles_done(&obstacles);
    return st;
}

static Status refuse(Session *s, Oid database, MoveObstacle obstacle)
{
    CatObject object;
    TRY(catalog_object(&s->cx, &s->view, CAT_DATABASE, database, &object));
    const Status st = err_set(&s->error, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "database \"%s\" cannot move, because %s",
                              object.name, move_obstacle_text(obstacle));
    if (obstacle < OBSTACLES) {
        err_hint(&s->error, "%s", TEXTS[obstacle].hint);
    }
    return st;
}

Status database_refuse_obstacle(Session *s, Oid database)
{
    MoveObstacle obstacle = OBSTACLE_NONE;
    TRY(obstacle_here(s, database, &obstacle));
    return obstacle == OBSTACLE_NONE || obstacle == OBSTACLE_PREPARED ? ST_OK : refuse(s, database, obstacle);
}

typedef struct Search {
    Oid database;
    bool is_found;
} Search;

/* A part without a database belongs to a definition of roles, which may have written the catalogs of any database. */
static Status note_if_concerned(void *search, const PreparedInfo *info)
{
    Search *found = search;
    found->is_found |= info->database == found->database || info->database == 0;
    return ST_OK;
}

Status database_has_prepared(Session *s, Oid database, bool *out_has)
{
    Search search = {.database = database};
    TRY(prepared_each(&s->cx, s->engine->txns, note_if_concerned, &search));
    *out_has = search.is_found;
    return ST_OK;
}

Status database_op_inspect(Session *s, Oid database, MoveMessage *request, StrBuf *answer)
{
    MoveObstacle obstacle = OBSTACLE_NONE;
    SysSizes sizes = {0};
    TRY(move_took_all(&s->cx, request));
    TRY(obstacle_here(s, database, &obstacle));
    TRY(sysinfo_database_sizes(&s->cx, &s->view, database, MEASURE_LENGTH, &sizes));
    move_put(answer, obstacle);
    move_put(answer, (uint64_t)(sizes.table + sizes.indexes));
    return ST_OK;
}

/* ---- in the target ---- */

Status database_op_space(Session *s, Oid database, MoveMessage *request, StrBuf *answer)
{
    uint64_t free_bytes = 0;
    (void)database;
    TRY(move_took_all(&s->cx, request));
    TRY(vfs_free_bytes(s->engine->vfs, &s->error, &free_bytes));
    move_put(answer, PLANTED("move_lacks_space") ? 0 : free_bytes);
    return ST_OK;
}

/* ---- in the group that checks ---- */

/*
 * Each replica stores the copy. The home group knows the disks of all nodes; any other asks only the target's leader.
 */
static uint64_t least_free_bytes(Engine *e, GroupId group, uint64_t of_leader)
{
    const EngineCluster *cluster = engine_cluster(e);
    uint64_t least = of_leader;
    ClusterSurvey nodes;
    GroupSurvey replicas;
    if (!cluster_survey(e, &nodes) || cluster->groups == NULL) {
        return least;
    }
    cluster->groups->survey(cluster->groups_arg, group, &replicas);
    for (uint32_t i = 0; i < replicas.count; i++) {
        const SurveyMember *node = survey_member(&nodes, replicas.at[i].node);
        if (node != NULL && node->has_report && node->disk_free_bytes > 0) {
            least = MIN(node->disk_free_bytes, least);
        }
    }
    return least;
}

Status database_check_move(MoveCall *call, Oid database, GroupId from, GroupId to)
{
    enum { OBSTACLE, BYTES, NUMBERS, MEGABYTE = 1 << 20 };
    Session *s = call->session;
    uint64_t found[NUMBERS] = {0}, free_bytes = 0;
    (void)database_call_begin(call, DB_INSPECT, database);
    TRY(move_call_group(call, from, 0));
    TRY(move_call_numbers(call, NUMBERS, found));
    const MoveObstacle obstacle = (MoveObstacle)MIN(found[OBSTACLE], OBSTACLES);
    if (obstacle != OBSTACLE_NONE && !(obstacle == OBSTACLE_COMMON && databases_are_spread(s->engine))) {
        return refuse(s, database, obstacle);
    }
    (void)database_call_begin(call, DB_SPACE, database);
    TRY(move_call_group(call, to, 0));
    TRY(move_call_numbers(call, 1, &free_bytes));
    free_bytes = least_free_bytes(s->engine, to, free_bytes);
    if (free_bytes / SPACE_FACTOR < found[BYTES]) {
        return err_set(&s->error, ST_DISK_FULL, "the move needs %llu MB of disk space in group %u, which has %llu MB",
                       (unsigned long long)(found[BYTES] / MEGABYTE + 1) * SPACE_FACTOR, to,
                       (unsigned long long)(free_bytes / MEGABYTE));
    }
    return ST_OK;
}
