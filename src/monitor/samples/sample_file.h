/*
 * monitor/samples/sample_file.h: up to an hour of samples, in memory and in a slot. Private to this folder.
 */
#ifndef RDB_MONITOR_SAMPLES_SAMPLE_FILE_H
#define RDB_MONITOR_SAMPLES_SAMPLE_FILE_H

#include "sysinfo/statement_stats/statement_table.h"
#include "storage/seal/sample_slots.h"

/* In the order of the columns of rustdb_metric_history, and of the files. */
typedef enum Figure {
    /* The increases of counters. */
    FIGURE_STATEMENTS,
    FIGURE_ERRORS,
    FIGURE_TRANSACTIONS,
    FIGURE_ROLLBACKS,
    FIGURE_ROWS_READ,
    FIGURE_ROWS_INSERTED,
    FIGURE_ROWS_UPDATED,
    FIGURE_ROWS_DELETED,
    FIGURE_BUFFER_HITS,
    FIGURE_BUFFER_MISSES,
    FIGURE_TEMP_BYTES,
    FIGURE_WAL_BYTES,
    FIGURE_LOCK_WAITS,
    FIGURE_DEADLOCKS,
    FIGURE_STATEMENT_US,
    FIGURE_CPU_US,
    COUNTED_FIGURES,
    FIGURE_P99_US = COUNTED_FIGURES,
    /* Values at the end of the interval. */
    FIGURE_SESSIONS,
    FIGURE_ACTIVE_SESSIONS,
    FIGURE_WAITING_SESSIONS,
    FIGURE_IDLE_IN_TRANSACTION,
    FIGURE_MEMORY_BYTES,
    FIGURE_DISK_AVAILABLE_BYTES,
    FIGURES
} Figure;

enum { SAMPLES_PER_FILE = 60, FIGURE_UNKNOWN = -1 };

typedef struct SampledStatement {
    StatementKey key;
    uint64_t calls, total_us, max_us, rows;
    uint64_t counts[USAGE_COUNTS];
    uint32_t text_at; /* in SampleFile.texts */
    uint16_t text_len, is_cut;
} SampledStatement;

typedef struct Sample {
    int64_t start_us, end_us; /* since 2000 */
    uint32_t is_idle, n_statements;
    int64_t figures[FIGURES];
    SampledStatement statements[TOP_STATEMENTS];
} Sample;

typedef struct SampleFile {
    uint64_t number; /* counts the files of the directory; modulo SAMPLE_SLOTS it is the slot */
    VEC(Sample) samples;
    StrBuf texts;
} SampleFile;

/* Initializes a file without samples, in memory. */
void sample_file_init(SampleFile *f, Budget *budget);
/* Frees the file's memory. */
void sample_file_done(SampleFile *f);
/* Appends the sample with these statements. A full file first becomes its empty successor. */
STATUS sample_file_add(Ctx *cx, SampleFile *f, const Sample *sample, StatementRows top);
/* Writes the file, with a checksum, to the slot that its number selects. */
STATUS sample_file_write(Ctx *cx, Store *store, const SampleFile *f);
/*
 * Replaces *f by the file in a slot. Returns ST_END if the slot is empty, and ST_CORRUPTED if its file is damaged.
 * After any failure *f has no samples.
 */
STATUS sample_file_read(Ctx *cx, Store *store, uint32_t slot, SampleFile *f);

/* Returns the text of one of the file's statements. */
static inline Str sample_file_text(const SampleFile *f, const SampledStatement *statement)
{
    return (Str){f->texts.p + statement->text_at, statement->text_len};
}

#endif
