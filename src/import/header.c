/*
 * import/header.c: the line on which a table begins below its titles, whether that line is a header, and whether
 * rows of units follow it.
 *
 * A mistake loses or invents a row, so each decision needs evidence. Without it the user is asked for an option.
 */
#include "base/minmax.h"
#include "import/container/marks.h"
#include "import/totals_int.h"

enum { LINES_MAX = 200, TITLE_LINES_MAX = 40, UNIT_ROWS_SOUGHT = 3, YEAR_MIN = 1800, YEAR_MAX = 2200 };

/* Words that headings often are or end with, and values seldom. */
static const char LABELS[] =
    "id key code name firstname lastname surname username title label type kind category class group status state "
    "description comment comments note notes text message value amount price cost quantity qty count number date time "
    "year email mail phone url address street city country region zip language user customer product item question "
    "answer source target word "
    "nr vorname nachname ort stadt strasse plz datum betrag preis bezeichnung beschreibung "
    "nom pr\u00e9nom ville pays adresse nombre apellido ciudad pa\u00eds fecha nome cognome cidade naam navn namn "
    "nazwa ";

typedef enum Verdict {
    VERDICT_DATA,
    VERDICT_UNCLEAR,
    VERDICT_LIKELY_HEADER, /* its style differs from that of the lines below */
    VERDICT_HEADER,        /* it has text above numbers or dates, or known names */
} Verdict;

typedef struct Line {
    Record record;
    uint32_t filled;
    unsigned marks;
} Line;

typedef struct Lines {
    Import *im;
    Arena arena;
    Line *v;
    uint32_t n;
    uint32_t width;
    bool malformed; /* the record behind these is; the survey will fail there */
    NameSet known;  /* the simplified column names of the table */
} Lines;

static Status keep_line(Lines *lines, const Record *record)
{
    if (record->n > IMPORT_COLUMNS_MAX) {
        return err_set(lines->im->cx->err, ST_TOO_MANY_COLUMNS,
                       "line %" PRIu64 " has %u fields, but a table can have at most %d columns", record->line,
                       record->n, IMPORT_COLUMNS_MAX);
    }
    Line *line = &lines->v[lines->n++];
    *line = (Line){*record, record_filled(record), marks_of(&lines->im->content, record)};
    line->record.fields = arena_copy(&lines->arena, record->fields, record->n * sizeof *record->fields);
    return line->record.fields != NULL ? ST_OK : ctx_nomem(lines->im->cx, record->n * sizeof *record->fields);
}

/* Keeps the first records, and of a run of blank ones the first. Malformed ones are left for the survey to report. */
static Status read_lines(Lines *lines, const Sample *sample)
{
    Record record = {.fields = lines->im->fields, .line = sample->line};
    CsvSplit split;
    lines->v = ARENA_ARRAY(&lines->arena, Line, LINES_MAX);
    if (lines->v == NULL) {
        return ctx_nomem(lines->im->cx, LINES_MAX * sizeof(Line));
    }
    for (size_t at = 0; at < sample->text.len && lines->n < LINES_MAX; at += split.bytes) {
        Str rest = {sample->text.p + at, sample->text.len - at};
        CsvResult result =
            csv_split(&lines->im->shape.dialect, rest, sample->last, sample->scratch + at, &record, &split);
        if (result != CSV_RECORD) {
            lines->malformed = result != CSV_INCOMPLETE;
            break;
        }
        if (!record_is_blank(&record) || (lines->n > 0 && lines->v[lines->n - 1].filled > 0)) {
            TRY(keep_line(lines, &record));
        }
        if (record_is_blank(&record) && lines->n > 1) { /* a pane may end with a blank row below the header */
            lines->v[lines->n - 2].marks |= marks_of(&lines->im->content, &record) & (MARK_FROZEN | MARK_PRINT_TITLE);
        }
        record.line += split.lines;
    }
    return ST_OK;
}

