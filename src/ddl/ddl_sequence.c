/*
 * ddl/ddl_sequence.c: CREATE and ALTER SEQUENCE, and the sequences behind serial and identity columns (commands/sequence.c).
 *
 * An option may come from CREATE SEQUENCE, ALTER SEQUENCE, or the parentheses of an identity column: all end as the same list.
 */
#include <errno.h>
#include <stdlib.h>

#include "catalog/extension/members.h"
#include "catalog/objects/foreign.h"
#include "ddl/ddl_int.h"
#include "ddl/wrong_kind.h"

/* ---- options ---- */

typedef struct Options {
    const AstDefElem *as, *increment, *start, *restart, *max, *min, *cache, *cycle, *owned_by, *name, *persistence;
} Options;

static Status read_options(Ddl *d, const AstList *list, bool fresh, bool identity, Options *out)
{
    const struct {
        const char *name;
        const AstDefElem **place;
    } known[] = {{"as", &out->as},
                 {"increment", &out->increment},
                 {"start", &out->start},
                 {"restart", &out->restart},
                 {"maxvalue", &out->max},
                 {"minvalue", &out->min},
                 {"cache", &out->cache},
                 {"cycle", &out->cycle},
                 {"owned_by", &out->owned_by},
                 {"sequence_name", &out->name},
                 {"logged", &out->persistence},
                 {"unlogged", &out->persistence}};
    *out = (Options){0};
    for (uint32_t i = 0; i < list->count; i++) {
        const AstDefElem *e = AST_CAST(list->items[i], DefElem, DEF_ELEM);
        unsigned k = 0;
        while (k < ARRAY_LEN(known) && !str_eq(e->name, str_from(known[k].name))) {
            k++;
        }
        if (k == ARRAY_LEN(known) || known[k].place == (identity ? &out->owned_by : &out->name) ||
            (known[k].place == &out->persistence && !(identity && fresh))) {
            return ddl_fail(d, e->node.location, ST_SYNTAX_ERROR, "invalid sequence option \"%s\"", e->name.p);
        }
        if (*known[k].place != NULL || (identity && known[k].place == &out->as)) { /* its type is the column's */
            return ddl_fail(d, e->node.location, ST_SYNTAX_ERROR, "conflicting or redundant options");
        }
        *known[k].place = e;
    }
    return ST_OK;
}

static Status number(Ddl *d, const AstDefElem *e, int64_t *out)
{
    Str text;
    char *end;
    TRY(ddl_option_text(d, e, &text));
    errno = 0;
    long long v = strtoll(text.p, &end, 10);
    if (end == text.p || *end != '\0') {
        return ddl_fail(d, -1, ST_SYNTAX_ERROR, "%s requires a numeric value", e->name.p);
    }
    *out = v;
    return errno == 0
               ? ST_OK
               : ddl_fail(d, -1, ST_NUMERIC_VALUE_OUT_OF_RANGE, "value \"%s\" is out of range for type bigint", text.p);
}

static int64_t type_max(Oid type)
{
    return type == OID_INT2 ? INT16_MAX : type == OID_INT4 ? INT32_MAX : INT64_MAX;
}
static int64_t type_min(Oid type)
{
    return type == OID_INT2 ? INT16_MIN : type == OID_INT4 ? INT32_MIN : INT64_MIN;
}

static Status check_bound(Ddl *d, const CatSequence *q, int64_t value, const char *word)
{
    char type[TYPE_NAME_BYTES];
    if (value >= type_min(q->type) && value <= type_max(q->type)) {
        return ST_OK;
    }
    type_name_text(q->type, type);
    return ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "%s (%lld) is out of range for sequence data type %s", word,
                    (long long)value, type);
}

static Status check_inside(Ddl *d, const CatSequence *q, int64_t value, const char *word)
{
    return value < q->min
               ? ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "%s value (%lld) cannot be less than MINVALUE (%lld)",
                          word, (long long)value, (long long)q->min)
           : value > q->max
               ? ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "%s value (%lld) cannot be greater than MAXVALUE (%lld)",
                          word, (long long)value, (long long)q->max)
               : ST_OK;
}

