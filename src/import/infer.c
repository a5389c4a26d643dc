/*
 * import/infer.c: from the traits of a column's values to its type, its decimal mark and its date order.
 *
 * A column gets a type other than text only if every value keeps its meaning in it. Where a value allows two readings
 * (1,234; 01/02/2024), only the other values of its column or the user can decide. Columns come from different sources,
 * so another column can cast doubt on the usual reading, but never proves one.
 */
#include <stdio.h>

#include "import/import_int.h"

#define POINT_TRAITS (HAS(DECIMAL_POINT) | HAS(COMMA_GROUPS))
#define COMMA_TRAITS (HAS(DECIMAL_COMMA) | HAS(POINT_GROUPS))
#define EITHER_MARK (HAS(EITHER_POINT) | HAS(EITHER_COMMA))
#define GROUPS (HAS(COMMA_GROUPS) | HAS(POINT_GROUPS) | HAS(SPACE_GROUPS))
#define DECIMALS (HAS(DECIMAL_POINT) | HAS(DECIMAL_COMMA) | HAS(EXPONENT) | EITHER_MARK)

enum { NULL_WORD_BYTES_MAX = 20 };

static Status add_remark(Import *im, Column *c, const char *fmt, ...) PRINTF_LIKE(3, 4);
static Status add_remark(Import *im, Column *c, const char *fmt, ...)
{
    StrBuf text;
    va_list ap;
    strbuf_init(&text, im->cx->budget);
    strbuf_printf(&text, "%s%s", c->remark, c->remark[0] != '\0' ? "; " : "");
    va_start(ap, fmt);
    strbuf_vprintf(&text, fmt, ap);
    va_end(ap);
    const char *remark = text.failed ? NULL : arena_strdup(&im->arena, text.p);
    strbuf_done(&text);
    c->remark = remark != NULL ? remark : "";
    return remark != NULL ? ST_OK : ctx_nomem(im->cx, sizeof(Shown));
}

/* Of those among `traits` that the column has, the one that it showed first, or last. */
static Trait seen_trait(const Column *c, Traits traits, bool last)
{
    ASSERT((c->traits & traits) != 0);
    Trait best = lowest_trait(c->traits & traits);
    for (Traits rest = c->traits & traits; rest != 0; rest &= rest - 1) {
        Trait t = lowest_trait(rest);
        best = (c->examples[t].line > c->examples[best].line) == last ? t : best;
    }
    return best;
}

typedef struct Place {
    char text[1024];
} Place;

static Place place_of(const Column *c, Trait trait)
{
    const Example *e = &c->examples[trait];
    const Str file = str_from(e->file != NULL ? e->file : "");
    Place place;
    (void)snprintf(place.text, sizeof place.text, "line %" PRIu64 "%s%.*s%s", e->line, file.len > 0 ? " of \"" : "",
                   (int)utf8_clip(file.p, file.len, sizeof place.text - SHOWN_BYTES), file.p, file.len > 0 ? "\"" : "");
    return place;
}

/* The mark that the traits prove, or 0. */
static char proven_mark(Traits t)
{
    return !(t & POINT_TRAITS) == !(t & COMMA_TRAITS) ? '\0' : t & POINT_TRAITS ? '.' : ',';
}

static ImportDateOrder proven_order(Traits t)
{
    if (!(t & HAS(DAY_FIRST)) == !(t & HAS(MONTH_FIRST))) {
        return IMPORT_ORDER_DETECT;
    }
    return t & HAS(DAY_FIRST) ? IMPORT_ORDER_DMY : IMPORT_ORDER_MDY;
}

/* A program that separates values by commas writes decimal points, as a rule. */
static bool has_commas_between(const Import *im)
{
    return im->is_json || im->shape.dialect.separator == ',';
}

/* Programs separate by semicolons where the comma is the decimal mark. */
static bool has_semicolons_between(const Import *im)
{
    return !im->is_json && im->shape.dialect.separator == ';';
}

