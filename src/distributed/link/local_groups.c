/*
 * distributed/link/local_groups.c: debug_groups: further engines in the process of a single server, as groups without replicas.
 *
 * Key idea: the server plays nodes 1 to debug_groups, and each group of rdb_group runs in groups/ID of its directory. A group whose
 * founder is beyond the last node is to be retired, so a restart with another number grows or shrinks the cluster.
 * The further groups of a backup run in the same way, with one node, until their shards are in home (shard/backup).
 */
#include <stdio.h>
#include <stdlib.h>

#include "os/tree.h"
#include "distributed/backup/backup.h"
#include "distributed/link/memory_channel.h"
#include "distributed/link/participant_int.h"
#include "storage/seal/keyring.h"

static const char GROUPS_DIRECTORY[] = "groups";

enum { DIAL_POLL_US = 20 * 1000, RETRY_US = 1000 * 1000, ARENA_BYTES = 4096, NAME_BYTES = 32 };

typedef struct LocalGroups LocalGroups;

/* The thread of one participant. */
typedef struct Server {
    struct Server *next;
    struct LocalGroup *group;
    Channel *channel;
    OsThread *thread;
    _Atomic bool is_done;
} Server;

typedef struct LocalGroup {
    LocalGroups *all;
    ShardLinks links; /* links.here 0: the place is free */
    Engine *engine;
    bool serves;     /* it may be dialed */
    bool is_missing; /* and will not before a restart */
    Server *servers;
    _Atomic uint32_t intr; /* of its servers */
} LocalGroup;

struct LocalGroups {
    Budget budget; /* of channels, which engines of both ends may outlive */
    Arena arena;   /* of `options` */
    EngineOptions options;
    const SessionModules *modules;
    uint32_t n_nodes;
    OsThread *supervisor; /* opens and closes groups, after local_groups_open */

    Mutex mutex; /* RANK_SERVER: the rest. Only the supervisor changes which groups there are */
    Cond changed;
    LocalGroup groups[GROUPS_MAX]; /* the first is home */
    bool must_look, stops;
};

static Engine *home_of(const LocalGroups *all)
{
    return all->groups[0].engine;
}

static LocalGroup *find_group(LocalGroups *all, GroupId id)
{
    for (LocalGroup *g = all->groups; g < all->groups + GROUPS_MAX; g++) {
        if (g->links.here == id) {
            return g;
        }
    }
    return NULL;
}

/* ---- channels ---- */

static void serve(void *server)
{
    Server *s = server;
    Engine *e = s->group->engine;
    Error err;
    Ctx cx;
    err_clear(&err);
    ctx_init(&cx, &err, &e->budget, NULL);
    cx.intr = &s->group->intr;
    if (participant_serve(&cx, e, s->channel) != ST_OK) {
        log_error(e->log, LOG_DEBUG, &err, "serving another group");
    }
    s->channel->ops->close(s->channel);
    atomic_store(&s->is_done, true);
}

static void free_server(LocalGroups *all, Server *s)
{
    os_thread_join(s->thread);
    mem_free(&all->budget, s, sizeof *s);
}

static void reap_locked(LocalGroup *g)
{
    for (Server **at = &g->servers; *at != NULL;) {
        Server *s = *at;
        if (atomic_load(&s->is_done)) {
            *at = s->next;
            free_server(g->all, s);
        } else {
            at = &s->next;
        }
    }
}

