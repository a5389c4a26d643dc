/*
 * base/not_replicated.c: lets the program link while txn/replay and storage/entries have only their headers. Every engine is then a
 * single server. The definitions are weak and in the last library, so the real ones replace them.
 */
#include "base/check.h"
#include "base/status.h"

#define SINGLE_SERVER_GIVES_ZERO(name)                                                                                 \
    int name(void);                                                                                                    \
    __attribute__((weak)) int name(void)                                                                               \
    {                                                                                                                  \
        return 0;                                                                                                      \
    }
#define ONLY_FOR_REPLICAS(name)                                                                                        \
    void name(void);                                                                                                   \
    __attribute__((weak)) void name(void)                                                                              \
    {                                                                                                                  \
        UNREACHABLE();                                                                                                 \
    }

SINGLE_SERVER_GIVES_ZERO(txn_is_replicated)
SINGLE_SERVER_GIVES_ZERO(txn_is_follower)
SINGLE_SERVER_GIVES_ZERO(txn_log_note)
ONLY_FOR_REPLICAS(txn_log_free_note)
ONLY_FOR_REPLICAS(txn_next_note)
ONLY_FOR_REPLICAS(txn_open_follower)
ONLY_FOR_REPLICAS(txn_promote)
ONLY_FOR_REPLICAS(txn_replay_deadline_us)
ONLY_FOR_REPLICAS(txn_replay_start)
ONLY_FOR_REPLICAS(txn_replay_stop)
ONLY_FOR_REPLICAS(txn_replayed_lsn)
ONLY_FOR_REPLICAS(txn_set_replay_delay)
ONLY_FOR_REPLICAS(txn_wait_losers)
ONLY_FOR_REPLICAS(txn_wait_replayed)
ONLY_FOR_REPLICAS(entry_log_bounds)