static Status set_type(Ddl *d, const Options *o, bool identity, CatSequence *io, bool *out_max, bool *out_min)
{
    ValueType t;
    if (o->as == NULL) {
        return ST_OK;
    }
    TRY(bind_type(d->cx, &d->bind, AST_CAST(o->as->arg, TypeName, TYPE_NAME), &t));
    if (t.domain != 0 || (t.oid != OID_INT2 && t.oid != OID_INT4 && t.oid != OID_INT8)) {
        return ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "%s type must be smallint, integer, or bigint",
                        identity ? "identity column" : "sequence");
    }
    /* Bounds that were the old type's become the new one's. */
    *out_max = io->max == type_max(io->type);
    *out_min = io->min == type_min(io->type);
    io->type = t.oid;
    return ST_OK;
}

static Status set_bounds(Ddl *d, const Options *o, bool fresh, bool max_of_type, bool min_of_type, CatSequence *io)
{
    if (o->max != NULL && o->max->arg != NULL) {
        TRY(number(d, o->max, &io->max));
    } else if (fresh || o->max != NULL || max_of_type) {
        io->max = io->increment > 0 || max_of_type ? type_max(io->type) : -1;
    }
    TRY(check_bound(d, io, io->max, "MAXVALUE"));
    if (o->min != NULL && o->min->arg != NULL) {
        TRY(number(d, o->min, &io->min));
    } else if (fresh || o->min != NULL || min_of_type) {
        io->min = io->increment < 0 || min_of_type ? type_min(io->type) : 1;
    }
    TRY(check_bound(d, io, io->min, "MINVALUE"));
    return io->min < io->max
               ? ST_OK
               : ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "MINVALUE (%lld) must be less than MAXVALUE (%lld)",
                          (long long)io->min, (long long)io->max);
}

static Status set_bool(Ddl *d, const AstDefElem *e, bool *io)
{
    return e != NULL ? ddl_option_bool(d, e, io) : ST_OK;
}

/* *io: the definition there is, or with `fresh` {.type}. *io_last, *io_called: where the sequence stands. */
static Status apply(Ddl *d, const Options *o, bool fresh, bool identity, CatSequence *io, int64_t *io_last,
                    bool *io_called)
{
    bool max_of_type = false, min_of_type = false;
    if (fresh) {
        io->increment = io->cache = 1;
    }
    TRY(set_type(d, o, identity, io, &max_of_type, &min_of_type));
    if (o->increment != NULL) {
        TRY(number(d, o->increment, &io->increment));
        if (io->increment == 0) {
            return ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "INCREMENT must not be zero");
        }
    }
    TRY(set_bool(d, o->cycle, &io->cycle));
    TRY(set_bounds(d, o, fresh, max_of_type && !fresh, min_of_type && !fresh, io));
    if (o->start != NULL) {
        TRY(number(d, o->start, &io->start));
    } else if (fresh) {
        io->start = io->increment > 0 ? io->min : io->max;
    }
    TRY(check_inside(d, io, io->start, "START"));
    if (fresh || o->restart != NULL) {
        *io_last = io->start;
        *io_called = false;
    }
    if (o->restart != NULL && o->restart->arg != NULL) {
        TRY(number(d, o->restart, io_last));
    }
    TRY(check_inside(d, io, *io_last, "RESTART"));
    if (o->cache != NULL) {
        TRY(number(d, o->cache, &io->cache));
        if (io->cache <= 0) {
            return ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "CACHE (%lld) must be greater than zero",
                            (long long)io->cache);
        }
    }
    return ST_OK;
}

/* ---- who owns it ---- */