static Status learn_names(Lines *lines)
{
    const ImportTable *table = lines->im->table;
    for (uint32_t i = 0, unused; i < table->n_columns; i++) {
        Name name = name_simplified(str_from(table->columns[i].name));
        if (name.text[0] != '\0' && !nameset_find(&lines->known, str_from(name.text), &unused)) {
            TRY(nameset_add(lines->im->cx, &lines->known, str_from(name.text)));
        }
    }
    return ST_OK;
}

static Str cell(const Line *line, uint32_t column)
{
    return column < line->record.n ? str_trim(line->record.fields[column].text) : STR_LIT("");
}

/* ---- is a line a header? ---- */

typedef struct Evidence {
    uint32_t text_above_typed, typed_above_typed;
    uint32_t periods; /* 2023, 2024 above other numbers; dates or times above numbers */
    uint32_t periods_above_nothing;
    uint32_t labels, known;
    uint32_t alike;   /* text in the same marked style as the text below it, such as a name above names */
    uint32_t plain;   /* of text_above_typed, words in lower case */
    uint32_t styled;  /* text in another style than the text below it */
    uint32_t repeats; /* text that comes again below it, or that is an address */
} Evidence;

enum { STYLE_CAPITAL = 1, STYLE_DIGIT = 2, STYLE_SIGN = 4 };

static unsigned style_of(Str text)
{
    unsigned style = text.p[0] >= 'A' && text.p[0] <= 'Z' ? STYLE_CAPITAL : 0;
    for (size_t i = 0; i < text.len; i++) {
        style |= ascii_digit(text.p[i]) ? STYLE_DIGIT : text.p[i] == '@' || text.p[i] == '/' ? STYLE_SIGN : 0;
    }
    return style;
}

static bool is_label(const Name *name)
{
    Str text = str_from(name->text);
    text.len -= text.len > 0 && text.p[text.len - 1] == '_';
    const char *gap = memrchr(text.p, '_', text.len);
    Str last = gap != NULL ? (Str){gap + 1, (size_t)(text.p + text.len - gap - 1)} : text;
    return gap != NULL ? is_one_of(last, "id name code date type number no nr ") : is_one_of(last, LABELS);
}

static bool is_year(Str text)
{
    int year = 0;
    for (size_t i = 0; i < text.len && text.len == 4 && ascii_digit(text.p[i]); i++) {
        year = year * 10 + (text.p[i] - '0');
    }
    return year >= YEAR_MIN && year <= YEAR_MAX;
}

/* The values of one column below a line. */
typedef struct Below {
    uint32_t values, typed, numbers, years, same_as_head;
    unsigned common_style;
} Below;

static bool repeats_any(const Lines *lines, const Line *line, uint32_t first, uint32_t last)
{
    for (uint32_t i = first; i <= last; i++) {
        if (str_eq(without_mark(line->record.raw), lines->v[i].record.raw)) {
            return true;
        }
    }
    return false;
}

/* Looks below line `last`. Repetitions of the lines from `head` to that one, and units, are not values. */
static Below look_below(const Lines *lines, uint32_t head, uint32_t last, uint32_t column)
{
    Below below = {.common_style = STYLE_CAPITAL | STYLE_DIGIT | STYLE_SIGN};
    const Line *top = &lines->v[head];
    for (uint32_t i = last + 1, header = head; i < lines->n; i++) {
        const Line *line = &lines->v[i];
        Traits traits = column < line->record.n ? field_traits(&line->record.fields[column], lines->im->options) : 0;
        Str text = cell(line, column);
        if (repeats_any(lines, line, head, last)) {
            header = i;
        } else if (traits != 0 && !looks_missing(text) && !(i <= header + UNIT_ROWS_SOUGHT && looks_like_unit(text))) {
            below.values++;
            below.typed += !(traits & HAS(TEXT));
            below.numbers += (traits & HAS(NUMBER)) != 0;
            below.years += is_year(text);
            below.same_as_head += str_eq(text, cell(top, column));
            below.common_style &= style_of(text);
        }
    }
    return below;
}

