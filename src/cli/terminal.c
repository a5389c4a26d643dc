/*
 * cli/terminal.c: lines typed at a terminal, edited and remembered by libedit.
 *
 * Key idea: libedit gets its characters through keys.c from read_byte, which waits for the terminal and for terminal_interrupt at once. So Ctrl-C,
 * which a thread of ours waits for like any signal (os/signal.h), abandons the line without code in a signal handler.
 */
#include <errno.h>
#include <fcntl.h>
#include <histedit.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <sys/signalfd.h>
#include <termios.h>
#include <unistd.h>

#include "cli/keys.h"
#include "cli/shell.h"

enum { HISTORY_MAX = 2000 };

struct Terminal {
    Keyboard keyboard; /* first */
    Budget *budget;
    EditLine *edit;
    History *history;
    char *history_path; /* NULL: nowhere to keep it */
    const char *prompt;
    Completer *completer;
    void *completer_arg;
    int wake;             /* an eventfd: terminal_interrupt */
    int signals;          /* a signalfd: SIGCONT, SIGWINCH */
    _Atomic bool waiting; /* a line is being typed, or a sleep slept */
    bool marks_pastes;    /* the terminal is asked for bracketed paste */
    cc_t suspend_key;     /* Ctrl-Z */
    Str entered;          /* the lines of libedit's buffer that were not returned yet */
    _Atomic bool discard; /* they are abandoned */
};

#ifdef __SANITIZE_ADDRESS__
/* libedit keeps the names given to EL_ADDFN and forgets them in el_end. */
__attribute__((visibility("default"))) const char *__lsan_default_suppressions(void);
const char *__lsan_default_suppressions(void)
{
    return "leak:wcsdup\n";
}
#endif

/* ---- the terminal's modes: they are changed only while a line is edited ---- */

void terminal_mark_pastes(const Terminal *t, bool on)
{
    if (t->marks_pastes) {
        dprintf(STDOUT_FILENO, "\033[?2004%c", on ? 'h' : 'l');
    }
}

/* Ctrl-Z and Ctrl-\ arrive as keys: their signals would leave the terminal in these modes. */
static void begin_editing(Terminal *t)
{
    struct termios modes;
    el_set(t->edit, EL_PREP_TERM, 1);
    if (t->keyboard.edits && tcgetattr(STDIN_FILENO, &modes) == 0) {
        t->suspend_key = modes.c_cc[VSUSP];
        modes.c_cc[VSUSP] = modes.c_cc[VQUIT] = _POSIX_VDISABLE;
        tcsetattr(STDIN_FILENO, TCSANOW, &modes);
    }
    terminal_mark_pastes(t, true);
}

static void end_editing(Terminal *t)
{
    fflush(stdout);
    el_set(t->edit, EL_PREP_TERM, 0);
    terminal_mark_pastes(t, false);
}

static void suspend(Terminal *t)
{
    end_editing(t);
    kill(0, SIGTSTP);
    begin_editing(t);
}

/* ---- characters ---- */

/* The process was stopped and goes on: others have had the terminal meanwhile and set its modes. Or the window has another size. */
static void look_again(Terminal *t)
{
    struct signalfd_siginfo signal;
    while (read(t->signals, &signal, sizeof signal) > 0) {
        if (signal.ssi_signo == SIGCONT) {
            el_set(t->edit, EL_PREP_TERM, 0);
            begin_editing(t);
        }
    }
    el_resize(t->edit);
    el_set(t->edit, EL_REFRESH);
}

/* Only a wait without a timeout is interrupted. */
static KeyResult read_byte(Keyboard *keyboard, int timeout_ms, char *out)
{
    Terminal *t = (Terminal *)keyboard;
    for (;;) {
        struct pollfd fds[] = {{.fd = STDIN_FILENO, .events = POLLIN},
                               {.fd = timeout_ms < 0 ? t->wake : -1, .events = POLLIN},
                               {.fd = t->signals, .events = POLLIN}};
        int ready = poll(fds, ARRAY_LEN(fds), timeout_ms);
        if (ready == 0 || (ready < 0 && errno != EINTR)) {
            return ready == 0 ? KEY_TIMEOUT : KEY_END;
        }
        if (fds[1].revents != 0) {
            return KEY_INTERRUPTED;
        }
        if (fds[2].revents != 0) {
            look_again(t);
        } else if (fds[0].revents != 0) {
            ssize_t n = read(STDIN_FILENO, out, 1);
            if (n > 0 && t->suspend_key != _POSIX_VDISABLE && (cc_t)*out == t->suspend_key) {
                suspend(t);
            } else if (n >= 0 || errno != EINTR) {
                return n > 0 ? KEY_READ : KEY_END;
            }
        }
    }
}

