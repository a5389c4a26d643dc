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

int tokens_next(core_YYSTYPE *value, YYLTYPE *location, core_yyscan_t scanner);

void tokens_set_filter(TokenFilter *filter)
{
    current = filter;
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

int tokens_next(core_YYSTYPE *value, YYLTYPE *location, core_yyscan_t scanner)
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
