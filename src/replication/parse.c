/*
 * replication/parse.c: the scanner and the grammar of replication commands. The grammar has no recursion.
 */
#include <stdlib.h>

#include "base/try.h"
#include "replication/command.h"

typedef enum TokenKind {
    TOKEN_END,
    TOKEN_KEYWORD,
    TOKEN_IDENTIFIER,
    TOKEN_STRING,
    TOKEN_NUMBER,
    TOKEN_LSN,
    TOKEN_SIGN, /* any other character */
} TokenKind;

typedef struct Parser {
    Str rest;
    Arena *arena;
    Error *err;
    TokenKind kind;
    Str token; /* as written, with its quotes */
    ReplCommand *command;
} Parser;

/* ---- tokens ---- */

enum { FIRST_KEYWORDS = 8 }; /* so many of KEYWORDS begin a command */
static const char *const KEYWORDS[] = {
    "IDENTIFY_SYSTEM",
    "SHOW",
    "BASE_BACKUP",
    "CREATE_REPLICATION_SLOT",
    "READ_REPLICATION_SLOT",
    "DROP_REPLICATION_SLOT",
    "START_REPLICATION",
    "TIMELINE_HISTORY",
    "EXPORT_SNAPSHOT",
    "LOGICAL",
    "NOEXPORT_SNAPSHOT",
    "PHYSICAL",
    "RESERVE_WAL",
    "SLOT",
    "TEMPORARY",
    "TIMELINE",
    "TWO_PHASE",
    "USE_SNAPSHOT",
    "WAIT",
};

static bool is_among(Str word, size_t n_keywords)
{
    for (size_t i = 0; i < n_keywords; i++) {
        if (str_eq(word, str_from(KEYWORDS[i]))) {
            return true;
        }
    }
    return false;
}

static bool begins_word(char c)
{
    return ((c | 0x20) >= 'a' && (c | 0x20) <= 'z') || c == '_' || (c & 0x80) != 0;
}

static bool continues_word(char c)
{
    return begins_word(c) || ascii_digit(c) || c == '$';
}

static bool is_hex(char c)
{
    return ascii_digit(c) || ((c | 0x20) >= 'a' && (c | 0x20) <= 'f');
}

static size_t span(Str text, size_t from, bool (*belongs)(char))
{
    while (from < text.len && belongs(text.p[from])) {
        from++;
    }
    return from;
}

/* 0 if the text does not begin with an LSN. */
static size_t lsn_bytes(Str text)
{
    const size_t slash = span(text, 0, is_hex);
    const size_t end = slash > 0 && slash < text.len && text.p[slash] == '/' ? span(text, slash + 1, is_hex) : 0;
    return end > slash + 1 ? end : 0;
}

/* 0 if the closing quote is missing. */
static size_t quoted_bytes(Str text)
{
    for (size_t i = 1; i < text.len; i++) {
        if (text.p[i] == text.p[0] && (++i == text.len || text.p[i] != text.p[0])) {
            return i;
        }
    }
    return 0;
}

static Status advance(Parser *p)
{
    const Str text = str_trim(p->rest);
    size_t len = lsn_bytes(text);
    if (text.len == 0) {
        p->kind = TOKEN_END;
    } else if (len > 0) {
        p->kind = TOKEN_LSN;
    } else if (text.p[0] == '\'' || text.p[0] == '"') {
        p->kind = text.p[0] == '"' ? TOKEN_IDENTIFIER : TOKEN_STRING;
        len = quoted_bytes(text);
        TRY(len > 0 ? ST_OK : err_set(p->err, ST_SYNTAX_ERROR, "unterminated quoted string"));
    } else if (ascii_digit(text.p[0])) {
        p->kind = TOKEN_NUMBER;
        len = span(text, 0, ascii_digit);
    } else if (begins_word(text.p[0])) {
        len = span(text, 0, continues_word);
        p->kind = is_among((Str){text.p, len}, ARRAY_LEN(KEYWORDS)) ? TOKEN_KEYWORD : TOKEN_IDENTIFIER;
    } else {
        p->kind = TOKEN_SIGN;
        len = 1;
    }
    p->token = (Str){text.p, len};
    p->rest = (Str){text.p + len, text.len - len};
    return ST_OK;
}

