/*
 * ddl/ddl_depend.c: drops objects with all that depends on them.
 *
 * Key idea, PostgreSQL's (dependency.c): first collect what goes, dependents before what they depend on; then judge the whole; then drop in
 * this order. What goes only because somebody wanted the other thing gone needs CASCADE; parts and what belongs to a table go without a word.
 *
 * Each object is locked before its dependents are read, and read again after, so that nobody adds one meanwhile.
 */
#include <stdlib.h>

#include "catalog/extension/members.h"
#include "catalog/partition/partition.h"
#include "ddl/table_scope.h"
#include "os/thread.h"
#include "ddl/object_class.h"
#include "ddl/table/history.h"
#include "ddl/partition/hierarchy.h"
#include "ddl/type/stored_records.h"
#include "session/engine/table_counts.h"
#include "session/trigger/event_trigger.h"

/* Why an object goes; several reasons may meet. */
enum {
    FOR_ITSELF = 1 << 0, /* it was named */
    FOR_NORMAL = 1 << 1,
    FOR_AUTO = 1 << 2,
    FOR_INTERNAL = 1 << 3, /* a part of another that goes */
    FOR_PART = 1 << 4,     /* a part of it must go, and cannot alone */
};

typedef struct Doomed {
    CatAddress object;
    CatAddress because; /* what it depends on; unset for FOR_ITSELF */
    unsigned reasons;
} Doomed;

typedef struct Drop {
    Ddl *d;
    const CatAddress *asked;
    uint32_t n_asked;
    U64Map places; /* address -> place in doomed */
    VEC(Doomed) doomed;
    VEC(uint32_t) order; /* places in doomed; dependents first */
    bool check_only;     /* nothing is locked or dropped */
} Drop;

/* OIDs of catalogs and column numbers fit into 16 bits. */
static uint64_t place_key(CatAddress a)
{
    return (uint64_t)a.class_id << 48 | (uint64_t)a.oid << 16 | (uint16_t)a.sub;
}

static bool same_object(CatAddress a, CatAddress b)
{
    return a.class_id == b.class_id && a.oid == b.oid;
}

/* ---- locks ---- */

/* The relation whose lock protects the object, 0 = it has none: a constraint and a default are their table's. */
static Status relation_of(Ddl *d, CatAddress a, Oid *out)
{
    static const struct {
        Oid class_id;
        CatIndexNo by_oid;
        uint8_t relation;
    } parts[] = {{CLASS_CONSTRAINT, pg_constraint_oid_index, pg_constraint_conrelid},
                 {CLASS_DEFAULT, pg_attrdef_oid_index, pg_attrdef_adrelid}};
    *out = a.class_id == CLASS_RELATION ? a.oid : 0;
    for (unsigned i = 0; i < ARRAY_LEN(parts); i++) {
        if (parts[i].class_id == a.class_id) {
            CatRow row;
            HeapValue key = cat_oid(a.oid);
            TRY(cat_find_one(d->cx, d->v, parts[i].by_oid, &key, 1, &row));
            *out = row.values != NULL ? cat_get_oid(&row.values[parts[i].relation]) : 0;
        }
    }
    return ST_OK;
}

/* Tables are locked before their indexes, as everybody does who uses them. Gone meanwhile: nothing to lock. */
static Status lock_object(const Drop *p, CatAddress a)
{
    Ddl *d = p->d;
    const CatRelation *rel = NULL;
    Oid oid;
    if (p->check_only) {
        return ST_OK;
    }
    const ObjectClass *c = object_class_of_id(a.class_id);
    if (c != NULL) {
        return object_lock(d, c, a.oid, LOCK_ACCESS_EXCLUSIVE);
    }
    if (a.class_id == CLASS_TYPE) {
        return ddl_lock_object(d, CAT_TYPE, a.oid, LOCK_ACCESS_EXCLUSIVE);
    }
    TRY(relation_of(d, a, &oid));
    if (oid == 0) {
        return ST_OK;
    }
    Status st = ddl_again(d, oid, &rel);
    if (st == ST_OK && rel->index_of != 0) {
        st = ddl_open_oid(d, rel->index_of, LOCK_ACCESS_EXCLUSIVE, &rel);
    }
    st = st == ST_OK && a.class_id == CLASS_RELATION && a.sub == 0 ? ddl_lock_parent(d, oid) : st;
    st = st == ST_OK ? ddl_open_oid(d, oid, LOCK_ACCESS_EXCLUSIVE, &rel) : st;
    if (st == ST_UNDEFINED_TABLE) {
        err_clear(d->cx->err);
        return ST_OK;
    }
    return st;
}

