/*
 * cli/import.c: the command lines of `rustdb import` and of the shell's \import.
 */
#include <unistd.h>

#include "cli/cli_int.h"
#include "cli/connect_options.h"
#include "cli/import_int.h"

enum { SHELL_ARGUMENTS_MAX = 1024 };

typedef struct Given {
    const char *file, *table, *dry_run, *quiet;
    const char *format, *encoding, *separator, *quote, *escape, *skip, *footer, *header, *no_header, *pad;
    const char *decimal, *date_order, *keep_empty, *coerce;
    const char *columns, *keep_names, *all_text;
    OptionValues nulls, types, ignored;
} Given;

static Given given;
static ConnectOptions connect_to;

/* \import has the rows above those of the connection. */
enum { CONNECTION_ROWS = 10 };
static const Option options[] = {
    {NULL, 0, "FILE", "CSV, TSV or JSON Lines, also gzipped; - = standard input", &given.file, NULL, true},
    {"table", 't', "NAME", "the table: created if there is none, else appended to\n(default: named after the file)",
     &given.table, NULL, false},
    {"dry-run", 'n', NULL, "reads the file and says what it found, but loads nothing", &given.dry_run, NULL, false},
    {"quiet", 'q', NULL, "prints only errors", &given.quiet, NULL, false},
    {"format", 0, "FORMAT", "csv, tsv or jsonl", &given.format, NULL, false},
    {"encoding", 0, "NAME", "UTF8, UTF-16, WIN1252, LATIN2, SJIS, GBK, ...", &given.encoding, NULL, false},
    {"separator", 0, "CHAR", "a character, tab, space, or none for a single column", &given.separator, NULL, false},
    {"quote", 0, "CHAR", "a character, or none", &given.quote, NULL, false},
    {"escape", 0, "CHAR", "\\ if it escapes quotes, or none if they are doubled", &given.escape, NULL, false},
    {"skip", 0, "N", "leaves out the first N lines, such as titles", &given.skip, NULL, false},
    {"footer", 0, "N", "leaves out the last N rows, such as totals", &given.footer, NULL, false},
    {"header", 0, NULL, "the table's first line names the columns", &given.header, NULL, false},
    {"no-header", 0, NULL, "the table's first line is data", &given.no_header, NULL, false},
    {"pad", 0, NULL, "fills rows with too few fields up with NULL", &given.pad, NULL, false},
    {"decimal", 0, "MARK", "point (1,234.5) or comma (1.234,5)", &given.decimal, NULL, false},
    {"date-order", 0, "ORDER", "dmy, mdy or ymd", &given.date_order, NULL, false},
    {"null", 0, "TEXT", "reads TEXT as NULL; any number of times", NULL, &given.nulls, false},
    {"keep-empty", 0, NULL, "an empty field of a text column is '' rather than NULL", &given.keep_empty, NULL, false},
    {"columns", 0, "A,B,...", "names the file's columns, in place of a header's names", &given.columns, NULL, false},
    {"ignore", 0, "COLUMN", "leaves a column out; any number of times", NULL, &given.ignored, false},
    {"keep-names", 0, NULL, "\"Unit Price\" stays as it is, instead of unit_price", &given.keep_names, NULL, false},
    {"type", 0, "COLUMN=TYPE", "a column's type in a new table; any number of times", NULL, &given.types, false},
    {"all-text", 0, NULL, "the other columns of a new table are text", &given.all_text, NULL, false},
    {"coerce", 0, NULL, "lets a column's type round or shorten values", &given.coerce, NULL, false},
    CONNECT_OPTIONS(connect_to),
    CONNECT_ARGUMENT(connect_to),
};

static const char SUMMARY[] = "Loads a CSV, TSV or JSON Lines file into a new or existing table.";
static const char MORE[] =
    "No option is needed as a rule: encoding, separator, header and column types are detected from the whole file.\n"
    "Where the file is ambiguous, the error names the option that settles it. Either all rows are loaded or none.";

const Command import_command = {"import", SUMMARY, MORE, options, ARRAY_LEN(options)};
static const Command shell_import = {"\\import", SUMMARY, MORE, options, ARRAY_LEN(options) - CONNECTION_ROWS};

const Option *import_option(size_t i)
{
    return i < shell_import.n_options ? &options[i] : NULL;
}

/* ---- from texts to options; each function that returns false has printed why ---- */

