/*
 * bind/stored/query_names.c: what FROM items and their columns are called in the text of a query (set_rtable_names, set_relation_column_names), and how
 * a stored query names relations (query_text.h).
 */
#include <stdio.h>

#include "bind/stored/query_text_int.h"
#include "bind/range/version_shape.h"

/* ---- stored names of relations ---- */

static bool read_number(Str s, size_t from, uint32_t *out)
{
    uint64_t n = 0;
    for (size_t i = from; i < s.len; i++) {
        if (s.p[i] < '0' || s.p[i] > '9' || n > UINT32_MAX) {
            return false;
        }
        n = n * 10 + (uint64_t)(s.p[i] - '0');
    }
    *out = (uint32_t)n;
    return n <= UINT32_MAX;
}

/* The length of the OID in the name "1262" or "1262@17". */
static size_t oid_length(Str name)
{
    const char *mark = memchr(name.p, VERSION_MARK, name.len);
    return mark != NULL ? (size_t)(mark - name.p) : name.len;
}

/* Of the "#" or "##" at the start of the schema. */
static size_t mark_length(const AstRangeVar *rv)
{
    return rv->schema.len > 1 && rv->schema.p[1] == STORED_MARK ? 2 : 1;
}

Oid query_text_relation(const AstRangeVar *rv)
{
    uint32_t oid, written;
    bool is = rv->schema.len > 0 && rv->schema.p[0] == STORED_MARK && rv->alias != NULL &&
              read_number(rv->schema, mark_length(rv), &written) &&
              read_number((Str){rv->name.p, oid_length(rv->name)}, 0, &oid);
    return is ? oid : 0;
}

bool query_text_is_target(const AstRangeVar *rv)
{
    return mark_length(rv) == 2 && query_text_relation(rv) != 0;
}

static uint32_t marked_number(Str name)
{
    uint32_t number = 0;
    return name.len > 0 && name.p[0] == STORED_MARK && read_number(name, 1, &number) ? number : 0;
}

int16_t query_text_attribute(const CatRelation *rel, Str name)
{
    const uint32_t number = marked_number(name);
    return (int16_t)(number > 0 && number <= rel->n_columns && !rel->columns[number - 1].dropped ? number : 0);
}

const CatConstraint *query_text_constraint(const CatRelation *rel, Str name, bool by_number)
{
    const Oid oid = by_number ? marked_number(name) : 0;
    for (uint32_t i = 0; i < rel->n_constraints; i++) {
        const CatConstraint *k = &rel->constraints[i];
        if (oid != 0 ? k->oid == oid : str_eq(str_from(k->name), name)) {
            return k;
        }
    }
    return NULL;
}

unsigned query_text_version(const AstRangeVar *rv)
{
    uint32_t version = 0;
    return query_text_relation(rv) != 0 && read_number(rv->name, oid_length(rv->name) + 1, &version) ? version : 0;
}

/* Of the attributes between two live ones, those that were not yet dropped when the list was written. */
static uint32_t count_dropped(const AstNames *names, uint32_t after, uint32_t before)
{
    static const char dropped[] = "........pg.dropped.";
    uint32_t n = 0;
    for (uint32_t attribute = after + 1; attribute < before; attribute++) {
        n += strncmp(names->items[attribute - 1].p, dropped, sizeof dropped - 1) != 0;
    }
    return n;
}

void query_text_names(const AstRangeVar *rv, RangeItem *item)
{
    uint32_t written = 0, n = 0, previous = 0;
    const AstNames *names = &rv->alias->columns;
    item->name = rv->alias->name.p;
    item->aliased = rv->schema.len > mark_length(rv);
    item->by_number = query_text_is_target(rv);
    if (item->by_number) {
        return;
    }
    (void)read_number(rv->schema, 1, &written);
    for (; n < item->n_columns && (uint32_t)item_column_number(item, n) <= names->count; n++) {
        const uint32_t attribute = (uint32_t)item_column_number(item, n);
        item->columns[n].name = names->items[attribute - 1].p;
        item->columns[n].n_dropped_before = count_dropped(names, previous, attribute);
        previous = attribute;
    }
    item->n_dropped_after = count_dropped(names, previous, names->count + 1);
    item->n_later = item->n_columns - n;
    item->n_columns = n;
    item->written = (int16_t)written;
}

