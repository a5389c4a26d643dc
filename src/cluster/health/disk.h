/*
 * cluster/health/disk.h: whether a node's disk hangs or is slow, from a series of measurements. It reads no clock.
 *
 * A *delay* is the duration of one call, as the number of bits of its milliseconds: 0 is below 1 ms or unknown, 7 is 64
 * to 127 ms. Nodes tell each other their delays, because a disk is slow only in comparison with others.
 */
#ifndef RDB_CLUSTER_HEALTH_DISK_H
#define RDB_CLUSTER_HEALTH_DISK_H

#include "os/io_meter.h"

enum {
    DISK_DELAY_SLOW = 7,     /* no disk with a lesser delay is slow */
    DISK_DELAY_DISTANCE = 3, /* between a slow disk and a far faster one: more than a factor of four */
    DISK_DELAY_MAX = 15,
};

typedef struct DiskDelays {
    uint8_t of[IO_CLASSES];
} DiskDelays;

typedef struct DiskSample {
    IoReading io;
    int64_t elapsed_us;     /* since the last sample */
    int64_t limit_us;       /* health_limit_us */
    bool awaits_writes;     /* transactions or replay wait for writes that normally run in the background */
    bool has_majority;      /* the other voters that answer form a majority */
    DiskDelays of_majority; /* the delays with which they would work */
} DiskSample;

typedef struct DiskTrend {
    int64_t unused_us; /* since a call has returned */
    int64_t bytes;     /* that the node has moved in that time */
    DiskReads reads;   /* in that time */
    bool was_awaited;  /* DiskSample.awaits_writes, at some point of that time */
    int64_t slow_us;   /* rises with slow samples up to the limit, and falls with others */
    bool is_slow;      /* from when slow_us reaches the limit until it is 0 again */
} DiskTrend;

/* The state that disk_judge keeps between samples. It is all zero at first, except for `io`. */
typedef struct DiskState {
    IoReading io; /* of the last sample */
    DiskTrend trends[IO_CLASSES];
    DiskDelays delays;
    bool hangs, is_slow;
} DiskState;

/* Adds a sample to *io_state, and updates its delays and its verdicts `hangs` and `is_slow`. */
void disk_judge(DiskState *io_state, const DiskSample *sample);

/* Returns the greatest delay of any I/O class. */
uint8_t disk_worst_delay(DiskDelays delays);

#endif
