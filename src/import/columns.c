/*
 * import/columns.c: which column of the table each column of the file goes to.
 */
#include "import/import_int.h"

enum { LISTED_BYTES_MAX = 600 };

static Name name_of(const Import *im, Str heading)
{
    return im->options->keep_names ? name_verbatim(heading) : name_simplified(heading);
}

static bool is_named(const Import *im)
{
    return im->is_json || im->parquet != NULL || im->shape.has_header || im->options->columns != NULL;
}

/* A separator at the end of each line makes a column without heading and values. */
static Status drop_empty_columns(Import *im)
{
    uint32_t dropped = 0;
    for (size_t i = im->columns.n; !im->is_json && i-- > 0;) {
        Column *c = &im->columns.v[i];
        bool surplus =
            im->table->exists && !is_named(im) && i >= im->table->n_columns && i + dropped + 1 == im->columns.n;
        c->ignored = c->heading.len == 0 && c->traits == 0 && (im->shape.has_header || surplus);
        dropped += c->ignored;
    }
    return dropped == 0
               ? ST_OK
               : report_add(im, "left out", "%u column%s without heading and values", dropped, plural(dropped));
}

static Status drop_index(Import *im, Column *index)
{
    index->ignored = true;
    return report_add(im, "left out", "the index %s", import_show(index->heading).text);
}

/* --columns */
static Status rename_columns(Import *im, Name *names)
{
    uint32_t given = 0, needed = 0;
    size_t column = 0;
    for (const char *p = im->options->columns, *end = ""; end != NULL; p = end != NULL ? end + 1 : p, given++) {
        end = strchr(p, ',');
        Str name = str_trim((Str){p, end != NULL ? (size_t)(end - p) : strlen(p)});
        while (column < im->columns.n && im->columns.v[column].ignored) {
            column++;
        }
        if (column < im->columns.n) {
            names[column++] = name_of(im, name);
        }
    }
    for (size_t i = 0; i < im->columns.n; i++) {
        needed += !im->columns.v[i].ignored;
    }
    if (given + 1 == needed && parquet_rows_index(im) != NULL) {
        return drop_index(im, parquet_rows_index(im));
    }
    if (given != needed) {
        return err_set(im->cx->err, ST_INVALID_PARAMETER_VALUE, "--columns has %u name%s, but the file has %u column%s",
                       given, plural(given), needed, plural(needed));
    }
    return ST_OK;
}

static Status note_shared_names(Import *im)
{
    Column *first_with[IMPORT_COLUMNS_MAX] = {NULL};
    NameSet seen;
    uint32_t n = 0, at = 0;
    Status st = ST_OK;
    nameset_init(&seen, im->cx->budget);
    for (Column *c = im->columns.v; st == ST_OK && c < im->columns.v + im->columns.n; c++) {
        c->is_named_by_place = c->name[0] == '\0';
        if (nameset_find(&seen, str_from(c->name), &at)) {
            ASSERT(at < n);
            c->is_named_by_place = first_with[at]->is_named_by_place = true;
        } else {
            first_with[n++] = c;
            st = nameset_add(im->cx, &seen, str_from(c->name));
        }
    }
    nameset_done(&seen);
    return st;
}

/* `given` is the text of --columns, or NULL. A part has only places then. */
static Status name_columns(Import *im, const char *given)
{
    Name *names = ARENA_ARRAY(&im->arena, Name, im->columns.n);
    if (names == NULL) {
        return ctx_nomem(im->cx, im->columns.n * sizeof *names);
    }
    if (given != NULL && !utf8_valid(given, strlen(given), NULL)) {
        return err_set(im->cx->err, ST_INVALID_PARAMETER_VALUE, "the names of --columns are not UTF-8");
    }
    for (size_t i = 0; i < im->columns.n; i++) {
        names[i] = name_of(im, given == NULL ? im->columns.v[i].heading : STR_LIT(""));
        im->columns.v[i].name = names[i].text;
    }
    TRY(given == NULL ? note_shared_names(im) : im->set == NULL ? rename_columns(im, names) : ST_OK);
    return names_make_unique(im->cx, names, (uint32_t)im->columns.n);
}

Status columns_name_part(Import *im)
{
    return name_columns(im, im->is_json ? NULL : im->options->columns);
}

static void list_name(StrBuf *list, const char *name)
{
    if (list->len < LISTED_BYTES_MAX) {
        strbuf_printf(list, "%s%s", list->len > 0 ? ", " : "", name);
        strbuf_puts(list, list->len >= LISTED_BYTES_MAX ? " ..." : "");
    }
}

