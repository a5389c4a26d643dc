/*
 * logical/published.c: the stored form of a table's publications (see published.h).
 */
#include "logical/published.h"

#include "base/try.h"

static bool needs_table(const CatPublished *p)
{
    return p->level > 0 || p->filter != NULL;
}

/* ---- writing ---- */

static void put_number(StrBuf *out, uint32_t n)
{
    strbuf_append(out, &n, sizeof n);
}

static void put_text(StrBuf *out, const char *text)
{
    strbuf_append(out, text, strlen(text) + 1);
}

static Status put_table(Ctx *cx, CatView *v, const CatRelation *rel, StrBuf *out)
{
    CatObject schema;
    uint32_t n = 0;
    TRY(catalog_object(cx, v, CAT_SCHEMA, rel->schema, &schema));
    for (uint16_t i = 0; i < rel->n_columns; i++) {
        n += !rel->columns[i].dropped;
    }
    put_number(out, rel->oid);
    put_text(out, schema.oid != 0 ? schema.name : "");
    put_text(out, rel->name);
    put_number(out, (uint8_t)rel->replica_identity);
    put_number(out, n);
    for (const CatColumn *c = rel->columns; c < rel->columns + rel->n_columns; c++) {
        if (!c->dropped) {
            put_text(out, c->name);
            put_number(out, (uint32_t)c->attnum);
            put_number(out, c->collation);
            put_number(out, cat_in_identity(rel, c->attnum));
        }
    }
    return ST_OK;
}

static Status put_published(Ctx *cx, CatView *v, const CatRelation *rel, const CatPublished *p, StrBuf *out)
{
    CatRelation *ancestor = NULL;
    Status st = p->level > 0 ? catalog_relation(cx, v, p->as, &ancestor) : ST_OK;
    if (st != ST_OK) {
        return st == ST_UNDEFINED_TABLE ? ST_OK : st; /* the statement is dropping the whole tree */
    }
    put_text(out, p->name);
    put_number(out, p->actions);
    put_number(out, p->via_root);
    put_number(out, p->level);
    put_text(out, p->filter != NULL ? p->filter : "");
    put_number(out, p->n_columns);
    for (uint16_t i = 0; i < p->n_columns; i++) {
        put_number(out, (uint32_t)p->columns[i]);
    }
    st = needs_table(p) ? put_table(cx, v, ancestor != NULL ? ancestor : rel, out) : ST_OK;
    catalog_release(ancestor);
    return st;
}

/* A publication may have changed since the statement took `rel`, as that does not wait for writers. */
Status published_describe(Ctx *cx, CatView *v, const CatRelation *rel, StrBuf *out)
{
    CatRelation *newest = NULL;
    Status st = catalog_relation(cx, v, rel->oid, &newest);
    if (st != ST_OK) {
        return st == ST_UNDEFINED_TABLE ? ST_OK : st;
    }
    for (uint32_t i = 0; st == ST_OK && newest->publishing != NULL && i < newest->publishing->n; i++) {
        st = put_published(cx, v, rel, &newest->publishing->v[i], out);
    }
    catalog_release(newest);
    return st == ST_OK && out->failed ? ctx_nomem(cx, out->len) : st;
}

/* ---- reading ---- */

/* After damage it yields zeros and empty texts, so a series of reads is checked once. */
typedef struct Input {
    Str rest;
    bool damaged;
} Input;

static uint32_t take_number(Input *in, uint32_t max)
{
    const uint32_t n = in->rest.len >= sizeof n ? load_u32(in->rest.p) : 0;
    in->damaged |= in->rest.len < sizeof n || n > max;
    if (in->damaged) {
        return 0;
    }
    in->rest = (Str){in->rest.p + sizeof n, in->rest.len - sizeof n};
    return n;
}

static const char *take_text(Input *in)
{
    const char *text = in->rest.p, *end = memchr(text, '\0', in->rest.len);
    in->damaged |= end == NULL;
    if (end == NULL) {
        return "";
    }
    in->rest = (Str){end + 1, in->rest.len - (size_t)(end + 1 - text)};
    return text;
}

static int16_t take_attnum(Input *in, int16_t previous)
{
    const int16_t attnum = (int16_t)take_number(in, HEAP_COLUMNS_MAX);
    in->damaged |= attnum <= previous;
    return attnum;
}

static Status take_table(Ctx *cx, Arena *arena, Input *in, PublishedTable *out)
{
    out->oid = take_number(in, UINT32_MAX);
    out->schema = take_text(in);
    out->name = take_text(in);
    out->identity = (char)take_number(in, INT8_MAX);
    out->n_columns = (uint16_t)take_number(in, HEAP_COLUMNS_MAX);
    PublishedColumn *columns = ARENA_ARRAY(arena, PublishedColumn, out->n_columns + 1U);
    if (columns == NULL) {
        return ctx_nomem(cx, out->n_columns * sizeof *columns);
    }
    for (uint16_t i = 0; i < out->n_columns; i++) {
        columns[i].name = take_text(in);
        columns[i].attnum = take_attnum(in, i > 0 ? columns[i - 1].attnum : 0);
        columns[i].collation = take_number(in, UINT32_MAX);
        columns[i].in_identity = take_number(in, 1) != 0;
    }
    out->columns = columns;
    return ST_OK;
}

static Status take_published(Ctx *cx, Arena *arena, Input *in, Published *out)
{
    CatPublished *p = &out->how;
    *out = (Published){.how.name = take_text(in)};
    p->actions = (uint8_t)take_number(in, PUBLISH_ALL);
    p->via_root = take_number(in, 1) != 0;
    p->level = (uint16_t)take_number(in, UINT16_MAX);
    const char *filter = take_text(in);
    p->filter = filter[0] != '\0' ? filter : NULL;
    p->n_columns = (uint16_t)take_number(in, HEAP_COLUMNS_MAX);
    int16_t *columns = ARENA_ARRAY(arena, int16_t, p->n_columns + 1U);
    if (columns == NULL) {
        return ctx_nomem(cx, p->n_columns * sizeof *columns);
    }
    for (uint16_t i = 0; i < p->n_columns; i++) {
        columns[i] = take_attnum(in, i > 0 ? columns[i - 1] : 0);
    }
    p->columns = columns;
    return needs_table(p) ? take_table(cx, arena, in, &out->as) : ST_OK;
}

Status published_read(Ctx *cx, Arena *arena, Str bytes, Published **out, uint32_t *out_n)
{
    VEC(Published) all = {.budget = cx->budget};
    Input in = {{bytes.len > 0 ? arena_copy(arena, bytes.p, bytes.len) : "", bytes.len}, false};
    Status st = ST_OK;
    *out_n = 0;
    if (in.rest.p == NULL) {
        return ctx_nomem(cx, bytes.len);
    }
    while (st == ST_OK && in.rest.len > 0 && !in.damaged) {
        Published one;
        st = take_published(cx, arena, &in, &one);
        st = st != ST_OK || VEC_PUSH(&all, one) ? st : ctx_nomem(cx, sizeof one);
    }
    if (st == ST_OK && in.damaged) {
        st = err_set(cx->err, ST_CORRUPTED, "the stored publications of a table are damaged");
    }
    *out = st == ST_OK && all.n > 0 ? arena_copy(arena, all.v, all.n * sizeof *all.v) : NULL;
    *out_n = *out != NULL ? (uint32_t)all.n : 0;
    st = st == ST_OK && *out_n != all.n ? ctx_nomem(cx, all.n * sizeof *all.v) : st;
    VEC_DONE(&all);
    return st;
}