static Status syntax_error(const Parser *p)
{
    enum { SHOWN_BYTES = 64 };
    if (p->kind == TOKEN_END) {
        return err_set(p->err, ST_SYNTAX_ERROR, "syntax error at end of input");
    }
    /* A string could be a secret that was meant for another server. */
    const Str shown = p->kind == TOKEN_STRING ? STR_LIT("'...'") : p->token;
    return err_set(p->err, ST_SYNTAX_ERROR, "syntax error at or near \"%.*s\"",
                   (int)utf8_clip(shown.p, shown.len, SHOWN_BYTES), shown.p);
}

/* `word` is a keyword or a sign. */
static bool is_at(const Parser *p, const char *word)
{
    return (p->kind == TOKEN_KEYWORD || p->kind == TOKEN_SIGN) && str_eq(p->token, str_from(word));
}

static Status accept(Parser *p, const char *word, bool *out_was_there)
{
    *out_was_there = is_at(p, word);
    return *out_was_there ? advance(p) : ST_OK;
}

static Status expect(Parser *p, const char *word)
{
    return is_at(p, word) ? advance(p) : syntax_error(p);
}

/* Takes the token's value: without quotes, and a name folded and truncated as in SQL. */
static Status take_text(Parser *p, const char **out_text)
{
    char *text = arena_strndup(p->arena, p->token.p, p->token.len);
    if (text == NULL) {
        return err_set(p->err, ST_OUT_OF_MEMORY, NULL);
    }
    const char quote = text[0];
    size_t len = 0;
    if (quote == '\'' || quote == '"') {
        for (size_t i = 1; i + 1 < p->token.len; i += p->token.p[i] == quote ? 2 : 1) {
            text[len++] = p->token.p[i];
        }
    } else {
        for (; len < p->token.len; len++) {
            text[len] = (char)(text[len] >= 'A' && text[len] <= 'Z' ? text[len] | 0x20 : text[len]);
        }
    }
    text[p->kind == TOKEN_IDENTIFIER ? utf8_clip(text, len, REPL_NAME_BYTES - 1) : len] = '\0';
    *out_text = text;
    return advance(p);
}

static Status take_name(Parser *p, const char **out_name)
{
    return p->kind == TOKEN_IDENTIFIER ? take_text(p, out_name) : syntax_error(p);
}

static Status take_lsn(Parser *p)
{
    const char *text = "";
    char *slash = NULL;
    TRY(p->kind == TOKEN_LSN ? take_text(p, &text) : syntax_error(p));
    const unsigned long long high = strtoull(text, &slash, 16), low = strtoull(slash + 1, NULL, 16);
    if (high > UINT32_MAX || low > UINT32_MAX) {
        return err_set(p->err, ST_SYNTAX_ERROR, "invalid streaming start location");
    }
    p->command->lsn.v = high << 32 | low;
    return ST_OK;
}

static Status take_timeline(Parser *p)
{
    const char *text = "";
    TRY(p->kind == TOKEN_NUMBER ? take_text(p, &text) : syntax_error(p));
    const unsigned long long timeline = strtoull(text, NULL, 10);
    if (timeline == 0 || timeline > UINT32_MAX) {
        return err_set(p->err, ST_SYNTAX_ERROR, "invalid timeline %s", text);
    }
    p->command->timeline = (uint32_t)timeline;
    return ST_OK;
}

/* ---- options ---- */

static Status add_option(Parser *p, ReplOption option)
{
    if (p->command->n_options == REPL_OPTIONS_MAX) {
        return err_set(p->err, ST_PROGRAM_LIMIT_EXCEEDED, "a replication command can have at most %d options",
                       REPL_OPTIONS_MAX);
    }
    p->command->options[p->command->n_options++] = option;
    return ST_OK;
}