STATUS ddl_sequence_owner(Ddl *d, Oid sequence, CatDependency *out)
{
    CatDependency *on;
    uint32_t n;
    *out = (CatDependency){.type = '\0'};
    TRY(catalog_dependencies(d->cx, d->v, (CatAddress){CLASS_RELATION, sequence, 0}, &on, &n));
    for (uint32_t i = 0; i < n; i++) {
        if (on[i].object.class_id == CLASS_RELATION && (on[i].type == 'a' || on[i].type == 'i')) {
            *out = on[i];
        }
    }
    return ST_OK;
}

static Status refuse_identity(Ddl *d, const CatRelation *sequence, const CatDependency *owner)
{
    const CatRelation *table = NULL;
    TRY(ddl_again(d, owner->object.oid, &table));
    Status st = ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "cannot change ownership of identity sequence");
    err_detail(d->cx->err, "Sequence \"%s\" is linked to table \"%s\".", sequence->name, table->name);
    return st;
}

static Status find_owner(Ddl *d, const CatRelation *sequence, const AstNames *names, CatAddress *out)
{
    const CatRelation *table = NULL;
    AstRangeVar rv = {.name = names->items[names->count - 2],
                      .schema = names->count > 2 ? names->items[names->count - 3] : (Str){0}};
    TRY(ddl_open(d, &rv, LOCK_ACCESS_SHARE, &table));
    if (!cat_is_table_or_foreign(table)) {
        return ddl_refuse_kind(d, table, "sequence cannot be owned by relation");
    }
    if (table->owner != sequence->owner) {
        return ddl_fail(d, -1, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                        "sequence must have same owner as table it is linked to");
    }
    if (table->schema != sequence->schema) {
        return ddl_fail(d, -1, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                        "sequence must be in same schema as table it is linked to");
    }
    Str name = names->items[names->count - 1];
    const CatColumn *c = ddl_column(table, name);
    if (c == NULL) {
        return ddl_fail(d, -1, ST_UNDEFINED_COLUMN, "column \"%s\" of relation \"%s\" does not exist", name.p,
                        table->name);
    }
    *out = (CatAddress){CLASS_RELATION, table->oid, c->attnum};
    return ST_OK;
}

/* OWNED BY table.column, OWNED BY NONE. */
static Status set_owner(Ddl *d, Oid oid, const AstDefElem *e)
{
    CatDependency owner;
    CatAddress column = {0};
    const CatRelation *sequence = NULL;
    const AstNames *names = &AST_CAST(e->arg, Name, NAME)->names;
    TRY(ddl_again(d, oid, &sequence));
    if (names->count > 1) {
        TRY(find_owner(d, sequence, names, &column));
    } else if (!str_eq(names->items[0], STR_LIT("none"))) {
        Status st = ddl_fail(d, -1, ST_SYNTAX_ERROR, "invalid OWNED BY option");
        err_hint(d->cx->err, "Specify OWNED BY table.column or OWNED BY NONE.");
        return st;
    }
    TRY(ddl_sequence_owner(d, oid, &owner));
    if (owner.type == 'i') {
        return refuse_identity(d, sequence, &owner);
    }
    if (owner.type != '\0') {
        TRY(catalog_independent(d->cx, d->v, (CatAddress){CLASS_RELATION, oid, 0}, owner.object));
    }
    return column.oid != 0 ? catalog_depend(d->cx, d->v, (CatAddress){CLASS_RELATION, oid, 0}, column, 'a') : ST_OK;
}

/* ---- statements ---- */

