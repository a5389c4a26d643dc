/*
 * The readers of WKT, WKB and GeoJSON. Each gets the whole input. What one accepts must come back equal from its stored
 * form and from EWKB in the other byte order, as a dump needs, and must be written as valid JSON.
 */
#include "types/extensions/postgis/formats/formats.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static Status through_wkb(RowCall *r, Str bytes, unsigned form, Str *out)
{
    Geom g;
    TRY(wkb_read(r, bytes, &g));
    strbuf_reset(&r->text);
    TRY(geom_give(r, &g));
    const StrView stored = strview_make(arena_copy(r->arena, r->text.p, r->text.len), (uint32_t)r->text.len);
    strbuf_reset(&r->text);
    TRY(geometry_to_json(r->fx, NULL, &stored, &r->text));
    TRY(json_check(r->cx, strbuf_str(&r->text)));
    TRY(geom_read(r, strview_str(&stored), &g));
    strbuf_reset(&r->text);
    wkb_write(&g, form, &r->text);
    *out = (Str){arena_copy(r->arena, r->text.p, r->text.len), r->text.len};
    return ST_OK;
}

static void check(RowCall *r, const Geom *g)
{
    Str first = {0}, swapped = {0}, again = {0};
    strbuf_reset(&r->text);
    wkb_write(g, WKB_EXTENDED, &r->text);
    ASSERT(through_wkb(r, (Str){arena_copy(r->arena, r->text.p, r->text.len), r->text.len}, WKB_EXTENDED, &first) ==
           ST_OK);
    ASSERT(through_wkb(r, first, WKB_EXTENDED | WKB_BIG_ENDIAN, &swapped) == ST_OK);
    ASSERT(through_wkb(r, swapped, WKB_EXTENDED, &again) == ST_OK);
    ASSERT(str_eq(first, again));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static Status (*const readers[])(RowCall *, Str, Geom *) = {wkb_read, wkt_read, geojson_read};
    const Str input = {(const char *)data, size};
    Budget budget;
    Arena arena;
    Error err;
    Ctx cx;
    budget_init(&budget, "fuzz", NULL, 0, 0);
    arena_init(&arena, &budget, 4096);
    ctx_init(&cx, &err, &budget, &arena);
    FnCtx fx = {.cx = &cx, .arena = &arena, .facts = &session_facts_default};
    RowCall r = {.fx = &fx, .cx = &cx, .arena = &arena};
    strbuf_init(&r.text, &budget);
    for (size_t i = 0; i < (utf8_valid(input.p, size, NULL) ? ARRAY_LEN(readers) : 1); i++) {
        Geom g;
        err_clear(&err);
        const Status st = readers[i](&r, input, &g);
        ASSERT(st == err.status);
        if (st == ST_OK) {
            check(&r, &g);
        }
    }
    strbuf_done(&r.text);
    arena_done(&arena);
    budget_done(&budget);
    return 0;
}
