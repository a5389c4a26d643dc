/*
 * import/container/part.c: one XML part of a workbook, through libxml2's push parser.
 */
#include <libxml/parser.h>

#include "base/try.h"
#include "import/container/workbook.h"
#include "types/text/text_format.h"

enum { STEP_BYTES = 8192, DEPTH_MAX = 64, TEXT_BYTES_MAX = 1024 * 1024 };
enum { ATTRIBUTE_NAME = 0, ATTRIBUTE_VALUE = 3, ATTRIBUTE_END = 4, ATTRIBUTE_POINTERS = 5 }; /* as SAX2 passes them */

Status xlsx_fail(const Part *p, const char *what)
{
    return err_set(p->cx->err, ST_DATA_EXCEPTION, "the workbook is damaged: its part %s has %s",
                   import_show(str_from(p->member.name)).text, what);
}

Status xlsx_number(const Part *p, Str text, uint32_t max, uint32_t *out)
{
    int64_t number = 0;
    if (text.len > 0 && int_parse(NULL, text, INT32_MIN, INT32_MAX, "integer", &number) != ST_OK) {
        number = -1;
    }
    *out = (uint32_t)number;
    return number >= 0 && number <= max ? ST_OK : xlsx_fail(p, "an invalid index");
}

Str xlsx_attribute(const Part *p, const char *name)
{
    const char **a = p->attributes;
    for (int i = 0; i < p->n_attributes; i++, a += ATTRIBUTE_POINTERS) {
        if (strcmp(a[ATTRIBUTE_NAME], name) == 0) {
            return (Str){a[ATTRIBUTE_VALUE], (size_t)(a[ATTRIBUTE_END] - a[ATTRIBUTE_VALUE])};
        }
    }
    return STR_LIT("");
}

size_t xlsx_index(const Part *p, const char *attribute)
{
    int64_t index = 0;
    const Status st = int_parse(NULL, xlsx_attribute(p, attribute), INT32_MIN, INT32_MAX, "integer", &index);
    return st == ST_OK && index >= 0 ? (size_t)index : SIZE_MAX;
}

static void stop_unless(Part *p, Status st)
{
    if (st != ST_OK && p->status == ST_OK) {
        p->status = st;
        xmlStopParser(p->parser);
    }
}

static void on_begin(void *arg, const xmlChar *local_name, const xmlChar *prefix, const xmlChar *uri, int n_namespaces,
                     const xmlChar **namespaces, int n_attributes, int n_defaulted, const xmlChar **attributes)
{
    Part *p = arg;
    const char *name = (const char *)local_name;
    (void)prefix, (void)uri, (void)n_namespaces, (void)namespaces, (void)n_defaulted;
    p->attributes = (const char **)attributes;
    p->n_attributes = n_attributes;
    p->in_guide |= strcmp(name, "rPh") == 0;
    p->in_text = !p->in_guide && (name[0] == 'v' || name[0] == 't') && name[1] == '\0';
    stop_unless(p, ++p->depth <= DEPTH_MAX ? p->begin(p, name) : xlsx_fail(p, "elements that are nested too deeply"));
}

static void on_end(void *arg, const xmlChar *local_name, const xmlChar *prefix, const xmlChar *uri)
{
    Part *p = arg;
    (void)prefix, (void)uri;
    p->in_text = false;
    p->in_guide &= strcmp((const char *)local_name, "rPh") != 0;
    p->depth--;
    stop_unless(p, p->end != NULL ? p->end(p, (const char *)local_name) : ST_OK);
}

static void on_characters(void *arg, const xmlChar *characters, int len)
{
    Part *p = arg;
    if (p->in_text) {
        strbuf_append(&p->text, characters, (size_t)len);
        stop_unless(p, p->text.failed                 ? ctx_nomem(p->cx, p->text.len)
                       : p->text.len > TEXT_BYTES_MAX ? xlsx_fail(p, "a cell of more than 1 MB")
                                                      : ST_OK);
    }
}

/* Without a document type there are no entities, which could name other files or multiply a text. */
static void on_document_type(void *arg, const xmlChar *name, const xmlChar *public_id, const xmlChar *system_id)
{
    (void)name, (void)public_id, (void)system_id;
    stop_unless(arg, xlsx_fail(arg, "a document type"));
}

Status xlsx_open(Part *p, ZipArchive *a, const char *path)
{
    xmlSAXHandler handler = {.initialized = XML_SAX2_MAGIC,
                             .startElementNs = on_begin,
                             .endElementNs = on_end,
                             .characters = on_characters,
                             .ignorableWhitespace = on_characters,
                             .internalSubset = on_document_type};
    uint64_t index;
    p->meter = (XmlMeter){.cx = p->cx};
    strbuf_init(&p->text, p->cx->budget);
    if (!zipfile_find(a, path, &index)) {
        return err_set(p->cx->err, ST_DATA_EXCEPTION, "the workbook is damaged: its part %s is missing",
                       import_show(str_from(path)).text);
    }
    TRY(zipfile_member_open(&p->member, a, index));
    xmlInitParser();
    p->parser = xmlCreatePushParserCtxt(&handler, p, NULL, 0, NULL);
    if (p->parser == NULL) {
        return ctx_nomem(p->cx, sizeof(xmlParserCtxt));
    }
    (void)xmlCtxtUseOptions(p->parser, XML_PARSE_NOENT | XML_PARSE_NONET | XML_PARSE_NOERROR | XML_PARSE_NOWARNING);
    return ST_OK;
}

/* The parser collects a tag, in UTF-8, until it is complete, and then reads it in one step. */
static Status limit_next_tag(const Part *p)
{
    const xmlParserCtxt *parser = p->parser;
    const xmlParserInput *input = parser->input;
    TRY(xml_limit_attributes(p->cx, (size_t)parser->nsNr / 2));
    return input != NULL ? xml_limit_tags(p->cx, (Str){(const char *)input->cur, (size_t)(input->end - input->cur)})
                         : ST_OK;
}

Status xlsx_step(Part *p)
{
    char block[STEP_BYTES];
    size_t bytes;
    ASSERT(!p->has_ended);
    TRY(zipfile_member_read(&p->member, block, sizeof block, &bytes));
    TRY(limit_next_tag(p));
    xml_meter_resume(&p->meter);
    const int failure = xmlParseChunk(p->parser, block, (int)bytes, bytes < sizeof block);
    p->has_ended = bytes < sizeof block || p->status == ST_END;
    if (p->status != ST_OK) {
        return p->status == ST_END ? ST_OK : p->status;
    }
    TRY(xml_meter_check(&p->meter));
    return failure != 0 || (p->has_ended && p->depth != 0) ? xlsx_fail(p, "malformed XML") : ST_OK;
}

void xlsx_done(Part *p)
{
    xmlFreeParserCtxt(p->parser);
    xml_meter_done(&p->meter);
    zipfile_member_done(&p->member);
    strbuf_done(&p->text);
}

Status xlsx_read(Part *p, ZipArchive *a, const char *path)
{
    Status st = xlsx_open(p, a, path);
    while (st == ST_OK && !p->has_ended) {
        st = xlsx_step(p);
    }
    xlsx_done(p);
    return st;
}
