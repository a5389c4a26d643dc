/*
 * types/geometry/value.c: text and binary forms of the geometric types, and their subscripts.
 */
#include "base/try.h"
#include "types/geometry/plane.h"
#include "types/text/text_format.h"

Status box_store(FnCtx *fx, Box box, Arena *heap, StrView *out)
{
    return heap_str(heap, (const char *)&box, sizeof box, out) ? ST_OK : ctx_nomem(fx->cx, sizeof box);
}

Status path_new(Ctx *cx, size_t n, bool is_closed, Arena *heap, char **out_bytes)
{
    enum { POINTS_MAX = (1 << 26) - 1 };
    ASSERT(n > 0);
    if (n > POINTS_MAX) {
        (void)err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "too many points requested");
        return ST_PROGRAM_LIMIT_EXCEEDED;
    }
    char *bytes = arena_alloc(heap, 1 + n * sizeof(Point));
    if (bytes == NULL) {
        (void)ctx_nomem(cx, n * sizeof(Point));
        return ST_OUT_OF_MEMORY;
    }
    bytes[0] = (char)is_closed;
    *out_bytes = bytes;
    return ST_OK;
}

static Status store(FnCtx *fx, const void *value, size_t bytes, Arena *heap, StrView *out)
{
    return heap_str(heap, value, bytes, out) ? ST_OK : ctx_nomem(fx->cx, bytes);
}

static bool is_less(double a, double b)
{
    return !isnan(a) && (isnan(b) || a < b);
}

Box box_of_corners(Point a, Point b)
{
    const bool swap_x = is_less(a.x, b.x);
    const bool swap_y = is_less(a.y, b.y);
    return (Box){{swap_x ? b.x : a.x, swap_y ? b.y : a.y}, {swap_x ? a.x : b.x, swap_y ? a.y : b.y}};
}

/* ---- text ---- */

typedef struct Reader {
    Ctx *cx;
    const char *type;
    Str text;
    Str rest; /* has no blanks at either end */
} Reader;

static void advance(Reader *r, size_t bytes)
{
    r->rest = str_trim((Str){r->rest.p + bytes, r->rest.len - bytes});
}

static bool take(Reader *r, char c)
{
    const bool found = r->rest.len > 0 && r->rest.p[0] == c;
    advance(r, found);
    return found;
}

static Status require(const Reader *r, bool holds)
{
    return holds ? ST_OK : bad_input(r->cx->err, r->type, r->text);
}

static Status read_number(Reader *r, double *out)
{
    Str number = {r->rest.p, 0};
    for (; number.len < r->rest.len; number.len++) {
        const char c = number.p[number.len];
        const bool begins_next =
            (c == '-' || c == '+') && number.len > 0 && strchr("eEpP", number.p[number.len - 1]) == NULL;
        if (begins_next || strchr(",()[]{}<>", c) != NULL || ascii_space(c)) {
            break;
        }
        TRY(ctx_work(r->cx, 1));
    }
    advance(r, number.len);
    const Status st = float8_parse(r->cx->err, number, out);
    if (st != ST_INVALID_TEXT_REPRESENTATION) {
        return st;
    }
    err_clear(r->cx->err);
    return bad_input(r->cx->err, r->type, r->text);
}

static Status read_point(Reader *r, Point *out)
{
    const bool enclosed = take(r, '(');
    TRY(read_number(r, &out->x));
    TRY(require(r, take(r, ',')));
    TRY(read_number(r, &out->y));
    return require(r, !enclosed || take(r, ')'));
}

static Status point_in(FnCtx *fx, const ValueType *t, Str text, Arena *heap, void *out)
{
    (void)t, (void)heap;
    Reader r = {fx->cx, "point", text, str_trim(text)};
    Point point = {0, 0};
    TRY(read_point(&r, &point));
    TRY(require(&r, r.rest.len == 0));
    memcpy(out, &point, sizeof point);
    return ST_OK;
}

