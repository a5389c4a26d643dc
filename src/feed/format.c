/*
 * feed/format.c: changed rows as text, JSON and jsonb, and in present columns (see format.h).
 */
#include "feed/format.h"

#include "feed/feed_int.h"
#include "types/json/json.h"
#include "types/json/json_exact.h"
#include "types/jsonb/jsonb.h"

/* An aligned copy of a value. The functions of types need an alignment that HeapValue.bytes does not have. */
typedef struct Aligned {
    uint64_t words[2] VALUE_ALIGNED;
} Aligned;

static Aligned aligned(const HeapValue *value)
{
    Aligned a;
    ASSERT(value->state == HEAP_PRESENT);
    memcpy(a.words, value->bytes, sizeof a.words);
    return a;
}

static Status appended(FnCtx *fx, const StrBuf *out)
{
    return out->failed ? ctx_nomem(fx->cx, out->len) : ST_OK;
}

const char *feed_op_name(FeedOp op)
{
    static const char *const names[] = {
        [FEED_INSERT] = "insert",       [FEED_UPDATE] = "update", [FEED_DELETE] = "delete",
        [FEED_TRUNCATE] = "truncate",   [FEED_SCHEMA] = "schema", [FEED_MESSAGE] = "message",
        [FEED_TRUNCATED_ROW] = "delete"};
    return names[op];
}

/* ---- values ---- */

Status feed_value_text(FnCtx *fx, const FeedTable *table, const FeedRow *row, unsigned column, StrBuf *out)
{
    const Aligned value = aligned(&row->values[column]);
    if (!table->columns[column].has_text) {
        return type_out(fx, &table->columns[column].value_type, value.words, out);
    }
    strbuf_append(out, row->texts[column].p, row->texts[column].len);
    return appended(fx, out);
}

/* Does the value still read as it did when it was captured? Its type may have been altered since. */
static Status reads_as_before(FnCtx *fx, const FeedColumn *c, const Aligned *value, Str text, bool *out_same)
{
    SessionFacts facts = session_facts_default;
    FnCtx plain = {.cx = fx->cx, .arena = fx->arena, .facts = &facts};
    StrBuf now;
    facts.names = fx->facts->names;
    strbuf_init(&now, fx->cx->budget);
    const Status st = type_out(&plain, &c->value_type, value->words, &now);
    *out_same = st == ST_OK && !now.failed && str_eq(strbuf_str(&now), text);
    strbuf_done(&now);
    return st;
}

/* An enum's binary form is its label, so the captured text serves whatever has become of the type. */
static Status send_users_value(FnCtx *fx, const FeedColumn *c, const Aligned *value, Str text, StrBuf *out,
                               bool *out_sent)
{
    if (type_is_enum(c->value_type.oid)) {
        const ValueType label_type = value_type_of(OID_TEXT);
        const StrView label = strview_make(text.p, (uint32_t)text.len);
        *out_sent = true;
        return type_send(fx, &label_type, &label, out);
    }
    const size_t from = out->len;
    bool is_same = false;
    Status st = reads_as_before(fx, c, value, text, &is_same);
    st = is_same ? type_send(fx, &c->value_type, value->words, out) : st;
    *out_sent = st == ST_OK && is_same;
    if (st == ST_OUT_OF_MEMORY || *out_sent) {
        return st;
    }
    err_clear(fx->cx->err);
    out->len = from;
    return ctx_poll(fx->cx);
}

Status feed_value_binary(FnCtx *fx, const FeedTable *table, const FeedRow *row, unsigned column, StrBuf *out,
                         bool *out_sent)
{
    const FeedColumn *c = &table->columns[column];
    const Aligned value = aligned(&row->values[column]);
    if (c->has_text) {
        return send_users_value(fx, c, &value, row->texts[column], out, out_sent);
    }
    *out_sent = c->value_type.oid != OID_ACLITEM && c->value_type.oid != type_array(OID_ACLITEM);
    return *out_sent ? type_send(fx, &c->value_type, value.words, out) : ST_OK;
}

/* A value of a user's type has its structure as long as the type is as it was. Afterwards it is a string. */
static Status put_users_value(FnCtx *fx, const FeedColumn *c, const Aligned *value, Str text, StrBuf *out)
{
    const size_t from = out->len;
    bool has_structure = false;
    Status st = type_is_enum(c->value_type.oid) ? ST_OK : reads_as_before(fx, c, value, text, &has_structure);
    st = has_structure ? json_put_exact(fx, &c->value_type, value->words, out) : st;
    if (st == ST_OUT_OF_MEMORY || (st == ST_OK && has_structure)) {
        return st;
    }
    err_clear(fx->cx->err);
    out->len = from;
    json_put_string(text, out);
    return ctx_poll(fx->cx);
}

