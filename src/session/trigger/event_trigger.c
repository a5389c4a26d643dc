/*
 * session/trigger/event_trigger.c: fires event triggers, and collects what they are told (see event_trigger.h).
 */
#include "session/trigger/event_trigger.h"

#include <stdio.h>

#include "base/map.h"
#include "catalog/objects/routine.h"
#include "session/core.h"
#include "session/routine.h"
#include "sysinfo/identify.h"

enum { RUN_ARENA_BYTES = 4096 };

/* An object of which the statement has written a row. */
typedef struct Written {
    CatAddress object;
    bool created;
} Written;

struct EventRun {
    CatObserver observer; /* first: CatView.observer points to the run */
    Session *session;
    CatObserver *outer;
    const AstNode *tree;
    char tag[TAG_BYTES];
    Arena arena;
    VEC(Written) written; /* in order; an object may come again */
    VEC(DdlObject) commands, dropped;
    bool watches_rewrites; /* a trigger on table_rewrite is due for the tag */
    U64Map rewrites;       /* those that have fired, each as its table's OID above the reason */
    TableRewrite rewrite;  /* the one that is firing */
};

/* ---- what the statement writes ---- */

/*
 * Returns the object that a catalog row describes or is a part of. Its oid is 0 if event triggers report no such
 * object.
 */
static CatAddress object_of(CatTableNo table, const HeapValue *row)
{
    const Oid relation = cat_table_defs[CAT_pg_class].oid, type = cat_table_defs[CAT_pg_type].oid;
    switch (table) {
    case CAT_pg_attribute: return (CatAddress){relation, cat_get_oid(&row[pg_attribute_attrelid]), 0};
    case CAT_pg_attrdef: return (CatAddress){relation, cat_get_oid(&row[pg_attrdef_adrelid]), 0};
    case CAT_pg_index: return (CatAddress){relation, cat_get_oid(&row[pg_index_indrelid]), 0};
    case CAT_pg_sequence: return (CatAddress){relation, cat_get_oid(&row[pg_sequence_seqrelid]), 0};
    case CAT_pg_foreign_table: return (CatAddress){relation, cat_get_oid(&row[pg_foreign_table_ftrelid]), 0};
    case CAT_pg_rewrite: return (CatAddress){relation, cat_get_oid(&row[pg_rewrite_ev_class]), 0};
    case CAT_pg_enum: return (CatAddress){type, cat_get_oid(&row[pg_enum_enumtypid]), 0};
    case CAT_pg_constraint:
        return cat_get_oid(&row[pg_constraint_contypid]) != 0
                   ? (CatAddress){type, cat_get_oid(&row[pg_constraint_contypid]), 0}
                   : (CatAddress){relation, cat_get_oid(&row[pg_constraint_conrelid]), 0};
    case CAT_pg_description:
        return (CatAddress){cat_get_oid(&row[pg_description_classoid]), cat_get_oid(&row[pg_description_objoid]),
                            (int32_t)row[pg_description_objsubid].u32};
    case CAT_pg_depend: /* ALTER ... DEPENDS ON EXTENSION writes no other row. */
        return row[pg_depend_deptype].u8 == 'x'
                   ? (CatAddress){cat_get_oid(&row[pg_depend_classid]), cat_get_oid(&row[pg_depend_objid]), 0}
                   : (CatAddress){0};
    case CAT_pg_ts_config_map:
        return (CatAddress){cat_table_defs[CAT_pg_ts_config].oid, cat_get_oid(&row[pg_ts_config_map_mapcfg]), 0};
    case CAT_pg_class:
    case CAT_pg_type:
    case CAT_pg_proc:
    case CAT_pg_operator:
    case CAT_pg_opclass:
    case CAT_pg_opfamily:
    case CAT_pg_cast:
    case CAT_pg_language:
    case CAT_pg_namespace:
    case CAT_pg_extension:
    case CAT_pg_collation:
    case CAT_pg_conversion:
    case CAT_pg_statistic_ext:
    case CAT_pg_ts_dict:
    case CAT_pg_ts_template:
    case CAT_pg_ts_config:
    case CAT_pg_publication:
    case CAT_pg_publication_rel:
    case CAT_pg_publication_namespace:
    case CAT_pg_subscription:
    case CAT_pg_foreign_data_wrapper:
    case CAT_pg_foreign_server:
    case CAT_pg_user_mapping:
    case CAT_pg_trigger:
    case CAT_pg_policy: return (CatAddress){cat_table_defs[table].oid, cat_get_oid(&row[0]), 0};
    default: return (CatAddress){0};
    }
}