/* Files may contradict each other if none leaves a doubt. Each is then read in its own way. */
static bool is_left_to_files(const Import *im, const Column *c)
{
    const Traits t = c->traits;
    return im->set != NULL && !c->needs_other_files &&
           (((t & POINT_TRAITS) && (t & COMMA_TRAITS)) || ((t & HAS(DAY_FIRST)) && (t & HAS(MONTH_FIRST))));
}

/* ---- types ---- */

static Status keep_as_text(Import *im, Column *c, Traits culprits, const char *why)
{
    Trait t = seen_trait(c, culprits, true);
    c->type = "text";
    return add_remark(im, c, "%s has %s%s", place_of(c, t).text, example_shown(c, t).text, why);
}

static Status infer_number(Import *im, Column *c, Traits file)
{
    const Traits t = c->traits;
    const bool whole = !(t & DECIMALS);
    const bool mark_given =
        im->options->decimal != 0 && !im->is_json && !im->shape.dialect.is_typed; /* typed numbers have their own */
    if (is_left_to_files(im, c) && !c->is_text_alone) {
        c->type = "numeric";
        return ST_OK;
    }
    if ((t & POINT_TRAITS) && (t & COMMA_TRAITS)) {
        return keep_as_text(im, c, POINT_TRAITS | COMMA_TRAITS, ", with another decimal mark than other lines");
    }
    if (mark_given && proven_mark(t) != 0 && proven_mark(t) != im->options->decimal) {
        return keep_as_text(im, c, POINT_TRAITS | COMMA_TRAITS, ", which is no number with the mark of --decimal");
    }
    if (t & HAS(LEADING_ZERO)) {
        return keep_as_text(im, c, HAS(LEADING_ZERO), ", whose leading zero a number would lose");
    }
    if (whole && (t & HAS(PLUS))) {
        return keep_as_text(im, c, HAS(PLUS), ", whose plus sign a number would lose");
    }
    if (whole && (t & HAS(BEYOND_BIGINT))) {
        return keep_as_text(im, c, HAS(BEYOND_BIGINT), ", too long for bigint");
    }
    const Traits codes = HAS(BARE_EXPONENT) | (!(t & HAS(SURE_GROUPS)) ? GROUPS
                                               : mark_given            ? 0
                                                                       : HAS(SPACE_GROUPS) | HAS(POINT_GROUPS));
    if (!(t & DECIMALS & ~EITHER_MARK) && (t & codes)) {
        return keep_as_text(im, c, codes, ", which may be a code or a list; --type makes it a number");
    }
    if ((t & HAS(DECIMAL_COMMA)) && !(t & HAS(SURE_DECIMALS)) && !mark_given &&
        (!has_semicolons_between(im) || (file & HAS(DECIMAL_POINT)))) {
        return keep_as_text(im, c, HAS(DECIMAL_COMMA), ", which may be a list; --decimal comma makes it a number");
    }
    c->type = (t & ~EITHER_MARK & DECIMALS) || (t & HAS(NOT_FINITE)) ? "numeric" : "bigint"; /* see settle_decimal */
    return ST_OK;
}

static Status infer_date(Import *im, Column *c)
{
    const Traits t = c->traits;
    if ((t & HAS(SHORT_YEAR)) && im->options->date_order == IMPORT_ORDER_DETECT) {
        return keep_as_text(im, c, HAS(SHORT_YEAR), "; --date-order reads dates with such a short year");
    }
    if ((t & HAS(DAY_FIRST)) && (t & HAS(MONTH_FIRST)) && (!is_left_to_files(im, c) || c->is_text_alone)) {
        return keep_as_text(im, c, HAS(DAY_FIRST) | HAS(MONTH_FIRST),
                            ", with day and month in another order than other lines");
    }
    if (im->options->date_order != IMPORT_ORDER_DETECT && proven_order(t) != IMPORT_ORDER_DETECT &&
        proven_order(t) != im->options->date_order) {
        return keep_as_text(im, c, HAS(DAY_FIRST) | HAS(MONTH_FIRST),
                            ", which is no date in the order of --date-order");
    }
    if ((t & HAS(ZONE)) && (t & HAS(NO_ZONE))) {
        return keep_as_text(im, c, HAS(ZONE) | HAS(NO_ZONE), ", and only some lines have a time zone");
    }
    if (t & HAS(NANOSECONDS)) {
        return keep_as_text(im, c, HAS(NANOSECONDS), ", finer than a microsecond");
    }
    c->type = t & HAS(TIME) ? "time" : t & HAS(ZONE) ? "timestamptz" : t & HAS(CLOCK) ? "timestamp" : "date";
    return ST_OK;
}

