/*
 * import/records.c: see records.h.
 */
#include "import/records.h"

#include "base/try.h"
#include "import/record_int.h"

struct ImportRecords {
    Ctx *cx;
    const ImportWanted *wanted;
    uint32_t n_wanted;
    Content content;
    Charset charset;
    TextReader text;
    NameSet keys;
    JsonReader *json; /* NULL for CSV */
    StrBuf scratch;
    Field fields[IMPORT_COLUMNS_MAX + 1];
};

Status import_records_open(Ctx *cx, const ImportSource *source, const ImportWanted *wanted, uint32_t n_wanted,
                           ImportRecords **out_records)
{
    ImportRecords *r = *out_records = mem_alloc0(cx->budget, sizeof *r);
    if (r == NULL) {
        return ctx_nomem(cx, sizeof *r);
    }
    r->cx = cx;
    r->wanted = wanted;
    r->n_wanted = n_wanted;
    r->charset = (Charset){.form = TEXT_UNMARKED, .encoding = ENC_UTF8};
    nameset_init(&r->keys, cx->budget);
    strbuf_init(&r->scratch, cx->budget);
    TRY(content_open(&r->content, cx, source, &(ImportOptions){.has_unpack_limit = true}));
    TRY(text_open(&r->text, cx, &r->content, &r->charset));
    if (text_window(&r->text).len == 0 && !r->text.last) {
        TRY(text_more(&r->text));
    }
    if (text_window(&r->text).len == 0 || text_window(&r->text).p[0] != '{') {
        return ST_OK;
    }
    for (uint32_t i = 0; i < n_wanted; i++) {
        TRY(nameset_add(cx, &r->keys, str_from(wanted[i].key)));
    }
    return jsonl_open(cx, &r->keys, &r->json);
}

void import_records_free(ImportRecords *r)
{
    if (r == NULL) {
        return;
    }
    jsonl_free(r->json);
    if (r->text.cx != NULL) {
        text_done(&r->text);
    }
    content_done(&r->content);
    nameset_done(&r->keys);
    strbuf_done(&r->scratch);
    mem_free(r->cx->budget, r, sizeof *r);
}

/* These two answer ST_WOULD_BLOCK if the window has no whole record with its line end. */
static Status take_json(ImportRecords *r, Str window, Record *record)
{
    const char *end = memchr(window.p, '\n', window.len);
    if (end == NULL) {
        return ST_WOULD_BLOCK;
    }
    record->raw = str_trim((Str){window.p, (size_t)(end - window.p)});
    text_take(&r->text, (size_t)(end - window.p) + 1, 1);
    return record->raw.len > 0 ? jsonl_parse(r->json, record) : ST_OK;
}

static Status take_csv(ImportRecords *r, Str window, Record *record)
{
    static const Dialect plain = {.separator = ',', .quote = '"', .escape = '"'};
    CsvSplit split;
    if (!strbuf_reserve(&r->scratch, window.len)) {
        return ctx_nomem(r->cx, window.len);
    }
    switch (csv_split(&plain, window, false, r->scratch.p, record, &split)) {
    case CSV_RECORD: text_take(&r->text, split.bytes, split.lines); return ST_OK;
    case CSV_INCOMPLETE: return ST_WOULD_BLOCK;
    default:
        return err_set(r->cx->err, ST_BAD_COPY_FILE_FORMAT, "line %llu has a misplaced quote",
                       (unsigned long long)r->text.line);
    }
}

static Status next_record(ImportRecords *r, Record *record)
{
    for (;;) {
        const Str window = text_window(&r->text);
        const Status st =
            window.len == 0 ? ST_WOULD_BLOCK : (r->json != NULL ? take_json : take_csv)(r, window, record);
        if (st != ST_WOULD_BLOCK) {
            return st;
        }
        if (r->text.last) {
            return ST_END;
        }
        TRY(text_more(&r->text));
    }
}

Status import_records_next(ImportRecords *r, Str *out_fields)
{
    Record record = {.fields = r->fields, .line = r->text.line};
    TRY(next_record(r, &record));
    for (uint32_t i = 0; i < r->n_wanted; i++) {
        const uint32_t at = r->json != NULL ? i : r->wanted[i].column;
        out_fields[i] = at < record.n && r->fields[at].kind != FIELD_NULL ? r->fields[at].text : STR_LIT("");
    }
    return ST_OK;
}

bool import_records_were_cut(const ImportRecords *r)
{
    return text_window(&r->text).len > 0;
}