/* The options of a plugin have no keywords as names, and only strings as values. */
static Status take_option(Parser *p, bool of_plugin)
{
    ReplOption option = {"", NULL};
    TRY(p->kind == TOKEN_KEYWORD && !of_plugin ? take_text(p, &option.name) : take_name(p, &option.name));
    if (p->kind == TOKEN_STRING || (!of_plugin && (p->kind == TOKEN_IDENTIFIER || p->kind == TOKEN_NUMBER))) {
        TRY(take_text(p, &option.value));
    }
    return add_option(p, option);
}

static Status take_options(Parser *p, bool of_plugin)
{
    bool more = false;
    TRY(accept(p, "(", &more));
    if (!more) {
        return ST_OK;
    }
    while (more) {
        TRY(take_option(p, of_plugin));
        TRY(accept(p, ",", &more));
    }
    return expect(p, ")");
}

static const ReplOption *old_slot_option(const Parser *p)
{
    static const struct {
        const char *keyword;
        ReplOption option;
    } old[] = {{"EXPORT_SNAPSHOT", {"snapshot", "export"}},
               {"NOEXPORT_SNAPSHOT", {"snapshot", "nothing"}},
               {"USE_SNAPSHOT", {"snapshot", "use"}},
               {"RESERVE_WAL", {"reserve_wal", "true"}},
               {"TWO_PHASE", {"two_phase", "true"}}};
    for (size_t i = 0; i < ARRAY_LEN(old); i++) {
        if (is_at(p, old[i].keyword)) {
            return &old[i].option;
        }
    }
    return NULL;
}

/* ---- commands ---- */

static Status parse_nothing(Parser *p)
{
    (void)p;
    return ST_OK;
}

static Status parse_dotted_name(Parser *p)
{
    enum { PARTS_MAX = 8 };
    char name[PARTS_MAX * REPL_NAME_BYTES];
    size_t len = 0;
    for (bool more = true; more;) {
        const char *part = "";
        TRY(len + REPL_NAME_BYTES <= sizeof name ? take_name(p, &part) : syntax_error(p));
        const size_t part_len = strlen(part);
        memcpy(name + len, part, part_len + 1);
        len += part_len;
        name[len++] = '.';
        TRY(accept(p, ".", &more));
    }
    p->command->name = arena_strndup(p->arena, name, len - 1);
    return p->command->name != NULL ? ST_OK : err_set(p->err, ST_OUT_OF_MEMORY, NULL);
}

static Status parse_base_backup(Parser *p)
{
    return take_options(p, false);
}

static Status parse_create_slot(Parser *p)
{
    ReplCommand *c = p->command;
    bool is_logical = false;
    TRY(take_name(p, &c->name));
    TRY(accept(p, "TEMPORARY", &c->is_temporary));
    TRY(accept(p, "LOGICAL", &is_logical));
    TRY(is_logical ? take_name(p, &c->plugin) : expect(p, "PHYSICAL"));
    c->kind = is_logical ? REPL_CREATE_LOGICAL_SLOT : REPL_CREATE_PHYSICAL_SLOT;
    if (is_at(p, "(")) {
        return take_options(p, false);
    }
    for (const ReplOption *option = old_slot_option(p); option != NULL; option = old_slot_option(p)) {
        TRY(add_option(p, *option));
        TRY(advance(p));
    }
    return ST_OK;
}

static Status parse_drop_slot(Parser *p)
{
    TRY(take_name(p, &p->command->name));
    return accept(p, "WAIT", &p->command->waits);
}

static Status parse_start(Parser *p)
{
    bool has_slot = false, was_there = false;
    TRY(accept(p, "SLOT", &has_slot));
    TRY(has_slot ? take_name(p, &p->command->name) : ST_OK);
    if (has_slot && is_at(p, "LOGICAL")) {
        p->command->kind = REPL_START_LOGICAL;
        TRY(advance(p));
        TRY(take_lsn(p));
        return take_options(p, true);
    }
    TRY(accept(p, "PHYSICAL", &was_there));
    TRY(take_lsn(p));
    TRY(accept(p, "TIMELINE", &was_there));
    return was_there ? take_timeline(p) : ST_OK;
}