static Status put_value(FnCtx *fx, const FeedColumn *c, const FeedRow *row, unsigned column, StrBuf *out)
{
    if (row->values[column].state == HEAP_NULL) {
        strbuf_puts(out, "null");
        return ST_OK;
    }
    const Aligned value = aligned(&row->values[column]);
    return c->has_text ? put_users_value(fx, c, &value, row->texts[column], out)
                       : json_put_exact(fx, &c->value_type, value.words, out);
}

/* ---- JSON ---- */

Status feed_row_json(FnCtx *fx, const FeedTable *table, const FeedRow *row, StrBuf *out)
{
    bool is_first = true;
    strbuf_putc(out, '{');
    for (unsigned i = 0; i < table->n_columns; i++) {
        if (row->values[i].state == HEAP_OVERFLOW) {
            continue;
        }
        if (!is_first) {
            strbuf_putc(out, ',');
        }
        is_first = false;
        json_put_string(str_from(table->columns[i].name), out);
        strbuf_putc(out, ':');
        const size_t from = out->len;
        TRY(put_value(fx, &table->columns[i], row, i, out));
        for (size_t k = from; table->columns[i].value_type.phys == P_STR && k < out->len; k++) {
            /* A value of type json may have line ends between its tokens, which would end a server-sent event. */
            out->p[k] = out->p[k] == '\n' || out->p[k] == '\r' ? ' ' : out->p[k];
        }
    }
    strbuf_putc(out, '}');
    return appended(fx, out);
}

static void put_schema(const FeedChange *change, StrBuf *out)
{
    const FeedTable *t = change->table;
    const char *comma = "";
    strbuf_puts(out, "{\"columns\":[");
    for (unsigned i = 0; i < t->n_columns; i++) {
        strbuf_puts(out, i > 0 ? ",{\"name\":" : "{\"name\":");
        json_put_string(str_from(t->columns[i].name), out);
        strbuf_puts(out, ",\"type\":");
        json_put_string(str_from(t->columns[i].type_name), out);
        strbuf_putc(out, '}');
    }
    strbuf_puts(out, "],\"key\":[");
    for (unsigned i = 0; i < t->n_columns; i++) {
        if (t->columns[i].in_key) {
            strbuf_puts(out, comma);
            json_put_string(str_from(t->columns[i].name), out);
            comma = ",";
        }
    }
    strbuf_puts(out, (change->flags & FEED_REWRITTEN) != 0 ? "],\"rewritten\":true}" : "],\"rewritten\":false}");
}

Status feed_change_json(FnCtx *fx, const FeedChange *change, bool is_new, StrBuf *out)
{
    const FeedRow *row = is_new ? &change->new_row : &change->old_row;
    if (change->op == FEED_SCHEMA && is_new == ((change->flags & FEED_DROPPED) == 0)) {
        put_schema(change, out);
        return appended(fx, out);
    }
    return row->values != NULL ? feed_row_json(fx, change->table, row, out) : ST_OK;
}

/* ---- jsonb ---- */

static Status parse_buffer(FnCtx *fx, Status st, StrBuf *json, Str *out)
{
    const char *copy = st == ST_OK && !json->failed ? arena_copy(fx->arena, json->p, json->len) : NULL;
    const size_t len = json->len;
    strbuf_done(json);
    TRY(st);
    return copy != NULL ? jsonb_parse(fx, (Str){copy, len}, out) : ctx_nomem(fx->cx, len);
}

static Status value_jsonb(FnCtx *fx, const FeedColumn *c, const FeedRow *row, unsigned column, Str *out)
{
    StrBuf json;
    if (row->values[column].state == HEAP_NULL) {
        *out = jsonb_constant(JSONB_NULL);
        return ST_OK;
    }
    if (c->has_text || type_holds_geometry(&c->value_type)) {
        strbuf_init(&json, fx->cx->budget);
        return parse_buffer(fx, put_value(fx, c, row, column, &json), &json, out);
    }
    Aligned *value = arena_alloc(fx->arena, sizeof *value); /* the result may point into it */
    TRY(value != NULL ? ST_OK : ctx_nomem(fx->cx, sizeof *value));
    *value = aligned(&row->values[column]);
    const Status st = jsonb_of_value(fx, &c->value_type, value->words, out);
    if (st == ST_OK || st == ST_OUT_OF_MEMORY || c->value_type.oid != OID_JSON) {
        return st;
    }
    /* jsonb cannot hold every json, such as \u0000. One such row must not stop the feed for good. */
    err_clear(fx->cx->err);
    TRY(ctx_poll(fx->cx));
    return jsonb_of_string(fx, cat_get_str(&row->values[column]), out);
}

