/*
 * parse/tokens.c: the grammar's source of tokens. The build compiles the library's parser.c to call tokens_next in place of
 * the scanner.
 *
 * It also takes back two changes that libpg_query made to the scanner for its own purposes: comments are tokens, which
 * would part NOT from IN, and $1x is two tokens.
 */
#include <postgres.h>

#include <gramparse.h>

#include "parse/tokens.h"

/* Per thread, as all state of the library is: the scanner's interface has no room for an argument. */
static __thread TokenFilter *current;

typedef struct Token {
    int kind;
    YYLTYPE location;
    core_YYSTYPE value;
} Token;

/* Tokens that come before the scanner's next. RETURNING WITH needs the most: six for each of its two options. */
static __thread struct {
    Token v[12];
    unsigned n, next;
    YYLTYPE *location; /* the grammar's: the scanner keeps this address, and reports errors at what it holds */
} queue;

int tokens_next(core_YYSTYPE *value, YYLTYPE *location, core_yyscan_t scanner);

void tokens_set_filter(TokenFilter *filter)
{
    current = filter;
    if (filter != NULL) {
        filter->place = AT_STATEMENT;
        filter->recent[0] = filter->generated_depth = filter->first[0] = filter->first[1] = 0;
        filter->words.n = 0;
        filter->words.end = 0;
        queue.n = queue.next = 0;
    }
}

static bool is_new_keyword(int token)
{
    switch (token) {
    case ABSENT:
    case CONDITIONAL:
    case EMPTY_P:
    case ERROR_P:
    case FORMAT:
    case INDENT:
    case JSON:
    case JSON_ARRAY:
    case JSON_ARRAYAGG:
    case JSON_EXISTS:
    case JSON_OBJECT:
    case JSON_OBJECTAGG:
    case JSON_QUERY:
    case JSON_SCALAR:
    case JSON_SERIALIZE:
    case JSON_TABLE:
    case JSON_VALUE:
    case KEEP:
    case KEYS:
    case MERGE_ACTION:
    case NESTED:
    case OMIT:
    case PATH:
    case PLAN:
    case QUOTES:
    case SCALAR:
    case SOURCE:
    case STRING_P:
    case TARGET:
    case UNCONDITIONAL: return true;
    default: return false;
    }
}

static void refuse_junk_after_parameter(YYLTYPE location, core_yyscan_t scanner)
{
    const char *digits = current->text + location + 1;
    const unsigned char next = (unsigned char)digits[strspn(digits, "0123456789")];
    if (next == '_' || next >= 0x80 || ((next | 0x20) >= 'a' && (next | 0x20) <= 'z')) {
        scanner_yyerror("trailing junk after parameter", scanner);
    }
}

static int scan_token(core_YYSTYPE *value, YYLTYPE *location, core_yyscan_t scanner)
{
    int token;
    do {
        token = core_yylex(value, location, scanner);
    } while (token == SQL_COMMENT || token == C_COMMENT);
    if (token == PARAM) {
        refuse_junk_after_parameter(*location, scanner);
    }
    const bool is_new = is_new_keyword(token);
    /* SYSTEM_USER is reserved, and would hide a column. The binder calls the function where nothing has that name. */
    if (token == SYSTEM_USER || (is_new && current->as_names)) {
        value->str = pstrdup(value->keyword);
        return IDENT;
    }
    current->met_new_keyword |= is_new;
    return token;
}

/* ---- tokens that stand for others ---- */

static bool is_hidden(YYLTYPE location)
{
    for (unsigned i = 0; i < current->words.n; i++) {
        if (current->words.at[i] == (size_t)location) {
            return true;
        }
    }
    return false;
}

static Token scan(core_yyscan_t scanner)
{
    Token t = {0};
    do {
        t.kind = scan_token(&t.value, queue.location, scanner);
    } while (t.kind != 0 && is_hidden(*queue.location));
    t.location = *queue.location;
    return t;
}

static void require(bool is_valid, core_yyscan_t scanner)
{
    if (!is_valid) {
        scanner_yyerror("syntax error", scanner);
    }
}

static void push(Token token)
{
    queue.v[queue.n++] = token;
}

static void push_name(const char *name, YYLTYPE location)
{
    push((Token){IDENT, location, {.str = pstrdup(name)}});
}