const char *query_text_plain_alias(const char *alias)
{
    const size_t n = alias[0] == STORED_MARK ? strspn(alias + 1, "0123456789,") : 0;
    return n > 0 && alias[n + 1] == STORED_MARK && alias[n + 2] != '\0' ? alias + n + 2 : alias;
}

#define REPEATED_MARK "##"

const char *query_text_column_name(const RangeItem *item, const char *name)
{
    const char *mark = item->rel == NULL ? strstr(name, REPEATED_MARK) : NULL;
    uint32_t number = 0;
    if (mark == NULL || !read_number(str_from(mark), sizeof REPEATED_MARK - 1, &number)) {
        return name;
    }
    for (uint32_t i = 0; i < item->n_columns; i++) {
        if (str_eq(str_from(item->columns[i].name), (Str){name, (size_t)(mark - name)})) {
            return item->columns[i].name;
        }
    }
    return name;
}

/* ---- names ---- */

static uint64_t hash_of(const char *s)
{
    uint64_t h = UINT64_C(0xcbf29ce484222325);
    for (; *s != '\0'; s++) {
        h = (h ^ (uint8_t)*s) * UINT64_C(0x100000001b3);
    }
    return h >> 1; /* a map has no key of all ones */
}

/* The name, or if it is taken the first free one with `mark` and a number behind it. */
static Status take_name(const Text *t, U64Map *taken, const char *name, const char *mark, const char **out)
{
    uint64_t ignored;
    char text[CAT_NAME_MAX + 1];
    *out = name;
    for (unsigned n = 1; u64map_get(taken, hash_of(*out), &ignored); n++) {
        char suffix[16];
        int len = snprintf(suffix, sizeof suffix, "%s%u", mark, n);
        size_t kept = utf8_clip(name, strlen(name), sizeof text - 1 - (size_t)len);
        memcpy(text, name, kept);
        memcpy(text + kept, suffix, (size_t)len + 1);
        *out = text;
    }
    *out = *out == text ? arena_strdup(t->b->c.b.arena, text) : name;
    return *out != NULL && u64map_put(taken, hash_of(*out), 0) ? ST_OK : ctx_nomem(t->b->cx, sizeof text);
}

Status text_take_name(const Text *t, U64Map *taken, const char *name, const char **out)
{
    return take_name(t, taken, name, "_", out);
}

static ColumnOwner *owner_of(const Text *t, const Expr *e)
{
    return e->kind == EXPR_COLUMN ? &t->b->owners.v[e->u.column] : NULL;
}

/* ---- names that USING joins by ---- */

/*
 * A merged column of a FULL JOIN is of neither side, so it is shown without a table. Where a query has such a one, what any USING names is
 * `unique` among all columns of its FROM. A stored query qualifies the column instead: other names would show in whole rows.
 */
typedef struct Using {
    bool unique;
    U64Map taken;
    BIND_VEC(const char *) names; /* the same */
} Using;

static bool has_bare_column(const Text *t, const RangeItem *item)
{
    bool bare = false;
    for (uint32_t i = 0; item->name == NULL && i < item->n_merged; i++) {
        bare |= owner_of(t, item->columns[i].expr)->item == item;
    }
    return bare;
}

static Status take_as_is(const Text *t, U64Map *taken, const char *name)
{
    return u64map_put(taken, hash_of(name), 0) ? ST_OK : ctx_nomem(t->b->cx, sizeof name);
}

