/*
 * types/xml/xpath_strings.c: see xpath_strings.h. The functions follow section 4.2 of XPath 1.0.
 */
#include "types/xml/xpath_strings.h"

#include <libxml/xpathInternals.h>
#include <limits.h>

#include "base/map.h"
#include "base/try.h"
#include "base/work.h"

/* One call of a function. */
typedef struct Call {
    Ctx *cx;
    const Str *args;
    int n_args;
    StrBuf text; /* the result, if that is a string */
    bool truth;
} Call;

static Status concat(Call *c)
{
    for (int i = 0; i < c->n_args; i++) {
        strbuf_append(&c->text, c->args[i].p, c->args[i].len);
    }
    return ST_OK;
}

static const char *find_second_in_first(const Call *c)
{
    return memmem(c->args[0].p, c->args[0].len, c->args[1].p, c->args[1].len);
}

static Status contains(Call *c)
{
    c->truth = find_second_in_first(c) != NULL;
    return ST_OK;
}

static Status substring_before(Call *c)
{
    const char *found = find_second_in_first(c);
    strbuf_append(&c->text, c->args[0].p, found != NULL ? (size_t)(found - c->args[0].p) : 0);
    return ST_OK;
}

static Status substring_after(Call *c)
{
    const char *found = find_second_in_first(c);
    strbuf_puts(&c->text, found != NULL ? found + c->args[1].len : "");
    return ST_OK;
}

/* Returns 0 at the end. */
static uint32_t take_character(Str *io_text)
{
    unsigned bytes = 0;
    const uint32_t code = io_text->len > 0 ? utf8_decode(io_text->p, io_text->len, &bytes) : 0;
    *io_text = (Str){io_text->p + bytes, io_text->len - bytes};
    return code;
}

/* `replacements` is empty, and gets the character for each of the second argument, or 0 if that is removed. */
static Status translate_with(Call *c, U64Map *replacements)
{
    for (Str from = c->args[1], to = c->args[2]; from.len > 0;) {
        const uint32_t code = take_character(&from), replacement = take_character(&to);
        uint64_t earlier = 0;
        if (!u64map_get(replacements, code, &earlier) && !u64map_put(replacements, code, replacement)) {
            return ctx_nomem(c->cx, c->args[1].len);
        }
        TRY(ctx_work(c->cx, 8));
    }
    for (Str rest = c->args[0]; rest.len > 0;) {
        char bytes[4];
        uint64_t code = take_character(&rest);
        (void)u64map_get(replacements, code, &code);
        strbuf_append(&c->text, bytes, code != 0 ? utf8_encode((uint32_t)code, bytes) : 0);
        TRY(ctx_work(c->cx, 8));
    }
    return ST_OK;
}

static Status translate(Call *c)
{
    U64Map replacements;
    u64map_init(&replacements, c->cx->budget);
    const Status st = translate_with(c, &replacements);
    u64map_done(&replacements);
    return st;
}

/* ---- calls from libxml2 ---- */

typedef struct Function {
    Status (*compute)(Call *c);
    int n_args_min, n_args_max;
    bool is_boolean;
} Function;

/* Pops the arguments into `args`, whose strings the caller frees, and pushes the result. */
static Status run(xmlXPathParserContext *parser, const Function *f, Call *c, Str *args)
{
    XmlMeter *meter = parser->context->funcLookupData;
    for (int i = c->n_args; i-- > 0;) {
        const char *text = (const char *)xmlXPathPopString(parser);
        if (text == NULL) {
            return ctx_nomem(c->cx, 0);
        }
        args[i] = str_from(text);
        TRY(xml_meter_check(meter));
    }
    TRY(f->compute(c));
    if (c->text.len > INT_MAX / 2) {
        return err_set(c->cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "requested length too large");
    }
    xmlXPathObject *result = c->text.failed  ? NULL
                             : f->is_boolean ? xmlXPathNewBoolean(c->truth)
                                             : xmlXPathNewCString(c->text.len > 0 ? c->text.p : "");
    if (result == NULL) {
        return ctx_nomem(c->cx, c->text.len);
    }
    (void)valuePush(parser, result); /* The arguments have left room. */
    return ST_OK;
}

static void call(xmlXPathParserContext *parser, int n_args, const Function *f)
{
    enum { FEW_ARGS = 4 };
    XmlMeter *meter = parser->context->funcLookupData;
    Budget *budget = meter->cx->budget;
    if (n_args < f->n_args_min || n_args > f->n_args_max) {
        xmlXPathErr(parser, XPATH_INVALID_ARITY);
        return;
    }
    Str few[FEW_ARGS] = {{0}};
    const size_t bytes = (size_t)n_args * sizeof *few;
    Str *args = n_args <= FEW_ARGS ? few : mem_alloc0(budget, bytes);
    Call c = {.cx = meter->cx, .args = args, .n_args = n_args};
    strbuf_init(&c.text, budget);
    const Status st = args != NULL ? run(parser, f, &c, args) : ctx_nomem(c.cx, bytes);
    strbuf_done(&c.text);
    for (int i = 0; args != NULL && i < n_args; i++) {
        xmlFree((void *)(uintptr_t)args[i].p);
    }
    if (args != few && args != NULL) {
        mem_free(budget, args, bytes);
    }
    if (st != ST_OK) {
        meter->status = st;
        xmlXPathErr(parser, XPATH_INVALID_OPERAND);
    }
}

static void call_concat(xmlXPathParserContext *parser, int n_args)
{
    call(parser, n_args, &(Function){concat, 2, INT_MAX, false});
}

static void call_contains(xmlXPathParserContext *parser, int n_args)
{
    call(parser, n_args, &(Function){contains, 2, 2, true});
}

static void call_substring_before(xmlXPathParserContext *parser, int n_args)
{
    call(parser, n_args, &(Function){substring_before, 2, 2, false});
}

static void call_substring_after(xmlXPathParserContext *parser, int n_args)
{
    call(parser, n_args, &(Function){substring_after, 2, 2, false});
}

static void call_translate(xmlXPathParserContext *parser, int n_args)
{
    call(parser, n_args, &(Function){translate, 3, 3, false});
}

static xmlXPathFunction find_function(void *meter, const xmlChar *name, const xmlChar *namespace_uri)
{
    static const struct {
        const char *name;
        xmlXPathFunction function;
    } functions[] = {{"concat", call_concat},
                     {"contains", call_contains},
                     {"substring-after", call_substring_after},
                     {"substring-before", call_substring_before},
                     {"translate", call_translate}};
    (void)meter;
    for (size_t i = 0; namespace_uri == NULL && i < ARRAY_LEN(functions); i++) {
        if (strcmp((const char *)name, functions[i].name) == 0) {
            return functions[i].function;
        }
    }
    return NULL;
}

void xpath_use_linear_functions(xmlXPathContext *context, XmlMeter *meter)
{
    xmlXPathRegisterFuncLookup(context, find_function, meter);
}