/* A first parenthesis encloses all points if another follows at once, or none at all. */
static bool take_outer_parenthesis(Reader *r)
{
    Reader inner = *r;
    if (!take(&inner, '(')) {
        return false;
    }
    const char *next = memchr(inner.rest.p, '(', inner.rest.len);
    if (next != NULL && next != inner.rest.p) {
        return false;
    }
    *r = inner;
    return true;
}

/* Reads n points to out_points, which has no alignment. In brackets they are an open path; `out_is_open` NULL forbids that. */
static Status read_points(Reader *r, size_t n, char *out_points, bool *out_is_open)
{
    const bool is_open = out_is_open != NULL && take(r, '[');
    const bool enclosed = !is_open && take_outer_parenthesis(r);
    for (size_t i = 0; i < n; i++) {
        Point point = {0, 0};
        TRY(read_point(r, &point));
        memcpy(out_points + i * sizeof point, &point, sizeof point);
        (void)take(r, ',');
    }
    if (out_is_open != NULL) {
        *out_is_open = is_open;
    }
    return require(r, (!(enclosed || is_open) || take(r, is_open ? ']' : ')')) && r->rest.len == 0);
}

static Status box_in(FnCtx *fx, const ValueType *t, Str text, Arena *heap, void *out)
{
    (void)t;
    Reader r = {fx->cx, "box", text, str_trim(text)};
    Segment corners = {{0, 0}, {0, 0}};
    TRY(read_points(&r, 2, (char *)&corners, NULL));
    return box_store(fx, box_of_corners(corners.from, corners.to), heap, out);
}

static Status lseg_in(FnCtx *fx, const ValueType *t, Str text, Arena *heap, void *out)
{
    (void)t;
    Reader r = {fx->cx, "lseg", text, str_trim(text)};
    Segment segment = {{0, 0}, {0, 0}};
    bool is_open = false;
    TRY(read_points(&r, 2, (char *)&segment, &is_open));
    return store(fx, &segment, sizeof segment, heap, out);
}

/* `failure`: the status for coefficients that are no line. */
static Status store_line(FnCtx *fx, Line line, Status failure, Arena *heap, void *out)
{
    return near_eq(line.a, 0) && near_eq(line.b, 0)
               ? err_set(fx->cx->err, failure, "invalid line specification: A and B cannot both be zero")
               : store(fx, &line, sizeof line, heap, out);
}

static Status line_in(FnCtx *fx, const ValueType *t, Str text, Arena *heap, void *out)
{
    (void)t;
    Reader r = {fx->cx, "line", text, str_trim(text)};
    Calc calc = {fx->cx, ST_OK};
    Segment two = {{0, 0}, {0, 0}};
    Line line = {0, 0, 0};
    bool is_open = false;
    if (take(&r, '{')) {
        TRY(read_number(&r, &line.a));
        TRY(take(&r, ',') ? read_number(&r, &line.b) : require(&r, false));
        TRY(take(&r, ',') ? read_number(&r, &line.c) : require(&r, false));
        TRY(require(&r, take(&r, '}') && r.rest.len == 0));
        return store_line(fx, line, ST_INVALID_TEXT_REPRESENTATION, heap, out);
    }
    TRY(read_points(&r, 2, (char *)&two, &is_open));
    if (same(two.from, two.to)) {
        return err_set(fx->cx->err, ST_INVALID_TEXT_REPRESENTATION,
                       "invalid line specification: must be two distinct points");
    }
    line = line_through(&calc, two.from, two.to);
    return calc.status == ST_OK ? store(fx, &line, sizeof line, heap, out) : calc.status;
}