/* The column that an option names, by its name or its heading. */
static Status find_column(Import *im, const char *option, Str name, Column **out_column)
{
    for (int by_heading = 0; by_heading <= 1; by_heading++) {
        for (size_t i = 0; i < im->columns.n; i++) {
            Column *c = &im->columns.v[i];
            if (str_eq(name, by_heading ? c->heading : str_from(c->name))) {
                *out_column = c;
                return ST_OK;
            }
        }
    }
    StrBuf list;
    strbuf_init(&list, im->cx->budget);
    for (size_t i = 0; i < im->columns.n; i++) {
        list_name(&list, im->columns.v[i].name);
    }
    (void)err_set(im->cx->err, ST_UNDEFINED_COLUMN, "%s: the file has no column %s", option, import_show(name).text);
    err_detail(im->cx->err, "Its columns are %s.", list.p);
    strbuf_done(&list);
    return ST_UNDEFINED_COLUMN;
}

/* The type goes into CREATE TABLE as it is, so it must not be able to end the column's definition. */
static bool is_type_name(Str type)
{
    bool in_parentheses = false;
    for (size_t i = 0; i < type.len; i++) {
        char c = type.p[i];
        if (c == (in_parentheses ? ')' : '(')) {
            in_parentheses = !in_parentheses;
        } else if (!ascii_digit(c) && c != ' ' && !((c | 0x20) >= 'a' && (c | 0x20) <= 'z') &&
                   strchr(in_parentheses ? "," : "_.[]", c) == NULL) {
            return false;
        }
    }
    return type.len > 0 && !in_parentheses;
}

static Status apply_type(Import *im, const char *option)
{
    const char *equals = strrchr(option, '=');
    Column *c;
    if (equals == NULL || !is_type_name(str_trim(str_from(equals + 1)))) {
        return err_set(im->cx->err, ST_INVALID_PARAMETER_VALUE, "--type takes COLUMN=TYPE, such as zip=text, not %s",
                       import_show(str_from(option)).text);
    }
    TRY(find_column(im, "--type", str_trim((Str){option, (size_t)(equals - option)}), &c));
    c->type = equals + 1 + strspn(equals + 1, " ");
    c->type_given = true;
    return ST_OK;
}

/* ImportOptions.only_typed */
static void keep_typed(Import *im)
{
    const ImportList *types = &im->options->types;
    for (Column *c = im->columns.v; c < im->columns.v + im->columns.n; c++) {
        for (uint32_t i = 0; i < types->n && !c->type_given; i++) {
            const char *equals = strrchr(types->v[i], '=');
            ASSERT(equals != NULL);
            c->type_given = str_eq((Str){types->v[i], (size_t)(equals - types->v[i])}, str_from(c->name));
            c->type = c->type_given ? equals + 1 : NULL;
        }
        c->ignored |= !c->type_given;
    }
}

static Status apply_options(Import *im)
{
    const ImportOptions *o = im->options;
    if (im->table->exists && (o->types.n > 0 || o->all_text)) {
        (void)err_set(im->cx->err, ST_INVALID_PARAMETER_VALUE,
                      "--type and --all-text are for a new table, but table \"%s\" exists", im->table->name);
        err_hint(im->cx->err, "Drop the table first, or name another with --table.");
        return ST_INVALID_PARAMETER_VALUE;
    }
    for (uint32_t i = 0; i < o->ignored.n; i++) {
        Column *c;
        TRY(find_column(im, "--ignore", str_from(o->ignored.v[i]), &c));
        c->ignored = true;
        TRY(report_add(im, "left out", "column %s", c->name));
    }
    if (o->only_typed) {
        keep_typed(im);
        return ST_OK;
    }
    for (Column *c = im->columns.v; c < im->columns.v + im->columns.n; c++) {
        if (o->has_features && !im->table->exists && str_eq(c->heading, STR_LIT(FEATURE_GEOMETRY))) {
            c->type = "geometry";
            c->type_given = true;
        }
    }
    for (uint32_t i = 0; i < o->types.n; i++) {
        TRY(apply_type(im, o->types.v[i]));
    }
    return ST_OK;
}

/* ---- an existing table ---- */

typedef struct Matching {
    Import *im;
    NameSet exact;      /* the table's column names; the numbers are the table's */
    NameSet simplified; /* the same simplified and made unique, like headings */
    bool taken[IMPORT_COLUMNS_MAX];
    StrBuf list;
} Matching;

static void take(Matching *m, Column *c, uint32_t index)
{
    m->taken[index] = true;
    c->name = m->im->table->columns[index].name;
    c->type = m->im->table->columns[index].type;
}

static const char *untaken_columns(Matching *m)
{
    strbuf_reset(&m->list);
    for (uint32_t i = 0; i < m->im->table->n_columns; i++) {
        if (!m->taken[i]) {
            list_name(&m->list, m->im->table->columns[i].name);
        }
    }
    return m->list.p;
}