static void weigh_column(const Lines *lines, uint32_t head, uint32_t column, Evidence *e)
{
    Str text = cell(&lines->v[head], column);
    Traits traits = field_traits(&lines->v[head].record.fields[column], lines->im->options);
    if (traits == 0 || looks_missing(text)) {
        return;
    }
    Below below = look_below(lines, head, head, column);
    bool typed_below = below.values > 0 && 2 * below.typed >= below.values;
    if (!(traits & HAS(TEXT))) {
        const bool has_months = !lines->im->options->ignores_layout;
        const bool is_moment = has_months && (traits & (HAS(DATE) | HAS(TIME))) != 0;
        const bool is_period = is_moment ? below.numbers > 0 && below.numbers == below.typed
                                         : is_year(text) && 2 * below.years < below.values;
        e->periods += is_period;
        /* The columns of the months to come are still empty. */
        const bool is_data = !is_period && (typed_below || (below.values == 0 && !(has_months && e->periods > 0)));
        e->typed_above_typed += is_data;
        e->periods_above_nothing += is_data && has_months && below.values == 0 && (is_moment || is_year(text));
        return;
    }
    Name name = name_simplified(text);
    uint32_t unused;
    e->known += nameset_find(&lines->known, str_from(name.text), &unused);
    if (below.same_as_head > 0 || (style_of(text) & below.common_style & STYLE_SIGN) != 0) {
        e->repeats++;
    } else if (typed_below && 4 * below.typed >= 3 * below.values) {
        /* "$5" above numbers is an irregular value rather than a heading. */
        e->text_above_typed += !(style_of(text) & STYLE_DIGIT) || (text.p[0] & 0xc0) == 0x40;
        e->plain += style_of(text) == 0 && (text.p[0] & 0xc0) == 0x40;
    } else {
        e->alike += below.values > 0 && below.common_style != 0 && style_of(text) == below.common_style;
        e->styled += below.values >= 2 && (below.common_style & ~style_of(text)) != 0;
    }
    e->labels += below.same_as_head == 0 && is_label(&name);
}

static Evidence weigh_line(const Lines *lines, uint32_t head)
{
    Evidence e = {0};
    for (uint32_t column = 0; column < lines->v[head].record.n; column++) {
        weigh_column(lines, head, column, &e);
    }
    if (e.periods > 1) { /* The first years of a series may have no values in the sample. */
        e.typed_above_typed -= e.periods_above_nothing;
    }
    return e;
}

static Verdict judge(const Lines *lines, uint32_t head)
{
    const Evidence e = weigh_line(lines, head);
    const Line *line = &lines->v[head];
    if (e.known > 0 && 2 * e.known >= line->filled) {
        return VERDICT_HEADER;
    }
    bool signs = e.text_above_typed + e.labels > 0 || e.periods > 1;
    if (e.typed_above_typed > 0) {
        return e.text_above_typed > 0 && e.labels > 0 ? VERDICT_LIKELY_HEADER : signs ? VERDICT_UNCLEAR : VERDICT_DATA;
    }
    /* Headings share a style, so "Ann,absent" above "Bob,3" may be a row whose number is missing. */
    if (e.text_above_typed == 1 && e.plain == 1 && e.alike > 0 && e.labels + e.periods + e.styled == 0) {
        return VERDICT_UNCLEAR;
    }
    if (e.text_above_typed > 0 || (signs && e.repeats == 0)) {
        return e.text_above_typed + e.labels > e.repeats || e.periods > 1 ? VERDICT_HEADER : VERDICT_UNCLEAR;
    }
    if (e.repeats > 0) {
        return signs || e.styled > 0 ? VERDICT_UNCLEAR : VERDICT_DATA;
    }
    return 2 * e.styled >= line->filled && e.periods == 0 ? VERDICT_LIKELY_HEADER : VERDICT_UNCLEAR;
}