static Status circle_in(FnCtx *fx, const ValueType *t, Str text, Arena *heap, void *out)
{
    (void)t;
    Reader r = {fx->cx, "circle", text, str_trim(text)};
    Reader inner = r;
    Circle circle = {{0, 0}, 0};
    const bool opens = take(&inner, '(');
    const bool enclosed = take(&r, '<') || (opens && take(&inner, '(') && take(&r, '('));
    TRY(read_point(&r, &circle.center));
    (void)take(&r, ',');
    TRY(read_number(&r, &circle.radius));
    TRY(require(&r, !(circle.radius < 0) && (!enclosed || take(&r, '>') || take(&r, ')')) && r.rest.len == 0));
    return store(fx, &circle, sizeof circle, heap, out);
}

static Status path_in(FnCtx *fx, const ValueType *t, Str text, Arena *heap, void *out)
{
    const bool is_path = t->oid == OID_PATH;
    Reader r = {fx->cx, is_path ? "path" : "polygon", text, str_trim(text)};
    size_t commas = 0;
    char *bytes = NULL;
    bool is_open = false;
    for (size_t i = 0; i < text.len; i++) {
        commas += text.p[i] == ',';
    }
    const size_t n = (commas + 1) / 2;
    TRY(require(&r, commas % 2 == 1));
    TRY(path_new(fx->cx, n, true, heap, &bytes));
    TRY(read_points(&r, n, bytes + 1, is_path ? &is_open : NULL));
    bytes[0] = (char)!is_open;
    *(StrView *)out = path_value(bytes, n);
    return ST_OK;
}

static void put_number(const FnCtx *fx, char before, double number, StrBuf *sb)
{
    char text[FLOAT_TEXT_BYTES];
    strbuf_putc(sb, before);
    strbuf_append(sb, text, float8_text(number, fx->facts->extra_float_digits, text));
}

static void put_point(const FnCtx *fx, Point point, StrBuf *sb)
{
    put_number(fx, '(', point.x, sb);
    put_number(fx, ',', point.y, sb);
    strbuf_putc(sb, ')');
}

static Status point_out(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb)
{
    (void)t;
    Point point;
    memcpy(&point, value, sizeof point);
    put_point(fx, point, sb);
    return ST_OK;
}

static Status box_out(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb)
{
    (void)t;
    const Box box = box_load(value);
    put_point(fx, box.high, sb);
    strbuf_putc(sb, ',');
    put_point(fx, box.low, sb);
    return ST_OK;
}

static Status put_points(FnCtx *fx, GeoPath path, StrBuf *sb)
{
    strbuf_putc(sb, path.is_closed ? '(' : '[');
    for (uint32_t i = 0; i < path.n; i++) {
        strbuf_puts(sb, i > 0 ? "," : "");
        put_point(fx, path_point(path, i), sb);
        TRY(ctx_work(fx->cx, WORK_CACHE_MISS));
    }
    strbuf_putc(sb, path.is_closed ? ')' : ']');
    return ST_OK;
}

static Status path_out(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb)
{
    return put_points(fx, t->oid == OID_LSEG ? (GeoPath){strview_ptr(value), 2, false} : path_load(value), sb);
}

static Status line_out(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb)
{
    (void)t;
    const Line line = line_load(value);
    put_number(fx, '{', line.a, sb);
    put_number(fx, ',', line.b, sb);
    put_number(fx, ',', line.c, sb);
    strbuf_putc(sb, '}');
    return ST_OK;
}

static Status circle_out(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb)
{
    (void)t;
    const Circle circle = circle_load(value);
    strbuf_putc(sb, '<');
    put_point(fx, circle.center, sb);
    put_number(fx, ',', circle.radius, sb);
    strbuf_putc(sb, '>');
    return ST_OK;
}

/* ---- binary forms: the coordinates in network order ---- */

static Point recv_point(const char *p)
{
    const uint64_t bits[2] = {load_be64(p), load_be64(p + sizeof(double))};
    Point point;
    memcpy(&point, bits, sizeof point);
    return point;
}

