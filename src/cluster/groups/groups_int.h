/*
 * cluster/groups/groups_int.h: the Groups from inside. Private to this folder; README.md has the invariants.
 */
#ifndef RDB_CLUSTER_GROUPS_GROUPS_INT_H
#define RDB_CLUSTER_GROUPS_GROUPS_INT_H

#include <limits.h>

#include "base/map.h"
#include "cluster/groups/groups.h"
#include "os/thread.h"
#include "session/cluster/group_ops.h"
#include "settings/settings.h"

#define GROUPS_DIRECTORY "groups"

enum {
    NEIGHBOURS_MAX = 3 * SURVEY_MEMBERS_MAX,
    ORDERS_MAX = 2 * LAYOUT_ORDERS_MAX,
};

/* A node, which may be this one. Conduits read the atomic fields without the mutex. */
typedef struct Neighbour {
    _Atomic NodeKey key;        /* 0 = the place is free */
    _Atomic int64_t mutual_us;  /* when it last said that it hears this node; monotonic */
    int64_t known_us, heard_us; /* since when it is sent news; when its own came last, 0 = never */
    uint32_t id;                /* 0 = it is no member of home, as far as this node knows */
    NodeNews *news;             /* at first only the address */
} Neighbour;

typedef struct OrderQueue {
    uint32_t count;
    GroupOrder at[ORDERS_MAX];
} OrderQueue;

struct Seat {
    Groups *groups;
    GroupId group;
    ShardLinks links;
    _Atomic uint64_t term;
    Engine *engine;    /* that takes conduits */
    ClusterNode *node; /* NULL while the replica does not run */

    /* Of a further group. The keeper's own, or unchanged while the replica runs. */
    NodeOptions options;
    Log log;
    char directory[PATH_MAX];
    struct Server *door; /* the replica's thread sets it, while the seat is not among the doors */
    Seat *next_door;
    _Atomic bool has_ended;
    int64_t start_us, pause_us; /* after a failure: when it is started again, and how long that was put off */
    int64_t quiet_until_us;     /* after a failed order: no other is tried before */
};

struct Groups {
    /* These do not change. */
    ClusterNode *home;
    const NodeOptions *options;
    Budget *budget;
    Log *log;
    Vfs *vfs;
    PeerHub *hub;
    Peers *peers; /* for news and orders; its ids are NodeKeys */
    const char **settings;
    uint32_t n_settings; /* pairs */
    Seat home_seat;
    OsThread *teller, *keeper;

    _Atomic uint32_t node_id, engine_count;
    _Atomic int active_format;
    _Atomic uint32_t served_count; /* conduits that end here */
    _Atomic bool is_stopping, is_orderly, is_drained, wants_reload, ends_teller, ends_keeper;
    _Atomic uint32_t keeper_events, keeper_intr;
    _Atomic uint32_t news_count; /* rises when a leader may have changed; dialers park on it */

    Seat *seats[GROUPS_MAX - 1]; /* the keeper's own; NULL = free */
    NodeNews *arriving;          /* the teller's own */

    Mutex doors_mutex; /* guards the list; held around calls of servers, so it has no rank */
    Seat *doors;

    /* The manager's own. */
    VEC(CatGroup) rows;
    uint64_t loaded_changes;
    LayoutPlan plan;

    Mutex mutex;                          /* RANK_ENGINE; guards the rest */
    bool is_active;                       /* The cluster has or had further groups. Until then no news is sent. */
    bool has_news;                        /* that should not wait for its time */
    Neighbour neighbours[NEIGHBOURS_MAX]; /* the first is this node */
    OrderQueue inbox, outbox;
    void (*wake_manager)(void *arg);
    void *manager;
    uint64_t changes, judged_changes; /* of the roster and rdb_group; as of the three below */
    ShardNodes nodes;
    GroupList replicated;
    bool is_settled;
};

/* ---- groups.c ---- */

int64_t groups_setting(const Groups *g, SettingId id); /* in bytes or microseconds */
/* For a further group; NULL = no memory. It is in no list yet. */
Seat *seat_new(Groups *g, GroupId group);
void seat_free(Seat *seat);
/* This node's own news of a group; NULL = it has no replica. */
ReplicaNews *groups_own_news_locked(Groups *g, GroupId group);

/* ---- teller.c ---- */

STATUS teller_start(Groups *g, Error *err);
void teller_stop(Groups *g);
void teller_hurry_locked(Groups *g); /* this node's news has changed */
void teller_activate_locked(Groups *g);
void order_queue_put(OrderQueue *queue, const GroupOrder *order);
Neighbour *neighbour_find(Groups *g, NodeKey key); /* needs no mutex; NULL = none */
/* Finds it, or gives it the place of one that is gone. NULL = no room or no memory. */
Neighbour *neighbour_add_locked(Groups *g, const char *address);
bool neighbour_is_up_locked(const Groups *g, const Neighbour *n, int64_t now_us);
/* The node that is up and has said that it leads the group, in the highest term; NULL = none. */
const Neighbour *groups_leader_locked(Groups *g, GroupId group, const ReplicaNews **out_replica);
/* The newest data key of home that any node has told of; NULL = none has a replica. */
const ReplicaNews *groups_home_key_locked(Groups *g);

/* ---- directories.c ---- */

/* The groups that have a directory. With `tidies` it first removes what an interrupted step has left. */
STATUS directories_list(Groups *g, bool tidies, Error *err, GroupList *out_groups);
STATUS directory_make(Groups *g, GroupId group, Error *err);
/* Is it a single server's directory, or the beginning of one? Then the replica founds its group. */
STATUS directory_founds(Groups *g, GroupId group, Error *err, bool *out_founds);
STATUS directory_delete(Groups *g, GroupId group, Error *err);

/* ---- keeper.c ---- */

STATUS keeper_start(Groups *g, Error *err);
void keeper_stop(Groups *g);
void keeper_wake(Groups *g);

/* ---- doors.c: the NodeHooks `promoted`, `reloaded` and `closing` ---- */

void door_open(void *seat, Engine *engine, uint64_t term);
void door_reload(void *seat, Engine *engine);
void door_close(void *seat, Engine *engine, NodeClosing how);

/* ---- conduit.c, steer.c, show.c ---- */

Status conduit_dial(void *seat, Ctx *cx, GroupId group, int64_t timeout_us, Conduit **out_conduit);
void steer_fill_links(ShardLinks *io_links);
extern const ClusterGroupOps GROUP_OPS;

#endif