/* OIDs are given in order; that of an enum is made of such a one. */
static uint64_t age_key(CatAddress a)
{
    Oid number = a.oid < OID_ENUM_FIRST ? a.oid : (a.oid - OID_ENUM_FIRST) / 2;
    return (uint64_t)number << 32 | a.class_id;
}

/* Newest first: what was made later can only depend on what was there. */
static int newest_first(const void *a, const void *b)
{
    const CatDependency *x = a, *y = b;
    uint64_t kx = age_key(x->object), ky = age_key(y->object);
    if (kx != ky) {
        return kx < ky ? 1 : -1;
    }
    return (x->object.sub > y->object.sub) - (x->object.sub < y->object.sub);
}

static bool same_list(const CatDependency *a, uint32_t n_a, const CatDependency *b, uint32_t n_b)
{
    for (uint32_t i = 0; i < n_a && n_a == n_b; i++) {
        if (place_key(a[i].object) != place_key(b[i].object) || a[i].type != b[i].type) {
            return false;
        }
    }
    return n_a == n_b;
}

/* The dependents of an object, all of them locked. */
static Status lock_dependents(const Drop *p, CatAddress object, CatDependency **out, uint32_t *out_n)
{
    Ddl *d = p->d;
    CatDependency *then = NULL;
    uint32_t n_then = 0;
    TRY(catalog_dependents(d->cx, d->v, object, out, out_n));
    do {
        then = *out;
        n_then = *out_n;
        for (uint32_t i = 0; i < n_then; i++) {
            TRY(lock_object(p, then[i].object));
        }
        TRY(catalog_dependents(d->cx, d->v, object, out, out_n));
    } while (!same_list(then, n_then, *out, *out_n));
    qsort(*out, *out_n, sizeof **out, newest_first);
    return ST_OK;
}

/* ---- collecting ---- */

static bool was_asked(const Drop *p, CatAddress a)
{
    for (uint32_t i = 0; i < p->n_asked; i++) {
        if (same_object(p->asked[i], a)) {
            return true;
        }
    }
    return false;
}

STATUS ddl_in_words(Ddl *d, CatAddress a, const char **out)
{
    StrBuf sb;
    strbuf_init(&sb, d->cx->budget);
    Status st = sysinfo_describe(d->cx, d->v, a, &sb);
    *out = st == ST_OK ? arena_strndup(d->cx->arena, sb.len > 0 ? sb.p : "", sb.len) : NULL;
    st = st == ST_OK && *out == NULL ? ctx_nomem(d->cx, sb.len) : st;
    strbuf_done(&sb);
    return st;
}

static Status refuse_part(Drop *p, CatAddress part, CatAddress whole)
{
    const char *part_name, *whole_name;
    TRY(ddl_in_words(p->d, part, &part_name));
    TRY(ddl_in_words(p->d, whole, &whole_name));
    Status st = ddl_fail(p->d, -1, ST_DEPENDENT_OBJECTS_STILL_EXIST, "cannot drop %s because %s requires it", part_name,
                         whole_name);
    err_hint(p->d->cx->err, "You can drop %s instead.", whole_name);
    return st;
}

/* An extension's own script may drop members. So may the walk from one member to another, once the extension goes. */
static bool lets_member_go(const Drop *p, CatAddress extension)
{
    uint64_t at;
    return extension.oid == p->d->v->creating_extension || u64map_get(&p->places, place_key(extension), &at);
}

/*
 * A part goes only with its whole. *out_whole: it is to be collected instead, because a dependency leads here; an object that was named and
 * is a part is an error, unless the whole was named too.
 */
