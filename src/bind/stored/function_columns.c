/*
 * bind/stored/function_columns.c: see function_columns.h.
 */
#include "bind/stored/function_columns.h"

#include <stdlib.h>

#include "bind/stored/change.h"
#include "bind/stored/query_text.h"
#include "catalog/objects/record_domain.h"

#define KEYED_MARK "#"
#define KEYED_START "(\"" KEYED_MARK "\", \"" KEYED_MARK "\""

Status function_columns_end_call(Binder *b, FunctionColumns *f, Oid type)
{
    const uint32_t first = f->members.n > 0 ? f->members.v[f->members.n - 1].end : 0;
    CatComposite composite = {0};
    if (type != 0) {
        TRY(catalog_below_domains(b->cx, b->c.view, type, &type));
        TRY(b->env->catalog->composite(b->env->catalog->arg, b->cx, type, &composite));
    }
    if (type != 0 && composite.n != f->shown.n - first) {
        return bind_error(b, -1, ST_DATATYPE_MISMATCH, "type %s has been altered meanwhile", type_text(type).s);
    }
    for (uint32_t i = 0; first + i < f->shown.n; i++) {
        RangeColumn *c = &f->shown.v[first + i];
        c->call = f->members.n + 1;
        c->field = (BindField){type, (int16_t)(type != 0 ? composite.attnums[i] : (int)i + 1)};
        if (b->notes != NULL && !bind_depends_exactly(b)) {
            TRY(bind_note_column(b, c));
        }
    }
    return PUSH(b, &f->members, ((FunctionMember){.end = f->shown.n, .type = type}));
}

static Status show_in_order(Binder *b, const RangeColumnVec *named, const RangeColumnVec *later, FunctionColumns *f)
{
    ASSERT(named->n + later->n == f->shown.n);
    f->shown = *named;
    for (uint32_t i = 0; i < later->n; i++) {
        TRY(PUSH(b, &f->shown, later->v[i]));
    }
    return ST_OK;
}

/* ---- keyed lists ---- */

bool function_columns_need_keys(const Binder *b, const RangeItem *item)
{
    bool has_attribute = false;
    for (uint32_t i = 0; i < item->n_columns + item->n_later; i++) {
        has_attribute |= item->columns[i].field.type != 0;
    }
    return has_attribute && bind_depends_exactly(b);
}

void function_columns_put_keyed(const RangeItem *item, const char *const *names, StrBuf *out)
{
    strbuf_puts(out, KEYED_START);
    for (uint32_t i = 0; i < item->n_columns; i++) {
        strbuf_printf(out, ", \"%u.%d\", ", item->columns[i].call, item->columns[i].field.attribute);
        catalog_quote(str_from(names[i]), out);
    }
    strbuf_putc(out, ')');
}

bool bind_has_keyed_list(const char *text)
{
    return strstr(text, KEYED_START) != NULL;
}

static bool is_keyed(const AstNames *list)
{
    return list->count >= 2 && list->count % 2 == 0 && str_eq(list->items[0], STR_LIT(KEYED_MARK)) &&
           str_eq(list->items[1], STR_LIT(KEYED_MARK));
}

/* Negative if the key is of a column before this one. */
static int compare_key(Str key, const RangeColumn *c)
{
    char *dot = NULL;
    const unsigned long call = strtoul(key.p, &dot, 10);
    const long attribute = *dot == '.' ? strtol(dot + 1, NULL, 10) : 0;
    if (call != c->call) {
        return call < c->call ? -1 : 1;
    }
    return (attribute > c->field.attribute) - (attribute < c->field.attribute);
}

static Status name_by_keys(Binder *b, const AstNames *list, FunctionColumns *f, RangeItem *item, uint32_t *out_n_later)
{
    RangeColumnVec named = {0}, later = {0};
    uint32_t at = 2, n_dropped = 0;
    for (uint32_t i = 0; i < f->shown.n; i++) {
        RangeColumn c = f->shown.v[i];
        for (; at < list->count && compare_key(list->items[at], &c) < 0; at += 2) {
            n_dropped++;
        }
        if (at == list->count || compare_key(list->items[at], &c) > 0) {
            TRY(PUSH(b, &later, c));
            continue;
        }
        c.name = list->items[at + 1].p;
        c.n_dropped_before = n_dropped;
        TRY(PUSH(b, &named, c));
        n_dropped = 0;
        at += 2;
    }
    item->n_dropped_after = n_dropped + (list->count - at) / 2;
    *out_n_later = later.n;
    return show_in_order(b, &named, &later, f);
}

/* ---- positional lists ---- */

static Status attributes_of(Binder *b, Oid type, CatAddress *out_relation, CatComposite *out)
{
    CatObject o;
    TRY(catalog_below_domains(b->cx, b->c.view, type, &type));
    TRY(catalog_object(b->cx, b->c.view, CAT_TYPE, type, &o));
    *out_relation = (CatAddress){cat_table_defs[CAT_pg_class].oid, o.relation, 0};
    return catalog_composite(b->cx, b->c.view, b->c.b.arena, type, out);
}