static Status note_written(CatObserver *observer, Ctx *cx, CatTableNo table, const HeapValue *row, bool inserted)
{
    EventRun *run = (EventRun *)observer;
    Written w = {object_of(table, row), inserted && table == CAT_pg_class};
    if (table == CAT_pg_attribute && run->tree->tag == AST_RENAME_STMT &&
        ((const AstRenameStmt *)run->tree)->kind == AST_OBJECT_COLUMN) {
        w.object.sub = (int16_t)row[pg_attribute_attnum].u16;
    }
    return w.object.oid == 0 || VEC_PUSH(&run->written, w) ? ST_OK : ctx_nomem(cx, sizeof w);
}

static Status identify(EventRun *run, CatAddress object, ObjectIdentity *out)
{
    Session *s = run->session;
    Arena *outer = s->cx.arena;
    s->cx.arena = &run->arena;
    const Status st = sysinfo_identify(&s->cx, &s->view, object, out);
    s->cx.arena = outer;
    return st;
}

Status event_triggers_note_dropped(Session *s, CatAddress object, bool original, bool normal)
{
    EventRun *run = (EventRun *)s->view.observer;
    DdlObject o = {.original = original, .normal = normal};
    if (run == NULL) {
        return ST_OK;
    }
    TRY(identify(run, object, &o.is));
    return o.is.identity == NULL || VEC_PUSH(&run->dropped, o) ? ST_OK : ctx_nomem(&s->cx, sizeof o);
}

/* ---- the commands that it has run ---- */

static Status add_command(EventRun *run, const DdlObject *o)
{
    return VEC_PUSH(&run->commands, *o) ? ST_OK : ctx_nomem(&run->session->cx, sizeof *o);
}

Status event_triggers_note_command(Session *s, CatAddress object)
{
    EventRun *run = (EventRun *)s->view.observer;
    if (run == NULL) {
        return ST_OK;
    }
    DdlObject o = {.tag = run->tag};
    TRY(identify(run, object, &o.is));
    return o.is.identity != NULL ? add_command(run, &o) : ST_OK;
}

static bool starts_with(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0;
}

/* Returns the OID of the catalog whose objects the command tag names, or 0 if any object will do. */
static Oid class_of_tag(const char *tag)
{
    static const struct {
        const char *start; /* of the words behind the verb */
        CatTableNo table;
    } classes[] = {{"TABLE", CAT_pg_class},        {"INTO", CAT_pg_class},
                   {"VIEW", CAT_pg_class},         {"MATERIALIZED", CAT_pg_class},
                   {"INDEX", CAT_pg_class},        {"SEQUENCE", CAT_pg_class},
                   {"TYPE", CAT_pg_type},          {"DOMAIN", CAT_pg_type},
                   {"FUNCTION", CAT_pg_proc},      {"PROCEDURE", CAT_pg_proc},
                   {"AGGREGATE", CAT_pg_proc},     {"TRIGGER", CAT_pg_trigger},
                   {"POLICY", CAT_pg_policy},      {"EXTENSION", CAT_pg_extension},
                   {"SCHEMA", CAT_pg_namespace},   {"OPERATOR CLASS", CAT_pg_opclass},
                   {"FOREIGN TABLE", CAT_pg_class}};
    const char *words = strchr(tag, ' ');
    for (size_t i = 0; words != NULL && i < ARRAY_LEN(classes); i++) {
        if (starts_with(words + 1, classes[i].start)) {
            return cat_table_defs[classes[i].table].oid;
        }
    }
    return 0;
}

/*
 * Finds the relation that ALTER TABLE, ALTER SEQUENCE or REFRESH names, since they may write no catalog row of it. Its
 * oid is 0 for other statements.
 */