static Status find_whole(Drop *p, CatAddress a, unsigned reason, CatAddress because, CatAddress *out_whole)
{
    CatDependency *on;
    uint32_t n;
    out_whole->oid = 0;
    TRY(catalog_dependencies(p->d->cx, p->d->v, a, &on, &n));
    /* The error names a partitioned index in preference to a constraint, in whatever order the rows are stored. */
    for (uint32_t i = 0; reason == FOR_ITSELF && i < n; i++) {
        if (on[i].type == 'P' && !was_asked(p, on[i].object)) {
            return refuse_part(p, a, on[i].object);
        }
    }
    for (uint32_t i = 0; i < n; i++) {
        bool same = same_object(on[i].object, because) && (because.sub == 0 || because.sub == on[i].object.sub);
        const bool is_whole = on[i].type == 'i' || (on[i].type == 'e' && !lets_member_go(p, on[i].object));
        if (!is_whole || same || (a.sub == 0 && same_object(on[i].object, a))) {
            continue;
        }
        if (reason == FOR_ITSELF && !was_asked(p, on[i].object)) {
            return refuse_part(p, a, on[i].object);
        }
        *out_whole = on[i].object;
        return ST_OK;
    }
    return ST_OK;
}

static Status collect(Drop *p, CatAddress object, unsigned reason, CatAddress because);

/* pg_depend ties a primary or unique key only to its key columns, but its index also needs those of INCLUDE. */
static Status collect_including_keys(Drop *p, CatAddress column)
{
    const CatRelation *rel = NULL;
    TRY(ddl_again(p->d, column.oid, &rel));
    for (const CatConstraint *c = rel->constraints; c < rel->constraints + rel->n_constraints; c++) {
        bool includes = false;
        for (const CatIndex *x = rel->indexes; x < rel->indexes + rel->n_indexes; x++) {
            for (unsigned i = x->n_keys; x->oid == c->index && c->type != 'f' && i < x->n_columns; i++) {
                includes |= x->columns[i].attnum == column.sub;
            }
        }
        TRY(includes ? collect(p, (CatAddress){CLASS_CONSTRAINT, c->oid, 0}, FOR_AUTO, column) : ST_OK);
    }
    return ST_OK;
}

static Status collect_dependents(Drop *p, CatAddress object)
{
    CatDependency *by;
    uint32_t n;
    TRY(lock_dependents(p, object, &by, &n));
    for (uint32_t i = 0; i < n; i++) {
        const bool belongs = strchr("aexP", by[i].type) != NULL; /* to a table, extension or parent */
        unsigned reason = by[i].type == 'i' ? FOR_INTERNAL : belongs ? FOR_AUTO : FOR_NORMAL;
        if (!same_object(by[i].object, object) || by[i].object.sub != object.sub) {
            TRY(collect(p, by[i].object, reason, object));
        }
    }
    return object.class_id == CLASS_RELATION && object.sub != 0 ? collect_including_keys(p, object) : ST_OK;
}

/* A schema takes the table of an identity sequence along. The column could not go first if it is a distribution key. */
static Status widen_to_table(Drop *p, CatAddress because, CatAddress *io_whole)
{
    const CatRelation *rel = NULL;
    if (because.class_id == CLASS_NAMESPACE && io_whole->class_id == CLASS_RELATION && io_whole->sub != 0) {
        TRY(ddl_again(p->d, io_whole->oid, &rel));
        io_whole->sub = rel->schema == because.oid && rel->placement != NULL ? 0 : io_whole->sub;
    }
    return ST_OK;
}