static Status index_table(Matching *m)
{
    Import *im = m->im;
    const ImportTable *table = im->table;
    Name *names = ARENA_ARRAY(&im->arena, Name, table->n_columns);
    if (names == NULL) {
        return ctx_nomem(im->cx, table->n_columns * sizeof *names);
    }
    for (uint32_t i = 0, unused; i < table->n_columns; i++) {
        Str name = str_from(table->columns[i].name);
        if (!utf8_valid(name.p, name.len, NULL) || nameset_find(&m->exact, name, &unused)) {
            return err_set(im->cx->err, ST_INVALID_NAME, "the table's column name %s is invalid",
                           import_show(name).text);
        }
        TRY(nameset_add(im->cx, &m->exact, name));
        names[i] = name_simplified(name);
    }
    TRY(names_make_unique(im->cx, names, table->n_columns));
    for (uint32_t i = 0; i < table->n_columns; i++) {
        TRY(nameset_add(im->cx, &m->simplified, str_from(names[i].text)));
    }
    return ST_OK;
}

static Status fail_unmatched(Matching *m, const Column *c)
{
    Error *err = m->im->cx->err;
    const char *untaken = untaken_columns(m);
    (void)err_set(err, ST_UNDEFINED_COLUMN, "table \"%s\" has no column that can take the file's column %s",
                  m->im->table->name, import_show(str_from(c->name)).text);
    if (untaken[0] != '\0') {
        err_detail(err, "The table's columns without a match are %s.", untaken);
    }
    err_hint(err, "--ignore %s leaves it out, --columns renames the file's columns, and --table names another table.",
             c->name);
    return ST_UNDEFINED_COLUMN;
}

/* The best matches come first, so that a loose one cannot take a column away from an exact one. */
static Status match_by_name(Matching *m)
{
    enum { BY_HEADING, BY_NAME, BY_SIMPLIFIED_NAME, ROUNDS };
    Import *im = m->im;
    TRY(index_table(m));
    for (int round = im->options->columns != NULL ? BY_NAME : BY_HEADING; round < ROUNDS; round++) {
        for (size_t i = 0; i < im->columns.n; i++) {
            Column *c = &im->columns.v[i];
            uint32_t index;
            if (!c->ignored && c->type == NULL &&
                nameset_find(round == BY_SIMPLIFIED_NAME ? &m->simplified : &m->exact,
                             round == BY_HEADING ? c->heading : str_from(c->name), &index) &&
                !m->taken[index]) {
                take(m, c, index);
            }
        }
    }
    for (size_t i = 0; i < im->columns.n; i++) {
        Column *c = &im->columns.v[i];
        if (!c->ignored && c->type == NULL) {
            TRY(c == parquet_rows_index(im) ? drop_index(im, c) : fail_unmatched(m, c));
        }
    }
    const char *untaken = untaken_columns(m);
    return untaken[0] == '\0' ? ST_OK : report_add(im, "defaults", "for what the file lacks: %s", untaken);
}

static Status match_by_position(Matching *m, uint32_t loaded)
{
    Import *im = m->im;
    if (loaded != im->table->n_columns) {
        (void)err_set(im->cx->err, ST_BAD_COPY_FILE_FORMAT,
                      "the file has %u column%s and no header, but table \"%s\" has %u", loaded, plural(loaded),
                      im->table->name, im->table->n_columns);
        err_hint(im->cx->err, "Name the file's columns with --columns. The table's are %s.", untaken_columns(m));
        return ST_BAD_COPY_FILE_FORMAT;
    }
    for (uint32_t i = 0, index = 0; i < im->columns.n; i++) {
        if (!im->columns.v[i].ignored) {
            take(m, &im->columns.v[i], index++);
        }
    }
    return ST_OK;
}

static Status match_table(Import *im, uint32_t loaded)
{
    Matching m = {.im = im};
    nameset_init(&m.exact, im->cx->budget);
    nameset_init(&m.simplified, im->cx->budget);
    strbuf_init(&m.list, im->cx->budget);
    Status st = is_named(im) ? match_by_name(&m) : match_by_position(&m, loaded);
    st = st == ST_OK && m.list.failed ? ctx_nomem(im->cx, LISTED_BYTES_MAX) : st;
    strbuf_done(&m.list);
    nameset_done(&m.simplified);
    nameset_done(&m.exact);
    return st;
}

Status columns_bind(Import *im)
{
    uint32_t loaded = 0;
    TRY(drop_empty_columns(im));
    TRY(name_columns(im, im->options->columns));
    TRY(apply_options(im));
    for (size_t i = 0; i < im->columns.n; i++) {
        loaded += !im->columns.v[i].ignored;
    }
    if (loaded == 0 && !im->options->only_typed) {
        return err_set(im->cx->err, ST_INVALID_PARAMETER_VALUE, "no column is left to load");
    }
    return im->table->exists ? match_table(im, loaded) : ST_OK;
}
