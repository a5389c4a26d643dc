/*
 * os/io_meter.h: how long the I/O of a directory takes, including the calls that have not returned.
 *
 * A thread that waits for a disk cannot report that. So each call leaves its start time in a slot, where another thread
 * can read it. No function here takes a lock or waits.
 */
#ifndef RDB_OS_IO_METER_H
#define RDB_OS_IO_METER_H

#include "os/file.h"

typedef enum IoClass {
    IO_CLASS_WAL,    /* writes and syncs in wal/ */
    IO_CLASS_WRITES, /* all other writes and syncs */
    IO_CLASS_READS,
    IO_CLASSES
} IoClass;

enum { IO_METER_SLOTS = 32 }; /* for each class; further calls at one time are counted only when they return */

/* All zero at first. The fields are private. */
typedef struct IoMeter {
    _Atomic int64_t begun_us[IO_CLASSES][IO_METER_SLOTS]; /* 0 = free */
    _Atomic int64_t calls[IO_CLASSES], spent_us[IO_CLASSES];
    _Atomic int64_t bytes;
    _Atomic int64_t disk_reads, disk_read_us, disk_read_bytes;
} IoMeter;

/* The reads that were too long for a cache. */
typedef struct DiskReads {
    int64_t calls, spent_us, bytes;
} DiskReads;

/* The sums only rise. */
typedef struct IoReading {
    int64_t calls[IO_CLASSES], spent_us[IO_CLASSES]; /* without the quick writes, which a cache may have taken */
    int64_t pending_us[IO_CLASSES];                  /* the age of the oldest call that has not returned */
    int64_t bytes;                                   /* without the quick reads, which a cache may have served */
    DiskReads disk_reads;
} IoReading;

/* Measures the I/O of `v` from now on; NULL ends that. No I/O may be running. Several directories may share a meter. */
void vfs_set_meter(Vfs *v, IoMeter *meter);
/* Returns the meter's sums, and the age of the oldest pending call of each class. */
IoReading io_meter_read(IoMeter *meter);

/* ---- for the file layer ---- */

typedef struct IoCall {
    IoMeter *meter; /* NULL = it is not measured */
    _Atomic int64_t *slot;
    int64_t begun_us;
    IoClass io_class;
} IoCall;

/* Notes the start time of a call in a free slot of the meter, which must not be NULL. Callers use io_call_begin. */
IoCall io_call_start(IoMeter *meter, IoClass io_class);
/* Adds a measured call's time and bytes to the sums, and frees its slot. Callers use io_call_end. */
void io_call_finish(const IoCall *call, size_t bytes);

/* Starts to measure an I/O call. If `meter` is NULL, the call is not measured. */
static inline IoCall io_call_begin(IoMeter *meter, IoClass io_class)
{
    return meter != NULL ? io_call_start(meter, io_class) : (IoCall){0};
}

/* Ends the measurement of a call that has transferred `bytes`, which is 0 for a sync. */
static inline void io_call_end(const IoCall *call, size_t bytes)
{
    if (call->meter != NULL) {
        io_call_finish(call, bytes);
    }
}

#endif
