/*
 * types/xml/parse.c: declarations, well-formedness, and the text and binary forms of xml (see xml.h).
 */
#include <libxml/SAX2.h>
#include <libxml/parser.h>
#include <stdio.h>

#include "base/try.h"
#include "os/thread.h"
#include "types/kernels.h"
#include "types/xml/xml.h"

/* ---- declarations ---- */

static bool is_space(char c)
{
    return c == ' ' || c == '\t' || c == '\n' || c == '\r';
}

static bool take(Str *io_text, const char *word)
{
    const size_t n = strlen(word);
    if (io_text->len < n || memcmp(io_text->p, word, n) != 0) {
        return false;
    }
    *io_text = (Str){io_text->p + n, io_text->len - n};
    return true;
}

static bool take_spaces(Str *io_text)
{
    const size_t before = io_text->len;
    while (io_text->len > 0 && is_space(io_text->p[0])) {
        *io_text = (Str){io_text->p + 1, io_text->len - 1};
    }
    return io_text->len < before;
}

/* Takes ` name="value"`, or nothing. */
static bool take_attribute(Str *io_text, const char *name, Str *out_value)
{
    Str s = *io_text;
    if (!take_spaces(&s) || !take(&s, name)) {
        return false;
    }
    take_spaces(&s);
    const bool assigned = take(&s, "=");
    take_spaces(&s);
    const bool quoted = assigned && s.len > 0 && (s.p[0] == '"' || s.p[0] == '\'');
    const char *end = quoted ? memchr(s.p + 1, s.p[0], s.len - 1) : NULL;
    if (end == NULL) {
        return false;
    }
    *out_value = (Str){s.p + 1, (size_t)(end - s.p) - 1};
    *io_text = (Str){end + 1, s.len - out_value->len - 2};
    return true;
}

bool xml_split(Str text, XmlParts *out_parts)
{
    XmlParts parts = *out_parts = (XmlParts){.standalone = STANDALONE_ABSENT, .body = text};
    Str value;
    if (!take(&parts.body, "<?xml") || (parts.body.len > 0 && !is_space(parts.body.p[0]) && parts.body.p[0] != '?')) {
        return true;
    }
    if (!take_attribute(&parts.body, "version", &parts.version)) {
        return false;
    }
    take_attribute(&parts.body, "encoding", &value); /* The text is in UTF-8, whatever this says. */
    if (take_attribute(&parts.body, "standalone", &value)) {
        parts.standalone = str_eq(value, STR_LIT("yes")) ? STANDALONE_YES : STANDALONE_NO;
        if (parts.standalone == STANDALONE_NO && !str_eq(value, STR_LIT("no"))) {
            return false;
        }
    }
    take_spaces(&parts.body);
    if (!take(&parts.body, "?>")) {
        return false;
    }
    *out_parts = parts;
    return true;
}

bool xml_put_declaration(Str version, XmlStandalone standalone, StrBuf *out)
{
    if (standalone == STANDALONE_ABSENT && (version.p == NULL || str_eq(version, STR_LIT("1.0")))) {
        return false;
    }
    version = version.p != NULL ? version : STR_LIT("1.0");
    strbuf_puts(out, "<?xml version=\"");
    strbuf_append(out, version.p, version.len);
    strbuf_puts(out, standalone == STANDALONE_YES  ? "\" standalone=\"yes\"?>"
                     : standalone == STANDALONE_NO ? "\" standalone=\"no\"?>"
                                                   : "\"?>");
    return true;
}

/* Content that begins with a DOCTYPE, after comments and processing instructions, can only be a document. */
static bool has_doctype(Str s)
{
    for (;;) {
        take_spaces(&s);
        const char *end = take(&s, "<!--") ? "-->" : take(&s, "<?") ? "?>" : NULL;
        if (end == NULL) {
            return take(&s, "<!DOCTYPE");
        }
        while (s.len > 0 && !take(&s, end)) {
            s = (Str){s.p + 1, s.len - 1};
        }
    }
}

