/*
 * types/extensions/postgis/library/plugin/redirect.hh: changes where a loaded library's calls of other libraries go.
 *
 * A library calls them through slots, such as those of its global offset table, which the dynamic linker has filled.
 */
#ifndef RDB_TYPES_POSTGIS_PLUGIN_REDIRECT_HH
#define RDB_TYPES_POSTGIS_PLUGIN_REDIRECT_HH

#include <link.h>

#include <span>
#include <vector>

struct Redirection {
    const char *symbol;
    void *replacement;
};

/* The program, or a shared library in its memory. */
class Library
{
  public:
    /* Lists what is loaded now. */
    static std::vector<Library> all();

    bool contains(const void *address) const;
    const char *path() const { return name; }

    /* Returns whether its slots for these symbols hold what the plug-in's own calls reach, or are not yet filled. */
    bool binds_as_plugin(std::span<const Redirection> redirections) const;

    /* Returns the addresses outside of it to which its C++ symbols are or will be bound, except new and delete. */
    std::vector<const void *> cxx_imports() const;

    /* Points its slots for these symbols to the replacements. Returns false if the slots cannot be written. */
    bool redirect(std::span<const Redirection> redirections) const;

  private:
    explicit Library(const dl_phdr_info &object);
    uintptr_t dynamic_entry(Elf64_Sxword tag) const;
    uintptr_t dynamic_address(Elf64_Sxword tag) const;
    template <typename Visit> void each_slot(Visit visit) const;
    bool protect_slots(int protection) const;

    const char *name;
    uintptr_t base;
    std::span<const Elf64_Phdr> segments;
};

#endif