static bool is_mostly_typed(const Column *c)
{
    return (c->traits & CLASS_TRAITS & ~HAS(TEXT) & ~HAS(NOT_FINITE)) != 0 && c->n_typed >= c->n_text - c->n_null_words;
}

/* Each language has its own such words. So any short one counts that has no digit, and needs no escapes in an option. */
const Example *infer_null_word(const Column *c)
{
    const Traits t = c->traits;
    const Trait trait = t & HAS(NULL_WORD)              ? TRAIT_NULL_WORD
                        : t & (HAS(TEXT) | HAS(NUMBER)) ? TRAIT_TEXT
                                                        : TRAIT_NOT_FINITE;
    const Example *e = &c->examples[trait];
    bool is_word = is_mostly_typed(c) && !(t & HAS(NESTED)) && e->len > 0 && e->len <= NULL_WORD_BYTES_MAX;
    for (size_t i = 0; i < e->len && trait == TRAIT_TEXT; i++) {
        is_word &= (uint8_t)e->text[i] >= ' ' && strchr("0123456789'\"\\", e->text[i]) == NULL;
    }
    return is_word ? e : NULL;
}

static Status infer_mixed(Import *im, Column *c)
{
    const Example *word = infer_null_word(c);
    c->type = "text";
    if (word != NULL) {
        TRY(keep_as_text(im, c, (Traits)1 << (word - c->examples), ""));
        return add_remark(im, c, "--null '%.*s' reads that as NULL", (int)word->len, word->text);
    }
    if (!is_mostly_typed(c)) {
        return ST_OK;
    }
    return c->traits & HAS(TEXT) ? keep_as_text(im, c, HAS(TEXT), "")
                                 : keep_as_text(im, c, CLASS_TRAITS, ", unlike the lines before");
}

static Status infer_type(Import *im, Column *c, Traits file)
{
    const Traits classes = c->traits & CLASS_TRAITS;
    if (im->options->all_text || classes == 0) {
        c->type = "text";
        return classes == 0 && im->report.rows > 0 ? add_remark(im, c, "no values") : ST_OK;
    }
    if ((classes & ~HAS(NOT_FINITE)) == HAS(NUMBER)) {
        return infer_number(im, c, file);
    }
    if (classes == HAS(DATE) || classes == HAS(TIME)) {
        return infer_date(im, c);
    }
    if ((classes & HAS(NESTED)) && (classes & HAS(NOT_FINITE))) {
        return keep_as_text(im, c, HAS(NOT_FINITE), ", and the type json has neither NaN nor Infinity");
    }
    c->type = classes & HAS(NESTED)     ? "json"
              : classes == HAS(BOOLEAN) ? "boolean"
              : classes == HAS(UUID)    ? "uuid"
                                        : NULL;
    return c->type != NULL ? ST_OK : infer_mixed(im, c);
}

/* ---- conventions ---- */

static Status fail_conflict(Import *im, const Column *c, Traits one, Traits other, const char *what)
{
    Trait a = seen_trait(c, one, false), b = seen_trait(c, other, false);
    (void)err_set(im->cx->err, ST_INVALID_TEXT_REPRESENTATION, "column %s: %s has %s and %s has %s, which differ in %s",
                  c->name, place_of(c, a).text, example_shown(c, a).text, place_of(c, b).text, example_shown(c, b).text,
                  what);
    return ST_INVALID_TEXT_REPRESENTATION;
}

static Status fail_ambiguous(Import *im, const Column *c, Traits traits, const char *doubt, const char *hint)
{
    Trait t = seen_trait(c, traits, false);
    (void)err_set(im->cx->err, ST_INVALID_TEXT_REPRESENTATION, "%s, column %s: in %s %s", place_of(c, t).text, c->name,
                  example_shown(c, t).text, doubt);
    err_detail(im->cx->err, "The other values of the column do not decide it.");
    err_hint(im->cx->err, "%s%s", hint,
             im->table->exists ? "" : " --all-text, or --type with text, keeps the values as they are written.");
    return ST_INVALID_TEXT_REPRESENTATION;
}

