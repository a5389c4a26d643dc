/*
 * types/jsonb/path_parse.c: the grammar of jsonpath, by recursive descent.
 *
 *     or         and { || and }
 *     and        comparison { && comparison }
 *     comparison ! delimited | exists ( sum ) | sum [ == sum | starts with ... | like_regex ... ]
 *     sum        product { + product }                  product   unary { * unary }
 *     unary      - unary | ( or ) is unknown | primary { accessor }
 *
 * Parentheses may hold a predicate or a value, so the parser reads either and then checks which one it needs.
 */
#include "os/thread.h"
#include "types/jsonb/path.h"
#include "types/jsonb/path_scan.h"
#include "types/text/text_format.h"

typedef struct Parser {
    PathScanner s;
    Path *path;
    unsigned filters, subscripts; /* around the token */
} Parser;

typedef Status Rule(Parser *p, PathNode **out);
static Rule parse_or, parse_sum;

const char *path_op_name(PathOp op)
{
    static const char *const names[PATH_OPS] = {[PATH_OR] = "||",
                                                [PATH_AND] = "&&",
                                                [PATH_EQUAL] = "==",
                                                [PATH_NOT_EQUAL] = "!=",
                                                [PATH_LESS_OR_EQUAL] = "<=",
                                                [PATH_GREATER_OR_EQUAL] = ">=",
                                                [PATH_LESS] = "<",
                                                [PATH_GREATER] = ">",
                                                [PATH_STARTS_WITH] = "starts with",
                                                [PATH_ADD] = "+",
                                                [PATH_SUBTRACT] = "-",
                                                [PATH_MULTIPLY] = "*",
                                                [PATH_DIVIDE] = "/",
                                                [PATH_MODULO] = "%",
                                                [PATH_PLUS] = "+",
                                                [PATH_MINUS] = "-",
                                                [PATH_TYPE] = "type",
                                                [PATH_SIZE] = "size",
                                                [PATH_ABS] = "abs",
                                                [PATH_FLOOR] = "floor",
                                                [PATH_CEILING] = "ceiling",
                                                [PATH_DOUBLE] = "double",
                                                [PATH_KEYVALUE] = "keyvalue",
                                                [PATH_BIGINT] = "bigint",
                                                [PATH_BOOLEAN] = "boolean",
                                                [PATH_DECIMAL] = "decimal",
                                                [PATH_INTEGER] = "integer",
                                                [PATH_NUMBER] = "number",
                                                [PATH_STRING] = "string",
                                                [PATH_DATETIME] = "datetime",
                                                [PATH_DATE] = "date",
                                                [PATH_TIMESTAMP] = "timestamp",
                                                [PATH_TIMESTAMP_TZ] = "timestamp_tz",
                                                [PATH_TIME] = "time",
                                                [PATH_TIME_TZ] = "time_tz"};
    ASSERT(names[op] != NULL);
    return names[op];
}

/* ---- tokens ---- */

static Status syntax_error(const Parser *p)
{
    return path_scan_error(&p->s, "syntax error");
}

/* A symbol, or a key word in any case. */
static bool at(const Parser *p, const char *text)
{
    return p->s.token == (strchr("abcdefghijklmnopqrstuvwxyz", text[0]) != NULL ? TOKEN_WORD : TOKEN_SYMBOL) &&
           str_eq_ascii_nocase(p->s.text, str_from(text));
}

/* The operator or method from..to at the token; PATH_OPS if there is none. */
static PathOp op_at(const Parser *p, PathOp from, PathOp to)
{
    for (unsigned op = from; op <= to; op++) {
        if (at(p, op == PATH_NOT_EQUAL && at(p, "<>") ? "<>" : path_op_name((PathOp)op))) {
            return (PathOp)op;
        }
    }
    return PATH_OPS;
}

static Status expect(Parser *p, const char *text)
{
    return at(p, text) ? path_scan(&p->s) : syntax_error(p);
}