enum { SIGNS_OF_TABLE = 5 }; /* more than all others together */

/* In how many ways a workbook sets the line off as the first. A title is often bold or frozen too, but mostly empty. */
static int signs_of(const Lines *lines, const Line *line)
{
    if (line->filled > 0 && (line->marks & (MARK_TABLE_HEADER | MARK_TABLE_DATA))) {
        return SIGNS_OF_TABLE;
    }
    return 2 * line->filled > lines->width
               ? __builtin_popcount(line->marks & (MARK_FILTER | MARK_FROZEN | MARK_PRINT_TITLE | MARK_BOLD))
               : 0;
}

/* One sign settles a doubt, and it takes two to overrule the values. */
static Verdict judge_first(const Lines *lines, uint32_t head)
{
    const Verdict verdict = judge(lines, head);
    const int signs = signs_of(lines, &lines->v[head]);
    if (lines->v[head].marks & MARK_TABLE_DATA) {
        return verdict == VERDICT_HEADER ? VERDICT_UNCLEAR : VERDICT_DATA;
    }
    return signs == 0 ? verdict : signs == 1 && verdict == VERDICT_DATA ? VERDICT_UNCLEAR : VERDICT_HEADER;
}

/* ---- where does the table begin? ---- */

static bool last_column_is_empty(const Lines *lines, uint32_t from)
{
    uint32_t rows = 0;
    for (uint32_t i = from; i < lines->n; i++) {
        if (cell(&lines->v[i], lines->width - 1).len > 0) {
            return false;
        }
        rows += lines->v[i].record.n == lines->width;
    }
    return rows > 1;
}

/* Some programs end only the header, or only the rows, with a separator. */
static bool has_table_width(const Lines *lines, uint32_t i)
{
    const Line *line = &lines->v[i];
    uint32_t n = line->record.n;
    return line->filled > 0 && (n == lines->width || (n == lines->width + 1 && cell(line, n - 1).len == 0) ||
                                (n > 1 && n == lines->width - 1 && last_column_is_empty(lines, i + 1)));
}

/* The first line of the table's width; or a fuller header below titles that a spreadsheet has padded to that width. */
static uint32_t find_candidate(const Lines *lines)
{
    uint32_t first = 0, most_filled = 0;
    while (first < lines->n && !has_table_width(lines, first)) {
        first++;
    }
    for (uint32_t i = first; i < lines->n && i < first + TITLE_LINES_MAX; i++) {
        const Line *line = &lines->v[i];
        if (!has_table_width(lines, i)) {
            continue;
        }
        if (line->filled > most_filled && judge(lines, i) == VERDICT_HEADER) {
            first = i;
        }
        if (2 * line->filled > lines->width) {
            break;
        }
        most_filled = MAX(line->filled, most_filled);
    }
    return first < lines->n ? first : 0;
}

static bool are_titles(const Lines *lines, uint32_t start)
{
    bool comments = true, single = true;
    for (uint32_t i = 0; i < start; i++) {
        const Line *line = &lines->v[i];
        comments &= line->filled == 0 || line->record.raw.p[0] == '#';
        single &= line->filled <= 1;
    }
    bool apart = lines->v[start - 1].filled == 0;
    if (comments || (single && (apart || lines->im->options->header == IMPORT_HEADER_YES))) {
        return true;
    }
    return judge(lines, start) >= (apart ? VERDICT_UNCLEAR : single ? VERDICT_LIKELY_HEADER : VERDICT_HEADER);
}

/* A single word, such as "Notes", with neither numbers nor a fuller line below it, where totals.c asks about it. */
static bool is_note(const Lines *lines, uint32_t start, uint32_t i)
{
    if (!(lines->v[start].marks & MARK_TABLE_HEADER) && !totals_is_possible(lines->im, &lines->v[i - 2].record)) {
        return false;
    }
    if (lines->v[i].filled != 1 || (i + 1 < lines->n && lines->v[i + 1].filled > 1)) {
        return false;
    }
    for (uint32_t column = 0; column < lines->width; column++) {
        if (look_below(lines, i, i, column).typed > 0) {
            return false;
        }
    }
    return true;
}

