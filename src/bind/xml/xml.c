/*
 * bind/xml/xml.c: the expressions of SQL/XML (see xml.h).
 */
#include "bind/xml/xml.h"

#include "types/xml/xml.h"

/* Calls a built-in function on the arguments that follow. */
#define CALL(b, name, at, out, ...)                                                                                    \
    bind_call(b, name, (const Expr *const[]){__VA_ARGS__}, sizeof((const Expr *[]){__VA_ARGS__}) / sizeof(Expr *), at, \
              out)

const char *bind_xml_name(const AstXmlExpr *x)
{
    static const char *const names[] = {"xmlconcat", "xmlelement", "xmlforest", "xmlparse", "xmlpi", "xmlroot"};
    return (size_t)x->op < ARRAY_LEN(names) ? names[x->op] : NULL;
}

static Status typed(Binder *b, Scope *s, AstNode *node, Oid type, const char *construct, const Expr **out)
{
    const ValueType to = value_type_of(type);
    const Expr *e = NULL;
    TRY(bind_expr(b, s, node, &e));
    const Status st = coerce_expr(&b->c, e, &to, COERCE_ASSIGNMENT, EXPR_FORM_CAST_IMPLICIT, -1, out);
    return st != ST_NOT_FOUND
               ? st
               : bind_error(b, expr_leftmost(e), ST_DATATYPE_MISMATCH, "argument of %s must be type %s, not type %s",
                            construct, type_text(type).s, type_text(type_declared(&e->type)).s);
}

static Status any_value(Binder *b, Scope *s, AstNode *node, const Expr **out)
{
    TRY(bind_expr(b, s, node, out));
    return coerce_known(&b->c, *out, out);
}

static Status content(Binder *b, Scope *s, AstNode *node, const Expr **out)
{
    TRY(any_value(b, s, node, out));
    return CALL(b, "rustdb_xmlcontent", node->location, out, *out);
}

static Status null_of(Binder *b, Oid type, const Expr **out)
{
    const ValueType t = value_type_of(type);
    return expr_const_null(&b->c.b, &t, out);
}

static Status name_constant(Binder *b, Str identifier, bool fully, const Expr **out)
{
    const ValueType text = value_type_of(OID_TEXT);
    StrBuf name;
    strbuf_init(&name, b->cx->budget);
    xml_put_name(identifier, fully, &name);
    const StrView view = strview_make(name.len > 0 ? name.p : "", (uint32_t)name.len);
    const Status st = name.failed ? ctx_nomem(b->cx, name.len) : expr_const(&b->c.b, &text, &view, -1, out);
    strbuf_done(&name);
    return st;
}

/* The name after AS, or that of the column; empty if there is neither. */
static Str identifier_of(const AstResTarget *t)
{
    const AstColumnRef *column = t->value->tag == AST_COLUMN_REF ? (const AstColumnRef *)t->value : NULL;
    return t->name.p != NULL                 ? t->name
           : column != NULL && !column->star ? column->names.items[column->names.count - 1]
                                             : STR_LIT("");
}

static Status target_name(Binder *b, const AstResTarget *t, const char *what, const Expr **out)
{
    return identifier_of(t).len > 0 ? name_constant(b, identifier_of(t), t->name.p == NULL, out)
                                    : bind_error(b, t->node.location, ST_SYNTAX_ERROR,
                                                 "unnamed XML %s value must be a column reference", what);
}

typedef Status Part(Binder *b, Scope *s, AstNode *node, const Expr **out);

/* Concatenates n > 0 parts in a balanced tree, so that long lists neither nest deeply nor are copied often. */
static Status concatenate(Binder *b, Scope *s, Part *part, AstNode *const *nodes, uint32_t n, const Expr **out)
{
    const Expr *left = NULL, *right = NULL;
    if (n == 1) {
        return part(b, s, nodes[0], out);
    }
    TRY(concatenate(b, s, part, nodes, n / 2, &left));
    TRY(concatenate(b, s, part, nodes + n / 2, n - n / 2, &right));
    return CALL(b, "xmlconcat2", nodes[0]->location, out, left, right);
}

static Status concat_part(Binder *b, Scope *s, AstNode *node, const Expr **out)
{
    return typed(b, s, node, OID_XML, "XMLCONCAT", out);
}

static Status forest_part(Binder *b, Scope *s, AstNode *node, const Expr **out)
{
    const AstResTarget *t = AST_CAST(node, ResTarget, RES_TARGET);
    const Expr *name = NULL, *value = NULL;
    TRY(content(b, s, t->value, &value));
    TRY(target_name(b, t, "element", &name));
    return CALL(b, "rustdb_xmlforest", node->location, out, name, value);
}

