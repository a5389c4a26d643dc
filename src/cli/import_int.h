/*
 * cli/import_int.h: what the parts of `rustdb import` and \import share: the command line (import.c), the file with its
 * progress line (import_file.c), and the transaction (import_load.c).
 */
#ifndef RDB_CLI_IMPORT_INT_H
#define RDB_CLI_IMPORT_INT_H

#include <limits.h>

#include "cli/shell_state.h"
#include "import/import.h"

typedef struct ImportJob {
    const char *path;  /* "-": standard input */
    const char *table; /* NULL: named after the file */
    bool dry_run;
    ImportOptions options;
} ImportJob;

typedef struct ImportFile {
    ImportSource source; /* set by import_file_prepare */
    Shell *shell;
    int fd;
    char folder[PATH_MAX]; /* its path, if the file is a folder; otherwise empty */
    uint64_t start;        /* the offset of the first byte; standard input need not stand at 0 */

    const char *activity; /* shown with the progress; NULL: no progress is shown */
    int64_t next_show_us;
    bool on_terminal, shown;
} ImportFile;

/* ---- import_file.c ---- */

/*
 * Opens the file or folder at `path`. "-" is standard input, and a leading "~/" is the home directory. The caller must
 * call import_file_close even if this fails.
 */
STATUS import_file_open(ImportFile *f, const char *path, Error *err);
/* Copies input that cannot be read twice, such as a pipe, to a temporary file. Reads fail after Ctrl-C in `shell`. */
STATUS import_file_prepare(ImportFile *f, Shell *shell, Error *err);
/* Goes on to another regular file, of the folder. */
STATUS import_file_switch(ImportFile *f, const char *path, Error *err);
/* Names what the next reads are for, or NULL, and takes the progress line off the screen. */
void import_file_activity(ImportFile *f, const char *activity);
/* Closes the file if it is open. */
void import_file_close(ImportFile *f);
/* Fails with 57014 (query_canceled) if the shell has been stopped or canceled. */
STATUS import_check_canceled(const Shell *s, Error *err);

/* ---- import_load.c ---- */

/* Loads all of an open file or nothing, and says which. */
void import_run(Shell *s, const ImportJob *job, ImportFile *file);
/* Copies an error with its texts made safe for a terminal. */
void import_visible_error(const Error *from, Error *out_error);

#endif