static Status named_relation(EventRun *run, CatAddress *out)
{
    Session *s = run->session;
    const AstNode *tree = run->tree;
    const AstRangeVar *rv = tree->tag == AST_ALTER_TABLE_STMT       ? ((const AstAlterTableStmt *)tree)->relation
                            : tree->tag == AST_ALTER_SEQ_STMT       ? ((const AstAlterSeqStmt *)tree)->sequence
                            : tree->tag == AST_REFRESH_MATVIEW_STMT ? ((const AstRefreshMatViewStmt *)tree)->relation
                                                                    : NULL;
    Oid schema = 0;
    *out = (CatAddress){.class_id = cat_table_defs[CAT_pg_class].oid};
    if (rv == NULL) {
        return ST_OK;
    }
    const Status st = rv->schema.p != NULL ? catalog_schema(&s->cx, &s->view, rv->schema, &schema) : ST_OK;
    if (st == ST_INVALID_SCHEMA_NAME) { /* IF EXISTS */
        err_clear(&s->error);
        return ST_OK;
    }
    return st == ST_OK ? catalog_relation_oid(&s->cx, &s->view, schema, rv->name, &out->oid) : st;
}

/*
 * Sets *out to whether the object is the array type of another type. Such a type is written before, or with, the one
 * that a statement means.
 */
static Status is_by_product(EventRun *run, CatAddress object, bool *out)
{
    Session *s = run->session;
    CatObject type, element = {0};
    *out = false;
    if (object.class_id != cat_table_defs[CAT_pg_type].oid) {
        return ST_OK;
    }
    TRY(catalog_object(&s->cx, &s->view, CAT_TYPE, object.oid, &type));
    TRY(type.oid != 0 && type.element != 0 ? catalog_object(&s->cx, &s->view, CAT_TYPE, type.element, &element)
                                           : ST_OK);
    *out = element.oid != 0 && element.array == object.oid;
    return ST_OK;
}

/*
 * Reports the statement's own object as its command: the relation that it names, or the first object of the tag's class
 * that it has written.
 */
static Status add_own_object(EventRun *run)
{
    const Oid class_id = class_of_tag(run->tag);
    DdlObject o = {.tag = run->tag};
    CatAddress named;
    TRY(named_relation(run, &named));
    TRY(named.oid != 0 ? identify(run, named, &o.is) : ST_OK);
    for (size_t i = 0; i < run->written.n && o.is.identity == NULL; i++) {
        const CatAddress object = run->written.v[i].object;
        bool passed = class_id != 0 && object.class_id != class_id;
        TRY(passed ? ST_OK : is_by_product(run, object, &passed));
        TRY(passed ? ST_OK : identify(run, object, &o.is));
    }
    return o.is.identity != NULL ? add_command(run, &o) : ST_OK;
}

static const char *tag_of_new_relation(const EventRun *run, const char *type)
{
    return strcmp(type, "index") == 0                 ? "CREATE INDEX"
           : strcmp(type, "sequence") == 0            ? "CREATE SEQUENCE"
           : run->tree->tag != AST_CREATE_SCHEMA_STMT ? run->tag
           : strcmp(type, "view") == 0                ? "CREATE VIEW"
                                                      : "CREATE TABLE";
}

/*
 * Reports each relation that CREATE TABLE, CREATE SCHEMA or the like has created as a command, including implied
 * sequences and indexes.
 */
static Status add_new_relations(EventRun *run)
{
    for (size_t i = 0; i < run->written.n; i++) {
        DdlObject o = {.tag = run->tag};
        TRY(run->written.v[i].created ? identify(run, run->written.v[i].object, &o.is) : ST_OK);
        if (o.is.identity != NULL) {
            o.tag = tag_of_new_relation(run, o.is.type);
            TRY(add_command(run, &o));
        }
    }
    return ST_OK;
}

/* Reports each table or schema that ALTER PUBLICATION has added as a command. */
static Status add_published(EventRun *run)
{
    for (size_t i = 0; i < run->written.n; i++) {
        const CatAddress object = run->written.v[i].object;
        DdlObject o = {.tag = run->tag};
        if (object.class_id == cat_table_defs[CAT_pg_publication_rel].oid ||
            object.class_id == cat_table_defs[CAT_pg_publication_namespace].oid) {
            TRY(identify(run, object, &o.is));
        }
        if (o.is.identity != NULL) {
            TRY(add_command(run, &o));
        }
    }
    return ST_OK;
}

static Status add_grant(EventRun *run)
{
    const AstObjectKind kind = ((const AstGrantStmt *)run->tree)->object_kind;
    char *type = arena_strdup(&run->arena, ast_object_name(kind));
    if (type == NULL) {
        return ctx_nomem(&run->session->cx, TAG_BYTES);
    }
    for (char *c = type; *c != '\0'; c++) {
        if (*c >= 'a' && *c <= 'z') {
            *c = (char)(*c - 'a' + 'A');
        }
    }
    return add_command(run, &(DdlObject){.is.type = type, .tag = run->tag});
}

