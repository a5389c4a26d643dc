/*
 * cli/key_option.h: the option --key-file of the commands that open a data directory.
 */
#ifndef RDB_CLI_KEY_OPTION_H
#define RDB_CLI_KEY_OPTION_H

#include <limits.h>

/* A row of a table of options, which stores into the string `variable`. */
/* clang-format off */
#define KEY_FILE_OPTION(variable)                                                                                      \
    {"key-file", 0, "FILE", "master keys of an encrypted data directory, one a line\n"                                 \
     "(as its rustdb.conf says)", &(variable), NULL, false}
/* clang-format on */

/*
 * The value of encryption_key_file for the option's value, in `buffer`; NULL for NULL. The option is relative to the working
 * directory, and the setting to the data directory.
 */
const char *key_file_setting(const char *option, char buffer[PATH_MAX]);
/* For a command that reads the keys twice: a pipe is copied into memory. The reader reports any failure. */
const char *key_file_rereadable(const char *option);

#endif
