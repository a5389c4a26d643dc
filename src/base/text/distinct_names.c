/*
 * base/text/distinct_names.c: see distinct_names.h. The console's export numbers in the same way (web/src/grid/export.ts).
 */
#include "base/text/distinct_names.h"

#include "base/map.h"
#include "base/rng.h"

/* Two names with one hash would only get a needless number. */
static uint64_t hash_of(Str name)
{
    uint64_t hash = name.len;
    for (size_t i = 0; i < name.len; i++) {
        hash = mix64(hash + (uint8_t)name.p[i]);
    }
    return hash >> 1; /* the map reserves the largest key */
}

/* `taken` maps a name to the last number that was appended to it, or to 0 until its first column has come. */
static bool take_name(U64Map *taken, Arena *arena, Str *io_name)
{
    const Str given = *io_name;
    uint64_t number = 0, unused = 0;
    (void)u64map_get(taken, hash_of(given), &number);
    if (number == 0) {
        return u64map_put(taken, hash_of(given), 1);
    }
    while (u64map_get(taken, hash_of(*io_name), &unused)) {
        const char *numbered = arena_printf(arena, "%.*s_%u", (int)given.len, given.p, (unsigned)++number);
        if (numbered == NULL) {
            return false;
        }
        *io_name = str_from(numbered);
    }
    return u64map_put(taken, hash_of(*io_name), 1) && u64map_put(taken, hash_of(given), number);
}

bool names_make_distinct(Str *names, uint32_t n, Arena *arena, Budget *budget)
{
    U64Map taken;
    bool has_memory = true;
    u64map_init(&taken, budget);
    for (uint32_t i = 0; i < n && has_memory; i++) {
        has_memory = u64map_put(&taken, hash_of(names[i]), 0);
    }
    for (uint32_t i = 0; i < n && has_memory; i++) {
        has_memory = take_name(&taken, arena, &names[i]);
    }
    u64map_done(&taken);
    return has_memory;
}
