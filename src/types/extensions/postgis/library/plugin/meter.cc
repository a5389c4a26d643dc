/*
 * types/extensions/postgis/library/plugin/meter.cc: counts GEOS's memory, and stops GEOS for one thread.
 *
 * GEOS has no hook for its allocator. So the entries for new and delete in its libraries' global offset tables are
 * pointed to functions that count, and then call the operators of the process. No other library is affected, a block
 * may be freed by any code, and a thread without a meter notices nothing.
 */
#include <dlfcn.h>
#include <link.h>
#include <malloc.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cstdio>
#include <cstring>
#include <mutex>
#include <new>

#include "types/extensions/postgis/library/plugin/plugin.hh"

namespace
{

constexpr unsigned ALLOCATIONS_PER_POLL = 64;

thread_local struct {
    GeosMeter *meter;
    unsigned allocations;
} current;

GEOSInterruptCallback *earlier_callback;

/* GEOS_interruptRequest would stop whichever thread looks first. */
void check_interrupt()
{
    GeosMeter *m = current.meter;
    if (m != nullptr && m->must_stop(m, false)) {
        throw std::bad_alloc();
    }
    if (m == nullptr && earlier_callback != nullptr) {
        earlier_callback();
    }
}

void note_error(const char *message, void *)
{
    if (current.meter != nullptr) {
        snprintf(current.meter->message, SPATIAL_MESSAGE_BYTES, "%s", message);
    }
}

/* ---- counting ---- */

template <void *allocate(size_t)> void *counted_new(size_t bytes)
{
    GeosMeter *m = current.meter;
    if (m == nullptr) {
        return allocate(bytes);
    }
    m->used_bytes += int64_t(bytes);
    const bool asks = m->used_bytes > m->allowed_bytes || ++current.allocations % ALLOCATIONS_PER_POLL == 0;
    const bool stops = asks && m->must_stop(m, true);
    m->used_bytes -= int64_t(bytes);
    if (stops) {
        throw std::bad_alloc();
    }
    void *block = allocate(bytes);
    m->used_bytes += int64_t(malloc_usable_size(block));
    return block;
}

template <void deallocate(void *) noexcept, typename... Size> void counted_delete(void *block, Size...) noexcept
{
    if (current.meter != nullptr) {
        current.meter->used_bytes -= int64_t(malloc_usable_size(block));
    }
    deallocate(block);
}

void *replacement_of(const char *symbol)
{
    static const struct {
        const char *symbol;
        void *function;
    } replacements[] = {{"_Znwm", (void *)counted_new < operator new> },
                         {"_Znam", (void *)counted_new < operator new[]> },
                          {"_ZdlPv", (void *)counted_delete < operator delete> },
                           {"_ZdaPv", (void *)counted_delete < operator delete[]> },
                            {"_ZdlPvm", (void *)counted_delete<operator delete, size_t>},
                            {"_ZdaPvm", (void *)counted_delete<operator delete[], size_t>}};
    for (const auto &r : replacements) {
        if (strcmp(r.symbol, symbol) == 0) {
            return r.function;
        }
    }
    return nullptr;
}

/* ---- redirecting ---- */

const link_map *library_of(void *address)
{
    Dl_info info;
    void *map = nullptr;
    return dladdr1(address, &info, &map, RTLD_DL_LINKMAP) != 0 ? static_cast<link_map *>(map) : nullptr;
}

uintptr_t dynamic_entry(const link_map *library, Elf64_Sxword tag)
{
    const Elf64_Dyn *entry = library->l_ld;
    while (entry->d_tag != tag && entry->d_tag != DT_NULL) {
        entry++;
    }
    return entry->d_un.d_val;
}

void redirect_table(const link_map *library, Elf64_Sxword table_tag, Elf64_Sxword size_tag)
{
    const auto *symbols = reinterpret_cast<const Elf64_Sym *>(dynamic_entry(library, DT_SYMTAB));
    const auto *names = reinterpret_cast<const char *>(dynamic_entry(library, DT_STRTAB));
    const auto *table = reinterpret_cast<const Elf64_Rela *>(dynamic_entry(library, table_tag));
    const size_t n = dynamic_entry(library, size_tag) / sizeof *table;
    for (size_t i = 0; i < n; i++) {
        if (void *function = replacement_of(names + symbols[ELF64_R_SYM(table[i].r_info)].st_name)) {
            *reinterpret_cast<void **>(library->l_addr + table[i].r_offset) = function;
        }
    }
}

/* Of the pages that the dynamic linker has made read-only after relocating them. */
bool set_protection(const dl_phdr_info *object, int protection)
{
    const uintptr_t page_mask = -uintptr_t(getpagesize());
    for (const Elf64_Phdr *h = object->dlpi_phdr; h < object->dlpi_phdr + object->dlpi_phnum; h++) {
        if (h->p_type == PT_GNU_RELRO) {
            const uintptr_t start = object->dlpi_addr + h->p_vaddr, first = start & page_mask;
            return mprotect(reinterpret_cast<void *>(first), ((start + h->p_memsz) & page_mask) - first, protection) ==
                   0;
        }
    }
    return true;
}

int redirect_if_wanted(dl_phdr_info *object, size_t, void *wanted)
{
    const auto *library = static_cast<const link_map *>(wanted);
    if (object->dlpi_addr != library->l_addr || !set_protection(object, PROT_READ | PROT_WRITE)) {
        return 0;
    }
    redirect_table(library, DT_JMPREL, DT_PLTRELSZ);
    redirect_table(library, DT_RELA, DT_RELASZ);
    return set_protection(object, PROT_READ);
}

bool redirect(const link_map *library)
{
    return library != nullptr && dl_iterate_phdr(redirect_if_wanted, const_cast<link_map *>(library)) != 0;
}

/* A program that embeds the engine may have an operator new of its own, whose blocks malloc_usable_size must not see. */
bool new_uses_malloc()
{
    const link_map *owner = library_of(dlsym(RTLD_DEFAULT, "_Znwm"));
    return owner != nullptr && (owner == library_of(dlsym(RTLD_DEFAULT, "malloc_usable_size")) ||
                                strstr(owner->l_name, "libstdc++") != nullptr);
}

struct Context {
    GEOSContextHandle_t handle = nullptr;
    ~Context()
    {
        if (handle != nullptr) {
            GEOS_finish_r(handle);
        }
        handle = nullptr;
    }
};

} // namespace

bool meter::start()
{
    earlier_callback = GEOS_interruptRegisterCallback(check_interrupt);
    const link_map *c_interface = library_of((void *)GEOS_init_r);
    void *handle = c_interface != nullptr ? dlopen(c_interface->l_name, RTLD_NOW | RTLD_NOLOAD) : nullptr;
    return !new_uses_malloc() || (handle != nullptr && redirect(c_interface) &&
                                  redirect(library_of(dlsym(handle, "_ZN4geos4util9Interrupt7processEv"))));
}

GEOSContextHandle_t meter::enter(GeosMeter *meter)
try {
    static thread_local Context context;
    if (context.handle == nullptr) {
        static std::mutex mutex; /* GEOS_init_r writes a global flag. */
        const std::lock_guard lock(mutex);
        context.handle = GEOS_init_r();
        GEOSContext_setErrorMessageHandler_r(context.handle, note_error, nullptr);
    }
    current.meter = meter;
    return context.handle;
} catch (const std::bad_alloc &) {
    return nullptr;
}
