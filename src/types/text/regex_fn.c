/*
 * types/text/regex_fn.c: functions on regular expressions: substring, regexp_match and its kin.
 *
 * Each walks along the matches of one text: behind an empty match it goes on one character further. Positions that users see count
 * characters from 1.
 */
#include "types/array/array.h"
#include "types/earlier_results.h"
#include "types/text/regex.h"
#include "types/srf_rows.h"

/* ---- options ---- */

static Status parse_flags(FnCtx *fx, const char *function, Str s, bool global_ok, RegexFlags *out)
{
    *out = (RegexFlags){0};
    for (size_t i = 0; i < s.len; i++) {
        if (s.p[i] == 'g' && !global_ok) {
            Status st =
                err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "%s does not support the \"global\" option", function);
            if (strcmp(function, "regexp_match()") == 0) {
                err_hint(fx->cx->err, "Use the regexp_matches function instead.");
            }
            return st;
        }
        out->global |= s.p[i] == 'g';
        if (s.p[i] != 'g' && !regex_option(s.p[i], out)) {
            return err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "invalid regular expression option: \"%.*s\"",
                           (int)utf8_prefix_bytes(s.p + i, s.len - i, 1), s.p + i);
        }
    }
    return ST_OK;
}

static Status not_below(FnCtx *fx, const char *name, int32_t v, int32_t least)
{
    return v >= least
               ? ST_OK
               : err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "invalid value for parameter \"%s\": %d", name, v);
}

/* What a call has besides text and pattern; arguments that it lacks stay at these. */
typedef struct Options {
    int32_t start, n, end_option, group;
    RegexFlags flags;
} Options;

/* The kinds of its arguments from the third on: s start, n which match, N the same with 0 = all, e end option, f flags, g group. */
static Status options_of(FnCtx *fx, const Vector *const *args, uint32_t row, const char *function, const char *kinds,
                         Options *out)
{
    *out = (Options){.start = 1, .n = 1};
    Status st = ST_OK;
    for (unsigned i = 0; kinds[i] != '\0' && i + 2 < fx->call->nargs && st == ST_OK; i++) {
        const void *v = vec_at(args[i + 2], row);
        int32_t number = kinds[i] == 'f' || kinds[i] == ' ' ? 0 : *(const int32_t *)v;
        switch (kinds[i]) {
        case 's':
            out->start = number;
            st = not_below(fx, "start", number, 1);
            break;
        case 'n':
            out->n = number;
            st = not_below(fx, "n", number, 1);
            break;
        case 'N':
            out->n = number;
            st = not_below(fx, "n", number, 0);
            break;
        case 'e':
            out->end_option = number;
            st = not_below(fx, "endoption", number, number > 1 ? INT32_MAX : 0);
            break;
        case 'g':
            out->group = number;
            st = not_below(fx, "subexpr", number, 0);
            break;
        case 'f': st = parse_flags(fx, function, strview_str(v), false, &out->flags); break;
        default: break;
        }
    }
    return st;
}

/* ---- walking along matches ---- */

typedef struct Walk {
    Regex *re;
    Str s;
    size_t at;       /* search from here */
    size_t from, to; /* the match */
} Walk;

static size_t byte_of(Str s, int32_t character)
{
    size_t chars = (size_t)character - 1;
    if (chars == 0) {
        return 0;
    }
    size_t at = utf8_prefix_bytes(s.p, s.len, chars);
    return at == s.len && utf8_length(s.p, s.len) < chars ? s.len + 1 : at;
}

static Status next_match(FnCtx *fx, Walk *w, bool *out)
{
    Status st = ctx_poll(fx->cx);
    *out = false;
    if (st != ST_OK || w->at > w->s.len) {
        return st;
    }
    st = regex_find(fx, w->re, w->s, w->at, out);
    if (st == ST_OK && *out) {
        (void)regex_group(w->re, 0, &w->from, &w->to);
        w->at = w->to;
        if (w->to == w->from) {
            w->at += w->at < w->s.len ? utf8_prefix_bytes(w->s.p + w->at, w->s.len - w->at, 1) : 1;
        }
    }
    return st;
}

