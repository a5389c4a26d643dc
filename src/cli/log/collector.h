/*
 * cli/log/collector.h: the files of logging_collector, and their rotation.
 *
 * There is no collecting process: each thread appends its messages itself, with one write each. A format keeps the
 * number of its descriptor, and a rotation points that number to the new file with dup3. So writers take no lock, and
 * a signal handler can log. The first writer that finds a rotation due performs it, while the others go on.
 */
#ifndef RDB_CLI_LOG_COLLECTOR_H
#define RDB_CLI_LOG_COLLECTOR_H

#include <limits.h>
#include <sys/types.h>

#include "base/observe/log_record.h"
#include "types/datetime/timezone.h"

/* The settings of the files. They do not change, and live as long as the collector. */
typedef struct CollectorOptions {
    unsigned destinations;     /* a bit for each LogDestination; 0 = the collector is off */
    const char *directory;     /* log_directory */
    const char *path;          /* the same, resolved from the data directory */
    const char *home;          /* the data directory, or NULL */
    const char *name_pattern;  /* log_filename */
    const TimeZone *zone;      /* NULL = UTC */
    int64_t age_s, size_bytes; /* after which files are rotated; 0 = never */
    mode_t mode;
    bool truncates;
} CollectorOptions;

typedef struct CollectorFile {
    _Atomic int fd; /* -1 until the first file of this format is open */
    _Atomic int64_t bytes;
    _Atomic uint64_t n_switches;     /* how often the descriptor has got another file */
    _Atomic int64_t retry_s;         /* no rotation by size is tried before this time */
    const CollectorOptions *options; /* by which it was opened */
    char name[NAME_MAX + 1];
} CollectorFile;

typedef struct Collector {
    _Atomic bool is_busy; /* a thread rotates or reads names: it guards `options` and `name` of the files */
    const CollectorOptions *_Atomic options; /* NULL until it is configured */
    _Atomic int64_t due_s;                   /* of the next rotation by age */
    CollectorFile files[LOG_DESTINATIONS];
    Log *log; /* is told of files that cannot be opened */
} Collector;

void collector_init(Collector *c, Log *log);
void collector_done(Collector *c);

/* Applies other options. It opens the files of new formats, and new files if the directory or the pattern differs. */
void collector_configure(Collector *c, const CollectorOptions *options);

/* Returns whether a file of this format is being written. */
bool collector_has(Collector *c, LogDestination destination);

/* Appends a message to the file, which collector_has. Returns false if it could not be written. */
bool collector_write(Collector *c, LogDestination destination, const char *message, size_t len);

/* Begins new files now. Returns false if the collector is off. */
bool collector_rotate(Collector *c);

/* Appends the file's path, which is relative if log_directory is. Returns false if there is no such file. */
bool collector_current_file(Collector *c, LogDestination destination, StrBuf *out);

/* Opens a file for appending. A new one gets `mode` whatever the umask. Returns -1 with errno on failure. */
int log_file_open(const char *path, mode_t mode);

#endif