static Status point_recv(FnCtx *fx, const ValueType *t, Str bytes, Arena *heap, void *out)
{
    (void)t, (void)heap;
    TRY(recv_size(fx->cx->err, bytes, sizeof(Point)));
    const Point point = recv_point(bytes.p);
    memcpy(out, &point, sizeof point);
    return ST_OK;
}

static Status box_recv(FnCtx *fx, const ValueType *t, Str bytes, Arena *heap, void *out)
{
    (void)t;
    TRY(recv_size(fx->cx->err, bytes, sizeof(Box)));
    return box_store(fx, box_of_corners(recv_point(bytes.p), recv_point(bytes.p + sizeof(Point))), heap, out);
}

static Status recv_coordinates(FnCtx *fx, Str bytes, size_t size, void *out)
{
    TRY(recv_size(fx->cx->err, bytes, size));
    for (size_t at = 0; at < size; at += sizeof(double)) {
        const uint64_t bits = load_be64(bytes.p + at);
        memcpy((char *)out + at, &bits, sizeof bits);
    }
    return ST_OK;
}

static Status lseg_recv(FnCtx *fx, const ValueType *t, Str bytes, Arena *heap, void *out)
{
    (void)t;
    Segment segment = {{0, 0}, {0, 0}};
    TRY(recv_coordinates(fx, bytes, sizeof segment, &segment));
    return store(fx, &segment, sizeof segment, heap, out);
}

static Status line_recv(FnCtx *fx, const ValueType *t, Str bytes, Arena *heap, void *out)
{
    (void)t;
    Line line = {0, 0, 0};
    TRY(recv_coordinates(fx, bytes, sizeof line, &line));
    return store_line(fx, line, ST_INVALID_BINARY_REPRESENTATION, heap, out);
}

static Status circle_recv(FnCtx *fx, const ValueType *t, Str bytes, Arena *heap, void *out)
{
    (void)t;
    Circle circle = {{0, 0}, 0};
    TRY(recv_coordinates(fx, bytes, sizeof circle, &circle));
    return circle.radius < 0
               ? err_set(fx->cx->err, ST_INVALID_BINARY_REPRESENTATION, "invalid radius in external \"circle\" value")
               : store(fx, &circle, sizeof circle, heap, out);
}

/* Of a path, a byte that says whether it is closed; then the number of points, and those. */
static Status path_recv(FnCtx *fx, const ValueType *t, Str bytes, Arena *heap, void *out)
{
    const size_t count_at = t->oid == OID_PATH, head = count_at + sizeof(uint32_t);
    char *stored = NULL;
    TRY(bytes.len < head ? recv_size(fx->cx->err, bytes, head) : ST_OK);
    const size_t n = load_be32(bytes.p + count_at);
    if (n == 0 || n >= INT32_MAX / sizeof(Point)) {
        return err_set(fx->cx->err, ST_INVALID_BINARY_REPRESENTATION,
                       "invalid number of points in external \"%s\" value", count_at > 0 ? "path" : "polygon");
    }
    const Str points = {bytes.p + head, bytes.len - head};
    TRY(recv_size(fx->cx->err, points, n * sizeof(Point)));
    TRY(path_new(fx->cx, n, count_at == 0 || bytes.p[0] != 0, heap, &stored));
    TRY(recv_coordinates(fx, points, points.len, stored + 1));
    *(StrView *)out = path_value(stored, n);
    return ST_OK;
}

/* The stored bytes of a value. */
static Str bytes_of(Oid type, const void *value)
{
    return type == OID_POINT ? (Str){value, sizeof(Point)} : strview_str(value);
}

static Status coordinates_send(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb)
{
    (void)fx;
    const Str bytes = bytes_of(t->oid, value);
    const bool has_count = t->oid == OID_PATH || t->oid == OID_POLYGON;
    strbuf_append(sb, bytes.p, t->oid == OID_PATH);
    if (has_count) {
        put_be32(sb, path_load(value).n);
    }
    for (size_t at = has_count; at < bytes.len; at += sizeof(double)) {
        put_be64(sb, load_u64(bytes.p + at));
    }
    return ST_OK;
}

