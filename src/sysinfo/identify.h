/*
 * sysinfo/identify.h: what an object is and what it is called, as pg_identify_object and event triggers tell it.
 */
#ifndef RDB_SYSINFO_IDENTIFY_H
#define RDB_SYSINFO_IDENTIFY_H

#include "catalog/catalog.h"

enum { IDENTITY_NAMES_MAX = 3 };

typedef struct ObjectIdentity {
    CatAddress address;
    const char *type;     /* "table", "table column", "function" */
    const char *schema;   /* NULL: it is in none */
    const char *name;     /* NULL unless schema and name alone identify it */
    const char *identity; /* qualified and quoted; NULL: the object is gone */
    bool is_temporary;    /* its schema is then called pg_temp */
    /* The parts of the identity, and the argument types of a routine. */
    const char *names[IDENTITY_NAMES_MAX];
    uint32_t n_names;
    const char **args;
    uint32_t n_args;
} ObjectIdentity;

/* Looks up the type, names and identity of an object, as pg_identify_object gives them. The texts live in cx->arena. */
STATUS sysinfo_identify(Ctx *cx, CatView *v, CatAddress object, ObjectIdentity *out);

/* An object that a definition has made, changed or dropped. */
typedef struct DdlObject {
    ObjectIdentity is;
    const char *tag; /* of the command that has made or changed it */
    bool original;   /* dropped: the statement names it */
    bool normal;     /* dropped: because of CASCADE */
} DdlObject;

typedef struct TableRewrite {
    Oid table; /* 0 unless the event is table_rewrite */
    int32_t reason;
} TableRewrite;

/* What the running event trigger may ask (SysSession.ddl_event). */
typedef struct DdlEvent {
    bool is_drop; /* the event is sql_drop */
    TableRewrite rewrite;
    const DdlObject *commands, *dropped;
    size_t n_commands, n_dropped;
} DdlEvent;

#endif
