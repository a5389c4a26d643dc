/*
 * session/engine/named_texts.h: the part of the upgrade to format 5 that needs a session. It binds the rules and routine
 * bodies that are in named text (bind/stored/change.h), under the settings of their database and their own SET clauses.
 *
 * Each object has a transaction of its own. One that fails stays as it is and is logged. An upgraded directory is looked
 * through at every start and promotion, which also finishes what a crash has cut short.
 */
#ifndef RDB_SESSION_ENGINE_NAMED_TEXTS_H
#define RDB_SESSION_ENGINE_NAMED_TEXTS_H

#include "base/map.h"
#include "catalog/catalog.h"
#include "session/engine/engine.h"

/* In all databases, followed by the work of exact_dependencies.h; the caller keeps DDL out. In engine.c. */
STATUS engine_bind_named_texts(Ctx *cx, Engine *e);

typedef VEC(CatAddress) NamedTexts;
/* Appends the objects of the view's database that have named text. */
STATUS named_texts_find(Ctx *cx, CatView *v, NamedTexts *io_found);
/* `admin` is the name of the first superuser. */
STATUS named_texts_bind(Ctx *cx, Engine *e, const char *admin, const char *database, const NamedTexts *found);

#endif
