/*
 * session/notify/notify_file.h: notifications in a temporary file, written once and read from start to end.
 *
 * A file holds the notifications of one large transaction, or the oldest of a database's queue. Each is a NotifyHead
 * followed by its text. The *text* of a notification is one string: a byte with the length of the channel's name, that
 * name, and the payload.
 */
#ifndef RDB_SESSION_NOTIFY_NOTIFY_FILE_H
#define RDB_SESSION_NOTIFY_NOTIFY_FILE_H

#include "os/temp.h"
#include "session/core.h"

typedef struct NotifyHead {
    uint64_t number; /* ascending within a file; the serial number less NotifyFile.base_serial */
    Lsn gate;
    int32_t pid;
    uint32_t text_bytes; /* with the final zero */
} NotifyHead;
STATIC_ASSERT(sizeof(NotifyHead) == 24, "a head has no padding");

typedef struct NotifyRecord {
    NotifyHead head;
    const char *text;
} NotifyRecord;

enum {
    NOTIFY_TEXT_BYTES_MAX = NOTIFY_CHANNEL_BYTES + NOTIFY_PAYLOAD_BYTES,
    NOTIFY_RECORD_BYTES_MAX = sizeof(NotifyHead) + NOTIFY_TEXT_BYTES_MAX,
    NOTIFY_BUFFER_BYTES = 32 * 1024,
    CHANNEL_FILTER_WORDS = 32,
};

static inline Str notify_text_channel(const char *text)
{
    return (Str){text + 1, (uint8_t)text[0]};
}

static inline const char *notify_text_payload(const char *text)
{
    return text + 1 + (uint8_t)text[0];
}

/* Returns a hash of the bytes. Hashes with different seeds are independent. */
uint64_t notify_hash(Str bytes, uint64_t seed);

/* A Bloom filter of channels, with one bit for each. */
typedef struct ChannelFilter {
    uint64_t words[CHANNEL_FILTER_WORDS];
} ChannelFilter;

void channel_filter_add(ChannelFilter *f, Str channel);
/* Returns false only if the two have no channel in common. */
bool channel_filters_overlap(const ChannelFilter *a, const ChannelFilter *b);

/* One thread writes it. Once it is in a queue only `references` changes, and any number of threads read it. */
typedef struct NotifyFile {
    NotifyHub *hub;
    TempFile *temp;
    uint64_t bytes;
    uint64_t reserved_bytes; /* of hub->file_room */
    ChannelFilter channels;
    uint64_t base_serial;
    Lsn gate; /* of all its notifications, beside their own */
    _Atomic uint32_t references;
} NotifyFile;

/* Creates an empty file with one reference. */
STATUS notify_file_new(Ctx *cx, NotifyHub *hub, NotifyFile **out_file);
/* Drops a reference; the last one removes the file. NULL is allowed. The caller must hold no mutex. */
void notify_file_release(NotifyFile *f);
/* Counts `bytes` against the limit of all queues' files until the file is removed. Fails with 54000 beyond it. */
STATUS notify_file_reserve(Ctx *cx, NotifyFile *f, uint64_t bytes);

/* Appends to a file through a buffer. A zeroed one may be given to notify_writer_done. */
typedef struct NotifyWriter {
    Ctx *cx;
    NotifyFile *file;
    char *buffer; /* [NOTIFY_BUFFER_BYTES] */
    size_t buffered;
} NotifyWriter;

STATUS notify_writer_init(NotifyWriter *w, Ctx *cx, NotifyFile *file);
/* Frees the buffer, without writing it. */
void notify_writer_done(NotifyWriter *w);
/* Copies a record into the buffer, without I/O. Returns false if it does not fit; it always fits an empty buffer. */
MUST_CHECK bool notify_writer_buffer(NotifyWriter *w, const NotifyRecord *record);
/* Appends a record, and writes the buffer first if it is full. */
STATUS notify_writer_put(NotifyWriter *w, const NotifyRecord *record);
STATUS notify_writer_flush(NotifyWriter *w);

/* Reads a file from `at` on. The caller sets the first four fields and zeroes the others. */
typedef struct NotifyReader {
    const NotifyFile *file;
    uint64_t at; /* where the next record begins */
    char *buffer;
    size_t buffer_bytes; /* at least NOTIFY_RECORD_BYTES_MAX */
    Str unread;          /* the part of the buffer that holds the file from `at` on */
} NotifyReader;

/* Reads the next record, whose text is valid until the next call. Returns ST_END after the last. */
STATUS notify_reader_next(Ctx *cx, NotifyReader *r, NotifyRecord *out_record);

/* Calls `fn` for each record of the file, until it fails. */
STATUS notify_file_each(Ctx *cx, const NotifyFile *f, Status (*fn)(void *arg, const NotifyRecord *record), void *arg);

/*
 * Replaces *io_file by a file with only the first of all records that have the same text, if there are any others
 * (notify_duplicates.c). The records are numbered below `n_numbers`. It heeds interrupts.
 */
STATUS notify_file_remove_duplicates(Ctx *cx, NotifyFile **io_file, uint64_t n_numbers);

#endif
