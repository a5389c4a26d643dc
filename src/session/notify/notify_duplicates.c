/*
 * session/notify/notify_duplicates.c: removes the duplicates from a file of notifications (see notify_file.h).
 *
 * Key idea: hybrid hashing. A pass reads a file and keeps the texts that it meets in a hash table. Once the table is
 * full, texts that are not in it go to partitions by their hash, and each partition gets a pass of its own. Equal texts
 * stay together and in order, so the first of them is the one that a table keeps. A bitmap collects the numbers of all
 * others, and the file is copied without them.
 *
 * Each pass has a random seed, so no choice of payloads keeps the partitions from shrinking by their fan-out.
 */
#include "base/minmax.h"
#include "base/work.h"
#include "os/thread.h"
#include "session/notify/notify_file.h"

enum { PARTITIONS_MAX = 32, ARENA_BYTES = 16 * 1024 };

typedef struct Duplicates {
    Ctx *cx;
    NotifyHub *hub;
    uint64_t *bitmap; /* by number; NULL until one is found */
    size_t bitmap_bytes;
    NotifyWriter copy;
} Duplicates;

typedef struct Pass {
    Duplicates *found;
    uint64_t seed;
    uint64_t read_bytes, file_bytes;
    U64Map table; /* hash -> text in `texts`; a text whose hash is taken uses the next free one */
    Arena texts;
    uint32_t n_partitions; /* 0 until the table is full */
    NotifyFile *partitions[PARTITIONS_MAX];
    NotifyWriter writers[PARTITIONS_MAX];
} Pass;

static Status mark(Duplicates *d, uint64_t number)
{
    if (d->bitmap == NULL) {
        d->bitmap = mem_alloc0(d->cx->budget, d->bitmap_bytes);
        if (d->bitmap == NULL) {
            return ctx_nomem(d->cx, d->bitmap_bytes);
        }
    }
    ASSERT(number / 8 < d->bitmap_bytes);
    d->bitmap[number / 64] |= UINT64_C(1) << (number % 64);
    return ST_OK;
}

static bool table_is_full(const Pass *p)
{
    enum { TABLE_BYTES_MIN = 64 * 1024, TABLE_BYTES_MAX = 4 * 1024 * 1024 };
    const size_t bytes = p->texts.total_bytes + p->table.capacity * sizeof *p->table.slots;
    return bytes > TABLE_BYTES_MIN && (bytes > MIN((size_t)TABLE_BYTES_MAX, p->found->hub->limit_bytes) ||
                                       budget_spare(p->found->cx->budget) == 0);
}

/* There are twice as many as the rest of the file would fill tables, so that most need no further partitions. */
static Status open_partitions(Pass *p)
{
    Ctx *cx = p->found->cx;
    p->n_partitions = (uint32_t)MIN(2 * (p->file_bytes / p->read_bytes), (uint64_t)PARTITIONS_MAX);
    for (uint32_t i = 0; i < p->n_partitions; i++) {
        TRY(notify_file_new(cx, p->found->hub, &p->partitions[i]));
        TRY(notify_writer_init(&p->writers[i], cx, p->partitions[i]));
    }
    return ST_OK;
}

static Status look_up(void *pass, const NotifyRecord *record)
{
    Pass *p = pass;
    Ctx *cx = p->found->cx;
    const size_t bytes = record->head.text_bytes;
    const uint64_t hash = notify_hash((Str){record->text, bytes}, p->seed) >> 1;
    uint64_t key = hash;
    TRY(ctx_work(cx, WORK_NODE + bytes));
    p->read_bytes += sizeof record->head + bytes;
    for (uint64_t text; u64map_get(&p->table, key, &text); key++) {
        if (strcmp((const char *)(uintptr_t)text, record->text) == 0) {
            return mark(p->found, record->head.number);
        }
    }
    if (p->n_partitions > 0) {
        return notify_writer_put(&p->writers[hash % p->n_partitions], record);
    }
    const char *copy = arena_copy(&p->texts, record->text, bytes);
    if (copy == NULL || !u64map_put(&p->table, key, (uintptr_t)copy)) {
        return ctx_nomem(cx, bytes);
    }
    return table_is_full(p) ? open_partitions(p) : ST_OK;
}

static Status run_pass(Pass *p, const NotifyFile *file)
{
    TRY(notify_file_each(p->found->cx, file, look_up, p));
    for (uint32_t i = 0; i < p->n_partitions; i++) {
        TRY(notify_writer_flush(&p->writers[i]));
    }
    return ST_OK;
}

static Status find_duplicates(Duplicates *d, const NotifyFile *file)
{
    Pass p = {.found = d, .file_bytes = file->bytes};
    os_random_bytes(&p.seed, sizeof p.seed);
    u64map_init(&p.table, d->cx->budget);
    arena_init(&p.texts, d->cx->budget, ARENA_BYTES);
    Status st = run_pass(&p, file);
    arena_done(&p.texts);
    u64map_done(&p.table);
    for (uint32_t i = 0; i < p.n_partitions; i++) {
        notify_writer_done(&p.writers[i]);
    }
    for (uint32_t i = 0; i < p.n_partitions; i++) {
        if (st == ST_OK) {
            st = find_duplicates(d, p.partitions[i]);
        }
        notify_file_release(p.partitions[i]);
    }
    return st;
}

static Status copy_unless_marked(void *duplicates, const NotifyRecord *record)
{
    Duplicates *d = duplicates;
    const uint64_t number = record->head.number;
    TRY(ctx_work(d->cx, WORK_NODE + record->head.text_bytes));
    return (d->bitmap[number / 64] >> (number % 64) & 1) != 0 ? ST_OK : notify_writer_put(&d->copy, record);
}

/* *io_copy stays NULL if there are no duplicates. The caller frees it after a failure too. */
static Status copy_distinct(Duplicates *d, const NotifyFile *file, NotifyFile **io_copy)
{
    TRY(find_duplicates(d, file));
    if (d->bitmap == NULL) {
        return ST_OK;
    }
    TRY(notify_file_new(d->cx, d->hub, io_copy));
    TRY(notify_writer_init(&d->copy, d->cx, *io_copy));
    TRY(notify_file_each(d->cx, file, copy_unless_marked, d));
    return notify_writer_flush(&d->copy);
}

Status notify_file_remove_duplicates(Ctx *cx, NotifyFile **io_file, uint64_t n_numbers)
{
    Duplicates d = {.cx = cx, .hub = (*io_file)->hub, .bitmap_bytes = (n_numbers / 64 + 1) * sizeof *d.bitmap};
    NotifyFile *copy = NULL;
    const Status st = copy_distinct(&d, *io_file, &copy);
    notify_writer_done(&d.copy);
    mem_free(cx->budget, d.bitmap, d.bitmap != NULL ? d.bitmap_bytes : 0);
    if (st == ST_OK && copy != NULL) {
        notify_file_release(*io_file);
        *io_file = copy;
    } else {
        notify_file_release(copy);
    }
    return st;
}