/* ---- the parser ---- */

enum { MESSAGE_BYTES = 200, TREE_BYTES_PER_BYTE = 4, TREE_BYTES_PER_NODE = 160 };
/* Defaults of a DTD may add this many bytes to a tree, and this multiple of its own size. */
enum { DEFAULTS_BYTES = 10 * 1000 * 1000, DEFAULTS_FACTOR = 4 };
/* The depth of a document or of one entity, and what a recursion over a tree takes. */
enum { LEVELS_MAX = 256, STACK_BYTES_PER_LEVEL = 256 };
enum { STACK_BYTES_MIN = 48 * 1024 }; /* for the parser, which recurses within a DTD */

typedef struct Parsing {
    char text[MESSAGE_BYTES];
    bool no_memory;
    bool is_malformed; /* also inside an entity, which has a parser of its own */
    bool too_many_defaults;
    size_t room_for_defaults;
    size_t declared_attributes;
    size_t entity_levels; /* at least as many as all entities, one within the other, can add to the depth of the tree */
    unsigned n_faults;
    XmlMeter *meter;
} Parsing;

/*
 * Within a comment, a value or a text the parser reports one fault after another, some in quadratic time, and calls nothing
 * else back. Stopping it from here would free the input that it is reading. So the rest of that input becomes zero bytes,
 * at which it ends. Later releases end by themselves after a hundred faults.
 */
static void end_input_after_many_faults(xmlParserCtxt *parser, Parsing *parsing)
{
    enum { FAULTS_MAX = 100 };
    const xmlParserInput *input = parser->input;
    if (LIBXML_VERSION < 21100 && ++parsing->n_faults % FAULTS_MAX == 0 && input != NULL && input->cur < input->end) {
        memset((void *)(uintptr_t)input->cur, 0, (size_t)(input->end - input->cur));
    }
}

#if LIBXML_VERSION >= 21200
static void note_error(void *parser, const xmlError *error)
#else
static void note_error(void *parser, xmlError *error)
#endif
{
    Parsing *parsing = ((xmlParserCtxt *)parser)->_private;
    if (parsing == NULL) {
        return;
    }
    if (error->level == XML_ERR_FATAL) { /* Otherwise libxml2 reads on without the callbacks that can stop it. */
        ((xmlParserCtxt *)parser)->recovery = 1;
        parsing->is_malformed = true;
        end_input_after_many_faults(parser, parsing);
    }
    parsing->no_memory |= error->code == XML_ERR_NO_MEMORY;
    if (parsing->text[0] == '\0' && error->level == XML_ERR_FATAL && error->message != NULL) {
        (void)snprintf(parsing->text, sizeof parsing->text, "line %d: %s", error->line, error->message);
        for (char *c = parsing->text; *c != '\0'; c++) { /* The message may quote a part of a character. */
            *c = *c == '\n' ? '\0' : (unsigned char)*c >= 0x80 ? '?' : *c;
        }
    }
}

/* Stops the parser after a fault in the text, an interrupt, or beyond a limit. `markup` is about to be parsed. */
static bool may_continue(xmlParserCtxt *parser, const xmlChar *markup)
{
    const Parsing *parsing = parser->_private;
    if (parsing == NULL) {
        return true;
    }
    XmlMeter *m = parsing->meter;
    if (xml_meter_check(m) == ST_OK) {
        m->status = xml_limit_attributes(m->cx, (size_t)parser->nsNr / 2 + parsing->declared_attributes);
    }
    if (m->status == ST_OK && markup != NULL) {
        m->status = xml_limit_tags(m->cx, str_from((const char *)markup));
    }
    if (m->status != ST_OK || parsing->is_malformed) {
        parser->wellFormed = 0;
        xmlStopParser(parser);
    }
    return parser->wellFormed != 0;
}

