/*
 * types/xml/meter.c: see meter.h.
 */
#include "types/xml/meter.h"

#include <libxml/xmlmemory.h>
#include <malloc.h>
#include <stdlib.h>

#include "base/try.h"
#include "base/work.h"

enum { CHARGE_STEP_BYTES = 4096 };

static thread_local struct {
    int64_t bytes; /* allocated less freed */
    XmlMeter *watched;
    unsigned long *steps_max;
} usage;

/* ---- the allocator: its blocks are malloc's, so it can come and go while libxml2 holds some ---- */

static void *counted_realloc(void *old, size_t bytes)
{
    const size_t old_bytes = malloc_usable_size(old);
    void *block = realloc(old, bytes > 0 ? bytes : 1);
    usage.bytes += block != NULL ? (int64_t)malloc_usable_size(block) - (int64_t)old_bytes : 0;
    if (usage.watched != NULL && xml_meter_check(usage.watched) != ST_OK) {
        __atomic_store_n(usage.steps_max, 1, __ATOMIC_RELAXED); /* Relaxed: an XpathWatcher may store the same. */
    }
    return block;
}

static void *counted_malloc(size_t bytes)
{
    return counted_realloc(NULL, bytes);
}

static char *counted_strdup(const char *text)
{
    const size_t bytes = strlen(text) + 1;
    char *copy = counted_malloc(bytes);
    return copy != NULL ? memcpy(copy, text, bytes) : NULL;
}

static void counted_free(void *block)
{
    usage.bytes -= (int64_t)malloc_usable_size(block);
    free(block);
}

static bool frees_with(xmlFreeFunc function)
{
    xmlFreeFunc current = NULL;
    return xmlMemGet(&current, NULL, NULL, NULL) == 0 && current == function;
}

/* libxml2's allocator is global, so it is set before the engine has threads. */
__attribute__((constructor)) static void install(void)
{
    if (frees_with(free)) {
        (void)xmlMemSetup(counted_free, counted_malloc, counted_realloc, counted_strdup);
    }
}

/* libxml2 may stay loaded longer than this library. */
__attribute__((destructor)) static void uninstall(void)
{
    if (frees_with(counted_free)) {
        (void)xmlMemSetup(free, malloc, realloc, strdup);
    }
}

/* ---- meters ---- */

void xml_meter_resume(XmlMeter *m)
{
    m->mark = usage.bytes;
}

Status xml_meter_reserve(XmlMeter *m, size_t bytes)
{
    if (bytes > m->charged_bytes) {
        const size_t more = bytes - m->charged_bytes + CHARGE_STEP_BYTES;
        TRY(budget_charge(m->cx->budget, more) ? ST_OK : ctx_nomem(m->cx, more));
        m->charged_bytes += more;
    }
    return ST_OK;
}

Status xml_meter_check(XmlMeter *m)
{
    TRY(m->status);
    m->used_bytes += usage.bytes - m->mark;
    m->mark = usage.bytes;
    m->status = xml_meter_reserve(m, m->used_bytes > 0 ? (size_t)m->used_bytes : 0);
    TRY(m->status);
    /* The work since the last check is not known, so an interrupt does not wait for ctx_work. Relaxed: advisory. */
    const bool is_interrupted = m->cx->intr != NULL && atomic_load_explicit(m->cx->intr, memory_order_relaxed) != 0;
    m->status = ctx_work(m->cx, is_interrupted ? WORK_POLL : WORK_NODE);
    return m->status;
}

void xml_meter_watch(XmlMeter *m, unsigned long *steps_max)
{
    usage.watched = m;
    usage.steps_max = steps_max;
}

void xml_meter_done(XmlMeter *m)
{
    if (m->charged_bytes > 0) {
        budget_release(m->cx->budget, m->charged_bytes);
    }
    m->charged_bytes = 0;
}

/* ---- tags ---- */

Status xml_limit_attributes(Ctx *cx, size_t count)
{
    return count <= XML_ATTRIBUTES_MAX ? ST_OK
                                       : err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED,
                                                 "an XML tag can have at most %d attributes", XML_ATTRIBUTES_MAX);
}

/* `tag` follows a "<". The values of an enumeration in an ATTLIST cost as much as attributes. */
static size_t count_attributes(Str tag)
{
    const bool is_list = tag.p[0] == '!' && tag.p[1] == 'A';
    size_t count = 0;
    char quote = '\0';
    if (!is_list && (tag.p[0] == '!' || tag.p[0] == '?' || ascii_space(tag.p[0]))) {
        return 0;
    }
    for (const char *c = tag.p; c < tag.p + tag.len && (quote != '\0' || *c != '>'); c++) {
        if (quote != '\0') {
            quote = (char)(*c == quote ? '\0' : quote);
        } else if (*c == '"' || *c == '\'') {
            quote = *c;
            count += !is_list; /* each attribute has a quoted value */
        } else {
            count += is_list && *c == '|';
        }
    }
    return count;
}

/* No tag has a second "<", not even in quotes. */
Status xml_limit_tags(Ctx *cx, Str text)
{
    for (const char *open = text.len > XML_ATTRIBUTES_MAX ? memchr(text.p, '<', text.len) : NULL; open != NULL;) {
        Str tag = {open + 1, (size_t)(text.p + text.len - open) - 1};
        open = memchr(tag.p, '<', tag.len);
        tag.len = open != NULL ? (size_t)(open - tag.p) : tag.len;
        TRY(tag.len > XML_ATTRIBUTES_MAX ? xml_limit_attributes(cx, count_attributes(tag)) : ST_OK);
        TRY(ctx_work(cx, tag.len + 1));
    }
    return ST_OK;
}
