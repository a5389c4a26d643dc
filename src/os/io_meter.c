/*
 * os/io_meter.c: see io_meter.h.
 */
#include "os/io_meter.h"

#include "os/vfs_ops.h"

enum { QUICK_US = 10 * 1000 };

void vfs_set_meter(Vfs *v, IoMeter *meter)
{
    v->meter = meter;
}

IoCall io_call_start(IoMeter *meter, IoClass io_class)
{
    IoCall call = {.meter = meter, .begun_us = os_monotonic_us(), .io_class = io_class};
    for (unsigned i = 0; i < IO_METER_SLOTS && call.slot == NULL; i++) {
        _Atomic int64_t *slot = &meter->begun_us[io_class][i];
        int64_t unused = 0;
        if (atomic_load(slot) == 0 && atomic_compare_exchange_strong(slot, &unused, call.begun_us | 1)) {
            call.slot = slot;
        }
    }
    return call;
}

void io_call_finish(const IoCall *call, size_t bytes)
{
    IoMeter *meter = call->meter;
    const int64_t spent_us = os_monotonic_us() - call->begun_us;
    const bool reads = call->io_class == IO_CLASS_READS, is_quick = spent_us < QUICK_US;
    if (reads || bytes == 0 || !is_quick) {
        atomic_fetch_add(&meter->spent_us[call->io_class], spent_us);
        atomic_fetch_add(&meter->calls[call->io_class], 1);
    }
    if (!reads || !is_quick) {
        atomic_fetch_add(&meter->bytes, (int64_t)bytes);
    }
    if (reads && !is_quick) {
        atomic_fetch_add(&meter->disk_read_us, spent_us);
        atomic_fetch_add(&meter->disk_read_bytes, (int64_t)bytes);
        atomic_fetch_add(&meter->disk_reads, 1);
    }
    if (call->slot != NULL) {
        atomic_store(call->slot, 0);
    }
}

IoReading io_meter_read(IoMeter *meter)
{
    const int64_t now_us = os_monotonic_us();
    IoReading reading = {.bytes = atomic_load(&meter->bytes),
                         .disk_reads = {atomic_load(&meter->disk_reads), atomic_load(&meter->disk_read_us),
                                        atomic_load(&meter->disk_read_bytes)}};
    for (IoClass c = 0; c < IO_CLASSES; c++) {
        reading.calls[c] = atomic_load(&meter->calls[c]);
        reading.spent_us[c] = atomic_load(&meter->spent_us[c]);
        for (unsigned i = 0; i < IO_METER_SLOTS; i++) {
            const int64_t begun_us = atomic_load(&meter->begun_us[c][i]);
            if (begun_us != 0 && now_us - begun_us > reading.pending_us[c]) {
                reading.pending_us[c] = now_us - begun_us;
            }
        }
    }
    return reading;
}
