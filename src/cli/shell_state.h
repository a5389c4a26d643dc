/*
 * cli/shell_state.h: the running shell, as its commands see it. Private to cli.
 *
 * The main thread owns it all but for the atomic members and those under `screen`; a thread of signals (shell.c) cancels statements and shows how
 * long they take.
 */
#ifndef RDB_CLI_SHELL_STATE_H
#define RDB_CLI_SHELL_STATE_H

#include <termios.h>

#include "base/text/text_file.h"
#include "cli/child.h"
#include "cli/options.h"
#include "cli/shell.h"
#include "os/thread.h"
#include "types/text/encoding.h"

/* Where results go: standard output, a file, a command. */
typedef struct Target {
    FILE *out;
    Child child; /* its pid 0: none */
} Target;

enum { CONDITIONS_MAX = 32 };
typedef struct Condition {
    bool outer;  /* what is around the \\if runs */
    bool active; /* so does this part of it */
    bool taken;  /* some part has */
    bool last;   /* \\else was seen */
} Condition;

/* Text being read: who types, a file, a pipe. */
typedef struct Input {
    FILE *file;       /* NULL: there is none */
    const char *name; /* for errors; NULL = standard input */
    size_t line;
    TextForm form;    /* as its first line shows */
    StrBuf raw, text; /* the current line while it is converted */
    Splitter splitter;
    Condition conditions[CONDITIONS_MAX];
    unsigned n_conditions;
    struct Input *before; /* which has included this one */
} Input;

typedef enum PasswordPrompt { PASSWORD_IF_NEEDED, PASSWORD_NEVER, PASSWORD_FIRST } PasswordPrompt;

typedef struct Shell {
    Budget budget;
    Link *link;
    const char *program;          /* the command of rustdb that runs, for messages */
    const char *data;             /* the directory; NULL: a server */
    const char *key_file;         /* --key-file, or NULL */
    char *host, *user, *database; /* \c changes these, not `info` */
    uint16_t port;
    bool replicates; /* ConnectOptions */
    PasswordPrompt prompt;
    ConnInfo info;
    Converter converter; /* see shell_converter */
    char *restrict_key;  /* of \restrict; NULL: commands are allowed */

    Variables variables;
    Format format;
    Switch pager; /* auto: always */
    bool timing, quiet;
    char *title; /* \C */
    Target target;
    Table table;

    Input *input;
    StrBuf typed;         /* since the last statement ended, for the history */
    StrBuf last;          /* the statement run last */
    StrBuf notifications; /* lines to be shown after the user's statement */
    Str running;          /* text whose error positions count */
    FILE *copy;           /* \copy: in place of standard input and output */
    char *line;           /* getline's */
    size_t line_bytes;

    Error last_error; /* for \errverbose; its place is in: */
    StrBuf last_wrong;
    bool moved_savepoints; /* the last statement did: see ON_ERROR_ROLLBACK in run.c */

    bool failed;  /* something did */
    bool stopped; /* ON_ERROR_STOP, or Ctrl-C in a script: files are read no further */
    bool quit;
    bool disconnected; /* it quits because the connection is lost, or \c has failed */
    bool as_psql;      /* -X: exit statuses, \q and empty lines are as in psql */

    Terminal *terminal;   /* NULL: nobody types */
    struct termios modes; /* the terminal's, as found */
    bool has_modes;
    void (*_Atomic clean_up)(void); /* called before a signal ends the process; may be NULL */
    _Atomic bool connected;
    _Atomic bool busy;      /* Ctrl-C cancels */
    Mutex cancelling;       /* guards the following, and that `link` is there while `busy` */
    OsThread *canceller;    /* tells the server; joined before the link is used again. NULL: none */
    _Atomic bool told;      /* it is through */
    _Atomic bool cancelled; /* it has */
    _Atomic unsigned interrupts; /* each Ctrl-C counts, also one between two statements */
    _Atomic bool ended;
    _Atomic size_t rows; /* come so far */
    Mutex screen;        /* guards the following, and what they are about */
    int64_t begin_us;    /* of the statement; 0: no clock is shown */
    bool clock_shown;
} Shell;

/* ---- run.c ---- */

/* What becomes of a statement's rows. */
typedef struct Fate {
    Table *keep;                                     /* they are for the shell itself */
    const char *prefix;                              /* \gset: values become variables with this before their names */
    bool execute;                                    /* \gexec: values are statements */
    Target *target;                                  /* \g file; NULL = the shell's */
    bool expanded;                                   /* \gx */
    bool silent;                                     /* errors are not shown */
    Error *error;                                    /* the first error goes there instead of being shown */
    LineResult (*copy_in)(void *arg, Str *out_data); /* supplies the data of a COPY FROM STDIN */
    void *copy_arg;
} Fate;
/* Runs a text of SQL, shows what comes back, ends the shell when the link is lost. `fate` may be NULL. False: something failed. */
bool run_text(Shell *s, Str text, const Fate *fate);
/* Result of a query of the shell's own. The caller has made the table and frees it. */
bool ask(Shell *s, Str sql, bool silent, Table *out);
/* Ends a command that has run statements of its own as if it were one statement. `error` is NULL after success. */
void end_as_statement(Shell *s, const Error *error, uint64_t rows, int64_t begin_us);
void show_table(Shell *s, Table *t, const Format *f);             /* perhaps in a pager */
void say_wrong(Shell *s, const char *fmt, ...) PRINTF_LIKE(2, 3); /* one line; the shell has failed */
int verbosity_of(const char *name);                               /* a value of VERBOSITY; -1: it is none */
bool stops_on_error(const Shell *s);                              /* ON_ERROR_STOP */
void tell_last_error(Shell *s);
FILE *open_named(const char *name, const char *mode);    /* fopen of what the user has named: ~/ is his home */
bool output_arrived(Shell *s, FILE *out);                /* flushes; says so if anything written to it is lost */
bool target_open(Shell *s, Target *t, const char *name); /* "|command", a file; NULL = standard output */
void target_close(Target *t);
void clock_tick(Shell *s); /* any thread, each second: shows how long the statement has been running */