/* The columns of both sides get the name, whatever they are called in their tables. A join above may have chosen it already. */
static Status name_merged(Text *t, Using *u, const RangeItem *join, uint32_t i)
{
    ColumnOwner *own = join->name == NULL ? owner_of(t, join->columns[i].expr) : NULL;
    ColumnOwner *all[] = {own, owner_of(t, join->merged_from[2 * i]), owner_of(t, join->merged_from[2 * i + 1])};
    const bool chosen = own != NULL && own->merged != NULL;
    const char *name = chosen ? own->merged : join->merged[i];
    if (u->unique) {
        TRY(chosen ? take_as_is(t, &u->taken, name) : text_take_name(t, &u->taken, name, &name));
        TRY(PUSH(t->b, &u->names, name));
    }
    for (size_t k = 0; k < ARRAY_LEN(all); k++) {
        if (all[k] != NULL) {
            all[k]->merged = name;
        }
    }
    join->text->merged[i] = name;
    return ST_OK;
}

enum { WIDTHS_BYTES_MAX = 52 }; /* leaves room for a letter of the name, and for a number that makes it unique */

/* Proposes the alias of a function to name_item. Once a type has grown, the stored alias has the right numbers already. */
static Status name_function(Text *t, const FromNote *n)
{
    const char *plain = query_text_plain_alias(n->item->name);
    char name[CAT_NAME_MAX + 1];
    uint32_t n_composites = 0;
    size_t len = 0;
    for (uint32_t i = 0; i < n->n_calls && len <= WIDTHS_BYTES_MAX; i++) {
        n_composites += type_is_composite(&n->calls[i]->type) && n->calls[i]->type.domain >= OID_FIRST_NORMAL;
        len += (size_t)snprintf(name + len, sizeof name - len, "%c%u", i == 0 ? STORED_MARK : ',', n->widths[i]);
    }
    const bool by_position = t->form->stored && !bind_depends_exactly(t->b);
    if (!by_position || n->item->n_later > 0 || n_composites < 2 || len > WIDTHS_BYTES_MAX) {
        n->item->text->name = by_position ? n->item->name : plain;
        return ST_OK;
    }
    const int kept = (int)utf8_clip(plain, strlen(plain), CAT_NAME_MAX - len - 1);
    n->item->text->name = arena_printf(t->b->c.b.arena, "%s%c%.*s", name, STORED_MARK, kept, plain);
    return n->item->text->name != NULL ? ST_OK : ctx_nomem(t->b->cx, sizeof name);
}

static Status name_usings(Text *t, Using *u, const AstNode *node)
{
    const FromNote *n = note_find(t->b->notes, node);
    if (node->tag != AST_JOIN_EXPR) {
        return node->tag == AST_RANGE_FUNCTION && n->n_calls > 1 ? name_function(t, n) : ST_OK;
    }
    TRY(bind_deeper(t->b));
    for (uint32_t i = 0; n->item != NULL && i < n->item->n_merged; i++) {
        TRY(name_merged(t, u, n->item, i));
    }
    TRY(name_usings(t, u, ((const AstJoinExpr *)node)->left));
    return name_usings(t, u, ((const AstJoinExpr *)node)->right);
}

static Status name_using_alias(Text *t, const RangeItem *item)
{
    static const char made_up[] = {STORED_MARK, '\0'};
    const char *alias = item->using_alias;
    if (alias == NULL && has_bare_column(t, item)) {
        alias = made_up;
    }
    const bool written = alias != NULL && (t->form->stored || alias[0] != STORED_MARK);
    return written ? text_take_name(t, &t->names, alias, &item->text->using_alias) : ST_OK;
}

/* ---- items ---- */

/* What a column of a table is called now; a name that was written stays. */
static const char *own_name(const Text *t, const RangeItem *item, uint32_t i)
{
    bool table = item->rel != NULL && !t->form->stored && item_column_number(item, i) > item->written;
    return table ? item_column_own_name(item, i) : query_text_column_name(item, item->columns[i].name);
}

