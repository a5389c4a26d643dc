/*
 * contrib/contrib.h: the parts of built-in extensions that need the catalog, the executor or a session.
 * ts_stat, ts_rewrite and query_to_xml, which run a query, are here too.
 */
#ifndef RDB_CONTRIB_CONTRIB_H
#define RDB_CONTRIB_CONTRIB_H

#include "session/engine/part.h"
#include "session/routine.h"

extern const Language C_LANGUAGE;
extern const EnginePart TABLE_XML_PART, TS_REWRITE_PART, TS_STAT_PART;

/* What the folder of an extension defines, as NAME_contrib. */
typedef struct Contrib {
    EnginePart part;
    const struct Native *natives; /* its functions of language C, up to one without a symbol; NULL = none */
} Contrib;

/* IF_##parts keeps its arguments for the rows of extensions.def that have such a folder. */
#define IF_CONTRIB(...) __VA_ARGS__
#define IF_PLAIN(...)
#define EXTENSION(name, first, blocks, parts) IF_##parts(extern const Contrib name##_contrib;)
#include "types/extensions/extensions.def"
#undef EXTENSION

#endif
