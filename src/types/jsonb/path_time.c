/*
 * types/jsonb/path_time.c: the dates and times of .datetime() and of the methods from .date() to .time_tz().
 */
#include "base/minmax.h"
#include "types/json/json.h"
#include "types/jsonb/path.h"

typedef enum TimeKind { KIND_NONE, KIND_DATE, KIND_TIMESTAMP, KIND_TIMESTAMPTZ, KIND_TIME, KIND_TIMETZ } TimeKind;
enum { KIND_SHIFT = 3 };

static const struct {
    Oid oid;
    const char *name, *short_name;
} KINDS[] = {
    [KIND_DATE] = {OID_DATE, "date", "date"},
    [KIND_TIMESTAMP] = {OID_TIMESTAMP, "timestamp without time zone", "timestamp"},
    [KIND_TIMESTAMPTZ] = {OID_TIMESTAMPTZ, "timestamp with time zone", "timestamptz"},
    [KIND_TIME] = {OID_TIME, "time without time zone", "time"},
    [KIND_TIMETZ] = {OID_TIMETZ, "time with time zone", "timetz"},
};

static TimeKind kind_of(Str item)
{
    return (TimeKind)((uint8_t)item.p[0] >> KIND_SHIFT);
}

const char *path_time_type(Str item)
{
    return KINDS[kind_of(item)].name;
}

/* Takes the text that a shape describes, in which '9' is one or more digits and '+' is a sign. */
static bool take_shape(Str *io_text, const char *shape)
{
    size_t at = 0;
    for (; *shape != '\0'; shape++) {
        const size_t from = at;
        while (*shape == '9' && at < io_text->len && ascii_digit(io_text->p[at])) {
            at++;
        }
        at += *shape != '9' && at < io_text->len &&
              (io_text->p[at] == *shape || (*shape == '+' && io_text->p[at] == '-'));
        if (at == from) {
            return false;
        }
    }
    *io_text = (Str){io_text->p + at, io_text->len - at};
    return true;
}

/* *out_zone is the offset as it is written; empty if there is none. */
static TimeKind recognize(Str text, Str *out_zone)
{
    const bool has_date = take_shape(&text, "9-9-9");
    *out_zone = STR_LIT("");
    if (has_date && text.len == 0) {
        return KIND_DATE;
    }
    if ((has_date && !take_shape(&text, " ") && !take_shape(&text, "T")) || !take_shape(&text, "9:9:9")) {
        return KIND_NONE;
    }
    (void)take_shape(&text, ".9");
    (void)take_shape(&text, " ");
    *out_zone = text;
    const bool has_zone = take_shape(&text, "+9:9") || take_shape(&text, "+9");
    if (text.len > 0) {
        return KIND_NONE;
    }
    return has_date ? (has_zone ? KIND_TIMESTAMPTZ : KIND_TIMESTAMP) : has_zone ? KIND_TIMETZ : KIND_TIME;
}

static Status read_as(FnCtx *fx, TimeKind kind, Str text, void *out_value)
{
    const ValueType type = value_type_of(KINDS[kind].oid);
    return type_in(fx, &type, text, fx->arena, out_value);
}

/* Appends the local time as to_json writes it, and then the offset that the text has, with its minutes. */
static Status put_iso(FnCtx *fx, TimeKind kind, Str text, Str zone, StrBuf *out)
{
    uint64_t value[2] VALUE_ALIGNED;
    const TimeKind local = zone.len > 0 ? (TimeKind)(kind - 1) : kind;
    const ValueType type = value_type_of(KINDS[local].oid);
    TRY(read_as(fx, kind, text, value)); /* checks the offset */
    TRY(read_as(fx, local, (Str){text.p, text.len - zone.len}, value));
    TRY(json_put_value(fx, &type, value, false, out));
    if (out->failed) {
        return ctx_nomem(fx->cx, out->len);
    }
    out->p[0] = (char)(JSONB_STRING | kind << KIND_SHIFT); /* in place of the quotes */
    out->len--;
    if (zone.len > 0) {
        const char *colon = memchr(zone.p, ':', zone.len), *end = zone.p + zone.len;
        int32_t hours = 0, minutes = 0;
        (void)jsonb_index_of((Str){zone.p + 1, (size_t)((colon != NULL ? colon : end) - zone.p - 1)}, &hours);
        (void)(colon != NULL && jsonb_index_of((Str){colon + 1, (size_t)(end - colon - 1)}, &minutes));
        minutes += colon == NULL && hours >= 100 ? hours % 100 : 0;
        hours /= colon == NULL && hours >= 100 ? 100 : 1;
        strbuf_printf(out, "%c%02d:%02d", hours + minutes == 0 ? '+' : zone.p[0], hours, minutes);
    }
    return out->failed ? ctx_nomem(fx->cx, out->len) : ST_OK;
}

Status path_time_read(FnCtx *fx, Str text, Str *out_item)
{
    Str zone = {0};
    StrBuf item;
    SessionFacts facts = *fx->facts;
    FnCtx iso = *fx;
    text = str_trim(text);
    const TimeKind kind = recognize(text, &zone);
    if (kind == KIND_NONE) {
        return ST_NOT_FOUND;
    }
    facts.date_order = DATEORDER_YMD;
    iso.facts = &facts;
    strbuf_init(&item, fx->cx->budget);
    Status st = put_iso(&iso, kind, text, zone, &item);
    if (st == ST_OK) {
        *out_item = (Str){arena_copy(fx->arena, item.p, item.len), item.len};
        st = out_item->p != NULL ? ST_OK : ctx_nomem(fx->cx, item.len);
    } else if (memcmp(fx->cx->err->sqlstate, "22", 2) == 0) {
        err_clear(fx->cx->err);
        st = ST_NOT_FOUND;
    }
    strbuf_done(&item);
    return st;
}