static Status collect(Drop *p, CatAddress object, unsigned reason, CatAddress because)
{
    uint64_t at;
    Ddl *d = p->d;
    CatAddress whole;
    if (u64map_get(&p->places, place_key(object), &at)) {
        p->doomed.v[at].reasons |= reason;
        return ST_OK;
    }
    if (object.sub != 0 && u64map_get(&p->places, place_key((CatAddress){object.class_id, object.oid, 0}), &at)) {
        return ST_OK; /* the whole table goes */
    }
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(d->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    TRY(ctx_poll(d->cx));
    TRY(find_whole(p, object, reason, because, &whole));
    if (whole.oid != 0 && reason != FOR_ITSELF) {
        TRY(lock_object(p, whole));
        TRY(widen_to_table(p, because, &whole));
        return collect(p, whole, FOR_PART, because);
    }
    at = p->doomed.n;
    if (!VEC_PUSH(&p->doomed, ((Doomed){object, because, reason})) || !u64map_put(&p->places, place_key(object), at)) {
        return ctx_nomem(d->cx, sizeof(Doomed));
    }
    TRY(collect_dependents(p, object));
    return VEC_PUSH(&p->order, (uint32_t)at) ? ST_OK : ctx_nomem(d->cx, sizeof at);
}

/* ---- judging ---- */

enum { LISTED_MAX = 100 }; /* dependents named in a message, as in PostgreSQL */

typedef struct Listed {
    StrBuf text;
    uint32_t n;
} Listed;

static Status list_one(Drop *p, const Doomed *x, bool cascade, Listed *io)
{
    const char *name, *other;
    if (io->n++ >= LISTED_MAX) {
        return ST_OK;
    }
    TRY(ddl_in_words(p->d, x->object, &name));
    const char *line_end = io->text.len > 0 ? "\n" : "";
    if (cascade) {
        strbuf_printf(&io->text, "%sdrop cascades to %s", line_end, name);
    } else {
        TRY(ddl_in_words(p->d, x->because, &other));
        strbuf_printf(&io->text, "%s%s depends on %s", line_end, name, other);
    }
    return ST_OK;
}

static Status refuse(Drop *p, const Listed *l)
{
    const char *name;
    Ddl *d = p->d;
    if (p->n_asked == 1) {
        TRY(ddl_in_words(d, p->asked[0], &name));
        (void)ddl_fail(d, -1, ST_DEPENDENT_OBJECTS_STILL_EXIST, "cannot drop %s because other objects depend on it",
                       name);
    } else {
        (void)ddl_fail(d, -1, ST_DEPENDENT_OBJECTS_STILL_EXIST,
                       "cannot drop desired object(s) because other objects depend on them");
    }
    err_detail(d->cx->err, "%s", l->text.p);
    err_hint(d->cx->err, "Use DROP ... CASCADE to drop the dependent objects too.");
    return ST_DEPENDENT_OBJECTS_STILL_EXIST;
}

/* A column whose table goes too. */
static bool whole_goes(const Drop *p, CatAddress a)
{
    uint64_t at;
    return a.sub != 0 && u64map_get(&p->places, place_key((CatAddress){a.class_id, a.oid, 0}), &at);
}

/* What nobody named and what is no part or belonging of something: refuses it, or tells that it goes too. */
static Status judge(Drop *p, bool cascade)
{
    Listed l = {.n = 0};
    Status st = ST_OK;
    strbuf_init(&l.text, p->d->cx->budget);
    for (size_t i = p->order.n; st == ST_OK && i-- > 0 && !p->d->quiet;) {
        const Doomed *x = &p->doomed.v[p->order.v[i]];
        if ((x->reasons & (FOR_ITSELF | FOR_AUTO | FOR_INTERNAL)) == 0 && !whole_goes(p, x->object)) {
            st = list_one(p, x, cascade, &l);
        }
    }
    if (st == ST_OK && l.n > LISTED_MAX) {
        strbuf_printf(&l.text, "\nand %u other object%s (see server log for list)", l.n - LISTED_MAX,
                      l.n - LISTED_MAX == 1 ? "" : "s");
    }
    st = st == ST_OK && l.text.failed ? ctx_nomem(p->d->cx, l.text.len) : st;
    if (st == ST_OK && l.n > 0 && !cascade) {
        st = refuse(p, &l);
    } else if (st == ST_OK && l.n == 1) {
        session_notice(p->d->s, "NOTICE", ST_OK, NULL, "%s", l.text.p);
    } else if (st == ST_OK && l.n > 1) {
        session_notice(p->d->s, "NOTICE", ST_OK, l.text.p, "drop cascades to %u other objects", l.n);
    }
    strbuf_done(&l.text);
    return st;
}

static bool goes_too(void *drop, CatAddress column)
{
    const Drop *p = drop;
    uint64_t at;
    return whole_goes(p, column) || u64map_get(&p->places, place_key(column), &at);
}

/* Nobody may begin to use the type while an attribute of it goes. */
static Status keep_attribute(Drop *p, CatAddress a)
{
    const CatRelation *rel = NULL;
    if (a.class_id != CLASS_RELATION || a.sub == 0 || whole_goes(p, a)) {
        return ST_OK;
    }
    TRY(ddl_again(p->d, a.oid, &rel));
    const Oid type = rel->row_type;
    return type != 0 ? ddl_lock_object(p->d, CAT_TYPE, type, LOCK_EXCLUSIVE) : ST_OK;
}

static Status keep_attributes(Drop *p)
{
    for (size_t i = 0; i < p->order.n; i++) {
        TRY(keep_attribute(p, p->doomed.v[p->order.v[i]].object));
    }
    return ST_OK;
}

/* ---- dropping ---- */

static Status drop_default(Ddl *d, Oid oid)
{
    CatRow row;
    HeapValue key = cat_oid(oid);
    TRY(cat_find_one(d->cx, d->v, pg_attrdef_oid_index, &key, 1, &row));
    return row.values == NULL ? ST_OK
                              : catalog_set_default(d->cx, d->v, cat_get_oid(&row.values[pg_attrdef_adrelid]),
                                                    (int16_t)row.values[pg_attrdef_adnum].u16, (Str){"", 0});
}

static Status drop_column(Drop *p, const CatRelation *rel, CatAddress column)
{
    Ddl *d = p->d;
    RecordReshape change = {rel->row_type, 0};
    for (int32_t i = 0; i < column.sub - 1; i++) {
        change.removed += !rel->columns[i].dropped;
    }
    TRY(capture_alter(d->s, rel, 0));
    TRY(catalog_drop_column(d->cx, d->v, column.oid, (int16_t)column.sub));
    return change.type != 0 && !whole_goes(p, column) ? stored_records_rewrite(d, &change, goes_too, p) : ST_OK;
}

static Status drop_relation(Drop *p, const Doomed *x)
{
    Ddl *d = p->d;
    const CatRelation *rel = NULL;
    TRY(ddl_again(d, x->object.oid, &rel));
    if (x->object.sub != 0) {
        return drop_column(p, rel, x->object);
    }
    if (rel->kind == 'r' || rel->kind == 'm') {
        TRY(capture_dropping(d->s, rel));
    }
    table_changes_dropped(d->s, rel);
    switch (rel->kind) {
    case 'i': return catalog_drop_index(d->cx, d->v, rel->oid);
    case 'S': return catalog_drop_sequence(d->cx, d->v, rel->oid);
    case 'c': return catalog_drop_composite(d->cx, d->v, rel->oid);
    case 'v': return catalog_drop_view(d->cx, d->v, rel->oid);
    case 'm': TRY(ddl_not_in_use(d, rel, "DROP MATERIALIZED VIEW")); return catalog_drop_view(d->cx, d->v, rel->oid);
    default:
        TRY(ddl_not_in_use(d, rel, "DROP TABLE"));
        TRY(rel->is_partition ? ddl_leave_parent(d, rel) : ST_OK);
        return catalog_drop_table(d->cx, d->v, rel->oid);
    }
}

/* A foreign key is also a part of the table that it references: writers of that table act on it. */
static Status lock_referenced_table(Ddl *d, Oid constraint)
{
    CatRow row;
    const CatRelation *parent = NULL;
    HeapValue key = cat_oid(constraint);
    TRY(cat_find_one(d->cx, d->v, pg_constraint_oid_index, &key, 1, &row));
    Oid oid = row.values != NULL ? cat_get_oid(&row.values[pg_constraint_confrelid]) : 0;
    bool is_copy = false;
    if (oid == 0) {
        return ST_OK;
    }
    TRY(catalog_is_partitions_copy(d->cx, d->v, row.values, &is_copy));
    return ddl_open_oid(d, oid, is_copy ? LOCK_ACCESS_SHARE : LOCK_ACCESS_EXCLUSIVE, &parent);
}

static Status drop_constraint(Ddl *d, Oid oid)
{
    Oid table;
    TRY(relation_of(d, (CatAddress){CLASS_CONSTRAINT, oid, 0}, &table));
    TRY(lock_referenced_table(d, oid));
    TRY(ddl_drop_comment(d, CLASS_CONSTRAINT, oid));
    return table != 0 ? catalog_drop_constraint(d->cx, d->v, table, oid) : catalog_drop_domain_check(d->cx, d->v, oid);
}

/* The index of a constraint, the types of a table and the rule of a view are dropped with them. */
static bool goes_with_its_whole(const Doomed *x)
{
    return (x->reasons & FOR_INTERNAL) != 0 &&
           (x->object.class_id == CLASS_TYPE || x->object.class_id == CLASS_REWRITE ||
            (x->because.class_id == CLASS_CONSTRAINT && x->object.class_id != CLASS_CONSTRAINT));
}

static Status drop_one(Drop *p, const Doomed *x)
{
    Ddl *d = p->d;
    if (goes_with_its_whole(x)) {
        return ST_OK;
    }
    TRY(catalog_forget_initial_privileges(d->cx, d->v, x->object));
    const ObjectClass *c = object_class_of_id(x->object.class_id);
    if (c != NULL) {
        return object_remove(d, c, x->object.oid);
    }
    switch (x->object.class_id) {
    case CLASS_RELATION: return drop_relation(p, x);
    case CLASS_CONSTRAINT: return drop_constraint(d, x->object.oid);
    case CLASS_DEFAULT: return drop_default(d, x->object.oid);
    case CLASS_TYPE:
        session_types_changed(d->s);
        TRY(ddl_drop_comment(d, CLASS_TYPE, x->object.oid));
        return catalog_drop_type(d->cx, d->v, x->object.oid);
    case CLASS_NAMESPACE:
        TRY(ddl_drop_comment(d, CLASS_NAMESPACE, x->object.oid));
        TRY(default_acl_forget_schema(d, x->object.oid));
        return catalog_drop_schema(d->cx, d->v, x->object.oid);
    default:
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "dropping an object of class %u is not supported",
                        x->object.class_id);
    }
}

