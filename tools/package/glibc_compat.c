/*
 * tools/package/glibc_compat.c: the functions that Debian 12's libraries call and glibc 2.34 lacks. glibc.py links the
 * bundled libraries with them. A glibc that has its own comes first in the search, and these are not called then.
 */
#include <dlfcn.h>
#include <errno.h>
#include <link.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/random.h>

/* It cannot report a failure, so it ends the process as glibc's does. */
void arc4random_buf(void *buf, size_t size)
{
    for (size_t done = 0; done < size;) {
        const ssize_t n = getrandom((char *)buf + done, size - done, 0);
        if (n < 0 && errno != EINTR) {
            abort();
        }
        done += n > 0 ? (size_t)n : 0;
    }
}

uint32_t arc4random(void)
{
    uint32_t value;
    arc4random_buf(&value, sizeof value);
    return value;
}

typedef struct Search {
    uintptr_t address;
    struct dl_find_object *result;
} Search;

static int look_at_object(struct dl_phdr_info *object, size_t size, void *arg)
{
    const Search *search = arg;
    uintptr_t start = UINTPTR_MAX, end = 0, frames = 0;
    int has_address = 0;
    (void)size;
    for (size_t i = 0; i < object->dlpi_phnum; i++) {
        const uintptr_t from = object->dlpi_addr + object->dlpi_phdr[i].p_vaddr,
                        to = from + object->dlpi_phdr[i].p_memsz;
        if (object->dlpi_phdr[i].p_type == PT_LOAD) {
            has_address |= from <= search->address && search->address < to;
            start = from < start ? from : start;
            end = to > end ? to : end;
        } else if (object->dlpi_phdr[i].p_type == PT_GNU_EH_FRAME) {
            frames = from;
        }
    }
    if (has_address) {
        *search->result = (struct dl_find_object){
            .dlfo_map_start = (void *)start, .dlfo_map_end = (void *)end, .dlfo_eh_frame = (void *)frames};
    }
    return has_address;
}

/* libgcc finds the unwind tables of an address with it. It does not read dlfo_link_map, which stays NULL. */
int _dl_find_object(void *address, struct dl_find_object *result)
{
    return dl_iterate_phdr(look_at_object, &(Search){(uintptr_t)address, result}) != 0 ? 0 : -1;
}