STATUS ddl_create_sequence(Ddl *d, const AstCreateSeqStmt *q)
{
    Options o;
    CatSequence s = {.type = OID_INT8};
    Oid schema, oid;
    int64_t last;
    bool called;
    TRY(ddl_creation_schema(d, q->sequence, &schema));
    if (q->if_not_exists) {
        TRY(catalog_relation_oid(d->cx, d->v, schema, q->sequence->name, &oid));
        if (oid != 0) {
            TRY(catalog_script_may_reuse(d->cx, d->v, (CatAddress){CLASS_RELATION, oid, 0}, "relation", q->sequence->name));
            session_notice(d->s, "NOTICE", ST_DUPLICATE_TABLE, NULL, "relation \"%s\" already exists, skipping",
                           q->sequence->name.p);
            return ST_OK;
        }
    }
    TRY(read_options(d, &q->options, true, false, &o));
    TRY(apply(d, &o, true, false, &s, &last, &called));
    TRY(catalog_create_sequence(d->cx, d->v, schema, q->sequence->name, &s, &oid));
    TRY(default_acl_of_relation(d, 'S', oid, schema));
    if (q->sequence->persistence == 'u') {
        TRY(catalog_set_relation(d->cx, d->v, oid, pg_class_relpersistence, cat_char('u')));
    }
    if (last != s.start) { /* CREATE SEQUENCE ... RESTART: as PostgreSQL takes it */
        TRY(catalog_restart_sequence(d->cx, d->v, oid, last, called));
    }
    return o.owned_by != NULL ? set_owner(d, oid, o.owned_by) : ST_OK;
}

/* The numbers given so far stay given; the sequence gets other storage, because what was reserved ahead fits the old definition. */
static Status alter(Ddl *d, Oid oid, const Options *o, bool identity)
{
    const CatRelation *rel = NULL;
    int64_t last;
    bool called;
    TRY(ddl_again(d, oid, &rel));
    CatSequence s = *rel->sequence;
    TRY(catalog_sequence_state(d->cx, d->v, rel, &last, &called));
    TRY(apply(d, o, false, identity, &s, &last, &called));
    TRY(catalog_alter_sequence(d->cx, d->v, oid, &s));
    return catalog_restart_sequence(d->cx, d->v, oid, last, called);
}

STATUS ddl_alter_sequence(Ddl *d, const AstAlterSeqStmt *q)
{
    Options o;
    Oid oid;
    bool no_schema;
    const CatRelation *rel = NULL;
    TRY(ddl_lookup(d, q->sequence->schema, q->sequence->name, &oid, &no_schema));
    if (q->missing_ok && oid == 0) {
        session_notice(d->s, "NOTICE", ST_OK, NULL, "relation \"%s\" does not exist, skipping", q->sequence->name.p);
        return ST_OK;
    }
    TRY(ddl_open_owned(d, q->sequence, LOCK_SHARE_ROW_EXCLUSIVE, &rel));
    if (rel->kind != 'S') {
        return ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "\"%s\" is not a sequence", rel->name);
    }
    TRY(ddl_must_own(d, rel->oid, rel->owner, "sequence", rel->name));
    TRY(read_options(d, &q->options, false, false, &o));
    TRY(alter(d, rel->oid, &o, false));
    return o.owned_by != NULL ? set_owner(d, rel->oid, o.owned_by) : ST_OK;
}

/* ---- sequences of columns ---- */

STATUS ddl_identity_type(Ddl *d, const CatColumn *c)
{
    return c->type == OID_INT2 || c->type == OID_INT4 || c->type == OID_INT8
               ? ST_OK
               : ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE,
                          "identity column type must be smallint, integer, or bigint");
}

