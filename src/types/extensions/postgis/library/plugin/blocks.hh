/*
 * types/extensions/postgis/library/plugin/blocks.hh: the set of blocks that GEOS has allocated in one run of a thread.
 *
 * It is a hash table with linear probing. An entry counts only if it has the table's generation, so emptying the table
 * takes constant time. It has no constructor or destructor, which would make each access to a thread's copy slower.
 */
#ifndef RDB_TYPES_POSTGIS_PLUGIN_BLOCKS_HH
#define RDB_TYPES_POSTGIS_PLUGIN_BLOCKS_HH

#include <cstdint>
#include <cstdlib>

class Blocks
{
  public:
    struct Entry {
        void *block;
        uint32_t generation;
        uint32_t bytes : 31, is_array : 1;
    };

    bool is_full() const { return 2 * count >= capacity; }

    /* Doubles the table if there is memory for that, and returns the bytes that it has gained. */
    [[gnu::noinline]] int64_t grow()
    {
        const Blocks old = *this;
        const size_t larger = capacity == 0 ? CAPACITY_KEPT : 2 * capacity;
        auto *fresh = static_cast<Entry *>(calloc(larger, sizeof(Entry)));
        if (fresh == nullptr) {
            return 0;
        }
        entries = fresh;
        capacity = larger;
        count = 0;
        generation = 1;
        old.each([this](const Entry &e) { add(e.block, e.bytes, e.is_array); });
        free(old.entries);
        return int64_t(old.capacity * sizeof(Entry));
    }

    /* Adds a block, unless the table is full or the block has 2 GB. A block that is left out is only never swept. */
    void add(void *block, size_t bytes, bool is_array)
    {
        if (is_full() || bytes > BYTES_MAX) {
            return;
        }
        size_t i = home(block);
        while (is_used(i)) {
            i = next(i);
        }
        entries[i] = {block, generation, uint32_t(bytes) & BYTES_MAX, is_array};
        count++;
    }

    /* Removes a block and returns its size, or 0 if it is not in the set. */
    size_t remove(const void *block)
    {
        if (count == 0) {
            return 0;
        }
        for (size_t i = home(block); is_used(i); i = next(i)) {
            if (entries[i].block == block) {
                const size_t bytes = entries[i].bytes;
                close_gap(i);
                return bytes;
            }
        }
        return 0;
    }

    template <typename Visit> void each(Visit visit) const
    {
        for (size_t i = 0; i < capacity && count > 0; i++) {
            if (is_used(i)) {
                visit(entries[i]);
            }
        }
    }

    /* Empties the set, and frees a table that has grown. */
    void clear()
    {
        count = 0;
        if (++generation == 0 || capacity > CAPACITY_KEPT) {
            release();
        }
    }

    void release()
    {
        free(entries);
        *this = {};
    }

  private:
    static constexpr size_t CAPACITY_KEPT = 2048;
    static constexpr uint32_t BYTES_MAX = INT32_MAX;
    static constexpr uint64_t GOLDEN_RATIO = 0x9e3779b97f4a7c15;

    size_t home(const void *block) const { return (uintptr_t(block) * GOLDEN_RATIO >> 32) & (capacity - 1); }
    size_t next(size_t i) const { return (i + 1) & (capacity - 1); }
    bool is_used(size_t i) const { return entries[i].generation == generation; }

    /* Moves back the entries whose search passes the gap (Knuth's algorithm R). */
    void close_gap(size_t gap)
    {
        for (size_t i = next(gap); is_used(i); i = next(i)) {
            if (((i - home(entries[i].block)) & (capacity - 1)) >= ((i - gap) & (capacity - 1))) {
                entries[gap] = entries[i];
                gap = i;
            }
        }
        entries[gap].generation = 0;
        count--;
    }

    Entry *entries;
    size_t capacity, count; /* the capacity is 0 or a power of two */
    uint32_t generation;    /* not 0 while there is a table */
};

#endif