/* The n-th match from the start that the options give. */
static Status nth_match(FnCtx *fx, Walk *w, const Options *o, bool *out)
{
    Status st = ST_OK;
    *out = true;
    w->at = byte_of(w->s, o->start);
    for (int32_t i = 0; i < o->n && *out && st == ST_OK; i++) {
        st = next_match(fx, w, out);
    }
    return st;
}

/* ---- parts of a match ---- */

KERNEL_FN(k_regexsubstr)
{
    Regex *re = regex_take(fx);
    Status st = ST_OK;
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        uint32_t row = sel_row(sel, i);
        Str s = strview_str(vec_at(args[0], row));
        bool hit = false;
        size_t from;
        size_t to;
        fx->error_row = row;
        st = regex_use(fx, strview_str(vec_at(args[1], row)), (RegexFlags){0}, &re);
        st = st != ST_OK ? st : regex_find(fx, re, s, 0, &hit);
        if (st != ST_OK) {
            break;
        }
        hit = hit && regex_group(re, regex_groups(re) > 0 ? 1 : 0, &from, &to);
        if (hit) {
            ((StrView *)out->data)[row] = strview_make(s.p + from, (uint32_t)(to - from));
        } else {
            vec_set_null(out, row);
        }
    }
    regex_give(fx, re);
    return st;
}

/* The groups of the match, or all of it when there are none. */
static Status match_array(FnCtx *fx, const Regex *re, Str s, Arena *heap, StrView *out)
{
    ArrayBuilder b;
    uint32_t groups = regex_groups(re);
    array_builder_init(&b, fx->arena, OID_TEXT);
    for (uint32_t g = groups > 0; g <= groups; g++) {
        size_t from;
        size_t to;
        bool set = regex_group(re, g, &from, &to);
        StrView item = set ? strview_make(s.p + from, (uint32_t)(to - from)) : (StrView){0};
        if (!array_builder_add(&b, set ? &item : NULL, false)) {
            return ctx_nomem(fx->cx, 0);
        }
    }
    return array_builder_finish(&b, fx->cx, heap, out);
}

/* Functions of one row: the pattern is compiled and *re lent to them. */
typedef Status RowFn(FnCtx *fx, const Vector *const *args, uint32_t row, Regex **re, Vector *out);

static Status each_row(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out, RowFn *fn)
{
    Regex *re = regex_take(fx);
    Status st = ST_OK;
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        fx->error_row = sel_row(sel, i);
        st = fn(fx, args, fx->error_row, &re, out);
    }
    regex_give(fx, re);
    return st;
}
#define EACH_ROW(name, fn)                                                                                             \
    KERNEL_FN(name)                                                                                                    \
    {                                                                                                                  \
        return each_row(fx, args, sel, n, out, fn);                                                                    \
    }

static Status match_row(FnCtx *fx, const Vector *const *args, uint32_t row, Regex **re, Vector *out)
{
    Options o;
    bool hit = false;
    Str s = strview_str(vec_at(args[0], row));
    Status st = options_of(fx, args, row, "regexp_match()", "f", &o);
    st = st != ST_OK ? st : regex_use(fx, strview_str(vec_at(args[1], row)), o.flags, re);
    st = st != ST_OK ? st : regex_find(fx, *re, s, 0, &hit);
    if (st == ST_OK && !hit) {
        vec_set_null(out, row);
    }
    return st == ST_OK && hit ? match_array(fx, *re, s, &out->heap, vec_at(out, row)) : st;
}
EACH_ROW(k_match, match_row)

