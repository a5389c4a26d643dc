/*
 * contrib/pgvector/index/rewrite.c: new lists from rows of the table.
 *
 * Key idea (after Xu and others: SPFresh, SOSP 2023): one step does all the upkeep. It reads the rows of a list, leaves
 * out those that are gone, splits the rest if they are many, and takes their means as the new centroids. A row that is
 * nearer to another list moves there. Repeated list by list, that is k-means, which follows the data as it drifts.
 */
#include "contrib/pgvector/index/ivf_int.h"

enum { TARGET_MIN = 160, LISTS_FOR_A_CODE = 6 };
enum { DISSOLVED_BELOW = 8 };         /* rows of a cluster */
enum { TARGETS_AT_A_TIME = 8 };       /* bounds the points in memory */
static const float MOVE_GAIN = 0.99F; /* a row moves only for so much less, so that none goes back and forth */

/* ---- sizes ---- */

/* Both the lists and their number grow as the root of the rows. */
uint32_t list_target(size_t n_lists)
{
    return n_lists / LISTS_FOR_A_CODE > TARGET_MIN ? (uint32_t)(n_lists / LISTS_FOR_A_CODE) : TARGET_MIN;
}

uint32_t list_target_of_rows(size_t n_rows)
{
    return list_target((size_t)sqrt((double)n_rows * LISTS_FOR_A_CODE));
}

/* A fixed share of new codes pays for each rewrite, so an insert costs a constant number of row reads. */
bool list_is_due(ListSize size, uint32_t target)
{
    return size.appended >= BLOCK_CODES && (4 * size.appended >= size.codes || size.codes >= 2 * target);
}

bool list_is_outgrown(const IvfSpace *space, const List *list, const float *point)
{
    const float reach = 1.25F * list->radius;
    return space->metric == IVF_PRODUCT &&
           distance_kernels()->l2_squared(point, list->centroid, space->width) > reach * reach;
}

/* ---- changes of one list ---- */

Status list_add(Ctx *cx, const Ivf *x, const float *centroid, ListCodes *codes)
{
    TRY(ivf_lock(cx, x));
    return ivf_unlock(x, stored_add_locked(cx, x, centroid, codes));
}

static Status measure_locked(Ctx *cx, const Ivf *x, List *list, bool *out_found)
{
    ListCodes codes = {.bytes = {.budget = cx->budget}};
    const Status st = stored_codes(cx, x, list->id, &codes, out_found);
    if (st == ST_OK && *out_found) {
        list->size = codes.size;
    }
    VEC_DONE(&codes.bytes);
    return st;
}

static Status append_locked(Ctx *cx, const Ivf *x, List *list, const Code *code, uint32_t most, ListSize *out_size)
{
    bool found = false;
    *out_size = (ListSize){0};
    if (list->is_claimed) { /* V2 */
        return ST_OK;
    }
    TRY(list->size.parts == 0 ? measure_locked(cx, x, list, &found) : stored_has_list(cx, x, list->id, &found));
    if (found && list->size.codes < most) {
        TRY(stored_append_locked(cx, x, list->id, code, &list->size));
        *out_size = list->size;
    }
    return ST_OK;
}

Status list_append(Ctx *cx, const Ivf *x, List *list, const Code *code, uint32_t most, ListSize *out_size)
{
    TRY(ivf_lock(cx, x));
    return ivf_unlock(x, append_locked(cx, x, list, code, most, out_size));
}

/* ---- rewriting ---- */

typedef struct Group {
    Arena arena;
    Tid *tids; /* of the points */
    Clusters clusters;
    ListCodes codes;
} Group;