static char *prompt_of(EditLine *edit)
{
    Terminal *t;
    el_get(edit, EL_CLIENTDATA, &t);
    return (char *)(uintptr_t)t->prompt;
}

/* ---- history ---- */

/* Behind what other shells have written meanwhile; 0600, since statements hold data. */
static void save_last(Terminal *t, size_t n, int flags)
{
    HistEvent event;
    int fd = t->history_path != NULL ? open(t->history_path, O_WRONLY | O_CREAT | O_CLOEXEC | flags, 0600) : -1;
    FILE *f = fd >= 0 ? fdopen(fd, "a") : NULL;
    if (f != NULL) {
        fseek(f, 0, SEEK_END); /* libedit begins an empty file with its mark */
        history(t->history, &event, H_NSAVE_FP, n, f);
        fclose(f);
    } else if (fd >= 0) {
        close(fd);
    }
}

static void load_history(Terminal *t)
{
    HistEvent event;
    const char *home = getenv("HOME");
    history(t->history, &event, H_SETSIZE, HISTORY_MAX);
    history(t->history, &event, H_SETUNIQUE, 1);
    if (home == NULL || asprintf(&t->history_path, "%s/.rustdb_history", home) < 0) {
        t->history_path = NULL;
        return;
    }
    if (history(t->history, &event, H_LOAD, t->history_path) >= HISTORY_MAX) {
        save_last(t, HISTORY_MAX, O_TRUNC); /* cut once a start, so its size is bounded */
    }
}

static bool has_password(const char *text)
{
    return strcasestr(text, "password") != NULL;
}

void terminal_remember(Terminal *t, Str text)
{
    HistEvent event;
    text = str_trim(text);
    char *copy = text.len > 0 ? strndup(text.p, text.len) : NULL;
    if (copy != NULL && !has_password(copy)) {
        history(t->history, &event, H_ENTER, copy);
        save_last(t, 1, O_APPEND);
    }
    free(copy);
}

/* ---- Tab ---- */

static size_t common_prefix(const Completions *c)
{
    size_t n = strlen(c->words.v[0]);
    for (size_t i = 1; i < c->words.n; i++) {
        size_t k = 0;
        while (k < n && c->words.v[i][k] == c->words.v[0][k]) {
            k++;
        }
        n = k;
    }
    return utf8_clip(c->words.v[0], strlen(c->words.v[0]), n);
}

static void list(const Completions *c)
{
    struct winsize screen = {0};
    size_t widest = 0;
    ioctl(STDOUT_FILENO, TIOCGWINSZ, &screen);
    for (size_t i = 0; i < c->words.n; i++) {
        size_t n = utf8_length(c->words.v[i], strlen(c->words.v[i]));
        widest = n > widest ? n : widest;
    }
    size_t a_line = screen.ws_col > widest + 2 ? screen.ws_col / (widest + 2) : 1;
    printf("\n");
    for (size_t i = 0; i < c->words.n; i++) {
        bool last = (i + 1) % a_line == 0 || i + 1 == c->words.n;
        size_t room = widest + 2 - utf8_length(c->words.v[i], strlen(c->words.v[i]));
        printf("%s%*s", c->words.v[i], last ? 0 : (int)room, "");
        fputs(last ? "\n" : "", stdout);
    }
    fflush(stdout);
}

/* More stands behind the Tab already: nobody types so fast. */
static bool is_pasted(void)
{
    struct pollfd more = {.fd = STDIN_FILENO, .events = POLLIN};
    return poll(&more, 1, 0) > 0;
}

/* Inserts what all of them begin with; when that is nothing new, lists them. */
static unsigned char complete(EditLine *edit, int key)
{
    Terminal *t;
    if (is_pasted()) {
        el_insertstr(edit, "\t");
        return CC_REFRESH;
    }
    const LineInfo *line = el_line(edit);
    Completions c = {.words.budget = NULL};
    unsigned char result = CC_ERROR;
    (void)key;
    el_get(edit, EL_CLIENTDATA, &t);
    c.words.budget = t->budget;
    t->completer(t->completer_arg, (Str){line->buffer, (size_t)(line->cursor - line->buffer)}, &c);
    if (c.literal) {
        el_insertstr(edit, "\t");
        result = CC_REFRESH;
    } else if (c.words.n > 0) {
        size_t n = common_prefix(&c);
        bool single = c.words.n == 1;
        if (single || n > c.replaced) {
            char *text = strndup(c.words.v[0], n);
            el_deletestr(edit, (int)utf8_length(line->cursor - c.replaced, c.replaced));
            el_insertstr(edit, text != NULL ? text : "");
            el_insertstr(edit, single && text != NULL && strchr("./", text[n - 1]) == NULL ? " " : "");
            free(text);
            result = CC_REFRESH;
        } else {
            list(&c);
            result = CC_REDISPLAY;
        }
    }
    for (size_t i = 0; i < c.words.n; i++) {
        free(c.words.v[i]);
    }
    VEC_DONE(&c.words);
    return result;
}