/* Whether the mark of values such as 1.234 is beyond doubt. `thousands`: the proven mark makes 1234 of them. */
static bool shows_mark(const Import *im, Traits t, Traits file, bool thousands)
{
    if (proven_mark(t) == 0) {
        return has_commas_between(im) && !(t & HAS(EITHER_COMMA)) && !(file & HAS(DECIMAL_COMMA));
    }
    if (!thousands || (t & (HAS(COMMA_GROUPS) | HAS(POINT_GROUPS)))) {
        return true;
    }
    /* A value with the other decimal mark may be a slip, so it does not multiply 52.520. Between commas "1,234" is no decimal. */
    return has_commas_between(im) && proven_mark(t) == '.' && (t & HAS(SURE_GROUPS)) && !(t & HAS(UNGROUPED));
}

static Status choose_mark(Import *im, Column *c, Traits file)
{
    const Traits t = c->traits;
    const char proven = proven_mark(t), given = im->options->decimal;
    const Traits thousands = t & (proven == '.' ? HAS(EITHER_COMMA) : proven == ',' ? HAS(EITHER_POINT) : 0);
    if ((t & POINT_TRAITS) && (t & COMMA_TRAITS)) {
        return fail_conflict(im, c, POINT_TRAITS, COMMA_TRAITS, "the decimal mark");
    }
    if (given != 0 && given != proven && thousands != 0) {
        return fail_conflict(im, c, thousands, POINT_TRAITS | COMMA_TRAITS, "the decimal mark");
    }
    if (given == 0 && (t & EITHER_MARK) && !shows_mark(im, t, file, thousands != 0)) {
        return fail_ambiguous(im, c, thousands != 0 ? thousands : EITHER_MARK,
                              "the mark could stand before decimals or between thousands",
                              "Name the decimal mark: --decimal point or --decimal comma.");
    }
    c->decimal = (char)(proven != 0 ? proven : given != 0 ? given : '.');
    return ST_OK;
}

static Status settle_decimal(Import *im, Column *c, Traits file, bool inferred)
{
    const Traits t = c->traits;
    TRY(choose_mark(im, c, file));
    const bool comma = c->decimal == ',';
    const Traits decimals = comma ? HAS(DECIMAL_COMMA) | HAS(EITHER_COMMA) : HAS(DECIMAL_POINT) | HAS(EITHER_POINT);
    const Traits groups =
        HAS(SPACE_GROUPS) | (comma ? HAS(POINT_GROUPS) | HAS(EITHER_POINT) : HAS(COMMA_GROUPS) | HAS(EITHER_COMMA));
    if (inferred && (t & (decimals | HAS(BEYOND_BIGINT)))) {
        c->type = "numeric";
    }
    if (comma && (t & decimals)) {
        TRY(add_remark(im, c, "decimal comma"));
    }
    return t & groups
               ? add_remark(im, c, "thousands separated, as in %s", example_shown(c, seen_trait(c, groups, false)).text)
               : ST_OK;
}

/* The dates whose order is open. Those with dots and those without say nothing about each other. */
static Traits open_dates(Traits t, Traits file)
{
    const bool dotted_is_open = !(t & HAS(SHOWS_DOTTED)) && ((t | file) & HAS(MONTH_FIRST));
    return t & ((t & HAS(SHOWS_ORDER) ? 0 : HAS(EITHER_ORDER)) | (dotted_is_open ? HAS(EITHER_DOTTED) : 0));
}

