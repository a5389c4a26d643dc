/*
 * types/extensions/postgis/formats/wkb.c: well-known binary (OGC 06-103r4, section 8), and PostGIS's extended form of it.
 *
 * ISO adds 1000 to the kind for Z and 2000 for M. The extended form has three flags instead, and may have an SRID. In
 * both, an empty point is one whose x and y are NaN.
 */
#include "types/extensions/postgis/formats/formats.h"

static const uint32_t HAS_Z = 0x80000000, HAS_M = 0x40000000, HAS_SRID = 0x20000000, CODE_MASK = 0x0fffffff;
enum { ISO_Z = 1000, ISO_M = 2000, ISO_END = 4000, ISO_KINDS = 18 };

/* ---- reading ---- */

typedef struct WkbReader {
    RowCall *r;
    Str bytes;
    size_t at;
    bool is_big_endian;
} WkbReader;

static Status invalid(const WkbReader *w, const char *why)
{
    return err_set(w->r->cx->err, ST_INVALID_BINARY_REPRESENTATION, "invalid WKB at byte %zu: %s", w->at, why);
}

static Status take(WkbReader *w, size_t n, const char **out)
{
    *out = w->bytes.p + w->at;
    if (n > w->bytes.len - w->at) {
        return invalid(w, "it ends too early");
    }
    w->at += n;
    return ST_OK;
}

static Status read_u32(WkbReader *w, uint32_t *out)
{
    const char *p;
    TRY(take(w, sizeof *out, &p));
    *out = w->is_big_endian ? load_be32(p) : load_u32(p);
    return ST_OK;
}

/* Reads the byte order, the type, the dims and the optional SRID of a WKB node. */
static Status read_head(WkbReader *w, Geom *out)
{
    const char *order;
    uint32_t word = 0, srid = 0;
    TRY(take(w, 1, &order));
    if ((uint8_t)*order > 1) {
        return invalid(w, "the byte order is neither 0 nor 1");
    }
    w->is_big_endian = *order == 0;
    TRY(read_u32(w, &word));
    const uint32_t code = word & CODE_MASK, kind = code % ISO_Z;
    if (code >= ISO_END || kind == GEOM_ANY || kind >= ISO_KINDS) {
        return invalid(w, "the type is not known");
    }
    if (kind >= GEOM_KINDS) {
        return geom_refuse_curves(w->r->cx->err);
    }
    out->kind = (uint8_t)kind;
    out->dims = ((word & HAS_Z) != 0 || code % ISO_M >= ISO_Z ? GEOM_Z : 0) |
                ((word & HAS_M) != 0 || code >= ISO_M ? GEOM_M : 0);
    if ((word & HAS_SRID) != 0) {
        TRY(read_u32(w, &srid));
    }
    return geom_set_srid(w->r->cx, out, (int32_t)srid);
}

static Status read_vertices(WkbReader *w, uint32_t n, Geom *io)
{
    const size_t bytes = (size_t)n * geom_stride(io->dims) * sizeof(double);
    const char *p;
    TRY(take(w, bytes, &p));
    if (w->is_big_endian) {
        char *swapped = row_alloc(w->r, bytes, 1);
        if (swapped == NULL) {
            return ST_OUT_OF_MEMORY;
        }
        for (size_t at = 0; at < bytes; at += sizeof(double)) {
            store_u64(swapped + at, load_be64(p + at));
        }
        p = swapped;
    }
    io->ordinates = (const Ordinate *)p;
    io->n = io->kind == GEOM_POINT && isnan(io->ordinates[0]) && isnan(io->ordinates[1]) ? 0 : n;
    return ST_OK;
}

/* Reads the vertices or parts of a WKB node whose header is in *io. */
static Status read_body(WkbReader *w, unsigned depth, Geom *io)
{
    uint32_t n = 1;
    if (io->kind != GEOM_POINT) {
        TRY(read_u32(w, &n));
    }
    if (!geom_has_parts(io)) {
        return read_vertices(w, n, io);
    }
    while (io->n < n) {
        Geom *part;
        TRY(geom_next_part(w->r, io, depth + 1, &part));
        if (io->kind != GEOM_POLYGON) {
            TRY(read_head(w, part));
        }
        if (part->dims != io->dims || (io->kind != GEOM_COLLECTION && part->kind != geom_part_kind(io->kind))) {
            return invalid(w, "a part has another type or other dimensions than its collection");
        }
        TRY(read_body(w, depth + 1, part));
    }
    return ST_OK;
}

