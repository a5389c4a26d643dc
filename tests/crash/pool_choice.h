/*
 * The eviction policy and write strategy of a crash test's run. They follow from its seed, so that runs spread over the nine combinations and a
 * seed replays with its own. RDB_EVICTION and RDB_WRITE_STRATEGY, with the words of the settings, fix them for all runs.
 * With RDB_ENCRYPTION=on every store is encrypted from its creation.
 */
#ifndef RDB_TESTS_POOL_CHOICE_H
#define RDB_TESTS_POOL_CHOICE_H

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "storage/seal/master_keys.h"
#include "storage/storage.h"

enum { POOL_CHOICES = 3 };
static const char *const EVICTION_WORDS[POOL_CHOICES] = {"clock", "sampled_lru", "random"};
static const char *const WRITE_STRATEGY_WORDS[POOL_CHOICES] = {"write_back", "write_behind", "write_through"};

static inline unsigned pool_choice(const char *variable, const char *const *words, uint64_t otherwise)
{
    const char *word = getenv(variable);
    if (word == NULL || word[0] == '\0') {
        return (unsigned)(otherwise % POOL_CHOICES);
    }
    for (unsigned i = 0; i < POOL_CHOICES; i++) {
        if (strcmp(word, words[i]) == 0) {
            return i;
        }
    }
    fprintf(stderr, "%s must be %s, %s or %s\n", variable, words[0], words[1], words[2]);
    exit(2);
}

/* The same for all runs, and kept to the end of the program. Not for two threads at once the first time. */
static inline const MasterKeys *test_master_keys(void)
{
    static Budget budget;
    static MasterKeys *keys;
    if (keys == NULL) {
        const Str text = STR_LIT("000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f");
        budget_init(&budget, "master keys", NULL, 0, 0);
        const Status st = master_keys_parse(&budget, text, "the test", NULL, &keys);
        ASSERT(st == ST_OK);
    }
    return keys;
}

/* Sums of the seed's digits in base 3, for the tests choose other things by its last digit alone. Seeds 0 to 8 give all combinations. */
static inline void pool_choose(uint64_t seed, StoreConfig *c)
{
    c->eviction = (EvictionPolicy)pool_choice("RDB_EVICTION", EVICTION_WORDS, seed + seed / 9);
    c->write_strategy = (WriteStrategy)pool_choice("RDB_WRITE_STRATEGY", WRITE_STRATEGY_WORDS, seed + seed / 3);
    c->write_behind_us = 0; /* In every round of the page writer: the scheduler's clock hardly moves. */
    const char *encryption = getenv("RDB_ENCRYPTION");
    c->master_keys = encryption != NULL && strcmp(encryption, "on") == 0 ? test_master_keys() : NULL;
}

#endif