static Status row_jsonb(FnCtx *fx, const FeedTable *table, const FeedRow *row, Str *out)
{
    JsonbMembers members = {0};
    for (unsigned i = 0; i < table->n_columns; i++) {
        Str value = {0};
        if (row->values[i].state != HEAP_OVERFLOW) {
            TRY(value_jsonb(fx, &table->columns[i], row, i, &value));
            TRY(jsonb_add(fx, &members, str_from(table->columns[i].name), value));
        }
    }
    return jsonb_make(fx, JSONB_OBJECT, members.v, members.n, out);
}

Status feed_change_jsonb(FnCtx *fx, const FeedChange *change, bool is_new, Arena *arena, HeapValue *out_value)
{
    const FeedRow *row = is_new ? &change->new_row : &change->old_row;
    FnCtx into = *fx;
    Str value = {0};
    StrBuf json;
    into.arena = arena;
    if (row->values != NULL) {
        TRY(row_jsonb(&into, change->table, row, &value));
    } else if (change->op == FEED_SCHEMA && is_new == ((change->flags & FEED_DROPPED) == 0)) {
        strbuf_init(&json, fx->cx->budget);
        put_schema(change, &json);
        TRY(parse_buffer(&into, ST_OK, &json, &value));
    }
    *out_value = value.p != NULL ? cat_str(value) : heap_null();
    return ST_OK;
}

/* ---- present columns ---- */