/* As in PostGIS, bytes behind the value do not count. */
Status wkb_read(RowCall *r, Str bytes, Geom *out)
{
    WkbReader w = {.r = r, .bytes = bytes};
    *out = (Geom){0};
    TRY(read_head(&w, out));
    return read_body(&w, 1, out);
}

ROW_FN(from_wkb)
{
    Geom g;
    TRY(wkb_read(r, row_str(r, 0), &g));
    TRY(geom_check_lines(r->cx, &g));
    return geom_give_read(r, &g);
}

/* ---- writing ---- */

/* Appends an array of numbers in the byte order and encoding of `form`. `width` is the size of each, a power of two. */
static void put_numbers(const void *numbers, size_t bytes, size_t width, unsigned form, StrBuf *out)
{
    static const char digits[] = "0123456789ABCDEF";
    const size_t swap = form & WKB_BIG_ENDIAN ? width - 1 : 0;
    if ((form & (WKB_BIG_ENDIAN | WKB_HEX)) == 0) {
        strbuf_append(out, numbers, bytes);
    } else if (strbuf_reserve(out, 2 * bytes + 1)) {
        char *p = out->p + out->len;
        for (size_t i = 0; i < bytes; i++) {
            const uint8_t byte = ((const uint8_t *)numbers)[i ^ swap];
            if (form & WKB_HEX) {
                *p++ = digits[byte >> 4];
                *p++ = digits[byte & 15];
            } else {
                *p++ = (char)byte;
            }
        }
        *p = '\0';
        out->len = (size_t)(p - out->p);
    }
}

static void put_u32(uint32_t v, unsigned form, StrBuf *out)
{
    put_numbers(&v, sizeof v, sizeof v, form, out);
}

static void put_head(const Geom *g, int32_t srid, unsigned form, StrBuf *out)
{
    const uint8_t order = (form & WKB_BIG_ENDIAN) == 0;
    const uint32_t z = form & WKB_EXTENDED ? HAS_Z : ISO_Z, m = form & WKB_EXTENDED ? HAS_M : ISO_M;
    put_numbers(&order, 1, 1, form, out);
    put_u32(g->kind + (g->dims & GEOM_Z ? z : 0) + (g->dims & GEOM_M ? m : 0) + (srid != 0 ? HAS_SRID : 0), form, out);
    if (srid != 0) {
        put_u32((uint32_t)srid, form, out);
    }
}

static void put_body(const Geom *g, unsigned form, StrBuf *out)
{
    static const double nowhere[] = {(double)NAN, (double)NAN, (double)NAN, (double)NAN};
    const size_t vertex_bytes = geom_stride(g->dims) * sizeof(double);
    if (g->kind != GEOM_POINT) {
        put_u32(g->n, form, out);
    } else if (g->n == 0) {
        put_numbers(nowhere, vertex_bytes, sizeof(double), form, out);
    }
    if (!geom_has_parts(g) && g->n > 0) {
        put_numbers(g->ordinates, g->n * vertex_bytes, sizeof(double), form, out);
    }
    for (uint32_t i = 0; geom_has_parts(g) && i < g->n; i++) {
        if (g->kind != GEOM_POLYGON) {
            put_head(&g->parts[i], 0, form, out);
        }
        put_body(&g->parts[i], form, out);
    }
}

void wkb_write(const Geom *g, unsigned form, StrBuf *out)
{
    put_head(g, form & WKB_EXTENDED ? g->srid : 0, form, out);
    put_body(g, form, out);
}

static Status give_wkb(RowCall *r, unsigned form)
{
    Geom g;
    TRY(geom_arg(r, 0, &g));
    form |= r->n_args > 1 && str_eq_ascii_nocase(row_str(r, 1), STR_LIT("XDR")) ? WKB_BIG_ENDIAN : 0;
    wkb_write(&g, form | (r->fx->call->result.oid == OID_TEXT ? WKB_HEX : 0), &r->text);
    return ST_OK;
}

ROW_FN(as_wkb)
{
    return give_wkb(r, 0);
}

ROW_FN(as_ewkb)
{
    return give_wkb(r, WKB_EXTENDED);
}

KERNEL_LIST(gis_wkb_kernels, K("gis_from_wkb", k_from_wkb), K("gis_as_wkb", k_as_wkb), K("gis_as_ewkb", k_as_ewkb))
