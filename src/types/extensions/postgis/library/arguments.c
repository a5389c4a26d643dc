/*
 * types/extensions/postgis/library/arguments.c: geometries that are given as text, and lists of options.
 */
#include <strings.h>

#include "types/extensions/postgis/library/library_int.h"

Status shape_arg(RowCall *r, unsigned i, Geom *out)
{
    if (r->fx->call->args[i].oid != OID_TEXT) {
        return geom_arg(r, i, out);
    }
    const ValueType type = {.oid = OID_GEOMETRY, .typmod = -1, .phys = P_STR};
    StrView *value = row_alloc(r, 1, sizeof *value);
    if (value == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    Arena scratch;
    arena_init(&scratch, r->cx->budget, BUDGET_SMALL_BYTES / 8);
    FnCtx fx = {.cx = r->cx, .arena = &scratch, .facts = r->fx->facts};
    const Status st = type_in(&fx, &type, row_str(r, i), r->arena, value);
    arena_done(&scratch);
    TRY(st);
    return geom_read(r, strview_str(value), out);
}

bool option_next(Str *io_options, Str *out_name, Str *out_value)
{
    *io_options = str_trim(*io_options);
    if (io_options->len == 0) {
        return false;
    }
    *out_value = take_until(io_options, ' ');
    *out_name = take_until(out_value, '=');
    return true;
}

int option_place(Str word, const char *list)
{
    Str rest = str_from(list);
    for (int place = 0; rest.len > 0; place++) {
        const Str item = take_until(&rest, ' ');
        if (item.len == word.len && strncasecmp(item.p, word.p, word.len) == 0) {
            return place;
        }
    }
    return -1;
}

Status option_invalid(Ctx *cx, Str name, Str value, const char *hint)
{
    const Status st = GEOM_INVALID(cx, "invalid option \"%.*s=%.*s\"", (int)name.len, name.p, (int)value.len, value.p);
    err_hint(cx->err, "The options are %s.", hint);
    return st;
}
