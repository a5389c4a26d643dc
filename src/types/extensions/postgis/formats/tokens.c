/*
 * types/extensions/postgis/formats/tokens.c: the numbers, words and checks that the forms share.
 */
#include "base/minmax.h"
#include "types/extensions/postgis/formats/formats.h"
#include "types/text/float_digits.h"
#include "types/text/text_format.h"

/* ---- writing ---- */

static int count_digits(uint64_t v)
{
    int n = 1;
    for (; v >= 10; v /= 10) {
        n++;
    }
    return n;
}

/* Rounds the decimal, half to even, and drops its last zeros. */
static FloatDigits round_decimal(FloatDigits d, int32_t decimals)
{
    unsigned last = 0;
    bool has_more = false;
    for (; - d.exponent > decimals; d.exponent++, d.digits /= 10) {
        has_more |= last != 0;
        last = (unsigned)(d.digits % 10);
    }
    d.digits += last > 5 || (last == 5 && (has_more || d.digits % 2 == 1));
    for (; d.exponent < 0 && d.digits % 10 == 0; d.exponent++) {
        d.digits /= 10;
    }
    return d;
}

static void put_decimal(FloatDigits d, bool is_negative, StrBuf *out)
{
    char text[48], *const end = text + sizeof text, *p = end;
    strbuf_append(out, "-", is_negative && d.digits > 0);
    for (; d.exponent > 0; d.exponent--) {
        *--p = '0';
    }
    for (; d.digits > 0 || d.exponent <= 0; d.digits /= 10) {
        *--p = (char)('0' + d.digits % 10);
        if (++d.exponent == 0) {
            *--p = '.';
        }
    }
    strbuf_append(out, p, (size_t)(end - p));
}

void put_ordinate(double v, int32_t decimals, StrBuf *out)
{
    if (v == 0 || !isfinite(v)) {
        strbuf_puts(out, v == 0 ? "0" : isnan(v) ? "NaN" : v > 0 ? "Infinity" : "-Infinity");
        return;
    }
    FloatDigits d = float8_digits(fabs(v));
    const int power = fabs(v) <= 1e-8 || fabs(v) >= 1e15 ? d.exponent + count_digits(d.digits) - 1 : 0;
    d.exponent -= power;
    put_decimal(round_decimal(d, MAX(decimals, 0)), v < 0, out);
    if (power != 0) {
        strbuf_printf(out, "e%+d", power);
    }
}

void put_ordinates(const Ordinate *v, size_t n, char between, int32_t decimals, StrBuf *out)
{
    for (size_t i = 0; i < n; i++) {
        strbuf_append(out, &between, i > 0);
        put_ordinate(v[i], decimals, out);
    }
}

/* ---- reading ---- */

static Str after_blanks(Str s)
{
    while (s.len > 0 && ascii_space(*s.p)) {
        s = (Str){s.p + 1, s.len - 1};
    }
    return s;
}

bool take_text(Str *io, const char *text)
{
    const Str s = after_blanks(*io), wanted = str_from(text);
    if (s.len < wanted.len || !str_eq_ascii_nocase((Str){s.p, wanted.len}, wanted)) {
        return false;
    }
    *io = (Str){s.p + wanted.len, s.len - wanted.len};
    return true;
}

bool take_number(Str *io, double *out)
{
    const Str s = after_blanks(*io);
    size_t len = 0;
    while (len < s.len && (ascii_digit(s.p[len]) || (s.p[len] != '\0' && strchr(".-+eE", s.p[len]) != NULL))) {
        len++;
    }
    if (len == 0 && take_text(io, "NaN")) {
        *out = (double)NAN;
        return true;
    }
    if (len == 0 || float8_parse(NULL, (Str){s.p, len}, out) != ST_OK) {
        return false;
    }
    *io = (Str){s.p + len, s.len - len};
    return true;
}

Status geom_refuse_curves(Error *err)
{
    return err_set(err, ST_FEATURE_NOT_SUPPORTED, "curves, triangles and polyhedral surfaces are not supported");
}

Status take_kind(Str *io, Error *err, unsigned *out_kind)
{
    static const char *const refused[] = {"CircularString", "CompoundCurve",     "CurvePolygon", "MultiCurve",
                                          "MultiSurface",   "PolyhedralSurface", "Triangle",     "Tin"};
    for (unsigned i = 1; i <= GEOM_KINDS; i++) { /* Geometry comes after GeometryCollection. */
        if (take_text(io, geom_kind_names[i % GEOM_KINDS])) {
            *out_kind = i % GEOM_KINDS;
            return ST_OK;
        }
    }
    for (size_t i = 0; i < ARRAY_LEN(refused); i++) {
        if (take_text(io, refused[i])) {
            return geom_refuse_curves(err);
        }
    }
    return ST_NOT_FOUND;
}

unsigned take_dims(Str *io)
{
    const unsigned z = take_text(io, "Z") ? GEOM_Z : 0;
    return z | (take_text(io, "M") ? GEOM_M : 0);
}

Status geom_next_part(RowCall *r, Geom *io, unsigned depth, Geom **out_part)
{
    TRY(geom_check_depth(r->cx, depth));
    if ((io->n & (io->n - 1)) == 0) {
        TRY(geom_reserve(r, io, io->n > 0 ? 2 * (size_t)io->n : 1));
    }
    *out_part = &io->parts[io->n++];
    **out_part = geom_like(io, geom_part_kind(io->kind));
    return ctx_work(r->cx, sizeof(Geom));
}

static bool is_ring(const Geom *g)
{
    if (g->n < 4) {
        return false;
    }
    const Vertex first = geom_vertex(g, 0), last = geom_vertex(g, g->n - 1);
    return !islessgreater(first.x, last.x) && !islessgreater(first.y, last.y);
}

Status geom_check_lines(Ctx *cx, const Geom *g)
{
    for (uint32_t i = 0; geom_has_parts(g) && i < g->n; i++) {
        if (g->kind == GEOM_POLYGON && !is_ring(&g->parts[i])) {
            return GEOM_INVALID(cx, "a ring needs at least four points, and must end where it begins");
        }
        TRY(geom_check_lines(cx, &g->parts[i]));
    }
    return g->kind == GEOM_LINE && g->n == 1 ? GEOM_INVALID(cx, "a line needs at least two points") : ST_OK;
}
