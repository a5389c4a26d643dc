/*
 * ddl/trigger/event_trigger.c: CREATE and ALTER EVENT TRIGGER.
 *
 * An event trigger runs with the rights of whoever defines anything, so only a superuser may create or own one.
 */
#include "session/trigger/event_trigger.h"

#include "catalog/objects/routine.h"
#include "catalog/shard/oid_tape.h"
#include "catalog/upgrade/features.h"
#include "ddl/trigger/table_part.h"

/* ---- the class ---- */

static Status find(Ddl *d, Str name, CatRow *out_row)
{
    const HeapValue key = cat_str(name);
    return cat_find_one(d->cx, d->v, pg_event_trigger_evtname_index, &key, 1, out_row);
}

static Status lookup(Ddl *d, AstObjectKind kind, const AstNode *name, bool missing_ok, Oid *out_oid)
{
    const Str own = AST_CAST(name, Name, NAME)->names.items[0];
    CatRow row;
    (void)kind;
    TRY(find(d, own, &row));
    *out_oid = row.values != NULL ? cat_get_oid(&row.values[pg_event_trigger_oid]) : 0;
    if (row.values == NULL && missing_ok) {
        session_notice(d->s, "NOTICE", ST_OK, NULL, "event trigger \"%s\" does not exist, skipping", own.p);
    }
    return row.values != NULL || missing_ok
               ? ST_OK
               : ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "event trigger \"%s\" does not exist", own.p);
}

/* Not ddl_must_own: an administrator does not count as the owner. */
static Status must_own(Ddl *d, const HeapValue *row)
{
    const Str name = cat_get_str(&row[pg_event_trigger_evtname]);
    bool owns = false;
    TRY(session_has_role(d->s, cat_get_oid(&row[pg_event_trigger_evtowner]), &owns));
    return owns ? ST_OK
                : ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE, "must be owner of event trigger %.*s", (int)name.len,
                           name.p);
}

static Status check_name(Ddl *d, const HeapValue *row, Str name, Oid schema)
{
    CatRow other;
    (void)row;
    (void)schema;
    TRY(find(d, name, &other));
    return other.values == NULL ? ST_OK
                                : ddl_fail(d, -1, ST_DUPLICATE_OBJECT, "event trigger \"%s\" already exists", name.p);
}

static Status check_owner(Ddl *d, const HeapValue *row, Oid owner)
{
    const Str name = cat_get_str(&row[pg_event_trigger_evtname]);
    CatObject role;
    TRY(catalog_object(d->cx, d->v, CAT_ROLE, owner, &role));
    if (role.superuser) {
        return ST_OK;
    }
    const Status st = ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE,
                               "permission denied to change owner of event trigger \"%.*s\"", (int)name.len, name.p);
    err_hint(d->cx->err, "The owner of an event trigger must be a superuser.");
    return st;
}

const ObjectClass EVENT_TRIGGER_CLASS = {.class_id = CLASS_EVENT_TRIGGER,
                                         .table = CAT_pg_event_trigger,
                                         .by_oid = pg_event_trigger_oid_index,
                                         .kinds = {AST_OBJECT_EVENT_TRIGGER},
                                         .n_kinds = 1,
                                         .name = pg_event_trigger_evtname,
                                         .owner = pg_event_trigger_evtowner,
                                         .lookup = lookup,
                                         .must_own = must_own,
                                         .check_name = check_name,
                                         .check_owner = check_owner};

/* ---- CREATE ---- */

static Status check_event(Ddl *d, Str event, bool has_filters)
{
    if (str_eq(event, STR_LIT(EVENT_LOGIN))) {
        return has_filters ? ddl_unsupported(d, -1, "tag filtering for login event triggers")
                           : ddl_require_newest_format(d, "the event", EVENT_LOGIN);
    }
    if (str_eq(event, STR_LIT(EVENT_TABLE_REWRITE))) {
        return feature_require(d->v->catalog, FEATURE_REWRITE_TRIGGERS, EVENT_TABLE_REWRITE, d->cx->err);
    }
    return str_eq(event, STR_LIT(EVENT_COMMAND_START)) || str_eq(event, STR_LIT(EVENT_COMMAND_END)) ||
                   str_eq(event, STR_LIT(EVENT_SQL_DROP))
               ? ST_OK
               : ddl_fail(d, -1, ST_SYNTAX_ERROR, "unrecognized event name \"%s\"", event.p);
}

