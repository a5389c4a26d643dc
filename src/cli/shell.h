/*
 * cli/shell.h: what the shell's parts share: links to a database, what they deliver, tables on paper. Private to cli.
 *
 * Key idea: a link takes a text of statements and tells a sink what comes back. Behind it is a session in this process (link_local.c) or
 * a server (link_wire.c); the shell does not know which.
 */
#ifndef RDB_CLI_SHELL_H
#define RDB_CLI_SHELL_H

#include <stdio.h>

#include "base/text/encoding_name.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/status.h"
#include "base/str.h"
#include "client/client.h"
#include "os/net/socket.h"
#include "parse/split.h"
#include "types/value.h"

typedef enum LineResult { LINE_READ, LINE_ABANDONED /* by Ctrl-C */, LINE_END } LineResult;

typedef struct ShellColumn {
    Str name;
    Oid type;
} ShellColumn;

#define COPY_ABANDONED "canceled by user"
typedef struct ShellSink {
    void *arg;
    void (*columns)(void *arg, const ShellColumn *columns, uint32_t n);
    void (*row)(void *arg, const Str *values, uint32_t n); /* text; p NULL = NULL */
    void (*done)(void *arg, const char *tag);
    void (*problem)(void *arg, const char *severity, const Error *e); /* errors and notices */
    void (*copy_out)(void *arg, Str data);
    LineResult (*copy_in)(void *arg, Str *out_line); /* with its line end; abandoned: the COPY fails */
    void (*notification)(void *arg, int32_t pid, Str channel, Str payload);
} ShellSink;

typedef struct Link Link;
typedef struct LinkOps {
    /* Errors of statements go to the sink. Another status than ST_OK: the link is of no more use. */
    Status (*run)(Link *l, Str text, const ShellSink *sink, Error *err);
    void (*cancel)(Link *l); /* from another thread, while run runs */
    char (*status)(Link *l); /* 'I', 'T', 'E' */
    void (*close)(Link *l);
} LinkOps;
struct Link {
    const LinkOps *ops;
    Budget *budget;
    bool superuser;    /* is_superuser, as last reported */
    Encoding encoding; /* client_encoding, likewise: that of all texts to and from the link */
    bool encrypted;
    NetTls tls; /* then */
};
void link_report(Link *l, Str name, Str value); /* a setting that the session tells its client of */

STATUS link_open_local(const char *dir, const char *key_file, const char *user, const char *database, Budget *budget,
                       Error *err, Link **out_link);
/* Another session on the same directory in place of the link's; on failure that one stays. */
STATUS link_local_again(Link *l, const char *user, const char *database, Error *err);
/* The client_encoding of the sessions that link_local_again opens; the name must outlive the link. */
void link_local_want_encoding(Link *l, const char *name);
STATUS link_open_wire(const ClientTarget *target, Budget *budget, Error *err, Link **out_link);
Client *link_wire_client(Link *link); /* of a link to a server */

/* ---- table.c, layout.c: results on paper ---- */

typedef enum Layout { LAYOUT_ALIGNED, LAYOUT_UNALIGNED, LAYOUT_CSV, LAYOUT_JSON, LAYOUT_MARKDOWN } Layout;
typedef enum Switch { SWITCH_OFF, SWITCH_ON, SWITCH_AUTO } Switch;
enum { FORMAT_TEXT_BYTES = 64 };

/* What \pset changes. */
typedef struct Format {
    Layout layout;
    Switch expanded; /* a line for each value; auto: when the screen is too narrow */
    unsigned border; /* 0..2 */
    bool unicode;    /* lines are drawn with box characters */
    bool tuples_only, no_footer;
    char null[FORMAT_TEXT_BYTES];
    char field_separator[FORMAT_TEXT_BYTES], record_separator[FORMAT_TEXT_BYTES];
    bool field_separator_zero, record_separator_zero; /* a zero byte takes the place of the text */
    char csv_separator;
    unsigned screen_columns; /* for auto; 0 = any */
} Format;
extern const Format format_default; /* as psql's */

typedef struct Table {
    Budget *budget;
    Arena arena;
    ShellColumn *columns;
    uint32_t n_columns;
    VEC(Str) values; /* row by row */
    size_t n_rows, n_lines;
    bool encoded; /* its texts are in a client encoding other than UTF8, until shell_print_table decodes them */
    bool failed;  /* no memory: said at its end */
    Str title;    /* "" = none */
    StrBuf notes; /* lines in place of the number of rows */
    const Format *format;
    FILE *stream; /* rows go there as they come; NULL: they are kept for table_print */
} Table;
void table_init(Table *t, Budget *budget);
void table_done(Table *t);
void table_begin(Table *t, const ShellColumn *columns, uint32_t n);
void table_row(Table *t, const Str *values);
Str table_value(const Table *t, size_t row, uint32_t column); /* p NULL = NULL */
uint32_t screen_width(Str s);                                 /* columns that a line takes */
bool table_can_stream(const Format *f);                       /* no width has to be known first */
void table_stream(Table *t, const Format *f, FILE *out);      /* behind table_begin */
void table_print(Table *t, const Format *f, FILE *out);       /* or ends the stream; and empties it */
bool column_is_number(Oid type);

