/*
 * import/container/workbook.c: the parts of a workbook that its sheets share, and the choice of a sheet.
 */
#include "import/container/workbook.h"

#include <stdlib.h>

#include "base/try.h"

static Status read_part(Workbook *w, const char *path, PartEvent *begin, PartEvent *end, void *arg)
{
    Part p = {.cx = w->cx, .begin = begin, .end = end, .arg = arg};
    return path != NULL ? xlsx_read(&p, w->archive, path) : ST_OK;
}

Status workbook_read_optional(Workbook *w, const char *path, PartEvent *begin, void *arg)
{
    const Status st = read_part(w, path, begin, NULL, arg);
    if (st != ST_DATA_EXCEPTION) {
        return st;
    }
    err_clear(w->cx->err);
    return ST_OK;
}

/* ---- the list of sheets, and the relationships that say where parts are ---- */

static Status keep(Workbook *w, Str head, Str text, const char **out)
{
    *out = arena_printf(&w->arena, "%.*s%.*s", (int)head.len, head.p, (int)text.len, text.p);
    return *out != NULL ? ST_OK : ctx_nomem(w->cx, head.len + text.len);
}

static Str folder_of(const char *path)
{
    const char *slash = strrchr(path, '/');
    return (Str){path, slash != NULL ? (size_t)(slash + 1 - path) : 0};
}

static bool is_relation(const Part *p, const char *ending)
{
    const Str type = xlsx_attribute(p, "Type");
    const size_t len = strlen(ending);
    return type.len >= len && memcmp(type.p + type.len - len, ending, len) == 0;
}

static Status keep_target(const Part *p, Str folder, const char **out_path)
{
    Str target = xlsx_attribute(p, "Target");
    if (target.len > 0 && target.p[0] == '/') {
        return keep(p->arg, STR_LIT(""), (Str){target.p + 1, target.len - 1}, out_path);
    }
    while (folder.len > 0 && target.len >= 3 && memcmp(target.p, "../", 3) == 0) {
        const char *slash = memrchr(folder.p, '/', folder.len - 1);
        folder.len = slash != NULL ? (size_t)(slash + 1 - folder.p) : 0;
        target = (Str){target.p + 3, target.len - 3};
    }
    return keep(p->arg, folder, target, out_path);
}

static Status find_relations(Workbook *w, const char *path, const char **out_path)
{
    const Str folder = folder_of(path);
    *out_path = arena_printf(&w->arena, "%.*s_rels/%s.rels", (int)folder.len, folder.p, path + folder.len);
    return *out_path != NULL ? ST_OK : ctx_nomem(w->cx, folder.len);
}

static Status on_package_relation(Part *p, const char *element)
{
    Workbook *w = p->arg;
    (void)element;
    return is_relation(p, "/officeDocument") ? keep_target(p, STR_LIT(""), &w->path) : ST_OK;
}

static Status on_relation(Part *p, const char *element)
{
    Workbook *w = p->arg;
    const Str id = xlsx_attribute(p, "Id");
    const char **path = is_relation(p, "/sharedStrings") ? &w->strings_path
                        : is_relation(p, "/styles")      ? &w->styles_path
                                                         : NULL;
    (void)element;
    for (size_t i = is_relation(p, "/worksheet") ? w->sheets.n : 0; i > 0 && path == NULL; i--) {
        path = str_eq(id, str_from(w->sheets.v[i - 1].relation)) ? &w->sheets.v[i - 1].path : NULL;
    }
    return path != NULL ? keep_target(p, folder_of(w->path), path) : ST_OK;
}

static Status add_sheet(Workbook *w, const Part *p)
{
    const Str state = xlsx_attribute(p, "state");
    Sheet sheet = {.is_hidden = state.len > 0 && !str_eq(state, STR_LIT("visible"))};
    if (w->sheets.n == WORKBOOK_SHEETS_MAX) {
        return err_set(w->cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "the workbook has more than %d sheets",
                       WORKBOOK_SHEETS_MAX);
    }
    TRY(keep(w, STR_LIT(""), xlsx_attribute(p, "name"), &sheet.name));
    TRY(keep(w, STR_LIT(""), xlsx_attribute(p, "id"), &sheet.relation));
    return VEC_PUSH(&w->sheets, sheet) ? ST_OK : ctx_nomem(w->cx, sizeof sheet);
}