static Status needs_zone(FnCtx *fx, TimeKind from, TimeKind to)
{
    const Status st =
        err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED, "cannot convert value from %s to %s without time zone usage",
                KINDS[from].short_name, KINDS[to].short_name);
    err_hint(fx->cx->err, "Use *_tz() function for time zone support.");
    return st;
}

/* The item of `kind` whose text is that of a value of the kind `written`, and then `zone`. */
static Status make_item(FnCtx *fx, TimeKind kind, TimeKind written, const void *value, Str zone, Str *out_item)
{
    const ValueType type = value_type_of(KINDS[written].oid);
    StrBuf text;
    strbuf_init(&text, fx->cx->budget);
    Status st = json_put_value(fx, &type, value, false, &text);
    char *item = st == ST_OK && !text.failed ? arena_alloc(fx->arena, text.len + zone.len) : NULL;
    if (item != NULL) {
        memcpy(item, text.p, text.len - 1);
        memcpy(item + text.len - 1, zone.p, zone.len);
        item[0] = (char)(JSONB_STRING | kind << KIND_SHIFT); /* in place of the quotes */
        *out_item = (Str){item, text.len - 1 + zone.len};
    }
    st = st != ST_OK || item != NULL ? st : ctx_nomem(fx->cx, text.len);
    strbuf_done(&text);
    return st;
}

Status path_time_of_value(FnCtx *fx, Oid type, const void *value, Str *out_item)
{
    for (unsigned kind = KIND_DATE; kind <= KIND_TIMETZ; kind++) {
        if (KINDS[kind].oid == type) {
            return make_item(fx, (TimeKind)kind, (TimeKind)kind, value, STR_LIT(""), out_item);
        }
    }
    return ST_NOT_FOUND;
}

Status path_time_text(FnCtx *fx, Str item, Str *out_text)
{
    const ValueType type = value_type_of(KINDS[kind_of(item)].oid);
    uint64_t value[2] VALUE_ALIGNED;
    StrBuf text;
    TRY(read_as(fx, kind_of(item), jsonb_string(item), value));
    strbuf_init(&text, fx->cx->budget);
    const Status st = type_out(fx, &type, value, &text);
    *out_text = (Str){text.failed ? NULL : arena_strndup(fx->arena, text.p, text.len), text.len};
    strbuf_done(&text);
    return st != ST_OK || out_text->p != NULL ? st : ctx_nomem(fx->cx, out_text->len);
}

static bool has_zone(TimeKind kind)
{
    return kind == KIND_TIMESTAMPTZ || kind == KIND_TIMETZ;
}

/* A timestamp with a zone keeps its offset. Anything else that is made of it is in the session's zone. */
Status path_time_convert(FnCtx *fx, const PathNode *method, bool uses_zone, Str *io_item)
{
    enum { PRECISION_MAX = 6 };
    const TimeKind from = kind_of(*io_item), to = (TimeKind)(KIND_DATE + (method->op - PATH_DATE));
    uint64_t value[2] VALUE_ALIGNED;
    Str zone = STR_LIT("");
    if (to >= KIND_TIME ? from == KIND_DATE || (from == KIND_TIMESTAMP && to == KIND_TIMETZ) : from >= KIND_TIME) {
        return ST_NOT_FOUND;
    }
    TRY(has_zone(from) != has_zone(to) && !uses_zone ? needs_zone(fx, from, to) : ST_OK);
    if (from == KIND_TIMESTAMPTZ && to != from) {
        TRY(read_as(fx, from, jsonb_string(*io_item), value));
        TRY(make_item(fx, from, from, value, zone, io_item));
    }
    Str text = jsonb_string(*io_item);
    const char *time = to >= KIND_TIME ? memchr(text.p, 'T', text.len) : NULL;
    text = time != NULL ? (Str){time + 1, (size_t)(text.p + text.len - time - 1)} : text;
    const TimeKind written = from == to && has_zone(to) && recognize(text, &zone) == to ? (TimeKind)(to - 1) : to;
    ValueType type = value_type_of(KINDS[written].oid);
    zone.len = written != to ? zone.len : 0;
    type.typmod = method->n_modifiers > 0 && method->modifiers[0] < PRECISION_MAX ? method->modifiers[0] : -1;
    TRY(type_in(fx, &type, (Str){text.p, text.len - zone.len}, fx->arena, value));
    return make_item(fx, to, written, value, zone, io_item);
}

Status path_time_compare(FnCtx *fx, Str a, Str b, bool uses_zone, int *out_order)
{
    uint64_t x[2] VALUE_ALIGNED, y[2] VALUE_ALIGNED;
    const TimeKind narrow = MIN(kind_of(a), kind_of(b));
    const TimeKind wide = MAX(kind_of(b), kind_of(a));
    if ((narrow >= KIND_TIME) != (wide >= KIND_TIME)) {
        return ST_NOT_FOUND;
    }
    TRY(narrow != wide && wide != KIND_TIMESTAMP && !uses_zone ? needs_zone(fx, narrow, wide) : ST_OK);
    const ValueType type = value_type_of(KINDS[wide].oid);
    TRY(read_as(fx, wide, jsonb_string(a), x));
    TRY(read_as(fx, wide, jsonb_string(b), y));
    *out_order = type_cmp(&type, x, y);
    return ST_OK;
}