static Status fail_start(const Lines *lines, uint32_t upper, uint32_t lower)
{
    const Record *first = &lines->v[upper].record, *second = &lines->v[lower].record;
    Error *err = lines->im->cx->err;
    (void)err_set(err, ST_BAD_COPY_FILE_FORMAT, "the table could begin at line %" PRIu64 " or at line %" PRIu64,
                  first->line, second->line);
    err_detail(err, "The lines are %s and %s.", import_show(first->raw).text, import_show(second->raw).text);
    err_hint(err, "Use --skip %" PRIu64 " or --skip %" PRIu64 ".", first->line - 1, second->line - 1);
    return ST_BAD_COPY_FILE_FORMAT;
}

/* Lines such as "Exported,2024-01-31" above a table of two columns look like a table themselves. */
static Status check_second_header(const Lines *lines, uint32_t start)
{
    for (uint32_t i = start + 2; i < lines->n && i < start + TITLE_LINES_MAX; i++) {
        if (lines->v[i - 1].filled == 0 && !is_note(lines, start, i) && has_table_width(lines, i) &&
            !str_eq(lines->v[i].record.raw, lines->v[start].record.raw) && judge(lines, i) == VERDICT_HEADER) {
            return fail_start(lines, start, i);
        }
    }
    return ST_OK;
}

static bool has_number(const Line *line)
{
    for (uint32_t i = 0; i < line->record.n; i++) {
        if (line->record.fields[i].kind == FIELD_JSON_NUMBER) {
            return true;
        }
    }
    return false;
}

/* Whether the lines above one with signs of a header are titles. A pane may end, and a filter begin, amid the data. */
static bool has_only_titles_above(const Lines *lines, uint32_t head)
{
    const Line *line = &lines->v[head];
    uint32_t wide = 0, full = 0, rows = 0;
    for (const Line *above = lines->v; above < line; above++) {
        wide += 2 * above->filled > line->filled;
        full += above->filled >= line->filled;
        rows += wide > 1 && 2 * above->filled > line->filled && has_number(above);
    }
    if (head == 0 || (line->marks & MARK_TABLE_HEADER)) {
        return rows == 0;
    }
    if (line->marks & MARK_TABLE_DATA) { /* a wide line above it is its header */
        return wide == 0;
    }
    const Verdict verdict = judge(lines, head);
    if (rows > 0 || (has_number(line) && has_number(line - 1)) ||
        (verdict == VERDICT_DATA && signs_of(lines, line) == 1)) {
        return false;
    }
    const bool is_apart = line[-1].filled == 0 && line->marks != MARK_BOLD;
    return wide == 0 || (verdict == VERDICT_HEADER && (is_apart || (full == 0 && wide == 1)));
}

/* The first of the lines that a workbook sets off most; lines->n if there is none. */
static uint32_t find_stated_start(const Lines *lines)
{
    uint32_t best = lines->n;
    int most = 0;
    for (uint32_t i = 0; i < lines->n && lines->im->options->header != IMPORT_HEADER_NO; i++) {
        const int signs = signs_of(lines, &lines->v[i]);
        if (signs > most && has_only_titles_above(lines, i)) {
            best = i;
            most = signs;
        }
    }
    return best;
}