static bool refuse(const Command *c, const char *rule, const char *value)
{
    (void)fprintf(stderr, "%s%s: %s", c == &import_command ? "rustdb " : "", c->name, rule);
    (void)fprintf(stderr, value != NULL ? ", not \"%s\"\n" : "\n", value);
    return false;
}

typedef struct Word {
    const char *text; /* NULL ends a list */
    int value;
} Word;

static bool find_word(const char *text, const Word *words, int *out_value)
{
    for (; words->text != NULL; words++) {
        if (strcasecmp(text, words->text) == 0) {
            *out_value = words->value;
            return true;
        }
    }
    return false;
}

static bool take_word(const Command *c, const char *text, const Word *words, const char *rule, int *out_value)
{
    return text == NULL || find_word(text, words, out_value) || refuse(c, rule, text);
}

static bool take_character(const Command *c, const char *text, const char *rule, char *out_character)
{
    static const Word names[] = {{"tab", '\t'},      {"\\t", '\t'}, {"space", ' '},        {"comma", ','},
                                 {"semicolon", ';'}, {"pipe", '|'}, {"none", IMPORT_NONE}, {NULL, 0}};
    if (text == NULL) {
        return true;
    }
    int value = (uint8_t)text[0];
    if (!find_word(text, names, &value) && (strlen(text) != 1 || value >= 0x80 || value == '\n' || value == '\r')) {
        return refuse(c, rule, text);
    }
    *out_character = (char)value;
    return true;
}

static bool take_dialect(const Command *c, ImportOptions *o)
{
    enum { TSV = -1 };
    static const Word formats[] = {{"csv", IMPORT_FORMAT_CSV},     {"tsv", TSV},
                                   {"jsonl", IMPORT_FORMAT_JSONL}, {"ndjson", IMPORT_FORMAT_JSONL},
                                   {"json", IMPORT_FORMAT_JSONL},  {NULL, 0}};
    static const Word escapes[] = {{"\\", '\\'}, {"backslash", '\\'}, {"none", IMPORT_NONE}, {NULL, 0}};
    int format = IMPORT_FORMAT_DETECT, escape = 0;
    if (!take_word(c, given.format, formats, "--format must be csv, tsv or jsonl", &format) ||
        !take_word(c, given.escape, escapes, "--escape must be \\, backslash or none", &escape) ||
        !take_character(c, given.separator, "--separator must be one ASCII character, tab, space or none",
                        &o->separator) ||
        !take_character(c, given.quote, "--quote must be one ASCII character or none", &o->quote)) {
        return false;
    }
    o->format = format == TSV ? IMPORT_FORMAT_CSV : (ImportFormat)format;
    o->separator = (char)(format == TSV && o->separator == 0 ? '\t' : o->separator);
    o->escape = (char)escape;
    if (o->separator != IMPORT_NONE && o->separator == (o->quote != 0 ? o->quote : '"')) {
        return refuse(c, "the separator and the quote must differ", NULL);
    }
    if (given.header != NULL && given.no_header != NULL) {
        return refuse(c, "--header and --no-header exclude each other", NULL);
    }
    o->header = given.header != NULL      ? IMPORT_HEADER_YES
                : given.no_header != NULL ? IMPORT_HEADER_NO
                                          : IMPORT_HEADER_DETECT;
    return option_number(c, "skip", given.skip, 0, INT64_MAX, &o->skip) &&
           option_number(c, "footer", given.footer, 0, INT64_MAX, &o->footer);
}

static bool take_job(const Command *c, ImportJob *out_job)
{
    static const Word marks[] = {{"point", '.'}, {".", '.'}, {"comma", ','}, {",", ','}, {NULL, 0}};
    static const Word orders[] = {
        {"dmy", IMPORT_ORDER_DMY}, {"mdy", IMPORT_ORDER_MDY}, {"ymd", IMPORT_ORDER_YMD}, {NULL, 0}};
    int mark = 0, order = IMPORT_ORDER_DETECT;
    if (!take_word(c, given.decimal, marks, "--decimal must be point or comma", &mark) ||
        !take_word(c, given.date_order, orders, "--date-order must be dmy, mdy or ymd", &order)) {
        return false;
    }
    if (strcmp(given.file, "-") == 0 && given.table == NULL) {
        return refuse(c, "standard input has no name, so --table must name the table", NULL);
    }
    *out_job = (ImportJob){.path = given.file, .table = given.table, .dry_run = given.dry_run != NULL};
    out_job->options = (ImportOptions){
        .encoding = given.encoding,
        .decimal = (char)mark,
        .date_order = (ImportDateOrder)order,
        .has_skip = given.skip != NULL,
        .has_footer = given.footer != NULL,
        .columns = given.columns,
        .nulls = {given.nulls.v, given.nulls.n},
        .types = {given.types.v, given.types.n},
        .ignored = {given.ignored.v, given.ignored.n},
        .all_text = given.all_text != NULL,
        .keep_names = given.keep_names != NULL,
        .keep_empty = given.keep_empty != NULL,
        .pad = given.pad != NULL,
        .coerce = given.coerce != NULL,
    };
    return take_dialect(c, &out_job->options);
}