/* In the order of KEYWORDS. */
static const struct {
    ReplKind kind;
    Status (*parse)(Parser *p);
} GRAMMAR[FIRST_KEYWORDS] = {
    {REPL_IDENTIFY_SYSTEM, parse_nothing}, {REPL_SHOW, parse_dotted_name},
    {REPL_BASE_BACKUP, parse_base_backup}, {REPL_CREATE_PHYSICAL_SLOT, parse_create_slot},
    {REPL_READ_SLOT, parse_dotted_name},   {REPL_DROP_SLOT, parse_drop_slot},
    {REPL_START_PHYSICAL, parse_start},    {REPL_TIMELINE_HISTORY, take_timeline},
};

bool repl_is_command(Str text)
{
    text = str_trim(text);
    return is_among((Str){text.p, span(text, 0, continues_word)}, FIRST_KEYWORDS);
}

Status repl_parse(Str text, Arena *arena, Error *err, ReplCommand *out_command)
{
    ReplCommand command = {.name = "", .plugin = ""};
    Parser p = {.rest = text, .arena = arena, .err = err, .command = &command};
    bool has_semicolon = false;
    size_t which = 0;
    if (!utf8_valid(text.p, text.len, NULL) || memchr(text.p, 0, text.len) != NULL) {
        return err_set(err, ST_CHARACTER_NOT_IN_REPERTOIRE, "invalid byte sequence for encoding \"UTF8\"");
    }
    TRY(advance(&p));
    while (which < FIRST_KEYWORDS && !is_at(&p, KEYWORDS[which])) {
        which++;
    }
    if (which == FIRST_KEYWORDS) {
        return syntax_error(&p);
    }
    command.kind = GRAMMAR[which].kind;
    TRY(advance(&p));
    TRY(GRAMMAR[which].parse(&p));
    TRY(accept(&p, ";", &has_semicolon));
    TRY(p.kind == TOKEN_END ? ST_OK : syntax_error(&p));
    *out_command = command;
    return ST_OK;
}

/* ---- values of options ---- */

Status repl_options_are_distinct(const ReplCommand *command, Error *err)
{
    for (uint32_t i = 0; i < command->n_options; i++) {
        for (uint32_t k = 0; k < i; k++) {
            if (strcmp(command->options[i].name, command->options[k].name) == 0) {
                return err_set(err, ST_SYNTAX_ERROR, "duplicate option \"%s\"", command->options[i].name);
            }
        }
    }
    return ST_OK;
}

Status repl_option_bool(const ReplOption *option, Error *err, bool *out_value)
{
    static const char *const words[] = {"false", "true", "off", "on", "0", "1"};
    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        if (str_eq_ascii_nocase(str_from(option->value != NULL ? option->value : "true"), str_from(words[i]))) {
            *out_value = i % 2 == 1;
            return ST_OK;
        }
    }
    return err_set(err, ST_SYNTAX_ERROR, "%s requires a Boolean value", option->name);
}

Status repl_option_text(const ReplOption *option, Error *err, const char **out_value)
{
    if (option->value == NULL) {
        return err_set(err, ST_SYNTAX_ERROR, "%s requires a parameter", option->name);
    }
    *out_value = option->value;
    return ST_OK;
}

Status repl_option_number(const ReplOption *option, Error *err, uint32_t *out_value)
{
    const Str text = str_from(option->value != NULL ? option->value : "");
    const unsigned long long value = strtoull(text.p, NULL, 10);
    if (text.len == 0 || span(text, 0, ascii_digit) != text.len || value > UINT32_MAX) {
        return err_set(err, ST_SYNTAX_ERROR, "%s requires a numeric value", option->name);
    }
    *out_value = (uint32_t)value;
    return ST_OK;
}