/* ---- subscripts name equal parts of the stored bytes, from 0 ---- */

static uint32_t n_parts(Oid type)
{
    return type == OID_LINE ? 3 : 2;
}

static Status k_get(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        const bool given = fx->call->nargs == 2 && !vec_is_null(args[0], row) && !vec_is_null(args[1], row);
        const int32_t index = given ? *(const int32_t *)vec_at(args[1], row) : -1;
        const uint32_t parts = n_parts(fx->call->args[0].oid);
        if ((uint32_t)index >= parts) {
            NULL_RESULT
        }
        const Str bytes = bytes_of(fx->call->args[0].oid, vec_at(args[0], row));
        memcpy(vec_at(out, row), bytes.p + (size_t)index * bytes.len / parts, bytes.len / parts);
    }
    return ST_OK;
}

/* Assigning a null leaves the value as it is. */
static Status put_part(FnCtx *fx, const Vector *const *args, uint32_t row, Vector *out)
{
    const Oid type = fx->call->args[0].oid;
    const Str old = bytes_of(type, vec_at(args[0], row));
    char bytes[sizeof(Box)];
    ASSERT(old.len <= sizeof bytes);
    memcpy(bytes, old.p, old.len);
    if (!vec_is_null(args[1], row)) {
        const int32_t index = *(const int32_t *)vec_at(args[2], row);
        if (fx->call->nargs != 3) {
            return err_set(fx->cx->err, ST_ARRAY_SUBSCRIPT_ERROR, "wrong number of array subscripts");
        }
        if ((uint32_t)index >= n_parts(type)) {
            return err_set(fx->cx->err, ST_ARRAY_SUBSCRIPT_ERROR, "array subscript out of range");
        }
        memcpy(bytes + (size_t)index * old.len / n_parts(type), vec_at(args[1], row), old.len / n_parts(type));
    }
    if (type == OID_POINT) {
        memcpy(vec_at(out, row), bytes, old.len);
        return ST_OK;
    }
    return heap_str(&out->heap, bytes, old.len, vec_at(out, row)) ? ST_OK : ctx_nomem(fx->cx, old.len);
}

static Status k_put(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        for (unsigned k = 2; k < fx->call->nargs; k++) {
            if (vec_is_null(args[k], row)) {
                FAIL(ST_NULL_VALUE_NOT_ALLOWED, "array subscript in assignment must not be null");
            }
        }
        if (vec_is_null(args[0], row)) {
            NULL_RESULT
        }
        FAIL_IF(put_part(fx, args, row, out));
    }
    return ST_OK;
}

static const TypeSubscript numbers = {.result = OID_FLOAT8, .get = k_get, .put = k_put};
static const TypeSubscript points = {.result = OID_POINT, .get = k_get, .put = k_put};

const TypeOps POINT_OPS = {
    .in = point_in, .recv = point_recv, .out = point_out, .send = coordinates_send, .subscript = &numbers};
const TypeOps BOX_OPS = {
    .in = box_in, .recv = box_recv, .out = box_out, .send = coordinates_send, .subscript = &points};
const TypeOps LINE_OPS = {
    .in = line_in, .recv = line_recv, .out = line_out, .send = coordinates_send, .subscript = &numbers};
const TypeOps LSEG_OPS = {
    .in = lseg_in, .recv = lseg_recv, .out = path_out, .send = coordinates_send, .subscript = &points};
const TypeOps CIRCLE_OPS = {.in = circle_in, .recv = circle_recv, .out = circle_out, .send = coordinates_send};
const TypeOps GEO_PATH_OPS = {.in = path_in, .recv = path_recv, .out = path_out, .send = coordinates_send};