static Status take_string(Parser *p, Str *out_text)
{
    *out_text = p->s.text;
    return p->s.token == TOKEN_STRING ? path_scan(&p->s) : syntax_error(p);
}

/* ---- nodes ---- */

static Status make(Parser *p, PathOp op, PathNode *left, PathNode **out)
{
    PathNode *node = ARENA_NEW(p->s.fx->arena, PathNode);
    if (node == NULL) {
        (void)ctx_nomem(p->s.fx->cx, sizeof *node);
        return ST_OUT_OF_MEMORY;
    }
    *node = (PathNode){.op = op, .left = left};
    *out = node;
    return ST_OK;
}

/* The same for a node that is one token. */
static Status take(Parser *p, PathOp op, PathNode *left, PathNode **out)
{
    TRY(make(p, op, left, out));
    (*out)->text = p->s.text;
    return path_scan(&p->s);
}

static Status need(const Parser *p, const PathNode *node, bool predicate)
{
    ASSERT(node != NULL);
    return (node->op <= PATH_EXISTS && node->next == NULL) == predicate ? ST_OK : syntax_error(p);
}

static Status parse_as(Parser *p, Rule *rule, bool predicate, PathNode **out)
{
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(p->s.fx->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    TRY(rule(p, out));
    return need(p, *out, predicate);
}

static Status parse_in_parentheses(Parser *p, bool predicate, PathNode **out)
{
    TRY(expect(p, "("));
    TRY(parse_as(p, parse_or, predicate, out));
    return expect(p, ")");
}

/* ---- accessors ---- */

static Status parse_subscripts(Parser *p, PathNode **out)
{
    TRY(path_scan(&p->s));
    if (at(p, "*")) {
        TRY(take(p, PATH_ANY_INDEX, NULL, out));
        return expect(p, "]");
    }
    TRY(make(p, PATH_INDEXES, NULL, out));
    p->subscripts++;
    for (PathNode **range = &(*out)->left;; range = &(*range)->next) {
        TRY(make(p, PATH_RANGE, NULL, range));
        TRY(parse_as(p, parse_sum, false, &(*range)->left));
        if (at(p, "to")) {
            TRY(path_scan(&p->s));
            TRY(parse_as(p, parse_sum, false, &(*range)->right));
        }
        if (!at(p, ",")) {
            break;
        }
        TRY(path_scan(&p->s));
    }
    p->subscripts--;
    return expect(p, "]");
}

static Status parse_level(Parser *p, uint32_t *out_level)
{
    int32_t level = 0;
    if (!at(p, "last") && (p->s.token != TOKEN_INTEGER || !jsonb_index_of(p->s.text, &level))) {
        return syntax_error(p);
    }
    *out_level = at(p, "last") ? PATH_LEVEL_LAST : (uint32_t)level;
    return path_scan(&p->s);
}

static Status parse_descendants(Parser *p, PathNode **out)
{
    TRY(take(p, PATH_DESCENDANTS, NULL, out));
    PathNode *node = *out;
    node->last = PATH_LEVEL_LAST;
    if (!at(p, "{")) {
        return ST_OK;
    }
    TRY(path_scan(&p->s));
    TRY(parse_level(p, &node->first));
    node->last = node->first;
    if (at(p, "to")) {
        TRY(path_scan(&p->s));
        TRY(parse_level(p, &node->last));
    }
    return expect(p, "}");
}

static Status parse_modifier(Parser *p, PathNode *method)
{
    const bool is_negative = at(p, "-");
    int64_t value = 0;
    TRY(method->op == PATH_DECIMAL && (is_negative || at(p, "+")) ? path_scan(&p->s) : ST_OK);
    if (p->s.token != TOKEN_INTEGER || int_parse_literal(NULL, p->s.text, 0, INT32_MAX, "", &value) != ST_OK) {
        return syntax_error(p);
    }
    method->modifiers[method->n_modifiers++] = (int32_t)(is_negative ? -value : value);
    return path_scan(&p->s);
}

static Status parse_arguments(Parser *p, PathNode *method)
{
    if (method->op == PATH_DATETIME) {
        return take_string(p, &method->text);
    }
    TRY(method->op == PATH_DECIMAL || method->op > PATH_DATE ? parse_modifier(p, method) : ST_OK);
    if (method->op != PATH_DECIMAL || !at(p, ",")) {
        return ST_OK;
    }
    TRY(path_scan(&p->s));
    return parse_modifier(p, method);
}

/* Behind a dot. The name of a method is a key unless a parenthesis follows. */
static Status parse_member(Parser *p, PathNode **out)
{
    if (at(p, "*") || at(p, "**")) {
        return at(p, "*") ? take(p, PATH_ANY_KEY, NULL, out) : parse_descendants(p, out);
    }
    if (p->s.token != TOKEN_WORD && p->s.token != TOKEN_STRING) {
        return syntax_error(p);
    }
    const PathOp method = op_at(p, PATH_TYPE, PATH_TIME_TZ);
    TRY(take(p, PATH_KEY, NULL, out));
    if (method == PATH_OPS || !at(p, "(")) {
        return ST_OK;
    }
    const SessionFacts *facts = p->s.fx->facts;
    if (method >= PATH_BIGINT && method != PATH_DATETIME && facts != NULL && facts->has_older_nodes) {
        return err_set(p->s.fx->cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "jsonpath item method .%s() cannot be used until all nodes of the cluster are upgraded",
                       path_op_name(method));
    }
    **out = (PathNode){.op = method};
    TRY(path_scan(&p->s));
    p->path->has_times |= method >= PATH_DATETIME;
    TRY(at(p, ")") ? ST_OK : parse_arguments(p, *out));
    return expect(p, ")");
}

static Status parse_accessors(Parser *p, PathNode *chain)
{
    ASSERT(chain != NULL);
    while (at(p, ".") || at(p, "[") || at(p, "?")) {
        while (chain->next != NULL) {
            chain = chain->next;
        }
        if (at(p, "[")) {
            TRY(parse_subscripts(p, &chain->next));
        } else if (at(p, ".")) {
            TRY(path_scan(&p->s));
            TRY(parse_member(p, &chain->next));
        } else {
            TRY(take(p, PATH_FILTER, NULL, &chain->next));
            p->filters++;
            TRY(parse_in_parentheses(p, true, &chain->next->left));
            p->filters--;
        }
    }
    return ST_OK;
}

/* ---- values ---- */

static Status read_literal(Parser *p, Str *out_value)
{
    static const char *const words[] = {[JSONB_NULL] = "null", [JSONB_FALSE] = "false", [JSONB_TRUE] = "true"};
    FnCtx *fx = p->s.fx;
    Num number;
    if (p->s.token == TOKEN_STRING) {
        return jsonb_of_string(fx, p->s.text, out_value);
    }
    if (p->s.token == TOKEN_INTEGER || p->s.token == TOKEN_DECIMAL) {
        TRY(num_parse_literal(fx->cx, fx->arena, p->s.text, &number));
        return jsonb_of_number(fx, &number, out_value);
    }
    for (unsigned form = 0; p->s.token == TOKEN_WORD && form < ARRAY_LEN(words); form++) {
        if (str_eq(p->s.text, str_from(words[form]))) {
            *out_value = jsonb_constant((JsonbForm)form);
            return ST_OK;
        }
    }
    return syntax_error(p);
}

static Status parse_primary(Parser *p, PathNode **out)
{
    Error *err = p->s.fx->cx->err;
    if (at(p, "$") || p->s.token == TOKEN_VARIABLE) {
        return take(p, at(p, "$") ? PATH_ROOT : PATH_VARIABLE, NULL, out);
    }
    if (at(p, "@")) {
        return p->filters > 0 ? take(p, PATH_CURRENT, NULL, out)
                              : err_set(err, ST_SYNTAX_ERROR, "@ is not allowed in root expressions");
    }
    if (at(p, "last")) {
        return p->subscripts > 0 ? take(p, PATH_LAST, NULL, out)
                                 : err_set(err, ST_SYNTAX_ERROR, "LAST is allowed only in array subscripts");
    }
    TRY(read_literal(p, &p->s.text));
    return take(p, PATH_LITERAL, NULL, out);
}

/* The sign of a number is part of it. */
static Status apply_sign(Parser *p, PathNode **io_node)
{
    PathNode *operand = (*io_node)->left;
    Num number;
    ASSERT(operand != NULL);
    if (operand->op != PATH_LITERAL || operand->next != NULL || !jsonb_is_number(operand->text)) {
        return ST_OK;
    }
    TRY(jsonb_number(p->s.fx, operand->text, &number));
    if ((*io_node)->op == PATH_MINUS && !num_is_zero(&number)) {
        number.kind = number.kind == NUM_POS ? NUM_NEG : NUM_POS;
    }
    *io_node = operand;
    return jsonb_of_number(p->s.fx, &number, &operand->text);
}

static Status parse_unary(Parser *p, PathNode **out)
{
    const PathOp sign = op_at(p, PATH_PLUS, PATH_MINUS);
    if (sign != PATH_OPS) {
        TRY(take(p, sign, NULL, out));
        TRY(parse_as(p, parse_unary, false, &(*out)->left));
        return apply_sign(p, out);
    }
    if (!at(p, "(")) {
        TRY(parse_primary(p, out));
        return parse_accessors(p, *out);
    }
    TRY(os_stack_ok(OS_STACK_RESERVE) ? path_scan(&p->s) : err_set(p->s.fx->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL));
    TRY(parse_or(p, out));
    TRY(expect(p, ")"));
    if (!at(p, "is")) {
        return parse_accessors(p, *out);
    }
    TRY(need(p, *out, true));
    TRY(take(p, PATH_IS_UNKNOWN, *out, out));
    return expect(p, "unknown");
}

/* Operands joined by the operators from..to, from the left. */
static Status parse_series(Parser *p, Rule *operand, PathOp from, PathOp to, PathNode **out)
{
    const bool of_predicates = from <= PATH_AND;
    TRY(operand(p, out));
    for (PathOp op; (op = op_at(p, from, to)) != PATH_OPS;) {
        TRY(need(p, *out, of_predicates));
        TRY(take(p, op, *out, out));
        TRY(parse_as(p, operand, of_predicates, &(*out)->right));
    }
    return ST_OK;
}

static Status parse_product(Parser *p, PathNode **out)
{
    return parse_series(p, parse_unary, PATH_MULTIPLY, PATH_MODULO, out);
}

static Status parse_sum(Parser *p, PathNode **out)
{
    return parse_series(p, parse_product, PATH_ADD, PATH_SUBTRACT, out);
}

/* ---- predicates ---- */

static Status read_flags(Parser *p, Str letters, unsigned *out_flags)
{
    Error *err = p->s.fx->cx->err;
    for (size_t i = 0; i < letters.len; i++) {
        static const char known[] = LIKE_LETTERS;
        const char *letter = strchr(known, letters.p[i]);
        if (letter == NULL) {
            const Status st = err_set(err, ST_SYNTAX_ERROR, "invalid input syntax for type jsonpath");
            err_detail(err, "Unrecognized flag character \"%.*s\" in LIKE_REGEX predicate.",
                       (int)utf8_prefix_bytes(letters.p + i, letters.len - i, 1), letters.p + i);
            return st;
        }
        *out_flags |= 1u << (letter - known);
    }
    if ((*out_flags & (LIKE_EXTENDED | LIKE_QUOTED)) == LIKE_EXTENDED) {
        return err_set(err, ST_FEATURE_NOT_SUPPORTED,
                       "XQuery \"x\" flag (expanded regular expressions) is not implemented");
    }
    return ST_OK;
}

static Status parse_pattern(Parser *p, PathNode *node)
{
    Str letters = {0};
    TRY(take_string(p, &node->text));
    if (at(p, "flag")) {
        TRY(path_scan(&p->s));
        TRY(take_string(p, &letters));
        TRY(read_flags(p, letters, &node->flags));
    }
    const bool is_quoted = (node->flags & LIKE_QUOTED) != 0;
    const RegexFlags flags = {.nocase = (node->flags & LIKE_NOCASE) != 0,
                              .whole = true,
                              .stops = !is_quoted && (node->flags & LIKE_DOT_ALL) == 0,
                              .anchors = !is_quoted && (node->flags & LIKE_MULTILINE) != 0,
                              .literal = is_quoted};
    node->next_regex = p->path->regexes;
    p->path->regexes = node;
    return regex_use(p->s.fx, node->text, flags, &node->regex);
}

static Status parse_exists(Parser *p, PathNode **out)
{
    TRY(take(p, PATH_EXISTS, NULL, out));
    return parse_in_parentheses(p, false, &(*out)->left);
}

static Status parse_comparison(Parser *p, PathNode **out)
{
    if (at(p, "exists")) {
        return parse_exists(p, out);
    }
    if (at(p, "!")) {
        TRY(take(p, PATH_NOT, NULL, out));
        return at(p, "exists") ? parse_exists(p, &(*out)->left) : parse_in_parentheses(p, true, &(*out)->left);
    }
    TRY(parse_sum(p, out));
    const PathOp op = at(p, "starts")       ? PATH_STARTS_WITH
                      : at(p, "like_regex") ? PATH_LIKE_REGEX
                                            : op_at(p, PATH_EQUAL, PATH_GREATER);
    if (op == PATH_OPS) {
        return ST_OK;
    }
    TRY(need(p, *out, false));
    TRY(take(p, op, *out, out));
    if (op == PATH_STARTS_WITH) {
        TRY(expect(p, "with"));
        return p->s.token == TOKEN_STRING || p->s.token == TOKEN_VARIABLE ? parse_primary(p, &(*out)->right)
                                                                          : syntax_error(p);
    }
    return op == PATH_LIKE_REGEX ? parse_pattern(p, *out) : parse_as(p, parse_sum, false, &(*out)->right);
}

static Status parse_and(Parser *p, PathNode **out)
{
    return parse_series(p, parse_comparison, PATH_AND, PATH_AND, out);
}

static Status parse_or(Parser *p, PathNode **out)
{
    return parse_series(p, parse_and, PATH_OR, PATH_OR, out);
}

Status path_parse(FnCtx *fx, Str text, Path *out_path)
{
    Parser p = {.s = {.fx = fx, .p = text.p, .end = text.p + text.len}, .path = out_path};
    *out_path = (Path){.is_strict = false};
    TRY(path_scan(&p.s));
    if (p.s.token == TOKEN_END) {
        return err_set(fx->cx->err, ST_INVALID_TEXT_REPRESENTATION, "invalid input syntax for type jsonpath: \"%.*s\"",
                       (int)text.len, text.p);
    }
    out_path->is_strict = at(&p, "strict");
    TRY(out_path->is_strict || at(&p, "lax") ? path_scan(&p.s) : ST_OK);
    TRY(parse_or(&p, &out_path->chain));
    return p.s.token == TOKEN_END ? ST_OK : syntax_error(&p);
}

void path_done(Path *path)
{
    for (PathNode *node = path->regexes; node != NULL; node = node->next_regex) {
        regex_free(node->regex);
    }
    path->regexes = NULL;
}
