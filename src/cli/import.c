/*
 * cli/import.c: the command lines of `rustdb import` and of the shell's \import.
 */
#include <unistd.h>

#include "cli/cli_int.h"
#include "cli/connect_options.h"
#include "cli/import_int.h"
#include "client/query.h"

enum { SHELL_ARGUMENTS_MAX = 1024 };

typedef struct Given {
    const char *file, *table, *dry_run, *quiet;
    ImportWords words;
    OptionValues nulls, types, ignored;
} Given;

static Given given;
static ConnectOptions connect_to;

/* \import has the rows above those of the connection. */
enum { CONNECTION_ROWS = 10 };
static const Option options[] = {
    {NULL, 0, "FILE", "also gzip, zstd, ZIP or a folder; - = standard input", &given.file, NULL, true},
    {"table", 't', "NAME", "the table: created if there is none, else appended to\n(default: named after the file)",
     &given.table, NULL, false},
    {"dry-run", 'n', NULL, "reads the file and says what it found, but loads nothing", &given.dry_run, NULL, false},
    {"quiet", 'q', NULL, "prints only errors", &given.quiet, NULL, false},
    {"format", 0, "FORMAT", "csv, tsv, json, geojson, xlsx or parquet", &given.words.format, NULL, false},
    {"sheet", 0, "NAME", "the sheet of a workbook, also by its number", &given.words.sheet, NULL, false},
    {"member", 0, "NAME", "the file within a ZIP archive", &given.words.member, NULL, false},
    {"unpack-limit", 0, "MB", "the most that the file may unpack to; 0 = no limit", &given.words.unpack_limit, NULL,
     false},
    {"encoding", 0, "NAME", "UTF8, UTF-16, WIN1252, LATIN2, SJIS, GBK, ...", &given.words.encoding, NULL, false},
    {"separator", 0, "CHAR", "a character, tab, space, spaces (aligned columns), or none", &given.words.separator, NULL,
     false},
    {"quote", 0, "CHAR", "a character, or none", &given.words.quote, NULL, false},
    {"escape", 0, "CHAR", "\\ if it escapes quotes, or none if they are doubled", &given.words.escape, NULL, false},
    {"skip", 0, "N", "leaves out the first N lines, such as titles", &given.words.skip, NULL, false},
    {"units", 0, "N", "leaves out N rows below the header, such as units", &given.words.units, NULL, false},
    {"footer", 0, "N", "leaves out the last N rows, such as totals", &given.words.footer, NULL, false},
    {"header", 0, NULL, "the table's first line names the columns", &given.words.header, NULL, false},
    {"no-header", 0, NULL, "the table's first line is data", &given.words.no_header, NULL, false},
    {"pad", 0, NULL, "fills rows with too few fields up with NULL", &given.words.pad, NULL, false},
    {"decimal", 0, "MARK", "point (1,234.5) or comma (1.234,5)", &given.words.decimal, NULL, false},
    {"date-order", 0, "ORDER", "dmy, mdy or ymd", &given.words.date_order, NULL, false},
    {"null", 0, "TEXT", "reads TEXT as NULL; any number of times", NULL, &given.nulls, false},
    {"keep-empty", 0, NULL, "an empty field of a text column is '' rather than NULL", &given.words.keep_empty, NULL,
     false},
    {"columns", 0, "A,B,...", "names the file's columns, in place of a header's names", &given.words.columns, NULL,
     false},
    {"ignore", 0, "COLUMN", "leaves a column out; any number of times", NULL, &given.ignored, false},
    {"keep-names", 0, NULL, "\"Unit Price\" stays as it is, instead of unit_price", &given.words.keep_names, NULL,
     false},
    {"type", 0, "COLUMN=TYPE", "a column's type in a new table; any number of times", NULL, &given.types, false},
    {"all-text", 0, NULL, "the other columns of a new table are text", &given.words.all_text, NULL, false},
    {"coerce", 0, NULL, "lets a column's type round or shorten values", &given.words.coerce, NULL, false},
    CONNECT_OPTIONS(connect_to),
    CONNECT_ARGUMENT(connect_to),
};

static const char SUMMARY[] = "Loads a CSV, TSV, JSON, xlsx or Parquet file into a new or existing table.";
static const char MORE[] =
    "No option is needed as a rule: encoding, separator, header and column types are detected from the whole file.\n"
    "Where the file is ambiguous, the error names the option that settles it. Either all rows are loaded or none.";

const Command import_command = {"import", SUMMARY, MORE, options, ARRAY_LEN(options)};
static const Command shell_import = {"\\import", SUMMARY, MORE, options, ARRAY_LEN(options) - CONNECTION_ROWS};

const Option *import_option(size_t i)
{
    return i < shell_import.n_options ? &options[i] : NULL;
}

/* Prints the reason, and returns false. */
static bool refuse(const Command *c, const char *reason)
{
    (void)fprintf(stderr, "%s%s: %s\n", c == &import_command ? "rustdb " : "", c->name, reason);
    return false;
}

static bool take_job(const Command *c, ImportJob *out_job)
{
    Error err;
    err_clear(&err);
    given.words.nulls = (ImportList){given.nulls.v, given.nulls.n};
    given.words.types = (ImportList){given.types.v, given.types.n};
    given.words.ignored = (ImportList){given.ignored.v, given.ignored.n};
    *out_job = (ImportJob){.path = given.file, .table = given.table, .dry_run = given.dry_run != NULL};
    if (import_options_read(&given.words, &err, &out_job->options) != ST_OK) {
        return refuse(c, err.message);
    }
    return strcmp(given.file, "-") != 0 || given.table != NULL ||
           refuse(c, "standard input has no name, so --table must name the table");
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
            (void)refuse(&shell_import, "too many arguments");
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
    Table answer;
    s->quiet = given.quiet != NULL;
    table_init(&answer, &s->budget);
    /* Only a superuser sends it, so other roles need not have learnt it under the statement firewall. */
    if (!s->link->superuser || ask(s, STR_LIT(SQL_RUN_CODE_AS_AUTHORS), false, &answer)) {
        import_run(s, &program_job, &program_file);
    } else {
        s->failed = true;
    }
    table_done(&answer);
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
