/*
 * types/extensions/postgis/formats/geohash.c: the name of a cell, whose bits halve longitude and latitude in turns.
 */
#include "types/extensions/postgis/formats/formats.h"

enum { LETTER_BITS = 5, LETTERS_OF_POINT = 20, LETTERS_MAX = 1000 };
static const GeomBox WORLD = {.low = {-180, -90}, .high = {180, 90}};

/* Keeps the half of the cell that has v. Returns whether that is the upper one. */
static bool halve(GeomBox *io_cell, int d, double v)
{
    const double middle = (io_cell->low[d] + io_cell->high[d]) / 2;
    (v >= middle ? io_cell->low : io_cell->high)[d] = middle;
    return v >= middle;
}

/* Returns the length of the geohash of the smallest cell that contains the box. */
static int32_t count_letters(const GeomBox *box)
{
    GeomBox cell = WORLD;
    if (box->low[0] == box->high[0] && box->low[1] == box->high[1]) {
        return LETTERS_OF_POINT;
    }
    for (int32_t bits = 0;; bits++) {
        const int d = bits % 2;
        if (halve(&cell, d, box->low[d]) ? box->low[d] <= cell.low[d] : box->high[d] >= cell.high[d]) {
            return bits / LETTER_BITS;
        }
    }
}

ROW_FN(geohash)
{
    Geom g;
    TRY(geom_arg(r, 0, &g));
    const GeomBox box = geom_box(&g);
    GeomBox cell = WORLD;
    if (box.low[0] > box.high[0] || box.low[1] > box.high[1]) {
        return row_give_null(r);
    }
    if (box.low[0] < -180 || box.high[0] > 180 || box.low[1] < -90 || box.high[1] > 90 || row_i32(r, 1) > LETTERS_MAX) {
        return GEOM_INVALID(r->cx, "a geohash needs longitudes and latitudes, and has at most %d letters", LETTERS_MAX);
    }
    for (int32_t left = row_i32(r, 1) > 0 ? row_i32(r, 1) : count_letters(&box), d = 0; left > 0; left--) {
        int letter = 0;
        for (int bit = 0; bit < LETTER_BITS; bit++, d = !d) {
            letter = letter << 1 | halve(&cell, d, box.low[d] + (box.high[d] - box.low[d]) / 2);
        }
        strbuf_putc(&r->text, "0123456789bcdefghjkmnpqrstuvwxyz"[letter]);
    }
    return ST_OK;
}

KERNEL_LIST(gis_geohash_kernels, K("gis_geohash", k_geohash))