static Status like_row(FnCtx *fx, const Vector *const *args, uint32_t row, Regex **re, Vector *out)
{
    Options o;
    bool hit = false;
    Status st = options_of(fx, args, row, "regexp_like()", "f", &o);
    o.flags.whole = true;
    st = st != ST_OK ? st : regex_use(fx, strview_str(vec_at(args[1], row)), o.flags, re);
    st = st != ST_OK ? st : regex_is_match(fx, *re, strview_str(vec_at(args[0], row)), &hit);
    ((uint8_t *)out->data)[row] = hit;
    return st;
}
EACH_ROW(k_like, like_row)

static Status count_row(FnCtx *fx, const Vector *const *args, uint32_t row, Regex **re, Vector *out)
{
    Options o;
    bool hit = true;
    int32_t count = 0;
    Walk w = {.s = strview_str(vec_at(args[0], row))};
    Status st = options_of(fx, args, row, "regexp_count()", "sf", &o);
    o.flags.whole = true;
    st = st != ST_OK ? st : regex_use(fx, strview_str(vec_at(args[1], row)), o.flags, re);
    w.re = *re;
    w.at = st == ST_OK ? byte_of(w.s, o.start) : 0;
    while (st == ST_OK && hit) {
        st = next_match(fx, &w, &hit);
        count += hit;
    }
    ((int32_t *)out->data)[row] = count;
    return st;
}
EACH_ROW(k_count, count_row)

/* Finds the group that the options ask for. */
static Status find_part(FnCtx *fx, const Vector *const *args, uint32_t row, Regex **re, const Options *o, Walk *w,
                        bool *out)
{
    w->s = strview_str(vec_at(args[0], row));
    RegexFlags flags = o->flags;
    flags.whole = o->group == 0;
    Status st = regex_use(fx, strview_str(vec_at(args[1], row)), flags, re);
    w->re = *re;
    st = st != ST_OK ? st : nth_match(fx, w, o, out);
    if (st == ST_OK && *out) {
        const bool is_all = o->group == 1 && regex_groups(*re) == 0 && wanted_results != RESULTS_BEFORE_6; /* as in regexp_match */
        const uint32_t group = is_all ? 0 : (uint32_t)o->group;
        *out = group <= regex_groups(*re) && regex_group(*re, group, &w->from, &w->to);
    }
    return st;
}

static Status instr_row(FnCtx *fx, const Vector *const *args, uint32_t row, Regex **re, Vector *out)
{
    Options o;
    Walk w = {0};
    bool hit = false;
    Status st = options_of(fx, args, row, "regexp_instr()", "snefg", &o);
    st = st != ST_OK ? st : find_part(fx, args, row, re, &o, &w, &hit);
    size_t at = o.end_option == 1 ? w.to : w.from;
    ((int32_t *)out->data)[row] = st == ST_OK && hit ? (int32_t)utf8_length(w.s.p, at) + 1 : 0;
    return st;
}
EACH_ROW(k_instr, instr_row)

static Status substr_row(FnCtx *fx, const Vector *const *args, uint32_t row, Regex **re, Vector *out)
{
    Options o;
    Walk w = {0};
    bool hit = false;
    Status st = options_of(fx, args, row, "regexp_substr()", "snfg", &o);
    st = st != ST_OK ? st : find_part(fx, args, row, re, &o, &w, &hit);
    if (st == ST_OK && hit) {
        ((StrView *)out->data)[row] = strview_make(w.s.p + w.from, (uint32_t)(w.to - w.from));
    } else {
        vec_set_null(out, row);
    }
    return st;
}
EACH_ROW(k_substr, substr_row)

/* ---- regexp_replace ---- */

/* \1..\9 are groups, \& the whole match, \\ a backslash. */
static void put_replacement(const Regex *re, Str s, Str with, StrBuf *sb)
{
    for (size_t i = 0; i < with.len; i++) {
        char next = with.p[i] == '\\' && i + 1 < with.len ? with.p[i + 1] : '\0';
        size_t from;
        size_t to;
        if (next == '&' || (next >= '1' && next <= '9')) {
            uint32_t group = next == '&' ? 0 : (uint32_t)(next - '0');
            if (group <= regex_groups(re) && regex_group(re, group, &from, &to)) {
                strbuf_append(sb, s.p + from, to - from);
            }
            i++;
        } else if (next == '\\') {
            strbuf_putc(sb, '\\');
            i++;
        } else {
            strbuf_putc(sb, with.p[i]);
        }
    }
}