static Status on_workbook(Part *p, const char *element)
{
    Workbook *w = p->arg;
    const Str epoch = xlsx_attribute(p, "date1904");
    if (p->depth == 1 && strcmp(element, "workbook") != 0) {
        return err_set(w->cx->err, ST_FEATURE_NOT_SUPPORTED, "the file is an office document, but no workbook");
    }
    w->counts_from_1904 |= str_eq(epoch, STR_LIT("1")) || str_eq(epoch, STR_LIT("true"));
    if (strcmp(element, "definedName") == 0 && str_eq(xlsx_attribute(p, "name"), STR_LIT("_xlnm.Print_Titles"))) {
        p->in_text = true;
        w->titled = xlsx_index(p, "localSheetId");
    }
    return strcmp(element, "sheet") == 0 ? add_sheet(w, p) : ST_OK;
}

static Status end_name(Part *p, const char *element)
{
    Workbook *w = p->arg;
    if (strcmp(element, "definedName") == 0 && p->text.len > 0 && w->titled < w->sheets.n) {
        w->sheets.v[w->titled].title_row = formula_title_row(strbuf_str(&p->text));
    }
    strbuf_reset(&p->text);
    return ST_OK;
}

static Status find_parts(Workbook *w)
{
    static const char package[] = "_rels/.rels";
    const char *relations;
    uint64_t unused;
    TRY(zipfile_find(w->archive, package, &unused) ? read_part(w, package, on_package_relation, NULL, w) : ST_OK);
    TRY(read_part(w, w->path, on_workbook, end_name, w));
    TRY(find_relations(w, w->path, &relations));
    TRY(read_part(w, relations, on_relation, NULL, w));
    if (w->strings_path != NULL && !zipfile_find(w->archive, w->strings_path, &unused)) {
        w->strings_path = NULL; /* some programs name the part also if no cell has a string */
    }
    return ST_OK;
}

/* ---- the tables of the chosen sheet ---- */

Status workbook_add_table(Workbook *w, Str relation)
{
    SheetTable table = {0};
    if (w->tables.n == SHEET_TABLES_MAX) {
        return ST_OK;
    }
    TRY(keep(w, STR_LIT(""), relation, &table.relation));
    return VEC_PUSH(&w->tables, table) ? ST_OK : ctx_nomem(w->cx, sizeof table);
}

static Status on_sheet_relation(Part *p, const char *element)
{
    const bool is_pivot = is_relation(p, "/pivotTable");
    Workbook *w = p->arg;
    (void)element;
    TRY(is_pivot ? workbook_add_table(w, xlsx_attribute(p, "Id")) : ST_OK); /* the sheet lists only the others */
    for (size_t i = is_pivot || is_relation(p, "/table") ? w->tables.n : 0; i-- > 0;) {
        if (str_eq(xlsx_attribute(p, "Id"), str_from(w->tables.v[i].relation))) {
            return keep_target(p, folder_of(w->chosen->path), &w->tables.v[i].path);
        }
    }
    return ST_OK;
}

static Status read_tables(Workbook *w)
{
    const char *relations = NULL;
    TRY(find_relations(w, w->chosen->path, &relations));
    TRY(workbook_read_optional(w, relations, on_sheet_relation, w));
    for (size_t i = 0; i < w->tables.n; i++) {
        TRY(marks_read_table(w, i));
    }
    return ST_OK;
}

/* ---- styles and shared strings ---- */

typedef struct Styles {
    Workbook *w;
    VEC(CellFormat) own; /* the workbook's */
    U64Map formats;      /* indexes into those, by their numbers plus 1 */
    VEC(bool) is_bold;   /* by font */
    bool in_formats, in_fonts, in_cell_styles;
} Styles;

static Status on_font(const Part *p, Styles *s, const char *element)
{
    if (p->depth == 4 && strcmp(element, "b") == 0) {
        s->is_bold.v[s->is_bold.n - 1] = !is_one_of(xlsx_attribute(p, "val"), "0 false ");
    }
    return p->depth != 3 || VEC_PUSH(&s->is_bold, false) ? ST_OK : ctx_nomem(p->cx, sizeof(bool));
}