/* The number of the column with this attnum, or n_columns. */
static unsigned column_of(const FeedTable *table, int16_t attnum)
{
    unsigned low = 0, high = table->n_columns;
    while (low < high) {
        const unsigned middle = (low + high) / 2;
        if (table->columns[middle].attnum < attnum) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low < table->n_columns && table->columns[low].attnum == attnum ? low : table->n_columns;
}

static Status refuse_column(Ctx *cx, const CatRelation *rel, const CatColumn *c)
{
    return err_set(cx->err, ST_SNAPSHOT_TOO_OLD, "column \"%s\" of table \"%s\" has been rewritten since that change",
                   c->name, rel->name);
}

static bool is_text(Oid type)
{
    return type == OID_TEXT || type == OID_VARCHAR;
}

/* Is a value of the old type one of the new type? */
static bool same_form(const ValueType *old, const ValueType *now)
{
    const bool same_type = old->oid == now->oid && (!type_holds_records(old->oid) || old->domain == now->domain);
    return (same_type || (is_text(old->oid) && is_text(now->oid))) && old->phys == now->phys &&
           old->scale == now->scale;
}

/*
 * Finds the attnum of the ancestor's column `c` in the changed table, by name. It searches `own`, the changed table as
 * it is now. If that table has been dropped (`own` is NULL), it searches the description `table`.
 */
static int16_t attnum_by_name(const FeedTable *table, const CatRelation *own, const CatColumn *c)
{
    if (own != NULL) {
        const CatColumn *found = column_named(own, c->name, c->attnum);
        return found != NULL ? found->attnum : 0;
    }
    for (unsigned step = 0; step < table->n_columns; step++) { /* usually it has the same place */
        const FeedColumn *found = &table->columns[((unsigned)c->attnum - 1 + step) % table->n_columns];
        if (strcmp(found->name, c->name) == 0) {
            return found->attnum;
        }
    }
    return 0;
}

static Status map_row(Ctx *cx, const FeedTable *table, const FeedRow *row, const CatRelation *own,
                      const CatRelation *rel, bool omits_rewritten, HeapValue *out_values)
{
    const HeapLayout *layout = heap_newest(&rel->shape);
    for (unsigned i = 0; i < rel->n_columns; i++) {
        const CatColumn *c = &rel->columns[i];
        if (c->dropped) {
            out_values[i] = heap_null();
            continue;
        }
        const unsigned column = column_of(table, rel == own ? c->attnum : attnum_by_name(table, own, c));
        if (column == table->n_columns) {
            out_values[i] = layout->columns[c->physical].fill;
        } else if (same_form(&table->columns[column].value_type, &c->value_type)) {
            out_values[i] = row->values[column];
        } else if (omits_rewritten) {
            out_values[i] = (HeapValue){.bytes = {0}, .state = HEAP_OVERFLOW};
        } else {
            return refuse_column(cx, rel, c);
        }
    }
    return ST_OK;
}

static Status row_in(Ctx *cx, CatView *v, const FeedTable *table, const FeedRow *row, const CatRelation *rel,
                     bool omits_rewritten, HeapValue *out_values)
{
    CatRelation *own = NULL;
    if (rel->oid == table->oid) {
        return map_row(cx, table, row, rel, rel, omits_rewritten, out_values);
    }
    Status st = catalog_relation(cx, v, table->oid, &own);
    st = st == ST_OK || st == ST_UNDEFINED_TABLE ? map_row(cx, table, row, own, rel, omits_rewritten, out_values) : st;
    catalog_release(own);
    return st;
}

Status feed_row_in(Ctx *cx, CatView *v, const FeedTable *table, const FeedRow *row, const CatRelation *rel,
                   HeapValue *out_values)
{
    return row_in(cx, v, table, row, rel, false, out_values);
}

Status feed_row_known_in(Ctx *cx, CatView *v, const FeedTable *table, const FeedRow *row, const CatRelation *rel,
                         HeapValue *out_values)
{
    return row_in(cx, v, table, row, rel, true, out_values);
}

/*
 * A table that has left its ancestor `rel` no longer follows its DDL, so a name may mean another column by now. Returns
 * whether the description has the ancestor's attnums to use instead.
 */
static bool is_matched_by_attnum(const FeedTable *table, const CatRelation *own, const CatRelation *rel)
{
    const bool has_left = own == NULL || (own->n_parents == 0 && own->oid != rel->oid);
    bool has_attnums = false;
    for (unsigned i = 0; i < table->n_columns && !has_attnums; i++) {
        has_attnums = table->columns[i].top_attnum != 0;
    }
    return has_left && has_attnums && table->n_ancestors > 0 && table->ancestors[table->n_ancestors - 1] == rel->oid;
}

static void keep_inherited(const FeedTable *table, const FeedRow *row, const CatRelation *own, const CatRelation *rel,
                           HeapValue *out_values)
{
    const bool by_attnum = is_matched_by_attnum(table, own, rel);
    for (unsigned i = 0; i < table->n_columns; i++) {
        const int16_t attnum = table->columns[i].top_attnum;
        const bool is_kept = by_attnum && attnum > 0 && attnum <= rel->n_columns && !rel->columns[attnum - 1].dropped;
        out_values[i] = is_kept ? row->values[i] : (HeapValue){.bytes = {0}, .state = HEAP_OVERFLOW};
    }
    for (const CatColumn *c = rel->columns; !by_attnum && c < rel->columns + rel->n_columns; c++) {
        const unsigned column = c->dropped ? table->n_columns : column_of(table, attnum_by_name(table, own, c));
        if (column < table->n_columns) {
            out_values[column] = row->values[column];
        }
    }
}

Status feed_row_narrow(Ctx *cx, CatView *v, const FeedTable *table, const CatRelation *rel, FeedRow *io_row)
{
    CatRelation *own = NULL;
    if (io_row->values == NULL) {
        return ST_OK;
    }
    HeapValue *values = ARENA_ARRAY(cx->arena, HeapValue, table->n_columns + 1u);
    if (values == NULL) {
        return ctx_nomem(cx, table->n_columns * sizeof *values);
    }
    const Status st = catalog_relation(cx, v, table->oid, &own);
    TRY(st == ST_UNDEFINED_TABLE ? ST_OK : st);
    keep_inherited(table, io_row, own, rel, values);
    catalog_release(own);
    io_row->values = values;
    return ST_OK;
}

Status feed_row_hide_dropped_fields(Ctx *cx, CatView *v, const FeedTable *table, FeedRow *io_row)
{
    HeapValue *values = NULL;
    for (unsigned i = 0; io_row->values != NULL && i < table->n_columns; i++) {
        const FeedColumn *c = &table->columns[i];
        uint32_t now = 0;
        if (!c->has_text || io_row->values[i].state != HEAP_PRESENT) {
            continue;
        }
        TRY(description_hash_dropped_fields(cx, v, &c->value_type, &now));
        if (now != c->dropped_fields) {
            values = values != NULL ? values : arena_copy(cx->arena, io_row->values, table->n_columns * sizeof *values);
            if (values == NULL) {
                return ctx_nomem(cx, table->n_columns * sizeof *values);
            }
            values[i] = (HeapValue){.bytes = {0}, .state = HEAP_OVERFLOW};
            io_row->values = values;
        }
    }
    return ST_OK;
}