/* ---- \import ---- */

/* The shell keeps double quotes as part of a word, which suits a table's name but not a file's. */
static const char *without_double_quotes(Arena *arena, const char *word)
{
    size_t len = strlen(word);
    const char *inner =
        len > 2 && word[0] == '"' && word[len - 1] == '"' ? arena_strndup(arena, word + 1, len - 2) : NULL;
    return inner != NULL ? inner : word;
}

/* Parses the rest of the line into `given`. */
static OptionsResult parse_line(Args *a)
{
    char *argv[SHELL_ARGUMENTS_MAX];
    int argc = 0;
    Str line = str_trim(str_from(a->at));
    /* A semicolon ends the line out of habit, unless it is the value of --separator. */
    if (line.len > 1 && line.p[line.len - 1] == ';' && !ascii_space(line.p[line.len - 2]) &&
        line.p[line.len - 2] != '=') {
        const char *shorter = arena_strndup(a->arena, line.p, line.len - 1);
        a->at = shorter != NULL ? shorter : a->at;
    }
    for (char *word; (word = next_arg(a)) != NULL; argv[argc++] = word) {
        if (argc == SHELL_ARGUMENTS_MAX) {
            (void)rest_of(a);
            (void)refuse(&shell_import, "too many arguments", NULL);
            return OPTIONS_WRONG;
        }
    }
    given = (Given){0};
    return options_parse(&shell_import, argc, argv);
}

void import_in_shell(Shell *s, Args *a)
{
    ImportJob job;
    ImportFile file;
    Error err, visible;
    int64_t begin_us = os_monotonic_us();
    OptionsResult parsed = parse_line(a);
    if (parsed == OPTIONS_HELP) {
        return;
    }
    err_clear(&err);
    if (parsed != OPTIONS_OK || !take_job(&shell_import, &job)) {
        (void)err_set(&err, ST_INVALID_PARAMETER_VALUE, "nothing was imported");
    } else if (strcmp(job.path, "-") == 0 && s->input != NULL) {
        (void)err_set(&err, ST_INVALID_PARAMETER_VALUE, "\\import reads standard input only when it is given with -c");
    } else {
        bool quiet = s->quiet;
        s->quiet |= given.quiet != NULL;
        job.path = without_double_quotes(a->arena, job.path);
        if (import_file_open(&file, job.path, &err) == ST_OK) {
            import_run(s, &job, &file);
        }
        import_file_close(&file);
        s->quiet = quiet;
    }
    if (err.status != ST_OK) {
        import_visible_error(&err, &visible);
        end_as_statement(s, &visible, 0, begin_us);
    }
}

/* ---- rustdb import ---- */

static ImportJob program_job;
static ImportFile program_file;

static void run_program_job(Shell *s)
{
    s->quiet = given.quiet != NULL;
    import_run(s, &program_job, &program_file);
    s->stopped &= s->failed; /* Ctrl-C that came after the commit has stopped nothing */
}

int import_main(int argc, char **argv)
{
    Error err, visible;
    OptionsResult parsed = options_parse(&import_command, argc, argv);
    if (parsed != OPTIONS_OK || !take_job(&import_command, &program_job)) {
        return parsed == OPTIONS_HELP ? EXIT_WELL : EXIT_USAGE;
    }
    /* The file comes first, so that a mistyped name does not leave a new data directory behind. */
    int status;
    err_clear(&err);
    if (import_file_open(&program_file, program_job.path, &err) == ST_OK) {
        status = shell_run_job(&import_command, &connect_to, run_program_job);
    } else {
        import_visible_error(&err, &visible);
        status = say_failed("import", &visible);
    }
    import_file_close(&program_file);
    return status == EXIT_STOPPED ? EXIT_INTERRUPTED : status;
}