static Status connect_locked(LocalGroup *g, Error *err, Channel **out_channel)
{
    LocalGroups *all = g->all;
    Channel *near = NULL;
    reap_locked(g);
    Server *s = mem_alloc0(&all->budget, sizeof *s);
    if (s == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    s->group = g;
    Status st = memory_channel_new(&all->budget, err, &near, &s->channel);
    st = st == ST_OK ? os_thread_start("participant", serve, s, err, &s->thread) : st;
    if (st != ST_OK) {
        if (near != NULL) {
            near->ops->close(near);
            s->channel->ops->close(s->channel);
        }
        mem_free(&all->budget, s, sizeof *s);
        return st;
    }
    s->next = g->servers;
    g->servers = s;
    *out_channel = near;
    return ST_OK;
}

static Status dial_locked(LocalGroups *all, Ctx *cx, GroupId group, int64_t until_us, Channel **out_channel)
{
    for (;;) {
        LocalGroup *g = find_group(all, group);
        if (g != NULL && g->serves) {
            return connect_locked(g, cx->err, out_channel);
        }
        if (all->stops || (g != NULL && g->is_missing) || os_monotonic_us() >= until_us) {
            return err_set(cx->err, ST_SQLCLIENT_UNABLE_TO_ESTABLISH_SQLCONNECTION, "group %u does not run", group);
        }
        TRY(ctx_interrupted(cx));
        (void)cond_wait_for(&all->changed, &all->mutex, DIAL_POLL_US);
    }
}

static Status dial(void *groups, Ctx *cx, GroupId group, int64_t timeout_us, Channel **out_channel)
{
    LocalGroups *all = groups;
    ASSERT(group != 0);
    ctx_wait_begin(cx, WAIT_GROUP);
    mutex_lock(&all->mutex);
    const Status st =
        dial_locked(all, cx, group, timeout_us < 0 ? INT64_MAX : os_monotonic_us() + timeout_us, out_channel);
    mutex_unlock(&all->mutex);
    ctx_wait_end(cx);
    return st;
}

/* ---- rdb_group ---- */

typedef struct GroupRows {
    Budget *budget;
    CatGroup *v;
    uint32_t n;
} GroupRows;

static Status copy_rows(void *rows, Ctx *cx, CatView *v)
{
    GroupRows *out = rows;
    CatGroup *found = NULL;
    uint32_t n = 0;
    TRY(catalog_groups(cx, v, &found, &n));
    out->v = n > 0 ? mem_alloc(out->budget, n * sizeof *found) : NULL;
    if (n > 0 && out->v == NULL) {
        return ctx_nomem(cx, n * sizeof *found);
    }
    for (; out->n < n; out->n++) {
        out->v[out->n] = found[out->n];
    }
    return ST_OK;
}

/* What it gives is durable. The caller frees it, also after a failure. */
static Status read_rows(LocalGroups *all, Error *err, GroupRows *out_rows)
{
    Engine *home = home_of(all);
    Ctx cx;
    Lsn gate;
    ctx_init(&cx, err, &home->budget, NULL);
    *out_rows = (GroupRows){.budget = &all->budget};
    TRY(engine_transact(&cx, home, copy_rows, out_rows, &gate));
    return wal_wait(&cx, engine_store(home), gate);
}

static void free_rows(GroupRows *rows)
{
    mem_free(rows->budget, rows->v, rows->n * sizeof *rows->v);
}

static void nodes(void *groups, ShardNodes *out_nodes)
{
    LocalGroups *all = groups;
    GroupRows rows;
    Error err;
    uint64_t busy = 1u << 1;
    err_clear(&err);
    *out_nodes = (ShardNodes){.n = read_rows(all, &err, &rows) == ST_OK ? all->n_nodes : 0};
    for (const CatGroup *g = rows.v; rows.n > 0 && g < rows.v + rows.n; g++) {
        if (g->state != GROUP_RETIRED && (g->founder > all->n_nodes || g->founder == 1)) { /* home has node 1 */
            out_nodes->to_retire = g->id;
        } else if (g->state != GROUP_RETIRED) {
            busy |= UINT64_C(1) << g->founder;
        }
    }
    for (uint32_t node = out_nodes->n; node > 0; node--) {
        out_nodes->idle_node = (busy >> node & 1) == 0 ? node : out_nodes->idle_node;
    }
    free_rows(&rows);
}

static bool is_replicated(void *groups, GroupId group)
{
    LocalGroups *all = groups;
    mutex_lock(&all->mutex);
    const LocalGroup *g = find_group(all, group);
    const bool serves = g != NULL && g->serves;
    mutex_unlock(&all->mutex);
    return serves;
}

static void groups_changed(void *groups)
{
    LocalGroups *all = groups;
    mutex_lock(&all->mutex);
    all->must_look = true;
    cond_broadcast(&all->changed);
    mutex_unlock(&all->mutex);
}

static ShardLinks links_of(LocalGroups *all, GroupId here)
{
    return (ShardLinks){.arg = all,
                        .here = here,
                        .dial = dial,
                        .nodes = nodes,
                        .is_replicated = is_replicated,
                        .groups_changed = groups_changed};
}

/* ---- opening and closing one group ---- */

static void name_directory(GroupId id, char out_name[NAME_BYTES])
{
    (void)snprintf(out_name, NAME_BYTES, "%s/%u", GROUPS_DIRECTORY, id);
}

/* A group from a backup may be encrypted, under the master keys of home's settings. */
static bool lend_master_keys(LocalGroups *all, Arena *arena, EngineOptions *io)
{
    static const SettingId ids[] = {SETTING_encryption_key_file, SETTING_encryption_key_command};
    Engine *home = home_of(all);
    const char **settings = ARENA_ARRAY(arena, const char *, 2 * (io->n_settings + ARRAY_LEN(ids)));
    size_t n = 2 * (size_t)io->n_settings;
    bool is_option = false, has_all = settings != NULL;
    for (size_t i = 0; i < ARRAY_LEN(ids); i++) {
        is_option |= server_setting_source(home->settings, ids[i]) == SETTING_FROM_COMMAND_LINE;
    }
    for (size_t i = 0; has_all && i < n; i++) {
        settings[i] = io->settings[i];
    }
    for (size_t i = 0; has_all && !is_option && i < ARRAY_LEN(ids); i++, n += 2) {
        const Str value = server_setting(home->settings, ids[i]).s;
        settings[n] = setting_defs[ids[i]].name;
        settings[n + 1] = arena_strndup(arena, value.len > 0 ? value.p : "", value.len);
        has_all = settings[n + 1] != NULL;
    }
    io->settings = settings;
    io->n_settings = (uint32_t)(n / 2);
    io->key_home = vfs_root(home->vfs);
    return has_all;
}

static Status has_file(const LocalGroup *g, const char *file, Error *err, bool *out_has)
{
    char path[2 * NAME_BYTES];
    (void)snprintf(path, sizeof path, "%s/%u/%s", GROUPS_DIRECTORY, g->links.here, file);
    return vfs_exists(home_of(g->all)->vfs, path, err, out_has);
}

static Status open_with_keys(LocalGroup *g, EngineOptions *o, Error *err)
{
    LocalGroups *all = g->all;
    bool has_keyring = false;
    TRY(has_file(g, KEYRING_FILE, err, &has_keyring));
    TRY(!has_keyring || lend_master_keys(all, &all->arena, o) ? ST_OK : err_set(err, ST_OUT_OF_MEMORY, NULL));
    return engine_open_with(o, all->modules, err, &g->engine);
}

/* o->restore is home's. A group that is forming at the target has no rows yet, and is made anew. */
static Status open_in_restore(LocalGroup *g, EngineOptions *o, Error *err)
{
    const Restore *home = o->restore;
    Restore own = {0};
    Ctx cx;
    bool is_backup = false;
    TRY(has_file(g, BACKUP_LABEL_FILE, err, &is_backup));
    if (!is_backup) {
        o->restore = NULL;
        return o->must_exist ? restore_refuse_new_group(err, g->links.here) : open_with_keys(g, o, err);
    }
    ctx_init(&cx, err, &g->all->budget, NULL);
    o->restore = &own;
    Status st = restore_prepare_group(&cx, home, g->links.here, o->dir, &own);
    st = st == ST_OK ? open_with_keys(g, o, err) : st;
    o->restore = NULL;
    vfs_free(own.archive);
    return backup_name_group(st, g->links.here, err);
}

static Status open_engine(LocalGroup *g, bool must_exist, Error *err)
{
    LocalGroups *all = g->all;
    Vfs *vfs = home_of(all)->vfs;
    char name[NAME_BYTES];
    StrBuf path;
    name_directory(g->links.here, name);
    TRY(vfs_mkdir(vfs, GROUPS_DIRECTORY, err));
    TRY(vfs_sync_dir(vfs, "", err));
    strbuf_init(&path, &all->budget);
    strbuf_printf(&path, "%s/%s", vfs_root(vfs), name);
    EngineOptions o = all->options;
    o.dir = path.p;
    o.must_exist = must_exist;
    o.links = &g->links;
    const Status st = path.failed         ? err_set(err, ST_OUT_OF_MEMORY, NULL)
                      : o.restore != NULL ? open_in_restore(g, &o, err)
                                          : open_with_keys(g, &o, err);
    strbuf_done(&path);
    return st == ST_OK ? vfs_sync_dir(vfs, GROUPS_DIRECTORY, err) : st;
}

/* A member whose directory cannot be opened stays down, and the others go on. A restore needs them all. */
static Status open_group(LocalGroups *all, GroupId id, bool must_exist, Error *err)
{
    mutex_lock(&all->mutex);
    LocalGroup *g = find_group(all, id);
    if (g == NULL && (g = find_group(all, 0)) != NULL) {
        *g = (LocalGroup){.all = all, .links = links_of(all, id)};
    }
    mutex_unlock(&all->mutex);
    if (g == NULL) {
        return err_set(err, ST_CONFIGURATION_LIMIT, "there are more than %d groups", GROUPS_MAX);
    }
    const Status st = g->engine == NULL && !g->is_missing ? open_engine(g, must_exist, err) : ST_OK;
    const bool may_stay_down = must_exist && all->options.restore == NULL;
    if (st != ST_OK && may_stay_down) {
        log_error(all->options.log, LOG_WARNING, err, "opening a group of debug_groups");
        err_clear(err);
    }
    mutex_lock(&all->mutex);
    g->serves = g->engine != NULL && !all->stops;
    g->is_missing = g->engine == NULL && must_exist;
    cond_broadcast(&all->changed);
    mutex_unlock(&all->mutex);
    return may_stay_down ? ST_OK : st;
}

static void interrupt_servers(LocalGroup *g)
{
    mutex_lock(&g->all->mutex);
    g->serves = false;
    atomic_store(&g->intr, INTR_TERMINATE);
    mutex_unlock(&g->all->mutex);
}

/* Nobody adds a server any more. */
static void join_servers(LocalGroup *g)
{
    while (g->servers != NULL) {
        Server *s = g->servers;
        g->servers = s->next;
        free_server(g->all, s);
    }
}

static Status delete_group(LocalGroups *all, GroupId id, Error *err)
{
    char name[NAME_BYTES];
    LocalGroup *g = find_group(all, id);
    if (g != NULL) {
        interrupt_servers(g);
        join_servers(g);
        engine_close(g->engine, false);
        mutex_lock(&all->mutex);
        *g = (LocalGroup){0};
        mutex_unlock(&all->mutex);
    }
    name_directory(id, name);
    return vfs_remove_tree(home_of(all)->vfs, name, err);
}

static Status follow_rows(LocalGroups *all, Error *err)
{
    GroupRows rows;
    Status st = read_rows(all, err, &rows);
    for (uint32_t i = 0; st == ST_OK && i < rows.n; i++) {
        const CatGroup *g = &rows.v[i];
        st = g->state == GROUP_RETIRED ? delete_group(all, g->id, err)
                                       : open_group(all, g->id, g->state != GROUP_FORMING, err);
    }
    free_rows(&rows);
    return st;
}

static void keep_groups(void *groups)
{
    LocalGroups *all = groups;
    mutex_lock(&all->mutex);
    while (!all->stops) {
        if (!all->must_look) {
            cond_wait(&all->changed, &all->mutex);
            continue;
        }
        Error err;
        err_clear(&err);
        all->must_look = false;
        mutex_unlock(&all->mutex);
        const Status st = follow_rows(all, &err);
        if (st != ST_OK) {
            log_error(all->options.log, LOG_WARNING, &err, "opening and deleting the groups of debug_groups");
        }
        mutex_lock(&all->mutex);
        if (st != ST_OK && !all->stops) {
            (void)cond_wait_for(&all->changed, &all->mutex, RETRY_US);
            all->must_look = true;
        }
    }
    mutex_unlock(&all->mutex);
}

/* ---- a fresh directory ---- */

static Status put_members(void *groups, Ctx *cx, CatView *v)
{
    const LocalGroups *all = groups;
    for (GroupId id = GROUP_HOME + 1; id <= all->n_nodes; id++) {
        TRY(catalog_put_group(cx, v, &(CatGroup){.id = id, .state = GROUP_ACTIVE, .founder = id}));
    }
    return ST_OK;
}

/* Fresh engines have the same catalog. Home's initialisation ends after this, so a crash repeats it. */
static Status found_members(Ctx *cx, LocalGroups *all)
{
    for (GroupId id = GROUP_HOME + 1; id <= all->n_nodes; id++) {
        TRY(open_group(all, id, false, cx->err));
    }
    for (uint32_t i = all->n_nodes; i-- > 0;) {
        Engine *e = all->groups[i].engine;
        Lsn gate;
        Ctx own;
        ctx_init(&own, cx->err, &e->budget, NULL);
        TRY(engine_transact(&own, e, put_members, all, &gate));
        TRY(wal_wait(&own, engine_store(e), gate));
    }
    return ST_OK;
}

/* ---- the engine's hooks ---- */

static const char *keep_text(Arena *arena, const char *text, bool *io_is_kept)
{
    const char *copy = text != NULL ? arena_strdup(arena, text) : NULL;
    *io_is_kept &= text == NULL || copy != NULL;
    return copy;
}

static Status keep_options(LocalGroups *all, const EngineOptions *o, Error *err)
{
    const char **settings = ARENA_ARRAY(&all->arena, const char *, 2 * (size_t)o->n_settings);
    bool is_kept = settings != NULL;
    for (size_t i = 0; is_kept && i < 2 * (size_t)o->n_settings; i++) {
        settings[i] = keep_text(&all->arena, o->settings[i], &is_kept);
    }
    all->options =
        (EngineOptions){.log = o->log, .settings = settings, .n_settings = o->n_settings, .serves = o->serves};
    all->options.failed = o->failed;
    all->options.admin = keep_text(&all->arena, o->admin, &is_kept);
    all->options.locale = keep_text(&all->arena, o->locale, &is_kept);
    all->options.password = keep_text(&all->arena, o->password, &is_kept);
    all->options.leaves_archive = o->leaves_archive;
    all->options.restore = o->restore;
    return is_kept ? ST_OK : err_set(err, ST_OUT_OF_MEMORY, NULL);
}

static Status local_groups_new(Engine *e, const EngineOptions *o, Error *err)
{
    const int64_t n_nodes = o->restore != NULL ? 1 : server_setting(e->settings, SETTING_debug_groups).i;
    bool has_groups = false;
    if (o->dir == NULL || o->no_threads || o->entry_log != NULL) {
        return ST_OK;
    }
    TRY(o->serves || o->restore != NULL ? vfs_exists(e->vfs, GROUPS_DIRECTORY, err, &has_groups) : ST_OK);
    if (n_nodes == 1 && !has_groups) {
        return ST_OK;
    }
    LocalGroups *all = calloc(1, sizeof *all); /* it holds the budget itself */
    if (all == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    budget_init(&all->budget, "groups", o->budget, 0, 0);
    arena_init(&all->arena, &all->budget, ARENA_BYTES);
    mutex_init(&all->mutex, RANK_SERVER);
    cond_init(&all->changed);
    all->modules = e->modules;
    all->n_nodes = (uint32_t)n_nodes;
    all->groups[0] = (LocalGroup){.all = all, .links = links_of(all, GROUP_HOME), .engine = e};
    e->local_groups = all;
    e->links = &all->groups[0].links;
    return keep_options(all, o, err);
}

Status links_prepare(Engine *e, const EngineOptions *o, Error *err)
{
    e->links = o->links;
    TRY(e->links == NULL ? local_groups_new(e, o, err) : ST_OK);
    return e->links != NULL ? participants_new(e, err) : ST_OK;
}

Status local_groups_found(Ctx *cx, Engine *e)
{
    return e->local_groups != NULL && e->local_groups->n_nodes > 1 ? found_members(cx, e->local_groups) : ST_OK;
}

Status local_groups_open(Ctx *cx, Engine *e)
{
    LocalGroups *all = e->local_groups;
    if (all == NULL) {
        return ST_OK;
    }
    TRY(open_group(all, GROUP_HOME, true, cx->err));
    TRY(follow_rows(all, cx->err));
    return os_thread_start("groups", keep_groups, all, cx->err, &all->supervisor);
}

bool local_groups_are_restored(const Engine *e)
{
    return e->local_groups != NULL && e->local_groups->options.restore != NULL;
}

Engine *local_groups_engine(Engine *e, GroupId group)
{
    LocalGroups *all = e->local_groups;
    ASSERT(all != NULL && group != 0);
    mutex_lock(&all->mutex);
    const LocalGroup *g = find_group(all, group);
    Engine *engine = g != NULL && g->serves ? g->engine : NULL;
    mutex_unlock(&all->mutex);
    return engine;
}

uint64_t local_groups_log_bytes(Engine *e)
{
    LocalGroups *all = e->local_groups;
    uint64_t bytes = 0;
    ASSERT(all != NULL);
    mutex_lock(&all->mutex);
    for (const LocalGroup *g = all->groups; g < all->groups + GROUPS_MAX; g++) {
        bytes += g->serves ? wal_end(engine_store(g->engine)).v : 0;
    }
    mutex_unlock(&all->mutex);
    return bytes;
}

void local_groups_close(Engine *e, bool checkpoint)
{
    LocalGroups *all = e->local_groups;
    if (all == NULL) {
        return;
    }
    mutex_lock(&all->mutex);
    all->stops = true;
    cond_broadcast(&all->changed);
    mutex_unlock(&all->mutex);
    if (all->supervisor != NULL) {
        os_thread_join(all->supervisor);
    }
    for (LocalGroup *g = all->groups; g < all->groups + GROUPS_MAX; g++) {
        if (g->engine != NULL) {
            interrupt_servers(g);
        }
    }
    for (LocalGroup *g = all->groups; g < all->groups + GROUPS_MAX; g++) {
        join_servers(g);
    }
    for (LocalGroup *g = all->groups + 1; g < all->groups + GROUPS_MAX; g++) {
        engine_close(g->engine, checkpoint && g->engine != NULL && engine_state(g->engine, NULL) == ST_OK);
    }
}

void links_done(Engine *e)
{
    LocalGroups *all = e->local_groups;
    participants_free(e);
    if (all != NULL) {
        cond_done(&all->changed);
        mutex_done(&all->mutex);
        arena_done(&all->arena);
        budget_done(&all->budget);
        free(all);
        e->local_groups = NULL;
        e->links = NULL;
    }
}