static bool names_group(Str with)
{
    for (size_t i = 0; i + 1 < with.len; i++) {
        if (with.p[i] == '\\' && with.p[++i] >= '1' && with.p[i] <= '9') {
            return true;
        }
    }
    return false;
}

/* Replaces the n-th match, or all when n is 0. */
static Status replace(FnCtx *fx, Walk *w, Str with, int32_t n, StrBuf *sb)
{
    size_t done = 0; /* copied up to here */
    bool hit = true;
    for (int32_t i = 1; i <= n || n == 0; i++) {
        Status st = next_match(fx, w, &hit);
        if (st != ST_OK) {
            return st;
        }
        if (!hit) {
            break;
        }
        if (i == n || n == 0) {
            strbuf_append(sb, w->s.p + done, w->from - done);
            put_replacement(w->re, w->s, with, sb);
            done = w->to;
        }
    }
    strbuf_append(sb, w->s.p + done, w->s.len - done);
    return sb->failed ? ctx_nomem(fx->cx, sb->len) : ST_OK;
}

static Status replace_row(FnCtx *fx, const Vector *const *args, uint32_t row, Regex **re, Vector *out)
{
    Options o;
    StrBuf sb;
    bool with_flags = fx->call->nargs == 4 && fn_arg_type(fx->call, 3)->oid == OID_TEXT;
    Status st = options_of(fx, args, row, "regexp_replace()", with_flags ? "" : " sN", &o);
    if (st == ST_OK && (with_flags || fx->call->nargs == 6)) {
        st = parse_flags(fx, "regexp_replace()", strview_str(vec_at(args[fx->call->nargs - 1], row)), true, &o.flags);
    }
    o.n = fx->call->nargs <= 4 && o.flags.global ? 0 : o.n;
    o.flags.whole = !names_group(strview_str(vec_at(args[2], row)));
    st = st != ST_OK ? st : regex_use(fx, strview_str(vec_at(args[1], row)), o.flags, re);
    if (st != ST_OK) {
        return st;
    }
    Walk w = {.re = *re, .s = strview_str(vec_at(args[0], row))};
    w.at = byte_of(w.s, o.start);
    strbuf_init(&sb, fx->cx->budget);
    st = replace(fx, &w, strview_str(vec_at(args[2], row)), o.n, &sb);
    if (st == ST_OK && !heap_str(&out->heap, sb.p, sb.len, vec_at(out, row))) {
        st = ctx_nomem(fx->cx, sb.len);
    }
    strbuf_done(&sb);
    return st;
}
EACH_ROW(k_replace, replace_row)

/* ---- splitting ---- */

/* The piece up to the next match; the last one when *io_more becomes false. Empty matches at the ends of pieces do not split. */
static Status next_piece(FnCtx *fx, Walk *w, size_t *io_done, bool *io_more, StrView *out)
{
    size_t start = *io_done;
    Status st = ST_OK;
    do {
        st = next_match(fx, w, io_more);
    } while (st == ST_OK && *io_more && !(w->from < w->s.len && w->to > start));
    size_t end = *io_more ? w->from : w->s.len;
    *io_done = *io_more ? w->to : w->s.len;
    *out = st == ST_OK ? strview_make(w->s.p + start, (uint32_t)(end - start)) : (StrView){0};
    return st;
}