static void push_kind_of_generated(core_yyscan_t scanner)
{
    const Token next = scan(scanner);
    const bool is_virtual =
        next.kind == IDENT && strcmp(next.value.str, "virtual") == 0 && (current->text[next.location] | 0x20) == 'v';
    push((Token){STORED, next.location, {.keyword = "stored"}});
    if (next.kind != STORED && !is_virtual) {
        push(next);
    }
}

static void push_row_aliases(core_yyscan_t scanner)
{
    int first = 0, end = ',';
    require(scan(scanner).kind == '(', scanner);
    for (int i = 0; i < 2 && end == ','; i++) {
        const Token row = scan(scanner);
        require((row.kind == OLD || row.kind == NEW) && row.kind != first, scanner);
        first = row.kind;
        push_name("", row.location);
        push((Token){.kind = '.', .location = row.location});
        push_name(row.value.keyword, row.location);
        const Token as = scan(scanner);
        require(as.kind == AS, scanner);
        push(as);
        const Token alias = scan(scanner);
        require(alias.kind == IDENT || alias.kind >= ABORT_P, scanner);
        push_name(alias.kind == IDENT ? alias.value.str : alias.value.keyword, alias.location);
        push((Token){.kind = ',', .location = alias.location});
        end = scan(scanner).kind;
    }
    require(end == ')', scanner);
}

static bool begins_constraint(const TokenFilter *f, Token t)
{
    return (t.kind == CHECK || t.kind == FOREIGN || t.kind == REFERENCES || t.kind == PRIMARY || t.kind == UNIQUE) &&
           (f->place == AT_ELEMENT || f->place == AT_REST_OF_ELEMENT) && f->depth == 0 &&
           (size_t)t.location >= f->words.end;
}

static void push_alter(TokenFilter *f, Token alter, core_yyscan_t scanner)
{
    f->words = constraint_words_of_alter(f->text, f->len, (size_t)alter.location + strlen("alter"));
    if (f->words.n == 0) {
        push(alter);
        return;
    }
    push((Token){ADD_P, alter.location, {.keyword = "add"}});
    push(scan(scanner));
    push(scan(scanner));
    push((Token){UNIQUE, alter.location, {.keyword = "unique"}});
    push((Token){USING, alter.location, {.keyword = "using"}});
    push((Token){INDEX, alter.location, {.keyword = "index"}});
    push_name("", alter.location);
}

static void push_large_objects(Token large, core_yyscan_t scanner)
{
    const Token objects = scan(scanner);
    require(objects.kind == IDENT && strcmp(objects.value.str, "objects") == 0, scanner);
    push((Token){TABLES, large.location, {.keyword = "tables"}});
    push(scan(scanner));
    push_name("", large.location);
    push((Token){.kind = ',', .location = large.location});
}

static void push_only(Token only, core_yyscan_t scanner)
{
    Token name = scan(scanner);
    require(name.kind == IDENT || name.kind >= ABORT_P, scanner);
    name.location = only.location;
    push(name);
}

static bool is_in_vacuum(const TokenFilter *f)
{
    return f->first[0] == VACUUM || f->first[0] == ANALYZE || f->first[0] == ANALYSE;
}

/* Queues the scanner's next token, or those that stand for it. */
static void refill(TokenFilter *f, core_yyscan_t scanner)
{
    const Token t = scan(scanner);
    const int *recent = f->recent;
    queue.n = queue.next = 0;
    if (t.kind == WITH && recent[0] == RETURNING && recent[1] != AS && recent[1] != '.') {
        push_row_aliases(scanner);
    } else if (t.kind == NO && recent[0] == NULL_P && recent[1] == NOT && recent[2] != SET && recent[2] != DROP &&
               f->place == AT_REST_OF_ELEMENT && f->depth == 0) {
        require(scan(scanner).kind == INHERIT, scanner);
        push(scan(scanner));
    } else if (t.kind == ALTER && f->alters && (f->place == AT_TABLE_NAME || f->place == AT_COMMAND)) {
        push_alter(f, t, scanner);
    } else if (t.kind == LARGE_P && recent[0] == ON && f->first[0] == ALTER && f->first[1] == DEFAULT) {
        push_large_objects(t, scanner);
    } else if (t.kind == ONLY && is_in_vacuum(f) && recent[0] != '.') {
        push_only(t, scanner);
    } else {
        push(t);
    }
    if (begins_constraint(f, t)) {
        f->words = constraint_words(f->text, f->len, (size_t)t.location);
    }
    if (t.kind == ';') {
        f->first[0] = f->first[1] = 0;
    } else if (f->first[1] == 0) {
        f->first[f->first[0] != 0] = t.kind;
    }
    if (f->generated_depth > 0 || (t.kind == '(' && recent[0] == AS && recent[1] == ALWAYS && recent[2] == GENERATED)) {
        f->generated_depth += (t.kind == '(') - (t.kind == ')');
        if (f->generated_depth == 0) {
            push_kind_of_generated(scanner);
        }
    }
}