static Status collect_commands(EventRun *run)
{
    if (starts_with(run->tag, "DROP ")) {
        return ST_OK;
    }
    if (run->tree->tag == AST_GRANT_STMT) {
        return add_grant(run);
    }
    if (run->tree->tag == AST_ALTER_PUBLICATION_STMT &&
        ((const AstAlterPublicationStmt *)run->tree)->objects.count > 0) {
        return add_published(run);
    }
    if (run->tree->tag == AST_CREATE_SCHEMA_STMT) {
        TRY(add_own_object(run));
        return add_new_relations(run);
    }
    if (!starts_with(run->tag, "ALTER ") && class_of_tag(run->tag) == cat_table_defs[CAT_pg_class].oid) {
        TRY(add_new_relations(run));
    }
    return run->commands.n == 0 ? add_own_object(run) : ST_OK;
}

/* ---- firing ---- */

static Status is_due(const EventRun *run, const HeapValue *row, const char *event, bool *out_due)
{
    Session *s = run->session;
    const char **tags = NULL;
    uint32_t n = 0;
    *out_due = false;
    if (!str_eq(cat_get_str(&row[pg_event_trigger_evtevent]), str_from(event)) ||
        !trigger_fires((char)row[pg_event_trigger_evtenabled].u8, session_is_replica(s))) {
        return ST_OK;
    }
    TRY(catalog_text_array(&s->cx, &row[pg_event_trigger_evttags], &tags, &n));
    /* Triggers that were written for an earlier version do not expect REINDEX. */
    *out_due = n == 0 && (s->facts.postgres_version >= 17 || strcmp(run->tag, "REINDEX") != 0);
    for (uint32_t i = 0; i < n; i++) {
        *out_due |= strcmp(tags[i], run->tag) == 0;
    }
    return ST_OK;
}

/* Calls the event triggers that are due for `event`, in the order of their names. */
static Status call_all(const EventRun *run, const char *event)
{
    Session *s = run->session;
    CatRowSet set;
    TRY(session_prepare(s));
    TRY(cat_find(&s->cx, &s->view, pg_event_trigger_evtname_index, NULL, 0, &set));
    for (uint32_t i = 0; i < set.n; i++) {
        const HeapValue *row = set.rows[i].values;
        TriggerCall call = {.trigger = cat_get_oid(&row[0]), .event = event, .tag = run->tag, .arena = s->cx.arena};
        bool due = false;
        TRY(is_due(run, row, event, &due));
        TRY(due ? routine_call_trigger(s, cat_get_oid(&row[pg_event_trigger_evtfoid]), NULL, &call) : ST_OK);
    }
    return ST_OK;
}

/*
 * Fires the triggers of one event, with the collected commands and dropped objects visible to them. The triggers'
 * statements do not count as the client's: CREATE INDEX CONCURRENTLY must be alone in its transaction.
 */
static Status fire(const EventRun *run, const char *event)
{
    Session *s = run->session;
    const DdlEvent *outer = s->sys.ddl_event;
    const DdlEvent told = {.is_drop = strcmp(event, EVENT_SQL_DROP) == 0,
                           .rewrite = run->rewrite,
                           .commands = run->commands.v,
                           .dropped = run->dropped.v,
                           .n_commands = run->commands.n,
                           .n_dropped = run->dropped.n};
    const uint32_t statements = s->own->block.statements;
    const bool pipelined = s->own->block.pipelined;
    s->sys.ddl_event = &told;
    const Status st = call_all(run, event);
    s->sys.ddl_event = outer;
    s->own->block.statements = statements;
    s->own->block.pipelined = pipelined;
    return st;
}

bool event_triggers_watch_rewrites(const Session *s)
{
    const EventRun *run = (const EventRun *)s->view.observer;
    return run != NULL && run->watches_rewrites;
}

Status event_triggers_before_rewrite(Session *s, const CatRelation *table, RewriteReason reason)
{
    EventRun *run = (EventRun *)s->view.observer;
    const uint64_t key = (uint64_t)table->oid << 32 | reason;
    uint64_t unused = 0;
    if (!event_triggers_watch_rewrites(s) || table->kind != 'r' || table->partitioning != NULL ||
        u64map_get(&run->rewrites, key, &unused)) {
        return ST_OK;
    }
    if (!u64map_put(&run->rewrites, key, 0)) {
        return ctx_nomem(&s->cx, sizeof key);
    }
    s->view.observer = NULL; /* What the triggers write is not the statement's work. */
    run->rewrite = (TableRewrite){table->oid, (int32_t)reason};
    const Status st = fire(run, EVENT_TABLE_REWRITE);
    run->rewrite = (TableRewrite){0};
    s->view.observer = &run->observer;
    return st;
}