static Status find_start(const Lines *lines, uint32_t *out_start)
{
    *out_start = 0;
    if (lines->im->options->has_skip) {
        return ST_OK;
    }
    const uint32_t stated = find_stated_start(lines);
    if (stated < lines->n) {
        *out_start = stated;
        return lines->width > 1 ? check_second_header(lines, stated) : ST_OK;
    }
    if (lines->width == 1) {
        return ST_OK;
    }
    uint32_t start = find_candidate(lines);
    if (start == 0 || are_titles(lines, start)) {
        *out_start = start;
        return check_second_header(lines, start);
    }
    const Record *first = &lines->v[0].record, *wide = &lines->v[start].record;
    if (first->n > 1) {
        return ST_OK; /* the survey names the first line of another width */
    }
    Error *err = lines->im->cx->err;
    (void)err_set(err, ST_BAD_COPY_FILE_FORMAT, "line %" PRIu64 " has one field, but line %" PRIu64 " has %u",
                  first->line, wide->line, wide->n);
    err_detail(err, "The lines are %s and %s.", import_show(first->raw).text, import_show(wide->raw).text);
    err_hint(err,
             "If the table begins at line %" PRIu64 ", use --skip %" PRIu64
             ". If it has one column, use --separator none.",
             wide->line, wide->line - 1);
    return ST_BAD_COPY_FILE_FORMAT;
}

static NumberingOdds judge_numbering(const Lines *lines, const Line *line)
{
    Numbering n = numbering_of(&line->record, lines->im->options);
    for (const Line *below = line + 1; below < lines->v + lines->n && n.count > 0; below++) {
        if (below->filled > 0) {
            numbering_add_row(&n, &below->record, lines->im->options);
        }
    }
    return line->marks & MARK_TABLE_DATA ? NUMBERING_NONE : numbering_odds(&n);
}

/* A pivot table has captions or a title above its numbers. They pass for a header, but one with empty cells. */
static void find_numbering_below(const Lines *lines, uint32_t head)
{
    Import *im = lines->im;
    const Line *top = &lines->v[head];
    const uint32_t next = head + 1 + (head + 1 < lines->n && top[1].filled == 0);
    if (im->shape.has_header && !im->options->has_skip && top->filled < lines->width && next < lines->n &&
        judge_numbering(lines, &lines->v[next]) == NUMBERING_LIKELY) {
        im->shape.numbered_line = lines->v[next].record.line;
    }
}

static Status decide_header(const Lines *lines, uint32_t start)
{
    Import *im = lines->im;
    im->shape.has_header = im->options->header == IMPORT_HEADER_YES;
    if (im->options->header != IMPORT_HEADER_DETECT) {
        return ST_OK;
    }
    const Evidence e = weigh_line(lines, start);
    im->shape.is_clear_header = e.text_above_typed + e.labels + e.periods > 1;
    Verdict verdict = judge_first(lines, start);
    const NumberingOdds odds = verdict == VERDICT_DATA ? judge_numbering(lines, &lines->v[start]) : NUMBERING_NONE;
    if (odds == NUMBERING_LIKELY && !im->options->loads_numbered_line) {
        verdict = VERDICT_UNCLEAR;
    }
    if (odds != NUMBERING_NONE && verdict == VERDICT_DATA) {
        im->shape.numbered_line = lines->v[start].record.line;
    }
    if (verdict == VERDICT_UNCLEAR && !lines->malformed) {
        const Record *record = &lines->v[start].record;
        (void)err_set(im->cx->err, ST_BAD_COPY_FILE_FORMAT, "line %" PRIu64 " could be a header or a row of data",
                      record->line);
        err_detail(im->cx->err, "The line is %s.", import_show(record->raw).text);
        if (im->shape.aligned_width > 0) {
            err_hint(
                im->cx->err,
                "If spaces align the columns, use --separator spaces. For one column, use --header or --no-header.");
        } else if (start + 1 < lines->n && judge(lines, start + 1) == VERDICT_HEADER) {
            err_hint(im->cx->err, "If it is a title, use --skip %" PRIu64 ". Otherwise use --header or --no-header.",
                     lines->v[start + 1].record.line - 1);
        } else {
            err_hint(im->cx->err, "Use --header or --no-header.");
        }
        return ST_BAD_COPY_FILE_FORMAT;
    }
    im->shape.has_header = verdict != VERDICT_DATA;
    im->shape.is_doubtful_header = im->shape.has_header && e.text_above_typed == 1 &&
                                   e.labels + e.periods + e.styled + e.known == 0 &&
                                   signs_of(lines, &lines->v[start]) == 0;
    return ST_OK;
}