static Status read_points(Ctx *cx, const Rewrite *r, const Tid *tids, size_t n, Group *g)
{
    const size_t width = r->x->space.width;
    float *points = arena_alloc(&g->arena, n * width * sizeof *points);
    g->tids = ARENA_ARRAY(&g->arena, Tid, n);
    g->clusters = (Clusters){.width = width, .points = points};
    if (points == NULL || g->tids == NULL) {
        return ctx_nomem(cx, n * width * sizeof *points);
    }
    for (size_t i = 0; i < n; i++) {
        bool found = false;
        TRY(r->rows->read(r->rows->arg, cx, tids[i], points + g->clusters.n * width, &found));
        g->tids[g->clusters.n] = tids[i];
        g->clusters.n += found;
    }
    return ST_OK;
}

/* Appends the row to another list, if one is nearer than `limit`. */
static Status try_move(Ctx *cx, Rewrite *r, const float *point, Tid tid, float limit, bool *out_moved)
{
    const uint32_t at = nearest_list(r->others, point, limit, r->old);
    ListSize size = {0};
    if (at != LIST_NONE && !list_is_outgrown(&r->x->space, r->others->lists[at], point)) {
        List *list = r->others->lists[at];
        Code code;
        code_of_row(&r->x->space, point, list->centroid, tid, &code);
        TRY(list_append(cx, r->x, list, &code, 3 * r->target, &size));
        r->overdue = list_is_due(size, r->target) ? list : r->overdue;
    }
    *out_moved = size.codes > 0;
    return ST_OK;
}

static Status write_cluster(Ctx *cx, Rewrite *r, Group *g, uint32_t label)
{
    const Clusters *c = &g->clusters;
    const float *centroid = c->centroids + label * c->width;
    TRY(list_codes_reset(cx, c->width, c->sizes[label], &g->codes));
    for (size_t i = 0; i < c->n; i++) {
        const float *point = c->points + i * c->width;
        bool is_elsewhere = c->labels[i] != label;
        const float own = is_elsewhere ? 0 : distance_kernels()->l2_squared(point, centroid, c->width);
        if (!is_elsewhere && r->others != NULL) {
            TRY(try_move(cx, r, point, g->tids[i], c->sizes[label] < DISSOLVED_BELOW ? INFINITY : own * MOVE_GAIN,
                         &is_elsewhere));
        }
        if (!is_elsewhere) {
            Code code;
            code_of_row(&r->x->space, point, centroid, g->tids[i], &code);
            code_put(g->codes.blocks, c->width, g->codes.size.codes++, &code);
            g->codes.radius = fmaxf(g->codes.radius, sqrtf(own));
        }
    }
    r->n_written += g->codes.size.codes > 0;
    return g->codes.size.codes > 0 ? list_add(cx, r->x, centroid, &g->codes) : ST_OK;
}

static Status rewrite_group(Ctx *cx, Rewrite *r, const Tid *tids, size_t n, Group *g)
{
    Clusters *c = &g->clusters;
    arena_reset(&g->arena);
    TRY(read_points(cx, r, tids, n, g));
    if (c->n == 0) {
        return ST_OK;
    }
    c->k = c->n > r->target ? (c->n + r->target / 2) / r->target : 1;
    TRY(kmeans(cx, &g->arena, c));
    for (uint32_t label = 0; label < c->k; label++) {
        TRY(write_cluster(cx, r, g, label));
    }
    return ST_OK;
}

Status rewrite_rows(Ctx *cx, Rewrite *r, const Tid *tids, size_t n)
{
    const size_t groups = n / ((size_t)TARGETS_AT_A_TIME * r->target) + 1;
    Group g = {.codes = {.bytes = {.budget = cx->budget}}};
    Status st = ST_OK;
    arena_init(&g.arena, cx->budget, IVF_ARENA_BYTES);
    for (size_t i = 0; st == ST_OK && n > 0 && i < groups; i++) {
        const size_t from = n * i / groups, to = n * (i + 1) / groups;
        st = rewrite_group(cx, r, tids + from, to - from, &g);
    }
    VEC_DONE(&g.codes.bytes);
    arena_done(&g.arena);
    return st;
}