static Status split_row(FnCtx *fx, const Vector *const *args, uint32_t row, Regex **re, Vector *out)
{
    Options o;
    ArrayBuilder b;
    size_t done = 0;
    bool more = true;
    Walk w = {.s = strview_str(vec_at(args[0], row))};
    Status st = options_of(fx, args, row, "regexp_split_to_array()", "f", &o);
    o.flags.whole = true;
    st = st != ST_OK ? st : regex_use(fx, strview_str(vec_at(args[1], row)), o.flags, re);
    w.re = *re;
    array_builder_init(&b, fx->arena, OID_TEXT);
    while (st == ST_OK && more) {
        StrView piece;
        st = next_piece(fx, &w, &done, &more, &piece);
        if (st == ST_OK && !array_builder_add(&b, &piece, false)) {
            st = ctx_nomem(fx->cx, 0);
        }
    }
    return st != ST_OK ? st : array_builder_finish(&b, fx->cx, &out->heap, vec_at(out, row));
}
EACH_ROW(k_split, split_row)

Status regexp_split_rows(FnCtx *fx, SrfState *state, const void *const *values)
{
    Regex *re = regex_take(fx);
    RegexFlags flags = {0};
    size_t done = 0;
    bool more = true;
    Status st =
        fx->call->nargs > 2 ? parse_flags(fx, "regexp_split_to_table()", strview_str(values[2]), false, &flags) : ST_OK;
    flags.whole = true;
    st = st != ST_OK ? st : regex_use(fx, strview_str(values[1]), flags, &re);
    Walk w = {.re = re, .s = strview_str(values[0])};
    while (st == ST_OK && more) {
        StrView piece;
        const void *row[1] = {&piece};
        st = next_piece(fx, &w, &done, &more, &piece);
        st = st != ST_OK ? st : srf_add(fx, state, row);
    }
    regex_give(fx, re);
    return st;
}

Status regexp_matches_rows(FnCtx *fx, SrfState *state, const void *const *values)
{
    Regex *re = regex_take(fx);
    RegexFlags flags = {0};
    bool hit = true;
    Status st = fx->call->nargs > 2 ? parse_flags(fx, "regexp_matches()", strview_str(values[2]), true, &flags) : ST_OK;
    st = st != ST_OK ? st : regex_use(fx, strview_str(values[1]), flags, &re);
    Walk w = {.re = re, .s = strview_str(values[0])};
    for (bool first = true; st == ST_OK && (first || flags.global); first = false) {
        ArenaMark mark = arena_mark(fx->arena);
        StrView array;
        const void *row[1] = {&array};
        st = next_match(fx, &w, &hit);
        if (st != ST_OK || !hit) {
            break;
        }
        st = match_array(fx, re, w.s, fx->arena, &array);
        st = st != ST_OK ? st : srf_add(fx, state, row);
        arena_rewind(fx->arena, mark);
    }
    regex_give(fx, re);
    return st;
}

/* clang-format off */
KERNEL_LIST(regex_fn_kernel_list,
    KS("textregexsubstr", k_regexsubstr), KS("regexp_match", k_match), KS("regexp_match_no_flags", k_match),
    KS("textregexreplace_noopt", k_replace), KS("textregexreplace", k_replace),
    KS("textregexreplace_extended", k_replace), KS("textregexreplace_extended_no_flags", k_replace),
    KS("textregexreplace_extended_no_n", k_replace), KS("regexp_like_no_flags", k_like), KS("regexp_like", k_like),
    KS("regexp_count_no_start", k_count), KS("regexp_count_no_flags", k_count), KS("regexp_count", k_count),
    KS("regexp_instr_no_start", k_instr), KS("regexp_instr_no_n", k_instr), KS("regexp_instr_no_endoption", k_instr),
    KS("regexp_instr_no_flags", k_instr), KS("regexp_instr_no_subexpr", k_instr), KS("regexp_instr", k_instr),
    KS("regexp_substr_no_start", k_substr), KS("regexp_substr_no_n", k_substr), KS("regexp_substr_no_flags", k_substr),
    KS("regexp_substr_no_subexpr", k_substr), KS("regexp_substr", k_substr),
    KS("regexp_split_to_array", k_split), KS("regexp_split_to_array_no_flags", k_split))
/* clang-format on */