static Status run(Drop *p, bool cascade)
{
    for (uint32_t i = 0; i < p->n_asked; i++) {
        TRY(collect(p, p->asked[i], FOR_ITSELF, (CatAddress){0}));
    }
    TRY(keep_attributes(p));
    TRY(judge(p, cascade));
    for (size_t i = 0; i < p->order.n && !p->check_only; i++) {
        const Doomed *x = &p->doomed.v[p->order.v[i]];
        const bool named = (x->reasons & FOR_ITSELF) != 0;
        TRY(event_triggers_note_dropped(p->d->s, x->object, named, (x->reasons & (FOR_NORMAL | FOR_PART)) != 0));
    }
    for (size_t i = 0; i < p->order.n && !p->check_only; i++) {
        const TableScope scope = table_scope_begin(p->d);
        TRY(drop_one(p, &p->doomed.v[p->order.v[i]]));
        table_scope_end(p->d, scope);
    }
    return ST_OK;
}

static Status run_and_free(Drop *p, bool cascade)
{
    p->doomed.budget = p->order.budget = p->d->cx->budget;
    u64map_init(&p->places, p->d->cx->budget);
    Status st = run(p, cascade);
    VEC_DONE(&p->order);
    VEC_DONE(&p->doomed);
    u64map_done(&p->places);
    return st;
}

STATUS ddl_drop_objects(Ddl *d, const CatAddress *objects, uint32_t n, bool cascade)
{
    return run_and_free(&(Drop){.d = d, .asked = objects, .n_asked = n}, cascade);
}

STATUS ddl_check_droppable(Ddl *d, CatAddress object)
{
    return run_and_free(&(Drop){.d = d, .asked = &object, .n_asked = 1, .check_only = true}, false);
}