/* Names by which USING joins first: the others have to give way. */
static Status name_columns(const Text *t, const Using *u, const RangeItem *item, U64Map *taken, const char **names,
                           bool *out_changed)
{
    const bool has_whole_row = note_find(t->b->notes, item) != NULL; /* which shows the names */
    const bool keeps_names = item->rel == NULL && (t->form->stored || (has_whole_row && text_is_for_dump(t)));
    const char *mark = keeps_names ? REPEATED_MARK : "_";
    for (unsigned pass = 0; pass < 2; pass++) {
        for (uint32_t i = 0; pass == 1 && i < u->names.n; i++) {
            TRY(take_as_is(t, taken, u->names.v[i]));
        }
        for (uint32_t i = 0; i < item->n_columns; i++) {
            const ColumnOwner *o = owner_of(t, item->columns[i].expr);
            const char *merged = o != NULL && o->item == item ? o->merged : NULL;
            const char *own = own_name(t, item, i);
            if ((merged != NULL) != (pass == 0)) {
                continue;
            }
            TRY(take_name(t, taken, merged != NULL ? merged : own, mark, &names[i]));
            *out_changed |= strcmp(names[i], own) != 0;
        }
    }
    return ST_OK;
}

/* Columns that are newer than the stored query, which does not know them: a list of names has them, too. */
static Status name_newer(const Text *t, const RangeItem *item, U64Map *taken, const char **names, uint32_t *io_n)
{
    int16_t last = item->n_columns > 0 ? item->columns[item->n_columns - 1].attribute : 0;
    const bool lists = item->rel != NULL && !t->form->stored && item->version == 0;
    for (uint32_t i = (uint32_t)last; lists && i < item->rel->n_columns; i++) {
        if (!item->rel->columns[i].dropped) {
            TRY(text_take_name(t, taken, item->rel->columns[i].name, &names[(*io_n)++]));
        }
    }
    for (uint32_t i = 0; item->rel == NULL && !t->form->stored && i < item->n_later; i++) {
        TRY(text_take_name(t, taken, item->columns[item->n_columns + i].name, &names[(*io_n)++]));
    }
    return ST_OK;
}

static Status new_item_text(Text *t, RangeItem *item)
{
    const char **merged = ARENA_ARRAY(t->b->c.b.arena, const char *, item->n_merged + 1u);
    item->text = ARENA_NEW(t->b->c.b.arena, struct ItemText);
    if (item->text == NULL || merged == NULL) {
        return ctx_nomem(t->b->cx, sizeof *item->text);
    }
    item->text->merged = merged;
    return ST_OK;
}

static Status name_item(Text *t, const Using *u, RangeItem *item)
{
    Arena *a = t->b->c.b.arena;
    struct ItemText *x = item->text;
    uint32_t n_max = item->n_columns + (item->rel != NULL ? item->rel->n_columns : item->n_later);
    const char **names = ARENA_ARRAY(a, const char *, n_max + 1u);
    U64Map taken;
    if (names == NULL) {
        return ctx_nomem(t->b->cx, item->n_columns * sizeof *names);
    }
    const char *name = item->rel != NULL && !item->aliased && !t->form->stored ? item->rel->name : item->name;
    name = x->name != NULL ? x->name : name;
    TRY(name != NULL ? text_take_name(t, &t->names, name, &x->name) : ST_OK);
    TRY(name_using_alias(t, item));
    u64map_init(&taken, t->b->cx->budget);
    Status st = name_columns(t, u, item, &taken, names, &x->list);
    x->n_columns = item->n_columns;
    st = st == ST_OK ? name_newer(t, item, &taken, names, &x->n_columns) : st;
    u64map_done(&taken);
    x->list |= item->written > 0 || (item->is_join && u->unique);
    x->columns = names;
    return st;
}

static Status name_items(Text *t, Using *u, const Scope *s, const AstList *from)
{
    for (uint32_t i = 0; i < s->all.n; i++) {
        TRY(new_item_text(t, s->all.v[i]));
        u->unique |= !t->form->stored && has_bare_column(t, s->all.v[i]);
    }
    for (uint32_t i = 0; i < from->count; i++) {
        TRY(name_usings(t, u, from->items[i]));
    }
    for (uint32_t i = 0; i < s->all.n; i++) {
        TRY(name_item(t, u, s->all.v[i]));
    }
    return ST_OK;
}

