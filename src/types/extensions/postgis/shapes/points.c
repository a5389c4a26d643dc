/*
 * types/extensions/postgis/shapes/points.c: batch kernels on the stored form, for points, SRIDs and the sides of boxes.
 */
#include "types/extensions/postgis/library/library.h"
#include "types/extensions/postgis/shapes/shapes.h"

/* Writes the header of a stored value with this first byte and SRID, after checking the SRID. */
static inline Status put_head(Ctx *cx, uint8_t first_byte, int32_t srid, char *out)
{
    if (UNLIKELY(srid < 0 || srid > SRID_MAX)) {
        Geom checked = {0};
        TRY(geom_set_srid(cx, &checked, srid));
        srid = checked.srid;
    }
    const uint32_t head = (uint32_t)srid << 8 | first_byte;
    memcpy(out, &head, sizeof head);
    return ST_OK;
}

/* Builds a stored point for each selected row. The arguments are the ordinates, and optionally an SRID. */
static inline Status make_points(unsigned dims, FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n,
                                 Vector *out)
{
    const size_t stride = geom_stride(dims), bytes = GEOM_HEAD_BYTES + stride * sizeof(double);
    const Vector *srids = fx->call->nargs > stride ? args[stride] : NULL;
    char *p = heap_bytes(&out->heap, n * bytes);
    if (p == NULL) {
        return ctx_nomem(fx->cx, n * bytes);
    }
    KERNEL_LOOP(StrView, {
        const int32_t srid = srids != NULL ? ((const int32_t *)srids->data)[row & vec_mask(srids)] : SRID_UNKNOWN;
        FAIL_IF(put_head(fx->cx, (uint8_t)(dims << 3 | GEOM_POINT), srid, p));
        for (size_t d = 0; d < stride; d++) {
            ((Ordinate *)(p + GEOM_HEAD_BYTES))[d] = ((const double *)args[d]->data)[row & vec_mask(args[d])];
        }
        r = strview_make(p, (uint32_t)bytes);
        p += bytes;
    })
}

KERNEL_FN(k_make_point)
{
    return make_points(0, fx, args, sel, n, out);
}

KERNEL_FN(k_make_point_z)
{
    return make_points(GEOM_Z, fx, args, sel, n, out);
}

KERNEL_FN(k_make_point_m)
{
    return make_points(GEOM_M, fx, args, sel, n, out);
}

KERNEL_FN(k_make_point_zm)
{
    return make_points(GEOM_Z | GEOM_M, fx, args, sel, n, out);
}

KERNEL2(k_set_srid, StrView, int32_t, StrView, {
    const Str value = strview_str(&a);
    char *p = arena_copy(&out->heap, value.p, value.len);
    if (p == NULL) {
        NOMEM();
    }
    FAIL_IF(put_head(fx->cx, (uint8_t)p[0], b, p));
    FAIL_IF(ctx_work(fx->cx, value.len));
    r = strview_make(p, (uint32_t)value.len);
})

ROW_FN(geography_set_srid)
{
    Geom g;
    Spheroid known;
    TRY(geom_arg(r, 0, &g));
    TRY(geom_set_srid(r->cx, &g, row_i32(r, 1)));
    TRY(geom_to_geography(r, &g));
    TRY(srid_spheroid(r, g.srid, &known));
    return geom_give(r, &g);
}

KERNEL1(k_srid, StrView, int32_t, r = stored_srid(strview_str(&a));)
KERNEL1(k_is_empty, StrView, uint8_t, r = stored_is_empty(strview_str(&a));)
KERNEL1(k_is_collection, StrView, uint8_t, r = stored_kind(strview_str(&a)) > GEOM_POLYGON;)
KERNEL1(k_zmflag, StrView, int16_t, r = (int16_t)stored_dims(strview_str(&a));)
KERNEL1(k_ndims, StrView, int16_t, r = (int16_t)geom_stride(stored_dims(strview_str(&a)));)
KERNEL1(k_mem_size, StrView, int32_t, r = (int32_t)strview_str(&a).len;)

static Status no_ordinate(RowCall *r)
{
    Geom point;
    r->is_null = true;
    return arg_of_kind(r, 0, GEOM_POINT, &point);
}

#define ORDINATE(name, needed, index)                                                                                  \
    KERNEL1(name, StrView, double, {                                                                                   \
        const Ordinate *p = stored_point(strview_str(&a));                                                             \
        const unsigned dims = stored_dims(strview_str(&a));                                                            \
        BY_ROW_UNLESS(p != NULL && (dims & (needed)) == (needed), no_ordinate);                                        \
        r = p[index];                                                                                                  \
    })
ORDINATE(k_x, 0, 0)
ORDINATE(k_y, 0, 1)
ORDINATE(k_z, GEOM_Z, 2)
ORDINATE(k_m, GEOM_M, geom_stride(dims) - 1)

/* ST_Expand by a negative distance can turn a box inside out. */
#define BOX_SIDE(name, choose, axis)                                                                                   \
    KERNEL1(name, StrView, double, {                                                                                   \
        GeomBox box;                                                                                                   \
        memcpy(&box, strview_str(&a).p, GEOM_BOX_BYTES);                                                               \
        r = choose(box.low[axis], box.high[axis]);                                                                     \
    })
BOX_SIDE(k_xmin, fmin, 0)
BOX_SIDE(k_ymin, fmin, 1)
BOX_SIDE(k_zmin, fmin, 2)
BOX_SIDE(k_xmax, fmax, 0)
BOX_SIDE(k_ymax, fmax, 1)
BOX_SIDE(k_zmax, fmax, 2)

KERNEL_LIST(gis_points_kernels, K("gis_make_point", k_make_point), K("gis_make_point_z", k_make_point_z),
            K("gis_make_point_m", k_make_point_m), K("gis_make_point_zm", k_make_point_zm),
            K("gis_set_srid", k_set_srid), K("gis_geography_set_srid", k_geography_set_srid), K("gis_srid", k_srid),
            K("gis_is_empty", k_is_empty), K("gis_is_collection", k_is_collection), K("gis_zmflag", k_zmflag),
            K("gis_ndims", k_ndims), K("gis_mem_size", k_mem_size), K("gis_x", k_x), K("gis_y", k_y), K("gis_z", k_z),
            K("gis_m", k_m), K("gis_xmin", k_xmin), K("gis_ymin", k_ymin), K("gis_zmin", k_zmin), K("gis_xmax", k_xmax),
            K("gis_ymax", k_ymax), K("gis_zmax", k_zmax))
