/*
 * types/extensions/postgis/index/operators.c: the operators on the boxes of geometries. They ignore SRIDs.
 */
#include <float.h>

#include "types/extensions/postgis/index/index.h"

/* The result is an expression of the boxes p and q. `otherwise` applies unless both values have one. */
#define OF_BOXES(name, type, result, otherwise)                                                                        \
    KERNEL2(k_##name, StrView, StrView, type, FloatBox p = {0}; FloatBox q = {0};                                      \
            const bool has_p = float_box_of(strview_str(&a), &p);                                                      \
            const bool has_q = float_box_of(strview_str(&b), &q); r = has_p && has_q ? (result) : (otherwise);)

static double gap(const FloatBox *p, const FloatBox *q, unsigned d)
{
    return fmax(0, fmax((double)p->low[d] - (double)q->high[d], (double)q->low[d] - (double)p->high[d]));
}

OF_BOXES(overlaps, uint8_t, float_boxes_meet(&p, &q), false)
OF_BOXES(contains, uint8_t, float_box_holds(&p, &q), false)
OF_BOXES(within, uint8_t, float_box_holds(&q, &p), false)
OF_BOXES(same, uint8_t, float_box_holds(&p, &q) && float_box_holds(&q, &p), has_p == has_q)
OF_BOXES(left, uint8_t, p.high[0] < q.low[0], false)
OF_BOXES(right, uint8_t, p.low[0] > q.high[0], false)
OF_BOXES(below, uint8_t, p.high[1] < q.low[1], false)
OF_BOXES(above, uint8_t, p.low[1] > q.high[1], false)
OF_BOXES(overleft, uint8_t, p.high[0] <= q.high[0], false)
OF_BOXES(overright, uint8_t, p.low[0] >= q.low[0], false)
OF_BOXES(overbelow, uint8_t, p.high[1] <= q.high[1], false)
OF_BOXES(overabove, uint8_t, p.low[1] >= q.low[1], false)
OF_BOXES(distance, double, fmin(FLT_MAX, hypot(gap(&p, &q, 0), gap(&p, &q, 1))), (double)FLT_MAX)

/* Widens a box whose dimensions are z and m. One that the value lacks has no limits. */
static void widen_by_zm(const Geom *g, FloatBox *io)
{
    for (uint32_t i = 0; i < g->n; i++) {
        if (geom_has_parts(g)) {
            widen_by_zm(&g->parts[i], io);
            continue;
        }
        const Vertex v = geom_vertex(g, i);
        for (unsigned d = 0; d < 2; d++) {
            const bool has = (g->dims & (d == 0 ? GEOM_Z : GEOM_M)) != 0;
            const double at = d == 0 ? v.z : v.m;
            io->low[d] = fminf(io->low[d], has ? float_below(at) : -INFINITY);
            io->high[d] = fmaxf(io->high[d], has ? -float_below(-at) : INFINITY);
        }
    }
}

ROW_FN(overlaps_nd)
{
    FloatBox boxes[2];
    r->value.b = float_box_of(row_str(r, 0), &boxes[0]) && float_box_of(row_str(r, 1), &boxes[1]) &&
                 float_boxes_meet(&boxes[0], &boxes[1]);
    if (!r->value.b) {
        return ST_OK;
    }
    for (unsigned i = 0; i < 2; i++) {
        Geom g;
        TRY(geom_arg(r, i, &g));
        boxes[i] = (FloatBox){{INFINITY, INFINITY}, {-INFINITY, -INFINITY}};
        widen_by_zm(&g, &boxes[i]);
    }
    r->value.b = float_boxes_meet(&boxes[0], &boxes[1]);
    return ST_OK;
}

#define ROW(name) K("gis_boxes_" #name, k_##name)
KERNEL_LIST(gis_operators_kernels, ROW(overlaps), ROW(contains), ROW(within), ROW(same), ROW(left), ROW(right),
            ROW(below), ROW(above), ROW(overleft), ROW(overright), ROW(overbelow), ROW(overabove), ROW(distance),
            ROW(overlaps_nd))