/* The layouts that need no widths. `row` counts from 0. */
void layout_head(const Table *t, const Format *f, FILE *out);
void layout_row(const Table *t, const Format *f, FILE *out, const Str *values, size_t row);
void layout_foot(const Table *t, const Format *f, FILE *out);

/* ---- variables.c ---- */

typedef struct Variable {
    char *name, *value;
} Variable;
typedef struct Variables {
    VEC(Variable) all;
    Encoding encoding; /* of their values, and of the text that they are put into */
} Variables;
void variables_init(Variables *v, Budget *budget);
void variables_done(Variables *v);
const char *variables_get(const Variables *v, Str name); /* NULL: not set */
MUST_CHECK bool variables_set(Variables *v, Str name, Str value);
void variables_unset(Variables *v, Str name);
bool variable_name_valid(Str name);
/*
 * `text` begins with a colon. :name :'name' :"name" :{?name}: appends what stands for it and returns the bytes it has in the text; 0: it is none, or
 * not set.
 */
size_t variable_read(const Variables *v, Str text, StrBuf *out);
void append_quoted(StrBuf *b, Str s, char quote); /* ' a literal, " an identifier */
void append_quoted_in(Encoding encoding, StrBuf *b, Str s, char quote);
/* Bytes to step over at the start of a text, so that no second byte of a character is taken for a backslash or quote. */
static inline size_t step_bytes(Encoding encoding, Str text)
{
    size_t bytes = encoding_embeds_ascii(encoding) ? encoding_char_bytes(encoding, text) : 1;
    return bytes <= text.len && (bytes == 1 || (uint8_t)text.p[1] >= '0') ? bytes : 1;
}
static inline bool is_word_byte(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || ascii_digit(c) || c == '_' || (c & 0x80) != 0;
}

/* ---- split.c: where statements and the shell's own commands end ---- */

typedef struct Splitter {
    StrBuf text;
    size_t begin;   /* of the statement underway; what stands before it has been taken */
    size_t at;      /* looked at up to here */
    uint8_t state;  /* SplitState */
    uint32_t depth; /* of parentheses, or of comments */
    uint32_t parens;
    SplitBlocks blocks;
    size_t tag, tag_bytes;      /* of the dollar quote */
    bool something;             /* more than blanks and comments */
    const Variables *variables; /* NULL: colons mean nothing */
    size_t inserted;            /* up to here stands a variable's text, in which there are no further ones */
    StrBuf command;             /* taken last */
} Splitter;
typedef enum SplitResult {
    SPLIT_MORE, /* what is left is no whole statement */
    SPLIT_STATEMENT, /* up to its semicolon, variables replaced; valid until the next splitter_add, with variables splitter_next */
    SPLIT_COMMAND /* from its backslash on, valid until the next one; the statement around it goes on without it */
} SplitResult;
void splitter_init(Splitter *s, Budget *budget);
void splitter_done(Splitter *s);
void splitter_add(Splitter *s, Str text); /* whole lines, or commands are cut */
SplitResult splitter_next(Splitter *s, Str *out);
Str splitter_rest(const Splitter *s);
/* Behind SPLIT_COMMAND: the statement before the command; the second ends it there, without a semicolon. */
Str splitter_before(const Splitter *s);
Str splitter_take(Splitter *s);
void splitter_clear(Splitter *s); /* forgets the rest */
/* What psql's prompt says about the statement underway: '=' none, '-' goes on, or the quote, comment or parenthesis it is in. */
char splitter_prompt(const Splitter *s);

/* ---- terminal.c: lines typed at a terminal ---- */

typedef struct Terminal Terminal;
/* What a Tab may put in place of the last `replaced` bytes before the cursor. */
typedef struct Completions {
    size_t replaced;
    VEC(char *) words; /* malloc */
    bool literal;      /* the Tab is one: in data and quotes */
} Completions;
typedef void Completer(void *arg, Str before, Completions *out);
/* Before other threads are started. NULL: no memory. */
Terminal *terminal_open(Budget *budget, Completer *completer, void *completer_arg);
void terminal_close(Terminal *t);
LineResult terminal_line(Terminal *t, const char *prompt, Str *out); /* with its line end, valid until the next call */
/* Lines that were entered together are returned one by one. This abandons those that are left. */
void terminal_discard(Terminal *t);
void terminal_mark_pastes(const Terminal *t, bool on); /* bracketed paste; any thread */
/* For the arrow keys, and for the next shell in ~/.rustdb_history; not what has a password in it. */
void terminal_remember(Terminal *t, Str text);
bool terminal_sleep(Terminal *t, int64_t us); /* false: by Ctrl-C */
/* Any thread: the line that is being typed, or the sleep, is abandoned; false: there is none. */
bool terminal_interrupt(Terminal *t);

#endif