/* ---- shell.c ---- */

void statement_begin(Shell *s); /* what runs on the link from now on can be cancelled, */
void statement_end(Shell *s);   /* and from now on nothing can */

/* ---- input.c ---- */

LineResult read_line(Shell *s, const char *prompt, Str *out);
bool is_typed(const Shell *s); /* the input underway */
void read_input(Shell *s, FILE *f, const char *name);
bool read_file(Shell *s, const char *path); /* \i; false: it cannot be opened, which was reported */

/* ---- echo.c ---- */

typedef enum EchoMode { ECHO_ALL, ECHO_QUERIES, ECHO_ERRORS } EchoMode;
void echo_text(Shell *s, EchoMode mode, Str text);                       /* prints it if ECHO has that mode */
void echo_hidden(const Shell *s, Str query);                             /* prints it if ECHO_HIDDEN is on */
bool echo_check_variable(Shell *s, const char *name, const char *value); /* false: an invalid value was reported */

/* ---- script.c ---- */

/* The next line, in the client encoding. One that cannot be converted is reported, abandoned, and stops the script. */
LineResult script_line(Shell *s, Input *input, Str *out_line);

/* ---- command.c ---- */

void run_command(Shell *s, Str line);                           /* from its backslash on */
void tell_encryption(const Shell *s);                           /* one line, if there is any */
bool set_format(Shell *s, const char *name, const char *value); /* \pset */
/* For a Tab: value number i of a \pset option that has named ones; of the empty option, the options. NULL: no more. */
const char *format_word(Str option, size_t i);
/* false: this shell would not obey the value, and has said so. */
bool variable_has_effect(Shell *s, const char *name, const char *value);
size_t command_name_count(void);
const char *command_name(size_t i);

/* A command's arguments, quotes and variables replaced; valid until it ends. */
typedef struct Args {
    Shell *s;
    Arena *arena;
    const char *at;
} Args;
char *next_arg(Args *a);  /* NULL: no more */
char *next_name(Args *a); /* an identifier, in lower case unless quoted */
char *next_raw(Args *a);  /* double quotes kept, for patterns */
char *rest_of(Args *a);   /* of the line, as it stands */

/* ---- conditions.c ---- */

bool is_active(const Shell *s);                              /* not in a part of an \\if that is passed over */
bool take_condition(Shell *s, const char *command, Args *a); /* false: it is another command */

/* ---- encoding.c ---- */

const char *shell_wanted_encoding(const Shell *s); /* for a new connection */
void shell_follow_encoding(Shell *s);              /* after the link may have reported another client_encoding */
Converter *shell_converter(Shell *s);              /* for the client encoding; NULL if that needs none */
void encoding_command(Shell *s, Args *a);          /* \encoding */
/* table_print for a table in the client encoding. */
void shell_print_table(Shell *s, Table *t, const Format *format, FILE *out);

/* The rest is only for a shell that has a converter. A text as UTF-8, in the arena unless it is ASCII. */
Str shell_decoded(Shell *s, Arena *arena, Str text);
/* What is printed to `utf8` between begin and end goes to `to` in the client encoding. Failures are reported. */
typedef struct EncodedOutput {
    FILE *utf8;
    char *text;
    size_t len;
} EncodedOutput;
MUST_CHECK bool encoded_output_begin(Shell *s, EncodedOutput *out_output);
void encoded_output_end(Shell *s, EncodedOutput *output, FILE *to);

/* ---- the others ---- */

bool describe(Shell *s, const char *command, Args *a); /* \d..., \l: false: there is no such command */
void copy_command(Shell *s, const char *line);         /* \copy */
void import_in_shell(Shell *s, Args *a);               /* \import */
const Option *import_option(size_t i);                 /* of \import; NULL: no more */
void complete(void *shell, Str before, Completions *out);

/* A place in a statement where names of one kind belong. */
typedef struct NamePlace {
    const char *pattern;
    const char *names;    /* a query with the column "name" */
    const char *keywords; /* those that may stand there too, separated by spaces */
} NamePlace;

/* The place that follows the beginning of a statement. NULL if no role, extension or setting belongs there. */
const NamePlace *name_place_behind(Str statement);

STATUS connect_shell(Shell *s,
                     Error *err); /* to where its members say; an old link is closed when the new one stands */

#endif