static int next_token(TokenFilter *f, core_YYSTYPE *value, YYLTYPE *location, core_yyscan_t scanner)
{
    if (queue.next == queue.n) {
        queue.location = location;
        refill(f, scanner);
    }
    const Token *t = &queue.v[queue.next++];
    memmove(f->recent + 1, f->recent, sizeof f->recent - sizeof *f->recent);
    f->recent[0] = t->kind;
    *value = t->value;
    *location = t->location;
    return t->kind;
}

/* ---- NOT NULL as a table constraint ---- */

static TokenPlace place_in_element(TokenFilter *f, int token)
{
    f->depth += (token == '(' || token == '[') - (token == ')' || token == ']');
    if (f->depth != 0) {
        return f->depth < 0 ? AT_OTHER_STATEMENT : AT_REST_OF_ELEMENT;
    }
    return token != ',' ? AT_REST_OF_ELEMENT : f->alters ? AT_COMMAND : AT_ELEMENT;
}

static TokenPlace place_after(TokenFilter *f, int token)
{
    switch (f->place) {
    case AT_STATEMENT:
        f->depth = 0;
        f->alters = token == ALTER;
        return token == CREATE || token == ALTER ? AT_KIND : AT_OTHER_STATEMENT;
    case AT_KIND:
        return token == TABLE ? AT_TABLE_NAME
               : token == UNLOGGED || token == TEMP || token == TEMPORARY || token == LOCAL || token == GLOBAL ||
                       token == FOREIGN
                   ? AT_KIND
                   : AT_OTHER_STATEMENT;
    case AT_TABLE_NAME:
        if (!f->alters) {
            return token == '(' ? AT_ELEMENT : token == AS || token == FOR ? AT_OTHER_STATEMENT : AT_TABLE_NAME;
        }
        /* The first command begins somewhere here. An expression, in which ADD may be a name, follows ALTER. */
        return token == ADD_P                                   ? AT_ELEMENT
               : token == ALTER || token == '(' || token == ',' ? place_in_element(f, token)
                                                                : AT_TABLE_NAME;
    case AT_COMMAND: return token == ADD_P ? AT_ELEMENT : AT_REST_OF_ELEMENT;
    case AT_ELEMENT:
        return token == NOT ? AT_NULL : token == CONSTRAINT ? AT_CONSTRAINT_NAME : place_in_element(f, token);
    case AT_CONSTRAINT_NAME: return AT_ELEMENT;
    case AT_REST_OF_ELEMENT: return place_in_element(f, token);
    default: return AT_OTHER_STATEMENT;
    }
}

/* Gives the tokens behind CHECK. */
static int next_of_not_null(TokenFilter *f, core_YYSTYPE *value, YYLTYPE *location, core_yyscan_t scanner)
{
    const TokenPlace place = f->place;
    f->place = place == AT_CLOSING ? AT_REST_OF_ELEMENT : (TokenPlace)(place + 1);
    if (place >= AT_TEST) {
        *location = -1;
        return place == AT_TEST ? NOTNULL : ')';
    }
    const int token = scan_token(value, location, scanner);
    if (place == AT_NULL && token != NULL_P) {
        scanner_yyerror("syntax error", scanner);
    }
    if (place == AT_COLUMN && token != IDENT) {
        if (token < ABORT_P) { /* the first of the keywords */
            scanner_yyerror("syntax error", scanner);
        }
        value->str = pstrdup(value->keyword);
    }
    return place == AT_NULL ? '(' : IDENT;
}

int tokens_next(core_YYSTYPE *value, YYLTYPE *location, core_yyscan_t scanner)
{
    TokenFilter *f = current;
    if (f->place >= AT_NULL) {
        return next_of_not_null(f, value, location, scanner);
    }
    const int token = next_token(f, value, location, scanner);
    if (token == ';' || f->place != AT_OTHER_STATEMENT) {
        f->place = token == ';' ? AT_STATEMENT : place_after(f, token);
    }
    return f->place == AT_NULL ? CHECK : token;
}