static Status read_tag(Ddl *d, Str event, Str written, StrView *out)
{
    char *tag = ddl_text(d, "%s", written.p);
    if (tag == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    for (char *c = tag; *c != '\0'; c++) {
        *c = *c >= 'a' && *c <= 'z' ? (char)(*c - 'a' + 'A') : *c;
    }
    *out = strview_make(tag, (uint32_t)written.len);
    const bool is_silent = str_eq(event, STR_LIT(EVENT_TABLE_REWRITE)) && !event_tag_rewrites(tag);
    switch (is_silent ? EVENT_TAG_SILENT : event_tag_kind(tag)) {
    case EVENT_TAG_FIRES: return ST_OK;
    case EVENT_TAG_SILENT:
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "event triggers are not supported for %s", written.p);
    default:
        return ddl_fail(d, -1, ST_SYNTAX_ERROR, "filter value \"%s\" not recognized for filter variable \"tag\"",
                        written.p);
    }
}

static Status read_tags(Ddl *d, Str event, const AstNames *values, HeapValue *out)
{
    StrView *tags = ARENA_ARRAY(d->cx->arena, StrView, values->count);
    if (tags == NULL) {
        return ctx_nomem(d->cx, values->count * sizeof *tags);
    }
    for (uint32_t i = 0; i < values->count; i++) {
        TRY(read_tag(d, event, values->items[i], &tags[i]));
    }
    return catalog_array_value(d->cx, OID_TEXT, 1, tags, values->count, out);
}

static Status read_filters(Ddl *d, Str event, const AstList *filters, HeapValue *out_tags)
{
    *out_tags = heap_null();
    for (uint32_t i = 0; i < filters->count; i++) {
        const AstDefElem *e = AST_CAST(filters->items[i], DefElem, DEF_ELEM);
        if (!str_eq(e->name, STR_LIT("tag"))) {
            return ddl_fail(d, -1, ST_SYNTAX_ERROR, "unrecognized filter variable \"%s\"", e->name.p);
        }
        if (i > 0) {
            return ddl_fail(d, -1, ST_SYNTAX_ERROR, "filter variable \"%s\" specified more than once", e->name.p);
        }
        TRY(read_tags(d, event, &AST_CAST(e->arg, Name, NAME)->names, out_tags));
    }
    return ST_OK;
}

Status ddl_create_event_trigger(Ddl *d, const AstCreateEventTriggerStmt *q)
{
    HeapValue row[pg_event_trigger_evttags + 1];
    CatAddress self = {.class_id = CLASS_EVENT_TRIGGER}, function = {.class_id = CLASS_FUNCTION};
    if (!d->s->superuser) {
        const Status st =
            ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE, "permission denied to create event trigger \"%s\"", q->name.p);
        err_hint(d->cx->err, "Must be superuser to create an event trigger.");
        return st;
    }
    TRY(check_event(d, q->event, q->filters.count > 0));
    TRY(read_filters(d, q->event, &q->filters, &row[pg_event_trigger_evttags]));
    TRY(check_name(d, NULL, q->name, 0));
    TRY(trigger_find_function(d, &q->function, OID_EVENT_TRIGGER, &function.oid));
    TRY(catalog_draw_oid(d->cx, d->v, &self.oid));
    row[pg_event_trigger_oid] = cat_oid(self.oid);
    row[pg_event_trigger_evtname] = cat_str(q->name);
    row[pg_event_trigger_evtevent] = cat_str(q->event);
    row[pg_event_trigger_evtowner] = cat_oid(d->s->role);
    row[pg_event_trigger_evtfoid] = cat_oid(function.oid);
    row[pg_event_trigger_evtenabled] = cat_char(TRIGGER_ON_ORIGIN);
    TRY(cat_insert(d->cx, d->v, CAT_pg_event_trigger, row));
    return object_depend(d, self, function);
}

Status ddl_alter_event_trigger(Ddl *d, const AstAlterEventTriggerStmt *q)
{
    Str own = q->name;
    const AstName name = {.node = {AST_NAME, -1}, .names = {&own, 1}};
    CatRow row;
    TRY(object_open_owned(d, AST_OBJECT_EVENT_TRIGGER, &name.node, false, LOCK_ACCESS_EXCLUSIVE, &row));
    return object_set(d, &EVENT_TRIGGER_CLASS, &row, &(CatSet){pg_event_trigger_evtenabled, cat_char(q->enabled)}, 1);
}