/* For each member, counts the attributes from the first that `user` does not depend on. The sum is 0 if it lacks a type altogether. */
static Status count_later(Binder *b, CatAddress user, FunctionColumns *f, uint32_t *out_sum)
{
    CatDependency *on = NULL;
    uint32_t n = 0;
    TRY(catalog_dependencies(b->cx, b->c.view, user, &on, &n));
    *out_sum = 0;
    for (FunctionMember *m = f->members.v; m < f->members.v + f->members.n; m++) {
        CatAddress relation = {0};
        CatComposite type = {0};
        uint32_t n_known = 0;
        TRY(m->type != 0 ? attributes_of(b, m->type, &relation, &type) : ST_OK);
        for (uint32_t i = 0; i < n && n_known < type.n;) {
            const bool is_next = on[i].object.oid == relation.oid && on[i].object.sub == type.attnums[n_known];
            n_known += is_next;
            i = is_next ? 0 : i + 1;
        }
        if (n_known == 0 && type.n > 0) {
            *out_sum = 0;
            break;
        }
        m->n_later = type.n - n_known;
        *out_sum += m->n_later;
    }
    return ST_OK;
}

/*
 * The object whose text is being bound depends on just the attributes that the types had when it was stored. So it is among those
 * that lack `n_later` attributes. Sets n_later of the members if all of these lack the same ones, and else leaves it 0.
 */
static Status find_later_attributes(Binder *b, FunctionColumns *f, uint32_t n_later)
{
    const size_t bytes = f->members.n * sizeof *f->members.v;
    FunctionMember *unknown = f->members.v, *found = NULL, *first = unknown;
    CatDependency *users = NULL;
    CatAddress attribute;
    CatComposite type;
    uint32_t n = 0, sum = 0;
    while (first->type == 0) {
        first++;
    }
    TRY(attributes_of(b, first->type, &attribute, &type));
    attribute.sub = type.n > 0 ? type.attnums[0] : 0;
    TRY(catalog_dependents(b->cx, b->c.view, attribute, &users, &n));
    for (uint32_t i = 0; i < n && found != unknown; i++) {
        f->members.v = arena_copy(b->c.b.arena, unknown, bytes);
        TRY(f->members.v != NULL ? count_later(b, users[i].object, f, &sum) : ctx_nomem(b->cx, bytes));
        if (sum == n_later) {
            found = found == NULL || memcmp(found, f->members.v, bytes) == 0 ? f->members.v : unknown;
        }
    }
    f->members.v = found != NULL ? found : unknown;
    return ST_OK;
}

/*
 * Where nothing tells which type has grown, only the names can show that the columns are still in their places. The query may have
 * renamed the first ones; those are in their places if the rest is.
 */
static Status check_not_shifted(Binder *b, const FunctionColumns *f, const AstAlias *alias)
{
    bool has_matched = false;
    for (uint32_t i = 0; i < alias->columns.count; i++) {
        const char *name = alias->columns.items[i].p;
        const size_t len = strlen(f->shown.v[i].name);
        if (strncmp(name, f->shown.v[i].name, len) == 0 && (name[len] == '\0' || name[len] == '#')) {
            has_matched = true;
        } else if (has_matched || i + 1 == alias->columns.count) {
            const Status st =
                bind_error(b, -1, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                           "a stored query does not tell which type in ROWS FROM has gained an attribute");
            err_hint(b->cx->err, "Define the view or routine again with CREATE OR REPLACE.");
            return st;
        }
    }
    return ST_OK;
}

/*
 * A positional list names all columns of its day. Moves the attributes that types have gained since behind
 * those, and counts them. The alias tells which of several types has grown, unless an earlier release wrote it
 * or the calls are too many.
 */
static Status move_later_columns(Binder *b, const AstAlias *alias, FunctionColumns *f, uint32_t *out_n_later)
{
    if (f->n_composites == 0 || alias->columns.count >= f->shown.n) {
        return ST_OK;
    }
    const uint32_t n_later = f->shown.n - alias->columns.count;
    const char *widths = query_text_plain_alias(alias->name.p) != alias->name.p ? alias->name.p : NULL;
    RangeColumnVec named = {0}, later = {0};
    uint32_t at = 0;
    TRY(widths == NULL && f->n_composites > 1 ? find_later_attributes(b, f, n_later) : ST_OK);
    for (const FunctionMember *m = f->members.v; m < f->members.v + f->members.n; m++) {
        uint64_t end = m->end - m->n_later;
        if (f->n_composites == 1) {
            end -= m->type != 0 && n_later <= end ? n_later : 0;
        } else if (widths != NULL) {
            end = at + strtoul(widths + 1, NULL, 10);
            widths = strchr(widths + 1, ',');
        }
        for (; at < m->end; at++) {
            RangeColumnVec *to = at < end ? &named : &later;
            TRY(PUSH(b, to, f->shown.v[at]));
        }
    }
    if (later.n != n_later) {
        return check_not_shifted(b, f, alias);
    }
    *out_n_later = n_later;
    return show_in_order(b, &named, &later, f);
}

/* ---- any alias ---- */

Status function_columns_name(Binder *b, const AstRangeFunction *r, FunctionColumns *f, RangeItem *item,
                             uint32_t *out_n_later)
{
    const bool is_bound_text = r->alias != NULL && b->stored > 0 && b->rule_text != b->stored + 1;
    const bool has_keys = is_bound_text && is_keyed(&r->alias->columns);
    *out_n_later = 0;
    if (has_keys) {
        item->name = r->alias->name.p;
        TRY(name_by_keys(b, &r->alias->columns, f, item, out_n_later));
    } else if (is_bound_text) {
        TRY(move_later_columns(b, r->alias, f, out_n_later));
    }
    for (uint32_t i = 0; is_bound_text && !has_keys && b->notes != NULL && i + *out_n_later < f->shown.n; i++) {
        TRY(bind_note_column(b, &f->shown.v[i]));
    }
    item->columns = f->shown.v;
    item->n_columns = f->shown.n;
    return has_keys ? ST_OK : bind_alias(b, item, r->alias, -1);
}
