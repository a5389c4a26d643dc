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
 * Returns the value of encryption_key_file for the option's value. The option is relative to the working directory and
 * the setting to the data directory, so a relative path is made absolute in `buffer`. Returns `option` itself if it is
 * NULL or absolute, or cannot be made so.
 */
const char *key_file_setting(const char *option, char buffer[PATH_MAX]);
/*
 * Returns a path from which the keys can be read more than once. If `option` names a pipe, its content is copied to a
 * file in memory, whose path is returned in a static buffer. Otherwise, and after any failure, it returns `option`, and
 * the reader reports the problem.
 */
const char *key_file_rereadable(const char *option);

#endif