/* ---- rows of units ---- */

/* Numbers and dates, also irregular ones such as "<5". */
static bool is_value(const Lines *lines, const Line *line, uint32_t column)
{
    const Str text = cell(line, column);
    const Traits traits = field_traits(&line->record.fields[column], lines->im->options);
    return (traits & CLASS_TRAITS & ~HAS(TEXT)) != 0 ||
           (traits != 0 && (style_of(text) & STYLE_DIGIT) && (text.p[0] & 0xc0) != 0x40 && !looks_like_unit(text));
}

/* A row of units has no value, except for a "1" among them for a quantity without unit. */
static bool has_values(const Lines *lines, const Line *line)
{
    uint32_t values = 0, units = 0;
    for (uint32_t column = 0; column < line->record.n; column++) {
        values += is_value(lines, line, column);
        units += looks_like_unit(cell(line, column));
    }
    return values > 0 && values >= units;
}

/* Whether a line without values, between the header and line `last`, belongs to the header. */
static Verdict judge_units(const Lines *lines, const Line *line, uint32_t head, uint32_t last)
{
    uint32_t units = 0, words = 0, others = 0; /* the first two stand above numbers or dates */
    Str word = {0};
    bool words_differ = false;
    for (uint32_t column = 0; column < line->record.n; column++) {
        const Str text = cell(line, column);
        if (field_traits(&line->record.fields[column], lines->im->options) == 0 || looks_missing(text)) {
            continue;
        }
        const Below below = look_below(lines, head, last, column);
        if (below.values == 0 || 4 * below.typed < 3 * below.values) {
            others += !looks_like_unit(text) && text.p[0] != '(' && text.p[0] != '[';
        } else if (looks_like_unit(text)) {
            units++;
        } else {
            words_differ |= words++ > 0 && !str_eq(text, word);
            word = text;
        }
    }
    if (units > 0) {
        return words + others == 0 && line->record.n > 1 ? VERDICT_HEADER : VERDICT_UNCLEAR;
    }
    /* "Ann,absent,absent" is a row whose numbers are missing. */
    return words > 0 && line->record.n > 1 && (others == 0 || words_differ) ? VERDICT_UNCLEAR : VERDICT_DATA;
}

static Status fail_units(const Lines *lines, const Record *record, uint32_t count)
{
    Error *err = lines->im->cx->err;
    (void)err_set(err, ST_BAD_COPY_FILE_FORMAT, "line %" PRIu64 " could be a row of units or a row of data",
                  record->line);
    err_detail(err, "The line is %s.", import_show(record->raw).text);
    err_hint(err,
             "If it is the header, use --skip %" PRIu64 ". Otherwise --units %u leaves it out, and --units 0 loads it."
             " --skip %" PRIu64 " --no-header leaves out the header too.",
             record->line - 1, count, record->line);
    return ST_BAD_COPY_FILE_FORMAT;
}

static Status count_unit_rows(const Lines *lines, uint32_t head, uint64_t *out_count)
{
    uint32_t last = head, count = 0, certain = 0;
    const Record *lowest = NULL;
    while (last + 1 < lines->n && last < head + UNIT_ROWS_SOUGHT && !has_values(lines, &lines->v[last + 1])) {
        last++;
    }
    for (uint32_t i = head + 1, rows = 0; i <= last; i++) {
        const Line *line = &lines->v[i];
        if (line->filled == 0 || str_eq(without_mark(line->record.raw), lines->v[head].record.raw)) {
            continue;
        }
        const Verdict verdict = judge_units(lines, line, head, last);
        rows++;
        certain += verdict == VERDICT_HEADER;
        if (verdict != VERDICT_DATA) {
            count = rows;
            lowest = &line->record;
            certain = line->marks & (MARK_FILTER | MARK_FROZEN | MARK_PRINT_TITLE) ? count : certain;
        }
    }
    *out_count = count;
    return certain == count ? ST_OK : fail_units(lines, lowest, count);
}