static Status attributes(Binder *b, Scope *s, const AstList *list, const Expr **out)
{
    TRY(null_of(b, OID_TEXT, out));
    for (uint32_t i = 0; i < list->count; i++) {
        const AstResTarget *t = AST_CAST(list->items[i], ResTarget, RES_TARGET);
        const Expr *name = NULL, *value = NULL;
        TRY(any_value(b, s, t->value, &value));
        TRY(target_name(b, t, "attribute", &name));
        for (uint32_t k = 0; k < i; k++) {
            if (str_eq(identifier_of((const AstResTarget *)list->items[k]), identifier_of(t))) {
                return bind_error(b, t->node.location, ST_SYNTAX_ERROR,
                                  "XML attribute name \"%s\" appears more than once", identifier_of(t).p);
            }
        }
        TRY(CALL(b, "rustdb_xmlattribute", t->node.location, out, *out, name, value));
    }
    return ST_OK;
}

static Status element(Binder *b, Scope *s, const AstXmlExpr *x, const Expr **out)
{
    const Expr *name = NULL, *given = NULL, *inside = NULL;
    TRY(name_constant(b, x->name, false, &name));
    TRY(attributes(b, s, &x->named_args, &given));
    TRY(x->args.count > 0 ? concatenate(b, s, content, x->args.items, x->args.count, &inside)
                          : null_of(b, OID_XML, &inside));
    return CALL(b, "rustdb_xmlelement", x->node.location, out, name, given, inside);
}

Status bind_xml_expr(Binder *b, Scope *s, const AstXmlExpr *x, const Expr **out)
{
    const int32_t at = x->node.location;
    AstNode *const *args = x->args.items;
    const Expr *v[3] = {0};
    switch ((XmlForm)x->op) {
    case XML_FORM_CONCAT: return concatenate(b, s, concat_part, args, x->args.count, out);
    case XML_FORM_ELEMENT: return element(b, s, x, out);
    case XML_FORM_FOREST: return concatenate(b, s, forest_part, x->named_args.items, x->named_args.count, out);
    case XML_FORM_PARSE: /* The value is the text as it is, whatever the clause on white space says. */
        TRY(typed(b, s, args[0], OID_TEXT, "XMLPARSE", &v[0]));
        TRY(expr_const_bool(&b->c.b, x->is_content == 0, &v[1]));
        return bind_call(b, "rustdb_xmlparse", v, 2, at, out);
    case XML_FORM_PI:
        TRY(name_constant(b, x->name, false, &v[0]));
        TRY(x->args.count > 0 ? typed(b, s, args[0], OID_TEXT, "XMLPI", &v[1]) : ST_OK);
        return bind_call(b, "rustdb_xmlpi", v, 1 + x->args.count, at, out);
    case XML_FORM_ROOT:
        TRY(typed(b, s, args[0], OID_XML, "XMLROOT", &v[0]));
        TRY(typed(b, s, args[1], OID_TEXT, "XMLROOT", &v[1]));
        TRY(typed(b, s, args[2], OID_INT4, "XMLROOT", &v[2]));
        return bind_call(b, "rustdb_xmlroot", v, 3, at, out);
    case XML_FORM_IS_DOCUMENT:
        TRY(typed(b, s, args[0], OID_XML, "IS DOCUMENT", &v[0]));
        return bind_call(b, "rustdb_xml_is_document", v, 1, at, out);
    default: return bind_unsupported(b, at, "this XML expression");
    }
}

Status bind_xml_serialize(Binder *b, Scope *s, const AstXmlSerialize *x, const Expr **out)
{
    const Expr *v[2] = {0}, *text = NULL;
    ValueType to;
    TRY(typed(b, s, x->arg, OID_XML, "XMLSERIALIZE", &v[0]));
    TRY(x->indent ? bind_require_format(b, "XMLSERIALIZE ... INDENT") : ST_OK);
    TRY(x->indent ? bind_call(b, "rustdb_xmlindent", v, 1, x->node.location, &v[0]) : ST_OK);
    TRY(expr_const_bool(&b->c.b, x->is_content == 0, &v[1]));
    TRY(bind_type_name(b, x->type, &to));
    TRY(bind_call(b, "rustdb_xmlserialize", v, 2, x->node.location, &text));
    const Status st = coerce_expr(&b->c, text, &to, COERCE_IMPLICIT, EXPR_FORM_CAST_EXPLICIT, x->node.location, out);
    return st != ST_NOT_FOUND ? st
                              : bind_error(b, x->node.location, ST_CANNOT_COERCE,
                                           "cannot cast XMLSERIALIZE result to %s", type_text(type_declared(&to)).s);
}