STATUS ddl_sequence_of_column(Ddl *d, const CatRelation *table, const CatColumn *c, const AstList *options,
                              bool identity, Oid *out_oid)
{
    static const AstList none = {0};
    Options o;
    CatSequence s = {.type = c->type};
    Oid schema = table->schema;
    Str name;
    int64_t last;
    bool called;
    TRY(identity ? ddl_identity_type(d, c) : ST_OK);
    TRY(read_options(d, options != NULL ? options : &none, true, identity, &o));
    if (o.persistence != NULL && table->persistence == 't') {
        return ddl_fail(d, o.persistence->node.location, ST_INVALID_TABLE_DEFINITION,
                        "cannot set logged status of a temporary sequence");
    }
    TRY(apply(d, &o, true, identity, &s, &last, &called));
    if (o.name != NULL) { /* SEQUENCE NAME: what pg_dump writes */
        const AstNames *names = &AST_CAST(o.name->arg, Name, NAME)->names;
        AstRangeVar rv = {.name = names->items[names->count - 1],
                          .schema = names->count > 1 ? names->items[names->count - 2] : (Str){0}};
        name = rv.name;
        TRY(names->count > 1 ? ddl_creation_schema(d, &rv, &schema) : ST_OK);
    } else {
        TRY(ddl_choose_name(d, schema, table->name, c->name, "seq", DDL_NAME_RELATION, &name));
    }
    TRY(catalog_create_sequence(d->cx, d->v, schema, name, &s, out_oid));
    if (table->owner != d->v->role) {
        TRY(catalog_set_owner(d->cx, d->v, *out_oid, table->owner));
    }
    TRY(default_acl_of_relation(d, 'S', *out_oid, schema));
    if (o.persistence != NULL ? str_eq(o.persistence->name, STR_LIT("unlogged")) : table->persistence == 'u') {
        TRY(catalog_set_relation(d->cx, d->v, *out_oid, pg_class_relpersistence, cat_char('u')));
    }
    if (last != s.start) {
        TRY(catalog_restart_sequence(d->cx, d->v, *out_oid, last, called));
    }
    return catalog_depend(d->cx, d->v, (CatAddress){CLASS_RELATION, *out_oid, 0},
                          (CatAddress){CLASS_RELATION, table->oid, c->attnum}, identity ? 'i' : 'a');
}

STATUS ddl_each_sequence(Ddl *d, Oid table, int16_t attnum, Status (*fn)(Ddl *d, Oid sequence, void *arg), void *arg)
{
    CatDependency *by;
    uint32_t n;
    TRY(catalog_dependents(d->cx, d->v, (CatAddress){CLASS_RELATION, table, attnum}, &by, &n));
    for (uint32_t i = 0; i < n; i++) {
        const CatRelation *rel = NULL;
        if (by[i].object.class_id != CLASS_RELATION || by[i].object.sub != 0 ||
            (by[i].type != 'i' && (by[i].type != 'a' || attnum != 0))) {
            continue;
        }
        TRY(ddl_again(d, by[i].object.oid, &rel));
        if (rel->kind == 'S') {
            TRY(fn(d, rel->oid, arg));
        }
    }
    return ST_OK;
}

static Status restart(Ddl *d, Oid sequence, void *arg)
{
    const CatRelation *rel = NULL;
    (void)arg;
    TRY(ddl_again(d, sequence, &rel));
    TRY(ddl_must_own(d, rel->oid, rel->owner, "sequence", rel->name));
    TRY(ddl_open_oid(d, sequence, LOCK_SHARE_ROW_EXCLUSIVE, &rel));
    return catalog_restart_sequence(d->cx, d->v, sequence, rel->sequence->start, false);
}

STATUS ddl_restart_sequences(Ddl *d, Oid table)
{
    return ddl_each_sequence(d, table, 0, restart, NULL);
}

static Status alter_identity(Ddl *d, Oid sequence, void *arg)
{
    const CatRelation *rel = NULL;
    TRY(ddl_open_oid(d, sequence, LOCK_SHARE_ROW_EXCLUSIVE, &rel)); /* nobody takes a number meanwhile */
    return alter(d, sequence, arg, true);
}

STATUS ddl_alter_identity_sequence(Ddl *d, Oid table, int16_t attnum, const AstList *options)
{
    Options o;
    TRY(read_options(d, options, false, true, &o));
    return ddl_each_sequence(d, table, attnum, alter_identity, &o);
}

STATUS ddl_retype_identity(Ddl *d, Oid table, int16_t attnum, const AstTypeName *type)
{
    AstDefElem as = {.node = {AST_DEF_ELEM, -1},
                     .name = STR_LIT("as"),
                     .arg = (AstNode *)(uintptr_t)&type->node}; /* trees are read, not changed */
    Options o = {.as = &as};
    return ddl_each_sequence(d, table, attnum, alter_identity, &o);
}
