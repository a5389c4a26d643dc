/*
 * cli/log.c: where the program's log lines go, and the settings that are read before there is an engine.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/text/text_file.h"
#include "cli/cli_int.h"
#include "cli/log/collector.h"
#include "cli/log/output.h"
#include "os/thread.h"
#include "settings/conf_file.h"
#include "storage/pool/damage.h"

int say_failed(const char *command, const Error *err)
{
    const char *more = err->context != NULL ? err->context : err->detail != NULL ? err->detail : err->hint;
    fprintf(stderr, "rustdb %s: %s%s%s%s\n", command, err->message != NULL ? err->message : status_text(err->status),
            more != NULL ? " (" : "", more != NULL ? more : "", more != NULL ? ")" : "");
    if (err->hint != NULL && more != err->hint && status_is_damage(err->status)) {
        fprintf(stderr, "%s\n", err->hint);
    }
    return EXIT_FAILED;
}

static void write_line(void *sink, const char *line, size_t len)
{
    ProgramLog *l = sink;
    FILE *f = atomic_load_explicit(&l->file, memory_order_acquire);
    fwrite(line, 1, len, f); /* unbuffered: one write a line */
}

static int64_t now_us(void *clock)
{
    (void)clock;
    return os_wall_us();
}

void program_log_init(ProgramLog *l, LogLevel level)
{
    *l = (ProgramLog){.log = {.format = LOG_TEXT, .write_line = write_line, .now_us = now_us}, .file = stderr};
    atomic_init(&l->log.min_level, level);
    l->log.sink = l;
}

/* A new file gets log_file_mode whatever the umask, but is always writable by its owner. An existing one keeps its mode. */
static int open_for_appending(const char *path, ServerSettings *s)
{
    return log_file_open(path, ((mode_t)server_setting(s, SETTING_log_file_mode).i | S_IWUSR) & DEFFILEMODE);
}

static Status open_file(const char *path, ServerSettings *s, Error *err, FILE **out)
{
    int fd = open_for_appending(path, s);
    FILE *f = fd >= 0 ? fdopen(fd, "a") : NULL;
    if (f == NULL) {
        char text[128];
        Status st =
            err_set(err, ST_IO_ERROR, "could not open log file \"%s\": %s", path, strerror_r(errno, text, sizeof text));
        if (fd >= 0) {
            close(fd);
        }
        return st;
    }
    setvbuf(f, NULL, _IONBF, 0);
    *out = f;
    return ST_OK;
}

void program_log_reopen(ProgramLog *l, ServerSettings *s)
{
    Error err;
    FILE *f;
    err_clear(&err);
    if (l->path == NULL) {
        return;
    }
    if (open_file(l->path, s, &err, &f) != ST_OK) {
        log_error(&l->log, LOG_ERROR, &err, "opening the log file again; the old one stays in use");
        return;
    }
    FILE *old = atomic_exchange(&l->file, f);
    os_sleep_us(100 * 1000); /* somebody may be writing to it: a line takes microseconds */
    fclose(old);
}

void program_log_done(ProgramLog *l)
{
    log_output_free(l->output);
    l->output = NULL;
    FILE *f = atomic_exchange(&l->file, stderr);
    if (f != stderr) {
        fclose(f);
    }
}

/* Empty when there is none. */
static void read_conf(const char *dir, const char *name, StrBuf *out)
{
    char path[4096], piece[4096];
    size_t n;
    snprintf(path, sizeof path, "%s/%s", dir, name);
    FILE *f = fopen(path, "re");
    while (f != NULL && (n = fread(piece, 1, sizeof piece, f)) > 0) {
        strbuf_append(out, piece, n);
    }
    if (f != NULL) {
        fclose(f);
    }
}

Status program_log_configure(ProgramLog *l, ServerSettings *s, Error *err)
{
    Str path = server_setting(s, SETTING_log_file).s;
    FILE *f = stderr;
    if (path.len > 0) {
        char *copy = strndup(path.p, path.len); /* for the life of the program */
        Status st = copy != NULL ? open_file(copy, s, err, &f) : err_set(err, ST_OUT_OF_MEMORY, NULL);
        if (st != ST_OK) {
            free(copy);
            return st;
        }
        l->path = copy;
    }
    atomic_store(&l->log.min_level, setting_log_level(server_setting(s, SETTING_log_min_messages).i));
    atomic_store(&l->file, f);
    l->output = log_output_new(&l->log, s, l->is_for_new_directory);
    return l->output != NULL ? ST_OK : err_set(err, ST_OUT_OF_MEMORY, NULL);
}

void program_log_rotate(ProgramLog *l, ServerSettings *s)
{
    const LogControl *control = log_control(&l->log);
    program_log_reopen(l, s);
    (void)control->rotate(control->arg);
}

void program_log_set_level(ProgramLog *l, int64_t word)
{
    atomic_store(&l->log.min_level, setting_log_level(word));
}

Status program_settings(const char *dir, const char *const *given, uint32_t n_given, Budget *budget, Error *err,
                        ServerSettings **out_settings)
{
    StrBuf conf, altered;
    ServerSettings *s = NULL;
    strbuf_init(&conf, budget);
    strbuf_init(&altered, budget);
    read_conf(dir, CONF_NAME, &conf);
    read_conf(dir, AUTO_CONF_NAME, &altered);
    Status st = text_file_decode(&conf, CONF_NAME, err);
    if (st == ST_OK) {
        st = text_file_decode(&altered, AUTO_CONF_NAME, err);
    }
    if (st == ST_OK) {
        st = server_settings_new(budget, err, &s);
    }
    if (st == ST_OK) {
        st = server_settings_load(s, strbuf_str(&conf), strbuf_str(&altered), false, NULL, NULL, err);
    }
    for (uint32_t i = 0; st == ST_OK && i < n_given; i++) {
        st = server_setting_set(s, str_from(given[2 * i]), str_from(given[2 * i + 1]), SETTING_FROM_COMMAND_LINE, err);
    }
    strbuf_done(&conf);
    strbuf_done(&altered);
    if (st != ST_OK) {
        server_settings_free(s);
        return st;
    }
    *out_settings = s;
    return ST_OK;
}