static Status find_units(const Lines *lines, uint32_t head)
{
    Import *im = lines->im;
    Shape *shape = &im->shape;
    uint64_t count = im->options->units;
    ASSERT(count <= IMPORT_UNIT_ROWS_MAX);
    if (!shape->has_header) {
        return count == 0 ? ST_OK
                          : err_set(im->cx->err, ST_INVALID_PARAMETER_VALUE, "--units needs a file with a header");
    }
    TRY(im->options->has_units ? ST_OK : count_unit_rows(lines, head, &count));
    for (uint32_t i = head + 1; i < lines->n && shape->n_units < count; i++) {
        const Str raw = lines->v[i].record.raw;
        if (lines->v[i].filled > 0) {
            shape->units[shape->n_units] = (Str){arena_strndup(&im->arena, raw.p, raw.len), raw.len};
            TRY(shape->units[shape->n_units++].p != NULL ? ST_OK : ctx_nomem(im->cx, raw.len));
        }
    }
    return ST_OK;
}

/*
 * A title of several cells, such as "Sales;Q1;", can fill most of the table's width, and then passes for the header. So
 * the importer asks if lines with an empty cell stand above a full line that looks like a header and not like units.
 */
static Status check_wide_title(const Lines *lines, uint32_t start)
{
    const ImportOptions *options = lines->im->options;
    if (options->has_skip || options->has_units || options->header == IMPORT_HEADER_NO ||
        signs_of(lines, &lines->v[start]) > 0) {
        return ST_OK;
    }
    uint32_t full = start;
    while (full < lines->n && full < start + TITLE_LINES_MAX && cell(&lines->v[full], lines->width - 1).len == 0) {
        full++;
    }
    if (full == start || full == lines->n) {
        return ST_OK;
    }
    const Line *line = &lines->v[full];
    const bool is_header = line->filled > lines->v[start].filled && judge(lines, full) == VERDICT_HEADER &&
                           judge_units(lines, line, start, full) != VERDICT_HEADER;
    return is_header ? fail_start(lines, start, full) : ST_OK;
}

static Status detect(Lines *lines, const Sample *sample)
{
    Import *im = lines->im;
    uint32_t start;
    TRY(read_lines(lines, sample));
    if (lines->n == 0) {
        return ST_OK;
    }
    TRY(learn_names(lines));
    TRY(find_start(lines, &start));
    TRY(check_wide_title(lines, start));
    const Line *first = &lines->v[start];
    im->shape.skip = first->record.line - 1;
    im->shape.header_line = first->record.line;
    im->shape.table_end = marks_table_end(&im->content, &first->record);
    if (start > 0) {
        im->shape.title = import_show(lines->v[0].filled == 1 ? cell(&lines->v[0], 0) : lines->v[0].record.raw);
    }
    TRY(decide_header(lines, start));
    find_numbering_below(lines, start);
    TRY(find_units(lines, start));
    im->shape.width = im->shape.has_header && has_table_width(lines, start) ? lines->width : first->record.n;
    for (uint32_t i = 0; i < im->shape.width; i++) {
        TRY(survey_add_column(im, im->shape.has_header ? cell(first, i) : STR_LIT("")));
    }
    return ST_OK;
}

Status header_detect(Import *im, const Sample *sample)
{
    Lines lines = {.im = im, .width = im->shape.width};
    arena_init(&lines.arena, im->cx->budget, 16384);
    nameset_init(&lines.known, im->cx->budget);
    im->shape.skip = sample->line - 1;
    Status st = detect(&lines, sample);
    nameset_done(&lines.known);
    arena_done(&lines.arena);
    return st;
}
