/*
 * storage/wal/wal_facts.h: what monitors ask about the control file and the segments of the WAL.
 */
#ifndef RDB_STORAGE_WAL_WAL_FACTS_H
#define RDB_STORAGE_WAL_WAL_FACTS_H

#include "storage/storage.h"

typedef struct ControlFacts {
    Lsn checkpoint, redo;
    uint64_t redo_segment;
    int64_t checkpoint_us; /* since 1970: when the last checkpoint ended, or else when the store was opened */
    uint32_t segment_bytes;
} ControlFacts;

/* Reads the control file. It does not wait for a checkpoint that is running. */
STATUS store_control_facts(Ctx *cx, Store *s, ControlFacts *out_facts);

typedef struct SegmentOffset {
    uint64_t segment;
    uint32_t offset; /* about how much of the segment lies before the LSN; less than the size of a segment */
} SegmentOffset;

/*
 * Returns the segment that holds `lsn`: the start of the oldest one if that has been recycled, and the durable end of the
 * newest if it is not durable yet.
 */
SegmentOffset store_segment_of(Store *s, Lsn lsn);

/* Gives the full segments that the archive still needs: those from *out_first to below *out_end. */
void store_unarchived_segments(Store *s, uint64_t *out_first, uint64_t *out_end);

#endif