/* Roles and databases belong to no one database. */
static bool is_about_shared_object(const AstNode *tree)
{
    const AstObjectKind kind = tree->tag == AST_GRANT_STMT     ? ((const AstGrantStmt *)tree)->object_kind
                               : tree->tag == AST_COMMENT_STMT ? ((const AstCommentStmt *)tree)->kind
                                                               : AST_OBJECT_TABLE;
    return kind == AST_OBJECT_DATABASE || kind == AST_OBJECT_ROLE || kind == AST_OBJECT_TABLESPACE ||
           kind == AST_OBJECT_EVENT_TRIGGER;
}

Status event_triggers_begin(Session *s, const AstNode *tree, const char *tag, EventRun **out_run)
{
    CatRowSet set;
    *out_run = NULL;
    if (event_tag_kind(tag) != EVENT_TAG_FIRES || is_about_shared_object(tree) ||
        !setting_on(s->settings, SETTING_event_triggers)) {
        return ST_OK;
    }
    TRY(cat_find(&s->cx, &s->view, pg_event_trigger_oid_index, NULL, 0, &set));
    if (set.n == 0) {
        return ST_OK;
    }
    EventRun *run = mem_alloc(&s->budget, sizeof *run);
    if (run == NULL) {
        return ctx_nomem(&s->cx, sizeof *run);
    }
    *run = (EventRun){.observer = {note_written}, .session = s, .outer = s->view.observer, .tree = tree};
    run->written.budget = run->commands.budget = run->dropped.budget = &s->budget;
    (void)snprintf(run->tag, sizeof run->tag, "%s", tag);
    arena_init(&run->arena, &s->budget, RUN_ARENA_BYTES);
    u64map_init(&run->rewrites, &s->budget);
    *out_run = run;
    for (uint32_t i = 0; i < set.n && !run->watches_rewrites && event_tag_rewrites(tag); i++) {
        TRY(is_due(run, set.rows[i].values, EVENT_TABLE_REWRITE, &run->watches_rewrites));
    }
    TRY(fire(run, EVENT_COMMAND_START));
    s->view.observer = &run->observer;
    return ST_OK;
}

/*
 * Fires sql_drop and ddl_command_end. The objects that were dropped last, which are those that the others depended on,
 * come first.
 */
static Status finish(EventRun *run)
{
    for (size_t i = 0, k = run->dropped.n; i + 1 < k; i++, k--) {
        const DdlObject swapped = run->dropped.v[i];
        run->dropped.v[i] = run->dropped.v[k - 1];
        run->dropped.v[k - 1] = swapped;
    }
    TRY(session_prepare(run->session));
    TRY(collect_commands(run));
    TRY(run->dropped.n > 0 ? fire(run, EVENT_SQL_DROP) : ST_OK);
    return fire(run, EVENT_COMMAND_END);
}

Status event_triggers_end(EventRun *run, Status st)
{
    Session *s = run->session;
    s->view.observer = run->outer;
    if (st == ST_OK) {
        st = finish(run);
    }
    VEC_DONE(&run->written);
    VEC_DONE(&run->commands);
    VEC_DONE(&run->dropped);
    u64map_done(&run->rewrites);
    arena_done(&run->arena);
    mem_free(&s->budget, run, sizeof *run);
    return st;
}

Status event_triggers_login(Session *s)
{
    const EventRun run = {.session = s, .tag = "LOGIN"};
    CatRowSet set;
    bool any = false;
    TRY(cat_find(&s->cx, &s->view, pg_event_trigger_oid_index, NULL, 0, &set));
    for (uint32_t i = 0; i < set.n && !any && setting_on(s->settings, SETTING_event_triggers); i++) {
        TRY(is_due(&run, set.rows[i].values, EVENT_LOGIN, &any));
    }
    if (!any) {
        return ST_OK;
    }
    TRY(block_statement(s, NULL));
    TRY(call_all(&run, EVENT_LOGIN));
    return block_commit(s, NULL);
}