static Status on_style(Part *p, const char *element)
{
    Styles *s = p->arg;
    uint32_t id;
    uint64_t index;
    if (p->depth == 2) {
        s->in_formats = strcmp(element, "numFmts") == 0;
        s->in_cell_styles = strcmp(element, "cellXfs") == 0;
        s->in_fonts = strcmp(element, "fonts") == 0;
    }
    TRY(s->in_fonts ? on_font(p, s, element) : ST_OK);
    if (p->depth != 3 || (!s->in_formats && !s->in_cell_styles)) {
        return ST_OK;
    }
    TRY(xlsx_number(p, xlsx_attribute(p, "numFmtId"), INT32_MAX, &id));
    if (s->in_formats) {
        const CellFormat own = format_of_code(xlsx_attribute(p, "formatCode"));
        return VEC_PUSH(&s->own, own) && u64map_put(&s->formats, id + 1, s->own.n - 1) ? ST_OK
                                                                                       : ctx_nomem(p->cx, sizeof own);
    }
    CellFormat format =
        u64map_get(&s->formats, id + 1, &index) ? s->own.v[index] : (CellFormat){.otherwise = style_of_built_in(id)};
    const size_t font = xlsx_index(p, "fontId");
    format.is_bold = font < s->is_bold.n && s->is_bold.v[font];
    return VEC_PUSH(&s->w->styles, format) ? ST_OK : ctx_nomem(p->cx, sizeof format);
}

static Status read_styles(Workbook *w)
{
    Styles s = {.w = w, .own.budget = w->cx->budget, .is_bold.budget = w->cx->budget};
    u64map_init(&s.formats, w->cx->budget);
    const Status st = read_part(w, w->styles_path, on_style, NULL, &s);
    u64map_done(&s.formats);
    VEC_DONE(&s.own);
    VEC_DONE(&s.is_bold);
    return st;
}

static Status begin_string(Part *p, const char *element)
{
    if (strcmp(element, "si") == 0) {
        strbuf_reset(&p->text);
    }
    return ST_OK;
}

static Status end_string(Part *p, const char *element)
{
    Workbook *w = p->arg;
    if (strcmp(element, "si") != 0) {
        return ST_OK;
    }
    if (p->text.len > 0) {
        cell_put_string(strbuf_str(&p->text), &w->strings);
    }
    return !w->strings.failed && VEC_PUSH(&w->string_ends, w->strings.len) ? ST_OK : ctx_nomem(w->cx, w->strings.len);
}

/* ---- the sheet ---- */

/* A sheet that is called "2" goes before the second one. */
static const Sheet *sheet_named(const Workbook *w, const char *name)
{
    char *end;
    const unsigned long number = strtoul(name, &end, 10);
    for (size_t i = 0; i < w->sheets.n; i++) {
        if (str_eq_ascii_nocase(str_from(name), str_from(w->sheets.v[i].name))) {
            return &w->sheets.v[i];
        }
    }
    return *end == '\0' && number >= 1 && number <= w->sheets.n ? &w->sheets.v[number - 1] : NULL;
}

static Status choose_sheet(Workbook *w, const char *name)
{
    Choices sheets = {.whole = "workbook", .part = "sheet", .option = "--sheet", .wanted = name};
    w->chosen = name != NULL ? sheet_named(w, name) : NULL;
    if (w->chosen != NULL && w->chosen->path != NULL) {
        return ST_OK;
    }
    for (size_t i = 0; i < w->sheets.n; i++) {
        const Sheet *sheet = &w->sheets.v[i];
        bool has_value = false;
        TRY(sheet->path != NULL && !sheet->is_hidden ? sheet_has_value(w, sheet, &has_value) : ST_OK);
        if (has_value) {
            choices_add(&sheets, sheet->name);
            w->chosen = sheet;
        }
    }
    return choices_check(&sheets, w->cx->err);
}

Status workbook_open(Ctx *cx, ZipArchive *a, const char *sheet, Workbook **out_workbook)
{
    Workbook *w = *out_workbook = mem_alloc0(cx->budget, sizeof *w);
    if (w == NULL) {
        return ctx_nomem(cx, sizeof *w);
    }
    w->cx = cx;
    w->archive = a;
    w->path = WORKBOOK_PART;
    w->sheets.budget = w->styles.budget = w->tables.budget = w->string_ends.budget = cx->budget;
    u64map_init(&w->marks, cx->budget);
    arena_init(&w->arena, cx->budget, 4096);
    strbuf_init(&w->strings, cx->budget);
    TRY(find_parts(w));
    TRY(read_styles(w));
    TRY(read_part(w, w->strings_path, begin_string, end_string, w));
    TRY(choose_sheet(w, sheet));
    TRY(sheet_find_columns(w));
    TRY(marks_add(w, w->chosen->title_row, MARK_PRINT_TITLE));
    return read_tables(w);
}

void workbook_free(Workbook *w)
{
    if (w != NULL) {
        VEC_DONE(&w->sheets);
        VEC_DONE(&w->styles);
        VEC_DONE(&w->tables);
        u64map_done(&w->marks);
        VEC_DONE(&w->string_ends);
        strbuf_done(&w->strings);
        arena_done(&w->arena);
        mem_free(w->cx->budget, w, sizeof *w);
    }
}