static Status settle_order(Import *im, Column *c, Traits file)
{
    const Traits t = c->traits;
    const ImportDateOrder proven = proven_order(t), given = im->options->date_order;
    if (given == IMPORT_ORDER_DETECT && (t & HAS(SHORT_YEAR))) {
        return fail_ambiguous(im, c, HAS(SHORT_YEAR), "the year could stand first or last",
                              "Use --date-order dmy, mdy or ymd. Years are then taken to be from 1970 to 2069.");
    }
    if ((t & HAS(DAY_FIRST)) && (t & HAS(MONTH_FIRST))) {
        return fail_conflict(im, c, HAS(DAY_FIRST), HAS(MONTH_FIRST), "the order of day and month");
    }
    if (given == IMPORT_ORDER_DETECT && open_dates(t, file) != 0) {
        return fail_ambiguous(im, c, open_dates(t, file), "either the day or the month could stand first",
                              "Use --date-order dmy or --date-order mdy.");
    }
    /* What remains open is written with dots, and then the day stands first. */
    c->order = proven != IMPORT_ORDER_DETECT && open_dates(t, 0) == 0 ? proven
               : given != IMPORT_ORDER_DETECT                         ? given
                                                                      : IMPORT_ORDER_DMY;
    if (t & (HAS(DAY_FIRST) | HAS(MONTH_FIRST) | HAS(EITHER_ORDER) | HAS(EITHER_DOTTED))) {
        TRY(add_remark(im, c, c->order == IMPORT_ORDER_MDY ? "month before day" : "day before month"));
    }
    return t & HAS(SHORT_YEAR) ? add_remark(im, c, "years from 1970 to 2069") : ST_OK;
}

/* What casts doubt on the usual readings: the decimal marks of all columns of numbers, and 12.31.2024 in one of dates. */
static Traits file_traits(const Import *im)
{
    Traits file = 0;
    for (size_t i = 0; i < im->columns.n; i++) {
        const Traits t = im->columns.v[i].traits, classes = t & CLASS_TRAITS;
        if ((classes & HAS(NUMBER)) && im->columns.v[i].n_typed >= im->columns.v[i].n_text) {
            file |= t & (HAS(DECIMAL_POINT) | HAS(DECIMAL_COMMA));
        } else if (classes == HAS(DATE) && (t & HAS(SHOWS_DOTTED)) && !(t & HAS(SHORT_YEAR))) {
            file |= t & HAS(MONTH_FIRST);
        }
    }
    return file;
}

Status infer_own_conventions(Import *im)
{
    const Traits file = file_traits(im), doubts = HAS(DECIMAL_COMMA) | HAS(MONTH_FIRST);
    for (size_t i = 0; i < im->columns.n; i++) {
        Column *c = &im->columns.v[i];
        const Status st =
            choose_mark(im, c, doubts) == ST_OK ? settle_order(im, c, doubts) : ST_INVALID_TEXT_REPRESENTATION;
        c->needs_other_files = st == ST_INVALID_TEXT_REPRESENTATION;
        TRY(c->needs_other_files ? ST_OK : st);
        err_clear(im->cx->err);
        TRY(infer_type(im, c, file));
        c->is_text_alone = c->traits != 0 && strcmp(c->type, "text") == 0;
    }
    return ST_OK;
}

Status infer_types(Import *im, const Import *whole)
{
    const Traits file = file_traits(im) | (file_traits(whole) & HAS(MONTH_FIRST));
    for (size_t i = 0; i < im->columns.n; i++) {
        Column *c = &im->columns.v[i];
        bool inferred = c->type == NULL;
        if (c->ignored) {
            continue;
        }
        if (im->options->columns == NULL && c->heading.len > 0 && !str_eq_ascii_nocase(c->heading, str_from(c->name))) {
            TRY(add_remark(im, c, "from %s", import_show(c->heading).text));
        }
        if (c->stated_type != NULL && !inferred && strcmp(c->type, c->stated_type) == 0) {
            c->target = target_of("text"); /* the values go on as they are */
            continue;
        }
        TRY(inferred ? infer_type(im, c, file) : ST_OK);
        if (is_left_to_files(im, c)) {
            continue;
        }
        if (target_is_number(target_of(c->type))) {
            TRY(settle_decimal(im, c, file, inferred));
        } else if (target_is_date(target_of(c->type))) {
            TRY(settle_order(im, c, file));
        }
        c->target = target_of(c->type);
    }
    return ST_OK;
}