Status text_names_begin(Text *t, const QueryNote *note, const AstList *from)
{
    Using u = {0};
    u64map_init(&u.taken, t->b->cx->budget);
    Status st = note != NULL ? name_items(t, &u, note->scope, from) : ST_OK;
    u64map_done(&u.taken);
    return st;
}

Status text_name_row(Text *t, RangeItem *item, const char *name)
{
    Arena *arena = t->b->c.b.arena;
    const char **names = ARENA_ARRAY(arena, const char *, item->n_columns + 1u);
    if (names == NULL) {
        return ctx_nomem(t->b->cx, item->n_columns * sizeof *names);
    }
    for (uint32_t i = 0; i < item->n_columns; i++) {
        const RangeColumn *c = &item->columns[i];
        names[i] = t->form->stored ? arena_printf(arena, "%c%d", STORED_MARK, c->attribute) : c->name;
        TRY(names[i] != NULL ? ST_OK : ctx_nomem(t->b->cx, CAT_NAME_MAX));
    }
    TRY(new_item_text(t, item));
    *item->text = (struct ItemText){.name = name, .columns = names, .n_columns = item->n_columns};
    return take_as_is(t, &t->names, name);
}

static void give_back(Text *t, const char *name)
{
    if (name != NULL) {
        (void)u64map_remove(&t->names, hash_of(name), NULL);
    }
}

void text_names_end(Text *t, const QueryNote *note)
{
    for (uint32_t i = 0; note != NULL && i < note->scope->all.n; i++) {
        give_back(t, note->scope->all.v[i]->text->name);
        give_back(t, note->scope->all.v[i]->text->using_alias);
    }
}

/* ---- columns ---- */

static const char *column_text(const RangeItem *item, ColumnId id)
{
    for (uint32_t i = 0; i < item->n_columns; i++) {
        const Expr *e = item->columns[i].expr;
        if (e->kind == EXPR_COLUMN && e->u.column == id) {
            return item->text->columns[i];
        }
    }
    return NULL;
}

const char *text_qualifier(const Text *t, const ColumnOwner *o)
{
    const struct ItemText *x = o->item->text;
    if (t->unqualified != NULL && t->query == t->unqualified) {
        return NULL;
    }
    return x->name == NULL && t->form->stored && o->merged != NULL ? x->using_alias : x->name;
}

const char *text_column(const ColumnOwner *o, ColumnId id)
{
    if (o->item == NULL || o->item->text == NULL) {
        return NULL;
    }
    const char *name = column_text(o->item, id);
    return name == NULL && (o->item->scan != NULL || o->item->returned != NULL) ? o->name : name; /* a system column */
}

static bool is_or_has(const Expr *record, const Expr *e)
{
    bool yes = record == e;
    for (uint32_t i = 0; !yes && record->kind == EXPR_ROW && e->kind == EXPR_COLUMN && i < record->nargs; i++) {
        yes = record->args[i]->kind == EXPR_COLUMN && record->args[i]->u.column == e->u.column;
    }
    return yes;
}

bool text_put_record(const Scope *s, const Expr *e, StrBuf *out)
{
    for (; s != NULL; s = s->parent) {
        for (uint32_t i = 0; i < s->all.n; i++) {
            const RangeItem *item = s->all.v[i];
            for (uint32_t k = 0; item->rows != NULL && item->text != NULL && k < item->n_columns; k++) {
                if (item->columns[k].expr->kind == EXPR_ROW && is_or_has(item->columns[k].expr, e)) {
                    catalog_quote(str_from(item->text->name), out);
                    strbuf_putc(out, '.');
                    catalog_quote(str_from(item->text->columns[k]), out);
                    return true;
                }
            }
        }
    }
    return false;
}
