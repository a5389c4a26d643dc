/*
 * ddl/renew.c: binds a stored query of an earlier format again (maintenance/exact_dependencies.c). The object is a rule,
 * also that of a view, a routine, a policy or a trigger. One that is gone or still has named text is left alone.
 */
#include "base/map.h"
#include "base/minmax.h"
#include "bind/routine/routine.h"
#include "bind/stored/change.h"
#include "catalog/objects/user_trigger.h"
#include "catalog/objects/values.h"
#include "ddl/ddl.h"
#include "ddl/object_class.h"
#include "ddl/routine/routine_ddl.h"
#include "parse/parse.h"

typedef struct Renewal {
    Ddl *d;
    CatAddress object;
    CatRow row;
    VEC(CatAddress) needed; /* columns and relations; some stand there more than once */
    U64Map states;          /* a Need for each of them */
} Renewal;

typedef enum Need { NEED_MISSING, NEED_RECORDED } Need;

/* ---- what a text needs ---- */

static uint64_t key_of(Oid relation, int32_t attribute)
{
    return (uint64_t)relation << 16 | (uint16_t)attribute;
}

static Status set_need(Renewal *r, Oid relation, int32_t attribute, Need need)
{
    return u64map_put(&r->states, key_of(relation, attribute), need) ? ST_OK : ctx_nomem(r->d->cx, sizeof need);
}

static Status need(Renewal *r, Oid relation, int32_t attribute)
{
    const CatAddress on = {CLASS_RELATION, relation, attribute};
    return VEC_PUSH(&r->needed, on) ? set_need(r, relation, attribute, NEED_MISSING) : ctx_nomem(r->d->cx, sizeof on);
}

static Status note_needs(Renewal *r, const BindView *def)
{
    for (uint32_t i = 0; i < def->n_uses; i++) {
        TRY(need(r, def->uses[i].table, MAX(def->uses[i].attribute, 0)));
    }
    for (uint32_t i = 0; i < def->n_fields; i++) {
        CatObject type;
        TRY(catalog_object(r->d->cx, r->d->v, CAT_TYPE, def->fields[i].type, &type));
        TRY(need(r, type.relation, def->fields[i].attribute));
    }
    for (uint32_t i = 0; i < def->n_relations; i++) {
        TRY(need(r, def->relations[i], 0));
    }
    return ST_OK;
}

/* ---- binding each kind of text ---- */

typedef Status BindPart(Renewal *r, AstNode *node, BindView *out);

static Status of_query(Renewal *r, AstNode *node, BindView *out)
{
    return bind_query_again(r->d->cx, &r->d->bind, node, out);
}

static Status of_body(Renewal *r, AstNode *node, BindView *out)
{
    return routine_bind_again(r->d, r->row.values, node, out);
}