/* ---- the whole ---- */

/* From the threads that are started from now on, too. */
static int take_signals(void)
{
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGCONT);
    sigaddset(&set, SIGWINCH);
    pthread_sigmask(SIG_BLOCK, &set, NULL);
    return signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
}

Terminal *terminal_open(Budget *budget, Completer *completer, void *completer_arg)
{
    Terminal *t = mem_alloc0(budget, sizeof *t);
    if (t == NULL) {
        return NULL;
    }
    t->budget = budget;
    t->keyboard.read_byte = read_byte;
    strbuf_init(&t->keyboard.pasted, budget);
    t->prompt = "";
    t->completer = completer;
    t->completer_arg = completer_arg;
    t->wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    t->signals = take_signals();
    t->history = history_init();
    t->edit = t->wake >= 0 && t->history != NULL ? el_init("rustdb", stdin, stdout, stderr) : NULL;
    if (t->edit == NULL) {
        terminal_close(t);
        return NULL;
    }
    el_set(t->edit, EL_CLIENTDATA, t);
    el_set(t->edit, EL_PROMPT, prompt_of);
    el_set(t->edit, EL_EDITOR, "emacs");
    el_set(t->edit, EL_HIST, history, t->history);
    el_set(t->edit, EL_ADDFN, "rustdb-complete", "Completes a word", complete);
    el_set(t->edit, EL_BIND, "^I", "rustdb-complete", NULL);
    keys_bind(&t->keyboard, t->edit);
    const char *kind = getenv("TERM");
    t->marks_pastes = t->keyboard.edits && kind != NULL && strcmp(kind, "dumb") != 0;
    load_history(t);
    return t;
}

void terminal_close(Terminal *t)
{
    if (t == NULL) {
        return;
    }
    if (t->edit != NULL) {
        el_end(t->edit);
    }
    if (t->history != NULL) {
        history_end(t->history);
    }
    if (t->wake >= 0) {
        close(t->wake);
    }
    if (t->signals >= 0) {
        close(t->signals);
    }
    strbuf_done(&t->keyboard.pasted);
    free(t->history_path);
    mem_free(t->budget, t, sizeof *t);
}

/* Takes a wake that nobody has read. */
static bool was_interrupted(Terminal *t)
{
    uint64_t woken = 0;
    return read(t->wake, &woken, sizeof woken) > 0;
}

static LineResult edit_lines(Terminal *t, const char *prompt)
{
    int n = 0;
    fflush(stdout);
    t->prompt = prompt;
    atomic_store(&t->waiting, true);
    begin_editing(t); /* el_gets does it only after the prompt: keys pressed in between would be the line discipline's */
    const char *line = el_gets(t->edit, &n);
    end_editing(t);
    atomic_store(&t->discard, false);
    atomic_store(&t->waiting, false);
    if (was_interrupted(t)) {
        printf("^C\n");
        fflush(stdout);
        return LINE_ABANDONED;
    }
    if (line == NULL || n <= 0) {
        return LINE_END;
    }
    /* Enter adds no empty line to pasted lines: COPY would take it for a row. */
    t->entered = (Str){line, (size_t)n - (n > 1 && line[n - 2] == '\n' && line[n - 1] == '\n')};
    return LINE_READ;
}

LineResult terminal_line(Terminal *t, const char *prompt, Str *out)
{
    LineResult r = t->entered.len == 0 ? edit_lines(t, prompt) : atomic_load(&t->discard) ? LINE_ABANDONED : LINE_READ;
    if (r != LINE_READ) {
        t->entered.len = 0;
        return r;
    }
    const char *end = memchr(t->entered.p, '\n', t->entered.len);
    *out = (Str){t->entered.p, end != NULL ? (size_t)(end + 1 - t->entered.p) : t->entered.len};
    t->entered = (Str){out->p + out->len, t->entered.len - out->len};
    return LINE_READ;
}

void terminal_discard(Terminal *t)
{
    atomic_store(&t->discard, true);
}

bool terminal_sleep(Terminal *t, int64_t us)
{
    struct pollfd wake = {.fd = t->wake, .events = POLLIN};
    atomic_store(&t->waiting, true);
    poll(&wake, 1, (int)(us / 1000));
    atomic_store(&t->waiting, false);
    return !was_interrupted(t);
}

bool terminal_interrupt(Terminal *t)
{
    uint64_t one = 1;
    terminal_discard(t);
    return atomic_load(&t->waiting) && write(t->wake, &one, sizeof one) > 0;
}
