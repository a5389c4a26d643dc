/*
 * types/extensions/postgis/formats/svg.c: writes the attributes of an SVG circle, or the data of a path. Its y grows downwards.
 */
#include "types/extensions/postgis/formats/formats.h"

#include "base/minmax.h"

/*
 * Appends a line or ring as SVG path data. Relative steps are those between rounded positions, so that their errors do
 * not add up.
 */
static Status put_path(RowCall *r, const Geom *g, bool is_ring, bool is_relative, int32_t decimals)
{
    const double scale = pow(10, fmin(decimals, DECIMALS_USUAL));
    Vertex from = {0};
    for (uint32_t i = 0; i + is_ring < g->n; i++) {
        Vertex v = geom_vertex(g, i);
        TRY(ctx_work(r->cx, WORK_NODE));
        if (is_relative) {
            v = (Vertex){.x = round(v.x * scale) / scale, .y = round(v.y * scale) / scale};
        }
        strbuf_puts(&r->text, i == 0 ? "M " : i > 1 ? " " : is_relative ? " l " : " L ");
        put_ordinates((double[]){v.x - from.x, from.y - v.y}, 2, ' ', decimals, &r->text);
        if (is_relative) {
            from = v;
        }
    }
    return row_give(r, str_from(!is_ring ? "" : is_relative ? " z" : " Z"));
}

/* Appends a node and its parts as SVG: attributes for points, and path data for the others. */
static Status put_node(RowCall *r, const Geom *g, bool is_ring, bool is_relative, int32_t decimals)
{
    const size_t begin = r->text.len;
    if (g->kind == GEOM_LINE) {
        return put_path(r, g, is_ring, is_relative, decimals);
    }
    for (int d = 0; g->kind == GEOM_POINT && g->n > 0 && d < 2; d++) {
        strbuf_printf(&r->text, "%s%c=\"", is_relative ? "" : "c", 'x' + d);
        put_ordinate(d == 0 ? g->ordinates[0] : -g->ordinates[1], decimals, &r->text);
        strbuf_puts(&r->text, d == 0 ? "\" " : "\"");
    }
    for (uint32_t i = 0; geom_has_parts(g) && i < g->n; i++) {
        if (g->parts[i].n > 0) {
            strbuf_append(&r->text,
                          g->kind == GEOM_COLLECTION   ? ";"
                          : g->kind == GEOM_MULTIPOINT ? ","
                                                       : " ",
                          r->text.len > begin);
            TRY(put_node(r, &g->parts[i], g->kind == GEOM_POLYGON, is_relative, decimals));
        }
    }
    return ctx_work(r->cx, WORK_NODE);
}

ROW_FN(as_svg)
{
    Geom g;
    const int32_t decimals = row_i32_or(r, 2, DECIMALS_USUAL);
    TRY(geom_or_text_arg(r, 0, &g));
    return put_node(r, &g, false, row_i32_or(r, 1, 0) != 0, MAX(decimals, 0));
}

KERNEL_LIST(gis_svg_kernels, K("gis_as_svg", k_as_svg))
