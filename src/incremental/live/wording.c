/*
 * incremental/live/wording.c: a hash of all that the texts of a live query's rows depend on, besides its tables' rows.
 *
 * It goes out with each event and comes back with the cursor, so it must be the same in every session and after a restart.
 */
#include "base/rng.h"
#include "bind/derive/walk.h"
#include "incremental/live/live_int.h"

typedef struct Wording {
    Session *session;
    uint64_t hash;
    U64Map types; /* that it has */
    Status failed;
} Wording;

static void add_text(Wording *w, Str text)
{
    for (size_t i = 0; i < text.len; i++) {
        w->hash = mix64(w->hash ^ (uint8_t)text.p[i]);
    }
    w->hash = mix64(w->hash + 1);
}

static Status add_settings(Wording *w)
{
    static const SettingId settings[] = {SETTING_TimeZone,     SETTING_DateStyle,   SETTING_IntervalStyle,
                                         SETTING_bytea_output, SETTING_lc_monetary, SETTING_extra_float_digits,
                                         SETTING_search_path};
    Session *s = w->session;
    StrBuf text;
    strbuf_init(&text, &s->budget);
    for (size_t i = 0; i < ARRAY_LEN(settings); i++) {
        setting_text(s->settings, settings[i], &text);
        strbuf_putc(&text, '\n');
    }
    add_text(w, strbuf_str(&text));
    const Status st = text.failed ? ctx_nomem(&s->cx, text.len) : ST_OK;
    strbuf_done(&text);
    return st;
}

/* ---- types of users ---- */

static Status add_type(Wording *w, Oid type);

static Status add_labels(Wording *w, Oid type)
{
    const EnumLabels *labels = NULL;
    TRY(catalog_enum_labels(&w->session->cx, &w->session->view, type, &labels));
    for (uint32_t i = 0; i < labels->n; i++) {
        add_text(w, labels->v[i].name);
    }
    return ST_OK;
}

static Status add_fields(Wording *w, Oid type)
{
    Session *s = w->session;
    CatComposite fields;
    TRY(catalog_composite(&s->cx, &s->view, s->cx.arena, type, &fields));
    for (uint32_t i = 0; i < fields.n; i++) {
        add_text(w, str_from(fields.names[i]));
        TRY(add_type(w, type_declared(&fields.types[i])));
    }
    return ST_OK;
}

static Status add_type(Wording *w, Oid type)
{
    Session *s = w->session;
    CatObject o;
    ValueType base;
    uint64_t unused = 0;
    if (type < OID_FIRST_NORMAL || u64map_get(&w->types, type, &unused)) {
        return ST_OK;
    }
    TRY(os_stack_ok(OS_STACK_RESERVE) ? ST_OK : err_set(&s->error, ST_STATEMENT_TOO_COMPLEX, NULL));
    TRY(u64map_put(&w->types, type, 0) ? ST_OK : ctx_nomem(&s->cx, sizeof unused));
    TRY(catalog_object(&s->cx, &s->view, CAT_TYPE, type, &o));
    switch (o.kind) {
    case 'e': return add_labels(w, type);
    case 'c': return add_fields(w, type);
    case 'd': TRY(catalog_domain_base(&s->cx, &s->view, type, &base)); return add_type(w, type_declared(&base));
    case 'r':
    case 'm': /* its bounds may be labels: it counts as the same until any type changes, or the server starts */
        w->hash = mix64(w->hash ^ (uint64_t)s->sys.engine_start_us) ^ atomic_load(&s->engine->type_changes);
        return ST_OK;
    default: return add_type(w, o.element);
    }
}

/* A literal may name another label than it did, or be read in another time zone. */
static ExprVisit add_expr(void *arg, const Expr *e)
{
    Wording *w = arg;
    w->hash = e->kind == EXPR_CONST ? mix64(w->hash ^ e->hash) : w->hash;
    w->failed = w->failed == ST_OK ? add_type(w, type_declared(&e->type)) : w->failed;
    return EXPR_DESCEND;
}

static Status add_query(Wording *w, const Live *live, const LogicalStatement *query)
{
    Session *s = w->session;
    add_text(w, live->source->text);
    add_text(w, str_from(s->own->names.role_name));
    TRY(add_settings(w));
    for (uint32_t i = 0; i < query->n_relations; i++) {
        w->hash = mix64(w->hash ^ query->relations[i]->oid);
    }
    for (uint32_t i = 0; i < live->columns->n; i++) {
        add_text(w, str_from(live->columns->v[i].name));
        TRY(add_type(w, type_declared(&live->columns->v[i].type)));
    }
    TRY(logical_walk_exprs(query->query, add_expr, w, &s->error));
    return w->failed;
}

Status live_wording(const Live *live, const LogicalStatement *query, uint64_t *out_hash)
{
    Wording w = {.session = live->session};
    u64map_init(&w.types, &live->session->budget);
    const Status st = add_query(&w, live, query);
    u64map_done(&w.types);
    *out_hash = w.hash | 1; /* 0 is none */
    return st;
}
