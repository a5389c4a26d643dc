/*
 * types/extensions/postgis/library/plugin/meter.cc: counts GEOS's memory in this process, stops GEOS for one thread, and
 * frees the blocks that GEOS loses when an exception passes.
 *
 * GEOS has no hook for its allocator. So its calls of new and delete are redirected to functions that keep account, and
 * then call the operators of the process. A block may be freed by any code, and a thread without a meter notices
 * nothing.
 *
 * A block that is left at the end of a run is lost, with two exceptions.
 *  - It belongs to a function-local static. Blocks are not recorded while one is initialized.
 *  - Another library has freed it, as libstdc++ does with the buffer of a string. So delete is also redirected in each
 *    library whose C++ code GEOS can reach. If that is not possible, no block is swept.
 */
#include <cxxabi.h>
#include <dlfcn.h>
#include <malloc.h>

#include <algorithm>
#include <cstdio>
#include <cstring>
#include <mutex>
#include <new>
#include <utility>

#include "types/extensions/postgis/library/plugin/blocks.hh"
#include "types/extensions/postgis/library/plugin/plugin.hh"
#include "types/extensions/postgis/library/plugin/redirect.hh"

namespace
{

constexpr unsigned ALLOCATIONS_PER_POLL = 64;

struct Run {
    GeosMeter *meter;
    GEOSContextHandle_t context;
    Blocks blocks;
    unsigned allocations;
    unsigned statics_in_progress;
    bool has_thrown;
};

thread_local Run thread_run;

/* The compiler would look up a shared library's thread-local variable again after each call. */
Run &current_run()
{
    Run *run = &thread_run;
    __asm__("" : "+r"(run));
    return *run;
}

GEOSInterruptCallback *earlier_callback;
bool can_sweep;

[[noreturn]] void stop(Run &run)
{
    run.has_thrown = true;
    throw std::bad_alloc();
}

/* GEOS_interruptRequest would stop whichever thread looks first. */
void check_interrupt()
{
    Run &run = current_run();
    if (run.meter != nullptr && run.meter->must_stop(run.meter, false)) {
        stop(run);
    }
    if (run.meter == nullptr && earlier_callback != nullptr) {
        earlier_callback();
    }
}

void note_error(const char *message, void *)
{
    Run &run = current_run();
    if (run.meter != nullptr) {
        run.has_thrown = true;
        snprintf(run.meter->message, SPATIAL_MESSAGE_BYTES, "%s", message);
    }
}

/* ---- replacements ---- */

template <bool is_array> void *allocate(size_t bytes)
{
    return is_array ? operator new[](bytes) : operator new(bytes);
}

template <bool is_array> void deallocate(void *block) noexcept
{
    is_array ? operator delete[](block) : operator delete(block);
}

template <bool is_array> void *counted_new(size_t bytes)
{
    Run &run = current_run();
    GeosMeter *m = run.meter;
    if (m == nullptr) {
        return allocate<is_array>(bytes);
    }
    if (m->used_bytes + int64_t(bytes) > m->allowed_bytes || ++run.allocations % ALLOCATIONS_PER_POLL == 0) {
        m->used_bytes += int64_t(bytes);
        const bool stops = m->must_stop(m, true);
        m->used_bytes -= int64_t(bytes);
        if (stops) {
            stop(run);
        }
    }
    void *block = allocate<is_array>(bytes);
    const size_t usable_bytes = malloc_usable_size(block);
    m->used_bytes += int64_t(usable_bytes);
    if (run.blocks.is_full()) {
        m->used_bytes += run.blocks.grow();
    }
    if (run.statics_in_progress == 0) {
        run.blocks.add(block, usable_bytes, is_array);
    }
    return block;
}

/* It also stands for the forms with a size, which it ignores. */
template <bool is_array, bool is_in_geos> void counted_delete(void *block) noexcept
{
    Run &run = current_run();
    if (run.meter != nullptr) {
        const size_t bytes = run.blocks.remove(block);
        run.meter->used_bytes -= int64_t(bytes == 0 && is_in_geos ? malloc_usable_size(block) : bytes);
    }
    deallocate<is_array>(block);
}

/* GEOS catches some of its own exceptions, and tries another way. */
void *note_exception(size_t bytes) noexcept
{
    current_run().has_thrown = true;
    return abi::__cxa_allocate_exception(bytes);
}

int begin_static(abi::__guard *guard)
{
    const int must_initialize = abi::__cxa_guard_acquire(guard);
    current_run().statics_in_progress += must_initialize != 0;
    return must_initialize;
}

template <bool is_initialized> void end_static(abi::__guard *guard) noexcept
{
    /* Another thread may have begun one before the calls were redirected. */
    Run &run = current_run();
    run.statics_in_progress -= run.statics_in_progress > 0;
    is_initialized ? abi::__cxa_guard_release(guard) : abi::__cxa_guard_abort(guard);
}

template <bool is_in_geos>
const Redirection DELETE[] = {{"_ZdlPv", (void *)counted_delete<false, is_in_geos>},
                              {"_ZdlPvm", (void *)counted_delete<false, is_in_geos>},
                              {"_ZdaPv", (void *)counted_delete<true, is_in_geos>},
                              {"_ZdaPvm", (void *)counted_delete<true, is_in_geos>}};

const Redirection GEOS_ONLY[] = {{"_Znwm", (void *)counted_new<false>},
                                 {"_Znam", (void *)counted_new<true>},
                                 {"__cxa_allocate_exception", (void *)note_exception},
                                 {"__cxa_guard_acquire", (void *)begin_static},
                                 {"__cxa_guard_release", (void *)end_static<true>},
                                 {"__cxa_guard_abort", (void *)end_static<false>}};

/* ---- choosing the libraries ---- */

using Libraries = std::vector<Library>;

const Library *library_of(const Libraries &loaded, const void *address)
{
    const auto found = std::ranges::find_if(loaded, [&](const Library &library) { return library.contains(address); });
    return found != loaded.end() ? &*found : nullptr;
}

/* A program that embeds the engine may have an operator new of its own, whose blocks malloc_usable_size must not see. */
bool new_uses_malloc(const Libraries &loaded)
{
    const Library *owner = library_of(loaded, dlsym(RTLD_DEFAULT, "_Znwm"));
    return owner != nullptr && (owner == library_of(loaded, dlsym(RTLD_DEFAULT, "malloc_usable_size")) ||
                                strstr(owner->path(), "libstdc++") != nullptr);
}

/* Appends each library whose C++ code those in the list can reach. */
void add_reachable(const Libraries &loaded, std::vector<const Library *> &io_list)
{
    for (size_t i = 0; i < io_list.size(); i++) {
        for (const void *import : io_list[i]->cxx_imports()) {
            if (std::ranges::any_of(io_list, [&](const Library *known) { return known->contains(import); })) {
                continue;
            }
            if (const Library *library = library_of(loaded, import)) {
                io_list.push_back(library);
            }
        }
    }
}

bool redirect_calls()
{
    const Libraries loaded = Library::all();
    if (!new_uses_malloc(loaded)) {
        return true;
    }
    const Library *c_interface = library_of(loaded, (void *)GEOS_init_r);
    void *handle = c_interface != nullptr ? dlopen(c_interface->path(), RTLD_NOW | RTLD_NOLOAD) : nullptr;
    const Library *core =
        handle != nullptr ? library_of(loaded, dlsym(handle, "_ZN4geos4util9Interrupt7processEv")) : nullptr;
    if (core == nullptr) {
        return false;
    }
    std::vector reached = {c_interface, core};
    add_reachable(loaded, reached);
    const std::span geos = std::span(reached).first(2), others = std::span(reached).subspan(2);
    can_sweep = std::ranges::all_of(others, [](const Library *l) { return l->binds_as_plugin(DELETE<false>); }) &&
                std::ranges::all_of(others, [](const Library *l) { return l->redirect(DELETE<false>); });
    return std::ranges::all_of(geos,
                               [](const Library *l) { return l->redirect(DELETE<true>) && l->redirect(GEOS_ONLY); });
}

/* Frees what a thread has for GEOS when the thread ends. */
struct ThreadEnd {
    ~ThreadEnd()
    {
        Run &run = current_run();
        GEOS_finish_r(run.context);
        run.blocks.release();
        run = {};
    }
};

[[gnu::noinline]] bool open_context(Run &run)
try {
    static std::mutex mutex; /* GEOS_init_r writes a global flag. */
    const std::lock_guard lock(mutex);
    run.context = GEOS_init_r();
    GEOSContext_setErrorMessageHandler_r(run.context, note_error, nullptr);
    static thread_local const ThreadEnd thread_end;
    return true;
} catch (const std::bad_alloc &) {
    return false;
}

} // namespace

bool meter::start()
try {
    earlier_callback = GEOS_interruptRegisterCallback(check_interrupt);
    return redirect_calls();
} catch (const std::bad_alloc &) {
    return false;
}

GEOSContextHandle_t meter::enter(GeosMeter *meter)
{
    Run &run = current_run();
    if (run.context == nullptr && !open_context(run)) {
        return nullptr;
    }
    run.meter = meter;
    run.has_thrown = false;
    return run.context;
}

void meter::leave(bool keeps_objects)
{
    Run &run = current_run();
    run.meter = nullptr;
    if (run.has_thrown && can_sweep && !keeps_objects) {
        run.blocks.each(
            [](const Blocks::Entry &e) { e.is_array ? deallocate<true>(e.block) : deallocate<false>(e.block); });
    }
    run.blocks.clear();
}

void meter::suspend(void (*call)(GeosMeter *meter))
{
    Run &run = current_run();
    if (run.statics_in_progress > 0) {
        return;
    }
    const Run suspended = std::exchange(run, {});
    call(suspended.meter);
    if (run.context != nullptr) {
        GEOS_finish_r(run.context);
    }
    run.blocks.release();
    run = suspended;
}

GeosMeter *meter::of_thread()
{
    return current_run().meter;
}