/* libxml2 recurses to copy a tree. The room that is checked here also serves those who later copy or indent this tree. */
static void check_stack(const Parsing *parsing, size_t levels)
{
    if (parsing->meter->status == ST_OK && !os_stack_ok(STACK_BYTES_PER_LEVEL * levels)) {
        parsing->meter->status = err_set(parsing->meter->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
}

/* libxml2 limits the depth of each entity, but not that of their sum. */
static xmlEntity *find_entity(void *parser, const xmlChar *name)
{
    const Parsing *parsing = ((xmlParserCtxt *)parser)->_private;
    if (parsing != NULL && parsing->entity_levels > 0) {
        check_stack(parsing, parsing->entity_levels + 2 * (size_t)LEVELS_MAX);
    }
    return may_continue(parser, NULL) ? xmlSAX2GetEntity(parser, name) : NULL;
}

static xmlEntity *find_parameter_entity(void *parser, const xmlChar *name)
{
    return may_continue(parser, NULL) ? xmlSAX2GetParameterEntity(parser, name) : NULL;
}

static void declare_element(void *parser, const xmlChar *name, int type, xmlElementContent *content)
{
    xmlSAX2ElementDecl(parser, name, type, content);
    (void)may_continue(parser, NULL);
}

static void declare_notation(void *parser, const xmlChar *name, const xmlChar *public_id, const xmlChar *system_id)
{
    xmlSAX2NotationDecl(parser, name, public_id, system_id);
    (void)may_continue(parser, NULL);
}

static void declare_unparsed_entity(void *parser, const xmlChar *name, const xmlChar *public_id,
                                    const xmlChar *system_id, const xmlChar *notation)
{
    xmlSAX2UnparsedEntityDecl(parser, name, public_id, system_id, notation);
    (void)may_continue(parser, NULL);
}

static void add_instruction(void *parser, const xmlChar *target, const xmlChar *data)
{
    if (may_continue(parser, NULL)) {
        xmlSAX2ProcessingInstruction(parser, target, data);
    }
}

static void declare_attribute(void *parser, const xmlChar *element, const xmlChar *name, int type, int kind,
                              const xmlChar *default_value, xmlEnumeration *values)
{
    Parsing *parsing = ((xmlParserCtxt *)parser)->_private;
    parsing->declared_attributes += default_value != NULL;
    xmlSAX2AttributeDecl(parser, element, name, type, kind, default_value, values);
    (void)may_continue(parser, NULL);
}

static bool is_predefined_reference(const char *reference)
{
    static const char *const references[] = {"&amp;", "&lt;", "&gt;", "&quot;", "&apos;", "&#"};
    for (size_t i = 0; i < ARRAY_LEN(references); i++) {
        if (strncmp(reference, references[i], strlen(references[i])) == 0) {
            return true;
        }
    }
    return false;
}

/* Returns the greatest number of elements that are open at a reference within the entity's content, or more. */
static size_t levels_around_references(const char *content)
{
    size_t open = 0, levels = 0;
    bool is_exact = true; /* Comments and the like can hold what looks like an end tag. */
    for (const char *c = content; *c != '\0' && levels < LEVELS_MAX; c++) {
        is_exact &= *c != '<' || (c[1] != '!' && c[1] != '?');
        if (*c == '<' && c[1] != '/') {
            open++;
        } else if (*c == '<' && is_exact && open > 0) {
            open--;
        } else if (*c == '&' && open > levels && !is_predefined_reference(c)) {
            levels = open;
        }
    }
    return levels < LEVELS_MAX ? levels : LEVELS_MAX;
}

/* External entities are declared as empty internal ones, so that nothing is ever loaded. */
static void declare_entity(void *parser, const xmlChar *name, int type, const xmlChar *public_id,
                           const xmlChar *system_id, xmlChar *content)
{
    (void)public_id;
    (void)system_id;
    xmlChar empty[1] = {0};
    const bool parameter = type == XML_INTERNAL_PARAMETER_ENTITY || type == XML_EXTERNAL_PARAMETER_ENTITY;
    const bool internal = type == XML_INTERNAL_PARAMETER_ENTITY || type == XML_INTERNAL_GENERAL_ENTITY;
    xmlSAX2EntityDecl(parser, name, parameter ? XML_INTERNAL_PARAMETER_ENTITY : XML_INTERNAL_GENERAL_ENTITY, NULL, NULL,
                      internal ? content : empty);
    Parsing *parsing = ((xmlParserCtxt *)parser)->_private;
    if (parsing != NULL && type == XML_INTERNAL_GENERAL_ENTITY && content != NULL) {
        parsing->entity_levels += levels_around_references((const char *)content);
    }
    (void)may_continue(parser, internal ? content : NULL);
}

/*
 * libxml2 copies a default into every element, without a bound. The elements of an entity are copied again for each
 * reference, unseen by this function, so they may have no defaults. A namespace may be a default too.
 */
static void start_element(void *arg, const xmlChar *name, const xmlChar *prefix, const xmlChar *uri, int n_namespaces,
                          const xmlChar **namespaces, int n_attributes, int n_defaulted, const xmlChar **attributes)
{
    enum { VALUE = 3, VALUE_END = 4, ATTRIBUTE_PARTS = 5 };
    xmlParserCtxt *parser = arg;
    Parsing *parsing = parser->_private;
    size_t bytes = 0;
    if (parsing != NULL) {
        check_stack(parsing, STACK_BYTES_MIN / STACK_BYTES_PER_LEVEL + (size_t)parser->nameNr);
    }
    if (!may_continue(parser, NULL)) {
        return;
    }
    for (int i = n_attributes - n_defaulted; i < n_attributes; i++) {
        const xmlChar **attribute = attributes + (size_t)i * ATTRIBUTE_PARTS;
        bytes += (size_t)(attribute[VALUE_END] - attribute[VALUE]) + 2 * (size_t)TREE_BYTES_PER_NODE;
    }
    for (int i = 0; i < n_namespaces && parser->attsDefault != NULL; i++) {
        bytes += (size_t)xmlStrlen(namespaces[2 * (size_t)i]) + (size_t)xmlStrlen(namespaces[2 * (size_t)i + 1]) +
                 TREE_BYTES_PER_NODE;
    }
    if (parsing != NULL && bytes > 0) {
        if (bytes > parsing->room_for_defaults || parser->depth > 0) {
            parsing->too_many_defaults = true;
            (void)snprintf(parsing->text, sizeof parsing->text, "Too many default attributes.");
            xmlStopParser(parser);
            return;
        }
        parsing->room_for_defaults -= bytes;
    }
    xmlSAX2StartElementNs(arg, name, prefix, uri, n_namespaces, namespaces, n_attributes, n_defaulted, attributes);
}

static void say_nothing(void *arg, const char *format, ...)
{
    (void)arg;
    (void)format;
}

/* NULL if the text is not well formed. */
static xmlDoc *read_document(Str text, Parsing *parsing)
{
    xmlInitParser();
    xmlSetGenericErrorFunc(NULL, say_nothing); /* Of this thread; the default writes to stderr. */
    xmlParserCtxt *parser = xmlNewParserCtxt();
    if (parser == NULL) {
        parsing->no_memory = true;
        return NULL;
    }
    parser->_private = parsing;
    parser->sax->serror = note_error;
    parser->sax->entityDecl = declare_entity;
    parser->sax->startElementNs = start_element;
    parser->sax->getEntity = find_entity;
    parser->sax->getParameterEntity = find_parameter_entity;
    parser->sax->elementDecl = declare_element;
    parser->sax->notationDecl = declare_notation;
    parser->sax->unparsedEntityDecl = declare_unparsed_entity;
    parser->sax->processingInstruction = add_instruction;
    parser->sax->attributeDecl = declare_attribute;
    parser->sax->externalSubset = NULL;
    parser->sax->resolveEntity = NULL;
    xmlDoc *doc = xmlCtxtReadMemory(parser, text.p, (int)text.len, NULL, "UTF-8",
                                    XML_PARSE_NONET | XML_PARSE_NOENT | XML_PARSE_DTDATTR | XML_PARSE_IGNORE_ENC);
    if (!parser->wellFormed || parsing->is_malformed) {
        xmlFreeDoc(doc);
        doc = NULL;
    }
    xmlFreeParserCtxt(parser);
    return doc;
}

/* A tag makes a node and perhaps a text; an attribute makes two nodes. */
static size_t tree_bytes(Str text)
{
    size_t marks = 0;
    for (size_t i = 0; i < text.len; i++) {
        marks += text.p[i] == '<' || text.p[i] == '=';
    }
    return text.len * TREE_BYTES_PER_BYTE + marks * 2 * TREE_BYTES_PER_NODE;
}

/* out_tree->doc is NULL if the text is not well formed. */
static Status try_parse(Ctx *cx, Str text, bool as_document, XmlTree *out_tree, Parsing *parsing)
{
    XmlParts parts;
    StrBuf whole;
    *out_tree = (XmlTree){.meter.cx = cx};
    *parsing = (Parsing){.meter = &out_tree->meter};
    TRY(ctx_poll(cx));
    if (!os_stack_ok(STACK_BYTES_MIN)) {
        return err_set(cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    if (!xml_split(text, &parts)) {
        (void)snprintf(parsing->text, sizeof parsing->text, "Malformed XML declaration.");
        return ST_OK;
    }
    const size_t bytes = tree_bytes(text);
    TRY(xml_limit_tags(cx, text));
    TRY(xml_meter_reserve(&out_tree->meter, bytes));
    const bool wrapped = !as_document && !has_doctype(parts.body);
    strbuf_init(&whole, cx->budget);
    strbuf_puts(&whole, wrapped ? "<content>" : parts.version.p != NULL ? "<?xml version=\"1.0\"?>" : "");
    strbuf_append(&whole, parts.body.p, parts.body.len);
    strbuf_puts(&whole, wrapped ? "</content>" : "\n");
    parsing->no_memory = whole.failed;
    parsing->room_for_defaults = DEFAULTS_BYTES + DEFAULTS_FACTOR * bytes;
    xml_meter_resume(&out_tree->meter);
    out_tree->doc = whole.failed ? NULL : read_document((Str){whole.p, whole.len}, parsing);
    strbuf_done(&whole);
    const Status st = xml_meter_check(&out_tree->meter);
    if (st != ST_OK || out_tree->doc == NULL || parsing->no_memory || parsing->too_many_defaults) {
        xml_tree_free(out_tree);
    }
    TRY(st);
    return parsing->no_memory ? ctx_nomem(cx, bytes) : ST_OK;
}

void xml_tree_free(XmlTree *tree)
{
    xmlFreeDoc(tree->doc);
    xml_meter_done(&tree->meter);
    *tree = (XmlTree){0};
}

Status xml_parse(Ctx *cx, Str text, bool as_document, XmlTree *out_tree)
{
    Parsing error;
    TRY(try_parse(cx, text, as_document, out_tree, &error));
    if (out_tree->doc != NULL) {
        return ST_OK;
    }
    const Status st = as_document ? err_set(cx->err, ST_INVALID_XML_DOCUMENT, "invalid XML document")
                                  : err_set(cx->err, ST_INVALID_XML_CONTENT, "invalid XML content");
    if (error.text[0] != '\0') {
        err_detail(cx->err, "%s", error.text);
    }
    return st;
}

Status xml_check(Ctx *cx, Str text, bool as_document)
{
    XmlTree tree;
    TRY(xml_parse(cx, text, as_document, &tree));
    xml_tree_free(&tree);
    return ST_OK;
}

Status xml_is_well_formed(Ctx *cx, Str text, bool as_document, bool *out_is)
{
    Parsing error;
    XmlTree tree;
    TRY(try_parse(cx, text, as_document, &tree, &error));
    *out_is = tree.doc != NULL;
    xml_tree_free(&tree);
    return ST_OK;
}

/* ---- input and output ---- */

static Status xml_in(FnCtx *fx, const ValueType *t, Str text, Arena *heap, void *out_value)
{
    (void)t;
    TRY(xml_check(fx->cx, text, fx->facts->xml_document));
    return heap_str(heap, text.p, text.len, out_value) ? ST_OK : ctx_nomem(fx->cx, text.len);
}

static Status xml_out(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb)
{
    (void)fx;
    (void)t;
    XmlParts parts;
    if (xml_split(strview_str(value), &parts) && !xml_put_declaration(parts.version, parts.standalone, sb)) {
        take(&parts.body, "\n");
    }
    strbuf_append(sb, parts.body.p, parts.body.len);
    return ST_OK;
}

static Status xml_recv(FnCtx *fx, const ValueType *t, Str bytes, Arena *heap, void *out_value)
{
    (void)t;
    const ValueType text = value_type_of(OID_TEXT);
    TRY(type_recv(fx, &text, bytes, heap, out_value));
    return xml_check(fx->cx, strview_str(out_value), fx->facts->xml_document);
}

static Status xml_send(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb)
{
    const ValueType text = value_type_of(OID_TEXT);
    StrBuf shown;
    strbuf_init(&shown, fx->cx->budget);
    Status st = xml_out(fx, t, value, &shown);
    const StrView view = strview_make(shown.len > 0 ? shown.p : "", (uint32_t)shown.len);
    if (st == ST_OK) {
        st = shown.failed ? ctx_nomem(fx->cx, shown.len) : type_send(fx, &text, &view, sb);
    }
    strbuf_done(&shown);
    return st;
}

const TypeOps XML_OPS = {.in = xml_in, .recv = xml_recv, .out = xml_out, .send = xml_send};

/* ---- functions ---- */

#define WELL_FORMED(name, as_document)                                                                                 \
    KERNEL1(name, StrView, uint8_t, bool is = false;                                                                   \
            FAIL_IF(xml_is_well_formed(fx->cx, strview_str(&a), as_document, &is)); r = is;)
WELL_FORMED(k_well_formed, fx->facts->xml_document)
WELL_FORMED(k_well_formed_document, true)
WELL_FORMED(k_well_formed_content, false)

KERNEL1(k_from_text, StrView, StrView, FAIL_IF(xml_in(fx, NULL, strview_str(&a), &out->heap, &r));)
KERNEL1(k_to_text, StrView, StrView, RESULT_STR(strview_ptr(&a), a.len);)
KERNEL2(k_parse, StrView, uint8_t, StrView, FAIL_IF(xml_check(fx->cx, strview_str(&a), b != 0));
        RESULT_STR(strview_ptr(&a), a.len);)

static Status require_document(Ctx *cx, Str text)
{
    bool is = false;
    TRY(xml_is_well_formed(cx, text, true, &is));
    return is ? ST_OK : err_set(cx->err, ST_NOT_AN_XML_DOCUMENT, "not an XML document");
}
KERNEL2(k_serialize, StrView, uint8_t, StrView, FAIL_IF(b != 0 ? require_document(fx->cx, strview_str(&a)) : ST_OK);
        RESULT_STR(strview_ptr(&a), a.len);)

KERNEL_LIST(xml_parse_kernel_list, K("xml_is_well_formed", k_well_formed, FN_READS_SETTINGS),
            K("xml_is_well_formed_document", k_well_formed_document),
            K("xml_is_well_formed_content", k_well_formed_content), K("rustdb_xml_is_document", k_well_formed_document),
            K("texttoxml", k_from_text, FN_READS_SETTINGS), K("xmltotext", k_to_text), K("rustdb_xmlparse", k_parse),
            K("rustdb_xmlserialize", k_serialize))
