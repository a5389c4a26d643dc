/*
 * base/not_replicated.c: lets the program link while txn/replay and storage/entries have only their headers. Every engine is then a
 * single server. The definitions are weak and in the last library, so the real ones replace them.
 */
#include "base/check.h"
#include "base/status.h"

#define ONLY_FOR_REPLICAS(name)                                                                                        \
    void name(void);                                                                                                   \
    __attribute__((weak)) void name(void)                                                                              \
    {                                                                                                                  \
        UNREACHABLE();                                                                                                 \
    }

ONLY_FOR_REPLICAS(entry_log_bounds)
ONLY_FOR_REPLICAS(entry_log_follow)
ONLY_FOR_REPLICAS(entry_reader_open)
ONLY_FOR_REPLICAS(entry_reader_close)
ONLY_FOR_REPLICAS(entry_reader_next)
ONLY_FOR_REPLICAS(entry_reader_wait)
ONLY_FOR_REPLICAS(entry_reader_wake)
