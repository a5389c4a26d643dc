/*
 * cluster/health/disk.c: see disk.h.
 */
#include "cluster/health/disk.h"

#include "base/check.h"
#include "base/minmax.h"

enum {
    SLOW_CALL_US = 100 * 1000,
    SAMPLE_WEIGHT_US_MAX = 1000 * 1000, /* so a single long call makes no disk slow */
    BUSY_BYTES_PER_US = 4,
    LONG_SYNC_US = 500 * 1000,
    READS_PER_SYNC = 4, /* on a busy disk a sync waits in the queue a few times, and a read once */
    FORGET_AFTER_US = 60 * 1000 * 1000,
    AWAITED_WRITE_EXTRA_US = 1500 * 1000, /* a sync of the data file covers many pages */
    BACKGROUND_WRITE_LIMITS = 10,
};

static int64_t lesser(int64_t a, int64_t b)
{
    return MIN(a, b);
}

static uint8_t delay_of(int64_t us)
{
    uint8_t bits = 0;
    for (int64_t ms = us / 1000; ms > 0 && bits < DISK_DELAY_MAX; ms /= 2) {
        bits++;
    }
    return bits;
}

uint8_t disk_worst_delay(DiskDelays delays)
{
    uint8_t worst = 0;
    for (IoClass c = 0; c < IO_CLASSES; c++) {
        worst = delays.of[c] > worst ? delays.of[c] : worst;
    }
    return worst;
}

/* H3. A commit's own sync is not judged here: it holds up the Raft thread. */
static bool hangs(const DiskSample *s, IoClass c)
{
    if (c == IO_CLASS_READS) {
        return s->io.pending_us[c] >= s->limit_us;
    }
    return s->io.pending_us[c] >=
           (s->awaits_writes ? s->limit_us + AWAITED_WRITE_EXTRA_US : BACKGROUND_WRITE_LIMITS * s->limit_us);
}

static void add_slowness(DiskTrend *t, int64_t us, int64_t limit_us)
{
    t->slow_us = t->slow_us + us > 0 ? lesser(t->slow_us + us, limit_us) : 0;
    t->is_slow = t->slow_us == limit_us || (t->is_slow && t->slow_us > 0);
}

/* The mean. But one sync of the data file decides how long a batch of many writes takes. */
static int64_t typical_call_us(const DiskState *d, const DiskSample *s, IoClass c)
{
    const int64_t mean_us = (s->io.spent_us[c] - d->io.spent_us[c]) / (s->io.calls[c] - d->io.calls[c]);
    const int64_t oldest_us = d->io.pending_us[c];
    const bool has_oldest_returned = s->io.pending_us[c] < oldest_us;
    return c == IO_CLASS_WRITES && has_oldest_returned && oldest_us > mean_us ? oldest_us : mean_us;
}

/* H3. Reads that are far quicker than a long sync of the WAL show that they are not what it waits for. */
static int64_t competing_bytes(const DiskTrend *t, IoClass c, int64_t call_us)
{
    const bool outlasts_reads =
        c == IO_CLASS_WAL && call_us >= LONG_SYNC_US && call_us * t->reads.calls > READS_PER_SYNC * t->reads.spent_us;
    return outlasts_reads ? t->bytes - t->reads.bytes : t->bytes;
}

static void add_traffic(DiskTrend *t, const IoReading *before, const IoReading *now)
{
    t->bytes += now->bytes - before->bytes;
    t->reads.calls += now->disk_reads.calls - before->disk_reads.calls;
    t->reads.spent_us += now->disk_reads.spent_us - before->disk_reads.spent_us;
    t->reads.bytes += now->disk_reads.bytes - before->disk_reads.bytes;
}

/* H2, H3. A disk that moves much data is busy, and that load would follow the lead to the next node. */
static void note_calls(DiskState *d, const DiskSample *s, IoClass c)
{
    DiskTrend *t = &d->trends[c];
    const int64_t spent_us = s->io.spent_us[c] - d->io.spent_us[c];
    const int64_t call_us = typical_call_us(d, s, c);
    const uint8_t delay = delay_of(call_us);
    const bool is_usual = s->has_majority && delay < s->of_majority.of[c] + DISK_DELAY_DISTANCE;
    const bool is_busy = competing_bytes(t, c, call_us) >= BUSY_BYTES_PER_US * t->unused_us;
    const bool counts = s->has_majority && !is_busy && (c != IO_CLASS_WRITES || t->was_awaited);
    if (call_us < SLOW_CALL_US && s->io.pending_us[c] >= SLOW_CALL_US) {
        return; /* The quick calls went to a cache, or to another disk. */
    }
    if (call_us < SLOW_CALL_US || is_usual || (is_busy && !t->is_slow)) {
        add_slowness(t, -lesser(t->unused_us, SAMPLE_WEIGHT_US_MAX), s->limit_us);
    } else if (counts) {
        add_slowness(t, lesser(lesser(spent_us, t->unused_us), SAMPLE_WEIGHT_US_MAX), s->limit_us);
    }
    d->delays.of[c] = (uint8_t)(delay >= d->delays.of[c] ? delay : (delay + d->delays.of[c]) / 2);
    *t = (DiskTrend){.slow_us = t->slow_us, .is_slow = t->is_slow};
}

void disk_judge(DiskState *io_state, const DiskSample *sample)
{
    DiskState *d = io_state;
    ASSERT(sample->elapsed_us >= 0 && sample->limit_us > SAMPLE_WEIGHT_US_MAX);
    d->hangs = d->is_slow = false;
    for (IoClass c = 0; c < IO_CLASSES; c++) {
        const uint8_t pending = delay_of(sample->io.pending_us[c]);
        d->trends[c].unused_us += sample->elapsed_us;
        add_traffic(&d->trends[c], &d->io, &sample->io);
        d->trends[c].was_awaited |= sample->awaits_writes;
        if (sample->io.calls[c] > d->io.calls[c]) {
            note_calls(d, sample, c);
        } else if (d->trends[c].unused_us >= FORGET_AFTER_US) {
            d->trends[c] = (DiskTrend){0};
            d->delays.of[c] = 0;
        }
        d->delays.of[c] = pending > d->delays.of[c] ? pending : d->delays.of[c];
        d->hangs |= hangs(sample, c);
        d->is_slow |= d->trends[c].is_slow;
    }
    d->io = sample->io;
}