static Status of_rule(Renewal *r, AstNode *condition, AstNode *action, BindView *out)
{
    const char *oid = ddl_text(r->d, "%u", cat_get_oid(&r->row.values[pg_rewrite_ev_class]));
    if (oid == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    const CatRule rule = {.event = (char)r->row.values[pg_rewrite_ev_type].u8};
    AstAlias alias = {.node = {AST_ALIAS, -1}, .name = STR_LIT("")};
    AstRangeVar target = {.node = {AST_RANGE_VAR, -1}, .schema = STR_LIT("##"), .name = str_from(oid), .alias = &alias};
    const AstRuleStmt q = {
        .node = {AST_RULE_STMT, -1}, .relation = &target, .event = bind_rule_command(&rule), .where = condition};
    return bind_rule_part(r->d->cx, &r->d->bind, &(RulePart){.rule = &q, .action = action, .was_bound = true}, true,
                          out);
}

static Status of_condition(Renewal *r, AstNode *node, BindView *out)
{
    const AstList *targets = &AST_CAST(node, SelectStmt, SELECT_STMT)->targets;
    return of_rule(r, AST_CAST(targets->items[0], ResTarget, RES_TARGET)->value, NULL, out);
}

static Status of_action(Renewal *r, AstNode *node, BindView *out)
{
    return r->row.values[pg_rewrite_ev_type].u8 == RULE_SELECT ? of_query(r, node, out) : of_rule(r, NULL, node, out);
}

typedef struct StoredText {
    Oid class_id;
    unsigned column;
    BindPart *bind;
    const char *mark;   /* that it may begin with */
    const char *prefix; /* that makes statements of it */
} StoredText;

static const StoredText TEXTS[] = {
    {CLASS_REWRITE, pg_rewrite_ev_qual, of_condition, RULE_BOUND_MARK, "SELECT "},
    {CLASS_REWRITE, pg_rewrite_ev_action, of_action, RULE_BOUND_MARK, ""},
    {CLASS_FUNCTION, pg_proc_prosqlbody, of_body, BODY_ATOMIC_MARK, ""},
    {CLASS_FUNCTION, pg_proc_proargdefaults, of_query, "", "SELECT "},
    {CLASS_POLICY, pg_policy_polqual, of_query, "", ""},
    {CLASS_POLICY, pg_policy_polwithcheck, of_query, "", ""},
    {CLASS_TRIGGER, pg_trigger_tgqual, of_query, "", ""},
};

/* Notes what the text needs, and writes it as it would be stored now. */
static Status bind_text(Renewal *r, const StoredText *kind, const char *text, const char **out_text)
{
    Ddl *d = r->d;
    const char *now = strncmp(text, kind->mark, strlen(kind->mark)) == 0 ? kind->mark : "";
    const char *sql = ddl_text(d, "%s%s", kind->prefix, text + strlen(now));
    AstStmtList *list = NULL;
    if (sql == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    TRY(parse_sql(&parse_stored, d->cx, sql, strlen(sql), &list));
    for (uint32_t i = 0; now != NULL && i < list->count; i++) {
        BindView part;
        TRY(kind->bind(r, list->items[i].stmt, &part));
        TRY(note_needs(r, &part));
        now = ddl_text(d, "%s%s%s", now, i > 0 ? ";\n" : "", part.text.p);
    }
    *out_text = now;
    return now != NULL ? ST_OK : ST_OUT_OF_MEMORY;
}

static Status bind_texts(Renewal *r, bool stores)
{
    Ddl *d = r->d;
    CatSet sets[ARRAY_LEN(TEXTS)];
    unsigned n = 0;
    for (const StoredText *kind = TEXTS; kind < TEXTS + ARRAY_LEN(TEXTS); kind++) {
        const char *text = NULL, *now = NULL, *again = NULL;
        if (kind->class_id == r->object.class_id) {
            TRY(cat_copy_text(d->cx, d->cx->arena, &r->row.values[kind->column], &text));
        }
        if (text == NULL || strcmp(text, RULE_NOTHING) == 0) {
            continue;
        }
        TRY(bind_text(r, kind, text, &now));
        if (stores && bind_has_keyed_list(now) && !bind_has_keyed_list(text)) {
            TRY(bind_text(r, kind, now, &again)); /* Text that works must not give way to text that does not bind. */
            sets[n++] = (CatSet){kind->column, cat_text(now)};
        }
    }
    return n > 0 ? object_set(d, object_class_of_id(r->object.class_id), &r->row, sets, n) : ST_OK;
}

/* ---- pg_depend ---- */

/* The columns of UPDATE OF. */
static Status note_trigger_columns(Renewal *r)
{
    const ArrayView columns = cat_get_array(&r->row.values[pg_trigger_tgattr]);
    for (uint32_t i = 0; i < columns.n; i++) {
        int16_t attribute = 0;
        array_element(&columns, i, &attribute);
        TRY(need(r, cat_get_oid(&r->row.values[pg_trigger_tgrelid]), attribute));
    }
    return ST_OK;
}

/* A dependency on a column also serves for its relation. */
static Status note_recorded(Renewal *r, CatAddress on)
{
    TRY(set_need(r, on.oid, on.sub, NEED_RECORDED));
    return set_need(r, on.oid, 0, NEED_RECORDED);
}

static Status remove_needless(Renewal *r)
{
    CatDependency *on = NULL;
    uint32_t n = 0;
    TRY(catalog_dependencies(r->d->cx, r->d->v, r->object, &on, &n));
    for (uint32_t i = 0; i < n; i++) {
        const CatAddress a = on[i].object;
        uint64_t state = 0;
        if (a.class_id != CLASS_RELATION) {
            continue;
        }
        if (a.sub > 0 && !u64map_get(&r->states, key_of(a.oid, a.sub), &state)) {
            TRY(catalog_independent(r->d->cx, r->d->v, r->object, a));
        } else {
            TRY(note_recorded(r, a));
        }
    }
    return ST_OK;
}

static Status add_missing(Renewal *r)
{
    for (size_t i = 0; i < r->needed.n; i++) {
        const CatAddress on = r->needed.v[i];
        uint64_t state = 0;
        if (u64map_get(&r->states, key_of(on.oid, on.sub), &state) && state == NEED_MISSING) {
            TRY(catalog_depend(r->d->cx, r->d->v, r->object, on, 'n'));
            TRY(note_recorded(r, on));
        }
    }
    return ST_OK;
}

/* ---- the two passes ---- */

static Status renew_text(Renewal *r)
{
    return bind_texts(r, true);
}

/* A trigger's clone may share the condition of its original, and then depends on the columns through that. */
static Status renew_dependencies(Renewal *r)
{
    const bool is_trigger = r->object.class_id == CLASS_TRIGGER;
    TRY(bind_texts(r, false));
    if (is_trigger) {
        TRY(note_trigger_columns(r));
    }
    TRY(remove_needless(r));
    return is_trigger && cat_get_oid(&r->row.values[pg_trigger_tgparentid]) != 0 ? ST_OK : add_missing(r);
}

static Status open_and_renew(Renewal *r, Status (*pass)(Renewal *r))
{
    const ObjectClass *c = object_class_of_id(r->object.class_id);
    const char *named = "";
    ASSERT(c != NULL);
    TRY(object_lock(r->d, c, r->object.oid, LOCK_ACCESS_SHARE));
    TRY(object_row(r->d, c, r->object.oid, &r->row));
    TRY(bind_named_text_of(r->d->cx, r->d->v, r->object, &named));
    return r->row.values != NULL && named[0] == '\0' ? pass(r) : ST_OK;
}

static Status renew(Session *s, CatAddress object, Status (*pass)(Renewal *r))
{
    Ddl d;
    char tag[TAG_BYTES];
    Status st = ddl_begin(&d, s, STR_LIT(""), tag);
    Renewal r = {.d = &d, .object = object, .needed = {.budget = d.cx->budget}};
    d.bind.text = NULL;
    d.rebinds = true;
    u64map_init(&r.states, d.cx->budget);
    if (st == ST_OK) {
        st = open_and_renew(&r, pass);
    }
    u64map_done(&r.states);
    VEC_DONE(&r.needed);
    return ddl_end(&d, st);
}

Status ddl_renew_text(Session *s, CatAddress object)
{
    return renew(s, object, renew_text);
}

Status ddl_renew_dependencies(Session *s, CatAddress object)
{
    return renew(s, object, renew_dependencies);
}
