/*
 * types/extensions/postgis/library/plugin/redirect.cc: see redirect.hh.
 */
#include "types/extensions/postgis/library/plugin/redirect.hh"

#include <dlfcn.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <string_view>

namespace
{

const Redirection *find_redirection(std::span<const Redirection> redirections, std::string_view symbol)
{
    const auto found = std::ranges::find(redirections, symbol, &Redirection::symbol);
    return found != redirections.end() ? &*found : nullptr;
}

bool is_new_or_delete(std::string_view symbol)
{
    const std::string_view prefix = symbol.substr(0, 4);
    return prefix == "_Znw" || prefix == "_Zna" || prefix == "_Zdl" || prefix == "_Zda";
}

} // namespace

Library::Library(const dl_phdr_info &object)
    : name(object.dlpi_name), base(object.dlpi_addr), segments(object.dlpi_phdr, object.dlpi_phnum)
{
}

std::vector<Library> Library::all()
{
    std::vector<Library> libraries;
    dl_iterate_phdr(
        [](dl_phdr_info *object, size_t, void *list) {
            static_cast<std::vector<Library> *>(list)->push_back(Library(*object));
            return 0;
        },
        &libraries);
    return libraries;
}

bool Library::contains(const void *address) const
{
    return std::ranges::any_of(segments, [&](const Elf64_Phdr &segment) {
        return segment.p_type == PT_LOAD && uintptr_t(address) - (base + segment.p_vaddr) < segment.p_memsz;
    });
}

/* Returns 0 if there is no such entry. */
uintptr_t Library::dynamic_entry(Elf64_Sxword tag) const
{
    const auto segment = std::ranges::find(segments, PT_DYNAMIC, &Elf64_Phdr::p_type);
    if (segment == segments.end()) {
        return 0;
    }
    const auto *entry = reinterpret_cast<const Elf64_Dyn *>(base + segment->p_vaddr);
    while (entry->d_tag != tag && entry->d_tag != DT_NULL) {
        entry++;
    }
    return entry->d_un.d_val;
}

/* The dynamic linker relocates these entries only where they are writable. */
uintptr_t Library::dynamic_address(Elf64_Sxword tag) const
{
    const uintptr_t address = dynamic_entry(tag);
    return address < base ? base + address : address;
}

/* Calls visit(symbol, slot) for each relocation that names a symbol. */
template <typename Visit> void Library::each_slot(Visit visit) const
{
    const auto *symbols = reinterpret_cast<const Elf64_Sym *>(dynamic_address(DT_SYMTAB));
    const auto *names = reinterpret_cast<const char *>(dynamic_address(DT_STRTAB));
    for (const auto &[table_tag, size_tag] : {std::pair{DT_JMPREL, DT_PLTRELSZ}, std::pair{DT_RELA, DT_RELASZ}}) {
        const std::span table(reinterpret_cast<const Elf64_Rela *>(dynamic_address(table_tag)),
                              dynamic_entry(size_tag) / sizeof(Elf64_Rela));
        for (const Elf64_Rela &relocation : table) {
            const Elf64_Sym &symbol = symbols[ELF64_R_SYM(relocation.r_info)];
            if (symbol.st_name != 0) {
                visit(names + symbol.st_name, reinterpret_cast<void **>(base + relocation.r_offset));
            }
        }
    }
}

bool Library::binds_as_plugin(std::span<const Redirection> redirections) const
{
    bool all_do = true;
    each_slot([&](const char *symbol, void **slot) {
        if (find_redirection(redirections, symbol) != nullptr) {
            all_do &= contains(*slot) || *slot == dlsym(RTLD_DEFAULT, symbol);
        }
    });
    return all_do;
}

std::vector<const void *> Library::cxx_imports() const
{
    const bool is_lazy = (dynamic_entry(DT_FLAGS) & DF_BIND_NOW) == 0;
    std::vector<const void *> imports;
    each_slot([&](const char *symbol, void **slot) {
        if (!std::string_view(symbol).starts_with("_Z") || is_new_or_delete(symbol)) {
            return;
        }
        /* A slot that is filled at its first use points into the library itself until then. */
        const void *target = is_lazy && contains(*slot) ? dlsym(RTLD_DEFAULT, symbol) : *slot;
        if (target != nullptr && !contains(target)) {
            imports.push_back(target);
        }
    });
    return imports;
}

/* Sets the protection of the pages that the dynamic linker has made read-only after relocating them. */
bool Library::protect_slots(int protection) const
{
    const auto segment = std::ranges::find(segments, PT_GNU_RELRO, &Elf64_Phdr::p_type);
    if (segment == segments.end()) {
        return true;
    }
    const uintptr_t page_mask = -uintptr_t(getpagesize()), start = base + segment->p_vaddr, first = start & page_mask;
    return mprotect(reinterpret_cast<void *>(first), ((start + segment->p_memsz) & page_mask) - first, protection) == 0;
}

bool Library::redirect(std::span<const Redirection> redirections) const
{
    if (!protect_slots(PROT_READ | PROT_WRITE)) {
        return false;
    }
    each_slot([&](const char *symbol, void **slot) {
        if (const Redirection *redirection = find_redirection(redirections, symbol)) {
            *slot = redirection->replacement;
        }
    });
    return protect_slots(PROT_READ);
}
